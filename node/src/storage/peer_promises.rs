//! Memory of the other members: their latest process, and the entries that they have promised to have on disk.
//!
//! A follower promises an entry when it acknowledges the append, and a leader when it reports the entry as committed. A
//! member whose data directory was replaced by an older copy has forgotten its promises. The others have not, and
//! report them when that member connects ([`crate::raft::introductions`]).
//!
//! Every promise is noted in memory at once. The log thread writes the promises with one flush in
//! [`FLUSHES_PER_COMMITTED`](crate::limits::FLUSHES_PER_COMMITTED), and at least every
//! [`HINTS_PAUSE`](crate::limits::HINTS_PAUSE). So no write waits for them.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use serde::{Deserialize, Serialize};
use wire::replication::entry::LogId;
use wire::replication::rpc::Life;
use wire::replication::{decode, encode};

/// Facts about one member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberRecord {
    /// Latest process of the member.
    pub life: Life,
    /// Last entry that the member has promised to have on disk.
    pub promised: Option<LogId>,
    /// Newest rule level that the member's latest process can apply.
    pub rule_level: u16,
}

/// The other members and their promises. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct Promises(Arc<Mutex<Book>>);

#[derive(Debug, Default)]
struct Book {
    known: BTreeMap<u64, MemberRecord>,
    /// Whether the book differs from what is on disk.
    changed: bool,
}

impl Book {
    fn bytes(&mut self) -> Vec<u8> {
        self.changed = false;
        let rows: Vec<(u64, MemberRecord)> = self.known.iter().map(|(&node, &known)| (node, known)).collect();
        encode(&rows)
    }
}

impl Promises {
    /// Decodes the promises that were stored.
    ///
    /// # Errors
    /// An error if the bytes do not decode.
    pub(super) fn from_bytes(bytes: &[u8]) -> io::Result<Self> {
        let rows: Vec<(u64, MemberRecord)> = decode(bytes).map_err(io::Error::other)?;
        Ok(Promises(Arc::new(Mutex::new(Book { known: rows.into_iter().collect(), changed: false }))))
    }

    /// The facts about a member, if it has introduced itself.
    pub fn known(&self, node: u64) -> Option<MemberRecord> {
        self.lock().known.get(&node).copied()
    }

    /// Notes that a member has promised to have everything up to `upto` on disk.
    pub fn promised(&self, node: u64, upto: LogId) {
        let mut book = self.lock();
        if let Some(known) = book.known.get_mut(&node)
            && known.promised < Some(upto)
        {
            known.promised = Some(upto);
            book.changed = true;
        }
    }

    /// Notes the latest process of a member. Returns the encoded promises of all members, which the caller must store.
    pub fn introduce(&self, node: u64, known: MemberRecord) -> Vec<u8> {
        let mut book = self.lock();
        book.known.insert(node, known);
        book.bytes()
    }

    /// Forgets the members that `keep` rejects.
    pub fn retain(&self, keep: impl Fn(u64) -> bool) {
        let mut book = self.lock();
        let before = book.known.len();
        book.known.retain(|&node, _| keep(node));
        book.changed |= book.known.len() != before;
    }

    /// The encoded promises, if they have changed since they were last stored. The caller must store them.
    pub fn take_changed(&self) -> Option<Vec<u8>> {
        let mut book = self.lock();
        book.changed.then(|| book.bytes())
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Book> {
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
    fn promises_only_grow_and_are_written_once() {
        let promises = Promises::default();
        promises.promised(7, at(1, 5));
        assert_eq!(promises.known(7), None, "nobody promises before it has introduced itself");
        let life = Life { incarnation: 1, id: [1; 16] };
        let bytes = promises.introduce(7, MemberRecord { life, promised: None, rule_level: 4 });
        assert_eq!(promises.take_changed(), None);
        assert_eq!(Promises::from_bytes(&bytes).unwrap().known(7), promises.known(7));
        promises.promised(7, at(2, 9));
        promises.promised(7, at(1, 50));
        let bytes = promises.take_changed().unwrap();
        assert_eq!(promises.take_changed(), None);
        let read = Promises::from_bytes(&bytes).unwrap();
        assert_eq!(read.known(7).unwrap().promised, Some(at(2, 9)));
        promises.retain(|node| node != 7);
        assert!(promises.take_changed().is_some());
        assert_eq!(promises.known(7), None);
        Promises::from_bytes(b"\x01\xff").unwrap_err();
    }
}
