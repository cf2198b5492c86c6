//! Settings that affect the whole cluster but are configured on each node. They apply until the policy has their key.
//!
//! Nodes exchange them when they connect and after a reload, and warn while they differ. A setting that deletes data,
//! such as retention, takes the most conservative value among the voters. So each deletion asks all voters again, and
//! none happens while a voter does not answer. A release that does not know the request counts as not answering.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::task::JoinSet;
use wire::replication::rpc::{ClusterSettings, PeerReply, PeerRequest};

use crate::limits::CALL_TIMEOUT;
use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;
use crate::task;

/// Characters of another node's value that a warning shows. Valid values are single words.
const VALUE_CHARS_MAX: usize = 32;

/// The settings of this node, and the last known ones of the other members. Clones share them.
#[derive(Debug, Clone)]
pub struct Settings {
    leadership: Leadership,
    /// Settings by node id. This node is always present.
    known: Arc<Mutex<BTreeMap<u64, ClusterSettings>>>,
    changed: Arc<Notify>,
}

impl Settings {
    pub(in crate::raft) fn new(leadership: Leadership, own: ClusterSettings) -> Settings {
        let known = Arc::new(Mutex::new(BTreeMap::from([(leadership.node(), own)])));
        Settings { leadership, known, changed: Arc::default() }
    }

    /// The settings of this node.
    pub fn own(&self) -> ClusterSettings {
        self.lock()[&self.leadership.node()].clone()
    }

    /// The release that a member has last reported.
    pub fn release_of(&self, member: u64) -> Option<String> {
        let known = self.lock();
        let (_, release) = known.get(&member)?.others.iter().find(|(name, _)| name == ClusterSettings::RELEASE)?;
        Some(release.chars().take(VALUE_CHARS_MAX).collect())
    }

    /// Replaces the settings of this node, and sends them to the other members in the background.
    pub fn set_own(&self, own: ClusterSettings) {
        self.record(self.leadership.node(), own);
        self.changed.notify_one();
        for (member, _) in self.leadership.members() {
            self.exchange_in_background(member.id);
        }
    }

    /// Waits until this node has reloaded its settings, or those of a member have changed. Only one task may wait.
    pub async fn changed(&self) {
        self.changed.notified().await;
    }

    /// Days after which messages may be deleted; 0 if they are kept, or if a voter does not answer.
    pub async fn message_days(&self) -> u64 {
        if self.own().message_days == 0 {
            return 0;
        }
        self.ask_voters("retention").await.map_or(0, |voters| message_days(&voters).into())
    }

    /// Time after which an unused device may be logged out; `None` for never, or if a voter does not answer.
    pub async fn device_idle_max(&self) -> Option<Duration> {
        if self.own().device_days == 0 {
            return None;
        }
        duration(longest(self.ask_voters("device expiry").await?.iter().map(|voter| voter.device_days)))
    }

    /// Days for which messages and unused devices are kept by the last known settings of the members; 0 for ever.
    pub fn days_in_effect(&self) -> (u32, u32) {
        let all: Vec<_> = self.of_members().into_iter().map(|(_, settings)| settings).chain([self.own()]).collect();
        (message_days(&all), longest(all.iter().map(|member| member.device_days)))
    }

    /// Whether an operator has to confirm before this node changes its `message-days` to `days`.
    pub fn needs_confirmation(&self, days: u32) -> bool {
        let own = self.own();
        let is_shorter = longest([own.message_days, days]) != days;
        days != 0 && (is_shorter || !self.is_confirmed(days))
    }

    /// Warnings for an operator: settings that differ between members, and a retention that nobody has confirmed.
    pub fn warnings(&self) -> Vec<String> {
        let (own, mut warnings) = (self.own(), differences(&self.of_members()));
        if own.message_days != 0 && !self.is_confirmed(own.message_days) {
            warnings.push(format!(
                "message-days {} is not confirmed, so it deletes nothing yet. `node reload` shows what it deletes, and asks",
                own.message_days
            ));
        }
        warnings
    }

    /// Records the settings of a node.
    pub(in crate::raft) fn record(&self, node: u64, settings: ClusterSettings) {
        let before = self.lock().insert(node, settings.clone());
        if before.as_ref() == Some(&settings) {
            return;
        }
        // The first report after a start wakes nobody, because the clock may not be set yet.
        if before.is_some() {
            self.changed.notify_one();
        }
        for difference in differences(&self.of_members()) {
            tracing::warn!("{difference}");
        }
    }

    /// Sends this node's settings to a member and records the answer.
    pub(in crate::raft) fn exchange_in_background(&self, member: u64) {
        task::spawn(self.clone().exchange(member));
    }

    async fn exchange(self, member: u64) -> Option<ClusterSettings> {
        if member == self.leadership.node() {
            return Some(self.own());
        }
        let peer = self.leadership.peers().find(member)?;
        let reply = peer.call(Lane::Control, &PeerRequest::Settings(self.own()), CALL_TIMEOUT).await;
        let Ok(PeerReply::Settings(theirs)) = reply else { return None };
        self.record(member, theirs.clone());
        Some(theirs)
    }

    /// The present settings of this node and of all voters. If one does not answer, logs that `task` is paused.
    async fn ask_voters(&self, task: &str) -> Option<Vec<ClusterSettings>> {
        let mut calls = JoinSet::new();
        for (member, _) in self.leadership.members().into_iter().filter(|(_, is_voter)| *is_voter) {
            let (settings, id, name) = (self.clone(), member.id, member.name);
            calls.spawn(async move {
                let is_reached = id == settings.leadership.node() || settings.leadership.reaches(id);
                if is_reached { settings.exchange(id).await.ok_or(name) } else { Err(name) }
            });
        }
        let answers: Result<Vec<_>, _> = calls.join_all().await.into_iter().collect();
        let answers = answers.inspect_err(|voter| tracing::warn!(voter, "{task} is paused until every voter answers"));
        let mut all = answers.ok().filter(|voters| !voters.is_empty())?;
        all.push(self.own());
        Some(all)
    }

