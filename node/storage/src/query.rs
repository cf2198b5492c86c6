//! Queries of the chat state, over read-only connections.
//!
//! A reader sees the last committed transaction. The caller makes sure with a read barrier that this is fresh enough.
//!
//! This file has the queries of the legacy dialect. Those of v2 are in [`people`], [`devices`], [`conversations`],
//! [`rooms`], [`timeline`], [`revisions`], [`sync`] and [`admin`]. Message search is in [`crate::search`].

pub mod admin;
pub mod alarms;
pub mod calls;
mod codes;
pub mod conversations;
pub mod devices;
pub(crate) mod directory;
pub mod export;
mod files;
pub mod maintenance;
pub mod mentions;
pub mod people;
pub mod push;
pub mod revisions;
pub mod roll_calls;
pub mod rooms;
pub mod sign_in;
pub mod sync;
pub mod timeline;
mod unread;

use std::cell::RefCell;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use chat_state::admin::Invitation;
use chat_state::credential::StoredCredential;
use chat_state::sign_in::{FailedLogin, RepeatedFailures, SecondFactor, SourceNames, Target};
use chat_state::state::{Conversation, Lookup, User};
use rusqlite::{Connection, params};
use wire::replication::entry::LogId;
use wire::v2::admin::Setting;

use super::machine::progress::Progress;
use super::schema::{self, OpenError};
use super::sqlite::transaction::Transaction;
use super::tables::rows::{self, Prepared, credential_at, sql, u64_at};
use crate::tables::device_rows;

/// Errors of a query.
#[derive(Debug, thiserror::Error)]
pub enum QueryError {
    /// SQLite cannot read the database.
    #[error("the state database failed")]
    Sqlite(#[from] rusqlite::Error),
    /// The query queue is full, or the newest entries cannot be committed.
    #[error("too many queries are waiting, or the disk hangs")]
    Busy,
}

/// A live account, with the data for a login.
#[derive(Clone, PartialEq, Eq)]
pub struct Account {
    /// Id of the account.
    pub id: u64,
    /// User name of the account.
    pub name: String,
    /// Nickname of the account.
    pub nickname: String,
    /// The credential against which a login is checked.
    pub password_hash: StoredCredential,
    /// Number of unread messages that one request returns.
    pub view_limit: u32,
    /// Whether logins are refused.
    pub suspended: bool,
    /// Time at which the password was set with a reset link, in milliseconds since 1970; 0 if it was not.
    pub reset_ms: u64,
    /// Whether it is a bot.
    pub bot: bool,
}

/// Leaves out the password hash, which must not be logged.
impl std::fmt::Debug for Account {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Account").field("id", &self.id).field("name", &self.name).finish_non_exhaustive()
    }
}

/// A direct conversation in a user's list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChatSummary {
    /// Id of the conversation.
    pub conversation: u64,
    /// Text id of the conversation for legacy clients.
    pub legacy_id: String,
    /// User name of the other member.
    pub other: String,
    /// Whether the other member's account exists.
    pub other_live: bool,
    /// Messages of the other member above the user's read receipt. Deleted ones do not count.
    pub unread: u64,
}

/// A member of a conversation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// User id of the member.
    pub user: u64,
    /// User name of the member. A deleted account keeps it.
    pub name: String,
    /// Whether the account exists.
    pub live: bool,
    /// Number of the last message read.
    pub read_mark: u64,
}

/// A message that is not deleted.
#[derive(Clone, PartialEq, Eq)]
pub struct PageMessage {
    /// Cluster-wide id of the message, minus the skipped numbers below it. Legacy clients have only 31 bits for it, and
    /// expect it to increase.
    pub id: u64,
    /// Number of the message in its conversation.
    pub number: u64,
    /// User id of the sender.
    pub sender: u64,
    /// Time of the message in milliseconds since 1970, UTC.
    pub time_ms: u64,
    /// Text of the message, cut to [`Page::text_chars_max`].
    pub text: String,
    /// Whether the message is a forwarded copy of another message.
    pub forwarded: bool,
}

