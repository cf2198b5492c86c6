//! The state of the servers, in words for an administrator who does not run them.

use wire::v2::admin::DATE_JUMP_TITLE;

use crate::admin::{BackupState, Finding, Health, NodeHealth, Policy, Severity};
use crate::app::strings;
use crate::limits::DAY_MS;

/// Something that the servers have found out about themselves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    /// What was checked, and where; `None` for an entry of [`Health::problems`], whose text says so.
    pub title: Option<String>,
    /// The result and its remedy, as sentences. It is not sanitized.
    pub text: String,
    /// How much attention the result needs.
    pub severity: Severity,
}

/// The findings of one examination, collected from the replies as each server finishes its checks.
///
/// No single reply need have them all: a report can be late, and a fast server checks again while a slow one is awaited.
#[derive(Debug, Default)]
pub struct Results {
    /// Names of the servers whose findings have arrived.
    finished: Vec<String>,
    findings: Vec<Finding>,
    is_complete: bool,
}

impl Results {
    /// Adds the findings of the servers that have just finished. `health` must answer a request with `examine`.
    pub fn handle_health(&mut self, health: &Health) {
        let awaited = health.nodes.iter().filter(|node| self.awaits(node));
        let (running, finished): (Vec<_>, Vec<_>) = awaited.partition(|node| node.examining);
        for finding in health.findings.iter().filter(|finding| !repeats_a_problem(finding, health)) {
            if finished.iter().any(|node| finding.node.is_empty() || finding.node == node.name) {
                self.add(finding);
            }
        }
        self.finished.extend(finished.iter().map(|node| node.name.clone()));
        self.is_complete = running.is_empty();
    }

    /// The findings so far, without those that repeat a problem. One that several servers share has no `node`.
    pub fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// Whether `node` is reachable, and its findings have not arrived yet.
    pub fn awaits(&self, node: &NodeHealth) -> bool {
        node.online && !self.finished.contains(&node.name)
    }

    /// Whether all reachable servers have finished.
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    fn add(&mut self, finding: &Finding) {
        match self.findings.iter_mut().find(|other| other.label == finding.label && other.text == finding.text) {
            Some(shared) => shared.node.clear(),
            None => self.findings.push(finding.clone()),
        }
    }
}

/// Whether one of the problems has the text of `finding`, either alone or after a title.
fn repeats_a_problem(finding: &Finding, health: &Health) -> bool {
    let after_title = format!(". {}", strings::capitalized(&finding.text));
    health.problems.iter().any(|problem| *problem == finding.text || problem.ends_with(&after_title))
}

/// Whether `finding` only says again that a server is down, which one of the problems says already.
fn follows_from_an_outage(finding: &Finding, health: &Health) -> bool {
    let subject = finding.label.split(' ').next().unwrap_or_default();
    let mut down = health.nodes.iter().filter(|node| !node.online);
    let is_reported = |node: &NodeHealth| health.problems.iter().any(|problem| problem.contains(&node.name));
    down.any(|node| is_reported(node) && [&*node.name, "majority"].contains(&subject))
}

/// The sentences of a check's text that need no shell on a server: those without a command or a flag.
pub fn without_commands(text: &str) -> String {
    let is_plain = |sentence: &&str| !sentence.contains('`') && !sentence.contains(" --");
    text.split_inclusive(". ").filter(is_plain).collect::<String>().trim_end().to_owned()
}

/// The problems of `health` and the `findings`, the most severe first. A jump of the date is left to [`DateJump`].
///
/// The findings may come from an earlier reply, because the checks take seconds and are not repeated with each request.
pub fn checks(health: &Health, findings: &[Finding]) -> Vec<Check> {
    let mut checks = Vec::new();
    for problem in health.problems.iter().filter(|problem| !problem.starts_with(DATE_JUMP_TITLE)) {
        checks.push(Check { title: None, text: strings::error(problem), severity: Severity::Problem });
    }
    for finding in findings {
        let is_repeat = repeats_a_problem(finding, health) || follows_from_an_outage(finding, health);
        if !finding.text.starts_with(DATE_JUMP_TITLE) && !is_repeat {
            // This label says nothing that the text does not.
            let title = (finding.label != "warning").then(|| title(finding, &health.nodes));
            checks.push(Check { title, text: strings::error(&finding.text), severity: severity(finding) });
        }
    }
    checks.sort_by_key(|check| std::cmp::Reverse(check.severity));
    checks
}

/// The severity of a finding. One that a newer release has added counts as advice, so that it is not folded away.
pub fn severity(finding: &Finding) -> Severity {
    Severity::from_number(finding.severity).unwrap_or(Severity::Advice)
}

fn title(finding: &Finding, nodes: &[NodeHealth]) -> String {
    let is_of_server = nodes.iter().any(|node| finding.label.split(' ').next() == Some(&node.name));
    let check =
        if is_of_server { strings::check_of_server(&finding.label) } else { strings::capitalized(&finding.label) };
    if finding.node.is_empty() || nodes.len() == 1 {
        check
    } else if is_of_server {
        strings::check_seen_from(&check, &finding.node)
    } else {
        strings::check_on_server(&check, &finding.node)
    }
}

