use std::assert_matches;
use std::fs;

use chat_state::features::PinMessage;
use chat_state::op::EncodedOp;
use chat_state::resolve::Chat;
use proptest::prelude::*;
use tempfile::TempDir;
use wire::replication::command::Outcome;
use wire::v2::room::{Role, Room};

use super::*;
use crate::query::timeline::Span;
use crate::testing::{Machine, START_MS, ops};

/// Three users, with a direct conversation between the first two, and a room with closed history.
struct World {
    directory: TempDir,
    machine: Machine,
    reader: StateReader,
    indexer: Indexer,
    users: [u64; 3],
    conversations: [u64; 2],
}

impl World {
    fn new() -> World {
        let (directory, mut machine, reader) = Machine::on_disk();
        let users = ["ann", "bob", "cat"].map(|name| machine.signup(name));
        let Outcome::Conversation { id: direct, .. } = machine.write(users[0], ops::open("bob")) else { panic!() };
        let room = machine.create_room(users[0], Room { name: "test", ..Room::default() }, &users[1..]);
        let indexer = Indexer::new(StateReader::open(&directory.path().join("state.db")).unwrap());
        World { directory, machine, reader, indexer, users, conversations: [direct, room] }
    }

    fn send(&mut self, text: &str) {
        self.machine.write(self.users[0], ops::send(Chat::Id(self.conversations[0]), text));
    }

    fn index(&self) {
        assert!(self.indexer.catch_up(|| true).unwrap());
    }

    /// All parts of a result.
    fn find(&self, user: u64, mut search: MessageSearch) -> Vec<Message> {
        let mut hits = Vec::new();
        loop {
            let found = self.reader.search_messages(user, &search).unwrap();
            hits.extend(found.messages);
            let Some(before) = found.before else { return hits };
            search.before = before;
        }
    }

    fn texts(&self, query: &str) -> Vec<String> {
        self.find(self.users[1], everywhere(query)).into_iter().map(|hit| hit.text).collect()
    }

    /// What a user finds by reading the history of all their conversations.
    fn scan(&self, user: u64, search: &MessageSearch) -> Vec<Message> {
        let history = |&id: &u64| self.reader.history(user, id, Span::After(0), 1000, u32::MAX).unwrap();
        let mut all: Vec<_> = self.conversations.iter().filter_map(history).flat_map(|page| page.messages).collect();
        all.retain(|message| {
            message.sender != 0
                && search.query.matches(&message.text)
                && search.conversation.is_none_or(|id| id == message.conversation)
                && search.sender.is_none_or(|id| id == message.sender)
                && search.times_ms.contains(&message.time_ms)
        });
        all.sort_by_key(|message| std::cmp::Reverse(message.id));
        all
    }

    fn index_has(&self, bytes: &[u8]) -> bool {
        let read = |name| fs::read(self.directory.path().join(name)).unwrap_or_default();
        ["search.db", "search.db-wal"].into_iter().any(|name| memchr::memmem::find(&read(name), bytes).is_some())
    }
}

fn everywhere(query: &str) -> MessageSearch {
    let (query, times_ms) = (Query::parse(query), 0..u64::MAX);
    MessageSearch {
        query,
        conversation: None,
        sender: None,
        times_ms,
        before: u64::MAX,
        count: 3,
        details: DetailFilter::default(),
        unjoined: false,
    }
}

#[test]
fn punctuation_operators_and_parts_of_words_are_found_with_and_without_the_index() {
    let mut world = World::new();
    let cases = [
        ("example.com", "see https://example.com/a"),
        ("POL-358", "fixed in POL-358."),
        ("don't", "I don’t know"),
        ("C++", "written in C++"),
        ("NOT", "it is NOT ready"),
        ("42", "room 42"),
        ("开会", "我们明天开会吧"),
        ("schiff", "Donaudampfschifffahrt"),
        ("\"", "a 5\" disk"),
        ("*", "2*3"),
        ("(", "sad :("),
        ("%", "100%"),
    ];
    cases.iter().for_each(|(_, text)| world.send(text));
    for _ in 0..2 {
        cases.iter().for_each(|(query, text)| assert_eq!(world.texts(query), [*text], "{query}"));
        world.index();
    }
}

#[test]
fn edit_is_found_by_its_new_text_before_and_after_the_index_has_it() {
    let mut world = World::new();
    world.send("foo test");
    world.index();
    world.machine.write(world.users[0], ops::edit(world.conversations[0], 1, "bar test", &[]));
    for _ in 0..2 {
        assert_eq!(["foo", "bar", "test"].map(|query| world.texts(query).len()), [0, 1, 1]);
        world.index();
    }
}

