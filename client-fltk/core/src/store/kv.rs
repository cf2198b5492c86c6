//! A profile in an ordered key-value store: in SQLite, in IndexedDB or in memory.
//!
//! Values are the model's types as JSON, so a new field of one needs a serde default. Numbers in keys have 16
//! hexadecimal digits, and therefore sort numerically. Other changes need a [migration](super::migration).
//!
//! | key | value |
//! |---|---|
//! | `identity`, `addresses` | the same parts of a [`Batch`] |
//! | `data/head` | the account, the cursor, and the last sequence number that was assigned |
//! | `data/person/USER` | a [`Person`] |
//! | `data/conversation/ID` | a [`Conversation`] without its messages |
//! | `data/message/ID/NUMBER` | a [`Message`]; the number's bits are inverted, so that the newest comes first |
//! | `data/record/KEY/TABLE` | a [`Record`] |
//! | `data/outbox/KEY` | an [`Outgoing`] |
//! | `data/draft/ID` | the id and the [`Draft`] |

use std::collections::BTreeMap;
use std::ops::Range;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::touched::erases_text;
use super::{Batch, Contents, Touched};
use crate::link::Address;
use crate::model::orphaned::next_range;
use crate::model::{Account, Conversation, Delta, Draft, Message, Model, Outgoing, Person, Record, is_orphaned};

/// Messages that are in memory at a time while a history is orphaned.
const ORPHANED_AT_ONCE: usize = 1024;

const IDENTITY: &str = "identity";
const ADDRESSES: &str = "addresses";
/// Everything of the account.
const DATA: &str = "data";
const HEAD: &str = "data/head";
const PEOPLE: &str = "data/person";
const CONVERSATIONS: &str = "data/conversation";
const MESSAGES: &str = "data/message";
const RECORDS: &str = "data/record";
const OUTBOX: &str = "data/outbox";
const DRAFTS: &str = "data/draft";

/// Transaction of a store that orders its keys as strings. Reads see the transaction's own writes.
#[expect(async_fn_in_trait, reason = "a store stays on one thread, so its futures need not be Send")]
pub trait Transaction {
    /// Why the store has failed, or a row cannot be parsed. The transaction must not be committed after an error.
    type Error: From<Damaged>;

    /// Reads the values of the first `limit` keys in a range, which is not empty. `limit` is at least 1. The read
    /// may begin with the call, before the future is polled.
    ///
    /// # Errors
    /// If the store cannot be read.
    async fn scan(&self, keys: Range<String>, limit: u32) -> Result<Vec<String>, Self::Error>;

    /// Reads the keys of the rows that [`Transaction::scan`] would read.
    ///
    /// # Errors
    /// If the store cannot be read.
    async fn keys(&self, keys: Range<String>, limit: u32) -> Result<Vec<String>, Self::Error>;

    /// Inserts or replaces a row.
    ///
    /// # Errors
    /// If the store cannot be written. The error may also wait for the commit.
    fn put(&self, key: String, value: String) -> Result<(), Self::Error>;

    /// Deletes the rows in a range, which is not empty.
    ///
    /// # Errors
    /// As for [`Transaction::put`].
    fn delete(&self, keys: Range<String>) -> Result<(), Self::Error>;
}

/// The store holds a row that no build writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the profile has a malformed row")]
pub struct Damaged;

#[derive(Default, Serialize, Deserialize)]
struct Head {
    account: Option<Account>,
    cursor: u64,
    #[serde(default)]
    last_assigned_seq: u64,
}

// ---- keys ----------------------------------------------------------------------------------------------------

fn key(table: &str, id: u64) -> String {
    format!("{table}/{id:016x}")
}

fn message_key(conversation: u64, number: u64) -> String {
    key(&key(MESSAGES, conversation), !number)
}

fn only(key: &str) -> Range<String> {
    key.to_owned()..format!("{key}\0")
}

/// The keys that begin with `prefix` and a slash. `0` is the character after the slash.
fn under(prefix: &str) -> Range<String> {
    format!("{prefix}/")..format!("{prefix}0")
}

