//! Tracks the release of each node, and the flags that should have the same value on all nodes. Nodes exchange these
//! settings when they connect, and warn the operator while the flags differ.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use node_base::limits::CALL_TIMEOUT;
use node_base::task;
use wire::replication::rpc::{NodeSettings, PeerReply, PeerRequest};

use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;

/// Most characters of another node's flag value or release name that are shown to the operator. Valid values are single
/// words.
const VALUE_CHARS_MAX: usize = 32;

/// The settings of this node, and the settings that each other member has last reported. All clones share this data.
#[derive(Debug, Clone)]
pub struct Settings {
    leadership: Leadership,
    /// Settings by node id. This node is always present.
    known: Arc<Mutex<BTreeMap<u64, NodeSettings>>>,
}

impl Settings {
    pub(in crate::raft) fn new(leadership: Leadership, own: NodeSettings) -> Settings {
        let known = Arc::new(Mutex::new(BTreeMap::from([(leadership.node(), own)])));
        Settings { leadership, known }
    }

    /// The settings of this node.
    pub fn own(&self) -> NodeSettings {
        self.lock()[&self.leadership.node()].clone()
    }

    /// The release that a member has last reported, unless it is known to run another one now.
    pub fn release_of(&self, member: u64) -> Option<String> {
        if self.leadership.other_release(member).is_some() {
            return None;
        }
        Some(self.lock().get(&member)?.release.chars().take(VALUE_CHARS_MAX).collect())
    }

    /// One warning for each flag that differs between members.
    pub fn warnings(&self) -> Vec<String> {
        differences(&self.of_members())
    }

    /// Whether a member that is reached has reported another value of this flag than this node has.
    pub fn differs(&self, flag: &str) -> bool {
        let value = |settings: &NodeSettings| {
            settings.flags.iter().find(|(name, _)| name == flag).map(|(_, value)| value.clone())
        };
        let own = value(&self.own());
        let known = self.lock().clone();
        known.iter().any(|(&node, settings)| self.leadership.reaches(node) && value(settings) != own)
    }

    /// Stores the settings that a node has reported. If they are new, logs a warning for each flag that differs between
    /// members.
    pub(in crate::raft) fn record(&self, node: u64, settings: NodeSettings) {
        let before = self.lock().insert(node, settings.clone());
        if before.as_ref() == Some(&settings) {
            return;
        }
        for difference in differences(&self.of_members()) {
            tracing::warn!("{difference}");
        }
    }

    /// Sends this node's settings to a member and records the answer.
    pub(in crate::raft) fn exchange_in_background(&self, member: u64) {
        let Some(peer) = self.leadership.peers().find(member) else { return };
        let settings = self.clone();
        task::spawn(async move {
            let reply = peer.call(Lane::Control, &PeerRequest::Settings(settings.own()), CALL_TIMEOUT).await;
            if let Ok(PeerReply::Settings(theirs)) = reply {
                settings.record(member, theirs);
            }
        });
    }

    /// Names and last known settings of the members.
    fn of_members(&self) -> Vec<(String, NodeSettings)> {
        let members = self.leadership.members();
        let known = self.lock();
        members.into_iter().filter_map(|(member, _)| Some((member.name, known.get(&member.id)?.clone()))).collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, NodeSettings>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One warning for each setting that has different values on these members.
fn differences(members: &[(String, NodeSettings)]) -> Vec<String> {
    let mut nodes_by_value = BTreeMap::<&str, BTreeMap<String, Vec<&str>>>::new();
    for (node, settings) in members {
        for (name, value) in &settings.flags {
            let value = value.chars().take(VALUE_CHARS_MAX).collect();
            nodes_by_value.entry(name).or_default().entry(value).or_default().push(node);
        }
    }
    let differing = nodes_by_value.into_iter().filter(|(_, values)| values.len() > 1);
    differing
        .map(|(name, values)| {
            let values: Vec<_> =
                values.into_iter().map(|(value, nodes)| format!("{value} on {}", nodes.join(", "))).collect();
            format!("{name} differs between servers: {}. Give all servers the same value", values.join("; "))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn differing_flag_is_named_with_its_values_and_nodes() {
        let nodes = [("a", "1G"), ("b", "1G"), ("c", "off")].map(|(name, quota)| {
            (name.into(), NodeSettings { release: name.into(), flags: vec![("account-quota".into(), quota.into())] })
        });
        assert!(differences(&nodes[..2]).is_empty());
        assert!(differences(&nodes)[0].starts_with("account-quota differs between servers: 1G on a, b; off on c."));
    }
}
