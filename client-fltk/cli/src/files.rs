//! `chat get`, and the attachments of `chat send`.

use std::fs::File;
use std::io::{self, IsTerminal as _, Seek as _, Write};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use client_core::command::{Answer, Command, Ticket};
use client_core::files::{is_camera_video, is_photo, media_type, name_to_send};
use client_core::model::Attachment;
use client_core::sanitize::for_line;
use client_native::env::Clock;
use client_native::net::files::{self, Download, DownloadError, Outbox};
use pictures::Picture;
use serde_json::json;
use wire::v2::Code;
use wire::v2::file::{PICTURE_BYTES_MAX, PICTURE_PIXELS_MAX, Size};

use crate::CliError;
use crate::client::{Client, unexpected_answer};
use crate::output::{Output, warn};

/// Backoff before an interrupted download is resumed. By then the client has noticed if its node is gone.
const RESUME_BACKOFF: Duration = Duration::from_millis(200);

/// Time before a progress bar appears, and between its updates.
const BAR_INTERVAL: Duration = Duration::from_millis(200);

/// Characters of a progress bar, without its label and numbers.
const BAR_CHARS: u64 = 24;

/// Whether a path on the command line stands for standard input.
pub(crate) fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Opens the files to attach, and returns each with the path that names it. Standard input is copied to a temporary
/// file, so that its writer, which may be another `chat`, finishes before the profile is opened.
pub(crate) fn open(paths: &[PathBuf], stdin_name: Option<&str>) -> Result<Vec<(PathBuf, File)>, CliError> {
    match paths.iter().filter(|path| is_stdin(path)).count() {
        0 if stdin_name.is_some() => return Err(CliError::Usage("--file-name needs --file -".to_owned())),
        0 | 1 => {}
        _ => return Err(CliError::Usage("--file - can be given only once".to_owned())),
    }
    let open = |path: &PathBuf| {
        if !is_stdin(path) {
            return Ok((path.clone(), File::open(path)?));
        }
        let mut copy = tempfile::tempfile()?;
        io::copy(&mut io::stdin(), &mut copy)?;
        copy.rewind()?;
        Ok((stdin_name.unwrap_or("stdin").into(), copy))
    };
    paths.iter().map(|path| open(path).map_err(|error| attach_failed(path, &error))).collect()
}

fn attach_failed(path: &Path, error: &io::Error) -> CliError {
    CliError::Refused(format!("cannot attach {}: {error}", path.display()))
}

/// Copies files into the outbox, byte for byte. A picture gets a preview.
pub(crate) fn attach(outbox: &Outbox, sources: Vec<(PathBuf, File)>) -> Result<Vec<Attachment>, CliError> {
    let attach = |path: &Path, source: File| {
        let mut bar = ProgressBar::new();
        let size = source.metadata()?.len();
        let content = outbox.add(source, |bytes| bar.show("Reading", bytes, size))?;
        let name = name_to_send(&path.file_name().unwrap_or_default().to_string_lossy());
        let bytes = (content.size <= PICTURE_BYTES_MAX).then(|| outbox.read(content.key)).transpose()?;
        let mut file = Attachment {
            media_type: media_type(&name).unwrap_or_default().to_owned(),
            name,
            content,
            ..Attachment::default()
        };
        let picture = bytes.and_then(|bytes| Picture::parse(&bytes, PICTURE_PIXELS_MAX));
        let has_no_metadata = picture.as_ref().is_some_and(|picture| picture.bytes().len() as u64 == file.content.size);
        if is_camera_video(&file.name) || (is_photo(&file.name) && !has_no_metadata) {
            warn(format!("{} is sent with its metadata, which may show where it was taken", for_line(&file.name)));
        }
        if let Some(picture) = picture
            && let Some((preview, (width, height))) = picture.preview()
        {
            file.width = width.into();
            file.height = height.into();
            file.media_type = picture.media_type().to_owned();
            file.preview = Some(outbox.add(&preview[..], drop)?);
        }
        io::Result::Ok(file)
    };
    sources
        .into_iter()
        .map(|(path, source)| attach(&path, source).map_err(|error| attach_failed(&path, &error)))
        .collect()
}

/// Crops a picture for a profile.
pub(crate) fn avatar(path: &Path) -> Result<Vec<u8>, CliError> {
    let failed = |why: String| CliError::Refused(format!("cannot use {}: {why}", path.display()));
    let bytes = std::fs::read(path).map_err(|error| failed(error.to_string()))?;
    Picture::parse(&bytes, PICTURE_PIXELS_MAX)
        .and_then(|picture| picture.avatar())
        .ok_or_else(|| failed("it is no JPEG, PNG, GIF or WebP picture".into()))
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
