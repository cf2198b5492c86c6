//! Tests of administration through both dialects. The rules themselves are tested with the state machine.

mod accounts;
mod blocks;
mod invitations;
mod reads;

use chat_state::features::admin::Administer;
use chat_state::op::EncodedOp;
use data_encoding::HEXLOWER;
use node_storage::testing::as_operator;
use sha2::{Digest, Sha256};
use wire::v2::admin::{AdminAct, Setting, SignupMode};

use super::rooms::{Node, User, int, kinds, list};
use super::v2::code;
use super::*;

const HOUR_MS: u64 = 60 * 60 * 1000;

pub(super) fn sha256(text: &str) -> String {
    HEXLOWER.encode(&Sha256::digest(text))
}

impl Node {
    /// Starts a node on which these users have signed up. The first one is an administrator.
    pub(super) async fn with_admin<const N: usize>(rates: Rates, names: [&'static str; N]) -> (Node, [User; N]) {
        let mut node = Node::start(rates);
        // Links expire by the clock of the entries, which must not lag behind this machine's.
        node.apply(|machine| machine.later_than(Clock::system().unix_ms())).await;
        let users = node.sign_up(names).await;
        node.operate(EncodedOp::new(&Administer::SetAdmin { user: users[0].id, admin: true })).await;
        (node, users)
    }

    /// Applies a write of an operator.
    async fn operate(&mut self, op: EncodedOp) {
        assert_eq!(self.apply(|machine| machine.apply(as_operator(op))).await, Outcome::Done);
    }

    async fn administer(&mut self, admin: User, act: AdminAct, user: User) {
        self.write(admin, "administer", json!({"act": act.number(), "user": user.id})).await;
    }

    async fn set_signup(&mut self, admin: User, mode: SignupMode) {
        self.write(admin, "set_policy", json!({"key": Setting::Signup.number(), "value": mode.number()})).await;
    }

    /// Creates a link that is valid for an hour and has one use, unless `keys` say otherwise.
    async fn invite(&mut self, admin: User, code: &str, keys: Value) {
        let mut invite = json!({"digest": sha256(code), "uses": 1, "valid_ms": HOUR_MS});
        invite.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
        self.write(admin, "invite", invite).await;
    }

    /// Sends one request on a new connection, and returns the whole reply.
    async fn anonymously(&mut self, name: &str, content: Value) -> Value {
        let client = self.server.greet(Codec::Json2).await;
        self.server.request(client, name, content).await
    }

    async fn try_login(&mut self, name: &str, password: &str) -> Value {
        self.anonymously("login", json!({"username": name, "password": password})).await
    }

    /// Sends one request on a new legacy connection, and returns the error text of its reply.
    async fn legacy_error(&mut self, request: Value) -> String {
        let client = self.server.connect(Codec::Json).await;
        error_text(&self.server.ask(client, request).await).to_owned()
    }

    async fn legacy_login(&mut self, name: &str) -> Client {
        let client = self.server.connect(Codec::Json).await;
        assert_eq!(self.server.ask(client, login(name)).await["success"], true);
        client
    }

    /// The text of the `bye` that has ended a session, whose code must be 104.
    fn farewell(&mut self, user: User) -> String {
        let events = self.pushed(user);
        let bye = &list(&events).last().expect("the session has ended")["bye"];
        assert_eq!(bye["code"], 104, "{events}");
        bye["text"].as_str().unwrap().to_owned()
    }
}

fn error_text(legacy_reply: &Value) -> &str {
    legacy_reply["error_message"].as_str().unwrap()
}
