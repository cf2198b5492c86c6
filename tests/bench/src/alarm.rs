//! Measures alarms on three nodes: how soon the members and their phones learn of one, and what their answers cost.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Barrier;
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use harness::cluster::{Cluster, Node};
use harness::faults::clock::true_time;
use harness::ntfy::{self, Notification};
use harness::people::{self, Login};
use harness::ports::free_address;
use harness::usage::milliseconds;
use harness::v2_client::Client;
use harness::{Running, WAIT_TIMEOUT, alarms, expect_reply, median, now, raise_file_limit, rooms, succeeds, wait_for};
use serde::Serialize;
use wire::v2::Request;
use wire::v2::alarm::{AlarmAnswer, AlarmMode};
use wire::v2::request::QuietHours;

use crate::rooms::each;

const NODES: usize = 3;

/// Readings of the roll call, of which the median is reported.
const ROLL_CALL_SAMPLES: usize = 11;

const MINUTES_PER_DAY: u64 = 24 * 60;

/// The results of both measurements.
#[derive(Debug, Serialize)]
pub struct Figures {
    /// Whether the pushes went through a real ntfy server, and not to a stand-in.
    pub real_ntfy: bool,
    /// How an alarm spreads.
    pub raising: Raising,
    /// What the answers cost.
    pub answering: Answering,
}

/// Times in milliseconds from the request that raises an alarm. All members are online, in quiet hours, and have a phone.
#[derive(Debug, Serialize)]
pub struct Raising {
    /// Members of the room besides the sender.
    pub members: usize,
    /// Until the last member has the alarm.
    pub all_online_ms: f64,
    /// Until the first push arrives.
    pub first_push_ms: f64,
    /// Until the last push arrives.
    pub last_push_ms: f64,
}

/// All members answer a roll call at once, except for one on each node.
#[derive(Debug, Serialize)]
pub struct Answering {
    /// Number of answers.
    pub answers: usize,
    /// Milliseconds until the last of them is acknowledged.
    pub all_stored_ms: f64,
    /// Number of answers in the roll call.
    pub counted: u64,
    /// Frames that the members who do not answer have received meanwhile.
    pub frames_to_others: usize,
    /// Milliseconds for reading all pages of the roll call.
    pub roll_call_ms: f64,
}

struct Member {
    client: Client,
    id: u64,
}

/// Runs the benchmark, with a real ntfy server if one is installed.
///
/// # Errors
/// When a node refuses a request, or a push does not arrive.
pub fn run(members: usize, answers: usize) -> Result<Figures> {
    raise_file_limit();
    let cluster = Cluster::start(NODES);
    let accounts = members.max(answers + NODES);
    people::add(&cluster, accounts)?;
    let mut root = alarms::administrator(&cluster.nodes[cluster.follower()])?;
    let connect = |number: usize| {
        let node = cluster.nodes[number % NODES].address();
        let (mut client, id) = Login::of(number).resume(Ipv4Addr::LOCALHOST, node)?;
        rooms::sync(&mut client, 0)?;
        Ok(Member { client, id })
    };
    let mut everybody = each(&mut Vec::from_iter(0..accounts), |number, _| connect(number))?;

    // This comes first, so that nobody has a phone yet, and no push of one measurement delays the other.
    let answering = measure_answers(&cluster, &mut root, &mut everybody[..answers + NODES])?;
    let leader = &cluster.nodes[cluster.leader()];
    let ntfy = Ntfy::start(leader)?;
    let members = &mut everybody[..members];
    let notifications = match &ntfy {
        Some(ntfy) => ntfy.listen(&add_phones(&cluster, members)?)?,
        None => {
            let notifications = ntfy::start(leader)?;
            add_phones(&cluster, members)?;
            notifications
        }
    };
    let raising = measure_alarm(&cluster, &mut root, members, &notifications)?;
    cluster.stop();
    Ok(Figures { real_ntfy: ntfy.is_some(), raising, answering })
}

fn create_room(root: &mut Client, members: &[Member]) -> Result<u64> {
    let ids = Vec::from_iter(members.iter().map(|member| member.id));
    alarms::create_room(root, "school", AlarmMode::RollCall, &ids)
}

/// Posts a message, and waits until every member has received it, and so all earlier events too.
fn drain_events(root: &mut Client, room: u64, members: &mut [Member]) -> Result<usize> {
    let marker = root.send_text(room, "marker")?;
    members.iter_mut().map(|member| alarms::count_events_before(&mut member.client, room, marker)).sum()
}

/// Runs `work` on a thread for each member. Once all threads exist, calls `trigger`. Returns the time of that call, and the
/// milliseconds from then until the last thread has finished.
fn time_all(
    members: &mut [Member],
    trigger: impl FnOnce() -> Result<()> + Send,
    work: impl Fn(&mut Client) -> Result<()> + Sync,
) -> Result<(Instant, f64)> {
    let ready = Barrier::new(members.len() + 1);
    let start = Barrier::new(members.len() + 1);
    thread::scope(|scope| {
        let triggering = scope.spawn(|| {
            ready.wait();
            let began = now();
            start.wait();
            trigger().map(|()| began)
        });
        let finished = each(members, |_, member| {
            ready.wait();
            start.wait();
            work(&mut member.client).map(|()| now())
        });
        let began = triggering.join().expect("a client does not panic")?;
        let last = finished?.into_iter().max().context("the room has no members")?;
        Ok((began, milliseconds(last - began, 0)))
    })
}

