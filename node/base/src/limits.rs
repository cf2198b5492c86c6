//! Limits and timeouts that several modules or tests use, or that an assertion ties together.
//!
//! Every other constant is defined next to the code that uses it. Protocol limits are in [`wire::limits`].

use std::time::Duration;

/// Time that a read waits for a quorum. After it the read is answered from local state and marked stale.
pub const STALE_AFTER: Duration = Duration::from_secs(2);

/// How long a write waits while none of this node's writes is committed. After that time the write is refused.
pub const WRITE_HOLD: Duration = Duration::from_secs(10);

/// How long a server keeps answering peer handshakes after a fatal error, so that its peers learn the reason.
pub const FATAL_EXIT_DELAY: Duration = Duration::from_millis(150);

/// Maximum bytes of log entries in one append request to a follower, and therefore in one read of the log. Sending this
/// much takes 4 s at 1 Mbit/s.
pub const APPEND_BYTES_MAX: usize = 512 << 10;

/// Longest round-trip time between nodes at which writes still work reliably. Operators are warned above it.
///
/// A write times out after [`WRITE_HOLD`]. It takes one round trip at the leader and two elsewhere, and one more
/// while a link recovers from a loss.
pub const ROUND_TRIP_MAX: Duration = Duration::from_millis(1500);

const _: () = assert!(
    APPEND_BYTES_MAX + wire::limits::RUN_BYTES_MAX < wire::limits::PEER_FRAME_BYTES_MAX,
    "an append with its largest last entry must fit one frame"
);

/// Time without any packet after which a link to a peer counts as dead. It is long enough to survive a stalled virtual
/// machine, and short enough that a replaced peer is dialled again soon. A dead leader is detected earlier, by its
/// missing heartbeats.
pub const LINK_IDLE_TIMEOUT: Duration = Duration::from_secs(3);

/// Timeout of one attempt to connect to a peer. It allows for several round trips of one second each.
pub const DIAL_TIMEOUT: Duration = Duration::from_secs(8);

/// Maximum unauthenticated peer links. A cluster has only a few nodes. Beyond this, the oldest link of the address with
/// the most links is closed.
pub const HANDSHAKES_MAX: usize = 64;

/// Maximum number of QUIC streams that a peer may have open on its link. Each RPC in flight uses one stream, and
/// abandoned RPCs may still hold some.
pub const PEER_STREAMS_MAX: u32 = 64;

/// Maximum join requests handled at once. Further ones are queued.
pub const JOIN_CONNECTIONS_MAX: usize = 4;

/// Timeout of a whole join, long enough for a commit during an election.
pub const JOIN_TIMEOUT: Duration = Duration::from_secs(20);

/// Timeout for dialling a joining node, and again for its answer. Twice this plus a commit must fit into half of
/// [`JOIN_TIMEOUT`], after which the server that received the request stops waiting for the leader.
pub const PROBE_TIMEOUT: Duration = Duration::from_secs(4);

/// Timeout for a joining node to dial the leader back during the reachability check. It allows for two round trips of
/// one second each.
pub const PROBE_BACK_TIMEOUT: Duration = Duration::from_millis(2500);

const _: () = assert!(
    PROBE_TIMEOUT.as_millis() * 2 + 1000 <= JOIN_TIMEOUT.as_millis() / 2
        && PROBE_BACK_TIMEOUT.as_millis() < PROBE_TIMEOUT.as_millis(),
    "an unreachable joining node must get an error before it times out"
);

/// How long a member must be unreachable before a joining node may replace it. A restart of the member takes less time.
pub const GONE_AFTER: Duration = Duration::from_secs(3);

// ---- consensus, passwords and sessions ---------------------------------------------------------------------

/// Longest time that a login waits for its password hash to start, including login throttling. After that the answer is
/// `busy`. It covers a queue of 300 hashes of 25 ms each, and is below the ten seconds after which a legacy client
/// gives up.
pub const PASSWORD_WAIT_MAX: Duration = Duration::from_secs(8);

