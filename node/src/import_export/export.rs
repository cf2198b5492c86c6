//! `node export`: the state as JSON Lines.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use node_storage::files::Directory;
use node_storage::free_space::{DataDisk, NoSpace};
use node_storage::no_follow;
use node_storage::query::StateReader;
use node_storage::query::export::{ExportError, Line, MessageLine};

use super::report::{Counts, Exported};

/// Bytes of an attached file that are copied at a time.
const COPY_BYTES: usize = 1 << 20;

/// The free disk space is checked once per this many lines, which take at most a few megabytes.
const LINES_PER_CHECK: u64 = 32;

/// The attached files to which the messages in an export refer.
pub type Attached = Vec<chat_state::file::File>;

/// Writes an export of `state` to `output`. `check_space` is called regularly, and its error stops the export.
///
/// # Errors
/// See [`ExportError`].
pub fn write(
    state: &StateReader,
    output: impl Write,
    check_space: impl Fn() -> Result<(), NoSpace>,
) -> Result<(Exported, Attached), ExportError> {
    let mut output = BufWriter::new(output);
    let mut counts = Counts::default();
    let mut second_factors = Vec::new();
    let mut attached = Vec::new();
    let mut lines = 0_u64;
    state.export(|line| {
        match line {
            Line::Person(person) => {
                counts.people += 1;
                if person.withheld().is_some() {
                    second_factors.push(person.name.clone());
                }
            }
            Line::Room(_) => counts.rooms += 1,
            Line::Direct { .. } => counts.direct_conversations += 1,
            Line::Message(MessageLine { files, .. }) => {
                counts.messages += 1;
                let blobs = files.iter().flat_map(|one| [&one.content].into_iter().chain(&one.preview));
                attached.extend(blobs.filter_map(|blob| blob.file));
            }
            _ => {}
        }
        if lines.is_multiple_of(LINES_PER_CHECK) {
            check_space().map_err(io::Error::other)?;
        }
        lines += 1;
        serde_json::to_writer(&mut output, line)?;
        output.write_all(b"\n")
    })?;
    output.flush()?;
    Ok((Exported { counts, second_factors }, attached))
}

/// Writes an export of `state` to a new file that only its owner can read. After an error there is no such file.
///
/// # Errors
/// See [`ExportError`]. It also fails if the attached files would not fit beside it.
/// An existing file is never replaced, because it may be a key, a database or a backup.
pub fn write_file(state: &StateReader, path: &Path, disk: &DataDisk) -> Result<(Exported, Attached), ExportError> {
    let file = File::options().write(true).create_new(true).mode(0o600).open(path);
    let file = file.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))?;
    let check_wal = disk.watch();
    let written = write(state, &file, || disk.check(path, 1).and(check_wal())).and_then(|(exported, attached)| {
        disk.check(path, attached.iter().map(|file| file.size).sum()).map_err(io::Error::other)?;
        file.sync_all()?;
        Ok((exported, attached))
    });
    if written.is_err() {
        // If the removal fails, the incomplete file normally lacks its last line, so an import rejects it.
        let _ = fs::remove_file(path);
    }
    written
}

/// The directory with the attached files of the export at `path`.
pub fn files_beside(path: &Path) -> PathBuf {
    path.with_added_extension("files")
}

/// Copies attached files into the directory `to`, each under its SHA-256. Returns how many of them `from` lacks.
///
/// # Errors
/// The directory cannot be written, is a symbolic link, or can be changed by other users.
pub fn write_files(attached: &Attached, from: &Directory, to: &Path) -> io::Result<u64> {
    no_follow::make_private_directory(to)?;
    let mut missing = 0;
    for file in attached {
        let path = to.join(HEXLOWER.encode(&file.sha256));
        let part = path.with_extension("part");
        let mut copy = no_follow::create(&part)?;
        for offset in (0..file.size).step_by(COPY_BYTES) {
            copy.write_all(&from.read(file, offset, COPY_BYTES).bytes)?;
        }
        if copy.metadata()?.len() == file.size {
            copy.sync_all()?;
            fs::rename(part, path)?;
        } else {
            fs::remove_file(part)?;
            missing += 1;
        }
    }
    File::open(to)?.sync_all().map(|()| missing)
}
