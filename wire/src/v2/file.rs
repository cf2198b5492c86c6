//! Attachments, and the rules for them that nodes and clients share (docs/wire.md, section 27).

use core::fmt;

use super::content::messages;
use crate::limits::{FILE_NAME_BYTES_MAX, MEDIA_TYPE_BYTES_MAX, WAVEFORM_LEVELS_MAX};

/// Pixels of the largest picture that is decoded, which is enough for a camera with "50 megapixels". A larger picture is
/// treated as an ordinary file, because a PNG of 49 kB can decode to 1.6 GB.
pub const PICTURE_PIXELS_MAX: u64 = 51_000_000;

/// Bytes of the largest file that is treated as a picture.
pub const PICTURE_BYTES_MAX: u64 = 64 << 20;

messages! {
    /// The bytes of a file. Its sender names it by `key`, and everybody else by `file`.
    #[derive(Copy, Eq)]
    Blob<'a> as OwnedBlob {
        /// Id of the file, in a message from a node.
        file: u64,
        /// In a request, a random number by which the user's devices name the upload; not 0.
        key: u64,
        /// Size in bytes, at least 1.
        size: u64,
        /// In a request, the SHA-256 of the bytes in lowercase hexadecimal form.
        digest: &'a str => public,
    }

    /// Content of the request `discard`.
    Discard {
        /// Key of the upload.
        key: u64,
    }

    /// Content of the request `fetch`.
    Fetch {
        /// Id of the file.
        file: u64,
    }

    /// What a client needs to draw an audio or video file before it has downloaded it. All of it is the sender's claim.
    #[derive(Copy, Eq)]
    Playback<'a> as OwnedPlayback {
        /// Length in milliseconds; 0 if unknown.
        duration_ms: u64,
        /// Width of a video in pixels; otherwise 0.
        width: u64,
        /// Height of a video in pixels; otherwise 0.
        height: u64,
        /// Loudness of a recording from start to end; see [`is_valid_waveform`].
        waveform: &'a str => private,
    }

    /// A file in a message. Nodes never look at its bytes, so the type and the dimensions are only the sender's claim.
    #[derive(Copy, Eq)]
    Attachment<'a> as OwnedAttachment {
        /// File name; see [`is_valid_name`]. It is no safe path: it may be `..`, or begin with a dot.
        name: &'a str => private,
        /// Media type such as `image/png`; empty if unknown.
        media_type: &'a str => public,
        /// The file itself.
        content: Blob<'a>,
        /// For a picture or a video, a small JPEG of at most [`crate::limits::FILE_PREVIEW_BYTES_MAX`] bytes.
        preview: Option<Blob<'a>>,
        /// Width of a picture in pixels; otherwise 0.
        width: u64,
        /// Height of a picture in pixels; otherwise 0.
        height: u64,
        /// What the file shows, for those who cannot see it. At most [`crate::limits::FILE_DESCRIPTION_BYTES_MAX`] bytes.
        description: &'a str => private,
        /// Length and shape of an audio or video file.
        playback: Option<Playback<'a>>,
    }
}

#[cfg(feature = "alloc")]
impl OwnedAttachment {
    /// The preview if there is one, and the content.
    pub fn blobs(&self) -> impl Iterator<Item = &OwnedBlob> {
        self.preview.iter().chain([&self.content])
    }

    /// The line that stands for this attachment in the text of its message.
    #[must_use]
    pub fn fallback_line(&self) -> FallbackLine<'_> {
        FallbackLine(&self.name, self.content.size)
    }
}

/// Whether a character may be in a file name. Controls of text direction could disguise its extension.
#[must_use]
pub fn is_name_char(c: char) -> bool {
    let is_layout =
        matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    !c.is_control() && !is_layout && !matches!(c, '/' | '\\')
}

/// Whether `name` has 1 to [`FILE_NAME_BYTES_MAX`] bytes, and only characters that pass [`is_name_char`].
#[must_use]
pub fn is_valid_name(name: &str) -> bool {
    (1..=FILE_NAME_BYTES_MAX).contains(&name.len()) && name.chars().all(is_name_char)
}

/// Whether `text` is printable ASCII without spaces, of at most [`MEDIA_TYPE_BYTES_MAX`] bytes.
#[must_use]
pub fn is_valid_media_type(text: &str) -> bool {
    text.len() <= MEDIA_TYPE_BYTES_MAX && text.bytes().all(|byte| byte.is_ascii_graphic())
}

