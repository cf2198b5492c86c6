//! Jobs: requests that read, write or hash. Each runs as a task of its own and ends with its reply. Several jobs of one
//! connection may run at the same time.

use std::time::Duration;

use chat_state::features::blocks::Contact;
use chat_state::features::messages::Recipient;
use chat_state::features::{OpenConversation, SendMessage};
use chat_state::op::EncodedOp;
use chat_state::state::Lookup;
use node_base::limits::RETRY_AT_RATE_MIN;
use node_consensus::raft::io::read::Freshness;
use node_storage::query::people::Search;
use node_storage::query::sync::{RoomSync, SyncFrom};
use node_storage::query::timeline::{HistoryPage, Span};
use node_storage::query::{QueryError, StateReader};
use node_storage::query_pool::Queries;
use wire::limits::{
    ALERTS_PER_REPLY_MAX, CONVERSATIONS_PER_REPLY_MAX, MESSAGE_TEXT_BYTES_MAX, MESSAGES_PER_REPLY_MAX,
    PEOPLE_COUNTED_MAX, PEOPLE_PER_REPLY_MAX, PREVIEW_BYTES_MAX, REPLY_CONTENT_BYTES_MAX, ROLL_CALLS_PER_REPLY_MAX,
    VIEW_LIMIT_DEFAULT,
};
use wire::names::Pattern;
use wire::replication::command::{Outcome, Refusal, RoomRefusal};
use wire::replication::rpc::GossipEvent;
use wire::session::server::Identity;
use wire::v2::call::{OwnedSignal, Signalled};
use wire::v2::item::Conversation;
use wire::v2::roll_call::RollCalls;
use wire::v2::{Code, Event, Reply, reply, request};

use super::accounts::{self, AccountJob, Authenticate};
use super::admin::{self, AdminJob, CodeDigest};
use super::alarms::{self, RollCallRows};
use super::calls::check::{self, Authorized};
use super::calls::relay;
use super::feed::{Found, From};
use super::files::{self, FileJob};
use super::push_subscription::{self, PushJob};
use super::queries::{self, QueryJob, at_most};
use super::rejection::Rejection;
use super::requester::{ANONYMOUS, Done, HeldWrite, Opening, Requester, Update, Watchable};
use super::sign_in::{self, SignInJob};
use super::{answer, render};
use crate::service::backend::{Backend, Cluster, Read, ReadError};

/// Timeout for checking whether a read-only session may write again.
const RECHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Bytes to reserve for an answer without a list.
const SMALL_ANSWER_BYTES: usize = 1024;

/// Request, or work of the session itself, that runs as a task.
#[derive(Debug)]
pub(super) enum V2Job {
    Authenticate {
        enter: Authenticate,
        secure: bool,
    },
    Account(AccountJob),
    Query(QueryJob),
    Admin(AdminJob),
    File(FileJob),
    Push(PushJob),
    SignIn(SignInJob),
    Policy(request::Policy),
    /// Looks up an invitation or a reset link.
    Invitation(CodeDigest),
    About,
    /// Reads the changes after a cursor, for a reply, or for an event if no request waits.
    Sync {
        from: From,
        rooms: RoomSync,
        limit: u64,
    },
    Conversations(request::Page),
    Unread,
    Open {
        username: String,
    },
    Next(request::Next),
    History(request::History),
    RollCall(request::ReadRollCall),
    RollCalls(request::ListRollCalls),
    Alerts {
        room: u64,
    },
    Users {
        pattern: Pattern,
        skip: u64,
        limit: u64,
    },
    /// Finds the members of a conversation in which the user types.
    Typing {
        conversation: u64,
        on: bool,
    },
    /// Checks whether the user may send the signal of a call.
    Signal(Box<OwnedSignal>),
    /// Issues credentials for the TURN relay.
    Relay,
    /// Finds out which of these users share a direct conversation or `room` with the user.
    Watch {
        users: Box<[u64]>,
    },
    /// Checks whether a message would create a conversation while that is rate limited. Administrators are exempt.
    MayOpen(Box<Opening>),
    /// Checks whether a read-only session may write again.
    Recheck,
}

