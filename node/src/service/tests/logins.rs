//! Tests of unauthenticated requests: many people behind one address, password guessing, and Raft log growth.

use std::time::Duration;

use chat_state::features::devices::{PENDING_TOKENS_MAX, RETIRED_TOKENS_MAX};

use super::v2::code;
use super::*;

/// Address at which accounts are created, so that a login from this machine is the first one from there.
const ELSEWHERE: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 9);

fn credentials(name: &str, password: &str) -> Value {
    json!({"username": name, "password": password})
}

fn wrong() -> String {
    "0".repeat(64)
}

impl Server {
    async fn create_elsewhere(&mut self, name: &str) {
        let client = self.connect_from(ELSEWHERE, Codec::Json).await;
        assert_eq!(self.ask(client, signup(name)).await, done());
    }

    /// Signs up over v2, and returns the content of a `resume` request for the new device.
    async fn token_of_new_account(&mut self, name: &str) -> Value {
        let client = self.greet(Codec::Json2).await;
        let session = self.request(client, "signup", credentials(name, PASSWORD)).await["session"].take();
        json!({"device": session["device"], "token": session["token"]})
    }

    async fn resume_on_new_connection(&mut self, token: &Value) -> Value {
        let client = self.greet(Codec::Json2).await;
        self.request(client, "resume", token.clone()).await
    }
}

#[tokio::test]
async fn signup_burst_from_one_nat_address_succeeds() {
    const PUPILS: usize = 160;
    let signups = format!("{PUPILS},1/h").parse().unwrap();
    let mut server = Server::start_at(Rates { signups, ..Rates::OFF }).await;
    let mut waiting = Vec::new();
    for number in 0..PUPILS {
        let request = json!({"id": 1, "signup": credentials(&format!("pupil {number:03}"), PASSWORD)});
        waiting.push((server.greet(Codec::Json2).await, request));
    }
    while !waiting.is_empty() {
        for (client, request) in &waiting {
            server.send_frames(*client, std::slice::from_ref(request)).await;
        }
        for (client, request) in std::mem::take(&mut waiting) {
            let reply = server.frame(client).await;
            if reply["session"].is_null() {
                // A slow machine may be busy, but the rate limit allows all of them.
                assert!(code(&reply) == 1 && reply["error"]["retry_ms"].as_u64().unwrap() <= 1000, "{reply}");
                waiting.push((client, request));
            }
        }
    }
}

#[tokio::test]
async fn refused_signup_costs_neither_rate_limit_nor_a_log_entry() {
    let mut server = Server::start_at(Rates { signups: "2,1/h".parse().unwrap(), ..Rates::OFF }).await;
    server.join("alice").await;
    let (v2, legacy) = (server.greet(Codec::Json2).await, server.connect(Codec::Json).await);
    let before = server.proposals();
    assert_eq!(code(&server.request(v2, "signup", credentials("ALICE", PASSWORD)).await), 204);
    assert_eq!(server.ask(legacy, signup("alice")).await, refused(wire::legacy::text::USERNAME_TAKEN));
    assert_eq!(server.proposals(), before);

    server.with(|inner| inner.failing = Some(ProposeError::Overloaded));
    assert_eq!(code(&server.request(v2, "signup", credentials("bob", PASSWORD)).await), 1);
    assert_eq!(server.ask(legacy, signup("bob")).await, refused(wire::legacy::text::BUSY));
    server.with(|inner| inner.failing = None);
    assert_eq!(server.ask(legacy, signup("bob")).await, done());
    assert_eq!(code(&server.request(v2, "signup", credentials("carol", PASSWORD)).await), 1, "two accounts exist");
}

#[tokio::test]
async fn signup_with_a_deleted_accounts_name_writes_no_raft_entry() {
    // With a seed the clock of the service agrees with the times in the log.
    let mut server = Server::start_from(Some(1), Rates::OFF, Quota::default()).await;
    let alice = server.sign_up(Codec::Json2, "alice").await;
    let deletion = json!({"password": PASSWORD, "confirm": true});
    assert!(server.request(alice.client, "delete_account", deletion).await["lost"].is_object());
    let (v2, legacy) = (server.greet(Codec::Json2).await, server.connect(Codec::Json).await);
    let before = server.proposals();
    assert_eq!(code(&server.request(v2, "signup", credentials("ALICE", PASSWORD)).await), 204);
    assert_eq!(server.ask(legacy, signup("alice")).await, refused(wire::legacy::text::USERNAME_TAKEN));
    assert_eq!(server.proposals(), before);
}

