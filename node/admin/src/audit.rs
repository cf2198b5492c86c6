//! The `audit` command, which prints the log of what administrators and operators have done.

use serde_json::{Value, json};
use wire::v2::admin::OwnedAuditEntry;

use crate::args::AuditArgs;
use crate::cluster::Cluster;
use crate::terminal::{Output, moment};

/// Runs `audit`. It selects the newest `limit` entries, and prints them in chronological order.
///
/// # Errors
/// See [`Cluster::Error`].
pub fn run<C: Cluster>(cluster: &mut C, AuditArgs { limit, before }: AuditArgs) -> Result<Output, C::Error> {
    // One more entry than needed is requested, in order to learn whether older entries exist.
    let entries = cluster.audit(before.unwrap_or(0), limit.get().saturating_add(1))?;
    let has_older_entries = entries.len() > limit.get();

    let rows = entries.iter().take(limit.get()).rev().map(row);
    let mut output = Output::list("entries", ["id", "time", "action"], rows);
    if has_older_entries {
        output.note += "There are older entries: raise --limit to see them.";
    }
    Ok(output)
}

/// Describes an audit entry as a JSON object and as the cells of a table row.
fn row(entry: &OwnedAuditEntry) -> (Value, [String; 3]) {
    let text = entry.wire().to_string();
    let actor = entry.by.as_ref().map(|person| &person.username);
    let affected_user = entry.person.as_ref().map(|person| &person.username);
    let has_room = entry.conversation != 0;

    let object = json!({
        "type": "audit", "id": entry.id, "time_ms": entry.time_ms, "act": entry.act, "by": actor, "user": affected_user,
        "conversation": has_room.then_some(entry.conversation), "room": has_room.then_some(&entry.name), "text": text,
    });
    (object, [entry.id.to_string(), moment(entry.time_ms), text])
}
