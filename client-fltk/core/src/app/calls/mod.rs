//! Calls in the view model: it drives the [state machine](crate::call), and describes what the views show.
//!
//! * `meeting`: the link to a larger meeting at another service.
//! * `handoff`: how a program without WebRTC passes a call to the browser.
//! * `rules`: where calls are offered, and when they may ring.
//! * `state`: the inputs, and how the outputs of the state machine become commands.
//! * `view`: the buttons, the call, the incoming call and the card at the end.

mod handoff;
mod meeting;
mod rules;
mod state;
mod view;

pub use handoff::HandoffView;
pub(super) use meeting::Meetings;
pub(super) use state::CallsPart;
pub use state::Input;
pub use view::{CallButtons, CallSound, CallView, EndedView, IncomingView, RoomCallBar, Tile, Toggle};
