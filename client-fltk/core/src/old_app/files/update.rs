//! Applies each [`Input`], and sends the messages that were waiting for a file.

use super::{Action, Input, Prepared, Use, cards, downloads, id_of, staging};
use crate::command::Command;
use crate::files::{cache_key, media_type};
use crate::model::{Blob, Write};
use crate::old_app::{App, Cmd, Purpose, composer, sending, strings};

pub(in crate::old_app) fn update(app: &mut App, input: Input) -> Vec<Cmd> {
    match input {
        Input::Choose => return vec![Cmd::Files(Action::Choose)],
        Input::Add { source, name, size } => return staging::add(app, source, &name, size),
        Input::Prepared(source, outcome) => return prepared(app, source, outcome),
        Input::Remove(source) => return remove(app, source, true),
        Input::Detach { key, content } => return Vec::from_iter(detach(app, key, content)),
        Input::ToggleAsFiles => staging::toggle_as_files(app),
        Input::NeedPreview(blob, key) => return downloads::start(app, Use::Preview, &blob, "", key),
        // One that has failed is not asked for again.
        Input::NeedAvatar(id) if downloads::find(app, Use::Avatar, id).is_some() => {}
        Input::NeedAvatar(file) => {
            return downloads::start(
                app,
                Use::Avatar,
                &Blob { file, ..Blob::default() },
                "",
                Some(cache_key(0, 0, file)),
            );
        }
        Input::ChooseAvatar => return vec![Cmd::Files(Action::ChooseAvatar)],
        Input::Open(attachment) => {
            return downloads::start(app, Use::Open, &attachment.content, &attachment.name, None);
        }
        Input::View(id) => {
            app.files.viewed = Some(id);
            if let Some(content) = cards::viewed_attachment(app).map(|(_, attachment)| attachment.content.clone()) {
                return downloads::start(app, Use::View, &content, "", None);
            }
        }
        Input::Save(attachment) => {
            return downloads::start(app, Use::Save, &attachment.content, &attachment.name, None);
        }
        Input::Cancel(serial) => return downloads::cancel(app, |job| job.serial == serial),
        Input::ShowFolder(path) => return vec![Cmd::Files(Action::ShowFolder(path))],
        Input::Progress(serial, bytes) => downloads::progressed(app, serial, bytes),
        Input::Ended(serial, ended) => return downloads::ended(app, serial, ended),
    }
    Vec::new()
}

/// Cancels one file of a message in the outbox.
fn detach(app: &App, key: u64, content: u64) -> Option<Cmd> {
    let Write::Send { text, .. } = &app.model.outbox.get(&key)?.write else { return None };
    let purpose = Purpose::Detaching { conversation: app.chat.as_ref()?.id, caption: text.to_string() };
    Some(Cmd::Ask(Command::Detach { key, content }, purpose))
}

/// Stops what has lost its purpose: the download for a viewer that is closed, and everything after a logout or on the
/// server page.
pub(in crate::old_app) fn release_unused(app: &mut App) -> Vec<Cmd> {
    let is_logged_out = app.model.account.is_none() || app.model.is_revoked();
    let is_session_over = is_logged_out || app.server.is_some();
    let viewed = cards::viewed_attachment(app).map(|(_, attachment)| id_of(&attachment.content));
    let mut cmds =
        downloads::cancel(app, |job| is_session_over || (job.purpose == Use::View && viewed != Some(job.id)));
    app.files.viewed = viewed;
    let is_unused = |staged: &&staging::Staged| {
        // The next driver deletes the bytes that belong to no message or draft.
        is_logged_out
            || (is_session_over && staged.prepared.is_none())
            || (staged.conversation == staging::REPORT && !app.panel.is_report_form())
    };
    for source in Vec::from_iter(app.files.staged.iter().filter(is_unused).map(|staged| staged.source)) {
        cmds.extend(remove(app, source, false));
    }
    cmds
}

fn prepared(app: &mut App, source: u64, outcome: Result<Box<Prepared>, String>) -> Vec<Cmd> {
    match (app.files.staged.iter_mut().find(|staged| staged.source == source), outcome) {
        (Some(staged), Ok(mut prepared)) => {
            media_type(&staged.name).unwrap_or_default().clone_into(&mut prepared.file.media_type);
            staged.prepared = Some(*prepared);
            let conversation = staged.conversation;
            if staged.keeps_location() && app.submitted.iter().any(|one| one.sources.contains(&source)) {
                app.notice = Some(strings::LOCATION_NOT_REMOVED.to_owned());
                return sending::drop_file(app, source, false);
            }
            // The text has stayed in the composer, so that a failure could not lose it.
            if app.files.text.take_if(|(of, _)| *of == source).is_some_and(|(_, text)| *text == *composer::text(app)) {
                let mut cmds = sending::send(app, conversation, "");
                cmds.push(Cmd::Write { conversation, text: String::new() });
                return cmds;
            }
            if app.submitted.is_empty() { Vec::new() } else { sending::send_ready(app, conversation) }
        }
        (Some(staged), Err(why)) => {
            app.notice = Some(strings::cannot_attach(&&*staged.name, &why));
            remove(app, source, false)
        }
        (None, outcome) => outcome.map_or_else(|_| Vec::new(), |prepared| prepared.release()),
    }
}

/// Removes a file because the user `is_cancelling` it, or else because it cannot be sent.
fn remove(app: &mut App, source: u64, is_cancelling: bool) -> Vec<Cmd> {
    let removed = app.files.staged.extract_if(.., |staged| staged.source == source);
    let mut cmds: Vec<_> =
        removed.filter_map(|staged| staged.prepared).flat_map(|prepared| prepared.release()).collect();
    cmds.extend(sending::drop_file(app, source, is_cancelling));
    cmds
}
