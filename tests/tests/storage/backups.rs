//! Backups never overwrite a good backup, and are reported as healthy only when they are. Restores are tested in
//! `disaster_recovery.rs`.

use std::io::Write as _;
use std::os::unix::fs::{FileExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{fs, thread};

use harness::cluster::{Cluster, Node, bare_command, copy_files, json_answer, run_to_end};
use harness::faults::clock::WrongClock;
use harness::faults::disk::on_small_disks;
use harness::legacy_client::Client;
use harness::{wait_for, wait_until};
use serde_json::Value;
use wire::codec::Codec;

/// Runs `node backup FILE` on a data directory. Returns the manifest, or the error message.
fn backup(directory: &Path, file: &Path, flags: &[&str]) -> Result<Value, String> {
    json_answer(&run_to_end(
        bare_command().arg("backup").arg(file).arg("--json").arg("--data-dir").arg(directory).args(flags),
    ))
}

/// Runs `node restore FILE --check`. Returns the manifest, or the error message.
fn check(file: &Path) -> Result<Value, String> {
    json_answer(&run_to_end(bare_command().arg("restore").arg(file).args(["--check", "--json"])))
}

/// Signs up `name`, who then writes `count` notes.
fn write_messages(node: &Node, name: &str, count: usize) {
    let (mut client, chat) = Client::with_notes(node.address(), Codec::Json, name).unwrap();
    for _ in 0..count {
        client.send(&chat, name, "a note").unwrap();
    }
}

/// Makes a node write a backup to `directory` every second, and keep two.
fn schedule(node: &mut Node, directory: &Path) {
    let flags = ["--backup-dir", directory.to_str().unwrap(), "--backup-every", "1s", "--backup-keep", "2"];
    node.args.extend(flags.map(String::from));
}

/// Scheduled backups of all nodes below `directory`, sorted by name.
fn scheduled(directory: &Path) -> Vec<PathBuf> {
    let list = |directory: &Path| fs::read_dir(directory).into_iter().flatten().map(|entry| entry.unwrap().path());
    let mut files: Vec<_> = list(directory).flat_map(|own| list(&own)).collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension == "backup"));
    files.sort();
    files
}

/// Waits until the last scheduled backup has failed for a reason that contains `text`.
fn wait_for_failure(node: &Node, text: &str) {
    wait_until(&format!("a backup to fail with {text:?}"), || {
        node.admin("status").unwrap()["backups"]["failure"].as_str().is_some_and(|failure| failure.contains(text))
    });
}

/// Whether `node doctor` finds the backups fine, and what it says about them.
fn doctor(node: &Node) -> (bool, String) {
    let report: Value = serde_json::from_slice(&node.cli(&["doctor", "--json"]).stdout).unwrap();
    let finding = report["findings"].as_array().unwrap().iter().find(|finding| finding["what"] == "backup").unwrap();
    (finding["fine"] == true, finding["text"].as_str().unwrap().to_owned())
}

#[test]
fn a_backup_of_another_cluster_is_replaced_only_with_force() {
    let (lost, empty) = (Cluster::start(1), Cluster::start(1));
    write_messages(&lost.nodes[0], "ann", 3);
    let file = lost.nodes[0].dir.with_extension("backup");
    let good = backup(&lost.nodes[0].dir, &file, &[]).unwrap();
    let refused = backup(&empty.nodes[0].dir, &file, &[]).unwrap_err();
    assert!(["another cluster", "with 3 messages", "--force"].iter().all(|text| refused.contains(text)), "{refused}");
    assert_eq!(check(&file).unwrap(), good);
    assert_eq!(backup(&empty.nodes[0].dir, &file, &["--force"]).unwrap()["messages"], 0);
}

#[test]
fn a_backup_with_data_that_the_node_lacks_is_not_replaced() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let [file, old, secret] = ["backup", "old", "secret"].map(|extension| node.dir.with_extension(extension));
    node.stop();
    copy_files(&node.dir, &old);
    node.start(None);
    write_messages(node, "ann", 2);
    let good = backup(&node.dir, &file, &[]).unwrap();
    assert!(backup(&old, &file, &[]).unwrap_err().contains("is newer"));

    // After a rollback the log index passes that of the backup again, with other messages.
    node.stop();
    node.restore(&old);
    node.start(None);
    write_messages(node, "bob", 10);
    assert!(backup(&node.dir, &file, &[]).unwrap_err().contains("has messages that this server lacks"));
    assert_eq!(check(&file).unwrap(), good);

    fs::write(&secret, "correct horse").unwrap();
    backup(&node.dir, &file, &["--force", "--passphrase-file", secret.to_str().unwrap()]).unwrap();
    assert!(backup(&node.dir, &file, &[]).unwrap_err().contains("holds the CA key"));
}

