//! Server limits and timeouts, each with its rationale. Protocol limits are in [`wire::limits`].

use std::time::Duration;

pub use self::{grpc::*, operator::*, priority::*, quotas::*, serial::*};

mod grpc;
mod operator;
mod priority;
mod quotas;
mod serial;

/// Time that a read waits for a quorum. After it the read is answered from local state and marked stale.
pub const STALE_AFTER: Duration = Duration::from_secs(2);

/// Replaces [`STALE_AFTER`] while the last quorum check went unanswered, so that clients that poll a minority once a
/// second do not wait two seconds each time.
pub const STALE_AGAIN_AFTER: Duration = Duration::from_millis(150);

/// Time that a write is held while no leader can be reached. After it the write is refused.
pub const WRITE_HOLD: Duration = Duration::from_secs(10);

/// Maximum queued jobs of the log thread, and so the most that one fsync covers. Raft has only a few in flight.
pub const LOG_JOBS_MAX: usize = 256;

/// Persist the commit index once every N fsyncs, at the cost of one more page. A stale index costs only time: entries
/// are applied again if the state was lost with the machine.
pub const FSYNCS_PER_COMMIT_INDEX: u32 = 64;

/// Maximum interval between writes of the commit index and the other members' acknowledged indexes, while they change.
/// A crash loses at most this much of them.
pub const HINTS_INTERVAL: Duration = Duration::from_secs(1);

/// Time after which a new incarnation votes even if some voters have not reported what they remember of it. Running
/// voters connect within a fraction of this time, and stopped ones must not delay an election.
pub const ROLLBACK_GUARD_TIMEOUT: Duration = Duration::from_secs(1);

/// How long operators are warned of a cloned server after its last connection attempt. A running clone retries every
/// second.
pub const CLONE_REPORTED_FOR: Duration = Duration::from_secs(60);

/// Time for the previous incarnation of a server to show that it is still running when another process connects with
/// the same identity. On slow links it is three round trips, if that is longer.
pub const CLONE_PROBE_TIMEOUT: Duration = Duration::from_millis(300);

/// Polling interval while waiting for the previous incarnation to answer.
pub const CLONE_PROBE_INTERVAL: Duration = Duration::from_millis(5);

/// How long a server keeps answering peer handshakes after a fatal error, so that its peers learn the reason.
pub const FATAL_EXIT_DELAY: Duration = Duration::from_millis(150);

/// How long a stopping server keeps retransmitting the close of its links. QUIC would take up to nine round trips, and
/// a process stall counts as a round trip.
pub const LINKS_CLOSE_TIMEOUT: Duration = Duration::from_millis(500);

/// Every replica records its state hash once per this many entries.
pub const STATE_COMPARED_ENTRIES: u64 = 256;

/// Hashes that a replica keeps. Replicas that lag by some thousands of entries still find one in common.
pub const STATE_HASHES_KEPT: usize = 16;

/// Interval between divergence checks, in which replicas exchange less than a kilobyte.
pub const DIVERGENCE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Interval at which a replica resends unchanged hashes, for members that have started since.
pub const DIVERGENCE_RESEND_INTERVAL: Duration = Duration::from_secs(5);

/// Time for all members to send their hashes when two replicas differ and no majority shows which one is right.
pub const DIVERGENCE_TIMEOUT: Duration = Duration::from_secs(7);

/// WAL size that triggers a checkpoint: rare enough to cost little, and small enough to take milliseconds.
pub const CHECKPOINT_BYTES: u32 = 4 << 20;

/// Free pages released by one incremental vacuum step. For `log.db` that is a megabyte, which takes a few milliseconds.
pub const VACUUM_PAGES: u32 = 256;

/// Interval between vacuum steps. A step is skipped if the thread had other work during the interval.
pub const VACUUM_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between vacuum steps while the disk is nearly full.
pub const VACUUM_INTERVAL_DISK_LOW: Duration = Duration::from_millis(20);

/// Maximum consecutive skipped vacuum steps, so that at least one runs every four minutes.
pub const VACUUM_SKIPS_MAX: u32 = 240;

/// Free bytes in `state.db` above which a start rewrites it, if they are over half of the file.
pub const STATE_FREE_BYTES_MAX: u64 = 16 << 20;

/// Size of `state.db` up to which its whole structure is checked at each start, which takes a tenth of a second.
pub const STATE_CHECK_BYTES_MAX: u64 = 64 << 20;

