//! Tests of the view model: inputs go to `update`, and its commands and the state are checked.

mod links;
mod messaging;
mod reply_order;

use std::collections::BTreeSet;

use proptest::prelude::*;
use wire::v2::Code;
use wire::v2::{Request, request};

use super::chat::RowId;
use super::drafts::SAVE_AFTER_MS;
use super::*;
use crate::command::{Answer, Command, Failure};
use crate::model::tests::{BO, CHAT, ME, message, model, person, read, streamed, summary};
use crate::model::{
    Delta, Link, Message, MessageSource, Outage, Outgoing, Refusal, Spans, Summary, Target, Write, WriteState,
};

pub(super) const NOW: u64 = 1_800_000_000_000;

fn link(state: LinkState) -> Delta {
    Delta::Link(Link { state, ..Link::default() })
}

/// Summary of a direct conversation without messages.
fn empty(conversation: u64) -> Delta {
    Delta::Conversation(Summary { conversation, ..summary(&[ME, BO], 0, 0) })
}

fn started(model: Model) -> App {
    let mut app = App::default();
    update(&mut app, Msg::Started(Box::new(model)), NOW);
    app
}

/// Creates the state of a user who is logged in and connected, and has no conversations.
pub(super) fn app() -> App {
    let mut model = model();
    model.apply_all(&[link(LinkState::Online), Delta::Cursor { cursor: 1, synced: true }]);
    let mut app = started(model);
    update(&mut app, Msg::Focus(true), NOW);
    app
}

pub(super) fn receive(app: &mut App, deltas: Vec<Delta>) {
    update(app, Msg::Changed(deltas), NOW);
}

/// Creates the state of [`app`], with a conversation that has `count` messages of Bo.
fn with_messages(count: u64) -> App {
    let mut app = app();
    receive(&mut app, [empty(CHAT)].into_iter().chain((1..=count).map(|number| streamed(number, BO))).collect());
    app
}

/// Creates the state of [`with_messages`], with the conversation open.
pub(super) fn opened(count: u64) -> App {
    let mut app = with_messages(count);
    update(&mut app, Msg::Open(CHAT), NOW);
    app
}

/// Creates the state of [`with_messages`], with all of them read. Only the newest are certain to be in memory then.
fn with_read_messages(count: u64) -> App {
    let mut app = with_messages(count);
    receive(&mut app, vec![read(ME, count)]);
    app
}

pub(super) fn commands(cmds: &[Cmd]) -> Vec<&Command> {
    let asked = cmds.iter().filter_map(|cmd| match cmd {
        Cmd::Ask(Command::Watch(_), _) | Cmd::Ask(_, Purpose::Policy | Purpose::ReportCount | Purpose::Alerts) => None,
        Cmd::Ask(command, _) => Some(command),
        _ => None,
    });
    asked.collect()
}

pub(super) fn typed(text: &str) -> Msg {
    Msg::Typed { conversation: CHAT, text: text.into(), caret: text.len() }
}

fn sent(text: &str) -> Msg {
    Msg::Send { conversation: CHAT, text: text.into() }
}

fn written(text: &str) -> Cmd {
    Cmd::Write { conversation: CHAT, text: text.into() }
}

pub(super) fn refused(code: Code, text: &str) -> Result<Answer, Failure> {
    Err(Failure::Refused(Refusal { code, text: text.into() }))
}

#[test]
fn page_follows_the_login_state() {
    let mut app = App::default();
    assert_eq!(app.page(), Page::Server);
    update(&mut app, Msg::NotStarted("no address in it".into()), NOW);
    assert_eq!((app.page(), app.server.as_deref()), (Page::Server, Some("No address in it.")));
    update(&mut app, Msg::Started(Box::default()), NOW);
    assert_eq!((app.page(), app.login.is_signup), (Page::Login, true));
    let mut app = self::app();
    assert_eq!(app.page(), Page::Main);
    let link = Link { state: LinkState::LogInNeeded { why: "logged out elsewhere".into() }, ..Link::default() };
    receive(&mut app, vec![Delta::Link(link.clone())]);
    // The user can go on reading, and log in later.
    assert_eq!((app.page(), app.is_logged_out()), (Page::Main, true));
    update(&mut app, Msg::LogIn, NOW);
    assert_eq!((app.page(), app.why_login().as_deref()), (Page::Login, Some("Logged out elsewhere.")));
    update(&mut app, Msg::ReadOffline, NOW);
    assert_eq!(app.page(), Page::Main);
    // A new start shows the login form, from which the user can still go on to read.
    let mut model = app.model.clone();
    model.link = link;
    update(&mut app, Msg::Started(Box::new(model)), NOW);
    assert_eq!((app.page(), app.login.is_signup), (Page::Login, false));
    assert_eq!(commands(&update(&mut app, Msg::LogOut, NOW)), [] as [&Command; 0]);
    // The second half of a double click does not confirm.
    assert_eq!(commands(&update(&mut app, Msg::Confirm, NOW + CONFIRM_DELAY_MS - 1)), [] as [&Command; 0]);
    assert_eq!(commands(&update(&mut app, Msg::Confirm, NOW + CONFIRM_DELAY_MS)), [&Command::LogOut]);
    update(&mut app, Msg::Broken("disk full".into()), NOW);
    assert_eq!(app.page(), Page::Broken);
}

