//! Roles in a room: joining and leaving, and adding, removing, banning and promoting others.

use serde::{Deserialize, Serialize};
use wire::limits::{ITEMS_PER_REQUEST_MAX, ROOM_MEMBERS_MAX};
use wire::replication::command::{Outcome, Reach, Refusal, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::room::{Act, Role};
use wire::v2::{Code, request};

use super::limit::require_capacity;
use super::members::{is_small, new_member, pass_ownership, resize};
use super::timeline::{add_notice, set_membership};
use crate::admin::Subject;
use crate::features::accounts;
use crate::features::alarm_lifecycle::duty;
use crate::features::alarm_lifecycle::in_charge::require_successor;
use crate::features::audit;
use crate::features::blocks::{Contact, require_reach};
use crate::features::pins::UNREAD;
use crate::features::powers::{Power, require_admin_for, sees_all_rooms};
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare, check_list};
use crate::room::{Membership, Room, RoomState};
use crate::rule::{Context, Rejection, RuleResult, require};
use crate::state::{Change, Lookup, Rows, State};

/// Gives users a role in a room, either all of them or none. Users who have the role already are skipped.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetRole {
    /// Id of the room.
    pub room: u64,
    /// Ids of the users, at most [`ITEMS_PER_REQUEST_MAX`]. Empty for the acting user.
    pub users: Vec<u64>,
    /// The new role.
    pub role: Role,
    /// Whether [`Role::Member`] also applies to moderators and owners, who are skipped otherwise.
    pub demote: bool,
}

impl Prepare for request::SetRole {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        check_list(&self.users, ITEMS_PER_REQUEST_MAX)?;
        let role = Role::from_number(self.role);
        let role = role.ok_or_else(|| Invalid::new(Code::Malformed, "role must be from 1 to 5"))?;
        Ok(EncodedOp::new(&SetRole { room: self.conversation, users: self.users.clone(), role, demote: self.demote }))
    }
}

impl Op for SetRole {
    fn cost(&self) -> Cost {
        // Leaving and moderation must work on a full disk, and whatever the rate limit on new conversations says.
        let adds = self.role == Role::Member && !self.demote;
        Cost { needs_free_space: adds, may_open_conversation: adds, affected_users: self.users.len(), ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        self.users.len() <= ITEMS_PER_REQUEST_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let id = self.room;
        let own = state.membership(self.room, at.user)?;
        let sees_all_rooms = sees_all_rooms(state, at.user)?;
        let Some(room) = state.room(id)?.filter(|room| room.public || own.is_some() || sees_all_rooms) else {
            return Err(Rejection::Refused(Refusal::NoSuchConversation));
        };
        require(room.state != RoomState::Gone, RoomRefusal::Deleted)?;
        let own = own.unwrap_or(Membership::NONE).role;

        let mut users = if self.users.is_empty() { vec![at.user] } else { self.users.clone() };
        users.sort_unstable();
        users.dedup();
        let mut changing = Vec::new();
        let mut overruled = Vec::new();
        for &user in &users {
            let was = state.membership(id, user)?.unwrap_or(Membership::NONE);
            let checked = if user == at.user {
                self.check_own(state, at, &room, own)
            } else {
                self.check_other(state, at, &room, own, (user, was.role))
            };
            let changes = match checked {
                Err(Rejection::Refused(Refusal::Room(why))) if is_missing_role(&why) => {
                    require_admin_for(state, at, Power::Sensitive, why)?;
                    let changes = self.check_as_admin(state, at, &room, (user, was.role))?;
                    overruled.extend(changes.then_some(user));
                    changes
                }
                checked => checked?,
            };
            if self.role == Role::Owner {
                accounts::refuse_webhook(state, user)?;
            }
            let is_promotion = was.role.is_member() && self.role > was.role;
            if is_promotion && at.has_0_2_rules() {
                require_reach(state, at.user, user, Contact::Appointment)?;
            }
            if changes {
                changing.push((user, was));
            }
        }
        if self.role < Role::Moderator && changing.iter().any(|&(user, _)| user == at.user) {
            require_successor(state, at, id, &room)?;
        }
        let members_before = changing.iter().filter(|(_, was)| was.role.is_member()).count() as u64;
        let members_after = if self.role.is_member() { changing.len() as u64 } else { 0 };
        let size = room.size + members_after - members_before;
        require(size <= ROOM_MEMBERS_MAX, RoomRefusal::Full)?;

        for &(user, was) in &changing {
            if was.role.is_member() && !self.role.is_member() {
                let last = state.last_number(id)?;
                state.write(&Change::MembershipEnded { room: id, user, floor: was.floor, last })?;
            }
            let joins = self.role.is_member() && !was.role.is_member();
            let membership = if joins { new_member(state, id, &room, was)? } else { was };
            set_membership(state, id, user, Membership { role: self.role, ..membership })?;
            if joins {
                UNREAD.put(state, user, id, if user == at.user { 0 } else { at.user })?;
                duty::note_new_member(state, id, user)?;
            }
        }
        resize(state, id, &room, size)?;
        for &user in &overruled {
            let subject = Subject { user, room: id, value: self.role.number(), setting: None };
            audit::record(state, at, AdminAct::SetRole, subject)?;
        }
        // The members must see it when an administrator lets somebody in, whatever the size of the room.
        let is_announced = (is_small(&room, size) && !changing.is_empty()) || !overruled.is_empty();
        if is_announced {
            self.announce(state, at, &changing)?;
        }
        if (own, self.role) == (Role::Owner, Role::Out)
            && users.contains(&at.user)
            && let Some(heir) = pass_ownership(state, at, id)?
        {
            add_notice(state, at, id, (Act::MadeOwner, &[heir], ""))?;
        }
        if !self.role.is_member() {
            accounts::revoke_webhooks_of(state, at, id, &users)?;
            duty::review(state, at, id)?;
        }
        // Joining counts too, or one account could fill a timeline with notices by joining and leaving.
        let added = members_after.saturating_sub(members_before);
        Ok(Outcome::RoomChanged(Reach { notified: if is_announced { size } else { changing.len() as u64 }, added }))
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        // The roles prove nothing, because others may have changed them since.
        Ok(matches!(first, Outcome::RoomChanged(_)))
    }
}

impl SetRole {
    /// Whether a user with the role `was` keeps it.
    fn skips(&self, was: Role) -> bool {
        was == self.role || (self.role == Role::Member && was.is_member() && !self.demote)
    }

