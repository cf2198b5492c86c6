//! Nodes in separate network namespaces: joining with the printed commands, and advertised addresses.

use harness::cluster::Cluster;
use harness::legacy_client::Client;
use harness::machines::{addresses, at, cluster_on, on, printed_join_args};
use harness::netns::Lan;
use harness::wait_until;
use wire::codec::Codec;

#[test]
#[ignore = "namespaces"]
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
        let mut here = client.run(|| Client::logged_in(at(machine), Codec::LEGACY[i % 2], "ann")).unwrap();
        here.send(&chat, "ann", &format!("by way of {}", i + 1)).unwrap();
    }
    assert_eq!(first.messages(&chat, "ann").unwrap().len(), 3);
    cluster.finish();
}

#[test]
#[ignore = "namespaces"]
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
