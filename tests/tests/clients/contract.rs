//! Checks of the crate `contract` with a real cluster. The client library is tested with an imitation that passes the
//! same checks.

use contract::Connector;
use tests::cluster::Cluster;
use wire::codec::Codec;

#[test]
fn a_node_keeps_what_clients_rely_on_with_a_majority_and_without() {
    for codec in Codec::V2 {
        let cluster = Cluster::start(3);
        let connector = Connector { address: cluster.nodes[0].address(), codec };
        let known = contract::with_a_majority(connector).unwrap();
        cluster.kill_together(&[1, 2]);
        contract::without_a_majority(connector, &known).unwrap();
        cluster.start_together(&[1, 2]);
        cluster.wait_voters(3);
        contract::again_with_a_majority(connector, &known).unwrap();
        cluster.stop();
    }
}
