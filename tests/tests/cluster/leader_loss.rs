//! Leaders that die or hang while clients send. Every acknowledged message must be kept.

use std::time::Duration;

use harness::cluster::Cluster;
use harness::legacy_client::{Client, Messages};
use harness::load::Load;
use harness::{now, wait_until};
use wire::codec::Codec;
use wire::legacy::Request;

/// Longest permitted time without an acknowledgement. The aim is less than one second, but a busy machine with an
/// unoptimised build needs more.
const INTERRUPTION_MAX: Duration = Duration::from_secs(8);

/// Number of times that the leader is killed, unless `SAMIRA_KILLS` is set.
const KILLS: usize = 3;

/// Time for which a leader hangs. It covers many election timeouts, and exceeds the idle timeout of a link between
/// nodes.
const FREEZE: Duration = Duration::from_secs(5);

fn report(what: &str, gaps: &mut [Duration]) {
    gaps.sort();
    eprintln!("{what}: interruption of writes {gaps:?}, median {:?}", gaps[gaps.len() / 2]);
    assert!(gaps.iter().all(|&gap| gap < INTERRUPTION_MAX), "too long");
}

#[test]
fn leader_crash_loses_duplicates_and_reorders_nothing() {
    let kills = std::env::var("SAMIRA_KILLS").ok().and_then(|kills| kills.parse().ok()).unwrap_or(KILLS);
    let cluster = Cluster::start(3);
    let load = Load::start(&cluster, 6);
    let mut gaps = Vec::new();
    for _ in 0..kills {
        load.wait_for_more(50);
        let leader = cluster.leader();
        let killed = now();
        cluster.nodes[leader].kill();
        load.wait_for_more(50);
        gaps.push(load.ledger.interruption(killed));
        cluster.restart(&[leader]);
    }
    load.end(&cluster);
    report("kill -9 of the leader", &mut gaps);
}

#[test]
fn stalled_leader_is_replaced_and_serves_no_unmarked_stale_reads() {
    let cluster = Cluster::start(3);
    let mut load = Load::start(&cluster, 6);
    load.wait_for_more(100);
    let (old, other) = (cluster.leader(), cluster.follower());
    let (mut at_other, chat) =
        Client::with_conversation(cluster.nodes[other].address(), Codec::Json, ["ann", "bob"]).unwrap();
    at_other.send(&chat, "ann", "before").unwrap();
    // One connection in each codec goes to the leader. Their next requests wait in its sockets while it hangs.
    let mut waiting = Codec::LEGACY.map(|codec| Client::logged_in(cluster.nodes[old].address(), codec, "bob").unwrap());

    let frozen = now();
    let term = cluster.nodes[old].status().unwrap().term;
    cluster.nodes[old].freeze();
    wait_until("the others to elect a leader", || {
        let mut others = cluster.nodes.iter().enumerate().filter(|(i, _)| *i != old);
        others.any(|(_, node)| node.status().is_some_and(|status| status.role == "leader" && status.term > term))
    });
    load.wait_for_more(100);
    let mut gaps = [load.ledger.interruption(frozen)];
    at_other.send(&chat, "ann", "while it hangs").unwrap();
    for client in &mut waiting {
        let ask = client.encode(&Request::GetMessages { chat_id: (&*chat).into(), current_user: "bob".into() });
        client.send_bytes(&ask).unwrap();
    }
    wait_until("the freeze to last", || now() - frozen >= FREEZE);
    load.wait_for_more(100);

    cluster.nodes[old].thaw();
    for client in &mut waiting {
        let reply: Messages = client.receive().unwrap();
        let texts: Vec<_> = reply.messages.iter().map(|message| message.content.as_str()).collect();
        assert!(
            reply.stale || texts == ["before", "while it hangs"],
            "it answered from its old term and said nothing: {texts:?}"
        );
    }
    // The new leader accepts a write that comes through the old one.
    let text = "after it woke";
    load.ledger.record(text, || waiting[0].send(&chat, "bob", text)).unwrap();
    cluster.wait_voters(3);
    load.wait_for_more(100);
    load.stop();
    cluster.settle();
    assert!(cluster.nodes[old].status().unwrap().term > term);
    cluster.stop();
    load.ledger.check(&cluster.nodes);
    report("a frozen leader", &mut gaps);
}
