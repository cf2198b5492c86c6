//! `node import` keeps everything for which Samira has a place, and reports the rest.

use std::fs;
use std::path::Path;

use harness::cluster::{Cluster, Node};
use rusqlite::Connection;
use serde_json::{Value, json};

use crate::import::{GIF, export, import};

/// The values of `keys` in each line of the type `kind` that the node exports.
fn exported(node: &Node, kind: &str, keys: &[&str]) -> Value {
    let lines: Vec<Value> = export(node).lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let values = |line: &Value| Value::from_iter(keys.iter().map(|key| line[key].clone()));
    lines.iter().filter(|line| line["type"] == kind).map(values).collect()
}

fn write(path: &Path, content: impl AsRef<[u8]>) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}

fn write_slack(root: &Path, files: &[(&str, Value)]) {
    for (name, content) in files {
        write(&root.join(name), content.to_string());
    }
}

fn slack_post(ts: &str, text: &str) -> Value {
    json!({"ts": ts, "user": "U1", "text": text})
}

#[test]
fn enterprise_grid_arrives_with_its_direct_and_shared_conversations() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let root = cluster.profile("grid");
    let users = json!([{"id": "U1", "name": "ann"}, {"id": "U2", "name": "bob"}]);
    let files = [
        ("org_users.json", users.clone()),
        ("dms.json", json!([{"id": "D1", "members": ["U1", "U2"]}])),
        ("D1/2026-01-01.json", json!([slack_post("1", "direct")])),
        ("channels.json", json!([{"id": "C1", "name": "shared", "members": ["U1"]}])),
        ("shared/2026-01-01.json", json!([slack_post("2", "shared")])),
        ("teams/one/users.json", users),
        ("teams/one/channels.json", json!([{"id": "C2", "name": "lab", "members": ["U1"]}])),
        ("teams/one/lab/2026-01-01.json", json!([slack_post("3", "in a workspace")])),
    ];
    write_slack(&root, &files);
    let answer = import(node, &root, &["--from", "slack", "--yes"]).unwrap();
    assert_eq!(exported(node, "message", &["text"]), json!([["direct"], ["shared"], ["in a workspace"]]));
    assert_eq!(answer["changes"], json!({}));
}

#[test]
fn later_export_reaches_nobody_who_has_left_a_private_channel_unless_that_is_allowed() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let root = cluster.profile("slack");
    let import_with = |members: &[&str], posts: Value, options: &[&str]| {
        let users = json!([{"id": "U1", "name": "ann"}, {"id": "U2", "name": "bob"}]);
        let groups = json!([{"id": "G1", "name": "staff", "members": members}]);
        write_slack(&root, &[("users.json", users), ("groups.json", groups), ("staff/2026-01-01.json", posts)]);
        import(node, &root, &[&["--from", "slack", "--yes"], options].concat())
    };
    let first = slack_post("1", "hello");
    let both = json!([first, slack_post("2", "about Bob")]);
    import_with(&["U1", "U2"], json!([first]), &[]).unwrap();

    assert!(import_with(&["U1"], both.clone(), &[]).unwrap_err().contains("bob in staff"));
    assert_eq!(exported(node, "message", &["text"]), json!([["hello"]]));
    import_with(&["U1"], both, &["--allow-other-readers"]).unwrap();
    assert_eq!(exported(node, "message", &["text"]), json!([["hello"], ["about Bob"]]));
}

#[test]
fn operator_learns_how_many_messages_are_not_imported() {
    let cluster = Cluster::start(1);
    let root = cluster.profile("slack");
    let files = [
        ("users.json", json!([{"id": "U1", "name": "ann"}])),
        ("channels.json", json!([{"id": "C1", "name": "lab", "members": ["U1"]}])),
        ("lab/2026-01-01.json", json!([{"user": "U1", "text": "no time"}, slack_post("1", "kept")])),
        ("D1/2026-01-01.json", json!([slack_post("2", "one"), slack_post("3", "two")])),
    ];
    write_slack(&root, &files);
    for option in ["--dry-run", "--yes"] {
        let text = cluster.nodes[0].cli_stdout(&["import", "--from", "slack", root.to_str().unwrap(), option]);
        assert!(
            text.contains("and 1 message") && text.contains("Not imported: 3 messages and 1 conversation."),
            "{text}"
        );
    }
}

