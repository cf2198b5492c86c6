//! `chat get`, and the attachments of `chat send`.

use std::fs::File;
use std::io::{self, IsTerminal as _, Read as _, Seek as _, Write};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use client_core::admin::Setting;
use client_core::command::{Answer, Command, Ticket};
use client_core::files::{media_type, name_to_send};
use client_core::model::Attachment;
use client_core::sanitize::for_line;
use client_native::env::Clock;
use client_native::net::files::{self, Download, DownloadError, Outbox};
use pictures::geotags::{self, Patched};
use pictures::{Picture, has_picture_signature};
use serde_json::json;
use wire::limits::ATTACHMENTS_MAX;
use wire::v2::file::{PICTURE_BYTES_MAX, PICTURE_PIXELS_MAX, Size};
use wire::v2::{Code, Request};

use crate::CliError;
use crate::client::{Client, unexpected_answer};
use crate::output::Output;

/// Backoff before an interrupted download is resumed. By then the client has noticed if its node is gone.
const RESUME_BACKOFF: Duration = Duration::from_millis(200);

/// Time before a progress bar appears, and between its updates.
const BAR_INTERVAL: Duration = Duration::from_millis(200);

/// Characters of a progress bar, without its label and numbers.
const BAR_CHARS: u64 = 24;

/// The unit of the limit for files, and so the lowest limit while files are allowed.
const MEBIBYTE: u64 = 1 << 20;

/// Bytes at the start of a file that tell whether it is a picture.
const SIGNATURE_BYTES_MAX: u64 = 16;

/// Whether a path on the command line stands for standard input.
pub(crate) fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// A file to attach.
pub(crate) struct Source {
    /// The path that names it.
    path: PathBuf,
    /// The file itself, or a temporary copy of what `stream` has yielded so far.
    file: File,
    /// Standard input, a pipe or a device, until it has ended.
    stream: Option<Box<dyn io::Read>>,
    size: u64,
}

impl Source {
    fn open(path: &Path, stdin_name: Option<&str>) -> io::Result<Self> {
        let (name, stream): (_, Box<dyn io::Read>) = if is_stdin(path) {
            (Path::new(stdin_name.unwrap_or("stdin")), Box::new(io::stdin()))
        } else {
            let file = File::open(path)?;
            let metadata = file.metadata()?;
            // The files in /proc have content, but claim to be empty.
            if metadata.is_file() && metadata.len() > 0 {
                return Ok(Self { path: path.to_owned(), file, stream: None, size: metadata.len() });
            }
            (path, Box::new(file))
        };
        let mut source = Self { path: name.to_owned(), file: tempfile::tempfile()?, stream: Some(stream), size: 0 };
        source.copy_stream(default_bytes_max())?;
        Ok(source)
    }

    /// Copies the stream until it ends, or until the file has more than `bytes_max` bytes.
    fn copy_stream(&mut self, bytes_max: u64) -> io::Result<()> {
        if let Some(stream) = &mut self.stream {
            self.size += io::copy(&mut stream.take((bytes_max + 1).saturating_sub(self.size)), &mut self.file)?;
        }
        if self.size <= bytes_max {
            self.stream = None;
        }
        Ok(())
    }
}

/// Size of the largest file on a site whose administrators have not changed it.
fn default_bytes_max() -> u64 {
    Setting::FileMaxMb.default_value() * MEBIBYTE
}

/// Opens the files to attach. Standard input and pipes are copied to temporary files, so that their writer, which may
/// be another `chat`, finishes before the profile is opened.
pub(crate) fn open(paths: &[PathBuf], stdin_name: Option<&str>) -> Result<Vec<Source>, CliError> {
    match paths.iter().filter(|path| is_stdin(path)).count() {
        0 if stdin_name.is_some() => return Err(CliError::Usage("--file-name needs --file -".to_owned())),
        0 | 1 => {}
        _ => return Err(CliError::Usage("--file - can be given only once".to_owned())),
    }
    if paths.len() > ATTACHMENTS_MAX {
        return Err(CliError::Refused(format!("a message can have at most {ATTACHMENTS_MAX} files")));
    }
    paths.iter().map(|path| Source::open(path, stdin_name).map_err(|error| attach_failed(path, &error))).collect()
}

fn attach_failed(path: &Path, error: &io::Error) -> CliError {
    CliError::Refused(format!("cannot attach {}: {error}", path.display()))
}

