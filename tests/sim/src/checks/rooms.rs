//! The history of all rooms, built from the rows that applied entries have changed, and the invariants of those rows.
//!
//! No query of a node contributes to it. So it is the oracle for what nodes send ([`super::visibility`]), and for what
//! clients hold ([`super::caches`]).

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use chat_state::room::{Membership, Room, RoomState};
use wire::v2::admin::{AdminAct, Setting};
use wire::v2::room::Role;

use super::alarm_model::history::AlarmHistory;
use super::alarm_model::is_call_to_everybody;
use super::alarm_model::people::People;
use super::messages::Position;
use super::revisions::Versions;
use super::rows::{Posted, Row, audits, has_import};

#[derive(Debug, Clone, Default)]
pub(crate) struct RoomHistory {
    /// Current settings and size.
    pub(crate) row: Room,
    /// All messages, from number 1 on.
    pub(crate) messages: Vec<Posted>,
    /// The model of its alarms and roll calls.
    pub(crate) alarms: AlarmHistory,
    /// For each user, every membership with the change number from which it held.
    memberships: BTreeMap<u64, Vec<(u64, Membership)>>,
    /// Number of messages at the time when the history was opened to new members; `None` while it is closed.
    opened_at: Option<u64>,
    /// Whether the room has had no owner since an operator created it, an administrator overruled its roles or settings,
    /// it was empty as the default room or when an import published it, or nobody could inherit its alarms.
    may_lack_owner: bool,
}

impl RoomHistory {
    pub(crate) fn is_gone(&self) -> bool {
        self.row.state == RoomState::Gone
    }

    pub(crate) fn last_number(&self) -> u64 {
        self.messages.len() as u64
    }

    pub(crate) fn message(&self, number: u64) -> Option<&Posted> {
        self.messages.get(number.checked_sub(1)? as usize)
    }

    pub(crate) fn membership(&self, user: u64) -> Membership {
        self.memberships.get(&user).and_then(|all| all.last()).map_or(Membership::NONE, |(_, last)| *last)
    }

    /// Current members with their roles, by ascending id.
    pub(crate) fn members(&self) -> impl Iterator<Item = (u64, Role)> {
        self.memberships.keys().map(|&user| (user, self.membership(user).role)).filter(|(_, role)| role.is_member())
    }

    /// Messages above the floor of `user` that are not deleted.
    pub(crate) fn visible(&self, user: u64) -> impl DoubleEndedIterator<Item = &Posted> {
        self.messages[self.membership(user).floor as usize..].iter().filter(|message| message.deleted.is_none())
    }

    /// Number of the last change of the settings or of a membership.
    pub(crate) fn last_access_change(&self) -> u64 {
        self.memberships.values().flatten().map(|(changed, _)| *changed).fold(self.row.changed, u64::max)
    }

    /// Whether `user` was a member with a floor below `number` at some change number in `from..until`.
    pub(crate) fn could_see(&self, user: u64, number: u64, from: u64, until: u64) -> bool {
        let until = if self.is_gone() { until.min(self.row.changed) } else { until };
        let all = self.memberships.get(&user).map_or(&[][..], Vec::as_slice);
        let ends = all.iter().skip(1).map(|(changed, _)| *changed).chain([u64::MAX]);
        all.iter().zip(ends).any(|(&(start, membership), end)| {
            membership.role.is_member() && membership.floor < number && start.max(from) < end.min(until)
        })
    }

    /// Whether a membership of `user` has ended at some time.
    pub(crate) fn has_ever_left(&self, user: u64) -> bool {
        let all = self.memberships.get(&user).map_or(&[][..], Vec::as_slice);
        all.array_windows().any(|[(_, before), (_, after)]| before.role.is_member() && !after.role.is_member())
    }

    /// Whether `user` is a person who may inherit this room if it has or had alarms.
    pub(super) fn may_inherit_alarms(&self, user: u64, people: &People) -> bool {
        let role = self.membership(user).role;
        let flags = people.flags(user);
        !flags.bot && (role >= Role::Moderator || (role.is_member() && flags.admin))
    }

    fn check_membership(&self, user: u64, membership: Membership, is_overruled: bool) -> Result<()> {
        let was = self.membership(user);
        let joins = membership.role.is_member() && !was.role.is_member();
        ensure!(!joins || was.role != Role::Banned || is_overruled, "a ban keeps a user out: {user} has joined");
        let floor_min = if joins { self.opened_at.unwrap_or(self.last_number()).max(was.floor) } else { was.floor };
        ensure!(membership.floor >= floor_min, "a floor hides closed history: {user} has {membership:?} after {was:?}");
        Ok(())
    }

