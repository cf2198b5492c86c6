//! Finds the files and profile pictures of a dataset that earlier imports lacked (ADR 68).

mod placeholders;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use chat_state::admin::ImportKey;
use chat_state::features::import::Item;
use chat_state::features::import::incremental::Post;
use chat_state::features::import::late::{LateFiles, text_digest};
use chat_state::file::Attachment;
use chat_state::message::Message;
use chat_state::room::RoomState;
use node_storage::query::{QueryError, StateReader};
use wire::limits::{ATTACHMENTS_MAX, MESSAGE_TEXT_BYTES_MAX};
use wire::v2::file::{FallbackLine, caption, with_fallback};

pub(super) use self::placeholders::{Nameless, named_placeholder};
use super::attachments::with_hashes;
use super::compare::{conversation_id, user_id};
use super::dataset::Dataset;
use super::report::Added;

/// What a dataset can add to the messages and accounts of earlier imports.
#[derive(Default)]
pub(super) struct Late<'d> {
    pub(super) items: Vec<Item<'d>>,
    pub(super) added: Added,
    /// Names of the files that are not attached, because their senders have taken them out of their messages.
    pub(super) withdrawn: Vec<String>,
}

impl<'d> Late<'d> {
    pub(super) fn find(data: &'d Dataset, state: &StateReader) -> Result<Late<'d>, QueryError> {
        let mut late = Late::default();
        for item in data.timeline(0) {
            if let Item::Post(post) = item
                && !post.hashes.is_empty()
                && let Some(stored) = stored_message(data, state, &post)?
            {
                late.complete(&stored, &post);
            }
        }
        for (&person, profile) in data.profiles.iter().filter(|(_, profile)| !profile.jpeg.is_empty()) {
            if let Some(user) = user_id(data, person, state, None)?
                && state.imported(ImportKey::LacksPicture(user))? == Some(1)
                && state.person(user)?.is_some_and(|account| account.live && account.picture == 0)
            {
                late.items.push(Item::LatePicture { user, jpeg: &profile.jpeg });
                late.added.pictures += 1;
            }
        }
        Ok(late)
    }

    /// Ids of the conversations in which a message gets files.
    pub(super) fn conversations(&self) -> BTreeSet<u64> {
        let conversation =
            |item: &Item<'_>| if let Item::LateFiles(late) = item { Some(late.conversation) } else { None };
        self.items.iter().filter_map(conversation).collect()
    }

    /// Adds an item with those files of `post` that its `stored` message lacks, if there are any.
    fn complete(&mut self, stored: &Message, post: &Post<'_>) {
        let present = &stored.details.references.files;
        let is_edited_here = ![0, post.message.details.edited_ms].contains(&stored.details.edited_ms);
        let mut lines: Vec<String> =
            caption(present.iter().map(fallback_line), &stored.text).split('\n').map(str::to_owned).collect();

        // A message may have several files of one name.
        let mut unmatched: Vec<&Attachment> = present.iter().collect();
        let mut files = Vec::new();
        let mut hashes = Vec::new();
        for (file, of_file) in with_hashes(&post.message.details.references.files, &post.hashes) {
            let is_same = |other: &&Attachment| other.name == file.name && other.content.size == file.content.size;
            if let Some(index) = unmatched.iter().position(is_same) {
                unmatched.swap_remove(index);
                continue;
            }
            if present.len() + files.len() == ATTACHMENTS_MAX {
                break;
            }
            // A long message was cut with its placeholders, so their absence alone is no reason to leave a file out.
            if !placeholders::remove(&mut lines, &file.name) {
                if present.iter().any(|other| other.name == file.name) {
                    continue;
                }
                if is_edited_here {
                    self.withdrawn.push(file.name.clone());
                    continue;
                }
            }
            files.push(file.clone());
            hashes.extend_from_slice(of_file);
        }
        if files.is_empty() {
            return;
        }

        let mut text = with_fallback(present.iter().chain(&files).map(fallback_line), lines.join("\n").trim_end());
        text.truncate(text.floor_char_boundary(MESSAGE_TEXT_BYTES_MAX));
        self.added.files += files.len() as u64;
        let former_text = text_digest(&stored.text);
        let conversation = stored.conversation;
        self.items.push(Item::LateFiles(LateFiles { conversation, key: post.key, former_text, text, files, hashes }));
    }
}

fn fallback_line(file: &Attachment) -> FallbackLine<'_> {
    FallbackLine(&file.name, file.content.size)
}

/// The message that an earlier import has made of `post`, unless it was deleted since.
fn stored_message(data: &Dataset, state: &StateReader, post: &Post<'_>) -> Result<Option<Message>, QueryError> {
    if let Some(&key) = data.room_keys.get(&post.message.conversation)
        && state.imported_room(key)?.is_some_and(|(_, room)| room.state == RoomState::Gone)
    {
        return Ok(None);
    }
    let Some(conversation) = conversation_id(data, post.message.conversation, state)? else { return Ok(None) };
    // The key is only a time, which somebody else's message may have had in the earlier export.
    let sender = user_id(data, post.message.sender, state, None)?;
    Ok(state.imported_message(conversation, post.key)?.filter(|message| Some(message.sender) == sender))
}
