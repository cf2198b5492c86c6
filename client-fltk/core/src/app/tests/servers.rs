//! The Servers page: checks, the date and backups.

use wire::v2::{Code, Request};

use super::administration::at;
use super::window::{START_MS, Window, disconnected, link, offline, refused};
use crate::admin::{AdminAct, BackupState, Finding, Health, NodeHealth, Policy, Severity};
use crate::app::panel::{Field, Input, RowKind, Tone};
use crate::app::{Cmd, Ended, Msg, Task, files, strings};
use crate::command::{Answer, Command};
use crate::files::Location;
use crate::limits::DAY_MS;
use crate::model::{Delta, LinkState};

const JUMP_REPORT: &str = "Automatic deletion is paused, because the date has jumped. Run `node confirm-date`";

/// A server that has reported nothing about its machine.
fn unreported_node(name: &str) -> NodeHealth {
    NodeHealth { name: name.into(), address: format!("{name}:1"), voter: true, online: true, ..NodeHealth::default() }
}

fn node(name: &str, backup: BackupState) -> NodeHealth {
    let gb = 1_000_000_000;
    NodeHealth {
        release: "0.2.0".into(),
        size: 64 * gb,
        free: 12 * gb,
        backup: backup.number(),
        ..unreported_node(name)
    }
}

fn cluster(backup: BackupState) -> Health {
    Health { nodes: vec![node("n2", BackupState::Off), node("n1", backup)], download: true, ..Health::default() }
}

fn finding(node: &str, label: &str, severity: Severity, text: &str) -> Finding {
    Finding { node: node.into(), label: label.into(), severity: severity.number(), text: text.into() }
}

fn examining(mut health: Health) -> Health {
    health.nodes[0].examining = true;
    health
}

fn asks_health(command: &Command) -> bool {
    matches!(command.as_read(), Some(Request::Health(_)))
}

/// The requests for the state of the servers that the last input has caused.
fn polls(window: &Window) -> Vec<Command> {
    window.all_asked().filter(|command| asks_health(command)).cloned().collect()
}

fn reply<'w>(window: &'w mut Window, health: &Health) -> &'w mut Window {
    window.answer(asks_health, Ok(Answer::Health(health.clone())))
}

fn showing(health: &Health) -> Window {
    let mut window = at("Servers");
    assert_eq!(polls(&window), [Command::examine()]);
    reply(&mut window, health);
    window
}

fn summary(window: &Window) -> String {
    window.form().lead.unwrap_or_default()
}

fn detail(window: &Window, label: &str) -> String {
    window.form().rows.into_iter().find(|row| row.label == label).expect(label).detail
}

fn warnings(window: &Window) -> Vec<String> {
    window.form().rows.into_iter().filter(|row| row.kind == RowKind::Warning).map(|row| row.label).collect()
}

/// Refuses the newest request for lack of a password, and enters that. Returns what the prompt has named.
fn enter_password(window: &mut Window) -> String {
    let purpose = summary(window.answer_last(refused(Code::PasswordNeeded, "")));
    window.fill(Field::Password, "right").submit(Field::Password).answer_last(Ok(Answer::Done));
    purpose
}

#[test]
fn page_shows_each_server_and_each_finding_once() {
    let mut health = cluster(BackupState::Idle);
    health.problems = vec!["A disk is full. Free some space".into()];
    health.findings = vec![
        finding("n1", "warning", Severity::Problem, "A disk is full. Free some space"),
        finding("n2", "n1 at n1:1", Severity::Problem, "open the port"),
        finding("", "encryption", Severity::Advice, "encrypt the disk"),
        finding("n1", "clock", Severity::Fine, "it is today"),
    ];
    let mut window = showing(&health);
    assert_eq!(summary(&window), "2 problems need attention.");
    assert_eq!(window.labels()[..2], ["n1", "n2"]);
    assert_eq!(detail(&window, "n1"), "12 GB of 64 GB free\nNo backup yet\nVersion 0.2.0 · n1:1");
    let problems = ["A disk is full. Free some space.", "Server n1 at n1:1, seen from n2: Open the port."];
    assert_eq!(warnings(&window), problems);
    assert_eq!(detail(&window, "Encryption"), "Encrypt the disk.");
    assert!(!window.has("Clock on n1"));
    assert!(window.choose("Show 1 passed check").has("Clock on n1"));

    // The background poll brings no findings. They stay while nothing changes.
    assert_eq!(polls(window.wait(30_000)), [Command::health()]);
    assert_eq!(warnings(reply(&mut window, &Health { findings: Vec::new(), ..health })), problems);
}

