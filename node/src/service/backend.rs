//! Access to the cluster, the state and the password thread, for both dialects.

use std::future::Future;
use std::time::Duration;

use chat_state::features::SendMessage;
use chat_state::features::accounts::{Rehash, password_digest};
use chat_state::features::messages::Recipient;
use chat_state::file::File;
use chat_state::op::{Cost, EncodedOp};
use chat_state::push::Subscription;
use chat_state::resolve::Chat;
use chat_state::state::Lookup;
use node_base::env::{Clock, Entropy};
use node_base::task;
use node_consensus::files::replicate::Progress;
use node_consensus::files::ticket::Grant;
use node_consensus::raft::io::propose::{ProposeError, Ticket};
use node_consensus::raft::io::read::Freshness;
use node_consensus::raft::monitor::date::Jump;
use node_storage::query::people::Person;
use node_storage::query::{Account, QueryError, StateReader};
use node_storage::query_pool::Queries;
use node_storage::tables::usage::Quota;
use tokio::sync::{oneshot, watch};
use wire::limits::ROOM_MEMBERS_MAX;
use wire::replication::command::{Command, Outcome, Reach, Writer};
use wire::replication::op::Auth;
use wire::replication::rpc::{GossipEvent, NodeReport};
use wire::session::server::Identity;
use wire::v2::call::OwnedSignal;
use zeroize::Zeroizing;

use super::auth::login_throttle::{AccountHash, AttemptSource, LoginAttempt, LoginThrottle};
use super::auth::look_alikes::LookAlikeLogins;
use super::auth::passwords::{PasswordError, Passwords};
use super::auth::sources::Sources;
use super::client_clocks::ClientClocks;
use super::downloads::DownloadRefusal;
use super::rate_limits::{Offenders, RateLimits};
use crate::connection::bridge::{Answers, Origin};
use crate::{push, turn};

/// Identifies an alarm that is open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OpenAlarm {
    /// Id of its room.
    pub(crate) room: u64,
    /// Number of its message.
    pub(crate) number: u64,
}

/// Longest message that is stored beyond the limits because it may raise an alarm. A monitoring system's alert fits.
const POSSIBLE_ALARM_BYTES_MAX: usize = 8 << 10;

