//! Restarts of members and of a whole cluster, and the behaviour of a minority.

use std::os::unix::fs::MetadataExt;
use std::time::Duration;

use harness::cluster::Cluster;
use harness::legacy_client::{CallError, Client};
use harness::{now, wait_until};
use wire::codec::Codec;

#[test]
fn a_server_keeps_the_locks_on_its_databases() {
    // Without them another program that looks at a database deletes its write-ahead log when it closes the file. A
    // server whose disk is nearly full measures it every 100 ms, and also looks into its database.
    let cluster = Cluster::start_with_args(1, &["--disk-reserve", "1000000G"]);
    let node = &cluster.nodes[0];
    let inode = |name: &str| format!(":{} ", std::fs::metadata(node.dir.join(name)).unwrap().ino());
    let (state, log, process) = (inode("state.db"), inode("log.db"), format!(" {} ", node.pid()));
    let began = now();
    while began.elapsed() < Duration::from_secs(1) {
        // A line may be missing from this list while other locks come and go.
        wait_until("both locks", || {
            let locks = std::fs::read_to_string("/proc/locks").unwrap();
            let held = |database| locks.lines().any(|lock| lock.contains(&process) && lock.contains(database));
            held(&state) && held(&log)
        });
    }
    cluster.stop();
}

#[test]
fn member_restarts_with_or_without_join_arguments() {
    let mut cluster = Cluster::start(1);
    let join = cluster.nodes[0].invite();
    cluster.join("n2", &join);
    cluster.wait_voters(2);
    let id = cluster.nodes[1].id();
    for again in [Some(&join), None, Some(&join)] {
        cluster.nodes[1].stop();
        // The first start has used up the code, but a member does not need one.
        cluster.nodes[1].start(again);
        cluster.wait_voters(2);
        assert_eq!(cluster.nodes[1].id(), id);
    }
    cluster.stop();
}

#[test]
fn minority_serves_stale_reads_refuses_writes_and_lists_missing_nodes() {
    let cluster = Cluster::start(3);
    let (mut client, chat) =
        Client::with_conversation(cluster.nodes[0].address(), Codec::Json, ["ann", "bob"]).unwrap();
    client.send(&chat, "ann", "before").unwrap();
    cluster.finish();

    let alone = &cluster.nodes[1];
    alone.start(None);
    wait_until("it to say what it waits for", || {
        let printed = alone.printed();
        let mut waiting = printed.lines().filter(|line| line.starts_with("waiting: 1 of 3 servers can be reached, 2"));
        waiting.any(|line| line.contains("n1 (127.0.0.1:") && line.contains("n3 (127.0.0.1:"))
    });
    let mut client = Client::logged_in(alone.address(), Codec::Json, "bob").unwrap();
    let reply = client.chats_reply("bob").unwrap();
    assert!(reply.stale && reply.success);
    assert_eq!(reply.chats[0].unread_count, 1);
    assert_eq!(client.messages(&chat, "bob").unwrap().len(), 1);
    assert_eq!(client.chats("bob").unwrap()[0].unread_count, 1, "a stale read marks nothing");
    match client.send(&chat, "bob", "into the void") {
        Err(CallError::Refused(text)) => assert!(text.contains("stored"), "{text}"),
        other => panic!("a minority answered a write with {other:?}"),
    }
    let status = alone.status().unwrap();
    assert_ne!(status.role, "leader");
    assert_eq!(status.leader, None);

    // With a majority the same client can write again on the same connection.
    cluster.nodes[2].start(None);
    wait_until("a leader", || alone.status().is_some_and(|status| status.leader.is_some()));
    wait_until("writes to be taken again", || client.send(&chat, "bob", "hello again").is_ok());
    cluster.restart(&[0]);
    cluster.finish();
}

#[test]
fn writes_are_held_while_the_leader_changes() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let follower = cluster.follower();
    let (mut client, chat) = Client::with_notes(cluster.nodes[follower].address(), Codec::Samira1, "ann").unwrap();
    cluster.nodes[leader].kill();
    client.send(&chat, "ann", "held, then stored").unwrap();
    assert_eq!(client.messages(&chat, "ann").unwrap().len(), 1);
}
