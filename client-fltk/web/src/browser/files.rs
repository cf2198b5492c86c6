//! Carries out the file [`Task`]s of the view model by calling `assets/files.js`. Ids and keys are passed as `f64`,
//! which represents them exactly.

use std::{fmt, io};

use client_core::app::files::{Input, PrepareError};
use client_core::app::{Ended, Job, Task, Use};
use client_core::files::{Location, media_type, name_to_save};
use client_core::model::Prepared;
use js_sys::{Array, Error, Promise, Uint8Array};
use pictures::geotags;
use sha2::Digest as _;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, future_to_promise, spawn_local};
use web_sys::MessagePort;
use wire::v2::file::PICTURE_PIXELS_MAX;

use crate::strings;
use crate::ui::Ui;

#[wasm_bindgen(raw_module = "./files.js")]
extern "C" {
    fn start(offered: JsValue, progressed: JsValue);
    fn choose();
    /// Reports each `File` in the array to the view model as a new attachment, before the call returns.
    pub(crate) fn offer(files: Array);
    fn prepare(source: f64, name: &str, media_type: &str, port: Option<MessagePort>) -> Promise;
    fn release(key: f64, port: Option<MessagePort>);
    #[wasm_bindgen(js_name = readSlice)]
    fn read_slice(blob: &JsValue, at: f64, length: usize) -> Promise;
    fn keep(source: f64, text: &str);
    #[wasm_bindgen(js_name = chooseAvatar)]
    fn choose_avatar() -> Promise;
    /// Asks for a file. The promise resolves to its text.
    #[wasm_bindgen(js_name = chooseText)]
    pub(crate) fn choose_text() -> Promise;
    fn download(serial: f64, url: &str, size: f64, digest: &str) -> Promise;
    #[wasm_bindgen(js_name = readLocal)]
    fn read_local(id: f64, cache_key: Option<String>) -> Promise;
    fn save(blob: &JsValue, name: &str);
    /// Saves a text as a file with this name, in UTF-8.
    #[wasm_bindgen(js_name = saveText)]
    pub(crate) fn save_text(text: &str, name: &str);
    #[wasm_bindgen(js_name = saveFrom)]
    fn save_from(url: &str, name: &str) -> bool;
    #[wasm_bindgen(js_name = openTab)]
    fn open_tab(url: &str) -> bool;
    fn show(id: f64, bytes: &JsValue, kind: &str, cache_key: Option<String>) -> Promise;
    fn cancel(serial: f64);
    #[wasm_bindgen(js_name = pictureUrl)]
    fn url_of(id: f64) -> Option<String>;
}

#[wasm_bindgen(raw_module = "./media.js")]
extern "C" {
    #[wasm_bindgen(js_name = startMedia)]
    fn start_media(need_avatar: JsValue);
    #[wasm_bindgen(js_name = showAvatar)]
    fn show_avatar(id: f64);
    /// Puts the picture in the viewer on the clipboard.
    #[wasm_bindgen(js_name = copyPicture)]
    pub(crate) fn copy_picture() -> Promise;
}

#[wasm_bindgen(raw_module = "./player.js")]
extern "C" {
    #[wasm_bindgen(js_name = startPlayer)]
    fn start_player();
    fn play(serial: f64, id: f64, is_video: bool, url: &str) -> Promise;
    #[wasm_bindgen(js_name = cancelPlayer)]
    fn cancel_player(serial: f64);
    #[wasm_bindgen(js_name = stop)]
    pub(crate) fn stop_player();
    #[wasm_bindgen(js_name = togglePlayer)]
    pub(crate) fn toggle_player();
}

#[wasm_bindgen(raw_module = "./recorder.js")]
extern "C" {
    /// Starts recording a voice message. If that fails, the promise is rejected with a code for [`strings::recording_failure`].
    pub(crate) fn record() -> Promise;
    /// Length of the recording so far.
    #[wasm_bindgen(js_name = recordedMs)]
    pub(crate) fn recorded_ms() -> u32;
    /// Loudness of the recording from start to end, as hexadecimal digits.
    #[wasm_bindgen(js_name = recordedWaveform)]
    pub(crate) fn recorded_waveform() -> String;
    /// Turns the microphone off. The promise resolves to a URL that plays the recording, unless that has ended.
    #[wasm_bindgen(js_name = stopRecording)]
    pub(crate) fn stop_recording() -> Promise;
    /// Ends the recording. The promise resolves to a `File` whose name is `name` plus an extension.
    #[wasm_bindgen(js_name = endRecording)]
    pub(crate) fn end_recording(name: &str) -> Promise;
}

