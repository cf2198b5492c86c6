//! The formatting of messages, parsed once for all clients. The rules are those of docs/user/messages.md, and resemble
//! XEP-0393: a few marks count at the edges of words, and everything else is shown as typed (ADR 60).
//!
//! The result is the text to show, with ranges for its styles. It has no attributes, so nothing can be hidden behind
//! what is shown: the text of a link is its address, and a labelled link becomes `label (address)`.

mod edges;
mod inline;
mod links;
mod parser;
#[cfg(test)]
mod tests;
mod text;

pub use links::link_target;
pub use text::{Block, BlockKind, Formatted, SpanKind, Style, mention_starts};
