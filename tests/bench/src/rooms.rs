//! Measures rooms: fan-out beside ejabberd and ngIRCd, reconnection, idle syncs, and two cases that once interrupted
//! pushes.
//!
//! All connected members use the leader, so that one node does all the fan-out, as the baselines' single server does.

use std::net::{Ipv4Addr, SocketAddr};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use harness::cluster::Cluster;
use harness::people::{self, Login};
use harness::usage::{Meter, milliseconds};
use harness::v2_client::Client;
use harness::{WAIT_TIMEOUT, expect_reply, median, now, pass, raise_file_limit, rooms};
use serde::Serialize;
use wire::codec::Codec;
use wire::v2::request::{Nickname, Send};
use wire::v2::{Event, FromClient, Request};

use super::baselines::{ejabberd, ngircd};
use super::fan_out::{self, FanOut, Load, Members};

/// Rooms of the user whose idle sync is measured.
pub const IDLE_ROOMS: usize = 200;

/// Sessions of the receiver that has a backlog.
pub const BACKLOG_SESSIONS: usize = 20;

/// Repetitions of a single request, of which the median is reported.
const SAMPLES: usize = 101;

/// Messages that clients have missed when their node is killed.
const MISSED: usize = 10;

/// Backoff of a client that could not reconnect.
const RECONNECT_BACKOFF: Duration = Duration::from_millis(100);

const FROM: Ipv4Addr = Ipv4Addr::LOCALHOST;

/// Size of a room.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Size {
    /// Number of members.
    pub members: usize,
    /// Number of members that are connected, including the sender.
    pub connected: usize,
}

/// Another chat server with rooms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Baseline {
    /// XMPP multi-user chat, with archiving.
    Ejabberd,
    /// An IRC channel, which stores nothing.
    Ngircd,
}

impl Baseline {
    /// Whether the server's program was found.
    pub fn is_installed(self) -> bool {
        match self {
            Self::Ejabberd => ejabberd::program().is_ok(),
            Self::Ngircd => ngircd::program().is_ok(),
        }
    }

    /// Starts a server, and runs a load on a room of `connected` members. Neither has members that are offline.
    ///
    /// # Errors
    /// When the server does not start, or a message does not reach all members.
    pub fn fan_out(self, connected: usize, load: Load) -> Result<FanOut> {
        raise_file_limit();
        match self {
            Self::Ejabberd => ejabberd::measure(connected, load),
            Self::Ngircd => ngircd::measure(connected, load),
        }
    }
}

/// Median time of a sync without changes, in milliseconds.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct IdleSync {
    /// For a user in no room.
    pub without_rooms_ms: f64,
    /// For a user in [`IDLE_ROOMS`] rooms.
    pub with_rooms_ms: f64,
}

/// Three nodes with accounts. All measurements fail when a connection does, or when a node refuses a request.
pub struct Samira {
    cluster: Cluster,
    logins: Vec<Login>,
}

impl Samira {
    /// Starts a cluster with enough accounts for rooms of this size.
    ///
    /// # Errors
    /// When the accounts cannot be made, or the size is impossible.
    pub fn start(largest: Size) -> Result<Self> {
        ensure!(largest.connected <= people::DEVICES_MAX, "at most {} members can connect", people::DEVICES_MAX);
        raise_file_limit();
        let cluster = Cluster::start(3);
        people::add(&cluster, largest.members)?;
        Ok(Self { cluster, logins: (0..largest.connected).map(Login::of).collect() })
    }

    /// Runs a load on a new room.
    pub fn fan_out(&mut self, size: Size, load: Load) -> Result<FanOut> {
        let (room, clients) = self.connect_room(size)?;
        self.drive(room, clients, load)
    }

    /// Sends one message at a time to a new room. Halfway through, one member changes its nickname.
    pub fn nickname_change(&mut self, size: Size, measure: Duration) -> Result<FanOut> {
        let (room, mut clients) = self.connect_room(size)?;
        // This member reads nothing meanwhile, so it comes back without a sync and gets no pushes.
        clients.pop();
        let node = self.leader();
        let (mut renamed, _) = self.logins[clients.len()].resume(FROM, node)?;
        let change = thread::spawn(move || {
            pass(measure * 3 / 4);
            let nickname = Nickname { nickname: "Renamed", seq: renamed.take_seq() };
            renamed.ask(Request::Nickname(nickname), expect_reply!(Done(_) => ()))
        });
        let found = self.drive(room, clients, Load { in_flight: 1, measure })?;
        change.join().expect("a client does not panic")?;
        Ok(found)
    }

