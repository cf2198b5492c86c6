//! The layers between a connection's socket and its frames: TLS, and inside it WebSocket framing. Each is optional.

use super::tls::Tls;
use super::websocket::WebSocket;

#[derive(Debug, Default)]
pub(super) struct Layers {
    pub(super) tls: Option<Box<dyn Tls>>,
    pub(super) websocket: Option<Box<WebSocket>>,
}

impl Layers {
    /// Whether frames go to the socket as they are.
    pub(super) fn is_empty(&self) -> bool {
        self.tls.is_none() && self.websocket.is_none()
    }

    /// Length of the partial TLS record, see [`Tls::pending_len`].
    pub(super) fn pending_len(&self) -> usize {
        self.tls.as_ref().map_or(0, |tls| tls.pending_len())
    }

    /// Converts frames to the bytes for the socket. Returns nothing once TLS has ended.
    pub(super) fn encode(&mut self, frames: &[u8]) -> Vec<u8> {
        match (&self.websocket, &mut self.tls) {
            (Some(_), _) => self.encrypt(WebSocket::encode(frames)),
            (None, Some(tls)) => tls.encrypt(frames),
            (None, None) => frames.to_vec(),
        }
    }

    /// Passes bytes through TLS only, if the connection has it.
    pub(super) fn encrypt(&mut self, plain: Vec<u8>) -> Vec<u8> {
        match &mut self.tls {
            Some(tls) => tls.encrypt(&plain),
            None => plain,
        }
    }

    /// Returns the bytes that end each layer in an orderly way, and nothing if it is called again. They show the client that
    /// no attacker has cut the connection.
    pub(super) fn close(&mut self) -> Vec<u8> {
        let close_frame = self.websocket.as_mut().map(|websocket| websocket.close());
        let mut bytes = close_frame.map(|frame| self.encrypt(frame)).unwrap_or_default();
        if let Some(tls) = &mut self.tls {
            bytes.extend(tls.close());
        }
        bytes
    }
}
