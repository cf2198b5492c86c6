//! The open conversation: its rows, what is read, the view limit, and deletion.

use std::collections::BTreeSet;
use std::iter::successors;

use proptest::prelude::*;

use super::window::{Window, disconnected, lab, link, offline, room_summary};
use crate::app::chat::{Chat, Input, Pane, RowContent, RowId};
use crate::app::describe::conversations::presence;
use crate::app::describe::messages::{excerpt, excerpt_of, preview};
use crate::app::{Destination, Msg, Question};
use crate::command::{Answer, Command};
use crate::model::tests::{BO, CHAT, ME, message, model, person, read, streamed, summary};
use crate::model::{
    Account, Act, BLOCKED_MESSAGE, Delta, Details, Link, LinkState, Message, MessageSource, Notice, Person, Record,
    References, Role, Spans, Summary,
};

pub(super) fn rows(window: &Window) -> Vec<RowId> {
    let chat = window.chat().chat;
    let model = &window.app.model;
    let mut rows = Vec::from_iter(successors(chat.last(model), |&row| chat.above(model, row)));
    rows.reverse();
    rows
}

pub(super) fn set_view_limit(window: &mut Window, view_limit: u64) -> &mut Window {
    let account = Account { view_limit, ..window.app.model.account.clone().unwrap() };
    window.receive([Delta::Account(account)])
}

pub(super) fn notice(number: u64, act: Act) -> Delta {
    let notice = Some(Notice { act: act.number(), by: BO, user: 0, count: 0 });
    let message = Message { notice, text: "".into(), ..message(number, 0) };
    Delta::Message { conversation: CHAT, message, source: MessageSource::Stream }
}

pub(super) fn block_bo(is_blocked: bool) -> Delta {
    Delta::Record(Record { table: "blocks".into(), key: BO, value: is_blocked.into() })
}

#[test]
fn presence_outlasts_a_reconnect_until_it_is_corrected_or_expires() {
    let report = |online| Delta::Presence { user: BO, online };
    for (reported, during, after) in
        [(Some(true), "online", "online"), (None, "online", "offline"), (Some(false), "", "offline")]
    {
        let mut window = Window::opened(1);
        window.receive([report(true), Delta::Link(Link::default())]);
        assert_eq!(presence(&window.app.model, CHAT), "online");
        window.receive([link(LinkState::Online)].into_iter().chain(reported.map(report)));
        assert_eq!(presence(&window.app.model, CHAT), during);
        window.wait(window.app.changes_in_ms());
        assert_eq!(presence(&window.app.model, CHAT), after);
    }
}

#[test]
fn opens_at_first_unread_and_marks_read_only_with_focus() {
    let mut window = Window::with_messages(3);
    assert_eq!(window.app.window_title(), "(3) Samira");
    assert_eq!(window.open(CHAT).chat().chat.new_from, Some(1));
    assert_eq!(window.chat().divider(), "3 new");
    assert!(window.input(Msg::Focus(false)).input(Input::Seen(3)).asked().is_empty());
    window.input(Msg::Focus(true)).input(Input::Seen(9));
    assert_eq!(window.asked(), [&Command::MarkRead { conversation: CHAT, upto: 3 }], "only what was received");
    assert!(window.receive([Delta::ReadHere { conversation: CHAT, upto: 3 }]).input(Input::Seen(3)).asked().is_empty());
    assert_eq!(window.app.window_title(), "U2 – Samira");
}

#[test]
fn read_marker_is_not_sent_again_until_it_is_answered() {
    let read_upto = |upto| Command::MarkRead { conversation: CHAT, upto };
    let mut window = Window::with_messages(3);
    window.open(CHAT).input(Msg::Focus(true));
    assert_eq!(window.input(Input::Seen(2)).asked(), [&read_upto(2)]);
    assert!(window.input(Input::Seen(2)).asked().is_empty());
    assert_eq!(window.input(Input::Seen(3)).asked(), [&read_upto(3)]);

    window.answer_all(|command| matches!(command, Command::MarkRead { .. }), &offline());
    assert_eq!(window.input(Input::Seen(3)).asked(), [&read_upto(3)], "a marker that has failed is sent again");
}

