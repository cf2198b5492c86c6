//! Cluster-wide user presence, and the clients that watch it. Nothing is stored.
//!
//! Nodes gossip their online users to each other ([`GossipEvent`]). A report that is not renewed for [`PRESENCE_TTL`]
//! expires, so the users of a dead node go offline.
//!
//! A client that reconnects is offline for a moment. Watchers are notified only after an absence of [`ABSENCE_GRACE`].

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::time::{Duration, Instant};

use wire::limits::GOSSIP_USERS_MAX;
use wire::replication::rpc::GossipEvent;

use crate::connection::bridge::ConnId;

/// A user who reconnects within this time is never shown as offline. Failover to another node takes a fraction of it.
const ABSENCE_GRACE: Duration = Duration::from_secs(4);

/// Interval between full presence reports, so that a node that was unreachable catches up.
const PRESENCE_REFRESH: Duration = Duration::from_secs(15);

/// Time after which a report of who is online is forgotten if it was not repeated. Two repetitions may be lost.
const PRESENCE_TTL: Duration = Duration::from_secs(50);

/// Presence of all users, as far as this node has received it.
#[derive(Debug, Default)]
pub(super) struct Presence {
    /// Number of sessions on this node by user; 0 while a user's absence is still within the grace period.
    local: BTreeMap<u64, u32>,
    /// End of the grace period, by user.
    leaving: BTreeMap<u64, Instant>,
    /// Users who are online on other nodes, by node.
    remote: BTreeMap<u64, Remote>,
    /// Connections that watch a user, by user.
    watchers: BTreeMap<u64, BTreeSet<ConnId>>,
    /// Time at which the other nodes receive the whole list again; `None` while no user is connected here.
    refresh_at: Option<Instant>,
    changes: Vec<Change>,
    gossip: Vec<GossipEvent>,
}

#[derive(Debug)]
struct Remote {
    users: BTreeSet<u64>,
    until: Instant,
}

/// Change of a user's presence, for watchers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) user: u64,
    pub(super) online: bool,
}

impl Presence {
    /// Adds a session of this user on this node.
    pub(super) fn came(&mut self, user: u64, now: Instant) {
        let sessions = self.local.entry(user).or_default();
        *sessions += 1;
        if *sessions > 1 || self.leaving.remove(&user).is_some() {
            return;
        }
        self.refresh_at.get_or_insert(now + PRESENCE_REFRESH);
        self.gossip.push(GossipEvent::Online { user });
        if !self.is_elsewhere(user) {
            self.changes.push(Change { user, online: true });
        }
    }

    /// Removes a session of this user on this node. The last one begins the grace period.
    pub(super) fn left(&mut self, user: u64, now: Instant) {
        let Some(sessions) = self.local.get_mut(&user) else { return };
        *sessions = sessions.saturating_sub(1);
        if *sessions == 0 {
            self.leaving.insert(user, now + ABSENCE_GRACE);
        }
    }

    /// Handles a gossip message from another node; other subjects than presence are ignored.
    pub(super) fn handle_gossip(&mut self, node: u64, item: &GossipEvent, now: Instant) {
        if !matches!(item, GossipEvent::OnlineUsers { .. } | GossipEvent::Online { .. } | GossipEvent::Offline { .. }) {
            return;
        }
        let remote = self.remote.entry(node).or_insert(Remote { users: BTreeSet::new(), until: now });
        let changed = match *item {
            GossipEvent::OnlineUsers { ref users } => {
                let before = mem::replace(&mut remote.users, users.iter().copied().take(GOSSIP_USERS_MAX).collect());
                remote.until = now + PRESENCE_TTL;
                before.symmetric_difference(&remote.users).copied().collect()
            }
            GossipEvent::Online { user } => {
                remote.until = now + PRESENCE_TTL;
                Vec::from_iter((remote.users.len() < GOSSIP_USERS_MAX && remote.users.insert(user)).then_some(user))
            }
            GossipEvent::Offline { user } => Vec::from_iter(remote.users.take(&user)),
            _ => Vec::new(),
        };
        self.note_changes(changed, node);
    }

