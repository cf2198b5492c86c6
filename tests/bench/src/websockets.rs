//! Measures a node's memory per browser: a logged-in WebSocket client over TLS whose buffers have all been full.

use std::net::Ipv4Addr;
use std::thread;

use anyhow::{Context, Result, anyhow, ensure};
use client_core::command::Password;
use harness::cluster::{Cluster, Node, json_answer};
use harness::http::{Tls, WEB_CA, WebSocket, dial, https};
use harness::usage::resident_bytes;
use harness::v2_client::{Client, login};
use harness::{expect_reply, raise_file_limit};
use serde::Serialize;
use wire::limits::{DEVICES_PER_USER_MAX, WEBSOCKET_MESSAGE_BYTES_MAX};
use wire::v2::Request;
use wire::v2::request::{History, Open};

/// Threads that connect clients. Their logins share fsyncs, so that all are done before the first client's idle timeout.
const THREADS: usize = 8;

/// Result of the measurement. Scripts rely on the names of the fields.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Figures {
    /// Number of clients that were connected at once.
    pub clients: usize,
    /// Resident bytes of the node for each.
    pub bytes_per_client: u64,
}

/// Connects `clients` browsers to a node of their own.
///
/// # Errors
/// When a client cannot connect or log in, or is no longer connected at the end.
pub fn measure(clients: usize) -> Result<Figures> {
    raise_file_limit();
    let cluster = Cluster::start_with_args(1, &WEB_CA);
    let node = &cluster.nodes[0];
    // The first clients also pay for what all of them share.
    let warm = connect_devices(node, "warm", DEVICES_PER_USER_MAX)?;
    let before = resident_bytes(node.pid());
    let connect_share = |thread: usize| -> Result<Vec<_>> {
        let firsts = (0..clients).step_by(DEVICES_PER_USER_MAX).skip(thread).step_by(THREADS);
        firsts.map(|first| connect_devices(node, &format!("bot{first}"), clients - first)).collect()
    };
    let held = thread::scope(|scope| {
        let threads: Vec<_> = (0..THREADS).map(|thread| scope.spawn(move || connect_share(thread))).collect();
        threads.into_iter().map(|thread| thread.join().expect("errors are returned")).collect::<Result<Vec<_>>>()
    })?;
    let bytes = resident_bytes(node.pid()).saturating_sub(before);
    let connected = node.status().context("the node does not answer")?.clients;
    ensure!(connected == (warm.len() + clients) as u64, "only {connected} clients are still connected");
    drop((warm, held));
    cluster.stop();
    Ok(Figures { clients, bytes_per_client: bytes / clients.max(1) as u64 })
}

/// Logs in as many devices of a new account as it may have, at most `count`. It is a bot, whose login hashes no password.
fn connect_devices(node: &Node, name: &str, count: usize) -> Result<Vec<Client<WebSocket<Tls>>>> {
    let added = json_answer(&node.cli(&["account", "add", name, "--bot", "--json"])).map_err(|error| anyhow!(error))?;
    let password = Password::of(added["token"].as_str().context("a bot has a token")?);
    let long = "x".repeat(4 * WEBSOCKET_MESSAGE_BYTES_MAX);
    let connect = |index| {
        let mut client = WebSocket::open(https(dial(Ipv4Addr::LOCALHOST, node.address())?)?, &[])?.greet()?;
        client.ask(login(name, password.wire()), expect_reply!(Session(_) => ()))?;
        let conversation = client.open(name)?;
        if index == 0 {
            client.send_text(conversation, &long)?;
        }
        // A long request and a long reply grow the buffers of both directions, without growing the database.
        client.ask(Request::Open(Open { username: &long }), expect_reply!(Error(_) => ()))?;
        let history = Request::History(History { conversation, limit: 1, ..History::default() });
        client.ask(history, expect_reply!(Messages(_) => ()))?;
        Ok(client)
    };
    (0..count.min(DEVICES_PER_USER_MAX)).map(connect).collect()
}
