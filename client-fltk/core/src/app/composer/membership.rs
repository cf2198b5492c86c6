//! Finds out whether the people whom the composer mentions are in the room.

use std::collections::BTreeMap;

use wire::v2::item::MENTION_ALL;

use crate::app::base::{Output, Reply, Request};
use crate::app::describe::rooms;
use crate::command::Answer;
use crate::mentions;
use crate::model::Model;

/// Mentions are searched after every input, so texts longer than this number of bytes are not checked.
const CHECKED_BYTES_MAX: usize = 2048;

/// Tracks whether each mentioned user is a member of the room. A result is forgotten when its mention is deleted,
/// because membership can change.
#[derive(Debug, Default)]
pub(super) struct MembershipCheck {
    mentioned: BTreeMap<u64, Membership>,
}

#[derive(Debug, Default)]
struct Membership {
    request: Request,
    is_absent: bool,
}

/// Ids of the users whom `text` mentions. Empty if the conversation is not a joined room, or the text is too long to
/// check.
pub(super) fn mentioned(conversation: u64, text: &str, chosen: &[u64], model: &Model) -> Vec<u64> {
    let is_checked = rooms::joined(model, conversation).is_some() && text.len() <= CHECKED_BYTES_MAX;
    if is_checked { mentions::find(model, conversation, text, chosen) } else { Vec::new() }
}

/// The first word of `text` that looks like a mention but names nobody. `None` also if the text is too long to check.
pub(super) fn unreached(conversation: u64, text: &str, chosen: &[u64], model: &Model) -> Option<String> {
    if text.len() > CHECKED_BYTES_MAX {
        return None;
    }
    mentions::resolve(model, conversation, text, chosen).unreached.into_iter().next()
}

impl MembershipCheck {
    /// Id of a mentioned user who is not a member of the room, if there is one.
    pub(super) fn absent(&self) -> Option<u64> {
        self.mentioned.iter().find(|(_, membership)| membership.is_absent).map(|(&user, _)| user)
    }

    /// Updates the set of mentioned users to `users`, and asks the server whether each new one is a member.
    pub(super) fn follow(&mut self, conversation: u64, users: &[u64], out: &mut Output) {
        self.mentioned.retain(|user, _| users.contains(user));
        for &user in users.iter().filter(|&&user| user != MENTION_ALL) {
            self.mentioned.entry(user).or_insert_with(|| {
                let mut membership = Membership::default();
                membership.request.ask(mentions::membership_check(conversation, user), out);
                membership
            });
        }
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply) {
        for (&user, membership) in &mut self.mentioned {
            if let Some(Ok(Answer::Members { members, .. })) = membership.request.claim(reply) {
                membership.is_absent = members.iter().all(|member| member.person.user != user);
            }
        }
    }
}
