//! Checks that no frame reveals anything of a room that its receiver may not see.
//!
//! A node may lag, so the current state is no measure. A frame must have been permitted in some state, at or after the
//! change number that the frame itself gives.

use std::ops::Range;

use anyhow::{Context, Result, ensure};
use client_core::model;
use wire::v2::alarm::Alarm;
use wire::v2::item::{Conversation, Deleted, Message, Record};
use wire::v2::reply::Changes;
use wire::v2::{Event, Reply};

use super::messages::Position;
use super::revisions::Version;
use super::rooms::{RoomHistory, Rooms};
use super::rows::ALARM_TABLES;

/// The receiver of frames.
#[derive(Clone, Copy)]
pub(crate) struct Viewer<'a> {
    pub(crate) rooms: &'a Rooms,
    pub(crate) user: u64,
    /// Whether the session has sent `hello.rooms`. If not, it must name no room in its requests.
    pub(crate) has_rooms: bool,
}

impl<'a> Viewer<'a> {
    pub(crate) fn reply(self, reply: &Reply<'_>) -> Result<()> {
        match reply {
            Reply::Changes(changes) => self.changes(changes),
            Reply::Conversations(list) => list.conversations.iter().try_for_each(|summary| self.summary(summary, 0)),
            Reply::Messages(page) => page.messages.iter().try_for_each(|message| self.message(message, page.cursor)),
            Reply::Revisions(page) => {
                page.messages.iter().try_for_each(|message| self.message(message, page.cursor))?;
                page.deleted.iter().try_for_each(|deleted| self.erasure((deleted.conversation, deleted.number)))
            }
            Reply::Found(found) => {
                // A reply has no change number, but it is no older than any of its hits.
                let read_at = found.messages.iter().map(|hit| hit.id.max(hit.changed)).max().unwrap_or(0);
                found.messages.iter().try_for_each(|hit| self.message(hit, read_at))
            }
            _ => Ok(()),
        }
    }

    pub(crate) fn event(self, event: &Event<'_>) -> Result<()> {
        match event {
            Event::Update(changes) => self.changes(changes),
            Event::Message(message) => self.message(message, 0),
            Event::Deleted(deleted) => self.deleted(deleted),
            Event::Edited(edit) => self.content((edit.conversation, edit.number), edit.id, |version| {
                version.since == edit.id
                    && version.begins_with(edit.text)
                    && version.references.mentions == edit.mentions
            }),
            Event::Reacted(it) => self.content((it.conversation, it.number), it.id, |version| version.since == it.id),
            Event::Annotated(it) => self.content((it.conversation, it.number), it.id, |version| version.since == it.id),
            Event::Room(changed) => {
                let Some(room) = self.room(changed.conversation)? else { return Ok(()) };
                // The room ends with the change that deletes it.
                let was_member = room.could_see(self.user, u64::MAX, changed.id - 1, u64::MAX);
                ensure!(was_member, "only members see a room: {} has {changed:?}", self.user);
                self.alarm(room, changed.room.alarm, changed.id - 1)
            }
            Event::Mark(moved) => self.receipt(moved.mark.conversation, moved.mark.user),
            _ => Ok(()),
        }
    }

    /// Checks a text, or its beginning, that was read at the change number `read_at` or later.
    pub(crate) fn text(self, position: Position, text: &str, read_at: u64) -> Result<()> {
        self.content(position, read_at, |version| version.begins_with(text))
    }

    /// Checks that at some time from `read_at` on the user could see a version of a message that `matches`.
    fn content(self, (id, number): Position, read_at: u64, matches: impl Fn(&Version) -> bool) -> Result<()> {
        let Some(room) = self.room(id)? else { return Ok(()) };
        let mut versions = self.rooms.versions.of((id, number)).filter(|(version, _)| matches(version)).peekable();
        ensure!(versions.peek().is_some(), "messages arrive as they were written: {number} of {id} never was so");
        let deleted = room.message(number).and_then(|posted| posted.deleted).unwrap_or(u64::MAX);
        let could_see =
            |Range { start, end }: Range<u64>| room.could_see(self.user, number, read_at.max(start), deleted.min(end));
        ensure!(
            versions.any(|(_, during)| could_see(during)),
            "a room reveals only what a member may see: {} has message {number} of {id}, read at {read_at}",
            self.user
        );
        Ok(())
    }

    /// Checks the news that a message was deleted.
    fn deletion(self, (id, number): Position) -> Result<()> {
        let Some(room) = self.room(id)? else { return Ok(()) };
        let deleted = room.message(number).and_then(|posted| posted.deleted);
        let deleted = deleted.with_context(|| format!("numbers are dense: nobody has deleted {number} of {id}"))?;
        ensure!(
            room.could_see(self.user, number, deleted, u64::MAX),
            "a room reveals only what a member may see: {} has the deletion of {number} of {id}",
            self.user
        );
        Ok(())
    }

