//! Joining: replacing lost nodes, unreachable nodes, and guards against bootstrapping a second cluster by mistake.

use std::fs;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::process::Stdio;

use harness::cluster::{Cluster, Join, Node, bare_command, run_to_end};
use harness::legacy_client::Client;
use harness::netns::Lan;
use harness::wait_until;
use serde_json::{Value, json};
use wire::codec::Codec;

/// Exit code for wrong arguments or a wrong configuration.
const USAGE: i32 = 2;

/// Ids of the voters, as the node `on` lists them.
fn voters(on: &Node) -> Vec<String> {
    let voters = on.members().into_iter().filter(|member| member["voter"] == true);
    voters.map(|member| member["id"].as_str().unwrap().to_owned()).collect()
}

/// Kills a follower and takes its directory away. Returns the node and its id.
fn lose(cluster: &mut Cluster) -> (Node, String) {
    let lost = cluster.follower();
    let old = cluster.nodes[lost].id();
    cluster.nodes[lost].kill();
    let mut lost = cluster.nodes.remove(lost);
    let away = lost.dir.with_extension(&old);
    fs::rename(&lost.dir, &away).unwrap();
    lost.dir = away;
    (lost, old)
}

#[test]
fn replacing_a_lost_disk_three_times_keeps_three_voters_and_fault_tolerance() {
    let mut cluster = Cluster::start(3);
    // The new node has the same name at another address, then the same name and address, then another name at the same
    // address.
    for round in 0..3 {
        let (mut lost, old) = lose(&mut cluster);
        let mut fresh = cluster.new_node(if round == 2 { "another" } else { &lost.name });
        if round > 0 {
            fresh.set_address(lost.address());
        }
        fresh.start(Some(&cluster.nodes[0].invite()));
        let new = fresh.id();
        cluster.nodes.push(fresh);
        wait_until("the new node to replace the old voter", || {
            let voters = voters(&cluster.nodes[0]);
            voters.len() == 3 && voters.contains(&new) && !voters.contains(&old)
        });
        let printed = cluster.nodes[2].printed();
        assert!(printed.contains("permanently replaces") && printed.contains(&old), "{printed}");
        cluster.wait_voters(3);
        cluster.settle();
        // The replaced node exits if its disk is found again.
        lost.set_address(([127, 0, 0, 1], 0).into());
        let printed = lost.fails(None, 3);
        assert!(printed.contains("was removed from cluster"), "{printed}");
    }
    let list = cluster.nodes[0].admin("members").unwrap();
    assert_eq!(list["removed"].as_array().unwrap().len(), 3);
    let victim = cluster.follower();
    cluster.nodes[victim].kill();
    let leader = cluster.leader();
    Client::connect(cluster.nodes[leader].address(), Codec::Json).unwrap().signup("ann").unwrap();
    cluster.restart(&[victim]);
    cluster.finish();
}

#[test]
fn replacing_a_live_node_is_refused_without_consuming_the_code() {
    let mut cluster = Cluster::start(2);
    let join = cluster.nodes[0].invite();
    for taken in ["n1", "n2"] {
        let mut twin = cluster.new_node("twin");
        twin.args = ["--name".into(), taken.into()].into();
        twin.typed = Some(vec!["--listen".into(), "127.0.0.1:0".into()]);
        let printed = twin.refused(&join);
        assert!(printed.contains(&format!("a server called {taken}")) && printed.contains("is running"), "{printed}");
        assert!(printed.contains("--name") && printed.contains("--listen"), "{printed}");
    }
    cluster.join("n3", &join);
    cluster.wait_voters(3);
    cluster.stop();
}

/// An address without a node, with a TCP listener or without.
fn nobody(tcp: bool) -> (SocketAddr, Option<TcpListener>) {
    loop {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        // Somebody else may have the port for UDP.
        if UdpSocket::bind(address).is_ok() {
            return (address, tcp.then_some(listener));
        }
    }
}

