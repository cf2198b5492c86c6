//! CA rotation under load, and forged node identities. No client or server is cut off, and the old key ends up useless.

use std::assert_matches;
use std::process::Output;
use std::sync::Arc;

use client_core::command::Command;
use client_core::model::Target;
use client_native::net::tls;
use harness::cluster::{Cluster, Node, program, run_to_end};
use harness::device::{Device, link};
use harness::impostor::{Impostor, PeerLink, StolenKeys, server_config};
use harness::load::Load;
use harness::wait_until;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde_json::{Value, json};
use wire::replication::command::{Command as Write, Outcome, Refusal, Writer};
use wire::replication::op::{Auth, RawOp, tag_of};
use wire::replication::rpc::{PeerReply, PeerRequest};

/// Sends one request of the command `node ca rotate`.
fn rotate(node: &Node, finish: bool) -> Result<Value, String> {
    node.ask(&json!({ "command": "rotate-authority", "finish": finish })).map_err(|error| error.to_string())
}

/// Runs the command `node ca rotate`.
fn rotate_by_command(node: &Node, more: &[&str]) -> Output {
    node.cli(&[&["ca", "rotate"], more].concat())
}

fn pin(node: &Node) -> String {
    link(node).pin.expect("a link has a pin").to_string()
}

/// Sends a message to the device's own account and waits until it is stored.
fn send_note(device: &mut Device, name: &str, text: &str) {
    let to = Target::Username(name.into());
    device.ask_retrying(&Command::Send { to, text: text.to_owned().into() });
    device.wait_written();
}

/// Restarts the nodes in turn, and then the devices. Each device connects with the pin that it received from the
/// cluster, and sends `text`.
fn restart_everything(cluster: &Cluster, devices: &mut [(&str, Device)], text: &str) {
    for (index, node) in cluster.nodes.iter().enumerate() {
        node.stop();
        cluster.restart(&[index]);
    }
    for (name, device) in devices {
        device.cut();
        device.resume();
        send_note(device, name, text);
    }
}

/// Whether a client with this pin accepts a server with this certificate.
fn is_trusted(pin: &str, server: &Impostor) -> bool {
    let config = server_config(server.chain(), server.key.clone_key(), &[tls::ALPN]);
    let mut server = rustls::ServerConnection::new(Arc::new(config)).unwrap();
    let (mut client, _) = tls::connect(pin.parse().unwrap(), None).unwrap();
    while client.is_handshaking() || server.is_handshaking() {
        let mut bytes = Vec::new();
        client.write_tls(&mut bytes).unwrap();
        server.read_tls(&mut bytes.as_slice()).unwrap();
        if server.process_new_packets().is_err() {
            return false;
        }
        let mut bytes = Vec::new();
        server.write_tls(&mut bytes).unwrap();
        client.read_tls(&mut bytes.as_slice()).unwrap();
        if client.process_new_packets().is_err() {
            return false;
        }
    }
    true
}

