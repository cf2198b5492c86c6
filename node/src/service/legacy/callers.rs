//! Authentication of legacy gRPC calls (package `chat`).
//!
//! Such a call carries no credentials, and nothing in it identifies its client across connections.
//! Therefore a login is tied to its origin ([`CallOrigin`]). The origin is either the connection, or the client's
//! address, which is committed and so known to every node. A call may instead carry a device's token ([`bearer`]).
//!
//! *Failover.* When a node dies, a legacy client goes to another one on a new connection and does not log in again. On
//! loopback, a login is therefore committed together with the process that accepted it, and with the local user who owns
//! the client's socket.
//!
//! Once that process is gone, a connection of the same local user may continue the login on another node. While the
//! process lives, no other connection can (`docs/adr/0030-session-revocation.md`). When the client closes its
//! last connection with the login, another commit ends it.
//!
//! In each case the login acts as the device shared by the user's legacy clients at that address, and ends with it.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use chat_state::features::BindAddress;
use chat_state::op::EncodedOp;
use chat_state::state::Lookup;
use node_base::task;
use node_consensus::raft::io::propose::ProposeError;
use node_consensus::raft::io::read::Freshness;
use node_storage::query::QueryError;
use tokio::sync::{OnceCell, mpsc, watch};
use wire::legacy::text;
use wire::replication::command::{Outcome, Writer};
use wire::session::server::Identity;

use super::answer::Answer;
use super::job;
use super::login::{Credential, LegacyLogin};
use super::scope::Scope;
use crate::connection::bridge::Origin;
use crate::os::socket_owner::{self, Endpoints};
use crate::service::auth::bearer::{self, AuthError, Bearer};
use crate::service::backend::{Backend, Cluster};

/// Time for which a login over the legacy package lets its address act for the account.
const ADDRESS_BOUND_FOR: Duration = Duration::from_secs(24 * 60 * 60);

/// Remaining time below which the next login renews the address binding. With more left, no write is needed.
const ADDRESS_BOUND_AGAIN: Duration = Duration::from_secs(12 * 60 * 60);

/// Time after its last use for which a login over the legacy package outlives the server that took it. Its clients try
/// another server with their next call.
const FAILOVER_BOUND_FOR: Duration = Duration::from_secs(10 * 60);

/// Interval at which a login is recorded as in use. Each record costs one write.
const FAILOVER_BOUND_AGAIN: Duration = Duration::from_secs(5 * 60);

/// How long a call waits for the server that holds its login to be reported as failed. A failure is usually detected
/// within milliseconds.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(1);

/// Polling interval during that wait.
const FAILOVER_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Error text for the key of a board. Reads of this dialect would show it all accounts.
const NOT_FOR_BOARDS: &str = "the key of a board does not work with this service";

/// Error text where only tokens count.
const TOKEN_REQUIRED: &str = "This server knows callers of package chat by tokens only: log in with samira.v2.";

/// Error text while this node may lack the entry with the login.
const LOGIN_UNKNOWN: &str = "This server does not know your login yet, please try again.";

/// Origin of a call, which decides the logins that count for it.
#[derive(Clone)]
pub(crate) enum CallOrigin {
    /// Logins count for all calls from this address.
    Address(IpAddr),
    /// Logins count for this connection. With the endpoints of one over loopback, they also count for the next connection
    /// of the same local user after this node has died.
    Connection(Arc<Connection>, Option<Endpoints>),
    /// Logins do not count; each call needs a token.
    Nowhere,
}

/// HTTP/2 connection, with its logins.
#[derive(Debug)]
pub(crate) struct Connection {
    id: u64,
    /// True once this node closes its connections, because it stops.
    stopping: watch::Receiver<bool>,
    logged_in: Mutex<Vec<Login>>,
    /// The local user at the other end, looked up at the first need; `None` inside if that user is unknown.
    local_user: OnceCell<Option<Scope>>,
}

/// Login that counts for a connection.
#[derive(Debug, Clone)]
struct Login {
    who: LegacyLogin,
    /// Time at which the login was last committed for a failover.
    noted: Instant,
    /// Reference to the login that was committed for a failover. That login ends when its last reference is dropped.
    _login_ref: Option<LoginRef>,
}