/// Bytes of the newest log entries that are kept in memory. They are several full batches for followers that keep up,
/// and little beside the 40 MB that a node may occupy.
pub const LOG_CACHE_BYTES: usize = 6 << 20;

/// Maximum bytes of entries queued in memory for the apply thread. Further entries are re-read from the log when
/// needed.
pub const APPLY_BYTES_MAX: usize = 8 << 20;

/// Bytes of entries received by the log thread but not yet fsynced at which Raft gets backpressure. A single append of
/// maximum size is never blocked.
pub const LOG_QUEUE_BYTES_MAX: usize = 8 << 20;

/// Maximum bytes of entries in one append to a follower, and so in one read of the log.
pub const APPEND_BYTES_MAX: usize = 2 << 20;

/// Bytes of entries in the first append over a link of unknown bandwidth: one second at 1 Mbit/s.
pub const APPEND_BYTES_START: usize = 128 << 10;

/// Lower bound of the adaptive append size, for the slowest links.
pub const APPEND_BYTES_MIN: usize = 4 << 10;

/// Target duration of an append, excluding the round trip, from which the next one is sized. Long enough to fill a
/// link, short enough that an entry queued behind it waits little.
pub const APPEND_TIME: Duration = Duration::from_millis(250);

/// Time without progress, plus three round trips, after which an append is abandoned and resent in smaller pieces.
pub const APPEND_STALL: Duration = Duration::from_secs(3);

/// Longest time that openraft waits for a peer. The link ends every known wait earlier.
pub const CALL_BACKSTOP: Duration = Duration::from_secs(120);

/// Longest round trip at which writes work as they should. Above it operators are warned.
///
/// A write is held for [`WRITE_HOLD`] at most. It takes one round trip at the leader and two elsewhere, and one more
/// while a link recovers from a loss.
pub const ROUND_TRIP_MAX: Duration = Duration::from_millis(1500);

/// Round trip above which a leader does not wait for the answer to a heartbeat, if the last one was answered. Otherwise
/// the next entry would wait for a second round trip, a multiple of what a disk takes.
pub const LONG_ROUND_TRIP: Duration = Duration::from_millis(25);

/// How long a commit notification waits to piggyback on an entry. This is tokio's timer resolution, and enough for a
/// writer on a LAN to receive its reply and send the next message.
pub const COMMIT_NOTIFICATION_DELAY: Duration = Duration::from_millis(1);

/// Maximum backoff, in commit notifications, after delaying one did not help. Too few messages are delayed to show at
/// p99, and a stream of messages is still detected within half a second.
pub const COMMIT_NOTIFICATION_BACKOFF_MAX: u32 = 256;

/// Bytes of datagrams that may wait on a link in each direction: dozens of heartbeats. The oldest are dropped first.
pub const DATAGRAMS_BYTES_MAX: usize = 4 << 10;

const _: () = assert!(
    APPEND_BYTES_MAX + wire::limits::BATCH_BYTES_MAX + wire::limits::RUN_BYTES_MAX < wire::limits::PEER_FRAME_BYTES_MAX,
    "an append with its largest last entry must fit one frame"
);

/// Time without any packet after which a link counts as dead. It is long enough for a stalled virtual machine, and
/// short enough that a replaced peer is dialled again soon. Missing heartbeats show the death of a leader earlier.
pub const LINK_IDLE_TIMEOUT: Duration = Duration::from_secs(3);

/// Keep-alive interval of an idle link, so that [`LINK_IDLE_TIMEOUT`] means that the peer is gone.
pub const LINK_KEEP_ALIVE: Duration = Duration::from_secs(1);

/// Time for one attempt to connect to a peer: some round trips of a second each.
pub const DIAL_TIMEOUT: Duration = Duration::from_secs(8);

/// Delay before another attempt starts alongside an unanswered one. An attempt retransmits with growing backoff, which
/// a peer that has come back should not have to wait for.
pub const DIAL_AGAIN: Duration = Duration::from_secs(2);

/// Attempts to connect to one peer at the same time: one for each [`DIAL_AGAIN`] of a [`DIAL_TIMEOUT`].
pub const DIALS_MAX: usize = 4;

/// Backoff after the first failed attempt. It doubles with each failure, up to [`DIAL_BACKOFF_MAX`].
pub const DIAL_BACKOFF_MIN: Duration = Duration::from_millis(50);