#[test]
fn people_rights_and_shared_messages_of_slack_arrive_as_they_were() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let root = cluster.profile("slack");
    let ann = json!({"id": "U1", "name": "ann", "real_name": "Ann Lee", "profile": {"display_name": "Annie"}});
    let properties = json!({"posting_restricted_to": {"type": ["admin"], "user": ["U1"]}});
    let share = json!({"is_share": true, "author_name": "Cy", "text": "I resign"});
    let posts = json!([
        {"ts": "1", "user": "U1", "text": "see", "files": [{"id": "F1", "mode": "hidden_by_limit"}]},
        {"ts": "2", "user": "U1", "attachments": [share], "edited": {"ts": "3"}},
    ]);
    let files = [
        ("users.json", json!([ann, {"id": "U2", "name": "bob", "is_invited_user": true}])),
        ("channels.json", json!([{"id": "C1", "name": "news", "members": ["U1", "U2"], "properties": properties}])),
        ("news/2026-01-01.json", posts),
    ];
    write_slack(&root, &files);
    import(node, &root, &["--from", "slack", "--yes"]).unwrap();

    let arrived = json!([
        exported(node, "person", &["nickname", "suspended"]),
        exported(node, "room", &["announce"]),
        exported(node, "message", &["text", "forwarded", "edited_ms"]),
    ]);
    let messages =
        json!([["see\n📎 1 file hidden by Slack's free plan", null, null], ["Cy wrote:\nI resign", true, 3000]]);
    assert_eq!(arrived, json!([[["Annie", null], ["bob", true]], [[true]], messages]));
}

/// Writes an export of Mattermost in which the user `author` has mentioned Bob after his last visit.
fn write_mattermost(root: &Path, author: &str) {
    let user = |name: &str, mail: &str, membership: Value| {
        let team = json!({"name": "t", "channels": [membership]});
        json!({"username": name, "email": mail, "teams": [team]})
    };
    let membership = json!({
        "name": "lab", "favorite": true, "notify_props": {"mark_unread": "mention"},
        "last_viewed_at": 1500, "mention_count": 1,
    });
    let mut bob = user("bob", "bob@example.org", membership);
    bob["profile_image"] = "users/2/profile.png".into();
    let post = |text: &str, time_ms: u64| {
        json!({
            "team": "t", "channel": "lab", "user": author, "message": text, "create_at": time_ms,
        })
    };
    let lines = [
        ("version", json!(1)),
        ("channel", json!({"team": "t", "name": "lab", "type": "P"})),
        ("user", user(author, "ann@example.org", json!({"name": "lab"}))),
        ("user", bob),
        ("post", post("seen", 1000)),
        ("post", post("@bob look", 2000)),
    ];
    let lines = lines.map(|(kind, content)| json!({"type": kind, kind: content}).to_string());
    write(&root.join("import.jsonl"), lines.join("\n"));
    write(&root.join("data/users/2/profile.png"), GIF);
}

#[test]
fn mutes_favourites_unread_mentions_and_pictures_of_mattermost_arrive() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let root = cluster.profile("mattermost");
    write_mattermost(&root, "ann");
    import(node, &root, &["--from", "mattermost", "--yes"]).unwrap();

    let members = exported(node, "member", &["person", "read", "pinned", "notify"]);
    assert_eq!(members, json!([[1, 2, null, null], [2, 1, true, 2]]));
    assert_eq!(exported(node, "message", &["mentions"]), json!([[null], [[2]]]));
    let profiles = exported(node, "profile", &["person", "jpeg"]);
    assert!(profiles[0][0] == 2 && profiles[0][1].as_str().unwrap().starts_with("/9j/"), "{profiles}");
}

#[test]
fn user_who_was_renamed_between_two_exports_gets_her_posts_once() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let root = cluster.profile("mattermost");
    let [_, second] = ["ann", "ann.lee"].map(|name| {
        write_mattermost(&root, name);
        import(node, &root, &["--from", "mattermost", "--yes"]).unwrap()
    });
    assert_eq!(exported(node, "message", &["person", "text"]), json!([[1, "seen"], [1, "@bob look"]]));
    assert_eq!(json!([second["people"], second["messages"]]), json!([0, 0]));
}

#[test]
fn message_that_the_original_stored_for_the_wrong_person_stays_with_its_sender() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let file = cluster.profile("chat_app.db");
    let statements = "CREATE TABLE users (id INTEGER PRIMARY KEY, username TEXT UNIQUE, nickname TEXT, password TEXT);
        CREATE TABLE userconfig (username TEXT UNIQUE, msg_view_limit INTEGER);
        CREATE TABLE messages (id INTEGER PRIMARY KEY, sender_id INTEGER, receiver_id INTEGER, content TEXT,
                               timestamp TEXT, read INTEGER);
        INSERT INTO users VALUES (1, 'ann', '', ''), (2, 'ann_lee', '', ''), (3, 'bob', '', '');
        INSERT INTO messages VALUES (1, 'ann_lee', 'ann', 'for bob', '2025-03-01T10:00:00', 0)";
    Connection::open(&file).unwrap().execute_batch(statements).unwrap();
    let answer = import(node, &file, &["--from", "original", "--zone", "UTC", "--yes"]).unwrap();

    assert_eq!(exported(node, "direct", &["people"]), json!([[[2, 2]]]));
    assert_eq!(exported(node, "message", &["text"]), json!([["for bob"]]));
    assert!(answer["changes"].to_string().contains("ann_lee (1 message stored for ann)"), "{answer}");
}
