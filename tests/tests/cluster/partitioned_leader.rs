//! A partitioned leader that returns after the others have purged the entries it missed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use harness::cluster::Cluster;
use harness::history::{purge_log, short_log};
use harness::legacy_client::{Call, Client};
use harness::machines::at;
use harness::netns::{Lan, Machine};
use harness::oracle::Ledger;
use harness::wait_until;
use wire::codec::Codec;

/// Starts three nodes on the first three machines.
fn cluster_on(lan: &Lan) -> Cluster {
    let mut machines = lan.machines.iter();
    Cluster::start_prepared(3, |node| {
        let machine = machines.next().expect("as many machines as nodes");
        node.set_address(at(machine));
        node.machine = Some(machine.clone());
        node.env.push(("SAMIRA_PLAINTEXT".into(), "any".into()));
        node.env.push(short_log("64,64"));
    })
}

fn connect(from: &Machine, to: &Machine) -> Call<Client> {
    from.run(|| Client::logged_in(at(to), Codec::Json, "ann"))
}

#[test]
#[ignore = "namespaces"]
fn leader_that_caught_up_by_snapshot_accepts_writes_when_reelected() {
    let Some(lan) = Lan::for_test(4) else { return };
    let cluster = cluster_on(&lan);
    let old = cluster.leader();
    let (inside, outside) = (&lan.machines[old], &lan.machines[3]);
    inside.run(|| Client::connect(at(inside), Codec::Json)).unwrap().signup("ann").unwrap();
    let ledger = Ledger::default();
    let mut talker = connect(inside, inside).unwrap();
    let chat = talker.start_chat("ann", "ann").unwrap();

    let cut = AtomicBool::new(false);
    thread::scope(|scope| {
        for index in 0..2 {
            let (mut client, chat, ledger, cut) = (connect(inside, inside).unwrap(), &chat, &ledger, &cut);
            scope.spawn(move || {
                for number in 0.. {
                    let text = format!("inside {index} {number}");
                    let sent = ledger.record(&text, || client.send(chat, "ann", &text));
                    if cut.load(Ordering::Relaxed) && sent.is_err() {
                        break;
                    }
                }
            });
        }
        wait_until("load on the leader", || ledger.count(harness::oracle::WriteOutcome::Stored) >= 20);
        // The writes under way now are only in the old leader's log.
        lan.cut_off(&[old]);
        cut.store(true, Ordering::Relaxed);
    });
    cluster.wait_new_leader(old);
    let others: Vec<usize> = (0..3).filter(|&i| i != old).collect();

    let mut client = connect(outside, &lan.machines[others[0]]).unwrap();
    ledger.record("missed", || client.send(&chat, "ann", "missed")).unwrap();
    purge_log(&[&cluster.nodes[others[0]], &cluster.nodes[others[1]]], &mut client, "ann");
    lan.reconnect(&[old]);
    wait_until("the old leader to follow", || cluster.nodes[old].status().is_some_and(|it| it.role == "follower"));
    cluster.settle();
    let sent = others.iter().any(|&i| cluster.nodes[i].printed().contains("sending a snapshot"));
    assert!(sent, "it caught up from the log");

    // Only the old leader and the present one have the newest entry. So after the present leader dies, only the old
    // one can be elected.
    let interim = others.iter().copied().find(|&i| cluster.nodes[i].leads());
    let interim = interim.expect("one of the others leads");
    let third = (0..3).find(|&i| i != old && i != interim).expect("three nodes");
    cluster.nodes[third].stop();
    let mut client = connect(outside, &lan.machines[interim]).unwrap();
    ledger.record("the newest", || client.send(&chat, "ann", "the newest")).unwrap();
    cluster.nodes[interim].kill();
    cluster.nodes[third].start(None);
    wait_until("the old leader to lead again", || cluster.nodes[old].leads());

    let mut client = connect(outside, &lan.machines[old]).unwrap();
    ledger.record("again", || client.send(&chat, "ann", "again")).expect("it leads and takes writes");
    let mut client = connect(outside, &lan.machines[third]).unwrap();
    ledger.record("forwarded", || client.send(&chat, "ann", "forwarded")).expect("and those of the others");
    cluster.restart(&[interim]);
    cluster.finish();
    ledger.check(&cluster.nodes);
}