/// The cluster interface that the service uses. Tests replace consensus with a fake.
pub(crate) trait Cluster: Clone + Send + Sync + 'static {
    /// Queues one write, see [`node_consensus::raft::io::propose::Proposer::submit`].
    fn submit(&self, command: &Command<'_>, ticket: Ticket, linger: Duration) -> Result<(), ProposeError>;

    /// Waits until reads see everything acknowledged before; see [`node_consensus::raft::io::read::Reads::barrier`].
    fn barrier(&self) -> impl Future<Output = Freshness> + Send;

    /// Whether a majority confirms the leader now, even if this node lags behind.
    fn confirm_leader(&self) -> impl Future<Output = bool> + Send;

    /// Whether clients must use other servers; see [`node_consensus::raft::election::leader::Leadership::is_on_standby`].
    fn is_on_standby(&self) -> bool;

    /// Whether the databases may grow; see [`node_consensus::raft::monitor::disk_space`].
    fn has_free_space(&self) -> bool;

    /// Whether the room with this id is an alarm room, as of this node's last applied entry.
    fn is_alarm_room(&self, room: u64) -> bool;

    /// The latest alarm of each room in which one is open, as of this node's last applied entry.
    fn open_alarms(&self) -> Vec<OpenAlarm> {
        Vec::new()
    }

    /// Whether this process made a write.
    fn made(&self, by: Writer) -> bool;

    /// Whether the process that made a write may still serve clients. For another node, that means this node currently
    /// has a link to it.
    fn may_be_alive(&self, process: Writer) -> bool;

    /// Cluster time in milliseconds since 1970; see [`node_consensus::raft::monitor::clocks::Clocks::now_ms`].
    fn now_ms(&self) -> u64;

    /// The time by which data expires; see [`node_consensus::raft::monitor::date::DateGuard::expiry_ms`].
    fn expiry_ms(&self) -> impl Future<Output = Option<u64>> + Send;

    /// See [`node_consensus::raft::monitor::date::DateGuard::jump`].
    fn jump(&self) -> Option<Jump>;

    /// Members of the cluster, as clients receive them.
    fn nodes(&self) -> Vec<NodeAddress>;

    /// State of the members, for administrators. With `examine`, each member begins the checks of `node doctor`.
    fn health(&self, examine: bool) -> impl Future<Output = Health> + Send;

    /// See [`node_consensus::files::ticket::Tickets::backup_url`]. Fails if the download could not begin now.
    fn backup_url(&self, device: u64) -> impl Future<Output = Result<String, DownloadRefusal>> + Send;

    /// Pin by which clients recognise the cluster; empty while the cluster has its first CA.
    fn pin(&self) -> watch::Receiver<String>;

    /// URL at which a new browser starts, and the present pin, from which clients make links.
    fn link_parts(&self) -> (String, String);

    /// Sends gossip to the other nodes. Delivery is best effort, and nothing is stored.
    fn send_gossip(&self, gossip: Vec<GossipEvent>);

    /// Sends the signal of a call to the other nodes. Delivery is best effort, and nothing is stored.
    fn forward_signal(&self, signal: &OwnedSignal);

    /// The TURN relay for calls; `None` if the cluster has none, or if this node cannot read its secret. Most calls need
    /// no relay, so only the operator is told about the latter.
    fn relay(&self) -> Option<turn::Relay>;

    /// See [`node_consensus::files::Files::progress`].
    fn file_progress(&self, file: File) -> impl Future<Output = Progress> + Send;

    /// See [`node_consensus::files::ticket::Tickets::url`].
    fn file_url(&self, grant: Grant) -> String;

    /// See [`push::Push::settings`].
    fn push_settings(&self) -> Result<push::Settings, crate::cluster_records::UnreadableRecord>;

    /// See [`push::Push::send_test`].
    fn send_test_push(&self, to: &Subscription) -> impl Future<Output = Result<(), push::TestError>> + Send;

    /// Access to the LDAP directory and the OpenID Connect provider. It is `None` only in the fake cluster of the unit tests.
    fn sources(&self) -> Option<&Sources> {
        None
    }
}

/// Member of the cluster, as clients receive it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NodeAddress {
    pub(crate) name: String,
    /// Address for clients, as `HOST:PORT`.
    pub(crate) address: String,
    pub(crate) leader: bool,
}

/// State of the cluster, as this node sees it.
#[derive(Debug)]
pub(crate) struct Health {
    pub(crate) members: Vec<MemberHealth>,
    /// Problems that need an operator, the most urgent first.
    pub(crate) warnings: Vec<String>,
    /// The jump of the clocks that pauses automatic deletion, if there is one.
    pub(crate) jump: Option<Jump>,
    /// Whether administrators may download a backup from this node.
    pub(crate) allows_download: bool,
}

#[derive(Debug)]
pub(crate) struct MemberHealth {
    pub(crate) node: NodeAddress,
    pub(crate) is_voter: bool,
    /// Whether it is this node, or has a link to it.
    pub(crate) is_reached: bool,
    /// Its release, if it has reported one.
    pub(crate) release: Option<String>,
    /// The state of its machine, if it has answered.
    pub(crate) report: Option<NodeReport>,
}

/// Names of this node and its cluster, as clients receive them.
#[derive(Debug, Clone)]
pub struct NodeNames {
    /// Id of the cluster.
    pub cluster: String,
    /// Name of this node.
    pub node: String,
}

/// Services that a request uses, bound to the request's [`Origin`]. Clones share everything else.
#[derive(Debug, Clone)]
pub(crate) struct Backend<C> {
    pub(super) clock: Clock,
    pub(super) entropy: Entropy,
    pub(super) cluster: C,
    pub(super) queries: Queries,
    pub(super) passwords: Passwords,
    /// Memory that is reserved for the answer before a read begins.
    pub(super) answers: Answers,
    pub(super) login_throttle: LoginThrottle,
    pub(super) look_alikes: LookAlikeLogins,
    pub(super) client_clocks: ClientClocks,
    pub(super) rate_limits: RateLimits,
    pub(super) quota: Quota,
    /// Network and connection of the request; [`Origin::NODE`] for work of the node itself.
    pub(super) origin: Origin,
}

