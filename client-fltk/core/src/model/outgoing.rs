//! Outbox entries: this device's pending writes.

use std::fmt;

use serde::{Deserialize, Serialize};
use wire::codec::Codec;
use wire::samira2::table;
use wire::v2::{Code, FromClient, Request, reply, request};

use super::{Attachment, Delivery, Forwarding, Model, Record, References, Text};

/// Recipient of a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Target {
    /// Conversation that this device knows, by id.
    Conversation(u64),
    /// Whoever has this user name when the message arrives. After [`wire::limits::NAME_RESERVATION_MS`] the name of a deleted
    /// account may have a new owner, so a message that has waited as long is refused.
    Username(String),
    /// Account, whoever has its name when the message arrives.
    Account {
        /// User id of the account.
        user: u64,
        /// Name of the account when the message was written.
        username: String,
    },
}

impl Target {
    fn send<'a>(&'a self, text: &'a str, references: &'a References) -> request::Send<'a> {
        let reply_to = references.reply_to;
        let mentions = references.mentions.clone();
        let files = references.files.iter().map(Attachment::wire).collect();
        let send = request::Send { text, reply_to, mentions, files, ..request::Send::default() };
        match self {
            Self::Conversation(conversation) => request::Send { conversation: *conversation, ..send },
            Self::Username(username) => request::Send { username, ..send },
            Self::Account { user, username } => request::Send { user: *user, username, ..send },
        }
    }
}

/// Write that the cluster must apply exactly once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Write {
    /// Sends a message. It is not encoded, because the model shows it and matches it with its echo.
    Send {
        /// Recipient of the message.
        to: Target,
        /// Text of the message, or the caption of its attachments.
        text: Text,
        /// Reply, mentions and attachments. The program stores the bytes of each under its key.
        references: References,
    },
    /// Any other idempotent write.
    Request {
        /// Request to send. The engine sets its sequence number.
        request: EncodedRequest,
        /// Expected result, which [`Model::record`] shows until the write is refused or the real record has arrived.
        record: Option<Record>,
    },
}

/// Request as a SAMIRA/2 message, without an id and a sequence number. Debug output shows only its name and length.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EncodedRequest(pub(crate) Vec<u8>);

impl EncodedRequest {
    pub(crate) fn new(mut request: Request<'_>) -> Self {
        request.set_seq(0);
        let message = FromClient { id: 0, request: Some(request) };
        let mut bytes = Vec::new();
        table::append_frame(&message, &mut bytes);
        Self(wire::frame::body(Codec::Samira2, &mut bytes).to_vec())
    }

    /// Decodes the request; `None` if this build does not know it.
    #[must_use]
    pub fn decode(&self) -> Option<Request<'_>> {
        table::read::<FromClient<'_>>(&self.0).ok()?.request
    }

    /// Length of the encoded request, in bytes.
    #[must_use]
    pub fn encoded_len(&self) -> usize {
        self.0.len()
    }

    /// Value of the request's key `conversation`, whatever its kind; `None` if it has none.
    #[must_use]
    pub fn conversation(&self) -> Option<u64> {
        let request = self.decode()?;
        let name = request.name();
        serde_json::to_value(FromClient { id: 0, request: Some(request) }).ok()?[name]["conversation"].as_u64()
    }

    /// Whether the request may refer to ids or message numbers, which mean something else after a history change. A
    /// new request counts as such until it is listed here, because refusing it destroys nothing.
    #[must_use]
    pub fn depends_on_history(&self) -> bool {
        !matches!(self.decode(), Some(Request::Nickname(_) | Request::ViewLimit(_)))
    }
}

impl fmt::Debug for EncodedRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.decode().map_or("unknown", |request| request.name());
        write!(f, "EncodedRequest({name}, {} bytes)", self.0.len())
    }
}

impl Write {
    /// Makes a message that is no reply and mentions nobody.
    #[must_use]
    pub fn send(to: Target, text: Text) -> Self {
        Self::Send { to, text, references: References::default() }
    }

    /// Makes a forward of the message `number` of `source`, which shows `text` while it waits. `to` must not be a mere name.
    #[must_use]
    pub fn forward(to: Target, (source, number): (u64, u64), text: Text) -> Self {
        let forwarding = Some(Forwarding::Copy { source, number });
        Self::Send { to, text, references: References { forwarded: true, forwarding, ..References::default() } }
    }