#[test]
fn ca_rotation_under_load_keeps_clients_and_nodes_connected() {
    let mut cluster = Cluster::start(4);
    let mut load = Load::start(&cluster, 2);
    let old = pin(&cluster.nodes[0]);
    let mut devices: Vec<_> = ["ann", "bob"]
        .into_iter()
        .enumerate()
        .map(|(at, name)| (name, Device::new_user(&cluster.nodes[at], name)))
        .collect();
    for (name, device) in &mut devices {
        send_note(device, name, "before");
    }

    // A copy of a server's disk, taken shortly before the server is removed.
    let gone = cluster.follower();
    let thief = StolenKeys::copying(&cluster.nodes[gone]);
    let leader = cluster.leader();
    cluster.nodes[leader].remove_member(&cluster.nodes[gone].name).unwrap();
    assert_eq!(cluster.nodes[gone].wait_end(), 3);
    cluster.nodes.remove(gone);
    cluster.wait_voters(3);
    let first_link = link(&cluster.nodes[0]);

    // The leader dies during the rotation. While one voter is frozen, the new CA is only offered.
    let (leader, frozen) = (cluster.leader(), cluster.follower());
    let asked = (0..3).find(|&i| i != leader && i != frozen).unwrap();
    cluster.nodes[frozen].freeze();
    std::thread::scope(|scope| {
        let nodes = &cluster.nodes;
        let rotation = scope.spawn(move || rotate_by_command(&nodes[asked], &[]));
        wait_until("a new CA to be offered", || nodes[asked].warnings().contains(" CA is "));
        nodes[leader].kill();
        nodes[frozen].thaw();
        // The next leader continues the change.
        let done = rotation.join().unwrap();
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    });
    let adopted = |node: &Node| pin(node) != old;
    wait_until("the next leader to go on", || adopted(&cluster.nodes[asked]) && adopted(&cluster.nodes[frozen]));
    let new = pin(&cluster.nodes[asked]);
    cluster.nodes[leader].start(None);
    wait_until("the dead one to follow", || pin(&cluster.nodes[leader]) == new);
    load.wait_for_more(50);

    // While both CAs are valid, a client with the old link signs up, a server joins, and all servers restart in turn.
    let mut late = Device::start(&cluster.profile("cyd"), first_link);
    late.sign_up("cyd");
    devices.push(("cyd", late));
    assert!(rotate(&cluster.nodes[asked], false).unwrap_err().contains("--finish"));
    cluster.join("n5", &cluster.nodes[asked].invite());
    cluster.wait_voters(4);
    for (name, device) in &mut devices {
        send_note(device, name, "between");
    }
    restart_everything(&cluster, &mut devices, "by the new pin");

    // The second step retires the old CA.
    assert_eq!(rotate(&cluster.nodes[0], true).unwrap()["pin"], new.as_str());
    assert!(rotate(&cluster.nodes[0], true).unwrap_err().contains("only one"));
    wait_until("every server to have one CA", || {
        cluster.nodes.iter().all(|node| {
            let here = std::fs::read_to_string(node.dir.join("ca.crt")).unwrap();
            !node.dir.join("next-ca.crt").exists()
                && CertificateDer::from_pem_slice(here.as_bytes()).unwrap() != thief.ca
        })
    });
    restart_everything(&cluster, &mut devices, "after");
    load.wait_for_more(50);
    load.stop();
    cluster.join("n6", &cluster.nodes[0].invite());
    cluster.wait_voters(5);

    // With the old key an attacker can pose as a server only to clients with the old pin. No client of the cluster has
    // it any more.
    let forged = thief.as_node(7);
    assert!(is_trusted(&old, &forged) && !is_trusted(&new, &forged));
    for claimed in [7, u64::from_str_radix(&cluster.nodes[1].id(), 16).unwrap()] {
        assert_eq!(thief.ask(cluster.nodes[0].address(), claimed), [""; 0], "{claimed:016x} was answered");
    }
    let stored = |place: &str| {
        let (store, _) = client_native::store::Store::open(&cluster.profile(place).join("profile.db")).unwrap();
        store.identity().pin.unwrap().to_string()
    };
    for (name, mut device) in devices {
        device.cut();
        assert_eq!(stored(name), new, "{name} knows the old pin");
    }
    load.end(&cluster);
}

#[test]
fn node_joins_while_a_stalled_voter_delays_ca_rotation() {
    let mut cluster = Cluster::start(3);
    let (asked, frozen) = (cluster.leader(), cluster.follower());
    let (old, code) = (pin(&cluster.nodes[asked]), cluster.nodes[asked].invite());
    cluster.nodes[frozen].freeze();
    let (joiner, done) = std::thread::scope(|scope| {
        let nodes = &cluster.nodes;
        let rotation = scope.spawn(move || rotate_by_command(&nodes[asked], &[]));
        wait_until("a new CA to be offered", || nodes[asked].warnings().contains(" CA is "));
        let joiner = cluster.new_node("n4");
        joiner.start(Some(&code));
        (joiner, rotation.join().unwrap())
    });
    let printed = String::from_utf8_lossy(&done.stderr);
    // A healthy server that is still receiving the key may be listed too.
    let stalled = format!(" {} (", cluster.nodes[frozen].name);
    let mut reasons = printed.lines().filter(|line| line.contains("waiting: not every server has the new key yet:"));
    assert!(done.status.success() && reasons.any(|line| line.contains(&stalled)), "{printed}");
    cluster.nodes[frozen].thaw();
    cluster.nodes.push(joiner);
    wait_until("all to show the same new pin", || {
        let new = pin(&cluster.nodes[asked]);
        new != old && cluster.nodes.iter().all(|node| pin(node) == new)
    });
    cluster.wait_voters(4);
    cluster.stop();
}

