//! Tests that a single sync, a chunked sync and live effects give a device the same data.

use std::assert_matches;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use chat_state::effect::{Applied, Audience, Effect, EffectKind, Listener};
use chat_state::records::Table;
use chat_state::resolve::Chat;
use proptest::prelude::*;
use tempfile::TempDir;
use wire::replication::command::{Command, Outcome};

use super::*;
use crate::machine::state::StateDb;
use crate::query::timeline::Span;
use crate::testing::{Machine, ops};

const USERS: u64 = 4;
const NAMES: [&str; USERS as usize] = ["ann", "bob", "cat", "dan"];
/// User id of the device's owner.
const ME: u64 = 1;
const TABLES: [Table; 2] = [Table::new("colours"), Table::new("sounds")];

#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct View {
    members: BTreeMap<u64, (u64, u64)>,
    last_number: u64,
    cleared: u64,
    messages: BTreeMap<u64, (u64, u64, String)>,
}

/// Data on a device.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct DeviceData {
    conversations: BTreeMap<u64, View>,
    people: BTreeMap<u64, (String, String, bool)>,
    account: Option<Profile>,
    records: BTreeMap<(String, u64), u64>,
    backlogs: BTreeSet<u64>,
    cursor: u64,
}

impl DeviceData {
    fn summary(&mut self, summary: &Summary) {
        let view = self.conversations.entry(summary.conversation).or_default();
        view.last_number = view.last_number.max(summary.last_number);
        view.cleared = view.cleared.max(summary.cleared);
        let cleared = view.cleared;
        view.messages.retain(|number, _| *number > cleared);
        for member in &summary.members {
            let receipts = view.members.entry(member.person.user).or_default();
            *receipts = (receipts.0.max(member.delivered), receipts.1.max(member.read));
        }
        summary.members.iter().for_each(|member| self.person(&member.person));
    }

    fn person(&mut self, person: &Person) {
        if person.user != ME {
            self.people.insert(person.user, (person.username.clone(), person.nickname.clone(), person.live));
        }
    }

    fn receipts(&mut self, conversation: u64, user: u64, delivered: u64, read: u64) {
        let view = self.conversations.get_mut(&conversation).expect("a conversation is sent before its receipts");
        let receipts = view.members.entry(user).or_default();
        *receipts = (receipts.0.max(delivered), receipts.1.max(read));
    }

    fn message(&mut self, conversation: u64, number: u64, stored: (u64, u64, String)) {
        let view = self.conversations.get_mut(&conversation).expect("a conversation is sent before its messages");
        view.last_number = view.last_number.max(number);
        if number > view.cleared {
            assert_eq!(view.messages.insert(number, stored), None, "a message is sent once");
        }
    }

    fn deleted(&mut self, conversation: u64, number: u64) {
        let view = self.conversations.get_mut(&conversation).expect("a conversation is sent before its deletions");
        view.last_number = view.last_number.max(number);
        view.messages.remove(&number);
    }

    fn record(&mut self, record: &Record) {
        self.records.insert((record.table.clone(), record.key), record.value);
    }

    fn chunk(&mut self, chunk: &SyncChunk) {
        for summary in &chunk.conversations {
            self.summary(summary);
        }
        for message in &chunk.messages {
            let stored = (message.id, message.sender, message.text.clone());
            self.message(message.conversation, message.number, stored);
        }
        for deletion in &chunk.deleted {
            self.deleted(deletion.conversation, deletion.number);
        }
        for receipts in &chunk.receipts {
            self.receipts(receipts.conversation, receipts.user, receipts.delivered, receipts.read);
        }
        for person in &chunk.people {
            self.person(person);
        }
        if let Some(account) = &chunk.account {
            self.account = Some(account.clone());
        }
        chunk.records.iter().for_each(|record| self.record(record));
        assert!(chunk.next.cursor >= self.cursor);
        self.cursor = chunk.next.cursor;
        self.backlogs = chunk.next.backlogs.clone();
    }

