//! Direct conversations: finding and creating them.

use serde::{Deserialize, Serialize};
use wire::limits::NAME_CHARS_MAX;
use wire::replication::command::{AdminRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::Code;
use wire::v2::admin::Setting;

use super::blocks::{Contact, require_reach};
use crate::op::{Cost, Invalid, Op};
use crate::resolve::free_id;
use crate::rule::{Context, Rejection, RuleResult, change_number, live, name_is_bounded, require};
use crate::state::{Change, Lookup, Rows, State};

/// Creates the direct conversation with somebody, unless it exists.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenConversation<'a> {
    /// Exact user name of the other member. The user's own name selects their notes.
    pub other: &'a str,
}

impl Op for OpenConversation<'_> {
    fn cost(&self) -> Cost {
        Cost { needs_free_space: true, may_open_conversation: true, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Device { .. })
    }

    fn validate(&self) -> bool {
        name_is_bounded(self.other)
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let Some(other) = state.user_named(self.other)? else {
            return Err(Rejection::Refused(Refusal::PeerGone { name: self.other.to_owned() }));
        };
        // A block hides no earlier messages, so the conversation can still be opened.
        let id = state.direct(at.user, other)?.map_or_else(|| direct_with(state, at, other), Ok)?;
        let conversation = state.conversation(id)?.ok_or(Rejection::Refused(Refusal::NoSuchConversation))?;
        Ok(Outcome::Conversation { id, legacy_id: conversation.legacy_id.clone() })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Checks the name of somebody else in a request, which saves the lookup of an impossible one.
///
/// # Errors
/// [`Invalid`] if it is longer than any account's name.
pub fn check_peer_name(name: &str) -> Result<(), Invalid> {
    if name.len() > 4 * NAME_CHARS_MAX {
        return Err(Invalid::new(Code::NoSuchUser, "the user name is empty or too long"));
    }
    Ok(())
}

/// Refuses a message into a direct conversation whose other member is deleted, blocked or blocking.
pub(crate) fn check_peer<S: State>(state: &S, conversation: u64, user: u64) -> Result<(), Rejection<S::Error>> {
    let Some(conversation) = state.conversation(conversation)? else {
        return Err(Rejection::Refused(Refusal::NoSuchConversation));
    };
    if let [one, two] = conversation.members[..] {
        let other = if one == user { two } else { one };
        match state.user(other)? {
            Some(peer) if peer.live => check_direct(state, user, other)?,
            Some(peer) => return Err(Rejection::Refused(Refusal::PeerGone { name: peer.name.clone() })),
            None => return Err(Rejection::Refused(Refusal::NoSuchConversation)),
        }
    }
    Ok(())
}

/// Id of the direct conversation of `at.user` with the live account `other`. It is created if there is none.
/// It is refused if one of the two has blocked the other.
pub(crate) fn direct_with<S: State>(state: &mut S, at: Context, other: u64) -> Result<u64, Rejection<S::Error>> {
    check_direct(state, at.user, other)?;
    if let Some(id) = state.direct(at.user, other)? {
        return Ok(id);
    }
    let legacy_id = free_id(&**state, &live(state, at.user)?.name, &live(state, other)?.name)?;
    let pair = [at.user.min(other), at.user.max(other)];
    let members = if at.user == other { &pair[..1] } else { &pair[..] };
    let id = state.next_ids().conversation;
    let changed = change_number(state);
    state.write(&Change::ConversationAdded { id, legacy_id: &legacy_id, members, time_ms: at.time_ms, changed })?;
    Ok(id)
}

/// Refuses a direct message between two live accounts if a block or the policy forbids it.
fn check_direct<S: State>(state: &S, user: u64, other: u64) -> Result<(), Rejection<S::Error>> {
    if user != other && state.setting(Setting::DirectMessages)? != 0 {
        // Bots count, because only administrators have their tokens.
        let flags = [live(state, user)?.flags, live(state, other)?.flags];
        require(flags.iter().any(|flags| flags.admin || flags.bot), AdminRefusal::DirectMessages)?;
    }
    require_reach(state, user, other, Contact::Direct)
}
