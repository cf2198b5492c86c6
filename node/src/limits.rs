//! Bounds and times of the server, each with its reason. Those of the protocol are in [`wire::limits`].

use std::time::Duration;

pub use self::{grpc::*, operator::*, priority::*, quotas::*, serial::*};

mod grpc;
mod operator;
mod priority;
mod quotas;
mod serial;

/// Time that a read waits for a quorum. After it the read is answered from local state and marked stale.
pub const STALE_AFTER: Duration = Duration::from_secs(2);

/// Time that a read waits while the last question to a quorum went unanswered. People who poll a minority once a second
/// must not wait two seconds each time.
pub const STALE_AGAIN_AFTER: Duration = Duration::from_millis(150);

/// Time that a write is held while no leader can be reached. After it the write is refused.
pub const WRITE_HOLD: Duration = Duration::from_secs(10);

/// Jobs that wait for the log thread, and so the most that one flush takes together. Raft has a handful under way.
pub const LOG_JOBS_MAX: usize = 256;

/// Flushes of the log of which one also writes the committed index, which costs one page more. An older index costs
/// only time: entries are applied again if the state was lost with the machine.
pub const FLUSHES_PER_COMMITTED: u32 = 64;

/// Longest time between two writes of the committed index and of the other members' promises, while they change. A
/// crash forgets no more of them than that.
pub const HINTS_PAUSE: Duration = Duration::from_secs(1);

/// Time after which a new process votes although some voters have not reported what they remember of it. Voters that
/// run are connected within a fraction of this time. Those that do not run must not hold up an election.
pub const INTRODUCTION_PATIENCE: Duration = Duration::from_secs(1);

/// Time for which operators are warned of a second process of a server after its last attempt to connect. A copy that runs
/// tries again every second.
pub const CLONE_REPORTED_FOR: Duration = Duration::from_secs(60);

/// Time for an earlier process of a server to show that it still runs, when another process introduces itself under the
/// same identity. On slow links it is three round trips, if that is longer.
pub const PROBE_PATIENCE: Duration = Duration::from_millis(300);

/// Pause between two looks whether the earlier process has answered.
pub const PROBE_PAUSE: Duration = Duration::from_millis(5);

/// Time for which a server that must end still answers introductions, so that the others learn the reason.
pub const FAREWELL: Duration = Duration::from_millis(150);

/// Time for which a server that stops repeats that its links are closed. QUIC would take up to nine round trips, and a
/// pause of the process counts as one.
pub const LINKS_CLOSE_PATIENCE: Duration = Duration::from_millis(500);

/// Distance in entries at which every replica keeps the hash of its state.
pub const STATE_COMPARED_ENTRIES: u64 = 256;

/// Hashes that a replica keeps. Replicas that lag by some thousands of entries still find one in common.
pub const STATE_HASHES_KEPT: usize = 16;

/// Pause between two comparisons of the replicas, which send each other less than a kilobyte.
pub const COMPARISON_PAUSE: Duration = Duration::from_secs(1);

/// Pause after which a replica without changes repeats its hashes, for members that have started meanwhile.
pub const COMPARISON_REPEAT: Duration = Duration::from_secs(5);

/// Time for all members to send their hashes when two replicas differ and no majority shows which one is right.
pub const COMPARISON_PATIENCE: Duration = Duration::from_secs(7);

/// Bytes of pages in a write-ahead log at which they are moved into the database. This is seldom enough to cost little,
/// and small enough to take milliseconds.
pub const CHECKPOINT_BYTES: u32 = 4 << 20;

/// Free pages that are cut off a database in one step. For `log.db` that is a megabyte, which takes some milliseconds.
pub const SWEEP_PAGES: u32 = 256;

/// Pause before each such step. A step is left out if the thread had other work in the pause.
pub const SWEEP_PAUSE: Duration = Duration::from_secs(1);

/// Pause before each such step while the disk is nearly full.
pub const SWEEP_PAUSE_LOW: Duration = Duration::from_millis(20);

/// Steps that may be left out in a row. The next one is done anyway, so one in four minutes at least.
pub const SWEEP_SKIPS_MAX: u32 = 240;

/// Free bytes in `state.db` above which a start rewrites it, if they are over half of the file.
pub const STATE_FREE_BYTES_MAX: u64 = 16 << 20;

/// Size of `state.db` up to which its whole structure is checked at each start, which takes a tenth of a second.
pub const STATE_CHECK_BYTES_MAX: u64 = 64 << 20;

