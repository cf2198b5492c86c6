//! Limits and timeouts of the driver and the store, each with its unit and reason. Those of the engine are in
//! [`client_core::limits`].

use client_core::limits::FIELD_BYTES_MAX;

/// Capacity of the command queue. When it is full, the caller gets `Busy` immediately. People cannot click this fast,
/// and a bulk sender should wait for answers.
pub const COMMANDS_MAX: usize = 1024;

/// Capacity of the event queue. When it is full, the driver applies backpressure: it stops reading from the node.
pub const EVENTS_MAX: usize = 1024;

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

/// Maximum concurrent DNS lookups, including abandoned ones. An unresponsive DNS server blocks each for tens of
/// seconds, and retries must not add threads without bound.
pub const LOOKUPS_MAX: usize = 4;

/// Time that a driver may spend at shutdown to send pending data.
pub const SHUTDOWN_MS_MAX: u64 = 500;

/// SQLite busy timeout. Backup programs lock the profile's database briefly.
pub const BUSY_MS: u64 = 2_000;
