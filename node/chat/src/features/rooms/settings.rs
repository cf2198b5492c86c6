//! Creating a room, changing its settings, and deleting it.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wire::limits::{EXPIRED_MESSAGES_PER_COMMAND_MAX, ITEMS_PER_REQUEST_MAX, TOPIC_BYTES_MAX};
use wire::replication::command::{AdminRefusal, Outcome, Reach, Refusal, RoomRefusal};
use wire::replication::op::Auth;
use wire::text::CharAt;
use wire::v2::admin::{AdminAct, Setting, shortens_retention};
use wire::v2::room::{Act, Role};
use wire::v2::{Code, request};
use wire::{names, v2};

use super::members::new_member;
use super::roles::check_new_member;
use super::timeline::{add_notice, enter, set_membership};
use crate::admin::Subject;
use crate::features::accounts;
use crate::features::alarm_lifecycle::{incident, rules_0_2};
use crate::features::audit;
use crate::features::blocks::{Contact, require_reach, room_seen_by};
use crate::features::pins::UNREAD;
use crate::features::powers::{Power, require_admin_for, sees_all_rooms};
use crate::features::reauthentication::require_recent_password;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare, check_list};
use crate::room::{Membership, Naming, Retention, Room, RoomState};
use crate::rule::{Context, Rejection, RuleResult, change_number, key_is_bounded, name_is_bounded, require};
use crate::state::{Change, Lookup, Rows, State};

/// The settings of a room that a write carries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings<'a> {
    /// Name of the room.
    pub name: &'a str,
    /// Search key of the name.
    pub search: &'a str,
    /// Topic, at most [`TOPIC_BYTES_MAX`] bytes.
    pub topic: &'a str,
    /// Whether anybody may find and join the room.
    pub public: bool,
    /// Whether new members can read earlier messages.
    pub history: bool,
    /// Whether only moderators and owners may post.
    pub announce: bool,
    /// Whether the room is read-only.
    pub archived: bool,
}

impl Settings<'_> {
    /// Checks the settings of a request, and passes them to `encode`.
    fn prepare(
        room: &v2::room::Room<'_>,
        encode: impl FnOnce(Settings<'_>) -> EncodedOp,
    ) -> Result<EncodedOp, Invalid> {
        let &v2::room::Room { name, topic, public, history, announce, archived, .. } = room;
        names::check_room_name(name).map_err(|why| Invalid::new(Code::NameRefused, format!("this room name {why}")))?;
        if topic.len() > TOPIC_BYTES_MAX {
            return Err(Invalid::new(Code::Malformed, format!("a topic has at most {TOPIC_BYTES_MAX} bytes")));
        }
        if let Some(found) = CharAt::find(topic, |c| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}')) {
            return Err(Invalid::new(Code::Malformed, format!("this topic contains a control character: {found}")));
        }
        Ok(encode(Settings { name, search: &names::search_key(name), topic, public, history, announce, archived }))
    }

    pub(crate) fn validate(&self) -> bool {
        name_is_bounded(self.name) && key_is_bounded(self.search) && self.topic.len() <= TOPIC_BYTES_MAX
    }

    /// A room with these settings in place of those of `was`, whose newest message has `last_number`.
    pub(crate) fn replace(&self, was: &Room, last_number: u64) -> Room {
        // History opens from now on, and starts over when the room becomes public. So no message gains readers whom its
        // author could not expect.
        let opened = was.history_from.filter(|_| was.public || !self.public);
        Room {
            state: if self.archived { RoomState::Archived } else { RoomState::Live },
            name: self.name.to_owned(),
            search: self.search.to_owned(),
            topic: self.topic.to_owned(),
            public: self.public,
            history_from: self.history.then(|| opened.unwrap_or(last_number)),
            announce: self.announce,
            authors: was.authors.clone(),
            ..*was
        }
    }
}

/// Creates a room that the user owns.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateRoom<'a> {
    /// Settings of the room, which must not be archived.
    #[serde(borrow)]
    pub settings: Settings<'a>,
    /// Ids of further members, at most [`ITEMS_PER_REQUEST_MAX`].
    pub users: Vec<u64>,
}

impl Prepare for request::Create<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        check_list(&self.users, ITEMS_PER_REQUEST_MAX)?;
        if self.room.archived || self.room.gone {
            return Err(Invalid::new(Code::Malformed, "a new room cannot be archived or deleted"));
        }
        Settings::prepare(&self.room, |settings| EncodedOp::new(&CreateRoom { settings, users: self.users.clone() }))
    }
}

