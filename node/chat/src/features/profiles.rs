//! Status lines, and the pictures of people and rooms. Nodes never decode a picture.

use serde::{Deserialize, Serialize};
use wire::limits::{AVATAR_BYTES_MAX, STATUS_BYTES_MAX};
use wire::replication::command::{AdminRefusal, Outcome, Reach, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::room::{Act, Role};
use wire::v2::{Code, request};

use super::audit;
use super::revisions::is_outcome_of_revision;
use super::rooms::{settings, timeline};
use crate::admin::Subject;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::room::{Room, RoomState};
use crate::rule::{Context, RuleResult, change_number, require};
use crate::state::{Change, Lookup, Rows, State};

/// Sets the user's status line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetStatus<'a> {
    /// The line, at most [`STATUS_BYTES_MAX`] bytes.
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

/// Sets or removes a picture. Its bytes are at most [`AVATAR_BYTES_MAX`], and empty for none.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SetPicture {
    /// That of the user.
    Own(Vec<u8>),
    /// That of the room with this id, which needs a moderator.
    Room(u64, Vec<u8>),
    /// Removes the picture and the status of the account with this id, which needs an administrator.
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
        op.validate().then(|| EncodedOp::new(&op)).ok_or_else(invalid)
    }
}

impl SetPicture {
    fn bytes(&self) -> usize {
        if let Self::Own(jpeg) | Self::Room(_, jpeg) = self { jpeg.len() } else { 0 }
    }
}

impl Op for SetPicture {
    fn cost(&self) -> Cost {
        let text_bytes = self.bytes();
        let notifies_everybody = !matches!(self, Self::Room(..));
        Cost { text_bytes, needs_free_space: text_bytes > 0, notifies_everybody, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        self.bytes() <= AVATAR_BYTES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        match *self {
            Self::Own(ref jpeg) => set_profile(state, at.user, Some(jpeg), None)?,
            Self::Moderate(user) => {
                audit::require_admin(state, at)?;
                require(state.user(user)?.is_some_and(|account| account.live), AdminRefusal::UnknownUser(user))?;
                set_profile(state, user, Some(&[]), Some(""))?;
                audit::record(state, at, AdminAct::RemovePicture, Subject::user(user))?;
            }
            Self::Room(id, ref jpeg) => {
                let (room, own, is_admin) = settings::manage(state, id, at.user)?;
                require(own >= Role::Moderator || is_admin, RoomRefusal::NeedsModerator)?;
                require(room.state == RoomState::Live || jpeg.is_empty(), RoomRefusal::Archived)?;
                if own < Role::Moderator {
                    audit::record(state, at, AdminAct::ConfigureRoom, Subject { room: id, ..Subject::default() })?;
                }
                set_room_picture(state, id, &room, jpeg)?;
                if room.state == RoomState::Live {
                    timeline::add_notice(state, at, id, (Act::SetPicture, &[], ""))?;
                }
                return Ok(Outcome::RoomChanged(Reach { notified: room.size, added: 0 }));
            }
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(is_outcome_of_revision(first))
    }
}

/// Replaces the parts of a profile that are given, unless the account is deleted.
pub(super) fn set_profile<S: State>(
    state: &mut S,
    id: u64,
    jpeg: Option<&[u8]>,
    status: Option<&str>,
) -> Result<(), S::Error> {
    let Some(was) = state.person(id)?.filter(|person| person.live) else { return Ok(()) };
    let picture = jpeg.map_or(Ok(was.picture), |jpeg| store(state, id, 0, jpeg))?;
    let changed = change_number(state);
    state.write(&Change::ProfileSet { id, picture, status: status.unwrap_or(&was.status), changed })
}

pub(super) fn set_room_picture<S: State>(state: &mut S, id: u64, was: &Room, jpeg: &[u8]) -> Result<(), S::Error> {
    let picture = store(state, 0, id, jpeg)?;
    let changed = change_number(state);
    state.write(&Change::RoomSet { id, room: &Room { picture, changed, ..was.clone() }, touched: Some(changed) })
}

/// Stores a picture and returns its id, or 0 if it is empty.
fn store<S: State>(state: &mut S, user: u64, room: u64, jpeg: &[u8]) -> Result<u64, S::Error> {
    let id = if jpeg.is_empty() { 0 } else { change_number(state) };
    state.write(&Change::PictureSet { user, room, id, jpeg }).map(|()| id)
}
