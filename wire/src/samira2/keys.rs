//! Encoding of dictionary keys. Keys that the protocol defines take one or two bytes; all others are sent as text.
//!
//! | first byte | key |
//! |---|---|
//! | `00` to `d7` | the name at this index of [`KEYS`] |
//! | `d8` to `df` | the name at index `216 + n`: `n` has its upper 3 bits in this byte, and the others in the next |
//! | `e0` to `fe` | text of 0 to 30 bytes, which follow as UTF-8 |
//! | `ff` | varint `n`, then `31 + n` bytes of UTF-8 |
//!
//! [`KEYS`] only grows, at its end. A writer uses the index of every name in the table. A reader also accepts such a
//! name as text, because a peer with an older table writes it so. An index after the end of the table stands for a name
//! that only a newer peer knows. It reads as [`UNKNOWN`], and its value is skipped like that of any unknown key.

/// Names in the order of their indices. New names go to the end.
pub const KEYS: &[&str] = &[
    // Keys of the legacy messages.
    "id",
    "sender",
    "content",
    "timestamp",
    "read",
    "messages",
    "error_message",
    "success",
    "chats",
    "chat_id",
    "other_user",
    "unread_count",
    "usernames",
    "total_pages",
    "users",
    "receiver",
    "user_id",
    "nickname",
    "view_limit",
    "username",
    "password",
    "action",
    "exclude_username",
    "new_limit",
    "message_limit",
    "current_user",
    "search_pattern",
    "page",
    "current_page",
    "users_per_page",
    "message_indices",
    "chat_ids",
    "client_id",
    "message",
    "status",
    "stale",
    "limit",
    "chat",
    // Envelopes of the v2 dialect, and its requests, replies and events.
    "re",
    "hello",
    "signup",
    "login",
    "resume",
    "logout",
    "ping",
    "sync",
    "conversations",
    "open",
    "next",
    "history",
    "send",
    "delete",
    "clear",
    "mark",
    "typing",
    "watch",
    "account",
    "devices",
    "revoke",
    "delete_account",
    "error",
    "done",
    "welcome",
    "session",
    "changes",
    "opened",
    "sent",
    "removed",
    "profile",
    "lost",
    "deleted",
    "conversation",
    "person",
    "presence",
    "nodes",
    "update",
    "bye",
    // Keys inside requests, replies and events.
    "number",
    "time_ms",
    "text",
    "seq",
    "samira",
    "client",
    "device",
    "device_name",
    "token",
    "cursor",
    "skip",
    "after",
    "before",
    "numbers",
    "upto",
    "marks",
    "on",
    "pattern",
    "new_password",
    "confirm",
    "code",
    "retry_ms",
    "cluster",
    "node",
    "silence_ms",
    "text_max",
    "pipeline",
    "user",
    "last_seq",
    "people",
    "more",
    "resync",
    "count",
    "total",
    "unread",
    "members",
    "last_number",
    "cleared",
    "behind",
    "newest",
    "delivered",
    "gone",
    "created_ms",
    "seen_ms",
    "own",
    "name",
    "address",
    "leader",
    "summary",
    "online",
    "life",
    "failed_logins",
    "pin",
    "frame_max",
    "all",
    "length",
    "offset",
    "lean",
    "stores_behind",
    "seen",
    "records",
    "table",
    "key",
    "value",
    "pinned",
    "rooms",
    "room",
    "create",
    "configure",
    "set_role",
    "revisions",
    "role",
    "topic",
    "public",
    "announce",
    "archived",
    "size",
    "changed",
    "revised",
    "notice",
    "act",
    "by",
    "demote",
    "admin",
    "bot",
    "suspended",
    "administer",
    "accounts",
    "invite",
    "invitation",
    "invitations",
    "digest",
    "uses",
    "valid_ms",
    "expires_ms",
    "reset",
    "reset_ms",
    "policy",
    "set_policy",
    "days",
    "device_days",
    "block",
    "report",
    "reports",
    "audit",
    "health",
    "voter",
    "url",
    "reply_to",
    "mentions",
    "edited_ms",
    "reactions",
    "emoji",
    "edit",
    "edited",
    "react",
    "reacted",
    "notify",
    "until_ms",
    "search",
    "since_ms",
    "found",
    "indexing",
    "upload",
    "fetch",
    "discard",
    "transfer",
    "file",
    "files",
    "stored",
    "preview",
    "media_type",
    "width",
    "height",
    "file_mb",
    "quota_mb",
    "webhook",
    "reason",
    "new_mentions",
    "default_room",
    "room_creation",
    "problems",
    "webhook_creation",
    "direct_messages",
    "creator",
    "webhooks",
    "reauthenticate",
    "sole_admin",
    "screenshots",
    "password_length",
    "about",
    "label",
    "room_names",
    "accept",
    "rename",
    "mark_unread",
    "forwarded",
    "replies",
    "pin_message",
    "forward",
    "source",
    "annotated",
    "has_file",
    "mentioned",
    "unjoined",
    "hide",
    "set_status",
    "set_picture",
    "jpeg",
    "picture",
    "image",
    "quiet_hours",
    "start",
    "end",
    "push",
    "set_push",
    "test",
    "endpoint",
    "p256dh",
    "auth",
    "ntfy",
    "paused",
    "silent",
    "hide_text",
    "vapid",
    "sign_in",
    "challenge",
    "security",
    "login_link",
    "method",
    "verifier",
    "otp",
    "secret",
    "remove",
    "state",
    "recovery_codes",
    "second_factor",
    "directory",
    "provider",
    "two_factor",
    "source_name",
    "open_reports",
    "examine",
    "examining",
    "findings",
    "severity",
    "release",
    "free",
    "backup",
    "backup_ms",
    "download",
    "unreached",
    "zone",
    "description",
    "playback",
    "duration_ms",
    "waveform",
    "first_login",
    "board",
    "boards",
    "heard_ms",
    "alarms",
    "set_alarms",
    "alarm",
    "answer",
    "end_alarm",
    "roll_call",
    "mode",
    "alarm_mode",
    "drill",
    "ended_ms",
    "answered",
    "needs_help",
    "delay_s",
    "unreachable",
    "helped",
    "calls",
    "signal",
    "signalled",
    "call",
    "kind",
    "from_endpoint",
    "to_endpoint",
    "data",
    "video",
    "cause",
    "joined_ms",
    "participants",
    "excluded",
    "relay",
    "urls",
    "set_meeting_url",
    "meeting_url",
    "earlier",
    "first",
    "in_charge",
    "everybody",
    "open_alerts",
    "roll_calls",
    "erase_roll_call",
    "alarm_rooms",
    "imported",
    "former",
    "thread",
];

