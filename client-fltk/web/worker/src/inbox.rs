//! The queue of the worker's inputs. Inputs wait here while the worker is busy, for example with a commit to IndexedDB.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use client_core::dial::{FetchError, Id};
use client_core::files::PutEnded;
use gloo_timers::callback::Timeout;
use tokio::sync::Notify;
use web_sys::MessagePort;

use crate::protocol::ToWorker;

/// Maximum number of received bytes that may wait in the queue. A WebSocket has no backpressure, so the connection is
/// closed at this limit, and the next connection catches up page by page. Commands need no limit here, because each tab
/// limits its own.
const RECEIVED_BYTES_MAX: usize = 16 << 20;

/// Something that has happened outside the worker's loop.
pub(crate) enum Input {
    /// A tab has connected.
    Attached(MessagePort),
    /// A message from the tab with this number.
    FromTab(u32, ToWorker),
    /// A fetch of a node's `/node.json` has ended, with the body of the response if it succeeded.
    Fetched(Id, Result<Vec<u8>, FetchError>),
    Connected(Id),
    Received(Id, Vec<u8>),
    Closed(Id),
    /// An HTTP upload has made progress. The values are the id of the attempt and the byte offset reached.
    Uploading(u64, u64),
    /// The HTTP upload with this attempt id has ended.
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

    /// Counts `bytes` received from a node towards [`RECEIVED_BYTES_MAX`]. Returns false if the limit is exceeded.
    pub(crate) fn reserve(&self, bytes: usize) -> bool {
        self.received_bytes.update(|sum| sum.saturating_add(bytes));
        self.received_bytes.get() <= RECEIVED_BYTES_MAX
    }

    pub(crate) fn take(&self) -> Vec<Input> {
        self.received_bytes.set(0);
        self.inputs.take()
    }

    /// Whether a tab is waiting to be attached.
    pub(crate) fn has_new_tab(&self) -> bool {
        self.inputs.borrow().iter().any(|input| matches!(input, Input::Attached(_)))
    }

    /// Waits until an input arrives or `timeout_ms` has passed. Spurious wake-ups are possible.
    pub(crate) async fn wait(self: &Rc<Self>, timeout_ms: Option<u32>) {
        let this = Rc::clone(self);
        let _timer = timeout_ms.map(|ms| Timeout::new(ms, move || this.notify.notify_one()));
        self.notify.notified().await;
    }
}
