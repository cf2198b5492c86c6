//! Failover and reconnect backoff: chooses which node to connect to next, and when.
//!
//! ```text
//!            next: an address            succeeded             failed, long after
//!  (choosing) ───────────────▶ (trying) ───────────▶ (in use) ────────────────────▶ (choosing: others first)
//!      ▲                          │ failed               │ failed, soon after
//!      └──────────────────────────┴──────────────────────┘
//! ```
//!
//! Nodes are tried in rounds, each known address once and without delay. After a round without success the client backs
//! off for a random time, up to a bound that doubles from [`RECONNECT_MS_MIN`] to [`RECONNECT_MS_MAX`]. The jitter
//! keeps clients that lost the same node from reconnecting at the same moment.
//!
//! A round begins with the node that worked last. Directly after losing it, that node comes last instead, because the
//! others are more likely to be up. The others follow round-robin. After such a loss the rotation starts at a random
//! position, so that the clients of a dead node spread over the rest.
//!
//! Addresses come from the user, and from the `welcome` and `nodes` messages. A newer list from a node replaces the
//! older one.

use heapless::{String, Vec};

use crate::limits::{ADDRESS_BYTES_MAX, CANDIDATES_MAX, RECONNECT_MS_MAX, RECONNECT_MS_MIN};
use crate::time::Millis;
use crate::v2::item::Node;

/// Up to `COUNT` addresses of nodes, each of up to `BYTES` bytes.
#[derive(Debug, Clone)]
pub struct Candidates<const COUNT: usize = CANDIDATES_MAX, const BYTES: usize = ADDRESS_BYTES_MAX> {
    known: Vec<Candidate<BYTES>, COUNT>,
    /// Index of the address that is tried or in use.
    current: Option<usize>,
    /// Time since which the address is in use.
    good_since: Option<Millis>,
    /// Index of the address that worked last.
    last_good: Option<usize>,
    /// Index after the address that was tried last; `None` if it is still to be chosen at random.
    ring: Option<usize>,
    /// Whether the address that worked last comes last in this round.
    avoid_last_good: bool,
    /// Number of rounds without success.
    rounds: u32,
    wait_until: Option<Millis>,
}

#[derive(Debug, Clone)]
struct Candidate<const BYTES: usize> {
    address: String<BYTES>,
    /// Whether the user gave the address, so that no node can remove it.
    given: bool,
    tried: bool,
}

/// Next step of a client without a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next<'c> {
    /// Connect to this address, then call [`Candidates::succeeded`] or [`Candidates::failed`].
    Try(&'c str),
    /// Do nothing before this moment.
    WaitUntil(Millis),
    /// Give up, because no address is known.
    NoAddresses,
}

/// Reason why an address is not accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// The address is empty, or has a space or control character.
    #[error("invalid address: it is empty or contains white space")]
    NoAddress,
    /// The address exceeds the maximum length.
    #[error("the address is too long")]
    TooLong,
    /// The list of addresses is full.
    #[error("too many addresses")]
    Full,
}

impl<const COUNT: usize, const BYTES: usize> Default for Candidates<COUNT, BYTES> {
    fn default() -> Self {
        Self::new()
    }
}

impl<const COUNT: usize, const BYTES: usize> Candidates<COUNT, BYTES> {
    /// Makes an empty list of addresses.
    #[must_use]
    pub const fn new() -> Self {
        Self {
            known: Vec::new(),
            current: None,
            good_since: None,
            last_good: None,
            ring: Some(0),
            avoid_last_good: false,
            rounds: 0,
            wait_until: None,
        }
    }

    // ---- getters -------------------------------------------------------------------------------------------

    /// Returns all known addresses.
    pub fn addresses(&self) -> impl Iterator<Item = &str> {
        self.known.iter().map(|candidate| candidate.address.as_str())
    }

    /// Returns the address that is tried or in use.
    #[must_use]
    pub fn current(&self) -> Option<&str> {
        self.current.map(|at| self.known[at].address.as_str())
    }

    /// Returns the address that worked last, which is worth keeping for the next start.
    #[must_use]
    pub fn last_good(&self) -> Option<&str> {
        self.last_good.map(|at| self.known[at].address.as_str())
    }

    // ---- inputs --------------------------------------------------------------------------------------------

