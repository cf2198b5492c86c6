//! The table of what a block hides: every kind of sender and content against every place that shows it.
//!
//! What servers refuse or withhold is in the tables of `node-storage`, in `machine/tests/admin/reach.rs`.

use wire::v2::event::OwnedEdited;
use wire::v2::item::MENTION_ALL;
use wire::v2::request::MarkUnread;

use super::chat::block_bo;
use super::window::{START_MS, Window, lab, pushed, room, room_summary};
use crate::app::base::{List, Screen};
use crate::app::chat::RowId;
use crate::app::describe::messages::Quote;
use crate::app::describe::{conversations, notifications, people};
use crate::app::sidebar::Listed;
use crate::app::{Cmd, Destination, Msg};
use crate::command::{Answer, ListedMember};
use crate::model::tests::{BO, CHAT, ME, message, person, streamed};
use crate::model::{
    Act, Attachment, Delta, Details, Message, MessageSource, Notice, Person, Record, References, Revision, Role,
    Summary,
};

const INSULT: &str = "insult";

/// A member whom nobody blocks.
const FRIEND: u64 = 3;

const WEBHOOK: u64 = 9;
const PICTURE: u64 = 4711;
const OTHER_ROOM: u64 = CHAT + 1;

/// The kinds of account that a block of Bo applies to.
#[derive(Debug, Clone, Copy)]
enum Sender {
    Person,
    Bot,
    Webhook,
}

const SENDERS: [Sender; 3] = [Sender::Person, Sender::Bot, Sender::Webhook];

