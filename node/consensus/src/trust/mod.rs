//! The cluster's PKI: keys, certificates, pins and TLS settings. This module depends on no other layer.
//!
//! Every node has a certificate from the cluster's CA with the cluster's name ([`certificate::cluster_name`]) and its
//! own ([`certificate::node_name`]). A node that dials another checks the latter, so a wrong address is detected at
//! once. Certificates contain no addresses, because those may change. A joining node has only a pin, the hash of the
//! CA's public key, and checks it before it sends anything.
//!
//! * [`fingerprint`]: hashes of public keys, which identify nodes and CAs.
//! * [`certificate`]: names in certificates, and issuer checks.
//! * [`ca`]: the cluster's certificate authority.
//! * [`cross_signature`]: cross-signatures between members.
//! * [`join_code`]: one-time join codes.
//! * [`chains`]: the certificates that a node presents.
//! * [`verifier`]: verifies the peer of a handshake.
//! * [`setup`]: rustls configuration for QUIC, TCP and gRPC.
//! * [`unverified`]: a TLS client that does not verify the server.
//! * [`web_ca`]: a separate, name-constrained CA for browsers.

pub mod ca;
pub mod certificate;
pub mod chains;
pub mod cluster_secret;
pub mod cross_signature;
pub mod fingerprint;
pub mod join_code;
pub mod setup;
pub mod unverified;
mod verifier;
pub mod web_ca;

pub use verifier::WRONG_SERVER;