    /// Records a membership. Its floor and read position are never below the messages that have expired.
    fn set_membership(&mut self, user: u64, membership: Membership, changed: u64) {
        let [floor, read] = [membership.floor, membership.read].map(|number| number.max(self.row.retention.floor));
        self.memberships.entry(user).or_default().push((changed, Membership { floor, read, ..membership }));
    }

    fn check_members(&mut self, id: u64) -> Result<()> {
        let roles: Vec<Role> = self.members().map(|(_, role)| role).collect();
        ensure!(self.row.size == roles.len() as u64, "size counts the members: {id} has {roles:?} in {:?}", self.row);
        let is_managed = roles.contains(&Role::Owner) || (roles.is_empty() && self.row.state == RoomState::Archived);
        ensure!(is_managed || self.may_lack_owner, "a room has an owner: {id} has {roles:?}");
        self.may_lack_owner &= !roles.contains(&Role::Owner);
        Ok(())
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Rooms {
    /// All rooms by id, including deleted ones.
    pub(crate) all: BTreeMap<u64, RoomHistory>,
    /// User ids by name.
    pub(crate) users: BTreeMap<String, u64>,
    /// Contents of all messages, including those of direct conversations.
    pub(crate) versions: Versions,
    /// What alarms depend on in accounts and devices.
    pub(crate) people: People,
    /// Whether an entry of release 0.3.0 has been applied.
    pub(crate) has_0_3_rules: bool,
    /// Id of the room that new accounts join; 0 for none.
    default_room: u64,
}

impl Rooms {
    /// Like [`super::alarms::apply`], for rows without alarms.
    #[cfg(test)]
    pub(super) fn apply(&mut self, rows: &[Row]) -> Result<()> {
        rows.iter().try_for_each(|row| self.record(row, rows))?;
        self.check_members()
    }

    /// Checks the rooms after a group of rows.
    pub(super) fn check_members(&mut self) -> Result<()> {
        self.all.iter_mut().filter(|(_, room)| !room.is_gone()).try_for_each(|(&id, room)| room.check_members(id))
    }

    /// The rooms of which `user` is a member.
    pub(crate) fn of(&self, user: u64) -> impl Iterator<Item = (u64, &RoomHistory)> {
        let all = self.all.iter().map(|(&id, room)| (id, room));
        all.filter(move |(_, room)| !room.is_gone() && room.membership(user).role.is_member())
    }

    /// The texts that users have ever posted.
    pub(crate) fn texts(&self) -> impl Iterator<Item = (Position, String)> {
        self.all.iter().flat_map(|(&id, room)| {
            let posts = room.messages.iter().filter(|it| it.sender != 0 && !is_call_to_everybody(&it.text));
            posts.map(move |it| ((id, it.number), it.text.clone()))
        })
    }

    /// Checks that `user`, or else the sender, may revise a message.
    fn check_revision(&self, (id, number): Position, user: Option<u64>) -> Result<()> {
        let Some(room) = self.all.get(&id) else { return Ok(()) };
        let posted = &room.messages[number as usize - 1];
        let own = room.membership(user.unwrap_or(posted.sender));
        let is_visible = own.role.is_member() && own.floor < number && posted.deleted.is_none() && posted.sender != 0;
        ensure!(is_visible && room.row.state == RoomState::Live, "members revise what they see: {own:?}, {posted:?}");
        Ok(())
    }

    /// Records one of the rows of a `group`. [`super::admin`] checks who has caused its audit rows and imports.
    pub(super) fn record(&mut self, row: &Row, group: &[Row]) -> Result<()> {
        self.people.record(row);
        self.versions.record(row)?;
        match *row {
            Row::User { id, ref name } => _ = self.users.insert(name.clone(), id),
            Row::Policy { setting: Setting::DefaultRoom, value } => self.default_room = value,
            Row::Audit(audit) if matches!(audit.act, AdminAct::SetRole | AdminAct::ConfigureRoom) => {
                self.all.entry(audit.subject.room).or_default().may_lack_owner = true
            }
            Row::Room { id, room: ref row } => {
                let is_exempt = id == self.default_room || !self.all.contains_key(&id) || has_import(group);
                let room = self.all.entry(id).or_default();
                room.may_lack_owner |= row.size == 0 && is_exempt;
                let opened_at = row.history_from.map(|_| room.opened_at.unwrap_or(room.last_number()));
                room.opened_at = if has_import(group) { row.history_from } else { opened_at };
                room.row = row.clone();
            }
            Row::Membership { room: id, user, membership, changed } => {
                let room = self.all.entry(id).or_default();
                if !has_import(group) {
                    room.check_membership(user, membership, audits(group).any(|it| it.act == AdminAct::SetRole))?;
                }
                room.set_membership(user, membership, changed);
                if self.has_0_3_rules && !room.row.alarms.is_unused() && !membership.role.is_member() {
                    let has_heir = room.members().any(|(user, _)| room.may_inherit_alarms(user, &self.people));
                    room.may_lack_owner |= !has_heir;
                }
            }
            Row::Floor { room, floor, changed } => {
                let room = self.all.entry(room).or_default();
                ensure!(floor > room.row.retention.floor, "a floor hides closed history: {floor} in {:?}", room.row);
                room.row.retention.floor = floor;
                for user in Vec::from_iter(room.memberships.keys().copied()) {
                    room.set_membership(user, room.membership(user), changed);
                }
            }
            Row::Read { room, user, read } => {
                let all = self.all.get_mut(&room).and_then(|room| room.memberships.get_mut(&user));
                all.and_then(|all| all.last_mut()).expect("only members read").1.read = read;
            }
            Row::Message { conversation, ref message } => {
                let Some(room) = self.all.get_mut(&conversation) else { return Ok(()) };
                ensure!(message.number == room.last_number() + 1, "numbers are dense: {message:?} in {conversation}");
                let role_min = if room.row.announce { Role::Moderator } else { Role::Member };
                let may_post = room.row.state == RoomState::Live && room.membership(message.sender).role >= role_min;
                // Whoever is in a roll call may call for help, also in an announcement room.
                let is_permitted =
                    may_post || message.sender == 0 || has_import(group) || is_call_to_everybody(&message.text);
                ensure!(is_permitted, "only members post: {message:?} in {:?}", room.row);
                let is_hidden = (1..=room.membership(message.sender).floor).contains(&message.references.reply_to);
                ensure!(
                    !is_hidden || has_import(group),
                    "a reply quotes what its sender may see: {message:?} in {conversation}"
                );
                room.messages.push(message.clone());
            }
            Row::AlarmRecord { table, room, user, value } => {
                self.all.entry(room).or_default().alarms.set_record(table, user, value)
            }
            Row::Edit { position, .. } => self.check_revision(position, None)?,
            Row::Reaction { position, user, .. } => self.check_revision(position, Some(user))?,
            Row::LateFiles { position: (conversation, number), .. } => {
                ensure!(has_import(group), "only an import adds files to a message: {row:?}");
                let Some(room) = self.all.get(&conversation) else { return Ok(()) };
                let is_deleted =
                    room.row.state == RoomState::Gone || room.messages[number as usize - 1].deleted.is_some();
                ensure!(!is_deleted, "an import brings back no file of a deleted message: {row:?}");
            }
            Row::Deletion { conversation, number, changed } => {
                let Some(room) = self.all.get_mut(&conversation) else { return Ok(()) };
                room.messages[number as usize - 1].deleted = Some(changed);
            }
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in crate::checks) const ROOM: u64 = 9;

    fn sized(size: u64) -> Row {
        Row::Room { id: ROOM, room: Room { state: RoomState::Live, size, ..Room::default() } }
    }

    fn member(user: u64, role: Role, floor: u64, changed: u64) -> Row {
        Row::Membership { room: ROOM, user, membership: Membership { role, floor, read: floor, joined: 0 }, changed }
    }

    /// User 1 owns a room and posts the numbers 1 to 3, at the change numbers 10, 20 and 30. User 2 is a member from
    /// 15 to 25. The numbers 1 and 2 are deleted at 21 and 22.
    pub(in crate::checks) fn example() -> Rooms {
        let post = |number| {
            let message = Posted { id: 10 * number, number, sender: 1, text: "text".into(), ..Posted::default() };
            Row::Message { conversation: ROOM, message }
        };
        let delete = |number| Row::Deletion { conversation: ROOM, number, changed: 20 + number };
        let mut rooms = Rooms::default();
        rooms.apply(&[sized(1), member(1, Role::Owner, 0, 1), post(1)]).unwrap();
        rooms.apply(&[sized(2), member(2, Role::Member, 1, 15), post(2), delete(1), delete(2)]).unwrap();
        rooms.apply(&[sized(1), member(2, Role::Out, 1, 25), post(3)]).unwrap();
        rooms
    }

    #[test]
    fn detects_a_wrong_size_a_missing_owner_and_a_low_floor() {
        let table = [
            (vec![sized(2)], "size"),
            (vec![member(1, Role::Member, 0, 40)], "owner"),
            (vec![sized(2), member(2, Role::Member, 2, 40)], "floor"),
        ];
        for (rows, word) in table {
            assert!(example().apply(&rows).unwrap_err().to_string().contains(word), "{word}");
        }
    }
}
