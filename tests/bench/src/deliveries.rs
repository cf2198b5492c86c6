//! Measures the CPU time that one server needs to deliver a message to one member of a large room.
//!
//! One message is in flight at a time, so no server can join several in one write. The baselines are bare sockets, which
//! is the least that any server needs, and NATS.

use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use anyhow::{Result, ensure};
use harness::cluster::Cluster;
use harness::http::{WEB_CA, WebSocket, dial, https, tls};
use harness::people::{self, Login};
use harness::usage::{cpu_time, round};
use harness::v2_client::Client;
use harness::{now, raise_file_limit, read_some, rooms};
use rustix::time::{ClockId, clock_gettime};
use serde::Serialize;

use super::TEXT_BYTES;
use super::baselines::nats::{self, Nats};

/// Bytes of a bare write: about those of a message with its TLS record.
const BARE_BYTES: usize = 200;

/// Threads that log the members in. Their logins share fsyncs.
const LOGIN_THREADS: usize = 16;

const LETTER: u8 = b'x';

/// A server, and the way in which its clients are connected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Path {
    /// One `write` to each TCP socket, without a server or TLS.
    Bare,
    /// A node, and native clients with TLS.
    Native,
    /// A node, and WebSockets with TLS.
    Browser,
    /// NATS, which stores nothing, and WebSockets with TLS.
    Nats,
}

/// Result for one [`Path`]. Scripts rely on the names of the fields.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Cost {
    /// What was measured.
    pub path: Path,
    /// Number of messages, each of which has reached all members.
    pub messages: u32,
    /// User and system time of the server for one delivery, in microseconds.
    pub cpu_us: f64,
}

impl Path {
    /// Whether its server is installed.
    pub fn is_available(self) -> bool {
        self != Path::Nats || nats::program().is_ok()
    }

    /// Sends messages to a room of `members` for the time `length`, after a warm-up of a quarter of that.
    ///
    /// # Errors
    /// When the server does not start, or a message does not reach all members.
    pub fn measure(self, members: usize, length: Duration) -> Result<Cost> {
        raise_file_limit();
        let from = Ipv4Addr::LOCALHOST;
        let spent = match self {
            Path::Bare => bare(members, length)?,
            Path::Native => samira(members, length, |to| tls(dial(from, to)?, "bench.samira", &["samira/2"]))?,
            Path::Browser => samira(members, length, |to| WebSocket::open(https(dial(from, to)?)?, &[]))?,
            Path::Nats => nats(members, length)?,
        };
        let deliveries = f64::from(spent.messages) * members as f64;
        let cpu_us = round(spent.cpu.as_secs_f64() * 1e6 / deliveries, 2);
        Ok(Cost { path: self, messages: spent.messages, cpu_us })
    }
}

/// CPU time of a server for a number of messages.
#[derive(Default)]
struct Spent {
    messages: u32,
    cpu: Duration,
}

/// Calls `deliver` over and over, first to warm up and then for `length`. It returns the CPU time for one message.
fn repeat(length: Duration, mut deliver: impl FnMut() -> Result<Duration>) -> Result<Spent> {
    let mut run = |length| {
        let began = now();
        let mut spent = Spent::default();
        while began.elapsed() < length {
            spent.cpu += deliver()?;
            spent.messages += 1;
        }
        Ok(spent)
    };
    run(length / 4)?;
    run(length)
}

/// Calls `post` with each text, and measures the process `server` until all `members` have read it.
fn post_repeatedly(
    server: u32,
    members: &mut [impl Read],
    length: Duration,
    mut post: impl FnMut(&str) -> Result<()>,
) -> Result<Spent> {
    let text = String::from(char::from(LETTER)).repeat(TEXT_BYTES);
    let mut counted = cpu_time(server);
    repeat(length, || {
        post(&text)?;
        // Reading begins with the member who connected last. Following the server from socket to socket would make it pay
        // for waking this process each time, which it does not with clients on other machines.
        members.iter_mut().rev().try_for_each(read_text)?;
        let earlier = std::mem::replace(&mut counted, cpu_time(server));
        Ok(counted.saturating_sub(earlier))
    })
}

/// Reads until the text of a message has arrived, in whatever protocol.
fn read_text(member: &mut impl Read) -> Result<()> {
    let mut chunk = [0; 1024];
    let mut letters = 0;
    loop {
        let count = read_some(member, &mut chunk)?;
        ensure!(count > 0, "the server has disconnected a member");
        for &byte in &chunk[..count] {
            letters = if byte == LETTER { letters + 1 } else { 0 };
            if letters == TEXT_BYTES {
                return Ok(());
            }
        }
    }
}

fn bare(members: usize, length: Duration) -> Result<Spent> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let mut clients = Vec::new();
    let mut sockets: Vec<TcpStream> = Vec::new();
    for _ in 0..members {
        clients.push(dial(Ipv4Addr::LOCALHOST, listener.local_addr()?)?);
        let (socket, _) = listener.accept()?;
        socket.set_nodelay(true)?;
        sockets.push(socket);
    }
    let thread_time = || Duration::try_from(clock_gettime(ClockId::ThreadCPUTime));
    repeat(length, || {
        let before = thread_time()?;
        sockets.iter_mut().try_for_each(|socket| socket.write_all(&[LETTER; BARE_BYTES]))?;
        let spent = thread_time()? - before;
        clients.iter_mut().try_for_each(|client| client.read_exact(&mut [0; BARE_BYTES]))?;
        Ok(spent)
    })
}

fn samira<S: Read + Write + Send>(
    members: usize,
    length: Duration,
    connect: impl Fn(SocketAddr) -> Result<S> + Sync,
) -> Result<Spent> {
    let cluster = Cluster::start_with_args(1, &WEB_CA);
    people::add(&cluster, 1 + members)?;
    let node = &cluster.nodes[0];
    let address = node.address();
    let (mut sender, sender_id) = Login::of(0).resume(Ipv4Addr::LOCALHOST, address)?;
    let room = rooms::create(&mut sender, "busy")?;
    rooms::add(&mut sender, room, &Vec::from_iter((sender_id + 1..).take(members)))?;

    let join = |number| -> Result<S> {
        let mut client = Client::over(connect(address)?, wire::codec::Codec::Samira2, rooms::hello())?;
        Login::of(number).resume_on(&mut client)?;
        rooms::sync(&mut client, 0)?;
        let (stream, ..) = client.into_stream();
        Ok(stream)
    };
    let mut streams = Vec::new();
    for numbers in Vec::from_iter(1..=members).chunks(LOGIN_THREADS) {
        let joined = thread::scope(|scope| {
            let threads = Vec::from_iter(numbers.iter().map(|&number| scope.spawn(move || join(number))));
            threads.into_iter().map(|thread| thread.join().expect("errors are returned")).collect::<Result<Vec<_>>>()
        });
        streams.extend(joined?);
    }
    post_repeatedly(node.pid(), &mut streams, length, |text| sender.send_text(room, text).map(drop))
}

fn nats(members: usize, length: Duration) -> Result<Spent> {
    let server = Nats::start()?;
    let mut subscribers = (0..members).map(|_| server.subscribe()).collect::<Result<Vec<_>>>()?;
    let mut publisher = server.connect()?;
    post_repeatedly(server.pid(), &mut subscribers, length, |text| nats::publish(&mut publisher, text))
}
