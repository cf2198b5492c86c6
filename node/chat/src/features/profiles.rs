//! Status lines, and the pictures of users and rooms. Nodes store a picture as opaque bytes, and never decode the JPEG.

use serde::{Deserialize, Serialize};
use wire::limits::{AVATAR_BYTES_MAX, STATUS_BYTES_MAX};
use wire::replication::command::{AdminRefusal, Outcome, Reach, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::room::{Act, Role};
use wire::v2::{Code, request};

use super::audit;
use super::powers::{Power, require_admin, require_admin_for};
use super::revisions::is_outcome_of_revision;
use super::rooms::{settings, timeline};
use crate::admin::Subject;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::room::{Room, RoomState};
use crate::rule::{Context, RuleResult, change_number, require};
use crate::state::{Change, Lookup, Rows, State};

/// Sets the user's status line.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetStatus<'a> {
    /// The new status: one line of at most [`STATUS_BYTES_MAX`] bytes. An empty text removes the status.
    pub status: &'a str,
}

impl Prepare for request::SetStatus<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        if !is_valid_status(self.status) {
            return Err(Invalid::new(
                Code::Malformed,
                format!("a status is one line of at most {STATUS_BYTES_MAX} bytes"),
            ));
        }
        Ok(EncodedOp::new(&SetStatus { status: self.status }))
    }
}

impl Op for SetStatus<'_> {
    fn cost(&self) -> Cost {
        Cost { notifies_everybody: true, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        is_valid_status(self.status)
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        set_profile(state, at.user, None, Some(self.status))?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// Whether a text is one line of at most [`STATUS_BYTES_MAX`] bytes.
pub(super) fn is_valid_status(status: &str) -> bool {
    status.len() <= STATUS_BYTES_MAX
        && !status.contains(|c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}'))
}

/// Sets or removes the picture of a user or a room. A picture is a JPEG of at most [`AVATAR_BYTES_MAX`] bytes, and no
/// bytes remove the picture.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SetPicture {
    /// Sets the user's own picture.
    Own(Vec<u8>),
    /// `Room(id, jpeg)` sets the picture of a room. The user must be a moderator of the room, or an administrator.
    Room(u64, Vec<u8>),
    /// `Moderate(user)` lets an administrator remove the picture and the status line of the account with the id `user`.
    Moderate(u64),
}

impl Prepare for request::SetPicture<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let invalid =
            || Invalid::new(Code::Malformed, format!("a picture has at most {AVATAR_BYTES_MAX} bytes, in base64"));
        let jpeg = data_encoding::BASE64.decode(self.jpeg.as_bytes()).map_err(|_| invalid())?;
        let op = match (self.conversation, self.user) {
            (0, 0) => SetPicture::Own(jpeg),
            (room, 0) => SetPicture::Room(room, jpeg),
            (0, user) if jpeg.is_empty() => SetPicture::Moderate(user),
            _ => return Err(Invalid::new(Code::Malformed, "the picture of another account can only be removed")),
        };
        if !op.validate() {
            return Err(invalid());
        }
        Ok(EncodedOp::new(&op))
    }
}

impl SetPicture {
    fn jpeg_len(&self) -> usize {
        match self {
            Self::Own(jpeg) | Self::Room(_, jpeg) => jpeg.len(),
            Self::Moderate(_) => 0,
        }
    }
}

impl Op for SetPicture {
    fn cost(&self) -> Cost {
        let text_bytes = self.jpeg_len();
        let notifies_everybody = !matches!(self, Self::Room(..));
        Cost { text_bytes, needs_free_space: text_bytes > 0, notifies_everybody, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        self.jpeg_len() <= AVATAR_BYTES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        match *self {
            Self::Own(ref jpeg) => set_profile(state, at.user, Some(jpeg), None)?,
            Self::Moderate(user) => {
                require_admin(state, at)?;
                require(state.user(user)?.is_some_and(|account| account.live), AdminRefusal::UnknownUser(user))?;
                set_profile(state, user, Some(&[]), Some(""))?;
                audit::record(state, at, AdminAct::RemovePicture, Subject::user(user))?;
            }
            Self::Room(id, ref jpeg) => return change_room_picture(state, at, id, jpeg),
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(is_outcome_of_revision(first))
    }
}

/// Sets or removes the picture of the room `id` for a moderator or an administrator, and posts a notice in the room.
fn change_room_picture<S: State>(state: &mut S, at: Context, id: u64, jpeg: &[u8]) -> RuleResult<S> {
    let (room, role) = settings::manage(state, id, at.user)?;
    let is_moderator = role >= Role::Moderator;
    if !is_moderator {
        require_admin_for(state, at, Power::Sensitive, RoomRefusal::NeedsModerator)?;
    }
    require(room.state == RoomState::Live || jpeg.is_empty(), RoomRefusal::Archived)?;

    // A user who is not a moderator of the room acts as an administrator, and such actions are audited.
    if !is_moderator {
        audit::record(state, at, AdminAct::ConfigureRoom, Subject { room: id, ..Subject::default() })?;
    }
    let mut attributed = Room::clone(&room);
    if at.has_0_3_rules() {
        attributed.authors.picture = at.user;
    }
    set_room_picture(state, id, &attributed, jpeg)?;
    if at.has_0_2_rules() && !jpeg.is_empty() {
        state.write(&Change::RoomAttributed { room: id, by: at.user })?;
    }
    if room.state == RoomState::Live {
        timeline::add_notice(state, at, id, (Act::SetPicture, &[], ""))?;
    }
    Ok(Outcome::RoomChanged(Reach { notified: room.size, added: 0 }))
}

/// Sets the picture and the status line of the account `id`. `None` keeps the current value, and an empty value removes
/// it. Does nothing for a deleted account.
pub(super) fn set_profile<S: State>(
    state: &mut S,
    id: u64,
    jpeg: Option<&[u8]>,
    status: Option<&str>,
) -> Result<(), S::Error> {
    let Some(before) = state.person(id)?.filter(|person| person.live) else { return Ok(()) };
    let picture = match jpeg {
        Some(jpeg) => store_picture(state, Owner::User(id), jpeg)?,
        None => before.picture,
    };
    let status = status.unwrap_or(&before.status);
    let changed = change_number(state);
    state.write(&Change::ProfileSet { id, picture, status, changed })
}

/// Replaces the picture of the room `id` without checking permissions. `before` is the current row of the room.
pub(super) fn set_room_picture<S: State>(state: &mut S, id: u64, before: &Room, jpeg: &[u8]) -> Result<(), S::Error> {
    let picture = store_picture(state, Owner::Room(id), jpeg)?;
    let changed = change_number(state);
    let room = Room { picture, changed, ..before.clone() };
    state.write(&Change::RoomSet { id, room: &room, touched: Some(changed) })
}

/// The account or room to which a picture belongs.
enum Owner {
    User(u64),
    Room(u64),
}

/// Replaces the stored picture of `owner`, and returns the id of the new picture. An empty `jpeg` removes the picture,
/// and the id is then 0.
fn store_picture<S: State>(state: &mut S, owner: Owner, jpeg: &[u8]) -> Result<u64, S::Error> {
    let id = if jpeg.is_empty() { 0 } else { change_number(state) };
    state.write(&match owner {
        Owner::User(user) => Change::PictureSet { user, room: 0, id, jpeg },
        Owner::Room(room) => Change::PictureSet { user: 0, room, id, jpeg },
    })?;
    Ok(id)
}
