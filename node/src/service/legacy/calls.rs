//! Legacy requests as gRPC calls of package `chat`. Requests, permissions and results are the same as on sockets
//! ([`super::dispatch`], [`super::job`]). This module holds the differences.
//!
//! *Account.* It follows from the origin of the call, see [`super::callers`].
//!
//! *Message positions.* A deletion names positions in the list that was last sent. That list is cached for each client
//! and user ([`ClientCache`]), like in the session of a socket.
//!
//! *Order.* Calls of one client may run at the same time, and then have no order.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use chat_state::op::EncodedOp;
use chat_state::state::Lookup;
use wire::legacy::{Request, text};

use super::answer::Answer;
use super::budget::Form;
pub(crate) use super::callers::{CallOrigin, Connection};
use node_consensus::raft::io::read::Freshness;

use super::callers::Callers;
use super::dispatch::{self, LegacyPlan};
use super::job::{self, LegacyDone, LegacyJob, LegacyUpdate};
use super::login::LegacyLogin;
use super::pages::{Deletion, Pages};
use super::scope::Scope;
use crate::connection::bridge::Origin;
use crate::service::auth::bearer::{AuthError, Bearer};
use crate::service::backend::{Backend, Cluster};

/// Time for which a password that was checked over the legacy package allows the deletion of the account. The call for
/// the deletion carries no password.
const DELETE_AFTER_LOGIN: Duration = Duration::from_secs(5 * 60);

/// List positions remembered for clients of the legacy package, at 16 bytes each, so that an index refers to the same
/// message as when the list was sent.
const GRPC_POSITIONS_MAX: usize = 1 << 20;

/// Maximum clients whose list positions are remembered.
const GRPC_POSITIONS_CLIENTS_MAX: usize = 4096;

/// Handler of legacy gRPC calls.
pub(crate) struct Calls<C> {
    backend: Backend<C>,
    callers: Callers<C>,
    cache: Arc<Mutex<ClientCache>>,
}

impl<C: Cluster> Calls<C> {
    pub(in crate::service) fn new(backend: Backend<C>) -> Self {
        Calls { callers: Callers::new(backend.clone()), backend, cache: Arc::default() }
    }

    /// Answers a call. `name` is the account that the call names, or empty.
    ///
    /// # Errors
    /// [`AuthError`] when no login or token permits the call, or when this node cannot decide now.
    pub(crate) async fn ask(
        &self,
        origin: Origin,
        call_origin: &CallOrigin,
        bearer: Option<Bearer>,
        name: &str,
        request: &Request<'_>,
    ) -> Result<Answer, AuthError> {
        let entering = matches!(request, Request::Signup { .. } | Request::Login { .. });
        let who = if entering {
            None
        } else {
            match self.callers.identify(origin, call_origin, bearer, name).await {
                // The original server reports success for the deletion of an unknown account.
                Err(AuthError::Denied(_))
                    if matches!(request, Request::DeleteUser { .. }) && !self.exists(name).await? =>
                {
                    return Ok(Answer::Done);
                }
                found => Some(found?),
            }
        };
        let pages_of = |who: &LegacyLogin| {
            Arc::clone(&self.cache().open((client_key(call_origin), who.id), self.backend.clock.monotonic()).pages)
        };
        let pages = who.as_ref().map(pages_of).unwrap_or_default();
        let plan = {
            let pages = lock(&pages);
            dispatch::plan(who.as_ref(), &pages, request)
        };
        let job = match plan {
            Err(text) => return Ok(Answer::Refused(text)),
            Ok(LegacyPlan::Answer(answer)) => return Ok(answer),
            Ok(LegacyPlan::Write(op)) => match &who {
                Some(who) if !who.is_read_only() => {
                    return Ok(self.write(call_origin, who, &pages, &op).await);
                }
                _ => LegacyJob::WriteWithDevice(op),
            },
            Ok(LegacyPlan::Job(LegacyJob::DeleteAccount)) if !self.has_proven(call_origin, who.as_ref()) => {
                return Ok(Answer::Refused(text::DELETE_AFTER_LOGIN.into()));
            }
            Ok(LegacyPlan::Job(LegacyJob::Messages { chat, .. })) => {
                let open = lock(&pages).open_page(&chat, self.backend.clock.monotonic());
                LegacyJob::Messages { chat, open }
            }
            Ok(LegacyPlan::Job(job)) => job,
        };
        // A client that cancels the call drops this future, and `connected` with it.
        let connected = Arc::default();
        let mut backend = self.backend.asked_from(origin);
        backend.passwords = backend.passwords.while_connected(&connected);
        let deletion = job.deletion();
        lock(&pages).before(deletion.as_ref());
        let done = backend.run(job, who.clone(), Form::Call).await;
        lock(&pages).after(deletion.as_ref(), &done.answer);
        self.close(call_origin, who, &pages, done).await
    }

