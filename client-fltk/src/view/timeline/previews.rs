//! Keeps the user's own pictures on the screen while their message leaves the outbox.
//!
//! A preview is cached under its key in the outbox, and under its file id once it is stored. Without a handover, the
//! picture would be replaced by a placeholder until its preview had been downloaded again.

use client_core::app::chat::{OpenChat, RowId};
use client_core::model::Attachment;

use crate::look::images::Images;

/// The attachments of the unsent messages that were in view at the last update.
#[derive(Default)]
pub(super) struct UnsentPreviews(Vec<Attachment>);

impl UnsentPreviews {
    /// Passes the previews on to those of `rows` that have been stored since the last call.
    pub(super) fn hand_over(&mut self, chat: OpenChat<'_>, rows: impl Iterator<Item = RowId>, images: &mut Images) {
        let previous = std::mem::take(&mut self.0);
        for row_id in rows {
            let attachments = chat.attachments(row_id);
            if matches!(row_id, RowId::Outgoing(_)) {
                self.0.extend_from_slice(attachments);
            } else if !previous.is_empty() && is_own(chat, row_id) {
                for stored in attachments {
                    let unsent = previous.iter().find(|unsent| is_same_file(unsent, stored));
                    if let Some((old, new)) =
                        unsent.and_then(|unsent| unsent.preview.as_ref()).zip(stored.preview.as_ref())
                    {
                        images.share_preview(old.key, new.file);
                    }
                }
            }
        }
    }
}

fn is_own(chat: OpenChat<'_>, row_id: RowId) -> bool {
    chat.shown(row_id).is_some_and(|content| content.body().is_some_and(|body| body.by.is_none()))
}

/// A stored attachment has neither the key nor the digest of its upload, so the name and the sizes have to do.
fn is_same_file(one: &Attachment, other: &Attachment) -> bool {
    let sizes = |attachment: &Attachment| (attachment.content.size, attachment.preview.as_ref().map(|it| it.size));
    one.name == other.name && sizes(one) == sizes(other)
}
