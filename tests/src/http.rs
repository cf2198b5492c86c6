//! Blocking HTTP and WebSocket clients, with or without TLS. `tests/web/` has the tests with real browsers.

use std::io::{self, Cursor, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use rustls::{ClientConnection, StreamOwned};
use tungstenite::protocol::{Role, WebSocketConfig};
use tungstenite::{Bytes, Message};
use wire::codec::Codec;
use wire::limits::WEBSOCKET_MESSAGE_BYTES_MAX;
use wire::v2::request::Hello;

use crate::impostor::{Verifier, trusting};
use crate::v2_client::Client;
use crate::{WAIT_TIMEOUT, origin};

/// Arguments that give a loopback cluster a web certificate.
pub const WEB_CA: [&str; 4] = ["--web-name", "chat.test", "--web-network", "127.0.0.0/8"];

/// Headers that ask for a WebSocket. The key is the example of RFC 6455.
pub const UPGRADE: [&str; 4] = [
    "Connection: Upgrade",
    "Upgrade: websocket",
    "Sec-WebSocket-Version: 13",
    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
];

/// A connection with TLS.
pub type Tls = StreamOwned<ClientConnection, TcpStream>;

/// Connects from an address, with timeouts for reading and writing.
///
/// # Errors
/// When the node does not accept the connection.
pub fn dial(from: Ipv4Addr, to: SocketAddr) -> io::Result<TcpStream> {
    let socket = origin::dial(from, to)?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(WAIT_TIMEOUT))?;
    socket.set_write_timeout(Some(WAIT_TIMEOUT))?;
    Ok(socket)
}

/// Makes a TLS handshake that asks for the server `name` and offers `protocols`. Any certificate is accepted.
///
/// # Errors
/// When the handshake fails.
pub fn tls(mut socket: TcpStream, name: &str, protocols: &[&str]) -> Result<Tls> {
    let mut config = trusting(Verifier { pin: String::new(), accepts: |_, _, _, _| Ok(()) }).with_no_client_auth();
    config.alpn_protocols = protocols.iter().map(|protocol| protocol.as_bytes().to_vec()).collect();
    let mut session = ClientConnection::new(Arc::new(config), name.to_owned().try_into()?)?;
    session.complete_io(&mut socket)?;
    Ok(StreamOwned::new(session, socket))
}

/// Makes the TLS handshake of a browser, with a node that has [`WEB_CA`].
///
/// # Errors
/// When the handshake fails.
pub fn https(socket: TcpStream) -> Result<Tls> {
    tls(socket, "chat.test", &["h2", "http/1.1"])
}

/// Builds a GET request with these header lines. Its `Host` is 127.0.0.1, unless they include one.
pub fn request(path: &str, headers: &[&str]) -> String {
    let host = if headers.iter().any(|line| line.starts_with("Host:")) { "" } else { "Host: 127.0.0.1\r\n" };
    let headers: String = headers.iter().map(|line| format!("{line}\r\n")).collect();
    format!("GET {path} HTTP/1.1\r\n{host}{headers}\r\n")
}

/// An HTTP response.
#[derive(Debug)]
pub struct Response {
    /// Status code.
    pub status: u16,
    /// Status line and headers.
    pub head: String,
    /// As many bytes as `Content-Length` has announced.
    pub body: Vec<u8>,
}

impl Response {
    /// Sends a request, and reads its response and nothing beyond.
    ///
    /// # Errors
    /// When the connection fails, or the answer is not HTTP.
    pub fn to(request: &str, stream: &mut (impl Read + Write)) -> Result<Response> {
        stream.write_all(request.as_bytes())?;
        Response::to_sent(stream)
    }

    /// Reads the response to a request that was already sent.
    ///
    /// # Errors
    /// As for [`Response::to`].
    pub fn to_sent(stream: &mut impl Read) -> Result<Response> {
        let (mut head, mut byte) = (String::new(), [0]);
        while !head.ends_with("\r\n\r\n") {
            stream.read_exact(&mut byte).with_context(|| format!("the response ends after {head:?}"))?;
            head.push(byte[0].into());
        }
        let status = head.split(' ').nth(1).context("no status")?.parse()?;
        let mut response = Response { status, head, body: Vec::new() };
        response.body = vec![0; response.header("content-length").unwrap_or("0").parse()?];
        stream.read_exact(&mut response.body)?;
        Ok(response)
    }

    /// Value of a header, whose name is in lower case.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }
}

/// The byte stream of a WebSocket to `/ws`.
pub struct WebSocket<S> {
    /// The messages that carry it.
    pub messages: tungstenite::WebSocket<S>,
    unread: Cursor<Bytes>,
}

impl<S: Read + Write> WebSocket<S> {
    /// Upgrades a connection, with further header lines.
    ///
    /// # Errors
    /// When the connection fails, or the node rejects the request.
    pub fn open(mut stream: S, headers: &[&str]) -> Result<Self> {
        let response = Response::to(&request("/ws", &[&UPGRADE, headers].concat()), &mut stream)?;
        ensure!(response.status == 101, "the upgrade got status {}", response.status);
        let config = WebSocketConfig::default().read_buffer_size(WEBSOCKET_MESSAGE_BYTES_MAX);
        let config = config.max_message_size(Some(WEBSOCKET_MESSAGE_BYTES_MAX));
        let messages = tungstenite::WebSocket::from_raw_socket(stream, Role::Client, Some(config));
        Ok(WebSocket { messages, unread: Cursor::default() })
    }

    /// Exchanges the greeting of SAMIRA/2.
    ///
    /// # Errors
    /// When the connection fails, or the node answers something else.
    pub fn greet(self) -> Result<Client<Self>> {
        Client::over(self, Codec::Samira2, Hello::default())
    }

    /// Skips messages until the close frame, and returns its code.
    ///
    /// # Errors
    /// When the connection ends without one.
    pub fn wait_close(&mut self) -> Result<u16> {
        loop {
            match self.messages.read()? {
                Message::Close(Some(frame)) => return Ok(frame.code.into()),
                Message::Close(None) => bail!("the close frame has no code"),
                _ => {}
            }
        }
    }
}

impl<S: Read + Write> Read for WebSocket<S> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        while self.unread.position() == self.unread.get_ref().len() as u64 {
            match self.messages.read().map_err(into_io)? {
                Message::Binary(message) => self.unread = Cursor::new(message),
                Message::Close(_) => return Ok(0),
                _ => {}
            }
        }
        self.unread.read(bytes)
    }
}

impl<S: Read + Write> Write for WebSocket<S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = bytes.len().min(WEBSOCKET_MESSAGE_BYTES_MAX);
        self.messages.send(Message::binary(bytes[..count].to_vec())).map_err(into_io)?;
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn into_io(error: tungstenite::Error) -> io::Error {
    match error {
        tungstenite::Error::Io(error) => error,
        other => io::Error::other(other),
    }
}
