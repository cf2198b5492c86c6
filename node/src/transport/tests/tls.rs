//! Tests with clients that use TLS.

use node_base::limits::{FRAME_TIMEOUT, HANDSHAKES_PER_PASS, OUTBOX_PUSH_BYTES_MAX};
use node_consensus::trust::certificate::cluster_name;
use node_consensus::trust::chains::provider;
use node_consensus::trust::setup::ALPN_CLIENT;
use rustls::pki_types::ServerName;
use rustls::{AlertDescription, ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use super::*;
use crate::connection::bridge::Security;

type Stream = StreamOwned<ClientConnection, TcpStream>;

fn session(alpn: &[&[u8]]) -> ClientConnection {
    let mut roots = RootCertStore::empty();
    roots.add(cluster().ca.clone()).unwrap();
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    config.alpn_protocols = alpn.iter().map(|protocol| protocol.to_vec()).collect();
    let name = ServerName::try_from(cluster_name(&cluster().id)).unwrap();
    ClientConnection::new(Arc::new(config), name).unwrap()
}

impl Server {
    fn tls_client(&self) -> Stream {
        StreamOwned::new(session(&[]), self.client())
    }

    /// Connects a client whose first request is answered.
    fn served_tls_client(&self) -> Stream {
        let mut client = self.tls_client();
        round_trip(&mut client, b"{}");
        client
    }
}

impl Rig {
    /// Sends `{}` inside TLS from another thread, and makes passes until `wanted` selects an event.
    fn tls_request<T>(&mut self, alpn: &[&[u8]], wanted: impl Fn(&Event) -> Option<T>) -> (Stream, T) {
        let mut client = StreamOwned::new(session(alpn), connect(self.address));
        let client = thread::spawn(move || client.write_all(b"{}").map(|()| client));
        let found = self.run_until(wanted);
        (client.join().unwrap().unwrap(), found)
    }
}

/// Creates the first message of a client's handshake.
fn client_hello() -> Vec<u8> {
    let mut hello = Vec::new();
    session(&[]).write_tls(&mut hello).unwrap();
    hello
}

/// Reads everything up to the server's `close_notify`. A connection that ends without it gives an error.
fn end(client: &mut Stream) -> io::Result<Vec<u8>> {
    let mut got = Vec::new();
    client.read_to_end(&mut got).map(|_| got)
}

#[test]
fn both_codecs_are_served_inside_tls_on_the_same_port() {
    let server = Server::start(config());
    let (mut plain, mut json, mut samira) = (server.client(), server.tls_client(), server.tls_client());
    round_trip(&mut json, br#"{"client_id":"a"}"#);
    round_trip(&mut samira, SAMIRA_REQUEST);
    round_trip(&mut plain, SAMIRA_REQUEST);
    round_trip(&mut json, br#"{"action":"x"}"#);
    assert_eq!(json.conn.protocol_version(), Some(rustls::ProtocolVersion::TLSv1_3));
    wait_until("buffers are freed", || server.stats.buffered_bytes() == 0);
    assert_eq!(server.stats.clients(), 3);
    drop((plain, json, samira));
    wait_until("clients leave", || server.stats.clients() == 0);
}

#[test]
fn opened_event_reports_security_and_alpn() {
    let mut rig = Rig::new();
    let opened = |event: &Event| match event {
        Event::Opened { secure, asks_for_v2, .. } => Some((*secure, *asks_for_v2)),
        _ => None,
    };
    let mut plain = connect(rig.address);
    plain.write_all(b"{}").unwrap();
    assert_eq!(rig.run_until(opened), (Security::Loopback, false));
    for (alpn, asks_for_v2) in [(&[][..], false), (&[b"h2".as_slice(), ALPN_CLIENT][..], true)] {
        let (client, opened) = rig.tls_request(alpn, opened);
        assert_eq!(opened, (Security::Tls, asks_for_v2));
        assert_eq!(client.conn.alpn_protocol(), asks_for_v2.then_some(ALPN_CLIENT));
    }
}

#[test]
fn unknown_alpn_gets_an_alert() {
    let server = Server::start(config());
    let mut client = StreamOwned::new(session(&[b"h2", b"http/1.1"]), server.client());
    let error = client.write_all(b"{}").unwrap_err();
    let alert = rustls::Error::AlertReceived(AlertDescription::NoApplicationProtocol);
    assert_eq!(error.get_ref().unwrap().downcast_ref(), Some(&alert));
    assert_eq!(server.stop(), [""; 0], "the service saw no connection");
}

#[test]
fn v2_alpn_rejects_samira1() {
    let server = Server::start(config());
    let mut client = StreamOwned::new(session(&[ALPN_CLIENT]), server.client());
    client.write_all(SAMIRA_REQUEST).unwrap();
    assert_eq!(end(&mut client).unwrap(), b"");
    let mut client = StreamOwned::new(session(&[ALPN_CLIENT]), server.client());
    let frame = samira2_request();
    round_trip(&mut client, &[&PREFACE[..], &frame].concat());
    let mut client = StreamOwned::new(session(&[ALPN_CLIENT]), server.client());
    round_trip(&mut client, b"{}");
    drop(client);
    assert_eq!(server.stop().iter().filter(|event| **event == "opened").count(), 2);
}

/// Stream that passes on one byte at a time.
struct ByteByByte(TcpStream);

impl Read for ByteByByte {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let capacity = buffer.len().min(1);
        self.0.read(&mut buffer[..capacity])
    }
}

impl Write for ByteByByte {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(&bytes[..bytes.len().min(1)])
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn tls_works_one_byte_at_a_time() {
    let server = Server::start(config());
    let mut client = StreamOwned::new(session(&[]), ByteByByte(server.client()));
    for request in [br#"{"client_id": "\"}{"}"#.as_slice(), b"{}"] {
        round_trip(&mut client, request);
    }
    wait_until("the pieces are freed", || server.stats.buffered_bytes() == 0);
}

#[test]
fn truncated_client_hello_closes_cleanly() {
    let server = Server::start(config());
    let hello = client_hello();
    for cuts in (1..hello.len()).collect::<Vec<_>>().chunks(64) {
        let mut clients: Vec<_> = cuts.iter().map(|_| server.client()).collect();
        for (client, &cut) in clients.iter_mut().zip(cuts) {
            client.write_all(&hello[..cut]).unwrap();
            client.shutdown(Shutdown::Write).unwrap();
        }
        for (mut client, cut) in clients.into_iter().zip(cuts) {
            assert_eq!(rest(&mut client), b"", "cut at {cut}");
        }
    }
    wait_until("all have left", || server.stats.clients() == 0);
    wait_until("buffers are freed", || server.stats.buffered_bytes() == 0);
    assert_eq!(server.stop(), [""; 0]);
}

#[test]
fn invalid_tls_gets_an_alert() {
    let server = Server::start(config());
    let record = |content: &[u8]| [&[0x16, 3, 1, 0, content.len() as u8][..], content].concat();
    let long = [&[0x16, 3, 1, 0x50, 0][..], &[0; 0x5000]].concat();
    for (bytes, alert) in [
        (record(b"\x01\x00\x00\x02\x03\x03"), Some(AlertDescription::DecodeError)),
        // A `Finished` message before the handshake has begun.
        (record(b"\x14\x00\x00\x00"), Some(AlertDescription::UnexpectedMessage)),
        (b"\x16GET / HTTP/1.1\r\n\r\n".to_vec(), Some(AlertDescription::DecodeError)),
        (b"\x16\xff\xff\xff\xff\xff".to_vec(), Some(AlertDescription::DecodeError)),
        (long, None),
        // A second message that is not encrypted with the agreed keys.
        ([client_hello(), b"\x17\x03\x03\x00\x11".to_vec(), vec![7; 17]].concat(), None),
        // A client that offers TLS 1.2 and nothing newer.
        (tls12_hello(), Some(AlertDescription::ProtocolVersion)),
    ] {
        let mut client = server.client_with(&bytes);
        let sent = rest(&mut client);
        // An unencrypted alert ends the answer: record type, version, length 2, fatal, code.
        match alert {
            Some(alert) => assert_eq!(sent, [0x15, 3, 3, 0, 2, 2, alert.into()], "{bytes:02x?}"),
            None => assert!(sent.len() >= 7, "{bytes:02x?}: {sent:02x?}"),
        }
    }
    // Damaged handshakes cause no other reaction.
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..200 {
        let mut bytes = client_hello();
        for _ in 0..4 {
            let at = rng.usize(1..bytes.len());
            bytes[at] = rng.u8(..);
        }
        let mut client = server.client_with(&bytes);
        client.shutdown(Shutdown::Write).unwrap();
        rest(&mut client);
    }
    round_trip(&mut server.tls_client(), b"{}");
    wait_until("all have left", || server.stats.clients() == 0);
    wait_until("buffers are freed", || server.stats.buffered_bytes() == 0);
    assert_eq!(server.stop(), ["opened", "frame", "closed"]);
}

fn tls12_hello() -> Vec<u8> {
    let config = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS12])
        .unwrap()
        .with_root_certificates(RootCertStore::empty())
        .with_no_client_auth();
    let mut hello = Vec::new();
    let name = ServerName::try_from("x.samira").unwrap();
    ClientConnection::new(Arc::new(config), name).unwrap().write_tls(&mut hello).unwrap();
    hello
}

#[test]
fn unknown_protocol_inside_tls_is_closed_without_a_reply() {
    let server = Server::start(config());
    let hello = client_hello();
    for first in
        [hello.as_slice(), &[wire::limits::WATCH_PREFACE], b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", b"GET / HTTP/1.1"]
    {
        let mut client = server.tls_client();
        client.write_all(first).unwrap();
        assert_eq!(end(&mut client).unwrap(), b"", "{first:02x?}");
    }
    assert_eq!(server.stop(), [""; 0], "the service saw no connection");
}

#[test]
fn large_transfers_keep_their_order_in_both_directions() {
    let server = Server::start(config());
    let client = server.tls_client();
    let requests: Vec<u8> = (0..100_000).flat_map(|n| format!("{{\"n\":{n}}}").into_bytes()).collect();
    assert!(requests.len() > 1 << 20);
    let (mut connection, mut socket) = (client.conn, client.sock);
    connection.complete_io(&mut socket).unwrap();
    // With blocking sockets each side would wait for the other, so the client writes only as much as the socket
    // accepts.
    socket.set_nonblocking(true).unwrap();
    let mut got = Vec::new();
    let mut sent = 0;
    wait_until("everything is back", || {
        while connection.wants_write() {
            match connection.write_tls(&mut socket) {
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) => panic!("{error}"),
            }
        }
        sent += connection.writer().write(&requests[sent..]).unwrap();
        match connection.read_tls(&mut socket) {
            Ok(0) => panic!("closed after {} bytes", got.len()),
            Ok(_) => drop(connection.process_new_packets().unwrap()),
            Err(error) => assert_eq!(error.kind(), ErrorKind::WouldBlock),
        }
        let mut chunk = [0; 1 << 16];
        while let Ok(count @ 1..) = connection.reader().read(&mut chunk) {
            got.extend_from_slice(&chunk[..count]);
        }
        got.len() == requests.len()
    });
    assert!(got == requests);
    // A request that takes many records, and its reply.
    socket.set_nonblocking(false).unwrap();
    let mut client = StreamOwned::new(connection, socket);
    let large = json_of(wire::limits::REQUEST_BYTES_MAX);
    round_trip(&mut client, &large);
    wait_until("buffers are freed", || server.stats.buffered_bytes() == 0);
}

#[test]
fn tls_client_that_never_reads_gets_backpressure_and_is_closed() {
    check_stalled_client(Server::tls_client);
}

#[test]
fn close_notify_is_answered_after_the_last_reply() {
    let server = Server::start(config());
    let mut client = server.tls_client();
    client.write_all(br#"{"a":1}{"b":2}"#).unwrap();
    client.conn.send_close_notify();
    client.flush().unwrap();
    assert_eq!(end(&mut client).unwrap(), br#"{"a":1}{"b":2}"#);
    wait_until("it has left", || server.stats.clients() == 0);

    let mut idle = server.served_tls_client();
    idle.conn.send_close_notify();
    idle.flush().unwrap();
    assert_eq!(end(&mut idle).unwrap(), b"");
}

#[test]
fn server_sends_close_notify_on_close_and_shutdown() {
    let server = Server::start(config());
    let mut bad = server.tls_client();
    bad.write_all(b"{}]]]]").unwrap();
    assert_eq!(end(&mut bad).unwrap(), b"{}bad");
    let mut idle = server.served_tls_client();
    let mut busy = server.tls_client();
    busy.write_all(br#"{"a":1}"#).unwrap();
    wait_until("the request was read", || busy.sock.peek(&mut [0]).is_ok());
    server.stop();
    assert_eq!(end(&mut busy).unwrap(), br#"{"a":1}"#);
    assert_eq!(end(&mut idle).unwrap(), b"");
}

#[test]
fn truncated_record_closes_cleanly() {
    let server = Server::start(config());
    let mut client = server.served_tls_client();
    client.conn.writer().write_all(b"{}").unwrap();
    let mut record = Vec::new();
    client.conn.write_tls(&mut record).unwrap();
    client.sock.write_all(&record[..record.len() - 1]).unwrap();
    wait_until("half a record is held", || server.stats.buffered_bytes() > 0);
    client.sock.shutdown(Shutdown::Write).unwrap();
    end(&mut client).unwrap();
    wait_until("it has left", || server.stats.clients() == 0);
    wait_until("buffers are freed", || server.stats.buffered_bytes() == 0);
    assert_eq!(server.stop(), ["opened", "frame", "closed"]);
}

#[test]
fn tampered_record_closes_the_connection() {
    let server = Server::start(config());
    let mut client = server.served_tls_client();
    client.conn.writer().write_all(b"{}").unwrap();
    let mut record = Vec::new();
    client.conn.write_tls(&mut record).unwrap();
    *record.last_mut().unwrap() ^= 1;
    client.sock.write_all(&record).unwrap();
    let error = client.read(&mut [0]).unwrap_err();
    let alert = rustls::Error::AlertReceived(AlertDescription::BadRecordMac);
    assert_eq!(error.get_ref().unwrap().downcast_ref(), Some(&alert));
    assert_eq!(server.stop(), ["opened", "frame", "closed"]);
}

#[test]
fn supports_key_update() {
    let server = Server::start(config());
    let mut client = server.tls_client();
    for _ in 0..3 {
        round_trip(&mut client, b"{}");
        client.conn.refresh_traffic_keys().unwrap();
    }
    round_trip(&mut client, b"{}");
}

#[test]
fn partial_record_times_out() {
    let mut rig = Rig::new();
    let (mut client, _) = rig.tls_request(&[], frame);
    rig.settle();
    assert_eq!(rig.poll_loop.timeout(), None);
    client.sock.write_all(&[0x17, 3, 3]).unwrap();
    rig.step_until("it is held", |rig| rig.buffered_bytes() > 0);
    rig.poll_loop.expire(now() + FRAME_TIMEOUT);
    assert_eq!((rig.clients(), rig.buffered_bytes()), (0, 0));
}

#[test]
fn half_open_handshakes_time_out_without_blocking_others() {
    let server = Server::start(Config { handshake_timeout: Duration::from_millis(500), ..config() });
    let mut served = server.served_tls_client();
    let hello = client_hello();
    let mut silent: Vec<_> = (0..300)
        .map(|i| {
            let mut client = server.client();
            // Some clients have sent nothing, some a part of the handshake, and some still owe their second message.
            client.write_all(&hello[..[0, 1, 100, hello.len()][i % 4]]).unwrap();
            client
        })
        .collect();
    round_trip(&mut served, b"{}");
    round_trip(&mut server.tls_client(), b"{}");
    for client in &mut silent {
        rest(client);
    }
    round_trip(&mut served, b"{}");
    wait_until("only one is left", || server.stats.clients() == 1);
    wait_until("buffers are freed", || server.stats.buffered_bytes() == 0);
}

#[test]
fn handshakes_per_pass_are_bounded() {
    let mut rig = Rig::new();
    let hello = client_hello();
    let mut clients: Vec<_> = (0..3 * HANDSHAKES_PER_PASS).map(|_| connect(rig.address)).collect();
    // The loop accepts all clients before any of them sends data.
    while rig.clients() < clients.len() {
        rig.step();
    }
    for client in &mut clients {
        client.write_all(&hello).unwrap();
        client.set_nonblocking(true).unwrap();
    }
    let answered = |clients: &[TcpStream]| clients.iter().filter(|client| client.peek(&mut [0]).is_ok()).count();
    let mut before = 0;
    while before < clients.len() {
        rig.step();
        let after = answered(&clients);
        assert!(after - before <= HANDSHAKES_PER_PASS, "{} in one pass", after - before);
        if after > 0 && after < clients.len() {
            assert!(rig.poll_loop.has_work(), "the others must not wait for the next tick of a large site");
        }
        before = after;
    }
}

#[test]
fn plaintext_off_means_tls_only() {
    let server = Server::start(Config { plaintext: Plaintext::Off, ..config() });
    let answer: serde_json::Value = serde_json::from_slice(&rest(&mut server.client_with(b"{}"))).unwrap();
    assert_eq!(answer["status"], "error");
    assert!(answer["message"].as_str().unwrap().contains("start the node with --plaintext any"));
    let sent = rest(&mut server.client_with(&PREFACE));
    assert_eq!(bye_code(Codec::Samira2, sent.strip_prefix(&PREFACE).unwrap()), v2::Code::PlaintextRefused);
    drop(server.served_tls_client());
    assert_eq!(server.stop().iter().filter(|event| **event == "opened").count(), 1);
}

#[test]
fn client_over_the_limit_is_refused_inside_tls() {
    let server = Server::start(Config { max_clients: 1, ..config() });
    let _first = server.served_tls_client();
    let mut surplus = server.tls_client();
    surplus.write_all(SAMIRA_REQUEST).unwrap();
    assert_eq!(end(&mut surplus).unwrap(), Refusal::Capacity.encode(Codec::Samira1));
    for (alpn, codec) in [(&[][..], Codec::Json), (&[ALPN_CLIENT][..], Codec::Json2)] {
        let mut surplus = StreamOwned::new(session(alpn), server.client());
        surplus.write_all(b"{}").unwrap();
        assert_eq!(end(&mut surplus).unwrap(), Refusal::Capacity.encode(codec));
    }
}

#[test]
fn push_overflow_closes_a_tls_client() {
    let mut rig = Rig::new();
    let (_client, conn) = rig.tls_request(&[], frame);
    let piece = OUTBOX_PUSH_BYTES_MAX / 4;
    let mut pieces = 0;
    while rig.clients() == 1 {
        rig.deliver(vec![Outgoing::push(conn, vec![0; piece])]);
        pieces += 1;
        assert!(pieces < 1024, "it is never closed");
    }
    assert_eq!(rig.buffered_bytes(), 0);
}

#[test]
fn idle_tls_clients_cost_no_buffers_and_no_loop_passes() {
    check_idle_clients(Server::tls_client);
}
