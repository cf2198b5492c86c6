//! Drivers for the real desktop client on a virtual display.

pub mod accessibility;
pub mod desktop;
pub mod long_conversation;
pub mod notifications;
