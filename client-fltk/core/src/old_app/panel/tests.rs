//! Tests of rooms in the view model. They use the panel as a view does, by the labels of its rows.

mod admin;
mod search;

use wire::v2::Code;
use wire::v2::{Request, request};

use super::{Change, Field, Input, Screen, form};
use crate::command::{Answer, Command, Failure, ListedMember, ListedRoom};
use crate::model::tests::{BO, CHAT, ME, message, person, streamed, summary};
use crate::model::{
    Act, Delta, Link, LinkState, Message, MessageSource, Notice, Outgoing, Refusal, Role, RoomSettings, Summary,
    Target, Write, WriteState,
};
use crate::old_app::chat::{RowContent, RowId};
use crate::old_app::tests::{NOW, app, commands, receive, refused};
use crate::old_app::{App, CONFIRM_DELAY_MS, Cmd, Confirmation, Msg, Purpose, conversations, rooms, update};

fn lab() -> RoomSettings {
    RoomSettings { name: "Lab".into(), size: 3, changed: 5, ..RoomSettings::default() }
}

fn room(role: Role, settings: RoomSettings) -> Summary {
    Summary { room: role.is_member().then_some(settings), role: Some(role), ..summary(&[ME], 0, 0) }
}

fn set_room(app: &mut App, role: Role, settings: RoomSettings) {
    receive(app, vec![Delta::Conversation(room(role, settings))]);
}

/// Creates the state of a user who has a private room open.
fn in_room(role: Role) -> App {
    let mut app = app();
    set_room(&mut app, role, lab());
    receive(&mut app, vec![Delta::Person(person(BO))]);
    update(&mut app, Msg::Open(CHAT), NOW);
    app
}

fn input(app: &mut App, input: Input) -> Vec<Cmd> {
    update(app, Msg::Panel(input), NOW)
}

fn type_in(app: &mut App, field: Field, text: &str) -> Vec<Cmd> {
    input(app, Input::Type(field, text.into()))
}

fn labels(app: &App) -> Vec<String> {
    form(app).unwrap().rows.into_iter().map(|row| row.label).collect()
}

fn status(app: &App) -> Option<String> {
    form(app)?.status.map(|status| status.text)
}

fn choose_at(app: &mut App, label: &str, now_ms: u64) -> Vec<Cmd> {
    let row = form(app).unwrap().rows.into_iter().find(|row| row.label == label);
    update(app, row.unwrap_or_else(|| panic!("no {label} in {:?}", labels(app))).msg.unwrap(), now_ms)
}

fn choose(app: &mut App, label: &str) -> Vec<Cmd> {
    choose_at(app, label, NOW)
}

/// Answers the last of the panel's requests among `cmds`.
fn answer(app: &mut App, cmds: &[Cmd], outcome: Result<Answer, Failure>) -> Vec<Cmd> {
    let purpose = cmds.iter().rev().find_map(|cmd| match cmd {
        Cmd::Ask(
            _,
            purpose @ (Purpose::Listing { .. }
            | Purpose::Room { .. }
            | Purpose::Admin { .. }
            | Purpose::Reauthenticate { .. }),
        ) => Some(purpose.clone()),
        _ => None,
    });
    update(app, Msg::Answered(purpose.unwrap(), outcome), NOW)
}

fn members(members: &[(u64, Role)]) -> Result<Answer, Failure> {
    let members: Vec<_> = members.iter().map(|&(user, role)| ListedMember { person: person(user), role }).collect();
    Ok(Answer::Members { total: members.len() as u64, members, more: false, stale: false })
}

fn people(users: &[u64]) -> Result<Answer, Failure> {
    Ok(Answer::People { people: users.iter().copied().map(person).collect(), total: users.len() as u64, stale: false })
}

fn notice(number: u64, act: Act) -> Delta {
    let notice = Some(Notice { act: act.number(), by: BO, user: 0, count: 0 });
    let message = Message { notice, text: "".into(), ..message(number, 0) };
    Delta::Message { conversation: CHAT, message, source: MessageSource::Stream }
}