/// An incremental SHA-256 hasher for `files.js`. The browser's own can only hash a whole file at once, and is available
/// only over HTTPS.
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

/// [`pictures::Picture`] for `files.js`.
#[wasm_bindgen]
pub(crate) struct Picture(pictures::Picture);

#[wasm_bindgen]
#[expect(unreachable_pub, reason = "only public methods are exported")]
impl Picture {
    pub fn parse(source: &[u8], is_preview: bool) -> Option<Picture> {
        match is_preview {
            true => pictures::Picture::parse_preview(source).map(Self),
            false => pictures::Picture::parse(source, PICTURE_PIXELS_MAX).map(Self),
        }
    }

    pub fn bytes(&self) -> Uint8Array {
        self.0.bytes().into()
    }

    #[wasm_bindgen(js_name = webpOrientation)]
    pub fn webp_orientation(&self) -> Option<u8> {
        self.0.webp_orientation()
    }

    #[wasm_bindgen(js_name = bytesWithoutWebpOrientation)]
    pub fn bytes_without_webp_orientation(&self) -> Vec<u8> {
        self.0.bytes_without_webp_orientation()
    }

    #[wasm_bindgen(js_name = mediaType)]
    pub fn media_type(&self) -> String {
        self.0.media_type().to_owned()
    }

    pub fn avatar(&self) -> Option<Vec<u8>> {
        self.0.avatar()
    }

    pub fn preview(&self) -> Option<Vec<u8>> {
        self.0.preview().map(|(bytes, _)| bytes)
    }
}

/// A `Blob`, which is read in slices.
struct Slices(JsValue);

impl geotags::Source for Slices {
    async fn read(&mut self, at: u64, length: usize) -> io::Result<Vec<u8>> {
        let bytes = settled(read_slice(&self.0, at as f64, length)).await;
        Ok(Uint8Array::new(&bytes.map_err(|error| io::Error::other(error.to_string()))?).to_vec())
    }
}

/// [`geotags::find`] for `files.js`. Resolves to an array that has the offset and the new bytes of each patch.
#[wasm_bindgen(js_name = findGeotags)]
#[expect(unreachable_pub, reason = "only public functions are exported")]
pub fn find_geotags(blob: JsValue, size: f64) -> Promise {
    future_to_promise(async move {
        let patches = geotags::find(Slices(blob), size as u64).await.map_err(|error| Error::new(&error.to_string()))?;
        let pairs = patches.iter().map(|patch| {
            let bytes = Uint8Array::from(&Vec::from_iter(patch.bytes())[..]);
            Array::of2(&JsValue::from(patch.range.start as f64), &JsValue::from(bytes))
        });
        Ok(pairs.collect::<Array>().into())
    })
}

/// URL of the picture with this id, if it is loaded.
pub(crate) fn picture_url(id: u64) -> Option<String> {
    url_of(id as f64)
}

/// Registers the callbacks through which JavaScript reports dropped and pasted files, download progress and missing
/// avatars. They stay registered for the lifetime of the page.
pub(crate) fn attach(ui: Ui) {
    let offered =
        move |source: f64, name, size: f64| ui.post(Input::Add { source: source as u64, name, size: size as u64 });
    let progressed = move |serial: f64, bytes: f64| ui.post(Input::Progress(serial as u64, bytes as u64));
    start_player();
    start_media(Closure::<dyn Fn(f64)>::new(move |id| ui.post(Input::NeedAvatar(id as u64))).into_js_value());
    start(
        Closure::<dyn Fn(f64, String, f64)>::new(offered).into_js_value(),
        Closure::<dyn Fn(f64, f64)>::new(progressed).into_js_value(),
    );
}

