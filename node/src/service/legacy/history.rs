//! Selects the messages for a `get_messages` reply.
//!
//! A socket's reply holds at most 2048 bytes and a call's 4 MiB, but a conversation may have any number of messages.
//! One request hands over at most as many unread messages as the view limit permits, oldest first. So the first reply
//! to a page has two parts, in this order of precedence:
//!
//! 1. the *window*: messages from the first unread one on, up to the view limit, as many as fit;
//! 2. before the window: older messages, from the newest backwards, as many as still fit.
//!
//! Later replies to the same page keep the positions of these messages and append new ones within the same limit; see
//! [`super::positions`].
//!
//! The user's own messages count as read. Only messages in the reply are marked as read. A text that is too long for
//! any reply is truncated and ends with `…`. So is a text that exceeds the remaining budget of an open page.

use std::collections::BTreeMap;

use chat_state::resolve::{Chat, Resolved, resolve};
use chat_state::state::Lookup;
use node_storage::query::{self, Member, PageMessage, QueryError, StateReader};
use wire::legacy::reply::{ListedMessage, Placeholder};

use super::budget::{Form, ReplyBudget};
use super::names::shown_name;
use super::positions::{Page, Slot};
use super::reply::{self, small};
use super::row::{CUT_BYTES_MIN, MessageRow, PageRow};
use super::timestamp::Timestamp;

/// Query that only finds out whether a message exists, without its text.
const EXISTS_QUERY: query::Page = query::Page { messages_max: 1, text_chars_max: 0, bytes_max: 0 };

/// Request for a list: its user, the conversation and the form of the reply.
#[derive(Debug, Clone)]
pub(super) struct View<'a> {
    /// Id of the user.
    pub(super) user: u64,
    /// Name of the user.
    pub(super) name: &'a str,
    /// Text id of the conversation.
    pub(super) chat: &'a str,
    /// Encoding of the reply, which decides how much fits.
    pub(super) form: Form,
    /// Whether newer messages may be missing here. If so, nothing is marked as read, and the reply is flagged as stale.
    pub(super) stale: bool,
}

/// List of messages, with its consequences for the page and the read receipt.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct History {
    /// Rows of the reply.
    pub(super) rows: Vec<PageRow>,
    /// Content of the page after this reply; `None` if the conversation does not exist yet.
    pub(super) page: Option<Page>,
    /// Number of the last message that this reply marks as read, if the read receipt advances.
    pub(super) read_upto: Option<u64>,
}

/// Builds the list for a new page, or for the page `open` that continues. Returns `None` if the user has no such
/// conversation.
pub(super) fn history(
    reader: &StateReader,
    view: &View<'_>,
    open: Option<Page>,
) -> Result<Option<History>, QueryError> {
    let conversation = match resolve(reader, view.user, view.name, Chat::Legacy(view.chat))? {
        Resolved::Existing(id) => id,
        // A conversation that does not exist yet looks like an empty one.
        Resolved::New { .. } | Resolved::PeerGone { .. } => {
            return Ok(Some(History { rows: Vec::new(), page: None, read_upto: None }));
        }
        Resolved::Unknown => return Ok(None),
    };
    let view_limit = reader.user(view.user)?.map_or(0, |user| user.view_limit);
    let members = reader.members(conversation)?;
    let people = People::new(&members, view.user);
    let end = reader.nth_unread(conversation, view.user, people.own_mark, view_limit)?.unwrap_or(u64::MAX);

    let builder = ListBuilder { reader, view, conversation, people, end };
    let (rows, page) = match open.filter(|page| page.conversation == conversation) {
        Some(page) => builder.continue_page(page)?,
        None => {
            let message_rows = builder.open()?;
            let page = Page::opened(conversation, message_rows.iter().map(|message_row| message_row.number).collect());
            (message_rows.into_iter().map(PageRow::Message).collect(), page)
        }
    };
    let theirs = rows.iter().filter_map(PageRow::message_row).filter(|message_row| message_row.sender_id != view.user);
    let read_upto =
        theirs.map(|message_row| message_row.number).max().filter(|&number| number > builder.people.own_mark);
    Ok(Some(History { rows, page: Some(page), read_upto: read_upto.filter(|_| !view.stale) }))
}

/// Builds the message list of a conversation as one user sees it.
struct ListBuilder<'a> {
    reader: &'a StateReader,
    view: &'a View<'a>,
    conversation: u64,
    people: People<'a>,
    /// Number of the first message that the view limit holds back.
    end: u64,
}

