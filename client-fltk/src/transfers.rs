//! Carries out the file [`Task`]s of the view model on background threads.
//!
//! Pictures are decoded in Rust. FLTK's own decoders are written in C, so they are never given an untrusted file.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, Read as _, Write};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use client_core::app::files::{Input, PrepareError};
use client_core::app::{AvatarOwner, BackupJob, Ended, Job, Task, Use};
use client_core::files::{Location, cache_key, evicted};
use client_core::model::{Attachment, Delta, Model, Prepared, Text};
use client_native::env::{Clock, random};
use client_native::net::backup;
use client_native::net::files::{self, Download, DownloadError, Outbox};
use client_native::previews::Previews;
use image::RgbImage;
use pictures::Picture;
use pictures::geotags::{self, Patched};
use tempfile::{NamedTempFile, TempDir};
use wire::v2::file::{PICTURE_BYTES_MAX, PICTURE_PIXELS_MAX};

use crate::look::avatars;
use crate::look::images::Images;
use crate::platform;
use crate::signal::{self, Signal};
use crate::strings;

/// Interval between two reports of progress.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// Maximum wait for the clipboard's owner to answer. If this program is the owner, no answer comes, because its main
/// thread is the one that waits.
const CLIPBOARD_TIMEOUT: Duration = Duration::from_millis(300);

/// Maximum wait for the clipboard's HTML, after which its plain text is pasted. Office programs write it only on request.
const CLIPBOARD_HTML_TIMEOUT: Duration = Duration::from_secs(1);

/// Delay before an interrupted download is reported as [`Ended::Interrupted`], and thus before it is resumed.
const RESUME_BACKOFF: Duration = Duration::from_secs(1);

/// Maximum length of the longer side of a picture in the viewer, in pixels.
const VIEWED_SIDE: u32 = 2560;
/// Maximum length of the longer side of a preview, in pixels at 100 % scale.
const THUMBNAIL_SIDE: f32 = 320.0;

/// Maximum number of opened attachments that are kept in the temporary directory, which is often in memory.
const OPENED_MAX: usize = 4;

/// A lock that allows only one picture at a time to be decoded for the viewer. Decoding cannot be cancelled, and may
/// need hundreds of megabytes.
static DECODING: Mutex<()> = Mutex::new(());

/// The single thread that decodes all previews and avatars. More threads would waste memory, because malloc retains
/// freed buffers for each thread.
static THUMBNAILS: LazyLock<Worker> = LazyLock::new(worker);

/// Queue of a thread that runs one task at a time.
type Worker = Sender<Box<dyn FnOnce() + Send>>;

fn worker() -> Worker {
    let (worker, queue): (Worker, _) = channel();
    thread::spawn(move || queue.into_iter().for_each(|task| task()));
    worker
}

/// A file that the user has chosen, dropped or pasted.
enum Source {
    Path(PathBuf),
    Bytes(Vec<u8>),
}

enum Report {
    Input(Input),
    Offered(String, Source),
    /// A picture was decoded. The last field holds its encoded bytes if they should be written to the cache.
    Decoded(Job, RgbImage, Option<Vec<u8>>),
}

/// Handle through which views and threads reach [`Transfers`].
#[derive(Clone)]
pub(crate) struct Reporter {
    reports: Sender<Report>,
    /// Wakes the event loop.
    wake: fn(),
}

impl Reporter {
    fn send(&self, report: Report) {
        let _ = self.reports.send(report);
        (self.wake)();
    }

    fn post(&self, input: Input) {
        self.send(Report::Input(input));
    }

    /// Returns a function that reports the bytes of the download with this serial, once in each [`PROGRESS_INTERVAL`].
    fn progress(&self, serial: u64) -> impl FnMut(u64) {
        let mut reported = Clock::start();
        move |bytes| {
            if reported.elapsed() >= PROGRESS_INTERVAL {
                reported = Clock::start();
                self.post(Input::Progress(serial, bytes));
            }
        }
    }

    pub(crate) fn offer(&self, path: PathBuf) {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        self.send(Report::Offered(name, Source::Path(path)));
    }

    /// Attaches the files that are listed in drag-and-drop text. Returns false if the text is not a list of existing
    /// files.
    pub(crate) fn offer_dropped(&self, text: &str) -> bool {
        let paths = listed_paths(text).unwrap_or_default();
        paths.iter().for_each(|path| self.offer(path.clone()));
        !paths.is_empty()
    }