/// Bytes of the newest log entries that are kept in memory. They are several full batches for followers that keep up,
/// and little beside the 40 MB that a node may occupy.
pub const LOG_CACHE_BYTES: usize = 6 << 20;

/// Bytes of entries that wait for the apply thread with their content. The content of further ones is read from the log
/// again when their turn comes.
pub const APPLY_BYTES_MAX: usize = 8 << 20;

/// Bytes of entries that the log thread has received and not flushed, at which consensus waits. One append of the
/// largest size is never held up.
pub const LOG_QUEUE_BYTES_MAX: usize = 8 << 20;

/// Bytes of entries in one append to a follower over the widest line, and so in one read of the log.
pub const APPEND_BYTES_MAX: usize = 2 << 20;

/// Bytes of entries in the first append over an unknown line. They take a second on a line of one megabit.
pub const APPEND_BYTES_START: usize = 128 << 10;

/// Bytes of entries that an append may have over the narrowest line.
pub const APPEND_BYTES_MIN: usize = 4 << 10;

/// Time that an append should take beside the round trip; the size of the next one follows from it. It is long enough
/// to use a line, and short enough that an entry behind it waits for little.
pub const APPEND_TIME: Duration = Duration::from_millis(250);

/// Time without progress, beside three round trips, after which an append is given up and sent again in smaller pieces.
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

/// Time for which the notice of a commit waits for an entry to travel with. It is the shortest that tokio's timers know,
/// and enough for a writer on a LAN to receive its answer and send the next message.
pub const NOTICE_HOLD: Duration = Duration::from_millis(1);

/// Most notices that pass between two that are held in vain. So few messages wait that no percentile up to
/// the 99th shows them, and a stream of messages is noticed within half a second.
pub const NOTICES_UNHELD_MAX: u32 = 256;

/// Bytes of datagrams that may wait on a link in each direction: dozens of heartbeats. The oldest are dropped first.
pub const DATAGRAMS_BYTES_MAX: usize = 4 << 10;

const _: () = assert!(
    APPEND_BYTES_MAX + wire::limits::BATCH_BYTES_MAX + wire::limits::RUN_BYTES_MAX < wire::limits::PEER_FRAME_BYTES_MAX,
    "an append with its largest last entry must fit one frame"
);

/// Time without any packet after which a link counts as dead. It is long enough for a stalled virtual machine, and
/// short enough that a replaced peer is dialled again soon. Missing heartbeats show the death of a leader earlier.
pub const LINK_IDLE_TIMEOUT: Duration = Duration::from_secs(3);

/// Pause after which an idle link sends a packet, so that [`LINK_IDLE_TIMEOUT`] means that the peer is gone.
pub const LINK_KEEP_ALIVE: Duration = Duration::from_secs(1);

/// Time for one attempt to connect to a peer: some round trips of a second each.
pub const DIAL_TIMEOUT: Duration = Duration::from_secs(8);

/// Pause before another attempt begins beside one that has no answer yet. An attempt repeats its packets ever more
/// slowly, and a peer that has come back should not have to wait for the next one.
pub const DIAL_AGAIN: Duration = Duration::from_secs(2);

/// Attempts to connect to one peer at the same time: one for each [`DIAL_AGAIN`] of a [`DIAL_TIMEOUT`].
pub const DIALS_MAX: usize = 4;

/// Pause after the first failed attempt. It doubles with each further one, up to [`DIAL_PAUSE_MAX`].
pub const DIAL_PAUSE_MIN: Duration = Duration::from_millis(50);

/// Longest pause between attempts. A peer that has returned is found within this time.
pub const DIAL_PAUSE_MAX: Duration = Duration::from_millis(500);

/// Pause before the next address of a name or a member is tried, unless the one before has failed already. It is longer
/// than a LAN takes to answer, and too short to be noticed.
pub const DIAL_STAGGER: Duration = Duration::from_millis(250);

/// Addresses that one attempt tries: several names with several addresses each.
pub const DIAL_TARGETS_MAX: usize = 16;

/// Look-ups of names at the same time. One may hang as long as the system's resolver does, and it holds one of four
/// threads that other work needs too.
pub const RESOLVES_MAX: usize = 2;

/// Members whose last address is remembered, including those that have just joined or been removed.
pub const ARRIVALS_MAX: usize = 256;

/// Longest pause between two checks that this machine still has the address that the others know.
pub const ADDRESS_CHECK: Duration = Duration::from_secs(10);

