//! Request dispatch for the v2 dialect: maps each request to a [`Plan`]. The table [`wire::v2::request::REQUESTS`]
//! defines when a client may send each of them.

use chat_state::features::conversations::check_peer_name;
use chat_state::features::{DiscardFile, Void};
use chat_state::op::{EncodedOp, Prepare, check_list};
use wire::limits::{CONVERSATIONS_PER_REPLY_MAX, ITEMS_PER_REQUEST_MAX, PEOPLE_PER_REPLY_MAX, WATCHED_MAX};
use wire::v2::call::Signal;
use wire::v2::item::Mark;
use wire::v2::{Code, Request, request};

use super::accounts::{AccountJob, Authenticate};
use super::admin::{AdminJob, CodeDigest};
use super::files::FileJob;
use super::job::V2Job;
use super::push_subscription::PushJob;
use super::queries::{QueryJob, at_most, pattern};
use super::rejection::Rejection;
use super::sign_in::SignInJob;

/// Action that answers a request.
#[derive(Debug)]
pub(super) enum Plan<'r> {
    /// Reply with the greeting, which holds limits, names and nodes.
    Welcome(&'r request::Hello<'r>),
    /// Reply that the request is done, without further work.
    Done,
    /// Propose a write under the device's own sequence number.
    Write(IdempotentWrite),
    /// Add receipts to the batch that is written later.
    Mark(&'r [Mark]),
    /// Read the changes after a cursor.
    Sync(&'r request::Sync),
    /// Send the presence of these users from now on.
    Watch(&'r request::Watch),
    /// Check the signal of a call, and deliver it.
    Signal(&'r Signal<'r>),
    /// Run a job as a task of its own.
    Job(V2Job),
}

/// Idempotent write, identified by the device's own sequence number.
#[derive(Debug)]
pub(super) struct IdempotentWrite {
    pub(super) seq: u64,
    pub(super) op: EncodedOp,
    /// Refusal by this node, sent once `op`, which is then [`Void`], has used up the number.
    pub(super) wrong: Option<Rejection>,
}

impl IdempotentWrite {
    fn new(seq: u64, request: &impl Prepare) -> IdempotentWrite {
        match request.prepare() {
            Ok(op) => IdempotentWrite { seq, op, wrong: None },
            Err(invalid) => IdempotentWrite::refused(seq, invalid.into()),
        }
    }

    /// A write that this node refuses. It still uses up its sequence number, because the client has already numbered
    /// the writes after it.
    pub(super) fn refused(seq: u64, why: Rejection) -> IdempotentWrite {
        IdempotentWrite { seq, op: EncodedOp::new(&Void), wrong: Some(why) }
    }
}

/// The pattern that matches every idempotent write, for use with [`wire::with_idempotent_writes`].
macro_rules! any_write {
    ($($name:ident: $variant:ident => $call:ident,)+) => { $(Request::$variant(_))|+ };
}

macro_rules! idempotent_write {
    ($($name:ident: $variant:ident => $call:ident,)+) => {
        /// Prepares a request if it is an idempotent write.
        fn idempotent_write(request: &Request<'_>) -> Option<IdempotentWrite> {
            match request {
                $(Request::$variant(write) => Some(IdempotentWrite::new(write.seq, write)),)+
                _ => None,
            }
        }
    };
}
wire::with_idempotent_writes!(idempotent_write);

/// Whether a board may send a request: it may read its account's messages, and nothing else. Apply decides about writes
/// with a sequence number, because a refusal has to use that up.
pub(super) fn is_for_boards(request: &Request<'_>) -> bool {
    matches!(
        request,
        Request::Ping(_)
            | Request::Logout(_)
            | Request::Account(_)
            | Request::Sync(_)
            | Request::Unread(_)
            | Request::Conversations(_)
            | Request::Open(_)
            | Request::Next(_)
            | Request::History(_)
            | Request::Revisions(_)
            | Request::Mark(_)
            | Request::Typing(_)
            | wire::with_idempotent_writes!(any_write)
    )
}

/// Plans a request.
///
/// # Errors
/// [`Rejection`] when the request breaks a bound or is not permitted on this connection.
pub(super) fn plan<'r>(request: &'r Request<'_>, secure: bool) -> Result<Plan<'r>, Rejection> {
    let enter = |enter| Ok(Plan::Job(V2Job::Authenticate { enter, secure }));
    let account = |job| Ok(Plan::Job(V2Job::Account(job)));
    let query = |job| Ok(Plan::Job(V2Job::Query(job)));
    let admin = |job| Ok(Plan::Job(V2Job::Admin(job)));
    let sign_in = |job| Ok(Plan::Job(V2Job::SignIn(job)));
    let file = |job| Ok(Plan::Job(V2Job::File(job)));
    match request {
        Request::Hello(hello) => Ok(Plan::Welcome(hello)),
        Request::Ping(_) => Ok(Plan::Done),
        Request::Signup(signup) => enter(Authenticate::SignUp {
            username: signup.username.to_owned(),
            nickname: signup.nickname.to_owned(),
            password: signup.password.to_owned(),
            device_name: signup.device_name.to_owned(),
            invitation: (!signup.invitation.is_empty()).then(|| CodeDigest::of(signup.invitation)),
        }),
        Request::Reset(reset) => enter(Authenticate::Reset {
            code: CodeDigest::of(reset.invitation),
            password: reset.new_password.to_owned(),
            device_name: reset.device_name.to_owned(),
        }),
        Request::Invitation(link) => Ok(Plan::Job(V2Job::Invitation(CodeDigest::of(link.invitation)))),
        Request::About(_) => Ok(Plan::Job(V2Job::About)),
        Request::Login(login) => enter(Authenticate::LogIn {
            username: login.username.to_owned(),
            password: login.password.to_owned(),
            device: login.device,
            device_name: login.device_name.to_owned(),
        }),
        Request::Resume(_) if !secure => {
            Err(Rejection::new(Code::PlaintextRefused, "tokens require TLS: log in with the password"))
        }
        Request::Resume(resume) => {
            enter(Authenticate::Resume { device: resume.device, token: resume.token, incarnation: resume.life })
        }
        Request::Logout(_) => account(AccountJob::LogOut),
        Request::Sync(sync) => {
            check_list(&sync.behind, WATCHED_MAX)?;
            Ok(Plan::Sync(sync))
        }
        Request::Unread(_) => Ok(Plan::Job(V2Job::Unread)),
        Request::Conversations(page) => Ok(Plan::Job(V2Job::Conversations(page.clone()))),
        Request::Open(open) => {
            check_peer_name(open.username)?;
            Ok(Plan::Job(V2Job::Open { username: open.username.to_owned() }))
        }
        Request::Next(next) => Ok(Plan::Job(V2Job::Next(next.clone()))),
        Request::History(history) => Ok(Plan::Job(V2Job::History(history.clone()))),
        wire::with_idempotent_writes!(any_write) => {
            Ok(Plan::Write(idempotent_write(request).expect("the pattern and the function come from one list")))
        }
        Request::Mark(request::Receipts { marks: receipts }) => {
            check_list(receipts, ITEMS_PER_REQUEST_MAX)?;
            Ok(if receipts.is_empty() { Plan::Done } else { Plan::Mark(receipts) })
        }
        Request::Typing(typing) => Ok(Plan::Job(V2Job::Typing { conversation: typing.conversation, on: typing.on })),
        Request::Signal(signal) => Ok(Plan::Signal(signal)),
        Request::Relay(_) => Ok(Plan::Job(V2Job::Relay)),
        Request::Watch(watch) => {
            check_list(&watch.users, WATCHED_MAX)?;
            Ok(Plan::Watch(watch))
        }
        Request::Users(users) => {
            Ok(Plan::Job(V2Job::Users { pattern: pattern(users.pattern)?, skip: users.skip, limit: users.limit }))
        }
        Request::Rooms(rooms) if rooms.all => {
            let count = at_most(rooms.limit, CONVERSATIONS_PER_REPLY_MAX);
            admin(AdminJob::AllRooms { pattern: pattern(rooms.pattern)?, skip: rooms.skip, count })
        }
        Request::Rooms(rooms) => {
            query(QueryJob::Directory { pattern: pattern(rooms.pattern)?, skip: rooms.skip, limit: rooms.limit })
        }
        Request::Members(members) => query(QueryJob::members(members)?),
        Request::RollCall(wanted) => Ok(Plan::Job(V2Job::RollCall(wanted.clone()))),
        Request::RollCalls(wanted) => Ok(Plan::Job(V2Job::RollCalls(wanted.clone()))),
        Request::OpenAlerts(wanted) => Ok(Plan::Job(V2Job::Alerts { room: wanted.conversation })),
        Request::People(people) => {
            check_list(&people.users, PEOPLE_PER_REPLY_MAX)?;
            query(QueryJob::People(people.users.clone()))
        }
        Request::Revisions(revisions) => query(QueryJob::Revisions(revisions.clone())),
        Request::Mentions(mentions) => query(QueryJob::mentions(mentions)?),
        Request::Picture(wanted) => query(QueryJob::Picture(wanted.picture)),
        Request::Search(search) => query(QueryJob::search(search)?),
        Request::Account(_) => account(AccountJob::Show),
        Request::Password(password) => {
            account(AccountJob::Password { old: password.password.to_owned(), new: password.new_password.to_owned() })
        }
        Request::Reauthenticate(request) => {
            account(AccountJob::Reauthenticate { password: request.password.to_owned() })
        }
        Request::Devices(page) => account(AccountJob::Devices { skip: page.skip }),
        Request::Revoke(revoke) => account(AccountJob::Revoke { device: revoke.device }),
        Request::DeleteAccount(delete) => {
            account(AccountJob::Delete { password: delete.password.to_owned(), confirm: delete.confirm })
        }
        Request::Policy(policy) => Ok(Plan::Job(V2Job::Policy(policy.clone()))),
        Request::Accounts(users) => {
            admin(AdminJob::Accounts { pattern: pattern(users.pattern)?, skip: users.skip, limit: users.limit })
        }
        Request::Boards(page) => admin(AdminJob::Boards { skip: page.skip }),
        Request::Invitations(page) => admin(AdminJob::Invitations { skip: page.skip }),
        Request::Reports(page) => admin(AdminJob::Reports(page.clone())),
        Request::Audit(page) => admin(AdminJob::Audit(page.clone())),
        Request::Health(health) => admin(AdminJob::Health { examine: health.examine }),
        Request::Backup(_) => admin(AdminJob::Backup),
        Request::Upload(blob) => file(FileJob::upload(blob)?),
        Request::Discard(discard) => file(FileJob::Discard(DiscardFile { key: discard.key })),
        Request::Fetch(fetch) => file(FileJob::Fetch(fetch.file)),
        Request::SignIn(request) => sign_in(SignInJob::SignIn { request: Box::new(request.into()), secure }),
        Request::Challenge(request) => sign_in(SignInJob::challenge(request)),
        Request::Security(_) => sign_in(SignInJob::Security),
        Request::LoginLink(_) => sign_in(SignInJob::LoginLink),
        Request::Push(push) => Ok(Plan::Job(V2Job::Push(PushJob::Show { sends_test: push.test }))),
        Request::SetPush(new) => Ok(Plan::Job(V2Job::Push(PushJob::set(new)?))),
    }
}
