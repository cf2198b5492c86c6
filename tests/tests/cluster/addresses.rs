//! Address changes, host names with several addresses, and dual-stack nodes.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};

use harness::cluster::{Cluster, Node, program, run_to_end};
use harness::legacy_client::Client;
use harness::machines::{PORT, addresses, at, cluster_on, on, open, printed_join_args};
use harness::netns::Lan;
use harness::{wait_for, wait_until};
use wire::codec::Codec;

/// Second address of the machine with this index.
fn elsewhere(index: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, 101 + u8::try_from(index).unwrap())
}

/// Address and port of the node there, after its machine has moved.
fn moved(index: usize) -> String {
    SocketAddr::from((elsewhere(index), PORT)).to_string()
}

/// Gives a stopped node's machine another address, and sets the arguments for the node's next start.
fn start_elsewhere(lan: &Lan, cluster: &mut Cluster, index: usize, typed: &[&str]) {
    let machine = &lan.machines[index];
    machine.renumber(machine.ip(), elsewhere(index));
    cluster.nodes[index].typed = Some(typed.iter().map(|&word| word.to_owned()).collect());
}

/// Waits until every node lists the members with these addresses, and is connected to all of them.
fn wait_listed(cluster: &Cluster, expected: &[String]) {
    wait_until(&format!("all nodes to list {expected:?} and to reach everybody"), || {
        cluster.nodes.iter().all(|node| addresses(node) == expected && reaches_all(node))
    });
}

fn reaches_all(node: &Node) -> bool {
    node.members().iter().all(|member| member["connected"] == true)
}

/// Creates an account through a node, with a client on the same machine.
fn writes(lan: &Lan, cluster: &Cluster, index: usize, name: &str) {
    let local = SocketAddr::from(([127, 0, 0, 1], PORT));
    lan.machines[index].run(|| {
        let mut client = Client::connect(local, Codec::Json).unwrap();
        wait_until(&format!("a write by way of {}", cluster.nodes[index].name), || client.signup(name).is_ok());
    });
}

/// Number of TCP connects attempted in the network namespace of this thread.
fn connect_attempts() -> u64 {
    let snmp = fs::read_to_string("/proc/thread-self/net/snmp").unwrap();
    let mut rows = snmp.lines().filter(|line| line.starts_with("Tcp:")).map(str::split_whitespace);
    let (names, values) = (rows.next().unwrap(), rows.next().unwrap());
    names.zip(values).find(|&(name, _)| name == "ActiveOpens").unwrap().1.parse().unwrap()
}

#[test]
#[ignore = "namespaces"]
fn node_restarts_on_an_ephemeral_port_that_a_local_peer_has_dialled() {
    let Some(lan) = Lan::for_test(1) else { return };
    let machine = &lan.machines[0];
    let sysctl =
        |name: &str, value: &str| machine.run(|| fs::write(format!("/proc/sys/net/ipv4/{name}"), value)).unwrap();
    // TIME_WAIT would keep the port from being picked for a minute.
    sysctl("tcp_max_tw_buckets", "0");
    let mut cluster = cluster_on(&lan, 1);
    let join = printed_join_args(&cluster.nodes[0]);
    let args: Vec<&str> = join.iter().map(String::as_str).chain(["--listen", "0.0.0.0:5556"]).collect();
    cluster.start_node(on(&cluster, machine, "n2", &args), None);
    cluster.wait_voters(2);

    // With only this source port, the first connect after the kill reaches its own socket.
    sysctl("ip_local_port_range", &format!("{PORT} {PORT}"));
    let before = machine.run(connect_attempts);
    cluster.nodes[0].kill();
    wait_until("the peer to dial the dead node", || machine.run(connect_attempts) > before);
    sysctl("ip_local_port_range", "32768 60999");
    cluster.nodes[0].start(None);
    cluster.wait_voters(2);
}