/// Pause before the addresses of `--peers` are tried while a member is not reached. Most members are where they were.
pub const VISIT_PAUSE_MIN: Duration = Duration::from_millis(500);

/// Longest pause between two such rounds. Each costs a server a handshake, and a member may be gone for days.
pub const VISIT_PAUSE_MAX: Duration = Duration::from_secs(16);

/// Links whose other side has not proved its identity yet. A cluster has a handful of nodes. Beyond this number the
/// oldest link of the address with most of them ends.
pub const HANDSHAKES_MAX: usize = 64;

/// Such links from one address, enough for a machine with a whole cluster on it, each server with several attempts. In
/// a flood of 600 a second each link still has 25 milliseconds, five times what a handshake takes on a LAN.
pub const HANDSHAKES_PER_NETWORK_MAX: usize = 16;

/// Addresses at which a server has answered this node lately, mostly newcomers. Few join at the same time.
pub const ANSWERED_MAX: usize = 16;

/// Bytes under way from a peer that has not proved its identity yet: two requests to join.
pub const STRANGER_WINDOW_BYTES: u32 = 32 << 10;

const _: () = assert!(STRANGER_WINDOW_BYTES as usize >= 2 * wire::limits::JOIN_FRAME_BYTES_MAX, "it has to fit");

/// Streams that another node may have open on its link: one per lane, and some whose calls were given up.
pub const PEER_STREAMS_MAX: u32 = 64;

/// Requests of newcomers that are handled at once. Further ones wait for their turn.
pub const JOIN_CONNECTIONS_MAX: usize = 4;

/// Time for the whole admission of a newcomer, long enough for a commit during an election.
pub const JOIN_TIMEOUT: Duration = Duration::from_secs(20);

/// Time for a newcomer's handshake: four times [`ROUND_TRIP_MAX`]. QUIC's own timeout grows with every late answer.
pub const JOIN_DIAL_TIMEOUT: Duration = Duration::from_secs(6);

/// Time for an attempt to reach a newcomer, and again for its answer. Twice that and a commit must fit into half of
/// [`JOIN_TIMEOUT`]. After that half, the server that received the request gives up on the leader.
pub const PROBE_TIMEOUT: Duration = Duration::from_secs(4);

/// Time for a newcomer's own attempt to reach the leader, while the leader waits: two round trips of a second.
pub const PROBE_BACK_TIMEOUT: Duration = Duration::from_millis(2500);

const _: () = assert!(
    PROBE_TIMEOUT.as_millis() * 2 + 1000 <= JOIN_TIMEOUT.as_millis() / 2
        && PROBE_BACK_TIMEOUT.as_millis() < PROBE_TIMEOUT.as_millis(),
    "a newcomer that is not reached must hear so"
);

/// Difference between the clocks of two servers above which an operator is warned.
pub const CLOCK_SKEW_MAX: Duration = Duration::from_secs(2);

/// Pause between two comparisons of the clocks while an operator looks at the status.
pub const CLOCK_LOOK_PAUSE: Duration = Duration::from_secs(5);

/// Time without a link after which a newcomer may take the place of a member. A restart takes less.
pub const GONE_AFTER: Duration = Duration::from_secs(3);

/// Pause of openraft after a peer was unreachable. The peer is dialled again in the background meanwhile.
pub const RAFT_BACKOFF: Duration = Duration::from_millis(100);

/// Bytes left free on a disk beside a received copy of the state, because the log grows meanwhile.
pub const ROOM_KEPT_BYTES: u64 = 16 << 20;

/// Pause before the state is copied again for a follower that did not take the last copy. It doubles up to
/// [`SNAPSHOT_PAUSE_MAX`] while the follower reports that it cannot.
pub const SNAPSHOT_PAUSE_MIN: Duration = Duration::from_secs(1);

/// Longest such pause. A copy costs a pass over the whole state, and only a person can make space on a disk.
pub const SNAPSHOT_PAUSE_MAX: Duration = Duration::from_secs(16);

/// Time without progress after which a snapshot is given up. The receiver is silent while it checks and installs the
/// copy, which takes seconds for a gigabyte.
pub const SNAPSHOT_STALL: Duration = Duration::from_secs(60);

/// Longest transfer of a snapshot: ten gigabytes over a line of one megabit.
pub const SNAPSHOT_TIME_MAX: Duration = Duration::from_secs(24 * 60 * 60);

// ---- part of the rules: another value needs another rule level ---------------------------------------------

