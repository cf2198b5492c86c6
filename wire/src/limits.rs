//! Bounds on what clients and peers may send, each with its unit and the reason for its number.
//!
//! Relations between bounds are asserted at compile time at the end of the file.

// ---- what clients send -------------------------------------------------------------------------------------

/// Bytes of UTF-8 in the text of one message; [`crate::text::check`] enforces it.
pub const MESSAGE_TEXT_BYTES_MAX: usize = 64 << 10;

/// Characters in a user name or a nickname.
pub const NAME_CHARS_MAX: usize = 64;

/// Combining marks in a row on one letter of a new name. The number is that of Unicode Technical Standard #39. More
/// marks would cover the lines around the name.
pub const NAME_MARKS_IN_A_ROW_MAX: usize = 4;

/// Bytes of a key that is made from a name. Folding can turn one character into eighteen.
pub const NAME_KEY_BYTES_MAX: usize = 8 << 10;

/// Milliseconds for which the name of a deleted account is reserved. Otherwise a message waiting in an outbox, or sent
/// by someone who remembers the name, could reach the wrong person. The state machine uses this value, so changing it
/// needs a new cluster version.
pub const NAME_RESERVATION_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// Bytes of a password as clients send it: the SHA-256 of the typed password, in lowercase hexadecimal.
pub const PASSWORD_DIGITS: usize = 64;

/// Bytes of a password that a legacy request may hold. Clients send [`PASSWORD_DIGITS`]; the rest is slack for requests
/// written by hand.
pub const PASSWORD_BYTES_MAX: usize = 256;

/// Bytes of one request in JSON or SAMIRA/1. A message text of full length fits with every character escaped (six bytes
/// each), and so do the other keys.
pub const REQUEST_BYTES_MAX: usize = 512 << 10;

/// Arrays and dictionaries inside each other, the message included. Legacy messages nest three deep.
pub const DEPTH_MAX: usize = 16;

/// Indices in one `delete_messages` request. A reply of [`LEGACY_REPLY_BYTES_MAX`] shows at most 17 messages. The rest
/// is slack for a window that stayed open while the conversation went on.
pub const DELETE_INDICES_MAX: usize = 128;

/// Ids in one `delete_chats` request. A reply of [`LEGACY_REPLY_BYTES_MAX`] lists at most 34 conversations.
pub const DELETE_CHATS_MAX: usize = 64;

/// Bytes of one reply in JSON or SAMIRA/1. Legacy clients read a reply with one `recv` of this size.
pub const LEGACY_REPLY_BYTES_MAX: usize = 2048;

/// Largest view limit that a user can choose. The view limit is the number of unread messages that one request
/// delivers.
pub const VIEW_LIMIT_MAX: u32 = 100_000;

/// View limit of a new account.
pub const VIEW_LIMIT_DEFAULT: u32 = 6;

/// Bytes of a search pattern, for people, rooms or messages.
pub const SEARCH_PATTERN_BYTES_MAX: usize = 256;

// ---- the v2 dialect ---------------------------------------------------------------------------------------

/// Newest version of the v2 dialect, and the only one so far.
pub const PROTOCOL_VERSION: u64 = 2;

/// Oldest version of the v2 dialect that nodes and clients accept. Version 1 stands for the legacy dialect.
pub const PROTOCOL_VERSION_MIN: u64 = 2;

/// Bytes of a token. They are random, and far too many to guess.
pub const TOKEN_BYTES: usize = 24;

/// Bytes of a client's frame in SAMIRA/2: a message text of full length plus everything else. JSON/2 has the larger
/// bound [`REQUEST_BYTES_MAX`], because every character of a text may be escaped.
pub const CLIENT_FRAME_BYTES_MAX: usize = MESSAGE_TEXT_BYTES_MAX + (8 << 10);

/// Bytes of a node's frame in SAMIRA/2: enough for several message texts of full length.
pub const NODE_FRAME_BYTES_MAX: usize = 256 << 10;

