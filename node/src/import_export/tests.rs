//! An export is lossless: after importing it, every user sees what they saw before.

use std::collections::BTreeSet;
use std::path::PathBuf;

use chat_state::features::{Administer, BeginFile, Import, PostWebhook, PostWebhookWithMentions};
use chat_state::message::Details;
use chat_state::op::{EncodedOp, Prepare};
use chat_state::resolve::Chat;
use chat_state::state::Lookup as _;
use data_encoding::HEXLOWER;
use node_storage::machine::state::StateDb;
use node_storage::query::StateReader;
use node_storage::query::sync::{RoomSync, SyncFrom};
use node_storage::query::timeline::{HistoryPage, Span};
use node_storage::testing::{Machine, anonymous, as_operator, ops};
use proptest::prelude::*;
use wire::replication::command::{Command, Outcome};
use wire::replication::entry::{Member, Membership, Payload};
use wire::replication::op::{OPS, tag_of};
use wire::v2::admin::Setting;
use wire::v2::file::{Attachment, Blob, Playback};
use wire::v2::request::{AnswerAlarm, Board, EndAlarm, QuietHours, RaiseAlarm, Report, SetAlarms, SetMeetingUrl};
use wire::v2::request::{
    Block, Bot, Forward, Hide, MarkUnread, Notify, Pin, PinMessage, Send, SetPicture, SetPolicy, SetStatus, Webhook,
};
use wire::v2::room::{Role, Room};

use super::dataset::Dataset;
use super::plan::{DatasetKeys, Plan};
use super::testing::empty_state;
use super::{export, readers};

const NAMES: [&str; 4] = ["ann", "bob", "cat", "dan"];

/// Ops that concern the servers, or whose state an export omits: devices, invitations, unsent files and the keys of
/// alerts.
const NOT_DRAWN: &str =
    "reauthenticate signup register set_up import void login login_legacy add_device resume revoke bind_address \
    password rehash reset invite accept upload discard forget_files
    set_push sign_in login_link reset_second_factor external restore_access count_attempt accept_attempt
    follow_source reserve_for_directory claim_reservation provider_sign_in
    checkpoint_date confirm_date request_backup download_backup record_replacement
    alarm_with_key post_webhook_alert note_unreachable erase_roll_call";

