//! Whether an alarm that a node pushes is recent enough to ring.

use serde_json::json;

use super::rooms::{BO, Client, ROOM};

const HOUR_MS: u64 = 60 * 60 * 1000;

/// Pushes an alarm that the cluster has dated `time_ms`, and returns whether it rings. The `welcome` had the time 0.
fn rings(client: &mut Client, time_ms: u64) -> bool {
    let alarm = json!({"number": 50, "sender": BO, "time_ms": time_ms, "mode": 1});
    client.push(json!({"room": {"id": 200, "conversation": ROOM, "room": {"name": "lab", "size": 2, "alarm": alarm}}}));
    let now_ms = client.model.cluster_time_ms(client.now.unix_ms);
    client.model.alarm(ROOM).unwrap().is_ringing(now_ms)
}

#[test]
fn alarm_rings_although_the_devices_clock_was_set_after_connecting() {
    let mut client = Client::in_room(json!({}));
    client.now.unix_ms += 24 * HOUR_MS;
    assert!(rings(&mut client, 1));
}

#[test]
fn alarm_rings_although_the_servers_clocks_were_set_forward() {
    assert!(rings(&mut Client::in_room(json!({})), 24 * HOUR_MS));
}

#[test]
fn alarm_that_commits_an_hour_late_does_not_ring() {
    let mut client = Client::in_room(json!({}));
    client.now.monotonic = client.now.monotonic.after(HOUR_MS);
    client.now.unix_ms += HOUR_MS;
    assert!(!rings(&mut client, 1));
}
