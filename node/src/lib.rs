//! The Samira server: chat service, consensus, storage and transport in one process.
//!
//! The server defines no protocol (that is [`wire`]), decides no elections (openraft does), and trusts no client's
//! clock, name or count.
//!
//! The modules of this crate, in reading order:
//!
//! * [`run`]: a node's lifecycle, from opening the data directory to graceful shutdown.
//! * [`transport`], [`connection`], [`service`]: a client's bytes become requests, requests become commands and queries.
//! * [`http`](mod@crate::http), [`grpc`], [`serial`]: the same path for browsers, gRPC clients and boards on serial links.
//! * [`bootstrap`]: creating or joining a cluster, and rejoining it after data loss.
//! * [`backup`]: backups and disaster recovery.
//! * [`import_export`]: export, and import from other systems.
//! * [`cluster_records`]: settings and encrypted keys that all nodes share.
//! * [`web_identity`]: names and certificates for browsers.
//! * [`push`]: notifications for locked phones.
//! * [`turn`]: credentials for the relay of calls, and its check.
//! * [`operator`], [`config`]: admin commands, logs, metrics and configuration.
//! * [`network`]: listening sockets, and HTTP requests to other services.
//! * [`os`]: standard streams, signals, systemd and re-execution.
//!
//! The layers below it are crates of their own:
//!
//! * [`chat_state`]: the replicated state machine.
//! * [`node_storage`]: the SQLite databases, and the threads that write and read them.
//! * [`node_consensus`]: Raft, the links between nodes, keys and certificates, and the replication of attachments.
//! * [`node_base`]: the clock and the random source, shared limits, rate limits and fair queues.
//!
//! Its threads, and the queues between them, are in docs/ARCHITECTURE.md.

// `print!` and `eprint!` panic when their output is closed or its disk is full. The functions in `terminal` do not.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod backup;
pub mod bootstrap;
pub mod cluster_records;
pub mod config;
pub mod connection;
pub mod grpc;
pub mod http;
pub mod import_export;
pub mod network;
pub mod operator;
pub mod os;
pub mod push;
pub mod run;
pub mod serial;
pub mod service;
mod slack;
#[cfg(test)]
mod testing;
pub mod transport;
pub mod turn;
pub mod web_identity;
