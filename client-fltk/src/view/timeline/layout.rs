//! Height of each row, and the positions of its parts.

use std::collections::HashMap;
use std::hash::BuildHasher as _;

use client_core::app::chat::{Input, MessageBody, OpenChat, Replies, RowContent, RowId, SHORTENED_LINES};
use client_core::app::describe::people;
use client_core::app::{Action, strings};
use client_core::format::{BlockKind, Formatted, SpanKind, link_target};
use client_core::icon::Icon;
use client_core::layout::TextLine;
use client_core::model::{Delivery, Reaction};
use client_core::{emoji, mentions};

use super::cards;
use super::text::Text;
use crate::look::paint::{BOLD, DELIVERY_WIDTH, Face, PLAIN, Rect, SMALL, SMALL_BOLD, height_of_lines, run_width};
use crate::look::sizes;

/// Cached message layouts at which those that are not in use are dropped.
const CACHED_MAX: usize = 200;

/// Distance between the edge of a bubble and its text.
pub(super) const BUBBLE_X: i32 = 12;
pub(super) const BUBBLE_Y: i32 = 8;

/// Space between a text and the time on the same line.
const META_GAP: i32 = 14;

/// Heights of the date divider, the divider above the first new message, a name above a message, and a gap.
pub(super) const DAY: i32 = 36;
pub(super) const NEW: i32 = 36;
pub(super) const NAME: i32 = 20;
pub(super) const GAP: i32 = 56;

/// Height of the button for the messages that the view limit holds back.
const BACKLOG: i32 = 34;

/// Height of the quote at the top of a reply, and the width that it asks for at most.
pub(super) const QUOTE: i32 = 40;
const QUOTE_WIDTH_MAX: i32 = 280;

/// Height of a reaction below a bubble, and the space around it.
const CHIP: i32 = 24;
const CHIP_GAP: i32 = 4;

/// Height of the line below a message that leads to its thread.
const REPLIES: i32 = 28;

/// Diameter of a replier's avatar in that line, and the distance from one to the next.
pub(super) const REPLIER: i32 = 20;
pub(super) const REPLIER_STEP: i32 = REPLIER + 3;

/// Space between the parts of a message's time and status.
pub(super) const META_SPACE: i32 = 4;

/// Distance between the edge of the window and a bubble.
pub(super) const MARGIN: i32 = 20;

/// Width of the column for the avatars in a room.
const AVATARS: i32 = sizes::AVATAR + 8;

/// Font of a lone emoji, which takes two lines.
pub(super) const LARGE: Face = Face { bold: false, size: 32 };

/// Distance from the icon of a call to its description.
pub(super) const CALL_INDENT: i32 = 26;

/// Side of a button beside a bubble.
const BUTTON: i32 = 28;

/// Width below which the narrow layout is used.
const NARROW: i32 = 560;

/// One row of the timeline. All positions but `top` are relative to `top`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Row {
    pub(super) id: RowId,
    /// Distance from the top of the window.
    pub(super) top: i32,
    pub(super) h: i32,
    /// True if a day begins, whose divider is at the top.
    pub(super) day: bool,
    /// True if the divider of [`OpenChat::divider`] is above the bubble.
    pub(super) has_divider: bool,
    /// True if the sender's name is above the bubble, and in a room the avatar beside it.
    pub(super) name: bool,
    /// Place of the bubble, or of the button of the backlog; empty for a gap.
    pub(super) bubble: Rect,
    /// Distance from the top of the bubble to its text, which is below the quote and the attachments.
    pub(super) text_top: i32,
    /// The same for the quote, which is below [`OpenChat::label`].
    pub(super) quote_top: i32,
    /// True if the bubble is on the right.
    pub(super) is_own: bool,
    /// Distance from the top of the bubble to the line at whose right end the time is.
    pub(super) meta_top: i32,
    /// Width of the whole row.
    pub(super) w: i32,
    /// Pixels by which its code is scrolled sideways, and by which it can be.
    pub(super) shift: i32,
    pub(super) overflow: i32,
}

impl Row {
    pub(super) fn number(&self) -> Option<u64> {
        self.id.number()
    }

