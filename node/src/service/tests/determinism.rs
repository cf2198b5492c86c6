//! Determinism: with one clock, one seed and one thread, the same requests produce the same bytes.

use super::v2::CODECS;
use super::*;

/// Everything that was sent, in order, and the hash of the state after it.
type Sent = (Vec<(ConnId, Vec<u8>)>, [u8; 32]);

/// People of both dialects sign up, log in on a second device, write to each other and read.
async fn scenario(seed: u64) -> Sent {
    let mut server = Server::start_from(Some(seed), Rates::OFF, Quota::default()).await;
    // Passwords are hashed on another thread, so nothing else may be in flight meanwhile.
    let old = server.join("old").await;
    let mut people = Vec::new();
    for (codec, name) in CODECS.into_iter().zip(["alice", "bob"]) {
        people.push(server.sign_up(codec, name).await);
    }
    for (codec, name) in CODECS.into_iter().zip(["bob", "alice"]) {
        people.push(server.log_in(codec, name).await);
    }
    for person in &people {
        server.request(person.client, "watch", json!({"users": [1, 2, 3]})).await;
        server.request(person.client, "sync", json!({})).await;
    }
    for text in ["one", "two", "three"] {
        for (person, to) in people.iter_mut().zip(["bob", "alice"]) {
            server.send_text(person, to, text).await;
            server.send_text(person, "old", text).await;
        }
        server.say(old, "old", "alice_old", text).await;
        server.messages(old, "old", "bob_old").await;
    }
    for person in &people {
        server.request(person.client, "account", json!({})).await;
    }
    let hash = server.with(|inner| inner.machine.db.state_hash());
    (server.sent, hash)
}

#[tokio::test]
async fn replies_are_deterministic() {
    let (first, again, other) = (scenario(1).await, scenario(1).await, scenario(2).await);
    assert!(first.0.len() > 40, "{}", first.0.len());
    for (at, ((conn, bytes), same)) in first.0.iter().zip(&again.0).enumerate() {
        assert_eq!((conn, bytes), (&same.0, &same.1), "frame {at}: {}", String::from_utf8_lossy(bytes));
    }
    assert_eq!(first, again);
    assert_ne!(first.1, other.1, "another seed makes other device ids and salts");
}