#[test]
fn server_that_is_down_is_one_problem_without_flags() {
    let mut health = cluster(BackupState::Idle);
    health.nodes[0].online = false;
    health.problems = vec!["Server n2 is down. Start it again".into()];
    health.findings = vec![
        finding("n1", "majority", Severity::Problem, "unreachable: n2. Replace it with the same --name"),
        finding("n1", "n2 at n2:1", Severity::Problem, "nothing listens there"),
        finding("", "warning", Severity::Problem, "nobody has seen the passphrase. Run `node passphrase show`"),
    ];
    let mut window = showing(&health);
    assert_eq!(warnings(&window), ["Server n2 is down. Start it again.", "Nobody has seen the passphrase."]);
    assert_eq!(window.form().rows[1].kind, RowKind::Card { state: "Unreachable", tone: Tone::Bad });
    assert!(warnings(window.choose(strings::SHOW_COMMANDS.tr()))[1].ends_with("`node passphrase show`."));
}

#[test]
fn finding_that_a_problem_repeats_under_a_title_is_counted_once() {
    let mut health = cluster(BackupState::Idle);
    health.problems = vec!["The backups of n1 would be lost. Backups are on the data disk. Move them".into()];
    health.findings = vec![finding("n1", "backup", Severity::Problem, "backups are on the data disk. Move them")];
    assert_eq!(summary(&showing(&health)), "One problem needs attention.");
}

#[test]
fn findings_appear_as_each_server_finishes_and_stay_while_it_checks_again() {
    let mut health = examining(cluster(BackupState::Idle));
    health.findings =
        vec![finding("n1", "fsync", Severity::Problem, "slow"), finding("n1", "space", Severity::Problem, "full")];
    let mut window = showing(&health);
    assert_eq!(warnings(&window), ["Fsync on n1: Slow.", "Space on n1: Full."]);

    health.nodes[0].examining = false;
    health.nodes[1].examining = true;
    health.findings = vec![finding("n2", "space", Severity::Problem, "full")];
    assert_eq!(warnings(reply(window.wait(15_000), &health)), ["Fsync on n1: Slow.", "Space: Full."]);
    assert!(polls(window.wait(2_000)).is_empty());
}

#[test]
fn servers_are_checked_again_when_one_returns_or_a_problem_ends() {
    let healthy = cluster(BackupState::Idle);
    let mut down = healthy.clone();
    down.nodes[0].online = false;
    for mut health in [down, Health { problems: vec!["A link is slow".into()], ..healthy.clone() }] {
        health.findings = vec![finding("n1", "n2 at n2:1", Severity::Problem, "start it")];
        let mut window = showing(&health);
        assert_eq!(polls(reply(window.wait(30_000), &healthy)), [Command::examine()]);
        assert_eq!(summary(reply(&mut window, &healthy)), "All 2 servers are working.");
        assert!(polls(window.wait(15_000)).is_empty());
    }
}

#[test]
fn summary_does_not_call_all_servers_working_while_one_is_joining_or_unchecked() {
    let mut health = cluster(BackupState::Idle);
    assert_eq!(summary(&showing(&examining(health.clone()))), strings::CHECKING_SERVERS.tr());
    health.nodes[0].voter = false;
    assert_eq!(summary(&showing(&health)), "A server is still joining. Keep the others running.");
}

#[test]
fn covered_page_does_not_snooze_the_banner() {
    let mut health = examining(Health { time_ms: START_MS + 400 * DAY_MS, ..cluster(BackupState::Idle) });
    let mut window = showing(&health);
    health.problems = vec!["A disk is full".into()];
    reply(window.choose("Confirm the date…").wait(2_000), &health);
    reply(window.input(Input::Close).wait(30_000), &health);
    assert!(window.app.banner().is_some_and(|banner| banner.text.contains("A disk is full")));
}