fn measure_answers(cluster: &Cluster, root: &mut Client, members: &mut [Member]) -> Result<Answering> {
    let room = create_room(root, members)?;
    let number = alarms::raise(root, room, "Fire")?;
    drain_events(root, room, members)?;
    cluster.settle();

    let (observers, answerers) = members.split_at_mut(NODES);
    let answer = |client: &mut Client| alarms::answer(client, room, number, AlarmAnswer::Safe);
    let (_, all_stored_ms) = time_all(answerers, || Ok(()), answer)?;
    let frames_to_others = drain_events(root, room, observers)?;

    let mut times_ms = Vec::new();
    let mut counted = 0;
    for _ in 0..ROLL_CALL_SAMPLES {
        let began = now();
        counted = alarms::roll_call(root, room)?.answered;
        times_ms.push(milliseconds(began.elapsed(), 1));
    }
    // Otherwise this alarm would be pushed during the other measurement.
    alarms::end(root, room, number)?;
    Ok(Answering { answers: answerers.len(), all_stored_ms, counted, frames_to_others, roll_call_ms: median(times_ms) })
}

/// Subscribes each member to ntfy, and begins their quiet hours. Returns their topics.
fn add_phones(cluster: &Cluster, members: &mut [Member]) -> Result<Vec<String>> {
    // Every node must know the ntfy server first.
    cluster.settle();
    each(members, |_, member| {
        begin_quiet_hours(&mut member.client)?;
        ntfy::subscribe(&mut member.client)
    })
}

fn measure_alarm(
    cluster: &Cluster,
    root: &mut Client,
    members: &mut [Member],
    notifications: &Receiver<Notification>,
) -> Result<Raising> {
    let room = create_room(root, members)?;
    drain_events(root, room, members)?;
    cluster.settle();

    let raise = || alarms::raise(root, room, "Fire").map(drop);
    let (began, all_online_ms) = time_all(members, raise, |client| alarms::wait_pushed(client, room).map(drop))?;
    let mut times_ms = Vec::new();
    while times_ms.len() < members.len() {
        let notification = notifications.recv_timeout(WAIT_TIMEOUT).context("a push is missing")?;
        if notification.rings() {
            times_ms.push(milliseconds(notification.arrived - began, 0));
        }
    }
    let first_push_ms = times_ms[0];
    let last_push_ms = times_ms[members.len() - 1];
    Ok(Raising { members: members.len(), all_online_ms, first_push_ms, last_push_ms })
}

/// Sets quiet hours from an hour ago until in an hour.
fn begin_quiet_hours(client: &mut Client) -> Result<()> {
    let minute = true_time().as_secs() / 60;
    let start = (minute - 60) % MINUTES_PER_DAY;
    let end = (minute + 60) % MINUTES_PER_DAY;
    let quiet = QuietHours { start, end, seq: client.take_seq(), ..QuietHours::default() };
    client.ask(Request::QuietHours(quiet), expect_reply!(Done(_) => ()))
}

/// A real ntfy server.
struct Ntfy {
    _process: Running,
    address: SocketAddr,
}

impl Ntfy {
    /// Starts a server, and lets the cluster of `node` publish to it. Returns `None` if ntfy is not installed.
    fn start(node: &Node) -> Result<Option<Self>> {
        let candidates = [rig::paths::target_dir().join("ntfy/bin/ntfy"), PathBuf::from("ntfy")];
        let Some(program) = candidates.iter().find(|program| succeeds(Command::new(program).arg("--help"))) else {
            return Ok(None);
        };
        let address = free_address();
        let mut command = Command::new(program);
        command.args(["serve", "--listen-http", &address.to_string()]).stderr(Stdio::null());
        // By default, ntfy takes only 60 requests at once from one address.
        command.args(["--visitor-request-limit-exempt-hosts", "127.0.0.1"]);
        let process = Running(rig::child::spawn(&mut command)?);
        wait_for("ntfy", || TcpStream::connect(address).ok());
        ntfy::configure(node, address)?;
        Ok(Some(Self { _process: process, address }))
    }

    /// Subscribes to all topics on one connection.
    fn listen(&self, topics: &[String]) -> Result<Receiver<Notification>> {
        let mut socket = TcpStream::connect(self.address)?;
        // With HTTP/1.0 the body is not chunked, and so consists of one JSON object per line.
        write!(socket, "GET /{}/json HTTP/1.0\r\n\r\n", topics.join(","))?;
        let mut lines = BufReader::new(socket).lines().map_while(Result::ok);
        ensure!(lines.any(|line| line.contains(r#""event":"open""#)), "ntfy has refused the subscription");
        let (published, notifications) = mpsc::channel();
        thread::spawn(move || {
            lines.filter_map(|line| serde_json::from_str(&line).ok()).try_for_each(|it| published.send(it))
        });
        Ok(notifications)
    }
}
