//! The client side of `node account`, `node invite`, `node policy`, `node audit` and `node sign-in`.
//!
//! This code runs in the process that the operator starts, and sends requests to the admin socket of the running node. The
//! commands that `chat admin` offers too are implemented in [`admin_cli`].

mod input;
mod sign_in;

use std::path::PathBuf;
use std::time::Duration;

use admin_cli::terminal::{count, escaped, table};
use admin_cli::{Cluster, Credential, Link, Output, Rooms, accounts};
use node_base::program::NODE;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use wire::v2::admin::{AdminAct, OwnedAccountInfo as Account, OwnedAuditEntry, OwnedInvitation, Setting};
use wire::v2::item::OwnedPerson as Person;
use wire::v2::reply::OwnedPolicy;
use wire::v2::request;

pub use self::input::InputError;
use self::input::read_password;
use super::admin::{self, AskError, LoggedOut, Request};
use super::confirm::{self, Declined};
use super::{calls, push};
use crate::config::args::RunningNode;
use crate::config::manage::AccountCommand;
use crate::config::resolved::data_dir;
use crate::config::sign_in_command::LdapArgsError;
use crate::os::terminal;
use crate::service::admin::WEEK_S;
use crate::service::admin::protocol::{Action, NewAccount, SignIn};
use crate::turn::TurnUrl;

/// Reasons why one of the operator's commands for accounts, invitations, the policy or sign-in has failed.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The running node did not answer on its admin socket, or refused the request.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// The operator did not confirm the command, or [`admin_cli`] rejected an argument.
    #[error(transparent)]
    Declined(#[from] Declined),
    /// A password, a secret file or an argument of `node account link` cannot be used.
    #[error(transparent)]
    Input(#[from] InputError),
    /// The arguments of `node sign-in ldap set` are invalid.
    #[error(transparent)]
    LdapArgs(#[from] LdapArgsError),
    /// The running node reported that a step of a [`SignIn`] request failed.
    #[error("{}", escaped(.message))]
    StepFailed {
        /// The error message from the node's answer. It may quote the directory, so it is escaped for display.
        message: String,
    },
    /// `node account revoke-all` has revoked the credentials, but could not replace the VAPID key.
    #[error(
        "all credentials are revoked, but the key for Web Push was not replaced, so a thief can still send notifications: \
         {0}. Once `{NODE} push` works, run this command again. Hand out no reset link before that, because it makes new ones"
    )]
    VapidKeyKept(#[source] AskError),
}

/// The external system to which `node account link` links accounts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LinkTarget {
    /// The LDAP directory.
    Directory,
    /// The OpenID Connect provider.
    Provider,
}

