//! Rollback guard: data directories that changed while their node was down (old copies, swapped files, clones and
//! modified rows). Either all acknowledged messages are there, or a server reports the problem and does not serve.

use std::fs;
use std::path::Path;

use client_core::model::{Conversation, LinkState};
use harness::cluster::{Cluster, Node, copy_files};
use harness::device::Device;
use harness::legacy_client::Client;
use harness::oracle::stored_texts;
use harness::{wait_for, wait_until};
use rusqlite::{Connection, params};
use wire::codec::Codec;

/// Exit code for a failure.
const FAILED: i32 = 1;

/// Exit code of a server that has fenced itself.
const FENCED: i32 = 5;

/// Part of the error of a server whose directory is older than its acknowledged index.
const OLDER: &str = "this data directory is older than what this server has acknowledged";

/// Restores the content of every file from a copy. The inodes stay the same, as in a file system rollback.
fn roll_back_files(node: &Node, from: &Path) {
    for file in fs::read_dir(&node.dir).unwrap() {
        let file = file.unwrap();
        let earlier = from.join(file.file_name());
        if earlier.is_file() {
            fs::write(file.path(), fs::read(earlier).unwrap()).unwrap();
        } else if file.file_type().unwrap().is_file() {
            fs::remove_file(file.path()).unwrap();
        }
    }
}

/// Three nodes, and a conversation with the messages sent so far.
struct Fixture {
    cluster: Cluster,
    chat: String,
    sent: Vec<String>,
}

impl Fixture {
    fn new() -> Self {
        // Otherwise a server with corrupt data would rejoin automatically, which would hide the cause.
        let cluster = Cluster::start_with_args(3, &["--auto-rejoin", "false"]);
        let (_, chat) = Client::with_notes(cluster.nodes[0].address(), Codec::Json, "ann").unwrap();
        cluster.settle();
        Fixture { cluster, chat, sent: Vec::new() }
    }

    fn node(&self, index: usize) -> &Node {
        &self.cluster.nodes[index]
    }

    /// Sends `count` messages through a node. Each must be acknowledged.
    fn say(&mut self, index: usize, count: usize) {
        let mut client = Client::logged_in(self.node(index).address(), Codec::Json, "ann").unwrap();
        for _ in 0..count {
            let text = format!("message {}", self.sent.len());
            client.send(&self.chat, "ann", &text).unwrap();
            self.sent.push(text);
        }
    }

    /// Copies a node's directory while the node is frozen.
    fn copy_of(&self, index: usize) -> tempfile::TempDir {
        let copied = tempfile::tempdir().unwrap();
        self.node(index).freeze();
        copy_files(&self.node(index).dir, copied.path());
        self.node(index).thaw();
        copied
    }

    /// Sends ten messages through the leader, waits until all nodes have them, and copies a node's directory.
    fn settled_copy_of(&mut self, leader: usize, index: usize) -> tempfile::TempDir {
        self.say(leader, 10);
        self.cluster.settle();
        self.copy_of(index)
    }

    /// Indices of the leader and of the two followers.
    fn roles(&self) -> [usize; 3] {
        let leader = self.cluster.leader();
        let followers: Vec<usize> = (0..3).filter(|&index| index != leader).collect();
        [leader, followers[0], followers[1]]
    }

    fn has_everything(&self, indexes: &[usize]) {
        for &index in indexes {
            wait_until("every acknowledged message to be there", || {
                stored_texts(self.node(index), &self.chat) == self.sent
            });
        }
    }

    /// Checks that a node takes messages, and that these nodes then hold every message.
    fn check_progress(&mut self, by: usize, indexes: &[usize]) {
        self.say(by, 5);
        self.has_everything(indexes);
    }

    /// Starts several nodes, and does not wait for them.
    fn spawn(&self, indexes: &[usize]) {
        indexes.iter().for_each(|&index| drop(self.node(index).spawn(None)));
    }