    /// Adds an address that the user gave. The first one added is tried first.
    ///
    /// # Errors
    /// Fails if the text is not an address, or if the list is full.
    pub fn add(&mut self, address: &str) -> Result<(), AddressError> {
        if let Some(candidate) = self.known.iter_mut().find(|candidate| candidate.address == address) {
            candidate.given = true;
            return Ok(());
        }
        self.push(address, true)
    }

    /// Takes a node's list of all nodes. Addresses from older lists that are missing in it are removed, except the one
    /// in use and the one that worked last. Addresses that are invalid or do not fit are skipped.
    pub fn learn(&mut self, nodes: &[Node<'_>]) {
        let listed = |address: &str| nodes.iter().any(|node| node.address == address);
        for at in (0..self.known.len()).rev() {
            let Candidate { address, given, .. } = &self.known[at];
            if !given && !listed(address) && self.current != Some(at) && self.last_good != Some(at) {
                self.remove(at);
            }
        }
        for node in nodes {
            if !self.addresses().any(|known| known == node.address) {
                let _left_out = self.push(node.address, false);
            }
        }
    }

    /// Reports that the current address works: its node has answered the hello.
    pub fn succeeded(&mut self, now: Millis) {
        self.last_good = self.current;
        self.good_since = Some(now);
    }

    /// Reports that the connection to the current address failed or was lost.
    pub fn failed(&mut self, now: Millis) {
        self.ended(now, RECONNECT_MS_MAX);
    }

    /// Reports that the node at the current address is shutting down and has told its clients to go elsewhere. That
    /// does not count as a failure, unless it happens repeatedly.
    pub fn redirected(&mut self, now: Millis) {
        self.ended(now, RECONNECT_MS_MIN);
    }

    /// Begins a new round with this address, if it is known. The caller has no connection.
    pub fn prefer(&mut self, address: &str) {
        if let Some(at) = self.known.iter().position(|candidate| candidate.address == address) {
            self.last_good = Some(at);
            self.wait_until = None;
            self.begin_round();
        }
    }

    /// Handles the end of a connection. One that has lasted for `enough_ms` was a success.
    fn ended(&mut self, now: Millis, enough_ms: u64) {
        let Some(lost) = self.current.take() else { return };
        let lasted = self.good_since.take().is_some_and(|since| now.since(since) >= enough_ms);
        if lasted {
            self.begin_round();
            self.avoid_last_good = true;
            self.ring = None;
            self.rounds = 0;
        }
        // The address has been tried in this round. After a connection that lasted, it is tried again at the end of
        // a new round.
        self.known[lost].tried = !lasted;
    }

    // ---- outputs -------------------------------------------------------------------------------------------

    /// Returns the next step. `random` is any number, drawn afresh for each call. While an address is tried or in use,
    /// the step names that address again.
    pub fn next(&mut self, now: Millis, random: u64) -> Next<'_> {
        if let Some(at) = self.current {
            return Next::Try(&self.known[at].address);
        }
        if let Some(until) = self.wait_until {
            if now < until {
                return Next::WaitUntil(until);
            }
            self.wait_until = None;
            self.begin_round();
        }
        if self.known.is_empty() {
            return Next::NoAddresses;
        }
        let Some(at) = self.choose(random) else {
            let bound_ms = RECONNECT_MS_MIN.saturating_mul(1 << self.rounds.min(16)).min(RECONNECT_MS_MAX);
            self.rounds = self.rounds.saturating_add(1);
            let until = now.after(random % (bound_ms + 1));
            self.wait_until = Some(until);
            return Next::WaitUntil(until);
        };
        self.known[at].tried = true;
        self.current = Some(at);
        Next::Try(&self.known[at].address)
    }

    // ---- inside --------------------------------------------------------------------------------------------

    fn push(&mut self, address: &str, given: bool) -> Result<(), AddressError> {
        if address.is_empty() || address.contains(|letter: char| letter.is_whitespace() || letter.is_control()) {
            return Err(AddressError::NoAddress);
        }
        let address = String::try_from(address).map_err(|_| AddressError::TooLong)?;
        self.known.push(Candidate { address, given, tried: false }).map_err(|_| AddressError::Full)
    }

