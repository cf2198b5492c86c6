//! The request `relay`: who gets credentials for the TURN relay.

use chat_state::op::Prepare as _;
use node_storage::testing::as_operator;
use wire::limits::RELAY_CREDENTIALS_MS;
use wire::v2::admin::Setting;
use wire::v2::request::SetPolicy;

use super::admin::sha256;
use super::rooms::Node;
use super::v2::code;
use super::*;

const URL: &str = "turn:relay.example.org";

fn secret() -> turn::SharedSecret {
    "0123456789abcdef".to_owned().try_into().unwrap()
}

fn set_relay(node: &Node) {
    node.server.cluster.inner.lock().unwrap().relay =
        Some(turn::Relay { urls: vec![URL.parse().unwrap()], secret: secret() });
}

#[tokio::test]
async fn user_gets_credentials_for_their_id_without_a_barrier() {
    let clock = Clock::manual(START_MS);
    let mut node = Node::on(Server::start_with(clock, Entropy::system(), true, Rates::OFF, Quota::default()));
    let [_, bob] = node.sign_up(["ann", "bob"]).await;
    assert_eq!(node.get(bob, "relay", json!({})).await, json!({}));

    set_relay(&node);
    let (_never_opened, gate) = oneshot::channel();
    node.server.cluster.inner.lock().unwrap().gate = Some(gate);
    let username = format!("{}:{}", (START_MS + RELAY_CREDENTIALS_MS) / 1000, bob.id);
    let password = secret().credentials(bob.id, START_MS).password;
    let expected = json!({"urls": [URL], "username": username, "password": password});
    assert_eq!(node.get(bob, "relay", json!({})).await, expected);
}

#[tokio::test]
async fn nobody_gets_credentials_while_the_policy_allows_no_calls() {
    let (mut node, [ann]) = Node::with_users(["ann"]).await;
    set_relay(&node);
    for (setting, value) in [(Setting::Calls, 0), (Setting::DirectMessages, 1)] {
        let set = |value| SetPolicy { key: setting.number(), value, conversation: 0, seq: 0 }.prepare().unwrap();
        node.apply(|machine| machine.apply(as_operator(set(value)))).await;
        assert_eq!(code(&node.ask(ann, "relay", json!({})).await), 221);
        node.apply(|machine| machine.apply(as_operator(set(setting.default_value())))).await;
        assert_eq!(node.get(ann, "relay", json!({})).await["urls"], json!([URL]));
    }
}

#[tokio::test]
async fn bot_gets_no_credentials() {
    let (mut node, [admin]) = Node::with_admin(Rates::OFF, ["admin"]).await;
    set_relay(&node);
    node.write(admin, "bot", json!({"username": "freezer", "digest": sha256(PASSWORD)})).await;
    let bot = node.enter(Codec::Samira2, "login", "freezer", json!({})).await;
    assert_eq!(code(&node.ask(bot, "relay", json!({})).await), 221);
}

#[tokio::test]
async fn requests_for_credentials_are_rate_limited() {
    let mut node = Node::start(Rates { requests: "2,1/h".parse().unwrap(), ..Rates::OFF });
    let [ann] = node.sign_up(["ann"]).await;
    for is_limited in [false, false, true] {
        let reply = node.ask(ann, "relay", json!({})).await;
        assert_eq!(reply["error"]["retry_ms"].is_u64(), is_limited, "{reply}");
    }
}
