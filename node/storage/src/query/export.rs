//! Writes an export (docs/operations/import-export.md), and reads the progress of imports.
//!
//! An export holds no id or number of its cluster. People and conversations are numbered from 1, in the order of their
//! creation, and a position in a conversation counts the exported messages up to it.

mod alarms;
mod lines;
mod reports;

use std::collections::BTreeMap;
use std::io;

use chat_state::admin::{ImportKey, ImportProgress};
use chat_state::credential::StoredCredential;
use chat_state::file::{Attachment, Blob, File};
use chat_state::message::{Details, Message, Reaction, References};
use chat_state::room::{Authors, Notice, Room, RoomState};
use data_encoding::{BASE64, HEXLOWER};
use rusqlite::{Connection, Row, params};
use wire::limits::VIEW_LIMIT_DEFAULT;
use wire::v2::admin::Setting;
use wire::v2::item::MENTION_ALL;
use wire::v2::notify::QuietPeriod;
use wire::v2::request::{Block, Hide, MarkUnread, Notify, Pin};
use wire::v2::room::Role;

pub use self::lines::*;
use super::timeline::COLUMNS;
use super::{QueryError, StateReader};
use crate::tables::rooms::{MEMBERSHIP, ROOM, membership_at, room_at};
use crate::tables::rows::{FLAGS, Prepared as _, credential_at, flags_at, sql, u64_at};
use crate::tables::{admin, files, imports, records, rooms};

/// Errors of an export.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// SQLite cannot read the database.
    #[error("the state database failed")]
    Sqlite(#[from] rusqlite::Error),
    /// The receiver of the lines has failed.
    #[error("the export cannot be written")]
    Write(#[from] io::Error),
}

impl StateReader {
    /// The import of the file with this digest, if it has begun.
    pub fn import(&self, digest: &[u8; 32]) -> Result<Option<ImportProgress>, QueryError> {
        Ok(imports::progress(&self.connection, digest)?)
    }

    /// The number that imports have stored under this key.
    pub fn imported(&self, key: ImportKey) -> Result<Option<u64>, QueryError> {
        Ok(imports::key(&self.connection, key)?)
    }

    /// The room that an import has created for this key, with its id.
    pub fn imported_room(&self, key: u64) -> Result<Option<(u64, Room)>, QueryError> {
        let Some(id) = self.imported(ImportKey::Room(key))? else { return Ok(None) };
        Ok(rooms::room(&self.connection, id)?.map(|(room, _)| (id, room)))
    }

    /// The message that an import has stored under this key, unless it was deleted since.
    pub fn imported_message(&self, conversation: u64, key: u64) -> Result<Option<Message>, QueryError> {
        let Some(number) = self.imported(ImportKey::Message { conversation, key })? else { return Ok(None) };
        let query = format!("SELECT {COLUMNS} FROM messages WHERE conversation = ?1 AND number = ?2 AND {KEPT}");
        Ok(self.connection.find_one(&query, [conversation, number].map(sql), |row| self.message_at(row, 0))?)
    }

    /// Whether an export would refer to an attached file.
    pub fn has_attached_files(&self) -> Result<bool, QueryError> {
        let query = format!(
            "SELECT EXISTS (SELECT 1 FROM attachments WHERE report <> 0 OR EXISTS (SELECT 1 FROM messages
                WHERE conversation = attachments.conversation AND number = attachments.number AND {KEPT}
                    AND conversation NOT IN (SELECT id FROM rooms WHERE state = 2)))"
        );
        Ok(self.count(&query, [])? != 0)
    }

    /// Ids and user names of the members of a room.
    pub fn member_names(&self, room: u64) -> Result<Vec<(u64, String)>, QueryError> {
        let query = "SELECT id, name FROM room_members JOIN users ON id = user WHERE room = ?1 AND role >= 3";
        Ok(self.connection.find_all(query, [sql(room)], |row| Ok((u64_at(row, 0)?, row.get(1)?)))?)
    }

    /// Whether a user has sent any message. There is no index by sender, so this may read every message.
    pub fn has_sent_messages(&self, user: u64) -> Result<bool, QueryError> {
        let query = "SELECT id FROM messages WHERE sender = ?1 LIMIT 1";
        Ok(self.connection.find_one(query, [sql(user)], |row| u64_at(row, 0))?.is_some())
    }

    /// Whether an account was ever created.
    pub fn has_accounts(&self) -> Result<bool, QueryError> {
        Ok(self.count("SELECT EXISTS (SELECT 1 FROM users)", [])? != 0)
    }

    /// Passes all lines of an export to `write`, from one read transaction. It needs 8 bytes of memory per message.
    ///
    /// # Errors
    /// See [`ExportError`].
    pub fn export(&self, mut write: impl FnMut(&Line) -> io::Result<()>) -> Result<(), ExportError> {
        let transaction = self.connection.unchecked_transaction()?;
        let mut lines = 0;
        let mut emit = |line: Line| {
            lines += 1;
            write(&line)
        };
        let export = Export::new(&transaction)?;
        emit(Line::Samira { version: FORMAT_VERSION })?;
        export.people(&mut emit)?;
        export.conversations(&mut emit)?;
        export.webhooks(&mut emit)?;
        export.profiles(&mut emit)?;
        export.messages(self, &mut emit)?;
        export.members(&mut emit)?;
        export.alarms(&mut emit)?;
        export.reports(&mut emit)?;
        export.policy(&mut emit)?;
        Ok(write(&Line::End { lines })?)
    }
}

