//! The emoji picker: a popover at the composer or at a message. From top to bottom it has a search field, the
//! categories, the [`grid`], and a line with the name of the current emoji and the skin tones.

mod grid;

use accesskit::Role;
use client_core::app::emoji_picker::{self, EmojiPicker, Input, Section};
use client_core::app::{Action, EmojiTarget, strings};
use client_core::emoji::SkinTone;
use client_core::icon::Icon;
use client_core::model::Text;
use fltk::enums::{Cursor, Event, FrameType};
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;
use fltk::{app, draw};

use self::grid::{CELL, Grid, MARGIN};
use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::field::{Field, FieldKind};
use super::keys::{self, InSearch};
use super::{Ui, canvas, show};
use crate::look::paint::{self, Rect, SMALL};

/// Width of the popover, which fits the narrowest window.
const WIDTH: i32 = 9 * CELL + 2 * MARGIN + 2;

/// Height of the popover if there is room, and its smallest height, which it keeps even if it then covers its anchor.
const HEIGHT: i32 = 404;
const HEIGHT_MIN: i32 = 260;

/// Distance between the popover and its anchor, or the edge of the window.
const DISTANCE: i32 = 6;

/// Heights of the search field, of the categories, and of the last line.
const SEARCH: i32 = 36;
const CATEGORIES: i32 = 32;
const FOOT: i32 = 40;

/// Side of the button of a skin tone.
const TONE: i32 = 27;

/// Number of sections while nothing is searched: the recent emoji, and the groups.
const SECTION_COUNT: usize = 1 + strings::EMOJI_GROUPS.len();

pub(super) struct Picker {
    /// Covers the window below the popover, to notice clicks beside it.
    backdrop: Widget,
    group: Group,
    frame: Widget,
    search: Field,
    grid: Grid,
    categories: Vec<Button>,
    tones: Vec<(SkinTone, Button)>,
    /// What the grid was filled for; `None` while the picker is closed.
    shown: Option<Shown>,
}

struct Shown {
    target: EmojiTarget,
    filter: String,
    tone: SkinTone,
}

impl Picker {
    pub(super) fn new(ui: &Ui, composer: &Field) -> Self {
        let mut backdrop = canvas(ui, |_, _| ());
        {
            let ui = ui.clone();
            let composer = composer.clone();
            backdrop.handle(move |_, event| handle_outside(event, &composer, &ui));
        }
        let mut group = super::begin_group(FrameType::NoBox);
        let mut frame = Widget::new(0, 0, 0, 0, None);
        AccessibleText::add(ui, &frame, Role::Heading, false, |_| Some(strings::EMOJI.to_string()));
        let mut search = Field::new(ui, FieldKind::Search, strings::SEARCH_EMOJI.tr());
        let grid = Grid::new(ui, &search, composer);
        let categories = (0..SECTION_COUNT).map(|index| category_button(ui, &grid, index)).collect();
        let tones = emoji_picker::skin_tones().map(|(tone, cell)| (tone, tone_button(ui, tone, &cell.name))).collect();
        super::end_group(&group);

        {
            let ui = ui.clone();
            let grid = grid.clone();
            frame.draw(move |frame| draw_frame(Rect::of(frame), &grid, &ui));
        }
        frame.handle(|frame, event| {
            if event == Event::Enter {
                draw::set_cursor(Cursor::Default);
            }
            // The mouse must not reach the messages that the popover hides.
            matches!(event, Event::Push | Event::Enter | Event::Move | Event::MouseWheel)
                && app::event_inside_widget(frame)
        });
        connect_search(&mut search, &grid, ui);
        {
            let ui = ui.clone();
            let search = search.clone();
            let composer = composer.clone();
            group.super_handle_first(false);
            group.handle(move |_, event| event == Event::KeyDown && pass_text(&search, &composer, &ui));
        }
        backdrop.hide();
        group.hide();
        Self { backdrop, group, frame, search, grid, categories, tones, shown: None }
    }