    /// Arranges that only the leader has the last fifty messages. Of the others, `kept` has lost them and `late` never
    /// had them. The leader is stopped.
    fn only_the_leader_has_all(&mut self, exchange: impl FnOnce(&Node, &Path)) -> [usize; 3] {
        self.only_the_leader_has_all_after(|_| {}, exchange)
    }

    /// Does the same as [`Fixture::only_the_leader_has_all`], and calls `between` after the copy and before the messages.
    fn only_the_leader_has_all_after(
        &mut self,
        between: impl FnOnce(&Node),
        exchange: impl FnOnce(&Node, &Path),
    ) -> [usize; 3] {
        let (indexes, copied) = self.fifty_more_without_one(between);
        let [leader, kept, _] = indexes;
        wait_until("the follower to have everything", || {
            let [leader, kept] = [leader, kept].map(|index| self.node(index).status().unwrap());
            leader.last_log == kept.last_log && leader.committed == kept.committed
        });
        self.node(kept).kill();
        // The leader persists its peers' acknowledged indexes once a second, and when it stops.
        self.node(leader).stop();
        exchange(self.node(kept), copied.path());
        indexes
    }

    /// Sends fifty messages that the third node never gets. Returns the roles, and a copy of one follower from before.
    fn fifty_more_without_one(&mut self, between: impl FnOnce(&Node)) -> ([usize; 3], tempfile::TempDir) {
        let [leader, kept, _] = self.roles();
        let copied = self.settled_copy_of(leader, kept);
        between(self.node(kept));
        self.cluster.wait_voters(3);
        let leader = self.cluster.leader();
        assert_ne!(leader, kept);
        let late = (0..3).find(|index| ![leader, kept].contains(index)).unwrap();
        self.node(late).kill();
        self.say(leader, 50);
        ([leader, kept, late], copied)
    }
}

/// Waits for a node to exit with a failure, and returns its error message.
fn exit_reason(node: &Node) -> String {
    let code = node.wait_end();
    let printed = node.printed();
    assert!(!printed.contains("panicked at"), "{printed}");
    assert!(!printed.contains("no acknowledged write is lost"), "{printed}");
    let reason = &printed[printed.rfind("node: ").expect("it gives a reason")..];
    assert_eq!(code, if reason.contains("is damaged") { FAILED } else { FENCED }, "{reason}");
    reason.to_owned()
}

/// Starts a node that must exit by itself, and returns its error message.
fn start_expecting_exit(node: &Node) -> String {
    drop(node.spawn(None));
    exit_reason(node)
}

fn peer_error(node: &Node, with: &str) -> Option<String> {
    let status = node.admin("status").ok()?;
    let member = status["members"].as_array()?.iter().find(|member| member["name"] == with)?.clone();
    Some(member["trouble"].as_str()?.to_owned())
}

#[test]
fn rolled_back_follower_is_fenced() {
    let mut fixture = Fixture::new();
    let [leader, other, restored] = fixture.roles();
    let copied = fixture.settled_copy_of(leader, restored);
    fixture.say(leader, 50);
    fixture.cluster.settle();
    fixture.node(restored).kill();
    fixture.node(restored).restore(copied.path());
    let printed = start_expecting_exit(fixture.node(restored));
    assert!(printed.contains(OLDER) && printed.contains("restored from a copy?"), "{printed}");
    assert!(printed.contains("Put the newest data directory") && printed.contains("members remove"), "{printed}");
    let name = fixture.node(restored).name.clone();
    wait_until("its peers to say so", || {
        [leader, other].into_iter().any(|index| {
            peer_error(fixture.node(index), &name)
                .is_some_and(|peer_error| peer_error.contains("older than what it has acknowledged"))
        })
    });
    // The status does not advise to start the node again, and scripts see the warning as well.
    wait_until("its end to be shown", || {
        let status = fixture.node(leader).admin("status").unwrap();
        let (warning, warnings) = (status["warning"].to_string(), status["warnings"].to_string());
        warning.contains(&name)
            && warning.contains("A restart will not help")
            && !warning.contains("Start it again")
            && warnings.contains(&format!("{name} ("))
            && warnings.contains("older than what it has acknowledged")
    });
    fixture.check_progress(other, &[leader, other]);
}