#[test]
fn unreachable_node_is_refused_and_can_reuse_its_code() {
    let mut cluster = Cluster::start(1);
    let join = cluster.nodes[0].invite();
    let mut joiner = cluster.new_node("n2");
    for tcp in [false, true] {
        let (address, _held) = nobody(tcp);
        joiner.args = ["--advertise".into(), address.to_string()].into();
        let printed = joiner.refused(&join);
        let words = [
            format!("the cluster cannot reach this server at {address}"),
            "UDP".into(),
            "firewall".into(),
            "--advertise HOST:PORT".into(),
            "the join code is still valid".into(),
        ];
        for word in words {
            assert!(printed.contains(&word), "no {word:?} in: {printed}");
        }
        assert_eq!(cluster.nodes[0].status().unwrap().members.len(), 1, "nobody was let in");
    }
    joiner.args.clear();
    cluster.start_node(joiner, Some(&join));
    cluster.wait_voters(2);
    cluster.stop();
}

#[test]
fn address_of_another_node_is_reported_as_such() {
    let mut cluster = Cluster::empty();
    let (address, _) = nobody(false);
    let mut first = cluster.new_node("n1");
    first.set_address(address);
    first.args = ["--advertise".into(), format!("localhost:{}", address.port())].into();
    cluster.start_node(first, None);
    let join = cluster.nodes[0].invite();
    // The leader reaches itself at this address.
    let mut joiner = cluster.new_node("n2");
    joiner.args = ["--advertise".into(), address.to_string()].into();
    let printed = joiner.refused(&join);
    assert!(printed.contains(&format!("{address} leads to another server")), "{printed}");
    assert!(printed.contains("--advertise HOST:PORT") && printed.contains("still valid"), "{printed}");
    assert!(!printed.contains("error 120") && !printed.contains("protocol"), "{printed}");
    joiner.args.clear();

    let elsewhere = Cluster::start(1);
    let printed = joiner.refused(&Join { peer: elsewhere.nodes[0].address().to_string(), code: join.code.clone() });
    assert!(printed.contains("does not belong to the cluster this join code is for"), "{printed}");
    assert!(!printed.contains("unexpected"), "{printed}");

    let nowhere = format!("0.0.0.0:{}", address.port());
    let printed = joiner.fails(Some(&Join { peer: nowhere.clone(), code: join.code.clone() }), 2);
    assert!(printed.contains(&format!("--peers {nowhere:?} is not HOST:PORT")), "{printed}");

    cluster.start_node(joiner, Some(&join));
    cluster.wait_voters(2);
    let log = cluster.nodes[0].printed();
    assert!(!log.contains("cannot connect"), "all went well: {log}");
    elsewhere.stop();
    cluster.stop();
}

#[test]
fn expect_cluster_prevents_bootstrap_and_joining_another_cluster() {
    let mut cluster = Cluster::start(1);
    let own = cluster.nodes[0].admin("status").unwrap()["cluster_id"].as_str().unwrap().to_owned();
    let other = "0".repeat(own.len());
    let mut empty = cluster.new_node("empty");

    empty.args = ["--expect-cluster".into(), own.clone()].into();
    let printed = empty.fails(None, USAGE);
    for word in [&own, empty.dir.to_str().unwrap(), "--peers", "--data-dir", "--expect-cluster"] {
        assert!(printed.contains(word), "no {word:?} in: {printed}");
    }
    assert!(!empty.dir.join("node.json").exists() && !empty.dir.join("ca.key").exists());

    let join = cluster.nodes[0].invite();
    empty.args = Vec::new();
    empty.env = [("SAMIRA_EXPECT_CLUSTER".into(), other.clone().into())].into();
    let printed = empty.refused(&join);
    assert!(printed.contains(&own) && printed.contains(&other), "{printed}");

    // The code was not used up, and the right id changes nothing.
    empty.env = [("SAMIRA_EXPECT_CLUSTER".into(), own.clone().into())].into();
    cluster.start_node(empty, Some(&join));
    cluster.wait_voters(2);
    cluster.stop();

    // A node that is a member checks the id before it contacts the others.
    cluster.nodes[0].args = ["--expect-cluster".into(), other.clone()].into();
    let printed = cluster.nodes[0].fails(None, USAGE);
    assert!(printed.contains(&own) && printed.contains(&other), "{printed}");
}

