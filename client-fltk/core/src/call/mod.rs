//! The sans-IO state machine of calls (docs/wire.md, "Calls", and docs/adr/0080).
//!
//! [`Calls`] sits between the user, the signals that nodes forward, and the WebRTC of a browser. After each input, the
//! caller runs [`Calls::handle_timeout`] and drains [`Calls::poll_output`]. Signals may be lost, repeated and reordered:
//! each side repeats its latest one, and a duplicate changes nothing.
//!
//! Reading order:
//!
//! * `media`: the commands for the browser, and its events.
//! * `output`: everything that the state machine asks for, and the reasons why a call ends.
//! * `tracks`: the microphone, the camera and the screen.
//! * `local`: the part of a call that does not depend on who else is in it.
//! * `connection`: the negotiation and the data channel of one peer connection.
//! * `ringing`, `direct`: calls in a direct conversation, before and after the user has entered them.
//! * `presence`, `room`: the same for rooms.
//! * `machine`: [`Calls`], which owns all of these.
//!
//! # Invariants
//!
//! * Only [`Calls::start`], [`Calls::answer`], [`Calls::join`] and [`Calls::toggle`] lead to a [`MediaCommand::Capture`].
//! * A peer connection exists only in a call that the user has entered. So a caller learns no address before the answer.
//! * Every end of a call outputs [`MediaCommand::Stop`].
//! * The loss of all servers ends no call that is connected.

mod connection;
mod direct;
mod local;
mod machine;
mod media;
mod output;
mod presence;
mod ringing;
mod room;
#[cfg(test)]
mod tests;
mod tracks;

pub use connection::{Participant, ParticipantStatus};
pub use direct::DirectStage;
pub use machine::{Call, Calls, SignalRefusal};
pub use media::{CaptureError, ConnectionId, MediaCommand, MediaEvent, Source};
pub use output::{EndReason, Output};
pub use ringing::Incoming;
pub use tracks::{CAMERAS_PARTICIPANTS_MAX, Sharing, TrackNotice, TrackState, Tracks};
