//! The tables `policy`, `invitations`, `reports`, `report_contexts` and `audit`, and the flags in `users`.

use chat_state::admin::{AuditRow, Flags, Invitation, InvitationFilter, Report, ReportContext, Subject};
use rusqlite::types::Value;
use rusqlite::{Connection, Row, params};
use wire::limits::{AUDIT_ROWS_MAX, INVITATION_KEPT_MS};
use wire::v2::admin::Setting;
use wire::v2::room::Act;

use super::details::{encode, list_at};
use super::rows::{Prepared as _, capped, postcard_at, sql, u64_at};

/// Columns that [`invitation_at`] reads.
pub(crate) const INVITATION: &str = "by, user, admin, uses, created_ms, expires_ms, rooms, label, login_ms";

/// Condition on a row of `invitations`.
pub(crate) const WAS_USED: &str = "EXISTS (SELECT 1 FROM invitation_uses WHERE digest = invitations.digest)";

/// Columns that [`report_at`] reads.
pub(crate) const REPORT: &str =
    "time_ms, by, conversation, number, sender, text, reason, edited, webhook, files, screenshots";

/// Reads the columns [`INVITATION`], from column `at` on.
pub(crate) fn invitation_at(row: &Row<'_>, at: usize) -> rusqlite::Result<Invitation> {
    Ok(Invitation {
        by: u64_at(row, at)?,
        user: u64_at(row, at + 1)?,
        admin: row.get(at + 2)?,
        uses: u64_at(row, at + 3)?,
        created_ms: u64_at(row, at + 4)?,
        expires_ms: u64_at(row, at + 5)?,
        rooms: postcard_at(row, at + 6)?,
        label: row.get(at + 7)?,
        login_ms: u64_at(row, at + 8)?,
    })
}

/// Reads the columns [`REPORT`], from column `at` on.
pub(crate) fn report_at(row: &Row<'_>, at: usize) -> rusqlite::Result<Report> {
    Ok(Report {
        time_ms: u64_at(row, at)?,
        by: u64_at(row, at + 1)?,
        conversation: u64_at(row, at + 2)?,
        number: u64_at(row, at + 3)?,
        sender: u64_at(row, at + 4)?,
        text: row.get(at + 5)?,
        reason: row.get(at + 6)?,
        edited: row.get(at + 7)?,
        webhook: row.get(at + 8)?,
        files: list_at(row, at + 9)?,
        screenshots: list_at(row, at + 10)?,
    })
}

pub(crate) fn policy(connection: &Connection, setting: Setting) -> rusqlite::Result<Option<u64>> {
    connection.find_one("SELECT value FROM policy WHERE setting = ?1", [sql(setting.number())], |row| u64_at(row, 0))
}

pub(crate) fn organisation(connection: &Connection) -> rusqlite::Result<String> {
    Ok(connection.find_one("SELECT name FROM organisation", [], |row| row.get(0))?.unwrap_or_default())
}

pub(crate) fn meeting_url(connection: &Connection) -> rusqlite::Result<Option<String>> {
    connection.find_one("SELECT url FROM meeting_url", [], |row| row.get(0))
}

pub(crate) fn set_meeting_url(connection: &Connection, url: Option<&str>) -> rusqlite::Result<()> {
    match url {
        Some(url) => connection.write("INSERT OR REPLACE INTO meeting_url VALUES (0, ?1)", [url]),
        None => connection.write("DELETE FROM meeting_url", []),
    }
}

pub(crate) fn set_policy(connection: &Connection, setting: Setting, value: u64) -> rusqlite::Result<()> {
    connection
        .write("INSERT OR REPLACE INTO policy (setting, value) VALUES (?1, ?2)", [setting.number(), value].map(sql))
}

/// See [`chat_state::state::Lookup::admins`].
pub(crate) fn admins(connection: &Connection) -> rusqlite::Result<Vec<u64>> {
    let query = "SELECT id FROM users WHERE admin AND NOT suspended AND deleted_ms IS NULL ORDER BY id";
    connection.find_all(query, [], |row| u64_at(row, 0))
}

