//! One blocking HTTP/1.1 request for the bytes of a file, on a connection of its own (docs/wire.md, section 27).
//!
//! Only nodes answer, and they send `Content-Length`, or chunks for a backup. A full HTTP client would bring its own TLS
//! setup, which cannot verify a pin.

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

    /// Asks for something that has no ranges.
    pub(crate) fn get_whole(from: &Location) -> io::Result<Request> {
        Request::begin(from, &format!("GET {}", from.url), "Accept-Encoding: identity")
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

    /// Ends the request, and returns the stream from which its [`Response`] can be read.
    pub(crate) fn finish(mut self) -> io::Result<Box<dyn Stream>> {
        self.stream.flush()?;
        Ok(self.stream)
    }

    /// Ends the request, and reads the head of the response.
    pub(crate) fn response(self) -> io::Result<Response<Box<dyn Stream>>> {
        Response::read(self.finish()?)
    }
}

/// A response whose head was read.
pub(crate) struct Response<R> {
    pub(crate) status: u16,
    pub(crate) is_plain_text: bool,
    pub(crate) body: Body<R>,
}

impl<R: Read> Response<R> {
    pub(crate) fn read(stream: R) -> io::Result<Self> {
        let mut reader = BufReader::new(stream).take(HEAD_BYTES_MAX);
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            if reader.read_until(b'\n', &mut head)? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        let mut headers = [httparse::EMPTY_HEADER; 32];
        let mut response = httparse::Response::new(&mut headers);
        response.parse(&head).map_err(io::Error::other)?;
        let header = |name: &str| {
            let found = response.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name));
            found.and_then(|header| str::from_utf8(header.value).ok()).unwrap_or_default()
        };
        let is_chunked = header("transfer-encoding").eq_ignore_ascii_case("chunked");
        let body = Body {
            reader: reader.into_inner(),
            bytes_left: if is_chunked { 0 } else { header("content-length").parse().unwrap_or(0) },
            next: if is_chunked { Next::FirstChunk } else { Next::End },
        };
        let is_plain_text = header("content-type").starts_with("text/plain");
        Ok(Response { status: response.code.unwrap_or(0), is_plain_text, body })
    }
}

/// The body of a response, with a `Content-Length` or in chunks (RFC 9112, section 7.1). Reading fails if the connection
/// ends before the body does.
pub(crate) struct Body<R> {
    reader: BufReader<R>,
    /// Bytes that remain of the current chunk, or of a body without chunks.
    bytes_left: u64,
    next: Next,
}

/// What follows the bytes that remain.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    FirstChunk,
    LaterChunk,
    End,
}

impl<R: Read> Body<R> {
    /// Reads the size of the next chunk. The last one is empty, and its trailers are ignored.
    fn begin_chunk(&mut self) -> io::Result<()> {
        let malformed = || io::Error::new(io::ErrorKind::InvalidData, "malformed chunk in the response");
        if self.next == Next::LaterChunk && self.read_line()? != b"\r\n" {
            return Err(malformed());
        }
        let line = self.read_line()?;
        // httparse takes a line without digits for the size 0, which would end the body early.
        let has_digit = line.first().is_some_and(u8::is_ascii_hexdigit);
        match httparse::parse_chunk_size(&line) {
            Ok(httparse::Status::Complete((_, size))) if has_digit => self.bytes_left = size,
            Ok(_) | Err(_) => return Err(malformed()),
        }
        self.next = if self.bytes_left == 0 { Next::End } else { Next::LaterChunk };
        Ok(())
    }

    fn read_line(&mut self) -> io::Result<Vec<u8>> {
        let mut line = Vec::new();
        self.reader.by_ref().take(HEAD_BYTES_MAX).read_until(b'\n', &mut line)?;
        if line.ends_with(b"\n") { Ok(line) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
    }
}

impl<R: Read> Read for Body<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.bytes_left == 0 && self.next != Next::End {
            self.begin_chunk()?;
        }
        if self.bytes_left == 0 || buffer.is_empty() {
            return Ok(0);
        }
        let count = self.reader.by_ref().take(self.bytes_left).read(buffer)?;
        self.bytes_left -= count as u64;
        if count == 0 { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(count) }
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