/// Tokens of a device that may be valid beside each other before one of them is used. As many replies may get lost in a
/// row. With one more token, the oldest counts as used. Part of the rules.
pub const PENDING_TOKENS_MAX: usize = 4;

/// Used tokens remembered per device by their hash. Older ones are recognised by their family. Part of the rules.
pub const RETIRED_TOKENS_MAX: usize = 8;

/// Devices of a user that are logged out and still known. A client that returns with one receives the reason that it
/// was logged out, and not that the device is unknown. Part of the rules.
pub const REVOKED_DEVICES_KEPT: usize = 32;

/// Devices that are forgotten when one is logged out. More than one, so that accounts of earlier releases shrink. Part
/// of the rules.
pub const DEVICES_FORGOTTEN_AT_ONCE: usize = 4;

const _: () = assert!(DEVICES_FORGOTTEN_AT_ONCE > 1, "each logout adds one");

/// Fewest change numbers that are skipped at once, as every leader does at first; twice as many are the
/// most. A cluster gives fewer in half a day without a pause. Part of the rules.
pub const CHANGES_SKIPPED: u64 = 1 << 32;

/// Fewest ids of accounts and conversations that are skipped in the same case. Nobody creates so many between two
/// copies, and the ids stay short. Part of the rules.
pub const IDS_SKIPPED: u64 = 1 << 20;

// ---- consensus, passwords and sessions ---------------------------------------------------------------------

/// Jobs that wait for the apply thread. openraft has one under way at a time.
pub const APPLY_JOBS_MAX: usize = 16;

/// Time for which applied entries share a transaction, unless somebody reads. Under full load they change half of the
/// writer's cache in this time. A longer one saves few more pages, and the next entry waits for its commit.
pub const UNPUBLISHED_FOR: Duration = Duration::from_millis(50);

/// Time that a reader waits for that commit. It flushes once at most, when the write-ahead log starts over.
pub const PUBLISH_PATIENCE: Duration = Duration::from_secs(2);

/// Writes of this node's clients that wait for their turn. Further ones are refused as busy.
pub const PROPOSALS_MAX: usize = 16 << 10;

/// Runs that these writes may fill. So their bytes are at most this many times [`wire::limits::RUN_BYTES_MAX`].
pub const PROPOSED_RUNS_MAX: usize = 64;

/// Runs that wait at the leader. Each node has at most one under way; the others were given up by their nodes.
pub const COLLECTED_RUNS_MAX: usize = 64;

/// Time that a leader waits for openraft's answer to an entry before it goes on with the next one. Nobody waits so long
/// for the writes in the entry. So a slow link only makes the others wait for their turn.
pub const PROPOSAL_PATIENCE: Duration = WRITE_HOLD.saturating_mul(3);

/// Time that a leader waits for one change of the members, which takes two entries. After it the leader looks again,
/// because the change may have been made or be under way.
pub const MEMBERSHIP_PATIENCE: Duration = WRITE_HOLD;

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
pub const GUESS_REFUSED_AFTER: Duration = Duration::from_millis(500);

/// Accounts, networks and pairs of them whose wrong passwords are remembered, at some 50 bytes each.
pub const GUESSED_ACCOUNTS_MAX: usize = 1 << 16;

/// Time for which a node remembers wrong passwords that the owner of the account has not been told of.
pub const LOGINS_REMEMBERED_FOR: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// Pause between two log lines about refused guesses, or about refused requests.
pub const REFUSALS_REPORT_PAUSE: Duration = Duration::from_secs(60);

/// Wrong passwords and logins that wait to be reported to the other nodes. Far fewer are checked in a second.
pub const WHISPERED_GUESSES_MAX: usize = 1024;

/// Pause before a node looks for a leader again, if nothing changes earlier.
pub const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Nodes that watch this one over TCP. A cluster has a handful of them.
pub const WATCHERS_MAX: usize = 64;

/// Time for a TCP connection to a peer, either to watch the peer or to see whether it is really gone.
pub const WATCH_CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// Pause before a peer that cannot be watched is tried again. A node that has just come back may soon lead. Until it is
/// watched, only the timeouts notice its death.
pub const WATCH_PAUSE: Duration = Duration::from_millis(100);

/// Time that a leader waits for its successor before it stops, some ten elections long.
pub const RESIGN_PATIENCE: Duration = Duration::from_secs(1);

/// Attempts of a leader that is being removed to find a successor. Writes wait during each, so after them it changes the
/// members itself.
pub const HAND_OVERS_MAX: u32 = 3;

