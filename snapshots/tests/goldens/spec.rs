//! Checks that the tables about the v2 dialect in docs/wire.md match the code.

use std::collections::BTreeMap;

use wire::codec::Codec;
use wire::limits;
use wire::samira2::{keys, tag};
use wire::v2::admin::{AdminAct, Setting, SignupMode};
use wire::v2::call::{EndCause, SignalKind};
use wire::v2::code::Remedy;
use wire::v2::request::REQUESTS;
use wire::v2::room::{Act, Role};
use wire::v2::rule::{Effect, Stage};
use wire::v2::{Code, Event, FromClient, FromNode, Reply, Request};

use crate::shape::{self, Shape};

/// Returns the rows of the table whose header begins with these cells, without backticks.
fn table(header: &[&str]) -> Vec<Vec<String>> {
    let page = crate::read("docs/wire.md");
    let cells = |line: &str| -> Vec<String> {
        let inner = line.trim_matches('|').replace('`', "");
        inner.split('|').map(|cell| cell.trim().to_owned()).collect()
    };
    let mut lines = page.lines().skip_while(|line| !line.starts_with('|') || !cells(line).starts_with(&owned(header)));
    assert!(lines.next().is_some() && lines.next().is_some(), "there is no table {header:?}");
    let rows: Vec<_> = lines.take_while(|line| line.starts_with('|')).map(cells).collect();
    assert!(!rows.is_empty(), "the table {header:?} is empty");
    rows
}

fn owned(cells: &[&str]) -> Vec<String> {
    cells.iter().map(|&cell| cell.to_owned()).collect()
}

fn byte(hex: &str) -> u8 {
    u8::from_str_radix(hex, 16).unwrap_or_else(|_| panic!("{hex:?} is no byte"))
}

/// Parses the first bytes of a row: `a0`, or `00` to `3f`.
fn range(cell: &str) -> (u8, u8) {
    match cell.split_once(" to ") {
        Some((first, last)) => (byte(first), byte(last)),
        None => (byte(cell), byte(cell)),
    }
}

#[test]
fn every_value_tag_is_documented() {
    let mut described = BTreeMap::new();
    for row in table(&["first byte", "value", "further bytes", "counts from"]) {
        let (first, last) = range(&row[0]);
        let (kind, further, base) = (row[1].as_str(), row[2].as_str(), row[3].parse::<u64>().expect("a number"));
        for tag in first..=last {
            assert!(described.insert(tag, kind.replace("negative ", "")).is_none(), "{tag:02x} twice");
        }
        match (kind, further) {
            // These are the first and the last number of the row, in their encoded form.
            ("integer", further) => {
                let bytes: u32 = if further == "varint" { 1 } else { further.parse().unwrap_or(0) };
                let count = u64::from(last - first + 1) << (8 * bytes);
                let numbers = if further == "varint" { vec![base] } else { vec![base, base + count - 1] };
                for (number, (tag, rest)) in numbers.into_iter().zip([(first, 0), (last, 0xff)]) {
                    let written = [&[tag][..], &vec![rest; bytes as usize]].concat();
                    assert_eq!(value(&number), written, "{number}");
                }
            }
            ("negative integer", "varint") => assert_eq!((value(&-1), base), (vec![first, 0], 0)),
            ("text", "varint") => {
                assert_eq!((first, base), (tag::TEXT, tag::TEXT_BASE));
                assert_eq!(value(&"x".repeat(base as usize))[..2], [first, 0]);
            }
            ("array", "varint") => assert_eq!(value(&vec![0; base as usize])[..2], [first, 0]),
            ("dictionary", "varint") => {
                let pairs: BTreeMap<String, u8> = (0..base).map(|n| (format!("k{n}"), 0)).collect();
                assert_eq!(value(&pairs)[..2], [first, 0]);
            }
            ("bytes", "varint") => assert_eq!((first, base), (tag::BYTES, 0)),
            ("text", _) => {
                assert_eq!((first, value(&"x".repeat((last - first).into()))[0], base), (tag::SHORT_TEXT, last, 0));
            }
            ("array", _) => assert_eq!((first, value(&vec![0; (last - first).into()])[0], base), (0x80, last, 0)),
            ("dictionary", _) => {
                let pairs: BTreeMap<String, u8> = (0..last - first).map(|n| (format!("k{n}"), 0)).collect();
                assert_eq!((first, value(&pairs)[0], base), (tag::SHORT_DICTIONARY, last, 0));
            }
            ("boolean", _) => assert_eq!((value(&false), value(&true)), (vec![first], vec![last])),
            ("null", _) => assert_eq!(value(&()), [first]),
            ("float", "8") => assert_eq!(value(&1.5), [&[first][..], &1.5_f64.to_be_bytes()].concat()),
            ("reserved", _) => {}
            other => panic!("{other:?} is not known here"),
        }
    }
    for tag in 0..=u8::MAX {
        let kind = described.get(&tag).unwrap_or_else(|| panic!("{tag:02x} is not described"));
        assert_eq!(tag::describe(tag).unwrap_or("reserved"), kind, "{tag:02x}");
    }
}

