//! `node import`: reads a file, shows what it will do, sends its batches, and creates reset links.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufReader, Seek as _};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use chat_state::admin::ImportProgress;
use chat_state::credential::StoredCredential;
use chat_state::features::Import;
use chat_state::features::import::Item;
use chat_state::state::Lookup as _;
use data_encoding::{BASE64, HEXLOWER};
use node_base::env::{Clock, Entropy};
use node_base::program::NODE;
use node_consensus::cluster::export::identity;
use node_consensus::files::census::counted;
use node_storage::files::Directory;
use node_storage::no_follow;
use node_storage::query::{QueryError, StateReader};
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};
use wire::v2::admin::{Setting, SignupMode};

use super::attachments::{self, Attachments, with_hashes};
use super::compare;
use super::dataset::{Conversation, Dataset};
use super::earlier::adapt;
use super::export::files_beside;
use super::late::Late;
use super::logins::{Logins, SourceLogin};
use super::malformed::{Malformed, Problem};
use super::plan::{DatasetKeys, Plan, assign_names};
use super::readers::workspace::Export;
use super::readers::{mattermost, original, samira, slack};
use super::report::{Imported, ResetLink};
use super::unclaimed::{self, Reservation};
use crate::backup;
use crate::config::import::{ImportArgs, ImportFormat};
use crate::operator::admin::{self, AskError, Barrier, Request};
use crate::operator::confirm::{self, Declined};
use crate::operator::files;
use crate::os::progress::ProgressBar;
use crate::os::terminal;
use crate::service::admin::import::BatchAnswer;
use crate::service::admin::protocol::{Action, Secret};
use crate::service::{hash_password, parse_hash};

/// How long a request to the node is retried. This is enough for a failover, or for the restart of a server without
/// which there is no majority.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

/// Time to wait before a failed request to the node is repeated.
const RETRY_BACKOFF: Duration = Duration::from_millis(250);

/// How long the password reset link of an imported person is valid, in seconds. It is 30 days, because people have not
/// asked for the link and may learn of the migration late.
const RESET_VALID_S: u64 = 30 * 24 * 60 * 60;

/// Heading in the report for attached files that an export of Samira lacks, such as one that was made `--without-files`.
const FILES_MISSING: &str = "Files not imported, because they are missing; a run with them adds them";

/// Heading in the report for [`Late::withdrawn`].
const FILES_WITHDRAWN: &str = "Files not attached, because their senders have edited them out of their messages here";

