//! Bounds of the client, each with its unit and its reason. Bounds of the protocol are in [`wire::limits`].

use wire::limits::PIPELINE_MAX;

/// Name and version of this program, as nodes receive them in `hello`.
pub const PROGRAM: &str = concat!("samira-client/", env!("CARGO_PKG_VERSION"));

/// Addresses of one cluster that are kept. No cluster has more nodes.
pub const ADDRESSES_MAX: usize = 64;

/// Bytes of a host name; DNS allows no more.
pub const HOST_BYTES_MAX: usize = 253;

/// Commands that wait for the driver. When the queue is full, the caller receives `Busy` at once. People cannot click
/// this fast, and a program that sends in bulk should wait for answers.
pub const COMMANDS_MAX: usize = 1024;

/// Notes that wait for the program. When the queue is full, the driver stops reading from the node until the program
/// takes some.
pub const NOTES_MAX: usize = 1024;

/// Changes in one note; a longer batch is split into several notes.
pub const DELTAS_PER_NOTE_MAX: usize = 1024;

/// Requests of this client that are open at once. Nodes allow far more, so their bound is never met.
pub const PENDING_MAX: usize = 256;

/// Writes that are sent and not answered. A node remembers the replies to as many writes, and repeats them after a lost
/// connection.
pub const WRITES_MAX: usize = 128;

const _: () = assert!(WRITES_MAX <= wire::limits::OUTCOMES_KEPT, "no open write has lost its reply");

/// Writes that wait in the outbox. Only a program writes this many without a connection, and it receives `Busy` to slow
/// it down.
pub const OUTBOX_MAX: usize = 10_000;

/// Programs that are attached to the owner of a profile at once. Further ones wait for their turn.
pub const ATTACHED_MAX: usize = 16;

/// Bytes of an attached program's commands that wait to be parsed. JSON turns one byte of text into six at most, and the
/// name needs room too.
pub const ATTACHED_COMMAND_BYTES_MAX: usize = 6 * wire::limits::MESSAGE_TEXT_BYTES_MAX + 16 * FIELD_BYTES_MAX;

/// Bytes of notes, beyond the first model, that wait for an attached program before it is disconnected. A stopped
/// program must neither block the owner nor fill its memory.
pub const ATTACHED_BACKLOG_BYTES_MAX: usize = 16 << 20;

/// Bytes that one read takes from the socket.
pub const READ_BYTES: usize = 64 << 10;

/// Bytes waiting to be sent at which further requests are held back. There is room for a few frames of any legal size.
pub const SEND_BUFFER_BYTES_MAX: usize = 256 << 10;

/// Milliseconds for the look-up of a name, and again for each address until the node has answered the hello. A LAN
/// needs 10, a bad radio link some hundreds. With several addresses, this is the longest wait for the next one.
pub const CONNECT_MS_MAX: u64 = 5_000;

/// Milliseconds to wait for DNS before the cached addresses of a name are tried. A working resolver is faster, and a
/// late answer is cached for the next attempt.
pub const CACHED_LOOKUP_MS_MAX: u64 = 500;

/// Name look-ups that run at once, abandoned ones included. A silent name server keeps each for tens of seconds, and
/// new attempts must not add threads without end.
pub const LOOKUPS_MAX: usize = 4;

/// Milliseconds that a node may be silent before its connection is given up. A ping goes out after half of them. The
/// user learns within ten seconds that the connection is dead, and a link that loses packets has time to repeat them.
pub const PATIENCE_MS: u64 = 8_000;

/// Milliseconds between two checks whether a majority has returned. The request is small, and people wait for the
/// result.
pub const STALE_MS: u64 = 2_000;

/// IP addresses of one host that are asked for a majority at once. A machine has one or two of each family.
pub const SCOUTS_PER_HOST_MAX: usize = 4;

/// Milliseconds for which marks are gathered before they are sent. Nodes gather them for as long (section 17 of
/// docs/wire.md).
pub const MARKS_MS: u64 = 250;

/// Milliseconds that a driver may take at its end to send what is left.
pub const GOODBYE_MS_MAX: u64 = 500;

/// Bytes of a name or pattern in a command. Nodes refuse shorter ones already; this bound keeps a frame within its own.
pub const FIELD_BYTES_MAX: usize = 1024;

/// Newest messages of a conversation that always stay in memory, and that [`crate::model::Model::hash`] covers.
pub const TAIL_MESSAGES: usize = 200;

/// Messages of a conversation in memory at which old read ones are dropped. They stay on disk.
pub const MEMORY_MESSAGES_MAX: usize = 4 * TAIL_MESSAGES;

/// Milliseconds that SQLite waits for another process that locks the profile's database. Backup programs do that for
/// moments.
pub const BUSY_MS: u64 = 2_000;

const _: () = assert!(PENDING_MAX < PIPELINE_MAX, "the node's own bound is never met");
const _: () = assert!(WRITES_MAX < PENDING_MAX, "other requests find room beside the writes");
