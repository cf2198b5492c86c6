//! A short chaos run. `cargo xtask chaos` runs long ones.

use chaos::campaign::{LOG_ENTRIES, Settings, run};
use harness::cluster::Cluster;
use harness::legacy_client::Client;
use harness::netns::Lan;
use harness::oracle::{Ledger, WriteOutcome};
use wire::codec::Codec;

#[test]
fn short_chaos_run_violates_no_invariant() {
    // Without namespaces the campaign would leave out some faults.
    let Some(_) = Lan::for_test(0) else { return };
    let log_entries = LOG_ENTRIES.into();
    let settings = Settings { seed: 20, seconds: 10, nodes: 3, clients: 6, rate: 300, only: None, log_entries };
    let outcome = run(&settings, &|event| eprintln!("{event}"));
    eprintln!("{}", outcome.report);
    assert!(outcome.report.violations.is_empty(), "seed {}: see above, and {:?}", settings.seed, outcome.evidence);
    assert!(outcome.report.stored > 0 && !outcome.report.faults.is_empty(), "nothing was tried");
}

/// The short run rarely deletes a message of a later term, whose stored id differs from the one that clients see.
#[test]
fn oracle_recognizes_a_deletion_after_an_election() {
    let (cluster, ledger) = (Cluster::start(1), Ledger::default());
    cluster.stop();
    cluster.restart(&[0]);
    let (mut client, chat) = Client::with_notes(cluster.nodes[0].address(), Codec::Json, "ann").unwrap();
    ledger.record("note", || client.send(&chat, "ann", "note")).unwrap();
    let message = [(client.messages(&chat, "ann").unwrap()[0].id, "note")];
    ledger.deletion_begins(&message);
    client.delete_messages(&chat, "ann", &[0]).unwrap();
    ledger.deletion_ends(&message, WriteOutcome::Stored);
    cluster.stop();
    ledger.check(&cluster.nodes);
}
