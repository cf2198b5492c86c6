//! Tests of replies, mentions, edits and reactions.

use std::assert_matches;

use chat_state::message::Details;
use chat_state::op::Prepare as _;
use chat_state::resolve::Chat;
use wire::limits::{REACTIONS_MAX, REACTIONS_PER_USER_MAX, SMALL_ROOM_MEMBERS_MAX};
use wire::replication::command::MessageRefusal::{self, *};
use wire::replication::op::{Auth, CLUSTER_VERSION, VERSION_0_2};
use wire::v2::item::MENTION_ALL;
use wire::v2::request;
use wire::v2::room::Role;

use super::rooms::{Fixture, PRIVATE};
use super::*;

/// Unicode's list of all emoji, as Debian's `unicode-data` installs it.
const EMOJI_TEST: &str = "/usr/share/unicode/emoji/emoji-test.txt";

/// A room or a direct conversation in which ann has written `text` to bob.
struct Talk {
    state: Fixture,
    reader: StateReader,
    id: u64,
    number: u64,
    users: [u64; 3],
}

impl Talk {
    fn new(is_room: bool, text: &str) -> Talk {
        let (mut state, users @ [ann, bob, cat]) = Fixture::with_users(["ann", "bob", "cat"]);
        let outcome = match is_room {
            true => {
                let room = state.create_room(ann, PRIVATE, &[bob, cat]);
                state.write(ann, ops::send(Chat::Id(room), text))
            }
            false => state.write(ann, ops::send_to("bob", text)),
        };
        let (Outcome::Sent { conversation: id, number, .. } | Outcome::Posted { conversation: id, number, .. }) =
            outcome
        else {
            panic!("{outcome:?}")
        };
        Talk { reader: StateReader::open(&state.directory.path().join("state.db")).unwrap(), state, id, number, users }
    }

    fn both(text: &str) -> [Talk; 2] {
        [false, true].map(|is_room| Talk::new(is_room, text))
    }

    fn details(&self, user: u64, number: u64) -> Details {
        self.reader.message(user, self.id, number).unwrap().details
    }

    fn mentions(&self, user: u64) -> Vec<u64> {
        self.reader.summary(user, self.id).unwrap().unwrap().mentions
    }

    #[track_caller]
    fn refuse(&mut self, user: u64, op: chat_state::op::EncodedOp, why: MessageRefusal) {
        assert_eq!(self.state.write(user, op), refused(why.into()));
    }
}

#[test]
fn deleted_message_leaves_nothing_in_its_replies_or_revisions() {
    for mut talk in Talk::both("code") {
        let (id, number, [ann, bob, _]) = (talk.id, talk.number, talk.users);
        talk.state.accept(ann, ops::edit(id, number, "code 4711", &[bob]));
        talk.state.accept(bob, ops::post(id, "thanks", number, &[]));
        talk.state.accept(bob, ops::react(id, number, "👍", true));
        talk.state.accept(ann, ops::delete(Chat::Id(id), vec![number]));

        let revisions = talk.reader.revisions(bob, id, 0, 10).unwrap().unwrap();
        assert_eq!((revisions.deleted.len(), revisions.messages.len()), (1, 0));
        assert_eq!((talk.details(bob, number + 1).references.reply_to, talk.mentions(bob)), (number, vec![]));
        let left = "SELECT (SELECT count(*) FROM messages WHERE text LIKE '%4711%') + (SELECT count(*) FROM reactions)";
        assert_eq!(talk.state.number(left), 0);
        talk.refuse(ann, ops::edit(id, number, "again", &[]), NoSuchMessage);
        talk.refuse(bob, ops::react(id, number, "👍", true), NoSuchMessage);
        // It may have waited in an outbox.
        talk.state.accept(bob, ops::post(id, "late", number, &[]));
    }
}

