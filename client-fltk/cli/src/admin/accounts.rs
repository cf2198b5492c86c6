//! `chat admin account` and `chat admin bot`.

use client_core::admin::{AccountInfo, AdminAct};
use client_core::command::Command;
use client_core::sanitize::for_line;
use client_core::secret::Secret;
use serde_json::{Value, json};
use wire::names::nfc;

use super::args::{AccountCommand, BotCommand, UserArg};
use super::{links, lookup};
use crate::client::Client;
use crate::output::{Output, warn};
use crate::show::{count, date, listed};
use crate::{CliError, confirm, secrets};

pub(super) fn run(command: AccountCommand, client: &mut Client, out: &mut Output) -> Result<(), CliError> {
    let (UserArg { name }, act, result) = match command {
        AccountCommand::Promote(user) => (user, AdminAct::Promote, "is an administrator"),
        AccountCommand::Demote(user) => (user, AdminAct::Demote, "is no longer an administrator"),
        AccountCommand::Suspend(user) => (user, AdminAct::Suspend, "is suspended, and logged out on all devices"),
        AccountCommand::Unsuspend(user) => (user, AdminAct::Unsuspend, "can log in again"),
        AccountCommand::List { pattern } => return list(client, &pattern, out),
        AccountCommand::Show(user) => return lookup::account(client, &user.name).map(|account| show(&account, out)),
        AccountCommand::Reset(user) => {
            let account = lookup::account(client, &user.name)?;
            return links::reset(client, &account.person, out);
        }
        AccountCommand::Delete { user, with_messages, yes } => {
            return delete(client, &user.name, with_messages, yes, out);
        }
    };
    let person = lookup::account(client, &name)?.person;
    client.write(Command::administer(act, person.user))?;
    out.done(&format!("{} {result}", for_line(&person.username)));
    Ok(())
}

fn list(client: &mut Client, pattern: &str, out: &mut Output) -> Result<(), CliError> {
    let accounts = lookup::accounts(client, pattern)?;
    for account in &accounts {
        let text = format!("{:<13} {:<10} {}", state(account), last_seen(account), listed(&account.person));
        out.either(&to_json(account), &text);
    }
    if accounts.is_empty() && !out.json {
        warn("nobody matches");
    }
    Ok(())
}

fn show(account: &AccountInfo, out: &mut Output) {
    let fields = [
        ("name", listed(&account.person)),
        ("id", account.person.user.to_string()),
        ("state", state(account).to_owned()),
        ("created", date(account.created_ms)),
        ("last seen", last_seen(account)),
        ("devices", account.devices.to_string()),
    ];
    out.either(&to_json(account), &fields.map(|(key, value)| format!("{key:<10} {value}")).join("\n"));
}

fn state(account: &AccountInfo) -> &'static str {
    match account {
        AccountInfo { suspended: true, .. } => "suspended",
        AccountInfo { admin: true, .. } => "administrator",
        AccountInfo { .. } => "active",
    }
}

fn last_seen(account: &AccountInfo) -> String {
    if account.seen_ms == 0 { "logged out".to_owned() } else { date(account.seen_ms) }
}

fn to_json(AccountInfo { person, admin, suspended, created_ms, seen_ms, devices }: &AccountInfo) -> Value {
    json!({
        "type": "account", "user_id": person.user, "username": person.username, "nickname": person.nickname,
        "bot": person.bot, "admin": admin, "suspended": suspended, "created_ms": created_ms, "seen_ms": seen_ms,
        "devices": devices,
    })
}

fn delete(client: &mut Client, name: &str, with_messages: bool, yes: bool, out: &mut Output) -> Result<(), CliError> {
    let AccountInfo { person, devices, .. } = lookup::account(client, name)?;
    let (act, messages) = match with_messages {
        true => (AdminAct::EraseAccount, " and all messages that it has sent"),
        false => (AdminAct::DeleteAccount, ", but not its messages"),
    };
    let contents = format!("the account {} with {}{messages}", listed(&person), count(devices, "device"));
    if !yes {
        let loss = format!("this permanently deletes {contents}; `chat admin account suspend` is reversible");
        confirm::by_typing(&loss, "delete it", "the user name", |typed| nfc(typed) == person.username)?;
    }
    client.write(Command::administer(act, person.user))?;
    out.done(&format!("deleted {contents}"));
    Ok(())
}

pub(super) fn run_bot(command: BotCommand, client: &mut Client, out: &mut Output) -> Result<(), CliError> {
    match command {
        BotCommand::Add { name, nickname } => {
            let (name, token) = (nfc(&name), secrets::new_secret()?);
            let command = Command::add_bot(&name, &nickname.unwrap_or_default(), &token);
            secrets::write_and_print(client, command, |_| print_token(&name, &token, out))?;
        }
        BotCommand::Token(UserArg { name }) => {
            let (bot, token) = (lookup::account(client, &name)?.person, secrets::new_secret()?);
            let command = Command::set_bot_token(bot.user, Some(&token));
            secrets::write_and_print(client, command, |_| print_token(&bot.username, &token, out))?;
        }
        BotCommand::Revoke(UserArg { name }) => {
            let bot = lookup::account(client, &name)?.person;
            client.write(Command::set_bot_token(bot.user, None))?;
            out.done("revoked; `chat admin bot token` makes a new token");
        }
    }
    Ok(())
}

fn print_token(username: &str, token: &Secret, out: &mut Output) {
    if !out.json {
        warn(format_args!("{username} logs in with this token as its password. It is shown only now"));
    }
    out.either(&json!({"type": "token", "username": username, "token": token.as_str()}), token.as_str());
}
