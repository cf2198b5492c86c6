//! Smoke tests of a single node: startup, both codecs, idling and shutdown.

use harness::cluster::Cluster;
use harness::legacy_client::{CallError, Client};
use harness::usage::process_ticks;
use harness::{now, wait_until};
use wire::codec::Codec;
use wire::legacy::Request;
use wire::legacy::reply::{HelloReply, LimitReply, Status};

/// Requests that a client sends before it reads the first reply, more than the server accepts without answers.
const PIPELINED: usize = 3000;

#[test]
fn a_node_reports_ready_serves_both_codecs_and_stops_when_asked() {
    let cluster = Cluster::empty();
    let node = cluster.new_node("n1");
    let fields = node.start(None);
    for (key, value) in [("name", "n1"), ("role", "leader"), ("data_dir", node.dir.to_str().unwrap())] {
        assert_eq!(fields.get(key).map(String::as_str), Some(value), "{key}");
    }
    assert!(!fields["cluster"].is_empty());
    for codec in Codec::LEGACY {
        let mut client = Client::open(node.address(), codec).unwrap();
        let reply: HelloReply<String> = client.call_raw(&wire::legacy::Hello::new("c1")).unwrap();
        assert_eq!((reply.status, reply.message.as_str()), (Status::Connected, "Successfully connected as c1"));
    }
    let status = node.status().unwrap();
    assert_eq!((status.role.as_str(), status.leader.as_deref()), ("leader", Some("n1")));
    node.stop();
    assert!(!node.dir.join("admin.sock").exists(), "the administration socket is left behind");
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
