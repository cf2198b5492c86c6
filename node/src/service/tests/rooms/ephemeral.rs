//! Typing and presence in rooms.

use super::*;

#[tokio::test]
async fn typing_goes_only_to_members_who_watch_the_room() {
    let (mut node, [ann, bob, cai, eve]) = Node::with_users(["ann", "bob", "cai", "eve"]).await;
    let room = node.create(ann, json!({"name": "town", "public": true}), &[bob, cai]).await;
    let other = node.create(ann, json!({"name": "other"}), &[bob, cai]).await;
    let phone = node.listen(bob, json!({"rooms": true})).await;
    for (user, conversation) in [(ann, room), (bob, room), (cai, other), (eve, room)] {
        node.ask(user, "watch", json!({"conversation": conversation})).await;
    }
    node.forget_events();
    node.get(ann, "typing", json!({"conversation": room, "on": true})).await;
    assert_eq!(node.pushed(bob), json!([{"typing": {"conversation": room, "user": ann.id, "on": true}}]));
    for user in [ann, phone, cai, eve] {
        assert_eq!(node.pushed(user), json!([]), "{}", user.name);
    }
    node.get(bob, "watch", json!({})).await;
    node.get(cai, "typing", json!({"conversation": room, "on": true})).await;
    assert_eq!((kinds(&node.pushed(ann)), node.pushed(bob)), (vec!["typing"], json!([])));
}

#[tokio::test]
async fn presence_is_visible_to_members_of_a_shared_room() {
    let (mut node, [ann, bob, cai, eve]) = Node::with_users(["ann", "bob", "cai", "eve"]).await;
    let room = node.create(ann, json!({"name": "town", "public": true}), &[bob, cai]).await;
    for (watcher, conversation, expected) in [(bob, 0, vec![ann.id]), (cai, room, vec![ann.id]), (eve, room, vec![])] {
        let others = if watcher.id == eve.id { [ann, bob] } else { [ann, eve] };
        node.ask(watcher, "watch", json!({"users": ids(&others), "conversation": conversation})).await;
        let events = node.pushed(watcher);
        let online: Vec<_> = list(&events).iter().filter_map(|event| event["presence"]["user"].as_u64()).collect();
        assert_eq!(online, expected, "{} in {conversation}", watcher.name);
    }
}

#[tokio::test]
async fn user_who_is_no_longer_watched_goes_offline() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "town"}), &[bob]).await;
    for narrower in [json!({"conversation": room}), json!({})] {
        node.get(bob, "watch", json!({"users": [ann.id], "conversation": room})).await;
        node.forget_events();
        node.get(bob, "watch", narrower).await;
        assert_eq!(node.pushed(bob), json!([{"presence": {"user": ann.id}}]));
    }
}

#[tokio::test]
async fn removed_member_no_longer_sees_presence() {
    check_presence_after_removal(false).await;
}

#[tokio::test]
async fn dropped_effect_of_a_removal_still_ends_presence() {
    check_presence_after_removal(true).await;
}

#[tokio::test]
async fn presence_of_a_user_who_has_left_or_whose_room_is_deleted_is_hidden() {
    for deletes_room in [false, true] {
        let (mut node, [ann]) = Node::with_users(["ann"]).await;
        let dee = node.apply(|machine| machine.signup("dee")).await;
        let created = node.write(ann, "create", json!({"room": {"name": "team"}, "users": [dee]})).await;
        let room = int(&created["conversation"]);
        node.get(ann, "watch", json!({"users": [dee], "conversation": room})).await;
        if deletes_room {
            let listed = node.get(ann, "conversations", json!({"conversation": room})).await;
            let gone = json!({"gone": true, "changed": listed["conversations"][0]["room"]["changed"]});
            node.write(ann, "configure", json!({"conversation": room, "room": gone})).await;
        } else {
            node.apply(|machine| machine.write(dee, ops::set_role(room, &[], Role::Out))).await;
        }
        node.forget_events();
        node.come_online(dee).await;
        assert_eq!(node.pushed(ann), json!([]), "{deletes_room}");
    }
}

async fn check_presence_after_removal(drops_effects: bool) {
    let (mut node, [ann, bob, cai]) = Node::with_users(["ann", "bob", "cai"]).await;
    let dee = node.apply(|machine| machine.signup("dee")).await;
    let created = json!({"room": {"name": "team"}, "users": [bob.id, cai.id, dee]});
    let room = int(&node.write(ann, "create", created).await["conversation"]);
    for watcher in [bob, cai] {
        node.get(watcher, "watch", json!({"users": [dee], "conversation": room})).await;
    }
    if drops_effects {
        node.write(ann, "set_role", json!({"conversation": room, "users": [dee], "role": Role::Owner.number()})).await;
        // While the gap is open, the queue drops effects as if it were full.
        node.server.gap.open();
        node.apply(|machine| machine.write(dee, ops::set_role(room, &[bob.id], Role::Out))).await;
    } else {
        node.set_role(ann, room, &[bob], Role::Out).await;
    }
    node.forget_events();
    node.come_online(dee).await;
    assert_eq!((kinds(&node.pushed(cai)), node.pushed(bob)), (vec!["presence"], json!([])));
}
