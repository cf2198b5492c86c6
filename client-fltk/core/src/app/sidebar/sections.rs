//! The list without a search: its sections, and the filter for unread conversations.

use super::state::{Listed, SectionHead, SidebarView};
use crate::app::describe::conversations::{has_unread, is_pinned};
use crate::model::Section;

/// Fewest conversations that are divided into sections. A shorter list is read at a glance.
const SECTIONED_MIN: usize = 6;

impl<'a> SidebarView<'a> {
    /// Whether only unread conversations are listed.
    pub fn shows_only_unread(self) -> bool {
        self.sidebar.shows_only_unread
    }

    /// Ids of the conversations that the list shows without a search, from top to bottom.
    pub fn shown_conversations(self) -> Vec<u64> {
        let id = |row| if let Listed::Conversation(id) = row { Some(id) } else { None };
        self.in_sections().into_iter().filter_map(id).collect()
    }

    /// The rows of the list without a search.
    pub(super) fn in_sections(self) -> Vec<Listed<'a>> {
        let model = self.cx.model;
        let mut all = self.conversations();
        if self.shows_only_unread() {
            all.retain(|&id| has_unread(model, id) || self.is_open(id));
        }
        if self.shows_only_unread() || all.len() < SECTIONED_MIN {
            return all.into_iter().map(Listed::Conversation).collect();
        }

        let mut rows = Vec::new();
        for section in Section::ALL {
            let members = Vec::from_iter(all.iter().copied().filter(|&id| self.section_of(id) == section));
            if members.is_empty() {
                continue;
            }
            let is_folded = model.is_folded(section);
            rows.push(Listed::Section(SectionHead { section, is_folded, count: members.len() }));
            rows.extend(
                members.into_iter().filter(|&id| !is_folded || self.needs_attention(id)).map(Listed::Conversation),
            );
        }
        rows
    }

    fn section_of(self, id: u64) -> Section {
        match self.cx.model.room(id) {
            _ if is_pinned(self.cx.model, id) => Section::Favourites,
            Some(_) => Section::Rooms,
            None => Section::People,
        }
    }

    fn is_open(self, id: u64) -> bool {
        self.composers.get(id).is_some_and(|composer| composer.is_shown())
    }

    /// Whether a folded section still lists a conversation. Folding must not hide news.
    fn needs_attention(self, id: u64) -> bool {
        let model = self.cx.model;
        self.is_open(id) || model.mention_count(id) > 0 || (has_unread(model, id) && !self.is_muted(id))
    }
}