#[test]
fn presence_outlasts_a_reconnect_until_it_is_corrected_or_expires() {
    for (reported, during, after) in
        [(Some(true), "online", "online"), (None, "online", "offline"), (Some(false), "", "offline")]
    {
        let mut app = opened(1);
        let report = |online| Delta::Presence { user: BO, online };
        receive(&mut app, vec![report(true), Delta::Link(Link::default())]);
        assert_eq!(app.presence(CHAT), "online");
        receive(&mut app, [link(LinkState::Online)].into_iter().chain(reported.map(report)).collect());
        assert_eq!(app.presence(CHAT), during);
        assert!(app.changes_in_ms() <= presence::GRACE_MS);
        update(&mut app, Msg::Tick, NOW + presence::GRACE_MS);
        assert_eq!(app.presence(CHAT), after);
    }
}

#[test]
fn login_page_shows_the_error_throughout_an_outage() {
    let mut app = started(Model::default());
    let mut link = |state, why: Option<&str>| {
        let outage = why.map(|why| Outage { since_ms: NOW, why: why.into() });
        receive(&mut app, vec![Delta::Link(Link { state, outage, ..Link::default() })]);
        app.why_login_unavailable()
    };
    let connecting = || LinkState::Connecting { address: "10.0.0.5:5555".into() };
    assert_eq!(link(connecting(), Some("")), None);
    let why = Some("10.0.0.5:5555: no answer. Retrying…".to_owned());
    assert_eq!(link(LinkState::Offline { retry_ms: 1 }, Some("10.0.0.5:5555: no answer")), why);
    assert_eq!(link(connecting(), Some("10.0.0.5:5555: no answer")), why);
    assert_eq!(link(LinkState::LogInNeeded { why: "nobody".into() }, None), None);
    assert_eq!(link(LinkState::Stopped { why: "no server is known".into() }, None).unwrap(), "No server is known.");
}

#[test]
fn failed_login_banner_stays_until_dismissed() {
    let mut app = with_messages(1);
    receive(&mut app, vec![link(LinkState::Online)]);
    assert_eq!(strings::banner(&app.model, NOW), None);
    receive(&mut app, vec![Delta::FailedLogins(2), link(LinkState::Online), Delta::FailedLogins(3)]);
    let banner = strings::banner(&app.model, NOW).unwrap();
    assert!(banner.starts_with("5 failed logins since your last visit."), "{banner}");
    update(&mut app, Msg::FailedLoginsSeen, NOW);
    assert_eq!(strings::banner(&app.model, NOW), None);
}

#[test]
fn people_list_reloads_after_a_search_and_after_an_outage() {
    let mut app = with_messages(1);
    let asked = |cmds: &[Cmd]| {
        let patterns = commands(cmds).into_iter().filter_map(|one| match one {
            command if let Some(Request::Users(users)) = command.as_read() => Some(users.pattern.to_owned()),
            _ => None,
        });
        patterns.collect::<Vec<_>>()
    };
    let found = |app: &mut App, outcome| {
        let serial = app.search.serial;
        update(app, Msg::Answered(Purpose::People { serial }, outcome), NOW)
    };
    assert_eq!(asked(&update(&mut app, Msg::Tab(Tab::People), NOW)), [""]);
    assert_eq!(asked(&update(&mut app, Msg::Search("sa".into()), NOW)), ["*sa*"]);
    assert_eq!(asked(&update(&mut app, Msg::Open(CHAT), NOW)), [""]);
    assert_eq!(asked(&update(&mut app, Msg::Search("sa".into()), NOW)), ["*sa*"]);
    assert_eq!(asked(&update(&mut app, Msg::Back, NOW)), [""]);
    found(&mut app, Err(Failure::Offline("10.0.0.5: no answer".into())));
    assert!(app.why_empty().unwrap().contains("needs a connection"));
    receive(&mut app, vec![link(LinkState::Offline { retry_ms: 0 })]);
    assert_eq!(asked(&update(&mut app, Msg::Changed(vec![link(LinkState::Online)]), NOW)), [""]);
}