impl ListBuilder<'_> {
    /// Bounds of a query, at least as large as any reply.
    fn page(&self) -> query::Page {
        let form = self.view.form;
        query::Page {
            messages_max: form.messages_max(),
            text_chars_max: form.text_chars_max(),
            bytes_max: form.bytes_max(),
        }
    }

    /// Returns the first list of a page.
    fn open(&self) -> Result<Vec<MessageRow>, QueryError> {
        let ListBuilder { reader, view, conversation, ref people, end } = *self;
        let first_unread = reader.nth_unread(conversation, view.user, people.own_mark, 0)?;
        let (window, before) = match first_unread {
            None => (Vec::new(), u64::MAX),
            Some(first) => (reader.oldest(conversation, first..end, self.page())?, first),
        };
        let older = reader.newest(conversation, 0..before, self.page())?;

        let mut budget = budget(view);
        let mut window = fit(&mut budget, window.into_iter().map(|message| people.message_row(message)));
        let mut message_rows = fit(&mut budget, older.into_iter().map(|message| people.message_row(message)));
        message_rows.reverse();
        message_rows.append(&mut window);
        Ok(message_rows)
    }

    /// Returns the next list of an open page.
    fn continue_page(&self, mut page: Page) -> Result<(Vec<PageRow>, Page), QueryError> {
        let gone = self.gone(page.asked())?;
        page.close_up(&gone);
        let slots = page.resume().to_vec();
        let mut shown = self.shown(&slots)?;

        // The budget is spent in this order: a placeholder for each old row, then the new messages, then as many old
        // texts as still fit.
        let mut budget = budget(self.view);
        let placed = slots.iter().all(|_| budget.take(&Placeholder::ELSEWHERE));
        if !placed || !page.has_notice() && !budget.take(&Placeholder::PAGE_FULL) {
            return self.restart(page);
        }
        let after = page.newest().saturating_add(1);
        let waiting = self.reader.oldest(self.conversation, after..self.end, self.page())?;
        let any = !waiting.is_empty();
        let new = fit_behind(&mut budget, waiting.into_iter().map(|message| self.people.message_row(message)));
        if any && new.is_empty() {
            return self.restart(page);
        }
        let notice = !page.has_notice() && self.is_last(&new, slots.len());
        if !notice && !page.has_notice() {
            budget.put_back(&Placeholder::PAGE_FULL);
        }
        let mut rows = fill(&mut budget, &slots, &mut shown);
        let last = new.len().saturating_sub(1);
        for (position, message_row) in new.into_iter().enumerate() {
            // The notice goes before the last message, so that the newest message always ends the list.
            if notice && position == last {
                page.append_notice();
                rows.push(PageRow::Placeholder(Placeholder::PAGE_FULL));
            }
            page.append(message_row.number);
            rows.push(PageRow::Message(message_row));
        }
        Ok((rows, page))
    }

    /// Whether another message may not fit after these new rows and `before` older ones.
    fn is_last(&self, new: &[MessageRow], before: usize) -> bool {
        let Some(last) = new.last() else { return false };
        let mut budget = budget(self.view);
        let count = before + new.len() + 1;
        let placed = (0..count).all(|_| budget.take(&Placeholder::ELSEWHERE));
        !placed || !budget.take(&last.showing("")) || budget.left() < CUT_BYTES_MIN
    }

    /// Replaces a list that has become too long by the first list of a new page.
    fn restart(&self, mut page: Page) -> Result<(Vec<PageRow>, Page), QueryError> {
        let message_rows = self.open()?;
        page.restart(message_rows.iter().map(|message_row| message_row.number).collect());
        Ok((message_rows.into_iter().map(PageRow::Message).collect(), page))
    }

    /// Returns the numbers of those messages that were deleted.
    fn gone(&self, numbers: &[u64]) -> Result<Vec<u64>, QueryError> {
        let mut gone = Vec::new();
        for &number in numbers {
            if self.reader.oldest(self.conversation, number..number.saturating_add(1), EXISTS_QUERY)?.is_empty() {
                gone.push(number);
            }
        }
        Ok(gone)
    }

    /// Reads the messages in these slots, except deleted ones.
    fn shown(&self, slots: &[Slot]) -> Result<BTreeMap<u64, MessageRow>, QueryError> {
        let numbers = || slots.iter().flatten().copied();
        let (Some(first), Some(last)) = (numbers().min(), numbers().max()) else { return Ok(BTreeMap::new()) };
        let page = query::Page { messages_max: u32::try_from(slots.len()).unwrap_or(u32::MAX), ..self.page() };
        // If a reply cannot hold all of them, the newest are read.
        let messages = self.reader.newest(self.conversation, first..last.saturating_add(1), page)?;
        Ok(messages.into_iter().map(|message| (message.number, self.people.message_row(message))).collect())
    }
}