/// Reason why a read has no answer.
#[derive(Debug)]
pub(super) enum ReadError {
    /// The account does not exist any more.
    Gone,
    /// The session's device was logged out.
    LoggedOut,
    /// The session has ended, and the account is suspended.
    Suspended,
    /// The session has no device, because its login happened without a majority. Now a majority confirms reads, so the
    /// client must log in again.
    NoDevice,
    /// The query failed.
    Query(QueryError),
}

impl From<QueryError> for ReadError {
    fn from(error: QueryError) -> ReadError {
        ReadError::Query(error)
    }
}

/// Result of a read. `stale` means that no quorum confirmed it, so newer writes may be missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Read<T> {
    pub(crate) value: T,
    pub(crate) stale: bool,
}

impl<C: Cluster> Backend<C> {
    /// Returns a copy for a request from `origin`.
    pub(super) fn asked_from(&self, origin: Origin) -> Backend<C> {
        Backend {
            clock: self.clock,
            entropy: self.entropy,
            cluster: self.cluster.clone(),
            queries: self.queries.for_connection(origin.network, origin.connection.number()),
            passwords: self.passwords.asked_from(origin),
            login_throttle: self.login_throttle.clone(),
            look_alikes: self.look_alikes.clone(),
            client_clocks: self.client_clocks.clone(),
            answers: self.answers.clone(),
            rate_limits: self.rate_limits.clone(),
            quota: self.quota.clone(),
            origin,
        }
    }

    /// Checks the password of a login, for every dialect. `device` is the device that the client claims, or 0. The
    /// value is `None` for an unknown name and for a wrong password, which take the same steps.
    ///
    /// # Errors
    /// The errors of the queries and of [`Passwords::verify`].
    pub(super) async fn check_login<E: From<QueryError> + From<PasswordError>>(
        &self,
        name: &str,
        password: String,
        device: u64,
    ) -> Result<Read<Option<Account>>, E> {
        let stale = self.cluster.barrier().await == Freshness::Stale;
        let account = self.account_for_login(name).await?;
        let known = if device == 0 { None } else { self.queries.run(move |reader| reader.device(device)).await? };
        let is_own =
            account.as_ref().zip(known).is_some_and(|(account, known)| known.user == account.id && !known.revoked);
        account.iter().for_each(|account| self.note_reset(account));
        // Throttling goes by the typed name, so that it does not depend on whether an account exists.
        let mut attempt = self.login_attempt(name, if is_own { device } else { 0 });
        attempt.name = account.as_ref().map(|account| account.name.as_str().into());
        let hash = account.as_ref().map(|account| account.password_hash.clone()).filter(|hash| !hash.is_external());
        let needs_rehash = !stale
            && account.as_ref().is_some_and(|it| !it.bot && !it.suspended && self.passwords.is_weak(&it.password_hash));
        let kept = needs_rehash.then(|| Zeroizing::new(password.clone()));
        let right = self.passwords.verify(attempt, password, hash).await?;
        let value = match (account.filter(|_| right), kept) {
            (Some(account), Some(password)) => self.rehash::<E>(account, &password).await?,
            (account, _) => account,
        };
        Ok(Read { value, stale })
    }

    /// Replaces the weak hash against which `password` was verified. Returns the account as it is afterwards, or `None` if
    /// it has another password by now.
    async fn rehash<E: From<QueryError> + From<PasswordError>>(
        &self,
        old: Account,
        password: &str,
    ) -> Result<Option<Account>, E> {
        let password_hash = self.passwords.hash(password.to_owned()).await?;
        let auth = Auth::Password { user: old.id, digest: password_digest(&old.password_hash) };
        match self.write(auth, &EncodedOp::new(&Rehash { password_hash: password_hash.as_deref() })).await {
            Ok(Outcome::Done) => return Ok(Some(Account { password_hash, ..old })),
            // Probably another login was faster.
            Ok(_) if self.cluster.barrier().await != Freshness::Stale => {}
            Ok(_) | Err(_) => return Err(PasswordError::Busy.into()),
        }
        let new = self.account_for_login(&old.name).await?;
        let hash = new.as_ref().map(|account| account.password_hash.clone());
        let right = self.passwords.verify(self.login_attempt(&old.name, 0), password.to_owned(), hash).await?;
        Ok(new.filter(|_| right))
    }

