//! Pushes need no query per session, and none is lost around a read.

use super::*;

impl Node {
    /// Makes a write, and checks that neither it nor its pushes run a query.
    async fn write_without_queries(&mut self, user: User, name: &str, content: Value) -> Value {
        self.forget_events();
        let before = self.server.queries.count();
        let reply = self.write(user, name, content).await;
        assert_eq!(self.server.queries.count() - before, 0, "queries for {name}");
        reply
    }

    /// Syncs a session, and applies `change` after the query has run but before the service has its result. Returns
    /// the frames of the session and the number of queries.
    async fn sync_during(&mut self, user: User, change: impl FnOnce(&mut Machine) + Send + 'static) -> (Value, usize) {
        let (open, gate) = oneshot::channel();
        self.server.with(|inner| inner.gate = Some(gate));
        self.forget_events();
        let before = self.server.queries.count();
        self.server.send_frames(user.client, &[json!({"id": 9, "sync": {}})]).await;
        self.settle().await;
        // Tasks run in the order in which they are woken: the query, then the change, then the service.
        open.send(()).unwrap();
        let cluster = self.server.cluster.clone();
        tokio::spawn(async move { change(&mut cluster.inner.lock().unwrap().machine) });
        self.settle().await;
        (self.pushed(user), self.server.queries.count() - before)
    }

    /// Creates a room for bob whose owner has no session. Returns the ids of the owner and of the room.
    async fn room_of_ann(&mut self, bob: User) -> (u64, u64) {
        self.apply(|machine| {
            let ann = machine.signup("ann");
            (ann, machine.create_room(ann, Room { name: "team", ..Room::default() }, &[bob.id]))
        })
        .await
    }
}

#[tokio::test]
async fn room_changes_are_pushed_without_queries() {
    let (mut node, [ann, bob, cai]) = Node::with_users(["ann", "bob", "cai"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob, cai]).await;
    let offline = node.apply(|machine| machine.add_account("dee")).await;
    let bot = node.listen(cai, json!({"rooms": true, "all": true})).await;
    node.get(bob, "watch", json!({"conversation": room, "users": [ann.id, 99]})).await;
    let topic = node.settings_with(ann, room, json!({"topic": "plans"})).await;
    let set = |role: Role| json!({"conversation": room, "users": [offline], "role": role.number()});
    for (name, content, expected) in [
        ("send", json!({"conversation": room, "text": "hello"}), vec!["message"]),
        ("delete", json!({"conversation": room, "numbers": [2]}), vec!["deleted"]),
        ("configure", topic, vec!["message", "room"]),
        ("set_role", set(Role::Member), vec!["message", "room"]),
        ("set_role", set(Role::Out), vec!["message", "room"]),
    ] {
        node.write_without_queries(ann, name, content).await;
        for user in [ann, bob, cai, bot] {
            let events = node.pushed(user);
            let mut kinds = kinds(&events);
            kinds.sort_unstable();
            assert_eq!(kinds, expected, "{name} for {}: {events}", user.name);
        }
    }
}

#[tokio::test]
async fn nickname_is_pushed_without_queries() {
    let (mut node, [bob, cai]) = Node::with_users(["bob", "cai"]).await;
    let (ann, _) = node.room_of_ann(bob).await;
    node.apply(|machine| machine.write(ann, ops::send_to("cai", "hello"))).await;
    let old = node.listen(cai, json!({})).await;
    node.forget_events();
    let (cursor, before) = (node.last_change(), node.server.queries.count());
    node.apply(|machine| machine.write(ann, ops::nickname("Annie"))).await;
    assert_eq!(node.server.queries.count(), before);
    let changes = json!({"people": [{"user": ann, "username": "ann", "nickname": "Annie"}], "cursor": cursor + 1});
    for user in [bob, cai, old] {
        assert_eq!(node.pushed(user), json!([{"update": changes}]));
        assert_eq!(node.sync(user, cursor, 0).await, json!([changes]));
    }
}

#[tokio::test]
async fn backlog_causes_no_query_for_later_messages() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    let direct = json!({"username": "bob", "text": "direct"});
    for _ in 0..10 {
        node.write(ann, "send", direct.clone()).await;
    }
    let mut devices = Vec::new();
    for stores_behind in [true, false] {
        let device = node.log_in(bob, json!({"rooms": true})).await;
        let changes = node.get(device, "sync", json!({"stores_behind": stores_behind})).await;
        assert!(summaries(&changes).iter().any(|one| one["behind"] == true), "{changes}");
        devices.push((device, (!stores_behind).then_some(int(&changes["cursor"]))));
    }
    for unread in [11, 12] {
        node.write_without_queries(ann, "send", direct.clone()).await;
        for &(device, withheld_at) in &devices {
            let events = node.pushed(device);
            let [summary] = summaries(&events)[..] else { panic!("{events}") };
            assert!(
                summary["behind"] == true && summary["unread"] == unread && revealed(&events).is_empty(),
                "{events}"
            );
            assert_eq!(int(&events[0]["update"]["cursor"]), withheld_at.unwrap_or(node.last_change()));
        }
    }
    node.write_without_queries(ann, "send", json!({"conversation": room, "text": "in the room"})).await;
    for &(device, withheld_at) in &devices {
        let events = node.pushed(device);
        assert_eq!(texts(&events), ["in the room"]);
        if let Some(cursor) = withheld_at {
            assert_eq!(events[0]["update"]["cursor"], cursor, "the cursor stays before the withheld messages");
        }
    }
}

