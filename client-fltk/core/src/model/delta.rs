//! Model changes (deltas), and their conversion from the node's replies and events.

use serde::{Deserialize, Serialize};
use wire::limits::TYPING_TTL_MS;
use wire::v2::Event;
use wire::v2::call::OwnedSignal;
use wire::v2::room::Role;
use wire::v2::{item, reply};

use super::Draft;
use super::{
    Account, Link, Message, Node, Outgoing, Person, Receipts, Record, Revision, RoomChange, RoomSettings, WriteState,
};

/// How a message reached this device.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum MessageSource {
    /// In the order of all changes, by `sync` or pushed.
    Stream,
    /// In a reply to `next`, among the next unread messages.
    Next {
        /// Number after which the messages were fetched. Everything up to it was received before.
        after: u64,
    },
    /// On a page of old messages that the user looked at.
    History,
    /// From the outbox, because the user left the room before the echo came. It has no change number and the local
    /// time, so its number stays a gap.
    Outbox,
}

/// The node's summary of a conversation.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Summary {
    /// Id of the conversation.
    pub conversation: u64,
    /// Members with their receipts. The user is one of them.
    pub members: Vec<(Person, Receipts)>,
    /// Number of the newest message.
    pub last_number: u64,
    /// Number of messages that the user has not read.
    pub unread: u64,
    /// Number up to which the user has cleared the conversation from view, or its messages have expired.
    pub cleared: u64,
    /// The conversation has a backlog: the node holds new messages back until this device requests them.
    pub backlog: bool,
    /// Newest message that is not deleted, shortened by the node.
    pub newest: Option<Message>,
    /// Settings, if the conversation is a room that the user is in.
    pub room: Option<RoomSettings>,
    /// The user's role; `None` in a direct conversation.
    pub role: Option<Role>,
    /// Change number of the latest revision.
    pub revised: u64,
    /// Numbers of the first unread messages that mention the user.
    pub mentions: Vec<u64>,
    /// True if the room was deleted.
    pub gone: bool,
}

impl From<&item::Conversation<'_>> for Summary {
    fn from(summary: &item::Conversation<'_>) -> Self {
        let members = summary.members.iter().map(|member| {
            let receipts = Receipts { delivered: member.delivered, read: member.read };
            (Person::from(&member.person), Receipts::default().max(receipts))
        });
        Self {
            conversation: summary.conversation,
            members: members.collect(),
            last_number: summary.last_number,
            unread: summary.unread,
            cleared: summary.cleared,
            backlog: summary.behind,
            newest: summary.newest.as_ref().map(|newest| Message { length: 0, ..newest.into() }),
            room: summary.room.as_ref().map(RoomSettings::from),
            role: (summary.role != 0).then(|| role_of(summary.role)),
            revised: summary.revised,
            mentions: summary.mentions.clone(),
            gone: summary.room.is_some_and(|room| room.gone),
        }
    }
}

/// The role with this number. One that only a newer release knows counts as an ordinary member.
pub(crate) fn role_of(number: u64) -> Role {
    Role::from_number(number).unwrap_or(Role::Member)
}