impl V2Job {
    /// Bytes to reserve for the answer: its largest size, unless the codec escapes many characters. The real size is
    /// counted once the answer exists.
    pub(super) fn answer_bytes(&self) -> usize {
        match self {
            V2Job::Sync { .. }
            | V2Job::Next(_)
            | V2Job::History(_)
            | V2Job::RollCall(_)
            | V2Job::RollCalls(_)
            | V2Job::Alerts { .. }
            | V2Job::Admin(_)
            | V2Job::Query(QueryJob::Revisions(_) | QueryJob::Search(_)) => {
                REPLY_CONTENT_BYTES_MAX + MESSAGE_TEXT_BYTES_MAX
            }
            // Their answers are as short as those of writes, and need not wait until the client's `sync` has freed its memory.
            V2Job::Authenticate { .. } | V2Job::Typing { .. } | V2Job::Signal(_) | V2Job::Watch { .. } => 0,
            V2Job::Query(QueryJob::Picture(_)) => 2 * wire::limits::AVATAR_BYTES_MAX,
            V2Job::Conversations(_) | V2Job::Users { .. } | V2Job::Query(_) => {
                CONVERSATIONS_PER_REPLY_MAX * 2 * PREVIEW_BYTES_MAX
            }
            _ => SMALL_ANSWER_BYTES,
        }
    }

    /// Change of the session if the job is refused. A read for a push is repeated later.
    pub(super) fn undone(&self) -> Update {
        match self {
            V2Job::Sync { from, .. } => Update::NotSynced(from.read),
            V2Job::Recheck => Update::Rechecked { writable: false },
            _ => Update::Nothing,
        }
    }

    /// Whether the job hashes a password, or waits for a directory or provider.
    pub(super) fn hashes(&self) -> bool {
        match self {
            V2Job::Authenticate { enter, .. } => {
                !matches!(enter, Authenticate::Resume { .. } | Authenticate::SerialLink { .. })
            }
            V2Job::SignIn(job) => matches!(
                job,
                SignInJob::SignIn { .. } | SignInJob::ProviderChallenge { .. } | SignInJob::EnrolmentChallenge
            ),
            V2Job::Account(job) => matches!(
                job,
                AccountJob::Password { .. } | AccountJob::Reauthenticate { .. } | AccountJob::Delete { .. }
            ),
            _ => false,
        }
    }

    /// Whether the job logs out the session's own device while its connection goes on.
    pub(super) fn logs_out(&self) -> bool {
        matches!(self, V2Job::Account(AccountJob::LogOut))
    }
}

/// Runs a job to its end, for the account that was logged in when the job began.
pub(super) async fn run<C: Cluster>(backend: Backend<C>, job: V2Job, requester: Requester) -> Done {
    let undone = job.undone();
    let done = match job {
        V2Job::Authenticate { enter, secure } => accounts::enter(&backend, enter, secure, requester).await,
        V2Job::SignIn(job) => Box::pin(sign_in::run(&backend, job, requester)).await,
        V2Job::About => admin::about(&backend, requester).await,
        V2Job::Invitation(code) => admin::invitation(&backend, code, requester).await,
        _ if requester.who == ANONYMOUS => {
            // Work of the session itself may begin after its login has ended. Nobody waits for an answer to that.
            let refusal = || Rejection::new(Code::NotLoggedIn, "log in first");
            let frame = requester.id.map(|id| answer::reply(requester.form, id, refusal().reply()));
            return Done { requester, frame, update: Update::Nothing };
        }
        V2Job::Account(job) => accounts::run(&backend, job, requester).await,
        V2Job::Query(job) => queries::run(&backend, job, requester).await,
        V2Job::Admin(job) => admin::run(&backend, job, requester).await,
        V2Job::File(job) => files::run(&backend, job, requester).await,
        V2Job::Push(job) => push_subscription::run(&backend, job, requester).await,
        V2Job::Policy(policy) => admin::policy(&backend, policy, requester).await,
        V2Job::Sync { from, rooms, limit } => sync(&backend, requester, from, rooms, limit).await,
        V2Job::Conversations(page) => conversations(&backend, requester, page).await,
        V2Job::Unread => unread(&backend, requester).await,
        V2Job::Open { username } => open(&backend, requester, username).await,
        V2Job::Next(next) => self::next(&backend, requester, next).await,
        V2Job::History(history) => self::history(&backend, requester, history).await,
        V2Job::RollCall(wanted) => roll_call(&backend, requester, wanted).await,
        V2Job::RollCalls(wanted) => roll_calls(&backend, requester, wanted).await,
        V2Job::Alerts { room } => alerts(&backend, requester, room).await,
        V2Job::Users { pattern, skip, limit } => users(&backend, requester, pattern, (skip, limit)).await,
        V2Job::Typing { conversation, on } => typing(&backend, requester, conversation, on).await,
        V2Job::Signal(unchecked) => signal(&backend, requester, *unchecked).await,
        V2Job::Relay => relay::run(&backend, requester).await,
        V2Job::Watch { users } => watch(&backend, requester, users).await,
        V2Job::MayOpen(opening) => may_open(&backend, requester, opening).await,
        V2Job::Recheck => {
            let update = recheck(&backend, requester.who).await;
            Ok(Done { requester, frame: None, update })
        }
    };
    done.unwrap_or_else(|rejection| requester.refuse(&rejection, undone))
}