#[test]
fn search_shortcut_works_on_every_tab() {
    let mut app = opened(1);
    update(&mut app, Msg::Tab(Tab::Settings), NOW);
    update(&mut app, Msg::Uncover, NOW);
    assert!(update(&mut app, Msg::Find, NOW).contains(&Cmd::FocusSearch));
    assert!(app.chat.is_none() && app.tab == Tab::Chats);
}

#[test]
fn login_errors_appear_at_their_field() {
    let mut app = started(Model::default());
    let enter = |app: &mut App, username: &str, password: &str| {
        let msg = Msg::Enter { username: username.into(), nickname: String::new(), password: password.into() };
        update(app, msg, NOW)
    };
    let field = |app: &App| app.login.error.as_ref().map(|(field, _)| *field);
    assert!(enter(&mut app, " ", "x").is_empty());
    assert_eq!(field(&app), Some(LoginField::Username));
    assert!(enter(&mut app, "me", "").is_empty());
    assert_eq!(field(&app), Some(LoginField::Password));
    assert!(enter(&mut app, &"x".repeat(65), "x").is_empty());
    assert_eq!(field(&app), Some(LoginField::Username));
    let cmds = enter(&mut app, " me ", "long enough");
    assert!(matches!(commands(&cmds)[..], [Command::SignUp { username, .. }] if username == "me"));
    assert!(enter(&mut app, "me", "long enough").is_empty(), "one at a time");
    update(&mut app, Msg::Answered(Purpose::Login, refused(Code::NameTaken, "taken")), NOW);
    assert_eq!(field(&app), Some(LoginField::Username));
    update(&mut app, Msg::SwitchLoginForm, NOW);
    assert_eq!((field(&app), app.login.is_signup), (None, false));
    enter(&mut app, "me", "long enough");
    update(&mut app, Msg::Answered(Purpose::Login, refused(Code::BadCredentials, "no")), NOW);
    assert_eq!(field(&app), Some(LoginField::Password));
    enter(&mut app, "me", "long enough");
    update(&mut app, Msg::Answered(Purpose::Login, Err(Failure::Offline("nobody answers".into()))), NOW);
    assert_eq!(app.login.error, Some((LoginField::Form, "Nobody answers.".into())));
}

#[test]
fn opens_at_first_unread_and_marks_read_only_with_focus() {
    let mut app = with_messages(3);
    assert_eq!(app.window_title(), "(3) Samira");
    update(&mut app, Msg::Open(CHAT), NOW);
    let chat = app.chat.as_ref().unwrap();
    assert_eq!((chat.new_from, chat.new_count), (Some(1), 3));
    update(&mut app, Msg::Focus(false), NOW);
    assert!(update(&mut app, Msg::Seen(3), NOW).is_empty());
    update(&mut app, Msg::Focus(true), NOW);
    let cmds = update(&mut app, Msg::Seen(9), NOW);
    assert_eq!(commands(&cmds), [&Command::MarkRead { conversation: CHAT, upto: 3 }], "only what was received");
    receive(&mut app, vec![Delta::ReadHere { conversation: CHAT, upto: 3 }]);
    assert!(update(&mut app, Msg::Seen(3), NOW).is_empty());
    assert_eq!(app.window_title(), "U2 – Samira");
}

#[test]
fn new_message_sets_urgency_hint_without_focus() {
    let mut app = with_messages(1);
    let attention =
        |cmds: &[Cmd]| cmds.iter().find_map(|cmd| if let Cmd::Attention(on) = cmd { Some(*on) } else { None });
    let arrive = |app: &mut App, number| attention(&update(app, Msg::Changed(vec![streamed(number, BO)]), NOW));
    assert_eq!(arrive(&mut app, 2), None, "somebody looks");
    update(&mut app, Msg::Focus(false), NOW);
    assert_eq!(attention(&update(&mut app, Msg::Tick, NOW)), None);
    assert_eq!(arrive(&mut app, 3), Some(true));
    assert_eq!(arrive(&mut app, 4), None, "once is enough");
    assert_eq!(attention(&update(&mut app, Msg::Focus(true), NOW)), Some(false));
    assert_eq!(attention(&update(&mut app, Msg::Tick, NOW)), None);
}

