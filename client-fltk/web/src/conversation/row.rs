//! One row of the timeline: a plain description that is cheap to compare, and the elements for it.
//!
//! Rows have no listeners and no signals. Their buttons carry a `data-action`, which [`super::log`] handles.

use std::ops::Range;

use client_core::app::chat::{Pane, Replies, RowContent, RowId};
use client_core::app::describe::{Avatar, messages};
use client_core::app::{App, files};
use client_core::format::{Block, BlockKind, Formatted, SpanKind, Style, link_target};
use client_core::model::{Delivery, Reaction};
use client_core::sanitize;
use client_core::{emoji, mentions};
use wire::v2::item::is_mentioned;

use super::calls;
use crate::browser::files::picture_url;
use crate::leptos::html;
use crate::leptos::prelude::*;
use crate::strings;
use crate::widgets::{self, Icon, action, icon, text};

/// The `data-action` value of the button that opens a row's menu. The constants below identify a row's other buttons.
pub(super) const OPEN_MENU: &str = "menu";
pub(super) const SHOW_QUOTED: &str = "quoted";
pub(super) const COPY_CODE: &str = "code";
pub(super) const REACT: &str = "react";
pub(super) const PICK_EMOJI: &str = "emoji";
pub(super) const REPLY: &str = "reply";
pub(super) const SHOW_THREAD: &str = "replies";
pub(super) const SHOW_MORE: &str = "more";
pub(super) const SHOW_SENDER: &str = "sender";

/// Maximum number of bytes of text that the browser lays out as one piece. Chromium takes quadratic time for combining
/// marks, joined letters and mixed directions, which came to three seconds for one message.
const CHUNK_BYTES_MAX: usize = 4096;

/// A table cell of at most this many bytes does not wrap, so that a number stays beside its unit.
const SHORT_CELL_BYTES: usize = 12;

/// Everything that a row shows.
#[derive(PartialEq)]
pub(super) struct Row {
    pub(super) id: RowId,
    day: Option<String>,
    divider: Option<String>,
    /// Whether this row belongs to the same group of messages as the row above.
    pub(super) is_continued: bool,
    /// Whether the row is selected. This is `None` outside selection mode, and for a row that cannot be selected.
    is_selected: Option<bool>,
    /// Whether the row is highlighted. See [`App::is_marked`].
    is_marked: bool,
    content: Content,
}