/// Name for every index after the end of the table. No message has such a key.
pub const UNKNOWN: &str = "?";

/// A first byte below this one is an index by itself.
pub(crate) const WIDE: u8 = 0xd8;
/// A first byte from this one on begins a text.
pub(super) const INLINE: u8 = 0xe0;
/// First byte of a key whose length follows as a varint.
pub(super) const LONG: u8 = 0xff;
/// Shortest length of a key that begins with [`LONG`].
pub(super) const LONG_BASE: u64 = (LONG - INLINE) as u64;

const _: () = assert!(KEYS.len() <= join(INLINE, 0) as usize, "an index has at most two bytes");

/// The bytes of an index: the first, and a second from [`WIDE`] on.
#[inline(always)]
pub(crate) const fn split(index: u16) -> (u8, Option<u8>) {
    match index.checked_sub(WIDE as u16) {
        None => (index as u8, None),
        Some(beyond) => (WIDE + (beyond >> 8) as u8, Some(beyond as u8)),
    }
}

/// The index of two bytes, of which the first is at least [`WIDE`].
pub(crate) const fn join(first: u8, second: u8) -> u16 {
    WIDE as u16 + u16::from_be_bytes([first - WIDE, second])
}

/// Name at `index`; [`UNKNOWN`] if the table ends before it.
#[inline]
pub(crate) fn name(index: u16) -> &'static str {
    KEYS.get(usize::from(index)).copied().unwrap_or(UNKNOWN)
}

/// Index of `key`, if the table has that name. The lookup takes two multiplications, two loads and one comparison. For
/// a literal `key` the compiler does them, if this function is inlined.
#[inline(always)]
pub(crate) fn index(key: &str) -> Option<u16> {
    let sample = sample(key.as_bytes())?;
    let index = TABLE.indices[slot(sample, TABLE.factors[bucket(sample)])];
    (*KEYS.get(usize::from(index))? == key).then_some(index)
}