#[test]
fn trust_data_accepts_a_rolled_back_directory() {
    let mut fixture = Fixture::new();
    let [leader, other, restored] = fixture.roles();
    let copied = fixture.settled_copy_of(leader, restored);
    // The lost start and this one have the same incarnation number.
    fixture.node(restored).kill();
    fixture.node(restored).start(None);
    fixture.say(leader, 50);
    fixture.cluster.settle();
    fixture.node(restored).kill();
    fixture.node(restored).restore(copied.path());
    let printed = start_expecting_exit(fixture.node(restored));
    assert!(printed.contains("--trust-data") && printed.contains("has run since from newer files"), "{printed}");
    fixture.cluster.nodes[restored].args.push("--trust-data".into());
    assert!(fixture.node(restored).fails(None, FAILED).contains("Add --yes"));
    fixture.cluster.nodes[restored].args.push("--yes".into());
    fixture.node(restored).start(None);
    fixture.check_progress(other, &[leader, other, restored]);
    // The leader had relied on this node and continues. The next start needs no option.
    assert_eq!(fixture.cluster.leader(), leader);
    fixture.node(restored).stop();
    fixture.cluster.nodes[restored].args.clear();
    fixture.node(restored).start(None);
    fixture.cluster.wait_voters(3);
    fixture.cluster.settle();
}

#[test]
fn rolled_back_leader_is_fenced() {
    let mut fixture = Fixture::new();
    let [leader, other, third] = fixture.roles();
    let copied = fixture.settled_copy_of(leader, leader);
    fixture.say(leader, 50);
    fixture.cluster.settle();
    fixture.node(leader).kill();
    // Even the files are the same ones.
    roll_back_files(fixture.node(leader), copied.path());
    let printed = start_expecting_exit(fixture.node(leader));
    assert!(printed.contains(OLDER), "{printed}");
    fixture.check_progress(other, &[other, third]);
}

#[test]
fn copied_directory_votes_only_after_all_peers_confirm_it() {
    let mut fixture = Fixture::new();
    let [leader, restored, late] = fixture.only_the_leader_has_all(Node::restore);
    fixture.spawn(&[restored, late]);
    let name = fixture.node(leader).name.clone();
    let waiting = wait_for("it to say whom it waits for", || {
        let status = fixture.node(restored).admin("status").ok()?;
        status["waiting_for"].as_str().map(str::to_owned).filter(|text| text.contains("is a copy"))
    });
    assert!(waiting.contains(&format!("{name} (")) && waiting.contains("--trust-data"), "{waiting}");
    // The write is held for ten seconds and then refused, which is longer than several elections.
    let mut client = Client::logged_in(fixture.node(restored).address(), Codec::Json, "ann").unwrap();
    client.send(&fixture.chat, "ann", "into the void").unwrap_err();
    assert_eq!(fixture.node(restored).status().unwrap().leader, None);
    fixture.node(leader).start(None);
    let printed = exit_reason(fixture.node(restored));
    assert!(printed.contains(OLDER), "{printed}");
    fixture.check_progress(late, &[leader, late]);
}

#[test]
fn copied_directory_loses_nothing_when_no_peer_stored_its_acked_index() {
    let mut fixture = Fixture::new();
    let ([leader, restored, late], copied) = fixture.fifty_more_without_one(|_| {});
    // Both die shortly after the last acknowledgement, as in a power failure.
    fixture.cluster.kill_together(&[leader, restored]);
    fixture.node(restored).restore(copied.path());
    fixture.spawn(&[restored, late]);
    wait_for("it to say whom it waits for", || {
        let status = fixture.node(restored).admin("status").ok()?;
        status["waiting_for"].as_str().filter(|text| text.contains("is a copy")).map(str::to_owned)
    });
    fixture.node(leader).start(None);
    fixture.check_progress(late, &[leader, late]);
    // Either the node has noticed that it was a copy, or it has caught up.
    wait_until("the copy to end or to have everything", || match fixture.node(restored).status() {
        Some(status) => status.last_log == fixture.node(leader).status().and_then(|status| status.last_log),
        None => true,
    });
}

