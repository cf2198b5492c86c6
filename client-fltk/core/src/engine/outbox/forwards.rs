//! Forwards in the outbox: the copies of messages, and the comment that follows them.

use wire::v2::Code;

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

/// The key and the refusal of the comment whose last copy was the write with the key `cancelled`.
pub(super) fn comment_left_alone(model: &Model, cancelled: u64) -> Option<(u64, Refusal)> {
    let next = model.outbox.range(cancelled..).next()?.1;
    let Some(Forwarding::Comment { copies: count }) = next.write.forwarding() else { return None };
    let is_alone =
        next.state == WriteState::Queued && next.key - cancelled <= count && copies(model, next).next().is_none();
    is_alone.then(|| (next.key, Refusal { code: Code::NoSuchMessage, text: "its forward was cancelled".to_owned() }))
}

/// Erases the text of a refused write if it is a copy. That text is somebody else's, and would outlive its deletion or the
/// logout of this device.
pub(super) fn erase_copy(local: &mut Local, key: u64) {
    let Some(mut outgoing) = local.model.outbox.get(&key).cloned() else { return };
    if let Write::Send { text, references, .. } = &mut outgoing.write
        && references.forwarded
    {
        *text = Text::default();
        local.change(Delta::Queued(outgoing));
    }
}
