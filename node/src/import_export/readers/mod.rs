//! One reader for each format of import file. A reader reads its whole file, and rejects it at the first error.

pub(super) mod mattermost;
pub(super) mod original;
mod record;
pub(super) mod samira;
pub(super) mod slack;
pub(super) mod workspace;