#[test]
#[ignore = "namespaces"]
fn follower_and_leader_restart_at_new_addresses() {
    let Some(lan) = Lan::for_test(3) else { return };
    let mut cluster = cluster_on(&lan, 3);
    let (leader, follower) = (cluster.leader(), cluster.follower());
    let term = cluster.nodes[leader].status().unwrap().term;
    cluster.nodes[follower].stop();
    writes(&lan, &cluster, leader, "ann");
    start_elsewhere(&lan, &mut cluster, follower, &[]);
    cluster.nodes[follower].start(None);
    let mut expected: Vec<String> = lan.machines.iter().map(|machine| at(machine).to_string()).collect();
    expected[follower] = moved(follower);
    wait_listed(&cluster, &expected);
    writes(&lan, &cluster, follower, "bob");
    cluster.settle();
    assert_eq!(cluster.nodes[leader].status().unwrap().term, term, "the address change caused an election");

    cluster.nodes[leader].kill();
    writes(&lan, &cluster, follower, "cyd");
    start_elsewhere(&lan, &mut cluster, leader, &[]);
    cluster.nodes[leader].start(None);
    expected[leader] = moved(leader);
    wait_listed(&cluster, &expected);
    writes(&lan, &cluster, leader, "dee");
    cluster.finish();
}

#[test]
#[ignore = "namespaces"]
fn renumbered_cluster_reconnects_from_one_peer_address() {
    let Some(lan) = Lan::for_test(3) else { return };
    let mut cluster = cluster_on(&lan, 3);
    writes(&lan, &cluster, 0, "ann");
    cluster.stop();
    let first = moved(0);
    for index in 0..3 {
        let typed: &[&str] = if index == 0 { &[] } else { &["--peers", &first] };
        start_elsewhere(&lan, &mut cluster, index, typed);
    }
    // While the node is alone, it reports which nodes it waits for, and the option that would help.
    cluster.nodes[0].start(None);
    wait_until("the first node to say what it waits for", || {
        let status = cluster.nodes[0].admin("status").unwrap();
        status["waiting_for"].as_str().is_some_and(|waiting| {
            let all = ["1 of 3", "2 are needed", "10.77.0.2:5555", "10.77.0.3:5555", "--peers"];
            all.iter().all(|word| waiting.contains(word))
        })
    });
    cluster.start_together(&[1, 2]);
    let expected: Vec<String> = (0..3).map(moved).collect();
    wait_listed(&cluster, &expected);
    cluster.wait_voters(3);
    writes(&lan, &cluster, 2, "bob");
    cluster.finish();
}

#[test]
#[ignore = "namespaces"]
fn servers_and_clients_find_each_other_after_all_addresses_change() {
    let Some(lan) = Lan::for_test(4) else { return };
    let cluster = cluster_on(&lan, 3);
    let chat = |words: &[&str]| {
        let mut chat = program("chat");
        lan.machines[3].prepare(&mut chat);
        let output = run_to_end(
            chat.arg("--data-dir")
                .arg(cluster.profile("ann"))
                .args(words)
                .env("SAMIRA_PASSWORD", "correct horse battery"),
        );
        assert!(output.status.success(), "{output:?}");
    };
    chat(&["--connect", cluster.nodes[0].admin("status").unwrap()["client_link"].as_str().unwrap(), "signup", "ann"]);
    for (index, machine) in lan.machines.iter().enumerate() {
        machine.renumber(machine.ip(), elsewhere(index));
    }
    wait_listed(&cluster, &[0, 1, 2].map(moved));
    chat(&["send", "ann", "behind the new router"]);
}

#[test]
#[ignore = "namespaces"]
fn node_joins_after_the_leader_has_changed_its_address() {
    let Some(lan) = Lan::for_test(2) else { return };
    let mut cluster = cluster_on(&lan, 1);
    lan.machines[0].renumber(lan.machines[0].ip(), elsewhere(0));
    wait_listed(&cluster, &[moved(0)]);
    let words = ["--peers", &moved(0), "--join-code", &cluster.nodes[0].invite().code];
    cluster.start_node(on(&cluster, &lan.machines[1], "n2", &words), None);
    cluster.wait_voters(2);
}

