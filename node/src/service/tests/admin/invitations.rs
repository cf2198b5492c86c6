//! Invitations, and the sign-up mode in effect.

use chat_state::features::admin::invitations::code_digest;
use chat_state::features::admin::{Invite, SetUp};
use chat_state::features::rooms::settings::Settings;
use node_base::limits::AUTH_FAILURE_DELAY;
use wire::legacy::text;

use super::*;

fn invited(name: &str, code: &str) -> Value {
    json!({"username": name, "password": PASSWORD, "invitation": code})
}

fn operators_invitation(code: &str) -> EncodedOp {
    EncodedOp::new(&Invite {
        digest: code_digest(code),
        uses: 1,
        valid_ms: HOUR_MS,
        rooms: Vec::new(),
        user: 0,
        label: String::new(),
    })
}

#[tokio::test]
async fn one_use_survives_a_lookup_and_a_taken_name_and_admits_one_of_two_racers() {
    let (mut node, [ann]) = Node::with_admin(Rates::OFF, ["ann"]).await;
    let room = node.create(ann, json!({"name": "class"}), &[]).await;
    node.invite(ann, "code", json!({"conversations": [room]})).await;
    let found = node.anonymously("invitation", json!({"invitation": "code"})).await;
    let found = &found["invitations"]["invitations"][0];
    assert_eq!(found["by"]["username"], "ann");
    assert!(["uses", "label", "usernames", "person", "admin"].iter().all(|key| found[key].is_null()), "{found}");
    assert_eq!(code(&node.anonymously("signup", invited("ann", "code")).await), 204);

    let racers = [node.server.greet(Codec::Json2).await, node.server.greet(Codec::Samira2).await];
    let before = node.server.proposals();
    node.server.hold();
    for (client, name) in racers.into_iter().zip(["bob", "cai"]) {
        node.server.send_frames(client, &[json!({"id": 1, "signup": invited(name, "code")})]).await;
    }
    while node.server.proposals() < before + 2 {
        tokio::task::yield_now().await;
    }
    node.server.release();
    let mut codes = [code(&node.server.frame(racers[0]).await), code(&node.server.frame(racers[1]).await)];
    codes.sort_unstable();
    assert_eq!(codes, [0, 225]);
    assert_eq!(node.get(ann, "accounts", json!({})).await["total"], 2);
    assert_eq!(node.summary(ann, room).await["room"]["size"], 2);
}

#[tokio::test]
async fn invited_signups_are_exempt_from_the_limit_of_their_subnet() {
    let (mut node, [ann]) = Node::with_admin(Rates { signups: "1,1/h".parse().unwrap(), ..Rates::OFF }, ["ann"]).await;
    node.invite(ann, "code", json!({"uses": 5})).await;
    for (name, invitation, is_admitted) in [("bob", "", false), ("bob", "code", true), ("cai", "code", true)] {
        let reply = node.anonymously("signup", invited(name, invitation)).await;
        assert_eq!(reply["session"].is_object(), is_admitted, "{reply}");
    }
    assert_eq!(node.get(ann, "invitations", json!({})).await["invitations"][0]["uses"], 3);
}

#[tokio::test]
async fn wrong_code_is_refused_late_without_a_log_entry_and_never_by_a_stale_node() {
    let (mut node, [ann, bob]) = Node::with_admin(Rates::OFF, ["ann", "bob"]).await;
    node.invite(ann, "invitation", json!({})).await;
    node.invite(ann, "reset", json!({"user": bob.id})).await;
    let wrong = [
        ("invitation", json!({"invitation": "unknown"})),
        ("signup", invited("cai", "reset")),
        ("reset", json!({"invitation": "invitation", "new_password": PASSWORD})),
    ];
    let before = node.server.proposals();
    for (name, content) in wrong {
        node.server.set_freshness(Freshness::Stale);
        let reply = node.anonymously(name, content.clone()).await;
        assert_eq!(code(&reply), u64::from(wire::v2::Code::Unavailable.number()), "{name}");
        node.server.set_freshness(Freshness::Linearizable);
        let began = Clock::system().monotonic();
        assert_eq!(code(&node.anonymously(name, content).await), 225, "{name}");
        assert!(Clock::system().monotonic() - began >= AUTH_FAILURE_DELAY, "{name}");
    }
    assert_eq!(node.server.proposals(), before);
}

#[tokio::test]
async fn expired_invitation_is_not_found() {
    let clock = Clock::manual(START_MS);
    let mut node = Node::on(Server::start_with(clock, Entropy::system(), true, Rates::OFF, Quota::default()));
    node.operate(operators_invitation("code")).await;
    assert_eq!(code(&node.anonymously("invitation", json!({"invitation": "code"})).await), 0);
    clock.advance(Duration::from_millis(2 * HOUR_MS));
    assert_eq!(code(&node.anonymously("invitation", json!({"invitation": "code"})).await), 225);
}

#[tokio::test]
async fn closed_signup_admits_only_the_first_administrator() {
    let mut node = Node::on(Server::start_with(Clock::system(), Entropy::system(), true, Rates::OFF, Quota::default()));
    node.apply(|machine| machine.apply(Command::SeedPolicy(vec![(Setting::Signup, SignupMode::Closed.number())])))
        .await;
    node.apply(|machine| machine.later_than(Clock::system().unix_ms())).await;
    let room = Settings {
        name: "General",
        search: "general",
        topic: "",
        public: true,
        history: true,
        announce: false,
        archived: false,
    };
    node.operate(EncodedOp::new(&SetUp { digest: code_digest("first"), valid_ms: HOUR_MS, room })).await;
    node.operate(operators_invitation("code")).await;
    for invitation in ["", "code"] {
        assert_eq!(code(&node.anonymously("signup", invited("eve", invitation)).await), 206);
    }
    assert_eq!(node.legacy_error(signup("eve")).await, text::SIGNUP_CLOSED);
    assert_eq!(node.anonymously("signup", invited("ann", "first")).await["session"]["admin"], true);

    let ann = node.enter(Codec::Samira2, "login", "ann", json!({})).await;
    assert_eq!(node.get(ann, "policy", json!({})).await["signup"], SignupMode::Closed.number());
    node.set_signup(ann, SignupMode::Invitation).await;
    assert_eq!(code(&node.anonymously("signup", invited("bob", "")).await), 206);
    assert!(node.legacy_error(signup("bob")).await.contains("needs an invitation"));
    assert_eq!(code(&node.anonymously("signup", invited("bob", "code")).await), 0);
    node.set_signup(ann, SignupMode::Open).await;
    assert_eq!(code(&node.anonymously("signup", invited("cai", "")).await), 0);
    assert_eq!(node.legacy_error(signup("dee")).await, "");
}

#[tokio::test]
async fn closed_policy_overrides_the_open_flag_without_a_log_entry() {
    let (mut node, [ann]) = Node::with_admin(Rates::OFF, ["ann"]).await;
    node.invite(ann, "code", json!({})).await;
    node.set_signup(ann, SignupMode::Closed).await;
    let before = node.server.proposals();
    for invitation in ["", "code"] {
        assert_eq!(code(&node.anonymously("signup", invited("eve", invitation)).await), 206);
    }
    assert_eq!(node.legacy_error(signup("eve")).await, text::SIGNUP_CLOSED);
    assert_eq!(node.server.proposals(), before);
}