#[tokio::test]
async fn changes_during_a_read_are_replayed_without_a_second_read() {
    let (mut node, [bob]) = Node::with_users(["bob"]).await;
    let (ann, room) = node.room_of_ann(bob).await;
    node.apply(|machine| machine.write(ann, ops::send_to("bob", "first"))).await;
    // The node does not know the rooms of a new session before its read has ended.
    node.get(bob, "logout", json!({})).await;
    let bob = node.log_in(bob, json!({"rooms": true})).await;
    let (frames, queries) = node
        .sync_during(bob, move |machine| {
            machine.write(ann, ops::send(Chat::Id(room), "one"));
            machine.write(ann, ops::send_to("bob", "two"));
            machine.write(ann, ops::nickname("Annie"));
            machine.write(ann, ops::delete(Chat::Id(room), vec![2]));
        })
        .await;
    assert_eq!(texts(&frames[0]), ["first"]);
    assert_eq!(kinds(&list(&frames)[1..].into()), ["message", "message", "update", "deleted"], "{frames}");
    assert_eq!((texts(&frames), queries), (vec!["first", "one", "two"], 1));
}

#[tokio::test]
async fn replay_stops_at_a_removal() {
    let (mut node, [bob]) = Node::with_users(["bob"]).await;
    let (ann, room) = node.room_of_ann(bob).await;
    let (frames, _) = node
        .sync_during(bob, move |machine| {
            machine.write(ann, ops::set_role(room, &[bob.id], Role::Out));
            machine.write(ann, ops::send(Chat::Id(room), "after"));
        })
        .await;
    let seen: Vec<_> = summaries(&frames).iter().map(|one| int(&one["role"])).collect();
    assert_eq!((seen, revealed(&frames)), (vec![3, 2], vec![]), "{frames}");
}

#[tokio::test]
async fn replay_includes_a_room_that_was_joined_during_the_read() {
    let (mut node, [bob]) = Node::with_users(["bob"]).await;
    let (ann, room) = node.room_of_ann(bob).await;
    node.set_role(bob, room, &[], Role::Out).await;
    let (frames, _) = node
        .sync_during(bob, move |machine| {
            machine.write(ann, ops::send(Chat::Id(room), "before"));
            machine.write(ann, ops::set_role(room, &[bob.id], Role::Member));
            machine.write(ann, ops::send(Chat::Id(room), "after"));
        })
        .await;
    assert_eq!((texts(&frames), revealed(&frames)), (vec!["after"], vec!["after"]), "{frames}");
    node.apply(|machine| machine.write(ann, ops::send(Chat::Id(room), "later"))).await;
    assert_eq!(texts(&node.pushed(bob)), ["later"]);
}

#[tokio::test]
async fn changes_that_were_evicted_from_the_buffer_are_read() {
    let (mut node, [bob]) = Node::with_users(["bob"]).await;
    let (ann, room) = node.room_of_ann(bob).await;
    let other = node.apply(|machine| machine.create_room(ann, Room { name: "other", ..Room::default() }, &[])).await;
    let (frames, queries) = node
        .sync_during(bob, move |machine| {
            machine.write(ann, ops::send(Chat::Id(room), "evicted"));
            machine.apply_all(&vec![as_device(ann, ops::send(Chat::Id(other), "filler")); 5000]);
        })
        .await;
    assert_eq!((texts(&frames), queries), (vec!["evicted"], 2));
}

#[tokio::test]
async fn dropped_effect_of_a_removal_still_ends_the_pushes() {
    let (mut node, [bob]) = Node::with_users(["bob"]).await;
    let (ann, room) = node.room_of_ann(bob).await;
    node.forget_events();
    // While the gap is open, the queue drops effects as if it were full.
    node.server.gap.open();
    node.apply(|machine| machine.write(ann, ops::set_role(room, &[bob.id], Role::Out))).await;
    node.apply(|machine| machine.write(ann, ops::send(Chat::Id(room), "after"))).await;
    let events = node.pushed(bob);
    assert_eq!(summaries(&events), [&json!({"conversation": room, "role": 2})]);
    assert!(revealed(&events).is_empty(), "{events}");
}

#[tokio::test]
async fn next_login_on_a_connection_does_not_inherit_the_rooms() {
    let (mut node, [ann, bob, _]) = Node::with_users(["ann", "bob", "eve"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    node.get(bob, "watch", json!({"conversation": room})).await;
    node.get(bob, "logout", json!({})).await;
    node.get(bob, "login", json!({"username": "eve", "password": PASSWORD})).await;
    node.sync(bob, 0, 0).await;
    node.forget_events();
    node.post(ann, room, "for members").await;
    node.get(ann, "typing", json!({"conversation": room, "on": true})).await;
    assert_eq!(node.pushed(bob), json!([]));
}

#[tokio::test]
async fn only_reactions_are_delayed_and_only_in_a_large_room_that_is_out_of_view() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "town"}), &[bob]).await;
    let hello = |all| json!({"rooms": true, "revisions": true, "all": all});
    for user in [ann, bob].repeat(15) {
        node.listen(user, hello(false)).await;
    }
    let (viewer, absent) = (node.listen(bob, hello(false)).await, node.listen(bob, hello(false)).await);
    node.listen(bob, hello(true)).await;
    node.get(viewer, "watch", json!({"conversation": room})).await;
    let number = node.post(ann, room, "hello").await;
    node.write(viewer, "react", json!({"conversation": room, "number": number, "emoji": "👍", "on": true})).await;
    assert_eq!(node.delayed, [absent.client.conn]);
}
