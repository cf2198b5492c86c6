//! Test oracle: compares the replies that clients received with the database of every node.
//!
//! The nodes must be stopped. Their databases are read directly, so that no code under test is involved. These
//! invariants are checked on each node:
//!
//! * An acknowledged message is stored once, a refused one is not stored, and one with an unknown outcome is stored at
//!   most once.
//! * Message numbers in a conversation are 1, 2, 3 and so on, and no write was applied twice.
//! * The order of a conversation respects real time: a message acknowledged before another was sent comes first.
//! * Pipelined messages of one writer are stored in the order sent.
//! * A message with an acknowledged deletion is deleted. Any other deleted message had at least an attempt to delete
//!   it.
//!
//! All nodes hold the same rows, and nodes at the same applied index have the same state hash.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use rusqlite::{Connection, OpenFlags};

use crate::cluster::Node;
use crate::legacy_client::{Call, CallError};
use crate::{longest_gap, now};

/// Texts of a conversation that are not deleted, oldest first. The node may run, and shows its answered
/// writes to other processes after [`Node::status`].
///
/// # Panics
/// When the node's database cannot be read.
pub fn stored_texts(node: &Node, legacy_id: &str) -> Vec<String> {
    let path = node.dir.join("state.db");
    let db = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_ONLY).expect("a node has a state database");
    let sql = "SELECT text FROM messages JOIN conversations ON conversations.id = conversation
               WHERE legacy_id = ?1 AND deleted = 0 ORDER BY number";
    let mut statement = db.prepare(sql).expect("its tables are those of this version");
    let texts = statement.query_map([legacy_id], |row| row.get(0)).expect("it can be read");
    texts.collect::<Result<_, _>>().expect("it can be read")
}

/// Index of the oldest and of the newest entry in a node's log. The node may run, be frozen or be dead.
pub fn log_ends(dir: &Path) -> Option<(u64, u64)> {
    let log = Connection::open_with_flags(dir.join("log.db"), OpenFlags::SQLITE_OPEN_READ_ONLY).ok()?;
    let ends = |row: &rusqlite::Row<'_>| Ok((row.get::<_, Option<i64>>(0)?, row.get::<_, Option<i64>>(1)?));
    let (oldest, newest) =
        log.query_row("SELECT (SELECT min(idx) FROM entry), (SELECT max(idx) FROM entry)", [], ends).ok()?;
    Some((u64::try_from(oldest?).ok()?, u64::try_from(newest?).ok()?))
}

/// Outcome of a write, as its client knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteOutcome {
    /// The write was acknowledged.
    Stored,
    /// The write was refused and has certainly no effect.
    Refused,
    /// The client got no answer, or one that leaves the outcome open.
    Unknown,
}

impl WriteOutcome {
    /// Outcome that follows from the answer to a write.
    pub fn by<T>(answer: &Call<T>) -> Self {
        match answer {
            Ok(_) => WriteOutcome::Stored,
            Err(CallError::Io(_)) => WriteOutcome::Unknown,
            // The server answers so when the leader stopped answering after it had received the write.
            Err(CallError::Refused(text)) if text.contains("may or may not") => WriteOutcome::Unknown,
            Err(CallError::Refused(_)) => WriteOutcome::Refused,
        }
    }
}

/// A writer and the number of one of its messages. A writer's numbers rise.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SendOrder {
    /// Number of the writer, who uses one connection at a time.
    pub writer: usize,
    /// Number of the message, in the order of sending.
    pub number: u64,
}

/// An attempt to send a message.
#[derive(Debug, Clone)]
struct Attempt {
    began: Instant,
    ended: Instant,
    outcome: WriteOutcome,
    order: Option<SendOrder>,
}

/// Attempts to delete one message.
#[derive(Debug, Clone, Default)]
struct Deletion {
    text: String,
    /// Whether a deletion was acknowledged.
    done: bool,
    /// Number of attempts that may have an effect: all except those that were certainly refused.
    possible: usize,
}

/// Everything that clients tried to write, by text. No text is used twice.
#[derive(Debug, Default)]
pub struct Ledger {
    attempts: Mutex<HashMap<String, Attempt>>,
    /// Deletions by the message id that a legacy client sees.
    deletions: Mutex<BTreeMap<i64, Deletion>>,
}