#[test]
fn a_backup_under_another_passphrase_is_replaced_only_with_force() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let [file, secret] = ["backup", "secret"].map(|extension| node.dir.with_extension(extension));
    let with_passphrase = |passphrase: &str, force: bool| {
        fs::write(&secret, passphrase).unwrap();
        let mut flags = vec!["--passphrase-file", secret.to_str().unwrap()];
        flags.extend(force.then_some("--force"));
        backup(&node.dir, &file, &flags)
    };
    with_passphrase("correct horse", false).unwrap();
    let good = fs::read(&file).unwrap();
    let refused = with_passphrase("incorrect horse", false).unwrap_err();
    assert!(refused.contains("another passphrase") && refused.contains("--force"), "{refused}");
    assert!(fs::read(&file).unwrap() == good);
    with_passphrase("battery staple", true).unwrap();
    with_passphrase("battery staple", false).unwrap();
}

#[test]
fn a_backup_with_the_key_of_another_ca_is_replaced_only_with_force() {
    let mut cluster = Cluster::start(1);
    let node = cluster.nodes.remove(0);
    let [file, secret] = ["backup", "secret"].map(|extension| node.dir.with_extension(extension));
    fs::write(&secret, "correct horse").unwrap();
    let with_keys = ["--passphrase-file", secret.to_str().unwrap()];
    backup(&node.dir, &file, &with_keys).unwrap();
    node.kill();

    let restored = cluster.new_node("restored");
    let flags = ["--new-ca", "--passphrase-file", secret.to_str().unwrap(), "--yes", "--json", "--data-dir"];
    json_answer(&run_to_end(bare_command().arg("restore").arg(&file).args(flags).arg(&restored.dir))).unwrap();
    let restored = cluster.start_node(restored, None);
    let refused = backup(&restored.dir, &file, &with_keys).unwrap_err();
    assert!(refused.contains("another CA") && refused.contains("--force"), "{refused}");
}

#[test]
fn a_backup_is_not_replaced_after_most_messages_were_deleted() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let file = node.dir.with_extension("backup");
    write_messages(node, "ann", 3);
    let good = backup(&node.dir, &file, &[]).unwrap();
    let mut client = Client::logged_in(node.address(), Codec::Json, "ann").unwrap();
    let chat = client.start_chat("ann", "ann").unwrap();
    client.messages(&chat, "ann").unwrap();
    client.delete_messages(&chat, "ann", &[0, 1]).unwrap();
    assert!(backup(&node.dir, &file, &[]).unwrap_err().contains("more than twice as many messages"));
    assert_eq!(check(&file).unwrap(), good);
}

#[test]
fn concurrent_backups_into_one_directory_all_succeed() {
    let (cluster, place) = (Cluster::start(1), tempfile::tempdir().unwrap());
    let node = &cluster.nodes[0];
    write_messages(node, "ann", 3);
    let files: Vec<_> = (0..8).map(|number| place.path().join(format!("{number}.backup"))).collect();
    thread::scope(|scope| {
        for file in &files {
            scope.spawn(move || {
                for _ in 0..3 {
                    let made = backup(&node.dir, file, &[]).unwrap();
                    assert_eq!(check(file).unwrap(), made);
                }
            });
        }
    });
    // A killed backup leaves its temporary file, which the next backup of the same node removes.
    let leftover = |node: &str| place.path().join(format!(".samira-backup-{node}-00.part"));
    let (own, foreign) = (leftover(&node.id()), leftover("0000000000000000"));
    fs::write(own, "").unwrap();
    fs::write(&foreign, "").unwrap();
    backup(&node.dir, &files[0], &[]).unwrap();
    assert!(foreign.exists());
    assert_eq!(fs::read_dir(place.path()).unwrap().count(), files.len() + 1);
}

#[test]
fn a_node_without_a_majority_makes_no_scheduled_backup() {
    let place = tempfile::tempdir().unwrap();
    let cluster = Cluster::start_prepared(2, |node| {
        if node.name == "n1" {
            schedule(node, place.path());
        }
    });
    wait_until("a backup", || !scheduled(place.path()).is_empty());
    cluster.nodes[1].kill();
    wait_for_failure(&cluster.nodes[0], "majority");
    let before = scheduled(place.path());
    let (fine, text) = doctor(&cluster.nodes[0]);
    assert!(!fine && text.contains("majority"), "{text}");
    assert_eq!(scheduled(place.path()), before);
    cluster.nodes[1].start(None);
    wait_until("backups to resume", || scheduled(place.path()) != before);
}

