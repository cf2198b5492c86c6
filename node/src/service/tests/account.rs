//! Tests of sign-up, login, and requests in another account's name.

use wire::v2::admin::{Setting, SignupMode};

use super::*;

const HASHED: &str = "A password is sent as 64 lowercase hexadecimal digits, its SHA-256, and never in clear.";

#[tokio::test]
async fn signup_and_login_match_the_original_server() {
    let mut server = Server::start().await;
    let client = server.connect(Codec::Json).await;
    let signup = |username: &str, nickname: &str, password: &str| json!({"action": "signup", "username": username, "nickname": nickname, "password": password});
    let login =
        |username: Value, password: Value| json!({"action": "login", "username": username, "password": password});
    let wrong = refused("Invalid username or password.");
    let missing = refused("Username and password are required.");
    let table = [
        (signup("alice", "Alice A", PASSWORD), done()),
        (signup("alice", "Alice", PASSWORD), refused("Username already taken.")),
        (signup("ALICE", "n", PASSWORD), refused("Username already taken.")),
        (signup("ａｌｉｃｅ", "n", PASSWORD), refused("Username already taken.")),
        (signup("аlice", "n", PASSWORD), refused("This user name mixes letters of several scripts.")),
        (
            signup("u1\u{200d}", "n", PASSWORD),
            refused(
                "This user name contains a control or invisible character: U+200D (zero width joiner) at position 3.",
            ),
        ),
        (signup("#1", "n", PASSWORD), refused("This user name begins with # or @, which are reserved.")),
        (signup("u1", "n", "secret"), refused(HASHED)),
        (signup("u1", "n", &PASSWORD.to_uppercase()), refused(HASHED)),
        (signup("u1", "n", &PASSWORD[1..]), refused(HASHED)),
        (signup("", "n", "p"), refused("All fields are required.")),
        (signup("u1", "", "p"), refused("All fields are required.")),
        (signup("u1", "n", ""), refused("All fields are required.")),
        (json!({"action": "signup", "username": "u1"}), refused("All fields are required.")),
        (
            json!({"action": "signup", "username": ["x"], "nickname": "n", "password": "p"}),
            refused("Invalid value for 'username'."),
        ),
        (signup(&"x".repeat(65), "n", "p"), refused("This user name is longer than 64 characters.")),
        (
            signup("a\u{202e}b", "n", "p"),
            refused(
                "This user name contains a control or invisible character: U+202E (bidirectional control) at position 2.",
            ),
        ),
        (
            signup("u1", " n", "p"),
            refused("This nickname begins or ends with white space: U+0020 (space) at position 1."),
        ),
        (signup("u1", "n", &"p".repeat(257)), refused("The password is too long.")),
        (
            login(json!("alice"), json!(PASSWORD)),
            json!({"success": true, "error_message": "", "user_id": 1, "nickname": "Alice A", "view_limit": 6}),
        ),
        (login(json!("alice"), json!("0000")), wrong.clone()),
        (login(json!("nobody"), json!(PASSWORD)), wrong),
        (json!({"action": "login", "username": "alice"}), missing.clone()),
        (json!({"action": "login"}), missing.clone()),
        (login(json!(""), json!("")), missing),
        (signup("zoë", "Zoë 🔥", PASSWORD), done()),
        (json!({"action": "signup", "username": 123, "nickname": 5, "password": PASSWORD}), done()),
        (
            login(json!("123"), json!(PASSWORD)),
            json!({"success": true, "error_message": "", "user_id": 3, "nickname": "5", "view_limit": 6}),
        ),
        // Legacy clients continue with the name as it was typed, so it must be exact.
        (
            login(json!("ALICE"), json!(PASSWORD)),
            refused("Your user name is spelled alice. Please log in with exactly this spelling."),
        ),
        (login(json!("ALICE"), json!("0000")), refused("Invalid username or password.")),
    ];
    for (request, expected) in table {
        let reply = server.ask(client, request.clone()).await;
        assert_eq!(reply, expected, "{request}");
    }
}

#[tokio::test]
async fn other_actions_require_a_login_as_the_named_account() {
    let mut server = Server::start().await;
    let bob = server.join("bob").await;
    let anonymous = server.connect(Codec::Json).await;
    let requests = [
        delete_user("alice"),
        json!({"action": "get_chats", "user_id": "alice"}),
        json!({"action": "update_view_limit", "username": "alice", "new_limit": 3}),
        json!({"action": "save_settings", "username": "alice", "message_limit": "3"}),
        json!({"action": "get_user_message_limit", "username": "alice"}),
        start_chat("alice", "bob"),
        json!({"action": "get_users_to_display", "current_user": "alice", "search_pattern": ""}),
        json!({"action": "get_messages", "chat_id": "alice_bob", "current_user": "alice"}),
        json!({"action": "send_chat_message", "chat_id": "alice_bob", "sender": "alice", "content": "x"}),
        delete_messages("alice", "alice_bob", json!([0])),
    ];
    server.join("alice").await;
    for request in requests {
        let reply = server.ask(anonymous, request.clone()).await;
        assert_eq!(reply, refused("Please log in first."), "{request}");
        let reply = server.ask(bob, request.clone()).await;
        assert_eq!(reply, refused("You are logged in as 'bob'; this can only be done for oneself."), "{request}");
    }
    let all = json!({"action": "get_all_users"});
    assert_eq!(server.ask(anonymous, all.clone()).await, refused("Please log in first."));
    let users = json!({"success": true, "users": ["alice", "bob"], "error_message": ""});
    assert_eq!(server.ask(bob, all).await, users);
    for nonsense in [json!({"action": "dance"}), json!({}), json!({"action": null}), json!({"action": [1]})] {
        assert_eq!(server.ask(anonymous, nonsense).await, refused("Invalid action"));
    }
}

