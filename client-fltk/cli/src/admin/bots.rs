//! `chat admin bot`.

use admin_cli::args::UserArg;
use admin_cli::{Credential, accounts};
use client_core::command::Command;
use client_core::secret::Secret;
use wire::names::nfc;

use super::args::BotCommand;
use crate::client::Client;
use crate::output::CHAT;
use crate::output::Output;
use crate::remote;
use crate::{CliError, secrets};

pub(super) fn run(command: BotCommand, client: &mut Client, out: &mut Output) -> Result<(), CliError> {
    match command {
        BotCommand::Add { name, nickname } => {
            let name = nfc(&name);
            let token = secrets::new_secret()?;
            let command = Command::add_bot(&name, &nickname.unwrap_or_default(), &token);
            secrets::write_and_print(client, command, |_| print_token(&name, &token, out))?;
        }
        BotCommand::Token(UserArg { name }) => {
            let bot = remote::account(client, &name)?.person;
            let token = secrets::new_secret()?;
            let command = Command::set_bot_token(bot.user, Some(&token));
            secrets::write_and_print(client, command, |_| print_token(&bot.username, &token, out))?;
        }
        BotCommand::Revoke(UserArg { name }) => {
            let bot = remote::account(client, &name)?.person;
            client.write(Command::set_bot_token(bot.user, None))?;
            out.done(&format!("revoked; `{CHAT} admin bot token` makes a new token"));
        }
    }
    Ok(())
}

fn print_token(username: &str, token: &Secret, out: &mut Output) {
    out.show(accounts::credential(username, &Credential::Token { token: token.as_str().to_owned() }));
}
