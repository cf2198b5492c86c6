//! Output of `node account`, `node invite`, `node policy` and `node audit` for people.

use super::Revoked;
use crate::env::utc;
use crate::operator::admin::LoggedOut;
use crate::operator::qr;
use crate::operator::report::moment;
use crate::service::admin::protocol::{
    Account, Accounts, AuditLog, Credentials, Invitation, Invitations, NewInvitation, PolicyChange, PolicyValue,
    PolicyValues,
};

/// Aligns `rows` in columns.
fn table<const N: usize>(rows: impl IntoIterator<Item = [String; N]>) -> String {
    let rows: Vec<_> = rows.into_iter().collect();
    let widths: [usize; N] = std::array::from_fn(|i| rows.iter().map(|row| row[i].chars().count()).max().unwrap_or(0));
    let line = |row: &[String; N]| {
        let cells: Vec<_> = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}")).collect();
        format!("{}\n", cells.join("  ").trim_end())
    };
    rows.iter().map(line).collect()
}

/// A number with its noun.
fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

fn date(ms: u64) -> String {
    utc(ms).format("%F").to_string()
}

fn kind(account: &Account) -> String {
    let role = match account {
        Account { admin: true, .. } => "administrator",
        Account { bot: true, .. } => "bot",
        _ => "user",
    };
    format!("{role}{}", if account.suspended { ", suspended" } else { "" })
}

/// Titles of the [`fields`] of an account.
const TITLES: [&str; 6] = ["name", "role", "created", "last seen", "devices", "nickname"];

fn fields(account: &Account) -> [String; 6] {
    let (created, seen) = (date(account.created_ms), account.seen_ms.map_or_else(|| "-".to_owned(), date));
    [account.account.clone(), kind(account), created, seen, account.devices.to_string(), account.nickname.clone()]
}

pub(super) fn accounts(Accounts { accounts, .. }: &Accounts) -> String {
    if accounts.is_empty() {
        return "No accounts.".to_owned();
    }
    table([TITLES.map(str::to_uppercase)].into_iter().chain(accounts.iter().map(fields)))
}

pub(super) fn account(account: &Account) -> String {
    table(TITLES.into_iter().zip(fields(account)).map(|(title, field)| [title.to_owned(), field]))
}

pub(super) fn role(account: &Account) -> String {
    format!("{} is {} administrator.", account.account, if account.admin { "an" } else { "not an" })
}

pub(super) fn suspension(Account { account, suspended, .. }: &Account) -> String {
    match suspended {
        true => format!("{account} is suspended: its devices are logged out, and it cannot log in."),
        false => format!("{account} is not suspended, and can log in."),
    }
}

pub(super) fn added(credentials: &Credentials) -> String {
    format!("The account {} is created.\n{}", credentials.account, secret(credentials))
}

pub(super) fn reset(credentials: &Credentials) -> String {
    let devices = if credentials.link.is_some() { "are logged out when the link is used" } else { "were logged out" };
    format!("{}All devices of this account {devices}.", secret(credentials))
}

/// The link, password or token, if there is one.
fn secret(Credentials { account, link, expires_ms, password, token }: &Credentials) -> String {
    let shown = |what, secret| format!("{account} has a new {what}, which is shown only now:\n  {secret}\n");
    match (link, password, token) {
        (Some(link), ..) => {
            let until = moment(expires_ms.unwrap_or_default());
            format!("With this link {account} can choose a password, once, until {until}:\n{}", qr::with_link(&link.0))
        }
        (_, Some(password), _) => shown("password", &password.0),
        (.., Some(token)) => shown("token", &token.0) + "The bot sends it in place of a password.\n",
        _ => String::new(),
    }
}

pub(super) fn deletion_warning(Account { account, .. }: &Account, with_messages: bool) -> String {
    let messages = if with_messages { " Every message that it has sent is deleted for everybody." } else { "" };
    format!(
        "This deletes the account {account} on all servers and logs out its devices. Its owner loses access to all its \
         conversations, unread messages included.{messages} This cannot be undone."
    )
}

pub(super) fn deleted(Account { account, .. }: &Account, with_messages: bool) -> String {
    let messages = if with_messages { "are being deleted" } else { "stay in the conversations of others" };
    format!("The account {account} is deleted. Its messages {messages}.")
}

pub(super) fn logout_warning(devices: u64) -> String {
    format!(
        "This logs out all {devices} devices of all accounts. They erase their drafts and cached messages, including \
         any that the servers have lost in a restore. Everybody must log in again, and every \
         microcontroller needs a new key. No message is deleted."
    )
}

