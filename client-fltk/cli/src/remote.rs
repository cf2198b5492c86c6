//! Access to the cluster for `chat admin`: functions that fetch whole lists, and [`Remote`], which runs the commands
//! that `chat` shares with the `node` program.

use std::time::Duration;

use admin_cli::{Cluster, Credential, Link, Rooms};
use client_core::admin::{AccountInfo, AdminAct, AuditEntry, Invitation, Page, Policy, Report, Setting};
use client_core::command::{Answer, Command, ListedRoom};
use client_core::model::{Delta, Model, Person};
use client_core::secret::Secret;
use client_native::env::Clock;
use wire::v2::{Code, Request, request};

use crate::CliError;
use crate::client::{Client, unexpected_answer};
use crate::output::{CHAT, warn};
use crate::secrets::{new_secret, write_and_print};

/// Fetches pages until the list ends or has `count_max` items. `query` builds the request for the next page from the
/// items so far, and `page_of` extracts the page from the answer.
fn paged<'r, T>(
    client: &mut Client,
    count_max: usize,
    query: impl Fn(&[T]) -> Request<'r>,
    page_of: impl Fn(Answer) -> Option<Page<T>>,
) -> Result<Vec<T>, CliError> {
    let mut all = Vec::new();
    loop {
        let page = page_of(client.ask(Command::read(query(&all)))?).ok_or_else(unexpected_answer)?;
        let is_last = !page.more || page.items.is_empty();
        all.extend(page.items);
        if is_last || all.len() >= count_max {
            break;
        }
    }
    all.truncate(count_max);
    Ok(all)
}

pub(crate) fn accounts(client: &mut Client, pattern: &str) -> Result<Vec<AccountInfo>, CliError> {
    let query = |all: &[_]| Request::Accounts(request::Users { pattern, skip: all.len() as u64, limit: 0 });
    paged(client, usize::MAX, query, |answer| if let Answer::Accounts(page) = answer { Some(page) } else { None })
}

pub(crate) fn boards(client: &mut Client) -> Result<Vec<AccountInfo>, CliError> {
    let query = |all: &[_]| Request::Boards(request::Skip { skip: all.len() as u64 });
    paged(client, usize::MAX, query, |answer| if let Answer::Accounts(page) = answer { Some(page) } else { None })
}

pub(crate) fn reports(client: &mut Client) -> Result<Vec<Report>, CliError> {
    let query =
        |all: &[Report]| Request::Reports(request::Before { before: all.last().map_or(0, |last| last.id), limit: 0 });
    paged(client, usize::MAX, query, |answer| if let Answer::Reports(page) = answer { Some(page) } else { None })
}

pub(crate) fn rooms(client: &mut Client, pattern: &str) -> Result<Vec<ListedRoom>, CliError> {
    let query = |all: &[_]| Request::Rooms(request::Rooms { pattern, skip: all.len() as u64, limit: 0, all: true });
    paged(client, usize::MAX, query, |answer| if let Answer::Rooms(page) = answer { Some(page) } else { None })
}

/// Finds an account by user name, by the same rules as the recipient of a message.
pub(crate) fn account(client: &mut Client, name: &str) -> Result<AccountInfo, CliError> {
    let name = name.trim_prefix('@');
    let matches = accounts(client, name)?;
    let mut people = Model::default();
    matches.iter().for_each(|account| people.apply(&Delta::Person(account.person.clone())));
    let person = people.person_typed(name);
    matches.into_iter().find(|account| Some(&account.person) == person).ok_or_else(|| {
        CliError::RefusedWith(
            Code::NoSuchUser,
            format!("there is no user called {name}: `{CHAT} admin account list` lists them"),
        )
    })
}

/// Runs the shared commands of [`admin_cli`] over a client connection, with the rights of the logged-in user.
pub(crate) struct Remote<'c> {
    client: &'c mut Client,
    /// An error to report after the command's output. It is set if a write with a new secret has an unknown outcome:
    /// the secret must still be printed, because the write may yet be applied.
    pub(crate) outcome: Result<(), CliError>,
}

impl<'c> Remote<'c> {
    pub(crate) fn new(client: &'c mut Client) -> Self {
        Remote { client, outcome: Ok(()) }
    }

    /// Generates a secret, sends the write that `command` builds from it, and returns the secret.
    fn write_secret(&mut self, command: impl FnOnce(&Secret) -> Command) -> Result<Secret, CliError> {
        let secret = new_secret()?;
        let mut is_needed = false;
        match write_and_print(self.client, command(&secret), |_| is_needed = true) {
            outcome if is_needed => self.outcome = outcome,
            failed => failed?,
        }
        Ok(secret)
    }