/// Encodes a value inside a message, and returns the bytes of the value.
fn value<T: serde::Serialize + ?Sized>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::new();
    Codec::Samira2.encode_to_vec(&BTreeMap::from([("id", value)]), &mut bytes).expect("it has a form");
    bytes.split_off(1)
}

#[test]
fn every_indexed_key_is_documented() {
    let rows = table(&["index", "+0", "+1"]);
    for (row, number) in rows.iter().zip((0..).step_by(8)) {
        assert_eq!(u16::from_str_radix(&row[0], 16), Ok(number));
    }
    let names: Vec<_> = rows.iter().flat_map(|row| &row[1..]).filter(|cell| !cell.is_empty()).collect();
    assert_eq!(names, keys::KEYS);
}

#[test]
fn every_error_is_documented() {
    let rows = table(&["number", "code", "remedy"]);
    assert_eq!(rows.len(), Code::ALL.len());
    for (row, code) in rows.iter().zip(Code::ALL) {
        let remedy = match code.remedy() {
            Remedy::Retry => "retry",
            Remedy::LogIn => "log in",
            Remedy::GiveUp => "give up",
        };
        assert_eq!(row[..3], owned(&[&code.number().to_string(), &snake_case(&format!("{code:?}")), remedy]));
    }
}

#[test]
fn every_numbered_value_is_documented() {
    fn check<T: std::fmt::Debug>(what: &str, from_number: fn(u64) -> Option<T>) {
        let described: Vec<_> = table(&["number", what]).iter().map(|row| row[..2].to_vec()).collect();
        let row = |number: u64| Some(vec![number.to_string(), snake_case(&format!("{:?}", from_number(number)?))]);
        assert_eq!(described, (0..256).filter_map(row).collect::<Vec<_>>());
    }
    check("role", Role::from_number);
    check("act", Act::from_number);
    check("administrative act", AdminAct::from_number);
    check("setting", Setting::from_number);
    check("sign-up mode", SignupMode::from_number);
    check("signal kind", SignalKind::from_number);
    check("end cause", EndCause::from_number);
}

fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.extend(letter.to_lowercase());
    }
    snake
}

#[test]
fn every_request_is_documented_with_its_preconditions() {
    let rows = table(&["request", "when", "secret", "write"]);
    assert_eq!(rows.len(), REQUESTS.len());
    for (row, request) in rows.iter().zip(REQUESTS) {
        let rule = request.rule;
        let when = match rule.stage {
            Stage::First => "first",
            Stage::Login => "login",
            Stage::Greeted => "greeted",
            Stage::LoggedIn => "logged in",
        };
        let write = match rule.effect {
            Effect::None => "",
            Effect::Write => "write",
            Effect::IdempotentWrite => "idempotent",
        };
        let (secret, call) = (if rule.secret { "yes" } else { "" }, request.call.unwrap_or_default());
        assert_eq!(row[..6], owned(&[request.name, when, secret, write, request.reply, call]));
    }
}

/// Keys and types of each message, as the page describes them, in their order. A message that is an item as a whole has
/// one key without a name.
fn described_keys(what: &str) -> Vec<(String, Vec<(String, String)>)> {
    let mut messages: Vec<(String, Vec<(String, String)>)> = Vec::new();
    for row in table(&[what, "key", "type"]) {
        if !row[0].is_empty() {
            messages.push((row[0].clone(), Vec::new()));
        }
        let (_, keys) = messages.last_mut().expect("the first row has a name");
        if !(row[1].is_empty() && row[2].is_empty()) {
            keys.push((row[1].clone(), row[2].clone()));
        }
    }
    messages
}