/// Unit of the pause between elections after the death of a leader, longer than one election takes.
///
/// All survivors stand for election at once. If none wins, each tries again after as many units as there are survivors
/// in all and before it.
pub const SUCCESSION_STEP: Duration = Duration::from_millis(30);

/// Rounds of such candidacies, each twice as long as the one before. After them the ordinary timeouts decide; with
/// three nodes that is half a second later.
pub const SUCCESSION_ROUNDS: u32 = 3;

/// Time after a vote in which a voter neither stands for election nor helps another candidate: its own may win.
pub const VOTE_PATIENCE: Duration = Duration::from_millis(100);

/// Time that a candidate waits for a vote, which the voter has to fsync first. A late answer does no harm and nothing
/// else waits for it, so this only frees the stream.
pub const VOTE_TIMEOUT: Duration = Duration::from_secs(30);

/// Duration of one fsync at which a leader stops its heartbeats, so that another node takes over. A busy disk needs
/// less. Twice the latency that a follower reports is added, because an equally slow leader would not help.
pub const LEADER_FSYNC_TIMEOUT: Duration = Duration::from_secs(3);

/// Time that a link waits for openraft's core to take in earlier answers of a member, before the link passes on a newer
/// vote. A disk that works writes any entry within this time.
pub const CORE_PATIENCE: Duration = Duration::from_secs(2);

/// Interval of heartbeats, whatever the line and whatever else is sent over it.
pub const HEARTBEAT: Duration = Duration::from_millis(100);

/// Shortest random part of the time after which a silent leader is replaced. A follower waits for
/// [`ELECTION_TIMEOUT_MAX`] and this part, then stands for election.
pub const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(200);

/// Upper bound of that random part. It is also the time for which followers protect a leader after a message from it.
pub const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(400);

/// Longest time without a message after which a voter takes the leader for gone and stands for election.
pub const LEADER_SILENCE: Duration = ELECTION_TIMEOUT_MAX.saturating_mul(2);

/// Log entries between two durable checkpoints of the state. The log is purged up to a checkpoint, except for
/// [`LOG_KEPT_ENTRIES`].
pub const SNAPSHOT_ENTRIES: u64 = 4096;

/// Log entries that are kept before a checkpoint, so that a follower that was away for a moment needs no snapshot.
pub const LOG_KEPT_ENTRIES: u64 = 8192;

/// Entries that a learner may lack and still count as caught up: a fraction of a second under load.
pub const CATCH_UP_ENTRIES: u64 = 128;

/// Pause between two looks at learners and other slow matters of membership.
pub const MEMBERSHIP_PAUSE: Duration = Duration::from_millis(250);

/// Time that an operator waits for the removal of a member, which takes an election and two changes of the members.
pub const REMOVAL_PATIENCE: Duration = Duration::from_secs(10);

/// Time for one small question to a peer, some of which need a commit first: five round trips of a second, and room.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(6);

/// Time after which a leader makes another authority because no voter has the key of the offered one. It is enough for
/// some questions to each voter, and for a restart of the one with the key.
pub const OFFER_PATIENCE: Duration = Duration::from_secs(5);

/// Longest time that one request to replace the authority waits before it reports progress. Also the time in which one
/// server is asked for its key.
pub const ROTATION_LOOK: Duration = Duration::from_secs(1);

/// Time that an operator waits for a new authority to be in force. It is longer than a lost server still counts as
/// reached. The cluster goes on without the operator.
pub const ROTATION_PATIENCE: Duration = Duration::from_secs(60);

/// Time for the endorsements that follow the hello of an unknown node. They come right after the hello, and over a bad
/// line some round trips later. Earlier releases send none, and wait for [`DIAL_TIMEOUT`].
pub const ENDORSEMENTS_TIMEOUT: Duration = Duration::from_secs(4);

/// Pause before a member that did not endorse this node is asked again. The member may not know this node yet.
pub const ENDORSEMENT_PAUSE: Duration = Duration::from_secs(5);

/// Pause between two log lines about nodes that were turned away. Such nodes try again twice a second.
pub const STRANGERS_LOG_PAUSE: Duration = Duration::from_secs(60);

/// Bytes that are read of a file with a join code. The code is one line.
pub const JOIN_CODE_FILE_BYTES_MAX: u64 = 4096;

/// Pause between two rounds of requests to join.
pub const JOIN_PAUSE: Duration = Duration::from_secs(1);