/// Refuses files that exceed the site's limit, before any is copied into the outbox.
///
/// A file within the default limit can wait in the outbox without a server, so none is asked for it if the message
/// `is_queued`, and none needs to answer.
pub(crate) fn check_sizes(client: &mut Client, sources: &mut [Source], is_queued: bool) -> Result<(), CliError> {
    let largest = sources.iter().map(|source| source.size).max().unwrap_or(0);
    let is_usual = largest <= default_bytes_max();
    if largest <= MEBIBYTE || is_usual && is_queued || client.connect_unless(is_usual)?.is_some() {
        return Ok(());
    }
    let limit_mb = match client.ask(Command::read(Request::Policy(Default::default()))) {
        Ok(Answer::Policy(policy)) => policy.value(Setting::FileMaxMb),
        Ok(_) => return Err(unexpected_answer()),
        Err(CliError::Unreachable(_)) if is_usual => return Ok(()),
        Err(error) => return Err(error),
    };

    for source in sources {
        source.copy_stream(limit_mb * MEBIBYTE).map_err(|error| attach_failed(&source.path, &error))?;
        if source.size > limit_mb * MEBIBYTE {
            let why = match limit_mb {
                0 => "an administrator has turned files off".to_owned(),
                _ => format!("a file can have at most {limit_mb} MiB"),
            };
            return Err(CliError::RefusedWith(
                Code::FileTooLarge,
                format!("cannot attach {}: {why}", source.path.display()),
            ));
        }
    }
    Ok(())
}

/// Copies files into the outbox. Photos and videos lose their position unless the sender wants the `original`, and a
/// picture gets a preview.
pub(crate) fn attach(outbox: &Outbox, sources: Vec<Source>, original: bool) -> Result<Vec<Attachment>, CliError> {
    let attach = |mut source: Source| {
        attach_one(outbox, &mut source, original).map_err(|error| attach_failed(&source.path, &error))
    };
    sources.into_iter().map(attach).collect()
}

fn attach_one(outbox: &Outbox, source: &mut Source, original: bool) -> io::Result<Attachment> {
    let mut bar = ProgressBar::new();
    source.file.rewind()?;
    let patches = if original { Vec::new() } else { geotags::find_in(&mut source.file)? };
    let content = outbox.add(Patched::new(&source.file, patches), |bytes| bar.show("Reading", bytes, source.size))?;
    let name = name_to_send(&source.path.file_name().unwrap_or_default().to_string_lossy());
    let mut file = Attachment {
        media_type: media_type(&name).unwrap_or_default().to_owned(),
        name,
        content,
        ..Attachment::default()
    };

    if let Some(picture) = read_picture(outbox.open(file.content.key)?)?
        && let Some((preview, (width, height))) = picture.preview()
    {
        file.width = width.into();
        file.height = height.into();
        file.media_type = picture.media_type().to_owned();
        file.preview = Some(outbox.add(&preview[..], drop)?);
    }
    Ok(file)
}

/// Returns `None` if a file is no picture, or too large for one. Only a file that may be one is loaded.
fn read_picture(file: File) -> io::Result<Option<Picture>> {
    let mut bytes = Vec::new();
    (&file).take(SIGNATURE_BYTES_MAX).read_to_end(&mut bytes)?;
    if !has_picture_signature(&bytes) || file.metadata()?.len() > PICTURE_BYTES_MAX {
        return Ok(None);
    }
    // The size of a pipe is not known in advance.
    file.take(PICTURE_BYTES_MAX).read_to_end(&mut bytes)?;
    let fits = bytes.len() as u64 <= PICTURE_BYTES_MAX;
    Ok(fits.then(|| Picture::parse(&bytes, PICTURE_PIXELS_MAX)).flatten())
}

/// Crops a picture for a profile.
pub(crate) fn avatar(path: &Path) -> Result<Vec<u8>, CliError> {
    let failed = |why: String| CliError::Refused(format!("cannot use {}: {why}", path.display()));
    let picture = File::open(path).and_then(read_picture).map_err(|error| failed(error.to_string()))?;
    picture.and_then(|picture| picture.avatar()).ok_or_else(|| {
        failed(format!(
            "it is no JPEG, PNG, GIF or WebP picture of at most 50 megapixels and {} MiB",
            PICTURE_BYTES_MAX / MEBIBYTE
        ))
    })
}

/// Waits for as long as uploads make progress, until the message with this ticket is answered. Returns false once
/// nothing has moved for the client's timeout.
pub(crate) fn wait_for_upload(
    client: &mut Client,
    ticket: Ticket,
    is_answered: impl Fn(&Client) -> Result<bool, CliError>,
) -> Result<bool, CliError> {
    let mut bar = ProgressBar::new();
    loop {
        let before = client.model.upload;
        if !client.wait(|client| Ok(is_answered(client)? || client.model.upload != before))? {
            return Ok(false);
        }
        if is_answered(client)? {
            return Ok(true);
        }
        if let Some(upload) = client.model.upload {
            let label = match client.key(ticket) == Some(upload.key) {
                true if upload.sent == upload.total => "Replicating",
                true => "Uploading",
                false => "Earlier message",
            };
            bar.show(label, upload.sent, upload.total);
        }
    }
}

