//! gRPC limits and timeouts.

use std::time::Duration;

use super::LOGIN_TIMEOUT;

/// gRPC connections at once. Each costs a task and the buffers of HTTP/2, up to 80 KB if it sends half a header over
/// TLS. They count as client connections too.
pub const GRPC_CONNECTIONS_MAX: usize = 512;

/// Time for a gRPC connection to make its first call, the beginning of HTTP/2 included. A client that needs a
/// connection later opens another one.
pub const GRPC_FIRST_CALL_TIMEOUT: Duration = LOGIN_TIMEOUT;

/// Maximum concurrent calls per connection. HTTP/2 advertises the limit, so the client queues further ones.
pub const GRPC_CALLS_PER_CONNECTION_MAX: u32 = 128;

/// Maximum concurrent calls in total, shared among networks. Further ones are refused as busy. Each costs about 15 KB.
pub const GRPC_CALLS_MAX: usize = 2048;

/// Capacity of the queue from calls to the service. Each open call reserves a slot for its close event.
pub const GRPC_TURNS_MAX: usize = 4 * GRPC_CALLS_MAX;

/// Maximum writes in flight per `samira.v2` stream: more than a disk takes at once, and no more than a v2 connection
/// may have outstanding. HTTP/2 flow control applies backpressure beyond it.
pub const GRPC_WRITES_IN_FLIGHT_MAX: usize = 256;

/// Maximum bytes in flight per write stream. Long messages wait at the client instead of filling the cluster's queues
/// and being refused.
pub const GRPC_WRITES_BYTES_MAX: usize = 1 << 20;

/// Streams of events and of writes that are open at once on all connections, shared by networks. They are for programs;
/// people's clients use sockets, which cost a fraction.
pub const GRPC_STREAMS_MAX: usize = 512;

/// Timeout for receiving a request. The largest takes 50 s at 5 KB/s.
pub const GRPC_REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Bytes of one request. The largest holds one message text.
pub const GRPC_REQUEST_BYTES_MAX: usize = 256 << 10;

/// Bytes of all requests whose calls have not ended, shared by networks.
pub const GRPC_REQUESTS_BYTES_MAX: usize = 32 << 20;

/// Bytes of long events in streams, shared by networks. Each stream counts its longest one until it ends, because its
/// encoder keeps that memory.
pub const GRPC_LONG_EVENTS_BYTES_MAX: usize = 8 << 20;

/// Bytes of events that wait for all streams together, shared by networks. A stream whose event does not fit ends, and its
/// caller continues from the cursor.
pub const GRPC_EVENTS_WAITING_BYTES_MAX: usize = 8 << 20;

/// Bytes of the list in a reply of the legacy package. Its clients accept 4 MiB, and the rest of the reply is small.
pub const GRPC_LIST_BYTES_MAX: usize = (4 << 20) - 4096;

/// Bytes of an answer that are handed to HTTP/2 at a time. Bytes that HTTP/2 holds back are not counted anywhere.
pub const GRPC_PIECE_BYTES: usize = 16 << 10;

/// Bytes of the headers of a call. The path and a token take a few hundred.
pub const GRPC_HEADER_BYTES_MAX: u32 = 4 << 10;

/// Bytes that a client may have under way unread, on one connection and on one of its calls (HTTP/2 windows).
pub const GRPC_WINDOW_BYTES: u32 = 256 << 10;

/// Idle time before an HTTP/2 keep-alive ping.
pub const GRPC_KEEP_ALIVE: Duration = Duration::from_secs(60);

/// Timeout of that ping.
pub const GRPC_KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(20);

/// Sockets on their way from the poll thread to the gRPC thread.
pub const GRPC_HANDED_OVER_MAX: usize = 256;

/// Time for which a login over the legacy package lets its address act for the account.
pub const ADDRESS_BOUND_FOR: Duration = Duration::from_secs(24 * 60 * 60);

/// Remaining time below which the next login renews the address binding. With more left, no write is needed.
pub const ADDRESS_BOUND_AGAIN: Duration = Duration::from_secs(12 * 60 * 60);

/// Time after its last use for which a login over the legacy package outlives the server that took it. Its clients try
/// another server with their next call.
pub const FAILOVER_BOUND_FOR: Duration = Duration::from_secs(10 * 60);

/// Interval at which a login is recorded as in use. Each record costs one write.
pub const FAILOVER_BOUND_AGAIN: Duration = Duration::from_secs(5 * 60);

/// How long a call waits for the server that holds its login to be reported as failed. A failure is usually detected
/// within milliseconds.
pub const FAILOVER_TIMEOUT: Duration = Duration::from_secs(1);

/// Polling interval during that wait.
pub const FAILOVER_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Time for which a password that was checked over the legacy package allows the deletion of the account. The call for
/// the deletion carries no password.
pub const DELETE_AFTER_LOGIN: Duration = Duration::from_secs(5 * 60);

/// List positions remembered for clients of the legacy package, at 16 bytes each, so that an index refers to the same
/// message as when the list was sent.
pub const GRPC_POSITIONS_MAX: usize = 1 << 20;

/// Maximum clients whose list positions are remembered.
pub const GRPC_POSITIONS_CLIENTS_MAX: usize = 4096;

/// Frames that wait for an event stream. A client that leaves more is disconnected, and continues from its cursor.
pub const GRPC_EVENTS_WAITING_MAX: usize = 1024;
