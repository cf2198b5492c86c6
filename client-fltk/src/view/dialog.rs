//! The modal dialog for a question that is not shown in the conversation. It is a group that covers the window.

use accesskit::Role;
use client_core::app::{Msg, Question, Wording};
use fltk::app;
use fltk::enums::{ColorDepth, Cursor, Event, FrameType, Key};
use fltk::group::Group;
use fltk::image::RgbImage;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::{Ui, canvas, question, show};
use crate::look::paint::{self, Rect};
use crate::look::sizes;

/// Width of the dialog, if the window has that much.
const WIDTH: i32 = 420;

/// Distance between the edge of the dialog and its content, and that between two buttons.
const MARGIN: i32 = 24;
const BUTTON_GAP: i32 = 8;

const BUTTON_WIDTH_MIN: i32 = 90;

/// The colour that dims the window, as red, green, blue and alpha.
const SCRIM: [u8; 4] = [0, 0, 0, 128];

pub(super) struct Dialog {
    pub(super) group: Group,
    scrim: Widget,
    card: Widget,
    cancel: Button,
    confirm: Button,
    save: Button,
    /// What had focus before.
    opener: Option<Widget>,
    /// The question that is shown.
    question: Option<Question>,
}

impl Dialog {
    pub(super) fn new(ui: &Ui) -> Self {
        let mut group = super::begin_group(FrameType::NoBox);
        let mut scrim = canvas(ui, |scrim, _| draw_scrim(Rect::of(scrim)));
        scrim.handle(|_, event| {
            if event == Event::Enter {
                fltk::draw::set_cursor(Cursor::Default);
            }
            matches!(event, Event::Push | Event::Enter | Event::Move | Event::MouseWheel)
        });
        let mut card = canvas(ui, draw_card);
        card.set_visible_focus();
        AccessibleText::add(ui, &card, Role::AlertDialog, true, |app| {
            Some(question::spoken(app.question()?.wording()))
        });
        let cancel = Button::new(ui, Style::Plain, "", || Msg::Back);
        let confirm = Button::new(ui, Style::Danger, "", || Msg::Confirm);
        let save = Button::new(ui, Style::Primary, "", || Msg::Save);
        super::end_group(&group);
        let buttons = [cancel.clone(), confirm.clone(), save.clone()];
        group.super_handle_first(false);
        let text = card.clone();
        group.handle(move |_, event| event == Event::KeyDown && (move_focus(&buttons) || absorb_typing(&text)));
        group.hide();
        Self { group, scrim, card, cancel, confirm, save, opener: None, question: None }
    }

    /// Shows a question in the middle of `window`, or closes the dialog if there is none. A question that is already open
    /// does not take the focus back while that `is_on_alarms`.
    pub(super) fn sync(&mut self, question: Option<&Question>, window: Rect, is_on_alarms: bool) {
        let Some(question) = question else { return self.close() };
        let wording = question.wording();
        self.cancel.set_text(wording.cancel);
        self.confirm.set_text(wording.confirm);
        self.confirm.set_style(match wording.save {
            // Only one button is filled, and that is Save if it is offered.
            Some(_) => Style::Plain,
            None if question.is_destructive() => Style::Danger,
            None => Style::Primary,
        });
        self.save.set_text(wording.save.unwrap_or_default());
        show(&mut *self.save, wording.save.is_some());
        self.group.widget_resize(window.x, window.y, window.w, window.h);
        self.scrim.resize(window.x, window.y, window.w, window.h);
        self.place(&wording, window);
        if !self.group.visible() {
            self.opener = app::focus().map(|focused| focused.as_base_widget());
            self.group.show();
        }
        // Enter must not confirm a question that has taken the place of another.
        if self.question.replace(question.clone()).as_ref() != Some(question) {
            _ = self.cancel.take_focus();
        }
        if !is_on_alarms {
            self.focus();
        }
    }

