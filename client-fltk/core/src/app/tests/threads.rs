//! Threads: their rows, loading them, their composer, and the way back.

use std::assert_matches;
use std::collections::BTreeMap;

use wire::limits::{MESSAGE_TEXT_BYTES_MAX, SEARCH_HITS_MAX};
use wire::v2::Request;

use super::chat::{block_bo, rows, set_view_limit};
use super::files::{PHOTO, photo};
use super::window::{Window, disconnected, empty, finds_newest_pin, lab, link, offline, pushed, room_summary};
use crate::app::chat::{Input, Pane, RowId};
use crate::app::{Cmd, Compose, Destination, Msg, Place, Top, composer, files, strings};
use crate::command::{Answer, Command};
use crate::model::tests::{BO, CHAT, ME, message, read, streamed};
use crate::model::{
    Composing, Delta, Details, LinkState, Message, MessageSource, Outgoing, References, Role, Summary, Target, Write,
    WriteState,
};

/// The messages that the servers have, by number.
struct History {
    messages: BTreeMap<u64, Message>,
    /// Most messages in a page. A real page ends early if its messages are long.
    page_max: usize,
}

impl History {
    /// Creates `count` messages of Bo. Each of the `replies` is the number of a message and that of its original.
    fn new(count: u64, replies: impl IntoIterator<Item = (u64, u64)>) -> Self {
        let mut messages = BTreeMap::from_iter((1..=count).map(|number| (number, message(number, BO))));
        for (number, original) in replies {
            messages.get_mut(&number).unwrap().details.get_or_insert_default().references.reply_to = original;
            let thread = messages[&original].details().first_of_thread();
            messages.get_mut(&number).unwrap().details.get_or_insert_default().thread = thread.unwrap_or(0);
            for above in thread.into_iter().chain([original]) {
                messages.get_mut(&above).unwrap().details.get_or_insert_default().replies += 1;
            }
        }
        Self { messages, page_max: usize::MAX }
    }

    /// Opens a direct conversation in which all messages are in memory and unread.
    fn in_memory(&self) -> Window {
        let mut window = Window::logged_in();
        set_view_limit(&mut window, wire::limits::VIEW_LIMIT_MAX.into());
        window.receive([empty(CHAT)]).receive(self.messages.values().cloned().map(pushed)).open(CHAT);
        window
    }

    /// Opens the thread of the first message, in a room of which no other message is in memory.
    fn thread_on_servers(&self) -> Window {
        let last_number = self.messages.len() as u64;
        let summary = Summary { last_number, ..room_summary(Role::Member, lab()) };
        let mut window = Window::logged_in();
        window.receive([Delta::Conversation(summary), read(ME, last_number), fetched(&self.messages[&1])]);
        window.open(CHAT).input(Destination::Thread(1));
        window
    }

    /// Answers the thread's requests until it has no more, and returns their number.
    fn serve(&self, window: &mut Window) -> usize {
        let mut count = 0;
        while let Some((command, id)) = window.take_request(loads_replies) {
            let answer = match (&command, command.as_read()) {
                (_, Some(Request::Search(search))) => self.search(search.thread, search.before),
                (&Command::History { before, limit, .. }, _) => self.page(before, limit, window),
                _ => unreachable!(),
            };
            window.input(Msg::Answered(id, Ok(answer)));
            count += 1;
            assert!(count < 1_000, "the thread never stops asking");
        }
        count
    }

    fn search(&self, thread: u64, before: u64) -> Answer {
        let older = self.messages.values().rev().filter(|message| before == 0 || message.id < before);
        let replies = older.filter(|message| message.details().first_of_thread() == Some(thread));
        let hits = Vec::from_iter(replies.take(SEARCH_HITS_MAX).map(|message| (CHAT, message.clone())));
        let before = hits.get(SEARCH_HITS_MAX - 1).map_or(0, |(_, oldest)| oldest.id);
        Answer::Found { hits, before, indexing: 0, is_local: false, stale: false }
    }

    fn page(&self, before: u64, limit: u64, window: &mut Window) -> Answer {
        let older = self.messages.range(..before).rev().map(|(_, message)| message.clone());
        let messages = Vec::from_iter(older.take(self.page_max.min(limit as usize)));
        window.receive(messages.iter().map(fetched));
        Answer::Messages { conversation: CHAT, messages, more: true, stale: false }
    }
}

fn fetched(message: &Message) -> Delta {
    Delta::Message { conversation: CHAT, message: message.clone(), source: MessageSource::History }
}

fn loads_replies(command: &Command) -> bool {
    let is_search = matches!(command.as_read(), Some(Request::Search(_))) && !finds_newest_pin(command);
    is_search || matches!(command, Command::History { .. })
}

fn deleted(number: u64) -> Delta {
    Delta::Deleted { conversation: CHAT, number }
}