impl Sender {
    fn person(self) -> Person {
        match self {
            Sender::Person => person(BO),
            Sender::Bot => Person { bot: true, ..person(BO) },
            Sender::Webhook => Person { bot: true, creator: BO, ..person(WEBHOOK) },
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Blocked {
    Never,
    /// The block is older than the content.
    Before,
    After,
}

#[derive(Debug, Clone, Copy)]
enum Content {
    Text,
    Mention,
    MentionOfAll,
    Forward,
    MentionByEdit,
}

impl Content {
    fn is_mention(self) -> bool {
        !matches!(self, Content::Text | Content::Forward)
    }

    fn message(self, sender: u64) -> Message {
        let references = match self {
            Content::Text => References::default(),
            Content::Mention | Content::MentionByEdit => References { mentions: vec![ME], ..References::default() },
            Content::MentionOfAll => References { mentions: vec![MENTION_ALL], ..References::default() },
            Content::Forward => References { forwarded: true, ..References::default() },
        };
        let references = References { reply_to: 1, ..references };
        let details = Details { references, pinned: true, ..Details::default() }.boxed();
        Message { id: 300, text: INSULT.into(), details, ..message(2, sender) }
    }

    fn deltas(self, sender: u64) -> Vec<Delta> {
        let Content::MentionByEdit = self else { return vec![pushed(self.message(sender))] };
        let edit = OwnedEdited {
            id: 301,
            conversation: CHAT,
            number: 2,
            sender,
            text: INSULT.into(),
            length: 0,
            mentions: vec![ME],
            new_mentions: vec![ME],
            edited_ms: START_MS,
        };
        vec![
            pushed(Message { text: "harmless".into(), ..Content::Text.message(sender) }),
            Delta::Revised { conversation: CHAT, revision: Revision::Edited(edit) },
        ]
    }
}

/// A window without focus, in which `content` has just arrived in a room. A friend has written there before, and later
/// in another room. Unless there is a block after it, [`Window::cmds`] is the reaction to the content.
fn receive(sender: &Person, content: Vec<Delta>, blocked: Blocked) -> Window {
    let mut window = Window::logged_in();
    let other_room = Summary { conversation: OTHER_ROOM, ..room_summary(Role::Member, lab()) };
    let later = Message { id: 200, ..message(1, ME) };
    window.receive([
        room(Role::Member, lab()),
        Delta::Conversation(other_room),
        Delta::Person(person(FRIEND)),
        Delta::Person(sender.clone()),
        streamed(1, FRIEND),
        Delta::Message { conversation: OTHER_ROOM, message: later, source: MessageSource::Stream },
        block_bo(blocked == Blocked::Before),
    ]);
    window.input(Msg::Focus(false)).receive(content);
    if blocked == Blocked::After {
        window.receive([block_bo(true)]);
    }
    window
}

fn has_insult(shown: impl std::fmt::Debug) -> bool {
    format!("{shown:?}").contains(INSULT)
}

fn notified(window: &Window) -> Vec<String> {
    let bodies = window.cmds.iter().filter_map(|cmd| match cmd {
        Cmd::Notify(notification) => Some(notification.body.to_string()),
        _ => None,
    });
    bodies.collect()
}

/// Whether a list of messages has a row for `message`, after the server has found it.
fn is_listed(window: &mut Window, screen: Screen, message: &Message) -> bool {
    let hits = vec![(CHAT, message.clone())];
    let found = Answer::Found { hits, before: 0, indexing: 0, is_local: false, stale: false };
    window.open(CHAT).input(screen).answer_last(Ok(found));
    let name = window.app.model.name(message.sender);
    window.form().rows.iter().any(|row| row.label.starts_with(&name) || row.detail.starts_with(&name))
}

fn with_file(message: &Message) -> Message {
    let mut message = message.clone();
    let file = Attachment { name: "notes.txt".into(), ..Attachment::default() };
    message.details.get_or_insert_default().references.files.push(file);
    message
}

type ShowsMessage = fn(&mut Window, &Message) -> bool;

/// The places that show any message.
const MESSAGE_PLACES: [(&str, ShowsMessage); 14] = [
    ("timeline", |window, _| window.open(CHAT).chat().shown(RowId::Message(2)).unwrap().body().is_some()),
    ("screen reader", |window, _| has_insult(window.open(CHAT).chat().newest_message())),
    ("quote", |window, _| has_insult(Quote::of(&window.app.model, CHAT, 2))),
    ("preview", |window, _| has_insult(window.app.sidebar().entry(CHAT).unwrap().preview)),
    ("order of the list", |window, _| conversations::in_order(&window.app.model)[0] == CHAT),
    ("unread count", |window, _| window.app.sidebar().entry(CHAT).unwrap().unread.as_deref() != Some("1")),
    ("total unread count", |window, _| notifications::unread_total(&window.app.model, None, START_MS) != 1),
    ("notification", |window, _| has_insult(notified(window))),
    ("urgency hint", |window, _| window.cmds.contains(&Cmd::Attention(true))),
    ("pinned messages", |window, message| is_listed(window, Screen::Messages(List::Pinned), message)),
    ("files", |window, message| is_listed(window, Screen::Files, &with_file(message))),
    ("pin bar", |window, _| has_insult(window.open(CHAT).chat().pin_bar())),
    ("thread", |window, _| {
        window.open(CHAT).input(Destination::Thread(1)).chat().shown(RowId::Message(2)).unwrap().body().is_some()
    }),
    ("mentions", |window, message| is_listed(window, Screen::Messages(List::Mentions), message)),
];

/// The places that show only a mention.
const MENTION_PLACES: [(&str, ShowsMessage); 2] = [
    ("mention badge", |window, _| window.app.sidebar().entry(CHAT).unwrap().mentions.is_some()),
    ("jump to the mention", |window, _| window.open(CHAT).chat().first_mention().is_some()),
];

/// Runs `is_shown` without a block, with a block from before the content, and with a later one. Returns a line for each
/// wrong result.
fn check(case: &str, is_shown: impl Fn(Blocked) -> bool) -> Vec<String> {
    let all = [Blocked::Never, Blocked::Before, Blocked::After];
    let wrong = all.into_iter().filter(|&blocked| is_shown(blocked) != (blocked == Blocked::Never));
    wrong.map(|blocked| format!("{case}, blocked: {blocked:?}")).collect()
}

#[test]
fn message_of_a_blocked_sender_is_shown_nowhere() {
    let contents = [Content::Text, Content::Mention, Content::MentionOfAll, Content::Forward, Content::MentionByEdit];
    let mut wrong = Vec::new();
    for sender in SENDERS {
        let person = sender.person();
        for content in contents {
            let mention_places = MENTION_PLACES.into_iter().filter(|_| content.is_mention());
            for (place, shows) in MESSAGE_PLACES.into_iter().chain(mention_places) {
                wrong.extend(check(&format!("{sender:?}, {content:?}, {place}"), |blocked| {
                    let mut window = receive(&person, content.deltas(person.user), blocked);
                    shows(&mut window, &content.message(person.user))
                }));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// Whether the page has the nickname, the status line or the picture.
fn page_has_profile(window: &Window) -> bool {
    let form = window.form();
    let rows = Vec::from_iter(form.rows.iter().map(|row| (&row.label, &row.detail, &row.kind)));
    let shown = format!("{} {rows:?}", form.title);
    shown.contains(INSULT) || shown.contains(&PICTURE.to_string())
}

fn list_members(window: &mut Window, screen: Screen, person: &Person) -> bool {
    let members = vec![ListedMember { person: person.clone(), role: Role::Member }];
    let answer = Answer::Members { members, total: 1, more: false, stale: false };
    page_has_profile(window.open(CHAT).input(screen).answer_last(Ok(answer)))
}

type ShowsProfile = fn(&mut Window, &Person) -> bool;

const PROFILE_PLACES: [(&str, ShowsProfile); 8] = [
    ("name", |window, person| has_insult(window.app.model.name(person.user))),
    ("typing", |window, _| conversations::typing(&window.app.model, CHAT, START_MS).is_some()),
    ("card", |window, person| page_has_profile(window.open(CHAT).input(Screen::Person(person.user)))),
    ("members", |window, person| list_members(window, Screen::Members, person)),
    ("page of a member", |window, person| {
        list_members(window, Screen::Members, person);
        let row = window.form().rows.into_iter().find(|row| row.detail.contains(&person.username)).unwrap();
        page_has_profile(window.input(row.press.unwrap()))
    }),
    ("who has reacted", |window, person| list_members(window, Screen::Reactors(1, "👎".into()), person)),
    ("search for people", |window, person| has_insult(window.app.sidebar().accessible_label(Listed::Person(person)))),
    ("completion of a mention", |window, person| {
        let members = vec![ListedMember { person: person.clone(), role: Role::Member }];
        let answer = Ok(Answer::Members { members, total: 1, more: false, stale: false });
        window.open(CHAT).type_text(&format!("@{}", person.username));
        window.answer_all(|command| matches!(command.as_read(), Some(wire::v2::Request::Members(_))), &answer);
        let completion = window.chat().composer.completion().unwrap();
        completion.candidates.iter().any(|candidate| has_insult((&candidate.mention, &candidate.detail)))
    }),
];

#[test]
fn profile_of_a_blocked_sender_is_shown_nowhere() {
    let mut wrong = Vec::new();
    for sender in SENDERS {
        let person = Person { nickname: INSULT.into(), status: INSULT.into(), picture: PICTURE, ..sender.person() };
        let typing = Delta::Typing { conversation: CHAT, user: person.user, until_ms: Some(u64::MAX) };
        for (place, shows) in PROFILE_PLACES {
            wrong.extend(check(&format!("{sender:?}, {place}"), |blocked| {
                shows(&mut receive(&person, vec![streamed(2, person.user), typing.clone()], blocked), &person)
            }));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

fn notice(act: Act, by: u64) -> Message {
    let notice = Some(Notice { act: act.number(), by, user: 0, count: 0 });
    Message { notice, text: INSULT.into(), ..message(2, 0) }
}

#[test]
fn name_or_topic_in_a_notice_of_a_blocked_person_is_hidden_and_can_be_reported() {
    let mut wrong = Vec::new();
    for act in [Act::Created, Act::Renamed, Act::SetTopic] {
        wrong.extend(check(&format!("{act:?}"), |blocked| {
            has_insult(receive(&person(BO), Vec::new(), blocked).app.model.notice_text(&notice(act, BO)))
        }));
        let window = receive(&person(BO), Vec::new(), Blocked::Before);
        let can_report = [BO, ME].map(|by| people::report(&window.app.model, CHAT, &notice(act, by)).is_some());
        if can_report != [true, false] {
            wrong.push(format!("{act:?}, report"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn blocked_sender_does_not_suppress_the_notification_of_a_friend() {
    let window = receive(&person(BO), vec![streamed(2, FRIEND), streamed(3, BO)], Blocked::Before);
    assert_eq!(notified(&window), ["U3: text 2"]);
}

#[test]
fn notification_waits_until_it_is_known_who_has_added_a_new_webhook() {
    for (creator, expected) in [(BO, 0), (FRIEND, 1)] {
        let mut window = receive(&person(BO), Content::MentionOfAll.deltas(WEBHOOK), Blocked::Before);
        assert_eq!(notified(&window).len(), 0);
        window.receive([Delta::Person(Person { bot: true, creator, ..person(WEBHOOK) })]);
        assert_eq!(notified(&window).len(), expected);
    }
}

#[test]
fn blocked_person_moves_no_room_to_the_top() {
    let added = Record { table: MarkUnread::TABLE.into(), key: CHAT, value: BO };
    let cases = [
        ("notice", pushed(Message { id: 300, ..notice(Act::Renamed, BO) })),
        ("only message", pushed(Content::Text.message(BO))),
        ("addition", Delta::Record(added)),
    ];
    let mut wrong = Vec::new();
    for (case, delta) in cases {
        wrong.extend(check(case, |blocked| {
            // Nobody else has written in the room.
            let content = vec![Delta::Deleted { conversation: CHAT, number: 1 }, delta.clone()];
            let window = receive(&person(BO), content, blocked);
            let model = &window.app.model;
            conversations::in_order(model)[0] == CHAT || conversations::has_unread(model, CHAT)
        }));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
