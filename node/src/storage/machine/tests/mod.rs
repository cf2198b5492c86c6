//! Tests of the state machine, on an in-memory database unless a test needs a second reader.

mod addresses;
mod devices;
mod effects;
mod exactly_once;
mod names;
pub(crate) mod ops;
mod pins;
mod receipts;
mod replicas;
mod rules;
mod sessions;

use std::collections::BTreeMap;

use chat_state::features::accounts::password_digest;
use chat_state::op::EncodedOp;
use tempfile::TempDir;
use wire::replication::command::{Batch, CLUSTER_VERSION, Command, Outcome, Refusal, Run, Writer};
use wire::replication::encode;
use wire::replication::entry::{Entry, LogId, Payload};
use wire::replication::op::{Auth, RawOp};
use wire::v2::request::REQUESTS;
use wire::v2::rule::Effect;

use crate::storage::machine::state::{AppliedEntry, ApplyError, StateDb};
use crate::storage::query::StateReader;

/// Ids of the first two accounts.
const ALICE: u64 = 1;
const BOB: u64 = 2;

/// Writer for tests in which the writer does not matter.
pub(crate) const WRITER: Writer = Writer { device: 1, epoch: 1 };

/// Time of the first batch of a [`Machine`]. Each further batch is one second later.
pub(crate) const START_MS: u64 = 1_795_000_000_000;

/// Password hash of new accounts.
pub(crate) const PASSWORD_HASH: &str = "hash";

/// Id of the device that [`Machine::signup`] gives a user.
pub(crate) fn device_of(user: u64) -> u64 {
    user.wrapping_add(1000)
}

/// The command for a write. It leaks the op's bytes, so that tests can keep commands in tables.
pub(crate) fn command(auth: Auth, op: EncodedOp) -> Command<'static> {
    let RawOp { tag, bytes } = op.raw();
    Command::Write { auth, op: RawOp { tag, bytes: bytes.to_vec().leak() } }
}

/// A write without a sequence number, from the device that [`Machine::signup`] gave `user`.
pub(crate) fn as_device(user: u64, op: EncodedOp) -> Command<'static> {
    command(Auth::Device { device: device_of(user) }, op)
}

/// A write that the user's first password authorizes.
pub(crate) fn with_password(user: u64, op: EncodedOp) -> Command<'static> {
    command(Auth::Password { user, digest: password_digest(PASSWORD_HASH) }, op)
}

pub(crate) fn as_operator(user: u64, op: EncodedOp) -> Command<'static> {
    command(Auth::Operator { user }, op)
}

pub(crate) fn anonymous(op: EncodedOp) -> Command<'static> {
    command(Auth::Anonymous, op)
}

fn refused(refusal: Refusal) -> Outcome {
    Outcome::Refused(refusal)
}

/// A machine on disk with the accounts of alice and bob, who have no devices, and a reader of its state.
fn two_accounts() -> (TempDir, Machine, StateReader) {
    let (directory, mut machine, reader) = Machine::on_disk();
    assert_eq!((machine.add_account("alice"), machine.add_account("bob")), (ALICE, BOB));
    (directory, machine, reader)
}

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
    /// Last sequence number that [`Machine::write`] has used, by user.
    last_seqs: BTreeMap<u64, u64>,
    /// Milliseconds by which the clock was moved ahead.
    ahead_ms: u64,
}

impl Machine {
    pub(crate) fn new() -> Machine {
        Machine::on(StateDb::in_memory())
    }

    pub(crate) fn on(db: StateDb) -> Machine {
        Machine { db, next_index: 0, next_seq: 1, last_seqs: BTreeMap::new(), ahead_ms: 0 }
    }

    /// An empty state in the file `state.db` of a new directory, and a reader of it.
    pub(crate) fn on_disk() -> (TempDir, Machine, StateReader) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        let machine = Machine::on(StateDb::open(&path).unwrap());
        (directory, machine, StateReader::open(&path).unwrap())
    }

    /// A state in memory in which these users have signed up, and their ids.
    pub(crate) fn with_users<const N: usize>(names: [&str; N]) -> (Machine, [u64; N]) {
        let mut machine = Machine::new();
        let ids = names.map(|name| machine.signup(name));
        (machine, ids)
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

    /// Applies a write from the device of `user` as a v2 client makes it: with the next sequence number if it is an
    /// idempotent write.
    pub(crate) fn write(&mut self, user: u64, op: EncodedOp) -> Outcome {
        let row = REQUESTS.iter().find(|row| row.log.is_some_and(|log| log.tag == op.raw().tag));
        if row.is_none_or(|row| row.rule.effect != Effect::IdempotentWrite) {
            return self.apply(as_device(user, op));
        }
        let seq = *self.last_seqs.entry(user).and_modify(|seq| *seq += 1).or_insert(1);
        self.apply(op.command(Auth::Sequenced { device: device_of(user), seq }))
    }

    /// Creates an account without a device, and returns its id.
    pub(crate) fn add_account(&mut self, name: &str) -> u64 {
        match self.apply(anonymous(ops::signup(name))) {
            Outcome::UserCreated { user } => user,
            other => panic!("signup of {name}: {other:?}"),
        }
    }

    /// Creates an account with the device [`device_of`], in two entries, and returns the id of the account.
    pub(crate) fn signup(&mut self, name: &str) -> u64 {
        let user = self.add_account(name);
        self.apply(with_password(user, ops::add_device(device_of(user), "first", None)));
        user
    }
}
