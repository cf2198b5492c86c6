//! The `node` binary: arguments, configuration, run, exit code.

#![warn(clippy::print_stdout, clippy::print_stderr)]

use std::backtrace::{Backtrace, BacktraceStatus};
use std::error::Error;
use std::fs::File;
use std::io::{self, IsTerminal as _, Write};
use std::os::fd::AsFd as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use admin_cli::{audit, invitations, policy};
use node::backup::archive::Options;
use node::backup::input::Input;
use node::backup::restore::CaChoice;
use node::backup::{BackupError, Takeover, archive, recover, restore, schedule, sealed, weak_passphrase};
use node::config::args::{
    AdminCommand, CaCommand, Cli, FilesCommand, MembersCommand, PassphraseCommand, RecordsCommand, RunArgs, RunningNode,
};
use node::config::resolved::{Config, data_dir};
use node::config::web_command::WebCommand;
use node::import_export::report::Imported;
use node::network::remote;
use node::operator::admin::{self, AskError, Barrier, Readiness, Request, Rotated, Status};
use node::operator::commands::{Checked, Initialized};
use node::operator::manage::Manager;
use node::operator::{
    calls, commands, confirm, date, doctor, files, logging, manual, passphrase, push, records, report, setup, web,
};
use node::os::{arguments, service, terminal};
use node::{import_export, run};
use node_base::env::Clock;
use node_base::program;
use node_base::program::NODE;
use node_consensus::cluster::export::export;
use node_consensus::raft::membership::ca_rotation::RotationError;
use node_consensus::raft::membership::removal::RemoveError;
use node_storage::no_follow;
use node_storage::query::StateReader;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use zeroize::Zeroizing;

/// The packages link musl, whose allocator has one lock for all threads and costs a quarter of the throughput. mimalloc
/// replaces SQLite's `malloc` too.
#[cfg(target_env = "musl")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Exit code of success.
const DONE: u8 = 0;
/// Exit code of a failure. The reason is the last line on standard error.
const FAILED: u8 = 1;
/// Exit code for wrong arguments or configuration, or a data directory of a pre-release build or a newer release.
const USAGE: u8 = 2;
/// Exit code of a server that was removed from its cluster, so that starting it again is of no use.
const REMOVED: u8 = 3;
/// Exit code of `node status` and `node backup` without a majority, and of the former with full disks or a fork.
const CANNOT_WRITE: u8 = 4;
/// Exit code of a server that has fenced itself, because its data directory is stale, duplicated or gone. The systemd
/// unit does not restart it.
const FENCED: u8 = 5;

/// How long `node ca rotate` waits for the new CA to become active. Longer than a lost server still counts as
/// reachable. The rotation continues without the command.
const CA_ROTATION_TIMEOUT: Duration = Duration::from_secs(60);

/// A command that has failed.
struct Failure {
    /// Last line on standard error.
    reason: String,
    /// Exit code.
    code: u8,
}

impl Failure {
    fn new(error: &(dyn Error + 'static), code: u8) -> Self {
        Failure { reason: report::failure(error), code }
    }

    fn usage(error: impl Error + 'static) -> Self {
        Failure::new(&error, USAGE)
    }

    /// The error object that `--json` prints. It has the same keys as that of `chat`.
    fn json(&self) -> String {
        let name = if self.code == USAGE { "usage" } else { "failed" };
        terminal::json(&json!({"error": {"exit": self.code, "name": name, "text": self.reason}}))
    }
}

impl<E: Error + 'static> From<E> for Failure {
    fn from(error: E) -> Self {
        Failure::new(&error, FAILED)
    }
}

/// Exit code of a command that has printed its answer, or the reason why it has none.
type Outcome = Result<u8, Failure>;