/// One change of the model.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Delta {
    /// Deletes everything of the old account, because another user has logged in or the account is gone.
    Wipe,
    /// Orphans all local data, because the cluster's history has changed. The node then sends its state from scratch.
    OrphanHistory,
    /// Replaces the user's own account.
    Account(Account),
    /// Replaces the data of a person.
    Person(Person),
    /// Updates a conversation from its summary, including how much of it was received.
    Conversation(Summary),
    /// Adds a conversation that was just opened. Its summary does not say how much was received, so a known
    /// conversation stays as it is.
    Opened(Summary),
    /// Adds a message to a conversation.
    Message {
        /// Id of the conversation.
        conversation: u64,
        /// Message to add.
        message: Message,
        /// How the message arrived.
        source: MessageSource,
    },
    /// Marks a message as deleted.
    Deleted {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message.
        number: u64,
    },
    /// Raises the receipts of a member.
    Receipts {
        /// Id of the conversation.
        conversation: u64,
        /// User id of the member.
        user: u64,
        /// New receipts; 0 changes nothing.
        receipts: Receipts,
    },
    /// Reports that this device knows everything about the numbers from `first` to `last`.
    Covered {
        /// Id of the conversation.
        conversation: u64,
        /// First number of the range.
        first: u64,
        /// Last number of the range.
        last: u64,
    },
    /// Reports that the next unread messages were received.
    Next {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the last message that was received.
        last: u64,
        /// True if the backlog has more messages.
        more: bool,
    },
    /// Clears the user's own view of a conversation.
    Cleared {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the last message to clear.
        upto: u64,
    },
    /// Changes a room.
    Room {
        /// Id of the room.
        conversation: u64,
        /// What has changed.
        change: RoomChange,
    },
    /// Edits a message, changes its reactions, or records how current the cached messages are.
    Revised {
        /// Id of the conversation.
        conversation: u64,
        /// What has happened.
        revision: Revision,
    },
    /// Removes a room that the user is no longer in from this device, with its draft.
    RoomRemoved {
        /// Id of the room.
        conversation: u64,
    },
    /// Replaces a record, or deletes it if the value is 0.
    Record(Record),
    /// Raises the cursor, up to which everything is known.
    Cursor {
        /// Change number of the last known change.
        cursor: u64,
        /// True if this device has caught up, so that the node pushes every new change.
        synced: bool,
    },
    /// Reports that the user has read messages on this device.
    ReadHere {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the last message that was read.
        upto: u64,
    },
    /// Adds a write to the outbox, or replaces the one with its key.
    Queued(Outgoing),
    /// Changes the state of a write.
    WriteState {
        /// Key of the write.
        key: u64,
        /// Sequence number of the write from now on; 0 if it has none.
        seq: u64,
        /// New state of the write.
        state: WriteState,
    },
    /// Removes a write from the outbox, because it is done or was cancelled.
    Dropped {
        /// Key of the write.
        key: u64,
    },
    /// Saves a draft; an empty text deletes it.
    Draft {
        /// Id of the conversation.
        conversation: u64,
        /// The draft.
        draft: Draft,
    },
    /// Replaces the state of the connection.
    Link(Link),
    /// Adds to the number of wrong passwords that were given for this account.
    FailedLogins(u64),
    /// Replaces [`Model::reset_ms`](super::Model::reset_ms).
    PasswordReset(u64),
    /// Sets [`Model::is_first_login`](super::Model::is_first_login).
    FirstLogin,
    /// Sets [`Model::upload`](super::Model::upload).
    Upload(Option<super::UploadProgress>),
    /// Replaces the list of the cluster's nodes.
    Nodes(Vec<Node>),
    /// Reports that somebody types, or has stopped.
    Typing {
        /// Id of the conversation.
        conversation: u64,
        /// User id of the person.
        user: u64,
        /// Time until which the report holds, in Unix milliseconds; `None` if the person has stopped.
        until_ms: Option<u64>,
    },
    /// Reports that somebody has connected or disconnected.
    Presence {
        /// User id of the person.
        user: u64,
        /// True if the person is connected.
        online: bool,
    },
    /// Passes on the signal of a call. The model keeps nothing of it.
    Signal(Box<OwnedSignal>),
}

impl Delta {
    /// Makes the change for a message that was pushed or synchronized.
    #[must_use]
    pub fn streamed(message: &item::Message<'_>) -> Self {
        Self::Message { conversation: message.conversation, message: message.into(), source: MessageSource::Stream }
    }

    fn deleted(deleted: &item::Deleted) -> Self {
        Self::Deleted { conversation: deleted.conversation, number: deleted.number }
    }

    fn room_gone(conversation: u64) -> Self {
        Self::Conversation(Summary { conversation, role: Some(Role::Out), gone: true, ..Summary::default() })
    }

