//! Security of joining and of peer connections: what a join code allows, and what an impostor cannot do.

use std::assert_matches;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use data_encoding::BASE32_NOPAD_NOCASE;
use harness::cluster::{Cluster, Join, Node};
use harness::impostor::{Impostor, StolenKeys, alpn_join, frame, say, server_config};
use harness::{WAIT_TIMEOUT, runtime, wait_for, wait_until};
use quinn::crypto::rustls::QuicServerConfig;
use quinn::{Connection, Endpoint, EndpointConfig, TokioRuntime};
use rcgen::{CertificateParams, KeyPair};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::json;
use wire::replication::command::CLUSTER_VERSION;
use wire::replication::entry::Member;
use wire::replication::join::{JoinRefusal, JoinReply, JoinRequest};
use wire::replication::rpc::{Hello, Incarnation};
use wire::replication::{decode, encode};

#[test]
fn expired_join_code_is_refused() {
    let mut cluster = Cluster::start(1);
    let short = cluster.nodes[0].ask(&json!({ "command": "join-code", "valid_s": 1 })).unwrap();
    assert_eq!(short["expires_in_s"], 1);
    let join = Join { peer: cluster.nodes[0].address().to_string(), code: short["code"].as_str().unwrap().into() };
    // The expiry is checked when the code is used. A node that comes in time would rightly join, so the test waits
    // until the code has certainly expired.
    let made = harness::now();
    wait_until("the code's time to be over", || made.elapsed() > Duration::from_millis(1_500));
    let printed = cluster.new_node("late").refused(&join);
    assert!(printed.contains("has expired") && printed.contains("node join-code"), "{printed}");

    for wrong in [0, 25 * 60 * 60] {
        let error = cluster.nodes[0].ask(&json!({ "command": "join-code", "valid_s": wrong })).unwrap_err();
        assert!(error.to_string().contains("24h"), "{error}");
    }
    // The command line checks the value itself and prints the same.
    let output = cluster.nodes[0].cli(&["join-code", "--valid", "25h"]);
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && printed.contains("24h"), "{printed}");

    let fresh = cluster.nodes[0].invite();
    cluster.join("n2", &fresh);
    cluster.wait_voters(2);
    cluster.stop();
}

#[test]
fn nodes_join_after_the_bootstrap_node_died_and_was_removed() {
    let mut cluster = Cluster::start(3);
    cluster.nodes[0].kill();
    let first = cluster.nodes.remove(0);
    std::fs::remove_dir_all(&first.dir).unwrap();
    cluster.wait_voters(3);
    // Every voter has the CA key, which signs the certificates of joining nodes.
    cluster.join("n4", &cluster.nodes[1].invite());
    cluster.wait_voters(4);
    cluster.nodes[2].remove_member(&first.name).unwrap();
    cluster.wait_voters(3);
    cluster.join("n5", &cluster.nodes[2].invite());
    cluster.wait_voters(4);
    cluster.finish();
}

/// A fake server on loopback with the certificates `chain`. It records every connection and all bytes it receives.
struct FakeServer {
    address: SocketAddr,
    visits: Receiver<Result<Vec<u8>, String>>,
}

impl FakeServer {
    fn start(chain: Vec<CertificateDer<'static>>, key: PrivateKeyDer<'static>) -> Self {
        let config = server_config(chain, key, &[&alpn_join(), b"samira-peer/6"]);
        let config = quinn::ServerConfig::with_crypto(Arc::new(QuicServerConfig::try_from(config).expect("QUIC")));
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
        let address = socket.local_addr().expect("bound");
        let (sender, visits) = channel();
        std::thread::spawn(move || {
            runtime().block_on(async move {
                let endpoint = Endpoint::new(EndpointConfig::default(), Some(config), socket, Arc::new(TokioRuntime));
                let endpoint = endpoint.expect("an endpoint");
                while let Some(incoming) = endpoint.accept().await {
                    let visit = match incoming.await {
                        Ok(connection) => Ok(all_bytes(&connection).await),
                        Err(error) => Err(error.to_string()),
                    };
                    if sender.send(visit).is_err() {
                        return;
                    }
                }
            });
        });
        FakeServer { address, visits }
    }

    /// Bytes from the next client, or the error with which that client refused the connection.
    fn next(&self) -> Result<Vec<u8>, String> {
        self.visits.recv_timeout(WAIT_TIMEOUT).expect("somebody comes")
    }
}

