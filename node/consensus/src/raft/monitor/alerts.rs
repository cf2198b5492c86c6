//! Collects the problems that only one node knows of, such as a failed backup, for an administrator at any node.

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::future::join_all;
use wire::replication::rpc::{PeerReply, PeerRequest};

use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;

/// How long a member may take to answer, beside two round trips.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Alerts that are taken from one member, and the characters of each.
const ALERTS_MAX: usize = 8;
const ALERT_CHARS_MAX: usize = 600;

type Source = Box<dyn Fn() -> Vec<String> + Send + Sync>;

/// The alerts of this node. Clones share them.
#[derive(Clone, Default)]
pub struct Alerts(Arc<OnceLock<Source>>);

impl fmt::Debug for Alerts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Alerts(..)")
    }
}

impl Alerts {
    /// Sets the function that lists them, once. It must not block.
    pub fn set_source(&self, source: impl Fn() -> Vec<String> + Send + Sync + 'static) {
        let _ = self.0.set(Box::new(source));
    }

    /// The alerts now. Each begins with a short sentence that names this server, for the clients' banner.
    pub fn own(&self) -> Vec<String> {
        self.0.get().map(|source| source()).unwrap_or_default()
    }
}

/// The alerts of the other members that answer.
pub async fn of_others(leadership: &Leadership) -> Vec<String> {
    let answers = leadership.peers().linked().into_iter().map(|linked| async move {
        match linked.peer.call(Lane::Control, &PeerRequest::Alerts, TIMEOUT + 2 * linked.peer.round_trip()).await {
            Ok(PeerReply::Alerts(alerts)) => alerts,
            _ => Vec::new(),
        }
    });
    let alerts = join_all(answers).await.into_iter().flat_map(|alerts| alerts.into_iter().take(ALERTS_MAX));
    alerts.map(|alert| alert.chars().filter(|c| !c.is_control()).take(ALERT_CHARS_MAX).collect()).collect()
}
