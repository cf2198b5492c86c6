//! The tables `details` and `reactions`.

use std::ops::RangeInclusive;

use chat_state::file::Attachment;
use chat_state::message::{Details, Reaction, References};
use rusqlite::{Connection, Row, params};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::rows::{self, Prepared as _, sql, u64_at};

/// Conversation and number of a message.
pub(crate) type Key = (u64, u64);

/// A list as its column holds it.
pub(super) fn encode<T: Serialize>(list: &[T]) -> Option<Vec<u8>> {
    (!list.is_empty()).then(|| postcard::to_vec(list).expect("numbers and texts always encode"))
}

pub(crate) fn list_at<T: DeserializeOwned>(row: &Row<'_>, column: usize) -> rusqlite::Result<Vec<T>> {
    if row.get_ref(column)?.as_blob_or_null()?.is_none() { Ok(Vec::new()) } else { rows::postcard_at(row, column) }
}

/// See [`chat_state::state::Rows::details`].
pub(crate) fn read(connection: &Connection, (conversation, number): Key, user: u64) -> rusqlite::Result<Details> {
    let reaction = |(emoji, count): (String, u64)| {
        let own = connection
            .prepare_cached("SELECT 1 FROM reactions WHERE (conversation, number, emoji, user) = (?1, ?2, ?3, ?4)")?
            .exists(params![sql(conversation), sql(number), emoji, sql(user)])?;
        Ok(Reaction { emoji, count, own })
    };
    let found = connection.find_one(
        "SELECT reply_to, mentions, changed, edited_ms, counts, files, forwarded, pinned, replies, thread FROM details
         WHERE conversation = ?1 AND number = ?2",
        [conversation, number].map(sql),
        |row| {
            Ok(Details {
                references: References {
                    reply_to: u64_at(row, 0)?,
                    mentions: list_at(row, 1)?,
                    files: list_at(row, 5)?,
                    forwarded: row.get(6)?,
                },
                changed: u64_at(row, 2)?,
                edited_ms: u64_at(row, 3)?,
                pinned: row.get(7)?,
                replies: u64_at(row, 8)?,
                thread: u64_at(row, 9)?,
                reactions: list_at(row, 4)?.into_iter().map(reaction).collect::<rusqlite::Result<_>>()?,
            })
        },
    )?;
    Ok(found.unwrap_or_default())
}

pub(crate) fn add(
    connection: &Connection,
    (conversation, number): Key,
    sender: u64,
    references: &References,
) -> rusqlite::Result<()> {
    let References { reply_to, mentions, files, forwarded } = references;
    connection.write(
        "INSERT INTO details (conversation, number, reply_to, mentions, files, forwarded) VALUES (?, ?, ?, ?, ?, ?)",
        params![sql(conversation), sql(number), sql(*reply_to), encode(mentions), encode(files), forwarded],
    )?;
    super::files::attach(connection, [conversation, number, 0, sender], files)
}

pub(crate) fn edit(
    connection: &Connection,
    (conversation, number): Key,
    mentions: &[u64],
    time_ms: u64,
    changed: u64,
) -> rusqlite::Result<()> {
    connection.write(
        "INSERT INTO details (conversation, number, mentions, edited_ms, edited, changed) VALUES (?1, ?2, ?3, ?4, ?5, ?5)
         ON CONFLICT DO UPDATE SET mentions = ?3, edited_ms = ?4, edited = ?5, changed = ?5",
        params![sql(conversation), sql(number), encode(mentions), sql(time_ms.max(1)), sql(changed)],
    )
}

/// Gives a message more files. The column `edited` makes the search index read its new text.
pub(crate) fn set_files(
    connection: &Connection,
    (conversation, number): Key,
    sender: u64,
    files: &[Attachment],
    changed: u64,
) -> rusqlite::Result<()> {
    connection.write(
        "INSERT INTO details (conversation, number, files, edited, changed) VALUES (?1, ?2, ?3, ?4, ?4)
         ON CONFLICT DO UPDATE SET files = ?3, edited = ?4, changed = ?4",
        params![sql(conversation), sql(number), encode(files), sql(changed)],
    )?;
    super::files::attach(connection, [conversation, number, 0, sender], files)
}