    /// Records changes for watchers after these users have come to a node or left it. A user who is online on another
    /// node as well has not changed.
    fn note_changes(&mut self, users: impl IntoIterator<Item = u64>, node: u64) {
        for user in users {
            let others = self.remote.iter().any(|(&other, remote)| other != node && remote.users.contains(&user));
            if !others && !self.local.contains_key(&user) {
                self.changes.push(Change { user, online: self.is_elsewhere(user) });
            }
        }
    }

    fn is_elsewhere(&self, user: u64) -> bool {
        self.remote.values().any(|remote| remote.users.contains(&user))
    }

    /// Whether a user is connected to any node.
    pub(super) fn is_online(&self, user: u64) -> bool {
        self.local.contains_key(&user) || self.is_elsewhere(user)
    }

    /// Ids of the users who are online. One who is connected to several nodes occurs several times.
    pub(super) fn online(&self) -> impl Iterator<Item = u64> {
        self.local.keys().chain(self.remote.values().flat_map(|remote| &remote.users)).copied()
    }

    // ---- watching other users ----

    /// Makes a connection watch the users `now` instead of `before`. Both lists must be sorted. Only their differences
    /// cost time.
    pub(super) fn watch(&mut self, conn: ConnId, before: &[u64], now: &[u64]) {
        for user in before.iter().filter(|user| now.binary_search(user).is_err()) {
            if let Some(watchers) = self.watchers.get_mut(user) {
                watchers.remove(&conn);
                if watchers.is_empty() {
                    self.watchers.remove(user);
                }
            }
        }
        for &user in now.iter().filter(|user| before.binary_search(user).is_err()) {
            self.watchers.entry(user).or_default().insert(conn);
        }
    }

    /// Returns the connections that watch a user.
    pub(super) fn watchers(&self, user: u64) -> Vec<ConnId> {
        self.watchers.get(&user).map(|watchers| watchers.iter().copied().collect()).unwrap_or_default()
    }

    // ---- deadlines and results ----

    /// Time at which [`Presence::due`] must be called; `None` if nothing is due.
    pub(super) fn deadline(&self) -> Option<Instant> {
        let leaving = self.leaving.values().min().copied();
        let forgotten = self.remote.values().filter(|remote| !remote.users.is_empty()).map(|remote| remote.until).min();
        [leaving, forgotten, self.refresh_at].into_iter().flatten().min()
    }

    /// Ends grace periods, drops old reports, and renews this node's own report, as far as they are due.
    pub(super) fn due(&mut self, now: Instant) {
        let gone: Vec<u64> = self.leaving.iter().filter(|(_, at)| **at <= now).map(|(&user, _)| user).collect();
        for user in gone {
            self.leaving.remove(&user);
            self.local.remove(&user);
            self.gossip.push(GossipEvent::Offline { user });
            if !self.is_elsewhere(user) {
                self.changes.push(Change { user, online: false });
            }
        }
        let silent: Vec<u64> =
            self.remote.iter().filter(|(_, remote)| remote.until <= now).map(|(&node, _)| node).collect();
        for node in silent {
            if let Some(remote) = self.remote.remove(&node) {
                self.note_changes(remote.users, node);
            }
        }
        if self.refresh_at.is_some_and(|at| at <= now) {
            self.refresh_at = (!self.local.is_empty()).then(|| now + PRESENCE_REFRESH);
            let users = self.local.keys().copied().take(GOSSIP_USERS_MAX).collect();
            self.gossip.push(GossipEvent::OnlineUsers { users });
        }
    }

    /// Takes the changes for watchers.
    pub(super) fn take_changes(&mut self) -> Vec<Change> {
        mem::take(&mut self.changes)
    }

