//! Rooms, as the engine handles them. The tests play the node, and write its frames as JSON.

use std::assert_matches;
use std::pin::pin;
use std::task::{Context, Waker};

use serde_json::{Value, json};

use super::*;
use crate::admin::Page;
use crate::command::{Answer, ListedRoom};
use crate::model::orphaned::ORPHANED_ID_MIN;
use crate::model::{
    self, Conversation, Delivery, Message, ReadOnly, Refusal, Role, RoomSettings, Summary, Target, WriteState,
};

pub(super) const ME: u64 = 1;
pub(super) const BO: u64 = 2;
pub(super) const ROOM: u64 = 5;

/// An engine, and what it has emitted.
pub(super) struct Client {
    pub(super) engine: Engine,
    pub(super) now: Now,
    /// The program's copy of the model.
    pub(super) model: Model,
    /// Unanswered requests as (id, name, content).
    requests: Vec<(u64, &'static str, Value)>,
    pub(super) answers: Vec<Result<Answer, Failure>>,
}

/// A disk that holds the messages of a model.
struct Disk<'a>(&'a Model);

impl Storage for Disk<'_> {
    type Error = ();

    async fn persist(&mut self, _: Batch<'_>) -> Result<(), ()> {
        Err(())
    }

    async fn read_page(&self, conversation: u64, before: u64, limit: usize) -> Result<Vec<Message>, ()> {
        let below = self.0.conversations[&conversation].messages.range(..before).rev();
        Ok(below.take(limit).map(|(_, message)| message.clone()).collect())
    }
}

impl Client {
    pub(super) fn new(model: Model) -> Self {
        let identity = Identity { cluster: "c".into(), device: 1, token: Some(Token([1; 24])), ..Identity::default() };
        Self::with_identity(identity, model)
    }

    pub(super) fn with_identity(identity: Identity, model: Model) -> Self {
        let addresses = "localhost:1,localhost:2".parse::<crate::link::Link>().unwrap().addresses;
        let device_name = String::new();
        let options =
            Options { codec: CODEC, device_name, plaintext_any: false, in_browser: false, addresses, incarnation: 1 };
        let engine = Engine::new(options, identity, &[], model.clone(), Now::default());
        Self { engine, now: Now::default(), model, requests: Vec::new(), answers: Vec::new() }
    }

    /// A client that has synced the room with these further keys in its summary, and knows Bo.
    pub(super) fn in_room(keys: Value) -> Self {
        let mut client = Self::new(Model::default());
        client.connect();
        let people = [json!({"user": BO, "username": "bo"})];
        client.answer("sync", "changes", json!({"cursor": 100, "people": people, "conversations": [summary(keys)]}));
        client
    }

    pub(super) fn greet(&mut self) -> Value {
        self.engine.candidates().next(self.now.monotonic, 0);
        self.engine.connected(false, None, self.now);
        self.turn();
        let (id, hello) = self.take("hello");
        self.reply(id, "welcome", json!({"samira": 2, "cluster": "c"}));
        hello
    }

    fn connect(&mut self) {
        self.greet();
        let (re, _) = self.take("resume");
        let session =
            Session { user: ME, username: "al", device: 1, token: Some(Token([2; 24])), ..Session::default() };
        self.receive(&FromNode::Reply { re, reply: Some(Reply::Session(session)) });
    }

    pub(super) fn disconnect(&mut self) {
        self.engine.lost("cut".into(), self.now);
        self.turn();
        self.requests.clear();
    }

    pub(super) fn turn(&mut self) {
        let read = pin!(self.engine.read_pages(&Disk(&self.model))).poll(&mut Context::from_waker(Waker::noop()));
        assert_eq!(read, Ok(()).into());
        self.engine.poll_batch(self.now);
        let Output { events, bytes } = self.engine.persisted(self.now);
        for event in events {
            match event {
                Event::Changed(deltas) => self.model.apply_all(&deltas),
                Event::Answer { outcome, .. } => self.answers.push(outcome),
                _ => {}
            }
        }
        let mut rest = bytes.trim_prefix(&PREFACE).to_vec();
        while let Some(len) = Splitter::new(CODEC).push(&rest).unwrap() {
            let mut whole: Vec<_> = rest.drain(..len).collect();
            let frame: FromClient<'_> = CODEC.decode_v2(frame::body(CODEC, &mut whole)).unwrap();
            let name = frame.request.as_ref().unwrap().name();
            if name != "ping" {
                self.requests.push((frame.id, name, serde_json::to_value(&frame).unwrap()[name].take()));
            }
        }
    }

