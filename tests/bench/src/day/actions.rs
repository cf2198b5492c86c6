//! The work that each kind of action causes when it shares nothing with others.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde::Serialize;
use tokio::time::sleep;

use super::counts::{Counter, Counts};
use super::samira::Samira;
use super::site::{Action, Site};

/// Actions of each kind.
const REPEATS: u32 = 200;

/// Time between two actions. The cluster has finished one before the next begins.
const INTERVAL: Duration = Duration::from_millis(25);

/// Time after the last action in which its delayed receipts are written.
const AFTERMATH: Duration = Duration::from_secs(3);

/// Time after a login until a browser pings at its lowest rate, as it does for most of a day.
const PINGS_SETTLE: Duration = Duration::from_secs(30);

/// The work for one action. Scripts rely on the names of the fields.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct ActionCost {
    /// What a user does.
    pub action: &'static str,
    /// The work of all nodes, beyond what they do while nobody acts.
    #[serde(flatten)]
    pub counts: Counts,
}

/// A direct conversation whose two members are in no other of those that are measured.
#[derive(Clone, Copy)]
struct Pair {
    conversation: usize,
    writer: usize,
    reader: usize,
}

impl Pair {
    fn choose(site: &Site) -> Vec<Pair> {
        let mut is_taken = vec![false; site.users];
        let mut pairs = Vec::new();
        for (conversation, members) in site.conversations.iter().enumerate().skip(site.rooms) {
            if members.iter().all(|&user| !is_taken[user]) {
                members.iter().for_each(|&user| is_taken[user] = true);
                pairs.push(Pair { conversation, writer: members[0], reader: members[1] });
            }
        }
        pairs.truncate(REPEATS as usize);
        pairs
    }
}

/// Says who does what in a conversation.
type Script = fn(Pair) -> (usize, Action);

/// The kinds of actions. Each finds the conversations as those before it have left them.
const SCRIPTS: [(&str, Script); 6] = [
    ("send", |pair| {
        let text = "x".repeat(80);
        (pair.writer, Action::Send { conversation: pair.conversation, text, is_photo: false })
    }),
    ("read", |pair| (pair.reader, Action::Look)),
    ("type", |pair| (pair.reader, Action::Type(pair.conversation))),
    ("react", |pair| (pair.reader, Action::React)),
    ("search", |pair| (pair.reader, Action::Search)),
    ("reconnect", |pair| (pair.reader, Action::Reconnect)),
];

/// Plays each kind of action by itself, and subtracts the work for an equal time without any.
pub(super) async fn measure(servers: &Samira) -> Result<Vec<ActionCost>> {
    let driver = servers.driver();
    let pairs = Pair::choose(&driver.site);
    let length = REPEATS * INTERVAL + AFTERMATH;
    let count = async |steps| {
        let counter = Counter::start(servers.cluster())?.with_system_calls();
        tokio::join!(driver.play(steps), sleep(length));
        let counts = counter.finish()?;
        let (_, failures) = driver.finish().await;
        ensure!(failures.is_empty(), "some actions have failed: {failures:?}");
        Ok(counts)
    };

    sleep(PINGS_SETTLE).await;
    let idle = count(Vec::new()).await?;
    let mut costs = Vec::new();
    for (action, script) in SCRIPTS {
        let steps = (0..).zip(&pairs).map(|(index, &pair)| {
            let (user, action) = script(pair);
            (index * INTERVAL, user, action)
        });
        let counts = count(steps.collect()).await?;
        costs.push(ActionCost { action, counts: counts.minus(idle).per(pairs.len() as f64) });
    }
    Ok(costs)
}
