//! Password resets, suspension, bots, and the role of an administrator.

use std::assert_matches;

use wire::legacy::Request;

use super::super::legacy::answer::Answer;
use super::super::legacy::calls::{CallOrigin, Calls};
use super::*;

fn reset(code: &str, password: &str) -> Value {
    json!({"invitation": code, "new_password": sha256(password)})
}

/// The backend of a second node with the same state.
fn other_node(node: &Node) -> Backend<FakeCluster> {
    backend(&node.server.cluster, &node.server.directory.path().join("state.db"), Clock::system(), Entropy::system())
}

#[tokio::test]
async fn only_the_newest_reset_link_works_and_only_once() {
    let (mut node, [admin, ann]) = Node::with_admin(Rates::OFF, ["admin", "ann"]).await;
    for link in ["older", "newer"] {
        node.invite(admin, link, json!({"user": ann.id})).await;
    }
    let found = node.anonymously("invitation", json!({"invitation": "newer"})).await;
    assert_eq!(found["invitations"]["invitations"][0]["person"]["username"], "ann");
    assert_eq!(code(&node.anonymously("reset", reset("older", "a new password")).await), 225);
    let session = node.anonymously("reset", reset("newer", "a new password")).await["session"].take();
    assert!(session["user"] == ann.id && int(&session["reset_ms"]) > 0, "{session}");
    assert_eq!(code(&node.anonymously("reset", reset("newer", "other")).await), 225);

    node.settle().await;
    assert!(node.farewell(ann).contains("reset with a link"));
    assert!(node.try_login("ann", PASSWORD).await["session"].is_null());
    assert_eq!(node.try_login("ann", &sha256("a new password")).await["session"]["reset_ms"], session["reset_ms"]);
}

#[tokio::test]
async fn own_password_change_voids_the_reset_link_and_ends_the_warning() {
    let (mut node, [admin, ann]) = Node::with_admin(Rates::OFF, ["admin", "ann"]).await;
    node.invite(admin, "used", json!({"user": ann.id})).await;
    let client = node.server.greet(Codec::Json2).await;
    node.server.request(client, "reset", reset("used", "a new password")).await;
    node.invite(admin, "void", json!({"user": ann.id})).await;
    let change = json!({"password": sha256("a new password"), "new_password": PASSWORD});
    assert_eq!(code(&node.server.request(client, "password", change).await), 0);
    assert_eq!(code(&node.anonymously("reset", reset("void", "stolen")).await), 225);
    let session = node.try_login("ann", PASSWORD).await["session"].take();
    assert!(session["user"] == ann.id && session["reset_ms"].is_null(), "{session}");
}

#[tokio::test]
async fn reset_lifts_the_lockout_on_another_node_once() {
    let (mut node, [admin, ann]) = Node::with_admin(Rates::OFF, ["admin", "ann"]).await;
    // The clock of the throttle stands still, so no lockout ends by itself.
    let other =
        Backend { login_throttle: LoginThrottle::new(Clock::manual(0), Entropy::seeded(1)), ..other_node(&node) };
    let is_right =
        async |password| other.check_login::<Answer>("ann", sha256(password), 0).await.unwrap().value.is_some();
    let lock_out = async || {
        for _ in 0..5 {
            assert!(!is_right("guess").await);
        }
        assert!(!other.login_attempt("ann", 0).delay().is_zero());
    };
    lock_out().await;
    node.invite(admin, "link", json!({"user": ann.id})).await;
    assert_eq!(code(&node.anonymously("reset", reset("link", "a new password")).await), 0);
    assert!(is_right("a new password").await);
    lock_out().await;
}

#[tokio::test]
async fn suspension_ends_sessions_and_is_disclosed_only_to_the_right_password() {
    let (mut node, [admin, ann]) = Node::with_admin(Rates::OFF, ["admin", "ann"]).await;
    let legacy = node.legacy_login("ann").await;
    let (calls, here) = (Calls::new(other_node(&node)), CallOrigin::Address(Ipv4Addr::LOCALHOST.into()));
    let call = async |request: Request<'static>| calls.ask(Origin::NODE, &here, None, "ann", &request).await;
    let (log_in, list_chats) = (
        || Request::Login { username: "ann".into(), password: PASSWORD.into() },
        || Request::GetChats { user_id: "ann".into() },
    );
    call(log_in()).await.unwrap();
    assert_matches!(call(list_chats()).await, Ok(Answer::Chats(_)));

    node.administer(admin, AdminAct::Suspend, ann).await;
    assert!(node.farewell(ann).contains("suspended"));
    assert!(error_text(&node.server.ask(legacy, chats("ann")).await).contains("suspended"));
    assert!(call(list_chats()).await.is_err(), "the login of the address has ended");
    for freshness in [Freshness::Stale, Freshness::Linearizable] {
        node.server.set_freshness(freshness);
        assert_eq!(code(&node.try_login("ann", PASSWORD).await), 226);
        assert!(![0, 226].contains(&code(&node.try_login("ann", &sha256("wrong")).await)));
        assert!(node.legacy_error(login("ann")).await.contains("suspended"));
        assert_matches!(call(log_in()).await, Ok(Answer::Refused(why)) if why.contains("suspended"));
    }
    node.administer(admin, AdminAct::Unsuspend, ann).await;
    assert_eq!(code(&node.try_login("ann", PASSWORD).await), 0);
}

