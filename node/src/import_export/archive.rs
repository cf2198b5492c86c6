//! The files of an export from an untrusted source: a zip archive, a directory, or one file and those beside it. Nothing
//! is extracted to disk.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use zip::ZipArchive;

use super::dataset::Malformed;

/// Most bytes that one byte of the archive may expand to, over all entries. Exports reach about 20, and deflate 1,000.
const EXPANSION_MAX: u64 = 100;

/// Bytes that an archive may expand to, however small it is.
const EXPANDED_BYTES_MIN: u64 = 4 << 20;

enum Entry {
    /// Index in the zip archive.
    Zipped(usize),
    Unpacked(PathBuf),
}

pub(super) struct Archive {
    zip: Option<ZipArchive<BufReader<File>>>,
    /// The files, by their paths below the folder of the main file.
    entries: BTreeMap<String, Entry>,
    /// Name of the file by which the export was recognised.
    pub(super) main: String,
    /// Paths of the files outside its folder.
    pub(super) outside: Vec<String>,
}

impl Archive {
    /// Opens the export at `path`. It begins at the topmost file whose name ends with `main`.
    pub(super) fn open(path: &Path, main: &str) -> Result<Archive, Malformed> {
        let mut zip = None;
        let mut entries = BTreeMap::new();
        if path.is_dir() {
            list_directory(path, "", &mut entries)?;
        } else if main == ".jsonl" && path.extension().is_some_and(|it| it == "jsonl" || it == "json") {
            let name = path.with_extension("jsonl").file_name().unwrap_or_default().to_string_lossy().into_owned();
            entries.insert(name, Entry::Unpacked(path.to_owned()));
            if path.with_file_name("data").symlink_metadata().is_ok_and(|found| found.is_dir()) {
                list_directory(&path.with_file_name("data"), "data/", &mut entries)?;
            }
        } else {
            zip = Some(list_zip(path, &mut entries)?);
        }
        entries.retain(|name, _| !name.split('/').any(|part| part.starts_with("._") || part == ".DS_Store"));

        let is_main = |name: &&String| {
            name.strip_suffix(main).is_some_and(|it| main.starts_with('.') || it.is_empty() || it.ends_with('/'))
        };
        let mut found = Vec::from_iter(entries.keys().filter(is_main).map(|it| (it.matches('/').count(), it.clone())));
        found.sort();
        let (folder, main) = match &found[..] {
            [] => {
                return Err(Malformed(format!(
                    "it has no {main} file. Check --from, and unpack any archive within it"
                )));
            }
            [first, second, ..] if first.0 == second.0 => {
                return Err(Malformed(format!("it has both {} and {}. Import one at a time", first.1, second.1)));
            }
            [(_, first), ..] => first.split_at(first.rfind('/').map_or(0, |at| at + 1)),
        };
        let outside = entries.keys().filter(|name| !name.starts_with(folder)).cloned().collect();
        let inside = entries.into_iter().filter_map(|(name, entry)| Some((name.strip_prefix(folder)?.into(), entry)));
        Ok(Archive { zip, entries: inside.collect(), main: main.to_owned(), outside })
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.entries.keys().map(String::as_str)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.entries.contains_key(name)
    }

    /// Opens a file. Reading fails if it is damaged, or longer than the archive declares.
    pub(super) fn read(&mut self, name: &str) -> io::Result<Box<dyn Read + '_>> {
        match self.entries.get(name).ok_or(io::ErrorKind::NotFound)? {
            Entry::Unpacked(path) => Ok(Box::new(File::open(path)?)),
            &Entry::Zipped(index) => {
                let entry = self.zip.as_mut().expect("only a zip archive has such entries").by_index(index)?;
                Ok(Box::new(Bounded { left: entry.size(), entry }))
            }
        }
    }
}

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

/// Lists regular files. A symbolic link could make a file of this machine an attachment.
fn list_directory(path: &Path, prefix: &str, entries: &mut BTreeMap<String, Entry>) -> Result<(), Malformed> {
    let failed = |error| Malformed::at(path.display(), error);
    for entry in fs::read_dir(path).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let name = format!("{prefix}{}", entry.file_name().display());
        match entry.file_type().map_err(failed)? {
            _ if entry.file_name() == ".git" => {}
            kind if kind.is_dir() => list_directory(&entry.path(), &format!("{name}/"), entries)?,
            kind if kind.is_file() => drop(entries.insert(name, Entry::Unpacked(entry.path()))),
            _ => return Err(Malformed::at(name, "it is a link or a special file")),
        }
    }
    Ok(())
}

/// Opens a zip archive, and checks the names and declared sizes of all entries.
fn list_zip(path: &Path, entries: &mut BTreeMap<String, Entry>) -> Result<ZipArchive<BufReader<File>>, Malformed> {
    let opened = File::open(path).and_then(|file| Ok((file.metadata()?.len(), file)));
    let (length, file) = opened.map_err(|error| Malformed(error.to_string()))?;
    let unreadable = |error| Malformed(format!("it is truncated, or not a zip archive: {error}"));
    let mut zip = ZipArchive::new(BufReader::new(file)).map_err(unreadable)?;
    let mut budget = length.saturating_mul(EXPANSION_MAX).max(EXPANDED_BYTES_MIN);
    for index in 0..zip.len() {
        let entry = zip.by_index_raw(index).map_err(unreadable)?;
        // Exports have UTF-8 names without the flag that says so, and PowerShell writes backslashes.
        let name = String::from_utf8_lossy(entry.name_raw()).replace('\\', "/");
        if name.starts_with('/') || name.split('/').any(|part| part == "..") || entry.is_symlink() {
            return Err(Malformed::at(name, "the path escapes the archive"));
        }
        let reason = "it expands to far more than an export does, like a zip bomb. If you trust it, unpack it first";
        budget = budget.checked_sub(entry.size()).ok_or_else(|| Malformed::at(&name, reason))?;
        if !entry.is_dir() {
            entries.insert(name, Entry::Zipped(index));
        }
    }
    Ok(zip)
}
