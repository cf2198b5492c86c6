//! The trait that every write implements, and the encoded form in which a node proposes it (docs/adr/0046).
//!
//! A write passes through these steps:
//!
//! | where | step |
//! |---|---|
//! | proposing node | [`Prepare::prepare`] checks the request and builds the op |
//! | proposing node | [`Op::cost`] decides on rate limits, disk reserve and quota |
//! | every replica | the credential ([`Auth`]) is checked, which yields the acting user |
//! | every replica | [`Op::authorize`], [`Op::validate`] and [`Op::apply`]; for a used number, [`Op::is_retry_of`] |

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize};
use wire::replication::command::{Command, Outcome};
use wire::replication::op::{Auth, RawOp};
use wire::v2::Code;

use crate::rule::{Context, RuleResult};
use crate::state::{Rows, State};

/// A write in its replicated form. Its fields are its encoding in the log, so they never change after a release.
///
/// No method has a default, because a default that suits most writes would be a silent bug in the others. All except
/// [`Op::cost`] run on every replica and must be deterministic.
pub trait Op: Tagged + Serialize {
    /// What the proposing node charges for the write.
    fn cost(&self) -> Cost;

    /// Whether this kind of credential may make the write. Permissions that depend on the state, such as membership,
    /// are checked in [`Op::apply`].
    fn authorize(&self, auth: Auth) -> bool;

    /// Whether all fields are within their bounds. The proposing node has checked more, but it may be faulty.
    fn validate(&self) -> bool;

    /// Changes the state for `at.user`, after the write was authorized and validated.
    ///
    /// # Errors
    /// A refusal, or the error of storage.
    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S>;

    /// Whether this may be the write of `user` that had the outcome `first`, which is never a refusal. It is asked only
    /// of an op that accepts [`Auth::Sequenced`], when its sequence number was used before.
    ///
    /// A device that starts from an old copy of its data may reuse a number, and `first` would then acknowledge a write
    /// that was never applied. The op compares itself with the state, so a first attempt costs nothing, and no digest
    /// outlives a deleted text. If the state is inconclusive, the answer must be `true`.
    ///
    /// # Errors
    /// The error of storage.
    fn is_retry_of<R: Rows>(&self, rows: &R, user: u64, first: &Outcome) -> Result<bool, R::Error>;
}

/// The log tag of an op. The list in [`crate::features`] implements this.
pub trait Tagged {
    /// Index of the op in [`wire::replication::op::OPS`].
    const TAG: u16;
}

/// The conversion of an idempotent v2 request into its op.
///
/// It runs on the proposing node, never in apply. So it may depend on what differs between builds, such as Unicode
/// tables.
pub trait Prepare {
    /// Checks the request and encodes its op.
    ///
    /// # Errors
    /// [`Invalid`] if the request is refused whatever the state. It still consumes its sequence number.
    fn prepare(&self) -> Result<EncodedOp, Invalid>;
}

/// What a write takes from the limits of its user and of the cluster (docs/adr/0026).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cost {
    /// Bytes of text in the write. The rate limit charges for them, in addition to one unit for each write.
    pub text_bytes: usize,
    /// Whether the write is refused while the disks are nearly full.
    pub needs_free_space: bool,
    /// Whether the write is refused while the user's storage quota is used up.
    pub needs_quota: bool,
    /// Whether the rate limit on new conversations applies.
    pub may_open_conversation: bool,
    /// Whether every connected user is notified. The write then costs as much as one in the largest room.
    pub notifies_everybody: bool,
    /// Users whose sessions may have to run a query because of the write. Each after the first costs one more unit.
    pub affected_users: usize,
    /// Whether an alarm may be waiting for the write, which is then not delayed by the rate limit on ordinary writes.
    pub is_urgent: bool,
}

impl Cost {
    /// Cost of a write that stores at most a small, bounded row. It works on a full disk.
    pub const SMALL: Cost = Cost {
        text_bytes: 0,
        needs_free_space: false,
        needs_quota: false,
        may_open_conversation: false,
        notifies_everybody: false,
        affected_users: 0,
        is_urgent: false,
    };

    /// Cost of raising, answering or ending an alarm. No quota applies, and it works on a full disk.
    pub const URGENT: Cost = Cost { is_urgent: true, ..Cost::SMALL };
}

/// An op that is ready to be proposed.
#[derive(Clone, PartialEq, Eq)]
pub struct EncodedOp {
    tag: u16,
    bytes: Vec<u8>,
    cost: Cost,
}

impl EncodedOp {
    /// Encodes an op.
    pub fn new<O: Op>(op: &O) -> EncodedOp {
        let bytes = postcard::to_vec(op).expect("ops always encode into a growing buffer");
        EncodedOp { tag: O::TAG, bytes, cost: op.cost() }
    }

