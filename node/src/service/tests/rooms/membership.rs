//! What a user can see of a room before joining, as a member, and after leaving.

use super::*;

#[tokio::test]
async fn removed_member_learns_nothing_after_the_removal() {
    for (role, at_once) in [(Role::Out, false), (Role::Out, true), (Role::Banned, true)] {
        let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
        let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
        let bot = node.listen(bob, json!({"rooms": true, "all": true})).await;
        node.get(bob, "watch", json!({"conversation": room})).await;
        let before = node.post(ann, room, "before").await;
        for device in [bob, bot] {
            assert_eq!(texts(&node.pushed(device)), ["before"]);
        }
        if at_once {
            let after = json!({"conversation": room, "text": "after"});
            node.write_at_once(&[(ann, "set_role", set_role(room, &[bob], role)), (ann, "send", after)]).await;
        } else {
            node.set_role(ann, room, &[bob], role).await;
            node.post(ann, room, "after").await;
        }
        assert!(texts(&node.pushed(ann)).contains(&"after"));
        node.configure(ann, room, json!({"name": "name after", "topic": "topic after"})).await;
        node.delete(ann, room, &[before]).await;
        node.get(ann, "typing", json!({"conversation": room, "on": true})).await;

        let out = json!({"conversation": room, "role": role.number()});
        for device in [bob, bot] {
            let events = node.pushed(device);
            assert_eq!((kinds(&events), summaries(&events)), (vec!["update"], vec![&out]), "{events}");
            assert!(delivered(&events).is_empty(), "{events}");
        }
        let replies = node.read_everything(bob, room).await;
        assert!(!replies.to_string().contains("after") && deletions(&replies).is_empty(), "{replies}");
        assert!(summaries(&replies).iter().all(|one| **one == out), "{replies}");
        assert_eq!(summaries(&node.sync(bob, 1, 0).await), [&out], "an offline device learns of the removal");
        assert!(summaries(&node.sync(bob, 0, 0).await).is_empty());

        let refused = node.try_write(bob, "send", json!({"conversation": room, "text": "from the outbox"})).await;
        assert!(code(&refused) == 221 && refused["error"]["text"].is_string(), "{refused}");
        node.write(bob, "send", json!({"username": "ann", "text": "why?"})).await;
        assert_eq!(texts(&node.pushed(ann)), ["why?"]);
    }
}

#[tokio::test]
async fn former_member_learns_which_of_its_messages_to_erase() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    let deleted = node.post(ann, room, "deleted").await;
    let edited = node.post(ann, room, "edited").await;
    let liked = node.post(ann, room, "liked").await;
    node.set_role(ann, room, &[bob], Role::Banned).await;
    let later = node.post(ann, room, "later").await;
    node.delete(ann, room, &[deleted, later]).await;
    node.write(ann, "edit", json!({"conversation": room, "number": edited, "text": "secret"})).await;
    for number in [edited, liked] {
        node.write(ann, "react", json!({"conversation": room, "number": number, "emoji": "👍", "on": true})).await;
    }

    let first = node.get(bob, "revisions", json!({"conversation": room, "former": true, "limit": 1})).await;
    assert_eq!((deletions(&first), &first["more"]), (vec![deleted], &json!(true)));
    let second =
        node.get(bob, "revisions", json!({"conversation": room, "former": true, "after": first["cursor"]})).await;
    assert_eq!((deletions(&second), &second["edited"]), (vec![], &json!([edited])));
    assert!(!second.to_string().contains("secret"), "{second}");

    node.configure(ann, room, json!({"gone": true})).await;
    assert_eq!(node.get(bob, "revisions", json!({"conversation": room, "former": true})).await["gone"], true);
}

#[tokio::test]
async fn outsider_cannot_tell_a_private_room_from_none() {
    let (mut node, [ann, eve]) = Node::with_users(["ann", "eve"]).await;
    let room = node.create(ann, json!({"name": "secret name", "history": true}), &[]).await;
    let number = node.post(ann, room, "secret text").await;
    let settings = node.summary(ann, room).await["room"].take();
    let replies = node.read_everything(eve, room).await;
    assert!(!replies.to_string().contains("secret"), "{replies}");
    for (name, mut content, is_write) in [
        ("history", json!({}), false),
        ("next", json!({}), false),
        ("revisions", json!({}), false),
        ("revisions", json!({"former": true}), false),
        ("members", json!({}), false),
        ("mentions", json!({"text": "@ann"}), false),
        ("typing", json!({"on": true}), false),
        ("send", json!({"text": "hello"}), true),
        ("delete", json!({"numbers": [number]}), true),
        ("clear", json!({"upto": number}), true),
        ("pin", json!({"pinned": true}), true),
        ("configure", json!({"room": settings}), true),
        ("set_role", json!({"role": 3}), true),
        ("set_role", json!({"role": 2}), true),
        ("set_role", json!({"role": 2, "users": [ann.id]}), true),
    ] {
        let mut replies = Vec::new();
        for conversation in [room, 999] {
            content["conversation"] = json!(conversation);
            let content = if is_write { node.numbered(eve, content.clone()) } else { content.clone() };
            replies.push(node.ask(eve, name, content).await);
        }
        assert_eq!((code(&replies[0]), &replies[0]), (208, &replies[1]), "{name} {content}");
    }
    assert_eq!(node.pushed(eve), json!([]));
}