/// All bytes of the first stream, until the client ends the stream or the connection.
async fn all_bytes(connection: &Connection) -> Vec<u8> {
    let mut received = Vec::new();
    if let Ok((_send, mut recv)) = connection.accept_bi().await {
        while let Ok(Some(chunk)) = recv.read_chunk(64 << 10, true).await {
            received.extend_from_slice(&chunk.bytes);
        }
    }
    received
}

#[test]
fn joining_node_sends_nothing_to_an_impostor() {
    let cluster = Cluster::start(1);
    let good = cluster.nodes[0].invite();
    let impostor = Impostor::new(&["join.samira".to_owned()]);
    // One chain is the impostor's own. The others contain the cluster's certificates, which are public, but the
    // impostor lacks their keys.
    let file = |name: &str| {
        let pem = std::fs::read(cluster.nodes[0].dir.join(name)).expect("the node has certificates");
        CertificateDer::from_pem_slice(&pem).expect("a certificate")
    };
    let own = impostor.chain();
    let borrowed = vec![impostor.certificate.clone(), file("ca.crt")];
    let both = vec![impostor.certificate.clone(), impostor.ca.clone(), file("ca.crt")];
    for (i, chain) in [own, borrowed, both].into_iter().enumerate() {
        let server = FakeServer::start(chain, impostor.key.clone_key());
        let join = Join { peer: server.address.to_string(), code: good.code.clone() };
        let printed = cluster.new_node(&format!("fooled{i}")).refused(&join);
        assert!(printed.contains("does not belong to the cluster this join code is for"), "{printed}");
        match server.next() {
            Err(error) => assert!(error.contains("does not belong to the cluster"), "{error}"),
            Ok(received) => panic!("it was told {} bytes", received.len()),
        }
    }
    // The code was neither used up nor revealed.
    let mut cluster = cluster;
    cluster.join("n2", &good);
    cluster.wait_voters(2);
    cluster.stop();
}

#[test]
fn disk_of_a_removed_node_grants_no_access() {
    let mut cluster = Cluster::start(3);
    let gone = cluster.follower();
    let id = |node: &Node| u64::from_str_radix(&node.id(), 16).unwrap();
    let removed = id(&cluster.nodes[gone]);
    // The disk is copied before the removal.
    let thief = StolenKeys::copying(&cluster.nodes[gone]);
    cluster.nodes[(gone + 1) % 3].remove_member(&cluster.nodes[gone].name).unwrap();
    assert_eq!(cluster.nodes[gone].wait_end(), 3);
    cluster.nodes.remove(gone);
    cluster.wait_voters(2);
    cluster.settle();
    let before = cluster.nodes[0].status().unwrap();
    for victim in &cluster.nodes {
        let living = cluster.nodes.iter().find(|node| node.name != victim.name).map(id).unwrap();
        // The thief poses as an unknown node, as a living member and as the removed one.
        for claimed in [7, living, removed] {
            let answered = thief.ask(victim.address(), claimed);
            assert_eq!(answered, [""; 0], "{} answered {claimed:016x}", victim.name);
        }
    }
    cluster.settle();
    let after = cluster.nodes[0].status().unwrap();
    assert_eq!((after.term, after.applied, after.state_hash), (before.term, before.applied, before.state_hash));
    cluster.stop();
}

/// Number of nodes whose keys this node has recorded.
fn recorded_keys(node: &Node) -> i64 {
    // A status request makes the node commit its newest entries to `state.db`.
    node.status();
    let state = rusqlite::Connection::open(node.dir.join("state.db")).expect("the state is there");
    state.query_row("SELECT count(*) FROM node_keys", [], |row| row.get(0)).expect("a number")
}

#[test]
fn returning_node_accepts_members_added_in_its_absence() {
    let mut cluster = Cluster::start(3);
    cluster.settle();
    cluster.nodes[2].stop();
    for name in ["n4", "n5"] {
        cluster.join(name, &cluster.nodes[0].invite());
        cluster.wait_voters(cluster.nodes.len());
    }
    // The nodes it knows are gone. The others form a majority only together with it.
    cluster.kill_together(&[0, 1]);
    cluster.nodes[2].start(None);
    wait_until("the three to agree on a leader", || {
        let leader = |node: &Node| node.status().and_then(|status| status.leader);
        let leaders: Vec<_> = cluster.nodes[2..].iter().map(leader).collect();
        leaders[0].is_some() && leaders.iter().all(|leader| *leader == leaders[0])
    });
    let added = cluster.nodes[2].ask(&json!({ "command": "join-code" }));
    assert!(added.is_ok(), "nothing is written: {added:?}");
    cluster.start_together(&[0, 1]);
    cluster.wait_voters(5);
    cluster.finish();
}

