//! A cross-signature takes the place of a join code only for the successor that a member has named.

use std::assert_matches;
use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use harness::cluster::{Cluster, Node};
use harness::impostor::{StolenKeys, alpn_join, frame, say};
use harness::wait_until;
use rcgen::{CertificateParams, KeyPair};
use serde_json::Value;
use wire::replication::entry::Member;
use wire::replication::join::{CrossSignature, JoinRefusal, JoinReply, JoinRequest};
use wire::replication::rpc::CrossSignatures;
use wire::replication::{decode, decode_prefix, encode};

const CODE_UNKNOWN: JoinReply = JoinReply::Refused(JoinRefusal::CodeUnknown);

/// The id and key under which somebody asks to join.
struct Joiner {
    id: u64,
    key: KeyPair,
}

impl Joiner {
    fn stranger() -> Self {
        Self { id: 7, key: KeyPair::generate().unwrap() }
    }

    fn stolen_from(node: &Node) -> Self {
        Self { id: u64::from_str_radix(&node.id(), 16).unwrap(), key: key_in(&node.dir) }
    }

    /// The identity that a rejoining node has prepared in `directory`.
    fn staged_in(directory: &Path) -> Self {
        let joining: Value = fs::read_to_string(directory.join("joining.json")).unwrap().parse().unwrap();
        Self { id: joining["node"].as_u64().unwrap(), key: key_in(directory) }
    }

    fn ask(&self, to: &Node, secret: &[u8]) -> JoinReply {
        let request = JoinRequest {
            secret: secret.to_vec(),
            csr: CertificateParams::default().serialize_request(&self.key).unwrap().der().to_vec(),
            member: Member { id: self.id, address: "127.0.0.1:9".into(), name: "thief".into() },
            named: true,
        };
        let answer = say(to.address(), &alpn_join(), None, &frame(&encode(&request)));
        decode_prefix(&answer[4..]).unwrap().0
    }
}

fn key_in(directory: &Path) -> KeyPair {
    KeyPair::from_pem(&fs::read_to_string(directory.join("node.key")).unwrap()).unwrap()
}

/// The encoded cross-signatures that a node of three has collected from the other two.
fn cross_signatures_of(node: &Node) -> Vec<Vec<u8>> {
    let read = || decode::<CrossSignatures>(&fs::read(node.dir.join("endorsements")).ok()?).ok();
    wait_until("both cross-signatures", || read().is_some_and(|collected| collected.all.len() == 2));
    read().unwrap().all.iter().map(encode).collect()
}

/// Makes a node that has lost its databases rejoin, up to the point at which it would save its certificate.
fn interrupt_rejoin(node: &Node) {
    node.kill();
    for database in ["log.db", "log.db-wal", "state.db", "state.db-wal"] {
        _ = fs::remove_file(node.dir.join(database));
    }
    DirBuilder::new().recursive(true).mode(0o700).create(node.dir.join("new/node.crt")).unwrap();
    node.fails(None, 1);
}

#[test]
fn cross_signatures_on_the_disk_of_a_removed_node_are_no_join_codes() {
    let mut cluster = Cluster::start(3);
    let gone = cluster.nodes.remove(cluster.follower());
    let thief = Joiner::stolen_from(&gone);
    let cross_signatures = cross_signatures_of(&gone);
    cluster.nodes[0].remove_member(&gone.name).unwrap();
    gone.wait_end();
    cluster.wait_voters(2);

    let leader = &cluster.nodes[cluster.leader()];
    for secret in &cross_signatures {
        let first_reply = thief.ask(leader, secret);
        // The first request must not have registered the signature as a code that anybody can use.
        assert_eq!(Joiner::stranger().ask(leader, secret), CODE_UNKNOWN);
        assert_eq!(first_reply, CODE_UNKNOWN);
    }
    cluster.stop();
}

#[test]
fn member_cannot_replace_another_with_that_members_cross_signature() {
    let cluster = Cluster::start(3);
    let leader = &cluster.nodes[cluster.leader()];
    let followers: Vec<&Node> = cluster.nodes.iter().filter(|node| node.name != leader.name).collect();
    let thief = Joiner::stolen_from(followers[0]);
    let cross_signatures = cross_signatures_of(followers[0]);
    followers[1].stop();

    for secret in &cross_signatures {
        assert_eq!(thief.ask(leader, secret), CODE_UNKNOWN);
    }
}

#[test]
fn cross_signature_of_a_refused_rejoin_admits_no_other_key() {
    let cluster = Cluster::start(3);
    let leader = &cluster.nodes[cluster.leader()];
    let stolen = StolenKeys::copying(&cluster.nodes[cluster.follower()]);
    let successor = stolen.sign_successor(9);
    let secret = encode(&CrossSignature { by: successor.ca.to_vec(), certificate: successor.certificate.to_vec() });
    let joiner = Joiner { id: 9, key: KeyPair::try_from(&successor.key).unwrap() };

    let reply = joiner.ask(leader, &secret);
    assert_matches!(reply, JoinReply::Refused(JoinRefusal::Taken { .. }), "the signer still runs: {reply:?}");
    assert_eq!(Joiner::stranger().ask(leader, &secret), CODE_UNKNOWN);
    cluster.stop();
}

#[test]
fn replayed_rejoin_gets_no_passphrase() {
    let cluster = Cluster::start(3);
    for node in &cluster.nodes {
        fs::write(node.dir.join("recovery-passphrase"), "correct horse battery staple\n").unwrap();
    }
    let leader = &cluster.nodes[cluster.leader()];
    let node = &cluster.nodes[cluster.follower()];
    interrupt_rejoin(node);
    let staged = node.dir.join("new");
    assert!(staged.join("recovery-passphrase").exists(), "the first reply has it");

    let joiner = Joiner::staged_in(&staged);
    let secret = fs::read(staged.join("shown-endorsement")).unwrap();
    let reply = joiner.ask(leader, &secret);
    assert_matches!(reply, JoinReply::Admitted { passphrase: None, .. });

    fs::remove_dir(staged.join("node.crt")).unwrap();
    node.start(None);
    cluster.wait_voters(3);
    assert_eq!(joiner.ask(leader, &secret), CODE_UNKNOWN, "a voter has received its answer");
}