    fn receive(&mut self, frame: &FromNode<'_>) {
        let mut bytes = if self.engine.is_greeting() { PREFACE.to_vec() } else { Vec::new() };
        CODEC.encode_v2(frame, &mut bytes).unwrap();
        self.engine.received(&mut bytes, self.now);
        self.turn();
    }

    pub(super) fn push(&mut self, frame: Value) {
        self.receive(&Codec::Json2.decode_v2(&mut frame.to_string().into_bytes()).unwrap());
    }

    /// Removes the oldest request of that name, and returns its id and content.
    #[track_caller]
    pub(super) fn take(&mut self, name: &str) -> (u64, Value) {
        let Some(at) = self.requests.iter().position(|request| request.1 == name) else {
            panic!("no {name} among {:?}", self.requests);
        };
        let (id, _, content) = self.requests.remove(at);
        (id, content)
    }

    fn reply(&mut self, re: u64, name: &str, content: Value) {
        self.push(json!({"re": re, name: content}));
    }

    /// Answers the oldest request of that name, and returns its content.
    #[track_caller]
    pub(super) fn answer(&mut self, request: &str, reply: &str, content: Value) -> Value {
        let (id, asked) = self.take(request);
        self.reply(id, reply, content);
        asked
    }

    #[track_caller]
    pub(super) fn assert_quiet(&self) {
        assert_eq!(self.requests, []);
    }

    pub(super) fn command(&mut self, command: Command) {
        self.engine.command(Ticket(1), command, self.now);
        self.turn();
    }

    fn send(&mut self, text: &str) {
        self.command(Command::Send { to: Target::Conversation(ROOM), text: text.into() });
    }

    pub(super) fn wait(&mut self, ms: u64) {
        self.now.monotonic = self.now.monotonic.after(ms);
        self.engine.tick(self.now);
        self.turn();
    }

    pub(super) fn update(&mut self, cursor: u64, summary: Value) {
        self.push(json!({"update": {"cursor": cursor, "conversations": [summary]}}));
    }

    fn room(&self) -> &Conversation {
        &self.model.conversations[&ROOM]
    }

    /// Numbers of the messages that the program shows.
    fn shown(&self) -> Vec<u64> {
        self.room().messages.values().filter(|message| !message.deleted).map(|message| message.number).collect()
    }
}

/// Summary of the room for an ordinary member. `keys` are added, and `read` is the user's read position.
pub(super) fn summary(keys: Value) -> Value {
    let me = json!({"person": {"user": ME, "username": "al"}, "read": keys["read"].as_u64().unwrap_or(0)});
    let mut summary = json!({"conversation": ROOM, "role": 3, "room": {"name": "Lab", "size": 2}, "members": [me]});
    for (key, value) in keys.as_object().unwrap().iter().filter(|(key, _)| *key != "read") {
        summary[key] = value.clone();
    }
    summary
}

pub(super) fn message(number: u64, id: u64) -> Value {
    json!({"id": id, "conversation": ROOM, "number": number, "sender": BO, "text": "x"})
}

fn deleted(number: u64, id: u64) -> Value {
    json!({"id": id, "conversation": ROOM, "number": number})
}

/// Reply to `history` with messages whose change numbers equal their numbers.
fn page(numbers: &[u64], more: bool, cursor: u64) -> Value {
    let messages: Vec<_> = numbers.iter().map(|&number| message(number, number)).collect();
    json!({"messages": messages, "more": more, "cursor": cursor})
}

fn history(before: u64, limit: u64) -> Command {
    Command::History { conversation: ROOM, before, limit }
}

#[test]
fn hello_asks_for_rooms() {
    assert_eq!(Client::new(Model::default()).greet()["rooms"], true);
}

#[test]
fn small_room_is_neither_notes_nor_a_direct_conversation() {
    let mut client = Client::in_room(json!({}));
    client.push(json!({"message": message(1, 101)}));
    let model = &client.model;
    assert!(model.conversation_with(ME).is_none() && model.direct("bo").is_none());
    assert_eq!((&*model.title(ROOM), model.unread(ROOM), model.delivery(ROOM, 1)), ("Lab", 1, Delivery::Stored));
    client.wait(1_000);
    client.assert_quiet();
}