/// Maximum backoff between attempts. A peer that has returned is found within this time.
pub const DIAL_BACKOFF_MAX: Duration = Duration::from_millis(500);

/// Delay before the next address of a host name or member is tried, unless the previous one has already failed. Longer
/// than a LAN round trip, and too short to notice.
pub const DIAL_STAGGER: Duration = Duration::from_millis(250);

/// Addresses that one attempt tries: several names with several addresses each.
pub const DIAL_TARGETS_MAX: usize = 16;

/// Maximum concurrent DNS lookups. Each can hang for as long as the system resolver does, and holds one of four shared
/// blocking threads.
pub const RESOLVES_MAX: usize = 2;

/// Members whose last address is remembered, including those that have just joined or been removed.
pub const ARRIVALS_MAX: usize = 256;

/// Maximum interval between checks that this machine still has the address that its peers know.
pub const ADDRESS_CHECK: Duration = Duration::from_secs(10);

/// Initial backoff before dialling the `--peers` addresses while a member is unreachable. Most members have not moved.
pub const SEED_DIAL_BACKOFF_MIN: Duration = Duration::from_millis(500);

/// Maximum backoff between such rounds. Each costs a server a handshake, and a member may be gone for days.
pub const SEED_DIAL_BACKOFF_MAX: Duration = Duration::from_secs(16);

/// Maximum unauthenticated peer links. A cluster has only a few nodes. Beyond this, the oldest link of the address with
/// the most links is closed.
pub const HANDSHAKES_MAX: usize = 64;

/// Such links from one address, enough for a machine with a whole cluster on it, each server with several attempts. In
/// a flood of 600 a second each link still has 25 milliseconds, five times what a handshake takes on a LAN.
pub const HANDSHAKES_PER_NETWORK_MAX: usize = 16;

/// Addresses at which a server has recently answered this node, mostly joining nodes. Few join at the same time.
pub const ANSWERED_MAX: usize = 16;

/// Flow-control window of an unauthenticated peer: two join requests.
pub const UNAUTHENTICATED_WINDOW_BYTES: u32 = 32 << 10;

const _: () = assert!(
    UNAUTHENTICATED_WINDOW_BYTES as usize >= 2 * wire::limits::JOIN_FRAME_BYTES_MAX,
    "two join requests must fit"
);

/// Streams that another node may have open on its link: one per lane, and some whose calls were given up.
pub const PEER_STREAMS_MAX: u32 = 64;

/// Maximum join requests handled at once. Further ones are queued.
pub const JOIN_CONNECTIONS_MAX: usize = 4;

/// Timeout of a whole join, long enough for a commit during an election.
pub const JOIN_TIMEOUT: Duration = Duration::from_secs(20);

/// Handshake timeout of a joining node: four times [`ROUND_TRIP_MAX`]. QUIC's own timeout grows with every late answer.
pub const JOIN_DIAL_TIMEOUT: Duration = Duration::from_secs(6);

/// Timeout for dialling a joining node, and again for its answer. Twice this plus a commit must fit into half of
/// [`JOIN_TIMEOUT`], after which the server that received the request stops waiting for the leader.
pub const PROBE_TIMEOUT: Duration = Duration::from_secs(4);

/// Timeout for a joining node to dial the leader while the leader waits: two round trips of a second.
pub const PROBE_BACK_TIMEOUT: Duration = Duration::from_millis(2500);

const _: () = assert!(
    PROBE_TIMEOUT.as_millis() * 2 + 1000 <= JOIN_TIMEOUT.as_millis() / 2
        && PROBE_BACK_TIMEOUT.as_millis() < PROBE_TIMEOUT.as_millis(),
    "an unreachable joining node must get an error before it times out"
);

/// Difference between the clocks of two servers above which an operator is warned.
pub const CLOCK_SKEW_MAX: Duration = Duration::from_secs(2);

/// Interval between clock skew checks while an operator is watching the status.
pub const CLOCK_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Time without a link after which a joining node may replace a member. A restart takes less.
pub const GONE_AFTER: Duration = Duration::from_secs(3);

/// Backoff of openraft after a peer was unreachable. The peer is redialled in the background meanwhile.
pub const RAFT_BACKOFF: Duration = Duration::from_millis(100);

/// Disk space that must stay free after receiving a snapshot, because the log grows meanwhile.
pub const SNAPSHOT_RESERVE_BYTES: u64 = 16 << 20;

