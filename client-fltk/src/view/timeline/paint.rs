//! Drawing of the rows in view.

use client_core::app::chat::{OpenChat, RowContent, RowId};
use client_core::app::describe::calls::CallEntry;
use client_core::app::describe::{Avatar, messages};
use client_core::app::{App, strings};
use client_core::icon::Icon;
use fltk::draw;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::layout::{
    BUBBLE_X, BUBBLE_Y, CALL_INDENT, DAY, LARGE, MARGIN, META_SPACE, NAME, QUOTE, REPLIER, REPLIER_STEP, Row,
    status_label, time_label, width_of_repliers,
};
use super::text::Look;
use super::{BAR, BAR_REACH, TimelineState, Ui, cards};
use crate::look::paint::{self, BOLD, PLAIN, Rect, SMALL, SMALL_BOLD};
use crate::look::{Palette, Rgb, sizes};

impl TimelineState {
    pub(super) fn draw(&mut self, widget: &Widget, ui: &Ui) {
        let frames = self.frames.clone();
        let app = ui.app();
        let Some(chat) = app.chat_in(self.pane) else { return };
        let palette = ui.palette();
        frames.measure(crate::frames::DRAW, || {
            let window = Rect::of(widget);
            draw::push_clip(window.x, window.y, window.w, window.h);
            paint::fill(window, palette.surface);
            if let Some(state) = chat.empty_state() {
                let above_notices = self.rows.first().map_or(window.h, |row| row.top);
                crate::view::welcome::draw_empty_conversation(&state, Rect { h: above_notices, ..window }, palette);
            }
            for row in self.rows.iter().filter(|row| row.top + row.h > 0 && row.top < window.h) {
                self.row(row, &app, window, palette, widget.has_focus() || ui.has_menu());
                let around = if row.is_own { palette.bubble_out } else { palette.bubble_in };
                let grounds = cards::Grounds { around, card: palette.surface };
                cards::draw(
                    chat,
                    row.id,
                    row.text_area().moved(window.x, window.y),
                    grounds,
                    palette,
                    &mut ui.images(),
                );
            }
            if let Some((top, height)) = self.thumb(chat, window.h) {
                let wide = self.dragged.is_some() || self.hover.is_some_and(|(x, _)| x >= window.w - BAR_REACH);
                let width = if wide { BAR + 3 } else { BAR };
                let thumb = Rect::new(window.x + window.w - width - 3, window.y + top + 2, width, height - 4);
                paint::rounded(thumb, width / 2, if wide { palette.text_dim } else { palette.line });
            }
            draw::pop_clip();
        });
    }

    /// Draws the button for the messages that the view limit holds back.
    fn backlog(&self, row: &Row, label: &str, window: Rect, palette: &Palette, has_cursor: bool) {
        let button = Rect { x: window.x + row.bubble.x, y: window.y + row.top + row.bubble.y, ..row.bubble };
        let is_hovered = self.hover.is_some_and(|(x, y)| row.bubble.contains(x, y - row.top));
        let ground = if is_hovered { palette.selected } else { palette.raised };
        paint::boxed(button, button.h / 2, ground, palette.line);
        if has_cursor {
            paint::rounded_line(button, button.h / 2, 2, palette.accent);
        }
        paint::centered_label(label, button, BOLD, palette.accent);
    }

