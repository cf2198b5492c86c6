//! `node export`: the state as JSON Lines.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use super::report::Counts;
use crate::storage::query::StateReader;
use crate::storage::query::transfer::{ExportError, Line};

/// Writes an export of `state` to `output`.
///
/// # Errors
/// See [`ExportError`].
pub fn write(state: &StateReader, output: impl Write) -> Result<Counts, ExportError> {
    let (mut output, mut counts) = (BufWriter::new(output), Counts::default());
    state.export(|line| {
        match line {
            Line::Person(_) => counts.people += 1,
            Line::Room(_) => counts.rooms += 1,
            Line::Direct { .. } => counts.direct_conversations += 1,
            Line::Message { .. } => counts.messages += 1,
            _ => {}
        }
        serde_json::to_writer(&mut output, line)?;
        output.write_all(b"\n")
    })?;
    output.flush()?;
    Ok(counts)
}

/// Writes an export of `state` to a new file that only its owner can read. After an error there is no such file.
///
/// # Errors
/// See [`ExportError`]. An existing file is never replaced, because it may be a key, a database or a backup.
pub fn write_file(state: &StateReader, path: &Path) -> Result<Counts, ExportError> {
    let file = File::options().write(true).create_new(true).mode(0o600).open(path);
    let file = file.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))?;
    let written = write(state, &file).and_then(|counts| Ok(file.sync_all().map(|()| counts)?));
    if written.is_err() {
        // A file that stays lacks its last line, so an import rejects it.
        let _ = fs::remove_file(path);
    }
    written
}