#[derive(PartialEq)]
enum Content {
    Bubble(Box<Bubble>),
    Notice(String),
    /// Message of a blocked person, which a click expands.
    Collapsed(String),
    Gap(&'static str),
    /// The button that shows the unread messages beyond the user's limit, with its label.
    Backlog(String),
}

#[derive(PartialEq)]
struct Bubble {
    text: String,
    /// The call that the message stands for, which is shown in place of the text.
    call: Option<calls::Entry>,
    /// The ids of the mentioned users, and their known names. The names are included so that the row is rebuilt when
    /// one changes.
    mentions: (Vec<u64>, String),
    label: Option<&'static str>,
    replies: Option<Replies>,
    is_shortened: bool,
    may_react: bool,
    may_reply: bool,
    quote: Option<messages::Quote>,
    /// The message's attachments, each with the URL of its preview if that is loaded.
    cards: Vec<(files::Card, Option<String>)>,
    reactions: Vec<Reaction>,
    edit_label: Option<&'static str>,
    time_ms: u64,
    author: Author,
}

#[derive(PartialEq)]
enum Author {
    Own { delivery: Delivery, label: &'static str, is_refused: bool },
    Other { sender: Sender, has_name: bool, is_in_room: bool },
}

#[derive(PartialEq)]
struct Sender {
    name: String,
    avatar: Avatar,
}

impl Sender {
    fn of(app: &App, conversation: u64, user: u64) -> Self {
        let avatar = Avatar::of_user(&app.model, user).without_presence();
        Self { name: messages::sender_name(&app.model, conversation, user), avatar }
    }
}

/// Describes a row of a pane; `None` if it does not exist.
pub(super) fn describe(app: &App, pane: Pane, id: RowId) -> Option<Row> {
    let open = app.chat_in(pane)?;
    let chat = open.chat;
    let shown = open.shown(id)?;
    let is_in_room = app.model.room(chat.id).is_some();
    let above = chat.above(&app.model, id).and_then(|above| open.shown(above));
    let heading = open.heading(id, &shown, above.as_ref());
    let content = match &shown {
        RowContent::Gap => Content::Gap(open.gap_text()),
        RowContent::Backlog => Content::Backlog(open.backlog_label(id)),
        RowContent::Notice(_, text) if open.expand(id).is_some() => Content::Collapsed(text.clone()),
        RowContent::Notice(_, text) => Content::Notice(text.clone()),
        RowContent::Message(..) | RowContent::Outgoing(..) => {
            let body = shown.body()?;
            let author = match body.by {
                Some(user) => {
                    Author::Other { sender: Sender::of(app, chat.id, user), has_name: heading.has_name, is_in_room }
                }
                None => Author::Own {
                    delivery: body.delivery?,
                    label: open.delivery_label(&shown),
                    is_refused: shown.is_refused(),
                },
            };
            let mentions = open.mentions(id);
            let named = mentions::named(&app.model, &mentions);
            let with_preview = |card: files::Card| {
                let url = card.thumbnail().and_then(picture_url);
                (card, url)
            };
            Content::Bubble(Box::new(Bubble {
                text: body.text.to_owned(),
                call: open.call_entry(id).map(|call| calls::Entry::new(app, call)),
                mentions: (mentions, named),
                label: open.label(id),
                replies: open.replies(id),
                is_shortened: open.show_more(id).is_some(),
                may_react: open.react(id).is_some(),
                may_reply: open.reply(id).is_some(),
                quote: open.quote(id),
                cards: open.cards(id).into_iter().map(with_preview).collect(),
                reactions: open.reactions(id),
                edit_label: open.edit_label(id),
                time_ms: body.time_ms,
                author,
            }))
        }
    };
    Some(Row {
        id,
        day: shown.time_ms().filter(|_| heading.has_day).map(|time_ms| strings::day(time_ms, app.now_ms)),
        divider: heading.has_divider.then(|| open.divider()),
        is_continued: heading.is_continued,
        is_selected: id.number().filter(|_| chat.selecting).map(|number| chat.selected.contains(&number)),
        is_marked: app.is_marked(id),
        content,
    })
}

impl Row {
    /// Copies the progress of transfers from `newer` into this row and its `element`. Rebuilding the row several times
    /// a second could replace the Cancel button between the press and the release of a click.
    pub(super) fn update_progress(&mut self, newer: &Self, element: &web_sys::Element) {
        let (Content::Bubble(old), Content::Bubble(new)) = (&mut self.content, &newer.content) else { return };
        for (index, ((old, _), (new, _))) in old.cards.iter_mut().zip(&new.cards).enumerate() {
            let part = |name| element.query_selector(&format!(".attachment:nth-of-type({}) {name}", index + 1)).ok()?;
            if let Some(percent) = new.percent
                && let (Some(bar), Some(detail)) = (part("progress"), part(".detail"))
            {
                _ = bar.set_attribute("value", &percent.to_string());
                detail.set_text_content(Some(&new.detail));
                old.percent = new.percent;
                old.detail.clone_from(&new.detail);
            }
        }
    }

    /// Builds the row as a single element. Everything that depends on the row above, such as the date, is at its top,
    /// so that its bottom edge does not move when older history is inserted.
    pub(super) fn view(&self, app: &App, pane: Pane) -> AnyView {
        let (kind, mut line) = match &self.content {
            Content::Bubble(bubble) => (bubble.class(), bubble.view(app, pane, self.id)),
            Content::Notice(notice) => ("event", vec![text("caption", sanitize::plain(notice))]),
            Content::Collapsed(notice) => ("event collapsed", vec![text("caption", notice)]),
            Content::Gap(why) => ("gap", vec![text("caption", *why)]),
            // Unlike the buttons of a message, this button can be reached with Tab.
            Content::Backlog(label) => {
                ("backlog", vec![html::button().class("button").attr("type", "button").child(label.clone()).into_any()])
            }
        };
        let is_bubble = matches!(self.content, Content::Bubble(_));
        match self.is_selected {
            Some(is_selected) => line.push(checkbox(is_selected)),
            None if let Content::Bubble(bubble) = &self.content => line.push(bubble.buttons()),
            None => {}
        }
        let day = self.day.iter().map(|day| text("day", day));
        let mut parts: Vec<_> = day.chain(self.divider.iter().map(|count| text("unread-line", count))).collect();
        parts.push(html::div().class("line").child(line).into_any());
        let continued = if self.is_continued { " continued" } else { "" };
        let selected = if self.is_selected.unwrap_or(self.is_marked) { " selected" } else { "" };
        let class = format!("entry {kind}{continued}{selected}");
        match is_bubble {
            true => html::article().class(class).attr("tabindex", "-1").child(parts).into_any(),
            false => html::div().class(class).attr("tabindex", "-1").child(parts).into_any(),
        }
    }
}

impl Bubble {
    fn class(&self) -> &'static str {
        match self.author {
            Author::Own { is_refused: true, .. } => "own refused",
            Author::Own { .. } => "own",
            Author::Other { is_in_room: true, .. } => "other in-room",
            Author::Other { .. } => "other",
        }
    }