pub(crate) fn set_flags(connection: &Connection, user: u64, flags: Flags, changed: u64) -> rusqlite::Result<()> {
    let Flags { admin, suspended, bot, erasing, reset_ms, promoted_ms, left_directory } = flags;
    connection.write(
        "UPDATE users SET admin = ?2, suspended = ?3, bot = ?4, erasing = ?5, reset_ms = ?6, changed = ?7,
         promoted_ms = ?8, left_directory = ?9 WHERE id = ?1",
        params![
            sql(user),
            admin,
            suspended,
            bot,
            erasing,
            sql(reset_ms),
            sql(changed),
            sql(promoted_ms),
            left_directory
        ],
    )
}

pub(crate) fn invitation(connection: &Connection, digest: &[u8; 32]) -> rusqlite::Result<Option<Invitation>> {
    let query = format!("SELECT {INVITATION} FROM invitations WHERE digest = ?1");
    connection.find_one(&query, [digest], |row| invitation_at(row, 0))
}

/// See [`chat_state::state::Rows::invitation_count`].
pub(crate) fn invitation_count(connection: &Connection, time_ms: u64) -> rusqlite::Result<u64> {
    connection
        .count("SELECT count(*) FROM invitations WHERE user = 0 AND uses > 0 AND expires_ms > ?1", [capped(time_ms)])
}

pub(crate) fn set_invitation(connection: &Connection, digest: &[u8; 32], new: &Invitation) -> rusqlite::Result<()> {
    let &Invitation { by, user, admin, uses, created_ms, expires_ms, ref rooms, ref label, login_ms } = new;
    let rooms = postcard::to_vec(rooms).expect("numbers always encode");
    connection.write(
        &format!("INSERT OR REPLACE INTO invitations (digest, {INVITATION}) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"),
        params![
            digest,
            sql(by),
            sql(user),
            admin,
            sql(uses),
            sql(created_ms),
            capped(expires_ms),
            rooms,
            label,
            sql(login_ms)
        ],
    )
}

pub(crate) fn use_invitation(connection: &Connection, digest: &[u8; 32], user: u64) -> rusqlite::Result<()> {
    connection.write("UPDATE invitations SET uses = uses - 1 WHERE digest = ?1", [digest])?;
    connection.write("INSERT INTO invitation_uses VALUES (?1, ?2)", params![digest, sql(user)])
}

pub(crate) fn drop_invitations(connection: &Connection, which: InvitationFilter<'_>) -> rusqlite::Result<()> {
    let (condition, value): (_, Value) = match which {
        InvitationFilter::Digest(digest) => ("digest = ?1", digest.to_vec().into()),
        InvitationFilter::ResetOf(user) => ("user = ?1", sql(user).into()),
        InvitationFilter::LoginOf(user) => ("user = ?1 AND login_ms <> 0", sql(user).into()),
        InvitationFilter::MadeBy(user) => ("by = ?1", sql(user).into()),
        InvitationFilter::FirstAdmin => ("admin = ?1", true.into()),
        InvitationFilter::Expired(at) => {
            let old =
                "DELETE FROM invitation_uses WHERE digest IN (SELECT digest FROM invitations WHERE expires_ms <= ?1)";
            connection.write(old, [capped(at.saturating_sub(INVITATION_KEPT_MS))])?;
            ("expires_ms <= ?1", capped(at).into())
        }
    };
    connection.write(&format!("DELETE FROM invitations WHERE {condition} AND NOT {WAS_USED}"), [&value])?;
    connection.write(&format!("UPDATE invitations SET uses = 0 WHERE {condition} AND uses > 0"), [&value])
}