/// A write of any kind that changes what users see. Many are refused, which does no harm.
fn draw([kind, conversation, number, other, bits]: [u64; 5], changed: u64) -> EncodedOp {
    let ([a, b, c, d], text, seq) = ([0, 1, 2, 3].map(|bit| bits >> bit & 1 == 1), &format!("text{bits}"), 0);
    let room = Room { name: text, topic: text, public: a, history: b, announce: c && d, changed, ..Room::default() };
    let (digest, prepare) = ([other as u8; 32], |request: &dyn Prepare| request.prepare().unwrap());
    match kind {
        0 => ops::open(NAMES[other as usize - 1]),
        1 => ops::create(room, &[other]),
        2 => ops::configure(conversation, Room { archived: bits < 30, gone: bits < 10, ..room }),
        3 | 4 => ops::set_role(conversation, &[other], Role::from_number(1 + bits % 5).unwrap()),
        5 | 6 => ops::edit(conversation, number, text, &[bits % 5]),
        7 | 8 => ops::delete(Chat::Id(conversation), vec![number]),
        9 => ops::mark(conversation, number + bits % 2, number),
        10 => ops::clear(conversation, number),
        12 if d && a => prepare(&SetAlarms { conversation, mode: bits % 3, silent: b, seq }),
        14 if d && a => prepare(&RaiseAlarm { conversation, text, drill: b, key: "", seq }),
        15 if d && a => prepare(&EndAlarm { conversation, number, seq }),
        11 if c => prepare(&SetStatus { status: text, seq }),
        12 if c => prepare(&Hide { conversation, on: a || b, seq }),
        11 => ops::nickname(text),
        12 => ops::view_limit(50 + bits as u32),
        13 if c => prepare(&MarkUnread { conversation, on: a || b, number: number * u64::from(b), seq }),
        13 => prepare(&Pin { conversation, pinned: a || b, seq }),
        14 => prepare(&Notify { conversation, notify: bits % 3, until_ms: bits, seq }),
        15 => prepare(&Block { user: other, on: a, seq }),
        16 if d && a => prepare(&SetMeetingUrl { url: if b { "" } else { "https://example.org/{id}" }, seq }),
        16 if d => prepare(&SetPolicy { key: Setting::Calls.number(), value: b.into(), conversation: 0, seq }),
        16 if b => {
            prepare(&wire::v2::request::Rename { user: if a { other } else { 0 }, username: text, name: text, seq })
        }
        16 if a => prepare(&SetPolicy { key: Setting::MessageDays.number(), value: bits, conversation, seq }),
        16 => prepare(&SetPolicy { key: Setting::FileQuotaMb.number(), value: bits, conversation: 0, seq }),
        17 => prepare(&Webhook { conversation, nickname: text, digest: &HEXLOWER.encode(&digest), seq }),
        18 if b => EncodedOp::new(&PostWebhookWithMentions {
            post: PostWebhook { digest, key: None, text, mentions_all: a },
            people: vec![other],
        }),
        18 => EncodedOp::new(&PostWebhook { digest, key: None, text, mentions_all: a }),
        19 if bits < 30 => ops::delete_account(),
        19 if a => EncodedOp::new(&Administer::SetSuspended { user: other, suspended: b }),
        19 => prepare(&Bot { username: text, digest: &HEXLOWER.encode(&digest), ..Bot::default() }),
        20 | 21 => {
            let [content, preview] = [1, 2].map(|key| Blob { key, size: key, ..Blob::default() });
            let files = vec![Attachment {
                name: text,
                media_type: "a/b",
                content,
                preview: a.then_some(preview),
                width: 3,
                height: 4,
                description: if b { text } else { "" },
                playback: c.then_some(Playback { duration_ms: 5, waveform: "0f", ..Playback::default() }),
            }];
            prepare(&Send { conversation, text, files, ..Send::default() })
        }
        22 => prepare(&PinMessage { conversation, number, pinned: a || b, seq }),
        23 => prepare(&Forward { conversation: other - 1, user: other, source: conversation, number, seq }),
        24 => {
            let jpeg = &data_encoding::BASE64.encode(text.as_bytes());
            prepare(&SetPicture { conversation: if a { conversation } else { 0 }, user: 0, jpeg, seq })
        }
        25..30 => ops::react(conversation, number, if a { "👍" } else { "🎉" }, b || c),
        40 => prepare(&QuietHours { start: bits, end: other, offset: 60, zone: text, seq }),
        41 if a => prepare(&Report {
            conversation: if b { conversation } else { 0 },
            user: other,
            reason: text,
            ..Report::default()
        }),
        41 => prepare(&Report { conversation, number, reason: text, ..Report::default() }),
        42 => prepare(&Board {
            username: text,
            device: 1000 + bits,
            digest: &HEXLOWER.encode(&digest),
            ..Board::default()
        }),
        43 => prepare(&AnswerAlarm { conversation, number, answer: 1 + bits % 3, ..AnswerAlarm::default() }),
        _ => ops::post(conversation, text, if a { number } else { 0 }, &[bits % 5][..b.into()]),
    }
}

fn apply(machine: &mut Machine, reader: &StateReader, steps: Vec<(u64, [u64; 5])>) {
    let alone = Membership { configs: vec![vec![1]], nodes: vec![Member { id: 1, ..Member::default() }] };
    machine.payload(Payload::Membership(alone)).unwrap();
    for user in NAMES.map(|name| machine.signup(name)) {
        for key in [1, 2] {
            machine.write(user, EncodedOp::new(&BeginFile { key, size: key, sha256: [(2 * user + key) as u8; 32] }));
            machine
                .apply(Command::FileStored { file: reader.upload(user, key).unwrap().unwrap().id, holders: vec![1] });
        }
    }
    machine.apply(as_operator(EncodedOp::new(&Administer::SetAdmin { user: 1, admin: true })));
    machine.create_room(1, Room { name: "lab", ..Room::default() }, &[2, 3]);
    machine.write(1, ops::open("bob"));
    for (user, step) in steps {
        let room = reader.summary(user, step[1]).unwrap().and_then(|summary| summary.room);
        let op = draw(step, room.map_or(0, |room| room.changed));
        if [tag_of("post_webhook"), tag_of("post_webhook_with_mentions")].contains(&op.raw().tag) {
            machine.apply(anonymous(op));
        } else {
            machine.write(user, op);
        }
    }
}