#[test]
fn node_and_client_offline_for_a_whole_ca_rotation_recover() {
    let cluster = Cluster::start(3);
    let mut ann = Device::new_user(&cluster.nodes[0], "ann");
    send_note(&mut ann, "ann", "before");
    ann.cut();
    let (old, code) = (pin(&cluster.nodes[0]), cluster.nodes[0].invite());
    cluster.nodes[2].stop();

    let done = rotate_by_command(&cluster.nodes[0], &[]);
    let printed = String::from_utf8_lossy(&done.stdout);
    let new = pin(&cluster.nodes[0]);
    assert!(done.status.success() && old != new, "{done:?}");
    assert!(printed.contains(&format!("#{new}")) && printed.contains("node ca rotate --finish"), "{printed}");
    let again = rotate_by_command(&cluster.nodes[1], &[]);
    let printed = String::from_utf8_lossy(&again.stderr);
    assert!(again.status.code() == Some(1) && printed.contains("--finish"), "{printed}");
    let done = rotate_by_command(&cluster.nodes[1], &["--finish", "--yes", "--json"]);
    let printed: Value = serde_json::from_slice(&done.stdout).unwrap();
    assert_eq!((printed["pin"].as_str(), printed["finished"].as_bool()), (Some(&*new), Some(true)));

    // A join code of the old CA is useless to a joining node, and to an attacker with the old key.
    let printed = cluster.new_node("late").refused(&code);
    assert!(printed.contains("node join-code"), "{printed}");

    cluster.restart(&[2]);
    wait_until("the server that was away to follow", || pin(&cluster.nodes[2]) == new);

    // The client reports what it needs, and works as before after it gets the new link.
    ann.resume();
    wait_until("the client to say what it needs", || {
        ann.turn();
        ann.model.link.outage.as_ref().is_some_and(|outage| outage.why.contains("`samira-node status`"))
    });
    ann.cut();

    // Anybody could have made that link, so a script has to name its pin.
    let chat = |more: &[&str]| {
        let mut command = program("chat");
        command.arg("--data-dir").arg(cluster.profile("ann"));
        run_to_end(command.args(["--connect", &link(&cluster.nodes[2]).to_string(), "devices"]).args(more))
    };
    for more in [&[][..], &["--trust-pin", old.as_str()]] {
        let refused = chat(more);
        let printed = String::from_utf8_lossy(&refused.stderr);
        assert!(!refused.status.success() && printed.contains(&format!("--trust-pin {new}")), "{refused:?}");
    }
    let trusted = chat(&["--trust-pin", &new]);
    assert!(trusted.status.success(), "{trusted:?}");

    let mut ann = Device::start(&cluster.profile("ann"), link(&cluster.nodes[2]));
    send_note(&mut ann, "ann", "after");
    ann.cut();
    ann.resume();
    send_note(&mut ann, "ann", "without the link");
    cluster.stop();
}

#[test]
fn forged_node_id_cannot_write_and_is_dropped_with_its_cross_signer() {
    const INVENTED: u64 = 7;
    let cluster = Cluster::start(3);
    let (leader, stolen) = (&cluster.nodes[cluster.leader()], &cluster.nodes[cluster.follower()]);
    let invented = StolenKeys::copying(stolen).cross_sign(INVENTED, Some(u64::MAX));
    stolen.stop();

    // The link is accepted, because a node that was away must listen to a leader that it does not know.
    let link = PeerLink::open(leader.address(), &invented, INVENTED).unwrap();
    let op = RawOp { tag: tag_of("forget_files"), bytes: &[0] };
    let write = Write::Write { auth: Auth::Operator, op };
    assert_eq!(link.forward(Writer { device: INVENTED, epoch: 1 }, &write), None);
    let remove = PeerRequest::Remove { node: u64::from_str_radix(&leader.id(), 16).unwrap(), by: "thief", now: false };
    for request in [PeerRequest::ReadIndex, remove] {
        assert_matches!(link.ask(&request), Some(PeerReply::NotLeader { .. }), "{request:?}");
    }

    leader.remove_member(&stolen.name).unwrap();
    wait_until("the open link to be closed", || link.ask(&PeerRequest::Clock).is_none());
    for node in cluster.running() {
        wait_until("new links to be refused", || PeerLink::open(node.address(), &invented, INVENTED).is_none());
    }
    cluster.stop();
}

