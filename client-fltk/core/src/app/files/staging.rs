//! The files that wait to be sent. They are read at once, so that errors show before the user sends.

use std::io;

use wire::limits::ATTACHMENTS_MAX;

use super::cards::thumbnail_of;
use crate::admin::{Policy, Setting};
use crate::app::base::{Action, CacheUpdate, Cmd, Output, Screen, Task};
use crate::app::strings;
use crate::files::{icon_of, is_camera_video, is_photo, media_type, name_to_send};
use crate::icon::Icon;
use crate::model::{Attachment, Prepared, Text};

/// Why the program could not read an attached file.
#[derive(Debug, thiserror::Error)]
pub enum PrepareError {
    /// The path names a directory, a pipe or a device.
    #[error("it is not a file")]
    NotAFile,
    /// Reading the file or copying it into the profile has failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The browser's script has thrown an exception while it read or stored the file.
    #[error("{message}")]
    Script {
        /// The `message` property of the exception.
        message: String,
    },
    /// The user has connected to another server, whose driver deletes the bytes of files that are in no draft.
    #[error("the connection was changed while it was being read")]
    ServerChanged,
}

/// The files of one message or report. Their owner must [release](Staging::release) or [take](Staging::take) them, or
/// their bytes stay on disk until the next start.
#[derive(Debug, Default)]
pub(in crate::app) struct Staging {
    files: Vec<Staged>,
}

#[derive(Debug)]
struct Staged {
    source: u64,
    name: Text,
    /// `None` while the program reads the file.
    prepared: Option<Prepared>,
    /// Whether it is sent byte for byte even if it is a picture.
    as_file: bool,
}

/// A file that waits to be sent, as a view shows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StagedFile {
    /// Its number for [`FileAction::Remove`](crate::app::FileAction::Remove).
    pub source: u64,
    /// Its name.
    pub name: String,
    /// Its size or its state.
    pub detail: String,
    /// Symbol for its type, which is shown unless it has a preview.
    pub icon: Icon,
    /// Number under which the program caches its preview, if it is a picture or a video.
    pub preview: Option<u64>,
    /// The screen on which the user describes it, if it is a picture.
    pub describe: Option<Screen>,
    /// True if it has a description.
    pub is_described: bool,
}

impl Staged {
    /// The version that is sent, which is the processed picture or the original file; `None` until the file is read.
    fn attachment(&self) -> Option<&Attachment> {
        let prepared = self.prepared.as_ref()?;
        Some(prepared.picture.as_ref().filter(|_| !self.as_file).unwrap_or(&prepared.file))
    }

    fn picture(&self) -> Option<&Attachment> {
        self.prepared.as_ref()?.picture.as_ref()
    }

    /// The version that has a preview, if there is one.
    fn previewed(&self) -> Option<&Attachment> {
        self.picture().or(self.attachment()).filter(|attachment| thumbnail_of(attachment).is_some())
    }

    /// Whether it may be a photo, and reading it has shown that its metadata cannot be removed.
    fn is_uncleaned_photo(&self) -> bool {
        self.prepared.is_some() && self.picture().is_none() && is_photo(&self.name)
    }

    fn detail(&self) -> String {
        // Videos are never cleaned, so their warning need not wait until they are read.
        let keeps_location = is_camera_video(&self.name) || self.is_uncleaned_photo();
        let warning = if keeps_location { strings::KEEPS_LOCATION.tr() } else { "" };
        match self.attachment() {
            Some(attachment) => strings::dotted([warning, &strings::size(attachment.content.size)]),
            None => strings::dotted([warning, strings::READING_FILE.tr()]),
        }
    }
}

impl Staging {
    /// Restores files that were read earlier, each with whether its original is to be sent.
    pub(in crate::app) fn restored(files: impl IntoIterator<Item = (Prepared, bool)>) -> Self {
        let staged = files.into_iter().map(|(prepared, as_file)| Staged {
            source: prepared.file.content.key,
            name: prepared.file.name.as_str().into(),
            prepared: Some(prepared),
            as_file,
        });
        Self { files: staged.collect() }
    }

    /// The files that are read, as a draft stores them.
    pub(in crate::app) fn drafted(&self) -> impl Iterator<Item = (Prepared, bool)> {
        self.files.iter().filter_map(|staged| Some((staged.prepared.clone()?, staged.as_file)))
    }

    /// Replaces the files that are read, and keeps those that are still being read.
    pub(in crate::app) fn replace_drafted(&mut self, drafted: Self) {
        self.files.retain(|staged| staged.prepared.is_none());
        self.prepend(drafted);
    }

    pub(in crate::app) fn prepend(&mut self, earlier: Self) {
        self.files.splice(..0, earlier.files);
    }

    pub(in crate::app) fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    pub(in crate::app) fn has(&self, source: u64) -> bool {
        self.files.iter().any(|staged| staged.source == source)
    }

    /// Sources of the files that the program is still reading.
    pub(in crate::app) fn unread(&self) -> impl Iterator<Item = u64> {
        self.files.iter().filter(|staged| staged.prepared.is_none()).map(|staged| staged.source)
    }

    pub(in crate::app) fn are_read(&self) -> bool {
        self.unread().next().is_none()
    }

    /// Whether the file with this source may be a photo whose location cannot be removed.
    pub(in crate::app) fn is_uncleaned_photo(&self, source: u64) -> bool {
        self.files.iter().any(|staged| staged.source == source && staged.is_uncleaned_photo())
    }