impl Ledger {
    /// Sends a message with `send` and records the outcome.
    ///
    /// # Errors
    /// The error of `send`, unchanged.
    ///
    /// # Panics
    /// When the text was used before.
    pub fn record(&self, text: &str, send: impl FnOnce() -> Call<()>) -> Call<()> {
        let began = now();
        let result = send();
        self.keep(text, Attempt { began, ended: now(), outcome: WriteOutcome::by(&result), order: None });
        result
    }

    /// Records the outcome of a pipelined message. Must be called when the answer arrives.
    ///
    /// # Panics
    /// When the text was used before.
    pub fn note(&self, text: &str, order: SendOrder, began: Instant, outcome: WriteOutcome) {
        self.keep(text, Attempt { began, ended: now(), outcome, order: Some(order) });
    }

    fn keep(&self, text: &str, attempt: Attempt) {
        let mut attempts = self.attempts.lock().unwrap_or_else(PoisonError::into_inner);
        assert!(attempts.insert(text.into(), attempt).is_none(), "texts are unique");
    }

    /// Records that a client is about to delete these messages, each with its id and text.
    pub fn deletion_begins(&self, messages: &[(i64, &str)]) {
        let mut deletions = self.deletions.lock().unwrap_or_else(PoisonError::into_inner);
        for (id, text) in messages {
            let deletion = deletions.entry(*id).or_default();
            deletion.text = (*text).into();
            deletion.possible += 1;
        }
    }

    /// Records the outcome of that deletion.
    pub fn deletion_ends(&self, messages: &[(i64, &str)], outcome: WriteOutcome) {
        let mut deletions = self.deletions.lock().unwrap_or_else(PoisonError::into_inner);
        for (id, _) in messages {
            let deletion = deletions.entry(*id).or_default();
            match outcome {
                WriteOutcome::Stored => deletion.done = true,
                WriteOutcome::Refused => deletion.possible = deletion.possible.saturating_sub(1),
                WriteOutcome::Unknown => {}
            }
        }
    }

    /// Whether a deletion of this message may have happened.
    pub fn may_be_deleted(&self, id: i64) -> bool {
        let deletions = self.deletions.lock().unwrap_or_else(PoisonError::into_inner);
        deletions.get(&id).is_some_and(|deletion| deletion.possible > 0)
    }

    /// Number of messages with an acknowledged deletion.
    pub fn deleted(&self) -> usize {
        let deletions = self.deletions.lock().unwrap_or_else(PoisonError::into_inner);
        deletions.values().filter(|deletion| deletion.done).count()
    }

    /// Number of attempts with this outcome.
    pub fn count(&self, outcome: WriteOutcome) -> usize {
        let attempts = self.attempts.lock().unwrap_or_else(PoisonError::into_inner);
        attempts.values().filter(|attempt| attempt.outcome == outcome).count()
    }

    /// Longest time without an acknowledgement that began or ended after `fault`.
    ///
    /// # Panics
    /// When no message was acknowledged after `fault`.
    pub fn interruption(&self, fault: Instant) -> Duration {
        let attempts = self.attempts.lock().unwrap_or_else(PoisonError::into_inner);
        let stored = attempts.values().filter(|attempt| attempt.outcome == WriteOutcome::Stored);
        longest_gap(stored.map(|attempt| attempt.ended), fault).expect("messages were acknowledged after the fault")
    }

    /// Compares every node's database with this ledger, and with those of the other nodes.
    ///
    /// # Panics
    /// With the first difference.
    pub fn check(&self, nodes: &[Node]) {
        let attempts = self.attempts.lock().unwrap_or_else(PoisonError::into_inner);
        let deletions = self.deletions.lock().unwrap_or_else(PoisonError::into_inner);
        let mut replicas: Vec<_> = nodes.iter().map(|node| (node.name.as_str(), Replica::read(&node.dir))).collect();
        for (name, replica) in &mut replicas {
            replica.check_shape(name);
            replica.check_deletions(name, &deletions);
            replica.check_against(name, &attempts);
            replica.check_writers(name, &attempts);
        }
        for pair in replicas.windows(2) {
            let [(one, a), (other, b)] = pair else { continue };
            assert!(a.messages == b.messages, "{one} and {other} hold different messages");
            if a.applied == b.applied {
                assert_eq!(a.state_hash, b.state_hash, "{one} and {other} differ at the same entry");
            }
        }
    }
}