/// What a user sees, as the queries of clients return it. Only ids and numbers are replaced, so a new field is compared.
fn view(reader: &StateReader, user: u64) -> impl PartialEq + std::fmt::Debug + use<> {
    let from = SyncFrom { rooms: RoomSync::Summaries, ..SyncFrom::cursor(0, 1000) };
    let synced = reader.sync(user, &from, 1000, false).unwrap();
    assert!(!synced.more);
    let records = |is_wanted: &dyn Fn(bool, u64) -> bool| {
        // Rate limits and cooldowns are over long before an import. Where a mark begins is a message number, which the
        // comparison of the two exports covers.
        let is_compared = |table: &str| {
            !table.starts_with("alarm_") && ![MarkUnread::FROM_TABLE, "nickname_corrected"].contains(&table)
        };
        let exported = synced.records.iter().filter(|it| is_compared(&it.table));
        let wanted = exported.filter(|it| it.value != 0 && is_wanted(it.table == Block::TABLE, it.key));
        BTreeSet::from_iter(
            wanted.map(|it| format!("{} {}", it.table, if it.table == Block::TABLE { it.key } else { it.value })),
        )
    };
    let has_blocks = !records(&|is_block, _| is_block).is_empty();
    let mut conversations = Vec::new();
    for id in BTreeSet::from_iter(synced.conversations.iter().map(|summary| summary.conversation)) {
        let Some(HistoryPage { mut messages, .. }) = reader.history(user, id, Span::After(0), 1000, 1000).unwrap()
        else {
            continue;
        };
        let mut summary = reader.summary(user, id).unwrap().unwrap();
        let numbers = Vec::from_iter(messages.iter().map(|message| message.number));
        let position = |number: &mut u64| *number = numbers.partition_point(|seen| seen <= number) as u64;
        for message in messages.iter_mut().chain(&mut summary.newest) {
            [message.id, message.conversation, message.number, message.device, message.seq, message.details.changed] =
                [0; 6];
            let Details { references, thread, .. } = &mut message.details;
            // An export lets a reply to a deleted reply answer the first message, so that it stays in its thread.
            if *thread != 0 && !numbers.contains(&references.reply_to) {
                references.reply_to = std::mem::take(thread);
            }
            for above in [&mut references.reply_to, thread] {
                match above {
                    above if *above == 0 || numbers.contains(above) => position(above),
                    deleted => *deleted = u64::MAX,
                }
            }
            for blob in
                references.files.iter_mut().flat_map(|file| [&mut file.content].into_iter().chain(&mut file.preview))
            {
                blob.file = reader.file(blob.file).unwrap().unwrap().sha256[0].into();
            }
        }
        [summary.conversation, summary.last_number, summary.cleared, summary.revised] = [0; 4];
        let people = summary.members.iter_mut().map(|member| &mut member.person.picture);
        for id in people.chain(summary.room.iter_mut().map(|room| &mut room.picture)) {
            *id = reader.picture(user, *id).unwrap().into_iter().flatten().map(u64::from).sum();
        }
        let receipts = summary.members.iter_mut().flat_map(|member| [&mut member.read, &mut member.delivered]);
        receipts.chain(&mut summary.mentions).for_each(position);
        if let Some(room) = &mut summary.room {
            room.changed = 0;
            // What stands for a hidden name depends on ids, and on the order of changes.
            if has_blocks {
                room.name.clear();
                room.search.clear();
            }
            if let Some(alarm) = &mut room.alarms.latest {
                position(&mut alarm.number);
                alarm.id = 0;
            }
            position(&mut room.alarms.incident.first);
            room.history_from.iter_mut().for_each(position);
        }
        conversations.push((summary, messages, records(&|is_block, key| !is_block && key == id)));
    }
    let settings = Setting::ALL.map(|setting| reader.setting(setting).unwrap());
    let policy = (settings, reader.organisation().unwrap(), reader.meeting_url().unwrap());
    let webhook = reader.webhook(&[user as u8; 32]).unwrap().map(|webhook| (webhook.user, webhook.by));
    (
        format!(
            "{:?}",
            (
                &synced.account,
                reader.user(user).unwrap(),
                records(&|is_block, key| is_block || key == 0),
                policy,
                webhook
            )
        ),
        conversations,
    )
}

fn exported(reader: &StateReader) -> String {
    let mut bytes = Vec::new();
    export::write(reader, &mut bytes, || Ok(())).unwrap();
    String::from_utf8(bytes).unwrap()
}

fn import(machine: &mut Machine, export: &str, now_ms: u64) -> Dataset {
    let data = readers::samira::read(export.as_bytes(), now_ms).unwrap();
    let keys = DatasetKeys::of(&data);
    let items = Plan::new(&data, &keys).items(0).collect();
    assert_eq!(
        machine.apply(as_operator(EncodedOp::new(&Import { digest: [0; 32], position: 0, items }))),
        Outcome::Done
    );
    data
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]
    #[test]
    fn every_user_sees_the_same_after_export_and_import(
        steps in prop::collection::vec((1..=4_u64, [0..44_u64, 1..4, 1..8, 1..5, 0..256]), 0..300),
    ) {
        let directory = tempfile::tempdir().unwrap();
        let open = |path: PathBuf| (Machine::on(StateDb::open(&path).unwrap()), StateReader::open(&path).unwrap());
        let [(mut old, before), (mut new, after)] = ["old", "new"].map(|name| open(directory.path().join(name)));
        apply(&mut old, &before, steps);
        let data = import(&mut new, &exported(&before), old.time_ms());
        for user in (1..=data.people.len() as u64).filter(|&user| before.user(user).unwrap().unwrap().live) {
            assert_eq!(view(&before, user), view(&after, user));
        }
        for user in 1..=data.people.len() as u64 {
            assert_eq!(before.person(user).unwrap().unwrap().creator, after.person(user).unwrap().unwrap().creator);
        }
        assert_eq!(exported(&before), exported(&after));
    }
}

