//! Files: uploads, the record that a majority has one, and the checks of attachments (docs/adr/0055).
//!
//! Storage removes a file together with the last message or report that has it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wire::limits::{
    ATTACHMENTS_MAX, FILE_DESCRIPTION_BYTES_MAX, FILE_NAME_BYTES_MAX, FILE_QUOTA_BYTES_MIN, ITEMS_PER_REQUEST_MAX,
    UNSENT_FILE_MS_MAX, UNSENT_FILES_MAX,
};
use wire::replication::command::{FileRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::admin::Setting;
use wire::v2::{Code, file};

use crate::file::{Attachment, Blob, File, Playback, Stage, is_majority};
use crate::op::{Cost, Invalid, Op};
use crate::rule::{Context, Rejection, RuleResult, change_number, refuse, require};
use crate::state::{Change, Lookup, Rows, State};

/// Abandoned uploads that each new one drops. Tied to the cluster version.
const ABANDONED_DROPPED_MAX: u32 = 16;

/// Begins an upload. It changes nothing if the same upload exists.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeginFile {
    /// Number by which the user's devices name the upload; not 0.
    pub key: u64,
    /// Size of the file in bytes, at least 1.
    pub size: u64,
    /// SHA-256 of the file.
    pub sha256: [u8; 32],
}

impl BeginFile {
    /// Checks that this request may continue `known`, the user's file with the same key.
    ///
    /// # Errors
    /// The file has other bytes, or was sent.
    pub fn resumes(&self, known: &File) -> Result<(), FileRefusal> {
        match known.stage {
            _ if (known.size, known.sha256) != (self.size, self.sha256) => Err(FileRefusal::KeyTaken),
            Stage::Sent => Err(FileRefusal::AlreadySent),
            Stage::Open | Stage::Stored => Ok(()),
        }
    }
}

impl Op for BeginFile {
    fn cost(&self) -> Cost {
        Cost { needs_free_space: true, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Device { .. })
    }

    fn validate(&self) -> bool {
        self.key != 0 && self.size != 0
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let &BeginFile { key, size, ref sha256 } = self;
        let owner = at.user;
        if let Some(known) = state.upload(owner, key)? {
            return self.resumes(&known).map(|()| Outcome::Done).or_else(refuse);
        }
        let max_mb = state.setting(Setting::FileMaxMb)?;
        require(size <= max_mb << 20, FileRefusal::TooLarge(max_mb))?;

        // Uploads expire here and not on a timer. A wrong clock costs at most a second upload.
        let before_ms = at.time_ms.saturating_sub(UNSENT_FILE_MS_MAX);
        let mut dropped = state.abandoned_files(before_ms, ABANDONED_DROPPED_MAX)?;
        let mut unsent = state.unsent_files(owner)?;
        unsent.retain(|file| !dropped.contains(file));
        dropped.extend(unsent.first().filter(|_| unsent.len() >= UNSENT_FILES_MAX));

        let quota_mb = state.setting(Setting::FileQuotaMb)?;
        let counted = |size: u64| size.max(FILE_QUOTA_BYTES_MIN);
        let freed: u64 = dropped.iter().filter(|file| file.owner == owner).map(|file| counted(file.size)).sum();
        let fits = quota_mb == 0 || state.file_bytes(owner)? - freed + counted(size) <= quota_mb << 20;
        require(fits, FileRefusal::OverQuota(quota_mb))?;

        drop_all(state, dropped)?;
        let id = change_number(state);
        state.write(&Change::FileBegun { id, owner, key, size, sha256, time_ms: at.time_ms })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Marks a file as stored.
///
/// The majority is checked here and not by the proposing node, because members may have been removed in between.
pub(crate) fn mark_stored<S: State>(state: &mut S, id: u64, holders: &[u64]) -> RuleResult<S> {
    let Some(file) = state.file(id)? else { return refuse(FileRefusal::NoSuchFile) };
    if file.stage == Stage::Open {
        let voters = state.remaining_voters()?;
        require(is_majority(&voters, |node| holders.contains(&node)), FileRefusal::NoMajority)?;
        state.write(&Change::FileStored(id))?;
    }
    Ok(Outcome::Done)
}

/// Cancels an upload of the user. It changes nothing if there is none, or if the file was sent.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiscardFile {
    /// Key of the upload.
    pub key: u64,
}

impl Op for DiscardFile {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Device { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let unsent = state.upload(at.user, self.key)?.filter(|file| file.stage != Stage::Sent);
        drop_all(state, unsent)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Gives up files of which no copy is left. Their messages stay.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForgetFiles {
    /// Ids of the files, at most [`ITEMS_PER_REQUEST_MAX`].
    pub files: Vec<u64>,
}

impl Op for ForgetFiles {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        self.files.len() <= ITEMS_PER_REQUEST_MAX
    }

