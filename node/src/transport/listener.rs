//! Admission control: connection limits, eviction, the plaintext policy, and handling of `accept` errors.

use std::io;
use std::net::{IpAddr, TcpListener};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use node_base::fairness::connection_slots::{Bounds, Full, SlotId};
use node_base::fairness::network::Network;
use node_base::limits::{
    ACCEPT_QUEUE, CLIENT_KEEP_ALIVE, CLIENT_KEEP_ALIVE_INTERVAL, CLIENT_SEND_BUFFER_BYTES, GRPC_CONNECTIONS_MAX,
    HTTP_CONNECTIONS_MAX, REFUSED_WAITING_MAX,
};
use rustix::io::Errno;
use rustix::net::sockopt;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::sync::Notify;

use super::refusal::Refusal;
use super::sniff::Handler;
use super::{Config, Members};
use crate::config::args::Plaintext;
use crate::connection::bridge::{ConnId, Security};
use crate::connection::slot_pool::{HeldSlots, Holder, SlotPool};

/// Maximum failure detector TCP connections from other nodes. A cluster has only a few nodes.
const WATCHERS_MAX: usize = 64;

/// One network's share is the connection limit divided by this. When all slots are taken, a network's logged-in users
/// keep that share. A school behind one address needs many slots, but no network gets all.
const NETWORK_SHARE: usize = 2;

/// File descriptors that clients cannot use up: databases, snapshots, peer and admin sockets, and a margin.
const FILES_RESERVED: usize = 128;

/// The connection slots, and the decision which connection is admitted or evicted. The slots are shared with the gRPC
/// thread; apart from them this type has no side effects.
///
/// A connection is a *client*, a *watcher* (another node's failure detector), or *refused*. A refused connection stays
/// only until it has shown its codec and received the reason. Each kind has its own slots.
///
/// Only the first byte shows whether a remote connection is encrypted. Until then, at most for the handshake timeout,
/// it holds a client slot.
#[derive(Debug)]
pub(super) struct Admission {
    plaintext: Plaintext,
    members: Members,
    clients: SlotPool,
    /// Additional slots for HTTP/1.1 and for HTTP/2 clients, each of which costs much more.
    http1: SlotPool,
    http2: SlotPool,
    refused: SlotPool,
    watchers: SlotPool,
    /// Clients on the poll thread.
    pub(super) client_count: usize,
    /// Refused connections on the poll thread that are still open.
    refused_count: usize,
    /// Clients on the gRPC thread.
    grpc_clients: Arc<AtomicUsize>,
    pub(super) displaced: Displaced,
    /// Number of connections that were refused since the start.
    pub(super) refusals: u64,
}

/// Connections that were evicted for others.
#[derive(Debug, Default)]
pub(super) struct Displaced {
    /// Connections on the poll thread that are still open, and must be closed at once.
    pub(super) to_close: Vec<ConnId>,
    /// Number of displaced clients and watchers since the start.
    pub(super) count: u64,
}

impl Displaced {
    /// Acquires a slot. A connection evicted for it is notified or listed for removal.
    ///
    /// # Errors
    /// [`Full`] when no slot is free and no connection can be evicted.
    fn acquire(&mut self, pool: &SlotPool, network: Network, holder: Holder) -> Result<SlotId, Full> {
        let (slot, displaced) = pool.lock().take(network, holder)?;
        self.count += u64::from(displaced.is_some());
        self.end(displaced);
        Ok(slot)
    }

    fn end(&mut self, holder: Option<Holder>) {
        match holder {
            Some(Holder::PollThread(conn)) => self.to_close.push(conn),
            Some(Holder::Task(notice)) => notice.notify_one(),
            None => {}
        }
    }
}

/// Connection that asks for a slot.
#[derive(Debug, Clone, Copy)]
pub(super) struct Incoming {
    pub(super) conn: ConnId,
    pub(super) address: IpAddr,
}

impl Incoming {
    fn network(self) -> Network {
        self.address.into()
    }
}

/// Kind of a connection, with its slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ConnectionKind {
    /// The connection is served, or has not shown its protocol yet.
    Client(SlotId),
    /// Another node's failure detector, which waits for the connection to break.
    Watcher(SlotId),
    /// The connection only waits for the reason of its refusal.
    Refused(Refusal, SlotId),
}

