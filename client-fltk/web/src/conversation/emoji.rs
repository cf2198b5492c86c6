//! The emoji picker: a popover at the composer or at a message, and a sheet on a phone. Its styles are in `emoji.css`.

use client_core::app::emoji_picker::{self, Cell, Input, Section};
use client_core::app::{Action, Cmd, EmojiTarget};
use wasm_bindgen::{JsCast, JsValue};
use web_sys::{Element, Event, HtmlElement, KeyboardEvent, MouseEvent};

use crate::browser::listen;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::media::is_touch;
use crate::strings;
use crate::ui::Ui;
use crate::widgets::field::{self, Field, Kind};
use crate::widgets::{self, block, closest, icon, paragraph, show, show_some, text};

const SEARCH: Field = Field::new("emoji-search", strings::SEARCH_EMOJI, Kind::Search).with_hint(strings::SEARCH_EMOJI);

/// Cells in a line of the grid. `emoji.css` has the same number.
const COLUMNS: usize = 8;

/// Distance between the popover and its message, and the edges of the window, in CSS pixels.
const MARGIN: f64 = 8.0;

/// CSS selector of the picker.
pub(super) const PICKER: &str = ".emoji-picker";

/// The view of the picker, which is empty while that is closed.
pub(super) fn view(ui: Ui) -> AnyView {
    ui.on_command(move |cmd| {
        if *cmd == Cmd::FocusEmoji {
            _ = place_at_message();
            // On a phone, the picker takes the place of the on-screen keyboard.
            if is_touch() { _ = widgets::focus(PICKER) } else { SEARCH.focus() }
        }
    });
    listen(&document(), "pointerdown", move |event| close_if_outside(ui, &event));
    show_some(ui.memo(|app| Some(app.emoji_picker()?.target())), move |target| Picker::new(ui, target).view())
}

/// Closes the composer's picker at a press beside it. The composer counts as inside, so that the user can go on writing.
fn close_if_outside(ui: Ui, event: &Event) {
    let is_open = ui.with(|app| app.emoji_picker().is_some_and(|picker| picker.target() == EmojiTarget::Composer));
    let Some(target) = element_of(event).filter(|_| is_open) else { return };
    let is_in = |selector| closest(&target, selector).is_some();
    let opens_keyboard = is_touch() && is_in(".composer textarea");
    if opens_keyboard || !(is_in(PICKER) || is_in(".composer")) {
        ui.post(Action::CloseEmoji);
    }
}

/// Moves the picker for a reaction above its message, or else below. A narrow window ignores the position.
fn place_at_message() -> Option<()> {
    let picker: HtmlElement = document().query_selector(".emoji-picker.reaction").ok()??.unchecked_into();
    let bubble = document().query_selector(".entry.selected .bubble").ok()??.get_bounding_client_rect();
    let body = document().body()?;
    let width = f64::from(picker.offset_width());
    let height = f64::from(picker.offset_height());
    let above = bubble.top() - MARGIN - height;
    let top = if above >= MARGIN { above } else { bubble.bottom() + MARGIN };
    let fit = |at: f64, size: f64, space: i32| format!("{}px", at.min(f64::from(space) - size - MARGIN).max(MARGIN));
    let style = HtmlElement::style(&picker);
    style.set_property("--x", &fit(bubble.right() - width / 2.0, width, body.client_width())).ok()?;
    style.set_property("--y", &fit(top, height, body.client_height())).ok()
}

/// Handle to the open picker.
#[derive(Clone, Copy)]
struct Picker {
    ui: Ui,
    target: EmojiTarget,
    grid: NodeRef<html::Div>,
    sections: Memo<Vec<Section>>,
    /// Index of the section at the top of the grid.
    current: RwSignal<usize>,
    /// The cell that has the pointer or the focus.
    previewed: RwSignal<Option<Cell>>,
}

impl Picker {
    fn new(ui: Ui, target: EmojiTarget) -> Self {
        // The grid is built again only when the search text or the skin tone changes.
        let content = ui.memo(|app| Some((app.emoji_picker()?.filter().to_owned(), app.device.skin_tone)));
        let sections = Memo::new(move |_| {
            let Some((_, tone)) = content.get() else { return Vec::new() };
            ui.with(|app| app.emoji_picker().map(|picker| picker.sections(tone))).unwrap_or_default()
        });
        Self { ui, target, grid: NodeRef::new(), sections, current: RwSignal::new(0), previewed: RwSignal::new(None) }
    }

