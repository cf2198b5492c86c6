//! The interface to the browser's WebRTC. Commands and events cross it as JSON objects, with the variant in `type`.

use serde::{Deserialize, Serialize};
use wire::v2::call::OwnedRelay;

use crate::model::Text;

/// Identifies a peer connection. Numbers rise, and none is used twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ConnectionId(pub u64);

/// A source of media on this device.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// The microphone.
    Microphone,
    /// The camera.
    Camera,
    /// A screen, a window or a tab.
    Screen,
}

/// Why a [`Source`] could not be started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CaptureError {
    /// The user or the system has refused the permission. For the screen, the user has closed the browser's picker.
    Denied,
    /// There is no such device.
    Missing,
    /// The device exists but cannot be opened, usually because another program has it.
    InUse,
    /// The page was loaded over plain HTTP.
    InsecurePage,
    /// The browser has no WebRTC, or it is turned off.
    Unsupported,
}

/// Work for the browser.
///
/// Every connection has the same three transceivers, one for each [`Source`], and one data channel. So turning a camera on
/// only replaces a track, and needs neither a negotiation nor a server.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum MediaCommand {
    /// Starts a source and sends it on all connections. The answer is [`MediaEvent::Captured`] or
    /// [`MediaEvent::CaptureFailed`].
    Capture {
        /// The source.
        source: Source,
    },
    /// Stops a source, or cancels its start.
    Release {
        /// The source.
        source: Source,
    },
    /// Sends silence in place of the microphone, or ends that.
    Mute {
        /// Whether the microphone is muted afterwards.
        is_muted: bool,
    },
    /// Creates a peer connection.
    Connect {
        /// Its id in later commands and events.
        connection: ConnectionId,
        /// The TURN relay; without URLs if there is none.
        relay: OwnedRelay,
    },
    /// Creates an offer. The answer is a [`MediaEvent::Description`] of this round.
    Offer {
        /// The connection.
        connection: ConnectionId,
        /// 0 for the first offer. Each later round restarts ICE.
        round: u32,
    },
    /// Applies the peer's offer and answers it, with a [`MediaEvent::Description`] of this round. If the round was already
    /// applied, only the new candidates are added.
    ApplyOffer {
        /// The connection.
        connection: ConnectionId,
        /// The round of the offer.
        round: u32,
        /// The offer, which is untrusted.
        sdp: Text,
    },
    /// Applies the peer's answer. If the round was already applied, only the new candidates are added.
    ApplyAnswer {
        /// The connection.
        connection: ConnectionId,
        /// The round of the offer that it answers.
        round: u32,
        /// The answer, which is untrusted.
        sdp: Text,
    },
    /// Sends a message on the data channel, if that is open.
    Send {
        /// The connection.
        connection: ConnectionId,
        /// The message.
        text: String,
    },
    /// Closes a connection, after its messages have left. It has no more events.
    Close {
        /// The connection.
        connection: ConnectionId,
    },
    /// Releases all sources and closes all connections.
    Stop,
}

/// An event from the browser.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum MediaEvent {
    /// A source has started.
    Captured {
        /// The source.
        source: Source,
    },
    /// A source could not be started.
    CaptureFailed {
        /// The source.
        source: Source,
        /// The reason.
        error: CaptureError,
    },
    /// A source has stopped by itself: the device was unplugged, or the user has used the browser's own button.
    CaptureEnded {
        /// The source.
        source: Source,
    },
    /// The local offer or answer, with all candidates so far. It is reported again when there are more.
    Description {
        /// The connection.
        connection: ConnectionId,
        /// The round that it belongs to.
        round: u32,
        /// The description.
        sdp: Text,
    },
    /// Media can flow, for the first time or again.
    Connected {
        /// The connection.
        connection: ConnectionId,
    },
    /// The peer does not respond. The connection may recover.
    Disconnected {
        /// The connection.
        connection: ConnectionId,
    },
    /// The data channel is open.
    ChannelOpened {
        /// The connection.
        connection: ConnectionId,
    },
    /// A message has arrived on the data channel.
    Message {
        /// The connection.
        connection: ConnectionId,
        /// The message, which is untrusted.
        text: Text,
    },
    /// The peer has closed the connection.
    Closed {
        /// The connection.
        connection: ConnectionId,
    },
    /// The browser has refused a command for the connection, for example because the peer's description is invalid.
    Failed {
        /// The connection.
        connection: ConnectionId,
    },
}

impl MediaEvent {
    /// The connection that the event is about; `None` if it is about a source.
    pub(super) fn connection(&self) -> Option<ConnectionId> {
        match *self {
            Self::Captured { .. } | Self::CaptureFailed { .. } | Self::CaptureEnded { .. } => None,
            Self::Description { connection, .. }
            | Self::Connected { connection }
            | Self::Disconnected { connection }
            | Self::ChannelOpened { connection }
            | Self::Message { connection, .. }
            | Self::Closed { connection }
            | Self::Failed { connection } => Some(connection),
        }
    }
}
