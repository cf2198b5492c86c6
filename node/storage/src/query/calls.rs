//! Who may be in a call (docs/adr/0080). Calls write nothing, so these queries apply the rules for a message.

use chat_state::features::blocks::{self, Contact, Decision};
use chat_state::room::RoomState;
use chat_state::state::Lookup as _;
use wire::replication::command::{AdminRefusal, Refusal, RoomRefusal};
use wire::v2::admin::{Setting, allows_calls};
use wire::v2::room::Role;

use super::rooms::Joined;
use super::{QueryError, StateReader};
use crate::tables::rooms;

/// The conversation in which a user may call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallScope {
    /// A direct conversation with the user who has this id.
    Direct(u64),
    /// A room.
    Room,
}

/// Why a user may not send signals in a conversation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CallRefusal {
    /// The policy allows no calls.
    TurnedOff,
    /// The conversation is the user's notes.
    NobodyElse,
    /// A message would be refused too, for this reason.
    AsMessage(Refusal),
}

impl StateReader {
    /// Checks whether `user` may call in a conversation.
    pub fn call_scope(&self, user: u64, conversation: u64) -> Result<Result<CallScope, CallRefusal>, QueryError> {
        if !allows_calls(self.setting(Setting::Calls)?, self.setting(Setting::DirectMessages)?) {
            return Ok(Err(CallRefusal::TurnedOff));
        }
        let (scope, refusal) = match self.conversation(conversation)? {
            Some(direct) if direct.members.contains(&user) => {
                let Some(&other) = direct.members.iter().find(|&&member| member != user) else {
                    return Ok(Err(CallRefusal::NobodyElse));
                };
                (CallScope::Direct(other), self.direct_refusal(user, other)?)
            }
            Some(_) | None => (CallScope::Room, self.room_refusal(user, conversation)?),
        };
        Ok(refusal.map_or(Ok(scope), |refusal| Err(CallRefusal::AsMessage(refusal))))
    }

    /// Whether `user` must have no connection with `other` in a call. `device` is that of `other`, or 0 if it is unknown.
    ///
    /// A device or a member that this node does not know is not excluded. They may be in entries that it lacks, and a node
    /// that lags behind must not end a call.
    pub fn is_excluded_from_call(
        &self,
        user: u64,
        conversation: u64,
        other: u64,
        device: u64,
    ) -> Result<bool, QueryError> {
        let is_logged_out = self.device(device)?.is_some_and(|known| known.user == other && known.revoked);
        let is_locked_out = self.user(other)?.is_some_and(|account| !account.live || account.flags.suspended);
        let has_been_member = rooms::membership(&self.connection, conversation, other)?.is_some();
        let may_not_post = has_been_member && self.room_refusal(other, conversation)?.is_some();
        Ok(is_logged_out || is_locked_out || may_not_post || !self.may_reach(user, other, Contact::Direct)?)
    }

    fn direct_refusal(&self, user: u64, other: u64) -> Result<Option<Refusal>, QueryError> {
        let Some(account) = self.user(other)? else { return Ok(Some(Refusal::NoSuchConversation)) };
        let name = account.name.clone();
        if !account.live {
            return Ok(Some(Refusal::PeerGone { name }));
        }
        Ok(match blocks::decide(self, user, other, Contact::Direct)? {
            Decision::Allowed => None,
            Decision::SenderBlocks => Some(AdminRefusal::Blocking(name).into()),
            Decision::RecipientBlocks => Some(AdminRefusal::BlockedBy(name).into()),
        })
    }

    fn room_refusal(&self, user: u64, room: u64) -> Result<Option<Refusal>, QueryError> {
        Ok(match self.joined(user, room)? {
            None => Some(Refusal::NoSuchConversation),
            Some(Joined { room, .. }) if room.state != RoomState::Live => Some(RoomRefusal::Archived.into()),
            Some(Joined { room, own, .. }) if room.announce && own.role < Role::Moderator => {
                Some(RoomRefusal::AnnouncementsOnly.into())
            }
            Some(_) => None,
        })
    }
}