    fn effect(&mut self, reader: &StateReader, effect: &Effect) {
        if !effect.audience.contains(&ME) {
            return;
        }
        assert!(effect.id >= self.cursor, "ids never decrease");
        self.cursor = effect.id;
        match &effect.kind {
            EffectKind::Message(it) => {
                self.message(it.conversation, it.number, (effect.id, it.sender, it.text.clone()))
            }
            EffectKind::Deleted { conversation, number } => self.deleted(*conversation, *number),
            EffectKind::Receipts { conversation, user, delivered, read } => {
                self.receipts(*conversation, *user, *delivered, *read);
            }
            EffectKind::Cleared { conversation, user, upto } => {
                assert_eq!(*user, ME, "only the user's own view is sent");
                let view = self.conversations.get_mut(conversation).unwrap();
                view.cleared = view.cleared.max(*upto);
                view.messages.retain(|number, _| *number > *upto);
            }
            EffectKind::Conversation { conversation } => {
                self.summary(&reader.summary(ME, *conversation).unwrap().unwrap());
            }
            EffectKind::Person(person) if person.user == ME => {
                self.account = reader.profile(ME).unwrap().or(self.account.take())
            }
            EffectKind::Person(person) => self.person(person),
            EffectKind::Account { .. } => self.account = reader.profile(ME).unwrap(),
            EffectKind::Records { user } => {
                assert_eq!(*user, ME, "only the user's own records are sent");
                let changed = records::changed(&reader.connection, ME, effect.id - 1, 1).unwrap();
                self.record(&changed[0].1);
            }
            EffectKind::Revised { .. } => panic!("no step edits or reacts"),
            EffectKind::Room { .. } | EffectKind::Membership { .. } | EffectKind::RoomRead { .. } => {
                panic!("no step creates a room")
            }
            EffectKind::DeviceRevoked { .. }
            | EffectKind::TokenRetired { .. }
            | EffectKind::RoomFloor { .. }
            | EffectKind::Block { .. }
            | EffectKind::MembersChanged => {}
        }
    }

    /// Applies all chunks of a sync. `between` runs after each chunk but the last.
    fn sync(&mut self, reader: &StateReader, view_limit: u32, limits: &[usize], mut between: impl FnMut()) {
        let mut from = SyncFrom::cursor(self.cursor, view_limit);
        for limit in limits.iter().cycle() {
            let chunk = reader.snapshot(|reader| reader.sync(ME, &from, *limit, false)).unwrap();
            assert!(!chunk.resync);
            self.chunk(&chunk);
            from = chunk.next;
            if !chunk.more {
                return;
            }
            between();
        }
    }
}

/// One change of the state. Some steps name conversations or messages that do not exist.
#[derive(Debug, Clone)]
enum Step {
    Send(u64, u64),
    Delete(u64, u64, u64),
    Mark(u64, u64, u64, u64),
    MarkRead(u64, u64, u64),
    Clear(u64, u64, u64),
    Nickname(u64, String),
    ViewLimit(u64, u32),
    Open(u64, u64),
    /// Owner, index in [`TABLES`], key and value.
    Record(u64, usize, u64, u64),
    DeleteAccount,
}

