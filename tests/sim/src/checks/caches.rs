//! Compares the rooms in a client's model with their history.
//!
//! A former member keeps a read-only cache and misses later deletions, so only the role of such a room is compared.

use anyhow::{Context, Result, ensure};
use chat_state::room::RoomState;
use client_core::model::{Conversation, Model, RoomSettings, is_orphaned};
use wire::limits::{ROOM_UNREAD_MAX, SMALL_ROOM_MEMBERS_MAX};
use wire::v2::alarm::OwnedAlarm;
use wire::v2::item::is_mentioned;

use super::revisions::Versions;
use super::rooms::{RoomHistory, Rooms};
use super::rows::ALARM_TABLES;
use crate::run_outcome::has_counted;

/// Checks what must hold at any time: a client that is current up to `known` holds no message that was deleted or
/// revised by then.
///
/// `revisions` omits deletions up to the user's floor, and its reply may overtake the summary that raises the floor and
/// drops those messages. So they are exempt here; the comparison at rest checks that they are gone.
pub(crate) fn check_known(rooms: &Rooms, model: &Model) -> Result<()> {
    // Until it has reconnected, a client is current with the lost history. The comparison at rest checks the new one.
    if has_counted("fault Rollback") {
        return Ok(());
    }
    let me = model.me();
    for (&id, talk) in model.conversations.iter().filter(|(_, talk)| !talk.is_left()) {
        let (room, known) = (rooms.all.get(&id), talk.revisions.known);
        let floor = room.map_or(0, |room| room.membership(me).floor);
        for message in talk.messages.values().filter(|message| !message.deleted && message.number > floor) {
            let deleted = room.and_then(|room| room.message(message.number)?.deleted);
            // `revisions` has only the current version, so earlier ones may be skipped.
            let revised = rooms.versions.current((id, message.number)).map(|version| version.since);
            let revised = revised.filter(|&since| {
                room.is_some() && since > message.id.max(message.details().changed) && message.id != 0
            });
            let missed = deleted.or(revised);
            ensure!(
                missed.is_none_or(|missed| missed > known),
                "a cache misses no revision: user {me} holds {} of {id}, changed at {missed:?}, and knows up to {known}",
                message.number,
            );
        }
    }
    Ok(())
}

/// Checks that a client has lost no message of a room between two of its models, unless the cluster has withdrawn it.
/// Messages before the tail may be only on disk.
pub(crate) fn check_kept(rooms: &Rooms, before: &Model, after: &Model) -> Result<()> {
    for (id, talk) in &before.conversations {
        let Some(room) = rooms.all.get(id).filter(|room| !room.is_gone()) else { continue };
        let holds = |talk: &Conversation, number| talk.messages.get(&number).is_some_and(|held| !held.deleted);
        for number in room.visible(before.me()).map(|posted| posted.number).filter(|&number| holds(talk, number)) {
            let is_kept = after
                .conversations
                .get(id)
                .is_some_and(|talk| holds(talk, number) || number < talk.tail_from(after.me()));
            ensure!(is_kept, "a client keeps what it has shown: {number} of room {id} is gone");
        }
    }
    Ok(())
}

/// Compares a client at rest: its rooms, roles, settings, floors, read positions, messages and records of alarms.
pub(crate) fn compare(rooms: &Rooms, model: &Model) -> Result<()> {
    let me = model.me();
    for talk in model.conversations.values().filter(|talk| talk.room.is_none()) {
        ensure!(!rooms.all.contains_key(&talk.id), "it holds a room as a direct conversation: {talk:?}");
    }
    for (id, cached) in model.rooms().filter(|(id, _)| !is_orphaned(*id)) {
        let room = rooms.all.get(&id).with_context(|| format!("it knows of foreign room {id}"))?;
        let role = room.membership(me).role;
        if cached.is_deleted() {
            let talk = &model.conversations[&id];
            ensure!(room.is_gone() && talk.messages.is_empty(), "its placeholder of a deleted room is wrong: {talk:?}");
            continue;
        }
        ensure!(!(room.is_gone() && role.is_member()), "it holds the deleted room {id}");
        // Nobody is told of a ban from a room that has since been deleted.
        let is_alike = cached.role == role || (room.is_gone() && !cached.role.is_member());
        ensure!(is_alike, "its role in {id} is {:?}, not {role:?}", cached.role);
    }
    rooms.of(me).try_for_each(|(id, room)| {
        let talk = model.conversations.get(&id).with_context(|| format!("it lacks room {id}"))?;
        for table in ALARM_TABLES {
            let held = model.record(table, id);
            let stored = room.alarms.record(table, me);
            ensure!(held == stored, "its record {table} for {id} is {held:#x}, not {stored:#x}");
        }
        compare_room(room, &rooms.versions, talk, me).with_context(|| format!("room {id}"))
    })
}

