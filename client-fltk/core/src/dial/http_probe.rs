//! A browser's probes: it fetches `/node.json` from all nodes in parallel, and dials only one that has answered.
//!
//! Chromium delays every WebSocket by seconds once a dozen have failed, and waits 30 s for a frozen node. Failed fetches
//! cost nothing. They also replace the [failover probe](super::probe) while the connected node is partitioned.

use std::collections::BTreeMap;

use serde::Deserialize;
use wire::time::Millis;

use super::action::{Actions, CONNECT_MS_MAX, FetchError, Id, NO_ANSWER};
use crate::engine::Engine;
use crate::link::Origin;

/// Time after which a fetch counts as failed. The caller need not keep it open any longer.
pub const PROBE_MS_MAX: u64 = CONNECT_MS_MAX;

/// Time for which the node whose turn it is may be slower than another. Without it, all clients would pick the same.
const GRACE_MS: u64 = 300;

/// Delay between a change of the members and the fetch of their URLs, which the node derives in the background.
const REFRESH_DELAY_MS: u64 = 1_000;

/// Answer of a node to `GET /node.json`.
#[derive(Debug, Deserialize)]
pub(super) struct NodeInfo {
    cluster: String,
    /// Whether the node knows a leader.
    leader: bool,
    /// Base URL of each member.
    urls: Vec<String>,
}

impl NodeInfo {
    pub(super) fn parse(body: &[u8], engine: &Engine) -> Result<Self, FetchError> {
        let info: Self = serde_json::from_slice(body).map_err(|_| FetchError::Malformed)?;
        let known = engine.identity();
        if known.device != 0 && known.cluster != info.cluster {
            return Err(FetchError::OtherCluster);
        }
        Ok(info)
    }

    fn apply(&self, engine: &mut Engine) {
        let members = self.urls.iter().filter_map(|url| url.parse::<Origin>().ok());
        let addresses: Vec<_> = members.map(|origin| origin.address.to_string()).collect();
        engine.learn_origins(&addresses);
    }
}

/// What to do about the node whose turn it is.
#[derive(Debug)]
pub(super) enum Decision {
    Dial,
    /// Go on with the next node, for this reason.
    Skip(String),
    /// Ask again after the next answer, or at this time.
    Wait(Millis),
}

/// One round of fetches. Nodes are named by their text among the engine's candidates.
#[derive(Debug, Default)]
pub(super) struct HttpProbe {
    /// Start of the latest round.
    started: Millis,
    /// Earliest time for another round during a partition, so that a better node that refuses the client is not retried
    /// immediately.
    pub(super) next_round: Option<Millis>,
    open: BTreeMap<Id, String>,
    /// Answers of the nodes that have not had their turn.
    answers: BTreeMap<String, Result<NodeInfo, FetchError>>,
    /// Addresses of the members when their URLs were last requested.
    members: Vec<String>,
    /// Time at which the connected node is asked for the URLs again.
    pub(super) refresh_at: Option<Millis>,
}

impl HttpProbe {
    /// Ends the round. Late answers are ignored.
    pub(super) fn cancel(&mut self) {
        self.open.clear();
        self.answers.clear();
    }

    fn fetch(&mut self, actions: &mut Actions, node: &str) {
        if let Ok(address) = node.parse() {
            self.open.insert(actions.fetch(address), node.to_owned());
        }
    }

    fn start_round(&mut self, engine: &mut Engine, actions: &mut Actions, now: Millis) {
        self.cancel();
        self.started = now;
        engine.candidates().addresses().for_each(|node| self.fetch(actions, node));
    }

    /// Handles the end of a fetch. The answer of the node that is `connected` only updates the URLs.
    pub(super) fn handle_answer(
        &mut self,
        engine: &mut Engine,
        id: Id,
        answer: Result<NodeInfo, FetchError>,
        connected: bool,
    ) {
        let Some(node) = self.open.remove(&id) else { return };
        if !connected || engine.candidates().current() != Some(&node) {
            self.answers.insert(node, answer);
        } else if let Ok(info) = answer {
            info.apply(engine);
        }
    }

    /// Decides about `node`, and starts a round if the present one does not cover it. A node without a leader is dialled
    /// if no other has one, so that the user can still read.
    pub(super) fn decide(&mut self, engine: &mut Engine, actions: &mut Actions, node: &str, now: Millis) -> Decision {
        if !self.answers.contains_key(node) && !self.open.values().any(|open| open == node) {
            self.start_round(engine, actions, now);
        }
        let grace = self.started.after(GRACE_MS);
        let end = self.started.after(PROBE_MS_MAX);
        let has_better = self.with_leader().any(|other| other != node);
        let has_other = self.answers.values().any(Result::is_ok);
        let decision = match self.answers.get(node) {
            Some(Err(error)) => Decision::Skip(error.to_string()),
            Some(Ok(info)) if !info.leader && has_better => Decision::Skip("it has no leader".to_owned()),
            Some(Ok(info)) if !info.leader && !self.open.is_empty() && now < grace => return Decision::Wait(grace),
            Some(Ok(info)) => {
                info.apply(engine);
                Decision::Dial
            }
            None if now < grace => return Decision::Wait(grace),
            None if now < end && !has_other => return Decision::Wait(end),
            None => Decision::Skip(NO_ANSWER.to_owned()),
        };
        self.answers.remove(node);
        decision
    }

    /// Nodes that have answered, and know a leader.
    fn with_leader(&self) -> impl Iterator<Item = &String> {
        self.answers.iter().filter(|(_, answer)| answer.as_ref().is_ok_and(|info| info.leader)).map(|(node, _)| node)
    }

    /// Probes while the connected node is partitioned or silent. Returns another node that knows a leader.
    pub(super) fn poll_better(&mut self, engine: &mut Engine, actions: &mut Actions, now: Millis) -> Option<String> {
        if engine.why_leave().is_none() {
            self.answers.clear();
        } else if self.next_round.is_none_or(|at| now >= at) {
            self.next_round = Some(now.after(PROBE_MS_MAX));
            self.start_round(engine, actions, now);
        }
        self.with_leader().next().cloned()
    }

    /// Asks the connected node for the URLs of the members after those have changed.
    pub(super) fn poll_refresh(&mut self, engine: &mut Engine, actions: &mut Actions, now: Millis) {
        if !engine.members().eq(&self.members) {
            self.members = engine.members().cloned().collect();
            self.refresh_at = Some(now.after(REFRESH_DELAY_MS));
        }
        if self.refresh_at.take_if(|at| now >= *at).is_some()
            && let Some(node) = engine.candidates().current()
        {
            self.fetch(actions, node);
        }
    }
}
