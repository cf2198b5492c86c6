//! The change feed of a session: its cursor, and when later changes are pushed to it.
//!
//! ```text
//!          sync requested         sent a part, more remains
//!   Off ──────────────▶ Reading ─────────────────────────────▶ Waiting ──sync requested──▶ Reading
//!                        ▲   │ sent everything
//!                        │   ▼
//!   change that needs    └── Live ──▶ messages, deletions, receipts, names and room settings are pushed one by one
//!   the rows
//! ```
//!
//! A conversation has a *backlog* (`behind` in the protocol) until all of its unread messages were sent to the device.
//!
//! Unless the client stores that fact, its cursor stays before the first withheld message. The id of an event would
//! move the cursor, so all changes come as updates for that time.
//!
//! A stale node may not know the cursor: it lags, or the cursor is of another history. The feed then repeats the read
//! until that is decided, and pushes nothing before.
//!
//! The rows are the only source of truth. Some changes concern one user and have no event of their own, such as a new
//! conversation or role. For these, and for everything that was missed, the session reads the changes after its cursor,
//! like a device that was offline. Changes that are applied during a read are replayed after it ([`super::recent`]).
//!
//! The read also yields what later pushes need: the user's rooms with their floors, and the summaries of conversations
//! with a backlog. A change of the user's own membership stops all pushes until the next read has ended.
//!
//! A read leaves out the messages of a conversation that had a backlog when it began. If these messages are sent before
//! the read ends, its result is discarded and the read is repeated.
//!
//! A sync request begins a new read even if one for a push is in flight. The two may end in either order, so reads are
//! numbered, and only the result of the newest counts.

use std::collections::{BTreeMap, BTreeSet};

use chat_state::effect::{Effect, EffectKind, Scope};
use chat_state::message::Message;
use node_base::trace_hooks::{self, EdgeCase};
use node_storage::query::conversations::Summary;
use node_storage::query::sync::{SyncChunk, SyncFrom, client_cursor};
use wire::v2::request;

/// State of a session's feed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The client has not requested a sync.
    Off,
    /// A read of the changes after the cursor is in flight.
    Reading {
        /// Request that the read answers; `None` for a read whose result is pushed.
        request: Option<u64>,
    },
    /// The client knows that there are more changes, and requests them when it is ready.
    Waiting,
    /// The client has received all changes up to the cursor, and later ones are pushed.
    Live,
}

/// Action after a change was applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PushAction {
    /// Send nothing: the client has the change already, or receives it by a read.
    Nothing,
    /// Push the change as an event of its own.
    Event,
    /// Push the change in an update, because the client's cursor must stay before a withheld message.
    Update,
    /// Push the summary of this conversation, which has a backlog; see [`Feed::backlog_summary`].
    Summary(u64),
    /// Read the changes after the cursor, and push the result.
    Read,
}

/// Action after a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Next {
    /// Wait for the client's next request.
    Nothing,
    /// Push the changes that were applied during the read, and then new ones.
    Replay,
    /// Read the next changes, and push the result.
    Read,
    /// Drop the result, and repeat the read for the same request or push.
    Again,
}

/// Number of a read among those of its connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ReadNumber(u32);

/// Starting point of a read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct From {
    pub(super) read: ReadNumber,
    pub(super) cursor: u64,
    /// Whether the device has no data yet, see [`SyncFrom::first`].
    pub(super) first: bool,
    /// Change number at the beginning of a sync from 0, see [`SyncFrom::since`].
    pub(super) since: u64,
    /// Unread messages that the read may hand over; `None` for the user's view limit.
    pub(super) unread_left: Option<u32>,
    pub(super) backlogs: BTreeSet<u64>,
    /// Id of the first withheld message, by conversation, as in [`SyncFrom::withheld`].
    pub(super) withheld: BTreeMap<u64, u64>,
    /// Change number above the cursor that must be of this history too; 0 for none.
    pub(super) seen: u64,
    /// Whether the client stores which conversations have a backlog, so that its cursor may pass withheld messages.
    pub(super) stores_behind: bool,
}