pub(crate) fn report(connection: &Connection, id: u64) -> rusqlite::Result<Option<Report>> {
    connection.find_one(&format!("SELECT {REPORT} FROM reports WHERE id = ?1"), [sql(id)], |row| report_at(row, 0))
}

/// See [`chat_state::state::Rows::reported`].
pub(crate) fn reported(connection: &Connection) -> rusqlite::Result<Vec<(u64, u64, u64)>> {
    let query = "SELECT by, conversation, number FROM reports ORDER BY id";
    connection.find_all(query, [], |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?, u64_at(row, 2)?)))
}

pub(crate) fn add_report(connection: &Connection, report: &Report) -> rusqlite::Result<()> {
    let &Report { time_ms, by, conversation, number, sender, ref text, ref reason, edited, ref webhook, .. } = report;
    let [files, screenshots] = [&report.files, &report.screenshots].map(|list| encode(list));
    connection.write(
        &format!("INSERT INTO reports ({REPORT}) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"),
        params![
            sql(time_ms),
            sql(by),
            sql(conversation),
            sql(number),
            sql(sender),
            text,
            reason,
            edited,
            webhook,
            files,
            screenshots,
        ],
    )?;
    super::files::attach(connection, [0, 0, connection.last_insert_rowid().cast_unsigned(), 0], report.attachments())
}

/// See [`chat_state::state::Rows::has_report_of_same_text`].
pub(crate) fn has_report_of_same_text(connection: &Connection, report: &Report) -> rusqlite::Result<bool> {
    let query = "SELECT count(*) FROM reports WHERE by = ?1 AND conversation = ?2 AND number = ?3 AND text = ?4";
    let values = params![sql(report.by), sql(report.conversation), sql(report.number), report.text];
    Ok(connection.count(query, values)? > 0)
}

/// Stores the context of the newest report, with a copy of the picture that it names.
pub(crate) fn add_report_context(connection: &Connection, context: &ReportContext) -> rusqlite::Result<()> {
    let &ReportContext { forwarded, act, picture, ref room_name } = context;
    connection.write(
        "INSERT INTO report_contexts (report, forwarded, act, picture, room_name, jpeg)
         VALUES ((SELECT max(id) FROM reports), ?1, ?2, ?3, ?4, (SELECT jpeg FROM pictures WHERE id = ?3))",
        params![forwarded, sql(act.map_or(0, Act::number)), sql(picture), room_name],
    )
}

/// Returns the context of the report with this id. A report that was made by the rules of release 0.1.0 has the default.
pub(crate) fn report_context(connection: &Connection, report: u64) -> rusqlite::Result<ReportContext> {
    let query = "SELECT forwarded, act, picture, room_name FROM report_contexts WHERE report = ?1";
    let context = connection.find_one(query, [sql(report)], |row| {
        Ok(ReportContext {
            forwarded: row.get(0)?,
            act: Act::from_number(u64_at(row, 1)?),
            picture: u64_at(row, 2)?,
            room_name: row.get(3)?,
        })
    })?;
    Ok(context.unwrap_or_default())
}

pub(crate) fn add_audit_row(connection: &Connection, row: AuditRow<'_>) -> rusqlite::Result<()> {
    let AuditRow { class, time_ms, by, act, subject: Subject { user, room, setting, value }, name } = row;
    let class = class as u8;
    let setting = setting.map_or(0, Setting::number);
    let position = sql(connection.count("SELECT ifnull(max(position), 0) + 1 FROM audit WHERE class = ?1", [class])?);
    let [time_ms, by, act, user, room, setting, value] =
        [time_ms, by, act.number(), user, room, setting, value].map(sql);
    connection.write(
        "INSERT INTO audit (time_ms, by, act, user, room, setting, value, room_name, class, position)
         VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
        params![time_ms, by, act, user, room, setting, value, name, class, position],
    )?;
    connection
        .write("DELETE FROM audit WHERE class = ?1 AND position <= ?2", params![class, position - sql(AUDIT_ROWS_MAX)])
}
