//! Background requests for data that the model lacks: revisions (such as edits and deletions), the newest message of a
//! conversation with a backlog, and the summaries, unread messages, truncated texts and member names of rooms.
//!
//! The requests are derived from the model in each turn, so no state in this module has to survive a reconnect or a
//! restart.

use std::collections::BTreeMap;

use wire::limits::{PEOPLE_PER_REPLY_MAX, RETRY_MS_MAX, ROOM_UNREAD_MAX};
use wire::time::Millis;
use wire::v2::{Code, Reply, Request, request};

use super::local::Local;
use crate::model::delta::{of_erasures, of_revisions};
use crate::model::{
    Conversation, Delta, Message, MessageSource, Model, Outgoing, Person, Revision, Room, RoomChange, Target, Write,
    WriteState,
};

/// Maximum number of background requests in flight. The limit leaves capacity for the user's commands when a member of
/// hundreds of rooms reconnects.
const FETCHES_MAX: usize = 16;

/// Minimum interval between fetches of one room's summary, and before a request that made no progress is repeated.
const REFETCH_MS: u64 = 1_000;

/// Interval at which the copy of a room that the user has left is checked. Deleted text must be gone within 24 hours.
const FORMER_ROOM_CHECK_MS: u64 = 6 * 60 * 60 * 1_000;

/// One background request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Fetch {
    Revisions {
        conversation: u64,
        after: u64,
    },
    /// Asks what to erase from the copy of a room that the user has left.
    Erasures {
        conversation: u64,
        after: u64,
    },
    /// Fetches the summary of a room. `revised` and `read` are the room's latest revision and the user's read position
    /// when the request was made. If either has changed when the reply arrives, the reply is ignored as out of date.
    Summary {
        conversation: u64,
        revised: u64,
        read: u64,
    },
    Page {
        conversation: u64,
        before: u64,
        limit: u64,
    },
    People(Vec<u64>),
}

/// The subject of a background request. At most one request for each slot is in flight. The numbers are conversation
/// ids.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Slot {
    Revisions(u64),
    Erasures(u64),
    Summary(u64),
    Page(u64),
    People,
}

impl Fetch {
    pub(super) fn request(&self) -> Request<'static> {
        match *self {
            Self::Revisions { conversation, after } => {
                Request::Revisions(request::Revisions { conversation, after, limit: 0, former: false })
            }
            Self::Erasures { conversation, after } => {
                Request::Revisions(request::Revisions { conversation, after, limit: 0, former: true })
            }
            Self::Summary { conversation, .. } => {
                Request::Conversations(request::Page { conversation, ..Default::default() })
            }
            Self::Page { conversation, before, limit } => {
                Request::History(request::History { conversation, after: 0, before, limit, ..Default::default() })
            }
            Self::People(ref users) => Request::People(request::People { users: users.clone() }),
        }
    }

    fn slot(&self) -> Slot {
        match *self {
            Self::Revisions { conversation, .. } => Slot::Revisions(conversation),
            Self::Erasures { conversation, .. } => Slot::Erasures(conversation),
            Self::Summary { conversation, .. } => Slot::Summary(conversation),
            Self::Page { conversation, .. } => Slot::Page(conversation),
            Self::People(_) => Slot::People,
        }
    }
}

/// Paces the background requests of one connection.
#[derive(Debug, Default)]
pub(super) struct Fetcher {
    in_flight: Vec<Slot>,
    /// For each paused slot, the time at which it may be used again.
    paused: BTreeMap<Slot, Millis>,
}

impl Fetcher {
    /// Returns the requests to send now. Requests for the conversation on screen (`view`) come before those for other
    /// conversations.
    pub(super) fn due(&self, local: &Local, view: Option<u64>) -> Vec<Fetch> {
        let is_free = |slot| !self.in_flight.contains(&slot) && !self.paused.contains_key(&slot);
        let conversations = &local.model.conversations;
        let on_screen = view.and_then(|id| conversations.get(&id));
        let others = conversations.values().filter(|found| Some(found.id) != view);
        let for_conversations = on_screen.into_iter().chain(others).flat_map(|found| wanted(found, &local.model, view));

        let capacity = FETCHES_MAX.saturating_sub(self.in_flight.len());
        names(local).into_iter().chain(for_conversations).filter(|fetch| is_free(fetch.slot())).take(capacity).collect()
    }