    fn view(&self, app: &App, pane: Pane, id: RowId) -> Vec<AnyView> {
        let mut parts = Vec::new();
        let mut meta = Vec::from_iter(self.edit_label.map(|label| text("edited", label)));
        meta.push(html::time().child(strings::clock(self.time_ms)).into_any());
        let mut tooltip = strings::exact(self.time_ms);
        match &self.author {
            &Author::Own { delivery, label, is_refused } => {
                parts.push(text("sr-only", strings::OWN_SENDER.tr()));
                let status = if is_refused { label } else { strings::delivery(delivery) };
                meta.push(icon(if is_refused { Icon::Warning } else { Icon::of_delivery(delivery) }));
                meta.push(if label.is_empty() { text("sr-only", status) } else { text("receipt", label) });
                tooltip = format!("{tooltip}, {status}");
            }
            Author::Other { sender, has_name: false, .. } => parts.push(text("sr-only", &sender.name)),
            Author::Other { sender, is_in_room, .. } => {
                let name = widgets::name(&sender.name, sender.avatar.is_bot());
                parts.push(
                    html::div()
                        .class("sender")
                        .attr("data-action", SHOW_SENDER)
                        .child(name)
                        .child(is_in_room.then(|| widgets::avatar(&sender.avatar)))
                        .into_any(),
                );
            }
        }
        let quote = self.quote.as_ref().map(|quote| {
            let lines =
                [quote.sender.as_ref().map(|name| text("who", name)), Some(text("", sanitize::plain(&quote.text)))];
            action(SHOW_QUOTED, "quoted", lines.into_iter().flatten().collect())
        });
        let body = self.call.as_ref().map_or_else(|| self.text_view(app, pane, id), calls::Entry::view);
        let meta = html::span().class("meta").attr("dir", "ltr").attr("title", tooltip).child(meta);
        let cards = self.cards.iter().map(|(card, preview)| super::files::card(card, preview.as_ref()));
        let cards = (!self.cards.is_empty()).then(|| widgets::block("attachments", cards.collect()));
        let more = self.is_shortened.then(|| action(SHOW_MORE, "more", vec![text("", strings::SHOW_MORE.tr())]));
        let content =
            [self.label.map(|label| text("label", label)), quote, cards, Some(body), more, Some(meta.into_any())];
        let content = Vec::from_iter(content.into_iter().flatten());
        parts.push(html::div().class("bubble").attr("dir", "auto").child(content).into_any());
        if !self.reactions.is_empty() || self.replies.is_some() {
            let chip = |Reaction { emoji, count, own }: &Reaction| {
                let content = vec![text("", emoji), text("count", count.to_string())];
                let chip = html::button()
                    .class("chip")
                    .attr("type", "button")
                    .attr("tabindex", "-1")
                    .attr("data-action", REACT);
                chip.attr("aria-pressed", widgets::aria(*own)).child(content).into_any()
            };
            let replies = self.replies.as_ref().map(replies);
            parts.push(widgets::block("reactions", self.reactions.iter().map(chip).chain(replies).collect()));
        }
        parts
    }

    fn text_view(&self, app: &App, pane: Pane, id: RowId) -> AnyView {
        let class = if self.is_shortened {
            "text shortened"
        } else if emoji::is_lone(&self.text) {
            "text large"
        } else {
            "text"
        };
        let message = app.chat_in(pane).and_then(|chat| chat.formatted(id)).unwrap_or_default();
        widgets::block(class, formatted(&message, app.model.me()))
    }

