//! Connections of attackers and control clients, from different loopback addresses.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::Result;
use harness::v2_client::{Client, password};
use proto::v2::LogInRequest;
use proto::v2::chat_client::ChatClient;
use tonic::transport::{Channel, Endpoint};
use wire::codec::Codec;

use super::attack::AttackContext;

pub use harness::origin::{ATTACKER, NEIGHBOUR, dial, greet};

/// Opens `count` gRPC connections from an address. On each of their calls the node may send only `window` bytes.
///
/// # Errors
/// When a connection fails.
pub async fn narrow(from: Ipv4Addr, to: SocketAddr, count: usize, window: u32) -> Result<Vec<Channel>> {
    let endpoint = Endpoint::from_shared(format!("http://{to}"))?.local_address(Some(from.into()));
    let mut channels = Vec::new();
    for _ in 0..count {
        channels.push(endpoint.clone().initial_stream_window_size(window).connect().await?);
    }
    Ok(channels)
}

/// Logs in over gRPC from an address. Returns the connection, and the token for further calls.
///
/// # Errors
/// When the connection fails, or the node refuses.
pub async fn log_in(from: Ipv4Addr, to: SocketAddr, name: &str) -> Result<(Channel, String)> {
    let endpoint = Endpoint::from_shared(format!("http://{to}"))?.local_address(Some(from.into()));
    let channel = endpoint.connect().await?;
    let login = LogInRequest { username: name.into(), password: password(name), ..Default::default() };
    let token = ChatClient::new(channel.clone()).log_in(login).await?.into_inner().token;
    Ok((channel, token))
}

impl AttackContext<'_> {
    /// A connection of the attacker to the attacked node, logged in. Creates the account if it is missing.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses the account.
    pub fn attacker(&self, codec: Codec, name: &str) -> Result<Client> {
        self.attacker_at(0, codec, name)
    }

    /// A connection of the attacker to node number `index`, modulo the number of nodes.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses the account.
    pub fn attacker_at(&self, index: usize, codec: Codec, name: &str) -> Result<Client> {
        greet(ATTACKER, self.nodes[index % self.nodes.len()], codec)?.into_user(name)
    }
}