    /// Whether a node has answered the last request for the erasures of a room, and no further one is due.
    pub(super) fn has_checked(&self, room: u64) -> bool {
        self.paused.contains_key(&Slot::Erasures(room))
    }

    pub(super) fn sent(&mut self, fetch: &Fetch) {
        self.in_flight.push(fetch.slot());
    }

    /// Applies the reply to `fetch`, and frees or pauses its slot. `reply` is `None` if its type is unknown to this
    /// client.
    pub(super) fn handle_reply(
        &mut self,
        local: &mut Local,
        fetch: &Fetch,
        reply: Option<&Reply<'_>>,
        view: Option<u64>,
    ) {
        let mut pause_ms = REFETCH_MS;
        match (fetch, reply) {
            (&Fetch::Revisions { conversation, after }, Some(Reply::Revisions(revisions))) => {
                local.change_existing(conversation, of_revisions(conversation, after, revisions));
            }
            (&Fetch::Erasures { conversation, after }, Some(Reply::Revisions(erasures))) if !erasures.stale => {
                local.change_existing(conversation, of_erasures(conversation, erasures));
                pause_ms = if erasures.more && erasures.cursor > after { 0 } else { FORMER_ROOM_CHECK_MS };
            }
            (Fetch::Erasures { .. }, Some(Reply::Error(error))) if error.code == Code::NoSuchConversation => {
                pause_ms = FORMER_ROOM_CHECK_MS;
            }
            (&Fetch::Summary { conversation, .. }, Some(Reply::Conversations(list))) => {
                if let Some(summary) = list.conversations.iter().find(|summary| summary.conversation == conversation)
                    && !list.stale
                    && is_wanted(local, fetch, view)
                {
                    let change = RoomChange::Recounted(Box::new(summary.into()));
                    local.change(Delta::Room { conversation, change });
                }
            }
            (&Fetch::Page { conversation, before, .. }, Some(Reply::Messages(messages))) => {
                local.add_page(conversation, before, messages);
            }
            (Fetch::People(asked), Some(Reply::Users(users))) if !users.stale => {
                local.add_people(users.people.iter().map(Person::from));
                for user in asked {
                    local.unnamed.remove(user);
                }
            }
            (_, Some(Reply::Error(error))) => pause_ms = error.retry_ms.clamp(REFETCH_MS, RETRY_MS_MAX),
            _ => {}
        }
        let slot = fetch.slot();
        self.in_flight.retain(|&open| open != slot);
        let is_paced = matches!(slot, Slot::Summary(_) | Slot::Erasures(_)) && pause_ms > 0;
        if is_paced || matches!(reply, Some(Reply::Error(_))) || is_wanted(local, fetch, view) {
            self.paused.insert(slot, local.now().after(pause_ms));
        }
    }

    /// When [`Fetcher::handle_timeout`] must be called next to end the pause of a slot.
    pub(super) fn poll_timeout(&self) -> Option<Millis> {
        self.paused.values().copied().min()
    }

    pub(super) fn handle_timeout(&mut self, now: Millis) {
        self.paused.retain(|_, until| now < *until);
    }
}

/// Whether the current model would produce exactly this request again.
fn is_wanted(local: &Local, fetch: &Fetch, view: Option<u64>) -> bool {
    let (Slot::Revisions(id) | Slot::Erasures(id) | Slot::Summary(id) | Slot::Page(id)) = fetch.slot() else {
        return names(local).as_ref() == Some(fetch);
    };
    local.model.conversations.get(&id).is_some_and(|room| wanted(room, &local.model, view).contains(fetch))
}