/// Backoff before another snapshot is built for a follower that rejected the last one. It doubles up to
/// [`SNAPSHOT_BACKOFF_MAX`] while the follower reports that it cannot accept one.
pub const SNAPSHOT_BACKOFF_MIN: Duration = Duration::from_secs(1);

/// Maximum snapshot backoff. A snapshot costs a pass over the whole state, and only an operator can free disk space.
pub const SNAPSHOT_BACKOFF_MAX: Duration = Duration::from_secs(16);

/// Time without progress after which a snapshot transfer is abandoned. The receiver is silent while it verifies and
/// installs the snapshot, which takes seconds per gigabyte.
pub const SNAPSHOT_STALL: Duration = Duration::from_secs(60);

/// Maximum duration of a snapshot transfer: ten gigabytes at 1 Mbit/s.
pub const SNAPSHOT_TIME_MAX: Duration = Duration::from_secs(24 * 60 * 60);

// ---- consensus, passwords and sessions ---------------------------------------------------------------------

/// Maximum queued jobs of the apply thread. openraft has one in flight at a time.
pub const APPLY_JOBS_MAX: usize = 16;

/// How long applied entries share one SQLite transaction, unless a read needs them. At full load they dirty half of the
/// writer's cache in this time. A longer delay saves few more pages, and the next entry waits for the commit.
pub const APPLY_COMMIT_DELAY: Duration = Duration::from_millis(50);

/// How long a reader waits for that commit, which fsyncs at most once, when the WAL restarts.
pub const COMMIT_WAIT_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum queued writes from this node's clients. Further ones are refused as busy.
pub const PROPOSALS_MAX: usize = 16 << 10;

/// Runs that these writes may fill. So their bytes are at most this many times [`wire::limits::RUN_BYTES_MAX`].
pub const PROPOSED_RUNS_MAX: usize = 64;

/// Maximum runs queued in the leader's batcher. Each node has at most one in flight; the others were abandoned.
pub const BATCHER_RUNS_MAX: usize = 64;

/// How long a leader waits for openraft's answer to an entry before it proposes the next. No client waits this long for
/// its write, so a slow link only makes other writes queue.
pub const PROPOSAL_TIMEOUT: Duration = WRITE_HOLD.saturating_mul(3);

/// Timeout of one membership change, which takes two entries. Afterwards the leader checks again, because the change
/// may have completed or still be in progress.
pub const MEMBERSHIP_CHANGE_TIMEOUT: Duration = WRITE_HOLD;

/// Passwords that wait to be hashed, at a few KiB each. [`PASSWORD_WAIT_MAX`] is the usual limit: this one is far
/// higher, so that a flood from one address cannot refuse others at that address a place in the queue.
pub const PASSWORDS_WAITING_MAX: usize = 2048;

/// Longest wait for the start of a hash, login throttling included; then the answer is `busy`. It covers 300 hashes of
/// 25 ms, and is below the ten seconds after which a legacy client gives up.
pub const PASSWORD_WAIT_MAX: Duration = Duration::from_secs(8);

/// Passwords of one connection that wait to be hashed. Further ones are refused as busy. A client on a socket needs
/// one, while an HTTP/2 connection may carry the logins of many people.
pub const PASSWORDS_PER_CONNECTION_MAX: usize = 8;

/// Delay of a refusal that costs an unauthenticated client nothing: an invalid token or join code, or a full password
/// queue. Programs that retry at once would otherwise cause 12 000 refusals a second. People do not notice the delay.
pub const AUTH_FAILURE_DELAY: Duration = Duration::from_millis(500);

/// Maximum accounts, networks and pairs of them tracked for login throttling, at about 50 bytes each.
pub const LOGIN_THROTTLE_ENTRIES_MAX: usize = 1 << 16;

/// Time for which a node remembers wrong passwords that the owner of the account has not been told of.
pub const LOGINS_REMEMBERED_FOR: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// Minimum interval between log lines about throttled logins, or about refused requests.
pub const REFUSALS_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Maximum failed and successful logins queued for gossip to other nodes. Far fewer are checked per second.
pub const GOSSIPED_LOGIN_ATTEMPTS_MAX: usize = 1024;

/// Delay before a node looks for a leader again, unless something changes earlier.
pub const LEADER_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Maximum failure detector TCP connections from other nodes. A cluster has only a few nodes.
pub const WATCHERS_MAX: usize = 64;