#[test]
#[ignore = "namespaces"]
fn address_change_at_runtime_is_detected_and_announced() {
    let Some(lan) = Lan::for_test(3) else { return };
    let cluster = cluster_on(&lan, 3);
    let mut expected: Vec<String> = lan.machines.iter().map(|machine| at(machine).to_string()).collect();
    for index in [cluster.follower(), cluster.leader()] {
        lan.machines[index].renumber(lan.machines[index].ip(), elsewhere(index));
        expected[index] = moved(index);
        wait_listed(&cluster, &expected);
        cluster.wait_voters(3);
        writes(&lan, &cluster, index, &format!("from{index}"));
    }
    // The node's own status has the new address as well.
    let index = cluster.leader();
    let status = cluster.nodes[index].admin("status").unwrap();
    assert_eq!(status["address"].as_str(), Some(&*expected[index]), "{status}");
    cluster.settle();
    // The node remembers the address at its next start.
    cluster.stop();
    cluster.start_together(&[0, 1, 2]);
    wait_listed(&cluster, &expected);
    cluster.stop();
}

#[test]
#[ignore = "namespaces"]
fn all_addresses_of_a_name_are_tried() {
    let Some(mut lan) = Lan::for_test(2) else { return };
    for machine in &mut lan.machines {
        machine.add_ipv6();
        // The first address has no listener, and the second leads nowhere.
        let hosts = "127.0.0.1 localhost\nfd77::1 chat.lan\n10.77.0.99 chat.lan\n10.77.0.1 chat.lan\n";
        machine.set_hosts(hosts);
    }
    let mut cluster = Cluster::empty();
    // The other node gets this name instead of an address.
    cluster.start_node(
        on(&cluster, &lan.machines[0], "n1", &["--listen", "10.77.0.1:5555", "--advertise", "chat.lan:5555"]),
        None,
    );
    let line = printed_join_args(&cluster.nodes[0]);
    assert!(line.contains(&"chat.lan:5555".to_owned()), "{line:?}");
    let words: Vec<&str> = line.iter().map(String::as_str).collect();
    cluster.start_node(on(&cluster, &lan.machines[1], "n2", &words), None);
    cluster.wait_voters(2);
    wait_until("links by name", || cluster.nodes.iter().all(reaches_all));
    cluster.nodes[1].stop();
    cluster.nodes[1].typed = Some(Vec::new());
    cluster.nodes[1].start(None);
    wait_until("links by name again", || cluster.nodes.iter().all(reaches_all));
    cluster.finish();
}

#[test]
#[ignore = "namespaces"]
fn nodes_and_clients_use_the_last_working_addresses_while_dns_is_down() {
    let Some(mut lan) = Lan::for_test(4) else { return };
    let hosts = "10.77.0.1 n1.lan\n10.77.0.2 n2.lan\n10.77.0.3 n3.lan\n";
    lan.machines.iter_mut().for_each(|machine| machine.set_hosts(hosts));
    let (mut cluster, mut typed) = (Cluster::empty(), Vec::new());
    for index in 0..3 {
        let name = format!("n{}", index + 1);
        let advertise = format!("{name}.lan:5555");
        let words: Vec<&str> = typed.iter().map(String::as_str).chain(["--advertise", &advertise]).collect();
        cluster.start_node(on(&cluster, &lan.machines[index], &name, &words), None);
        typed = printed_join_args(&cluster.nodes[index]);
        cluster.nodes[index].typed = Some(vec!["--advertise".to_owned(), advertise]);
    }
    cluster.wait_voters(3);
    wait_until("links by name", || cluster.nodes.iter().all(reaches_all));
    let profile = tempfile::tempdir().unwrap();
    let chat = |lan: &Lan, words: &[&str]| {
        let mut command = program("chat");
        lan.machines[3].prepare(&mut command);
        command.env("SAMIRA_PROFILE_DIR", profile.path()).env("SAMIRA_PASSWORD", "correct horse battery").args(words);
        let output = run_to_end(&mut command);
        assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
    };
    let pin = harness::device::link(&cluster.nodes[0]).pin.unwrap();
    chat(&lan, &["--connect", &format!("samira://n1.lan:5555#{pin}"), "signup", "ann"]);
    chat(&lan, &["send", "ann", "with DNS"]);
    cluster.stop();

    lan.machines.iter_mut().for_each(|machine| machine.set_hosts(""));
    cluster.nodes.iter_mut().zip(&lan.machines).for_each(|(node, machine)| node.machine = Some(machine.clone()));
    // The only node that the client has ever used stays down.
    cluster.start_together(&[1, 2]);
    chat(&lan, &["send", "ann", "without DNS", "--timeout", "20s"]);
}

