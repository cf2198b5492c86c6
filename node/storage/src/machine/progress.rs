//! The position of `state.db` in the Raft log.

use std::path::Path;

use chat_state::state::NextIds;
use node_base::tunables::cluster_version;
use rusqlite::{Connection, params};
use wire::replication::entry::{LogId, Membership};

use crate::schema::OpenError;
use crate::tables::rows::{self, Prepared as _, sql};

/// Apply progress of a database: the single row of table `progress`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Progress {
    /// Last applied entry.
    pub(crate) applied: Option<LogId>,
    /// Log id of the membership entry.
    pub(crate) membership_log_id: Option<LogId>,
    pub(crate) membership: Membership,
    /// Chained hash of the state.
    pub(crate) state_hash: [u8; 32],
    pub(crate) next: NextIds,
    /// Highest cluster version of any applied entry.
    pub(crate) cluster_version: u16,
}

impl Progress {
    /// The last applied entry.
    pub fn applied(&self) -> Option<LogId> {
        self.applied
    }

    /// Members as of that entry.
    pub fn membership(&self) -> &Membership {
        &self.membership
    }

    /// Chained hash of the state.
    pub fn state_hash(&self) -> [u8; 32] {
        self.state_hash
    }

    /// Rejects a state whose cluster version this process does not support. It would apply later entries incorrectly.
    pub(crate) fn check_cluster_version(&self, path: &Path) -> Result<(), OpenError> {
        let found = self.cluster_version;
        let known = cluster_version();
        if found > known { Err(OpenError::ClusterVersion { path: path.to_owned(), found, known }) } else { Ok(()) }
    }

    /// Reads the row, or writes the first one into a new database.
    pub(crate) fn load_or_begin(connection: &Connection) -> rusqlite::Result<Progress> {
        if let Some(progress) = Progress::load(connection)? {
            return Ok(progress);
        }
        let progress = Progress {
            applied: None,
            membership_log_id: None,
            membership: Membership::default(),
            state_hash: [0; 32],
            next: NextIds { user: 1, conversation: 1, message: 1 },
            cluster_version: 0,
        };
        progress.store(connection)?;
        Ok(progress)
    }

    /// Reads the row, if there is one.
    pub(crate) fn load(connection: &Connection) -> rusqlite::Result<Option<Progress>> {
        connection.find_one(
            "SELECT applied, membership_log_id, membership, state_hash, next_user, next_conversation, next_message,
                    cluster_version
             FROM progress",
            [],
            |row| {
                Ok(Progress {
                    applied: rows::optional_blob(row, 0)?,
                    membership_log_id: rows::optional_blob(row, 1)?,
                    membership: rows::optional_blob(row, 2)?.unwrap_or_default(),
                    state_hash: row.get(3)?,
                    next: NextIds {
                        user: rows::u64_at(row, 4)?,
                        conversation: rows::u64_at(row, 5)?,
                        message: rows::u64_at(row, 6)?,
                    },
                    cluster_version: row.get(7)?,
                })
            },
        )
    }

    pub(super) fn store(&self, connection: &Connection) -> rusqlite::Result<()> {
        let blob = |id: &LogId| wire::replication::encode(id);
        connection.write(
            "INSERT INTO progress (only, applied, membership_log_id, membership, state_hash, next_user,
                                   next_conversation, next_message, cluster_version)
             VALUES (0, ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)
             ON CONFLICT (only) DO UPDATE SET applied = ?1, membership_log_id = ?2, membership = ?3,
                state_hash = ?4, next_user = ?5, next_conversation = ?6, next_message = ?7, cluster_version = ?8",
            params![
                self.applied.as_ref().map(blob),
                self.membership_log_id.as_ref().map(blob),
                wire::replication::encode(&self.membership),
                self.state_hash,
                sql(self.next.user),
                sql(self.next.conversation),
                sql(self.next.message),
                self.cluster_version,
            ],
        )
    }
}
