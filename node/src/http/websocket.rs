//! `/ws`: the byte stream of a v2 client, in binary WebSocket messages.
//!
//! A task relays the bytes between the WebSocket and a [`Tunnel`], and knows nothing of their content. The poll thread
//! serves the tunnel like a TCP connection, so connection limits, timeouts and backpressure exist only there.

use std::future::poll_fn;
use std::io;
use std::mem::MaybeUninit;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{FutureExt as _, SinkExt as _, StreamExt as _};
use http::StatusCode;
use http::header::{SEC_WEBSOCKET_VERSION, UPGRADE};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use node_base::limits::REFUSED_BACKOFF;
use node_base::task;
use tokio::io::{AsyncRead, AsyncWriteExt as _, DuplexStream, Join, ReadBuf, ReadHalf, WriteHalf};
use tokio::sync::{oneshot, watch};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::error::ProtocolError;
use tokio_tungstenite::tungstenite::handshake::server::create_response_with_body;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};
use wire::limits::WEBSOCKET_MESSAGE_BYTES_MAX;

use super::client::Client;
use crate::connection::bridge::{Replies, Tunnel};
use crate::connection::slot_pool::HeldSlots;

/// Initial size of a WebSocket's read buffer, enough for most requests. The library's default is 128 KiB.
const READ_BUFFER_BYTES: usize = 1 << 10;

/// Bytes that may wait in a WebSocket's write buffer: one message, and some pongs that the client has not read.
const WRITE_BUFFER_BYTES_MAX: usize = WEBSOCKET_MESSAGE_BYTES_MAX + (1 << 10);

type WebSocket = WebSocketStream<Join<Yielding<ReadHalf<TokioIo<Upgraded>>>, WriteHalf<TokioIo<Upgraded>>>>;

/// Reader that lets other tasks run between two reads. The library consumes empty fragments without returning, so a
/// flood of them would otherwise hold the thread.
struct Yielding<R> {
    reader: R,
    has_read: bool,
}

impl<R: AsyncRead + Unpin> AsyncRead for Yielding<R> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if std::mem::take(&mut self.has_read) {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let polled = Pin::new(&mut self.reader).poll_read(cx, buffer);
        self.has_read = polled.is_ready();
        polled
    }
}

/// Serves `/ws`. Each WebSocket subscribes to `stop`, and ends when a value is sent.
pub(super) fn routes(transport: Replies, stop: watch::Sender<()>) -> Router {
    Router::new().route("/ws", get(upgrade)).with_state((transport, stop))
}

/// Answers the opening handshake (RFC 6455, 4.2), and starts the relay.
async fn upgrade(
    State((transport, stop)): State<(Replies, watch::Sender<()>)>,
    Extension(client): Extension<Client>,
    Extension(slots): Extension<Arc<HeldSlots>>,
    mut request: Request,
) -> Response {
    let response = match create_response_with_body(&request, Body::empty) {
        Ok(response) => response,
        Err(error) => return reject(&error),
    };
    let upgraded = hyper::upgrade::on(&mut request);
    let mut stopped = stop.subscribe();
    task::spawn(async move {
        let Ok(upgraded) = upgraded.await else { return };
        let config = WebSocketConfig::default()
            .read_buffer_size(READ_BUFFER_BYTES)
            .write_buffer_size(0)
            .max_write_buffer_size(WRITE_BUFFER_BYTES_MAX)
            .max_frame_size(Some(WEBSOCKET_MESSAGE_BYTES_MAX))
            .max_message_size(Some(WEBSOCKET_MESSAGE_BYTES_MAX));
        let (reader, writer) = tokio::io::split(TokioIo::new(upgraded));
        let stream = tokio::io::join(Yielding { reader, has_read: false }, writer);
        let socket = WebSocket::from_raw_socket(stream, Role::Server, Some(config)).await;
        let (ours, pipe) = tokio::io::duplex(WEBSOCKET_MESSAGE_BYTES_MAX);
        let (open, closed) = oneshot::channel();
        transport.open_tunnel(Tunnel { pipe, open, peer: client.address, secure: client.secure, slots });
        let mut relay = pin!(relay(socket, ours));
        tokio::select! {
            biased;
            () = &mut relay => return,
            _ = closed => {}
            _ = stopped.changed() => {}
        }
        // The tunnel's last bytes are sent if that is possible without waiting.
        relay.now_or_never();
    });
    response
}

