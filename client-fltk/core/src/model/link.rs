//! Connection state, for display.

use serde::{Deserialize, Serialize};

use crate::link::Address;
use crate::link::{Origin, Pin};

/// Phase of the connection.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum LinkState {
    /// There is no address to connect to, or no account to log in to.
    #[default]
    Idle,
    /// An address is being tried.
    Connecting {
        /// Address that is tried, as `HOST:PORT`.
        address: String,
    },
    /// A node answers, and the user is logged in.
    Online,
    /// The user has to log in with user name and password.
    LogInNeeded {
        /// Reason for the login, human-readable.
        why: String,
    },
    /// No node answers, although all addresses were tried.
    Offline {
        /// Time of the next attempt, in Unix milliseconds.
        retry_ms: u64,
    },
    /// Further attempts would fail too until the user does something.
    Stopped {
        /// Explanation of what to do, human-readable.
        why: String,
    },
}

/// Time during which no node answers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// Beginning of the outage, in Unix milliseconds.
    pub since_ms: u64,
    /// Reason of the outage, human-readable; empty until the first attempt has failed.
    pub why: String,
}

/// State of the connection, and the node at its other end.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Link {
    /// Phase of the connection.
    pub state: LinkState,
    /// Id of the cluster; empty until a node has answered.
    #[serde(default)]
    pub cluster: String,
    /// Name of the node that answers, or answered last.
    pub node: String,
    /// Address of that node, as `HOST:PORT`.
    pub address: String,
    /// True if the connection uses TLS.
    pub encrypted: bool,
    /// Present outage, if no node answers. It lasts while the addresses are tried again one by one, because an attempt
    /// alone changes nothing for the user.
    pub outage: Option<Outage>,
    /// True if no majority answers. What is shown may be old then, and nothing can be written.
    pub stale: bool,
    /// True if a node has answered a login with `busy` during the present outage. The client keeps retrying.
    pub busy: bool,
    /// Pin of the cluster, for links that are passed on; `None` until a node has answered.
    pub pin: Option<Pin>,
    /// Where the cluster serves its page, for the same links.
    pub origin: Option<Origin>,
    /// True if a browser needs the cluster's root certificate for that page.
    pub needs_root: bool,
    /// The address for those links, if it replaces the members' own, as that of a load balancer does.
    pub shared_address: Option<Address>,
    /// Milliseconds by which the cluster's time is ahead of this device's clock; 0 until a node has answered.
    #[serde(default)]
    pub clock_offset_ms: i64,
}

impl Link {
    /// Whether the user is logged in at a node that reaches a majority.
    #[must_use]
    pub fn has_majority(&self) -> bool {
        self.state == LinkState::Online && !self.stale
    }

    /// Why no node answers, human-readable. `None`: a node does answer, or no attempt has ended yet.
    #[must_use]
    pub fn why(&self) -> Option<&str> {
        match &self.state {
            LinkState::Stopped { why } => Some(why),
            _ => self.outage.as_ref().map(|outage| &*outage.why).filter(|why| !why.is_empty()),
        }
    }
}
