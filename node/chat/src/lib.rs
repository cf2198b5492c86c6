//! The replicated state machine: accounts, conversations and messages, and the rules by which commands change them.
//!
//! It is deterministic: everything here is a function of the log. There is no clock, no randomness, no I/O, no async
//! code, and no iteration in hash order. So two replicas that apply the same entries hold the same rows, which
//! [`apply`] makes checkable with a chained hash.
//!
//! Anything that could differ between two builds or two machines (the time, password hashes, Unicode tables) is decided
//! before a command is proposed.
//!
//! Reading order:
//!
//! * [`state`]: the lookups and changes that the rules need. Storage implements them.
//! * [`message`], [`room`], [`admin`], [`file`](mod@file): the rows of messages, rooms, administration and files.
//! * [`time`]: the verified date, and the times by which messages expire.
//! * [`credential`]: the password hash, token digest or external identity of an account.
//! * [`apply`]: from an entry to its outcomes, the changed rows and the next hash.
//! * [`dispatch`]: from a command to its rule, with the authentication of writes.
//! * [`op`]: the trait that every write implements.
//! * [`features`], [`rule`]: the rules, one file per feature, and what they share.
//! * [`records`]: small per-user tables, which features use without code of their own for storage or sync.
//! * [`dedup`]: deduplication by sequence number, which makes writes idempotent.
//! * [`effect`]: change notifications for live sessions.
//! * [`resolve`]: the text ids that legacy clients use for conversations.
//!
//! Before anything is proposed, [`wire::names`] decides which names are allowed, and which names are the same.
//!
//! The rules are tested on the SQLite state, in `node/storage/src/machine/tests/`.
//!
//! Invariants:
//!
//! * The ids of users, conversations and messages are never used twice, not even after a deletion.
//! * The live messages of a conversation have distinct numbers in `1..=last_number`. Their order is that of the
//!   numbers, never that of the times.
//! * Delivery and read receipts never decrease and never exceed `last_number`. A read message also counts as delivered.
//! * Every change that a user may see has its own number, which increases across the whole cluster. The changed row
//!   stores the number, so the changes after a cursor are read from the rows (docs/adr/0012).
//! * Of each writer, exactly the commands `1..=last_seq` of its newest epoch have taken effect, each once.

// A wildcard arm would give a new command, change or credential a silent default.
#![deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]

pub mod account_names;
pub mod admin;
pub mod alarm;
pub mod alert;
pub mod apply;
pub mod credential;
pub mod dedup;
mod dispatch;
pub mod effect;
pub mod features;
pub mod file;
pub mod message;
pub mod op;
pub mod push;
pub mod records;
pub mod resolve;
pub mod room;
pub mod rule;
pub mod sign_in;
pub mod state;
pub mod time;
mod upgrade;
