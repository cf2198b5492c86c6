//! All clocks are wrong together: they jump, as after a bad time source, or they drift without one.

use std::fs;
use std::net::TcpStream;
use std::path::Path;

use harness::cluster::{Cluster, Node};
use harness::faults::clock::{WrongClock, cluster_with_clocks, true_time};
use harness::legacy_client::Client;
use harness::oracle::stored_texts;
use harness::{administrator, expect_reply, v2_client, wait_for, wait_until};
use sign_in::totp::Secret;
use wire::codec::Codec;
use wire::limits::PROTOCOL_VERSION;
use wire::v2::Request;
use wire::v2::admin::AdminAct;
use wire::v2::request::{Hello, SignIn};

/// Seconds of a day.
const DAY: i64 = 24 * 60 * 60;

const PAUSED: &str = "Automatic deletion is paused";

fn move_all(clocks: &[WrongClock], seconds: i64) {
    clocks.iter().for_each(|clock| clock.move_by(seconds));
}

fn doctor(node: &Node) -> String {
    let report = node.cli_stdout(&["doctor"]);
    report.lines().filter(|line| line.starts_with("LOOK AT")).collect()
}

/// Sets the retention period, which also makes every node look for expired messages.
fn keep_messages_for(node: &Node, days: u64) {
    let output = node.cli(&["policy", "set", "message-days", &days.to_string(), "--yes"]);
    assert!(output.status.success(), "{output:?}");
}

fn texts(node: &Node, chat: &str) -> Vec<String> {
    node.status();
    stored_texts(node, chat)
}

#[test]
fn jump_of_all_clocks_deletes_nothing_until_an_administrator_confirms_the_date() {
    let (cluster, clocks) = cluster_with_clocks(3);
    let node = &cluster.nodes[0];
    let (mut ann, chat) = Client::with_notes(node.address(), Codec::Json, "ann").unwrap();
    ann.send(&chat, "ann", "fresh").unwrap();

    move_all(&clocks, 400 * DAY);
    keep_messages_for(node, 365);
    assert!(doctor(node).contains("400 days later than expected"));
    ann.send(&chat, "ann", "after the jump").unwrap();

    // A restart is no confirmation.
    cluster.stop();
    cluster.restart(&[0, 1, 2]);
    let mut root = administrator::log_in(node);
    administrator::wait_for_problem(&mut root, PAUSED);
    let refused = node.cli(&["confirm-date"]);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("deleted permanently: 1\n"), "{refused:?}");
    assert_eq!(texts(node, &chat), ["fresh", "after the jump"]);

    let time_ms = administrator::health(&mut root, false, |health| health.time_ms);
    administrator::act(&mut root, AdminAct::ConfirmDate, time_ms).unwrap();
    wait_until("the old message to expire", || texts(node, &chat) == ["after the jump"]);
    assert!(!administrator::problems(&mut root).contains(PAUSED));
    assert!(node.cli_stdout(&["audit"]).contains("root confirmed the date"));
}

#[test]
fn cluster_that_was_off_for_months_needs_one_confirmation() {
    let (cluster, clocks) = cluster_with_clocks(1);
    let node = &cluster.nodes[0];
    let (mut ann, chat) = Client::with_notes(node.address(), Codec::Json, "ann").unwrap();
    ann.send(&chat, "ann", "before the holidays").unwrap();
    keep_messages_for(node, 30);
    assert!(node.cli_stdout(&["confirm-date"]).contains("nothing to confirm"));

    node.stop();
    move_all(&clocks, 90 * DAY);
    node.start(None);
    assert!(node.warnings().contains("90 days later than expected"));
    assert!(node.cli_stdout(&["confirm-date", "--yes"]).contains("The date is confirmed"));
    wait_until("the message to expire", || texts(node, &chat).is_empty());

    node.stop();
    node.start(None);
    assert!(!doctor(node).contains(PAUSED));
}

