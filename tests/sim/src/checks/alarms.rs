//! Invariants of alarms (docs/adr/0079).
//!
//! Three checks together show that no acknowledged answer is lost, and that none counts for another alarm:
//!
//! * [`check_rows`]: an answer is stored only by a command that names the open alarm.
//! * [`AlarmHistory::check_acknowledged`]: an acknowledged answer was in the roll call of its alarm.
//! * [`AlarmHistory::check_roll_call`]: a node reports the roll call that follows from the stored answers.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use chat_state::alarm::Alarm;
use chat_state::features::{AnswerAlarm, RaiseAlarm};
use wire::replication::op::Auth;
use wire::v2::alarm::AnswerRecord;
use wire::v2::item::MENTION_ALL;
use wire::v2::room::Role;

use super::admin::Administration;
#[cfg(doc)]
use super::roll_calls::AlarmHistory;
use super::roll_calls::TrueRollCall;
use super::rooms::{RoomHistory, Rooms};
use super::rows::{Commands, Row};

/// The current roll call of a room; `None` if the room has had no alarm, or is deleted.
fn true_roll_call(room: &RoomHistory, administration: &Administration) -> Option<TrueRollCall> {
    let alarm = room.row.alarms.latest.filter(|_| !room.is_gone())?;
    let mut people = BTreeMap::new();
    let mut readers = BTreeSet::new();
    // An answer stays listed after its member has left, unless the account is deleted.
    for user in room.alarms.respondents() {
        let account = &administration.accounts[&user];
        if let Some(answer) =
            room.alarms.answer(user, alarm.number).filter(|_| !account.is_deleted && !account.flags.bot)
        {
            people.insert(user, Some(answer));
        }
    }
    for (user, role) in room.members() {
        let membership = room.membership(user);
        let flags = administration.accounts[&user].flags;
        if !flags.bot && !flags.suspended && membership.joined < alarm.id {
            people.entry(user).or_insert(None);
        }
        if membership.floor < alarm.number && (role >= Role::Moderator || user == alarm.sender) {
            readers.insert(user);
        }
    }
    Some(TrueRollCall { number: alarm.number, people, readers })
}

/// Checks the alarms after a group of rows was recorded, and records the roll calls that have changed.
pub(crate) fn record_roll_calls(rooms: &mut Rooms, administration: &Administration, true_ms: u64) -> Result<()> {
    for (id, room) in rooms.all.iter_mut().filter(|(_, room)| room.row.alarms.latest.is_some()) {
        if let Some(alarm) = room.row.alarms.open().filter(|_| !room.is_gone()) {
            let has_message = administration.messages.contains_key(&(*id, alarm.number));
            ensure!(
                has_message && room.row.alarms.settings.is_some(),
                "an alarm ends with its message, and when alarms are turned off: room {id} has {:?}",
                room.row.alarms
            );
        }
        let current = true_roll_call(room, administration);
        room.alarms.set_roll_call(current, true_ms);
    }
    Ok(())
}

/// Checks the alarms and answers in one group of rows ([`super::rows::groups`]). `rooms` must not have them yet.
pub(crate) fn check_rows(
    rows: &[Row],
    commands: &Commands<'_>,
    rooms: &Rooms,
    administration: &Administration,
) -> Result<()> {
    let group = Group { rows, commands, administration };
    // A webhook's post has no sequence number, so an alarm and its answer can be in the same group.
    let mut changed = BTreeMap::new();
    for row in rows {
        let (&Row::Room { id, .. } | &Row::Answer { room: id, .. }) = row else { continue };
        let Some(room) = rooms.all.get(&id) else { continue };
        let latest = changed.entry(id).or_insert(room.row.alarms.latest);
        if let Row::Room { room: new, .. } = row {
            group.check_alarm(id, room, *latest, new.alarms.latest)?;
            *latest = new.alarms.latest;
        } else if let Row::Answer { user, value, .. } = *row {
            group.check_answer(id, room, *latest, user, value)?;
        }
    }
    Ok(())
}

struct Group<'a> {
    rows: &'a [Row],
    /// All commands of the entry.
    commands: &'a Commands<'a>,
    administration: &'a Administration,
}

impl Group<'_> {
    /// The user who has made a write, if it is from the device whose idempotent write ends this group.
    fn author(&self, auth: Auth) -> Option<u64> {
        match (auth, self.rows.last()) {
            (Auth::Sequenced { device, .. }, Some(&Row::End { writer })) if device == writer => {
                self.administration.owner_of(device)
            }
            _ => None,
        }
    }

    /// Checks a change of the latest alarm of the room `id`.
    fn check_alarm(&self, id: u64, room: &RoomHistory, before: Option<Alarm>, after: Option<Alarm>) -> Result<()> {
        let Some(alarm) = after.filter(|_| after != before) else { return Ok(()) };
        if let Some(before) = before.filter(|before| before.number >= alarm.number) {
            ensure!(before == Alarm { end: None, ..alarm }, "an alarm changes only by ending: {before:?} is {alarm:?}");
            return Ok(());
        }

        let is_its_message = |row: &Row| {
            matches!(row, Row::Message { conversation, message } if *conversation == id
                && (message.id, message.number, message.sender) == (alarm.id, alarm.number, alarm.sender)
                && message.references.mentions.contains(&MENTION_ALL))
        };
        ensure!(self.rows.iter().any(is_its_message), "an alarm is a message that mentions everybody: {alarm:?}");

        let is_moderator = room.membership(alarm.sender).role >= Role::Moderator;
        let is_from_sensor = is_moderator && self.administration.accounts[&alarm.sender].flags.bot;
        let is_requested = self.commands.writes::<RaiseAlarm<'_>>().any(|(auth, op)| {
            self.author(auth) == Some(alarm.sender) && op.room == id && op.is_drill == alarm.is_drill
        });
        ensure!(
            is_from_sensor || (is_requested && (is_moderator || !room.row.public)),
            "an alarm is raised only by those who may: {alarm:?} in room {id}"
        );
        if let Some(ringing) = before.filter(|before| !before.is_drill && before.is_ringing(alarm.time_ms)) {
            let may_end = is_moderator || ringing.sender == alarm.sender;
            ensure!(
                may_end && !is_from_sensor,
                "only a person who may end an alarm replaces it: {alarm:?} follows {ringing:?}"
            );
        }
        ensure!(
            !alarm.is_drill || before.is_none_or(|before| before.is_drill || before.end.is_some()),
            "a drill replaces no real alarm: {alarm:?} follows {before:?}"
        );
        Ok(())
    }

    /// Checks a new `value` of the answer record of `user` for the room `id`.
    fn check_answer(&self, id: u64, room: &RoomHistory, latest: Option<Alarm>, user: u64, value: u64) -> Result<()> {
        let open = latest.filter(|alarm| alarm.end.is_none());
        let record = open.and_then(|alarm| AnswerRecord::for_alarm(value, alarm.number));
        let record = record.with_context(|| format!("only an open alarm is answered: {value:#x} for {latest:?}"))?;

        let author = self.commands.writes::<AnswerAlarm>().find_map(|(auth, op)| {
            let author = self.author(auth)?;
            let is_same = op.room == id && op.number == record.number && op.answer == record.answer;
            (is_same && op.member.unwrap_or(author) == user).then_some(author)
        });
        let author = author
            .with_context(|| format!("an answer counts only for its own alarm: nobody gave {record:?} for {user}"))?;
        ensure!(
            author == user || room.membership(author).role >= Role::Moderator,
            "only moderators answer for others: user {author} has for {user} in room {id}"
        );
        Ok(())
    }
}