/// Connect timeout of the failure detector, both to watch a peer and to confirm that it is gone.
pub const WATCH_CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// Interval at which the failure detector redials a peer. A node that has just come back may soon be leader, and until
/// it is watched only timeouts detect its failure.
pub const WATCH_RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// How long a stopping leader waits for the leader transfer: about ten elections.
pub const LEADER_TRANSFER_TIMEOUT: Duration = Duration::from_secs(1);

/// Leader transfer attempts by a leader that is being removed. Writes wait during each, so afterwards it changes the
/// membership itself.
pub const LEADER_TRANSFERS_MAX: u32 = 3;

/// Unit of the backoff between elections after a leader has failed, longer than one election takes.
///
/// All survivors campaign at once. If none wins, each waits one unit per survivor, plus one per survivor ordered before
/// it, and tries again.
pub const FAST_ELECTION_STEP: Duration = Duration::from_millis(30);

/// Rounds of such elections, each twice as long as the previous one. Afterwards the normal election timeouts apply;
/// with three nodes that is half a second later.
pub const FAST_ELECTION_ROUNDS: u32 = 3;

/// Time after voting during which a voter neither campaigns nor supports another candidate, because its own may win.
pub const VOTE_GRACE_PERIOD: Duration = Duration::from_millis(100);

/// Time that a candidate waits for a vote, which the voter has to fsync first. A late answer does no harm and nothing
/// else waits for it, so this only frees the stream.
pub const VOTE_TIMEOUT: Duration = Duration::from_secs(30);

/// Duration of one fsync at which a leader stops its heartbeats, so that another node takes over. A busy disk needs
/// less. Twice the latency that a follower reports is added, because an equally slow leader would not help.
pub const LEADER_FSYNC_TIMEOUT: Duration = Duration::from_secs(3);

/// Time that a link waits for openraft's core to take in earlier answers of a member, before the link passes on a newer
/// vote. A disk that works writes any entry within this time.
pub const RAFT_CORE_TIMEOUT: Duration = Duration::from_secs(2);

/// Heartbeat interval, regardless of the link and of other traffic on it.
pub const HEARTBEAT: Duration = Duration::from_millis(100);

/// Shortest random part of the time after which a silent leader is replaced. A follower waits for
/// [`ELECTION_TIMEOUT_MAX`] and this part, then stands for election.
pub const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(200);

/// Upper bound of that random part. Also the leader lease that followers honour after each message from the leader.
pub const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(400);

/// Longest silence after which a voter considers the leader failed and campaigns.
pub const LEADER_SILENCE: Duration = ELECTION_TIMEOUT_MAX.saturating_mul(2);

/// Log entries between two durable checkpoints of the state. The log is purged up to a checkpoint, except for
/// [`LOG_KEPT_ENTRIES`].
pub const SNAPSHOT_ENTRIES: u64 = 4096;

/// Log entries that are kept before a checkpoint, so that a follower that was away for a moment needs no snapshot.
pub const LOG_KEPT_ENTRIES: u64 = 8192;

/// Entries that a learner may lack and still count as caught up: a fraction of a second under load.
pub const CATCH_UP_ENTRIES: u64 = 128;

/// Interval between checks of learners and other membership housekeeping.
pub const MEMBERSHIP_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Time that an operator waits for the removal of a member, which takes an election and two changes of the members.
pub const REMOVAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Timeout of a small RPC to a peer, which may need a commit first: five round trips of a second, plus a margin.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(6);

/// Time after which a leader generates another CA because no voter has the key of the offered one. Enough for a few
/// requests to each voter, and for a restart of the one with the key.
pub const CA_OFFER_TIMEOUT: Duration = Duration::from_secs(5);

/// How long one CA rotation request waits before it reports progress. Also the timeout for asking one server for its
/// key.
pub const CA_ROTATION_POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// How long `node ca rotate` waits for the new CA to become active. Longer than a lost server still counts as
/// reachable. The rotation continues without the command.
pub const CA_ROTATION_TIMEOUT: Duration = Duration::from_secs(60);

/// Timeout for the cross-signatures that follow the hello of an unknown node, immediately or, on a bad link, a few
/// round trips later. Earlier releases send none, and wait for [`DIAL_TIMEOUT`].
pub const CROSS_SIGNATURES_TIMEOUT: Duration = Duration::from_secs(4);

