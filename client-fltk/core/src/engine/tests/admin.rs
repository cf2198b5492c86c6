//! Invitations, resets, blocks and retention, as the engine handles them.

use std::assert_matches;

use ::wire::limits::REPLY_TIMEOUT_MS;
use ::wire::v2::request::{Method, SecurityEvent};
use serde_json::{Value, json};

use super::rooms::{BO, Client, ME, ROOM, message, summary};
use super::*;
use crate::admin::Setting;
use crate::command::{Answer, Credentials};
use crate::model::{self, Account, ReadOnly, Refusal};
use crate::secret::{Secret, hex_sha256};

const DIRECT: u64 = 6;

fn code() -> Secret {
    Secret::from_random([7; 16])
}

fn sign_up() -> Command {
    let (nickname, invitation) = (String::new(), Some(code()));
    Command::SignUp { username: "al".into(), nickname, password: Password::of("new"), invitation }
}

fn reset() -> Command {
    Command::Reset { code: code(), username: "al".into(), password: Password::of("new") }
}

fn session(reset_ms: u64) -> Value {
    json!({"user": ME, "username": "al", "device": 1, "admin": true, "reset_ms": reset_ms})
}

fn error(code: Code) -> Value {
    json!({"code": code.number(), "text": "no"})
}

fn refused(code: Code) -> Result<Answer, Failure> {
    Err(Failure::Refused(Refusal { code, text: "no".into() }))
}

/// A new profile that has received `command`, and then a welcome.
fn new_profile(command: Command) -> Client {
    let mut client = Client::with_identity(Identity::default(), Model::default());
    client.command(command);
    assert!(client.engine.wants_connection());
    assert_eq!(client.greet()["admin"], true);
    client
}

/// Summary of the direct conversation with Bo, who has sent three messages.
fn direct(unread: u64, cleared: u64) -> Value {
    let members = [ME, BO].map(|user| json!({"person": {"user": user, "username": format!("u{user}")}}));
    json!({"conversation": DIRECT, "members": members, "last_number": 3, "unread": unread, "cleared": cleared})
}

/// A client that has synced an empty room and the direct conversation.
fn logged_in() -> Client {
    let mut client = Client::new(Model::default());
    client.greet();
    client.answer("resume", "session", session(9));
    let messages =
        [1, 2, 3].map(|at| json!({"id": at, "conversation": DIRECT, "number": at, "sender": BO, "text": "x"}));
    let conversations = [summary(json!({})), direct(3, 0)];
    client.answer("sync", "changes", json!({"cursor": 100, "messages": messages, "conversations": conversations}));
    client
}

#[test]
fn invitation_is_looked_up_without_a_login_and_again_after_a_timeout() {
    let mut client = new_profile(Command::Invitation(code()));
    client.take("invitation");
    client.now.monotonic = client.now.monotonic.after(REPLY_TIMEOUT_MS);
    // The node is alive, so only the timeout of the lookup can end the connection.
    client.push(json!({"re": 99, "done": {}}));
    client.wait(0);
    assert_eq!(client.engine.wants_hangup().as_deref(), Some("the node stopped responding"));
    client.disconnect();
    client.greet();
    let found = json!({"invitations": [{"person": {"user": BO, "username": "bo"}}]});
    assert_eq!(client.answer("invitation", "invitations", found), json!({"invitation": code().as_str()}));
    let [Ok(Answer::Invitation(invitation))] = &client.answers[..] else { panic!("{:?}", client.answers) };
    assert_eq!(invitation.person.as_ref().map(|person| person.user), Some(BO));
    assert!(!client.engine.wants_connection());
}

#[test]
fn lookup_fails_when_no_node_answers() {
    let mut client = Client::with_identity(Identity::default(), Model::default());
    client.command(Command::Invitation(code()));
    client.engine.offline(Millis::from_ms(1), client.now);
    client.turn();
    assert_matches!(client.answers[..], [Err(Failure::Offline(_))]);
    assert_matches!(client.model.link.state, LinkState::LogInNeeded { .. });
}

