//! Read access to the files of an export, which is untrusted input. The export is a zip archive, a directory, or a
//! single JSON Lines file with a `data` directory beside it. Nothing is extracted to disk.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use node_storage::no_follow;
use zip::ZipArchive;

use super::malformed::{ArchiveError, Malformed};

/// Highest ratio between the unpacked size of all entries and the size of the zip archive. Real exports reach about 20,
/// and a zip bomb made with deflate about 1,000.
const EXPANSION_MAX: u64 = 100;

/// Unpacked size in bytes that is allowed for any zip archive, even if that exceeds [`EXPANSION_MAX`].
const EXPANDED_BYTES_MIN: u64 = 4 << 20;

/// Bytes of memory that the content of any export may take, and how many more for each byte of JSON in a directory. A zip
/// archive gets [`EXPANSION_MAX`] for each of its bytes instead. Real exports need less than their JSON has.
const MEMORY_BYTES_MIN: u64 = 128 << 20;
const MEMORY_PER_JSON_BYTE: u64 = 8;

/// Longest path in a zip archive, in bytes. The report repeats it for each entry that it lists.
const PATH_BYTES_MAX: usize = 1024;

enum Entry {
    /// A file in the zip archive, with its index there.
    Zipped(usize),
    /// The file that the operator has named, which may be a symbolic link.
    Named(PathBuf),
    /// A file that was found below the directory `root`.
    Unpacked { root: PathBuf, relative: PathBuf },
}

pub(super) struct Archive {
    zip: Option<ZipArchive<BufReader<File>>>,
    /// The files of the export, by their paths relative to the folder of the main file.
    entries: BTreeMap<String, Entry>,
    /// Name of the main file, such as `users.json`, by which the export was recognised.
    pub(super) main: String,
    /// Paths of the files that are outside the folder of the main file, and are therefore not imported.
    pub(super) outside: Vec<String>,
    /// Bytes of memory above which the content is too large for an export of this size.
    pub(super) memory_bytes_max: u64,
}

impl Archive {
    /// Opens the export at `path`. `mains` has the names that its main file may have, such as `users.json`, or an
    /// extension such as `.jsonl`. The folder of the least deeply nested match is the root of the export.
    pub(super) fn open(path: &Path, mains: &[&str]) -> Result<Archive, Malformed> {
        let mut zip = None;
        let mut entries = BTreeMap::new();
        if path.is_dir() {
            list_directory(path, Path::new(""), &mut entries)?;
        } else if mains == [".jsonl"] && path.extension().is_some_and(|it| it == "jsonl" || it == "json") {
            let name = path.with_extension("jsonl").file_name().unwrap_or_default().to_string_lossy().into_owned();
            entries.insert(name, Entry::Named(path.to_owned()));
            if path.with_file_name("data").symlink_metadata().is_ok_and(|found| found.is_dir()) {
                let parent = path.parent().unwrap_or(Path::new(""));
                list_directory(parent, Path::new("data"), &mut entries)?;
            }
        } else {
            zip = Some(list_zip(path, &mut entries)?);
        }
        // macOS adds these metadata files to directories and to zip archives.
        entries.retain(|name, _| !name.split('/').any(|part| part.starts_with("._") || part == ".DS_Store"));

        let memory_bytes = match zip {
            Some(_) => path.metadata()?.len().saturating_mul(EXPANSION_MAX),
            None => unpacked_json_bytes(&entries).saturating_mul(MEMORY_PER_JSON_BYTE),
        };
        let memory_bytes_max = memory_bytes.saturating_add(MEMORY_BYTES_MIN);

        let main_path = find_main(&entries, mains)?;
        let (folder, main) = main_path.split_at(main_path.rfind('/').map_or(0, |slash| slash + 1));
        let outside = entries.keys().filter(|name| !name.starts_with(folder)).cloned().collect();
        let inside = entries.into_iter().filter_map(|(name, entry)| Some((name.strip_prefix(folder)?.into(), entry)));
        Ok(Archive { zip, entries: inside.collect(), main: main.to_owned(), outside, memory_bytes_max })
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.entries.keys().map(String::as_str)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.entries.contains_key(name)
    }

    /// Opens a file of the export. Reading a zip entry fails if it is damaged, or longer than the archive declares.
    pub(super) fn read(&mut self, name: &str) -> io::Result<Box<dyn Read + '_>> {
        match self.entries.get(name).ok_or(io::ErrorKind::NotFound)? {
            Entry::Named(path) => Ok(Box::new(File::open(path)?)),
            // The listing has refused links, but somebody may have planted one since.
            Entry::Unpacked { root, relative } => Ok(Box::new(no_follow::open_beneath(root, relative)?)),
            &Entry::Zipped(index) => {
                let entry = self.zip.as_mut().expect("only a zip archive has such entries").by_index(index)?;
                Ok(Box::new(Bounded { left: entry.size(), entry }))
            }
        }
    }
}

