//! The Servers page: the state of each server, the results of their checks, their date and their backups.

use crate::admin::{self, AdminAct, BackupState, NodeHealth, Severity};
use crate::app::base::{Action, CacheUpdate, Fetch, FileAction, Output, Reply, Requests};
use crate::app::cache::Situation;
use crate::app::context::Context;
use crate::app::describe::servers::{self, Check, DateJump, Results};
use crate::app::files::BackupDownload;
use crate::app::panel::common::Confirm;
use crate::app::panel::form::{RowKind, Tone};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Update, Write};
use crate::app::strings::{self, Bilingual};
use crate::command::Command;
use crate::model::LinkState;

/// Time between a reply and the next request, while the page waits for checks or a backup.
const POLL_MS: u64 = 2_000;

/// Pause between two examinations. For this long, a server repeats its findings instead of checking again.
const EXAMINATION_PAUSE_MS: u64 = 10_000;

/// Longest wait for the checks. One of them may hang, for example on a backup disk.
const EXAMINATION_MS_MAX: u64 = 2 * 60 * 1000;

/// Minimum number of polls after "Back up now". The servers begin the backup a moment after they have acknowledged the
/// request, so the first poll may not show it as running yet.
const BACKUP_POLLS: u8 = 2;

#[derive(Default)]
pub(in crate::app::panel) struct Health {
    health: Fetch<admin::Health>,
    /// Time of the next request, in Unix milliseconds; `None` while one is in flight, and once nothing is awaited.
    next_poll_ms: Option<u64>,
    /// Whether the latest request is a poll. Its reply does not snooze the banner, because the page may be covered or
    /// unattended.
    is_polling: bool,
    examination: Examination,
    /// The situation that the page has last seen. A change causes another examination.
    situation: Option<Situation>,
    back_up: Requests<()>,
    backup_polls_left: u8,
    /// Whether a backup is running or about to begin. The page polls until it has ended.
    awaits_backup: bool,
    shows_passed_checks: bool,
    /// Whether the checks include the commands and flags that an operator needs.
    shows_commands: bool,
}

pub(in crate::app::panel) enum Input {
    BackUp,
    TogglePassedChecks,
    ToggleCommands,
}

/// The checks that the servers run for this page. Times are in Unix milliseconds.
#[derive(Default)]
struct Examination {
    /// Whether another one is to begin, once the servers would run it.
    is_wanted: bool,
    /// When the page stops waiting for the one that is running; `None` if none is.
    deadline_ms: Option<u64>,
    /// When the previous one ended.
    ended_ms: Option<u64>,
    results: Results,
}

impl Examination {
    /// When the next examination is to begin; `None` if none is wanted.
    fn due_ms(&self) -> Option<u64> {
        self.is_wanted.then(|| self.ended_ms.map_or(0, |ended_ms| ended_ms + EXAMINATION_PAUSE_MS))
    }

    fn is_running(&self) -> bool {
        self.deadline_ms.is_some()
    }

    /// Asks for an examination. One that is running gets a new deadline, because the page may have been offline.
    fn request(&mut self, now_ms: u64) {
        match &mut self.deadline_ms {
            Some(deadline_ms) => *deadline_ms = now_ms + EXAMINATION_MS_MAX,
            None => self.is_wanted = true,
        }
    }

    fn begin(&mut self, now_ms: u64) {
        self.is_wanted = false;
        self.results = Results::default();
        self.deadline_ms = Some(now_ms + EXAMINATION_MS_MAX);
    }

    /// Collects the findings of a reply. The examination ends when all servers have finished, or at its deadline.
    fn handle_health(&mut self, health: &admin::Health, now_ms: u64) {
        let Some(deadline_ms) = self.deadline_ms else { return };
        self.results.handle_health(health);
        if self.results.is_complete() || deadline_ms <= now_ms {
            self.deadline_ms = None;
            self.ended_ms = Some(now_ms);
        }
    }

    fn is_pending(&self) -> bool {
        self.is_wanted || self.is_running()
    }

    fn why_incomplete(&self) -> Option<&'static str> {
        if self.is_pending() {
            return Some(strings::CHECKING_SERVERS.tr());
        }
        (!self.results.is_complete()).then_some(strings::CHECKS_UNFINISHED.tr())
    }

    fn progress_row(&self) -> Row {
        match self.ended_ms.filter(|_| !self.is_pending()) {
            None => Row::text(strings::CHECKING_SERVERS.tr()),
            Some(_) if !self.results.is_complete() => Row::warning(strings::CHECKS_UNFINISHED.tr()),
            Some(ended_ms) => Row::text(strings::checked_at(&strings::clock(ended_ms))),
        }
    }
}

