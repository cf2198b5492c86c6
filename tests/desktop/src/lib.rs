//! Drivers for the real desktop client on a virtual display.

pub mod accessibility;
pub mod long_conversation;
pub mod notifications;
pub mod screen;