/// Bytes of a node's frame in JSON/2: [`NODE_FRAME_BYTES_MAX`] with every character escaped (six bytes each).
pub const NODE_FRAME_JSON_BYTES_MAX: usize = 6 * NODE_FRAME_BYTES_MAX;

/// Smallest `frame_max` that a client may name. One change without names and texts fits in both codecs.
pub const FRAME_BYTES_MIN: usize = 512;

/// Bytes of content at which a node stops adding items to a list. One more item of any legal size still fits the frame.
pub const REPLY_CONTENT_BYTES_MAX: usize = 128 << 10;

/// Messages, or changes of any kind, in one reply.
pub const MESSAGES_PER_REPLY_MAX: usize = 500;

/// Conversations in one reply.
pub const CONVERSATIONS_PER_REPLY_MAX: usize = 200;

/// People in one reply.
pub const PEOPLE_PER_REPLY_MAX: usize = 200;

/// People that a search still counts after those in its reply. Nobody needs a larger number exactly, and counting takes
/// as long as finding.
pub const PEOPLE_COUNTED_MAX: usize = 1000;

/// Bytes of the newest message's text in the summary of a conversation.
pub const PREVIEW_BYTES_MAX: usize = 256;

/// Requests of one connection that may wait for a reply at the same time.
pub const PIPELINE_MAX: usize = 512;

/// Message numbers in one `delete` request, and receipts in one `mark` request.
pub const ITEMS_PER_REQUEST_MAX: usize = 128;

/// People whose presence one connection may watch: as many as a long list of conversations shows.
pub const WATCHED_MAX: usize = 512;

/// Bytes of the name that a client or device gives itself.
pub const DEVICE_NAME_BYTES_MAX: usize = 64;

/// Devices of one user. Adding one more logs out the least recently used.
pub const DEVICES_PER_USER_MAX: usize = 32;

/// Devices that one command names. Their ids take 4 KiB at most.
pub const DEVICES_PER_COMMAND_MAX: usize = 512;

/// Messages that one retention command deletes. Their ids take 4 KiB at most.
pub const EXPIRED_MESSAGES_PER_COMMAND_MAX: usize = 512;

/// Milliseconds after which a device's last use is stored again: one day. Storing it more often would cost writes and
/// tell users nothing.
pub const DEVICE_SEEN_MS: u64 = 24 * 60 * 60 * 1000;

/// Addresses from which legacy gRPC clients may act for one user. Adding one more replaces the one that expires first.
pub const ADDRESSES_PER_USER_MAX: usize = 32;

/// Longest idle timeout, in milliseconds, after which either side closes a connection. A client pings after half of it,
/// which lets a phone's radio sleep in between and still keeps the connection in a router's table.
pub const IDLE_TIMEOUT_MS_MAX: u64 = 120_000;

/// Milliseconds from the first byte of a client's frame to its last, so that nobody can hold a connection by trickling
/// bytes. It is enough for [`CLIENT_FRAME_BYTES_MAX`] at 10 kbit/s, and for [`REQUEST_BYTES_MAX`] at 70 kbit/s.
pub const FRAME_MS_MAX: u64 = 60_000;

/// Bytes of one WebSocket message, in either direction. Longer frames span several messages. A node's buffers for a
/// WebSocket grow to this size and never shrink.
pub const WEBSOCKET_MESSAGE_BYTES_MAX: usize = 4 << 10;

/// Nodes that an invitation link lists, so that it works while one is down. More would make its QR code too large.
pub const LINK_ADDRESSES_MAX: usize = 3;

/// Shortest idle timeout that a client accepts from a node, in milliseconds. A faulty node must not drain a phone's
/// battery with pings.
pub const IDLE_TIMEOUT_MS_MIN: u64 = 2_000;

