//! Sans-IO dialling and failover: connects an [`Engine`] to a node, and decides when to leave it for another.
//!
//! ```text
//! Idle ── next address ──▶ Resolving ──▶ Connecting (Happy Eyeballs) ───────────▶ Connected
//!  ▲                           │               │                                      │
//!  └───────────────────────────┴───────────────┴──────────────────────────────────────┘
//!              error, timeout, hang-up by the engine, or a better node
//! ```
//!
//! In a browser, `Probing` takes the place of `Resolving` (see `http_probe`).
//!
//! The order of the addresses and the backoff between rounds are those of [`wire::session::Candidates`].
//!
//! In each turn, the caller passes on the results of its I/O (`handle_*`), ends the engine's turn and sends its bytes
//! on [`Dialler::connection`], calls [`Dialler::handle_timeout`], and drains [`Dialler::poll_action`]. This order
//! handles a received reply before its timeout, and sends pending bytes before a close.

mod action;
mod dns_cache;
mod http_probe;
mod probe;
#[cfg(test)]
mod tests;

use std::{mem, vec};

use wire::session::candidates::Next;
use wire::time::Millis;

pub use self::action::{Action, ErrorKind, FetchError, Found, Id, Lookup, ResolveError};
use self::action::{Actions, CONNECT_MS_MAX, NO_ANSWER};
use self::dns_cache::{DnsCache, is_name};
pub use self::http_probe::PROBE_MS_MAX;
use self::http_probe::{Decision, HttpProbe, NodeInfo};
use self::probe::{Endpoint, FailoverProbe};
use crate::command::Command;
use crate::engine::{Engine, Now};
use crate::link::{Address, Pin};

/// Milliseconds to wait for DNS before the cached addresses of a name are tried. A working resolver is faster, and a
/// late answer is cached for the next attempt.
const CACHED_LOOKUP_MS_MAX: u64 = 500;

/// Milliseconds without a `welcome` after which the other nodes are probed. The attempt goes on meanwhile, so on a
/// high-latency link it still finishes first.
const SLOW_HANDSHAKE_MS: u64 = 1_000;

/// Milliseconds after which the next IP address of a name is tried beside the earlier ones (RFC 8305, section 5).
pub const ATTEMPT_DELAY_MS: u64 = 250;

/// Timeout of a search for the cluster on the local network, and the shortest interval between two.
const DISCOVERY_MS_MAX: u64 = 1_000;
const DISCOVERY_INTERVAL_MS: u64 = 20_000;

/// IP addresses of one name that are tried.
const ATTEMPTS_MAX: usize = 16;

/// Error for a server that accepts the connection and does not answer the `hello` in time.
const NO_WELCOME: &str = "no welcome from the node: is this a Samira server?";

/// Error for a client link that predates a CA rotation.
const OLD_LINK: &str = "the link and the server's certificate both predate a CA rotation. If the servers were \
                        restored from an old backup, run `samira-node ca rotate` there to get a working link";

/// Refusal of a link that leads to another cluster than the profile's.
const OTHER_CLUSTER: &str = "this profile belongs to another cluster than that link: choose another with --profile";

/// How the pin of the user's client link relates to the profile's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkPin {
    /// It is the profile's pin, or there is none.
    Same,
    /// It predates a CA rotation, so it is not used.
    Former,
    /// It is unknown to a profile that has an account. It is stored once a server proves to belong to the same cluster,
    /// which means that the CA was rotated.
    New(Pin),
}

/// Connection policy of one engine, which every call must pass.
#[derive(Debug)]
pub struct Dialler {
    phase: Phase,
    link_pin: LinkPin,
    cache: DnsCache,
    probe: FailoverProbe,
    /// Winner of the last probe, until the next attempt.
    probed: Option<Endpoint>,
    /// Time at which the latest connection attempt counts as slow; `None` once that has passed.
    slow_at: Option<Millis>,
    http_probe: HttpProbe,
    /// Whether the next attempt goes without the probes, which cost every node a TLS handshake.
    skips_probe: bool,
    /// Earliest time to look for the cluster again.
    discover_at: Millis,
    actions: Actions,
}

