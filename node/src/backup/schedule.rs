//! Scheduled backups and their retention.
//!
//! Each server has its own subdirectory, named after its name and id, so that all servers of a cluster can share one
//! disk. The time of the newest backup there decides when the next is due, also after a restart.
//!
//! Clocks can be wrong, so backups are ordered by their log index. Only a backup that the newest one supersedes is
//! counted and deleted: never a damaged one, nor one of another history.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fs, io, thread};

use node_base::causes::causes;
use node_base::env::{Clock, day, utc};
use node_consensus::cluster::identity::IDENTITY;
use node_consensus::files::census::counted;
use node_storage::fault::FaultLatch;
use node_storage::free_space::{DataDisk, is_on_data_disk};
use node_storage::{find_damage, lower_thread_priority, no_follow};
use serde::{Deserialize, Serialize};
use wire::v2::admin::BackupState;

use super::archive::{self, FileEncryption, Manifest, Options, Source};
use super::destination::{self, Temporary};
use super::passphrase::file::PassphraseFile;
use super::{BackupError, sealed, weak_passphrase};
use crate::config::resolved::BackupPlan;

/// Maximum delay before a failed backup is retried.
const BACKUP_RETRY: Duration = Duration::from_secs(10 * 60);

/// Interval at which a new server checks whether it has anything to back up yet.
const BACKUP_FIRST_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Shortest interval between the backups of a new server.
const RAMP_UP_INTERVAL_MIN: Duration = Duration::from_secs(60);

/// Size of the state above which a new server makes no backups ahead of the plan, because they are no longer cheap.
const RAMP_UP_BYTES_MAX: u64 = 64 << 20;

/// Niceness of the thread that makes backups in a server, the same as for queries. It holds a snapshot open, and at 15
/// even a tiny backup took half a minute on a busy machine.
pub(crate) const BACKUP_NICE: i32 = 7;

/// End of a backup's name. The rest is its time.
const ENDING: &str = "Z.backup";

/// File in the data directory with the number of postponed deletions. The next scheduled backup may prune that many more.
const DEFERRED: &str = "backups-to-prune";

/// Handle to the backup scheduler of a running server.
#[derive(Debug, Clone)]
pub struct Schedule {
    inner: Arc<Inner>,
    /// Wakes the thread for a backup. It holds one request, so those that come during a backup cause one more.
    requests: SyncSender<()>,
}

/// Whether a new backup may replace an older one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pruning {
    /// The number of backups stays as planned.
    Allowed,
    /// All backups are kept, because the date is in doubt.
    Paused,
}

#[derive(Debug)]
struct Inner {
    clock: Clock,
    plan: BackupPlan,
    disk: DataDisk,
    /// Directory for the backups of this server.
    directory: PathBuf,
    state: Mutex<BackupStatus>,
}

/// Status of the scheduled backups.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupStatus {
    /// The newest backup.
    pub newest: Option<CompletedBackup>,
    /// Reason why the last attempt has failed.
    pub failure: Option<String>,
    /// Seconds from one backup to the next, as planned.
    pub every_s: u64,
    /// Whether the newest backup is on the file system of the data directory.
    #[serde(default)]
    pub on_data_disk: bool,
    /// Whether no operator has chosen the directory, which is then beside the data directory.
    #[serde(default)]
    pub is_default: bool,
    /// Whether backups are encrypted, and hold the keys.
    #[serde(default)]
    pub has_passphrase: bool,
    /// Whether that passphrase was easy to guess when its file was last read.
    #[serde(default)]
    pub has_weak_passphrase: bool,
    /// Whether a backup is being made, or an administrator has asked for one that has not begun.
    #[serde(default)]
    pub is_running: bool,
    /// Whether the next backup is not due yet by the monotonic clock. After a jump of the date, the newest one only looks old.
    #[serde(default)]
    pub is_on_schedule: bool,
}

/// Warning for backups that would be lost together with the data.
pub const ON_DATA_DISK: &str = "backups are on the same file system as the data directory, and would be lost with it. Mount the \
    backup disk, or choose a directory on another disk";

impl BackupStatus {
    /// Why there is no recent and complete backup at the time `now_ms`, if that is not because the first is being made.
    pub fn problem(&self, now_ms: u64) -> Option<String> {
        let is_old = |it: &&CompletedBackup| now_ms.saturating_sub(it.time_ms) / 1000 > self.every_s.saturating_mul(2);
        let overdue = self.newest.as_ref().filter(is_old).filter(|_| !self.is_on_schedule);
        let advice = |it: &CompletedBackup| {
            format!("the newest backup is from {}. Check the clock, and whether the backup disk hangs", day(it.time_ms))
        };
        self.warning().filter(|warning| warning != ON_DATA_DISK).or_else(|| overdue.map(advice))
    }

