//! Conversion between the model and SQLite rows. SQLite integers are signed, so larger numbers, which no cluster
//! reaches, saturate. Keys and values of records may use all 64 bits, so they are stored in two's complement.

use std::str::FromStr;

use client_core::model::orphaned::{ORPHANED_ID_MIN, next_range};
use client_core::model::{
    Account, Conversation, Message, Model, Notice, Outgoing, Person, Receipts, Record, Refusal, Revisions, Role, Room,
    RoomSettings, Text, Write, WriteState, is_orphaned,
};
use client_core::store::{Identity, Touched};
use rusqlite::{Connection, Params, Row, Transaction, params};
use wire::v2::Code;
use wire::v2::item::Token;

use super::StoreError;

pub(super) fn integer(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

pub(super) fn number(row: &Row<'_>, column: usize) -> rusqlite::Result<u64> {
    Ok(u64::try_from(row.get::<_, i64>(column)?).unwrap_or(0))
}

fn text<'r>(row: &'r Row<'_>, column: usize) -> rusqlite::Result<Option<&'r str>> {
    Ok(row.get_ref(column)?.as_str_or_null()?)
}

// ---- writing -------------------------------------------------------------------------------------------------

pub(super) fn write(to: &Transaction<'_>, touched: &Touched, model: &Model) -> rusqlite::Result<()> {
    if touched.wipe {
        to.execute_batch(
            "DELETE FROM outbox; DELETE FROM drafts; DELETE FROM people; DELETE FROM records; DELETE FROM rooms;
             DELETE FROM conversations; DELETE FROM members; DELETE FROM messages; DELETE FROM spans;",
        )?;
    }
    if touched.orphan_history {
        orphan_history(to, touched, model)?;
    }
    if touched.account {
        let Account { user, username, nickname, view_limit, admin, revoked } =
            model.account.clone().unwrap_or_default();
        let row = params![integer(user), username, nickname, integer(view_limit), admin, revoked];
        execute(
            to,
            "UPDATE identity SET user = ?1, username = ?2, nickname = ?3, view_limit = ?4, admin = ?5, revoked = ?6",
            row,
        )?;
    }
    if touched.cursor {
        let row = params![integer(model.cursor), model.rooms_skipped];
        execute(to, "UPDATE identity SET cursor = ?1, rooms_skipped = ?2", row)?;
    }
    for person in touched.people.iter().filter_map(|user| model.people.get(user)) {
        write_person(to, person)?;
    }
    for &id in &touched.gone {
        for table in ["conversations", "rooms", "members", "messages", "spans"] {
            execute(to, &format!("DELETE FROM {table} WHERE conversation = ?1"), [integer(id)])?;
        }
    }
    for conversation in touched.conversations.iter().filter_map(|id| model.conversations.get(id)) {
        write_conversation(to, conversation, model.me())?;
    }
    for (id, number) in touched.messages(model) {
        if let Some(message) = model.conversations.get(&id).and_then(|found| found.messages.get(&number)) {
            write_message(to, id, message)?;
        } else {
            // A deleted message that is not in memory may still be on disk.
            let sql = "UPDATE messages SET deleted = 1, text = '', length = 0, notice_act = NULL, details = NULL
                       WHERE conversation = ?1 AND number = ?2";
            execute(to, sql, [integer(id), integer(number)])?;
        }
    }
    for (table, key) in &touched.records {
        let (value, key) = (model.records.get(table, *key).cast_signed(), key.cast_signed());
        match value {
            0 => execute(to, "DELETE FROM records WHERE name = ?1 AND key = ?2", params![table, key])?,
            _ => execute(to, "INSERT OR REPLACE INTO records VALUES (?1, ?2, ?3)", params![table, key, value])?,
        }
    }
    for key in touched.outbox_keys(model) {
        execute(to, "DELETE FROM outbox WHERE key = ?1", [integer(key)])?;
        if let Some(outgoing) = model.outbox.get(&key) {
            write_outgoing(to, outgoing)?;
        }
    }
    if touched.prune_outbox {
        prune_confirmed_writes(to, model)?;
    }
    for &conversation in &touched.drafts {
        execute(to, "DELETE FROM drafts WHERE conversation = ?1", [integer(conversation)])?;
        if let Some(text) = model.drafts.get(&conversation) {
            execute(to, "INSERT INTO drafts VALUES (?1, ?2)", params![integer(conversation), &**text])?;
        }
    }
    Ok(())
}

/// Orphans all data as [`Model`] does, including messages that are not in memory.
fn orphan_history(to: &Transaction<'_>, touched: &Touched, model: &Model) -> rusqlite::Result<()> {
    let (me, orphaned_min) = (integer(model.me()), integer(ORPHANED_ID_MIN));
    // The model has chosen the range in the same way.
    let last = "SELECT max((SELECT ifnull(max(user), 0) FROM people), (SELECT ifnull(max(conversation), 0) FROM conversations))";
    let range = integer(next_range(Some(to.query_row(last, [], |row| number(row, 0))?)));
    // The model writes the messages that came, and deleted ones must not come back.
    for &(conversation, number) in &touched.messages_before {
        let row = [integer(conversation), integer(number)];
        execute(to, "DELETE FROM messages WHERE conversation = ?1 AND number = ?2", row)?;
    }
    for &(conversation, upto) in &touched.cleared_before {
        let rows = [integer(conversation), integer(upto)];
        execute(to, "DELETE FROM messages WHERE conversation = ?1 AND number <= ?2", rows)?;
    }
    execute(to, "DELETE FROM messages WHERE conversation < ?1 AND deleted = 1", [orphaned_min])?;
    execute(
        to,
        "UPDATE OR IGNORE messages SET conversation = conversation + ?3,
            sender = sender + iif(sender IN (0, ?2) OR sender >= ?1, 0, ?3),
            notice_by = notice_by + iif(notice_by IN (0, ?2) OR notice_by >= ?1, 0, ?3),
            notice_user = notice_user + iif(notice_user IN (0, ?2) OR notice_user >= ?1, 0, ?3)
         WHERE conversation < ?1",
        [orphaned_min, me, range],
    )?;
    execute(to, "DELETE FROM messages WHERE conversation < ?1", [orphaned_min])?;
    to.execute_batch(
        "DELETE FROM people; DELETE FROM conversations; DELETE FROM members; DELETE FROM spans; DELETE FROM rooms;
         DELETE FROM records; DELETE FROM outbox WHERE state = 'stored';",
    )?;
    for person in model.people.values().filter(|person| is_orphaned(person.user)) {
        write_person(to, person)?;
    }
    for conversation in model.conversations.values().filter(|conversation| is_orphaned(conversation.id)) {
        write_conversation(to, conversation, model.me())?;
        for message in conversation.messages.values() {
            write_message(to, conversation.id, message)?;
        }
    }
    Ok(())
}

fn write_person(to: &Transaction<'_>, person: &Person) -> rusqlite::Result<()> {
    let row = params![integer(person.user), person.username, person.nickname, person.gone, person.bot];
    execute(to, "INSERT OR REPLACE INTO people VALUES (?1, ?2, ?3, ?4, ?5)", row)
}

fn execute(to: &Transaction<'_>, sql: &str, params: impl Params) -> rusqlite::Result<()> {
    to.prepare_cached(sql)?.execute(params).map(drop)
}

fn write_room(to: &Transaction<'_>, conversation: i64, room: &Room) -> rusqlite::Result<()> {
    let RoomSettings { name, topic, public, history, announce, archived, size, changed, days } = &room.settings;
    execute(
        to,
        "INSERT OR REPLACE INTO rooms VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12)",
        params![
            conversation,
            name,
            &**topic,
            public,
            history,
            announce,
            archived,
            integer(*size),
            integer(*changed),
            integer(room.role.number()),
            room.outdated,
            integer(*days),
        ],
    )
}

fn write_conversation(to: &Transaction<'_>, conversation: &Conversation, me: u64) -> rusqlite::Result<()> {
    let id = integer(conversation.id);
    let (unheld, announced, preview) = conversation.without_old_messages(me);
    if let Some(room) = &conversation.room {
        write_room(to, id, room)?;
    }
    execute(
        to,
        "INSERT OR REPLACE INTO conversations VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16)",
        params![
            id,
            integer(conversation.last_number),
            integer(conversation.cleared),
            conversation.backlog,
            integer(conversation.received),
            integer(conversation.read_here),
            integer(unheld),
            integer(announced),
            preview.map(|message| integer(message.number)),
            preview.map(|message| integer(message.id)),
            preview.map(|message| integer(message.sender)),
            preview.map(|message| integer(message.time_ms)),
            preview.map(|message| &*message.text),
            integer(conversation.revisions.latest),
            integer(conversation.revisions.known),
            serde_json::to_string(&conversation.mentions).ok(),
        ],
    )?;
    execute(to, "DELETE FROM messages WHERE conversation = ?1 AND number <= ?2", [id, integer(conversation.cleared)])?;
    execute(to, "DELETE FROM members WHERE conversation = ?1", [id])?;
    for (&user, receipts) in &conversation.members {
        let row = [id, integer(user), integer(receipts.delivered), integer(receipts.read)];
        execute(to, "INSERT INTO members VALUES (?1, ?2, ?3, ?4)", row)?;
    }
    execute(to, "DELETE FROM spans WHERE conversation = ?1", [id])?;
    for (first, last) in conversation.spans.iter() {
        execute(to, "INSERT INTO spans VALUES (?1, ?2, ?3)", [id, integer(first), integer(last)])?;
    }
    Ok(())
}

fn write_message(to: &Transaction<'_>, conversation: u64, message: &Message) -> rusqlite::Result<()> {
    let notice = message.notice.unwrap_or_default();
    execute(
        to,
        "INSERT OR REPLACE INTO messages VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14)",
        params![
            integer(conversation),
            integer(message.number),
            integer(message.id),
            integer(message.sender),
            integer(message.time_ms),
            &*message.text,
            message.deleted,
            integer(message.seq),
            integer(message.length),
            message.notice.map(|notice| integer(notice.act)),
            integer(notice.by),
            integer(notice.user),
            integer(notice.count),
            message.details.as_ref().and_then(|details| serde_json::to_string(details).ok()),
        ],
    )
}

fn write_outgoing(to: &Transaction<'_>, outgoing: &Outgoing) -> rusqlite::Result<()> {
    let record = outgoing.write.record();
    let none = Refusal { code: Code::default(), text: String::new() };
    let (state, stored, refusal) = match &outgoing.state {
        WriteState::Queued => ("queued", (0, 0), &none),
        WriteState::Sent => ("sent", (0, 0), &none),
        WriteState::Stored { conversation, number } => ("stored", (*conversation, *number), &none),
        WriteState::Applied => ("applied", (0, 0), &none),
        WriteState::Refused(refusal) => ("refused", (0, 0), refusal),
    };
    execute(
        to,
        "INSERT INTO outbox VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12)",
        params![
            integer(outgoing.key),
            integer(outgoing.seq),
            integer(outgoing.created_ms),
            state,
            integer(stored.0),
            integer(stored.1),
            refusal.code.number(),
            refusal.text,
            outgoing.write.to_bytes(),
            record.map(|record| &record.table),
            record.map(|record| record.key.cast_signed()),
            record.map(|record| record.value.cast_signed()),
        ],
    )
}

/// Deletes the writes that the model has dropped because their messages came.
fn prune_confirmed_writes(to: &Transaction<'_>, model: &Model) -> rusqlite::Result<()> {
    let keys: Vec<_> = all(to, "SELECT key FROM outbox", |row| number(row, 0))?;
    for key in keys.into_iter().filter(|key| !model.outbox.contains_key(key)) {
        execute(to, "DELETE FROM outbox WHERE key = ?1", [integer(key)])?;
    }
    Ok(())
}

// ---- reading -------------------------------------------------------------------------------------------------

pub(super) fn identity(from: &Connection) -> Result<Identity, StoreError> {
    let columns = |row: &Row<'_>| Ok((row.get(0)?, row.get(1)?, number(row, 2)?, row.get(3)?));
    let (cluster, pin, device, token): (_, Option<String>, _, Option<Vec<u8>>) =
        from.query_row("SELECT cluster, pin, device, token FROM identity", [], columns)?;
    let pin = pin.map(|pin| pin.parse()).transpose().map_err(|_| StoreError::Damaged("invalid pin"))?;
    let token =
        token.map(|bytes| bytes.try_into().map(Token)).transpose().map_err(|_| StoreError::Damaged("invalid token"))?;
    Ok(Identity { cluster, pin, former_pins: parsed(from, "SELECT pin FROM former_pins")?, device, token })
}

/// Parses the one text column of a query. Rows that cannot be parsed are left out.
pub(super) fn parsed<T: FromStr>(from: &Connection, sql: &str) -> rusqlite::Result<Vec<T>> {
    let texts: Vec<String> = all(from, sql, |row| row.get(0))?;
    Ok(texts.iter().filter_map(|text| text.parse().ok()).collect())
}

pub(super) fn model(from: &Connection) -> Result<Model, StoreError> {
    let mut model = Model::default();
    let sql = "SELECT user, username, nickname, view_limit, cursor, rooms_skipped, admin, revoked FROM identity";
    from.query_row(sql, [], |row| {
        let (user, view_limit, admin) = (number(row, 0)?, number(row, 3)?, row.get(6)?);
        model.account = (user != 0).then_some(Account {
            user,
            username: row.get(1)?,
            nickname: row.get(2)?,
            view_limit,
            admin,
            revoked: row.get(7)?,
        });
        model.cursor = number(row, 4)?;
        model.rooms_skipped = row.get(5)?;
        Ok(())
    })?;
    model.people = all(from, "SELECT user, username, nickname, gone, bot FROM people", |row| {
        let user = number(row, 0)?;
        Ok((user, Person { user, username: row.get(1)?, nickname: row.get(2)?, gone: row.get(3)?, bot: row.get(4)? }))
    })?;
    model.reindex_names();
    model.conversations = all(from, "SELECT * FROM conversations", |row| Ok((number(row, 0)?, conversation(row)?)))?;
    all::<_, ()>(from, "SELECT * FROM rooms", |row| {
        if let Some(conversation) = model.conversations.get_mut(&number(row, 0)?) {
            conversation.room = Some(room(row)?);
        }
        Ok(())
    })?;
    all::<_, ()>(from, "SELECT conversation, user, delivered, read FROM members", |row| {
        if let Some(conversation) = model.conversations.get_mut(&number(row, 0)?) {
            let receipts = Receipts { delivered: number(row, 2)?, read: number(row, 3)? };
            conversation.members.insert(number(row, 1)?, receipts);
        }
        Ok(())
    })?;
    all::<_, ()>(from, "SELECT conversation, first, last FROM spans", |row| {
        if let Some(conversation) = model.conversations.get_mut(&number(row, 0)?) {
            conversation.spans.add(number(row, 1)?, number(row, 2)?);
        }
        Ok(())
    })?;
    let me = model.me();
    let mut tail = from.prepare(&format!("{MESSAGE} WHERE conversation = ?1 AND number >= ?2"))?;
    for conversation in model.conversations.values_mut() {
        let from = [integer(conversation.id), integer(conversation.tail_from(me))];
        let messages = tail.query_map(from, message)?;
        conversation.messages =
            messages.map(|message| message.map(|message| (message.number, message))).collect::<Result<_, _>>()?;
    }
    let records: Vec<_> = all(from, "SELECT name, key, value FROM records", |row| record(row, 0))?;
    records.iter().for_each(|record| model.records.set(record));
    outbox(from, &mut model)?;
    model.drafts = all(from, "SELECT conversation, text FROM drafts", |row| Ok((number(row, 0)?, Text(row.get(1)?))))?;
    Ok(model)
}

/// Runs a query, and collects what `read` makes of each row.
fn all<T, C: FromIterator<T>>(
    from: &Connection,
    sql: &str,
    read: impl FnMut(&Row<'_>) -> rusqlite::Result<T>,
) -> rusqlite::Result<C> {
    from.prepare_cached(sql)?.query_map([], read)?.collect()
}

fn conversation(row: &Row<'_>) -> rusqlite::Result<Conversation> {
    let preview = match row.get::<_, Option<i64>>(8)? {
        None => None,
        Some(_) => Some(Message {
            number: number(row, 8)?,
            id: number(row, 9)?,
            sender: number(row, 10)?,
            time_ms: number(row, 11)?,
            text: Text(row.get(12)?),
            ..Message::default()
        }),
    };
    Ok(Conversation {
        id: number(row, 0)?,
        last_number: number(row, 1)?,
        cleared: number(row, 2)?,
        backlog: row.get(3)?,
        received: number(row, 4)?,
        read_here: number(row, 5)?,
        unheld: number(row, 6)?,
        announced: number(row, 7)?,
        preview,
        revisions: Revisions { latest: number(row, 13)?, known: number(row, 14)? },
        mentions: text(row, 15)?.and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default(),
        ..Conversation::default()
    })
}

fn room(row: &Row<'_>) -> rusqlite::Result<Room> {
    let settings = RoomSettings {
        name: row.get(1)?,
        topic: Text(row.get(2)?),
        public: row.get(3)?,
        history: row.get(4)?,
        announce: row.get(5)?,
        archived: row.get(6)?,
        size: number(row, 7)?,
        changed: number(row, 8)?,
        days: number(row, 11)?,
    };
    let role = Role::from_number(number(row, 9)?).unwrap_or(Role::Member);
    Ok(Room { settings, role, outdated: row.get(10)? })
}

/// Columns of a message, without its sequence number. The write is done once its message is here, and the next device
/// of this profile counts from 1 again.
const MESSAGE: &str = "SELECT number, id, sender, time_ms, text, deleted, length,
                              notice_act, notice_by, notice_user, notice_count, details FROM messages";

fn message(row: &Row<'_>) -> rusqlite::Result<Message> {
    let notice = match row.get::<_, Option<i64>>(7)? {
        None => None,
        Some(_) => {
            Some(Notice { act: number(row, 7)?, by: number(row, 8)?, user: number(row, 9)?, count: number(row, 10)? })
        }
    };
    Ok(Message {
        number: number(row, 0)?,
        id: number(row, 1)?,
        sender: number(row, 2)?,
        time_ms: number(row, 3)?,
        text: Text(row.get(4)?),
        deleted: row.get(5)?,
        seq: 0,
        length: number(row, 6)?,
        notice,
        details: text(row, 11)?.and_then(|json| serde_json::from_str(json).ok()),
    })
}

pub(super) fn messages_before(
    from: &Connection,
    conversation: u64,
    before: u64,
    limit: usize,
) -> rusqlite::Result<Vec<Message>> {
    let mut query = from
        .prepare_cached(&format!("{MESSAGE} WHERE conversation = ?1 AND number < ?2 ORDER BY number DESC LIMIT ?3"))?;
    let before = if before == 0 { u64::MAX } else { before };
    let rows = query.query_map([integer(conversation), integer(before), integer(limit as u64)], message)?;
    rows.collect()
}

/// Reads a record from three columns, beginning at `column`.
fn record(row: &Row<'_>, column: usize) -> rusqlite::Result<Record> {
    let bits = |column: usize| row.get(column).map(i64::cast_unsigned);
    Ok(Record { table: row.get(column)?, key: bits(column + 1)?, value: bits(column + 2)? })
}

fn outbox(from: &Connection, model: &mut Model) -> Result<(), StoreError> {
    let mut query = from.prepare("SELECT * FROM outbox")?;
    let mut rows = query.query([])?;
    while let Some(row) = rows.next()? {
        let state = match &*row.get::<_, String>(3)? {
            "queued" => WriteState::Queued,
            "sent" => WriteState::Sent,
            "stored" => WriteState::Stored { conversation: number(row, 4)?, number: number(row, 5)? },
            "applied" => WriteState::Applied,
            "refused" => WriteState::Refused(Refusal { code: Code::from_number(row.get(6)?), text: row.get(7)? }),
            _ => return Err(StoreError::Damaged("unknown state in the outbox")),
        };
        let record = row.get::<_, Option<String>>(9)?.map(|_| record(row, 9)).transpose()?;
        let write = Write::from_bytes(&row.get::<_, Vec<u8>>(8)?, record)
            .ok_or(StoreError::Damaged("malformed request in the outbox"))?;
        let key = number(row, 0)?;
        model.outbox.insert(key, Outgoing { key, seq: number(row, 1)?, write, created_ms: number(row, 2)?, state });
    }
    Ok(())
}