    fn remove(&mut self, at: usize) {
        self.known.remove(at);
        let moved = |place: usize| if place > at { place - 1 } else { place };
        self.current = self.current.map(moved);
        self.last_good = self.last_good.map(moved);
        self.ring = self.ring.map(moved);
    }

    fn begin_round(&mut self) {
        self.known.iter_mut().for_each(|candidate| candidate.tried = false);
        self.avoid_last_good = false;
    }

    /// Chooses the next address in this round; `None` at its end.
    fn choose(&mut self, random: u64) -> Option<usize> {
        let count = self.known.len();
        let good = self.last_good.filter(|&at| !self.known[at].tried);
        if let Some(at) = good
            && !self.avoid_last_good
        {
            return Some(at);
        }
        let start = self.ring.unwrap_or((random % count as u64) as usize);
        let other = (start..start + count)
            .map(|place| place % count)
            .find(|&at| !self.known[at].tried && self.last_good != Some(at));
        if let Some(at) = other {
            self.ring = Some(at + 1);
        }
        other.or(good)
    }
}

#[cfg(all(test, feature = "std"))]
mod tests {
    use super::*;

    type Few = Candidates<4, 16>;

    fn at(ms: u64) -> Millis {
        Millis::from_ms(ms)
    }

    fn known(addresses: &[&str]) -> Few {
        let mut candidates = Few::new();
        for address in addresses {
            candidates.add(address).expect("there is capacity");
        }
        candidates
    }

    /// Fails at `now` until a wait. Returns the addresses tried, in their order, and the end of the wait.
    fn round(candidates: &mut Few, now: Millis, random: u64) -> (std::string::String, u64) {
        let mut tried = std::string::String::new();
        loop {
            match candidates.next(now, random) {
                Next::Try(address) => tried.push_str(address),
                Next::WaitUntil(until) => return (tried, until.as_ms()),
                Next::NoAddresses => panic!("no known address"),
            }
            candidates.failed(now);
        }
    }

    #[test]
    fn each_round_tries_all_addresses_and_backoff_is_capped() {
        let mut candidates = known(&["a", "b", "c"]);
        let mut now = 0;
        for bound in [100, 200, 400, 800, 1600, 3200, 5000, 5000] {
            // This number draws the longest wait.
            let (tried, until) = round(&mut candidates, at(now), bound);
            assert_eq!((tried.as_str(), until), ("abc", now + bound));
            assert_eq!(candidates.next(at(until - 1), 0), Next::WaitUntil(at(until)), "one too early");
            now = until;
        }
        let (tried, until) = round(&mut candidates, at(now), 5001 * 7);
        assert_eq!((tried.as_str(), until), ("abc", now), "the shortest wait is none");
    }

    #[test]
    fn next_repeats_the_address_until_its_result_is_reported() {
        let mut candidates = known(&["a", "b"]);
        assert_eq!(candidates.next(at(0), 1), Next::Try("a"));
        assert_eq!(candidates.next(at(9), 2), Next::Try("a"));
        candidates.failed(at(9));
        candidates.failed(at(9));
        assert_eq!(candidates.next(at(9), 3), Next::Try("b"));
    }

    #[test]
    fn last_good_address_is_tried_first_except_after_losing_it() {
        let mut candidates = known(&["a", "b", "c"]);
        candidates.next(at(0), 0);
        candidates.failed(at(0));
        assert_eq!(candidates.next(at(0), 0), Next::Try("b"));
        candidates.succeeded(at(10));
        assert_eq!(candidates.last_good(), Some("b"));
        candidates.failed(at(10 + RECONNECT_MS_MAX));
        let (tried, until) = round(&mut candidates, at(20_000), 2);
        assert_eq!(tried, "cab", "the others first, from anywhere");
        let (tried, _) = round(&mut candidates, at(until), 0);
        assert_eq!(tried, "bca", "later the good one first, and the ring goes on");
    }

    #[test]
    fn short_lived_connection_counts_as_failed() {
        for (lasted_ms, tried_at_once) in [(RECONNECT_MS_MAX - 1, false), (RECONNECT_MS_MAX, true)] {
            let mut candidates = known(&["a"]);
            assert_eq!(candidates.next(at(0), 0), Next::Try("a"));
            candidates.succeeded(at(0));
            candidates.failed(at(lasted_ms));
            let next = candidates.next(at(lasted_ms), 50);
            let expected = if tried_at_once { Next::Try("a") } else { Next::WaitUntil(at(lasted_ms + 50)) };
            assert_eq!(next, expected);
        }
    }

