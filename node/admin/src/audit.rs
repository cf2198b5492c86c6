//! `audit`.

use serde_json::json;
use wire::v2::admin::OwnedAuditEntry;

use crate::args::AuditArgs;
use crate::cluster::Cluster;
use crate::terminal::{Output, moment};

/// Runs the command. The oldest entry comes first, as in a log.
///
/// # Errors
/// See [`Cluster::Error`].
pub fn run<C: Cluster>(cluster: &mut C, AuditArgs { limit, before }: AuditArgs) -> Result<Output, C::Error> {
    let entries = cluster.audit(before.unwrap_or(0), limit.get().saturating_add(1))?;
    let rows = entries.iter().take(limit.get()).rev().map(|entry| {
        let OwnedAuditEntry { id, time_ms, act, conversation, name, .. } = entry;
        let text = entry.wire().to_string();
        let [by, user] = [&entry.by, &entry.person].map(|person| person.as_ref().map(|person| &person.username));
        let (conversation, room) = (*conversation != 0).then_some((conversation, name)).unzip();
        let object = json!({
            "type": "audit", "id": id, "time_ms": time_ms, "act": act, "by": by, "user": user,
            "conversation": conversation, "room": room, "text": text,
        });
        (object, [id.to_string(), moment(*time_ms), text])
    });
    let mut output = Output::list("entries", ["id", "time", "action"], rows);
    output.note.extend((entries.len() > limit.get()).then_some("There are older entries: raise --limit to see them."));
    Ok(output)
}
