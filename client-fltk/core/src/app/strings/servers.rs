//! Strings about the servers: their state, their checks, their date and their backups.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr, tr_plural};

pub const SERVERS: Text = text!("Servers");
pub const SERVERS_ABOUT: Text = text!("Their state, problems and backups");
pub const HEALTH_NO_MAJORITY: Text = text!("Too many servers are down. Nobody can send.");
pub const HEALTH_SINGLE_NODE: Text = text!("The server is working. It is the only one, so chat stops if it fails.");
pub const HEALTH_JOINING: Text = text!("A server is still joining. Keep the others running.");
pub const SERVER_WORKING: Text = text!("Working");
pub const SERVER_JOINING: Text = text!(context: "server", "Joining");
pub const SERVER_UNREACHABLE: Text = text!("Unreachable");

pub const PROBLEMS_HEADING: Text = text!("Problems");
pub const ADVICE_HEADING: Text = text!("Advice");
pub const CHECKS_HEADING: Text = text!("Checks");
pub const CHECKING_SERVERS: Text = text!("Checking the servers…");
pub const CHECKS_UNFINISHED: Text = text!("A server has not finished its checks, so some results are missing.");
pub const CHECK_AGAIN: Text = text!("Check again");
pub const HIDE_PASSED_CHECKS: Text = text!("Hide passed checks");

pub const DATE_IS_RIGHT: Text = text!("If this date is right, confirm it");
pub const DATE_IS_WRONG: Text = text!("If it is wrong, do not confirm it");
pub const DATE_IS_WRONG_ABOUT: Text =
    text!("Ask whoever runs the servers to correct their clocks. Automatic deletion then resumes by itself.");
pub const CONFIRM_DATE: Text = text!("Confirm the date");
pub const CONFIRM_DATE_ITEM: Text = text!("Confirm the date…");
pub const CONFIRM_DATE_TITLE: Text = text!("Confirm the date?");
pub const CONFIRM_ONLY_IF_RIGHT: Text = text!("Confirm this date only if it is right.");
pub const DATE_CONFIRMED: Text = text!("The date is confirmed, and automatic deletion has resumed.");
pub const EXPIRY_BY_UNKNOWN_POLICY: Text = text!(
    "Messages that are too old by this date are then deleted for good, and devices that have been unused for too long are logged out."
);
pub const EXPIRY_IN_ROOMS_ONLY: Text =
    text!("Rooms that keep messages for a limited time then delete the older ones for good.");

pub const BACKUPS_HEADING: Text = text!("Backups");
pub const BACKUPS_OFF: Text = text!("No backups are made. Whoever runs the servers has to choose a place for them.");
pub const BACKUPS_OFF_WHERE_KNOWN: Text =
    text!("No server that has answered makes backups. Whoever runs the servers has to choose a place for them.");
pub const SERVER_WITHOUT_BACKUPS: Text = text!("Makes no backups");
pub const NO_BACKUP_YET: Text = text!("No backup yet");
pub const BACKUPS_FAILING: Text = text!("Backups are failing");
pub const BACKING_UP: Text = text!("Backing up…");
pub const BACK_UP_NOW: Text = text!("Back up now");
pub const DOWNLOAD_BACKUP: Text = text!("Download a backup");
pub const DOWNLOAD_BACKUP_ABOUT: Text =
    text!("A download holds all messages and files, encrypted. Restoring it needs the recovery passphrase.");
pub const DOWNLOAD_NOT_ALLOWED: Text = text!("Whoever runs the servers can allow administrators to download a backup.");
pub const PREPARING_BACKUP: Text = text!("The server is making the backup. That can take some minutes.");
pub const BACKUP_IN_BROWSER: Text =
    text!("Your browser saves the backup once the server has made it. That can take some minutes.");
pub const CANCEL_DOWNLOAD: Text = text!("Cancel the download");
pub const SHOW_BACKUP_FOLDER: Text = text!("Show its folder");
pub const UNEXPECTED_REPLY: Text = text!("The server has sent an unexpected reply.");
pub const POP_UP_BLOCKED: Text = text!("Your browser has blocked it. Allow pop-ups for this page, and try again.");
pub const SAVE_BACKUP_TITLE: Text = text!("Save the backup");

pub fn health_unreachable(down: &dyn Display, all: &dyn Display) -> String {
    tr!("{down} of {all} servers cannot be reached. Tell whoever runs them.", down, all)
}

pub fn health_all_working(count: u64) -> String {
    tr_plural!(count, "{count} server is working.", "All {count} servers are working.")
}

pub fn health_problems(count: u64) -> String {
    tr_plural!(count, "One problem needs attention.", "{count} problems need attention.")
}

pub fn server_version(release: &dyn Display) -> String {
    tr!("Version {release}", release)
}

pub fn disk_free(free: &dyn Display, size: &dyn Display) -> String {
    tr!("{free} of {size} free", free, size)
}

pub fn last_backup(day: &dyn Display, time: &dyn Display) -> String {
    tr!("Last backup: {day}, {time}", day, time)
}

pub fn check_on_server(check: &dyn Display, server: &dyn Display) -> String {
    tr!("{check} on {server}", check, server)
}

/// Title of the check of another server, whose `label` begins with its name.
pub fn check_of_server(label: &dyn Display) -> String {
    tr!("Server {label}", label)
}

pub fn check_seen_from(check: &dyn Display, server: &dyn Display) -> String {
    tr!("{check}, seen from {server}", check, server)
}

pub fn checked_at(time: &dyn Display) -> String {
    tr!("Checked at {time}.", time)
}

pub fn show_passed_checks(count: u64) -> String {
    tr_plural!(count, "Show {count} passed check", "Show {count} passed checks")
}

pub fn date_jumped(day: &dyn Display) -> String {
    tr!("The servers say it is {day}. Their date has jumped, so automatic deletion is paused.", day)
}

pub fn servers_say(day: &dyn Display) -> String {
    tr!("The servers say it is {day}.", day)
}

pub fn device_disagrees(day: &dyn Display) -> String {
    tr!("This device says it is {day}, so the servers' date is probably wrong.", day)
}

pub fn messages_expire_before(day: &dyn Display) -> String {
    tr!("All messages from before {day} are then deleted for good, and newer ones in rooms with a shorter period.", day)
}

pub fn devices_expire_before(day: &dyn Display) -> String {
    tr!("Devices that have not been used since {day} are logged out.", day)
}

pub fn backup_not_downloaded(why: &dyn Display) -> String {
    tr!("The backup was not downloaded. {why}", why)
}

pub fn backup_received(size: &dyn Display) -> String {
    tr!("Downloading the backup: {size} so far.", size)
}

/// Suggested name for a backup that is downloaded at this time.
pub fn backup_file_name(now_ms: u64) -> String {
    super::time::local(now_ms).format("samira-backup-%Y-%m-%d.zip").to_string()
}

pub const SERVER_NEEDS_ATTENTION: Text = text!("Needs attention");
pub const SHOW_COMMANDS: Text = text!("Show commands for whoever runs the servers");
pub const NEEDS_OPERATOR: Text = text!("Whoever runs the servers has to do something.");
