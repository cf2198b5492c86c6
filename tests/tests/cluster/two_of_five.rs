//! A cluster of five nodes stays available when any two crash at the same time.

use tests::cluster::Cluster;
use tests::load::Load;
use tests::now;

#[test]
fn five_nodes_tolerate_any_two_simultaneous_crashes() {
    let cluster = Cluster::start(5);
    let load = Load::start(&cluster, 6);
    load.wait_for_more(50);
    let pairs = (0..5).flat_map(|one| (one + 1..5).map(move |other| [one, other]));
    for pair in pairs {
        // Over all pairs, both cases occur: two followers die, or the leader and a follower.
        let led = pair.contains(&cluster.leader());
        let killed = now();
        cluster.kill_together(&pair);
        load.wait_for_more(50);
        eprintln!(
            "nodes {pair:?} killed (leader among them: {led}): interruption {:?}",
            load.ledger.interruption(killed)
        );
        cluster.start_together(&pair);
        cluster.wait_voters(5);
    }
    load.end(&cluster);
}