#[test]
fn sending_clears_the_draft_and_typing_is_rate_limited() {
    let mut app = opened(1);
    let typing = |cmds: &[Cmd]| commands(cmds).iter().any(|one| matches!(one, Command::Typing { on: true, .. }));
    assert!(typing(&update(&mut app, typed("h"), NOW)));
    assert!(update(&mut app, typed("h"), NOW).is_empty(), "nothing has changed");
    assert!(!typing(&update(&mut app, typed("he"), NOW + 1_000)));
    let now = NOW + TYPING_REPEAT_MS;
    assert!(typing(&update(&mut app, typed("hel"), now)));
    assert!(update(&mut app, sent(" \n "), now).is_empty());
    let cmds = update(&mut app, sent("\nhello "), now);
    let expected = [
        &Command::Typing { conversation: CHAT, on: false },
        &Command::Write(Write::send(Target::Conversation(CHAT), "hello".into())),
        &Command::Draft { conversation: CHAT, draft: "".into() },
    ];
    assert_eq!(commands(&cmds), expected);
    assert!(!cmds.iter().any(|cmd| matches!(cmd, Cmd::Write { .. })), "the field is of the next message already");
}

#[test]
fn text_typed_during_a_switch_stays_a_draft_of_its_conversation() {
    let mut app = opened(1);
    receive(&mut app, vec![empty(CHAT + 1)]);
    // All of this happens before the window is updated.
    update(&mut app, Msg::Open(CHAT + 1), NOW);
    for msg in [typed("for Bo"), sent("for Bo")] {
        assert!(update(&mut app, msg, NOW).is_empty());
    }
    assert_eq!((app.drafts.of(CHAT), app.drafts.of(CHAT + 1)), ("for Bo", ""));
    assert!(update(&mut app, Msg::Open(CHAT), NOW).contains(&written("for Bo")));
}

fn drafts(cmds: &[Cmd]) -> Vec<&str> {
    let texts = commands(cmds).into_iter().filter_map(|one| match one {
        Command::Draft { conversation: CHAT, draft } => Some(&*draft.text),
        _ => None,
    });
    texts.collect()
}

#[test]
fn opening_a_conversation_restores_its_draft() {
    let mut model = Model::default();
    model.apply_all(&[empty(CHAT), Delta::Draft { conversation: CHAT, draft: "half".into() }]);
    let mut app = started(model);
    assert!(update(&mut app, Msg::Open(CHAT), NOW).contains(&written("half")));
    // A draft that the driver reports is older than what was typed since.
    update(&mut app, typed("half a"), NOW);
    receive(&mut app, vec![Delta::Draft { conversation: CHAT, draft: "half".into() }]);
    update(&mut app, Msg::Back, NOW);
    assert!(update(&mut app, Msg::Open(CHAT), NOW).contains(&written("half a")));
}

#[test]
fn draft_of_another_tab_is_shown_but_an_echo_is_not() {
    let mut app = opened(1);
    let stored = |app: &mut App, text: &str| {
        update(app, Msg::Changed(vec![Delta::Draft { conversation: CHAT, draft: text.into() }]), NOW)
            .contains(&written(text))
    };
    for text in ["a", "ab"] {
        update(&mut app, typed(text), NOW);
        update(&mut app, Msg::Left, NOW);
    }
    for text in ["a", "ab"] {
        assert!(!stored(&mut app, text));
        update(&mut app, Msg::Answered(Purpose::Draft(CHAT), Ok(Answer::Done)), NOW);
    }
    assert!(stored(&mut app, ""), "the other tab has sent it");
    assert_eq!(app.drafts.of(CHAT), "");
}

#[test]
fn text_for_a_new_contact_cannot_go_to_the_open_conversation() {
    let mut app = opened(1);
    update(&mut app, Msg::OpenPerson("stranger".into()), NOW);
    assert!(app.chat.is_none());
}

#[test]
fn draft_saving_is_debounced() {
    let mut app = opened(1);
    let mut written = Vec::new();
    let text: String = ('a'..='z').collect();
    // One key every 50 ms, for 1.3 s, with a look at the clock in between.
    for length in 1..=text.len() {
        let now = NOW + 50 * length as u64;
        let cmds = update(&mut app, typed(&text[..length]), now);
        assert!(!drafts(&cmds).is_empty() || app.changes_in_ms() <= SAVE_AFTER_MS, "it looks again in time");
        written.extend(drafts(&cmds).into_iter().map(str::to_owned));
    }
    assert_eq!(written, [&text[..7], &text[..14], &text[..21]]);
    let last = NOW + 50 * text.len() as u64;
    assert!(drafts(&update(&mut app, Msg::Tick, last + 49)).is_empty());
    assert_eq!(drafts(&update(&mut app, Msg::Tick, last + 100)), [&text]);
    assert!(drafts(&update(&mut app, Msg::Tick, last + 10_000)).is_empty(), "once");
    assert!(app.changes_in_ms() > SAVE_AFTER_MS);
}

