//! What every client needs to transfer a file: where to, and under which name.

use std::borrow::Cow;
use std::fmt;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use wire::limits::FILE_NAME_BYTES_MAX;
use wire::v2::file::is_name_char;

use crate::icon::Icon;
use crate::link::Pin;
use crate::model::{Delta, Summary};

/// Previews and avatars that a profile keeps for use without a connection.
pub const CACHED_MAX: usize = 1000;

/// Extensions of the files that are played or opened, with their media types.
const MEDIA_TYPES: [(&str, &str); 10] = [
    (".mp4 .m4v", "video/mp4"),
    (".mov", "video/quicktime"),
    (".webm", "video/webm"),
    (".mp3", "audio/mpeg"),
    (".m4a", "audio/mp4"),
    (".ogg .oga .opus", "audio/ogg"),
    (".weba", "audio/webm"),
    (".wav", "audio/wav"),
    (".flac", "audio/flac"),
    (".pdf", "application/pdf"),
];

/// Extensions of the files that have a symbol of their own.
const ICONS: [(&str, Icon); 8] = [
    (".pdf .doc .docx .odt .rtf .txt .md .tex .epub .pages .log", Icon::FileText),
    (".csv .tsv .xls .xlsx .ods .numbers", Icon::Table),
    (".ppt .pptx .odp .key", Icon::Slides),
    (".zip .tar .gz .tgz .bz2 .xz .zst .7z .rar .deb .rpm .iso", Icon::Package),
    (".jpg .jpeg .png .gif .webp .svg .heic .heif .avif .tif .tiff .bmp .dng", Icon::Image),
    (".mp4 .m4v .mov .webm .mkv .avi .3gp .mts", Icon::Video),
    (".mp3 .m4a .ogg .oga .opus .weba .wav .flac .aac", Icon::Music),
    (".c .cpp .h .css .go .html .ipynb .java .js .json .m .py .r .rs .sh .sql .toml .ts .xml .yaml .yml", Icon::Code),
];

/// Symbol for the type of a file with this name.
#[must_use]
pub fn icon_of(name: &str) -> Icon {
    let is_it = |known: &str| known.eq_ignore_ascii_case(split_extension(name).1);
    ICONS.into_iter().find(|(extensions, _)| extensions.split(' ').any(is_it)).map_or(Icon::File, |(_, icon)| icon)
}

/// Media type of an audio, video or PDF file with this name.
#[must_use]
pub fn media_type(name: &str) -> Option<&'static str> {
    let is_it = |known: &str| known.eq_ignore_ascii_case(split_extension(name).1);
    MEDIA_TYPES.into_iter().find(|(extensions, _)| extensions.split(' ').any(is_it)).map(|(_, media_type)| media_type)
}

/// Name under which the preview `id` of a message is cached. An avatar has conversation 0.
#[must_use]
pub fn cache_key(conversation: u64, number: u64, id: u64) -> String {
    format!("{conversation:016x}-{number:016x}-{id:016x}")
}

/// The keys of the cached previews that must be deleted with a change.
#[must_use]
pub fn evicted(delta: &Delta) -> Option<RangeInclusive<String>> {
    let (conversation, first, last) = match *delta {
        Delta::Wipe | Delta::OrphanHistory => {
            return Some(cache_key(0, 0, 0)..=cache_key(u64::MAX, u64::MAX, u64::MAX));
        }
        Delta::Deleted { conversation, number } => (conversation, number, number),
        Delta::RoomRemoved { conversation } | Delta::Conversation(Summary { conversation, gone: true, .. }) => {
            (conversation, 0, u64::MAX)
        }
        Delta::Cleared { conversation, upto }
        | Delta::Conversation(Summary { conversation, cleared: upto @ 1.., .. }) => (conversation, 0, upto),
        _ => return None,
    };
    Some(cache_key(conversation, first, 0)..=cache_key(conversation, last, u64::MAX))
}

/// Where the bytes of one file can be read or written over HTTP. Debug output leaves out the ticket.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Location {
    /// Address of the node, as [`Link::address`](crate::model::Link::address) has it.
    pub address: String,
    /// Pin of the cluster's CA; `None` without TLS, and in a browser.
    pub pin: Option<Pin>,
    /// Id of the cluster.
    pub cluster: String,
    /// Path and query. It is a secret, and valid for an hour.
    pub url: String,
    /// Size of the file in bytes.
    pub size: u64,
    /// SHA-256 of the file, in lowercase hexadecimal form.
    pub digest: String,
}

impl fmt::Debug for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Location({}, {} bytes)", self.address, self.size)
    }
}

/// An HTTP upload that the engine wants; see [`Engine::upload`](crate::engine::Engine::upload).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Put {
    /// Number that tells this attempt from all others of the engine.
    pub attempt: u64,
    /// Key under which the program has stored the bytes.
    pub key: u64,
    /// Position of the first byte to send.
    pub offset: u64,
    /// Position after the last byte to send, at most the size of the file.
    pub end: u64,
    /// Destination. The request goes to its URL with `&offset=` added.
    pub to: Location,
}

/// How a [`Put`] has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PutEnded {
    /// The node, or a proxy, has answered with this HTTP status.
    Status(u16),
    /// There was no answer, or a browser has hidden it.
    Interrupted,
    /// The stored bytes cannot be read, for this reason.
    Unreadable(String),
}

/// Makes a name that nodes accept from the name of a local file. A long one keeps its extension.
#[must_use]
pub fn name_to_send(local: &str) -> String {
    let name: String = wire::names::nfc(local).chars().map(|c| if is_name_char(c) { c } else { '_' }).collect();
    if name.is_empty() { "file".to_owned() } else { with_suffix(&name, "") }
}

