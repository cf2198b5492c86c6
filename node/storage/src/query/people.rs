//! Queries of accounts, and user search.

use chat_state::state::Lookup;
use rusqlite::Row;
use wire::limits::NAME_CHARS_MAX;
use wire::names::{Pattern, found_by, looks_like};

use super::{QueryError, StateReader};
use crate::tables::rows::{self, Prepared as _, person_at, sql, u64_at};

pub use chat_state::state::Person;

/// An account as its owner sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Profile {
    /// Id of the account.
    pub user: u64,
    /// User name of the account.
    pub username: String,
    /// Nickname of the account.
    pub nickname: String,
    /// Number of unread messages that one request returns.
    pub view_limit: u32,
    /// Whether the user is an administrator.
    pub admin: bool,
}

/// A search for live accounts by user name or nickname, with its progress. It goes through the user names in byte
/// order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Search {
    /// Pattern that the names have to match.
    pub pattern: Pattern,
    /// User name that is left out. Empty if there is none.
    pub exclude: String,
    /// Number of matches to skip.
    pub skip: u64,
    /// Number of matches to return after those.
    pub count: usize,
    /// Number of further matches that are only counted.
    pub counted_after: usize,
    /// Matches to return, as far as they are found.
    pub people: Vec<Person>,
    /// Number of matches so far, including the skipped ones.
    pub total: u64,
    /// Whether the search is over, because nobody is left or enough people were found.
    pub is_over: bool,
    /// User name after which the next query begins.
    pub after: String,
}

impl Search {
    /// Creates a search that begins with the first user name.
    pub fn new(pattern: Pattern, skip: u64, count: usize) -> Search {
        Search {
            pattern,
            exclude: String::new(),
            skip,
            count,
            counted_after: 0,
            people: Vec::new(),
            total: 0,
            is_over: false,
            after: String::new(),
        }
    }
}

impl StateReader {
    /// The person with this id, deleted or not.
    pub fn person(&self, user: u64) -> Result<Option<Person>, QueryError> {
        Ok(rows::person(&self.connection, user)?)
    }

    /// The live account with this name, without the data for a login.
    pub fn person_named(&self, username: &str) -> Result<Option<Person>, QueryError> {
        Ok(self.find_one(
            "SELECT id, name, nickname, deleted_ms IS NULL, bot FROM users WHERE name = ?1 AND deleted_ms IS NULL",
            [username],
            |row| person_at(row, 0),
        )?)
    }

    /// Id and exact name of the live account with this name, or else of the only one with this folded name, or else of
    /// the only one whose name collides with it.
    pub fn found(&self, username: &str) -> Result<Option<(u64, String)>, QueryError> {
        // No name is this long, and computing keys for a whole frame would be slow.
        if username.len() > 4 * NAME_CHARS_MAX {
            return Ok(None);
        }
        let Some(user) = self.user_typed(username, (&found_by(username), &looks_like(username)))? else {
            return Ok(None);
        };
        Ok(rows::user(&self.connection, user)?.map(|account| (user, account.name)))
    }

    /// Continues a search among the next `scanned_max` people.
    pub fn search(&self, mut search: Search, scanned_max: usize) -> Result<Search, QueryError> {
        let typed = search.pattern.text();
        let colliding = self.users_colliding(typed, (&found_by(typed), &looks_like(typed)), u64::MAX)?;
        let mut statement = self.connection.prepare_cached(SEARCHED)?;
        let mut rows = statement.query([&search.after])?;
        for _ in 0..scanned_max {
            let counted_max = search.skip.saturating_add(search.count.saturating_add(search.counted_after) as u64);
            let wanted = search.total < counted_max;
            let Some(row) = rows.next()?.filter(|_| wanted) else {
                search.is_over = true;
                return Ok(search);
            };
            let name = row.get_ref(1)?.as_str().map_err(rusqlite::Error::from)?;
            name.clone_into(&mut search.after);
            if name == search.exclude || !(fits(&search.pattern, row)? || colliding.contains(&u64_at(row, 0)?)) {
                continue;
            }
            if search.total >= search.skip && search.people.len() < search.count {
                search.people.push(person_at(row, 0)?);
            }
            search.total += 1;
        }
        Ok(search)
    }

    /// A live account as its owner sees it.
    pub fn profile(&self, user: u64) -> Result<Option<Profile>, QueryError> {
        Ok(self.find_one(
            "SELECT name, nickname, view_limit, admin FROM users WHERE id = ?1 AND deleted_ms IS NULL",
            [sql(user)],
            |row| {
                Ok(Profile {
                    user,
                    username: row.get(0)?,
                    nickname: row.get(1)?,
                    view_limit: row.get(2)?,
                    admin: row.get(3)?,
                })
            },
        )?)
    }
}

/// Query for all live accounts after a user name, in order. The index alone answers it.
pub(crate) const SEARCHED: &str = "SELECT id, name, nickname, 1, bot, search, nickname_search FROM users
    INDEXED BY users_searched WHERE deleted_ms IS NULL AND name > ?1 ORDER BY name";

/// Whether a row with the columns of [`SEARCHED`] matches the pattern.
pub(super) fn fits(pattern: &Pattern, row: &Row<'_>) -> rusqlite::Result<bool> {
    Ok(pattern.matches_key(row.get_ref(5)?.as_str()?) || pattern.matches_key(row.get_ref(6)?.as_str()?))
}
