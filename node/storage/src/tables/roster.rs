//! Members of the cluster, the keys of nodes, and the nodes that were removed.

use std::collections::{BTreeMap, BTreeSet};

use chat_state::state::{KnownCa, RemovedNode};
use chat_state::time::VerifiedDate;
use rusqlite::{Connection, Row, params};
use wire::replication::command::CaStage;
use wire::replication::entry::{LogId, Membership};

use super::rows::{self, Prepared as _};

/// The members as of the last applied entry, the node keys, the CAs, and the nodes that operators removed.
///
/// A removal is first recorded here, and then carried out by a membership change. Until then the node still belongs to
/// the cluster, because the change may need its vote. So a node is rejected only if it is recorded as removed and is
/// not a member. Not being a member is not enough, because this replica may not know a joining node yet.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Roster {
    /// All removals ever, by node id.
    pub removed: BTreeMap<u64, RemovedNode>,
    /// Ids of the members, learners too.
    pub members: BTreeSet<u64>,
    /// Log index of the entry that lists these members; 0 if there is none yet.
    pub members_index: u64,
    /// See [`chat_state::state::Rows::remaining_voters`].
    pub remaining_voters: Vec<Vec<u64>>,
    /// SHA-256 of each recorded node public key, by node id.
    pub keys: BTreeMap<u64, [u8; 32]>,
    /// The active CA and its successor, in this order. Empty until the first CA rotation starts.
    pub known_cas: Vec<KnownCa>,
    /// Revision and value of each cluster record, by its id.
    pub cluster_records: BTreeMap<u8, (u64, Vec<u8>)>,
    /// The latest checkpoint of the cluster's time; `None` before the first.
    pub date: Option<VerifiedDate>,
    /// Number of backups that administrators have asked for. A node makes one when this number rises.
    pub backup_requests: u64,
}

impl Roster {
    pub(crate) fn load(
        connection: &Connection,
        membership: &Membership,
        entry: Option<LogId>,
    ) -> rusqlite::Result<Roster> {
        let removed = connection.find_all("SELECT node, name, by, time_ms FROM removed_nodes", [], |row| {
            let node = RemovedNode { name: row.get(1)?, by: row.get(2)?, time_ms: rows::u64_at(row, 3)? };
            Ok((rows::u64_at(row, 0)?, node))
        })?;
        let key = |row: &Row<'_>| Ok((rows::u64_at(row, 0)?, row.get(1)?));
        let keys = connection.find_all("SELECT node, key FROM node_keys", [], key)?;
        Ok(Roster {
            removed: removed.into_iter().collect(),
            members: membership.nodes.iter().map(|member| member.id).collect(),
            members_index: entry.map_or(0, |entry| entry.index),
            remaining_voters: remaining_voters(connection, membership)?,
            keys: keys.into_iter().collect(),
            known_cas: known_cas(connection)?,
            cluster_records: cluster_records(connection)?,
            date: verified_date(connection)?,
            backup_requests: connection.count("SELECT ifnull(max(count), 0) FROM backup_requests", [])?,
        })
    }

    /// The removal of a node, once it was carried out. Such a node must be refused.
    pub fn completed_removal(&self, node: u64) -> Option<&RemovedNode> {
        self.removed.get(&node).filter(|_| !self.members.contains(&node))
    }
}

pub(crate) fn remaining_voters(connection: &Connection, membership: &Membership) -> rusqlite::Result<Vec<Vec<u64>>> {
    let removed = connection.find_all("SELECT node FROM removed_nodes", [], |row| rows::u64_at(row, 0))?;
    let remaining = |voters: &Vec<u64>| voters.iter().copied().filter(|node| !removed.contains(node)).collect();
    Ok(membership.configs.iter().map(remaining).collect())
}

/// The CAs, oldest first.
pub(crate) fn known_cas(connection: &Connection) -> rusqlite::Result<Vec<KnownCa>> {
    connection.find_all("SELECT certificate, stage FROM authorities ORDER BY number", [], |row| {
        let stage = match row.get(1)? {
            0 => CaStage::Offered,
            1 => CaStage::Adopted,
            2 => CaStage::Sole,
            other => return Err(rusqlite::Error::IntegralValueOutOfRange(1, other)),
        };
        Ok(KnownCa { certificate: row.get(0)?, stage })
    })
}

/// Reads [`Roster::date`].
pub(crate) fn verified_date(connection: &Connection) -> rusqlite::Result<Option<VerifiedDate>> {
    connection.find_one("SELECT time_ms, has_jumped FROM verified_date", [], |row| {
        Ok(VerifiedDate { time_ms: rows::u64_at(row, 0)?, has_jumped: row.get(1)? })
    })
}

/// Reads [`Roster::cluster_records`].
pub(crate) fn cluster_records(connection: &Connection) -> rusqlite::Result<BTreeMap<u8, (u64, Vec<u8>)>> {
    let record = |row: &Row<'_>| Ok((row.get(0)?, (rows::u64_at(row, 1)?, row.get(2)?)));
    connection.find_all("SELECT id, revision, value FROM cluster_records", [], record).map(BTreeMap::from_iter)
}

/// Moves a CA to a rotation stage, and deletes the CAs that it replaces.
pub(crate) fn set_ca_stage(connection: &Connection, certificate: &[u8], stage: CaStage) -> rusqlite::Result<()> {
    // An offered CA is always deleted: either a new offer replaces it, or it is the one being adopted.
    let replaced = match stage {
        CaStage::Offered | CaStage::Adopted => "DELETE FROM authorities WHERE stage = 0",
        CaStage::Sole => "DELETE FROM authorities",
    };
    connection.write(replaced, [])?;
    connection.write(
        "INSERT INTO authorities (number, certificate, stage)
         VALUES ((SELECT ifnull(max(number), 0) + 1 FROM authorities), ?1, ?2)",
        params![certificate, stage as i64],
    )
}

/// Deletes the keys of nodes that are neither members nor removed.
pub(crate) fn drop_orphan_keys(connection: &Connection, membership: &Membership) -> rusqlite::Result<()> {
    let not_removed = "SELECT node FROM node_keys WHERE node NOT IN (SELECT node FROM removed_nodes)";
    for node in connection.find_all(not_removed, [], |row| rows::u64_at(row, 0))? {
        if membership.nodes.iter().all(|member| member.id != node) {
            connection.write("DELETE FROM node_keys WHERE node = ?1", [rows::sql(node)])?;
        }
    }
    Ok(())
}
