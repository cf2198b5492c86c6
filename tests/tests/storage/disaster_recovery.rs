//! Disaster recovery: restoring a backup after all servers are lost, and `node recover` on a single survivor.

use std::assert_matches;
use std::fs;
use std::path::{Path, PathBuf};

use client_core::command::{Answer, Command};
use client_core::model::Target;
use harness::cluster::{Cluster, Node, bare_command, json_answer, run_to_end};
use harness::device::Device;
use harness::machines::addresses;
use harness::ports::free_address;
use harness::wait_until;
use serde_json::Value;

/// Exit code of a server that was removed from its cluster.
const REMOVED: i32 = 3;

const PASSPHRASE: &str = "correct horse";

/// Runs an administrative command, and confirms it. Returns its JSON answer, or its message if it fails.
fn node(words: &[&str], paths: &[(&str, &Path)]) -> Result<Value, String> {
    let mut command = bare_command();
    command.args(words).arg("--json");
    command.args(["recover", "restore"].contains(&words[0]).then_some("--yes"));
    for (flag, path) in paths {
        command.arg(flag).arg(path);
    }
    json_answer(&run_to_end(&mut command))
}

/// Two people who write to each other over the first server of a cluster.
struct People {
    ann: Device,
    bo: Device,
}

impl People {
    fn create(cluster: &Cluster) -> People {
        let device = |name| Device::new_user(&cluster.nodes[0], name);
        People { ann: device("ann"), bo: device("bo") }
    }

    /// Sends a message from Ann to Bo, and waits until he has it.
    fn say(&mut self, text: &str) {
        let to = Target::Username("bo".into());
        let answer = self.ann.ask(Command::Send { to, text: text.into() });
        assert_matches!(answer, Ok(Answer::Stored { .. }));
        wait_until("the message to arrive", || {
            self.bo.turn();
            self.bo.received.iter().any(|(_, _, received)| received == text)
        });
    }
}

/// Scheduled backups of a server, oldest first.
fn own_backups(directory: &Path) -> Vec<PathBuf> {
    let mut files: Vec<_> = fs::read_dir(directory).into_iter().flatten().map(|file| file.unwrap().path()).collect();
    files.retain(|file| file.extension().is_some_and(|ending| ending == "backup"));
    files.sort();
    files
}

/// Lets one more server join, and checks that both have the same state.
fn grow(cluster: &mut Cluster, of: usize) {
    let invitation = cluster.nodes[of].invite();
    cluster.join("new", &invitation);
    cluster.wait_voters(2);
    cluster.settle();
}

#[test]
fn lost_cluster_is_restored_from_a_backup() {
    let mut cluster = Cluster::start(3);
    let mut people = People::create(&cluster);
    people.say("before the backup");
    cluster.settle();
    let elsewhere = tempfile::tempdir().unwrap();
    let (file, secret) = (elsewhere.path().join("samira.backup"), elsewhere.path().join("secret"));
    fs::write(&secret, PASSPHRASE).unwrap();
    let file_name = file.to_str().unwrap();
    let from = [("--data-dir", cluster.nodes[1].dir.as_path()), ("--passphrase-file", &secret)];
    let made = node(&["backup", file_name], &from).unwrap();
    assert_eq!(made["members"].as_array().unwrap().len(), 3);
    assert!(!fs::read(&file).unwrap().windows(11).any(|bytes| bytes == b"PRIVATE KEY"));
    people.say("after the backup");
    cluster.kill_together(&[0, 1, 2]);
    let address = cluster.nodes[1].address();
    let old = cluster.nodes.split_off(2).remove(0);
    cluster.nodes.drain(..).for_each(|node| fs::remove_dir_all(node.dir).unwrap());

    let mut first = cluster.new_node("restored");
    first.set_address(address);
    let to = ("--data-dir", first.dir.as_path());
    let refused = node(&["restore", file_name], &[to]).unwrap_err();
    assert!(refused.contains("--passphrase-file"), "{refused}");
    let wrong = elsewhere.path().join("wrong");
    fs::write(&wrong, "incorrect horse").unwrap();
    let refused = node(&["restore", file_name], &[to, ("--passphrase-file", &wrong)]).unwrap_err();
    assert!(refused.contains("does not open"), "{refused}");
    let restored = node(&["restore", file_name], &[to, ("--passphrase-file", &secret)]).unwrap();
    assert_eq!((&restored["same_authority"], &restored["new_pin"]), (&true.into(), &made["pin"]));
    let refused = node(&["restore", file_name], &[to, ("--passphrase-file", &secret)]).unwrap_err();
    assert!(refused.contains("is not empty"), "{refused}");
    node(&["restore", file_name, "--check"], &[("--passphrase-file", &secret)]).unwrap();

    cluster.start_node(first, None);
    // Both devices have run all the time, and know only the old link.
    people.say("after the restoration");
    assert!(people.bo.received.iter().any(|(_, _, text)| text == "after the backup"), "what was shown stays");
    // A server of the old cluster that was found again is told that it was removed.
    let told = old.fails(None, REMOVED);
    assert!(told.contains("was removed from cluster"), "{told}");
    grow(&mut cluster, 0);

    // The new member is not in the backup, so the next restore writes no entry that removes it.
    cluster.kill_together(&[0, 1]);
    let joiner = cluster.nodes.remove(1);
    let lost = cluster.nodes.remove(0);
    let mut second = cluster.new_node("restored-again");
    second.set_address(lost.address());
    fs::remove_dir_all(lost.dir).unwrap();
    let to = [("--data-dir", second.dir.as_path()), ("--passphrase-file", &secret)];
    node(&["restore", file_name], &to).unwrap();
    cluster.start_node(second, None);
    let told = joiner.fails(None, REMOVED);
    assert!(told.contains("was removed from cluster"), "{told}");
    fs::remove_dir_all(&joiner.dir).unwrap();
    // The restored server has taken no harm.
    grow(&mut cluster, 0);
    cluster.stop();
}

