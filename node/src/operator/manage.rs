//! `node account`, `node invite`, `node policy` and `node audit`, as they run in the operator's own process.
//! [`admin_cli`] has the commands that `chat admin` shares.

mod sign_in;

use std::io::{self, BufRead as _, IsTerminal as _, Read as _};
use std::path::PathBuf;
use std::time::Duration;

use admin_cli::terminal::{count, escaped, table};
use admin_cli::{Cluster, Credential, Link, Output, Rooms, accounts};
use node_base::program::NODE;
use serde::de::DeserializeOwned;
use serde_json::json;
use wire::v2::admin::{AdminAct, OwnedAccountInfo as Account, OwnedAuditEntry, OwnedInvitation, Setting};
use wire::v2::item::OwnedPerson as Person;
use wire::v2::reply::OwnedPolicy;
use wire::v2::request;

use super::admin::{self, AskError, LoggedOut, Request};
use super::confirm::{self, Declined};
use crate::config::args::RunningNode;
use crate::config::manage::AccountCommand;
use crate::config::resolved::data_dir;
use crate::os::terminal;
use crate::service::admin::WEEK_S;
use crate::service::admin::protocol::{Action, NewAccount, Secret, SignIn};

/// Longest password that is read from standard input, in bytes.
const PASSWORD_BYTES_MAX: u64 = 1024;

/// Reasons why a command has failed.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The node did not answer, or refused.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// The operator did not confirm, or gave a wrong argument.
    #[error(transparent)]
    Declined(#[from] Declined),
}

/// The commands for one running node.
#[derive(Debug)]
pub struct Manager {
    directory: PathBuf,
    json: bool,
}

impl From<RunningNode> for Manager {
    fn from(node: RunningNode) -> Manager {
        Manager { directory: data_dir(node.data_dir), json: node.json }
    }
}

impl Manager {
    /// Runs a command, and returns the text for standard output.
    ///
    /// # Errors
    /// See [`CommandError`].
    pub fn run<A>(
        mut self,
        command: fn(&mut Self, A) -> Result<Output, CommandError>,
        args: A,
    ) -> Result<String, CommandError> {
        let Output { text, note, objects, list } = command(&mut self, args)?;
        if self.json {
            return Ok(terminal::json(&list.map_or_else(|| objects[0].clone(), |list| json!({ list: objects }))));
        }
        note.lines().for_each(terminal::print_error);
        Ok(text)
    }

    /// Runs `node account`.
    ///
    /// # Errors
    /// See [`CommandError`].
    pub fn accounts_command(&mut self, command: AccountCommand) -> Result<Output, CommandError> {
        match command {
            AccountCommand::Shared(command) => accounts::run(self, command),
            AccountCommand::Add { account: name, nickname, password_stdin, admin, bot } => {
                let password_digest = password_stdin.then(read_password).transpose()?.map(|password| password.digest());
                let new = NewAccount { account: name.clone(), nickname, password_digest, admin, bot };
                Ok(match self.ask(Action::AddAccount(new))? {
                    Some(credential) => accounts::credential(&name, &credential),
                    None => accounts::sentence(&self.account(&name)?, "is created"),
                })
            }
            AccountCommand::Password { account } => {
                let account = self.account(&account)?.person.username;
                Ok(accounts::credential(&account, &self.ask(Action::TemporaryPassword { account: account.clone() })?))
            }
            AccountCommand::Link { accounts, oidc, yes } => self.link(&accounts, oidc, yes),
            AccountCommand::Unlink { account, yes } => {
                confirm::ask(
                    &format!("If {} is linked, this ends that, and logs out all its devices.", escaped(&account)),
                    yes,
                )?;
                self.take_steps(SignIn::Unlink(account.clone()))?;
                Ok(accounts::credential(
                    &account,
                    &self.ask(Action::Reset { account: account.clone(), valid_s: WEEK_S })?,
                ))
            }
            AccountCommand::LoginLink { account } => self.take_steps(SignIn::LoginLink(account)),
            AccountCommand::ResetTwoFactor { account, yes } => {
                confirm::ask(
                    &format!(
                        "This removes the second factor of {}, and logs out all its devices. Make sure that its owner has asked.",
                        escaped(&account)
                    ),
                    yes,
                )?;
                self.take_steps(SignIn::ResetSecondFactor(account))
            }
            AccountCommand::RevokeAll { keep_passwords, yes } => self.revoke_all(keep_passwords, yes),
            AccountCommand::LogoutAll { yes } => {
                let log_out = |confirm| admin::ask::<LoggedOut>(&self.directory, &Request::LogoutAll { confirm });
                confirm::ask(&logout_warning(log_out(false)?.devices), yes)?;
                let done = log_out(true)?;
                let devices = count(done.devices, "device");
                let text = format!("Logged out {devices}. After a theft, also run `{NODE} account revoke-all`.");
                Ok(Output::line(json!(done), &text))
            }
        }
    }

