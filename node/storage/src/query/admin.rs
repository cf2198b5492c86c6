//! Queries of administration (docs/adr/0049): accounts, invitations, reports, the audit log and blocks.
//!
//! None of them checks who asks. The caller does, with [`StateReader::admin_refusal`].

use chat_state::admin::{Invitation, Report, ReportContext};
use chat_state::features::blocks::{self, Contact, Decision};
use chat_state::features::powers::{self, Power};
use chat_state::room::RoomState;
use chat_state::state::Lookup;
use data_encoding::HEXLOWER;
use wire::limits::{PEOPLE_COUNTED_MAX, REPLY_CONTENT_BYTES_MAX};
use wire::names::Pattern;
use wire::replication::command::AdminRefusal;
use wire::v2::admin::AdminAct;

use super::people::{Person, Search};
use super::sign_in::LoginStatus;
use super::{QueryError, StateReader};
use crate::tables::admin::{self, INVITATION, REPORT, WAS_USED, invitation_at, report_at};
use crate::tables::rooms;
use crate::tables::rows::{Prepared as _, capped, person_at, sql, u64_at};

/// Upper bound of an attachment in a reply.
const ATTACHMENT_BYTES: usize = 512;

/// The boards that administrators see, with their devices and accounts. A bot stays listed after its key was revoked or has
/// expired, because it needs a new one then.
const BOARDS: &str = "boards CROSS JOIN devices ON devices.id = device CROSS JOIN users ON users.id = user
                      WHERE deleted_ms IS NULL AND (revoked_ms IS NULL OR bot)";

/// A live account as administrators see it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedAccount {
    /// Names and id.
    pub person: Person,
    /// Whether the user is an administrator.
    pub admin: bool,
    /// Whether the account is suspended.
    pub suspended: bool,
    /// Time of the sign-up in milliseconds since 1970.
    pub created_ms: u64,
    /// Last recorded use of a logged-in device in milliseconds since 1970; 0 if there is no such device.
    pub seen_ms: u64,
    /// Number of devices that are logged in.
    pub devices: u64,
    /// Names of the webhooks that the user has added.
    pub webhooks: Vec<String>,
    /// Names of the alarm rooms of which the user is the only owner.
    pub alarm_rooms: Vec<String>,
    /// How the account logs in.
    pub login: LoginStatus,
    /// When one of its boards was last heard, in milliseconds since 1970, or 0 for never; `None` if it has no board.
    pub board_heard_ms: Option<u64>,
}

/// An invitation or reset link, with the people whom it names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedInvitation {
    /// SHA-256 of the code, in lowercase hexadecimal form.
    pub digest: String,
    /// The administrator who made it; `None` for an operator.
    pub by: Option<Person>,
    /// The user whose password it resets; `None` for an invitation to sign up.
    pub person: Option<Person>,
    /// The stored row.
    pub invitation: Invitation,
    /// Names of its rooms.
    pub room_names: Vec<String>,
    /// Number of people who have used it.
    pub used: u64,
    /// User names of the first 200 of them, in alphabetical order.
    pub used_by: Vec<String>,
}

/// An open report, with the people and the room that it names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedReport {
    /// Id of the report.
    pub id: u64,
    /// The user who reported the message.
    pub by: Person,
    /// The sender of the message.
    pub sender: Option<Person>,
    /// Whether the message is deleted by now.
    pub is_deleted: bool,
    /// Name of the room, or the one that a deleted room had at the time of the report; empty for a direct conversation.
    pub room_name: String,
    /// The stored row.
    pub report: Report,
    /// The rest of the copy.
    pub context: ReportContext,
}

/// A row of the audit log, with the people whom it names. See [`wire::v2::admin::AuditEntry`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedAuditRow {
    /// Id of the row.
    pub id: u64,
    /// Time of the action in milliseconds since 1970.
    pub time_ms: u64,
    /// Number of the act.
    pub act: u64,
    /// The user who acted; `None` for an operator.
    pub by: Option<Person>,
    /// The user who was affected, if any.
    pub person: Option<Person>,
    /// Id of the room that was affected; 0 for none.
    pub room: u64,
    /// Name of that room at the time.
    pub room_name: String,
    /// Number of a setting; 0 for none.
    pub setting: u64,
    /// A number that the act defines.
    pub value: u64,
}

/// A part of a list, and whether the list goes on after it.
pub type Page<T> = (Vec<T>, bool);

/// A member whose place a node without data has taken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplacedServer {
    /// Name of the member.
    pub name: String,
    /// Time of the replacement in milliseconds since 1970.
    pub time_ms: u64,
}