/// The state of the whole cluster in one line. `checks` is the result of [`checks`].
///
/// `incomplete` says why findings are missing, if any are. It replaces the statement that all servers are working,
/// because only the checks show that a restarted server has caught up.
pub fn summary(health: &Health, checks: &[Check], incomplete: Option<&str>) -> String {
    let servers = health.nodes.len();
    let unreachable = health.nodes.iter().filter(|node| !node.online).count();
    let failed = checks.iter().filter(|check| check.severity == Severity::Problem).count();
    let problems = failed + usize::from(health.time_ms != 0);
    if health.stale {
        strings::HEALTH_NO_MAJORITY.to_string()
    } else if unreachable > 0 {
        strings::health_unreachable(&unreachable, &servers)
    } else if health.nodes.iter().any(|node| !node.voter) {
        strings::HEALTH_JOINING.to_string()
    } else if problems > 0 {
        strings::health_problems(problems as u64)
    } else if let Some(why) = incomplete {
        why.to_owned()
    } else if servers == 1 {
        strings::HEALTH_SINGLE_NODE.to_string()
    } else {
        strings::health_all_working(servers as u64)
    }
}

/// The servers in the order of their names.
pub fn by_name(health: &Health) -> Vec<&NodeHealth> {
    let mut nodes = Vec::from_iter(&health.nodes);
    nodes.sort_by_key(|node| &node.name);
    nodes
}

/// The state of a server in one word.
pub fn state(node: &NodeHealth) -> &'static str {
    match (node.online, node.voter) {
        (false, _) => strings::SERVER_UNREACHABLE.tr(),
        (true, false) => strings::SERVER_JOINING.tr(),
        (true, true) => strings::SERVER_WORKING.tr(),
    }
}

/// The release of a server; `None` if it is not known.
pub fn version(node: &NodeHealth) -> Option<String> {
    (!node.release.is_empty()).then(|| strings::server_version(&node.release))
}

/// The free space of a server, such as `12 GB of 64 GB free`; `None` if it is not known.
pub fn disk(node: &NodeHealth) -> Option<String> {
    (node.size != 0).then(|| strings::disk_free(&disk_size(node.free), &disk_size(node.size)))
}

fn disk_size(bytes: u64) -> String {
    const GB: u64 = 1_000_000_000;
    if (10 * GB..999 * GB).contains(&bytes) {
        strings::gigabytes(&((bytes + GB / 2) / GB))
    } else {
        strings::size(bytes)
    }
}

/// What the backups of a server are doing; `None` if it is unreachable, or its report is late.
pub fn backup_state(node: &NodeHealth) -> Option<BackupState> {
    BackupState::from_number(node.backup)
}

/// Describes the backups of a server; `None` if nothing is known of them.
pub fn backups(node: &NodeHealth, now_ms: u64) -> Option<String> {
    let newest = newest_backup(node.backup_ms, now_ms);
    Some(match backup_state(node)? {
        BackupState::Off => strings::SERVER_WITHOUT_BACKUPS.to_string(),
        BackupState::Idle => newest,
        BackupState::Running => strings::BACKING_UP.to_string(),
        BackupState::Failing => format!("{}. {newest}", strings::BACKUPS_FAILING.tr()),
    })
}

/// Describes the time of the newest backup, which is 0 if there is none.
pub fn newest_backup(time_ms: u64, now_ms: u64) -> String {
    if time_ms == 0 {
        return strings::NO_BACKUP_YET.to_string();
    }
    strings::last_backup(&strings::day(time_ms, now_ms), &strings::clock(time_ms))
}

/// Explains why a backup cannot be started, if backups are off on all servers that have answered.
pub fn why_no_backups(health: &Health) -> Option<&'static str> {
    let states = Vec::from_iter(health.nodes.iter().filter_map(backup_state));
    if states.is_empty() || states.iter().any(|&state| state != BackupState::Off) {
        return None;
    }
    Some(if states.len() == health.nodes.len() {
        strings::BACKUPS_OFF.tr()
    } else {
        strings::BACKUPS_OFF_WHERE_KNOWN.tr()
    })
}

/// Whether any server is making a backup.
pub fn is_backing_up(health: &Health) -> bool {
    health.nodes.iter().any(|node| backup_state(node) == Some(BackupState::Running))
}

/// A jump of the servers' clocks, which pauses automatic deletion until an administrator confirms the new date.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DateJump {
    /// What the servers' clocks show, in Unix milliseconds.
    pub time_ms: u64,
}

impl DateJump {
    /// The jump that a reply reports, if there is one.
    pub fn of(health: &Health) -> Option<Self> {
        (health.time_ms != 0).then_some(Self { time_ms: health.time_ms })
    }

    /// The servers' date: `7 February 2028`.
    pub fn day(self) -> String {
        strings::calendar_day(self.time_ms)
    }

    /// What confirming the date does, as sentences.
    pub fn consequences(self, policy: Option<&Policy>) -> String {
        let Some(policy) = policy else { return strings::EXPIRY_BY_UNKNOWN_POLICY.to_string() };
        let days_before = |days: u64| strings::calendar_day(self.time_ms.saturating_sub(days.saturating_mul(DAY_MS)));
        let messages = match policy.days {
            0 => strings::EXPIRY_IN_ROOMS_ONLY.to_string(),
            days => strings::messages_expire_before(&days_before(days)),
        };
        match policy.device_days {
            0 => messages,
            days => format!("{messages} {}", strings::devices_expire_before(&days_before(days))),
        }
    }

    /// A warning if this device's clock, which shows `now_ms`, differs from the servers' by more than a day.
    pub fn disagreement(self, now_ms: u64) -> Option<String> {
        (self.time_ms.abs_diff(now_ms) > DAY_MS).then(|| strings::device_disagrees(&strings::calendar_day(now_ms)))
    }
}