    /// Checks the news of a deletion that a former member may get too, if the message is from their time.
    pub(crate) fn erasure(self, position @ (id, number): Position) -> Result<()> {
        let Some(room) = self.room(id)? else { return Ok(()) };
        let is_deleted = room.message(number).is_some_and(|posted| posted.deleted.is_some());
        let sent = self.rooms.versions.of(position).next().map_or(0, |(first, _)| first.since);
        if is_deleted && room.has_ever_left(self.user) && room.could_see(self.user, number, sent, u64::MAX) {
            return Ok(());
        }
        self.deletion(position)
    }

    fn changes(self, changes: &Changes<'_>) -> Result<()> {
        changes.conversations.iter().try_for_each(|summary| self.summary(summary, changes.cursor))?;
        changes.messages.iter().try_for_each(|message| self.message(message, changes.cursor))?;
        changes.records.iter().try_for_each(|record| self.record(record))?;
        changes.marks.iter().try_for_each(|mark| self.receipt(mark.conversation, mark.user))?;
        changes.deleted.iter().try_for_each(|deleted| self.deleted(deleted))
    }

    fn summary(self, summary: &Conversation<'_>, read_at: u64) -> Result<()> {
        let Some(room) = self.room(summary.conversation)? else { return Ok(()) };
        let is_bare = summary.last_number == 0 && summary.room.is_none_or(|room| room.gone);
        let is_member = room.could_see(self.user, u64::MAX, read_at, u64::MAX);
        ensure!(is_bare || is_member, "only members see a room: {} has {summary:?}", self.user);
        self.alarm(room, summary.room.and_then(|item| item.alarm), read_at)?;
        summary.members.iter().try_for_each(|member| self.receipt(summary.conversation, member.person.user))?;
        summary.newest.iter().try_for_each(|it| self.text((summary.conversation, it.number), it.text, read_at))
    }

    /// Checks the alarm in the settings of a room, which were read at the change number `read_at` or later.
    fn alarm(self, room: &RoomHistory, alarm: Option<Alarm>, read_at: u64) -> Result<()> {
        let is_visible = alarm.is_none_or(|alarm| room.could_see(self.user, alarm.number, read_at, u64::MAX));
        ensure!(is_visible, "an alarm below the floor is hidden: {} has {alarm:?}, read at {read_at}", self.user);
        Ok(())
    }

    fn record(self, record: &Record<'_>) -> Result<()> {
        let Some(table) = ALARM_TABLES.into_iter().find(|table| *table == record.table) else { return Ok(()) };
        let room = self.rooms.all.get(&record.key);
        let is_own = room.is_some_and(|room| room.alarms.values(table, self.user).contains(&record.value));
        ensure!(is_own, "a record of an alarm reaches only its owner's devices: {} has {record:?}", self.user);
        Ok(())
    }

    fn message(self, message: &Message<'_>, read_at: u64) -> Result<()> {
        let (position, shown) = ((message.conversation, message.number), model::Message::from(message));
        let since = message.id.max(message.changed);
        let is_shown = |version: &Version| version.since == since && version.is_shown_by(&shown, self.user);
        self.content(position, read_at, is_shown).map_err(|error| anyhow::anyhow!("{error:#}, in {shown:?}"))
    }

    fn deleted(self, deleted: &Deleted) -> Result<()> {
        self.deletion((deleted.conversation, deleted.number))
    }

    fn receipt(self, id: u64, user: u64) -> Result<()> {
        let is_private = self.room(id)?.is_none() || user == self.user;
        ensure!(is_private, "read positions in a room are private: {} has that of {user} in {id}", self.user);
        Ok(())
    }

    /// The room with this id; `None` for a direct conversation.
    fn room(self, id: u64) -> Result<Option<&'a RoomHistory>> {
        let room = self.rooms.all.get(&id);
        ensure!(room.is_none() || self.has_rooms, "only sessions that ask get rooms: {} has {id}", self.user);
        Ok(room)
    }
}

#[cfg(test)]
mod tests {
    use super::super::rooms::tests::{ROOM, example};
    use super::super::rows::Row;
    use super::*;

    #[test]
    fn detects_leaks_below_the_floor_after_a_deletion_and_after_leaving() {
        let rooms = &example();
        let viewer = Viewer { rooms, user: 2, has_rooms: true };
        for (number, read_at, may_see) in [(1, 0, false), (2, 0, true), (2, 21, true), (2, 22, false), (3, 0, false)] {
            assert_eq!(viewer.text((ROOM, number), "text", read_at).is_ok(), may_see, "{number} at {read_at}");
        }
        viewer.deletion((ROOM, 2)).unwrap();
        viewer.deletion((ROOM, 1)).unwrap_err();
        Viewer { has_rooms: false, ..viewer }.deletion((ROOM, 2)).unwrap_err();
    }

    #[test]
    fn detects_a_message_that_is_read_after_it_has_expired() {
        let mut rooms = example();
        rooms.apply(&[Row::Floor { room: ROOM, floor: 3, changed: 40 }]).unwrap();
        let viewer = Viewer { rooms: &rooms, user: 1, has_rooms: true };
        assert_eq!([39, 40].map(|read_at| viewer.text((ROOM, 3), "text", read_at).is_ok()), [true, false]);
    }
}
