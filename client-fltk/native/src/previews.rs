//! The previews and avatars that a profile keeps for use without a connection. What is lost is downloaded again, so
//! errors are ignored.

use std::fs::{self, DirEntry};
use std::path::{Path, PathBuf};

use client_core::files::{CACHED_MAX, evicted};
use client_core::model::Delta;

/// A directory with one file for each [`client_core::files::cache_key`].
#[derive(Debug, Clone)]
pub struct Previews(PathBuf);

impl Previews {
    /// The cache of the profile in this directory.
    #[must_use]
    pub fn of_profile(directory: &Path) -> Self {
        Self(directory.join("previews"))
    }

    /// The bytes with this key. They were not fsynced, and may be damaged.
    #[must_use]
    pub fn read(&self, key: &str) -> Option<Vec<u8>> {
        fs::read(self.0.join(key)).ok()
    }

    /// Stores bytes. At [`CACHED_MAX`] files, the oldest tenth goes first.
    pub fn write(&self, key: &str, bytes: &[u8]) {
        let mut all = Vec::from_iter(self.entries());
        if all.len() >= CACHED_MAX {
            all.sort_by_cached_key(|entry| entry.metadata().and_then(|metadata| metadata.modified()).ok());
            all[..CACHED_MAX / 10].iter().for_each(|old| _ = fs::remove_file(old.path()));
        }
        _ = crate::platform::create_private_directory(&self.0);
        _ = fs::write(self.0.join(key), bytes);
    }

    /// Deletes the previews of the messages that these changes remove.
    pub(crate) fn evict(&self, deltas: &[Delta]) {
        let ranges = Vec::from_iter(deltas.iter().filter_map(evicted));
        if !ranges.is_empty() {
            let is_evicted = |entry: &DirEntry| {
                entry.file_name().into_string().is_ok_and(|key| ranges.iter().any(|range| range.contains(&key)))
            };
            self.entries().filter(is_evicted).for_each(|entry| _ = fs::remove_file(entry.path()));
        }
    }

    fn entries(&self) -> impl Iterator<Item = DirEntry> {
        fs::read_dir(&self.0).into_iter().flatten().flatten()
    }
}

#[cfg(test)]
mod tests {
    use client_core::files::cache_key;

    use super::*;

    #[test]
    fn preview_goes_with_its_message_and_with_the_login() {
        let directory = tempfile::tempdir().unwrap();
        let (cache, keys) = (Previews::of_profile(directory.path()), [1, 2, 3].map(|number| cache_key(7, number, 9)));
        keys.iter().for_each(|key| cache.write(key, b"jpeg"));
        for (delta, left) in [
            (Delta::Deleted { conversation: 7, number: 2 }, [true, false, true]),
            (Delta::Cleared { conversation: 7, upto: 1 }, [false, false, true]),
            (Delta::Wipe, [false; 3]),
        ] {
            cache.evict(&[delta]);
            assert_eq!(keys.each_ref().map(|key| cache.read(key).is_some()), left);
        }
    }
}
