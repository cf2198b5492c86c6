//! Downloads. Each attempt asks for a new location, so a download continues on another node after a failover.

use wire::v2::{Request, request};

use super::{Action, Input, attachments, id_of, preview_of, staging};
use crate::command::{Answer, Command, Failure};
use crate::files::{cache_key, evicted};
use crate::model::{Blob, Delta, LinkState, Text};
use crate::old_app::chat::RowId;
use crate::old_app::{App, Cmd, Msg, Purpose, strings};

/// Previews that are downloaded at a time.
const PREVIEWS_MAX: usize = 4;

/// Previews of the panel that are loaded. All stay in memory while it is open.
const PANEL_PREVIEWS_MAX: usize = 64;

/// Attempts in a row that bring no byte, after which a download fails. They are a second apart, which outlasts a failover.
const ATTEMPTS_MAX: u32 = 12;

/// What a file is downloaded for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Use {
    /// The program decodes it, if it has at most [`crate::files::PREVIEW_PIXELS_MAX`] pixels, and caches it.
    Preview,
    /// The same for the viewer, up to [`crate::files::PICTURE_PIXELS_MAX`] pixels.
    View,
    /// The program saves it.
    Save,
    /// The program plays it, or opens it in a viewer of the system or the browser.
    Open,
    /// Like [`Use::Preview`], for the picture of a person or a room.
    Avatar,
}

/// A download, as the program needs to know it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Job {
    /// Number that tells this download from all others, and is the same in each attempt.
    pub serial: u64,
    /// Id of the file, or the key of its bytes in the outbox.
    pub id: u64,
    /// Size that the message has announced, in bytes.
    pub size: u64,
    /// What the file is for.
    pub purpose: Use,
    /// Name that the sender has chosen, for [`Use::Save`].
    pub name: Text,
    /// [`cache_key`] under which the program keeps the bytes, if it does.
    pub cache_key: Option<String>,
}

/// How an attempt has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ended {
    /// The file is complete and verified. If it was saved, and the program knows where, this has the path.
    Done(Option<String>),
    /// It can be resumed. The program has waited for a second before it reports this.
    Interrupted(String),
    /// The cache does not have it.
    NotCached,
    /// Another attempt would fail too.
    Failed(String),
}