impl Op for CreateRoom<'_> {
    fn cost(&self) -> Cost {
        let affected_users = self.users.len();
        Cost { needs_free_space: true, needs_quota: true, may_open_conversation: true, affected_users, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        self.settings.validate() && !self.settings.archived && self.users.len() <= ITEMS_PER_REQUEST_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        if state.setting(Setting::RoomCreation)? != 0 {
            require_admin_for(state, at, Power::CreateRoom, AdminRefusal::RoomCreation)?;
        }
        let mut others: Vec<u64> = self.users.iter().copied().filter(|user| *user != at.user).collect();
        others.sort_unstable();
        others.dedup();
        let id = state.next_ids().conversation;
        let changed = change_number(state);
        let added = others.len() as u64;
        let mut room = Room { size: added + 1, changed, ..self.settings.replace(&Room::default(), 0) };
        if at.has_0_3_rules() {
            room.authors.name = Naming { by: at.user, changed };
            room.authors.topic = at.user;
        }
        let members = || [(at.user, Role::Owner)].into_iter().chain(others.iter().map(|&user| (user, Role::Member)));
        for (user, _) in members() {
            check_new_member(state, at, &room, user, Role::Out)?;
            require_reach(state, at.user, user, Contact::Appointment)?;
        }

        state.write(&Change::RoomSet { id, room: &room, touched: Some(changed) })?;
        for (user, role) in members() {
            let membership = new_member(state, id, &room, Membership::NONE)?;
            set_membership(state, id, user, Membership { role, ..membership })?;
        }
        others.iter().try_for_each(|&user| UNREAD.put(state, user, id, at.user))?;
        let notice = add_notice(state, at, id, (Act::Created, &others, &room.name))?;
        Ok(Outcome::Posted { conversation: id, number: 1, id: notice, reach: Reach { notified: room.size, added } })
    }

    fn is_retry_of<R: Rows>(&self, rows: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        let Outcome::Posted { number: 1, id, .. } = *first else { return Ok(false) };
        Ok(!rows.has_other_text(id, self.settings.name)?)
    }
}

/// Replaces the settings of a room, or deletes it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigureRoom<'a> {
    /// Id of the room.
    pub room: u64,
    /// [`Room::changed`] of the settings that the user has seen. The write is refused if they have changed since.
    pub seen: u64,
    /// The new settings; `None` deletes the room.
    #[serde(borrow)]
    pub settings: Option<Settings<'a>>,
}

impl Prepare for request::Configure<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let encode = |settings: Option<Settings<'_>>| {
            EncodedOp::new(&ConfigureRoom { room: self.conversation, seen: self.room.changed, settings })
        };
        if self.room.gone { Ok(encode(None)) } else { Settings::prepare(&self.room, |new| encode(Some(new))) }
    }
}

impl Op for ConfigureRoom<'_> {
    fn cost(&self) -> Cost {
        // A notice stores each new name and topic. The quota must not keep an owner from closing a room or removing abuse,
        // so it refuses only settings with a topic. Deleting a room frees space.
        let needs_quota = self.settings.is_some_and(|settings| !settings.topic.is_empty() && !settings.archived);
        Cost { needs_free_space: self.settings.is_some(), needs_quota, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        self.settings.as_ref().is_none_or(Settings::validate)
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let id = self.room;
        let (was, own) = manage(state, id, at.user)?;
        if own < Role::Moderator {
            require_admin_for(state, at, Power::Sensitive, RoomRefusal::NeedsModerator)?;
        }
        require(self.seen == was.changed, RoomRefusal::Outdated)?;
        let last_number = state.last_number(id)?;
        let mut room = self.settings.map_or_else(Room::default, |settings| settings.replace(&was, last_number));
        if self.settings.is_some() {
            keep_hidden(state, at.user, id, &was, &mut room)?;
        }
        // Another build may compute another key for the same name.
        if room.name == was.name {
            room.search.clone_from(&was.search);
        }
        if room == *was {
            return Ok(Outcome::RoomChanged(Reach { notified: 0, added: 0 }));
        }
        let only_topic = room == Room { topic: room.topic.clone(), ..Room::clone(&was) };
        let is_own_right = own == Role::Owner || (own == Role::Moderator && only_topic);
        if !is_own_right {
            require_admin_for(state, at, Power::Sensitive, RoomRefusal::NeedsOwner)?;
        }
        require(was.state == RoomState::Live || room.state != RoomState::Archived, RoomRefusal::Archived)?;
        if was.state == RoomState::Live && room.state != RoomState::Live {
            incident::require_none_open(&was, at)?;
        }

        let takes_new_accounts = |room: &Room| room.public && room.state == RoomState::Live;
        if at.has_0_3_rules() && takes_new_accounts(&was) && !takes_new_accounts(&room) {
            require(state.policy(Setting::DefaultRoom)? != Some(id), RoomRefusal::IsDefault)?;
        }

        if !is_own_right || (room.state == RoomState::Gone && at.has_0_3_rules()) {
            let act = if room.state == RoomState::Gone { AdminAct::DeleteRoom } else { AdminAct::ConfigureRoom };
            audit::record(state, at, act, Subject { room: id, ..Subject::default() })?;
        }
        room.changed = change_number(state);
        if at.has_0_3_rules() && room.state != RoomState::Gone {
            if room.name != was.name {
                room.authors.rename(&was.name, Naming { by: at.user, changed: room.changed });
            }
            if room.topic != was.topic {
                room.authors.topic = at.user;
            }
        }
        state.write(&Change::RoomSet { id, room: &room, touched: Some(room.changed) })?;
        if room.state == RoomState::Gone {
            accounts::revoke_webhooks(state, at, id, |_| true)?;
            purge(state, id)?;
        } else {
            let stage = if room.state == RoomState::Archived { Act::Archived } else { Act::Unarchived };
            let notices = [
                (room.name != was.name, Act::Renamed, &*room.name),
                (room.topic != was.topic, Act::SetTopic, &*room.topic),
                (room.state != was.state, stage, ""),
                // Members must know who may read what they write next.
                (room.public != was.public, if room.public { Act::MadePublic } else { Act::MadePrivate }, ""),
                (room.history_from.is_some() && was.history_from.is_none(), Act::SharedHistory, ""),
            ];
            for (_, act, text) in notices.into_iter().filter(|(has_changed, ..)| *has_changed) {
                add_notice(state, at, id, (act, &[], text))?;
            }
            if room.state == RoomState::Archived {
                rules_0_2::end(state, at, id, false)?;
            }
        }
        Ok(Outcome::RoomChanged(Reach { notified: was.size, added: 0 }))
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(matches!(first, Outcome::RoomChanged(_)))
    }
}

