//! A site that is started as the README says, without `setup` and without options.

use std::fs;
use std::path::{Path, PathBuf};

use harness::cluster::{Cluster, FIRST_RUN, Node, bare_command, run_to_end};
use harness::v2_client::{login, password};
use harness::{wait_for, wait_until};
use wire::v2::Code;

use crate::administration::{refusal, run, sign_up};

const CHOSEN: &str = "seven otters juggle plums beside the weir";

fn as_real_site(node: &mut Node) {
    node.env.push((FIRST_RUN.into(), "true".into()));
}

fn passphrase_of(node: &Node) -> String {
    run(node, "passphrase show")["recovery_passphrase"].as_str().unwrap().to_owned()
}

fn newest_backup(node: &Node) -> Option<PathBuf> {
    run(node, "status")["backups"]["newest"]["file"].as_str().map(PathBuf::from)
}

fn opens(backup: &Path, passphrase: &str) -> bool {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, passphrase).unwrap();
    let mut check = bare_command();
    run_to_end(check.arg("restore").arg(backup).args(["--check", "--passphrase-file"]).arg(file.path()))
        .status
        .success()
}

/// Whether a manual backup of `node` opens with `passphrase`.
fn backs_up_with(node: &Node, passphrase: &str) -> bool {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("manual.backup");
    node.cli_stdout(&["backup", file.to_str().unwrap()]);
    opens(&file, passphrase)
}

#[test]
fn a_new_cluster_that_others_can_reach_admits_only_invited_people() {
    let mut cluster = Cluster::empty();
    let mut first = cluster.new_node("n1");
    as_real_site(&mut first);
    // Tests listen only on loopback, so it is a proxy that exposes this server.
    first.args = ["--web-proxy".into(), "127.0.0.2".into()].into();
    let first = cluster.start_node(first, None);

    assert!(matches!(sign_up(first, "eve", ""), Some(Code::SignupClosed | Code::BadInvitation)));
    first.wait_printed("by invitation; ");
    let link = run(first, "invite create")["link"].as_str().unwrap().to_owned();
    assert_eq!(sign_up(first, "ann", &link), None);
}

#[test]
fn the_automatic_backup_restores_the_site_with_its_links() {
    let mut cluster = Cluster::start_prepared(1, |node| {
        as_real_site(node);
        node.on_terminal = true;
    });
    let first = &cluster.nodes[0];
    first.wait_printed("No backup can be restored without it");
    let shown = passphrase_of(first);
    assert!(first.printed().contains(&shown));
    assert!(opens(&wait_for("the first backup", || newest_backup(first)), &shown));
    assert!(!first.warnings().contains("passphrase") && !first.warnings().contains("backup"), "{}", first.warnings());

    assert_eq!(sign_up(first, "ann", ""), None);
    let link = run(first, "status")["client_link"].as_str().unwrap().to_owned();
    first.stop();
    fs::remove_dir_all(first.dir.with_file_name("n1-backups")).unwrap();
    first.start(None);
    let backup = wait_for("a backup with the account", || newest_backup(first));
    first.stop();
    fs::remove_dir_all(&first.dir).unwrap();

    let mut restored = cluster.new_node("restored");
    as_real_site(&mut restored);
    restored.set_address(first.address());
    let typed = cluster.profile("typed");
    fs::write(&typed, shown.to_uppercase()).unwrap();
    restored.cli_stdout(&["restore", backup.to_str().unwrap(), "--yes", "--passphrase-file", typed.to_str().unwrap()]);
    let restored = cluster.start_node(restored, None);
    assert_eq!(run(restored, "status")["client_link"].as_str().unwrap().split('#').nth(1), link.split('#').nth(1));
    assert_eq!(refusal(restored, login("ann", &password("ann"))), None);
    assert!(opens(&wait_for("the next backup", || newest_backup(restored)), &shown));
}

#[test]
fn a_passphrase_that_nobody_has_seen_is_reported_and_never_logged() {
    let cluster = Cluster::start_prepared(1, as_real_site);
    let first = &cluster.nodes[0];
    assert!(first.warnings().contains("passphrase show"));
    let shown = passphrase_of(first);
    assert!(!first.printed().contains(&shown));
    assert!(!first.warnings().contains("passphrase"));
    assert!(backs_up_with(first, &shown));
}

