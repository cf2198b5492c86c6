//! WebSockets and probes. Every node is reached with the page's own scheme, because browsers block mixed content.

use std::rc::{Rc, Weak};

use client_core::dial::{FetchError, Id, PROBE_MS_MAX};
use client_core::link::Origin;
use gloo_events::EventListener;
use js_sys::Uint8Array;
use wasm_bindgen::{JsCast, JsValue};
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{AbortSignal, BinaryType, MessageEvent, RequestCache, RequestInit, Response, WebSocket};
use wire::limits::WEBSOCKET_MESSAGE_BYTES_MAX;

use crate::env;
use crate::inbox::{Inbox, Input};

/// Maximum number of bytes that are read from `/node.json`. The URLs of the largest cluster need a quarter of this.
const NODE_JSON_BYTES_MAX: u32 = 64 << 10;

/// Connection to a node. Dropping it closes it.
pub(crate) struct Socket {
    socket: WebSocket,
    _listeners: [EventListener; 3],
}

impl Socket {
    /// Starts to connect to `origin`. The socket's events are pushed to `inbox`, labelled with `id`.
    pub(crate) fn open(id: Id, origin: &Origin, inbox: &Rc<Inbox>) -> Result<Self, JsValue> {
        let socket = WebSocket::new(&format!("{origin}/ws").replacen("http", "ws", 1))?;
        socket.set_binary_type(BinaryType::Arraybuffer);
        let listen = |name: &'static str, input: fn(Id, &Inbox, &web_sys::Event) -> Input| {
            let inbox = Rc::clone(inbox);
            EventListener::new(&socket, name, move |event| inbox.push(input(id, &inbox, event)))
        };
        let listeners = [
            listen("open", |id, _, _| Input::Connected(id)),
            listen("message", |id, inbox, event| {
                let bytes = Uint8Array::new(&event.unchecked_ref::<MessageEvent>().data());
                if inbox.reserve(bytes.length() as usize) {
                    Input::Received(id, bytes.to_vec())
                } else {
                    Input::Closed(id)
                }
            }),
            // There is no listener for `error`, because that event has no details and is always followed by `close`.
            listen("close", |id, _, _| Input::Closed(id)),
        ];
        Ok(Self { socket, _listeners: listeners })
    }

    /// Sends bytes to the node. No backpressure is needed here, because the engine limits its requests in flight.
    pub(crate) fn send(&self, bytes: &[u8]) {
        for chunk in bytes.chunks(WEBSOCKET_MESSAGE_BYTES_MAX) {
            // Sending fails only while the socket is still connecting, and the dialler never sends then.
            let _ = self.socket.send_with_u8_array(chunk);
        }
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        // Closing fails only for an invalid close code, and none is given.
        let _ = self.socket.close();
    }
}

/// Starts to fetch `/node.json` from `origin`. The result is pushed to `inbox`, labelled with `id`, unless `caller` has
/// been dropped by then.
pub(crate) fn probe(id: Id, origin: &Origin, inbox: &Rc<Inbox>, caller: Weak<()>) {
    let url = format!("{origin}/node.json");
    let inbox = Rc::clone(inbox);
    spawn_local(async move {
        let body = fetch(&url).await;
        if caller.strong_count() > 0 {
            inbox.push(Input::Fetched(id, body));
        }
    });
}

async fn fetch(url: &str) -> Result<Vec<u8>, FetchError> {
    // The browser's exceptions do not say why a request has failed.
    let unreachable = |_: JsValue| FetchError::Unreachable;
    let options = RequestInit::new();
    options.set_cache(RequestCache::NoStore);
    options.set_signal(Some(&AbortSignal::timeout_with_u32(PROBE_MS_MAX as u32)));
    let response: Response = JsFuture::from(env::scope().fetch_with_str_and_init(url, &options))
        .await
        .map_err(unreachable)?
        .unchecked_into();
    if !response.ok() {
        return Err(FetchError::Status(response.status()));
    }

    let buffer = JsFuture::from(response.array_buffer().map_err(unreachable)?).await.map_err(unreachable)?;
    Ok(Uint8Array::new(&buffer).slice(0, NODE_JSON_BYTES_MAX).to_vec())
}