#[test]
fn new_room_is_validated_created_once_and_opened_for_adding_people() {
    let mut app = app();
    input(&mut app, Input::Show(Screen::Create));
    assert!(commands(&choose(&mut app, "Create room")).is_empty());
    assert_eq!(form(&app).unwrap().status.unwrap().field, Some(Field::Name));
    type_in(&mut app, Field::Name, " Lab ");
    choose(&mut app, "Public");
    let cmds = input(&mut app, Input::Submit);
    let wanted = RoomSettings { name: "Lab".into(), public: true, history: true, ..RoomSettings::default() };
    assert_eq!(commands(&cmds), [&Command::create_room(&wanted, Vec::new())]);
    assert!(commands(&input(&mut app, Input::Submit)).is_empty());
    set_room(&mut app, Role::Owner, lab());
    let cmds = answer(&mut app, &cmds, Ok(Answer::Stored { conversation: CHAT, number: 1 }));
    assert_eq!(app.window_title(), "Add people – Lab – Samira");
    assert!(commands(&cmds).contains(&&Command::View(Some(CHAT))));
}

#[test]
fn refusal_is_shown_in_the_form_or_as_a_notice_once_that_is_closed() {
    let mut app = in_room(Role::Owner);
    input(&mut app, Input::Show(Screen::Settings));
    type_in(&mut app, Field::Name, "x");
    let cmds = choose(&mut app, "Save");
    answer(&mut app, &cmds, refused(Code::NameRefused, "not this name"));
    let shown = form(&app).unwrap();
    assert_eq!((shown.status.unwrap().field, &*shown.fields[0].value), (Some(Field::Name), "x"));
    let cmds = choose(&mut app, "Save");
    update(&mut app, Msg::Escape, NOW);
    answer(&mut app, &cmds, refused(Code::NameRefused, "not this name"));
    assert_eq!(app.notice.as_deref(), Some("Not this name."));
}

#[test]
fn saving_keeps_what_somebody_else_changed_meanwhile() {
    let mut app = in_room(Role::Owner);
    input(&mut app, Input::Show(Screen::Settings));
    type_in(&mut app, Field::Name, "Workshop");
    let theirs = RoomSettings { topic: "Boards".into(), changed: 9, ..lab() };
    set_room(&mut app, Role::Owner, theirs.clone());
    let wanted = Command::configure_room(CHAT, &RoomSettings { name: "Workshop".into(), ..theirs });
    assert_eq!(commands(&choose(&mut app, "Save")), [&wanted]);
}

#[test]
fn directory_ignores_old_answers_reloads_after_an_outage_and_joins() {
    let mut app = app();
    let listed = || {
        let rooms = vec![ListedRoom { conversation: CHAT, settings: lab(), role: Role::Out }];
        Ok(Answer::Rooms(crate::admin::Page { items: rooms, more: true, stale: false }))
    };
    let link = |state| Msg::Changed(vec![Delta::Link(Link { state, ..Link::default() })]);
    let old = input(&mut app, Input::Show(Screen::Directory));
    let cmds = type_in(&mut app, Field::Filter, "la");
    answer(&mut app, &old, listed());
    assert_eq!(labels(&app), ["Loading…", "Create a room"]);
    update(&mut app, link(LinkState::Offline { retry_ms: 0 }), NOW);
    answer(&mut app, &cmds, Err(Failure::Offline("no answer".into())));
    assert_eq!(labels(&app)[1], "Try again");
    let cmds = update(&mut app, link(LinkState::Online), NOW);
    answer(&mut app, &cmds, listed());
    let next = Command::read(Request::Rooms(request::Rooms { pattern: "*la*", skip: 1, limit: 50, all: false }));
    assert_eq!(commands(&choose(&mut app, "Show more")), [&next]);
    choose(&mut app, "Lab");
    let cmds = choose(&mut app, "Join");
    assert_eq!(commands(&cmds), [&Command::set_role(CHAT, Vec::new(), Role::Member)]);
    set_room(&mut app, Role::Member, lab());
    answer(&mut app, &cmds, Ok(Answer::Done));
    assert_eq!(app.window_title(), "Lab – Samira");
}