/// Carries out a task. `port` is [`web_worker::Connection::memory_port`].
pub(crate) fn perform(ui: Ui, task: Task, port: Option<MessagePort>) {
    match task {
        Task::Choose => choose(),
        Task::ChooseAvatar(owner) => spawn_local(async move {
            let jpeg = settled(choose_avatar()).await.ok().and_then(|bytes| bytes.dyn_into::<Uint8Array>().ok());
            ui.post(Input::AvatarChosen(owner, jpeg.map(|bytes| bytes.to_vec())));
        }),
        Task::Keep(source, text) => keep(source as f64, &text),
        Task::Prepare(source, name) => {
            let forms = prepare(source as f64, &name, media_type(&name).unwrap_or_default(), port);
            spawn_local(async move { ui.post(prepared(source, settled(forms).await)) });
        }
        Task::Release(key) => release(key as f64, port),
        Task::Download(job, from) => run(ui, job, from.map_or(Source::Local, Source::Node), port.is_none()),
        Task::Decode(job, bytes) => run(ui, job, Source::Bytes(bytes), port.is_none()),
        Task::SaveBackup(job) => {
            let has_begun = save_from(&url(&job.from), &job.name);
            let ended = if has_begun { Ended::Done(None) } else { Ended::Failed(strings::POP_UP_BLOCKED.to_string()) };
            ui.post(Input::Ended(job.serial, ended));
        }
        Task::Cancel(serial) => {
            cancel(serial as f64);
            cancel_player(serial as f64);
        }
        // The browser does not reveal where it has saved a file, so the page never offers "Show in folder".
        Task::ShowFolder(_) => {}
    }
}

fn url(from: &Location) -> String {
    format!("//{}{}", from.address, from.url)
}

/// Where the contents of a download come from.
enum Source {
    Local,
    Node(Box<Location>),
    Bytes(Vec<u8>),
}

fn run(ui: Ui, job: Job, from: Source, may_cache: bool) {
    spawn_local(async move {
        let serial = job.serial;
        let ended = attempt(job, from, may_cache).await.unwrap_or_else(|error| Ended::Failed(error.translated()));
        ui.post(Input::Ended(serial, ended));
    });
}

async fn attempt(job: Job, from: Source, may_cache: bool) -> Result<Ended, Rejected> {
    let id = job.id as f64;
    let mut cache_key = job.cache_key.clone().filter(|_| may_cache);
    let bytes = match from {
        Source::Local if job.cache_key.is_some() && !may_cache => return Ok(Ended::NotCached),
        Source::Local => settled(read_local(id, cache_key.take())).await?,
        Source::Bytes(bytes) => Uint8Array::from(&bytes[..]).into(),
        Source::Node(from) if job.purpose != Use::Open => {
            settled(download(job.serial as f64, &url(&from), job.size as f64, &from.digest)).await?
        }
        Source::Node(from) => match media_type(&job.name).filter(|&kind| kind != "application/pdf") {
            Some(kind) => settled(play(job.serial as f64, id, kind.starts_with("video"), &url(&from))).await?,
            // Open the node's URL and not a blob URL, which would give the untrusted file this page's origin.
            None if open_tab(&url(&from)) => JsValue::NULL,
            None => return Ok(Ended::Failed(strings::TAB_BLOCKED.to_string())),
        },
    };
    match job.purpose {
        _ if let Some(why) = bytes.as_string() => return Ok(Ended::Interrupted(why)),
        _ if bytes.is_undefined() && job.cache_key.is_some() => return Ok(Ended::NotCached),
        Use::Open => {}
        Use::Save => save(&bytes, &name_to_save(&job.name, 1)),
        Use::View => _ = settled(show(id, &bytes, "viewed", None)).await?,
        Use::Preview => _ = settled(show(id, &bytes, "previews", cache_key)).await?,
        Use::Avatar => settled(show(id, &bytes, "avatars", cache_key)).await.map(|_| show_avatar(id))?,
    }
    Ok(Ended::Done(None))
}

/// A JavaScript promise was rejected with this `Error`.
#[derive(Debug)]
pub(crate) struct Rejected(Error);

impl fmt::Display for Rejected {
    /// Writes the message without the browser's final full stop, like the text of any Rust error.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(String::from(self.0.message()).trim_end_matches('.'))
    }
}

impl std::error::Error for Rejected {}

impl Rejected {
    fn translated(&self) -> String {
        strings::script_error(&self.to_string()).to_owned()
    }
}

/// Waits for a promise of the page's scripts or of the browser, and returns its value.
pub(crate) async fn settled(promise: Promise) -> Result<JsValue, Rejected> {
    JsFuture::from(promise).await.map_err(|error| Rejected(error.unchecked_into()))
}

fn prepared(source: u64, outcome: Result<JsValue, Rejected>) -> Input {
    let parse = |forms: JsValue| {
        let form =
            |index| serde_json::from_slice(forms.unchecked_ref::<Array>().get(index).as_string()?.as_bytes()).ok();
        Box::new(Prepared { file: form(0).expect("`files.js` makes an attachment"), cleaned: form(1) })
    };
    Input::Prepared(source, outcome.map(parse).map_err(|error| PrepareError::Script { message: error.translated() }))
}