/// Clients send all settings back as they have received them. Where a block has hidden the name or the topic from `user`,
/// that substitute is no change, so `new` gets the stored value again.
fn keep_hidden<S: State>(state: &S, user: u64, id: u64, stored: &Room, new: &mut Room) -> Result<(), S::Error> {
    let joined = state.membership(id, user)?.filter(|own| own.role.is_member()).map(|own| own.joined);
    let seen = room_seen_by(&**state, user, joined, id, stored.clone())?;
    if new.name == seen.name {
        new.name.clone_from(&stored.name);
    }
    if new.topic == seen.topic {
        new.topic.clone_from(&stored.topic);
    }
    Ok(())
}

/// A room, and the role of `user` in it. Only administrators need not be members.
pub(crate) fn manage<S: State>(state: &S, id: u64, user: u64) -> Result<(Arc<Room>, Role), Rejection<S::Error>> {
    if !sees_all_rooms(state, user)? {
        return enter(state, id, user).map(|(room, own)| (room, own.role));
    }
    let room = state.room(id)?.ok_or(Rejection::Refused(Refusal::NoSuchConversation))?;
    require(room.state != RoomState::Gone, RoomRefusal::Deleted)?;
    Ok((room, state.membership(id, user)?.map_or(Role::Out, |own| own.role)))
}

/// Sets the retention period of a room. It deletes other people's messages, so it is always audited.
pub(crate) fn set_retention<S: State>(state: &mut S, at: Context, id: u64, days: u64) -> RuleResult<S> {
    let (was, own) = manage(state, id, at.user)?;
    if own != Role::Owner {
        require_admin_for(state, at, Power::Sensitive, RoomRefusal::NeedsOwner)?;
    }
    if was.retention.days == days {
        return Ok(Outcome::Done);
    }
    if shortens_retention(was.retention.days, days) {
        require_recent_password(state, at)?;
    }
    let retention = Retention { days, ..was.retention };
    let changed = change_number(state);
    state.write(&Change::RoomSet {
        id,
        room: &Room { retention, changed, ..Room::clone(&was) },
        touched: Some(changed),
    })?;
    add_notice(state, at, id, (Act::SetRetention, &[], &days.to_string()))?;
    let subject = Subject { room: id, setting: Some(Setting::MessageDays), value: days, user: 0 };
    audit::record(state, at, AdminAct::SetPolicy, subject)?;
    Ok(Outcome::RoomChanged(Reach { notified: was.size, added: 0 }))
}

/// Removes the next batch of a deleted room's messages.
pub(crate) fn purge<S: State>(state: &mut S, id: u64) -> RuleResult<S> {
    if state.room(id)?.is_some_and(|room| room.state == RoomState::Gone) {
        state.write(&Change::RoomPurged { room: id, count_max: EXPIRED_MESSAGES_PER_COMMAND_MAX as u32 })?;
    }
    Ok(Outcome::Done)
}
