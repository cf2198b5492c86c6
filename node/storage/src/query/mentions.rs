//! Finds whom a text mentions, for webhooks and bots, which do not keep a list of a room's members.

use std::collections::BTreeMap;

use chat_state::features::revisions::may_mention_all;
use chat_state::state::{Lookup as _, Person};
use markup::format::MENTION_SIGNS;
use markup::mentions::{Audience, Candidate, Mentions, is_mentionable};

use super::{QueryError, StateReader};
use crate::tables::rows::{Prepared as _, person_at, sql};

impl StateReader {
    /// Finds the members of a conversation whom `text` would mention if `user` sent it there. A mention of everybody
    /// counts only if the user may make one. Returns `None` if the user is not in the conversation.
    ///
    /// It reads the names of all members, unless the text has none of the [`MENTION_SIGNS`].
    pub fn find_mentions(&self, user: u64, conversation: u64, text: &str) -> Result<Option<Mentions>, QueryError> {
        let room = self.joined(user, conversation)?;
        let is_in_direct = self.conversation(conversation)?.is_some_and(|direct| direct.members.contains(&user));
        if room.is_none() && !is_in_direct {
            return Ok(None);
        }
        if !text.contains(MENTION_SIGNS) {
            return Ok(Some(Mentions::default()));
        }

        // In `room_members`, the roles from 3 up are member, moderator and owner.
        let query = "SELECT id, name, nickname, 1, bot, creator, picture, status FROM users
             WHERE deleted_ms IS NULL AND id IN (
                SELECT user FROM room_members WHERE room = ?1 AND role >= 3
                UNION ALL SELECT user FROM members WHERE conversation = ?1)";
        let members = self.connection.find_all(query, [sql(conversation)], |row| person_at(row, 0))?;
        let includes_all = room.is_some_and(|joined| may_mention_all(&joined.room, joined.own));
        let audience = Audience { chosen: Vec::new(), people: candidates(&members), includes_all };
        Ok(Some(audience.find(text)))
    }
}

/// The names by which members can be mentioned. A display name that two of them share mentions neither.
fn candidates(members: &[Person]) -> Vec<Candidate<'_>> {
    let mut bearers = BTreeMap::<String, usize>::new();
    for member in members {
        *bearers.entry(member.nickname.to_ascii_lowercase()).or_default() += 1;
    }
    let mut candidates = Vec::new();
    for Person { user, username, nickname, .. } in members {
        let is_usable = bearers[&nickname.to_ascii_lowercase()] == 1 && is_mentionable(nickname);
        candidates.push(Candidate { user: *user, username, display_name: is_usable.then_some(nickname) });
    }
    candidates
}