fn reject(error: &Error) -> Response {
    let text = format!("This is not a WebSocket handshake: {error}.");
    match error {
        Error::Protocol(
            ProtocolError::MissingConnectionUpgradeHeader
            | ProtocolError::MissingUpgradeWebSocketHeader
            | ProtocolError::MissingSecWebSocketVersionHeader,
        ) => (StatusCode::UPGRADE_REQUIRED, [(UPGRADE, "websocket"), (SEC_WEBSOCKET_VERSION, "13")], text)
            .into_response(),
        _ => (StatusCode::BAD_REQUEST, text).into_response(),
    }
}

/// Copies bytes in both directions until the client's input ends. The directions are independent, because the poll
/// thread stops reading from a client while replies wait for it.
async fn relay(socket: WebSocket, pipe: DuplexStream) {
    let (mut to_client, from_client) = socket.split();
    let (from_pipe, to_pipe) = tokio::io::split(pipe);
    let code = tokio::select! {
        biased;
        // After an orderly end, `receive` waits for the client's close frame.
        Err(_) = send(from_pipe, &mut to_client) => None,
        code = receive(from_client, to_pipe) => code,
    };
    // The connection ends in any case, so a client that does not read is not waited for.
    if let Some(code) = code {
        let _ = to_client.send(close(code)).now_or_never();
    }
}

/// Passes the client's bytes to the pipe. Returns the close code if the client has broken a rule.
async fn receive(mut client: SplitStream<WebSocket>, mut pipe: WriteHalf<DuplexStream>) -> Option<CloseCode> {
    loop {
        match client.next().await? {
            Ok(Message::Binary(bytes)) if !bytes.is_empty() => pipe.write_all(&bytes).await.ok()?,
            Ok(Message::Text(_)) | Err(Error::Utf8(_)) => return Some(CloseCode::Unsupported),
            // The library answers it in the next read, and then ends the stream.
            Ok(Message::Close(_)) => {}
            // These never reach the poll thread and its rate limits.
            Ok(Message::Binary(_) | Message::Ping(_) | Message::Pong(_) | Message::Frame(_)) => {
                tokio::time::sleep(REFUSED_BACKOFF).await;
            }
            Err(Error::Capacity(_)) => return Some(CloseCode::Size),
            Err(Error::Protocol(_)) => return Some(CloseCode::Protocol),
            Err(_) => return None,
        }
    }
}

/// Passes the pipe's bytes to the client, and a close frame after the last.
async fn send(mut pipe: ReadHalf<DuplexStream>, client: &mut SplitSink<WebSocket, Message>) -> Result<(), Error> {
    loop {
        let bytes = read_message(&mut pipe).await?;
        if bytes.is_empty() {
            return client.send(close(CloseCode::Normal)).await;
        }
        client.send(Message::Binary(bytes)).await?;
    }
}

/// Reads the bytes for one message, or none at the end. Unlike `read`, it holds no buffer while it waits.
async fn read_message(pipe: &mut ReadHalf<DuplexStream>) -> io::Result<Bytes> {
    poll_fn(|cx| {
        let mut buffer = [MaybeUninit::uninit(); WEBSOCKET_MESSAGE_BYTES_MAX];
        let mut buffer = ReadBuf::uninit(&mut buffer);
        ready!(Pin::new(&mut *pipe).poll_read(cx, &mut buffer))?;
        Poll::Ready(Ok(Bytes::copy_from_slice(buffer.filled())))
    })
    .await
}

fn close(code: CloseCode) -> Message {
    Message::Close(Some(CloseFrame { code, reason: "".into() }))
}