fn main() -> ExitCode {
    arguments::without_core_dumps();
    let json = command_line::options::wants_json();
    let outcome = match Cli::of_process(manual::command()) {
        Ok(Cli { command: Some(command), .. }) => administer(command),
        Ok(Cli { command: None, run }) => serve(run),
        Err(usage) if usage.use_stderr() && json => {
            Err(Failure { reason: usage.to_string().trim_start_matches("error: ").trim_end().to_owned(), code: USAGE })
        }
        Err(usage) if usage.use_stderr() => usage.exit(),
        // clap itself would exit with 0 even if the help or the version cannot be written.
        Err(help) => print(&manual::with_name(&help.to_string(), &NODE.to_string())),
    };
    let code = outcome.unwrap_or_else(|failure| {
        if json {
            terminal::print_error(failure.json());
        } else {
            terminal::complain(&failure.reason);
        }
        failure.code
    });
    terminal::flush();
    ExitCode::from(code)
}

/// The configuration of a server, if it is valid and its data directory can be used.
fn resolve(args: RunArgs) -> Result<Config, Failure> {
    let config = Config::resolve(args).map_err(Failure::usage)?;
    usable_data_dir(Some(config.data_dir.clone()))?;
    node::web_identity::Settings::load(&config.web).map_err(Failure::usage)?;
    Ok(config)
}

/// Makes root act as the user of the system service, if these are its settings. Root could read files that the service
/// cannot, and would create files that the service cannot use.
fn act_as_service(args: &RunArgs) -> io::Result<()> {
    if service::runs_in(&data_dir(args.data_dir.clone())) { service::become_its_user() } else { Ok(()) }
}

/// The data directory for a command that opens it. A directory of a pre-release build or of a newer release is refused
/// before anything in it is changed, so that its own build can still use it.
fn usable_data_dir(given: Option<PathBuf>) -> Result<PathBuf, Failure> {
    let directory = data_dir(given);
    node_storage::refuse_unknown_format(&directory.join("state.db")).map_err(Failure::usage)?;
    node_consensus::cluster::identity::refuse_newer_format(&directory).map_err(Failure::usage)?;
    Ok(directory)
}