#[test]
fn cold_start_detects_the_rolled_back_node() {
    let mut fixture = Fixture::new();
    let [leader, restored, late] = fixture.only_the_leader_has_all(roll_back_files);
    fixture.spawn(&[restored, late, leader]);
    let printed = exit_reason(fixture.node(restored));
    assert!(printed.contains(OLDER), "{printed}");
    wait_until("the others to serve", || fixture.node(late).status().is_some_and(|status| status.leader.is_some()));
    fixture.check_progress(late, &[leader, late]);
}

#[test]
fn rolled_back_node_stays_fenced_while_the_detecting_peer_is_down() {
    let mut fixture = Fixture::new();
    let newest = tempfile::tempdir().unwrap();
    let [leader, restored, late] = fixture.only_the_leader_has_all(|node, old| {
        copy_files(&node.dir, newest.path());
        roll_back_files(node, old);
    });
    fixture.spawn(&[leader]);
    wait_until("the leader to answer", || fixture.node(leader).status().is_some());
    fixture.spawn(&[restored]);
    let code = fixture.node(restored).wait_end();
    fixture.node(leader).kill();
    // Together these two would elect a leader that lacks the last fifty messages.
    fixture.spawn(&[late, restored]);
    wait_until("it to end or to have a leader", || {
        assert_eq!(fixture.node(late).status().and_then(|status| status.leader), None, "the old copy has voted");
        !fixture.node(restored).is_running()
    });
    assert!(fixture.node(restored).fails(None, FENCED).contains("is marked as a stale copy"));
    let unit = include_str!("../../../node/dist/samira.service");
    let not_restarted = unit.lines().find_map(|line| line.strip_prefix("RestartPreventExitStatus=")).unwrap();
    assert!(not_restarted.split(' ').any(|listed| listed == code.to_string()), "{code}");
    let recover = fixture.node(restored).cli(&["recover", "--yes"]);
    assert!(String::from_utf8_lossy(&recover.stderr).contains("is marked as a stale copy"), "{recover:?}");
    // The newest directory ends the fencing.
    roll_back_files(fixture.node(restored), newest.path());
    fixture.node(restored).start(None);
    fixture.check_progress(late, &[restored, late]);
}

#[test]
fn deleted_wal_is_detected_locally() {
    let mut fixture = Fixture::new();
    let [leader, cut, late] = fixture.only_the_leader_has_all(|node, _| {
        fs::remove_file(node.dir.join("log.db-wal")).unwrap();
    });
    fixture.spawn(&[cut, late]);
    let printed = exit_reason(fixture.node(cut));
    assert!(printed.contains("log.db-wal was removed") && printed.contains("up to entry"), "{printed}");
    fixture.node(leader).start(None);
    fixture.check_progress(late, &[leader, late]);
}

#[test]
fn old_databases_mixed_with_newer_files_are_refused() {
    let mut fixture = Fixture::new();
    let restart = |node: &Node| {
        // This moves everything into the database and begins a new write-ahead log.
        node.kill();
        node.start(None);
    };
    let [leader, mixed, late] = fixture.only_the_leader_has_all_after(restart, |node, copied| {
        for name in ["log.db", "state.db"] {
            fs::write(node.dir.join(name), fs::read(copied.join(name)).unwrap()).unwrap();
        }
    });
    fixture.spawn(&[mixed, late]);
    let printed = exit_reason(fixture.node(mixed));
    assert!(printed.contains("replaced by an older one") || printed.contains("is damaged"), "{printed}");
    fixture.node(leader).start(None);
    fixture.check_progress(late, &[leader, late]);
}