    /// The part that the write plays in a forward, if any.
    #[must_use]
    pub fn forwarding(&self) -> Option<Forwarding> {
        match self {
            Self::Send { references, .. } => references.forwarding,
            Self::Request { .. } => None,
        }
    }

    /// Whether it holds the text of a message.
    #[must_use]
    pub fn has_text(&self) -> bool {
        match self {
            Self::Send { .. } => true,
            Self::Request { request, .. } => matches!(request.decode(), Some(Request::Edit(_))),
        }
    }

    /// Makes a write of a request, whose sequence number is ignored. A message carries no `record`.
    #[must_use]
    pub fn new(request: Request<'_>, record: Option<Record>) -> Self {
        let Request::Send(send) = request else {
            return Self::Request { request: EncodedRequest::new(request), record };
        };
        let to = match (send.conversation, send.user) {
            (0, 0) => Target::Username(send.username.to_owned()),
            (0, user) => Target::Account { user, username: send.username.to_owned() },
            (conversation, _) => Target::Conversation(conversation),
        };
        Self::Send {
            to,
            text: send.text.into(),
            references: References {
                reply_to: send.reply_to,
                mentions: send.mentions,
                files: send.files.iter().map(Attachment::from).collect(),
                ..References::default()
            },
        }
    }

    /// Request to send with the sequence number `seq`; `None` if this build does not know it.
    #[must_use]
    pub fn request(&self, seq: u64) -> Option<Request<'_>> {
        let mut request = match self {
            Self::Send { to, .. } if let Some(Forwarding::Copy { source, number }) = self.forwarding() => {
                let (conversation, user) = match *to {
                    Target::Conversation(conversation) => (conversation, 0),
                    Target::Account { user, .. } => (0, user),
                    Target::Username(_) => return None,
                };
                Request::Forward(request::Forward { conversation, user, source, number, seq: 0 })
            }
            // The name is only for display.
            Self::Send { to: to @ Target::Account { .. }, text, references } => {
                Request::Send(request::Send { username: "", ..to.send(text, references) })
            }
            Self::Send { to, text, references } => Request::Send(to.send(text, references)),
            Self::Request { request, .. } => request.decode()?,
        };
        request.set_seq(seq);
        Some(request)
    }

    /// The uploads that must be stored before the write is sent. The program keeps the bytes of each under its key.
    #[must_use]
    pub fn uploads(&self) -> Vec<wire::v2::file::Blob<'_>> {
        match self {
            Self::Send { references, .. } => references.blobs().map(|blob| blob.wire()).collect(),
            Self::Request { request, .. } => {
                let Some(Request::Report(report)) = request.decode() else { return Vec::new() };
                report.screenshots.iter().flat_map(|one| one.preview.into_iter().chain([one.content])).collect()
            }
        }
    }

    /// Record that the write is expected to produce, if it has one.
    #[must_use]
    pub fn record(&self) -> Option<&Record> {
        match self {
            Self::Send { .. } => None,
            Self::Request { record, .. } => record.as_ref(),
        }
    }

    /// Whether the write creates a room, or changes its settings or members.
    #[must_use]
    pub fn changes_room(&self) -> bool {
        let Self::Request { request, .. } = self else { return false };
        matches!(
            request.decode(),
            Some(
                Request::Create(_)
                    | Request::Configure(_)
                    | Request::SetRole(_)
                    | Request::Accept(_)
                    | Request::Webhook(_)
                    | Request::SetAlarms(_)
                    | Request::EndAlarm(_)
                    | Request::SetPolicy(request::SetPolicy { conversation: 1.., .. })
            )
        )
    }

    /// Whether the write raises, answers or ends an alarm. It then overtakes all other writes.
    #[must_use]
    pub fn is_urgent(&self) -> bool {
        let Self::Request { request, .. } = self else { return false };
        matches!(request.decode(), Some(Request::Alarm(_) | Request::Answer(_) | Request::EndAlarm(_)))
    }

    /// Whether the write is a message. Messages stay visible until they are in their conversation, or were cancelled.
    #[must_use]
    pub fn is_send(&self) -> bool {
        matches!(self, Self::Send { .. })
    }
}

/// Why a request or a write was refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    /// Error code, for programs.
    pub code: Code,
    /// Explanation, human-readable.
    pub text: String,
}