    /// Shows the picker beside `anchor`, which is the place of its target in the `window`. `None` hides the picker.
    pub(super) fn sync(&mut self, ui: &Ui, anchor: Option<Rect>, window: Rect) {
        let app = ui.app();
        let open = app.emoji_picker().zip(anchor);
        show(&mut self.backdrop, open.is_some());
        show(&mut self.group, open.is_some());
        let Some((picker, anchor)) = open else {
            if self.shown.take().is_some() {
                self.grid.fill(Vec::new());
            }
            return;
        };

        let target = picker.target();
        let is_new = self.shown.as_ref().is_none_or(|shown| shown.target != target);
        let is_resized = (self.backdrop.w(), self.backdrop.h()) != (window.w, window.h);
        // A message moves when others arrive, but the cells must stay under the mouse.
        if is_new || is_resized || target == EmojiTarget::Composer {
            self.backdrop.resize(window.x, window.y, window.w, window.h);
            self.place(place_beside(anchor, window, target));
        }
        self.sync_content(picker, app.device.skin_tone, is_new);
    }

    fn sync_content(&mut self, picker: &EmojiPicker, tone: SkinTone, is_new: bool) {
        let has_new_filter = is_new || self.shown.as_ref().is_none_or(|shown| shown.filter != picker.filter());
        if has_new_filter || self.shown.as_ref().is_some_and(|shown| shown.tone != tone) {
            let sections = picker.sections(tone);
            if !picker.is_searching() {
                self.label_categories(&sections);
            }
            self.grid.fill(sections);
            self.shown = Some(Shown { target: picker.target(), filter: picker.filter().to_owned(), tone });
        }
        if has_new_filter {
            self.search.set_value(picker.filter());
            self.grid.show_section(0);
        }

        let current = (!picker.is_searching()).then(|| self.grid.section_in_view());
        for (index, button) in self.categories.iter_mut().enumerate() {
            button.set_chosen(current == Some(index));
        }
        for (offered, button) in &mut self.tones {
            button.set_chosen(*offered == tone);
        }
    }

    fn label_categories(&mut self, sections: &[Section]) {
        for (button, section) in self.categories.iter_mut().zip(sections) {
            button.set_style(Style::Category(section.icon));
            button.set_text(section.title);
        }
    }

    fn place(&mut self, Rect { x, y, w, h }: Rect) {
        self.group.widget_resize(x, y, w, h);
        self.frame.resize(x, y, w, h);
        let inner = Rect::new(x, y, w, h).inset(MARGIN);
        self.search.place(inner.x, inner.y, inner.w, SEARCH);

        let top = inner.y + SEARCH + DISTANCE;
        let step = (inner.w / SECTION_COUNT as i32).max(1);
        for (index, button) in (0..).zip(&mut self.categories) {
            button.resize(inner.x + inner.w % step / 2 + index * step, top, step, CATEGORIES);
        }
        let top = top + CATEGORIES + DISTANCE;
        let foot = y + h - FOOT;
        self.grid.widget.resize(x + 1, top, w - 2, foot - top);
        for (count, (_, button)) in (1..).zip(self.tones.iter_mut().rev()) {
            button.resize(inner.x + inner.w - count * TONE, foot + (FOOT - TONE) / 2, TONE, TONE);
        }
    }

    pub(super) fn is_shown(&self) -> bool {
        self.group.visible()
    }

    pub(super) fn has_focus(&self) -> bool {
        self.is_shown() && app::focus().is_some_and(|focused| focused.inside(&self.group))
    }

    pub(super) fn focus(&self) {
        self.search.focus();
    }
}

