//! Reads the SQLite database of the original Python chat system, which Samira replaces.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use chat_state::features::import::Member;
use chat_state::message::Message;
use node_storage::original::{OriginalDb, User};
use node_storage::query::export::PersonLine;
use tz::{DateTime, TimeZone};
use wire::limits::VIEW_LIMIT_MAX;
use wire::v2::room::Role;
use zeroize::Zeroizing;

use crate::import_export::dataset::{Conversation, Dataset};
use crate::import_export::malformed::{Malformed, Problem};
use crate::import_export::report::{Changes, counted};
use crate::service::is_digest;

/// Heading in the report for the messages that [`Misdelivery`] keeps from their stored receiver.
const WITHHELD: &str =
    "Senders whose messages go to their own Notes to self, because the original has lost the real receiver";

/// Replaces [`WITHHELD`] if the file is already imported. The cluster does not record which release has imported it.
const NOT_MOVED: &str = "Senders whose messages the original has stored for the wrong person. This run moves none of \
    them, so that person still sees them if release 0.1.0 has imported this file";

/// Corrects the `changes` of a file that is already imported, whose messages stay where the first import has put them.
pub(in crate::import_export) fn report_as_repeated(changes: &mut Changes) {
    if let Some(senders) = changes.places.remove(WITHHELD) {
        changes.places.insert(NOT_MOVED.to_owned(), senders);
    }
}

/// Parses `UTC`, an offset such as `+02:00`, or the name of a zone in the system's database.
pub(in crate::import_export) fn parse_zone(name: &str) -> Option<TimeZone> {
    if name == "UTC" {
        return Some(TimeZone::utc());
    }
    let Some(offset) = name.strip_prefix(['+', '-']) else {
        // The leading colon makes the parser look for a zone file. It would otherwise accept a POSIX rule, in which
        // `UTC+2` means two hours behind UTC.
        return TimeZone::from_posix_tz(&format!(":{name}")).ok();
    };
    let (hours, minutes) = offset.split_once(':')?;
    let hours = hours.parse::<u8>().ok()?;
    let minutes = minutes.parse::<u8>().ok()?;
    let seconds = (i32::from(hours) * 60 + i32::from(minutes)) * 60;
    TimeZone::fixed(if name.starts_with('-') { -seconds } else { seconds }).ok().filter(|_| hours < 24 && minutes < 60)
}

/// Converts a local time such as `2026-11-22T12:07:55.726108` to milliseconds since 1970. A time that occurs twice at
/// the end of daylight saving time is taken as the earlier one.
fn parse_time_ms(timestamp: &str, zone: &TimeZone) -> Option<u64> {
    let (whole, fraction) = timestamp.split_once('.').unwrap_or((timestamp, "0"));
    let (year, rest) = whole.split_once('-')?;
    let fields: Vec<u8> = rest.split(['-', 'T', ' ', ':']).map(|field| field.parse().ok()).collect::<Option<_>>()?;
    let [month, day, hour, minute, second] = fields.try_into().ok()?;
    let year = year.parse::<u16>().ok()?.into();
    let time = DateTime::find(year, month, day, hour, minute, second, 0, zone.as_ref()).ok()?.earliest()?;
    Some(u64::try_from(time.unix_time()).ok()? * 1000 + fraction_ms(fraction)?)
}

