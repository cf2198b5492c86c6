//! The signals of calls between real nodes.

use std::net::Ipv4Addr;

use harness::cluster::{Cluster, Node};
use harness::origin::dial;
use harness::v2_client::Client;
use harness::{expect_reply, wait_until};
use wire::codec::Codec;
use wire::v2::call::{OwnedSignal, Signal, SignalKind};
use wire::v2::request::Hello;
use wire::v2::{Event, Request};

const SDP: &str = "candidate 192.0.2.77";

fn sign_up(node: &Node, name: &str) -> Client {
    let stream = dial(Ipv4Addr::LOCALHOST, node.address()).unwrap();
    let mut client = Client::greet_with(stream, Codec::Samira2, Hello { calls: true, ..Hello::default() }).unwrap();
    client.sign_up(name).unwrap();
    client
}

fn send(client: &mut Client, signal: Signal<'_>) {
    client.ask(Request::Signal(signal), expect_reply!(Signalled(_) => ())).unwrap();
}

fn receive(client: &mut Client, call: u64, kind: SignalKind) -> OwnedSignal {
    let wanted = |event: Event<'_>| match event {
        Event::Signal(signal) if signal.call == call && signal.kind == kind.number() => Some((&signal).into()),
        _ => None,
    };
    client.wait_event(wanted).unwrap()
}

/// Rings, accepts and offers. Nothing is repeated, so each signal has to arrive.
fn set_up_call(caller: &mut Client, callee: &mut Client, conversation: u64, call: u64) {
    let signal = |kind: SignalKind, from_endpoint, to_endpoint| Signal {
        conversation,
        call,
        kind: kind.number(),
        from_endpoint,
        to_endpoint,
        ..Signal::default()
    };
    send(caller, signal(SignalKind::Ring, 1, 0));
    receive(callee, call, SignalKind::Ring);
    send(callee, signal(SignalKind::Accept, 2, 1));
    receive(caller, call, SignalKind::Accept);
    send(caller, Signal { data: SDP, ..signal(SignalKind::Offer, 1, 2) });
    assert_eq!(receive(callee, call, SignalKind::Offer).data, SDP);
}

#[test]
fn signals_cross_nodes_beside_frozen_ones_and_without_a_majority() {
    let cluster = Cluster::start(5);
    let mut ann = sign_up(&cluster.nodes[3], "ann");
    let mut bob = sign_up(&cluster.nodes[4], "bob");
    let conversation = ann.open("bob").unwrap();
    cluster.settle();
    wait_until("the two nodes to have links to all others", || {
        cluster.nodes[3..].iter().all(|node| node.members().iter().all(|member| member["connected"] == true))
    });

    cluster.nodes[0].freeze();
    set_up_call(&mut ann, &mut bob, conversation, 1);
    cluster.kill_together(&[1, 2]);
    set_up_call(&mut bob, &mut ann, conversation, 2);

    assert!(cluster.nodes.iter().all(|node| !node.printed().contains(SDP)));
    cluster.nodes[0].thaw();
    cluster.start_together(&[1, 2]);
    cluster.finish();
}