async fn sync<C: Cluster>(
    backend: &Backend<C>,
    requester: Requester,
    from: From,
    rooms: RoomSync,
    limit: u64,
) -> Result<Done, Rejection> {
    let Requester { form, who, .. } = requester;
    let limit = at_most(limit, MESSAGES_PER_REPLY_MAX);
    let read = backend.read(who, move |reader, stale| {
        // The answer is encoded here, on the query thread, because all other clients wait for the main thread.
        let From { read, cursor, first, since, unread_left, backlogs, withheld, seen, stores_behind } = from;
        let unread_left = match unread_left {
            Some(left) => left,
            None => view_limit(reader, who)?,
        };
        let from = SyncFrom {
            cursor,
            first,
            since,
            unread_left,
            backlogs,
            withheld,
            seen,
            rooms,
            revisions: requester.has_revisions,
        };
        let read_chunk = |limit| {
            let mut chunk = reader.sync(who.user, &from, limit, stale)?;
            if stores_behind {
                chunk.next.withheld.clear();
            }
            Ok::<_, QueryError>(chunk)
        };
        let chunk = form.most_that_fit(limit, read_chunk, |chunk| {
            Some(Reply::Changes(render::changes(chunk, who.device, stale)))
        })?;
        if chunk.is_undecided && requester.id.is_none() {
            return Ok(Done { requester, frame: None, update: Update::NotSynced(read) });
        }
        let reply = render::changes(&chunk, who.device, stale);
        let frame = match requester.id {
            Some(id) => answer::reply(form, id, Reply::Changes(reply)),
            None => answer::event(form, Event::Update(reply)),
        };
        Ok(Done { requester, frame: Some(frame), update: Update::Synced(Box::new(Found::new(read, chunk))) })
    });
    Ok(read.await?.value)
}

/// Number of unread messages that one request hands over to the user at most.
fn view_limit(reader: &StateReader, who: Identity) -> Result<u32, QueryError> {
    Ok(reader.profile(who.user)?.map_or(VIEW_LIMIT_DEFAULT, |profile| profile.view_limit))
}

async fn conversations<C: Cluster>(
    backend: &Backend<C>,
    requester: Requester,
    page: request::Page,
) -> Result<Done, Rejection> {
    let who = requester.who;
    let count = at_most(page.limit, CONVERSATIONS_PER_REPLY_MAX);
    let read = backend.read(who, move |reader, stale| {
        let (summaries, more) = match page.conversation {
            0 => reader.summaries(who.user, page.skip, count as u32, requester.has_rooms)?,
            one => (reader.summary(who.user, one)?.into_iter().collect(), false),
        };
        let reply = render::conversations(&summaries, who.device, more, stale);
        Ok(requester.reply(Reply::Conversations(reply)))
    });
    Ok(read.await?.value)
}

