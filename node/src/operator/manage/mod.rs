//! `node account`, `node invite`, `node policy` and `node audit`, as they run in the operator's own process.
//!
//! * [`text`]: their output for people.

mod text;

use std::io::{self, BufRead as _, IsTerminal as _, Read as _};
use std::path::PathBuf;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::admin::{self, AskError, LoggedOut, Request};
use super::confirm::{self, Declined};
use crate::config::args::RunningNode;
use crate::config::manage::{AccountCommand, InviteCommand, PolicyCommand};
use crate::config::resolved::data_dir;
use crate::os::terminal;
use crate::service::admin::WEEK_S;
use crate::service::admin::protocol::{
    Account, Accounts, Action, AuditLog, Credentials, Invitations, NewAccount, PolicyChange, Secret,
};

/// Longest password that is read from standard input, in bytes.
const PASSWORD_BYTES_MAX: u64 = 1024;

/// Reasons why a command has failed.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The node did not answer, or refused.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// The operator did not confirm, or gave no usable password.
    #[error(transparent)]
    Declined(#[from] Declined),
}

/// Result of `node account revoke-all`.
#[derive(Default, Serialize, Deserialize)]
struct Revoked {
    administrators: Vec<String>,
    /// User names of the bots, which need new tokens.
    bots: Vec<String>,
    reset_links: Vec<Credentials>,
}

