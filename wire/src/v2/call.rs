//! Calls: the signals with which browsers set up a WebRTC connection (docs/wire.md, "Calls", and docs/adr/0080).
//!
//! Nodes check and forward signals, and store nothing of them. Delivery is best effort, so clients repeat them.

use core::fmt;

use super::List;
use super::content::{messages, numbered};
#[cfg(doc)]
use super::{Event, Reply, Request};

/// Text of the ordinary message that announces a call. It provides the history, the unread count and the push.
pub const CALL_TEXT: &str = "📞 Call";

/// Text to which the caller edits that message if nobody has answered or declined.
pub const MISSED_CALL_TEXT: &str = "📞 Missed call";

/// Text to which the caller edits that message if the callee has declined.
pub const DECLINED_CALL_TEXT: &str = "📞 Declined call";

/// How a call between two people has ended. The caller edits its message to this, in the form of [`fmt::Display`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallOutcome {
    /// Nobody has answered or declined.
    Missed,
    /// The callee has declined.
    Declined,
    /// They were connected for so many seconds.
    Lasted(u32),
}

impl CallOutcome {
    /// The outcome that a message with this text records, if any.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            MISSED_CALL_TEXT => Some(Self::Missed),
            DECLINED_CALL_TEXT => Some(Self::Declined),
            _ => text.strip_prefix(CALL_TEXT)?.strip_prefix(", ")?.strip_suffix(" s")?.parse().ok().map(Self::Lasted),
        }
    }
}

impl fmt::Display for CallOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missed => f.write_str(MISSED_CALL_TEXT),
            Self::Declined => f.write_str(DECLINED_CALL_TEXT),
            Self::Lasted(seconds) => write!(f, "{CALL_TEXT}, {seconds} s"),
        }
    }
}

/// The start of the message that invites to a meeting. Its link follows.
pub const MEETING_PREFIX: &str = "📹 Join the meeting: ";

numbered! {
    /// The purpose of a [`Signal`].
    SignalKind {
        /// The caller asks the callee's devices to ring. Only direct conversations have it.
        Ring = 1,
        /// The callee has answered at this endpoint. Only direct conversations have it.
        Accept = 2,
        /// An SDP offer (RFC 8829) for one endpoint.
        Offer = 3,
        /// The SDP answer to an offer.
        Answer = 4,
        /// The sender declines or leaves the call.
        End = 5,
        /// The sender is in the call.
        Present = 6,
    }
}

impl SignalKind {
    /// Whether signals of this kind carry [`Signal::data`], and reach only the addressed endpoint.
    #[must_use]
    pub const fn has_data(self) -> bool {
        matches!(self, Self::Offer | Self::Answer)
    }
}

numbered! {
    /// Why the sender of a [`SignalKind::End`] leaves a call.
    EndCause {
        /// The user has hung up, or has cancelled the call before the answer.
        HungUp = 1,
        /// The callee has declined.
        Declined = 2,
        /// The callee is in another call.
        Busy = 3,
        /// Nobody has answered in time.
        Unanswered = 4,
        /// The browser has no permission to use the microphone.
        MicrophoneDenied = 5,
        /// The device has no microphone that works.
        MicrophoneMissing = 6,
        /// The page was loaded over plain HTTP, where browsers offer no microphone.
        InsecurePage = 7,
        /// The network lets no traffic pass between the two browsers.
        NetworkBlocked = 8,
        /// The connection was lost, or could not be set up for another reason.
        Failed = 9,
    }
}

messages! {
    /// Content of [`Request::Signal`] and of [`Event::Signal`].
    Signal<'a> as OwnedSignal {
        /// Id of the conversation.
        conversation: u64,
        /// Random id of a call in a direct conversation. It is 0 in a room, which has one call at most.
        call: u64,
        /// Number of the [`SignalKind`].
        kind: u64,
        /// The sending endpoint: a random id, never 0, that a browser tab chooses when it enters a call.
        from_endpoint: u64,
        /// The addressed endpoint; 0 for all.
        to_endpoint: u64,
        /// Id of the addressed user; 0 for everybody in a room. In a direct conversation the node sets it.
        receiver: u64,
        /// Content of an offer or an answer, at most [`SIGNAL_DATA_BYTES_MAX`](crate::limits::SIGNAL_DATA_BYTES_MAX).
        /// Nodes do not interpret it. It contains network addresses.
        data: &'a str => private,
        /// In a `ring`, whether the caller has turned the camera on.
        video: bool,
        /// In an `end`, the number of the [`EndCause`].
        cause: u64,
        /// In a `present` for a room, when the sender has joined, in milliseconds since 1970, UTC.
        joined_ms: u64,
        /// In a request, the people whom the node is to check; see [`Signalled::excluded`]. They are not forwarded. The
        /// list has at most [`CALL_PARTICIPANTS_MAX`](crate::limits::CALL_PARTICIPANTS_MAX) items.
        participants: List<'a, Participant>,
        /// Id of the sending user. The node sets it.
        sender: u64,
        /// Alias of the sending device, which differs from its id. The node sets it.
        device: u64,
    }

    /// Somebody else in a call, as their signals have identified them.
    #[derive(Copy, Eq)]
    Participant as OwnedParticipant {
        /// Id of the user.
        user: u64,
        /// Alias of the device.
        device: u64,
    }

    /// Content of [`Reply::Relay`]: the TURN relay (RFC 8656) of the cluster, with credentials for one user.
    Relay<'a> as OwnedRelay {
        /// The `turn:` and `turns:` URLs of the relay (RFC 7065); empty if the cluster has none.
        urls: List<'a, &'a str> => public,
        /// User name for the relay: the end of validity in seconds since 1970, a colon, and the user id.
        username: &'a str => public,
        /// Password for the relay. It is valid for [`RELAY_CREDENTIALS_MS`](crate::limits::RELAY_CREDENTIALS_MS).
        password: &'a str => private,
    }
}

/// Declares the content that `listing!` names.
macro_rules! signalled {
    ($list:lifetime $(, $lt:lifetime)?) => {
        messages! {
            /// Content of [`Reply::Signalled`].
            Signalled $(<$lt>)? {
                /// Ids of the users among [`Signal::participants`] with whom the client must have no connection. Each is logged
                /// out or suspended, may no longer post in the room, or is on either side of a block with the user.
                excluded: List<$list, u64>,
            }
        }
    };
}
#[cfg(feature = "alloc")]
signalled!('static);
#[cfg(not(feature = "alloc"))]
signalled!('a, 'a);
