//! One row of the timeline: a plain description that is cheap to compare, and the elements for it.
//!
//! Rows have no listeners and no signals. Their buttons carry a `data-action`, which [`super::log`] handles.

use std::collections::BTreeMap;
use std::rc::Rc;

use client_core::app::chat::{RowContent, RowId};
use client_core::app::timeline::{self, Heading};
use client_core::app::{App, Avatar, Chat, Confirmation, blocks};
use client_core::model::Delivery;
use client_core::sanitize;
use leptos::html;
use leptos::prelude::*;

use crate::strings;
use crate::widgets::{self, Icon, icon, text};

/// Values of `data-action`.
pub(super) const OPEN_MENU: &str = "menu";
pub(super) const SHOW_NEXT: &str = "next";
pub(super) const SHOW_NEWEST: &str = "newest";

/// Bidirectional overrides, which would let a text read differently from what is copied. The desktop ignores them too.
const OVERRIDES: [char; 2] = ['\u{202d}', '\u{202e}'];

/// Everything that a row shows.
#[derive(PartialEq)]
pub(super) struct Row {
    pub(super) id: RowId,
    day: Option<String>,
    unread_line: Option<String>,
    is_continued: bool,
    /// `None` outside selection mode, and for a row that cannot be selected.
    is_selected: Option<bool>,
    /// Whether a prompt asks to delete it.
    is_prompted: bool,
    content: Content,
}

#[derive(PartialEq)]
enum Content {
    Bubble(Bubble),
    Notice(String),
    /// Message of a blocked person, which a click expands.
    Collapsed(String),
    Gap(&'static str),
    Backlog([String; 3]),
}

#[derive(PartialEq)]
struct Bubble {
    text: String,
    time_ms: u64,
    author: Author,
}

#[derive(PartialEq)]
enum Author {
    Own { delivery: Delivery, label: &'static str, is_refused: bool },
    Other { sender: Rc<Sender>, has_name: bool, is_in_room: bool },
}

#[derive(PartialEq)]
struct Sender {
    name: String,
    avatar: Avatar,
}

impl Sender {
    fn of(app: &App, conversation: u64, user: u64) -> Self {
        let mut avatar = Avatar::of_user(&app.model, user);
        if let Avatar::Person { is_online, .. } = &mut avatar {
            *is_online = false;
        }
        Self { name: app.model.sender_name(conversation, user), avatar }
    }
}

/// Describes consecutive rows of the open conversation.
pub(super) fn describe(app: &App, chat: &Chat, ids: &[RowId]) -> Vec<Row> {
    let is_in_room = app.model.room(chat.id).is_some();
    let mut senders = BTreeMap::new();
    let mut above = ids.first().and_then(|&first| app.shown(chat.above(&app.model, first)?));
    let describe = |&id: &RowId| {
        let shown = app.shown(id)?;
        let heading = Heading::of(app, id, &shown, above.as_ref());
        let content = match &shown {
            RowContent::Gap => Content::Gap(timeline::gap_text(app, chat)),
            RowContent::Backlog(count) => Content::Backlog(timeline::backlog_texts(app, chat, *count)),
            RowContent::Notice(_, text) if blocks::expand(app, id).is_some() => Content::Collapsed(text.clone()),
            RowContent::Notice(_, text) => Content::Notice(text.clone()),
            RowContent::Message(..) | RowContent::Outgoing(..) => {
                let body = shown.body()?;
                let author = match body.by {
                    Some(user) => {
                        let sender = senders.entry(user).or_insert_with(|| Rc::new(Sender::of(app, chat.id, user)));
                        Author::Other { sender: Rc::clone(sender), has_name: heading.has_name, is_in_room }
                    }
                    None => Author::Own {
                        delivery: body.delivery?,
                        label: timeline::delivery_label(&shown, is_in_room),
                        is_refused: shown.is_refused(),
                    },
                };
                Content::Bubble(Bubble { text: body.text.to_owned(), time_ms: body.time_ms, author })
            }
        };
        let row = Row {
            id,
            day: shown.time_ms().filter(|_| heading.has_day).map(|time_ms| strings::day(time_ms, app.now_ms)),
            unread_line: heading.has_unread_line.then(|| timeline::unread_line(app, chat)),
            is_continued: heading.is_continued,
            is_selected: id.number().filter(|_| chat.selecting).map(|number| chat.selected.contains(&number)),
            is_prompted: matches!((&app.prompt, id.number()), (Some(Confirmation::Delete(all)), Some(one)) if all.contains(&one)),
            content,
        };
        above = Some(shown);
        Some(row)
    };
    ids.iter().filter_map(describe).collect()
}

impl Row {
    /// Builds the row as a single element. Whatever depends on the row above is at its top, so its bottom edge is a
    /// fixed point when history is inserted.
    pub(super) fn view(&self) -> AnyView {
        let (kind, mut line) = match &self.content {
            Content::Bubble(bubble) => (bubble.class(), bubble.view()),
            Content::Notice(notice) => ("event", vec![text("caption", displayed(notice))]),
            Content::Collapsed(notice) => ("event collapsed", vec![text("caption", notice)]),
            Content::Gap(why) => ("gap", vec![text("caption", *why)]),
            Content::Backlog([caption, next, newest]) => {
                let button = |action: &'static str, label: &String| {
                    let button = html::button().attr("type", "button").class("button").attr("data-action", action);
                    button.child(label.clone()).into_any()
                };
                ("backlog", vec![text("caption", caption), button(SHOW_NEXT, next), button(SHOW_NEWEST, newest)])
            }
        };
        let is_bubble = matches!(self.content, Content::Bubble(_));
        match self.is_selected {
            Some(is_selected) => line.push(checkbox(is_selected)),
            None if is_bubble => line.push(menu_button()),
            None => {}
        }
        let day = self.day.iter().map(|day| text("day", day));
        let mut parts: Vec<_> = day.chain(self.unread_line.iter().map(|count| text("unread-line", count))).collect();
        parts.push(html::div().class("line").child(line).into_any());
        let continued = if self.is_continued { " continued" } else { "" };
        let selected = if self.is_selected.unwrap_or(self.is_prompted) { " selected" } else { "" };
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

