//! `node export`: the state as JSON Lines, and the attached files in a directory beside it.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use data_encoding::HEXLOWER;
use node_base::program::NODE;
use node_consensus::cluster::export::identity;
use node_consensus::files::census::counted;
use node_storage::files::Directory;
use node_storage::free_space::{DataDisk, NoSpace};
use node_storage::no_follow;
use node_storage::query::export::{ExportError, Line};
use node_storage::query::{QueryError, StateReader};

use super::report::{Counts, Exported};
use crate::operator::admin;
use crate::os::terminal;

/// Bytes of an attached file that are copied at a time.
const COPY_BYTES: usize = 1 << 20;

/// The free disk space is checked once per this many lines, which take at most a few megabytes.
const LINES_PER_CHECK: u64 = 32;

/// How often the free disk space is checked while a pipe is written.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

/// What to export, and where to.
#[derive(Debug, Clone, Copy)]
pub struct Options<'a> {
    /// The new file to write; `None` for standard output.
    pub file: Option<&'a Path>,
    /// Whether the operator has asked to leave the attached files out.
    pub without_files: bool,
}

/// Reasons why `node export` has failed.
#[derive(Debug, thiserror::Error)]
pub enum Failed {
    /// The export would lack the attached files, and the operator has not asked for that.
    #[error("a pipe cannot hold the attached files. Name a file to export them too, or add --without-files")]
    PipeWithFiles,
    /// The export is written, but lacks this many files.
    #[error("the export lacks {}, which this server does not have: see `{NODE} status`", counted(*.0))]
    FilesMissing(u64),
    /// The lines cannot be read or written.
    #[error(transparent)]
    Lines(#[from] ExportError),
    /// The state cannot be read.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// The attached files cannot be copied.
    #[error("the attached files cannot be exported")]
    Files(#[source] io::Error),
}

/// The stored files to which an export refers, by their SHA-256. Several may have the same bytes.
type Attached = BTreeMap<[u8; 32], Vec<chat_state::file::File>>;

/// Exports the state in the data directory `data`. The caller prints the result, and then calls [`require_complete`].
///
/// # Errors
/// See [`Failed`].
pub fn run(data: &Path, state: &StateReader, options: Options<'_>) -> Result<Exported, Failed> {
    let disk = admin::data_disk(data);
    let exported = match options.file {
        Some(path) => export_to_file(state, &disk, path, options.without_files)?,
        None => export_to_pipe(state, &disk, options.without_files)?,
    };
    if let Some(warning) = exported.warning() {
        terminal::complain(terminal::sanitize(&warning));
    }
    Ok(exported)
}

/// Fails if an export lacks files that the operator has not asked to leave out.
///
/// # Errors
/// [`Failed::FilesMissing`].
pub fn require_complete(exported: &Exported) -> Result<(), Failed> {
    match exported.files_missing {
        0 => Ok(()),
        count => Err(Failed::FilesMissing(count)),
    }
}

fn export_to_pipe(state: &StateReader, disk: &DataDisk, without_files: bool) -> Result<Exported, Failed> {
    // A shell ignores the exit code in front of `| gzip`, so there must be no output that looks complete.
    if !without_files && state.has_attached_files()? {
        return Err(Failed::PipeWithFiles);
    }

    // A thread, because a pipe that nobody reads blocks the export, while the server's WAL grows.
    let check_wal = disk.watch();
    std::thread::spawn(move || {
        while check_wal().inspect_err(|error| terminal::complain(error)).is_ok() {
            std::thread::park_timeout(WATCH_INTERVAL);
        }
        terminal::flush();
        std::process::exit(1);
    });
    let check_wal = disk.watch();
    let (exported, attached) = write(state, io::stdout().lock(), || disk.check_stdout(1).and(check_wal()))?;

    // Somebody may have sent the first file since the check above.
    if !without_files && !attached.is_empty() {
        return Err(Failed::PipeWithFiles);
    }
    Ok(Exported { files_omitted: attached.len() as u64, ..exported })
}

/// An existing file is never replaced, because it may be a key, a database or a backup.
fn export_to_file(state: &StateReader, disk: &DataDisk, path: &Path, without_files: bool) -> Result<Exported, Failed> {
    let file = File::options().write(true).create_new(true).mode(0o600).open(path);
    let file = file.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())));
    let file = file.map_err(ExportError::Write)?;
    let check_wal = disk.watch();
    let written = write(state, &file, || disk.check(path, 1).and(check_wal())).and_then(|(exported, attached)| {
        if !without_files {
            disk.check(path, attached.values().map(|same| same[0].size).sum()).map_err(io::Error::other)?;
        }
        file.sync_all()?;
        Ok((exported, attached))
    });
    // If the removal fails, the incomplete file normally lacks its last line, so an import rejects it.
    let (exported, attached) = written.inspect_err(|_| drop(fs::remove_file(path)))?;
    if without_files || attached.is_empty() {
        return Ok(Exported { files_omitted: attached.len() as u64, ..exported });
    }

    let cluster_id = identity(disk.data()).map_err(|error| Failed::Files(io::Error::other(error)))?.cluster_id;
    let from = Directory::of_node(disk.data(), &cluster_id);
    let uncopied = copy_files(&attached, &from, &files_beside(path)).map_err(Failed::Files)?;
    let mut files_missing = 0;
    for same in &uncopied {
        // A file that was deleted since the snapshot is no loss.
        let rows = same.iter().map(|file| state.file(file.id)).collect::<Result<Vec<_>, _>>()?;
        files_missing += u64::from(rows.iter().any(Option::is_some));
    }
    Ok(Exported { files: (attached.len() - uncopied.len()) as u64, files_missing, ..exported })
}

