//! The `node` binary: arguments, configuration, run, exit code.
//!
//! Exit codes:
//!
//! * 0: done
//! * 1: failed; the reason is the last line on standard error
//! * 2: wrong arguments or configuration, or a data directory of a pre-release build
//! * 3: this server was removed from its cluster, so starting it again is of no use
//! * 5: this server has fenced itself, because its data directory is stale, duplicated or gone; do not restart it

#![warn(clippy::print_stdout, clippy::print_stderr)]

use std::backtrace::{Backtrace, BacktraceStatus};
use std::fs::File;
use std::io::{self, IsTerminal as _, Write};
use std::os::fd::AsFd as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use node::backup::archive::{Input, Options};
use node::backup::restore::CaChoice;
use node::backup::{BackupError, Takeover, archive, destination, recover, restore, schedule, sealed};
use node::cluster::export::export;
use node::config::args::{AccountCommand, AdminCommand, CaCommand, Cli, MembersCommand, RunArgs, RunningNode};
use node::config::resolved::{Config, data_dir};
use node::env::Clock;
use node::operator::admin::{self, AccountFound, AskError, Barrier, LoggedOut, Request, Rotated, Status};
use node::operator::{commands, confirm, doctor, manual, remote, report};
use node::os::{arguments, terminal};
use node::{run, storage, telemetry};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

/// How long `node ca rotate` waits for the new CA to become active. Longer than a lost server still counts as
/// reachable. The rotation continues without the command.
const CA_ROTATION_TIMEOUT: Duration = Duration::from_secs(60);

fn main() -> ExitCode {
    arguments::without_core_dumps();
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(usage) if usage.use_stderr() => usage.exit(),
        // clap itself would exit with 0 even if the help or the version cannot be written.
        Err(help) => return print(&help.to_string()),
    };
    match cli {
        Cli { command: Some(command), .. } => administer(command),
        Cli { command: None, run } => {
            arguments::hide_join_code();
            let yes = run.yes;
            with_config(run, |config| {
                let code = match config.trust_data {
                    true => confirmed(confirm::TRUST_DATA, yes, || serve(config)),
                    false => serve(config),
                };
                terminal::flush();
                code
            })
        }
    }
}

/// Runs a command with the configuration of a server, if that is valid and its data directory can be used.
fn with_config(run: RunArgs, command: impl FnOnce(Config) -> ExitCode) -> ExitCode {
    match Config::resolve(run) {
        Ok(config) => with_data_dir(Some(config.data_dir.clone()), |_| command(config)),
        Err(error) => fail(&error, 2),
    }
}

/// Runs a command that opens a data directory, unless a pre-release build wrote it. That directory must stay untouched,
/// so that the old build can still make a backup.
fn with_data_dir(given: Option<PathBuf>, command: impl FnOnce(&Path) -> ExitCode) -> ExitCode {
    let directory = data_dir(given);
    match storage::refuse_pre_release(&directory.join("state.db")) {
        Ok(()) => command(&directory),
        Err(error) => fail(&error, 2),
    }
}