/// Reasons why an import has failed.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// The file is unreadable or malformed.
    #[error("nothing was imported from {}: {reason}", file.display())]
    Rejected {
        /// Path of the import file, as the operator gave it.
        file: PathBuf,
        /// The reason, with the line or entry. It is sanitized for a terminal.
        reason: String,
    },
    /// These people, each with a room, would see new messages of a private channel that they are not in.
    #[error(
        "nothing was imported, because people who are not in a private channel of the export would see its new messages: {}. \
         Remove them from those rooms, or add --allow-other-readers",
        .0.join(", ")
    )]
    OtherReaders(Vec<String>),
    /// The node did not answer before anything was written.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// The operator did not confirm the preview of the import.
    #[error(transparent)]
    Declined(#[from] Declined),
    /// The state cannot be read.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// The import has stopped, perhaps after some writes.
    #[error("the import has stopped: {0}. Run the same command again, on any server, to resume it")]
    Stopped(#[from] Interruption),
}

/// Reasons why an import stopped after the operator had confirmed it. Running it again resumes it.
#[derive(Debug, thiserror::Error)]
pub enum Interruption {
    /// The node stopped answering, or refused a request.
    #[error("{0}")]
    Ask(AskError),
    /// The attached files cannot be copied into the data directory.
    #[error("{0}")]
    Files(Box<backup::BackupError>),
    /// Argon2 failed for a password of the original system.
    #[error("a password cannot be hashed")]
    Hashing,
    /// The cluster refused a batch or a reservation.
    #[error("{reason}")]
    Refused {
        /// The text in the node's reply.
        reason: String,
    },
    /// The cluster accepted the batches, but the position of the import did not advance.
    #[error("it makes no progress")]
    NoProgress,
}

/// Imports a file into the cluster, through the node that is running on the data `directory`. `state` reads that node's
/// database.
///
/// # Errors
/// See [`ImportError`].
pub fn run(args: &ImportArgs, directory: &Path, state: &StateReader) -> Result<Imported, ImportError> {
    let rejected = |malformed: Malformed| ImportError::Rejected {
        file: args.file.clone(),
        reason: terminal::sanitize_fields(&malformed.to_string()),
    };
    let files_directory = files_beside(&no_follow::resolve_named(&args.file));
    let Export { digest, mut data, attachments } = read(args, &files_directory).map_err(rejected)?;
    let target = Target { directory, state, digest };
    let earlier = target.progress()?;
    adapt(&mut data, state, earlier)?;
    assign_names(&mut data, state, earlier)?;
    let keys = DatasetKeys::of(&data);
    check(&Plan::new(&data, &keys), &data, earlier).map_err(rejected)?;

    let had_accounts = earlier.map_or_else(|| state.has_accounts(), |earlier| Ok(earlier.had_accounts))?;
    let resumed_at_percent = earlier.map(|earlier| earlier.position * 100 / earlier.items);
    let mut report = Imported { dry_run: args.dry_run, resumed_at_percent, ..describe(&mut data, had_accounts) };
    if resumed_at_percent == Some(100) {
        original::report_as_repeated(&mut report.changes);
    }
    let late = attachments.is_some().then(|| Late::find(&data, state)).transpose()?;
    compare::subtract_known(&data, state, &late.as_ref().map(Late::conversations).unwrap_or_default(), &mut report)?;
    if let Some(Late { added, withdrawn, .. }) = late {
        report.added = added;
        report.kept.files += added.files;
        withdrawn.iter().for_each(|name| report.changes.note(FILES_WITHDRAWN, name));
    } else {
        let awaited = if earlier.is_some() { awaited_files(directory, state)? } else { BTreeSet::new() };
        count_files_beside(&data, &files_directory, &awaited, &mut report);
    }
    report.logins = Logins::of(&data, state, earlier)?;
    let signup = data.policy.get(&Setting::Signup).filter(|_| !had_accounts).copied();
    report.is_open_to_all = signup.unwrap_or(state.setting(Setting::Signup)?) == SignupMode::Open.number()
        && data.conversations.iter().any(|it| matches!(it, Conversation::Room(room) if room.public));
    if args.dry_run {
        return Ok(report);
    }
    if let Some(readers) = report.changes.places.get(compare::EXPOSED).filter(|_| !args.allow_other_readers) {
        return Err(ImportError::OtherReaders(terminal::sanitize_fields(readers)));
    }
    confirm::ask(&terminal::sanitize_fields(&report).preview(), args.yes)?;

    if earlier.is_none_or(|earlier| earlier.position < earlier.items) {
        hash_passwords(&mut data)?;
    }
    let stopped = |error| match error {
        ImportError::Ask(error) => ImportError::Stopped(Interruption::Ask(error)),
        other => other,
    };
    let finished = target.send(&Plan::new(&data, &keys)).map_err(stopped)?;

    // The reservations come after all items, because an account that a login has linked would not get its flags. They
    // come before the files, because a person who logs in without a reservation gets a second account.
    target.reserve_for_directory(&data, finished).map_err(stopped)?;
    report.logins = Logins::of(&data, state, Some(finished))?;

    if attachments.is_some() {
        target.send_late(&data).map_err(stopped)?;
    }
    if data.kept().files > 0 {
        report.files_unreadable = copy_files(directory, attachments, &files_directory).map_err(stopped)?;
    }
    report.reset_links = target.reset_links(&data, finished).map_err(stopped)?;
    Ok(report)
}

/// Copies the attached files into the data `directory`, and waits until a majority has them. The files come from
/// `attachments` for an export of Slack or Mattermost, and otherwise from the directory `from`. Returns the number of files
/// that could not be read.
fn copy_files(directory: &Path, attachments: Option<Attachments>, from: &Path) -> Result<u64, ImportError> {
    let is_archive = attachments.is_some();
    let copied = match attachments {
        Some(all) => backup::files::import_from(&admin::data_disk(directory), all),
        None if from.is_dir() => files::import(directory, from, None).map(|_| Vec::new()),
        None => Ok(Vec::new()),
    };
    let unreadable = copied.map_err(|error| Interruption::Files(Box::new(error)))?;
    for warning in &unreadable {
        terminal::print_error(format_args!("{NODE}: warning: {}", terminal::sanitize(warning)));
    }
    match files::wait_for_majority(directory)?.files_unavailable {
        0 => {}
        count if is_archive => terminal::print_error(format_args!(
            "{NODE}: warning: no server has {}. If they are from this export, run the same command again",
            counted(count)
        )),
        count => terminal::print_error(format_args!(
            "{NODE}: warning: no server has {}. The export's files belong in {}; add them with `{NODE} files import`",
            counted(count),
            from.display()
        )),
    }
    Ok(unreadable.len() as u64)
}

fn read(args: &ImportArgs, files_directory: &Path) -> Result<Export, Malformed> {
    let path = &args.file;
    let now_ms = Clock::system().unix_ms();
    let (digest, mut data) = match (args.from, args.zone.as_deref(), args.download_to.as_deref()) {
        (ImportFormat::Slack, None, downloads) => return slack::read(path, downloads, now_ms),
        (ImportFormat::Mattermost, None, None) => return mattermost::read(path, now_ms),
        (ImportFormat::Samira, None, None) => {
            no_follow::refuse_link(files_directory)?;
            let (digest, input) = open(path)?;
            (digest, samira::read(input, now_ms)?)
        }
        (ImportFormat::Original, zone, None) => {
            let (digest, _) = open(path)?;
            let zone = zone.and_then(original::parse_zone).ok_or(Problem::InvalidZone)?;
            (digest, original::read(path, &zone, now_ms)?)
        }
        _ => return Err(Problem::FlagOfOtherFormat.into()),
    };

    for person in &mut data.people {
        if matches!(&person.password_hash, Some(StoredCredential::Argon2(hash)) if parse_hash(hash).is_none()) {
            person.password_hash = None;
            data.changes.note("Passwords omitted, because their hashes are damaged", &person.name);
        }
    }
    Ok(Export { digest, data, attachments: None })
}

/// Opens a file, and computes its SHA-256.
fn open(path: &Path) -> io::Result<([u8; 32], BufReader<File>)> {
    if !path.metadata()?.is_file() {
        return Err(io::Error::other("it is read twice, so it must be a regular file"));
    }
    let mut input = BufReader::new(File::open(path)?);
    let (digest, _) = attachments::hash(&mut input)?;
    input.rewind()?;
    Ok((digest, input))
}

/// Validates every item as the state machine will, so that no batch is refused halfway through. Also checks that an
/// unfinished import of this file has the same items, which another release may have made differently.
fn check(plan: &Plan<'_>, data: &Dataset, earlier: Option<ImportProgress>) -> Result<(), Malformed> {
    if let Some(position) = plan.items(0).position(|item| !item.validate()) {
        return Err(Malformed::at(format_args!("record {position}"), Problem::ExceedsLimit));
    }
    if let Some(earlier) = earlier
        && earlier.position < earlier.items
        && (earlier.items != plan.len() || earlier.conversations != data.conversations.len() as u64)
    {
        return Err(Problem::BegunByOtherRelease.into());
    }
    Ok(())
}

/// Builds the part of the report that describes the file's content. This moves the list of changes out of `data`.
fn describe(data: &mut Dataset, had_accounts: bool) -> Imported {
    let mut changes = std::mem::take(&mut data.changes);
    let mut policy = Vec::new();
    for (&setting, &value) in &data.policy {
        let named = match data.conversation(value) {
            Some(Conversation::Room(room)) if setting == Setting::DefaultRoom => Some(&*room.name),
            _ => setting.named_values().iter().find(|named| named.1 == value).map(|named| named.0),
        };
        policy.push(format!("{} = {}", setting.name(), named.unwrap_or(&value.to_string())));
    }
    policy.extend(data.meeting_url.as_ref().map(|url| format!("meeting-url = {url}")));
    if had_accounts {
        for shown in policy.drain(..) {
            changes
                .note("Policy omitted, because this cluster has accounts; change it with the command `policy`", shown);
        }
    }
    let admins = data.people.iter().filter(|person| person.admin && !person.bot && person.deleted_ms.is_none());
    let administrators = admins.map(|person| person.name.clone()).collect();
    Imported {
        counts: data.counts(),
        kept: data.kept(),
        omitted: data.omitted,
        administrators,
        policy,
        changes,
        ..Imported::default()
    }
}

/// The SHA-256 of each file that the state lists, and of which the node on the data `directory` has no copy.
fn awaited_files(directory: &Path, state: &StateReader) -> Result<BTreeSet<[u8; 32]>, ImportError> {
    let identity = identity(directory).map_err(|error| Interruption::Files(Box::new(error.into())))?;
    let copies = Directory::of_node(directory, &identity.cluster_id);
    let stored = state.stored_files(0, u32::MAX)?;
    Ok(stored.iter().filter(|file| !copies.has(file.id)).map(|file| file.sha256).collect())
}

/// Compares the attached files of an export of Samira with its `directory` of files.
///
/// Those that it lacks move from the counts of `report` to its changes. Their messages still list them, so that the bytes
/// can be added later. Those that it has count as added if they are `awaited` since an earlier run.
fn count_files_beside(data: &Dataset, directory: &Path, awaited: &BTreeSet<[u8; 32]>, report: &mut Imported) {
    for item in data.timeline(0) {
        let (files, hashes): (Vec<_>, _) = match &item {
            Item::Message { message, hashes } => (message.details.references.files.iter().collect(), hashes),
            Item::Report(open) => (open.report.attachments().collect(), &open.hashes),
            _ => continue,
        };
        for (file, hashes) in with_hashes(files, hashes) {
            let path = directory.join(HEXLOWER.encode(&hashes[0]));
            let is_complete = path.symlink_metadata().is_ok_and(|it| it.is_file() && it.len() >= file.content.size);
            if !is_complete {
                report.kept.files = report.kept.files.saturating_sub(1);
                report.changes.note(FILES_MISSING, path.display());
            } else if awaited.contains(&hashes[0]) {
                report.added.files += 1;
            }
        }
    }
}

/// Hashes the imported passwords. This is done in the command's process, so that the node's password thread stays free
/// for logins.
fn hash_passwords(data: &mut Dataset) -> Result<(), ImportError> {
    let total = data.passwords.len() as u64;
    let bar = ProgressBar::new("Hashing passwords", total);
    for (number, person) in (1..).zip(&mut data.people) {
        if let Some(password) = data.passwords.remove(&number) {
            let hash = hash_password(Entropy::system(), &password);
            person.password_hash = Some(hash.ok_or(Interruption::Hashing)?);
            bar.set(total - data.passwords.len() as u64);
        }
    }
    Ok(())
}

/// The cluster into which one file is imported.
struct Target<'a> {
    directory: &'a Path,
    state: &'a StateReader,
    digest: [u8; 32],
}

