//! The lines of an export that hold open reports.

use chat_state::admin::{Report, ReportContext};
use data_encoding::BASE64;
use serde::{Deserialize, Serialize};
use wire::v2::room::Act;

use super::{Emit, Export, ExportError, FileLine, Line, is_default, number_in};
use crate::tables::admin::{REPORT, report_at, report_context};
use crate::tables::rows::u64_at;

/// What was reported.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the values are specified with the format")]
pub enum Reported {
    Message,
    Room,
    Person,
}

/// An open report, with its copy of what was reported.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(missing_docs, reason = "the fields are specified with the format")]
pub struct ReportLine {
    pub about: Reported,
    pub time_ms: u64,
    pub by: u64,
    pub person: u64,
    pub text: String,
    pub reason: String,
    #[serde(default, skip_serializing_if = "is_default")]
    pub conversation: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub message: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub room_name: String,
    #[serde(default, skip_serializing_if = "is_default")]
    pub webhook: String,
    #[serde(default, skip_serializing_if = "is_default")]
    pub edited: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub forwarded: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub act: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub jpeg: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<FileLine>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub screenshots: Vec<FileLine>,
}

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
