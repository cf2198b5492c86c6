//! The arguments WHO and ROOM, which name a person, a room or a conversation.

use client_core::model::{Model, RoomSettings};
use client_core::sanitize::for_line;
use wire::names::found_by;
use wire::v2::Code;

use crate::CliError;
use crate::output::CHAT;

/// Marks a room in WHO. Unlike `#`, it needs no quotes in a shell.
const ROOM_PREFIX: &str = "room:";

/// WHO on the command line.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Who<'a> {
    /// `#7`, a conversation or a room by its id.
    Conversation(u64),
    /// `room:name` or `#name`. The former also takes an id, as in `room:7`.
    Room(&'a str),
    /// `@name`, a person by user name. The `@` may be left out, unless the name begins with `#`, `@` or `room:`.
    Person(&'a str),
}

impl<'a> Who<'a> {
    pub(crate) fn parse(text: &'a str) -> Result<Self, CliError> {
        let who = match (text.strip_prefix('#'), text.strip_prefix(ROOM_PREFIX)) {
            (Some(rest), _) => id(rest).map_or(Who::Room(rest), Who::Conversation),
            (_, Some(rest)) => Who::Room(rest),
            _ => Who::Person(text.trim_prefix('@')),
        };
        if matches!(who, Who::Room("") | Who::Person("")) {
            return Err(CliError::Usage("missing name: expected NAME, @NAME, room:NAME or #NUMBER".to_owned()));
        }
        Ok(who)
    }

    /// Parses ROOM, in which a bare name is that of a room.
    pub(crate) fn parse_room(text: &'a str) -> Result<Self, CliError> {
        match Self::parse(text)? {
            Who::Person(_) => Ok(Who::Room(text)),
            who => Ok(who),
        }
    }
}

/// The id that a text of digits stands for.
pub(crate) fn id(text: &str) -> Option<u64> {
    text.parse().ok().filter(|_| !text.starts_with('+'))
}

/// Error for a name or id that matches none of the user's rooms.
pub(crate) fn no_such_room(name: &str) -> CliError {
    CliError::RefusedWith(
        Code::NoSuchConversation,
        format!(
            "you are not in a room \"{name}\": `{CHAT} room list` shows yours, `{CHAT} room list --public` those you can join"
        ),
    )
}

/// Whether `name` is the name or the id of a room. Case is ignored.
pub(crate) fn is_match(name: &str, room_id: u64, room: &RoomSettings) -> bool {
    id(name) == Some(room_id) || found_by(&room.name) == found_by(name)
}

/// The rooms with this name or id.
pub(crate) fn rooms_matching<'a>(
    name: &str,
    rooms: impl Iterator<Item = (u64, &'a RoomSettings)>,
) -> Vec<(u64, &'a RoomSettings)> {
    rooms.filter(|(id, room)| is_match(name, *id, room)).collect()
}

/// Picks the room with this name or id.
///
/// # Errors
/// Lists the ids if several rooms match. Guessing could send a message to the wrong people.
pub(crate) fn only_room<'a>(
    name: &str,
    rooms: impl Iterator<Item = (u64, &'a RoomSettings)>,
) -> Result<Option<u64>, CliError> {
    let found = rooms_matching(name, rooms);
    if found.len() < 2 {
        return Ok(found.first().map(|(id, _)| *id));
    }
    let lines = found.iter().map(|(id, room)| {
        let access = if room.public { "public" } else { "private" };
        let topic = for_line(&room.topic);
        format!("\n  '#{id}'  {} ({access}, size {})  {topic}", for_line(&room.name), room.size).trim_end().to_owned()
    });
    let lines: String = lines.collect();
    Err(CliError::Refused(format!("several rooms match \"{name}\"; use one of these ids instead:{lines}")))
}

/// Advice for somebody who has given the name of a room where that of a person is expected.
pub(crate) fn room_hint(model: &Model, name: &str) -> Option<String> {
    let key = found_by(name);
    let is_room = model.rooms().any(|(_, room)| found_by(&room.settings.name) == key);
    is_room.then(|| format!("for the room, write {}", shell_word(&format!("{ROOM_PREFIX}{name}"))))
}

/// Quotes a text if a shell would not read it as one word.
fn shell_word(text: &str) -> String {
    let is_plain = text.chars().all(|c| c.is_alphanumeric() || "-_.:".contains(c));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recipient_argument_parses_unambiguously() {
        let check = |text, expected: Option<Who<'_>>| assert_eq!(Who::parse(text).ok(), expected, "{text}");
        check("#1", Some(Who::Conversation(1)));
        check("ann", Some(Who::Person("ann")));
        check("@ann", Some(Who::Person("ann")));
        check("#lab", Some(Who::Room("lab")));
        check("#+1", Some(Who::Room("+1")));
        check("room:lab", Some(Who::Room("lab")));
        check("@room:lab", Some(Who::Person("room:lab")));
        // Old accounts may have names that are refused today.
        check("@#1", Some(Who::Person("#1")));
        check("@@ann", Some(Who::Person("@ann")));
        check("#", None);
        check("room:", None);
        check("@", None);
        check("", None);
    }

    #[test]
    fn ambiguous_room_name_is_an_error_that_lists_the_ids() {
        let rooms = [(1, "lab"), (2, "Lab"), (3, "ops"), (4, "ops"), (5, "1"), (6, "2024"), (7, "Straße")]
            .map(|(id, name)| (id, RoomSettings { name: name.into(), ..RoomSettings::default() }));
        let find = |name| only_room(name, rooms.iter().map(|(id, room)| (*id, room)));
        for (name, expected) in [("3", Some(3)), ("2024", Some(6)), ("STRASSE", Some(7)), ("la", None)] {
            assert_eq!(find(name).unwrap(), expected, "{name}");
        }
        for (name, ids) in [("lab", ["'#1'", "'#2'"]), ("ops", ["'#3'", "'#4'"]), ("1", ["'#1'", "'#5'"])] {
            let error = find(name).unwrap_err();
            assert!(ids.iter().all(|id| error.text().contains(id)), "{error:?}");
        }
    }
}
