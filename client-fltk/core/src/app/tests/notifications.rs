//! Notifications, the urgency hint, and what follows the edit of a message.

use wire::v2::event::OwnedEdited;
use wire::v2::notify::NotifyLevel;
use wire::v2::request::Notify;

use super::window::{START_MS, Window};
use crate::app::chat::RowId;
use crate::app::{Action, Cmd, Msg, Preferences, strings};
use crate::model::tests::{BO, CHAT, ME, message, read, streamed};
use crate::model::{Delta, Details, Message, MessageSource, Record, References, Revision};

const NOTHING: [&str; 0] = [];

/// A pushed message of Bo.
fn posted(number: u64, text: &str, reply_to: u64, mentions: &[u64]) -> Delta {
    let references = References { reply_to, mentions: mentions.into(), ..References::default() };
    let details = Details { references, ..Details::default() }.boxed();
    let message = Message { text: text.into(), details, ..message(number, BO) };
    Delta::Message { conversation: CHAT, message, source: MessageSource::Stream }
}

/// A pushed edit of Bo's first message.
fn edited(id: u64, text: &str, mentions: &[u64], added: &[u64]) -> Delta {
    let edit = OwnedEdited {
        id,
        number: 1,
        sender: BO,
        text: text.into(),
        length: 0,
        mentions: mentions.into(),
        new_mentions: added.into(),
        conversation: CHAT,
        edited_ms: START_MS,
    };
    Delta::Revised { conversation: CHAT, revision: Revision::Edited(edit) }
}

fn level(level: NotifyLevel, until_ms: u64) -> Delta {
    let value = Notify { notify: level.number(), until_ms, ..Notify::default() }.value();
    Delta::Record(Record { table: Notify::TABLE.into(), key: CHAT, value })
}

/// The body of each notification that a change raises, and `withdrawn` for each that it removes.
fn notified(window: &mut Window, delta: Delta) -> Vec<String> {
    let described = window.receive([delta]).cmds.iter().filter_map(|cmd| match cmd {
        Cmd::Notify(notification) => Some(notification.body.to_string()),
        Cmd::Withdraw(_) => Some("withdrawn".to_owned()),
        _ => None,
    });
    described.collect()
}

fn attention(window: &Window) -> Option<bool> {
    window.cmds.iter().find_map(|cmd| if let Cmd::Attention(is_on) = cmd { Some(*is_on) } else { None })
}

#[test]
fn new_message_sets_urgency_hint_without_focus() {
    let mut window = Window::with_messages(1);
    assert_eq!(attention(window.receive([streamed(2, BO)])), None, "somebody is looking");
    assert_eq!(attention(window.input(Msg::Focus(false))), None);
    assert_eq!(attention(window.receive([streamed(3, BO)])), Some(true));
    assert_eq!(attention(window.receive([streamed(4, BO)])), None, "once is enough");
    assert_eq!(attention(window.input(Msg::Focus(true))), Some(false));
    assert_eq!(attention(window.wait(1)), None);
}

#[test]
fn forwarded_message_is_marked_in_a_preview() {
    let wire = wire::v2::item::Message { text: "**I resign**", forwarded: true, ..Default::default() };
    assert_eq!(
        crate::app::describe::messages::excerpt_of(&crate::model::Model::default(), &(&wire).into()),
        "[Forwarded] I resign"
    );
}

#[test]
fn quote_follows_an_edit_and_a_deletion() {
    let quoted = |window: &mut Window| window.chat().quote(RowId::Message(2)).unwrap().text;
    let mut window = Window::opened(0);
    window.receive([posted(1, "code 471", 0, &[]), posted(2, "thanks", 1, &[])]);
    assert_eq!(quoted(window.receive([edited(200, "code **4711**", &[], &[])])), "code 4711");
    assert_eq!(quoted(window.receive([Delta::Deleted { conversation: CHAT, number: 1 }])), strings::QUOTE_DELETED.tr());
}

#[test]
fn edits_of_a_read_mention_notify_nobody_again() {
    let mut window = Window::with_messages(0);
    assert_eq!(notified(&mut window, posted(1, "@al lnuch?", 0, &[ME])), ["@al lnuch?"]);
    assert_eq!(notified(&mut window, read(ME, 1)), ["withdrawn"]);
    for (id, mentions, added) in [(200, &[ME][..], &[][..]), (201, &[ME, 3], &[3]), (202, &[ME], &[])] {
        assert_eq!(notified(&mut window, edited(id, "@al lunch?", mentions, added)), NOTHING);
        assert_eq!(window.app.model.mention_count(CHAT), 0);
    }
}

#[test]
fn mention_that_an_edit_adds_and_removes_is_counted_meanwhile() {
    let mut window = Window::with_messages(0);
    window.receive([level(NotifyLevel::Mentions, 0)]);
    assert_eq!(notified(&mut window, posted(1, "lunch?", 0, &[])), NOTHING);
    assert_eq!(notified(&mut window, edited(200, "@al", &[ME], &[ME])), ["@al"]);
    assert_eq!(window.app.model.mention_count(CHAT), 1);
    assert_eq!(window.receive([edited(201, "lunch?", &[], &[])]).app.model.mention_count(CHAT), 0);
}

#[test]
fn level_mute_and_preferences_decide_what_notifies() {
    let quiet = Preferences { do_not_disturb: true, ..Preferences::default() };
    let private = Preferences { hides_text: true, ..Preferences::default() };
    for (choice, preferences, expected) in [
        (level(NotifyLevel::All, 0), Preferences::default(), &["plain", "@al"][..]),
        (level(NotifyLevel::All, START_MS), Preferences::default(), &["plain", "@al"]),
        (level(NotifyLevel::All, START_MS + 1), Preferences::default(), &[]),
        (level(NotifyLevel::Mentions, 0), Preferences::default(), &["@al"]),
        (level(NotifyLevel::Nothing, 0), Preferences::default(), &[]),
        (level(NotifyLevel::All, 0), quiet, &[]),
        (level(NotifyLevel::All, 0), private, &[strings::NEW_MESSAGE.tr(), strings::NEW_MENTION.tr()]),
    ] {
        let mut window = Window::with_messages(0);
        window.receive([choice]).input(Action::SetNotifications(preferences));
        let bodies = [posted(1, "plain", 0, &[]), posted(2, "@al", 0, &[ME])].map(|delta| notified(&mut window, delta));
        assert_eq!(bodies.concat(), expected, "{preferences:?}");
    }
}

#[test]
fn conversation_in_view_notifies_only_without_the_focus() {
    let mut window = Window::opened(0);
    assert_eq!(notified(&mut window, posted(1, "seen", 0, &[])), NOTHING);
    assert_eq!(notified(window.input(Msg::Focus(false)), posted(2, "unseen", 0, &[])), ["unseen"]);
    assert!(window.input(Msg::Focus(true)).cmds.contains(&Cmd::Withdraw(CHAT)));
}

#[test]
fn notification_outlives_neither_the_text_of_its_message_nor_the_login() {
    for (end, expected) in [
        (Delta::Deleted { conversation: CHAT, number: 1 }, &["withdrawn"][..]),
        (edited(200, "ask me", &[], &[]), &["withdrawn", "ask me"]),
        (Delta::Wipe, &["withdrawn"]),
    ] {
        assert_eq!(notified(Window::with_messages(0).receive([posted(1, "code 4711", 0, &[])]), end), expected);
    }
}