#[tokio::test]
async fn suspension_ends_sessions_that_began_without_a_majority() {
    let (mut node, [_, ann]) = Node::with_admin(Rates::OFF, ["admin", "ann"]).await;
    node.server.set_freshness(Freshness::Stale);
    let (idle, synced) = (node.log_in(ann, json!({})).await, node.listen(ann, json!({})).await);
    let legacy = node.legacy_login("ann").await;
    node.operate(EncodedOp::new(&Administer::SetSuspended { user: ann.id, suspended: true })).await;
    for session in [idle, synced] {
        assert!(node.farewell(session).contains("suspended"));
    }
    assert!(error_text(&node.server.ask(legacy, chats("ann")).await).contains("suspended"));
}

#[tokio::test]
async fn bot_logs_in_with_its_token_until_that_is_replaced_or_revoked() {
    let (mut node, [admin]) = Node::with_admin(Rates::OFF, ["admin"]).await;
    node.write(admin, "bot", json!({"username": "freezer", "digest": sha256(PASSWORD)})).await;
    let bot = node.enter(Codec::Samira2, "login", "freezer", json!({})).await;
    node.legacy_login("freezer").await;
    assert_eq!(node.get(admin, "people", json!({"users": [bot.id]})).await["people"][0]["bot"], true);
    assert_eq!(code(&node.ask(bot, "password", json!({"password": PASSWORD, "new_password": PASSWORD})).await), 221);

    let token = sha256("second");
    node.write(admin, "bot", json!({"user": bot.id, "digest": sha256(&token)})).await;
    assert!(node.farewell(bot).contains("token"));
    assert!(node.try_login("freezer", PASSWORD).await["session"].is_null());
    let session = node.try_login("freezer", &token).await["session"].take();
    assert!(session["user"] == bot.id && session["reset_ms"].is_null(), "{session}");
    node.write(admin, "bot", json!({"user": bot.id})).await;
    assert!(node.try_login("freezer", &token).await["session"].is_null());
}

#[tokio::test]
async fn bot_cannot_ring_a_person() {
    let (mut node, [admin]) = Node::with_admin(Rates::OFF, ["admin"]).await;
    node.write(admin, "bot", json!({"username": "freezer", "digest": sha256(PASSWORD)})).await;
    let bot = node.enter(Codec::Samira2, "login", "freezer", json!({"calls": true})).await;
    let sent = node.write(admin, "send", json!({"username": "freezer", "text": "hello"})).await;
    let kind = wire::v2::call::SignalKind::Ring.number();
    let ring = json!({"conversation": sent["conversation"], "call": 77, "kind": kind, "from_endpoint": 1});
    assert_eq!(node.ask(bot, "signal", ring).await["error"]["text"], "a bot cannot call");
}

#[tokio::test]
async fn role_is_pushed_and_the_last_administrator_stays() {
    let (mut node, [ann, bob]) = Node::with_admin(Rates::OFF, ["ann", "bob"]).await;
    assert_eq!(node.pushed(ann)[0]["update"]["account"]["admin"], true);
    assert_eq!(code(&node.ask(ann, "delete_account", json!({"password": PASSWORD, "confirm": true})).await), 227);
    let legacy = node.legacy_login("ann").await;
    assert!(error_text(&node.server.ask(legacy, delete_user("ann")).await).contains("only administrator"));
    assert_eq!(node.server.ask(legacy, chats("ann")).await["success"], true, "the session goes on");

    node.administer(ann, AdminAct::Promote, bob).await;
    node.administer(ann, AdminAct::Demote, ann).await;
    let account = &node.pushed(ann)[0]["update"]["account"];
    assert!(account["user"] == ann.id && account["admin"].is_null(), "{account}");
    assert_eq!(code(&node.ask(ann, "audit", json!({})).await), 221);
}

#[tokio::test]
async fn administrators_are_exempt_from_the_limit_on_new_conversations() {
    let rates = Rates { conversations: "1,1/h".parse().unwrap(), ..Rates::OFF };
    let (mut node, [ann, bob, ..]) = Node::with_admin(rates, ["ann", "bob", "cai", "dee", "eve"]).await;
    for (user, is_exempt) in [(ann, true), (bob, false)] {
        node.get(user, "open", json!({"username": "cai"})).await;
        let opened = node.ask(user, "open", json!({"username": "dee"})).await;
        let sent = node.try_write(user, "send", json!({"username": "eve", "text": "hello"})).await;
        assert_eq!([code(&opened) == 0, code(&sent) == 0], [is_exempt; 2], "{}", user.name);
    }
}