impl From<&reply::Error<'_>> for Refusal {
    fn from(error: &reply::Error<'_>) -> Self {
        Self { code: error.code, text: error.text.to_owned() }
    }
}

/// Progress of a write.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriteState {
    /// The write is only on the local disk. It has no sequence number yet, and can be cancelled.
    Queued,
    /// The write has a sequence number and may have been sent. Its outcome is unknown.
    Sent,
    /// The cluster has stored the message, but its echo has not arrived yet.
    Stored {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in the conversation.
        number: u64,
    },
    /// The cluster has applied a write that carries a [`Record`] or changes a room, and no `sync` has fetched the result
    /// since.
    Applied,
    /// The write was not applied. Only a message refused for lack of disk space may become `Queued` again.
    Refused(Refusal),
    /// Like `Sent`, but the write makes way for an urgent one. A no-op is sent with its sequence number, and the write
    /// becomes `Queued` again unless it turns out to be stored.
    Overtaken,
}

impl WriteState {
    /// Whether the write has a sequence number and no outcome yet.
    #[must_use]
    pub fn awaits_outcome(&self) -> bool {
        matches!(self, Self::Sent | Self::Overtaken)
    }
}

/// Write in the outbox, with its delivery status.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outgoing {
    /// Key of the write on this device. Keys rise in the order in which writes were queued.
    pub key: u64,
    /// Per-device sequence number, assigned when the write is first sent; 0 before.
    pub seq: u64,
    /// Content of the write.
    pub write: Write,
    /// Time at which the write was queued, in Unix milliseconds.
    pub created_ms: u64,
    /// Progress of the write.
    pub state: WriteState,
}

impl Outgoing {
    /// Whether the write has no final outcome yet.
    #[must_use]
    pub fn is_unanswered(&self) -> bool {
        self.state == WriteState::Queued || self.state.awaits_outcome()
    }

    /// Whether the write is a message that waits until its files are uploaded.
    #[must_use]
    pub fn is_uploading(&self) -> bool {
        let has_files = matches!(&self.write, Write::Send { references, .. } if !references.files.is_empty());
        has_files && self.state == WriteState::Queued
    }

    /// Whether the write was waiting when the device was logged out, so that the user decides whether it is sent.
    #[must_use]
    pub fn needs_confirmation(&self) -> bool {
        matches!(self.state, WriteState::Refused(Refusal { code: Code::Revoked | Code::Undecided, .. }))
    }
}

impl Model {
    /// Delivery status of a pending message.
    #[must_use]
    pub fn outgoing_delivery(&self, outgoing: &Outgoing) -> Delivery {
        match outgoing.state {
            WriteState::Stored { conversation, number } => self.delivery(conversation, number),
            _ => Delivery::Queued,
        }
    }

    /// For each message that [needs the user's confirmation](Outgoing::needs_confirmation), the id of its conversation.
    pub fn unconfirmed_conversations(&self) -> impl Iterator<Item = u64> {
        let unconfirmed = self.outbox.values().filter(|outgoing| outgoing.needs_confirmation());
        let ids = unconfirmed.filter_map(|outgoing| match &outgoing.write {
            Write::Send { to, .. } => self.conversation_of(to),
            Write::Request { .. } => None,
        });
        ids.filter(|id| self.conversations.contains_key(id))
    }

    /// Pending messages for a conversation, in the order in which they were written.
    pub fn outgoing(&self, conversation: u64) -> impl Iterator<Item = &Outgoing> {
        self.outbox.values().filter(move |outgoing| match (&outgoing.state, &outgoing.write) {
            (WriteState::Stored { conversation: stored, .. }, _) => *stored == conversation,
            (_, Write::Send { to, .. }) => self.conversation_of(to) == Some(conversation),
            (_, Write::Request { .. }) => false,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recipient_name_is_stored_but_only_the_id_is_sent() {
        let write = Write::send(Target::Account { user: 9, username: "bo".into() }, "x".into());
        let sent = request::Send { user: 9, text: "x", seq: 4, ..request::Send::default() };
        assert_eq!(write.request(4), Some(Request::Send(sent)));
    }

    #[test]
    fn debug_output_hides_the_content_of_a_request() {
        let write = Write::new(Request::Nickname(request::Nickname { nickname: "secret", seq: 0 }), None);
        assert_eq!(format!("{write:?}"), "Request { request: EncodedRequest(nickname, 12 bytes), record: None }");
    }
}
