//! Measures searches for messages and people on one node, and what the index costs.
//!
//! Messages have 2 to 20 words from a vocabulary of 50,000, whose frequencies follow Zipf's law.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::Result;
use fastrand::Rng;
use harness::cluster::{Cluster, Node};
use harness::usage::round;
use harness::v2_client::Client;
use harness::{expect_reply, now, people, rooms, wait_until};
use serde::Serialize;
use wire::v2::Request;
use wire::v2::request::{Search, Users};

use super::Protocol;
use super::closed_loop::{self, Plan};
use super::growth::percentile_ms;

const WORDS: usize = 50_000;
const ROOMS: usize = 16;

/// Searches of each kind.
const SAMPLES: usize = 200;

/// Hits that fill the first screen.
const HITS: usize = 20;

/// Letters, each about as often as in English.
const LETTERS: &[u8] =
    b"eeeeeeeeeeeettttttttaaaaaaaaooooooooiiiiiiinnnnnnnsssssshhhhhhrrrrrrddddllllcccuuummwwffggyyppbvkjxqz";

/// Results. A search for messages lasts until it has [`HITS`] hits or has ended.
#[derive(Debug, Clone, Serialize)]
pub struct Results {
    /// Mean bytes of text in a message.
    pub text_bytes: f64,
    /// Bytes of `search.db` for each message.
    pub index_bytes: f64,
    /// Seconds from the last message until the index has caught up.
    pub catch_up_s: f64,
    /// 99th percentile of each kind of search for messages, in milliseconds.
    pub p99_ms: Vec<(&'static str, f64)>,
    /// Median of the slowest pattern in the search for people, in milliseconds.
    pub people_ms: f64,
    /// Messages per second with 64 in flight while the index is rebuilt, divided by those while it is complete.
    pub throughput_ratio: f64,
}

pub(crate) struct Vocabulary(Vec<String>);

impl Vocabulary {
    pub(crate) fn new(rng: &mut Rng) -> Self {
        // Frequent words are short.
        let mut word = |rank: usize| {
            let length = rng.usize(2..5) + (rank + 1).ilog2() as usize / 3;
            (0..length).map(|_| char::from(LETTERS[rng.usize(..LETTERS.len())])).collect()
        };
        Self((0..WORDS).map(&mut word).collect())
    }

    pub(crate) fn word(&self, rng: &mut Rng) -> &str {
        &self.0[(WORDS as f64).powf(rng.f64()) as usize - 1]
    }

    fn rare_word(&self, rng: &mut Rng) -> &str {
        &self.0[rng.usize(WORDS / 2..WORDS)]
    }

    pub(crate) fn text(&self, rng: &mut Rng) -> String {
        Vec::from_iter((0..rng.usize(2..=20)).map(|_| self.word(rng))).join(" ")
    }
}

/// Fills a node, and measures.
///
/// # Errors
/// When the node refuses a request.
pub fn run(messages: usize, accounts: usize, measure: Duration) -> Result<Results> {
    let cluster = Cluster::start_prepared(1, |node| node.env.push(("SAMIRA_ACCOUNT_QUOTA".into(), "1000G".into())));
    people::add(&cluster, accounts)?;
    let (node, rng) = (&cluster.nodes[0], &mut Rng::with_seed(1));
    let (mut client, words) =
        (rooms::greet(Ipv4Addr::LOCALHOST, node.address())?.into_user("reader")?, Vocabulary::new(rng));
    let ids = (0..ROOMS).map(|_| rooms::create(&mut client, "room")).collect::<Result<Vec<_>>>()?;
    let mut text_bytes = 0;
    for &id in ids.iter().cycle().take(messages.div_ceil(250)) {
        let texts = Vec::from_iter((0..250).map(|_| words.text(rng)));
        text_bytes += texts.iter().map(String::len).sum::<usize>();
        client.send_texts(id, &texts)?;
    }
    let began = now();
    wait_indexed(node);
    let catch_up_s = round(began.elapsed().as_secs_f64(), 1);
    let index_bytes = round(std::fs::metadata(node.dir.join("search.db"))?.len() as f64 / messages as f64, 1);

    type Pattern = fn(&Vocabulary, &mut Rng) -> String;
    let kinds: [(_, Pattern, _); _] = [
        ("any word", |words, rng| words.word(rng).into(), 0),
        ("a rare word", |words, rng| words.rare_word(rng).into(), 0),
        ("a rare word in one room", |words, rng| words.rare_word(rng).into(), ids[0]),
        ("part of a rare word", |words, rng| words.rare_word(rng)[1..6].into(), 0),
        ("two words", |words, rng| format!("{} {}", words.word(rng), words.word(rng)), 0),
        ("a phrase", |words, rng| format!("\"{} {}\"", words.word(rng), words.word(rng)), 0),
        ("an unknown word", |words, rng| format!("{}ing", words.rare_word(rng)), 0),
    ];
    let mut client = rooms::greet(Ipv4Addr::LOCALHOST, node.address())?.into_user("reader")?;
    let mut p99_ms = Vec::new();
    for (kind, pattern, conversation) in kinds {
        let search = || first_screen(&mut client, &pattern(&words, rng), conversation);
        p99_ms.push((kind, percentile_ms(99, |done| done == SAMPLES, search)?));
    }
    let mut people_ms = 0.0_f64;
    for pattern in ["pupil", "zzzz", "*l-z*z", "99999", "nobody"] {
        let search =
            || client.ask(Request::Users(Users { pattern, ..Users::default() }), expect_reply!(Users(_) => ()));
        people_ms = people_ms.max(percentile_ms(50, |done| done == SAMPLES, search)?);
    }
    let throughput_ratio = throughput_ratio(node, measure)?;
    cluster.stop();
    let text_bytes = round(text_bytes as f64 / messages as f64, 1);
    Ok(Results { text_bytes, index_bytes, catch_up_s, p99_ms, people_ms, throughput_ratio })
}

fn first_screen(client: &mut Client, pattern: &str, conversation: u64) -> Result<()> {
    let (mut before, mut hits) = (u64::MAX >> 12, 0);
    while before != 0 && hits < HITS {
        let search = Search { pattern, conversation, before, limit: HITS as u64, ..Search::default() };
        let found = client.ask(Request::Search(search), expect_reply!(Found(it) => (it.before, it.messages.len())))?;
        (before, hits) = (found.0, hits + found.1);
    }
    Ok(())
}

/// Waits until the index lacks no more than the node lets it. It fails only if the index stops growing.
pub(crate) fn wait_indexed(node: &Node) {
    let number = |file: &str, query: &str| {
        let database =
            rusqlite::Connection::open_with_flags(node.dir.join(file), rusqlite::OpenFlags::SQLITE_OPEN_READ_ONLY);
        database.and_then(|database| database.query_row(query, [], |row| row.get(0))).unwrap_or(0_i64)
    };
    let (last, indexed) =
        (number("state.db", "SELECT max(id) FROM messages"), || number("search.db", "SELECT message FROM progress"));
    while let before = indexed()
        && before + 2048 < last
    {
        wait_until("the index to grow", || indexed() > before);
    }
}

fn throughput_ratio(node: &Node, measure: Duration) -> Result<f64> {
    let load = || {
        let plan = Plan { connections: 1, window: 64, warm: Duration::ZERO, measure };
        closed_loop::run(Protocol::Samira2, node.address(), &[], plan).map(|row| row.ops_per_s)
    };
    let complete = load()?;
    std::fs::remove_file(node.dir.join("search.db"))?;
    wait_until("the rebuild to begin", || node.dir.join("search.db").exists());
    Ok(round(load()? / complete, 2))
}