async fn unread<C: Cluster>(backend: &Backend<C>, requester: Requester) -> Result<Done, Rejection> {
    let user = requester.who.user;
    let read = backend.read(requester.who, move |reader, stale| {
        Ok(requester.reply(Reply::Unread(reply::Unread { count: reader.unread_total(user)?, stale })))
    });
    Ok(read.await?.value)
}

async fn open<C: Cluster>(backend: &Backend<C>, requester: Requester, username: String) -> Result<Done, Rejection> {
    let who = requester.who;
    let wanted = username.clone();
    let known = backend.read(who, move |reader, _| {
        let Some((other, name)) = reader.found(&wanted)? else { return Ok(None) };
        Ok(Some((reader.direct(who.user, other)?, name)))
    });
    let Read { value: known, stale } = known.await?;
    let conversation = match known {
        None if stale => return Err(Rejection::unconfirmed(&format!("anybody is called {username}"))),
        None => return Err(Rejection::nobody(&username)),
        Some((Some(conversation), _)) => conversation,
        Some((None, other)) => {
            match backend.write_for(who, &EncodedOp::new(&OpenConversation { other: &other })).await? {
                Outcome::Conversation { id, .. } => id,
                // The account was deleted after the lookup.
                Outcome::Refused(Refusal::PeerGone { name }) => return Err(Rejection::nobody(&name)),
                Outcome::Refused(refusal) => return Err(Rejection::from(&refusal)),
                _ => return Err(Rejection::new(Code::Malformed, "unexpected outcome")),
            }
        }
    };
    let read = backend.read(who, move |reader, _| reader.summary(who.user, conversation));
    let Read { value: summary, stale } = read.await?;
    let summary = summary.ok_or_else(|| Rejection::no_such_conversation(stale))?;
    let opened = Conversation { stale, ..render::summary(&summary, false, who.device) };
    Ok(requester.reply(Reply::Opened(opened)))
}

async fn may_open<C: Cluster>(
    backend: &Backend<C>,
    requester: Requester,
    opening: Box<Opening>,
) -> Result<Done, Rejection> {
    let who = requester.who;
    let looked_up = backend.read(who, move |reader, _| {
        let opens = match opening.op.decode() {
            Some(SendMessage { to, .. }) => is_first_message(reader, who.user, to)?,
            None => true,
        };
        // A retry under a used sequence number gets its earlier answer.
        let opens = opens && reader.last_seq(who.device)? < opening.seq;
        Ok((opens && !reader.is_admin(who.user)?, opening))
    });
    let (is_limited, opening) = looked_up.await?.value;
    if is_limited {
        backend.rate_limits.note_refused(who.user);
        let Opening { seq, limited, .. } = *opening;
        return Ok(requester.refuse(&Rejection::from(limited), Update::Held { seq, after: limited.after }));
    }
    let write = HeldWrite { seq: opening.seq, op: opening.op };
    Ok(Done { requester, frame: None, update: Update::Propose(Box::new(write)) })
}

/// Lets the write of a new alarm proceed once a majority has confirmed the leader.
///
/// A leader that has lost its majority goes on appending entries until it notices. Those commit whenever the majority returns,
/// and no deadline can stop them.
pub(super) async fn confirm_majority<C: Cluster>(backend: Backend<C>, requester: Requester, write: HeldWrite) -> Done {
    if !backend.cluster.confirm_leader().await {
        let held = Update::Held { seq: write.seq, after: RETRY_AT_RATE_MIN };
        return requester.refuse(&Rejection::unconfirmed("it can store this alarm"), held);
    }
    Done { requester, frame: None, update: Update::Propose(Box::new(write)) }
}

/// Whether a message from `user` to this recipient would create a conversation.
fn is_first_message(reader: &StateReader, user: u64, to: Recipient<'_>) -> Result<bool, QueryError> {
    let other = match to {
        Recipient::Name { name, .. } => reader.found(name)?.map(|(id, _)| id),
        Recipient::Account(account) => reader.person(account)?.map(|person| person.user),
        Recipient::Chat(_) => None,
    };
    // The cluster refuses a message to nobody, with a reason that says so.
    other.map_or(Ok(false), |other| Ok(reader.direct(user, other)?.is_none()))
}

