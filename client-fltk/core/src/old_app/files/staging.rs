//! The files that wait above the composer. They are read at once, so that errors show before the user sends.

use wire::limits::ATTACHMENTS_MAX;
use wire::v2::file::Size;

use super::{Action, Input};
use crate::admin::Setting;
use crate::files::name_to_send;
use crate::model::{Attachment, Prepared, Text};
use crate::old_app::panel::update::admin::ask_policy;
use crate::old_app::{App, Cmd, Msg, rooms, strings};

/// In place of a conversation: the form for a report.
pub(super) const REPORT: u64 = 0;

#[derive(Debug)]
pub(super) struct Staged {
    pub(super) source: u64,
    pub(super) conversation: u64,
    pub(super) name: Text,
    pub(super) prepared: Option<Prepared>,
    /// Whether it is sent byte for byte even if it is a picture. That is the same for all files of a message.
    as_file: bool,
}

fn release(attachment: &Attachment) -> impl Iterator<Item = Cmd> {
    attachment.blobs().map(|blob| Cmd::Files(Action::Release(blob.key)))
}

impl Prepared {
    pub(super) fn release(&self) -> Vec<Cmd> {
        self.keys().map(|key| Cmd::Files(Action::Release(key))).collect()
    }

    /// The form that is sent, and the other one.
    fn choose(&self, as_file: bool) -> (&Attachment, Option<&Attachment>) {
        match &self.picture {
            Some(picture) if !as_file => (picture, Some(&self.file)),
            picture => (&self.file, picture.as_ref()),
        }
    }
}

impl Staged {
    fn new(conversation: u64, (prepared, as_file): (Prepared, bool)) -> Self {
        Self {
            source: prepared.file.content.key,
            conversation,
            name: prepared.file.name.as_str().into(),
            prepared: Some(prepared),
            as_file,
        }
    }

    /// Whether it may be a photo, and its metadata cannot be removed.
    pub(super) fn keeps_location(&self) -> bool {
        self.prepared.as_ref().is_some_and(|prepared| prepared.picture.is_none()) && is_photo(&self.name)
    }
}

impl super::Files {
    /// Whether none of these sources is still being read.
    pub(in crate::old_app) fn are_read(&self, sources: &[u64]) -> bool {
        self.staged.iter().all(|staged| staged.prepared.is_some() || !sources.contains(&staged.source))
    }

    /// Whether a conversation has files that are not yet in the outbox.
    pub(in crate::old_app) fn has_any(&self, conversation: u64) -> bool {
        self.staged.iter().any(|staged| staged.conversation == conversation)
    }
}

/// Where files can be added: [`REPORT`], or the composer of the conversation with this id.
fn destination(app: &App) -> Option<u64> {
    if app.panel.is_report_form() {
        return Some(REPORT);
    }
    let chat = app.chat.as_ref().filter(|chat| !chat.is_editing())?;
    (rooms::why_disabled(app, chat.id).is_none() && rooms::why_read_only(app).is_none()).then_some(chat.id)
}

/// The files above the composer, including those that were submitted and wait for one that is being read.
fn shown(app: &App) -> impl Iterator<Item = &Staged> {
    app.files.staged.iter().filter(|staged| Some(staged.conversation) == destination(app))
}

/// Caption with which a file was submitted; `None` before Enter.
fn caption<'a>(app: &'a App, staged: &Staged) -> Option<&'a str> {
    app.submitted.iter().find(|one| one.sources.contains(&staged.source)).map(|one| &*one.text)
}

fn in_composer(app: &App) -> impl Iterator<Item = &Staged> {
    shown(app).filter(|staged| caption(app, staged).is_none())
}

pub(in crate::old_app) fn in_composer_sources(app: &App) -> Vec<u64> {
    in_composer(app).map(|staged| staged.source).collect()
}

/// Input that lets the user choose files; `None` if none can be attached.
pub fn attach(app: &App) -> Option<Msg> {
    destination(app).map(|_| Input::Choose.into())
}

/// Whether the composer has files, so that it can be sent without a text.
pub fn is_any_staged(app: &App) -> bool {
    in_composer(app).next().is_some()
}

/// The source, name and size or state of each file above the composer.
pub fn staged(app: &App) -> Vec<(u64, String, String)> {
    let detail = |staged: &Staged| {
        if let Some(caption) = caption(app, staged) {
            return strings::dotted([strings::SENDING_FILE, &strings::one_line(caption)]);
        }
        let Some(prepared) = &staged.prepared else { return strings::READING_FILE.to_owned() };
        let warning = if staged.keeps_location() { strings::KEEPS_LOCATION } else { "" };
        strings::dotted([warning, &Size(prepared.choose(staged.as_file).0.content.size).to_string()])
    };
    shown(app).map(|staged| (staged.source, staged.name.to_string(), detail(staged))).collect()
}

/// The pictures above the composer, with their sources.
pub(super) fn pictures(app: &App) -> impl Iterator<Item = (u64, &Attachment)> {
    shown(app).filter_map(|staged| Some((staged.source, staged.prepared.as_ref()?.picture.as_ref()?)))
}

/// Number under which the program caches the preview of a file above the composer.
pub fn staged_preview(app: &App, source: u64) -> Option<u64> {
    Some(pictures(app).find(|&(of, _)| of == source)?.1.preview.as_ref()?.key)
}

