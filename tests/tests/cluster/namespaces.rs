//! Nodes in separate network namespaces: joining with the printed commands, advertised addresses, and partitions.

use std::net::SocketAddr;

use tests::cluster::Cluster;
use tests::legacy_client::{Call, CallError, Client};
use tests::machines::{PORT, addresses, at, cluster_on, on, printed_join_args};
use tests::netns::{Lan, Machine};
use tests::oracle::{Ledger, WriteOutcome};
use tests::wait_until;
use wire::codec::Codec;

fn connect(from: &Machine, to: &Machine, codec: Codec, name: &str) -> Call<Client> {
    from.run(|| Client::logged_in(at(to), codec, name))
}

#[test]
fn three_machines_join_with_the_printed_commands_and_serve_a_fourth() {
    let Some(lan) = Lan::for_test(4) else { return };
    // This address leads nowhere, and comes first in any order.
    for machine in &lan.machines[..3] {
        machine.add_address("10.5.0.1/24", "docker0");
    }
    let cluster = cluster_on(&lan, 3);
    let expected: Vec<String> = lan.machines[..3].iter().map(|machine| at(machine).to_string()).collect();
    for node in &cluster.nodes {
        assert_eq!(addresses(node), expected);
    }
    for (node, address) in cluster.nodes.iter().zip(&expected) {
        let printed = node.printed();
        for line in [format!("reached at    {address}"), format!("samira://{address}#")] {
            assert!(printed.contains(&line), "{} does not print `{line}`", node.name);
        }
    }
    let client = &lan.machines[3];
    let mut first = client.run(|| Client::signed_up(at(&lan.machines[0]), Codec::Json, "ann")).unwrap();
    let chat = first.start_chat("ann", "ann").unwrap();
    for (i, machine) in lan.machines[..3].iter().enumerate() {
        let mut here = connect(client, machine, Codec::LEGACY[i % 2], "ann").unwrap();
        here.send(&chat, "ann", &format!("by way of {}", i + 1)).unwrap();
    }
    assert_eq!(first.messages(&chat, "ann").unwrap().len(), 3);
    cluster.finish();
}

#[test]
fn remote_plaintext_clients_are_refused_with_a_remedy() {
    let Some(lan) = Lan::for_test(2) else { return };
    let mut cluster = Cluster::empty();
    cluster.start_node(on(&cluster, &lan.machines[0], "n1", &[]), None);
    for codec in Codec::LEGACY {
        match lan.machines[1].run(|| Client::connect(at(&lan.machines[0]), codec)) {
            Err(CallError::Refused(text)) => {
                assert!(text.contains("start the node with --plaintext any"), "{text}")
            }
            other => panic!("{codec:?}: {:?}", other.map(|_| "let in")),
        }
        let local = SocketAddr::from(([127, 0, 0, 1], PORT));
        lan.machines[0].run(|| Client::connect(local, codec)).unwrap();
    }
    cluster.stop();
}

#[test]
fn advertised_addresses_are_the_ones_others_use() {
    let Some(lan) = Lan::for_test(3) else { return };
    lan.machines[0].add_address("10.77.0.101/24", "eth0");
    lan.machines[2].add_address("10.77.0.103/24", "eth0");
    let mut cluster = Cluster::empty();
    cluster.start_node(on(&cluster, &lan.machines[0], "n1", &["--advertise", "10.77.0.101:5555"]), None);
    let line = printed_join_args(&cluster.nodes[0]);
    assert!(line.contains(&"10.77.0.101:5555".to_owned()), "{line:?}");

    // Without the option the node advertises the address it joins from. Its port is not the default one.
    let mut words: Vec<&str> = line.iter().map(String::as_str).collect();
    words.extend(["--listen", "0.0.0.0:6000"]);
    cluster.start_node(on(&cluster, &lan.machines[1], "n2", &words), None);
    let line = printed_join_args(&cluster.nodes[1]);
    assert!(line.contains(&"10.77.0.2:6000".to_owned()), "{line:?}");

    let mut words: Vec<&str> = line.iter().map(String::as_str).collect();
    words.extend(["--advertise", "10.77.0.103:5555"]);
    cluster.start_node(on(&cluster, &lan.machines[2], "n3", &words), None);
    cluster.wait_voters(3);
    let expected = ["10.77.0.101:5555", "10.77.0.2:6000", "10.77.0.103:5555"];
    for node in &cluster.nodes {
        assert_eq!(addresses(node), expected);
    }
    // All nodes are connected to each other at these addresses.
    wait_until("all links", || {
        cluster.nodes.iter().all(|node| node.members().iter().all(|member| member["connected"] == true))
    });
    // The address is remembered over a restart without the option.
    cluster.nodes[2].stop();
    cluster.nodes[2].typed = Some(Vec::new());
    cluster.restart(&[2]);
    assert_eq!(addresses(&cluster.nodes[0]), expected);
    cluster.stop();
}

