//! The scans of the background tasks: what has expired, and what deleted rooms and accounts have left behind.

use chat_state::features::retention::expired_before_ms;
use chat_state::time::Cutoff;
use wire::v2::admin::AdminAct;

use super::{QueryError, StateReader};
use crate::tables::expiry;
use crate::tables::rows::{Prepared as _, sql, u64_at};

/// What one step of a scan has found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scan {
    /// Ids that were found, ascending.
    pub found: Vec<u64>,
    /// Id after which the next step begins; `None` at the end.
    pub next: Option<u64>,
}

impl StateReader {
    /// Among the next `count` conversations and rooms above id `after`, those that have expired rows at `now_ms`.
    /// `cluster_days` is the retention period of the cluster, 0 for none.
    pub fn expiring(&self, after: u64, count: u32, now_ms: u64, cluster_days: u64) -> Result<Scan, QueryError> {
        let candidates = self.find_all(
            "SELECT id, 0 FROM conversations WHERE id > ?1 AND ?3 > 0
             UNION ALL SELECT id, days FROM rooms WHERE id > ?1 AND state <> 2 AND ?3 + days > 0 ORDER BY 1 LIMIT ?2",
            [sql(after), count.into(), sql(cluster_days)],
            |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?)),
        )?;
        let mut found = Vec::new();
        for &(id, days) in &candidates {
            if expiry::expired_upto(&self.connection, id, Cutoff::at(now_ms, cluster_days, days), 1)?.is_some() {
                found.push(id);
            }
        }
        Ok(Scan { found, next: candidates.last().map(|&(id, _)| id) })
    }

    /// Number of messages that are older at `now_ms` than the period of the cluster or of their room. Notices do not
    /// count. No index has the time, so this reads every message.
    pub fn count_expired(&self, now_ms: u64, cluster_days: u64) -> Result<u64, QueryError> {
        let before_ms = |room_days| expired_before_ms(now_ms, cluster_days, room_days);
        let mut count = self.count_older(0, before_ms(0))?;
        let rooms = self.find_all("SELECT id, days FROM rooms WHERE days > 0 AND state <> 2", [], |row| {
            Ok((u64_at(row, 0)?, u64_at(row, 1)?))
        })?;
        for (room, days) in rooms {
            count += self.count_older(room, before_ms(days))?.saturating_sub(self.count_older(room, before_ms(0))?);
        }
        Ok(count)
    }

    /// Id of the newest row of the audit log, and whether a row above id `after` is a change of the policy or a
    /// confirmation of the date, after which more may expire.
    pub fn policy_changed_after(&self, after: u64) -> Result<(u64, bool), QueryError> {
        let query = "SELECT ifnull(max(id), ?1), ifnull(max(act IN (?2, ?3)), 0) FROM audit WHERE id > ?1";
        let found = self.find_one(
            query,
            [after, AdminAct::SetPolicy.number(), AdminAct::ConfirmDate.number()].map(sql),
            |row| Ok((u64_at(row, 0)?, row.get(1)?)),
        )?;
        Ok(found.unwrap_or((after, false)))
    }

    /// Id of a deleted account whose messages still have to be deleted. An account of an unfinished import waits, because
    /// more of its messages may follow.
    pub fn account_to_erase(&self) -> Result<Option<u64>, QueryError> {
        let query = "SELECT id FROM users WHERE erasing AND NOT EXISTS (SELECT 1 FROM imports
            WHERE position < items AND users.id >= first_user AND users.id < first_user + people) LIMIT 1";
        Ok(self.find_one(query, [], |row| u64_at(row, 0))?)
    }

    /// Ids of the undeleted messages of `user` among the next `count` messages above id `after`. There is no index by
    /// sender, because every message would pay for it.
    pub fn sent_by(&self, user: u64, after: u64, count: u32) -> Result<Scan, QueryError> {
        let rows: Vec<(u64, bool)> = self.find_all(
            "SELECT id, sender = ?1 AND NOT deleted FROM messages WHERE id > ?2 ORDER BY id LIMIT ?3",
            [sql(user), sql(after), count.into()],
            |row| Ok((u64_at(row, 0)?, row.get(1)?)),
        )?;
        let next = rows.last().map(|&(id, _)| id);
        Ok(Scan { found: rows.into_iter().filter_map(|(id, is_own)| is_own.then_some(id)).collect(), next })
    }

    /// Id of a deleted room that still has messages.
    pub fn room_to_purge(&self) -> Result<Option<u64>, QueryError> {
        let query = "SELECT id FROM rooms INDEXED BY rooms_deleted WHERE state = 2 AND last_number > 0 LIMIT 1";
        Ok(self.find_one(query, [], |row| u64_at(row, 0))?)
    }
}
