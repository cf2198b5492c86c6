//! Authenticated QUIC links between the nodes of a cluster. Only this module uses quinn.
//!
//! A link is a QUIC connection on which both sides have proven their keys and exchanged a hello. Each node dials every
//! other one, so each pair has two links. Requests use the link that their sender dialled.
//!
//! * [`peer`]: the link to one peer, redialled in the background. Each lane has its own stream, so a snapshot never
//!   delays a heartbeat.
//! * [`dial`]: name resolution and staggered connection attempts.
//! * [`address_book`]: the address book, with alternatives to a member's listed address.
//! * [`connection`], [`dialler`]: shared connection settings, and the client side.
//! * [`endpoint`]: the UDP socket, incoming connections and their streams.
//! * [`handshakes`]: the limit on unauthenticated connections.
//! * [`link_stats`], [`congestion`]: link statistics and congestion control.
//! * [`incarnations`]: the incarnation at the other end of each link, and clone detection.
//! * [`release`]: refuses members that run another release.
//! * [`join_client`], [`probe`]: the join request, and the reachability check before the join code is consumed.
//! * [`discovery`]: asks the servers with the same cluster secret for their state, and for a join code.
//! * [`responder`]: the endpoint of a node that is not a member yet.
//! * [`fork_probe`]: finds servers of this cluster that serve a different history.
//! * [`frame`]: length-prefixed frames.
//!
//! Requests are opaque here, except for hello, join, discovery, heartbeat and the fork probe.

mod address_book;
mod congestion;
mod connection;
pub mod dial;
mod dialler;
pub mod discovery;
pub mod endpoint;
pub mod fork_probe;
pub mod frame;
mod handshakes;
pub mod incarnations;
pub mod join_client;
pub mod link_stats;
pub mod peer;
pub mod probe;
pub mod release;
pub mod responder;
