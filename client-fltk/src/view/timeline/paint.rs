//! Drawing of the rows in view.

use client_core::app::chat::{OpenChat, RowContent, RowId};
use client_core::app::describe::{Avatar, messages};
use client_core::app::{App, strings};
use client_core::format::{BlockKind, SpanKind};
use client_core::layout::TextLine;
use fltk::draw;
use fltk::prelude::*;
use fltk::widget::Widget;
use wire::v2::item::is_mentioned;

use super::layout::{BUBBLE_X, BUBBLE_Y, DAY, LARGE, MARGIN, NAME, QUOTE, Row, time_label};
use super::{BAR, BAR_REACH, TimelineState, Ui, cards};
use crate::look::paint::{self, BOLD, PLAIN, Rect, SMALL, SMALL_BOLD};
use crate::look::{Palette, Rgb, sizes};

impl TimelineState {
    pub(super) fn draw(&mut self, widget: &Widget, ui: &Ui) {
        let frames = self.frames.clone();
        let app = ui.app();
        let Some(chat) = app.chat() else { return };
        let palette = ui.palette();
        frames.measure(crate::frames::DRAW, || {
            let window = Rect::of(widget);
            draw::push_clip(window.x, window.y, window.w, window.h);
            paint::fill(window, palette.surface);
            if self.rows.is_empty() {
                paint::paragraph(&chat.why_empty(), window.inset(40), PLAIN, palette.text_dim);
            }
            for row in self.rows.iter().filter(|row| row.top + row.h > 0 && row.top < window.h) {
                self.row(row, &app, window, palette, widget.has_focus() || ui.has_menu());
                cards::draw(chat, row.id, row.text_area(), window, palette, &mut ui.images());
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
        paint::centered(label, button, BOLD, palette.accent);
    }

    fn row(&self, row: &Row, app: &App, window: Rect, palette: &Palette, has_focus: bool) {
        let Some(chat) = app.chat() else { return };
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
                return self.backlog(row, &chat.backlog_label(), window, palette, has_cursor);
            }
            RowContent::Message(..) | RowContent::Notice(..) | RowContent::Outgoing(..) => {}
        }
        let Some(time_ms) = found.time_ms() else { return };
        if row.day {
            let day = Rect::new(window.x, y + 6, window.w, DAY - 12);
            paint::centered(&strings::day(time_ms, chat.cx.now_ms), day, SMALL_BOLD, palette.text_dim);
            y += DAY;
        }
        if row.new {
            divider(&chat.unread_line(), window, y + 10, palette);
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
        chat.show_more(row.id).inspect(|_| _ = paint::line(strings::SHOW_MORE, line_at(row.meta.1), SMALL_BOLD, link));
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
        if client_core::emoji::is_lone(body.text) {
            paint::text(
                body.text,
                inner.x,
                bubble.y + row.text_top + LARGE.baseline(2 * sizes::LINE),
                LARGE,
                palette.text,
            );
        } else if let Some((text, block)) = self.cache.laid_out(row.id) {
            let baseline = PLAIN.baseline(sizes::LINE);
            let selected = self.text_selection.map_or(0..0, |selection| selection.range(row.id));
            let lines = block.lines.iter().zip((0..).map(|at| bubble.y + row.text_top + at * sizes::LINE));
            let is_for_me = |user| body.by.is_some() && is_mentioned(&[user], chat.cx.model.me());
            let colour = |kind| match kind {
                SpanKind::Mention(user) if is_for_me(user) => palette.warning_text,
                SpanKind::Mention(_) | SpanKind::Link => link,
                SpanKind::Text | SpanKind::Code => palette.text,
            };
            // Most lines of a long message are outside the window.
            for (line, top) in lines.filter(|&(_, top)| top + sizes::LINE > window.y && top < window.y + window.h) {
                let left = f64::from(window.x) + row.text_left(line);
                let strip = Rect { y: top, h: sizes::LINE, ..inner };
                // Raising the code leaves a margin below its last line.
                let baseline = baseline - if line.block.kind == BlockKind::Code { 2 } else { 0 };
                match line.block.kind {
                    BlockKind::Table if line.has_rule => paint::horizontal(strip.x, top, strip.w, palette.surface),
                    BlockKind::Text | BlockKind::Item { .. } | BlockKind::Table => {}
                    BlockKind::Quote if line.is_rtl => {
                        paint::fill(Rect { x: strip.x + strip.w - 3, w: 3, ..strip }, dim)
                    }
                    BlockKind::Quote => paint::fill(Rect { w: 3, ..strip }, dim),
                    // The gap sets the block off from the line above.
                    BlockKind::Code if line.is_header => paint::fill(Rect { y: top + 4, ..strip }, palette.surface),
                    BlockKind::Code => paint::fill(strip, palette.surface),
                }
                if line.is_header {
                    let is_this =
                        |(id, code): &(RowId, String)| *id == row.id && *code == text[line.block.range.clone()];
                    let label = if self.copied.as_ref().is_some_and(is_this) {
                        strings::CODE_COPIED
                    } else {
                        strings::COPY_CODE
                    };
                    let w = SMALL.width(label).ceil() as i32 + 8;
                    paint::line(
                        label,
                        Rect { x: strip.x + strip.w - w, y: top + 2, w, ..strip },
                        SMALL,
                        palette.accent,
                    );
                }
                let clip =
                    if line.block.kind == BlockKind::Code { Rect { x: inner.x, w: inner.w, ..window } } else { window };
                draw::push_clip(clip.x, clip.y, clip.w, clip.h);
                for run in &line.runs {
                    let ground = match run.style.kind {
                        SpanKind::Code if line.block.kind != BlockKind::Code => palette.surface,
                        SpanKind::Mention(user) if is_for_me(user) => palette.warning,
                        _ => continue,
                    };
                    paint::rounded(
                        Rect::new((left + run.left) as i32, top + 1, run.width.ceil() as i32 + 2, sizes::LINE - 1),
                        4,
                        ground,
                    );
                }
                text_line(text, line, (left, top + baseline), colour);
                for (from, width) in (!selected.is_empty())
                    .then(|| line.stripes(text, &selected, paint::run_width))
                    .into_iter()
                    .flatten()
                {
                    let to = (left + from + width).round() as i32;
                    let from = (left + from).round() as i32;
                    paint::selected(Rect::new(from, top, to - from, sizes::LINE), palette, |rgb| {
                        text_line(text, line, (left, top + baseline), |_| rgb)
                    });
                }
                draw::pop_clip();
            }
            if let Some((_, thumb)) = row.code_bar() {
                paint::rounded(Rect { x: window.x + thumb.x, y: window.y + thumb.y, ..thumb }, 2, dim);
            }
        }
        meta(row, &found, (&time_label(chat, row.id, body), chat.delivery_label(&found)), bubble, dim, palette);
    }
}

/// Draws one line of a message from its left edge on.
fn text_line(text: &str, line: &TextLine, (left, baseline): (f64, i32), colour: impl Fn(SpanKind) -> Rgb) {
    for run in &line.runs {
        let x = (left + run.left).round() as i32;
        let rgb = colour(run.style.kind);
        paint::run(&text[run.bytes.clone()], run.style, run.is_rtl, x, baseline, rgb);
        if run.link.is_some() {
            paint::horizontal(x, baseline + 2, run.width.round() as i32, rgb);
        }
        if run.style.is_struck {
            paint::horizontal(x, baseline - sizes::TEXT / 3, run.width.round() as i32, rgb);
        }
    }
}

/// Draws the link to the replies, and the buttons of the row under the mouse.
fn beside(row: &Row, chat: OpenChat<'_>, window: Rect, palette: &Palette, mouse: Option<(i32, i32)>) {
    let placed = |place: Rect| Rect { x: window.x + place.x, y: window.y + row.top + place.y, ..place };
    if let Some((label, _)) = chat.replies(row.id) {
        paint::line(&label, placed(row.replies(&label)), SMALL_BOLD, palette.accent);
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

/// Draws the time of a message, and its delivery status with this `word`.
fn meta(row: &Row, found: &RowContent<'_>, (clock, word): (&str, &str), bubble: Rect, dim: Rgb, palette: &Palette) {
    let Some(body) = found.body() else { return };
    let mut x = bubble.x + row.meta.0;
    let y = bubble.y + row.meta.1 + 1;
    let baseline = y + SMALL.baseline(sizes::LINE);
    paint::text(clock, x, baseline, SMALL, dim);
    x += SMALL.width(clock).ceil() as i32 + 4;
    let Some(delivery) = body.delivery else { return };
    let middle = y + sizes::LINE / 2;
    let rgb = if found.is_refused() { palette.danger_text_out } else { dim };
    paint::delivery(delivery, found.is_refused(), (x, middle), rgb);
    if !word.is_empty() {
        paint::text(word, x + paint::DELIVERY_WIDTH + 2, baseline, SMALL, rgb);
    }
}

/// Draws a line across the window, with a few words in it.
fn divider(words: &str, window: Rect, y: i32, palette: &Palette) {
    let width = SMALL.width(words).ceil() as i32;
    let left = window.x + 20;
    let right = window.x + window.w - 20;
    let middle = (left + right) / 2;
    paint::horizontal(left, y + 8, middle - width / 2 - 12 - left, palette.accent);
    paint::horizontal(middle + width / 2 + 12, y + 8, right - middle - width / 2 - 12, palette.accent);
    paint::centered(words, Rect::new(middle - width, y, 2 * width, 16), SMALL, palette.accent);
}