#[test]
#[ignore = "namespaces"]
fn no_backup_is_written_if_the_backup_disk_is_unmounted() {
    on_small_disks(|| {
        let place = tempfile::tempdir().unwrap();
        let usb = place.path();
        let run =
            |program, words: &[&str]| assert!(Command::new(program).args(words).arg(usb).status().unwrap().success());
        run("mount", &["-t", "tmpfs", "none"]);
        let cluster = Cluster::start_prepared(1, |node| schedule(node, usb));
        let node = &cluster.nodes[0];
        wait_until("a healthy backup", || doctor(node).0);
        wait_until("a damaged backup to be reported", || {
            for file in scheduled(usb).iter().filter_map(|file| fs::File::options().write(true).open(file).ok()) {
                file.write_all_at(b"bit rot", 9000).unwrap();
            }
            doctor(node).1.contains("its content has changed")
        });
        node.stop();
        run("umount", &[]);
        node.start(None);
        wait_for_failure(node, "is not mounted");
        assert!(!doctor(node).0);
        assert!(backup(&node.dir, &usb.join("by-hand.backup"), &[]).unwrap_err().contains("is not mounted"));
        assert_eq!(fs::read_dir(usb).unwrap().count(), 0);

        // Another disk at the same mount point is used, so that operators can swap disks.
        run("mount", &["-t", "tmpfs", "none"]);
        wait_until("a backup on the other disk", || !scheduled(usb).is_empty());
        node.stop();
        // A write-protected disk takes no backups, and its backups can still be checked.
        run("mount", &["-o", "remount,ro"]);
        check(&scheduled(usb)[0]).unwrap();
        assert_eq!(run_to_end(bare_command().args(["check", "--backup-dir"]).arg(usb)).status.code(), Some(2));
        run("umount", &[]);
    });
}

#[test]
fn backups_on_the_data_disk_are_not_reported_as_healthy() {
    let place = tempfile::tempdir().unwrap();
    let cluster = Cluster::start_prepared(1, |node| schedule(node, place.path()));
    wait_until("a backup", || cluster.nodes[0].admin("status").unwrap()["backups"]["newest"].is_object());
    let (fine, text) = doctor(&cluster.nodes[0]);
    assert!(!fine && text.contains("same file system"), "{text}");
}

#[test]
fn a_backup_during_a_ca_rotation_restores_both_cas() {
    let mut cluster = Cluster::start(1);
    let directory = cluster.nodes[0].dir.clone();
    let admin = |words: &[&str], directory: &Path| {
        json_answer(&run_to_end(bare_command().args(words).args(["--json", "--data-dir"]).arg(directory))).unwrap()
    };
    let pin = admin(&["ca", "rotate"], &directory)["pin"].clone();
    let both = wait_for("the second CA", || {
        Some(admin(&["ca", "export"], &directory)).filter(|exported| exported["second"].is_object())
    });
    let (file, secret) = (directory.with_extension("backup"), directory.with_extension("secret"));
    fs::write(&secret, "correct horse").unwrap();
    let (name, secret) = (file.to_str().unwrap(), secret.to_str().unwrap());
    backup(&directory, &file, &["--passphrase-file", secret]).unwrap();
    cluster.nodes.remove(0).kill();

    let restored = cluster.new_node("restored");
    admin(&["restore", name, "--passphrase-file", secret, "--yes"], &restored.dir);
    let restored = cluster.start_node(restored, None);
    wait_until("both CAs to be in force", || admin(&["ca", "export"], &restored.dir) == both);
    assert_eq!(admin(&["ca", "rotate", "--finish", "--yes"], &restored.dir)["pin"], pin);
}

#[test]
fn backups_are_pruned_by_log_position_not_wall_clock() {
    let (place, mut clocks) = (tempfile::tempdir().unwrap(), Vec::new());
    let cluster = Cluster::start_prepared(1, |node| {
        clocks.push(WrongClock::under(node));
        schedule(node, place.path());
    });
    let early = wait_for("a backup", || scheduled(place.path()).pop());
    // A file that is no readable backup takes no good backup's place, and is not deleted.
    let damaged = early.with_file_name("29990101T000000Z.backup");
    fs::write(&damaged, "cut off").unwrap();
    // A larger step would count as a jump of the date, which pauses pruning.
    clocks[0].move_by(-2 * 60 * 60);
    write_messages(&cluster.nodes[0], "ann", 1);
    wait_until("only the two latest backups to be left", || {
        // The status names a backup once the pruning after it is done.
        let newest = cluster.nodes[0].admin("status").unwrap()["backups"]["newest"]["file"].clone();
        let files = scheduled(place.path());
        let is_late = |file: &PathBuf| *file < early;
        matches!(&files[..], [first, second, third] if is_late(first) && is_late(second) && *third == damaged)
            && newest == files[1].to_str().unwrap()
    });
}

