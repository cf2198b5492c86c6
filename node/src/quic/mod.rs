//! The owner of quinn: authenticated links between the nodes of a cluster.
//!
//! A link is a QUIC connection after both sides have proven their keys and exchanged a hello. Each node dials every
//! other one, so two links join each pair. Requests go over the link that the asking node has dialled.
//!
//! * [`peer`]: the link to one peer, redialled in the background, with a stream for each purpose so that a snapshot
//!   never delays a heartbeat.
//! * [`dial`]: look-up of names, and attempts at all their addresses.
//! * [`places`]: further addresses of members, beside the one in the list of members.
//! * [`connection`], [`dialler`]: common parts of all connections, and the side that dials.
//! * [`endpoint`]: the UDP socket, incoming connections and their streams.
//! * [`handshakes`]: bound on connections whose other end is not known yet.
//! * [`mod@line`], [`congestion`]: measurements of the line to a peer, and the bound on the bytes under way.
//! * [`lives`]: the process at the other end of each link, and the check for clones.
//! * [`join_client`], [`probe`]: a newcomer asks to be let in, and the leader dials it before its code is used up.
//! * [`fork_probe`]: finds servers of this cluster that serve a different history.
//! * [`frame`]: a `u32` length and that many bytes.
//!
//! The content of requests is not known here, with the exception of hello, join, heartbeat and the fork probe.

mod congestion;
mod connection;
pub mod dial;
mod dialler;
pub mod endpoint;
pub mod fork_probe;
pub mod frame;
mod handshakes;
pub mod join_client;
pub mod line;
pub mod lives;
pub mod peer;
mod places;
pub mod probe;