    fn receipts(mark: &item::Mark) -> Self {
        let receipts = Receipts { delivered: mark.delivered, read: mark.read };
        Self::Receipts { conversation: mark.conversation, user: mark.user, receipts }
    }
}

/// Converts a reply to `sync`, or an `update`, into changes. Messages come before the summaries, which count them
/// already. Only the summaries of the user's rooms come first, because they decide which rules apply to the messages.
#[must_use]
pub fn of_changes(changes: &reply::Changes<'_>) -> Vec<Delta> {
    let mut deltas = Vec::new();
    // A node without a majority may be stale, so its reply never orphans anything.
    if changes.resync && !changes.stale {
        deltas.push(Delta::OrphanHistory);
    }
    deltas.extend(changes.account.iter().map(|account| Delta::Account(account.into())));
    deltas.extend(changes.people.iter().map(|person| Delta::Person(person.into())));
    let summaries = changes.conversations.iter().map(Summary::from);
    let (joined, others): (Vec<_>, Vec<_>) = summaries.partition(|summary| summary.role.is_some_and(Role::is_member));
    deltas.extend(joined.into_iter().map(Delta::Conversation));
    deltas.extend(changes.messages.iter().map(Delta::streamed));
    deltas.extend(changes.deleted.iter().map(Delta::deleted));
    deltas.extend(changes.marks.iter().map(Delta::receipts));
    deltas.extend(others.into_iter().map(Delta::Conversation));
    // An earlier reply may still bring a message back that is deleted here.
    let deleted = changes.deleted.iter().map(|deleted| (deleted.conversation, deleted.id));
    let revised = deleted.chain(changes.revisions.iter().map(|revised| (revised.conversation, revised.id)));
    deltas.extend(revised.map(|(conversation, id)| Delta::Revised { conversation, revision: Revision::Missed(id) }));
    deltas.extend(changes.records.iter().map(|record| Delta::Record(record.into())));
    deltas.push(Delta::Cursor { cursor: changes.cursor, synced: !changes.more });
    deltas
}

/// Converts an event into changes. `bye` gives none. `now_ms` is the time in Unix milliseconds.
#[must_use]
pub fn of_event(event: &Event<'_>, now_ms: u64) -> Vec<Delta> {
    let cursor = |id| Delta::Cursor { cursor: id, synced: false };
    match event {
        Event::Message(message) => vec![Delta::streamed(message), cursor(message.id)],
        Event::Deleted(deleted) => {
            let revised =
                Delta::Revised { conversation: deleted.conversation, revision: Revision::Deleted(deleted.id) };
            vec![Delta::deleted(deleted), revised, cursor(deleted.id)]
        }
        Event::Edited(it) => {
            vec![Delta::Revised { conversation: it.conversation, revision: Revision::Edited(it.into()) }, cursor(it.id)]
        }
        Event::Annotated(it) => vec![
            Delta::Revised { conversation: it.conversation, revision: Revision::Annotated(it.into()) },
            cursor(it.id),
        ],
        Event::Reacted(it) => vec![
            Delta::Revised { conversation: it.conversation, revision: Revision::Reacted(it.into()) },
            cursor(it.id),
        ],
        Event::Room(changed) if changed.room.gone => vec![Delta::room_gone(changed.conversation), cursor(changed.id)],
        Event::Room(changed) => {
            let change = RoomChange::Settings((&changed.room).into());
            vec![Delta::Room { conversation: changed.conversation, change }, cursor(changed.id)]
        }
        Event::Mark(moved) => vec![Delta::receipts(&moved.mark), cursor(moved.id)],
        Event::Update(changes) => of_changes(changes),
        Event::Typing(typing) => vec![Delta::Typing {
            conversation: typing.conversation,
            user: typing.user,
            until_ms: typing.on.then(|| now_ms.saturating_add(TYPING_TTL_MS)),
        }],
        Event::Presence(presence) => vec![Delta::Presence { user: presence.user, online: presence.online }],
        Event::Nodes(nodes) => vec![Delta::Nodes(nodes.nodes.iter().map(Node::from).collect())],
        Event::Signal(signal) => vec![Delta::Signal(Box::new(signal.into()))],
        Event::Bye(_) => Vec::new(),
    }
}

