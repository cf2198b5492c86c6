//! Ops: the writes of users, as the Raft log holds them.
//!
//! Here an op is only a tag and bytes, so forwarding and batching depend on no feature. The crate `chat-state` defines
//! the content of each op and applies it (docs/adr/0046).

use serde::{Deserialize, Serialize};

use crate::v2::request::REQUESTS;

/// Ops without a v2 request of their own, each with its name and tag. All others are declared in [`REQUESTS`].
const OTHER_OPS: &[(&str, u16)] = &[
    ("void", 100),
    ("add_device", 101),
    ("login_legacy", 102),
    ("bind_address", 103),
    ("register", 104),
    ("set_up", 105),
    ("import", 106),
    ("forget_files", 109),
    ("post_webhook", 110),
    ("rehash", 111),
    ("external", 112),
    ("reset_second_factor", 113),
    ("restore_access", 114),
    ("count_attempt", 115),
    ("accept_attempt", 116),
    ("follow_source", 117),
    ("reserve_for_directory", 118),
    ("claim_reservation", 119),
    ("provider_sign_in", 120),
    ("checkpoint_date", 121),
    ("confirm_date", 122),
    ("request_backup", 123),
    ("download_backup", 124),
    ("record_replacement", 125),
    ("post_webhook_with_mentions", 126),
    ("mark_unread_from", 127),
    ("set_calls", 128),
    ("alarm_with_key", 129),
    ("post_webhook_alert", 130),
    ("note_unreachable", 131),
];

/// Cluster version of this release, under which it writes log entries. Every release has a version of its own, and
/// servers of different versions refuse each other's links (docs/adr/0033).
pub const CLUSTER_VERSION: u16 = VERSION_0_3;

/// Cluster version of release 0.2.0. Release 0.1.0 has version 1.
pub const VERSION_0_2: u16 = 2;

/// Cluster version of release 0.3.0.
pub const VERSION_0_3: u16 = 3;

/// Length of [`OPS`]. It may grow, because a tag is a varint in the log.
const TAGS_MAX: usize = 160;

/// Names of all ops, indexed by tag. A tag that is declared twice is a compile error.
pub const OPS: &[Option<&str>; TAGS_MAX] = &{
    const fn insert(ops: &mut [Option<&'static str>], name: &'static str, tag: u16) {
        assert!(ops[tag as usize].is_none(), "two ops have the same log tag");
        ops[tag as usize] = Some(name);
    }
    let mut ops = [None; TAGS_MAX];
    let mut row = 0;
    while row < REQUESTS.len() {
        if let Some(log) = REQUESTS[row].log {
            insert(&mut ops, REQUESTS[row].name, log);
        }
        row += 1;
    }
    row = 0;
    while row < OTHER_OPS.len() {
        insert(&mut ops, OTHER_OPS[row].0, OTHER_OPS[row].1);
        row += 1;
    }
    ops
};

/// Tag of the op with this name.
///
/// # Panics
/// If there is no such op. In a constant that is a compile error.
#[must_use]
pub const fn tag_of(name: &str) -> u16 {
    let mut tag = 0;
    loop {
        assert!(tag < OPS.len(), "no op has this name: give its request a log tag");
        if let Some(op) = OPS[tag]
            && op.eq_ignore_ascii_case(name)
        {
            return tag as u16;
        }
        tag += 1;
    }
}

/// An encoded op.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RawOp<'a> {
    /// Index of the op in [`OPS`].
    pub tag: u16,
    /// Fields of the op in postcard.
    #[serde(borrow, serialize_with = "super::serialize_as_bytes")]
    pub bytes: &'a [u8],
}

/// Leaves out the fields of the op, which may hold a password hash or the text of a message.
impl core::fmt::Debug for RawOp<'_> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("RawOp").field("tag", &self.tag).finish_non_exhaustive()
    }
}

/// Credential of a write, which also determines the user it acts for.
///
/// Apply checks it against the state. So any node may propose a write, however far its own state lags.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Auth {
    /// A logged-in device, with its sequence number. The write is applied once, however often it is retried and through
    /// whichever nodes.
    Sequenced {
        /// Id of the device.
        device: u64,
        /// Sequence number of the write. The first one of a device is 1.
        seq: u64,
    },
    /// A logged-in device, for a write without a sequence number.
    Device {
        /// Id of the device.
        device: u64,
    },
    /// A password that the proposing node has verified. Verification is slow, so the write is refused if the password
    /// has changed since.
    Password {
        /// Id of the account.
        user: u64,
        /// SHA-256 of the stored hash against which the password was verified.
        digest: [u8; 32],
    },
    /// An operator at the admin socket of the proposing node, who acts for no user.
    Operator,
    /// No credential and no user. The op either needs none (sign-up) or checks its own (a token).
    Anonymous,
}
