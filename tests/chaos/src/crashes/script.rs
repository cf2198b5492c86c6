//! The scripted run: three real nodes, of which the first two have their disk calls recorded.
//!
//! Each step checks that the event it targets has happened. A message counts as acknowledged by a node only if no
//! majority was possible without that node.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use harness::cluster::{Cluster, Node, copy_files};
use harness::faults::disk::BadDisk;
use harness::history::short_log;
use harness::legacy_client::Client;
use harness::oracle::{log_ends, messages, stored_texts};
use harness::wait_for;
use wire::codec::Codec;

use super::journal::{self, DiskCall};
use super::simulated_disk::{Image, Loss, SimulatedDisk, read_image};

/// Entries between two snapshots, and entries kept. Few entries make few calls.
const LOG_ENTRIES: &str = "6,6";

/// Most messages that are sent to make nodes purge their logs.
const FILLING_MAX: usize = 60;

/// Time within which a leader appends a message, unless it has stepped down.
const APPEND_TIMEOUT: Duration = Duration::from_secs(2);

/// Every disk call of one node, and what the node acknowledged meanwhile.
#[derive(Debug)]
pub struct Recording {
    pub(super) name: String,
    /// Files before the first call.
    pub(super) before: Image,
    /// Calls with the offsets of their records in the journal.
    pub(super) calls: Vec<(u64, DiskCall)>,
    /// Acknowledged states, each with the length of the journal when it was observed.
    pub(super) acks: Vec<(u64, Acked)>,
}

/// State that a node has acknowledged and must not lose.
#[derive(Debug, Clone, Default, Hash)]
pub(super) struct Acked {
    pub(super) term: u64,
    /// Texts of all messages so far, in their order.
    pub(super) texts: Vec<String>,
}

/// Runs the script.
///
/// # Panics
/// When a step fails, or a journal does not explain the files of its node.
pub fn record() -> Vec<Recording> {
    let mut script = Script { cluster: Cluster::empty(), recordings: Vec::new(), texts: Vec::new() };
    script.start_first();
    // The second node joins by a snapshot, because the first has purged its log.
    script.write_until_purged(0);
    script.join("joined", true);
    script.write();
    script.join("third", false);
    script.truncate();
    script.install();
    script.finish()
}

struct Script {
    cluster: Cluster,
    /// Recordings of the first nodes, in the order of the nodes.
    recordings: Vec<Recording>,
    texts: Vec<String>,
}

impl Script {
    /// Starts the first node on a directory that already holds a message.
    fn start_first(&mut self) {
        let earlier = Cluster::start(1);
        let (mut client, chat) = Client::with_conversation(earlier.nodes[0].address(), Codec::Json, ["ann", "bob"])
            .expect("a single node serves");
        client.send(&chat, "ann", "written before the recording").expect("a single node stores a message");
        earlier.stop();
        let mut node = self.new_node("n1");
        copy_files(&earlier.nodes[0].dir, &node.dir);
        // A reader changes the files, so it comes after the copy.
        self.texts = messages(&earlier.nodes[0].dir).into_iter().map(|message| message.text).collect();
        self.watch(&mut node, Acked { term: 0, texts: self.texts.clone() });
        let node = self.cluster.start_node(node, None);
        Client::with_conversation(node.address(), Codec::Json, ["scribe", "reader"]).expect("a single node serves");
    }

    fn join(&mut self, name: &str, is_recorded: bool) {
        let mut node = self.new_node(name);
        if is_recorded {
            self.watch(&mut node, Acked::default());
        }
        let invitation = self.cluster.nodes[0].invite();
        self.cluster.start_node(node, Some(&invitation));
        self.cluster.wait_voters(self.cluster.nodes.len());
    }

    /// Lets the first node append an entry that no other receives, and that the next leader replaces.
    fn truncate(&mut self) {
        let chat = wait_for("an entry that only the first node has", || self.append_alone());
        self.cluster.kill_together(&[1, 2]);
        self.cluster.nodes[0].stop();
        self.cluster.start_together(&[1, 2]);
        self.write();
        self.rejoin(0);
        let texts = stored_texts(&self.cluster.nodes[0], &chat);
        assert!(self.texts.ends_with(&texts), "the entry was not truncated: {texts:?}");
        self.write();
    }

