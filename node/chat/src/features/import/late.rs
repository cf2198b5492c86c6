//! Files and profile pictures that an earlier import lacked, and a later run has found (docs/adr/0068).
//!
//! These items are an import of their own, without people or conversations. They use the ids of the cluster, but reach
//! only what an import has created, and do nothing if that has changed since the command has read it.

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use wire::limits::{ATTACHMENTS_MAX, MESSAGE_TEXT_BYTES_MAX};

use super::{Importer, Step, are_valid_files};
use crate::admin::ImportKey;
use crate::features::profiles;
use crate::file::Attachment;
use crate::room::RoomState;
use crate::rule::change_number;
use crate::state::{Change, Lookup as _, Rows as _, State};

/// Adds files to an imported message.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LateFiles {
    /// Id of the conversation or room.
    pub conversation: u64,
    /// The [key](super::incremental::Post::key) of the message.
    pub key: u64,
    /// [`text_digest`] of the text that the message has without the files.
    pub former_text: [u8; 32],
    /// The new text, which names the files.
    pub text: String,
    /// The files, which follow those that the message has.
    pub files: Vec<Attachment>,
    /// SHA-256 of each blob of `files`.
    pub hashes: Vec<[u8; 32]>,
}

/// Identifies the text of a message in [`LateFiles::former_text`].
pub fn text_digest(text: &str) -> [u8; 32] {
    Sha256::digest(text).into()
}

impl LateFiles {
    pub(super) fn validate(&self) -> bool {
        (1..=MESSAGE_TEXT_BYTES_MAX).contains(&self.text.len()) && are_valid_files(&[&self.files], self.hashes.len())
    }
}

impl<S: State> Importer<'_, S> {
    pub(super) fn attach_late(&mut self, late: &LateFiles) -> Step<S> {
        let &LateFiles { conversation, key, ref text, .. } = late;
        let Some(number) = self.state.imported(ImportKey::Message { conversation, key })? else { return Ok(()) };
        let Some(sender) = self.state.sender(conversation, number)? else { return Ok(()) };

        // The messages of a deleted room or account are removed in steps, so their rows may still be there.
        let is_being_removed = self.state.room(conversation)?.is_some_and(|room| room.state == RoomState::Gone)
            || self.state.user(sender)?.is_none_or(|account| account.flags.erasing);
        let is_unchanged =
            self.state.text(conversation, number)?.is_some_and(|now| text_digest(&now) == late.former_text);
        let mut files = self.state.details(conversation, number, 0)?.references.files;
        if is_being_removed || !is_unchanged || files.len() + late.files.len() > ATTACHMENTS_MAX {
            return Ok(());
        }

        let mut added = late.files.clone();
        self.store_files(&mut added, &late.hashes, sender, self.at.time_ms)?;
        files.append(&mut added);
        let changed = change_number(self.state);
        self.write(&Change::FilesAttached { conversation, number, sender, text, files: &files, changed })
    }

    /// Gives an account the picture that its import lacked, unless its owner has chosen one since.
    pub(super) fn set_late_picture(&mut self, user: u64, jpeg: &[u8]) -> Step<S> {
        if self.state.imported(ImportKey::LacksPicture(user))? != Some(1) {
            return Ok(());
        }
        self.remember(ImportKey::LacksPicture(user), 0)?;
        if self.state.person(user)?.is_some_and(|person| person.picture == 0) {
            profiles::set_profile(self.state, user, Some(jpeg), None)?;
        }
        Ok(())
    }
}
