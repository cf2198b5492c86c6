//! Calls in the view model: it drives the [state machine](crate::call), and describes what the views show.
//!
//! * `rules`: where calls are offered, and when they may ring.
//! * `state`: the inputs, and how the outputs of the state machine become commands.
//! * `view`: the buttons, the call, the incoming call and the card at the end.

mod rules;
mod state;
mod view;

pub(super) use state::CallsPart;
pub use state::Input;
pub use view::{CallButtons, CallSound, CallView, EndedView, IncomingView, RoomCallBar, Tile, Toggle};