    /// Attaches the files that a file manager has copied, and returns whether there are any. A path that was copied as
    /// text, perhaps from a message, does not count.
    pub(crate) fn offer_copied_files(&self) -> bool {
        let (sender, answer) = channel();
        thread::spawn(move || sender.send(arboard::Clipboard::new().and_then(|mut it| it.get().file_list())));
        let paths = Vec::from_iter(answer.recv_timeout(CLIPBOARD_TIMEOUT).into_iter().flatten().flatten());
        // arboard does not strip the carriage return from the lines of a URI list.
        paths.iter().for_each(|path| self.offer(path.to_string_lossy().trim_end_matches('\r').into()));
        !paths.is_empty()
    }

    /// Attaches the picture on the clipboard, unless the clipboard also holds text.
    pub(crate) fn offer_clipboard(&self) {
        let reporter = self.clone();
        // Read the clipboard on another thread. This program may itself own the clipboard, and its main thread must
        // then be free to answer.
        thread::spawn(move || {
            // On Windows, copied files have no text form and cause no paste event, so check for them here.
            if cfg!(windows) && reporter.offer_copied_files() {
                return None;
            }
            let mut clipboard = arboard::Clipboard::new().ok()?;
            // Ask for the picture before the text, because some programs cannot send a long text to this thread and to
            // FLTK at the same time.
            let pasted = clipboard.get_image().ok().filter(|_| clipboard.get_text().is_err())?;
            let pixels = image::RgbaImage::from_raw(pasted.width as u32, pasted.height as u32, pasted.bytes.into())?;
            let mut png = Vec::new();
            pixels.write_with_encoder(image::codecs::png::PngEncoder::new(&mut png)).ok()?;
            reporter.send(Report::Offered("picture.png".into(), Source::Bytes(png)));
            Some(())
        });
    }
}

/// Returns the HTML on the clipboard, which FLTK cannot read.
pub(crate) fn clipboard_html() -> Option<String> {
    let (sender, answer) = channel();
    thread::spawn(move || sender.send(arboard::Clipboard::new().and_then(|mut it| it.get().html())));
    answer.recv_timeout(CLIPBOARD_HTML_TIMEOUT).ok()?.ok()
}

/// Parses a text as a list of files, one on each line. Returns `None` unless every line names an existing absolute
/// path.
fn listed_paths(text: &str) -> Option<Vec<PathBuf>> {
    text.lines()
        .map(|line| Some(platform::dropped_path(line)).filter(|path| path.is_absolute() && path.exists()))
        .collect()
}

/// The writer that receives a download. Writing fails once the download is cancelled, which aborts the transfer.
struct Sink {
    to: Destination,
    is_cancelled: Arc<AtomicBool>,
}