fn steps(count: std::ops::Range<usize>) -> impl Strategy<Value = Vec<Step>> {
    let user = || prop_oneof![2 => Just(ME), 3 => 1..=USERS];
    let step = prop_oneof![
        12 => (user(), user()).prop_map(|(one, other)| Step::Send(one, other)),
        3 => (user(), 1..7u64, 1..9u64).prop_map(|(user, at, number)| Step::Delete(user, at, number)),
        3 => (user(), 1..7u64, 0..9u64, 0..9u64).prop_map(|(user, at, one, other)| Step::Mark(user, at, one, other)),
        2 => (user(), 1..7u64, 1..9u64).prop_map(|(user, at, upto)| Step::MarkRead(user, at, upto)),
        1 => (user(), 1..7u64, 1..9u64).prop_map(|(user, at, upto)| Step::Clear(user, at, upto)),
        1 => (user(), "[a-z]{1,3}").prop_map(|(user, nickname)| Step::Nickname(user, nickname)),
        1 => (user(), 1..9u32).prop_map(|(user, limit)| Step::ViewLimit(user, limit)),
        1 => (user(), user()).prop_map(|(one, other)| Step::Open(one, other)),
        4 => (user(), 0..2usize, 0..3u64, 0..3u64).prop_map(|(user, at, key, to)| Step::Record(user, at, key, to)),
        1 => Just(Step::DeleteAccount),
    ];
    prop::collection::vec(step, count)
}

struct Fixture {
    machine: Machine,
    reader: StateReader,
    effects: Arc<Mutex<Vec<Effect>>>,
    directory: TempDir,
}

impl Fixture {
    /// Signs up all users, and applies `steps`.
    fn after(steps: &[Step]) -> Fixture {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        let mut db = StateDb::open(&path).unwrap();
        let effects: Arc<Mutex<Vec<Effect>>> = Arc::default();
        let audience = Audience::default();
        (1..=USERS).for_each(|user| audience.enter(user));
        let sink = Arc::clone(&effects);
        let notify = Box::new(move |applied| match applied {
            Applied::Effects(effects) => sink.lock().unwrap().extend(effects),
            other => panic!("{other:?}"),
        });
        db.set_listener(Listener { audience, notify });
        let mut machine = Machine::on(db);
        for name in NAMES {
            machine.signup(name);
        }
        // This is the first change. Without any, a device that has everything looks like one that has nothing.
        machine.write(2, ops::view_limit(7));
        let mut fixture = Fixture { machine, reader: StateReader::open(&path).unwrap(), effects, directory };
        steps.iter().for_each(|step| fixture.step(step));
        fixture
    }

    fn step(&mut self, step: &Step) {
        let name = |user: u64| NAMES[user as usize - 1];
        let (user, op) = match *step {
            Step::Send(user, other) => (user, ops::send_to(name(other), name(user))),
            Step::Delete(user, at, number) => (user, ops::delete(Chat::Id(at), vec![number])),
            Step::Mark(user, conversation, delivered, read) => (user, ops::mark(conversation, delivered, read)),
            Step::MarkRead(user, conversation, upto) => (user, ops::mark(conversation, upto, upto)),
            Step::Clear(user, conversation, upto) => (user, ops::clear(conversation, upto)),
            Step::Nickname(user, ref nickname) => (user, ops::nickname(nickname)),
            Step::ViewLimit(user, limit) => (user, ops::view_limit(limit)),
            Step::Open(user, other) => (user, ops::open(name(other))),
            Step::Record(user, table, key, value) => {
                return self.machine.db.put_record(TABLES[table], user, key, value);
            }
            Step::DeleteAccount => (USERS, ops::delete_account()),
        };
        self.machine.write(user, op);
    }