/// Reads the database, whose times are local to `zone`.
pub(in crate::import_export) fn read(path: &Path, zone: &TimeZone, now_ms: u64) -> Result<Dataset, Malformed> {
    let database = OriginalDb::open(path)?;
    let mut data = Dataset::new(now_ms);
    let mut by_key = BTreeMap::new();
    let users = database.users()?;
    let mut misdelivery = Misdelivery::new(&users);
    for user in users {
        let key = user.key.clone();
        let is_exact = user.key == user.name;
        let person = add_user(&mut data, user);
        // The original system stores numeric names as numbers in its messages, so the users `7` and `007` see the same
        // messages. The import gives them to the user whose name is exactly that number, or else to the older account.
        let first = by_key.entry(key).or_insert(person);
        if *first != person {
            let other = if is_exact { std::mem::replace(first, person) } else { person };
            let name = |person| data.person(person).map_or("", |found| &found.name);
            let place = format!("{} to {}", name(other), name(*first));
            data.changes.note("Messages assigned to another account, whose name is the same number", place);
        }
    }

    // `lengths` counts the messages of each conversation. `read` has, by conversation and person, the number of
    // messages before that person's first unread message.
    let mut lengths = BTreeMap::<u64, u64>::new();
    let mut read = BTreeMap::new();
    database.messages(|message| {
        let place = format_args!("message {}", message.id);
        let time_ms = parse_time_ms(&message.timestamp, zone);
        let time_ms = time_ms.ok_or_else(|| Malformed::at(place, Problem::OriginalTimestamp))?;
        let mut person = |key: &String| match by_key.get(key) {
            Some(&person) => person,
            None => *by_key.entry(key.clone()).or_insert(data.add_former_person(key)),
        };
        let [sender_key, receiver_key] = &message.people;
        let sender = person(sender_key);
        let is_withheld = misdelivery.check(sender_key, receiver_key);
        let receiver = if is_withheld { sender } else { person(receiver_key) };
        let conversation = data.direct([sender, receiver], time_ms);
        if data.add_message(Message::new(conversation, sender, time_ms, &message.text), Vec::new(), place) {
            let length = lengths.entry(conversation).or_default();
            if !message.is_read && sender != receiver {
                read.entry((conversation, receiver)).or_insert(*length);
            }
            *length += 1;
        }
        Ok::<_, Malformed>(())
    })?;
    misdelivery.report(&mut data.changes);

    for (conversation, direct) in (1..).zip(&data.conversations) {
        let &Conversation::Direct { people: [one, other], .. } = direct else { continue };
        let people = if one == other { &[one][..] } else { &[one, other] };
        for &person in people {
            let read = read.get(&(conversation, person)).copied().unwrap_or(u64::MAX);
            data.members.push(Member {
                read,
                delivered: read,
                ..Member::up_to_date(conversation, person, Role::Member)
            });
        }
    }
    Ok(data)
}

/// Finds the messages that the original may have stored for the wrong person.
///
/// The original takes the receiver from the id of the chat, which is the two names joined by `_`, and reads only the
/// first two pieces of that id. A message from `ann_lee` to `bob` is therefore stored for `ann`, and so is one from `bob`
/// to `ann_lee`. The real receiver is recorded nowhere.
struct Misdelivery {
    /// The user names with an underscore, by the [`comparable`] form of their first piece.
    long_names: BTreeMap<String, Vec<String>>,
    /// The number of withheld messages, by their sender and their stored receiver.
    withheld: BTreeMap<(String, String), u64>,
    /// The stored receivers who are shown messages that may have been for somebody with a longer name.
    doubtful: BTreeSet<String>,
}

impl Misdelivery {
    fn new(users: &[User]) -> Misdelivery {
        let mut long_names = BTreeMap::<String, Vec<String>>::new();
        for user in users {
            if let Some((piece, _)) = user.name.split_once('_') {
                long_names.entry(comparable(piece)).or_default().push(user.name.clone());
            }
        }
        Misdelivery { long_names, withheld: BTreeMap::new(), doubtful: BTreeSet::new() }
    }

    /// Records a message, and returns whether it must be kept from its stored receiver.
    fn check(&mut self, sender: &str, receiver: &str) -> bool {
        let piece = comparable(receiver);
        let is_ambiguous = self.long_names.contains_key(&piece);
        let Some((own_piece, _)) = sender.split_once('_') else {
            // The original shows these messages to the stored receiver, among those that were really for them.
            if is_ambiguous && sender != receiver {
                self.doubtful.insert(receiver.to_owned());
            }
            return false;
        };
        // The original cannot open any chat with this sender, so nobody has seen the message there.
        let is_withheld = is_ambiguous || comparable(own_piece) == piece;
        if is_withheld {
            *self.withheld.entry((sender.to_owned(), receiver.to_owned())).or_default() += 1;
        }
        is_withheld
    }

    fn report(&self, changes: &mut Changes) {
        for ((sender, receiver), &count) in &self.withheld {
            changes.note(WITHHELD, format_args!("{sender} ({} stored for {receiver})", counted(count, "message")));
        }
        for receiver in &self.doubtful {
            changes.note(
                "People who, as in the original, also see any messages that were meant for a longer name",
                format_args!("{receiver} (for {})", self.long_names[&comparable(receiver)].join(", ")),
            );
        }
    }
}