/// Milliseconds that a client waits for a reply before it drops the connection. A node without a quorum holds a write
/// for half as long. The largest frame takes less time at 128 kbit/s.
pub const REPLY_TIMEOUT_MS: u64 = 20_000;

/// Initial backoff before a client retries refused writes, in milliseconds. An election is usually over by then. The
/// backoff doubles each time that the node accepts none of them.
pub const WRITE_BACKOFF_MS_MIN: u64 = 50;

/// Maximum backoff before refused writes are retried, in milliseconds, unless the node asks for a longer one.
pub const WRITE_BACKOFF_MS_MAX: u64 = 5_000;

/// Longest `retry_ms` that a client honours, in milliseconds. A user may be looking at the unsent message.
pub const RETRY_MS_MAX: u64 = 60_000;

/// Upper bound of the jittered backoff after the first round in which no known node could be reached, in milliseconds.
/// It doubles with each further round, up to [`RECONNECT_MS_MAX`].
pub const RECONNECT_MS_MIN: u64 = 100;

/// Maximum backoff between two rounds over all known nodes, in milliseconds. A connection that is lost within this time
/// counts as failed. Otherwise a client would dial a node that accepts and drops connections in a tight loop.
pub const RECONNECT_MS_MAX: u64 = 5_000;

/// Addresses that a client keeps, unless it chooses another number.
pub const CANDIDATES_MAX: usize = 16;

/// Bytes of a node's address, unless a client chooses another number: the longest DNS name, a colon and a port.
pub const ADDRESS_BYTES_MAX: usize = 253 + 6;

/// Milliseconds for which a person is shown as typing after one `typing` event.
pub const TYPING_TTL_MS: u64 = 6_000;

// ---- rooms. The state machine uses the first six, so changing one needs a new cluster version ---------------

/// Members of one room. A message then reaches all of them within tens of milliseconds.
pub const ROOM_MEMBERS_MAX: u64 = 5_000;

/// Rooms that one user is a member of. Each sync reads one row for each.
///
/// Only administrators and alarm rooms can take a user this far, so nobody can be kept out of an alarm room.
pub const ROOMS_PER_USER_MAX: u64 = 600;

/// Rooms up to which a user can create or join one.
pub const ROOMS_BY_CHOICE_MAX: u64 = 550;

/// Rooms up to which other people can add a user to one. It is the lowest limit, so they cannot use up the user's own
/// choice.
pub const ROOMS_BY_OTHERS_MAX: u64 = 500;

/// Members up to which changes of membership are announced, with a notice and the new size. In a larger room they
/// would drown the messages.
pub const SMALL_ROOM_MEMBERS_MAX: u64 = 50;

/// Bytes of a room's topic.
pub const TOPIC_BYTES_MAX: usize = 256;

/// Bytes of the text in the request `alarm`.
pub const ALARM_TEXT_BYTES_MAX: usize = 500;

/// Milliseconds for which an open alarm rings at full rate. A roll call then stops ringing.
pub const ALARM_RINGING_MS: u64 = 30 * 60 * 1000;

/// Milliseconds between two reminders of a first-answer alarm that has rung for [`ALARM_RINGING_MS`].
pub const ALARM_REMINDER_MS: u64 = 5 * 60 * 1000;

/// Open alerts of one room, at which further ones from messages are refused.
pub const OPEN_ALERTS_MAX: u64 = 1000;

/// Messages in the reply to `open_alerts`.
pub const ALERTS_PER_REPLY_MAX: usize = 10;

/// Milliseconds after which an alarm that is not stored yet is given up, because a late alarm is a false alarm.
pub const ALARM_DELAY_MS_MAX: u64 = 2 * 60 * 1000;

/// People in one `roll_call`.
pub const ROLL_CALL_PAGE_MAX: usize = 500;

/// Roll calls in one `roll_calls`.
pub const ROLL_CALLS_PER_REPLY_MAX: usize = 20;

/// People in one call. Each browser sends its media to every other, so the cost grows with their number.
pub const CALL_PARTICIPANTS_MAX: usize = 6;

