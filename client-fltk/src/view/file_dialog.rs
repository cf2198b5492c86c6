//! The dialog for choosing files. The system's dialog is used if there is one, and FLTK's own otherwise. Neither blocks
//! the event loop.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use fltk::dialog::{FileChooser, FileChooserType};
use fltk::prelude::*;

use crate::platform;

pub(crate) struct FileDialog {
    title: &'static str,
    is_multiple: bool,
    system: Receiver<Option<Vec<PathBuf>>>,
    fallback: Option<FileChooser>,
}

impl FileDialog {
    /// Opens the dialog. `parent` is the operating system's id of the window that owns it.
    pub(crate) fn open(title: &'static str, is_multiple: bool, parent: usize) -> Self {
        let (ended, system) = channel();
        thread::spawn(move || {
            ended.send(platform::choose_files(title, is_multiple, parent)).map(|()| fltk::app::awake())
        });
        Self { title, is_multiple, system, fallback: None }
    }

    /// Returns the chosen files once the dialog has closed, and `None` while it is open. The list is empty if the user
    /// cancelled.
    pub(crate) fn poll(&mut self) -> Option<Vec<PathBuf>> {
        if let Some(chooser) = &mut self.fallback {
            return (!chooser.shown())
                .then(|| (1..=chooser.count()).filter_map(|at| chooser.value(at)).map(PathBuf::from).collect());
        }
        let chosen = self.system.try_recv().ok()?;
        if chosen.is_none() {
            let kind = if self.is_multiple { FileChooserType::Multi } else { FileChooserType::Single };
            let chooser =
                self.fallback.insert(FileChooser::new(dirs::home_dir().unwrap_or_default(), "*", kind, self.title));
            // Disable the preview, which would decode untrusted pictures with FLTK's C libraries.
            chooser.set_preview(false);
            chooser.preview_button().iter_mut().for_each(WidgetExt::hide);
            chooser.new_button().iter_mut().for_each(WidgetExt::hide);
            chooser.show();
        }
        chosen
    }
}
