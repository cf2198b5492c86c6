//! Carries out the actions of [`client_core::app::files`] with `assets/files.js`. Ids and keys are exact as doubles.

use client_core::app::files::{Action, Ended, Input, Job, Prepared, Use};
use client_core::files::{PICTURE_PIXELS_MAX, name_to_save};
use client_core::picture;
use js_sys::{Array, Error, Promise, Uint8Array};
use sha2::Digest as _;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::MessagePort;

use crate::ui::Ui;

#[wasm_bindgen(raw_module = "./files.js")]
extern "C" {
    fn start(offered: JsValue, progressed: JsValue);
    fn choose();
    fn prepare(source: f64, name: &str, port: Option<MessagePort>) -> Promise;
    fn release(key: f64, port: Option<MessagePort>);
    fn download(serial: f64, id: f64, is_preview: bool, name: &str, url: &str, size: f64, digest: &str) -> Promise;
    fn cancel(serial: f64);
    #[wasm_bindgen(js_name = pictureUrl)]
    fn url_of(id: f64) -> Option<String>;
}

/// SHA-256 for `files.js`. That of the browser takes a file only as a whole, and only over HTTPS.
#[wasm_bindgen]
#[derive(Default)]
pub(crate) struct Sha256(sha2::Sha256);

#[wasm_bindgen]
#[expect(unreachable_pub, reason = "only public methods are exported")]
impl Sha256 {
    #[wasm_bindgen(constructor)]
    pub fn new() -> Self {
        Self::default()
    }

    pub fn update(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    /// The digest in lowercase hexadecimal form.
    pub fn finish(self) -> String {
        data_encoding::HEXLOWER.encode(&self.0.finalize())
    }
}

/// [`picture::Picture`] for `files.js`.
#[wasm_bindgen]
pub(crate) struct Picture(picture::Picture);

#[wasm_bindgen]
#[expect(unreachable_pub, reason = "only public methods are exported")]
impl Picture {
    pub fn parse(source: &[u8], is_preview: bool) -> Option<Picture> {
        match is_preview {
            true => picture::Picture::parse_preview(source).map(Self),
            false => picture::Picture::parse(source, PICTURE_PIXELS_MAX).map(Self),
        }
    }

    pub fn bytes(&self) -> Uint8Array {
        self.0.bytes().into()
    }

    #[wasm_bindgen(js_name = mediaType)]
    pub fn media_type(&self) -> String {
        self.0.media_type().to_owned()
    }

    pub fn preview(&self) -> Option<Vec<u8>> {
        self.0.preview().map(|(bytes, _)| bytes)
    }
}

/// URL of the picture with this id, if it is loaded.
pub(crate) fn picture_url(id: u64) -> Option<String> {
    url_of(id as f64)
}

/// Reports dropped and pasted files and the progress of downloads, for the lifetime of the page.
pub(crate) fn attach(ui: Ui) {
    let offered = move |source: f64, name, size: f64| {
        ui.post(Input::Add { source: source as u64, name, size: size as u64 }.into())
    };
    let progressed = move |serial: f64, bytes: f64| ui.post(Input::Progress(serial as u64, bytes as u64).into());
    start(
        Closure::<dyn Fn(f64, String, f64)>::new(offered).into_js_value(),
        Closure::<dyn Fn(f64, f64)>::new(progressed).into_js_value(),
    );
}

/// Carries out an action. `port` is [`web_worker::Connection::memory_port`].
pub(crate) fn perform(ui: Ui, action: Action, port: Option<MessagePort>) {
    match action {
        Action::Choose => choose(),
        Action::Prepare(source, name) => post_when_settled(ui, prepare(source as f64, &name, port), source, prepared),
        Action::Release(key) => release(key as f64, port),
        Action::Download(Job { serial, id, size, purpose, name }, from) => {
            let name = if purpose == Use::Save { name_to_save(&name, 1) } else { String::new() };
            let (url, digest) =
                from.map(|from| (format!("//{}{}", from.address, from.url), from.digest)).unwrap_or_default();
            let attempt =
                download(serial as f64, id as f64, purpose == Use::Preview, &name, &url, size as f64, &digest);
            post_when_settled(ui, attempt, serial, |serial, outcome| {
                let ended = outcome.map(|why| why.as_string().map_or(Ended::Done(None), Ended::Interrupted));
                Input::Ended(serial, ended.unwrap_or_else(Ended::Failed))
            });
        }
        Action::Cancel(serial) => cancel(serial as f64),
        // The browser does not tell where it has saved a file, so this is never offered.
        Action::ShowFolder(_) => {}
    }
}

fn post_when_settled(ui: Ui, promise: Promise, id: u64, input: fn(u64, Result<JsValue, String>) -> Input) {
    spawn_local(async move {
        let outcome = JsFuture::from(promise).await;
        let message =
            |error: JsValue| String::from(error.unchecked_into::<Error>().message()).trim_end_matches('.').to_owned();
        ui.post(input(id, outcome.map_err(message)).into());
    });
}

fn prepared(source: u64, outcome: Result<JsValue, String>) -> Input {
    let parse = |forms: JsValue| {
        let form =
            |index| serde_json::from_slice(forms.unchecked_ref::<Array>().get(index).as_string()?.as_bytes()).ok();
        Box::new(Prepared { file: form(0).expect("`files.js` makes an attachment"), picture: form(1) })
    };
    Input::Prepared(source, outcome.map(parse))
}