#[tokio::test]
async fn wrong_passwords_for_other_names_do_not_affect_a_login() {
    let mut server = Server::start().await;
    server.create_elsewhere("alice").await;
    server.create_elsewhere("bob").await;
    let (guesser, before) = (server.greet(Codec::Json2).await, server.proposals());
    for number in 0..105 {
        let reply = server.request(guesser, "login", credentials(&format!("invented{number}"), &wrong())).await;
        assert_eq!(code(&reply), 101, "{number}: {reply}");
    }
    assert_eq!(server.proposals(), before);
    assert_ne!(server.log_in(Codec::Samira2, "alice").await.device, 0);
    let legacy = server.connect(Codec::Json).await;
    assert_eq!(server.ask(legacy, login("bob")).await["success"], true);
}

#[tokio::test]
async fn owner_logs_in_during_password_guessing_from_the_same_address() {
    let mut server = Server::start().await;
    server.create_elsewhere("alice").await;
    let guesser = server.greet(Codec::Json2).await;
    for _ in 0..6 {
        assert_eq!(code(&server.request(guesser, "login", credentials("alice", &wrong())).await), 101);
    }
    server.send_frames(guesser, &[json!({"id": 1, "login": credentials("alice", &wrong())})]).await;
    // A legacy client does not retry, so its first attempt has to succeed.
    let legacy = server.connect(Codec::Json).await;
    let reply = server.ask(legacy, login("alice")).await;
    assert_eq!(reply["success"], true, "{reply}");
}

#[tokio::test]
async fn throttling_is_the_same_for_a_name_without_an_account() {
    let mut server = Server::start().await;
    server.join("alice").await;
    // Without a quorum this node cannot know that an account is missing.
    server.set_freshness(Freshness::Stale);
    for name in ["nobody", "alice"] {
        let (client, began) = (server.greet(Codec::Json2).await, Clock::system().monotonic());
        for _ in 0..6 {
            assert_eq!(code(&server.request(client, "login", credentials(name, &wrong())).await), 2, "{name}");
        }
        assert!(began.elapsed() >= Duration::from_millis(1500), "{name} was not throttled");
    }
}

#[tokio::test]
async fn invalid_token_writes_no_raft_entry() {
    let mut server = Server::start().await;
    let [alice, bob] = [server.token_of_new_account("alice").await, server.token_of_new_account("bob").await];
    let before = server.proposals();
    for device in [&json!(7), &alice["device"]] {
        let began = Clock::system().monotonic();
        assert_eq!(
            code(&server.resume_on_new_connection(&json!({"device": device, "token": bob["token"]})).await),
            102
        );
        assert_eq!(server.proposals(), before);
        assert!(began.elapsed() >= node_base::limits::AUTH_FAILURE_DELAY);
    }
    // A lagging node may not have the token yet, so its refusal is temporary.
    server.set_freshness(Freshness::Stale);
    assert_eq!(code(&server.resume_on_new_connection(&json!({"device": 7, "token": bob["token"]})).await), 2);
    server.set_freshness(Freshness::Linearizable);
    assert_eq!(server.proposals(), before);
    assert_eq!(server.resume_on_new_connection(&alice).await["session"]["username"], "alice");
}

#[tokio::test]
async fn resumes_are_rate_limited_without_hiding_token_reuse() {
    let mut server = Server::start_at(Rates { requests: "2,1/h".parse().unwrap(), ..Rates::OFF }).await;
    let first = server.token_of_new_account("alice").await;
    let mut token = first.clone();
    for _ in 0..2 {
        token["token"] = server.resume_on_new_connection(&token).await["session"]["token"].take();
    }
    let before = server.proposals();
    assert_eq!(code(&server.resume_on_new_connection(&token).await), 1);
    assert_eq!(server.proposals(), before);
    assert_eq!(code(&server.resume_on_new_connection(&first).await), 103);
}

/// A node that was frozen or cut off retries its proposals later, when the client may have restarted. Their token is then
/// still current, retired, or known only by its family.
#[tokio::test]
async fn resumes_that_are_committed_late_leave_the_device_logged_in() {
    for rotations in [1, 2, RETIRED_TOKENS_MAX + 2] {
        let mut server = Server::start().await;
        let first = server.token_of_new_account("alice").await;
        let mut abandoned = Vec::new();
        server.hold();
        for _ in 0..PENDING_TOKENS_MAX {
            let (connection, before) = (server.greet(Codec::Json2).await, server.proposals());
            server.send_frames(connection, &[json!({"id": 1, "resume": first})]).await;
            while server.proposals() == before {
                tokio::task::yield_now().await;
            }
            abandoned.push(connection);
        }
        let delayed = server.with(|inner| inner.held.take());

        let mut token = first.clone();
        for _ in 0..rotations {
            token["token"] = server.resume_on_new_connection(&token).await["session"]["token"].take();
        }
        server.with(|inner| inner.held = delayed);
        server.release();
        let mut last = Value::Null;
        for connection in abandoned {
            last = server.frame(connection).await;
        }

        assert_eq!(server.resume_on_new_connection(&token).await["session"]["username"], "alice", "{rotations}");
        assert_eq!(code(&last), 2);
        assert_eq!(code(&server.resume_on_new_connection(&first).await), 103, "a thief who retries is detected");
    }
}