/// Converts a reply to `next` into changes. `after` is the number in the request.
#[must_use]
pub fn of_next(conversation: u64, after: u64, messages: &reply::Messages<'_>) -> Vec<Delta> {
    let mut deltas = of_messages(conversation, messages, MessageSource::Next { after });
    let last = messages.messages.iter().map(|message| message.number).max().unwrap_or(after);
    deltas.push(Delta::Next { conversation, last, more: messages.more });
    deltas
}

/// Converts a reply to `history` into changes. `before` is the upper bound in the request, 0 for none. A reply that
/// is stale or had no bound says nothing about numbers above its own, because a newer message may have overtaken it.
#[must_use]
pub fn of_history(conversation: u64, before: u64, messages: &reply::Messages<'_>) -> Vec<Delta> {
    let mut deltas = of_messages(conversation, messages, MessageSource::History);
    let numbers = || messages.messages.iter().map(|message| message.number);
    let highest = numbers().max().unwrap_or(0);
    let last = if messages.stale || before == 0 { highest } else { before - 1 };
    let first = if messages.more { numbers().min().unwrap_or(last + 1) } else { 1 };
    deltas.push(Delta::Covered { conversation, first, last });
    deltas
}

/// Converts a reply to `history` with `after` into changes. `newest` is the number of the room's newest message at the
/// time of the request. Also returns the number up to which the reply is complete.
#[must_use]
pub fn of_history_after(
    conversation: u64,
    after: u64,
    newest: u64,
    messages: &reply::Messages<'_>,
) -> (Vec<Delta>, u64) {
    let mut deltas = of_messages(conversation, messages, MessageSource::History);
    let highest = messages.messages.iter().map(|message| message.number).fold(after, u64::max);
    let last = if messages.more || messages.stale { highest } else { highest.max(newest) };
    deltas.push(Delta::Covered { conversation, first: after.saturating_add(1), last });
    (deltas, last)
}

/// Converts a reply to `revisions` into changes. `after` is the change number in the request.
#[must_use]
pub fn of_revisions(conversation: u64, after: u64, revisions: &reply::Revisions<'_>) -> Vec<Delta> {
    let deleted = revisions.deleted.iter().map(|deleted| Delta::Deleted { conversation, number: deleted.number });
    let current = revisions.messages.iter().map(|message| Revision::Current(message.into()));
    let ends = [Revision::Pulled { after, cursor: revisions.cursor }];
    deleted.chain(current.chain(ends).map(|revision| Delta::Revised { conversation, revision })).collect()
}

/// Converts a reply to `revisions` with `former` into changes. It lacks the other revisions, so the copy does not become
/// more current.
#[must_use]
pub fn of_erasures(conversation: u64, erasures: &reply::Revisions<'_>) -> Vec<Delta> {
    if erasures.gone {
        return vec![Delta::room_gone(conversation)];
    }
    let cleared = (erasures.cleared != 0).then_some(Delta::Cleared { conversation, upto: erasures.cleared });
    let deleted = erasures.deleted.iter().map(|deleted| Delta::Deleted { conversation, number: deleted.number });
    let revisions = erasures.edited.iter().copied().map(Revision::Replaced).chain([Revision::Erased(erasures.cursor)]);
    let revised = revisions.map(|revision| Delta::Revised { conversation, revision });
    cleared.into_iter().chain(deleted).chain(revised).collect()
}

fn of_messages(conversation: u64, messages: &reply::Messages<'_>, source: MessageSource) -> Vec<Delta> {
    let list = messages.messages.iter().map(|message| Delta::Message { conversation, message: message.into(), source });
    let has_cursor = !messages.messages.is_empty();
    list.chain(has_cursor.then_some(Delta::Revised { conversation, revision: Revision::ReadAt(messages.cursor) }))
        .collect()
}