    /// Proposes a write and waits for its outcome. Meanwhile a legacy client requests nothing else, so its pages do not
    /// time out.
    async fn write(&self, call_origin: &CallOrigin, who: &LegacyLogin, pages: &Mutex<Pages>, op: &EncodedOp) -> Answer {
        let deletion = Deletion::of(op);
        {
            let mut pages = lock(pages);
            pages.before(deletion.as_ref());
            pages.wait(self.backend.clock.monotonic());
        }
        let result = self.backend.write_for(who.identity(), op).await;
        lock(pages).end_wait(self.backend.clock.monotonic());
        if job::ends_session(&result)
            && let CallOrigin::Connection(connection, _) = call_origin
        {
            connection.leave(who.id);
        }
        let answer = Answer::of_write(&result);
        lock(pages).after(deletion.as_ref(), &answer);
        answer
    }

    /// Applies the changes that a job makes to the client's logins and pages.
    async fn close(
        &self,
        call_origin: &CallOrigin,
        who: Option<LegacyLogin>,
        pages: &Mutex<Pages>,
        done: LegacyDone,
    ) -> Result<Answer, AuthError> {
        if let (Some(who), CallOrigin::Connection(connection, _)) = (done.with_device, call_origin) {
            connection.replace(who);
        }
        match done.update {
            LegacyUpdate::Nothing => {}
            LegacyUpdate::LoggedOut => {
                if let (Some(who), CallOrigin::Connection(connection, _)) = (who, call_origin) {
                    connection.leave(who.id);
                }
            }
            LegacyUpdate::LoggedIn(who) | LegacyUpdate::SignedUp(who) => {
                let now = self.backend.clock.monotonic();
                self.cache().open((client_key(call_origin), who.id), now).proven = Some(now);
                self.callers.enter(call_origin, who).await?;
            }
            LegacyUpdate::Shown { chat, page } => lock(pages).remember(&chat, page, self.backend.clock.monotonic()),
            LegacyUpdate::Opening { chat } => lock(pages).close_page(&chat),
        }
        Ok(done.answer)
    }

    /// Whether the client has logged in with the password within [`DELETE_AFTER_LOGIN`].
    fn has_proven(&self, call_origin: &CallOrigin, who: Option<&LegacyLogin>) -> bool {
        let now = self.backend.clock.monotonic();
        let proven = who.and_then(|who| self.cache().open((client_key(call_origin), who.id), now).proven);
        proven.is_some_and(|proven| now.saturating_duration_since(proven) <= DELETE_AFTER_LOGIN)
    }

    async fn exists(&self, name: &str) -> Result<bool, AuthError> {
        let name = name.to_owned();
        let stale = self.backend.cluster.barrier().await == Freshness::Stale;
        let found = self.backend.queries.run(move |reader| Ok(reader.user_named(&name)?.is_some())).await?;
        if stale && !found { Err(AuthError::NotNow(text::UNCONFIRMED.into())) } else { Ok(found) }
    }

    fn cache(&self) -> MutexGuard<'_, ClientCache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<C> fmt::Debug for Calls<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Calls").finish_non_exhaustive()
    }
}

fn lock(pages: &Mutex<Pages>) -> MutexGuard<'_, Pages> {
    pages.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Origin of a client, as part of the key for the lists that it was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum ClientKey {
    Address(Scope),
    Connection(u64),
    Nowhere,
}

fn client_key(call_origin: &CallOrigin) -> ClientKey {
    match call_origin {
        CallOrigin::Address(address) => ClientKey::Address(Scope::of_address(*address)),
        CallOrigin::Connection(connection, _) => ClientKey::Connection(connection.id()),
        CallOrigin::Nowhere => ClientKey::Nowhere,
    }
}

/// Cache of the lists that clients were sent. When it is full, the least recently used clients are evicted.
#[derive(Default)]
struct ClientCache {
    kept: HashMap<(ClientKey, u64), ClientState>,
}

struct ClientState {
    pages: Arc<Mutex<Pages>>,
    used: Instant,
    /// Time of the last login with the password.
    proven: Option<Instant>,
}

impl ClientCache {
    fn open(&mut self, key: (ClientKey, u64), now: Instant) -> &mut ClientState {
        let known = self.kept.contains_key(&key);
        if !known {
            self.evict();
        }
        let kept =
            self.kept.entry(key).or_insert_with(|| ClientState { pages: Arc::default(), used: now, proven: None });
        kept.used = now;
        kept
    }

    /// Evicts lists until a new client fits. Lists grow after this check, so the next new client makes up for that.
    fn evict(&mut self) {
        let mut positions: usize = self.kept.values().map(|kept| lock(&kept.pages).positions()).sum();
        while self.kept.len() >= GRPC_POSITIONS_CLIENTS_MAX || positions > GRPC_POSITIONS_MAX {
            let Some((&oldest, kept)) = self.kept.iter().min_by_key(|(_, kept)| kept.used) else { return };
            positions -= lock(&kept.pages).positions();
            self.kept.remove(&oldest);
        }
    }
}
