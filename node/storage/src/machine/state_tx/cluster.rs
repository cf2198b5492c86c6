//! Writes cluster-level changes to `state.db`: removed nodes, node keys, CAs, cluster records, join codes, skipped
//! ids, the verified date and requests for backups.

use chat_state::state::NextIds;
use chat_state::time::{JUMP_MS_MIN, VerifiedDate};
use rusqlite::params;
use wire::replication::command::CaStage;

use super::Tx;
use crate::tables::roster;
use crate::tables::rows::{Prepared as _, capped, sql};

/// Longest validity of a join code in milliseconds. Tied to the cluster version.
const JOIN_CODE_MS_MAX: u64 = 24 * 60 * 60 * 1000;

impl Tx<'_> {
    pub(super) fn remove_node(&mut self, node: u64, name: &str, by: &str, time_ms: u64) -> rusqlite::Result<()> {
        self.connection.write(
            "INSERT INTO removed_nodes (node, name, by, time_ms) VALUES (?1, ?2, ?3, ?4)",
            params![sql(node), name, by, sql(time_ms)],
        )?;
        self.roster_changed = true;
        Ok(())
    }

    pub(super) fn skip_numbers(&mut self, gap_id: &[u8; 16], after: u64, next: NextIds) -> rusqlite::Result<()> {
        self.connection.write(
            "INSERT INTO skipped_numbers (life, after, next) VALUES (?1, ?2, ?3)",
            params![gap_id, sql(after), sql(next.message)],
        )?;
        self.progress.next = next;
        Ok(())
    }

    pub(super) fn set_cluster_record(&mut self, id: u8, revision: u64, value: &[u8]) -> rusqlite::Result<()> {
        let replace = "REPLACE INTO cluster_records (id, revision, value) VALUES (?1, ?2, ?3)";
        self.connection.write(replace, params![id, sql(revision), value])?;
        self.roster_changed = true;
        Ok(())
    }

    pub(super) fn set_date(&mut self, date: VerifiedDate) -> rusqlite::Result<()> {
        self.connection.write("REPLACE INTO verified_date VALUES (0, ?1, ?2)", (sql(date.time_ms), date.has_jumped))?;
        self.roster_changed = true;
        Ok(())
    }

    pub(super) fn redate_credentials(&mut self, after_ms: u64, time_ms: u64) -> rusqlite::Result<()> {
        let times = [capped(after_ms), capped(time_ms)];
        self.connection.write(
            "UPDATE invitations SET expires_ms = expires_ms - created_ms + ?2, created_ms = ?2 WHERE created_ms > ?1",
            times,
        )?;
        self.connection.write("UPDATE devices SET seen_ms = ?2 WHERE seen_ms > ?1", times)?;
        // The password must not count as recent because of this.
        let not_recent = [capped(after_ms), capped(time_ms.saturating_sub(JUMP_MS_MIN))];
        self.connection.write("UPDATE devices SET password_ms = ?2 WHERE password_ms > ?1", not_recent)?;
        self.cache.devices.get_mut().clear();
        // A join code does not record how long it was meant to be valid, so it expires now.
        let beyond_any_code_ms = capped(after_ms.saturating_add(JOIN_CODE_MS_MAX));
        self.connection
            .write("UPDATE join_codes SET expires_ms = ?2 WHERE expires_ms > ?1", [beyond_any_code_ms, capped(time_ms)])
    }

    pub(super) fn count_backup_request(&mut self) -> rusqlite::Result<()> {
        let increment = "INSERT INTO backup_requests VALUES (0, 1) ON CONFLICT DO UPDATE SET count = count + 1";
        self.connection.write(increment, [])?;
        self.roster_changed = true;
        Ok(())
    }

    pub(super) fn set_ca(&mut self, certificate: &[u8], stage: CaStage) -> rusqlite::Result<()> {
        roster::set_ca_stage(self.connection, certificate, stage)?;
        self.roster_changed = true;
        Ok(())
    }

    pub(super) fn set_node_key(&mut self, node: u64, key: &[u8; 32]) -> rusqlite::Result<()> {
        self.connection
            .write("INSERT INTO node_keys (node, key) VALUES (?1, ?2)", params![sql(node), key.as_slice()])?;
        self.roster_changed = true;
        Ok(())
    }

    pub(super) fn add_join_code(&mut self, hash: &[u8; 32], expires_ms: u64) -> rusqlite::Result<()> {
        self.connection
            .write("INSERT INTO join_codes (hash, expires_ms) VALUES (?1, ?2)", params![hash, sql(expires_ms)])
    }

    pub(super) fn use_join_code(&mut self, hash: &[u8; 32], node: u64) -> rusqlite::Result<()> {
        self.connection.write("UPDATE join_codes SET used_by = ?2 WHERE hash = ?1", params![hash, sql(node)])
    }

    pub(super) fn expire_join_codes(&mut self, expired_before_ms: u64) -> rusqlite::Result<()> {
        // SQLite stores a `u64` above `i64::MAX` as a negative number, and such a time is in the far future.
        self.connection
            .write("DELETE FROM join_codes WHERE expires_ms >= 0 AND expires_ms < ?1", [capped(expired_before_ms)])
    }
}