/// Delay before a refusal that would otherwise cost an unauthenticated client nothing, such as for an invalid token or
/// join code, or a full password queue. Without it, programs that retry at once would cause 12 000 refusals a second.
/// People do not notice the delay.
pub const AUTH_FAILURE_DELAY: Duration = Duration::from_millis(500);

/// Minimum interval between log lines about throttled logins, or about refused requests.
pub const REFUSALS_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Delay before a node looks for a leader again, unless something changes earlier.
pub const LEADER_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// How long a stopping leader waits for the leader transfer: about ten elections.
pub const LEADER_TRANSFER_TIMEOUT: Duration = Duration::from_secs(1);

/// If one fsync takes this long, the leader stops its heartbeats so that another node takes over. A disk that is merely
/// busy needs less. Twice the fsync latency that a follower reports is added to this timeout, because an equally slow
/// new leader would not help.
pub const LEADER_FSYNC_TIMEOUT: Duration = Duration::from_secs(3);

/// Heartbeat interval, regardless of the link and of other traffic on it.
pub const HEARTBEAT: Duration = Duration::from_millis(100);

/// Time without a message from the leader after which a voter starts an election, and is willing to vote for other
/// candidates.
pub const ELECTION_TIMEOUT: Duration = Duration::from_millis(400);

/// openraft's leader lease. A leader takes no writes unless a quorum has acknowledged a message that it sent within this
/// time, and that message can be two round trips old. The rest is a margin.
pub const QUORUM_LEASE: Duration = LEADER_SILENCE.saturating_add(ROUND_TRIP_MAX.saturating_mul(3));

/// Time without a message from the leader after which a node reports that it has no leader.
pub const LEADER_SILENCE: Duration = ELECTION_TIMEOUT.saturating_mul(2);

/// Interval between checks of learners and other membership housekeeping.
pub const MEMBERSHIP_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Timeout of a small RPC to a peer, which may need a commit first: five round trips of a second, plus a margin.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(6);

/// Default limit on client connections. It is enough for a school, with a margin.
///
/// An idle connection takes a little over 1 KB in this process, or 4.5 KB with TLS (measured by
/// `tests/tests/security/tls.rs`), and a few more kilobytes in the kernel.
pub const MAX_CLIENTS_DEFAULT: usize = 10_000;

/// Interval of the device expiry job, which records which devices are connected and finds unused ones. Device expiry is
/// measured in days, so twice a day is often enough.
pub const DEVICE_EXPIRY_INTERVAL: Duration = Duration::from_secs(12 * 60 * 60);

/// Interval at which a node records its connected boards, all in one log entry. It is the precision of "last heard".
pub const BOARD_REPORT_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// Bytes that a board may send to the main port before it has proved its key. Twelve calls and the first segment fit, and TCP
/// adds no noise, so a peer that sends more is not a board.
pub const BYTES_BEFORE_KEY_MAX: usize = 1024;

/// Maximum queued gossip batches (presence and typing) in each direction. Further ones are dropped: they expire soon.
pub const GOSSIP_BATCHES_MAX: usize = 64;

/// Maximum signals of calls that are queued for one peer, and from all peers for the service. Further ones are dropped,
/// and their clients repeat them. A full queue takes at most 4 MiB.
pub const SIGNALS_QUEUED_MAX: usize = 256;

// ---- transport ---------------------------------------------------------------------------------------------

/// Time within which a new connection must send its first complete frame, or else it is closed.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// Time within which a v2 connection must log in. Clients connect only when they have a token or the user has already
/// typed a password, so this does not include typing.
pub const LOGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Kernel send buffer per client; Linux doubles it. Without a limit the kernel would accept megabytes of replies that a
/// client never reads, and others would wait while they are built. A client 200 ms away still gets 1 MB/s.
pub const CLIENT_SEND_BUFFER_BYTES: usize = 128 << 10;

/// Idle time before the first TCP keep-alive probe.
pub const CLIENT_KEEP_ALIVE: Duration = Duration::from_secs(30);

/// Interval between TCP keep-alive probes.
pub const CLIENT_KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(10);