/// The commands for one running node. Each returns the text to print.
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
    /// Runs `node account`.
    ///
    /// # Errors
    /// See [`CommandError`].
    pub fn account(&self, command: AccountCommand) -> Result<String, CommandError> {
        let set_admin = |account, admin| self.run(Action::SetAdmin { account, admin }, text::role);
        let set_suspended =
            |account, suspended| self.run(Action::SetSuspended { account, suspended }, text::suspension);
        match command {
            AccountCommand::List { pattern } => {
                Ok(self.show(&self.accounts(&pattern.unwrap_or_default())?, text::accounts))
            }
            AccountCommand::Show { account } => self.run(Action::ShowAccount { account }, text::account),
            AccountCommand::Add { account, nickname, password_stdin, admin, bot } => {
                let password_digest = password_stdin.then(read_password).transpose()?.map(|password| password.digest());
                self.run(Action::AddAccount(NewAccount { account, nickname, password_digest, admin, bot }), text::added)
            }
            AccountCommand::Promote { account } => set_admin(account, true),
            AccountCommand::Demote { account } => set_admin(account, false),
            AccountCommand::Suspend { account } => set_suspended(account, true),
            AccountCommand::Unsuspend { account } => set_suspended(account, false),
            AccountCommand::Reset { account, valid } => {
                self.run(Action::Reset { account, valid_s: valid.as_secs() }, text::reset)
            }
            AccountCommand::Password { account } => self.run(Action::TemporaryPassword { account }, text::reset),
            AccountCommand::Delete { account, with_messages, yes } => {
                let found: Account = self.ask(Action::ShowAccount { account })?;
                confirm::ask(&text::deletion_warning(&terminal::sanitize_fields(&found), with_messages), yes)?;
                let delete = Action::DeleteAccount { account: found.account, with_messages };
                self.run(delete, |deleted| text::deleted(deleted, with_messages))
            }
            AccountCommand::RevokeAll { keep_passwords, yes } => self.revoke_all(keep_passwords, yes),
            AccountCommand::LogoutAll { yes } => {
                let log_out = |confirm| admin::ask::<LoggedOut>(&self.directory, &Request::LogoutAll { confirm });
                confirm::ask(&text::logout_warning(log_out(false)?.devices), yes)?;
                Ok(self.show(&log_out(true)?, text::logged_out))
            }
        }
    }

    fn accounts(&self, pattern: &str) -> Result<Accounts, AskError> {
        let mut all = Accounts { accounts: Vec::new(), more: true };
        while all.more {
            let skip = all.accounts.len() as u64;
            let page: Accounts = self.ask(Action::ListAccounts { pattern: pattern.to_owned(), skip })?;
            all.accounts.extend(page.accounts);
            all.more = page.more;
        }
        Ok(all)
    }

    fn revoke_all(&self, keep_passwords: bool, yes: bool) -> Result<String, CommandError> {
        confirm::ask(&text::revocation_warning(&self.accounts("")?.accounts, keep_passwords), yes)?;
        self.ask::<()>(Action::RevokeAll { keep_passwords })?;
        let mut revoked = Revoked::default();
        for Account { account, admin, bot, suspended, .. } in self.accounts("")?.accounts {
            revoked.administrators.extend(admin.then(|| account.clone()));
            if bot {
                revoked.bots.push(account);
            } else if !keep_passwords && !suspended {
                revoked.reset_links.push(self.ask(Action::Reset { account, valid_s: WEEK_S })?);
            }
        }
        Ok(self.show(&revoked, text::all_revoked))
    }

    /// Runs `node invite`.
    ///
    /// # Errors
    /// See [`CommandError`].
    pub fn invite(&self, command: InviteCommand) -> Result<String, CommandError> {
        match command {
            InviteCommand::Create { uses, valid, rooms, admin } => {
                let valid_s = valid.as_secs();
                let action = if admin { Action::SetUp { valid_s } } else { Action::Invite { uses, valid_s, rooms } };
                self.run(action, text::invited)
            }
            InviteCommand::List => {
                let mut all = Invitations { invitations: Vec::new(), more: true };
                while all.more {
                    let page: Invitations = self.ask(Action::ListInvitations { skip: all.invitations.len() as u64 })?;
                    all.invitations.extend(page.invitations);
                    all.more = page.more;
                }
                Ok(self.show(&all, text::invitations))
            }
            InviteCommand::Revoke { id } => self.run(Action::Revoke { id }, text::revoked),
        }
    }

    /// Runs `node policy`. Before a shorter retention period it shows how many messages that deletes, and asks.
    ///
    /// # Errors
    /// See [`CommandError`].
    pub fn policy(&self, command: PolicyCommand) -> Result<String, CommandError> {
        let PolicyCommand::Set { setting, value, room, yes } = command else {
            return self.run(Action::Policy, text::policy);
        };
        let set = |confirmed| {
            let (setting, value, room) = (setting.clone(), value.clone(), room.clone());
            self.ask::<PolicyChange>(Action::SetPolicy { setting, value, room, confirmed })
        };
        let mut change = set(false)?;
        if let Some(messages) = change.would_delete {
            confirm::ask(&text::retention_warning(&terminal::sanitize_fields(&change.new), messages), yes)?;
            change = set(true)?;
        }
        Ok(self.show(&change, text::policy_changed))
    }

    /// Runs `node audit`, for the newest `limit` rows.
    ///
    /// # Errors
    /// See [`CommandError`].
    pub fn audit(&self, limit: usize) -> Result<String, CommandError> {
        let mut log = AuditLog { entries: Vec::new(), more: true };
        while log.more && log.entries.len() < limit {
            let before = log.entries.last().map_or(0, |row| row.id);
            let page: AuditLog = self.ask(Action::Audit { before, limit: limit - log.entries.len() })?;
            log.entries.extend(page.entries);
            log.more = page.more;
        }
        Ok(self.show(&log, text::audit))
    }

    fn ask<T: DeserializeOwned>(&self, action: Action) -> Result<T, AskError> {
        admin::ask(&self.directory, &Request::Manage(action))
    }

    fn show<T: Serialize + DeserializeOwned>(&self, answer: &T, text: impl FnOnce(&T) -> String) -> String {
        if self.json { terminal::json(answer) } else { text(&terminal::sanitize_fields(answer)) }
    }

    fn run<T>(&self, action: Action, text: impl FnOnce(&T) -> String) -> Result<String, CommandError>
    where
        T: Serialize + DeserializeOwned,
    {
        Ok(self.show(&self.ask(action)?, text))
    }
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
