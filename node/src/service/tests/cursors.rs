//! Tests of cursors: a client that stores nothing else misses no message, and learns when the history has changed.

use super::v2::{CODECS, LoggedIn};
use super::*;

/// Numbers of the messages in a `changes`, an `update` or a `messages`.
fn numbers(content: &Value) -> Vec<u64> {
    let messages = content["messages"].as_array().into_iter().flatten();
    messages.map(|message| message["number"].as_u64().unwrap()).collect()
}

impl Server {
    /// Signs up ann and bob. Bob has ten unread messages in conversation 1, and a view limit of six.
    async fn with_backlog(codec: Codec) -> (Server, LoggedIn, Client) {
        let mut server = Server::start().await;
        let mut ann = server.sign_up(codec, "ann").await;
        let bob = server.sign_up(codec, "bob").await.client;
        for _ in 0..10 {
            server.send_text(&mut ann, "bob", "unread").await;
        }
        (server, ann, bob)
    }

    async fn changes(&mut self, client: Client, request: Value) -> Value {
        self.request(client, "sync", request).await["changes"].take()
    }

    /// Syncs from `cursor` on a new connection of bob.
    async fn reconnect(&mut self, codec: Codec, cursor: &Value) -> Value {
        let bob = self.log_in(codec, "bob").await.client;
        self.changes(bob, json!({"cursor": cursor})).await
    }
}

#[tokio::test]
async fn cursor_stays_before_messages_that_the_view_limit_withholds() {
    for codec in CODECS {
        let (mut server, _, bob) = Server::with_backlog(codec).await;
        let first = server.changes(bob, json!({})).await;
        assert_eq!(numbers(&first), [1, 2, 3, 4, 5, 6]);
        assert_eq!(numbers(&server.reconnect(codec, &first["cursor"]).await), [7, 8, 9, 10]);
        assert_eq!(numbers(&server.changes(bob, json!({"cursor": first["cursor"]})).await), [7, 8, 9, 10]);
    }
}

#[tokio::test]
async fn push_in_another_conversation_does_not_move_the_cursor_past_withheld_messages() {
    let (mut server, _, bob) = Server::with_backlog(Codec::Json2).await;
    let mut cai = server.sign_up(Codec::Json2, "cai").await;
    let first = server.changes(bob, json!({})).await;
    for number in [1, 2] {
        server.send_text(&mut cai, "bob", "elsewhere").await;
        let push = server.frame(bob).await;
        assert_eq!((numbers(&push["update"]), &push["update"]["cursor"]), (vec![number], &first["cursor"]));
    }
}

#[tokio::test]
async fn paged_sync_terminates_while_a_backlog_holds_back_the_cursor() {
    let (mut server, mut ann, bob) = Server::with_backlog(Codec::Json2).await;
    let mut notes = server.log_in(Codec::Json2, "bob").await;
    server.send_text(&mut ann, "bob", "unread").await;
    for _ in 0..5 {
        server.send_text(&mut notes, "bob", "note").await;
    }
    let (mut part, mut received) = (json!({"cursor": 1, "more": true}), Vec::new());
    while part["more"] == true {
        part = server.changes(bob, json!({"cursor": part["cursor"], "limit": 2})).await;
        received.extend(numbers(&part));
    }
    assert_eq!(received, [1, 2, 3, 4, 5, 6, 1, 2, 3, 4, 5]);
    assert_eq!(numbers(&server.reconnect(Codec::Json2, &part["cursor"]).await)[..5], [7, 8, 9, 10, 11]);
}

#[tokio::test]
async fn cursor_moves_on_once_the_backlog_is_fetched() {
    let (mut server, _, bob) = Server::with_backlog(Codec::Json2).await;
    let first = server.changes(bob, json!({})).await;
    assert_eq!(first["cursor"], 7, "the conversation and six messages");
    let rest = server.request(bob, "next", json!({"conversation": 1, "after": 6})).await;
    assert_eq!((numbers(&rest["messages"]), &rest["messages"]["more"]), (vec![7, 8, 9, 10], &Value::Null));
    assert_eq!(server.frame(bob).await, json!({"update": {"cursor": 11}}));
}

#[tokio::test]
async fn client_that_stores_its_backlog_gets_the_newest_cursor() {
    let (mut server, _, bob) = Server::with_backlog(Codec::Samira2).await;
    let first = server.changes(bob, json!({"stores_behind": true})).await;
    assert_eq!((&first["cursor"], &first["conversations"][0]["behind"]), (&json!(11), &json!(true)));
    // Clients from before that key name the conversation in their next sync.
    let named = server.changes(bob, json!({"cursor": 7, "behind": [1]})).await;
    assert_eq!((&named["cursor"], numbers(&named)), (&json!(11), vec![]));
}

#[tokio::test]
async fn stale_node_never_reports_the_end_of_a_conversation() {
    let (mut server, _, bob) = Server::with_backlog(Codec::Json2).await;
    for (freshness, more) in [(Freshness::Stale, json!(true)), (Freshness::Linearizable, Value::Null)] {
        server.set_freshness(freshness);
        for name in ["next", "history"] {
            let reply = server.request(bob, name, json!({"conversation": 1, "after": 6})).await;
            assert_eq!((numbers(&reply["messages"]), &reply["messages"]["more"]), (vec![7, 8, 9, 10], &more));
        }
    }
}

#[tokio::test]
async fn foreign_cursor_on_a_stale_node_gets_resync_once_a_majority_answers() {
    // One cursor is in the gap, and the other above all numbers.
    for cursor in [1000, 1_u64 << 40] {
        let (mut server, mut ann, bob) = Server::with_backlog(Codec::Json2).await;
        server.with(|inner| inner.machine.apply(Command::SkipNumbers { gap_id: [0; 16] }));
        server.set_freshness(Freshness::Stale);
        assert_eq!(server.changes(bob, json!({"cursor": cursor})).await, json!({"cursor": cursor, "stale": true}));
        server.set_freshness(Freshness::Linearizable);
        server.send_text(&mut ann, "bob", "of this history").await;
        let push = server.frame(bob).await;
        assert_eq!(push["update"]["resync"], true, "{push}");
    }
}

#[tokio::test]
async fn message_of_a_lost_history_above_the_cursor_causes_resync() {
    let (mut server, _, bob) = Server::with_backlog(Codec::Samira2).await;
    server.with(|inner| inner.machine.apply(Command::SkipNumbers { gap_id: [0; 16] }));
    for (seen, resync) in [(11, Value::Null), (12, json!(true))] {
        assert_eq!(server.changes(bob, json!({"cursor": 7, "seen": seen})).await["resync"], resync, "{seen}");
    }
}

#[tokio::test]
async fn legacy_message_ids_stay_consecutive_across_skipped_numbers() {
    let mut server = Server::start().await;
    let ann = server.join("ann").await;
    for byte in [0xff, 0x01, 0x80] {
        server.say(ann, "ann", "ann_ann", "note").await;
        server.with(|inner| inner.machine.apply(Command::SkipNumbers { gap_id: [byte; 16] }));
    }
    let page = server.messages(ann, "ann", "ann_ann").await;
    let ids: Vec<_> = page["messages"].as_array().unwrap().iter().map(|message| &message["id"]).collect();
    assert_eq!(ids, [2, 3, 4]);
}