#[test]
fn backup_and_restore_work_through_pipes() {
    let mut cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    write_messages(node, "ann", 3);
    let place = tempfile::tempdir().unwrap();
    let to_stdout = || {
        let mut command = bare_command();
        command.current_dir(place.path()).args(["backup", "-", "--data-dir"]).arg(&node.dir);
        command
    };
    let made = to_stdout().output().unwrap();
    assert!(made.status.success() && made.stdout.starts_with(b"SQLite format 3"), "{made:?}");
    let full = to_stdout().stdout(fs::File::create("/dev/full").unwrap()).output().unwrap();
    assert_eq!(full.status.code(), Some(1));
    cluster.nodes.remove(0).kill();

    let restored = cluster.new_node("restored");
    let from_stdin = |words: &[&str], bytes: &[u8]| {
        let mut command = bare_command();
        command.args(["restore", "--yes", "--json"]).args(words);
        command.arg("--data-dir").arg(&restored.dir).env("TMPDIR", place.path());
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(bytes).unwrap();
        json_answer(&child.wait_with_output().unwrap())
    };
    assert!(from_stdin(&["-"], &made.stdout[..made.stdout.len() - 1]).unwrap_err().contains("truncated"));
    assert_eq!(from_stdin(&["/dev/stdin", "--check"], &made.stdout).unwrap()["messages"], 3);
    from_stdin(&["-"], &made.stdout).unwrap();
    assert_eq!(fs::read_dir(place.path()).unwrap().count(), 0, "no file named `-`, and no temporary file");
    Client::logged_in(cluster.start_node(restored, None).address(), Codec::Json, "ann").unwrap();
}

#[test]
fn a_backup_to_a_named_symbolic_link_replaces_only_a_backup_behind_it() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let [target, link] = ["target", "link"].map(|name| cluster.profile(name));
    backup(&node.dir, &target, &[]).unwrap();
    symlink(&target, &link).unwrap();
    write_messages(node, "ann", 2);
    backup(&node.dir, &link, &[]).unwrap();
    assert!(link.is_symlink());
    assert_eq!(check(&target).unwrap()["messages"], 2);

    fs::write(&target, "precious").unwrap();
    assert!(backup(&node.dir, &link, &["--force"]).unwrap_err().contains("not a backup"));
    fs::remove_file(&target).unwrap();
    assert!(backup(&node.dir, &link, &[]).unwrap_err().contains("symbolic link"));
}

#[test]
fn doctor_follows_no_symbolic_link_in_place_of_the_newest_backup() {
    // Doctor reads the backup only if it is on another file system than the data.
    let place = tempfile::tempdir_in("/dev/shm").unwrap();
    let cluster = Cluster::start_with_args(1, &["--backup-dir", place.path().to_str().unwrap()]);
    let node = &cluster.nodes[0];
    wait_until("a good backup", || doctor(node).0);

    let newest = scheduled(place.path()).pop().unwrap();
    let moved = place.path().join("moved");
    fs::rename(&newest, &moved).unwrap();
    symlink(&moved, &newest).unwrap();
    let (fine, text) = doctor(node);
    assert!(!fine && text.contains("symbolic link"), "{text}");
}

/// Part of the warning about a weak passphrase that is in use.
const WEAK_WARNING: &str = "passphrase is easy to guess";

/// Part of the error for a weak passphrase that is new.
const WEAK_REFUSAL: &str = "passphrase is too easy to guess";

/// Makes the data directory of a stopped node look as release 0.1.0 left it, which accepted any passphrase.
fn pretend_upgrade_from_0_1_0(node: &Node) {
    let path = node.dir.join("node.json");
    let mut identity: Value = fs::read_to_string(&path).unwrap().parse().unwrap();
    identity.as_object_mut().unwrap().remove("refuses_weak_passphrase");
    fs::write(path, identity.to_string()).unwrap();
}

/// Replaces the passphrase atomically, because a scheduled backup may be reading it.
fn write_passphrase(file: &Path, passphrase: &str) {
    let new = file.with_extension("new");
    fs::write(&new, passphrase).unwrap();
    fs::rename(new, file).unwrap();
}

fn schedule_with_passphrase(node: &mut Node, directory: &Path, passphrase_file: &Path) {
    schedule(node, directory);
    node.args.extend(["--backup-passphrase-file".to_owned(), passphrase_file.display().to_string()]);
}