/// Runs a subcommand.
fn administer(command: AdminCommand) -> ExitCode {
    match command {
        AdminCommand::Check { run } => with_config(*run, |config| {
            match config.backups.as_ref().map_or(Ok(()), |plan| schedule::check(plan, &config.data_dir)) {
                Ok(()) => print(&report::config(&config)),
                Err(error) => fail(&error, 2),
            }
        }),
        AdminCommand::Init { run } => with_config(*run, |config| {
            commands::init(&config).map_or_else(|error| fail(&*error, 1), |text| print(&text))
        }),
        AdminCommand::Backup { file, node, passphrase_file, force, json, .. } => {
            with_data_dir(node.data_dir, |data| back_up(data, &file, passphrase_file, force, json))
        }
        AdminCommand::Restore { file, passphrase_file, .. }
            if is_dash(&file) && (passphrase_file.as_deref().is_some_and(is_dash) || io::stdin().is_terminal()) =>
        {
            terminal::print_error(
                "node: with `-`, standard input must be the backup, and not a terminal or the passphrase",
            );
            ExitCode::from(2)
        }
        AdminCommand::Restore { file, check: true, passphrase_file, json, .. } => {
            let checked = secret(passphrase_file).and_then(|passphrase| {
                restore::check(Input::open(&file)?.path(), passphrase.as_deref().map(String::as_str))
            });
            done(json, checked, |manifest| report::backup(manifest, &file))
        }
        AdminCommand::Restore { file, node, name, passphrase_file, new_ca, drill, yes, json, .. } => {
            let restored = secret(passphrase_file).and_then(|passphrase| {
                let rights = match new_ca {
                    true => CaChoice::New,
                    false if drill => CaChoice::Drill(passphrase.as_deref().map(String::as_str)),
                    false => CaChoice::Old(passphrase.as_deref().map(String::as_str)),
                };
                let (input, directory) = (Input::open(&file)?, data_dir(node.data_dir));
                restore::restore(input.path(), &directory, name, rights, |takeover| approve(takeover, yes))
            });
            done(json, restored, report::restored)
        }
        AdminCommand::Recover { plan: true, node, json, .. } => {
            with_data_dir(node.data_dir, |data| done(json, recover::plan(data), report::held))
        }
        AdminCommand::Recover { node, trust_data, yes, json, .. } => with_data_dir(node.data_dir, |data| {
            let recover = || {
                let recovered = recover::recover(data, trust_data, |takeover| approve(takeover, yes));
                done(json, recovered, report::recovered)
            };
            // Asked separately, because opening the log with `--trust-data` already resets its mark.
            if trust_data { confirmed(confirm::TRUST_DATA, yes, recover) } else { recover() }
        }),
        AdminCommand::Status { connect: Some(address), json, .. } => match remote::ask(&address) {
            Ok(status) => {
                let code = print_for(json, &status, |status| report::public(&terminal::sanitize_fields(status)));
                if status.has_leader() { code } else { ExitCode::from(CANNOT_WRITE) }
            }
            Err(error) => fail(&error, 1),
        },
        AdminCommand::Doctor { node, bundle, json } => with_data_dir(node.data_dir, |data| examine(data, bundle, json)),
        AdminCommand::Manual { directory } => match manual::write(&directory, PACKAGED) {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => fail(&error, 1),
        },
        AdminCommand::LogLevel { filter, node, json } => ask(node, &Request::Log { filter }, json, report::logged),
        AdminCommand::Reload { node, yes, json } => match commands::reload(&data_dir(node.data_dir), yes) {
            Ok(answer) => print_for(json, &answer, |answer| report::reloaded(&terminal::sanitize_fields(answer))),
            Err(error) => fail(&*error, 1),
        },
        AdminCommand::Status { node, json, .. } => {
            match admin::ask::<Status>(&data_dir(node.data_dir), &Request::Status) {
                Ok(status) => {
                    let code = print_for(json, &status, |status| report::status(&terminal::sanitize_fields(status)));
                    if status.waiting_for.is_some() { ExitCode::from(CANNOT_WRITE) } else { code }
                }
                Err(error) => fail(&error, 1),
            }
        }
        AdminCommand::JoinCode { node, valid, json } => {
            let request = Request::JoinCode { valid_s: valid.map(|valid| valid.as_secs()) };
            ask(node, &request, json, report::join_code)
        }
        AdminCommand::Members { command: MembersCommand::List { node, json } } => {
            ask(node, &Request::Members, json, report::members)
        }
        AdminCommand::Members { command: MembersCommand::Remove { member, yes, node, json } } => {
            let same_server = report::same_server(node.data_dir.as_deref());
            match admin::ask::<Status>(&data_dir(node.data_dir.clone()), &Request::Status) {
                Ok(status) => {
                    confirmed(&confirm::member_removal(&member, &terminal::sanitize_fields(&status)), yes, || {
                        ask(node, &Request::RemoveMember { member }, json, |removed| {
                            report::removed(removed, &same_server)
                        })
                    })
                }
                Err(error) => fail(&error, 1),
            }
        }
        AdminCommand::Account { command: AccountCommand::Password { account, node, json } } => {
            ask(node, &Request::ResetPassword { account }, json, report::password_reset)
        }
        AdminCommand::Account { command: AccountCommand::Delete { account, yes, node, json } } => {
            delete_account(node, account, yes, json)
        }
        AdminCommand::Account { command: AccountCommand::LogoutAll { yes, node, json } } => {
            log_out_all(node, yes, json)
        }
        AdminCommand::Ca { command: CaCommand::Rotate { finish, yes, node, json } } => match finish {
            true => confirmed(confirm::FINISH_ROTATION, yes, || rotate(node.data_dir, true, json)),
            false => rotate(node.data_dir, false, json),
        },
        AdminCommand::Ca { command: CaCommand::Export { node, json } } => {
            done(json, export(&data_dir(node.data_dir)), report::ca_certificate)
        }
    }
}

