//! Answers `health`: the state of the servers, and the problems that administrators see in a banner.

use std::cmp::Reverse;

use chat_state::features::powers::Power;
use node_base::env::day;
use node_storage::query::admin::ReplacedServer;
use node_storage::query::{QueryError, StateReader};
use wire::v2::admin::{Finding, NodeHealth};
use wire::v2::{Reply, reply};

use super::rejection::Rejection;
use super::requester::{Done, Requester};
use crate::service::auth::sources::guessing_warning;
use crate::service::backend::{Backend, Cluster, Health, MemberHealth};
use crate::service::client_clocks::{self, Opinion};

/// Time for which the replacement of a server counts as a problem, in milliseconds. It outlasts a weekend.
const REPLACEMENT_SHOWN_MS: u64 = 3 * 24 * 60 * 60 * 1000;

/// Collects the state of all members. Returns `None` unless the requester may see it, because only an administrator may
/// make this node ask the others.
///
/// # Errors
/// [`Rejection`] when the session has ended, or when the read fails.
pub(super) async fn collect<C: Cluster>(
    backend: &Backend<C>,
    examine: bool,
    requester: Requester,
) -> Result<Option<Health>, Rejection> {
    let who = requester.who;
    let now_ms = backend.cluster.now_ms();
    let refusal =
        backend.read(who, move |reader, _| reader.admin_refusal(who.user, who.device, Power::Overview, now_ms));
    if refusal.await?.value.is_some() {
        return Ok(None);
    }
    let mut health = backend.cluster.health(examine).await;

    // If too few users are here to decide, the administrator's own clock is the only second opinion.
    let now_ms = backend.cluster.now_ms();
    let now = backend.clock.monotonic();
    if backend.client_clocks.opinion(now_ms, now) == Opinion::TooFew
        && let Some(skew) = requester.clock.and_then(|clock| clock.skew(now_ms, now))
        && !health.warnings.iter().any(|warning| warning.starts_with(client_clocks::TITLE))
    {
        health.warnings.push(skew.warning("this device"));
    }
    Ok(Some(health))
}

/// Combines the state of the members with the problems that the replicated state shows.
pub(super) fn reply(
    reader: &StateReader,
    requester: Requester,
    health: &Health,
    now_ms: u64,
    stale: bool,
) -> Result<Done, QueryError> {
    let mut recorded = Vec::from_iter(reader.guessing_networks(now_ms)?.iter().map(guessing_warning));
    let replaced = reader.replaced_servers(now_ms, REPLACEMENT_SHOWN_MS)?;
    recorded.extend(replaced.iter().map(replacement_warning));
    Ok(requester.reply(Reply::Health(reply::Health {
        nodes: health.members.iter().map(node).collect(),
        problems: health.warnings.iter().chain(&recorded).map(String::as_str).collect(),
        stale,
        open_reports: reader.report_count(requester.who.user)?,
        paused: reader.has_paused_logins(now_ms)?,
        time_ms: health.jump.map_or(0, |jump| jump.clock_ms),
        findings: findings(&health.members),
        download: health.allows_download,
    })))
}

/// Tells administrators and operators that a server without data has taken the place of a member.
pub(crate) fn replacement_warning(ReplacedServer { name, time_ms }: &ReplacedServer) -> String {
    format!(
        "Server {name} has started without its data, and was replaced. That was on {}, and it has copied the messages from \
         the others. Unless you expected this, check its disk, and that the disk is mounted at boot",
        day(*time_ms)
    )
}

fn node(member: &MemberHealth) -> NodeHealth<'_> {
    let known = NodeHealth {
        name: &member.node.name,
        address: &member.node.address,
        leader: member.node.leader,
        voter: member.is_voter,
        online: member.is_reached,
        release: member.release.as_deref().unwrap_or_default(),
        ..NodeHealth::default()
    };
    let Some(report) = &member.report else {
        // If the report is only late, the client must ask again.
        return NodeHealth { examining: member.is_reached, ..known };
    };
    NodeHealth {
        size: report.disk_bytes,
        free: report.free_bytes,
        backup: report.backups.number(),
        backup_ms: report.backup_ms.unwrap_or(0),
        examining: report.is_examining,
        ..known
    }
}

/// The findings of all members, the problems first. One that several members have is listed once, without a name.
fn findings(members: &[MemberHealth]) -> Vec<Finding<'_>> {
    let mut merged: Vec<Finding<'_>> = Vec::new();
    for member in members {
        for found in member.report.iter().flat_map(|report| &report.findings) {
            match merged.iter_mut().find(|other| other.label == found.label && other.text == found.text) {
                Some(same) => same.node = "",
                None => merged.push(Finding {
                    node: &member.node.name,
                    label: &found.label,
                    severity: found.severity.number(),
                    text: &found.text,
                }),
            }
        }
    }
    merged.sort_by_key(|finding| Reverse(finding.severity));
    merged
}