    /// What the backups are doing at the time `now_ms`.
    pub fn state(&self, now_ms: u64) -> BackupState {
        if self.is_running {
            BackupState::Running
        } else if self.problem(now_ms).is_some() {
            BackupState::Failing
        } else {
            BackupState::Idle
        }
    }

    /// A warning for an operator if the last attempt has failed, or if the backups do not protect the data.
    pub fn warning(&self) -> Option<String> {
        if let (None, Some(CompletedBackup { files_missing: count @ 1.., .. })) = (&self.failure, &self.newest) {
            return Some(format!(
                "the newest backup lacks {}, which this server did not have. No backup is deleted until one is complete",
                counted(*count)
            ));
        }
        // In a directory that an operator has chosen, this often means that its disk is not mounted.
        let is_misplaced = self.on_data_disk && !self.is_default;
        let Some(failure) = &self.failure else { return is_misplaced.then(|| ON_DATA_DISK.to_owned()) };
        let since = if self.newest.is_some() { "The newest one is overdue" } else { "There is none yet" };
        Some(format!("a backup failed: {failure}. {since}; the server keeps trying"))
    }
}

/// A backup on disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompletedBackup {
    /// Path of the file.
    pub file: PathBuf,
    /// Time at which the backup was made, in milliseconds since 1970, UTC.
    pub time_ms: u64,
    /// Bytes of the state.
    pub bytes: u64,
    /// Attached files that the server lacked then.
    #[serde(default)]
    pub files_missing: u64,
}

impl Schedule {
    /// Starts a thread that makes backups of the node on `disk`. `name` is its directory for them.
    ///
    /// `barrier` blocks until `state.db` has everything that the cluster has acknowledged. With `true` it also fails while
    /// the node copies files, because the first backup of a new server would otherwise lack them for a day. It returns
    /// whether an older backup may be deleted.
    ///
    /// A backup reads all of `state.db`, so it may be the first to meet damage there. That is raised on `fault_latch`.
    ///
    /// # Errors
    /// The system refused the thread.
    pub fn start(
        clock: Clock,
        plan: BackupPlan,
        disk: DataDisk,
        name: &str,
        fault_latch: FaultLatch,
        barrier: impl Fn(bool) -> Result<Pruning, BackupError> + Send + 'static,
    ) -> io::Result<Schedule> {
        // `node doctor` looks for the newest file, from another working directory.
        let directory = std::path::absolute(plan.directory.join(name))?;
        let state = Mutex::new(BackupStatus {
            every_s: plan.every.as_secs(),
            is_default: plan.is_default,
            ..BackupStatus::default()
        });
        let (requests, requested) = mpsc::sync_channel(1);
        let schedule = Schedule { inner: Arc::new(Inner { clock, plan, disk, directory, state }), requests };
        let own = schedule.clone();
        thread::Builder::new().name("backup".into()).spawn(move || own.run(&barrier, &requested, &fault_latch))?;
        Ok(schedule)
    }

    /// Makes a backup now, or after the one that is being made.
    pub fn request(&self) {
        self.lock().is_running = true;
        // If the queue is full, the request in it serves this one too.
        let _ = self.requests.try_send(());
    }

    /// State of the backups now.
    pub fn status(&self) -> BackupStatus {
        self.lock().clone()
    }

    /// Reads the passphrase again, for [`BackupStatus::has_weak_passphrase`]. The status itself reads no file, because it
    /// must answer while a disk hangs.
    pub fn review_passphrase(&self) {
        let file = self.inner.passphrase_file();
        let is_weak = file.as_deref().is_some_and(weak_passphrase::is_in);
        let mut status = self.lock();
        status.has_passphrase = file.is_some();
        status.has_weak_passphrase = is_weak;
    }

    /// A warning if the passphrase is easy to guess. It is apart from [`BackupStatus::warning`], because the backups work.
    pub fn passphrase_warning(&self) -> Option<String> {
        self.lock().has_weak_passphrase.then(|| weak_passphrase::WARNING.to_owned())
    }