#[test]
fn bootstrap_is_announced_with_the_expect_cluster_flag() {
    let mut cluster = Cluster::empty();
    let first = cluster.add_node();
    first.wait_printed("prints the line to run");
    let id = first.admin("status").unwrap()["cluster_id"].as_str().unwrap().to_owned();
    let printed = first.printed();
    assert!(printed.contains("Created a new cluster"), "{printed}");
    assert!(printed.contains(&format!("--expect-cluster {id}")), "{printed}");
    first.stop();
    first.start(None);
    wait_until("the second start-up text", || first.printed().matches("Samira server n1").count() == 2);
    assert_eq!(first.printed().matches("Created a new cluster").count(), 1, "{}", first.printed());
    // No start leaves a join code in the journal.
    wait_until("the second start-up text's end", || first.printed().matches("prints the line to run").count() == 2);
    assert!(!first.printed().contains("--join-code"), "{}", first.printed());
    first.stop();
}

#[test]
fn join_code_without_peers_is_an_error_and_does_not_bootstrap() {
    let cluster = Cluster::start(1);
    let code = cluster.nodes[0].invite().code;
    let mut lonely = cluster.new_node("lonely");
    let file = lonely.dir.with_extension("code");
    fs::write(&file, &code).unwrap();
    let named = ["--join-code-file".to_owned(), file.to_str().unwrap().to_owned()];
    for args in [["--join-code".to_owned(), code], named] {
        lonely.args = args.into();
        let printed = lonely.fails(None, USAGE);
        assert!(printed.contains("--join-code") && printed.contains("--peers"), "{printed}");
        assert!(!lonely.dir.join("node.json").exists());
    }
    cluster.stop();
}

#[test]
fn interrupted_join_does_not_bootstrap() {
    let mut cluster = Cluster::start(1);
    let mut joiner = cluster.new_node("n2");
    // No member answers, so the node is still joining when it is killed.
    let nobody = Join { peer: "127.0.0.1:1".into(), code: cluster.nodes[0].invite().code };
    drop(joiner.spawn(Some(&nobody)));
    wait_until("it to have begun", || joiner.dir.join("joining.json").exists());
    joiner.kill();
    let printed = joiner.fails(None, USAGE);
    assert!(
        printed.contains("has not finished joining a cluster") && printed.contains("no cluster was created"),
        "{printed}"
    );
    assert!(!joiner.dir.join("node.json").exists());
    // With the address and a code of the cluster the node continues to join.
    joiner.args.clear();
    cluster.start_node(joiner, Some(&cluster.nodes[0].invite()));
    cluster.wait_voters(2);
    cluster.stop();
}