#[test]
fn mention_count_follows_edits_and_reading() {
    let mut talk = Talk::new(true, "lunch?");
    let (id, number, [ann, bob, cat]) = (talk.id, talk.number, talk.users);
    talk.state.accept(ann, ops::edit(id, number, "@bob lnuch?", &[bob]));
    assert_eq!(talk.mentions(bob), [number]);
    talk.state.accept(bob, ops::mark(id, number, number));
    for (text, mentions, cats) in [("@bob lunch?", &[bob][..], 0), ("@bob @cat", &[bob, cat], 1), ("@bob", &[bob], 0)] {
        talk.state.accept(ann, ops::edit(id, number, text, mentions));
        assert_eq!((talk.mentions(bob).len(), talk.mentions(cat).len()), (0, cats), "{text}");
    }
    talk.state.accept(ann, ops::post(id, "@all", 0, &[MENTION_ALL]));
    assert_eq!([ann, bob, cat].map(|user| talk.mentions(user).len()), [0, 1, 1]);
}

#[test]
fn only_moderators_mention_everybody_in_a_large_room() {
    let mut talk = Talk::new(true, "hello");
    let (id, [ann, bob, _]) = (talk.id, talk.users);
    talk.state.accept(bob, ops::post(id, "@all", 0, &[MENTION_ALL]));
    let others = talk.state.add_accounts(SMALL_ROOM_MEMBERS_MAX);
    talk.state.add_members(ann, id, others);
    talk.refuse(bob, ops::post(id, "@all", 0, &[MENTION_ALL]), MentionsAll);
    let plain = talk.state.post(bob, id, "psst");
    talk.refuse(bob, ops::edit(id, plain, "@all", &[MENTION_ALL]), MentionsAll);
    talk.state.accept(ann, ops::post(id, "@all", 0, &[MENTION_ALL]));
}

#[test]
fn hidden_and_foreign_messages_cannot_be_revised() {
    for mut talk in Talk::both("hello") {
        let (id, number, [ann, bob, _]) = (talk.id, talk.number, talk.users);
        talk.refuse(bob, ops::edit(id, number, "mine", &[]), NotSender);
        talk.refuse(bob, ops::react(id, number + 1, "👍", true), NoSuchMessage);
        talk.refuse(bob, ops::post(id, "re", number + 1, &[]), NoSuchMessage);
        talk.state.accept(bob, ops::clear(id, number));
        talk.refuse(bob, ops::react(id, number, "👍", true), NoSuchMessage);
        talk.refuse(bob, ops::post(id, "re", number, &[]), NoSuchMessage);
        talk.state.accept(ann, ops::edit(id, number, "secret", &[bob]));
        assert_eq!(
            (talk.reader.revisions(bob, id, 0, 10).unwrap().unwrap().messages, talk.mentions(bob)),
            (vec![], vec![])
        );
    }
    let mut talk = Talk::new(true, "hello");
    let (id, number, [ann, bob, _]) = (talk.id, talk.number, talk.users);
    talk.refuse(ann, ops::react(id, 1, "👍", true), NoSuchMessage);
    talk.state.accept(ann, ops::set_role(id, &[bob], Role::Out));
    assert_matches!(talk.state.write(bob, ops::react(id, number, "👍", true)), Outcome::Refused(Refusal::Room(_)));
    assert_eq!(talk.reader.revisions(bob, id, 0, 10).unwrap(), None);
}

#[test]
fn send_that_is_retried_after_an_edit_is_stored_once() {
    let (mut machine, [ann, _]) = Machine::with_users(["ann", "bob"]);
    let first = machine.write(ann, ops::send_to("bob", "lnuch"));
    let Outcome::Sent { conversation, number, .. } = first else { panic!("{first:?}") };
    assert_eq!(machine.write(ann, ops::edit(conversation, number, "lunch", &[])), Outcome::Done);
    let retry = ops::send_to("bob", "lnuch");
    assert_eq!(machine.apply(retry.command(Auth::Sequenced { device: device_of(ann), seq: 1 })), first);
}

#[test]
fn variation_selector_makes_no_other_reaction() {
    for mut talk in Talk::both("hello") {
        let (id, number, [ann, bob, _]) = (talk.id, talk.number, talk.users);
        for (user, emoji) in [(ann, "\u{1f44d}"), (bob, "\u{1f44d}\u{fe0f}"), (bob, "\u{1f44d}"), (ann, "\u{2764}")] {
            talk.state.accept(user, ops::react(id, number, emoji, true));
        }
        let shown = |talk: &Talk| {
            Vec::from_iter(talk.details(bob, number).reactions.into_iter().map(|it| (it.emoji, it.count, it.own)))
        };
        assert_eq!(shown(&talk), [("\u{1f44d}".into(), 2, true), ("\u{2764}\u{fe0f}".into(), 1, false)]);
        talk.state.accept(ann, ops::react(id, number, "\u{2764}\u{fe0f}", false));
        talk.state.accept(bob, ops::react(id, number, "\u{1f44d}", false));
        assert_eq!(shown(&talk), [("\u{1f44d}".into(), 1, false)]);
    }
}