/// Makes a backup on the first server, kills all servers, and starts a restored one at the address of the first.
/// Returns the old first server, moved to another address.
fn replace_by_backup(cluster: &mut Cluster, name: &str) -> Node {
    cluster.settle();
    let mut restored = cluster.new_node(name);
    let (file, secret) = (restored.dir.with_extension("backup"), restored.dir.with_extension("secret"));
    fs::write(&secret, PASSPHRASE).unwrap();
    let (file, secret) = (file.to_str().unwrap(), ("--passphrase-file", secret.as_path()));
    node(&["backup", file], &[("--data-dir", &cluster.nodes[0].dir), secret]).unwrap();
    cluster.nodes.iter().for_each(Node::kill);
    let mut old = cluster.nodes.drain(..).next().unwrap();
    node(&["restore", file], &[("--data-dir", &restored.dir), secret]).unwrap();
    restored.set_address(old.address());
    let restored = cluster.start_node(restored, None);
    wait_until("its address to be listed", || addresses(restored) == [old.address().to_string()]);
    old.set_address(free_address());
    old
}

#[test]
fn restore_revokes_links_and_keeps_devices_logged_in() {
    let mut cluster = Cluster::start(1);
    let mut people = People::create(&cluster);
    let old = cluster.nodes.remove(0);
    // Each connection rotates the tokens.
    let mut reconnect = |text| {
        old.stop();
        old.start(None);
        people.say(text);
    };
    reconnect("one");
    json_answer(&old.cli(&["invite", "create", "--json"])).unwrap();
    let [file, secret] = ["backup", "secret"].map(|name| cluster.profile(name).display().to_string());
    fs::write(&secret, PASSPHRASE).unwrap();
    old.cli(&["backup", &file, "--passphrase-file", &secret]);
    ["two", "three"].into_iter().for_each(reconnect);
    old.kill();
    fs::remove_dir_all(&old.dir).unwrap();

    let printed = old.cli_stdout(&["restore", &file, "--passphrase-file", &secret, "--yes"]);
    let restored = cluster.start_node(old, None);
    assert_eq!(
        json_answer(&restored.cli(&["invite", "list", "--json"])).unwrap()["invitations"],
        serde_json::json!([])
    );
    assert!(printed.contains("suspensions"), "{printed}");
    people.say("four");
}

#[test]
fn the_server_that_made_the_backup_is_removed_by_the_restored_one() {
    let mut cluster = Cluster::start(3);
    let old = replace_by_backup(&mut cluster, "restored");
    let printed = old.fails(None, REMOVED);
    assert!(printed.contains("by `node recover` or `node restore`"), "{printed}");
    assert!(old.dir.join("ca.key").exists());
    // The second time the old server is itself a restored one. It is a majority alone, so it serves on.
    let old = replace_by_backup(&mut cluster, "restored-again");
    old.start(None);
    wait_until("both to report the fork", || {
        [&old, &cluster.nodes[0]].iter().all(|node| !node.status().unwrap().forks.is_empty())
    });
    old.stop();
    grow(&mut cluster, 0);

    // A restored server that dials itself is not removed.
    cluster.stop();
    let restored = &mut cluster.nodes[0];
    restored.args = vec!["--peers".into(), restored.address().to_string()];
    restored.start(None);
    restored.wait_printed("this address leads to this server");
    restored.stop();
}

