//! Measures request latency, startup time and join time as the state grows.

use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use harness::cluster::{Cluster, Node};
use harness::usage::{milliseconds, resident_bytes, round};
use harness::v2_client::Client;
use harness::{now, wait_until};
use serde::Serialize;
use wire::codec::Codec;
use wire::v2::item::Mark;
use wire::v2::request::{History, Page, Receipts, Sync, Users};
use wire::v2::{Reply, Request};

use super::closed_loop::{self, Plan};
use super::{CONVERSATIONS, Protocol, TEXT_BYTES, chat_producer, receiver, sender};

/// Messages in flight while the state is filled.
const FILLING: usize = 512;

/// Messages a second that no filling exceeds. It keeps the last step from going far past the wanted size.
const RATE_MAX: f64 = 150_000.0;

/// Shortest and longest step of the filling, in seconds.
const STEP_S: (f64, f64) = (0.05, 20.0);

/// Repetitions of a request, of which the median counts.
const SAMPLES: usize = 21;

/// Number of sequential messages from which the p99 is taken, unless the state has fewer.
const SENDS: u64 = 2000;

/// Largest state with which a new server is measured. With more it could outlast [`harness::WAIT_TIMEOUT`].
const JOIN_MESSAGES_MAX: u64 = 2_000_000;

/// Results for one size of the state. Times of requests are medians.
#[derive(Debug, Clone, Serialize)]
pub struct GrowthRow {
    /// Messages in the state.
    pub messages: u64,
    /// 99th percentile of single messages, one after the other.
    pub send_p99_ms: f64,
    /// The newest page of a conversation.
    pub history_ms: f64,
    /// The conversations of somebody who has read everything.
    pub list_ms: f64,
    /// The conversations of somebody who has read nothing.
    pub list_unread_ms: f64,
    /// A connection and a login by password.
    pub login_ms: f64,
    /// A search for accounts with a wildcard.
    pub search_ms: f64,
    /// The first sync of a device whose user has read everything.
    pub sync_ms: f64,
    /// From running a follower until it serves.
    pub start_ms: f64,
    /// Resident memory of the leader.
    pub rss_mb: f64,
    /// Size of the leader's `state.db`.
    pub state_mb: f64,
    /// A new server, unless the state is too large for this measurement.
    pub join: Option<Joined>,
}

/// Results for a blank node that joins and receives the state.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Joined {
    /// From running it until it has applied everything that there was.
    pub seconds: f64,
    /// 99th percentile of single messages meanwhile.
    pub send_p99_ms: f64,
}

/// Fills a cluster up to so many messages, and measures. `progress` receives the number of messages now and then.
///
/// # Errors
/// When the cluster refuses a request.
pub fn run(cluster: &Cluster, messages: u64, progress: impl Fn(u64)) -> Result<GrowthRow> {
    let leader = &cluster.nodes[cluster.leader()];
    let messages = fill(leader, messages, progress)?;
    cluster.settle();
    let (mut reader, mut absentee) = (log_in(leader, &receiver(0))?, log_in(leader, &receiver(1))?);
    let (conversation, read) = only_conversation(&mut reader)?;
    ask(&mut reader, Request::Mark(Receipts { marks: vec![Mark { conversation, read, ..Mark::default() }] }))?;
    Ok(GrowthRow {
        messages,
        history_ms: median_ms(|| ask(&mut reader, Request::History(History { conversation, ..History::default() })))?,
        list_ms: median_ms(|| ask(&mut reader, Request::Conversations(Page::default())))?,
        list_unread_ms: median_ms(|| ask(&mut absentee, Request::Conversations(Page::default())))?,
        search_ms: median_ms(|| ask(&mut reader, Request::Users(Users { pattern: "*er1*", ..Users::default() })))?,
        sync_ms: median_ms(|| ask(&mut reader, Request::Sync(Sync::default())))?,
        login_ms: median_ms(|| log_in(leader, &receiver(2)).map(drop))?,
        send_p99_ms: send_p99_ms(leader, |sent| sent as u64 >= SENDS.min(messages))?,
        start_ms: start_ms(&cluster.nodes[cluster.follower()]),
        rss_mb: round(resident_bytes(leader.pid()) as f64 / 1e6, 1),
        state_mb: round(std::fs::metadata(leader.dir.join("state.db"))?.len() as f64 / 1e6, 1),
        join: (messages <= JOIN_MESSAGES_MAX).then(|| join(leader, &cluster.new_node("blank"))).transpose()?,
    })
}

