//! Measures throughput and latency over slow, narrow and lossy links between nodes ([`harness::faults::shaping`]).

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::{Context, Result};
use harness::faults::proxy;
use harness::faults::shaping::Shape;
use harness::usage::{milliseconds, round};
use harness::v2_client::Client;
use harness::{expect_reply, median, now};
use serde::Serialize;
use wire::codec::Codec;
use wire::v2::Request;
use wire::v2::request::Send;

use super::TEXT_BYTES;

/// Length of the longest message that is allowed.
const LONG_BYTES: usize = wire::limits::MESSAGE_TEXT_BYTES_MAX;

/// Number of messages of [`LONG_BYTES`] that a follower misses: 4 MiB.
const MISSED: usize = 64;

/// Messages in flight in the measurement of throughput, short ones and long ones.
const SHORT_IN_FLIGHT: usize = 16;
const LONG_IN_FLIGHT: usize = 4;

/// Number of single writes, of which the median is reported.
const SINGLES: usize = 5;

/// Timeout for a follower to catch up. Over the narrowest link it takes at least 34 s.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(300);

/// Properties of the links between all nodes, and the size of the messages sent over them.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Case {
    /// Round-trip time in milliseconds.
    pub round_trip_ms: u64,
    /// Megabits per second that each node may send; unlimited if absent.
    pub megabits: Option<u64>,
    /// Percentage of datagrams that are lost.
    pub loss_percent: u8,
    /// Bytes of each message.
    pub message_bytes: usize,
}

/// The cases of `cargo xtask bench links`.
pub const CASES: [Case; 10] = {
    const fn long(round_trip_ms: u64) -> Case {
        Case { round_trip_ms, megabits: None, loss_percent: 0, message_bytes: TEXT_BYTES }
    }
    const fn narrow(megabits: u64) -> Case {
        Case { round_trip_ms: 10, megabits: Some(megabits), loss_percent: 0, message_bytes: LONG_BYTES }
    }
    const LOSSY: Case = Case { round_trip_ms: 10, megabits: None, loss_percent: 5, message_bytes: TEXT_BYTES };
    [long(0), long(10), long(50), long(100), long(300), long(1000), narrow(100), narrow(10), narrow(1), LOSSY]
};

/// Results of one case.
#[derive(Debug, Clone, Serialize)]
pub struct LinkRow {
    /// Link properties and message size.
    #[serde(flatten)]
    pub case: Case,
    /// Acknowledged messages per second, with several in flight together.
    pub writes_per_s: f64,
    /// Median time of a single message in flight, in milliseconds.
    pub p50_ms: f64,
    /// Seconds from the start of a follower that has missed 4 MiB until it has applied them.
    pub catch_up_s: f64,
    /// Number of terms that began during the measurement.
    pub elections: u64,
}

impl Case {
    fn shape(self) -> Shape {
        let shape = Shape::round_trip(Duration::from_millis(self.round_trip_ms));
        let shape = Shape { loss: f64::from(self.loss_percent) / 100.0, ..shape };
        self.megabits.map_or(shape, |megabits| shape.with_rate(megabits))
    }
}

/// Keeps `in_flight` messages in flight for `time`, and returns the number of stored messages per second.
fn throughput(client: &mut Client, message: Send<'_>, in_flight: usize, time: Duration) -> Result<f64> {
    let (begin, mut pending, mut stored) = (now(), VecDeque::new(), 0);
    while begin.elapsed() < time {
        while pending.len() < in_flight {
            let seq = client.take_seq();
            pending.push_back(client.send(Request::Send(Send { seq, ..message.clone() }))?);
        }
        client.answer(pending.pop_front().context("nothing is in flight")?, expect_reply!(Sent(_) => ()))?;
        stored += 1;
    }
    let took = begin.elapsed();
    for id in pending {
        client.answer(id, expect_reply!(Sent(_) => ()))?;
    }
    Ok(round(f64::from(stored) / took.as_secs_f64(), 1))
}

/// Measures one case on a fresh cluster of three nodes. `time` is the length of the throughput measurement.
///
/// # Errors
/// When a client is refused or loses its connection.
pub fn run(case: Case, time: Duration) -> Result<LinkRow> {
    let (cluster, network) = proxy::start(3);
    let leader = cluster.leader();
    let address = cluster.nodes[leader].address();
    let mut client = Client::logged_in(address, Codec::Samira2, "ann")?;
    Client::logged_in(address, Codec::Samira2, "bob")?;
    let conversation = client.open("bob")?;
    let before = cluster.term();

    // The follower misses its messages before the links are shaped.
    let away = cluster.follower();
    network.close(cluster.nodes[away].address());
    cluster.nodes[away].kill();
    for _ in 0..MISSED {
        client.send_text(conversation, &"x".repeat(LONG_BYTES))?;
    }
    network.shape(case.shape());
    network.open(cluster.nodes[away].address());
    let back = now();
    cluster.nodes[away].start(None);
    let applied = |node: usize| cluster.nodes[node].status().and_then(|status| status.applied);
    let goal = applied(leader).context("the leader does not answer")?;
    let caught_up = rig::wait::wait_for(CATCH_UP_TIMEOUT, || (applied(away) >= Some(goal)).then(|| back.elapsed()));
    let catch_up_s = round(caught_up.context("the follower does not catch up")?.as_secs_f64(), 1);

    let text = "x".repeat(case.message_bytes);
    let mut singles = Vec::new();
    for _ in 0..SINGLES {
        let begin = now();
        client.send_text(conversation, &text)?;
        singles.push(begin.elapsed());
    }
    let in_flight = if case.message_bytes == LONG_BYTES { LONG_IN_FLIGHT } else { SHORT_IN_FLIGHT };
    let writes_per_s = throughput(&mut client, Send { conversation, text: &text, ..Send::default() }, in_flight, time)?;
    let elections = cluster.term().saturating_sub(before);
    network.shape(Shape::default());
    cluster.stop();
    Ok(LinkRow { case, writes_per_s, p50_ms: milliseconds(median(singles), 1), catch_up_s, elections })
}
