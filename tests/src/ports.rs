//! Keeps the port of a stopped node available. The system could otherwise assign it to a socket of another test.

use std::io::{self, ErrorKind};
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::os::fd::OwnedFd;

use rustix::net::{AddressFamily, SocketFlags, SocketType, bind, socket_with, sockopt};

/// Reserves a TCP port of an IPv4 address until the result is dropped. The socket does not listen, so connections are
/// still refused, and a node can bind the port.
pub(crate) fn reserve(address: SocketAddr) -> io::Result<OwnedFd> {
    let socket = socket_with(AddressFamily::INET, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
    sockopt::set_socket_reuseaddr(&socket, true)?;
    bind(&socket, &address)?;
    Ok(socket)
}

/// Whether a node would find this port in use, for TCP or UDP.
pub(crate) fn is_in_use(address: SocketAddr) -> bool {
    UdpSocket::bind(address)
        .and_then(|_| TcpListener::bind(address))
        .is_err_and(|error| error.kind() == ErrorKind::AddrInUse)
}