#[derive(Debug)]
enum Phase {
    /// The next address is tried as soon as the engine wants a connection.
    Idle,
    /// Every address has failed. The next round begins at this time.
    Backoff(Millis),
    /// A working connection has just ended.
    Lost,
    /// The client of a large site waits for its turn to reconnect; see [`Engine::reconnect_window_ms`].
    Jitter(Millis),
    Resolving {
        lookup: Lookup,
        deadline: Millis,
    },
    /// Every address has failed, and the cluster is looked for by multicast DNS.
    Discovering {
        lookup: Lookup,
        deadline: Millis,
    },
    /// The answers to the probes do not decide yet whether `address` is dialled.
    Probing {
        address: Address,
        deadline: Millis,
    },
    /// Some IP addresses of `name` are being tried, the latest from `since` on. The first to connect wins.
    Connecting {
        name: Address,
        attempts: Vec<(Id, Address)>,
        rest: vec::IntoIter<Address>,
        since: Millis,
        /// What a server has answered to an attempt. It explains more than the silence of another address.
        refusal: Option<String>,
    },
    /// The node must answer the `hello` by `deadline`.
    Connected {
        id: Id,
        deadline: Millis,
    },
    /// The link turned out to lead to another cluster, so no address is tried any more.
    Stopped,
}

impl Dialler {
    /// Creates a dialler. `dns_cache` is the last output of [`Dialler::poll_dns_cache`] for the profile, or empty.
    #[must_use]
    pub fn new(link_pin: LinkPin, dns_cache: &str) -> Self {
        let cache = DnsCache::load(dns_cache);
        let (probe, http_probe, actions) = Default::default();
        Self {
            phase: Phase::Idle,
            link_pin,
            cache,
            probe,
            probed: None,
            slow_at: None,
            discover_at: Millis::default(),
            http_probe,
            skips_probe: false,
            actions,
        }
    }

    /// Established connection that carries the engine's bytes.
    #[must_use]
    pub fn connection(&self) -> Option<Id> {
        if let Phase::Connected { id, .. } = self.phase { Some(id) } else { None }
    }

    // ---- inputs ------------------------------------------------------------------------------------------------

    /// Resets the backoff, so that the next attempt starts immediately.
    pub fn reset_backoff(&mut self, engine: &mut Engine) {
        if let Phase::Backoff(_) | Phase::Lost | Phase::Jitter(_) = self.phase {
            self.phase = Phase::Idle;
        }
        engine.end_grace();
        engine.reset_backoff();
    }

    /// Resets the backoff if the user waits for a connection. Call it before the engine gets the command.
    pub fn handle_command(&mut self, engine: &mut Engine, command: &Command) {
        if matches!(command, Command::ConnectNow | Command::Invitation(_) | Command::Challenge { .. })
            || command.is_login()
        {
            self.reset_backoff(engine);
        } else if let Phase::Jitter(until) = &mut self.phase
            && !matches!(command, Command::MarkRead { .. } | Command::Watch(_))
        {
            *until = Millis::default();
        }
    }

    /// Handles the answer to a lookup.
    pub fn handle_resolved(&mut self, engine: &mut Engine, lookup: &Lookup, found: Found, now: Now) {
        if matches!(&self.phase, Phase::Discovering { lookup: awaited, .. } if awaited == lookup) {
            self.phase = Phase::Idle;
            return engine.try_addresses(&found.unwrap_or_default());
        }
        if let Ok(found) = &found {
            self.cache.handle_answer(&lookup.address, found);
        }
        self.probe.handle_answer(engine, &mut self.actions, lookup, found.as_deref().unwrap_or_default());
        if matches!(&self.phase, Phase::Resolving { lookup: awaited, .. } if awaited == lookup) {
            self.connect(engine, lookup.address.clone(), found, now);
        }
    }

