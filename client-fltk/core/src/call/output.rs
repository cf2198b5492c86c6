//! What the state machine asks of its program.

use std::collections::VecDeque;

use wire::v2::call::{CallOutcome, EndCause, OwnedSignal};

use super::media::{CaptureError, ConnectionId, MediaCommand};

/// An output of [`Calls`](super::Calls).
#[derive(Debug, Clone, PartialEq)]
pub enum Output {
    /// Sends a signal now, or drops it. A reply goes to [`Calls::handle_reply`](super::Calls::handle_reply).
    Signal(OwnedSignal),
    /// Asks a node for the TURN relay. The outcome goes to [`Calls::handle_relay`](super::Calls::handle_relay).
    FetchRelay,
    /// Work for the browser.
    Media(MediaCommand),
    /// Posts the message that announces a call.
    Announce {
        /// Id of the conversation.
        conversation: u64,
        /// The endpoint of the user in that call.
        endpoint: u64,
    },
    /// Records the end of the call from this endpoint in its message, if the user was the caller and so has posted one. It
    /// may come before that call's [`Output::Announce`].
    Outcome {
        /// The endpoint of the user in that call.
        endpoint: u64,
        /// How it has ended.
        outcome: CallOutcome,
    },
    /// The user's call has ended.
    Ended {
        /// Id of the conversation.
        conversation: u64,
        /// The reason.
        reason: EndReason,
    },
}

/// Why a call has ended for this user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EndReason {
    /// The user has hung up, or is no longer logged in.
    HungUp,
    /// The other person has ended the call, for this cause.
    Remote(EndCause),
    /// The microphone could not be started.
    Microphone(CaptureError),
    /// Nobody has answered.
    Unanswered,
    /// The two browsers have exchanged their addresses, but cannot reach each other.
    NetworkBlocked,
    /// The call could not be set up for another reason, such as an outage of the servers.
    NotConnected,
    /// The call was connected, and then had no contact for too long.
    ConnectionLost,
    /// Another device of the user has answered first, or has joined the room's call since.
    OnAnotherDevice,
    /// The room's call has as many participants as it can have.
    Full,
    /// The user has had no connection to anybody in a room's call for a long time, or since the device has slept.
    Alone,
    /// The user or the other person may no longer be in the call.
    NotAllowed,
    /// A node has refused the call, with this explanation.
    Refused(String),
}

impl EndReason {
    /// The cause that the others are told.
    pub(super) fn cause(&self) -> EndCause {
        match self {
            Self::Microphone(CaptureError::Denied) => EndCause::MicrophoneDenied,
            Self::Microphone(CaptureError::Missing | CaptureError::InUse) => EndCause::MicrophoneMissing,
            Self::Microphone(CaptureError::InsecurePage) => EndCause::InsecurePage,
            Self::Unanswered => EndCause::Unanswered,
            Self::NetworkBlocked => EndCause::NetworkBlocked,
            Self::Microphone(CaptureError::Unsupported) | Self::NotConnected | Self::ConnectionLost => EndCause::Failed,
            Self::HungUp
            | Self::Remote(_)
            | Self::OnAnotherDevice
            | Self::Full
            | Self::Alone
            | Self::NotAllowed
            | Self::Refused(_) => EndCause::HungUp,
        }
    }
}

/// The outputs that the program has not taken yet.
#[derive(Debug, Default)]
pub(super) struct Outputs {
    queue: VecDeque<Output>,
    last_connection: u64,
}

impl Outputs {
    pub(super) fn push(&mut self, output: Output) {
        self.queue.push_back(output);
    }

    pub(super) fn signal(&mut self, signal: OwnedSignal) {
        self.push(Output::Signal(signal));
    }

    pub(super) fn media(&mut self, command: MediaCommand) {
        self.push(Output::Media(command));
    }

    pub(super) fn new_connection_id(&mut self) -> ConnectionId {
        self.last_connection += 1;
        ConnectionId(self.last_connection)
    }

    pub(super) fn pop(&mut self) -> Option<Output> {
        self.queue.pop_front()
    }
}
