//! Who may be in a call (docs/adr/0080). Calls write nothing, so these queries apply the rules for a message.

use chat_state::features::blocks::{self, Contact, Decision};
use chat_state::room::RoomState;
use chat_state::state::Lookup as _;
use sha2::{Digest, Sha256};
use wire::replication::command::{AdminRefusal, Refusal, RoomRefusal};
use wire::v2::admin::{Setting, allows_calls};
use wire::v2::room::Role;

use super::devices::DeviceInfo;
use super::rooms::Joined;
use super::{QueryError, StateReader};
use crate::tables::rooms;

/// Id and alias of the device of a login without a majority, which has none.
const NO_DEVICE: u64 = 0;

/// The number by which other people in a call know a device. Its id is a secret, because it gets a login past the pause
/// after wrong directory passwords (docs/adr/0070).
///
/// An alias only has to tell one user's few dozen devices apart, so it keeps 24 bits of a digest. A longer one would give
/// the id away to somebody who hashes all 2^53 of them. This one leaves 2^29 candidates.
pub fn device_alias(device: u64) -> u64 {
    if device == NO_DEVICE {
        return NO_DEVICE;
    }
    let digest = Sha256::new().chain_update(b"samira device alias").chain_update(device.to_be_bytes()).finalize();
    1 + u64::from(u32::from_be_bytes([0, digest[0], digest[1], digest[2]]))
}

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
    /// The account is a bot, which cannot talk and must not make a phone ring.
    Bot,
    /// The conversation is the user's notes.
    NobodyElse,
    /// A message would be refused too, for this reason.
    AsMessage(Refusal),
}

/// Why a user gets no credentials for the TURN relay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RelayRefusal {
    /// The policy allows no calls.
    TurnedOff,
    /// The account is a bot, or is suspended or deleted.
    Account,
}

impl StateReader {
    /// Checks whether `user` may call in a conversation.
    pub fn call_scope(&self, user: u64, conversation: u64) -> Result<Result<CallScope, CallRefusal>, QueryError> {
        if !self.allows_calls()? {
            return Ok(Err(CallRefusal::TurnedOff));
        }
        if self.user(user)?.is_some_and(|account| account.flags.bot) {
            return Ok(Err(CallRefusal::Bot));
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

    /// Whether the device of `user` with this [alias](device_alias) is logged out. The rows of old devices are deleted, so
    /// that includes an unknown one, unless this node is `stale` and may lack it.
    pub fn is_logged_out(&self, user: u64, alias: u64, stale: bool) -> Result<bool, QueryError> {
        let has_alias = |known: &DeviceInfo| device_alias(known.device) == alias;
        if alias == NO_DEVICE || self.devices(user)?.iter().any(has_alias) {
            return Ok(false);
        }
        Ok(!stale || self.revoked_devices(user)?.iter().any(has_alias))
    }

    /// Whether `user` must have no connection with `other` in the call of a conversation.
    ///
    /// Somebody who has never been a member is not excluded. They can have sent a signal only if this node lacks the entry
    /// that has added them.
    pub fn is_excluded_from_call(&self, user: u64, conversation: u64, other: u64) -> Result<bool, QueryError> {
        let is_locked_out = self.user(other)?.is_some_and(|account| !account.live || account.flags.suspended);
        let has_been_member = rooms::membership(&self.connection, conversation, other)?.is_some();
        let may_not_post = has_been_member && self.room_refusal(other, conversation)?.is_some();
        Ok(is_locked_out || may_not_post || !self.may_reach(user, other, Contact::Direct)?)
    }

    /// Checks whether `user` may use the TURN relay, and returns `None` if so.
    pub fn relay_refusal(&self, user: u64) -> Result<Option<RelayRefusal>, QueryError> {
        if !self.allows_calls()? {
            return Ok(Some(RelayRefusal::TurnedOff));
        }
        Ok(match self.user(user)? {
            Some(account) if account.live && !account.flags.suspended && !account.flags.bot => None,
            Some(_) | None => Some(RelayRefusal::Account),
        })
    }

    fn allows_calls(&self) -> Result<bool, QueryError> {
        Ok(allows_calls(self.setting(Setting::Calls)?, self.setting(Setting::DirectMessages)?))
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