    /// Handles the end of a fetch, with the body of the response if it succeeded.
    pub fn handle_fetched(&mut self, engine: &mut Engine, id: Id, body: Result<Vec<u8>, FetchError>, now: Now) {
        let answer = body.and_then(|body| NodeInfo::parse(&body, engine));
        self.http_probe.handle_answer(engine, id, answer, self.connection().is_some());
        if let Phase::Probing { address, .. } = &self.phase {
            self.probe_first(engine, address.clone(), now);
        }
    }

    /// Handles the end of the TCP and TLS handshakes. `certified` is the cluster id in the server's certificate.
    pub fn handle_connected(
        &mut self,
        engine: &mut Engine,
        id: Id,
        encrypted: bool,
        certified: Option<&str>,
        now: Now,
    ) {
        self.probe.handle_connected(&mut self.actions, id, certified, now.monotonic);
        if let Phase::Connecting { name, attempts, since, .. } = &self.phase
            && let Some((_, target)) = attempts.iter().find(|(one, _)| *one == id)
        {
            attempts.iter().filter(|(other, _)| *other != id).for_each(|&(other, _)| self.actions.close(other));
            if let LinkPin::New(pin) = self.link_pin {
                engine.renew_pin(pin);
                self.link_pin = LinkPin::Same;
            }
            self.cache.handle_connected(name, target);
            engine.connected(encrypted, certified, now);
            self.phase = Phase::Connected { id, deadline: since.after(CONNECT_MS_MAX) };
        }
    }

    /// Takes all bytes out of `bytes`, which have arrived on a connection.
    pub fn handle_received(&mut self, engine: &mut Engine, id: Id, bytes: &mut Vec<u8>, now: Now) {
        if self.connection() == Some(id) {
            return engine.received(bytes, now);
        }
        self.probe.handle_received(&mut self.actions, id, bytes, &engine.identity().cluster, now.monotonic);
        bytes.clear();
    }

    /// Handles a connection that could not be established, or has ended. `why` is human-readable.
    pub fn handle_error(&mut self, engine: &mut Engine, id: Id, kind: ErrorKind, why: &str, now: Now) {
        self.probe.close(&mut self.actions, id);
        if self.connection() == Some(id) {
            self.hang_up(engine, Some(why), now);
        } else if let Phase::Connecting { attempts, .. } = &mut self.phase
            && let Some(at) = attempts.iter().position(|(one, _)| *one == id)
        {
            self.actions.close(attempts.remove(at).0);
            match (kind, self.link_pin) {
                (ErrorKind::Network, _) => self.connect_failed(engine, why, false, now),
                (ErrorKind::OtherCluster, LinkPin::New(_)) => {
                    self.give_up(Phase::Stopped);
                    engine.stopped(OTHER_CLUSTER, now);
                }
                (_, LinkPin::Former) => self.connect_failed(engine, OLD_LINK, true, now),
                (_, LinkPin::Same | LinkPin::New(_)) => self.connect_failed(engine, why, true, now),
            }
        }
    }

    /// Handles the deadlines that have passed. It may be called at any time.
    pub fn handle_timeout(&mut self, engine: &mut Engine, now: Now) {
        if self.probe.until.take_if(|until| now.monotonic >= *until).is_some() {
            self.probe.cancel(&mut self.actions);
        }
        self.slow_at.take_if(|at| now.monotonic >= engine.grace_until().max(*at));
        if self.deadline(engine).is_none_or(|deadline| now.monotonic < deadline) {
            return;
        }
        match &self.phase {
            Phase::Idle | Phase::Lost | Phase::Stopped => {}
            Phase::Jitter(_) => {
                self.phase = Phase::Idle;
                self.skips_probe = true;
            }
            Phase::Backoff(_) | Phase::Discovering { .. } => self.phase = Phase::Idle,
            Phase::Resolving { lookup, .. } => {
                self.connect(engine, lookup.address.clone(), Err(ResolveError::TimedOut), now);
            }
            Phase::Probing { address, .. } => self.probe_first(engine, address.clone(), now),
            Phase::Connecting { .. } => {
                if !self.try_next(engine, now) {
                    self.address_failed(engine, NO_ANSWER, now);
                }
            }
            Phase::Connected { .. } => self.hang_up(engine, Some(NO_WELCOME), now),
        }
    }

