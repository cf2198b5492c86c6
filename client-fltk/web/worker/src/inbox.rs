//! Queue of the worker's inputs. They wait here while a transaction commits.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use client_core::dial::Id;
use client_core::files::PutEnded;
use gloo_timers::callback::Timeout;
use tokio::sync::Notify;
use web_sys::MessagePort;

use crate::protocol::ToWorker;

/// Bytes from nodes that may wait. A WebSocket has no backpressure, so it is closed at this bound, and the next one
/// catches up page by page. Each tab bounds its own commands.
const RECEIVED_BYTES_MAX: usize = 16 << 20;

/// Something that has happened outside the worker's loop.
pub(crate) enum Input {
    /// A tab has connected.
    Attached(MessagePort),
    /// A message from the tab with this number.
    FromTab(u32, ToWorker),
    /// A probe has ended, with its body or a human-readable error.
    Fetched(Id, Result<Vec<u8>, String>),
    Connected(Id),
    Received(Id, Vec<u8>),
    Closed(Id),
    /// The upload with this attempt has come to a position.
    Uploading(u64, u64),
    /// It has ended.
    Uploaded(u64, PutEnded),
}

#[derive(Default)]
pub(crate) struct Inbox {
    inputs: RefCell<Vec<Input>>,
    received_bytes: Cell<usize>,
    notify: Notify,
}

impl Inbox {
    pub(crate) fn push(&self, input: Input) {
        self.inputs.borrow_mut().push(input);
        self.notify.notify_one();
    }

    /// Accounts for bytes from a node. Returns false if they exceed the bound.
    pub(crate) fn reserve(&self, bytes: usize) -> bool {
        self.received_bytes.update(|sum| sum.saturating_add(bytes));
        self.received_bytes.get() <= RECEIVED_BYTES_MAX
    }

    pub(crate) fn take(&self) -> Vec<Input> {
        self.received_bytes.set(0);
        self.inputs.take()
    }

    /// Waits for an input, or for `timeout_ms`. It may return earlier.
    pub(crate) async fn wait(self: &Rc<Self>, timeout_ms: Option<u32>) {
        let this = Rc::clone(self);
        let _timer = timeout_ms.map(|ms| Timeout::new(ms, move || this.notify.notify_one()));
        self.notify.notified().await;
    }
}
