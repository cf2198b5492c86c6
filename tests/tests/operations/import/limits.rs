//! A small file cannot make `node import` use much memory.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;

use harness::cluster::{Cluster, built, program_at, run_to_end};
use rusqlite::Connection;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

/// Address space that the command gets, in KiB.
const MEMORY_KIB_MAX: u64 = 1_000_000;

const USERS: (&str, &str) = ("users.json", r#"[{"id": "U1", "name": "ann"}]"#);
const CHANNELS: (&str, &str) = ("channels.json", r#"[{"id": "C1", "name": "lab", "members": ["U1"]}]"#);
const VERSION: &str = "{\"type\": \"version\", \"version\": 1}\n";

/// Makes a dry run in limited memory, which must fail in an orderly way. Returns its error.
fn refusal(cluster: &Cluster, file: &Path, options: &[&str]) -> String {
    let mut command = program_at(Path::new("sh"));
    command.args(["-c", &format!("ulimit -v {MEMORY_KIB_MAX} && exec \"$@\""), "sh"]).arg(built("node"));
    command.args(["import", "--dry-run"]).arg(file).args(options).arg("--data-dir").arg(&cluster.nodes[0].dir);
    let output = run_to_end(&mut command);
    let error = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(1), "{error}");
    error
}

/// The refusal of a zip archive with these `files`. Random padding keeps it below the limit on its expansion.
fn refusal_of_zip(format: &str, files: &[(&str, &str)]) -> String {
    let cluster = Cluster::start(1);
    let path = cluster.profile("export.zip");
    let mut zip = ZipWriter::new(File::create(&path).unwrap());
    for (name, content) in files {
        zip.start_file(*name, SimpleFileOptions::default()).unwrap();
        zip.write_all(content.as_bytes()).unwrap();
    }
    let mut padding = vec![0; files.iter().map(|(_, content)| content.len()).sum::<usize>() / 90];
    fastrand::Rng::with_seed(1).fill(&mut padding);
    zip.start_file("padding", SimpleFileOptions::default()).unwrap();
    zip.write_all(&padding).unwrap();
    zip.finish().unwrap();
    refusal(&cluster, &path, &["--from", format])
}

/// A list of this many objects, each of which takes a hundred times the memory of its JSON.
fn objects(count: usize) -> String {
    format!("[{}0]", r#"{"":0},"#.repeat(count))
}

#[test]
fn huge_entry_of_slack_is_refused() {
    let error = refusal_of_zip("slack", &[("users.json", &format!("[{}]", objects(2_000_000)))]);
    assert!(error.contains("users.json: an entry is larger than 2 MiB"), "{error}");
}

#[test]
fn flood_of_omitted_entries_is_refused() {
    let folder = "x".repeat(1000);
    let channels = CHANNELS.1.replace("lab", &folder);
    let day = format!("[{}0]", "0,".repeat(2_000_000));
    let error = refusal_of_zip("slack", &[USERS, (CHANNELS.0, &channels), (&format!("{folder}/1.json"), &day)]);
    assert!(error.contains("far more memory"), "{error}");
}

#[test]
fn flood_of_unlisted_people_is_refused() {
    let post = |ts: u64| {
        let users = Vec::from_iter((0..20_000).map(|user| format!("\"{ts}-{user}\""))).join(",");
        format!(r#"{{"ts": {ts}, "user": "U1", "text": "x", "reactions": [{{"name": "+1", "users": [{users}]}}]}}"#)
    };
    let day = format!("[{}]", Vec::from_iter((1..30).map(post)).join(","));
    let error = refusal_of_zip("slack", &[USERS, CHANNELS, ("lab/1.json", &day)]);
    assert!(error.contains("far more memory"), "{error}");
}

#[test]
fn huge_line_of_mattermost_is_refused() {
    for (count, reason) in [(2_000_000, "more than 500000 values"), (2_500_000, "larger than 16 MiB")] {
        let error = refusal_of_zip("mattermost", &[("import.jsonl", &format!("{VERSION}{}", objects(count)))]);
        assert!(error.contains("line 2: ") && error.contains(reason), "{error}");
    }
}

#[test]
fn channels_of_mattermost_do_not_keep_their_json() {
    let ballast = objects(100_000);
    let channel =
        |name| format!("{{\"type\": \"channel\", \"channel\": {{\"name\": \"{name}\", \"x\": {ballast}}}}}\n");
    let lines = format!("{VERSION}{}not JSON", String::from_iter((0..20).map(channel)));
    assert!(refusal_of_zip("mattermost", &[("import.jsonl", &lines)]).contains("line 22: "));
}

#[test]
fn endless_line_of_an_export_is_refused() {
    let cluster = Cluster::start(1);
    let path = cluster.profile("export.jsonl");
    fs::write(&path, " ".repeat(2 << 20)).unwrap();
    assert!(refusal(&cluster, &path, &["--from", "samira"]).contains("line 1: the line is too long"));
}

#[test]
fn database_of_the_original_with_computed_messages_is_refused() {
    let cluster = Cluster::start(1);
    let path = cluster.profile("chat_app.db");
    let statements = "CREATE TABLE users (id INTEGER PRIMARY KEY, username TEXT, nickname TEXT, password TEXT);
        CREATE TABLE userconfig (username TEXT, msg_view_limit INTEGER);
        CREATE TABLE messages (id INTEGER PRIMARY KEY, sender_id, receiver_id, timestamp, read);
        INSERT INTO messages VALUES (1, 'ann', 'bob', '2025-03-01T10:00:00', 0);
        ALTER TABLE messages ADD COLUMN content AS (zeroblob(300000000))";
    Connection::open(&path).unwrap().execute_batch(statements).unwrap();
    let error = refusal(&cluster, &path, &["--from", "original", "--zone", "UTC"]);
    assert!(error.contains("computed values"), "{error}");
}