    #[test]
    fn redirected_client_fails_over_without_backoff() {
        let mut candidates = known(&["a", "b"]);
        let mut now = 0;
        for expected in ["a", "b", "a", "b"] {
            assert_eq!(candidates.next(at(now), 0), Next::Try(expected));
            candidates.succeeded(at(now));
            now += RECONNECT_MS_MIN;
            candidates.redirected(at(now));
        }
        // Nodes that only redirect their clients are retried with backoff.
        for _ in 0..2 {
            candidates.next(at(now), 0);
            candidates.succeeded(at(now));
            candidates.redirected(at(now));
        }
        assert_eq!(candidates.next(at(now), 50), Next::WaitUntil(at(now + 50)));
    }

    #[test]
    fn a_newer_list_of_nodes_replaces_the_older_one() {
        let node = |address| Node { address, ..Node::default() };
        let mut candidates = known(&["given"]);
        candidates.learn(&[node("a"), node("b"), node(""), node("has space"), node("much.too.long:5555"), node("a")]);
        assert!(candidates.addresses().eq(["given", "a", "b"]));
        assert_eq!(candidates.next(at(0), 0), Next::Try("given"));
        candidates.failed(at(0));
        assert_eq!(candidates.next(at(0), 0), Next::Try("a"));
        candidates.learn(&[node("c"), node("d"), node("e")]);
        assert!(candidates.addresses().eq(["given", "a", "c", "d"]), "the current one stays, and one does not fit");
        assert_eq!(candidates.current(), Some("a"));
        candidates.succeeded(at(1));
        candidates.failed(at(2));
        candidates.learn(&[node("c")]);
        assert!(candidates.addresses().eq(["given", "a", "c"]), "the good one stays");
        assert_eq!(candidates.last_good(), Some("a"));
        assert_eq!(candidates.next(at(3), 0), Next::Try("c"));
        candidates.learn(&[]);
        assert!(candidates.addresses().eq(["given", "a", "c"]));
    }

    #[test]
    fn bad_addresses_and_too_many_are_refused() {
        let mut candidates = known(&["a", "b", "c"]);
        for (address, error) in [
            ("", AddressError::NoAddress),
            ("a b", AddressError::NoAddress),
            ("a\n", AddressError::NoAddress),
            ("12345678901234567", AddressError::TooLong),
        ] {
            assert_eq!(candidates.add(address), Err(error), "{address:?}");
        }
        assert_eq!(candidates.add("1234567890123456"), Ok(()));
        assert_eq!(candidates.add("a"), Ok(()), "known already");
        assert_eq!(candidates.add("d"), Err(AddressError::Full));
        assert_eq!(Few::new().next(at(0), 0), Next::NoAddresses);
    }

    #[test]
    fn handles_every_input_in_every_state() {
        let states: [fn(&mut Few); 5] = [
            |_| {},
            |candidates| assert_eq!(candidates.add("a"), Ok(())),
            |candidates| _ = (candidates.add("a"), candidates.next(at(0), 0)),
            |candidates| {
                let _ = (candidates.add("a"), candidates.next(at(0), 0));
                candidates.succeeded(at(1));
            },
            |candidates| {
                let _ = candidates.add("a");
                round(candidates, at(0), 7);
            },
        ];
        let inputs: [fn(&mut Few); 7] = [
            |candidates| assert_eq!(candidates.add("b"), Ok(())),
            |candidates| candidates.learn(&[Node { address: "c", ..Node::default() }]),
            |candidates| candidates.learn(&[]),
            |candidates| candidates.succeeded(at(5)),
            |candidates| candidates.failed(at(6)),
            |candidates| candidates.redirected(at(6)),
            |candidates| _ = candidates.next(at(u64::MAX), u64::MAX),
        ];
        for state in states {
            for first in inputs {
                for second in inputs {
                    let mut candidates = Few::new();
                    state(&mut candidates);
                    first(&mut candidates);
                    second(&mut candidates);
                    let nowhere = candidates.next(at(9), 3) == Next::NoAddresses;
                    assert_eq!(nowhere, candidates.addresses().next().is_none());
                }
            }
        }
    }
}
