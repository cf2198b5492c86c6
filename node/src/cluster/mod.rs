//! Membership as seen from one machine: founding a cluster, joining one, starting again.
//!
//! * [`identity`]: the data directory, with this node's identity, keys and certificates.
//! * [`rights`]: keeps other users out of that directory.
//! * `retention`: the `message-days` that an operator has confirmed.
//! * [`succession`]: the files of an authority that replaces another.
//! * [`export`]: the authority's certificate, for programs that know no pins.
//! * [`addresses`]: this node's own address, as the others are given it.
//! * [`healing`]: joining anew after a loss of data.
//! * [`fencing`]: the mark of a stale data directory, and the addresses to probe for a fork.
//! * [`begin`]: the three ways to become a running member, which are to found, to join and to start again.

use wire::replication::entry::Member;

pub mod addresses;
pub mod begin;
pub mod export;
pub mod fencing;
pub mod healing;
pub mod identity;
mod retention;
pub mod rights;
pub mod succession;

/// Whether a newcomer takes the place of a member.
///
/// It does at the same address, where two nodes cannot run. It does under the same name only if its operator chose the
/// name: host names repeat.
pub fn takes_place_of(newcomer: &Member, named: bool, member: &Member) -> bool {
    let same = newcomer.address == member.address || (named && newcomer.name == member.name);
    same && newcomer.id != member.id
}
