//! Virtual scrolling: chooses which rows are in the DOM, and keeps the scroll position stable while they change.
//!
//! The scroll position is kept as an [`Anchor`], which is measured before each change of the DOM and restored after it.
//! Safari before version 27 has no `overflow-anchor`, which would do the same.
//!
//! The viewport is a `column-reverse` flex box, so the browser measures its scroll offset from the bottom. Inserting
//! history above therefore needs no correction, which matters because setting the offset stops momentum scrolling on
//! iOS. For the same reason, rows are removed rarely and many at a time.

use std::ops::Range;

use client_core::app::chat::{Chat, Input, OpenChat, Pane, RowId};
use client_core::app::{App, Msg, Position};
use client_core::model::LinkState;
use web_sys::HtmlElement;

use super::list::{Entry, List};
use crate::browser::files::picture_url;

/// Number of rows beyond each edge of the viewport whose picture previews are loaded.
const PREVIEW_MARGIN: usize = 3;

/// Number of rows in the DOM at which those far from the viewport are removed. Every row in the DOM slows each frame
/// that adds another.
const ROWS_MAX: usize = 112;

/// Number of rows to keep in the DOM beyond each edge of the viewport. Missing messages among them are fetched before
/// they come into view.
const MARGIN_ROWS: usize = 24;

/// Maximum number of bytes of text in the rows beyond each edge of the viewport. Without this limit, a margin full of
/// very long messages would freeze the page for seconds.
const MARGIN_BYTES: usize = 48 << 10;

/// Number of rows that are added on one side in each frame. At 60 frames a second, this outpaces the fastest scroll
/// gesture.
const STEP_ROWS: usize = 8;

/// Distance from the end within which the view follows new messages, in CSS pixels.
const END_PX: f64 = 8.0;

/// Space above a message that the view has jumped to, in CSS pixels. It shows what came before.
const CONTEXT_PX: f64 = 72.0;

/// Position of the viewport.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Anchor {
    /// The viewport stays at the end of the conversation as new messages arrive.
    Newest,
    /// The bottom of this row is the given number of CSS pixels above the bottom of the viewport.
    Row(RowId, f64),
    /// The message with the given number, or the row in its place, is the given number of CSS pixels below the top of
    /// the viewport. The message may have to be fetched first.
    Number(Position),
}

impl Anchor {
    /// Position with a message near the top.
    pub(super) fn at(number: u64) -> Self {
        Self::Number(Position { message: number, top_px: CONTEXT_PX as i32 })
    }

    /// Position at the first new message, or at the newest if there is none or it cannot be fetched.
    pub(super) fn first_new(app: &App) -> Self {
        let is_online = app.model.link.state == LinkState::Online;
        let reachable =
            |chat: &Chat| chat.new_from.filter(|&new| is_online || chat.needed_for(&app.model, new).is_none());
        app.chat().map(|open| open.chat).and_then(reachable).map_or(Self::Newest, Self::at)
    }
}

/// State of the scrolling element.
pub(super) struct Scroller {
    pub(super) viewport: HtmlElement,
    /// Only child of the viewport, and parent of the rows.
    content: HtmlElement,
    pub(super) list: List,
    /// Id of the conversation whose rows are shown, and the number of the original if they are those of a thread.
    subject: Option<(u64, Option<u64>)>,
    anchor: Anchor,
    /// The viewport's size when the anchor was last applied, or `None` if it has not been applied yet. As long as the
    /// size is unchanged, any movement of the rows was caused by the user.
    applied_at: Option<(i32, i32)>,
    /// Whether the last row in the DOM is the last row of the conversation, and is not a placeholder for missing
    /// messages.
    has_end: bool,
    /// The message number that was last reported with [`Input::Seen`].
    seen: u64,
    /// Number of messages in memory when [`Msg::Viewing`] was last sent. That input only serves to evict messages, so
    /// it is sent again only when this number changes.
    held: usize,
}

impl Scroller {
    pub(super) fn new(pane: Pane, viewport: HtmlElement, content: HtmlElement) -> Self {
        Self {
            viewport,
            content,
            list: List::new(pane),
            subject: None,
            anchor: Anchor::Newest,
            applied_at: None,
            has_end: false,
            seen: 0,
            held: 0,
        }
    }