    fn view(&self) -> Vec<AnyView> {
        let mut parts = Vec::new();
        let mut meta = vec![html::time().child(strings::clock(self.time_ms)).into_any()];
        let mut tooltip = strings::exact(self.time_ms);
        match &self.author {
            &Author::Own { delivery, label, is_refused } => {
                parts.push(text("sr-only", strings::OWN_SENDER));
                let status = if is_refused { label } else { strings::delivery(delivery) };
                meta.push(icon(if is_refused { Icon::Warning } else { Icon::of_delivery(delivery) }));
                meta.push(if label.is_empty() { text("sr-only", status) } else { text("receipt", label) });
                tooltip = format!("{tooltip}, {status}");
            }
            Author::Other { sender, has_name: false, .. } => parts.push(text("sr-only", &sender.name)),
            Author::Other { sender, is_in_room, .. } => {
                let name = widgets::name(&sender.name, sender.avatar.is_bot());
                parts.push(html::div().class("sender").child(name).into_any());
                parts.extend(is_in_room.then(|| widgets::avatar(&sender.avatar)));
            }
        }
        let text = html::span().class("text").child(with_links(&self.text));
        let meta = html::span().class("meta").attr("dir", "ltr").attr("title", tooltip).child(meta);
        parts.push(html::div().class("bubble").attr("dir", "auto").child(text).child(meta).into_any());
        parts
    }
}

fn menu_button() -> AnyView {
    // The keyboard reaches the menu through the row, so that Tab need not pass every message.
    let button = html::button().attr("type", "button").class("entry-menu").attr("tabindex", "-1");
    button.attr("aria-label", strings::MESSAGE_MENU).attr("data-action", OPEN_MENU).child(icon(Icon::More)).into_any()
}

fn checkbox(is_checked: bool) -> AnyView {
    let checkbox = html::span().class("entry-check").attr("role", "checkbox").attr("tabindex", "-1");
    let checkbox = checkbox.attr("aria-checked", if is_checked { "true" } else { "false" });
    checkbox.attr("aria-label", strings::SELECT_MESSAGE).child(icon(Icon::Check)).into_any()
}

fn displayed(text: &str) -> String {
    sanitize::plain(text).replace(OVERRIDES, "")
}

/// Turns a message into text nodes and links.
fn with_links(message: &str) -> Vec<AnyView> {
    let (mut parts, mut done) = (Vec::new(), 0);
    for link in timeline::links(message) {
        let url = &message[link.clone()];
        let anchor = html::a().attr("href", url.to_owned()).attr("target", "_blank").attr("rel", "noopener noreferrer");
        parts.push(displayed(&message[done..link.start]).into_any());
        parts.push(anchor.attr("dir", "ltr").child(url.to_owned()).into_any());
        done = link.end;
    }
    parts.push(displayed(&message[done..]).into_any());
    parts
}
