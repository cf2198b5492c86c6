//! Queries of accounts, and user search.

use chat_state::features::powers::Power;
use chat_state::state::Lookup;
use memchr::memmem::Finder;
use rusqlite::Row;
use wire::limits::NAME_CHARS_MAX;
use wire::names::{Pattern, found_by, looks_like};

use super::{QueryError, StateReader};
use crate::tables::rows::{self, Prepared as _, person_at, sql};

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

/// A search for live accounts by user name or nickname, in the byte order of user names.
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
}

impl Search {
    /// Creates a search that excludes nobody, and counts no further matches.
    pub fn new(pattern: Pattern, skip: u64, count: usize) -> Search {
        Search { pattern, exclude: String::new(), skip, count, counted_after: 0 }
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
            "SELECT id, name, nickname, deleted_ms IS NULL, bot, creator, picture, status FROM users
             WHERE name = ?1 AND deleted_ms IS NULL",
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

    /// The account that was deleted last among those with exactly this user name. `None` if the name finds a live account.
    pub fn deleted_person(&self, username: &str) -> Result<Option<Person>, QueryError> {
        if self.found(username)?.is_some() {
            return Ok(None);
        }
        let query = "SELECT id FROM users WHERE name = ?1 AND deleted_ms IS NOT NULL ORDER BY deleted_ms DESC LIMIT 1";
        self.find_one(query, [username], |row| rows::u64_at(row, 0))?.map_or(Ok(None), |user| self.person(user))
    }

    /// The people who match a search, and the number of all matches that were skipped, returned or counted.
    pub fn search(&self, search: &Search) -> Result<(Vec<Person>, u64), QueryError> {
        let mut directory = self.directory.borrow_mut();
        directory.refresh(&self.connection)?;
        let typed = search.pattern.text();
        let mut colliding = Vec::new();
        for user in self.users_colliding(typed, (&found_by(typed), &looks_like(typed)), u64::MAX)? {
            colliding.extend(self.user(user)?.map(|user| directory.find(&user.name)).filter(|entry| !entry.is_empty()));
        }
        let literal = Finder::new(search.pattern.longest_literal());
        let counted_max = search.skip.saturating_add(search.count.saturating_add(search.counted_after) as u64);
        let mut people = Vec::new();
        let mut total = 0;
        let mut from = 0;
        while total < counted_max {
            let candidates = colliding.iter().filter(|entry| entry.start >= from).cloned();
            let Some(entry) = candidates.chain(directory.next_with(&literal, from)).min_by_key(|entry| entry.start)
            else {
                break;
            };
            from = entry.end;
            let mut fields = directory.fields(entry.clone());
            let name = fields.next().unwrap_or_default();
            if name != search.exclude
                && (fields.any(|key| search.pattern.matches_key(key)) || colliding.contains(&entry))
            {
                if total >= search.skip && people.len() < search.count {
                    people.extend(self.person_named(name)?);
                }
                total += 1;
            }
        }
        Ok((people, total))
    }

    /// The picture with this id. That of a private room is only for its members and for administrators. One that
    /// was replaced or removed exists only as the copy in a report.
    pub fn picture(&self, user: u64, id: u64) -> Result<Option<Vec<u8>>, QueryError> {
        let query =
            "SELECT jpeg, iif(public, 0, room) FROM pictures LEFT JOIN rooms ON rooms.id = room WHERE pictures.id = ?1";
        let Some((jpeg, room)) = self.find_one(query, [sql(id)], |row| Ok((row.get(0)?, rows::u64_at(row, 1)?)))?
        else {
            return self.reported_picture(user, id);
        };
        Ok((room == 0 || self.is_in_room(user, room)? || self.is_admin(user)?).then_some(jpeg))
    }

    /// The power of an administrator that `user` needs for [`StateReader::picture`]; `None` if they need none.
    pub fn power_for_picture(&self, user: u64, id: u64) -> Result<Option<Power>, QueryError> {
        let query =
            "SELECT iif(public, 0, room) FROM pictures LEFT JOIN rooms ON rooms.id = room WHERE pictures.id = ?1";
        Ok(match self.find_one(query, [sql(id)], |row| rows::u64_at(row, 0))? {
            Some(room) if room == 0 || self.is_in_room(user, room)? => None,
            Some(_) => Some(Power::Overview),
            None => Some(Power::Sensitive),
        })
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

/// Whether a row with the two search keys in columns 5 and 6 matches the pattern.
pub(super) fn fits(pattern: &Pattern, row: &Row<'_>) -> rusqlite::Result<bool> {
    Ok(pattern.matches_key(row.get_ref(5)?.as_str()?) || pattern.matches_key(row.get_ref(6)?.as_str()?))
}