    /// The buttons that appear when the mouse is over a message. Tab skips them so that it need not pass every message;
    /// keyboard users open the row's menu instead.
    fn buttons(&self) -> AnyView {
        let all = [
            (self.may_react, PICK_EMOJI, Icon::Smile, strings::REACT.tr()),
            (self.may_reply, REPLY, Icon::Reply, strings::REPLY.tr()),
            (true, OPEN_MENU, Icon::More, strings::MESSAGE_MENU.tr()),
        ];
        let buttons = all.into_iter().filter(|(is_offered, ..)| *is_offered).map(|(_, name, symbol, label)| {
            html::button()
                .attr("tabindex", "-1")
                .attr("aria-label", label)
                .attr("title", label)
                .attr("data-action", name)
                .child(icon(symbol))
                .into_any()
        });
        widgets::block("entry-menu", buttons.collect())
    }
}

/// The button below a message that opens its thread.
fn replies(Replies { label, avatars }: &Replies) -> AnyView {
    let mut content = Vec::from_iter(avatars.iter().map(widgets::avatar));
    if content.is_empty() {
        content.push(icon(Icon::Thread));
    }
    content.push(text("count", label));
    action(SHOW_THREAD, "replies", content)
}

fn checkbox(is_checked: bool) -> AnyView {
    let checkbox = html::span().class("entry-check").attr("role", "checkbox").attr("tabindex", "-1");
    let checkbox = checkbox.attr("aria-checked", if is_checked { "true" } else { "false" });
    checkbox.attr("aria-label", strings::SELECT_MESSAGE.tr()).child(icon(Icon::Check)).into_any()
}

/// Turns a message into elements. `me` is the user's own id.
fn formatted(message: &Formatted, me: u64) -> Vec<AnyView> {
    let spans = |range| Vec::from_iter(message.parts(range).map(|part| styled(&message.text, part, me)));
    let parts = |range: Range<usize>| match range.len() {
        ..=CHUNK_BYTES_MAX => spans(range),
        _ => chunks(&message.text, range)
            .map(|chunk| html::span().class("chunk").child(spans(chunk)).into_any())
            .collect(),
    };
    let block = |block: &Block| {
        let Range { start, end } = block.range;
        match block.kind {
            // Include the following line feed, or an empty last line would have no height. The last block of a shortened
            // message has none.
            BlockKind::Text if message.text[end..].starts_with('\n') => parts(start..end + 1).into_any(),
            BlockKind::Text => parts(start..end).into_any(),
            BlockKind::Item { marker_bytes } => {
                let marker = &message.text[start..start + marker_bytes];
                let content = vec![text("marker", marker), parts(start + marker_bytes..end).into_any()];
                let item = html::div().class("item").attr("dir", "auto");
                item.style(("--marker", marker_width(marker).to_string())).child(content).into_any()
            }
            BlockKind::Quote => html::div().class("blockquote").attr("dir", "auto").child(parts(start..end)).into_any(),
            BlockKind::Code => {
                let copy = action(COPY_CODE, "copy", vec![text("", strings::COPY_CODE.tr())]);
                let code = html::div().class("code").attr("tabindex", "0").child(parts(start..end)).into_any();
                html::div().class("codeblock").attr("data-start", start.to_string()).child(vec![code, copy]).into_any()
            }
            BlockKind::Table => {
                let row = |line: Range<usize>| {
                    let tag = if line.start == start { "th" } else { "td" };
                    let cells = message.cells(line).map(|cell| {
                        let class = if cell.len() <= SHORT_CELL_BYTES { "short" } else { "" };
                        html::custom(tag).class(class).child(parts(cell)).into_any()
                    });
                    html::custom("tr").child(Vec::from_iter(cells)).into_any()
                };
                let table = html::custom("table").child(Vec::from_iter(message.lines(block).map(row)));
                widgets::block("table", vec![table.into_any()])
            }
        }
    };
    message.blocks.iter().map(block).collect()
}

/// Splits a range into pieces of at most [`CHUNK_BYTES_MAX`] bytes, if possible at the end of a line, or else of a
/// word.
fn chunks(text: &str, mut range: Range<usize>) -> impl Iterator<Item = Range<usize>> {
    std::iter::from_fn(move || {
        let start = range.start;
        let rest = &text[range.clone()];
        let most = &rest[..rest.floor_char_boundary(CHUNK_BYTES_MAX)];
        let last = most.rfind('\n').or_else(|| most.rfind(' ')).filter(|_| most.len() < rest.len());
        range.start += last.map_or(most.len(), |last| last + 1);
        (!rest.is_empty()).then_some(start..range.start)
    })
}

/// Estimates the width of a list marker, in units of half a digit.
fn marker_width(marker: &str) -> usize {
    let width = |c| match c {
        ' ' | '.' | ')' => 1,
        '\t' => 4,
        _ => 2,
    };
    marker.chars().map(width).sum()
}

/// A part of a message in one style. The attribute `dir` isolates an element from the direction of its paragraph.
fn styled(text: &str, (part, style, whole): (Range<usize>, Style, Range<usize>), me: u64) -> AnyView {
    // Replace paragraph separators, which would end the element's bidirectional isolation.
    let shown = sanitize::plain(&text[part]).replace(sanitize::is_separator, " ");
    let mut view = match style.kind {
        SpanKind::Text => shown.into_any(),
        SpanKind::Code => html::code().attr("dir", "ltr").child(shown).into_any(),
        SpanKind::Mention(user) => html::bdi()
            .class(if is_mentioned(&[user], me) { "mention me" } else { "mention" })
            .attr("data-user", user.to_string())
            .child(shown)
            .into_any(),
        SpanKind::Link => {
            let anchor = html::a().attr("href", link_target(&text[whole])).attr("target", "_blank");
            anchor.attr("rel", "noopener noreferrer").attr("dir", "ltr").child(shown).into_any()
        }
    };
    for (is_on, tag) in [(style.is_italic, "i"), (style.is_bold, "b"), (style.is_struck, "s")] {
        if is_on {
            view = html::custom(tag).child(vec![view]).into_any();
        }
    }
    view
}
