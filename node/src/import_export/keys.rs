//! The keys by which the import of a later export finds the people, rooms and messages of an earlier one (ADR 68).
//!
//! Clusters store these keys permanently, so the way in which a key is derived must never change.

use std::collections::{BTreeMap, BTreeSet};

use sha2::{Digest as _, Sha256};

/// Distance in microseconds between the [`author_offset_us`] of two authors. It leaves room for a few posts of one
/// author in the same millisecond.
pub(super) const AUTHOR_STEP_US: u64 = 3;

/// Derives the key of a person or room from the ids that it has in Slack or Mattermost.
pub(super) fn key(ids: &[&str]) -> u64 {
    u64::from_be_bytes(*Sha256::digest(ids.join("\0")).first_chunk().expect("a digest has 32 bytes"))
}

/// What is added to the time of a post of Mattermost to make its key. Mattermost has only milliseconds. An offset
/// derived from the author's name gives different keys to most posts of the same millisecond, whatever their order in
/// the file.
pub(super) fn author_offset_us(name: &str) -> u64 {
    u64::from(Sha256::digest(name)[0]) * AUTHOR_STEP_US
}

/// The id of a group chat of Mattermost, from the keys of its members.
pub(super) fn group_chat_id(members: impl Iterator<Item = u64>) -> String {
    let sorted: BTreeSet<u64> = members.collect();
    let keys: Vec<String> = sorted.iter().map(u64::to_string).collect();
    format!("{{{}}}", keys.join(", "))
}

/// A spare key of a user of Mattermost. It is no evidence of who somebody is, because names are reused.
pub(super) fn user_name_key(name: &str) -> u64 {
    key(&["mattermost", "user name", name])
}

/// A spare key of a room from Mattermost. `kind` is as in [`SourceKeys::room_kinds`].
pub(super) fn room_name_key(name: &str, kind: &str) -> u64 {
    key(&["mattermost", "room name", name, kind])
}

/// What identifies a user of Mattermost, whose export has no ids. Each part can change between two exports.
pub(super) struct Identity {
    pub(super) name: String,
    /// The mail address, or an empty string.
    pub(super) mail: String,
    /// The service through which the user logs in, and the id that the user has there. Empty if there is none.
    pub(super) service: String,
    pub(super) id_at_service: String,
}

impl Identity {
    /// The main key that the user had while they were called `name`.
    pub(super) fn key_with_name(&self, name: &str) -> u64 {
        key(&[&self.mail, name])
    }

    pub(super) fn mail_key(&self) -> Option<u64> {
        (!self.mail.is_empty()).then(|| key(&["mattermost", "mail", &self.mail.to_lowercase()]))
    }

    pub(super) fn login_key(&self) -> Option<u64> {
        let is_known = !self.service.is_empty() && !self.id_at_service.is_empty();
        is_known.then(|| key(&["mattermost", "login", &self.service, &self.id_at_service]))
    }
}

/// A further key of a person or room.
#[derive(Clone, Copy)]
pub(super) struct OtherKey {
    /// Number of the person or room in the dataset.
    pub(super) number: u64,
    pub(super) key: u64,
}

/// What a dataset knows about its people and rooms besides their main keys.
#[derive(Default)]
pub(super) struct SourceKeys {
    /// The users of Mattermost, by their number.
    pub(super) identities: BTreeMap<u64, Identity>,
    /// The rooms from Mattermost, by their number, each with the `type` of its channel. That of a group chat is empty.
    pub(super) room_kinds: BTreeMap<u64, String>,
    /// The keys that people and rooms of an Enterprise Grid have in an export of only one of its workspaces.
    pub(super) former_people: Vec<OtherKey>,
    pub(super) former_rooms: Vec<OtherKey>,
    /// The keys that the import stores in addition, so that a later one finds a person or room whose main key has
    /// changed.
    pub(super) spare_people: Vec<OtherKey>,
    pub(super) spare_rooms: Vec<OtherKey>,
}