#[test]
fn directory_is_answered_without_adding_its_rooms_to_the_model() {
    let mut client = Client::in_room(json!({}));
    client.command(Command::read(Request::Rooms(request::Rooms { pattern: "op", skip: 3, limit: 1, all: false })));
    let listed = json!({"conversation": 6, "role": 2, "room": {"name": "Open", "public": true, "size": 4}});
    let asked = client.answer("rooms", "conversations", json!({"conversations": [listed], "more": true}));
    assert_eq!(asked, json!({"pattern": "op", "skip": 3, "limit": 1}));
    let settings = RoomSettings { name: "Open".into(), public: true, size: 4, ..RoomSettings::default() };
    let rooms = vec![ListedRoom { conversation: 6, settings, role: Role::Out }];
    assert_eq!(client.answers, [Ok(Answer::Rooms(Page { items: rooms, more: true, stale: false }))]);
    assert!(!client.model.conversations.contains_key(&6));
}

#[test]
fn members_are_answered_with_their_roles_and_their_names_are_kept() {
    let mut client = Client::in_room(json!({}));
    let filter = request::Members {
        conversation: ROOM,
        role: Role::Moderator.number(),
        after: 7,
        limit: 1,
        ..Default::default()
    };
    client.command(Command::read(Request::Members(filter)));
    let ann = json!({"person": {"user": 8, "username": "ann"}, "role": 4});
    let asked = client.answer("members", "members", json!({"members": [ann], "total": 9, "more": true}));
    assert_eq!(asked, json!({"conversation": ROOM, "after": 7, "limit": 1, "role": 4}));
    let [Ok(Answer::Members { members, total: 9, more: true, stale: false })] = &client.answers[..] else {
        panic!("{:?}", client.answers);
    };
    assert_eq!(Vec::from_iter(members.iter().map(|it| (it.person.user, it.role))), [(8, Role::Moderator)]);
    assert_eq!(client.model.name(8), "ann");
}

#[test]
fn skipped_numbers_are_gaps_until_history_fills_them() {
    let mut client = Client::in_room(json!({"last_number": 9, "read": 9, "cleared": 2}));
    client.push(json!({"message": message(12, 101)}));
    assert_eq!(client.room().gaps().collect::<Vec<_>>(), [(3, 11)]);
    client.command(history(99, 4));
    assert_eq!(client.answer("history", "messages", page(&[12, 10, 8, 7], true, 101))["before"], 13);
    assert_eq!(client.room().gaps().collect::<Vec<_>>(), [(3, 6)]);
    client.command(history(7, 4));
    client.answer("history", "messages", page(&[4], false, 101));
    assert_eq!((client.room().gaps().count(), client.shown()), (0, vec![4, 7, 8, 10, 12]));
}

#[test]
fn notices_are_shown_but_neither_unread_nor_the_preview_and_names_are_fetched_together() {
    let mut client = Client::in_room(json!({"last_number": 1, "read": 1, "newest": message(1, 1)}));
    let notice = json!({"act": 2, "by": 8, "user": 9, "count": 3});
    client.push(json!({"message": {"id": 101, "conversation": ROOM, "number": 2, "notice": notice}}));
    assert_eq!((client.model.unread(ROOM), client.room().newest().unwrap().number), (0, 1));
    let people = json!({"people": [{"user": 8, "username": "ann"}, {"user": 9, "username": "bob"}]});
    assert_eq!(client.answer("people", "users", people), json!({"users": [8, 9]}));
    assert_eq!(client.model.notice_text(&client.room().messages[&2]).unwrap(), "ann added bob and 2 others");
    client.assert_quiet();
}

#[test]
fn few_unread_messages_are_fetched_and_then_counted_locally() {
    let mut client = Client::in_room(json!({"last_number": 40, "read": 10, "unread": 3}));
    assert_eq!(client.model.unread(ROOM), 3);
    let asked = client.answer("history", "messages", page(&[40, 30, 20, 5], true, 100));
    assert_eq!((&asked["before"], &asked["limit"], client.model.unread(ROOM)), (&json!(41), &json!(30), 3));
    client.push(json!({"deleted": deleted(30, 101)}));
    client.push(json!({"mark": {"id": 102, "mark": {"conversation": ROOM, "user": ME, "read": 20}}}));
    assert_eq!(client.model.unread(ROOM), 1);
    client.assert_quiet();
}

