//! Finds out whether the people whom the composer mentions are in the room.

use std::collections::BTreeMap;

use wire::v2::item::MENTION_ALL;
use wire::v2::request;

use crate::app::base::{Output, Reply, Request};
use crate::app::describe::rooms;
use crate::command::{Answer, Command};
use crate::mentions;
use crate::model::Model;

/// Bytes of the longest text whose mentions are checked after every input.
const CHECKED_BYTES_MAX: usize = 2048;

/// What is known about each mentioned user. It lasts only as long as the mention, because people come and go.
#[derive(Debug, Default)]
pub(super) struct MembershipCheck {
    mentioned: BTreeMap<u64, Membership>,
}

#[derive(Debug, Default)]
struct Membership {
    request: Request,
    is_absent: bool,
}

/// The users in `text` whose membership is worth checking.
pub(super) fn mentioned(conversation: u64, text: &str, chosen: &[u64], model: &Model) -> Vec<u64> {
    let is_checked = rooms::joined(model, conversation).is_some() && text.len() <= CHECKED_BYTES_MAX;
    if is_checked { mentions::find(model, conversation, text, chosen) } else { Vec::new() }
}

impl MembershipCheck {
    /// Somebody who is mentioned and not in the room.
    pub(super) fn absent(&self) -> Option<u64> {
        self.mentioned.iter().find(|(_, membership)| membership.is_absent).map(|(&user, _)| user)
    }

    /// Asks about those `users` who are newly mentioned, and forgets those who no longer are.
    pub(super) fn follow(&mut self, conversation: u64, users: &[u64], out: &mut Output) {
        self.mentioned.retain(|user, _| users.contains(user));
        for &user in users.iter().filter(|&&user| user != MENTION_ALL) {
            self.mentioned.entry(user).or_insert_with(|| {
                let next_member = request::Members { conversation, after: user - 1, limit: 1, ..Default::default() };
                let mut membership = Membership::default();
                membership.request.ask(Command::read(wire::v2::Request::Members(next_member)), out);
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