#[test]
fn clone_of_a_running_node_is_fenced() {
    let mut fixture = Fixture::new();
    let [leader, other, original] = fixture.roles();
    fixture.say(leader, 10);
    let copied = fixture.copy_of(original);
    let mut clone = Node::new(copied.path().parent().unwrap(), "clone");
    clone.dir = copied.path().to_owned();
    clone.name.clone_from(&fixture.node(original).name);
    fixture.cluster.nodes.push(clone);
    let printed = start_expecting_exit(fixture.node(3));
    assert!(printed.contains("another server uses this identity now"), "{printed}");
    assert!(printed.contains(&fixture.node(original).address().to_string()), "{printed}");
    let name = fixture.node(original).name.clone();
    wait_until("a peer to show it", || {
        [leader, other].into_iter().any(|index| {
            peer_error(fixture.node(index), &name)
                .is_some_and(|peer_error| peer_error.contains("two servers use its identity"))
        })
    });
    fixture.check_progress(original, &[leader, other, original]);
    // A new start of the original is not taken for a clone.
    fixture.node(original).kill();
    fixture.node(original).start(None);
    fixture.cluster.wait_voters(3);
    assert_eq!(peer_error(fixture.node(leader), &name), None);
}

#[test]
fn original_is_fenced_after_its_copy_has_replaced_it() {
    let mut fixture = Fixture::new();
    let [leader, other, original] = fixture.roles();
    fixture.say(leader, 10);
    fixture.cluster.settle();
    fixture.node(original).kill();
    let copied = tempfile::tempdir().unwrap();
    copy_files(&fixture.node(original).dir, copied.path());
    let mut moved = Node::new(copied.path().parent().unwrap(), "moved");
    moved.dir = copied.path().to_owned();
    moved.name.clone_from(&fixture.node(original).name);
    moved.set_address(fixture.node(original).address());
    fixture.cluster.nodes.push(moved);
    // A directory that was moved on purpose works as before while the other nodes run.
    fixture.node(3).start(None);
    fixture.cluster.wait_voters(3);
    fixture.say(3, 5);
    fixture.node(3).stop();
    let printed = start_expecting_exit(fixture.node(original));
    assert!(printed.contains(OLDER), "{printed}");
    fixture.node(3).start(None);
    fixture.check_progress(other, &[leader, other, 3]);
}

#[test]
fn node_with_the_full_log_reports_a_diverged_history() {
    let mut fixture = Fixture::new();
    // No running node remembers the acknowledged index, and the inodes are unchanged, so the rollback is undetectable
    // so far.
    let [leader, restored, late] = fixture.only_the_leader_has_all(roll_back_files);
    for index in [restored, late] {
        fixture.node(index).start(None);
    }
    fixture.cluster.wait_voters(3);
    let mut client = Client::logged_in(fixture.node(late).address(), Codec::Json, "ann").unwrap();
    client.send(&fixture.chat, "ann", "another history").unwrap();
    let printed = start_expecting_exit(fixture.node(leader));
    assert!(printed.contains("another history") && printed.contains("Keep its data directory"), "{printed}");
    // Each start ends with the same message, and the node's messages are still there.
    let printed = start_expecting_exit(fixture.node(leader));
    assert!(printed.contains("another history"), "{printed}");
    assert_eq!(stored_texts(fixture.node(leader), &fixture.chat), fixture.sent);
}

#[test]
fn single_node_starts_from_a_moved_directory_with_a_warning() {
    let mut cluster = Cluster::start(1);
    cluster.nodes[0].kill();
    let moved = tempfile::tempdir().unwrap();
    copy_files(&cluster.nodes[0].dir, moved.path());
    cluster.nodes[0].dir = moved.path().to_owned();
    cluster.nodes[0].start(None);
    assert_eq!(cluster.nodes[0].status().unwrap().role, "leader");
    assert!(cluster.nodes[0].printed().contains("the data directory was moved, or is a copy"));
    cluster.nodes[0].kill();
    // The warning appears only once.
    let before = cluster.nodes[0].printed().len();
    cluster.nodes[0].start(None);
    assert!(!cluster.nodes[0].printed()[before..].contains("was moved, or is a copy"));
}