#[test]
fn index_saves_the_scan_and_progress_is_reported_without_it() {
    let mut world = World::new();
    world.send("needle");
    (0..20).for_each(|_| world.send("hay"));
    let first_part = |world: &World| world.reader.search_messages(world.users[1], &everywhere("needle")).unwrap();
    assert_matches!(first_part(&world), Found { indexing: 100, before: Some(_), .. });
    world.index();
    let found = first_part(&world);
    assert_eq!((found.messages.len(), found.before, found.indexing), (1, None, 0));
}

#[test]
fn reply_does_not_tell_whether_hidden_messages_match() {
    let mut world = World::new();
    let cat = world.users[2];
    for _ in 0..300 {
        world.machine.create_room(cat, Room { name: "mine", ..Room::default() }, &[]);
    }
    world.machine.write(cat, ops::send(Chat::Id(world.conversations[1]), "public"));
    (0..50).for_each(|_| world.send("secret"));
    world.index();
    let find = |query| world.reader.search_messages(cat, &everywhere(query)).unwrap();
    assert_eq!(find("secret"), find("absent"));
    assert_eq!((find("").messages.len(), find("").before), (1, None));
}

#[test]
fn text_that_folding_expands_counts_as_more_work() {
    let mut world = World::new();
    ["\u{fdfa}".repeat(4), "\u{fdfa}".repeat(4)].iter().for_each(|text| world.send(text));
    let found = world.reader.search_messages(world.users[1], &everywhere("")).unwrap();
    assert_eq!((found.messages.len(), found.before.is_some()), (1, true));
}

#[test]
fn damaged_index_hides_nothing_and_is_rebuilt() {
    let mut world = World::new();
    world.send("needle");
    let path = world.directory.path().join("search.db");
    for intact_bytes in [0, 100, 4096, 2 * 4096] {
        world.index();
        let mut bytes = fs::read(&path).unwrap();
        bytes[intact_bytes..].fill(0x55);
        fs::write(&path, bytes).unwrap();
        assert_eq!(world.texts("needle"), ["needle"], "{intact_bytes}");
    }
    world.index();
    assert!(Index::open_if_valid(&world.reader).unwrap().is_some());
}

#[test]
fn purge_erases_the_words_of_deleted_and_edited_messages_from_the_file() {
    let mut world = World::new();
    // FTS5 stores a token without the prefix that it shares with the previous one, so each begins with its own letter.
    ["code 471", "jqx", "zvw"].into_iter().for_each(|text| world.send(text));
    world.index();
    assert!([b"471", b"jqx", b"zvw"].iter().all(|token| world.index_has(*token)));
    world.machine.write(world.users[0], ops::delete(Chat::Id(world.conversations[0]), vec![1]));
    world.machine.write(world.users[0], ops::edit(world.conversations[0], 2, "other", &[]));
    world.indexer.purge().unwrap();
    assert_eq!([b"471", b"jqx", b"zvw"].map(|token| world.index_has(token)), [false, false, true]);
}

#[test]
fn many_deletions_are_purged_within_a_minute() {
    let mut world = World::new();
    (0..5).for_each(|_| world.send("jqx"));
    world.send("other");
    world.index();
    let mut schedule = indexer::Schedule::new(START_MS, world.machine.db.removed_texts());
    let mut delete_and_poll = |numbers, minute: u64| {
        world.machine.write(world.users[0], ops::delete(Chat::Id(world.conversations[0]), numbers));
        schedule.poll(&world.indexer, START_MS + minute * 60_000, |_| true).unwrap();
        count_candidates(&world, "jqx")
    };
    assert_eq!(
        [delete_and_poll(vec![1], 0), delete_and_poll(vec![2], 1), delete_and_poll(vec![3, 4, 5], 2)],
        [5, 5, 0]
    );
}

/// Number of rows of the index that pass `filter`, including those of deleted messages.
fn count_candidates(world: &World, filter: &str) -> usize {
    let index = Index::open_if_valid(&world.reader).unwrap().unwrap();
    let mut count = 0;
    let visit = |_| {
        count += 1;
        Ok(ControlFlow::Continue(()))
    };
    index.visit_candidates(filter, u64::MAX >> 1, visit).unwrap();
    count
}