/// Checks that a client which has asked about the rooms that its user has left holds no text that is deleted there.
pub(crate) fn check_erased(rooms: &Rooms, model: &Model) -> Result<()> {
    for talk in model.conversations.values().filter(|talk| talk.erased_upto().is_some()) {
        let Some(room) = rooms.all.get(&talk.id) else { continue };
        for held in talk.messages.values().filter(|held| !held.deleted) {
            let is_deleted = room.message(held.number).is_some_and(|posted| posted.deleted.is_some());
            ensure!(
                !room.is_gone() && !is_deleted && held.number > room.row.retention.floor,
                "deleted means erased: user {} holds {} of room {}, which they have left",
                model.me(),
                held.number,
                talk.id
            );
        }
    }
    Ok(())
}

/// Compares the unread counts and mentions of a client at rest, and the previews in its list.
pub(crate) fn compare_list(rooms: &Rooms, model: &Model) -> Result<()> {
    let me = model.me();
    for (id, room) in rooms.of(me) {
        let talk = model.conversations.get(&id).with_context(|| format!("it lacks room {id}"))?;
        let posts = || room.visible(me).filter(|posted| posted.sender != 0);
        // The device may still hold its read receipt back.
        let unread = || posts().filter(|posted| posted.sender != me && posted.number > talk.read(me));
        let mentions_me = |number: &u64| {
            rooms.versions.current((id, *number)).is_some_and(|it| is_mentioned(&it.references.mentions, me))
        };
        let mentions = Vec::from_iter(unread().map(|posted| posted.number).filter(mentions_me));
        let badged = Vec::from_iter(talk.unread_mentions(me));
        ensure!(badged == mentions, "a badge counts unread mentions: room {id} has {mentions:?}, not {badged:?}");
        let here = (model.unread(id), talk.newest().map(|message| message.number));
        let there = ((unread().count() as u64).min(ROOM_UNREAD_MAX), posts().next_back().map(|posted| posted.number));
        ensure!(here == there, "unread count and preview of room {id} are {here:?}, not {there:?}");
    }
    Ok(())
}

/// The settings of a room as clients hold them.
pub(crate) fn settings(RoomHistory { row, .. }: &RoomHistory) -> RoomSettings {
    RoomSettings {
        gone: false,
        name: row.name.clone(),
        topic: row.topic.as_str().into(),
        public: row.public,
        history: row.history_from.is_some(),
        announce: row.announce,
        archived: row.state == RoomState::Archived,
        size: row.size,
        changed: row.changed,
        days: row.retention.days,
        picture: row.picture,
        alarm_mode: row.alarms.settings.map_or(0, |settings| settings.mode.number()),
        silent: row.alarms.settings.is_some_and(|settings| settings.is_silent),
        alarm: row.alarms.wire().map(|alarm| (&alarm).into()),
    }
}

fn compare_room(room: &RoomHistory, versions: &Versions, talk: &Conversation, me: u64) -> Result<()> {
    let (cached, own) = (talk.room.as_ref().context("it is no room")?, room.membership(me));
    // Members of a large room are not told of every change of its size.
    let size = if room.row.size > SMALL_ROOM_MEMBERS_MAX { cached.settings.size } else { room.row.size };
    // A client keeps an alarm that it has received before its floor rose, and does not show it.
    let is_shown = |alarm: &OwnedAlarm| alarm.number > own.floor;
    let held = RoomSettings { alarm: cached.settings.alarm.filter(is_shown), ..cached.settings.clone() };
    let stored = settings(room);
    ensure!(
        held == RoomSettings { size, alarm: stored.alarm.filter(is_shown), ..stored },
        "the settings are {:?}, not {:?}",
        cached.settings,
        room.row
    );
    let (here, there) = ((talk.last_number, talk.cleared, talk.read_by(me)), (room.last_number(), own.floor, own.read));
    ensure!(here == there, "last number, floor and read position are {here:?}, not {there:?}");
    ensure!(talk.messages.keys().all(|number| (own.floor + 1..=room.last_number()).contains(number)), "{talk:?}");
    for posted in &room.messages[own.floor as usize..] {
        let is_right = match talk.messages.get(&posted.number).filter(|message| !message.deleted) {
            Some(_) if posted.deleted.is_some() => false,
            Some(held) => versions.current((talk.id, posted.number)).is_some_and(|it| it.is_shown_by(held, me)),
            None if posted.number < talk.tail_from(me) => true,
            None => posted.deleted.is_some() || !talk.spans.covers(posted.number, posted.number),
        };
        ensure!(
            is_right,
            "message {} is {:?}, with {:?}",
            posted.number,
            talk.messages.get(&posted.number),
            talk.revisions
        );
    }
    Ok(())
}