#[test]
fn unreachable_server_shows_only_what_is_known() {
    let down = NodeHealth { online: false, ..unreported_node("n2") };
    let window = showing(&Health { nodes: vec![node("n1", BackupState::Off), down], ..Health::default() });
    assert_eq!(summary(&window), "1 of 2 servers cannot be reached. Tell whoever runs them.");
    assert_eq!(detail(&window, "n2"), "n2:1");
    assert_eq!(window.form().rows[1].kind, RowKind::Card { state: "Unreachable", tone: Tone::Bad });
    assert!(window.has(strings::BACKUPS_OFF_WHERE_KNOWN.tr()) && window.has(strings::DOWNLOAD_NOT_ALLOWED.tr()));
    assert!(!window.has("Back up now") && !window.has("Download a backup"));
}

#[test]
fn page_polls_only_until_the_checks_are_done() {
    let mut health = cluster(BackupState::Idle);
    health.findings = vec![finding("", "fsync", Severity::Problem, "slow")];
    let mut window = showing(&examining(cluster(BackupState::Idle)));
    assert!(window.has(strings::CHECKING_SERVERS.tr()) && warnings(&window).is_empty());
    assert_eq!(window.app.changes_in_ms(), 2_000);
    assert_eq!(polls(window.wait(2_000)), [Command::examine()]);
    assert!(polls(window.wait(5_000)).is_empty(), "a late reply is awaited");

    assert_eq!(warnings(reply(&mut window, &health)), ["Fsync: Slow."]);
    assert!(!window.has(strings::CHECKING_SERVERS.tr()));
    assert!(polls(window.wait(20_000)).is_empty());
}

#[test]
fn check_again_waits_until_the_servers_would_check_and_ignores_a_superseded_reply() {
    let health = cluster(BackupState::Idle);
    let mut window = showing(&health);
    assert_eq!(polls(window.choose("Check again")), [Command::health()]);
    assert!(reply(&mut window, &health).has(strings::CHECKING_SERVERS.tr()));
    assert_eq!(polls(window.wait(10_000)), [Command::examine()]);

    let superseded = window.hold(asks_health);
    reply(window.choose("Check again"), &health);
    window.input(Msg::Answered(superseded, Ok(Answer::Health(Health { stale: true, ..examining(health) }))));
    assert_eq!(summary(&window), "All 2 servers are working.");
    assert!(polls(window.wait(2_000)).is_empty());
}

#[test]
fn polling_ends_with_a_hung_check_or_a_closed_page_and_resumes_after_a_reconnect() {
    let hung = examining(cluster(BackupState::Idle));
    let mut window = showing(&hung);
    window.wait(2 * 60_000).answer(|command| *command == Command::examine(), Ok(Answer::Health(hung.clone())));
    assert!(window.has(strings::CHECKS_UNFINISHED.tr()) && polls(window.wait(2_000)).is_empty());

    let mut window = showing(&hung);
    window.receive([disconnected()]).wait(2_000).answer(asks_health, offline());
    assert!(polls(window.wait(5 * 60_000)).is_empty());
    window.receive([link(LinkState::Online)]);
    window.answer(|command| *command == Command::examine(), Ok(Answer::Health(hung)));
    assert!(window.has(strings::CHECKING_SERVERS.tr()));
    assert!(polls(window.input(Input::Close).wait(2_000)).is_empty());
}

#[test]
fn date_that_this_device_agrees_with_is_confirmed_with_one_click() {
    let time_ms = START_MS + 60_000;
    let mut window = showing(&Health { time_ms, problems: vec![JUMP_REPORT.into()], ..cluster(BackupState::Idle) });
    window.set_policy(Policy { days: 365, ..Policy::default() });
    assert_eq!(warnings(&window), [strings::date_jumped(&strings::calendar_day(time_ms))]);
    assert!(detail(&window, strings::DATE_IS_RIGHT.tr()).contains(&strings::calendar_day(time_ms - 365 * DAY_MS)));

    assert_eq!(window.choose("Confirm the date").writes(), [&Command::confirm_date(time_ms)]);
    assert!(enter_password(&mut window).starts_with("Confirm that it is"));
    window.answer_write(Ok(Answer::Done));
    assert!(warnings(reply(&mut window, &cluster(BackupState::Idle))).is_empty());
    assert_eq!(window.status(), strings::DATE_CONFIRMED.tr());
}

