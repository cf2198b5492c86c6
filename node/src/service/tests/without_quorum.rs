//! Tests of replies without a quorum, which must not claim more than this node knows.

use std::assert_matches;

use wire::legacy::Request;

use super::auth::bearer::AuthError;
use super::legacy::answer::Answer;
use super::legacy::calls::{CallOrigin, Calls};
use super::v2::{CODECS, code};
use super::*;

const READ_ONLY: &str =
    "Nothing was stored: too few servers of the cluster can be reached. Until they can, you can only read.";

#[tokio::test]
async fn stale_reads_are_flagged_and_store_no_receipts() {
    let (mut server, alice, bob) = Server::with_alice_and_bob().await;
    server.say(alice, "alice", "alice_bob", "hello").await;
    server.set_freshness(Freshness::Stale);
    let before = server.proposals();
    let shown = server.messages(bob, "bob", "alice_bob").await;
    assert_eq!((contents(&shown), &shown["stale"]), (vec!["hello"], &json!(true)));
    let list = server.ask(bob, chats("bob")).await;
    assert_eq!((&list["chats"][0]["unread_count"], &list["stale"]), (&json!(1), &json!(true)));
    assert_eq!(server.ask(bob, json!({"action": "get_all_users"})).await["stale"], true);
    let limit = json!({"action": "get_user_message_limit", "username": "bob"});
    let expected = json!({"message_limit": "6", "error_message": "", "stale": true});
    assert_eq!(server.ask(bob, limit).await, expected);
    assert_eq!(server.proposals(), before);

    server.set_freshness(Freshness::Linearizable);
    let shown = server.messages(bob, "bob", "alice_bob").await;
    assert_eq!((flags(&shown), shown.get("stale")), (vec![0], None));
}

#[tokio::test]
async fn a_login_without_a_quorum_can_only_read_until_there_is_one() {
    let (mut server, _, _) = Server::with_alice_and_bob().await;
    server.set_freshness(Freshness::Stale);
    let client = server.connect(Codec::Json).await;
    let welcome = server.ask(client, login("bob")).await;
    assert_eq!((&welcome["success"], &welcome["stale"]), (&json!(true), &json!(true)));
    let before = server.proposals();
    assert_eq!(server.say(client, "bob", "alice_bob", "x").await, refused(READ_ONLY));
    assert_eq!(server.ask(client, delete_user("bob")).await, refused(READ_ONLY));
    assert_eq!(server.ask(client, start_chat("bob", "alice")).await, refused(READ_ONLY));
    assert_eq!(server.ask(client, delete_messages("bob", "alice_bob", json!([0]))).await, refused(READ_ONLY));
    assert_eq!(server.proposals(), before);
    assert_eq!(server.ask(client, chats("bob")).await["success"], true);
    // Once the quorum is back, the next write succeeds without a new login.
    server.set_freshness(Freshness::Linearizable);
    assert_eq!(server.say(client, "bob", "alice_bob", "y").await, done());
    assert_eq!(contents(&server.messages(client, "bob", "alice_bob").await), ["y"]);
}

#[tokio::test]
async fn session_without_a_device_ends_when_quorum_returns() {
    for codec in CODECS {
        let mut server = Server::start().await;
        server.sign_up(codec, "alice").await;
        server.set_freshness(Freshness::Stale);
        let alice = server.log_in(codec, "alice").await;
        server.set_freshness(Freshness::Linearizable);
        // The first refusal starts a check on another thread, and writes are refused as read-only until it ends.
        let first_other_code = async {
            loop {
                let nickname = json!({"nickname": "Ann", "seq": 1});
                match code(&server.request(alice.client, "nickname", nickname).await) {
                    105 => {}
                    other => break other,
                }
            }
        };
        assert_eq!(tokio::time::timeout(Duration::from_secs(30), first_other_code).await, Ok(100));
    }
}

