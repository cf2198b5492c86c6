//! Strings of attachments.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr, tr_plural};
use wire::v2::file::Size;

use crate::files::{media_type, split_extension};

pub const ATTACH: Text = text!("Attach files");
pub const ATTACH_ITEM: Text = text!("Attach files…");
pub const READING_FILE: Text = text!("Reading…");
pub const SENDING_FILE: Text = text!("Sending");
pub const SEND_AS_FILES: Text = text!("Send original files");
pub const SEND_AS_PICTURES: Text = text!("Send without location");
pub const REMOVE_LAST_FILE: Text = text!("Remove last file");
pub const AS_PICTURES_ABOUT: Text = text!("Photos are made smaller, and locations are removed.");
pub const AS_FILES_ABOUT: Text = text!("Originals may show where they were taken.");
pub const FILES_OFF: Text = text!("An administrator has turned files off.");
pub const FILE_WAITING: Text = text!("Waiting…");
pub const FILE_REPLICATING: Text = text!("Finishing…");
pub const FILE_OFFLINE: Text = text!("Waiting for a connection…");
pub const NO_PREVIEW: Text = text!("No preview");
pub const SHOW_FOLDER: Text = text!(context: "folder", "Show");
pub const CLOSE_PICTURE: Text = text!("Close");
pub const NOT_A_PICTURE: Text = text!("This picture cannot be shown");
pub const FILES_HEADING: Text = text!("Largest file");
pub const QUOTA_HEADING: Text = text!("Files of each account");
pub const FILES_OFF_CHOICE: Text = text!("Files are turned off");
pub const NO_QUOTA: Text = text!("No limit");
pub const PLAY: Text = text!("Play");
pub const OPEN_FILE: Text = text!(context: "file", "Open");
pub const FILES: Text = text!("Files");
pub const NO_FILES: Text = text!("Photos and files that are sent here appear in this list.");
pub const TEXT_FILE_NAME: &str = "message.txt";
/// The start of a voice message's file name, by which every client recognizes one, whatever its language.
pub const VOICE_FILE_STEM: &str = "Voice message";
pub const VOICE_MESSAGE: Text = text!("Voice message");
pub const VIDEO: Text = text!("Video");
pub const DESCRIBE: Text = text!("Add a description");
pub const DESCRIBE_LAST_PICTURE: Text = text!("Describe last picture…");
pub const DESCRIBE_TITLE: Text = text!("Describe picture");
pub const DESCRIPTION: Text = text!("Description");
/// The label that Signal, Slack and Mastodon put on a picture with a description.
pub const DESCRIPTION_BADGE: Text = text!("ALT");
pub const DESCRIPTION_ABOUT: Text = text!("Screen readers read it out, and it is shown when the picture is opened.");
pub const DESCRIPTION_TOO_LONG: Text = text!("This description is too long. Keep it to a few sentences.");
pub const DESCRIPTION_TOO_LATE: Text =
    text!("The description was not added, because the picture has been sent or removed.");
pub const NEXT_PICTURE: Text = text!("Next picture");
pub const PREVIOUS_PICTURE: Text = text!("Previous picture");
pub const COPY_PICTURE: Text = text!("Copy picture");
pub const CANNOT_OPEN: Text = text!("This file cannot be opened");
pub const WAITS_FOR_UPLOAD: Text = text!("Your text is sent after the file above it.");
pub const SEND_TEXT_FIRST: Text = text!("Send text first");

pub fn too_many_files(count: u64) -> String {
    tr_plural!(count, "A message can have at most {count} file.", "A message can have at most {count} files.")
}

pub fn file_too_large(name: &dyn Display, limit: &dyn Display) -> String {
    tr!("{name} is too large. The limit is {limit}.", name, limit)
}

/// `why` is a sentence.
pub fn cannot_attach(name: &dyn Display, why: &dyn Display) -> String {
    tr!("Cannot attach {name}: {why}", name, why)
}

pub fn cannot_attach_here(name: &dyn Display) -> String {
    tr!("Cannot attach {name}: no message is being written.", name)
}

pub fn remove_file(name: &dyn Display) -> String {
    tr!("Remove {name}", name)
}

pub fn part_of(done: &dyn Display, total: &dyn Display) -> String {
    tr!("{done} of {total}", done, total)
}

pub fn saved_as(path: &dyn Display) -> String {
    tr!("Saved as {path}", path)
}

pub fn view_file(name: &dyn Display) -> String {
    tr!("View {name}", name)
}

pub fn play_file(name: &dyn Display) -> String {
    tr!("Play {name}", name)
}

pub fn open_file(name: &dyn Display) -> String {
    tr!("Open {name}", name)
}

pub fn save_file(name: &dyn Display) -> String {
    tr!("Save {name}", name)
}

/// Opens the folder in which a file was saved.
pub fn show_file(name: &dyn Display) -> String {
    tr!("Show {name}", name)
}

/// Stops the transfer of a file.
pub fn cancel_file(name: &dyn Display) -> String {
    tr!("Cancel {name}", name)
}

pub fn save_all(count: u64) -> String {
    tr_plural!(count, "Save {count} file", "Save all {count} files")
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
    if count.is_multiple_of(1024) { tr!("{size} GiB", size = count / 1024) } else { tr!("{size} MiB", size = count) }
}

/// A number of bytes in decimal units, such as `999 B` or `2.1 MB`.
pub fn size(bytes: u64) -> String {
    let english = Size(bytes).to_string();
    let (size, unit) = english.split_once(' ').unwrap_or_default();
    let size = size.replace('.', &i18n::region().decimal_separator.to_string());
    match unit {
        "B" => tr!(context: "bytes", "{size} B", size),
        "kB" => tr!(context: "bytes", "{size} kB", size),
        "MB" => tr!(context: "bytes", "{size} MB", size),
        "GB" => gigabytes(&size),
        _ => tr!(context: "bytes", "{size} TB", size),
    }
}

pub fn gigabytes(size: &dyn Display) -> String {
    tr!(context: "bytes", "{size} GB", size)
}

/// Replaces the `[file: …]` lines at the start of a message with a summary: `5 photos · Look at these`.
pub fn with_files_described(text: &str) -> String {
    let names = Vec::from_iter(
        text.lines().map_while(|line| Some(line.strip_circumfix("[file: ", "B]")?.rsplit_once(", ")?.0)),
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
        [_] if are_photos => tr!("Photo"),
        [name] if voice_duration_ms(name).and(media_type(name)).is_some() => VOICE_MESSAGE.to_string(),
        [name] if media_type(name).is_some_and(|kind| kind.starts_with("video/")) => VIDEO.to_string(),
        // The line may be cut anywhere, so the kind comes first.
        [name] => tr!("{extension} file: {name}", extension = kind(name), name),
        _ if are_photos => tr_plural!(names.len() as u64, "{count} photo", "{count} photos"),
        _ => tr_plural!(names.len() as u64, "{count} file", "{count} files"),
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
        split_extension(name).0.strip_prefix(VOICE_FILE_STEM)?.strip_prefix(" (")?.strip_suffix(" s)")?.parse().ok()?;
    Some(u64::from(seconds) * 1000)
}

pub fn waits_for_file(text: &dyn Display) -> String {
    tr!("“{text}” is sent after the file before it.", text)
}
