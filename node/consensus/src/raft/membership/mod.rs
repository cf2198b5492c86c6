//! Admission and removal of members, their addresses and keys, and CA rotation.

pub(super) mod addresses;
pub(super) mod admission;
pub mod ca_rotation;
pub(super) mod changes;
pub mod join_codes;
pub(super) mod key_distribution;
pub mod keys;
pub mod removal;