    /// Sets the position for the next [`Scroller::sync`].
    pub(super) fn jump(&mut self, anchor: Anchor) {
        self.anchor = anchor;
        self.applied_at = None;
    }

    /// Updates the rows in the DOM while keeping the scroll position. `has_changed` says whether the view model may
    /// have changed since the last call. Returns whether rows were added or removed, in which case the caller should
    /// call this again in the next frame.
    pub(super) fn sync(&mut self, app: &App, has_changed: bool) -> bool {
        let subject = self.chat(app).map(|chat| (chat.id, chat.thread()));
        if self.subject != subject {
            self.list.update(app, &self.content, &[], false, &self.viewport);
            *self = Self { subject, ..Self::new(self.list.pane, self.viewport.clone(), self.content.clone()) };
            let kept =
                self.chat(app).and_then(|chat| chat.target.map(Anchor::at).or(chat.position.get().map(Anchor::Number)));
            // Beside its thread, a conversation stays where the user was.
            let otherwise = || if self.list.pane == Pane::Top { Anchor::first_new(app) } else { Anchor::Newest };
            self.jump(kept.unwrap_or_else(otherwise));
        }
        let Some(chat) = self.chat(app) else { return false };
        let size = (self.viewport.client_width(), self.viewport.client_height());
        if size.1 == 0 {
            // A hidden element cannot be measured, and may lose its scroll offset.
            self.applied_at = None;
            return false;
        }
        if self.applied_at == Some(size) {
            let follows = self.distance_to_end() < END_PX && (self.has_end || self.anchor == Anchor::Newest);
            self.anchor = if follows { Anchor::Newest } else { self.visible_anchor(app) };
        }
        // The view model may change many times in one frame. So after a change, add only the rows that are needed to
        // reach the anchor, and leave the full margin to the next frame.
        let ids = self.wanted_rows(app, chat, if has_changed { STEP_ROWS } else { MARGIN_ROWS });
        let has_moved = !self.list.ids().eq(ids.iter().copied());
        if has_changed || has_moved {
            self.list.update(app, &self.content, &ids, has_changed, &self.viewport);
            let last = chat.last(&app.model);
            self.has_end = ids.last() == last.as_ref() && !last.is_some_and(is_placeholder);
        }
        if self.missing_target(app, chat).is_none() {
            self.apply_anchor(app, chat);
            self.applied_at = Some(size);
            chat.position.set(self.position());
        }
        has_moved
    }

    /// Indices of the rows in view.
    pub(super) fn visible(&self) -> Range<usize> {
        self.list.visible(&self.viewport.get_bounding_client_rect())
    }

    /// Whether the user has scrolled away from the end, so that the view does not follow new messages.
    pub(super) fn is_in_history(&self) -> bool {
        self.anchor != Anchor::Newest
    }

    /// Whether the first new message is above everything visible.
    pub(super) fn is_new_above(&self, app: &App) -> bool {
        let first = self.list.entries[self.visible()].iter().find_map(|entry| entry.id().number());
        let first_new = self.chat(app).filter(|chat| chat.thread().is_none()).and_then(|chat| chat.new_from);
        first_new.zip(first).is_some_and(|(new, first)| new < first)
    }

    fn position(&self) -> Option<Position> {
        let Anchor::Row(id, _) = self.anchor else { return None };
        let top = self.list.find(id)?.rect().top() - self.viewport.get_bounding_client_rect().top();
        Some(Position { message: id.number()?, top_px: top.round() as i32 })
    }

    fn distance_to_end(&self) -> f64 {
        self.content.get_bounding_client_rect().bottom() - self.viewport.get_bounding_client_rect().bottom()
    }

    /// Anchors the first visible row that still exists, or else the nearest one.
    fn visible_anchor(&self, app: &App) -> Anchor {
        let (above, rest) = self.list.entries.split_at(self.visible().start);
        let stays = |entry: &&Entry| is_fixed(entry.id()) && self.exists(app, entry.id());
        match rest.iter().chain(above.iter().rev()).find(stays) {
            Some(entry) => {
                Anchor::Row(entry.id(), self.viewport.get_bounding_client_rect().bottom() - entry.rect().bottom())
            }
            None => match rest.first().map(Entry::id) {
                Some(RowId::Message(number)) => Anchor::at(number),
                Some(RowId::Gap { after, .. }) => Anchor::at(after + 1),
                Some(RowId::Backlog(_) | RowId::Outgoing(_)) | None => Anchor::Newest,
            },
        }
    }