/// Total size of the JSON files among `entries` that are not in a zip archive.
fn unpacked_json_bytes(entries: &BTreeMap<String, Entry>) -> u64 {
    let json = entries.iter().filter(|(name, _)| name.ends_with(".json") || name.ends_with(".jsonl"));
    let metadata = json.filter_map(|(_, entry)| match entry {
        Entry::Named(path) => path.metadata().ok(),
        Entry::Unpacked { root, relative } => root.join(relative).symlink_metadata().ok(),
        Entry::Zipped(_) => None,
    });
    metadata.map(|found| found.len()).fold(0, u64::saturating_add)
}

/// Returns the path of the least deeply nested file that one of `mains` matches. See [`Archive::open`].
fn find_main(entries: &BTreeMap<String, Entry>, mains: &[&str]) -> Result<String, ArchiveError> {
    let matches = |path: &str, main: &str| {
        let is_extension = main.starts_with('.');
        path.strip_suffix(main).is_some_and(|before| is_extension || before.is_empty() || before.ends_with('/'))
    };
    let depth = |path: &str| path.matches('/').count();

    let found: Vec<&String> = entries.keys().filter(|path| mains.iter().any(|main| matches(path, main))).collect();
    let Some(&first) = found.iter().min_by_key(|path| depth(path)) else {
        return Err(ArchiveError::NoMainFile { main: mains.join(" or ") });
    };
    // One export may have several main files side by side, but only one of each name.
    let is_other_export = |path: &str| {
        let is_beside = Path::new(path).parent() == Path::new(first).parent();
        let is_same_kind = mains.iter().any(|main| matches(path, main) && matches(first, main));
        path != first && depth(path) == depth(first) && (!is_beside || is_same_kind)
    };
    match found.iter().find(|path| is_other_export(path)) {
        Some(&second) => Err(ArchiveError::TwoExports { first: first.clone(), second: second.clone() }),
        None => Ok(first.clone()),
    }
}

/// Reads a zip entry, and fails if the entry yields more bytes than the archive declares.
struct Bounded<R> {
    entry: R,
    left: u64,
}

impl<R: Read> Read for Bounded<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.entry.read(buffer)?;
        let too_long = || io::Error::other("its size is not the declared one, like that of a zip bomb");
        self.left = self.left.checked_sub(count as u64).ok_or_else(too_long)?;
        Ok(count)
    }
}

/// Adds the regular files below `root`/`folder` to `entries`. Symbolic links are refused, because one could turn
/// any file on this machine into an attachment.
fn list_directory(root: &Path, folder: &Path, entries: &mut BTreeMap<String, Entry>) -> Result<(), Malformed> {
    let path = &root.join(folder);
    let failed = |error: io::Error| Malformed::at(path.display(), error);
    for entry in fs::read_dir(path).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let relative = folder.join(entry.file_name());
        let name = relative.display().to_string();
        match entry.file_type().map_err(failed)? {
            _ if entry.file_name() == ".git" => {}
            kind if kind.is_dir() => list_directory(root, &relative, entries)?,
            kind if kind.is_file() => drop(entries.insert(name, Entry::Unpacked { root: root.to_owned(), relative })),
            _ => return Err(Malformed::at(name, ArchiveError::SpecialFile)),
        }
    }
    Ok(())
}

/// Opens a zip archive, and checks the names and declared sizes of all entries.
fn list_zip(path: &Path, entries: &mut BTreeMap<String, Entry>) -> Result<ZipArchive<BufReader<File>>, Malformed> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let mut zip = ZipArchive::new(BufReader::new(file)).map_err(ArchiveError::NotZip)?;
    let mut budget = length.saturating_mul(EXPANSION_MAX).max(EXPANDED_BYTES_MIN);
    for index in 0..zip.len() {
        let entry = zip.by_index_raw(index).map_err(ArchiveError::NotZip)?;
        // Names are read as UTF-8, because exports use it without setting the zip flag for it. Archives made with
        // PowerShell have backslashes in their paths.
        let name = String::from_utf8_lossy(entry.name_raw()).replace('\\', "/");
        if name.len() > PATH_BYTES_MAX {
            return Err(ArchiveError::PathTooLong { bytes_max: PATH_BYTES_MAX }.into());
        }
        if name.starts_with('/') || name.split('/').any(|part| part == "..") || entry.is_symlink() {
            return Err(Malformed::at(name, ArchiveError::PathEscapes));
        }
        budget = budget.checked_sub(entry.size()).ok_or_else(|| Malformed::at(&name, ArchiveError::ZipBomb))?;
        if !entry.is_dir() {
            entries.insert(name, Entry::Zipped(index));
        }
    }
    Ok(zip)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_that_is_planted_after_the_listing_is_not_followed() {
        let temporary = tempfile::tempdir().unwrap();
        let at = |name: &str| temporary.path().join(name);
        for folder in ["export/lab", "server"] {
            fs::create_dir_all(at(folder)).unwrap();
        }
        for file in ["export/users.json", "export/lab/ca.key", "server/ca.key"] {
            fs::write(at(file), file).unwrap();
        }
        let mut archive = Archive::open(&at("export"), &["users.json"]).unwrap();
        assert!(archive.read("lab/ca.key").is_ok());

        fs::remove_dir_all(at("export/lab")).unwrap();
        std::os::unix::fs::symlink(at("server"), at("export/lab")).unwrap();
        assert!(archive.read("lab/ca.key").is_err());
    }
}