/// Leaves out the text, which must not be logged.
impl std::fmt::Debug for PageMessage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PageMessage")
            .field("id", &self.id)
            .field("number", &self.number)
            .field("sender", &self.sender)
            .finish_non_exhaustive()
    }
}

/// Bounds of a query for messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Page {
    /// Largest number of messages.
    pub messages_max: u32,
    /// Largest number of characters from each text.
    pub text_chars_max: u32,
    /// Limit on the total bytes of text. The message that exceeds it is the last one returned.
    pub bytes_max: usize,
}

/// A read-only connection to the state. All queries return [`QueryError::Sqlite`] if the database fails.
#[derive(Debug)]
pub struct StateReader {
    connection: Connection,
    directory: RefCell<directory::Directory>,
    unread: unread::UnreadCounts,
}

impl Prepared for StateReader {
    fn connection(&self) -> &Connection {
        &self.connection
    }
}

impl StateReader {
    /// Opens an existing database for reading.
    ///
    /// # Errors
    /// [`OpenError`] if the database is damaged, has another format, or cannot be accessed.
    pub fn open(path: &Path) -> Result<StateReader, OpenError> {
        Ok(StateReader {
            connection: schema::open_reader(path)?,
            directory: RefCell::default(),
            unread: Default::default(),
        })
    }

    /// Runs several queries in one read transaction, isolated from concurrent commits.
    ///
    /// # Errors
    /// The error of `queries`, or [`QueryError::Sqlite`].
    pub fn snapshot<T>(&self, queries: impl FnOnce(&StateReader) -> Result<T, QueryError>) -> Result<T, QueryError> {
        let transaction = Transaction::begin_read(&self.connection)?;
        let answer = queries(self)?;
        transaction.commit()?;
        Ok(answer)
    }

    /// The last applied entry in this reader's state.
    pub fn applied(&self) -> Result<Option<LogId>, QueryError> {
        Ok(Progress::load(&self.connection)?.and_then(|progress| progress.applied))
    }

    /// The chained hash of this reader's state, and the entry after which it was taken.
    pub fn state_hash(&self) -> Result<(Option<LogId>, [u8; 32]), QueryError> {
        Ok(Progress::load(&self.connection)?
            .map(|progress| (progress.applied, progress.state_hash))
            .unwrap_or_default())
    }

    /// The live account with this name.
    pub fn account(&self, name: &str) -> Result<Option<Account>, QueryError> {
        Ok(self.find_one(
            "SELECT id, name, nickname, password_hash, view_limit, suspended, reset_ms, bot FROM users
             WHERE name = ?1 AND deleted_ms IS NULL",
            [name],
            |row| {
                Ok(Account {
                    id: u64_at(row, 0)?,
                    name: row.get(1)?,
                    nickname: row.get(2)?,
                    password_hash: credential_at(row, 3)?.unwrap_or_default(),
                    view_limit: row.get(4)?,
                    suspended: row.get(5)?,
                    reset_ms: u64_at(row, 6)?,
                    bot: row.get(7)?,
                })
            },
        )?)
    }

    /// The live account that a typed name finds; see [`StateReader::found`].
    pub fn account_found(&self, name: &str) -> Result<Option<Account>, QueryError> {
        match self.found(name)? {
            Some((_, name)) => self.account(&name),
            None => Ok(None),
        }
    }

    /// The direct conversations of a user that have a message, the newest message first. The notebook is left out.
    pub fn chats(&self, user: u64, count: u32) -> Result<Vec<ChatSummary>, QueryError> {
        Ok(self.find_all(
            "SELECT id, legacy_id, name, live, read_mark, last_number
             FROM (SELECT conversations.id, legacy_id, read_mark, last_number, users.name, users.deleted_ms IS NULL AS live,
                          (SELECT messages.id FROM messages
                           WHERE conversation = conversations.id AND deleted = 0
                           ORDER BY number DESC LIMIT 1) AS newest
                   FROM members
                   JOIN conversations ON conversations.id = members.conversation
                   JOIN users ON users.id = iif(low = ?1, high, low)
                   WHERE members.user = ?1 AND low <> high AND newest IS NOT NULL
                   ORDER BY newest DESC LIMIT ?2) AS chat",
            params![sql(user), count],
            |row| {
                Ok(ChatSummary {
                    conversation: u64_at(row, 0)?,
                    legacy_id: row.get(1)?,
                    other: row.get(2)?,
                    other_live: row.get(3)?,
                    unread: self.unread.count(&self.connection, user, u64_at(row, 0)?, u64_at(row, 4)?, u64_at(row, 5)?)?,
                })
            },
        )?)
    }

