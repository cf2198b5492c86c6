//! Lets the user choose files without blocking the event loop, and uses the result.

use std::path::{Path, PathBuf};

use client_core::app::{Action, Destination, FileAction, LanguageChoice, Msg, Route};
use fltk::prelude::*;

use super::{Choice, Program, Purpose};
use crate::language::{self, FileError};
use crate::strings;
use crate::transfers;
use crate::view::file_dialog::{FileDialog, Wanted};

impl Program {
    /// Opens a file dialog for `purpose`, unless one is already open.
    pub(super) fn choose(&mut self, purpose: Purpose) {
        if self.choice.is_some() {
            return self.decline(&purpose);
        }
        let parent = self.shell.window().os_id();
        let dialog = match &purpose {
            Purpose::Attachments(_) => FileDialog::open(strings::ATTACH.tr(), Wanted::Files, parent),
            Purpose::Avatar(_) => FileDialog::open(strings::CHOOSE_PICTURE_ITEM.tr(), Wanted::File, parent),
            Purpose::Backup(job) => {
                self.transfers.expect_backup(job);
                FileDialog::open(strings::SAVE_BACKUP_TITLE.tr(), Wanted::Destination(job.name.clone()), parent)
            }
            Purpose::Text { name, .. } => {
                FileDialog::open(strings::SAVE.tr(), Wanted::Destination(name.clone()), parent)
            }
            Purpose::Translation => FileDialog::open(strings::TRY_TRANSLATION_ITEM.tr(), Wanted::File, parent),
        };
        self.choice = Some(Choice { dialog, purpose });
    }

    /// Tells the view model that no file was chosen for `purpose`, if it waits for one.
    fn decline(&self, purpose: &Purpose) {
        if let Purpose::Backup(job) = purpose {
            self.shell.ui.post(FileAction::Cancel(job.serial));
        }
    }

    /// Checks whether the file dialog has closed, and if so uses the chosen files.
    pub(super) fn poll_choice(&mut self) {
        let Some(mut paths) = self.choice.as_mut().and_then(|choice| choice.dialog.poll()) else { return };
        let Some(choice) = self.choice.take() else { return };
        if paths.is_empty() {
            return self.decline(&choice.purpose);
        }
        match choice.purpose {
            Purpose::Attachments(route) => self.attach(paths, route),
            Purpose::Avatar(owner) => self.transfers.prepare_avatar(owner, paths.remove(0)),
            Purpose::Backup(job) => self.transfers.save_backup(job, paths.remove(0)),
            Purpose::Text { text, .. } => transfers::save_text(text, paths.remove(0)),
            Purpose::Translation => self.try_translation(&paths[0]),
        }
    }

    /// Asks where to save the PO file of the bundled language with this tag.
    pub(super) fn save_translation(&mut self, tag: &str) {
        if let Some(source) = catalogues::source(tag) {
            self.choose(Purpose::Text { name: format!("samira-{tag}.po"), text: source.into() });
        }
    }

    /// Makes the PO file at `path` the language of the next start, or says why it cannot be used.
    fn try_translation(&self, path: &Path) {
        let ui = &self.shell.ui;
        match language::keep_file(&self.profile, path) {
            Ok(()) => {
                ui.post(Action::SetLanguage(LanguageChoice::File));
                // If the file replaces another, the choice stays the same, and nothing else would tell the user.
                if self.app.borrow().device.languages.shown() == LanguageChoice::File {
                    ui.post(Action::Notice(strings::LANGUAGE_AT_NEXT_START.to_string()));
                }
            }
            Err(FileError::NotSaved(error)) => ui.post(Action::Notice(strings::file_not_saved(&error))),
            Err(FileError::Invalid(error)) => ui.post(Action::Notice(strings::not_a_translation_file(&error))),
            Err(FileError::Unreadable(_)) => ui.post(Action::Notice(strings::CANNOT_OPEN.to_string())),
        }
    }

    /// Navigates back to `route`, where the user opened the file dialog, and attaches the files there. The files are
    /// dropped if that place can no longer be reached.
    fn attach(&mut self, paths: Vec<PathBuf>, mut route: Route) {
        self.flush();
        if let Some(place) = &mut route.place {
            place.conversation = self.app.borrow().current_id(place.conversation);
        }
        self.handle(Destination::Route(Box::new(route.clone())));
        let reached = self.app.borrow().route();
        if reached.place == route.place && reached.screens == route.screens {
            paths.into_iter().for_each(|path| self.transfers.reporter.offer(path));
        }
        self.shell.ui.post(Msg::Tick);
    }
}