#[test]
fn room_messages_count_as_removed_only_when_they_are_gone() {
    let mut world = World::new();
    (0..2).for_each(|_| world.send("jqx"));
    world.index();
    let mut schedule = indexer::Schedule::new(START_MS, world.machine.db.removed_texts());
    schedule.poll(&world.indexer, START_MS, |_| true).unwrap();
    world.machine.write(world.users[0], ops::delete(Chat::Id(world.conversations[0]), vec![1]));
    for _ in 0..9 {
        world.machine.write(world.users[0], ops::send(Chat::Id(world.conversations[1]), "other"));
    }
    let mut candidates_after = |world: &World, minute: u64| {
        schedule.poll(&world.indexer, START_MS + minute * 60_000, |_| true).unwrap();
        count_candidates(world, "jqx")
    };
    assert_eq!(candidates_after(&world, 1), 2);
    let changed = world.reader.count("SELECT changed FROM rooms", []).unwrap();
    let delete = ops::configure(world.conversations[1], Room { gone: true, changed, ..Room::default() });
    world.machine.write(world.users[0], delete);
    assert_eq!(candidates_after(&world, 2), 1);
}

/// Texts from few pieces, so that queries often match, also across the borders of words.
fn text(pieces_max: usize) -> impl Strategy<Value = String> {
    let piece = prop::sample::select(&["ab", "abc", "C", "4", "é", "ß", " ", " ", "-", "\"", "开", "👍", "test"][..]);
    prop::collection::vec(piece, 0..=pieces_max).prop_map(|pieces| pieces.concat())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn search_equals_a_scan_of_the_history(
        steps in prop::collection::vec((0..20_u8, 0..3_usize, 0..2_usize, 1..12_u64, text(8)), 1..60),
        searches in prop::collection::vec((text(3), 0..4_usize, 0..6_usize, 0..60_u64, 1..5_usize), 12),
    ) {
        let mut world = World::new();
        let (users, conversations) = (world.users, world.conversations);
        for (kind, user, conversation, number, text) in steps {
            let (user, id, text) = (users[user], conversations[conversation], format!("{text}."));
            let (by, op) = match kind {
                0 | 1 => { world.index(); continue }
                2 => { world.indexer.purge().unwrap(); continue }
                3 => (users[0], ops::set_role(conversations[1], &[user], [Role::Out, Role::Member][conversation])),
                4 => (user, ops::clear(id, number / 3)),
                5 | 6 => (user, ops::delete(Chat::Id(id), vec![number])),
                7..11 => (user, ops::edit(id, number, &text, &[])),
                _ => (user, ops::send(Chat::Id(id), &text)),
            };
            world.machine.write(by, op);
        }
        for (query, conversation, sender, seconds, count) in searches {
            let (conversation, sender) = (conversations.get(conversation).copied(), users.get(sender).copied());
            let times_ms = if seconds < 30 { START_MS + 1000 * seconds..START_MS + 2000 * seconds } else { 0..u64::MAX };
            let search = MessageSearch { conversation, sender, times_ms, count, ..everywhere(&query) };
            for user in users {
                prop_assert_eq!(world.find(user, search.clone()), world.scan(user, &search), "{:?}", query);
            }
        }
    }
}

#[test]
fn lists_page_across_conversations_and_omit_what_is_deleted_or_hidden() {
    let mut world = World::new();
    let [ann, bob, _] = world.users;
    for id in [world.conversations; 6].concat() {
        let (Outcome::Sent { number, .. } | Outcome::Posted { number, .. }) =
            world.machine.write(ann, ops::post(id, "text", 0, &[bob]))
        else {
            panic!()
        };
        world.machine.write(bob, EncodedOp::new(&PinMessage { conversation: id, number, pinned: true }));
    }
    for id in world.conversations {
        world.machine.write(ann, ops::delete(Chat::Id(id), vec![4]));
        world.machine.write(bob, ops::clear(id, 2));
    }
    let (visible, none) = (world.scan(bob, &everywhere("")), DetailFilter::default());
    world.send("neither pinned nor a mention");
    for details in [DetailFilter { pinned: true, ..none }, DetailFilter { mentioned: true, ..none }] {
        assert_eq!((world.find(bob, MessageSearch { details, ..everywhere("") }), 7), (visible.clone(), visible.len()));
    }
}

#[test]
fn preview_shows_only_what_joining_would() {
    let mut world = World::new();
    let [ann, bob, _] = world.users;
    for (public, history, is_banned, count) in
        [(true, true, false, 1), (false, true, false, 0), (true, false, false, 0), (true, true, true, 0)]
    {
        let room = world.machine.create_room(ann, Room { name: "room", public, history, ..Room::default() }, &[]);
        world.machine.write(ann, ops::send(Chat::Id(room), "text"));
        if is_banned {
            world.machine.write(ann, ops::set_role(room, &[bob], Role::Banned));
        }
        assert_eq!(
            world.find(bob, MessageSearch { conversation: Some(room), unjoined: true, ..everywhere("") }).len(),
            count
        );
    }
}
