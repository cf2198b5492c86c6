//! The cases of [`Rows::store`](chat_state::state::Rows::store) that only imports cause.

use chat_state::file::Attachment;
use rusqlite::params;

use super::Tx;
use crate::tables::details;
use crate::tables::rows::{Prepared as _, sql};

impl Tx<'_> {
    pub(super) fn attach_files(
        &mut self,
        (conversation, number): details::Key,
        sender: u64,
        text: &str,
        files: &[Attachment],
        changed: u64,
    ) -> rusqlite::Result<()> {
        self.take_text(conversation, number)?;
        *self.texts.entry(sender).or_default() += text.len() as i64;
        let statement = "UPDATE messages SET text = ?3 WHERE conversation = ?1 AND number = ?2 AND deleted = 0";
        self.connection.write(statement, params![sql(conversation), sql(number), text])?;
        details::set_files(self.connection, (conversation, number), sender, files, changed)?;
        self.revised(conversation, changed)
    }

    pub(super) fn set_report_picture(&mut self, id: u64, jpeg: &[u8]) -> rusqlite::Result<()> {
        self.number(id);
        let statement =
            "UPDATE report_contexts SET picture = ?1, jpeg = ?2 WHERE report = (SELECT max(id) FROM reports)";
        self.connection.write(statement, params![sql(id), jpeg])
    }
}