/// Checkpoints the write-ahead log of a database. The node must be stopped.
///
/// # Panics
/// When the database cannot be written.
pub fn checkpoint(database: &Path) {
    let result = Connection::open(database)
        .and_then(|connection| connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get::<_, i64>(0)));
    assert_eq!(result, Ok(0), "{} cannot be checkpointed", database.display());
}

/// A row of the table `messages`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct MessageRow {
    /// Id that legacy clients see: the stored one without the numbers that leaders have skipped (ADR 45).
    id: i64,
    conversation: i64,
    number: i64,
    sender: i64,
    deleted: bool,
    /// Device, epoch and sequence number of the write.
    write: (i64, i64, i64),
    /// Empty after the message is deleted.
    text: String,
}

/// Content of one node's state database.
struct Replica {
    /// All messages, sorted by conversation and number.
    messages: Vec<MessageRow>,
    /// Highest number in use, by conversation.
    last_numbers: BTreeMap<i64, i64>,
    applied: Option<Vec<u8>>,
    state_hash: Vec<u8>,
}

impl Replica {
    fn read(dir: &Path) -> Self {
        Self::try_read(&dir.join("state.db")).expect("a stopped node leaves a readable database")
    }

    fn try_read(path: &Path) -> rusqlite::Result<Self> {
        // The connection is not read-only, because SQLite may have to recover the write-ahead log after a kill.
        let database = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_WRITE)?;
        let check: String = database.query_row("PRAGMA integrity_check", [], |row| row.get(0))?;
        assert_eq!(check, "ok", "{} is damaged", path.display());
        let (applied, state_hash) =
            database.query_row("SELECT applied, state_hash FROM progress", [], |row| Ok((row.get(0)?, row.get(1)?)))?;
        let skipped: BTreeMap<i64, i64> = database
            .prepare("SELECT next, sum(next - after - 1) OVER (ORDER BY next) FROM skipped_numbers")?
            .query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?
            .collect::<rusqlite::Result<_>>()?;
        let legacy_id = |id: i64| id - skipped.range(..=id).next_back().map_or(0, |(_, total)| *total);
        let messages = database
            .prepare(
                "SELECT conversation, number, sender, deleted, device, epoch, seq, text, id FROM messages
                 ORDER BY conversation, number",
            )?
            .query_map([], |row| {
                Ok(MessageRow {
                    conversation: row.get(0)?,
                    number: row.get(1)?,
                    sender: row.get(2)?,
                    deleted: row.get(3)?,
                    write: (row.get(4)?, row.get(5)?, row.get(6)?),
                    text: row.get(7)?,
                    id: legacy_id(row.get(8)?),
                })
            })?
            .collect::<rusqlite::Result<_>>()?;
        let last_numbers = database
            .prepare("SELECT id, last_number FROM conversations UNION SELECT id, last_number FROM rooms")?
            .query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?
            .collect::<rusqlite::Result<_>>()?;
        Ok(Self { messages, last_numbers, applied, state_hash })
    }

    fn check_shape(&self, name: &str) {
        let mut writes = BTreeSet::new();
        let mut next = BTreeMap::new();
        for row in &self.messages {
            let number = next.entry(row.conversation).or_insert(1);
            assert_eq!(row.number, *number, "{name}: numbers of conversation {} have a gap", row.conversation);
            *number += 1;
            // A notice has sender 0, and records no write.
            assert!(row.sender == 0 || writes.insert(row.write), "{name}: write {:?} was applied twice", row.write);
        }
        for (conversation, last) in &self.last_numbers {
            let stored = next.get(conversation).copied().unwrap_or(1) - 1;
            assert_eq!(stored, *last, "{name}: conversation {conversation} lacks messages");
        }
    }

    /// Checks the deletions, and gives deleted messages their texts back, so that the later checks find them.
    fn check_deletions(&mut self, name: &str, deletions: &BTreeMap<i64, Deletion>) {
        for row in &mut self.messages {
            let deletion = deletions.get(&row.id);
            if row.deleted {
                let possible = deletion.is_some_and(|deletion| deletion.possible > 0);
                assert!(possible, "{name}: message {} was deleted, which nobody may have done", row.id);
                assert!(row.text.is_empty(), "{name}: the text of message {} outlives it", row.id);
                row.text = deletion.map(|deletion| deletion.text.clone()).unwrap_or_default();
            } else {
                let done = deletion.is_some_and(|deletion| deletion.done);
                assert!(!done, "{name}: `{}` is still there, but its deletion was acknowledged", row.text);
            }
        }
    }

    /// Checks that each writer's acknowledged messages are in the order of sending.
    fn check_writers(&self, name: &str, attempts: &HashMap<String, Attempt>) {
        let mut latest: HashMap<(i64, usize), u64> = HashMap::new();
        for row in &self.messages {
            let stored = attempts.get(&row.text).filter(|attempt| attempt.outcome == WriteOutcome::Stored);
            let Some(SendOrder { writer, number }) = stored.and_then(|attempt| attempt.order) else { continue };
            if let Some(before) = latest.insert((row.conversation, writer), number) {
                assert!(before < number, "{name}: `{}` comes behind number {before} of the same writer", row.text);
            }
        }
    }

    fn check_against(&self, name: &str, attempts: &HashMap<String, Attempt>) {
        let mut copies: HashMap<&str, usize> = HashMap::new();
        for row in &self.messages {
            *copies.entry(&row.text).or_default() += 1;
        }
        for (text, attempt) in attempts {
            let copies = copies.get(text.as_str()).copied().unwrap_or(0);
            let fine = match attempt.outcome {
                WriteOutcome::Stored => copies == 1,
                WriteOutcome::Refused => copies == 0,
                WriteOutcome::Unknown => copies <= 1,
            };
            assert!(fine, "{name} holds `{text}` {copies} times, but its sender was told: {:?}", attempt.outcome);
        }
        let mut latest: BTreeMap<i64, (Instant, &str)> = BTreeMap::new();
        for row in &self.messages {
            let Some(attempt) = attempts.get(&row.text).filter(|attempt| attempt.outcome == WriteOutcome::Stored)
            else {
                continue;
            };
            let (began, text) = latest.entry(row.conversation).or_insert((attempt.began, &row.text));
            assert!(
                attempt.ended >= *began,
                "{name}: `{}` comes behind `{text}`, which was begun only after it was acknowledged",
                row.text
            );
            if attempt.began > *began {
                (*began, *text) = (attempt.began, &row.text);
            }
        }
    }
}