/// Runs `node doctor`, and writes its findings to the new file `bundle`.
fn examine(data: &Path, bundle: Option<PathBuf>, json: bool) -> ExitCode {
    let examination = doctor::examine(data);
    // An existing file may be a key, a database or a backup.
    if let Some(file) = bundle
        && let Err(error) =
            File::create_new(&file).and_then(|mut new| writeln!(new, "{}", terminal::json(&examination)))
    {
        terminal::print_error(format_args!("node: cannot make {}: {error}; choose another name", file.display()));
        return ExitCode::from(1);
    }
    let code = print_for(json, &examination, |found| doctor::report(&terminal::sanitize_fields(found)));
    if examination.is_fine() { code } else { ExitCode::from(1) }
}

/// Runs a destructive command once the operator has confirmed its consequences.
fn confirmed(consequences: &str, yes: bool, command: impl FnOnce() -> ExitCode) -> ExitCode {
    match confirm::ask(consequences, yes) {
        Ok(()) => command(),
        Err(error) => fail(&error, 1),
    }
}

/// Approves a recovery or a restore if the old cluster does not answer and the operator confirms.
fn approve(takeover: &Takeover, yes: bool) -> Result<(), String> {
    confirm::takeover(takeover).and_then(|consequences| confirm::ask(&consequences, yes)).map_err(|declined| declined.0)
}

/// Asks a running node and prints its answer as text or as JSON.
fn ask<T>(node: RunningNode, request: &Request, json: bool, text: impl FnOnce(&T) -> String) -> ExitCode
where
    T: Serialize + for<'a> Deserialize<'a>,
{
    match admin::ask::<T>(&data_dir(node.data_dir), request) {
        Ok(answer) => print_for(json, &answer, |answer| text(&terminal::sanitize_fields(answer))),
        Err(error) => fail(&error, 1),
    }
}

/// Deletes an account, if it exists and the operator confirms.
fn delete_account(node: RunningNode, account: String, yes: bool, json: bool) -> ExitCode {
    match admin::ask::<AccountFound>(&data_dir(node.data_dir.clone()), &Request::FindAccount { account }) {
        Ok(found) => confirmed(&confirm::account_deletion(&terminal::sanitize_fields(&found).account), yes, || {
            ask(node, &Request::DeleteAccount { account: found.account }, json, report::account_deleted)
        }),
        Err(error) => fail(&error, 1),
    }
}

/// Logs out all devices, once the operator has confirmed it.
fn log_out_all(node: RunningNode, yes: bool, json: bool) -> ExitCode {
    let counted = admin::ask::<LoggedOut>(&data_dir(node.data_dir.clone()), &Request::LogoutAll { confirm: false });
    match counted {
        Ok(counted) => confirmed(&report::logout_warning(counted.devices), yes, || {
            ask(node, &Request::LogoutAll { confirm: true }, json, report::logged_out)
        }),
        Err(error) => fail(&error, 1),
    }
}

