//! View model of a graphical client, independent of the GUI toolkit (ADR 69).

pub mod strings;
mod base;
pub mod describe;
pub mod quiet_hours;
pub mod files;
pub mod cache;
mod context;
pub mod login;
pub mod settings;
pub mod composer;
pub mod sidebar;
pub mod chat;
pub mod panel;
