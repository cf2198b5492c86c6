//! Push notifications for messages across a change of the leader.

use std::net::Ipv4Addr;

use harness::cluster::{Cluster, json_answer};
use harness::v2_client::{password, signup};
use harness::{WAIT_TIMEOUT, expect_reply, ntfy, rooms, wait_until};
use wire::v2::{Request, request};

#[test]
fn new_leader_sends_the_push_that_was_held_back_for_merging() {
    let cluster = Cluster::start(3);
    let (leader, follower) = (&cluster.nodes[cluster.leader()], &cluster.nodes[cluster.follower()]);
    let notifications = ntfy::start(follower).unwrap();
    let [mut ann, mut bob] = ["ann", "bob"].map(|name| {
        let mut client = rooms::greet(Ipv4Addr::LOCALHOST, follower.address()).unwrap();
        client.authenticate(signup(name, &password(name))).unwrap().unwrap();
        client
    });
    let topic = ntfy::subscribe(&mut bob).unwrap();
    let mut write_to_bob = |text| {
        let send = request::Send { username: "bob", text, seq: ann.take_seq(), ..request::Send::default() };
        ann.ask(Request::Send(send), expect_reply!(Sent(_sent) => ())).unwrap();
    };
    write_to_bob("first");
    notifications.recv_timeout(WAIT_TIMEOUT).unwrap();

    write_to_bob("second");
    wait_until("a waiting push", || json_answer(&leader.cli(&["push", "--json"])).unwrap()["queued"] == 1);
    let applied = || follower.status().map(|status| status.applied);
    let before = applied();
    wait_until("the leader to save its progress", || applied() > before);
    cluster.settle();
    leader.kill();
    assert_eq!(notifications.recv_timeout(WAIT_TIMEOUT).unwrap().topic, topic);
}
