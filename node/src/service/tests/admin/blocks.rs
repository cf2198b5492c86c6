//! Messages, typing and presence between users of whom one has blocked the other.

use super::*;

/// Starts a node on which ann and bob have a direct conversation, and returns its id.
async fn acquainted() -> (Node, [User; 2], u64) {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let sent = node.write(ann, "send", json!({"username": "bob", "text": "hello"})).await;
    (node, [ann, bob], int(&sent["conversation"]))
}

/// Takes a session's events, and returns whether each presence event among them says online.
fn presence(node: &mut Node, user: User) -> Vec<bool> {
    let events = node.pushed(user);
    list(&events).iter().filter_map(|event| event.get("presence")).map(|event| event["online"] == true).collect()
}

#[tokio::test]
async fn block_stops_messages_and_typing_both_ways() {
    let (mut node, [ann, bob], conversation) = acquainted().await;
    node.write(ann, "block", json!({"user": bob.id, "on": true})).await;
    for (from, to, why) in [(ann, bob, "have blocked"), (bob, ann, "does not accept")] {
        let refused = node.try_write(from, "send", json!({"conversation": conversation, "text": "hi"})).await;
        assert!(code(&refused) == 221 && refused["error"]["text"].as_str().unwrap().contains(why), "{refused}");
        let legacy = node.legacy_login(from.name).await;
        assert!(error_text(&node.server.say(legacy, from.name, "ann_bob", "hi").await).contains(why));
        node.forget_events();
        node.get(from, "typing", json!({"conversation": conversation, "on": true})).await;
        assert_eq!(node.pushed(to), json!([]));
    }
    node.write(ann, "block", json!({"user": bob.id, "on": false})).await;
    node.forget_events();
    node.get(bob, "typing", json!({"conversation": conversation, "on": false})).await;
    assert_eq!(kinds(&node.pushed(ann)), ["typing"]);
}

#[tokio::test]
async fn block_hides_presence_from_both_live_watchers_until_it_ends() {
    let (mut node, [ann, bob], _) = acquainted().await;
    for (watcher, other) in [(ann, bob), (bob, ann)] {
        node.get(watcher, "watch", json!({"users": [other.id]})).await;
        assert_eq!(presence(&mut node, watcher), [true]);
    }
    for on in [true, false] {
        node.write(ann, "block", json!({"user": bob.id, "on": on})).await;
        assert_eq!([presence(&mut node, ann), presence(&mut node, bob)], [[!on], [!on]]);
        let phone = node.log_in(bob, json!({})).await;
        node.get(phone, "watch", json!({"users": [ann.id]})).await;
        assert_eq!(presence(&mut node, phone).is_empty(), on);
    }
}

#[tokio::test]
async fn block_by_a_user_of_another_node_hides_their_presence_and_pushes_nothing() {
    let (mut node, [bob]) = Node::with_users(["bob"]).await;
    let ann = node.apply(|machine| machine.signup("ann")).await;
    node.write(bob, "send", json!({"username": "ann", "text": "hello"})).await;
    node.get(bob, "watch", json!({"users": [ann]})).await;
    node.forget_events();
    let block = EncodedOp::new(&chat_state::features::blocks::SetBlocked { user: bob.id, blocked: true });
    assert_eq!(node.apply(|machine| machine.write(ann, block)).await, Outcome::Done);
    node.come_online(ann).await;
    assert_eq!(node.pushed(bob), json!([]));
}