#[tokio::test]
async fn rejoining_reveals_nothing_from_before() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let bot = node.listen(bob, json!({"rooms": true, "all": true})).await;
    let room = node.create(ann, json!({"name": "team"}), &[]).await;
    let mut hidden = vec![node.post(ann, room, "m1").await];
    node.set_role(ann, room, &[bob], Role::Member).await;
    assert!(revealed(&node.read_everything(bob, room).await).is_empty());
    node.post(ann, room, "m2").await;
    assert_eq!(revealed(&node.read_everything(bob, room).await), ["m2"]);
    node.set_role(bob, room, &[], Role::Out).await;
    hidden.push(node.post(ann, room, "m3").await);
    node.set_role(ann, room, &[bob], Role::Member).await;
    let summary = node.summary(bob, room).await;
    assert!(int(&summary["cleared"]) >= hidden[1] && summary["newest"].is_null(), "{summary}");
    node.post(ann, room, "m4").await;

    assert_eq!(revealed(&node.read_everything(bob, room).await), ["m4"]);
    for limit in [1, 0] {
        assert_eq!(texts(&node.history(bob, room, limit).await), ["m4"]);
    }
    // Not even the deletion of a hidden message is reported.
    node.delete(ann, room, &hidden).await;
    assert!(deletions(&node.read_everything(bob, room).await).is_empty());
    for device in [bob, bot] {
        let events = node.pushed(device);
        assert_eq!((texts(&events), revealed(&events)), (vec!["m2", "m4"], vec!["m2", "m4"]), "{events}");
        assert!(deletions(&events).is_empty(), "{events}");
    }
}

#[tokio::test]
async fn leaving_and_rejoining_within_one_push_hides_the_messages_between() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    let bot = node.listen(bob, json!({"rooms": true, "all": true})).await;
    let send = |text| (ann, "send", json!({"conversation": room, "text": text}));
    let set = |role| (ann, "set_role", set_role(room, &[bob], role));
    node.write_at_once(&[set(Role::Out), send("between"), set(Role::Member), send("back")]).await;
    node.post(ann, room, "later").await;
    for device in [bob, bot] {
        let events = node.pushed(device);
        assert_eq!((texts(&events), revealed(&events)), (vec!["back", "later"], vec!["back", "later"]), "{events}");
    }
}

#[tokio::test]
async fn opening_the_history_reveals_only_later_messages() {
    let (mut node, [ann, bob, cai]) = Node::with_users(["ann", "bob", "cai"]).await;
    let room = node.create(ann, json!({"name": "town", "public": true}), &[]).await;
    node.post(ann, room, "closed").await;
    node.configure(ann, room, json!({"history": true})).await;
    node.post(ann, room, "open").await;
    // Other settings leave the beginning of the history where it is.
    node.configure(ann, room, json!({"topic": "plans"})).await;
    node.set_role(bob, room, &[], Role::Member).await;
    assert_eq!(revealed(&node.read_everything(bob, room).await), ["open"]);
    node.configure(ann, room, json!({"history": false})).await;
    node.set_role(cai, room, &[], Role::Member).await;
    assert!(revealed(&node.read_everything(cai, room).await).is_empty());
    assert_eq!(texts(&node.history(bob, room, 0).await), ["open"]);
}

#[tokio::test]
async fn cleared_messages_stay_hidden_after_rejoining() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "town", "public": true, "history": true}), &[bob]).await;
    let cleared = node.post(ann, room, "cleared").await;
    node.post(ann, room, "kept").await;
    node.forget_events();
    node.write(bob, "clear", json!({"conversation": room, "upto": cleared})).await;
    let events = node.pushed(bob);
    let summary = summaries(&events)[0];
    assert_eq!((int(&summary["cleared"]), int(&summary["unread"])), (cleared, 1), "{summary}");
    assert_eq!(node.pushed(ann), json!([]));
    node.set_role(bob, room, &[], Role::Out).await;
    node.set_role(bob, room, &[], Role::Member).await;
    assert_eq!(revealed(&node.read_everything(bob, room).await), ["kept"]);
    node.delete(ann, room, &[cleared]).await;
    assert!(deletions(&node.pushed(bob)).is_empty());
}