    // ---- outputs -----------------------------------------------------------------------------------------------

    /// Returns the next I/O to start. `random` returns a new number at each call, for the jitter.
    pub fn poll_action(&mut self, engine: &mut Engine, now: Now, random: impl Fn() -> u64) -> Option<Action> {
        self.hang_up(engine, None, now);
        if engine.in_browser() {
            self.probe_while_connected(engine, now);
        } else {
            self.fail_over_early(engine, now);
        }
        if let Phase::Lost = self.phase {
            let delay_ms = random().checked_rem(engine.reconnect_window_ms()).filter(|_| engine.is_only_listening());
            self.phase = delay_ms.map_or(Phase::Idle, |delay_ms| Phase::Jitter(now.monotonic.after(delay_ms)));
            if delay_ms.is_some() {
                let former = engine.candidates().last_good().unwrap_or_default().to_owned();
                engine.dialling(&former, now);
            }
        }
        while matches!(self.phase, Phase::Idle) && engine.wants_connection() && self.dial(engine, now, random()) {}
        if self.is_welcomed(engine) && !engine.in_browser() {
            // A name that fails here is looked up again when it is dialled.
            self.actions.resolve(self.cache.poll_prefetch(engine.candidates().addresses()));
        }
        self.actions.queue.pop_front()
    }

    /// Time at which [`Dialler::handle_timeout`] is due.
    #[must_use]
    pub fn poll_timeout(&self, engine: &Engine) -> Option<Millis> {
        let next_round = self.http_probe.next_round.filter(|_| engine.why_leave().is_some());
        let refresh = self.http_probe.refresh_at.filter(|_| self.is_welcomed(engine));
        let slow_at = self.slow_at.filter(|_| self.is_handshaking(engine)).map(|at| at.max(engine.grace_until()));
        [self.deadline(engine), self.probe.until, slow_at, next_round, refresh].into_iter().flatten().min()
    }

    /// Returns the DNS cache if it has changed, to be stored in the profile. Losing it does no harm.
    pub fn poll_dns_cache(&mut self, engine: &mut Engine) -> Option<String> {
        if self.is_welcomed(engine) { self.cache.poll_save(engine.candidates().addresses()) } else { None }
    }

    // ---- transitions -------------------------------------------------------------------------------------------

    fn deadline(&self, engine: &Engine) -> Option<Millis> {
        match self.phase {
            Phase::Idle | Phase::Lost | Phase::Stopped => None,
            Phase::Jitter(until) => Some(until),
            Phase::Backoff(until) => engine.wants_connection().then_some(until),
            Phase::Resolving { deadline, .. }
            | Phase::Discovering { deadline, .. }
            | Phase::Probing { deadline, .. } => Some(deadline),
            Phase::Connecting { since, ref rest, .. } if rest.len() > 0 => Some(since.after(ATTEMPT_DELAY_MS)),
            Phase::Connecting { since, .. } => Some(since.after(CONNECT_MS_MAX).max(engine.grace_until())),
            Phase::Connected { deadline, .. } => engine.is_greeting().then_some(deadline.max(engine.grace_until())),
        }
    }

    /// Whether a connection is being opened, or waits for the answer to its `hello`.
    fn is_handshaking(&self, engine: &Engine) -> bool {
        matches!(self.phase, Phase::Connecting { .. }) || self.connection().is_some() && engine.is_greeting()
    }

    /// Whether a node has answered the `hello`, and so has listed the cluster's addresses.
    fn is_welcomed(&self, engine: &Engine) -> bool {
        self.connection().is_some() && !engine.is_greeting()
    }

