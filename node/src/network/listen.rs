//! A node's listening sockets. `[::]` is always dual-stack, whatever the system default, so that the printed address is
//! accurate.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::os::fd::OwnedFd;

use node_base::limits::ACCEPT_QUEUE;
use rustix::io::Errno;
use rustix::net::{AddressFamily, SocketType, listen, socket, sockopt};

/// Attempts to find a port that is free for both TCP and UDP.
const PORT_TRIES: u32 = 20;

/// [`ListenError::protocol`] of the further listeners.
const WEB: &str = "--web-listen";

/// Error for an address that cannot be listened on.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {address} ({protocol}): {source}{}", hint(.source, .protocol))]
pub struct ListenError {
    /// Address that was asked for.
    pub address: SocketAddr,
    /// `TCP` for clients, `UDP` for other nodes.
    pub protocol: &'static str,
    /// Error of the system.
    pub source: io::Error,
}

fn hint(error: &io::Error, protocol: &str) -> &'static str {
    match error.kind() {
        io::ErrorKind::AddrInUse if protocol == WEB => "; stop the web server that uses it, or run Samira behind it",
        io::ErrorKind::PermissionDenied if protocol == WEB => "; ports below 1024 need CAP_NET_BIND_SERVICE",
        io::ErrorKind::AddrInUse => "; stop the program that uses it, or choose another port with --listen ADDR:PORT",
        io::ErrorKind::AddrNotAvailable => "; this machine does not have that address, see `ip address`",
        io::ErrorKind::PermissionDenied => "; ports below 1024 need privileges, choose another with --listen ADDR:PORT",
        _ => "",
    }
}

/// The two sockets of a node, on the same port.
#[derive(Debug)]
pub struct Bound {
    /// Socket for clients.
    pub tcp: TcpListener,
    /// Socket for other nodes.
    pub udp: UdpSocket,
    /// Address of both sockets, with the port that the system has chosen if port 0 was asked for.
    pub address: SocketAddr,
}

/// Binds the same port for TCP and UDP. With port 0 the system chooses a port for TCP. If that port is taken for UDP,
/// the next attempt begins, of [`PORT_TRIES`] at most.
///
/// # Errors
/// [`ListenError`] names the protocol that the system refused.
pub fn bind(address: SocketAddr) -> Result<Bound, ListenError> {
    let address = possible(address);
    let mut tries = if address.port() == 0 { PORT_TRIES } else { 1 };
    loop {
        tries -= 1;
        let refused = |protocol| move |source| ListenError { address, protocol, source };
        let bound = tcp(address).and_then(|tcp| Ok((tcp.local_addr()?, tcp))).map_err(refused("TCP"));
        let bound =
            bound.and_then(|(address, tcp)| Ok(Bound { tcp, udp: udp(address).map_err(refused("UDP"))?, address }));
        match bound {
            Err(_) if tries > 0 => {}
            decided => return decided,
        }
    }
}

/// Binds the addresses of `--web-listen`.
///
/// # Errors
/// The system refused one.
pub fn bind_web(addresses: &[SocketAddr]) -> Result<Vec<TcpListener>, ListenError> {
    let bind = |&address| tcp(possible(address)).map_err(|source| ListenError { address, protocol: WEB, source });
    addresses.iter().map(bind).collect()
}

/// The first of the 99 ports above this one that is free for both protocols now, and not among those `taken` by servers
/// that may be down.
pub fn free_port(listen: SocketAddr, taken: &[u16]) -> Option<u16> {
    (1..=99)
        .filter_map(|offset| listen.port().checked_add(offset))
        .find(|port| !taken.contains(port) && bind(SocketAddr::new(listen.ip(), *port)).is_ok())
}

/// Opens the socket for clients.
fn tcp(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = opened(address, SocketType::STREAM)?;
    // A restarted server must not have to wait for the previous process's connections to leave TIME_WAIT.
    sockopt::set_socket_reuseaddr(&socket, true)?;
    rustix::net::bind(&socket, &address)?;
    listen(&socket, ACCEPT_QUEUE)?;
    Ok(socket.into())
}

/// Opens the socket for other nodes.
fn udp(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = opened(address, SocketType::DGRAM)?;
    rustix::net::bind(&socket, &address)?;
    Ok(socket.into())
}

/// Turns `[::]` into `0.0.0.0` on a machine without IPv6. All other addresses stay as they are.
fn possible(address: SocketAddr) -> SocketAddr {
    let any = address.is_ipv6() && address.ip().is_unspecified();
    if any && tcp(SocketAddr::new(address.ip(), 0)).is_err() {
        return (Ipv4Addr::UNSPECIFIED, address.port()).into();
    }
    address
}

fn opened(address: SocketAddr, kind: SocketType) -> Result<OwnedFd, Errno> {
    let family = if address.is_ipv6() { AddressFamily::INET6 } else { AddressFamily::INET };
    let socket = socket(family, kind, None)?;
    rustix::io::fcntl_setfd(&socket, rustix::io::FdFlags::CLOEXEC)?;
    if address.is_ipv6() {
        sockopt::set_ipv6_v6only(&socket, !address.ip().is_unspecified())?;
    }
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;

    use super::*;

    #[test]
    fn wildcard_socket_is_dual_stack() {
        let address = possible("[::]:0".parse().unwrap());
        let listener = tcp(address).unwrap();
        let port = listener.local_addr().unwrap().port();
        udp(listener.local_addr().unwrap()).unwrap();
        TcpStream::connect((Ipv4Addr::LOCALHOST, port)).unwrap();
        if address.is_ipv6() {
            TcpStream::connect(("::1", port)).unwrap();
        }
    }

    #[test]
    fn free_port_skips_ports_of_stopped_servers() {
        let listen = "127.0.0.1:20000".parse().unwrap();
        let free = free_port(listen, &[]).unwrap();
        assert_ne!(free_port(listen, &[free]), Some(free));
    }
}
