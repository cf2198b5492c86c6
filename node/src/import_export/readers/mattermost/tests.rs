use serde_json::json;

use super::*;
use crate::import_export::dataset::Conversation;

fn read_lines(lines: &[(&str, Value)]) -> Result<Export, Malformed> {
    let directory = tempfile::tempdir().unwrap();
    let lines = lines.iter().map(|&(kind, ref content)| format!("{}\n", json!({"type": kind, kind: content})));
    std::fs::write(directory.path().join("import.jsonl"), String::from_iter(lines)).unwrap();
    std::fs::create_dir_all(directory.path().join("data/1")).unwrap();
    std::fs::write(directory.path().join("data/1/plan.pdf"), "%PDF").unwrap();
    read(&directory.path().join("import.jsonl"), 1 << 40)
}

#[test]
fn reads_threads_and_keeps_teams_apart() {
    let team = |name| json!({"name": name, "channels": [{"name": "town-square"}]});
    let square = |team| json!({"team": team, "name": "town-square", "display_name": "Square", "type": "O"});
    let reply = json!({"user": "bob", "message": "", "create_at": 4, "attachments": [{"path": "1/plan.pdf"}, {"path": "../import.jsonl"}]});
    let hook = json!({"user": "ann", "create_at": 9, "props": {"override_username": "ci", "attachments": [{"text": "built"}]}});
    let lines = [
        ("version", json!(1)),
        ("team", json!({"name": "all"})),
        ("team", json!({"name": "board"})),
        ("channel", square("all")),
        ("channel", square("board")),
        (
            "user",
            json!({"username": "ann", "first_name": "Ann", "last_name": "A.", "teams": [team("all"), team("board")]}),
        ),
        ("user", json!({"username": "bob", "teams": [team("all")]})),
        ("user", json!({"username": "cy", "roles": "system_guest", "teams": null})),
        (
            "post",
            json!({"team": "all", "channel": "town-square", "user": "ann", "message": "@bob _now_?", "create_at": 5,
            "edit_at": 6, "is_pinned": true, "replies": [reply, hook], "reactions": [{"user": "bob", "emoji_name": "+1"}]}),
        ),
        (
            "direct_post",
            json!({"channel_members": ["bob", "ann", "cy"], "user": "cy", "message": "hi", "create_at": 1}),
        ),
        ("direct_post", json!({"channel_members": ["bob", "bob"], "user": "bob", "message": "note", "create_at": 2})),
    ];
    let data = read_lines(&lines).unwrap().data;
    let files = "1 bob: [file: plan.pdf, 4 B]\n📎 import.jsonl (not imported)";
    assert_eq!(data.transcript(), ["3 cy: hi", "4 bob: note", "1 ann: @bob *now*?", files, "1 ci: built"]);
    assert_eq!(data.kept().to_string(), "2 replies, 1 reaction, 1 mention, 1 edit mark, 1 pin and 1 file");
    assert_eq!((data.changed("Guests"), data.changed("made private")), (vec!["cy"], vec!["Square (board)"]));
    let is_public = |it: &Conversation| matches!(it, Conversation::Room(room) if room.public);
    assert_eq!(Vec::from_iter(data.conversations.iter().map(is_public)), [true, false, false, false]);
    assert!(data.people[0].nickname == "Ann A." && data.people[2].suspended);
}

#[test]
fn ldap_users_get_the_key_by_which_the_directory_knows_them() {
    let ldap = |name: &str, id: &str| ("user", json!({"username": name, "auth_service": "ldap", "auth_data": id}));
    let lines = [
        ("version", json!(1)),
        ldap("ann", " A.Smith "),
        ldap("Bob", ""),
        ldap("cy", r"\1E\bc\ff"),
        ldap("dee", "twin"),
        ldap("eve", "Twin"),
        ldap("fay", &"x".repeat(DIRECTORY_KEY_BYTES_MAX + 1)),
        ("user", json!({"username": "gus", "auth_service": "saml", "auth_data": "gus"})),
        ("user", json!({"username": "hal", "auth_service": null})),
    ];
    let directory = |key: &str| SourceLogin::Directory { key: key.to_owned() };
    let unusable = || SourceLogin::Service("ldap, without a usable id".to_owned());
    let expected = [
        directory("a.smith"),
        directory("bob"),
        directory("1ebcff"),
        unusable(),
        unusable(),
        unusable(),
        SourceLogin::Service("saml".to_owned()),
    ];
    let logins = read_lines(&lines).unwrap().data.logins;
    assert_eq!(Vec::from_iter(logins.into_values()), expected);
}

#[test]
fn other_kind_of_file_is_rejected() {
    let error = read_lines(&[("post", json!({}))]).err().unwrap().to_string();
    assert!(error.contains("line 1: it is not a Mattermost export"), "{error}");
}