impl Page for Health {
    fn title(&self, _: Context<'_>) -> String {
        strings::SERVERS.to_string()
    }

    fn lead(&self, cx: Context<'_>) -> Option<String> {
        let health = self.shown(cx)?;
        let checks = servers::checks(health, self.examination.results.findings());
        Some(servers::summary(health, &checks, self.examination.why_incomplete()))
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        Content::rows(match (self.shown(cx), self.health.load_failure()) {
            (Some(health), _) => self.rows(health, cx),
            _ if cx.model.link.state != LinkState::Online => vec![Row::text(strings::LIST_OFFLINE.tr())],
            (None, Some(failure)) => Row::failure(failure).into(),
            (None, None) => vec![Row::text(strings::LOADING.tr())],
        })
    }

    fn load(&mut self, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        // The page needs the policy to say what confirming a date deletes. The Admin page normally fetches it, but the
        // banner opens this page directly.
        if self.health.value().is_none() {
            out.act(CacheUpdate::Refresh);
        }
        self.examination.request(cx.now_ms);
        self.is_polling = false;
        self.ask(cx.now_ms, out);
        None
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        match self.back_up.claim(reply) {
            Some(((), Ok(_))) => {
                self.backup_polls_left = BACKUP_POLLS;
                self.awaits_backup = true;
                self.next_poll_ms = Some(cx.now_ms + POLL_MS);
            }
            Some(((), Err(failure))) => out.notice(strings::failure(&failure)),
            None => {}
        }
        let health = self.health.handle_reply(reply)?.clone();
        self.handle_health(&health, cx.now_ms);
        out.act(if self.is_polling { CacheUpdate::HealthPolled(health) } else { CacheUpdate::HealthRead(health) });
        None
    }

    fn poll(&mut self, cx: Context<'_>, out: &mut Output) {
        if let Some(health) = self.shown(cx) {
            self.examine_if_changed(Situation::of(health));
        }
        if self.next_poll_ms.is_some_and(|time_ms| time_ms <= cx.now_ms) {
            self.backup_polls_left = self.backup_polls_left.saturating_sub(1);
            self.is_polling = true;
            self.ask(cx.now_ms, out);
        }
    }

    fn poll_timeout(&self) -> Option<u64> {
        self.next_poll_ms
    }

    fn is_writing(&self) -> bool {
        self.back_up.is_waiting()
    }
}

impl Update for Health {
    type Input = Input;

    fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        match input {
            Input::TogglePassedChecks => self.shows_passed_checks = !self.shows_passed_checks,
            Input::ToggleCommands => self.shows_commands = !self.shows_commands,
            Input::BackUp if self.back_up.is_waiting() => {}
            // Failures are notices, because the page's status is far above the row, and may be scrolled out of view.
            Input::BackUp if !cx.model.link.has_majority() => out.notice(strings::NO_MAJORITY.tr()),
            Input::BackUp => {
                let id = self.back_up.add(Command::administer(AdminAct::BackUp, 0), (), out);
                out.set_purpose(id, strings::purpose::START_BACKUP.to_string());
            }
        }
        None
    }
}