/// Sender of a channel that carries nothing, used as a reference count: the receiver learns when all are dropped.
type LoginRef = mpsc::Sender<()>;

impl Connection {
    /// Creates a connection without logins. No other connection may have the same `id`.
    pub(crate) fn new(id: u64, stopping: watch::Receiver<bool>) -> Connection {
        Connection { id, stopping, logged_in: Mutex::default(), local_user: OnceCell::new() }
    }

    /// Number of the connection on this node.
    pub(crate) fn id(&self) -> u64 {
        self.id
    }

    fn with<T>(&self, look: impl FnOnce(&mut Vec<Login>) -> T) -> T {
        look(&mut self.logged_in.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns the login under `name`, or another one if there is none of this name.
    fn find(&self, name: &str) -> Option<Login> {
        self.with(|all| all.iter().rev().find(|login| is_named(&login.who, name)).or(all.last()).cloned())
    }

    fn enter(&self, login: Login) {
        self.with(|all| {
            all.retain(|known| known.who.name != login.who.name);
            // A connection serves few people. When there are too many logins, the oldest is dropped.
            if all.len() >= wire::limits::ADDRESSES_PER_USER_MAX {
                all.remove(0);
            }
            all.push(login);
        });
    }

    /// Lets a login act as another device of the same account from now on.
    pub(super) fn replace(&self, who: LegacyLogin) {
        self.with(|all| {
            if let Some(login) = all.iter_mut().find(|login| login.who.id == who.id) {
                login.who = who;
            }
        });
    }

    /// Removes the login of this account.
    pub(super) fn leave(&self, user: u64) {
        self.with(|all| all.retain(|known| known.who.id != user));
    }
}

/// Identifies the account that a call acts for.
#[derive(Clone)]
pub(super) struct Callers<C> {
    backend: Backend<C>,
    /// Logins that this process has committed for a failover, by account and local user.
    shared: Arc<Mutex<Shared>>,
    /// Held while a thread searches for the owner of a socket, so that a flood of connections occupies only one.
    owner_search: Arc<tokio::sync::Mutex<()>>,
}

type Shared = HashMap<(u64, Scope), mpsc::WeakSender<()>>;

impl<C: Cluster> Callers<C> {
    pub(super) fn new(backend: Backend<C>) -> Self {
        Callers { backend, shared: Arc::default(), owner_search: Arc::default() }
    }

    /// Returns the login under `name` that counts for a call. An empty `name` accepts any login.
    ///
    /// # Errors
    /// [`AuthError`] when there is no such login, or when this node cannot decide now.
    pub(super) async fn identify(
        &self,
        origin: Origin,
        call_origin: &CallOrigin,
        bearer: Option<Bearer>,
        name: &str,
    ) -> Result<LegacyLogin, AuthError> {
        if let Some(bearer) = bearer {
            let Identity { user, device, is_board, .. } = bearer::verify(&self.backend, origin, bearer).await?;
            if is_board {
                return Err(AuthError::Denied(NOT_FOR_BOARDS.into()));
            }
            let account =
                self.backend.queries.run(move |reader| reader.user(user).map(|found| found.map(|u| u.name.clone())));
            let Some(known) = account.await? else { return Err(AuthError::BadToken(bearer::UNKNOWN)) };
            return named(LegacyLogin { id: user, name: known.into(), by: Credential::Device(device) }, name);
        }
        match call_origin {
            CallOrigin::Nowhere => Err(AuthError::Unauthenticated(TOKEN_REQUIRED.into())),
            CallOrigin::Address(address) => self.at(origin, Scope::of_address(*address), name).await,
            CallOrigin::Connection(connection, loopback) => match connection.find(name) {
                Some(login) if is_named(&login.who, name) => {
                    if self.backend.clock.monotonic() - login.noted > FAILOVER_BOUND_AGAIN
                        && let Some(local_user) = self.local_user(connection, *loopback).await
                    {
                        self.note(connection, Some(local_user), login.who.clone());
                    }
                    Ok(login.who)
                }
                Some(_) => Err(AuthError::Denied(text::NOT_ONESELF.into())),
                None if name.is_empty() => Err(log_in()),
                None => {
                    let local_user = self.local_user(connection, *loopback).await.ok_or_else(log_in)?;
                    let who = self.resume_after_failover(origin, local_user, name).await?;
                    self.note(connection, Some(local_user), who.clone());
                    Ok(who)
                }
            },
        }
    }

    /// The local user who owns the other end of a connection. Without one, its logins do not fail over.
    async fn local_user(&self, connection: &Connection, loopback: Option<Endpoints>) -> Option<Scope> {
        let endpoints = loopback?;
        let search = || async move {
            let turn = self.owner_search.clone().lock_owned().await;
            let found = tokio::task::spawn_blocking(move || {
                let _turn = turn;
                socket_owner::owner_of_client(endpoints)
            });
            let owner = found.await.ok()??;
            Some(Scope::of_local_user(&owner))
        };
        *connection.local_user.get_or_init(search).await
    }

    /// Returns the login under `name` that was committed for an address.
    async fn at(&self, origin: Origin, scope: Scope, name: &str) -> Result<LegacyLogin, AuthError> {
        if let Some(known) = self.bound(origin, scope, name, true).await?
            && is_named(&known.who, name)
        {
            return Ok(known.who);
        }
        // Another node may have accepted the login a moment ago.
        let stale = self.backend.cluster.barrier().await == Freshness::Stale;
        match self.bound(origin, scope, name, true).await? {
            Some(known) if is_named(&known.who, name) => Ok(known.who),
            _ if stale => Err(AuthError::NotNow(LOGIN_UNKNOWN.into())),
            Some(known) => named(known.who, name),
            None => Err(log_in()),
        }
    }

    /// Returns the login under `name` of a local user, accepted by a process that has died since. The death may not be
    /// known here yet, so this waits up to [`FAILOVER_TIMEOUT`].
    async fn resume_after_failover(&self, origin: Origin, scope: Scope, name: &str) -> Result<LegacyLogin, AuthError> {
        let clock = self.backend.clock;
        let began = clock.monotonic();
        let mut stale = None;
        loop {
            match self.bound(origin, scope, name, false).await? {
                Some(known) if !self.backend.cluster.may_be_alive(known.by) => return Ok(known.who),
                Some(_) if clock.monotonic() - began < FAILOVER_TIMEOUT => {
                    tokio::time::sleep(FAILOVER_POLL_INTERVAL).await
                }
                None if stale.is_none() => stale = Some(self.backend.cluster.barrier().await == Freshness::Stale),
                None if stale == Some(true) => return Err(AuthError::NotNow(LOGIN_UNKNOWN.into())),
                _ => return Err(log_in()),
            }
        }
    }

    /// Reads the login under `name` that was committed for a scope. With `anybody`, another login will do if there
    /// is none of this name.
    async fn bound(
        &self,
        origin: Origin,
        scope: Scope,
        name: &str,
        anybody: bool,
    ) -> Result<Option<Bound>, QueryError> {
        let name = name.to_owned();
        let now = self.backend.cluster.now_ms();
        let Scope(octets) = scope;
        let device_name = job::device_name(origin);
        let look = self.backend.queries.run(move |reader| {
            let found = match reader.user_named(&name)? {
                Some(user) => reader.bound_by(user, &octets, now)?.map(|by| (user, name, by)),
                None => None,
            };
            let found = if found.is_none() && anybody { reader.bound_at(&octets, now)? } else { found };
            let Some((id, name, by)) = found else { return Ok(None) };
            // If the device was logged out, so was its login.
            let Some(known) = reader.legacy_device(id, &device_name)? else { return Ok(None) };
            Ok(Some(Bound { who: LegacyLogin { id, name: name.into(), by: Credential::Device(known.device) }, by }))
        });
        look.await
    }

    /// Records a login for the origin of a call.
    ///
    /// # Errors
    /// [`AuthError`] when the login counts for an address and cannot be committed.
    pub(super) async fn enter(&self, call_origin: &CallOrigin, who: LegacyLogin) -> Result<(), AuthError> {
        match call_origin {
            CallOrigin::Nowhere => Ok(()),
            CallOrigin::Connection(connection, loopback) => {
                let local_user = self.local_user(connection, *loopback).await;
                self.note(connection, local_user, who);
                Ok(())
            }
            CallOrigin::Address(address) => {
                let user = who.id;
                let now = self.backend.cluster.now_ms();
                let scope = Scope::of_address(*address);
                let until = self.backend.queries.run(move |reader| reader.bound_until(user, &scope.0)).await?;
                if until.is_some_and(|until| until > now.saturating_add(millis(ADDRESS_BOUND_AGAIN))) {
                    return Ok(());
                }
                match Answer::of_write(&bind(&self.backend, &who, scope, ADDRESS_BOUND_FOR).await) {
                    Answer::Done => Ok(()),
                    Answer::NotNow(why) => Err(AuthError::NotNow(why)),
                    _ => Err(AuthError::Unauthenticated(text::ACCOUNT_GONE.into())),
                }
            }
        }
    }

    /// Adds a login to a connection. For a failover the login is also committed, in the background, so that the client
    /// need not wait.
    fn note(&self, connection: &Connection, local_user: Option<Scope>, who: LegacyLogin) {
        let login_ref = local_user.map(|scope| self.share(connection, &who, scope));
        connection.enter(Login { who, noted: self.backend.clock.monotonic(), _login_ref: login_ref });
    }

    /// Commits a login for a failover, and ends it when no connection of this process references it any more.
    fn share(&self, connection: &Connection, who: &LegacyLogin, scope: Scope) -> LoginRef {
        let callers = self.clone();
        let who = who.clone();
        let stopping = connection.stopping.clone();
        let mut shared = self.shared();
        let (login_ref, others) = match shared.get(&(who.id, scope)).and_then(mpsc::WeakSender::upgrade) {
            Some(login_ref) => (login_ref, None),
            None => {
                let (login_ref, others) = mpsc::channel(1);
                shared.insert((who.id, scope), login_ref.downgrade());
                (login_ref, Some(others))
            }
        };
        task::spawn(async move {
            if let Err(error) = bind(&callers.backend, &who, scope, FAILOVER_BOUND_FOR).await {
                tracing::debug!(%error, "could not commit a login for failover");
            }
            if let Some(mut others) = others {
                // Nothing is ever sent, so this waits for the last reference to be dropped.
                others.recv().await;
                callers.end(&who, scope, &stopping).await;
            }
        });
        login_ref
    }

    /// Ends a login that was committed for a failover, unless its connections were closed because this node stops.
    async fn end(&self, who: &LegacyLogin, scope: Scope, stopping: &watch::Receiver<bool>) {
        let user = who.id;
        let now = self.backend.cluster.now_ms();
        // The leader may have answered before this node has applied the login.
        self.backend.cluster.barrier().await;
        let by = self.backend.queries.run(move |reader| reader.bound_by(user, &scope.0, now)).await;
        {
            let mut shared = self.shared();
            // The client may have logged in again meanwhile.
            if shared.get(&(user, scope)).is_some_and(|refs| refs.strong_count() > 0) {
                return;
            }
            shared.remove(&(user, scope));
        }
        // The client may also have gone to another node, which has committed the login for itself.
        let is_ours = matches!(by, Ok(Some(by)) if self.backend.cluster.made(by));
        if is_ours
            && !*stopping.borrow()
            && let Err(error) = bind(&self.backend, who, scope, Duration::ZERO).await
        {
            tracing::debug!(%error, "could not end a failover login; it outlives its connection");
        }
    }

    fn shared(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Login that was committed for a scope.
struct Bound {
    who: LegacyLogin,
    /// Process that accepted the login.
    by: Writer,
}

async fn bind<C: Cluster>(
    backend: &Backend<C>,
    who: &LegacyLogin,
    scope: Scope,
    time: Duration,
) -> Result<Outcome, ProposeError> {
    backend.write(who.auth(), &EncodedOp::new(&BindAddress { address: scope.0, for_ms: millis(time) })).await
}

fn is_named(who: &LegacyLogin, name: &str) -> bool {
    name.is_empty() || *who.name == *name
}

/// Returns `who` if the call's `name` is this account or empty.
fn named(who: LegacyLogin, name: &str) -> Result<LegacyLogin, AuthError> {
    if is_named(&who, name) { Ok(who) } else { Err(AuthError::Denied(text::NOT_ONESELF.into())) }
}

fn log_in() -> AuthError {
    AuthError::Unauthenticated(text::LOG_IN_FIRST.into())
}

fn millis(time: Duration) -> u64 {
    time.as_millis() as u64
}
