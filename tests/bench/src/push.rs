//! Measures Web Push in a busy room. Half of its members use a service that never answers.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use harness::cluster::Cluster;
use harness::people::{self, Login};
use harness::usage::{milliseconds, round};
use harness::v2_client::Client;
use harness::{WAIT_TIMEOUT, expect_reply, median, now, pass, rooms};
use serde::Serialize;
use wire::v2::Request;
use wire::v2::request::SetPush;

use crate::TEXT_BYTES;

/// The browser's keys in the example of RFC 8291.
const P256DH: &str = "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";
const AUTH: &str = "BTBZMqHH6r4Tts7J_aSIgg";

/// Length of one measurement. The pushes for its first message begin halfway through.
const MEASURE: Duration = Duration::from_secs(6);

/// Time after which the hanging service has timed out, and the cursor is written.
const SETTLE: Duration = Duration::from_secs(20);

const IN_FLIGHT: usize = 64;
const HOST: Ipv4Addr = Ipv4Addr::LOCALHOST;

/// Medians over the rounds. Throughputs are ratios to that without push in the same round.
#[derive(Debug, Serialize)]
pub struct Figures {
    /// Messages per second without push.
    pub messages_per_s: f64,
    /// Throughput while everybody gets a push, which happens once in ten minutes.
    pub while_pushing: f64,
    /// Throughput for the rest of the time.
    pub while_merging: f64,
    /// Milliseconds from a direct message to its push, which is due just after those for the room.
    pub direct_ms: f64,
    /// Log entries in 6 s without a message.
    pub idle_entries: u64,
}

/// Runs the benchmark on three nodes, with at most [`people::DEVICES_MAX`] subscribers.
///
/// # Errors
/// When a node refuses a request, or the direct message is not pushed.
pub fn run(subscribers: usize, rounds: usize) -> Result<Figures> {
    let (works, hangs, (arrived, arrivals)) =
        (TcpListener::bind((HOST, 0))?, TcpListener::bind((HOST, 0))?, mpsc::channel());
    let origins = [works.local_addr()?, hangs.local_addr()?].map(|address| format!("http://{address}"));
    thread::spawn(move || {
        for socket in works.incoming().flatten() {
            let arrived = arrived.clone();
            thread::spawn(move || accept_pushes(&socket, &arrived));
        }
    });
    let cluster = Cluster::start(3);
    people::add(&cluster, subscribers)?;
    let leader = &cluster.nodes[cluster.leader()];
    let turn_on = || {
        leader.cli_stdout(&[
            "push",
            "web",
            "--contact",
            "mailto:it@example.org",
            "--allow",
            &origins[0],
            "--allow",
            &origins[1],
        ])
    };
    turn_on();
    let members = (0..subscribers).map(|number| {
        let (mut client, id) = Login::of(number).resume(HOST, leader.address())?;
        subscribe(&mut client, &format!("{}/{number}", origins[number % 2])).map(|()| id)
    });
    let connect = |name| rooms::greet(HOST, leader.address())?.into_user(name);
    let (members, mut writer) = (members.collect::<Result<Vec<_>>>()?, connect("writer")?);
    subscribe(&mut connect("receiver")?, &format!("{}/direct", origins[0]))?;
    let (room, direct) = (rooms::create(&mut writer, "busy")?, writer.open("receiver")?);
    rooms::add(&mut writer, room, &members)?;

    let mut found = Vec::new();
    for _ in 0..rounds {
        leader.cli_stdout(&["push", "off", "web"]);
        let without = throughput(&mut writer, room, MEASURE)?;
        turn_on();
        throughput(&mut writer, room, MEASURE / 10)?;
        let sent = writer.send_text(direct, "hello").map(|_| now())?;
        let (pushing, merging) = (throughput(&mut writer, room, MEASURE)?, throughput(&mut writer, room, MEASURE)?);
        found.push([
            without,
            pushing / without,
            merging / without,
            milliseconds(arrivals.recv_timeout(WAIT_TIMEOUT)? - sent, 0),
        ]);
    }
    let last_entry_after = |time| {
        pass(time);
        leader.admin("status")?["last_log"].as_u64().context("the status has no last entry")
    };
    let (before, after) = (last_entry_after(SETTLE)?, last_entry_after(MEASURE)?);
    let [messages_per_s, while_pushing, while_merging, direct_ms] =
        std::array::from_fn(|at| round(median(Vec::from_iter(found.iter().map(|row| row[at]))), 3));
    Ok(Figures {
        messages_per_s: messages_per_s.round(),
        while_pushing,
        while_merging,
        direct_ms,
        idle_entries: after - before,
    })
}

fn subscribe(client: &mut Client, endpoint: &str) -> Result<()> {
    client.ask(
        Request::SetPush(SetPush { endpoint, p256dh: P256DH, auth: AUTH, ..SetPush::default() }),
        expect_reply!(Push(_) => ()),
    )
}

fn throughput(writer: &mut Client, room: u64, time: Duration) -> Result<f64> {
    let (texts, began, mut count) = (vec!["x".repeat(TEXT_BYTES); IN_FLIGHT], now(), 0);
    while began.elapsed() < time {
        writer.send_texts(room, &texts)?;
        count += IN_FLIGHT;
    }
    Ok(count as f64 / began.elapsed().as_secs_f64())
}

fn accept_pushes(mut socket: &TcpStream, direct_arrived: &Sender<Instant>) -> Result<()> {
    let (mut reader, mut body_bytes) = (BufReader::new(socket), 0);
    while let Some(line) = reader.by_ref().lines().next().transpose()? {
        if line.starts_with("POST /direct") {
            direct_arrived.send(now())?;
        } else if let Some(length) = line.strip_prefix("content-length: ") {
            body_bytes = length.parse()?;
        } else if line.is_empty() {
            io::copy(&mut reader.by_ref().take(body_bytes), &mut io::sink())?;
            socket.write_all(b"HTTP/1.1 201 Created\r\ncontent-length: 0\r\n\r\n")?;
        }
    }
    Ok(())
}