async fn next<C: Cluster>(backend: &Backend<C>, requester: Requester, next: request::Next) -> Result<Done, Rejection> {
    let who = requester.who;
    let request::Next { conversation, after } = next;
    let read = backend.read(who, move |reader, stale| {
        requester.form.most_that_fit(
            MESSAGES_PER_REPLY_MAX,
            |count| reader.next(who.user, conversation, after, count, view_limit(reader, who)?),
            // The session may still set `more`.
            |page| Some(Reply::Messages(reply::Messages { more: true, ..requester.page(page.as_ref()?, 0, stale) })),
        )
    });
    let Read { value: handed, stale } = read.await?;
    let handed = handed.ok_or_else(|| Rejection::no_such_conversation(stale))?;
    let change = handed.change;
    let left = handed.unread;
    let cursor = requester.cursor_of(&handed);
    let shown = render::MessageRows { messages: handed.messages, cursor, device: who.device, stale };
    // A stale node cannot know that it has the newest message.
    let more = handed.more || stale;
    Ok(Done { requester, frame: None, update: Update::HandedOver { conversation, change, more, left, shown } })
}

async fn history<C: Cluster>(
    backend: &Backend<C>,
    requester: Requester,
    wanted: request::History,
) -> Result<Done, Rejection> {
    let request::History { conversation, after, before, limit, offset, time_ms } = wanted;
    let who = requester.who;
    let count = at_most(limit, MESSAGES_PER_REPLY_MAX);
    let read = backend.read(who, move |reader, stale| {
        let span = match (time_ms, after, before) {
            (0, 0, 0) => Span::Before(u64::MAX),
            (0, 0, before) => Span::Before(before),
            (0, after, _) => Span::After(after),
            _ => Span::After(reader.number_before(who.user, conversation, time_ms)?),
        };
        let page = requester.form.most_that_fit(
            count,
            |count| {
                let page = reader.history(who.user, conversation, span, count, view_limit(reader, who)?)?;
                // A stale node cannot know that it has the newest message.
                Ok::<_, QueryError>(
                    page.map(|page| HistoryPage { more: page.more || stale && matches!(span, Span::After(_)), ..page }),
                )
            },
            |page| Some(Reply::Messages(requester.page(page.as_ref()?, offset, stale))),
        )?;
        Ok(page.map(|page| requester.reply(Reply::Messages(requester.page(&page, offset, stale)))))
    });
    let Read { value: done, stale } = read.await?;
    done.ok_or_else(|| Rejection::no_such_conversation(stale))
}

async fn roll_call<C: Cluster>(
    backend: &Backend<C>,
    requester: Requester,
    wanted: request::ReadRollCall,
) -> Result<Done, Rejection> {
    let rows = RollCallRows::read(backend, requester.who, wanted).await?;
    Ok(Done { requester, frame: None, update: Update::RollCall(Box::new(rows)) })
}

async fn roll_calls<C: Cluster>(
    backend: &Backend<C>,
    requester: Requester,
    request::ListRollCalls { conversation, before }: request::ListRollCalls,
) -> Result<Done, Rejection> {
    let who = requester.who;
    let before = if before == 0 { u64::MAX } else { before };
    let read =
        backend.read(who, move |reader, _| reader.roll_calls(who.user, conversation, before, ROLL_CALLS_PER_REPLY_MAX));
    let Read { value, stale } = read.await?;
    let (listed, more) = value.ok_or_else(|| Rejection::from(&Refusal::Room(RoomRefusal::NeedsModerator)))?;
    let roll_calls = listed.iter().map(alarms::summary).collect();
    Ok(requester.reply(Reply::RollCalls(RollCalls { roll_calls, more, stale })))
}

async fn alerts<C: Cluster>(backend: &Backend<C>, requester: Requester, room: u64) -> Result<Done, Rejection> {
    let who = requester.who;
    let read = backend.read(who, move |reader, _| reader.alerts(who.user, room, ALERTS_PER_REPLY_MAX));
    let Read { value, stale } = read.await?;
    let messages = value.ok_or_else(|| Rejection::no_such_conversation(stale))?;
    Ok(requester.reply(Reply::Messages(alarms::alerts(&messages, who.device, stale))))
}