#[test]
fn enter_adds_an_exact_name_at_once_and_a_partial_one_only_after_it_was_shown() {
    let added = |cmds: &[Cmd], user| commands(cmds).contains(&&Command::set_role(CHAT, vec![user], Role::Member));
    let mut app = in_room(Role::Owner);
    input(&mut app, Input::Show(Screen::Add));
    let cmds = type_in(&mut app, Field::Filter, "@U2");
    assert!(commands(&input(&mut app, Input::Submit)).is_empty());
    assert!(added(&answer(&mut app, &cmds, people(&[21, 2])), 2));
    assert_eq!(form(&app).unwrap().fields[0].value, "");
    let cmds = type_in(&mut app, Field::Filter, "u3");
    input(&mut app, Input::Submit);
    assert!(!added(&answer(&mut app, &cmds, people(&[31])), 31));
    assert!(added(&input(&mut app, Input::Submit), 31));
}

#[test]
fn actions_on_a_member_follow_both_roles() {
    let cases: [(Role, Role, &[&str]); 7] = [
        (Role::Member, Role::Member, &[]),
        (Role::Moderator, Role::Moderator, &[]),
        (Role::Owner, Role::Owner, &[]),
        (Role::Moderator, Role::Banned, &["Lift ban"]),
        (Role::Moderator, Role::Member, &["Remove from room…", "Ban…"]),
        (Role::Owner, Role::Member, &["Make moderator", "Make owner…", "Remove from room…", "Ban…"]),
        (Role::Owner, Role::Moderator, &["Demote to member", "Make owner…", "Remove from room…", "Ban…"]),
    ];
    for (mine, theirs, actions) in cases {
        let mut app = in_room(mine);
        input(&mut app, Input::Show(Screen::Member(person(BO), theirs)));
        assert_eq!(labels(&app)[2..4], ["Block", "Report person…"]);
        assert_eq!(labels(&app)[4..], *actions, "{mine:?} on {theirs:?}");
    }
}

#[test]
fn removal_needs_a_confirmation_and_returns_to_a_fresh_list() {
    let mut app = in_room(Role::Moderator);
    let cmds = input(&mut app, Input::Show(Screen::Members));
    let cmds = answer(&mut app, &cmds, members(&[(BO, Role::Member), (3, Role::Owner)]));
    assert!(cmds.contains(&Cmd::Ask(Command::Watch(vec![BO, 3]), Purpose::Nothing)));
    assert!(labels(&app).ends_with(&["2 members", "U3", "U2"].map(String::from)));
    choose(&mut app, "U2");
    assert!(commands(&choose(&mut app, "Remove from room…")).is_empty());
    assert_eq!(form(&app).map(|form| (form.title, form.room)), Some(("Remove U2?".into(), Some("Lab".into()))));
    assert!(commands(&choose(&mut app, "Remove")).is_empty(), "the second click of a double click");
    let cmds = choose_at(&mut app, "Remove", NOW + CONFIRM_DELAY_MS);
    assert_eq!(commands(&cmds), [&Command::set_role(CHAT, vec![BO], Role::Out)]);
    let cmds = answer(&mut app, &cmds, Ok(Answer::Done));
    answer(&mut app, &cmds, members(&[(3, Role::Owner)]));
    assert_eq!((labels(&app).pop().unwrap(), status(&app).unwrap()), ("U3".into(), "U2 was removed.".into()));
}

#[test]
fn member_list_is_fetched_again_after_a_notice_but_not_after_a_message() {
    let mut app = in_room(Role::Member);
    input(&mut app, Input::Show(Screen::Members));
    let mut asked = |delta| commands(&update(&mut app, Msg::Changed(vec![delta]), NOW)).len();
    assert_eq!([asked(streamed(1, BO)), asked(notice(2, Act::Left))], [0, 1]);
}