/// Six messages, of which 2 and 4 reply to the first, and 5 replies to 4.
fn conversation() -> Window {
    History::new(6, [(2, 1), (4, 1), (5, 4)]).in_memory()
}

/// The thread of the first message of [`conversation`].
fn thread() -> Window {
    let mut window = conversation();
    window.input(Destination::Thread(1));
    window
}

fn numbers(window: &Window) -> Vec<u64> {
    rows(window).into_iter().filter_map(RowId::number).collect()
}

/// The original of each message that the last input has sent; 0 for none.
fn replied_to(window: &Window) -> Vec<u64> {
    let originals = window.all_asked().filter_map(|command| match command {
        Command::Write(Write::Send { references, .. }) => Some(references.reply_to),
        _ => None,
    });
    originals.collect()
}

fn mode(window: &Window) -> Composing {
    window.chat().composer.mode().clone()
}

#[test]
fn replies_in_memory_are_shown_without_a_request() {
    let mut window = conversation();
    assert_eq!(window.chat().replies(RowId::Message(1)).unwrap().label, "3 replies");
    assert_eq!(window.chat().replies(RowId::Message(4)), None, "a thread has one count");
    assert_eq!(window.chat().show_thread(RowId::Message(3)), None);

    window.choose_in_row_menu(RowId::Message(5), strings::VIEW_THREAD.tr());
    assert!(window.asked().is_empty());
    assert_eq!(numbers(&window), [1, 2, 4, 5]);
    assert_eq!(window.chat().divider(), "3 replies");
    assert_eq!(window.chat().chat.divider_above(), Some(2));
    let quoted = [4, 5].map(|number| window.chat().quote(RowId::Message(number)).map(|quote| quote.number));
    assert_eq!(quoted, [None, Some(4)]);
}

#[test]
fn thread_shows_only_its_own_new_and_unsent_messages() {
    let references = |reply_to| References { reply_to, ..References::default() };
    let unsent = |key, reply_to| {
        let write = Write::Send { to: Target::Conversation(CHAT), text: "x".into(), references: references(reply_to) };
        Delta::Queued(Outgoing { key, seq: 0, write, created_ms: 1, state: WriteState::Queued })
    };
    let details = Details { references: references(2), ..Details::default() }.boxed();
    let mut window = thread();
    window.receive([streamed(7, BO), pushed(Message { details, ..message(8, BO) }), unsent(1, 0), unsent(2, 1)]);
    assert_eq!(rows(&window)[3..], [RowId::Message(5), RowId::Message(8), RowId::Outgoing(2)]);
    assert_eq!(window.chat().chat.below(&window.app.model, RowId::Message(8)), Some(RowId::Outgoing(2)));
}

#[test]
fn missing_replies_are_found_by_search_and_loaded_in_pages() {
    let history = History::new(2_000, [(5, 1), (9, 1), (700, 1), (1_200, 700)]);
    let mut window = history.thread_on_servers();
    assert!(window.chat().subtitle().ends_with(strings::LOADING.tr()));
    assert_eq!(history.serve(&mut window), 4, "one search, and one page for the replies that are close together");
    assert_eq!(numbers(&window), [1, 5, 9, 700, 1_200]);
    assert!(!window.chat().subtitle().contains('·'));
}

#[test]
fn page_that_ends_early_is_continued() {
    let history = History { page_max: 10, ..History::new(500, [(5, 1), (50, 1), (150, 1)]) };
    let mut window = history.thread_on_servers();
    history.serve(&mut window);
    assert_eq!(numbers(&window), [1, 5, 50, 150]);
}

#[test]
fn reply_that_no_search_finds_is_searched_only_once() {
    let mut history = History::new(500, [(5, 1), (9, 1)]);
    history.messages.insert(9, message(9, BO));
    let mut window = history.thread_on_servers();
    history.serve(&mut window);
    assert_eq!(history.serve(window.receive([streamed(501, BO)])), 0);
    assert_eq!(numbers(&window), [1, 5]);
}

#[test]
fn replies_that_need_a_connection_are_loaded_once_it_is_back() {
    let history = History::new(500, [(5, 1)]);
    let from_disk = Ok(Answer::Messages { conversation: CHAT, messages: Vec::new(), more: true, stale: true });
    for (is_search_answered, outcome) in [(false, offline()), (true, offline()), (true, from_disk)] {
        let mut window = history.thread_on_servers();
        if is_search_answered {
            window.answer(loads_replies, Ok(history.search(1, 0)));
        }
        window.receive([disconnected()]).answer(loads_replies, outcome);
        assert!(window.chat().subtitle().ends_with(strings::REPLIES_MISSING.tr()));
        assert_eq!(history.serve(&mut window), 0);

        history.serve(window.receive([link(LinkState::Online)]));
        assert_eq!(numbers(&window), [1, 5]);
        assert!(!window.chat().subtitle().contains('·'));
    }
}