#[test]
fn many_unread_messages_are_recounted_by_the_node_at_most_once_a_second() {
    let keys = |read, unread| json!({"last_number": 900, "read": read, "unread": unread});
    let list = |keys| json!({"conversations": [summary(keys)]});
    let mark = |id, read| json!({"mark": {"id": id, "mark": {"conversation": ROOM, "user": ME, "read": read}}});
    let mut client = Client::in_room(keys(0, 100));
    client.push(json!({"message": message(901, 101)}));
    assert_eq!(client.model.unread_label(ROOM), "99+");
    client.assert_quiet();

    client.push(mark(102, 500));
    assert_eq!(client.answer("conversations", "conversations", list(keys(500, 100)))["conversation"], ROOM);
    client.push(mark(103, 890));
    client.wait(999);
    client.assert_quiet();
    client.wait(1);
    // A deletion overtakes the reply, which may therefore count one too many.
    client.push(json!({"deleted": deleted(895, 104)}));
    client.answer("conversations", "conversations", list(keys(890, 10)));
    assert!(!client.model.is_settled(ROOM));
    client.wait(1_000);
    client.answer("conversations", "conversations", list(keys(890, 9)));
    assert_eq!((&*client.model.unread_label(ROOM), client.model.is_settled(ROOM)), ("10", true));
}

#[test]
fn unread_count_stays_capped_while_the_first_of_many_messages_are_read() {
    let mut client = Client::in_room(json!({"last_number": 700, "unread": 100}));
    client.command(history(151, 150));
    client.answer("history", "messages", page(&Vec::from_iter((1..=150).rev()), false, 100));
    client.command(Command::MarkRead { conversation: ROOM, upto: 121 });
    assert_eq!(client.model.unread_label(ROOM), "99+");
}

#[test]
fn deleted_preview_is_fetched_again_without_reviving_the_membership() {
    let mut client = Client::in_room(json!({"last_number": 9, "read": 9, "newest": message(9, 9)}));
    client.push(json!({"deleted": deleted(9, 101)}));
    assert_eq!(client.room().newest(), None);
    let list = json!({"conversations": [summary(json!({"last_number": 9, "read": 9, "newest": message(7, 7)}))]});
    client.answer("conversations", "conversations", list.clone());
    assert_eq!(client.room().newest().unwrap().number, 7);

    client.push(json!({"deleted": deleted(7, 102)}));
    client.wait(1_000);
    client.update(103, json!({"conversation": ROOM, "role": 1}));
    client.answer("conversations", "conversations", list);
    assert_eq!(client.model.may_post(ROOM), Err(ReadOnly::Banned));
}

/// A client that has synced, and is fetching the summary of a room that release 0.1.0 has stored.
fn upgraded_client(is_outdated: bool) -> Client {
    let mut model = Client::in_room(json!({})).model;
    let row = json!({"settings": model.room(ROOM).unwrap().settings, "role": Role::Member, "outdated": is_outdated});
    model.conversations.get_mut(&ROOM).unwrap().room = serde_json::from_value(row).unwrap();
    let mut client = Client::new(model);
    client.connect();
    client.answer("sync", "changes", json!({"cursor": 100}));
    client
}

#[test]
fn settings_that_an_older_release_has_stored_are_fetched_once() {
    let mut client = upgraded_client(false);
    let room = json!({"name": "Lab", "size": 2, "alarm_mode": 1, "alarm": {"number": 50, "sender": BO, "mode": 1}});
    client.answer("conversations", "conversations", json!({"conversations": [summary(json!({"room": room}))]}));
    assert!(client.model.may_raise_alarm(ROOM));
    assert_eq!(client.model.open_alarms().count(), 1);
    client.wait(1_000);
    client.assert_quiet();
}

#[test]
fn fetched_settings_do_not_replace_pushed_ones() {
    // The summary is still needed after the push, for the unread count.
    let mut client = upgraded_client(true);
    client.push(json!({"room": {"id": 101, "conversation": ROOM, "room": {"name": "Renamed", "size": 2}}}));
    client.answer("conversations", "conversations", json!({"conversations": [summary(json!({}))]}));
    assert_eq!(client.model.title(ROOM), "Renamed");
}

#[test]
fn deletions_are_pulled_only_for_a_cache_that_has_missed_some() {
    let mut client = Client::in_room(json!({"revised": 50}));
    (1..=3).for_each(|number| client.push(json!({"message": message(number, 100 + number)})));
    client.push(json!({"deleted": deleted(1, 104)}));
    client.assert_quiet();
    client.update(120, summary(json!({"last_number": 3, "unread": 1, "revised": 110})));
    client.push(json!({"deleted": deleted(3, 121)}));
    let pulled = json!({"deleted": [deleted(2, 110)], "cursor": 110, "more": true});
    assert_eq!(client.answer("revisions", "revisions", pulled)["after"], 104);
    assert_eq!(client.answer("revisions", "revisions", json!({"cursor": 121}))["after"], 110);
    assert_eq!((client.shown(), client.model.unread(ROOM), client.model.is_settled(ROOM)), (vec![], 0, true));
}

