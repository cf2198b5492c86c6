//! The wording of the notices in a room's timeline.
//!
//! Each act has a sentence for every way in which the reader can be involved, because verbs and pronouns change with that.

use i18n::{tr, tr_plural};
use wire::v2::room::Act;

use super::{BLOCKED_MESSAGE, Exposure, Message, Model, Notice};
use crate::sanitize::isolated;

impl Model {
    /// Words a notice, such as "Ann added Bob and 2 others". Names are [`isolated`], but not sanitized. `None`:
    /// the message is no notice, or only a newer release knows its act, in which case programs hide it.
    #[must_use]
    pub fn notice_text(&self, message: &Message) -> Option<String> {
        self.word_notice(message, message.notice?.by == self.me())
    }

    /// Like [`Model::notice_text`], but it begins with a name in place of "You". Scripts rely on that wording.
    #[must_use]
    pub fn named_notice_text(&self, message: &Message) -> Option<String> {
        self.word_notice(message, false)
    }

    fn word_notice(&self, message: &Message, is_by_you: bool) -> Option<String> {
        let notice = message.notice?;
        let act = Act::from_number(notice.act)?;
        // A name or topic would be a way around the block.
        if act.has_free_text() && !self.may_reach(notice.by, Exposure::Notice) {
            return Some(BLOCKED_MESSAGE.to_string());
        }
        let name = |user| isolated(&self.name(user));
        let people = People {
            by: (!is_by_you).then(|| name(notice.by)),
            first: (notice.user != self.me()).then(|| name(notice.user)),
            first_name: name(notice.user),
            others: notice.count.saturating_sub(1),
        };
        Some(sentence(act, notice, &people, &isolated(&message.text)))
    }
}

/// The names in a notice.
struct People {
    /// Who has acted; `None` for the reader.
    by: Option<String>,
    /// The first of those whom the act concerns; `None` for the reader.
    first: Option<String>,
    /// The name of that person, for a sentence in which it cannot be the reader.
    first_name: String,
    /// Number of the others whom it concerns.
    others: u64,
}