/// Delay before asking a member for its cross-signature again. The member may not know this node yet.
pub const CROSS_SIGNATURE_RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Minimum interval between log lines about rejected nodes, which retry twice a second.
pub const REJECTED_PEERS_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Bytes that are read of a file with a join code. The code is one line.
pub const JOIN_CODE_FILE_BYTES_MAX: u64 = 4096;

/// Interval between rounds of join requests.
pub const JOIN_RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Default limit of client connections: a school, plus a margin.
///
/// An idle connection costs a good kilobyte here, four and a half with TLS (`tests/tests/security/tls.rs` measures it), and a
/// few in the kernel.
pub const MAX_CLIENTS_DEFAULT: usize = 10_000;

/// Minimum interval between writes of one session's receipts. Nobody notices a check mark that is 250 ms late.
pub const RECEIPTS_INTERVAL: Duration = Duration::from_millis(250);

/// Delay before a failed read of changes is retried.
pub const FEED_RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Retry-after hint, in milliseconds, for a write on a read-only session.
pub const RECHECK_HINT_MS: u64 = 1000;

/// Devices remembered for having retried a message while the disk was full. A forgotten one only sends it once more.
pub const RETRYING_DEVICES_MAX: usize = 4096;

/// Timeout for checking whether a read-only session may write again.
pub const RECHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Time after which a process that has not run counts as stalled. Any client waits longer for an answer, and a busy
/// machine keeps no thread waiting so long.
pub const PROCESS_STALL_MIN: Duration = Duration::from_secs(3);

/// Interval between checks that the data directory is still in place.
pub const DIRECTORY_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Interval between checks for a process stall.
pub const PROCESS_STALL_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A user who reconnects within this time is never shown as offline. Failover to another node takes a fraction of it.
pub const ABSENCE_GRACE: Duration = Duration::from_secs(4);

/// Interval between full presence reports, so that a node that was unreachable catches up.
pub const PRESENCE_REFRESH: Duration = Duration::from_secs(15);

/// Interval of the device expiry job, which records connected devices and finds unused ones. Both are counted in days,
/// so it runs twice a day.
pub const DEVICE_EXPIRY_INTERVAL: Duration = Duration::from_secs(12 * 60 * 60);

/// Delay between batches of expired devices, so that other writes proceed.
pub const DEVICE_EXPIRY_BATCH_INTERVAL: Duration = Duration::from_secs(1);

/// Interval of the message retention job. The retention period is given in days.
pub const RETENTION_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// Delay between batches of retention deletes, so that other writes proceed: about 1000 messages a second.
pub const RETENTION_BATCH_INTERVAL: Duration = Duration::from_millis(500);

/// Default for the days after which an unused device is logged out. A summer without school is shorter.
pub const DEVICE_DAYS_DEFAULT: u32 = 90;

/// Fewest such days that an operator may set, because use is noted once a day.
pub const DEVICE_DAYS_MIN: u32 = 7;

/// Time after which a report of who is online is forgotten if it was not repeated. Two repetitions may be lost.
pub const PRESENCE_TTL: Duration = Duration::from_secs(50);

/// Maximum queued gossip batches (presence and typing) in each direction. Further ones are dropped: they expire soon.
pub const GOSSIP_BATCHES_MAX: usize = 64;

/// Timeout for sending one gossip batch to a peer.
pub const GOSSIP_TIMEOUT: Duration = Duration::from_secs(1);

/// Transactions whose effects may wait for the service. After more, sessions read changes from the database.
pub const EFFECTS_MAX: usize = 256;

// ---- transport ---------------------------------------------------------------------------------------------

/// Time for a new connection to send its first whole frame. After it the connection is closed.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// Time for a v2 connection to log in. Clients connect with a token, or after somebody has typed a password.
pub const LOGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// One network's share is the connection limit divided by this. When all slots are taken, a network's logged-in users
/// keep that share. A school behind one address needs many slots, but no network gets all.
pub const NETWORK_SHARE: usize = 2;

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

/// Time for which bytes of a client are discarded after the server has shut its side of the connection. Closing with
/// unread bytes would reset the connection, and could destroy the last reply on its way.
pub const LINGER: Duration = Duration::from_secs(1);

/// Time for a client to read its disconnect reason and everything queued before it. A few seconds suffice for a
/// megabyte on a slow link, and the slot and its memory are freed soon.
pub const BYE_TIMEOUT: Duration = Duration::from_secs(5);

/// Backoff before accepting again after the process or the system ran out of file descriptors or memory.
pub const ACCEPT_BACKOFF: Duration = Duration::from_millis(500);

