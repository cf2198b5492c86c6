use std::io::{Cursor, Write as _};

use serde_json::json;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::*;
use crate::import_export::dataset::{Conversation, Dataset};
use crate::import_export::report::Omitted;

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
                {"id": "U3", "name": "cy", "is_ultra_restricted": true, "profile": {"real_name": "Cy"}},
            ]),
        ),
        (
            "channels.json",
            json!([{"id": "C1", "name": "général", "creator": "U2", "members": ["U1", "U2", "U9"], "is_general": true,
                    "created": "50", "pins": [{"id": "300.5"}], "topic": {"value": "two\nlines"}}]),
        ),
        ("groups.json", json!([{"id": "G1", "name": "staff", "members": []}])),
        ("mpims.json", json!([group_chat, group_chat])),
        ("dms.json", json!([{"id": "D1", "created": 50, "members": ["U2", "U1"]}])),
        (
            "général/2026-01-01.json",
            json!([
                {"ts": "300.5", "user": "U2", "text": "<@U1> yes :tada:", "thread_ts": "100.000100"},
                {"ts": "100.000100", "user": "U1", "text": "a\0b", "thread_ts": "100.000100", "edited": {"ts": "102"},
                 "reactions": [{"name": "+1::skin-tone-2", "users": ["U1", "U2"]}, {"name": "our-logo", "users": ["U1"]}]},
                {"ts": "101", "user": "U2", "subtype": "channel_join", "text": "<@U2> has joined"},
                {"ts": "400", "subtype": "bot_message", "bot_id": "B1", "username": "ci", "attachments": [{"text": "built"}]},
                {"ts": "500", "user": "U1", "text": "", "files": [{"name": "a.png", "url_private": "https://a"}, {"id": "F1", "name": "b/c"}]},
            ]),
        ),
        ("mpdm-ann--bob--cy-1/2026-01-01.json", json!([{"ts": "200", "user": "U3", "text": "hi all"}])),
        (
            "D1/2026-01-01.json",
            json!([{"ts": "600", "user": "U1", "text": "hi"}, {"ts": "601", "user": "U3", "text": "x"}]),
        ),
        ("canvases.json", json!([{"id": "F7"}])),
        ("notes.txt", json!("")),
        ("__uploads/F1/b_c", json!(123)),
    ];
    files.map(|(name, content)| (name, content.to_string())).into()
}

fn read_zip(archive: Vec<u8>) -> Result<Export, Malformed> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, archive).unwrap();
    read(file.path(), None, 1 << 40)
}

fn error_of(archive: Vec<u8>) -> String {
    read_zip(archive).err().expect("the archive is rejected").to_string()
}

/// The error for the export with one more file.
fn error_with(name: &'static str, content: &str) -> String {
    error_of(zip(&[export(), vec![(name, content.to_owned())]].concat()))
}

#[test]
fn public_channel_with_the_name_of_a_group_chat_does_not_get_its_messages() {
    let mut files = export();
    let (_, channels) = files.iter_mut().find(|(name, _)| *name == "channels.json").unwrap();
    *channels = json!([{"id": "C2", "name": "mpdm-ann--bob--cy-1", "members": ["U1"]}]).to_string();
    let transcript = read_zip(zip(&files)).unwrap().data.transcript();
    assert!(!transcript.iter().any(|line| line.contains("hi all")), "{transcript:?}");
}

#[test]
fn reads_an_export_in_the_order_of_time() {
    let data = read_zip(zip(&export())).unwrap().data;
    assert_eq!(
        data.transcript(),
        [
            "1 ann: a\u{fffd}b",
            "3 cy: hi all",
            "1 bob: @ann yes 🎉",
            "1 ci: built",
            "1 ann: [file: b_c, 3 B]\n📎 a.png (not imported)",
            "4 ann: hi"
        ]
    );
    assert_eq!(data.messages()[2].time_ms, 300_500);
    assert_eq!(data.kept().to_string(), "1 reply, 2 reactions, 1 mention, 1 edit mark, 1 pin and 1 file");
    let people: Vec<_> = data.people.iter().map(|one| (&*one.nickname, one.admin, one.suspended)).collect();
    assert_eq!(people, [("Ann A.", true, false), ("bob", false, false), ("Cy", false, true), ("ci", false, true)]);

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
        ("Guests", "cy"),
        ("Reactions", ":our-logo: in général/2026-01-01.json at 100.000100"),
        ("events", "général/2026-01-01.json at 101"),
        ("--download-to", "a.png in général/2026-01-01.json at 500"),
        ("third parties", "D1/2026-01-01.json at 601"),
        ("listed twice", "mpdm-ann--bob--cy-1"),
        ("Unknown members", "U9 in général"),
        ("Unlisted", "ci"),
        ("Canvases", "F7"),
        ("of the archive", "notes.txt"),
    ] {
        assert_eq!(data.changed(kind), [place], "{kind}");
    }
}