fn sentence(act: Act, notice: Notice, people: &People, text: &str) -> String {
    let is_own_role = notice.user == notice.by && people.others == 0;
    let days = text.parse().unwrap_or_default();
    match (act, &people.by) {
        (Act::Created, None) if notice.user == 0 => tr!("You created the room \"{room}\"", room = text),
        (Act::Created, Some(by)) if notice.user == 0 => tr!("{by} created the room \"{room}\"", by, room = text),
        (Act::Created, _) => created_with(people, text),
        (Act::Added, _) => added(people),
        (Act::Joined, None) => tr!("You joined"),
        (Act::Joined, Some(by)) => tr!("{by} joined", by),
        (Act::Left, None) => tr!("You left"),
        (Act::Left, Some(by)) => tr!("{by} left", by),
        (Act::Removed, _) => removed(people),
        (Act::Banned, _) => banned(people),
        (Act::MadeMember, None) if is_own_role => tr!("You are now an ordinary member"),
        (Act::MadeMember, Some(by)) if is_own_role => tr!("{by} is now an ordinary member", by),
        (Act::MadeModerator, None) if is_own_role => tr!("You are now a moderator"),
        (Act::MadeModerator, Some(by)) if is_own_role => tr!("{by} is now a moderator", by),
        (Act::MadeOwner, None) if is_own_role => tr!("You took ownership as an administrator"),
        (Act::MadeOwner, Some(by)) if is_own_role => tr!("{by} took ownership as an administrator", by),
        (Act::MadeMember, _) => made_members(people),
        (Act::MadeModerator, _) => made_moderators(people),
        (Act::MadeOwner, _) => made_owners(people),
        (Act::Renamed, None) => tr!("You renamed the room to \"{room}\"", room = text),
        (Act::Renamed, Some(by)) => tr!("{by} renamed the room to \"{room}\"", by, room = text),
        (Act::SetTopic, None) if text.is_empty() => tr!("You removed the topic"),
        (Act::SetTopic, Some(by)) if text.is_empty() => tr!("{by} removed the topic", by),
        (Act::SetTopic, None) => tr!("You set the topic to \"{topic}\"", topic = text),
        (Act::SetTopic, Some(by)) => tr!("{by} set the topic to \"{topic}\"", by, topic = text),
        (Act::Archived, None) => tr!("You archived the room"),
        (Act::Archived, Some(by)) => tr!("{by} archived the room", by),
        (Act::Unarchived, None) => tr!("You unarchived the room"),
        (Act::Unarchived, Some(by)) => tr!("{by} unarchived the room", by),
        (Act::DeletedMessages, _) => deleted_messages(people),
        (Act::SetPicture, None) => tr!("You changed the room's picture"),
        (Act::SetPicture, Some(by)) => tr!("{by} changed the room's picture", by),
        (Act::Unpinned, None) => tr!("You unpinned a message"),
        (Act::Unpinned, Some(by)) => tr!("{by} unpinned a message", by),
        (Act::EnabledAlarms, None) => tr!("You set up alarms in this room. They notify even during quiet hours"),
        (Act::EnabledAlarms, Some(by)) => {
            tr!("{by} set up alarms in this room. They notify even during quiet hours", by)
        }
        (Act::DisabledAlarms, None) => tr!("You turned off alarms in this room"),
        (Act::DisabledAlarms, Some(by)) => tr!("{by} turned off alarms in this room", by),
        (Act::EndedAlarm, None) if text.is_empty() => tr!("You ended the alarm"),
        (Act::EndedAlarm, Some(by)) if text.is_empty() => tr!("{by} ended the alarm", by),
        (Act::EndedAlarm, None) => {
            tr!("You ended the alarm. {answered} of {total} answered", answered = notice.count, total = text)
        }
        (Act::EndedAlarm, Some(by)) => {
            tr!("{by} ended the alarm. {answered} of {total} answered", by, answered = notice.count, total = text)
        }
        (Act::EndedDrill, None) if text.is_empty() => tr!("You ended the drill"),
        (Act::EndedDrill, Some(by)) if text.is_empty() => tr!("{by} ended the drill", by),
        (Act::EndedDrill, None) => {
            tr!("You ended the drill. {answered} of {total} answered", answered = notice.count, total = text)
        }
        (Act::EndedDrill, Some(by)) => {
            tr!("{by} ended the drill. {answered} of {total} answered", by, answered = notice.count, total = text)
        }
        (Act::AnsweredAlarm, None) => tr!("You answered the alarm and are on it"),
        (Act::AnsweredAlarm, Some(by)) => tr!("{by} answered the alarm and is on it", by),
        (Act::AnsweredDrill, None) => tr!("You answered the drill"),
        (Act::AnsweredDrill, Some(by)) => tr!("{by} answered the drill", by),
        // The reader is never the deleted account or the webhook, so this act needs no sentence with "you".
        (Act::WebhookEnded, by) => tr!(
            "{by} no longer has an account, so the webhook {name} has stopped",
            by = by.as_deref().unwrap_or_default(),
            name = people.first_name
        ),
        (Act::MadePublic, None) => tr!("You made the room public: anybody can join"),
        (Act::MadePublic, Some(by)) => tr!("{by} made the room public: anybody can join", by),
        (Act::MadePrivate, None) => tr!("You made the room private"),
        (Act::MadePrivate, Some(by)) => tr!("{by} made the room private", by),
        (Act::SharedHistory, None) => tr!("You shared the history from here on with future members"),
        (Act::SharedHistory, Some(by)) => tr!("{by} shared the history from here on with future members", by),
        (Act::SetRetention, None) if days == 0 => tr!("You removed the room's retention period"),
        (Act::SetRetention, Some(by)) if days == 0 => tr!("{by} removed the room's retention period", by),
        (Act::SetRetention, None) => tr_plural!(
            days,
            "You set messages to be deleted after {count} day",
            "You set messages to be deleted after {count} days"
        ),
        (Act::SetRetention, Some(by)) => tr_plural!(
            days,
            "{by} set messages to be deleted after {count} day",
            "{by} set messages to be deleted after {count} days",
            by
        ),
    }
}

fn added(people: &People) -> String {
    match (&people.by, &people.first, people.others) {
        (None, _, 0) => tr!("You added {name}", name = people.first_name),
        (None, _, others) => tr_plural!(
            others,
            "You added {name} and {count} other",
            "You added {name} and {count} others",
            name = people.first_name
        ),
        (Some(by), None, 0) => tr!("{by} added you", by),
        (Some(by), None, others) => {
            tr_plural!(others, "{by} added you and {count} other", "{by} added you and {count} others", by)
        }
        (Some(by), Some(name), 0) => tr!("{by} added {name}", by, name),
        (Some(by), Some(name), others) => {
            tr_plural!(others, "{by} added {name} and {count} other", "{by} added {name} and {count} others", by, name)
        }
    }
}

