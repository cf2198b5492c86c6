//! The public status that a server gives every client before login. `node status --connect` shows it.

use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};

use node_base::env::Clock;
use node_base::host::{is_host_port, valid_name};
use node_base::limits::REMOTE_TIMEOUT;
use node_consensus::trust::chains::TlsError;
use node_consensus::trust::unverified::UnverifiedTls;
use serde::{Deserialize, Serialize};
use wire::limits::PROTOCOL_VERSION;
use wire::v2::Code;
use wire::v2::event::Bye;
use wire::v2::item::Node;
use wire::v2::reply::Welcome;
use wire::v2::request::Hello;

/// Bytes of a remote status reply. The list of servers takes some kilobytes.
const REMOTE_BYTES_MAX: usize = 256 << 10;

/// Public status of a server and its cluster. Only the pin is authenticated: the server at the address has a
/// certificate from that CA.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublicStatus {
    /// Name of the server.
    pub name: String,
    /// Id of its cluster.
    pub cluster_id: String,
    /// Pin of the CA that issued the server's certificate.
    pub pin: String,
    /// All servers of the cluster.
    pub members: Vec<PublicMember>,
    /// Milliseconds by which the cluster time is ahead of this machine's, give or take the time of the answer.
    pub clock_ahead_ms: i64,
}

/// A server in the list that clients get.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublicMember {
    /// Name of the server.
    pub name: String,
    /// Its address, `HOST:PORT`.
    pub address: String,
    /// Whether it leads.
    pub leader: bool,
}

impl PublicStatus {
    /// Whether the server knows a leader, without which nothing can be written.
    pub fn has_leader(&self) -> bool {
        self.members.iter().any(|member| member.leader)
    }
}

/// Reasons why a server did not give its public facts.
#[derive(Debug, thiserror::Error)]
pub enum RemoteError {
    /// The address cannot be resolved or reached.
    #[error("{address} cannot be reached over TCP: {reason}")]
    Unreached {
        /// Address that was given.
        address: String,
        /// Error of the system, as text: the advice for errors of files does not fit here.
        reason: String,
        /// Whether the machine answers, and says that nothing listens at the port.
        is_closed: bool,
    },
    /// The server has no free slot.
    #[error("{0} has reached its connection limit. Raise max-clients there")]
    Busy(String),
    /// The peer is not a Samira server, or the connection broke.
    #[error("no Samira server answers at {address}: {reason}")]
    Unknown {
        /// Address that was given.
        address: String,
        /// Error of the connection, as text.
        reason: String,
    },
    /// The cryptography of this build does not work.
    #[error(transparent)]
    Tls(#[from] TlsError),
}

/// Asks the server at `HOST:PORT`, over TLS and without a pin.
///
/// # Errors
/// [`RemoteError`] if no server answers within [`REMOTE_TIMEOUT`].
pub fn ask(address: &str) -> Result<PublicStatus, RemoteError> {
    let unreached = |error: io::Error| RemoteError::Unreached {
        address: address.to_owned(),
        is_closed: error.kind() == io::ErrorKind::ConnectionRefused,
        reason: match error.kind() {
            io::ErrorKind::InvalidInput => "expected HOST:PORT".to_owned(),
            _ => error.to_string(),
        },
    };
    let mut socket = Err(io::Error::new(io::ErrorKind::NotFound, "the name has no address"));
    for resolved in address.to_socket_addrs().map_err(unreached)? {
        socket = socket.or_else(|_| TcpStream::connect_timeout(&resolved, REMOTE_TIMEOUT));
    }
    let socket = socket.map_err(unreached)?;
    let unknown = |error: io::Error| RemoteError::Unknown { address: address.to_owned(), reason: error.to_string() };
    let mut tls = UnverifiedTls::new(socket, REMOTE_TIMEOUT)?;
    let status = greet(tls.stream()).map_err(|error| match error.kind() {
        io::ErrorKind::ResourceBusy => RemoteError::Busy(address.to_owned()),
        _ => unknown(error),
    })?;
    let pin = tls.pin().ok_or_else(|| unknown(io::Error::other("its certificate comes without a CA")))?;
    Ok(PublicStatus { pin: pin.to_string(), ..status })
}

/// The answers to a hello. With [`wire::v2::FromNode`], the server would have a decoder for every reply.
#[derive(Deserialize)]
struct Greeting<'a> {
    #[serde(borrow)]
    welcome: Option<Welcome<'a>>,
    bye: Option<Bye<'a>>,
}