    fn run(
        &self,
        barrier: &dyn Fn(bool) -> Result<Pruning, BackupError>,
        requested: &Receiver<()>,
        fault_latch: &FaultLatch,
    ) {
        lower_thread_priority(BACKUP_NICE);
        self.review_passphrase();
        let newest = self.inner.superseded(None).ok().and_then(|mut backups| backups.pop());
        let is_new = newest.is_none();
        let mut wait = self.inner.until_due(newest.as_ref());
        if let Some(newest) = newest {
            self.record(newest);
        }
        let started = self.inner.clock.monotonic();
        let mut due = started + wait;
        // The backup that an administrator has asked for since the last scheduled one.
        let mut extra = None;
        loop {
            self.lock().is_on_schedule = self.inner.clock.monotonic() < due;
            // This thread has a sender itself, so an error is the timeout.
            let _ = requested.recv_timeout(wait);
            self.lock().is_on_schedule = false;
            // Before a backup is due, only an administrator's request or its retry ends the wait.
            let is_requested = self.inner.clock.monotonic() < due;
            let waits_for_files =
                self.lock().newest.is_none() && self.inner.clock.monotonic() - started < self.inner.plan.every;
            let made = barrier(waits_for_files).and_then(|pruning| {
                self.review_passphrase();
                self.lock().is_running = true;
                if is_requested {
                    return self.inner.back_up_on_request(&mut extra);
                }
                let backup = self.inner.back_up_as_scheduled(pruning)?;
                let now = self.inner.clock.monotonic();
                due = now + interval(self.inner.plan.every, is_new.then(|| now - started), backup.bytes);
                extra = None;
                Ok(backup)
            });
            wait = match made {
                Ok(backup) => {
                    tracing::info!(file = %backup.file.display(), bytes = backup.bytes, "backup made");
                    self.record(backup);
                    due.saturating_duration_since(self.inner.clock.monotonic())
                }
                // A server that has just joined has no state, vote or files yet.
                Err(BackupError::Empty { .. } | BackupError::NoVote | BackupError::Copying(_)) => {
                    self.lock().failure = None;
                    BACKUP_FIRST_CHECK_INTERVAL
                }
                Err(error) => {
                    let failure = causes(&error);
                    let before = self.lock().failure.replace(failure.clone());
                    // Waiting for a majority is cheap, and usual for some seconds after a start.
                    let is_stale = matches!(error, BackupError::Stale);
                    if before.as_ref() != Some(&failure) {
                        tracing::error!(error = failure, "no backup was made");
                        // The error does not tell a damaged source from a failing backup disk, which must not stop the server.
                        if !is_stale && let Some(damage) = find_damage(&self.inner.disk.data().join("state.db")) {
                            fault_latch.raise("making a backup", &damage);
                        }
                    }
                    if is_stale { BACKUP_FIRST_CHECK_INTERVAL } else { BACKUP_RETRY.min(self.inner.plan.every) }
                }
            };
            self.lock().is_running = false;
        }
    }

    fn record(&self, newest: CompletedBackup) {
        // Not under the lock, which `node status` needs: a network share may hang.
        let on_data_disk = is_on_data_disk(&newest.file, self.inner.disk.data());
        let mut status = self.lock();
        *status = BackupStatus { newest: Some(newest), failure: None, on_data_disk, ..*status };
    }

    fn lock(&self) -> MutexGuard<'_, BackupStatus> {
        self.inner.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Time from a backup of `bytes` to the next. `age` is how long the server has run, if it had no backup at its start.
///
/// The first backup of a new site is empty, and the site is set up in the hours after it. So the intervals begin short, and
/// double until they reach the `planned` one.
fn interval(planned: Duration, age: Option<Duration>, bytes: u64) -> Duration {
    let ramping_up = age.filter(|_| bytes <= RAMP_UP_BYTES_MAX);
    ramping_up.map_or(planned, |age| age.max(RAMP_UP_INTERVAL_MIN).min(planned))
}

/// Checks that backups of the node in the directory `data` can be made as planned.
///
/// # Errors
/// The planned directory is missing, unmounted or not writable, or the passphrase cannot be read, or is new and weak.
pub fn check(plan: &BackupPlan, data: &Path) -> Result<(), BackupError> {
    // The server creates the default directory.
    if !plan.is_default {
        destination::check(&plan.directory, data)?;
        Temporary::probe(&plan.directory)?;
    }
    let Some(file) = &plan.passphrase_file else { return Ok(()) };
    let passphrase = sealed::passphrase(file)?;
    // Without a server it is not known yet whether the passphrase is new, because it may be that of a cluster to join.
    if data.join(IDENTITY).exists() {
        weak_passphrase::check_scheduled(&passphrase, data, &plan.directory)?;
    }
    Ok(())
}

impl Inner {
    fn passphrase_file(&self) -> Option<PathBuf> {
        PassphraseFile::new(self.plan.passphrase_file.clone(), self.disk.data()).in_use()
    }