#[test]
fn late_page_does_not_revive_a_deleted_message() {
    let mut client = Client::in_room(json!({"last_number": 9, "read": 9}));
    client.command(history(10, 2));
    client.push(json!({"deleted": deleted(8, 101)}));
    client.answer("history", "messages", page(&[9, 8], true, 100));
    let pulled = json!({"deleted": [deleted(8, 101)], "cursor": 101});
    assert_eq!(client.answer("revisions", "revisions", pulled)["after"], 100);
    assert_eq!(client.shown(), [9]);
}

#[test]
fn page_from_disk_does_not_revive_a_message_deleted_in_the_same_turn() {
    let mut client = Client::in_room(json!({}));
    // So many that the engine keeps the first ones only on disk.
    let count = crate::limits::MEMORY_MESSAGES_MAX as u64 + 1;
    (1..=count).for_each(|number| client.push(json!({"message": message(number, 100 + number)})));
    client.engine.command(Ticket(1), history(3, 2), client.now);
    client.push(json!({"deleted": deleted(1, 101 + count)}));
    let Some(Ok(Answer::Messages { messages, .. })) = client.answers.pop() else { panic!("no page") };
    assert_eq!(Vec::from_iter(messages.iter().map(|message| message.number)), [2]);
    assert!(client.engine.local.model.conversations[&ROOM].messages[&1].deleted);
}

#[test]
fn pull_is_repeated_if_a_late_page_arrives_meanwhile() {
    let mut client = Client::in_room(json!({"last_number": 9, "read": 9}));
    client.command(history(10, 2));
    client.push(json!({"message": message(10, 101)}));
    client.push(json!({"deleted": deleted(8, 102)}));
    client.update(110, summary(json!({"last_number": 10, "read": 9, "unread": 1, "revised": 110})));
    client.answer("history", "messages", page(&[9, 8], true, 100));
    assert_eq!(client.answer("revisions", "revisions", json!({"cursor": 110}))["after"], 102);
    let pulled = json!({"deleted": [deleted(8, 102)], "cursor": 110});
    assert_eq!(client.answer("revisions", "revisions", pulled)["after"], 100);
    assert_eq!(client.shown(), [9, 10]);
}

#[test]
fn failed_background_request_is_repeated_after_a_pause() {
    let mut client = Client::in_room(json!({"last_number": 1, "unread": 1}));
    client.answer("history", "error", json!({"code": Code::Busy.number(), "retry_ms": 2_000}));
    client.assert_quiet();
    assert_eq!(client.engine.deadline(), Some(Millis::from_ms(2_000)));
    client.wait(2_000);
    client.take("history");
}

#[test]
fn cut_text_is_completed_in_view_and_for_history() {
    let mut client = Client::in_room(json!({}));
    for number in [1, 2] {
        let mut cut = message(number, 100 + number);
        cut["length"] = json!(5_000);
        client.push(json!({"message": cut}));
    }
    client.assert_quiet();
    client.command(history(2, 1));
    client.answer("history", "messages", page(&[1], false, 102));
    client.command(Command::View(Some(ROOM)));
    assert_eq!(client.answer("history", "messages", page(&[2], true, 102))["before"], 3);
    assert!(!client.room().messages.values().any(Message::is_cut));
}

#[test]
fn after_reports_how_far_it_is_complete() {
    let mut client = Client::in_room(json!({"last_number": 9, "read": 9}));
    for (after, numbers, more, expected) in [(0, vec![1], false, 1), (1, vec![2, 4], true, 4), (4, vec![6], false, 9)] {
        client.command(Command::After { conversation: ROOM, after });
        client.answer("history", "messages", page(&numbers, more, 100));
        let Some(Ok(Answer::After { messages, upto })) = client.answers.pop() else { panic!("{after}") };
        assert_eq!((messages.len(), upto), (numbers.len(), expected));
    }
    assert_eq!(client.room().gaps().count(), 0);
}

#[test]
fn read_receipts_wait_five_seconds_or_until_the_room_leaves_the_view() {
    let mut client = Client::in_room(json!({}));
    client.command(Command::View(Some(ROOM)));
    client.answer("watch", "done", json!({}));
    let read = |client: &mut Client, number| {
        client.push(json!({"message": message(number, 100 + number)}));
        client.command(Command::MarkRead { conversation: ROOM, upto: number });
    };
    let marks = |read| json!({"marks": [{"conversation": ROOM, "read": read}]});
    read(&mut client, 1);
    assert_eq!(client.answer("mark", "done", json!({})), marks(1));
    read(&mut client, 2);
    client.wait(4_999);
    client.assert_quiet();
    client.wait(1);
    assert_eq!(client.answer("mark", "done", json!({})), marks(2));
    read(&mut client, 3);
    client.wait(1_000);
    client.assert_quiet();
    client.command(Command::View(None));
    assert_eq!(client.take("mark").1, marks(3));
}

