//! `node export` and `node import`.

mod files;
mod limits;

use std::fs;
use std::io::{BufRead as _, BufReader, Read, Write as _};
use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::Stdio;
use std::thread;

use data_encoding::HEXLOWER;
use harness::cluster::{Cluster, Node, bare_command, json_answer, run_to_end};
use harness::files::Upload;
use harness::impostor::server_config;
use harness::{legacy_client, rooms, terminal, v2_client};
use rusqlite::{Connection, OpenFlags};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use sign_in::totp::Secret;
use wire::codec::Codec;
use wire::v2::request::SignIn;
use wire::v2::{Code, Request};

/// A picture of one pixel.
pub(crate) const GIF: &[u8] = b"GIF89a\x01\0\x01\0\x80\0\0\0\0\0\xff\xff\xff,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";

/// A cluster with a default room and a link for the first administrator, as an operator starts it.
fn new_cluster() -> Cluster {
    Cluster::start_prepared(1, |node| node.env.push(("SAMIRA_TEST_FIRST_RUN".into(), "true".into())))
}

/// The lines of an export.
pub(crate) fn export(node: &Node) -> String {
    let output = node.cli(&["export", "--without-files"]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

pub(crate) fn import(node: &Node, file: &Path, options: &[&str]) -> Result<Value, String> {
    json_answer(&node.cli(&[&["import", file.to_str().unwrap(), "--json"], options].concat()))
}

#[test]
fn export_import_and_export_give_the_same_lines() {
    let (old, new) = (new_cluster(), new_cluster());
    let (source, target) = (&old.nodes[0], &new.nodes[0]);
    let (mut ann, chat) =
        legacy_client::Client::with_conversation(source.address(), Codec::Json, ["ann", "bob"]).unwrap();
    for text in ["two\nlines", "ünread"] {
        ann.send(&chat, "ann", text).unwrap();
    }
    let mut cy = rooms::greet([127, 0, 0, 1].into(), source.address()).unwrap();
    cy.authenticate(v2_client::signup("cy", &v2_client::password("cy"))).unwrap().unwrap();
    let room = rooms::create(&mut cy, "lab").unwrap();
    rooms::add(&mut cy, room, &[1, 2]).unwrap();
    let commands: [&[&str]; 5] = [
        &["account", "promote", "ann"],
        &["account", "add", "robot", "--bot"],
        &["account", "add", "dee"],
        &["account", "delete", "bob", "--yes"],
        &["policy", "set", "signup", "closed"],
    ];
    for words in commands {
        json_answer(&source.cli(&[words, &["--json"]].concat())).unwrap();
    }

    let file = old.profile("export.jsonl");
    json_answer(&source.cli(&["export", file.to_str().unwrap(), "--json"])).unwrap();
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    let lines = fs::read_to_string(&file).unwrap();
    for part in ["ünread", r#""type":"notice""#, r#""role":"owner""#, r#""role":"out""#, "default-room"] {
        assert!(lines.contains(part), "no {part} in {lines}");
    }

    let (empty, truncated) = (export(target), old.profile("truncated.jsonl"));
    fs::write(&truncated, &lines[..lines.len() - 5]).unwrap();
    let error = import(target, &truncated, &["--from", "samira", "--yes"]).unwrap_err();
    assert!(error.contains(&format!("line {}: ", lines.lines().count())), "{error}");
    assert!(import(target, &file, &["--from", "samira"]).unwrap_err().contains("--yes"));
    assert_eq!(import(target, &file, &["--from", "samira", "--dry-run"]).unwrap()["messages"], 2);
    assert_eq!(export(target), empty);

    let answer = import(target, &file, &["--from", "samira", "--yes"]).unwrap();
    assert_eq!((&answer["changes"], &answer["reset_links"][0]["username"]), (&json!({}), &json!("dee")));
    assert_eq!(answer["logins"]["second_factors_unmarked"], Value::Null);
    assert_eq!(export(target), lines);
    let mut ann = legacy_client::Client::connect(target.address(), Codec::Json).unwrap();
    ann.login("ann").unwrap();
}

#[test]
fn dry_run_and_import_both_report_the_files_that_a_piped_export_lacks() {
    let old = Cluster::start(1);
    let new = Cluster::start(1);
    let source = &old.nodes[0];
    let target = &new.nodes[0];
    let mut ann = v2_client::Client::logged_in(source.address(), Codec::Samira2, "ann").unwrap();
    Upload::random(1, 5000).send(&mut ann, source.address(), "ann", "a.bin", "").unwrap();

    let complete = old.profile("complete.jsonl");
    json_answer(&source.cli(&["export", complete.to_str().unwrap(), "--json"])).unwrap();
    let preview = import(target, &complete, &["--from", "samira", "--dry-run"]).unwrap();
    assert_eq!(preview["kept"]["files"], 1, "{preview}");

    let piped = old.profile("piped.jsonl");
    fs::write(&piped, export(source)).unwrap();
    let preview = import(target, &piped, &["--from", "samira", "--dry-run"]).unwrap();
    assert_eq!(preview["kept"]["files"], 0, "{preview}");
    assert!(preview["changes"].to_string().contains("Files not imported"), "{preview}");

    let imported = import(target, &piped, &["--from", "samira", "--yes"]).unwrap();
    assert_eq!(imported["kept"], preview["kept"]);
    assert_eq!(imported["changes"], preview["changes"]);
}

/// Sends a request that logs in, on a new connection. Returns the code of the refusal, if there is one.
fn refusal_of(node: &Node, request: Request<'_>) -> Option<Code> {
    let mut client = v2_client::Client::connect(node.address(), Codec::Samira2).unwrap();
    client.authenticate(request).unwrap().err()
}

#[test]
fn account_with_a_second_factor_is_named_and_gets_a_reset_link_in_place_of_its_password() {
    let old = Cluster::start(1);
    let new = Cluster::start(1);
    let source = &old.nodes[0];
    let target = &new.nodes[0];
    let password = v2_client::password("shared");
    for name in ["ann", "bob"] {
        assert_eq!(refusal_of(source, v2_client::signup(name, &password)), None);
    }
    let secret = Secret([7; 20]);
    let base32_secret = secret.to_base32();
    let code = secret.code(harness::faults::clock::true_time().as_secs());
    let enrol =
        SignIn { username: "ann", password: &password, otp: &code, secret: &base32_secret, ..SignIn::default() };
    assert_eq!(refusal_of(source, Request::SignIn(enrol)), None);

    let file = old.profile("export.jsonl");
    let exported = source.cli(&["export", file.to_str().unwrap(), "--json"]);
    assert_eq!(json_answer(&exported).unwrap()["second_factors"], json!(["ann"]));
    let piped = source.cli(&["export"]);
    for output in [&exported, &piped] {
        let warning = String::from_utf8_lossy(&output.stderr);
        assert!(warning.contains("two-factor authentication") && warning.contains(": ann"), "{warning}");
    }

    // Programs that read exports rely on this version and this value (docs/operations/import-export.md).
    let lines = fs::read_to_string(&file).unwrap();
    assert!(lines.starts_with(r#"{"type":"samira","version":2}"#), "{lines}");
    assert!(lines.contains(r#""password_hash":"$argon2id$withheld$second-factor","created_ms""#), "{lines}");

    let preview = target.cli_stdout(&["import", file.to_str().unwrap(), "--from", "samira", "--dry-run"]);
    assert!(preview.contains("must turn it on again (1):\n  ann"), "{preview}");
    let answer = import(target, &file, &["--from", "samira", "--yes"]).unwrap();
    assert_eq!(answer["logins"]["second_factors"], json!(["ann"]));
    assert_eq!(answer["changes"], json!({}));
    assert_eq!(answer["reset_links"].as_array().unwrap().len(), 1);
    assert_eq!(answer["reset_links"][0]["username"], "ann");
    assert_eq!(refusal_of(target, v2_client::login("ann", &password)), Some(Code::BadCredentials));
    assert_eq!(refusal_of(target, v2_client::login("bob", &password)), None);
}

#[test]
fn import_reports_damaged_passwords_and_working_webhooks() {
    let cluster = new_cluster();
    let (node, file) = (&cluster.nodes[0], cluster.profile("export.jsonl"));
    let truncated = "$argon2id$v=19$m=400,t=4,p=1$XxBN1ZsoZSrLjGmG$ClQSHF9HEPx5qhYc";
    let lines = [
        json!({"type": "samira", "version": 1}),
        json!({"type": "person", "id": 1, "name": "ann", "nickname": "Ann", "created_ms": 1, "password_hash": truncated}),
        json!({"type": "person", "id": 2, "name": "alerts", "nickname": "Alerts", "created_ms": 1, "bot": true}),
        json!({"type": "room", "id": 1, "name": "lab"}),
        json!({"type": "webhook", "person": 2, "conversation": 1, "by": 1, "sha256": "0".repeat(64)}),
        json!({"type": "end", "lines": 5}),
    ];
    fs::write(&file, lines.map(|line| line.to_string()).join("\n")).unwrap();
    let answer = import(node, &file, &["--from", "samira", "--yes"]).unwrap();
    assert_eq!(Vec::from_iter(answer["changes"].as_object().unwrap().values()), [&json!(["ann"]), &json!(["Alerts"])]);
    assert_eq!(answer["reset_links"][0]["username"], "ann");
    let again = node.cli(&["import", file.to_str().unwrap(), "--from", "samira", "--yes"]);
    assert!(String::from_utf8_lossy(&again.stdout).contains("No account or message was imported again"));
}

#[test]
fn import_resumes_after_the_leader_is_killed() {
    let mut lines = vec![
        r#"{"type":"samira","version":2}"#.to_owned(),
        r#"{"type":"person","id":1,"name":"ann","nickname":"ann","created_ms":1}"#.to_owned(),
        r#"{"type":"room","id":1,"name":"lab"}"#.to_owned(),
    ];
    let message = |at| format!(r#"{{"type":"message","conversation":1,"person":1,"time_ms":{at},"text":"text"}}"#);
    lines.extend((0..40_000).map(message));
    lines.push(format!("{{\"type\":\"end\",\"lines\":{}}}\n", lines.len()));
    let cluster = Cluster::start(3);
    let file = cluster.profile("export.jsonl");
    fs::write(&file, lines.join("\n")).unwrap();

    // Runs the import on one node, and kills the leader once that node has stored more of it.
    let import_and_kill = |through: usize, leader: usize| {
        let node = &cluster.nodes[through];
        let state = Connection::open_with_flags(node.dir.join("state.db"), OpenFlags::SQLITE_OPEN_READ_ONLY).unwrap();
        let position = || {
            node.admin("barrier").unwrap();
            state.query_row("SELECT ifnull(max(position), 0) FROM imports", [], |row| row.get::<_, i64>(0)).unwrap()
        };
        let before = position();
        thread::scope(|scope| {
            let command = scope.spawn(|| import(node, &file, &["--from", "samira", "--yes"]));
            harness::wait_until("the import advances", || position() > before);
            cluster.nodes[leader].kill();
            command.join().unwrap()
        })
    };
    let first = cluster.leader();
    let error = import_and_kill(first, first).unwrap_err();
    assert!(error.contains("Run the same command again"), "{error}");
    cluster.wait_new_leader(first);
    cluster.start_together(&[first]);
    cluster.settle();
    let follower = cluster.follower();
    let answer = import_and_kill(follower, cluster.leader()).unwrap();
    assert!((1..100).contains(&answer["resumed_at_percent"].as_u64().unwrap()), "{answer}");
    let copy = cluster.profile("copy.jsonl");
    json_answer(&cluster.nodes[follower].cli(&["export", copy.to_str().unwrap(), "--json"])).unwrap();
    assert!(fs::read_to_string(copy).unwrap() == lines.join("\n"));
    cluster.finish();
}

#[test]
fn legacy_client_logs_in_and_sees_its_chats_after_an_import_of_the_original() {
    let cluster = Cluster::start(1);
    let (node, file) = (&cluster.nodes[0], cluster.profile("chat_app.db"));
    let password = v2_client::password("old");
    let statements = format!(
        "CREATE TABLE users (id INTEGER PRIMARY KEY, username TEXT UNIQUE, nickname TEXT, password TEXT);
         CREATE TABLE userconfig (username TEXT UNIQUE, msg_view_limit INTEGER);
         CREATE TABLE messages (id INTEGER PRIMARY KEY, sender_id INTEGER, receiver_id INTEGER, content TEXT,
                                timestamp TEXT, read INTEGER);
         INSERT INTO users VALUES (1, 'Ann', 'A', '{password}'), (2, 'ann', 'a', '{password}'), (3, '007', 'B', '{password}');
         INSERT INTO userconfig VALUES ('007', 12);
         INSERT INTO messages VALUES (1, 'gone', '007', 'bye', '2025-03-01T10:00:00', 1),
                                     (2, '007', 'ann', 'hello', '2025-03-02T10:00:00.500000', 1),
                                     (3, 'ann', '007', 'unread', '2025-03-03T10:00:00.500000', 0)"
    );
    Connection::open(&file).unwrap().execute_batch(&statements).unwrap();
    assert!(import(node, &file, &["--from", "original", "--yes"]).unwrap_err().contains("--zone"));
    let answer = import(node, &file, &["--from", "original", "--zone", "-05:00", "--yes"]).unwrap();
    assert_eq!((&answer["people"], &answer["reset_links"]), (&json!(4), &json!([])));

    let connect = || legacy_client::Client::connect(node.address(), Codec::Json).unwrap();
    for name in ["Ann", "ann"] {
        connect().login_with(name, &password).unwrap();
    }
    let mut bond = connect();
    bond.login_with("007", &password).unwrap();
    let chats: Vec<_> = bond.chats("007").unwrap().into_iter().map(|chat| (chat.chat_id, chat.unread_count)).collect();
    assert_eq!(chats, [("007_ann".to_owned(), 1), ("007_gone".to_owned(), 0)]);
    bond.send("007_ann", "007", "again").unwrap();
    let messages = bond.messages("007_ann", "007").unwrap();
    assert_eq!(messages.iter().map(|message| &*message.content).collect::<Vec<_>>(), ["hello", "unread", "again"]);
    assert_eq!(bond.limit("007").unwrap(), "12");
}

/// Starts an HTTPS proxy that answers for Slack's hosts with these statuses. Returns its URL and its certificate.
fn file_server(statuses: &'static [u16], body: &'static [u8]) -> (String, String) {
    let identity =
        rcgen::generate_simple_self_signed(["files.slack.com", "avatars.slack-edge.com"].map(String::from)).unwrap();
    let config =
        server_config(vec![identity.cert.der().clone()], identity.signing_key.serialize_der().try_into().unwrap(), &[]);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let skip_head = |input: &mut dyn Read| BufReader::new(input).lines().any(|line| line.unwrap().is_empty());
    thread::spawn(move || {
        for (status, mut socket) in statuses.iter().zip(listener.incoming().flatten()) {
            skip_head(&mut socket);
            socket.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
            let mut tls =
                rustls::StreamOwned::new(rustls::ServerConnection::new(config.clone().into()).unwrap(), socket);
            skip_head(&mut tls);
            write!(tls, "HTTP/1.1 {status} \r\nContent-Length: {}\r\n\r\n", body.len()).unwrap();
            tls.write_all(body).and_then(|()| tls.flush()).unwrap();
            _ = tls.read(&mut [0]);
        }
    });
    let base64 = data_encoding::BASE64.encode(identity.cert.der());
    (url, format!("-----BEGIN CERTIFICATE-----\n{base64}\n-----END CERTIFICATE-----\n"))
}

#[test]
fn files_of_slack_come_from_the_archive_or_are_downloaded() {
    let (cluster, (proxy, certificate)) = (Cluster::start(1), file_server(&[503, 302, 200], GIF));
    let (node, archive) = (&cluster.nodes[0], cluster.profile("slack"));
    let files = json!([
        {"id": "F1", "name": "notes.txt"},
        {"name": "dot.gif", "url_private": "https://files.slack.com/F2/dot.gif?t=xoxe-1"},
        {"name": "status", "url_private": "https://files.slack.com@localhost/status"},
    ]);
    fs::create_dir_all(archive.join("lab/attachments")).unwrap();
    for (name, content) in [
        ("users.json", json!([{"id": "U1", "name": "ann"}]).to_string()),
        ("channels.json", json!([{"id": "C1", "name": "lab", "members": ["U1"]}]).to_string()),
        ("lab/2026-01-01.json", json!([{"ts": "1", "user": "U1", "files": files}]).to_string()),
        ("lab/attachments/F1-notes.txt", "notes".to_owned()),
        ("../root.pem", certificate),
    ] {
        fs::write(archive.join(name), content).unwrap();
    }
    let run = |option| {
        let mut command = bare_command();
        command
            .args(["import", "--from", "slack", "--json", option, "--download-to"])
            .arg(cluster.profile("downloads"));
        command.env("https_proxy", &proxy).env("SSL_CERT_FILE", archive.join("../root.pem"));
        json_answer(&run_to_end(command.arg(&archive).arg("--data-dir").arg(&node.dir)))
    };

    // Somebody has planted links to the CA key, under the names that the download reads and writes.
    let ca_key = node.dir.join("ca.key");
    let key_before = fs::read(&ca_key).unwrap();
    let downloads = cluster.profile("downloads");
    let planted = downloads.join(HEXLOWER.encode(&Sha256::digest("/F2/dot.gif")));
    fs::create_dir(&downloads).unwrap();
    symlink(&ca_key, &planted).unwrap();
    symlink(&ca_key, downloads.join("partial")).unwrap();
    let refused = run("--yes").unwrap_err();
    assert!(refused.contains("symbolic link"), "{refused}");
    fs::remove_file(planted).unwrap();

    assert!(run("--yes").unwrap_err().contains("nothing was imported"));
    assert!(fs::read(&ca_key).unwrap() == key_before);
    let failed = run("--dry-run").unwrap().to_string();
    assert!(
        failed.contains("asks for a login") && failed.contains("not at files.slack.com") && !failed.contains("xoxe"),
        "{failed}"
    );
    // The last run finds the file of the one before.
    assert_eq!(["--dry-run", "--yes"].map(|option| run(option).unwrap()["kept"]["files"].clone()), [2, 2]);

    json_answer(&node.cli(&["export", cluster.profile("copy").to_str().unwrap(), "--json"])).unwrap();
    let copies =
        fs::read_dir(cluster.profile("copy.files")).unwrap().map(|file| fs::read(file.unwrap().path()).unwrap());
    let mut copies = Vec::from_iter(copies);
    copies.sort();
    assert!(copies[0] == GIF && copies[1] == b"notes" && copies[2].starts_with(b"\xff\xd8"), "the last is the preview");
    cluster.finish();
}

#[test]
fn profile_pictures_of_slack_are_downloaded() {
    let cluster = Cluster::start(1);
    let (proxy, certificate) = file_server(&[200, 503], GIF);
    let node = &cluster.nodes[0];
    let archive = cluster.profile("slack");
    let user = |name: &str, host: &str| {
        let url = format!("https://{host}/{name}.gif");
        json!({"id": name, "profile": {"is_custom_image": true, "image_192": url}})
    };
    let host = "avatars.slack-edge.com";
    let users = json!([user("ann", host), user("bob", host), user("cy", "localhost")]);
    fs::create_dir(&archive).unwrap();
    fs::write(archive.join("users.json"), users.to_string()).unwrap();
    fs::write(cluster.profile("root.pem"), certificate).unwrap();

    let mut command = bare_command();
    command.args(["import", "--from", "slack", "--json", "--yes", "--download-to"]).arg(cluster.profile("downloads"));
    command.env("https_proxy", &proxy).env("SSL_CERT_FILE", cluster.profile("root.pem"));
    let answer = json_answer(&run_to_end(command.arg(&archive).arg("--data-dir").arg(&node.dir))).unwrap();
    assert_eq!(answer["changes"]["Profile pictures omitted, because their download has failed"], json!(["bob", "cy"]));
    let lines = export(node);
    assert!(lines.contains(r#"{"type":"profile","person":1,"#), "{lines}");
}

#[test]
fn import_names_a_file_that_has_become_unreadable() {
    let cluster = Cluster::start(1);
    let archive = cluster.profile("slack");
    fs::create_dir_all(archive.join("lab/attachments")).unwrap();
    for (name, content) in [
        ("users.json", r#"[{"id": "U1", "name": "ann"}]"#),
        ("channels.json", r#"[{"id": "C1", "name": "lab", "members": ["U1"]}]"#),
        ("lab/2026-01-01.json", r#"[{"ts": "1", "user": "U1", "files": [{"id": "F1", "name": "a.txt"}]}]"#),
        ("lab/attachments/F1-a.txt", "notes"),
    ] {
        fs::write(archive.join(name), content).unwrap();
    }
    let ((mut keyboard, input), mut command) = (terminal::open(), bare_command());
    command.args(["import", "--from", "slack"]).arg(&archive).arg("--data-dir").arg(&cluster.nodes[0].dir);
    let mut child = command.stdin(input).stderr(Stdio::piped()).spawn().unwrap();
    let mut printed = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(printed.any(|line| line.contains("This imports")));
    fs::write(archive.join("lab/attachments/F1-a.txt"), "cut").unwrap();
    writeln!(keyboard, "yes").unwrap();
    let printed: String = printed.collect();
    assert!(printed.contains("cannot read lab/attachments/F1-a.txt"), "{printed}");
    assert_eq!(child.wait().unwrap().code(), Some(1));
}
