//! Members of the cluster, the keys of nodes, and the nodes that were removed.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::{Connection, Row, params};
use wire::replication::command::AuthorityStage;
use wire::replication::entry::Membership;

use super::rows::{self, Prepared as _};
use crate::chat::state::{KnownAuthority, RemovedNode};

/// The members as of the last applied entry, the keys of nodes, the authorities, and the nodes that operators removed.
///
/// A removal is first noted here, and then carried out by a change of the members. Until that change the node still
/// belongs to the cluster, because the change may need its vote. So a node is refused only if it is noted as removed
/// and is no member. To be no member is not enough, because this replica may not know a newcomer yet.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Roster {
    /// All removals ever, by node id.
    pub removed: BTreeMap<u64, RemovedNode>,
    /// Ids of the members, learners too.
    pub members: BTreeSet<u64>,
    /// SHA-256 of the public key of each node with a noted key, by node id. Empty in a cluster that has never run under
    /// rules that note keys.
    pub keys: BTreeMap<u64, [u8; 32]>,
    /// The authority in force and its successor, in this order. Empty until the first one is about to be replaced.
    pub authorities: Vec<KnownAuthority>,
    /// Newest rule level of any applied entry. The rules in force never go back behind it.
    pub rule_level: u16,
}

impl Roster {
    pub(super) fn load(connection: &Connection, membership: &Membership, rule_level: u16) -> rusqlite::Result<Roster> {
        let removed = connection.find_all("SELECT node, name, by, time_ms FROM removed_nodes", [], |row| {
            let node = RemovedNode { name: row.get(1)?, by: row.get(2)?, time_ms: rows::u64_at(row, 3)? };
            Ok((rows::u64_at(row, 0)?, node))
        })?;
        let key = |row: &Row<'_>| Ok((rows::u64_at(row, 0)?, row.get(1)?));
        let keys = connection.find_all("SELECT node, key FROM node_keys", [], key)?;
        Ok(Roster {
            removed: removed.into_iter().collect(),
            members: membership.nodes.iter().map(|member| member.id).collect(),
            keys: keys.into_iter().collect(),
            authorities: authorities(connection)?,
            rule_level,
        })
    }

    /// The removal of a node, once it was carried out. Such a node must be refused.
    pub fn outcast(&self, node: u64) -> Option<&RemovedNode> {
        self.removed.get(&node).filter(|_| !self.members.contains(&node))
    }
}

/// The authorities, the oldest first.
pub(super) fn authorities(connection: &Connection) -> rusqlite::Result<Vec<KnownAuthority>> {
    connection.find_all("SELECT certificate, stage FROM authorities ORDER BY number", [], |row| {
        let stage = match row.get(1)? {
            0 => AuthorityStage::Offered,
            1 => AuthorityStage::Adopted,
            2 => AuthorityStage::Sole,
            other => return Err(rusqlite::Error::IntegralValueOutOfRange(1, other)),
        };
        Ok(KnownAuthority { certificate: row.get(0)?, stage })
    })
}

/// Moves an authority to a stage, and deletes those that it replaces.
pub(super) fn set_authority(
    connection: &Connection,
    certificate: &[u8],
    stage: AuthorityStage,
) -> rusqlite::Result<()> {
    // An offered authority is always deleted. Either another offer replaces it, or the adopted authority is the offered
    // one itself.
    let replaced = match stage {
        AuthorityStage::Offered | AuthorityStage::Adopted => "DELETE FROM authorities WHERE stage = 0",
        AuthorityStage::Sole => "DELETE FROM authorities",
    };
    connection.write(replaced, [])?;
    connection.write(
        "INSERT INTO authorities (number, certificate, stage)
         VALUES ((SELECT ifnull(max(number), 0) + 1 FROM authorities), ?1, ?2)",
        params![certificate, stage as i64],
    )
}

/// Deletes the keys of nodes that are neither members nor removed.
pub(super) fn drop_orphan_keys(connection: &Connection, membership: &Membership) -> rusqlite::Result<()> {
    let not_removed = "SELECT node FROM node_keys WHERE node NOT IN (SELECT node FROM removed_nodes)";
    for node in connection.find_all(not_removed, [], |row| rows::u64_at(row, 0))? {
        if membership.nodes.iter().all(|member| member.id != node) {
            connection.write("DELETE FROM node_keys WHERE node = ?1", [rows::sql(node)])?;
        }
    }
    Ok(())
}