#[test]
fn room_in_view_is_watched_again_after_a_reconnect() {
    let mut client = Client::in_room(json!({}));
    client.command(Command::View(Some(ROOM)));
    assert_eq!(client.take("watch").1["conversation"], ROOM);
    client.disconnect();
    client.connect();
    assert_eq!(client.take("watch").1["conversation"], ROOM);
}

#[test]
fn new_room_is_in_the_model_when_its_creation_is_answered() {
    let mut client = Client::in_room(json!({}));
    client.command(Command::create_room(&RoomSettings { name: "New".into(), ..RoomSettings::default() }, vec![BO]));
    client.answer("create", "sent", json!({"conversation": 6, "number": 1, "id": 101}));
    assert_eq!(client.answers, []);
    client.answer("sync", "changes", json!({"cursor": 101, "conversations": [summary(json!({"conversation": 6}))]}));
    assert_eq!(client.answers, [Ok(Answer::Stored { conversation: 6, number: 1 })]);
    assert!(client.model.room(6).is_some() && client.model.outbox.is_empty());
}

#[test]
fn stale_sync_after_a_write_is_repeated_after_any_fresh_reply() {
    let mut client = Client::in_room(json!({}));
    client.command(Command::set_role(ROOM, vec![BO], Role::Member));
    client.answer("set_role", "done", json!({}));
    client.answer("sync", "changes", json!({"cursor": 100, "stale": true}));
    client.assert_quiet();
    // This reply ends the probes for a majority, which would have repeated the sync.
    client.command(Command::read(Request::Users(request::Users { pattern: "", skip: 0, limit: 1 })));
    client.answer("users", "users", json!({}));
    assert_matches!(client.answers[..], [Ok(Answer::People { .. })]);
    client.answer("sync", "changes", json!({"cursor": 101}));
    assert_eq!((client.answers.pop(), client.model.outbox.len()), (Some(Ok(Answer::Done)), 0));
}

#[test]
fn late_fresh_update_does_not_cancel_the_probe_of_a_node_without_a_leader() {
    let mut client = Client::in_room(json!({}));
    client.push(json!({"nodes": {"nodes": [{"name": "n1", "address": "localhost:1"}]}}));
    client.update(101, summary(json!({})));
    client.wait(crate::limits::MAJORITY_PROBE_MS);
    client.answer("sync", "changes", json!({"cursor": 101, "stale": true}));
    assert!(client.engine.why_leave().is_some());
}

#[test]
fn stored_message_in_a_gap_leaves_the_outbox() {
    let mut client = Client::in_room(json!({}));
    client.send("mine");
    client.answer("send", "sent", json!({"conversation": ROOM, "number": 1, "id": 101}));
    client.update(900, summary(json!({"last_number": 500, "unread": 100})));
    client.answer("history", "messages", page(&[1], false, 900));
    assert!(client.model.outbox.is_empty());
}

#[test]
fn removal_keeps_stored_and_refused_messages_readable() {
    let mut client = Client::in_room(json!({}));
    client.send("stored");
    client.send("refused");
    client.update(102, json!({"conversation": ROOM, "role": 2}));
    client.answer("send", "sent", json!({"conversation": ROOM, "number": 1, "id": 101}));
    client.answer("send", "error", json!({"code": Code::NotAllowed.number(), "text": "not a member"}));
    assert_eq!(&*client.room().messages[&1].text, "stored");
    let pending: Vec<_> = client.model.outgoing(ROOM).map(|it| (it.write.clone(), it.state.clone())).collect();
    let write = model::Write::send(Target::Conversation(ROOM), "refused".into());
    assert_eq!(
        pending,
        [(write, WriteState::Refused(Refusal { code: Code::NotAllowed, text: "not a member".into() }))]
    );
    client.answer("revisions", "revisions", json!({"cursor": 102}));
    client.command(history(0, 50));
    assert_matches!(client.answers.pop(), Some(Ok(Answer::Messages { messages, more: false, .. })) if messages.len() == 1);
    client.assert_quiet();
}