/// Returns the request for the next batch of users whose names are unknown.
fn names(local: &Local) -> Option<Fetch> {
    let users: Vec<_> = local.unnamed.iter().copied().take(PEOPLE_PER_REPLY_MAX).collect();
    (!users.is_empty()).then_some(Fetch::People(users))
}

/// Returns the requests that would fetch the data missing from one conversation.
fn wanted(found: &Conversation, model: &Model, view: Option<u64>) -> Vec<Fetch> {
    let conversation = found.id;
    let me = model.me();
    let mut fetches = Vec::new();
    if found.lacks_revisions() {
        fetches.push(Fetch::Revisions { conversation, after: found.revisions.known });
    }
    if let Some(after) = found.erased_upto() {
        fetches.push(Fetch::Erasures { conversation, after });
    }

    let Some(room) = found.room.as_ref().filter(|room| room.role.is_member()) else {
        // For a direct conversation with a backlog, the node pushes only a summary without a preview. So the newest
        // message has to be fetched.
        if found.lacks_newest() {
            fetches.push(Fetch::Page { conversation, before: found.last_number.saturating_add(1), limit: 1 });
        }
        return fetches;
    };

    if room.outdated || room.needs_settings_refetch() {
        fetches.push(Fetch::Summary { conversation, revised: found.revisions.latest, read: found.read_by(me) });
    }

    let mut missing = unread_gap(found, me);
    if missing.is_none() && view == Some(conversation) {
        missing = cut_text(found);
    }
    if let Some((first, last)) = missing {
        let limit = (last - first + 1).min(ROOM_UNREAD_MAX);
        fetches.push(Fetch::Page { conversation, before: last.saturating_add(1), limit });
    }
    fetches
}

/// Returns the first and last number of the newest range of unread messages that this device does not have. Returns
/// `None` if there is no such range, or if the unread count has already reached [`ROOM_UNREAD_MAX`].
fn unread_gap(room: &Conversation, me: u64) -> Option<(u64, u64)> {
    if room.unheld == 0 || room.unread(me) >= ROOM_UNREAD_MAX {
        return None;
    }
    room.spans.missing(room.read(me).max(room.cleared).saturating_add(1), room.last_number).last()
}

/// Finds the newest message in memory whose text is truncated, and returns its number as both ends of a range.
fn cut_text(room: &Conversation) -> Option<(u64, u64)> {
    room.messages.values().rfind(|message| message.is_cut()).map(|message| (message.number, message.number))
}

/// Removes acknowledged messages from the outbox if their echo (the node's stored copy) can no longer be fetched.
///
/// If the user has left the room, the outbox's copy is added to the conversation in place of the echo. If the room was
/// deleted, the message is dropped.
pub(super) fn release_stored_messages(local: &mut Local) {
    let model = &local.model;
    let mut deltas = Vec::new();
    for outgoing in model.outbox.values() {
        let (
            &WriteState::Stored { conversation, number },
            Write::Send { to: Target::Conversation(_), text, references },
        ) = (&outgoing.state, &outgoing.write)
        else {
            continue;
        };
        match model.conversations.get(&conversation) {
            Some(_) if model.room(conversation).is_some_and(Room::is_deleted) => {
                let is_stored = |other: &Outgoing| matches!(other.state, WriteState::Stored { .. });
                if model.outgoing(conversation).all(is_stored) {
                    deltas.push(Delta::RoomRemoved { conversation });
                }
            }
            Some(found) if found.is_left() => {
                let message = Message::from_outbox(number, model.me(), outgoing.created_ms, text, references);
                deltas.push(Delta::Message { conversation, message, source: MessageSource::Outbox });
                // The local copy may have missed any edit or deletion. Mark it as current at revision 0, so that all
                // revisions are fetched if the user joins the room again.
                deltas.push(Delta::Revised { conversation, revision: Revision::ReadAt(0) });
            }
            None if model.synced => {}
            Some(_) | None => continue,
        }
        deltas.push(Delta::Dropped { key: outgoing.key });
    }
    local.change_all(deltas);
}