#[test]
fn malformed_entries_are_rejected_with_their_name() {
    let day = "D1/2026-01-02.json";
    for (content, reason) in [(r#"[{"ts": "1"}"#, "EOF"), ("{}", "invalid type"), ("[]x", "trailing")] {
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
        assert_eq!(error_with(name, "[]"), format!("{name}: the path escapes the archive").replace('\\', "/"));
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

#[test]
fn reads_a_directory_and_a_folder_that_was_zipped_again() {
    let expected = read_zip(zip(&export())).unwrap();
    let directory = tempfile::tempdir().unwrap();
    for (name, content) in export() {
        std::fs::create_dir_all(directory.path().join(name).parent().unwrap()).unwrap();
        std::fs::write(directory.path().join(name), content).unwrap();
    }
    assert_eq!(read(directory.path(), None, 1 << 40).unwrap().digest, expected.digest);
    std::os::unix::fs::symlink("/etc/passwd", directory.path().join("D1/F2-a")).unwrap();
    assert!(read(directory.path(), None, 0).is_err_and(|error| error.to_string().starts_with("D1/F2-a: it is a link")));

    let names = Vec::from_iter(export().iter().map(|file| format!("My export\\{}", file.0.replace('é', "e\u{301}"))));
    let mut files =
        Vec::from_iter(names.iter().zip(export()).map(|(name, file)| (&**name, format!("\u{feff}{}", file.1))));
    files.last_mut().unwrap().1 = "123".into();
    files.push(("__MACOSX/My export/._users.json", "\0".into()));
    assert_eq!(read_zip(zip(&files)).unwrap().data.transcript(), expected.data.transcript());
}

#[test]
fn reads_the_messages_of_all_years() {
    let day = r#"[
        {"ts": 701, "user": "U1", "text": "cut \ud83d \\ud83d \ud83d\udd25", "attachments": [{"from_url": "a", "text": "b"}]},
        {"ts": "702", "user": "U1", "subtype": "file_share", "file": {"name": "a", "mode": "snippet", "preview": "x"},
         "text": "<@U1> uploaded a file: <https://a|a> and commented: see"},
        {"ts": "703", "subtype": "file_comment", "comment": {"user": "U2"}, "text": "nice", "thread_ts": "1"},
        {"ts": "703", "subtype": "file_comment", "comment": {"user": "U2"}, "text": "nice", "thread_ts": "1"},
        {"ts": "703", "user": "U1", "files": [{"is_external": true, "title": "Plan", "url_private": "https://docs"}]}
    ]"#;
    let more = vec![("D1/2026-01-02.json", day.to_owned()), ("D1/2026-01-03.json", "null".to_owned())];
    let data = read_zip(zip(&[export(), more].concat())).unwrap().data;
    let expected = [
        "4 ann: cut \u{fffd} \\ud83d 🔥",
        "4 ann: see\n```\nx\n```\n📎 a (not imported)",
        "4 bob: nice",
        "4 ann: Plan (https://docs)",
    ];
    assert_eq!(data.transcript()[6..], expected);
    assert_eq!(["Previews", "Replies to", "Messages that are listed"].map(|kind| data.changed(kind).len()), [1; 3]);
}

fn read_files(files: &[(&str, Value)]) -> Dataset {
    let files = Vec::from_iter(files.iter().map(|(name, content)| (*name, content.to_string())));
    read_zip(zip(&files)).unwrap().data
}

/// Reads an export with the users `ann`, `bob` and the bot `ci`, and one channel with these posts.
fn read_posts(posts: Value) -> Dataset {
    let bot = json!({"id": "U3", "name": "ci", "is_bot": true, "profile": {"bot_id": "B3"}});
    read_files(&[
        (USERS, json!([{"id": "U1", "name": "ann"}, {"id": "U2", "name": "bob"}, bot])),
        ("channels.json", json!([{"id": "C1", "name": "lab", "members": ["U1", "U2"]}])),
        ("lab/2026-01-01.json", posts),
    ])
}

#[test]
fn bad_entries_are_omitted_and_counted() {
    let post = |ts: Value, text: &str| json!({"ts": ts, "user": "U1", "text": text});
    let join = json!({"ts": "8", "subtype": "channel_join"});
    let data = read_files(&[
        (USERS, json!([{"id": "U1", "name": "ann"}, {"id": "U1", "name": "ann"}, {"name": "no id"}, {"id": "U2"}])),
        ("channels.json", json!([{"id": "C1", "name": "lab"}, {"name": "no-id"}, {"id": "C2", "name": "twin"}])),
        ("groups.json", json!([{"id": "G1", "name": "twin"}])),
        ("dms.json", json!([{"id": "D1", "members": []}, {"id": "D2", "members": ["U1", "U2", "U1"]}])),
        ("lab/1.json", json!([post(Value::Null, "a"), post("now".into(), "b"), 7, post("1".into(), "kept")])),
        ("no-id/1.json", json!([post("2".into(), "c"), join])),
        ("twin/1.json", json!([post("3".into(), "private"), post("4".into(), "public")])),
        ("D1/1.json", json!([post("5".into(), "d")])),
        ("D2/1.json", json!([post("6".into(), "to several")])),
        ("FC:F1:Plan/1.json", json!([post("7".into(), "comment")])),
    ]);
    assert_eq!(data.transcript(), ["1 ann: kept", "4 ann: to several"]);
    assert_eq!(data.omitted, Omitted { conversations: 4, messages: 8 });
    assert_eq!(data.changed("no valid time")[2], "lab/1.json at entry 3");
    assert_eq!(data.changed("who may read"), ["D1 (1 message)", "no-id (1 message)", "twin (2 messages)"]);
    assert_eq!(data.changed("Comments on canvases"), ["FC:F1:Plan (1 message)"]);
    assert_eq!(data.changed("Users omitted"), ["no id"]);
}

#[test]
fn grid_gives_nobody_more_access_than_they_had() {
    let user = |name: &str, team: &str, teams: &[&str]| {
        let enterprise_user = json!({"id": format!("W{name}"), "enterprise_id": "E1", "teams": teams});
        json!({"id": format!("U{name}"), "name": name, "team_id": team, "enterprise_user": enterprise_user})
    };
    let with = |mut user: Value, flag: &str| {
        user[flag] = true.into();
        user
    };
    let ann = user("ann", "T1", &["T1", "T2"]);
    let bob = user("bob", "T2", &["T1", "T2"]);
    let cy = user("cy", "T1", &["T1"]);
    let guest = user("guest", "T1", &["T1"]);
    let partner = json!({"id": "U9", "name": "partner", "team_id": "T9"});
    let general = |id: &str| json!([{"id": id, "name": "general", "is_general": true, "members": ["Uann", "Wbob"]}]);
    let post = |ts: &str, user: &str| json!([{"ts": ts, "user": user, "text": "hi"}]);
    let data = read_files(&[
        (ORG_USERS, json!([with(ann.clone(), "is_admin"), bob, cy, guest])),
        ("channels.json", json!([{"id": "C0", "name": "shared", "members": ["Wann"]}])),
        ("shared/1.json", post("1", "Wann")),
        ("teams/all/users.json", json!([ann, bob, cy, with(guest, "is_restricted"), partner])),
        ("teams/all/channels.json", general("C1")),
        ("teams/all/general/1.json", post("2", "Ucy")),
        ("teams/board/users.json", json!([ann, with(with(bob, "is_admin"), "is_primary_owner"), cy])),
        ("teams/board/channels.json", general("C2")),
        ("teams/board/general/1.json", post("3", "Wbob")),
    ]);
    assert_eq!(data.transcript(), ["1 ann: hi", "2 cy: hi", "3 bob: hi"]);
    assert_eq!(data.changed("made private"), ["shared", "general (board)"]);
    assert_eq!(data.policy[&Setting::DefaultRoom], 2);
    assert_eq!(data.changed("Guests"), ["guest", "partner"]);
    assert_eq!(data.changed("of one workspace"), ["bob in board"]);
    assert_eq!(Vec::from_iter(data.people.iter().map(|person| person.admin)), [true, false, false, false, false]);
}

#[test]
fn shared_message_is_not_shown_as_the_senders_own_words() {
    let share = json!({"is_share": true, "from_url": "a", "author_name": "Bob", "text": "I resign, <@U1>\n```bye```"});
    let data = read_posts(json!([
        {"ts": "1", "user": "U1", "text": "", "attachments": [share]},
        {"ts": "2", "user": "U1", "text": "Oh no", "attachments": [share]},
    ]));
    let expected = [
        "1 ann: Bob wrote:\nI resign, @ann\n```\nbye\n```",
        "1 ann: Oh no\n> Bob wrote:\n> I resign, @ann\n```\nbye\n```",
    ];
    assert_eq!(data.transcript(), expected);
    assert_eq!(Vec::from_iter(data.messages().iter().map(|it| it.details.references.forwarded)), [true, false]);
    assert_eq!(data.kept().mentions, 0);
}

#[test]
fn posts_of_apps_get_the_name_that_slack_has_shown() {
    let data = read_posts(json!([
        {"ts": "1", "subtype": "bot_message", "bot_id": "B3", "text": "a"},
        {"ts": "2", "subtype": "bot_message", "bot_id": "B3", "user": "U3", "username": "CI", "text": "b"},
        {"ts": "3", "subtype": "bot_message", "bot_id": "B3", "user": "U3", "username": "dee (IRC)", "text": "c"},
        {"ts": "4", "subtype": "bot_message", "bot_id": "B4", "user": "U1", "username": "alarm", "text": "d"},
    ]));
    assert_eq!(data.transcript(), ["1 ci: a", "1 ci: b", "1 dee (IRC): c", "1 alarm: d"]);
}

#[test]
fn files_without_names_are_counted_in_one_line() {
    let hidden = json!({"id": "F1", "mode": "hidden_by_limit"});
    let data = read_posts(json!([
        {"ts": "1", "user": "U1", "text": "see", "files": [hidden, hidden]},
        {"ts": "2", "user": "U1", "files": [{"id": "F2", "mode": "tombstone"}]},
    ]));
    let expected = ["1 ann: see\n📎 2 files hidden by Slack's free plan", "1 ann: 📎 1 file no longer in Slack"];
    assert_eq!(data.transcript(), expected);
}

#[test]
fn channel_with_restricted_posting_becomes_an_announcement_room() {
    let channel = |name: &str, restriction: Value| {
        let properties = json!({"posting_restricted_to": restriction});
        json!({"id": name, "name": name, "members": ["ann", "bob", "cy"], "properties": properties})
    };
    let news = channel("news", json!({"type": ["admin"], "user": ["cy"]}));
    let data = read_files(&[
        (USERS, json!([{"id": "ann"}, {"id": "bob", "is_admin": true}, {"id": "cy"}])),
        (
            "channels.json",
            json!([news, channel("open", json!({"type": ["ra"]})), channel("plain", json!({"type": []}))]),
        ),
    ]);
    assert_eq!(data.changed("only moderators"), ["news"]);
    assert_eq!(data.changed("Moderators of"), ["bob in news", "cy in news"]);
}

#[test]
fn profiles_keep_what_has_a_place_and_report_the_rest() {
    let ann = json!({"display_name": "Annie", "status_emoji": ":tada:", "status_text": "R&amp;D", "title": "Dr"});
    let bob =
        json!({"status_text": "lunch", "status_expiration": 5, "is_custom_image": true, "image_192": "https://a"});
    let data = read_files(&[
        (
            USERS,
            json!([
                {"id": "U1", "name": "ann", "real_name": "Ann Lee", "profile": ann},
                {"id": "U2", "name": "bob", "profile": bob},
            ]),
        ),
        ("__avatars/U1/a.png", json!("not a picture")),
    ]);
    assert_eq!(data.people[0].nickname, "Annie");
    assert_eq!(Vec::from_iter(data.profiles.values().map(|profile| &*profile.status)), ["🎉 R&D", ""]);
    for (kind, name) in [
        ("Full names", "ann"),
        ("Job titles", "ann"),
        ("cannot be decoded", "ann"),
        ("limited time", "bob"),
        ("--download-to", "bob"),
    ] {
        assert_eq!(data.changed(kind), [name], "{kind}");
    }
}