#[tokio::test]
async fn signup_logs_in_only_an_unauthenticated_connection() {
    let mut server = Server::start().await;
    let alice = server.join("alice").await;
    assert_eq!(server.ask(alice, signup("bob")).await, done());
    assert_eq!(server.ask(alice, chats("alice")).await["success"], true);
    assert_eq!(server.ask(alice, chats("bob")).await["success"], false);
    // A failed login changes nothing; a successful one changes the account.
    let wrong = json!({"action": "login", "username": "bob", "password": "x"});
    assert_eq!(server.ask(alice, wrong).await["success"], false);
    assert_eq!(server.ask(alice, chats("alice")).await["success"], true);
    assert_eq!(server.ask(alice, login("bob")).await["success"], true);
    assert_eq!(server.ask(alice, chats("bob")).await["success"], true);
}

#[tokio::test]
async fn owner_deletes_an_account_and_its_name_stays_reserved() {
    let (mut server, alice, bob) = Server::with_alice_and_bob().await;
    assert_eq!(server.say(bob, "bob", "alice_bob", "hello").await, done());
    let second = server.connect(Codec::Json).await;
    assert_eq!(server.ask(second, login("bob")).await["success"], true);

    assert_eq!(server.ask(alice, delete_user("nobody")).await, done());
    assert_eq!(server.ask(alice, json!({"action": "delete_user"})).await, done());
    assert_eq!(server.ask(bob, delete_user("bob")).await, done());
    assert_eq!(server.ask(bob, chats("bob")).await, refused("Please log in first."));
    // The user's other connection notices the deletion with its next request.
    assert_eq!(server.ask(second, chats("bob")).await, refused("This account has been deleted."));
    assert_eq!(server.ask(second, chats("bob")).await, refused("Please log in first."));
    assert_eq!(server.ask(bob, login("bob")).await, refused("Invalid username or password."));

    let gone = refused("Cannot send message. User 'bob' has deleted their account.");
    assert_eq!(server.say(alice, "alice", "alice_bob", "too late").await, gone);
    let list = server.ask(alice, chats("alice")).await;
    assert_eq!(list["chats"], json!([{"chat_id": "alice_bob", "other_user": "bob (deleted)", "unread_count": 1}]));
    let shown = server.messages(alice, "alice", "alice_bob").await;
    assert_eq!(shown["messages"][0]["sender"], "bob (deleted)");

    assert_eq!(server.ask(bob, signup("Bob")).await, refused("Username already taken."));
}

#[tokio::test]
async fn write_after_account_deletion_is_refused_and_ends_the_session() {
    let mut server = Server::start().await;
    let (first, second) = (server.join("bob").await, server.connect(Codec::Json).await);
    server.ask(second, login("bob")).await;
    server.ask(first, delete_user("bob")).await;
    assert_eq!(server.say(second, "bob", "bob_bob", "x").await, refused("This account has been deleted."));
    assert_eq!(server.say(second, "bob", "bob_bob", "x").await, refused("Please log in first."));
}

#[tokio::test]
async fn closed_signup_rejects_new_accounts() {
    let mut server = Server::start().await;
    server.with(|inner| inner.machine.apply(Command::SeedPolicy(vec![(Setting::Signup, SignupMode::Closed.number())])));
    let client = server.connect(Codec::Json).await;
    assert_eq!(server.ask(client, signup("bob")).await, refused("This server takes no new accounts."));
    assert_eq!(server.proposals(), 0);
}

#[tokio::test]
async fn the_first_message_is_a_handshake() {
    let mut server = Server::start().await;
    let hello = |id: Value| json!({"client_id": id});
    let cases = [
        (hello(json!(7)), json!({"status": "connected", "message": "Successfully connected as 7"}), false),
        (hello(json!("")), json!({"status": "error", "message": "A client_id is required."}), true),
        (hello(Value::Null), json!({"status": "error", "message": "A client_id is required."}), true),
        (login("alice"), json!({"status": "error", "message": "A client_id is required."}), true),
        (
            hello(json!("é".repeat(5000))),
            json!({"status": "connected", "message": format!("Successfully connected as {}", "é".repeat(64))}),
            false,
        ),
    ];
    for (request, expected, closes) in cases {
        let client = server.open(Ipv4Addr::LOCALHOST, Codec::Json).await;
        server.send(client, &[request]).await;
        let mut out = server.receive(client).await;
        assert_eq!(out.close, closes);
        assert_eq!(decode(Codec::Json, &mut out.bytes), expected);
    }
}
