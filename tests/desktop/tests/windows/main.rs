//! The real desktop client on a virtual display, against real nodes.

mod accessibility;
mod admin;
mod alarms;
mod calls;
mod conversations;
mod everyday;
mod formatting;
mod integration;
mod languages;
mod messaging;
mod popovers;
mod questions;
mod rooms;
mod slow_link;
mod threads;
mod window;
mod wine;