    /// Whether messages are missing here.
    pub(super) fn is_gap(&self) -> bool {
        matches!(self.id, RowId::Gap { .. })
    }

    /// Place of the first line of text, from the upper left corner of the window.
    pub(super) fn text_area(&self) -> Rect {
        Rect::new(
            self.bubble.x + BUBBLE_X,
            self.top + self.bubble.y + self.text_top,
            self.bubble.w - 2 * BUBBLE_X,
            sizes::LINE,
        )
    }

    /// Left edge of a line of text, from the left edge of the window.
    pub(super) fn text_left(&self, line: &TextLine) -> f64 {
        let left = f64::from(self.bubble.x + BUBBLE_X);
        if line.is_rtl {
            left + f64::from(self.bubble.w - 2 * BUBBLE_X) - line.width() - line.inset
        } else {
            left + line.inset - if line.block.kind == BlockKind::Code { self.shift.into() } else { 0.0 }
        }
    }

    /// Track and thumb of the scroll bar for its code, which is in the lower margin of the bubble.
    pub(super) fn code_bar(&self) -> Option<(Rect, Rect)> {
        let track = Rect { y: self.top + self.bubble.y + self.bubble.h - BUBBLE_Y, h: BUBBLE_Y, ..self.text_area() };
        let scaled = |pixels| pixels * track.w / (track.w + self.overflow).max(1);
        (self.overflow > 0).then(|| (track, Rect::new(track.x + scaled(self.shift), track.y + 1, scaled(track.w), 4)))
    }

    /// Places of the reactions, in lines below the bubble.
    pub(super) fn chips(&self, reactions: &[Reaction]) -> Vec<Rect> {
        let edge = if self.is_own { self.bubble.x + self.bubble.w } else { self.bubble.x };
        let space = (if self.is_own { edge } else { self.w - edge } - MARGIN).min(sizes::BUBBLE);
        let mut used = 0;
        let mut y = self.bubble.y + self.bubble.h + CHIP_GAP;
        let place = |reaction: &Reaction| {
            let w = (PLAIN.width(&reaction.emoji) + SMALL_BOLD.width(&reaction.count.to_string())).ceil() as i32 + 20;
            if used > 0 && used + w > space {
                used = 0;
                y += CHIP + CHIP_GAP;
            }
            used += w + CHIP_GAP;
            Rect::new(edge + used - w - CHIP_GAP, y, w, CHIP)
        };
        let mut chips: Vec<_> = reactions.iter().map(place).collect();
        for line in chips.chunk_by_mut(|one, next| one.y == next.y).filter(|_| self.is_own) {
            let excess = line.last().map_or(0, |last| last.x + last.w - edge);
            line.iter_mut().for_each(|chip| chip.x -= excess);
        }
        chips
    }

    /// Place of the repliers' avatars and the count after them, below the reactions.
    pub(super) fn replies(&self, replies: &Replies) -> Rect {
        let w = width_of_repliers(replies) + SMALL_BOLD.width(&replies.label).ceil() as i32;
        let x = self.bubble.x + if self.is_own { self.bubble.w - sizes::GAP - w } else { sizes::GAP };
        Rect::new(x, self.h - REPLIES, w, REPLIES)
    }

    /// The buttons that appear under the mouse, with their inputs. The last has none, and opens the menu.
    pub(super) fn buttons(&self, chat: OpenChat<'_>) -> impl Iterator<Item = (Rect, Icon, Option<Input>)> + use<> {
        let offered = [(Icon::Smile, chat.react(self.id)), (Icon::Reply, chat.reply(self.id)), (Icon::More, None)];
        let Rect { x, y, w, .. } = self.bubble;
        let is_own = self.is_own;
        let has_menu = !matches!(self.id, RowId::Backlog(_));
        offered.into_iter().filter(move |(icon, msg)| msg.is_some() || (*icon == Icon::More && has_menu)).zip(0..).map(
            move |((icon, msg), at)| {
                (
                    Rect::new(
                        if is_own { x - 4 - (at + 1) * BUTTON } else { x + w + 4 + at * BUTTON },
                        y + 4,
                        BUTTON,
                        BUTTON,
                    ),
                    icon,
                    msg,
                )
            },
        )
    }

