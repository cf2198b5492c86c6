//! The state of the open conversation, its inputs and its requests.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use wire::limits::ITEMS_PER_REQUEST_MAX;
use wire::v2::request;

use super::backlog::Backlog;
use super::content::{RowContent, RowId};
use super::pin::NewestPin;
use super::thread::Thread;
use crate::app::base::{Action, Cmd, Outcome, Output, Place, Position, Question, Reply, Request, Requests, Screen};
use crate::app::context::Context;
use crate::app::describe::{conversations, messages, rooms};
use crate::app::strings;
use crate::command::{Answer, Command, Failure};
use crate::model::{Contact, Conversation, Delta, LinkState, Message, MessageSource, Model, Spans, Write, is_orphaned};

/// Messages that one request fetches, which is enough for several screens.
pub const PAGE: u64 = 200;

/// Number of messages in memory above which those far from the viewport are evicted. They stay on disk.
const HELD_MAX: usize = 4_000;

/// Number of messages on each side of the viewport that an eviction keeps.
const KEPT: u64 = 1_000;

/// Most requests for quoted messages that may be in flight at a time.
const QUOTE_REQUESTS_MAX: usize = 8;

/// Most messages that are forwarded at a time. Each is a write of its own for each recipient, and counts towards the rate
/// limit.
const FORWARDED_MAX: usize = 50;

/// State of the open conversation.
#[derive(Debug, Default)]
pub struct Chat {
    /// Id of the conversation.
    pub id: u64,
    /// The ranges of message numbers for which all messages are in memory.
    pub loaded: Spans,
    /// First message that was unread when the conversation was opened. A divider is drawn above it.
    pub new_from: Option<u64>,
    /// Number of messages that were unread when the conversation was opened.
    pub new_count: u64,
    /// True in selection mode.
    pub selecting: bool,
    /// Numbers of the selected messages.
    pub selected: BTreeSet<u64>,
    /// Numbers of the messages, long or of blocked users, that the user has chosen to see.
    pub expanded: BTreeSet<u64>,
    /// True if missing messages are not on disk either, and no server answers.
    pub history_unavailable: bool,
    /// Number of the message that the user has jumped to, which is outlined.
    pub target: Option<u64>,
    /// Scroll position; `None` at the newest message. Views write it directly, because an input for each frame would
    /// recompute the whole window.
    pub position: Cell<Option<Position>>,
    /// What the view limit holds back, in ascending order.
    pub(super) backlogs: Vec<Backlog>,
    /// If this is set, the rows are only those of the thread.
    pub(super) thread: Option<Thread>,
    pub(super) pin: NewestPin,
    /// The numbers of the first and the last message in or near the viewport, as far as a view has reported them.
    viewport: Option<(u64, u64)>,
    /// Set until the device has finished its sync, at the start or after an outage: the first message number of the
    /// newest batch that the view limit has let through. Messages that this sync brings count as missed, and not as
    /// live.
    catching_up_from: Option<u64>,
    /// Number of the newest message before the changes that are being handled.
    newest_before: u64,
    /// Quoted messages that could not be fetched, by number.
    pub(super) missing_quotes: BTreeMap<u64, MissingQuote>,
    /// The request for a page, with the number below which it ends.
    history: Requests<u64>,
    /// The requests for quoted messages, with their numbers.
    quotes: Requests<u64>,
    /// The requests that mark messages as read, each with its highest number.
    read_markers: Requests<u64>,
    /// The request for the real id of a provisional conversation.
    opening: Request,
}

/// Why a quoted message is not in memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MissingQuote {
    Deleted,
    Offline,
}

