//! Ops: the writes of users, as the Raft log holds them.
//!
//! Here an op is only a tag and bytes, so forwarding and batching depend on no feature. The crate `chat-state` defines
//! the content of each op and applies it (docs/adr/0046).

use serde::{Deserialize, Serialize};

use crate::v2::request::{LogTag, REQUESTS};

/// Ops without a v2 request of their own, each with its name. All others are declared in [`REQUESTS`].
const OTHER_OPS: &[(&str, LogTag)] = &[
    ("void", LogTag { tag: 100, since: 1 }),
    ("add_device", LogTag { tag: 101, since: 1 }),
    ("login_legacy", LogTag { tag: 102, since: 1 }),
    ("bind_address", LogTag { tag: 103, since: 1 }),
    ("register", LogTag { tag: 104, since: 4 }),
    ("set_up", LogTag { tag: 105, since: 4 }),
    ("import", LogTag { tag: 106, since: 4 }),
    ("post", LogTag { tag: 107, since: 6 }),
    ("send_files", LogTag { tag: 108, since: 7 }),
    ("forget_files", LogTag { tag: 109, since: 7 }),
    ("post_webhook", LogTag { tag: 110, since: 8 }),
    ("rehash", LogTag { tag: 111, since: 1 }),
];

/// Newest cluster version that changed anything other than the set of ops: a cluster command, [`Auth`], or a rule.
const RULES_VERSION: u16 = 5;

/// Newest cluster version that this build can apply. An entry with a higher version stops the node, which could
/// otherwise diverge. A new op raises it by its `since`. docs/wire.md lists what each version added.
pub const CLUSTER_VERSION: u16 = {
    let (mut newest, mut tag) = (RULES_VERSION, 0);
    while tag < OPS.len() {
        if let Some(op) = OPS[tag]
            && op.since > newest
        {
            newest = op.since;
        }
        tag += 1;
    }
    newest
};

/// Length of [`OPS`]. It may grow, because a tag is a varint in the log.
const TAGS_MAX: usize = 128;

/// All ops, indexed by tag. A tag that is declared twice is a compile error.
pub const OPS: &[Option<OpRow>; TAGS_MAX] = &{
    const fn insert(ops: &mut [Option<OpRow>], name: &'static str, LogTag { tag, since }: LogTag) {
        assert!(ops[tag as usize].is_none(), "two ops have the same log tag");
        ops[tag as usize] = Some(OpRow { name, since });
    }
    let (mut ops, mut row) = ([None; TAGS_MAX], 0);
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

/// One row of [`OPS`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OpRow {
    /// Name of the op, which is that of its request if it has one.
    pub name: &'static str,
    /// Cluster version that introduced the op.
    pub since: u16,
}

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
            && op.name.as_bytes().eq_ignore_ascii_case(name.as_bytes())
        {
            return tag as u16;
        }
        tag += 1;
    }
}

/// An encoded op.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RawOp<'a> {
    /// Index of the op in [`OPS`].
    pub tag: u16,
    /// Fields of the op in postcard.
    #[serde(borrow, serialize_with = "super::serialize_as_bytes")]
    pub bytes: &'a [u8],
}

impl RawOp<'_> {
    /// Cluster version that introduced the op; `u16::MAX` if this build does not know the tag.
    #[must_use]
    pub fn since(&self) -> u16 {
        OPS.get(usize::from(self.tag)).and_then(Option::as_ref).map_or(u16::MAX, |op| op.since)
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
    /// An operator at the admin socket of the proposing node.
    Operator {
        /// Id of the account that the operator changes; 0 for the ops of administration, which name it themselves.
        user: u64,
    },
    /// No credential and no user. The op either needs none (sign-up) or checks its own (a token).
    Anonymous,
}