pub(super) fn revocation_warning(accounts: &[Account], keep_passwords: bool) -> String {
    let people = count(accounts.iter().filter(|account| !account.bot).count() as u64, "account");
    let passwords = match keep_passwords {
        true => "Passwords stay valid, including any that a thief has set.".to_owned(),
        false => format!(
            "THE PASSWORDS OF {people} STOP WORKING. This command prints a reset link for each that is not \
             suspended, so save its output."
        ),
    };
    format!(
        "{}\nIt also revokes all invitations, reset links, join codes and bot tokens, and removes all webhooks.\n{passwords}",
        logout_warning(accounts.iter().map(|account| account.devices).sum())
    )
}

pub(super) fn all_revoked(Revoked { administrators, bots, reset_links }: &Revoked) -> String {
    let mut text = String::new();
    if !reset_links.is_empty() {
        let rows = reset_links.iter().filter_map(|reset| Some([reset.account.clone(), reset.link.clone()?.0]));
        let links = table(rows);
        text += &format!(
            "{}\n\nGive each link only to the person whose account it is. They are valid for 7 days.\n",
            links.trim_end()
        );
    }
    if !bots.is_empty() {
        text += &format!("Bots, which get a new token from `node account reset NAME`: {}\n", bots.join(", "));
    }
    let administrators = if administrators.is_empty() { "none".to_owned() } else { administrators.join(", ") };
    text + &format!(
        "Administrators: {administrators}\nDemote those who should not be. Look for other changes with `node audit`, \
         `node account list` and `node policy get`."
    )
}

pub(super) fn logged_out(logged_out: &LoggedOut) -> String {
    format!(
        "Logged out {} devices. After a theft that is not enough: run `node account revoke-all`.",
        logged_out.devices
    )
}

pub(super) fn invited(NewInvitation { link, invitation }: &NewInvitation) -> String {
    let Invitation { id, admin, uses, expires_ms, rooms, .. } = invitation;
    let whom = if *admin { "the first administrator".to_owned() } else { count(*uses, "account") };
    let rooms = if rooms.is_empty() { String::new() } else { format!("New accounts join {}. ", rooms.join(", ")) };
    format!(
        "This link creates {whom}, until {}. Open it in a browser or a Samira client:\n{}{rooms}The link is shown only now. Its id is {id}.",
        moment(*expires_ms),
        qr::with_link(&link.0)
    )
}

fn purpose(invitation: &Invitation) -> String {
    match &invitation.resets {
        Some(account) => format!("password of {account}"),
        None if invitation.admin => "first administrator".to_owned(),
        None => "sign-up".to_owned(),
    }
}

pub(super) fn invitations(Invitations { invitations, .. }: &Invitations) -> String {
    if invitations.is_empty() {
        return "No invitations.".to_owned();
    }
    let row = |it: &Invitation| {
        let by = it.by.clone().unwrap_or_else(|| "an operator".to_owned());
        [it.id.clone(), purpose(it), it.uses.to_string(), moment(it.expires_ms), by, it.rooms.join(", ")]
    };
    let titles = ["ID", "FOR", "USES LEFT", "EXPIRES", "MADE BY", "ROOMS"].map(str::to_owned);
    table([titles].into_iter().chain(invitations.iter().map(row)))
}

pub(super) fn revoked(invitation: &Invitation) -> String {
    format!("The link {} ({}) is revoked.", invitation.id, purpose(invitation))
}

/// Name of a setting, with its room if it has one.
fn setting(PolicyValue { setting, room, .. }: &PolicyValue) -> String {
    room.as_ref().map_or_else(|| setting.clone(), |room| format!("{setting} of {room}"))
}

pub(super) fn policy(PolicyValues { settings }: &PolicyValues) -> String {
    table(settings.iter().map(|it| [setting(it), it.value.clone()]))
}

pub(super) fn retention_warning(new: &PolicyValue, messages: u64) -> String {
    format!(
        "With {} set to {}, all servers and devices permanently delete {} now, and others when they reach that age. Make a \
         backup first.",
        setting(new),
        new.value,
        count(messages, "message")
    )
}

pub(super) fn policy_changed(PolicyChange { new, .. }: &PolicyChange) -> String {
    format!("{} is {} on all servers.", setting(new), new.value)
}

/// Prints the oldest row first, as logs are read.
pub(super) fn audit(AuditLog { entries, more }: &AuditLog) -> String {
    if entries.is_empty() {
        return "The audit log is empty.".to_owned();
    }
    let older = if *more { "There are older entries: raise --limit to see them.\n" } else { "" };
    older.to_owned() + &table(entries.iter().rev().map(|row| [moment(row.time_ms), row.text.clone()]))
}
