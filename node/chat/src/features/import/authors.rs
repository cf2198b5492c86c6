//! Imports who has chosen a room's name, topic and picture, so that blocks go on hiding them.

use serde::{Deserialize, Serialize};

use super::{Importer, Step};
use crate::room::{Authors, EarlierName, Naming, Room};
use crate::rule::{change_number, name_is_bounded};
use crate::state::{Change, State};

/// The [`Authors`] of a room, as numbers of people, or 0 where they are not known.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomAuthors<'a> {
    /// Number of the room.
    pub conversation: u64,
    /// Who has chosen its name.
    pub name: u64,
    /// Who has set its topic.
    pub topic: u64,
    /// Who has set its picture.
    pub picture: u64,
    /// See [`Authors::earlier`]. It is empty if the room was never renamed.
    pub earlier_name: &'a str,
    /// Who has chosen that name.
    pub earlier_name_by: u64,
}

impl RoomAuthors<'_> {
    pub(super) fn validate(&self) -> bool {
        self.earlier_name.is_empty() || name_is_bounded(self.earlier_name)
    }
}

impl<S: State> Importer<'_, S> {
    /// An export does not say whether a block or a name came first. A room's first name counts as older than all blocks,
    /// and a later one as newer.
    pub(super) fn set_authors(&mut self, imported: RoomAuthors<'_>) -> Step<S> {
        let id = self.conversation_id(imported.conversation)?;
        let was = self.room(id)?;
        let mut authors = Authors {
            name: Naming { by: self.user_or_nobody(imported.name)?, changed: 0 },
            earlier: None,
            topic: self.user_or_nobody(imported.topic)?,
            picture: self.user_or_nobody(imported.picture)?,
        };
        let earlier_naming = Naming { by: self.user_or_nobody(imported.earlier_name_by)?, changed: 0 };

        let changed = change_number(self.state);
        if !imported.earlier_name.is_empty() {
            let name = imported.earlier_name.to_owned();
            authors.name.changed = changed;
            authors.earlier = Some(EarlierName { name, naming: earlier_naming, replaced: changed });
        }
        let room = Room { authors, changed, ..Room::clone(&was) };
        self.write(&Change::RoomSet { id, room: &room, touched: Some(changed) })
    }
}