fn messages_upto(conversation: u64, last: u64) -> Range<String> {
    message_key(conversation, last)..under(&key(MESSAGES, conversation)).end
}

// ---- reading -------------------------------------------------------------------------------------------------

fn read<V: DeserializeOwned, T: Transaction>(
    from: &T,
    keys: Range<String>,
    limit: u32,
) -> impl Future<Output = Result<Vec<V>, T::Error>> {
    let values = from.scan(keys, limit);
    async { values.await?.iter().map(|json| serde_json::from_str(json).map_err(|_| Damaged.into())).collect() }
}

fn read_table<V: DeserializeOwned, T: Transaction>(
    from: &T,
    table: &str,
) -> impl Future<Output = Result<Vec<V>, T::Error>> {
    read(from, under(table), u32::MAX)
}

fn read_one<V: DeserializeOwned, T: Transaction>(
    from: &T,
    key: &str,
) -> impl Future<Output = Result<Option<V>, T::Error>> {
    let found = read(from, only(key), 1);
    async { Ok(found.await?.pop()) }
}

/// Reads a profile. Of each conversation only the newest messages are read.
///
/// # Errors
/// Those of the transaction, and [`Damaged`].
pub async fn load<T: Transaction>(from: &T) -> Result<Contents, T::Error> {
    // Each read is requested as early as possible, so that the store works while the previous one is parsed.
    let head = read_one(from, HEAD);
    let conversations = read_table::<Conversation, _>(from, CONVERSATIONS);
    let identity = read_one(from, IDENTITY);
    let people = read_table::<Person, _>(from, PEOPLE);
    let records = read_table(from, RECORDS);
    let outbox = read_table::<Outgoing, _>(from, OUTBOX);
    let drafts = read_table::<(u64, Draft), _>(from, DRAFTS);
    let addresses = load_addresses(from);
    let Head { account, cursor, last_assigned_seq } = head.await?.unwrap_or_default();
    let mut model = Model::default();
    model.account = account;
    model.cursor = cursor;
    model.last_assigned_seq = last_assigned_seq;
    let conversations = conversations.await?;
    let tails = Vec::from_iter(conversations.iter().map(|conversation| {
        let id = conversation.id;
        let first = conversation.tail_from(model.me());
        read::<Message, _>(from, under(&key(MESSAGES, id)).start..message_key(id, first - 1), u32::MAX)
    }));
    for person in people.await? {
        model.people.insert(person.user, person);
    }
    model.reindex_names();
    for (mut conversation, tail) in conversations.into_iter().zip(tails) {
        for message in tail.await? {
            conversation.messages.insert(message.number, message);
        }
        model.conversations.insert(conversation.id, conversation);
    }
    for record in records.await? {
        model.records.set(&record);
    }
    for outgoing in outbox.await? {
        model.outbox.insert(outgoing.key, outgoing);
    }
    model.drafts.extend(drafts.await?);
    Ok(Contents { identity: identity.await?.unwrap_or_default(), addresses: addresses.await?, model })
}

/// Reads only the addresses of the nodes.
///
/// # Errors
/// Those of the transaction, and [`Damaged`].
pub fn load_addresses<T: Transaction>(from: &T) -> impl Future<Output = Result<Vec<Address>, T::Error>> {
    let texts = read_one::<Vec<String>, _>(from, ADDRESSES);
    async { Ok(texts.await?.iter().flatten().filter_map(|text| text.parse().ok()).collect()) }
}

/// Implements [`Storage::read_page`](super::Storage::read_page).
///
/// # Errors
/// Those of the transaction, and [`Damaged`].
pub async fn read_page<T: Transaction>(
    from: &T,
    conversation: u64,
    before: u64,
    limit: usize,
) -> Result<Vec<Message>, T::Error> {
    read(from, messages_upto(conversation, before.wrapping_sub(1)), limit.try_into().unwrap_or(u32::MAX)).await
}

