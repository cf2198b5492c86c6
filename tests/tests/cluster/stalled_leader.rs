//! A leader that stalls while a follower requests a snapshot. When it resumes, it must follow the new leader and not
//! exit.

use std::thread;
use std::time::Duration;

use harness::cluster::Cluster;
use harness::history::short_log;
use harness::load::Load;
use harness::{now, wait_until};

/// Entries between two checkpoints, and entries kept. They are so few that a follower needs a snapshot within a second.
const LOG_ENTRIES: &str = "32,64";

/// Number of attempts. With the original fault, the leader exited in the first one.
const ROUNDS: u32 = 3;

/// Length of a stall. It exceeds the election timeout, so another node is elected.
const STALL: Duration = Duration::from_millis(1200);

/// Number of messages that the follower misses, more than the log keeps.
const MISSED: usize = 100;

#[test]
fn leader_stalled_during_a_snapshot_request_follows_its_successor() {
    let cluster = Cluster::start_prepared(3, |node| node.env.push(short_log(LOG_ENTRIES)));
    let load = Load::start(&cluster, 24);
    for round in 0..ROUNDS {
        load.wait_for_more(50);
        let old = cluster.leader();
        let follower = &cluster.nodes[cluster.follower()];
        follower.freeze();
        let since = now();
        load.wait_for_more(MISSED);
        wait_until("the follower to be behind", || since.elapsed() > STALL);
        follower.thaw();
        // The follower asks within a few milliseconds, so each round freezes the leader at another moment.
        thread::park_timeout(Duration::from_millis(u64::from(round) * 10));
        let leader = &cluster.nodes[old];
        leader.freeze();
        let since = now();
        cluster.wait_new_leader(old);
        wait_until("the leader to be behind", || since.elapsed() > STALL);
        leader.thaw();
        cluster.wait_voters(3);
        assert!(leader.status().is_some(), "round {round}: {}", leader.printed());
    }
    load.end(&cluster);
}
