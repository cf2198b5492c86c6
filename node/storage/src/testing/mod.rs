//! Test helpers, for this crate and for `node`. They panic on any error.
//!
//! They are always compiled: behind a feature, this crate and `node` would be built once for tests and once without.

#![expect(missing_docs, clippy::unwrap_used, reason = "only tests call this")]

pub mod ops;

use std::assert_matches;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use chat_state::credential::StoredCredential;
use chat_state::features::accounts::password_digest;
use chat_state::op::EncodedOp;
use node_base::env::{Clock, Entropy};
use wire::limits::{ITEMS_PER_REQUEST_MAX, RUN_COMMANDS_MAX};
use wire::replication::command::{Batch, CLUSTER_VERSION, Command, Outcome, Run, Writer};
use wire::replication::encode;
use wire::replication::entry::{Entry, LogId, Payload};
use wire::replication::op::{Auth, RawOp, tag_of};
use wire::v2::request::REQUESTS;
use wire::v2::room::{Role, Room};
use wire::v2::rule::Effect;

use crate::fault::FaultLatch;
use crate::machine::state::{AppliedEntry, ApplyError, StateDb};
use crate::raft_log::log_store::LogStore;

/// Writer for tests in which the writer does not matter.
pub const WRITER: Writer = Writer { device: 1, epoch: 1 };

/// Time of the first batch of a [`Machine`]. Each further batch is one second later.
pub const START_MS: u64 = 1_795_000_000_000;

/// Password hash of new accounts.
pub const PASSWORD_HASH: StoredCredential<&str> = StoredCredential::Argon2("$argon2id$hash");

/// Id of the device that [`Machine::signup`] gives a user.
pub fn device_of(user: u64) -> u64 {
    user.wrapping_add(1000)
}

/// The command for a write. It leaks the op's bytes, so that tests can keep commands in tables.
pub fn command(auth: Auth, op: EncodedOp) -> Command<'static> {
    let RawOp { tag, bytes } = op.raw();
    Command::Write { auth, op: RawOp { tag, bytes: bytes.to_vec().leak() } }
}

/// A write without a sequence number, from the device that [`Machine::signup`] gave `user`.
pub fn as_device(user: u64, op: EncodedOp) -> Command<'static> {
    command(Auth::Device { device: device_of(user) }, op)
}

/// A write that the user's first password authorizes.
pub fn with_password(user: u64, op: EncodedOp) -> Command<'static> {
    command(Auth::Password { user, digest: password_digest(&PASSWORD_HASH) }, op)
}

/// A write of an operator.
pub fn as_operator(op: EncodedOp) -> Command<'static> {
    command(Auth::Operator, op)
}

pub fn anonymous(op: EncodedOp) -> Command<'static> {
    command(Auth::Anonymous, op)
}

