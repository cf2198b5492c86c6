//! Full disks: a client floods three servers that have small disks.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::ScopedJoinHandle;

use harness::cluster::{Cluster, Node};
use harness::faults::disk::{SmallDisk, on_small_disks};
use harness::history::delete_first;
use harness::legacy_client::{Call, CallError, Client};
use harness::{v2_client, wait_until};
use wire::codec::Codec;
use wire::legacy::text;

const DISK_MIB: u32 = 192;

/// Space that must stay free, as an operator writes it and in bytes.
const RESERVE: &str = "96M";
const RESERVE_BYTES: u64 = 96 << 20;

/// Number of connections that write without end.
const FLOODERS: usize = 8;

/// Whether the status of a node warns of any nearly full disk.
fn warned(node: &Node) -> bool {
    node.warnings().contains("nearly full")
}

/// Sends long messages until the disk counts as full or `stop` is set, and returns the number of accepted ones.
fn flood(address: SocketAddr, stop: &AtomicBool) -> Call<u64> {
    let mut client = Client::logged_in(address, Codec::Samira1, "flooder")?;
    let chat = client.start_chat("flooder", "flooder")?;
    let text = "x".repeat(60_000);
    let mut taken = 0;
    while !stop.load(Ordering::Relaxed) {
        match client.send(&chat, "flooder", &text) {
            Ok(()) => taken += 1,
            Err(CallError::Refused(why)) if why == text::DISK_FULL => break,
            Err(error) => return Err(error),
        }
    }
    Ok(taken)
}

#[test]
#[ignore = "namespaces"]
fn client_filling_the_disks_stops_no_node_and_only_blocks_sends() {
    on_small_disks(|| {
        let disks: Vec<_> = (0..3).map(|_| SmallDisk::of_mib(DISK_MIB)).collect();
        let mut places = disks.iter();
        let cluster = Cluster::start_prepared(3, |node| {
            places.next().unwrap().put_under(node);
            node.args.extend(["--disk-reserve".into(), RESERVE.into()]);
        });
        let addresses = cluster.addresses();
        let mut first = Client::connect(addresses[0], Codec::Json).unwrap();
        for name in ["flooder", "ann", "bob"] {
            first.signup(name).unwrap();
        }
        let mut ann = Client::logged_in(addresses[0], Codec::Json, "ann").unwrap();
        let mut bob = Client::logged_in(addresses[1], Codec::Json, "bob").unwrap();
        let chat = ann.start_chat("ann", "bob").unwrap();
        ann.send(&chat, "ann", "hello").unwrap();

        let stop = &AtomicBool::new(false);
        let flood_all = || -> u64 {
            std::thread::scope(|scope| {
                let all: Vec<_> =
                    addresses.iter().cycle().take(FLOODERS).map(|&at| scope.spawn(move || flood(at, stop))).collect();
                // A flooder that waits for a new leader can miss the short time of refusals. It must not go on to fill
                // the space of the purged log with messages, because only a deletion frees that again.
                let has_purged = |node: &Node| node.printed().contains("has free space again");
                wait_until("the flood to fill a disk", || {
                    all.iter().any(ScopedJoinHandle::is_finished) || cluster.nodes.iter().any(has_purged)
                });
                stop.store(true, Ordering::Relaxed);
                all.into_iter().map(|flood| flood.join().unwrap().unwrap()).sum()
            })
        };
        let taken = flood_all();
        assert!(taken > 100, "{taken} messages fill no disk");
        assert!(cluster.nodes.iter().all(Node::is_running));
        assert!(cluster.nodes.iter().any(|node| node.printed().contains("is nearly full")));
        // The servers delete old log entries that they keep for slow followers. These fill half of the space.
        wait_until("sending to go on by itself", || ann.send(&chat, "ann", "hello").is_ok());

        // Another program fills the disks of a majority.
        wait_until("every disk to have space", || !cluster.nodes.iter().any(warned));
        let fill = |free| disks[1..].iter().map(move |disk| disk.fill_up_to(free));
        let mut ballast: Vec<_> = fill(RESERVE_BYTES / 10 * 9).collect();
        let is_refused = |ann: &mut Client| matches!(ann.send(&chat, "ann", "hello"), Err(CallError::Refused(why)) if why == text::DISK_FULL);
        wait_until("another server to refuse messages", || is_refused(&mut ann));
        assert!(cluster.nodes.iter().all(warned));
        // A server that noticed its low disk before the other one was paused for that time.
        cluster.settle();
        // Every server still allows reads, receipts, deletions, logins and settings.
        assert_eq!(bob.messages(&chat, "bob").unwrap()[0].content, "hello");
        assert_eq!(ann.messages(&chat, "ann").unwrap()[0].read, 1);
        ann.delete_messages(&chat, "ann", &[0]).unwrap();
        assert_ne!(bob.messages(&chat, "bob").unwrap()[0].content, "hello");
        for &address in &addresses {
            let mut again = Client::logged_in(address, Codec::Json, "bob").unwrap();
            again.set_limit("bob", "7").unwrap();
        }
        // The database keeps the space of deleted texts for later ones.
        let mut flooder = v2_client::Client::connect(addresses[0], Codec::Samira2).unwrap();
        flooder.log_in("flooder").unwrap();
        let conversation = flooder.open("flooder").unwrap();
        delete_first(&mut flooder, conversation, taken);
        wait_until("sending to resume in the space of deleted texts", || ann.send(&chat, "ann", "again").is_ok());

        // This leaves too little free space even for the logs.
        ballast.extend(fill(RESERVE_BYTES / 3));
        wait_until("another server to refuse messages again", || is_refused(&mut ann));
        drop(ballast);
        wait_until("sending to go on", || ann.send(&chat, "ann", "again").is_ok());
        wait_until("the warnings to end", || !cluster.nodes.iter().any(warned));
        cluster.finish();
    });
}

#[test]
fn a_follower_with_a_low_disk_stops_no_writes_and_catches_up_later() {
    let mut cluster = Cluster::start(3);
    let (leader, low) = (cluster.leader(), cluster.follower());
    let (mut ann, chat) = Client::with_notes(cluster.nodes[leader].address(), Codec::Json, "ann").unwrap();
    cluster.settle();
    let restart_with_reserve = |node: &mut Node, reserve: &str| {
        node.kill();
        node.env = vec![("SAMIRA_DISK_RESERVE".into(), reserve.into())];
        node.start(None);
    };
    restart_with_reserve(&mut cluster.nodes[low], "1000000G");
    wait_until("all servers to warn", || cluster.nodes.iter().all(warned));
    let last_log = |index: usize| cluster.nodes[index].status().unwrap().last_log;
    let before = last_log(low);
    (0..20).for_each(|_| ann.send(&chat, "ann", "hello").unwrap());
    assert_eq!(last_log(low), before);
    cluster.nodes[low].wait_printed("takes no new entries");

    // Without the third server no majority has space. The low one catches up, so that everything else still works.
    let third = 3 - leader - low;
    cluster.nodes[third].kill();
    wait_until(
        "messages to be refused",
        || matches!(ann.send(&chat, "ann", "hello"), Err(CallError::Refused(why)) if why == text::DISK_FULL),
    );
    ann.messages(&chat, "ann").unwrap();
    ann.delete_messages(&chat, "ann", &[0]).unwrap();

    restart_with_reserve(&mut cluster.nodes[low], "1M");
    wait_until("sending to go on", || ann.send(&chat, "ann", "again").is_ok());
    cluster.nodes[third].start(None);
    cluster.finish();
}
