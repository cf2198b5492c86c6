//! gRPC on the same port as all other client protocols. The poll thread hands over connections that begin with HTTP/2,
//! and TLS connections that request it by ALPN.
//!
//! A dedicated thread serves them, and browsers too, so that unauthenticated requests never delay Raft heartbeats.
//!
//! Reading order:
//!
//! * [`socket`]: handed-over connections and their timeouts.
//! * [`gate`]: admission control for every call.
//! * [`answers`]: backpressure and memory reservations for replies.
//! * [`long_events`]: the memory quota for event streams.
//! * [`caller`]: what a call's connection and metadata reveal about its caller.
//! * [`status`]: refusals as gRPC statuses.
//! * [`legacy`]: packages `chat` and `replication`, for legacy clients.
//! * [`v2`]: package `samira.v2`. A call is a short session of SAMIRA/2 inside this process, so that no rule exists
//!   twice.
//!
//! This module contains no rules of its own, but converts protocol buffers to requests for [`crate::service`], and
//! replies to protocol buffers.

mod answers;
mod caller;
mod gate;
mod legacy;
mod long_events;
mod socket;
mod status;
mod v2;

use std::io;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use node_base::env::Clock;
use node_base::limits::{DRAIN_TIMEOUT, GRPC_HANDED_OVER_MAX, GRPC_REQUEST_BYTES_MAX};
use node_base::task;
use node_consensus::raft::election::leader::Leadership;
use proto::legacy::chat_service_server::{ChatServiceServer, SERVICE_NAME as LEGACY_SERVICE};
use proto::replication::replication_service_server::ReplicationServiceServer;
use proto::v2::chat_server::{ChatServer, SERVICE_NAME as V2_SERVICE};
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Server;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;

use self::gate::Gate;
use self::v2::call::Calls;
use crate::config::args::LegacyGrpc;
use crate::connection::bridge::{Answers, HandedOver};
use crate::service::{LegacyCalls, NodeNames, Verifier};

pub use self::v2::call::CallPort;

/// Maximum concurrent calls per connection. HTTP/2 advertises the limit, so the client queues further ones.
const GRPC_CALLS_PER_CONNECTION_MAX: u32 = 128;

/// Bytes of the headers of a call. The path and a token take a few hundred.
const GRPC_HEADER_BYTES_MAX: u32 = 4 << 10;

/// Bytes that a client may have under way unread, on one connection and on one of its calls (HTTP/2 windows).
const GRPC_WINDOW_BYTES: u32 = 256 << 10;

/// Idle time before an HTTP/2 keep-alive ping.
const GRPC_KEEP_ALIVE: Duration = Duration::from_secs(60);

/// Timeout of that ping.
const GRPC_KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(20);

/// Dependencies and settings of the gRPC thread, for [`start`].
#[derive(Debug)]
pub struct Parts {
    /// Clock by which callers have to take their answers.
    pub clock: Clock,
    /// Connections that the poll thread hands over.
    pub handed_over: mpsc::Receiver<HandedOver>,
    /// Certificate and key for connections with TLS.
    pub tls: Arc<rustls::ServerConfig>,
    /// Handler of calls of package `chat`.
    pub legacy_calls: LegacyCalls,
    /// Channels to and from the service, for calls of package `samira.v2`.
    pub calls: CallPort,
    /// Backend that verifies the tokens of these calls.
    pub verifier: Verifier,
    /// Current leader and members of the cluster.
    pub leadership: Leadership,
    /// Names of this node and its cluster.
    pub node_names: NodeNames,
    /// Rule by which the callers of package `chat` are identified.
    pub legacy: LegacyGrpc,
    /// Memory that is reserved for the answer before a read begins.
    pub answers: Answers,
}

/// Handle to the running gRPC thread.
#[derive(Debug)]
pub struct GrpcHandle {
    stop: watch::Sender<bool>,
    thread: JoinHandle<()>,
}

