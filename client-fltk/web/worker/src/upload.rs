//! Runs the upload that the engine wants, and deletes the bytes that the outbox no longer needs. `assets/files.js` has
//! the blobs. The page makes their keys, which are exact as doubles.

use std::rc::Rc;

use client_core::engine::Engine;
use client_core::files::{Put, PutEnded};
use js_sys::{Array, Function};
use wasm_bindgen::prelude::*;

use crate::inbox::{Inbox, Input};

#[wasm_bindgen(raw_module = "./files.js")]
extern "C" {
    fn upload(key: f64, url: &str, offset: f64, end: f64, progressed: &JsValue, ended: &JsValue) -> Function;
    fn release(key: f64);
    #[wasm_bindgen(js_name = keepOnly)]
    fn keep_only(keys: &Array);
    fn evict(first: &str, last: &str);
}

pub(crate) struct Uploads {
    running: Option<Running>,
    /// Keys that the outbox had after the last turn.
    keys: Vec<u64>,
}

/// An attempt. Dropping it cancels it.
struct Running {
    attempt: u64,
    cancel: Function,
    _progressed: Closure<dyn Fn(f64)>,
    _ended: Closure<dyn Fn(JsValue)>,
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.cancel.call0(&JsValue::NULL);
    }
}

impl Uploads {
    /// If the engine owns the browser's profile, deletes the bytes that an earlier one has left behind.
    pub(crate) fn new(engine: &Engine, is_persistent: bool) -> Self {
        let keys: Vec<u64> = engine.upload_keys().collect();
        if is_persistent {
            keep_only(&keys.iter().copied().chain(engine.draft_keys()).map(|key| JsValue::from(key as f64)).collect());
        }
        Self { running: None, keys }
    }

    /// Follows the engine after a turn that is committed.
    pub(crate) fn follow(&mut self, engine: &Engine, inbox: &Rc<Inbox>) {
        let before = std::mem::replace(&mut self.keys, engine.upload_keys().collect());
        before.into_iter().filter(|key| !self.keys.contains(key)).for_each(|key| release(key as f64));
        if engine.upload().map(|put| put.attempt) != self.running.as_ref().map(|running| running.attempt) {
            self.running = engine.upload().map(|put| start(put, Rc::clone(inbox)));
        }
    }
}

fn start(&Put { attempt, key, offset, end, ref to }: &Put, inbox: Rc<Inbox>) -> Running {
    let progressed = Closure::<dyn Fn(f64)>::new({
        let inbox = Rc::clone(&inbox);
        move |position: f64| inbox.push(Input::Uploading(attempt, position as u64))
    });
    let ended = Closure::<dyn Fn(JsValue)>::new(move |outcome: JsValue| {
        let outcome = match outcome.as_f64().map(|status| status as u16) {
            Some(0) => PutEnded::Interrupted,
            Some(status) => PutEnded::Status(status),
            None => PutEnded::Unreadable(outcome.as_string().unwrap_or_default()),
        };
        inbox.push(Input::Uploaded(attempt, outcome));
    });
    // A URL without a scheme takes that of the page.
    let url = format!("//{}{}", to.address, to.url);
    let cancel = upload(key as f64, &url, offset as f64, end as f64, progressed.as_ref(), ended.as_ref());
    Running { attempt, cancel, _progressed: progressed, _ended: ended }
}

/// Deletes the cached previews of the messages that these changes remove.
pub(crate) fn evict_previews(deltas: &[client_core::model::Delta]) {
    deltas.iter().filter_map(client_core::files::evicted).for_each(|keys| evict(keys.start(), keys.end()));
}