type Emit<'e> = &'e mut dyn FnMut(Line) -> io::Result<()>;

/// Selects the messages that are exported. Those of an account that is being erased count as deleted.
const KEPT: &str = "deleted = 0 AND sender NOT IN (SELECT id FROM users WHERE erasing)";

/// The message that a row of `details` answers in an export, in SQL. An import finds a thread through the originals, so a
/// reply whose original is left out answers the first message of its thread.
fn exported_original() -> String {
    format!(
        "iif(thread = 0 OR EXISTS (SELECT 1 FROM messages AS original
             WHERE original.conversation = details.conversation AND original.number = reply_to AND {KEPT}), reply_to, thread)"
    )
}

/// Translates the ids and numbers of a cluster into those of its export.
struct Export<'c> {
    connection: &'c Connection,
    /// User ids, ascending.
    users: Vec<u64>,
    /// Ids of the exported conversations and rooms, ascending.
    conversations: Vec<u64>,
    /// Numbers of the exported messages of each conversation, ascending. They include the deleted messages to which
    /// a reply, an alarm or a report refers.
    numbers: BTreeMap<u64, Vec<u64>>,
    /// The default room if nobody has used it. Every new cluster has one, so it is left out.
    unused_room: Option<u64>,
}

/// Number of an id in the export; 0 if it is not exported.
fn number_in(ids: &[u64], id: u64) -> u64 {
    ids.binary_search(&id).map_or(0, |index| index as u64 + 1)
}