/// Maximum unanswered frames per connection. At this number reading from it stops (backpressure).
pub const PIPELINE_FRAMES_MAX: usize = 1024;

/// Unanswered frames at which reading resumes. The hysteresis makes reading stop and start in batches.
pub const PIPELINE_FRAMES_RESUME: usize = PIPELINE_FRAMES_MAX / 2;

/// Read backoff per retryable refusal. A program that retries 48 000 long requests a second would otherwise use a whole
/// CPU; this limits it to 200. A client that backs off itself does not notice.
pub const REFUSED_BACKOFF: Duration = Duration::from_millis(5);

/// Maximum read backoff, for a client that had many requests outstanding when it was refused.
pub const REFUSED_BACKOFF_MAX: Duration = Duration::from_secs(1);

/// Outbox size at which reading from the client stops (backpressure).
pub const OUTBOX_BYTES_PAUSE: usize = 256 << 10;

/// Bytes that may wait for one client, enough for the replies to a full pipeline. With more it is disconnected.
pub const OUTBOX_BYTES_MAX: usize = 4 << 20;

/// Bytes waiting for one client at which a push disconnects it. The client reads what it missed when it has come back.
/// The longest push fits behind a paused outbox.
pub const OUTBOX_PUSH_BYTES_MAX: usize = 1 << 20;

/// Outbox size at which typing events are dropped. Behind so much older data they would arrive too late.
pub const OUTBOX_EPHEMERAL_BYTES_MAX: usize = 16 << 10;

/// Bytes of pushes to all clients that may wait for the poll thread, which takes all of them at once.
pub const PUSHED_BYTES_MAX: usize = 16 << 20;

/// Bytes of the largest TLS record that is accepted: header, content, and all that encryption may add. Also the size of
/// the largest handshake message.
pub const TLS_RECORD_BYTES_MAX: usize = 5 + (16 << 10) + 2048;

/// Replies joined into one write. Linux takes at most 1024 pieces, and more than some dozens gain nothing.
pub const WRITE_PIECES_MAX: usize = 64;

/// Bytes read from one connection per turn. The shared read buffer has this size, plus space for a partial TLS record.
pub const READ_BYTES_PER_TURN: usize = 64 << 10;

/// Frames of one connection that the service gets in one turn. A request takes some 5 µs of the service's thread. With
/// all 500 open requests of 25 clients in one turn, others waited 130 ms.
pub const FRAMES_PER_TURN: usize = 64;

/// Frames and other events at which a turn is handed to the service although more connections are ready. Everybody else's
/// requests wait for as long as one turn takes, which is a millisecond.
pub const TURN_EVENTS_MAX: usize = 256;

/// Bytes of frames at which a turn is handed to the service although more connections are ready.
pub const TURN_BYTES_MAX: usize = 1 << 20;

/// File descriptors that clients cannot use up: databases, snapshots, peer and admin sockets, and a margin.
pub const FILES_RESERVED: usize = 128;

/// Unauthenticated connections served per turn of the poll loop. At about 10 µs each they add 3 ms to a turn, and a
/// logged-in user's message waits for one turn.
pub const UNAUTHENTICATED_PER_TURN: usize = 256;

/// Listen backlog. The system may allow less (`net.core.somaxconn`).
pub const ACCEPT_QUEUE: i32 = 4096;

/// Connections accepted before those already open have their turn.
pub const ACCEPTS_PER_TURN: usize = 256;

/// TLS handshakes that go on in one turn of the poll loop. Others wait for the next turn, and all other connections are
/// served before it.
///
/// One handshake costs the poll thread 0.2 ms with a P-256 key, and several times as much with the P-384 key of an earlier
/// release. A reply to somebody who is logged in waits for at most this many.
pub const HANDSHAKES_PER_TURN: usize = 4;

/// Connections that will be refused, and whose codec must be known first so that they can read the refusal. Further
/// ones are closed at once.
pub const REFUSED_WAITING_MAX: usize = 64;

/// Bytes of incomplete requests and waiting replies over all clients. A server with 1 GiB of memory must not notice
/// them. With more, the clients with most bytes are disconnected, down to [`BUFFERED_BYTES_RESUME`].
pub const BUFFERED_BYTES_MAX: usize = 48 << 20;

/// Bytes over all clients that are left after such disconnections, so that the next ones are not due at once.
pub const BUFFERED_BYTES_RESUME: usize = 36 << 20;