    /// Result of [`Op::cost`].
    pub fn cost(&self) -> Cost {
        self.cost
    }

    /// The op as the log holds it.
    pub fn raw(&self) -> RawOp<'_> {
        RawOp { tag: self.tag, bytes: &self.bytes }
    }

    /// The command that makes this write with the credential `auth`.
    pub fn command(&self, auth: Auth) -> Command<'_> {
        Command::Write { auth, op: self.raw() }
    }

    /// Decodes the op again if it is an `O`.
    pub fn decode<'a, O: Op + Deserialize<'a>>(&'a self) -> Option<O> {
        decode(self.raw())
    }
}

/// Leaves out the bytes, which may hold the text of a message.
impl fmt::Debug for EncodedOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EncodedOp").field("tag", &self.tag).finish_non_exhaustive()
    }
}

/// Decodes an op if it is exactly one `O`.
pub(crate) fn decode<'a, O: Op + Deserialize<'a>>(raw: RawOp<'a>) -> Option<O> {
    if raw.tag != O::TAG {
        return None;
    }
    postcard::from_bytes_exact(raw.bytes).ok()
}

/// Reason why a request is refused before anything is proposed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Invalid {
    /// Error code for the client.
    pub code: Code,
    /// Explanation for the user.
    pub text: Cow<'static, str>,
}

impl Invalid {
    pub(crate) fn new(code: Code, text: impl Into<Cow<'static, str>>) -> Invalid {
        Invalid { code, text: text.into() }
    }
}

/// Checks the length of a list in a request.
///
/// # Errors
/// [`Invalid`] if it has more than `max` items.
pub fn check_list<T>(items: &[T], max: usize) -> Result<(), Invalid> {
    if items.len() <= max { Ok(()) } else { Err(Invalid::new(Code::Malformed, "a list in this request is too long")) }
}

/// Declares the list of ops. It exports each, gives it the tag of its name, and generates `AnyOp` for dispatch by tag.
///
/// It also implements a redacting `Debug` for each op, so an op that derives `Debug` does not compile.
macro_rules! ops {
    ($($name:ident: $feature:ident::$op:ident $(<$lt:lifetime>)?,)+) => {
        $(
            pub use $feature::$op;

            impl $(<$lt>)? $crate::op::Tagged for $op $(<$lt>)? {
                const TAG: u16 = wire::replication::op::tag_of(stringify!($name));
            }

            /// Prints only the name of the op, because its fields may hold secrets or the text of a message.
            impl $(<$lt>)? std::fmt::Debug for $op $(<$lt>)? {
                fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                    f.debug_struct(stringify!($op)).finish_non_exhaustive()
                }
            }
        )+

        // Fails to compile, with the name of the op as the message, if an op has a log tag but is not in the list.
        const _: () = {
            use wire::replication::op::{OPS, tag_of};
            let mut missing = *OPS;
            let mut tag = 0;
            $(missing[tag_of(stringify!($name)) as usize] = None;)+
            while tag < missing.len() {
                if let Some(op) = missing[tag] {
                    panic!("{}", op);
                }
                tag += 1;
            }
        };

        /// Any decoded op. Its methods call those of [`Op`](crate::op::Op).
        pub(crate) enum AnyOp<'a> {
            $($op($op $(<$lt>)?),)+
        }

        impl<'a> AnyOp<'a> {
            /// `None` if the tag is unknown, or if the bytes are not exactly one such op.
            pub(crate) fn decode(raw: wire::replication::op::RawOp<'a>) -> Option<AnyOp<'a>> {
                $(if raw.tag == <$op $(<$lt>)? as $crate::op::Tagged>::TAG {
                    return $crate::op::decode(raw).map(AnyOp::$op);
                })+
                None
            }

            pub(crate) fn authorize(&self, auth: wire::replication::op::Auth) -> bool {
                match self { $(AnyOp::$op(op) => $crate::op::Op::authorize(op, auth),)+ }
            }


            pub(crate) fn validate(&self) -> bool {
                match self { $(AnyOp::$op(op) => $crate::op::Op::validate(op),)+ }
            }

            pub(crate) fn apply<S: $crate::state::State>(
                &self,
                state: &mut S,
                at: $crate::rule::Context,
            ) -> $crate::rule::RuleResult<S> {
                match self { $(AnyOp::$op(op) => $crate::op::Op::apply(op, state, at),)+ }
            }

            pub(crate) fn is_retry_of<R: $crate::state::Rows>(
                &self,
                rows: &R,
                user: u64,
                first: &wire::replication::command::Outcome,
            ) -> Result<bool, R::Error> {
                match self { $(AnyOp::$op(op) => $crate::op::Op::is_retry_of(op, rows, user, first),)+ }
            }
        }
    };
}
pub(crate) use ops;
