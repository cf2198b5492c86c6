//! A zip archive of JSON lists from an untrusted source. Nothing is extracted to disk.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{Read, Seek, SeekFrom};
use std::marker::PhantomData;

use serde::de::{self, DeserializeOwned, Deserializer as _, SeqAccess, Visitor};
use zip::ZipArchive;

use crate::import_export::dataset::Malformed;

/// Largest entry in bytes. The biggest one is `users.json`, with about 2 KiB per person.
const ENTRY_BYTES_MAX: u64 = 128 << 20;

/// Most bytes that one byte of the archive may expand to, over all entries. Exports reach about 20, and deflate 1,000.
const EXPANSION_MAX: u64 = 100;

/// Bytes that an archive may expand to, however small it is.
const EXPANDED_BYTES_MIN: u64 = 4 << 20;

pub(super) struct Archive<R> {
    zip: ZipArchive<R>,
    /// Indexes of the files, by name.
    pub(super) files: BTreeMap<String, usize>,
}

impl<R: Read + Seek> Archive<R> {
    /// Opens an archive, and checks the names and declared sizes of all entries.
    pub(super) fn open(mut input: R) -> Result<Archive<R>, Malformed> {
        let unreadable =
            |error: &dyn fmt::Display| Malformed(format!("it is truncated, or not a zip archive: {error}"));
        let length = input.seek(SeekFrom::End(0)).map_err(|error| unreadable(&error))?;
        let mut zip = ZipArchive::new(input).map_err(|error| unreadable(&error))?;
        let (mut files, mut budget) = (BTreeMap::new(), length.saturating_mul(EXPANSION_MAX).max(EXPANDED_BYTES_MIN));
        for index in 0..zip.len() {
            let entry = zip.by_index_raw(index).map_err(|error| unreadable(&error))?;
            // Exports have UTF-8 names without the flag that says so.
            let name = String::from_utf8_lossy(entry.name_raw()).into_owned();
            if name.starts_with(['/', '\\']) || name.split(['/', '\\']).any(|part| part == "..") || entry.is_symlink() {
                return Err(Malformed::at(name, "the path escapes the archive"));
            }
            if entry.size() > budget.min(ENTRY_BYTES_MAX) {
                return Err(Malformed::at(name, "it expands to far more than an export does, like a zip bomb"));
            }
            budget -= entry.size();
            if !entry.is_dir() {
                files.insert(name, index);
            }
        }
        Ok(Archive { zip, files })
    }

    /// Passes each element of the list in the file `name` to `visit`, one at a time. A missing file is an empty list.
    pub(super) fn for_each<T: DeserializeOwned>(
        &mut self,
        name: &str,
        visit: impl FnMut(T) -> Result<(), String>,
    ) -> Result<(), Malformed> {
        let Some(&index) = self.files.get(name) else { return Ok(()) };
        let entry = self.zip.by_index(index).map_err(|error| Malformed::at(name, error))?;
        let (declared, mut bytes) = (entry.size(), Vec::new());
        entry.take(declared + 1).read_to_end(&mut bytes).map_err(|error| Malformed::at(name, error))?;
        if bytes.len() as u64 != declared {
            return Err(Malformed::at(name, "its size is not the declared one, like that of a zip bomb"));
        }
        let mut json = serde_json::Deserializer::from_slice(&bytes);
        let parsed = json.deserialize_seq(Elements(visit, PhantomData)).and_then(|()| json.end());
        parsed.map_err(|error| Malformed::at(name, error))
    }
}

/// Visits a list without collecting it.
struct Elements<F, T>(F, PhantomData<T>);

impl<'de, T: DeserializeOwned, F: FnMut(T) -> Result<(), String>> Visitor<'de> for Elements<F, T> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut list: A) -> Result<(), A::Error> {
        while let Some(element) = list.next_element()? {
            (self.0)(element).map_err(de::Error::custom)?;
        }
        Ok(())
    }
}
