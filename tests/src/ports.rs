//! Keeps the port of a server that does not run available. The system could otherwise assign it to another socket.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::os::fd::OwnedFd;
use std::sync::{Mutex, PoisonError};

use rustix::net::{AddressFamily, SocketFlags, SocketType, bind, getsockname, socket_with, sockopt};

use crate::wait_for;

/// The reservations of [`bind_free`], which last as long as the process.
static RESERVED: Mutex<Vec<OwnedFd>> = Mutex::new(Vec::new());

/// An address on 127.0.0.1 for a server that starts later. See [`free_address_on`].
///
/// # Panics
/// When no port is free.
pub fn free_address() -> SocketAddr {
    free_address_on(Ipv4Addr::LOCALHOST)
}

/// An address whose port is free for TCP and UDP. Until this process ends, the system assigns it to no other TCP
/// socket. The server must bind it with `SO_REUSEADDR`, as nearly all do.
///
/// # Panics
/// When no port is free.
pub fn free_address_on(host: Ipv4Addr) -> SocketAddr {
    bind_free(host).local_addr().expect("it is bound")
}

/// A UDP socket whose port stays reserved for TCP until this process ends.
pub(crate) fn bind_free(host: Ipv4Addr) -> UdpSocket {
    wait_for("a port that is free for TCP and UDP", || {
        let reservation = reserve((host, 0).into()).ok()?;
        let address = SocketAddr::try_from(getsockname(&reservation).ok()?).ok()?;
        let socket = UdpSocket::bind(address).ok()?;
        RESERVED.lock().unwrap_or_else(PoisonError::into_inner).push(reservation);
        Some(socket)
    })
}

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

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn system_does_not_assign_a_chosen_port_again() {
        // Linux picks among about 7,000 ports, so this many unreserved ones repeat in 99.8% of all runs.
        const COUNT: usize = 300;
        let addresses: HashSet<_> = (0..COUNT).map(|_| free_address()).collect();
        assert_eq!(addresses.len(), COUNT);

        for address in addresses {
            TcpListener::bind(address).expect("a server can still listen there");
        }
    }
}
