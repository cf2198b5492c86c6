//! Messages: sending, deletion and retention.

use wire::limits::{DELETE_INDICES_MAX, EXPIRED_MESSAGES_PER_COMMAND_MAX, MESSAGE_AGE_MS_MIN, MESSAGE_TEXT_BYTES_MAX};
use wire::replication::command::{Addressee, Chat, Outcome, Refusal};

use super::conversations::{create_direct, direct_between, direct_with, refuse_if_peer_gone};
use super::names::account_of;
use crate::resolve::{Resolved, resolve};
use crate::rule::{Context, Rejection, RuleResult, bounded, change_number, live};
use crate::state::{Change, MessageLocation, Rows, State};

pub(crate) fn send<S: State>(state: &mut S, at: Context, user: u64, chat: Chat<'_>, text: &str) -> RuleResult<S> {
    refuse_unless_text(text)?;
    let account = live(state, user)?;
    let conversation = match resolve(&**state, user, &account.name, chat)? {
        Resolved::Existing(id) => {
            refuse_if_peer_gone(state, id, user)?;
            id
        }
        Resolved::New { other } => {
            let other_name = live(state, other)?.name.clone();
            create_direct(state, at, (user, &account.name), (other, &other_name))?
        }
        Resolved::PeerGone { name } => return Err(Rejection::Refused(Refusal::PeerGone { name: bounded(&name)? })),
        Resolved::Unknown => return Err(Rejection::Refused(Refusal::NoSuchConversation)),
    };
    store(state, at, user, conversation, text)
}

pub(crate) fn send_to<S: State>(state: &mut S, at: Context, user: u64, username: &str, text: &str) -> RuleResult<S> {
    refuse_unless_text(text)?;
    let account = live(state, user)?;
    let conversation = direct_with(state, at, (user, &account.name), username)?;
    store(state, at, user, conversation, text)
}

pub(crate) fn send_to_account<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    to: Addressee<'_>,
    text: &str,
) -> RuleResult<S> {
    refuse_unless_text(text)?;
    let account = live(state, user)?;
    let other = account_of(state, to)?;
    let conversation = direct_between(state, at, (user, &account.name), (other.0, &other.1.name))?;
    store(state, at, user, conversation, text)
}

fn refuse_unless_text<E>(text: &str) -> Result<(), Rejection<E>> {
    let fits = !text.is_empty() && text.len() <= MESSAGE_TEXT_BYTES_MAX;
    if fits { Ok(()) } else { Err(Rejection::Refused(Refusal::Malformed)) }
}

/// Stores a message, after all checks have passed.
fn store<S: State>(state: &mut S, at: Context, user: u64, conversation: u64, text: &str) -> RuleResult<S> {
    let number = state.last_number(conversation)? + 1;
    let id = state.next_ids().message;
    state.write(&Change::MessageAdded {
        id,
        conversation,
        number,
        sender: user,
        time_ms: at.time_ms,
        text,
        writer: at.writer,
        seq: at.seq,
    })?;
    Ok(Outcome::Sent { conversation, number, id })
}

pub(crate) fn delete<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    chat: Chat<'_>,
    numbers: &[u64],
) -> RuleResult<S> {
    if numbers.len() > DELETE_INDICES_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    let account = live(state, user)?;
    let Resolved::Existing(conversation) = resolve(&**state, user, &account.name, chat)? else {
        return Err(Rejection::Refused(Refusal::NoSuchConversation));
    };
    let mut wanted = numbers.to_vec();
    wanted.sort_unstable();
    wanted.dedup();
    // All messages are checked before the first is deleted. One that is gone already is no error, because the request
    // is fulfilled.
    let mut live_ones = Vec::with_capacity(wanted.len());
    for number in wanted {
        match state.sender(conversation, number)? {
            None => {}
            Some(sender) if sender == user => live_ones.push(number),
            Some(_) => return Err(Rejection::Refused(Refusal::NotYours)),
        }
    }
    for &number in &live_ones {
        let changed = change_number(state, at);
        state.write(&Change::MessageDeleted { conversation, number, changed })?;
    }
    Ok(Outcome::Deleted { count: live_ones.len() as u32 })
}

/// Retention: deletes messages that are at least `age_ms` old at the time of the entry.
pub(crate) fn delete_old<S: State>(state: &mut S, at: Context, messages: &[u64], age_ms: u64) -> RuleResult<S> {
    if messages.len() > EXPIRED_MESSAGES_PER_COMMAND_MAX || age_ms < MESSAGE_AGE_MS_MIN {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    let mut count = 0;
    for &id in messages {
        let Some(MessageLocation { conversation, number, time_ms }) = state.locate_message(id)? else { continue };
        if time_ms.saturating_add(age_ms) <= at.time_ms {
            let changed = change_number(state, at);
            state.write(&Change::MessageDeleted { conversation, number, changed })?;
            count += 1;
        }
    }
    Ok(Outcome::Deleted { count })
}
