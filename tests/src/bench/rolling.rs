//! Measures a rolling restart while users write to each other.
//!
//! The users run the desktop client's library, so the delays are those seen in the window.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use client_core::command::{Answer, Command};
use client_core::model::Target;
use serde::Serialize;

use super::usage::round;
use crate::cluster::Cluster;
use crate::device::Device;
use crate::{SetOnDrop, longest_gap, now, wait_until};

/// Number of people, each with one message in flight. They are spread over all nodes.
const PEOPLE: usize = 8;

/// Time of undisturbed conversation before each restart.
const AROUND: Duration = Duration::from_secs(1);

/// Effects of the restarts on people.
#[derive(Debug, Clone, Serialize)]
pub struct Rolled {
    /// Number of restarts.
    pub restarts: usize,
    /// Number of messages that were stored.
    pub messages: usize,
    /// Number of messages that were refused or given up.
    pub failed: usize,
    /// Longest time from sending a message until it was stored, in milliseconds.
    pub longest_wait_ms: f64,
    /// Longest time in which no message of anybody was stored, in milliseconds.
    pub longest_gap_ms: f64,
    /// Longest time that a node took to stop, in milliseconds.
    pub longest_stop_ms: f64,
}

#[derive(Default)]
struct Load {
    over: AtomicBool,
    /// For each stored message the instants at which it was sent and stored.
    stored: Mutex<Vec<(Instant, Instant)>>,
    failed: AtomicUsize,
}

/// Restarts every node `rounds` times. A node is back and votes before the next one stops.
pub fn run(cluster: &Cluster, rounds: usize) -> Rolled {
    let name = |person: usize| format!("person{person}");
    let people: Vec<_> = (0..PEOPLE)
        .map(|person| Device::new_user(&cluster.nodes[person % cluster.nodes.len()], &name(person)))
        .collect();
    let start = now();
    let load = Load::default();
    let mut longest_stop = Duration::ZERO;
    thread::scope(|scope| {
        for (person, device) in people.into_iter().enumerate() {
            let (load, peer) = (&load, name(person ^ 1));
            scope.spawn(move || load.send_loop(device, &peer));
        }
        // The people stop whenever this scope is left, even by a panic.
        let _over = SetOnDrop(&load.over);
        for _ in 0..rounds {
            for node in &cluster.nodes {
                load.wait_until(now() + AROUND);
                let began = now();
                node.stop();
                longest_stop = longest_stop.max(began.elapsed());
                node.start(None);
                cluster.wait_voters(cluster.nodes.len());
            }
        }
        load.wait_until(now() + AROUND);
    });
    let stored = load.stored().clone();
    let ms = |time: Duration| round(time.as_secs_f64() * 1e3, 0);
    Rolled {
        restarts: rounds * cluster.nodes.len(),
        messages: stored.len(),
        failed: load.failed.load(Relaxed),
        longest_wait_ms: ms(stored.iter().map(|(sent, stored)| *stored - *sent).max().unwrap_or_default()),
        longest_gap_ms: ms(longest_gap(stored.iter().map(|(_, end)| *end), start).unwrap_or_default()),
        longest_stop_ms: ms(longest_stop),
    }
}

impl Load {
    fn send_loop(&self, mut device: Device, peer: &str) {
        while !self.over.load(Relaxed) {
            let sent = now();
            let send = Command::Send { to: Target::Username(peer.into()), text: "are you still there?".into() };
            match device.ask(send) {
                Ok(Answer::Stored { .. }) => self.stored().push((sent, now())),
                _ => _ = self.failed.fetch_add(1, Relaxed),
            }
        }
    }

    fn stored(&self) -> MutexGuard<'_, Vec<(Instant, Instant)>> {
        self.stored.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until a message was stored after `time`.
    fn wait_until(&self, time: Instant) {
        wait_until("messages to be stored", || self.stored().last().is_some_and(|(_, stored)| *stored > time));
    }
}