impl StateReader {
    /// Whether `user` is an administrator whose account is neither deleted nor suspended.
    pub fn is_admin(&self, user: u64) -> Result<bool, QueryError> {
        Ok(self.user(user)?.is_some_and(|account| account.live && account.flags.admin && !account.flags.suspended))
    }

    /// The reason why `user` may not use `power` on `device` at `now_ms`, or `None` if they may. See
    /// [`powers::refusal`].
    pub fn admin_refusal(
        &self,
        user: u64,
        device: u64,
        power: Power,
        now_ms: u64,
    ) -> Result<Option<AdminRefusal>, QueryError> {
        let password_ms = self.login_ms(device)?.unwrap_or(0);
        powers::refusal(self, user, power, password_ms, now_ms)
    }

    /// Number of the open reports that the administrator `reader` may see.
    pub fn report_count(&self, reader: u64) -> Result<u64, QueryError> {
        // The condition is that of `Report::is_open_to`.
        Ok(self.count("SELECT count(*) FROM reports WHERE sender <> ?1", [sql(reader)])?)
    }

    /// Name of the organisation; empty until one is set.
    pub fn organisation(&self) -> Result<String, QueryError> {
        Ok(admin::organisation(&self.connection)?)
    }

    /// The URL that clients post to start a meeting, if one is set.
    pub fn meeting_url(&self) -> Result<Option<String>, QueryError> {
        Ok(admin::meeting_url(&self.connection)?)
    }

    /// Whether no block keeps a contact from the account `sender` from reaching the user `recipient`.
    pub fn may_reach(&self, sender: u64, recipient: u64, contact: Contact) -> Result<bool, QueryError> {
        Ok(blocks::decide(self, sender, recipient, contact)? == Decision::Allowed)
    }

    /// The live account with this id, as of `now_ms` in milliseconds since 1970.
    pub fn listed_account(&self, user: u64, now_ms: u64) -> Result<Option<ListedAccount>, QueryError> {
        let login = self.login_status(user, now_ms)?;
        // The last use of a new device is the time of its creation.
        let heard = format!("SELECT max(iif(seen_ms > devices.created_ms, seen_ms, 0)) FROM {BOARDS} AND user = ?1");
        let board_heard_ms = self.find_one(&heard, [sql(user)], |row| row.get::<_, Option<i64>>(0))?;
        let board_heard_ms = board_heard_ms.flatten().map(i64::cast_unsigned);
        let webhooks = "SELECT nickname FROM webhooks JOIN users ON id = user WHERE by = ?1 ORDER BY user";
        Ok(self.find_one(
            "SELECT users.id, users.name, nickname, 1, bot, admin, suspended, users.created_ms,
                    coalesce(max(seen_ms), 0), count(devices.id), creator, picture, status
             FROM users LEFT JOIN devices ON devices.user = users.id AND revoked_ms IS NULL
             WHERE users.id = ?1 AND deleted_ms IS NULL GROUP BY users.id",
            [sql(user)],
            |row| {
                Ok(ListedAccount {
                    person: person_at(row, 0)?,
                    admin: row.get(5)?,
                    suspended: row.get(6)?,
                    created_ms: u64_at(row, 7)?,
                    seen_ms: u64_at(row, 8)?,
                    devices: u64_at(row, 9)?,
                    webhooks: self.find_all(webhooks, [sql(user)], |row| row.get(0))?,
                    login,
                    alarm_rooms: crate::tables::alarms::solely_owned_rooms(&self.connection, user)?,
                    board_heard_ms,
                })
            },
        )?)
    }

    /// At most `count` accounts that have a board, by user name, after the first `skip`.
    pub fn boards(&self, skip: u64, count: usize, now_ms: u64) -> Result<Page<ListedAccount>, QueryError> {
        let query = format!("SELECT user FROM {BOARDS} GROUP BY user ORDER BY users.name LIMIT ?1 OFFSET ?2");
        let users = self.find_all(&query, [one_more(count), capped(skip)], |row| u64_at(row, 0))?;
        let accounts = users.into_iter().filter_map(|user| self.listed_account(user, now_ms).transpose());
        Ok(page(accounts.collect::<Result<_, _>>()?, count))
    }

    /// At most `count` live accounts that match `pattern`, by user name, after the first `skip`. The number is that of
    /// all matches, counted up to [`PEOPLE_COUNTED_MAX`] beyond these.
    pub fn accounts(
        &self,
        pattern: Pattern,
        skip: u64,
        count: usize,
        now_ms: u64,
    ) -> Result<(Vec<ListedAccount>, u64), QueryError> {
        let search = Search { counted_after: PEOPLE_COUNTED_MAX, ..Search::new(pattern, skip, count) };
        let (people, total) = self.search(&search)?;
        let accounts = people.iter().filter_map(|person| self.listed_account(person.user, now_ms).transpose());
        Ok((accounts.collect::<Result<_, _>>()?, total))
    }