    /// If the message that the view is jumping to must be fetched first, returns the `before` bound for that fetch.
    fn missing_target(&self, app: &App, chat: &Chat) -> Option<u64> {
        match self.anchor {
            Anchor::Number(position) if !chat.history_unavailable => chat.needed_for(&app.model, position.message),
            _ => None,
        }
    }

    /// Row that the anchor refers to; `None` in an empty conversation.
    fn anchor_row(&self, app: &App, chat: &Chat) -> Option<RowId> {
        let row = match self.anchor {
            Anchor::Newest => None,
            Anchor::Row(id, _) if self.exists(app, id) => Some(id),
            // The row is gone: its message was deleted, or left the outbox, while the conversation was hidden.
            Anchor::Row(id, _) => id.number().and_then(|number| chat.at(&app.model, number)),
            Anchor::Number(position) => chat.at(&app.model, position.message),
        };
        row.or_else(|| chat.last(&app.model))
    }

    /// Returns the rows that should be in the DOM. These are the current rows, plus more at an end that is within
    /// `margin` rows of the viewport, minus distant ones if there are too many.
    fn wanted_rows(&self, app: &App, chat: &Chat, margin: usize) -> Vec<RowId> {
        let Some(middle) = self.anchor_row(app, chat) else { return Vec::new() };
        let visible = self.visible();
        let count = self.list.entries.len();
        let step_if_near = |distance: usize| if distance < margin { STEP_ROWS } else { 0 };
        let (above, below) = match (self.anchor, self.list.ids().position(|id| id == middle)) {
            _ if self.missing_target(app, chat).is_some() => (0, 0),
            (Anchor::Newest, _) => (visible.len() + MARGIN_ROWS, 0),
            (Anchor::Row(..), Some(at)) => {
                let above = at + step_if_near(visible.start);
                let below = count - 1 - at + step_if_near(count - visible.end);
                let kept = MARGIN_ROWS + STEP_ROWS;
                if above + below < ROWS_MAX {
                    (above, below)
                } else {
                    (above.min(kept), below.min(visible.len() + kept))
                }
            }
            (Anchor::Row(..) | Anchor::Number(_), _) => (STEP_ROWS, MARGIN_ROWS),
        };
        let ids = chat.around(&app.model, middle, above, below);
        let is_in_view =
            |&id: &RowId| id == middle || self.list.entries[visible.clone()].iter().any(|entry| entry.id() == id);
        let start = ids.iter().position(is_in_view).unwrap_or(0);
        let end = ids.iter().rposition(is_in_view).map_or(0, |last| last + 1);
        let open = self.open(app);
        ids[start - margin_rows(open, ids[..start].iter().rev())..end + margin_rows(open, ids[end..].iter())].to_vec()
    }

    fn apply_anchor(&mut self, app: &App, chat: &Chat) {
        let viewport = self.viewport.get_bounding_client_rect();
        let rect = self.anchor_row(app, chat).and_then(|id| self.list.find(id)).map(Entry::rect);
        let drift = match (self.anchor, rect) {
            (Anchor::Row(_, height), Some(rect)) => rect.bottom() + height - viewport.bottom(),
            (Anchor::Number(Position { top_px: top, .. }), Some(rect)) => {
                let to_row = rect.top() - viewport.top();
                let to_end = self.distance_to_end();
                // If the row and everything after it fit in the viewport, scroll to the end, even if that leaves less
                // space above the row.
                if self.has_end && to_end <= to_row { to_end } else { to_row - f64::from(top) }
            }
            // Do not snap back when the user has only just begun to scroll away from the end.
            (Anchor::Newest, _) if self.applied_at.is_some() => 0.0,
            (Anchor::Newest, _) | (_, None) => self.distance_to_end(),
        };
        if drift != 0.0 {
            self.viewport.scroll_by_with_x_and_y(0.0, drift);
        }
        if self.has_end && self.distance_to_end() < END_PX {
            self.anchor = Anchor::Newest;
        } else if let Anchor::Number(_) = self.anchor {
            self.anchor = self.visible_anchor(app);
        }
    }

