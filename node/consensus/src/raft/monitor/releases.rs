//! What it means for this node that some members run another release (docs/adr/0033).
//!
//! Raft sees a partition, and the side with the majority of the voters serves the clients.

use node_base::names;

use crate::quic::release::OtherRelease;

/// The members that run another release than this node, and the voters on each side.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReleaseSplit {
    /// Number of voters that a decision needs.
    needed: usize,
    /// Number of voters that this node has links to, itself included.
    linked_voters: usize,
    older: Side,
    newer: Side,
}

/// The members whose release differs in one direction.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Side {
    names: Vec<String>,
    voters: usize,
}

impl ReleaseSplit {
    /// Begins with a cluster of so many `voters`, of which this node has links to `linked_voters`, itself included.
    pub(in crate::raft) fn new(voters: usize, linked_voters: usize) -> Self {
        Self { needed: voters / 2 + 1, linked_voters, ..Self::default() }
    }

    /// Adds a member that runs another release.
    pub(in crate::raft) fn add(&mut self, name: String, release: OtherRelease, is_voter: bool) {
        let side = match release {
            OtherRelease::Older => &mut self.older,
            OtherRelease::Newer => &mut self.newer,
        };
        side.names.push(name);
        side.voters += usize::from(is_voter);
    }

    pub(in crate::raft) fn is_empty(&self) -> bool {
        self.older.names.is_empty() && self.newer.names.is_empty()
    }

    /// Whether the servers of another release can serve clients without this node.
    pub(in crate::raft) fn others_have_majority(&self) -> bool {
        self.older.voters.max(self.newer.voters) >= self.needed
    }

    /// Whether this node has no majority, and would have one if all running voters had its release.
    pub fn costs_majority(&self) -> bool {
        self.linked_voters < self.needed && self.running_voters() >= self.needed
    }

    /// Whether the right next step is to upgrade another voter, whatever this node's own state. It may need that voter
    /// for a majority, or for a confirmation of its data.
    pub fn needs_next_upgrade(&self) -> bool {
        self.older.voters > 0 && self.newer.names.is_empty() && self.running_voters() >= self.needed
    }

    fn running_voters(&self) -> usize {
        self.linked_voters + self.older.voters + self.newer.voters
    }

    /// Tells an operator who serves the clients, and which servers to upgrade.
    pub fn warning(&self) -> String {
        let (names, release, remedy) = match &self.newer.names[..] {
            [] if self.older.names.len() == 1 => (&self.older.names, OtherRelease::Older, "Upgrade it now"),
            [] => (&self.older.names, OtherRelease::Older, "Upgrade them now, one at a time"),
            _ => (&self.newer.names, OtherRelease::Newer, "Upgrade this server now"),
        };
        let subject = match names.len() {
            1 => format!("Server {} runs", names[0]),
            _ => format!("Servers {} run", names::joined(names)),
        };
        let consequence = if self.linked_voters >= self.needed {
            "Only the servers of this release serve the clients"
        } else if self.others_have_majority() {
            "The others serve the clients, and this server stands by"
        } else {
            "Nobody can send until a majority runs one release"
        };
        let own = env!("CARGO_PKG_VERSION");
        format!("{subject} {release} than this server ({own}). {consequence}. {remedy}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter is a member: `=` has a link, `o` is older, `n` newer, `l` an older learner, and `-` is down.
    fn split(members: &str) -> ReleaseSplit {
        let mut split = ReleaseSplit::new(members.replace('l', "").len(), members.matches('=').count());
        for (number, member) in (1..).zip(members.chars()) {
            match member {
                'o' | 'l' => split.add(format!("n{number}"), OtherRelease::Older, member == 'o'),
                'n' => split.add(format!("n{number}"), OtherRelease::Newer, true),
                _ => {}
            }
        }
        split
    }

    #[test]
    fn stands_by_only_if_another_release_has_the_majority() {
        for members in ["=oo", "=nn", "==ooo", "=ooo-"] {
            assert!(split(members).others_have_majority(), "{members}");
        }
        for members in ["==o", "=o", "=o-", "==oo", "=on", "=ll"] {
            assert!(!split(members).others_have_majority(), "{members}");
        }
    }

    #[test]
    fn rolling_upgrade_may_go_on_only_if_that_leads_to_a_majority() {
        for members in ["=oo", "=o", "=o-", "==o", "==oo", "==ooo"] {
            assert!(split(members).needs_next_upgrade(), "{members}");
        }
        for members in ["==l", "=nn", "=o---", "=l--"] {
            assert!(!split(members).needs_next_upgrade(), "{members}");
        }
    }

    #[test]
    fn warning_says_who_serves_and_what_to_upgrade() {
        let check = |members, expected: &str| {
            assert_eq!(split(members).warning().replace(env!("CARGO_PKG_VERSION"), "X"), expected);
        };
        check(
            "=oo",
            "Servers n2 and n3 run an older release than this server (X). The others serve the clients, and this server stands \
             by. Upgrade them now, one at a time",
        );
        check(
            "==o",
            "Server n3 runs an older release than this server (X). Only the servers of this release serve the clients. Upgrade \
             it now",
        );
        check(
            "=n",
            "Server n2 runs a newer release than this server (X). Nobody can send until a majority runs one release. Upgrade \
             this server now",
        );
    }
}
