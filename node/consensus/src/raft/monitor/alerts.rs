//! Alerts are problems that only one node knows about, such as a failed backup. This module collects them from all
//! members, so that an administrator sees them on any node.

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::future::join_all;
use wire::replication::rpc::{PeerReply, PeerRequest};

use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;

/// How long a member may take to report its alerts, in addition to two network round trips.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Most alerts that are accepted from one member, and most characters that are kept of each alert.
const ALERTS_MAX: usize = 8;
const ALERT_CHARS_MAX: usize = 600;

type Source = Box<dyn Fn() -> Vec<String> + Send + Sync>;

/// Provides the alerts of this node. All clones use the same source.
#[derive(Clone, Default)]
pub struct Alerts(Arc<OnceLock<Source>>);

impl fmt::Debug for Alerts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Alerts(..)")
    }
}

impl Alerts {
    /// Sets the function that lists this node's alerts. The function must not block. Only the first call has an effect.
    pub fn set_source(&self, source: impl Fn() -> Vec<String> + Send + Sync + 'static) {
        let _ = self.0.set(Box::new(source));
    }

    /// The current alerts of this node. Each begins with a short sentence that names this server, which clients show in
    /// a banner.
    pub fn own(&self) -> Vec<String> {
        self.0.get().map(|source| source()).unwrap_or_default()
    }
}

/// Asks all connected members for their alerts. A member that does not answer in time is skipped.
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
