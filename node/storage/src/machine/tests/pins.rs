//! Tests of the flags that a user sets on a conversation.

use chat_state::features::SetPinned;
use chat_state::op::{EncodedOp, Prepare as _};
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::request::MarkUnread;

use super::{Machine, ops};
use crate::testing::device_of;

#[test]
fn pinning_is_per_member_and_idempotent() {
    let (directory, mut m, _reader) = Machine::on_disk();
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| m.signup(name));
    m.write(alice, ops::open("bob"));
    let db = rusqlite::Connection::open(directory.path().join("state.db")).unwrap();
    let refused = Outcome::Refused(Refusal::NoSuchConversation);
    // The rows are `owner:value@change number`.
    for (user, conversation, pinned, outcome, rows) in [
        (bob, 1, false, Outcome::Done, ""),
        (alice, 1, true, Outcome::Done, "1:1@2"),
        (alice, 1, true, Outcome::Done, "1:1@2"),
        (carol, 1, true, refused.clone(), "1:1@2"),
        (bob, 9, true, refused, "1:1@2"),
        (bob, 1, true, Outcome::Done, "1:1@2 2:1@3"),
        (alice, 1, false, Outcome::Done, "1:0@4 2:1@3"),
    ] {
        assert_eq!(m.write(user, EncodedOp::new(&SetPinned { conversation, pinned })), outcome);
        let sql = "SELECT ifnull(group_concat(owner || ':' || value || '@' || changed, ' ' ORDER BY owner), '')
                   FROM records WHERE name = 'pins'";
        assert_eq!(db.query_row(sql, [], |row| row.get::<_, String>(0)).unwrap(), rows);
    }
}

#[test]
fn start_of_the_unread_messages_is_removed_with_their_mark() {
    let (directory, mut m, _reader) = Machine::on_disk();
    let [alice, _] = ["alice", "bob"].map(|name| m.signup(name));
    m.write(alice, ops::open("bob"));
    let db = rusqlite::Connection::open(directory.path().join("state.db")).unwrap();
    let cases = [
        (true, 7, "unread=1 unread_from=7"),
        (true, 0, "unread=1"),
        (true, 3, "unread=1 unread_from=3"),
        (false, 3, ""),
    ];
    for (seq, (on, number, rows)) in (1..).zip(cases) {
        let op = MarkUnread { conversation: 1, on, number, seq }.prepare().unwrap();
        assert_eq!(m.apply(op.command(Auth::Sequenced { device: device_of(alice), seq })), Outcome::Done);
        let sql = "SELECT ifnull(group_concat(name || '=' || value, ' ' ORDER BY name), '') FROM records
                   WHERE name LIKE 'unread%' AND value != 0";
        assert_eq!(db.query_row(sql, [], |row| row.get::<_, String>(0)).unwrap(), rows);
    }
}
