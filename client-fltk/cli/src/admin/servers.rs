//! `chat admin health`, `confirm-date` and `backup`: what the Servers page of the graphical clients offers.

use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use client_core::admin::{AdminAct, BackupState, Health, NodeHealth, Policy, Severity};
use client_core::app::describe::servers::{self, Check, DateJump, Results};
use client_core::app::strings;
use client_core::command::{Answer, Command};
use client_core::sanitize::for_line;
use client_native::env::Clock;
use client_native::net::backup::{self, BackupError};
use serde_json::{Value, json};
use wire::v2::Request;
use wire::v2::file::Size;

use crate::client::{Client, unexpected_answer};
use crate::files::ProgressBar;
use crate::output::{CHAT, Output, warn};
use crate::{CliError, confirm};

/// Time between two requests while the servers run their checks.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Longest wait for the checks. One of them may hang, for example on a backup disk.
const EXAMINATION_MAX: Duration = Duration::from_secs(60);

/// Prints the state of the servers, after they have run their checks. It fails unless all is known to be well.
pub(super) fn health(client: &mut Client, out: &mut Output) -> Result<(), CliError> {
    let begun = Clock::start();
    let mut results = Results::default();
    let health = loop {
        let health = read(client, Command::examine())?;
        results.handle_health(&health);
        if results.is_complete() || begun.elapsed() >= EXAMINATION_MAX {
            break health;
        }
        client.wait_within(POLL_INTERVAL, |_| Ok(false))?;
    };
    if !results.is_complete() {
        warn(strings::CHECKS_UNFINISHED.tr());
    }
    let lines = health_lines(&health, &results, Clock::start().unix_ms());
    out.either(&health_json(&health, &results), &lines.join("\n"));
    if is_healthy(&health, &results) { Ok(()) } else { Err(CliError::Refused("the servers need attention".to_owned())) }
}

fn is_healthy(health: &Health, results: &Results) -> bool {
    let has_problem =
        servers::checks(health, results.findings()).iter().any(|check| check.severity == Severity::Problem);
    let is_blocked = health.stale || health.paused || DateJump::of(health).is_some();
    results.is_complete() && !has_problem && !is_blocked && health.nodes.iter().all(|node| node.online)
}

/// Confirms the date to which the servers' clocks have jumped, after a question unless `yes` is set.
pub(super) fn confirm_date(client: &mut Client, yes: bool, out: &mut Output) -> Result<(), CliError> {
    let Some(jump) = DateJump::of(&read(client, Command::health())?) else {
        out.done("the servers' date has not jumped, so there is nothing to confirm");
        return Ok(());
    };
    let disagreement = jump.disagreement(Clock::start().unix_ms());
    if yes {
        disagreement.into_iter().for_each(warn);
    } else {
        let consequences = jump.consequences(Some(&policy(client)?));
        let question =
            format!("{} {} {consequences}", strings::servers_say(&jump.day()), strings::CONFIRM_ONLY_IF_RIGHT.tr());
        let lines = Vec::from_iter([question].into_iter().chain(disagreement));
        confirm::by_yes(&lines.join("\n"), "confirm the date")?;
    }
    client.write(Command::confirm_date(jump.time_ms))?;
    out.done(&format!("confirmed that it is {}; automatic deletion has resumed", jump.day()));
    Ok(())
}

/// Starts a backup on every server that makes backups. It does not wait for them.
pub(super) fn back_up(client: &mut Client, out: &mut Output) -> Result<(), CliError> {
    if let Some(why) = servers::why_no_backups(&read(client, Command::health())?) {
        return Err(CliError::Refused(why.to_owned()));
    }
    client.write(Command::administer(AdminAct::BackUp, 0))?;
    out.done(&format!("started a backup; `{CHAT} admin health` shows when it is done"));
    Ok(())
}