#[derive(Debug)]
pub(super) struct Download {
    pub(super) job: Job,
    pub(super) bytes: u64,
    attempts: u32,
    pub(super) state: State,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum State {
    Running,
    Offline,
    Saved(String),
    Failed(String),
}

pub(super) fn find(app: &App, purpose: Use, id: u64) -> Option<&Download> {
    app.files.downloads.iter().find(|download| (download.job.purpose, download.job.id) == (purpose, id))
}

fn by_serial(app: &mut App, serial: u64) -> Option<&mut Download> {
    app.files.downloads.iter_mut().find(|download| download.job.serial == serial)
}

fn fetch(job: &Job) -> Cmd {
    let command = match job.purpose {
        Use::Avatar => Command::read(Request::Picture(request::Picture { picture: job.id })),
        Use::Preview | Use::View | Use::Save | Use::Open => Command::Fetch { file: job.id },
    };
    Cmd::Ask(command, Purpose::Fetch(job.serial))
}

/// Inputs that load the previews of the panel and of these rows, as far as the program has not `cached` them.
pub fn missing_previews(app: &App, rows: &mut dyn Iterator<Item = RowId>, cached: &dyn Fn(u64) -> bool) -> Vec<Msg> {
    let is_running = |download: &&Download| download.job.purpose == Use::Preview && download.state == State::Running;
    let free = PREVIEWS_MAX.saturating_sub(app.files.downloads.iter().filter(is_running).count());
    let others = app
        .panel
        .attachments()
        .into_iter()
        .filter(|one| one.preview.is_some())
        .take(PANEL_PREVIEWS_MAX)
        .chain(staging::pictures(app).map(|(_, one)| one))
        .map(|one| (None, one));
    let all =
        others.chain(rows.flat_map(|row_id| attachments(app, row_id).iter().map(move |one| (row_id.number(), one))));
    let need = |(number, attachment): (Option<u64>, _)| {
        let blob = preview_of(attachment)
            .filter(|blob| !cached(id_of(blob)) && find(app, Use::Preview, id_of(blob)).is_none())?;
        Some(
            Input::NeedPreview(
                blob.clone(),
                app.chat.as_ref().zip(number).map(|(chat, number)| cache_key(chat.id, number, blob.file)),
            )
            .into(),
        )
    };
    // `cached` hears of all of them, so that a program knows which to keep.
    let mut missing = Vec::from_iter(all.filter_map(need));
    missing.truncate(free);
    missing
}

/// Keeps the preview of a message that is deleted from entering the cache afterwards.
pub(in crate::old_app) fn cancel_evicted(app: &mut App, deltas: &[Delta]) -> Vec<Cmd> {
    cancel(app, |job| {
        job.cache_key.as_ref().is_some_and(|key| deltas.iter().filter_map(evicted).any(|keys| keys.contains(key)))
    })
}

pub(super) fn start(app: &mut App, purpose: Use, blob: &Blob, name: &str, cache_key: Option<String>) -> Vec<Cmd> {
    let id = id_of(blob);
    if find(app, purpose, id).is_some_and(|download| download.state == State::Running) {
        return Vec::new();
    }
    // A card shows the state of saving or of opening, whichever was asked for last.
    let kind = |purpose| if purpose == Use::Open { Use::Save } else { purpose };
    let mut cmds = cancel(app, |job| (job.purpose, job.id) == (purpose, id));
    app.files
        .downloads
        .retain(|it| (kind(it.job.purpose), it.job.id) != (kind(purpose), id) || it.state == State::Running);
    app.files.last_serial += 1;
    let job = Job { serial: app.files.last_serial, id, size: blob.size, purpose, name: name.into(), cache_key };
    cmds.push(if blob.file == 0 || job.cache_key.is_some() {
        Cmd::Files(Action::Download(job.clone(), None))
    } else {
        fetch(&job)
    });
    app.files.downloads.push(Download { job, bytes: 0, attempts: 0, state: State::Running });
    cmds
}

pub(in crate::old_app) fn fetched(app: &mut App, serial: u64, outcome: Result<Answer, Failure>) -> Vec<Cmd> {
    let is_online = app.model.link.state == LinkState::Online;
    let Some(download) = by_serial(app, serial) else { return Vec::new() };
    match outcome {
        // A preview is held in memory, so its size must be the one that was checked.
        Ok(Answer::Location(from)) if from.size == download.job.size => {
            vec![Cmd::Files(Action::Download(download.job.clone(), Some(from)))]
        }
        Ok(Answer::Image(bytes)) => vec![Cmd::Files(Action::Decode(download.job.clone(), bytes))],
        Ok(_) => ended(app, serial, Ended::Failed(strings::NO_PREVIEW.to_owned())),
        Err(Failure::Refused(refusal)) => ended(app, serial, Ended::Failed(refusal.text)),
        Err(failure) if is_online => ended(app, serial, Ended::Interrupted(failure.to_string())),
        Err(_) => {
            download.state = State::Offline;
            Vec::new()
        }
    }
}

pub(super) fn progressed(app: &mut App, serial: u64, bytes: u64) {
    if let Some(download) = by_serial(app, serial).filter(|download| bytes > download.bytes) {
        (download.bytes, download.attempts) = (bytes, 0);
    }
}

pub(super) fn ended(app: &mut App, serial: u64, ended: Ended) -> Vec<Cmd> {
    let Some(download) = by_serial(app, serial) else { return Vec::new() };
    download.attempts += 1;
    download.state = match ended {
        Ended::NotCached => return vec![fetch(&download.job)],
        Ended::Interrupted(_) if download.attempts < ATTEMPTS_MAX => return vec![fetch(&download.job)],
        Ended::Interrupted(why) | Ended::Failed(why) => State::Failed(strings::sentence(&why)),
        Ended::Done(Some(path)) => State::Saved(path),
        Ended::Done(None) => {
            app.files.downloads.retain(|download| download.job.serial != serial);
            return Vec::new();
        }
    };
    vec![Cmd::Files(Action::Cancel(serial))]
}

pub(super) fn cancel(app: &mut App, is_cancelled: impl Fn(&Job) -> bool) -> Vec<Cmd> {
    let cancelled = app.files.downloads.extract_if(.., |download| is_cancelled(&download.job));
    cancelled.map(|download| Cmd::Files(Action::Cancel(download.job.serial))).collect()
}

/// Continues the downloads that wait for a connection. Views ask again for the previews that they still need.
pub(in crate::old_app) fn retry_offline(app: &mut App) -> Vec<Cmd> {
    app.files.downloads.retain(|download| download.job.purpose != Use::Preview || download.state == State::Running);
    let is_due = |it: &&mut Download| {
        it.state == State::Offline || (it.job.purpose == Use::Avatar && it.attempts >= ATTEMPTS_MAX)
    };
    let offline = app.files.downloads.iter_mut().filter(is_due);
    let resume = |download: &mut Download| {
        download.state = State::Running;
        fetch(&download.job)
    };
    offline.map(resume).collect()
}