/// Client connections served at once, unless the operator sets another number: a school, with room.
///
/// An idle connection costs a good kilobyte here, four and a half with TLS (`tests/tests/security/tls.rs` measures it), and a
/// few in the kernel.
pub const MAX_CLIENTS_DEFAULT: usize = 10_000;

/// Pause between two writes of one session's marks. Nobody notices a check mark that comes a quarter of a second later.
pub const MARKS_PAUSE: Duration = Duration::from_millis(250);

/// Pause before a failed read of changes is tried again.
pub const FEED_RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Milliseconds that a client is asked to wait before it tries a write again on a session that may only read.
pub const RECHECK_HINT_MS: u64 = 1000;

/// Devices remembered for having repeated a message while there was no room. A forgotten one only sends it once more.
pub const REPEATING_DEVICES_MAX: usize = 4096;

/// Time for the check whether such a session may write again.
pub const RECHECK_PATIENCE: Duration = Duration::from_secs(5);

/// Time after which a process that has not run counts as stalled. Any client waits longer for an answer, and a busy
/// machine keeps no thread waiting so long.
pub const STANDSTILL_MIN: Duration = Duration::from_secs(3);

/// Pause between two checks that the data directory is still in place.
pub const DIRECTORY_LOOK: Duration = Duration::from_secs(2);

/// Pause between two checks whether the process was stalled.
pub const STANDSTILL_LOOK: Duration = Duration::from_secs(1);

/// Time within which somebody who comes back was never offline for others. A client that moves to another node takes a
/// fraction of it.
pub const ABSENCE_GRACE: Duration = Duration::from_secs(4);

/// Pause between two complete reports of who is online, so that a node that was not reached catches up.
pub const PRESENCE_REFRESH: Duration = Duration::from_secs(15);

/// Pause between two looks at devices: a node notes those that are connected, and finds those that nobody uses. The
/// unit of both is a day, which has two looks.
pub const DEVICES_LOOK: Duration = Duration::from_secs(12 * 60 * 60);

/// Pause between two batches of unused devices that are logged out, so that other writes go on.
pub const DEVICES_LOOK_PAUSE: Duration = Duration::from_secs(1);

/// Pause between two looks for messages that are older than operators want to keep any. Their age is given in days.
pub const AGES_LOOK: Duration = Duration::from_secs(60 * 60);

/// Pause between two batches of old messages that are deleted, so that other writes go on: some 1000 messages a second.
pub const AGES_LOOK_PAUSE: Duration = Duration::from_millis(500);

/// Default for the days after which an unused device is logged out. A summer without school is shorter.
pub const DEVICE_DAYS_DEFAULT: u32 = 90;

/// Fewest such days that an operator may set, because use is noted once a day.
pub const DEVICE_DAYS_MIN: u32 = 7;

/// Time after which a report of who is online is forgotten if it was not repeated. Two repetitions may be lost.
pub const PRESENCE_TTL: Duration = Duration::from_secs(50);

/// Batches of presence and typing that may wait, in either direction. Further ones are dropped: they soon expire.
pub const WHISPERS_MAX: usize = 64;

/// Time for sending one batch of presence and typing to a peer.
pub const WHISPER_TIMEOUT: Duration = Duration::from_secs(1);

/// Transactions whose effects may wait for the service. After more, sessions read changes from the database.
pub const EFFECTS_MAX: usize = 256;

// ---- transport ---------------------------------------------------------------------------------------------

/// Time for a new connection to send its first whole frame. After it the connection is closed.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// Time for a v2 connection to log in. Clients connect with a token, or after somebody has typed a password.
pub const LOGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Divisor of all seats that gives the share of one network. When all seats are taken, people of one network keep their
/// share against others. A school behind one address needs many seats, and no network gets all.
pub const NETWORK_SHARE: usize = 2;

/// Bytes that the system holds for a client that has not received them yet; Linux doubles the number. Otherwise it would
/// take some megabytes of answers that a client never reads, and others would wait while they are made. A client that is
/// 200 ms away still receives a megabyte a second.
pub const CLIENT_SEND_BUFFER_BYTES: usize = 128 << 10;

/// Silence after which the system asks a client whether it is still there.
pub const CLIENT_KEEP_ALIVE: Duration = Duration::from_secs(30);

/// Pause between two such questions.
pub const CLIENT_KEEP_ALIVE_AGAIN: Duration = Duration::from_secs(10);