/// The `attempt`th name, from 1, under which to try saving an attachment: `plan.pdf`, `plan (2).pdf`, and so on.
///
/// It is one path component, also on FAT and Windows. It is not hidden, and no shell takes it for an option.
#[must_use]
pub fn name_to_save(sent: &str, attempt: u32) -> String {
    let is_safe = |c| is_name_char(c) && !r#"<>:"|?*"#.contains(c);
    let name: String = sent.chars().map(|c| if is_safe(c) { c } else { '_' }).collect();
    let name = name.trim_start_matches(['.', '-', ' ', '_']).trim_end_matches(['.', ' ']);
    let suffix = if attempt > 1 { format!(" ({attempt})") } else { String::new() };
    let prefix = if name.is_empty() {
        "file"
    } else if is_device_name(name) {
        "file-"
    } else {
        ""
    };
    with_suffix(&[prefix, name].concat(), &suffix)
}

/// Whether Windows takes a name for a device, as it does with `NUL` and `com1.tar.gz`.
fn is_device_name(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or(name).trim_end().to_ascii_uppercase();
    ["CON", "CONIN$", "CONOUT$", "PRN", "AUX", "NUL"].contains(&&*stem)
        || matches!(stem.strip_suffix(|c| "0123456789¹²³".contains(c)), Some("COM" | "LPT"))
}

/// Splits a name into its stem and its extension, which has the dot and may be empty.
///
/// Views shorten the two separately and put the extension on the right, so that neither padding nor right-to-left
/// letters can disguise it. Dots and blanks at the end belong to the extension before them, because saving drops them.
#[must_use]
pub fn split_extension(name: &str) -> (&str, &str) {
    // The Hangul fillers are letters, but invisible.
    let is_padding = |c: char| !c.is_alphanumeric() || matches!(c, '\u{115f}' | '\u{1160}' | '\u{3164}' | '\u{ffa0}');
    name.split_at(name.trim_end_matches(is_padding).rfind('.').unwrap_or(name.len()))
}

/// Prepares the text of a message for a line that may be cut anywhere. An attachment whose name is long or has several
/// dots gets its extension in front: `[EXE file: plan.pdf.exe, 2.1 MB]`.
#[must_use]
pub fn with_extensions_first(text: &str) -> String {
    const SHORT_STEM_BYTES: usize = 12;
    let labelled = |line: &str| {
        let (name, _size) = line.strip_prefix("[file: ")?.trim_end().strip_suffix("B]")?.rsplit_once(", ")?;
        let (stem, extension) = split_extension(name);
        let kind = extension.get(1..)?.split(|c: char| !c.is_ascii_alphanumeric()).next()?.to_ascii_uppercase();
        let may_be_hidden = stem.len() > SHORT_STEM_BYTES || stem.contains('.');
        (may_be_hidden && !kind.is_empty()).then(|| format!("[{kind} {}", &line[1..]))
    };
    text.split_inclusive('\n').map(|line| labelled(line).map_or(Cow::Borrowed(line), Cow::Owned)).collect()
}

/// Puts `suffix` before the extension, and shortens the rest so that the name fits a file system.
fn with_suffix(name: &str, suffix: &str) -> String {
    let dot = name.rfind('.').filter(|&dot| dot > 0 && name.len() - dot <= 16);
    let (stem, extension) = name.split_at(dot.unwrap_or(name.len()));
    let stem = &stem[..stem.floor_char_boundary(FILE_NAME_BYTES_MAX - suffix.len() - extension.len())];
    [stem, suffix, extension].concat()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wire::v2::file::is_valid_name;

    use super::*;

    #[test]
    fn saved_names_stay_in_their_directory() {
        let names =
            ["要求.txt", "a\"b;.txt", "../../.profile", "..", "-rf", ".bashrc"].map(|name| name_to_save(name, 1));
        assert_eq!(names, ["要求.txt", "a_b;.txt", "profile", "file", "rf", "bashrc"]);
        let saved = ["NUL", "com1 .tar.gz", "_Lpt².", "a:b", "console.log"].map(|name| name_to_save(name, 1));
        assert_eq!(saved, ["file-NUL", "file-com1 .tar.gz", "file-Lpt²", "a_b", "console.log"]);
        assert_eq!(name_to_save("plan.tar.gz", 2), "plan.tar (2).gz");
    }

    #[test]
    fn padding_does_not_hide_the_extension() {
        for name in ["a.pdf.exe", "a.pdf     .exe", "a.pdf.exe . .", "a.pdf.exe.\u{200b}\u{3164}", "דוח.pdf.דוח.exe"]
        {
            assert!(split_extension(name).1.starts_with(".exe"), "{name}");
            let line = with_extensions_first(&format!("[file: {name}, 1 B]\nhi"));
            assert_eq!(line, format!("[EXE file: {name}, 1 B]\nhi"));
        }
        assert_eq!(["README", "..."].map(split_extension), [("README", ""), ("...", "")]);
        assert_eq!(with_extensions_first("[file: a.pdf, 1 B]"), "[file: a.pdf, 1 B]");
    }

    proptest! {
        #[test]
        fn every_name_can_be_sent_and_saved(name in ".{0,300}", attempt: u32) {
            prop_assert!(is_valid_name(&name_to_send(&name)));
            let saved = name_to_save(&name, attempt);
            prop_assert!(is_valid_name(&saved) && !saved.starts_with(['.', '-']), "{saved}");
        }
    }
}
