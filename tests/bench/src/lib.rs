//! Benchmarks of a real cluster on this machine, of the desktop client, and of the codecs.
//!
//! * [`alarm`]: how soon an alarm reaches people and phones, and what their answers cost.
//! * [`backup`]: writes during a backup of a large state, and restore time.
//! * [`client`]: the desktop client, end to end.
//! * [`closed_loop`]: a fixed number of messages in flight. [`grpc_loop`] is the same over gRPC.
//! * [`comparison`]: the same loads for Samira, etcd and RabbitMQ.
//! * [`day`]: a working day of up to 10,000 people.
//! * [`deliveries`]: CPU time for one delivery in a large room, beside bare sockets and NATS.
//! * [`failover`]: the write gap when the leader dies or hangs.
//! * [`codec`]: message size and encode and decode time in each codec.
//! * [`connections`]: a node's memory per idle connection.
//! * [`growth`]: the same requests against a growing state.
//! * [`latency`]: the time until a message reaches another client.
//! * [`links`]: a cluster over slow, narrow and lossy links.
//! * [`push`]: what push notifications cost the writers, and how long they take.
//! * [`rolling`]: the effect of a rolling restart or upgrade on users.
//! * [`rooms`]: rooms, beside ejabberd and ngIRCd. [`fan_out`] is the load on one room.
//! * [`search`]: searches for messages and people, and the cost of the index.
//! * [`websockets`]: a node's memory per browser.
//!
//! Clusters are measured as in the comparisons of `docs/performance.md`. Client and servers share the machine, and the
//! client is one thread. A message's latency includes its wait behind the client's own earlier messages.

pub mod alarm;
pub mod backup;
mod baselines;
mod chat_producer;
pub mod client;
pub mod closed_loop;
pub mod codec;
pub mod comparison;
pub mod connections;
pub mod day;
pub mod deliveries;
pub mod failover;
pub mod fan_out;
pub mod files;
pub mod growth;
pub mod grpc_loop;
pub mod latency;
pub mod links;
mod plot;
mod producer;
pub mod push;
pub mod rolling;
pub mod rooms;
pub mod search;
pub mod websockets;

use wire::codec::Codec;

/// Bytes of text in each measured message.
pub const TEXT_BYTES: usize = 128;

/// Conversations over which a connection spreads its messages. Of more than 64 connections, each has fewer.
pub const CONVERSATIONS: usize = 16;

/// Protocol of the measuring client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Protocol {
    /// The legacy dialect in JSON.
    Json1,
    /// The legacy dialect in SAMIRA/1.
    Samira1,
    /// The v2 dialect in JSON/2.
    Json2,
    /// The v2 dialect in SAMIRA/2.
    Samira2,
    /// The legacy gRPC package.
    Grpc,
}

impl Protocol {
    /// Name on the command line and in results.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Json1 => "json1",
            Self::Samira1 => "samira1",
            Self::Json2 => "json2",
            Self::Samira2 => "samira2",
            Self::Grpc => "grpc",
        }
    }

    /// Codec of the protocol. For gRPC it is a codec of the same dialect, with which accounts are made.
    pub const fn codec(self) -> Codec {
        match self {
            Self::Json1 | Self::Grpc => Codec::Json,
            Self::Samira1 => Codec::Samira1,
            Self::Json2 => Codec::Json2,
            Self::Samira2 => Codec::Samira2,
        }
    }

    /// Whether the protocol belongs to the legacy dialect.
    pub const fn is_legacy(self) -> bool {
        matches!(self, Self::Json1 | Self::Samira1 | Self::Grpc)
    }
}

/// Name of the user on a connection.
fn sender(connection: usize) -> String {
    format!("sender{connection}")
}

/// Name of the other member of a conversation.
fn receiver(conversation: usize) -> String {
    format!("receiver{conversation}")
}