/// A form of a name that is equal for all names that the original stores as the same number, such as `007` and `7`.
fn comparable(name: &str) -> String {
    let number = name.parse::<f64>().ok().filter(|number| number.is_finite());
    number.map_or_else(|| name.to_owned(), |number| number.to_string())
}

fn add_user(data: &mut Dataset, user: User) -> u64 {
    let User { name, nickname, password, view_limit: stored_limit, .. } = user;
    let password = Zeroizing::new(password);
    let view_limit = stored_limit.parse().ok();
    let view_limit = view_limit.filter(|limit| (1..=VIEW_LIMIT_MAX).contains(limit));
    if view_limit.is_none() && !stored_limit.is_empty() {
        data.changes.note("Invalid view limits replaced by the default", &name);
    }
    if !is_digest(&password) {
        data.changes.note("Passwords omitted, because no client can send them", &name);
    }
    let person =
        data.add_person(PersonLine { name, nickname, view_limit, created_ms: data.now_ms, ..PersonLine::default() });
    if is_digest(&password) {
        data.passwords.insert(person, password);
    }
    person
}

/// Milliseconds of the digits after the decimal point of a time in seconds.
fn fraction_ms(digits: &str) -> Option<u64> {
    digits.bytes().all(|byte| byte.is_ascii_digit()).then(|| format!("{digits:0<3}")[..3].parse().ok())?
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use node_storage::testing::tamper;

    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;

    /// Reads a database with these further statements, after `damage` has changed its bytes.
    fn read_with(statements: &str, damage: fn(&mut Vec<u8>)) -> Result<Dataset, Malformed> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("chat_app.db");
        let password = "ab".repeat(32);
        let base = format!(
            "CREATE TABLE users (id INTEGER PRIMARY KEY, username TEXT UNIQUE, nickname TEXT, password TEXT);
             CREATE TABLE userconfig (username TEXT UNIQUE, msg_view_limit INTEGER);
             CREATE TABLE messages (id INTEGER PRIMARY KEY, sender_id INTEGER, receiver_id INTEGER, content TEXT,
                                    timestamp TEXT, read INTEGER);
             INSERT INTO users VALUES (1, 'Ann', 'A', '{password}'), (2, 'ann', 'a', 'clear'), (4, '007', 'B', '{password}');
             INSERT INTO userconfig VALUES ('Ann', '12'), ('ann', 'abc'), ('gone', 3);"
        );
        tamper(&path, &format!("{base}{statements}"));
        let mut bytes = std::fs::read(&path).unwrap();
        damage(&mut bytes);
        std::fs::write(&path, bytes).unwrap();
        read(&path, &parse_zone("+02:00").unwrap(), NOW_MS)
    }

    #[test]
    fn reads_numeric_names_deleted_authors_and_unread_messages() {
        let messages = "INSERT INTO messages VALUES
            (1, '007', 'Ann', 'second', '2026-01-01T02:00:01.250000', 0),
            (2, 'Ann', '007', 'first', '2026-01-01T02:00:00', 1),
            (3, 'gone', 'ann', CAST(x'610062' AS TEXT), '2026-01-01T02:00:02', 1),
            (4, 'ann', 'ann', 'note', '2026-01-01T02:00:03', 0)";
        let data = read_with(messages, |_| {}).unwrap();
        assert_eq!(data.transcript(), ["1 Ann: first", "1 007: second", "2 gone: a\u{fffd}b", "3 ann: note"]);
        assert_eq!(data.messages()[1].time_ms, 1_767_225_601_250);
        let unread: Vec<_> = data.members.iter().filter(|member| member.read != u64::MAX).collect();
        assert_matches!(unread[..], [Member { conversation: 1, person: 1, read: 1, .. }], "{unread:?}");
        assert_eq!(data.members.len(), 5);
        assert_eq!(
            data.people.iter().map(|person| person.view_limit).collect::<Vec<_>>(),
            [Some(12), None, None, None]
        );
        assert_eq!(
            (data.passwords.keys().collect::<Vec<_>>(), data.people[3].deleted_ms),
            (vec![&1, &3], Some(NOW_MS))
        );
        let changes = ["Passwords", "view limits", "deleted accounts", "control"].map(|kind| data.changed(kind));
        assert_eq!(changes, [["ann"], ["ann"], ["gone"], ["message 3"]]);
    }

    #[test]
    fn exact_name_gets_the_messages_of_an_ambiguous_number() {
        let rows = "INSERT INTO users VALUES (5, '7', 'C', '');
                    INSERT INTO messages VALUES (1, '007', 'Ann', 'hi', '2026-01-01T02:00:00', 0)";
        let data = read_with(rows, |_| {}).unwrap();
        assert_eq!((data.transcript(), data.changed("same number")), (vec!["1 7: hi".to_owned()], vec!["007 to 7"]));
    }

    #[test]
    fn message_that_may_be_for_somebody_else_is_shown_only_to_its_sender() {
        let rows = "INSERT INTO users VALUES (5, 'ann_lee', '', ''), (6, 'bob', '', ''), (7, 'cy_z', '', '');
            INSERT INTO messages VALUES
            (1, 'ann_lee', 'ann', 'for bob', '2026-01-01T02:00:01', 0),
            (2, 'cy_z', 'ann', 'for ann or ann_lee', '2026-01-01T02:00:02', 0),
            (3, 'cy_z', 'bob', 'surely for bob', '2026-01-01T02:00:03', 0),
            (4, 'bob', 'ann', 'ann has seen this', '2026-01-01T02:00:04', 0),
            (5, '007_gone', '007', 'of a deleted account', '2026-01-01T02:00:05', 0)";
        let data = read_with(rows, |_| {}).unwrap();
        let readers = |message: &Message| {
            let members = data.members.iter().filter(|member| member.conversation == message.conversation);
            Vec::from_iter(members.map(|member| &*data.person(member.person).unwrap().name)).join(" ")
        };
        let expected = ["ann_lee", "cy_z", "bob cy_z", "ann bob", "007_gone"];
        assert_eq!(Vec::from_iter(data.messages().iter().map(readers)), expected);
        let senders = [
            "007_gone (1 message stored for 7)",
            "ann_lee (1 message stored for ann)",
            "cy_z (1 message stored for ann)",
        ];
        assert_eq!(data.changed("Notes to self"), senders);
        assert_eq!(data.changed("longer name"), ["ann (for ann_lee)"]);
    }

    #[test]
    fn repeated_import_does_not_claim_to_move_messages() {
        let rows = "INSERT INTO users VALUES (5, 'ann_lee', '', '');
                    INSERT INTO messages VALUES (1, 'ann_lee', 'ann', 'for bob', '2026-01-01T02:00:01', 0)";
        let mut data = read_with(rows, |_| {}).unwrap();
        report_as_repeated(&mut data.changes);
        assert!(!data.changes.places.contains_key(WITHHELD));
        assert_eq!(data.changed("still sees them"), ["ann_lee (1 message stored for ann)"]);
    }

    #[test]
    fn damaged_databases_are_rejected() {
        let error = |statements, damage| read_with(statements, damage).err().expect("it is rejected").to_string();
        let bad_time = "INSERT INTO messages VALUES (9, 'Ann', 'ann', 'hi', '2026-02-30T00:00:00', 0)";
        assert!(error(bad_time, |_| {}).starts_with("message 9: its timestamp"));
        assert!(error("DROP TABLE messages; CREATE VIEW messages AS SELECT 1", |_| {}).contains("no table messages"));
        assert!(error("", |bytes| bytes.truncate(bytes.len() - 4096)).contains("damaged"));
        assert!(error("", |bytes| bytes.fill(b'x')).contains("not a database"));
    }

    #[test]
    fn local_times_follow_daylight_saving_time() {
        let berlin = TimeZone::from_posix_tz("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        let utc = |time| parse_time_ms(time, &TimeZone::utc()).unwrap();
        assert_eq!(parse_time_ms("2026-01-01T12:00:00", &berlin), Some(utc("2026-01-01T11:00:00")));
        assert_eq!(parse_time_ms("2026-07-01T12:00:00", &berlin), Some(utc("2026-07-01T10:00:00")));
        assert_eq!(parse_time_ms("2026-10-25T02:30:00", &berlin), Some(utc("2026-10-25T00:30:00")));
        assert_eq!(
            parse_time_ms("2026-01-01T00:00:00", &parse_zone("-05:30").unwrap()),
            Some(utc("2026-01-01T05:30:00"))
        );
        assert!(["UTC+2", "+2", "+24:00", "Nowhere/City"].map(parse_zone).iter().all(Option::is_none));
    }
}
