//! Tests of the chat machine, on a database in memory unless a test needs a second reader.

mod addresses;
mod devices;
mod effects;
mod exactly_once;
mod names;
mod receipts;
mod replicas;
mod rules;
mod sessions;

use wire::replication::command::{Batch, CLUSTER_VERSION, Command, Outcome, Run, Writer};
use wire::replication::encode;
use wire::replication::entry::{Entry, LogId, Payload};

use crate::storage::machine::state::{AppliedEntry, ApplyError, StateDb};

/// Writer for tests in which the writer does not matter.
pub(crate) const WRITER: Writer = Writer { device: 1, epoch: 1 };

/// Time of the first batch of a [`Machine`]. Each further batch is one second later.
pub(crate) const START_MS: u64 = 1_795_000_000_000;

/// Encodes commands as a run carries them.
pub(crate) fn encode_commands(commands: &[Command<'_>]) -> Vec<u8> {
    commands.iter().flat_map(|command| postcard::to_allocvec(command).unwrap()).collect()
}

/// Encodes a batch with one run per item, as an entry carries it.
pub(crate) fn encode_batch(time_ms: u64, runs: &[(Writer, u64, &[Command<'_>])]) -> Vec<u8> {
    let encoded: Vec<Vec<u8>> = runs.iter().map(|(_, _, commands)| encode_commands(commands)).collect();
    let runs = runs
        .iter()
        .zip(&encoded)
        .map(|((writer, first_seq, commands), bytes)| Run {
            writer: *writer,
            first_seq: *first_seq,
            count: commands.len() as u32,
            commands: bytes,
        })
        .collect();
    encode(&Batch { cluster_version: CLUSTER_VERSION, time_ms, runs })
}

/// Encodes a batch of one run from number 1, at the given cluster version.
pub(crate) fn encode_run(cluster_version: u16, time_ms: u64, writer: Writer, commands: &[Command<'_>]) -> Vec<u8> {
    let encoded = encode_commands(commands);
    let run = Run { writer, first_seq: 1, count: commands.len() as u32, commands: &encoded };
    encode(&Batch { cluster_version, time_ms, runs: vec![run] })
}

pub(crate) fn log_id(index: u64) -> LogId {
    LogId { term: 1, node: 1, index }
}

/// A state to which entries are applied one after the other.
pub(crate) struct Machine {
    pub(crate) db: StateDb,
    pub(crate) next_index: u64,
    next_seq: u64,
    /// Milliseconds by which the clock was moved ahead.
    ahead_ms: u64,
}

impl Machine {
    pub(crate) fn new() -> Machine {
        Machine::on(StateDb::in_memory())
    }

    pub(crate) fn on(db: StateDb) -> Machine {
        Machine { db, next_index: 0, next_seq: 1, ahead_ms: 0 }
    }

    pub(crate) fn time_ms(&self) -> u64 {
        START_MS + self.next_index * 1000 + self.ahead_ms
    }

    /// Moves the clock to the millisecond after `ms`.
    pub(crate) fn later_than(&mut self, ms: u64) {
        self.ahead_ms += (ms + 1).saturating_sub(self.time_ms());
    }

    /// Applies one entry.
    pub(crate) fn payload(&mut self, payload: Payload<'_>) -> Result<AppliedEntry, ApplyError> {
        let entry = Entry { log_id: log_id(self.next_index), payload };
        let mut applied = self.db.apply([entry])?;
        self.next_index += 1;
        Ok(applied.remove(0))
    }

    /// Applies one batch of one run.
    pub(crate) fn run(&mut self, writer: Writer, first_seq: u64, commands: &[Command<'_>]) -> Vec<Outcome> {
        let batch = encode_batch(self.time_ms(), &[(writer, first_seq, commands)]);
        self.payload(Payload::Batch(&batch)).unwrap().outcomes.remove(0)
    }

    /// Applies one command as the next one of [`WRITER`].
    pub(crate) fn apply(&mut self, command: Command<'_>) -> Outcome {
        self.next_seq += 1;
        self.run(WRITER, self.next_seq - 1, &[command]).remove(0)
    }

    /// Signs somebody up and returns the id of the account.
    pub(crate) fn signup(&mut self, name: &str) -> u64 {
        match self.apply(Command::Signup { username: name, nickname: name, password_hash: "hash" }) {
            Outcome::UserCreated { user } => user,
            other => panic!("signup of {name}: {other:?}"),
        }
    }
}