#[test]
fn used_up_link_after_a_lost_reply_falls_back_to_a_login() {
    for (command, name) in [(sign_up(), "signup"), (reset(), "reset")] {
        for (reply, content, expected) in [
            ("session", session(9), Ok(Answer::Done)),
            ("error", error(Code::BadCredentials), refused(Code::BadInvitation)),
        ] {
            let mut client = new_profile(command.clone());
            assert_eq!(client.take(name).1["invitation"], code().as_str());
            client.disconnect();
            client.greet();
            client.answer(name, "error", error(Code::BadInvitation));
            assert_eq!(client.answer("login", reply, content)["password"], Password::of("new").wire());
            assert_eq!((&client.answers[..], client.model.reset_ms), (&[expected][..], 0), "{name}");
        }
        let mut client = new_profile(command);
        client.answer(name, "error", error(Code::BadInvitation));
        assert_eq!(client.answers, [refused(Code::BadInvitation)], "no reply was lost");
    }
}

#[test]
fn reset_of_a_logged_in_device_is_sent_on_a_new_connection() {
    for is_resumed_first in [true, false] {
        let mut client = Client::new(Model::default());
        client.greet();
        if !is_resumed_first {
            client.command(reset());
        }
        client.answer("resume", "session", session(0));
        if is_resumed_first {
            client.command(reset());
        }
        assert!(client.answers.is_empty() && client.engine.wants_hangup().is_some());
        client.disconnect();
        client.greet();
        client.answer("reset", "session", session(9));
        assert_eq!(client.answers, [Ok(Answer::Done)]);
    }
}

#[test]
fn reply_to_a_resume_does_not_answer_a_later_login() {
    let log_in = Command::LogIn { username: "bo".into(), password: Password::of("secret") };
    for (command, request) in [(log_in, "login"), (sign_up(), "signup")] {
        let mut client = Client::new(Model::default());
        client.greet();
        client.command(command);
        client.answer("resume", "session", session(0));
        assert!(client.answers.is_empty() && client.engine.wants_hangup().is_some());
        client.disconnect();
        client.greet();
        client.answer(request, "session", json!({"user": BO, "username": "bo", "device": 2}));
        assert_eq!(client.answers, [Ok(Answer::Done)]);
        assert_eq!(client.model.me(), BO);
    }
}

#[test]
fn refused_reset_leaves_the_device_logged_in() {
    let mut client = Client::new(Model::default());
    let account = Account { user: ME, username: "al".into(), ..Account::default() };
    client.engine.local.change(Delta::Account(account));
    client.command(reset());
    client.greet();
    client.answer("reset", "error", error(Code::BadInvitation));
    assert_eq!(client.answers, [refused(Code::BadInvitation)]);
    client.answer("resume", "session", session(0));
    assert_eq!(client.model.link.state, LinkState::Online);
}

#[test]
fn only_a_device_that_a_reset_has_logged_out_warns_of_it() {
    let log_in = || Command::LogIn { username: "al".into(), password: Password::of("new") };
    let mut client = new_profile(log_in());
    client.answer("login", "session", session(9));
    assert_eq!((client.model.reset_ms, client.model.is_admin()), (0, true), "this is a new device");

    for (device, reset_ms, warning) in [(2, 9, 0), (3, 20, 20), (4, 20, 0)] {
        client.disconnect();
        client.command(log_in());
        client.greet();
        client.answer(
            "login",
            "session",
            json!({"user": ME, "username": "al", "device": device, "reset_ms": reset_ms}),
        );
        assert_eq!(client.model.reset_ms, warning);
    }
}

