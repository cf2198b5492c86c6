//! Invalid writes in rooms, retries, and rate limits.

use wire::limits::{ITEMS_PER_REQUEST_MAX, NAME_CHARS_MAX, ROOM_MEMBERS_MAX, TOPIC_BYTES_MAX};
use wire::v2::Code;

use super::*;

const BUSY: u64 = Code::Busy.number() as u64;

impl Node {
    /// Checks that a write is refused with `expected`, changes nothing, and does not block the next write.
    async fn check_refused(&mut self, user: User, name: &str, content: Value, expected: u64) {
        let before = self.last_change();
        self.forget_events();
        let reply = self.try_write(user, name, content.clone()).await;
        assert_eq!(code(&reply), expected, "{name} {content}: {reply}");
        assert!(reply["error"]["text"].is_string(), "{reply}");
        assert_eq!((self.last_change(), &self.events), (before, &HashMap::new()), "{name} {content}");
        self.write(user, "send", json!({"username": user.name, "text": "the next write"})).await;
    }
}

#[tokio::test]
async fn bad_input_gets_a_specific_error_and_changes_nothing() {
    let (mut node, [ann, bob, cai]) = Node::with_users(["ann", "bob", "cai"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    let number = node.post(ann, room, "hello").await;
    for (changes, expected) in [
        (json!({"name": ""}), 205),
        (json!({"name": "x".repeat(NAME_CHARS_MAX + 1)}), 205),
        (json!({"name": "a\u{202e}b"}), 205),
        (json!({"name": "a\nb"}), 205),
        (json!({"name": "team", "topic": "x".repeat(TOPIC_BYTES_MAX + 1)}), 200),
        (json!({"name": "team", "topic": "two\nlines"}), 200),
        (json!({"name": "team", "topic": "\u{1b}[2J"}), 200),
    ] {
        node.check_refused(ann, "create", json!({"room": changes}), expected).await;
        let content = node.settings_with(ann, room, changes).await;
        node.check_refused(ann, "configure", content, expected).await;
    }
    let too_many = vec![cai.id; ITEMS_PER_REQUEST_MAX + 1];
    let topic = node.settings_with(bob, room, json!({"topic": "mine"})).await;
    let outdated = node.settings_with(ann, room, json!({"topic": "late", "changed": 999})).await;
    for (user, name, content, expected) in [
        (ann, "create", json!({"room": {"name": "new"}, "users": [cai.id, 99]}), 207),
        (ann, "create", json!({"room": {"name": "new"}, "users": [0]}), 207),
        (ann, "create", json!({"room": {"name": "new"}, "users": too_many}), 200),
        (ann, "set_role", json!({"conversation": room, "users": [cai.id, u64::MAX], "role": 3}), 207),
        (ann, "set_role", json!({"conversation": room, "users": too_many, "role": 3}), 200),
        (ann, "set_role", json!({"conversation": room, "users": [bob.id]}), 200),
        (ann, "set_role", json!({"conversation": room, "users": [bob.id], "role": 6}), 200),
        (ann, "set_role", set_role(room, &[], Role::Moderator), 221),
        (ann, "set_role", set_role(room, &[bob, cai], Role::Moderator), 221),
        (bob, "set_role", set_role(room, &[cai], Role::Member), 221),
        (bob, "set_role", set_role(room, &[], Role::Owner), 221),
        (bob, "configure", topic, 221),
        (ann, "configure", outdated, 223),
        (bob, "delete", json!({"conversation": room, "numbers": [number]}), 210),
        (bob, "send", json!({"conversation": room, "text": " "}), 200),
    ] {
        node.check_refused(user, name, content, expected).await;
    }
    let hello = json!({"conversation": room, "text": "hello"});
    node.configure(ann, room, json!({"announce": true})).await;
    node.check_refused(bob, "send", hello.clone(), 221).await;
    node.configure(ann, room, json!({"archived": true})).await;
    node.check_refused(ann, "send", hello, 221).await;
    node.create(ann, json!({"name": "x".repeat(NAME_CHARS_MAX), "topic": "x".repeat(TOPIC_BYTES_MAX)}), &[]).await;
}

#[tokio::test]
async fn full_room_refuses_new_members_and_its_messages_cost_more() {
    let mut node = Node::start(Rates { writes: "33,1/h".parse().unwrap(), ..Rates::OFF });
    let [bob, cai] = node.sign_up(["bob", "cai"]).await;
    let room = node
        .apply(|machine| {
            let ann = machine.signup("ann");
            let room = machine.create_room(ann, Room { name: "town", public: true, ..Room::default() }, &[bob.id]);
            let others = machine.add_accounts(ROOM_MEMBERS_MAX - 2);
            machine.add_members(ann, room, others);
            room
        })
        .await;
    node.check_refused(cai, "set_role", set_role(room, &[], Role::Member), 222).await;
    // Each costs 1 + 5,000 / 500 units.
    for _ in 0..3 {
        node.post(bob, room, "hello").await;
    }
    let reply = node.try_write(bob, "send", json!({"conversation": room, "text": "hello"})).await;
    assert!(code(&reply) == BUSY && int(&reply["error"]["retry_ms"]) > 60_000, "{reply}");
}

#[tokio::test]
async fn changing_many_roles_costs_one_write_each() {
    let mut node = Node::start(Rates { writes: "21,1/h".parse().unwrap(), ..Rates::OFF });
    let [ann] = node.sign_up(["ann"]).await;
    let users: Vec<_> = node.apply(|machine| machine.add_accounts(10)).await.collect();
    let room = node.create(ann, json!({"name": "team"}), &[]).await;
    // No other limit applies to banning strangers, and each change makes their sessions read.
    for (role, expected) in [(Role::Banned, 0), (Role::Out, 0), (Role::Banned, BUSY)] {
        let content = json!({"conversation": room, "users": users, "role": role.number()});
        assert_eq!(code(&node.try_write(ann, "set_role", content).await), expected);
    }
}

#[tokio::test]
async fn new_rooms_joins_and_added_users_count_as_new_conversations() {
    let mut node = Node::start(Rates { conversations: "10,1/h".parse().unwrap(), ..Rates::OFF });
    let [ann, bob] = node.sign_up(["ann", "bob"]).await;
    let users: Vec<_> = node.apply(|machine| machine.add_accounts(10)).await.collect();
    let town = node.create(bob, json!({"name": "town", "public": true}), &[]).await;
    let created = node.write(ann, "create", json!({"room": {"name": "team"}, "users": users[..8]})).await;
    let room = int(&created["conversation"]);
    let set = |index: usize, role: Role| json!({"conversation": room, "users": [users[index]], "role": role.number()});
    // Adding a member again is free, so one unit is left for the next user.
    node.write(ann, "set_role", set(0, Role::Member)).await;
    node.write(ann, "set_role", set(8, Role::Member)).await;
    let join = json!({"conversation": town, "role": Role::Member.number()});
    for (name, content) in
        [("set_role", set(9, Role::Member)), ("set_role", join), ("create", json!({"room": {"name": "more"}}))]
    {
        let reply = node.try_write(ann, name, content).await;
        assert!(code(&reply) == BUSY && int(&reply["error"]["retry_ms"]) > 60_000, "{name}: {reply}");
        // The refused write has left its number free.
        *node.seqs.get_mut(&ann.client.conn).unwrap() -= 1;
    }
    node.post(ann, room, "still allowed").await;
    node.write(ann, "set_role", set(0, Role::Out)).await;
    node.write(ann, "set_role", set(1, Role::Moderator)).await;
}

#[tokio::test]
async fn retried_write_gets_its_first_reply_and_is_not_applied_again() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[]).await;
    let rename = node.settings_with(ann, room, json!({"name": "crew"})).await;
    let mut done = Vec::new();
    for (name, content) in [
        ("create", json!({"room": {"name": "other"}, "users": [bob.id]})),
        ("send", json!({"conversation": room, "text": "hello"})),
        ("configure", rename),
        ("set_role", set_role(room, &[bob], Role::Member)),
        ("set_role", set_role(room, &[bob], Role::Out)),
        ("delete", json!({"conversation": room, "numbers": [2]})),
        ("set_role", set_role(room, &[], Role::Out)),
    ] {
        let content = node.numbered(ann, content);
        done.push((name, content.clone(), node.get(ann, name, content).await));
        let before = node.last_change();
        for (name, content, first) in &done {
            assert_eq!(node.get(ann, name, content.clone()).await, *first, "{name} {content}");
        }
        assert_eq!(node.last_change(), before);
    }
}

#[tokio::test]
async fn full_disk_refuses_new_rooms_but_not_removals_and_deletions() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    let spam = node.post(bob, room, "spam").await;
    node.server.with(|inner| inner.has_free_space = false);
    for (name, content) in
        [("create", json!({"room": {"name": "new"}})), ("send", json!({"conversation": room, "text": "x"}))]
    {
        assert_eq!(code(&node.try_write(ann, name, content).await), u64::from(Code::DiskFull.number()), "{name}");
    }
    node.delete(ann, room, &[spam]).await;
    node.set_role(ann, room, &[bob], Role::Banned).await;
    node.configure(ann, room, json!({"gone": true})).await;
}