/// Sends messages until the state has `wanted` of them. Returns their number, which is a little higher.
pub(super) fn fill(leader: &Node, wanted: u64, progress: impl Fn(u64)) -> Result<u64> {
    chat_producer::accounts(leader.address(), Protocol::Samira1, 1)?;
    log_in(leader, &receiver(0))?.open(&sender(0))?;
    loop {
        // All conversations grow in step.
        let stored = only_conversation(&mut log_in(leader, &receiver(0))?)?.1 * CONVERSATIONS as u64;
        if stored >= wanted {
            return Ok(stored);
        }
        progress(stored);
        let measure = Duration::from_secs_f64(((wanted - stored) as f64 / RATE_MAX).clamp(STEP_S.0, STEP_S.1));
        let plan = Plan { connections: 1, window: FILLING, warm: Duration::ZERO, measure };
        closed_loop::run(Protocol::Samira1, leader.address(), &[], plan)?;
    }
}

fn start_ms(node: &Node) -> f64 {
    node.stop();
    let began = now();
    node.start(None);
    milliseconds(began.elapsed(), 2)
}

/// Lets a blank node join while somebody writes, and removes it again.
fn join(leader: &Node, blank: &Node) -> Result<Joined> {
    let applied = leader.status().context("the leader does not answer")?.applied;
    let joined = thread::scope(|scope| {
        let joining = scope.spawn(|| {
            let began = now();
            blank.start(Some(&leader.invite()));
            wait_until("the new server to have the state", || blank.status().is_some_and(|it| it.applied >= applied));
            round(began.elapsed().as_secs_f64(), 1)
        });
        let send_p99_ms = send_p99_ms(leader, |_| joining.is_finished())?;
        anyhow::Ok(Joined { seconds: joining.join().expect("the new server joins in time"), send_p99_ms })
    })?;
    leader.remove_member(&blank.name)?;
    blank.wait_end();
    std::fs::remove_dir_all(&blank.dir)?;
    Ok(joined)
}

/// Sends one message after the other, until `is_enough` accepts their number.
fn send_p99_ms(node: &Node, is_enough: impl Fn(usize) -> bool) -> Result<f64> {
    let mut client = log_in(node, &sender(0))?;
    let (conversation, text) = (client.open(&receiver(3))?, "x".repeat(TEXT_BYTES));
    percentile_ms(99, is_enough, || client.send_text(conversation, &text).map(drop))
}

fn median_ms(work: impl FnMut() -> Result<()>) -> Result<f64> {
    percentile_ms(50, |done| done == SAMPLES, work)
}

pub(super) fn percentile_ms(
    percent: usize,
    is_enough: impl Fn(usize) -> bool,
    mut work: impl FnMut() -> Result<()>,
) -> Result<f64> {
    let mut times = Vec::new();
    while times.is_empty() || !is_enough(times.len()) {
        let began = now();
        work()?;
        times.push(began.elapsed());
    }
    times.sort_unstable();
    Ok(milliseconds(times[times.len() * percent / 100], 2))
}

fn log_in(node: &Node, name: &str) -> Result<Client> {
    let mut client = Client::connect(node.address(), Codec::Samira2)?;
    client.log_in(name)?;
    Ok(client)
}

/// Id of a receiver's conversation, and the number of its newest message.
fn only_conversation(client: &mut Client) -> Result<(u64, u64)> {
    client.ask(Request::Conversations(Page::default()), |reply| match reply {
        Reply::Conversations(list) => {
            list.conversations.first().map(|only| (only.conversation, only.last_number)).context("no conversation")
        }
        other => bail!("instead of conversations: {other:?}"),
    })
}

fn ask(client: &mut Client, request: Request<'_>) -> Result<()> {
    client.ask(request, |reply| match reply {
        Reply::Error(error) => bail!("refused: {}", error.text),
        _ => Ok(()),
    })
}