/// Time after which a client has vanished that confirms neither questions nor data. Its seat is free then.
pub const CLIENT_VANISHED_AFTER: Duration = Duration::from_secs(60);

const _: () = assert!(
    CLIENT_KEEP_ALIVE.as_secs() + CLIENT_KEEP_ALIVE_AGAIN.as_secs() < CLIENT_VANISHED_AFTER.as_secs(),
    "one lost packet must not cost a seat"
);

/// Time for a frame that has begun to become whole, [`wire::limits::FRAME_MS_MAX`].
pub const FRAME_TIMEOUT: Duration = Duration::from_millis(wire::limits::FRAME_MS_MAX);

/// Time after which a client is disconnected that takes nothing of what waits for it.
pub const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Time for which bytes of a client are discarded after the server has shut its side of the connection. Closing with
/// unread bytes would reset the connection, and could destroy the last reply on its way.
pub const LINGER: Duration = Duration::from_secs(1);

/// Time for a client to take the reason for its disconnection, and all that waits before it. Some seconds are enough
/// for a megabyte on a slow line, and the seat and its memory are soon free again.
pub const BYE_PATIENCE: Duration = Duration::from_secs(5);

/// Pause before accepting again after the process or the system ran out of file descriptors or memory.
pub const ACCEPT_PAUSE: Duration = Duration::from_millis(500);

/// Frames of one connection that may wait for their replies. At this number reading from the connection stops.
pub const PIPELINE_FRAMES_MAX: usize = 1024;

/// Waiting frames at which reading goes on, so that it stops and starts in runs.
pub const PIPELINE_FRAMES_RESUME: usize = PIPELINE_FRAMES_MAX / 2;

/// Time without reading that each refusal costs a client that has to try again later. A program that repeats 48 000 long
/// requests a second would otherwise use up a processor, and now sends 200. A client that waits does not notice.
pub const REFUSED_PAUSE: Duration = Duration::from_millis(5);

/// Longest time without reading, for a client that had many requests open when it was refused.
pub const REFUSED_PAUSE_MAX: Duration = Duration::from_secs(1);

/// Bytes waiting for one client at which reading from it stops.
pub const OUTBOX_BYTES_PAUSE: usize = 256 << 10;

/// Bytes that may wait for one client, enough for the replies to a full pipeline. With more it is disconnected.
pub const OUTBOX_BYTES_MAX: usize = 4 << 20;

/// Bytes waiting for one client at which a push disconnects it. The client reads what it missed when it has come back.
/// The longest push fits behind a paused outbox.
pub const OUTBOX_PUSH_BYTES_MAX: usize = 1 << 20;

/// Bytes waiting for one client at which it is no longer notified of typing. Behind so much older data, the notice
/// would come too late.
pub const OUTBOX_PASSING_BYTES_MAX: usize = 16 << 10;

/// Bytes of pushes to all clients that may wait for the poll thread, which takes all of them at once.
pub const PUSHED_BYTES_MAX: usize = 16 << 20;

/// Bytes of the largest TLS record that is accepted: header, content, and all that encryption may add. Also the size of
/// the largest handshake message.
pub const TLS_RECORD_BYTES_MAX: usize = 5 + (16 << 10) + 2048;

/// Replies joined into one write. Linux takes at most 1024 pieces, and more than some dozens gain nothing.
pub const WRITE_PIECES_MAX: usize = 64;

/// Bytes read from one connection before the next one has its turn. The shared read buffer has this size, and room for
/// the beginning of a TLS record.
pub const READ_BYTES_PER_TURN: usize = 64 << 10;

/// Frames of one connection that the service gets in one turn. A request takes some 5 µs of the service's thread. With
/// all 500 open requests of 25 clients in one turn, others waited 130 ms.
pub const FRAMES_PER_TURN: usize = 64;

/// Frames and other events at which a turn is handed to the service although more connections are ready. Everybody else's
/// requests wait for as long as one turn takes, which is a millisecond.
pub const TURN_EVENTS_MAX: usize = 256;

/// Bytes of frames at which a turn is handed to the service although more connections are ready.
pub const TURN_BYTES_MAX: usize = 1 << 20;

/// Open files that clients cannot use up: databases, snapshots, sockets to peers and administrators, and room to spare.
pub const FILES_RESERVED: usize = 128;

/// Connections without a login that have their turn in one pass of the poll loop. At some 10 µs each they make a pass
/// 3 ms longer, and a message of somebody who is logged in waits for one pass.
pub const STRANGERS_PER_TURN: usize = 256;