#[test]
fn very_long_thread_is_bounded_and_says_so() {
    let flat = History::new(3_000, (2..=3_000).map(|number| (number, 1)));
    let mut window = flat.thread_on_servers();
    assert_eq!(flat.serve(&mut window), 40);
    assert_eq!(numbers(&window)[1..], Vec::from_iter(2_001..=3_000));
    assert!(window.chat().subtitle().ends_with(strings::REPLIES_OMITTED.tr()));
}

#[test]
fn long_thread_that_is_all_in_memory_is_complete() {
    let mut window = History::new(1_100, (2..=1_100).map(|number| (number, 1))).in_memory();
    window.input(Destination::Thread(1));
    assert_eq!(window.chat().divider(), "1099 replies");
    assert!(!window.chat().subtitle().contains('·'));
}

#[test]
fn eviction_keeps_the_thread_and_drops_what_lies_between_its_rows() {
    let history = History::new(6_000, (1..=55).map(|step| (step * 100, 1)));
    let mut window = history.thread_on_servers();
    history.serve(window.receive(history.messages.values().map(fetched)));
    window.input(Msg::Viewing { pane: Pane::Top, first: 1, last: 500 }).receive([streamed(6_001, BO)]);
    assert!(window.app.model.conversations[&CHAT].messages.len() < 200);
    assert_eq!(numbers(&window).len(), 56);
    assert_eq!(history.serve(&mut window), 0);

    let chat = window.input(Msg::Back).chat();
    assert_matches!(chat.chat.at(chat.cx.model, 150), Some(RowId::Gap { .. }), "the rest is fetched again");
}

#[test]
fn thread_outlasts_deletions_until_it_is_empty() {
    let mut window = thread();
    assert_eq!(numbers(window.receive([deleted(4)])), [1, 2, 5]);
    assert_eq!(numbers(window.receive([deleted(1)])), [2, 5]);
    assert_eq!(replied_to(window.send("still here")), [1]);
    window.type_text("half").receive([deleted(2), deleted(5)]);
    assert_eq!(window.chat().chat.thread(), None);
    assert_eq!(window.chat().composer.text(), "half");
}

#[test]
fn thread_that_is_opened_after_deletions_has_all_other_replies() {
    let mut window = conversation();
    window.receive([deleted(4), deleted(1)]).choose_in_row_menu(RowId::Message(5), strings::VIEW_THREAD.tr());
    assert_eq!(numbers(&window), [2, 5]);
    // Without its first message there is no count, so a server is asked for further replies.
    let nothing_new = Answer::Found { hits: Vec::new(), before: 0, indexing: 0, is_local: false, stale: false };
    window.answer(|command| matches!(command.as_read(), Some(Request::Search(_))), Ok(nothing_new));
    assert!(window.chat().subtitle().ends_with(strings::FIRST_MESSAGE_DELETED.tr()));
}

#[test]
fn draft_stays_a_reply_while_another_message_is_edited() {
    let mut window = thread();
    window.receive([streamed(7, ME)]).type_text("half").input(Compose::Edit(7)).input(Destination::List).open(CHAT);
    assert_eq!(mode(window.send("text seven")), Composing::Reply(1));
    assert_eq!(mode(window.input(Compose::Edit(7)).input(Msg::Escape)), Composing::Reply(1));
}

#[test]
fn thread_closes_when_its_original_is_cleared() {
    let mut window = thread();
    window.receive([Delta::Cleared { conversation: CHAT, upto: 1 }]);
    assert_eq!(replied_to(window.send("no server would take this as a reply")), [0]);
}

#[test]
fn blocked_replier_has_no_avatar_under_the_original() {
    let own = Message { details: Details { replies: 1, ..Details::default() }.boxed(), ..message(1, ME) };
    let reply = History::new(2, [(2, 1)]).messages[&2].clone();
    let avatars = |window: &Window| window.chat().replies(RowId::Message(1)).unwrap().avatars.len();
    let mut window = Window::in_room(Role::Member);
    assert_eq!(avatars(window.receive([pushed(own), pushed(reply)])), 1);
    assert_eq!(avatars(window.receive([block_bo(true)])), 0);
}

#[test]
fn enter_replies_to_the_original_unless_the_user_chose_another_message() {
    let mut window = thread();
    assert_eq!(replied_to(window.send("one")), [1]);
    assert_eq!(replied_to(window.input(Compose::Reply(4)).send("two")), [4]);
    assert_eq!(replied_to(window.send("three")), [1]);
    assert_eq!(replied_to(window.input(Msg::Back).send("four")), [0]);
}

