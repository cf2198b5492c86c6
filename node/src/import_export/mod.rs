//! `node export` and `node import` (docs/operations/import-export.md).
//!
//! Both commands run in their own process, and read `state.db` while the node keeps running. An import first reads and
//! validates its whole file. It then sends the content to the node through the admin socket, in batches of the replicated
//! operation [`chat_state::features::import`].
//!
//! * [`export`]: writes the state as JSON Lines.
//! * [`readers`]: one reader for each input format. Each fills a [`dataset`], or fails with an error from [`malformed`].
//! * [`archive`], [`attachments`]: access to the files in an export of Slack or Mattermost.
//! * [`keys`], [`earlier`]: how a later export refers to the people, rooms and messages of an earlier one.
//! * [`compare`]: finds the people, rooms and messages that earlier imports have already added.
//! * [`late`]: finds the files and pictures that earlier imports lacked.
//! * [`logins`]: second factors and other ways of logging in that an import cannot carry over as they are.
//! * [`plan`]: turns a dataset into the items of the import operation, and splits them into batches.
//! * [`import`]: the import command, with its preview, its retries and the password reset links.
//! * [`report`]: the output that the operator sees.

mod archive;
mod attachments;
mod compare;
mod dataset;
mod earlier;
pub mod export;
pub mod import;
mod keys;
mod late;
pub mod logins;
mod malformed;
mod plan;
mod readers;
pub mod report;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod unclaimed;
