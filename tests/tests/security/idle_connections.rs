//! Thousands of idle connections use little memory, do not delay other clients, and time out.

use std::io::ErrorKind;
use std::net::TcpStream;
use std::time::Duration;

use harness::cluster::Cluster;
use harness::legacy_client::Client;
use harness::usage::resident_bytes;
use harness::{WAIT_TIMEOUT, now, raise_file_limit, wait_until};
use wire::codec::Codec;

const CONNECTIONS: usize = 5_000;

/// Number of requests whose times are compared.
const PROBES: usize = 200;

/// Resident bytes of the node for each connection. They are the records of the connection, the poller and the table.
const BYTES_PER_CONNECTION_MAX: u64 = 4096;

/// Maximum latency that the idle connections may add to a request, even on a slow machine.
const SLOWER_MAX: Duration = Duration::from_millis(50);

/// Median time of a request that reads from the database.
fn median(client: &mut Client) -> Duration {
    harness::median((0..PROBES).map(|_| {
        let asked = now();
        client.limit("alice").unwrap();
        asked.elapsed()
    }))
}

#[test]
fn five_thousand_idle_connections_do_not_delay_other_clients() {
    raise_file_limit();
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    let mut client = Client::signed_up(node.address(), Codec::Json, "alice").unwrap();
    let alone = median(&mut client);
    let rss_before = resident_bytes(node.pid());

    let idle: Vec<TcpStream> =
        (0..CONNECTIONS).map(|_| TcpStream::connect(node.address()).expect("every one of them is let in")).collect();
    let beside_idle = median(&mut client);
    // The node may have closed the first connections by now, so the count is that of the remaining ones.
    let held = node.status().unwrap().clients.saturating_sub(1);
    let rss = resident_bytes(node.pid()).saturating_sub(rss_before);
    println!("{CONNECTIONS} silent connections, {held} held at once: {} bytes for each", rss / held.max(1));
    println!("a request takes {alone:?} alone and {beside_idle:?} beside them (median of {PROBES})");
    assert!(beside_idle < alone * 5 + SLOWER_MAX, "{alone:?} became {beside_idle:?}");
    assert!(rss < CONNECTIONS as u64 * BYTES_PER_CONNECTION_MAX, "{rss} bytes for {CONNECTIONS} connections");

    wait_until("the idle connections to time out", || node.status().is_some_and(|status| status.clients == 1));
    for mut stream in idle {
        stream.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
        match harness::read_some(&mut stream, &mut [0]) {
            Ok(0) => {}
            Err(error) if error.kind() == ErrorKind::ConnectionReset => {}
            other => panic!("a silent connection was told {other:?}"),
        }
    }
    client.limit("alice").expect("the logged-in client is still connected");
    assert!(!node.printed().contains("panicked at"));
    node.stop();
}
