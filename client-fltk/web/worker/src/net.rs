//! WebSockets and probes. Every node is reached with the page's own scheme, because browsers block mixed content.

use std::rc::{Rc, Weak};

use client_core::dial::{Id, PROBE_MS_MAX};
use client_core::link::Origin;
use gloo_events::EventListener;
use js_sys::Uint8Array;
use wasm_bindgen::{JsCast, JsValue};
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{AbortSignal, BinaryType, MessageEvent, RequestCache, RequestInit, Response, WebSocket};
use wire::limits::WEBSOCKET_MESSAGE_BYTES_MAX;

use crate::env;
use crate::inbox::{Inbox, Input};

/// Bytes of `/node.json`. The URLs of the largest cluster need a quarter of this.
const NODE_JSON_BYTES_MAX: u32 = 64 << 10;

/// Connection to a node. Dropping it closes it.
pub(crate) struct Socket {
    socket: WebSocket,
    _listeners: [EventListener; 3],
}

impl Socket {
    /// Starts to connect, and reports to `inbox` under `id`.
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
            // Every `error` is followed by a `close`, and has no details.
            listen("close", |id, _, _| Input::Closed(id)),
        ];
        Ok(Self { socket, _listeners: listeners })
    }

    /// Sends bytes. The engine bounds them by its requests in flight.
    pub(crate) fn send(&self, bytes: &[u8]) {
        for chunk in bytes.chunks(WEBSOCKET_MESSAGE_BYTES_MAX) {
            // Only a socket that is still connecting refuses, and the dialler sends on none.
            let _ = self.socket.send_with_u8_array(chunk);
        }
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        // Only an invalid close code is an error.
        let _ = self.socket.close();
    }
}

/// Starts to fetch `/node.json`, and reports to `inbox` under `id` if the `caller` still exists.
pub(crate) fn probe(id: Id, origin: &Origin, inbox: &Rc<Inbox>, caller: Weak<()>) {
    let url = format!("{origin}/node.json");
    let inbox = Rc::clone(inbox);
    spawn_local(async move {
        // Scripts are not told why a request has failed.
        let body = fetch(&url).await.unwrap_or_else(|_| Err("it cannot be reached".to_owned()));
        if caller.strong_count() > 0 {
            inbox.push(Input::Fetched(id, body));
        }
    });
}

async fn fetch(url: &str) -> Result<Result<Vec<u8>, String>, JsValue> {
    let options = RequestInit::new();
    options.set_cache(RequestCache::NoStore);
    options.set_signal(Some(&AbortSignal::timeout_with_u32(PROBE_MS_MAX as u32)));
    let response: Response =
        JsFuture::from(env::scope().fetch_with_str_and_init(url, &options)).await?.unchecked_into();
    if !response.ok() {
        return Ok(Err(format!("HTTP status {}", response.status())));
    }
    let body = Uint8Array::new(&JsFuture::from(response.array_buffer()?).await?);
    Ok(Ok(body.slice(0, NODE_JSON_BYTES_MAX).to_vec()))
}
