//! The panel: a stack of pages beside or in place of the conversation.

mod common;
mod form;
mod page;
mod screens;
mod writer;
