//! A TLS client that does not verify the server, for fetching public information.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::time::{Duration, Instant};

use node_base::env::Clock;
use rustls::pki_types::ServerName;
use rustls::{ClientConnection, StreamOwned};

use super::certificate::is_issued_by;
use super::chains::TlsError;
use super::fingerprint::Pin;
use super::setup;

/// A TLS connection to an unverified server.
#[derive(Debug)]
pub struct UnverifiedTls(StreamOwned<ClientConnection, DeadlineSocket>);

/// A socket that fails from a deadline on, however many bytes come.
#[derive(Debug)]
struct DeadlineSocket {
    socket: TcpStream,
    until: Instant,
}

impl DeadlineSocket {
    /// Sets the socket timeouts to the remaining time.
    fn set_timeouts(&self) -> io::Result<()> {
        let rest = self.until.saturating_duration_since(Clock::system().monotonic());
        if rest.is_zero() {
            return Err(io::ErrorKind::TimedOut.into());
        }
        self.socket.set_read_timeout(Some(rest))?;
        self.socket.set_write_timeout(Some(rest))
    }
}

impl Read for DeadlineSocket {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        self.set_timeouts()?;
        self.socket.read(buf)
    }
}

impl Write for DeadlineSocket {
    fn write(&mut self, buf: &[u8]) -> io::Result<usize> {
        self.set_timeouts()?;
        self.socket.write(buf)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.socket.flush()
    }
}

impl UnverifiedTls {
    /// Starts TLS on a connected socket, which fails after `timeout`. The handshake happens on first use.
    ///
    /// # Errors
    /// The cryptography of this build cannot do TLS 1.3.
    pub fn new(socket: TcpStream, timeout: Duration) -> Result<UnverifiedTls, TlsError> {
        let socket = DeadlineSocket { socket, until: Clock::system().monotonic() + timeout };
        // Servers do not look at the name that a client expects.
        let name = ServerName::IpAddress(Ipv4Addr::LOCALHOST.into());
        Ok(UnverifiedTls(StreamOwned::new(ClientConnection::new(setup::unverified_client()?, name)?, socket)))
    }

    /// The decrypted stream.
    pub fn stream(&mut self) -> impl Read + Write {
        &mut self.0
    }

    /// Pin of the CA that has issued the server's certificate; `None` before the handshake.
    pub fn pin(&self) -> Option<Pin> {
        match self.0.conn.peer_certificates()? {
            [own, .., ca] if is_issued_by(own, ca) => Pin::of_certificate(ca),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::thread;

    use super::*;

    #[test]
    fn deadline_ends_an_endless_stream() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let sender = thread::spawn(move || {
            let (mut socket, _) = listener.accept().unwrap();
            while socket.write_all(b"and then ").is_ok() {}
        });
        let until = Clock::system().monotonic() + Duration::from_millis(100);
        let mut socket = DeadlineSocket { socket: TcpStream::connect(address).unwrap(), until };
        let mut bytes = [0; 64];
        while socket.read(&mut bytes).is_ok() {}
        assert!(Clock::system().monotonic() >= until);
        drop(socket);
        sender.join().unwrap();
    }
}
