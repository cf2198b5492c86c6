//! Measures a node's memory per idle connection, after the handshake.

use std::net::{Ipv4Addr, TcpStream};

use anyhow::{Context, Result};
use harness::cluster::Cluster;
use harness::origin::{dial, greet};
use harness::usage::resident_bytes;
use harness::{WAIT_TIMEOUT, legacy_client, raise_file_limit, wait_until};
use serde::Serialize;

use super::Protocol;

/// Number of source addresses. A node gives one address only a share of its connection slots.
const ADDRESSES: u8 = 50;

/// Result of the measurement. Scripts rely on the names of the fields.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Idle {
    /// Number of connections.
    pub idle: usize,
    /// Resident bytes of the node for each.
    pub rss_bytes_per_connection: u64,
    /// Whether the connections are encrypted.
    pub tls: bool,
}

/// Opens `idle` connections to a node of its own.
///
/// # Errors
/// When a connection fails, for example because this process may not open as many files.
pub fn run(protocol: Protocol, idle: usize) -> Result<Idle> {
    raise_file_limit();
    let cluster = Cluster::start_prepared(1, |node| node.args = vec!["--max-clients".into(), (idle + 1).to_string()]);
    let node = &cluster.nodes[0];
    let codec = protocol.codec();
    let connect = |index: usize| -> Result<TcpStream> {
        let from = Ipv4Addr::new(127, 0, 0, 1 + u8::try_from(index % usize::from(ADDRESSES))?);
        if protocol.is_legacy() {
            return Ok(legacy_client::Client::greet(dial(from, node.address())?, codec, WAIT_TIMEOUT)?.into_stream());
        }
        Ok(greet(from, node.address(), codec)?.into_stream().0)
    };
    // The first connections also pay for what all of them share.
    let first = connect(0)?;
    let before = resident_bytes(node.pid());
    let held = (1..idle).map(connect).collect::<Result<Vec<_>>>().context("opening the connections")?;
    wait_until("all connections to be counted", || node.status().is_some_and(|status| status.clients == idle as u64));
    let bytes = resident_bytes(node.pid()).saturating_sub(before);
    drop((first, held));
    cluster.stop();
    Ok(Idle { idle, rss_bytes_per_connection: bytes / idle as u64, tls: false })
}
