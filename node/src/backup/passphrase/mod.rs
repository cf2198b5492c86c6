//! The recovery passphrase, which belongs to the cluster (ADR 82).
//!
//! It is a cluster record, and each server keeps a copy in a file, for commands that run while it is stopped.
//!
//! * [`record`]: the cluster record.
//! * [`file`]: the files of one server.
//! * [`merge`]: decides between the record and a file that differs from it.
//! * [`keeper`]: carries out those decisions, and the commands of an operator.

pub mod file;
pub mod keeper;
mod merge;
mod record;