    /// Freezes the followers of the first node, and sends it a message. Returns the conversation if the node has
    /// appended the message. On a busy machine the node may have lost leadership first.
    fn append_alone(&mut self) -> Option<String> {
        let (leader, nodes) = (self.cluster.leader(), &self.cluster.nodes);
        if leader != 0 {
            nodes[leader].stop();
            nodes[leader].start(None);
            return None;
        }
        let (mut client, chat) = self.writer_client();
        self.cluster.settle();
        let newest = || log_ends(&nodes[0].dir).map(|(_, newest)| newest);
        let before = newest();
        let frame = client.encode_send(&chat, "scribe", "never committed");
        nodes[1..].iter().for_each(Node::freeze);
        client.send_bytes(&frame).expect("the node serves");
        if rig::wait::wait_for(APPEND_TIMEOUT, || (newest() > before).then_some(())).is_some() {
            return Some(chat);
        }
        // The message ends with the process that holds it.
        nodes[0].stop();
        nodes[1..].iter().for_each(Node::thaw);
        nodes[0].start(None);
        None
    }

    /// Keeps the second node away until it needs a snapshot in place of its state.
    fn install(&mut self) {
        self.cluster.nodes[2].start(None);
        self.cluster.settle();
        let has = self.cluster.nodes[1].status().and_then(|status| status.last_log).expect("a voter has a log");
        self.cluster.nodes[1].stop();
        self.write_until_purged(has + 1);
        self.rejoin(1);
        self.write();
    }

    /// Starts a node, and stops the third one, so that the next message needs both recorded nodes.
    fn rejoin(&self, index: usize) {
        self.cluster.nodes[index].start(None);
        self.cluster.settle();
        self.cluster.nodes[2].stop();
    }

    fn write_until_purged(&mut self, index: u64) {
        let mut writer_client = self.writer_client();
        for _ in 0..FILLING_MAX {
            self.send(&mut writer_client);
            if self.cluster.running().all(|node| log_ends(&node.dir).is_some_and(|(oldest, _)| oldest > index + 1)) {
                return;
            }
        }
        panic!("entry {index} is not purged after {FILLING_MAX} messages");
    }

    fn write(&mut self) {
        self.send(&mut self.writer_client());
    }

    /// A client of the leader, and its conversation.
    fn writer_client(&self) -> (Client, String) {
        wait_for("a leader that serves", || {
            let leader = self.cluster.nodes[self.cluster.leader()].address();
            let mut client = Client::logged_in(leader, Codec::Json, "scribe").ok()?;
            let chat = client.start_chat("scribe", "reader").ok()?;
            Some((client, chat))
        })
    }

    /// Sends a message, and records it as acknowledged by all running nodes.
    fn send(&mut self, (client, chat): &mut (Client, String)) {
        assert_eq!(self.cluster.running().count(), self.cluster.nodes.len() / 2 + 1, "a majority needs all of them");
        let term = self.cluster.running().filter_map(Node::status).map(|status| status.term).min().unwrap_or(0);
        let text = format!("message {}", self.texts.len());
        client.send(chat, "scribe", &text).expect("a majority stores a message");
        self.texts.push(text);
        for (node, recording) in self.cluster.nodes.iter().zip(&mut self.recordings) {
            if node.is_running() {
                let length = fs::metadata(journal_path(node)).expect("the node has written").len();
                recording.acks.push((length, Acked { term, texts: self.texts.clone() }));
            }
        }
    }

    fn new_node(&self, name: &str) -> Node {
        let mut node = self.cluster.new_node(name);
        node.env.push(short_log(LOG_ENTRIES));
        node
    }

    /// Records the disk of a node that has not started yet.
    fn watch(&mut self, node: &mut Node, acked: Acked) {
        // Slow fsyncs make sure that an acknowledgement sent too early arrives before its fsync is recorded.
        BadDisk::under(node).set("log.db-wal fsync 1+ slow:10");
        node.env.push(("DISKFAULTS_JOURNAL".into(), journal_path(node).into()));
        let (name, before) = (node.name.clone(), read_image(&node.dir));
        self.recordings.push(Recording { name, before, calls: Vec::new(), acks: vec![(0, acked)] });
    }

    fn finish(mut self) -> Vec<Recording> {
        self.cluster.finish();
        for (node, recording) in self.cluster.nodes.iter().zip(&mut self.recordings) {
            recording.calls = journal::parse(&fs::read(journal_path(node)).expect("the node has written"));
            let mut disk = SimulatedDisk::new(&recording.before);
            recording.calls.iter().for_each(|(_, call)| disk.apply(call));
            let mut images = [disk.image(Loss::Nothing), read_image(&node.dir)];
            images.iter_mut().for_each(|image| image.retain(|_, bytes| !bytes.is_empty()));
            assert!(images[0] == images[1], "{} has changed its files by a call that is not recorded", node.name);
        }
        let is_arrival = |call: &DiskCall| matches!(call, DiskCall::Rename(_, name) if name == "received.db");
        let installed = self.recordings[1].calls.iter().filter(|(_, call)| is_arrival(call)).count();
        assert!(installed >= 2, "the second node has installed {installed} snapshots");
        self.recordings
    }
}

fn journal_path(node: &Node) -> PathBuf {
    node.dir.with_extension("journal")
}
