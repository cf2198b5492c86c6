//! Tables of what a block stops: every kind of sender and content against every way in which a server delivers it.
//!
//! What clients hide is in the table of `client-core`, in `app/tests/reach.rs`.

use chat_state::features::admin::invitations::code_digest;
use chat_state::features::{PinMessage, PostWebhook, SetBlocked, SetPush};
use chat_state::op::Prepare;
use chat_state::push::Subscription;
use chat_state::resolve::Chat;
use wire::names::Pattern;
use wire::search::Query;
use wire::v2::item::MENTION_ALL;
use wire::v2::request;
use wire::v2::room::Role;

use super::super::rooms::PRIVATE;
use super::*;
use crate::query::rooms::MemberFilter;
use crate::query::timeline::Span;
use crate::search::{DetailFilter, MessageSearch};

/// The cluster version of release 0.1.0.
pub(super) const VERSION_0_1: u16 = 1;

const WEBHOOK_CODE: &str = "code";

/// The kinds of account that can be blocked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sender {
    Person,
    Administrator,
    Bot,
    /// A webhook that the blocked person has added.
    Webhook,
}

pub(super) const SENDERS: [Sender; 4] = [Sender::Person, Sender::Administrator, Sender::Bot, Sender::Webhook];

/// A room that the offender owns, with a victim and a teacher who is an administrator. The victim has written in the
/// room, and has a direct conversation with the offender.
pub(super) struct School {
    _directory: TempDir,
    pub(super) machine: Machine,
    pub(super) reader: StateReader,
    sender: Sender,
    pub(super) teacher: u64,
    pub(super) victim: u64,
    pub(super) offender: u64,
    pub(super) room: u64,
    direct: u64,
    /// Number of the victim's message in the room.
    question: u64,
}

impl School {
    pub(super) fn new(sender: Sender) -> School {
        School::at_version(sender, wire::replication::command::CLUSTER_VERSION)
    }

    pub(super) fn at_version(sender: Sender, cluster_version: u16) -> School {
        let (directory, mut machine, reader) = Machine::on_disk();
        machine.cluster_version = cluster_version;
        let [teacher, victim, offender] = ["teacher", "victim", "offender"].map(|name| machine.signup(name));
        if sender == Sender::Bot {
            // A bot differs from a person only by this flag and by its way of logging in.
            tamper(&directory.path().join("state.db"), "UPDATE users SET bot = 1 WHERE name = 'offender'");
            machine.db = StateDb::open(&directory.path().join("state.db")).unwrap();
        }
        let room = machine.create_room(offender, PRIVATE, &[victim, teacher]);
        let Outcome::Sent { conversation: direct, .. } = machine.write(offender, ops::send_to("victim", "hi")) else {
            panic!("the direct message was refused");
        };

        let mut school = School {
            _directory: directory,
            machine,
            reader,
            sender,
            teacher,
            victim,
            offender,
            room,
            direct,
            question: 0,
        };
        school.accept(victim, ops::post(room, "question", 0, &[]));
        school.question = school.last_number();
        school.promote(teacher);
        match sender {
            Sender::Person | Sender::Bot => {}
            Sender::Administrator => school.promote(offender),
            Sender::Webhook => {
                let digest = &data_encoding::HEXLOWER.encode(&code_digest(WEBHOOK_CODE));
                let webhook = request::Webhook { conversation: room, nickname: "Alerts", digest, seq: 0 };
                school.accept(offender, webhook.prepare().unwrap());
            }
        }
        school
    }

    fn promote(&mut self, user: u64) {
        assert_eq!(self.machine.apply(as_operator(op(Administer::SetAdmin { user, admin: true }))), Outcome::Done);
    }

    #[track_caller]
    pub(super) fn accept(&mut self, user: u64, write: EncodedOp) {
        let outcome = self.machine.write(user, write);
        assert!(!matches!(outcome, Outcome::Refused(_)), "{outcome:?}");
    }

    pub(super) fn last_number(&self) -> u64 {
        self.reader.summary(self.victim, self.room).unwrap().unwrap().last_number
    }

    fn block(&mut self, by: u64, user: u64) {
        self.accept(by, op(SetBlocked { user, blocked: true }));
    }

