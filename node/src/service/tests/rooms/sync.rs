//! Rooms in `sync`, pushes, `history` and `revisions`.

use wire::limits::{
    FRAME_BYTES_MIN, MESSAGE_TEXT_BYTES_MAX, NAME_CHARS_MAX, NODE_FRAME_BYTES_MAX, ROOM_PUSH_TEXT_BYTES_MAX,
    ROOM_SYNC_MESSAGES_MAX, ROOM_UNREAD_MAX, SMALL_ROOM_MEMBERS_MAX, TOPIC_BYTES_MAX,
};

use super::*;

impl Node {
    /// Bytes of the longest frame that a session has received.
    fn longest_frame(&self, user: User) -> usize {
        self.server
            .sent
            .iter()
            .filter(|(conn, _)| *conn == user.client.conn)
            .map(|(_, bytes)| bytes.len())
            .max()
            .unwrap()
    }
}

#[tokio::test]
async fn sync_carries_a_few_messages_or_none() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    for (count, carried) in [(1, 1), (ROOM_SYNC_MESSAGES_MAX, ROOM_SYNC_MESSAGES_MAX), (ROOM_SYNC_MESSAGES_MAX + 1, 0)]
    {
        let cursor = node.last_change();
        let posted: Vec<_> = (0..count).map(|index| format!("{index} of {count}")).collect();
        for text in &posted {
            node.post(ann, room, text).await;
        }
        assert_eq!(texts(&node.pushed(bob)), posted, "the view limit does not apply");
        let chunks = node.sync(bob, cursor, 0).await;
        assert_eq!(texts(&chunks), posted[..carried]);
        let [summary] = summaries(&chunks)[..] else { panic!("{chunks}") };
        assert!(summary["behind"].is_null() && summary["newest"]["text"] == posted[count - 1], "{summary}");
        assert_eq!(list(&summary["members"]).len(), 1);
    }
    let first = node.sync(bob, 0, 0).await;
    assert_eq!((delivered(&first).len(), int(&summaries(&first)[0]["unread"])), (0, 42));
    assert_eq!(texts(&node.get(bob, "next", json!({"conversation": room})).await).len(), 42);
    let cursor = node.last_change();
    assert_eq!(node.sync(bob, cursor, 0).await, json!([{"cursor": cursor}]));
}

#[tokio::test]
async fn chunked_sync_has_each_room_once() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let mut rooms = Vec::new();
    for _ in 0..4 {
        rooms.push(node.create(ann, json!({"name": "team"}), &[bob]).await);
    }
    let cursor = node.last_change();
    for index in [0, 1, 2, 3, 2, 0] {
        node.post(ann, rooms[index], "hello").await;
    }
    for (cursor, limit) in [(0, 1), (0, 2), (cursor, 1), (cursor, 2), (cursor, 0)] {
        let chunks = node.sync(bob, cursor, limit).await;
        let found: Vec<_> =
            summaries(&chunks).iter().map(|one| (int(&one["conversation"]), int(&one["unread"]))).collect();
        assert_eq!(found, [(rooms[1], 1), (rooms[3], 1), (rooms[2], 2), (rooms[0], 2)], "{cursor} {limit}: {chunks}");
    }
}

#[tokio::test]
async fn room_that_changes_between_two_chunks_is_not_lost() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let mut rooms = Vec::new();
    for _ in 0..3 {
        rooms.push(node.create(ann, json!({"name": "team"}), &[bob]).await);
    }
    // The first room, and its unread mark.
    let first = node.get(bob, "sync", json!({"limit": 2})).await;
    assert!(first["more"] == true && summaries(&first)[0]["conversation"] == rooms[0], "{first}");
    node.set_role(ann, rooms[0], &[bob], Role::Out).await;
    node.post(ann, rooms[1], "moved").await;
    let rest = node.sync(bob, int(&first["cursor"]), 1).await;
    let found: Vec<_> = summaries(&rest).iter().map(|one| (int(&one["conversation"]), int(&one["role"]))).collect();
    assert_eq!(found, [(rooms[2], 3), (rooms[0], 2), (rooms[1], 3)]);
}

