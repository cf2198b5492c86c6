//! Derives what a webhook request reports, by which an alarm room tells an emergency from a repeat or a recovery.
//!
//! The sender's [`Declaration`] comes first, and then the format of a known monitor. With neither there is no [`Alert`],
//! and the state machine identifies the post by its text. In doubt, the result is one that rings.

pub(super) mod alertmanager;
mod declaration;
mod recoveries;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use chat_state::alert::Alert;
use serde_json::{Value, json};

use self::alertmanager::Group;
pub(crate) use self::declaration::Declaration;
use super::payload::{items, text_of};

/// What a payload reports, if it has the format of a known monitor.
pub(super) fn infer(payload: &Value) -> Option<Alert> {
    if let Some(group) = Group::parse(payload) {
        return Some(group.alert());
    }
    uptime_kuma(payload)
        .or_else(|| legacy_grafana(payload))
        .or_else(|| recoveries::is_recovery(payload).then_some(Alert::Recovery))
}

/// Uptime Kuma's own format. Its tests and its notices about certificates and domains have `null` as their monitor.
fn uptime_kuma(payload: &Value) -> Option<Alert> {
    const DOWN: u64 = 0;
    const UP: u64 = 1;
    let monitor = &payload["monitor"];
    // Two installations that share a webhook have the same ids, but hardly the same names for them.
    let name = json!(["uptime-kuma", monitor["id"].as_u64()?, monitor["name"]]).to_string();
    match payload["heartbeat"]["status"].as_u64()? {
        DOWN => Some(Alert::firing(&name)),
        UP => Some(Alert::recovered(&name)),
        // It does not notify of "pending" and "maintenance".
        _ => None,
    }
}

/// The format of Grafana's legacy alerting. A rule has one state for all its series, so a reminder that lists another
/// series is another fault, and `ok` does not say which have recovered.
fn legacy_grafana(payload: &Value) -> Option<Alert> {
    let rule = payload["ruleId"].as_u64()?;
    let rule_name = payload["ruleName"].as_str()?;
    let matches = payload.get("evalMatches")?;
    let state = text_of(&payload["state"]);
    if state == "ok" {
        return Some(Alert::Recovery);
    }
    let series: BTreeSet<String> =
        items(matches).iter().map(|found| json!([found["metric"], found["tags"]]).to_string()).collect();
    Some(Alert::firing(&json!(["grafana", rule, rule_name, state, series]).to_string()))
}