/// Result of a read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Found {
    pub(super) read: ReadNumber,
    /// Starting point of the next read.
    pub(super) next: SyncFrom,
    /// Whether there are more changes.
    pub(super) more: bool,
    /// Whether the requested cursor belongs to another history. Everything that the client has stored is void then.
    pub(super) resync: bool,
    /// Whether the node is stale and does not know the cursor.
    pub(super) is_undecided: bool,
    /// Id and floor of each of the user's rooms, by ascending id.
    pub(super) floors: Vec<(u64, u64)>,
    /// Summaries that the read has sent of conversations with a backlog.
    pub(super) summaries: Vec<Summary>,
    /// Whether the read has sent receipts or names, which earlier summaries lack.
    pub(super) outdates_summaries: bool,
}

impl Found {
    pub(super) fn new(read: ReadNumber, chunk: SyncChunk) -> Found {
        let SyncChunk { next, more, resync, is_undecided, floors, conversations: mut summaries, .. } = chunk;
        summaries.retain(|summary| next.backlogs.contains(&summary.conversation));
        let outdates_summaries = !chunk.receipts.is_empty() || !chunk.people.is_empty() || chunk.account.is_some();
        Found { read, next, more, resync, is_undecided, floors, summaries, outdates_summaries }
    }
}

/// What a feed knows about the conversations with a backlog, by conversation.
#[derive(Debug, Default)]
struct Backlogs {
    /// Change number up to which each may have messages. New messages wait until the client has fetched the old ones.
    newest: BTreeMap<u64, u64>,
    /// See [`From::withheld`].
    withheld: BTreeMap<u64, u64>,
    /// Summaries of some of them, as of the feed's cursor.
    summaries: BTreeMap<u64, Summary>,
}

impl Backlogs {
    fn is_empty(&self) -> bool {
        self.newest.is_empty() && self.withheld.is_empty() && self.summaries.is_empty()
    }
}

/// Position of one session in the stream of changes.
#[derive(Debug)]
pub(super) struct Feed {
    phase: Phase,
    /// Number of the newest read.
    read: ReadNumber,
    /// Number of the last change that the client has received.
    cursor: u64,
    /// State of a sync that takes several reads, see [`SyncFrom`].
    since: u64,
    unread_left: Option<u32>,
    /// Highest number of an applied change that this feed has seen.
    newest: u64,
    /// Whether effects were dropped since the read in flight began.
    has_gap: bool,
    /// Id and floor of each of the user's rooms, by ascending id.
    floors: Box<[(u64, u64)]>,
    /// Allocated only while there is a backlog, which most sessions never have.
    backlogs: Option<Box<Backlogs>>,
    /// These two fields are handed to each read, see [`From`].
    seen: u64,
    stores_behind: bool,
    /// Whether a read for a push has failed and must be repeated.
    to_retry: bool,
    /// Whether the read in flight leaves out messages of a conversation that no longer has a backlog.
    is_overtaken: bool,
    /// Number of changes in one reply that the client last requested; 0 means as many as the node permits.
    limit: u64,
}

impl Feed {
    pub(super) fn new() -> Feed {
        Feed {
            phase: Phase::Off,
            read: ReadNumber(0),
            cursor: 0,
            since: 0,
            unread_left: None,
            newest: 0,
            has_gap: false,
            floors: Box::default(),
            backlogs: None,
            seen: 0,
            stores_behind: false,
            to_retry: false,
            is_overtaken: false,
            limit: 0,
        }
    }

    /// Forgets the position, because the login has ended. The results of reads in flight are discarded.
    pub(super) fn reset(&mut self) {
        *self = Feed { read: self.read, ..Feed::new() };
    }

    fn backlogs(&self) -> &Backlogs {
        static NONE: Backlogs =
            Backlogs { newest: BTreeMap::new(), withheld: BTreeMap::new(), summaries: BTreeMap::new() };
        self.backlogs.as_deref().unwrap_or(&NONE)
    }

    fn take_backlogs(&mut self) -> Backlogs {
        self.backlogs.take().map(|backlogs| *backlogs).unwrap_or_default()
    }

