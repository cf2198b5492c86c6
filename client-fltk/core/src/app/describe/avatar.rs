//! Avatars of people and rooms.

use crate::app::strings::initial;
use crate::model::{Model, Person, RoomSettings};

/// Picture beside a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Avatar {
    /// Circle with an initial.
    Person {
        /// User name, which decides the colour.
        username: String,
        /// Name that gives the initial.
        name: String,
        /// True if the account was deleted.
        is_gone: bool,
        /// True if the person is known to be connected.
        is_online: bool,
        /// True for a bot account.
        is_bot: bool,
        /// See [`Avatar::picture`].
        picture: u64,
    },
    /// Square with a few letters, and with a small lock if the room is private.
    Room {
        /// Name, which decides the colour and the letters.
        name: String,
        /// True if the directory lists the room.
        is_public: bool,
        /// True if the room is archived, or the user is no longer in it.
        is_inactive: bool,
        /// See [`Avatar::picture`].
        picture: u64,
    },
}

impl Avatar {
    /// Number of background colours that a theme has for avatars.
    pub const COLOURS: usize = 8;

    /// Index below [`Avatar::COLOURS`], always the same for the same name.
    pub fn colour_of(name: &str) -> usize {
        // Names are short, so the FNV-1a hash is mixed once more.
        let hash = name
            .bytes()
            .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3));
        (hash.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as usize % Self::COLOURS
    }

    /// Index of the background colour; `None` for the grey of a deleted account or an inactive room.
    pub fn colour(&self) -> Option<usize> {
        match self {
            Self::Person { username: name, is_gone: is_grey, .. } | Self::Room { name, is_inactive: is_grey, .. } => {
                (!is_grey).then(|| Self::colour_of(name))
            }
        }
    }

    /// What is written in place of a picture. A school's rooms share their first word and differ by a short code, as
    /// "Class 7b" does, so such a code comes before the initials.
    pub fn letters(&self) -> String {
        const CODE_CHARS_MAX: usize = 3;
        let name = match self {
            Self::Person { name, .. } => return initial(name),
            Self::Room { name, .. } => name,
        };
        let words = || name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
        let is_code = |word: &&str| word.len() <= CODE_CHARS_MAX && word.contains(|c: char| c.is_ascii_digit());
        match words().find(is_code) {
            Some(code) => code.to_owned(),
            // In scripts without capitals, two initials would read as a word.
            None if name.contains(char::is_lowercase) => {
                words().filter(|word| word.starts_with(char::is_alphabetic)).take(2).map(initial).collect()
            }
            None => initial(name),
        }
    }

    /// Id of the picture that replaces the letters once it is loaded. Views request it with
    /// [`NeedAvatar`](crate::app::files::Input::NeedAvatar).
    pub fn picture(&self) -> Option<u64> {
        let (Self::Person { picture, .. } | Self::Room { picture, .. }) = *self;
        (picture != 0).then_some(picture)
    }

    /// The same avatar without the dot that says that its person is online.
    #[must_use]
    pub fn without_presence(mut self) -> Self {
        if let Self::Person { is_online, .. } = &mut self {
            *is_online = false;
        }
        self
    }

    /// Whether this is the avatar of a bot account.
    pub fn is_bot(&self) -> bool {
        matches!(self, Self::Person { is_bot: true, .. })
    }

    /// Avatar of a user, also of one whose name has not arrived yet.
    pub fn of_user(model: &Model, user: u64) -> Self {
        let person = model.people.get(&user);
        let own = model.account.as_ref().filter(|own| own.user == user);
        let username = person.map(|person| &person.username).or(own.map(|own| &own.username));
        Self::Person {
            username: username.cloned().unwrap_or_default(),
            name: model.name(user),
            is_gone: person.is_some_and(|person| person.gone),
            is_online: model.is_online(user),
            is_bot: person.is_some_and(|person| person.bot),
            picture: person.map_or(0, |person| model.profile(person).picture),
        }
    }

    /// Avatar of a person whom a search has found, and whom the model may not know.
    pub fn of_person(model: &Model, person: &Person) -> Self {
        let person = model.profile(person);
        Self::Person {
            username: person.username.clone(),
            name: crate::model::shown_name(&person),
            is_gone: person.gone,
            is_online: model.is_online(person.user),
            is_bot: person.bot,
            picture: person.picture,
        }
    }

    /// Avatar of a room. `has_left` is true if the user is no longer a member.
    pub fn of_room(settings: &RoomSettings, has_left: bool) -> Self {
        let is_inactive = has_left || settings.archived;
        Self::Room { name: settings.name.clone(), is_public: settings.public, is_inactive, picture: settings.picture }
    }

    /// Avatar of a conversation.
    pub fn of_conversation(model: &Model, id: u64) -> Self {
        if let Some(room) = model.room(id) {
            return Self::of_room(&room.settings, !room.role.is_member());
        }
        if let Some(name) = model.unconfirmed_name(id) {
            let person = Person { username: name.to_owned(), nickname: name.to_owned(), ..Person::default() };
            return Self::of_person(model, &person);
        }
        Self::of_user(model, model.peer(id).map_or(model.me(), |person| person.user))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rooms_with_similar_names_get_different_letters() {
        let letters = |name: &str| {
            Avatar::of_room(&RoomSettings { name: name.to_owned(), ..RoomSettings::default() }, false).letters()
        };
        let names = ["Class 7b", "Class 10a", "staff-room", "Budget 2027", "General", "物理 实验", "🎉"];
        assert_eq!(names.map(letters), ["7b", "10a", "SR", "B", "G", "物", "🎉"]);
    }
}