    fn apply<S: State>(&self, state: &mut S, _: Context) -> RuleResult<S> {
        for &id in &self.files {
            let file = state.file(id)?;
            drop_all(state, file)?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

pub(super) fn drop_all<S: State>(state: &mut S, files: impl IntoIterator<Item = File>) -> Result<(), S::Error> {
    files.into_iter().try_for_each(|file| state.write(&Change::FileDropped(file.id)))
}

/// Whether the attachments of an op are within their bounds, and name distinct uploads.
pub(super) fn are_valid(files: &[Attachment]) -> bool {
    let mut keys = BTreeSet::new();
    files.len() <= ATTACHMENTS_MAX
        && files.iter().all(|one| one.is_bounded() && one.blobs().all(|blob| keys.insert(blob.file)))
}

/// In an entry of release 0.1.0, refuses the attachments that it could not decode. Stored entries apply as they did.
pub(super) fn require_decodable<E>(files: &[Attachment], at: Context) -> Result<(), Rejection<E>> {
    require(at.has_0_2_rules() || !files.iter().any(Attachment::is_described), Refusal::Malformed)
}

/// Replaces the keys of the uploads of `user` by the ids of their files.
pub(super) fn resolve_uploads<S: State>(
    state: &S,
    user: u64,
    files: &mut [Attachment],
) -> Result<(), Rejection<S::Error>> {
    files
        .iter_mut()
        .flat_map(Attachment::blobs_mut)
        .try_for_each(|blob| stored_upload(state, user, *blob).map(|id| blob.file = id))
}

/// Id of the upload of `user` that `blob` names by its key, if it can be attached.
pub(super) fn stored_upload<S: State>(state: &S, user: u64, blob: Blob) -> Result<u64, Rejection<S::Error>> {
    match state.upload(user, blob.file)? {
        Some(file) if file.size != blob.size => refuse(FileRefusal::KeyTaken),
        Some(File { id, stage: Stage::Stored, .. }) => Ok(id),
        Some(File { stage: Stage::Sent, .. }) => refuse(FileRefusal::AlreadySent),
        Some(File { stage: Stage::Open, .. }) | None => refuse(FileRefusal::NoSuchFile),
    }
}

/// Checks that the policy allows `user` to forward these files, which then count against their quota too.
pub(super) fn check_forward<S: State>(state: &S, user: u64, files: &[Attachment]) -> Result<(), Rejection<S::Error>> {
    let max_mb = state.setting(Setting::FileMaxMb)?;
    let quota_mb = state.setting(Setting::FileQuotaMb)?;
    let mut added = 0;
    for blob in files.iter().flat_map(Attachment::blobs) {
        require(blob.size <= max_mb << 20, FileRefusal::TooLarge(max_mb))?;
        added += state
            .file(blob.file)?
            .filter(|file| file.owner != user)
            .map_or(0, |file| file.size.max(FILE_QUOTA_BYTES_MIN));
    }
    require(
        added == 0 || quota_mb == 0 || state.file_bytes(user)? + added <= quota_mb << 20,
        FileRefusal::OverQuota(quota_mb),
    )
}

/// Checks the attachments of a request.
pub(super) fn accept(files: &[file::Attachment<'_>]) -> Result<Vec<Attachment>, Invalid> {
    let invalid = |text: String| Err(Invalid::new(Code::Malformed, text));
    if files.len() > ATTACHMENTS_MAX {
        return invalid(format!("a message can have at most {ATTACHMENTS_MAX} files"));
    }
    let blob = |blob: file::Blob<'_>| Blob { file: blob.key, size: blob.size };
    let accept = |one: &file::Attachment<'_>| Attachment {
        name: wire::names::nfc(one.name),
        media_type: one.media_type.to_owned(),
        content: blob(one.content),
        preview: one.preview.map(blob),
        width: one.width,
        height: one.height,
        description: one.description.to_owned(),
        playback: one.playback.map(|file::Playback { duration_ms, width, height, waveform }| Playback {
            duration_ms,
            width,
            height,
            waveform: waveform.to_owned(),
        }),
    };
    let files: Vec<Attachment> = files.iter().map(accept).collect();
    if !files.iter().all(|one| file::is_valid_name(&one.name)) {
        return invalid(format!(
            "a file name has 1 to {FILE_NAME_BYTES_MAX} bytes, without slashes or control characters"
        ));
    }
    if !files.iter().all(|one| file::is_valid_media_type(&one.media_type)) {
        return invalid("invalid media type; expected one like image/png".to_owned());
    }
    if files.iter().any(|one| one.description.len() > FILE_DESCRIPTION_BYTES_MAX) {
        return invalid(format!("the description of a file has at most {FILE_DESCRIPTION_BYTES_MAX} bytes"));
    }
    if files.iter().any(|one| one.description.contains(wire::text::is_control)) {
        return invalid("the description of a file has no control characters but line feed and tab".to_owned());
    }
    if !files.iter().flat_map(|one| &one.playback).all(|playback| file::is_valid_waveform(&playback.waveform)) {
        return invalid(format!("a waveform has at most {} hexadecimal digits", wire::limits::WAVEFORM_LEVELS_MAX));
    }
    Ok(files)
}