#[tokio::test]
async fn bot_receives_every_message_in_order_from_any_cursor() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let hello = json!({"rooms": true, "all": true});
    let live = node.listen(bob, hello.clone()).await;
    node.write(ann, "send", json!({"username": "bob", "text": "first"})).await;
    let cursor = node.last_change();
    node.forget_events();
    let rooms = [
        node.create(ann, json!({"name": "one"}), &[bob]).await,
        node.create(ann, json!({"name": "two"}), &[bob]).await,
    ];
    let posted: Vec<_> = (0..2 * ROOM_SYNC_MESSAGES_MAX + 2).map(|index| format!("m{index}")).collect();
    for (text, room) in posted.iter().zip(rooms.iter().cycle()) {
        node.post(ann, *room, text).await;
    }
    assert_eq!(texts(&node.pushed(live)), posted);
    let doomed = node.post(ann, rooms[0], "doomed").await;
    node.delete(ann, rooms[0], &[doomed]).await;
    node.configure(ann, rooms[1], json!({"topic": "plans"})).await;

    let bot = node.log_in(bob, hello.clone()).await;
    for limit in [0, 1, 7] {
        let chunks = node.sync(bot, cursor, limit).await;
        assert_eq!(texts(&chunks), posted, "limit {limit}");
        assert_eq!((deletions(&chunks), acts(&chunks).pop()), (vec![doomed], Some(Act::SetTopic)));
        assert!(delivered(&chunks).iter().map(|one| int(&one["id"])).is_sorted_by(|one, next| one < next));
    }
    // The bot stores only its cursor, and reconnects after each chunk.
    let (mut cursor, mut received) = (cursor, Vec::new());
    while cursor < node.last_change() {
        let bot = node.log_in(bob, hello.clone()).await;
        received.push(node.get(bot, "sync", json!({"cursor": cursor, "limit": 15})).await);
        cursor = int(&received.last().unwrap()["cursor"]);
    }
    assert_eq!(texts(&received.into()), posted);

    // A first sync has the unread ones.
    node.mark_read(bob, rooms[0], doomed).await;
    let unread: Vec<_> = ["first"].into_iter().chain(posted.iter().skip(1).step_by(2).map(String::as_str)).collect();
    for limit in [0, 3] {
        assert_eq!(texts(&node.sync(bot, 0, limit).await), unread);
    }
}

#[tokio::test]
async fn deletions_are_pushed_and_pulled_but_not_synced() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    let mut numbers = Vec::new();
    for text in ["kept", "one", "two", "three"] {
        numbers.push(node.post(ann, room, text).await);
    }
    let cursor = node.last_change();
    assert_eq!(node.history(bob, room, 0).await[0]["cursor"], cursor);
    node.delete(ann, room, &numbers[3..]).await;
    node.delete(ann, room, &numbers[1..3]).await;
    let deleted = [numbers[3], numbers[1], numbers[2]];
    assert_eq!(deletions(&node.pushed(bob)), deleted);

    let chunks = node.sync(bob, cursor, 0).await;
    let [summary] = summaries(&chunks)[..] else { panic!("{chunks}") };
    assert!(deletions(&chunks).is_empty());
    assert_eq!((int(&summary["revised"]), int(&summary["unread"])), (node.last_change(), 1));
    assert_eq!(revealed(&node.read_everything(bob, room).await), ["kept"]);

    let mut after = cursor;
    for (index, number) in deleted.into_iter().enumerate() {
        let page = node.get(bob, "revisions", json!({"conversation": room, "after": after, "limit": 1})).await;
        assert_eq!((deletions(&page), page["more"] == true), (vec![number], index < 2), "{page}");
        after = int(&page["cursor"]);
    }
    assert!(after >= int(&summary["revised"]));
    assert!(deletions(&node.get(bob, "revisions", json!({"conversation": room, "after": after})).await).is_empty());
}

#[tokio::test]
async fn unread_count_skips_own_messages_and_is_capped() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    let first = node.post(ann, room, "first").await;
    node.post(bob, room, "own").await;
    assert_eq!(node.summary(bob, room).await["unread"], 1, "sending does not move the read position");
    let post = (ann, "send", json!({"conversation": room, "text": "more"}));
    node.write_at_once(&vec![post; ROOM_UNREAD_MAX as usize]).await;
    assert_eq!(node.summary(bob, room).await["unread"], ROOM_UNREAD_MAX);
    node.mark_read(bob, room, first + 2).await;
    assert_eq!(node.summary(bob, room).await["unread"], ROOM_UNREAD_MAX - 1);
}

#[tokio::test]
async fn read_position_goes_only_to_the_users_own_devices() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    let number = node.post(ann, room, "hello").await;
    let (phone, cursor) = (node.listen(bob, json!({"rooms": true})).await, node.last_change());
    node.forget_events();
    node.get(bob, "mark", json!({"marks": [{"conversation": room, "delivered": number}]})).await;
    assert_eq!(node.last_change(), cursor, "rooms have no delivery receipts");
    node.mark_read(bob, room, number + 100).await;
    let events = node.pushed(phone);
    assert_eq!((kinds(&events), int(&events[0]["mark"]["mark"]["read"])), (vec!["mark"], number), "{events}");
    let chunks = node.sync(phone, cursor, 0).await;
    let read = find(&chunks, &["read"], Value::is_u64);
    assert!(read.contains(&&json!(number)), "an offline device learns of it: {chunks}");
    assert_eq!(node.pushed(ann), json!([]));
    assert_eq!(node.sync(ann, cursor, 0).await, json!([{"cursor": node.last_change()}]));
}