#[test]
fn only_a_revocation_erases_but_every_logout_holds_what_was_waiting() {
    for (code, is_erased) in [(Code::Revoked, true), (Code::BadToken, false), (Code::TokenReused, false)] {
        let mut client = logged_in();
        let token = Some(::wire::v2::item::Token([1; 24]));
        client.engine.local.set_identity(Identity { token, ..client.engine.identity().clone() });
        client.push(json!({"bye": {"code": Code::Revoked.number(), "text": "the reason"}}));
        client.disconnect();
        let send = || Command::Send { to: model::Target::Conversation(DIRECT), text: "by whom?".into() };
        client.command(send());
        client.command(Command::nickname("by whom?"));
        client.greet();
        client.answer("resume", "error", error(code));
        assert_eq!(client.model.link.state, LinkState::LogInNeeded { why: "the reason".into() });
        client.command(send());
        client.command(Command::Draft { conversation: DIRECT, draft: "late".into() });
        let model = &client.model;
        assert_eq!([model.is_revoked(), model.conversations.is_empty(), model.drafts.is_empty()], [is_erased; 3]);

        client.command(Command::LogIn { username: "al".into(), password: Password::of("new") });
        client.answer("login", "session", json!({"user": ME, "username": "al", "device": 99}));
        let held = Vec::from_iter(client.model.outbox.values().map(model::Outgoing::needs_confirmation));
        assert_eq!((held, client.model.is_revoked()), (vec![true; if is_erased { 1 } else { 2 }], false));
    }
}

#[test]
fn block_collapses_room_messages_and_closes_the_direct_conversation() {
    let mut client = logged_in();
    client.push(json!({"message": message(1, 101)}));
    client.command(Command::block(BO, true));
    let model = &client.model;
    let is_collapsed = |id| model.is_collapsed(id, &model.conversations[&id].messages[&1]);
    assert_eq!((is_collapsed(ROOM), is_collapsed(DIRECT)), (true, false));
    assert_eq!((model.may_post(ROOM), model.may_post(DIRECT)), (Ok(()), Err(ReadOnly::Blocked)));
    assert_eq!(Vec::from_iter(model.blocked()), [BO]);
    client.answer("block", "error", error(Code::LimitReached));
    assert!(client.model.blocked().is_empty());
}

#[test]
fn writes_carry_only_digests_of_secrets() {
    let mut client = logged_in();
    client.command(Command::invite(&code(), 2, 1_000, vec![ROOM], ""));
    client.command(Command::add_bot("ci", "", &code()));
    let digest = hex_sha256(code().as_str());
    let invite = json!({"digest": digest, "uses": 2, "valid_ms": 1_000, "conversations": [ROOM], "seq": 1});
    assert_eq!(client.take("invite").1, invite);
    assert_eq!(client.take("bot").1, json!({"username": "ci", "digest": hex_sha256(&digest), "seq": 2}));
}

#[test]
fn retention_of_a_room_is_answered_once_the_model_shows_it() {
    let mut client = logged_in();
    client.command(Command::read(Request::Policy(request::Policy { days: 7, conversation: ROOM })));
    client.answer("policy", "policy", json!({"days": 30, "count": 4}));
    let Some(Ok(Answer::Policy(policy))) = client.answers.pop() else { panic!("no policy") };
    assert_eq!((policy.value(Setting::MessageDays), policy.count), (30, 4));
    client.command(Command::set_room_days(ROOM, 7));
    client.answer("set_policy", "done", json!({}));
    assert!(client.answers.is_empty());
    let changed = summary(json!({"room": {"name": "Lab", "days": 7}}));
    client.answer("sync", "changes", json!({"cursor": 101, "conversations": [changed]}));
    assert_eq!((client.answers.len(), client.model.room(ROOM).unwrap().settings.days), (1, 7));
}

#[test]
fn expiry_drops_unread_messages() {
    let mut client = logged_in();
    (1..=3).for_each(|number| client.push(json!({"message": message(number, 100 + number)})));
    client.update(104, direct(1, 2));
    client.update(105, summary(json!({"last_number": 3, "unread": 1, "cleared": 2})));
    for id in [DIRECT, ROOM] {
        let found = &client.model.conversations[&id];
        assert_eq!((Vec::from_iter(found.messages.keys()), found.unread(ME)), (vec![&3], 1), "{id}");
    }
    client.update(106, direct(0, 3));
    let found = &client.model.conversations[&DIRECT];
    assert_eq!((found.newest(), found.unread(ME), found.has_backlog()), (None, 0, false));
}