#[test]
fn removed_user_sees_the_reason_and_keeps_the_draft_and_the_refused_message() {
    let mut app = in_room(Role::Member);
    update(&mut app, Msg::Typed { conversation: CHAT, text: "half".into(), caret: 4 }, NOW);
    input(&mut app, Input::Show(Screen::Members));
    assert_eq!(rooms::why_read_only(&app), None);
    set_room(&mut app, Role::Out, lab());
    let state = WriteState::Refused(Refusal { code: Code::NotAllowed, text: "you were removed".into() });
    let write = Write::send(Target::Conversation(CHAT), "late".into());
    receive(&mut app, vec![Delta::Queued(Outgoing { key: 1, seq: 1, write, created_ms: 1, state })]);
    assert_eq!(app.panel.screen(), None);
    assert_eq!(rooms::why_read_only(&app), Some("You are no longer a member of this room."));
    assert!(matches!(rooms::read_only_action(&app), Some((_, Msg::Copy(text))) if text == "half"));
    assert_eq!(crate::old_app::ListEntry::of(&app, CHAT).unwrap().preview, "not a member");
    assert_eq!(app.refusal().as_deref(), Some("Not sent: you were removed."));
    assert_eq!(app.shown(RowId::Outgoing(1)).unwrap().text().as_deref(), Some("late"));
    let panels =
        conversations::actions(&app).into_iter().filter(|action| matches!(action.msg, Msg::Panel(_) | Msg::Clear));
    assert_eq!(Vec::from_iter(panels.map(|action| action.label)), ["Report room…"]);
}

#[test]
fn only_an_owner_is_offered_to_unarchive() {
    for role in [Role::Moderator, Role::Owner] {
        let mut app = in_room(role);
        set_room(&mut app, role, RoomSettings { archived: true, changed: 6, ..lab() });
        assert_eq!(rooms::why_read_only(&app), Some("This room is archived."));
        let action = rooms::read_only_action(&app);
        let is_offered = matches!(action, Some((_, Msg::Panel(Input::Apply(Change::Archive(false))))));
        assert_eq!(is_offered, role == Role::Owner);
    }
}

#[test]
fn deleted_room_is_closed_with_a_notice() {
    let mut app = in_room(Role::Member);
    input(&mut app, Input::Show(Screen::Members));
    let gone = Delta::Conversation(Summary { gone: true, ..room(Role::Out, lab()) });
    let cmds = update(&mut app, Msg::Changed(vec![gone]), NOW);
    assert_eq!((app.window_title(), app.notice.as_deref()), ("Samira".into(), Some("The room “Lab” was deleted.")));
    assert_eq!(commands(&cmds), [&Command::View(None)]);
}

#[test]
fn deleted_room_stays_open_with_its_unsent_message() {
    let mut app = in_room(Role::Member);
    let write = Write::send(Target::Conversation(CHAT), "late".into());
    let queued = Delta::Queued(Outgoing { key: 1, seq: 0, write, created_ms: 1, state: WriteState::Queued });
    receive(&mut app, vec![streamed(1, BO), queued]);
    receive(&mut app, vec![Delta::Conversation(Summary { gone: true, ..room(Role::Out, lab()) })]);
    let (chat, row) = (app.chat.as_ref().unwrap(), RowId::Outgoing(1));
    assert_eq!((chat.last(&app.model), chat.above(&app.model, row)), (Some(row), None));
    assert_eq!(app.shown(row).unwrap().text().as_deref(), Some("late"));
    assert_eq!(rooms::why_read_only(&app), Some("This room was deleted."));
    update(&mut app, Msg::RemoveRoom, NOW);
    assert_eq!(app.prompt, Some(Confirmation::RemoveRoom { has_unsent: true }));
}

