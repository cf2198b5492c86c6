//! `node export` and `node import` (docs/operations/import-export.md).
//!
//! Both run in the process of the command, and read `state.db` beside the running node. An import reads and validates
//! its whole file first, and then sends batches of the op [`chat_state::features::import`] through the admin socket.
//!
//! * [`export`]: writes the lines that storage defines.
//! * [`readers`]: one reader for each format, which fills a [`dataset`].
//! * [`archive`], [`attachments`]: the files of an export of Slack or Mattermost.
//! * [`compare`]: what earlier imports have brought already.
//! * [`plan`]: from a dataset to the items of the op, and their batches.
//! * [`import`]: the command, with its preview, retries and reset links.
//! * [`report`]: what the operator sees.

mod archive;
mod attachments;
mod compare;
mod dataset;
pub mod export;
pub mod import;
mod plan;
mod readers;
pub mod report;
#[cfg(test)]
mod tests;
