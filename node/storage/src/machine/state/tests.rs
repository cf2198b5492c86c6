//! Tests of reopening, snapshots, and the size of the write-ahead log.

use std::assert_matches;
use std::path::PathBuf;

use chat_state::resolve::Chat;
use tempfile::TempDir;
use wire::replication::command::Writer;
use wire::replication::entry::{Entry, Member, Membership, Payload};

use super::*;
use crate::query::{Page, PageMessage, StateReader};
use crate::testing::{Machine, as_device, encode_batch, log_id, ops};

const PAGE: Page = Page { messages_max: 100, text_chars_max: 1000, bytes_max: usize::MAX };

/// A state on disk with two users and three messages.
fn with_messages() -> (TempDir, PathBuf, Machine) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("state.db");
    let mut machine = Machine::on(StateDb::open(&path).unwrap());
    let alice = machine.signup("alice");
    machine.signup("bob");
    for text in ["one", "two", "three"] {
        machine.write(alice, ops::send(Chat::Legacy("alice_bob"), text));
    }
    let member = Member { id: 9, address: "h:1".into(), name: "n".into() };
    let membership = Membership { configs: vec![vec![9]], nodes: vec![member] };
    machine.payload(Payload::Membership(membership)).unwrap();
    (directory, path, machine)
}

fn texts(reader: &StateReader) -> Vec<String> {
    reader.oldest(1, 0..u64::MAX, PAGE).unwrap().into_iter().map(|message| message.text).collect()
}

#[test]
fn message_can_be_deleted_while_in_the_insert_buffer() {
    let (_directory, path, mut machine) = with_messages();
    let chat = Chat::Legacy("alice_bob");
    let send = |text| as_device(1, ops::send(chat, text));
    let delete = as_device(1, ops::delete(chat, vec![4]));
    machine.run(Writer { device: 77, epoch: 1 }, 1, &[send("four"), send("five"), delete, send("six")]);
    assert_eq!(texts(&StateReader::open(&path).unwrap()), ["one", "two", "three", "five", "six"]);
}

#[test]
fn page_respects_its_byte_limit() {
    let (_directory, path, _machine) = with_messages();
    let reader = StateReader::open(&path).unwrap();
    let read = |bytes_max| {
        let page = Page { bytes_max, ..PAGE };
        let texts = |messages: Vec<PageMessage>| messages.into_iter().map(|message| message.text).collect::<Vec<_>>();
        let oldest = reader.oldest(1, 0..u64::MAX, page).unwrap();
        (texts(oldest), texts(reader.newest(1, 0..u64::MAX, page).unwrap()))
    };
    // The message that exceeds the bound is the last one returned.
    assert_eq!(read(3), (vec!["one".into(), "two".into()], vec!["three".into()]));
    assert_eq!(read(0), (vec!["one".into()], vec!["three".into()]));
    assert_eq!(read(11).0.len(), 3);
}

#[test]
fn checkpoint_is_durable_despite_a_concurrent_reader() {
    let (_directory, path, mut machine) = with_messages();
    let mut checkpointer = Checkpointer::open(&path).unwrap();
    assert_eq!(checkpointer.checkpoint().unwrap().applied, machine.db.applied());
    // A reader with an old state blocks a full checkpoint, but the data must still be durable.
    let reader = StateReader::open(&path).unwrap();
    reader
        .snapshot(|reader| {
            reader.applied()?;
            machine.signup("carol");
            assert!(!wal::passive_checkpoint(&machine.db.connection)?.is_complete);
            assert_eq!(checkpointer.checkpoint().unwrap().applied, machine.db.applied());
            assert_eq!(machine.db.checkpoint().unwrap(), machine.db.applied());
            Ok(())
        })
        .unwrap();
    assert!(wal::passive_checkpoint(&machine.db.connection).unwrap().is_complete);
}