    /// Whether an operator has confirmed, on this node or on another member, that messages of this age are deleted.
    fn is_confirmed(&self, days: u32) -> bool {
        let all = self.of_members().into_iter().map(|(_, settings)| settings).chain([self.own()]);
        all.map(|settings| settings.confirmed_message_days).any(|confirmed| (1..=days).contains(&confirmed))
    }

    /// Names and last known settings of the members.
    fn of_members(&self) -> Vec<(String, ClusterSettings)> {
        let members = self.leadership.members();
        let known = self.lock();
        members.into_iter().filter_map(|(member, _)| Some((member.name, known.get(&member.id)?.clone()))).collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, ClusterSettings>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The longest of some numbers of days, where 0 means for ever.
fn longest(days: impl IntoIterator<Item = u32>) -> u32 {
    days.into_iter().reduce(|a, b| if a == 0 || b == 0 { 0 } else { a.max(b) }).unwrap_or(0)
}

/// Days for which messages are kept, 0 for ever: as long as any voter wants, and no shorter than was confirmed.
fn message_days(voters: &[ClusterSettings]) -> u32 {
    let confirmed = voters.iter().map(|voter| voter.confirmed_message_days).filter(|days| *days != 0).min();
    longest(voters.iter().map(|voter| voter.message_days).chain([confirmed.unwrap_or(0)]))
}

fn duration(days: u32) -> Option<Duration> {
    (days != 0).then(|| Duration::from_secs(u64::from(days) * 24 * 60 * 60))
}

/// One warning for each setting that has different values on these members.
fn differences(members: &[(String, ClusterSettings)]) -> Vec<String> {
    let mut nodes_by_value = BTreeMap::<&str, BTreeMap<String, Vec<&str>>>::new();
    for (node, settings) in members {
        let days = [("message-days", settings.message_days), ("device-days", settings.device_days)];
        let days = days.map(|(name, days)| (name, days.to_string()));
        let others = settings.others.iter().filter(|(name, _)| name != ClusterSettings::RELEASE);
        let others = others.map(|(name, value)| (name.as_str(), value.chars().take(VALUE_CHARS_MAX).collect()));
        for (name, value) in days.into_iter().chain(others) {
            nodes_by_value.entry(name).or_default().entry(value).or_default().push(node);
        }
    }
    let differing = nodes_by_value.into_iter().filter(|(_, values)| values.len() > 1);
    differing
        .map(|(name, values)| {
            let values: Vec<_> =
                values.into_iter().map(|(value, nodes)| format!("{value} on {}", nodes.join(", "))).collect();
            let effect = if name.ends_with("-days") { "The longest applies" } else { "Each server applies its own" };
            format!("{name} differs between servers: {}. {effect}; give all servers the same value", values.join("; "))
        })
        .collect()
}

/// Whether a warning in the status says that the members have different values of `message-days`.
pub fn is_retention_difference(warning: &str) -> bool {
    warning.starts_with("message-days differs")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(message_days: u32, confirmed_message_days: u32) -> ClusterSettings {
        ClusterSettings { message_days, confirmed_message_days, device_days: 90, others: Vec::new() }
    }

    #[test]
    fn retention_needs_every_voter_and_one_confirmation() {
        let check = |voters: &[(u32, u32)], expected| {
            let all: Vec<_> = voters.iter().map(|&(days, confirmed)| settings(days, confirmed)).collect();
            assert_eq!(message_days(&all), expected, "{voters:?}");
        };
        check(&[], 0);
        check(&[(3, 3), (365, 365), (365, 0)], 365);
        check(&[(3, 3), (0, 0), (3, 3)], 0);
        check(&[(3, 3), (3, 365), (3, 0)], 3);
        // Restarts with edited files, and no confirmation.
        check(&[(3, 365), (3, 365), (3, 0)], 365);
        check(&[(3, 365)], 365);
        check(&[(3, 0)], 0);
    }

    #[test]
    fn retention_mismatch_is_told_apart_from_other_setting_warnings() {
        let other = ClusterSettings { device_days: 7, ..settings(3, 0) };
        let found = differences(&[("a".to_owned(), settings(30, 0)), ("b".to_owned(), other)]);
        let recognised: Vec<bool> = found.iter().map(|warning| is_retention_difference(warning)).collect();
        assert_eq!(recognised, [false, true], "{found:?}");
    }

    #[test]
    fn each_differing_setting_is_named_with_its_values_and_nodes() {
        let node = |name: &str, device_days, signup: &str| {
            let others = vec![("signup".to_owned(), signup.to_owned())];
            (name.to_owned(), ClusterSettings { device_days, others, ..settings(30, 0) })
        };
        let confirmed = ("b".to_owned(), settings(30, 30));
        assert_eq!(differences(&[node("a", 90, "open"), confirmed]), Vec::<String>::new());
        let found = differences(&[node("a", 90, "open"), node("b", 7, "open"), node("c", 90, "closed")]);
        let found: Vec<_> = found.iter().map(|warning| warning.split('.').next().unwrap()).collect();
        assert_eq!(
            found,
            [
                "device-days differs between servers: 7 on b; 90 on a, c",
                "signup differs between servers: closed on c; open on a, b"
            ]
        );
    }
}