#[test]
fn draft_is_saved_immediately_on_leaving_the_composer() {
    let ways: [fn() -> Msg; 5] = [
        || Msg::Left,
        || Msg::Back,
        || Msg::Uncover,
        || Msg::Open(CHAT + 1),
        || Msg::Connect("samira://127.0.0.1:1".into()),
    ];
    for way in ways {
        let mut app = with_messages(1);
        receive(&mut app, vec![empty(CHAT + 1)]);
        update(&mut app, Msg::Open(CHAT), NOW);
        assert!(drafts(&update(&mut app, typed("half"), NOW)).is_empty());
        let cmds = update(&mut app, way(), NOW);
        assert_eq!(drafts(&cmds), ["half"], "{:?}", way());
        let at = |wanted: fn(&Cmd) -> bool| cmds.iter().position(wanted);
        let connected = at(|cmd| matches!(cmd, Cmd::Connect(_)));
        assert!(connected.is_none_or(|connected| at(|cmd| matches!(cmd, Cmd::Ask(..))) < Some(connected)));
        assert!(drafts(&update(&mut app, Msg::Left, NOW)).is_empty(), "once");
    }
}

#[test]
fn failed_draft_save_is_retried() {
    let mut app = opened(1);
    update(&mut app, typed("half"), NOW);
    update(&mut app, Msg::Left, NOW);
    update(&mut app, Msg::Answered(Purpose::Draft(CHAT), Err(Failure::NotNow("busy".into()))), NOW);
    assert_eq!(drafts(&update(&mut app, Msg::Tick, NOW + SAVE_AFTER_MS)), ["half"]);
}

#[test]
fn actions_apply_only_to_a_conversation_that_is_shown() {
    let mut app = with_messages(1);
    assert!(conversations::actions(&app).is_empty());
    update(&mut app, Msg::Open(CHAT), NOW);
    assert!(!conversations::actions(&app).is_empty());
    update(&mut app, Msg::Tab(Tab::Settings), NOW);
    assert!(conversations::actions(&app).is_empty());
}

#[test]
fn deletes_only_own_messages_after_confirmation() {
    let mut app = with_messages(2);
    receive(&mut app, vec![streamed(3, ME)]);
    update(&mut app, Msg::Open(CHAT), NOW);
    for number in 1..=3 {
        update(&mut app, Msg::Toggle(number), NOW);
    }
    update(&mut app, Msg::Toggle(2), NOW);
    update(&mut app, Msg::DeleteSelected, NOW);
    assert_eq!(app.prompt, Some(Confirmation::Delete(vec![3])));
    let cmds = update(&mut app, Msg::Confirm, NOW + CONFIRM_DELAY_MS);
    assert_eq!(commands(&cmds), [&Command::delete(CHAT, vec![3])]);
    assert!(!app.chat.as_ref().unwrap().selecting && app.prompt.is_none());
    update(&mut app, Msg::DeleteOne(1), NOW);
    assert!(app.prompt.is_none() && app.notice.is_some(), "somebody else's");
    // Messages that were deleted are not chosen any more.
    update(&mut app, Msg::Toggle(3), NOW);
    receive(&mut app, vec![Delta::Deleted { conversation: CHAT, number: 3 }]);
    assert!(app.chat.as_ref().unwrap().selected.is_empty());
}

#[test]
fn back_closes_prompt_then_selection_then_conversation() {
    let mut app = opened(2);
    update(&mut app, Msg::Toggle(1), NOW);
    update(&mut app, Msg::Clear, NOW);
    assert!(app.prompt.is_some());
    update(&mut app, Msg::Back, NOW);
    assert!(app.prompt.is_none() && app.chat.as_ref().unwrap().selecting);
    update(&mut app, Msg::Back, NOW);
    assert!(!app.chat.as_ref().unwrap().selecting);
    update(&mut app, Msg::Back, NOW);
    assert!(app.chat.is_none());
}

