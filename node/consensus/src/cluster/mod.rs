//! What one machine stores about its membership of a cluster.
//!
//! * [`identity`]: the data directory, with this node's identity, keys and certificates.
//! * [`format`](mod@format): format version of that directory.
//! * [`permissions`]: permissions of that directory.
//! * [`ca_rotation`]: the files of a CA rotation.
//! * [`export`]: export of the CA certificate, for programs without pins.
//! * [`addresses`]: this node's advertised address.
//! * [`member_keys`]: the keys of the other members, for a rejoin.
//! * [`fencing`]: the marker of a stale data directory, and the addresses to probe for a fork.

use wire::replication::entry::Member;

pub mod addresses;
pub mod ca_rotation;
pub mod export;
pub mod fencing;
pub mod format;
pub mod identity;
pub mod member_keys;
pub mod passphrase;
pub mod permissions;

/// Whether a joining node replaces a member.
///
/// It does if it has the same address, because two nodes cannot share one. The same name counts only if the operator
/// chose it, because host names repeat.
pub fn takes_place_of(joiner: &Member, named: bool, member: &Member) -> bool {
    let same = joiner.address == member.address || (named && joiner.name == member.name);
    same && joiner.id != member.id
}
