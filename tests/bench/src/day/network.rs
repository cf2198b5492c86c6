//! What a browser does for the page: HTTPS requests and WebSockets. Each has a full TLS handshake, and no certificate is checked.

use std::net::Ipv4Addr;
use std::sync::{Arc, LazyLock};

use anyhow::Result;
use harness::http::{Response, request};
use harness::impostor::{Verifier, trusting};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpSocket, TcpStream};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::client::Resumption;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

/// The addresses of the users.
pub(super) const USERS_NETWORK: &str = "127.1.0.0/16";

pub(super) type WebSocket = WebSocketStream<TlsStream<TcpStream>>;

static TLS: LazyLock<TlsConnector> = LazyLock::new(|| {
    let mut config = trusting(Verifier { pin: String::new(), accepts: |_, _, _, _| Ok(()) }).with_no_client_auth();
    (config.alpn_protocols, config.resumption) = (vec![b"http/1.1".to_vec()], Resumption::disabled());
    Arc::new(config).into()
});

async fn connect(user: usize, port: u16) -> Result<TlsStream<TcpStream>> {
    let socket = TcpSocket::new_v4()?;
    socket.set_nodelay(true)?;
    socket.bind(([127, 1, (user / 250) as u8, (user % 250 + 1) as u8], 0).into())?;
    Ok(TLS.connect("chat.test".try_into()?, socket.connect((Ipv4Addr::LOCALHOST, port).into()).await?).await?)
}

pub(super) async fn websocket(user: usize, port: u16) -> Result<WebSocket> {
    let config = WebSocketConfig::default().read_buffer_size(1 << 10);
    Ok(client_async_with_config("wss://127.0.0.1/ws", connect(user, port).await?, Some(config)).await?.0)
}

/// Sends a GET request, or a PUT if there is a body.
pub(super) async fn https(user: usize, port: u16, path: &str, body: &[u8]) -> Result<Response> {
    let head = request(path, &["Connection: close", &format!("Content-Length: {}", body.len())]);
    let head = if body.is_empty() { head } else { head.replacen("GET", "PUT", 1) };
    let (mut stream, mut bytes) = (connect(user, port).await?, Vec::new());
    stream.write_all(&[head.as_bytes(), body].concat()).await?;
    stream.flush().await?;
    // The response has its length, so the way in which the connection ends makes no difference.
    _ = stream.read_to_end(&mut bytes).await;
    Response::to_sent(&mut &bytes[..])
}