#[tokio::test]
async fn membership_is_announced_only_in_small_rooms() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let others: Vec<_> = node.apply(|machine| machine.add_accounts(SMALL_ROOM_MEMBERS_MAX + 1)).await.collect();
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    let (small, large) = others.split_at(SMALL_ROOM_MEMBERS_MAX as usize - 2);
    node.forget_events();
    node.write(ann, "set_role", json!({"conversation": room, "users": small, "role": 3})).await;
    let events = node.pushed(bob);
    let added = json!({"act": Act::Added.number(), "by": ann.id, "user": small[0], "count": small.len()});
    assert_eq!(find(&events, &["notice"], Value::is_object), [&added]);
    assert_eq!(find(&events, &["size"], Value::is_u64), [&json!(SMALL_ROOM_MEMBERS_MAX)]);

    node.write(ann, "set_role", json!({"conversation": room, "users": large[..2], "role": 3})).await;
    let cursor = node.last_change();
    node.forget_events();
    for role in [3, 2] {
        node.write(ann, "set_role", json!({"conversation": room, "users": large[2..], "role": role})).await;
    }
    assert_eq!(node.pushed(bob), json!([]));
    assert!(summaries(&node.sync(bob, cursor, 0).await).is_empty());
    assert_eq!(node.summary(bob, room).await["room"]["size"], SMALL_ROOM_MEMBERS_MAX + 2);
}

#[tokio::test]
async fn long_text_is_cut_only_in_pushes_to_other_devices() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    let bot = node.listen(bob, json!({"rooms": true, "all": true})).await;
    let lean = node.listen(ann, json!({"rooms": true, "lean": true})).await;
    let cursor = node.last_change();
    node.forget_events();
    // The limit falls inside a character.
    let long = "€".repeat(MESSAGE_TEXT_BYTES_MAX / 3);
    let number = node.post(ann, room, &long).await;
    let pushed = node.pushed(bob)[0]["message"].take();
    let cut = ROOM_PUSH_TEXT_BYTES_MAX / 3 * 3;
    assert!(pushed["text"] == long[..cut] && pushed["length"] == long.len() && pushed["seq"].is_null());
    let rest = node.get(bob, "history", json!({"conversation": room, "after": number - 1, "offset": cut})).await;
    assert!(texts(&rest) == [&long[cut..]]);
    let own = node.pushed(ann)[0]["message"].take();
    assert!(own["text"] == long && own["seq"].is_u64());
    assert!(texts(&node.pushed(bot)) == [&long]);

    node.forget_events();
    for _ in 0..5 {
        node.post(lean, room, &long).await;
    }
    assert!(texts(&node.pushed(lean)).is_empty());
    assert!(texts(&node.sync(bot, cursor, 0).await) == [&long; 6]);
    assert!(texts(&node.sync(bob, cursor, 0).await).is_empty(), "they do not fit");
    assert!(texts(&node.history(bob, room, 0).await) == [&long; 6]);
    assert!(node.longest_frame(bob) <= NODE_FRAME_BYTES_MAX);
}

#[tokio::test]
async fn largest_room_can_be_used_with_the_smallest_frames() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let others = node.apply(|machine| machine.add_accounts(30)).await;
    for all in [false, true] {
        let board =
            node.listen(bob, json!({"rooms": true, "all": all, "lean": true, "frame_max": FRAME_BYTES_MIN})).await;
        let cursor = node.last_change().max(1);
        let settings =
            json!({"name": "𐐀".repeat(NAME_CHARS_MAX), "topic": "\"".repeat(TOPIC_BYTES_MAX), "public": true});
        let users: Vec<_> = others.clone().chain([bob.id]).collect();
        let room = int(&node.write(ann, "create", json!({"room": settings, "users": users})).await["conversation"]);
        node.configure(ann, room, json!({"announce": true})).await;
        let mut numbers = Vec::new();
        for _ in 0..12 {
            numbers.push(node.post(ann, room, &"x".repeat(600)).await);
        }
        node.delete(ann, room, &numbers[2..]).await;
        let events = node.pushed(board);
        assert!(!kinds(&events).contains(&"bye") && texts(&events).len() == 12, "{events}");

        for cursor in [0, cursor] {
            let chunks = node.sync(board, cursor, 0).await;
            assert!(summaries(&chunks).iter().any(|one| one["conversation"] == room), "{chunks}");
            assert!(!all || texts(&chunks).len() >= 2, "{chunks}");
        }
        assert_eq!(node.summary(board, room).await["role"], 3);
        assert!(!summaries(&node.get(board, "rooms", json!({})).await).is_empty());
        assert_eq!(texts(&node.history(board, room, 0).await).len(), 2);
        let (mut members, mut deleted, mut after) = (Vec::<(u64, u64)>::new(), Vec::new(), 0);
        while members.len() < users.len() + 1 {
            let after = members.last().map_or(0, |(user, _)| *user);
            let page = node.get(board, "members", json!({"conversation": room, "after": after})).await;
            members.extend(roles(&page));
            assert!(!roles(&page).is_empty() && (page["more"] == true) == (members.len() <= users.len()), "{page}");
        }
        while deleted != numbers[2..] {
            let page = node.get(board, "revisions", json!({"conversation": room, "after": after})).await;
            assert!(!deletions(&page).is_empty(), "{page}");
            deleted.extend(deletions(&page));
            after = int(&page["cursor"]);
        }
        node.get(board, "people", json!({"users": users})).await;
        assert!(node.longest_frame(board) <= FRAME_BYTES_MIN);
    }
}