impl Health {
    /// The state to show; `None` while it is loading, or cannot be loaded.
    fn shown<'a>(&self, cx: Context<'a>) -> Option<&'a admin::Health> {
        if cx.model.link.state != LinkState::Online || self.health.load_failure().is_some() {
            return None;
        }
        // After the page's own request, the cache has the same state, and keeps it current.
        self.health.value().and(cx.cache.administration.health())
    }

    fn examine_if_changed(&mut self, situation: Situation) {
        if self.situation.as_ref().is_some_and(|previous| *previous != situation) {
            self.examination.is_wanted = true;
            if self.next_poll_ms.is_none() && !self.health.is_loading() {
                self.next_poll_ms = self.examination.due_ms();
            }
        }
        self.situation = Some(situation);
    }

    /// Requests the state of the servers. It asks for checks only during an examination, so that polling a long backup
    /// does not make the servers run them over and over.
    fn ask(&mut self, now_ms: u64, out: &mut Output) {
        if !self.examination.is_running() && self.examination.due_ms().is_some_and(|due_ms| due_ms <= now_ms) {
            self.examination.begin(now_ms);
        }
        self.next_poll_ms = None;
        self.health.ask(if self.examination.is_running() { Command::examine() } else { Command::health() }, out);
    }

    fn handle_health(&mut self, health: &admin::Health, now_ms: u64) {
        self.examination.handle_health(health, now_ms);
        let awaited_backup = self.awaits_backup;
        self.awaits_backup = self.backup_polls_left > 0 || servers::is_backing_up(health);
        if awaited_backup && !self.awaits_backup {
            // The findings still describe the backup before this one.
            self.examination.is_wanted = true;
        }
        self.next_poll_ms = if self.awaits_backup || self.examination.is_running() {
            Some(now_ms + POLL_MS)
        } else {
            self.examination.due_ms()
        };
    }

    fn rows(&self, health: &admin::Health, cx: Context<'_>) -> Vec<Row> {
        let mut checks = servers::checks(health, self.examination.results.findings());
        let has_commands = checks.iter().any(|check| servers::without_commands(&check.text) != check.text);
        for check in checks.iter_mut().filter(|_| !self.shows_commands) {
            let plain = servers::without_commands(&check.text);
            check.text = if plain.is_empty() { strings::NEEDS_OPERATOR.to_string() } else { plain };
        }
        let with_severity = |severity| Vec::from_iter(checks.iter().filter(|check| check.severity == severity));

        let mut rows = DateJump::of(health).map(|jump| date_rows(jump, cx)).unwrap_or_default();
        if !rows.is_empty() {
            rows.push(Row::heading(strings::SERVERS.tr()));
        }
        rows.extend(servers::by_name(health).into_iter().map(|node| self.server_card(node, cx.now_ms)));

        let mut problems = Vec::from_iter(with_severity(Severity::Problem).into_iter().map(problem_row));
        if health.paused {
            let resume = Command::administer(AdminAct::ResumeLogins, 0);
            let resume =
                Write::admin(resume, strings::purpose::RESUME_ALL_LOGINS.tr()).reporting(strings::LOGINS_RESUMED.tr());
            problems.push(Row::link(strings::RESUME_LOGINS.tr(), resume));
        }
        let mut advice = Vec::from_iter(with_severity(Severity::Advice).into_iter().map(check_row));
        if has_commands {
            let toggle =
                Row::switch(strings::SHOW_COMMANDS.tr(), "", self.shows_commands, Self::press(Input::ToggleCommands));
            if advice.is_empty() { problems.push(toggle) } else { advice.push(toggle) }
        }
        let sections = [
            (strings::PROBLEMS_HEADING.tr(), problems),
            (strings::ADVICE_HEADING.tr(), advice),
            (strings::BACKUPS_HEADING.tr(), self.backup_rows(health, cx)),
            (strings::CHECKS_HEADING.tr(), self.examination_rows(&with_severity(Severity::Fine))),
        ];
        for (heading, section) in sections.into_iter().filter(|(_, section)| !section.is_empty()) {
            rows.push(Row::heading(heading));
            rows.extend(section);
        }
        rows
    }

    fn server_card(&self, node: &NodeHealth, now_ms: u64) -> Row {
        let mut own = self.examination.results.findings().iter().filter(|finding| finding.node == node.name);
        let has_problem = own.any(|finding| servers::severity(finding) == Severity::Problem)
            || servers::backup_state(node) == Some(BackupState::Failing);
        let (state, tone) = match (node.online, node.voter) {
            (false, _) => (servers::state(node), Tone::Bad),
            (true, false) => (servers::state(node), Tone::Warning),
            (true, true) if has_problem => (strings::SERVER_NEEDS_ATTENTION.tr(), Tone::Warning),
            (true, true) => (servers::state(node), Tone::Good),
        };
        let version = servers::version(node).unwrap_or_default();
        let lines =
            [servers::disk(node), servers::backups(node, now_ms), Some(strings::dotted([&*version, &node.address]))];
        Row::new(RowKind::Card { state, tone }, &node.name)
            .with_detail(Vec::from_iter(lines.into_iter().flatten()).join("\n"))
    }

    fn backup_rows(&self, health: &admin::Health, cx: Context<'_>) -> Vec<Row> {
        let mut rows = Vec::new();
        if let Some(why) = servers::why_no_backups(health) {
            rows.push(Row::text(why));
        } else {
            let newest_ms = health.nodes.iter().map(|node| node.backup_ms).max().unwrap_or(0);
            rows.push(plain_item(servers::newest_backup(newest_ms, cx.now_ms)));
            rows.push(if self.back_up.is_waiting() || self.awaits_backup || servers::is_backing_up(health) {
                plain_item(strings::BACKING_UP.tr())
            } else {
                Row::link(strings::BACK_UP_NOW.tr(), Self::press(Input::BackUp))
            });
        }
        if health.download {
            rows.extend(download_rows(cx.downloads.backup()));
        } else {
            rows.push(Row::text(strings::DOWNLOAD_NOT_ALLOWED.tr()));
        }
        rows
    }

    fn examination_rows(&self, passed: &[&Check]) -> Vec<Row> {
        let mut rows = vec![self.examination.progress_row(), Row::link(strings::CHECK_AGAIN.tr(), Event::Reload)];
        if passed.is_empty() {
            return rows;
        }
        let toggle = Self::press(Input::TogglePassedChecks);
        if self.shows_passed_checks {
            rows.push(Row::link(strings::HIDE_PASSED_CHECKS.tr(), toggle));
            rows.extend(passed.iter().copied().map(check_row));
        } else {
            rows.push(Row::link(strings::show_passed_checks(passed.len() as u64), toggle));
        }
        rows
    }
}