/// Returns the byte budget that a reply has for its list.
fn budget(view: &View<'_>) -> ReplyBudget {
    let nothing: [ListedMessage<&str>; 0] = [];
    ReplyBudget::beside(view.form, &reply::messages(nothing.iter(), view.stale))
}

/// Takes as many rows as fit, from the first on. The last one is truncated if it is too long for any reply.
fn fit(budget: &mut ReplyBudget, message_rows: impl Iterator<Item = MessageRow>) -> Vec<MessageRow> {
    let mut fitting = Vec::new();
    for mut message_row in message_rows {
        if budget.take(&message_row.shown()) {
            fitting.push(message_row);
            continue;
        }
        if !budget.could_hold(&message_row.shown()) && message_row.cut_into(budget) {
            fitting.push(message_row);
        }
        break;
    }
    fitting
}

/// Works like [`fit`] for rows after an existing list. The first row is truncated if it does not fit, because the list
/// will never leave more space for it.
fn fit_behind(budget: &mut ReplyBudget, message_rows: impl Iterator<Item = MessageRow>) -> Vec<MessageRow> {
    let mut message_rows = message_rows.peekable();
    match message_rows.next_if(|message_row| !budget.fits(&message_row.shown())) {
        Some(mut first) => {
            if first.cut_into(budget) {
                vec![first]
            } else {
                Vec::new()
            }
        }
        None => fit(budget, message_rows),
    }
}

/// Builds the rows for slots that each have a placeholder budgeted. From the newest backwards, messages replace
/// placeholders as long as they fit.
fn fill(budget: &mut ReplyBudget, slots: &[Slot], shown: &mut BTreeMap<u64, MessageRow>) -> Vec<PageRow> {
    let mut rows: Vec<PageRow> = Vec::new();
    let mut filling = true;
    for slot in slots.iter().rev() {
        let mut row = PageRow::Placeholder(Placeholder::ELSEWHERE);
        if let (true, Some(number)) = (filling, slot) {
            let mut message_row = shown.remove(number);
            budget.put_back(&row);
            let taken = match &mut message_row {
                None => budget.take(&Placeholder::DELETED),
                Some(message_row) => {
                    budget.take(&message_row.shown())
                        || rows.is_empty() && !budget.could_hold(&message_row.shown()) && message_row.cut_into(budget)
                }
            };
            if taken {
                row = message_row.map_or(PageRow::Placeholder(Placeholder::DELETED), PageRow::Message);
            } else {
                budget.take(&row);
                filling = false;
            }
        }
        rows.push(row);
    }
    rows.reverse();
    rows
}

/// Members of the conversation, with the read receipts that decide which messages count as read.
struct People<'a> {
    members: &'a [Member],
    user: u64,
    own_mark: u64,
    /// Number of the last message that all other members have read. In a notebook, which has no other member, all
    /// messages count as read.
    others_mark: u64,
}

impl<'a> People<'a> {
    fn new(members: &'a [Member], user: u64) -> People<'a> {
        let own_mark = members.iter().find(|member| member.user == user).map_or(0, |member| member.read_mark);
        let others = members.iter().filter(|member| member.user != user);
        let others_mark = others.map(|member| member.read_mark).min().unwrap_or(u64::MAX);
        People { members, user, own_mark, others_mark }
    }

    fn message_row(&self, message: PageMessage) -> MessageRow {
        let name = |member: Option<&Member>| member.map(|m| shown_name(&m.name, m.live)).unwrap_or_default();
        let sender = self.members.iter().find(|member| member.user == message.sender);
        let receiver = self.members.iter().find(|member| member.user != message.sender).or(sender);
        let mark = if message.sender == self.user { self.others_mark } else { self.own_mark };
        MessageRow {
            number: message.number,
            sender_id: message.sender,
            id: small(message.id),
            sender: name(sender),
            receiver: name(receiver),
            content: if message.forwarded { markup::forwarded(&message.text) } else { message.text },
            timestamp: Timestamp(message.time_ms).to_string(),
            read: u8::from(message.number <= mark),
        }
    }
}
