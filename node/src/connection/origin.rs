//! Origin of a request: a client connection, and the network that it comes from.

use std::net::IpAddr;

use node_base::fairness::network::Network;

/// Id of one client connection, or of one gRPC call, in this process. No id is used again while anything may still
/// refer to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnId {
    /// Index in the transport's table of connections.
    pub slot: u32,
    /// Number that distinguishes the successive connections of one slot.
    pub generation: u32,
}

/// Bit that marks the slots of calls. The transport has no connections in this upper half.
const CALL_SLOTS: u32 = 1 << 31;

impl ConnId {
    /// The id of the call with this number. Ids repeat after 2⁶³ calls.
    pub fn of_call(number: u64) -> ConnId {
        ConnId { slot: CALL_SLOTS | (number >> 32) as u32, generation: number as u32 }
    }

    /// Whether the id belongs to a gRPC call and not to a connection of the transport.
    pub fn is_call(self) -> bool {
        self.slot & CALL_SLOTS != 0
    }
}

/// Origin of a request. Quotas are counted by network first, then by connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Origin {
    /// Subnet of the client's address, see [`Network`].
    pub network: Network,
    /// Connection that carries the request.
    pub connection: ConnKey,
}

/// One connection of a client, whichever thread serves it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConnKey {
    /// A connection of the transport.
    Socket(ConnId),
    /// An HTTP/2 connection by its number, with all calls on it.
    Channel(u64),
}

impl ConnKey {
    /// A number that no other connection has at the same time.
    pub fn number(self) -> u64 {
        match self {
            ConnKey::Socket(ConnId { slot, generation }) => u64::from(slot) << 32 | u64::from(generation),
            // The top bit keeps these numbers above all slots of sockets.
            ConnKey::Channel(number) => number | 1 << 63,
        }
    }
}

impl Origin {
    /// Origin of the node's own requests, which no client has caused.
    pub const NODE: Origin = Origin { network: Network::V4([0; 4]), connection: ConnKey::Channel(u64::MAX) };

    /// Origin of all requests on one connection of the transport.
    pub fn of_socket(conn: ConnId, address: IpAddr) -> Origin {
        Origin { network: address.into(), connection: ConnKey::Socket(conn) }
    }
}