/// Runs a subcommand.
fn administer(command: AdminCommand) -> Outcome {
    match command {
        AdminCommand::Setup(args) => {
            let ready = setup::run(&args).map_err(|error| Failure::new(&*error, FAILED))?;
            show_sanitized(args.json, &ready, setup::text)?;
            ready.web_error.map_or(Ok(DONE), |reason| Err(Failure { reason, code: FAILED }))
        }
        AdminCommand::Check { run, json } => {
            act_as_service(&run)?;
            let checked = commands::check(&resolve(*run)?).map_err(|error| Failure::new(&*error, USAGE))?;
            show(json, &checked, Checked::text)
        }
        AdminCommand::Init { run, json } => {
            let config = resolve(*run)?;
            let initialized = commands::init(&config).map_err(|error| Failure::new(&*error, FAILED))?;
            show(json, &initialized, Initialized::text)
        }
        AdminCommand::Export { file, without_files, node } => export_state(node, &file, without_files),
        AdminCommand::Import { args, node } => {
            let directory = usable_data_dir(node.data_dir)?;
            // Fails if no node runs, before a large file is read.
            admin::ask::<Barrier>(&directory, &Request::Barrier)?;
            let imported =
                import_export::import::run(&args, &directory, &StateReader::open(&directory.join("state.db"))?)?;
            let code = show_sanitized(node.json, &imported, Imported::text)?;
            Ok(if imported.files_unreadable > 0 { FAILED } else { code })
        }
        AdminCommand::Backup { file, node, passphrase_file, force, without_files, .. } => {
            back_up(node, &file, passphrase_file, Options { force, without_files, ..Options::default() })
        }
        AdminCommand::Restore { file, node, name, passphrase_file, new_ca, check, drill, yes, without_files } => {
            if is_dash(&file) && (passphrase_file.as_deref().is_some_and(is_dash) || io::stdin().is_terminal()) {
                let reason = "with `-`, standard input must be the backup, and not a terminal or the passphrase";
                return Err(Failure { reason: reason.into(), code: USAGE });
            }
            let input = Input::open(&file, secret_as_written(passphrase_file)?, !without_files)?;
            if input.has_weak_passphrase() {
                terminal::complain(format_args!("warning: {}", weak_passphrase::WARNING));
            }
            if check {
                return show(node.json, &restore::check(input)?, |manifest| report::backup(manifest, &file));
            }
            let ca = match new_ca {
                true => CaChoice::New,
                false if drill => CaChoice::Drill,
                false => CaChoice::Old,
            };
            if !input.has_keys() && !drill {
                terminal::complain(
                    "warning: this backup has no passphrase, so tampering cannot be detected. It has no keys either, \
                     so every device will need a new link or certificate",
                );
            }
            let directory = data_dir(node.data_dir);
            let restored = restore::restore(input, &directory, name, ca, |takeover| approve(takeover, yes))?;
            show(node.json, &restored, report::restored)
        }
        AdminCommand::Recover { plan: true, node, .. } => {
            show(node.json, &recover::plan(&usable_data_dir(node.data_dir)?)?, report::recovery_plan)
        }
        AdminCommand::Recover { node, trust_data, yes, .. } => {
            let directory = usable_data_dir(node.data_dir)?;
            // Asked separately, because opening the log with `--trust-data` already resets its mark.
            if trust_data {
                recover::check_stopped(&directory)?;
                confirm::ask(confirm::TRUST_DATA, yes)?;
            }
            let recovered = recover::recover(&directory, trust_data, |takeover| approve(takeover, yes))?;
            show(node.json, &recovered, report::recovered)
        }
        AdminCommand::Status { connect: Some(address), node } => {
            let status = remote::ask(&address)?;
            show_sanitized(node.json, &status, report::public)?;
            Ok(if status.has_leader() { DONE } else { CANNOT_WRITE })
        }
        AdminCommand::Status { connect: None, node } => {
            let status: Status = ask(&node, &Request::Status)?;
            show_sanitized(node.json, &status, report::status)?;
            let is_fine = status.waiting_for.is_none() && !status.disks_full && status.forks.is_empty();
            Ok(if is_fine { DONE } else { CANNOT_WRITE })
        }
        AdminCommand::Ready { node } => {
            let readiness: Readiness = ask(&node, &Request::Readiness)?;
            show_sanitized(node.json, &readiness, |it| {
                it.failures.first().map_or("ready".into(), |why| format!("not ready: {why}"))
            })?;
            Ok(if readiness.failures.is_empty() { DONE } else { FAILED })
        }
        AdminCommand::Doctor { node, bundle } => examine(node, bundle),
        AdminCommand::ConfirmDate { node, yes } => {
            show(node.json, &date::confirm(&data_dir(node.data_dir), yes)?, date::report)
        }
        AdminCommand::Manual { directory, json } => {
            manual::write(&directory, program::PACKAGED)?;
            if json { print(&terminal::json(&json!({"directory": directory.to_string_lossy()}))) } else { Ok(DONE) }
        }
        AdminCommand::Completions { shell } => print(&manual::completions(shell)),
        AdminCommand::LogLevel { filter, node } => ask_and_show(&node, &Request::Log { filter }, report::logged),
        AdminCommand::Reload { node } => ask_and_show(&node, &Request::Reload, report::reloaded),
        AdminCommand::JoinCode { node, valid } => {
            ask_and_show(&node, &Request::JoinCode { valid_s: valid.map(|valid| valid.as_secs()) }, report::join_code)
        }
        AdminCommand::Members { command: MembersCommand::List { node } } => {
            ask_and_show(&node, &Request::Members, report::members)
        }
        AdminCommand::Members { command: MembersCommand::Remove { member, wait, now, yes, node } } => {
            remove_member(&node, member, (wait, now), yes)
        }
        AdminCommand::Files { command } => manage_files(command),
        AdminCommand::Passphrase { command: PassphraseCommand::Show { node } } => {
            let shown = passphrase::show(&data_dir(node.data_dir))?;
            show(node.json, &shown, passphrase::Shown::text)
        }
        AdminCommand::Passphrase { command: PassphraseCommand::Change { passphrase_file, yes, node } } => {
            let shown = passphrase::change(&data_dir(node.data_dir), passphrase_file.as_deref(), yes)?;
            show(node.json, &shown, passphrase::Shown::text)
        }
        AdminCommand::Records { command: RecordsCommand::Discard { record, yes, node } } => {
            show(node.json, &records::discard(&data_dir(node.data_dir), record, yes)?, records::discarded)
        }
        AdminCommand::Account { command, node } => print(&Manager::from(node).run(Manager::accounts_command, command)?),
        AdminCommand::Invite { command, node } => print(&Manager::from(node).run(invitations::run, command)?),
        AdminCommand::Policy { command, node } => print(&Manager::from(node).run(policy::run, command)?),
        AdminCommand::Audit { args, node } => print(&Manager::from(node).run(audit::run, args)?),
        AdminCommand::SignIn { command, node } => print(&Manager::from(node).run(Manager::sign_in_command, command)?),
        AdminCommand::Push { command, node } => {
            let status = push::run(&data_dir(node.data_dir), command)?;
            show_sanitized(node.json, &status, push::report)
        }
        AdminCommand::Calls { command, node } => {
            show(node.json, &calls::run(&data_dir(node.data_dir), command)?, calls::report)
        }
        AdminCommand::Web { command, yes, node } => {
            let is_question = matches!(command, WebCommand::Due);
            let status =
                web::run(&data_dir(node.data_dir), command, yes).map_err(|error| Failure::new(&*error, FAILED))?;
            show_sanitized(node.json, &status, if is_question { web::due } else { web::report })?;
            Ok(if is_question && !status.due { FAILED } else { DONE })
        }
        AdminCommand::Ca { command: CaCommand::Rotate { finish, yes, node } } => rotate(&node, finish, yes),
        AdminCommand::Ca { command: CaCommand::Export { node } } => {
            show(node.json, &export(&data_dir(node.data_dir))?, report::ca_certificate)
        }
    }
}