    fn revoke_all(&mut self, keep_passwords: bool, yes: bool) -> Result<Output, CommandError> {
        let unlinked =
            if keep_passwords { "" } else { ", and all accounts are unlinked from the directory and the provider" };
        confirm::ask(
            &format!(
                "{}\nAll second factors are removed{unlinked}.",
                revocation_warning(&self.accounts("")?, keep_passwords)
            ),
            yes,
        )?;
        self.ask::<()>(Action::RevokeAll { keep_passwords })?;
        let mut administrators = Vec::new();
        let mut bots = Vec::new();
        let mut links = Vec::new();
        for Account { person: Person { username, bot, .. }, admin, suspended, .. } in self.accounts("")? {
            administrators.extend(admin.then(|| username.clone()));
            if bot {
                bots.push(username);
            } else if !keep_passwords && !suspended {
                let Link { link, .. } = self.ask(Action::Reset { account: username.clone(), valid_s: WEEK_S })?;
                links.push([username, link]);
            }
        }
        let reset_links =
            Vec::from_iter(links.iter().map(|[username, link]| json!({ "username": username, "link": link })));
        let object = json!({ "administrators": administrators, "bots": bots, "reset_links": reset_links });
        let [administrators, bots] = [administrators, bots]
            .map(|names| if names.is_empty() { "none".to_owned() } else { escaped(&names.join(", ")) });
        let mut text = table(links);
        if !text.is_empty() {
            text += "\nGive each link only to the person whose account it is. They are valid for 7 days.\n";
        }
        text += &format!(
            "Bots, which get a new token from `{NODE} account reset NAME`: {bots}\nAdministrators: {administrators}\n\
             Demote those who should not be. Look for other changes with `{NODE} audit`, `{NODE} account list` and \
             `{NODE} policy get`."
        );
        Ok(Output { text, objects: vec![object], ..Output::default() })
    }

    fn ask<T: DeserializeOwned>(&self, action: Action) -> Result<T, CommandError> {
        Ok(admin::ask(&self.directory, &Request::Manage(action))?)
    }

    /// Reads pages until the list ends or has `limit` items. `next` gets the items so far.
    fn list<T: DeserializeOwned>(&self, limit: usize, next: impl Fn(&[T]) -> Action) -> Result<Vec<T>, CommandError> {
        let mut all = Vec::new();
        while all.len() < limit
            && let page = self.ask::<Vec<T>>(next(&all))?
            && !page.is_empty()
        {
            all.extend(page);
        }
        all.truncate(limit);
        Ok(all)
    }
}

impl Cluster for Manager {
    type Error = CommandError;

    fn usage(text: String) -> CommandError {
        Declined(text).into()
    }

    fn not_found(text: String) -> CommandError {
        Declined(text).into()
    }

    fn confirm(&mut self, consequences: &str, yes: bool) -> Result<(), CommandError> {
        Ok(confirm::ask(consequences, yes)?)
    }

    fn accounts(&mut self, pattern: &str) -> Result<Vec<Account>, CommandError> {
        self.list(usize::MAX, |all| Action::ListAccounts { pattern: pattern.to_owned(), skip: all.len() as u64 })
    }