pub(crate) fn annotate(
    connection: &Connection,
    (conversation, number): Key,
    pinned: bool,
    replies: u64,
    changed: u64,
) -> rusqlite::Result<()> {
    connection.write(
        "INSERT INTO details (conversation, number, pinned, replies, changed) VALUES (?1, ?2, ?3, ?4, ?5)
         ON CONFLICT DO UPDATE SET pinned = ?3, replies = ?4, changed = ?5",
        [conversation, number, pinned.into(), replies, changed].map(sql),
    )
}

pub(crate) fn set_thread(connection: &Connection, (conversation, number): Key, thread: u64) -> rusqlite::Result<()> {
    let statement =
        "INSERT INTO details (conversation, number, thread) VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET thread = ?3";
    connection.write(statement, [conversation, number, thread].map(sql))
}

/// See [`chat_state::state::Rows::nested_replies`].
pub(crate) fn nested_replies(connection: &Connection) -> rusqlite::Result<Vec<[u64; 3]>> {
    connection.find_all(
        "SELECT reply.conversation, reply.number, reply.reply_to FROM details AS reply
         JOIN details AS original ON (original.conversation, original.number) = (reply.conversation, reply.reply_to)
         WHERE reply.reply_to > 0 AND original.reply_to > 0 ORDER BY 1, 2",
        [],
        |row| Ok([u64_at(row, 0)?, u64_at(row, 1)?, u64_at(row, 2)?]),
    )
}

/// Adds or removes the reaction of `user`, after which `count` users have it.
pub(crate) fn set_reaction(
    connection: &Connection,
    (conversation, number): Key,
    (emoji, user, on): (&str, u64, bool),
    count: u64,
    changed: u64,
) -> rusqlite::Result<()> {
    let statement = match on {
        true => "INSERT INTO reactions (conversation, number, emoji, user) VALUES (?1, ?2, ?3, ?4)",
        false => "DELETE FROM reactions WHERE (conversation, number, emoji, user) = (?1, ?2, ?3, ?4)",
    };
    connection.write(statement, params![sql(conversation), sql(number), emoji, sql(user)])?;

    let query = "SELECT counts FROM details WHERE conversation = ?1 AND number = ?2";
    let mut counts: Vec<(String, u64)> =
        connection.find_one(query, [conversation, number].map(sql), |row| list_at(row, 0))?.unwrap_or_default();
    match counts.iter_mut().find(|(known, _)| known == emoji) {
        Some((_, known)) => *known = count,
        None => counts.push((emoji.to_owned(), count)),
    }
    counts.retain(|&(_, count)| count > 0);
    connection.write(
        "INSERT INTO details (conversation, number, counts, changed) VALUES (?1, ?2, ?3, ?4)
         ON CONFLICT DO UPDATE SET counts = ?3, changed = ?4",
        params![sql(conversation), sql(number), encode(&counts), sql(changed)],
    )
}

/// Removes the details of messages. Returns the user of each removed reaction.
pub(crate) fn remove(
    connection: &Connection,
    conversation: u64,
    numbers: RangeInclusive<u64>,
) -> rusqlite::Result<Vec<u64>> {
    let range = [conversation, *numbers.start(), *numbers.end()].map(sql);
    connection.write("DELETE FROM details WHERE conversation = ?1 AND number BETWEEN ?2 AND ?3", range)?;
    let statement = "DELETE FROM reactions WHERE conversation = ?1 AND number BETWEEN ?2 AND ?3 RETURNING user";
    connection.find_all(statement, range, |row| u64_at(row, 0))
}

/// Records the mentions that the last edit has added, if there are any.
pub(crate) fn add_mentions(
    connection: &Connection,
    (conversation, number): Key,
    added: &[u64],
) -> rusqlite::Result<()> {
    let statement = "UPDATE details SET mentioned = edited, new_mentions = ?3 WHERE conversation = ?1 AND number = ?2";
    encode(added).map_or(Ok(()), |added| connection.write(statement, params![sql(conversation), sql(number), added]))
}