    /// Input for a click on those buttons, on the link to the replies, or on the sender.
    pub(super) fn beside(&self, chat: OpenChat<'_>, x: i32, y: i32) -> Option<Input> {
        let replies = chat.replies(self.id).map(|replies| (self.replies(&replies), chat.show_thread(self.id)));
        let sender = [
            Rect { y: self.bubble.y - NAME, h: NAME, w: self.bubble.w.min(140), ..self.bubble },
            Rect::new(MARGIN, self.bubble.y, sizes::AVATAR, sizes::AVATAR),
        ];
        let sender = sender
            .into_iter()
            .filter(|_| self.name && !self.bubble.contains(x, y - self.top))
            .map(|place| (place, chat.show_sender(self.id)));
        self.buttons(chat)
            .map(|(place, _, msg)| (place, msg))
            .chain(replies)
            .chain(sender)
            .find(|(place, _)| place.contains(x, y - self.top) && !chat.chat.selecting)?
            .1
    }

    /// The reaction at a position.
    pub(super) fn reaction(&self, chat: OpenChat<'_>, x: i32, y: i32) -> Option<Reaction> {
        let reactions = chat.reactions(self.id);
        let at = self.chips(&reactions).iter().position(|chip| chip.contains(x, y - self.top))?;
        reactions.into_iter().nth(at)
    }

    /// Converts a height in the window to a distance from the top of the text, which is negative above that.
    fn below_text_top(&self, y: i32) -> i32 {
        y - self.top - self.bubble.y - self.text_top
    }
}

/// Width of the avatars before the count of replies, with the space after them.
pub(super) fn width_of_repliers(replies: &Replies) -> i32 {
    match replies.avatars.len() as i32 {
        0 => 0,
        count => count * REPLIER_STEP + sizes::GAP,
    }
}

/// Cache of text layouts.
#[derive(Default)]
pub(super) struct Cache {
    width: i32,
    /// With a hash of what each was made from.
    blocks: HashMap<RowId, (u64, Text)>,
    /// The row whose code was last scrolled, with its [`Row::shift`].
    pub(super) shifted: Option<(RowId, i32)>,
}

impl Cache {
    pub(super) fn clear(&mut self) {
        self.blocks.clear();
    }

    pub(super) fn for_width(&mut self, width: i32) {
        if self.width != width {
            self.width = width;
            self.clear();
        }
    }

    /// Bounds the cache. The layouts of `rows` stay for drawing.
    pub(super) fn trim(&mut self, rows: &[Row]) {
        if self.blocks.len() >= CACHED_MAX {
            self.blocks.retain(|&id, _| rows.iter().any(|row| row.id == id));
        }
    }

    /// Text and lines of a message, if it was laid out.
    pub(super) fn laid_out(&self, row_id: RowId) -> Option<&Text> {
        self.blocks.get(&row_id).map(|(_, text)| text)
    }