#[test]
fn bad_entries_are_omitted_and_counted() {
    let reply = json!({"user": "ann", "message": "kept", "create_at": 5});
    let lines = [
        ("version", json!(1)),
        ("channel", json!({"team": "t", "name": "lab", "type": "O"})),
        ("channel", json!({"team": "t", "name": "lab", "type": "P"})),
        ("user", json!({"username": "ann", "teams": [{"name": "t"}]})),
        ("user", json!({"username": "ann"})),
        ("post", json!({"team": "t", "channel": "lab", "user": "ann", "message": "no time", "replies": [reply]})),
        ("post", json!({"team": "t", "channel": "gone", "user": "ann", "create_at": 1, "replies": [reply, reply]})),
        ("", json!({})),
    ];
    let data = read_lines(&lines).unwrap().data;
    assert_eq!(data.transcript(), ["1 ann: kept"]);
    assert_eq!(data.omitted.messages, 4);
    assert_eq!(data.changed("no valid time"), ["line 6"]);
    assert!(matches!(&data.conversations[..], [Conversation::Room(room)] if !room.public));
}

#[test]
fn schemes_and_roles_decide_who_may_write() {
    let role = |permission: &str| json!({"name": "channel_user", "permissions": [permission]});
    let scheme = |name: &str, role: Value| ("scheme", json!({"name": name, "default_channel_user_role": role}));
    let channel =
        |team: &str, name: &str, scheme: Value| ("channel", json!({"team": team, "name": name, "scheme": scheme}));
    let member = |name: &str, roles: &str| {
        ("user", json!({"username": name, "teams": [{"name": "a", "roles": roles, "channels": [{"name": "news"}]}]}))
    };
    let lines = [
        ("version", json!(1)),
        ("role", role("read_channel")),
        scheme("readers", role("read_channel")),
        scheme("writers", role("create_post")),
        ("team", json!({"name": "a", "scheme": "writers"})),
        ("team", json!({"name": "b"})),
        channel("a", "chat", Value::Null),
        channel("a", "news", "readers".into()),
        channel("a", "unknown", "missing".into()),
        channel("b", "frozen", "writers".into()),
        member("ann", "team_user"),
        member("bob", "team_admin team_user"),
    ];
    let data = read_lines(&lines).unwrap().data;
    assert_eq!(data.changed("only moderators"), ["news (a)", "frozen (b)"]);
    assert_eq!(data.changed("Moderators of"), ["bob in news (a)"]);
    assert_eq!(data.changed("lacks their permission scheme"), ["unknown (a)"]);
    assert_eq!(data.changed("Administrators of a team"), ["bob (team_admin of a)"]);
}

#[test]
fn notification_level_is_the_louder_one_of_desktop_and_phone() {
    use wire::v2::notify::NotifyLevel::{All, Mentions, Nothing};

    let defaults = DefaultLevels::of(&json!({"notify_props": {"desktop": "mention", "mobile": "none"}}));
    for (props, in_channel, in_direct_channel) in [
        (json!({"desktop": "default", "mobile": "default"}), Mentions, All),
        (json!({"desktop": "none", "mobile": "all"}), All, All),
        (json!({"desktop": "none"}), Nothing, Nothing),
        (json!({"desktop": "all", "mark_unread": "mention"}), Nothing, Nothing),
    ] {
        let membership = json!({"username": "ann", "notify_props": props});
        assert_eq!(settings::in_channel(&membership, defaults).notify, in_channel, "{props}");
        let direct = json!({"participants": [membership]});
        assert_eq!(settings::in_direct_channel(&direct, "ann", defaults).notify, in_direct_channel, "{props}");
    }
}

#[test]
fn read_position_counts_the_tombstone_of_a_missing_post() {
    let reply = |time_ms: u64| json!({"user": "ann", "message": "reply", "create_at": time_ms});
    let participants = json!([{"username": "ann"}, {"username": "bob", "last_viewed_at": 3}]);
    let event = json!({"channel_members": ["ann", "bob"], "type": "system_x", "create_at": 1,
                       "replies": [reply(2), reply(3), reply(4)]});
    let lines = [
        ("version", json!(1)),
        ("direct_channel", json!({"participants": participants, "shown_by": []})),
        ("direct_post", event),
    ];
    let members = read_lines(&lines).unwrap().data.members;
    assert_eq!(Vec::from_iter(members.iter().map(|it| (it.read, it.hidden))), [(u64::MAX, true), (3, false)]);
}

#[test]
fn post_of_a_webhook_is_not_that_of_its_creator() {
    let props = json!({"from_webhook": "true", "webhook_display_name": "alarm"});
    let post = |members: Value, time_ms: u64| {
        let post =
            json!({"channel_members": members, "user": "ann", "message": "down", "create_at": time_ms, "props": props});
        ("direct_post", post)
    };
    let lines = [("version", json!(1)), post(json!(["ann", "bob", "cy"]), 1), post(json!(["ann", "bob"]), 2)];
    assert_eq!(read_lines(&lines).unwrap().data.transcript(), ["1 alarm: down", "2 ann: alarm wrote:\ndown"]);
}