enum Destination {
    Memory(Vec<u8>),
    File(NamedTempFile),
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.to {
            _ if self.is_cancelled.load(Relaxed) => Err(io::Error::other("cancelled")),
            Destination::Memory(all) => all.write(bytes),
            Destination::File(file) => file.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The state of a download that is kept between attempts, so that it can be resumed or cancelled.
#[derive(Default, Clone)]
struct Running {
    is_cancelled: Arc<AtomicBool>,
    partial: Arc<Mutex<Option<Download<Sink>>>>,
}

/// The copy of an attachment for another program. Dropping it deletes the copy.
struct Opened {
    file: u64,
    directory: TempDir,
}

/// The window's file operations: files that wait to be attached, and running downloads.
pub(crate) struct Transfers {
    outbox: Outbox,
    previews: Previews,
    /// The attachments that were last opened in other programs, newest first.
    opened: Vec<Opened>,
    sources: HashMap<u64, Source>,
    running: HashMap<u64, Running>,
    /// The queue of the thread that prepares attachments. There is only one such thread, because a decoded photo takes
    /// 36 MB or more.
    preparations: Worker,
    pub(crate) reporter: Reporter,
    reports: Receiver<Report>,
}

impl Transfers {
    /// Creates the state for the profile in the directory `profile`. Background threads call `wake` to make the main
    /// thread call [`Transfers::poll`].
    pub(crate) fn new(profile: &Path, wake: fn()) -> Self {
        let (sender, reports) = channel();
        let outbox = Outbox::of_profile(profile);
        Self {
            outbox,
            previews: Previews::of_profile(profile),
            opened: Vec::new(),
            preparations: worker(),
            sources: HashMap::new(),
            running: HashMap::new(),
            reporter: Reporter { reports: sender, wake },
            reports,
        }
    }

    /// Returns the next result from a background thread, as an input for the view model. A decoded picture is stored in
    /// `images` first.
    pub(crate) fn poll(&mut self, images: &mut Images) -> Option<Input> {
        let input = match self.reports.try_recv().ok()? {
            Report::Input(input) => input,
            Report::Offered(name, content) => {
                let size = match &content {
                    Source::Path(path) => fs::metadata(path).map_or(0, |metadata| metadata.len()),
                    Source::Bytes(bytes) => bytes.len() as u64,
                };
                let source = random();
                self.sources.insert(source, content);
                Input::Add { source, name, size }
            }
            Report::Decoded(job, pixels, bytes) => {
                if self.running.remove(&job.serial).is_some() {
                    images.insert(job.id, job.purpose, &pixels);
                    if let (Some(key), Some(bytes)) = (&job.cache_key, bytes) {
                        self.previews.write(key, &bytes);
                    }
                }
                Input::Ended(job.serial, Ended::Done(None))
            }
        };
        Some(input)
    }

    /// Deletes the opened attachments and the cached avatars, which must not outlive the login.
    pub(crate) fn forget(&mut self) {
        self.opened.clear();
        avatars::clear();
    }

    /// Deletes the opened attachments of the messages that `deltas` are about to remove from `model`. An attachment
    /// whose message is not in memory may be one of them, and goes too.
    pub(crate) fn erase_deleted(&mut self, model: &Model, deltas: &[Delta]) {
        let deleted = Vec::from_iter(deltas.iter().filter_map(evicted));
        if deleted.is_empty() {
            return;
        }
        self.opened.retain(|opened| {
            let has_it = |file: &Attachment| file.content.file == opened.file;
            model.conversations.values().any(|conversation| {
                conversation.messages.values().filter(|message| message.files().iter().any(has_it)).any(|message| {
                    let key = cache_key(conversation.id, message.number, opened.file);
                    !deleted.iter().any(|keys| keys.contains(&key))
                })
            })
        });
    }

    /// Runs one attempt at a download on a new thread, and reports its result.
    fn run(&mut self, job: Job, attempt: impl FnOnce(Job, &Running) -> Result<Report, Ended> + Send + 'static) {
        let serial = job.serial;
        let reporter = self.reporter.clone();
        let running = self.running.entry(job.serial).or_default().clone();
        thread::spawn(move || match attempt(job, &running) {
            Ok(report) => reporter.send(report),
            Err(ended) => reporter.post(Input::Ended(serial, ended)),
        });
    }

    /// Crops the picture at `path` to an avatar for a person or a room, on a background thread.
    pub(crate) fn prepare_avatar(&self, owner: AvatarOwner, path: PathBuf) {
        let reporter = self.reporter.clone();
        let crop = move || {
            fs::metadata(&path).ok().filter(|it| it.is_file() && it.len() <= PICTURE_BYTES_MAX)?;
            Picture::parse(&fs::read(path).ok()?, PICTURE_PIXELS_MAX)?.avatar()
        };
        _ = self.preparations.send(Box::new(move || reporter.post(Input::AvatarChosen(owner, crop()))));
    }

    /// Registers a backup while the user chooses where to save it, so that a logout can cancel it meanwhile.
    pub(crate) fn expect_backup(&mut self, job: &BackupJob) {
        self.running.insert(job.serial, Running::default());
    }

    /// Downloads a backup to `path` on a new thread, unless it was cancelled since [`Transfers::expect_backup`].
    pub(crate) fn save_backup(&self, job: BackupJob, path: PathBuf) {
        let Some(running) = self.running.get(&job.serial).cloned() else { return };
        let reporter = self.reporter.clone();
        thread::spawn(move || {
            let ended = match backup::save(&job.from, &path, &running.is_cancelled, reporter.progress(job.serial)) {
                Ok(saved) => Ended::Done(Some(saved.to_string_lossy().into_owned())),
                Err(error) => Ended::Failed(error.to_string()),
            };
            reporter.post(Input::Ended(job.serial, ended));
        });
    }

    /// Carries out a task. `scale` is the screen's scale factor, which determines the size of decoded previews.
    pub(crate) fn perform(&mut self, task: Task, scale: f32) {
        let reporter = self.reporter.clone();
        let outbox = self.outbox.clone();
        match task {
            Task::Choose | Task::ChooseAvatar(_) | Task::SaveBackup(_) => {
                unreachable!("the event loop shows the dialog")
            }
            Task::Prepare(id, name) => {
                let source = self.sources.remove(&id);
                let _ = self.preparations.send(Box::new(move || {
                    let source = source.ok_or(PrepareError::Io(io::ErrorKind::NotFound.into()));
                    reporter.post(Input::Prepared(id, source.and_then(|source| prepare(&outbox, source, &name))));
                }));
            }
            Task::Release(key) => {
                self.sources.remove(&key);
                outbox.remove(key);
            }
            Task::Keep(source, text) => _ = self.sources.insert(source, Source::Bytes(text.0.into_bytes())),
            Task::Decode(job, bytes) => self.run(job, move |job, _| finish(job, Destination::Memory(bytes), scale)),
            Task::Download(job, None) => {
                let cache = self.previews.clone();
                self.run(job, move |job, _| {
                    let pixels = match &job.cache_key {
                        Some(key) => {
                            cache.read(key).and_then(|bytes| decode(&job, &bytes, scale).ok()).ok_or(Ended::NotCached)
                        }
                        None => decode(&job, &outbox.read(job.id).unwrap_or_default(), scale),
                    }?;
                    Ok(Report::Decoded(job, pixels, None))
                });
            }
            Task::Download(job, Some(from)) => {
                if job.purpose == Use::Open && !self.running.contains_key(&job.serial) {
                    self.opened.truncate(OPENED_MAX - 1);
                    match tempfile::tempdir()
                        .and_then(|it| client_native::platform::make_private(it.path()).map(|()| it))
                    {
                        Ok(directory) => self.opened.insert(0, Opened { file: job.id, directory }),
                        Err(error) => return reporter.post(Input::Ended(job.serial, not_saved(error))),
                    }
                }
                let directory =
                    self.opened.first().filter(|_| job.purpose == Use::Open).map(|it| it.directory.path().to_owned());
                self.run(job, move |job, running| {
                    let received = receive(&job, &from, directory, running, &reporter)?;
                    let _turn = (job.purpose == Use::View).then(|| DECODING.lock());
                    if running.is_cancelled.load(Relaxed) {
                        return Err(Ended::Done(None));
                    }
                    finish(job, received, scale)
                });
            }
            Task::Cancel(serial) => {
                if let Some(running) = self.running.remove(&serial) {
                    running.is_cancelled.store(true, Relaxed);
                }
            }
            // Open only the containing folder, never the file itself, which is untrusted.
            Task::ShowFolder(path) => {
                if let Some(folder) = Path::new(&path).parent() {
                    _ = platform::open_url(folder.as_os_str());
                }
            }
        }
    }
}

/// Writes a text to `path` on a new thread, and reports a failure as a [`Signal`].
pub(crate) fn save_text(text: Text, path: PathBuf) {
    let save = move || {
        let mut file = files::temporary_in(path.parent().ok_or(io::ErrorKind::IsADirectory)?)?;
        file.write_all(text.as_bytes())?;
        files::save(file, &path.file_name().unwrap_or_default().to_string_lossy())
    };
    thread::spawn(move || {
        if let Err(error) = save() {
            signal::send(Signal::NotSaved(error));
        }
    });
}

/// Copies a file into the outbox. If it is a picture or has a position, also stores a cleaned version.
fn prepare(outbox: &Outbox, source: Source, name: &str) -> Result<Box<Prepared>, PrepareError> {
    let content = match source {
        // Accept only regular files, because reading a pipe or a device might never end.
        Source::Path(path) if !fs::metadata(&path)?.is_file() => return Err(PrepareError::NotAFile),
        Source::Path(path) => outbox.add(File::open(path)?, drop)?,
        Source::Bytes(bytes) => outbox.add(&bytes[..], drop)?,
    };
    let file = Attachment { name: name.into(), content, ..Attachment::default() };
    let cleaned = match as_picture(outbox, &file) {
        Ok(None) => without_geotags(outbox, &file),
        picture => picture,
    };
    let cleaned = cleaned.inspect_err(|_| outbox.remove(file.content.key))?;
    Ok(Box::new(Prepared { file, cleaned }))
}

/// Stores a file of the outbox again without metadata, and with a preview. Returns `None` if it is no picture.
fn as_picture(outbox: &Outbox, file: &Attachment) -> io::Result<Option<Attachment>> {
    let original = (file.content.size <= PICTURE_BYTES_MAX).then(|| outbox.read(file.content.key)).transpose()?;
    let stripped = original.and_then(|bytes| Picture::parse(&bytes, PICTURE_PIXELS_MAX));
    let Some(((preview, size), stripped)) = stripped.and_then(|it| Some((it.preview()?, it))) else {
        return Ok(None);
    };
    let (content, (width, height)) = stripped.scaled(size).unwrap_or_else(|| (stripped.bytes().to_vec(), size));
    Ok(Some(Attachment {
        media_type: stripped.media_type().to_owned(),
        content: outbox.add(&content[..], drop)?,
        preview: Some(outbox.add(&preview[..], drop)?),
        width: width.into(),
        height: height.into(),
        ..file.clone()
    }))
}

/// Stores a file of the outbox again without its position. Returns `None` if it has none.
fn without_geotags(outbox: &Outbox, file: &Attachment) -> io::Result<Option<Attachment>> {
    let mut original = outbox.open(file.content.key)?;
    let patches = geotags::find_in(&mut original)?;
    if patches.is_empty() {
        return Ok(None);
    }
    Ok(Some(Attachment { content: outbox.add(Patched::new(original, patches), drop)?, ..file.clone() }))
}

/// The user's directory for downloads, or else the home directory.
fn downloads() -> PathBuf {
    let home = dirs::home_dir().unwrap_or_default();
    dirs::download_dir()
        .into_iter()
        .chain([home.join("Downloads")])
        .find(|directory| directory.is_dir())
        .unwrap_or(home)
}

fn not_saved(error: io::Error) -> Ended {
    Ended::Failed(strings::download_not_saved(&error))
}

/// Makes one attempt at a download.
fn receive(
    job: &Job,
    from: &Location,
    directory: Option<PathBuf>,
    running: &Running,
    reporter: &Reporter,
) -> Result<Destination, Ended> {
    let mut partial = running.partial.lock().unwrap_or_else(PoisonError::into_inner);
    let begin = || {
        let to = match job.purpose {
            Use::Save | Use::Open => {
                Destination::File(files::temporary_in(&directory.unwrap_or_else(downloads)).map_err(not_saved)?)
            }
            Use::Preview | Use::View | Use::Avatar => Destination::Memory(Vec::new()),
        };
        Ok(Download::new(Sink { to, is_cancelled: running.is_cancelled.clone() }))
    };
    let mut download = partial.take().map_or_else(begin, Ok)?;
    match download.resume(from, reporter.progress(job.serial)) {
        Ok(()) => Ok(download.into_inner().to),
        Err(DownloadError::Interrupted(why)) => {
            reporter.post(Input::Progress(job.serial, download.bytes()));
            *partial = Some(download);
            thread::sleep(RESUME_BACKOFF);
            Err(Ended::Interrupted(why))
        }
        Err(DownloadError::Write(error)) => Err(not_saved(error)),
        Err(error @ DownloadError::WrongHash) => Err(Ended::Failed(error.to_string())),
    }
}

/// Saves, opens or decodes a completed download, according to its purpose. `scale` is the screen's scale factor.
fn finish(job: Job, received: Destination, scale: f32) -> Result<Report, Ended> {
    let path = match received {
        Destination::Memory(bytes) => {
            return decode(&job, &bytes, scale).map(|pixels| Report::Decoded(job, pixels, Some(bytes)));
        }
        Destination::File(file) => files::save(file, &job.name).map_err(not_saved)?,
    };
    if job.purpose == Use::Open {
        let mut start = [0; 12];
        if File::open(&path).and_then(|mut file| file.read(&mut start)).is_err() || !is_openable(&start) {
            return Err(Ended::Failed(strings::CANNOT_OPEN.to_string()));
        }
        signal::send(Signal::OpenFile(path.clone()));
    }
    let saved = (job.purpose == Use::Save).then(|| path.to_string_lossy().into_owned());
    Ok(Report::Input(Input::Ended(job.serial, Ended::Done(saved))))
}

/// Whether the first bytes of a file are those of audio, video or a PDF. Checking the name is not enough, because the
/// desktop may choose the program by the file's content.
fn is_openable(start: &[u8]) -> bool {
    [&b"%PDF-"[..], b"\x1a\x45\xdf\xa3", b"OggS", b"ID3", b"RIFF", b"fLaC"].iter().any(|magic| start.starts_with(magic))
        || matches!(start, [0, 0, _, _, b'f', b't', b'y', b'p', ..] | [0xff, 0xe2..=0xfb, ..])
}

fn decode(job: &Job, bytes: &[u8], scale: f32) -> Result<RgbImage, Ended> {
    let (picture, side) = match job.purpose {
        Use::Preview => (Picture::parse_preview(bytes), (THUMBNAIL_SIDE * scale) as u32),
        Use::Avatar => (Picture::parse_preview(bytes), (avatars::SIDE as f32 * scale) as u32),
        Use::View | Use::Save | Use::Open => (Picture::parse(bytes, PICTURE_PIXELS_MAX), VIEWED_SIDE),
    };
    let (sender, pixels) = channel();
    let render = move || _ = sender.send(picture.and_then(|picture| picture.render(side)));
    if job.purpose == Use::View {
        render()
    } else {
        _ = THUMBNAILS.send(Box::new(render))
    }
    pixels.recv().ok().flatten().ok_or_else(|| Ended::Failed(strings::NOT_A_PICTURE.to_string()))
}

#[cfg(test)]
mod tests {
    use client_core::model::{Blob, Details, Message, MessageSource, References};

    use super::*;

    #[test]
    fn webp_is_sent_as_it_is_and_can_be_viewed() {
        let (directory, source) =
            (tempfile::tempdir().unwrap(), include_bytes!("../../tests/fuzz/pictures/alpha.webp"));
        let outbox = Outbox::of_profile(directory.path());
        let picture = prepare(&outbox, Source::Bytes(source.into()), "a.webp").unwrap().cleaned.unwrap();
        let sent = outbox.read(picture.content.key).unwrap();
        assert_eq!((&*picture.name, &sent[..]), ("a.webp", &source[..]));
        let job = Job {
            serial: 1,
            id: 1,
            size: picture.content.size,
            purpose: Use::View,
            name: "a.webp".into(),
            cache_key: None,
        };
        assert!(matches!(finish(job, Destination::Memory(sent), 1.0), Ok(Report::Decoded(..))));
    }

    #[test]
    fn video_gets_a_version_without_its_position() {
        let directory = tempfile::tempdir().unwrap();
        let outbox = Outbox::of_profile(directory.path());
        let tagged = include_bytes!("../../tests/geotags/tagged/iphone.mov");
        let blank = include_bytes!("../../tests/geotags/blank/iphone.mov");
        let Prepared { file, cleaned } = *prepare(&outbox, Source::Bytes(tagged.into()), "no extension").unwrap();
        assert_eq!(outbox.read(file.content.key).unwrap(), tagged);
        assert_eq!(outbox.read(cleaned.unwrap().content.key).unwrap(), blank);
        assert_eq!(prepare(&outbox, Source::Bytes(blank.into()), "a.mov").unwrap().cleaned, None);
    }

    #[test]
    fn opened_attachment_goes_with_its_message() {
        let profile = tempfile::tempdir().unwrap();
        let mut transfers = Transfers::new(profile.path(), || ());
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().to_owned();
        transfers.opened.push(Opened { file: 7, directory });

        let files = vec![Attachment { content: Blob { file: 7, ..Blob::default() }, ..Attachment::default() }];
        let details = Details { references: References { files, ..References::default() }, ..Details::default() };
        let message = Message { number: 1, id: 1, sender: 2, details: details.boxed(), ..Message::default() };
        let mut model = Model::default();
        model.apply_all(&[Delta::Message { conversation: 3, message, source: MessageSource::Stream }]);
        for (number, stays) in [(2, true), (1, false)] {
            transfers.erase_deleted(&model, &[Delta::Deleted { conversation: 3, number }]);
            assert_eq!(path.exists(), stays);
        }
    }

    #[test]
    fn only_media_and_pdf_are_given_to_other_programs() {
        let starts =
            [&b"%PDF-1.7"[..], b"\0\0\0 ftypisom", b"<html>", b"<!--ftyp-->", b"[Desktop Entry]", b"#EXTM3U", b""];
        assert_eq!(starts.map(is_openable), [true, true, false, false, false, false, false]);
    }

    #[test]
    fn files_are_listed_as_paths_or_uris() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a b");
        fs::write(&path, "x").unwrap();
        let (plain, uri) = (path.to_str().unwrap(), format!("file://{}/a%20b\r\n", directory.path().display()));
        assert_eq!(
            [plain, &uri, "dropped words"].map(listed_paths),
            [Some(vec![path.clone()]), Some(vec![path.clone()]), None]
        );
    }
}
