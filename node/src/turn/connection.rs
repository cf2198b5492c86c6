//! A connection to a relay over UDP, TCP or TLS, which exchanges one STUN request for its response at a time.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};
use tokio::time::timeout;
use tokio_rustls::client::TlsStream;

use super::stun::{self, HEADER_BYTES, Request, Response};

/// Time after which a request over UDP is sent again (RFC 8489, section 6.2.1).
const RETRANSMISSION_INTERVAL: Duration = Duration::from_millis(500);

/// Largest datagram that is received whole. A response has about 100 bytes.
const DATAGRAM_BYTES_MAX: usize = 2048;

/// An open connection. Its methods have no timeouts, so the caller must set one.
pub(super) enum Connection {
    Udp(UdpSocket),
    Tcp(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl Connection {
    pub(super) async fn udp(relay: SocketAddr) -> io::Result<Connection> {
        let any_address: IpAddr =
            if relay.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
        let socket = UdpSocket::bind((any_address, 0)).await?;
        socket.connect(relay).await?;
        Ok(Connection::Udp(socket))
    }

    /// This machine's address on the route to the relay.
    pub(super) fn local_address(&self) -> io::Result<IpAddr> {
        let address = match self {
            Connection::Udp(socket) => socket.local_addr()?,
            Connection::Tcp(stream) => stream.local_addr()?,
            Connection::Tls(stream) => stream.get_ref().0.local_addr()?,
        };
        Ok(address.ip())
    }

    /// Sends a request and waits for its response. Returns `None` if a stream carries anything else.
    pub(super) async fn exchange(&mut self, request: &Request) -> io::Result<Option<Response>> {
        match self {
            Connection::Udp(socket) => exchange_datagrams(socket, request).await.map(Some),
            Connection::Tcp(stream) => exchange_on_stream(stream, request).await,
            Connection::Tls(stream) => exchange_on_stream(stream, request).await,
        }
    }
}

async fn exchange_datagrams(socket: &UdpSocket, request: &Request) -> io::Result<Response> {
    loop {
        socket.send(request.bytes()).await?;
        if let Ok(received) = timeout(RETRANSMISSION_INTERVAL, receive_datagram(socket, request)).await {
            return received;
        }
    }
}

/// Waits for the response to `request`. Other datagrams are skipped, since they may answer an earlier retransmission.
async fn receive_datagram(socket: &UdpSocket, request: &Request) -> io::Result<Response> {
    let mut datagram = vec![0; DATAGRAM_BYTES_MAX];
    loop {
        let length = socket.recv(&mut datagram).await?;
        if let Some(response) = Response::decode(&datagram[..length], request) {
            return Ok(response);
        }
    }
}

async fn exchange_on_stream(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    request: &Request,
) -> io::Result<Option<Response>> {
    stream.write_all(request.bytes()).await?;
    stream.flush().await?;

    let mut header = [0; HEADER_BYTES];
    stream.read_exact(&mut header).await?;
    let Some(body_bytes) = stun::body_bytes(&header) else { return Ok(None) };
    let mut body = vec![0; body_bytes];
    stream.read_exact(&mut body).await?;
    Ok(Response::decode(&[&header[..], &body].concat(), request))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::turn::stun::Method;

    #[tokio::test]
    async fn lost_request_is_repeated_and_foreign_datagrams_are_skipped() {
        let relay = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let mut connection = Connection::udp(relay.local_addr().unwrap()).await.unwrap();
        let answer_the_second_attempt = async {
            let mut message = [0; HEADER_BYTES];
            relay.recv(&mut message).await.unwrap();
            let (_, client) = relay.recv_from(&mut message).await.unwrap();
            relay.send_to(b"noise", client).await.unwrap();
            // This bit turns a request into a success response.
            message[0] |= 1;
            relay.send_to(&message, client).await.unwrap();
        };

        let request = Request::new(Method::REFRESH, [7; 12]);
        let (response, ()) = tokio::join!(connection.exchange(&request), answer_the_second_attempt);
        assert_eq!(response.unwrap().unwrap().error, None);
    }

    #[tokio::test]
    async fn web_server_is_no_relay() {
        let (mut client, mut server) = tokio::io::duplex(1024);
        server.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await.unwrap();
        let response = exchange_on_stream(&mut client, &Request::new(Method::ALLOCATE, [7; 12])).await;
        assert!(response.unwrap().is_none());
    }
}
