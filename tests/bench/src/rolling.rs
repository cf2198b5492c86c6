//! Measures a rolling restart while users write to each other.
//!
//! The users run the desktop client's library, so the delays are those seen in the window.

use std::net::Ipv4Addr;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use client_core::command::{Answer, Command};
use client_core::model::Target;
use harness::acks::AckTracker;
use harness::cluster::Cluster;
use harness::device::Device;
use harness::usage::milliseconds;
use harness::v2_client::{password, signup};
use harness::{SetOnDrop, expect_reply, now, rooms};
use serde::Serialize;
use wire::v2::request::{Edit, History};
use wire::v2::{Event, Request};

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

/// Restarts every node `rounds` times. A node is back and votes before the next one stops.
pub fn run(cluster: &Cluster, rounds: usize) -> Rolled {
    let name = |person: usize| format!("person{person}");
    let people: Vec<_> = (0..PEOPLE)
        .map(|person| Device::new_user(&cluster.nodes[person % cluster.nodes.len()], &name(person)))
        .collect();
    let (acks, failed, over) = (AckTracker::default(), AtomicUsize::new(0), AtomicBool::new(false));
    let send_loop = |person: usize, mut device: Device| {
        let mut longest_wait = Duration::ZERO;
        while !over.load(Relaxed) {
            let (sent, to) = (now(), Target::Username(name(person ^ 1)));
            if let Ok(Answer::Stored { .. }) = device.ask(Command::Send { to, text: "are you still there?".into() }) {
                acks.record_ack();
                longest_wait = longest_wait.max(sent.elapsed());
            } else {
                failed.fetch_add(1, Relaxed);
            }
        }
        longest_wait
    };
    let mut longest_stop = Duration::ZERO;
    let longest_wait = thread::scope(|scope| {
        let people = people.into_iter().enumerate();
        let people: Vec<_> = people.map(|(person, device)| scope.spawn(move || send_loop(person, device))).collect();
        // The people stop whenever this scope is left, even by a panic.
        let stop = SetOnDrop(&over);
        for node in (0..rounds).flat_map(|_| &cluster.nodes) {
            acks.run_for(AROUND);
            let began = now();
            node.stop();
            longest_stop = longest_stop.max(began.elapsed());
            node.start(None);
            cluster.wait_voters(cluster.nodes.len());
        }
        acks.run_for(AROUND);
        drop(stop);
        people.into_iter().map(|person| person.join().expect("a device does not panic")).max()
    });
    Rolled {
        restarts: rounds * cluster.nodes.len(),
        messages: acks.total(),
        failed: failed.into_inner(),
        longest_wait_ms: milliseconds(longest_wait.unwrap_or_default(), 0),
        longest_gap_ms: milliseconds(acks.take_longest_gap(), 0),
        longest_stop_ms: milliseconds(longest_stop, 0),
    }
}

/// Checks that an upgraded cluster has the newest features: a message in a new room must be pushed to a member on each
/// node, who must also see its edit.
///
/// # Errors
/// When a connection fails, or a node refuses.
pub fn use_room(cluster: &Cluster) -> Result<()> {
    let (mut members, mut users) = (Vec::new(), Vec::new());
    for node in &cluster.nodes {
        let (mut member, name) = (rooms::greet(Ipv4Addr::LOCALHOST, node.address())?, format!("member-{}", node.name));
        users.push(member.authenticate(signup(&name, &password(&name)))?.ok().context("the sign-up was refused")?.user);
        rooms::sync(&mut member, 0)?;
        members.push(member);
    }
    let mut owner = rooms::greet(Ipv4Addr::LOCALHOST, cluster.nodes[0].address())?.into_user("owner")?;
    let room = rooms::create(&mut owner, "upgraded")?;
    rooms::add(&mut owner, room, &users)?;
    for member in &mut members {
        member.wait_event(|event| matches!(event, Event::Update(_)).then_some(()))?;
    }
    let number = owner.send_text(room, "it works")?;
    let edit = Edit { conversation: room, number, text: "it still works", seq: owner.take_seq(), ..Edit::default() };
    owner.ask(Request::Edit(edit), expect_reply!(Done(_) => ()))?;
    members.iter_mut().try_for_each(|member| {
        let history = Request::History(History { conversation: room, limit: 1, ..History::default() });
        let is_edited = member.ask(history, expect_reply!(Messages(page) => page.messages[0].edited_ms != 0))?;
        ensure!(is_edited, "a node lacks the edit");
        member.wait_event(|event| matches!(event, Event::Message(it) if it.number == number).then_some(()))
    })
}