/// Bytes of the `data` of a signal.
pub const SIGNAL_DATA_BYTES_MAX: usize = 16 << 10;

/// Milliseconds after which a client repeats a signal.
pub const SIGNAL_REPEAT_MS: u64 = 2_000;

/// Milliseconds for which a `ring` or a `present` holds. Two repetitions may be lost in that time.
pub const SIGNAL_TTL_MS: u64 = 3 * SIGNAL_REPEAT_MS;

/// Milliseconds for which a call rings. A push may take half of that, and so may the failover of an idle client.
pub const CALL_RINGING_MS: u64 = 60_000;

/// Milliseconds for which credentials for the TURN relay are valid.
pub const RELAY_CREDENTIALS_MS: u64 = 12 * 60 * 60 * 1000;

/// Bytes of the meeting URL. The links of Microsoft Teams, which are the longest in common use, have about 300.
pub const MEETING_URL_BYTES_MAX: usize = 512;

/// Bytes of a status line.
pub const STATUS_BYTES_MAX: usize = 128;

/// Bytes of the picture of a person or a room. It is a part of the replicated state.
pub const AVATAR_BYTES_MAX: usize = 8 << 10;

/// Unread messages of a room at which counting stops. Clients show "99+".
pub const ROOM_UNREAD_MAX: u64 = 100;

/// Messages that one room carries in a `sync`. With more it carries none, and the client fetches those that it shows.
pub const ROOM_SYNC_MESSAGES_MAX: usize = 20;

/// Bytes of text in the push of a room's message. A longer one has `length`, and clients that show it fetch the rest.
pub const ROOM_PUSH_TEXT_BYTES_MAX: usize = 4 << 10;

/// Users whom one message mentions.
pub const MENTIONS_MAX: usize = 32;

/// Unread mentions that a summary lists.
pub const UNREAD_MENTIONS_MAX: usize = 100;

/// Bytes of a reaction. The longest emoji of Unicode 17, a kiss with two skin tones, has 35.
pub const EMOJI_BYTES_MAX: usize = 40;

/// Distinct emoji among the reactions to one message.
pub const REACTIONS_MAX: usize = 20;

/// Reactions of one user to one message.
pub const REACTIONS_PER_USER_MAX: usize = 5;

/// Messages in one reply to `search`.
pub const SEARCH_HITS_MAX: usize = 50;

/// Characters of the code of an invitation, a reset link or a webhook, and of a bot's token: 128 random bits in base32.
pub const CODE_CHARS: usize = 26;

/// Webhooks that one user may have created, not counting revoked ones. Each has the rate limit of an account.
pub const WEBHOOKS_PER_USER_MAX: usize = 20;

/// Invitations that can be used at one time. Reset links do not count, because an account has at most one.
pub const INVITATIONS_MAX: u64 = 1_000;

/// Accounts that one invitation can create: as many as a room holds.
pub const INVITATION_USES_MAX: u64 = ROOM_MEMBERS_MAX;

/// Longest validity of an invitation in milliseconds: 90 days.
pub const INVITATION_VALID_MS_MAX: u64 = 90 * 24 * 60 * 60 * 1000;

/// Rooms that an invitation can name.
pub const INVITATION_ROOMS_MAX: usize = 8;

/// Milliseconds after its expiry for which a used invitation stays listed, with the people who have used it.
pub const INVITATION_KEPT_MS: u64 = 90 * 24 * 60 * 60 * 1000;

/// Longest validity of an administrator's password reset link in milliseconds: 4 hours. Whoever has the link has the
/// account.
pub const RESET_VALID_MS_MAX: u64 = 4 * 60 * 60 * 1000;

/// How long an entered password permits the actions that need a recent one, in milliseconds.
pub const RECENT_PASSWORD_MS: u64 = 10 * 60 * 1000;

