//! Encodes replies and events as frames.

use wire::replication::command::Outcome;
use wire::v2::reply::{Count, Sent};
use wire::v2::request::Nothing;
use wire::v2::{Event, FromNode, Reply};

use super::form::Form;
use super::rejection::Rejection;

/// Converts the outcome of a write into its reply.
///
/// # Errors
/// [`Rejection`] when apply has refused the write.
pub(super) fn of_outcome(outcome: &Outcome) -> Result<Reply<'static>, Rejection> {
    Ok(match *outcome {
        Outcome::Sent { conversation, number, id } | Outcome::Posted { conversation, number, id, .. } => {
            Reply::Sent(Sent { conversation, number, id })
        }
        Outcome::Deleted { count } => Reply::Removed(Count { count: u64::from(count) }),
        Outcome::Refused(ref refusal) => return Err(refusal.into()),
        _ => done(),
    })
}

/// Reply that reports success and holds nothing else.
pub(super) const fn done() -> Reply<'static> {
    Reply::Done(Nothing {})
}

/// Encodes the reply to request `re` as a frame.
pub(super) fn reply(form: Form, re: u64, reply: Reply<'_>) -> Vec<u8> {
    form.frame(FromNode::Reply { re, reply: Some(reply) })
}

/// Encodes an event as a frame.
pub(super) fn event(form: Form, event: Event<'_>) -> Vec<u8> {
    form.frame(FromNode::Event(Some(event)))
}
