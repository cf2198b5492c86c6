//! `account`.

use serde_json::{Value, json};
use wire::v2::admin::{AdminAct, OwnedAccountInfo as Account};

use crate::args::AccountCommand;
use crate::cluster::{Cluster, Credential};
use crate::invitations::link_object;
use crate::terminal::{Output, count, date, escaped, moment, table};

const TITLES: [&str; 6] = ["name", "role", "created", "last seen", "devices", "nickname"];

/// Runs the command.
///
/// # Errors
/// See [`Cluster::Error`].
pub fn run<C: Cluster>(cluster: &mut C, command: AccountCommand) -> Result<Output, C::Error> {
    let (user, act, result) = match command {
        AccountCommand::Promote(user) => (user, AdminAct::Promote, "is an administrator"),
        AccountCommand::Demote(user) => (user, AdminAct::Demote, "is not an administrator"),
        AccountCommand::Suspend(user) => (user, AdminAct::Suspend, "is suspended, and logged out on all devices"),
        AccountCommand::Unsuspend(user) => (user, AdminAct::Unsuspend, "is not suspended, and can log in"),
        AccountCommand::List { pattern } => {
            let accounts = cluster.accounts(&pattern)?;
            return Ok(Output::list(
                "accounts",
                TITLES,
                accounts.iter().map(|account| (object(account), cells(account))),
            ));
        }
        AccountCommand::Show(user) => {
            let account = cluster.account(&user.name)?;
            let text = table(TITLES.into_iter().zip(cells(&account)).map(|(title, cell)| [title.to_owned(), cell]));
            return Ok(Output { text, objects: vec![object(&account)], ..Output::default() });
        }
        AccountCommand::Rename { user, new_name, nickname } => {
            let mut account = cluster.account(&user.name)?;
            let person = &mut account.person;
            let username = new_name.unwrap_or_else(|| person.username.clone());
            let kept = if person.nickname == person.username { &username } else { &person.nickname };
            person.nickname = nickname.unwrap_or_else(|| kept.clone());
            person.username = username;
            cluster.rename(person.user, &person.username, &person.nickname)?;
            return Ok(sentence(&account, &format!("is the user name of {}", account.person.nickname)));
        }
        AccountCommand::Reset { user, valid } => {
            let person = cluster.account(&user.name)?.person;
            return Ok(credential(&person.username, &cluster.reset(&person, valid)?));
        }
        AccountCommand::Delete { user, with_messages, yes } => return delete(cluster, &user.name, with_messages, yes),
    };
    // It cannot be read back, because the user may no longer be an administrator.
    let mut account = cluster.account(&user.name)?;
    cluster.administer(act, account.person.user)?;
    match act {
        AdminAct::Suspend => {
            account.suspended = true;
            account.devices = 0;
            account.seen_ms = 0;
        }
        AdminAct::Unsuspend => account.suspended = false,
        _ => account.admin = act == AdminAct::Promote,
    }
    Ok(sentence(&account, result))
}

fn delete<C: Cluster>(cluster: &mut C, name: &str, with_messages: bool, yes: bool) -> Result<Output, C::Error> {
    let (act, loss, result) = match with_messages {
        true => (AdminAct::EraseAccount, "is deleted for everybody", "are being deleted"),
        false => (AdminAct::DeleteAccount, "stays", "stay in the conversations of others"),
    };
    let account = cluster.account(name)?;
    let name = escaped(&account.person.username);
    let devices = count(account.devices, "device");
    let mut consequences = format!(
        "This permanently deletes the account {name} with {devices}. Its owner loses all conversations, unread messages \
         included. Every message that it has sent {loss}. `account suspend` is reversible."
    );
    if !account.webhooks.is_empty() {
        consequences += &format!("\nThese webhooks stop working: {}.", escaped(&account.webhooks.join(", ")));
    }
    cluster.confirm(&consequences, yes)?;
    cluster.administer(act, account.person.user)?;
    Ok(sentence(&account, &format!("is deleted. Its messages {result}")))
}

/// An account, with a sentence of which it is the subject.
pub fn sentence(account: &Account, predicate: &str) -> Output {
    Output::line(object(account), &format!("{} {predicate}.", account.person.username))
}

/// A new credential of the account `username`.
pub fn credential(username: &str, credential: &Credential) -> Output {
    let (mut object, secret, note) = match credential {
        Credential::Link(new) => {
            let until = moment(new.expires_ms);
            (
                link_object(new),
                &new.link,
                format!("With this link {username} can choose a password, once, until {until}."),
            )
        }
        Credential::Token { token } => {
            (json!({ "type": "token", "token": token }), token, format!("{username} uses this token as its password."))
        }
        Credential::Password { password } => (
            json!({ "type": "password", "password": password }),
            password,
            format!("{username} is logged out, and has this password."),
        ),
    };
    object["username"] = username.into();
    Output::secret(object, secret, &note)
}

fn object(Account { person, admin, suspended, created_ms, seen_ms, devices, webhooks }: &Account) -> Value {
    json!({
        "type": "account", "user_id": person.user, "username": person.username, "nickname": person.nickname,
        "bot": person.bot, "admin": admin, "suspended": suspended, "created_ms": created_ms, "seen_ms": seen_ms,
        "devices": devices, "webhooks": webhooks,
    })
}

fn cells(Account { person, admin, suspended, created_ms, seen_ms, devices, .. }: &Account) -> [String; 6] {
    let role = match (admin, person.bot) {
        (true, _) => "administrator",
        (_, true) => "bot",
        _ => "user",
    };
    let role = format!("{role}{}", if *suspended { ", suspended" } else { "" });
    let seen = if *seen_ms == 0 { "-".to_owned() } else { date(*seen_ms) };
    [person.username.clone(), role, date(*created_ms), seen, devices.to_string(), person.nickname.clone()]
}
