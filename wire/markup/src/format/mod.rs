//! Parses the markup in messages, for all clients. The rules are those of docs/user/messages.md, and resemble XEP-0393:
//! a few marks, such as `*`, have an effect at word boundaries, and everything else is shown as typed (ADR 60).
//!
//! The result is the text to show, with byte ranges for its styles. It has no hidden attributes, so a link cannot
//! conceal its target: the text of a link is its address, and a labelled link is shown as `label (address)`.

mod edges;
mod inline;
mod links;
mod parser;
#[cfg(test)]
mod tests;
mod text;
mod work;

pub use links::link_target;
pub use text::{Block, BlockKind, Formatted, MENTION_SIGNS, SpanKind, Style, mention_signs};