/// Time after which a client that acknowledges neither probes nor data is dead, and its connection slot is freed.
pub const CLIENT_DEAD_AFTER: Duration = Duration::from_secs(60);

const _: () = assert!(
    CLIENT_KEEP_ALIVE.as_secs() + CLIENT_KEEP_ALIVE_INTERVAL.as_secs() < CLIENT_DEAD_AFTER.as_secs(),
    "one lost packet must not close a connection"
);

/// Timeout for completing a partial frame, [`wire::limits::FRAME_MS_MAX`].
pub const FRAME_TIMEOUT: Duration = Duration::from_millis(wire::limits::FRAME_MS_MAX);

/// Time after which a client that reads none of its pending output is disconnected.
pub const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Time for a client to read its disconnect reason and everything queued before it. A few seconds suffice for a
/// megabyte on a slow link, and the slot and its memory are freed soon.
pub const BYE_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum unanswered frames per connection. At this number reading from it stops (backpressure).
pub const PIPELINE_FRAMES_MAX: usize = 1024;

/// Unanswered frames at which reading resumes. The hysteresis makes reading stop and start in batches.
pub const PIPELINE_FRAMES_RESUME: usize = PIPELINE_FRAMES_MAX / 2;

/// Read backoff per retryable refusal. A program that retries 48 000 long requests a second would otherwise use a whole
/// CPU; this limits it to 200. A client that backs off itself does not notice.
pub const REFUSED_BACKOFF: Duration = Duration::from_millis(5);

/// Maximum read backoff, for a client that had many requests outstanding when it was refused.
pub const REFUSED_BACKOFF_MAX: Duration = Duration::from_secs(1);

/// Number of unsent bytes for a client at which the node stops reading that client's requests (backpressure).
pub const OUTBOX_BACKPRESSURE_BYTES: usize = 256 << 10;

/// Maximum number of unsent bytes for one client, above which the client is disconnected. It is enough for the replies
/// to a full pipeline of requests.
pub const OUTBOX_BYTES_MAX: usize = 4 << 20;

/// Number of unsent bytes at which a further pushed event disconnects the client. The client syncs what it has missed
/// after it reconnects. The limit leaves room for the longest event on top of [`OUTBOX_BACKPRESSURE_BYTES`].
pub const OUTBOX_PUSH_BYTES_MAX: usize = 1 << 20;

/// Number of unsent bytes for a client at which typing events are dropped. Queued behind that much data, they would
/// arrive too late to be useful.
pub const OUTBOX_EPHEMERAL_BYTES_MAX: usize = 16 << 10;

/// Maximum bytes of pushed events, over all clients, that may be queued for the poll thread. That thread drains the
/// whole queue at once.
pub const PUSHED_BYTES_MAX: usize = 16 << 20;

/// Bytes of the largest TLS record that is accepted: header, content, and all that encryption may add. Also the size of
/// the largest handshake message.
pub const TLS_RECORD_BYTES_MAX: usize = 5 + (16 << 10) + 2048;

/// Maximum bytes read from one connection in one pass of the poll loop. The shared read buffer has this size, plus
/// space for a partial TLS record.
pub const READ_BYTES_PER_PASS: usize = 64 << 10;

/// Maximum number of frames from one connection that are handed to the service in one pass of the poll loop. A request
/// takes about 5 µs on the service's thread. Without this limit, 25 clients with 500 pipelined requests each delayed
/// other clients by 130 ms.
pub const FRAMES_PER_PASS: usize = 64;

/// Unauthenticated connections served per pass of the poll loop. At about 10 µs each they add 3 ms to a pass, and a
/// logged-in user's message waits for one pass.
pub const UNAUTHENTICATED_PER_PASS: usize = 256;

/// Length of the kernel's queue of connections that wait to be accepted. The system may allow less
/// (`net.core.somaxconn`).
pub const ACCEPT_QUEUE: i32 = 4096;

