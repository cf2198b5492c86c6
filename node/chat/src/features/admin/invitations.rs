//! Invitations, password reset links, and the link that creates the first administrator.
//!
//! The log and the state hold only the SHA-256 of a code, so neither a backup nor a cached outcome reveals one.

use std::collections::BTreeSet;

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use wire::limits::{
    INVITATION_ROOMS_MAX, INVITATION_USES_MAX, INVITATION_VALID_MS_MAX, INVITATIONS_MAX, RESET_VALID_MS_MAX,
};
use wire::replication::command::{AdminRefusal, Outcome, Refusal, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::admin::{AdminAct, Setting};
use wire::v2::{Code, request};

use super::accounts::target;
use crate::admin::{Invitation, InvitationFilter, Subject};
use crate::credential::StoredCredential;
use crate::features::accounts::{require_local, set_password};
use crate::features::audit;
use crate::features::powers::{Power, may_administer, require_admin, require_admin_for, require_password_in_0_1};
use crate::features::rooms::limit::require_capacity;
use crate::features::rooms::roles;
use crate::features::rooms::settings::Settings;
use crate::features::signup::may_invite;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::room::{Room, RoomState};
use crate::rule::{Context, Rejection, RuleResult, change_number, name_is_bounded, refuse, require};
use crate::state::{Change, Lookup, Revocation, Rows, State};
use crate::time::JUMP_MS_MIN;

/// Digest under which the invitation or reset link with this code is stored.
pub fn code_digest(code: &str) -> [u8; 32] {
    Sha256::digest(code).into()
}

/// Parses the `digest` of a request.
pub(crate) fn parse_digest(hex: &str) -> Result<[u8; 32], Invalid> {
    let bytes = HEXLOWER.decode(hex.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok());
    bytes.ok_or_else(|| Invalid::new(Code::Malformed, "digest must be a SHA-256 in lowercase hexadecimal"))
}

/// Creates or revokes an invitation or a password reset link.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invite {
    /// SHA-256 of the code.
    pub digest: [u8; 32],
    /// Number of uses, at most [`INVITATION_USES_MAX`], and 1 for a reset link. 0 revokes.
    pub uses: u64,
    /// Validity in milliseconds, at most [`INVITATION_VALID_MS_MAX`]. An administrator's reset link gets at most
    /// [`RESET_VALID_MS_MAX`]; an operator's may last longer, for people who were imported without a password.
    pub valid_ms: u64,
    /// Ids of the rooms that a new account joins, at most [`INVITATION_ROOMS_MAX`].
    pub rooms: Vec<u64>,
    /// Id of the user whose password the link resets; 0 for an invitation to sign up.
    pub user: u64,
    /// What administrators call it; may be empty.
    pub label: String,
}

impl Prepare for request::Invite<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let &request::Invite { uses, valid_ms, user, .. } = self;
        if !self.label.is_empty() {
            wire::names::check_nickname(self.label)
                .map_err(|why| Invalid::new(Code::NameRefused, format!("this label {why}")))?;
        }
        let op = Invite {
            digest: parse_digest(self.digest)?,
            uses,
            valid_ms,
            rooms: self.conversations.clone(),
            user,
            label: self.label.to_owned(),
        };
        if !op.validate() {
            let text = format!(
                "an invitation has at most {INVITATION_USES_MAX} uses and {INVITATION_ROOMS_MAX} rooms, and is valid \
                 for 1 ms to 90 days; a reset link has one use and no rooms"
            );
            return Err(Invalid::new(Code::Malformed, text));
        }
        Ok(EncodedOp::new(&op))
    }
}

impl Op for Invite {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        may_administer(auth)
    }

    fn validate(&self) -> bool {
        let (uses_max, rooms_max) = if self.user == 0 { (INVITATION_USES_MAX, INVITATION_ROOMS_MAX) } else { (1, 0) };
        self.uses <= uses_max
            && (self.label.is_empty() || name_is_bounded(&self.label))
            && self.rooms.len() <= rooms_max
            && (self.uses == 0 || (1..=INVITATION_VALID_MS_MAX).contains(&self.valid_ms))
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let Invite { ref digest, uses, mut valid_ms, user, .. } = *self;
        if uses == 0 {
            require_admin_for(state, at, Power::RevokeInvitation, AdminRefusal::NeedsAdmin)?;
            if let Some(found) = state.invitation(digest)?.filter(|found| found.uses > 0) {
                state.write(&Change::InvitationsDropped(InvitationFilter::Digest(digest)))?;
                audit::record(state, at, AdminAct::RevokeInvitation, Subject::user(found.user))?;
            }
            return Ok(Outcome::Done);
        }
        require_admin(state, at)?;
        require(state.invitation(digest)?.is_none(), Refusal::Malformed)?;
        if user == 0 {
            self.check_invitation(state, at)?;
            audit::record(state, at, AdminAct::Invite, Subject { value: uses, ..Subject::default() })?;
        } else {
            let flags = target(state, at, user)?.flags;
            require(!flags.bot, AdminRefusal::IsBot)?;
            require_local(state, user)?;
            require_password_in_0_1(state, at)?;
            if at.user != 0 {
                valid_ms = valid_ms.min(RESET_VALID_MS_MAX);
            }
            state.write(&Change::InvitationsDropped(InvitationFilter::ResetOf(user)))?;
            audit::record(state, at, AdminAct::CreateResetLink, Subject::user(user))?;
        }
        // A link that only seems expired because the clocks have jumped is kept, and works again when they return.
        let plausible_ms = state.verified_date()?.map_or(u64::MAX, |date| date.time_ms + JUMP_MS_MIN);
        state.write(&Change::InvitationsDropped(InvitationFilter::Expired(at.time_ms.min(plausible_ms))))?;
        let invitation =
            &Invitation { user, uses, rooms: self.rooms.clone(), label: self.label.clone(), ..one_use(at, valid_ms) };
        state.write(&Change::InvitationSet { digest, invitation })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

impl Invite {
    fn check_invitation<S: State>(&self, state: &S, at: Context) -> Result<(), Rejection<S::Error>> {
        require(state.invitation_count(at.time_ms)? < INVITATIONS_MAX, AdminRefusal::TooManyInvitations)?;
        for &id in &self.rooms {
            let room = state.room(id)?.ok_or(Rejection::Refused(Refusal::NoSuchConversation))?;
            require(room.state != RoomState::Gone, RoomRefusal::Deleted)?;
            require(room.state == RoomState::Live, RoomRefusal::Archived)?;
            require(may_invite(state, id, at.user)?, RoomRefusal::NeedsModerator)?;
        }
        Ok(())
    }
}

fn one_use(at: Context, valid_ms: u64) -> Invitation {
    let created_ms = at.time_ms;
    let expires_ms = at.time_ms.saturating_add(valid_ms);
    Invitation { by: at.user, uses: 1, created_ms, expires_ms, ..Invitation::default() }
}

/// Joins the rooms of an invitation with an existing account. It takes a use only if there is a room to join.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcceptInvitation {
    /// SHA-256 of the code. The request has the code itself, because digests are no secret.
    pub digest: [u8; 32],
}