/// Writes the lines of an export to `output`. `check_space` is called regularly, and its error stops the export.
pub(super) fn write(
    state: &StateReader,
    output: impl Write,
    check_space: impl Fn() -> Result<(), NoSpace>,
) -> Result<(Exported, Attached), ExportError> {
    let mut output = BufWriter::new(output);
    let mut counts = Counts::default();
    let mut second_factors = Vec::new();
    let mut attached = Attached::new();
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
            Line::Message(_) => counts.messages += 1,
            _ => {}
        }
        for file in line.blobs().filter_map(|blob| blob.file) {
            attached.entry(file.sha256).or_default().push(file);
        }
        if lines.is_multiple_of(LINES_PER_CHECK) {
            check_space().map_err(io::Error::other)?;
        }
        lines += 1;
        serde_json::to_writer(&mut output, line)?;
        output.write_all(b"\n")
    })?;
    output.flush()?;
    Ok((Exported { counts, second_factors, ..Exported::default() }, attached))
}

/// The directory with the attached files of the export at `path`.
pub(super) fn files_beside(path: &Path) -> PathBuf {
    path.with_added_extension("files")
}

/// Copies attached files into the directory `to`, each under its SHA-256. Returns those that `from` lacks.
///
/// Fails if the directory cannot be written, is a symbolic link, or can be changed by other users.
fn copy_files<'a>(
    attached: &'a Attached,
    from: &Directory,
    to: &Path,
) -> io::Result<Vec<&'a [chat_state::file::File]>> {
    no_follow::make_private_directory(to)?;
    let mut uncopied = Vec::new();
    'contents: for (sha256, same) in attached {
        for file in same {
            if copy_file(file, from, &to.join(HEXLOWER.encode(sha256)))? {
                continue 'contents;
            }
        }
        uncopied.push(same.as_slice());
    }
    File::open(to)?.sync_all()?;
    Ok(uncopied)
}

/// Copies one file to `path`. Returns `false` and leaves nothing there if `from` has no intact copy.
fn copy_file(file: &chat_state::file::File, from: &Directory, path: &Path) -> io::Result<bool> {
    let part = path.with_extension("part");
    let mut copy = no_follow::create(&part)?;
    for offset in (0..file.size).step_by(COPY_BYTES) {
        copy.write_all(&from.read(file, offset, COPY_BYTES).bytes)?;
    }
    if copy.metadata()?.len() != file.size {
        fs::remove_file(part)?;
        return Ok(false);
    }
    copy.sync_all()?;
    fs::rename(part, path)?;
    Ok(true)
}

/// The final output of an export to the file at `path`.
pub fn text(exported: &Exported, path: &Path) -> String {
    let mut text = format!("Exported {} to {}.", exported.counts, path.display());
    if exported.files > 0 {
        text.push_str(&format!(" The attached files are in {}.", files_beside(path).display()));
    }
    if exported.files_omitted > 0 {
        text.push_str(&format!(" It leaves out {}.", counted(exported.files_omitted)));
    }
    text
}
