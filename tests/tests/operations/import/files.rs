//! No attached file is lost on its way out of a cluster, or into one.

use std::fs;
use std::net::Ipv4Addr;

use harness::cluster::{Cluster, Node, json_answer, program, run_to_end};
use harness::files::Upload;
use harness::v2_client::{Client, password};
use harness::{expect_reply, rooms};
use serde_json::{Value, json};
use wire::codec::Codec;
use wire::v2::Request;
use wire::v2::request::{Board, QuietHours, Report};

use super::{GIF, export, import};

/// Runs `chat` with a profile and the password of `name`, and returns what it prints.
fn chat(cluster: &Cluster, name: &str, words: &[&str]) -> String {
    let mut command = program("chat");
    command.arg("--data-dir").arg(cluster.profile(name)).env("SAMIRA_PASSWORD", name.repeat(5));
    let output = run_to_end(command.args(["--connect", &cluster.nodes[0].address().to_string()]).args(words));
    assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn export_to(node: &Node, file: &std::path::Path, options: &[&str]) -> Value {
    json_answer(&node.cli(&[&["export", file.to_str().unwrap(), "--json"], options].concat())).unwrap()
}

#[test]
fn export_leaves_files_out_only_on_request_and_a_second_import_adds_them() {
    let old = Cluster::start(1);
    let source = &old.nodes[0];
    let mut ann = Client::logged_in(source.address(), Codec::Samira2, "ann").unwrap();
    Upload::random(1, 5000).send(&mut ann, source.address(), "ann", "a.bin", "").unwrap();

    let refused = source.cli(&["export"]);
    assert_eq!((refused.status.code(), refused.stdout.len()), (Some(1), 0));
    assert!(String::from_utf8_lossy(&refused.stderr).contains("--without-files"));
    let bare = old.profile("bare.jsonl");
    assert_eq!(export_to(source, &bare, &["--without-files"])["files_omitted"], 1);
    assert!(!old.profile("bare.jsonl.files").exists());
    assert_eq!(fs::read_to_string(&bare).unwrap(), export(source));
    let complete = old.profile("complete.jsonl");
    assert_eq!(export_to(source, &complete, &[])["files"], 1);

    let new = Cluster::start(1);
    let target = &new.nodes[0];
    let added = [&bare, &complete, &complete].map(|file| import(target, file, &["--from", "samira", "--yes"]).unwrap());
    assert_eq!(added.map(|answer| answer["added"]["files"].clone()), [0, 1, 0]);
    assert_eq!(export_to(target, &new.profile("copy.jsonl"), &[])["files"], 1);
}

#[test]
fn quiet_hours_boards_and_reports_with_their_files_survive_export_and_import() {
    let old = Cluster::start(1);
    let source = &old.nodes[0];
    chat(&old, "ann", &["signup", "ann"]);
    source.cli_stdout(&["account", "promote", "ann"]);
    let mut bob = rooms::greet(Ipv4Addr::LOCALHOST, source.address()).unwrap();
    bob.authenticate(harness::v2_client::signup("bob", &password("bob"))).unwrap().unwrap();
    let mut cy = Client::logged_in(source.address(), Codec::Samira2, "cy").unwrap();
    source.cli_stdout(&["account", "promote", "bob"]);

    let upload = Upload::random(1, 5000);
    let [_, conversation, number] = upload.send(&mut cy, source.address(), "bob", "threat.bin", "").unwrap();
    let digest = &"ab".repeat(32);
    let writes = [
        Request::Report(Report { conversation, number, reason: "scary", seq: bob.take_seq(), ..Report::default() }),
        Request::QuietHours(QuietHours {
            start: 1320,
            end: 420,
            offset: 60,
            zone: "Europe/Berlin",
            seq: bob.take_seq(),
        }),
        Request::Board(Board { username: "freezer", device: 7, digest, seq: bob.take_seq(), user: 0 }),
    ];
    for write in writes {
        bob.ask(write, expect_reply!(Done(_) => ())).unwrap();
    }
    // Only the report has the file afterwards.
    source.cli_stdout(&["account", "delete", "cy", "--with-messages", "--yes"]);
    let file = old.profile("export.jsonl");
    export_to(source, &file, &[]);

    let new = Cluster::start(1);
    let target = &new.nodes[0];
    let answer = import(target, &file, &["--from", "samira", "--yes"]).unwrap();
    chat(&new, "ann", &["login", "ann"]);
    let reports = chat(&new, "ann", &["admin", "reports", "--json"]);
    assert!(reports.contains("scary") && reports.contains("threat.bin"), "{reports}");
    assert!(chat(&new, "ann", &["admin", "board", "list"]).contains("freezer"));
    assert!(answer["changes"].to_string().contains("need a new key"), "{answer}");
    chat(&new, "ann", &["admin", "board", "key", "freezer"]);

    export_to(target, &new.profile("copy.jsonl"), &[]);
    let copy = fs::read_dir(new.profile("copy.jsonl.files")).unwrap().next().unwrap().unwrap();
    assert!(fs::read(copy.path()).unwrap() == upload.bytes);
    assert!(export(target).contains(r#""quiet_hours":{"start":1320,"end":420,"offset":60,"zone":"#));
}

#[test]
fn second_import_of_slack_attaches_the_files_and_pictures_that_the_first_lacked() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let root = cluster.profile("slack");
    let write = |name: &str, content: &[u8]| {
        fs::create_dir_all(root.join(name).parent().unwrap()).unwrap();
        fs::write(root.join(name), content).unwrap();
    };
    let post = |ts: &str, id: &str, name: &str| {
        let file = json!({"id": id, "name": name, "url_private": "https://files.slack.com/file"});
        json!({"ts": ts, "user": "U1", "text": "see", "files": [file]})
    };
    for (name, content) in [
        ("users.json", json!([{"id": "U1", "name": "ann", "profile": {"is_custom_image": true}}])),
        ("channels.json", json!([{"id": "C1", "name": "lab", "members": ["U1"]}])),
        ("lab/2026-01-01.json", json!([post("1", "F1", "notes.txt"), post("2", "F2", "secret.txt")])),
    ] {
        write(name, content.to_string().as_bytes());
    }
    let first = import(node, &root, &["--from", "slack", "--yes"]).unwrap();
    let mut reset = program("chat");
    reset.arg("--data-dir").arg(cluster.profile("ann")).env("SAMIRA_PASSWORD", "ann".repeat(5));
    let reset = run_to_end(reset.args(["--connect", first["reset_links"][0]["link"].as_str().unwrap(), "reset"]));
    assert!(reset.status.success(), "{reset:?}");
    assert!(chat(&cluster, "ann", &["history", "room:lab"]).contains("notes.txt (not imported)"));
    chat(&cluster, "ann", &["delete", "room:lab", "2"]);

    write("__uploads/F1/notes.txt", b"notes");
    write("__uploads/F2/secret.txt", b"secret");
    write("__avatars/U1/ann.gif", GIF);
    let preview = node.cli_stdout(&["import", "--from", "slack", root.to_str().unwrap(), "--dry-run"]);
    assert!(preview.starts_with("This adds 1 file and 1 profile picture"), "{preview}");
    let added = [(); 2].map(|()| import(node, &root, &["--from", "slack", "--yes"]).unwrap()["added"].clone());
    assert_eq!(added, [json!({"files": 1, "pictures": 1}), json!({"files": 0, "pictures": 0})]);

    // The profile has the message from before in its cache.
    assert_eq!(chat(&cluster, "ann", &["get", "room:lab", "1", "-o", "-"]), "notes");
    assert!(!chat(&cluster, "ann", &["history", "room:lab"]).contains("not imported"));
    assert_eq!(node.admin("status").unwrap()["files"], 1);
    assert!(export(node).contains(r#""jpeg":"/9j/"#));
    cluster.finish();
}

#[test]
fn second_import_of_mattermost_attaches_the_files_that_the_first_lacked() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let root = cluster.profile("mattermost");
    let post = json!({
        "channel_members": ["ann", "bob"], "user": "ann", "message": "see", "create_at": 1000,
        "attachments": [{"path": "a/dot.gif"}],
    });
    let lines = [json!({"type": "version", "version": 1}), json!({"type": "direct_post", "direct_post": post})];
    fs::create_dir_all(root.join("data/a")).unwrap();
    fs::write(root.join("import.jsonl"), lines.map(|line| line.to_string()).join("\n")).unwrap();
    import(node, &root, &["--from", "mattermost", "--yes"]).unwrap();

    fs::write(root.join("data/a/dot.gif"), GIF).unwrap();
    import(node, &root, &["--from", "mattermost", "--yes"]).unwrap();
    let copy = cluster.profile("copy.jsonl");
    let exported = export_to(node, &copy, &[]);
    assert!(fs::read_to_string(copy).unwrap().contains(r#""text":"[file: dot.gif, 35 B]\nsee""#));
    assert_eq!(exported["files"], 2, "the picture and its preview");
}