    /// Lets the sender put `content` with the text "insult" into the room. Returns the number of the message, or `None`
    /// if this kind of sender has no way of making such content.
    pub(super) fn post(&mut self, content: Content) -> Option<u64> {
        let School { room, victim, offender, .. } = *self;
        if self.sender == Sender::Webhook {
            if !matches!(content, Content::Text | Content::MentionOfAll) {
                return None;
            }
            let mentions_all = content == Content::MentionOfAll;
            let post = PostWebhook { digest: code_digest(WEBHOOK_CODE), key: None, text: "insult", mentions_all };
            self.machine.apply(anonymous(op(post)));
            return Some(self.last_number());
        }

        let write = match content {
            Content::Text => ops::post(room, "insult", 0, &[]),
            Content::Mention => ops::post(room, "insult", 0, &[victim]),
            Content::MentionOfAll => ops::post(room, "insult", 0, &[MENTION_ALL]),
            Content::Reply => ops::post(room, "insult", self.question, &[]),
            Content::MentionByEdit => {
                self.accept(offender, ops::post(room, "harmless", 0, &[]));
                ops::edit(room, self.last_number(), "insult", &[victim])
            }
            Content::Forward => {
                let Outcome::Sent { conversation, number, .. } =
                    self.machine.write(offender, ops::send_to("offender", "insult"))
                else {
                    panic!("the note was refused");
                };
                let forward =
                    request::Forward { conversation: room, source: conversation, number, ..Default::default() };
                forward.prepare().unwrap()
            }
        };
        self.accept(offender, write);
        Some(self.last_number())
    }

    fn delivers(&self, number: u64, delivery: Delivery) -> bool {
        let School { room, victim, ref reader, .. } = *self;
        match delivery {
            Delivery::History => {
                let page = reader.history(victim, room, Span::After(number - 1), 1, u32::MAX).unwrap().unwrap();
                page.messages.iter().any(|message| message.text == "insult")
            }
            Delivery::Search => self.finds(DetailFilter::default()),
            Delivery::MentionList => self.finds(DetailFilter { mentioned: true, ..DetailFilter::default() }),
            Delivery::MentionCount => reader.summary(victim, room).unwrap().unwrap().mentions.contains(&number),
            Delivery::Push => {
                let (activities, _) = reader.activity(0, reader.last_change().unwrap(), 0).unwrap();
                let activity = &activities[&room];
                let mentions = [victim, MENTION_ALL].into_iter().filter_map(|user| activity.mentions.get(&user));
                let mentions = Vec::from_iter(mentions.flatten().copied());
                let found = reader.announcement((device_of(victim), room), activity.numbers.as_ref(), &mentions, 0);
                found.unwrap().is_some_and(|announcement| announcement.message.number == number)
            }
        }
    }

    fn finds(&self, details: DetailFilter) -> bool {
        let search = MessageSearch {
            query: Query::parse("insult"),
            conversation: Some(self.room),
            sender: None,
            times_ms: 0..u64::MAX,
            before: u64::MAX,
            count: 1,
            details,
            unjoined: false,
        };
        !self.reader.search_messages(self.victim, &search).unwrap().messages.is_empty()
    }
}

/// The kinds of message in a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    Text,
    Mention,
    MentionOfAll,
    Reply,
    MentionByEdit,
    Forward,
}

pub(super) const CONTENTS: [Content; 6] =
    [Content::Text, Content::Mention, Content::MentionOfAll, Content::Reply, Content::MentionByEdit, Content::Forward];

#[derive(Debug, Clone, Copy)]
enum Delivery {
    History,
    Search,
    MentionList,
    MentionCount,
    Push,
}

const DELIVERIES: [Delivery; 5] =
    [Delivery::History, Delivery::Search, Delivery::MentionList, Delivery::MentionCount, Delivery::Push];

fn is_delivered(content: Content, delivery: Delivery, is_blocked: bool) -> bool {
    let is_mention = !matches!(content, Content::Text | Content::Forward);
    match delivery {
        // Clients collapse these, so that the user can still choose to read and report them.
        Delivery::History | Delivery::Search => true,
        Delivery::MentionList | Delivery::MentionCount => is_mention && !is_blocked,
        Delivery::Push => !is_blocked,
    }
}

