//! What a user sees first: the card that welcomes them, and a conversation without messages.

use std::cell::RefCell;
use std::rc::Rc;

use accesskit::Role;
use client_core::app::chat::EmptyState;
use client_core::app::{App, Msg, Welcome, strings};
use client_core::icon::Icon;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::{Ui, canvas, show};
use crate::look::paint::{self, Face, PLAIN, Rect};
use crate::look::{Palette, avatars, sizes};

/// Font of the headline of a card or a page.
pub(super) const HEADLINE: Face = Face { bold: true, size: 18 };

/// Distance between the card and what surrounds it.
const MARGIN: i32 = 12;

/// Distance between the parts of the card.
const SPACING: i32 = 8;

/// Side of the tile with the card's icon.
const TILE: i32 = 44;

const BUTTON_HEIGHT: i32 = 34;

/// Width of the card at most, while it stands alone.
const ALONE_WIDTH_MAX: i32 = 580;

/// Height that the messages keep below the card. With less, the card is hidden.
const MESSAGES_HEIGHT_MIN: i32 = 120;

/// Width of the texts of an empty conversation at most.
const EMPTY_WIDTH_MAX: i32 = 420;

/// Lines of a topic that an empty conversation shows at most.
const TOPIC_LINES_MAX: i32 = 3;

pub(super) struct WelcomeCard {
    ground: Widget,
    buttons: [Button; Welcome::BUTTONS_MAX],
    close: Button,
    /// What is drawn, as of the last placement.
    shown: Rc<RefCell<Option<(Welcome, Layout)>>>,
}

/// The places of the card's parts, from the top left corner of the space around the card.
struct Layout {
    card: Rect,
    title: Rect,
    text: Rect,
    buttons: Vec<Rect>,
}

impl WelcomeCard {
    pub(super) fn new(ui: &Ui) -> Self {
        let shown = Rc::new(RefCell::new(None));
        let drawn = Rc::clone(&shown);
        let ground = canvas(ui, move |ground, ui| {
            if let Some((welcome, layout)) = &*drawn.borrow() {
                draw(welcome, layout, Rect::of(ground), ui.palette());
            }
        });
        AccessibleText::add(ui, &ground, Role::Status, true, |app| {
            app.welcome().map(|welcome| format!("{} {}", welcome.title, welcome.text))
        });
        let buttons = std::array::from_fn(|index| {
            let action = move |app: &App| Some(app.welcome()?.buttons.get(index)?.action.clone());
            Button::with_state(ui, Style::Plain, "", action)
        });
        let close = Button::new(ui, Style::Icon(Icon::Close), strings::DISMISS_WELCOME.tr(), || Msg::DismissWelcome);
        Self { ground, buttons, close, shown }
    }

    /// Places the card at the top of `space`. Returns the height that it takes, which is 0 if it is hidden.
    pub(super) fn place_above(&mut self, welcome: Option<Welcome>, space: Rect) -> i32 {
        let fits = |(_, layout): &(Welcome, Layout)| layout.height() + MESSAGES_HEIGHT_MIN <= space.h;
        let shown = welcome.map(|welcome| self.lay_out(welcome, space.w)).filter(fits);
        let height = shown.as_ref().map_or(0, |(_, layout)| layout.height());
        self.place(shown, Rect { h: height, ..space });
        height
    }

    /// Places the card in the middle of `space`.
    pub(super) fn place_alone(&mut self, welcome: Option<Welcome>, space: Rect) {
        let width = space.w.min(ALONE_WIDTH_MAX);
        let shown = welcome.map(|welcome| self.lay_out(welcome, width));
        let height = shown.as_ref().map_or(0, |(_, layout)| layout.height());
        let top = space.y + (space.h - height).max(0) / 2;
        self.place(shown, Rect::new(space.x + (space.w - width) / 2, top, width, height));
    }

