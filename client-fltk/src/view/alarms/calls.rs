//! The banner of an incoming call, and of the instructions that follow when a call is passed to the browser.

use client_core::app::calls::{HandoffView, IncomingView, Input};
use client_core::app::describe::Avatar;
use client_core::app::{App, strings};
use client_core::icon::Icon;
use fltk::draw;

use super::layout::{Button, Effect, Layout, PlacedCall, SPACING, Style, Target, place_row, width_of};
use crate::look::paint::{self, BOLD, Face, PLAIN, Rect};
use crate::look::{Palette, sizes};

const TITLE: Face = Face { bold: true, size: 16 };

/// Diameter of the avatar, and the width that it takes together with its distance to the texts.
const AVATAR: i32 = 44;
const AVATAR_INDENT: i32 = AVATAR + 12;

/// Width that the texts need for the buttons to stand beside them, and not below.
const TEXT_WIDTH_MIN: i32 = 260;

/// Space at each side of a button's label.
const BUTTON_PADDING: i32 = 14;

/// What the banner shows.
pub(in crate::view) enum CallBanner {
    Incoming(Box<IncomingView>),
    Handoff(Box<HandoffView>),
}

impl CallBanner {
    pub(in crate::view) fn of(app: &App) -> Option<Self> {
        app.incoming_call()
            .map(Box::new)
            .map(Self::Incoming)
            .or_else(|| app.call_handoff().map(Box::new).map(Self::Handoff))
    }

    /// Id of the call that is ringing.
    pub(super) fn id(&self) -> Option<u64> {
        match self {
            Self::Incoming(incoming) => Some(incoming.call),
            Self::Handoff(_) => None,
        }
    }

    pub(super) fn title(&self) -> &str {
        match self {
            Self::Incoming(incoming) => &incoming.name,
            Self::Handoff(handoff) => handoff.title,
        }
    }

    pub(super) fn text(&self) -> &str {
        match self {
            Self::Incoming(incoming) => incoming.text,
            Self::Handoff(handoff) => &handoff.text,
        }
    }

    fn avatar(&self) -> &Avatar {
        match self {
            Self::Incoming(incoming) => &incoming.avatar,
            Self::Handoff(handoff) => &handoff.avatar,
        }
    }

    fn buttons(&self) -> Vec<Button> {
        match self {
            Self::Incoming(incoming) => {
                let answer = Effect::Call(incoming.answer.clone());
                let decline = Effect::Call(incoming.decline.clone());
                vec![
                    self.button(strings::ANSWER_IN_BROWSER.tr(), Some(Icon::Phone), Style::Accept, answer),
                    self.button(strings::DECLINE_CALL.tr(), Some(Icon::PhoneDown), Style::Decline, decline),
                ]
            }
            Self::Handoff(handoff) => {
                let plain = |label, effect| self.button(label, None, Style::Plain, effect);
                let mut buttons = Vec::new();
                if let Some(set_up) = &handoff.set_up_browser {
                    buttons.push(plain(strings::SET_UP_BROWSER.tr(), Effect::Act(set_up.clone())));
                }
                buttons.push(plain(strings::COPY_LINK.tr(), Effect::Act(handoff.copy_link.clone())));
                buttons.push(plain(strings::DISMISS.tr(), Effect::Call(Input::Dismiss)));
                buttons
            }
        }
    }

    fn button(&self, label: &'static str, icon: Option<Icon>, style: Style, effect: Effect) -> Button {
        let icon_width = icon.map_or(0, |_| sizes::ICON + sizes::GAP);
        let width = icon_width + BOLD.width(label).ceil() as i32 + 2 * BUTTON_PADDING;
        Button {
            target: Target::Call(self.id(), label),
            label: label.to_owned(),
            rect: Rect::new(0, 0, width, sizes::FIELD),
            style,
            icon,
            is_filled: false,
            is_chosen: false,
            is_enabled: true,
            effect,
        }
    }

    /// Adds the banner at the bottom of `layout`.
    pub(super) fn place_below(&self, layout: &mut Layout, width: i32) {
        let content = Rect::new(sizes::PAD, layout.height + SPACING, width - 2 * sizes::PAD, 0);
        let mut buttons = self.buttons();
        let buttons_width = width_of(&buttons);
        let is_beside = content.w - AVATAR_INDENT - buttons_width >= TEXT_WIDTH_MIN;

        let text_width = content.w - AVATAR_INDENT - if is_beside { buttons_width } else { 0 };
        let title = Rect::new(content.x + AVATAR_INDENT, content.y, text_width, AVATAR - sizes::LINE);
        let text = Rect { y: title.y + title.h, h: paint::height_of_lines(self.text(), text_width, PLAIN), ..title };
        let mut bottom = text.y + text.h;
        if is_beside {
            place_row(&mut buttons, text.x + text.w + SPACING, (content.y + bottom) / 2);
        } else {
            // The buttons share the width in proportion to their labels.
            for button in &mut buttons {
                button.rect.w = (button.rect.w + SPACING) * (content.w + SPACING) / buttons_width - SPACING;
            }
            place_row(&mut buttons, content.x, bottom + SPACING + sizes::FIELD / 2);
            bottom += SPACING + sizes::FIELD;
        }

        let rect = Rect::new(0, layout.height, width, bottom + SPACING + 1 - layout.height);
        let avatar = Rect::new(content.x, content.y, AVATAR, AVATAR);
        layout.call = Some(PlacedCall { rect, avatar, title, text });
        layout.buttons.append(&mut buttons);
        layout.height += rect.h;
    }

    /// Draws the banner without its buttons.
    pub(super) fn draw(&self, &PlacedCall { rect, avatar, title, text }: &PlacedCall, palette: &Palette) {
        paint::fill(rect, palette.selected);
        paint::horizontal(rect.x, rect.y + rect.h - 1, rect.w, palette.floating_edge);
        paint::portrait(self.avatar(), (avatar.x, avatar.y), avatar.w, palette);
        // Stacked accents reach far beyond their line.
        draw::push_clip(rect.x, rect.y, rect.w, rect.h);
        paint::name(self.title(), false, title, TITLE, palette.text);
        paint::lines(self.text(), (text.x, text.y), text.w, PLAIN, palette.text_dim);
        draw::pop_clip();
    }
}