    fn view(self) -> AnyView {
        let ui = self.ui;
        let filter = ui.memo(|app| app.emoji_picker().map(|picker| picker.filter().to_owned()).unwrap_or_default());
        let search = SEARCH.bound(filter, Memo::new(|_| None), move |text| ui.post(Input::Search(text.into())));
        let is_reaction = self.target != EmojiTarget::Composer;
        let picker = html::div()
            .class(if is_reaction { "emoji-picker reaction" } else { "emoji-picker" })
            .attr("role", "dialog")
            .attr("aria-label", if is_reaction { strings::REACT.tr() } else { strings::EMOJI.tr() })
            .attr("tabindex", "-1")
            .on(ev::keydown, move |event| self.handle_key(&event))
            .child(block("top", vec![field::form("", move || ui.post(Input::Submit), vec![search]), self.skin_tones()]))
            .child(vec![self.categories(), self.grid(), self.preview()]);
        // A press beside the picker for a reaction must not also reach the message below.
        let backdrop = html::div().class("emoji-backdrop").on(ev::click, move |_| ui.post(Action::CloseEmoji));
        vec![is_reaction.then_some(backdrop).into_any(), picker.into_any()].into_any()
    }

    /// The button with the current skin tone, which expands into one button for each.
    fn skin_tones(self) -> AnyView {
        let ui = self.ui;
        let current = ui.memo(|app| app.device.skin_tone);
        let is_expanded = RwSignal::new(false);
        let buttons = emoji_picker::skin_tones().map(|(tone, Cell { emoji, name })| {
            let press = move |_| {
                is_expanded.update(|is_expanded| *is_expanded = !*is_expanded);
                ui.post(Action::SetSkinTone(tone));
            };
            let label = strings::skin_tone(&name);
            html::button()
                .attr("type", "button")
                .attr("aria-label", label.clone())
                .attr("title", label)
                .attr("aria-pressed", move || widgets::aria(current.get() == tone))
                .attr("hidden", move || !is_expanded.get() && current.get() != tone)
                .on(ev::click, press)
                .child(emoji)
                .into_any()
        });
        html::div()
            .class(move || if is_expanded.get() { "skin-tones expanded" } else { "skin-tones" })
            .child(Vec::from_iter(buttons))
            .into_any()
    }

    /// The buttons that scroll to each section. A search has only one section, and needs none.
    fn categories(self) -> AnyView {
        let categories = Memo::new(move |_| Vec::from_iter(self.sections.read().iter().map(|it| (it.title, it.icon))));
        show(move || {
            let buttons = categories.get().into_iter().enumerate().map(|(index, (title, symbol))| {
                html::button()
                    .attr("type", "button")
                    .attr("aria-label", title)
                    .attr("title", title)
                    .attr("aria-current", move || widgets::aria(self.current.get() == index))
                    .on(ev::click, move |event| self.scroll_to(index, &event))
                    .child(icon(symbol))
                    .into_any()
            });
            html::div()
                .class("categories")
                .attr("role", "group")
                .attr("aria-label", strings::EMOJI_CATEGORIES.tr())
                .attr("hidden", categories.read().len() < 2)
                .child(Vec::from_iter(buttons))
        })
    }

    fn grid(self) -> AnyView {
        widgets::effect(move || {
            if let Some(grid) = self.grid.get() {
                _ = fill(&grid, &self.sections.read());
                self.follow_scrolling();
            }
        });
        let is_empty = Memo::new(move |_| self.sections.read().iter().all(|section| section.cells.is_empty()));
        let nothing_found =
            show(move || is_empty.get().then(|| paragraph("nothing-found", strings::NO_SUCH_EMOJI.tr())));
        let preview = move |event: &Event| self.previewed.set(cell_of(event).map(|(_, cell)| cell));
        let grid = html::div()
            .node_ref(self.grid)
            .class("emoji-grid")
            .on(ev::scroll, move |_| self.follow_scrolling())
            .on(ev::mouseover, move |event| preview(&event))
            .on(ev::focusin, move |event| preview(&event))
            .on(ev::click, move |event| self.choose(&event));
        vec![nothing_found, grid.into_any()].into_any()
    }

    /// The line that names the emoji under the pointer.
    fn preview(self) -> AnyView {
        let content = move || self.previewed.get().map(|cell| [text("emoji", cell.emoji), text("", cell.name)]);
        html::div().class("emoji-name").attr("aria-hidden", "true").child(show(content)).into_any()
    }

    fn section_elements(self) -> Vec<HtmlElement> {
        let first = self.grid.get_untracked().and_then(|grid| grid.first_element_child());
        std::iter::successors(first, Element::next_element_sibling).map(JsCast::unchecked_into).collect()
    }

    fn follow_scrolling(self) {
        let Some(grid) = self.grid.get_untracked() else { return };
        let is_passed = |section: &&HtmlElement| section.offset_top() <= grid.scroll_top() + 1;
        self.current.set(self.section_elements().iter().filter(is_passed).count().saturating_sub(1));
    }