/// Validity of a login link that a device has made.
pub const LOGIN_LINK_VALID_MS: u64 = 2 * 60 * 1000;

/// Longest retention period, and longest time for which a device may be unused, in days: a hundred years.
pub const POLICY_DAYS_MAX: u64 = 36_500;

/// Users that one user can block.
pub const BLOCKS_PER_USER_MAX: u64 = 1_000;

/// Open reports in the cluster.
pub const REPORTS_MAX: u64 = 1_000;

/// Open reports of one user, so that one account cannot use up [`REPORTS_MAX`].
pub const REPORTS_PER_USER_MAX: u64 = 20;

/// Bytes of the reason for a report.
pub const REPORT_REASON_BYTES_MAX: usize = 512;

/// Rows of the audit log in each of its three classes. The oldest is removed for each further one of its class.
pub const AUDIT_ROWS_MAX: u64 = 100_000;

// ---- files. The state machine uses all but the last, so changing one needs a new cluster version -------------

/// Attachments of one message.
pub const ATTACHMENTS_MAX: usize = 10;

/// Bytes of a file name, as in common file systems.
pub const FILE_NAME_BYTES_MAX: usize = 255;

/// Bytes of a media type (RFC 6838, 4.2).
pub const MEDIA_TYPE_BYTES_MAX: usize = 127;

/// Bytes of the description of an attachment, which is a few sentences. Those of [`ATTACHMENTS_MAX`] files fit a request
/// beside a caption of 48 KiB.
pub const FILE_DESCRIPTION_BYTES_MAX: usize = 512;

/// Levels in the waveform of a recording. Each is drawn as one bar, and this many fill the widest bubble.
pub const WAVEFORM_LEVELS_MAX: usize = 64;

/// Bytes of the preview of a picture. Clients download previews without asking.
pub const FILE_PREVIEW_BYTES_MAX: u64 = 128 << 10;

/// Files of one account that belong to no message yet. One more drops the oldest. A message has up to 20, with previews.
pub const UNSENT_FILES_MAX: usize = 64;

/// Milliseconds after which a file that belongs to no message may be dropped: 48 hours.
pub const UNSENT_FILE_MS_MAX: u64 = 48 * 60 * 60 * 1000;

/// Bytes of the quota that even the smallest file takes, which bounds the number of files.
pub const FILE_QUOTA_BYTES_MIN: u64 = 64 << 10;

/// Largest value of the settings for files, in MiB: 16 TiB.
pub const POLICY_MB_MAX: u64 = 1 << 24;

/// Bytes of file content in one message between nodes.
pub const FILE_RANGE_BYTES_MAX: usize = 512 << 10;

// ---- firmware and serial links -----------------------------------------------------------------------------

/// Smallest transmit buffer of a device, in bytes. Its longest built-in request, `resume`, fits with any values.
pub const DEVICE_TRANSMIT_BYTES_MIN: usize = 64;

/// Bytes that one iteration of a blocking main loop reads, so that a busy link cannot starve the application.
pub const DEVICE_POLL_BYTES_MAX: usize = 512;

/// Stream bytes in one packet. At a byte error rate of 0.3%, two of three packets still arrive.
pub const SERIAL_SEGMENT_BYTES_MAX: usize = 128;

/// Retransmission timeout of a device, in milliseconds. At 9600 baud a full packet and a full reply take 320 ms.
pub const SERIAL_RETRANSMIT_MS: u64 = 400;

/// Retransmission timeout of a node. It differs, so that the two sides do not keep transmitting at the same moment.
pub const SERIAL_RETRANSMIT_NODE_MS: u64 = 500;

/// Attempts to send one packet before the connection is lost. A device thus detects a dead node within 5 seconds.
pub const SERIAL_ATTEMPTS_MAX: u8 = 12;

/// Milliseconds for which an acknowledgement is delayed to piggyback on a segment. Most replies are ready sooner.
pub const SERIAL_ACK_DELAY_MS: u64 = 30;