#[test]
fn snapshot_is_consistent_and_installs_over_another_state() {
    let (directory, path, source) = with_messages();
    let snapshot = directory.path().join("snapshot.db");
    assert_eq!(write_snapshot(&path, &snapshot).unwrap(), source.db.progress);

    let other_path = directory.path().join("other.db");
    let mut other = Machine::on(StateDb::open(&other_path).unwrap());
    other.signup("zoe");
    let reader = StateReader::open(&other_path).unwrap();
    let mut checkpointer = Checkpointer::open(&other_path).unwrap();
    assert!(reader.account("zoe").unwrap().is_some());

    let written = std::fs::read(&snapshot).unwrap();
    other.db.install(&snapshot).unwrap();
    assert_eq!(std::fs::read(&snapshot).unwrap(), written);
    assert_eq!(other.db.applied(), source.db.applied());
    assert_eq!(other.db.membership(), source.db.membership());
    assert_eq!(other.db.state_hash(), source.db.state_hash());
    // The reader and the checkpointer that were open before continue with the new content.
    assert!(reader.account("zoe").unwrap().is_none());
    assert_eq!(texts(&reader), ["one", "two", "three"]);
    assert_eq!(checkpointer.checkpoint().unwrap().applied, source.db.applied());

    // Both states develop alike from here on.
    let (mut source, mut other) = (source, other);
    let writer = Writer { device: 77, epoch: 1 };
    let batch = encode_batch(1, &[(writer, 1, &[as_device(2, ops::send(Chat::Legacy("alice_bob"), "four"))])]);
    let entry = Entry { log_id: log_id(source.next_index), payload: Payload::Batch(&batch) };
    assert_eq!(source.db.apply([entry.clone()]).unwrap(), other.db.apply([entry]).unwrap());
    assert_eq!(source.db.state_hash(), other.db.state_hash());
    drop(other);
    assert_eq!(StateDb::open(&other_path).unwrap().progress, source.db.progress);
}

#[test]
fn read_transaction_is_isolated_from_a_snapshot_install() {
    let (directory, path, _) = with_messages();
    let snapshot = directory.path().join("snapshot.db");
    write_snapshot(&path, &snapshot).unwrap();
    let other_path = directory.path().join("other.db");
    let mut other = Machine::on(StateDb::open(&other_path).unwrap());
    other.signup("zoe");
    let reader = StateReader::open(&other_path).unwrap();
    reader
        .snapshot(|reader| {
            assert!(reader.account("zoe")?.is_some());
            other.db.install(&snapshot).unwrap();
            assert!(reader.account("zoe")?.is_some());
            Ok(())
        })
        .unwrap();
    assert!(reader.account("zoe").unwrap().is_none());
    assert!(reader.account("alice").unwrap().is_some());
}

#[test]
fn snapshot_contains_no_deleted_text() {
    let (directory, path, mut machine) = with_messages();
    let secret = "a text that shall be gone";
    machine.write(1, ops::send(Chat::Legacy("alice_bob"), secret));
    machine.write(1, ops::delete(Chat::Legacy("alice_bob"), vec![4]));
    let snapshot = directory.path().join("snapshot.db");
    write_snapshot(&path, &snapshot).unwrap();
    let bytes = std::fs::read(&snapshot).unwrap();
    assert!(!bytes.windows(secret.len()).any(|window| window == secret.as_bytes()));
    assert!(bytes.windows(5).any(|window| window == b"three"));
}