    fn set_backlogs(&mut self, backlogs: Backlogs) {
        self.backlogs = (!backlogs.is_empty()).then(|| Box::new(backlogs));
    }

    /// Starting point of the next read.
    pub(super) fn from(&self) -> From {
        From {
            read: self.read,
            cursor: self.cursor,
            // A push always follows changes that the client has received, so it is never the first read.
            first: self.cursor == 0 && self.phase != Phase::Reading { request: None },
            since: self.since,
            unread_left: self.unread_left,
            backlogs: self.backlogs().newest.keys().copied().collect(),
            withheld: self.backlogs().withheld.clone(),
            seen: self.seen,
            stores_behind: self.stores_behind,
        }
    }

    /// Cursor that the client may store.
    pub(super) fn client_cursor(&self) -> u64 {
        client_cursor(self.cursor, &self.backlogs().withheld)
    }

    /// Number of the last change that the client has received, except withheld messages.
    pub(super) fn position(&self) -> u64 {
        self.cursor
    }

    /// Whether a change above the position was applied while the feed could not push it.
    pub(super) fn has_skipped_changes(&self) -> bool {
        self.newest > self.cursor
    }

    /// Ids of the user's rooms as of the last read, ascending.
    pub(super) fn rooms(&self) -> Vec<u64> {
        self.floors.iter().map(|&(room, _)| room).collect()
    }

    /// Whether the changes of a room are being pushed.
    pub(super) fn follows(&self, room: u64) -> bool {
        self.phase == Phase::Live && self.floor(room).is_some()
    }

    fn floor(&self, room: u64) -> Option<u64> {
        self.floors.binary_search_by_key(&room, |&(room, _)| room).ok().map(|at| self.floors[at].1)
    }

    /// The current summary of a conversation with a backlog, if the feed has it.
    pub(super) fn backlog_summary(&self, conversation: u64) -> Option<&Summary> {
        self.backlogs().summaries.get(&conversation)
    }

    /// Number of changes that the read for `request` may return; 0 means as many as the node permits.
    pub(super) fn limit(&self, request: Option<u64>) -> u64 {
        if request.is_some() { self.limit } else { 0 }
    }

    /// Begins a sync, or its next part. Returns `false` while another such request is being answered.
    pub(super) fn ask(&mut self, request: u64, sync: &request::Sync) -> bool {
        let &request::Sync { cursor, limit, ref behind, stores_behind, seen } = sync;
        if let Phase::Reading { request: Some(_) } = self.phase {
            return false;
        }
        if self.phase == (Phase::Reading { request: None }) {
            trace_hooks::reached(EdgeCase::SyncOvertakesPushRead);
        }
        // A client that continues at the same cursor keeps the rest of its view limit, and the backlogs of earlier
        // parts.
        if self.phase != Phase::Waiting || self.client_cursor() != cursor {
            self.cursor = cursor;
            self.since = 0;
            self.unread_left = None;
            self.backlogs = None;
        }
        self.begin(Some(request));
        self.limit = limit;
        self.stores_behind = stores_behind;
        // A first sync replaces everything anyway.
        self.seen = if cursor == 0 { 0 } else { seen };
        let mut backlogs = self.take_backlogs();
        backlogs.summaries.clear();
        for &conversation in behind {
            // A node that lacks changes up to the cursor cannot know that it has handed over everything.
            backlogs.newest.entry(conversation).or_insert(cursor);
        }
        self.set_backlogs(backlogs);
        true
    }

