//! The real desktop client on a virtual display, against real nodes.

#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod accessibility;
mod admin;
mod conversations;
mod integration;
mod messaging;
mod questions;
mod rooms;
mod slow_link;
mod window;
mod wine;