impl Admission {
    pub(super) fn new(config: &Config, grpc_clients: Arc<AtomicUsize>) -> Self {
        let pool = |slots_max: usize| SlotPool::new(Bounds { slots_max, share: slots_max.div_ceil(NETWORK_SHARE) });
        Self {
            plaintext: config.plaintext,
            members: config.members.clone(),
            clients: pool(config.max_clients),
            http1: pool(HTTP_CONNECTIONS_MAX),
            http2: pool(GRPC_CONNECTIONS_MAX),
            refused: pool(REFUSED_WAITING_MAX),
            watchers: pool(WATCHERS_MAX),
            client_count: 0,
            refused_count: 0,
            grpc_clients,
            displaced: Displaced::default(),
            refusals: 0,
        }
    }

    pub(super) fn has_only_watchers(&self) -> bool {
        self.client_count == 0 && self.refused_count == 0
    }

    /// Gives a new connection a slot. Returns `None` if it must be closed without an answer.
    pub(super) fn enter(&mut self, who: Incoming) -> Option<ConnectionKind> {
        self.admit_client(who).or_else(|Full| self.refuse(who, Refusal::Capacity)).ok()
    }

    /// Applies the plaintext policy once a connection has shown its protocol. A connection that was refused before gets
    /// a slot if one is free now.
    ///
    /// Returns `None` if the connection must be closed without an answer. Its `kind` is then unchanged.
    pub(super) fn decide(&mut self, who: Incoming, kind: ConnectionKind, security: Security) -> Option<ConnectionKind> {
        let refusal = match (security, self.plaintext) {
            (Security::Tls, _) => None,
            (_, Plaintext::Off) => Some(Refusal::PlaintextOff),
            (Security::Plain, Plaintext::Loopback) => Some(Refusal::PlaintextRemote),
            (Security::Plain, Plaintext::Any) | (Security::Loopback, _) => None,
        };
        let decided = match (kind, refusal) {
            (ConnectionKind::Client(_), Some(refusal)) => self.refuse(who, refusal).ok()?,
            (ConnectionKind::Refused(_, slot), Some(refusal)) => return Some(ConnectionKind::Refused(refusal, slot)),
            (_, None) | (ConnectionKind::Watcher(_), _) => return Some(self.readmit(who, kind)),
        };
        self.leave(kind);
        Some(decided)
    }

    /// Gives a slot to a connection that was refused, if one is free now.
    pub(super) fn readmit(&mut self, who: Incoming, kind: ConnectionKind) -> ConnectionKind {
        if let ConnectionKind::Refused(..) = kind
            && let Ok(admitted) = self.admit_client(who)
        {
            self.leave(kind);
            return admitted;
        }
        kind
    }

    /// Converts another node's connection into a watcher, regardless of the policy for clients. Watchers that are not
    /// members are evicted for members.
    ///
    /// Returns `None` if there are too many watchers already.
    pub(super) fn watch(&mut self, who: Incoming, kind: ConnectionKind) -> Option<ConnectionKind> {
        let slot = self.displaced.acquire(&self.watchers, who.network(), Holder::PollThread(who.conn)).ok()?;
        if self.members.include(who.address) {
            self.watchers.lock().note_login(slot, true);
        }
        self.leave(kind);
        Some(ConnectionKind::Watcher(slot))
    }

    /// Records whether an account is logged in on a client's connection.
    pub(super) fn note_login(&mut self, kind: ConnectionKind, logged_in: bool) {
        if let ConnectionKind::Client(slot) = kind {
            self.clients.lock().note_login(slot, logged_in);
        }
    }

    /// Prepares a connection for its `handler`, which serves it or reports the returned refusal. The connection keeps
    /// its slot, and an HTTP client also needs one for its version of HTTP.
    pub(super) fn hand_over(
        &mut self,
        who: Incoming,
        kind: ConnectionKind,
        handler: Handler,
    ) -> (HeldSlots, Option<Refusal>) {
        let notice = Arc::new(Notify::new());
        let holder = || Holder::Task(notice.clone());
        let (pool, slot, counter, mut refusal) = match kind {
            ConnectionKind::Client(slot) => {
                self.client_count -= 1;
                (&self.clients, slot, Some(self.grpc_clients.clone()), None)
            }
            ConnectionKind::Refused(refusal, slot) => {
                self.refused_count -= 1;
                (&self.refused, slot, None, Some(refusal))
            }
            // The input of a watcher is discarded, so a watcher is never handed over.
            ConnectionKind::Watcher(slot) => (&self.watchers, slot, None, Some(Refusal::Capacity)),
        };
        pool.lock().hand_over(slot, holder());
        let mut held = vec![(pool.clone(), slot)];
        let http_pool = match handler {
            Handler::Http1 => Some(&self.http1),
            Handler::Http2 => Some(&self.http2),
            Handler::Boards => None,
        };
        if let (Some(pool), None) = (http_pool, refusal) {
            match self.displaced.acquire(pool, who.network(), holder()) {
                Ok(slot) => held.push((pool.clone(), slot)),
                // Only gRPC connections log in, so only their pool can be without a connection to evict.
                Err(Full) => refusal = Some(Refusal::Channels),
            }
        }
        (HeldSlots::new(held, notice, counter), refusal)
    }