    /// Handles an applied change for `user`, whose session this is, or for the members of some room.
    pub(super) fn applied(&mut self, effect: &Effect, user: u64) -> PushAction {
        // A block changes only the rows of the user who has made it.
        let is_others_block = matches!(effect.kind, EffectKind::Block { user: owner, .. } if owner != user);
        if is_others_block
            || matches!(
                effect.kind,
                EffectKind::DeviceRevoked { .. } | EffectKind::TokenRetired { .. } | EffectKind::MembersChanged
            )
        {
            return PushAction::Nothing;
        }
        self.newest = self.newest.max(effect.id);
        if let EffectKind::Message(message) = &effect.kind
            && let Some(newest) =
                self.backlogs.as_mut().and_then(|backlogs| backlogs.newest.get_mut(&message.conversation))
        {
            *newest = effect.id.max(*newest);
        }
        if self.phase != Phase::Live || effect.id <= self.cursor {
            return PushAction::Nothing;
        }
        let action = match effect.scope {
            Scope::Room(room) => self.applied_in_room(&effect.kind, room, user),
            Scope::Audience | Scope::Everybody => self.applied_to_user(&effect.kind, user),
        };
        match action {
            PushAction::Nothing => return action,
            PushAction::Read => return self.read(),
            _ => self.cursor = effect.id,
        }
        if action == PushAction::Event && !self.backlogs().withheld.is_empty() { PushAction::Update } else { action }
    }

    fn applied_in_room(&self, kind: &EffectKind, room: u64, user: u64) -> PushAction {
        let Some(floor) = self.floor(room) else { return PushAction::Nothing };
        match *kind {
            EffectKind::Message(ref message) if message.number <= floor => PushAction::Nothing,
            EffectKind::Deleted { number, .. } | EffectKind::Revised { number, .. } if number <= floor => {
                PushAction::Nothing
            }
            EffectKind::Message(_) => PushAction::Event,
            // Only the summary has the new floor.
            EffectKind::RoomFloor { .. } => PushAction::Read,
            // All members share the frame of an event, so only the summary can leave out an alarm that is hidden.
            EffectKind::Room { ref room, .. } if room.alarms.latest != room.alarms.visible_above(floor) => {
                PushAction::Read
            }
            // The same goes for a name, topic or picture that a block hides.
            EffectKind::Room { ref blockers, .. } if blockers.contains(&user) => PushAction::Read,
            // An update has no place for the revisions or settings of a room, except in its summary.
            _ if self.backlogs().withheld.is_empty() => PushAction::Event,
            _ => PushAction::Read,
        }
    }

    /// Keeps the summaries current. Changes whose effect on the unread count only the rows show are read.
    fn applied_to_user(&mut self, kind: &EffectKind, own: u64) -> PushAction {
        let mut none = Backlogs::default();
        let Backlogs { newest, summaries, .. } = self.backlogs.as_deref_mut().unwrap_or(&mut none);
        let has_backlog = |conversation| newest.contains_key(&conversation);
        match *kind {
            EffectKind::Message(ref message) if has_backlog(message.conversation) => {
                let Message { conversation, number, sender, ref details, .. } = **message;
                let is_mentioned = wire::v2::item::is_mentioned(&details.references.mentions, own);
                let Some(summary) = summaries.get_mut(&conversation).filter(|_| !is_mentioned) else {
                    return PushAction::Read;
                };
                summary.last_number = number;
                summary.unread += u64::from(sender != own);
                PushAction::Summary(conversation)
            }
            EffectKind::Deleted { conversation, .. } | EffectKind::Revised { conversation, .. }
                if has_backlog(conversation) =>
            {
                PushAction::Read
            }
            EffectKind::Receipts { conversation, user, .. } if has_backlog(conversation) && user == own => {
                PushAction::Read
            }
            EffectKind::Receipts { conversation, user, delivered, read } => {
                let members = summaries.get_mut(&conversation).into_iter().flat_map(|one| &mut one.members);
                for member in members.filter(|member| member.person.user == user) {
                    member.delivered = delivered;
                    member.read = read;
                }
                PushAction::Event
            }
            EffectKind::Person(ref person) if person.user != own => {
                let members = summaries.values_mut().flat_map(|one| &mut one.members);
                members
                    .filter(|member| member.person.user == person.user)
                    .for_each(|member| member.person.clone_from(person));
                PushAction::Event
            }
            EffectKind::Message(_)
            | EffectKind::Deleted { .. }
            | EffectKind::Revised { .. }
            | EffectKind::RoomRead { .. } => PushAction::Event,
            _ => PushAction::Read,
        }
    }

