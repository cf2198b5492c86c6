//! The pictures that the conversation and the panel show, and the viewer for them.

use std::collections::BTreeSet;

use crate::app::base::{Action, FileAction};
use crate::app::chat::{OpenChat, RowId};
use crate::app::context::Context;
use crate::app::files::{self, Card, id_of, preview_of, thumbnail_of};
use crate::app::panel::Panel;
use crate::files::cache_key;
use crate::model::{Attachment, Blob};

/// Most previews that are loaded for a list on the panel. A fixed limit is needed because the panel does not report
/// which rows are visible.
const PANEL_PREVIEWS_MAX: usize = 200;

/// The pictures of the open conversation that are in memory, and those on the panel.
#[derive(Debug, Clone, Copy)]
pub struct Gallery<'a> {
    pub(super) chat: Option<OpenChat<'a>>,
    pub(super) panel: &'a Panel,
    /// Content id of the picture in the viewer.
    pub(super) viewed: Option<u64>,
    pub(super) cx: Context<'a>,
}

/// An attachment, and the row of the timeline that shows it. The row is `None` for an attachment on the panel or in the
/// composer.
type Shown<'a> = (Option<RowId>, &'a Attachment);

impl<'a> Gallery<'a> {
    fn in_row(self, row_id: RowId) -> &'a [Attachment] {
        self.chat.map_or(&[], |chat| chat.attachments(row_id))
    }

    fn in_rows(self, rows: impl Iterator<Item = RowId>) -> impl Iterator<Item = Shown<'a>> {
        rows.flat_map(move |row_id| self.in_row(row_id).iter().map(move |file| (Some(row_id), file)))
    }

    fn on_panel(self) -> impl Iterator<Item = &'a Attachment> {
        self.panel.attachments(self.cx.model).into_iter().filter(|file| preview_of(file).is_some())
    }

    fn pictures(self) -> impl Iterator<Item = Shown<'a>> {
        let model = self.cx.model;
        let rows = self.chat.and_then(|chat| model.conversations.get(&chat.id())).into_iter().flat_map(move |found| {
            let thread = self.chat.map(|open| open.chat).filter(|chat| chat.thread().is_some());
            let numbers = found.messages.keys().copied();
            let stored = numbers.filter(move |&number| thread.is_none_or(|chat| chat.is_in_thread(number)));
            let outgoing = model.outgoing(found.id).map(|outgoing| RowId::Outgoing(outgoing.key));
            stored.map(RowId::Message).chain(outgoing)
        });
        let in_timeline = self.in_rows(rows).filter(|(_, file)| preview_of(file).is_some());
        self.on_panel().map(|file| (None, file)).chain(in_timeline)
    }

    fn find_viewed(self) -> Option<Shown<'a>> {
        let id = self.viewed?;
        self.pictures().find(|(_, file)| id_of(&file.content) == id)
    }

    pub(super) fn viewed_content(self) -> Option<&'a Blob> {
        self.find_viewed().map(|(_, file)| &file.content)
    }

    /// The picture in the viewer, if that is open.
    pub fn viewed(self) -> Option<Card> {
        let (row_id, file) = self.find_viewed()?;
        let group = row_id.map_or(&[][..], |row_id| self.in_row(row_id));
        Some(self.cx.cards().viewed(file, group, row_id.and_then(RowId::outbox_key)))
    }

    /// The action that jumps to the message of the picture in the viewer, if that was opened from a list.
    pub fn show_in_conversation(self) -> Option<Action> {
        self.panel.message_with(self.viewed?).map(Action::from)
    }

    /// The action that shows the next or the previous picture in the viewer; `None` if there is none.
    pub fn neighbour(self, is_next: bool) -> Option<Action> {
        let (viewed_row, viewed) = self.find_viewed()?;
        let beside = self.pictures().filter(|(row_id, _)| row_id.is_some() == viewed_row.is_some());
        let mut seen = BTreeSet::new();
        let ids = Vec::from_iter(beside.map(|(_, file)| id_of(&file.content)).filter(|&id| seen.insert(id)));
        let index = ids.iter().position(|&id| id == id_of(&viewed.content))?;
        let neighbour = ids.get(index.checked_add_signed(if is_next { 1 } else { -1 })?)?;
        Some(FileAction::View(*neighbour).into())
    }

    /// Returns the inputs that download missing previews for the panel, the composer and the timeline's `rows`, limited
    /// to the number of downloads that may start now.
    ///
    /// `is_cached` is called for every preview that is needed, so that the program can also use it to mark cache
    /// entries as in use.
    pub fn missing_previews(
        self,
        rows: impl Iterator<Item = RowId>,
        is_cached: impl Fn(u64) -> bool,
    ) -> Vec<files::Input> {
        let staged = self.chat.into_iter().flat_map(|chat| chat.composer.previewed());
        let outside_timeline = self.on_panel().take(PANEL_PREVIEWS_MAX).chain(staged).map(|file| (None, file));
        let mut missing = Vec::new();
        for (row_id, file) in outside_timeline.chain(self.in_rows(rows)) {
            let Some(preview) = thumbnail_of(file) else { continue };
            if !is_cached(id_of(preview)) && !self.cx.downloads.has_preview(id_of(preview)) {
                let message = self.chat.zip(row_id.and_then(RowId::number));
                let key = message.map(|(chat, number)| cache_key(chat.id(), number, preview.file));
                missing.push(files::Input::NeedPreview(preview.clone(), key));
            }
        }
        missing.truncate(self.cx.downloads.preview_capacity());
        missing
    }
}