/// Whether `text` has at most [`WAVEFORM_LEVELS_MAX`] levels. Each is a hexadecimal digit, from `0` for silence to `f` for
/// the loudest part.
#[must_use]
pub fn is_valid_waveform(text: &str) -> bool {
    text.len() <= WAVEFORM_LEVELS_MAX && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Whether a browser may be told this media type. Any other, such as HTML or SVG, could run a script. Browsers
/// show a PDF in a viewer with an origin of its own.
#[must_use]
pub fn is_inline(media_type: &str) -> bool {
    matches!(
        media_type,
        "image/jpeg"
            | "image/png"
            | "image/gif"
            | "image/webp"
            | "video/mp4"
            | "video/webm"
            | "audio/ogg"
            | "audio/mpeg"
            | "audio/mp4"
            | "audio/webm"
            | "audio/wav"
            | "audio/flac"
            | "video/quicktime"
            | "application/pdf"
    )
}

/// Displays a number of bytes in decimal units, such as `999 B` or `2.1 MB`. The format is part of [`FallbackLine`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Size(pub u64);

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 < 1000 {
            return write!(f, "{} B", self.0);
        }
        let mut tenth = 100;
        let mut units = &["kB", "MB", "GB", "TB"][..];
        let tenths = |tenth: u64| self.0.saturating_add(tenth / 2) / tenth;
        while tenths(tenth) >= 10_000 && units.len() > 1 {
            tenth *= 1000;
            units = &units[1..];
        }
        write!(f, "{}.{} {}", tenths(tenth) / 10, tenths(tenth) % 10, units[0])
    }
}

/// Displays the name and size of an attachment for clients without files, such as `[file: plan.pdf, 2.1 MB]`.
///
/// The text of a message begins with one such line for each attachment. Clients with files recognise them by comparison,
/// so the format never changes.
#[derive(Clone, Copy)]
pub struct FallbackLine<'a>(pub &'a str, pub u64);

impl fmt::Display for FallbackLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[file: {}, {}]", self.0, Size(self.1))
    }
}

/// The text of a message with these attachments: their lines, and then the caption if there is one.
#[cfg(feature = "alloc")]
pub fn with_fallback<'a>(lines: impl IntoIterator<Item = FallbackLine<'a>>, caption: &str) -> alloc::string::String {
    let lines = lines.into_iter().map(|line| alloc::format!("{line}"));
    lines.chain((!caption.is_empty()).then(|| caption.into())).collect::<alloc::vec::Vec<_>>().join("\n")
}

/// The inverse of [`with_fallback`]. A line that a client without files has edited is a part of the caption.
#[cfg(feature = "alloc")]
pub fn caption<'a, 't>(lines: impl IntoIterator<Item = FallbackLine<'a>>, text: &'t str) -> &'t str {
    lines.into_iter().fold(text, |text, line| match text.strip_prefix(&alloc::format!("{line}")) {
        Some(rest) => rest.trim_prefix('\n'),
        None => text,
    })
}

#[cfg(all(test, feature = "std"))]
mod tests {
    use std::string::ToString;

    use super::*;

    #[test]
    fn sizes_round_into_the_next_unit() {
        let sizes = [999, 1000, 999_949, 999_950, 2_149_999, 1 << 30, u64::MAX].map(|size| Size(size).to_string());
        assert_eq!(sizes, ["999 B", "1.0 kB", "999.9 kB", "1.0 MB", "2.1 MB", "1.1 GB", "18446744.0 TB"]);
    }

    #[test]
    fn caption_is_the_text_without_its_fallback_lines() {
        let lines = [FallbackLine("a.txt", 5), FallbackLine("要求.pdf", 2_100_000)];
        assert_eq!(with_fallback(lines, "look"), "[file: a.txt, 5 B]\n[file: 要求.pdf, 2.1 MB]\nlook");
        for written in ["", "look", "\nlook", "[file: a.txt, 5 B]"] {
            assert_eq!(caption(lines, &with_fallback(lines, written)), written);
        }
        assert_eq!(caption(lines, "edited elsewhere"), "edited elsewhere");
    }

    #[test]
    fn names_have_no_separators_or_controls() {
        assert!(["要求.txt", "a\"b;.txt", ".profile", &"x".repeat(255)].into_iter().all(is_valid_name));
        assert!(!["", "../a", "a\\b", "a\nb", "gpj.\u{202e}exe", &"x".repeat(256)].into_iter().any(is_valid_name));
    }
}