#[test]
fn view_limit_holds_missed_messages_back_but_not_live_ones() {
    let messages = |numbers: std::ops::RangeInclusive<u64>| numbers.map(RowId::Message);
    let mut window = Window::with_messages(10);
    set_view_limit(&mut window, 3).open(CHAT).receive([streamed(11, BO)]);
    assert_eq!(rows(&window), Vec::from_iter(messages(1..=3).chain([RowId::Backlog(0), RowId::Message(11)])));
    assert_eq!(window.chat().backlog_label(RowId::Backlog(0)), "Show 3 more (7 waiting)");
    assert_eq!(window.input(Input::Seen(11)).asked(), [&Command::MarkRead { conversation: CHAT, upto: 3 }]);

    assert_eq!(window.input(Input::ShowBacklog(0)).chat().backlog_label(RowId::Backlog(0)), "Show 3 more (4 waiting)");
    assert_eq!(window.input(Input::ShowBacklog(0)).chat().backlog_label(RowId::Backlog(0)), "Show 1 more (1 waiting)");
    assert_eq!(rows(window.input(Input::ShowBacklog(0))), Vec::from_iter(messages(1..=11)));
}

#[test]
fn view_limit_holds_back_what_was_missed_during_an_outage() {
    let reconnect = |window: &mut Window, missed: std::ops::RangeInclusive<u64>| {
        window.receive([disconnected()]).receive([link(LinkState::Online)]);
        let synced = Delta::Cursor { cursor: *missed.end(), synced: true };
        window.receive(missed.map(|number| streamed(number, BO)).chain([synced]));
    };
    let mut window = Window::with_messages(1);
    set_view_limit(&mut window, 3).open(CHAT);
    reconnect(&mut window, 2..=11);
    assert_eq!(rows(&window), Vec::from_iter((1..=4).map(RowId::Message).chain([RowId::Backlog(0)])));
    assert_eq!(window.chat().backlog_label(RowId::Backlog(0)), "Show 3 more (7 waiting)");
    assert_eq!(window.input(Input::Seen(11)).asked(), [&Command::MarkRead { conversation: CHAT, upto: 4 }]);

    reconnect(&mut window, 12..=13);
    assert_eq!(window.chat().backlog_label(RowId::Backlog(0)), "Show 3 more (9 waiting)");
    assert_eq!(rows(window.receive([streamed(14, BO)]))[4..], [RowId::Backlog(0), RowId::Message(14)]);

    // What was shown stays, so a further outage leaves a second backlog.
    reconnect(&mut window, 15..=19);
    let shown = (14..=17).map(RowId::Message);
    assert_eq!(
        rows(&window)[4..],
        Vec::from_iter([RowId::Backlog(0)].into_iter().chain(shown).chain([RowId::Backlog(1)]))
    );
    assert_eq!(window.chat().backlog_label(RowId::Backlog(1)), "Show 2 more (2 waiting)");
    assert_eq!(rows(window.input(Input::ShowBacklog(1))).last(), Some(&RowId::Message(19)));
    assert_eq!(window.chat().backlog_label(RowId::Backlog(0)), "Show 3 more (9 waiting)");
}

#[test]
fn backlog_that_is_not_on_the_device_is_fetched_one_step_at_a_time() {
    let mut window = Window::logged_in();
    set_view_limit(&mut window, 3)
        .receive([Delta::Conversation(Summary { backlog: true, ..summary(&[ME, BO], 9, 9) })]);
    let first =
        Delta::Message { conversation: CHAT, message: message(1, BO), source: MessageSource::Next { after: 0 } };
    window.receive([first, Delta::Next { conversation: CHAT, last: 1, more: true }]).open(CHAT);
    assert_eq!(rows(&window), [RowId::Message(1), RowId::Gap { after: 1, before: 4 }, RowId::Backlog(0)]);
    assert_eq!(window.chat().chat.page_end(&window.app.model, 2), 4);
    assert_eq!(
        window.input(Input::Need { before: 4 }).asked(),
        [&Command::History { conversation: CHAT, before: 4, limit: 2 }]
    );

    window.answer_last(Ok(Answer::Messages { conversation: CHAT, messages: Vec::new(), more: false, stale: true }));
    let marked = window.input(Input::Seen(9)).asked();
    assert_eq!(marked, [&Command::MarkRead { conversation: CHAT, upto: 1 }], "offline, the rest stays unread");
}

