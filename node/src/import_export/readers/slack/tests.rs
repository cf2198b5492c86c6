use std::io::{Cursor, Write as _};

use serde_json::json;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::*;

fn zip(files: &[(&str, String)]) -> Vec<u8> {
    let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        writer.start_file(name, SimpleFileOptions::default()).unwrap();
        writer.write_all(content.as_bytes()).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

fn export() -> Vec<(&'static str, String)> {
    let group_chat = json!({"id": "G2", "name": "mpdm-ann--bob--cy-1", "members": ["U1", "U2", "U3"], "creator": "U3"});
    let files = [
        (
            "users.json",
            json!([
                {"id": "U1", "name": "ann", "real_name": "Ann A.", "is_admin": true},
                {"id": "U2", "name": "bob", "real_name": null},
                {"id": "U3", "name": "cy", "deleted": true},
            ]),
        ),
        (
            "channels.json",
            json!([{"id": "C1", "name": "général", "creator": "U2", "members": ["U1", "U2", "U9"], "is_general": true,
                    "topic": {"value": "two\nlines"}}]),
        ),
        ("groups.json", json!([{"id": "G1", "name": "staff", "members": []}])),
        ("mpims.json", json!([group_chat, group_chat])),
        ("dms.json", json!([{"id": "D1", "created": 50, "members": ["U2", "U1"]}])),
        (
            "général/2026-01-01.json",
            json!([
                {"ts": "300.5", "user": "U2", "text": "<@U1> yes :tada:", "thread_ts": "100.000100"},
                {"ts": "100.000100", "user": "U1", "text": "a\0b", "thread_ts": "100.000100", "reactions": [{}]},
                {"ts": "101", "user": "U2", "subtype": "channel_join", "text": "<@U2> has joined"},
                {"ts": "400", "subtype": "bot_message", "bot_id": "B1", "username": "ci", "text": "built"},
                {"ts": "500", "user": "U1", "text": "", "files": [{"name": "a.png"}]},
            ]),
        ),
        ("mpdm-ann--bob--cy-1/2026-01-01.json", json!([{"ts": "200", "user": "U3", "text": "hi all"}])),
        (
            "D1/2026-01-01.json",
            json!([{"ts": "600", "user": "U1", "text": "hi"}, {"ts": "601", "user": "U3", "text": "x"}]),
        ),
        ("canvases.json", json!([])),
    ];
    files.map(|(name, content)| (name, content.to_string())).into()
}

fn error_of(archive: Vec<u8>) -> String {
    read(Cursor::new(archive), 1 << 40).err().expect("the archive is rejected").0
}

/// The error for the export with one more file.
fn error_with(name: &'static str, content: &str) -> String {
    error_of(zip(&[export(), vec![(name, content.to_owned())]].concat()))
}

#[test]
fn reads_an_export_in_the_order_of_time() {
    let data = read(Cursor::new(zip(&export())), 1 << 40).unwrap();
    assert_eq!(
        data.transcript(),
        ["1 ann: a\u{fffd}b", "3 cy: hi all", "1 bob: @ann yes :tada:", "1 ci: built", "4 ann: hi"]
    );
    assert_eq!(data.messages()[2].time_ms, 300_500);
    let people: Vec<_> = data.people.iter().map(|one| (&*one.nickname, one.admin, one.suspended)).collect();
    assert_eq!(people, [("Ann A.", true, false), ("bob", false, false), ("cy", false, true), ("ci", false, false)]);

    let rooms = data.conversations.iter().filter_map(|conversation| match conversation {
        Conversation::Room(room) => Some((&*room.name, &*room.topic, room.public, room.archived)),
        Conversation::Direct { .. } => None,
    });
    let expected =
        [("général", "two lines", true, false), ("staff", "", false, true), ("ann, bob, cy", "", false, false)];
    assert_eq!(rooms.collect::<Vec<_>>(), expected);
    let owners = data.members.iter().filter(|member| member.role == Role::Owner);
    assert_eq!(owners.map(|owner| (owner.conversation, owner.person)).collect::<Vec<_>>(), [(1, 2), (3, 1)]);
    assert_eq!((data.members.len(), data.policy[&Setting::DefaultRoom]), (7, 1));

    for (kind, place) in [
        ("Replies in threads", "général/2026-01-01.json at 300.5"),
        ("Emoji", "général/2026-01-01.json at 300.5"),
        ("Reactions", "général/2026-01-01.json at 100.000100"),
        ("events", "général/2026-01-01.json at 101"),
        ("attachments", "général/2026-01-01.json at 500"),
        ("third parties", "D1/2026-01-01.json at 601"),
        ("listed twice", "mpdm-ann--bob--cy-1"),
        ("Unknown members", "U9 in général"),
        ("deleted accounts", "ci"),
        ("of the archive", "canvases.json"),
    ] {
        assert_eq!(data.changed(kind), [place], "{kind}");
    }
}

#[test]
fn malformed_entries_are_rejected_with_their_name() {
    let day = "D1/2026-01-02.json";
    for (content, reason) in [
        (r#"[{"ts": "1"}"#, "EOF"),
        (r#"[{"ts": "now"}]"#, "ts is not a time"),
        ("{}", "invalid type"),
        ("[]x", "trailing"),
    ] {
        let error = error_with(day, content);
        assert!(error.starts_with(&format!("{day}: {reason}")) && error.contains("line 1"), "{error}");
    }
    assert!(error_of(zip(&export()[1..])).contains("no users.json"));
}

#[test]
fn truncated_and_corrupt_archives_are_rejected() {
    let mut archive = zip(&export());
    for length in (0..archive.len()).step_by(37) {
        assert!(error_of(archive[..length].to_vec()).contains("truncated"), "{length}");
    }
    // In the compressed data of the first entry.
    archive[60] ^= 1;
    assert!(error_of(archive).starts_with("users.json: "));
}

#[test]
fn escaping_paths_are_refused() {
    for name in ["../users.json", "/etc/passwd", "D1/../../x.json", "a\\..\\..\\x.json"] {
        assert_eq!(error_with(name, "[]"), format!("{name}: the path escapes the archive"));
    }
}

#[test]
fn zip_bombs_are_refused() {
    let mut bomb = zip(&[(USERS, " ".repeat(5 << 20))]);
    assert!(error_of(bomb.clone()).starts_with("users.json: it expands"));

    // The same archive, with a small size in its local header and in its directory.
    let directory = bomb.windows(4).rposition(|bytes| bytes == b"PK\x01\x02").unwrap();
    for size in [22, directory + 24] {
        bomb[size..size + 4].copy_from_slice(&100u32.to_le_bytes());
    }
    let error = error_of(bomb);
    assert!(error.starts_with("users.json: ") && !error.contains("EOF"), "{error}");
}
