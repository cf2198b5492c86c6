//! Events of a device, and the types of its commands. No event holds a message text or secret, so all may be logged.

/// An action that the application must take, or a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Event {
    /// Store [`super::Device::record`] now, and call [`super::Device::stored`]. This event repeats until then.
    Store,
    /// Open a new connection before the next call, or report that it is closed. A plain UART needs nothing.
    Connect {
        /// Number of connections lost so far. Use it modulo the number of addresses to choose one, or let the feature
        /// `network` choose.
        attempt: u32,
    },
    /// The device is logged in, and has delivered everything that it had missed.
    Online,
    /// A message has come; see [`super::Device::message`]. The next record counts it as received.
    Message,
    /// The answer to [`super::Device::fetch`] has come; see [`super::Device::message`].
    Fetched,
    /// The oldest unanswered message is on disk at a majority. After a reset this may be reported again.
    /// For a join, both fields are 0.
    Sent {
        /// Id of its conversation; 0 if the cluster no longer remembers its answer.
        conversation: u64,
        /// Its number in that conversation.
        number: u64,
    },
    /// The oldest unanswered message was refused permanently, with this number of a [`crate::v2::Code`].
    Refused(u16),
    /// This many unanswered messages were dropped, and may or may not have been stored. The cluster or the record was
    /// rolled back, two boards share a key, or the key was replaced after they could have been sent.
    OutcomeUnknown(u32),
    /// The connection has ended. Close it; the device asks for another one by itself.
    Lost(Loss),
    /// The key is not valid any more, and the device has gone to sleep. Messages that are queued from now on are sent with the
    /// next key. Earlier ones then end in [`Event::OutcomeUnknown`].
    Revoked,
}

/// Reason for the end of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Loss {
    /// The program has reported the end.
    Closed,
    /// No reply arrived in time. On a link of a node's `--serial`, a wrong or revoked key looks the same.
    Timeout,
    /// The board has no link or no IP address. Only a network driver reports this.
    NoNetwork,
    /// Nothing has accepted a connection at the server's address, or its name was not found. Only a network driver reports
    /// this.
    Unreachable,
    /// The node does not know the key as that of a board. This is only a hint, because anybody could have sent it, and a node
    /// may not have the newest keys yet. The device keeps its messages and goes on trying.
    KeyRefused,
    /// The node sent malformed or unexpected data.
    ProtocolError,
    /// The node has sent a frame that is larger than the buffer.
    LimitExceeded,
    /// The node belongs to another cluster, and did not receive the token.
    OtherCluster,
    /// The node has no quorum.
    NoMajority,
    /// The device connects afresh, to receive what the program has postponed.
    Postponed,
    /// The node has refused or ended the session, with this number of a [`crate::v2::Code`].
    Refused(u16),
}

/// Recipient of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum To<'a> {
    /// The direct conversation or room with this id, which takes the fewest bytes.
    Conversation(u64),
    /// Whoever has this user name.
    Name(&'a str),
}

/// Reason why a command was refused. Nothing has changed then.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Refusal {
    /// A buffer is too small for this, even when it is empty.
    #[error("a buffer is too small")]
    LimitExceeded,
    /// The buffer is full until earlier requests have been sent or answered.
    #[error("buffer is full")]
    Full,
    /// The command needs a connection.
    #[error("not logged in")]
    Offline,
}