/// Maximum number of TLS handshakes that make progress in one pass of the poll loop. Further handshakes wait for the
/// next pass, so that established connections are served in between.
///
/// One handshake costs the poll thread 0.2 ms with a P-256 key, and several times as much with a P-384 key from a
/// pre-release backup. A reply to somebody who is logged in waits for at most this many.
pub const HANDSHAKES_PER_PASS: usize = 4;

/// Maximum number of refused connections that are kept open until their first bytes reveal their codec, so that the
/// refusal can be sent in a form that the client understands. Further refused connections are closed at once.
pub const REFUSED_WAITING_MAX: usize = 64;

/// Maximum bytes of incomplete requests and unsent replies, over all clients. The limit is chosen to be harmless on a
/// server with 1 GiB of memory. Above it, the clients with the most buffered bytes are disconnected until the total is
/// down to [`BUFFERED_BYTES_RESUME`].
pub const BUFFERED_BYTES_MAX: usize = 48 << 20;

/// Total of buffered bytes down to which clients are disconnected once [`BUFFERED_BYTES_MAX`] is exceeded. The gap
/// between the two keeps the next round of disconnections from following at once.
pub const BUFFERED_BYTES_RESUME: usize = 36 << 20;

/// Total buffered bytes at which a client that reads nothing is disconnected after [`STALL_TIMEOUT_TIGHT`].
pub const BUFFERED_BYTES_TIGHT: usize = 8 << 20;

/// Replaces [`STALL_TIMEOUT`] under memory pressure. A client on a slow link reconnects and resumes from its cursor.
pub const STALL_TIMEOUT_TIGHT: Duration = Duration::from_secs(3);

/// Memory budget for read replies of all dialects that are being built or sent. No reply is started before its memory
/// is reserved; [`crate::fairness::reservation`] divides the budget.
pub const ANSWERS_BYTES_MAX: usize = 32 << 20;

/// Maximum number of read replies per connection that are being built or sent. Further requests wait. A client that
/// reads its replies does not notice, because each reply takes a fraction of a millisecond.
pub const ANSWERS_PER_CONNECTION_MAX: usize = 4;

/// Maximum queued reads over all clients. Beyond it, the client with the most is refused as busy.
pub const ANSWERS_WAITING_MAX: usize = 16_384;

const _: () = assert!(
    OUTBOX_PUSH_BYTES_MAX >= OUTBOX_BACKPRESSURE_BYTES + 6 * wire::limits::MESSAGE_TEXT_BYTES_MAX + 4096
        && OUTBOX_PUSH_BYTES_MAX < OUTBOX_BYTES_MAX,
    "the longest message must fit escaped behind a paused outbox"
);
const _: () = assert!(PUSHED_BYTES_MAX >= 16 * OUTBOX_PUSH_BYTES_MAX, "one client must not use up what is for all");
const _: () = assert!(
    BUFFERED_BYTES_RESUME < BUFFERED_BYTES_MAX && BUFFERED_BYTES_RESUME > ANSWERS_BYTES_MAX,
    "read replies alone must not cause disconnects for memory pressure"
);
const _: () = assert!(PIPELINE_FRAMES_RESUME < PIPELINE_FRAMES_MAX, "a paused connection must be able to resume");
const _: () = assert!(
    OUTBOX_BYTES_MAX >= OUTBOX_BACKPRESSURE_BYTES + PIPELINE_FRAMES_MAX * wire::limits::LEGACY_REPLY_BYTES_MAX,
    "the replies to a full pipeline must fit behind a paused outbox"
);
const _: () = assert!(
    BUFFERED_BYTES_MAX >= 8 * (OUTBOX_BYTES_MAX + wire::limits::REQUEST_BYTES_MAX),
    "a few clients must not use up what is meant for all"
);

/// Lifetime of a join code, unless the operator sets another one.
pub const JOIN_CODE_LIFETIME: Duration = Duration::from_secs(15 * 60);

/// Longest lifetime of a join code, so that a code that somebody wrote down last week no longer admits a node.
pub const JOIN_CODE_LIFETIME_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// Time for clients to read their last replies at shutdown. Includes the leader transfer.
pub const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);

// ---- service -----------------------------------------------------------------------------------------------