#[test]
fn a_changed_passphrase_reaches_every_server() {
    let cluster = Cluster::start_prepared(3, as_real_site);
    let [first, second, away] = &cluster.nodes[..] else { unreachable!() };
    let old = passphrase_of(first);
    wait_until("the first backups", || cluster.nodes.iter().all(|node| newest_backup(node).is_some()));
    away.stop();

    assert!(!second.cli(&["passphrase", "change"]).status.success(), "it has not asked");
    let new = run(second, "passphrase change --yes")["recovery_passphrase"].as_str().unwrap().to_owned();
    assert_ne!(new, old);
    away.start(None);
    for node in &cluster.nodes {
        wait_until("the new passphrase", || backs_up_with(node, &new));
    }
}

#[test]
fn a_passphrase_that_is_changed_in_one_file_reaches_every_server() {
    let directory = tempfile::tempdir().unwrap();
    let file_of = |name: &str| directory.path().join(name);
    let cluster = Cluster::start_prepared(2, |node| {
        fs::write(file_of(&node.name), "the passphrase that was stolen").unwrap();
        node.args.extend(["--backup-dir".into(), directory.path().join("backups").display().to_string()]);
        node.args.extend(["--backup-passphrase-file".into(), file_of(&node.name).display().to_string()]);
        fs::create_dir_all(directory.path().join("backups")).unwrap();
    });
    let [first, second] = &cluster.nodes[..] else { unreachable!() };
    wait_until("the first backups", || cluster.nodes.iter().all(|node| newest_backup(node).is_some()));

    fs::write(file_of("n2"), format!("\u{feff}{CHOSEN} \r\n")).unwrap();
    wait_until("the new passphrase", || backs_up_with(first, CHOSEN));
    assert!(first.warnings().contains("--backup-passphrase-file is ignored"));
    first.stop();
    first.start(None);
    assert!(backs_up_with(first, CHOSEN) && backs_up_with(second, CHOSEN), "a restart has brought the old one back");
}

#[test]
fn the_first_server_stops_when_it_starts_without_its_data() {
    let cluster = Cluster::start_prepared(3, as_real_site);
    let first = &cluster.nodes[0];
    first.stop();

    let mut mistaken = cluster.new_node("elsewhere");
    as_real_site(&mut mistaken);
    mistaken.set_address(first.address());
    let mut command = mistaken.command(None);
    let output = run_to_end(command.current_dir(&mistaken.dir));
    let log = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{log}");
    assert!(log.contains(&format!("--data-dir {}", first.dir.display())), "{log}");

    first.start(None);
    cluster.finish();
}

#[test]
fn a_single_server_creates_no_second_cluster_in_another_working_directory() {
    let mut cluster = Cluster::empty();
    let mut only = cluster.new_node("n1");
    as_real_site(&mut only);
    only.dir = cluster.profile("first").join("samira-data");
    let elsewhere = cluster.profile("elsewhere");
    let only = cluster.start_node(only, None);
    assert_eq!(sign_up(only, "ann", ""), None);
    only.stop();

    fs::create_dir(&elsewhere).unwrap();
    let mut command = bare_command();
    command.args(["--listen", &only.address().to_string()]).env(FIRST_RUN, "true").current_dir(elsewhere);
    let output = run_to_end(&mut command);
    let log = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{log}");
    assert!(log.contains(&format!("--data-dir {}", only.dir.display())), "{log}");
}

#[test]
fn a_stopped_server_that_has_lost_its_passphrase_makes_no_readable_backup() {
    let cluster = Cluster::start_prepared(1, as_real_site);
    let first = &cluster.nodes[0];
    passphrase_of(first);
    first.stop();
    fs::remove_file(first.dir.join("recovery-passphrase")).unwrap();

    let file = cluster.profile("manual.backup");
    let output = first.cli(&["backup", file.to_str().unwrap()]);
    assert!(String::from_utf8_lossy(&output.stderr).contains("recovery-passphrase"), "{output:?}");
    assert!(!file.exists());
}
