//! The lines of an export that hold open reports.

use chat_state::admin::{Report, ReportContext};
use data_encoding::BASE64;
use wire::v2::room::Act;

use super::lines::{Line, ReportLine, Reported};
use super::{Emit, Export, ExportError, number_in};
use crate::tables::admin::{REPORT, report_at, report_context};
use crate::tables::rows::u64_at;

impl Export<'_> {
    pub(super) fn reports(&self, emit: Emit<'_>) -> Result<(), ExportError> {
        let query = format!(
            "SELECT id, (SELECT jpeg FROM report_contexts WHERE report = reports.id), {REPORT} FROM reports ORDER BY id"
        );
        self.each(emit, &query, |row| {
            let Report {
                time_ms,
                by,
                conversation: id,
                number,
                sender,
                text,
                edited,
                webhook,
                reason,
                files,
                screenshots,
            } = report_at(row, 2)?;
            let ReportContext { forwarded, act, room_name, picture: _ } =
                report_context(self.connection, u64_at(row, 0)?)?;
            let about = match (id, number) {
                (0, _) => Reported::Person,
                (_, 0) => Reported::Room,
                (_, _) => Reported::Message,
            };
            let conversation = number_in(&self.conversations, id);
            Ok(Some(Line::Report(Box::new(ReportLine {
                about,
                time_ms,
                by: number_in(&self.users, by),
                person: number_in(&self.users, sender),
                text,
                reason,
                conversation,
                message: if conversation == 0 { 0 } else { self.position(id, number) },
                room_name,
                webhook,
                edited,
                forwarded,
                act: act.map_or(0, Act::number),
                jpeg: BASE64.encode(&row.get::<_, Option<Vec<u8>>>(1)?.unwrap_or_default()),
                files: self.files(files)?,
                screenshots: self.files(screenshots)?,
            }))))
        })
    }
}