    fn row(&self, row: &Row, app: &App, window: Rect, palette: &Palette, has_focus: bool) {
        let Some(chat) = app.chat_in(self.pane) else { return };
        let Some(found) = chat.shown(row.id) else { return };
        let mut y = window.y + row.top;
        let is_room = chat.cx.model.room(chat.id()).is_some();
        match &found {
            RowContent::Gap => {
                let rect = Rect::new(window.x + 20, y, window.w - 40, row.h);
                return paint::paragraph(chat.gap_text(), rect, SMALL, palette.text_dim);
            }
            RowContent::Backlog => {
                let has_cursor = has_focus && self.cursor == Some(row.id);
                return self.backlog(row, &chat.backlog_label(row.id), window, palette, has_cursor);
            }
            RowContent::Message(..) | RowContent::Notice(..) | RowContent::Outgoing(..) => {}
        }
        let Some(time_ms) = found.time_ms() else { return };
        if row.day {
            let day = Rect::new(window.x, y + 6, window.w, DAY - 12);
            paint::centered(&strings::day(time_ms, chat.cx.now_ms), day, SMALL_BOLD, palette.text_dim);
            y += DAY;
        }
        if row.has_divider {
            // In a thread it only counts the replies, and need not catch the eye.
            let is_thread = chat.chat.thread().is_some();
            let colours = if is_thread { (palette.line, palette.text_dim) } else { (palette.accent, palette.accent) };
            divider(&chat.divider(), window, y + 10, colours);
        }
        let bubble = Rect::new(window.x + row.bubble.x, window.y + row.top + row.bubble.y, row.bubble.w, row.bubble.h);
        let is_chosen = matches!(row.id, RowId::Message(number) if chat.chat.selected.contains(&number));
        let is_outlined = is_chosen || app.is_marked(row.id) || (has_focus && self.cursor == Some(row.id));
        if let RowContent::Notice(_, text) = &found {
            paint::paragraph(text, bubble, SMALL, palette.text_dim);
            if is_outlined {
                paint::rounded_line(bubble, sizes::FIELD_RADIUS, 1, palette.accent);
            }
        }
        let Some(body) = found.body() else { return };
        let (ground, dim, link) = match body.by.is_none() {
            true => (palette.bubble_out, palette.text_dim_out, palette.link_out),
            false => (palette.bubble_in, palette.text_dim, palette.accent),
        };
        if chat.chat.selecting && is_chosen {
            paint::fill(Rect::new(window.x, bubble.y - 2, window.w, bubble.h + 4), palette.selected);
        }
        if let Some(sender) = body.by.filter(|_| row.name) {
            let left = bubble.x + BUBBLE_X;
            let name = Rect::new(left, bubble.y - NAME, window.x + window.w - MARGIN - left, NAME - 2);
            let avatar = Avatar::of_user(chat.cx.model, sender);
            paint::name(
                &messages::sender_name(chat.cx.model, chat.id(), sender),
                avatar.is_bot(),
                name,
                SMALL_BOLD,
                palette.text_dim,
            );
            if is_room {
                paint::picture(&avatar, (window.x + MARGIN, bubble.y), None, palette);
            }
        }
        paint::rounded(bubble, sizes::BUBBLE_RADIUS, ground);
        if is_outlined {
            paint::rounded_line(bubble, sizes::BUBBLE_RADIUS, 2, palette.accent);
        }
        let inner = Rect::new(bubble.x + BUBBLE_X, bubble.y + row.quote_top, bubble.w - 2 * BUBBLE_X, QUOTE - 6);
        let line_at = |y| Rect { y: bubble.y + y, h: sizes::LINE, ..inner };
        chat.label(row.id).inspect(|label| _ = paint::line(label, line_at(BUBBLE_Y), SMALL, dim));
        chat.show_more(row.id)
            .inspect(|_| _ = paint::line(strings::SHOW_MORE.tr(), line_at(row.meta_top), SMALL_BOLD, link));
        beside(
            row,
            chat,
            window,
            palette,
            self.hover.filter(|_| self.hovered() == Some(row.id) && !chat.chat.selecting),
        );
        if let Some(messages::Quote { sender, text, .. }) = chat.quote(row.id) {
            paint::fill(Rect { w: 3, ..inner }, link);
            let line = Rect { x: inner.x + 10, w: inner.w - 10, ..inner };
            let half = Rect { h: inner.h / 2, ..line };
            sender.iter().for_each(|sender| _ = paint::line(sender, half, SMALL_BOLD, link));
            paint::line(&text, if sender.is_some() { Rect { y: half.y + half.h, ..half } } else { line }, SMALL, dim);
        }
        reactions(row, chat, window, palette);
        if let Some(call) = chat.call_entry(row.id) {
            call_entry(&call, line_at(row.text_top), palette);
        } else if client_core::emoji::is_lone(body.text) {
            paint::text(
                body.text,
                inner.x,
                bubble.y + row.text_top + LARGE.baseline(2 * sizes::LINE),
                LARGE,
                palette.text,
            );
        } else if let Some(text) = self.cache.laid_out(row.id) {
            let look = Look {
                palette,
                dim,
                link,
                reader: body.by.map(|_| chat.cx.model.me()),
                selected: self.text_selection.map_or(0..0, |selection| selection.range(row.id)),
                copied: self.copied.as_ref().filter(|(row_id, _)| *row_id == row.id).map(|(_, code)| code.as_str()),
            };
            text.draw(row.text_area().moved(window.x, window.y), window, |line| row.text_left(line), &look);
            if let Some((_, thumb)) = row.code_bar() {
                paint::rounded(thumb.moved(window.x, window.y), 2, dim);
            }
        }
        meta(chat, row.id, &found, line_at(row.meta_top + 1), dim, palette);
    }
}

