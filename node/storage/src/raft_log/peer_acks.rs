//! The latest incarnation and the acknowledged index of every other member, for the rollback guard.
//!
//! A follower acknowledges an entry by confirming the append, and a leader by reporting it as committed. A member whose
//! data directory was replaced by an older copy no longer knows what it acknowledged. The others do, and report it in
//! the peer handshake (`node_consensus::raft::monitor::rollback_guard`).
//!
//! Each acknowledgement is recorded in memory immediately. The log thread persists them together with the commit index:
//! once every N fsyncs, and at least at a fixed interval. So no write waits for them.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use serde::{Deserialize, Serialize};
use wire::replication::entry::LogId;
use wire::replication::rpc::Incarnation;
use wire::replication::{decode, encode};

/// What is known about one member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberRecord {
    /// Latest incarnation of the member.
    pub incarnation: Incarnation,
    /// Last entry that the member has acknowledged as durable.
    pub acked: Option<LogId>,
    /// Cluster version of this incarnation.
    pub cluster_version: u16,
}

/// The records of the other members. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct PeerAcks(Arc<Mutex<Records>>);

#[derive(Debug, Default)]
struct Records {
    known: BTreeMap<u64, MemberRecord>,
    /// Whether the records differ from what is on disk.
    changed: bool,
}

impl Records {
    fn bytes(&mut self) -> Vec<u8> {
        self.changed = false;
        let rows: Vec<(u64, MemberRecord)> = self.known.iter().map(|(&node, &known)| (node, known)).collect();
        encode(&rows)
    }
}

impl PeerAcks {
    /// Decodes stored records.
    ///
    /// # Errors
    /// An error if the bytes do not decode.
    pub(crate) fn from_bytes(bytes: &[u8]) -> io::Result<Self> {
        let rows: Vec<(u64, MemberRecord)> = decode(bytes).map_err(io::Error::other)?;
        Ok(PeerAcks(Arc::new(Mutex::new(Records { known: rows.into_iter().collect(), changed: false }))))
    }

    /// The record of a member, if it has completed a peer handshake.
    pub fn known(&self, node: u64) -> Option<MemberRecord> {
        self.lock().known.get(&node).copied()
    }

    /// Records that a member has acknowledged everything up to `upto` as durable.
    pub fn record_ack(&self, node: u64, upto: LogId) {
        let mut records = self.lock();
        if let Some(known) = records.known.get_mut(&node)
            && known.acked < Some(upto)
        {
            known.acked = Some(upto);
            records.changed = true;
        }
    }

    /// Replaces the record of a member after a handshake. Returns all records encoded, which the caller must persist.
    pub fn insert(&self, node: u64, known: MemberRecord) -> Vec<u8> {
        let mut records = self.lock();
        records.known.insert(node, known);
        records.bytes()
    }

    /// Forgets the members that `keep` rejects.
    pub fn retain(&self, keep: impl Fn(u64) -> bool) {
        let mut records = self.lock();
        let before = records.known.len();
        records.known.retain(|&node, _| keep(node));
        records.changed |= records.known.len() != before;
    }

    /// The encoded records, if they have changed since they were last persisted. The caller must persist them.
    pub fn take_changed(&self) -> Option<Vec<u8>> {
        let mut records = self.lock();
        records.changed.then(|| records.bytes())
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Records> {
        self.0.lock().expect("nobody panics while holding this lock")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(term: u64, index: u64) -> LogId {
        LogId { term, node: 1, index }
    }

    #[test]
    fn acked_index_is_monotonic_and_persisted_once() {
        let peer_acks = PeerAcks::default();
        peer_acks.record_ack(7, at(1, 5));
        assert_eq!(peer_acks.known(7), None, "acks before the handshake are ignored");
        let incarnation = Incarnation { number: 1, id: [1; 16] };
        let bytes = peer_acks.insert(7, MemberRecord { incarnation, acked: None, cluster_version: 4 });
        assert_eq!(peer_acks.take_changed(), None);
        assert_eq!(PeerAcks::from_bytes(&bytes).unwrap().known(7), peer_acks.known(7));
        peer_acks.record_ack(7, at(2, 9));
        peer_acks.record_ack(7, at(1, 50));
        let bytes = peer_acks.take_changed().unwrap();
        assert_eq!(peer_acks.take_changed(), None);
        let read = PeerAcks::from_bytes(&bytes).unwrap();
        assert_eq!(read.known(7).unwrap().acked, Some(at(2, 9)));
        peer_acks.retain(|node| node != 7);
        assert!(peer_acks.take_changed().is_some());
        assert_eq!(peer_acks.known(7), None);
        PeerAcks::from_bytes(b"\x01\xff").unwrap_err();
    }
}