#[tokio::test]
async fn session_is_not_restored_if_its_account_was_deleted_meanwhile() {
    let mut server = Server::start().await;
    let elsewhere = server.join("bob").await;
    server.set_freshness(Freshness::Stale);
    let client = server.connect(Codec::Json).await;
    server.ask(client, login("bob")).await;
    server.set_freshness(Freshness::Linearizable);
    server.ask(elsewhere, delete_user("bob")).await;
    assert_eq!(server.say(client, "bob", "bob_bob", "x").await, refused("This account has been deleted."));
    assert_eq!(server.say(client, "bob", "bob_bob", "x").await, refused("Please log in first."));
}

#[tokio::test]
async fn write_reply_distinguishes_stored_not_stored_and_unknown() {
    let mut server = Server::start().await;
    let alice = server.join("alice").await;
    let missing = "1 of 3 servers can be reached, 2 are needed; not reached: b (h:1), c (h:2)".to_owned();
    let long = "é".repeat(5000);
    let table = [
        (ProposeError::Overloaded, "The server is busy and has done nothing. Please try again in a moment.".to_owned()),
        (ProposeError::NotStored { missing: missing.clone() }, format!("Nothing was stored: {missing}.")),
        (
            ProposeError::Unknown { missing: missing.clone() },
            format!("This may or may not have been stored, look before you try again: {missing}."),
        ),
        (ProposeError::NotStored { missing: long.clone() }, format!("Nothing was stored: {}.", "é".repeat(300))),
        (ProposeError::Stopping, "The server is stopping. Please connect again.".to_owned()),
    ];
    for (error, expected) in table {
        server.with(|inner| inner.failing = Some(error));
        assert_eq!(server.say(alice, "alice", "alice_alice", "x").await, refused(&expected));
        assert_eq!(server.ask(alice, signup("new")).await, refused(&expected));
    }
    server.with(|inner| inner.failing = None);
    assert_eq!(server.say(alice, "alice", "alice_alice", "x").await, done());
}

#[tokio::test]
async fn messages_are_returned_even_if_the_receipt_cannot_be_stored() {
    let (mut server, alice, bob) = Server::with_alice_and_bob().await;
    server.say(alice, "alice", "alice_bob", "hello").await;
    server.with(|inner| inner.failing = Some(ProposeError::Overloaded));
    assert_eq!(contents(&server.messages(bob, "bob", "alice_bob").await), ["hello"]);
    server.with(|inner| inner.failing = None);
    assert_eq!(flags(&server.messages(bob, "bob", "alice_bob").await), [0]);
    assert_eq!(flags(&server.messages(bob, "bob", "alice_bob").await), [1]);
}

/// Digest of another password.
const OTHER_PASSWORD: &str = "84b36ffae70a4eb6c6d93ab64aca18ee49af9146dedab2c3a478e111fc1b2fb0";

#[tokio::test]
async fn not_found_without_a_quorum_is_retryable() {
    for codec in CODECS {
        let mut server = Server::start().await;
        let alice = server.sign_up(codec, "alice").await.client;
        let changed = json!({"password": OTHER_PASSWORD, "new_password": PASSWORD});
        for (request, content, refusal) in [
            ("open", json!({"username": "late"}), 207),
            ("next", json!({"conversation": 7}), 208),
            ("history", json!({"conversation": 7}), 208),
            ("typing", json!({"conversation": 7, "on": true}), 208),
            ("password", changed, 214),
            ("delete_account", json!({"password": OTHER_PASSWORD, "confirm": true}), 214),
        ] {
            server.set_freshness(Freshness::Stale);
            let reply = server.request(alice, request, content.clone()).await;
            assert_eq!((code(&reply), &reply["error"]["retry_ms"]), (2, &json!(1000)), "{request}: {reply}");
            server.set_freshness(Freshness::Linearizable);
            let reply = server.request(alice, request, content).await;
            assert_eq!(code(&reply), refusal, "{request}: {reply}");
        }
    }
}

#[tokio::test]
async fn password_checked_without_a_quorum_authorizes_no_write() {
    let mut server = Server::start().await;
    let alice = server.sign_up(Codec::Json2, "alice").await.client;
    server.set_freshness(Freshness::Stale);
    let before = server.proposals();
    let change = json!({"password": PASSWORD, "new_password": OTHER_PASSWORD});
    assert_eq!(code(&server.request(alice, "password", change).await), 2);
    let deletion = json!({"password": PASSWORD, "confirm": true});
    assert_eq!(code(&server.request(alice, "delete_account", deletion).await), 2);
    assert_eq!(server.proposals(), before);
}

