//! Tests of the background tasks that delete messages.

use chat_state::features::Administer;
use chat_state::op::EncodedOp;
use chat_state::resolve::Chat;
use node_base::env::{Clock, Entropy};
use node_storage::testing::as_operator;
use wire::limits::EXPIRED_MESSAGES_PER_COMMAND_MAX;
use wire::replication::command::Command;
use wire::v2::admin::Setting;
use wire::v2::room::Room;

use super::{START_MS, Server, as_device, backend, ops};
use crate::service::maintenance::{purge, retention};

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

#[tokio::test]
async fn retention_deletes_only_what_expired_by_both_clocks() {
    let server = Server::start().await;
    let later = START_MS + 40 * DAY_MS;
    let path = server.directory.path().join("state.db");
    let at = |now_ms| backend(&server.cluster, &path, Clock::manual(now_ms), Entropy::seeded(1));
    let say = async |text| drop(at(later).propose(&as_device(1, ops::send_to("bob", text))).await.unwrap());
    server.with(|inner| inner.machine.apply(Command::SeedPolicy(vec![(Setting::MessageDays, 30)])));
    for username in ["alice", "bob"] {
        server.with(|inner| inner.machine.signup(username));
    }
    say("old").await;
    say("old too").await;
    // The leader's clock, which stamps the entries, still stands at the beginning.
    retention::expire(&at(later)).await.unwrap();
    assert_eq!(server.texts(1).len(), 2);
    server.with(|inner| inner.machine.later_than(later));
    say("new").await;
    retention::expire(&at(START_MS)).await.unwrap();
    assert_eq!(server.texts(1).len(), 3);
    retention::expire(&at(later)).await.unwrap();
    assert_eq!(server.texts(1), ["new"]);
}

#[tokio::test]
async fn purge_removes_more_than_one_batch_of_a_deleted_room_and_account() {
    let server = Server::start().await;
    let backend = backend(
        &server.cluster,
        &server.directory.path().join("state.db"),
        Clock::manual(START_MS),
        Entropy::seeded(1),
    );
    let (room, direct) = server.with(|inner| {
        let machine = &mut inner.machine;
        let [alice, bob] = ["alice", "bob"].map(|name| machine.signup(name));
        let settings = Room { name: "team", ..Room::default() };
        let room = machine.create_room(bob, settings, &[]);
        let texts = [as_device(bob, ops::send(Chat::Id(room), "x")), as_device(alice, ops::send_to("bob", "x"))];
        for text in texts {
            machine.apply_all(&vec![text; EXPIRED_MESSAGES_PER_COMMAND_MAX + 10]);
        }
        machine.apply(as_device(bob, ops::send_to("alice", "stays")));
        machine.write(bob, ops::configure(room, Room { gone: true, changed: 1, ..settings }));
        machine.apply(as_operator(EncodedOp::new(&Administer::Delete { user: alice, with_messages: true })));
        (room, room + 1)
    });
    assert!(!server.texts(room).is_empty());
    purge::purge_rooms(&backend).await;
    assert_eq!((purge::erase_account(&backend).await, purge::erase_account(&backend).await), (Some(()), None));
    assert_eq!((server.texts(room), server.texts(direct)), (vec![], vec!["stays".to_owned()]));
}
