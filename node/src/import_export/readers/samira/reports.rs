//! Reads the lines that hold open reports.

use chat_state::admin::{Report, ReportContext};
use chat_state::features::import::Item;
use chat_state::features::import::reports::OpenReport;
use node_storage::query::export::{ReportLine, Reported};
use wire::limits::REPORTS_MAX;
use wire::v2::room::Act;

use super::{Reader, attachments, hashes_of, picture, require};
use crate::import_export::malformed::LineError;

impl Reader {
    pub(super) fn add_report(&mut self, line: ReportLine) -> Result<(), LineError> {
        let ReportLine {
            about,
            time_ms,
            by,
            person,
            text,
            reason,
            conversation,
            message,
            room_name,
            webhook,
            edited,
            forwarded,
            act,
            jpeg,
            files,
            screenshots,
        } = line;
        self.reports += 1;
        require(self.reports <= REPORTS_MAX, LineError::TooManyReports)?;
        self.require_people([by])?;
        self.require_people_or_nobody([person])?;
        let is_room_deleted = about != Reported::Person && conversation == 0;
        let is_known = match about {
            _ if conversation == 0 => message == 0,
            Reported::Message => self.has_message(conversation, message),
            Reported::Room => self.is_room(conversation) && message == 0,
            Reported::Person => false,
        };
        require(is_known, LineError::Unknown { kind: "room or message" })?;
        let known_act = Act::from_number(act);
        require(act == 0 || known_act.is_some(), LineError::Unknown { kind: "act" })?;

        // A deleted room has no messages, so any number stands for a deleted one.
        let number = if is_room_deleted && about == Reported::Message { 1 } else { message };
        let hashes = hashes_of(files.iter().chain(&screenshots))?;
        let files = attachments(files)?;
        let screenshots = attachments(screenshots)?;
        let item = Item::Report(Box::new(OpenReport {
            report: Report {
                time_ms,
                by,
                conversation,
                number,
                sender: person,
                text,
                edited,
                webhook,
                reason,
                files,
                screenshots,
            },
            context: ReportContext { forwarded, act: known_act, picture: 0, room_name },
            is_room_deleted,
            jpeg: picture(&jpeg)?,
            hashes,
        }));
        require(item.validate(), LineError::OutOfRange { field: "a part of the report" })?;
        self.data.push(&item);
        Ok(())
    }
}
