//! `node files`, and the wait for files before a member is removed.

use std::error::Error;
use std::path::Path;
use std::thread;
use std::time::Duration;

use node_base::program::NODE;
use node_consensus::files::census::{Census, counted};
use wire::v2::file::Size;

use super::admin::{self, AskError, Request};
use super::confirm;
use crate::backup::BackupError;
use crate::backup::files::{self, Checked, Contents};
use crate::os::progress::ProgressBar;
use crate::os::terminal;

/// Interval between two counts while an operator waits.
const WAIT_INTERVAL: Duration = Duration::from_secs(1);

/// Runs `node files check` on the data directory `data`.
///
/// # Errors
/// See [`files::check`].
pub fn check(data: &Path) -> Result<Checked, BackupError> {
    let mut bar = None;
    let checked =
        files::check(data, |done, total| bar.get_or_insert_with(|| ProgressBar::new("Checking", total)).set(done));
    rescan(data);
    checked
}

/// Output of `node files check`.
pub fn checked(Checked { intact, damaged, missing }: &Checked) -> String {
    let text = format!("Intact: {}.", counted(*intact));
    if damaged.is_empty() && missing.is_empty() {
        return text;
    }
    format!(
        "{text} Damaged: {}. Missing: {}.\nThe running server copies them from the others; `{NODE} status` shows how far it is.",
        damaged.len(),
        missing.len()
    )
}

/// Runs `node files import` on the data directory `data`.
///
/// # Errors
/// See [`files::import`].
pub fn import(data: &Path, from: &Path, passphrase: Option<&str>) -> Result<Contents, BackupError> {
    let imported = files::import(&admin::data_disk(data), from, passphrase);
    rescan(data);
    imported
}

/// Output of `node files import`.
pub fn imported(contents: &Contents) -> String {
    let Contents { files, file_bytes, files_missing, .. } = *contents;
    format!("Imported {} ({}). This server still lacks {}.", counted(files), Size(file_bytes), counted(files_missing))
}

/// Makes the node look at its directory again. One that is stopped does so at its start.
fn rescan(data: &Path) {
    let _ = admin::ask::<Census>(data, &Request::RescanFiles);
}

/// Runs `node files forget`, and returns the census afterwards.
///
/// # Errors
/// The node does not answer, a member is not reached, or the operator does not confirm.
pub fn forget(data: &Path, yes: bool) -> Result<Census, Box<dyn Error>> {
    let mut census: Census = admin::ask(data, &Request::RescanFiles)?;
    let mut left = census.files_unavailable;
    if left > 0 {
        let text = format!(
            "This gives up {} that no server has, for good: `{NODE} files import` can no longer bring them back. Their messages \
             stay.",
            counted(left)
        );
        confirm::ask(&text, yes)?;
    }
    // No more than the operator has confirmed.
    while left > 0 && !census.unavailable_file_ids.is_empty() {
        let files: Vec<u64> = census.unavailable_file_ids.into_iter().take(left as usize).collect();
        left -= files.len() as u64;
        census = admin::ask(data, &Request::ForgetFiles { files })?;
    }
    Ok(census)
}

/// What the removal of `member` would put at risk, if anything.
///
/// # Errors
/// The node does not answer, or has no such member.
pub fn at_risk(data: &Path, member: &str) -> Result<Option<String>, AskError> {
    let census: Census = admin::ask(data, &Request::FilesWithout { member: member.to_owned() })?;
    Ok(census.objection(member))
}

/// Waits until the removal of `member` puts no file at risk, and prints the progress.
///
/// # Errors
/// As for [`at_risk`].
pub fn wait_for_copies(data: &Path, member: &str) -> Result<(), AskError> {
    wait(|| at_risk(data, member))
}

/// Waits until a majority has every file that any server has, and prints the progress.
///
/// # Errors
/// The node does not answer.
pub fn wait_for_majority(data: &Path) -> Result<Census, AskError> {
    // Unlike the status, this fails if the files cannot be counted.
    let census = || admin::ask::<Census>(data, &Request::RescanFiles);
    wait(|| census().map(|now| (now.files_below_majority > now.files_unavailable).then(|| now.summary())))?;
    census()
}

/// Polls until there is no reason to wait, and prints each new reason.
fn wait(reason: impl Fn() -> Result<Option<String>, AskError>) -> Result<(), AskError> {
    let mut printed = String::new();
    while let Some(reason) = reason()? {
        if reason != printed {
            terminal::print_error(format_args!("waiting: {reason}"));
            printed = reason;
        }
        thread::sleep(WAIT_INTERVAL);
    }
    Ok(())
}