#[test]
fn an_answer_to_an_older_search_is_not_shown() {
    let mut app = app();
    let serial = |cmds: &[Cmd]| match cmds {
        [Cmd::Ask(Command::Read(_), Purpose::People { serial }), ..] => *serial,
        other => panic!("{other:?}"),
    };
    update(&mut app, Msg::Tab(Tab::People), NOW);
    let first = serial(&update(&mut app, Msg::Search("s".into()), NOW));
    let cmds = update(&mut app, Msg::Search("sa".into()), NOW);
    let second = serial(&cmds);
    assert!(matches!(reads(&cmds)[..], [Request::Users(request::Users { pattern, .. })] if pattern == "*sa*"));
    let people = |names: &[&str], total| {
        let people =
            names.iter().zip(10..).map(|(name, user)| Person { username: name.to_string(), ..person(user) }).collect();
        Ok(Answer::People { people, total, stale: false })
    };
    update(&mut app, Msg::Answered(Purpose::People { serial: first }, people(&["stu"], 1)), NOW);
    assert!(app.listed().is_empty() && app.search.is_waiting());
    update(&mut app, Msg::Answered(Purpose::People { serial: second }, people(&["sal", "sam"], 3)), NOW);
    assert!(matches!(app.listed()[..], [Listed::Person(_), Listed::Person(_), Listed::More(1)]));
    let cmds = update(&mut app, Msg::MorePeople, NOW);
    assert!(matches!(reads(&cmds)[..], [Request::Users(request::Users { skip: 2, .. })]));
    let cmds = update(&mut app, Msg::Search("s?m".into()), NOW);
    assert!(
        matches!(reads(&cmds)[..], [Request::Users(request::Users { pattern, .. })] if pattern == "s?m"),
        "wildcards are kept"
    );
}

#[test]
fn settings_show_the_result_of_a_change() {
    let mut app = app();
    update(&mut app, Msg::Tab(Tab::Settings), NOW);
    for wrong in ["0", "x", "100001"] {
        assert!(update(&mut app, Msg::ViewLimit(wrong.into()), NOW).is_empty(), "{wrong}");
        assert!(app.settings.under(Setting::ViewLimit).is_some_and(|(done, _)| !done));
    }
    let cmds = update(&mut app, Msg::ViewLimit(" 12 ".into()), NOW);
    assert_eq!(commands(&cmds), [&Command::view_limit(12)]);
    update(&mut app, Msg::Answered(Purpose::Setting(Setting::ViewLimit), Ok(Answer::Done)), NOW);
    assert_eq!(app.settings.under(Setting::ViewLimit), Some((true, "Saved.")));
    let password =
        |old: &str, new: &str, again: &str| Msg::Password { old: old.into(), new: new.into(), again: again.into() };
    for wrong in [password("", "b", "b"), password("a", "", ""), password("a", "b", "c")] {
        assert!(commands(&update(&mut app, wrong, NOW)).is_empty());
    }
    update(&mut app, password("a", "b", "b"), NOW);
    update(&mut app, Msg::Answered(Purpose::Setting(Setting::Password), refused(Code::WrongPassword, "no")), NOW);
    assert_eq!(app.settings.under(Setting::Password), Some((false, "Incorrect password.")));
}

#[test]
fn account_deletion_shows_the_loss_before_confirming() {
    let mut app = app();
    update(&mut app, Msg::Tab(Tab::Settings), NOW);
    let delete = || Msg::DeleteAccount { password: "secret".into() };
    let cmds = update(&mut app, delete(), NOW);
    assert!(matches!(commands(&cmds)[..], [Command::DeleteAccount { confirm: false, .. }]));
    update(
        &mut app,
        Msg::Answered(Purpose::CountUnread, Ok(Answer::Lost(crate::command::Lost { count: 4, ..Default::default() }))),
        NOW,
    );
    assert_eq!(app.settings.loss.as_ref().map(|lost| lost.count), Some(4));
    assert!(update(&mut app, delete(), NOW + CONFIRM_DELAY_MS - 1).is_empty(), "nobody can have read it");
    let cmds = update(&mut app, delete(), NOW + CONFIRM_DELAY_MS);
    assert!(matches!(commands(&cmds)[..], [Command::DeleteAccount { confirm: true, .. }]));
    receive(&mut app, vec![Delta::Wipe]);
    assert_eq!((app.page(), app.settings.loss), (Page::Login, None));
}

#[test]
fn refused_message_can_be_edited() {
    let mut app = opened(1);
    let write = Write::send(Target::Conversation(CHAT), "no".into());
    let refusal = Refusal { code: Code::PeerGone, text: "gone".into() };
    let outgoing = Outgoing { key: 3, seq: 0, write, created_ms: NOW, state: WriteState::Refused(refusal) };
    receive(&mut app, vec![Delta::Queued(outgoing)]);
    assert_eq!(app.chat.as_ref().unwrap().last(&app.model), Some(RowId::Outgoing(3)));
    // The text goes after the one that was begun. It is a draft before the message is given up.
    update(&mut app, typed("well"), NOW);
    let cmds = update(&mut app, Msg::Rewrite(3), NOW);
    let draft = Command::Draft { conversation: CHAT, draft: "well\nno".into() };
    assert_eq!(commands(&cmds), [&draft, &Command::Discard { key: 3 }]);
    assert!(cmds.contains(&written("well\nno")));
}

