//! Direct conversations: finding and creating them.

use wire::replication::command::{Outcome, Refusal};

use crate::resolve::free_id;
use crate::rule::{Context, Rejection, RuleResult, bounded, change_number, live};
use crate::state::{Change, Lookup, Rows, State};

pub(crate) fn open_conversation<S: State>(state: &mut S, at: Context, user: u64, other: &str) -> RuleResult<S> {
    let account = live(state, user)?;
    let id = direct_with(state, at, (user, &account.name), other)?;
    let legacy_id = match state.conversation(id)? {
        Some(conversation) => conversation.legacy_id.clone(),
        None => return Err(Rejection::Refused(Refusal::NoSuchConversation)),
    };
    Ok(Outcome::Conversation { id, legacy_id })
}

pub(crate) fn refuse_if_peer_gone<S: State>(
    state: &S,
    conversation: u64,
    user: u64,
) -> Result<(), Rejection<S::Error>> {
    let Some(conversation) = state.conversation(conversation)? else {
        return Err(Rejection::Refused(Refusal::NoSuchConversation));
    };
    // A group goes on when somebody leaves, but a direct conversation needs its other side.
    if let [one, two] = conversation.members[..] {
        let other = if one == user { two } else { one };
        match state.user(other)? {
            Some(peer) if peer.live => {}
            Some(peer) => return Err(Rejection::Refused(Refusal::PeerGone { name: peer.name.clone() })),
            None => return Err(Rejection::Refused(Refusal::NoSuchConversation)),
        }
    }
    Ok(())
}

/// The direct conversation with the user called `other`. It is created if there is none.
pub(crate) fn direct_with<S: State>(
    state: &mut S,
    at: Context,
    one: (u64, &str),
    other: &str,
) -> Result<u64, Rejection<S::Error>> {
    let Some(other_id) = state.user_named(other)? else {
        return Err(Rejection::Refused(Refusal::PeerGone { name: bounded(other)? }));
    };
    direct_between(state, at, one, (other_id, other))
}

/// The direct conversation of two people. It is created if there is none.
pub(crate) fn direct_between<S: State>(
    state: &mut S,
    at: Context,
    one: (u64, &str),
    other: (u64, &str),
) -> Result<u64, Rejection<S::Error>> {
    match state.direct(one.0, other.0)? {
        Some(id) => Ok(id),
        None => Ok(create_direct(state, at, one, other)?),
    }
}

/// Creates the direct conversation of two people, or of one person alone, and returns its id.
pub(crate) fn create_direct<S: State>(
    state: &mut S,
    at: Context,
    one: (u64, &str),
    two: (u64, &str),
) -> Result<u64, S::Error> {
    let legacy_id = free_id(&**state, one.1, two.1)?;
    let pair = [one.0.min(two.0), one.0.max(two.0)];
    let members = if pair[0] == pair[1] { &pair[..1] } else { &pair[..] };
    let id = state.next_ids().conversation;
    let changed = change_number(state, at);
    state.write(&Change::ConversationAdded { id, legacy_id: &legacy_id, members, time_ms: at.time_ms, changed })?;
    Ok(id)
}
