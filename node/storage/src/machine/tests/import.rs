//! Tests of the import op, and of the export of what it has written.

use chat_state::credential::StoredCredential;
use chat_state::features::import::Member;
use chat_state::features::import::{ITEMS_MAX, Import, Item, TIME_MS_MAX};
use chat_state::features::rooms::settings::Settings;
use chat_state::features::{Administer, SetUp, Signup};
use chat_state::message::Message;
use chat_state::op::EncodedOp;
use chat_state::resolve::Chat;
use chat_state::room::Notice;
use chat_state::state::{Lookup as _, NameKeys};
use wire::replication::command::{Outcome, Refusal};
use wire::v2::admin::Setting;
use wire::v2::room::{Act, Role, Room};

use super::{Machine, anonymous, as_device, as_operator, ops, refused};
use crate::query::StateReader;
use crate::query::export::{Line, MessageLine};

const DIGEST: [u8; 32] = [7; 32];

const LAB: Settings<'static> =
    Settings { name: "lab", search: "lab", topic: "", public: true, history: true, announce: false, archived: false };

fn begin(items: u64) -> Item<'static> {
    Item::Begin { people: 2, conversations: 2, items }
}

/// A person whose name is `fold` in another case.
fn person(person: u64, username: &'static str, fold: &'static str) -> Item<'static> {
    let keys = NameKeys { fold, skeleton: fold, search: fold };
    let names = Signup {
        username,
        keys,
        nickname: username,
        nickname_search: fold,
        password_hash: StoredCredential::Argon2(""),
    };
    Item::Person { person, names, view_limit: 6, bot: false, created_ms: 1, deleted_ms: None }
}

fn message(conversation: u64, person: u64, time_ms: u64, text: &str) -> Item<'_> {
    Item::Message { message: Message::new(conversation, person, time_ms, text), hashes: Vec::new() }
}

fn member(conversation: u64, person: u64, role: Role, floor: u64) -> Item<'static> {
    Item::Member(Member {
        marked_by: 0,
        conversation,
        person,
        role,
        floor,
        read: u64::MAX,
        delivered: 0,
        pinned: false,
        notify: 0,
        hidden: false,
    })
}

/// An import of two people, a room and a direct conversation.
fn items() -> Vec<Item<'static>> {
    let notice = Notice { act: Act::Created, by: 1, user: 0, count: 0 };
    let items = [
        person(1, "Cy", "cy"),
        person(2, "cy", "cy"),
        Item::Room { conversation: 1, settings: LAB },
        Item::Direct { conversation: 2, people: [2, 1], created_ms: 2 },
        Item::Message {
            message: Message { notice: Some(notice), ..Message::new(1, 0, 10, "lab") },
            hashes: Vec::new(),
        },
        message(1, 1, 30, "one"),
        message(2, 2, 20, "two"),
        member(1, 1, Role::Owner, 0),
        member(1, 2, Role::Member, 1),
        member(2, 1, Role::Member, 0),
        Item::Publish { conversation: 1, settings: LAB, history_from: 1, days: 0 },
        Item::Policy { setting: Setting::MessageDays, value: 9 },
        Item::Policy { setting: Setting::DefaultRoom, value: 1 },
        Item::Activate {
            person: 1,
            password_hash: StoredCredential::Argon2("secret"),
            admin: true,
            suspended: false,
            reset_ms: 0,
            promoted_ms: 0,
        },
    ];
    [&[begin(items.len() as u64 + 1)], &items[..]].concat()
}

