//! Background requests: revisions, the newest message of a backlog, and for rooms summaries, unread messages, cut texts
//! and names.
//!
//! What is missing follows from the model, so nothing here has to survive a reconnect or a restart.

use std::collections::BTreeMap;

use wire::limits::{PEOPLE_PER_REPLY_MAX, RETRY_MS_MAX, ROOM_UNREAD_MAX};
use wire::time::Millis;
use wire::v2::{Reply, Request, request};

use super::local::Local;
use crate::model::delta::of_revisions;
use crate::model::{
    Conversation, Delta, Message, MessageSource, Model, Outgoing, Person, Revision, Room, RoomChange, Target, Write,
    WriteState,
};

/// Maximum background requests in flight. A user in hundreds of rooms keeps capacity for commands after a reconnect.
const FETCHES_MAX: usize = 16;

/// Minimum interval between fetches of one room's summary, and before a request that made no progress is repeated.
const REFETCH_MS: u64 = 1_000;

/// One background request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Fetch {
    Revisions {
        conversation: u64,
        after: u64,
    },
    /// `revised` and `read` are the room's at the time of the request. If they change, the reply may be too old.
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

/// Requests with the same slot are sent one at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Slot {
    Revisions(u64),
    Summary(u64),
    Page(u64),
    People,
}

impl Fetch {
    pub(super) fn request(&self) -> Request<'static> {
        match *self {
            Self::Revisions { conversation, after } => {
                Request::Revisions(request::Revisions { conversation, after, limit: 0 })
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
    /// Time until which a slot is not used.
    paused: BTreeMap<Slot, Millis>,
}

impl Fetcher {
    /// Requests to send now, those for the conversation in `view` first.
    pub(super) fn due(&self, local: &Local, view: Option<u64>) -> Vec<Fetch> {
        let is_free = |slot| !self.in_flight.contains(&slot) && !self.paused.contains_key(&slot);
        let conversations = &local.model.conversations;
        let others = conversations.values().filter(|found| Some(found.id) != view);
        let rooms = view.and_then(|id| conversations.get(&id)).into_iter().chain(others);
        let wanted = names(local).into_iter().chain(rooms.flat_map(|room| wanted(room, &local.model, view)));
        wanted.filter(|fetch| is_free(fetch.slot())).take(FETCHES_MAX.saturating_sub(self.in_flight.len())).collect()
    }

    pub(super) fn sent(&mut self, fetch: &Fetch) {
        self.in_flight.push(fetch.slot());
    }

    /// Applies a reply; `None` is one that this client does not know.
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
                asked.iter().for_each(|user| _ = local.unnamed.remove(user));
            }
            (_, Some(Reply::Error(error))) => pause_ms = error.retry_ms.clamp(REFETCH_MS, RETRY_MS_MAX),
            _ => {}
        }
        let slot = fetch.slot();
        self.in_flight.retain(|&open| open != slot);
        if matches!(slot, Slot::Summary(_)) || matches!(reply, Some(Reply::Error(_))) || is_wanted(local, fetch, view) {
            self.paused.insert(slot, local.now().after(pause_ms));
        }
    }

    /// Time at which [`Fetcher::handle_timeout`] is due.
    pub(super) fn poll_timeout(&self) -> Option<Millis> {
        self.paused.values().copied().min()
    }

    pub(super) fn handle_timeout(&mut self, now: Millis) {
        self.paused.retain(|_, until| now < *until);
    }
}

/// Whether the model, as it is now, calls for exactly this request.
fn is_wanted(local: &Local, fetch: &Fetch, view: Option<u64>) -> bool {
    let (Slot::Revisions(id) | Slot::Summary(id) | Slot::Page(id)) = fetch.slot() else {
        return names(local).as_ref() == Some(fetch);
    };
    local.model.conversations.get(&id).is_some_and(|room| wanted(room, &local.model, view).contains(fetch))
}

fn names(local: &Local) -> Option<Fetch> {
    let users: Vec<_> = local.unnamed.iter().copied().take(PEOPLE_PER_REPLY_MAX).collect();
    (!users.is_empty()).then_some(Fetch::People(users))
}

/// Requests for what a conversation lacks.
fn wanted(found: &Conversation, model: &Model, view: Option<u64>) -> Vec<Fetch> {
    let conversation = found.id;
    let me = model.me();
    let after = found.revisions.known;
    let revisions = found.lacks_revisions().then_some(Fetch::Revisions { conversation, after });
    let Some(room) = found.room.as_ref().filter(|room| room.role.is_member()) else {
        // Only the summary of a backlog is pushed, and it has no preview.
        let newest = Fetch::Page { conversation, before: found.last_number.saturating_add(1), limit: 1 };
        return revisions.into_iter().chain(found.lacks_newest().then_some(newest)).collect();
    };
    let summary = room.outdated.then(|| Fetch::Summary {
        conversation,
        revised: found.revisions.latest,
        read: found.read_by(me),
    });
    let page = unread_gap(found, me).or_else(|| view.filter(|&id| id == conversation).and_then(|_| cut_text(found)));
    let page = page.map(|(first, last)| Fetch::Page {
        conversation,
        before: last.saturating_add(1),
        limit: (last - first + 1).min(ROOM_UNREAD_MAX),
    });
    [revisions, summary, page].into_iter().flatten().collect()
}

/// The newest gap above the read position, if the room has unread messages to fetch and few enough to count.
fn unread_gap(room: &Conversation, me: u64) -> Option<(u64, u64)> {
    if room.unheld == 0 || room.unread(me) >= ROOM_UNREAD_MAX {
        return None;
    }
    room.spans.missing(room.read(me).max(room.cleared).saturating_add(1), room.last_number).last()
}

/// The newest message in memory with a cut text, as a range of one number.
fn cut_text(room: &Conversation) -> Option<(u64, u64)> {
    room.messages.values().rfind(|message| message.is_cut()).map(|message| (message.number, message.number))
}

/// Takes stored messages out of the outbox if their echo can no longer be fetched. In a room that the user has left, the
/// local copy takes its place. In a deleted room the message is gone.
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
                // Any revision may concern it, which matters if the user joins again.
                deltas.push(Delta::Revised { conversation, revision: Revision::ReadAt(0) });
            }
            None if model.synced => {}
            Some(_) | None => continue,
        }
        deltas.push(Delta::Dropped { key: outgoing.key });
    }
    local.change_all(deltas);
}