    fn lay_out(&mut self, welcome: Welcome, width: i32) -> (Welcome, Layout) {
        let left = MARGIN + sizes::PAD + TILE + sizes::PAD;
        let right = width - MARGIN - sizes::PAD;
        let title_width = right - left - sizes::PAD;
        let title_height = paint::height_of_lines(&welcome.title, title_width, HEADLINE).min(2 * sizes::LINE);
        let title = Rect::new(left, MARGIN + sizes::PAD, title_width, title_height + sizes::GAP);
        let text_height = paint::height_of_lines(&welcome.text, right - left, PLAIN);
        let text = Rect::new(left, title.y + title.h, right - left, text_height);

        // In a narrow card the buttons also use the space below the tile.
        let left = if width < ALONE_WIDTH_MAX { MARGIN + sizes::PAD } else { left };
        let mut next = Rect::new(left, text.y + text.h + MARGIN, 0, BUTTON_HEIGHT);
        let mut buttons = Vec::new();
        for (widget, button) in self.buttons.iter_mut().zip(&welcome.buttons) {
            widget.set_text(button.label);
            widget.set_icon(button.icon);
            next.w = widget.text_width().min(right - left);
            if next.x + next.w > right {
                next = Rect { x: left, y: next.y + BUTTON_HEIGHT + SPACING, ..next };
            }
            buttons.push(next);
            next.x += next.w + SPACING;
        }
        let card = Rect::new(MARGIN, MARGIN, width - 2 * MARGIN, next.y + next.h + sizes::PAD - MARGIN);
        (welcome, Layout { card, title, text, buttons })
    }

    fn place(&mut self, shown: Option<(Welcome, Layout)>, space: Rect) {
        let layout = shown.as_ref().map(|(_, layout)| layout);
        show(&mut self.ground, layout.is_some());
        self.ground.resize(space.x, space.y, space.w, space.h);
        for (index, button) in self.buttons.iter_mut().enumerate() {
            let place = layout.and_then(|layout| layout.buttons.get(index));
            show(&mut **button, place.is_some());
            if let Some(place) = place {
                button.resize(space.x + place.x, space.y + place.y, place.w, place.h);
            }
        }
        show(&mut *self.close, layout.is_some());
        let inset = MARGIN + sizes::GAP;
        let side = sizes::ICON_BUTTON;
        self.close.resize(space.x + space.w - inset - side, space.y + inset, side, side);
        self.shown.replace(shown);
    }
}

impl Layout {
    fn height(&self) -> i32 {
        self.card.h + 2 * MARGIN
    }
}

fn draw(welcome: &Welcome, layout: &Layout, space: Rect, palette: &Palette) {
    let placed = |part: Rect| part.moved(space.x, space.y);
    let card = placed(layout.card);
    let text = placed(layout.text);
    paint::fill(space, palette.surface);
    paint::boxed(card, sizes::CARD_RADIUS, palette.panel, palette.line);
    draw_tile(welcome.icon, Rect::new(card.x + sizes::PAD, card.y + sizes::PAD, TILE, TILE), palette);
    paint::label(&welcome.title, placed(layout.title), HEADLINE, palette.text);
    paint::lines(&welcome.text, (text.x, text.y), text.w, PLAIN, palette.text_dim);
}

/// Draws an icon on a coloured square with round corners.
pub(super) fn draw_tile(icon: Icon, tile: Rect, palette: &Palette) {
    paint::rounded(tile, tile.w * 3 / 10, palette.accent_fill);
    paint::icon(icon, tile, tile.w * 6 / 11, palette.on_fill);
}

/// Draws the introduction of a conversation without messages in the middle of `space`.
pub(super) fn draw_empty_conversation(state: &EmptyState, space: Rect, palette: &Palette) {
    let width = (space.w - 2 * sizes::PAD).min(EMPTY_WIDTH_MAX);
    let topic_height = paint::height_of_lines(&state.topic, width, PLAIN);
    let is_topic_cut = topic_height > TOPIC_LINES_MAX * sizes::LINE;
    let name_height = sizes::LINE + 2 * SPACING;
    let topic_height = if is_topic_cut { sizes::LINE } else { topic_height };
    let text_height = paint::height_of_lines(&state.text, width, PLAIN) + SPACING;
    let height = avatars::SIDE + SPACING + name_height + topic_height + text_height;
    if height > space.h {
        if !state.has_notices {
            paint::paragraph(&state.text, space.inset(sizes::PAD), PLAIN, palette.text_dim);
        }
        return;
    }

    let top = space.y + (space.h - height) / 2;
    let name = Rect::new(space.x + (space.w - width) / 2, top + avatars::SIDE + SPACING, width, name_height);
    let topic = Rect { y: name.y + name.h, h: topic_height, ..name };
    let text = Rect { y: topic.y + topic.h, h: text_height, ..name };
    paint::portrait(&state.avatar, (space.x + (space.w - avatars::SIDE) / 2, top), avatars::SIDE, palette);
    paint::centered(&state.name, name, HEADLINE, palette.text);
    if is_topic_cut {
        paint::line(&state.topic, topic, PLAIN, palette.text);
    } else {
        paint::paragraph(&state.topic, topic, PLAIN, palette.text);
    }
    paint::paragraph(&state.text, text, PLAIN, palette.text_dim);
}
