//! Lets the user choose files without blocking the event loop, and uses the result.

use std::path::PathBuf;

use client_core::app::{Destination, FileAction, Msg, Route, strings};
use fltk::prelude::*;

use super::{Choice, Program, Purpose};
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
            Purpose::Attachments(_) => FileDialog::open(strings::ATTACH, Wanted::Files, parent),
            Purpose::Avatar(_) => FileDialog::open(strings::CHOOSE_PICTURE_ITEM, Wanted::File, parent),
            Purpose::Backup(job) => {
                self.transfers.expect_backup(job);
                FileDialog::open(strings::SAVE_BACKUP_TITLE, Wanted::Destination(job.name.clone()), parent)
            }
            Purpose::Text { name, .. } => FileDialog::open(strings::SAVE, Wanted::Destination(name.clone()), parent),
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