/// Maximum bytes of requests that one connection may have queued, for example behind a read. Further requests are
/// refused as busy. The transport limits the number of queued requests, and this constant limits their size.
pub const SESSION_QUEUE_BYTES_MAX: usize = 2 << 20;

/// Maximum bytes of queued requests over all connections.
pub const SERVICE_QUEUE_BYTES_MAX: usize = 16 << 20;

const _: () = assert!(SERVICE_QUEUE_BYTES_MAX >= 8 * SESSION_QUEUE_BYTES_MAX, "one connection must not fill it all");
const _: () =
    assert!(SESSION_QUEUE_BYTES_MAX >= wire::limits::REQUEST_BYTES_MAX, "any legal request must be able to wait");

/// Minimum retry-after for a rate-limited account, so that more than a single request is allowed afterwards.
pub const RETRY_AT_RATE_MIN: Duration = Duration::from_millis(250);

/// Interval at which a node tells its peers again that its disk is nearly full or slow.
pub const DISK_REPORT_INTERVAL: Duration = Duration::from_secs(5);

/// Time after which a peer's report of a nearly full or slow disk expires, unless the peer repeats it.
pub const DISK_REPORT_VALIDITY: Duration = DISK_REPORT_INTERVAL.saturating_mul(3);

// ---- HTTP, gRPC and serial links ---------------------------------------------------------------------------

/// Maximum number of HTTP/1.1 connections, each of which takes up to 50 KB of buffers. A further connection evicts the
/// oldest connection of the subnet that has the most. These connections also count towards the limit on client
/// connections. A WebSocket counts as an HTTP connection only until its upgrade.
pub const HTTP_CONNECTIONS_MAX: usize = 1024;

/// Maximum number of gRPC connections. Each takes a task and HTTP/2 buffers, up to 80 KB if the client sends an
/// incomplete header over TLS. These connections also count towards the limit on client connections.
pub const GRPC_CONNECTIONS_MAX: usize = 512;

/// Maximum number of concurrent gRPC calls, shared fairly among subnets. Further calls are refused as busy. Each call
/// takes about 15 KB.
pub const GRPC_CALLS_MAX: usize = 2048;

/// Maximum writes in flight per `samira.v2` stream: more than a disk takes at once, and no more than a v2 connection
/// may have outstanding. HTTP/2 flow control applies backpressure beyond it.
pub const GRPC_WRITES_IN_FLIGHT_MAX: usize = 256;

/// Maximum size of one gRPC request in bytes. The largest request holds the text of one message.
pub const GRPC_REQUEST_BYTES_MAX: usize = 256 << 10;

/// Maximum size in bytes of the list in a legacy gRPC reply. Legacy clients accept replies of 4 MiB, and the rest of
/// the reply is small.
pub const GRPC_LIST_BYTES_MAX: usize = (4 << 20) - 4096;

/// Number of bytes of a gRPC reply that are handed to the HTTP/2 library at a time. It is small because bytes buffered
/// inside that library count towards no memory budget.
pub const GRPC_PIECE_BYTES: usize = 16 << 10;

/// Maximum number of sockets that are queued for handover from the poll thread to the gRPC thread.
pub const GRPC_HANDED_OVER_MAX: usize = 256;

/// Minimum interval between two device key lookups for handshakes on one serial link. It is half of the interval at
/// which a device retries its handshake.
pub const SERIAL_CALL_INTERVAL: Duration = Duration::from_millis(200);

// ---- administration ----------------------------------------------------------------------------------------

/// Timeout of an administrative request. It is longer than [`WRITE_HOLD`], so that a write is refused before the
/// request times out.
pub const ADMIN_TIMEOUT: Duration = Duration::from_secs(15);

/// Timeout for each step of a remote status request: connecting, and the reply.
pub const REMOTE_TIMEOUT: Duration = Duration::from_secs(5);

/// Number of times that a server may lose its data before it stops rejoining the cluster automatically. By then its
/// disk cannot be trusted, and each loss leaves old files on the disk.
pub const LOSSES_MAX: usize = 3;
