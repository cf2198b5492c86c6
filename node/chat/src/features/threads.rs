//! Threads. A thread is everything below its first message: the replies to it, the replies to those, and so on.
//!
//! A reply to a reply names that first message, so it stays in the thread whatever is deleted above it.

use std::collections::BTreeMap;

use super::annotations::annotate;
use crate::rule::Context;
use crate::state::{Change, Rows, State};

/// Counts the message that was just added, if it is a reply to the message `reply_to`.
pub(super) fn add_reply<S: State>(
    state: &mut S,
    at: Context,
    (conversation, number): (u64, u64),
    reply_to: u64,
) -> Result<(), S::Error> {
    if reply_to != 0
        && at.has_0_3_rules()
        && let Some(thread) = state.details(conversation, reply_to, 0)?.first_of_thread()
    {
        state.write(&Change::ThreadJoined { conversation, number, thread })?;
        annotate(state, conversation, thread, |first| first.replies += 1)?;
    }
    annotate(state, conversation, reply_to, |original| original.replies += 1)
}

/// Adds the replies to replies that earlier releases have stored to their threads.
pub(crate) fn join_nested_replies<S: State>(state: &mut S) -> Result<(), S::Error> {
    let mut added = BTreeMap::<(u64, u64), u64>::new();
    // A reply comes after its original, which has therefore joined already.
    for [conversation, number, reply_to] in state.nested_replies()? {
        if let Some(thread) = state.details(conversation, reply_to, 0)?.first_of_thread() {
            state.write(&Change::ThreadJoined { conversation, number, thread })?;
            *added.entry((conversation, thread)).or_default() += 1;
        }
    }
    for ((conversation, thread), count) in added {
        annotate(state, conversation, thread, |first| first.replies += count)?;
    }
    Ok(())
}