    /// The invitation or reset link with this digest, if it is valid at `now_ms`.
    pub fn valid_invitation(&self, digest: &[u8; 32], now_ms: u64) -> Result<Option<ListedInvitation>, QueryError> {
        let Some(mut invitation) = self.invitation(digest)?.filter(|found| found.is_valid(now_ms)) else {
            return Ok(None);
        };
        // The guest must not be promised a room that takes no members any more.
        for id in std::mem::take(&mut invitation.rooms) {
            if rooms::room(&self.connection, id)?.is_some_and(|(room, _)| room.state == RoomState::Live) {
                invitation.rooms.push(id);
            }
        }
        self.listed_invitation(digest, invitation).map(Some)
    }

    /// At most `count` invitations and reset links that are valid at `now_ms` or were used, the newest first,
    /// after the first `skip`.
    pub fn invitations(&self, now_ms: u64, skip: u64, count: usize) -> Result<Page<ListedInvitation>, QueryError> {
        let rows = self.find_all(
            &format!(
                "SELECT digest, {INVITATION} FROM invitations WHERE (expires_ms > ?1 AND uses > 0 AND login_ms = 0) OR (NOT admin AND {WAS_USED})
                 ORDER BY created_ms DESC, digest LIMIT ?2 OFFSET ?3"
            ),
            [capped(now_ms), one_more(count), capped(skip)],
            |row| Ok((row.get::<_, [u8; 32]>(0)?, invitation_at(row, 1)?)),
        )?;
        let mut listed = Vec::new();
        let mut bytes = 0;
        for (digest, found) in rows {
            let one = self.listed_invitation(
                &digest,
                Invitation { uses: if found.is_valid(now_ms) { found.uses } else { 0 }, ..found },
            )?;
            bytes += one.used_by.iter().chain(&one.room_names).map(|name| name.len() + 2).sum::<usize>();
            if bytes > REPLY_CONTENT_BYTES_MAX {
                return Ok((listed, true));
            }
            listed.push(one);
        }
        Ok(page(listed, count))
    }

    fn listed_invitation(&self, digest: &[u8; 32], invitation: Invitation) -> Result<ListedInvitation, QueryError> {
        let by = self.person(invitation.by)?;
        let person = self.person(invitation.user)?;
        let name = |&id: &u64| {
            self.find_one("SELECT name FROM rooms WHERE id = ?1", [sql(id)], |row| row.get(0))
                .map(Option::unwrap_or_default)
        };
        let room_names = invitation.rooms.iter().map(name).collect::<Result<_, _>>()?;
        let used = self.count("SELECT count(*) FROM invitation_uses WHERE digest = ?1", [digest])?;
        let query =
            "SELECT name FROM invitation_uses JOIN users ON id = user WHERE digest = ?1 ORDER BY search LIMIT 200";
        let used_by = self.find_all(query, [digest], |row| row.get(0))?;
        Ok(ListedInvitation { digest: HEXLOWER.encode(digest), by, person, invitation, room_names, used, used_by })
    }

    /// The newest reports below the id `before`, or 0 for all, that are not about `reader`. A page ends after `count`
    /// reports, or before [`REPLY_CONTENT_BYTES_MAX`] of text.
    pub fn reports(&self, reader: u64, before: u64, count: usize) -> Result<Page<ListedReport>, QueryError> {
        let mut statement = self.connection.prepare_cached(&format!(
            "SELECT id, coalesce((SELECT name FROM rooms WHERE rooms.id = conversation), ''),
                number <> 0 AND NOT EXISTS (SELECT 1 FROM messages
                    WHERE conversation = reports.conversation AND number = reports.number AND deleted = 0),
                {REPORT}
             FROM reports WHERE id < ?1 ORDER BY id DESC"
        ))?;
        let mut rows = statement.query([upper_bound(before)])?;
        let mut listed = Vec::new();
        let mut bytes = 0;
        while let Some(row) = rows.next()? {
            let report = report_at(row, 3)?;
            if !report.is_open_to(reader) {
                continue;
            }
            bytes += report.text.len() + report.reason.len() + report.attachments().count() * ATTACHMENT_BYTES;
            if listed.len() == count || bytes > REPLY_CONTENT_BYTES_MAX {
                return Ok((listed, true));
            }
            // A deleted account keeps its row.
            let (Some(by), sender) = (self.person(report.by)?, self.person(report.sender)?) else { continue };
            let id = u64_at(row, 0)?;
            let context = admin::report_context(&self.connection, id)?;
            let mut room_name: String = row.get(1)?;
            if room_name.is_empty() {
                room_name.clone_from(&context.room_name);
            }
            listed.push(ListedReport { id, by, sender, room_name, is_deleted: row.get(2)?, report, context });
        }
        Ok((listed, false))
    }