fn remove_member(node: &RunningNode, member: String, (wait, now): (bool, bool), yes: bool) -> Outcome {
    let directory = data_dir(node.data_dir.clone());
    let status = status_with_member(node, &member)?;
    if let [only] = &status.members[..] {
        return Err(RemoveError::OnlyVoter { name: only.name.clone() }.into());
    }
    let mut consequences = confirm::member_removal(&member, &terminal::sanitize_fields(&status));
    let at_risk = || files::at_risk(&directory, &member).unwrap_or_else(|error| Some(error.to_string()));
    if now && let Some(at_risk) = at_risk() {
        consequences.push_str(&format!("\nWARNING: {at_risk}. Files that only it has are LOST with its disk."));
    }
    confirm::ask(&consequences, yes)?;
    if wait {
        files::wait_for_copies(&directory, &member)?;
    }
    let same_server = report::same_server(node.data_dir.as_deref());
    ask_and_show(node, &Request::RemoveMember { member, now }, |removed| report::removed(removed, &same_server))
}

/// The status of a node. Fails unless exactly one member has `who` as its name or id.
fn status_with_member(node: &RunningNode, who: &str) -> Result<Status, AskError> {
    let status: Status = ask(node, &Request::Status)?;
    if status.members.iter().filter(|member| member.name == who || member.id == who).count() == 1 {
        return Ok(status);
    }
    // The node may not have applied the newest change of members yet. Once it has, its own lookup says what is wrong.
    ask::<Barrier>(node, &Request::Barrier)?;
    files::at_risk(&data_dir(node.data_dir.clone()), who)?;
    ask(node, &Request::Status)
}