    /// Releases the slot of a closed connection.
    pub(super) fn leave(&mut self, kind: ConnectionKind) {
        match kind {
            ConnectionKind::Client(slot) => {
                self.client_count -= 1;
                self.clients.lock().leave(slot);
            }
            ConnectionKind::Watcher(slot) => self.watchers.lock().leave(slot),
            ConnectionKind::Refused(_, slot) => {
                self.refused_count -= 1;
                self.refused.lock().leave(slot);
            }
        }
    }

    fn admit_client(&mut self, who: Incoming) -> Result<ConnectionKind, Full> {
        let slot = self.displaced.acquire(&self.clients, who.network(), Holder::PollThread(who.conn))?;
        self.client_count += 1;
        Ok(ConnectionKind::Client(slot))
    }

    fn refuse(&mut self, who: Incoming, refusal: Refusal) -> Result<ConnectionKind, Full> {
        self.refusals += 1;
        let (slot, displaced) = self.refused.lock().take(who.network(), Holder::PollThread(who.conn))?;
        self.displaced.end(displaced);
        self.refused_count += 1;
        Ok(ConnectionKind::Refused(refusal, slot))
    }
}

/// Reaction to a failed `accept`.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum AfterError {
    /// No connection waits. The next readiness event reports new ones.
    Drained,
    /// Only that connection has failed, and the next one may succeed.
    Next,
    /// The process or the system has no descriptors or memory left. Another attempt at once would spin, because the
    /// connection still waits.
    Backoff,
}

/// Returns the reaction to an error of `accept`.
pub(super) fn after_accept_error(error: &io::Error) -> AfterError {
    match error.kind() {
        io::ErrorKind::WouldBlock => AfterError::Drained,
        io::ErrorKind::Interrupted | io::ErrorKind::ConnectionAborted => AfterError::Next,
        _ => match error.raw_os_error().map(Errno::from_raw_os_error) {
            // Linux reports errors of the waiting connection by `accept`. The manual, accept(2), recommends trying the
            // next one.
            Some(
                Errno::PROTO
                | Errno::NETDOWN
                | Errno::NOPROTOOPT
                | Errno::HOSTDOWN
                | Errno::HOSTUNREACH
                | Errno::OPNOTSUPP
                | Errno::NETUNREACH,
            ) => AfterError::Next,
            #[cfg(target_os = "linux")]
            Some(Errno::NONET) => AfterError::Next,
            _ => AfterError::Backoff,
        },
    }
}

/// Enables TCP keep-alive to detect dead clients, such as a closed laptop or a pulled cable, and bounds the kernel send
/// buffer. Accepted connections inherit the settings of the listening socket.
///
/// Also raises the listen backlog above the standard library's 128. After a failover all clients of a node arrive at
/// once, and one that finds the backlog full retries only after a second.
///
/// # Errors
/// The error of the system. Dead clients then keep their slots until data is sent to them.
pub(super) fn set_options(listener: &TcpListener) -> io::Result<()> {
    // A second `listen` on the same socket only changes the backlog.
    rustix::net::listen(listener, ACCEPT_QUEUE)?;
    sockopt::set_socket_send_buffer_size(listener, CLIENT_SEND_BUFFER_BYTES)?;
    sockopt::set_socket_keepalive(listener, true)?;
    sockopt::set_tcp_keepidle(listener, CLIENT_KEEP_ALIVE)?;
    sockopt::set_tcp_keepintvl(listener, CLIENT_KEEP_ALIVE_INTERVAL)?;
    #[cfg(target_os = "linux")]
    sockopt::set_tcp_user_timeout(listener, node_base::limits::CLIENT_DEAD_AFTER.as_millis() as u32)?;
    Ok(())
}