/// Runs `chat get`: saves the attachments of a message in `directory`, or writes the only one to standard output.
pub(crate) fn get(
    mut client: Client,
    who: &str,
    number: u64,
    directory: &Path,
    out: &mut Output,
) -> Result<(), CliError> {
    let conversation = client.conversation(who)?.id;
    // An import may have added files since the message was cached.
    client.settle(&[conversation])?;
    let message = client.message(conversation, number)?;
    let attachments = message
        .as_ref()
        .ok_or_else(|| CliError::RefusedWith(Code::NoSuchMessage, format!("there is no message #{number}")))?
        .files();
    match (attachments, directory == Path::new("-")) {
        ([], _) => return Err(CliError::Refused(format!("message #{number} has no files"))),
        (_, true) if io::stdout().is_terminal() => {
            return Err(CliError::Usage("a file is not written to a terminal: redirect standard output".to_owned()));
        }
        ([one], true) => return download(&mut client, one, io::stdout().lock())?.flush().map_err(write_failed),
        (_, true) => return Err(CliError::Usage(format!("message #{number} has several files: name a directory"))),
        (_, false) => {}
    }
    save(&mut client, attachments, directory, out)
}

/// Downloads attachments into a directory.
pub(crate) fn save(
    client: &mut Client,
    attachments: &[Attachment],
    directory: &Path,
    out: &mut Output,
) -> Result<(), CliError> {
    let failed = |error| CliError::Refused(format!("cannot save in {}: {error}", directory.display()));
    for attachment in attachments {
        let file = download(client, attachment, files::temporary_in(directory).map_err(failed)?)?;
        let path = directory.join(files::save(file, &attachment.name).map_err(failed)?.file_name().unwrap_or_default());
        let path = path.to_string_lossy();
        let size = attachment.content.size;
        let value = json!({"type": "file", "name": &*attachment.name, "path": path, "size": size});
        out.either(&value, &format!("saved {} ({})", for_line(&path), Size(size)));
    }
    Ok(())
}

/// Downloads and verifies one file. It gives up once nothing has arrived for the client's timeout.
fn download<W: Write>(client: &mut Client, attachment: &Attachment, to: W) -> Result<W, CliError> {
    let mut download = Download::new(to);
    let mut bar = ProgressBar::new();
    let mut moved = Clock::start();
    loop {
        let Answer::Location(from) = client.ask(Command::Fetch { file: attachment.content.file })? else {
            return Err(unexpected_answer());
        };
        let progress = |bytes| {
            moved = Clock::start();
            bar.show("Downloading", bytes, from.size);
        };
        match download.resume(&from, progress) {
            Ok(()) => return Ok(download.into_inner()),
            Err(DownloadError::Interrupted(_)) if moved.elapsed() < client.timeout => thread::sleep(RESUME_BACKOFF),
            Err(DownloadError::Interrupted(why)) => {
                return Err(CliError::Unreachable(format!("not downloaded: {why}")));
            }
            Err(DownloadError::Write(error)) => return Err(write_failed(error)),
            Err(error @ DownloadError::WrongHash) => return Err(CliError::Refused(error.to_string())),
        }
    }
}

fn write_failed(error: io::Error) -> CliError {
    match error.kind() {
        io::ErrorKind::BrokenPipe => CliError::OutputClosed,
        _ => CliError::Refused(format!("cannot write the file: {error}")),
    }
}

/// A progress bar on standard error, if that is a terminal. It is erased when dropped.
pub(crate) struct ProgressBar {
    drawn: Clock,
    is_shown: bool,
}

impl ProgressBar {
    pub(crate) fn new() -> Self {
        Self { drawn: Clock::start(), is_shown: false }
    }

    fn show(&mut self, label: &str, done: u64, total: u64) {
        if !self.is_due() {
            return;
        }
        let filled = (done.saturating_mul(BAR_CHARS) / total.max(1)).min(BAR_CHARS) as usize;
        let bar = "█".repeat(filled) + &"░".repeat(BAR_CHARS as usize - filled);
        self.draw(&format!("{label} {bar} {} of {}", Size(done), Size(total)));
    }

    /// Shows the bytes of a transfer whose size is not known.
    pub(crate) fn show_count(&mut self, label: &str, done: u64) {
        if self.is_due() {
            self.draw(&format!("{label} {}", Size(done)));
        }
    }

    fn is_due(&self) -> bool {
        self.drawn.elapsed() >= BAR_INTERVAL && io::stderr().is_terminal()
    }

    fn draw(&mut self, line: &str) {
        let _ = write!(io::stderr(), "\r{line}\x1b[K");
        self.drawn = Clock::start();
        self.is_shown = true;
    }
}

impl Drop for ProgressBar {
    fn drop(&mut self) {
        if self.is_shown {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
    }
}
