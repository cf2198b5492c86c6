//! The directory, member lists, and names by id.

use super::*;

#[tokio::test]
async fn directory_lists_live_public_rooms_without_their_messages() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let mut rooms = Vec::new();
    for name in ["TNF-α lab", "Kitchen", "garden", "Old lab"] {
        let room = node.create(ann, json!({"name": name, "public": true, "history": true}), &[]).await;
        node.post(ann, room, "for members").await;
        rooms.push(room);
    }
    node.create(ann, json!({"name": "private lab"}), &[bob]).await;
    node.set_role(bob, rooms[0], &[], Role::Member).await;
    node.set_role(ann, rooms[1], &[bob], Role::Banned).await;
    node.configure(ann, rooms[3], json!({"archived": true})).await;
    let (lab, kitchen, garden) = ((rooms[0], 3), (rooms[1], 1), (rooms[2], 2));
    for (request, expected, more) in [
        (json!({}), vec![garden, kitchen, lab], false),
        (json!({"pattern": "LAB"}), vec![lab], false),
        (json!({"pattern": "k*"}), vec![kitchen], false),
        (json!({"pattern": "%"}), vec![], false),
        (json!({"skip": 1, "limit": 1}), vec![kitchen], true),
        (json!({"skip": 2, "limit": 1}), vec![lab], false),
        (json!({"skip": u64::MAX, "limit": u64::MAX}), vec![], false),
    ] {
        let page = node.get(bob, "rooms", request.clone()).await;
        let found: Vec<_> = summaries(&page).iter().map(|one| (int(&one["conversation"]), int(&one["role"]))).collect();
        assert_eq!((found, page["more"] == true), (expected, more), "{request}");
        assert!(summaries(&page).iter().all(|one| one["room"]["name"].is_string()) && revealed(&page).is_empty());
    }
    assert_eq!(code(&node.ask(bob, "history", json!({"conversation": rooms[2]})).await), 208);
    assert_eq!(code(&node.ask(bob, "rooms", json!({"pattern": "x".repeat(257)})).await), 200);
}

#[tokio::test]
async fn members_are_filtered_and_paged() {
    let (mut node, [ann, bob, cai, dee, eve]) = Node::with_users(["ann", "bob", "cai", "dee", "eve"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[eve, dee, cai, bob]).await;
    node.set_role(ann, room, &[cai], Role::Moderator).await;
    node.set_role(ann, room, &[dee], Role::Banned).await;
    node.set_role(eve, room, &[], Role::Out).await;
    node.write(bob, "nickname", json!({"nickname": "Robert"})).await;
    let [owner, member, moderator] = [(ann.id, 5), (bob.id, 3), (cai.id, 4)];
    for (mut request, expected, total, more) in [
        (json!({}), vec![owner, member, moderator], 3, false),
        (json!({"limit": 2}), vec![owner, member], 3, true),
        (json!({"limit": 2, "after": ann.id}), vec![member, moderator], 3, false),
        (json!({"after": u64::MAX}), vec![], 3, false),
        (json!({"role": 4}), vec![moderator], 1, false),
        (json!({"role": 1}), vec![(dee.id, 1)], 1, false),
        (json!({"pattern": "ROB"}), vec![member], 1, false),
        (json!({"pattern": "a", "role": 5}), vec![owner], 1, false),
    ] {
        request["conversation"] = json!(room);
        let page = node.get(cai, "members", request.clone()).await;
        assert_eq!((roles(&page), int(&page["total"]), page["more"] == true), (expected, total, more), "{request}");
    }
    for role in [1, 2, 9] {
        let reply = node.ask(bob, "members", json!({"conversation": room, "role": role})).await;
        assert!(roles(&reply).is_empty(), "a member lists only members: {reply}");
    }
}

#[tokio::test]
async fn only_the_sender_learns_who_has_read_a_message() {
    let (mut node, [ann, bob, cai, dee]) = Node::with_users(["ann", "bob", "cai", "dee"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob, cai]).await;
    let number = node.post(ann, room, "hello").await;
    node.mark_read(ann, room, number).await;
    node.mark_read(bob, room, number).await;
    // Her read position starts above the message, which she cannot see.
    node.set_role(ann, room, &[dee], Role::Member).await;
    let readers = json!({"conversation": room, "read": number});
    assert_eq!(roles(&node.get(ann, "members", readers.clone()).await), [(bob.id, 3)]);
    let reply = node.ask(cai, "members", readers).await;
    assert!(roles(&reply).is_empty(), "{reply}");
    let page = node.get(cai, "members", json!({"conversation": room})).await;
    assert!(find(&page, &["read"], Value::is_u64).is_empty(), "{page}");
}

#[tokio::test]
async fn people_are_fetched_by_id() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let reply = node.get(ann, "people", json!({"users": [0, bob.id, 99, u64::MAX]})).await;
    assert_eq!(reply["people"], json!([{"user": bob.id, "username": "bob"}]));
    let too_many = vec![1; wire::limits::PEOPLE_PER_REPLY_MAX + 1];
    assert_eq!(code(&node.ask(ann, "people", json!({"users": too_many})).await), 200);
}

#[tokio::test]
async fn conversation_list_pages_through_rooms_and_direct_conversations() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let one = node.create(ann, json!({"name": "one"}), &[bob]).await;
    let two = node.create(ann, json!({"name": "two"}), &[bob]).await;
    let left = node.create(ann, json!({"name": "left"}), &[bob]).await;
    node.set_role(bob, left, &[], Role::Out).await;
    node.post(ann, two, "oldest").await;
    let direct = int(&node.write(ann, "send", json!({"username": "bob", "text": "hello"})).await["conversation"]);
    node.post(ann, one, "newest").await;
    for (skip, expected) in [one, direct, two].into_iter().enumerate() {
        let page = node.get(bob, "conversations", json!({"skip": skip, "limit": 1})).await;
        assert_eq!((int(&summaries(&page)[0]["conversation"]), page["more"] == true), (expected, skip < 2));
        assert_eq!(node.summary(bob, expected).await["conversation"], expected);
    }
    node.write(bob, "pin", json!({"conversation": two, "pinned": true})).await;
    assert_eq!(node.sync(bob, 0, 0).await[0]["records"][3], json!({"table": "pins", "key": two, "value": 1}));
}
