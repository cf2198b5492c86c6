//! Pure functions that describe the model to the user: names, summaries, permissions and the order of the list.
//!
//! They hold no state and send nothing. The parts, the views and `chat` share them.

pub mod alarms;
mod avatar;
pub mod calls;
pub mod conversations;
pub(super) mod invitations;
pub mod messages;
pub mod notifications;
pub mod people;
pub(super) mod purposes;
pub mod rooms;
pub mod servers;

pub use avatar::Avatar;