async fn users<C: Cluster>(
    backend: &Backend<C>,
    requester: Requester,
    pattern: Pattern,
    (skip, limit): (u64, u64),
) -> Result<Done, Rejection> {
    let count = at_most(limit, PEOPLE_PER_REPLY_MAX);
    let search = Search { counted_after: PEOPLE_COUNTED_MAX, ..Search::new(pattern, skip, count) };
    let Read { value: (people, total), stale } =
        backend.read(requester.who, move |reader, _| reader.search(&search)).await?;
    Ok(requester.reply(Reply::Users(render::people(&people, total, stale))))
}

async fn typing<C: Cluster>(
    backend: &Backend<C>,
    requester: Requester,
    conversation: u64,
    on: bool,
) -> Result<Done, Rejection> {
    let look = async |queries: Queries| {
        queries
            .run(move |reader| {
                let user = requester.who.user;
                Ok(match reader.conversation(conversation)? {
                    Some(direct) if direct.members.contains(&user) => {
                        let other = direct.members.iter().copied().find(|&member| member != user).unwrap_or(user);
                        let event = GossipEvent::Typing { conversation, user, on, audience: direct.members.clone() };
                        let is_shown = reader.may_reach(user, other, Contact::Presence)?;
                        Some(if is_shown { Update::Types(event) } else { Update::Nothing })
                    }
                    _ => {
                        let event = GossipEvent::RoomTyping { room: conversation, user, on };
                        reader.is_in_room(user, conversation)?.then_some(Update::Types(event))
                    }
                })
            })
            .await
    };
    // The last commit is recent enough for an event that is worthless a moment later. Only a missing conversation is
    // worth the barrier.
    let update = match look(backend.queries.without_commit_wait()).await? {
        Some(update) => update,
        None => {
            let stale = backend.cluster.barrier().await == Freshness::Stale;
            look(backend.queries.clone()).await?.ok_or_else(|| Rejection::no_such_conversation(stale))?
        }
    };
    Ok(Done { update, ..requester.reply(answer::done()) })
}

async fn signal<C: Cluster>(
    backend: &Backend<C>,
    requester: Requester,
    unchecked: OwnedSignal,
) -> Result<Done, Rejection> {
    let Authorized { signal, excluded } = check::authorize(backend, requester.who, unchecked).await?;
    Ok(Done { update: Update::Signals(Box::new(signal)), ..requester.reply(Reply::Signalled(Signalled { excluded })) })
}

/// Finds the users whose presence the user may see. This node's state is recent enough, because the session repeats the
/// search when a conversation or a block appears.
async fn watch<C: Cluster>(backend: &Backend<C>, requester: Requester, users: Box<[u64]>) -> Result<Done, Rejection> {
    let found = backend.queries.run(move |reader| {
        let user = requester.who.user;
        let contacts = reader.contacts(user)?;
        let mut known = Vec::new();
        for &other in &users {
            let is_known = contacts.binary_search(&other).is_ok() || reader.shares_room(user, other)?;
            if is_known && reader.may_reach(other, user, Contact::Presence)? {
                known.push(other);
            }
        }
        Ok(Box::new(Watchable { wanted: users, known }))
    });
    Ok(Done { update: Update::Watches(found.await?), ..requester.reply(answer::done()) })
}

/// Finds out whether a majority answers again and the device is still logged in there. After [`RECHECK_TIMEOUT`] the
/// session stays as it is. One without a device ends with the outage.
async fn recheck<C: Cluster>(backend: &Backend<C>, who: Identity) -> Update {
    match tokio::time::timeout(RECHECK_TIMEOUT, backend.read(who, |_, _| Ok(()))).await {
        Ok(Ok(read)) => Update::Rechecked { writable: !read.stale },
        Ok(Err(error @ ReadError::Suspended)) => Update::Revoked(Box::new(error.into())),
        Ok(Err(ReadError::NoDevice | ReadError::Gone)) if who.device == 0 => Update::LoggedOut,
        Ok(Err(_)) | Err(_) => Update::Rechecked { writable: false },
    }
}
