//! Background work that makes the disk match the rows: garbage collection, repair and the scrub.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use chat_state::file::File;
use node_base::trace_hooks::{self, Step};
use node_base::tunables::tunables;
use node_storage::files::Writer;
use node_storage::query::{QueryError, StateReader};
use wire::limits::FILE_RANGE_BYTES_MAX;

use super::{Files, is_stored};

/// Files that one query and one job of the writer thread handle.
const BATCH_FILES: usize = 256;

/// First backoff after a pass that has left files missing. It doubles up to [`REPAIR_BACKOFF_MAX`].
const REPAIR_BACKOFF_MIN: Duration = Duration::from_millis(250);

/// Maximum backoff. The wait ends early when a link opens or closes, or when another file is found to be missing. It
/// does not end early when disk space becomes available.
const REPAIR_BACKOFF_MAX: Duration = Duration::from_secs(10 * 60);

/// How long the scrub pauses after reading [`FILE_RANGE_BYTES_MAX`] bytes. This limits it to about 4 MB/s.
const SCRUB_PAUSE: Duration = Duration::from_millis(125);

/// What the state says about a file id.
enum Row {
    Present(File),
    Deleted,
    /// See [`StateReader::has_issued`].
    Unknown,
}

impl Row {
    fn read(reader: &StateReader, id: u64) -> Result<Row, QueryError> {
        Ok(match reader.file(id)? {
            Some(file) => Row::Present(file),
            None if reader.has_issued(id)? => Row::Deleted,
            None => Row::Unknown,
        })
    }
}

impl Files {
    /// Compares all copies with the rows again, after another process has changed the directory.
    pub fn rescan(&self) {
        self.parts.changed.note_all();
    }

    pub(super) async fn follow_rows(self: Arc<Self>) {
        loop {
            match self.reconcile().await {
                Some(()) => self.parts.changed.noted().await,
                None => tokio::time::sleep(REPAIR_BACKOFF_MIN).await,
            }
        }
    }

    /// Processes all pending row changes: removes the copies of deleted files, and records which files are missing
    /// here. Returns `None` if a read fails.
    pub(super) async fn reconcile(self: &Arc<Self>) -> Option<()> {
        let _turn = self.reconciling.lock().await;
        let done = self.reconcile_changed().await;
        if done.is_none() {
            self.rescan();
        }
        self.progressed.send_replace(());
        done
    }

    async fn reconcile_changed(self: &Arc<Self>) -> Option<()> {
        let ids = match self.parts.changed.take() {
            Some(ids) => ids,
            None => self.differences().await?,
        };
        for ids in Vec::from_iter(ids).chunks(BATCH_FILES) {
            let ids = ids.to_vec();
            let files = self.clone();
            let read = move |reader: &StateReader| ids.iter().map(|&id| Ok((id, Row::read(reader, id)?))).collect();
            let rows: Vec<(u64, Row)> = self.parts.queries.run(read).await.ok()?;
            self.writer.run(move |writer| rows.into_iter().for_each(|(id, row)| files.follow(writer, id, &row))).await;
        }
        Some(())
    }

    /// Returns the ids that a full rescan must check: files with a row but no complete copy, copies that are incomplete
    /// or have no row, and all files that are tracked as missing or as being uploaded.
    async fn differences(&self) -> Option<BTreeSet<u64>> {
        let listed =
            self.reader.run(|directory| directory.list()).await.inspect_err(|error| self.report(error)).ok()?;
        let mut ids = BTreeSet::from_iter(self.parts.queries.run(|reader| reader.file_ids()).await.ok()?);
        let unmatched = listed.into_iter().filter(|(id, is_complete)| !(*is_complete && ids.remove(id)));
        let unmatched: Vec<u64> = unmatched.map(|(id, _)| id).collect();
        let state = self.lock();
        ids.extend(unmatched.iter().chain(state.missing.keys()).chain(state.uploads.keys()));
        Some(ids)
    }

    /// Updates the disk and the in-memory state of one file to match its row. Runs on the writer thread.
    fn follow(&self, writer: &mut Writer, id: u64, row: &Row) {
        if let Row::Deleted = row {
            trace_hooks::emit(Step::FileRemoved(id));
            writer.remove(id).unwrap_or_else(|error| self.report(&error));
        }
        let file = if let Row::Present(file) = row { Some(*file) } else { None };
        let missing = file.filter(|file| writer.progress(file) < file.size);
        let mut state = self.lock();
        if file.is_none_or(|file| is_stored(&file)) {
            state.uploads.remove(&id);
        }
        let Some(file) = missing else {
            state.missing.remove(&id);
            return;
        };
        let before = state.missing.insert(id, file);
        if is_stored(&file) && before.is_none_or(|before| !is_stored(&before)) {
            self.repair_due.notify_one();
        }
    }

    /// Copies the stored files that are missing here from the other members, in passes.
    pub(super) async fn repair(self: Arc<Self>) {
        let mut links = self.parts.peers.links();
        let mut backoff = REPAIR_BACKOFF_MIN;
        loop {
            let mut missing: Vec<File> = self.lock().missing.values().copied().filter(is_stored).collect();
            // Most files are small, so this order protects the most files soonest.
            missing.sort_by_key(|file| file.size);
            let mut is_complete = true;
            for file in missing {
                is_complete &= self.pull(file).await.is_some();
            }
            backoff = tokio::select! {
                () = self.repair_due.notified() => REPAIR_BACKOFF_MIN,
                Ok(()) = links.changed(), if !is_complete => REPAIR_BACKOFF_MIN,
                () = tokio::time::sleep(backoff), if !is_complete => REPAIR_BACKOFF_MAX.min(2 * backoff),
            };
        }
    }

    /// Fetches the missing part of one file. Each range may come from a different node, so the file can be repaired
    /// even if every copy is damaged, provided that each chunk is intact in one of them.
    async fn pull(self: &Arc<Self>, file: File) -> Option<()> {
        let mut offset = self.append(file, 0, Vec::new()).await.ok()?;
        while offset < file.size && self.lock().missing.contains_key(&file.id) {
            let bytes = self.read(file, offset, FILE_RANGE_BYTES_MAX).await?;
            offset = self.append(file, offset, bytes).await.ok().filter(|&progress| progress > offset)?;
        }
        Some(())
    }

    /// Reads every local copy about once a month, to detect bit rot while other nodes still have intact copies.
    ///
    /// The files are divided into slices, and one slice is checked in each interval. The slice is derived from the wall
    /// clock, so no position has to be saved across restarts.
    pub(super) async fn scrub(self: Arc<Self>) {
        let interval_ms = tunables().scrub_interval_ms;
        let slices = tunables().scrub_slices;
        loop {
            let now_ms = self.parts.clock.unix_ms();
            tokio::time::sleep(Duration::from_millis(interval_ms - now_ms % interval_ms)).await;
            let slice = (now_ms / interval_ms + 1) % slices;
            let files = self.parts.queries.run(move |reader| reader.stored_files_of_slice(slice, slices)).await;
            for file in files.unwrap_or_default() {
                self.reader.run(move |directory| directory.uncache(file.id)).await;
                for offset in (0..file.size).step_by(FILE_RANGE_BYTES_MAX) {
                    let count = self.read_here(file, offset, FILE_RANGE_BYTES_MAX).await.len();
                    if count == 0 {
                        break;
                    }
                    tokio::time::sleep(SCRUB_PAUSE * count as u32 / FILE_RANGE_BYTES_MAX as u32).await;
                }
            }
        }
    }
}