    pub(in crate::app) fn shown(&self) -> impl Iterator<Item = StagedFile> {
        self.files.iter().map(|staged| StagedFile {
            source: staged.source,
            name: staged.name.to_string(),
            detail: staged.detail(),
            icon: icon_of(&staged.name),
            preview: staged.previewed().and_then(thumbnail_of).map(|preview| preview.key),
            describe: staged.picture().map(|picture| Screen::Describe(staged.source, Box::new(picture.clone()))),
            is_described: staged.picture().is_some_and(|picture| !picture.description.is_empty()),
        })
    }

    /// The pictures and videos that have a preview.
    pub(in crate::app) fn previewed(&self) -> impl Iterator<Item = &Attachment> {
        self.files.iter().filter_map(Staged::previewed)
    }

    /// Sets the description of a picture, and of its original file. Returns whether there is such a picture.
    pub(in crate::app) fn describe(&mut self, source: u64, description: &str) -> bool {
        let staged = self.files.iter_mut().find(|staged| staged.source == source);
        let Some(Prepared { file, picture }) = staged.and_then(|staged| staged.prepared.as_mut()) else { return false };
        for attachment in picture.iter_mut().chain([file]) {
            description.clone_into(&mut attachment.description);
        }
        true
    }

    pub(in crate::app) fn pictures(&self) -> impl Iterator<Item = &Attachment> {
        self.files.iter().filter_map(Staged::picture)
    }

    /// Whether pictures are sent as their original files.
    pub(in crate::app) fn as_files(&self) -> bool {
        self.files.iter().any(|staged| staged.as_file)
    }

    pub(in crate::app) fn toggle_as_files(&mut self) {
        let as_file = !self.as_files();
        for staged in &mut self.files {
            staged.as_file = as_file;
        }
    }

    /// Adds a file of `size` bytes and tells the program to read it. If a limit forbids the file, shows a notice
    /// instead. Returns whether the file was added.
    pub(in crate::app) fn add(
        &mut self,
        source: u64,
        name: &str,
        size: u64,
        policy: Option<&Policy>,
        out: &mut Output,
    ) -> bool {
        let name = name_to_send(name);
        if let Some(refusal) = self.refusal(&name, size, policy) {
            out.push(Cmd::Files(Task::Release(source)));
            out.notice(refusal);
            // An administrator may have raised the limit since the policy was read.
            out.act(Action::Cache(CacheUpdate::Refresh));
            return false;
        }
        self.files.push(Staged { source, name: name.as_str().into(), prepared: None, as_file: self.as_files() });
        out.push(Cmd::Files(Task::Prepare(source, name)));
        true
    }

    fn refusal(&self, name: &str, size: u64, policy: Option<&Policy>) -> Option<String> {
        if self.files.len() >= ATTACHMENTS_MAX {
            return Some(strings::too_many_files(ATTACHMENTS_MAX as u64));
        }
        match policy?.value(Setting::FileMaxMb) {
            0 => Some(strings::FILES_OFF.to_string()),
            limit if size.div_ceil(1 << 20) > limit => Some(strings::file_too_large(&name, &strings::mebibytes(limit))),
            _ => None,
        }
    }

    /// Stores the result of reading a file. An unreadable file is removed with a notice. Returns whether the file was
    /// read.
    pub(in crate::app) fn handle_prepared(
        &mut self,
        source: u64,
        outcome: Result<Box<Prepared>, PrepareError>,
        out: &mut Output,
    ) -> bool {
        let Some(staged) = self.files.iter_mut().find(|staged| staged.source == source) else { return false };
        match outcome {
            Ok(mut prepared) => {
                media_type(&staged.name).unwrap_or_default().clone_into(&mut prepared.file.media_type);
                staged.prepared = Some(*prepared);
                true
            }
            Err(why) => {
                out.notice(strings::cannot_attach(&&*staged.name, &strings::error(&why.to_string())));
                self.remove(source, out);
                false
            }
        }
    }

    pub(in crate::app) fn remove(&mut self, source: u64, out: &mut Output) {
        for removed in self.files.extract_if(.., |staged| staged.source == source) {
            removed.prepared.inspect(|prepared| release(prepared, out));
        }
    }

    /// Removes all files, and has the program delete their bytes.
    pub(in crate::app) fn release(&mut self, out: &mut Output) {
        for removed in self.files.drain(..) {
            removed.prepared.inspect(|prepared| release(prepared, out));
        }
    }

    /// Removes the files and returns them for sending. A picture exists both as the original file and as a processed
    /// copy, and the program is told to delete whichever is not sent.
    pub(in crate::app) fn take(&mut self, out: &mut Output) -> Vec<Attachment> {
        let mut taken = Vec::new();
        for staged in self.files.drain(..) {
            let Some(Prepared { file, picture }) = staged.prepared else { continue };
            let (sent, unused) = match picture {
                Some(picture) if !staged.as_file => (picture, Some(file)),
                picture => (file, picture),
            };
            for blob in unused.iter().flat_map(Attachment::blobs) {
                out.push(Cmd::Files(Task::Release(blob.key)));
            }
            taken.push(sent);
        }
        taken
    }
}

/// Tells the program to delete its copy of a file, and the processed picture if there is one.
pub(in crate::app) fn release(prepared: &Prepared, out: &mut Output) {
    for key in prepared.keys() {
        out.push(Cmd::Files(Task::Release(key)));
    }
}