/// Total buffered bytes at which a client that reads nothing is disconnected after [`STALL_TIMEOUT_TIGHT`].
pub const BUFFERED_BYTES_TIGHT: usize = 8 << 20;

/// Replaces [`STALL_TIMEOUT`] under memory pressure. A client on a slow link reconnects and resumes from its cursor.
pub const STALL_TIMEOUT_TIGHT: Duration = Duration::from_secs(3);

/// Interval between scans for such clients.
pub const MEMORY_PRESSURE_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Memory budget for read replies of all dialects that are being built or sent. No reply is started before its memory
/// is reserved; [`crate::fairness::reservation`] divides the budget.
pub const ANSWERS_BYTES_MAX: usize = 32 << 20;

/// Read replies per connection that are being built or sent. Further requests wait. A client that reads its replies
/// does not notice, because each takes a fraction of a millisecond.
pub const ANSWERS_PER_CONNECTION_MAX: usize = 4;

/// Maximum queued reads over all clients. Beyond it, the client with the most is refused as busy.
pub const ANSWERS_WAITING_MAX: usize = 16_384;

const _: () = assert!(
    OUTBOX_PUSH_BYTES_MAX >= OUTBOX_BYTES_PAUSE + 6 * wire::limits::MESSAGE_TEXT_BYTES_MAX + 4096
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
    OUTBOX_BYTES_MAX >= OUTBOX_BYTES_PAUSE + PIPELINE_FRAMES_MAX * wire::limits::LEGACY_REPLY_BYTES_MAX,
    "the replies to a full pipeline must fit behind a paused outbox"
);
const _: () = assert!(
    BUFFERED_BYTES_MAX >= 8 * (OUTBOX_BYTES_MAX + wire::limits::REQUEST_BYTES_MAX),
    "a few greedy clients must not use up what is meant for all"
);

/// Lifetime of a join code, unless the operator sets another one.
pub const JOIN_CODE_LIFETIME: Duration = Duration::from_secs(15 * 60);

/// Longest lifetime of a join code. A code from last week on a note must let nobody in.
pub const JOIN_CODE_LIFETIME_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// Time for clients to read their last replies at shutdown. Includes the leader transfer.
pub const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);

/// Timeout of the whole shutdown: clients, then Raft and the links. Anything still running then ends with the process,
/// which loses nothing that was acknowledged.
pub const SHUTDOWN_TIMEOUT: Duration = DRAIN_TIMEOUT.saturating_mul(2);

// ---- service -----------------------------------------------------------------------------------------------

/// Turns of the poll loop that wait for the service. When the queue is full the poll thread waits, and so do the
/// clients.
pub const TURNS_MAX: usize = 64;

/// Batches of write outcomes that wait for the service.
pub const COMPLETIONS_MAX: usize = 64;

/// Threads that read `state.db`.
pub const QUERY_THREADS: usize = 2;

/// Time after the start for links to all members, before a node prints how many servers the cluster can lose.
pub const STARTUP_LINKS_TIMEOUT: Duration = Duration::from_secs(1);

/// Attempts to find a port that is free for both TCP and UDP.
pub const PORT_TRIES: u32 = 20;

/// Bytes of requests that one connection may have waiting for their turn, for example behind a read. Further ones are
/// refused as busy. The transport bounds the number of such requests, and this their size.
pub const SESSION_QUEUE_BYTES_MAX: usize = 2 << 20;

/// Bytes of requests that all connections together may have waiting.
pub const SERVICE_QUEUE_BYTES_MAX: usize = 16 << 20;

/// Conversation pages remembered per legacy connection, so that a page continues from what it shows and
/// `delete_messages` can name messages by position. The original client has one conversation open at a time.
pub const PAGES_KEPT_MAX: usize = 8;

/// Rows remembered per page since it was last reset, at 16 bytes each. A later position refers to the list that was
/// sent last.
pub const PAGE_ROWS_MAX: usize = 1024;

/// Time after which a page without requests counts as closed. An open one asks every second.
pub const PAGE_SILENCE_MAX: Duration = Duration::from_secs(5);

const _: () = assert!(SERVICE_QUEUE_BYTES_MAX >= 8 * SESSION_QUEUE_BYTES_MAX, "one connection must not fill it all");
const _: () =
    assert!(SESSION_QUEUE_BYTES_MAX >= wire::limits::REQUEST_BYTES_MAX, "any legal request must be able to wait");