    /// Ids of all users who share a conversation with `user`, including `user`, in ascending order.
    pub fn contacts(&self, user: u64) -> Result<Vec<u64>, QueryError> {
        Ok(rows::contacts(&self.connection, user)?)
    }

    /// The members of a conversation, by ascending id.
    pub fn members(&self, conversation: u64) -> Result<Vec<Member>, QueryError> {
        Ok(self.find_all(
            "SELECT user, name, deleted_ms IS NULL, read_mark FROM members JOIN users ON users.id = user
             WHERE conversation = ?1 ORDER BY user",
            [sql(conversation)],
            |row| {
                Ok(Member { user: u64_at(row, 0)?, name: row.get(1)?, live: row.get(2)?, read_mark: u64_at(row, 3)? })
            },
        )?)
    }

    /// Number of the user's unread message at position `nth` above `read_mark`. Positions begin at 0 with the oldest.
    pub fn nth_unread(
        &self,
        conversation: u64,
        user: u64,
        read_mark: u64,
        nth: u32,
    ) -> Result<Option<u64>, QueryError> {
        Ok(self.find_one(
            "SELECT number FROM messages
             WHERE conversation = ?1 AND number > ?2 AND sender <> ?3 AND deleted = 0
             ORDER BY number LIMIT 1 OFFSET ?4",
            params![sql(conversation), sql(read_mark), sql(user), nth],
            |row| u64_at(row, 0),
        )?)
    }

    /// Messages whose numbers are in `numbers`, beginning with the oldest.
    pub fn oldest(&self, conversation: u64, numbers: Range<u64>, page: Page) -> Result<Vec<PageMessage>, QueryError> {
        self.messages("ASC", conversation, numbers, page)
    }

    /// Messages whose numbers are in `numbers`, beginning with the newest.
    pub fn newest(&self, conversation: u64, numbers: Range<u64>, page: Page) -> Result<Vec<PageMessage>, QueryError> {
        self.messages("DESC", conversation, numbers, page)
    }

    fn messages(
        &self,
        order: &str,
        conversation: u64,
        numbers: Range<u64>,
        page: Page,
    ) -> Result<Vec<PageMessage>, QueryError> {
        let mut statement = self.connection.prepare_cached(&format!(
            "SELECT id, number, sender, time_ms, substr(text, 1, ?5),
                    EXISTS (SELECT 1 FROM details WHERE details.conversation = ?1 AND details.number = messages.number
                                                        AND details.forwarded)
             FROM messages
             WHERE conversation = ?1 AND number >= ?2 AND number < ?3 AND deleted = 0
             ORDER BY number {order} LIMIT ?4"
        ))?;
        let from = sql(numbers.start);
        let before = sql(numbers.end.min(i64::MAX as u64));
        let bounds = params![sql(conversation), from, before, page.messages_max, page.text_chars_max];
        // The first number after each gap, with the length of all gaps up to there.
        let gaps = self.find_all(
            "SELECT next, sum(next - 1 - after) OVER (ORDER BY next) FROM skipped_numbers ORDER BY next",
            [],
            |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?)),
        )?;
        let skipped_below = |id| gaps[..gaps.partition_point(|&(next, _)| next <= id)].last().map_or(0, |gap| gap.1);
        let mut rows = statement.query(bounds)?;
        let mut messages = Vec::new();
        let mut bytes = 0;
        while bytes <= page.bytes_max
            && let Some(row) = rows.next()?
        {
            let text: String = row.get(4)?;
            bytes += text.len();
            let id = u64_at(row, 0)?;
            messages.push(PageMessage {
                id: id - skipped_below(id),
                number: u64_at(row, 1)?,
                sender: u64_at(row, 2)?,
                time_ms: u64_at(row, 3)?,
                text,
                forwarded: row.get(5)?,
            });
        }
        Ok(messages)
    }
}

