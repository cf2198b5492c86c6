//! Frames between the gRPC thread and the service. Messages of `samira.v2` use the field names of the v2 dialect, so
//! they are serialized without conversion.

use proto::v2 as pb;
use serde::ser::SerializeMap;
use serde::{Deserialize, Serialize, Serializer};
use tonic::Status;
use wire::codec::Codec;
use wire::frame;
use wire::v2::event::Bye;
use wire::v2::reply::{Error, Session};

/// A request under its name in the v2 dialect; see [`wire::v2::FromClient`].
pub(super) struct ToService<'r, R> {
    pub(super) id: u64,
    pub(super) name: &'static str,
    pub(super) request: &'r R,
}

impl<R: Serialize> Serialize for ToService<'_, R> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut pairs = serializer.serialize_map(Some(2))?;
        pairs.serialize_entry("id", &self.id)?;
        pairs.serialize_entry(self.name, self.request)?;
        pairs.end()
    }
}

/// A reply or an event, of which one field holds the content; see [`wire::v2::FromNode`].
#[derive(Deserialize)]
pub(super) struct FromService<'a> {
    /// Id of the answered request; `None` for an event.
    pub(super) re: Option<u64>,
    #[serde(borrow)]
    pub(super) error: Option<Error<'a>>,
    pub(super) done: Option<pb::Done>,
    #[serde(borrow)]
    pub(super) session: Option<Session<'a>>,
    pub(super) changes: Option<pb::Changes>,
    pub(super) conversations: Option<pb::Conversations>,
    pub(super) opened: Option<pb::Conversation>,
    pub(super) messages: Option<pb::Messages>,
    pub(super) sent: Option<pb::Sent>,
    pub(super) removed: Option<pb::Count>,
    pub(super) users: Option<pb::People>,
    pub(super) profile: Option<pb::Account>,
    pub(super) devices: Option<pb::Devices>,
    pub(super) lost: Option<pb::Lost>,
    pub(super) members: Option<pb::Members>,
    pub(super) revisions: Option<pb::Revisions>,
    pub(super) policy: Option<pb::Policy>,
    pub(super) accounts: Option<pb::Accounts>,
    pub(super) invitations: Option<pb::Invitations>,
    pub(super) reports: Option<pb::Reports>,
    pub(super) audit: Option<pb::AuditLog>,
    pub(super) health: Option<pb::Health>,
    pub(super) found: Option<pb::Found>,
    pub(super) mentioned: Option<pb::Mentioned>,
    pub(super) roll_call: Option<pb::RollCall>,
    pub(super) image: Option<pb::Image>,
    pub(super) push: Option<pb::Push>,
    pub(super) transfer: Option<pb::Transfer>,
    pub(super) message: Option<pb::Message>,
    pub(super) deleted: Option<pb::Deleted>,
    pub(super) mark: Option<pb::Moved>,
    pub(super) update: Option<pb::Changes>,
    pub(super) typing: Option<pb::Typing>,
    pub(super) presence: Option<pb::Presence>,
    pub(super) nodes: Option<pb::Nodes>,
    pub(super) room: Option<pb::RoomChanged>,
    pub(super) edited: Option<pb::Edited>,
    pub(super) reacted: Option<pb::Reacted>,
    pub(super) annotated: Option<pb::Annotated>,
    #[serde(borrow)]
    pub(super) bye: Option<Bye<'a>>,
}

impl<'a> FromService<'a> {
    /// Decodes a frame of the service.
    ///
    /// # Errors
    /// `Internal` for an unreadable frame, which cannot occur because both ends are in one process.
    pub(super) fn decode(bytes: &'a mut [u8]) -> Result<Self, Status> {
        let body = frame::body(Codec::Samira2, bytes);
        wire::samira2::from_slice(body).map_err(|error| Status::internal(format!("malformed reply: {error}")))
    }
}