#[tokio::test]
async fn open_and_deletion_preview_are_flagged_as_stale() {
    for codec in CODECS {
        let mut server = Server::start().await;
        let alice = server.sign_up(codec, "alice").await.client;
        let (notebook, password) = (json!({"username": "alice"}), json!({"password": PASSWORD}));
        let opened = server.request(alice, "open", notebook.clone()).await;
        let lost = server.request(alice, "delete_account", password.clone()).await;
        assert_eq!((opened["opened"].get("stale"), lost["lost"].get("stale")), (None, None));
        server.set_freshness(Freshness::Stale);
        let opened = server.request(alice, "open", notebook).await;
        let lost = server.request(alice, "delete_account", password).await;
        assert_eq!(
            (&opened["opened"]["stale"], &lost["lost"]["stale"]),
            (&json!(true), &json!(true)),
            "{opened} {lost}"
        );
    }
}

#[tokio::test]
async fn legacy_not_found_without_a_quorum_is_retryable() {
    const UNCONFIRMED: &str =
        "Too few servers of the cluster can be reached to know this. Please try again in a moment.";

    let mut server = Server::start().await;
    let alice = server.join("alice").await;
    let not_part = "You are not part of such a chat.";
    let wrong = json!({"action": "login", "username": "alice", "password": OTHER_PASSWORD});
    let deletion = delete_messages("alice", "late_later", json!([0]));
    for (request, confirmed) in [
        (login("late"), refused("Invalid username or password.")),
        (wrong, refused("Invalid username or password.")),
        (messages("alice", "late_later"), refused(not_part)),
        (deletion, refused(not_part)),
        (delete_user("late"), done()),
    ] {
        server.set_freshness(Freshness::Stale);
        assert_eq!(server.ask(alice, request.clone()).await, refused(UNCONFIRMED), "{request}");
        server.set_freshness(Freshness::Linearizable);
        assert_eq!(server.ask(alice, request.clone()).await, confirmed, "{request}");
    }
    // Without a quorum only the write decides whether the other user exists.
    server.with(|inner| {
        inner.freshness = Freshness::Stale;
        inner.failing = Some(ProposeError::NotStored { missing: "a majority".into() });
    });
    assert_eq!(server.ask(alice, start_chat("alice", "late")).await, refused("Nothing was stored: a majority."));
}

#[tokio::test]
async fn grpc_unknown_login_or_name_without_a_quorum_is_retryable() {
    let mut server = Server::start().await;
    server.join("alice").await;
    let state = server.directory.path().join("state.db");
    let calls = Calls::new(backend(&server.cluster, &state, Clock::system(), Entropy::system()));
    let here = CallOrigin::Address(Ipv4Addr::LOCALHOST.into());
    let ask = async |name: &'static str, request: Request<'static>| {
        calls.ask(Origin::NODE, &here, None, name, &request).await
    };
    // The login expires by the cluster's clock, which must not lag behind this machine's clock.
    server.with(|inner| inner.machine.later_than(Clock::system().unix_ms()));
    let login = Request::Login { username: "alice".into(), password: PASSWORD.into() };
    assert_matches!(ask("alice", login).await, Ok(Answer::LoggedIn(_)));
    let chats = || Request::GetChats { user_id: "late".into() };
    let deletion = || Request::DeleteUser { username: "late".into() };

    server.set_freshness(Freshness::Stale);
    assert_matches!(ask("late", chats()).await, Err(AuthError::NotNow(_)));
    assert_matches!(ask("late", deletion()).await, Err(AuthError::NotNow(_)));
    server.set_freshness(Freshness::Linearizable);
    assert_matches!(ask("late", chats()).await, Err(AuthError::Denied(_)));
    assert_eq!(ask("late", deletion()).await, Ok(Answer::Done));
}
