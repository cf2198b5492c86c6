//! The sections of the list of conversations, and which of them the user has folded on this device.

use serde::{Deserialize, Serialize};

use super::{Model, Record};

/// Table with a row for each folded [`Section`]. It is stored like the synced tables, but never leaves the device.
pub(super) const FOLDED: &str = "local_folded_sections";

/// A section of the list. The numbers are keys on disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Section {
    /// The conversations that the user has pinned.
    Favourites = 1,
    /// The other rooms and groups.
    Rooms = 2,
    /// The other direct conversations.
    People = 3,
}

impl Section {
    /// All sections, from top to bottom.
    pub const ALL: [Self; 3] = [Self::Favourites, Self::Rooms, Self::People];

    /// The local record that folds or unfolds the section.
    #[must_use]
    pub fn record(self, is_folded: bool) -> Record {
        Record { table: FOLDED.to_owned(), key: self as u64, value: is_folded.into() }
    }
}

impl Model {
    /// Whether the user has folded a section on this device.
    #[must_use]
    pub fn is_folded(&self, section: Section) -> bool {
        self.records.get(FOLDED, section as u64) != 0
    }
}
