//! Floods of join connections, idle or with a wrong join code, while a real node joins.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};
use harness::cluster::Cluster;
use harness::impostor::provider;
use harness::now;
use quinn::crypto::rustls::QuicClientConfig;
use quinn::{ClientConfig, Endpoint};
use rcgen::{CertificateParams, KeyPair};
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use tokio::task::JoinSet;
use wire::replication::encode;
use wire::replication::entry::Member;
use wire::replication::join::JoinRequest;

use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::bounds::POLL_INTERVAL;

pub(super) const IDLE: Attack = Attack {
    name: "idle-joins",
    about: "48 join connections stay idle, while a new node joins",
    accounts: 0,
    prepare: |ctx| prepare(ctx, None),
};

pub(super) const WRONG_CODES: Attack = Attack {
    name: "wrong-codes",
    about: "48 connections try join codes, while a new node joins",
    accounts: 0,
    prepare: |ctx| prepare(ctx, Some(wrong_request()?)),
};

/// Source address of the connections. No node has it.
const SOURCE_IP: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 3);

/// Number of connections to each node.
const CONNECTIONS: usize = 16;

/// Longest time from a new node's start until it serves clients.
const JOIN_MAX: Duration = Duration::from_secs(5);

fn prepare(ctx: &AttackContext<'_>, request: Option<Vec<u8>>) -> Result<AttackFn> {
    let flooder = JoinFlooder::of(ctx.cluster)?;
    let nodes = ctx.nodes.clone();
    Ok(Box::new(move |ctx| {
        thread::scope(|scope| {
            scope.spawn(|| join(ctx));
            let begun = harness::runtime().block_on(flooder.flood(&nodes, request.as_deref(), |_| ctx.is_over()));
            format!("{begun} connections made")
        })
    }))
}

/// Starts a new node, and waits until it knows the leader.
fn join(ctx: &AttackContext<'_>) {
    let node = ctx.cluster.new_node("joiner");
    let began = now();
    drop(node.spawn(Some(&ctx.cluster.nodes[0].invite())));
    while node.status().is_none_or(|status| status.leader.is_none()) {
        if ctx.is_over() || !node.is_running() {
            ctx.harm("the new node was not admitted");
            break;
        }
        thread::park_timeout(POLL_INTERVAL);
    }
    if began.elapsed() > JOIN_MAX && !ctx.is_over() {
        ctx.harm(&format!("the new node was admitted after {:.1?}", began.elapsed()));
    }
    ctx.wait();
    if node.is_running() {
        node.kill();
    }
}

/// A request to join with a code that never existed, framed as nodes frame their messages.
///
/// # Errors
/// When no key can be made.
pub fn wrong_request() -> Result<Vec<u8>> {
    let csr = CertificateParams::new(Vec::new())?.serialize_request(&KeyPair::generate()?)?.der().to_vec();
    let member = Member { id: 7, address: "127.0.0.3:1".into(), name: "guesser".into() };
    let request = encode(&JoinRequest { secret: vec![7; 10], csr, member, named: true });
    Ok([&u32::try_from(request.len())?.to_be_bytes(), request.as_slice()].concat())
}

/// Floods a cluster with join connections, which need no client certificate.
pub struct JoinFlooder {
    config: ClientConfig,
    /// Name in the nodes' certificates.
    name: String,
}

impl JoinFlooder {
    /// Reads the name and the CA of a running cluster.
    ///
    /// # Errors
    /// When the first node does not answer, or its certificate cannot be read.
    pub fn of(cluster: &Cluster) -> Result<Self> {
        let node = &cluster.nodes[0];
        let status = node.admin("status")?;
        let name = format!("{}.samira", status["cluster_id"].as_str().context("the status names the cluster")?);
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_slice(&std::fs::read(node.dir.join("ca.crt"))?)?)?;
        let mut tls = rustls::ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .with_root_certificates(roots)
            .with_no_client_auth();
        tls.alpn_protocols = vec![harness::impostor::alpn_join()];
        Ok(Self { config: ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls)?)), name })
    }

    /// Keeps connections to all nodes open until `is_over`, which receives the number made so far. Each sends
    /// `request`, if there is one. Returns the number of connections made.
    ///
    /// # Panics
    /// When no port is free.
    pub async fn flood(&self, nodes: &[SocketAddr], request: Option<&[u8]>, is_over: impl Fn(usize) -> bool) -> usize {
        let endpoint = Endpoint::client((SOURCE_IP, 0).into()).expect("a port");
        let (mut open, mut begun) = (JoinSet::new(), 0);
        while !is_over(begun) {
            while open.len() < CONNECTIONS * nodes.len() {
                let node = nodes[begun % nodes.len()];
                let connecting = endpoint.connect_with(self.config.clone(), node, &self.name);
                open.spawn(visit(connecting.expect("a node has an address"), request.map(<[u8]>::to_vec)));
                begun += 1;
            }
            // Connections that the node ends are made again.
            let _ = tokio::time::timeout(POLL_INTERVAL, open.join_next()).await;
        }
        begun
    }
}

/// Sends the request, if any, and waits for the answer or the end. The node may close the connection at any point.
async fn visit(connecting: quinn::Connecting, request: Option<Vec<u8>>) -> Option<()> {
    let connection = connecting.await.ok()?;
    match request {
        None => drop(connection.closed().await),
        Some(request) => {
            let (mut send, mut recv) = connection.open_bi().await.ok()?;
            send.write_all(&request).await.ok()?;
            recv.read_to_end(1 << 20).await.ok()?;
        }
    }
    Some(())
}