#[test]
#[ignore = "namespaces"]
fn same_settings_form_one_cluster_that_outlives_every_disk() {
    let Some(lan) = Lan::for_test(3) else { return };
    let mut cluster = Cluster::empty();
    let hosts: Vec<_> = lan.machines.iter().enumerate().map(|(i, it)| format!("{} m{i}.test\n", it.ip())).collect();
    let set_secret = |node: &Node, secret: &str| fs::write(node.dir.with_extension("secret"), secret).unwrap();
    for (i, mut machine) in lan.machines.iter().cloned().enumerate() {
        let mut node = cluster.new_node(&format!("m{i}"));
        machine.set_hosts(&hosts[..2].concat());
        (node.machine, node.name) = (Some(machine), String::new());
        let line = "--peers m0.test:5555,m1.test:5555,m2.test:5555 --bootstrap-expect 3 --cluster-secret-file";
        node.typed = Some(line.split(' ').map(String::from).collect());
        node.args = vec![node.dir.with_extension("secret").display().to_string()];
        set_secret(&node, &format!("5f1c0e9a7b3d48a2c6e1f0b9d7a35c84{}", i / 2));
        cluster.nodes.push(node);
    }
    let starting: Vec<_> = cluster.nodes.iter().map(|node| node.spawn(None)).collect();
    cluster.nodes[0].wait_printed("m2.test:5555: ");
    cluster.nodes.iter().flat_map(|node| &node.machine).for_each(|machine| machine.add_hosts(&hosts[2]));
    cluster.nodes[0].wait_printed("m2.test:5555: its cluster secret differs");
    cluster.nodes.iter().for_each(|node| set_secret(node, "d7a35c845f1c0e9a7b3d48a2c6e1f0b9"));
    cluster.nodes.iter().zip(&starting).for_each(|(node, ready)| drop(node.wait_ready(ready)));
    cluster.wait_voters(3);
    let connect = || lan.machines[0].run(|| Client::connect(([127, 0, 0, 1], 5555).into(), Codec::Json).unwrap());
    connect().signup("ann").unwrap();
    for node in &cluster.nodes {
        let old = node.id();
        node.kill();
        fs::remove_dir_all(&node.dir).unwrap();
        node.start(None);
        wait_until("the old voter to be replaced", || cluster.nodes.iter().all(|node| !voters(node).contains(&old)));
        cluster.wait_voters(3);
        cluster.settle();
    }
    connect().login("ann").unwrap();
    cluster.stop();
}

#[test]
fn member_rejects_a_join_code_of_another_cluster() {
    let cluster = Cluster::start(1);
    let other = Cluster::start(1);
    other.nodes[0].stop();
    let printed = other.nodes[0].fails(Some(&cluster.nodes[0].invite()), USAGE);
    assert!(
        printed.contains("join code is of another cluster") && printed.contains("nothing was changed"),
        "{printed}"
    );
    // A node's own old code often stays in its unit file, and does no harm.
    other.nodes[0].start(None);
    let own = other.nodes[0].invite();
    other.nodes[0].stop();
    other.nodes[0].start(Some(&own));
    other.stop();
    cluster.stop();
}

#[test]
fn a_code_can_be_read_from_a_file_or_from_standard_input() {
    let mut cluster = Cluster::start(1);
    let Join { peer, code } = cluster.nodes[0].invite();
    let mut second = cluster.new_node("n2");
    let file = second.dir.with_extension("code");
    fs::write(&file, format!("{code}\n")).unwrap();
    second.args = ["--peers".into(), peer.clone(), "--join-code-file".into(), file.to_str().unwrap().into()].into();
    second.start(None);
    // A member needs no code, so the arguments of its first start still work without the file.
    second.stop();
    fs::remove_file(&file).unwrap();
    cluster.start_node(second, None);
    cluster.wait_voters(2);

    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("stdin"), "not a code\n").unwrap();
    let mut command = bare_command();
    command.args(["--listen", "127.0.0.1:0", "--peers", &peer, "--join-code-file", "-", "--data-dir"]);
    command.arg(dir.path().join("data")).stdin(Stdio::from(fs::File::open(dir.path().join("stdin")).unwrap()));
    let output = run_to_end(&mut command);
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success() && printed.contains("--join-code-file") && printed.contains("join code"),
        "{printed}"
    );
    cluster.stop();
}