    /// Starts with the next address. Returns false if there is none to try now.
    fn dial(&mut self, engine: &mut Engine, now: Now, random: u64) -> bool {
        let text = match engine.candidates().next(now.monotonic, random) {
            Next::Try(address) => address.to_owned(),
            Next::WaitUntil(until) => {
                if let Some(name) = engine.local_name().filter(|_| now.monotonic >= self.discover_at) {
                    let lookup = self.actions.discover(name);
                    let deadline = now.monotonic.after(DISCOVERY_MS_MAX);
                    self.phase = Phase::Discovering { lookup, deadline };
                    self.discover_at = now.monotonic.after(DISCOVERY_INTERVAL_MS);
                    return false;
                }
                self.phase = Phase::Backoff(until);
                self.http_probe.cancel();
                engine.offline(until, now);
                return false;
            }
            Next::NoAddresses => {
                engine.stopped("no server is known: specify one with --connect", now);
                return false;
            }
        };
        engine.dialling(&text, now);
        let probed = self.probed.take().filter(|probed| probed.node == text);
        let skips_probe = mem::take(&mut self.skips_probe);
        match text.parse::<Address>() {
            Err(error) => self.address_failed(engine, &error.to_string(), now),
            Ok(address) if !engine.may_use(&address) => {
                self.address_failed(engine, "a remote server cannot be verified without a pin", now);
            }
            Ok(address) if engine.in_browser() && skips_probe => {
                self.connect(engine, address.clone(), Ok(vec![address]), now)
            }
            Ok(address) if engine.in_browser() => self.probe_first(engine, address, now),
            Ok(name) if is_name(&name) => {
                // DNS may list an unreachable address first, which would time out and cause the next failover.
                if let Some(probed) = probed {
                    self.connect(engine, name, Ok(vec![probed.ip]), now);
                    return true;
                }
                let timeout_ms = if self.cache.get(&name).is_empty() { CONNECT_MS_MAX } else { CACHED_LOOKUP_MS_MAX };
                let lookup = self.actions.resolve([name]).remove(0);
                self.phase = Phase::Resolving { lookup, deadline: now.monotonic.after(timeout_ms) };
            }
            Ok(ip) => self.connect(engine, ip.clone(), Ok(vec![ip]), now),
        }
        true
    }

    /// Dials `address`, skips it, or waits for more answers to the probes.
    fn probe_first(&mut self, engine: &mut Engine, address: Address, now: Now) {
        match self.http_probe.decide(engine, &mut self.actions, &address.to_string(), now.monotonic) {
            Decision::Dial => {
                self.http_probe.cancel();
                self.connect(engine, address.clone(), Ok(vec![address]), now);
            }
            Decision::Skip(why) => self.address_failed(engine, &why, now),
            Decision::Wait(deadline) => self.phase = Phase::Probing { address, deadline },
        }
    }

    /// Starts to try the IP addresses that DNS has `found` for `name` and then the last working one, or all cached ones
    /// if DNS has failed.
    fn connect(&mut self, engine: &mut Engine, name: Address, found: Found, now: Now) {
        let cached = self.cache.get(&name);
        let mut targets = match found {
            Err(error) if cached.is_empty() => return self.address_failed(engine, &error.to_string(), now),
            Err(_) => cached,
            Ok(mut found) => {
                found.extend(cached.into_iter().next().filter(|ip| !found.contains(ip)));
                found
            }
        };
        // Without a pin only this machine is trusted, whatever the DNS server answers.
        targets.retain(|target| engine.may_use(target));
        let rest = interleaved(targets, |target| target.host.contains(':')).into_iter();
        self.phase = Phase::Connecting { name, attempts: Vec::new(), rest, since: now.monotonic, refusal: None };
        if !self.try_next(engine, now) {
            self.address_failed(engine, "the host name has no usable address", now);
        }
    }

    /// Starts one more connection attempt. Returns false if no IP address is left.
    fn try_next(&mut self, engine: &Engine, now: Now) -> bool {
        let Phase::Connecting { attempts, rest, since, .. } = &mut self.phase else { return false };
        let Some(target) = rest.next() else { return false };
        let link_pin = if let LinkPin::New(pin) = self.link_pin { Some(pin) } else { None };
        attempts.push((self.actions.connect(target.clone(), link_pin, engine.identity()), target));
        *since = now.monotonic;
        self.slow_at = Some(now.monotonic.after(SLOW_HANDSHAKE_MS));
        true
    }

