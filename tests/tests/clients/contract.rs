//! Runs the checks of the `contract` crate against a real cluster. The client library is tested against a mock node
//! that passes the same checks.

use contract::Connector;
use harness::cluster::Cluster;
use wire::codec::Codec;

/// One codec is enough, because both decode to the same requests. Each write without a quorum is held for ten seconds.
#[test]
fn node_meets_the_client_contract_with_and_without_quorum() {
    let cluster = Cluster::start(3);
    let connector = Connector { address: cluster.nodes[0].address(), codec: Codec::Samira2 };
    let known = contract::with_a_majority(connector).unwrap();
    cluster.kill_together(&[1, 2]);
    contract::without_a_majority(connector, &known).unwrap();
    cluster.restart(&[1, 2]);
    contract::again_with_a_majority(connector, &known).unwrap();
    cluster.stop();
}