    fn account(&mut self, name: &str) -> Result<Account, CommandError> {
        self.ask(Action::ShowAccount { account: name.to_owned() })
    }

    fn administer(&mut self, act: AdminAct, user: u64) -> Result<(), CommandError> {
        self.ask(Action::Administer(request::Administer { act: act.number(), user, ..Default::default() }))
    }

    fn reset(&mut self, person: &Person, valid: Duration) -> Result<Credential, CommandError> {
        self.ask(Action::Reset { account: person.username.clone(), valid_s: valid.as_secs() })
    }

    fn invitations(&mut self) -> Result<Vec<OwnedInvitation>, CommandError> {
        self.list(usize::MAX, |all| Action::ListInvitations { skip: all.len() as u64 })
    }

    fn rename(&mut self, user: u64, username: &str, name: &str) -> Result<(), CommandError> {
        self.ask(Action::Rename { user, username: username.to_owned(), name: name.to_owned() })
    }

    fn invite(&mut self, uses: u64, valid: Duration, rooms: Vec<u64>, label: &str) -> Result<Link, CommandError> {
        self.ask(Action::Invite { uses, valid_s: valid.as_secs(), rooms, label: label.to_owned() })
    }

    fn invite_first_admin(&mut self, valid: Duration) -> Result<Link, CommandError> {
        self.ask(Action::SetUp { valid_s: valid.as_secs() })
    }

    fn revoke(&mut self, digest: &str) -> Result<(), CommandError> {
        self.ask(Action::Revoke { digest: digest.to_owned() })
    }

    fn rooms(&mut self) -> Result<Rooms, CommandError> {
        self.ask(Action::Rooms)
    }

    fn policy(&mut self, days: u64, conversation: u64) -> Result<OwnedPolicy, CommandError> {
        self.ask(Action::Policy(request::Policy { days, conversation }))
    }

    fn set_policy(&mut self, setting: Setting, value: u64, conversation: u64) -> Result<(), CommandError> {
        self.ask(Action::SetPolicy(request::SetPolicy { key: setting.number(), value, conversation, seq: 0 }))
    }

    fn audit(&mut self, before: u64, limit: usize) -> Result<Vec<OwnedAuditEntry>, CommandError> {
        self.list(limit, |all: &[OwnedAuditEntry]| Action::Audit { before: all.last().map_or(before, |last| last.id) })
    }
}

fn logout_warning(devices: u64) -> String {
    let devices = count(devices, "device");
    format!(
        "This logs out the devices of all accounts ({devices}). They erase their drafts and cached messages, including \
         any that the servers have lost in a restore. Everybody must log in again, and every \
         microcontroller needs a new key. No message is deleted."
    )
}

fn revocation_warning(accounts: &[Account], keep_passwords: bool) -> String {
    let people = count(accounts.iter().filter(|account| !account.person.bot).count() as u64, "account");
    let passwords = match keep_passwords {
        true => "Passwords stay valid, including any that a thief has set.".to_owned(),
        false => format!(
            "ALL PASSWORDS STOP WORKING ({people}). This command prints a reset link for each that is not \
             suspended, so save its output."
        ),
    };
    format!(
        "{}\nIt also revokes all invitations, reset links, join codes and bot tokens, and removes all webhooks.\n{passwords}",
        logout_warning(accounts.iter().map(|account| account.devices).sum())
    )
}

/// Reads the first line of standard input. A terminal is refused, because it would show the password.
fn read_password() -> Result<Secret, Declined> {
    let mut line = String::new();
    let is_read =
        !io::stdin().is_terminal() && io::stdin().lock().take(PASSWORD_BYTES_MAX).read_line(&mut line).is_ok();
    let password = line.trim_end_matches(['\r', '\n']);
    if !is_read || password.is_empty() || password.len() as u64 == PASSWORD_BYTES_MAX {
        return Err(Declined(format!(
            "nothing was changed: pipe the password into this command, as one line of less than {PASSWORD_BYTES_MAX} bytes"
        )));
    }
    Ok(Secret(password.to_owned()))
}