impl<'c> Export<'c> {
    fn new(connection: &'c Connection) -> rusqlite::Result<Export<'c>> {
        let ids = |query: &str| connection.find_all(query, [], |row| u64_at(row, 0));
        let mut numbers = BTreeMap::<u64, Vec<u64>>::new();
        let original = exported_original();
        let query = format!(
            "SELECT conversation, number FROM messages WHERE {KEPT}
             UNION SELECT conversation, {original} FROM details JOIN messages USING (conversation, number)
                 WHERE {KEPT} AND reply_to <> 0
             UNION SELECT room, number FROM alarms
             UNION SELECT conversation, number FROM reports WHERE number <> 0
             ORDER BY 1, 2"
        );
        connection.find_all(&query, [], |row| {
            numbers.entry(u64_at(row, 0)?).or_default().push(u64_at(row, 1)?);
            Ok(())
        })?;
        let memberless = ids("SELECT id FROM rooms WHERE state <> 2 AND id NOT IN (SELECT room FROM room_members)")?;
        let unused_room = admin::policy(connection, Setting::DefaultRoom)?
            .filter(|room| memberless.contains(room) && !numbers.contains_key(room));
        let mut conversations =
            ids("SELECT id FROM conversations UNION SELECT id FROM rooms WHERE state <> 2 ORDER BY 1")?;
        conversations.retain(|id| Some(*id) != unused_room);
        Ok(Export { connection, users: ids("SELECT id FROM users ORDER BY id")?, conversations, numbers, unused_room })
    }

    fn person_at(&self, row: &Row<'_>, column: usize) -> rusqlite::Result<u64> {
        Ok(number_in(&self.users, u64_at(row, column)?))
    }

    /// See [`exported_original`].
    fn original_of(&self, conversation: u64, number: u64) -> rusqlite::Result<u64> {
        let query = format!("SELECT {} FROM details WHERE conversation = ?1 AND number = ?2", exported_original());
        self.connection.count(&query, [conversation, number].map(sql))
    }

    fn position(&self, conversation: u64, number: u64) -> u64 {
        self.numbers.get(&conversation).map_or(0, |numbers| numbers.partition_point(|kept| *kept <= number) as u64)
    }

    /// Emits the line that `read` makes of each row, if any.
    fn each(
        &self,
        emit: Emit<'_>,
        query: &str,
        read: impl Fn(&Row<'_>) -> rusqlite::Result<Option<Line>>,
    ) -> Result<(), ExportError> {
        let mut statement = self.connection.prepare(query)?;
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            read(row)?.map_or(Ok(()), &mut *emit)?;
        }
        Ok(())
    }

    fn people(&self, emit: Emit<'_>) -> Result<(), ExportError> {
        let query = format!(
            "SELECT id, name, nickname, password_hash, view_limit, created_ms, deleted_ms, second_factor IS NOT NULL,
                 bot AND id IN (SELECT user FROM boards CROSS JOIN devices ON devices.id = device),
                 (SELECT key FROM directory_reservations WHERE user = users.id),
                 {FLAGS} FROM users ORDER BY id"
        );
        self.each(emit, &query, |row| {
            let flags = flags_at(row, 10)?;
            let deleted_ms = row.get::<_, Option<i64>>(6)?.map(i64::cast_unsigned);
            let is_live = deleted_ms.is_none();
            let has_second_factor: bool = row.get(7)?;
            let password_hash = match credential_at(row, 3)? {
                Some(credential) if has_second_factor => Some(Withheld::of(&credential).placeholder().into_owned()),
                Some(StoredCredential::Unset) | None => None,
                Some(credential) => Some(credential),
            };
            let quiet = records::value(self.connection, u64_at(row, 0)?, QuietPeriod::TABLE, 0)?;
            let QuietPeriod { start, end, offset, zone } = QuietPeriod::from_record(quiet);
            Ok(Some(Line::Person(PersonLine {
                id: self.person_at(row, 0)?,
                name: row.get(1)?,
                nickname: row.get(2)?,
                password_hash,
                admin: is_live && flags.admin,
                suspended: is_live && flags.suspended,
                bot: flags.bot,
                view_limit: Some(row.get(4)?).filter(|limit| *limit != VIEW_LIMIT_DEFAULT),
                created_ms: u64_at(row, 5)?,
                reset_ms: if is_live { flags.reset_ms } else { 0 },
                promoted_ms: if is_live { flags.promoted_ms } else { 0 },
                deleted_ms,
                board: is_live && row.get(8)?,
                quiet_hours: (quiet != 0).then_some(QuietHoursLine { start, end, offset, zone }),
                directory_key: row.get(9)?,
            })))
        })?;
        let query = format!(
            "SELECT owner, key FROM records WHERE name = '{}' AND value <> 0 ORDER BY owner, key",
            Block::TABLE
        );
        self.each(emit, &query, |row| {
            Ok(Some(Line::Block { person: self.person_at(row, 0)?, blocked: self.person_at(row, 1)? }))
        })
    }

    fn conversations(&self, emit: Emit<'_>) -> Result<(), ExportError> {
        let room_query = format!("SELECT {ROOM} FROM rooms WHERE id = ?1");
        for (id, &stored) in (1..).zip(&self.conversations) {
            let key = [stored.cast_signed()];
            let query = "SELECT low, high, created_ms FROM conversations WHERE id = ?1";
            let direct = self.connection.find_one(query, key, |row| {
                let people = [self.person_at(row, 0)?, self.person_at(row, 1)?];
                Ok(Line::Direct { id, people, created_ms: u64_at(row, 2)? })
            })?;
            if let Some(direct) = direct {
                emit(direct)?;
            } else if let Some(room) = self.connection.find_one(&room_query, key, |row| room_at(row, 0))? {
                emit(Line::Room(RoomLine {
                    id,
                    name: room.name,
                    topic: room.topic,
                    public: room.public,
                    announce: room.announce,
                    archived: room.state == RoomState::Archived,
                    history_from: room.history_from.map(|from| self.position(stored, from.max(room.retention.floor))),
                    days: room.retention.days,
                    alarm_mode: room.alarms.settings.map_or(0, |settings| settings.mode.number()),
                    silent: room.alarms.settings.is_some_and(|settings| settings.is_silent),
                    authors: self.authors(room.authors),
                }))?;
            }
        }
        Ok(())
    }

    fn authors(&self, Authors { name, earlier, topic, picture }: Authors) -> AuthorsLine {
        let person = |user| number_in(&self.users, user);
        AuthorsLine {
            name: person(name.by),
            topic: person(topic),
            picture: person(picture),
            earlier_name_by: earlier.as_ref().map_or(0, |earlier| person(earlier.naming.by)),
            earlier_name: earlier.map(|earlier| earlier.name).unwrap_or_default(),
        }
    }

    fn webhooks(&self, emit: Emit<'_>) -> Result<(), ExportError> {
        self.each(emit, "SELECT user, by, room, digest FROM webhooks ORDER BY user", |row| {
            let person = self.person_at(row, 0)?;
            let by = self.person_at(row, 1)?;
            let conversation = number_in(&self.conversations, u64_at(row, 2)?);
            Ok(Some(Line::Webhook { person, conversation, by, sha256: HEXLOWER.encode(row.get_ref(3)?.as_blob()?) }))
        })?;
        self.each(
            emit,
            "SELECT id, creator FROM users WHERE creator > 0 AND deleted_ms IS NOT NULL ORDER BY id",
            |row| Ok(Some(Line::RevokedWebhook { person: self.person_at(row, 0)?, by: self.person_at(row, 1)? })),
        )
    }

    fn profiles(&self, emit: Emit<'_>) -> Result<(), ExportError> {
        let jpeg =
            |row: &Row<'_>| row.get::<_, Option<Vec<u8>>>(1).map(|bytes| BASE64.encode(&bytes.unwrap_or_default()));
        let query = "SELECT users.id, jpeg, status FROM users LEFT JOIN pictures ON pictures.id = picture
                     WHERE picture <> 0 OR status <> '' ORDER BY 1";
        self.each(emit, query, |row| {
            Ok(Some(Line::Profile { person: self.person_at(row, 0)?, jpeg: jpeg(row)?, status: row.get(2)? }))
        })?;
        self.each(emit, "SELECT room, jpeg FROM pictures WHERE user = 0 ORDER BY room", |row| {
            let conversation = number_in(&self.conversations, u64_at(row, 0)?);
            Ok((conversation != 0).then_some(Line::RoomPicture { conversation, jpeg: jpeg(row)? }))
        })
    }

    /// In the order of the whole cluster, by which clients sort their lists of conversations.
    fn messages(&self, reader: &StateReader, emit: Emit<'_>) -> Result<(), ExportError> {
        let mut statement =
            self.connection.prepare(&format!("SELECT {COLUMNS} FROM messages NOT INDEXED WHERE {KEPT} ORDER BY id"))?;
        // The position and the time of the last line of each conversation.
        let mut latest = BTreeMap::new();
        for message in statement.query_map([], |row| reader.message_at(row, 0))? {
            let Message { conversation: id, number, sender, time_ms, text, notice, details, id: _, device: _, seq: _ } =
                message?;
            let Details {
                references: References { reply_to, mentions, files, forwarded },
                edited_ms,
                reactions,
                pinned,
                thread,
                replies: _,
                changed: _,
            } = details;
            let (conversation @ 1.., position) = (number_in(&self.conversations, id), self.position(id, number)) else {
                continue;
            };
            for _ in latest.insert(id, (position, time_ms)).map_or(0, |(previous, _)| previous) + 1..position {
                emit(Line::Deleted { conversation, time_ms })?;
            }
            let person = |user| number_in(&self.users, user);
            emit(match notice {
                Some(Notice { act, by, user, count }) => Line::Notice {
                    conversation,
                    time_ms,
                    act: act.number(),
                    by: person(by),
                    person: person(user),
                    count,
                    text,
                },
                None => {
                    // A client may mention an id that nobody has.
                    let mentions = mentions
                        .into_iter()
                        .filter(|&user| user == MENTION_ALL || person(user) != 0)
                        .map(person)
                        .collect();
                    let person = person(sender);
                    let original = if thread == 0 { reply_to } else { self.original_of(id, number)? };
                    let reply_to = self.position(id, original);
                    let files = self.files(files)?;
                    Line::Message(MessageLine {
                        conversation,
                        person,
                        time_ms,
                        text,
                        reply_to,
                        mentions,
                        edited_ms,
                        files,
                        forwarded,
                        pinned,
                    })
                }
            })?;
            for Reaction { emoji, .. } in reactions {
                let query =
                    "SELECT user FROM reactions WHERE (conversation, number, emoji) = (?1, ?2, ?3) ORDER BY user";
                let people = self
                    .connection
                    .find_all(query, params![sql(id), sql(number), emoji], |row| self.person_at(row, 0))?;
                emit(Line::Reaction { conversation, message: position, emoji, people })?;
            }
        }

        // An alarm or a report may refer to a deleted message that no other follows.
        for (conversation, id) in (1..).zip(&self.conversations) {
            let (position, time_ms) = latest.get(id).copied().unwrap_or_default();
            for _ in position..self.position(*id, u64::MAX) {
                emit(Line::Deleted { conversation, time_ms })?;
            }
        }
        Ok(())
    }

    /// The attachments whose files were not given up.
    fn files(&self, attachments: Vec<Attachment>) -> rusqlite::Result<Vec<FileLine>> {
        let blob = |blob: Blob| {
            let line =
                |file: File| BlobLine { size: file.size, sha256: HEXLOWER.encode(&file.sha256), file: Some(file) };
            files::file(self.connection, blob.file).map(|file| file.map(line))
        };
        let mut lines = Vec::new();
        for Attachment { name, media_type, content, preview, width, height, description, playback } in attachments {
            let preview = preview.map_or(Ok(None), blob)?;
            lines.extend(blob(content)?.map(|content| FileLine {
                name,
                media_type,
                content,
                preview,
                width,
                height,
                description,
                playback,
            }));
        }
        Ok(lines)
    }

    /// Members of a room are in the order in which they joined, which decides who succeeds an owner.
    fn members(&self, emit: Emit<'_>) -> Result<(), ExportError> {
        let member = |row: &Row<'_>, role: Option<Role>, numbers: [u64; 3]| {
            let id = u64_at(row, 0)?;
            let user = u64_at(row, 1)?;
            let [floor, read, delivered] = numbers.map(|number| self.position(id, number));
            let role = ROLES.iter().find(|named| Some(named.1) == role).map(|named| named.0.to_owned());
            let conversation = number_in(&self.conversations, id);
            let person = number_in(&self.users, user);
            let record = |table| records::value(self.connection, user, table, id);
            let pinned = record(Pin::TABLE)? != 0;
            let Notify { notify, until_ms: muted_until_ms, .. } = Notify::from_record(id, record(Notify::TABLE)?);
            let line = MemberLine {
                conversation,
                person,
                role,
                floor,
                read,
                delivered,
                pinned,
                notify,
                muted_until_ms,
                hidden: record(Hide::TABLE)? != 0,
                marked_by: number_in(&self.users, record(MarkUnread::TABLE)?),
                // If that message is gone, the mark begins at the next.
                unread_from: record(MarkUnread::FROM_TABLE)?
                    .checked_sub(1)
                    .map_or(0, |last| self.position(id, last) + 1),
            };
            Ok((conversation != 0).then_some(Line::Member(line)))
        };
        let query = "SELECT conversation, user, cleared, read_mark, delivered_mark FROM members ORDER BY 1, 2";
        self.each(emit, query, |row| member(row, None, [u64_at(row, 2)?, u64_at(row, 3)?, u64_at(row, 4)?]))?;
        let query = format!(
            "SELECT room, user, {MEMBERSHIP} FROM room_members JOIN rooms ON id = room ORDER BY room, joined, user"
        );
        self.each(emit, &query, |row| {
            let own = membership_at(row, 2)?;
            member(row, Some(own.role), [own.floor, own.read, 0])
        })
    }

    fn policy(&self, emit: Emit<'_>) -> Result<(), ExportError> {
        let name = admin::organisation(self.connection)?;
        if !name.is_empty() {
            emit(Line::Organisation { name })?;
        }
        if let Some(url) = admin::meeting_url(self.connection)? {
            emit(Line::MeetingUrl { url })?;
        }
        for setting in Setting::ALL {
            let value = match admin::policy(self.connection, setting)? {
                Some(_) if setting == Setting::DefaultRoom && self.unused_room.is_some() => continue,
                Some(room) if setting == Setting::DefaultRoom => number_in(&self.conversations, room),
                // A default must not replace what the operator of the new cluster has chosen, such as a closed sign-up.
                Some(value) if value != setting.default_value() => value,
                Some(_) | None => continue,
            };
            emit(Line::Policy { setting: setting.name().to_owned(), value })?;
        }
        Ok(())
    }
}
