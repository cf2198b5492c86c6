//! Finds out whether the mentions in the composer will notify anybody.

use std::collections::BTreeMap;

use wire::v2::item::MENTION_ALL;

use super::text::fits_one_message;
use crate::app::base::{Output, Reply, Request};
use crate::app::describe::rooms;
use crate::command::Answer;
use crate::format::MENTION_SIGNS;
use crate::mentions;
use crate::model::{Model, Text};

/// Tracks whether each mentioned user is a member of the room. A result is forgotten when its mention is deleted,
/// because membership can change.
#[derive(Debug, Default)]
pub(super) struct MembershipCheck {
    mentioned: BTreeMap<u64, Membership>,
    /// The first word that looks like a mention but names nobody.
    unreached: Option<Text>,
}

#[derive(Debug, Default)]
struct Membership {
    request: Request,
    is_absent: bool,
}

impl MembershipCheck {
    /// Id of a mentioned user who is not a member of the room, if there is one.
    pub(super) fn absent(&self) -> Option<u64> {
        self.mentioned.iter().find(|(_, membership)| membership.is_absent).map(|(&user, _)| user)
    }

    /// The first word of the text that looks like a mention but names nobody.
    pub(super) fn unreached(&self) -> Option<&str> {
        self.unreached.as_deref()
    }

    /// Finds the mentions in the composer's `text`, and asks the server whether each new person is a member. `chosen`
    /// are the users who were picked from the completion list.
    pub(super) fn follow(&mut self, conversation: u64, text: &str, chosen: &[u64], model: &Model, out: &mut Output) {
        // This runs after every input, and a pasted text may be far longer than a message.
        if !text.contains(MENTION_SIGNS) || !fits_one_message(text) {
            *self = Self::default();
            return;
        }
        let found = mentions::resolve(model, conversation, text, chosen);
        self.unreached = found.unreached.into_iter().next().map(Text::from);

        let users = if rooms::joined(model, conversation).is_some() { found.users } else { Vec::new() };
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