    /// Lays out one row. `above` is the row before it.
    pub(super) fn row(&mut self, chat: OpenChat<'_>, row_id: RowId, above: Option<RowId>, top: i32) -> Row {
        let mut row = Row {
            id: row_id,
            top,
            h: GAP,
            day: false,
            has_divider: false,
            name: false,
            bubble: Rect::default(),
            meta_top: 0,
            text_top: BUBBLE_Y,
            quote_top: BUBBLE_Y,
            is_own: false,
            w: self.width,
            shift: 0,
            overflow: 0,
        };
        let Some(found) = chat.shown(row_id) else { return row };
        if let RowId::Backlog(_) = row_id {
            let w = (BOLD.width(&chat.backlog_label(row_id)).ceil() as i32 + 2 * MARGIN).min(self.width - 2 * MARGIN);
            row.bubble = Rect::new((self.width - w) / 2, row.h - BACKLOG - 6, w, BACKLOG);
        }
        if found.time_ms().is_none() {
            return row;
        }
        let heading = chat.heading(row_id, &found, above.and_then(|above| chat.shown(above)).as_ref());
        row.day = heading.has_day;
        row.has_divider = heading.has_divider;
        row.name = heading.has_name;
        let dividers = if row.day { DAY } else { 0 } + if row.has_divider { NEW } else { 0 };
        if let RowContent::Notice(_, text) = &found {
            let follows = dividers > 0 || text.is_empty() || heading.is_continued;
            let y = dividers + if follows { 0 } else { 12 };
            let w = self.width - 2 * MARGIN;
            row.bubble = Rect::new(MARGIN, y, w, height_of_lines(text, w, SMALL));
            row.h = y + row.bubble.h;
            return row;
        }
        let Some(body) = found.body() else { return row };
        let own = body.by.is_none();
        let is_room = chat.cx.model.room(chat.id()).is_some();
        // In a narrow window, long lines are worth more than a wide margin.
        let percent = if self.width < NARROW { 80 } else { 62 };
        let space = self.width - if is_room { AVATARS } else { 0 };
        let max = (space * percent / 100).min(sizes::BUBBLE).min(space - MARGIN - 3 * BUTTON - 4);
        let inner = max - 2 * BUBBLE_X;
        let mentions = chat.mentions(row_id);
        let is_shortened = chat.show_more(row_id).is_some();
        let is_large = emoji::is_lone(body.text);
        let call = chat.call_entry(row_id);
        let source = self.blocks.hasher().hash_one((
            is_shortened,
            body.text,
            &mentions,
            mentions::named(chat.cx.model, &mentions),
        ));
        if self.blocks.get(&row_id).is_none_or(|(known, ..)| *known != source) {
            let parse = || match &call {
                Some(call) => Formatted::plain(&call.text),
                None => chat.formatted(row_id).unwrap_or_else(|| Formatted::plain("")),
            };
            let lines_max = if is_shortened { SHORTENED_LINES } else { usize::MAX };
            self.blocks.insert(row_id, (source, Text::new(parse, inner, lines_max, run_width)));
        }
        let text = &self.blocks[&row_id].1;
        let block = &text.layout;
        row.overflow = block.overflow.ceil() as i32;
        row.shift = self.shifted.filter(|&(id, _)| id == row_id).map_or(0, |(_, shift)| shift.clamp(0, row.overflow));
        let meta = meta_width(chat, row_id, &found);
        let quote = chat.quote(row_id);
        let last = block
            .lines
            .last()
            .map_or(0.0, |line| if is_large { LARGE.width(body.text) } else { line.inset + line.width() })
            .ceil() as i32;
        let last = last + call.map_or(0, |_| CALL_INDENT);
        let is_filled = block
            .lines
            .last()
            .is_some_and(|line| line.is_rtl || matches!(line.block.kind, BlockKind::Code | BlockKind::Table));
        let beside = last + META_GAP + meta <= inner && !is_filled && !is_shortened;
        let quoted = quote.as_ref().map_or(0.0, |quote| {
            SMALL.width(&quote.text).max(SMALL_BOLD.width(quote.sender.as_deref().unwrap_or(""))) + 12.0
        });
        let widest = (block.width.ceil() as i32).max((quoted.ceil() as i32).min(QUOTE_WIDTH_MAX).min(inner));
        let attached = cards::size(&chat.cards(row_id), inner);
        let label = chat.label(row_id);
        let more = if is_shortened { SMALL_BOLD.width(strings::SHOW_MORE.tr()) as i32 + META_GAP + meta } else { 0 };
        let widest = widest.max(attached.0).max(more).max(SMALL.width(label.unwrap_or_default()).ceil() as i32);
        row.quote_top += label.map_or(0, |_| sizes::LINE);
        row.text_top = row.quote_top + quote.map_or(0, |_| QUOTE) + attached.1;
        row.is_own = own;
        let width = if beside { widest.max(last + META_GAP + meta) } else { widest.max(last.min(inner)).max(meta) };
        let further_lines = i32::from(!beside) + i32::from(is_large);
        let height = (text.height() + further_lines * sizes::LINE).max(sizes::LINE);
        let mut y = if row.day || row.has_divider {
            0
        } else if heading.is_continued {
            sizes::GAP
        } else {
            12
        };
        y += dividers + if row.name { NAME } else { 0 };
        let w = width + 2 * BUBBLE_X;
        let h = row.text_top + height + BUBBLE_Y;
        let x = if own { self.width - MARGIN - w } else { MARGIN + if is_room { AVATARS } else { 0 } };
        row.bubble = Rect::new(x, y, w, h);
        row.meta_top = row.text_top + height - sizes::LINE;
        row.h = row.chips(&chat.reactions(row_id)).last().map_or(y + h, |last| last.y + last.h + CHIP_GAP);
        row.h += chat.replies(row_id).map_or(0, |_| REPLIES);
        row
    }