    /// Time until the next backup is due, by the date of the newest. A date in the future does not count, because a clock
    /// was wrong then.
    fn until_due(&self, newest: Option<&CompletedBackup>) -> Duration {
        let age = newest.and_then(|newest| self.clock.unix_ms().checked_sub(newest.time_ms));
        self.plan.every.saturating_sub(age.map_or(Duration::MAX, Duration::from_millis))
    }

    fn back_up_as_scheduled(&self, pruning: Pruning) -> Result<CompletedBackup, BackupError> {
        let owed = self.deferred_deletions() + 1;
        let deletions_max = if pruning == Pruning::Allowed { owed } else { 0 };
        let backup = self.back_up(deletions_max)?;
        self.defer_deletions(owed - deletions_max);
        Ok(backup)
    }

    /// Makes a backup that replaces only `extra`, the previous one of its kind. An administrator may ask for a backup right
    /// after a mistake, which the last scheduled one can undo.
    fn back_up_on_request(&self, extra: &mut Option<PathBuf>) -> Result<CompletedBackup, BackupError> {
        let backup = self.back_up(0)?;
        let replaced = extra.replace(backup.file.clone()).filter(|_| backup.files_missing == 0);
        let is_replaced = replaced.is_some_and(|file| file == backup.file || delete(&file).is_ok());
        if !is_replaced {
            self.defer_deletions(self.deferred_deletions() + 1);
        }
        Ok(backup)
    }

    fn deferred_deletions(&self) -> usize {
        let text = fs::read_to_string(self.disk.data().join(DEFERRED)).unwrap_or_default();
        text.parse::<u16>().map_or(0, usize::from)
    }

    fn defer_deletions(&self, count: usize) {
        let file = self.disk.data().join(DEFERRED);
        // If this fails, some old backups stay.
        let _ = if count == 0 { fs::remove_file(file) } else { fs::write(file, count.to_string()) };
    }

    /// Makes a backup, and deletes up to `deletions_max` older ones that exceed the planned number.
    fn back_up(&self, deletions_max: usize) -> Result<CompletedBackup, BackupError> {
        let passphrase = self.passphrase_file().as_deref().map(sealed::passphrase).transpose()?;
        if self.plan.is_default {
            // The data directory may be the only place on an encrypted disk.
            if passphrase.is_none() {
                return Err(BackupError::NoPassphrase);
            }
            let directory = &self.plan.directory;
            no_follow::make_private_directory(directory).map_err(BackupError::write(directory))?;
        }
        destination::check(&self.plan.directory, self.disk.data())?;
        no_follow::make_private_directory(&self.directory).map_err(BackupError::write(&self.directory))?;
        if let Some(passphrase) = &passphrase {
            weak_passphrase::check_scheduled(passphrase, self.disk.data(), &self.plan.directory)?;
        }
        let on_data_disk = is_on_data_disk(&self.directory, self.disk.data());
        // Encrypted copies in place of hard links would protect nothing, and halve the space for files.
        let plain_files = on_data_disk && destination::is_same_mount(&self.directory, self.disk.data());
        let file_encryption = if plain_files { FileEncryption::Plain } else { FileEncryption::Encrypted };
        let options =
            Options { passphrase: passphrase.as_deref().map(String::as_str), file_encryption, ..Options::default() };
        let file = self.directory.join(format!("{}{ENDING}", stamp(self.clock.unix_ms())));
        let (manifest, keep) = match archive::make(&self.disk, &file, options) {
            // Old backups hold the space of deleted files, so they must go on rotating when uploads have filled the disk.
            Err(BackupError::NoSpace(_)) if on_data_disk && deletions_max > 0 && !self.superseded(None)?.is_empty() => {
                (archive::make(&self.disk, &file, Options { replaces: true, ..options })?, 1)
            }
            made => (made?, self.plan.keep),
        };
        if let Some(envelope) = &manifest.envelope
            && let Err(error) = weak_passphrase::remember_scheduled_key(self.disk.data(), envelope.key)
        {
            tracing::warn!(%error, "cannot record which passphrase the scheduled backups use");
        }
        let made = CompletedBackup::new(file, &manifest);
        if manifest.contents.files_missing > 0 {
            // It stays, but replaces no older backup, which may have those files.
            return Ok(made);
        }
        let prune_one = |_| self.prune(&made, manifest.index, options.passphrase, keep);
        if let Err(error) = (0..deletions_max).try_for_each(prune_one) {
            tracing::warn!(error = causes(&error), "an old backup cannot be deleted");
        }
        Ok(made)
    }

