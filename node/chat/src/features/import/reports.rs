//! Imports the open reports of another cluster.

use serde::{Deserialize, Serialize};
use wire::limits::{AVATAR_BYTES_MAX, MESSAGE_TEXT_BYTES_MAX, REPORT_REASON_BYTES_MAX};

use super::{Importer, Step, TIME_MS_MAX, are_valid_files};
use crate::admin::{Report, ReportContext};
use crate::file::Attachment;
use crate::room::Room;
use crate::rule::{change_number, name_is_bounded};
use crate::state::{Change, Rows as _, State};

/// An open report with all of its evidence.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenReport {
    /// The report, with numbers of people and of the conversation, and a position as `number`.
    pub report: Report,
    /// Its context. The id of the picture is ignored.
    pub context: ReportContext,
    /// Whether it is about a deleted room or one of its messages. The conversation of `report` is then ignored.
    pub is_room_deleted: bool,
    /// The copy of the picture; empty for none.
    pub jpeg: Vec<u8>,
    /// SHA-256 of each blob of [`Report::attachments`].
    pub hashes: Vec<[u8; 32]>,
}

impl OpenReport {
    pub(super) fn validate(&self) -> bool {
        let OpenReport { report, context, jpeg, hashes, .. } = self;
        report.time_ms <= TIME_MS_MAX
            && report.text.len() <= MESSAGE_TEXT_BYTES_MAX
            && report.reason.len() <= REPORT_REASON_BYTES_MAX
            && [&report.webhook, &context.room_name].iter().all(|name| name.is_empty() || name_is_bounded(name))
            && jpeg.len() <= AVATAR_BYTES_MAX
            && are_valid_files(&[&report.files, &report.screenshots], hashes.len())
    }
}

impl<S: State> Importer<'_, S> {
    pub(super) fn add_report(&mut self, open: &OpenReport) -> Step<S> {
        let mut report = open.report.clone();
        report.by = self.user(report.by)?;
        report.sender = self.user_or_nobody(report.sender)?;
        report.conversation = match report.conversation {
            _ if open.is_room_deleted => self.add_deleted_room()?,
            0 => 0,
            number => self.conversation_id(number)?,
        };

        // As in any report, the files of the message count towards the quota of its sender.
        let sender = if report.sender == 0 { report.by } else { report.sender };
        let (of_files, of_screenshots) = open.hashes.split_at(report.files.iter().flat_map(Attachment::blobs).count());
        self.store_files(&mut report.files, of_files, sender, report.time_ms)?;
        self.store_files(&mut report.screenshots, of_screenshots, report.by, report.time_ms)?;

        self.write(&Change::ReportAdded(&report))?;
        self.write(&Change::ReportContextAdded(&ReportContext { picture: 0, ..open.context.clone() }))?;
        if !open.jpeg.is_empty() {
            let id = change_number(self.state);
            self.write(&Change::ReportPictureSet { id, jpeg: &open.jpeg })?;
        }
        Ok(())
    }

    /// Adds the row of a deleted room and returns its id, because a report without a conversation is about a person.
    fn add_deleted_room(&mut self) -> Step<S, u64> {
        let after_reserved = self.progress.first_conversation + self.progress.conversations;
        let id = self.state.next_ids().conversation.max(after_reserved);
        let changed = change_number(self.state);
        self.write(&Change::RoomSet { id, room: &Room { changed, ..Room::default() }, touched: Some(changed) })?;
        Ok(id)
    }
}
