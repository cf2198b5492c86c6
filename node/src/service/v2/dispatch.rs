//! Request dispatch for the v2 dialect: maps each request to a [`Plan`]. The table [`wire::v2::request::REQUESTS`]
//! defines when a client may send each of them.

use wire::limits::{ITEMS_PER_REQUEST_MAX, WATCHED_MAX};
use wire::replication::command::{Addressee, Chat, Command};
use wire::session::server::Identity;
use wire::v2::item::Mark;
use wire::v2::{Code, Request, request};

use super::accounts::{AccountJob, Authenticate};
use super::checks;
use super::job::V2Job;
use super::rejection::Rejection;
use super::requester::Opening;
use crate::fairness::rate::RateLimited;

/// Action that answers a request.
#[derive(Debug)]
pub(super) enum Plan<'r> {
    /// Reply with the greeting, which holds limits, names and nodes.
    Welcome { frame_max: u64, all: bool, lean: bool },
    /// Reply that the request is done, without further work.
    Done,
    /// Propose a write under the device's own sequence number.
    Write(IdempotentWrite<'r>),
    /// Add receipts to the batch that is written later.
    Mark(&'r [Mark]),
    /// Read the changes after a cursor.
    Sync(&'r request::Sync),
    /// Send the presence of these users from now on.
    Watch(&'r [u64]),
    /// Run a job as a task of its own.
    Job(V2Job),
}

/// Idempotent write, identified by the device's own sequence number.
#[derive(Debug)]
pub(super) struct IdempotentWrite<'r> {
    pub(super) seq: u64,
    /// Command to propose. For a `wrong` request it is [`Command::Void`], which only uses up the number.
    pub(super) command: Command<'r>,
    /// Refusal by this node, sent once the number is used up.
    pub(super) wrong: Option<Rejection>,
    /// Whether the write addresses a person by name. A missing person is then reported as unknown, not as deleted.
    pub(super) by_name: bool,
}

impl<'r> IdempotentWrite<'r> {
    /// Copy of a write that may open a conversation. `None` for all others.
    pub(super) fn opening(&self, limited: RateLimited) -> Option<Opening> {
        let (account, username, text) = match self.command {
            Command::SendTo { username, text, .. } => (0, username, text),
            Command::SendToAccount { to: Addressee::Account(account), text, .. } => (account, "", text),
            _ => return None,
        };
        Some(Opening { seq: self.seq, account, username: username.into(), text: text.into(), limited })
    }

    /// The write of `user` that was copied.
    pub(super) fn of(opening: &'r Opening, user: u64) -> Self {
        let Opening { seq, account, username, text, .. } = opening;
        let command = match account {
            0 => Command::SendTo { user, username, text },
            &account => Command::SendToAccount { user, to: Addressee::Account(account), text },
        };
        IdempotentWrite { seq: *seq, command, wrong: None, by_name: *account == 0 }
    }
}

/// Plans a request of `who`. `spare` is a buffer for a text that changes before it is stored.
///
/// # Errors
/// [`Rejection`] when the request breaks a bound or is not permitted on this connection.
pub(super) fn plan<'r>(
    request: &'r Request<'_>,
    who: Option<Identity>,
    secure: bool,
    signup_open: bool,
    spare: &'r mut String,
) -> Result<Plan<'r>, Rejection> {
    let enter = |enter| Ok(Plan::Job(V2Job::Authenticate { enter, secure }));
    let account = |job| Ok(Plan::Job(V2Job::Account(job)));
    let user = who.map_or(0, |who| who.user);
    match request {
        Request::Hello(hello) => Ok(Plan::Welcome { frame_max: hello.frame_max, all: hello.all, lean: hello.lean }),
        Request::Ping(_) => Ok(Plan::Done),
        Request::Signup(signup) => enter(Authenticate::SignUp {
            username: signup.username.to_owned(),
            nickname: signup.nickname.to_owned(),
            password: signup.password.to_owned(),
            device_name: signup.device_name.to_owned(),
            open: signup_open,
        }),
        Request::Login(login) => enter(Authenticate::LogIn {
            username: login.username.to_owned(),
            password: login.password.to_owned(),
            device: login.device,
            device_name: login.device_name.to_owned(),
        }),
        Request::Resume(_) if !secure => {
            Err(Rejection::new(Code::PlaintextRefused, "tokens do not travel in the clear: log in with the password"))
        }
        Request::Resume(resume) => {
            enter(Authenticate::Resume { device: resume.device, token: resume.token, incarnation: resume.life })
        }
        Request::Logout(_) => account(AccountJob::LogOut),
        Request::Sync(sync) => {
            checks::list(&sync.behind, WATCHED_MAX)?;
            Ok(Plan::Sync(sync))
        }
        Request::Unread(_) => Ok(Plan::Job(V2Job::Unread)),
        Request::Conversations(page) => Ok(Plan::Job(V2Job::Conversations(page.clone()))),
        Request::Open(open) => {
            checks::known_name(open.username)?;
            Ok(Plan::Job(V2Job::Open { username: open.username.to_owned() }))
        }
        Request::Next(next) => Ok(Plan::Job(V2Job::Next(next.clone()))),
        Request::History(history) => Ok(Plan::Job(V2Job::History(history.clone()))),
        Request::Send(send) => {
            let by_name = send.conversation == 0 && send.user == 0;
            let (text, wrong) = match checks::send(send, spare) {
                Ok(text) => (text, None),
                Err(rejection) => ("", Some(rejection)),
            };
            let command = match (send.conversation, send.user) {
                (0, 0) => Command::SendTo { user, username: send.username, text },
                (0, account) => Command::SendToAccount { user, to: Addressee::Account(account), text },
                (conversation, _) => Command::Send { user, chat: Chat::Id(conversation), text },
            };
            Ok(write(send.seq, command, wrong).naming(by_name))
        }
        Request::Delete(delete) => {
            let chat = Chat::Id(delete.conversation);
            let wrong = checks::list(&delete.numbers, ITEMS_PER_REQUEST_MAX).err();
            let numbers = if wrong.is_some() { Vec::new() } else { delete.numbers.to_vec() };
            Ok(write(delete.seq, Command::DeleteMessages { user, chat, numbers }, wrong))
        }
        Request::Clear(clear) => {
            let command = Command::ClearView { user, conversation: clear.conversation, upto: clear.upto };
            // Without a conversation the request only settles a sequence number, perhaps that of a message to a name.
            Ok(write(clear.seq, command, None).naming(clear.conversation == 0))
        }
        Request::Nickname(nickname) => {
            let wrong = checks::nickname(nickname.nickname).err();
            Ok(write(nickname.seq, Command::SetNickname { user, nickname: nickname.nickname }, wrong))
        }
        Request::ViewLimit(limit) => {
            let (seq, checked) = (limit.seq, checks::view_limit(limit.view_limit));
            let (limit, wrong) = checked.map_or_else(|rejection| (0, Some(rejection)), |limit| (limit, None));
            Ok(write(seq, Command::SetViewLimit { user, limit }, wrong))
        }
        Request::Mark(marks) => {
            checks::list(&marks.marks, ITEMS_PER_REQUEST_MAX)?;
            Ok(if marks.marks.is_empty() { Plan::Done } else { Plan::Mark(&marks.marks) })
        }
        Request::Typing(typing) => Ok(Plan::Job(V2Job::Typing { conversation: typing.conversation, on: typing.on })),
        Request::Watch(watch) => {
            checks::list(&watch.users, WATCHED_MAX)?;
            Ok(Plan::Watch(&watch.users))
        }
        Request::Users(users) => {
            Ok(Plan::Job(V2Job::Users { pattern: users.pattern.to_owned(), skip: users.skip, limit: users.limit }))
        }
        Request::Account(_) => account(AccountJob::Show),
        Request::Password(password) => {
            account(AccountJob::Password { old: password.password.to_owned(), new: password.new_password.to_owned() })
        }
        Request::Devices(page) => account(AccountJob::Devices { skip: page.skip }),
        Request::Revoke(revoke) => account(AccountJob::Revoke { device: revoke.device }),
        Request::DeleteAccount(delete) => {
            account(AccountJob::Delete { password: delete.password.to_owned(), confirm: delete.confirm })
        }
    }
}

impl Plan<'_> {
    /// Records whether a write addresses a person by name.
    fn naming(self, by_name: bool) -> Self {
        match self {
            Plan::Write(write) => Plan::Write(IdempotentWrite { by_name, ..write }),
            plan => plan,
        }
    }
}

/// Plans an idempotent write. A `wrong` one still uses up its sequence number, because the client has already numbered
/// the writes after it.
fn write<'r>(seq: u64, command: Command<'r>, wrong: Option<Rejection>) -> Plan<'r> {
    let command = if wrong.is_some() { Command::Void } else { command };
    Plan::Write(IdempotentWrite { seq, command, wrong, by_name: false })
}
