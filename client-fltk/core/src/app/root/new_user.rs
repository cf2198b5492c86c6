//! The state of a new user between signing up and closing the welcome.

use crate::app::describe::rooms;
use crate::model::Model;

/// A user who has signed up in this session, and has not closed the welcome.
#[derive(Debug)]
pub(super) struct NewUser {
    /// Ids of the rooms that the invitation names.
    invited_rooms: Vec<u64>,
    /// True once the first sync has ended, which brings the rooms.
    pub(super) has_synced: bool,
    /// The room in which the user is welcomed, if that sync has brought one.
    pub(super) room: Option<u64>,
    /// True once the user has gone somewhere or has begun to type. Opening a room would then redirect their keys.
    pub(super) has_moved_on: bool,
}

impl NewUser {
    pub(super) fn new(invited_rooms: Vec<u64>) -> Self {
        Self { invited_rooms, has_synced: false, room: None, has_moved_on: false }
    }

    /// The first room of the invitation, or else any that the user is in. For a new account that is the default room, so
    /// there is no need to wait for the policy.
    pub(super) fn first_room(&self, model: &Model) -> Option<u64> {
        let mut candidates = self.invited_rooms.iter().chain(model.conversations.keys()).copied();
        candidates.find(|&id| rooms::joined(model, id).is_some())
    }
}