#[test]
#[ignore = "namespaces"]
fn default_listener_is_dual_stack() {
    let Some(lan) = Lan::for_test(3) else { return };
    lan.machines.iter().for_each(|machine| machine.add_ipv6());
    let mut cluster = Cluster::empty();
    cluster.start_node(open(on(&cluster, &lan.machines[0], "n1", &[])), None);
    let line = printed_join_args(&cluster.nodes[0]);
    let printed = cluster.nodes[0].printed();
    for words in ["listening on  [::]:5555", "reached at    10.77.0.1:5555", "reached at    [fd77::1]:5555"] {
        assert!(printed.contains(words), "it does not print {words:?}");
    }
    // The node serves clients over both protocols, and other nodes join over either one.
    let (v4, v6) = (at(&lan.machines[0]), SocketAddr::from((lan.machines[0].ip6(), PORT)));
    for (i, address) in [v4, v6].into_iter().enumerate() {
        lan.machines[2].run(|| {
            let mut client = wait_for("a connection", || Client::connect(address, Codec::Json).ok());
            client.signup(&format!("ann{i}")).unwrap();
        });
    }
    let code = line.last().unwrap();
    let v6 = v6.to_string();
    cluster.start_node(on(&cluster, &lan.machines[1], "n2", &["--peers", &v6, "--join-code", code]), None);
    let line = printed_join_args(&cluster.nodes[1]);
    assert!(line.contains(&"[fd77::2]:5555".to_owned()), "{line:?}");
    cluster.start_node(
        on(&cluster, &lan.machines[2], "n3", &["--peers", "10.77.0.2:5555", "--join-code", line.last().unwrap()]),
        None,
    );
    cluster.wait_voters(3);
    let expected = ["10.77.0.1:5555", "[fd77::2]:5555", "10.77.0.3:5555"];
    wait_listed(&cluster, &expected.map(str::to_owned));
    // Only connections over loopback may do without TLS, in both protocols.
    for local in [SocketAddr::from(([127, 0, 0, 1], PORT)), "[::1]:5555".parse().unwrap()] {
        lan.machines[1].run(|| Client::connect(local, Codec::Json)).unwrap();
    }
    for far in [at(&lan.machines[1]), (lan.machines[1].ip6(), PORT).into()] {
        let refusal = lan.machines[2].run(|| Client::connect(far, Codec::Json)).err();
        assert!(format!("{refusal:?}").contains("start the node with --plaintext any"), "{far}: {refusal:?}");
    }
    cluster.finish();
}

#[test]
#[ignore = "namespaces"]
fn link_local_address_can_be_dialed_but_not_advertised() {
    let Some(lan) = Lan::for_test(2) else { return };
    let mut cluster = Cluster::empty();
    cluster.start_node(on(&cluster, &lan.machines[0], "n1", &[]), None);
    let line = printed_join_args(&cluster.nodes[0]);
    let code = line.last().unwrap();
    let peer = format!("[{}%eth0]:5555", lan.machines[0].link_local());
    lan.machines[1].link_local();
    // A link-local address is useless to the other nodes, so it cannot be advertised.
    let own = format!("[{}]:5555", lan.machines[1].link_local());
    for advertise in [own.as_str(), "[fe80::1%eth0]:5555", "169.254.1.1:5555"] {
        let words = ["--peers", &peer, "--join-code", code, "--advertise", advertise];
        let output = on(&cluster, &lan.machines[1], "n2", &words).run_to_end(None);
        let printed = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(!output.status.success() && printed.contains("--advertise"), "{printed}");
        assert!(printed.contains("is link-local"), "{printed}");
    }
    // A joining node may use a link-local address for the first contact. It then advertises another address of its
    // machine.
    cluster.start_node(on(&cluster, &lan.machines[1], "n2", &["--peers", &peer, "--join-code", code]), None);
    cluster.wait_voters(2);
    wait_listed(&cluster, &["10.77.0.1:5555".to_owned(), "10.77.0.2:5555".to_owned()]);
    cluster.stop();
}