/// Connections that may wait to be accepted. The system may allow fewer (`net.core.somaxconn`).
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

/// Bytes over all clients at which a client that takes nothing is disconnected after [`STALL_TIMEOUT_TIGHT`].
pub const BUFFERED_BYTES_TIGHT: usize = 8 << 20;

/// Value of [`STALL_TIMEOUT`] while memory is short. A client on a slow line comes back and continues from its cursor.
pub const STALL_TIMEOUT_TIGHT: Duration = Duration::from_secs(3);

/// Pause between two looks for such clients.
pub const RELIEF_PAUSE: Duration = Duration::from_millis(500);

/// Bytes of answers to clients of all dialects that are in the making or on their way. No answer is begun before there
/// is room for it; [`crate::fairness::reservation`] shares the room out.
pub const ANSWERS_BYTES_MAX: usize = 32 << 20;

/// Answers to reads of one connection that are in the making or on their way. Its further requests wait. A client that
/// takes its answers does not notice, because one takes a fraction of a millisecond.
pub const ANSWERS_PER_CONNECTION_MAX: usize = 4;

/// Reads that may wait for their turn, over all clients. With more, whoever has most of them is refused as busy.
pub const ANSWERS_WAITING_MAX: usize = 16_384;

const _: () = assert!(
    OUTBOX_PUSH_BYTES_MAX >= OUTBOX_BYTES_PAUSE + 6 * wire::limits::MESSAGE_TEXT_BYTES_MAX + 4096
        && OUTBOX_PUSH_BYTES_MAX < OUTBOX_BYTES_MAX,
    "the longest message must fit escaped behind a paused outbox"
);
const _: () = assert!(PUSHED_BYTES_MAX >= 16 * OUTBOX_PUSH_BYTES_MAX, "one client must not use up what is for all");
const _: () = assert!(
    BUFFERED_BYTES_RESUME < BUFFERED_BYTES_MAX && BUFFERED_BYTES_RESUME > ANSWERS_BYTES_MAX,
    "whoever is closed for want of memory has left more lying than answers"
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

/// Time for clients to take their last replies when the server stops. A leader's wait for its successor is part of it.
pub const SHUTDOWN_PATIENCE: Duration = Duration::from_secs(3);

/// Time for the whole stop: clients, then consensus and the links. Anything still running then ends with the process,
/// which loses nothing that was acknowledged.
pub const STOP_PATIENCE: Duration = SHUTDOWN_PATIENCE.saturating_mul(2);

// ---- service -----------------------------------------------------------------------------------------------

/// Turns of the poll loop that wait for the service. When the queue is full the poll thread waits, and so do the
/// clients.
pub const TURNS_MAX: usize = 64;

/// Batches of write outcomes that wait for the service.
pub const COMPLETIONS_MAX: usize = 64;

/// Threads that read `state.db`.
pub const QUERY_THREADS: usize = 2;

/// Time after the start for links to all members, before a node prints how many servers the cluster can lose.
pub const LINKS_PATIENCE: Duration = Duration::from_secs(1);

/// Attempts to find a port that is free for both TCP and UDP.
pub const PORT_TRIES: u32 = 20;

/// Bytes of requests that one connection may have waiting for their turn, for example behind a read. Further ones are
/// refused as busy. The transport bounds the number of such requests, and this their size.
pub const SESSION_QUEUE_BYTES_MAX: usize = 2 << 20;

/// Bytes of requests that all connections together may have waiting.
pub const SERVICE_QUEUE_BYTES_MAX: usize = 16 << 20;

/// Pages of conversations that are remembered per legacy connection. So a page continues from what it shows, and
/// `delete_messages` can name messages by their place on it. The original client has one conversation open at a time.
pub const PAGES_KEPT_MAX: usize = 8;

/// Rows that are remembered of one page after it has started afresh, at 16 bytes each. A place further down means the
/// row in the list that was sent last.
pub const PAGE_ROWS_MAX: usize = 1024;

/// Time after which a page without requests counts as closed. An open one asks every second.
pub const PAGE_SILENCE_MAX: Duration = Duration::from_secs(5);

const _: () = assert!(SERVICE_QUEUE_BYTES_MAX >= 8 * SESSION_QUEUE_BYTES_MAX, "one connection must not fill it all");
const _: () =
    assert!(SESSION_QUEUE_BYTES_MAX >= wire::limits::REQUEST_BYTES_MAX, "any legal request must be able to wait");
