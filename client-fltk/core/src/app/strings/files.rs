//! Strings of attachments.
#![expect(missing_docs, reason = "each text describes itself")]

use crate::files::{media_type, split_extension};

use std::fmt::Display;

pub const ATTACH: &str = "Attach files";
pub const ATTACH_ITEM: &str = "Attach files…";
pub const READING_FILE: &str = "Reading…";
pub const SENDING_FILE: &str = "Sending";
pub const SEND_AS_FILES: &str = "Send original files";
pub const SEND_AS_PICTURES: &str = "Send as pictures";
pub const REMOVE_LAST_FILE: &str = "Remove last file";
pub const AS_PICTURES_ABOUT: &str = "Photos are made smaller, and sent without their location.";
pub const AS_FILES_ABOUT: &str = "Originals may show where a photo was taken.";
pub const LOCATION_NOT_REMOVED: &str =
    "Not sent yet: this photo may show where it was taken. Send it anyway, or remove it.";
pub const KEEPS_LOCATION: &str = "Keeps location";
pub const FILES_OFF: &str = "An administrator has turned files off.";
pub const FILE_WAITING: &str = "Waiting…";
pub const FILE_REPLICATING: &str = "Finishing…";
pub const FILE_OFFLINE: &str = "Waiting for a connection…";
pub const NO_PREVIEW: &str = "No preview";
pub const SHOW_FOLDER: &str = "Show";
pub const CLOSE_PICTURE: &str = "Close";
pub const NOT_A_PICTURE: &str = "This picture cannot be shown";
pub const FILES_HEADING: &str = "Largest file";
pub const QUOTA_HEADING: &str = "Files of each account";
pub const FILES_OFF_CHOICE: &str = "Files are turned off";
pub const NO_QUOTA: &str = "No limit";
pub const PLAY: &str = "Play";
pub const OPEN_FILE: &str = "Open";
pub const FILES: &str = "Files";
pub const NO_FILES: &str = "Photos and files that are sent here appear in this list.";
pub const TEXT_FILE_NAME: &str = "message.txt";
pub const VOICE_MESSAGE: &str = "Voice message";
pub const VIDEO: &str = "Video";
pub const DESCRIBE: &str = "Add a description";
pub const DESCRIBE_LAST_PICTURE: &str = "Describe last picture…";
pub const DESCRIBE_TITLE: &str = "Describe picture";
pub const DESCRIPTION: &str = "Description";
/// The label that Signal, Slack and Mastodon put on a picture with a description.
pub const DESCRIPTION_BADGE: &str = "ALT";
pub const DESCRIPTION_ABOUT: &str = "Screen readers read it out, and it is shown when the picture is opened.";
pub const DESCRIPTION_TOO_LONG: &str = "This description is too long. Keep it to a few sentences.";
pub const DESCRIPTION_TOO_LATE: &str = "The description was not added, because the picture has been sent or removed.";
pub const NEXT_PICTURE: &str = "Next picture";
pub const PREVIOUS_PICTURE: &str = "Previous picture";
pub const COPY_PICTURE: &str = "Copy picture";
pub const CANNOT_OPEN: &str = "This file cannot be opened";
pub const WAITS_FOR_UPLOAD: &str = "Your text is sent after the file above it.";
pub const SEND_TEXT_FIRST: &str = "Send text first";
pub const NO_COMPOSER_LOWER: &str = "no message is being written";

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

pub fn part_of(done: &dyn Display, total: &dyn Display) -> String {
    format!("{done} of {total}")
}

pub fn saved_as(path: &dyn Display) -> String {
    format!("Saved as {path}")
}

pub fn view_file(name: &dyn Display) -> String {
    format!("View {name}")
}

pub fn save_all(count: &dyn Display) -> String {
    format!("Save all {count} files")
}

/// The length of a recording, such as `1:05` or `1:02:03`.
pub fn duration(duration_ms: u64) -> String {
    let seconds = duration_ms.saturating_add(500) / 1000;
    match seconds / 3600 {
        0 => format!("{}:{:02}", seconds / 60, seconds % 60),
        hours => format!("{hours}:{:02}:{:02}", seconds / 60 % 60, seconds % 60),
    }
}

pub fn mebibytes(count: u64) -> String {
    if count.is_multiple_of(1024) { format!("{} GiB", count / 1024) } else { format!("{count} MiB") }
}

/// Replaces the `[file: …]` lines at the start of a message with a summary: `5 photos · Look at these`.
pub fn with_files_described(text: &str) -> String {
    let names = Vec::from_iter(
        text.lines().map_while(|line| Some(line.strip_prefix("[file: ")?.strip_suffix("B]")?.rsplit_once(", ")?.0)),
    );
    let kind = |name: &str| {
        split_extension(name)
            .1
            .chars()
            .skip(1)
            .take_while(char::is_ascii_alphanumeric)
            .collect::<String>()
            .to_ascii_uppercase()
    };
    let are_photos = names.iter().all(|name| ["JPG", "JPEG", "PNG", "GIF", "WEBP"].contains(&&*kind(name)));
    let files = match names[..] {
        [] => return text.to_owned(),
        [_] if are_photos => "Photo".to_owned(),
        [name] if voice_duration_ms(name).and(media_type(name)).is_some() => VOICE_MESSAGE.to_owned(),
        [name] if media_type(name).is_some_and(|kind| kind.starts_with("video/")) => VIDEO.to_owned(),
        // The line may be cut anywhere, so the kind comes first.
        [name] => format!("{} file: {name}", kind(name)),
        _ => format!("{} {}", names.len(), if are_photos { "photos" } else { "files" }),
    };
    // A truncated preview may end in the middle of a `[file: …]` line, which must not be shown as the caption.
    match text.splitn(names.len() + 1, '\n').nth(names.len()).filter(|caption| !caption.starts_with("[file")) {
        Some(caption) => format!("{files} ·\n{caption}"),
        None => files,
    }
}

/// The duration in the name of a voice message, such as `Voice message (65 s).m4a`. `None` for any other name.
pub fn voice_duration_ms(name: &str) -> Option<u64> {
    let seconds: u32 =
        split_extension(name).0.strip_prefix(VOICE_MESSAGE)?.strip_prefix(" (")?.strip_suffix(" s)")?.parse().ok()?;
    Some(u64::from(seconds) * 1000)
}

pub fn waits_for_file(text: &dyn Display) -> String {
    format!("“{text}” is sent after the file before it.")
}