    fn connect_failed(&mut self, engine: &mut Engine, why: &str, from_server: bool, now: Now) {
        if let Phase::Connecting { refusal, .. } = &mut self.phase
            && from_server
        {
            *refusal = Some(why.to_owned());
        }
        self.try_next(engine, now);
        if matches!(&self.phase, Phase::Connecting { attempts, .. } if attempts.is_empty()) {
            self.address_failed(engine, why, now);
        }
    }

    /// Closes all connection attempts.
    fn give_up(&mut self, next: Phase) {
        if let Phase::Connecting { attempts, .. } = mem::replace(&mut self.phase, next) {
            attempts.into_iter().for_each(|(id, _)| self.actions.close(id));
        }
    }

    fn address_failed(&mut self, engine: &mut Engine, why: &str, now: Now) {
        let refusal = if let Phase::Connecting { refusal, .. } = &mut self.phase { refusal.take() } else { None };
        let why = refusal.as_deref().unwrap_or(why);
        let from_server = refusal.is_some();
        self.give_up(Phase::Idle);
        let address = engine.candidates().current().unwrap_or("the server").to_owned();
        engine.dial_failed(format!("{address}: {why}"), from_server, now);
    }

    /// Closes the connection if the engine or the caller has a reason. The engine's explains more, because it may come
    /// from the node.
    fn hang_up(&mut self, engine: &mut Engine, why: Option<&str>, now: Now) {
        if let Some(id) = self.connection()
            && let Some(why) = engine.wants_hangup().or(why.map(str::to_owned))
        {
            self.actions.close(id);
            self.phase = if engine.begins_outage() { Phase::Lost } else { Phase::Idle };
            self.http_probe.cancel();
            engine.lost(why, now);
        }
    }

    /// Keeps a browser's addresses current, and leaves a partitioned or silent node for one that knows a leader.
    fn probe_while_connected(&mut self, engine: &mut Engine, now: Now) {
        if self.is_welcomed(engine) {
            self.http_probe.poll_refresh(engine, &mut self.actions, now.monotonic);
            if let Some(better) = self.http_probe.poll_better(engine, &mut self.actions, now.monotonic) {
                self.hang_up(engine, engine.why_leave(), now);
                engine.candidates().prefer(&better);
            }
        }
    }

    /// Probes the other nodes while the current one is partitioned or silent, and leaves it for one that knows a leader.
    fn fail_over_early(&mut self, engine: &mut Engine, now: Now) {
        let is_slow = self.slow_at.is_none() && self.is_handshaking(engine);
        let Some(why) = engine.why_leave().or(is_slow.then_some(NO_ANSWER)) else {
            return self.probe.cancel(&mut self.actions);
        };
        if let Some(better) = self.probe.better.take() {
            if let Phase::Connecting { .. } = self.phase {
                self.address_failed(engine, why, now);
            } else {
                self.hang_up(engine, Some(why), now);
            }
            self.probe.cancel(&mut self.actions);
            engine.candidates().prefer(&better.node);
            self.probed = Some(better);
        } else if self.probe.until.is_none() {
            self.probe.start_round(engine, &self.cache, &mut self.actions, now.monotonic.after(CONNECT_MS_MAX));
        }
    }
}

/// The IP addresses to try: the resolver's first, and then the two families in turn (RFC 8305, section 4).
pub fn interleaved<T>(mut found: Vec<T>, is_ipv6: impl Fn(&T) -> bool) -> Vec<T> {
    let mut ordered = Vec::new();
    while !found.is_empty() && ordered.len() < ATTEMPTS_MAX {
        let last = ordered.last().map(&is_ipv6);
        ordered.push(found.remove(found.iter().position(|next| Some(is_ipv6(next)) != last).unwrap_or(0)));
    }
    ordered
}
