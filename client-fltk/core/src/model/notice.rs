//! English wording of the notices in a room's timeline.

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
        let Notice { act, by, user, count } = message.notice?;
        let text = &*isolated(&message.text);
        let name = |user| isolated(&self.name(user));
        // A name or topic would be a way around the block.
        if Act::from_number(act)?.has_free_text() && !self.may_reach(by, Exposure::Notice) {
            return Some(BLOCKED_MESSAGE.to_owned());
        }
        let (subject, is) = if is_by_you { ("You".to_owned(), "are") } else { (name(by), "is") };
        let first = match user == self.me() {
            true if is_by_you && act != Act::DeletedMessages.number() => "yourself".to_owned(),
            true => "you".to_owned(),
            false => name(user),
        };
        let users = match count {
            0 | 1 => first,
            2 => format!("{first} and 1 other"),
            _ => format!("{first} and {} others", count - 1),
        };
        let made = |one, several| format!("made {users} {}", if count > 1 { several } else { one });
        let predicate = match Act::from_number(act)? {
            Act::Created if user == 0 => format!("created the room \"{text}\""),
            Act::Created => format!("created the room \"{text}\" with {users}"),
            Act::Added => format!("added {users}"),
            Act::Joined => "joined".to_owned(),
            Act::Left => "left".to_owned(),
            Act::Removed => format!("removed {users}"),
            Act::Banned => format!("banned {users}"),
            Act::MadeMember if user == by && count <= 1 => format!("{is} now an ordinary member"),
            Act::MadeModerator if user == by && count <= 1 => format!("{is} now a moderator"),
            Act::MadeOwner if user == by && count <= 1 => "took ownership as an administrator".to_owned(),
            Act::MadeMember => made("an ordinary member", "ordinary members"),
            Act::MadeModerator => made("a moderator", "moderators"),
            Act::MadeOwner => made("an owner", "owners"),
            Act::Renamed => format!("renamed the room to \"{text}\""),
            Act::SetTopic if text.is_empty() => "removed the topic".to_owned(),
            Act::SetTopic => format!("set the topic to \"{text}\""),
            Act::Archived => "archived the room".to_owned(),
            Act::Unarchived => "unarchived the room".to_owned(),
            Act::DeletedMessages => format!("deleted what {users} wrote"),
            Act::SetPicture => "changed the room's picture".to_owned(),
            Act::Unpinned => "unpinned a message".to_owned(),
            Act::EnabledAlarms => "set up alarms in this room. They notify even during quiet hours".to_owned(),
            Act::DisabledAlarms => "turned off alarms in this room".to_owned(),
            Act::EndedAlarm if text.is_empty() => "ended the alarm".to_owned(),
            Act::EndedAlarm => format!("ended the alarm. {count} of {text} answered"),
            Act::EndedDrill if text.is_empty() => "ended the drill".to_owned(),
            Act::EndedDrill => format!("ended the drill. {count} of {text} answered"),
            Act::AnsweredAlarm => format!("answered the alarm and {is} on it"),
            Act::AnsweredDrill => "answered the drill".to_owned(),
            Act::WebhookEnded => format!("no longer has an account, so the webhook {users} has stopped"),
            Act::MadePublic => "made the room public: anybody can join".to_owned(),
            Act::MadePrivate => "made the room private".to_owned(),
            Act::SharedHistory => "shared the history from here on with future members".to_owned(),
            Act::SetRetention => match text {
                "0" => "removed the room's retention period".to_owned(),
                "1" => "set messages to be deleted after 1 day".to_owned(),
                days => format!("set messages to be deleted after {days} days"),
            },
        };
        Some(format!("{subject} {predicate}"))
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
        assert_eq!([Act::Added, Act::SetTopic].map(worded), ["u2 added u9", BLOCKED_MESSAGE]);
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