/// Greets the server in JSON/2, and reads its welcome. The pin is left empty.
fn greet(mut stream: impl Read + Write) -> io::Result<PublicStatus> {
    let foreign = || io::Error::new(io::ErrorKind::InvalidData, "unexpected reply to hello");
    let clock = Clock::system();
    let hello = Hello { samira: PROTOCOL_VERSION, client: "node status", ..Default::default() };
    stream.write_all(format!("{{\"id\":1,\"hello\":{}}}\n", serde_json::to_string(&hello)?).as_bytes())?;
    let mut answer = Vec::new();
    let mut piece = [0; 4096];
    while !answer.contains(&b'\n') {
        let read = stream.read(&mut piece)?;
        answer.extend_from_slice(&piece[..read]);
        if read == 0 || answer.len() > REMOTE_BYTES_MAX {
            return Err(foreign());
        }
    }
    let end = answer.iter().position(|&byte| byte == b'\n').unwrap_or(answer.len());
    let welcome = match wire::json::from_slice(&mut answer[..end]) {
        Ok(Greeting { welcome: Some(welcome), .. }) => welcome,
        Ok(Greeting { bye: Some(Bye { code: Code::Busy, .. }), .. }) => return Err(io::ErrorKind::ResourceBusy.into()),
        _ => return Err(foreign()),
    };
    let plausible = |node: &Node<'_>| valid_name(node.name) && is_host_port(node.address);
    if !valid_name(welcome.node) || welcome.cluster.len() > 64 || !welcome.nodes.iter().all(plausible) {
        return Err(foreign());
    }
    let ahead = i128::from(welcome.time_ms) - i128::from(clock.unix_ms());
    let member = |&Node { name, address, leader }| PublicMember { name: name.into(), address: address.into(), leader };
    Ok(PublicStatus {
        name: welcome.node.to_owned(),
        cluster_id: welcome.cluster.to_owned(),
        pin: String::new(),
        members: welcome.nodes.iter().map(member).collect(),
        clock_ahead_ms: i64::try_from(ahead).unwrap_or(i64::MAX),
    })
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use wire::codec::Codec;
    use wire::v2::{FromNode, Reply};

    use super::*;

    /// A server with a fixed answer.
    struct Fixed(Cursor<Vec<u8>>);

    impl Read for Fixed {
        fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
            self.0.read(buf)
        }
    }

    impl Write for Fixed {
        fn write(&mut self, buf: &[u8]) -> io::Result<usize> {
            Ok(buf.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn rejects_invalid_server_names() {
        let welcomed_by = |name: &str| {
            let node = Node { name, address: "192.0.2.1:5555", leader: true };
            let welcome = Welcome { cluster: "1af1a00774d2dcab", node: name, nodes: vec![node], ..Welcome::default() };
            let mut answer = Vec::new();
            let reply = FromNode::Reply { re: 1, reply: Some(Reply::Welcome(welcome)) };
            Codec::Json2.encode_v2(&reply, &mut answer).unwrap();
            greet(Fixed(Cursor::new(answer)))
        };
        assert_eq!(welcomed_by("n1").unwrap().name, "n1");
        for name in ["", "n1\u{1b}[2J", "n1 (leader)"] {
            assert!(welcomed_by(name).is_err(), "{name:?}");
        }
    }

    #[test]
    fn rejects_replies_that_are_not_a_welcome() {
        let endless = vec![b'x'; 2 * REMOTE_BYTES_MAX];
        let answers =
            [b"".to_vec(), b"HTTP/1.1 400 Bad Request\r\n\r\n".to_vec(), b"{\"re\":1,\"done\":{}}\n".to_vec(), endless];
        for answer in answers {
            assert!(greet(Fixed(Cursor::new(answer))).is_err());
        }
    }
}