    /// Returns inputs that report what is in view, and that request missing messages and previews near it. The same
    /// input is never returned twice, because each one causes another turn.
    pub(super) fn poll_inputs(&mut self, app: &App) -> Vec<Msg> {
        let Some(open) = self.open(app).filter(|_| self.viewport.client_height() > 0) else { return Vec::new() };
        let chat = open.chat;
        let Some(found) = app.model.conversations.get(&chat.id) else { return Vec::new() };
        let mut inputs = Vec::new();
        let numbers = || self.list.ids().filter_map(RowId::number);
        // Evict nothing while a page is being fetched. If its messages were evicted before the fetch was answered, the
        // page would still count as loaded.
        if let (Some(first), Some(last), None) = (numbers().next(), numbers().next_back(), chat.fetching_before())
            && self.held != found.messages.len()
        {
            self.held = found.messages.len();
            inputs.push(Msg::Viewing { pane: open.pane, first, last });
        }
        let seen = self.newest_seen().unwrap_or(0).min(chat.readable(found, app.model.me()));
        if app.device.has_focus && seen > self.seen.max(found.read(app.model.me())) {
            self.seen = seen;
            inputs.push(open.addressed(Input::Seen(seen)).into());
        }
        if chat.can_fetch() {
            inputs.extend(
                self.missing_target(app, chat)
                    .or_else(|| self.gap_bound(app, chat))
                    .map(|before| open.addressed(Input::Need { before }).into()),
            );
        }
        let Range { start, end } = self.visible();
        let near =
            &self.list.entries[start.saturating_sub(PREVIEW_MARGIN)..self.list.entries.len().min(end + PREVIEW_MARGIN)];
        let near = near.iter().rev().map(Entry::id);
        inputs.extend(app.gallery().missing_previews(near, |id| picture_url(id).is_some()).into_iter().map(Msg::from));
        inputs
    }

    /// Number of the last message whose end is visible, or that fills the viewport from the top on.
    fn newest_seen(&self) -> Option<u64> {
        let viewport = self.viewport.get_bounding_client_rect();
        let is_seen =
            |entry: &&Entry| entry.rect().bottom() <= viewport.bottom() || entry.rect().top() <= viewport.top();
        self.list.entries[self.visible()].iter().rev().filter(is_seen).find_map(|entry| entry.id().number())
    }

    /// If a gap of missing messages is in the DOM, returns the `before` bound of the fetch that fills the gap's side
    /// nearest to the viewport.
    fn gap_bound(&self, app: &App, chat: &Chat) -> Option<u64> {
        self.list.ids().rev().find_map(|id| match (id, self.anchor) {
            (RowId::Gap { after, before }, Anchor::Row(RowId::Message(number), _)) if number <= after => {
                Some(before.min(chat.page_end(&app.model, after + 1)))
            }
            (RowId::Gap { before, .. }, _) => Some(before),
            _ => None,
        })
    }

    fn open<'a>(&self, app: &'a App) -> Option<OpenChat<'a>> {
        app.chat_in(self.list.pane)
    }

    fn chat<'a>(&self, app: &'a App) -> Option<&'a Chat> {
        self.open(app).map(|open| open.chat)
    }

    fn exists(&self, app: &App, id: RowId) -> bool {
        self.open(app).is_some_and(|chat| chat.shown(id).is_some())
    }
}

/// Whether a row keeps its place among the messages, so that it can be the anchor.
fn is_fixed(id: RowId) -> bool {
    matches!(id, RowId::Message(_) | RowId::Outgoing(_))
}

/// Whether a row stands for messages that are missing.
fn is_placeholder(id: RowId) -> bool {
    matches!(id, RowId::Gap { .. })
}

/// Counts how many rows begin within [`MARGIN_BYTES`] of text from the viewport. `outwards` yields the rows in order of
/// their distance from the viewport.
fn margin_rows<'r>(open: Option<OpenChat<'_>>, outwards: impl Iterator<Item = &'r RowId>) -> usize {
    let lengths = outwards.map(|&id| open.and_then(|chat| chat.shown(id)?.body()).map_or(0, |body| body.text.len()));
    lengths.scan(0, |sum, length| (std::mem::replace(sum, *sum + length) < MARGIN_BYTES).then_some(())).count()
}