/// Downloads a new backup to `path`, which must not exist.
pub(super) fn download(client: &mut Client, path: &Path, out: &mut Output) -> Result<(), CliError> {
    if crate::files::is_stdin(path) {
        return Err(CliError::Usage("a backup is not written to standard output: name a file".to_owned()));
    }
    if path.exists() {
        return Err(CliError::Refused(format!("{} exists already: name a new file", path.display())));
    }
    let Answer::Location(from) = client.ask(Command::locate_backup())? else { return Err(unexpected_answer()) };
    if !out.json {
        warn(strings::PREPARING_BACKUP.tr());
    }

    let mut bar = ProgressBar::new();
    let mut size = 0;
    let progress = |bytes| {
        size = bytes;
        bar.show_count("Downloading", bytes);
    };
    let saved = backup::save(&from, path, &AtomicBool::new(false), progress).map_err(|error| {
        let text = format!("not downloaded: {error}");
        match error {
            BackupError::Interrupted(_) => CliError::Unreachable(text),
            BackupError::Refused(_) | BackupError::Write(_) => CliError::Refused(text),
        }
    })?;
    let saved = saved.to_string_lossy();
    let text = format!("saved {} ({}). Restoring it needs the recovery passphrase", for_line(&saved), Size(size));
    out.either(&json!({"type": "backup", "path": saved, "size": size}), &text);
    Ok(())
}

fn read(client: &mut Client, command: Command) -> Result<Health, CliError> {
    if let Answer::Health(health) = client.ask(command)? { Ok(health) } else { Err(unexpected_answer()) }
}

fn policy(client: &mut Client) -> Result<Policy, CliError> {
    let command = Command::read(Request::Policy(Default::default()));
    if let Answer::Policy(policy) = client.ask(command)? { Ok(policy) } else { Err(unexpected_answer()) }
}

fn health_lines(health: &Health, results: &Results, now_ms: u64) -> Vec<String> {
    let checks = servers::checks(health, results.findings());
    let incomplete = (!results.is_complete()).then_some(strings::CHECKS_UNFINISHED.tr());
    let mut lines = vec![servers::summary(health, &checks, incomplete), String::new()];
    lines.extend(servers::by_name(health).into_iter().map(|node| server_line(node, now_ms)));

    let mut findings = Vec::new();
    if let Some(jump) = DateJump::of(health) {
        findings.push(format!(
            "problem: {} If the date is right, run `{CHAT} admin confirm-date`. Otherwise have the clocks corrected.",
            strings::date_jumped(&jump.day())
        ));
    }
    if health.paused {
        findings.push(format!("problem: Some logins are paused. `{CHAT} admin account resume-logins` ends that."));
    }
    findings.extend(checks.iter().map(check_line));
    if !findings.is_empty() {
        lines.push(String::new());
        lines.append(&mut findings);
    }
    lines
}

fn server_line(node: &NodeHealth, now_ms: u64) -> String {
    let details = [servers::version(node), servers::disk(node), servers::backups(node, now_ms)];
    let details = Vec::from_iter(details.into_iter().flatten()).join(" · ");
    let name = for_line(&node.name);
    let line =
        format!("{name:<16} {:<11} {:<24} {}", servers::state(node), for_line(&node.address), for_line(&details));
    line.trim_end().to_owned()
}

fn check_line(check: &Check) -> String {
    let title = check.title.as_ref().map(|title| format!("{}: ", for_line(title))).unwrap_or_default();
    format!("{:<8} {title}{}", format!("{}:", severity_name(check.severity)), for_line(&check.text))
}

fn health_json(health: &Health, results: &Results) -> Value {
    let mut findings = Vec::new();
    for finding in results.findings() {
        findings.push(json!({
            "node": (!finding.node.is_empty()).then_some(&finding.node), "label": finding.label,
            "severity": severity_name(servers::severity(finding)), "text": finding.text,
        }));
    }
    json!({
        "type": "health", "nodes": Vec::from_iter(health.nodes.iter().map(|node| server_json(node, results))), "problems": health.problems,
        "stale": health.stale, "reports": health.open_reports, "paused": health.paused, "findings": findings,
        "unconfirmed_time_ms": DateJump::of(health).map(|jump| jump.time_ms), "download": health.download,
    })
}

fn server_json(node: &NodeHealth, results: &Results) -> Value {
    let has_disk = node.size != 0;
    let backup = servers::backup_state(node).map(|state| match state {
        BackupState::Off => "off",
        BackupState::Idle => "idle",
        BackupState::Running => "running",
        BackupState::Failing => "failing",
    });
    json!({
        "name": node.name, "address": node.address, "leader": node.leader, "voter": node.voter, "online": node.online,
        "release": (!node.release.is_empty()).then_some(&node.release), "size": has_disk.then_some(node.size),
        "free": has_disk.then_some(node.free), "backup": backup,
        "backup_ms": (node.backup_ms != 0).then_some(node.backup_ms), "examining": results.awaits(node),
    })
}

fn severity_name(severity: Severity) -> &'static str {
    match severity {
        Severity::Fine => "fine",
        Severity::Advice => "advice",
        Severity::Problem => "problem",
    }
}
