//! Voters that a declarative cluster's `--peers` no longer names (docs/adr/0073).
//!
//! A shorter list removes nobody, because a typing error would otherwise destroy a server. Until an operator removes them,
//! the missing servers count towards the majority.

use std::sync::PoisonError;

use node_base::names;
use node_base::program::NODE;
use wire::replication::entry::Member;

use super::RunningNode;
use crate::config::listed::BOOTSTRAP_EXPECT;

impl RunningNode {
    /// A warning that names the voters to remove, if there are more voters than `--peers` has addresses.
    pub(super) fn unlisted_warning(&self) -> Option<String> {
        let unlisted = self.unlisted_voters();
        if unlisted.is_empty() {
            return None;
        }
        let servers = Vec::from_iter(unlisted.iter().map(|voter| format!("{} ({})", voter.name, voter.address)));
        let commands =
            Vec::from_iter(unlisted.iter().map(|voter| format!("`{NODE} members remove {:016x}`", voter.id)));
        Some(format!(
            "The cluster has more servers than its configuration. --peers does not name {}, but each still counts towards \
             the majority. If it is to stay, add it to --peers on all servers. Otherwise run {}",
            names::joined(&servers),
            commands.join(" and ")
        ))
    }

    /// The reason why a rolling restart must not go on to the next server: unlisted voters are gone, and without them the
    /// cluster has no server to spare.
    ///
    /// Once all servers have the same list, the leader stays ready, so that a load balancer has somewhere to send people.
    pub(super) fn restart_hazard(&self) -> Option<String> {
        let leadership = &self.consensus.leadership;
        let is_gone = |voter: &Member| !leadership.reaches(voter.id);
        let quorum = leadership.quorum();
        if quorum.reached > quorum.needed || !self.unlisted_voters().iter().any(is_gone) {
            return None;
        }
        if leadership.leader() == Some(leadership.node()) && !self.consensus.settings.differs(BOOTSTRAP_EXPECT) {
            return None;
        }
        Some(format!("restarting another server would stop all writes. {}", self.unlisted_warning()?))
    }

    fn unlisted_voters(&self) -> Vec<Member> {
        let config = self.config.lock().unwrap_or_else(PoisonError::into_inner);
        if !config.bootstrap_with_peers {
            return Vec::new();
        }
        let leadership = &self.consensus.leadership;
        let voters = leadership.members().into_iter().filter(|(_, is_voter)| *is_voter).map(|(voter, _)| voter);
        voters_not_listed(&config.peers, voters.collect(), |voter| leadership.reaches(voter.id))
    }
}

/// Returns the `voters` that `peers` omits, or none if outdated addresses make that ambiguous.
fn voters_not_listed(peers: &[String], mut voters: Vec<Member>, is_reached: impl Fn(&Member) -> bool) -> Vec<Member> {
    let excess = voters.len().saturating_sub(peers.len());
    voters.retain(|voter| !peers.contains(&voter.address));
    // After a new router no address matches. Then only the servers that are gone can be the ones that were left out.
    if voters.len() > excess {
        voters.retain(|voter| !is_reached(voter));
    }
    if voters.len() > excess { Vec::new() } else { voters }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The voters that `peers` leaves out. Each letter is an address, and a capital letter is a voter that is down.
    fn check(peers: &str, voters: &str, expected: &str) {
        let voter = |letter: char| Member { id: 0, name: letter.into(), address: letter.to_ascii_lowercase().into() };
        let peers = Vec::from_iter(peers.chars().map(String::from));
        let found = voters_not_listed(&peers, voters.chars().map(voter).collect(), |voter| voter.name == voter.address);
        assert_eq!(found.iter().map(|voter| voter.name.as_str()).collect::<String>(), expected, "{voters}");
    }

    #[test]
    fn never_names_a_voter_that_the_list_may_mean() {
        check("abc", "abC", "");
        check("abcde", "abc", "");
        check("abc", "aBcDe", "De");
        check("xyz", "abC", "");
        check("xyz", "abcDE", "DE");
        check("xyz", "abCDE", "");
    }
}