// ---- writing -------------------------------------------------------------------------------------------------

fn put<T: Transaction>(to: &T, key: String, value: &impl Serialize) -> Result<(), T::Error> {
    to.put(key, serde_json::to_string(value).expect("every row has a form in JSON"))
}

fn put_or_delete<T: Transaction>(to: &T, key: String, value: Option<impl Serialize>) -> Result<(), T::Error> {
    match value {
        Some(value) => put(to, key, &value),
        None => to.delete(only(&key)),
    }
}

/// The part of a [`Batch`] that one transaction writes.
#[derive(Debug)]
pub struct Part<'b> {
    batch: Batch<'b>,
    /// Rows of the model; `None` for the identity and the addresses.
    touched: Option<Touched>,
}

/// Splits a batch into up to two transactions, which a store must commit in this order.
pub fn parts(batch: Batch<'_>) -> impl Iterator<Item = Part<'_>> {
    let touched = Touched::by(batch.deltas);
    let model = (touched != Touched::default()).then_some(Part { batch, touched: Some(touched) });
    let identity = (batch.identity.is_some() || batch.addresses.is_some()).then_some(Part { batch, touched: None });
    // A new token is kept even if the rest does not fit on the disk. A revoked device keeps its old one until the history
    // is erased, so that it is told again after a crash.
    if batch.model.is_revoked() { [model, identity] } else { [identity, model] }.into_iter().flatten()
}

impl Part<'_> {
    /// Whether it may delete or replace the text of a message, of which the store must then keep no trace. Ask before
    /// [`Part::write`].
    ///
    /// # Errors
    /// Those of the transaction, and [`Damaged`].
    pub async fn erases_text<T: Transaction>(&self, from: &T) -> Result<bool, T::Error> {
        if self.touched.is_none() {
            return Ok(false);
        }
        for delta in self.batch.deltas {
            // Most writes that leave the outbox are read markers.
            if let Delta::Dropped { key: id } = delta
                && let Some(outgoing) = read_one::<Outgoing, _>(from, &key(OUTBOX, *id)).await?
                && outgoing.write.has_text()
            {
                return Ok(true);
            }
        }
        Ok(self.batch.deltas.iter().any(erases_text))
    }

    /// Writes the rows.
    ///
    /// # Errors
    /// Those of the transaction, and [`Damaged`].
    pub async fn write<T: Transaction>(&self, to: &T) -> Result<(), T::Error> {
        if let Some(touched) = &self.touched {
            return write_model(to, touched, self.batch.model).await;
        }
        self.batch.identity.map_or(Ok(()), |identity| put(to, IDENTITY.to_owned(), identity))?;
        self.batch.addresses.map_or(Ok(()), |addresses| put(to, ADDRESSES.to_owned(), &addresses))
    }
}