/// Starts the gRPC thread. It also runs `http`, the server for browsers, which must end once the transport has ended.
///
/// # Errors
/// Fails when the operating system refuses a thread or an epoll instance.
pub fn start(parts: Parts, http: impl Future<Output = ()> + Send + 'static) -> io::Result<GrpcHandle> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let (stop, stopped) = watch::channel(false);
    let thread = thread::Builder::new().name("grpc".into()).spawn(move || {
        runtime.block_on(async {
            let http = task::spawn(http);
            if let Err(error) = serve(parts, stopped).await {
                tracing::error!(%error, "the gRPC server failed");
            }
            // WebSockets carry the transport's last replies, and would end with the runtime.
            let _ = tokio::time::timeout(DRAIN_TIMEOUT, http).await;
        });
    })?;
    Ok(GrpcHandle { stop, thread })
}

impl GrpcHandle {
    /// Stops the thread and waits for its end. New calls are refused, and calls in flight have [`DRAIN_TIMEOUT`] to
    /// finish.
    pub fn shutdown(self) {
        // Sending fails when the thread has already ended.
        let _ = self.stop.send(true);
        if self.thread.join().is_err() {
            tracing::error!("the gRPC thread panicked");
        }
    }
}

async fn serve(parts: Parts, stopped: watch::Receiver<bool>) -> Result<(), tonic::transport::Error> {
    let Parts { clock, handed_over, tls, legacy_calls, calls, verifier, leadership, node_names, legacy, answers } =
        parts;
    let calls = Calls::new(calls, verifier, stopped.clone());
    let (ready, incoming) = mpsc::channel(GRPC_HANDED_OVER_MAX);
    task::spawn(socket::accept(clock, stopped.clone(), handed_over, tls, ready));

    let (health, health_service) = tonic_health::server::health_reporter();
    task::spawn(report_health(health, leadership.clone()));
    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(proto::DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let replication = legacy::replication::Observer::new(leadership.clone(), node_names);
    let mut server = Server::builder()
        .layer(tower::layer::layer_fn(move |inner| Gate::new(inner, answers.clone(), leadership.clone())))
        .max_concurrent_streams(GRPC_CALLS_PER_CONNECTION_MAX)
        .http2_max_header_list_size(GRPC_HEADER_BYTES_MAX)
        .initial_stream_window_size(GRPC_WINDOW_BYTES)
        .initial_connection_window_size(GRPC_WINDOW_BYTES)
        .http2_keepalive_interval(Some(GRPC_KEEP_ALIVE))
        .http2_keepalive_timeout(Some(GRPC_KEEP_ALIVE_TIMEOUT));
    let chat = legacy::Service::new(legacy_calls, legacy);
    let v2 = v2::Service::new(calls);
    let mut router = server
        .add_service(ChatServiceServer::new(chat).max_decoding_message_size(GRPC_REQUEST_BYTES_MAX))
        .add_service(ReplicationServiceServer::new(replication).max_decoding_message_size(GRPC_REQUEST_BYTES_MAX))
        .add_service(ChatServer::new(v2).max_decoding_message_size(GRPC_REQUEST_BYTES_MAX))
        .add_service(health_service);
    // The schemas are part of the build, and tests check that they can be read.
    if let (Ok(v1), Ok(v1alpha)) = (reflection().build_v1(), reflection().build_v1alpha()) {
        router = router.add_service(v1).add_service(v1alpha);
    }
    let stopping = |mut stopped: watch::Receiver<bool>| async move {
        // A missing sender also means that the server stops.
        let _ = stopped.wait_for(|stop| *stop).await;
    };
    let served = router.serve_with_incoming_shutdown(ReceiverStream::new(incoming), stopping(stopped.clone()));
    tokio::select! {
        served = served => served,
        () = async { stopping(stopped).await; tokio::time::sleep(DRAIN_TIMEOUT).await } => Ok(()),
    }
}

/// Reports both chat services as serving while this node knows a leader. The server as a whole is always serving,
/// because reads need no leader.
async fn report_health(health: HealthReporter, mut leadership: Leadership) {
    loop {
        let status =
            if leadership.leader_for_clients().is_some() { ServingStatus::Serving } else { ServingStatus::NotServing };
        for service in [LEGACY_SERVICE, V2_SERVICE] {
            health.set_service_status(service, status).await;
        }
        leadership.changed().await;
    }
}
