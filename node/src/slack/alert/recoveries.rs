//! Recognises the recoveries that monitors send in the formats of Slack and Discord, which have no field for a status.
//!
//! A missed recovery wakes somebody, but a false one hides an emergency. So a monitor's exact wording must stand in the
//! place that it fills itself, where no name of a check can, and nothing may have another colour than green.

use serde_json::Value;

use crate::slack::payload::{GREEN_DOT, dot, first_text, items, text_of};

/// Whether a payload is a recovery with the default wording of a known monitor.
pub(super) fn is_recovery(payload: &Value) -> bool {
    // Slack's attachments and Discord's embeds.
    let cards = Vec::from_iter(items(&payload["attachments"]).iter().chain(items(&payload["embeds"])));
    if !cards.iter().all(|card| is_green(card) && !text_of(&card["title"]).starts_with("[FIRING")) {
        return false;
    }
    let text = text_of(&payload["text"]);
    match cards.first() {
        // A text above the attachment may be about something else.
        Some(card) if text.is_empty() => is_recovery_card(card),
        Some(_) => is_uptime_kuma_text(text) || is_netdata_text(payload),
        None if text.is_empty() => is_uptime_kuma_line(text_of(&payload["content"])),
        None => is_uptime_kuma_text(text),
    }
}

fn is_green(card: &Value) -> bool {
    let colour = &card["color"];
    colour.as_u64().map_or_else(|| dot(text_of(colour)), |number| dot(&format!("{number:06x}"))) == GREEN_DOT
}

fn is_between(text: &str, start: &str, end: &str) -> bool {
    text.strip_prefix(start).is_some_and(|rest| rest.ends_with(end))
}

/// Whether a green attachment or embed says that a fault is over.
fn is_recovery_card(card: &Value) -> bool {
    let title = text_of(&card["title"]);
    let fallback = text_of(&card["fallback"]);
    let text = first_text(card, &["text", "description"]);

    // Alertmanager keeps its default title in the fallback if the operator has written another.
    let is_alertmanager_or_grafana = title.starts_with("[RESOLVED]") || fallback.starts_with("[RESOLVED]");
    let is_legacy_grafana = title.starts_with("[OK] ");
    let is_uptime_kuma = is_between(title, "✅ Your service ", " is up! ✅");
    let is_gatus =
        text.starts_with("An alert for *") && text.contains("* has been resolved after passing successfully ");
    let is_healthchecks = is_between(fallback, "The check \"", "\" is UP.");
    // Zabbix has this colour only for a problem that is resolved. Its title depends on the operator's templates.
    let is_zabbix = card["color"] == 0x00_9900 && text_of(&card["url"]).contains("/tr_events.php?");
    is_alertmanager_or_grafana || is_legacy_grafana || is_uptime_kuma || is_gatus || is_healthchecks || is_zabbix
}

/// Uptime Kuma's text for Slack: `[NAME] [✅ Up] DETAILS`, which may follow a line with its groups and one with a title.
fn is_uptime_kuma_text(text: &str) -> bool {
    let mut lines = text.lines().rev();
    let Some((name, _)) = lines.next().and_then(|last| last.strip_prefix('[')?.split_once("] [✅ Up]")) else {
        return false;
    };
    lines.next().is_none_or(|title| title == name || title == "Uptime Kuma Alert")
        && lines.next().is_none_or(|groups| is_between(groups, "_", "_"))
        && lines.next().is_none()
        && !text.contains("[🔴 Down]")
}

/// Uptime Kuma's minimalist text for Discord.
fn is_uptime_kuma_line(text: &str) -> bool {
    is_between(text, "🟢 ", " is up.") && !text.contains(['\n', '🔴'])
}

/// Netdata's text for Slack and Discord, which begins with `HOST recovered,`.
fn is_netdata_text(payload: &Value) -> bool {
    let after_host = text_of(&payload["text"]).split_once(' ').map_or("", |(_, rest)| rest);
    text_of(&payload["username"]).starts_with("netdata on ") && after_host.starts_with("recovered,")
}
