//! The look of the banners.

use client_core::app::alarms::Tone;
use fltk::draw;

use super::State;
use super::layout::{ANSWER, Button, ICON, SPACING, Style, Target};
use crate::look::paint::{self, BOLD, PLAIN, Rect};
use crate::look::palette::BannerColours;
use crate::look::{Palette, sizes};

fn colours(tone: Tone, palette: &Palette) -> BannerColours {
    match tone {
        Tone::Alarm => palette.alarm,
        Tone::Drill => palette.drill,
        Tone::Warning => palette.unsent_alarm,
        Tone::Taken => palette.taken_alarm,
        Tone::Ended => palette.ended_alarm,
    }
}

fn button_colours(style: Style, palette: &Palette) -> BannerColours {
    match style {
        Style::Alarm(tone) => colours(tone, palette),
        Style::CallForHelp(tone) => BannerColours { text: palette.unsent_alarm.ground, ..colours(tone, palette) },
        Style::Accept => BannerColours { ground: palette.good_fill, text: palette.on_fill },
        Style::Decline => BannerColours { ground: palette.danger_fill, text: palette.on_fill },
        Style::Plain => BannerColours { ground: palette.surface, text: palette.text },
    }
}

pub(super) fn draw(state: &State, palette: &Palette) {
    for banner in &state.layout.banners {
        let BannerColours { ground, text } = colours(banner.tone, palette);
        let Rect { x, y, w, h } = banner.rect;
        paint::fill(banner.rect, ground);
        paint::horizontal(x, y + h - 1, w, palette.surface);
        if let Some(place) = banner.icon {
            paint::icon(banner.tone.icon(), place, ICON, text);
        }
        // Stacked accents reach far beyond their line.
        draw::push_clip(x, y, w, h);
        for line in &banner.lines {
            paint::line(&line.text, line.rect, line.face, text);
        }
        if let Some(help) = &banner.help {
            paint::boxed(help.rect, sizes::FIELD_RADIUS, palette.unsent_alarm.ground, palette.unsent_alarm.ground);
            let inside = Rect { x: help.rect.x + SPACING, w: help.rect.w - 2 * SPACING, ..help.rect };
            paint::line(&help.text, inside, help.face, palette.unsent_alarm.text);
        }
        draw::pop_clip();
    }
    if let Some((call, placed)) = state.call.as_ref().zip(state.layout.call.as_ref()) {
        call.draw(placed, palette);
    }
    for button in &state.layout.buttons {
        let is_hovered = button.is_enabled && state.hover == Some(button.target);
        draw_button(button, is_hovered, state.cursor == Some(button.target), palette);
    }
}

fn draw_button(button: &Button, is_hovered: bool, has_cursor: bool, palette: &Palette) {
    let BannerColours { ground, text } = button_colours(button.style, palette);
    let rect = button.rect;
    let (inside, ink) = match button.style {
        Style::CallForHelp(_) if button.is_filled => (text, palette.unsent_alarm.text),
        _ if button.is_filled => (text, ground),
        _ => (ground, text),
    };
    let edge = match button.style {
        Style::Alarm(_) | Style::CallForHelp(_) => text,
        Style::Accept | Style::Decline => ground,
        Style::Plain => palette.floating_edge,
    };
    if button.target == Target::More {
        paint::fill(rect, ground);
    } else {
        paint::boxed(if is_hovered { rect.inset(-1) } else { rect }, sizes::FIELD_RADIUS, inside, edge);
    }
    if has_cursor {
        paint::rounded_line(rect.inset(4), sizes::FIELD_RADIUS - 2, 2, ink);
    }

    let face = match button.target {
        Target::Answer(..) => ANSWER,
        Target::More | Target::Call(..) => BOLD,
        Target::Link(..) => PLAIN,
    };
    let mut label = rect;
    if let Some(icon) = button.icon {
        let mark_width = sizes::ICON + sizes::GAP;
        let left = rect.x + ((rect.w - mark_width - face.width(&button.label).ceil() as i32) / 2).max(sizes::GAP);
        paint::icon(icon, Rect { x: left, w: sizes::ICON, ..rect }, sizes::ICON, ink);
        label = Rect { x: rect.x + mark_width, w: rect.w - mark_width, ..rect };
    }
    paint::centered_label(
        &button.label,
        Rect { x: label.x + sizes::GAP, w: label.w - 2 * sizes::GAP, ..label },
        face,
        ink,
    );
}
