//! The dialog for choosing files. The system's dialog is used if there is one, and FLTK's own otherwise. Neither blocks
//! the event loop.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use fltk::dialog::{FileChooser, FileChooserType};
use fltk::prelude::*;

use crate::look::toolkit;
use crate::platform;
use crate::strings;

/// What the user is asked for.
#[derive(Clone)]
pub(crate) enum Wanted {
    File,
    Files,
    /// The path of a new file, for which this name is suggested.
    Destination(String),
}

pub(crate) struct FileDialog {
    title: &'static str,
    wanted: Wanted,
    system: Receiver<Option<Vec<PathBuf>>>,
    fallback: Option<FileChooser>,
}

impl FileDialog {
    /// Opens the dialog. `parent` is the operating system's id of the window that owns it.
    pub(crate) fn open(title: &'static str, wanted: Wanted, parent: usize) -> Self {
        let (ended, system) = channel();
        let asked = wanted.clone();
        thread::spawn(move || {
            let chosen = match asked {
                Wanted::File => platform::choose_files(title, false, parent),
                Wanted::Files => platform::choose_files(title, true, parent),
                Wanted::Destination(name) => platform::choose_destination(title, &name, parent),
            };
            ended.send(chosen).map(|()| fltk::app::awake())
        });
        Self { title, wanted, system, fallback: None }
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
            let home = dirs::home_dir().unwrap_or_default();
            let (start, kind) = match &self.wanted {
                Wanted::File => (home, FileChooserType::Single),
                Wanted::Files => (home, FileChooserType::Multi),
                Wanted::Destination(name) => (home.join(name), FileChooserType::Create),
            };
            translate_chooser();
            let chooser = self.fallback.insert(FileChooser::new(start, "*", kind, self.title));
            translate_chooser_buttons(chooser);
            // Disable the preview, which would decode untrusted pictures with FLTK's C libraries.
            chooser.set_preview(false);
            chooser.preview_button().iter_mut().for_each(WidgetExt::hide);
            chooser.new_button().iter_mut().for_each(WidgetExt::hide);
            chooser.show();
        }
        chosen
    }
}

/// Sets the labels that FLTK reads when it creates its dialog.
fn translate_chooser() {
    FileChooser::set_filename_label(strings::CHOOSER_FILE_NAME.tr());
    FileChooser::set_show_label(strings::CHOOSER_SHOW.tr());
    FileChooser::set_all_files_label(strings::CHOOSER_ALL_FILES.tr());
    FileChooser::set_custom_filter_label(strings::CHOOSER_CUSTOM_FILTER.tr());
    FileChooser::set_favorites_label(strings::CHOOSER_FAVORITES.tr());
    FileChooser::set_add_favorites_label(strings::CHOOSER_ADD_FAVORITE.tr());
    FileChooser::set_manage_favorites_label(strings::CHOOSER_MANAGE_FAVORITES.tr());
    FileChooser::set_filesystems_label(strings::CHOOSER_FILE_SYSTEMS.tr());
    FileChooser::set_hidden_label(strings::CHOOSER_HIDDEN_FILES.tr());
    FileChooser::set_existing_file_label(strings::CHOOSER_NEEDS_FILE.tr());
}

fn translate_chooser_buttons(chooser: &mut FileChooser) {
    chooser.set_ok_label(strings::CHOOSER_OK.tr());
    // The bindings cannot set `fl_cancel`, so the button is found by the label that FLTK has given it.
    let mut widgets = vec![chooser.window().as_base_widget()];
    while let Some(mut widget) = widgets.pop() {
        if let Some(group) = widget.as_group() {
            widgets.extend(group);
        } else if widget.label() == strings::CANCEL.0.english {
            toolkit::label(&mut widget, strings::CANCEL.tr());
        }
    }
}