#[test]
fn copy_of_a_room_that_was_left_loses_what_is_deleted_there() {
    let mut client = Client::in_room(json!({}));
    for number in 1..=4 {
        client.push(json!({"message": message(number, 100 + number)}));
    }
    client.update(105, json!({"conversation": ROOM, "role": 2}));
    client.answer("revisions", "revisions", json!({"deleted": [deleted(4, 106)], "cursor": 106, "more": true}));
    let asked = client.answer("revisions", "revisions", json!({"cleared": 1, "edited": [3], "cursor": 110}));
    assert_eq!(asked, json!({"conversation": ROOM, "after": 106, "former": true}));
    assert_eq!((client.shown(), client.room().gaps().count()), (vec![2], 0));
    client.assert_quiet();

    let mut rejoined = client.model.clone();
    rejoined.apply(&Delta::Conversation(Summary {
        conversation: ROOM,
        role: Some(Role::Member),
        ..Summary::default()
    }));
    assert_eq!(Vec::from_iter(rejoined.conversations[&ROOM].gaps()), [(3, 3)], "the new text can be fetched");

    client.disconnect();
    client.connect();
    client.answer("sync", "changes", json!({"cursor": 120}));
    assert_eq!(client.answer("revisions", "revisions", json!({"gone": true, "cursor": 120}))["after"], 110);
    assert!(client.model.is_empty());
}

#[test]
fn history_of_a_room_that_was_left_waits_for_its_erasures() {
    let mut client = Client::in_room(json!({}));
    client.push(json!({"message": message(1, 101)}));
    client.push(json!({"message": message(2, 102)}));
    client.update(105, json!({"conversation": ROOM, "role": 2}));
    client.command(Command::History { conversation: ROOM, before: 0, limit: 10 });
    assert!(client.answers.is_empty());

    client.answer("revisions", "revisions", json!({"deleted": [deleted(2, 106)], "cursor": 106}));
    let [Ok(Answer::Messages { messages, .. })] = &client.answers[..] else { panic!("{:?}", client.answers) };
    assert_eq!(Vec::from_iter(messages.iter().map(|message| message.number)), [1]);
}

#[test]
fn comment_on_a_forward_that_is_cancelled_is_held() {
    let mut client = Client::in_room(json!({}));
    client.disconnect();
    let to = model::Target::Conversation(ROOM);
    let references = model::References {
        forwarding: Some(model::Forwarding::Comment { copies: 1 }),
        ..model::References::default()
    };
    client.command(Command::Write(model::Write::forward(to.clone(), (ROOM, 1), "secret".into())));
    client.command(Command::Write(model::Write::Send { to, text: "see this".into(), references }));

    let key = client.model.outgoing(ROOM).next().unwrap().key;
    client.command(Command::Discard { key });
    let states = Vec::from_iter(client.model.outgoing(ROOM).map(|it| it.state.clone()));
    assert_matches!(states[..], [model::WriteState::Refused(_)]);
}

#[test]
fn comment_on_a_forward_is_sent_only_after_it() {
    for is_refused in [false, true] {
        let mut client = Client::in_room(json!({}));
        let to = model::Target::Conversation(ROOM);
        let forwarding = Some(model::Forwarding::Comment { copies: 1 });
        let references = model::References { forwarding, ..model::References::default() };
        client.command(Command::Write(model::Write::forward(to.clone(), (ROOM, 1), "secret".into())));
        client.command(Command::Write(model::Write::Send { to, text: "see this".into(), references }));
        let states = |client: &Client| Vec::from_iter(client.model.outgoing(ROOM).map(|it| it.state.clone()));
        assert_eq!(states(&client), [model::WriteState::Sent, model::WriteState::Queued]);

        if is_refused {
            client.answer("forward", "error", json!({"code": Code::NoSuchMessage.number(), "text": "gone"}));
            assert!(matches!(states(&client)[..], [model::WriteState::Refused(_), model::WriteState::Refused(_)]));
            assert!(!serde_json::to_string(&client.model.outbox).unwrap().contains("secret"), "it was deleted");
        } else {
            client.answer("forward", "done", json!({}));
            assert_eq!(states(&client), [model::WriteState::Sent]);
        }
    }
}

#[test]
fn replaced_message_keeps_its_place() {
    let mut client = Client::in_room(json!({}));
    let write = |text: &str| model::Write::send(model::Target::Conversation(ROOM), text.into());
    client.disconnect();
    client.command(Command::Write(write("hasty")));
    client.command(Command::Write(write("second")));
    let key = *client.model.outbox.keys().next().unwrap();
    client.command(Command::Replace { key, write: write("first") });
    let queued = Vec::from_iter(client.model.outgoing(ROOM).map(|outgoing| outgoing.write.clone()));
    assert_eq!(queued, [write("first"), write("second")]);
}

