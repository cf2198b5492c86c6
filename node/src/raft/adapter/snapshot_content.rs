//! Content of a snapshot, which is the state database.

use std::sync::Arc;

use crate::storage::machine::snapshot::{SnapshotFile, StateFileError, StateFiles};

/// The state database, on its way from or to another node.
#[derive(Debug)]
pub enum SnapshotContent {
    /// The state database of this node. It is copied only when the content is needed.
    Live(Arc<StateFiles>),
    /// A received snapshot; see [`crate::storage::machine::snapshot`] for how long its file is kept.
    File(SnapshotFile),
}

impl SnapshotContent {
    /// Returns a file with the content. Blocks; [`SnapshotContent::Live`] takes as long as copying the database.
    ///
    /// # Errors
    /// The snapshot could not be created.
    pub fn into_file(self) -> Result<SnapshotFile, StateFileError> {
        match self {
            SnapshotContent::Live(files) => files.create(),
            SnapshotContent::File(file) => Ok(file),
        }
    }
}
