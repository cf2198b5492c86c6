//! Who belongs to the exported organisation, and who may write in a channel.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::import_export::readers::workspace::Standing;
use crate::slack::payload::{items, text_of};

/// The evidence that a team is the exported workspace. Teams are compared by these fields, in this order.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct TeamRank {
    has_primary_owner: bool,
    users: u64,
}

/// What the lists of users say about the exported organisation. They also have people of other organisations, who take
/// part in shared channels.
#[derive(Default)]
pub(super) struct Organisation {
    /// The ids of the exported workspaces and, for an Enterprise Grid, of the organisation.
    own_ids: BTreeSet<String>,
    /// The ids of the users whom any list marks as guests.
    guests: BTreeSet<String>,
    /// The teams of the list that is being read.
    ranks: BTreeMap<String, TeamRank>,
    /// The id of the Enterprise Grid of each team that belongs to one.
    enterprises: BTreeMap<String, String>,
}

impl Organisation {
    /// Takes note of the next user of a list.
    pub(super) fn survey(&mut self, user: &Value) {
        let team = text_of(&user["team_id"]);
        let rank = self.ranks.entry(team.to_owned()).or_default();
        rank.has_primary_owner |= user["is_primary_owner"] == true;
        rank.users += 1;

        if ["is_restricted", "is_ultra_restricted", "is_stranger"].iter().any(|key| user[key] == true) {
            // In an Enterprise Grid, the account may be made from another list, which has the person's other id.
            let ids = [&user["id"], &user["enterprise_user"]["id"]].map(text_of);
            self.guests.extend(ids.into_iter().filter(|id| !id.is_empty()).map(str::to_owned));
        }
        if let Some(enterprise) = enterprise_of(user) {
            self.enterprises.insert(team.to_owned(), enterprise.to_owned());
        }
    }

    /// Ends a list, and returns the id of its own team: that of the primary owner, or else the one with the most users.
    /// If the export `is_grid`, the other workspaces of that team's organisation count as its own too.
    pub(super) fn end_list(&mut self, is_grid: bool) -> String {
        let ranks = std::mem::take(&mut self.ranks);
        let (team, _) = ranks.into_iter().max_by_key(|&(_, rank)| rank).unwrap_or_default();
        if is_grid {
            self.own_ids.extend(self.enterprises.get(&team).cloned());
        }
        self.own_ids.insert(team.clone());
        team
    }

    /// The standing of a user. All lists must have been surveyed.
    pub(super) fn standing(&self, user: &Value) -> Standing {
        let team = text_of(&user["team_id"]);
        let is_own = team.is_empty()
            || self.own_ids.contains(team)
            || enterprise_of(user).is_some_and(|enterprise| self.own_ids.contains(enterprise));
        if !is_own || self.guests.contains(text_of(&user["id"])) {
            Standing::Guest
        } else if user["is_invited_user"] == true {
            Standing::Invited
        } else {
            Standing::Member
        }
    }
}

fn enterprise_of(user: &Value) -> Option<&str> {
    user["enterprise_user"]["enterprise_id"].as_str().filter(|id| !id.is_empty())
}

/// Whether a user who is in the list of the workspace `team` is a member of it. The list may also have people of the
/// organisation's other workspaces, who only take part in a shared channel.
pub(super) fn is_in_team(user: &Value, team: &str) -> bool {
    let teams = items(&user["enterprise_user"]["teams"]);
    // The list does not reveal the id of its workspace if its users have that of the organisation.
    let is_unknown = teams.is_empty() || enterprise_of(user) == Some(team);
    user["deleted"] != true && (is_unknown || teams.iter().any(|id| id == team))
}

/// Who may write in a channel in which not everybody may.
pub(super) struct Writers<'v> {
    /// The ids of the users who may write, besides administrators.
    pub(super) users: &'v [Value],
    /// Whether the members of some user groups may write. An export does not say who they are.
    pub(super) has_groups: bool,
}

impl Writers<'_> {
    /// Returns `None` if every member may write in the channel.
    pub(super) fn of(channel: &Value) -> Option<Writers<'_>> {
        let restriction = &channel["properties"]["posting_restricted_to"];
        let types = items(&restriction["type"]);
        let users = items(&restriction["user"]);
        let has_groups = !items(&restriction["subteam"]).is_empty();

        // These three types differ only in guests and external people, whose accounts are suspended.
        let admits_all = types.iter().any(|kind| matches!(text_of(kind), "ra" | "ee" | "regular"));
        let is_restricted = !admits_all && (!types.is_empty() || !users.is_empty() || has_groups);
        (is_restricted || channel["is_read_only"] == true).then_some(Writers { users, has_groups })
    }
}