    /// Input for a click at a position that is on a reaction, a quote, an attachment, the button of a code block or a URL.
    pub(super) fn click(&self, chat: OpenChat<'_>, row: &Row, x: i32, y: i32) -> Option<Input> {
        if let Some(Reaction { emoji, .. }) = row.reaction(chat, x, y) {
            return chat.toggle_reaction(row.id, &emoji);
        }
        if let Some(msg) = row.beside(chat, x, y) {
            return Some(msg);
        }
        let text = self.laid_out(row.id).filter(|_| row.bubble.contains(x, y - row.top))?;
        if row.below_text_top(y) < 0 {
            return match chat.quote(row.id).filter(|_| y - row.top - row.bubble.y < row.quote_top + QUOTE) {
                Some(_) => chat.show_quoted(row.id),
                None => cards::click(chat, row.id, row.text_area(), x, y).map(Input::Act),
            };
        }
        let Some(line) = text.line_at(row.below_text_top(y)) else { return chat.show_more(row.id) };
        if line.is_header {
            return chat.copy_code_block(row.id, line.block.range.start);
        }
        let run = line.run_at(f64::from(x) - row.text_left(line))?;
        if let SpanKind::Mention(user) = run.style.kind {
            return people::show_card(user).map(Input::Act);
        }
        run.link.clone().map(|link| Action::OpenUrl(link_target(&text.shown[link])).into())
    }

    /// Position in the text that is nearest to the mouse.
    pub(super) fn caret(&self, row: &Row, x: i32, y: i32) -> Option<usize> {
        let text = self.laid_out(row.id)?;
        match row.below_text_top(y) {
            ..0 => Some(0),
            y => match text.line_at(y) {
                Some(line) => Some(line.caret(&text.shown, f64::from(x) - row.text_left(line), run_width)),
                None => Some(text.layout.lines.last()?.bytes.end),
            },
        }
    }
}

/// Time of a message, after the word for an edit.
pub(super) fn time_label(chat: OpenChat<'_>, row_id: RowId, body: MessageBody<'_>) -> String {
    strings::dotted([chat.edit_label(row_id).unwrap_or(""), &strings::clock(body.time_ms)])
}

/// The word before the time of a message. The statuses on the way to the recipient have only their icon, because they
/// often last for a few milliseconds, in which a word would only flicker.
pub(super) fn status_label(chat: OpenChat<'_>, content: &RowContent<'_>) -> &'static str {
    let is_read = content.body().is_some_and(|body| body.delivery == Some(Delivery::Read));
    if is_read || content.is_refused() { chat.delivery_label(content) } else { "" }
}

/// Width of a message's status label, time and delivery icon. It is the same from queued to read, so that the bubble
/// keeps its size.
fn meta_width(chat: OpenChat<'_>, row_id: RowId, content: &RowContent<'_>) -> i32 {
    let Some(body) = content.body() else { return 0 };
    let time = SMALL.width(&time_label(chat, row_id, body)).ceil() as i32;
    if body.delivery.is_none() {
        return time;
    }
    let may_be_read = chat.cx.model.room(chat.id()).is_none();
    let label = match status_label(chat, content) {
        "" if may_be_read => strings::RECEIPT_READ.tr(),
        label => label,
    };
    let before = if label.is_empty() { 0 } else { SMALL.width(label).ceil() as i32 + META_SPACE };
    before + time + META_SPACE + DELIVERY_WIDTH
}