#[test]
fn a_server_removed_by_a_recovery_keeps_its_ca_key_after_a_later_restore() {
    let mut cluster = Cluster::start(3);
    cluster.settle();
    wait_until("the last server to get the CA key", || cluster.nodes[2].dir.join("ca.key").exists());
    cluster.kill_together(&[0, 1, 2]);
    let old = cluster.nodes.remove(2);
    cluster.nodes.truncate(1);
    node(&["recover"], &[("--data-dir", &cluster.nodes[0].dir)]).unwrap();
    cluster.nodes[0].start(None);
    replace_by_backup(&mut cluster, "restored");
    let printed = old.fails(None, REMOVED);
    assert!(printed.contains("by `node recover` or `node restore`"), "{printed}");
    assert!(old.dir.join("ca.key").exists());
    cluster.stop();
}

#[test]
fn restore_without_the_ca_key_creates_a_new_ca() {
    let mut cluster = Cluster::start(1);
    People::create(&cluster).say("hello");
    let file = cluster.nodes[0].dir.with_extension("backup");
    let file_name = file.to_str().unwrap();
    // A stopped server can be backed up too.
    cluster.nodes[0].stop();
    let made = node(&["backup", file_name], &[("--data-dir", &cluster.nodes[0].dir)]).unwrap();
    let second = cluster.new_node("restored");
    let restored = node(&["restore", file_name], &[("--data-dir", &second.dir)]).unwrap();
    assert_eq!(restored["same_authority"], false);
    assert_ne!(restored["new_pin"], made["pin"]);
    cluster.start_node(second, None);
    grow(&mut cluster, 1);
}

#[test]
fn corrupt_backup_is_detected() {
    let cluster = Cluster::start(1);
    let file = cluster.nodes[0].dir.with_extension("backup");
    let file_name = file.to_str().unwrap();
    node(&["backup", file_name], &[("--data-dir", &cluster.nodes[0].dir)]).unwrap();
    let whole = fs::read(&file).unwrap();
    let check = |bytes: &[u8]| {
        fs::write(&file, bytes).unwrap();
        node(&["restore", file_name, "--check"], &[]).map(drop)
    };
    check(&whole).unwrap();
    let mut changed = whole.clone();
    changed[whole.len() / 2] ^= 1;
    assert!(check(&changed).unwrap_err().contains("has changed"));
    for length in [0, 10, whole.len() - 1] {
        assert!(check(&whole[..length]).unwrap_err().contains("is not a Samira backup"), "{length}");
    }
    let (mut other_id, before_id) = (whole.clone(), b"\"cluster_id\":\"");
    let id = whole.windows(before_id.len()).rposition(|part| part == before_id).unwrap() + before_id.len();
    other_id[id] = if whole[id] == b'0' { b'1' } else { b'0' };
    assert!(check(&other_id).unwrap_err().contains("damaged"));
    let empty = cluster.nodes[0].dir.with_extension("empty");
    fs::write(&file, &changed).unwrap();
    assert!(node(&["restore", file_name], &[("--data-dir", &empty)]).unwrap_err().contains("has changed"));
    assert_eq!(fs::read_dir(&empty).unwrap().count(), 0, "another backup can be restored there");
    let left = fs::read_dir(cluster.nodes[0].dir.parent().unwrap()).unwrap().count();
    assert_eq!(left, 3, "two directories and the backup");
    cluster.stop();
}

#[test]
fn backup_of_a_possibly_stale_server_prints_a_warning() {
    let cluster = Cluster::start(2);
    let [first, second] = &cluster.nodes[..] else { unreachable!() };
    let warning = || {
        let output = first.cli(&["backup", first.dir.with_extension("backup").to_str().unwrap()]);
        let warning = String::from_utf8(output.stderr).unwrap();
        (output.status.code(), warning.contains("so the backup may lack newer messages"))
    };
    wait_until("a backup without a warning", || warning() == (Some(0), false));
    second.kill();
    assert_eq!(warning(), (Some(4), true), "a nightly job must notice the missing majority");
    first.kill();
    assert_eq!(warning(), (Some(0), true), "a backup of a stopped server is deliberate");
}

#[test]
fn backup_overwrites_only_backup_files() {
    let cluster = Cluster::start(1);
    let dir = &cluster.nodes[0].dir;
    let backup = |file: &Path| node(&["backup", file.to_str().unwrap()], &[("--data-dir", dir)]).map(drop);
    let file = dir.with_extension("backup");
    backup(&file).unwrap();
    backup(&file).unwrap();
    fs::write(&file, "a letter").unwrap();
    assert!(backup(&file).unwrap_err().contains("was not replaced"));
    assert_eq!(fs::read_to_string(&file).unwrap(), "a letter");
    assert!(backup(Path::new("/dev/null")).unwrap_err().contains("was not replaced"));
    assert!(backup(&dir.join("backup")).unwrap_err().contains("own data directory"));
    let nowhere = dir.join("no/such/directory");
    assert!(backup(&nowhere.join("backup")).unwrap_err().contains(nowhere.to_str().unwrap()));
    cluster.stop();
}

