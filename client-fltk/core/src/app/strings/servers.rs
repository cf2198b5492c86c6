//! Strings about the servers: their state, their checks, their date and their backups.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const SERVERS: &str = "Servers";
pub const SERVERS_ABOUT: &str = "Their state, problems and backups";
pub const HEALTH_NO_MAJORITY: &str = "Too many servers are down. Nobody can send.";
pub const HEALTH_SINGLE_NODE: &str = "The server is working. It is the only one, so chat stops if it fails.";
pub const HEALTH_JOINING: &str = "A server is still joining. Keep the others running.";
pub const HEALTH_NEEDS_UPGRADE: &str = "Chat is working, but a server must be upgraded before it can be checked.";
pub const SERVER_WORKING: &str = "Working";
pub const SERVER_JOINING: &str = "Joining";
pub const SERVER_UNREACHABLE: &str = "Unreachable";

pub const PROBLEMS_HEADING: &str = "Problems";
pub const ADVICE_HEADING: &str = "Advice";
pub const CHECKS_HEADING: &str = "Checks";
pub const CHECKING_SERVERS: &str = "Checking the servers…";
pub const CHECKS_UNFINISHED: &str = "A server has not finished its checks, so some results are missing.";
pub const CHECKS_NEED_UPGRADE: &str = "Servers with an older version are not checked. They must be upgraded first.";
pub const CHECK_AGAIN: &str = "Check again";
pub const HIDE_PASSED_CHECKS: &str = "Hide passed checks";

pub const DATE_IS_RIGHT: &str = "If this date is right, confirm it";
pub const DATE_IS_WRONG: &str = "If it is wrong, do not confirm it";
pub const DATE_IS_WRONG_ABOUT: &str =
    "Ask whoever runs the servers to correct their clocks. Automatic deletion then resumes by itself.";
pub const CONFIRM_DATE: &str = "Confirm the date";
pub const CONFIRM_DATE_ITEM: &str = "Confirm the date…";
pub const CONFIRM_DATE_TITLE: &str = "Confirm the date?";
pub const CONFIRM_ONLY_IF_RIGHT: &str = "Confirm this date only if it is right.";
pub const DATE_CONFIRMED: &str = "The date is confirmed, and automatic deletion has resumed.";
pub const EXPIRY_BY_UNKNOWN_POLICY: &str = "Messages that are too old by this date are then deleted for good, and devices that have been unused for too long are logged out.";
pub const EXPIRY_IN_ROOMS_ONLY: &str =
    "Rooms that keep messages for a limited time then delete the older ones for good.";

pub const BACKUPS_HEADING: &str = "Backups";
pub const BACKUPS_OFF: &str = "No backups are made. Whoever runs the servers has to choose a place for them.";
pub const BACKUPS_OFF_WHERE_KNOWN: &str =
    "No server that has answered makes backups. Whoever runs the servers has to choose a place for them.";
pub const BACKUPS_NEED_UPGRADE: &str = "All servers must be upgraded before you can start or download a backup here.";
pub const SERVER_WITHOUT_BACKUPS: &str = "Makes no backups";
pub const NO_BACKUP_YET: &str = "No backup yet";
pub const BACKUPS_FAILING: &str = "Backups are failing";
pub const BACKING_UP: &str = "Backing up…";
pub const BACK_UP_NOW: &str = "Back up now";
pub const DOWNLOAD_BACKUP: &str = "Download a backup";
pub const DOWNLOAD_BACKUP_ABOUT: &str =
    "A download holds all messages and files, encrypted. Restoring it needs the recovery passphrase.";
pub const DOWNLOAD_NOT_ALLOWED: &str = "Whoever runs the servers can allow administrators to download a backup.";
pub const PREPARING_BACKUP: &str = "The server is making the backup. That can take some minutes.";
pub const BACKUP_IN_BROWSER: &str =
    "Your browser saves the backup once the server has made it. That can take some minutes.";
pub const CANCEL_DOWNLOAD: &str = "Cancel the download";
pub const SHOW_BACKUP_FOLDER: &str = "Show its folder";
pub const UNEXPECTED_REPLY: &str = "The server has sent an unexpected reply.";
pub const POP_UP_BLOCKED: &str = "Your browser has blocked it. Allow pop-ups for this page, and try again.";
pub const SAVE_BACKUP_TITLE: &str = "Save the backup";

pub fn health_unreachable(down: &dyn Display, all: &dyn Display) -> String {
    format!("{down} of {all} servers cannot be reached. Tell whoever runs them.")
}

pub fn health_all_working(all: &dyn Display) -> String {
    format!("All {all} servers are working.")
}

pub fn health_problems(count: usize) -> String {
    if count == 1 { "One problem needs attention.".to_owned() } else { format!("{count} problems need attention.") }
}

pub fn server_version(release: &dyn Display) -> String {
    format!("Version {release}")
}

pub fn disk_free(free: &dyn Display, size: &dyn Display) -> String {
    format!("{free} of {size} free")
}

pub fn last_backup(day: &dyn Display, time: &dyn Display) -> String {
    format!("Last backup: {day}, {time}")
}

pub fn check_on_server(check: &dyn Display, server: &dyn Display) -> String {
    format!("{check} on {server}")
}

/// Title of the check of another server, whose `label` begins with its name.
pub fn check_of_server(label: &dyn Display) -> String {
    format!("Server {label}")
}

pub fn check_seen_from(check: &dyn Display, server: &dyn Display) -> String {
    format!("{check}, seen from {server}")
}

pub fn checked_at(time: &dyn Display) -> String {
    format!("Checked at {time}.")
}

pub fn show_passed_checks(count: usize) -> String {
    format!("Show {}", super::count(count as u64, "passed check"))
}

pub fn date_jumped(day: &dyn Display) -> String {
    format!("The servers say it is {day}. Their date has jumped, so automatic deletion is paused.")
}

pub fn servers_say(day: &dyn Display) -> String {
    format!("The servers say it is {day}.")
}

pub fn device_disagrees(day: &dyn Display) -> String {
    format!("This device says it is {day}, so the servers' date is probably wrong.")
}

pub fn messages_expire_before(day: &dyn Display) -> String {
    format!("All messages from before {day} are then deleted for good, and newer ones in rooms with a shorter period.")
}

pub fn devices_expire_before(day: &dyn Display) -> String {
    format!("Devices that have not been used since {day} are logged out.")
}

pub fn backup_not_downloaded(why: &dyn Display) -> String {
    format!("The backup was not downloaded. {why}")
}

pub fn backup_received(size: &dyn Display) -> String {
    format!("Downloading the backup: {size} so far.")
}

/// Suggested name for a backup that is downloaded at this time.
pub fn backup_file_name(now_ms: u64) -> String {
    super::local(now_ms).format("samira-backup-%Y-%m-%d.zip").to_string()
}