/// A client that sends messages and records their outcomes.
struct Sender<'l> {
    client: Client,
    chat: String,
    ledger: &'l Ledger,
    sent: usize,
    label: &'static str,
}

impl<'l> Sender<'l> {
    fn new(mut client: Client, ledger: &'l Ledger, label: &'static str) -> Self {
        let chat = client.start_chat("ann", "ann").expect("a serving cluster");
        Sender { client, chat, ledger, sent: 0, label }
    }

    fn send(&mut self) -> Call<()> {
        self.sent += 1;
        let text = format!("{} {}", self.label, self.sent);
        self.ledger.record(&text, || self.client.send(&self.chat, "ann", &text))
    }
}

#[test]
fn partitioned_leader_refuses_writes_while_the_majority_continues() {
    let Some(lan) = Lan::for_test(4) else { return };
    let cluster = cluster_on(&lan, 3);
    let old = cluster.leader();
    let (inside, outside) = (&lan.machines[old], &lan.machines[3]);
    let ledger = Ledger::default();
    inside.run(|| Client::connect(at(inside), Codec::Json)).unwrap().signup("ann").unwrap();
    let mut minority = Sender::new(connect(inside, inside, Codec::Json, "ann").unwrap(), &ledger, "alone");
    minority.send().unwrap();

    lan.cut_off(&[old]);
    // The outcome of the first message is unknown, so it must not be acknowledged.
    minority.send().unwrap_err();
    let others = || cluster.nodes.iter().enumerate().filter(move |(i, _)| *i != old);
    cluster.wait_new_leader(old);
    for (i, _) in others() {
        let client = connect(outside, &lan.machines[i], Codec::Samira1, "ann").unwrap();
        let label = ["by 1", "by 2", "by 3"][i];
        let mut majority = Sender::new(client, &ledger, label);
        (0..10).for_each(|_| majority.send().unwrap());
    }

    // Once the leader knows that it is alone, it refuses writes at once. A refused message is certainly not stored.
    wait_until("the cut off leader to miss the others", || {
        cluster.nodes[old].members().iter().filter(|member| member["connected"] == true).count() == 1
    });
    match minority.send() {
        Err(CallError::Refused(text)) => {
            assert!(text.contains("1 of 3") && !text.contains("may or may not"), "{text}");
        }
        other => panic!("{other:?}"),
    }
    // The conversations it shows may be old, and are marked as such.
    let chats = minority.client.chats_reply("ann").unwrap();
    assert!(chats.success && chats.stale);

    let (_, one) = others().next().unwrap();
    let term = one.status().unwrap().term;
    lan.reconnect(&[old]);
    wait_until("the old leader to follow", || {
        cluster.nodes[old].status().is_some_and(|status| status.role == "follower" && status.leader.is_some())
    });
    wait_until("writes by way of the old leader", || minority.send().is_ok());
    assert_eq!(one.status().unwrap().term, term, "the returning leader disturbed the others");
    cluster.wait_voters(3);
    cluster.finish();
    assert!(ledger.count(WriteOutcome::Stored) >= 22);
    ledger.check(&cluster.nodes);
}

#[test]
fn partitioned_follower_returns_without_an_election() {
    let Some(lan) = Lan::for_test(4) else { return };
    let cluster = cluster_on(&lan, 3);
    let away = cluster.follower();
    let before = cluster.nodes[away].status().unwrap().term;
    let leader = cluster.nodes[cluster.leader()].name.clone();
    lan.cut_off(&[away]);
    wait_until("it to say what it misses", || {
        cluster.nodes[away].admin("status").is_ok_and(|status| {
            let members = status["members"].as_array().unwrap();
            members.iter().filter(|member| member["connected"] == true).count() == 1
        })
    });
    // The node waits for a majority before it refuses. That takes longer than many elections.
    let machine = &lan.machines[away];
    let mut client = machine.run(|| Client::connect(at(machine), Codec::Json)).unwrap();
    client.signup("ann").unwrap_err();
    assert_eq!(cluster.nodes[away].status().unwrap().term, before, "it stood for elections it could not win");

    lan.reconnect(&[away]);
    wait_until("its writes to be taken", || client.signup("ann").is_ok());
    cluster.wait_voters(3);
    cluster.settle();
    for node in &cluster.nodes {
        let status = node.status().unwrap();
        assert_eq!((status.term, status.leader.as_ref()), (before, Some(&leader)), "{}", node.name);
    }
    cluster.stop();
}
