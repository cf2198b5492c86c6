//! The `account` command, which lists, shows, renames, suspends and deletes accounts, and resets their passwords.

use serde_json::{Value, json};
use wire::v2::admin::{AdminAct, OwnedAccountInfo as Account};
use wire::v2::request::Method;

use crate::args::AccountCommand;
use crate::cluster::{Cluster, Credential};
use crate::invitations::link_object;
use crate::terminal::{Output, count, date, escaped, moment, table};

/// Column titles of the table of accounts, in the order of [`cells`].
const TITLES: [&str; 7] = ["name", "role", "created", "last seen", "devices", "login", "nickname"];

/// Runs a subcommand of `account`, and returns what the program should print.
///
/// # Errors
/// See [`Cluster::Error`].
pub fn run<C: Cluster>(cluster: &mut C, command: AccountCommand) -> Result<Output, C::Error> {
    match command {
        AccountCommand::List { pattern } => {
            let accounts = cluster.accounts(&pattern)?;
            let rows = accounts.iter().map(|account| (object(account), cells(account)));
            Ok(Output::list("accounts", TITLES, rows))
        }
        AccountCommand::Show(user) => {
            let account = cluster.account(&user.name)?;
            let text = table(TITLES.into_iter().zip(cells(&account)).map(|(title, cell)| [title.to_owned(), cell]));
            Ok(Output { text, objects: vec![object(&account)], ..Output::default() })
        }
        AccountCommand::Promote(user) => {
            let account = administer(cluster, &user.name, AdminAct::Promote)?;
            Ok(sentence(&Account { admin: true, ..account }, "is an administrator"))
        }
        AccountCommand::Demote(user) => {
            let account = administer(cluster, &user.name, AdminAct::Demote)?;
            Ok(sentence(&Account { admin: false, ..account }, "is not an administrator"))
        }
        AccountCommand::Suspend(user) => {
            let account = administer(cluster, &user.name, AdminAct::Suspend)?;
            let suspended = Account { suspended: true, devices: 0, seen_ms: 0, ..account };
            Ok(sentence(&suspended, "is suspended, and logged out on all devices"))
        }
        AccountCommand::Unsuspend(user) => {
            let account = administer(cluster, &user.name, AdminAct::Unsuspend)?;
            Ok(sentence(&Account { suspended: false, ..account }, "is not suspended, and can log in"))
        }
        AccountCommand::Rename { user, new_name, nickname } => rename(cluster, &user.name, new_name, nickname),
        AccountCommand::Reset { user, valid } => {
            let person = cluster.account(&user.name)?.person;
            let new_credential = cluster.reset(&person, valid)?;
            Ok(credential(&person.username, &new_credential))
        }
        AccountCommand::ResetTwoFactor { user, yes } => reset_second_factor(cluster, &user.name, yes),
        AccountCommand::ResumeLogins { name: Some(name) } => {
            let account = administer(cluster, &name, AdminAct::ResumeLogins)?;
            Ok(sentence(&Account { paused: false, ..account }, "can log in on new devices"))
        }
        AccountCommand::ResumeLogins { name: None } => {
            cluster.administer(AdminAct::ResumeLogins, 0)?;
            Ok(Output::line(json!({ "type": "done" }), "Logins are no longer paused."))
        }
        AccountCommand::Delete { user, with_messages, yes } => delete(cluster, &user.name, with_messages, yes),
    }
}

/// Applies `act` to the account with the user name `name`, and returns the account as it was before the change.
///
/// The account is not read again afterwards, because an administrator who has just demoted or suspended their own account
/// would no longer be allowed to read it.
fn administer<C: Cluster>(cluster: &mut C, name: &str, act: AdminAct) -> Result<Account, C::Error> {
    let account = cluster.account(name)?;
    cluster.administer(act, account.person.user)?;
    Ok(account)
}