/// Names of all accounts that ever existed, each with whether it still exists. The node must be stopped.
///
/// # Panics
/// When the database cannot be read.
pub fn accounts(dir: &Path) -> Vec<(String, bool)> {
    let read = || -> rusqlite::Result<_> {
        let database = Connection::open_with_flags(dir.join("state.db"), OpenFlags::SQLITE_OPEN_READ_WRITE)?;
        let mut users = database.prepare("SELECT name, deleted_ms IS NULL FROM users")?;
        users.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?.collect()
    };
    read().expect("a stopped node leaves a readable database")
}

/// A message as a node stores it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredMessage {
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the message in its conversation.
    pub number: u64,
    /// User id of the sender.
    pub sender: u64,
    /// Empty after the message is deleted.
    pub text: String,
}

/// All messages in the database of a stopped node, sorted by conversation and number.
///
/// # Panics
/// When the database cannot be read.
pub fn messages(dir: &Path) -> Vec<StoredMessage> {
    let natural = |number: i64| u64::try_from(number).expect("ids and numbers are positive");
    let rows = Replica::read(dir).messages.into_iter();
    rows.map(|row| StoredMessage {
        conversation: natural(row.conversation),
        number: natural(row.number),
        sender: natural(row.sender),
        text: row.text,
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;

    fn replica(texts: &[&str]) -> Replica {
        let messages = (1..)
            .zip(texts)
            .map(|(number, text)| MessageRow {
                id: number,
                conversation: 1,
                number,
                sender: 1,
                deleted: false,
                write: (1, 1, number),
                text: (*text).into(),
            })
            .collect();
        let last = i64::try_from(texts.len()).unwrap();
        Replica { messages, last_numbers: [(1, last)].into(), applied: None, state_hash: Vec::new() }
    }

    /// Attempts one after the other. Each begins after the one before was answered.
    fn attempts(outcome: &[(&str, WriteOutcome)]) -> HashMap<String, Attempt> {
        let start = now();
        let at = |i: u32| start + Duration::from_millis(u64::from(i));
        (0..)
            .zip(outcome)
            .map(|(i, (text, outcome))| {
                let (began, ended) = (at(2 * i), at(2 * i + 1));
                ((*text).into(), Attempt { began, ended, outcome: *outcome, order: None })
            })
            .collect()
    }

    fn passes(stored: &[&str], outcome: &[(&str, WriteOutcome)]) -> bool {
        let (replica, attempts) = (replica(stored), attempts(outcome));
        catch_unwind(AssertUnwindSafe(|| {
            replica.check_shape("n");
            replica.check_against("n", &attempts);
        }))
        .is_ok()
    }

    #[test]
    fn detects_lost_duplicated_and_reordered_messages() {
        use WriteOutcome::{Refused, Stored, Unknown};
        assert!(passes(&["a", "b"], &[("a", Stored), ("b", Stored)]));
        assert!(passes(&["a", "b"], &[("a", Stored), ("b", Unknown)]));
        assert!(passes(&["a"], &[("a", Stored), ("b", Unknown), ("c", Refused)]));
        assert!(!passes(&["a"], &[("a", Stored), ("b", Stored)]), "lost");
        assert!(!passes(&["a", "a"], &[("a", Stored)]), "doubled");
        assert!(!passes(&["a", "a"], &[("a", Unknown)]), "duplicated, with an unknown outcome");
        assert!(!passes(&["a", "b"], &[("a", Stored), ("b", Refused)]), "stored though refused");
        assert!(!passes(&["b", "a"], &[("a", Stored), ("b", Stored)]), "reordered");
    }

    #[test]
    fn detects_gaps_and_writes_applied_twice() {
        let check = |change: fn(&mut Replica)| {
            let mut replica = replica(&["a", "b"]);
            change(&mut replica);
            catch_unwind(AssertUnwindSafe(|| replica.check_shape("n"))).is_ok()
        };
        assert!(check(|_| {}));
        assert!(!check(|replica| replica.messages[1].number = 3));
        assert!(!check(|replica| replica.messages[1].write = replica.messages[0].write));
        assert!(!check(|replica| drop(replica.messages.pop())));
    }

    #[test]
    fn detects_spurious_and_lost_deletions() {
        let check = |deleted: bool, tried: &[WriteOutcome]| {
            let mut replica = replica(&["a", if deleted { "" } else { "b" }]);
            replica.messages[1].deleted = deleted;
            let ledger = Ledger::default();
            for outcome in tried {
                ledger.deletion_begins(&[(2, "b")]);
                ledger.deletion_ends(&[(2, "b")], *outcome);
            }
            let deletions = ledger.deletions.into_inner().unwrap();
            catch_unwind(AssertUnwindSafe(|| {
                replica.check_deletions("n", &deletions);
                assert_eq!(replica.messages[1].text, "b");
            }))
            .is_ok()
        };
        use WriteOutcome::{Refused, Stored, Unknown};
        assert!(check(false, &[]) && !check(true, &[]));
        assert!(!check(false, &[Stored]) && check(true, &[Stored]));
        assert!(check(false, &[Refused]) && !check(true, &[Refused]));
        assert!(check(false, &[Unknown]) && check(true, &[Unknown]));
        assert!(!check(false, &[Refused, Stored]) && check(true, &[Refused, Unknown]));
    }

    #[test]
    fn detects_reordered_pipelined_writes() {
        let check = |numbers: [u64; 2], writers: [usize; 2]| {
            let mut attempts = attempts(&[("a", WriteOutcome::Stored), ("b", WriteOutcome::Stored)]);
            for ((text, number), writer) in ["a", "b"].into_iter().zip(numbers).zip(writers) {
                attempts.get_mut(text).unwrap().order = Some(SendOrder { writer, number });
            }
            catch_unwind(AssertUnwindSafe(|| replica(&["a", "b"]).check_writers("n", &attempts))).is_ok()
        };
        assert!(check([1, 2], [0, 0]));
        assert!(!check([2, 1], [0, 0]));
        assert!(check([2, 1], [0, 1]));
    }
}