#[test]
fn failed_history_fetch_is_retried_after_reconnect() {
    let fetches = |window: &mut Window| !window.input(Input::Need { before: 1 }).asked().is_empty();
    let mut window = Window::opened(1);
    assert!(fetches(&mut window));
    assert!(!fetches(&mut window), "it is under way");
    assert!(!fetches(window.answer_last(offline())), "nobody is there to ask");
    assert!(fetches(window.receive([link(LinkState::Online)])));
}

#[test]
fn eviction_keeps_viewport_and_newest_messages() {
    let count = 9_000;
    let mut window = Window::opened(0);
    window.receive((1..=count).map(|number| streamed(number, BO))).receive([read(ME, count)]);
    window.input(Input::Need { before: count + 1 });
    window.answer_last(Ok(Answer::Messages { conversation: CHAT, messages: Vec::new(), more: false, stale: false }));
    window.input(Msg::Viewing { pane: Pane::Top, first: 3_000, last: 3_020 });

    let held = BTreeSet::from_iter(window.app.model.conversations[&CHAT].messages.keys().copied());
    assert!(held.contains(&3_000) && held.contains(&count) && held.len() < 3_000, "{}", held.len());
    for number in [1, 3_010, 6_000, count] {
        assert_eq!(window.chat().chat.loaded.covers(number, number), held.contains(&number), "{number}");
    }
    assert_eq!(rows(&window)[0], RowId::Gap { after: 0, before: *held.first().unwrap() });
}

#[test]
fn history_page_fills_its_gap() {
    let mut window = Window::with_messages(1_000);
    window.receive([read(ME, 1_000)]).open(CHAT);
    let RowId::Gap { after: 0, before } = rows(&window)[0] else { panic!("everything is in memory") };
    let messages = Vec::from_iter((before - 200..before).rev().map(|number| message(number, BO)));
    let fetched = |message| Delta::Message { conversation: CHAT, message, source: MessageSource::History };
    window.input(Input::Need { before }).receive(messages.iter().cloned().map(fetched));
    window.answer_last(Ok(Answer::Messages { conversation: CHAT, messages, more: true, stale: false }));
    let expected =
        [RowId::Gap { after: 0, before: before - 200 }].into_iter().chain((before - 200..=1_000).map(RowId::Message));
    assert_eq!(rows(&window), Vec::from_iter(expected));
}

#[test]
fn group_ends_at_a_divider_another_sender_or_a_pause() {
    let late = Message { time_ms: 10 * 60 * 1000, ..message(4, BO) };
    let mut window = Window::with_messages(3);
    window.receive([read(ME, 2), Delta::Message { conversation: CHAT, message: late, source: MessageSource::Stream }]);
    let own = Delta::Message { conversation: CHAT, message: message(5, ME), source: MessageSource::History };
    let chat = window.open(CHAT).receive([own]).chat();
    let headings = [1, 2, 3, 4, 5].map(|number| {
        let row_id = RowId::Message(number);
        chat.heading(row_id, &chat.shown(row_id).unwrap(), chat.shown(RowId::Message(number - 1)).as_ref())
    });
    assert_eq!(headings.map(|heading| heading.is_continued), [false, true, false, false, false]);
    assert_eq!(headings.map(|heading| heading.has_day), [true, false, false, false, false]);
    assert_eq!(headings.map(|heading| heading.has_divider), [false, false, true, false, false]);
}

#[test]
fn new_messages_begin_after_notices_and_in_a_gap_if_they_are_missing() {
    let reopened = |window: &mut Window| window.input(Destination::List).open(CHAT).chat().chat.new_from;
    let mut window = Window::in_room(Role::Member);
    assert_eq!(reopened(window.receive([notice(1, Act::Joined), streamed(2, BO)])), Some(2));
    assert!(matches!(window.chat().shown(RowId::Message(1)), Some(RowContent::Notice(_, text)) if text.contains("U2")));
    assert_eq!(preview(&window.app.model, CHAT, BO, excerpt("a\nb")), "U2: a b");

    let mut window = Window::in_room(Role::Member);
    let busy = Summary { last_number: 500, unread: 100, ..room_summary(Role::Member, lab()) };
    assert_eq!(reopened(window.receive([Delta::Conversation(busy), streamed(501, BO)])), Some(1));
    assert!(window.chat().chat.needed_for(&window.app.model, 1).is_some());
}