    /// Checks a change of the acting user's own role, and returns whether there is one.
    fn check_own<S: State>(&self, state: &S, at: Context, room: &Room, own: Role) -> Result<bool, Rejection<S::Error>> {
        // Leaving must not lift a ban.
        if self.skips(own) || (own == Role::Banned && self.role == Role::Out) {
            return Ok(false);
        }
        if !own.is_member() {
            require(self.role == Role::Member && room.public, RoomRefusal::NotMember)?;
            return check_new_member(state, at, room, at.user, own).map(|()| true);
        }
        require(self.role < own, RoomRefusal::NeedsOwner)?;
        require(self.role != Role::Banned, RoomRefusal::NeedsHigherRole)?;
        // Leaving is always allowed. Otherwise somebody could be trapped by being made the only owner.
        if own == Role::Owner && self.role != Role::Out {
            let has_other_owner =
                state.successor(self.room, at.user)?.is_some_and(|(_, next)| next.role == Role::Owner);
            require(has_other_owner, RoomRefusal::LastOwner)?;
        }
        Ok(true)
    }

    /// Checks a change of somebody else's role by a user with the role `own`, and returns whether there is one.
    fn check_other<S: State>(
        &self,
        state: &S,
        at: Context,
        room: &Room,
        own: Role,
        (user, was): (u64, Role),
    ) -> Result<bool, Rejection<S::Error>> {
        require(own.is_member(), RoomRefusal::NotMember)?;
        match self.role {
            Role::Owner | Role::Moderator => require(own == Role::Owner, RoomRefusal::NeedsOwner)?,
            Role::Member if room.public && !self.demote => {}
            Role::Member | Role::Out | Role::Banned => require(own >= Role::Moderator, RoomRefusal::NeedsModerator)?,
        }
        let name = live_name(state, user)?;
        if self.skips(was) {
            return Ok(false);
        }
        if self.role.is_member() && !was.is_member() {
            require(self.role == Role::Member && !self.demote, RoomRefusal::NotAdded(name))?;
            require_reach(state, at.user, user, Contact::Appointment)?;
            return check_new_member(state, at, room, user, was).map(|()| true);
        }
        require(own > was, RoomRefusal::NeedsHigherRole).map(|()| true)
    }

