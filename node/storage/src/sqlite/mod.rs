//! SQLite helpers for both databases: transactions, WAL checks, checkpoints and secure erase.

pub(super) mod checkpoints;
pub(super) mod pages;
pub(super) mod secure_erase;
pub(super) mod transaction;
pub(super) mod wal;