#[test]
fn deletion_resumes_when_the_clocks_return_and_passes_a_message_from_the_future() {
    let (cluster, clocks) = cluster_with_clocks(1);
    let node = &cluster.nodes[0];
    let (mut ann, chat) = Client::with_notes(node.address(), Codec::Json, "ann").unwrap();
    for (days, text) in [(400, "from the future"), (-400, "from the past")] {
        move_all(&clocks, days * DAY);
        assert!(doctor(node).contains(PAUSED));
        ann.send(&chat, "ann", text).unwrap();
        move_all(&clocks, 0);
        assert!(!doctor(node).contains(PAUSED));
    }

    move_all(&clocks, 40 * DAY);
    ann.send(&chat, "ann", "recent").unwrap();
    keep_messages_for(node, 30);
    let confirmed = node.cli(&["confirm-date", "--yes"]);
    assert!(confirmed.status.success(), "{confirmed:?}");
    wait_until("the old messages to expire", || texts(node, &chat) == ["recent"]);
}

fn backups_in(directory: &Path) -> usize {
    let list = |directory: &Path| fs::read_dir(directory).into_iter().flatten().map(|entry| entry.unwrap().path());
    list(directory).flat_map(|own| list(&own)).filter(|file| file.extension().is_some_and(|it| it == "backup")).count()
}

#[test]
fn no_backup_is_pruned_during_a_jump() {
    let place = tempfile::tempdir().unwrap();
    let mut clocks = Vec::new();
    let cluster = Cluster::start_prepared(1, |node| {
        clocks.push(WrongClock::under(node));
        let flags = ["--backup-dir", place.path().to_str().unwrap(), "--backup-every", "1s", "--backup-keep", "1"];
        node.args.extend(flags.map(String::from));
    });
    move_all(&clocks, 400 * DAY);
    wait_until("backups to pile up", || backups_in(place.path()) >= 4);
    move_all(&clocks, 0);
    wait_until("the surplus to be pruned", || backups_in(place.path()) == 1);
    cluster.stop();
}

#[test]
fn jump_does_not_make_the_newest_backup_overdue() {
    let place = tempfile::tempdir().unwrap();
    let mut clocks = Vec::new();
    let cluster = Cluster::start_prepared(1, |node| {
        clocks.push(WrongClock::under(node));
        node.args.extend(["--backup-dir".into(), place.path().display().to_string()]);
    });
    let node = &cluster.nodes[0];
    wait_until("a backup", || node.admin("status").unwrap()["backups"]["newest"].is_object());
    move_all(&clocks, 400 * DAY);
    let findings = doctor(node);
    assert!(findings.contains(PAUSED) && !findings.contains("the newest backup is from"), "{findings}");
}

/// Connects like a device whose clock is right.
fn with_true_time(node: &Node) -> v2_client::Client {
    let hello = Hello { samira: PROTOCOL_VERSION, time_ms: true_time().as_millis() as u64, ..Hello::default() };
    v2_client::Client::greet_with(TcpStream::connect(node.address()).unwrap(), Codec::Samira2, hello).unwrap()
}

#[test]
fn drift_of_all_clocks_is_named_to_the_user_and_to_administrators() {
    let (cluster, clocks) = cluster_with_clocks(1);
    let node = &cluster.nodes[0];
    move_all(&clocks, -90);
    administrator::log_in(node);
    let mut root = with_true_time(node).into_user("root").unwrap();
    administrator::wait_for_problem(&mut root, "behind this device");
    assert_eq!(doctor(node), "", "one device proves nothing");

    with_true_time(node).into_user("ann").unwrap();
    assert!(doctor(node).contains("behind most people's devices"));

    let secret = Secret([7; 20]);
    let password = v2_client::password("ann");
    let code = secret.code(true_time().as_secs());
    let enrol =
        SignIn { username: "ann", password: &password, otp: &code, secret: &secret.to_base32(), ..SignIn::default() };
    let refusal = with_true_time(node).ask(Request::SignIn(enrol), expect_reply!(Error(it) => it.text.to_owned()));
    assert!(refusal.unwrap().contains("s behind this device's"));

    move_all(&clocks, 0);
    wait_for("the warning to end", || administrator::problems(&mut root).is_empty().then_some(()));
}
