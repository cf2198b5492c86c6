//! The system service: its paths, its user, and the systemd commands that install and start it.

use std::fs;
use std::io;
use std::path::Path;
use std::process::{Command, Stdio};

/// The service's configuration file.
pub const CONFIG: &str = "/etc/samira/server.toml";

/// The service's data directory.
pub const DATA_DIR: &str = "/var/lib/samira";

/// The service's directory for backups.
pub const BACKUP_DIR: &str = "/var/lib/samira-backups";

/// Name of the unit and of its user.
const NAME: &str = "samira";

const UNIT: &str = include_str!("../../dist/samira.service");

/// Directories that the unit's sandbox hides from the server.
const HIDDEN: [&str; 4] = ["/home", "/root", "/tmp", "/var/tmp"];

/// Whether this machine was booted with systemd (`sd_booted(3)`).
pub fn has_systemd() -> bool {
    Path::new("/run/systemd/system").is_dir()
}

/// Whether `directory` is the service's data directory.
pub fn runs_in(directory: &Path) -> bool {
    directory == Path::new(DATA_DIR)
}

/// Whether the service cannot see `path`, whatever its permissions.
pub fn is_hidden(path: &Path) -> bool {
    HIDDEN.iter().any(|hidden| path.starts_with(hidden))
}

/// Makes root act as the service's user, if that exists. Only this thread changes, and those that it starts later.
///
/// # Errors
/// The system refuses the change.
#[cfg(target_os = "linux")]
pub fn become_its_user() -> io::Result<()> {
    use rustix::process::{Gid, Uid, geteuid};
    use rustix::thread::{set_thread_gid, set_thread_groups, set_thread_uid};

    let id = |flag| run("id", &[flag, NAME]).ok()?.trim().parse().ok();
    if geteuid().is_root()
        && let Some((user, group)) = id("-u").zip(id("-g"))
    {
        set_thread_groups(&[])?;
        set_thread_gid(Gid::from_raw(group))?;
        set_thread_uid(Uid::from_raw(user))?;
    }
    Ok(())
}

/// Does nothing: the service and its user exist only on Linux.
#[cfg(not(target_os = "linux"))]
pub fn become_its_user() -> io::Result<()> {
    Ok(())
}

/// Creates the user and the unit, unless a package has done so, and enables the service.
///
/// # Errors
/// A file cannot be written, or a command of systemd fails.
pub fn install() -> io::Result<()> {
    run("systemd-sysusers", &["--inline", &format!("u {NAME} - \"Samira server\" {DATA_DIR}")])?;
    if run("systemctl", &["cat", NAME]).is_err() {
        let unit = UNIT.replace("/usr/bin/samira-node", &std::env::current_exe()?.to_string_lossy());
        fs::write(format!("/etc/systemd/system/{NAME}.service"), unit)?;
    }
    run("systemctl", &["enable", NAME]).map(drop)
}

/// Starts the service, or with `again` restarts it, and returns when the server accepts clients.
///
/// # Errors
/// The server has ended. The error has the last line of its log.
pub fn start(again: bool) -> io::Result<()> {
    run("systemctl", &[if again { "restart" } else { "start" }, NAME]).map(drop).map_err(|error| {
        let last = run("journalctl", &["--identifier=samira-node", "--lines=1", "--output=cat", "--quiet"]);
        let reason = last.ok().filter(|line| !line.is_empty()).unwrap_or_else(|| error.to_string());
        io::Error::other(format!("the server has not started (`journalctl -u {NAME}` has its log): {}", reason.trim()))
    })
}

/// Runs a program, and returns its output.
fn run(program: &str, args: &[&str]) -> io::Result<String> {
    let failed =
        |why: &dyn std::fmt::Display| io::Error::other(format!("`{program} {}` failed: {why}", args.join(" ")));
    let output = Command::new(program).args(args).stdin(Stdio::null()).output().map_err(|error| failed(&error))?;
    match output.status.success() {
        true => Ok(String::from_utf8_lossy_owned(output.stdout)),
        false => Err(failed(&String::from_utf8_lossy(&output.stderr).trim())),
    }
}