#[test]
fn reactions_are_bounded_for_each_user_and_each_message() {
    let (mut state, [ann, fans @ ..]) = Fixture::with_users(["ann", "bob", "cat", "dan", "eve"]);
    let id = state.create_room(ann, PRIVATE, &fans);
    let number = state.post(ann, id, "vote");
    for (emoji, index) in ('😀'..).zip(0..REACTIONS_MAX) {
        state.accept(fans[index / REACTIONS_PER_USER_MAX], ops::react(id, number, &emoji.to_string(), true));
    }
    assert_eq!(state.write(ann, ops::react(id, number, "👍", true)), refused(TooManyReactions.into()));
    assert_eq!(state.write(fans[1], ops::react(id, number, "😀", true)), refused(TooManyOwnReactions.into()));
    state.accept(ann, ops::react(id, number, "😀", true));
}

#[test]
#[ignore = "third-party"]
fn every_fully_qualified_emoji_is_accepted_and_nothing_else() {
    let prepare = |emoji| request::React { emoji, ..Default::default() }.prepare();
    for text in ["", "a", "👍👍", "👍 ", "\u{fe0f}", "\u{200d}"] {
        assert!(prepare(text).is_err(), "{text:?}");
    }
    let list = std::fs::read_to_string(EMOJI_TEST).expect(EMOJI_TEST);
    let mut talk = Talk::new(false, "hello");
    let all = list
        .lines()
        .filter_map(|line| line.split_once("; fully-qualified")?.1.split(' ').filter(|it| !it.is_empty()).nth(1));
    let all: Vec<&str> = all.collect();
    assert!(all.len() > 3000 && all.iter().all(|emoji| prepare(emoji).is_ok()));
    let longest = all.iter().max_by_key(|emoji| emoji.len()).unwrap();
    talk.state.accept(talk.users[1], ops::react(talk.id, talk.number, longest, true));
    assert_eq!(talk.details(talk.users[1], talk.number).reactions[0].emoji, *longest);
}

#[test]
fn reply_is_counted_and_mentions_the_author_until_it_is_deleted() {
    for mut talk in Talk::both("question") {
        let (id, number, [ann, bob, _]) = (talk.id, talk.number, talk.users);
        talk.state.accept(bob, ops::post(id, "anser", number, &[]));
        talk.state.accept(bob, ops::edit(id, number + 1, "answer", &[]));
        assert_eq!((talk.details(ann, number).replies, talk.mentions(ann)), (1, vec![number + 1]));
        talk.state.accept(bob, ops::delete(Chat::Id(id), vec![number + 1]));
        assert_eq!((talk.details(ann, number).replies, talk.mentions(ann)), (0, vec![]));
    }
}

#[test]
fn thread_counts_and_keeps_everything_below_its_first_message() {
    for mut talk in Talk::both("question") {
        let (id, first, [ann, bob, _]) = (talk.id, talk.number, talk.users);
        for (user, reply_to) in [(bob, first), (ann, first + 1), (bob, first + 2)] {
            talk.state.accept(user, ops::post(id, "reply", reply_to, &[]));
        }
        assert_eq!(talk.details(ann, first).replies, 3);

        talk.state.accept(bob, ops::delete(Chat::Id(id), vec![first + 1]));
        assert_eq!(talk.details(ann, first).replies, 2);
        talk.state.accept(bob, ops::delete(Chat::Id(id), vec![first + 3]));
        assert_eq!(talk.details(ann, first).replies, 1);

        talk.state.accept(ann, ops::delete(Chat::Id(id), vec![first]));
        talk.state.accept(bob, ops::post(id, "late", first + 2, &[]));
        assert_eq!([2, 4].map(|later| talk.details(ann, first + later).first_of_thread()), [Some(first); 2]);
    }
}