    /// Median time from a direct message until all [`BACKLOG_SESSIONS`] sessions of a receiver with a backlog have the
    /// new summary, in milliseconds.
    pub fn backlog_ms(&self) -> Result<f64> {
        let connect = |name| rooms::greet(FROM, self.leader())?.into_user(name);
        let mut sessions = (0..BACKLOG_SESSIONS).map(|_| connect("behind")).collect::<Result<Vec<_>>>()?;
        let mut sender = connect("ahead")?;
        let conversation = sender.open("behind")?;
        // These are more than the default view limit.
        sender.send_texts(conversation, &vec!["unread".to_owned(); 50])?;
        for session in &mut sessions {
            rooms::sync(session, 0)?;
        }
        median_ms(|| {
            let number = sender.send_text(conversation, "one more")?;
            let has_summary = |event: Event<'_>| match event {
                Event::Update(changes) => changes.conversations.iter().any(|it| it.last_number >= number).then_some(()),
                _ => None,
            };
            sessions.iter_mut().try_for_each(|session| session.wait_event(has_summary))
        })
    }

    /// Times the sync of a new user, before and after it creates [`IDLE_ROOMS`] rooms with a message in each.
    pub fn idle_sync(&self) -> Result<IdleSync> {
        let mut client = rooms::greet(FROM, self.leader())?.into_user("idle")?;
        let time = |client: &mut Client| {
            let cursor = rooms::sync(client, 0)?;
            median_ms(|| rooms::sync(client, cursor).map(drop))
        };
        let without_rooms_ms = time(&mut client)?;
        for _ in 0..IDLE_ROOMS {
            let room = rooms::create(&mut client, "quiet")?;
            client.send_text(room, "anybody here?")?;
        }
        Ok(IdleSync { without_rooms_ms, with_rooms_ms: time(&mut client)? })
    }

    /// Kills the leader with all connected members of a new room. Returns the milliseconds until the last of them has
    /// resumed on another node and synced the messages that it missed.
    pub fn reconnect_ms(mut self, size: Size) -> Result<f64> {
        let (room, mut clients) = self.connect_room(size)?;
        clients[0].0.send_texts(room, &vec!["missed".to_owned(); MISSED])?;
        let (leader, mut others) = (self.cluster.leader(), self.cluster.addresses());
        others.remove(leader);
        let began = now();
        self.cluster.nodes[leader].kill();
        let reconnect = |index: usize, login: &mut Login, cursor: u64| loop {
            let node = others[index % others.len()];
            let synced = login.resume(FROM, node).and_then(|(mut client, _)| {
                ensure!(rooms::sync(&mut client, cursor)? >= cursor + MISSED as u64, "messages are missing");
                Ok(client)
            });
            if synced.is_ok() || began.elapsed() > WAIT_TIMEOUT {
                return synced;
            }
            pass(RECONNECT_BACKOFF);
        };
        let cursors: Vec<u64> = clients.iter().map(|&(_, cursor)| cursor).collect();
        let _back = each(&mut self.logins[..size.connected], |index, login| reconnect(index, login, cursors[index]))?;
        Ok(milliseconds(began.elapsed(), 0))
    }

    fn leader(&self) -> SocketAddr {
        self.cluster.nodes[self.cluster.leader()].address()
    }

    /// Creates a room. Returns its id, and its connected members with their cursors.
    fn connect_room(&mut self, size: Size) -> Result<(u64, Vec<(Client, u64)>)> {
        let node = self.leader();
        let (mut owner, first) = self.logins[0].resume(FROM, node)?;
        let room = rooms::create(&mut owner, "busy")?;
        rooms::add(&mut owner, room, &Vec::from_iter(first + 1..first + size.members as u64))?;
        drop(owner);
        let clients = each(&mut self.logins[..size.connected], |_, login| {
            let (mut client, _) = login.resume(FROM, node)?;
            let cursor = rooms::sync(&mut client, 0)?;
            Ok((client, cursor))
        })?;
        Ok((room, clients))
    }

    fn drive(&self, conversation: u64, clients: Vec<(Client, u64)>, load: Load) -> Result<FanOut> {
        let streams: Vec<_> = clients.into_iter().map(|(client, _)| client.into_stream()).collect();
        let (first, mut id, mut seq) = streams.first().map(|(it, id, seq)| (it, *id, *seq)).context("nobody sends")?;
        let post = move |text: &str, out: &mut Vec<u8>| {
            let request = Some(Request::Send(Send { conversation, text, seq, ..Send::default() }));
            Codec::Samira2.encode_v2(&FromClient { id, request }, out).expect("every request encodes");
            (id, seq) = (id + 1, seq + 1);
        };
        let nodes = &self.cluster.nodes;
        let (sender, server) = (first.try_clone()?, nodes[self.cluster.leader()].pid());
        let receivers = streams.into_iter().map(|(stream, ..)| stream).collect();
        let meter = || Meter::start(nodes.iter().map(|node| node.pid()), &nodes[0].dir);
        let found = fan_out::drive(Members { sender, receivers, post, server, nagle: false }, meter, load)?;
        // The last messages are still in flight, and must not reach the members of the next measurement.
        self.cluster.settle();
        Ok(found)
    }
}

/// Runs `work` for all items at the same time.
pub(crate) fn each<I: std::marker::Send, T: std::marker::Send>(
    items: &mut [I],
    work: impl Fn(usize, &mut I) -> Result<T> + Sync,
) -> Result<Vec<T>> {
    let work = &work;
    thread::scope(|scope| {
        let items = items.iter_mut().enumerate();
        let threads: Vec<_> = items.map(|(index, item)| scope.spawn(move || work(index, item))).collect();
        threads.into_iter().map(|thread| thread.join().expect("a client does not panic")).collect()
    })
}

/// Median time of [`SAMPLES`] calls, in milliseconds.
fn median_ms(mut call: impl FnMut() -> Result<()>) -> Result<f64> {
    let time = |_| {
        let began = now();
        call().map(|()| milliseconds(began.elapsed(), 2))
    };
    Ok(median((0..SAMPLES).map(time).collect::<Result<Vec<_>>>()?))
}