    /// Deletes one older backup if there are more than `keep` with `new`, which ends at the log `index`. Backups
    /// under another passphrase stay, because the new one may have been set by mistake.
    fn prune(
        &self,
        new: &CompletedBackup,
        index: u64,
        passphrase: Option<&str>,
        keep: usize,
    ) -> Result<(), BackupError> {
        let mut backups = self.superseded(Some(index))?;
        let opens =
            |file: &Path| archive::manifest(file).is_ok_and(|manifest| !manifest.has_other_passphrase(passphrase));
        backups.retain(|backup| backup.file != new.file && opens(&backup.file));
        // These have replaced no other, so they would add up.
        backups.extract_if(.., |backup| backup.files_missing > 0).try_for_each(|backup| delete(&backup.file))?;
        backups.push(new.clone());
        let times: Vec<u64> = backups.iter().map(|backup| backup.time_ms).collect();
        surplus(&times, &BackupPlan { keep, ..self.plan.clone() })
            .map_or(Ok(()), |surplus| delete(&backups[surplus].file))
    }

    /// Backups that have nothing that a backup up to the log `index` lacks, or one that is made now. The oldest is first.
    fn superseded(&self, index: Option<u64>) -> Result<Vec<CompletedBackup>, BackupError> {
        let source = Source::open(self.disk.data(), self.passphrase_file().is_some())?;
        let index = index.map_or_else(|| source.index(), Ok)?;
        let mut found = Vec::new();
        for file in self.files() {
            if let Ok(manifest) = archive::manifest(&file)
                && manifest.loss(&source, index)?.is_none()
            {
                found.push((manifest.index, CompletedBackup::new(file, &manifest)));
            }
        }
        found.sort_by_key(|(index, backup)| (*index, backup.time_ms));
        Ok(found.into_iter().map(|(_, backup)| backup).collect())
    }

    /// Files with the name of a scheduled backup.
    fn files(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(&self.directory).into_iter().flatten().flatten();
        let is_ours = |path: &PathBuf| {
            let name = path.file_name().and_then(|name| name.to_str()).and_then(|name| name.strip_suffix(ENDING));
            name.is_some_and(|time| time.len() == 15 && time.bytes().all(|byte| byte.is_ascii_digit() || byte == b'T'))
        };
        entries.map(|entry| entry.path()).filter(is_ours).filter(|path| no_follow::is_file(path)).collect()
    }
}

/// Deletes a backup, and the attached files that no other backup needs.
fn delete(file: &Path) -> Result<(), BackupError> {
    archive::release(file, || fs::remove_file(file).map_err(BackupError::file(file)))
}

/// Position of the backup to delete, given the times of all backups in log order. It is never the last one.
///
/// A new backup replaces at most one other, so that a lower `backup-keep` deletes nothing by itself. Normally that is
/// the oldest. But a machine without a clock battery makes a backup at every boot, and a series of reboots must not push
/// out the past week. So a backup that was followed by another one ahead of schedule goes first.
fn surplus(times_ms: &[u64], plan: &BackupPlan) -> Option<usize> {
    let is_early = |pair: &[u64]| Duration::from_millis(pair[0].abs_diff(pair[1])) < plan.every / 2;
    (times_ms.len() > plan.keep).then(|| times_ms.windows(2).position(is_early).unwrap_or(0))
}

impl CompletedBackup {
    fn new(file: PathBuf, manifest: &Manifest) -> CompletedBackup {
        CompletedBackup {
            file,
            time_ms: manifest.time_ms,
            bytes: manifest.bytes,
            files_missing: manifest.contents.files_missing,
        }
    }
}

/// A time in milliseconds since 1970 as `20261220T093000`, UTC.
fn stamp(ms: u64) -> String {
    utc(ms).format("%Y%m%dT%H%M%S").to_string()
}

#[cfg(test)]
mod tests {
    use node_consensus::trust::ca::Ca;
    use node_storage::machine::state::StateDb;
    use node_storage::testing::Machine;

    use super::*;
    use crate::testing::{bootstrapped, names};