#[test]
fn deletes_only_own_messages_after_confirmation() {
    let mut window = Window::opened(2);
    window.receive([streamed(3, ME)]);
    for number in [1, 2, 3, 2] {
        window.input(Input::Toggle(number));
    }
    assert_eq!(window.input(Input::DeleteSelected).app.question(), Some(&Question::Delete(vec![3])));
    assert_eq!(window.read_question().input(Msg::Confirm).asked(), [&Command::delete(CHAT, vec![3])]);
    assert!(!window.chat().chat.selecting);
    assert!(window.input(Input::DeleteOne(1)).app.question().is_none() && window.app.notice().is_some());

    window.input(Input::Toggle(3)).receive([Delta::Deleted { conversation: CHAT, number: 3 }]);
    assert!(window.chat().chat.selected.is_empty());
}

#[test]
fn only_moderators_delete_messages_of_others() {
    for (role, is_asked) in [(Role::Member, false), (Role::Moderator, true)] {
        let mut window = Window::in_room(role);
        assert_eq!(window.receive([streamed(1, BO)]).input(Input::DeleteOne(1)).app.question().is_some(), is_asked);
    }
}

#[test]
fn blocked_users_messages_in_a_room_are_hidden_until_they_are_expanded() {
    let is_shown = |window: &Window, number| window.chat().shown(RowId::Message(number)).unwrap().body().is_some();
    let mut window = Window::in_room(Role::Member);
    window.receive([streamed(1, BO), streamed(2, BO), block_bo(true)]);
    assert_eq!(preview(&window.app.model, CHAT, BO, excerpt("text 2")), BLOCKED_MESSAGE.tr());
    assert_eq!(window.chat().newest_message(), None);
    window.input(window.chat().expand(RowId::Message(1)).unwrap());
    assert!(is_shown(&window, 1) && !is_shown(&window, 2));
    assert!(is_shown(window.receive([block_bo(false)]), 2));
}

proptest! {
    /// The rows from the last one up and from the first one down are the same, whatever is held, deleted or missing.
    #[test]
    fn timeline_rows_are_the_same_in_both_directions(
        held in proptest::collection::btree_map(1_u64..40, any::<bool>(), 0..30),
        ranges in proptest::collection::vec((1_u64..40, 0_u64..10), 0..6),
        cleared in 0_u64..10,
    ) {
        let mut model = model();
        model.apply(&Delta::Conversation(summary(&[ME, BO], 40, 0)));
        let found = model.conversations.get_mut(&CHAT).unwrap();
        let visible = held.range(cleared + 1..);
        found.cleared = cleared;
        found.messages = visible.clone().map(|(&number, &deleted)| (number, Message { deleted, ..message(number, BO) })).collect();
        let ranges = ranges.into_iter().map(|(first, length)| (first, (first + length).min(40)));
        let mut chat = Chat::default();
        chat.id = CHAT;
        chat.loaded = Spans::from_ranges(ranges.chain(held.keys().map(|&number| (number, number))));
        chat.loaded.cut(cleared);

        let expected = Vec::from_iter(visible.filter(|(_, deleted)| !**deleted).map(|(&number, _)| number));
        let up = Vec::from_iter(successors(chat.last(&model), |&row| chat.above(&model, row)));
        let down = Vec::from_iter(successors(up.last().copied(), |&row| chat.below(&model, row)));
        prop_assert_eq!(&Vec::from_iter(up.iter().rev().filter_map(|row| row.number())), &expected);
        prop_assert_eq!(&Vec::from_iter(down.iter().filter_map(|row| row.number())), &expected);
        prop_assert!(down.len() <= up.len() + 1);
    }
}

#[test]
fn preview_names_whom_it_mentions_and_keeps_the_items_of_a_list_apart() {
    let mut model = model();
    model.apply(&Delta::Person(Person { nickname: "Bo Berg".into(), ..person(BO) }));
    let references = References { mentions: vec![BO], ..References::default() };
    let details = Details { references, ..Details::default() }.boxed();
    let text = "@u2 bring\n- tape\n- glue".into();
    let excerpt = excerpt_of(&model, &Message { text, details, ..message(1, ME) });
    assert_eq!(excerpt, "@Bo Berg bring - tape; - glue");
}
