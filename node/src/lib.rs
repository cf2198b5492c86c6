//! The Samira server: chat service, consensus, storage and transport in one process.
//!
//! The server defines no protocol (that is [`wire`]), decides no elections (openraft does), and trusts no client's
//! clock, name or count.
//!
//! Reading order:
//!
//! * [`run`]: a node's lifecycle, from opening the data directory to graceful shutdown.
//! * [`transport`], [`bridge`], [`service`]: a client's bytes become requests, requests become commands and queries.
//! * [`fairness`], [`slot_pool`]: rate limits, fair queues, per-subnet quotas and the connection limit.
//! * [`http`](mod@crate::http), [`grpc`], [`serial`]: the same path for browsers, gRPC clients and boards on serial links.
//! * [`chat_state`], [`storage`], [`query_pool`]: the replicated state machine, its SQLite databases, and their readers.
//! * [`raft`], [`quic`], [`cluster`]: consensus, peer links, and this server's identity.
//! * [`bootstrap`], [`rejoin`]: creating or joining a cluster, and rejoining it after data loss.
//! * [`files`]: replicated storage for the bytes of attachments.
//! * [`backup`]: backups and disaster recovery.
//! * [`import_export`]: export, and import from other systems.
//! * [`trust`]: keys, certificates and pins, for peer links and for clients.
//! * [`cluster_records`]: settings and encrypted keys that all nodes share.
//! * [`web_identity`]: names and certificates for browsers.
//! * [`outbound`], [`push`]: HTTP requests to other services; notifications for locked phones.
//! * [`operator`], [`config`], [`telemetry`], [`histogram`]: admin commands, configuration, logs and metrics.
//! * [`os::terminal`], [`os::signals`], [`os::systemd`], [`os::arguments`]: standard streams, signals, systemd and re-execution.
//! * [`listen`], [`host`], [`origin`], [`causes`]: listening sockets, address validation, request origins, error
//!   chains.
//! * [`limits`], [`env`](mod@env), [`task`]: shared limits and timeouts; the clock and the random source; spawning.
//! * [`tunables`], [`trace_hooks`]: tunables that tests shrink; trace hooks for the simulator.
//!
//! Its threads, and the queues between them, are in docs/ARCHITECTURE.md.

// `print!` and `eprint!` panic when their output is closed or its disk is full. The functions in `terminal` do not.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod backup;
pub mod bootstrap;
pub mod bridge;
pub mod cluster_records;
pub mod config;
pub mod grpc;
pub mod http;
pub mod import_export;
pub mod listen;
pub mod operator;
pub mod origin;
pub mod os;
pub mod outbound;
pub mod payload;
pub mod push;
pub mod rejoin;
mod replayed;
pub mod run;
pub mod serial;
pub mod service;
mod slack;
pub mod slot_pool;
pub mod telemetry;
#[cfg(test)]
mod testing;
pub mod transport;
pub mod web_identity;

pub use node_base::{causes, env, fairness, histogram, host, limits, task, trace_hooks, tunables};
pub use node_consensus::{cluster, files, quic, raft, trust};
pub use node_storage::{self as storage, query_pool};
