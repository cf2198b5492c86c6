//! I/O actions of a [`Dialler`](super::Dialler), and their errors.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use crate::link::{Address, Pin};
use crate::store::Identity;

/// Timeout for a DNS lookup, and again for each address until the node has answered the hello. A LAN needs 10 ms, a bad
/// radio link some hundreds. With several addresses, this is the longest wait before the next one is tried.
pub(super) const CONNECT_MS_MAX: u64 = 5_000;

/// Error for a server that does not accept the connection in time.
pub(super) const NO_ANSWER: &str = "no answer before the timeout";

/// Names a connection, a lookup or a fetch. A dialler never reuses one, and ignores those that it has given up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Id(u64);

/// Request for the IP addresses of a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lookup {
    id: Id,
    /// Host and port to resolve.
    pub address: Address,
    /// Whether to ask for the servers that announce this host by DNS-SD. They have their own ports.
    pub is_discovery: bool,
}

/// Answer to a [`Lookup`]: the host's IP addresses with their ports.
pub type Found = Result<Vec<Address>, ResolveError>;

/// Why a [`Lookup`] has no result.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ResolveError {
    /// The DNS server did not answer in time, or too many earlier lookups are still waiting for it.
    #[error("DNS lookup timed out")]
    TimedOut,
    /// The operating system could not resolve the name, or could not start the lookup.
    #[error(transparent)]
    System(Arc<io::Error>),
}

impl From<io::Error> for ResolveError {
    fn from(error: io::Error) -> Self {
        Self::System(Arc::new(error))
    }
}

/// Why an [`Action::Fetch`] did not yield the `/node.json` of a node of this cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum FetchError {
    /// The request failed or timed out. Browsers do not tell scripts why.
    #[error("it cannot be reached")]
    Unreachable,
    /// The response has this HTTP status, which is not one of success.
    #[error("HTTP status {0}")]
    Status(u16),
    /// The body is not a node's `/node.json`.
    #[error("unexpected answer: is this a Samira server?")]
    Malformed,
    /// The node belongs to another cluster than the one that this device is logged in to.
    #[error("it belongs to another cluster than this login: log out to use it")]
    OtherCluster,
}

/// I/O for the caller to start. None of it may block.
#[derive(Debug)]
pub enum Action {
    /// Resolve these names, and pass each answer to `handle_resolved`, however late. They may run one after the other.
    Resolve(Vec<Lookup>),
    /// Fetch `/node.json` from this address, and call `handle_fetched`. Only the dialler of a browser does this, and it
    /// resolves no names.
    Fetch(Id, Address),
    /// Open a connection, and call `handle_connected` or `handle_error`. [`Action::Close`] ends it in either case.
    Connect {
        /// Name of the new connection.
        id: Id,
        /// Literal IP address, an answer to [`Action::Resolve`], or any address in a browser.
        target: Address,
        /// Pin that the server's CA must have; `None` for a connection without TLS.
        pin: Option<Pin>,
        /// Cluster id that the server's certificate must have; `None` accepts any.
        cluster: Option<String>,
    },
    /// Send the bytes of a failover probe.
    Send(Id, Vec<u8>),
    /// Close a connection.
    Close(Id),
}

/// Layer at which a connection has failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorKind {
    /// The server is unreachable, or has closed the connection.
    Network,
    /// TLS has failed, for example because the server's CA does not have the pinned key.
    Tls,
    /// The server's CA has the pinned key, but its certificate names another cluster.
    OtherCluster,
}

/// Actions that the caller has not taken yet. One input adds at most a few for each address of the cluster.
#[derive(Debug, Default)]
pub(super) struct Actions {
    pub(super) queue: VecDeque<Action>,
    last_id: u64,
}

impl Actions {
    fn next_id(&mut self) -> Id {
        self.last_id += 1;
        Id(self.last_id)
    }

    pub(super) fn resolve(&mut self, addresses: impl IntoIterator<Item = Address>) -> Vec<Lookup> {
        let lookups: Vec<_> =
            addresses.into_iter().map(|address| Lookup { id: self.next_id(), address, is_discovery: false }).collect();
        if !lookups.is_empty() {
            self.queue.push_back(Action::Resolve(lookups.clone()));
        }
        lookups
    }

    pub(super) fn discover(&mut self, host: String) -> Lookup {
        let lookup = Lookup { id: self.next_id(), address: Address { host, port: 0 }, is_discovery: true };
        self.queue.push_back(Action::Resolve(vec![lookup.clone()]));
        lookup
    }

    pub(super) fn fetch(&mut self, address: Address) -> Id {
        let id = self.next_id();
        self.queue.push_back(Action::Fetch(id, address));
        id
    }

    /// Opens a connection that is verified with `link_pin`, or else with the profile's pin.
    pub(super) fn connect(&mut self, target: Address, link_pin: Option<Pin>, identity: &Identity) -> Id {
        let id = self.next_id();
        // Without an account the profile is not bound to a cluster yet, so any id is accepted.
        let cluster = (identity.device != 0 && !identity.cluster.is_empty()).then(|| identity.cluster.clone());
        self.queue.push_back(Action::Connect { id, target, pin: link_pin.or(identity.pin), cluster });
        id
    }

    pub(super) fn close(&mut self, id: Id) {
        self.queue.push_back(Action::Close(id));
    }
}
