//! Smoke tests of a single node: startup and its errors, both codecs, idling and shutdown.

use tests::bench::usage::process_ticks;
use tests::cluster::Cluster;
use tests::legacy_client::{CallError, Client};
use tests::{now, wait_until};
use wire::codec::Codec;
use wire::legacy::Request;
use wire::legacy::reply::{HelloReply, LimitReply, Status};

/// Requests that a client sends before it reads the first reply, more than the server accepts without answers.
const PIPELINED: usize = 3000;

#[test]
fn a_node_serves_both_codecs_and_stops_when_asked() {
    let mut cluster = Cluster::empty();
    let address = cluster.add_node().address();
    for codec in Codec::LEGACY {
        let mut client = Client::open(address, codec).unwrap();
        let reply: HelloReply<String> = client.call_raw(&wire::legacy::Hello::new("c1")).unwrap();
        assert_eq!((reply.status, reply.message.as_str()), (Status::Connected, "Successfully connected as c1"));
    }
    let node = &cluster.nodes[0];
    let status = node.status().unwrap();
    assert_eq!((status.role.as_str(), status.leader.as_deref()), ("leader", Some("n1")));
    node.stop();
    assert!(!node.dir.join("admin.sock").exists(), "the administration socket is left behind");
}

#[test]
fn ready_line_has_the_fields_for_scripts() {
    let cluster = Cluster::empty();
    let node = cluster.new_node("alpha");
    let fields = node.start(None);
    for (key, value) in [("name", "alpha"), ("role", "leader"), ("data_dir", node.dir.to_str().unwrap())] {
        assert_eq!(fields.get(key).map(String::as_str), Some(value), "{key}");
    }
    assert!(!fields["cluster"].is_empty());
    assert_ne!(node.address().port(), 0, "a free port was chosen and told");
    node.stop();
}

#[test]
fn pipelined_requests_are_answered_in_order() {
    let mut cluster = Cluster::empty();
    let address = cluster.add_node().address();
    for (codec, name) in [(Codec::Json, "json"), (Codec::Samira1, "samira")] {
        let (mut client, chat) = Client::with_notes(address, codec, name).unwrap();
        let ask = client.encode(&Request::GetUserMessageLimit { username: name.into() });
        let mut burst = Vec::new();
        for i in 0..PIPELINED {
            // Each read must see all writes before it, and none after it.
            match i % 10 {
                0 => {
                    let limit = (i / 10 + 1).to_string();
                    burst.extend(client.encode(&Request::SaveSettings {
                        username: name.into(),
                        message_limit: limit.as_str().into(),
                    }));
                }
                9 => burst.extend(&ask),
                _ => burst.extend(client.encode_send(&chat, name, "note to self")),
            }
        }
        client.send_bytes(&burst).unwrap();
        for i in 0..PIPELINED {
            if i % 10 == 9 {
                let reply: LimitReply<String, String> = client.receive().unwrap();
                assert_eq!(reply.message_limit, (i / 10 + 1).to_string(), "request {i}");
            } else {
                client.receive_outcome().unwrap_or_else(|error| panic!("request {i}: {error}"));
            }
        }
    }
}

#[test]
fn fragmented_request_and_half_closed_client_are_served() {
    let mut cluster = Cluster::empty();
    let address = cluster.add_node().address();
    for codec in Codec::LEGACY {
        let mut client = Client::open(address, codec).unwrap();
        for byte in client.encode(&wire::legacy::Hello::new("c1")) {
            client.send_bytes(&[byte]).unwrap();
        }
        let reply: HelloReply<String> = client.receive().unwrap();
        assert_eq!(reply.status, Status::Connected);
        let last = client.encode(&Request::Unknown);
        client.send_bytes(&last).unwrap();
        client.finish().unwrap();
        let reply: wire::legacy::reply::Outcome<String> = client.receive().unwrap();
        assert_eq!(reply.error_message, "Invalid action");
        assert_eq!(client.receive_bytes().unwrap(), None, "then the end");
    }
}

#[test]
fn malformed_input_closes_only_its_own_connection() {
    let mut cluster = Cluster::empty();
    let address = cluster.add_node().address();
    let mut other = Client::connect(address, Codec::Json).unwrap();
    other.signup("other").unwrap();
    for garbage in [b"{]".as_slice(), b"\x07\xff\xff\xff\xff\0\0", b"GET / HTTP/1.1\r\n\r\n", b"\0\0\0\0"] {
        let mut client = Client::open(address, Codec::Json).unwrap();
        client.send_bytes(garbage).unwrap();
        client.finish().unwrap();
        // The node answers if the bytes choose a codec, and then closes the connection.
        while matches!(client.receive_bytes(), Ok(Some(_))) {}
    }
    other.login("other").unwrap();
    let node = &cluster.nodes[0];
    wait_until("only one client to be left", || node.status().is_some_and(|status| status.clients == 1));
}

#[test]
fn clients_over_the_connection_limit_are_refused() {
    let cluster = Cluster::empty();
    let mut node = cluster.new_node("n1");
    node.args = ["--max-clients".into(), "2".into()].into();
    node.start(None);
    let serve = |name| {
        let mut client = Client::connect(node.address(), Codec::Json).unwrap();
        client.signup(name).unwrap();
        client
    };
    let served = ["alice", "bob"].map(serve);
    for codec in Codec::LEGACY {
        match Client::connect(node.address(), codec) {
            Err(CallError::Refused(text)) => assert_eq!(text, "Server at maximum capacity"),
            _ => panic!("a third client was served"),
        }
    }
    drop(served);
    wait_until("a connection slot to be free", || Client::connect(node.address(), Codec::Samira1).is_ok());
    node.stop();
}

#[test]
fn idle_node_uses_no_cpu() {
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    let _idle: Vec<_> = (0..50).map(|_| Client::connect(node.address(), Codec::Json).unwrap()).collect();
    // Startup must be over, because it uses CPU time.
    node.wait_printed("prints the line to run");
    let pid = &node.pid().to_string();
    let (began, before) = (now(), process_ticks(pid));
    let mut used = 0;
    wait_until("two seconds to pass", || {
        used = process_ticks(pid) - before;
        began.elapsed().as_secs() >= 2
    });
    // A tick is 10 ms, so this is 3% of one CPU, with an unoptimised build.
    assert!(used <= 6, "{used} ticks of processor time in two idle seconds");
    cluster.nodes[0].stop();
}

#[test]
fn startup_failure_reports_cause_and_remedy() {
    let mut cluster = Cluster::empty();
    let first = cluster.add_node();
    let port = first.address();
    let check = |args: &[&str], code: i32, words: &str| {
        let mut node = cluster.new_node("other");
        node.args = args.iter().map(|arg| (*arg).into()).collect();
        let printed = node.fails(None, code);
        assert!(printed.contains(words), "{args:?}: {printed}");
    };
    check(&["--frobnicate"], 2, "--frobnicate");
    check(&["--join-code", "not a code"], 2, "not a join code");
    let mut twin = cluster.new_node("twin");
    twin.set_address(port);
    let printed = twin.fails(None, 1);
    assert!(printed.contains("in use") && printed.contains("--listen"), "{printed}");
    let same_dir = cluster.new_node("n1");
    let printed = same_dir.fails(None, 1);
    assert!(printed.contains(same_dir.dir.to_str().unwrap()), "it names the directory: {printed}");
}
