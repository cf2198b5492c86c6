//! Tests of replies without a quorum, which must not claim more than this node knows.

use wire::legacy::Request;

use super::auth::bearer::AuthError;
use super::legacy::answer::Answer;
use super::legacy::calls::{CallOrigin, Calls};
use super::v2::{CODECS, code};
use super::*;

const READ_ONLY: &str =
    "Nothing was stored: too few servers of the cluster can be reached. Until they can, you can only read.";

#[test]
fn stale_reads_are_flagged_and_store_no_receipts() {
    run(async {
        let mut server = Server::start().await;
        let (alice, bob) = (server.join("alice").await, server.join("bob").await);
        server.say(alice, "alice", "alice_bob", "hello").await;
        server.with(|inner| inner.freshness = Freshness::Stale);
        let before = server.with(|inner| inner.submitted);
        let shown = server.messages(bob, "bob", "alice_bob").await;
        assert_eq!((contents(&shown), &shown["stale"]), (vec!["hello"], &json!(true)));
        let list = server.ask(bob, chats("bob")).await;
        assert_eq!((&list["chats"][0]["unread_count"], &list["stale"]), (&json!(1), &json!(true)));
        assert_eq!(server.ask(bob, json!({"action": "get_all_users"})).await["stale"], true);
        let limit = json!({"action": "get_user_message_limit", "username": "bob"});
        let expected = json!({"message_limit": "6", "error_message": "", "stale": true});
        assert_eq!(server.ask(bob, limit).await, expected);
        assert_eq!(server.with(|inner| inner.submitted), before);

        server.with(|inner| inner.freshness = Freshness::Linearizable);
        let shown = server.messages(bob, "bob", "alice_bob").await;
        assert_eq!((flags(&shown), shown.get("stale")), (vec![0], None));
    });
}

#[test]
fn a_login_without_a_quorum_can_only_read_until_there_is_one() {
    run(async {
        let mut server = Server::start().await;
        server.join("alice").await;
        server.join("bob").await;
        server.with(|inner| inner.freshness = Freshness::Stale);
        let client = server.connect(Codec::Json).await;
        let welcome = server.ask(client, login("bob")).await;
        assert_eq!((&welcome["success"], &welcome["stale"]), (&json!(true), &json!(true)));
        let before = server.with(|inner| inner.submitted);
        assert_eq!(server.say(client, "bob", "alice_bob", "x").await, refused(READ_ONLY));
        let delete = json!({"action": "delete_user", "username": "bob"});
        assert_eq!(server.ask(client, delete).await, refused(READ_ONLY));
        let start = json!({"action": "start_chat", "current_user": "bob", "other_user": "alice"});
        assert_eq!(server.ask(client, start).await, refused(READ_ONLY));
        let unseen =
            json!({"action": "delete_messages", "chat_id": "alice_bob", "message_indices": [0], "current_user": "bob"});
        assert_eq!(server.ask(client, unseen).await, refused(READ_ONLY));
        assert_eq!(server.with(|inner| inner.submitted), before);
        assert_eq!(server.ask(client, chats("bob")).await["success"], true);
        // Once the quorum is back, the next write succeeds without a new login.
        server.with(|inner| inner.freshness = Freshness::Linearizable);
        assert_eq!(server.say(client, "bob", "alice_bob", "y").await, done());
        assert_eq!(contents(&server.messages(client, "bob", "alice_bob").await), ["y"]);
    });
}

#[test]
fn a_session_without_a_device_ends_when_there_is_a_quorum_again() {
    run(async {
        for codec in super::v2::CODECS {
            let mut server = Server::start().await;
            server.sign_up(codec, "alice").await;
            server.with(|inner| inner.freshness = Freshness::Stale);
            let alice = server.log_in(codec, "alice").await;
            server.with(|inner| inner.freshness = Freshness::Linearizable);
            let mut codes = Vec::new();
            while codes.last() != Some(&100) {
                assert!(codes.iter().all(|code| *code == 105) && codes.len() < 100, "{codes:?}");
                let nickname = json!({"nickname": "Ann", "seq": 1});
                codes.push(super::v2::code(&server.request(alice.client, "nickname", nickname).await));
            }
        }
    });
}

#[test]
fn an_account_that_was_deleted_meanwhile_does_not_get_its_session_back() {
    run(async {
        let mut server = Server::start().await;
        let elsewhere = server.join("bob").await;
        server.with(|inner| inner.freshness = Freshness::Stale);
        let client = server.connect(Codec::Json).await;
        server.ask(client, login("bob")).await;
        server.with(|inner| inner.freshness = Freshness::Linearizable);
        server.ask(elsewhere, json!({"action": "delete_user", "username": "bob"})).await;
        assert_eq!(server.say(client, "bob", "bob_bob", "x").await, refused("This account has been deleted."));
        assert_eq!(server.say(client, "bob", "bob_bob", "x").await, refused("Please log in first."));
    });
}

#[test]
fn write_reply_distinguishes_stored_not_stored_and_unknown() {
    run(async {
        let mut server = Server::start().await;
        let alice = server.join("alice").await;
        let missing = "1 of 3 servers can be reached, 2 are needed; not reached: b (h:1), c (h:2)".to_owned();
        let long = "é".repeat(5000);
        let table = [
            (
                ProposeError::Overloaded,
                "The server is busy and has done nothing. Please try again in a moment.".to_owned(),
            ),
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
            let signup = json!({"action": "signup", "username": "new", "nickname": "n", "password": PASSWORD});
            assert_eq!(server.ask(alice, signup).await, refused(&expected));
        }
        server.with(|inner| inner.failing = None);
        assert_eq!(server.say(alice, "alice", "alice_alice", "x").await, done());
    });
}

