//! Files: who may transfer one, and which ones a node should have.

use chat_state::admin::Report;
use chat_state::features::powers::Power;
use chat_state::file::{Attachment, File};
use rusqlite::params;
use wire::replication::command::AdminRefusal;

use super::{QueryError, StateReader};
use crate::tables::rows::{self, Prepared as _, capped, sql, u64_at};
use crate::tables::{details, files};

impl StateReader {
    /// The file with this id.
    pub fn file(&self, id: u64) -> Result<Option<File>, QueryError> {
        Ok(files::file(&self.connection, id)?)
    }

    /// The file that `owner` has begun to upload under this key, at any stage.
    pub fn upload(&self, owner: u64, key: u64) -> Result<Option<File>, QueryError> {
        Ok(files::upload(&self.connection, owner, key)?)
    }

    /// The file with this id and its attachment, if `user` may see a message or a report that has it.
    pub fn attached_file(&self, user: u64, id: u64) -> Result<Option<(File, Attachment)>, QueryError> {
        let query = "SELECT conversation, number, report FROM attachments WHERE file = ?1";
        for holder in self.find_all(query, [sql(id)], |row| Ok([u64_at(row, 0)?, u64_at(row, 1)?, u64_at(row, 2)?]))? {
            let mut visible = self.visible_attachments(user, holder)?.into_iter();
            if let Some(attachment) = visible.find(|one| one.blobs().any(|blob| blob.file == id)) {
                return Ok(self.file(id)?.map(|file| (file, attachment)));
            }
        }
        Ok(None)
    }

    /// The reason why `user` may not fetch this file on `device` at `now_ms`, if no message that they can see has it. They
    /// can then know it only from a report, which takes an administrator's power.
    pub fn reported_file_refusal(
        &self,
        user: u64,
        device: u64,
        id: u64,
        now_ms: u64,
    ) -> Result<Option<AdminRefusal>, QueryError> {
        let query = "SELECT conversation, number FROM attachments WHERE file = ?1 AND report = 0";
        for message in self.find_all(query, [sql(id)], |row| Ok([u64_at(row, 0)?, u64_at(row, 1)?, 0]))? {
            if !self.visible_attachments(user, message)?.is_empty() {
                return Ok(None);
            }
        }
        self.admin_refusal(user, device, Power::Sensitive, now_ms)
    }

    fn visible_attachments(
        &self,
        user: u64,
        [conversation, number, report]: [u64; 3],
    ) -> Result<Vec<Attachment>, QueryError> {
        if report != 0 {
            let visible = self.visible_report(user, report)?;
            return Ok(visible.iter().flat_map(Report::attachments).cloned().collect());
        }
        let floor = match rows::member_receipts(&self.connection, conversation, user)? {
            Some(own) => own.cleared,
            None => self.joined(user, conversation)?.map_or(u64::MAX, |joined| joined.own.floor),
        };
        Ok(if number > floor {
            details::read(&self.connection, (conversation, number), user)?.references.files
        } else {
            Vec::new()
        })
    }

    /// The first `count` stored or sent files with an id above `after`.
    pub fn stored_files(&self, after: u64, count: u32) -> Result<Vec<File>, QueryError> {
        Ok(files::select(&self.connection, "id > ?1 AND stored ORDER BY id LIMIT ?2", params![capped(after), count])?)
    }

    /// The stored or sent files whose ids leave this `remainder` when divided by `modulus`.
    pub fn stored_files_of_slice(&self, remainder: u64, modulus: u64) -> Result<Vec<File>, QueryError> {
        Ok(files::select(&self.connection, "id % ?2 = ?1 AND stored", [remainder, modulus].map(sql))?)
    }

    /// Ids of all files, at any stage.
    pub fn file_ids(&self) -> Result<Vec<u64>, QueryError> {
        Ok(self.find_all("SELECT id FROM files", [], |row| u64_at(row, 0))?)
    }

    /// Whether this state has passed the id without skipping it. A file with such an id and no row is gone for good. Any
    /// other may belong to an entry that is still to come, or to a history that was lost in a restore.
    pub fn has_issued(&self, id: u64) -> Result<bool, QueryError> {
        let gaps = "SELECT count(*) FROM skipped_numbers WHERE after < ?1 AND next > ?1";
        Ok(id <= self.last_change()? && self.count(gaps, [sql(id)])? == 0)
    }
}
