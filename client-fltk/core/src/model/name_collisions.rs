//! Name collisions. Nicknames are not unique, so one may match another person's nickname or user name.
//!
//! Only this module decides which nicknames are shown with the user name appended. It compares all people known to this
//! device who still have an account.

use std::collections::{BTreeMap, BTreeSet};

use wire::names::{found_by, looks_like};

use super::item::Person;

/// Title of the notebook, the user's conversation without other members.
pub const NOTES_TO_SELF: i18n::Text = i18n::text!("Notes to self");

/// Search keys of all names. [`super::Model`] keeps them up to date, so that drawing computes none.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct NameCollisions {
    /// Owners of each key, without deleted accounts.
    users: BTreeMap<String, BTreeSet<u64>>,
    /// Keys of each user's names: two of the user name, then two of the nickname.
    keys: BTreeMap<u64, [String; 4]>,
}

/// Owner of the names that the program itself shows. No user has this id.
const PROGRAM: u64 = 0;

impl Default for NameCollisions {
    fn default() -> Self {
        let mut collisions = Self { users: BTreeMap::new(), keys: BTreeMap::new() };
        // Nobody may pass for the notebook, in English or in the user's language.
        collisions.set_names(PROGRAM, NOTES_TO_SELF.0.english, NOTES_TO_SELF.tr());
        collisions
    }
}

impl NameCollisions {
    /// Sets the names of a user.
    pub(super) fn set_names(&mut self, user: u64, username: &str, nickname: &str) {
        self.release_names(user);
        // "Ms Berg." passes for "Ms Berg".
        let nickname = nickname.trim_matches(|c: char| c.is_ascii_punctuation() || c == ' ');
        let keys = [found_by(username), looks_like(username), found_by(nickname), looks_like(nickname)];
        for key in &keys {
            self.users.entry(key.clone()).or_default().insert(user);
        }
        self.keys.insert(user, keys);
    }

    /// Sets the names of a person. A deleted account owns none of them.
    pub(super) fn person(&mut self, person: &Person) {
        self.set_names(person.user, &person.username, &person.nickname);
        if person.gone {
            self.release_names(person.user);
        }
    }

    /// Removes a user from the index, so that other names no longer collide with theirs. Their own nickname is still
    /// checked against others.
    pub(super) fn release_names(&mut self, user: u64) {
        for key in self.keys.get(&user).into_iter().flatten() {
            if let Some(users) = self.users.get_mut(key) {
                users.remove(&user);
                if users.is_empty() {
                    self.users.remove(key);
                }
            }
        }
    }

    /// Users who have a name or nickname with this key.
    pub(super) fn of(&self, key: &str) -> impl Iterator<Item = u64> {
        self.users.get(key).into_iter().flatten().copied()
    }

    /// Whether the nickname of `user` is, or looks like, a name or nickname of somebody else.
    pub(super) fn is_shared(&self, user: u64) -> bool {
        let nickname = self.keys.get(&user).map_or(&[][..], |keys| &keys[2..]);
        nickname.iter().any(|key| self.of(key).any(|other| other != user))
    }
}
