//! What rooms cost on disk: pages per message, purging, and the migration.

use std::ops::Range;

use wire::limits::{EXPIRED_MESSAGES_PER_COMMAND_MAX, ROOM_MEMBERS_MAX};
use wire::replication::command::Command;

use super::*;
use crate::inspect::{Inspector, MessageStamp};
use crate::schema::{self, MIGRATIONS};
use crate::sqlite::wal::wal_path;
use crate::tables::usage::Quota;

#[test]
fn room_message_writes_about_as_many_pages_as_a_direct_one() {
    const MESSAGES: Range<u32> = 0..200;
    let (mut m, [ann, _]) = Fixture::with_users(["ann", "bob"]);
    let room = m.create_room(ann, PUBLIC, &[]);
    let others = m.add_accounts(ROOM_MEMBERS_MAX - 1);
    m.add_members(ann, room, others);
    let Outcome::Conversation { id: direct, .. } = m.write(ann, ops::open("bob")) else { panic!("no conversation") };
    // Nothing checkpoints, so the write-ahead log only grows.
    let wal = wal_path(&m.directory.path().join("state.db"));
    let mut written = [0; 2];
    for _ in MESSAGES {
        for (bytes, conversation) in written.iter_mut().zip([direct, room]) {
            let before = wal.metadata().unwrap().len();
            m.write(ann, ops::send(Chat::Id(conversation), "a message of an ordinary length"));
            *bytes += wal.metadata().unwrap().len() - before;
        }
    }
    let [direct, room] = written;
    assert!(room > 0 && room * 10 <= direct * 11, "{room} bytes in the room, {direct} in the direct conversation");
}

#[test]
fn purging_a_deleted_room_frees_its_rows_and_the_quota() {
    let (mut m, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    let quota = Quota::new(Some(1000));
    m.db.set_quota(quota.clone()).unwrap();
    let [room, other] = [(); 2].map(|()| m.create_room(ann, Room { topic: "secret", ..PUBLIC }, &[bob]));
    m.post(bob, other, "stays");
    let count = 2 * EXPIRED_MESSAGES_PER_COMMAND_MAX;
    m.apply_all(&vec![as_device(bob, ops::send(Chat::Id(room), "spam")); count + 100]);
    m.accept(ann, ops::delete(Chat::Id(room), vec![2, 3]));
    let left = |m: &Fixture, room| m.number(&format!("SELECT count(*) FROM messages WHERE conversation = {room}"));
    for room in [other, 99] {
        m.apply(Command::PurgeRoom { room });
    }
    assert_eq!(left(&m, other), 2, "only a deleted room is purged");

    let delete = m.configure(room, Room { gone: true, ..PUBLIC });
    m.accept(ann, delete);
    assert!(m.stored(room).name.is_empty() && m.stored(room).topic.is_empty());
    assert!(left(&m, room) > 0 && quota.is_reached(bob), "one entry removes one batch");
    for _ in 0..2 {
        m.apply(Command::PurgeRoom { room });
    }
    assert_eq!((left(&m, room), left(&m, other), quota.is_reached(bob)), (0, 2, false));
    for op in [ops::send(Chat::Id(room), "late"), m.configure(room, PUBLIC), ops::set_role(room, &[], Member)] {
        m.refuse(ann, op, RoomRefusal::Deleted);
    }
    assert!(m.create_room(ann, PUBLIC, &[]) > other, "the id is not used again");
}

/// An old backup is only replaced if the state has its last message.
#[test]
fn message_of_a_purged_room_does_not_count_as_lost() {
    let (mut m, [ann]) = Fixture::with_users(["ann"]);
    let room = m.create_room(ann, PRIVATE, &[]);
    m.post(ann, room, "last");
    let inspector = Inspector::of_state(&m.directory.path().join("state.db")).unwrap();
    let purged = inspector.last_message().unwrap().unwrap();
    let of_a_lost_history = MessageStamp { id: purged.id + 1, ..purged };
    m.apply(Command::SkipNumbers { gap_id: [1; 16] });
    let delete = m.configure(room, Room { gone: true, ..PRIVATE });
    m.accept(ann, delete);
    assert_eq!(inspector.last_message().unwrap(), None);
    assert_eq!([purged, of_a_lost_history].map(|stamp| inspector.has_message(stamp).unwrap()), [true, false]);
}

#[test]
fn state_from_before_rooms_is_migrated() {
    let (mut m, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    m.write(ann, ops::send_to("bob", "old"));
    let path = m.directory.path().join("old.db");
    let mut old = Connection::open(&path).unwrap();
    schema::migrate(&mut old, &MIGRATIONS[..1]).unwrap();
    old.execute("ATTACH ?1 AS new", [m.directory.path().join("state.db").to_str()]).unwrap();
    for table in ["progress", "writers", "kept_runs", "users", "devices", "conversations", "members", "messages"] {
        let columns = "SELECT group_concat(name) FROM pragma_table_info(?1, 'main')";
        let columns: String = old.query_row(columns, [table], |row| row.get(0)).unwrap();
        old.execute_batch(&format!("INSERT OR REPLACE INTO {table} SELECT {columns} FROM new.{table}")).unwrap();
    }
    drop(old);

    let hash = m.db.state_hash();
    m.db = StateDb::open(&path).unwrap();
    m.connection = Connection::open(&path).unwrap();
    assert_eq!(m.db.state_hash(), hash);
    let room = m.create_room(ann, PRIVATE, &[bob]);
    assert_eq!((room, m.post(bob, room, "new")), (2, 2));
    assert_eq!(m.number("SELECT count(*) FROM messages WHERE notice IS NULL AND text IN ('old', 'new')"), 2);
}