fn manage_files(command: FilesCommand) -> Outcome {
    match command {
        FilesCommand::Check { node } => {
            let checked = files::check(&usable_data_dir(node.data_dir)?)?;
            show(node.json, &checked, files::checked)?;
            Ok(if checked.damaged.is_empty() && checked.missing.is_empty() { DONE } else { FAILED })
        }
        FilesCommand::Import { directory, passphrase_file, node } => {
            let data = usable_data_dir(node.data_dir)?;
            let passphrase = secret_as_written(passphrase_file.or_else(|| admin::passphrase_file(&data)))?;
            show(
                node.json,
                &files::import(&data, &directory, passphrase.as_deref().map(String::as_str))?,
                files::imported,
            )
        }
        FilesCommand::Forget { yes, node } => {
            let census = files::forget(&data_dir(node.data_dir), yes).map_err(|error| Failure::new(&*error, FAILED))?;
            show(node.json, &census, |census| format!("The cluster has {}.", census.summary()))
        }
    }
}

/// Runs `node doctor`, and writes its findings to the new file `bundle`.
fn examine(node: RunningNode, bundle: Option<PathBuf>) -> Outcome {
    let examination = doctor::examine(&usable_data_dir(node.data_dir)?);
    // An existing file may be a key, a database or a backup.
    if let Some(file) = bundle
        && let Err(error) =
            File::create_new(&file).and_then(|mut new| writeln!(new, "{}", terminal::json(&examination)))
    {
        let reason = format!("cannot create {}: {error}; choose another name", file.display());
        return Err(Failure { reason, code: FAILED });
    }
    show_sanitized(node.json, &examination, doctor::report)?;
    Ok(if examination.is_fine() { DONE } else { FAILED })
}

/// Approves a recovery or a restore if the old cluster does not answer and the operator confirms.
fn approve(takeover: &Takeover, yes: bool) -> Result<(), confirm::Declined> {
    let consequences = confirm::takeover(takeover)?;
    confirm::ask(&consequences, yes)
}

fn ask<T: DeserializeOwned>(node: &RunningNode, request: &Request) -> Result<T, AskError> {
    admin::ask(&data_dir(node.data_dir.clone()), request)
}

fn ask_and_show<T>(node: &RunningNode, request: &Request, text: impl FnOnce(&T) -> String) -> Outcome
where
    T: Serialize + DeserializeOwned,
{
    show_sanitized(node.json, &ask(node, request)?, text)
}

/// Rotates the CA, and prints what the rotation is waiting for. The cluster completes it even if this process exits.
fn rotate(node: &RunningNode, finish: bool, yes: bool) -> Outcome {
    if finish {
        // The node checks this too, but only after the question.
        if !yes && !ask::<Status>(node, &Request::Status)?.rotates_ca {
            return Err(RotationError::NotBegun.into());
        }
        confirm::ask(confirm::FINISH_ROTATION, yes)?;
    }
    let same_server = report::same_server(node.data_dir.as_deref());
    let clock = Clock::system();
    let began = clock.monotonic();
    let mut printed = None;
    let mut replaces = None;
    loop {
        let answer: Rotated = ask(node, &Request::RotateCa { finish, replaces })?;
        if answer.waits_for.is_none() {
            return show_sanitized(node.json, &answer, |answer| report::rotated(answer, &same_server));
        }
        if clock.monotonic() - began >= CA_ROTATION_TIMEOUT {
            let reason =
                format!("the new CA is not active yet. The rotation continues in the background: see `{NODE} status`");
            return Err(Failure { reason, code: FAILED });
        }
        if answer.waits_for != printed {
            terminal::print_error(format_args!("waiting: {}", answer.waits_for.as_deref().unwrap_or_default()));
            printed = answer.waits_for;
        }
        replaces = Some(answer.pin);
    }
}

/// Whether a path stands for standard input or standard output.
fn is_dash(path: &Path) -> bool {
    path == Path::new("-")
}

