//! All communication between the servers of a Samira cluster. This crate knows nothing about clients or configuration
//! files.
//!
//! * [`raft`]: consensus with openraft, proposals and reads, membership changes and failure detection.
//! * [`quic`]: the links between servers.
//! * [`trust`]: keys, certificates, pins and join codes.
//! * [`cluster`]: the identity of this server in its data directory.
//! * [`files`]: replication of attachments, beside the Raft log.
//!
//! docs/consensus.md describes the protocol.

pub mod cluster;
pub mod files;
pub mod quic;
pub mod raft;
pub mod trust;
