//! What an administrator without a shell can see and do: the state of each server, `doctor`'s findings, and backups.

use std::fs;
use std::io::{Cursor, Read as _};
use std::net::TcpStream;
use std::os::unix::fs::FileExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::time::Duration;

use harness::cluster::{Cluster, Node};
use harness::faults::clock::WrongClock;
use harness::files::{self, Upload};
use harness::http::{Response, request};
use harness::v2_client::Client;
use harness::{administrator, expect_reply, wait_for, wait_until};
use wire::codec::Codec;
use wire::v2::admin::{AdminAct, BackupState, Severity};
use wire::v2::request::{Administer, Nothing};
use wire::v2::{Code, Reply, Request};

fn back_up_to(node: &mut Node, directory: &Path) {
    node.args.extend(["--backup-dir".into(), directory.display().to_string()]);
}

fn is_backup(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "backup")
}

/// Asks for the URL of a backup.
fn backup_url(client: &mut Client) -> Result<String, Code> {
    let url = client.ask(Request::Backup(Nothing {}), |reply| match reply {
        Reply::Error(error) => Ok(Err(error.code)),
        other => expect_reply!(Transfer(transfer) => Ok(transfer.url.to_owned()))(other),
    });
    url.unwrap()
}

/// Downloads with HTTP/1.0, in which the body ends with the connection.
fn download(node: &Node, url: &str) -> Response {
    let mut socket = TcpStream::connect(node.address()).unwrap();
    let mut response = Response::to(&request(url, &[]).replacen("HTTP/1.1", "HTTP/1.0", 1), &mut socket).unwrap();
    socket.read_to_end(&mut response.body).unwrap();
    response
}

#[test]
fn administrator_sees_each_machine_and_every_finding_and_starts_a_backup() {
    let place = tempfile::tempdir().unwrap();
    let cluster = Cluster::start_prepared(3, |node| {
        if node.name == "n2" {
            back_up_to(node, place.path());
        }
    });
    let mut root = administrator::log_in(&cluster.nodes[0]);
    let findings = wait_for("all servers to finish their checks", || {
        administrator::health(&mut root, true, |health| {
            let is_done = health.nodes.iter().all(|node| !node.examining && node.size != 0 && !node.release.is_empty());
            let findings = health.findings.iter().map(|it| (it.node.to_owned(), it.label.to_owned(), it.severity));
            is_done.then(|| Vec::from_iter(findings))
        })
    });
    // All servers share this machine, and n2 keeps its backups on it.
    assert!(findings.contains(&(String::new(), "redundancy".into(), Severity::Problem.number())), "{findings:?}");
    assert!(findings.contains(&("n2".into(), "backup".into(), Severity::Problem.number())), "{findings:?}");
    assert!(findings.iter().any(|(_, label, _)| label == "fsync"), "{findings:?}");

    let newest_backup = |root: &mut Client| {
        administrator::health(root, false, |health| {
            let idle = Vec::from_iter(health.nodes.iter().filter(|node| node.backup == BackupState::Idle.number()));
            idle.first().filter(|node| node.name == "n2" && node.backup_ms != 0).map(|node| node.backup_ms)
        })
    };
    let first_ms = wait_for("the first backup", || newest_backup(&mut root));
    administrator::act(&mut root, AdminAct::BackUp, 0).unwrap();
    wait_until("another backup", || newest_backup(&mut root) > Some(first_ms));

    let mut ann = Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, "ann").unwrap();
    administrator::act(&mut ann, AdminAct::BackUp, 0).unwrap_err();
    assert_eq!(backup_url(&mut root), Err(Code::NotAllowed), "no operator has allowed downloads");
    assert_eq!(download(&cluster.nodes[1], "/backup?t=").status, 403);
}