#[tokio::test]
async fn room_keeps_an_owner_when_both_leave_at_once() {
    let (mut node, [ann, bob, cai]) = Node::with_users(["ann", "bob", "cai"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob, cai]).await;
    node.set_role(ann, room, &[bob], Role::Owner).await;
    node.write_at_once(&[ann, bob].map(|owner| (owner, "set_role", set_role(room, &[], Role::Out)))).await;
    assert_eq!(list(&node.pushed(bob)).iter().map(code).max(), Some(0));
    assert_eq!(roles(&node.get(cai, "members", json!({"conversation": room})).await), [(cai.id, 5)]);
}

#[tokio::test]
async fn deleting_the_only_owners_account_passes_the_room_on() {
    let (mut node, [ann, bob, cai]) = Node::with_users(["ann", "bob", "cai"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob, cai]).await;
    node.set_role(ann, room, &[cai], Role::Moderator).await;
    node.post(ann, room, "stays").await;
    node.post(bob, room, "unread").await;
    node.forget_events();
    let lost = node.get(ann, "delete_account", json!({"password": PASSWORD, "confirm": true})).await;
    assert_eq!(int(&lost["count"]), 0, "only direct conversations count");
    let events = node.pushed(cai);
    assert_eq!(summaries(&events).last().map(|one| int(&one["role"])), Some(5), "{events}");
    let events = node.pushed(bob);
    assert!(find(&events, &["people"], |_| false).iter().any(|one| one["gone"] == true), "{events}");
    node.configure(cai, room, json!({"name": "ours"})).await;
    assert_eq!(roles(&node.get(bob, "members", json!({"conversation": room})).await), [(bob.id, 3), (cai.id, 5)]);
    assert_eq!(node.summary(bob, room).await["room"]["size"], 2);
    assert_eq!(texts(&node.history(bob, room, 0).await), ["unread", "stays"]);
}

#[tokio::test]
async fn old_messages_and_notices_are_never_unread() {
    let (mut node, [bob]) = Node::with_users(["bob"]).await;
    let town = Room { name: "town", public: true, history: true, ..Room::default() };
    let (ann, room) = node
        .apply(|machine| {
            let ann = machine.signup("ann");
            let room = machine.create_room(ann, town, &[]);
            let post = |index| as_device(ann, ops::send(Chat::Id(room), &format!("m{index}")));
            machine.apply_all(&(1..=5000).map(post).collect::<Vec<_>>());
            (ann, room)
        })
        .await;
    let bot = node.listen(bob, json!({"rooms": true, "all": true})).await;
    node.set_role(bob, room, &[], Role::Member).await;
    let check = async |node: &mut Node| {
        for device in [bob, bot] {
            let events = node.pushed(device);
            assert!(texts(&events).is_empty(), "{events}");
            for cursor in [0, 1] {
                let chunks = node.sync(device, cursor, 0).await;
                assert!(texts(&chunks).is_empty(), "{chunks}");
                let summary = *summaries(&chunks).last().unwrap();
                assert_eq!((int(&summary["unread"]), &summary["newest"]["text"]), (0, &json!("m5000")), "{summary}");
            }
            let summary = node.summary(device, room).await;
            assert_eq!((int(&summary["unread"]), &summary["newest"]["text"]), (0, &json!("m5000")), "{summary}");
        }
    };
    check(&mut node).await;

    let changed = int(&node.summary(bob, room).await["room"]["changed"]);
    node.apply(|machine| {
        for index in 0..50 {
            let guest = machine.signup(&format!("guest{index}"));
            machine.write(guest, ops::set_role(room, &[], Role::Member));
            machine.write(guest, ops::set_role(room, &[], Role::Out));
        }
        machine.write(ann, ops::configure(room, Room { topic: "news", changed, ..town }));
    })
    .await;
    check(&mut node).await;
    assert_eq!(node.summary(bob, room).await["room"]["topic"], "news");
    let page = node.get(bob, "history", json!({"conversation": room, "before": 3})).await;
    assert_eq!(texts(&page), ["m1"], "the history is open");
}

