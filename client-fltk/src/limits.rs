//! Client limits and timeouts, each with its unit and reason. Protocol limits are in [`wire::limits`].

use wire::limits::PIPELINE_MAX;

/// Name and version of this program, as nodes receive them in `hello`.
pub const PROGRAM: &str = concat!("samira-client/", env!("CARGO_PKG_VERSION"));

/// Addresses of one cluster that are kept. No cluster has more nodes.
pub const ADDRESSES_MAX: usize = 64;

/// Bytes of a host name; DNS allows no more.
pub const HOST_BYTES_MAX: usize = 253;

/// Capacity of the command queue. When it is full, the caller gets `Busy` immediately. People cannot click this fast,
/// and a bulk sender should wait for answers.
pub const COMMANDS_MAX: usize = 1024;

/// Capacity of the event queue. When it is full, the driver applies backpressure: it stops reading from the node.
pub const EVENTS_MAX: usize = 1024;

/// Changes in one event; a longer batch is split into several events.
pub const DELTAS_PER_EVENT_MAX: usize = 1024;

/// Maximum in-flight requests. Nodes allow far more, so their limit is never hit.
pub const PENDING_MAX: usize = 256;

/// Maximum in-flight writes. A node remembers the replies to this many writes, and repeats them after a reconnect.
pub const WRITES_MAX: usize = 128;

const _: () = assert!(WRITES_MAX <= wire::limits::OUTCOMES_KEPT, "no open write has lost its reply");

/// Maximum queued writes. Only a script writes this many while offline, and it gets `Busy` as backpressure.
pub const OUTBOX_MAX: usize = 10_000;

/// Maximum programs attached to a profile's owner. Further ones wait.
pub const ATTACHED_MAX: usize = 16;

/// Maximum unparsed command bytes from an attached program. JSON expands a byte of text to at most six, and the name
/// needs space too.
pub const ATTACHED_COMMAND_BYTES_MAX: usize = 6 * wire::limits::MESSAGE_TEXT_BYTES_MAX + 16 * FIELD_BYTES_MAX;

/// Bytes of events, beyond the first model, that wait for an attached program before it is disconnected. A stopped
/// program must neither block the owner nor fill its memory.
pub const ATTACHED_BACKLOG_BYTES_MAX: usize = 16 << 20;

/// Bytes that one read takes from the socket.
pub const READ_BYTES: usize = 64 << 10;

/// Send buffer size at which further requests are held back. Fits a few frames of any legal size.
pub const SEND_BUFFER_BYTES_MAX: usize = 256 << 10;

/// Timeout for a DNS lookup, and again for each address until the node has answered the hello. A LAN needs 10 ms, a bad
/// radio link some hundreds. With several addresses, this is the longest wait before the next one is tried.
pub const CONNECT_MS_MAX: u64 = 5_000;

/// Milliseconds to wait for DNS before the cached addresses of a name are tried. A working resolver is faster, and a
/// late answer is cached for the next attempt.
pub const CACHED_LOOKUP_MS_MAX: u64 = 500;

/// Maximum concurrent DNS lookups, including abandoned ones. An unresponsive DNS server blocks each for tens of
/// seconds, and retries must not add threads without bound.
pub const LOOKUPS_MAX: usize = 4;

/// Failure detector: the connection is closed after this much silence, and a ping is sent after half of it. The user
/// learns of a dead connection within ten seconds, and a lossy link has time to retransmit.
pub const SILENCE_TIMEOUT_MS: u64 = 8_000;

/// Interval between probes for a majority. The request is small, and the user is waiting for the result.
pub const MAJORITY_PROBE_MS: u64 = 2_000;

/// Maximum IP addresses per host in a failover probe. A machine has one or two of each family.
pub const PROBES_PER_HOST_MAX: usize = 4;

/// Time for which receipts are batched. Nodes batch them for as long (section 17 of docs/wire.md).
pub const RECEIPT_BATCH_MS: u64 = 250;

/// Time that a driver may spend at shutdown to send pending data.
pub const SHUTDOWN_MS_MAX: u64 = 500;

/// Maximum length of a name or pattern in a command. Nodes have lower limits; this one only bounds the frame size.
pub const FIELD_BYTES_MAX: usize = 1024;

/// Newest messages of a conversation that always stay in memory, and that [`crate::model::Model::hash`] covers.
pub const TAIL_MESSAGES: usize = 200;

/// Messages of a conversation in memory at which old read ones are dropped. They stay on disk.
pub const MEMORY_MESSAGES_MAX: usize = 4 * TAIL_MESSAGES;

/// SQLite busy timeout. Backup programs lock the profile's database briefly.
pub const BUSY_MS: u64 = 2_000;

const _: () = assert!(PENDING_MAX < PIPELINE_MAX, "the node's own bound is never met");
const _: () = assert!(WRITES_MAX < PENDING_MAX, "writes leave capacity for other requests");
