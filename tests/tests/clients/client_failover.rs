//! Client failover: eight users write continuously through the client library while the leader is killed repeatedly.
//! Their acknowledgements, the messages they show and the cluster's content must agree.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::thread;
use std::time::{Duration, Instant};

use client_core::command::{Answer, Command, Ticket};
use client_core::link::Link;
use client_core::model::Target;
use tests::cluster::Cluster;
use tests::device::{Device, link};
use tests::oracle::{self, Ledger, SendOrder, WriteOutcome};
use tests::{now, wait_until};

/// Number of writers. Each shares a conversation with the writer before and one with the writer after, so every
/// conversation has messages from two devices.
const WRITERS: usize = 8;

/// Messages in flight per writer. More than one, so that reordering would be detected.
const IN_FLIGHT: usize = 4;

/// Number of times that the leader is killed, unless `SAMIRA_TEST_KILLS` is set.
const KILLS: usize = 12;

/// Longest permitted time without a stored message, on a busy machine with an unoptimised build.
const INTERRUPTION_MAX: Duration = Duration::from_secs(10);

/// Number of unread messages that every second writer gets at once. The others use the default.
const LARGE_VIEW_LIMIT: u64 = 500;

fn name(writer: usize) -> String {
    format!("writer{}", writer % WRITERS)
}

/// Final state of a writer's device.
struct Account {
    /// Conversation and number of each text, from the answer to its write.
    stored: HashMap<String, (u64, u64)>,
    /// Number, sender and text of all messages on the device, by conversation.
    shown: BTreeMap<u64, Vec<(u64, u64, String)>>,
    /// Number of texts that were given to the driver.
    sent: u64,
}

/// A text without an answer.
struct Pending {
    text: String,
    number: u64,
    began: Instant,
}

fn write(writer: usize, directory: &Path, link: Link, ledger: &Ledger, stop: &AtomicBool) -> Account {
    let mut device = Device::start(directory, link);
    device.sign_up(&name(writer));
    if writer.is_multiple_of(2) {
        device.ask(Command::view_limit(LARGE_VIEW_LIMIT)).unwrap();
    }
    let peers = [name(writer + 1), name(writer + WRITERS - 1)];
    // The peers may not have signed up yet.
    for peer in &peers {
        wait_until("a peer to sign up", || device.ask(Command::OpenConversation { username: peer.clone() }).is_ok());
    }
    let mut pending: HashMap<Ticket, Pending> = HashMap::new();
    let mut stored = HashMap::new();
    let (mut sent, mut next) = (0, None);
    loop {
        let going_on = !stop.load(Relaxed);
        if !going_on && pending.is_empty() && next.is_none() {
            break;
        }
        while going_on && pending.len() < IN_FLIGHT {
            sent += 1;
            let text = format!("{} says {sent}", name(writer));
            let peer = &peers[usize::from(sent % 2 == 0)];
            let to = match device.model.direct(peer) {
                Some(found) if sent % 3 != 0 => Target::Conversation(found.id),
                _ => Target::Username(peer.clone()),
            };
            let began = now();
            let ticket = device.send(Command::Send { to, text: text.clone().into() });
            pending.insert(ticket, Pending { text, number: sent, began });
        }
        device.turn();
        let answers: Vec<_> = device.answers().collect();
        for (ticket, outcome) in answers {
            if Some(ticket) == next {
                // If the request failed for lack of a connection, the code below sends it again.
                next = None;
                continue;
            }
            let Some(Pending { text, number, began }) = pending.remove(&ticket) else { continue };
            match outcome {
                Ok(Answer::Stored { conversation, number: place }) => {
                    ledger.note(&text, SendOrder { writer, number }, began, WriteOutcome::Stored);
                    stored.insert(text, (conversation, place));
                }
                other => panic!("{} number {number} was not stored: {other:?}", name(writer)),
            }
        }
        // The writer reads as people do, so that unread messages do not pile up.
        let me = device.model.me();
        let unread = device.model.conversations.values().filter(|one| one.readable() > one.read(me));
        let unread: Vec<_> = unread.map(|one| (one.id, one.readable())).collect();
        for (conversation, upto) in unread {
            device.send(Command::MarkRead { conversation, upto });
        }
        let behind = device.model.conversations.values().find(|one| one.has_backlog()).map(|one| one.id);
        if let Some(conversation) = behind.filter(|_| going_on && next.is_none()) {
            next = Some(device.send(Command::Next { conversation }));
        }
    }
    device.wait_written();
    device.catch_up();
    device.read_back(true);
    device.wait_outbox_empty();
    let shown = device.model.conversations.values().map(|one| {
        let messages = one.messages.values().map(|message| (message.number, message.sender, message.text.0.clone()));
        (one.id, messages.collect())
    });
    Account { stored, shown: shown.collect(), sent }
}

