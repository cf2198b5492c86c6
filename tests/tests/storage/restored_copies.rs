//! Data directories that have changed while their node was away: old copies, exchanged files, clones and changed rows.
//! Either all acknowledged messages are there, or a server reports the problem and does not serve.
#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::fs;
use std::path::Path;

use client_fltk::model::{Conversation, LinkState};
use rusqlite::{Connection, params};
use tests::cluster::{Cluster, Node, bare_command, copy_files, run_to_end};
use tests::device::Device;
use tests::legacy_client::Client;
use tests::oracle::stored_texts;
use tests::{wait_for, wait_until};
use wire::codec::Codec;
use wire::replication::command::RULE_LEVEL;

/// Exit code for a failure.
const FAILED: i32 = 1;

/// Exit code of a server that has fenced itself.
const FENCED: i32 = 5;

/// Part of the message of a server whose directory is older than its promises.
const OLDER: &str = "this data directory is older than what this server has promised";

/// Restores the content of every file from a copy. The files themselves stay the same ones, as when a file system is
/// reset.
fn set_back(node: &Node, from: &Path) {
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
struct World {
    cluster: Cluster,
    chat: String,
    sent: Vec<String>,
}

impl World {
    fn new() -> Self {
        // A server with damaged data would otherwise join anew, and nobody would see why.
        let cluster = Cluster::start_prepared(3, |node| node.args.extend(["--heal".into(), "false".into()]));
        let mut client = Client::signed_up(cluster.nodes[0].address(), Codec::Json, "ann").unwrap();
        let chat = client.start_chat("ann", "ann").unwrap();
        cluster.settle();
        World { cluster, chat, sent: Vec::new() }
    }

    fn node(&self, place: usize) -> &Node {
        &self.cluster.nodes[place]
    }

    /// Sends `count` messages through a node. Each must be acknowledged.
    fn say(&mut self, place: usize, count: usize) {
        let mut client = Client::logged_in(self.node(place).address(), Codec::Json, "ann").unwrap();
        for _ in 0..count {
            let text = format!("message {}", self.sent.len());
            client.send(&self.chat, "ann", &text).unwrap();
            self.sent.push(text);
        }
    }

    /// Copies a node's directory while the node is frozen.
    fn copy_of(&self, place: usize) -> tempfile::TempDir {
        let copied = tempfile::tempdir().unwrap();
        self.node(place).freeze();
        copy_files(&self.node(place).dir, copied.path());
        self.node(place).thaw();
        copied
    }

    /// Indices of the leader and of the two followers.
    fn roles(&self) -> [usize; 3] {
        let leader = self.cluster.leader();
        let followers: Vec<usize> = (0..3).filter(|&place| place != leader).collect();
        [leader, followers[0], followers[1]]
    }

    fn has_everything(&self, places: &[usize]) {
        for &place in places {
            wait_until("every acknowledged message to be there", || {
                stored_texts(self.node(place), &self.chat) == self.sent
            });
        }
    }

    /// Checks that a node takes messages, and that these nodes then hold every message.
    fn goes_on(&mut self, by: usize, places: &[usize]) {
        self.say(by, 5);
        self.has_everything(places);
    }

    /// Starts several nodes, and does not wait for them.
    fn spawn(&self, places: &[usize]) {
        places.iter().for_each(|&place| drop(self.node(place).spawn(None)));
    }

    /// Brings about that only the leader has the last fifty messages. Of the others, `kept` has lost them and `late`
    /// never had them. The leader is stopped.
    fn only_the_leader_has_all(&mut self, exchange: impl FnOnce(&Node, &Path)) -> [usize; 3] {
        self.only_the_leader_has_all_after(|_| {}, exchange)
    }

    /// Does the same as [`World::only_the_leader_has_all`], and calls `between` after the copy and before the messages.
    fn only_the_leader_has_all_after(
        &mut self,
        between: impl FnOnce(&Node),
        exchange: impl FnOnce(&Node, &Path),
    ) -> [usize; 3] {
        let (places, copied) = self.fifty_more_without_one(between);
        let [leader, kept, _] = places;
        wait_until("the follower to have everything", || {
            let [leader, kept] = [leader, kept].map(|place| self.node(place).status().unwrap());
            leader.last_log == kept.last_log && leader.committed == kept.committed
        });
        self.node(kept).kill();
        // The leader stores its knowledge about the others once a second, and when it stops.
        self.node(leader).stop();
        exchange(self.node(kept), copied.path());
        places
    }

    /// Sends fifty messages that the third node never gets. Returns the roles, and a copy of one follower from before.
    fn fifty_more_without_one(&mut self, between: impl FnOnce(&Node)) -> ([usize; 3], tempfile::TempDir) {
        let [leader, kept, _] = self.roles();
        self.say(leader, 10);
        self.cluster.settle();
        let copied = self.copy_of(kept);
        between(self.node(kept));
        self.cluster.wait_voters(3);
        let leader = self.cluster.leader();
        assert_ne!(leader, kept);
        let late = (0..3).find(|place| ![leader, kept].contains(place)).unwrap();
        self.node(late).kill();
        self.say(leader, 50);
        ([leader, kept, late], copied)
    }
}

/// Last message of a node that had to end with a failure.
fn last_words(node: &Node) -> String {
    let code = node.wait_end();
    let printed = node.printed();
    assert!(!printed.contains("panicked at"), "{printed}");
    assert!(!printed.contains("nothing it has promised is lost"), "{printed}");
    let reason = &printed[printed.rfind("node: ").expect("it gives a reason")..];
    assert_eq!(code, if reason.contains("is damaged") { FAILED } else { FENCED }, "{reason}");
    reason.to_owned()
}

/// Starts a node that ends by itself, and returns its last words.
fn starts_in_vain(node: &Node) -> String {
    drop(node.spawn(None));
    last_words(node)
}

fn trouble(node: &Node, with: &str) -> Option<String> {
    let status = node.admin("status").ok()?;
    let member = status["members"].as_array()?.iter().find(|member| member["name"] == with)?.clone();
    Some(member["trouble"].as_str()?.to_owned())
}

#[test]
fn a_restored_follower_is_told_by_those_who_remember_and_serves_no_more() {
    let mut world = World::new();
    let [leader, other, restored] = world.roles();
    world.say(leader, 10);
    world.cluster.settle();
    let copied = world.copy_of(restored);
    world.say(leader, 50);
    world.cluster.settle();
    world.node(restored).kill();
    world.node(restored).restore(copied.path());
    let printed = starts_in_vain(world.node(restored));
    assert!(printed.contains(OLDER) && printed.contains("restored from a copy?"), "{printed}");
    assert!(printed.contains("Put the newest data directory") && printed.contains("members remove"), "{printed}");
    let name = world.node(restored).name.clone();
    wait_until("its peers to say so", || {
        [leader, other].into_iter().any(|place| {
            trouble(world.node(place), &name).is_some_and(|trouble| trouble.contains("older than what it has promised"))
        })
    });
    // The status does not advise to start the node again, and scripts see the warning as well.
    wait_until("its end to be shown", || {
        let status = world.node(leader).admin("status").unwrap();
        let (warning, warnings) = (status["warning"].to_string(), status["warnings"].to_string());
        warning.contains(&name)
            && warning.contains("Starting it again does not help")
            && !warning.contains("Start it again")
            && warnings.contains(&format!("{name} ("))
            && warnings.contains("older than what it has promised")
    });
    world.goes_on(other, &[leader, other]);
}

#[test]
fn an_older_directory_is_taken_when_its_operator_says_that_nothing_newer_is_left() {
    let mut world = World::new();
    let [leader, other, restored] = world.roles();
    world.say(leader, 10);
    world.cluster.settle();
    let copied = world.copy_of(restored);
    // The lost start and this one have the same number.
    world.node(restored).kill();
    world.node(restored).start(None);
    world.say(leader, 50);
    world.cluster.settle();
    world.node(restored).kill();
    world.node(restored).restore(copied.path());
    let printed = starts_in_vain(world.node(restored));
    assert!(printed.contains("--trust-data") && printed.contains("has run since from newer files"), "{printed}");
    world.cluster.nodes[restored].args.push("--trust-data".into());
    assert!(world.node(restored).fails(None, FAILED).contains("Add --yes"));
    world.cluster.nodes[restored].args.push("--yes".into());
    world.node(restored).start(None);
    world.goes_on(other, &[leader, other, restored]);
    // The leader had relied on this node and continues. The next start needs no option.
    assert_eq!(world.cluster.leader(), leader);
    world.node(restored).stop();
    world.cluster.nodes[restored].args.clear();
    world.node(restored).start(None);
    world.cluster.wait_voters(3);
    world.cluster.settle();
}

#[test]
fn a_restored_leader_is_told_by_those_who_followed_it() {
    let mut world = World::new();
    let [leader, other, third] = world.roles();
    world.say(leader, 10);
    world.cluster.settle();
    let copied = world.copy_of(leader);
    world.say(leader, 50);
    world.cluster.settle();
    world.node(leader).kill();
    // Even the files are the same ones.
    set_back(world.node(leader), copied.path());
    let printed = starts_in_vain(world.node(leader));
    assert!(printed.contains(OLDER), "{printed}");
    world.goes_on(other, &[other, third]);
}

#[test]
fn a_copy_votes_only_after_everybody_has_confirmed_it() {
    let mut world = World::new();
    let [leader, restored, late] = world.only_the_leader_has_all(Node::restore);
    world.spawn(&[restored, late]);
    let name = world.node(leader).name.clone();
    let waiting = wait_for("it to say whom it waits for", || {
        let status = world.node(restored).admin("status").ok()?;
        status["waiting_for"].as_str().map(str::to_owned).filter(|text| text.contains("is a copy"))
    });
    assert!(waiting.contains(&format!("{name} (")) && waiting.contains("--trust-data"), "{waiting}");
    // The write is held for ten seconds and then refused, which is longer than several elections.
    let mut client = Client::logged_in(world.node(restored).address(), Codec::Json, "ann").unwrap();
    client.send(&world.chat, "ann", "into the void").unwrap_err();
    assert_eq!(world.node(restored).status().unwrap().leader, None);
    world.node(leader).start(None);
    let printed = last_words(world.node(restored));
    assert!(printed.contains(OLDER), "{printed}");
    world.goes_on(late, &[leader, late]);
}

#[test]
fn a_copy_loses_nothing_where_nobody_has_written_down_what_it_promised() {
    let mut world = World::new();
    let ([leader, restored, late], copied) = world.fifty_more_without_one(|_| {});
    // Both die shortly after the last acknowledgement, as in a power failure.
    world.cluster.kill_together(&[leader, restored]);
    world.node(restored).restore(copied.path());
    world.spawn(&[restored, late]);
    wait_for("it to say whom it waits for", || {
        let status = world.node(restored).admin("status").ok()?;
        status["waiting_for"].as_str().filter(|text| text.contains("is a copy")).map(str::to_owned)
    });
    world.node(leader).start(None);
    world.goes_on(late, &[leader, late]);
    // Either the node has noticed that it was a copy, or it has caught up.
    wait_until("the copy to end or to have everything", || match world.node(restored).status() {
        Some(status) => status.last_log == world.node(leader).status().and_then(|status| status.last_log),
        None => true,
    });
}

#[test]
fn a_cluster_that_starts_together_finds_the_one_that_was_set_back() {
    let mut world = World::new();
    let [leader, restored, late] = world.only_the_leader_has_all(set_back);
    world.spawn(&[restored, late, leader]);
    let printed = last_words(world.node(restored));
    assert!(printed.contains(OLDER), "{printed}");
    wait_until("the others to serve", || world.node(late).status().is_some_and(|status| status.leader.is_some()));
    world.goes_on(late, &[leader, late]);
}

#[test]
fn an_old_copy_stays_fenced_when_the_only_server_that_noticed_is_down() {
    let mut world = World::new();
    let newest = tempfile::tempdir().unwrap();
    let [leader, restored, late] = world.only_the_leader_has_all(|node, old| {
        copy_files(&node.dir, newest.path());
        set_back(node, old);
    });
    world.spawn(&[leader]);
    wait_until("the leader to answer", || world.node(leader).status().is_some());
    world.spawn(&[restored]);
    let code = world.node(restored).wait_end();
    world.node(leader).kill();
    // Together these two would elect a leader that lacks the last fifty messages.
    world.spawn(&[late, restored]);
    wait_until("it to end or to have a leader", || {
        assert_eq!(world.node(late).status().and_then(|status| status.leader), None, "the old copy has voted");
        !world.node(restored).is_running()
    });
    assert!(world.node(restored).fails(None, FENCED).contains("is marked as a stale copy"));
    let unit = include_str!("../../../xtask/dist/samira.service");
    let not_restarted = unit.lines().find_map(|line| line.strip_prefix("RestartPreventExitStatus=")).unwrap();
    assert!(not_restarted.split(' ').any(|listed| listed == code.to_string()), "{code}");
    let recover = run_to_end(bare_command().args(["recover", "--yes", "--data-dir"]).arg(&world.node(restored).dir));
    assert!(String::from_utf8_lossy(&recover.stderr).contains("is marked as a stale copy"), "{recover:?}");
    // The newest directory ends the fencing.
    set_back(world.node(restored), newest.path());
    world.node(restored).start(None);
    world.goes_on(late, &[restored, late]);
}

#[test]
fn a_removed_write_ahead_log_is_noticed_by_the_directory_itself() {
    let mut world = World::new();
    let [leader, cut, late] = world.only_the_leader_has_all(|node, _| {
        fs::remove_file(node.dir.join("log.db-wal")).unwrap();
    });
    world.spawn(&[cut, late]);
    let printed = last_words(world.node(cut));
    assert!(printed.contains("log.db-wal was removed") && printed.contains("up to entry"), "{printed}");
    world.node(leader).start(None);
    world.goes_on(late, &[leader, late]);
}

#[test]
fn databases_of_a_copy_beside_younger_files_are_refused_or_complete() {
    let mut world = World::new();
    let restart = |node: &Node| {
        // This moves everything into the database and begins a new write-ahead log.
        node.kill();
        node.start(None);
    };
    let [leader, mixed, late] = world.only_the_leader_has_all_after(restart, |node, copied| {
        for name in ["log.db", "state.db"] {
            fs::write(node.dir.join(name), fs::read(copied.join(name)).unwrap()).unwrap();
        }
    });
    world.spawn(&[mixed, late]);
    let printed = last_words(world.node(mixed));
    assert!(printed.contains("replaced by an older one") || printed.contains("is damaged"), "{printed}");
    world.node(leader).start(None);
    world.goes_on(late, &[leader, late]);
}

#[test]
fn a_clone_beside_the_original_is_sent_away() {
    let mut world = World::new();
    let [leader, other, original] = world.roles();
    world.say(leader, 10);
    let copied = world.copy_of(original);
    let mut clone = Node::new(copied.path().parent().unwrap(), "clone");
    clone.dir = copied.path().to_owned();
    clone.name.clone_from(&world.node(original).name);
    world.cluster.nodes.push(clone);
    let printed = starts_in_vain(world.node(3));
    assert!(printed.contains("another server uses this identity now"), "{printed}");
    assert!(printed.contains(&world.node(original).address().to_string()), "{printed}");
    let name = world.node(original).name.clone();
    wait_until("a peer to show it", || {
        [leader, other].into_iter().any(|place| {
            trouble(world.node(place), &name).is_some_and(|trouble| trouble.contains("two servers use its identity"))
        })
    });
    world.goes_on(original, &[leader, other, original]);
    // A new start of the original is not taken for a clone.
    world.node(original).kill();
    world.node(original).start(None);
    world.cluster.wait_voters(3);
    assert_eq!(trouble(world.node(leader), &name), None);
}

#[test]
fn an_original_that_comes_back_after_its_copy_has_taken_its_place_is_refused() {
    let mut world = World::new();
    let [leader, other, original] = world.roles();
    world.say(leader, 10);
    world.cluster.settle();
    world.node(original).kill();
    let copied = tempfile::tempdir().unwrap();
    copy_files(&world.node(original).dir, copied.path());
    let mut moved = Node::new(copied.path().parent().unwrap(), "moved");
    moved.dir = copied.path().to_owned();
    moved.name.clone_from(&world.node(original).name);
    moved.set_address(world.node(original).address());
    world.cluster.nodes.push(moved);
    // A directory that was moved on purpose works as before while the other nodes run.
    world.node(3).start(None);
    world.cluster.wait_voters(3);
    world.say(3, 5);
    world.node(3).stop();
    let printed = starts_in_vain(world.node(original));
    assert!(printed.contains(OLDER), "{printed}");
    world.node(3).start(None);
    world.goes_on(other, &[leader, other, 3]);
}

#[test]
fn the_one_that_still_has_everything_says_that_the_others_have_another_history() {
    let mut world = World::new();
    // No running node remembers the promises, and every file is the same one. So nothing can be noticed yet.
    let [leader, restored, late] = world.only_the_leader_has_all(set_back);
    for place in [restored, late] {
        world.node(place).start(None);
    }
    world.cluster.wait_voters(3);
    let mut client = Client::logged_in(world.node(late).address(), Codec::Json, "ann").unwrap();
    client.send(&world.chat, "ann", "another history").unwrap();
    let printed = starts_in_vain(world.node(leader));
    assert!(printed.contains("another history") && printed.contains("Keep its data directory"), "{printed}");
    // Each start ends with the same message, and the node's messages are still there.
    let printed = starts_in_vain(world.node(leader));
    assert!(printed.contains("another history"), "{printed}");
    assert_eq!(stored_texts(world.node(leader), &world.chat), world.sent);
}

#[test]
fn a_single_server_goes_on_from_a_moved_directory_and_says_that_nobody_could_be_asked() {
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
fn a_follower_that_differs_from_the_only_other_replica_stops() {
    let cluster = Cluster::start(2);
    cluster.settle();
    let follower = cluster.follower();
    cluster.nodes[follower].kill();
    let db = Connection::open(cluster.nodes[follower].dir.join("state.db")).unwrap();
    db.execute("UPDATE progress SET state_hash = ?1", params![[7_u8; 32]]).unwrap();
    drop(db);
    let _ = cluster.nodes[follower].spawn(None);
    let ended = wait_for("one to end", || (0..2).find(|&place| !cluster.nodes[place].is_running()));
    let other = 1 - ended;
    let printed = cluster.nodes[ended].printed();
    assert!(printed.contains("differs from that of the leader"), "{printed}");
    let name = cluster.nodes[ended].name.clone();
    wait_until("the other to show it", || {
        trouble(&cluster.nodes[other], &name).is_some_and(|trouble| trouble.contains("its state differs"))
    });
}

/// Checksum of a value in `log.db`.
fn crc32(bytes: &[u8]) -> u32 {
    !bytes.iter().fold(!0_u32, |crc, &byte| {
        (0..8).fold(crc ^ u32::from(byte), |crc, _| if crc & 1 == 1 { crc >> 1 ^ 0xedb8_8320 } else { crc >> 1 })
    })
}

#[test]
fn an_old_outcome_never_answers_a_new_write() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    Client::connect(node.address(), Codec::Json).unwrap().signup("ann").unwrap();
    node.kill();
    // This is the epoch of the node's writes before its first start.
    let db = Connection::open(node.dir.join("log.db")).unwrap();
    let bytes = [1, 0];
    let crc = crc32(&[b"epoch".as_slice(), &bytes].concat());
    db.execute("UPDATE value SET crc = ?1, bytes = ?2 WHERE key = 'epoch'", params![crc, bytes]).unwrap();
    drop(db);
    node.start(None);
    let mut client = Client::connect(node.address(), Codec::Json).unwrap();
    for name in ["zoe", "yan", "xia"] {
        client.signup(name).unwrap();
        client.login(name).unwrap();
    }
}

#[test]
fn a_leader_stamps_no_rules_that_a_voter_does_not_know() {
    let mut cluster = Cluster::start_prepared(3, |node| node.env.push(("SAMIRA_TEST_RULE_LEVEL".into(), "3".into())));
    let old = cluster.follower();
    for place in (0..3).filter(|&place| place != old) {
        cluster.nodes[place].stop();
        cluster.nodes[place].env.clear();
        cluster.nodes[place].start(None);
        cluster.wait_voters(3);
    }
    if cluster.leader() == old {
        cluster.nodes[old].stop();
        let _ = cluster.leader();
        cluster.nodes[old].start(None);
        cluster.wait_voters(3);
    }
    let leader = cluster.leader();
    assert_ne!(leader, old);
    let mut client = Client::connect(cluster.nodes[leader].address(), Codec::Json).unwrap();
    client.signup("ann").unwrap();
    cluster.settle();
    let level = |place: usize| cluster.nodes[place].admin("status").ok()?["rule_level"].as_u64();
    assert_eq!(level(leader), Some(3));
    assert!(cluster.nodes[old].is_running());
    // After the upgrade of the last node, all know the newer rules.
    cluster.nodes[old].stop();
    let newest = cluster.nodes[old].env.pop();
    assert!(newest.is_some());
    cluster.nodes[old].start(None);
    let level = |place: usize| cluster.nodes[place].admin("status").ok()?["rule_level"].as_u64();
    wait_until("the newer rules to be in force", || level(leader) == Some(u64::from(RULE_LEVEL)));
    client.signup("bob").unwrap();
    cluster.settle();
}

fn texts(conversation: &Conversation) -> Vec<String> {
    conversation.messages.values().map(|message| message.text.0.clone()).collect()
}

/// Both histories follow one snapshot and begin with an election for the same term. The device then returns to the
/// first one, as when it moves between two forks.
#[test]
fn client_notices_a_rollback_of_all_servers_and_keeps_what_it_has_shown() {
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
        cluster.nodes.iter().zip(copies).for_each(|(node, copy)| set_back(node, copy.path()));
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
        let shown = (ann.model.direct("bob").map(texts).unwrap(), ann.model.kept().map(texts).collect::<Vec<_>>());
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