/// What the user does in the conversation, or what its view needs.
#[derive(Debug, Clone, PartialEq)]
pub enum Input {
    /// Messages up to this number were visible.
    Seen(u64),
    /// A view needs messages.
    Need {
        /// Number below which they are needed.
        before: u64,
    },
    /// Shows the next batch of the messages that the view limit holds back, in the [`RowId::Backlog`] with this index.
    ShowBacklog(usize),
    /// Shows all of the long or collapsed message with this number.
    Expand(u64),
    /// Scrolls to the newest message, whatever is unread before it.
    Newest,
    /// Scrolls to the first new message.
    FirstNew,
    /// Enters selection mode, optionally selecting this message.
    StartSelection(Option<u64>),
    /// Adds a message to the selected ones, or removes it.
    Toggle(u64),
    /// Copies the text of all selected messages.
    CopySelected,
    /// Opens the page that forwards the selected messages.
    ForwardSelected,
    /// Deletes the selected messages. Only a moderator can delete those of others.
    DeleteSelected,
    /// Deletes the message with this number.
    DeleteOne(u64),
    /// Something that goes beyond the conversation, from one of its menus or buttons.
    Act(Action),
    /// An input of the conversation that is shown beside its thread; see [`OpenChat::addressed`](super::OpenChat::addressed).
    Beside(Box<Input>),
}

impl<T: Into<Action>> From<T> for Input {
    fn from(action: T) -> Self {
        Self::Act(action.into())
    }
}

impl Chat {
    /// Creates the state of a conversation that is opened now, and fetches what it needs.
    pub(in crate::app) fn open(id: u64, model: &Model, out: &mut Output) -> Self {
        let mut chat = Self { id, ..Self::default() };
        if let Some(found) = model.conversations.get(&id) {
            chat.new_count = found.unread(model.me());
            chat.new_from = first_unread(found, model.me());
            let unread_from = found.read(model.me()).max(found.cleared) + 1;
            chat.backlogs.extend(Backlog::after_one_step(unread_from, found.last_number, model, found));
            chat.catching_up_from = (!model.synced).then_some(unread_from);
        }
        if let Some(marked) = conversations::marked_unread(model, id)
            && chat.new_from.is_none_or(|first| first > marked.first)
        {
            chat.new_from = Some(marked.first);
            chat.new_count = marked.count;
        }
        chat.refresh(model, out);
        chat.ask_cluster(model, out);
        chat
    }

    /// Asks for the newest pin, and for the members of a room, whose names tell which display names could be mistaken. For a
    /// provisional conversation it asks for the id.
    fn ask_cluster(&mut self, model: &Model, out: &mut Output) {
        if self.thread.is_some() {
            return;
        }
        self.pin.fetch(self.id, model, out);
        if rooms::joined(model, self.id).is_some() {
            let members = request::Members { conversation: self.id, ..Default::default() };
            out.send_quietly(Command::read(wire::v2::Request::Members(members)));
        }
        if let Some(Contact::Person(person)) = model.contact(self.id) {
            self.opening.ask(Command::OpenConversation { username: person.username.clone() }, out);
        }
    }

    /// The conversation, with the message to which the user has last jumped.
    pub(in crate::app) fn place(&self) -> Place {
        Place { conversation: self.id, message: self.target }
    }

    /// Number of the first message, if this shows a thread.
    pub fn thread(&self) -> Option<u64> {
        self.thread.as_ref().map(|thread| thread.root)
    }

    /// Creates the state of the thread that begins with the message `root` of this conversation.
    pub(in crate::app) fn open_thread(&self, root: u64, model: &Model, out: &mut Output) -> Self {
        let mut chat = Self {
            id: self.id,
            loaded: self.loaded.clone(),
            expanded: self.expanded.clone(),
            backlogs: self.backlogs.clone(),
            catching_up_from: self.catching_up_from,
            thread: Some(Thread::new(root)),
            ..Self::default()
        };
        chat.refresh(model, out);
        chat
    }

    /// Whether a thread is shown that has no message any more, or whose original was cleared and so takes no replies.
    pub(in crate::app) fn is_thread_gone(&self, model: &Model) -> bool {
        let cleared = model.conversations.get(&self.id).map_or(0, |found| found.cleared);
        self.thread().is_some_and(|root| root <= cleared || self.last(model).is_none())
    }

    /// Whether the message with this number is in the thread that is shown.
    pub fn is_in_thread(&self, number: u64) -> bool {
        self.thread.as_ref().is_some_and(|thread| thread.contains(number))
    }

    /// Number below which messages are being fetched; 0 stands for the newest.
    pub fn fetching_before(&self) -> Option<u64> {
        self.history.purposes().next().copied()
    }

    /// Whether [`Input::Need`] would fetch messages now.
    pub fn can_fetch(&self) -> bool {
        !self.history.is_waiting() && !self.history_unavailable
    }

