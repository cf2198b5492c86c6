//! Alerts are problems that only one node knows about, such as a failed backup. This module collects them from all
//! members, so that an administrator sees them on any node. It does the same for the reports about their machines.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use futures_util::future::join_all;
use wire::replication::rpc::{NodeFinding, NodeReport, PeerReply, PeerRequest};
use wire::v2::admin::BackupState;

use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;

/// How long a member may take to report its alerts, in addition to two network round trips.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Most alerts that are accepted from one member, and most characters that are kept of each alert.
const ALERTS_MAX: usize = 8;
const ALERT_CHARS_MAX: usize = 600;

/// Most findings that are accepted from one member. It has about a dozen, and one for each member.
const FINDINGS_MAX: usize = 48;

/// The running server, which knows its own problems. No method may block.
pub trait Source: Send + Sync {
    /// See [`Alerts::own`].
    fn alerts(&self) -> Vec<String>;

    /// See [`Alerts::own_report`].
    fn report(&self, examine: bool) -> NodeReport;
}

/// Provides the alerts of this node. All clones use the same source.
#[derive(Clone, Default)]
pub struct Alerts(Arc<OnceLock<Weak<dyn Source>>>);

impl fmt::Debug for Alerts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Alerts(..)")
    }
}

impl Alerts {
    /// Sets the source of this node's alerts. Only the first call has an effect.
    pub fn set_source(&self, source: Weak<dyn Source>) {
        let _ = self.0.set(source);
    }

    /// The current alerts of this node. Each begins with a short sentence, which clients show in a banner. That
    /// sentence names this server, unless the alert is about the whole cluster.
    pub fn own(&self) -> Vec<String> {
        self.source().map(|source| source.alerts()).unwrap_or_default()
    }

    /// Asks all connected members for their alerts. A member that does not answer in time is skipped. An alert about the
    /// whole cluster is returned once, and not at all if this node has it too.
    pub async fn of_others(&self, leadership: &Leadership) -> Vec<String> {
        let replies = ask_others(leadership, &PeerRequest::Alerts).await;
        let mut titles: BTreeSet<String> = self.own().iter().map(|alert| title(alert).to_owned()).collect();
        let mut all = Vec::new();
        for (_, reply) in replies {
            if let PeerReply::Alerts(alerts) = reply {
                all.extend(alerts.iter().take(ALERTS_MAX).map(|alert| sanitize(alert)));
            }
        }
        all.retain(|alert| titles.insert(title(alert).to_owned()));
        all
    }

    /// The state of this node's machine; `None` while the node starts or stops. With `examine`, the node also begins the
    /// checks of `node doctor`, unless it has just completed them.
    pub fn own_report(&self, examine: bool) -> Option<NodeReport> {
        Some(self.source()?.report(examine))
    }

    fn source(&self) -> Option<Arc<dyn Source>> {
        self.0.get()?.upgrade()
    }
}

/// Asks all connected members for their [`Alerts::own_report`], and returns the answers by node id. A member that does not
/// answer in time is left out.
pub async fn reports_of_others(leadership: &Leadership, examine: bool) -> BTreeMap<u64, NodeReport> {
    let mut reports = BTreeMap::new();
    for (member, reply) in ask_others(leadership, &PeerRequest::Report { examine }).await {
        let PeerReply::Report(report) = reply else { continue };
        let findings = report.findings.iter().take(FINDINGS_MAX).map(|finding| NodeFinding {
            label: sanitize(&finding.label),
            severity: finding.severity,
            text: sanitize(&finding.text),
        });
        reports.insert(member, NodeReport { findings: findings.collect(), ..report });
    }
    reports
}

/// A warning if the cluster has several members, and the `reports` of all of them say that they make no backups. A single
/// server has an alert of its own for that.
pub fn no_backups_warning(leadership: &Leadership, reports: &BTreeMap<u64, NodeReport>) -> Option<String> {
    let members = leadership.members();
    let makes_none = |id| reports.get(&id).is_some_and(|report| report.backups == BackupState::Off);
    let has_none = members.len() > 1 && members.iter().all(|(member, _)| makes_none(member.id));
    has_none.then(|| {
        "No server makes backups. Replication cannot undo a deletion, or the loss of all servers: set --backup-dir on at \
         least one"
            .to_owned()
    })
}

/// Sends a request to all connected members, and returns the replies with the members' ids.
async fn ask_others(leadership: &Leadership, request: &PeerRequest<'_>) -> Vec<(u64, PeerReply)> {
    let replies = leadership.peers().linked().into_iter().map(|linked| async move {
        let reply = linked.peer.call(Lane::Control, request, TIMEOUT + 2 * linked.peer.round_trip()).await;
        Some((linked.peer.id(), reply.ok()?))
    });
    join_all(replies).await.into_iter().flatten().collect()
}

/// The first sentence of an alert.
fn title(alert: &str) -> &str {
    alert.split_once(". ").map_or(alert, |(title, _)| title)
}

/// Bounds a text from another machine, and removes its control characters.
fn sanitize(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).take(ALERT_CHARS_MAX).collect()
}