#[test]
fn left_room_is_removed_from_the_list_after_a_confirmation() {
    let action = |app: &App| conversations::actions(app).into_iter().find(|action| action.label == "Remove from list…");
    let mut app = in_room(Role::Member);
    assert!(action(&app).is_none());
    set_room(&mut app, Role::Out, lab());
    let msg = action(&app).unwrap().msg;
    assert!(commands(&update(&mut app, msg, NOW)).is_empty());
    let cmds = update(&mut app, Msg::Confirm, NOW + CONFIRM_DELAY_MS);
    assert_eq!(commands(&cmds), [&Command::RemoveRoom { conversation: CHAT }]);
    receive(&mut app, vec![Delta::RoomRemoved { conversation: CHAT }]);
    assert!(app.listed().is_empty() && app.chat.is_none() && app.notice.is_none());
}

#[test]
fn draft_in_a_room_survives_a_restore_of_the_cluster() {
    let mut app = in_room(Role::Member);
    receive(&mut app, vec![streamed(1, BO)]);
    update(&mut app, Msg::Typed { conversation: CHAT, text: "half".into(), caret: 4 }, NOW);
    receive(&mut app, vec![Delta::OrphanHistory]);
    assert_eq!(app.drafts.of(CHAT), "half");
}

#[test]
fn only_moderators_delete_messages_of_others() {
    for (role, prompt) in [(Role::Member, None), (Role::Moderator, Some(Confirmation::Delete(vec![1])))] {
        let mut app = in_room(role);
        receive(&mut app, vec![streamed(1, BO)]);
        update(&mut app, Msg::DeleteOne(1), NOW);
        assert_eq!(app.prompt, prompt);
    }
}

#[test]
fn new_messages_begin_after_notices_and_in_a_gap_if_they_are_missing() {
    let reopened = |app: &mut App| {
        update(app, Msg::Uncover, NOW);
        update(app, Msg::Open(CHAT), NOW);
        app.chat.as_ref().unwrap().new_from
    };
    let mut app = in_room(Role::Member);
    receive(&mut app, vec![notice(1, Act::Joined), streamed(2, BO)]);
    assert_eq!(reopened(&mut app), Some(2));
    assert!(matches!(app.shown(RowId::Message(1)), Some(RowContent::Notice(_, text)) if text.contains("U2")));
    assert_eq!(app.preview(CHAT, Some(BO), "a\nb"), "U2: a b");

    let mut app = in_room(Role::Member);
    let busy = Summary { last_number: 500, unread: 100, ..room(Role::Member, lab()) };
    receive(&mut app, vec![Delta::Conversation(busy), streamed(501, BO)]);
    assert_eq!(reopened(&mut app), Some(1));
    assert!(app.chat.as_ref().unwrap().needed_for(&app.model, 1).is_some());
}

#[test]
fn every_way_out_of_changed_settings_asks_first() {
    let ways = || [Msg::Escape, Msg::Panel(Input::Close), Msg::Open(CHAT), Msg::Uncover, Msg::SearchMessages(None)];
    for (choice, screen, writes) in [("Save", Some(&Screen::Settings), 1), ("Discard changes", None, 0)] {
        for way in ways() {
            let mut app = in_room(Role::Owner);
            input(&mut app, Input::Show(Screen::Settings));
            choose(&mut app, "Announcements only");
            update(&mut app, way, NOW);
            assert_eq!(app.panel.screen(), Some(&Screen::Unsaved));
            assert_eq!((commands(&choose(&mut app, choice)).len(), app.panel.screen()), (writes, screen));
        }
    }
}

#[test]
fn pasted_mention_looks_up_the_member() {
    let mut app = in_room(Role::Member);
    let (conversation, text) = (app.chat.as_ref().unwrap().id, "ask @hal please".to_owned());
    let cmds = update(&mut app, Msg::Typed { conversation, caret: text.len(), text }, NOW);
    assert!(
        commands(&cmds)
            .iter()
            .any(|it| matches!(it.as_read(), Some(Request::Members(filter)) if filter.pattern == "hal*"))
    );
}