    fn inner(directory: &Path) -> Inner {
        let plan = BackupPlan {
            directory: directory.parent().unwrap().to_owned(),
            every: Duration::from_secs(3600),
            keep: 2,
            passphrase_file: None,
            allows_download: false,
            is_default: false,
        };
        let clock = Clock::manual(1_797_759_000_000);
        Inner {
            clock,
            plan,
            disk: DataDisk::new(directory, None),
            directory: directory.to_owned(),
            state: Mutex::default(),
        }
    }

    #[test]
    fn pruning_deletes_one_backup_and_survives_reboots_with_a_wrong_clock() {
        const HOUR: u64 = 3_600_000;
        let plan = BackupPlan { keep: 3, ..inner(Path::new("/backups/a")).plan };
        assert_eq!(surplus(&[HOUR, 2 * HOUR, 3 * HOUR], &plan), None);
        assert_eq!(surplus(&[HOUR, 2 * HOUR, 3 * HOUR, 4 * HOUR], &plan), Some(0));
        let mut times = vec![100 * HOUR, 101 * HOUR, 102 * HOUR];
        for after_boot in [30_000, 29_000, 31_000, 28_000, 27_000] {
            times.push(after_boot);
            times.remove(surplus(&times, &plan).unwrap());
        }
        assert_eq!(times, [101 * HOUR, 102 * HOUR, 27_000]);
    }

    #[test]
    fn pruning_keeps_backups_that_it_cannot_identify_as_its_own() {
        let [(_own, own, identity), (_other, other, _)] = [bootstrapped(), bootstrapped()];
        for data in [&own, &other] {
            Machine::on(StateDb::open(&data.file("state.db")).unwrap()).signup("ann");
        }
        let place = tempfile::tempdir().unwrap();
        let mut inner = Inner { disk: DataDisk::new(own.path(), None), ..inner(&place.path().join("a")) };
        let secret = place.path().join("secret");
        fs::write(&secret, "correct horse").unwrap();
        inner.plan = BackupPlan { keep: 1, passphrase_file: Some(secret), ..inner.plan };
        no_follow::make_private_directory(&inner.directory).unwrap();
        let file = |second: u64| inner.directory.join(format!("{}{ENDING}", stamp(second * 1000)));
        let make = |second, data: &Path, passphrase| {
            archive::make(&DataDisk::new(data, None), &file(second), Options { passphrase, ..Options::default() })
                .unwrap();
        };

        fs::write(file(1), "damaged").unwrap();
        make(2, own.path(), Some("another passphrase"));
        make(3, other.path(), None);
        let another_ca = Ca::generate(&identity.cluster_id).unwrap();
        other.keep(&other.certify(names(), &identity.cluster_id, &another_ca, None).unwrap()).unwrap();
        make(4, other.path(), Some("correct horse"));
        // The node's own backup is the newest, so any other that counted would be deleted in its place.
        make(5, own.path(), Some("correct horse"));

        inner.back_up(1).unwrap();
        let kinds = ["damaged", "another passphrase", "another cluster", "another CA", "own"];
        let deleted: Vec<_> = (1..).zip(kinds).filter(|&(second, _)| !file(second).exists()).collect();
        assert_eq!(deleted, [(5, "own")]);
    }

    #[test]
    fn new_small_site_is_backed_up_at_doubling_intervals() {
        let day = Duration::from_hours(24);
        let next = |&age: &Duration| Some(age + interval(day, Some(age), 1 << 20));
        let minutes =
            Vec::from_iter(std::iter::successors(Some(Duration::ZERO), next).map(|age| age.as_secs() / 60).take(15));
        assert_eq!(minutes[..5], [0, 1, 2, 4, 8]);
        assert_eq!(minutes[14] - minutes[13], 24 * 60);
        assert_eq!([interval(day, None, 0), interval(day, Some(Duration::ZERO), 1 << 30)], [day; 2]);
    }

    #[test]
    fn only_files_with_timestamp_names_count_as_backups() {
        let directory = tempfile::tempdir().unwrap();
        let inner = inner(directory.path());
        assert_eq!(stamp(inner.clock.unix_ms()), "20261220T093000");
        for name in ["20261220T093000Z.backup", "20251220T093000Z.backup", "before-the-move.backup", "notes.txt"] {
            fs::write(directory.path().join(name), "").unwrap();
        }
        let mut names: Vec<_> = inner.files().iter().map(|file| file.file_name().unwrap().to_owned()).collect();
        names.sort();
        assert_eq!(names, ["20251220T093000Z.backup", "20261220T093000Z.backup"]);
    }
}
