//! Format version of the data directory.
//!
//! The key `format` in `node.json` covers every file that has no version of its own, which is all but the databases.
//! A node that has not been admitted yet has it in `joining.json`. A release that changes one of these files must raise
//! the number before it writes that file.

use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// The format that this release writes. Releases 0.1.0 and 0.2.0 wrote the same files, without the key.
const FORMAT: u32 = 1;

/// A newer release has written the data directory.
#[derive(Debug, thiserror::Error)]
#[error("{path} has format {found}, this release knows up to {FORMAT}: start it with a newer release")]
pub struct NewerFormat {
    path: PathBuf,
    found: u32,
}

/// A JSON object with the key `format` in front.
#[derive(Serialize)]
pub(super) struct Versioned<'c, T> {
    format: u32,
    #[serde(flatten)]
    content: &'c T,
}

impl<'c, T> Versioned<'c, T> {
    pub(super) fn new(content: &'c T) -> Self {
        Self { format: FORMAT, content }
    }
}

/// Refuses a [`Versioned`] file of a newer release. One that is unreadable or damaged is left to the code that uses it.
pub(super) fn refuse_newer(path: PathBuf) -> Result<(), NewerFormat> {
    match format_of(&path) {
        Some(found) if found > FORMAT => Err(NewerFormat { path, found }),
        _ => Ok(()),
    }
}

fn format_of(path: &Path) -> Option<u32> {
    /// A newer release may have changed every other key.
    #[derive(Deserialize)]
    struct Header {
        format: u32,
    }

    let header: Header = serde_json::from_slice(&fs::read(path).ok()?).ok()?;
    Some(header.format)
}