#[test]
fn reply_to_a_reply_that_was_just_deleted_stays_in_the_thread() {
    for mut talk in Talk::both("question") {
        let (id, first, [ann, bob, _]) = (talk.id, talk.number, talk.users);
        talk.state.accept(ann, ops::post(id, "answer", first, &[]));
        talk.state.accept(ann, ops::delete(Chat::Id(id), vec![first + 1]));
        talk.state.accept(bob, ops::post(id, "late", first + 1, &[]));
        assert_eq!(
            (talk.details(ann, first + 2).first_of_thread(), talk.details(ann, first).replies),
            (Some(first), 1)
        );
    }
}

#[test]
fn upgrade_adds_older_replies_to_their_threads() {
    let (mut f, [ann, bob]) = Fixture::at_version(VERSION_0_2, ["ann", "bob"]);
    let room = f.create_room(ann, PRIVATE, &[bob]);
    let first = f.post(ann, room, "question");
    for reply_to in first..first + 3 {
        f.accept(bob, ops::post(room, "reply", reply_to, &[]));
    }
    f.cluster_version = CLUSTER_VERSION;
    f.post(ann, room, "upgraded");
    assert_eq!(f.number(&format!("SELECT replies FROM details WHERE number = {first}")), 3);
    assert_eq!(f.number(&format!("SELECT count(*) FROM details WHERE thread = {first}")), 2);
}

#[test]
fn forwarded_message_cannot_be_rewritten() {
    for mut talk in Talk::both("as it was said") {
        let (id, number, bob) = (talk.id, talk.number, talk.users[1]);
        let forward = request::Forward { conversation: id, user: 0, source: id, number, seq: 0 };
        talk.state.accept(bob, forward.prepare().unwrap());
        talk.refuse(bob, ops::edit(id, number + 1, "never said", &[]), Forwarded);
    }
}

#[test]
fn mentions_of_a_text_are_found_among_the_members() {
    for mut talk in Talk::both("hello") {
        let [ann, bob, cat] = talk.users;
        let is_room = talk.reader.is_in_room(ann, talk.id).unwrap();
        let dan = talk.state.signup("dan");
        talk.state.accept(bob, ops::nickname("Robert Frost"));
        let found = talk.reader.find_mentions(ann, talk.id, "@Robert Frost @cat @dan @here").unwrap().unwrap();
        if is_room {
            assert_eq!(found.users, [cat, 0, bob]);
            assert_eq!(found.unreached, ["@dan"]);
            talk.state.accept(cat, ops::nickname("robert frost"));
            assert!(talk.reader.find_mentions(ann, talk.id, "@Robert Frost").unwrap().unwrap().users.is_empty());
        } else {
            assert_eq!(found.users, [bob]);
            assert_eq!(found.unreached, ["@cat", "@dan", "@here"]);
        }
        assert!(talk.reader.find_mentions(dan, talk.id, "@ann").unwrap().is_none());
    }
}

#[test]
fn room_is_told_who_has_unpinned_a_message() {
    let mut talk = Talk::new(true, "rules");
    let [ann, bob, _] = talk.users;
    for pinned in [false, true, false, false] {
        let request = request::PinMessage { conversation: talk.id, number: talk.number, pinned, seq: 0 };
        talk.state.accept(bob, request.prepare().unwrap());
    }
    let last_number = talk.reader.summary(ann, talk.id).unwrap().unwrap().last_number;
    assert_eq!(last_number, talk.number + 1);
    let notice = talk.reader.message(ann, talk.id, last_number).unwrap().notice;
    assert_eq!(
        notice,
        Some(chat_state::room::Notice { act: wire::v2::room::Act::Unpinned, by: bob, user: 0, count: 0 })
    );
}

#[test]
fn hidden_message_is_neither_pinned_nor_forwarded() {
    for mut talk in Talk::both("secret") {
        let (source, number, [_, bob, _]) = (talk.id, talk.number, talk.users);
        let forward = || request::Forward { user: bob, source, number, ..Default::default() }.prepare().unwrap();
        talk.state.accept(bob, forward());
        talk.state.accept(bob, ops::clear(source, number));
        talk.refuse(bob, forward(), NoSuchMessage);
        talk.refuse(
            bob,
            request::PinMessage { conversation: source, number, pinned: true, seq: 0 }.prepare().unwrap(),
            NoSuchMessage,
        );
    }
}