/// Rotates the CA, and prints what the rotation is waiting for. The cluster completes it even if this process exits.
fn rotate(given: Option<PathBuf>, finish: bool, json: bool) -> ExitCode {
    let same_server = report::same_server(given.as_deref());
    let directory = data_dir(given);
    let clock = Clock::system();
    let (began, mut printed, mut replaces) = (clock.monotonic(), None, None);
    loop {
        let request = Request::RotateCa { finish, replaces };
        let answer = match admin::ask::<Rotated>(&directory, &request) {
            Ok(answer) => answer,
            Err(error) => return fail(&error, 1),
        };
        if answer.waits_for.is_none() {
            return print_for(json, &answer, |answer| {
                report::rotated(&terminal::sanitize_fields(answer), &same_server)
            });
        }
        if clock.monotonic() - began >= CA_ROTATION_TIMEOUT {
            terminal::print_error(
                "node: the new CA is not active yet. The rotation continues in the background: see `node status`",
            );
            return ExitCode::from(1);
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

/// Makes a backup in `file`, or on standard output.
fn back_up(data: &Path, file: &Path, passphrase_file: Option<PathBuf>, force: bool, json: bool) -> ExitCode {
    if is_dash(file) && io::stdout().is_terminal() {
        terminal::print_error("node: a backup is not written to a terminal. Redirect standard output, or name a file");
        return ExitCode::from(2);
    }
    let passphrase = match secret(passphrase_file) {
        Ok(passphrase) => passphrase,
        Err(error) => return fail(&error, 1),
    };
    // A backup of a stopped server is deliberate. One of a running server that is cut off must not pass for a good one.
    let (doubt, code) = match admin::ask::<Barrier>(data, &Request::Barrier) {
        Ok(Barrier { is_current: true }) => (None, 0),
        Ok(Barrier { is_current: false }) => (Some("this server has no majority, or is behind it"), CANNOT_WRITE),
        Err(AskError::NotRunning { .. }) => (Some("this server is not running"), 0),
        Err(_) => (Some("this server did not answer"), CANNOT_WRITE),
    };
    let options = Options { passphrase: passphrase.as_deref().map(String::as_str), force, stale: doubt.is_some() };
    let made = match is_dash(file) {
        true => match io::stdout().as_fd().try_clone_to_owned() {
            Ok(output) => archive::stream(data, output.into(), options),
            Err(error) => return fail(&error, 1),
        },
        false => archive::make(data, file, options),
    };
    let manifest = match made {
        Ok(manifest) => manifest,
        Err(error) => return fail(&error, 1),
    };
    let text = if json { terminal::json(&manifest) } else { report::backup(&manifest, file) };
    if let Some(doubt) = doubt {
        terminal::print_error(format_args!("node: {}", report::backup_may_be_old(doubt)));
    }
    if is_dash(file) {
        terminal::print_error(text);
        return ExitCode::from(code);
    }
    if destination::is_on_data_disk(file, data) {
        terminal::print_error(format_args!("node: warning: {}", schedule::ON_DATA_DISK));
    }
    let printed = print(&text);
    if code == 0 { printed } else { ExitCode::from(code) }
}

/// Reads the passphrase in a file, if one is given.
fn secret(file: Option<PathBuf>) -> Result<Option<Zeroizing<String>>, BackupError> {
    file.map(|file| sealed::passphrase(&file)).transpose()
}

/// Prints the result of a command that needs no running node.
fn done<T, E>(json: bool, result: Result<T, E>, text: impl FnOnce(&T) -> String) -> ExitCode
where
    T: Serialize,
    E: std::error::Error + 'static,
{
    match result {
        Ok(result) => print_for(json, &result, text),
        Err(error) => fail(&error, 1),
    }
}

fn print_for<T: Serialize>(json: bool, answer: &T, text: impl FnOnce(&T) -> String) -> ExitCode {
    if json { print(&terminal::json(answer)) } else { print(&text(answer)) }
}

fn serve(config: Config) -> ExitCode {
    telemetry::start(config.log);
    install_panic_hook();
    let runtime = match run::runtime() {
        Ok(runtime) => runtime,
        Err(error) => return fail(&error, 1),
    };
    // `run` is a task, because waking the future that a runtime blocks on costs a system call each time.
    let code = match runtime.block_on(async { tokio::spawn(run::run(config)).await }) {
        Ok(Ok(())) => {
            // Returns without waiting for threads that still work.
            runtime.shutdown_background();
            return ExitCode::SUCCESS;
        }
        Ok(Err(error)) if error.is_fenced() => fail(&error, FENCED),
        Ok(Err(error)) => fail(&error, if error.is_removal() { 3 } else { 1 }),
        Err(panicked) => fail(&run::RunError::Internal(panicked.to_string()), 1),
    };
    // Nothing is cleaned up after a failure. Dropping the runtime would wait for a disk that hangs, and flush data that
    // may be wrong.
    std::mem::forget(runtime);
    code
}

/// Name of this program in packages. Another `node` may be there already.
const PACKAGED: &str = "samira-node";

/// Exit code of `node status` and `node backup` without a majority.
const CANNOT_WRITE: u8 = 4;

/// Exit code of a server that has fenced itself. The systemd unit does not restart it.
const FENCED: u8 = 5;

/// Threads that write to a database. The node can answer nothing without any one of them.
const STORAGE_THREADS: [&str; 4] = ["log", "apply", "log-checkpoint", "state-checkpoint"];

/// Installs a panic hook that names the panicking thread. A panic in a storage thread also exits the process, because
/// no other thread would notice it.
fn install_panic_hook() {
    // The default hook is replaced, because it blocks on standard error.
    std::panic::set_hook(Box::new(|panic| {
        terminal::print_error(panic);
        let backtrace = Backtrace::capture();
        if backtrace.status() == BacktraceStatus::Captured {
            terminal::print_error(backtrace);
        }
        let thread = std::thread::current();
        // `print_error` ignores errors, so that a closed or full standard error causes no second panic.
        terminal::print_error(format_args!(
            "node: internal error in thread {}. This is a bug; please report the lines above. The data directory is left as it is",
            thread.name().unwrap_or("(unnamed)")
        ));
        if thread.name().is_some_and(|name| STORAGE_THREADS.contains(&name)) {
            terminal::flush();
            std::process::exit(1);
        }
    }));
}

fn print(text: &str) -> ExitCode {
    match terminal::answer(text.trim_end()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            terminal::print_error(format_args!("node: the answer cannot be printed: {error}"));
            ExitCode::from(1)
        }
    }
}

fn fail(error: &(dyn std::error::Error + 'static), code: u8) -> ExitCode {
    terminal::print_error(format_args!("node: {}", report::failure(error)));
    ExitCode::from(code)
}