#[test]
fn messages_are_returned_even_if_the_receipt_cannot_be_stored() {
    run(async {
        let mut server = Server::start().await;
        let (alice, bob) = (server.join("alice").await, server.join("bob").await);
        server.say(alice, "alice", "alice_bob", "hello").await;
        server.with(|inner| inner.failing = Some(ProposeError::Overloaded));
        assert_eq!(contents(&server.messages(bob, "bob", "alice_bob").await), ["hello"]);
        server.with(|inner| inner.failing = None);
        assert_eq!(flags(&server.messages(bob, "bob", "alice_bob").await), [0]);
        assert_eq!(flags(&server.messages(bob, "bob", "alice_bob").await), [1]);
    });
}

/// Digest of another password.
const OTHER_PASSWORD: &str = "5994471abb01112afcc18159f6cc74b4f511b99806da59b3caf5a9c173cacfc5";

#[test]
fn not_found_without_a_quorum_is_retryable() {
    run(async {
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
                server.with(|inner| inner.freshness = Freshness::Stale);
                let reply = server.request(alice, request, content.clone()).await;
                assert_eq!((code(&reply), &reply["error"]["retry_ms"]), (2, &json!(1000)), "{request}: {reply}");
                server.with(|inner| inner.freshness = Freshness::Linearizable);
                let reply = server.request(alice, request, content).await;
                assert_eq!(code(&reply), refusal, "{request}: {reply}");
            }
        }
    });
}

#[test]
fn password_checked_without_a_quorum_authorizes_no_write() {
    run(async {
        let mut server = Server::start().await;
        let alice = server.sign_up(Codec::Json2, "alice").await.client;
        server.with(|inner| inner.freshness = Freshness::Stale);
        let before = server.with(|inner| inner.submitted);
        let change = json!({"password": PASSWORD, "new_password": OTHER_PASSWORD});
        assert_eq!(code(&server.request(alice, "password", change).await), 2);
        let deletion = json!({"password": PASSWORD, "confirm": true});
        assert_eq!(code(&server.request(alice, "delete_account", deletion).await), 2);
        assert_eq!(server.with(|inner| inner.submitted), before);
    });
}

#[test]
fn open_and_deletion_preview_are_flagged_as_stale() {
    run(async {
        for codec in CODECS {
            let mut server = Server::start().await;
            let alice = server.sign_up(codec, "alice").await.client;
            let (notebook, password) = (json!({"username": "alice"}), json!({"password": PASSWORD}));
            let opened = server.request(alice, "open", notebook.clone()).await;
            let lost = server.request(alice, "delete_account", password.clone()).await;
            assert_eq!((opened["opened"].get("stale"), lost["lost"].get("stale")), (None, None));
            server.with(|inner| inner.freshness = Freshness::Stale);
            let opened = server.request(alice, "open", notebook).await;
            let lost = server.request(alice, "delete_account", password).await;
            assert_eq!(
                (&opened["opened"]["stale"], &lost["lost"]["stale"]),
                (&json!(true), &json!(true)),
                "{opened} {lost}"
            );
        }
    });
}

#[test]
fn legacy_not_found_without_a_quorum_is_retryable() {
    const UNCONFIRMED: &str =
        "Too few servers of the cluster can be reached to know this. Please try again in a moment.";

    run(async {
        let mut server = Server::start().await;
        let alice = server.join("alice").await;
        let not_part = "You are not part of such a chat.";
        let wrong = json!({"action": "login", "username": "alice", "password": OTHER_PASSWORD});
        let deletion = json!({"action": "delete_messages", "chat_id": "late_later", "message_indices": [0], "current_user": "alice"});
        for (request, confirmed) in [
            (login("late"), refused("Invalid username or password.")),
            (wrong, refused("Invalid username or password.")),
            (messages("alice", "late_later"), refused(not_part)),
            (deletion, refused(not_part)),
            (json!({"action": "delete_user", "username": "late"}), done()),
        ] {
            server.with(|inner| inner.freshness = Freshness::Stale);
            assert_eq!(server.ask(alice, request.clone()).await, refused(UNCONFIRMED), "{request}");
            server.with(|inner| inner.freshness = Freshness::Linearizable);
            assert_eq!(server.ask(alice, request.clone()).await, confirmed, "{request}");
        }
        // Without a quorum only the write decides whether the other user exists.
        server.with(|inner| {
            inner.freshness = Freshness::Stale;
            inner.failing = Some(ProposeError::NotStored { missing: "a majority".into() });
        });
        let start = json!({"action": "start_chat", "current_user": "alice", "other_user": "late"});
        assert_eq!(server.ask(alice, start).await, refused("Nothing was stored: a majority."));
    });
}

#[test]
fn grpc_unknown_login_or_name_without_a_quorum_is_retryable() {
    run(async {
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
        assert!(matches!(ask("alice", login).await, Ok(Answer::LoggedIn(_))));
        let chats = || Request::GetChats { user_id: "late".into() };
        let deletion = || Request::DeleteUser { username: "late".into() };

        server.with(|inner| inner.freshness = Freshness::Stale);
        assert!(matches!(ask("late", chats()).await, Err(AuthError::NotNow(_))));
        assert!(matches!(ask("late", deletion()).await, Err(AuthError::NotNow(_))));
        server.with(|inner| inner.freshness = Freshness::Linearizable);
        assert!(matches!(ask("late", chats()).await, Err(AuthError::Denied(_))));
        assert_eq!(ask("late", deletion()).await, Ok(Answer::Done));
    });
}
