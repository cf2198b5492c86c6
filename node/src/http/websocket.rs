//! `/ws`: the byte stream of a v2 client, in binary WebSocket messages.
//!
//! Only the opening handshake is answered here. The socket then returns to the poll thread with its TLS session, so
//! connection limits, timeouts and backpressure exist only there (ADR 75).

use std::io;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use http::StatusCode;
use http::header::{SEC_WEBSOCKET_VERSION, UPGRADE};
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use node_base::task;
use tungstenite::Error;
use tungstenite::error::ProtocolError;
use tungstenite::handshake::server::create_response_with_body;

use super::client::Client;
use crate::connection::bridge::{Replies, Upgraded};
use crate::connection::replayed::{Stream, StreamParts};
use crate::connection::slot_pool::HeldSlots;

/// Serves `/ws`, and hands each WebSocket to the `transport`.
pub(super) fn routes(transport: Replies) -> Router {
    Router::new().route("/ws", get(upgrade)).with_state(transport)
}

/// Answers the opening handshake (RFC 6455, 4.2).
async fn upgrade(
    State(transport): State<Replies>,
    Extension(client): Extension<Client>,
    Extension(slots): Extension<Arc<HeldSlots>>,
    mut request: Request,
) -> Response {
    let response = match create_response_with_body(&request, Body::empty) {
        Ok(response) => response,
        Err(error) => return reject(&error),
    };
    let on_upgrade = hyper::upgrade::on(&mut request);
    task::spawn(async move {
        match take_connection(on_upgrade, client, slots).await {
            Ok(websocket) => transport.hand_back(websocket),
            Err(error) => tracing::debug!(peer = %client.address, %error, "the upgrade to a WebSocket failed"),
        }
    });
    response
}

/// Waits until hyper has sent the response, and takes the connection from it.
async fn take_connection(on_upgrade: OnUpgrade, client: Client, slots: Arc<HeldSlots>) -> io::Result<Upgraded> {
    let upgraded = on_upgrade.await.map_err(io::Error::other)?;
    let parts = upgraded.downcast::<TokioIo<Box<dyn Stream>>>().expect("the server gives hyper this type");
    let StreamParts { socket, tls, unread } = parts.io.into_inner().into_parts();
    Ok(Upgraded {
        socket: socket.into_std()?,
        tls,
        read: [&parts.read_buf[..], &unread].concat(),
        peer: client.address,
        secure: client.secure,
        slots,
    })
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