#[test]
fn every_part_of_a_long_reply_is_in_the_thread() {
    let mut window = thread();
    window.type_text(&"word ".repeat(MESSAGE_TEXT_BYTES_MAX / 4)).input(composer::Input::SendLong(CHAT));
    assert_eq!(replied_to(window.input(Msg::Confirm)), [1, 1]);
}

#[test]
fn draft_stays_a_reply_after_leaving_the_thread() {
    for way_out in [Msg::Back, Destination::List.into(), Destination::Link(Place::of_conversation(CHAT)).into()] {
        let mut window = thread();
        window.type_text("half").input(way_out);
        if window.app.chat().is_none() {
            window.open(CHAT);
        }
        assert_eq!(mode(&window), Composing::Reply(1));
        assert_eq!(mode(window.input(Destination::Thread(1))), Composing::New, "the thread needs no quote");
        assert_eq!(replied_to(window.input(Msg::Back).send("half")), [1]);
    }
}

#[test]
fn draft_in_a_thread_is_stored_as_a_reply() {
    let mut window = thread();
    window.type_text("half").input(composer::Input::Left);
    let [Command::Draft { draft, .. }] = window.asked()[..] else { panic!("{:?}", window.asked()) };
    assert_eq!(draft.state.composing, Composing::Reply(1));
}

#[test]
fn file_without_a_text_stays_a_reply() {
    let mut window = thread();
    window.input(files::Input::Add { source: PHOTO, name: "a.jpg".into(), size: 5 });
    window.input(files::Input::Prepared(PHOTO, Ok(Box::new(photo()))));
    assert_eq!(mode(window.input(Msg::Back)), Composing::Reply(1));
}

#[test]
fn looking_at_a_thread_does_not_turn_a_draft_into_a_reply() {
    let mut window = conversation();
    window.type_text("for all").input(Destination::Thread(1)).input(Msg::Back);
    assert_eq!(replied_to(window.send("for all")), [0]);
}

#[test]
fn reading_a_thread_marks_no_hidden_message_as_read() {
    let mut window = thread();
    assert_eq!(window.input(Input::Seen(5)).asked(), [&Command::MarkRead { conversation: CHAT, upto: 2 }]);
    assert!(window.receive([read(ME, 2)]).input(Input::Seen(5)).asked().is_empty());
}

#[test]
fn thread_leaves_the_backlog_of_the_view_limit_unread() {
    let mut window = History::new(9, (2..=9).map(|number| (number, 1))).in_memory();
    set_view_limit(&mut window, 3).input(Destination::List).open(CHAT).input(Destination::Thread(1));
    assert_eq!(numbers(&window).len(), 9);
    assert_eq!(window.input(Input::Seen(9)).asked(), [&Command::MarkRead { conversation: CHAT, upto: 3 }]);
    assert_eq!(rows(window.input(Msg::Back)).last(), Some(&RowId::Backlog(0)));
}

#[test]
fn back_ends_a_reply_and_then_the_thread() {
    let mut window = thread();
    assert_eq!(window.input(Compose::Reply(4)).input(Msg::Back).app.on_top(), Some(Top::Thread));
    assert_eq!(window.input(Msg::Back).app.on_top(), Some(Top::Chat));
    assert!(window.cmds.contains(&Cmd::ShowNewest));
}

#[test]
fn thread_is_one_entry_in_the_history_of_a_browser() {
    let jump = |number| Destination::Message { conversation: CHAT, number };
    let mut window = conversation();
    let outside = window.input(jump(3)).app.route();
    let inside = window.input(Destination::Thread(1)).app.route();
    assert_eq!((inside.place, inside.overlays), (outside.place, 1));
    assert_eq!(window.input(jump(4)).app.route(), inside);
    assert_eq!(window.input(Destination::Route(Box::new(outside.clone()))).app.route(), outside);
    assert_eq!(window.chat().chat.thread(), None);

    window.input(Destination::Thread(1)).input(jump(6));
    assert_eq!(window.chat().chat.thread(), None, "the message is outside the thread");
}

#[test]
fn wide_window_shows_the_conversation_beside_its_thread() {
    let mut window = thread();
    assert!(window.app.chat_in(Pane::Beside).is_none());
    let beside = window.input(Msg::Wide(true)).app.chat_in(Pane::Beside).unwrap();
    assert_eq!(beside.chat.last(beside.cx.model), Some(RowId::Message(6)));

    // What is seen there is read, and its own buttons scroll only it.
    let [seen, newest] = [Input::Seen(6), Input::Newest].map(|input| beside.addressed(input));
    assert_eq!(window.input(seen).asked(), [&Command::MarkRead { conversation: CHAT, upto: 6 }]);
    assert_eq!(window.input(newest).cmds, [Cmd::Beside(Box::new(Cmd::ShowNewest))]);

    assert_eq!(replied_to(window.input(Compose::Reply(3)).send("outside")), [3]);
    assert_eq!(window.chat().chat.thread(), None);
}
