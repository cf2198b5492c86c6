//! Forwards in the outbox: the copies of messages, and the comment that follows them.

use crate::engine::local::Local;
use crate::model::{Delta, Forwarding, Model, Outgoing, Refusal, Text, Write, WriteState};

/// The copies on which `comment` comments, as far as they are still in the outbox. Any other write has none.
fn copies<'m>(model: &'m Model, comment: &Outgoing) -> impl Iterator<Item = &'m Outgoing> {
    let count = if let Some(Forwarding::Comment { copies }) = comment.write.forwarding() { copies } else { 0 };
    let before = model.outbox.range(comment.key.saturating_sub(count)..comment.key).map(|(_, outgoing)| outgoing);
    before.filter(|outgoing| matches!(outgoing.write.forwarding(), Some(Forwarding::Copy { .. })))
}

/// Whether a write is a comment that has to wait for the outcome of a copy.
pub(super) fn awaits_copies(model: &Model, outgoing: &Outgoing) -> bool {
    copies(model, outgoing).any(Outgoing::is_unanswered)
}

/// The refusal of a copy on which the write with this key comments.
pub(super) fn refusal_of_comment(model: &Model, key: u64) -> Option<Refusal> {
    copies(model, model.outbox.get(&key)?).find_map(|copy| match &copy.state {
        WriteState::Refused(refusal) => Some(refusal.clone()),
        _ => None,
    })
}

/// Erases the text of the write with this key if it is a copy, because its original was deleted.
pub(super) fn erase_copy(local: &mut Local, key: u64) {
    let Some(mut outgoing) = local.model.outbox.get(&key).cloned() else { return };
    if let Write::Send { text, references, .. } = &mut outgoing.write
        && references.forwarded
    {
        *text = Text::default();
        local.change(Delta::Queued(outgoing));
    }
}
