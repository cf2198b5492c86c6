//! The files that wait to be sent. They are read at once, so that errors show before the user sends.

use std::io;

use wire::limits::ATTACHMENTS_MAX;

use super::cards::thumbnail_of;
use crate::admin::{Policy, Setting};
use crate::app::base::{Action, CacheUpdate, Cmd, Output, Screen, Task};
use crate::app::strings;
use crate::files::{icon_of, media_type, name_to_send};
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
    /// Whether it is sent byte for byte even if it has a cleaned version.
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
    /// The version that is sent, which is the cleaned or the original file; `None` until the file is read.
    fn attachment(&self) -> Option<&Attachment> {
        let prepared = self.prepared.as_ref()?;
        Some(prepared.cleaned.as_ref().filter(|_| !self.as_file).unwrap_or(&prepared.file))
    }

    fn cleaned(&self) -> Option<&Attachment> {
        self.prepared.as_ref()?.cleaned.as_ref()
    }

    /// The cleaned version, if it is shown as a picture.
    fn picture(&self) -> Option<&Attachment> {
        self.cleaned().filter(|cleaned| cleaned.width != 0)
    }

    /// The version that has a preview, if there is one.
    fn previewed(&self) -> Option<&Attachment> {
        self.picture().or(self.attachment()).filter(|attachment| thumbnail_of(attachment).is_some())
    }

    fn detail(&self) -> String {
        match self.attachment() {
            Some(attachment) => strings::size(attachment.content.size),
            None => strings::READING_FILE.to_string(),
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
        let Some(Prepared { file, cleaned }) = staged.and_then(|staged| staged.prepared.as_mut()) else { return false };
        for attachment in cleaned.iter_mut().chain([file]) {
            description.clone_into(&mut attachment.description);
        }
        true
    }

    /// Whether any file has a version without its metadata or position.
    pub(in crate::app) fn has_cleaned(&self) -> bool {
        self.files.iter().any(|staged| staged.cleaned().is_some())
    }

    /// Whether the originals are sent instead of the cleaned versions.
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
                // A picture has the type of its content already.
                let untyped = prepared.cleaned.iter_mut().filter(|cleaned| cleaned.media_type.is_empty());
                for attachment in untyped.chain([&mut prepared.file]) {
                    media_type(&staged.name).unwrap_or_default().clone_into(&mut attachment.media_type);
                }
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

    /// Removes the files and returns them for sending. Of a file with a cleaned version, the program is told to
    /// delete whichever version is not sent.
    pub(in crate::app) fn take(&mut self, out: &mut Output) -> Vec<Attachment> {
        let mut taken = Vec::new();
        for staged in self.files.drain(..) {
            let Some(Prepared { file, cleaned }) = staged.prepared else { continue };
            let (sent, unused) = match cleaned {
                Some(cleaned) if !staged.as_file => (cleaned, Some(file)),
                cleaned => (file, cleaned),
            };
            for blob in unused.iter().flat_map(Attachment::blobs) {
                out.push(Cmd::Files(Task::Release(blob.key)));
            }
            taken.push(sent);
        }
        taken
    }
}

/// Tells the program to delete its copy of a file, and the cleaned version if there is one.
pub(in crate::app) fn release(prepared: &Prepared, out: &mut Output) {
    for key in prepared.keys() {
        out.push(Cmd::Files(Task::Release(key)));
    }
}