fn removed(people: &People) -> String {
    match (&people.by, &people.first, people.others) {
        (None, _, 0) => tr!("You removed {name}", name = people.first_name),
        (None, _, others) => tr_plural!(
            others,
            "You removed {name} and {count} other",
            "You removed {name} and {count} others",
            name = people.first_name
        ),
        (Some(by), None, 0) => tr!("{by} removed you", by),
        (Some(by), None, others) => {
            tr_plural!(others, "{by} removed you and {count} other", "{by} removed you and {count} others", by)
        }
        (Some(by), Some(name), 0) => tr!("{by} removed {name}", by, name),
        (Some(by), Some(name), others) => tr_plural!(
            others,
            "{by} removed {name} and {count} other",
            "{by} removed {name} and {count} others",
            by,
            name
        ),
    }
}

fn banned(people: &People) -> String {
    match (&people.by, &people.first, people.others) {
        (None, _, 0) => tr!("You banned {name}", name = people.first_name),
        (None, _, others) => tr_plural!(
            others,
            "You banned {name} and {count} other",
            "You banned {name} and {count} others",
            name = people.first_name
        ),
        (Some(by), None, 0) => tr!("{by} banned you", by),
        (Some(by), None, others) => {
            tr_plural!(others, "{by} banned you and {count} other", "{by} banned you and {count} others", by)
        }
        (Some(by), Some(name), 0) => tr!("{by} banned {name}", by, name),
        (Some(by), Some(name), others) => tr_plural!(
            others,
            "{by} banned {name} and {count} other",
            "{by} banned {name} and {count} others",
            by,
            name
        ),
    }
}

fn created_with(people: &People, room: &str) -> String {
    match (&people.by, &people.first, people.others) {
        (None, _, 0) => tr!("You created the room \"{room}\" with {name}", room, name = people.first_name),
        (None, _, others) => tr_plural!(
            others,
            "You created the room \"{room}\" with {name} and {count} other",
            "You created the room \"{room}\" with {name} and {count} others",
            room,
            name = people.first_name
        ),
        (Some(by), None, 0) => tr!("{by} created the room \"{room}\" with you", by, room),
        (Some(by), None, others) => tr_plural!(
            others,
            "{by} created the room \"{room}\" with you and {count} other",
            "{by} created the room \"{room}\" with you and {count} others",
            by,
            room
        ),
        (Some(by), Some(name), 0) => tr!("{by} created the room \"{room}\" with {name}", by, room, name),
        (Some(by), Some(name), others) => tr_plural!(
            others,
            "{by} created the room \"{room}\" with {name} and {count} other",
            "{by} created the room \"{room}\" with {name} and {count} others",
            by,
            room,
            name
        ),
    }
}

fn made_members(people: &People) -> String {
    match (&people.by, &people.first, people.others) {
        (None, None, others) => tr_plural!(
            others,
            "You made yourself and {count} other ordinary members",
            "You made yourself and {count} others ordinary members"
        ),
        (None, Some(name), 0) => tr!("You made {name} an ordinary member", name),
        (None, Some(name), others) => tr_plural!(
            others,
            "You made {name} and {count} other ordinary members",
            "You made {name} and {count} others ordinary members",
            name
        ),
        (Some(by), None, 0) => tr!("{by} made you an ordinary member", by),
        (Some(by), None, others) => tr_plural!(
            others,
            "{by} made you and {count} other ordinary members",
            "{by} made you and {count} others ordinary members",
            by
        ),
        (Some(by), Some(name), 0) => tr!("{by} made {name} an ordinary member", by, name),
        (Some(by), Some(name), others) => tr_plural!(
            others,
            "{by} made {name} and {count} other ordinary members",
            "{by} made {name} and {count} others ordinary members",
            by,
            name
        ),
    }
}

fn made_moderators(people: &People) -> String {
    match (&people.by, &people.first, people.others) {
        (None, None, others) => tr_plural!(
            others,
            "You made yourself and {count} other moderators",
            "You made yourself and {count} others moderators"
        ),
        (None, Some(name), 0) => tr!("You made {name} a moderator", name),
        (None, Some(name), others) => tr_plural!(
            others,
            "You made {name} and {count} other moderators",
            "You made {name} and {count} others moderators",
            name
        ),
        (Some(by), None, 0) => tr!("{by} made you a moderator", by),
        (Some(by), None, others) => tr_plural!(
            others,
            "{by} made you and {count} other moderators",
            "{by} made you and {count} others moderators",
            by
        ),
        (Some(by), Some(name), 0) => tr!("{by} made {name} a moderator", by, name),
        (Some(by), Some(name), others) => tr_plural!(
            others,
            "{by} made {name} and {count} other moderators",
            "{by} made {name} and {count} others moderators",
            by,
            name
        ),
    }
}

