//! `chat admin board`.

use admin_cli::Output as Printed;
use admin_cli::args::UserArg;
use client_core::admin::AccountInfo;
use client_core::board::BoardKey;
use client_core::command::Command;
use serde_json::json;
use wire::names::nfc;

use super::args::BoardCommand;
use crate::client::Client;
use crate::output::Output;
use crate::show::date_and_time;
use crate::{CliError, remote, secrets};

pub(super) fn run(command: BoardCommand, client: &mut Client, out: &mut Output) -> Result<(), CliError> {
    match command {
        BoardCommand::Add { name } => {
            let name = nfc(&name);
            register(|key| Command::add_board(&name, key), &name, client, out)
        }
        BoardCommand::Key(UserArg { name }) => {
            let bot = remote::account(client, &name)?.person;
            register(|key| Command::replace_board_key(bot.user, key), &bot.username, client, out)
        }
        BoardCommand::List => {
            out.show(list(&remote::boards(client)?));
            Ok(())
        }
    }
}

/// Generates a key, writes the `command` for it, and prints it.
fn register(
    command: impl FnOnce(&BoardKey) -> Command,
    username: &str,
    client: &mut Client,
    out: &mut Output,
) -> Result<(), CliError> {
    let key = BoardKey::from_secret(&secrets::new_secret()?);
    secrets::write_and_print(client, command(&key), |client| {
        let text = key.text(&client.model.link.cluster).unwrap_or_default();
        let object = json!({ "type": "board_key", "username": username, "device": key.device, "key": &*text });
        out.show(Printed::secret(object, &text, &format!("A board with this key chats as {username}.")));
    })
}

fn list(accounts: &[AccountInfo]) -> Printed {
    let object = |account: &AccountInfo| {
        json!({
            "type": "board", "user_id": account.person.user, "username": account.person.username,
            "heard_ms": account.heard_ms, "has_key": account.devices > 0,
        })
    };
    let cells = |account: &AccountInfo| {
        let heard = if account.heard_ms == 0 { "never".to_owned() } else { date_and_time(account.heard_ms) };
        let key = if account.devices == 0 { "none" } else { "valid" };
        [account.person.username.clone(), heard, key.to_owned()]
    };
    let rows = accounts.iter().map(|account| (object(account), cells(account)));
    Printed::list("boards", ["name", "last heard", "key"], rows)
}