/// Changes an account's user name, its display name, or both. A display name that equals the old user name is changed along
/// with the user name, unless `new_nickname` is given.
fn rename<C: Cluster>(
    cluster: &mut C,
    name: &str,
    new_username: Option<String>,
    new_nickname: Option<String>,
) -> Result<Output, C::Error> {
    let mut account = cluster.account(name)?;
    let person = &mut account.person;
    let nickname_follows_username = person.nickname == person.username;

    if let Some(username) = new_username {
        person.username = username;
    }
    if let Some(nickname) = new_nickname {
        person.nickname = nickname;
    } else if nickname_follows_username {
        person.nickname = person.username.clone();
    }

    cluster.rename(person.user, &person.username, &person.nickname)?;
    Ok(sentence(&account, &format!("is the user name of {}", account.person.nickname)))
}

fn reset_second_factor<C: Cluster>(cluster: &mut C, name: &str, yes: bool) -> Result<Output, C::Error> {
    let account = cluster.account(name)?;
    if !account.second_factor {
        return Ok(sentence(&account, "has no second factor, so nothing was changed"));
    }
    let consequences = format!(
        "This removes the second factor of {}, and logs out all its devices. Make sure that its owner has asked. \
         If somebody else had turned it on, that person knows the password, so it must be changed too.",
        escaped(&account.person.username)
    );
    cluster.confirm(&consequences, yes)?;

    cluster.administer(AdminAct::ResetSecondFactor, account.person.user)?;
    let reset = Account { second_factor: false, devices: 0, seen_ms: 0, ..account };
    Ok(sentence(
        &reset,
        "is logged out on all devices, and two-factor authentication is off. If somebody else had turned it on, the \
         password must be changed too",
    ))
}

fn delete<C: Cluster>(cluster: &mut C, name: &str, with_messages: bool, yes: bool) -> Result<Output, C::Error> {
    if with_messages && let Some(person) = cluster.deleted_person(name)? {
        return erase_deleted(cluster, &Account { person, ..Account::default() }, yes);
    }
    let account = cluster.account(name)?;
    cluster.confirm(&deletion_warning(&account, with_messages), yes)?;

    if with_messages {
        cluster.administer(AdminAct::EraseAccount, account.person.user)?;
        Ok(sentence(&account, "is deleted. Its messages are being deleted"))
    } else {
        cluster.administer(AdminAct::DeleteAccount, account.person.user)?;
        Ok(sentence(&account, "is deleted. Its messages stay in the conversations of others"))
    }
}

fn erase_deleted<C: Cluster>(cluster: &mut C, account: &Account, yes: bool) -> Result<Output, C::Error> {
    let consequences = format!(
        "The account {} ({}) is deleted already. This permanently erases its names, and every message that it has sent.",
        escaped(&account.person.username),
        escaped(&account.person.nickname)
    );
    cluster.confirm(&consequences, yes)?;
    cluster.administer(AdminAct::EraseAccount, account.person.user)?;
    Ok(sentence(account, "is deleted. Its messages are being deleted"))
}

fn deletion_warning(account: &Account, with_messages: bool) -> String {
    let name = escaped(&account.person.username);
    let devices = count(account.devices, "device");
    let fate_of_messages = if with_messages { "is deleted for everybody" } else { "stays" };

    let mut warning = format!(
        "This permanently deletes the account {name} with {devices}. Its owner loses all conversations, unread messages \
         included. Every message that it has sent {fate_of_messages}. `account suspend` is reversible."
    );
    if !account.alarm_rooms.is_empty() {
        warning += &format!(
            "\nThese alarm rooms lose their only owner, and only a moderator or an administrator can take over: {}.",
            escaped(&account.alarm_rooms.join(", "))
        );
    }
    if !account.webhooks.is_empty() {
        warning += &format!("\nThese webhooks stop working: {}.", escaped(&account.webhooks.join(", ")));
    }
    warning
}

