//! Distinguishes a retry from a different write that reuses the sequence number.
//!
//! A device that starts from an old copy of its data may reuse a number. The cached outcome would then acknowledge a
//! message that was never stored. The write is compared with the state, so a first attempt costs nothing, and no digest
//! outlives a deleted text. If the state is inconclusive, the write counts as a retry.

use wire::replication::command::{Addressee, Chat, Command, Outcome};

use crate::features::names::owner_of;
use crate::state::Rows;

/// Whether `command` is certainly not the write that had the outcome `kept`.
pub(crate) fn is_different_write<R: Rows>(rows: &R, command: &Command<'_>, kept: &Outcome) -> Result<bool, R::Error> {
    Ok(match (command, kept) {
        // A refusal acknowledges nothing, and these two commands stand in for any write.
        (_, Outcome::Refused(_)) | (Command::Void | Command::ClearView { conversation: 0, .. }, _) => false,
        (Command::Send { text, .. } | Command::SendTo { text, .. } | Command::SendToAccount { text, .. }, _) => {
            let &Outcome::Sent { conversation, id, .. } = kept else { return Ok(true) };
            rows.has_other_text(id, text)? || has_different_recipient(rows, command, conversation)?
        }
        (Command::DeleteMessages { user, chat, numbers }, _) => {
            !matches!(kept, Outcome::Deleted { .. }) || is_any_left(rows, *user, *chat, numbers)?
        }
        _ => matches!(kept, Outcome::Sent { .. } | Outcome::Deleted { .. }),
    })
}

fn has_different_recipient<R: Rows>(rows: &R, send: &Command<'_>, conversation: u64) -> Result<bool, R::Error> {
    let (user, other) = match *send {
        Command::Send { chat: Chat::Id(id), .. } => return Ok(id != conversation),
        Command::SendToAccount { user, to: Addressee::Account(other), .. } => (user, Some(other)),
        // The name of a deleted account has no owner, and may later have a different one.
        _ if has_deleted_member(rows, conversation)? => return Ok(false),
        Command::SendToAccount { user, to: Addressee::Named { name, fold }, .. } => (user, owner_of(rows, name, fold)?),
        Command::SendToAccount { user, to: Addressee::Typed { name, fold, skeleton }, .. } => {
            // A better match may have signed up since the first attempt, so every candidate counts.
            let colliding = rows.users_colliding(name, (fold, skeleton), u64::MAX)?;
            for other in colliding.into_iter().chain(rows.user_named(name)?) {
                if rows.direct(user, other)? == Some(conversation) {
                    return Ok(false);
                }
            }
            return Ok(true);
        }
        // A name without its key may be another spelling of the first one.
        _ => return Ok(false),
    };
    other.map_or(Ok(true), |other| Ok(rows.direct(user, other)? != Some(conversation)))
}

fn has_deleted_member<R: Rows>(rows: &R, conversation: u64) -> Result<bool, R::Error> {
    for &member in rows.conversation(conversation)?.iter().flat_map(|found| &found.members) {
        if rows.user(member)?.is_none_or(|account| !account.live) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_any_left<R: Rows>(rows: &R, user: u64, chat: Chat<'_>, numbers: &[u64]) -> Result<bool, R::Error> {
    let Chat::Id(conversation) = chat else { return Ok(false) };
    for &number in numbers {
        // Only the user's own messages count, so the answer shows nothing of other people's conversations.
        if rows.sender(conversation, number)? == Some(user) {
            return Ok(true);
        }
    }
    Ok(false)
}