    /// Lifts the login lockout of an account whose password was reset. The reset is in the replicated state, so every
    /// node does so before its next password check.
    pub(super) fn note_reset(&self, account: &Account) {
        if account.reset_ms != 0 {
            self.login_throttle.note_reset(AccountHash::of(&account.name), account.reset_ms);
        }
    }

    /// Begins a password check for the account `name`. `device` is one of its devices, or 0.
    pub(super) fn login_attempt(&self, name: &str, device: u64) -> LoginAttempt {
        let mut attempt =
            self.login_throttle.attempt(AccountHash::of(name), AttemptSource { origin: self.origin, device });
        attempt.name = Some(name.into());
        attempt
    }

    /// Logs which accounts and networks were refused, at most once a minute. The service calls this every second.
    pub(super) fn report_refusals(&self) {
        let now = self.clock.monotonic();
        self.login_throttle.report(now);
        let Some(Offenders { refused, users, networks }) = self.rate_limits.report(now) else { return };
        let queries = self.queries.clone();
        task::spawn(async move {
            let names = queries.run(move |reader| users.into_iter().map(|user| reader.person(user)).collect());
            let people: Vec<Option<Person>> = names.await.unwrap_or_default();
            let accounts: Vec<String> = people.into_iter().flatten().map(|person| person.username).collect();
            tracing::warn!(
                refused,
                ?accounts,
                ?networks,
                "requests were refused because clients exceeded the rate limits"
            );
        });
    }