    fn effects(&self) -> Vec<Effect> {
        std::mem::take(&mut *self.effects.lock().unwrap())
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn single_sync_chunked_sync_and_live_effects_agree(
        before in steps(0..40), after in steps(0..40), limits in prop::collection::vec(1..9usize, 1..4),
    ) {
        let mut fixture = Fixture::after(&before);
        let mut at_once = DeviceData::default();
        at_once.sync(&fixture.reader, u32::MAX, &[usize::MAX], || panic!("it fits one chunk"));
        let mut in_chunks = DeviceData::default();
        in_chunks.sync(&fixture.reader, u32::MAX, &limits, || {});
        prop_assert_eq!(&at_once, &in_chunks, "first sync");

        let mut live = at_once.clone();
        fixture.effects();
        for step in &after {
            fixture.step(step);
            // As in a session, each effect is applied before the next transaction.
            fixture.effects().iter().for_each(|effect| live.effect(&fixture.reader, effect));
        }
        at_once.sync(&fixture.reader, u32::MAX, &[usize::MAX], || panic!("it fits one chunk"));
        in_chunks.sync(&fixture.reader, u32::MAX, &limits, || {});
        prop_assert_eq!(&at_once, &in_chunks);
        live.cursor = at_once.cursor;
        prop_assert_eq!(&at_once, &live);
    }

    #[test]
    fn sync_with_concurrent_writes_loses_and_duplicates_nothing(
        before in steps(0..40), between in steps(1..20), limits in prop::collection::vec(1..4usize, 1..4),
    ) {
        let mut fixture = Fixture::after(&before);
        let mut live = DeviceData::default();
        live.sync(&fixture.reader, u32::MAX, &[usize::MAX], || panic!("it fits one chunk"));
        fixture.effects();

        let reader = StateReader::open(&fixture.directory.path().join("state.db")).unwrap();
        let mut in_chunks = DeviceData::default();
        let mut coming = between.iter();
        in_chunks.sync(&reader, u32::MAX, &limits, || coming.next().into_iter().for_each(|step| fixture.step(step)));
        in_chunks.sync(&reader, u32::MAX, &limits, || {});
        // Messages that were read during the first sync are in the live effects, but not in the sync.
        for effect in fixture.effects() {
            live.effect(&reader, &effect);
        }
        for (conversation, view) in &live.conversations {
            let synced = &in_chunks.conversations[conversation];
            prop_assert_eq!(&view.members, &synced.members);
            prop_assert_eq!((view.cleared, view.last_number), (synced.cleared, synced.last_number));
            let read = view.members[&ME].1;
            let open = |view: &View| {
                let unread = view.messages.iter().filter(|(number, (_, sender, _))| **number > read && *sender != ME);
                unread.map(|(number, _)| *number).collect::<Vec<_>>()
            };
            prop_assert_eq!(open(view), open(synced));
        }
        prop_assert_eq!(live.people, in_chunks.people);
        prop_assert_eq!(live.account, in_chunks.account);
        prop_assert_eq!(live.records, in_chunks.records);
    }

    #[test]
    fn view_limit_applies_across_all_chunks(
        before in steps(20..80), view_limit in 0..12u32, limits in prop::collection::vec(1..9usize, 1..4),
    ) {
        let fixture = Fixture::after(&before);
        let reader = &fixture.reader;
        let mut at_once = DeviceData::default();
        at_once.sync(reader, view_limit, &[usize::MAX], || panic!("it fits one chunk"));
        let mut in_chunks = DeviceData::default();
        in_chunks.sync(reader, view_limit, &limits, || {});
        prop_assert_eq!(&at_once, &in_chunks);

        let others = |view: &View| view.messages.values().filter(|(_, sender, _)| *sender != ME).count() as u64;
        let handed: u64 = at_once.conversations.values().map(others).sum();
        let total = reader.unread_total(ME).unwrap();
        prop_assert_eq!(handed, total.min(u64::from(view_limit)), "an initial sync delivers only unread messages");
        for (conversation, view) in &mut at_once.conversations {
            let unread = reader.summary(ME, *conversation).unwrap().unwrap().unread;
            prop_assert_eq!(at_once.backlogs.contains(conversation), others(view) < unread);
            // The missing messages come with `next`, in as many steps as it takes.
            let mut after = view.messages.keys().next_back().copied().unwrap_or(0);
            let read = view.members[&ME].1;
            after = after.max(read);
            let mut seen = others(view);
            while seen < unread {
                let handed = reader.next(ME, *conversation, after, 500, 2).unwrap().unwrap();
                let new = handed.messages.iter().filter(|message| message.sender != ME).count() as u64;
                prop_assert!((1..=2).contains(&new));
                seen += new;
                prop_assert_eq!(handed.unread, unread - seen);
                after = handed.messages.last().unwrap().number;
            }
        }
    }
}

#[test]
fn cursor_from_another_history_triggers_a_resync() {
    let fixture = Fixture::after(&[Step::Send(2, ME)]);
    let chunk = fixture.reader.sync(ME, &SyncFrom::cursor(1000, 9), 100, false).unwrap();
    assert!(chunk.resync && !chunk.more);
    assert_eq!((chunk.conversations.len(), chunk.messages.len(), chunk.next.cursor), (1, 1, 3));
    assert!(!fixture.reader.sync(ME, &SyncFrom::cursor(3, 9), 100, false).unwrap().resync);
    // A state that may be old may end before the cursor. Its answer is empty, and the cursor stays.
    let from = SyncFrom::cursor(4, 9);
    let chunk = fixture.reader.sync(ME, &from, 100, true).unwrap();
    assert!(!chunk.resync && !chunk.more && chunk.conversations.is_empty() && chunk.messages.is_empty());
    assert_eq!(chunk.next, from);
}

#[test]
fn settings_of_other_users_are_not_synced() {
    let mut fixture = Fixture::after(&[Step::Send(2, ME)]);
    let mut from = SyncFrom::cursor(0, 9);
    let mut people = |fixture: &Fixture| {
        let chunk = fixture.reader.sync(ME, &from, 100, false).unwrap();
        from = chunk.next;
        chunk.people.len()
    };
    people(&fixture);
    fixture.step(&Step::ViewLimit(2, 9));
    assert_eq!(people(&fixture), 0);
    fixture.step(&Step::Nickname(2, "Bobby".into()));
    assert_eq!(people(&fixture), 1);
}

#[test]
fn records_sync_in_change_order_and_count_against_the_limit() {
    // The fixture has used change number 1. The last step deletes the first record.
    let fixture = Fixture::after(&[
        Step::Record(ME, 0, 7, 1),
        Step::Record(ME, 1, 7, 2),
        Step::Record(2, 0, 7, 3),
        Step::ViewLimit(ME, 9),
        Step::Record(ME, 0, 8, 4),
        Step::Record(ME, 0, 7, 0),
    ]);
    let record = |table: &str, key, value| Record { table: table.into(), key, value };
    let all = [record("sounds", 7, 2), record("colours", 8, 4), record("colours", 7, 0)];
    let sync = |from: &SyncFrom, limit| fixture.reader.sync(ME, from, limit, false).unwrap();

    let first = sync(&SyncFrom::cursor(1, 9), 2);
    assert_eq!((&first.records[..], first.next.cursor, first.more), (&all[..1], 5, true));
    let second = sync(&first.next, 2);
    assert_eq!((&second.records[..], second.next.cursor, second.more), (&all[1..], 7, false));
    assert!(sync(&second.next, 2).records.is_empty());

    assert_eq!(sync(&SyncFrom::cursor(0, 9), 100).records, all);
    let other_history = sync(&SyncFrom::cursor(1000, 9), 100);
    assert!(other_history.resync);
    assert_eq!(other_history.records, all);
}

#[test]
fn cursor_in_a_skipped_range_triggers_a_resync() {
    let mut fixture = Fixture::after(&[Step::Send(2, ME)]);
    let resync =
        |fixture: &Fixture, cursor| fixture.reader.sync(ME, &SyncFrom::cursor(cursor, 9), 100, false).unwrap().resync;
    assert_eq!(fixture.machine.apply(Command::SkipNumbers { gap_id: [0; 16] }), Outcome::Done);
    let chunk = fixture.reader.sync(ME, &SyncFrom::cursor(3, 9), 100, false).unwrap();
    assert!(!chunk.resync && !chunk.more);
    // A device that has everything now has a valid cursor, before the next change and after it.
    assert!(!resync(&fixture, chunk.next.cursor));
    fixture.step(&Step::Send(2, ME));
    assert!(!resync(&fixture, chunk.next.cursor) && !resync(&fixture, chunk.next.cursor + 1));
    assert!(resync(&fixture, 4) && resync(&fixture, chunk.next.cursor - 1));
}

#[test]
fn chunk_fits_in_one_reply() {
    let mut fixture = Fixture::after(&[]);
    let text = "x".repeat(40 << 10);
    for _ in 0..10 {
        let sent = fixture.machine.write(2, ops::send_to(NAMES[0], &text));
        assert_matches!(sent, Outcome::Sent { .. });
    }
    let mut from = SyncFrom::cursor(0, 100);
    let mut sizes = Vec::new();
    loop {
        let chunk = fixture.reader.sync(ME, &from, 100, false).unwrap();
        sizes.push(chunk.messages.len());
        from = chunk.next;
        if !chunk.more {
            break;
        }
    }
    assert_eq!(sizes, [4, 4, 2]);
    let handed = fixture.reader.history(ME, 1, Span::Before(u64::MAX), 100, 100).unwrap().unwrap();
    assert_eq!((handed.messages.len(), handed.more, handed.messages[0].number), (4, true, 10));
}

#[test]
fn history_respects_the_unread_limit_and_the_cleared_view() {
    let mut fixture = Fixture::after(&[
        Step::Send(2, ME),
        Step::Send(ME, 2),
        Step::Send(2, ME),
        Step::Send(2, ME),
        Step::Send(ME, 2),
    ]);
    let numbers = |span, unread_max| {
        let handed = fixture.reader.history(ME, 1, span, 10, unread_max).unwrap().unwrap();
        (handed.messages.iter().map(|message| message.number).collect::<Vec<_>>(), handed.more, handed.unread)
    };
    assert_eq!(numbers(Span::After(0), 2), (vec![1, 2, 3], true, 1));
    assert_eq!(numbers(Span::Before(5), 1), (vec![4], true, 2));
    assert_eq!(numbers(Span::Before(u64::MAX), 9), (vec![5, 4, 3, 2, 1], false, 0));
    fixture.step(&Step::Clear(ME, 1, 3));
    let handed = fixture.reader.history(ME, 1, Span::After(0), 10, 0).unwrap().unwrap();
    assert_eq!((handed.messages.len(), handed.more, handed.unread, handed.last_number), (0, true, 1, 5));
    assert_eq!(handed.change, 9, "a limit, the conversation, five messages, a receipt and a view");
    assert_eq!(fixture.reader.history(3, 1, Span::After(0), 10, 0).unwrap(), None, "not hers");
    assert_eq!(fixture.reader.next(3, 1, 0, 500, 9).unwrap(), None);
    let summary = fixture.reader.summary(ME, 1).unwrap().unwrap();
    assert_eq!((summary.unread, summary.cleared, summary.newest.unwrap().number), (1, 3, 5));
    assert_eq!(fixture.reader.summary(3, 1).unwrap(), None);
}

#[test]
fn conversations_are_sorted_by_newest_message_with_empty_ones_last() {
    let fixture = Fixture::after(&[
        Step::Open(ME, 3),
        Step::Send(ME, 2),
        Step::Send(ME, ME),
        Step::Send(2, ME),
        Step::Open(ME, 4),
    ]);
    let ids = |skip, count| {
        let (summaries, more) = fixture.reader.summaries(ME, skip, count, false).unwrap();
        (summaries.iter().map(|summary| summary.conversation).collect::<Vec<_>>(), more)
    };
    assert_eq!(ids(0, 10), (vec![2, 3, 4, 1], false));
    assert_eq!(ids(1, 2), (vec![3, 4], true));
    assert_eq!(ids(9, 2), (vec![], false));
    let (summaries, _) = fixture.reader.summaries(ME, 0, 10, false).unwrap();
    assert_eq!(summaries[0].newest.as_ref().unwrap().number, 2);
    assert_eq!(summaries[1].members.len(), 1, "a notebook");
    assert_eq!(fixture.reader.unread_total(ME).unwrap(), 1);
}