/// Writes the `touched` rows with their values in `model`.
async fn write_model<T: Transaction>(to: &T, touched: &Touched, model: &Model) -> Result<(), T::Error> {
    if touched.wipe {
        to.delete(under(DATA))?;
    }
    if touched.orphan_history {
        orphan_history(to, touched, model).await?;
    }
    if touched.account || touched.cursor || touched.last_assigned_seq {
        let head =
            Head { account: model.account.clone(), cursor: model.cursor, last_assigned_seq: model.last_assigned_seq };
        put(to, HEAD.to_owned(), &head)?;
    }
    for person in touched.people.iter().filter_map(|user| model.people.get(user)) {
        put(to, key(PEOPLE, person.user), person)?;
    }
    for &id in &touched.gone {
        to.delete(only(&key(CONVERSATIONS, id)))?;
        to.delete(under(&key(MESSAGES, id)))?;
    }
    for conversation in touched.conversations.iter().filter_map(|id| model.conversations.get(id)) {
        write_conversation(to, conversation, model.me())?;
    }
    for &(id, number) in &touched.replaced {
        to.delete(only(&message_key(id, number)))?;
    }
    for (id, number) in touched.messages(model) {
        let key = message_key(id, number);
        if let Some(message) = model.conversations.get(&id).and_then(|found| found.messages.get(&number)) {
            put(to, key, message)?;
        } else if let Some(message) = read_one::<Message, _>(to, &key).await? {
            // It was deleted, and is not in memory.
            put(to, key, &message.tombstone())?;
        }
    }
    for (table, id) in &touched.records {
        let record = Record { table: table.clone(), key: *id, value: model.records.get(table, *id) };
        put_or_delete(to, format!("{}/{table}", key(RECORDS, *id)), (record.value != 0).then_some(record))?;
    }
    for id in touched.outbox_keys(model) {
        put_or_delete(to, key(OUTBOX, id), model.outbox.get(&id))?;
    }
    if touched.prune_outbox || touched.orphan_history {
        let stored: Vec<Outgoing> = read_table(to, OUTBOX).await?;
        for confirmed in stored.iter().filter(|outgoing| !model.outbox.contains_key(&outgoing.key)) {
            to.delete(only(&key(OUTBOX, confirmed.key)))?;
        }
    }
    for id in &touched.drafts {
        put_or_delete(to, key(DRAFTS, *id), model.drafts.get_key_value(id))?;
    }
    Ok(())
}

fn write_conversation<T: Transaction>(to: &T, conversation: &Conversation, me: u64) -> Result<(), T::Error> {
    let (unheld, announced, preview) = conversation.without_old_messages(me);
    let row = Conversation {
        members: conversation.members.clone(),
        preview: preview.cloned(),
        messages: BTreeMap::new(),
        spans: conversation.spans.clone(),
        unheld,
        announced,
        room: conversation.room.clone(),
        mentions: conversation.mentions.clone(),
        ..*conversation
    };
    if row.cleared != 0 {
        to.delete(messages_upto(row.id, row.cleared))?;
    }
    put(to, key(CONVERSATIONS, row.id), &row)
}

/// Orphans all data as [`Model`] does, including messages that are not in memory.
async fn orphan_history<T: Transaction>(to: &T, touched: &Touched, model: &Model) -> Result<(), T::Error> {
    let people = read_table::<Person, _>(to, PEOPLE).await?;
    let conversations = read_table::<Conversation, _>(to, CONVERSATIONS).await?;
    // The model has chosen the range in the same way.
    let range = next_range(people.last().map(|last| last.user).max(conversations.last().map(|last| last.id)));
    // The model writes the messages that came, and deleted ones must not come back.
    for &(id, number) in &touched.messages_before {
        to.delete(only(&message_key(id, number)))?;
    }
    for &(id, upto) in &touched.cleared_before {
        to.delete(messages_upto(id, upto))?;
    }
    for id in conversations.iter().map(|conversation| conversation.id).filter(|&id| !is_orphaned(id)) {
        // The last range is shared by several histories, and the earlier message wins.
        let is_shared = !read_page(to, id | range, 0, 1).await?.is_empty();
        while let page = read_page(to, id, 0, ORPHANED_AT_ONCE).await?
            && let Some(oldest) = page.last()
        {
            to.delete(under(&key(MESSAGES, id)).start..only(&message_key(id, oldest.number)).end)?;
            for message in page.into_iter().filter(|message| !message.deleted) {
                let key = message_key(id | range, message.number);
                if !is_shared || to.scan(only(&key), 1).await?.is_empty() {
                    put(to, key, &message.orphan(model.me(), range))?;
                }
            }
        }
    }
    for table in [PEOPLE, CONVERSATIONS, RECORDS] {
        to.delete(under(table))?;
    }
    for person in model.people.values().filter(|person| is_orphaned(person.user)) {
        put(to, key(PEOPLE, person.user), person)?;
    }
    for conversation in model.orphaned() {
        write_conversation(to, conversation, model.me())?;
        for message in conversation.messages.values() {
            put(to, message_key(conversation.id, message.number), message)?;
        }
    }
    Ok(())
}
