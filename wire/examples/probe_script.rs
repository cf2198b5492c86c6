//! Writes a node's side of a session to a file, with the deepest nesting that a frame may have. `cargo xtask size` feeds
//! it to the firmware probes.

use serde_json::json;
use wire::codec::Codec;
use wire::limits::DEPTH_MAX;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let nested = |around| (around..DEPTH_MAX).fold(json!("é"), |inner, _| json!({ "future": inner }));
    let message = json!({"id": 9, "conversation": 1, "number": 2, "sender": 4, "text": "hello", "future": nested(4)});
    let summary = json!({"conversation": 1, "members": [{"person": {"username": "alice", "future": nested(7)}}]});
    let mut bytes = wire::samira2::PREFACE.to_vec();
    for frame in [
        json!({"re": 1, "welcome": {"samira": 2, "cluster": "1".repeat(16), "nodes": [{"address": "a:1"}]}}),
        json!({"re": 2, "session": {"user": 2, "device": 3}}),
        json!({"re": 3, "changes": {"conversations": [summary], "cursor": 7}}),
        json!({"re": 4, "sent": {"conversation": 1, "number": 1}}),
        json!({ "message": message }),
        json!({"re": 5, "messages": {"messages": [message]}}),
    ] {
        Codec::Samira2.encode_frame_to_vec(&frame, &mut bytes)?;
    }
    Ok(std::fs::write(std::env::args_os().nth(1).ok_or("usage: probe_script FILE")?, bytes)?)
}
