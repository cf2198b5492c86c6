//! The Samira server: chat service, consensus, storage and transport in one process.
//!
//! The server defines no protocol (that is [`wire`]), decides no elections (openraft does), and trusts no client's
//! clock, name or count.
//!
//! Reading order:
//!
//! * [`run`]: a node's life in order, from data directory to clean stop.
//! * [`transport`], [`bridge`], [`service`]: a client's bytes become requests, requests become commands and queries.
//! * [`fairness`], [`seating`]: how clients and networks share what is scarce, and which connection gives way.
//! * [`grpc`], [`serial`]: the same way for clients that speak gRPC, and for boards on serial lines.
//! * [`chat`], [`storage`]: the rules, and the databases that keep their state.
//! * [`raft`], [`quic`], [`cluster`]: how several nodes agree, talk to each other, and become members.
//! * [`rescue`]: backups, and the ways out of a lost majority.
//! * [`trust`]: keys, certificates and pins, for links and for clients.
//! * [`operator`], [`config`], [`telemetry`], `times`, [`terminal`], [`signals`], [`supervisor`], [`arguments`]: the operator's side.
//! * [`listen`], [`host`], [`origin`], [`causes`]: sockets, addresses as text, the origin of a request, an error in one
//!   line.
//! * [`limits`], [`env`](mod@env): every bound and time with its reason; the only clock.
//! * [`scale`], [`witness`]: bounds that tests make small; steps of consensus that the simulator checks.
//!
//! Its threads, and the queues between them, are in docs/ARCHITECTURE.md.

// `print!` and `eprint!` panic when their output is closed or its disk is full. The functions in `terminal` do not.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod arguments;
pub mod bridge;
pub mod causes;
pub mod chat;
pub mod cluster;
pub mod config;
pub mod env;
pub mod fairness;
pub mod grpc;
pub mod host;
pub mod limits;
pub mod listen;
pub mod operator;
pub mod origin;
pub mod quic;
pub mod raft;
pub mod rescue;
pub mod run;
pub mod scale;
pub mod seating;
pub mod serial;
pub mod service;
pub mod signals;
pub mod storage;
pub mod supervisor;
pub mod telemetry;
pub mod terminal;
mod times;
pub mod transport;
pub mod trust;
pub mod witness;