/// Builds the output "USERNAME PREDICATE.", such as "ann is an administrator." With `--json`, the account is printed instead.
pub fn sentence(account: &Account, predicate: &str) -> Output {
    Output::line(object(account), &format!("{} {predicate}.", account.person.username))
}

/// Builds the output that shows a new reset link, bot token or temporary password of the account `username`.
pub fn credential(username: &str, credential: &Credential) -> Output {
    match credential {
        Credential::Link(link) => {
            let mut object = link_object(link);
            object["username"] = username.into();
            let until = moment(link.expires_ms);
            let note = format!("With this link {username} can choose a password, once, until {until}.");
            Output::secret(object, &link.link, &note)
        }
        Credential::Token { token } => {
            let object = json!({ "type": "token", "token": token, "username": username });
            Output::secret(object, token, &format!("{username} uses this token as its password."))
        }
        Credential::Password { password } => {
            let object = json!({ "type": "password", "password": password, "username": username });
            Output::secret(object, password, &format!("{username} is logged out, and has this password."))
        }
    }
}

/// Describes an account as the JSON object that `--json` prints.
fn object(account: &Account) -> Value {
    let Account {
        person,
        admin,
        suspended,
        created_ms,
        seen_ms,
        devices,
        webhooks,
        method,
        source_name,
        second_factor,
        paused,
        board,
        heard_ms: _,
        alarm_rooms,
    } = account;
    json!({
        "type": "account", "user_id": person.user, "username": person.username, "nickname": person.nickname,
        "bot": person.bot, "admin": admin, "suspended": suspended, "created_ms": created_ms, "seen_ms": seen_ms,
        "devices": devices, "webhooks": webhooks, "method": method_name(*method),
        "source_name": (!source_name.is_empty()).then_some(source_name), "second_factor": second_factor, "paused": paused,
        "board": board, "alarm_rooms": alarm_rooms,
    })
}

fn method_name(number: u64) -> &'static str {
    match Method::from_number(number) {
        Some(Method::Password) => "password",
        Some(Method::Directory) => "directory",
        Some(Method::Provider) => "provider",
        Some(Method::Link) | None => "unknown",
    }
}

/// Says how an account logs in, as in `directory as "rsmith" (differs), two-factor, paused`.
fn login_cell(account: &Account) -> String {
    let mut cell = if account.person.bot { "token" } else { method_name(account.method) }.to_owned();
    if account.has_other_name_at_source() {
        cell += &format!(" as \"{}\" (differs)", account.source_name);
    }
    if account.second_factor {
        cell += ", two-factor";
    }
    if account.paused {
        cell += ", paused";
    }
    cell
}

/// Describes an account as a table row, with one cell for each of the [`TITLES`].
fn cells(account: &Account) -> [String; 7] {
    let Account { person, admin, suspended, created_ms, seen_ms, devices, .. } = account;
    let role = if *admin {
        "administrator"
    } else if person.bot {
        "bot"
    } else {
        "user"
    };
    let role = if *suspended { format!("{role}, suspended") } else { role.to_owned() };
    let last_seen = if *seen_ms == 0 { "-".to_owned() } else { date(*seen_ms) };
    [
        person.username.clone(),
        role,
        date(*created_ms),
        last_seen,
        devices.to_string(),
        login_cell(account),
        person.nickname.clone(),
    ]
}

#[cfg(test)]
mod tests {
    use wire::v2::item::OwnedPerson;

    use super::*;

    #[test]
    fn login_cell_marks_another_name_in_the_directory() {
        let person = OwnedPerson { username: "bob".into(), ..OwnedPerson::default() };
        let bob =
            Account { person, method: Method::Directory.number(), source_name: "Bob".into(), ..Account::default() };
        assert_eq!(login_cell(&bob), "directory");

        let other = Account { source_name: "rsmith".into(), second_factor: true, paused: true, ..bob };
        assert_eq!(login_cell(&other), "directory as \"rsmith\" (differs), two-factor, paused");
        assert_eq!(object(&other)["source_name"], "rsmith");
    }
}