#[test]
fn downloaded_backup_is_encrypted_audited_and_restores_with_its_attachments() {
    let place = tempfile::tempdir().unwrap();
    let passphrase = place.path().join("passphrase").display().to_string();
    let mut clocks = Vec::new();
    let cluster = Cluster::start_prepared(1, |node| {
        clocks.push(WrongClock::under(node));
        allow_downloads(node, place.path());
    });
    let node = &cluster.nodes[0];
    let mut ann = Client::logged_in(node.address(), Codec::Samira2, "ann").unwrap();
    let upload = Upload::random(1, 200_000);
    let [file, conversation, _] = upload.send(&mut ann, node.address(), "ann", "a.bin", "").unwrap();
    ann.send_text(conversation, "a private note").unwrap();
    assert!(backup_url(&mut ann).is_err());
    let file_url = files::fetch(&mut ann, file).unwrap().unwrap().url;
    assert_eq!(download(node, &format!("/backup?{}", file_url.split_once('?').unwrap().1)).status, 401);

    let mut root = administrator::log_in(node);
    let url = backup_url(&mut root).unwrap();
    let archive = download(node, &url).body;
    let has = |bytes: &[u8]| archive.windows(bytes.len()).any(|window| window == bytes);
    assert!(!has(b"a private note") && !has(&upload.bytes[..32]));
    assert_eq!(node.cli_stdout(&["audit"]).matches("root downloaded a backup").count(), 1);

    assert_eq!(download(node, &url).status, 401, "a link works once");

    let url = wait_for("another link", || backup_url(&mut root).ok().filter(|new| *new != url));
    clocks[0].move_by(40 * 60);
    assert_eq!(backup_url(&mut root), Err(Code::PasswordNeeded));
    assert_eq!(download(node, &url).status, 401, "a link must not outlast the password");
    node.stop();

    let unpacked = cluster.profile("unpacked");
    let mut zip = zip::ZipArchive::new(Cursor::new(archive)).unwrap();
    zip.extract(&unpacked).unwrap();
    let backup = fs::read_dir(&unpacked).unwrap().map(|entry| entry.unwrap().path()).find(|it| is_backup(it)).unwrap();
    let restored = cluster.new_node("restored");
    let output = restored.cli(&["restore", backup.to_str().unwrap(), "--passphrase-file", &passphrase, "--yes"]);
    assert!(output.status.success(), "{output:?}");
    restored.start(None);
    let mut ann = Client::logged_in(restored.address(), Codec::Samira2, "ann").unwrap();
    let file_url = files::fetch(&mut ann, file).unwrap().unwrap().url;
    assert!(files::get(restored.address(), &file_url, &[]).unwrap().body == upload.bytes);
}

#[test]
fn server_whose_report_is_late_counts_as_examining() {
    let cluster = Cluster::start(3);
    let mut root = administrator::log_in(&cluster.nodes[0]);
    cluster.nodes[2].freeze();
    administrator::health(&mut root, true, |health| {
        let late = health.nodes.iter().find(|node| node.name == "n3").unwrap();
        // On a busy machine the link may have timed out already.
        assert!(late.examining || !late.online, "{late:?}");
    });
}

fn allow_downloads(node: &mut Node, directory: &Path) {
    let passphrase = directory.join("passphrase").display().to_string();
    fs::write(&passphrase, "correct horse").unwrap();
    back_up_to(node, directory);
    node.args.extend(["--backup-passphrase-file", &passphrase, "--backup-download", "true"].map(String::from));
}

#[test]
fn download_that_would_fail_gets_a_reason_instead_of_a_url() {
    let place = tempfile::tempdir().unwrap();
    let cluster = Cluster::start_prepared(1, |node| allow_downloads(node, place.path()));
    let node = &cluster.nodes[0];
    let mut root = administrator::log_in(node);
    let refusal = |client: &mut Client| {
        client.ask(Request::Backup(Nothing {}), expect_reply!(Error(error) => error.text.to_owned())).unwrap()
    };

    fs::write(place.path().join("passphrase"), "horse").unwrap();
    assert!(refusal(&mut root).contains("too easy to guess"));
    fs::write(place.path().join("passphrase"), "correct horse").unwrap();

    // The file is larger than the socket buffers, so a download that nobody reads does not end.
    let [file, ..] = Upload::random(1, 16_000_000).send(&mut root, node.address(), "root", "a.bin", "").unwrap();
    let mut socket = TcpStream::connect(node.address()).unwrap();
    let get = request(&backup_url(&mut root).unwrap(), &[]).replacen("HTTP/1.1", "HTTP/1.0", 1);
    assert_eq!(Response::to(&get, &mut socket).unwrap().status, 200);
    assert!(refusal(&mut root).contains("another backup"));
    drop(socket);
    wait_until("the download to end", || backup_url(&mut root).is_ok());

    let directory = fs::read_dir(node.dir.join("files")).unwrap().next().unwrap().unwrap().path();
    fs::remove_file(directory.join(file.to_string())).unwrap();
    assert!(refusal(&mut root).contains("lacks 1"));
}

#[test]
fn server_stops_when_a_backup_finds_its_database_damaged() {
    let place = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(1);
    administrator::log_in(&cluster.nodes[0]);
    cluster.nodes[0].stop();
    let state = cluster.nodes[0].dir.join("state.db");
    let page_of_reactions =
        "SELECT (rootpage - 1) * page_size FROM sqlite_schema, pragma_page_size WHERE name = 'reactions'";
    let database = rusqlite::Connection::open(&state).unwrap();
    let offset: u32 = database.query_row(page_of_reactions, [], |row| row.get(0)).unwrap();
    drop(database);

    back_up_to(&mut cluster.nodes[0], place.path());
    let node = &cluster.nodes[0];
    node.start(None);
    let mut root = administrator::log_in(node);
    node.wait_printed("backup made");
    fs::File::options().write(true).open(&state).unwrap().write_all_at(&[7; 512], offset.into()).unwrap();
    // The server may stop before it has answered, so the reply is not awaited.
    let back_up = Administer { act: AdminAct::BackUp.number(), seq: root.take_seq(), ..Administer::default() };
    root.send(Request::Administer(back_up)).unwrap();
    assert_eq!(node.wait_end(), 1);
    assert!(node.printed().contains("state.db is damaged"), "{}", node.printed());
}