    /// The copy of the picture with this id, if it belongs to a report that `user` may see.
    pub(super) fn reported_picture(&self, user: u64, id: u64) -> Result<Option<Vec<u8>>, QueryError> {
        let query = "SELECT report FROM report_contexts WHERE picture > 0 AND picture = ?1";
        for report in self.find_all(query, [sql(id)], |row| u64_at(row, 0))? {
            if self.visible_report(user, report)?.is_some() {
                let query = "SELECT jpeg FROM report_contexts WHERE report = ?1 AND jpeg IS NOT NULL";
                return Ok(self.find_one(query, [sql(report)], |row| row.get(0))?);
            }
        }
        Ok(None)
    }

    /// The open report with this id, if `user` is an administrator and it is not about them.
    pub(super) fn visible_report(&self, user: u64, id: u64) -> Result<Option<Report>, QueryError> {
        if !self.is_admin(user)? {
            return Ok(None);
        }
        Ok(admin::report(&self.connection, id)?.filter(|report| report.is_open_to(user)))
    }

    /// At most `count` rows of the audit log with an id below `before`, the newest first. 0 begins with the newest.
    pub fn audit_log(&self, before: u64, count: usize) -> Result<Page<ListedAuditRow>, QueryError> {
        let mut statement = self.connection.prepare_cached(
            "SELECT id, time_ms, act, by, user, room, room_name, setting, value FROM audit
             WHERE id < ?1 ORDER BY id DESC LIMIT ?2",
        )?;
        let mut rows = statement.query([upper_bound(before), one_more(count)])?;
        let mut listed = Vec::new();
        while let Some(row) = rows.next()? {
            listed.push(ListedAuditRow {
                id: u64_at(row, 0)?,
                time_ms: u64_at(row, 1)?,
                act: u64_at(row, 2)?,
                by: self.person(u64_at(row, 3)?)?,
                person: self.person(u64_at(row, 4)?)?,
                room: u64_at(row, 5)?,
                room_name: row.get(6)?,
                setting: u64_at(row, 7)?,
                value: u64_at(row, 8)?,
            });
        }
        Ok(page(listed, count))
    }

    /// The servers that were replaced within `period_ms` of `now_ms`, by the audit log, the newest first. Each is listed once.
    pub fn replaced_servers(&self, now_ms: u64, period_ms: u64) -> Result<Vec<ReplacedServer>, QueryError> {
        let query = "SELECT room_name, max(time_ms) FROM audit INDEXED BY audit_replacements
                     WHERE act = 44 AND time_ms BETWEEN ?1 AND ?2 GROUP BY room_name ORDER BY 2 DESC";
        const _: () = assert!(AdminAct::ReplaceServer.number() == 44, "a partial index needs the literal");
        let server = |row: &rusqlite::Row<'_>| Ok(ReplacedServer { name: row.get(0)?, time_ms: u64_at(row, 1)? });
        let range = [now_ms.saturating_sub(period_ms), now_ms.saturating_add(period_ms)];
        Ok(self.find_all(query, range.map(capped), server)?)
    }

    /// Number of messages from before `before_ms` in one conversation, or in all if `conversation` is 0. Notices and
    /// deleted messages do not count. No index has the time, so this reads every message in question.
    pub fn count_older(&self, conversation: u64, before_ms: u64) -> Result<u64, QueryError> {
        const OLDER: &str = "SELECT count(*) FROM messages WHERE deleted = 0 AND sender <> 0 AND time_ms < ?1";
        Ok(match conversation {
            0 => self.count(OLDER, [capped(before_ms)])?,
            one => self.count(&format!("{OLDER} AND conversation = ?2"), [capped(before_ms), sql(one)])?,
        })
    }
}

/// The SQL limit that shows whether a list goes on after `count` rows.
fn one_more(count: usize) -> i64 {
    capped((count as u64).saturating_add(1))
}

fn upper_bound(before: u64) -> i64 {
    if before == 0 { i64::MAX } else { capped(before) }
}

fn page<T>(mut rows: Vec<T>, count: usize) -> Page<T> {
    let more = rows.len() > count;
    rows.truncate(count);
    (rows, more)
}