/// The place of the popover: above `anchor`, or below it if there is more room, and always within the window.
fn place_beside(anchor: Rect, window: Rect, target: EmojiTarget) -> Rect {
    let bounds = window.inset(DISTANCE);
    let bottom = bounds.y + bounds.h;
    let right = bounds.x + bounds.w;
    let room_above = anchor.y - DISTANCE - bounds.y;
    let room_below = bottom - (anchor.y + anchor.h + DISTANCE);
    let is_above = room_above >= HEIGHT || room_above >= room_below;
    let h = room_above.max(room_below).clamp(HEIGHT_MIN, HEIGHT).min(bounds.h);
    let y = if is_above { anchor.y - DISTANCE - h } else { anchor.y + anchor.h + DISTANCE };

    // The emoji button is at the right end of the composer.
    let is_right_aligned = target == EmojiTarget::Composer || anchor.x + WIDTH > right;
    let x = if is_right_aligned { anchor.x + anchor.w - WIDTH } else { anchor.x };
    Rect::new(x.min(right - WIDTH).max(bounds.x), y.min(bottom - h).max(bounds.y), WIDTH, h)
}

fn category_button(ui: &Ui, grid: &Grid, index: usize) -> Button {
    let grid = grid.clone();
    Button::with_action(ui, Style::Category(Icon::Smile), "", move |_, ui| {
        // The grid has no such section until the search has ended.
        ui.post(Input::Search(Text::default()));
        ui.flush();
        grid.show_section(index);
    })
}

fn tone_button(ui: &Ui, tone: SkinTone, name: &str) -> Button {
    Button::new(ui, Style::Tone(tone), &format!("{}: {name}", strings::SKIN_TONE.tr()), move || {
        Action::SetSkinTone(tone)
    })
}

fn connect_search(search: &mut Field, grid: &Grid, ui: &Ui) {
    let posted = ui.clone();
    search.on_change(move |text, _| posted.post(Input::Search(text.into())));
    let ui = ui.clone();
    let grid = grid.clone();
    search.on_event(move |_, event| {
        match keys::in_search().filter(|_| event == Event::KeyDown) {
            Some(InSearch::First) => ui.post(Input::Submit),
            Some(InSearch::List) => grid.focus(),
            None => return false,
        }
        true
    });
}

/// Passes text that is typed in the grid or on a button to the composer, if the emoji are for that, or else to the search.
/// Returns whether the key was such text.
fn pass_text(search: &Field, composer: &Field, ui: &Ui) -> bool {
    let is_composing = ui.app().emoji_picker().map(EmojiPicker::target) == Some(EmojiTarget::Composer);
    let field = if is_composing { composer } else { search };
    if !keys::is_text() || search.has_focus() {
        return false;
    }
    field.focus();
    field.widget.clone().handle_event(Event::KeyDown)
}

/// Handles the mouse outside the popover, and returns whether the event must not reach what is there.
fn handle_outside(event: Event, composer: &Field, ui: &Ui) -> bool {
    let is_composing = ui.app().emoji_picker().map(EmojiPicker::target) == Some(EmojiTarget::Composer);
    // The emoji button is inside the composer, and closes the picker by itself.
    let is_in_composer = is_composing && app::event_inside_widget(&composer.widget);
    if event == Event::Push && !is_in_composer {
        ui.post(Action::CloseEmoji);
        ui.flush();
    }
    if event == Event::Enter && !is_composing {
        draw::set_cursor(Cursor::Default);
    }
    // A picker for a reaction is modal, like a menu. While composing, a click on Send has to work at once.
    !is_composing && matches!(event, Event::Push | Event::Enter | Event::Move | Event::MouseWheel)
}

fn draw_frame(frame: Rect, grid: &Grid, ui: &Ui) {
    let palette = ui.palette();
    let cells = Rect::of(&grid.widget);
    let foot = cells.y + cells.h;
    paint::popover(frame, palette);
    paint::horizontal(cells.x, cells.y - 1, cells.w, palette.line);
    paint::horizontal(cells.x, foot, cells.w, palette.line);

    let tones = SkinTone::ALL.len() as i32 * TONE;
    let line = Rect::new(frame.x + MARGIN + 4, foot, frame.w - 2 * MARGIN - tones - 10, FOOT);
    match grid.current_name() {
        Some(name) => paint::line(&name, line, SMALL, palette.text),
        None => paint::line(strings::SKIN_TONE.tr(), line, SMALL, palette.text_dim),
    };
}