#[test]
fn backlog_is_a_gap_that_is_filled_in_steps_of_the_view_limit() {
    let mut app = app();
    receive(&mut app, vec![Delta::Conversation(Summary { backlog: true, ..summary(&[ME, BO], 9, 9) })]);
    let next = Delta::Message { conversation: CHAT, message: message(1, BO), source: MessageSource::Next { after: 0 } };
    receive(&mut app, vec![next, Delta::Next { conversation: CHAT, last: 1, more: true }]);
    update(&mut app, Msg::Open(CHAT), NOW);
    let chat = app.chat.as_ref().unwrap();
    assert_eq!(chat.below(&app.model, RowId::Message(1)), Some(RowId::Gap { after: 1, before: 10 }));
    assert_eq!((chat.page_end(&app.model, 2), chat.needed_for(&app.model, 3)), (8, Some(9)));
    let cmds = update(&mut app, Msg::Need { before: 8 }, NOW);
    assert_eq!(commands(&cmds), [&Command::History { conversation: CHAT, before: 8, limit: 6 }]);

    let from_disk = Answer::Messages { conversation: CHAT, messages: Vec::new(), more: false, stale: true };
    update(&mut app, Msg::Answered(Purpose::History { conversation: CHAT, before: 8 }, Ok(from_disk)), NOW);
    let cmds = update(&mut app, Msg::Seen(9), NOW);
    assert_eq!(commands(&cmds), [&Command::MarkRead { conversation: CHAT, upto: 1 }], "offline, the rest stays unread");
}

#[test]
fn empty_direct_conversation_is_listed_only_while_the_user_writes_in_it() {
    let mut app = with_messages(0);
    assert!(app.is_new_user());
    for (msg, count) in [(Msg::Step(1), 0), (Msg::Open(CHAT), 1), (typed("hi"), 1), (Msg::Back, 1), (typed(""), 0)] {
        update(&mut app, msg, NOW);
        assert_eq!(app.listed().len(), count);
    }
}

#[test]
fn failed_history_fetch_is_retried_after_reconnect() {
    let mut app = opened(1);
    let need = |app: &mut App| !commands(&update(app, Msg::Need { before: 1 }, NOW)).is_empty();
    assert!(need(&mut app));
    assert!(!need(&mut app), "it is under way");
    let of = Purpose::History { conversation: CHAT, before: 1 };
    update(&mut app, Msg::Answered(of, Err(Failure::Offline("nobody".into()))), NOW);
    assert!(!need(&mut app), "nobody is there to ask");
    receive(&mut app, vec![link(LinkState::Online)]);
    assert!(need(&mut app));
}

#[test]
fn eviction_keeps_viewport_and_newest_messages() {
    let count = 9_000;
    let mut app = with_messages(count);
    update(&mut app, Msg::Open(CHAT), NOW);
    // The user has looked at all messages.
    receive(&mut app, vec![read(ME, count)]);
    app.chat.as_mut().unwrap().loaded.add(1, count);
    update(&mut app, Msg::Viewing { first: 3_000, last: 3_020 }, NOW);
    let held: BTreeSet<_> = app.model.conversations[&CHAT].messages.keys().copied().collect();
    assert!(held.contains(&3_000) && held.contains(&count) && held.len() < 3_000, "{}", held.len());
    let chat = app.chat.as_ref().unwrap();
    for number in [1, 3_010, 6_000, count] {
        assert_eq!(chat.loaded.covers(number, number), held.contains(&number), "{number}");
    }
    let lowest = *held.first().unwrap();
    assert_eq!(chat.above(&app.model, RowId::Message(lowest)), Some(RowId::Gap { after: 0, before: lowest }));
}

