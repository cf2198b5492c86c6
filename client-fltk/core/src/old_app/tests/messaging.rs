//! Replies, edits, reactions, mentions and notifications.

use wire::v2::event::OwnedEdited;
use wire::v2::notify::NotifyLevel;
use wire::v2::request::Notify;

use super::super::notifications::Preferences;
use super::*;
use crate::mentions;
use crate::model::{Details, Person, Record, References, Revision, Role, RoomSettings};

/// A pushed message of Bo.
fn posted(number: u64, text: &str, reply_to: u64, mentions: &[u64]) -> Delta {
    let details = Details {
        references: References { reply_to, mentions: mentions.into(), files: Vec::new(), forwarded: false },
        ..Details::default()
    };
    let message = Message { text: text.into(), details: details.boxed(), ..message(number, BO) };
    Delta::Message { conversation: CHAT, message, source: MessageSource::Stream }
}

/// A pushed edit of Bo's first message.
fn edited(id: u64, text: &str, mentions: &[u64], added: &[u64]) -> Delta {
    let (text, mentions, added) = (text.into(), mentions.into(), added.into());
    let revision = Revision::Edited(OwnedEdited {
        id,
        number: 1,
        sender: BO,
        text,
        length: 0,
        mentions,
        new_mentions: added,
        conversation: CHAT,
        edited_ms: NOW,
    });
    Delta::Revised { conversation: CHAT, revision }
}

/// The body of each notification that a change raises, and `withdrawn` for each that it removes.
fn notified(app: &mut App, delta: Delta) -> Vec<String> {
    let describe = |cmd| match cmd {
        Cmd::Notify(notification) => Some(notification.body.0),
        Cmd::Withdraw(_) => Some("withdrawn".to_owned()),
        _ => None,
    };
    update(app, Msg::Changed(vec![delta]), NOW).into_iter().filter_map(describe).collect()
}

fn level(level: NotifyLevel, until_ms: u64) -> Delta {
    let value = Notify { notify: level.number(), until_ms, ..Notify::default() }.value();
    Delta::Record(Record { table: Notify::TABLE.into(), key: CHAT, value })
}

const NONE: [&str; 0] = [];

#[test]
fn quote_follows_an_edit_and_a_deletion() {
    let mut app = opened(0);
    receive(&mut app, vec![posted(1, "code 471", 0, &[]), posted(2, "thanks", 1, &[])]);
    let quoted = |app: &App| messages::quote(app, RowId::Message(2)).unwrap().text;
    receive(&mut app, vec![edited(200, "code **4711**", &[], &[])]);
    assert_eq!(quoted(&app), "code 4711");
    receive(&mut app, vec![Delta::Deleted { conversation: CHAT, number: 1 }]);
    assert_eq!(quoted(&app), strings::QUOTE_DELETED);
}

#[test]
fn reply_and_edit_use_the_composer_and_keep_the_draft() {
    let mut app = opened(1);
    receive(&mut app, vec![streamed(2, ME)]);
    update(&mut app, typed("draft"), NOW);
    assert!(update(&mut app, Msg::Edit(2), NOW).contains(&written("text 2")));
    let cmds = update(&mut app, sent("text two"), NOW);
    assert_eq!(commands(&cmds), [&Command::edit(CHAT, 2, "text two", Vec::new())]);
    assert!(cmds.contains(&written("draft")));

    update(&mut app, Msg::Reply(1), NOW);
    let references = References { reply_to: 1, mentions: vec![BO], files: Vec::new(), forwarded: false };
    let reply = Write::Send { to: Target::Conversation(CHAT), text: "yes @u2".into(), references };
    assert!(commands(&update(&mut app, sent("yes @u2"), NOW)).contains(&&Command::Write(reply)));
    assert_eq!(composer::context(&app), None);
}

#[test]
fn text_of_an_edit_survives_another_conversation_and_a_refusal_after_a_restart() {
    let mut app = opened(0);
    receive(&mut app, vec![streamed(1, ME), empty(CHAT + 1)]);
    for msg in [Msg::Edit(1), typed("better"), Msg::Open(CHAT + 1)] {
        update(&mut app, msg, NOW);
    }
    assert!(update(&mut app, Msg::Open(CHAT), NOW).contains(&written("better")));

    let mut app = opened(0);
    let Command::Write(write) = Command::edit(CHAT, 1, "better", Vec::new()) else { unreachable!() };
    receive(
        &mut app,
        vec![Delta::Queued(Outgoing { key: 1, seq: 1, write, created_ms: NOW, state: WriteState::Sent })],
    );
    let state = WriteState::Refused(Refusal { code: Code::NotAllowed, text: "the room is archived".into() });
    receive(&mut app, vec![Delta::WriteState { key: 1, seq: 1, state }, Delta::Dropped { key: 1 }]);
    assert_eq!((app.drafts.of(CHAT), app.notice.as_deref()), ("better", Some("The room is archived.")));
}