impl Lookup for StateReader {
    type Error = QueryError;

    fn user(&self, id: u64) -> Result<Option<Arc<User>>, QueryError> {
        Ok(rows::user(&self.connection, id)?.map(Arc::new))
    }

    fn user_named(&self, name: &str) -> Result<Option<u64>, QueryError> {
        Ok(rows::user_named(&self.connection, name)?)
    }

    fn user_folded(&self, fold: &str) -> Result<Option<u64>, QueryError> {
        Ok(rows::user_folded(&self.connection, fold)?)
    }

    fn users_colliding(&self, name: &str, keys: (&str, &str), since_ms: u64) -> Result<Vec<u64>, QueryError> {
        Ok(super::tables::name_keys::colliding(&self.connection, name, keys, since_ms)?)
    }

    fn conversation(&self, id: u64) -> Result<Option<Arc<Conversation>>, QueryError> {
        Ok(rows::conversation(&self.connection, id)?.map(|(conversation, _)| Arc::new(conversation)))
    }

    fn direct(&self, one: u64, other: u64) -> Result<Option<u64>, QueryError> {
        Ok(rows::direct(&self.connection, one, other)?)
    }

    fn conversation_by_legacy_id(&self, legacy_id: &str) -> Result<Option<u64>, QueryError> {
        Ok(rows::conversation_by_legacy_id(&self.connection, legacy_id)?)
    }

    fn policy(&self, setting: Setting) -> Result<Option<u64>, QueryError> {
        Ok(super::tables::admin::policy(&self.connection, setting)?)
    }

    fn invitation(&self, digest: &[u8; 32]) -> Result<Option<Invitation>, QueryError> {
        Ok(super::tables::admin::invitation(&self.connection, digest)?)
    }

    fn record(&self, owner: u64, name: &str, key: u64) -> Result<u64, QueryError> {
        Ok(super::tables::records::value(&self.connection, owner, name, key)?)
    }

    fn record_change(&self, owner: u64, name: &str, key: u64) -> Result<Option<u64>, QueryError> {
        Ok(super::tables::records::change(&self.connection, owner, name, key)?)
    }

    fn webhook_creator(&self, user: u64) -> Result<Option<u64>, QueryError> {
        Ok(super::tables::webhooks::creator(&self.connection, user)?)
    }

    fn webhook(&self, digest: &[u8; 32]) -> Result<Option<chat_state::room::Webhook>, QueryError> {
        Ok(super::tables::webhooks::webhook(&self.connection, digest)?)
    }

    fn admins(&self) -> Result<Vec<u64>, QueryError> {
        Ok(super::tables::admin::admins(&self.connection)?)
    }

    fn password_hash(&self, user: u64) -> Result<Option<StoredCredential>, QueryError> {
        Ok(device_rows::password_hash(&self.connection, user)?)
    }

    fn user_linked(&self, identity: StoredCredential<&str>) -> Result<Option<u64>, QueryError> {
        Ok(device_rows::user_linked(&self.connection, identity)?)
    }

    fn second_factor(&self, user: u64) -> Result<Option<SecondFactor>, QueryError> {
        Ok(device_rows::second_factor(&self.connection, user)?)
    }

    fn source_names(&self, user: u64) -> Result<Option<SourceNames>, QueryError> {
        Ok(super::tables::sign_in::source_names(&self.connection, user)?)
    }

    fn user_reserved(&self, key: &str) -> Result<Option<u64>, QueryError> {
        Ok(super::tables::sign_in::user_reserved(&self.connection, key)?)
    }

    fn failed_logins(&self, target: Target<'_>, now_ms: u64) -> Result<Vec<FailedLogin>, QueryError> {
        Ok(super::tables::sign_in::failed_logins(&self.connection, target, now_ms)?)
    }

    fn repeated_failures(&self, network: &str, now_ms: u64) -> Result<RepeatedFailures, QueryError> {
        Ok(super::tables::sign_in::repeated_failures(&self.connection, network, now_ms)?)
    }
}