#[test]
fn message_in_a_room_never_asks_for_the_attention_of_one_who_blocks_its_sender() {
    let mut wrong = Vec::new();
    for sender in SENDERS {
        for content in CONTENTS {
            let mut school = School::new(sender);
            let subscription = Subscription { endpoint: "topic".into(), ..Subscription::default() };
            school.accept(school.victim, op(SetPush::Own(device_of(school.victim), Some(subscription))));
            school.block(school.victim, school.offender);
            let Some(number) = school.post(content) else { continue };

            for is_blocked in [true, false] {
                school.accept(school.victim, op(SetBlocked { user: school.offender, blocked: is_blocked }));
                for delivery in DELIVERIES {
                    if school.delivers(number, delivery) != is_delivered(content, delivery, is_blocked) {
                        wrong.push(format!("{sender:?}, {content:?}, {delivery:?}, blocked: {is_blocked}"));
                    }
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// What a block does to a write of the offender that is aimed at the victim.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Refused {
    /// Otherwise a member could escape moderation by blocking the moderators.
    Never,
    IfVictimBlocks,
    IfEitherBlocks,
}

type AimedWrite = fn(&mut School) -> EncodedOp;

const AIMED_WRITES: [(&str, AimedWrite, Refused); 17] = [
    ("message by name", |_| ops::send_to("victim", "x"), Refused::IfEitherBlocks),
    ("message by account", |school| ops::send_to_account(school.victim, "x"), Refused::IfEitherBlocks),
    ("message by conversation", |school| ops::send(Chat::Id(school.direct), "x"), Refused::IfEitherBlocks),
    ("legacy message", |_| ops::send(Chat::Legacy("offender_victim"), "x"), Refused::IfEitherBlocks),
    ("direct forward", forward_to_victim, Refused::IfEitherBlocks),
    ("direct edit", |school| ops::edit(school.direct, 1, "x", &[]), Refused::IfEitherBlocks),
    ("direct reaction", |school| ops::react(school.direct, 1, "👎", true), Refused::IfEitherBlocks),
    ("direct pin", |school| pin(school.direct, 1), Refused::IfEitherBlocks),
    ("reaction", |school| ops::react(school.room, school.question, "👎", true), Refused::IfVictimBlocks),
    ("pin", |school| pin(school.room, school.question), Refused::IfVictimBlocks),
    ("new room", |school| ops::create(PRIVATE, &[school.victim]), Refused::IfVictimBlocks),
    ("addition to a room", add_to_other_room, Refused::IfVictimBlocks),
    ("promotion to moderator", |school| set_role(school, Role::Moderator), Refused::IfVictimBlocks),
    ("promotion to owner", |school| set_role(school, Role::Owner), Refused::IfVictimBlocks),
    ("removal", |school| set_role(school, Role::Out), Refused::Never),
    ("ban", |school| set_role(school, Role::Banned), Refused::Never),
    ("deletion", |school| ops::delete(Chat::Id(school.room), vec![school.question]), Refused::Never),
];

fn forward_to_victim(school: &mut School) -> EncodedOp {
    let School { victim: user, room: source, question: number, .. } = *school;
    request::Forward { user, source, number, ..Default::default() }.prepare().unwrap()
}

fn pin(conversation: u64, number: u64) -> EncodedOp {
    op(PinMessage { conversation, number, pinned: true })
}

fn add_to_other_room(school: &mut School) -> EncodedOp {
    let other_room = school.machine.create_room(school.offender, PRIVATE, &[]);
    ops::set_role(other_room, &[school.victim], Role::Member)
}

fn set_role(school: &School, role: Role) -> EncodedOp {
    ops::set_role(school.room, &[school.victim], role)
}

#[test]
fn write_that_is_aimed_at_a_user_respects_their_block() {
    let mut wrong = Vec::new();
    // A webhook can make none of these writes.
    for sender in [Sender::Person, Sender::Administrator, Sender::Bot] {
        for (name, make_write, refused) in AIMED_WRITES {
            for victim_blocks in [true, false] {
                let mut school = School::new(sender);
                let School { victim, offender, .. } = school;
                if victim_blocks {
                    school.block(victim, offender);
                } else {
                    school.block(offender, victim);
                }
                let expected = match (refused, victim_blocks) {
                    (Refused::Never, _) | (Refused::IfVictimBlocks, false) => None,
                    (_, true) => Some(no(AdminRefusal::BlockedBy("victim".into()))),
                    (Refused::IfEitherBlocks, false) => Some(no(AdminRefusal::Blocking("victim".into()))),
                };

                let write = make_write(&mut school);
                let outcome = school.machine.write(offender, write);
                let refusal = matches!(outcome, Outcome::Refused(_)).then_some(outcome);
                if refusal != expected {
                    wrong.push(format!("{sender:?}, {name}, victim blocks: {victim_blocks}: {refusal:?}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn list_of_readers_does_not_show_presence_across_a_block() {
    for victim_blocks in [true, false] {
        let mut school = School::new(Sender::Person);
        let School { teacher, victim, offender, room, .. } = school;
        let number = school.post(Content::Text).unwrap();
        school.accept(teacher, ops::mark(room, number, number));
        school.accept(victim, ops::mark(room, number, number));
        if victim_blocks {
            school.block(victim, offender);
        } else {
            school.block(offender, victim);
        }

        let pattern = Pattern::parse("*");
        let filter = MemberFilter { pattern, role: None, read: Some(number), reaction: None, after: 0, count: 10 };
        let page = school.reader.room_members(offender, room, &filter).unwrap().unwrap();
        let readers = Vec::from_iter(page.members.iter().map(|(person, _)| person.user));
        assert_eq!((readers, page.total), (vec![teacher], 1));
    }
}

#[test]
fn entry_of_release_0_1_promotes_in_spite_of_a_block() {
    let mut school = School::at_version(Sender::Person, VERSION_0_1);
    school.block(school.victim, school.offender);
    school.accept(school.offender, set_role(&school, Role::Owner));
}