/// Encodes commands as a run carries them.
pub fn encode_commands(commands: &[Command<'_>]) -> Vec<u8> {
    commands.iter().flat_map(|command| postcard::to_vec(command).unwrap()).collect()
}

/// Encodes a batch with one run per item, as an entry carries it.
pub fn encode_batch(time_ms: u64, runs: &[(Writer, u64, &[Command<'_>])]) -> Vec<u8> {
    encode_batch_at(CLUSTER_VERSION, time_ms, runs)
}

fn encode_batch_at(cluster_version: u16, time_ms: u64, runs: &[(Writer, u64, &[Command<'_>])]) -> Vec<u8> {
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
    encode(&Batch { cluster_version, time_ms, runs })
}

/// Encodes a batch of one run from number 1, at the given cluster version.
pub fn encode_run(cluster_version: u16, time_ms: u64, writer: Writer, commands: &[Command<'_>]) -> Vec<u8> {
    let encoded = encode_commands(commands);
    let run = Run { writer, first_seq: 1, count: commands.len() as u32, commands: &encoded };
    encode(&Batch { cluster_version, time_ms, runs: vec![run] })
}

pub fn log_id(index: u64) -> LogId {
    LogId { term: 1, node: 1, index }
}

/// Opens a log with the clock and the randomness of this machine.
pub fn open_log(path: &Path, fault_latch: FaultLatch) -> LogStore {
    LogStore::open_as(path, fault_latch, false, Clock::system(), Entropy::system()).unwrap()
}

/// Changes a database over another connection.
pub fn tamper(path: &Path, sql: &str) {
    rusqlite::Connection::open(path).unwrap().execute_batch(sql).unwrap();
}

/// A state to which entries are applied one after the other.
pub struct Machine {
    pub db: StateDb,
    pub next_index: u64,
    /// Cluster version of the next batches.
    pub cluster_version: u16,
    next_seq: u64,
    /// Last sequence number that [`Machine::write`] has used, by user.
    last_seqs: BTreeMap<u64, u64>,
    /// Milliseconds by which the clock was moved ahead.
    ahead_ms: u64,
}

impl Machine {
    #[expect(clippy::new_without_default, reason = "it creates a database")]
    pub fn new() -> Machine {
        Machine::on(StateDb::in_memory())
    }

    pub fn on(db: StateDb) -> Machine {
        Machine {
            db,
            next_index: 0,
            cluster_version: CLUSTER_VERSION,
            next_seq: 1,
            last_seqs: BTreeMap::new(),
            ahead_ms: 0,
        }
    }

    /// A state in memory in which these users have signed up, and their ids.
    pub fn with_users<const N: usize>(names: [&str; N]) -> (Machine, [u64; N]) {
        let mut machine = Machine::new();
        let ids = names.map(|name| machine.signup(name));
        (machine, ids)
    }

    pub fn time_ms(&self) -> u64 {
        START_MS + self.next_index * 1000 + self.ahead_ms
    }

    /// Moves the clock to the millisecond after `ms`.
    pub fn later_than(&mut self, ms: u64) {
        self.ahead_ms += (ms + 1).saturating_sub(self.time_ms());
    }

    /// Moves the clock back to `ms`, or as near to it as the entries so far allow.
    pub fn set_back_to(&mut self, ms: u64) {
        self.ahead_ms = self.ahead_ms.saturating_sub(self.time_ms().saturating_sub(ms));
    }

    /// Applies one entry.
    pub fn payload(&mut self, payload: Payload<'_>) -> Result<AppliedEntry, ApplyError> {
        let entry = Entry { log_id: log_id(self.next_index), payload };
        let mut applied = self.db.apply([entry])?;
        self.next_index += 1;
        Ok(applied.remove(0))
    }

    /// Applies one batch of one run.
    pub fn run(&mut self, writer: Writer, first_seq: u64, commands: &[Command<'_>]) -> Vec<Outcome> {
        let batch = encode_batch_at(self.cluster_version, self.time_ms(), &[(writer, first_seq, commands)]);
        self.payload(Payload::Batch(&batch)).unwrap().outcomes.remove(0)
    }

    /// Applies one command as the next one of [`WRITER`].
    pub fn apply(&mut self, command: Command<'_>) -> Outcome {
        self.next_seq += 1;
        self.run(WRITER, self.next_seq - 1, &[command]).remove(0)
    }

    /// Applies commands as the next ones of [`WRITER`], in as few entries as possible.
    pub fn apply_all(&mut self, commands: &[Command<'_>]) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        for run in commands.chunks(RUN_COMMANDS_MAX) {
            outcomes.extend(self.run(WRITER, self.next_seq, run));
            self.next_seq += run.len() as u64;
        }
        outcomes
    }

    /// Applies a write from the device of `user` as a v2 client makes it: with the next sequence number if it is an
    /// idempotent write.
    pub fn write(&mut self, user: u64, op: EncodedOp) -> Outcome {
        // The requests `administer` and `set_policy` have several ops.
        let is_administer = ["restore_access", "confirm_date", "request_backup"].map(tag_of).contains(&op.raw().tag);
        let tag = match op.raw().tag {
            _ if is_administer => tag_of("administer"),
            tag if tag == tag_of("set_calls") => tag_of("set_policy"),
            tag if tag == tag_of("alarm_with_key") => tag_of("alarm"),
            tag => tag,
        };
        let row = REQUESTS.iter().find(|row| row.log == Some(tag));
        if row.is_none_or(|row| row.rule.effect != Effect::IdempotentWrite) {
            return self.apply(as_device(user, op));
        }
        let seq = *self.last_seqs.entry(user).and_modify(|seq| *seq += 1).or_insert(1);
        self.apply(op.command(Auth::Sequenced { device: device_of(user), seq }))
    }

    /// Creates an account without a device, and returns its id.
    pub fn add_account(&mut self, name: &str) -> u64 {
        match self.apply(anonymous(ops::signup(name))) {
            Outcome::UserCreated { user } => user,
            other => panic!("signup of {name}: {other:?}"),
        }
    }

    /// Creates `count` accounts without devices, and returns their ids. Their names begin with `user`.
    pub fn add_accounts(&mut self, count: u64) -> Range<u64> {
        let signup = |index| anonymous(ops::signup(&format!("user{}x{index}", self.next_index)));
        match self.apply_all(&(0..count).map(signup).collect::<Vec<_>>()).pop() {
            Some(Outcome::UserCreated { user }) => user + 1 - count..user + 1,
            other => panic!("signup of {count} users: {other:?}"),
        }
    }

    /// Creates a room, and returns its id.
    pub fn create_room(&mut self, owner: u64, room: Room<'_>, users: &[u64]) -> u64 {
        match self.write(owner, ops::create(room, users)) {
            Outcome::Posted { conversation, .. } => conversation,
            other => panic!("creation of {}: {other:?}", room.name),
        }
    }

    /// Lets `by` add any number of users to a room.
    pub fn add_members(&mut self, by: u64, room: u64, users: Range<u64>) {
        for users in users.collect::<Vec<_>>().chunks(ITEMS_PER_REQUEST_MAX) {
            let outcome = self.write(by, ops::set_role(room, users, Role::Member));
            assert_matches!(outcome, Outcome::RoomChanged(_));
        }
    }

    /// Creates an account with the device [`device_of`], in two entries, and returns the id of the account.
    pub fn signup(&mut self, name: &str) -> u64 {
        let user = self.add_account(name);
        self.apply(with_password(user, ops::add_device(device_of(user), "first", None)));
        user
    }
}
