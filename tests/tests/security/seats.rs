//! Connections without a login may fill a node, but give way to connections that are needed.
#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::time::Duration;

use tests::cluster::{Cluster, Node};
use tests::legacy_client::Client;
use tests::netns::{Lan, on_separate_machines};
use tests::siege::clients::{NEIGHBOUR, dial};
use tests::{PATIENCE, now, wait_until};
use wire::codec::Codec;
use wire::v2::request::Hello;
use wire::v2::{FromClient, Request};

const SEATS: usize = 100;

/// Address of the crowd.
const HERE: Ipv4Addr = Ipv4Addr::LOCALHOST;

/// Starts a node that accepts [`SEATS`] connections.
fn small_node(cluster: &Cluster) -> Node {
    let mut node = cluster.new_node("n1");
    node.args = vec!["--max-clients".into(), SEATS.to_string()];
    node.start(None);
    node
}

/// First bytes of a client in JSON/2.
fn greeting() -> Vec<u8> {
    let hello = Request::Hello(Hello { samira: wire::limits::PROTOCOL_VERSION, client: "crowd", ..Default::default() });
    let mut bytes = Vec::new();
    Codec::Json2.encode_frame_to_vec(&FromClient { id: 1, request: Some(hello) }, &mut bytes).unwrap();
    bytes
}

#[test]
fn a_crowd_without_a_login_locks_nobody_out() {
    let channel = [b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".as_slice(), &[0, 0, 0, 4, 0, 0, 0, 0, 0]].concat();
    let beginnings: [(&str, &[u8]); 5] = [
        ("silence", b""),
        ("the original's handshake", br#"{"client_id":"crowd","message":"connection_request"}"#),
        ("a greeting of JSON/2", &greeting()),
        ("the first letters of HTTP/2", b"PRI "),
        ("a gRPC channel without a call", &channel),
    ];
    for (what, beginning) in beginnings {
        let cluster = Cluster::empty();
        let node = small_node(&cluster);
        let mut resident = Client::connect(node.address(), Codec::Json).unwrap();
        resident.signup("resident").unwrap();

        let join = |_| {
            let mut stream = dial(HERE, node.address()).unwrap();
            // The node may have closed the connection already.
            let _ = stream.write_all(beginning);
            stream
        };
        let mut crowd: Vec<TcpStream> = (0..2 * SEATS).map(join).collect();
        for (name, source) in [("stranger", NEIGHBOUR), ("neighbour", HERE)] {
            let stream = dial(source, node.address()).unwrap();
            let mut client =
                Client::greet(stream, Codec::Json, PATIENCE).unwrap_or_else(|error| panic!("{what}: {name} {error}"));
            client.signup(name).unwrap_or_else(|error| panic!("{what}: {name} {error}"));
            crowd.extend((0..SEATS).map(join));
            client.limit(name).unwrap_or_else(|error| panic!("{what}: {name}, logged in, {error}"));
        }
        resident.limit("resident").unwrap_or_else(|error| panic!("{what}: {error}"));
        // A connection that lost its seat counts until the thread that serves it has closed it.
        let status = || node.admin("status").unwrap();
        wait_until(what, || status()["clients"].as_u64().unwrap() <= SEATS as u64);
        let status = status();
        assert!(status["clients_displaced"].as_u64().unwrap() >= 3 * SEATS as u64, "{what}: {status}");
        node.stop();
    }
}

/// Longest time until the connections of a vanished machine are closed, on a busy machine.
const VANISHED_AFTER: Duration = Duration::from_secs(90);

#[test]
fn a_machine_that_vanishes_frees_its_seats() {
    on_separate_machines("a_machine_that_vanishes_frees_its_seats", || {
        let lan = Lan::new(2);
        let cluster = Cluster::empty();
        let mut node = cluster.new_node("n1");
        node.machine = Some(lan.machines[0].clone());
        node.args = vec!["--plaintext".into(), "any".into()];
        let address = SocketAddr::from((lan.machines[0].ip(), 5555));
        node.set_address(address);
        node.start(None);
        let (mut idle, silent) = lan.machines[1].run(|| {
            let connect = || Client::connect(address, Codec::Json).unwrap();
            (connect(), connect())
        });
        idle.signup("idle").unwrap();
        assert_eq!(node.status().unwrap().clients, 2);
        lan.cut_off(&[1]);
        let cut = now();
        let left = || node.status().is_some_and(|status| status.clients == 0);
        while cut.elapsed() < VANISHED_AFTER - PATIENCE && !left() {
            std::thread::park_timeout(Duration::from_millis(100));
        }
        wait_until("the seats of a machine that has vanished", left);
        println!("free after {:?}", cut.elapsed());
        drop((idle, silent));
        node.stop();
    });
}