/// Index of a name, for constants.
///
/// # Panics
/// If the table lacks the name, which in a constant fails the compilation.
#[must_use]
pub const fn of(name: &str) -> u16 {
    // A linear search would take the compiler seconds for all fields.
    let sample = sample(name.as_bytes()).expect("a key has a name");
    let index = TABLE.indices[slot(sample, TABLE.factors[bucket(sample)])];
    // All names are in lower case, and constants have no other comparison of texts.
    assert!(index != FREE && KEYS[index as usize].eq_ignore_ascii_case(name), "the name is not in KEYS");
    index
}

/// As [`of`], for a key that must take one byte.
#[must_use]
pub const fn byte(name: &str) -> u8 {
    let (first, None) = split(of(name)) else { panic!("the key takes two bytes") };
    first
}

/// Table of a perfect hash. Keys fall into buckets, and the factor of a bucket sends each of its keys to a slot of its
/// own.
struct Table {
    factors: [u32; BUCKETS],
    /// For each slot the index of its key in [`KEYS`], or [`FREE`].
    indices: [u16; SLOTS],
}

const BUCKETS: usize = SLOTS / 4;
/// With an eighth to spare, the last buckets still find free slots.
const SLOTS: usize = (KEYS.len() + KEYS.len() / 8).next_power_of_two();
/// Mark of an empty slot. It is no index.
const FREE: u16 = u16::MAX;
/// 2^32 divided by the golden ratio, whose multiples spread evenly.
const SPREAD: u32 = 0x9e37_79b9;

/// Table of all names. It is a constant rather than a static, so that other crates can use it when they compile the
/// lookup of a literal.
const TABLE: &Table = &build();

/// Five bytes of a key and its length. They differ for any two names of the table; otherwise [`build`] fails.
#[inline(always)]
const fn sample(key: &[u8]) -> Option<u32> {
    let len = key.len();
    if len == 0 {
        return None;
    }
    let first = key[0];
    let middle = key[len / 2];
    let last = key[len - 1];
    // The comparison always holds, but without it firmware would contain a panic.
    let second_third = if 2 * len / 3 < len { key[2 * len / 3] } else { 0 };
    let thirds = key[len / 3].wrapping_add(second_third);
    Some(u32::from_le_bytes([first, middle, last, len as u8 ^ thirds.rotate_left(4)]))
}

#[inline(always)]
const fn bucket(sample: u32) -> usize {
    (sample.wrapping_mul(SPREAD) >> (u32::BITS - BUCKETS.ilog2())) as usize
}

#[inline(always)]
const fn slot(sample: u32, factor: u32) -> usize {
    (sample.wrapping_mul(factor) >> (u32::BITS - SLOTS.ilog2())) as usize
}

/// Builds the table from a factor for each bucket. Two names with the same [`sample`] fail the compilation.
const fn build() -> Table {
    let mut table = Table { factors: [0; BUCKETS], indices: [FREE; SLOTS] };
    let mut sizes = [0; BUCKETS];
    let mut samples = [0; KEYS.len()];
    let mut buckets = [0; KEYS.len()];
    let mut index = 0;
    while index < KEYS.len() {
        let Some(sample) = sample(KEYS[index].as_bytes()) else { panic!("an empty name has no index") };
        samples[index] = sample;
        buckets[index] = bucket(sample);
        sizes[buckets[index]] += 1;
        index += 1;
    }
    // Full buckets come first, while most slots are free.
    let mut size = KEYS.len();
    while size > 0 {
        let mut number = 0;
        while number < BUCKETS {
            if sizes[number] == size {
                table = place(table, number, &samples, &buckets);
            }
            number += 1;
        }
        size -= 1;
    }
    table
}

/// Finds a factor for bucket `number` that gives each of its keys a free slot. The slices have an item for each key.
const fn place(table: Table, number: usize, samples: &[u32], buckets: &[usize]) -> Table {
    let mut attempt: u32 = 0;
    'attempts: while attempt < 4096 {
        attempt += 1;
        let factor = SPREAD.wrapping_mul(2 * attempt + 1);
        let mut indices = table.indices;
        let mut index = 0;
        while index < const { KEYS.len() } {
            if buckets[index] == number {
                let slot = slot(samples[index], factor);
                if indices[slot] != FREE {
                    continue 'attempts;
                }
                indices[slot] = index as u16;
            }
            index += 1;
        }
        let mut factors = table.factors;
        factors[number] = factor;
        return Table { factors, indices };
    }
    panic!("two names have the same sample: take another byte of them into it")
}