#[test]
fn recover_keeps_all_data_of_the_survivor() {
    let mut cluster = Cluster::start(3);
    let mut people = People::create(&cluster);
    people.say("to three servers");
    cluster.settle();
    cluster.nodes[2].kill();
    people.say("to two servers");
    cluster.kill_together(&[0, 1]);
    let held = |server: &Node| node(&["recover", "--plan"], &[("--data-dir", &server.dir)]).unwrap();
    let [most, least] = [0, 2].map(|place| held(&cluster.nodes[place]));
    let place = |held: &Value| (held["term"].as_u64().unwrap(), held["index"].as_u64().unwrap());
    assert!(place(&most) > place(&least), "{most} {least}");

    let first = &cluster.nodes[0];
    assert_eq!(most["recovered"], false);
    let recovered = node(&["recover"], &[("--data-dir", &first.dir)]).unwrap();
    assert_eq!(recovered["removed"].as_array().unwrap().len(), 2);
    assert_eq!(held(first)["recovered"], true);
    first.start(None);
    people.say("to one server");
    // The others were removed, and hear so from the first.
    let told = cluster.nodes[1].fails(None, REMOVED);
    assert!(told.contains("was removed from cluster"), "{told}");
    // It may still be recovered instead, if the first was a bad choice, once that one is stopped.
    let second = [("--data-dir", cluster.nodes[1].dir.as_path())];
    let refused = node(&["recover"], &second).unwrap_err();
    assert!(refused.contains("still has a majority") && refused.contains("not a member there"), "{refused}");
    cluster.nodes[0].stop();
    assert_eq!(node(&["recover"], &second).unwrap()["same_authority"], true);
    cluster.nodes[1].start(None);
    cluster.nodes[1].stop();
    cluster.nodes.truncate(1);
    cluster.nodes[0].start(None);
    grow(&mut cluster, 0);
    cluster.stop();
}

#[test]
fn recover_refuses_a_running_server() {
    let cluster = Cluster::start(1);
    let refused = node(&["recover"], &[("--data-dir", &cluster.nodes[0].dir)]).unwrap_err();
    assert!(refused.contains("in use by another running node"), "{refused}");
    let nowhere = cluster.nodes[0].dir.with_extension("nowhere");
    let refused = node(&["recover", "--plan"], &[("--data-dir", &nowhere)]).unwrap_err();
    assert!(refused.contains("is not a data directory") && !nowhere.exists(), "{refused}");
    cluster.stop();
}

#[test]
fn scheduled_backups_keep_only_the_newest() {
    let elsewhere = tempfile::tempdir().unwrap();
    let (backups, secret) = (elsewhere.path().join("backups"), elsewhere.path().join("secret"));
    fs::write(&secret, PASSPHRASE).unwrap();
    let settings = [("--backup-dir", backups.to_str().unwrap()), ("--backup-every", "1s"), ("--backup-keep", "2")];
    let cluster = Cluster::start_prepared(1, |node| {
        node.args.extend(settings.iter().flat_map(|(flag, value)| [(*flag).into(), (*value).into()]));
        node.args.extend(["--backup-passphrase-file".into(), secret.to_str().unwrap().into()]);
    });
    let server = &cluster.nodes[0];
    wait_until("a warning that there is no such directory", || server.warnings().contains(backups.to_str().unwrap()));
    fs::create_dir(&backups).unwrap();
    let mut people = People::create(&cluster);
    people.say("kept for ever");
    let directory = backups.join(format!("{}-{}", server.name, server.id()));
    wait_until("two backups", || own_backups(&directory).len() == 2);
    let first = own_backups(&directory)[0].clone();
    wait_until("the older one to go", || !first.exists());
    wait_until("the state of the newest", || {
        let status = server.admin("status").unwrap();
        let newest = status["backups"]["newest"]["file"].as_str();
        newest.is_some_and(|newest| Path::new(newest) > first) && status["backups"]["failure"].is_null()
    });
    cluster.stop();
    // The server may have stopped between a new backup and the deletion of the oldest one.
    assert!((2..=3).contains(&own_backups(&directory).len()));
    let newest = own_backups(&directory).pop().unwrap();
    let restored = cluster.new_node("restored");
    node(&["restore", newest.to_str().unwrap()], &[("--data-dir", &restored.dir), ("--passphrase-file", &secret)])
        .unwrap();
    restored.start(None);
    let manifest = node(&["restore", newest.to_str().unwrap(), "--check"], &[("--passphrase-file", &secret)]).unwrap();
    assert_eq!(restored.admin("status").unwrap()["cluster_id"], manifest["cluster_id"]);
    restored.stop();
}