#[test]
fn roll_calls_and_reports_outlive_their_messages_and_rooms() {
    let (_old_directory, mut old, before) = empty_state();
    apply(&mut old, &before, Vec::new());
    let write = |machine: &mut Machine, user, request: &dyn Prepare| {
        let outcome = machine.write(user, request.prepare().unwrap());
        assert!(!matches!(outcome, Outcome::Refused(_)), "{outcome:?}");
    };
    let last = |room| before.summary(1, room).unwrap().unwrap().last_number;
    write(&mut old, 1, &SetAlarms { conversation: 1, mode: 1, silent: false, seq: 0 });
    let mut numbers = Vec::new();
    for text in ["fire", "flood"] {
        write(&mut old, 1, &RaiseAlarm { conversation: 1, text, drill: false, key: "", seq: 0 });
        let number = last(1);
        write(&mut old, 2, &AnswerAlarm { conversation: 1, number, answer: 2, ..AnswerAlarm::default() });
        write(&mut old, 1, &EndAlarm { conversation: 1, number, seq: 0 });
        numbers.push(number);
    }
    old.write(1, ops::delete(Chat::Id(1), vec![numbers[0]]));

    let doomed = old.create_room(2, Room { name: "doomed", ..Room::default() }, &[1, 3]);
    old.write(2, ops::post(doomed, "abuse", 0, &[]));
    write(&mut old, 2, &SetPicture { conversation: 0, user: 0, jpeg: "YWJj", seq: 0 });
    write(&mut old, 3, &Report { conversation: doomed, number: last(doomed), ..Report::default() });
    write(&mut old, 3, &Report { user: 2, ..Report::default() });
    let changed = before.summary(2, doomed).unwrap().unwrap().room.unwrap().changed;
    old.write(2, ops::configure(doomed, Room { name: "doomed", gone: true, changed, ..Room::default() }));

    let (_new_directory, mut new, after) = empty_state();
    import(&mut new, &exported(&before), old.time_ms());
    assert_eq!(exported(&before), exported(&after));
    let roll_calls = |state: &StateReader| {
        let (listed, _) = state.roll_calls(1, 1, u64::MAX, 10).unwrap().unwrap();
        Vec::from_iter(listed.into_iter().map(|one| (one.text, one.counts, one.alarm.end)))
    };
    assert_eq!((roll_calls(&after).len(), roll_calls(&after)), (2, roll_calls(&before)));
    let (reports, _) = after.reports(1, 0, 10).unwrap();
    let [person, message] = &reports[..] else { panic!("{} reports", reports.len()) };
    assert_eq!((&*message.report.text, &*message.room_name, message.is_deleted), ("abuse", "doomed", true));
    assert_eq!(after.picture(1, person.context.picture).unwrap().unwrap(), b"abc");
}

#[test]
fn block_still_hides_a_name_and_a_topic_after_an_import() {
    let (_directory, mut machine, reader) = empty_state();
    let [bully, victim] = ["bully", "victim"].map(|name| machine.signup(name));
    machine.write(bully, ops::create(Room { name: "team", ..Room::default() }, &[victim]));
    machine.write(victim, Block { user: bully, on: true, seq: 0 }.prepare().unwrap());
    let changed = reader.summary(bully, 1).unwrap().unwrap().room.unwrap().changed;
    machine.write(bully, ops::configure(1, Room { name: "insult", topic: "insult", changed, ..Room::default() }));

    let (_directory, mut copy, imported) = empty_state();
    import(&mut copy, &exported(&reader), machine.time_ms());
    let seen = [victim, bully].map(|user| imported.summary(user, 1).unwrap().unwrap().room.unwrap());
    assert_eq!(seen.each_ref().map(|room| [&*room.name, &*room.topic]), [["team", ""], ["insult", "insult"]]);
}

#[test]
fn every_op_is_drawn_or_known_not_to_be_exported() {
    let drawn = (0..44).flat_map(|kind| [0, 1, 5, 6, 40, 41].map(|bits| draw([kind, 1, 1, 1, bits], 0).raw().tag));
    let known = BTreeSet::from_iter(drawn.chain(NOT_DRAWN.split_whitespace().map(tag_of)));
    for name in OPS.iter().flatten() {
        assert!(known.contains(&tag_of(name)), "add `{name}` to `draw`, and export what it stores");
    }
}