/// Waits until the state in `data` is current. Returns why it may not be, if so, and the exit code for a copy of it.
///
/// A copy of a stopped server is deliberate. One of a running server that is cut off must not pass for a good one.
fn staleness(data: &Path) -> (Option<&'static str>, u8) {
    match admin::ask::<Barrier>(data, &Request::Barrier) {
        Ok(Barrier { is_current: true }) => (None, DONE),
        Ok(Barrier { is_current: false }) => (Some("this server has no majority, or is behind it"), CANNOT_WRITE),
        Err(AskError::NotRunning { .. }) => (Some("this server is not running"), DONE),
        Err(_) => (Some("this server did not answer"), CANNOT_WRITE),
    }
}

/// Writes an export to `file`, or to standard output.
fn export_state(node: RunningNode, file: &Path, without_files: bool) -> Outcome {
    if is_dash(file) && io::stdout().is_terminal() {
        let reason = "an export is not written to a terminal. Redirect standard output, or name a file";
        return Err(Failure { reason: reason.into(), code: USAGE });
    }
    let data = usable_data_dir(node.data_dir)?;
    let (doubt, code) = staleness(&data);
    let state = StateReader::open(&data.join("state.db"))?;
    if let Some(doubt) = doubt {
        terminal::complain(format_args!("warning: the export may lack recent changes: {doubt}"));
    }
    let file = (!is_dash(file)).then_some(file);
    let exported = import_export::export::run(&data, &state, import_export::export::Options { file, without_files })?;
    if let Some(file) = file {
        show(node.json, &exported, |exported| import_export::export::text(exported, file))?;
    }
    import_export::export::require_complete(&exported)?;
    Ok(code)
}

/// Makes a backup in `file`, or on standard output.
fn back_up(node: RunningNode, file: &Path, passphrase_file: Option<PathBuf>, options: Options<'_>) -> Outcome {
    if is_dash(file) && io::stdout().is_terminal() {
        let reason = "a backup is not written to a terminal. Redirect standard output, or name a file";
        return Err(Failure { reason: reason.into(), code: USAGE });
    }
    let resolved = no_follow::resolve_named(file);
    let file = if is_dash(file) { file } else { resolved.as_path() };
    let data = usable_data_dir(node.data_dir)?;
    let passphrase = secret(passphrase_file.or_else(|| admin::passphrase_file(&data)))?;
    if let Some(passphrase) = &passphrase {
        let destination = if is_dash(file) { None } else { Some(archive::parent(file)) };
        weak_passphrase::check_manual(passphrase, &data, destination)?;
        if weak_passphrase::is_weak(passphrase) {
            terminal::complain(format_args!("warning: {}", weak_passphrase::WARNING));
        }
    }
    let (doubt, code) = staleness(&data);
    let disk = admin::data_disk(&data);
    let options = Options { passphrase: passphrase.as_deref().map(String::as_str), stale: doubt.is_some(), ..options };
    let manifest = match is_dash(file) {
        true => archive::stream(&disk, io::stdout().as_fd().try_clone_to_owned()?.into(), options)?,
        false => archive::make(&disk, file, options)?,
    };
    let is_piped_without_files = manifest.contents.files_omitted > 0 && !options.without_files;
    if is_piped_without_files {
        terminal::complain("a pipe cannot hold the attached files. Name a file, or accept that with --without-files");
    }
    let code = if is_piped_without_files || manifest.contents.files_missing > 0 { FAILED } else { code };
    let text = if node.json { terminal::json(&manifest) } else { report::backup(&manifest, file) };
    if let Some(doubt) = doubt {
        terminal::complain(report::backup_may_be_old(doubt));
    }
    if is_dash(file) {
        terminal::print_error(text);
        return Ok(code);
    }
    if node_storage::free_space::is_on_data_disk(file, &data) {
        terminal::complain(format_args!("warning: {}", schedule::ON_DATA_DISK));
    }
    print(&text).and(Ok(code))
}

/// Reads the passphrase in a file, if one is given.
fn secret(file: Option<PathBuf>) -> Result<Option<Zeroizing<String>>, BackupError> {
    file.map(|file| sealed::passphrase(&file)).transpose()
}

