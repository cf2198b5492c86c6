//! The attached files on the servers' disks, as the simulator sees them from outside.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use sim_os::Machine;

const FILES: &str = "/data/files";

/// Path of the complete copy of a file on a machine.
pub(crate) fn copy_of(machine: Machine, id: u64) -> Option<PathBuf> {
    machine.files_below(Path::new(FILES)).into_iter().find(|path| path.ends_with(id.to_string()))
}

/// Whether a machine has a complete copy with these bytes.
pub(crate) fn has(machine: Machine, id: u64, content: &[u8]) -> bool {
    copy_of(machine, id).and_then(|path| machine.with_bytes(&path, |bytes| bytes.starts_with(content))) == Some(true)
}

/// Ids of all copies on a machine, also partial and damaged ones.
pub(crate) fn ids(machine: Machine) -> BTreeSet<u64> {
    let paths = machine.files_below(Path::new(FILES));
    paths.iter().filter_map(|path| path.file_stem()?.to_str()?.parse().ok()).collect()
}