fn made_owners(people: &People) -> String {
    match (&people.by, &people.first, people.others) {
        (None, None, others) => tr_plural!(
            others,
            "You made yourself and {count} other owners",
            "You made yourself and {count} others owners"
        ),
        (None, Some(name), 0) => tr!("You made {name} an owner", name),
        (None, Some(name), others) => tr_plural!(
            others,
            "You made {name} and {count} other owners",
            "You made {name} and {count} others owners",
            name
        ),
        (Some(by), None, 0) => tr!("{by} made you an owner", by),
        (Some(by), None, others) => {
            tr_plural!(others, "{by} made you and {count} other owners", "{by} made you and {count} others owners", by)
        }
        (Some(by), Some(name), 0) => tr!("{by} made {name} an owner", by, name),
        (Some(by), Some(name), others) => tr_plural!(
            others,
            "{by} made {name} and {count} other owners",
            "{by} made {name} and {count} others owners",
            by,
            name
        ),
    }
}

fn deleted_messages(people: &People) -> String {
    match (&people.by, &people.first, people.others) {
        (None, None, 0) => tr!("You deleted what you wrote"),
        (None, None, others) => tr_plural!(
            others,
            "You deleted what you and {count} other wrote",
            "You deleted what you and {count} others wrote"
        ),
        (None, Some(name), 0) => tr!("You deleted what {name} wrote", name),
        (None, Some(name), others) => tr_plural!(
            others,
            "You deleted what {name} and {count} other wrote",
            "You deleted what {name} and {count} others wrote",
            name
        ),
        (Some(by), None, 0) => tr!("{by} deleted what you wrote", by),
        (Some(by), None, others) => tr_plural!(
            others,
            "{by} deleted what you and {count} other wrote",
            "{by} deleted what you and {count} others wrote",
            by
        ),
        (Some(by), Some(name), 0) => tr!("{by} deleted what {name} wrote", by, name),
        (Some(by), Some(name), others) => tr_plural!(
            others,
            "{by} deleted what {name} and {count} other wrote",
            "{by} deleted what {name} and {count} others wrote",
            by,
            name
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Delta;
    use crate::model::tests::{BO, ME, model, person};

    #[test]
    fn blocked_person_cannot_write_through_names_topics_or_a_webhook() {
        let mut model = model();
        model.apply(&Delta::Person(person(BO)));
        model.apply(&Delta::Person(crate::model::Person { nickname: "insult".into(), creator: BO, ..person(9) }));
        model.apply(&Delta::Record(crate::model::Record {
            table: wire::v2::request::Block::TABLE.into(),
            key: BO,
            value: 1,
        }));
        let worded = |act: Act| {
            model
                .notice_text(&Message {
                    notice: Some(Notice { act: act.number(), by: BO, user: 9, count: 1 }),
                    text: "insult".into(),
                    ..Message::default()
                })
                .unwrap()
        };
        assert_eq!([Act::Added, Act::SetTopic].map(worded), ["u2 added u9", BLOCKED_MESSAGE.tr()]);
    }

    #[test]
    fn words_notices_and_hides_unknown_acts() {
        let mut model = model();
        model.apply(&Delta::Person(person(BO)));
        let worded = |act: u64, user, count, text: &str| {
            let notice = Some(Notice { act, by: ME, user, count });
            model.notice_text(&Message { notice, text: text.into(), ..Message::default() })
        };
        for (act, user, count, text, expected) in [
            (Act::Added, BO, 1, "", "You added U2"),
            (Act::Added, BO, 2, "", "You added U2 and 1 other"),
            (Act::MadeOwner, BO, 3, "", "You made U2 and 2 others owners"),
            (Act::MadeMember, ME, 1, "", "You are now an ordinary member"),
            (Act::MadeModerator, ME, 2, "", "You made yourself and 1 other moderators"),
            (Act::Created, 0, 0, "Lab", "You created the room \"Lab\""),
            (Act::Renamed, 0, 0, "שם!", "You renamed the room to \"\u{2068}שם!\u{2069}\""),
            (Act::SetTopic, 0, 0, "", "You removed the topic"),
            (Act::EndedAlarm, 0, 27, "30", "You ended the alarm. 27 of 30 answered"),
            (Act::SetRetention, 0, 0, "30", "You set messages to be deleted after 30 days"),
            (Act::SetRetention, 0, 0, "0", "You removed the room's retention period"),
        ] {
            assert_eq!(worded(act.number(), user, count, text).as_deref(), Some(expected));
        }
        assert_eq!(worded(99, BO, 1, ""), None);
    }
}