#[test]
fn late_replies_do_not_bring_back_a_deleted_room() {
    let mut client = Client::in_room(json!({"last_number": 9, "unread": 9}));
    client.command(Command::MarkRead { conversation: ROOM, upto: 2 });
    client.send("mine");
    client.push(json!({"room": {"id": 102, "conversation": ROOM, "room": {"gone": true}}}));
    client.answer("history", "messages", page(&[9], true, 100));
    client.answer("mark", "done", json!({}));
    client.answer("send", "sent", json!({"conversation": ROOM, "number": 10, "id": 101}));
    client.update(103, json!({"conversation": 6, "role": 2}));
    assert!(client.model.is_empty());
}

#[test]
fn deleted_room_keeps_only_its_name_and_the_unsent_messages() {
    let mut client = Client::in_room(json!({"last_number": 9, "unread": 9}));
    client.push(json!({"message": message(10, 101)}));
    client.send("stored");
    client.send("refused");
    client.push(json!({"room": {"id": 103, "conversation": ROOM, "room": {"gone": true}}}));
    client.answer("history", "messages", page(&[9], true, 100));
    client.answer("send", "sent", json!({"conversation": ROOM, "number": 11, "id": 102}));
    client.answer("send", "error", json!({"code": Code::NoSuchConversation.number()}));
    let model = &client.model;
    assert_eq!((&*model.title(ROOM), model.may_post(ROOM)), ("Lab", Err(ReadOnly::Deleted)));
    assert_eq!((client.shown(), model.unread(ROOM)), (vec![], 0));
    let write = model::Write::send(Target::Conversation(ROOM), "refused".into());
    assert_eq!(Vec::from_iter(model.outgoing(ROOM).map(|it| &it.write)), [&write]);
}

#[test]
fn room_is_removed_only_after_leaving_and_with_no_message_in_flight() {
    let remove = |client: &mut Client| {
        client.command(Command::RemoveRoom { conversation: ROOM });
        client.answers.pop().unwrap().is_ok()
    };
    let mut client = Client::in_room(json!({}));
    client.push(json!({"message": message(1, 101)}));
    client.command(Command::Draft { conversation: ROOM, draft: "half".into() });
    assert!(!remove(&mut client));
    client.send("late");
    client.update(102, json!({"conversation": ROOM, "role": 2}));
    assert!(!remove(&mut client));
    client.answer("send", "error", json!({"code": Code::NotAllowed.number()}));
    assert!(remove(&mut client));
    client.update(103, json!({"conversation": ROOM, "role": 1}));
    assert!(client.model.is_empty());
}

#[test]
fn hash_covers_the_settings_except_the_size() {
    let mut client = Client::in_room(json!({}));
    let before = client.model.hash();
    client.push(json!({"room": {"id": 101, "conversation": ROOM, "room": {"name": "Lab", "size": 3}}}));
    assert_eq!((client.model.room(ROOM).unwrap().settings.size, client.model.hash()), (3, before));
    client.push(json!({"room": {"id": 102, "conversation": ROOM, "room": {"name": "Lab", "announce": true}}}));
    assert_ne!(client.model.hash(), before);
    assert_eq!(client.model.may_post(ROOM), Err(ReadOnly::AnnouncementsOnly));
}

#[test]
fn history_change_orphans_the_room_and_sends_nothing_to_its_old_id() {
    let mut client = Client::in_room(json!({}));
    client.push(json!({"message": {"id": 101, "conversation": ROOM, "number": 1, "notice": {"act": 3, "by": BO}}}));
    client.disconnect();
    client.send("secret");
    client.connect();
    let other = summary(json!({"room": {"name": "Other"}}));
    client.answer("sync", "changes", json!({"cursor": 7, "resync": true, "conversations": [other]}));
    client.assert_quiet();
    assert_matches!(client.answers[..], [Err(Failure::Refused(_))]);
    let (model, kept) = (&client.model, ORPHANED_ID_MIN + ROOM);
    assert_eq!((&*model.title(kept), &*model.title(ROOM)), ("Lab (kept here)", "Other"));
    assert_eq!(model.notice_text(&model.conversations[&kept].messages[&1]).unwrap(), "bo joined");
    assert_eq!((model.outgoing(kept).count(), model.outgoing(ROOM).count()), (1, 0));
}
