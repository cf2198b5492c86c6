//! The formats of all releases, which must never change. docs/releasing.md says when to add a row.

use sha2::{Digest, Sha256};
use wire::replication::command::CLUSTER_VERSION;

use crate::schema::MIGRATIONS;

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