/// Raises the soft limit of open files to the hard one, because every client needs a descriptor. The usual soft limit
/// of 1024 exists for `select`, which this process does not use.
///
/// Returns the limit that applies now, or `None` for no limit.
pub(super) fn raise_file_limit() -> Option<u64> {
    let limit = getrlimit(Resource::Nofile);
    // macOS reports no hard limit, and may refuse a soft one above `OPEN_MAX` (`setrlimit(2)`).
    let wanted = limit.maximum.unwrap_or(10_240);
    if limit.current.is_some_and(|current| current < wanted) {
        let raised = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), ..limit });
        if let Err(error) = raised {
            tracing::warn!(%error, "cannot raise the open-file limit");
        }
    }
    getrlimit(Resource::Nofile).current
}

/// Returns how many of the `wanted` clients fit into the limit of open files, beside all other files of the process.
/// Further clients are refused with a reason, and do not wait for a descriptor that never becomes free.
pub(super) fn clients_within(file_limit: Option<u64>, wanted: usize) -> usize {
    let Some(limit) = file_limit.and_then(|limit| usize::try_from(limit).ok()) else { return wanted };
    wanted.min(limit.saturating_sub(FILES_RESERVED + REFUSED_WAITING_MAX).max(1))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::net::Ipv4Addr;
    use std::task::{Context, Waker};

    use super::*;

    const HERE: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));
    const THERE: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 2));

    /// An [`Admission`] that assigns ids to new connections.
    struct Fixture {
        admission: Admission,
        next: u32,
    }

    impl Fixture {
        fn new(plaintext: Plaintext, max_clients: usize) -> Fixture {
            let members = Members::new(|address| address == THERE);
            let config = Config { plaintext, max_clients, members, ..crate::transport::tests::config() };
            Fixture { admission: Admission::new(&config, Arc::default()), next: 0 }
        }

        fn enter(&mut self, address: IpAddr) -> (Incoming, ConnectionKind) {
            let who = Incoming { conn: ConnId { slot: self.next, generation: 0 }, address };
            self.next += 1;
            (who, self.admission.enter(who).expect("a slot for refused connections is always available"))
        }

        fn displaced(&mut self) -> Vec<u32> {
            std::iter::from_fn(|| self.admission.displaced.to_close.pop()).map(|conn| conn.slot).collect()
        }
    }

    fn refusal(kind: ConnectionKind) -> Option<Refusal> {
        if let ConnectionKind::Refused(refusal, _) = kind { Some(refusal) } else { None }
    }

    #[test]
    fn plaintext_policy_depends_on_connection_security() {
        let check = |plaintext, security, expected| {
            let mut fixture = Fixture::new(plaintext, 9);
            let (who, kind) = fixture.enter(HERE);
            let decided = fixture.admission.decide(who, kind, security).unwrap();
            assert_eq!(refusal(decided), expected, "{plaintext:?} {security:?}");
            assert_eq!(fixture.admission.client_count, usize::from(expected.is_none()));
            assert_eq!(fixture.admission.refusals, u64::from(expected.is_some()));
        };
        check(Plaintext::Loopback, Security::Loopback, None);
        check(Plaintext::Loopback, Security::Plain, Some(Refusal::PlaintextRemote));
        check(Plaintext::Any, Security::Loopback, None);
        check(Plaintext::Any, Security::Plain, None);
        check(Plaintext::Off, Security::Loopback, Some(Refusal::PlaintextOff));
        check(Plaintext::Off, Security::Plain, Some(Refusal::PlaintextOff));
        for plaintext in [Plaintext::Loopback, Plaintext::Any, Plaintext::Off] {
            check(plaintext, Security::Tls, None);
        }
    }

    #[test]
    fn watchers_use_no_client_slots_and_members_evict_non_members() {
        let mut fixture = Fixture::new(Plaintext::Loopback, 1);
        let mut watch = |from| {
            let (who, kind) = fixture.enter(from);
            let watcher = fixture.admission.watch(who, kind);
            assert_eq!(fixture.admission.client_count, usize::from(watcher.is_none()));
            (watcher, fixture.displaced())
        };
        for _ in 0..WATCHERS_MAX {
            assert_matches!(watch(HERE), (Some(ConnectionKind::Watcher(_)), gone) if gone.is_empty());
        }
        for place in 0..WATCHERS_MAX as u32 {
            assert_matches!(watch(THERE), (Some(_), gone) if gone == [place], "a member is let in");
        }
        assert_eq!(watch(HERE).1.len(), 1, "more than the share of one machine");
        assert_eq!(watch(THERE).1.len(), 1, "a non-member is evicted again");
        assert!(watch(THERE).0.is_none(), "no connection is left to evict");
    }

    #[test]
    fn refused_connection_releases_its_client_slot() {
        let mut fixture = Fixture::new(Plaintext::Loopback, 1);
        for number in 0..2 * REFUSED_WAITING_MAX {
            let (who, anonymous) = fixture.enter(HERE);
            let decided = fixture.admission.decide(who, anonymous, Security::Plain).unwrap();
            assert_eq!((refusal(decided), fixture.admission.client_count), (Some(Refusal::PlaintextRemote), 0));
            // The oldest refused connection is evicted.
            let gone = number.checked_sub(REFUSED_WAITING_MAX).map(|first| first as u32);
            assert_eq!(fixture.displaced(), Vec::from_iter(gone));
        }
        assert_eq!(fixture.admission.displaced.count, 0, "they were refused, and are counted there");
    }

    #[test]
    fn waiting_connection_gets_a_freed_slot() {
        let mut fixture = Fixture::new(Plaintext::Loopback, 1);
        let (_, first) = fixture.enter(HERE);
        fixture.admission.note_login(first, true);
        let (who, second) = fixture.enter(HERE);
        assert_eq!(refusal(second), Some(Refusal::Capacity));
        assert_eq!(fixture.admission.decide(who, second, Security::Tls), Some(second));
        let refused = fixture.admission.decide(who, second, Security::Plain).unwrap();
        assert_eq!(refusal(refused), Some(Refusal::PlaintextRemote), "the reason that stays");
        fixture.admission.leave(first);
        let second = fixture.admission.decide(who, refused, Security::Tls).unwrap();
        assert_eq!((refusal(second), fixture.admission.client_count), (None, 1));
        fixture.admission.leave(second);
        assert!(fixture.admission.has_only_watchers());
    }

    #[test]
    fn handed_over_connections_can_be_evicted() {
        let mut fixture = Fixture::new(Plaintext::Loopback, 2);
        let (who, kind) = fixture.enter(HERE);
        let (channel, refusal) = fixture.admission.hand_over(who, kind, Handler::Http2);
        assert_eq!((refusal, fixture.admission.client_count), (None, 0));
        let (_, known) = fixture.enter(HERE);
        fixture.admission.note_login(known, true);
        let mut displaced = Box::pin(channel.displaced());
        let mut look = || displaced.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready();
        assert!(!look());
        fixture.enter(THERE);
        assert!(look() && fixture.displaced().is_empty());
        drop(displaced);
        drop(channel);
        assert_eq!(fixture.admission.displaced.count, 1);
        fixture.enter(THERE);
        assert_eq!(fixture.displaced(), [2], "its slot was reassigned once");
    }

    #[test]
    fn accept_errors_never_spin() {
        let check = |error: Errno, expected| assert_eq!(after_accept_error(&error.into()), expected, "{error:?}");
        check(Errno::WOULDBLOCK, AfterError::Drained);
        check(Errno::CONNABORTED, AfterError::Next);
        check(Errno::HOSTUNREACH, AfterError::Next);
        for error in [Errno::MFILE, Errno::NFILE, Errno::NOBUFS, Errno::NOMEM, Errno::BADF] {
            check(error, AfterError::Backoff);
        }
    }

    #[test]
    fn raises_the_file_limit_to_the_hard_limit() {
        assert_eq!(raise_file_limit(), getrlimit(Resource::Nofile).maximum);
    }

    #[test]
    fn connection_limit_reserves_file_descriptors() {
        let others = FILES_RESERVED + REFUSED_WAITING_MAX;
        let check = |limit: Option<usize>, wanted, expected| {
            assert_eq!(clients_within(limit.map(|limit| limit as u64), wanted), expected, "{limit:?} {wanted}");
        };
        check(None, 10_000, 10_000);
        check(Some(others + 100), 100, 100);
        check(Some(others + 100), 101, 100);
        check(Some(3), 100, 1);
    }
}
