//! The names of all live accounts in one string, which a search for people scans.
//!
//! SQLite needs 50 ms to pass over 100,000 names, and `memmem` a fraction of one. The string takes about 30 bytes per
//! account in each reader that has searched.

use std::ops::Range;

use memchr::{memchr, memrchr};
use rusqlite::{Connection, Row};
use wire::names::plain_punctuation;

use crate::tables::rows::{Prepared as _, sql};

/// Query for the columns of all entries, in order. The index alone answers it.
pub(crate) const ALL_ENTRIES: &str =
    "SELECT name, search, nickname_search FROM users INDEXED BY users_searched WHERE deleted_ms IS NULL ORDER BY name";

/// Changed accounts above which reading all entries again is faster than moving the string for each.
const CHANGES_MAX: usize = 256;

/// Characters that end an entry and a field. Names cannot contain control characters.
const ENTRY_END: u8 = 0;
const FIELD_END: char = '\x01';

#[derive(Debug, Default)]
pub(super) struct Directory {
    /// Entries by ascending user name. The fields of each are the user name and the search keys of both names.
    text: String,
    version: Version,
}

/// Counters of which one rises with every change of an entry.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
struct Version {
    last_user: u64,
    last_shown: u64,
    /// An import adds accounts under ids that it has reserved earlier.
    imported: u64,
}

impl Directory {
    /// Brings the entries up to date with the state.
    pub(super) fn refresh(&mut self, connection: &Connection) -> rusqlite::Result<()> {
        let now = Version {
            last_user: connection.count("SELECT ifnull(max(id), 0) FROM users", [])?,
            last_shown: connection.count("SELECT ifnull(max(shown), 0) FROM users WHERE shown > 0", [])?,
            imported: connection.count("SELECT ifnull(sum(position), 0) FROM imports", [])?,
        };
        // After an error the next call starts over.
        let known = std::mem::take(&mut self.version);
        let changed: Vec<String> = connection.find_all(
            "SELECT name FROM users WHERE id > ?1 UNION ALL SELECT name FROM users WHERE shown > 0 AND shown > ?2 LIMIT ?3",
            [known.last_user, known.last_shown, CHANGES_MAX as u64].map(sql),
            |row| row.get(0),
        )?;
        // A snapshot of another history may have lowered the counters.
        let is_successor = (1..=now.last_user).contains(&known.last_user) && known.last_shown <= now.last_shown;
        if is_successor && known.imported == now.imported && changed.len() < CHANGES_MAX {
            for name in changed {
                let query = "SELECT name, search, nickname_search FROM users WHERE name = ?1 AND deleted_ms IS NULL";
                let mut entry = String::new();
                connection.find_one(query, [&name], |row| push_entry(&mut entry, row))?;
                self.text.replace_range(self.find(&name), &entry);
            }
        } else {
            self.text.clear();
            connection.find_all(ALL_ENTRIES, [], |row| push_entry(&mut self.text, row))?;
            self.text.shrink_to_fit();
        }
        self.version = now;
        Ok(())
    }

    /// Bytes of the entry with this user name, or the empty range at which it would be.
    pub(super) fn find(&self, name: &str) -> Range<usize> {
        let mut low = 0;
        let mut high = self.text.len();
        while low < high {
            let entry = self.entry_at(low.midpoint(high));
            match self.fields(entry.clone()).next().unwrap_or_default().cmp(name) {
                std::cmp::Ordering::Less => low = entry.end,
                std::cmp::Ordering::Equal => return entry,
                std::cmp::Ordering::Greater => high = entry.start,
            }
        }
        low..low
    }

    /// The first entry from byte `from` on that contains a literal.
    pub(super) fn next_with(&self, literal: &memchr::memmem::Finder<'_>, from: usize) -> Option<Range<usize>> {
        let rest = Some(&self.text.as_bytes()[from..]).filter(|rest| !rest.is_empty())?;
        Some(self.entry_at(from + literal.find(rest)?))
    }

    /// The user name of an entry, followed by its search keys.
    pub(super) fn fields(&self, entry: Range<usize>) -> impl Iterator<Item = &str> {
        self.text[entry.start..entry.end - 1].split(FIELD_END)
    }

    fn entry_at(&self, at: usize) -> Range<usize> {
        let (before, rest) = self.text.as_bytes().split_at(at);
        memrchr(ENTRY_END, before).map_or(0, |end| end + 1)
            ..at + memchr(ENTRY_END, rest).map_or(rest.len(), |end| end + 1)
    }
}

fn push_entry(text: &mut String, row: &Row<'_>) -> rusqlite::Result<()> {
    let field = |column| Ok::<_, rusqlite::Error>(row.get_ref(column)?.as_str()?);
    let name = field(0)?;
    let key = field(1)?;
    let nickname_key = field(2)?;
    text.push_str(name);
    for key in [key].into_iter().chain((nickname_key != key).then_some(nickname_key)) {
        text.push(FIELD_END);
        text.extend(key.chars().map(plain_punctuation));
    }
    text.push(char::from(ENTRY_END));
    Ok(())
}
