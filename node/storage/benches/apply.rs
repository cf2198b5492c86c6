//! Benchmarks applying batches of short messages to an on-disk state, one transaction per batch.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat_state::credential::StoredCredential;
use chat_state::features::accounts::password_digest;
use chat_state::features::messages::Recipient;
use chat_state::features::{AddDevice, SendMessage, Signup};
use chat_state::op::EncodedOp;
use chat_state::resolve::Chat;
use node_storage::machine::state::StateDb;
use wire::replication::command::{Batch, CLUSTER_VERSION, Command, Run, Writer};
use wire::replication::encode;
use wire::replication::entry::{Entry, LogId, Payload};
use wire::replication::op::Auth;

const WRITER: Writer = Writer { device: 1, epoch: 1 };
const USERS: u64 = 32;
const PAIRS: u64 = USERS / 2;
const TEXT: &str = "A short message of forty characters, so.";
/// Number below all device ids, so that they differ from user ids.
const DEVICES: u64 = 1000;

/// A state, with the numbers of its next entry and next command.
struct Bench {
    db: StateDb,
    index: u64,
    seq: u64,
}

impl Bench {
    fn apply(&mut self, commands: &[Command<'_>]) -> Duration {
        let bytes: Vec<u8> = commands.iter().flat_map(|command| postcard::to_vec(command).expect("encodes")).collect();
        let run = Run { writer: WRITER, first_seq: self.seq, count: commands.len() as u32, commands: &bytes };
        let batch = encode(&Batch { cluster_version: CLUSTER_VERSION, time_ms: self.index, runs: vec![run] });
        let log_id = LogId { term: 1, node: 1, index: self.index };
        let begin = now();
        self.db.apply([Entry { log_id, payload: Payload::Batch(&batch) }]).expect("applies");
        let took = begin.elapsed();
        self.index += 1;
        self.seq += commands.len() as u64;
        took
    }

    /// Reports the times of batches in which the users from 1 on take turns, each with its op.
    fn measure(&mut self, what: &str, ops: &[EncodedOp], mut auth: impl FnMut(u64) -> Auth) {
        for (batch, rounds) in [(1, 2000), (64, 500), (512, 300)] {
            let round = |_| {
                let turns = ops.iter().zip(DEVICES + 1..).cycle().take(batch);
                self.apply(&turns.map(|(op, device)| op.command(auth(device))).collect::<Vec<_>>())
            };
            report(what, batch, (0..rounds).map(round).collect());
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]
fn now() -> Instant {
    Instant::now()
}

fn main() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let db = StateDb::open(&directory.path().join("state.db")).expect("a new database");
    let mut bench = Bench { db, index: 0, seq: 1 };
    for user in 1..=USERS {
        let (name, device) = (format!("user{user}"), DEVICES + user);
        let add = EncodedOp::new(&AddDevice { device, name: "bench", token_hash: None });
        let credential = StoredCredential::Argon2("hash");
        let password = Auth::Password { user, digest: password_digest(&credential) };
        bench.apply(&[Signup::with_keys(&name, &name, credential).command(Auth::Anonymous), add.command(password)]);
    }
    let send = |chat: Chat<'_>| EncodedOp::new(&SendMessage::plain(Recipient::Chat(chat), TEXT));
    // Each user of the first half writes to one of the second half, first as a legacy client and then as a v2 client.
    let legacy: Vec<_> =
        (1..=PAIRS).map(|user| send(Chat::Legacy(&format!("user{user}_user{}", user + PAIRS)))).collect();
    bench.measure("", &legacy, |device| Auth::Device { device });
    let v2: Vec<_> = (1..=PAIRS).map(|conversation| send(Chat::Id(conversation))).collect();
    let mut seqs = BTreeMap::new();
    bench.measure(" by devices", &v2, |device| Auth::Sequenced {
        device,
        seq: *seqs.entry(device).and_modify(|seq| *seq += 1).or_insert(1),
    });
}

fn report(what: &str, batch: usize, mut times: Vec<Duration>) {
    times.sort_unstable();
    let (p50, p99) = (times[times.len() / 2], times[times.len() * 99 / 100]);
    let total: Duration = times.iter().sum();
    let rate = (batch * times.len()) as f64 / total.as_secs_f64();
    println!("batch of {batch:>3}{what}: p50 {p50:>10.1?}  p99 {p99:>10.1?}  {rate:>9.0} messages/s");
}