    /// Focuses Cancel, unless one of the buttons has focus.
    pub(super) fn focus(&mut self) {
        if !app::focus().is_some_and(|focused| focused.inside(&self.group)) {
            _ = self.cancel.take_focus();
        }
    }

    fn close(&mut self) {
        if let Some(opener) = self.opener.take().filter(|opener| opener.visible_r()) {
            _ = opener.clone().take_focus();
        }
        self.question = None;
        show(&mut self.group, false);
    }

    /// Puts the buttons below the text: in one line at the right if they fit, and otherwise one below the other.
    fn place(&mut self, wording: &Wording, window: Rect) {
        let mut buttons = vec![&mut self.cancel, &mut self.confirm, &mut self.save];
        buttons.retain(|button| button.visible());
        let width_of = |button: &Button| button.text_width().max(BUTTON_WIDTH_MIN);
        let line_width = buttons.iter().map(|button| width_of(button) + BUTTON_GAP).sum::<i32>() - BUTTON_GAP;
        let width = WIDTH.max(line_width + 2 * MARGIN).min(window.w - 2 * sizes::PAD);
        let inner_width = width - 2 * MARGIN;
        let is_stacked = line_width > inner_width;
        let lines = if is_stacked { buttons.len() as i32 } else { 1 };
        let buttons_height = lines * (sizes::FIELD + BUTTON_GAP) - BUTTON_GAP;
        let height = question::height(wording, inner_width) + buttons_height + 3 * MARGIN;
        self.card.resize((window.w - width) / 2, window.y + (window.h - height) / 2, width, height);

        let inner = Rect::of(&self.card).inset(MARGIN);
        let mut x = if is_stacked { inner.x } else { inner.x + inner.w - line_width };
        let mut y = inner.y + inner.h - buttons_height;
        for button in buttons {
            let w = if is_stacked { inner.w } else { width_of(button) };
            button.resize(x, y, w, sizes::FIELD);
            if is_stacked {
                y += sizes::FIELD + BUTTON_GAP;
            } else {
                x += w + BUTTON_GAP;
            }
        }
    }
}

/// Moves focus among the buttons, which FLTK would let leave the dialog. Returns whether the key was for that.
fn move_focus(buttons: &[Button]) -> bool {
    let is_forward = match app::event_key() {
        Key::Tab => !app::is_event_shift(),
        Key::Right | Key::Down => true,
        Key::Left | Key::Up => false,
        _ => return false,
    };
    let shown = Vec::from_iter(buttons.iter().filter(|button| button.visible()));
    let step = if is_forward { 1 } else { shown.len() - 1 };
    let next = shown.iter().position(|button| button.has_focus()).map_or(0, |current| (current + step) % shown.len());
    _ = shown[next].clone().take_focus();
    true
}

/// Takes focus from the buttons when the user types a character. They have not seen the question then, and the next space
/// or Enter of their sentence must not answer it. Returns whether the key was part of such a sentence.
fn absorb_typing(text: &Widget) -> bool {
    let is_character = !app::is_event_ctrl() && app::event_text().chars().any(|typed| !typed.is_control());
    if is_character {
        app::set_focus(text);
    }
    is_character || matches!(app::event_key(), Key::Enter | Key::KPEnter)
}

/// Dims the window with an image, because FLTK has no translucent colours.
fn draw_scrim(rect: Rect) {
    let pixels = SCRIM.repeat((rect.w * rect.h) as usize);
    if let Ok(mut image) = RgbImage::new(&pixels, rect.w, rect.h, ColorDepth::Rgba8) {
        image.draw(rect.x, rect.y, rect.w, rect.h);
    }
}

fn draw_card(card: &Widget, ui: &Ui) {
    let Some(wording) = ui.app().question().map(Question::wording) else { return };
    let palette = ui.palette();
    let inner = Rect::of(card).inset(MARGIN);
    paint::boxed(Rect::of(card), sizes::CARD_RADIUS, palette.surface, palette.avatar_gone);
    question::draw(&wording, (inner.x, inner.y), inner.w, palette);
}
