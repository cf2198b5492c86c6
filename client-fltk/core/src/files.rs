//! What every client needs to transfer a file: where to, and under which name.

use std::fmt;

use serde::{Deserialize, Serialize};
use wire::limits::FILE_NAME_BYTES_MAX;
use wire::v2::file::is_name_char;

use crate::link::Pin;

/// Pixels of the largest picture that is decoded, enough for a camera with "50 megapixels". A larger one is only a file,
/// because 49 kB of PNG can take 1.6 GB.
pub const PICTURE_PIXELS_MAX: u64 = 51_000_000;

/// Bytes of the largest file that is treated as a picture.
pub const PICTURE_BYTES_MAX: u64 = 64 << 20;

/// Pixels on the longer side of a preview that this client makes.
pub const PREVIEW_SIDE: u32 = 640;

/// Pixels of the largest preview that is decoded. Previews are shown without being asked for.
pub const PREVIEW_PIXELS_MAX: u64 = 1 << 20;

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
    /// Destination. The request goes to its URL with `&offset=` added.
    pub to: Location,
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
    with_suffix(if name.is_empty() { "file" } else { name }, &suffix)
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
        assert_eq!(name_to_save("plan.tar.gz", 2), "plan.tar (2).gz");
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