    /// Takes the pending gossip for the other nodes.
    pub(super) fn take_gossip(&mut self) -> Vec<GossipEvent> {
        mem::take(&mut self.gossip)
    }
}

#[cfg(test)]
mod tests {
    use node_base::env::Clock;

    use super::*;

    fn changes(presence: &mut Presence) -> Vec<(u64, bool)> {
        presence.take_changes().into_iter().map(|change| (change.user, change.online)).collect()
    }

    #[test]
    fn reconnect_within_the_grace_period_stays_online() {
        let now = Clock::system().monotonic();
        let mut presence = Presence::default();
        presence.came(1, now);
        presence.came(1, now);
        assert_eq!(changes(&mut presence), [(1, true)]);
        presence.left(1, now);
        presence.left(1, now);
        presence.due(now);
        assert!(presence.is_online(1));
        presence.came(1, now);
        presence.due(now + ABSENCE_GRACE);
        assert_eq!(changes(&mut presence), []);

        presence.left(1, now);
        presence.due(now + ABSENCE_GRACE);
        assert_eq!(changes(&mut presence), [(1, false)]);
        assert!(!presence.is_online(1));
        assert_eq!(presence.take_gossip(), [GossipEvent::Online { user: 1 }, GossipEvent::Offline { user: 1 }]);
    }

    #[test]
    fn user_connected_to_any_node_is_online() {
        let now = Clock::system().monotonic();
        let mut presence = Presence::default();
        presence.handle_gossip(7, &GossipEvent::Online { user: 1 }, now);
        presence.handle_gossip(8, &GossipEvent::OnlineUsers { users: vec![1, 2] }, now);
        assert_eq!(changes(&mut presence), [(1, true), (2, true)]);
        presence.came(1, now);
        presence.handle_gossip(7, &GossipEvent::Offline { user: 1 }, now);
        presence.handle_gossip(8, &GossipEvent::OnlineUsers { users: vec![2] }, now);
        assert_eq!(changes(&mut presence), []);
        presence.left(1, now);
        presence.due(now + ABSENCE_GRACE);
        assert_eq!(changes(&mut presence), [(1, false)]);
    }

    #[test]
    fn users_of_a_silent_node_go_offline() {
        let now = Clock::system().monotonic();
        let mut presence = Presence::default();
        presence.handle_gossip(7, &GossipEvent::OnlineUsers { users: vec![1] }, now);
        changes(&mut presence);
        assert_eq!(presence.deadline(), Some(now + PRESENCE_TTL));
        presence.due(now + PRESENCE_TTL);
        assert_eq!(changes(&mut presence), [(1, false)]);
        assert_eq!(presence.deadline(), None);
    }

    #[test]
    fn presence_is_gossiped_again_while_users_are_connected() {
        let now = Clock::system().monotonic();
        let mut presence = Presence::default();
        presence.came(1, now);
        presence.take_gossip();
        presence.due(now + PRESENCE_REFRESH);
        assert_eq!(presence.take_gossip(), [GossipEvent::OnlineUsers { users: vec![1] }]);
        presence.left(1, now);
        presence.due(now + PRESENCE_REFRESH + PRESENCE_REFRESH);
        assert_eq!(
            presence.take_gossip(),
            [GossipEvent::Offline { user: 1 }, GossipEvent::OnlineUsers { users: vec![] }]
        );
        assert_eq!(presence.deadline(), None);
    }

    #[test]
    fn watch_replaces_the_watched_users() {
        let mut presence = Presence::default();
        let conn = ConnId { slot: 1, generation: 0 };
        presence.watch(conn, &[], &[1, 2]);
        assert_eq!(presence.watchers(2), [conn]);
        presence.watch(conn, &[1, 2], &[1]);
        assert_eq!((presence.watchers(1), presence.watchers(2)), (vec![conn], vec![]));
        presence.watch(conn, &[1], &[]);
        assert!(presence.watchers.is_empty());
    }
}
