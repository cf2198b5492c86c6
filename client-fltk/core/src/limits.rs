//! Client limits and timeouts, each with its unit and reason. Protocol limits are in [`wire::limits`].

use wire::limits::PIPELINE_MAX;

/// Name and version of this program, as nodes receive them in `hello`.
pub const PROGRAM: &str = concat!("samira-client/", env!("CARGO_PKG_VERSION"));

/// Addresses of one cluster that are kept. No cluster has more nodes.
pub const ADDRESSES_MAX: usize = 64;

/// Bytes of a host name; DNS allows no more.
pub const HOST_BYTES_MAX: usize = 253;

/// Changes in one event; a longer batch is split into several events.
pub const DELTAS_PER_EVENT_MAX: usize = 1024;

/// Maximum in-flight requests. Nodes allow far more, so their limit is never hit.
pub const PENDING_MAX: usize = 256;

/// Maximum in-flight writes. A node remembers the replies to this many writes, and repeats them after a reconnect.
pub const WRITES_MAX: usize = 128;

const _: () = assert!(WRITES_MAX <= wire::limits::OUTCOMES_KEPT, "no open write has lost its reply");

/// Maximum queued writes. Only a script writes this many while offline, and it gets `Busy` as backpressure.
pub const OUTBOX_MAX: usize = 10_000;

/// Send buffer size at which further requests are held back. Fits a few frames of any legal size.
pub const SEND_BUFFER_BYTES_MAX: usize = 256 << 10;

/// Silence after a request at which the node is pinged, and silence after that ping at which other nodes are probed. A node
/// that waits for a slow disk or an election still answers the ping.
pub const SUSPICION_MS: u64 = 500;

/// Milliseconds of a day.
pub const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Interval between probes for a majority. The request is small, and the user is waiting for the result.
pub const MAJORITY_PROBE_MS: u64 = 2_000;

/// Time for which receipts are batched. Nodes batch them for as long (section 17 of docs/wire.md).
pub const RECEIPT_BATCH_MS: u64 = 250;

/// Minimum interval between read receipts for rooms. Each is a write, and a large room has many readers.
pub const ROOM_RECEIPT_INTERVAL_MS: u64 = 5_000;

/// Maximum length of a name or pattern in a command. Nodes have lower limits; this one only bounds the frame size.
pub const FIELD_BYTES_MAX: usize = 1024;

/// Newest messages of a conversation that always stay in memory, and that [`crate::model::Model::hash`] covers. Each
/// start loads them for every conversation, so they are no more than fill a window.
pub const TAIL_MESSAGES: usize = 32;

/// Messages of a conversation in memory at which old read ones are dropped. They stay on disk.
pub const MEMORY_MESSAGES_MAX: usize = 800;

const _: () = assert!(PENDING_MAX < PIPELINE_MAX, "the node's own bound is never met");
const _: () = assert!(WRITES_MAX < PENDING_MAX, "writes leave capacity for other requests");

/// Milliseconds after which the user is warned that an alarm or an answer has not been confirmed (docs/wire.md, section 32).
pub const ALARM_WARNING_MS: u64 = 5_000;