#[test]
fn cluster_in_use_warns_until_one_server_makes_backups() {
    const WARNING: &str = "No server makes backups";
    let place = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(2);
    let doctor = |node: &Node| String::from_utf8(node.cli(&["doctor"]).stdout).unwrap();
    let mut root = administrator::log_in(&cluster.nodes[0]);
    assert!(doctor(&cluster.nodes[0]).contains(WARNING));
    assert!(!administrator::problems(&mut root).contains(WARNING), "a trial needs no backups");

    let notes = root.open("root").unwrap();
    wait_until("the cluster to count as in use", || {
        (0..200).for_each(|_| _ = root.send_text(notes, "note").unwrap());
        administrator::problems(&mut root).contains(WARNING)
    });

    cluster.nodes[1].stop();
    back_up_to(&mut cluster.nodes[1], place.path());
    cluster.restart(&[1]);
    wait_until("the servers to be linked", || !administrator::problems(&mut root).contains("is down"));
    assert!(!administrator::problems(&mut root).contains(WARNING) && !doctor(&cluster.nodes[0]).contains(WARNING));
}

#[test]
fn only_server_warns_of_backups_on_its_own_disk_and_names_the_one_to_restore() {
    let place = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(1);
    administrator::log_in(&cluster.nodes[0]);
    // `node setup` keeps the passphrase in the data directory, which the advice moves away.
    let passphrase = cluster.nodes[0].dir.join("recovery-passphrase");
    cluster.nodes[0].stop();
    fs::write(&passphrase, "correct horse").unwrap();
    back_up_to(&mut cluster.nodes[0], place.path());
    cluster.nodes[0].args.extend(["--backup-passphrase-file".into(), passphrase.display().to_string()]);
    cluster.nodes[0].start(None);
    let node = &cluster.nodes[0];
    let mut root = administrator::log_in(node);
    administrator::wait_for_problem(&mut root, "The backups of n1 would be lost with its disk");

    let newest = || node.admin("status").unwrap()["backups"]["newest"]["file"].as_str().unwrap().to_owned();
    let good = newest();
    // A backup is named by its second, and would replace one of the same name.
    harness::pass(Duration::from_secs(1));
    let damaged = wait_for("another backup", || {
        administrator::act(&mut root, AdminAct::BackUp, 0).unwrap();
        Some(newest()).filter(|file| *file != good)
    });
    let of_killed_backup = node.dir.join(format!(".samira-backup-{}-0.part", node.id()));
    node.stop();
    fs::write(&of_killed_backup, "messages").unwrap();
    for file in fs::read_dir(Path::new(&damaged).parent().unwrap()).unwrap().map(|entry| entry.unwrap().path()) {
        if is_backup(&file) && file.as_path() > Path::new(&good) {
            let mut bytes = fs::read(&file).unwrap();
            bytes[9000] ^= 1;
            fs::write(&file, bytes).unwrap();
        }
    }
    fs::write(node.dir.join("state.db"), [7; 8192]).unwrap();
    // The files of an earlier incident must not be in the way.
    fs::create_dir(node.dir.with_added_extension("damaged")).unwrap();

    // The README starts the server in this way. The printed commands must still work in another directory.
    let program = harness::cluster::built("node");
    let failed = harness::cluster::run_to_end(node.command(None).arg0("./node").current_dir(program.parent().unwrap()));
    let printed = String::from_utf8(failed.stderr).unwrap();
    assert_eq!(failed.status.code(), Some(1), "{printed}");
    assert!(printed.contains(&format!("restore {good}")) && !printed.contains("rejoin"), "{printed}");
    let commands = Vec::from_iter(printed.lines().filter(|line| line.starts_with("  ")));
    let script = commands.join(" && ").replace("node restore", "node restore --yes");
    let output = harness::cluster::program_at(Path::new("sh")).args(["-c", &script]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(!of_killed_backup.exists());
    node.start(None);
    assert!(node.cli_stdout(&["account", "list"]).contains("root"));
    assert_eq!(fs::read_to_string(&passphrase).unwrap(), "correct horse\n", "later backups need it");
}