    /// The highest message number that [`Input::Seen`] may mark as read. Scrolling past unread messages marks them as
    /// read too, except those that could not be loaded or that the view limit holds back, and those that a thread hides.
    pub fn readable(&self, found: &Conversation, me: u64) -> u64 {
        let loadable = match &self.thread {
            Some(thread) => thread.readable(found, me),
            None if self.history_unavailable => found.readable(),
            None => found.last_number,
        };
        self.backlogs.first().map_or(loadable, |backlog| loadable.min(backlog.first - 1))
    }

    /// Marks the messages up to `seen` as read, as far as they are [readable](Self::readable).
    ///
    /// A view may report the same number at each redraw until the model has changed. Sending all of these would fill the
    /// driver's queue while that waits for a slow disk.
    fn mark_read(&mut self, seen: u64, found: &Conversation, me: u64, out: &mut Output) {
        let upto = seen.min(self.readable(found, me));
        let is_in_flight = self.read_markers.purposes().any(|&marked| marked >= upto);
        if upto > found.read(me) && !is_in_flight {
            self.read_markers.add(Command::MarkRead { conversation: self.id, upto }, upto, out);
        }
    }

    pub(in crate::app) fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) {
        let Some(found) = cx.model.conversations.get(&self.id) else { return };
        match input {
            Input::Seen(upto) if cx.device.has_focus => self.mark_read(upto, found, cx.model.me(), out),
            Input::Seen(_) => {}
            Input::Need { before } if self.can_fetch() => self.fetch(before, out),
            Input::Need { .. } => {}
            Input::ShowBacklog(index) => self.show_backlog(index, cx.model, found, out),
            Input::Expand(number) => {
                let message = found.messages.get(&number);
                if self.expanded.insert(number) && message.is_some_and(|it| !cx.model.is_collapsed(self.id, it)) {
                    out.push(Cmd::ShowMessage(number));
                }
            }
            Input::Newest => {
                if !self.loaded.covers(found.last_number, found.last_number) && !self.history.is_waiting() {
                    self.fetch(0, out);
                }
                out.push(Cmd::ShowNewest);
            }
            Input::FirstNew => out.push(Cmd::ShowNew),
            Input::StartSelection(first) => {
                self.selecting = true;
                self.selected.extend(first);
            }
            Input::Toggle(number) => {
                self.selecting = true;
                if !self.selected.remove(&number) {
                    self.selected.insert(number);
                }
            }
            Input::CopySelected => self.copy_selected(cx.model, out),
            Input::ForwardSelected => self.forward_selected(cx.model, out),
            Input::DeleteSelected => self.ask_to_delete(self.selected.iter().copied(), cx.model, out),
            Input::DeleteOne(number) => self.ask_to_delete([number].into_iter(), cx.model, out),
            Input::Act(action) => out.act(action),
            Input::Beside(input) => self.update(*input, cx, out),
        }
    }

    fn show_backlog(&mut self, index: usize, model: &Model, found: &Conversation, out: &mut Output) {
        let Some(&Backlog { first, last }) = self.backlogs.get(index) else { return };
        self.backlogs.splice(index..=index, Backlog::after_one_step(first, last, model, found));
        self.catching_up_from = self.catching_up_from.map(|from| from.max(first));
        out.push(Cmd::ShowMessage(first));
    }

    /// Outlines a message and scrolls to it. If the view limit holds it back, everything up to it is shown.
    pub(in crate::app) fn jump_to(&mut self, number: u64, model: &Model, out: &mut Output) {
        self.target = Some(number);
        if let Some(RowId::Backlog(index)) = self.backlog_with(number) {
            self.backlogs.splice(index..=index, self.backlogs[index].above(number));
            self.catching_up_from.take_if(|from| *from <= number);
        }
        self.check_target(model, out);
        out.push(Cmd::ShowMessage(number));
    }

    /// Leaves selection mode.
    pub(in crate::app) fn end_selection(&mut self) {
        self.selecting = false;
        self.selected.clear();
    }

    fn copy_selected(&mut self, model: &Model, out: &mut Output) {
        let texts = self.selected.iter().filter_map(|&number| self.message_content(model, number)?.text());
        out.act(Action::Copy(Vec::from_iter(texts).join("\n").into()));
        self.end_selection();
    }

    fn forward_selected(&mut self, model: &Model, out: &mut Output) {
        let is_stored = conversations::is_on_cluster(self.id) && !model.is_removable(self.id);
        let is_message = |&number: &u64| matches!(self.message_content(model, number), Some(RowContent::Message(..)));
        let numbers = Vec::from_iter(self.selected.iter().copied().filter(|number| is_stored && is_message(number)));
        match numbers.len() {
            0 => out.notice(strings::NOTHING_TO_FORWARD.tr()),
            1..=FORWARDED_MAX => {
                self.end_selection();
                out.act(Screen::Forward(numbers));
            }
            _ => out.notice(strings::too_many_to_forward(FORWARDED_MAX as u64)),
        }
    }

    fn ask_to_delete(&self, numbers: impl Iterator<Item = u64>, model: &Model, out: &mut Output) {
        let is_allowed = |&number: &u64| {
            messages::find(model, self.id, number).is_some_and(|message| rooms::may_delete(model, self.id, message))
        };
        let allowed = Vec::from_iter(numbers.filter(is_allowed));
        let has_left = model.room(self.id).is_some() && rooms::joined(model, self.id).is_none();
        match allowed.len() {
            0 if has_left => out.notice(strings::ONLY_MEMBERS_DELETE.tr()),
            0 => out.notice(strings::ONLY_OWN_MESSAGES.tr()),
            1..=ITEMS_PER_REQUEST_MAX => out.act(Action::Ask(Question::Delete(allowed))),
            _ => out.notice(strings::too_many_to_delete(ITEMS_PER_REQUEST_MAX as u64)),
        }
    }

    /// Requests the page of history below `before`, or the newest page for 0.
    fn fetch(&mut self, before: u64, out: &mut Output) {
        // When only a few messages are missing, as for one batch of a backlog, the request is shortened so that loaded
        // messages are not fetched again.
        let from = before.saturating_sub(PAGE).max(1);
        let missing = self.loaded.missing(from, before.saturating_sub(1)).next();
        let limit = missing.filter(|&(first, _)| first > from).map_or(PAGE, |(first, _)| before - first);
        self.history.replace(Command::History { conversation: self.id, before, limit }, before, out);
    }

    pub(in crate::app) fn handle_reply(&mut self, reply: &mut Reply, model: &Model, out: &mut Output) {
        let Some(found) = model.conversations.get(&self.id) else { return };
        if let Some((before, outcome)) = self.history.claim(reply) {
            self.handle_page(before, outcome, found);
            self.refresh(model, out);
        }
        if self.thread.as_mut().is_some_and(|thread| thread.handle_reply(self.id, reply, out)) {
            self.refresh(model, out);
        }
        self.pin.handle_reply(reply);
        // A failure needs no notice, because the messages merely stay unread until a view reports them again.
        self.read_markers.claim(reply);
        if let Some((number, outcome)) = self.quotes.claim(reply) {
            if !found.messages.contains_key(&number) {
                let is_deleted = outcome.is_ok() && found.spans.covers(number, number);
                self.missing_quotes
                    .insert(number, if is_deleted { MissingQuote::Deleted } else { MissingQuote::Offline });
            }
            self.fetch_quotes(found, out);
        }
        // Without a connection there is nothing to report, because messages wait in the outbox.
        if let Some(Err(refusal @ Failure::Refused(_))) = self.opening.claim(reply) {
            out.notice(strings::notice(&refusal));
        }
    }

    fn handle_page(&mut self, before: u64, outcome: Outcome, found: &Conversation) {
        let Ok(Answer::Messages { messages, more, stale, .. }) = outcome else {
            self.history_unavailable = true;
            return;
        };
        let numbers = Vec::from_iter(messages.iter().map(|message| message.number));
        let last = before.saturating_sub(1);
        // An empty page from disk means that there are no older messages only if no node can supply any, as in a left
        // or orphaned conversation.
        let first_if_empty = if found.is_left() || is_orphaned(self.id) { before } else { last };
        let first = numbers.iter().copied().min().unwrap_or(first_if_empty);
        if stale && !found.spans.covers(first, last) {
            // The messages are from disk, and others may be missing between them.
            self.history_unavailable = true;
            numbers.iter().for_each(|&number| self.loaded.add(number, number));
        } else {
            self.add_page(found, before, &numbers, more);
        }
    }

    /// Records that the page of messages below `before` is now in memory. `numbers` are their numbers, and `more` tells
    /// whether older messages exist.
    pub(super) fn add_page(&mut self, found: &Conversation, before: u64, numbers: &[u64], more: bool) {
        let end = if before == 0 { found.last_number } else { before - 1 };
        let first = match numbers.iter().min() {
            _ if !more => found.cleared + 1,
            Some(&first) => first,
            // The page has only deleted messages.
            None => (end + 1).saturating_sub(PAGE).max(found.cleared + 1),
        };
        self.loaded.add(first, end);
    }

    /// Updates the conversation after the model has applied `deltas`.
    pub(in crate::app) fn handle_changes(&mut self, deltas: &[Delta], model: &Model, out: &mut Output) {
        for delta in deltas {
            match delta {
                // A user who has written here, on any device, has seen the new messages.
                Delta::Message { conversation, message, source: MessageSource::Stream }
                    if *conversation == self.id && message.sender == model.me() =>
                {
                    self.new_from = None;
                }
                Delta::Queued(outgoing) if matches!(&outgoing.write, Write::Send { to, .. } if model.conversation_of(to) == Some(self.id)) =>
                {
                    self.new_from = None;
                    self.target = None;
                }
                // A node that has regained a majority may now be able to supply the messages that failed to load.
                Delta::Link(link) if link.has_majority() => self.retry_missing(),
                Delta::Link(link) if link.state != LinkState::Online => self.begin_outage(model),
                _ => {}
            }
        }
        if self.thread.is_none() {
            self.pin.handle_changes(self.id, deltas, model, out);
        }
        self.refresh(model, out);
    }

    pub(in crate::app) fn handle_connected(&mut self, model: &Model, out: &mut Output) {
        self.retry_missing();
        self.refresh(model, out);
        self.ask_cluster(model, out);
    }

    /// Lets the view limit apply to the messages that arrive until the next sync has ended.
    fn begin_outage(&mut self, model: &Model) {
        let Some(found) = model.conversations.get(&self.id).filter(|_| self.catching_up_from.is_none()) else { return };
        // The last backlog grows, unless messages of others are shown below it.
        let growing = self.backlogs.last().filter(|backlog| backlog.holds_all_upto(self.newest_before, model, found));
        let last_batch = growing.and_then(|backlog| backlog.batch_before(model, found));
        self.catching_up_from = Some(last_batch.unwrap_or(self.newest_before + 1));
    }

    fn retry_missing(&mut self) {
        self.history_unavailable = false;
        self.missing_quotes.retain(|_, why| *why != MissingQuote::Offline);
        if let Some(thread) = &mut self.thread {
            thread.retry();
        }
    }

    /// Follows the model, which always has the newest messages in memory.
    fn refresh(&mut self, model: &Model, out: &mut Output) {
        let Some(found) = model.conversations.get(&self.id) else {
            self.loaded = Spans::default();
            return;
        };
        let tail = found.tail_from(model.me()).max(found.cleared + 1);
        for (first, last) in found.spans.iter().filter(|&(_, last)| last >= tail) {
            self.loaded.add(first.max(tail), last);
        }
        self.loaded.cut(found.cleared);
        self.selected.retain(|&number| messages::find(model, self.id, number).is_some());
        self.refresh_backlog(model, found);
        self.newest_before = found.last_number;
        self.check_target(model, out);
        self.fetch_quotes(found, out);
        if let Some(thread) = &mut self.thread {
            thread.refresh(found, out);
        }
    }

    fn refresh_backlog(&mut self, model: &Model, found: &Conversation) {
        if let Some(first) = self.catching_up_from {
            self.backlogs.retain(|backlog| backlog.last < first);
            self.backlogs.extend(Backlog::after_one_step(first, found.last_number, model, found));
        }
        if model.synced {
            self.catching_up_from = None;
        }
        // Messages that the user has read on another device leave the backlog. The whole backlog is released if the
        // view limit was removed.
        let read = found.read(model.me()).max(found.cleared);
        let unread = self.backlogs.iter().filter_map(|backlog| backlog.above(read));
        let has_limit = super::backlog::view_limit(model, found).is_some();
        self.backlogs = unread.filter(|backlog| has_limit && backlog.count(model, found) > 0).collect();
    }

    /// Shows a notice, once, if the message that the user has jumped to turns out to be deleted.
    fn check_target(&mut self, model: &Model, out: &mut Output) {
        let (Some(number), Some(found)) = (self.target, model.conversations.get(&self.id)) else { return };
        if found.messages.get(&number).map_or(self.loaded.covers(number, number), |message| message.deleted) {
            self.target = None;
            out.notice(strings::TARGET_DELETED.tr());
        }
    }

    /// Requests the quoted messages that are not in memory, those of the newest replies first.
    fn fetch_quotes(&mut self, found: &Conversation, out: &mut Output) {
        for reply in found.messages.values().rev() {
            if self.quotes.purposes().count() >= QUOTE_REQUESTS_MAX {
                return;
            }
            let number = reply.details().references.reply_to;
            let is_needed = number > found.cleared
                && !found.messages.contains_key(&number)
                && !self.loaded.covers(number, number)
                // A message that was itself fetched only as a quote does not have its own quote fetched, or a whole
                // chain of replies would be loaded.
                && self.loaded.covers(reply.number, reply.number);
            let was_asked =
                || self.missing_quotes.contains_key(&number) || self.quotes.purposes().any(|&it| it == number);
            if is_needed && !was_asked() {
                self.quotes.add(Command::message(self.id, number), number, out);
            }
        }
    }

    /// Notes the numbers of the first and the last message in or near the viewport.
    pub(in crate::app) fn set_viewport(&mut self, first: u64, last: u64) {
        self.viewport = Some((first, last));
    }

    /// Drops messages far from the viewport, once there are many. Those of an open `thread` stay, without what lies between
    /// them.
    pub(in crate::app) fn evict_distant(&mut self, thread: Option<&mut Self>, model: &mut Model) {
        let me = model.me();
        let Some(found) = model.conversations.get_mut(&self.id) else { return };
        if found.messages.len() <= HELD_MAX {
            return;
        }
        let tail = found.tail_from(me);
        let kept = self.viewport.map(|(first, last)| (first.saturating_sub(KEPT), last.saturating_add(KEPT)));
        let is_kept = |&number: &u64| {
            let is_near = kept.is_some_and(|(first, last)| (first..=last).contains(&number));
            number >= tail || is_near || thread.as_ref().is_some_and(|thread| thread.is_in_thread(number))
        };
        let replies = found.messages.values().filter(|message| is_kept(&message.number));
        let quoted: Vec<u64> = replies.map(|reply| reply.details().references.reply_to).filter(|&to| to != 0).collect();
        found.messages.retain(|number, _| is_kept(number) || quoted.contains(number));
        let inside = |(start, end): (u64, u64)| {
            let near = kept.map(|(first, last)| (start.max(first), end.min(last)));
            near.into_iter().chain([(start.max(tail), end)]).filter(|(start, end)| start <= end)
        };
        self.loaded = Spans::from_ranges(self.loaded.iter().flat_map(inside).collect::<Vec<_>>());
        if let Some(thread) = thread {
            thread.loaded = self.loaded.clone();
        }
    }
}

/// Number of the message above which the divider for unread ones is drawn.
fn first_unread(found: &Conversation, me: u64) -> Option<u64> {
    let read = found.read(me).max(found.cleared);
    let is_unread = |message: &Message| message.sender != me && !message.deleted && message.notice.is_none();
    let in_memory = found.messages.range(read + 1..).find(|(_, message)| is_unread(message)).map(|(&number, _)| number);
    // A device may lack the first unread messages. They are fetched when they are shown.
    let first_known = in_memory.unwrap_or(found.last_number);
    let has_all_before = read + 1 >= found.tail_from(me) && found.spans.covers(read + 1, first_known);
    let may_lack_some = found.room.is_some() || first_known > found.readable();
    if may_lack_some && found.unread(me) > 0 && !has_all_before { Some(read + 1) } else { in_memory }
}
