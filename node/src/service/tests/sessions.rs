//! Tests of legacy sessions: each belongs to a device and ends with it.

use chat_state::features::accounts::password_digest;
use chat_state::state::Lookup;
use node_storage::testing::command;
use wire::replication::command::Refusal;
use wire::replication::op::Auth;

use super::*;

const ENDED: &str = "You were logged out, from another device or by a new password. Please log in again.";

impl Server {
    /// Applies a command as if another node had proposed it.
    fn elsewhere(&self, command: &Command<'_>) -> Outcome {
        self.with(|inner| {
            let writer = Writer { device: 78, epoch: inner.machine.next_index };
            inner.machine.run(writer, 1, std::slice::from_ref(command)).remove(0)
        })
    }
}

#[tokio::test]
async fn a_new_password_ends_every_session_with_its_next_request() {
    let mut server = Server::start().await;
    let first = server.join("alice").await;
    let mut sessions = vec![first];
    for codec in [Codec::Samira1, Codec::Json, Codec::Samira1, Codec::Json] {
        let client = server.connect(codec).await;
        assert_eq!(server.ask(client, login("alice")).await["error_message"], "");
        sessions.push(client);
    }
    let devices: Vec<_> = server.reader().devices(1).unwrap().into_iter().map(|device| device.name).collect();
    assert_eq!(devices, ["legacy client at 127.0.0.1"], "one device for all that are here");
    server.elsewhere(&password_change(&server));
    let requests = [
        chats("alice"),
        say("alice", "alice_alice", "x"),
        delete_user("alice"),
        messages("alice", "alice_alice"),
        json!({"action": "save_settings", "username": "alice", "message_limit": "9"}),
    ];
    for (client, request) in sessions.into_iter().zip(requests) {
        assert_eq!(server.ask(client, request.clone()).await["error_message"], ENDED, "{request}");
        assert_eq!(server.ask(client, request).await["error_message"], "Please log in first.");
    }
    let alice = server.reader().profile(1).unwrap().unwrap();
    assert_eq!((&*alice.username, alice.view_limit), ("alice", 6));
}

#[tokio::test]
async fn in_flight_write_of_a_revoked_session_is_refused_on_apply() {
    let mut server = Server::start().await;
    let alice = server.join("alice").await;
    server.hold();
    server.send(alice, &[say("alice", "alice_alice", "too late")]).await;
    while server.with(|inner| inner.held.as_ref().is_some_and(VecDeque::is_empty)) {
        tokio::task::yield_now().await;
    }
    let device = server.reader().devices(1).unwrap()[0].device;
    assert_eq!(server.elsewhere(&command(Auth::Device { device }, ops::revoke(device))), Outcome::Done);
    server.release();
    assert_eq!(server.reply(alice).await, refused(ENDED));
    assert_eq!(server.say(alice, "alice", "alice_alice", "x").await, refused("Please log in first."));
}

#[tokio::test]
async fn login_checked_against_an_old_password_fails() {
    let mut server = Server::start().await;
    server.join("alice").await;
    let old = password_digest(&server.reader().password_hash(1).unwrap().unwrap());
    let client = server.connect(Codec::Json).await;
    // The existing device is revoked, so that the login has to add a new one.
    let device = server.reader().devices(1).unwrap()[0].device;
    server.elsewhere(&command(Auth::Device { device }, ops::revoke(device)));
    server.hold();
    server.send(client, &[login("alice")]).await;
    while server.with(|inner| inner.held.as_ref().is_some_and(VecDeque::is_empty)) {
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
    }
    server.elsewhere(&password_change(&server));
    server.release();
    assert_eq!(server.reply(client).await["error_message"], "Invalid username or password.");
    let late = command(Auth::Password { user: 1, digest: old }, ops::login_legacy(5, "x"));
    assert_eq!(server.elsewhere(&late), Outcome::Refused(Refusal::PasswordChanged));
    assert!(server.reader().devices(1).unwrap().is_empty());
}

/// The write with which alice changes her password.
fn password_change(server: &Server) -> Command<'static> {
    let digest = password_digest(&server.reader().account("alice").unwrap().unwrap().password_hash);
    command(Auth::Password { user: 1, digest }, ops::set_password("other"))
}
