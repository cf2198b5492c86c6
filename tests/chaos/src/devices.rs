//! Clients on the client library, which enter their password once and must never be logged out.
//!
//! The other clients of a campaign log in on every connection, so they would not notice a lost token.

use std::assert_matches;
use std::sync::atomic::Ordering::Relaxed;

use client_core::command::{Answer, Command};
use client_core::model::{LinkState, Target};
use fastrand::Rng;
use harness::cluster::Cluster;
use harness::device::Device;
use harness::oracle::{SendOrder, WriteOutcome};
use harness::{WAIT_TIMEOUT, now};

use super::pass;
use super::workload::{Shared, Workload};

/// Each of these people writes to the next one.
const PEOPLE: [&str; 3] = ["dora", "emil", "finn"];

/// Mean number of messages between two restarts of a device. Each restart rotates the token.
const MESSAGES_PER_START: usize = 10;

/// Signs the people up, and adds their devices to the workload.
pub(super) fn start(workload: &mut Workload, cluster: &Cluster, rng: &mut Rng) {
    let node = &cluster.nodes[0];
    let devices = PEOPLE.map(|name| Device::new_user(node, name));
    for (person, device) in devices.into_iter().enumerate() {
        let rng = rng.fork();
        workload.spawn(move |shared| shared.violations.guard(|| write(person, device, rng, &shared)));
    }
}

/// Sends one message after the other until the campaign ends.
fn write(person: usize, mut device: Device, mut rng: Rng, shared: &Shared) {
    let (name, to) = (PEOPLE[person], PEOPLE[(person + 1) % PEOPLE.len()]);
    for number in 0.. {
        let is_last = !shared.gate.pass();
        // The first start forgets the password. The last one proves that the token in the profile is still good.
        if number == 0 || is_last || rng.usize(..MESSAGES_PER_START) == 0 {
            device.cut();
            device.resume();
        }
        let (text, began) = (format!("{name}.{number}"), now());
        let ticket = device.send(Command::Send { to: Target::Username(to.into()), text: text.as_str().into() });
        let answer = loop {
            device.turn();
            let link = &device.model.link;
            let is_out = matches!(link.state, LinkState::LogInNeeded { .. } | LinkState::Stopped { .. });
            assert!(!is_out, "{name} was logged out: {link:?}");
            assert!(began.elapsed() < WAIT_TIMEOUT, "`{text}` is not stored after {WAIT_TIMEOUT:?}: {link:?}");
            if let Some(answer) = device.answer(ticket) {
                break answer;
            }
            if !shared.violations.is_empty() {
                return;
            }
        };
        assert_matches!(answer, Ok(Answer::Stored { .. }), "`{text}` is not stored: {answer:?}");
        shared.ledger.note(&text, SendOrder { writer: person, number }, began, WriteOutcome::Stored);
        shared.of_devices.fetch_add(1, Relaxed);
        // Legacy writers do not leave a frozen node, and may all be on it. Recovery still waits for their writes.
        shared.acks.end_gap();
        if is_last {
            return;
        }
        pass(shared.read_interval);
    }
}