    fn scroll_to(self, index: usize, event: &MouseEvent) {
        let sections = self.section_elements();
        let Some((grid, section)) = self.grid.get_untracked().zip(sections.get(index)) else { return };
        grid.set_scroll_top(section.offset_top());
        if is_from_keyboard(event) {
            focus_cell(cells_of(section).first());
        }
    }

    fn choose(self, event: &MouseEvent) {
        let Some((_, cell)) = cell_of(event) else { return };
        self.ui.post(Input::Choose(cell.emoji));
        // After a mouse click, typing continues in the composer. After a key, the focus stays in the grid.
        if self.target == EmojiTarget::Composer && !is_from_keyboard(event) && !is_touch() {
            super::focus(self.ui);
        }
    }

    fn handle_key(self, event: &KeyboardEvent) {
        if event.is_composing() || event.alt_key() || event.ctrl_key() || event.meta_key() {
            return;
        }
        let sections = Vec::from_iter(self.section_elements().iter().map(cells_of));
        let lines = Vec::from_iter(sections.iter().flat_map(|cells| cells.chunks(COLUMNS)));
        let focused = cell_of(event).map(|(element, _)| element);
        let position = lines
            .iter()
            .enumerate()
            .find_map(|(line, cells)| Some((line, cells.iter().position(|cell| Some(cell) == focused.as_ref())?)));
        let cell_at = |line: usize, column: usize| lines.get(line).and_then(|cells| cells.get(column).or(cells.last()));
        match (widgets::mirrored_key(event).as_str(), position) {
            ("ArrowDown", None) => focus_cell(cell_at(0, 0)),
            ("ArrowDown", Some((line, column))) => focus_cell(cell_at(line + 1, column)),
            ("ArrowUp", Some((0, _))) => SEARCH.focus(),
            ("ArrowUp", Some((line, column))) => focus_cell(cell_at(line - 1, column)),
            ("ArrowRight", Some((line, column))) => focus_cell(lines[line].get(column + 1).or(cell_at(line + 1, 0))),
            ("ArrowLeft", Some((line, 0))) => focus_cell(line.checked_sub(1).and_then(|line| cell_at(line, COLUMNS))),
            ("ArrowLeft", Some((line, column))) => focus_cell(cell_at(line, column - 1)),
            // The browser then types the letter into the search field.
            (key, _) if key.chars().count() == 1 && key != " " => return SEARCH.focus(),
            _ => return,
        }
        event.prevent_default();
    }
}

/// Replaces the content of the grid. The cells are plain elements without listeners, because 1,600 reactive views would
/// take long enough to delay the next key.
fn fill(grid: &Element, sections: &[Section]) -> Result<(), JsValue> {
    let document = document();
    grid.set_text_content(None);
    grid.set_scroll_top(0);
    // Tab stops at one cell, and the arrow keys reach the others.
    let mut tab_index = "0";
    for section in sections.iter().filter(|section| !section.cells.is_empty()) {
        let heading = document.create_element("h3")?;
        heading.set_text_content(Some(section.title));

        let cells: HtmlElement = document.create_element("div")?.unchecked_into();
        HtmlElement::style(&cells).set_property("--lines", &section.cells.len().div_ceil(COLUMNS).to_string())?;
        for Cell { emoji, name } in &section.cells {
            let button = document.create_element("button")?;
            button.set_attribute("aria-label", name)?;
            button.set_attribute("tabindex", std::mem::replace(&mut tab_index, "-1"))?;
            button.set_text_content(Some(emoji));
            cells.append_child(&button)?;
        }

        let element = document.create_element("div")?;
        element.append_with_node_2(&heading, &cells)?;
        grid.append_child(&element)?;
    }
    Ok(())
}

fn cells_of(section: &HtmlElement) -> Vec<Element> {
    let first = section.last_element_child().and_then(|cells| cells.first_element_child());
    std::iter::successors(first, Element::next_element_sibling).collect()
}

/// The cell of the grid at which an event is aimed, with its content.
fn cell_of(event: &Event) -> Option<(Element, Cell)> {
    let element = closest(&element_of(event)?, ".emoji-grid button")?;
    let cell = Cell { emoji: element.text_content()?, name: element.get_attribute("aria-label")? };
    Some((element, cell))
}

fn focus_cell(cell: Option<&Element>) {
    if let Some(cell) = cell {
        _ = cell.unchecked_ref::<HtmlElement>().focus();
    }
}

fn is_from_keyboard(click: &MouseEvent) -> bool {
    click.detail() == 0
}

fn element_of(event: &Event) -> Option<Element> {
    event.target()?.dyn_into().ok()
}
