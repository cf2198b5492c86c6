//! One blocking HTTP/1.1 request for the bytes of a file, on a connection of its own (docs/wire.md, section 27).
//!
//! Only nodes answer, and they always send `Content-Length`. A full HTTP client would bring its own TLS setup, which
//! cannot verify a pin.

use std::io::{self, BufRead as _, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs as _};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use client_core::dial::{ATTEMPT_DELAY_MS, interleaved};
use client_core::files::{Location, Put};
use rustls::StreamOwned;

use super::tls;

/// Timeout of connecting, and of each read and write. The caller then asks for a new location, perhaps on another node.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Bytes of a status line with its headers.
const HEAD_BYTES_MAX: u64 = 8 << 10;

/// Bytes that are read or written at a time.
pub(crate) const BUFFER_BYTES: usize = 64 << 10;

pub(crate) trait Stream: Read + Write + Send {}

impl<T: Read + Write + Send> Stream for T {}

/// A request whose head was sent. Its body is written to `stream`.
pub(crate) struct Request {
    pub(crate) stream: Box<dyn Stream>,
}

impl Request {
    /// Begins an upload.
    pub(crate) fn put(Put { offset, end, to, .. }: &Put) -> io::Result<Request> {
        Request::begin(to, &format!("PUT {}&offset={offset}", to.url), &format!("Content-Length: {}", end - offset))
    }

    /// Asks for the bytes from `offset` to the end.
    pub(crate) fn get(from: &Location, offset: u64) -> io::Result<Request> {
        Request::begin(from, &format!("GET {}", from.url), &format!("Range: bytes={offset}-"))
    }

    fn begin(location: &Location, line: &str, header: &str) -> io::Result<Request> {
        let socket = connect(location.address.to_socket_addrs()?.collect())?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(TIMEOUT))?;
        socket.set_write_timeout(Some(TIMEOUT))?;
        // A node accepts any IP address as its host, but only some names.
        let host = socket.peer_addr()?;
        let host = SocketAddr::new(host.ip(), host.port());
        let mut stream: Box<dyn Stream> = match location.pin {
            Some(pin) => {
                let (session, _) =
                    tls::connect_for(b"http/1.1", pin, Some(&location.cluster)).map_err(io::Error::other)?;
                Box::new(StreamOwned::new(session, socket))
            }
            None => Box::new(socket),
        };
        stream.write_all(
            format!("{line} HTTP/1.1\r\nHost: {host}\r\n{header}\r\nConnection: close\r\n\r\n").as_bytes(),
        )?;
        Ok(Request { stream })
    }

    /// Reads the head of the response, and returns its status and its body.
    pub(crate) fn response(mut self) -> io::Result<(u16, impl Read)> {
        self.stream.flush()?;
        let mut reader = BufReader::new(self.stream).take(HEAD_BYTES_MAX);
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            if reader.read_until(b'\n', &mut head)? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        let mut headers = [httparse::EMPTY_HEADER; 32];
        let mut response = httparse::Response::new(&mut headers);
        response.parse(&head).map_err(io::Error::other)?;
        let length = response.headers.iter().find(|header| header.name.eq_ignore_ascii_case("content-length"));
        reader.set_limit(length.and_then(|header| str::from_utf8(header.value).ok()?.parse().ok()).unwrap_or(0));
        Ok((response.code.unwrap_or(0), reader))
    }
}

/// Connects to whichever address answers first (Happy Eyeballs, RFC 8305).
fn connect(addresses: Vec<SocketAddr>) -> io::Result<TcpStream> {
    if let [only] = &addresses[..] {
        return TcpStream::connect_timeout(only, TIMEOUT);
    }
    let (ended, outcomes) = mpsc::channel();
    let mut outcome = Err(io::ErrorKind::NotFound.into());
    for address in interleaved(addresses, SocketAddr::is_ipv6) {
        let ended = ended.clone();
        thread::Builder::new().spawn(move || ended.send(TcpStream::connect_timeout(&address, TIMEOUT)))?;
        outcome = outcomes.recv_timeout(Duration::from_millis(ATTEMPT_DELAY_MS)).unwrap_or(outcome);
        if outcome.is_ok() {
            break;
        }
    }
    drop(ended);
    while outcome.is_err()
        && let Ok(next) = outcomes.recv()
    {
        outcome = next;
    }
    outcome
}
