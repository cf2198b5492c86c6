//! Finds the names of an account in short texts, such as the name of a room, and takes them out.
//!
//! Only ASCII decides about case and the ends of words, because the Unicode tables differ between builds.

use std::cmp::Reverse;

/// What stands in the place of a name.
const GAP: &str = "…";

/// What clients put between the first names of a group's people, to name the group.
const LIST_SEPARATOR: &str = ", ";

/// The user name and the nickname of an account that was erased.
pub fn erased_name(user: u64) -> String {
    format!("deleted-{user}")
}

/// All that an account is or was called: its user names, its nickname, and their search keys.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AccountNames(Vec<String>);

impl FromIterator<String> for AccountNames {
    fn from_iter<I: IntoIterator<Item = String>>(names: I) -> Self {
        let mut names = Vec::from_iter(names.into_iter().filter(|name| !name.is_empty()));
        // A user name may be a part of the nickname, which would no longer be found without that part.
        names.sort_by(|one, other| (Reverse(one.len()), one).cmp(&(Reverse(other.len()), other)));
        names.dedup();
        AccountNames(names)
    }
}

impl AccountNames {
    /// The names, the longest first.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    /// `text` without the names. If it is not known to be `about_account`, a single word may mean somebody or something
    /// else, so only full names and an entry in a list of first names are taken out.
    pub fn erase(&self, text: &str, about_account: bool) -> String {
        let names = self.iter().filter(|name| about_account || name.contains(' '));
        names.fold(self.drop_from_list(text), |text, name| replace_word(&text, name))
    }

    /// Drops one entry only, because two people of a group may have the same first name.
    fn drop_from_list(&self, text: &str) -> String {
        let mut entries = Vec::from_iter(text.split(LIST_SEPARATOR));
        let is_first_name = |entry: &&str| self.iter().any(|name| name.split(' ').next() == Some(*entry));
        if entries.len() > 1
            && let Some(index) = entries.iter().position(is_first_name)
        {
            entries.remove(index);
        }
        entries.join(LIST_SEPARATOR)
    }
}

/// Replaces `word` wherever it is not a part of a longer one.
fn replace_word(text: &str, word: &str) -> String {
    let is_part_of_word = |c: char| c.is_ascii_alphanumeric();
    let mut replaced = String::new();
    let mut copied = 0;
    for (start, found) in text.to_ascii_lowercase().match_indices(&word.to_ascii_lowercase()) {
        let end = start + found.len();
        if !text[..start].ends_with(is_part_of_word) && !text[end..].starts_with(is_part_of_word) {
            replaced.push_str(&text[copied..start]);
            replaced.push_str(GAP);
            copied = end;
        }
    }
    replaced + &text[copied..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn erases_names_but_not_their_namesakes() {
        let names = AccountNames::from_iter(["bob", "Bob Müller", ""].map(str::to_owned));
        for (text, about_account, expected) in [
            ("Ann, Bob, Cy", false, "Ann, Cy"),
            ("Bob, Bob", false, "Bob"),
            ("Farewell, BOB Müller!", false, "Farewell, …!"),
            ("Bob Dylan fans", false, "Bob Dylan fans"),
            ("Bob", false, "Bob"),
            ("Bob's bobsleigh", true, "…'s bobsleigh"),
            ("für Bob Müller (bob)", true, "für … (…)"),
        ] {
            assert_eq!(names.erase(text, about_account), expected);
        }
    }
}