/// Repeats an idempotent request while the node answers with an error, for up to [`RETRY_TIMEOUT`].
fn retry<T>(mut attempt: impl FnMut() -> Result<T, AskError>) -> Result<T, AskError> {
    let clock = Clock::system();
    let deadline = clock.monotonic() + RETRY_TIMEOUT;
    loop {
        match attempt() {
            Err(AskError::Refused(_) | AskError::Silent { .. }) if clock.monotonic() < deadline => {
                thread::sleep(RETRY_BACKOFF)
            }
            answer => return answer,
        }
    }
}

impl Target<'_> {
    fn ask<T: DeserializeOwned>(&self, request: &Request) -> Result<T, AskError> {
        retry(|| admin::ask(self.directory, request))
    }

    /// Reads how far the import of this file has come, after a read barrier. Returns `None` if it has not begun.
    fn progress(&self) -> Result<Option<ImportProgress>, ImportError> {
        retry(|| match admin::ask(self.directory, &Request::Barrier)? {
            Barrier { is_current: true } => Ok(()),
            Barrier { is_current: false } => {
                Err(AskError::Refused(format!("this server has no majority: see `{NODE} status`")))
            }
        })?;
        Ok(self.state.import(&self.digest)?)
    }

    /// Sends the items that the cluster does not have yet, and returns the final progress of the import.
    fn send(&self, plan: &Plan<'_>) -> Result<ImportProgress, ImportError> {
        let bar = ProgressBar::new("Importing", plan.len());
        let mut began_at = None;
        let mut refused = None;
        // A batch that stops at a conflicting item still succeeds, so only the replicated state shows how far the
        // import has come. Each round therefore resumes at the stored position. If a round makes no progress, its first
        // batch began with the conflicting item, and the refusal of that batch gives the real reason.
        loop {
            let mut position = match self.progress()? {
                Some(progress) if progress.position == progress.items => return Ok(progress),
                progress => progress.map_or(0, |progress| progress.position),
            };
            if began_at.replace(position) == Some(position) {
                return Err(refused.map_or(Interruption::NoProgress, |reason| Interruption::Refused { reason }).into());
            }
            refused = None;
            while position < plan.len() && refused.is_none() {
                bar.set(position);
                let op = Import { digest: self.digest, position, items: plan.batch(position) };
                let batch = Secret(BASE64.encode(&postcard::to_vec(&op).expect("ops always encode")));
                refused = self.ask::<BatchAnswer>(&Request::Import { batch })?.refused;
                position += op.items.len() as u64;
            }
        }
    }

    /// Adds the files and pictures that earlier imports lacked.
    ///
    /// These items depend on the state and not only on the file, so no later run could resume them. Each run therefore sends
    /// what is still missing, as an import with a digest of its own.
    fn send_late(&self, data: &Dataset) -> Result<(), ImportError> {
        let items = Late::find(data, self.state)?.items;
        if items.is_empty() {
            return Ok(());
        }
        let digest = Sha256::new().chain_update(self.digest).chain_update(data.now_ms.to_be_bytes()).finalize().into();
        Target { digest, ..*self }.send(&Plan::of_late(items)).map(drop)
    }

    /// Reserves the new accounts of the people who log in through the LDAP directory.
    ///
    /// A reservation is idempotent, so each run proposes all of them, and thereby completes an interrupted one.
    fn reserve_for_directory(&self, data: &Dataset, import: ImportProgress) -> Result<(), ImportError> {
        let reservations = unclaimed::reservations(data, self.state, import)?;
        if reservations.is_empty() {
            return Ok(());
        }
        let bar = ProgressBar::new("Reserving accounts", reservations.len() as u64);
        for (done, Reservation { user, key }) in (1..).zip(reservations) {
            let answer: BatchAnswer = self.ask(&Request::ReserveForDirectory { user, key: key.to_owned() })?;
            if let Some(reason) = answer.refused {
                return Err(Interruption::Refused { reason }.into());
            }
            bar.set(done);
        }
        Ok(())
    }

    /// Creates a reset link for each imported person who may log in, has no password, and does not log in through the
    /// LDAP directory.
    fn reset_links(&self, data: &Dataset, import: ImportProgress) -> Result<Vec<ResetLink>, ImportError> {
        let bar = ProgressBar::new("Creating reset links", import.people);
        let mut links = Vec::new();
        for number in 1..=import.people {
            if matches!(data.logins.get(&number), Some(SourceLogin::Directory { .. })) {
                continue;
            }
            let user =
                compare::user_id(data, number, self.state, Some(import))?.map_or(Ok(None), |id| self.state.user(id))?;
            let Some(user) = user.filter(|user| user.live && !user.flags.bot && !user.flags.suspended) else {
                continue;
            };
            if self.state.account(&user.name)?.is_some_and(|account| account.password_hash == StoredCredential::Unset) {
                let reset = Action::Reset { account: user.name.clone(), valid_s: RESET_VALID_S };
                let admin_cli::Link { link, .. } = self.ask(&Request::Manage(reset))?;
                links.push(ResetLink { username: user.name.clone(), link });
                bar.set(number);
            }
        }
        Ok(links)
    }
}