#[test]
fn replayed_join_code_is_refused_to_an_impostor_and_to_a_removed_node() {
    let mut cluster = Cluster::start(1);
    let join = cluster.nodes[0].invite();
    cluster.join("n2", &join);
    cluster.wait_voters(2);
    let id = u64::from_str_radix(&cluster.nodes[1].id(), 16).unwrap();
    let member = Member { id, address: cluster.nodes[1].address().to_string(), name: "n2".into() };
    // The code that a node has used often stays in its unit file, and the node may ask again with that code.
    let secret = BASE32_NOPAD_NOCASE.decode(join.code.split_once('-').unwrap().1.as_bytes()).unwrap();
    let replay = |to: &Node, key: &KeyPair| {
        let csr = CertificateParams::default().serialize_request(key).unwrap().der().to_vec();
        let request = JoinRequest { secret: secret.clone(), csr, member: member.clone(), named: true };
        say(to.address(), &alpn_join(), None, &frame(&encode(&request)))
    };
    for to in &cluster.nodes {
        let reply = decode::<JoinReply>(&replay(to, &KeyPair::generate().unwrap())[4..]).unwrap();
        assert_matches!(reply, JoinReply::Refused(JoinRefusal::Taken { .. }), "with another key: {reply:?}");
    }

    let key = KeyPair::from_pem(&std::fs::read_to_string(cluster.nodes[1].dir.join("node.key")).unwrap()).unwrap();
    cluster.nodes[0].remove_member("n2").unwrap();
    cluster.nodes.remove(1).wait_end();
    cluster.wait_voters(1);
    cluster.settle();
    let node = &cluster.nodes[0];
    let before = node.status().unwrap().last_log;
    let reply = decode::<JoinReply>(&replay(node, &key)[4..]).unwrap();
    assert_matches!(reply, JoinReply::Refused(JoinRefusal::Removed));
    assert_eq!(node.status().unwrap().last_log, before);
    cluster.stop();
}

#[test]
fn impostor_peer_gets_no_data_and_changes_nothing() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let status = node.admin("status").unwrap();
    let (cluster_id, node_id) = (status["cluster_id"].as_str().unwrap(), status["node_id"].as_str().unwrap());
    // After bootstrap a node records only its own key. The test needs the state after that.
    wait_until("its own key to be noted", || recorded_keys(node) == 1);
    node.wait_printed("prints the line to run");
    cluster.settle();
    let before = node.status().unwrap();
    // These are the names in the cluster's own certificates, once for an unknown node and once for this node.
    let hello = |id: u64| {
        let incarnation = Incarnation { number: 9, id: [9; 16] };
        frame(&encode(&Hello {
            node: id,
            cluster_version: CLUSTER_VERSION,
            incarnation,
            end: None,
            last_known: None,
            trusted: true,
        }))
    };
    let victim = u64::from_str_radix(node_id, 16).unwrap();
    for id in [7, victim] {
        let names = [format!("{cluster_id}.samira"), format!("n{id:016x}.{cluster_id}.samira")];
        let impostor = Impostor::new(&names);
        assert_eq!(say(node.address(), b"samira-peer/6", Some(&impostor), &hello(id)), b"");
        // A joining node needs no certificate, and is refused with a forged one.
        assert_eq!(say(node.address(), &alpn_join(), Some(&impostor), &hello(id)), b"");
    }
    // Without a certificate a node accepts only a request to join, and refuses it without a valid code.
    assert_eq!(say(node.address(), b"samira-peer/6", None, &hello(7)), b"");
    // Other bytes may happen to form such a request, which is then refused.
    let reply = say(node.address(), &alpn_join(), None, &hello(7));
    assert!(reply.len() < 16, "a refusal is a few bytes: {reply:?}");
    assert_eq!(say(node.address(), &alpn_join(), None, &u32::MAX.to_be_bytes()), b"");
    let member = Member { id: 7, address: "127.0.0.1:1".into(), name: "x".into() };
    let request = JoinRequest { secret: vec![0; 10], csr: vec![0x30; 100], member, named: true };
    let reply = say(node.address(), &alpn_join(), None, &frame(&encode(&request)));
    assert!(!reply.is_empty() && reply.len() < 16, "a refusal is a few bytes: {reply:?}");

    let after = wait_for("the node to answer", || node.status());
    assert_eq!(after.members.len(), 1);
    assert_eq!((after.term, after.applied, after.state_hash), (before.term, before.applied, before.state_hash));
    cluster.stop();
}
