//! Leadership and reachability as reported to clients and operators, which must be correct even in an idle cluster.

use std::net::SocketAddr;
use std::time::Duration;

use harness::cluster::{Cluster, Node};
use harness::grpc::channel;
use harness::v2_client::{Client, leader_of};
use harness::{WAIT_TIMEOUT, now, wait_until};
use proto::v2::chat_server::SERVICE_NAME;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;
use wire::codec::Codec;
use wire::v2::Event;

/// Whether gRPC's health service reports the node as serving.
fn is_serving(address: SocketAddr) -> bool {
    let ask = async {
        let request = HealthCheckRequest { service: SERVICE_NAME.to_owned() };
        HealthClient::new(channel(address).await).check(request).await.unwrap().into_inner().status()
    };
    let status = harness::runtime().block_on(async { tokio::time::timeout(WAIT_TIMEOUT, ask).await.unwrap() });
    status == ServingStatus::Serving
}

/// Name of the leader that a new client receives.
fn welcome(node: &Node) -> Option<String> {
    Client::connect(node.address(), Codec::Samira2).unwrap().leader
}

/// Reads events until the list of nodes names this leader.
#[track_caller]
fn expect_pushed(client: &mut Client, leader: Option<&str>) {
    let names_it =
        |event: Event<'_>| matches!(event, Event::Nodes(nodes) if leader_of(&nodes.nodes).as_deref() == leader);
    client.wait_event(|event| names_it(event).then_some(())).unwrap();
}

#[test]
fn leader_without_quorum_stops_reporting_itself_as_leader() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let node = &cluster.nodes[leader];
    let mut clients = [Codec::Samira2, Codec::Json2].map(|codec| Client::connect(node.address(), codec).unwrap());
    assert!(is_serving(node.address()));
    let others = || cluster.nodes.iter().enumerate().filter(|(i, _)| *i != leader).map(|(_, node)| node);

    others().for_each(Node::freeze);
    clients.iter_mut().for_each(|client| expect_pushed(client, None));
    wait_until("the status to name no leader", || {
        node.status().is_some_and(|status| status.leader.is_none() && status.role == "candidate")
    });
    assert!(node.admin("members").unwrap()["leader"].is_null());
    assert_eq!(welcome(node), None);
    wait_until("the health to tell it", || !is_serving(node.address()));

    others().for_each(Node::thaw);
    wait_until("a leader that serves", || welcome(node).is_some() && is_serving(node.address()));
    cluster.wait_voters(3);
    cluster.stop();
}

#[test]
fn restarted_node_reports_the_leader() {
    let cluster = Cluster::start(3);
    let leader = cluster.nodes[cluster.leader()].name.clone();
    let node = &cluster.nodes[cluster.follower()];
    node.stop();
    node.start(None);
    wait_until("the status to name the leader", || node.status().is_some_and(|it| it.leader.as_ref() == Some(&leader)));
    wait_until("the welcome to name it", || welcome(node).as_ref() == Some(&leader));
    wait_until("the health to tell it", || is_serving(node.address()));
    cluster.stop();
}

/// Maximum time until a crash shows in the status. An idle link would detect it only after three seconds, which would
/// mislead an operator.
const SHOWN_WITHIN: Duration = Duration::from_millis(1500);

#[test]
fn killed_node_is_promptly_shown_as_unreachable() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let [dead, other] = [1, 2].map(|step| (leader + step) % 3);
    // New links may be silent for other reasons.
    cluster.settle();
    let name = &cluster.nodes[dead].name;
    cluster.nodes[dead].kill();
    let died = now();
    for index in [leader, other] {
        wait_until("the death to be shown", || {
            let status = cluster.nodes[index].admin("status").unwrap();
            let members = status["members"].as_array().unwrap();
            let away: Vec<_> = members.iter().filter(|member| member["connected"] == false).collect();
            away.len() == 1 && away[0]["name"] == **name && status["warning"].to_string().contains(&**name)
        });
    }
    assert!(died.elapsed() < SHOWN_WITHIN, "after {:?}", died.elapsed());

    cluster.nodes[leader].kill();
    let died = now();
    wait_until("the second death to be named", || {
        let status = cluster.nodes[other].admin("status").unwrap();
        status["reached"] == 1 && status["waiting_for"].to_string().contains("1 of 3 servers can be reached")
    });
    assert!(died.elapsed() < SHOWN_WITHIN, "after {:?}", died.elapsed());
    let removal = cluster.nodes[other].remove_member(name);
    let answer = removal.unwrap_err().to_string();
    assert!(
        answer.contains("Start them")
            && answer.contains("If they are permanently lost")
            && answer.contains("node recover --plan"),
        "{answer}"
    );
    cluster.restart(&[dead, leader]);
    cluster.finish();
}