fn keys_of(fields: &[(&'static str, Shape)]) -> Vec<(String, String)> {
    fields.iter().map(|(key, shape)| ((*key).to_owned(), shape.to_string())).collect()
}

/// Collects the items that a shape contains.
fn gather(shape: &Shape, items: &mut BTreeMap<String, Vec<(String, String)>>) {
    match shape {
        Shape::List(inner) | Shape::Optional(inner) => gather(inner, items),
        Shape::Struct(_, fields) => {
            items.insert(shape.to_string(), keys_of(fields));
            fields.iter().for_each(|(_, shape)| gather(shape, items));
        }
        Shape::Unknown => panic!("a value of no type"),
        Shape::Integer | Shape::Text | Shape::Boolean | Shape::Bytes => {}
    }
}

#[test]
fn every_key_of_every_message_is_documented() {
    let items: BTreeMap<_, _> = described_keys("item").into_iter().collect();
    let mut used = BTreeMap::new();
    let mut check = |what: &str, names: &[&'static str], shape: fn(&'static str) -> Shape| {
        let described = described_keys(what);
        let listed: Vec<_> = described.iter().map(|(name, _)| name).collect();
        assert_eq!(listed, names, "{what}");
        for (&name, (_, keys)) in names.iter().zip(&described) {
            let shape = shape(name);
            let Shape::Struct(_, fields) = &shape else { panic!("{name} is no dictionary") };
            match keys.as_slice() {
                // The message is an item as a whole, or has the keys of the reply with the same name.
                [(key, kind)] if key.is_empty() => {
                    assert_eq!(*kind, shape.to_string(), "{what} {name}");
                    gather(&shape, &mut used);
                }
                keys => assert_eq!(keys, keys_of(fields), "{what} {name}"),
            }
            fields.iter().for_each(|(_, shape)| gather(shape, &mut used));
        }
    };
    check("request", Request::NAMES, shape::of_message::<FromClient<'_>>);
    check("reply", Reply::NAMES, shape::of_message::<FromNode<'_>>);
    check("event", Event::NAMES, shape::of_message::<FromNode<'_>>);
    // The page describes this item as the reply of the same name.
    assert!(used.remove("changes").is_some());
    assert_eq!(items, used);
}

#[test]
fn documented_limits_match_the_code() {
    macro_rules! bounds {
        ($($name:ident)*) => {
            [$((stringify!($name).to_owned(), (limits::$name as u64).to_string()),)*]
        };
    }
    let described: Vec<_> =
        table(&["bound", "value"]).into_iter().map(|row| (row[0].clone(), row[1].clone())).collect();
    let real = bounds! {
        MESSAGE_TEXT_BYTES_MAX NAME_CHARS_MAX PASSWORD_DIGITS NAME_RESERVATION_MS NAME_MARKS_IN_A_ROW_MAX DEVICE_NAME_BYTES_MAX DEVICES_PER_USER_MAX TOKEN_BYTES
        SEARCH_PATTERN_BYTES_MAX VIEW_LIMIT_MAX VIEW_LIMIT_DEFAULT CLIENT_FRAME_BYTES_MAX REQUEST_BYTES_MAX
        NODE_FRAME_BYTES_MAX NODE_FRAME_JSON_BYTES_MAX FRAME_BYTES_MIN DEPTH_MAX PIPELINE_MAX ITEMS_PER_REQUEST_MAX WATCHED_MAX
        MESSAGES_PER_REPLY_MAX CONVERSATIONS_PER_REPLY_MAX PEOPLE_PER_REPLY_MAX PREVIEW_BYTES_MAX OUTCOMES_KEPT
        IDLE_TIMEOUT_MS_MAX FRAME_MS_MAX WEBSOCKET_MESSAGE_BYTES_MAX TYPING_TTL_MS REPLY_TIMEOUT_MS
        ROOM_MEMBERS_MAX ROOMS_PER_USER_MAX ROOMS_BY_CHOICE_MAX ROOMS_BY_OTHERS_MAX SMALL_ROOM_MEMBERS_MAX TOPIC_BYTES_MAX
        ALARM_TEXT_BYTES_MAX ALARM_RINGING_MS ALARM_REMINDER_MS OPEN_ALERTS_MAX ALERTS_PER_REPLY_MAX ALARM_DELAY_MS_MAX
        ROLL_CALL_PAGE_MAX ROLL_CALLS_PER_REPLY_MAX
        CALL_PARTICIPANTS_MAX SIGNAL_DATA_BYTES_MAX SIGNAL_REPEAT_MS SIGNAL_TTL_MS CALL_RINGING_MS MEETING_URL_BYTES_MAX
        RELAY_CREDENTIALS_MS
        ROOM_UNREAD_MAX ROOM_SYNC_MESSAGES_MAX ROOM_PUSH_TEXT_BYTES_MAX
        CODE_CHARS WEBHOOKS_PER_USER_MAX INVITATIONS_MAX INVITATION_USES_MAX INVITATION_VALID_MS_MAX INVITATION_ROOMS_MAX RESET_VALID_MS_MAX RECENT_PASSWORD_MS LOGIN_LINK_VALID_MS
        POLICY_DAYS_MAX BLOCKS_PER_USER_MAX REPORTS_MAX REPORTS_PER_USER_MAX
        REPORT_REASON_BYTES_MAX AUDIT_ROWS_MAX
        MENTIONS_MAX UNREAD_MENTIONS_MAX EMOJI_BYTES_MAX REACTIONS_MAX REACTIONS_PER_USER_MAX SEARCH_HITS_MAX
        ATTACHMENTS_MAX FILE_NAME_BYTES_MAX MEDIA_TYPE_BYTES_MAX FILE_PREVIEW_BYTES_MAX UNSENT_FILES_MAX UNSENT_FILE_MS_MAX
        FILE_QUOTA_BYTES_MIN
    };
    assert_eq!(described, real);
}
