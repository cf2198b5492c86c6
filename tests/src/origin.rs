//! Connections from a chosen loopback address, so that a node sees them as coming from different hosts.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, TcpStream};

use anyhow::{Context, Result};
use rustix::net::{AddressFamily, SocketFlags, SocketType, bind, connect, socket_with};
use wire::codec::Codec;

use crate::v2_client::Client;

/// Address of attackers.
pub const ATTACKER: Ipv4Addr = Ipv4Addr::LOCALHOST;

/// Address of other users.
pub const NEIGHBOUR: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);

/// Connects from one address to another.
///
/// # Errors
/// When the source address cannot be used, or the other side does not accept the connection.
pub fn dial(from: Ipv4Addr, to: SocketAddr) -> io::Result<TcpStream> {
    let socket = socket_with(AddressFamily::INET, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
    bind(&socket, &SocketAddrV4::new(from, 0))?;
    connect(&socket, &to)?;
    Ok(TcpStream::from(socket))
}

/// Connects from an address and exchanges the greeting.
///
/// # Errors
/// When the connection fails, or the node answers something else.
pub fn greet(from: Ipv4Addr, to: SocketAddr, codec: Codec) -> Result<Client> {
    Client::greet(dial(from, to).context("connecting")?, codec)
}