impl Prepare for request::Accept<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&AcceptInvitation { digest: code_digest(self.invitation) }))
    }
}

impl Op for AcceptInvitation {
    fn cost(&self) -> Cost {
        Cost { needs_free_space: true, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let digest = &self.digest;
        let user = at.user;
        let found =
            state.invitation(digest)?.filter(|found| found.user == 0 && !found.admin && found.is_valid(at.time_ms));
        let Some(invitation) = found else { return refuse(AdminRefusal::BadInvitation) };
        let mut rooms = BTreeSet::new();
        let mut obstacle = None;
        for &room in &invitation.rooms {
            match roles::check_invited(state, at, room) {
                Ok(true) if may_invite(state, room, invitation.by)? => _ = rooms.insert(room),
                Ok(true) => obstacle = Some(AdminRefusal::BadInvitation.into()),
                Ok(false) => {}
                Err(Rejection::Refused(why)) => obstacle = Some(why),
                Err(failed) => return Err(failed),
            }
        }
        if rooms.is_empty() {
            return obstacle.map_or(Ok(Outcome::Done), refuse);
        }
        let mut settings = Vec::new();
        for &room in &rooms {
            settings.extend(state.room(room)?);
        }
        require_capacity(state, at, user, &Vec::from_iter(settings.iter().map(|room| &**room)))?;
        // Otherwise somebody who was removed from a room could return again and again.
        require(!state.has_used(digest, user)?, AdminRefusal::BadInvitation)?;
        state.write(&Change::InvitationUsed { digest, user })?;
        rooms.into_iter().try_for_each(|room| roles::join_invited(state, at, room))?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// Sets a password with a reset link, and logs the user out everywhere. The link is the credential, so the write itself
/// is anonymous. Its outcome is [`Outcome::Resumed`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResetPassword<'a> {
    /// SHA-256 of the link's code.
    pub digest: [u8; 32],
    /// The new credential of the account.
    #[serde(borrow)]
    pub password_hash: StoredCredential<&'a str>,
}

impl Op for ResetPassword<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Anonymous
    }

    fn validate(&self) -> bool {
        self.password_hash.is_bounded()
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let found = state.invitation(&self.digest)?.filter(|found| found.is_reset() && found.is_valid(at.time_ms));
        let Some(Invitation { by, user, .. }) = found else { return refuse(AdminRefusal::BadInvitation) };
        set_password(state, at, user, self.password_hash, Revocation::PasswordReset)?;
        audit::record(state, Context { user: by, ..at }, AdminAct::UseResetLink, Subject::user(user))?;
        Ok(Outcome::Resumed { user })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Prepares a cluster that has no administrator: stores the link that creates the first one, in place of an earlier link.
/// A cluster without accounts also gets its default room, which has no owner until that link is used.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetUp<'a> {
    /// SHA-256 of the link's code.
    pub digest: [u8; 32],
    /// Validity of the link in milliseconds, at most [`INVITATION_VALID_MS_MAX`].
    pub valid_ms: u64,
    /// Settings of the default room.
    #[serde(borrow)]
    pub room: Settings<'a>,
}

impl Op for SetUp<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        self.valid_ms <= INVITATION_VALID_MS_MAX && self.room.validate() && !self.room.archived
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require(state.admins()?.is_empty(), AdminRefusal::NeedsAdmin)?;
        require(state.invitation(&self.digest)?.is_none(), Refusal::Malformed)?;
        if state.policy(Setting::DefaultRoom)?.is_none() && !state.has_accounts()? {
            let id = state.next_ids().conversation;
            let changed = change_number(state);
            let room = &Room { changed, ..self.room.replace(&Room::default(), 0) };
            state.write(&Change::RoomSet { id, room, touched: Some(changed) })?;
            state.write(&Change::PolicySet { setting: Setting::DefaultRoom, value: id })?;
        }
        let rooms = state.policy(Setting::DefaultRoom)?.into_iter().collect();
        state.write(&Change::InvitationsDropped(InvitationFilter::FirstAdmin))?;
        let invitation = &Invitation { admin: true, rooms, ..one_use(at, self.valid_ms) };
        state.write(&Change::InvitationSet { digest: &self.digest, invitation })?;
        audit::record(state, at, AdminAct::Invite, Subject::default())?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}