#[test]
fn history_page_fills_its_gap() {
    let mut app = with_read_messages(1_000);
    let found = app.model.conversations.get_mut(&CHAT).unwrap();
    found.messages.retain(|number, _| *number > 800);
    update(&mut app, Msg::Open(CHAT), NOW);
    let chat = app.chat.as_mut().unwrap();
    chat.loaded = Spans::from_ranges([(801, 1_000)]);
    assert_eq!(chat.above(&app.model, RowId::Message(801)), Some(RowId::Gap { after: 0, before: 801 }));
    let messages: Vec<_> = (601..=800).rev().map(|number| message(number, BO)).collect();
    let fetched = |message| Delta::Message { conversation: CHAT, message, source: MessageSource::History };
    receive(&mut app, messages.iter().cloned().map(fetched).collect());
    let answer = Answer::Messages { conversation: CHAT, messages, more: true, stale: false };
    update(&mut app, Msg::Answered(Purpose::History { conversation: CHAT, before: 801 }, Ok(answer)), NOW);
    let chat = app.chat.as_ref().unwrap();
    assert_eq!(chat.above(&app.model, RowId::Message(801)), Some(RowId::Message(800)));
    assert_eq!(chat.above(&app.model, RowId::Message(601)), Some(RowId::Gap { after: 0, before: 601 }));
}

proptest! {
    /// The rows from the last one up and from the first one down are the same, whatever is held, deleted or missing.
    #[test]
    fn timeline_rows_are_the_same_in_both_directions(
        held in proptest::collection::btree_map(1_u64..40, any::<bool>(), 0..30),
        ranges in proptest::collection::vec((1_u64..40, 0_u64..10), 0..6),
        cleared in 0_u64..10,
    ) {
        let mut app = app();
        receive(&mut app, vec![Delta::Conversation(summary(&[ME, BO], 40, 0))]);
        update(&mut app, Msg::Open(CHAT), NOW);
        let found = app.model.conversations.get_mut(&CHAT).unwrap();
        found.cleared = cleared;
        let messages = held.iter().filter(|(number, _)| **number > cleared);
        found.messages = messages
            .map(|(&number, &deleted)| (number, Message { deleted, ..message(number, BO) }))
            .collect();
        let ranges = ranges.into_iter().map(|(first, length)| (first, (first + length).min(40)));
        let mut spans = Spans::from_ranges(ranges.chain(held.keys().map(|&number| (number, number))));
        spans.cut(cleared);
        let chat = app.chat.as_mut().unwrap();
        chat.loaded = spans;
        let chat = &*chat;
        let up: Vec<_> = std::iter::successors(chat.last(&app.model), |row| chat.above(&app.model, *row)).collect();
        let shown = |rows: &[RowId]| -> Vec<u64> {
            rows.iter().filter_map(|row| match row { RowId::Message(number) => Some(*number), _ => None }).collect()
        };
        let mut numbers = shown(&up);
        numbers.reverse();
        let expected: Vec<_> = held.iter().filter(|(number, deleted)| **number > cleared && !**deleted).map(|(number, _)| *number).collect();
        prop_assert_eq!(&numbers, &expected);
        if let Some(&first) = up.last() {
            let down: Vec<_> = std::iter::successors(Some(first), |row| chat.below(&app.model, *row)).collect();
            prop_assert_eq!(shown(&down), expected);
            prop_assert!(down.len() <= up.len() + 1);
        }
    }
}

#[test]
fn encryption_status_is_hidden_until_known() {
    let mut link = Link { state: LinkState::LogInNeeded { why: String::new() }, ..Link::default() };
    assert_eq!(strings::server(&link, "10.0.0.5:5555"), "10.0.0.5:5555");
    link.address = "10.0.0.6:5555".into();
    assert_eq!(strings::server(&link, "10.0.0.5:5555"), "10.0.0.6:5555 · not encrypted");
    link.encrypted = true;
    assert_eq!(strings::server(&link, ""), "10.0.0.6:5555 · encrypted");
}

#[test]
fn member_of_many_conversations_counts_once_towards_the_watch_limit() {
    let mut app = app();
    // The friend is in all the newest conversations, each with somebody else.
    let group = |place: u64| Summary { conversation: 10 + place, ..summary(&[ME, BO, 100 + place], 0, 0) };
    let shared = (0..200).map(group).map(Delta::Conversation);
    receive(&mut app, shared.collect());
    assert_eq!(app.watched.len(), wire::limits::ITEMS_PER_REQUEST_MAX);
}

#[test]
fn each_back_reduces_the_depth_by_one() {
    let mut app = opened(1);
    for msg in
        [Msg::Tab(Tab::Settings), Msg::Panel(panel::Input::Show(panel::AdminScreen::Blocked.into())), Msg::LogOut]
    {
        update(&mut app, msg, NOW);
    }
    for depth in (1..=4).rev() {
        assert_eq!(app.depth(), depth);
        update(&mut app, Msg::Back, NOW);
    }
    assert_eq!((app.depth(), app.on_top()), (0, None));
}

/// The reads among `cmds`.
pub(super) fn reads(cmds: &[Cmd]) -> Vec<Request<'_>> {
    commands(cmds).into_iter().filter_map(Command::as_read).collect()
}