    /// Handles a possible gap in the effects.
    pub(super) fn missed(&mut self) -> PushAction {
        match self.phase {
            Phase::Live => self.read(),
            // The read in flight may have begun before the gap, so another one follows it.
            Phase::Reading { .. } => {
                self.has_gap = true;
                PushAction::Nothing
            }
            Phase::Off | Phase::Waiting => PushAction::Nothing,
        }
    }

    fn read(&mut self) -> PushAction {
        self.begin(None);
        PushAction::Read
    }

    /// Begins a read, which makes all earlier ones void.
    fn begin(&mut self, request: Option<u64>) {
        self.phase = Phase::Reading { request };
        self.read = ReadNumber(self.read.0.wrapping_add(1));
        self.is_overtaken = false;
        self.to_retry = false;
        self.has_gap = false;
    }

    /// Whether the feed waits for this read, made for `request`.
    fn awaits(&self, request: Option<u64>, read: ReadNumber) -> bool {
        self.phase == (Phase::Reading { request }) && self.read == read
    }

    /// Handles the result of a read for `request`. Returns `None` if the result is void, and otherwise the next action.
    pub(super) fn found(&mut self, request: Option<u64>, found: Found) -> Option<Next> {
        if !self.awaits(request, found.read) {
            return None;
        }
        if std::mem::take(&mut self.is_overtaken) {
            return Some(Next::Again);
        }
        if found.is_undecided {
            self.read();
            return Some(Next::Read);
        }
        let SyncFrom { cursor, since, unread_left, backlogs, withheld, .. } = &found.next;
        self.cursor = *cursor;
        self.seen = 0;
        let mut known = self.take_backlogs();
        known.withheld.clone_from(withheld);
        // Earlier conversations that are missing here were read on another device.
        known.newest.retain(|conversation, _| !found.resync && backlogs.contains(conversation));
        for &conversation in backlogs {
            known.newest.entry(conversation).or_insert(*cursor);
        }
        self.floors = found.floors.into();
        // The summaries of a part that is not the last may be newer than its cursor.
        let is_current = !found.more && !found.outdates_summaries && !found.resync;
        known.summaries.retain(|conversation, _| is_current && backlogs.contains(conversation));
        if !found.more {
            known.summaries.extend(found.summaries.into_iter().map(|summary| (summary.conversation, summary)));
        }
        self.set_backlogs(known);
        (self.since, self.unread_left) = if found.more { (*since, Some(*unread_left)) } else { (0, None) };
        if found.more && request.is_some() {
            self.phase = Phase::Waiting;
            return Some(Next::Nothing);
        }
        if found.more || self.has_gap {
            self.read();
            return Some(Next::Read);
        }
        self.phase = Phase::Live;
        Some(Next::Replay)
    }

    /// Handles a failed read. Returns whether the session must repeat it; a client repeats its own request itself.
    pub(super) fn failed(&mut self, request: Option<u64>, read: ReadNumber) -> bool {
        if !self.awaits(request, read) {
            return false;
        }
        if request.is_some() {
            self.phase = Phase::Waiting;
        }
        self.to_retry = request.is_none();
        self.to_retry
    }

    /// Returns whether a failed read must be repeated now.
    pub(super) fn retry(&mut self) -> bool {
        let is_due = std::mem::take(&mut self.to_retry);
        self.is_overtaken &= !is_due;
        is_due
    }

    /// Records that unread messages of a conversation were handed over as of change number `change`, and that `left`
    /// remain. Returns whether the conversation still has a backlog.
    pub(super) fn handed_over(&mut self, conversation: u64, change: u64, left: u64) -> bool {
        match self.backlogs().newest.get(&conversation) {
            Some(&newest) if left > 0 || newest > change => true,
            Some(_) => {
                let mut backlogs = self.take_backlogs();
                backlogs.newest.remove(&conversation);
                backlogs.withheld.remove(&conversation);
                backlogs.summaries.remove(&conversation);
                self.set_backlogs(backlogs);
                self.is_overtaken |= matches!(self.phase, Phase::Reading { .. });
                false
            }
            None => left > 0,
        }
    }
}

#[cfg(test)]
mod tests;
