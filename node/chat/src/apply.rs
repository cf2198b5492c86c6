//! Applies log entries: executes their commands, returns the outcomes, and adds every changed row to the chained hash.

use std::ops::Deref;

use sha2::{Digest, Sha256};
use wire::DecodeError;
use wire::limits::RUN_COMMANDS_MAX;
use wire::replication::command::{Batch, Command, Outcome, Refusal, Run};
use wire::replication::entry::{Entry, LogId, Payload};

use crate::dedup::{self, SeqCheck};
use crate::dispatch;
use crate::effect::Effects;
use crate::rule::Context;
use crate::state::{Change, KeptRun, Rows, State};
use crate::upgrade::upgrade;

/// Outcomes of a batch: for each run one per command.
type Outcomes = Vec<Vec<Outcome>>;

/// Result of an applied entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppliedEntry {
    /// Id of the entry.
    pub log_id: LogId,
    /// Outcomes for each run of the batch, one per command. Empty for an entry without a batch.
    pub outcomes: Vec<Vec<Outcome>>,
    /// Cluster version of the batch, 0 for an entry without one.
    pub cluster_version: u16,
}

/// Reasons why an entry cannot be applied. The node must then stop, because a replica that skips an entry diverges.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum EntryError<E> {
    /// The entry needs a cluster version that this build does not support.
    #[error(
        "it requires cluster version {got}, but this release supports only up to {supported}: start this server with \
         the release that the others run. Its data is complete up to there; nothing has to be removed"
    )]
    ClusterVersion {
        /// Cluster version of the entry.
        got: u16,
        /// Highest cluster version that the caller supports.
        supported: u16,
    },
    /// The batch around the commands cannot be decoded.
    #[error("undecodable batch: {0}")]
    Batch(DecodeError),
    /// Storage failed while the entry was applied.
    #[error(transparent)]
    Storage(#[from] E),
}

/// Applies one entry and advances `hash`. Effects for live sessions are added to `effects`. `supported` is the
/// highest cluster version that may be applied.
///
/// The new hash is `SHA-256(hash, index, records)`. The records are the changed rows in order, and the outcomes of each
/// run after its rows. Replicas with the same hash at the same index are equal.
///
/// # Errors
/// [`EntryError`] if the entry must not be applied, or if storage failed. Then `hash` is unchanged but the state is
/// not, so the caller must roll its transaction back.
pub fn apply_entry<S: Rows>(
    state: &mut S,
    hash: &mut [u8; 32],
    entry: &Entry<'_>,
    supported: u16,
    effects: &mut Effects,
) -> Result<AppliedEntry, EntryError<S::Error>> {
    let mut hasher = Sha256::new();
    hasher.update(&hash);
    hasher.update(entry.log_id.index.to_le_bytes());
    let mut recorded = Recorded { state, hasher, effects, scratch: Vec::new() };
    let (cluster_version, outcomes) = match &entry.payload {
        Payload::Blank => (0, Vec::new()),
        Payload::Membership(membership) => {
            recorded.record(Record::Membership, membership);
            recorded.effects.note_membership(recorded.state);
            (0, Vec::new())
        }
        Payload::Batch(bytes) => apply_batch(&mut recorded, bytes, supported)?,
    };
    *hash = recorded.hasher.finalize().into();
    Ok(AppliedEntry { log_id: entry.log_id, outcomes, cluster_version })
}

/// Applies a batch. Returns its cluster version, and the outcomes.
fn apply_batch<S: Rows>(
    state: &mut Recorded<'_, S>,
    bytes: &[u8],
    supported: u16,
) -> Result<(u16, Outcomes), EntryError<S::Error>> {
    let batch: Batch<'_> = wire::replication::decode(bytes).map_err(EntryError::Batch)?;
    if batch.cluster_version > supported {
        return Err(EntryError::ClusterVersion { got: batch.cluster_version, supported });
    }
    upgrade(state, &batch)?;
    let mut outcomes = Vec::with_capacity(batch.runs.len());
    for run in &batch.runs {
        let of_run = apply_run(state, &batch, run)?;
        state.record(Record::Outcomes, &of_run);
        outcomes.push(of_run);
    }
    Ok((batch.cluster_version, outcomes))
}