/// Draws the icon and the description of a call, in place of the text of its message.
fn call_entry(call: &CallEntry, line: Rect, palette: &Palette) {
    let (icon, rgb) =
        if call.is_missed { (Icon::PhoneMissed, palette.danger_text) } else { (Icon::Phone, palette.text) };
    paint::icon(icon, Rect { w: sizes::ICON, ..line }, 18, rgb);
    paint::line(&call.text, Rect { x: line.x + CALL_INDENT, w: line.w - CALL_INDENT, ..line }, PLAIN, rgb);
}

/// Draws the link to the replies, and the buttons of the row under the mouse.
fn beside(row: &Row, chat: OpenChat<'_>, window: Rect, palette: &Palette, mouse: Option<(i32, i32)>) {
    let placed = |place: Rect| Rect { x: window.x + place.x, y: window.y + row.top + place.y, ..place };
    if let Some(replies) = chat.replies(row.id) {
        let line = placed(row.replies(&replies));
        for (avatar, index) in replies.avatars.iter().zip(0..) {
            paint::portrait(avatar, (line.x + index * REPLIER_STEP, line.y + (line.h - REPLIER) / 2), REPLIER, palette);
        }
        paint::line(&replies.label, line.moved(width_of_repliers(&replies), 0), SMALL_BOLD, palette.accent);
    }
    let Some((x, y)) = mouse else { return };
    for (place, icon, _) in row.buttons(chat) {
        let is_hovered = place.contains(x, y - row.top);
        if is_hovered {
            paint::rounded(placed(place), place.h, palette.selected);
        }
        paint::icon(icon, placed(place), 18, if is_hovered { palette.text } else { palette.text_dim });
    }
}

fn reactions(row: &Row, chat: OpenChat<'_>, window: Rect, palette: &Palette) {
    let reactions = chat.reactions(row.id);
    for (reaction, chip) in reactions.iter().zip(row.chips(&reactions)) {
        let chip = Rect { x: window.x + chip.x, y: window.y + row.top + chip.y, ..chip };
        paint::rounded(chip, chip.h / 2, if reaction.own { palette.selected } else { palette.raised });
        paint::rounded_line(chip, chip.h / 2, 1, if reaction.own { palette.accent } else { palette.line });
        paint::text(&reaction.emoji, chip.x + 8, chip.y + PLAIN.baseline(chip.h), PLAIN, palette.text);
        let x = chip.x + 12 + PLAIN.width(&reaction.emoji) as i32;
        let rgb = if reaction.own { palette.accent } else { palette.text_dim };
        paint::text(&reaction.count.to_string(), x, chip.y + SMALL_BOLD.baseline(chip.h), SMALL_BOLD, rgb);
    }
}

/// Draws the time of a message and its delivery status, from the right end of `line`.
fn meta(chat: OpenChat<'_>, row_id: RowId, found: &RowContent<'_>, line: Rect, dim: Rgb, palette: &Palette) {
    let Some(body) = found.body() else { return };
    let baseline = line.y + SMALL.baseline(line.h);
    let status = if found.is_refused() { palette.danger_text_out } else { dim };
    let mut right = line.x + line.w;
    if let Some(delivery) = body.delivery {
        right -= paint::DELIVERY_WIDTH;
        paint::delivery(delivery, found.is_refused(), (right, line.y + line.h / 2), status);
        right -= META_SPACE;
    }
    for (words, rgb) in [(&*time_label(chat, row_id, body), dim), (status_label(chat, found), status)] {
        right -= SMALL.width(words).ceil() as i32;
        paint::text(words, right, baseline, SMALL, rgb);
        right -= META_SPACE;
    }
}

/// Draws a line across the window, with a few words in it.
fn divider(words: &str, window: Rect, y: i32, (line, text): (Rgb, Rgb)) {
    let width = SMALL.width(words).ceil() as i32;
    let left = window.x + 20;
    let right = window.x + window.w - 20;
    let middle = (left + right) / 2;
    paint::horizontal(left, y + 8, middle - width / 2 - 12 - left, line);
    paint::horizontal(middle + width / 2 + 12, y + 8, right - middle - width / 2 - 12, line);
    paint::centered(words, Rect::new(middle - width, y, 2 * width, 16), SMALL, text);
}
