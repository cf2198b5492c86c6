//! Expiry of messages.

use chat_state::features::DeleteMessages;
use chat_state::features::retention::EXPIRED_ROWS_MAX;
use chat_state::resolve::Chat;
use chat_state::state::Lookup;
use wire::replication::command::{Command, RoomRefusal};
use wire::v2::room::Role;

use super::super::rooms::PUBLIC;
use super::*;
use crate::query::sync::{RoomSync, SyncFrom};

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

impl Fixture {
    fn days_later(&mut self, days: u64) {
        let then_ms = self.time_ms() + days * DAY_MS;
        self.later_than(then_ms);
    }

    /// Applies `Expire` until it is refused, and returns how many commands had an effect.
    fn expire(&mut self, conversation: u64) -> usize {
        let command = Command::Expire { conversation, now_ms: u64::MAX };
        std::iter::repeat_with(|| self.apply(command.clone())).take_while(|outcome| *outcome == Outcome::Done).count()
    }

    /// `cleared` in the summary that a sync after `cursor` gives `user`, and the new cursor.
    fn synced_floor(&self, user: u64, cursor: u64) -> (Option<u64>, u64) {
        let reader = StateReader::open(&self.directory.path().join("state.db")).unwrap();
        let from = SyncFrom { rooms: RoomSync::Summaries, ..SyncFrom::cursor(cursor, 100) };
        let chunk = reader.sync(user, &from, 500, false).unwrap();
        (chunk.conversations.first().map(|summary| summary.cleared), chunk.next.cursor)
    }
}

#[test]
fn expiry_removes_messages_and_tombstones_and_clears_both_views() {
    let (mut f, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    f.apply_all(&vec![as_device(ann, ops::send_to("bob", "old")); EXPIRED_ROWS_MAX as usize + 2]);
    let last = u64::from(EXPIRED_ROWS_MAX) + 2;
    f.accept(ann, op(DeleteMessages { chat: Chat::Id(1), numbers: vec![last] }));
    f.days_later(10);
    f.accept(ann, ops::send_to("bob", "new"));
    let cursor = f.number("SELECT next_message - 1 FROM progress");
    for (days, commands) in [(0, 0), (11, 0), (9, 2)] {
        f.apply(as_operator(policy(Setting::MessageDays, days)));
        assert_eq!(f.expire(1), commands);
    }
    assert_eq!(f.number("SELECT sum(number) FROM messages"), last + 1);
    assert_eq!([ann, bob].map(|user| f.synced_floor(user, cursor).0), [Some(last); 2]);
    assert_eq!(f.number("SELECT max(read_mark) FROM members"), 0, "nobody has read them");
}

#[test]
fn messages_from_the_future_expire_with_the_first_message_after_them() {
    let (mut f, [ann, _]) = Fixture::with_users(["ann", "bob"]);
    f.apply(as_operator(policy(Setting::MessageDays, 30)));
    let true_ms = f.time_ms();
    f.days_later(400);
    f.apply_all(&vec![as_device(ann, ops::send_to("bob", "future")); EXPIRED_ROWS_MAX as usize + 1]);
    f.set_back_to(true_ms);
    f.days_later(40);
    assert_eq!(f.expire(1), 0, "their age is unknown");

    f.accept(ann, ops::send_to("bob", "old"));
    f.days_later(40);
    f.accept(ann, ops::send_to("bob", "new"));
    assert_eq!(f.expire(1), 2);
    assert_eq!(f.number("SELECT count(*) FROM messages"), 1);
}

#[test]
fn policy_overrides_the_flags_and_a_room_can_only_shorten_it() {
    let (mut f, [ann, bob, cat]) = Fixture::administered(["ann", "bob", "cat"]);
    let room = f.create_room(bob, PUBLIC, &[cat]);
    let of_room = |value| op(SetPolicy { setting: Setting::MessageDays, value, room });
    f.refuse(cat, of_room(1), RoomRefusal::NeedsOwner);
    f.accept(bob, of_room(50));
    let first = f.post(bob, room, "first");
    f.days_later(20);
    let second = f.post(bob, room, "second");
    f.days_later(20);
    for user in [ann, bob] {
        f.apply(with_password(user, op(chat_state::features::Reauthenticate { device: device_of(user) })));
    }
    f.accept(ann, policy(Setting::MessageDays, 0));
    assert_eq!(f.expire(room), 0);

    f.accept(ann, policy(Setting::MessageDays, 30));
    let (_, cursor) = f.synced_floor(cat, 0);
    assert_eq!((f.expire(room), f.synced_floor(cat, cursor).0), (1, Some(first)));
    f.accept(bob, of_room(10));
    assert_eq!(f.expire(room), 1);
    f.accept(ann, ops::set_role(room, &[], Role::Member));
    assert_eq!([ann, cat].map(|user| f.synced_floor(user, 0).0), [Some(second); 2]);
}

#[test]
fn state_stops_growing_under_steady_writes() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    let room = f.create_room(ann, PUBLIC, &[bob]);
    f.accept(ann, policy(Setting::MessageDays, 3));
    let text = "a message of ordinary length, about sixty bytes in all, or so";
    let day = [as_device(ann, ops::send(Chat::Id(room), text)), as_device(ann, ops::send_to("bob", text))];
    let pages = (0..20).map(|_| {
        f.apply_all(&day.iter().cycle().take(1000).cloned().collect::<Vec<_>>());
        f.days_later(1);
        f.expire(room);
        f.expire(room + 1);
        f.number("PRAGMA page_count")
    });
    let pages: Vec<u64> = pages.collect();
    // A day takes about 120 pages. The numbers in the rows get longer, which costs a few.
    assert!(pages[1] > pages[0] + 80 && pages[19] <= pages[5] + 20, "{pages:?}");
}

#[test]
fn seed_changes_no_setting_and_deletes_no_existing_message() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("state.db");
    let mut m = Machine::on(StateDb::open(&path).unwrap());
    m.signup("ann");
    let settings = [Setting::DeviceDays, Setting::MessageDays];
    for days in [30, 7] {
        assert_eq!(m.apply(Command::SeedPolicy(settings.map(|setting| (setting, days)).into())), Outcome::Done);
    }
    let reader = StateReader::open(&path).unwrap();
    assert_eq!(settings.map(|setting| reader.policy(setting).unwrap()), [Some(30), Some(0)]);
}