/// Applies the new commands of a run, and answers retried ones from the cached outcomes.
///
/// A command that does not decode is refused, along with all commands after it, because the start of the next one is
/// unknown. All of them count as applied.
fn apply_run<S: Rows>(state: &mut Recorded<'_, S>, batch: &Batch<'_>, run: &Run<'_>) -> Result<Vec<Outcome>, S::Error> {
    let &Batch { time_ms, cluster_version, .. } = batch;
    // Leaders do not accept such a run. If one is in the log nevertheless, nobody waits for so many outcomes.
    if run.count as usize > RUN_COMMANDS_MAX {
        return Ok(vec![Outcome::Refused(Refusal::Malformed)]);
    }
    let writer = run.writer;
    let stored = state.position(writer.device)?;
    let mut position = dedup::begin(stored, writer);
    let mut outcomes = Vec::with_capacity(run.count as usize);
    let mut first_new = None;
    let mut kept: Option<KeptRun> = None;
    let mut rest = Some(run.commands);

    for offset in 0..u64::from(run.count) {
        let command = rest.and_then(|bytes| postcard::take_from_bytes::<Command<'_>>(bytes).ok());
        rest = command.as_ref().map(|(_, remaining)| *remaining);
        let seq = run.first_seq.checked_add(offset);
        let outcome = match (dedup::classify(position, writer.epoch, seq, state.outcomes_kept()), seq) {
            (SeqCheck::Apply, Some(seq)) => {
                first_new.get_or_insert((seq, outcomes.len()));
                position.last_seq = seq;
                match command {
                    Some((command, _)) => {
                        dispatch::apply(state, Context { user: 0, time_ms, writer, seq, cluster_version }, &command)?
                    }
                    None => Outcome::Refused(Refusal::Malformed),
                }
            }
            (SeqCheck::Repeat, Some(seq)) => dedup::kept_outcome(state, &mut kept, writer.device, seq)?,
            (SeqCheck::Forgotten, _) => Outcome::Refused(Refusal::AlreadyApplied),
            (SeqCheck::Stale, _) => Outcome::Refused(Refusal::StaleEpoch),
            _ => Outcome::Refused(Refusal::SequenceGap),
        };
        outcomes.push(outcome);
    }

    if let Some((kept_first, from)) = first_new {
        // New numbers are always the tail of a run, because after one new number every further one is new too.
        let new = &outcomes[from..];
        let kept = postcard::to_vec(new).expect("outcomes always encode into a growing buffer");
        let kept_count = new.len() as u32;
        state.write(&Change::WriterMoved {
            writer,
            last_seq: position.last_seq,
            kept: &kept,
            kept_first,
            kept_count,
        })?;
    } else if stored.is_none_or(|stored| stored.epoch < writer.epoch) {
        let last_seq = position.last_seq;
        state.write(&Change::WriterMoved { writer, last_seq, kept: &[], kept_first: 0, kept_count: 0 })?;
    }
    Ok(outcomes)
}

/// Kinds of records in the hash. Each record begins with its kind, so that two histories never write the same bytes.
#[derive(Clone, Copy)]
enum Record {
    Change = 1,
    Outcomes = 2,
    Membership = 3,
}

/// A state whose changes also enter the hash and the effects.
struct Recorded<'s, S> {
    state: &'s mut S,
    hasher: Sha256,
    effects: &'s mut Effects,
    scratch: Vec<u8>,
}

impl<S> Recorded<'_, S> {
    fn record<T: serde::Serialize + ?Sized>(&mut self, kind: Record, value: &T) {
        self.scratch.clear();
        self.scratch.push(kind as u8);
        postcard::to_extend(value, &mut self.scratch).expect("rows always encode into a growing buffer");
        self.hasher.update(&self.scratch);
    }
}

impl<S> Deref for Recorded<'_, S> {
    type Target = S;

    fn deref(&self) -> &S {
        self.state
    }
}

impl<S: Rows> State for Recorded<'_, S> {
    type Error = S::Error;

    fn write(&mut self, change: &Change<'_>) -> Result<(), S::Error> {
        self.record(Record::Change, change);
        self.state.store(change)?;
        self.effects.note(self.state, change)
    }
}