#[test]
fn edits_of_a_read_mention_notify_nobody_again() {
    let mut app = with_messages(0);
    assert_eq!(notified(&mut app, posted(1, "@al lnuch?", 0, &[ME])), ["@al lnuch?"]);
    assert_eq!(notified(&mut app, read(ME, 1)), ["withdrawn"]);
    for (id, mentions, added) in [(200, &[ME][..], &[][..]), (201, &[ME, 3], &[3]), (202, &[ME], &[])] {
        assert_eq!(notified(&mut app, edited(id, "@al lunch?", mentions, added)), NONE);
        assert_eq!(app.model.mention_count(CHAT), 0);
    }
}

#[test]
fn mention_that_an_edit_adds_and_removes_is_counted_meanwhile() {
    let mut app = with_messages(0);
    receive(&mut app, vec![level(NotifyLevel::Mentions, 0)]);
    assert_eq!((notified(&mut app, posted(1, "lunch?", 0, &[])).len(), app.model.mention_count(CHAT)), (0, 0));
    assert_eq!((notified(&mut app, edited(200, "@al", &[ME], &[ME])).len(), app.model.mention_count(CHAT)), (1, 1));
    receive(&mut app, vec![edited(201, "lunch?", &[], &[])]);
    assert_eq!(app.model.mention_count(CHAT), 0);
}

#[test]
fn level_mute_and_preferences_decide_what_notifies() {
    let quiet = Preferences { do_not_disturb: true, ..Preferences::default() };
    let private = Preferences { hides_text: true, ..Preferences::default() };
    for (choice, preferences, expected) in [
        (level(NotifyLevel::All, 0), Preferences::default(), &["plain", "@al"][..]),
        (level(NotifyLevel::All, NOW), Preferences::default(), &["plain", "@al"]),
        (level(NotifyLevel::All, NOW + 1), Preferences::default(), &[]),
        (level(NotifyLevel::Mentions, 0), Preferences::default(), &["@al"]),
        (level(NotifyLevel::Nothing, 0), Preferences::default(), &[]),
        (level(NotifyLevel::All, 0), quiet, &[]),
        (level(NotifyLevel::All, 0), private, &[strings::NEW_MESSAGE, strings::NEW_MENTION]),
    ] {
        let mut app = with_messages(0);
        receive(&mut app, vec![choice]);
        update(&mut app, Msg::Notifications(preferences), NOW);
        let bodies = [posted(1, "plain", 0, &[]), posted(2, "@al", 0, &[ME])].map(|delta| notified(&mut app, delta));
        assert_eq!(bodies.concat(), expected, "{preferences:?}");
    }
}

#[test]
fn conversation_in_view_notifies_only_without_the_focus() {
    let mut app = opened(0);
    assert_eq!(notified(&mut app, posted(1, "seen", 0, &[])), NONE);
    update(&mut app, Msg::Focus(false), NOW);
    assert_eq!(notified(&mut app, posted(2, "unseen", 0, &[])), ["unseen"]);
    assert!(update(&mut app, Msg::Focus(true), NOW).contains(&Cmd::Withdraw(CHAT)));
}

#[test]
fn notification_does_not_outlive_the_text_of_its_message() {
    let mut app = with_messages(0);
    receive(&mut app, vec![posted(1, "first", 0, &[]), posted(2, "code 4711", 0, &[])]);
    assert_eq!(notified(&mut app, Delta::Deleted { conversation: CHAT, number: 2 }), ["withdrawn"]);
    let mut app = with_messages(0);
    receive(&mut app, vec![posted(1, "code 4711", 0, &[])]);
    assert_eq!(notified(&mut app, edited(200, "ask me", &[], &[])), ["withdrawn", "ask me"]);
}

#[test]
fn only_names_outside_code_and_links_are_mentions() {
    let (mut model, (bob, zoe, mueller)) = (model(), (2, 3, 4));
    let settings = RoomSettings { name: "lab".into(), ..RoomSettings::default() };
    model.apply(&Delta::Conversation(Summary {
        conversation: CHAT,
        room: Some(settings),
        role: Some(Role::Member),
        ..Summary::default()
    }));
    for (user, name) in [(bob, "bob"), (zoe, "Zoë"), (mueller, "Zoë Müller")] {
        model.apply(&Delta::Person(Person { username: name.into(), ..person(user) }));
    }
    for (text, chosen, expected) in [
        ("`@all`\n```\n@bob\n```\nann@bob.org https://x.org/@bob", &[][..], &[][..]),
        ("@all, @bob!", &[], &[0, bob]),
        ("@Zoë Müller, lunch?", &[mueller], &[mueller]),
        ("@Zoë Müller, lunch?", &[zoe], &[zoe]),
        ("never mind", &[bob], &[]),
    ] {
        assert_eq!(mentions::find(&model, CHAT, text, chosen), expected, "{text}");
    }
}