#[tokio::test]
async fn rename_by_a_blocked_owner_is_pushed_only_as_a_notice() {
    let (mut node, [bully, victim, friend]) = Node::with_users(["bully", "victim", "friend"]).await;
    let room = node.create(bully, json!({"name": "team"}), &[victim, friend]).await;
    node.write(victim, "block", json!({"user": bully.id, "on": true})).await;
    let changed = int(&node.summary(bully, room).await["room"]["changed"]);
    let settings = json!({"name": "insult", "changed": changed});
    node.write(bully, "configure", json!({"conversation": room, "room": settings})).await;

    let gets_the_name = |node: &mut Node, user| node.pushed(user).to_string().contains(r#""name":"insult""#);
    assert!(gets_the_name(&mut node, friend));
    assert!(!gets_the_name(&mut node, victim));
    node.write(victim, "block", json!({"user": bully.id, "on": false})).await;
    assert!(gets_the_name(&mut node, victim));
}

#[tokio::test]
async fn room_of_two_is_not_their_direct_conversation() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "bob"}), &[bob]).await;
    let alone = node.create(ann, json!({"name": "ann"}), &[]).await;
    node.post(ann, room, "in the room").await;
    let sent = node.write(ann, "send", json!({"username": "bob", "text": "direct"})).await;
    let direct = int(&sent["conversation"]);
    assert!(direct != room && sent["number"] == 1, "{sent}");
    let opened = node.get(bob, "open", json!({"username": "ann"})).await;
    assert!(opened["conversation"] == direct && opened["role"].is_null() && opened["room"].is_null(), "{opened}");
    assert_ne!(node.get(ann, "open", json!({"username": "ann"})).await["conversation"], alone);
    assert_eq!(texts(&node.history(bob, room, 0).await), ["in the room"]);
    assert_eq!(texts(&node.history(bob, direct, 0).await), ["direct"]);
    let page = node.get(bob, "conversations", json!({})).await;
    let listed: Vec<_> = summaries(&page).iter().map(|one| (int(&one["conversation"]), int(&one["role"]))).collect();
    assert_eq!(listed, [(direct, 0), (room, 3)]);
    assert_eq!(code(&node.try_write(ann, "set_role", set_role(direct, &[bob], Role::Out)).await), 208);
}

#[tokio::test]
async fn deleted_room_leaves_all_lists_at_once() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let room = node.create(ann, json!({"name": "secret name", "public": true, "history": true}), &[bob]).await;
    node.post(ann, room, "secret text").await;
    let cursor = node.last_change();
    node.forget_events();
    node.configure(ann, room, json!({"gone": true})).await;
    let events = node.pushed(bob);
    assert_eq!(find(&events, &["room"], |room| room["gone"] == true), [&json!({"gone": true})], "{events}");
    let gone = json!({"conversation": room, "role": 2, "room": {"gone": true}});
    assert_eq!(summaries(&node.sync(bob, cursor, 0).await), [&gone]);
    assert!(summaries(&node.sync(bob, 0, 0).await).is_empty());
    for user in [ann, bob] {
        let replies = node.read_everything(user, room).await;
        assert!(!replies.to_string().contains("secret"), "{replies}");
        assert_eq!(code(&node.try_write(user, "send", json!({"conversation": room, "text": "late"})).await), 221);
    }
}

#[tokio::test]
async fn clients_without_rooms_see_none() {
    let (mut node, [ann, bob]) = Node::with_users(["ann", "bob"]).await;
    let old = [node.listen(bob, json!({})).await, node.listen(bob, json!({"all": true})).await];
    let legacy = node.server.connect(Codec::Json).await;
    let before = [node.server.ask(legacy, login("bob")).await, node.server.ask(legacy, chats("bob")).await];
    let room = node.create(ann, json!({"name": "team"}), &[bob]).await;
    node.post(ann, room, "hello").await;
    let own = node.post(bob, room, "own").await;
    node.delete(bob, room, &[own]).await;
    node.configure(ann, room, json!({"topic": "plans"})).await;
    node.get(ann, "typing", json!({"conversation": room, "on": true})).await;
    node.write(ann, "nickname", json!({"nickname": "Annie"})).await;
    node.mark_read(bob, room, 1).await;
    node.set_role(ann, room, &[bob], Role::Moderator).await;
    for device in old {
        // Records go to all devices of a user, which ignore the tables that they do not know.
        let records = json!([{"table": "unread", "key": room, "value": ann.id}]);
        assert_eq!(node.pushed(device), json!([{"update": {"cursor": 5, "records": records}}]));
        let cursor = node.last_change();
        assert_eq!(node.sync(device, 1, 0).await, json!([{"cursor": cursor, "records": records}]));
        assert!(summaries(&node.sync(device, 0, 0).await).is_empty());
        assert_eq!(node.get(device, "conversations", json!({})).await, json!({}));
        assert_eq!(node.get(device, "unread", json!({})).await, json!({}));
    }
    assert_eq!([node.server.ask(legacy, login("bob")).await, node.server.ask(legacy, chats("bob")).await], before);
    // A request that names the room works in any session.
    node.post(old[0], room, "from a script").await;
    assert_eq!(texts(&node.history(old[0], room, 0).await), ["from a script", "hello"]);
    assert_eq!(node.pushed(old[0]), json!([]));
}