#[test]
fn date_that_this_device_disagrees_with_is_confirmed_as_it_was_shown_after_a_question() {
    let time_ms = START_MS + 400 * DAY_MS;
    let warning = strings::device_disagrees(&strings::calendar_day(START_MS));
    let mut window = showing(&Health { time_ms, ..cluster(BackupState::Idle) });
    assert!(window.has(&warning));
    assert!(window.choose("Confirm the date…").writes().is_empty() && window.has(&warning));

    reply(window.wait(30_000), &Health { time_ms: time_ms + 400 * DAY_MS, ..cluster(BackupState::Idle) });
    assert_eq!(window.choose("Confirm the date").writes(), [&Command::confirm_date(time_ms)]);
    assert_eq!(window.answer_write(Ok(Answer::Done)).form().title, "Servers");
}

#[test]
fn backup_is_followed_until_it_is_done_and_then_checked() {
    let mut window = showing(&cluster(BackupState::Idle));
    assert_eq!(window.choose("Back up now").writes(), [&Command::administer(AdminAct::BackUp, 0)]);
    assert_eq!(enter_password(&mut window), "Start a backup.");
    window.answer_write(Ok(Answer::Done));
    for state in
        [BackupState::Idle, BackupState::Running, BackupState::Running, BackupState::Running, BackupState::Idle]
    {
        assert!(!window.has("Back up now"));
        assert_eq!(polls(window.wait(2_000)), [Command::health()]);
        reply(&mut window, &cluster(state));
    }
    assert!(window.has("Back up now"));
    assert_eq!(polls(&window), [Command::examine()]);
    assert!(polls(reply(&mut window, &cluster(BackupState::Idle)).wait(15_000)).is_empty());
}

#[test]
fn refused_backup_is_reported_after_the_page_was_closed() {
    let mut window = showing(&cluster(BackupState::Idle));
    window.choose("Back up now").input(Input::Close).answer_write(refused(Code::PasswordNeeded, ""));
    assert!(window.app.notice().unwrap().starts_with("Not saved: Start a backup."));
}

/// Answers the request for the URL of a backup, and returns the serial of the job that the program gets.
fn locate(window: &mut Window) -> u64 {
    let from = Location {
        address: "n1:1".into(),
        pin: None,
        cluster: "c".into(),
        url: "/b".into(),
        size: 0,
        digest: "".into(),
    };
    window.answer(|command| *command == Command::locate_backup(), Ok(Answer::Location(Box::new(from))));
    let [Cmd::Files(Task::SaveBackup(job))] = &window.cmds[..] else { panic!("{:?}", window.cmds) };
    job.serial
}

#[test]
fn backup_is_downloaded_after_the_password() {
    let mut window = showing(&cluster(BackupState::Off));
    assert_eq!(enter_password(window.choose("Download a backup")), "Download a backup of everybody's messages.");
    let serial = locate(&mut window);
    assert!(window.has(strings::PREPARING_BACKUP.tr()) && !window.has("Download a backup"));
    assert!(window.input(files::Input::Progress(serial, 2_500_000)).has("Downloading the backup: 2.5 MB so far."));
    assert!(window.input(files::Input::Ended(serial, Ended::Done(Some("/b.zip".into())))).has("Saved as /b.zip"));
}

#[test]
fn download_outlives_the_page_and_its_failure_is_reported_without_a_retry() {
    let mut window = showing(&cluster(BackupState::Off));
    let serial = locate(window.choose("Download a backup").input(Input::Close));
    window.input(files::Input::Ended(serial, Ended::Failed("the transfer broke off".into())));
    assert_eq!(window.app.notice(), Some("The backup was not downloaded. The transfer broke off."));
    assert!(window.asked().is_empty());
}

#[test]
fn download_ends_with_a_cancel_or_a_logout() {
    let mut window = showing(&cluster(BackupState::Off));
    let serial = locate(window.choose("Download a backup"));
    assert!(window.choose("Cancel the download").cmds.contains(&Cmd::Files(Task::Cancel(serial))));
    assert!(window.input(files::Input::Ended(serial, Ended::Failed("cancelled".into()))).app.notice().is_none());

    let serial = locate(window.choose("Download a backup"));
    assert!(window.receive([Delta::Wipe]).cmds.contains(&Cmd::Files(Task::Cancel(serial))));
}
