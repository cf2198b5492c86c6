//! Strings of attachments.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const ATTACH: &str = "Attach files";
pub const ATTACH_ITEM: &str = "Attach files…";
pub const READING_FILE: &str = "Reading…";
pub const SENDING_FILE: &str = "Sending";
pub const SEND_AS_FILES: &str = "Send original files";
pub const SEND_AS_PICTURES: &str = "Send as pictures";
pub const REMOVE_LAST_FILE: &str = "Remove last file";
pub const AS_PICTURES_ABOUT: &str = "Pictures are sent without their location.";
pub const AS_FILES_ABOUT: &str = "Originals may show where a photo was taken.";
pub const LOCATION_NOT_REMOVED: &str =
    "Not sent yet: this photo may show where it was taken. Send it anyway, or remove it.";
pub const KEEPS_LOCATION: &str = "Keeps location";
pub const FILES_OFF: &str = "Files are turned off on this cluster.";
pub const FILE_WAITING: &str = "Waiting…";
pub const FILE_REPLICATING: &str = "Copying to the other servers…";
pub const FILE_OFFLINE: &str = "Waiting for a connection…";
pub const NO_PREVIEW: &str = "No preview";
pub const SHOW_FOLDER: &str = "Show";
pub const CLOSE_PICTURE: &str = "Close";
pub const NOT_A_PICTURE: &str = "This picture cannot be shown";
pub const FILES_HEADING: &str = "Largest file";
pub const QUOTA_HEADING: &str = "Files of each account";
pub const FILES_OFF_CHOICE: &str = "Files are turned off";
pub const NO_QUOTA: &str = "No limit";

pub fn too_many_files(count: &dyn Display) -> String {
    format!("A message can have at most {count} files.")
}

pub fn file_too_large(name: &dyn Display, limit: &dyn Display) -> String {
    format!("{name} is too large. The limit is {limit}.")
}

pub fn cannot_attach(name: &dyn Display, why: &dyn Display) -> String {
    format!("Cannot attach {name}: {why}.")
}

pub fn remove_file(name: &dyn Display) -> String {
    format!("Remove {name}")
}

pub fn bytes_of(done: &dyn Display, total: &dyn Display) -> String {
    format!("{done} of {total}")
}

pub fn saved_as(path: &dyn Display) -> String {
    format!("Saved as {path}")
}

pub fn view_file(name: &dyn Display) -> String {
    format!("View {name}")
}

pub fn mebibytes(count: u64) -> String {
    if count.is_multiple_of(1024) { format!("{} GiB", count / 1024) } else { format!("{count} MiB") }
}