/// Like [`secret`], for a passphrase that opens a backup.
fn secret_as_written(file: Option<PathBuf>) -> Result<Option<Zeroizing<String>>, BackupError> {
    file.map(|file| sealed::passphrase_as_written(&file)).transpose()
}

/// Prints an answer as JSON or as text.
fn show<T: Serialize>(json: bool, answer: &T, text: impl FnOnce(&T) -> String) -> Outcome {
    print(&if json { terminal::json(answer) } else { text(answer) })
}

/// Like [`show`], for an answer with strings from other machines.
fn show_sanitized<T: Serialize + DeserializeOwned>(json: bool, answer: &T, text: impl FnOnce(&T) -> String) -> Outcome {
    show(json, answer, |answer| text(&terminal::sanitize_fields(answer)))
}

/// Runs the server.
fn serve(args: RunArgs) -> Outcome {
    arguments::hide_join_code();
    if program::is_packaged() && std::env::args_os().len() == 1 && args.data_dir.is_none() {
        let reason = format!(
            "the server runs as a system service. `{NODE} setup` installs it, and `{NODE} --help` lists all commands"
        );
        return Err(Failure { reason, code: USAGE });
    }
    act_as_service(&args)?;
    let yes = args.yes;
    let config = resolve(args)?;
    if config.trust_data {
        confirm::ask(confirm::TRUST_DATA, yes)?;
    }
    logging::start(config.log);
    install_panic_hook();
    let runtime = run::runtime()?;
    // `run` is a task, because waking the future that a runtime blocks on costs a system call each time.
    let failure = match runtime.block_on(async { tokio::spawn(run::run(config)).await }) {
        Ok(Ok(())) => {
            // Returns without waiting for threads that still work.
            runtime.shutdown_background();
            return Ok(DONE);
        }
        Ok(Err(error)) if error.is_fenced() => Failure::new(&error, FENCED),
        Ok(Err(error)) if error.is_removal() => Failure::new(&error, REMOVED),
        Ok(Err(error)) if error.is_configuration() => Failure::usage(error),
        Ok(Err(error)) => error.into(),
        Err(panicked) => run::RunError::Internal(panicked.to_string()).into(),
    };
    // Nothing is cleaned up after a failure. Dropping the runtime would wait for a disk that hangs, and write data that
    // may be wrong.
    std::mem::forget(runtime);
    Err(failure)
}

/// Threads that own a database or the attached files. The node cannot work without any one of them.
const STORAGE_THREADS: [&str; 6] = ["log", "apply", "log-checkpoint", "state-checkpoint", "file-write", "file-read"];

/// Installs a panic hook that names the panicking thread. A panic in a storage thread also exits the process, because
/// no other thread would notice it.
fn install_panic_hook() {
    // The default hook is replaced, because it blocks on standard error.
    std::panic::set_hook(Box::new(|panic| {
        let thread = std::thread::current();
        // A directory server can make the LDAP library panic. That is no bug of ours, and the login reports it as an error.
        if thread.name() == Some(sign_in::ldap::THREAD_NAME) {
            return;
        }

        terminal::print_error(panic);
        let backtrace = Backtrace::capture();
        if backtrace.status() == BacktraceStatus::Captured {
            terminal::print_error(backtrace);
        }
        // `print_error` ignores errors, so that a closed or full standard error causes no second panic.
        terminal::complain(format_args!(
            "internal error in thread {}. This is a bug; please report the lines above. The data directory is left as it is",
            thread.name().unwrap_or("(unnamed)")
        ));
        if thread.name().is_some_and(|name| STORAGE_THREADS.contains(&name)) {
            terminal::flush();
            std::process::exit(1);
        }
    }));
}

fn print(text: &str) -> Outcome {
    let failure = |error| Failure { reason: format!("cannot write to standard output: {error}"), code: FAILED };
    terminal::answer(text.trim_end()).map(|()| DONE).map_err(failure)
}