#[test]
fn invalid_snapshot_is_rejected_and_changes_nothing() {
    let (directory, path, mut machine) = with_messages();
    let before = machine.db.state_hash();
    let snapshot = directory.path().join("snapshot.db");
    write_snapshot(&path, &snapshot).unwrap();
    let bytes = std::fs::read(&snapshot).unwrap();
    let bad = directory.path().join("bad.db");

    let mut damaged = bytes.clone();
    let page = 1024 * 3;
    damaged[page..page + 1024].fill(0x5a);
    let empty = Vec::new();
    let noise = vec![0x5a; 8192];
    for content in [&damaged[..], &bytes[..bytes.len() / 2], &empty, &noise] {
        std::fs::write(&bad, content).unwrap();
        let error = machine.db.install(&bad).unwrap_err();
        assert_matches!(error, StateFileError::Unusable(_));
        assert_eq!(machine.db.state_hash(), before);
        assert_eq!(texts(&StateReader::open(&path).unwrap()), ["one", "two", "three"]);
    }
    assert_matches!(
        machine.db.install(&directory.path().join("missing.db")),
        Err(StateFileError::Unusable(OpenError::Sqlite { .. }))
    );
    std::fs::write(&bad, &bytes).unwrap();
    rusqlite::Connection::open(&bad).unwrap().pragma_update(None, "user_version", schema::VERSION + 1).unwrap();
    assert_matches!(machine.db.install(&bad), Err(StateFileError::Unusable(OpenError::Newer { .. })));
}

#[test]
fn wal_stays_bounded_under_constant_load() {
    let (_directory, _, mut machine) = with_messages();
    machine.db.start_checkpoint_thread(FaultLatch::default()).unwrap();
    let text = "x".repeat(60_000);
    let commands = vec![as_device(1, ops::send(Chat::Legacy("alice_bob"), &text)); 10];
    let writer = Writer { device: 77, epoch: 1 };
    let pages = |machine: &Machine| machine.db.checkpoints.as_ref().unwrap().pages();
    // The test ends after three restarts of the log, however slow the other thread is.
    let (mut before, mut restarts) = (0, 0);
    for run in 0..10_000 {
        machine.run(writer, 1 + run * 10, &commands);
        machine.db.checkpoint_if_due().unwrap();
        let now = pages(&machine);
        restarts += u32::from(now < before);
        before = now;
        if restarts == 3 {
            return;
        }
    }
    panic!("it has {before} pages and was restarted {restarts} times");
}

#[test]
fn queries_use_indexes() {
    let (_directory, _, machine) = with_messages();
    let plan = |query: &str| -> Vec<String> {
        let mut statement = machine.db.connection.prepare(&format!("EXPLAIN QUERY PLAN {query}")).unwrap();
        statement.query_map([], |row| row.get(3)).unwrap().collect::<Result<_, _>>().unwrap()
    };
    let unread = "SELECT count(*) FROM messages WHERE conversation = 1 AND number > 1 AND sender <> 1 AND deleted = 0";
    let newest = "SELECT id FROM messages WHERE conversation = 1 AND deleted = 0 ORDER BY number DESC LIMIT 1";
    let behind = "SELECT id, number, sender FROM messages WHERE conversation = 1 AND number >= 2 AND deleted = 0
                  ORDER BY number LIMIT 9";
    for query in [unread, newest, behind] {
        let plan = plan(query);
        assert_eq!(plan.len(), 1, "{plan:?}");
        assert!(plan[0].contains("COVERING INDEX messages_live"), "{plan:?}");
    }
    let deleted = plan(
        "SELECT changed, number FROM messages WHERE conversation = 1 AND deleted = 1 AND changed > 3 ORDER BY changed",
    );
    assert!(deleted.len() == 1 && deleted[0].contains("INDEX messages_deleted"), "{deleted:?}");
    let names = plan(crate::query::directory::ALL_ENTRIES);
    assert!(names.len() == 1 && names[0].contains("COVERING INDEX users_searched"), "{names:?}");
    for (column, index) in [("fold", "users_by_fold"), ("skeleton", "users_by_skeleton")] {
        let held =
            plan(&format!("SELECT 1 FROM users WHERE {column} = 'x' AND (deleted_ms IS NULL OR deleted_ms > 3)"));
        assert!(held.len() == 1 && held[0].contains(index), "{held:?}");
    }
}
