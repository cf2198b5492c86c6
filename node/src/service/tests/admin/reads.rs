//! The reads of administration: who may make them, what they hold, and how they are paged.

use wire::limits::FRAME_BYTES_MIN;

use super::*;

const DAY_MS: u64 = 24 * HOUR_MS;

#[tokio::test]
async fn reads_of_administrators_are_refused_to_others() {
    let (mut node, [ann, bob]) = Node::with_admin(Rates::OFF, ["ann", "bob"]).await;
    let reads = ["accounts", "invitations", "reports", "audit", "health"].map(|name| (name, json!({})));
    for (name, content) in reads.into_iter().chain([("rooms", json!({"all": true})), ("policy", json!({"days": 1}))]) {
        node.get(ann, name, content.clone()).await;
        assert_eq!(code(&node.ask(bob, name, content.clone()).await), 221, "{name}");
        let anonymous = node.anonymously(name, content).await;
        assert_eq!(code(&anonymous), u64::from(wire::v2::Code::NotLoggedIn.number()), "{name}");
    }
    let defaults = json!({"signup": SignupMode::Open.number(), "password_length": 8, "device_days": 90, "file_mb": 1024, "quota_mb": 4096, "sole_admin": 1, "calls": 1});
    assert_eq!(node.get(bob, "policy", json!({})).await, defaults);
}

#[tokio::test]
async fn welcome_announces_administration_only_when_asked() {
    let mut server = Server::start().await;
    for admin in [false, true] {
        let client = server.open(Ipv4Addr::LOCALHOST, Codec::Json2).await;
        let welcome = server.request(client, "hello", json!({"samira": 2, "admin": admin})).await;
        assert_eq!(welcome["welcome"]["admin"] == true, admin);
    }
}

#[tokio::test]
async fn lists_show_flags_private_rooms_and_warnings() {
    let (mut node, [ann, bob, cai]) = Node::with_admin(Rates::OFF, ["ann", "bob", "cai"]).await;
    node.log_in(bob, json!({})).await;
    node.administer(ann, AdminAct::Suspend, cai).await;
    let page = node.get(ann, "accounts", json!({})).await;
    let row =
        |one: &Value| (one["admin"] == true, one["suspended"] == true, int(&one["devices"]), int(&one["seen_ms"]) > 0);
    let rows: Vec<_> = list(&page["accounts"]).iter().map(row).collect();
    assert_eq!(rows, [(true, false, 1, true), (false, false, 2, true), (false, true, 0, false)]);
    let found = node.get(ann, "accounts", json!({"pattern": "bo"})).await;
    assert!(found["total"] == 1 && found["accounts"][0]["person"]["user"] == bob.id && found["more"].is_null());

    let room = node.create(bob, json!({"name": "private"}), &[]).await;
    assert!(list(&node.get(ann, "rooms", json!({})).await["conversations"]).is_empty());
    let listed = &node.get(ann, "rooms", json!({"all": true})).await["conversations"][0];
    assert!(listed["conversation"] == room && listed["newest"].is_null(), "{listed}");
    assert_ne!(code(&node.ask(ann, "history", json!({"conversation": room})).await), 0);

    node.server.with(|inner| inner.has_free_space = false);
    let health = node.get(ann, "health", json!({})).await;
    assert!(health["problems"][0].as_str().unwrap().contains("nearly full") && health["nodes"][0]["online"] == true);
}

#[tokio::test]
async fn report_keeps_its_copy_and_the_audit_log_has_no_text() {
    let (mut node, [ann, bob, cai]) = Node::with_admin(Rates::OFF, ["ann", "bob", "cai"]).await;
    let room = node.create(bob, json!({"name": "yard"}), &[cai]).await;
    let number = node.post(bob, room, "insult").await;
    node.write(cai, "report", json!({"conversation": room, "number": number, "reason": "rude"})).await;
    node.delete(bob, room, &[number]).await;
    let report = node.get(ann, "reports", json!({})).await["reports"][0].take();
    let shown =
        [&report["by"]["username"], &report["person"]["username"], &report["name"], &report["text"], &report["reason"]];
    assert_eq!(shown, ["cai", "bob", "yard", "insult", "rude"]);

    node.write(ann, "administer", json!({"act": AdminAct::DismissReport.number(), "report": report["id"]})).await;
    assert_eq!(node.get(ann, "reports", json!({})).await, json!({}));
    let audit = node.get(ann, "audit", json!({})).await["audit"].take();
    let row = |row: &Value| (int(&row["act"]), int(&row["by"]["user"]), int(&row["person"]["user"]));
    let expected = [(AdminAct::DismissReport.number(), ann.id, bob.id), (AdminAct::Promote.number(), 0, ann.id)];
    assert_eq!(list(&audit).iter().map(row).collect::<Vec<_>>(), expected);
    assert!(!audit.to_string().contains("insult"));
}