/// Runs an operator's commands against one running node, which it reaches through the admin socket in its data directory.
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
    /// Runs `command` with `args`, and returns what to print on standard output: text, or JSON if the operator gave `--json`.
    /// Without `--json`, the command's note is printed to standard error first.
    ///
    /// # Errors
    /// See [`CommandError`].
    pub fn run<A>(
        mut self,
        command: fn(&mut Self, A) -> Result<Output, CommandError>,
        args: A,
    ) -> Result<String, CommandError> {
        let output = command(&mut self, args)?;
        Ok(self.render(output))
    }

    fn render(&self, output: Output) -> String {
        let Output { text, note, objects, list } = output;
        if self.json {
            return match list {
                Some(list_name) => terminal::json(&json!({ list_name: objects })),
                None => terminal::json(&objects[0]),
            };
        }

        note.lines().for_each(terminal::print_error);
        text
    }

    /// Runs `node account`.
    ///
    /// # Errors
    /// See [`CommandError`].
    pub fn accounts_command(&mut self, command: AccountCommand) -> Result<Output, CommandError> {
        match command {
            AccountCommand::Shared(command) => accounts::run(self, command),
            AccountCommand::Add { account, nickname, password_stdin, admin, bot } => {
                let password_digest = if password_stdin { Some(read_password()?.digest()) } else { None };
                self.add_account(NewAccount { account, nickname, password_digest, admin, bot })
            }
            AccountCommand::Password { account } => {
                let username = self.account(&account)?.person.username;
                let password = self.ask(Action::TemporaryPassword { account: username.clone() })?;
                Ok(accounts::credential(&username, &password))
            }
            AccountCommand::Link { accounts, oidc, yes } => {
                let target = if oidc { LinkTarget::Provider } else { LinkTarget::Directory };
                self.link(&accounts, target, yes)
            }
            AccountCommand::Unlink { account, yes } => self.unlink(&account, yes),
            AccountCommand::LoginLink { account } => self.run_steps(SignIn::LoginLink(account)),
            AccountCommand::RevokeAll { keep_passwords, yes } => self.revoke_all(keep_passwords, yes),
            AccountCommand::LogoutAll { yes } => self.log_out_all(yes),
        }
    }

    fn add_account(&mut self, new: NewAccount) -> Result<Output, CommandError> {
        let username = new.account.clone();
        match self.ask(Action::AddAccount(new))? {
            Some(credential) => Ok(accounts::credential(&username, &credential)),
            None => Ok(accounts::sentence(&self.account(&username)?, "is created")),
        }
    }

    /// Unlinks an account from the directory or provider, and shows a reset link with which its owner chooses a password.
    fn unlink(&mut self, username: &str, yes: bool) -> Result<Output, CommandError> {
        let username = &self.account(username)?.person.username;
        let consequences = format!("If {} is linked, this ends that, and logs out all its devices.", escaped(username));
        confirm::ask(&consequences, yes)?;

        self.run_steps(SignIn::Unlink(username.to_owned()))?;
        let reset_link = self.ask(Action::Reset { account: username.to_owned(), valid_s: WEEK_S })?;
        Ok(accounts::credential(username, &reset_link))
    }

    fn log_out_all(&self, yes: bool) -> Result<Output, CommandError> {
        // Without `confirm`, the node only counts the devices that it would log out.
        let preview: LoggedOut = admin::ask(&self.directory, &Request::LogoutAll { confirm: false })?;
        confirm::ask(&logout_warning(preview.devices), yes)?;

        let logged_out: LoggedOut = admin::ask(&self.directory, &Request::LogoutAll { confirm: true })?;
        let devices = count(logged_out.devices, "device");
        let text = format!("Logged out {devices}. After a theft, also run `{NODE} account revoke-all`.");
        Ok(Output::line(json!(logged_out), &text))
    }

    /// Revokes every credential. Unless `keep_passwords` is true, creates a reset link for each person who is not suspended.
    fn revoke_all(&mut self, keep_passwords: bool, yes: bool) -> Result<Output, CommandError> {
        confirm::ask(&revocation_warning(&self.accounts("")?, keep_passwords), yes)?;
        self.ask::<()>(Action::RevokeAll { keep_passwords })?;
        // The passwords are gone by now, so a failure here must not keep the operator from getting the reset links.
        let vapid_replacement = push::replace_vapid_key(&self.directory);
        // An error is left to `node status`, which reports an unreadable record.
        let turn_urls = calls::run(&self.directory, None).map(|relay| relay.turn_urls).unwrap_or_default();

        let mut report = RevocationReport { turn_urls, ..RevocationReport::default() };
        for Account { person: Person { username, bot, .. }, admin, suspended, .. } in self.accounts("")? {
            if admin {
                report.administrators.push(username.clone());
            }
            if bot {
                report.bots.push(username);
            } else if !keep_passwords && !suspended {
                let Link { link, .. } = self.ask(Action::Reset { account: username.clone(), valid_s: WEEK_S })?;
                report.reset_links.push(ResetLink { username, link });
            }
        }

        let output = report.into_output();
        if let Err(error) = vapid_replacement {
            // The command fails anyway, and the next run prints a new report.
            let _ = terminal::answer(self.render(output).trim_end());
            return Err(CommandError::VapidKeyKept(error));
        }
        Ok(output)
    }

    /// Sends `action` to the node's admin socket, and parses the answer as a `T`.
    fn ask<T: DeserializeOwned>(&self, action: Action) -> Result<T, CommandError> {
        Ok(admin::ask(&self.directory, &Request::Manage(action))?)
    }

    /// Fetches pages of a list until the list ends or `limit` items have arrived. `next_page` receives the items fetched so
    /// far, and returns the request for the following page.
    fn list<T: DeserializeOwned>(
        &self,
        limit: usize,
        next_page: impl Fn(&[T]) -> Action,
    ) -> Result<Vec<T>, CommandError> {
        let mut items = Vec::new();
        while items.len() < limit {
            let page: Vec<T> = self.ask(next_page(&items))?;
            if page.is_empty() {
                break;
            }
            items.extend(page);
        }
        items.truncate(limit);
        Ok(items)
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

    fn deleted_person(&mut self, name: &str) -> Result<Option<Person>, CommandError> {
        self.ask(Action::FindDeletedAccount { account: name.to_owned() })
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

    fn set_meeting_url(&mut self, url: &str) -> Result<(), CommandError> {
        self.ask(Action::SetMeetingUrl { url: url.to_owned() })
    }

    fn audit(&mut self, before: u64, limit: usize) -> Result<Vec<OwnedAuditEntry>, CommandError> {
        self.list(limit, |all: &[OwnedAuditEntry]| Action::Audit { before: all.last().map_or(before, |last| last.id) })
    }
}

/// What an operator needs after `node account revoke-all`: the accounts to review, and the links to hand out.
#[derive(Default, Serialize)]
struct RevocationReport {
    administrators: Vec<String>,
    bots: Vec<String>,
    reset_links: Vec<ResetLink>,
    /// The URLs of the relay for calls. Its secret can be revoked only on the relay itself.
    turn_urls: Vec<TurnUrl>,
}

#[derive(Serialize)]
struct ResetLink {
    username: String,
    link: String,
}

impl RevocationReport {
    fn into_output(self) -> Output {
        let object = json!(self);
        let administrators = names_or_none(&self.administrators);
        let bots = names_or_none(&self.bots);

        let mut text = table(self.reset_links.into_iter().map(|ResetLink { username, link }| [username, link]));
        if !text.is_empty() {
            text += "\nGive each link only to the person whose account it is. They are valid for 7 days.\n";
        }
        text += &format!(
            "Bots, which get a new token from `{NODE} account reset NAME`: {bots}\n\
             The bot of a board needs a new key instead, from Administration > Boards or `chat admin board key NAME`.\n\
             Administrators: {administrators}\n\
             Demote those who should not be. Look for other changes with `{NODE} audit`, `{NODE} account list` and \
             `{NODE} policy get`."
        );
        if !self.turn_urls.is_empty() {
            text += &format!(
                "\nThe secret of the relay for calls is still valid: {}\n\
                 Check that the relay is yours, give it a new secret, and run `{NODE} calls turn` with that.",
                calls::list(&self.turn_urls)
            );
        }
        Output { text, objects: vec![object], ..Output::default() }
    }
}

fn names_or_none(names: &[String]) -> String {
    if names.is_empty() { "none".to_owned() } else { escaped(&names.join(", ")) }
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
    let mut warning = logout_warning(accounts.iter().map(|account| account.devices).sum());
    warning += "\nIt also revokes all invitations, reset links, join codes and bot tokens, and removes all webhooks.";
    warning += "\nThe key for Web Push is replaced.";

    if keep_passwords {
        warning += "\nPasswords stay valid, including any that a thief has set.";
        warning += "\nAll second factors are removed.";
    } else {
        let people = count(accounts.iter().filter(|account| !account.person.bot).count() as u64, "account");
        warning += &format!(
            "\nALL PASSWORDS STOP WORKING ({people}). This command prints a reset link for each that is not suspended, so \
             save its output."
        );
        warning +=
            "\nAll second factors are removed, and all accounts are unlinked from the directory and the provider.";
    }
    warning
}
