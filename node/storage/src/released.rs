//! The formats of all releases, which must never change. docs/releasing.md says when to add a row.

use std::fs;
use std::path::Path;

use sha2::{Digest, Sha256};
use wire::replication::command::CLUSTER_VERSION;

use crate::fault::FaultLatch;
use crate::machine::state::StateDb;
use crate::raft_log::entry::LogEntry;
use crate::schema::MIGRATIONS;
use crate::testing::open_log;

struct Release {
    version: &'static str,
    cluster_version: u16,
    /// SHA-256 of the release's step in [`MIGRATIONS`].
    migration: &'static str,
}

const RELEASES: &[Release] = &[
    Release {
        version: "0.1.0",
        cluster_version: 1,
        migration: "62100dc0fec05293fa7ea18db277f16339e17329b6033fea91cf422e599a6c3f",
    },
    Release {
        version: "0.2.0",
        cluster_version: 2,
        migration: "02ebef03a1910dae685afcb3db698e362fa5caa4e7c89b9ffad8eedea8003f3d",
    },
];

/// A database that has run a migration never runs it again, so an edit would reach only new clusters.
#[test]
fn released_migrations_are_unchanged() {
    for (release, migration) in RELEASES.iter().zip(MIGRATIONS) {
        let hash = data_encoding::HEXLOWER.encode(&Sha256::digest(migration));
        assert_eq!(hash, release.migration, "{} is released: make the change in the last migration", release.version);
    }
}

#[test]
fn each_release_has_one_cluster_version_and_one_migration() {
    let newest = RELEASES.last().unwrap();
    let unreleased = u16::from(newest.version != env!("CARGO_PKG_VERSION"));
    assert_eq!(CLUSTER_VERSION, newest.cluster_version + unreleased);
    assert_eq!(MIGRATIONS.len(), RELEASES.len() + usize::from(unreleased));
}

/// Replays the frozen logs of `tests/old`. Another hash means that a rule has changed for entries that are already stored.
#[test]
fn stored_entries_apply_as_they_did() {
    let old = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/old");
    let fixtures = fs::read_dir(old).unwrap().map(|entry| entry.unwrap().path());
    let fixtures = Vec::from_iter(fixtures.filter(|path| path.join("early-state.db").exists()));
    assert!(fixtures.len() >= RELEASES.len());

    for fixture in fixtures {
        let copy = tempfile::tempdir().unwrap();
        let files = fs::read_dir(fixture.join("data")).unwrap().map(|entry| entry.unwrap().path());
        for file in files.chain([fixture.join("early-state.db")]).filter(|path| path.is_file()) {
            fs::copy(&file, copy.path().join(file.file_name().unwrap())).unwrap();
        }
        let frozen = StateDb::open(&copy.path().join("state.db")).unwrap();
        let mut replayed = StateDb::open(&copy.path().join("early-state.db")).unwrap();
        let log = open_log(&copy.path().join("log.db"), FaultLatch::default());

        let next_index = |state: &StateDb| state.applied().map_or(0, |id| id.index + 1);
        let missing = next_index(&replayed)..next_index(&frozen);
        assert!(!missing.is_empty());
        let (entries, _) = log.read(missing, usize::MAX).unwrap();
        replayed.apply(entries.iter().map(LogEntry::as_wire)).unwrap();
        assert_eq!(replayed.state_hash(), frozen.state_hash(), "{}", fixture.display());
    }
}