fn op(position: usize, items: &[Item<'_>]) -> EncodedOp {
    EncodedOp::new(&Import { digest: DIGEST, position: position as u64, items: items.to_vec() })
}

fn import(machine: &mut Machine, position: usize, items: &[Item<'_>]) -> Outcome {
    machine.apply(as_operator(op(position, items)))
}

fn position(reader: &StateReader) -> u64 {
    reader.import(&DIGEST).unwrap().map_or(0, |progress| progress.position)
}

/// The rooms, messages and members of an export, in short form.
fn exported(reader: &StateReader) -> Vec<String> {
    let mut lines = Vec::new();
    let describe = |line: &Line| match line {
        Line::Room(room) => Some(format!("{} is {}, public {}", room.id, room.name, room.public)),
        Line::Message(MessageLine { conversation, person, time_ms, text, .. }) => {
            Some(format!("{conversation} {person}@{time_ms} {text}"))
        }
        Line::Member(one) => {
            Some(format!("{} has {} from {} to {}", one.conversation, one.person, one.floor, one.read))
        }
        _ => None,
    };
    let collect = |line: &Line| {
        lines.extend(describe(line));
        Ok(())
    };
    reader.export(collect).unwrap();
    lines
}

const EXPORTED: [&str; 7] = [
    "1 is lab, public true",
    "1 1@30 one",
    "2 2@20 two",
    "2 has 1 from 0 to 1",
    "2 has 2 from 0 to 0",
    "1 has 1 from 0 to 2",
    "1 has 2 from 1 to 2",
];

#[test]
fn import_replaces_the_default_room_and_the_first_administrator_link() {
    let (_directory, mut m, reader) = Machine::on_disk();
    m.apply(as_operator(EncodedOp::new(&SetUp { digest: [1; 32], valid_ms: 1 << 30, room: LAB })));
    assert!(exported(&reader).is_empty() && reader.invitation(&[1; 32]).unwrap().is_some());
    assert_eq!(import(&mut m, 0, &items()), Outcome::Done);
    assert_eq!(exported(&reader), EXPORTED);
    assert_eq!((reader.admins().unwrap(), reader.invitation(&[1; 32]).unwrap()), (vec![1], None));
    let policy = [Setting::MessageDays, Setting::DefaultRoom].map(|setting| reader.policy(setting).unwrap());
    assert_eq!(policy, [Some(9), Some(2)]);
    let audit = reader.audit_log(0, 10).unwrap().0;
    assert_eq!(audit.len(), 5, "the link, the import, two settings and the administrator");
}

#[test]
fn overlapping_batches_apply_each_item_once_and_gaps_are_refused() {
    let (_directory, mut m, reader) = Machine::on_disk();
    let items = items();
    assert_eq!(import(&mut m, 1, &items[1..]), refused(Refusal::Malformed));
    for (from, upto) in [(0, 7), (0, 7), (2, 4), (5, 9)] {
        assert_eq!(import(&mut m, from, &items[from..upto]), Outcome::Done);
    }
    assert_eq!((import(&mut m, 10, &items[10..]), position(&reader)), (refused(Refusal::Malformed), 9));
    assert_eq!(import(&mut m, 0, &items), Outcome::Done);
    assert_eq!(import(&mut m, items.len(), &[message(1, 1, 0, "late")]), refused(Refusal::Malformed));
    assert_eq!(exported(&reader), EXPORTED);
}

#[test]
fn unfinished_import_is_closed_to_users_and_keeps_its_ids() {
    let (_directory, mut m, reader) = Machine::on_disk();
    let items = items();
    import(&mut m, 0, &items[..2]);
    let ann = m.signup("ann");
    import(&mut m, 2, &items[2..4]);
    let own_room = m.create_room(ann, Room { name: "own", ..Room::default() }, &[]);
    import(&mut m, 4, &items[4..11]);
    assert_eq!(m.write(ann, ops::set_role(1, &[], Role::Member)), refused(Refusal::NoSuchConversation));
    assert_eq!(reader.account("Cy").unwrap().unwrap().password_hash.encode(), "$sha256$");
    import(&mut m, 11, &items[11..]);
    assert_eq!(reader.account("Cy").unwrap().unwrap().password_hash.encode(), "secret");
    assert_eq!((ann, own_room, m.add_account("bob")), (3, 3, 4));
    assert_eq!(m.create_room(ann, Room { name: "next", ..Room::default() }, &[]), 4);
}

#[test]
fn import_leaves_existing_accounts_conversations_and_policy_alone() {
    let (_directory, mut m, reader) = Machine::on_disk();
    let ann = m.signup("ann");
    m.write(ann, ops::send_to("ann", "mine"));
    let first = [begin(99), person(1, "cy", "cy"), Item::Direct { conversation: 1, people: [1, 1], created_ms: 0 }];
    // The batch stops at the taken name.
    assert_eq!(
        import(&mut m, 0, &[&first[..], &[person(2, "Ann", "ann"), message(1, 1, 0, "x")]].concat()),
        Outcome::Done
    );
    let before = exported(&reader);
    for (item, refusal) in [
        (person(2, "Ann", "ann"), Refusal::NameTaken),
        (person(2, "cy", "cy"), Refusal::NameTaken),
        (person(0, "dee", "dee"), Refusal::NoSuchUser),
        (person(3, "dee", "dee"), Refusal::NoSuchUser),
        (message(0, 1, 0, "x"), Refusal::NoSuchConversation),
        (message(2, 1, 0, "x"), Refusal::NoSuchConversation),
        (message(1, 2, 0, "x"), Refusal::NoSuchUser),
        (Item::Room { conversation: 1, settings: LAB }, Refusal::Malformed),
        (begin(99), Refusal::Malformed),
    ] {
        assert_eq!((import(&mut m, 3, &[item]), position(&reader)), (refused(refusal), 3));
    }
    let repeated = Item::Direct { conversation: 2, people: [1, 1], created_ms: 0 };
    import(&mut m, 3, &[person(1, "dee", "dee"), repeated, Item::Policy { setting: Setting::MessageDays, value: 1 }]);
    assert_eq!((position(&reader), reader.policy(Setting::MessageDays).unwrap()), (6, None));
    assert_eq!(exported(&reader), before);
}

#[test]
fn import_finishes_although_an_administrator_has_deleted_its_room_and_an_account() {
    let (directory, mut m, reader) = Machine::on_disk();
    let items = items();
    import(&mut m, 0, &items[..6]);
    let ann = m.signup("ann");
    for op in [Administer::SetAdmin { user: ann, admin: true }, Administer::Delete { user: 1, with_messages: false }] {
        assert_eq!(m.apply(as_operator(EncodedOp::new(&op))), Outcome::Done);
    }
    let db = rusqlite::Connection::open(directory.path().join("state.db")).unwrap();
    let changed: u32 = db.query_row("SELECT changed FROM rooms", [], |row| row.get(0)).unwrap();
    m.write(ann, ops::configure(1, Room { gone: true, changed: changed.into(), ..Room::default() }));
    import(&mut m, 6, &items[6..]);
    assert_eq!((position(&reader), reader.admins().unwrap()), (items.len() as u64, vec![ann]));
    assert_eq!(exported(&reader), ["1 2@20 two", "1 has 1 from 0 to 1", "1 has 2 from 0 to 0"]);
}

#[test]
fn account_is_erased_only_after_the_import_of_its_messages() {
    let (_directory, mut m, reader) = Machine::on_disk();
    let items = items();
    import(&mut m, 0, &items[..6]);
    let erase = Administer::Delete { user: 1, with_messages: true };
    assert_eq!(m.apply(as_operator(EncodedOp::new(&erase))), Outcome::Done);
    assert_eq!(reader.account_to_erase().unwrap(), None);
    import(&mut m, 6, &items[6..]);
    assert_eq!(reader.account_to_erase().unwrap(), Some(1));
}

#[test]
fn blocks_and_pins_are_imported_and_exported() {
    let (_directory, mut m, reader) = Machine::on_disk();
    let pin = Item::Member(Member {
        marked_by: 0,
        conversation: 2,
        person: 2,
        role: Role::Member,
        floor: 0,
        read: 0,
        delivered: 0,
        pinned: true,
        notify: 0,
        hidden: false,
    });
    import(&mut m, 0, &[&items()[..5], &[pin, Item::Block { person: 2, blocked: 1 }]].concat());
    let mut found = Vec::new();
    let collect = |line: &Line| {
        match line {
            Line::Block { person, blocked } => found.push(("block", *person, *blocked)),
            Line::Member(member) if member.pinned => found.push(("pin", member.person, member.conversation)),
            _ => {}
        }
        Ok(())
    };
    reader.export(collect).unwrap();
    assert_eq!(found, [("block", 2, 1), ("pin", 2, 2)]);
}

#[test]
fn only_operators_import_and_only_within_the_bounds() {
    let (_directory, mut m, reader) = Machine::on_disk();
    let ann = m.signup("ann");
    let long = "x".repeat(wire::limits::MESSAGE_TEXT_BYTES_MAX + 1);
    for command in [
        as_device(ann, op(0, &[begin(1)])),
        anonymous(op(0, &[begin(1)])),
        as_operator(op(0, &vec![begin(1); ITEMS_MAX + 1])),
        as_operator(op(0, &[Item::Begin { people: u64::MAX, conversations: 0, items: 1 }])),
        as_operator(op(0, &[begin(2), message(1, 1, 0, &long)])),
        as_operator(op(0, &[begin(2), message(1, 1, 0, "")])),
        as_operator(op(0, &[begin(2), message(1, 1, TIME_MS_MAX + 1, "x")])),
    ] {
        assert_eq!((m.apply(command), position(&reader)), (refused(Refusal::Malformed), 0));
    }
}

#[test]
fn export_counts_positions_without_deleted_messages() {
    let (_directory, mut m, reader) = Machine::on_disk();
    let [ann, bob] = ["ann", "bob"].map(|name| m.signup(name));
    for text in ["one", "two", "three"] {
        m.write(ann, ops::send_to("bob", text));
    }
    m.write(bob, ops::clear(1, 2));
    m.write(bob, ops::mark(1, 3, 3));
    m.write(ann, ops::delete(Chat::Id(1), vec![1]));
    let lines = exported(&reader);
    assert_eq!((lines.len(), lines[3].as_str()), (4, "1 has 2 from 1 to 2"));
}
