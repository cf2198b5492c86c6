//! DoS tests: attacks a cluster while control clients measure the effect on other users.
//!
//! * [`attacks`]: the attacks. All are bounded in connections, requests and time.
//! * [`clients`]: connections from several loopback addresses, which a node treats as different hosts.
//! * [`flood`]: a connection that keeps many requests in flight.
//! * [`people`]: creates thousands of accounts without hashing a password for each.
//! * [`control_client`]: control clients that log in, read and send. [`record`] holds each request's latency and outcome.
//! * [`memory`]: monitors the nodes' memory, and kills a node that uses too much.
//! * [`row`]: the results of one attack, compared with the [`bounds`].
//! * [`http_fuzz`]: mutated HTTP and WebSocket input for a running node.
//!
//! Attackers use 127.0.0.1. One control client shares that address and logs in beforehand; the others use 127.0.0.2.

pub mod attack;
pub mod attacks;
pub mod bounds;
pub mod clients;
pub mod control_client;
pub mod flood;
pub mod http_fuzz;
pub mod memory;
pub mod record;
pub mod row;

use std::sync::PoisonError;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use attack::AttackContext;
use attacks::Attack;
use bounds::POLL_INTERVAL;
use harness::cluster::Cluster;
use harness::{SetOnDrop, now, people};
use memory::Memory;
use record::Record;
use row::AttackRow;

/// Warm-up time of the control clients before the idle memory is recorded.
const WARM: Duration = Duration::from_secs(1);

/// Time after an attack in which the cluster may recover. After that the result is "never".
const RECOVERY_MAX: Duration = Duration::from_secs(30);

/// Attacks a fresh three-node cluster for `lasts`, and returns the effects on the control clients.
///
/// # Errors
/// When the attack cannot be prepared. A node that refuses attackers is no error.
///
/// # Panics
/// When the cluster does not start.
pub fn run(attack: &Attack, lasts: Duration) -> Result<AttackRow> {
    let cluster = Cluster::start_prepared(3, |node| {
        node.rate_limited = true;
        node.use_real_hashing();
    });
    if attack.accounts > 0 {
        people::add(&cluster, attack.accounts)?;
    }
    let ctx = AttackContext::new(&cluster);
    let run_attack = (attack.prepare)(&ctx)?;
    let (record, left) = (Record::default(), AtomicBool::new(false));
    let memory = Memory::new(&cluster);
    thread::scope(|scope| {
        // The other threads end only when `left` is set, so this happens even after a panic.
        let _stop_guard = SetOnDrop(&left);
        control_client::start(scope, ctx.target(), &record, &left)?;
        thread::park_timeout(WARM);
        memory.note_idle();
        scope.spawn(|| memory.watch(&left, || ctx.aborted.store(true, Relaxed)));
        let began = now();
        ctx.ends.set(began + lasts).expect("an attack begins once");
        let did = run_attack(&ctx);
        let ended = now();
        let back = recovery(ended, &record, &memory);
        let harm = std::mem::take(&mut *ctx.harm.lock().unwrap_or_else(PoisonError::into_inner));
        Ok(AttackRow::new(attack.name, did, harm, &record, &(began..ended), &memory, back))
    })
}

/// Time from `ended` until the control clients are served and memory is within its bound; `None` on timeout.
fn recovery(ended: Instant, record: &Record, memory: &Memory<'_>) -> Option<Duration> {
    while ended.elapsed() < RECOVERY_MAX && memory.victims().is_empty() {
        thread::park_timeout(POLL_INTERVAL);
        if let (Some(served), Some(small)) = (record.healthy_since(ended), memory.healthy_since(ended)) {
            return Some(served.max(small) - ended);
        }
    }
    None
}
