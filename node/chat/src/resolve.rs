//! The text ids that legacy clients use for conversations.
//!
//! Such an id is two user names joined by `_`, the one with smaller code points first. The text alone is ambiguous: a
//! name may contain `_` itself, and a deleted name may come back as another account.
//!
//! So each conversation stores its id. The id is made unique by a suffix (`a_b_c~2`) when the conversation is created,
//! and never changes. A text that is not the stored id of one of the user's own conversations is read as two names, one
//! of them the user's.

use serde::{Deserialize, Serialize};

use crate::state::Lookup;

/// A conversation, as a write names it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Chat<'a> {
    /// Id of the conversation.
    Id(u64),
    /// Text id that legacy clients use. It is resolved at apply, so that a write needs no read before it.
    Legacy(&'a str),
}

/// Meaning of a conversation that a user has named.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Resolved {
    /// A conversation that the user is in.
    Existing(u64),
    /// Another person with an account, but without a conversation with the user.
    New {
        /// User id of the other person.
        other: u64,
    },
    /// The other person never had an account, or has deleted it.
    PeerGone {
        /// User name of the other person.
        name: String,
    },
    /// Nothing that the user is part of.
    Unknown,
}

/// The text id that a conversation of these two gets, unless it is taken.
pub fn canonical_id(one: &str, other: &str) -> String {
    // Byte order of UTF-8 is code point order.
    let (first, second) = if one <= other { (one, other) } else { (other, one) };
    format!("{first}_{second}")
}

/// Finds the conversation that `chat` means to `user`, whose user name is `name`.
///
/// # Errors
/// The error of storage when a lookup fails.
pub fn resolve<L: Lookup>(state: &L, user: u64, name: &str, chat: Chat<'_>) -> Result<Resolved, L::Error> {
    let text = match chat {
        Chat::Id(id) => {
            return Ok(if is_member(state, id, user)? { Resolved::Existing(id) } else { Resolved::Unknown });
        }
        Chat::Legacy(text) => text,
    };
    if let Some(id) = state.conversation_by_legacy_id(text)?
        && is_member(state, id, user)?
    {
        return Ok(Resolved::Existing(id));
    }

    // There are at most two readings, with the user's name first or last. An id in canonical order wins over one that
    // fits only if the order is ignored.
    let after = text.strip_prefix(name).and_then(|rest| rest.strip_prefix('_'));
    let before = text.strip_suffix(name).and_then(|rest| rest.strip_suffix('_'));
    let mut others: Vec<&str> = after.into_iter().chain(before).filter(|other| !other.is_empty()).collect();
    others.sort_by_key(|other| canonical_id(name, other) != text);
    for other in &others {
        if let Some(other) = state.user_named(other)? {
            return Ok(match state.direct(user, other)? {
                Some(id) => Resolved::Existing(id),
                None => Resolved::New { other },
            });
        }
    }
    Ok(match others.first() {
        Some(&gone) => Resolved::PeerGone { name: gone.to_owned() },
        None => Resolved::Unknown,
    })
}

/// The text id for a new conversation of these two: the canonical one, or the same with the first free suffix.
///
/// # Errors
/// The error of storage when a lookup fails.
pub fn free_id<L: Lookup>(state: &L, one: &str, other: &str) -> Result<String, L::Error> {
    let wanted = canonical_id(one, other);
    if state.conversation_by_legacy_id(&wanted)?.is_none() {
        return Ok(wanted);
    }
    let mut suffix = 2u64;
    loop {
        let candidate = format!("{wanted}~{suffix}");
        if state.conversation_by_legacy_id(&candidate)?.is_none() {
            return Ok(candidate);
        }
        suffix += 1;
    }
}

/// Whether `user` is in the conversation. False if there is no such conversation.
pub(crate) fn is_member<L: Lookup>(state: &L, conversation: u64, user: u64) -> Result<bool, L::Error> {
    Ok(state.conversation(conversation)?.is_some_and(|conversation| conversation.members.contains(&user)))
}