#[tokio::test]
async fn smallest_frames_page_through_every_list() {
    let (mut node, [ann, bob]) = Node::with_admin(Rates::OFF, ["ann", "bob"]).await;
    node.apply(|machine| machine.add_accounts(10)).await;
    for number in 1..=6 {
        let sent = node.write(bob, "send", json!({"username": "ann", "text": "é".repeat(4096)})).await;
        node.write(ann, "report", json!({"conversation": sent["conversation"], "number": number})).await;
        node.invite(ann, &number.to_string(), json!({})).await;
    }
    let small = node.log_in(ann, json!({"frame_max": FRAME_BYTES_MIN})).await;
    for (name, key, count) in
        [("accounts", "person", 12), ("invitations", "digest", 6), ("reports", "id", 6), ("audit", "id", 7)]
    {
        let keys = |page: &Value| list(&page[name]).iter().map(|item| item[key].clone()).collect::<Vec<_>>();
        let (whole, mut paged) = (keys(&node.get(ann, name, json!({})).await), Vec::<Value>::new());
        loop {
            let position =
                if key == "id" { json!({"before": paged.last().map_or(0, int)}) } else { json!({"skip": paged.len()}) };
            let page = node.get(small, name, position).await;
            assert!((1..count).contains(&keys(&page).len()), "{page}");
            paged.extend(keys(&page));
            if page["more"] != true {
                break;
            }
        }
        assert_eq!((whole.len(), &whole), (count, &paged), "{name}");
    }
    let frames = node.server.sent.iter().filter(|(conn, _)| *conn == small.client.conn);
    assert!(frames.map(|(_, bytes)| bytes.len()).max() <= Some(FRAME_BYTES_MIN));
}

#[tokio::test]
async fn old_messages_are_counted_for_those_who_may_set_the_period() {
    // The messages are ten days old by the node's clock, except the last.
    let clock = Clock::manual(START_MS);
    let mut node = Node::on(Server::start_with(clock, Entropy::system(), true, Rates::OFF, Quota::default()));
    clock.advance(Duration::from_millis(10 * DAY_MS));
    let [ann, bob, cai, dee] = node.sign_up(["ann", "bob", "cai", "dee"]).await;
    node.operate(EncodedOp::new(&Administer::SetAdmin { user: ann.id, admin: true })).await;
    let room = node.create(bob, json!({"name": "yard"}), &[cai]).await;
    node.post(cai, room, "old").await;
    let direct = int(&node.write(cai, "send", json!({"username": "dee", "text": "old"})).await["conversation"]);
    node.apply(|machine| machine.later_than(clock.unix_ms())).await;
    node.post(cai, room, "new").await;

    let unknown = u64::from(wire::v2::Code::NoSuchConversation.number());
    for (user, conversation, days, expected) in [
        (ann, 0, 5, Ok(2)),
        (ann, 0, 20, Ok(0)),
        (ann, room, 5, Ok(1)),
        (bob, room, 5, Ok(1)),
        (cai, room, 5, Err(221)),
        (dee, room, 5, Err(unknown)),
        (ann, direct, 5, Err(unknown)),
    ] {
        let reply = node.ask(user, "policy", json!({"days": days, "conversation": conversation})).await;
        let found = if code(&reply) == 0 { Ok(int(&reply["policy"]["count"])) } else { Err(code(&reply)) };
        assert_eq!(found, expected, "{} in {conversation}", user.name);
    }
}

#[tokio::test]
async fn expiry_in_a_room_is_pushed_as_a_summary_with_the_new_floor() {
    let (mut node, [ann, eve]) = Node::with_users(["ann", "eve"]).await;
    let room = node.create(ann, json!({"name": "yard"}), &[]).await;
    let number = node.post(ann, room, "old").await;
    let policy = json!({"key": Setting::MessageDays.number(), "value": 1, "conversation": room});
    node.apply(|machine| machine.later_than(machine.time_ms() + 2 * DAY_MS)).await;
    assert_eq!(code(&node.try_write(ann, "set_policy", policy.clone()).await), 232);
    node.get(ann, "reauthenticate", json!({"password": PASSWORD})).await;
    node.write(ann, "set_policy", policy).await;
    assert_eq!(node.summary(ann, room).await["room"]["days"], 1);
    node.forget_events();
    node.apply(|machine| machine.apply(Command::Expire { conversation: room, now_ms: machine.time_ms() })).await;
    let events = node.pushed(ann);
    assert_eq!(events[0]["update"]["conversations"][0]["cleared"], number, "{events}");
    assert_eq!(node.pushed(eve), json!([]));
}

#[tokio::test]
async fn reports_show_edits_deletions_rooms_and_people_but_not_to_their_subject() {
    let (mut node, [ann, bob, cat]) = Node::with_admin(Rates::OFF, ["ann", "bob", "cat"]).await;
    let room = node.write(bob, "create", json!({"room": {"name": "rude"}, "users": [3]})).await["conversation"].clone();
    for _ in 0..2 {
        node.write(bob, "send", json!({"conversation": room, "text": "insult"})).await;
    }
    node.write(bob, "edit", json!({"conversation": room, "number": 2, "text": "nice"})).await;
    node.write(bob, "delete", json!({"conversation": room, "numbers": [3]})).await;
    for number in [2, 3, 0] {
        node.write(cat, "report", json!({"conversation": room, "number": number})).await;
    }
    for user in [2, 1] {
        node.write(cat, "report", json!({"user": user})).await;
    }
    let page = node.get(ann, "reports", json!({})).await;
    let shown = list(&page["reports"])
        .iter()
        .rev()
        .map(|it| json!([it["person"]["user"], it["text"], it["edited"], it["deleted"]]));
    let expected =
        json!([[2, "nice", true, null], [2, null, null, true], [2, "rude", null, null], [2, "bob", null, null]]);
    assert_eq!(Value::from_iter(shown), expected);
    assert_eq!(node.get(cat, "policy", json!({})).await["sole_admin"], 1);
}