#[track_caller]
fn assert_succeeds_with_weak_warning(node: &Node, words: &[&str]) {
    let output = node.cli(words);
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && printed.contains(WEAK_WARNING), "{words:?}: {printed}");
}

#[test]
fn a_new_weak_passphrase_is_refused_by_the_backup_command_on_every_server() {
    let cluster = Cluster::start(2);
    let [file, secret] = ["lab.backup", "secret"].map(|name| cluster.profile(name));
    let flags = ["--force", "--passphrase-file", secret.to_str().unwrap()];
    for node in &cluster.nodes {
        for passphrase in ["x", "password1234", "aaaaaaaaaaaaaaaa"] {
            write_passphrase(&secret, passphrase);
            let refused = backup(&node.dir, &file, &flags).unwrap_err();
            assert!(refused.contains(WEAK_REFUSAL) && refused.contains("12 characters"), "{refused}");
        }
        let piped = node.cli(&["backup", "-", "--passphrase-file", secret.to_str().unwrap()]);
        assert!(!piped.status.success() && piped.stdout.is_empty());
    }
    assert!(!file.exists());
}

#[test]
fn a_new_weak_passphrase_is_refused_for_scheduled_backups() {
    let place = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::empty();
    let secret = cluster.profile("secret");
    let mut node = cluster.new_node("first");
    schedule_with_passphrase(&mut node, place.path(), &secret);
    write_passphrase(&secret, "x");
    assert!(node.fails(None, 2).contains(WEAK_REFUSAL));

    write_passphrase(&secret, "correct horse");
    let node = cluster.start_node(node, None);
    wait_until("a backup", || !scheduled(place.path()).is_empty());
    assert!(!node.warnings().contains(WEAK_WARNING));

    write_passphrase(&secret, "x");
    wait_for_failure(node, WEAK_REFUSAL);
    let directory = place.path().to_str().unwrap();
    let checked = node.cli(&["check", "--backup-dir", directory, "--backup-passphrase-file", secret.to_str().unwrap()]);
    assert!(String::from_utf8_lossy(&checked.stderr).contains(WEAK_REFUSAL), "{checked:?}");
}

#[test]
fn an_existing_weak_passphrase_keeps_scheduled_backups_going_with_a_warning() {
    let place = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(1);
    let secret = cluster.profile("secret");
    let node = &mut cluster.nodes[0];
    node.stop();
    pretend_upgrade_from_0_1_0(node);
    write_passphrase(&secret, "x");
    schedule_with_passphrase(node, place.path(), &secret);
    node.start(None);
    wait_until("two backups", || scheduled(place.path()).len() >= 2);
    assert!(node.cli_stdout(&["status"]).contains(WEAK_WARNING));
    assert!(node.cli_stdout(&["doctor"]).contains(WEAK_WARNING));

    // The exception covers only the passphrase that the server had.
    write_passphrase(&secret, "y");
    wait_for_failure(node, WEAK_REFUSAL);
    write_passphrase(&secret, "correct horse");
    wait_until("the warnings to end", || !node.warnings().contains("easy to guess"));
}

#[test]
fn an_existing_weak_passphrase_works_for_manual_backups_and_restores_with_a_warning() {
    let mut cluster = Cluster::start(1);
    let [file, secret] = ["lab.backup", "secret"].map(|name| cluster.profile(name).display().to_string());
    fs::write(&secret, "x").unwrap();
    let to_pipe = ["backup", "-", "--passphrase-file", &secret];
    let to_file = ["backup", &file, "--passphrase-file", &secret];
    let old = &cluster.nodes[0];
    old.stop();
    pretend_upgrade_from_0_1_0(old);
    old.start(None);
    assert_succeeds_with_weak_warning(old, &to_file);

    // A server that joins later recognises the passphrase by the backup at the destination.
    let joined = cluster.add_node();
    assert!(!joined.cli(&to_pipe).status.success());
    cluster.wait_voters(2);
    cluster.settle();
    assert_succeeds_with_weak_warning(&cluster.nodes[1], &[&to_file[..], &["--force"]].concat());
    cluster.stop();

    let restored = cluster.new_node("restored");
    assert_succeeds_with_weak_warning(&restored, &["restore", &file, "--passphrase-file", &secret, "--yes"]);
    let restored = cluster.start_node(restored, None);
    // A backup is larger than the buffer of a pipe, so the output must be read while the command runs.
    let piped = bare_command().args(to_pipe).arg("--data-dir").arg(&restored.dir).output().unwrap();
    assert!(piped.status.success() && String::from_utf8_lossy(&piped.stderr).contains(WEAK_WARNING));
}