/// A line of a card that cannot be chosen.
fn plain_item(label: impl Into<String>) -> Row {
    Row::text(label).tagged("", false)
}

fn problem_row(check: &Check) -> Row {
    match &check.title {
        Some(title) => Row::warning(format!("{title}: {}", check.text)),
        None => Row::warning(&check.text),
    }
}

fn check_row(check: &Check) -> Row {
    plain_item(check.title.clone().unwrap_or_default()).with_detail(&check.text)
}

/// The block about a jump of the date.
///
/// Its explanations are items, which take the desktop's cursor before the button does. Otherwise a user who holds Enter
/// while opening the page would confirm the date unseen.
fn date_rows(jump: DateJump, cx: Context<'_>) -> Vec<Row> {
    let consequences = jump.consequences(cx.policy());
    let mut rows = vec![
        Row::warning(strings::date_jumped(&jump.day())),
        plain_item(strings::DATE_IS_RIGHT.tr()).with_detail(&consequences),
        plain_item(strings::DATE_IS_WRONG.tr()).with_detail(strings::DATE_IS_WRONG_ABOUT.tr()),
    ];
    let confirm = move || {
        Write::admin(Command::confirm_date(jump.time_ms), strings::purpose::confirm_date(&jump.day()))
            .reporting(strings::DATE_CONFIRMED.tr())
    };
    let Some(warning) = jump.disagreement(cx.now_ms) else {
        rows.push(Row::button(strings::CONFIRM_DATE.tr(), confirm()));
        return rows;
    };
    let text = Bilingual::of(|| {
        let consequences = jump.consequences(cx.policy());
        format!("{} {} {consequences}", strings::servers_say(&jump.day()), strings::CONFIRM_ONLY_IF_RIGHT.tr())
    });
    let question = Confirm::new(strings::CONFIRM_DATE_TITLE.tr(), text, strings::CONFIRM_DATE.tr(), move |_, _| {
        Some(confirm().closing(1).into())
    });
    let question = question.dangerous().with_warning(Some(warning.clone()));
    rows.push(Row::warning(warning));
    rows.push(Row::new(RowKind::Button { is_danger: true }, strings::CONFIRM_DATE_ITEM.tr()).on(Press::push(question)));
    rows
}

fn download_rows(download: &BackupDownload) -> Vec<Row> {
    let start = Row::link(strings::DOWNLOAD_BACKUP.tr(), Action::File(FileAction::DownloadBackup));
    let mut rows = match download {
        BackupDownload::Idle => vec![start],
        BackupDownload::Locating(_) => vec![plain_item(strings::ONE_MOMENT.tr())],
        &BackupDownload::Running { serial, bytes } => {
            let progress = match bytes {
                0 => strings::PREPARING_BACKUP.to_string(),
                _ => strings::backup_received(&strings::size(bytes)),
            };
            vec![
                plain_item(progress),
                Row::link(strings::CANCEL_DOWNLOAD.tr(), Action::File(FileAction::Cancel(serial))),
            ]
        }
        BackupDownload::Saved(path) => {
            let show = Row::link(strings::SHOW_BACKUP_FOLDER.tr(), Action::File(FileAction::ShowFolder(path.clone())));
            vec![start, plain_item(strings::saved_as(path)), show]
        }
        BackupDownload::InBrowser => vec![start, plain_item(strings::BACKUP_IN_BROWSER.tr())],
        BackupDownload::Failed(text) => vec![start, Row::warning(text)],
    };
    rows.push(Row::text(strings::DOWNLOAD_BACKUP_ABOUT.tr()));
    rows
}