#[test]
fn with_json_logs_everything_on_standard_output_is_json() {
    let cluster = Cluster::empty();
    let node = cluster.new_node("n1");
    let mut command = node.command(None);
    command.args(["--log", "json"]).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().unwrap();
    let lines = std::io::BufRead::lines(std::io::BufReader::new(child.stdout.take().unwrap()));
    let mut events = Vec::new();
    for line in lines {
        let line = line.unwrap();
        let value: Value = serde_json::from_str(&line).unwrap_or_else(|error| panic!("{error}: {line}"));
        let event = value["event"].as_str().unwrap().to_owned();
        if event == "ready" {
            assert_eq!((&value["name"], value["address"].as_str().is_some()), (&json!("n1"), true), "{line}");
        }
        if event == "started" {
            // The join code is printed only to a terminal.
            assert_eq!(value["join_code"], Value::Null, "{line}");
            assert_eq!(value["bootstrapped"], true, "{line}");
        }
        events.push(event);
        if events.last().unwrap() == "started" {
            break;
        }
    }
    child.kill().unwrap();
    child.wait().unwrap();
    assert_eq!(events, ["bootstrapped", "ready", "started"]);
}

#[test]
fn status_and_members_show_the_quorum_and_warn_if_it_is_at_risk() {
    let mut cluster = Cluster::start(4);
    let leader = cluster.leader();
    let fine = cluster.nodes[leader].cli_stdout(&["status"]);
    assert!(fine.contains("needs 3 of 4") && !fine.contains("WARNING"), "{fine}");
    let dead = cluster.follower();
    cluster.nodes[dead].kill();
    for words in [&["status"][..], &["members", "list"]] {
        wait_until("the warning", || {
            let text = cluster.nodes[leader].cli_stdout(words);
            text.contains("needs 3 of 4") && text.contains("WARNING") && text.contains(&cluster.nodes[dead].name)
        });
    }
    for command in ["status", "members"] {
        let answer = cluster.nodes[leader].admin(command).unwrap();
        assert_eq!((&answer["voters"], &answer["needed"], &answer["reached"]), (&json!(4), &json!(3), &json!(3)));
        assert!(answer["warning"].as_str().unwrap().contains("writes stop"), "{answer}");
    }
    // The list shows the date of a removal.
    let name = cluster.nodes[dead].name.clone();
    cluster.nodes[leader].remove_member(&name).unwrap();
    let text = cluster.nodes[leader].cli_stdout(&["members", "list"]);
    let line = text.lines().find(|line| line.contains("was removed")).unwrap();
    assert!(line.contains(" at 20") && line.ends_with(" UTC"), "{line}");
    cluster.nodes.remove(dead);
    cluster.stop();
}

#[test]
#[ignore = "namespaces"]
fn nodes_sharing_a_hostname_are_distinguished_by_id() {
    let Some(lan) = Lan::for_test(4) else { return };
    let mut cluster = Cluster::empty();
    let start = |cluster: &mut Cluster, i: usize| {
        let machine = &lan.machines[i];
        let mut node = cluster.new_node(&format!("m{i}"));
        (node.machine, node.name) = (Some(machine.clone()), String::new());
        node.typed = Some(vec!["--listen".into(), format!("{}:5555", machine.ip())]);
        let join = cluster.nodes.first().map(|first: &Node| first.invite());
        cluster.start_node(node, join.as_ref());
    };
    (0..3).for_each(|i| start(&mut cluster, i));
    cluster.wait_voters(3);
    let ids: Vec<_> = cluster.nodes.iter().map(Node::id).collect();
    let status = cluster.nodes[0].cli_stdout(&["status"]);
    assert!(ids.iter().all(|id| status.contains(&format!(", id {id}\n"))), "{status}");

    // One node is gone. A fourth one with the same name at another address is a different node.
    cluster.nodes[2].kill();
    start(&mut cluster, 3);
    wait_until("four voters", || voters(&cluster.nodes[0]).len() == 4);
    assert!(voters(&cluster.nodes[0]).contains(&ids[2]));
    let name = cluster.nodes[0].admin("status").unwrap()["name"].as_str().unwrap().to_owned();
    let remove = |who: &str| cluster.nodes[0].remove_member(who);
    let error = remove(&name).unwrap_err().to_string();
    assert!(error.contains("4 servers are called") && error.contains(&ids[2]), "{error}");
    assert_eq!(remove(&ids[2]).unwrap()["voters"], 3);
    cluster.nodes.remove(2);
    cluster.stop();
}