    fn link(&mut self, valid: Duration, invite: request::Invite<'_>) -> Result<Link, CliError> {
        let valid_ms = valid.as_millis() as u64;
        let code = self.write_secret(|code| {
            Command::write(Request::Invite(request::Invite { digest: &code.digest(), valid_ms, ..invite }), None)
        })?;
        let link = self.client.model.share_link(&code);
        link.loopback_warning().into_iter().for_each(warn);
        Ok(Link { link: link.to_string(), digest: code.digest(), expires_ms: Clock::start().unix_ms() + valid_ms })
    }
}

impl Cluster for Remote<'_> {
    type Error = CliError;

    fn usage(text: String) -> CliError {
        CliError::Usage(text)
    }

    fn not_found(text: String) -> CliError {
        CliError::Refused(text)
    }

    fn confirm(&mut self, consequences: &str, yes: bool) -> Result<(), CliError> {
        if yes { Ok(()) } else { crate::confirm::by_yes(consequences, "continue") }
    }

    fn accounts(&mut self, pattern: &str) -> Result<Vec<AccountInfo>, CliError> {
        accounts(self.client, pattern)
    }

    fn account(&mut self, name: &str) -> Result<AccountInfo, CliError> {
        account(self.client, name)
    }

    fn deleted_person(&mut self, _: &str) -> Result<Option<Person>, CliError> {
        Ok(None)
    }

    fn administer(&mut self, act: AdminAct, user: u64) -> Result<(), CliError> {
        self.client.write(Command::administer(act, user)).map(drop)
    }

    fn rename(&mut self, user: u64, username: &str, name: &str) -> Result<(), CliError> {
        self.client.write(Command::rename(user, username, name)).map(drop)
    }

    fn reset(&mut self, &Person { user, bot, .. }: &Person, valid: Duration) -> Result<Credential, CliError> {
        if bot {
            let token = self.write_secret(|token| Command::set_bot_token(user, Some(token)))?;
            return Ok(Credential::Token { token: token.as_str().to_owned() });
        }
        // The server caps the lifetime of a reset link, so apply the same cap to the expiry time that is shown.
        let valid = valid.min(Duration::from_millis(wire::limits::RESET_VALID_MS_MAX));
        self.link(valid, request::Invite { user, uses: 1, ..Default::default() }).map(Credential::Link)
    }

    fn invitations(&mut self) -> Result<Vec<Invitation>, CliError> {
        let query = |all: &[_]| Request::Invitations(request::Skip { skip: all.len() as u64 });
        paged(
            self.client,
            usize::MAX,
            query,
            |answer| if let Answer::Invitations(page) = answer { Some(page) } else { None },
        )
    }

    fn invite(&mut self, uses: u64, valid: Duration, conversations: Vec<u64>, label: &str) -> Result<Link, CliError> {
        self.link(valid, request::Invite { uses, conversations, label, ..Default::default() })
    }

    fn invite_first_admin(&mut self, _: Duration) -> Result<Link, CliError> {
        Err(CliError::Usage(format!(
            "--admin works only on a server; `{CHAT} admin account promote` adds an administrator"
        )))
    }

    fn revoke(&mut self, digest: &str) -> Result<(), CliError> {
        self.client.write(Command::revoke_invitation(digest)).map(drop)
    }

    fn rooms(&mut self) -> Result<Rooms, CliError> {
        Ok(Rooms(match self.client.model.is_admin() {
            true => rooms(self.client, "")?.into_iter().map(|room| (room.conversation, room.settings)).collect(),
            false => self.client.model.rooms().map(|(id, room)| (id, room.settings.clone())).collect(),
        }))
    }

    fn policy(&mut self, days: u64, conversation: u64) -> Result<Policy, CliError> {
        let answer = self.client.ask(Command::read(Request::Policy(request::Policy { days, conversation })))?;
        let Answer::Policy(policy) = answer else { return Err(unexpected_answer()) };
        if policy.stale && days != 0 {
            let text = "nothing was changed: no majority answers, so the messages that this deletes cannot be counted";
            return Err(CliError::Unreachable(text.to_owned()));
        }
        Ok(policy)
    }

    fn set_policy(&mut self, setting: Setting, value: u64, conversation: u64) -> Result<(), CliError> {
        let request = request::SetPolicy { key: setting.number(), value, conversation, seq: 0 };
        self.client.write(Command::write(Request::SetPolicy(request), None)).map(drop)
    }

    fn set_meeting_url(&mut self, url: &str) -> Result<(), CliError> {
        self.client.write(Command::set_meeting_url(url)).map(drop)
    }

    fn audit(&mut self, before: u64, count_max: usize) -> Result<Vec<AuditEntry>, CliError> {
        let query = |all: &[AuditEntry]| {
            Request::Audit(request::Before { before: all.last().map_or(before, |last| last.id), limit: 0 })
        };
        paged(self.client, count_max, query, |answer| if let Answer::Audit(page) = answer { Some(page) } else { None })
    }
}
