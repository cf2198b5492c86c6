//! The bodies have the shape that each monitor's source gives them, without the keys that nothing here reads.

use chat_state::alert::{ALERT_KEYS_MAX, Alert, AlertKey};
use http::{HeaderMap, HeaderName, HeaderValue};
use serde_json::{Value, json};

use super::Declaration;
use crate::slack::webhook::parse;

fn alert_of(payload: &Value) -> Option<Alert> {
    parse(payload.to_string().as_bytes(), "").unwrap().alert
}

fn text_of(payload: &Value) -> String {
    parse(payload.to_string().as_bytes(), "").unwrap().text
}

fn declared(headers: &[(&'static str, &[u8])], query: &str, payload: &Value) -> Option<Alert> {
    let header = |&(name, value)| (HeaderName::from_static(name), HeaderValue::from_bytes(value).unwrap());
    Declaration::new(&headers.iter().map(header).collect::<HeaderMap>(), query).alert(alert_of(payload))
}

/// The key of the only fault in a report, which must be firing.
#[track_caller]
fn firing_key(alert: Option<Alert>) -> AlertKey {
    match alert {
        Some(Alert::Report { firing, recovered }) if firing.len() == 1 && recovered.is_empty() => firing[0],
        other => panic!("{other:?} is not one firing fault"),
    }
}

fn recovery_of(key: AlertKey) -> Alert {
    Alert::Report { firing: Vec::new(), recovered: vec![key] }
}

fn kuma(id: u64, name: &str, status: u64, message: &str) -> Value {
    json!({"heartbeat": {"monitorID": id, "status": status, "time": "2027-01-09 03:00:00.120", "msg": message},
        "monitor": {"id": id, "name": name, "type": "http"}, "msg": message})
}

fn freezer(number: usize, status: &str) -> Value {
    json!({"status": status, "labels": {"alertname": "FreezerWarm", "freezer": number.to_string()},
        "annotations": {"summary": format!("Freezer {number} is warm")}, "startsAt": "2027-01-09T03:00:00Z",
        "endsAt": "0001-01-01T00:00:00Z", "generatorURL": "", "fingerprint": format!("{number:016x}")})
}

fn group(alerts: &[Value]) -> Value {
    let status = if alerts.iter().all(|alert| alert["status"] == "resolved") { "resolved" } else { "firing" };
    json!({"receiver": "samira", "status": status, "alerts": alerts, "groupLabels": {"alertname": "FreezerWarm"},
        "version": "4", "groupKey": "{}:{alertname=\"FreezerWarm\"}", "truncatedAlerts": 0})
}

fn with(mut object: Value, key: &str, value: impl Into<Value>) -> Value {
    object[key] = value.into();
    object
}

fn attachment(colour: &str, key: &str, text: &str) -> Value {
    json!({"attachments": [{"color": colour, key: text}]})
}

fn embed(colour: u32, key: &str, text: &str) -> Value {
    json!({"content": "", "embeds": [{"color": colour, key: text}]})
}

#[test]
fn header_or_query_names_the_fault() {
    let text = json!({"text": "warm"});
    let key = firing_key(declared(&[("alert-key", "Tür 1".as_bytes())], "", &text));
    assert_eq!(
        firing_key(declared(&[], "wait=true&alert-key=T%C3%BCr+1&alert-status=firing", &json!({"text": "hot"}))),
        key
    );
    assert_eq!(firing_key(declared(&[("alert-key", "Tür 1".as_bytes())], "alert-key=other", &text)), key);
    assert_eq!(declared(&[("alert-status", b"Resolved")], "alert-key=T%C3%BCr%201", &text), Some(recovery_of(key)));
    assert_ne!(
        firing_key(declared(&[], "alert-key=T%FCr", &text)),
        firing_key(declared(&[], "alert-key=T%E4r", &text))
    );

    assert_eq!(declared(&[], "alert-status=resolved", &text), Some(Alert::Recovery));
    assert_eq!(declared(&[], "alert-key=door&alert-status=pressed", &text), Some(Alert::Press));
    assert_eq!(declared(&[("alert-key", b"")], "alert-key=&alert-status=&monkey=1", &text), None);
}

#[test]
fn unknown_or_contradictory_status_always_rings() {
    let up = kuma(1, "Freezer 1", 1, "[Freezer 1] [✅ Up] 200 - OK");
    for query in [
        "alert-status=unresolved",
        "alert-key=a&alert-status=ok",
        "alert-status=%FF",
        "alert-status=resolved&alert-status=firing",
    ] {
        assert_eq!(declared(&[], query, &up), Some(Alert::Press), "{query}");
    }
    assert_eq!(declared(&[("alert-status", b"resolved")], "alert-status=pressed", &up), Some(Alert::Press));
}

#[test]
fn declaration_overrules_only_what_it_states() {
    let down = kuma(1, "Freezer 1", 0, "[Freezer 1] [🔴 Down] timeout");
    let up = kuma(1, "Freezer 1", 1, "[Freezer 1] [✅ Up] 200 - OK");
    let key = firing_key(declared(&[], "alert-key=a", &down));
    assert_eq!(declared(&[], "alert-key=a", &up), Some(recovery_of(key)));
    assert_eq!(firing_key(declared(&[], "alert-key=a&alert-status=firing", &up)), key);
    assert_eq!(declared(&[], "alert-status=firing", &down), alert_of(&down));
    assert_eq!(declared(&[], "alert-status=firing", &up), None);
}

#[test]
fn uptime_kuma_is_identified_by_its_monitor() {
    let down = kuma(1, "Up", 0, "[Up] [🔴 Down] timeout");
    let key = firing_key(alert_of(&down));
    assert_eq!(firing_key(alert_of(&kuma(1, "Up", 0, "[Up] [🔴 Down] connect ECONNREFUSED"))), key);
    assert_ne!(firing_key(alert_of(&kuma(2, "Up", 0, "[Up] [🔴 Down] timeout"))), key);
    assert_ne!(firing_key(alert_of(&kuma(1, "Door", 0, "[Door] [🔴 Down] timeout"))), key);
    assert_eq!(alert_of(&kuma(1, "Up", 1, "[Up] [✅ Up] 200 - OK")), Some(recovery_of(key)));

    let form = format!("--x\r\nContent-Disposition: form-data; name=\"data\"\r\n\r\n{down}\r\n--x--\r\n");
    let parsed = parse(form.as_bytes(), "").unwrap();
    assert_eq!((firing_key(parsed.alert), &*parsed.text), (key, "[Up] [🔴 Down] timeout"));
}

#[test]
fn other_notices_of_uptime_kuma_are_identified_by_their_text() {
    for notice in ["Samira Testing", "[Shop][https://a.example] server certificate a.example will expire in 7 days"] {
        assert_eq!(alert_of(&json!({"heartbeat": null, "monitor": null, "msg": notice})), None);
    }
    for pending_or_maintenance in [2, 3] {
        assert_eq!(alert_of(&kuma(1, "Shop", pending_or_maintenance, "[Shop] [🔴 Down] ")), None);
    }
}

#[test]
fn alertmanager_reports_each_alert_of_a_group() {
    let key = |alert: Value| firing_key(alert_of(&group(&[alert])));
    let first = key(freezer(1, "firing"));
    let second = key(freezer(2, "firing"));
    assert_ne!(first, second);
    assert_eq!(key(with(freezer(1, "firing"), "annotations", json!({"summary": "warmer"}))), first);
    assert_eq!(key(freezer(1, "suppressed")), first);
    assert_ne!(key(with(freezer(1, "firing"), "startsAt", "2027-01-09T03:05:00Z")), first);
    let without_fingerprint = |number| key(with(freezer(number, "firing"), "fingerprint", Value::Null));
    assert_ne!(without_fingerprint(1), without_fingerprint(2));

    let mixed = group(&[freezer(1, "resolved"), freezer(2, "firing")]);
    assert_eq!(alert_of(&mixed), Some(Alert::Report { firing: vec![second], recovered: vec![first] }));
    assert_eq!(alert_of(&group(&[freezer(1, "resolved")])), Some(recovery_of(first)));
}

#[test]
fn group_that_is_incomplete_or_too_large_rings() {
    let resolved = group(&[freezer(1, "resolved")]);
    assert_eq!(alert_of(&with(resolved.clone(), "truncatedAlerts", 1)), Some(Alert::Press));
    assert_eq!(alert_of(&with(resolved, "status", "firing")), Some(Alert::Press));
    assert_eq!(alert_of(&group(&[])), None);
    assert_eq!(alert_of(&group(&[json!({"status": "firing"})])), None);

    let many = |count, status| alert_of(&group(&Vec::from_iter((0..count).map(|number| freezer(number, status)))));
    assert!(matches!(many(ALERT_KEYS_MAX, "firing"), Some(Alert::Report { .. })));
    assert_eq!(many(ALERT_KEYS_MAX + 1, "firing"), Some(Alert::Press));
    assert_eq!(many(ALERT_KEYS_MAX + 1, "resolved"), Some(Alert::Recovery));
}

#[test]
fn message_of_alertmanager_begins_with_the_newest_firing_alert() {
    let mut newest = with(freezer(3, "firing"), "startsAt", "2027-01-09T03:00:00.5Z");
    newest["annotations"] = json!({"description": "Freezer 3\nis on fire", "runbook": "Call 112"});
    newest["generatorURL"] = "http://prometheus.example/graph".into();
    let payload = with(group(&[freezer(1, "resolved"), freezer(2, "firing"), newest]), "truncatedAlerts", 4);
    let expected = "\
        **FreezerWarm**: Freezer 3 is on fire (`freezer=3`)\n\
        **FreezerWarm**: Freezer 2 is warm (`freezer=2`)\n\
        🟢 Resolved: **FreezerWarm**: Freezer 1 is warm (`freezer=1`)\n\
        Alerts that the sender has left out: 4\n\n\
        `alertname=FreezerWarm, freezer=3`\n**runbook**: Call 112\nhttp://prometheus.example/graph\n\n\
        `alertname=FreezerWarm, freezer=2`\n\n\
        `alertname=FreezerWarm, freezer=1`";
    assert_eq!(text_of(&payload), expected);

    let bare = with(freezer(1, "firing"), "annotations", json!({}));
    assert_eq!(text_of(&group(&[bare])), "**FreezerWarm**\n\n`alertname=FreezerWarm, freezer=1`");
}

#[test]
fn message_of_grafana_begins_with_the_summary_unless_it_has_a_template() {
    let mut grafana = with(group(&[freezer(1, "firing")]), "state", "alerting");
    grafana["title"] = "[FIRING:1] FreezerWarm Lab (1)".into();
    grafana["message"] = "**Firing**\n\nValue: A=-41\nLabels:\n - alertname = FreezerWarm\n".into();
    let text = text_of(&grafana);
    assert!(text.starts_with("**FreezerWarm**: Freezer 1 is warm\n\n**[FIRING:1] FreezerWarm Lab (1)**\n"), "{text}");
    assert_eq!(alert_of(&grafana), alert_of(&group(&[freezer(1, "firing")])));

    assert!(text_of(&with(grafana.clone(), "title", "Go to B12")).starts_with("**Go to B12**\n**Firing**"));
    assert_eq!(text_of(&with(grafana, "message", "Go to B12")), "**[FIRING:1] FreezerWarm Lab (1)**\nGo to B12");
}

#[test]
fn legacy_alert_of_grafana_is_identified_by_its_rule_state_and_series() {
    let legacy = |state: &str, metric: &str, value: i32| {
        alert_of(&json!({"title": "[Alerting] ok", "ruleId": 7, "ruleName": "ok", "state": state, "message": "warm",
            "evalMatches": [{"metric": metric, "value": value, "tags": null}]}))
    };
    let key = firing_key(legacy("alerting", "freezer 1", -41));
    assert_eq!(firing_key(legacy("alerting", "freezer 1", -40)), key);
    assert_ne!(firing_key(legacy("alerting", "freezer 2", -41)), key);
    assert_ne!(firing_key(legacy("no_data", "freezer 1", -41)), key);
    assert_eq!(legacy("ok", "freezer 1", -80), Some(Alert::Recovery));
}

#[test]
fn recognises_recoveries_in_the_formats_of_slack_and_discord() {
    let gatus = "An alert for *lab/freezer* has been resolved after passing successfully 2 time(s) in a row:\n> warm";
    let netdata = with(attachment("good", "title", "disk space"), "username", "netdata on db1");
    let recoveries = [
        // Alertmanager, also with a title of the operator's.
        attachment("good", "title", "[RESOLVED] FreezerWarm (b12)"),
        json!({"attachments": [{"color": "good", "title": "Freezer", "fallback": "[RESOLVED] FreezerWarm | http://a"}]}),
        embed(0x2e_cc71, "title", "[RESOLVED] FreezerWarm (b12)"),
        // Grafana, also with an image, and its legacy alerts.
        attachment("#36a64f", "title", "[RESOLVED] FreezerWarm Lab"),
        json!({"content": "**Resolved**", "embeds": [{"color": 0x36_a64f, "title": "[RESOLVED]  (FreezerWarm)"},
            {"color": 0x36_a64f, "title": "FreezerWarm", "image": {"url": "http://a/b.png"}}]}),
        attachment("#36a64f", "title", "[OK] Freezer"),
        // Uptime Kuma.
        json!({"text": "[Shop] [✅ Up] 200 - OK <!channel>", "attachments": [{"color": "#2eb886", "blocks": []}]}),
        json!({"text": "Uptime Kuma Alert\n[Shop] [✅ Up] ", "attachments": [{"color": "#2eb886", "blocks": []}]}),
        json!({"text": "Shop\n[Shop] [✅ Up] 200 - OK", "attachments": []}),
        json!({"text": "_Lab / Cellar_\nShop\n[Shop] [✅ Up] 200 - OK", "attachments": []}),
        embed(0x00_ff00, "title", "✅ Your service Shop is up! ✅"),
        json!({"username": "Uptime Kuma", "content": "🟢 Shop is up."}),
        // Gatus, Healthchecks, Netdata and Zabbix.
        attachment("#36A64F", "text", gatus),
        embed(0x2e_cc71, "description", &gatus.replace('*', "**")),
        attachment("good", "fallback", "The check \"Backup\" is UP."),
        with(netdata, "text", "db1 recovered, `disk_space._`, *disk space*"),
        json!({"embeds": [{"color": 0x00_9900, "title": "OK: Disk is full",
            "url": "http://zabbix.example/tr_events.php?triggerid=1&eventid=2"}]}),
    ];
    for payload in recoveries {
        assert_eq!(alert_of(&payload), Some(Alert::Recovery), "{payload}");
    }
}

#[test]
fn text_that_only_resembles_a_recovery_is_none() {
    let gatus =
        "An alert for *x has been resolved after passing successfully * has been triggered due to having failed";
    let netdata = with(attachment("danger", "title", "disk space"), "username", "netdata on recovered");
    let faults = [
        json!({"text": "The temperature is up"}),
        json!({"text": "[RESOLVED] is what it should say"}),
        json!({"message": "Smoke in B12", "state": "ok", "status": "resolved"}),
        attachment("good", "title", "The door is open"),
        attachment("danger", "title", "[RESOLVED] is the name of this alert"),
        attachment("good", "title", "[FIRING:1, RESOLVED:1] FreezerWarm"),
        attachment("good", "title", "[FIRING:1] [RESOLVED]"),
        json!({"attachments": [{"color": "good", "title": "[RESOLVED] A"}, {"color": "danger", "title": "B"}]}),
        json!({"attachments": [{"color": "good", "title": "[RESOLVED] A"}, {"color": "good", "title": "[FIRING:1] B"}]}),
        json!({"text": "Fire in B12", "attachments": [{"color": "good", "title": "[OK] Sprinklers"}]}),
        json!({"text": "[a] [✅ Up] [b] [🔴 Down] timeout", "attachments": []}),
        json!({"text": "Shop\n[Shop] [🔴 Down] the page says\nShop\n[Shop] [✅ Up]", "attachments": []}),
        json!({"text": "Fire in B12\n[Shop] [✅ Up] 200 - OK", "attachments": []}),
        json!({"text": "[Shop] [✅ Up] 200 - OK\nFire in B12", "attachments": []}),
        embed(0xff_0000, "title", "❌ Your service ✅ Your service Shop is up! ✅ went down. ❌"),
        json!({"username": "Uptime Kuma", "content": "🔴 🟢 Shop is up. is down."}),
        json!({"username": "Uptime Kuma", "content": "🟢 Shop is up.\n🔴 Freezer is down.\n🟢 Door is up."}),
        attachment("#DD0000", "text", gatus),
        attachment("danger", "fallback", "The check \"a\" is UP.\" is DOWN."),
        with(netdata, "text", "recovered is critical, `disk_space._`, *disk space*"),
        json!({"embeds": [{"color": 0xe4_5959, "title": "PROBLEM: OK: Disk is full",
            "url": "http://zabbix.example/tr_events.php?triggerid=1&eventid=2"}]}),
    ];
    for payload in faults {
        assert_eq!(alert_of(&payload), None, "{payload}");
    }
}