#[test]
fn diverged_follower_of_a_two_node_cluster_stops() {
    let cluster = Cluster::start(2);
    cluster.settle();
    let follower = cluster.follower();
    cluster.nodes[follower].kill();
    let db = Connection::open(cluster.nodes[follower].dir.join("state.db")).unwrap();
    db.execute("UPDATE progress SET state_hash = ?1", params![[7_u8; 32]]).unwrap();
    drop(db);
    let _ = cluster.nodes[follower].spawn(None);
    let ended = wait_for("one to end", || (0..2).find(|&index| !cluster.nodes[index].is_running()));
    let other = 1 - ended;
    let printed = cluster.nodes[ended].printed();
    assert!(printed.contains("differs from that of the leader"), "{printed}");
    let name = cluster.nodes[ended].name.clone();
    wait_until("the other to show it", || {
        peer_error(&cluster.nodes[other], &name).is_some_and(|peer_error| peer_error.contains("its state differs"))
    });
}

#[test]
fn write_after_an_epoch_rollback_gets_no_stale_cached_outcome() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    Client::connect(node.address(), Codec::Json).unwrap().signup("ann").unwrap();
    node.kill();
    // This is the epoch of the node's writes before its first start.
    let db = Connection::open(node.dir.join("log.db")).unwrap();
    let bytes = [1, 0];
    let crc = crc32fast::hash(&[b"epoch".as_slice(), &bytes].concat());
    db.execute("UPDATE value SET crc = ?1, bytes = ?2 WHERE key = 'epoch'", params![crc, bytes]).unwrap();
    drop(db);
    node.start(None);
    let mut client = Client::connect(node.address(), Codec::Json).unwrap();
    for name in ["zoe", "yan", "xia"] {
        client.signup(name).unwrap();
        client.login(name).unwrap();
    }
}

fn texts(conversation: &Conversation) -> Vec<String> {
    conversation.messages.values().map(|message| message.text.0.clone()).collect()
}

/// Both histories follow one snapshot and begin with an election for the same term. The device then returns to the
/// first one, as when it moves between two forks.
#[test]
fn client_detects_a_cluster_rollback_and_keeps_local_history() {
    let (cluster, profile, all) = (Cluster::start(3), tempfile::tempdir().unwrap(), [0, 1, 2]);
    let mut ann = Device::signed_up(profile.path(), &cluster.nodes[0], "ann");
    ann.cut();
    let snapshot = || {
        cluster.kill_together(&all);
        let copies = all.map(|_| tempfile::tempdir().unwrap());
        cluster.nodes.iter().zip(&copies).for_each(|(node, copy)| copy_files(&node.dir, copy.path()));
        copies
    };
    let start_from = |copies: &[tempfile::TempDir; 3]| {
        cluster.nodes.iter().zip(copies).for_each(|(node, copy)| roll_back_files(node, copy.path()));
        cluster.start_together(&all);
        cluster.leader();
    };
    let send = |texts: &[&str]| {
        let mut bob = Client::signed_up(cluster.nodes[0].address(), Codec::Json, "bob").unwrap();
        let chat = bob.start_chat("bob", "ann").unwrap();
        texts.iter().for_each(|text| bob.send(&chat, "bob", text).unwrap());
    };
    // Returns the texts of the conversation with bob, and those that were kept of other histories.
    let mut wake = || {
        ann.resume();
        ann.wait("an answer", |model| model.synced || matches!(model.link.state, LinkState::LogInNeeded { .. }));
        if !ann.model.synced {
            ann.log_in("ann");
        }
        ann.wait_synced();
        let shown = (ann.model.direct("bob").map(texts).unwrap(), ann.model.orphaned().map(texts).collect::<Vec<_>>());
        ann.cut();
        (shown.0.join(" "), shown.1.concat().join(" "))
    };

    let common = snapshot();
    start_from(&common);
    send(&["a1", "a2"]);
    assert_eq!(wake(), ("a1 a2".into(), String::new()));
    let first = snapshot();

    start_from(&common);
    send(&["b1", "b2", "b3", "b4", "b5"]);
    assert_eq!(wake(), ("b1 b2 b3 b4 b5".into(), "a1 a2".into()));

    cluster.kill_together(&all);
    start_from(&first);
    assert_eq!(wake(), ("a1 a2".into(), "a1 a2 b1 b2 b3 b4 b5".into()));
    cluster.stop();
}