#[test]
fn cross_signature_by_a_remaining_member_admits_no_unlisted_node() {
    const UNLISTED: u64 = 7;
    let mut cluster = Cluster::start(3);
    cluster.settle();
    // These are what a dishonest leader could have had an honest member sign.
    let signer = StolenKeys::copying(&cluster.nodes[0]);
    let applied = cluster.nodes[0].admin("status").unwrap()["applied"].as_u64().unwrap();
    let unlisted = [None, Some(applied)].map(|listed_at| signer.cross_sign(UNLISTED, listed_at));

    cluster.nodes[2].stop();
    cluster.nodes[0].remove_member(&cluster.nodes[2].name).unwrap();
    cluster.join("n4", &cluster.nodes[0].invite());
    for node in cluster.running() {
        for holder in &unlisted {
            wait_until("the link to be refused", || PeerLink::open(node.address(), holder, UNLISTED).is_none());
        }
        let from_the_future = signer.cross_sign(UNLISTED, Some(u64::MAX));
        wait_until("a link for a later member", || {
            PeerLink::open(node.address(), &from_the_future, UNLISTED).is_some()
        });
    }
    cluster.stop();
}

#[test]
fn key_of_a_removed_node_is_not_kept_for_a_rejoin() {
    let cluster = Cluster::start(3);
    let saved_keys = |node: &Node| {
        let text = std::fs::read(node.dir.join("member-keys.json")).unwrap_or_default();
        serde_json::from_slice::<Vec<String>>(&text).unwrap_or_default()
    };
    wait_until("all to save the others' keys", || cluster.nodes.iter().all(|node| saved_keys(node).len() == 2));
    let mut remaining = saved_keys(&cluster.nodes[0]);
    remaining.retain(|key| saved_keys(&cluster.nodes[2]).contains(key));

    cluster.nodes[2].stop();
    cluster.nodes[0].remove_member(&cluster.nodes[2].name).unwrap();
    wait_until("the removed key to be dropped", || saved_keys(&cluster.nodes[0]) == remaining);
    cluster.stop();
}

#[test]
fn a_member_cannot_forward_membership_commands_or_write_as_another_node() {
    let cluster = Cluster::start(3);
    let (leader, stolen) = (&cluster.nodes[cluster.leader()], &cluster.nodes[cluster.follower()]);
    let [leader_id, stolen_id] = [leader, stolen].map(|node| u64::from_str_radix(&node.id(), 16).unwrap());
    let thief = StolenKeys::copying(stolen);
    stolen.stop();

    let link = PeerLink::open(leader.address(), &thief.as_stolen_node(), stolen_id).unwrap();
    let mut writers = (1 << 62 | 1 << 61..).map(|epoch| Writer { device: stolen_id, epoch });
    let mut forward = |command: &Write<'_>| link.forward(writers.next().unwrap(), command);
    let add_code = Write::AddJoinCode { hash: [1; 32], expires_ms: 1 << 62 };
    assert_eq!(forward(&add_code), Some(Outcome::Done), "the thief is a member");
    for command in [
        Write::SetNodeKey { node: 7, key: [7; 32] },
        Write::ConsumeJoinCode { hash: [1; 32], node: 7 },
        Write::RemoveNode { node: leader_id, name: "n", by: "thief" },
    ] {
        assert_eq!(forward(&command), Some(Outcome::Refused(Refusal::Malformed)), "{command:?}");
    }
    // With the highest epoch, all later writes of the leader would be refused for good.
    assert_eq!(link.forward(Writer { device: leader_id, epoch: u64::MAX >> 1 }, &add_code), None);
    leader.invite();
    cluster.stop();
}