// ---- first bytes on the client port ------------------------------------------------------------------------

/// First and only byte of the failure detector's TCP connection, which one node holds to another to notice immediately
/// when that node dies. Nothing else is sent on it, in either direction.
pub const WATCH_PREFACE: u8 = 0xA1;

/// First byte of a connection in SAMIRA/2.
pub const SAMIRA2_PREFACE: u8 = 0xA2;

// ---- between nodes -----------------------------------------------------------------------------------------

/// Commands in one run of one writer, and so the most that a node proposes at once. [`OUTCOMES_KEPT`] is as large, so
/// that a run can always be sent again as a whole.
pub const RUN_COMMANDS_MAX: usize = 512;

/// Bytes of encoded commands at which a run is closed. At least one command of any legal size fits.
pub const RUN_BYTES_MAX: usize = 512 << 10;

/// Outcomes that the state keeps for each writer, so that a retried write receives its original outcome.
pub const OUTCOMES_KEPT: usize = 512;

/// Bytes of one frame between nodes, except snapshot content. One append holds several entries, each of at most
/// one run of [`RUN_BYTES_MAX`].
pub const PEER_FRAME_BYTES_MAX: usize = 8 << 20;

/// Bytes of one frame of a node that has no certificate yet: a join request with its certificate request.
pub const JOIN_FRAME_BYTES_MAX: usize = 16 << 10;

/// Cross-signatures that a node keeps and presents. This many fit into [`JOIN_FRAME_BYTES_MAX`] with two certificates
/// of about 500 bytes each, and most clusters have fewer servers.
pub const CROSS_SIGNATURES_MAX: usize = 12;

/// Bytes of a CA certificate. One name and one key take about 500; the rest is headroom for longer keys.
pub const CA_CERTIFICATE_BYTES_MAX: usize = 2 << 10;

/// Bytes of a cluster record. The largest holds a chain of RSA certificates with its key.
pub const CLUSTER_RECORD_BYTES_MAX: usize = 32 << 10;

/// Addresses in one message between nodes. A cluster has a handful of members, with one address each.
pub const ADDRESSES_MAX: usize = 64;

/// Online users in one message between nodes: as many as one node serves.
pub const GOSSIP_USERS_MAX: usize = 10_000;

/// Bytes of a server's name.
pub const SERVER_NAME_BYTES_MAX: usize = 64;

/// Bytes of snapshot content read or written at a time.
pub const SNAPSHOT_CHUNK_BYTES: usize = 256 << 10;

const _: () = assert!(OUTCOMES_KEPT >= RUN_COMMANDS_MAX, "a whole run must be retryable");
const _: () = assert!(PEER_FRAME_BYTES_MAX >= 4 * RUN_BYTES_MAX, "an append must hold several entries");
const _: () =
    assert!(REQUEST_BYTES_MAX >= 6 * MESSAGE_TEXT_BYTES_MAX + 4096, "every legal message text must fit escaped");
const _: () = assert!(PEER_FRAME_BYTES_MAX >= RUN_COMMANDS_MAX * 128, "a run of short writes must fit one frame");
const _: () = assert!(RUN_BYTES_MAX >= 2 * MESSAGE_TEXT_BYTES_MAX, "one command of any legal size must fit a run");
const _: () =
    assert!(NODE_FRAME_BYTES_MAX >= REPLY_CONTENT_BYTES_MAX + MESSAGE_TEXT_BYTES_MAX + 4096, "one more item fits");
const _: () = assert!(PROTOCOL_VERSION_MIN <= PROTOCOL_VERSION, "the newest version is supported");
const _: () = assert!(REPLY_TIMEOUT_MS < IDLE_TIMEOUT_MS_MAX, "a reply times out before the connection");
const _: () = assert!(DELETE_INDICES_MAX == ITEMS_PER_REQUEST_MAX, "the rules bound both dialects' deletions");
