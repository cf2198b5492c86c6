//! Connection limit: unauthenticated connections may fill a node's slots, but are evicted to make space for others.

use std::io::Write;
use std::net::{Ipv4Addr, TcpStream};

use harness::cluster::Cluster;
use harness::legacy_client::Client;
use harness::origin::{NEIGHBOUR, dial};
use harness::{WAIT_TIMEOUT, wait_until};
use wire::codec::Codec;
use wire::v2::request::Hello;
use wire::v2::{FromClient, Request};

const SLOTS: usize = 100;

/// Source address of the flood.
const HERE: Ipv4Addr = Ipv4Addr::LOCALHOST;

/// First bytes of a client in JSON/2.
fn greeting() -> Vec<u8> {
    let hello = Request::Hello(Hello { samira: wire::limits::PROTOCOL_VERSION, client: "flood", ..Default::default() });
    let mut bytes = Vec::new();
    Codec::Json2.encode_v2(&FromClient { id: 1, request: Some(hello) }, &mut bytes).unwrap();
    bytes
}

#[test]
fn unauthenticated_connections_are_evicted_for_new_clients() {
    let channel = [b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".as_slice(), &[0, 0, 0, 4, 0, 0, 0, 0, 0]].concat();
    let beginnings: [(&str, &[u8]); 5] = [
        ("silence", b""),
        ("the original's handshake", br#"{"client_id":"flood","message":"connection_request"}"#),
        ("a greeting of JSON/2", &greeting()),
        ("the first letters of HTTP/2", b"PRI "),
        ("a gRPC channel without a call", &channel),
    ];
    for (what, beginning) in beginnings {
        let cluster = Cluster::start_with_args(1, &["--max-clients", &SLOTS.to_string()]);
        let node = &cluster.nodes[0];
        let mut resident = Client::connect(node.address(), Codec::Json).unwrap();
        resident.signup("resident").unwrap();

        let join = |_| {
            let mut stream = dial(HERE, node.address()).unwrap();
            // The node may have closed the connection already.
            let _ = stream.write_all(beginning);
            stream
        };
        let mut flood: Vec<TcpStream> = (0..2 * SLOTS).map(join).collect();
        for (name, source) in [("remote", NEIGHBOUR), ("neighbour", HERE)] {
            let stream = dial(source, node.address()).unwrap();
            let mut client = Client::greet(stream, Codec::Json, WAIT_TIMEOUT)
                .unwrap_or_else(|error| panic!("{what}: {name} {error}"));
            client.signup(name).unwrap_or_else(|error| panic!("{what}: {name} {error}"));
            flood.extend((0..SLOTS).map(join));
            client.limit(name).unwrap_or_else(|error| panic!("{what}: {name}, logged in, {error}"));
        }
        resident.limit("resident").unwrap_or_else(|error| panic!("{what}: {error}"));
        // An evicted connection still counts until the thread that serves it has closed it.
        let status = || node.admin("status").unwrap();
        wait_until(what, || status()["clients"].as_u64().unwrap() <= SLOTS as u64);
        let status = status();
        assert!(status["clients_displaced"].as_u64().unwrap() >= 3 * SLOTS as u64, "{what}: {status}");
        node.stop();
    }
}