    /// Checks a change for which an administrator lacks the role, and returns whether there is one.
    fn check_as_admin<S: State>(
        &self,
        state: &S,
        at: Context,
        room: &Room,
        (user, was): (u64, Role),
    ) -> Result<bool, Rejection<S::Error>> {
        live_name(state, user)?;
        if self.role.is_member() && !was.is_member() {
            require_reach(state, at.user, user, Contact::Appointment)?;
            check_new_member(state, at, room, user, Role::Out)?;
        }
        Ok(!self.skips(was))
    }

    /// Adds one notice for the acting user's own change, and one for the others.
    fn announce<S: State>(&self, state: &mut S, at: Context, changed: &[(u64, Membership)]) -> Result<(), S::Error> {
        // Bans of users who were not in the room concern nobody there.
        let concerned = changed.iter().filter(|(_, was)| was.role.is_member() || self.role.is_member());
        let (own, others): (Vec<u64>, Vec<u64>) = concerned.map(|(user, _)| *user).partition(|user| *user == at.user);
        let (of_others, of_own) = match self.role {
            Role::Banned => (Act::Banned, Act::Banned),
            Role::Out => (Act::Removed, Act::Left),
            Role::Member if changed.iter().any(|(_, was)| was.role.is_member()) => (Act::MadeMember, Act::MadeMember),
            Role::Member => (Act::Added, Act::Joined),
            Role::Moderator => (Act::MadeModerator, Act::MadeModerator),
            Role::Owner => (Act::MadeOwner, Act::MadeOwner),
        };
        for (act, users) in [(of_others, others), (of_own, own)] {
            if !users.is_empty() {
                add_notice(state, at, self.room, (act, &users, ""))?;
            }
        }
        Ok(())
    }
}

/// Checks that the acting user, who is invited, may join a room. Returns false for one who is a member already.
pub(crate) fn check_invited<S: State>(state: &S, at: Context, id: u64) -> Result<bool, Rejection<S::Error>> {
    let room = state.room(id)?.unwrap_or_default();
    let was = state.membership(id, at.user)?.unwrap_or(Membership::NONE);
    require(room.state != RoomState::Gone, RoomRefusal::Deleted)?;
    if was.role.is_member() {
        return Ok(false);
    }
    require(room.size < ROOM_MEMBERS_MAX, RoomRefusal::Full)?;
    check_new_member(state, at, &room, at.user, was.role).map(|()| true)
}

/// Makes the acting user a member, after [`check_invited`].
pub(crate) fn join_invited<S: State>(state: &mut S, at: Context, id: u64) -> Result<(), S::Error> {
    let room = state.room(id)?.unwrap_or_default();
    let was = state.membership(id, at.user)?.unwrap_or(Membership::NONE);
    let membership = new_member(state, id, &room, was)?;
    set_membership(state, id, at.user, membership)?;
    duty::note_new_member(state, id, at.user)?;
    resize(state, id, &room, room.size + 1)?;
    if is_small(&room, room.size + 1) {
        add_notice(state, at, id, (Act::Joined, &[at.user], ""))?;
    }
    Ok(())
}

/// Whether a write is refused only because of a role, which does not bind an administrator.
fn is_missing_role(why: &RoomRefusal) -> bool {
    use RoomRefusal::{Banned, NeedsHigherRole, NeedsModerator, NeedsOwner, NotAdded, NotMember};
    matches!(why, NotMember | NeedsModerator | NeedsOwner | NeedsHigherRole | NotAdded(_) | Banned(_))
}

fn live_name<S: State>(state: &S, user: u64) -> Result<String, Rejection<S::Error>> {
    match state.user(user)? {
        Some(account) if account.live => Ok(account.name.clone()),
        Some(_) | None => Err(Rejection::Refused(Refusal::Room(RoomRefusal::UnknownUser(user)))),
    }
}

/// Checks that a user with the role `was` may become a member.
pub(super) fn check_new_member<S: State>(
    state: &S,
    at: Context,
    room: &Room,
    user: u64,
    was: Role,
) -> Result<(), Rejection<S::Error>> {
    let name = live_name(state, user)?;
    require(room.state == RoomState::Live, RoomRefusal::Archived)?;
    accounts::refuse_webhook(state, user)?;
    require(was != Role::Banned, RoomRefusal::Banned(name))?;
    require_capacity(state, at, user, &[room])
}