/// Whether a file with this name may come from a camera.
fn is_photo(name: &str) -> bool {
    let extension = name.rsplit('.').next().unwrap_or_default();
    ["jpg", "jpeg", "heic", "heif", "avif", "dng"].iter().any(|known| extension.eq_ignore_ascii_case(known))
}

fn as_files(app: &App) -> bool {
    in_composer(app).any(|staged| staged.as_file)
}

pub(super) fn toggle_as_files(app: &mut App) {
    let (sources, as_file) = (in_composer_sources(app), !as_files(app));
    app.files
        .staged
        .iter_mut()
        .filter(|staged| sources.contains(&staged.source))
        .for_each(|staged| staged.as_file = as_file);
}

/// Whether pictures are sent as their original files, and what that means; `None` if the composer has no picture.
pub fn picture_choice(app: &App) -> Option<(bool, &'static str)> {
    let as_files = as_files(app);
    in_composer(app).find_map(|staged| staged.prepared.as_ref()?.picture.as_ref())?;
    Some((as_files, if as_files { strings::AS_FILES_ABOUT } else { strings::AS_PICTURES_ABOUT }))
}

/// Items for the menu of the conversation, so that the keyboard reaches the staged files.
pub(in crate::old_app) fn staged_actions(app: &App) -> impl Iterator<Item = (&'static str, Input)> {
    let label = |(as_files, _)| if as_files { strings::SEND_AS_PICTURES } else { strings::SEND_AS_FILES };
    let toggle = picture_choice(app).map(|choice| (label(choice), Input::ToggleAsFiles));
    let remove = shown(app).last().map(|staged| (strings::REMOVE_LAST_FILE, Input::Remove(staged.source)));
    toggle.into_iter().chain(remove)
}

pub(super) fn add(app: &mut App, source: u64, name: &str, size: u64) -> Vec<Cmd> {
    let (name, release) = (name_to_send(name), Cmd::Files(Action::Release(source)));
    let Some(conversation) = destination(app) else { return vec![release] };
    app.notice = match app.policy.as_ref().map(|policy| policy.value(Setting::FileMaxMb)) {
        _ if in_composer(app).count() >= ATTACHMENTS_MAX => Some(strings::too_many_files(&ATTACHMENTS_MAX)),
        Some(0) => Some(strings::FILES_OFF.to_owned()),
        Some(mb) if size.div_ceil(1 << 20) > mb => Some(strings::file_too_large(&name, &strings::mebibytes(mb))),
        Some(_) | None => {
            app.files.staged.push(Staged {
                source,
                conversation,
                name: (*name).into(),
                prepared: None,
                as_file: as_files(app),
            });
            return vec![Cmd::Files(Action::Prepare(source, name)), Cmd::FocusFirst];
        }
    };
    // An administrator may have raised the limit since the policy was read.
    vec![release, ask_policy()]
}

/// The files in the form for a report; `None` until all are read.
pub(in crate::old_app) fn screenshots(app: &App) -> Option<Vec<&Attachment>> {
    shown(app).map(|staged| Some(staged.prepared.as_ref()?.choose(staged.as_file).0)).collect()
}

/// Takes the files of a message, and adds the commands that release their other forms.
pub(in crate::old_app) fn take(app: &mut App, sources: &[u64], cmds: &mut Vec<Cmd>) -> Vec<Attachment> {
    let taken = app.files.staged.extract_if(.., |staged| sources.contains(&staged.source));
    let choose = |staged: Staged| {
        let (sent, other) = staged.prepared.as_ref()?.choose(staged.as_file);
        cmds.extend(other.into_iter().flat_map(release));
        Some(sent.clone())
    };
    taken.filter_map(choose).collect()
}

/// Returns the files of a message that the driver did not accept to the composer.
pub(in crate::old_app) fn put_back(app: &mut App, conversation: u64, files: Vec<Attachment>) {
    app.files
        .staged
        .extend(files.into_iter().map(|file| Staged::new(conversation, (Prepared { file, picture: None }, false))));
}

/// The files that belong into drafts, with their conversations.
pub(in crate::old_app) fn drafted(app: &App) -> impl Iterator<Item = (u64, (Prepared, bool))> {
    let unsent =
        app.files.staged.iter().filter(|staged| staged.conversation != REPORT && caption(app, staged).is_none());
    unsent.filter_map(|staged| Some((staged.conversation, (staged.prepared.clone()?, staged.as_file))))
}

/// Replaces the [`drafted`] files of a conversation.
pub(in crate::old_app) fn restore(app: &mut App, conversation: u64, files: Vec<(Prepared, bool)>) {
    let mut all = std::mem::take(&mut app.files.staged);
    all.retain(|staged| {
        staged.conversation != conversation || staged.prepared.is_none() || caption(app, staged).is_some()
    });
    app.files.staged = files.into_iter().map(|file| Staged::new(conversation, file)).chain(all).collect();
}

/// Attaches the draft of a conversation as a file, which is sent once it is stored.
pub(in crate::old_app) fn attach_text(app: &mut App, conversation: u64) -> Vec<Cmd> {
    app.files.last_serial += 1;
    let (source, text) = (app.files.last_serial, Text::from(app.drafts.of(conversation)));
    let mut cmds = vec![Cmd::Files(Action::Keep(source, text.clone()))];
    cmds.extend(add(app, source, strings::TEXT_FILE_NAME, text.len() as u64));
    app.files.text = Some((source, text));
    cmds
}
