//! Tests of pushed events after a delayed database read or a dropped effect.

use chat_state::effect::Listener;

use super::v2::LoggedIn;
use super::*;

impl Server {
    /// Opens a conversation from `sender` to `receiver`, whose synced session then has to read for a push. That read
    /// waits for the returned signal.
    async fn stall_a_push(&mut self, sender: &mut LoggedIn, receiver: &str) -> oneshot::Sender<()> {
        let (open, gate) = oneshot::channel();
        self.with(|inner| inner.gate = Some(gate));
        self.send_text(sender, receiver, "hello").await;
        while self.with(|inner| inner.gate.is_some()) {
            tokio::task::yield_now().await;
        }
        open
    }
}

#[tokio::test]
async fn push_superseded_by_a_sync_does_not_replace_a_later_push() {
    let mut server = Server::start().await;
    let mut ann = server.sign_up(Codec::Json2, "ann").await;
    let mut bob = server.sign_up(Codec::Json2, "bob").await;
    let cai = server.sign_up(Codec::Json2, "cai").await.client;
    let cursor = server.request(cai, "sync", json!({})).await["changes"]["cursor"].as_u64().unwrap_or(0);
    let overtaken = server.stall_a_push(&mut ann, "cai").await;
    server.request(cai, "sync", json!({"cursor": cursor})).await;
    let later = server.stall_a_push(&mut bob, "cai").await;
    overtaken.send(()).unwrap();
    later.send(()).unwrap();
    let push = server.frame(cai).await;
    assert_eq!(push["update"]["messages"].as_array().map(Vec::len), Some(1), "only bob's is new: {push}");
}

#[tokio::test]
async fn read_of_an_earlier_login_does_not_end_the_next_login() {
    let mut server = Server::start().await;
    let mut ann = server.sign_up(Codec::Json2, "ann").await;
    let bob = server.sign_up(Codec::Json2, "bob").await.client;
    server.request(bob, "sync", json!({})).await;
    let outlived = server.stall_a_push(&mut ann, "bob").await;
    server.request(bob, "logout", json!({})).await;
    server.request(bob, "login", json!({"username": "bob", "password": PASSWORD})).await;
    outlived.send(()).unwrap();
    // The queries of a connection run in order, so the second request comes after the end of the old read.
    for _ in 0..2 {
        let counted = server.request(bob, "unread", json!({})).await;
        assert_eq!(counted["unread"]["count"], 1, "{counted}");
    }
}

#[tokio::test]
async fn revocation_reaches_a_listener_despite_a_dropped_effect() {
    let mut server = Server::start().await;
    let (bob, elsewhere) = (server.sign_up(Codec::Json2, "bob").await, server.log_in(Codec::Json2, "bob").await.client);
    server.request(bob.client, "sync", json!({})).await;
    let deaf = Listener { audience: Audience::default(), notify: Box::new(drop) };
    server.with(|inner| inner.machine.db.set_listener(deaf));
    let revoked = server.request(elsewhere, "revoke", json!({"device": bob.device})).await;
    assert_eq!(super::v2::code(&revoked), 0, "{revoked}");
    server.gap.open();
    assert_eq!(server.bye(bob.client).await.0, 104);
}
