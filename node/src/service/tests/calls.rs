//! The signals of calls: who may send them, and who gets them.

use chat_state::op::Prepare as _;
use node_storage::testing::as_operator;
use wire::limits::SIGNAL_DATA_BYTES_MAX;
use wire::v2::admin::Setting;
use wire::v2::call::SignalKind::{self, Accept, Answer, End, Offer, Present, Ring};
use wire::v2::request::SetPolicy;
use wire::v2::room::Role;

use super::rooms::{Node, User, int, list};
use super::v2::code;
use super::*;

const CALL: u64 = 77;

/// Signs users up, and returns for each a session that has asked for signals.
async fn callers<const N: usize>(names: [&'static str; N]) -> (Node, [User; N]) {
    let (mut node, mut users) = Node::with_users(names).await;
    for user in &mut users {
        *user = another_device(&mut node, *user).await;
    }
    (node, users)
}

async fn another_device(node: &mut Node, user: User) -> User {
    node.listen(user, json!({"rooms": true, "calls": true})).await
}

async fn direct(node: &mut Node, from: User, to: User) -> u64 {
    int(&node.write(from, "send", json!({"username": to.name, "text": "hello"})).await["conversation"])
}

/// The endpoint that the tests use for a user.
fn endpoint(user: User) -> u64 {
    1000 + user.id
}

/// Sends a signal with the keys of `extra`, and returns the whole reply.
async fn signal(node: &mut Node, from: User, conversation: u64, kind: SignalKind, extra: Value) -> Value {
    let mut content =
        json!({"conversation": conversation, "call": CALL, "kind": kind.number(), "from_endpoint": endpoint(from)});
    content.as_object_mut().unwrap().extend(extra.as_object().unwrap().clone());
    node.forget_events();
    node.ask(from, "signal", content).await
}

fn offer_to(user: User) -> Value {
    json!({"receiver": user.id, "to_endpoint": endpoint(user), "data": "sdp"})
}

fn received(node: &mut Node, user: User) -> Vec<Value> {
    list(&node.pushed(user)).iter().filter_map(|event| event.get("signal")).cloned().collect()
}

#[tokio::test]
async fn ring_reaches_all_devices_of_both_users_that_have_asked() {
    let (mut node, [ann, bob, eve]) = callers(["ann", "bob", "eve"]).await;
    let conversation = direct(&mut node, ann, bob).await;
    let phone = another_device(&mut node, bob).await;
    let old_client = node.listen(bob, json!({"rooms": true})).await;
    let board = node.listen(bob, json!({"calls": true, "frame_max": 4096})).await;

    signal(&mut node, ann, conversation, Ring, json!({"sender": eve.id, "receiver": eve.id})).await;
    for user in [ann, bob, phone] {
        let [ring] = &received(&mut node, user)[..] else { panic!("{} has no ring", user.name) };
        assert_eq!((int(&ring["sender"]), int(&ring["receiver"])), (ann.id, bob.id));
    }
    for user in [eve, old_client, board] {
        assert!(received(&mut node, user).is_empty());
    }
}

#[tokio::test]
async fn offer_reaches_only_the_session_that_has_accepted() {
    let (mut node, [ann, bob]) = callers(["ann", "bob"]).await;
    let conversation = direct(&mut node, ann, bob).await;
    let phone = another_device(&mut node, bob).await;
    signal(&mut node, ann, conversation, Offer, offer_to(bob)).await;
    assert!(received(&mut node, bob).is_empty());

    signal(&mut node, bob, conversation, Accept, json!({})).await;
    signal(&mut node, ann, conversation, Offer, offer_to(bob)).await;
    assert_eq!(received(&mut node, bob)[0]["data"], "sdp");
    assert!(received(&mut node, phone).is_empty() && received(&mut node, ann).is_empty());
}

#[tokio::test]
async fn outsider_cannot_signal_even_with_the_ids_of_the_call() {
    let (mut node, [ann, bob, eve]) = callers(["ann", "bob", "eve"]).await;
    let conversation = direct(&mut node, ann, bob).await;
    let room = node.create(ann, json!({"name": "town", "public": true}), &[bob]).await;
    for target in [conversation, room] {
        signal(&mut node, bob, target, Present, json!({})).await;
        for kind in [Ring, Accept, Offer, Answer, End, Present] {
            let forged = json!({"receiver": bob.id, "to_endpoint": endpoint(bob), "from_endpoint": endpoint(ann)});
            let reply = signal(&mut node, eve, target, kind, forged).await;
            assert_eq!(reply["error"]["text"], "no such conversation");
            assert!(received(&mut node, bob).is_empty());
        }
    }
}

#[tokio::test]
async fn block_and_policy_refuse_signals() {
    let (mut node, [ann, bob]) = callers(["ann", "bob"]).await;
    let conversation = direct(&mut node, ann, bob).await;
    node.write(ann, "block", json!({"user": bob.id, "on": true})).await;
    for (from, to) in [(ann, bob), (bob, ann)] {
        assert_eq!(code(&signal(&mut node, from, conversation, Ring, json!({})).await), 221);
        assert!(received(&mut node, to).is_empty());
    }
    node.write(ann, "block", json!({"user": bob.id, "on": false})).await;

    for (setting, value) in [(Setting::Calls, 0), (Setting::DirectMessages, 1)] {
        let set = |value| SetPolicy { key: setting.number(), value, conversation: 0, seq: 0 }.prepare().unwrap();
        node.apply(|machine| machine.apply(as_operator(set(value)))).await;
        let reply = signal(&mut node, ann, conversation, Ring, json!({})).await;
        assert_eq!(reply["error"]["text"], "an administrator has turned calls off");
        node.apply(|machine| machine.apply(as_operator(set(setting.default_value())))).await;
    }
    signal(&mut node, ann, conversation, Ring, json!({})).await;
    assert_eq!(received(&mut node, bob).len(), 1);
}

#[tokio::test]
async fn present_in_a_room_reaches_participants_and_those_who_have_it_in_view() {
    let (mut node, [ann, bob, cai, dee]) = callers(["ann", "bob", "cai", "dee"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob, cai, dee]).await;
    node.get(bob, "watch", json!({"conversation": room})).await;
    signal(&mut node, cai, room, Present, json!({})).await;
    signal(&mut node, ann, room, Present, json!({})).await;
    assert_eq!([bob, cai, dee].map(|user| received(&mut node, user).len()), [1, 1, 0]);
    assert_eq!(code(&signal(&mut node, ann, room, Ring, json!({})).await), 221);
}

#[tokio::test]
async fn reply_excludes_participants_who_are_removed_blocked_or_logged_out() {
    let (mut node, [ann, bob, cai, dee, eli]) = callers(["ann", "bob", "cai", "dee", "eli"]).await;
    let room = node.create(ann, json!({"name": "team"}), &[bob, cai, dee, eli]).await;
    node.get(ann, "watch", json!({"conversation": room})).await;
    let mut participants = Vec::new();
    for user in [bob, cai, dee, eli] {
        signal(&mut node, user, room, Present, json!({})).await;
        participants.push(json!({"user": user.id, "device": received(&mut node, ann)[0]["device"]}));
    }
    let listed = json!({"participants": participants});
    assert_eq!(signal(&mut node, ann, room, Present, listed.clone()).await["signalled"], json!({}));

    node.write(ann, "set_role", json!({"conversation": room, "users": [bob.id], "role": Role::Out.number()})).await;
    node.write(cai, "block", json!({"user": ann.id, "on": true})).await;
    node.get(dee, "logout", json!({})).await;
    let reply = signal(&mut node, ann, room, Present, listed).await;
    assert_eq!(reply["signalled"]["excluded"], json!([bob.id, cai.id, dee.id]));
    assert!(received(&mut node, bob).is_empty());
    assert_eq!(received(&mut node, eli)[0].get("participants"), None);
    for user in [bob, cai] {
        assert_eq!(code(&signal(&mut node, ann, room, Offer, offer_to(user)).await), 221);
    }
}

#[tokio::test]
async fn signal_tells_devices_apart_without_showing_their_ids() {
    let (mut node, [ann, bob]) = callers(["ann", "bob"]).await;
    let conversation = direct(&mut node, ann, bob).await;
    let phone = another_device(&mut node, ann).await;
    let mut aliases = Vec::new();
    for session in [ann, ann, phone] {
        signal(&mut node, session, conversation, Ring, json!({})).await;
        aliases.push(int(&received(&mut node, bob)[0]["device"]));
    }
    assert!(aliases[0] == aliases[1] && aliases[0] != aliases[2], "{aliases:?}");

    let devices = node.get(ann, "devices", json!({})).await;
    let ids: Vec<u64> = list(&devices["devices"]).iter().map(|listed| int(&listed["device"])).collect();
    assert!(ids.len() >= 2 && ids.iter().all(|id| !aliases.contains(id)), "{ids:?} {aliases:?}");

    // Nor can Bob test a guess at an id, and a node without a majority still knows of a logout.
    let listing = |device: u64| json!({"participants": [{"user": ann.id, "device": device}]});
    let reply = signal(&mut node, bob, conversation, Present, listing(ids[0])).await;
    assert_eq!(reply["signalled"]["excluded"], json!([ann.id]));
    node.get(phone, "logout", json!({})).await;
    node.server.set_freshness(Freshness::Stale);
    let reply = signal(&mut node, bob, conversation, Present, listing(aliases[2])).await;
    assert_eq!(reply["signalled"]["excluded"], json!([ann.id]));
}

#[tokio::test]
async fn unknown_device_is_excluded_unless_the_node_is_stale() {
    let (mut node, [ann, bob]) = callers(["ann", "bob"]).await;
    let conversation = direct(&mut node, ann, bob).await;
    let listed = json!({"participants": [{"user": bob.id, "device": 123_456}]});
    let reply = signal(&mut node, ann, conversation, Present, listed.clone()).await;
    assert_eq!(reply["signalled"]["excluded"], json!([bob.id]));
    node.server.set_freshness(Freshness::Stale);
    assert_eq!(signal(&mut node, ann, conversation, Present, listed).await["signalled"], json!({}));
}

#[tokio::test]
async fn signals_pass_without_a_majority() {
    let (mut node, [ann, bob]) = callers(["ann", "bob"]).await;
    let conversation = direct(&mut node, ann, bob).await;
    node.server.set_freshness(Freshness::Stale);
    let proposals = node.server.proposals();
    signal(&mut node, ann, conversation, Ring, json!({})).await;
    assert_eq!(received(&mut node, bob).len(), 1);
    assert_eq!(node.server.proposals(), proposals);
}

#[tokio::test]
async fn signals_are_bounded() {
    let (mut node, [ann, bob]) = callers(["ann", "bob"]).await;
    let conversation = direct(&mut node, ann, bob).await;
    let with_data = |bytes| json!({"data": "x".repeat(bytes)});
    let longest = signal(&mut node, ann, conversation, Offer, with_data(SIGNAL_DATA_BYTES_MAX)).await;
    assert_eq!(longest["signalled"], json!({}));
    for (kind, extra) in [
        (Offer, with_data(SIGNAL_DATA_BYTES_MAX + 1)),
        (Ring, with_data(1)),
        (Ring, json!({"kind": 7})),
        (Ring, json!({"from_endpoint": 0})),
        (Present, json!({"participants": vec![json!({"user": 1}); 7]})),
    ] {
        let reply = signal(&mut node, ann, conversation, kind, extra).await;
        assert_eq!(code(&reply), u64::from(wire::v2::Code::Malformed.number()));
    }
}

#[tokio::test]
async fn fourth_call_in_a_minute_is_refused_and_repeated_rings_are_not() {
    let (mut node, [ann, bob]) = callers(["ann", "bob"]).await;
    let conversation = direct(&mut node, ann, bob).await;
    for call in [1, 1, 2, 2, 3, 3, 4] {
        signal(&mut node, ann, conversation, Ring, json!({"call": call})).await;
        assert_eq!(received(&mut node, bob).len(), usize::from(call < 4), "call {call}");
    }
}

#[tokio::test]
async fn flood_of_signals_is_rate_limited_and_leaves_messages_alone() {
    let (mut node, [ann, bob]) = callers(["ann", "bob"]).await;
    let conversation = direct(&mut node, ann, bob).await;
    let mut delivered = 0;
    for _ in 0..200 {
        signal(&mut node, ann, conversation, End, json!({})).await;
        delivered += received(&mut node, bob).len();
    }
    assert!((15..100).contains(&delivered), "{delivered}");
    node.post(ann, conversation, "still here").await;
}