    /// Runs a query for a session. The second argument of `query` is `true` when its result may be stale.
    ///
    /// # Errors
    /// [`ReadError`] when the account is gone, when the device is logged out or missing, or when the query fails.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        who: Identity,
        query: impl FnOnce(&StateReader, bool) -> Result<T, QueryError> + Send + 'static,
    ) -> Result<Read<T>, ReadError> {
        let stale = self.cluster.barrier().await == Freshness::Stale;
        let queries = self.queries.for_account(who.user);
        let value = queries.run(move |reader| {
            Ok(match ended(reader, who, stale)? {
                Some(why) => Err(why),
                None => Ok(query(reader, stale)?),
            })
        });
        Ok(Read { value: value.await??, stale })
    }

    /// Checks whether an account may be created now, before a password is hashed for it.
    ///
    /// # Errors
    /// [`ProposeError::DiskFull`] when a disk is almost full, [`ProposeError::RateLimited`] when the network has signed
    /// up too often. An invitation has its own limit, so a whole class can use it from one address.
    pub(super) fn may_sign_up(&self, is_invited: bool) -> Result<(), ProposeError> {
        if !self.cluster.has_free_space() {
            return Err(ProposeError::DiskFull);
        }
        if is_invited { Ok(()) } else { Ok(self.rate_limits.may_sign_up(self.origin.network)?) }
    }

    /// Checks whether `user` may make a write of this cost now, in a conversation that exists.
    ///
    /// # Errors
    /// [`ProposeError::RateLimited`] when the account writes too often. [`ProposeError::DiskFull`] when a disk is
    /// almost full. [`ProposeError::QuotaReached`] when the account has stored as much text as it may.
    pub(super) fn admit(&self, user: u64, cost: Cost) -> Result<(), ProposeError> {
        if cost.is_urgent && self.rate_limits.allow_urgent_write(user) {
            return Ok(());
        }
        self.rate_limits.write(user, cost.text_bytes)?;
        if cost.affected_users > 1 {
            self.rate_limits.charge_writes(user, cost.affected_users as u32 - 1);
        }
        if cost.notifies_everybody {
            self.rate_limits.reached(user, 0, Reach { notified: ROOM_MEMBERS_MAX, added: 0 });
        }
        if cost.needs_free_space && !self.cluster.has_free_space() {
            return Err(ProposeError::DiskFull);
        }
        if cost.needs_quota && self.quota.is_reached(user) { Err(ProposeError::QuotaReached) } else { Ok(()) }
    }

    /// Like [`Backend::admit`], with the exception of [`Backend::admit_possible_alarm`] for a message.
    pub(super) fn admit_write(&self, user: u64, op: &EncodedOp) -> Result<(), ProposeError> {
        self.admit(user, op.cost()).or_else(|refusal| match op.decode() {
            Some(SendMessage { to: Recipient::Chat(Chat::Id(room)), text, .. }) => {
                self.admit_possible_alarm(user, room, text.len(), refusal)
            }
            Some(_) | None => Err(refusal),
        })
    }

    /// Overrules the `refusal` of a short message to an alarm room, a few times for each user.
    ///
    /// A bot's message there may raise an alarm, which no rate limit, quota or full disk must stop. Only apply knows whether
    /// it does.
    pub(super) fn admit_possible_alarm(
        &self,
        user: u64,
        room: u64,
        text_bytes: usize,
        refusal: ProposeError,
    ) -> Result<(), ProposeError> {
        let is_exempt = text_bytes <= POSSIBLE_ALARM_BYTES_MAX
            && self.cluster.is_alarm_room(room)
            && self.rate_limits.allow_possible_alarm(user);
        if is_exempt { Ok(()) } else { Err(refusal) }
    }

    /// Proposes a write that the session's user has requested, after the checks of [`Backend::admit`]. A new
    /// conversation counts towards the user's rate limit, from which administrators are exempt.
    pub(super) async fn write_for(&self, who: Identity, op: &EncodedOp) -> Result<Outcome, ProposeError> {
        let Identity { user, device, .. } = who;
        if op.cost().may_open_conversation
            && let Err(limited) = self.rate_limits.may_open(user)
            && !self.queries.run(move |reader| reader.is_admin(user)).await.unwrap_or(false)
        {
            self.rate_limits.note_refused(user);
            return Err(limited.into());
        }
        self.admit(user, op.cost())?;
        let outcome = self.write(Auth::Device { device }, op).await?;
        if let Outcome::Conversation { id, .. } = outcome {
            self.rate_limits.opened(user, id);
        }
        Ok(outcome)
    }

    /// Proposes a write with the credential `auth`, and waits for its outcome.
    pub(super) async fn write(&self, auth: Auth, op: &EncodedOp) -> Result<Outcome, ProposeError> {
        self.propose(&op.command(auth)).await
    }

    /// Proposes a command and waits for its outcome.
    pub(super) async fn propose(&self, command: &Command<'_>) -> Result<Outcome, ProposeError> {
        let (done, outcome) = oneshot::channel();
        self.cluster.submit(command, Ticket::Waiter(done), Duration::ZERO)?;
        outcome.await.unwrap_or(Err(ProposeError::Stopping))
    }
}

/// Returns the reason why a session may not read any more, if there is one. A `stale` node may not have applied a new
/// account or device yet, so an unknown one is accepted. A session without a device may read only from such a node.
fn ended(reader: &StateReader, who: Identity, stale: bool) -> Result<Option<ReadError>, QueryError> {
    let account = reader.user(who.user)?;
    if account.as_ref().map_or(!stale, |account| !account.live) {
        return Ok(Some(ReadError::Gone));
    }
    // An unknown device may be from after the end of the suspension, so the flag alone ends no session that has one.
    let suspended = account.is_some_and(|account| account.flags.suspended).then_some(ReadError::Suspended);
    if who.device == 0 {
        return Ok(suspended.or((!stale).then_some(ReadError::NoDevice)));
    }
    Ok(match reader.device(who.device)? {
        Some(known) if known.revoked => suspended.or(Some(ReadError::LoggedOut)),
        None if !stale => Some(ReadError::LoggedOut),
        _ => None,
    })
}