#[test]
fn own_password_change_whose_reply_is_lost_erases_nothing() {
    let mut client = logged_in();
    let token = Some(::wire::v2::item::Token([1; 24]));
    client.engine.local.set_identity(Identity { token, ..client.engine.identity().clone() });
    client.command(Command::ChangePassword { old: Password::of("old"), new: Password::of("new") });
    client.disconnect();
    client.greet();
    client.answer("resume", "error", error(Code::Revoked));
    assert_matches!(client.model.link.state, LinkState::LogInNeeded { .. });
    assert!(!client.model.conversations.is_empty() && client.engine.identity().token.is_none());
}

#[test]
fn read_cannot_change_the_login_and_is_not_done_by_an_unknown_reply() {
    let mut client = Client::in_room(json!({}));
    client.command(Command::read(Request::Logout(request::Nothing {})));
    client.assert_quiet();
    client.command(Command::devices());
    client.answer("devices", "from_the_future", json!({}));
    assert_matches!(client.answers[..], [Err(Failure::NotNow(_)), Err(Failure::NotNow(_))], "{:?}", client.answers);
}

#[test]
fn reason_of_a_revocation_while_offline_outlasts_a_restart() {
    let mut client = logged_in();
    let token = Some(::wire::v2::item::Token([1; 24]));
    client.engine.local.set_identity(Identity { token, ..client.engine.identity().clone() });
    client.disconnect();
    client.greet();
    client.answer("resume", "error", json!({"code": Code::Revoked.number(), "text": "the reason"}));
    let logged_out = LinkState::LogInNeeded { why: "the reason".into() };
    assert_eq!(client.model.link.state, logged_out);

    // The login page connects in order to ask for the organisation's name, which must not replace the reason.
    let mut restarted = Client::with_identity(client.engine.identity().clone(), client.model.clone());
    restarted.command(Command::About);
    assert_eq!(restarted.engine.local.model.link.state, logged_out);
}

#[test]
fn directory_login_names_the_device_that_has_logged_out() {
    let mut client = logged_in();
    let device = client.engine.identity().device;
    client.command(Command::LogOut);
    client.answer("logout", "done", json!({}));
    assert_eq!(client.engine.identity().device, 0);

    let identity = client.engine.identity().clone();
    let mut login = Login::default();
    let credentials = Credentials::new(Method::Directory, "al", "secret");
    login.want(Ticket(1), "al".into(), Password::default(), login::LoginKind::SignIn(credentials));
    let Some(Request::SignIn(sent)) = login.credentials(&identity, None) else { panic!("no login") };
    assert_eq!(sent.device, device);
}

#[test]
fn security_event_is_warned_of_unless_this_device_has_caused_or_dismissed_it() {
    let mut client = logged_in();
    let own_device = client.engine.identity().device;
    let key = SecurityEvent::WrongCode.number();
    for (time_ms, device, warnings) in [(1000, own_device, 0), (2000, own_device + 1, 1)] {
        let records = json!([
            {"table": SecurityEvent::DEVICES, "key": key, "value": device},
            {"table": SecurityEvent::TIMES, "key": key, "value": time_ms},
        ]);
        client.push(json!({"update": {"cursor": time_ms, "records": records}}));
        assert_eq!(client.model.security_warnings(time_ms).count(), warnings);
    }

    // A typo is attributed only by the login that follows it.
    let records = json!([
        {"table": SecurityEvent::TIMES, "key": SecurityEvent::FactorRemoved.number(), "value": 2000},
        {"table": SecurityEvent::DEVICES, "key": SecurityEvent::FactorRemoved.number(), "value": own_device},
    ]);
    client.push(json!({"update": {"cursor": 2001, "records": records}}));
    assert_eq!(client.model.security_warnings(2000).count(), 1);

    let hash = client.model.hash();
    client.command(Command::DismissWarning { event: key, time_ms: 2000 });
    assert_eq!(client.model.security_warnings(2000).count(), 0);
    assert_eq!(client.model.hash(), hash, "other devices know nothing of it");
}