/// Running writers, which also stop when the test fails.
struct Writers {
    ledger: Arc<Ledger>,
    stop: Arc<AtomicBool>,
    threads: Vec<thread::JoinHandle<Account>>,
}

impl Writers {
    fn start(cluster: &Cluster) -> Self {
        let (ledger, stop) = (Arc::new(Ledger::default()), Arc::new(AtomicBool::new(false)));
        let threads = (0..WRITERS).map(|writer| {
            // The device knows only one address, and receives the others from the cluster.
            let link = link(&cluster.nodes[writer % cluster.nodes.len()]);
            let directory = cluster.profile(&name(writer));
            let (ledger, stop) = (ledger.clone(), stop.clone());
            thread::spawn(move || write(writer, &directory, link, &ledger, &stop))
        });
        let threads = threads.collect();
        Self { ledger, stop, threads }
    }

    fn wait_for_more(&self, messages: usize) {
        let goal = self.ledger.count(WriteOutcome::Stored) + messages;
        wait_until("further messages to be stored", || {
            let ended = self.threads.iter().any(thread::JoinHandle::is_finished);
            assert!(!ended, "a writer has failed; see its output");
            self.ledger.count(WriteOutcome::Stored) >= goal
        });
    }

    fn finish(&mut self) -> Vec<Account> {
        self.stop.store(true, Relaxed);
        self.threads.drain(..).map(|thread| thread.join().expect("a writer has failed; see its output")).collect()
    }
}

impl Drop for Writers {
    fn drop(&mut self) {
        self.stop.store(true, Relaxed);
    }
}

#[test]
fn acked_messages_survive_repeated_leader_failover() {
    let kills = std::env::var("SAMIRA_TEST_KILLS").map_or(KILLS, |kills| kills.parse().unwrap());
    let cluster = Cluster::start(3);
    let mut writers = Writers::start(&cluster);
    let mut gaps = Vec::new();
    for _ in 0..kills {
        writers.wait_for_more(50);
        let leader = cluster.leader();
        let killed = now();
        cluster.nodes[leader].kill();
        writers.wait_for_more(50);
        gaps.push(writers.ledger.interruption(killed));
        cluster.restart(&[leader]);
    }
    let accounts = writers.finish();
    cluster.finish();
    // Every acknowledged message is stored once, in its sender's order, and all nodes hold the same.
    writers.ledger.check(&cluster.nodes);

    let messages = oracle::messages(&cluster.nodes[0].dir);
    let mut held: BTreeMap<u64, Vec<(u64, u64, String)>> = BTreeMap::new();
    for message in &messages {
        let line = (message.number, message.sender, message.text.clone());
        held.entry(message.conversation).or_default().push(line);
    }
    let sent: u64 = accounts.iter().map(|account| account.sent).sum();
    assert_eq!(messages.len() as u64, sent, "everything that was ever queued is stored, and nothing else");
    let places: HashMap<&str, (u64, u64)> =
        messages.iter().map(|message| (&*message.text, (message.conversation, message.number))).collect();
    let mut placeless = 0;
    for (writer, account) in accounts.iter().enumerate() {
        assert_eq!(account.stored.len() as u64, account.sent, "{} has an answer to everything", name(writer));
        for (text, &(conversation, number)) in &account.stored {
            if number == 0 {
                // The message was stored so long ago that the cluster has forgotten its number.
                placeless += 1;
                continue;
            }
            assert_eq!(places[&**text], (conversation, number), "{} was told another place", name(writer));
        }
        assert_eq!(account.shown.len(), 2, "{} has two conversations", name(writer));
        for (conversation, shown) in &account.shown {
            assert!(*shown == held[conversation], "{} shows conversation {conversation} differently", name(writer));
        }
    }
    gaps.sort();
    eprintln!(
        "{kills} kills, {sent} messages, {placeless} answers without a place, interruption of writes {gaps:?}, median {:?}",
        gaps.get(gaps.len() / 2)
    );
    assert!(gaps.iter().all(|&gap| gap < INTERRUPTION_MAX), "too long");
}
