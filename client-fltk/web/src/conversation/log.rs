//! The scrolling log of messages, the buttons that float over it, and its input by mouse, touch and keyboard.

use std::mem;
use std::time::Duration;

use client_core::app::chat::{Input, OpenChat, Pane, RowId};
use client_core::app::describe::people;
use client_core::app::files::Card;
use client_core::app::{Action, App, Cmd, Msg, Screen};
use wasm_bindgen::JsCast;
use wasm_bindgen::closure::Closure;
use web_sys::{Element, Event, HtmlElement, KeyboardEvent, MouseEvent, ResizeObserver};
use web_sys::{ScrollIntoViewOptions, ScrollLogicalPosition};

use super::calls::CALL_BACK;
use super::file_actions::{PRESS_FILE, VIEW_PICTURE};
use super::list::{Entry, focus_in_place};
use super::row::{COPY_CODE, OPEN_MENU, PICK_EMOJI, REACT, REPLY, SHOW_MORE, SHOW_QUOTED, SHOW_SENDER, SHOW_THREAD};
use super::scroller::{Anchor, Scroller};
use super::{is_selecting, swipe};
use crate::gestures::{self, Gesture};
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::media::is_touch;
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, closest, icon_button, menu, show};

/// Share of the viewport that Page Up and Page Down scroll.
const PAGE_SHARE: f64 = 0.875;

/// Handle to the log.
#[derive(Clone, Copy)]
pub(super) struct Log {
    ui: Ui,
    pane: Pane,
    /// The scroll state, which is `None` until the DOM elements exist.
    scroller: StoredValue<Option<Scroller>, LocalStorage>,
    is_sync_requested: StoredValue<bool>,
    /// Whether a row has the focus only because it was clicked. Keyboard shortcuts then do not act on that row.
    is_clicked: StoredValue<bool>,
    offers: RwSignal<Offers>,
}

/// Which of the floating buttons are shown.
#[derive(Clone, Copy, PartialEq, Default)]
struct Offers {
    newest: bool,
    first_new: bool,
}

/// Calls a function whenever the size of an element changes, until it is dropped.
struct SizeWatch {
    observer: ResizeObserver,
    _callback: Closure<dyn Fn()>,
}

impl SizeWatch {
    fn new(element: &Element, resized: impl Fn() + 'static) -> Option<Self> {
        let callback = Closure::<dyn Fn()>::new(resized);
        let observer = ResizeObserver::new(callback.as_ref().unchecked_ref()).ok()?;
        observer.observe(element);
        Some(Self { observer, _callback: callback })
    }
}

impl Drop for SizeWatch {
    fn drop(&mut self) {
        self.observer.disconnect();
    }
}

impl Log {
    pub(super) fn new(ui: Ui, pane: Pane) -> Self {
        Self {
            ui,
            pane,
            scroller: StoredValue::new_local(None),
            is_sync_requested: StoredValue::new(false),
            is_clicked: StoredValue::new(false),
            offers: RwSignal::default(),
        }
    }

    pub(super) fn view(self) -> AnyView {
        let ui = self.ui;
        let viewport = NodeRef::<html::Div>::new();
        let content = NodeRef::<html::Div>::new();
        // The effect returns the resize observer, which keeps it alive for as long as the view exists.
        Effect::new(move |_| {
            let viewport: HtmlElement = viewport.get()?.into();
            let content: HtmlElement = content.get()?.into();
            self.scroller.set_value(Some(Scroller::new(self.pane, viewport.clone(), content)));
            SizeWatch::new(&viewport, move || self.sync(true))
        });
        widgets::effect(move || {
            ui.track();
            self.sync(true);
        });
        ui.on_command(move |cmd| match (self.pane, cmd) {
            (Pane::Top, cmd) => self.handle_command(cmd),
            (Pane::Beside, Cmd::Beside(cmd)) => self.handle_command(cmd),
            (Pane::Beside, _) => {}
        });
        let (class, lines) = match self.pane {
            Pane::Top => ("log", ".log .line"),
            Pane::Beside => ("side-log", ".side-log .line"),
        };
        gestures::attach(lines, move |target, gesture| self.handle_gesture(target, gesture));
        let is_selecting = ui.memo(move |app| app.chat_in(self.pane).is_some_and(|open| open.chat.selecting));
        let is_thread = ui.memo(move |app| app.chat_in(self.pane).is_some_and(|open| open.chat.thread().is_some()));
        let log = html::div()
            .node_ref(viewport)
            .class(move || if is_selecting.get() { "log selecting" } else { class })
            .attr("data-is-thread", move || is_thread.get())
            .attr("role", "log")
            .attr("aria-live", "off")
            .attr("aria-label", strings::MESSAGE_LOG.tr())
            .attr("tabindex", "0")
            .on(ev::scroll, move |_| self.request_sync())
            .on(ev::mousedown, move |_| self.is_clicked.set_value(true))
            .on(ev::click, move |event| self.handle_click(&event))
            .on(ev::contextmenu, move |event| self.handle_context_menu(&event))
            .on(ev::keydown, move |event| self.handle_key(&event))
            .child(html::div().node_ref(content).class("entries"));
        html::div().class("timeline").child(log).child(self.overlays()).into_any()
    }

    fn handle_command(self, cmd: &Cmd) {
        match *cmd {
            Cmd::ShowNewest => self.jump(Anchor::Newest),
            Cmd::ShowNew => self.jump(self.ui.with(Anchor::first_new)),
            Cmd::Reveal(number) if self.is_visible(number) => {}
            Cmd::ShowMessage(number) | Cmd::Reveal(number) => self.jump(Anchor::at(number)),
            Cmd::ShowAt(position) => self.jump(Anchor::Number(position)),
            _ => {}
        }
    }

    /// The buttons and texts that float over the messages. They are overlays so that the messages do not move when one
    /// appears.
    fn overlays(self) -> AnyView {
        let ui = self.ui;
        let typing = ui.memo(|app| app.chat()?.typing());
        let unread = ui.memo(|app| {
            let id = app.conversation()?;
            (app.model.unread(id) > 0).then(|| app.model.unread_label(id))
        });
        let offers = Memo::new(move |_| self.offers.get());
        let jump = move |class: &'static str, label, input: Input| {
            html::div().class(class).child(icon_button(Icon::Down, label, move |_| self.post_addressed(input.clone())))
        };
        let newest = move || {
            let badge = move || unread.get().map(|count| widgets::text("badge", count));
            offers.get().newest.then(|| jump("jump", strings::JUMP_TO_NEWEST.tr(), Input::Newest).child(show(badge)))
        };
        let first_new =
            move || offers.get().first_new.then(|| jump("jump up", strings::JUMP_TO_FIRST_NEW.tr(), Input::FirstNew));
        if self.pane == Pane::Beside {
            return [show(first_new), show(newest)].into_any();
        }
        let badge = ui.memo(|app| app.chat()?.first_mention().map(|(badge, _)| badge));
        let mention = move || {
            let jump = move |_| ui.post_from(|app| app.chat()?.first_mention().map(|(_, action)| action));
            let button = html::button()
                .class("jump to-mention")
                .attr("aria-label", strings::JUMP_TO_MENTION.tr())
                .on(ev::click, jump);
            badge.get().filter(|_| offers.get().newest).map(|badge| button.child(badge))
        };
        let typing = move || typing.get().map(|who| widgets::text("typing", who));
        [
            crate::welcome::empty_conversation(ui),
            show(typing),
            show(first_new),
            show(mention),
            show(newest),
            swipe::arrow(),
        ]
        .into_any()
    }

    /// Calls `act` with the scroller and the view model. Returns `None` if the view is not mounted.
    fn with<T>(self, act: impl FnOnce(&mut Scroller, &App) -> T) -> Option<T> {
        let act =
            |scroller: &mut Option<Scroller>| scroller.as_mut().map(|scroller| self.ui.with(|app| act(scroller, app)));
        self.scroller.try_update_value(act).flatten()
    }

    fn sync(self, has_changed: bool) {
        self.with(|scroller, app| {
            let has_moved = scroller.sync(app, has_changed);
            scroller.poll_inputs(app).into_iter().for_each(|msg| self.ui.post(msg));
            self.offers.set(Offers { newest: scroller.is_in_history(), first_new: scroller.is_new_above(app) });
            if has_changed || has_moved {
                self.request_sync();
            }
        });
    }

    /// Schedules one update of the rows after the next paint, however often this is called. Adding rows takes as long
    /// as painting them, and doing both in one task would block input for twice as long. The delay is invisible,
    /// because rows are added before they scroll into view.
    fn request_sync(self) {
        if self.is_sync_requested.try_update_value(|is_requested| mem::replace(is_requested, true)) == Some(false) {
            let sync = move || {
                self.is_sync_requested.try_set_value(false);
                self.sync(false);
            };
            request_animation_frame(move || set_timeout(sync, Duration::ZERO));
        }
    }

    fn jump(self, anchor: Anchor) {
        self.with(|scroller, _| scroller.jump(anchor));
        self.sync(false);
    }

    fn is_visible(self, number: u64) -> bool {
        let has = |scroller: &mut Scroller, _: &App| {
            scroller.list.entries[scroller.visible()].iter().any(|entry| entry.id().number() == Some(number))
        };
        self.with(has).unwrap_or(false)
    }

    /// Focuses the last message in view, and returns whether there is one.
    pub(super) fn focus_visible_message(self) -> bool {
        self.is_clicked.set_value(false);
        self.with(|scroller, _| scroller.list.entries[scroller.visible()].last().map(reveal)).flatten().is_some()
    }

    pub(super) fn scroll_pages(self, pages: f64) {
        self.with(|Scroller { viewport, .. }, _| {
            viewport.scroll_by_with_x_and_y(0.0, (pages * PAGE_SHARE * f64::from(viewport.client_height())).round());
        });
    }

    /// Target of an event, and the row that contains it.
    fn target(self, event: &Event) -> Option<(Element, RowId)> {
        let target: Element = event.target()?.dyn_into().ok()?;
        let id = self.row_of(&target)?;
        Some((target, id))
    }

    fn row_of(self, element: &Element) -> Option<RowId> {
        self.with(|scroller, _| scroller.list.containing(element).map(Entry::id))?
    }

    fn with_chat<T>(self, read: impl FnOnce(OpenChat<'_>) -> Option<T>) -> Option<T> {
        self.ui.with(|app| read(app.chat_in(self.pane)?))
    }

    /// Posts the input that `input` returns for what this log shows, if any.
    fn post_for(self, input: impl FnOnce(OpenChat<'_>) -> Option<Input>) {
        self.ui.post_from(|app| input(app.chat_in(self.pane)?));
    }

    fn post_addressed(self, input: Input) {
        self.post_for(|chat| Some(chat.addressed(input)));
    }

    fn open_menu(self, id: RowId, at: (f64, f64)) {
        self.with(|Scroller { list, .. }, _| {
            for entry in &list.entries {
                _ = entry.element.toggle_attribute_with_force("data-has-menu", entry.id() == id);
            }
        });
        if let Some(items) = self.with_chat(|chat| Some(chat.row_menu(id))) {
            menu::open(self.ui, at, items);
        }
    }

    fn handle_gesture(self, target: &Element, gesture: Gesture) {
        // A slider and a playing video have gestures of their own, and a link the browser's menu.
        let is_taken = closest(target, "a, [role=slider], video").is_some();
        let Some(id) = self.row_of(target).filter(|_| !is_taken && !self.ui.with(is_selecting)) else { return };
        match gesture {
            Gesture::LongPress(at) => self.open_context(target, id, at),
            Gesture::Swiping(distance) if self.with_chat(|chat| chat.reply(id)).is_some() => {
                swipe::move_row(target, distance);
            }
            Gesture::Swiping(_) => {}
            Gesture::Swiped(distance) => {
                swipe::move_row(target, 0.0);
                if distance >= swipe::REPLY_PX {
                    self.post_for(|chat| chat.reply(id));
                }
            }
        }
    }

    /// Opens the list of those who have reacted if `target` is a reaction, and otherwise the menu of the row.
    fn open_context(self, target: &Element, id: RowId, at: (f64, f64)) {
        match id.number().zip(emoji_at(target)) {
            Some((number, emoji)) => self.ui.post(Screen::Reactors(number, emoji)),
            None => self.open_menu(id, at),
        }
    }

    fn handle_click(self, event: &MouseEvent) {
        let Some((target, id)) = self.target(event) else { return };
        let ui = self.ui;
        let button = closest(&target, "[data-action]");
        let is_on_bubble = closest(&target, ".bubble").is_some() && closest(&target, "a, samira-player").is_none();
        let is_refused = self.with_chat(|chat| Some(chat.shown(id)?.is_refused())).unwrap_or(false);
        let card = |chat: OpenChat<'_>| chat.cards(id).into_iter().nth(attachment_at(&target));
        match (button.as_ref().and_then(|button| button.get_attribute("data-action")).as_deref(), id) {
            (Some(OPEN_MENU), _) => self.open_menu(id, menu::below_element(&button.unwrap_or(target))),
            (_, RowId::Message(number)) if ui.with(is_selecting) => {
                event.prevent_default();
                ui.post(Input::Toggle(number));
            }
            (Some(CALL_BACK), _) => ui.post_from(|app| app.call_buttons().map(|buttons| buttons.voice)),
            (Some(PICK_EMOJI), _) => self.post_for(|chat| chat.react(id)),
            (Some(REPLY), _) => self.post_for(|chat| chat.reply(id)),
            (Some(SHOW_MORE), _) => self.post_for(|chat| chat.show_more(id)),
            (Some(SHOW_SENDER), _) => self.post_for(|chat| chat.show_sender(id)),
            (Some(SHOW_THREAD), _) => self.post_for(|chat| chat.show_thread(id)),
            _ if let Some(card) =
                target.get_attribute("data-user").and_then(|user| people::show_card(user.parse().ok()?)) =>
            {
                ui.post(card)
            }
            _ if let Some(url) = target.get_attribute("href")
                && !event.ctrl_key()
                && !event.meta_key()
                && ui.with(|app| app.linked_place(&url).is_some()) =>
            {
                event.prevent_default();
                ui.post(Action::OpenUrl(url));
            }
            (Some(SHOW_QUOTED), _) => self.post_for(|chat| chat.show_quoted(id)),
            (Some(VIEW_PICTURE), _) => ui.post_from(|app| card(app.chat_in(self.pane)?)?.view()),
            (Some(PRESS_FILE), _) => ui.post_from(|app| card(app.chat_in(self.pane)?).map(Card::press)),
            (Some(COPY_CODE), _) => {
                // Look the block up first, because the new label removes the target from the page.
                let start = closest(&target, ".codeblock").and_then(|block| block.get_attribute("data-start"));
                button.iter().for_each(|button| button.set_text_content(Some(strings::COPIED.tr())));
                self.post_for(|chat| chat.copy_code_block(id, start?.parse().ok()?));
            }
            (Some(REACT), RowId::Message(number)) if let Some(emoji) = emoji_at(&target) => {
                let toggle = self.with_chat(|chat| chat.toggle_reaction(id, &emoji));
                ui.post(toggle.unwrap_or_else(|| Screen::Reactors(number, emoji).into()));
            }
            (_, RowId::Backlog(_)) if closest(&target, "button").is_none() => {}
            _ if let Some(expand) = self.with_chat(|chat| chat.expand(id)) => {
                // A click with `detail() == 0` came from the keyboard. The next Enter must then work on the row that
                // replaces this button.
                if event.detail() == 0 {
                    self.is_clicked.set_value(false);
                }
                ui.post(expand);
            }
            // On a phone, a tap opens the menu too, for those who do not think of a long press.
            _ if is_on_bubble && (is_touch() || is_refused) => self.open_menu(id, pointer(event)),
            _ => {}
        }
    }

    fn handle_context_menu(self, event: &MouseEvent) {
        let Some((target, id)) = self.target(event) else { return };
        let has_selected_text = window().get_selection().ok().flatten().is_some_and(|text| !text.is_collapsed());
        // Leave links and selected text to the browser's own context menu.
        if closest(&target, "a").is_none() && !has_selected_text {
            event.prevent_default();
            self.open_context(&target, id, pointer(event));
        }
    }

    fn handle_key(self, event: &KeyboardEvent) {
        if event.alt_key() || self.target(event).is_some_and(|(target, _)| closest(&target, "samira-player").is_some())
        {
            return;
        }
        let ui = self.ui;
        let target = self.target(event);
        let id = target.as_ref().map(|&(_, id)| id);
        // Links and buttons handle Enter and Space themselves.
        let row = target.filter(|(target, _)| closest(target, "a, button").is_none() && !self.is_clicked.get_value());
        let is_command = event.ctrl_key() || event.meta_key();
        match (event.key().as_str(), row) {
            ("ArrowUp" | "ArrowDown", _) if event.shift_key() => {
                self.scroll_pages(if event.key() == "ArrowUp" { -0.1 } else { 0.1 });
            }
            ("ArrowUp", _) => self.step(id, -1),
            ("ArrowDown", _) => self.step(id, 1),
            ("Home", _) => self.jump(Anchor::at(1)),
            ("End", _) => self.post_addressed(Input::Newest),
            ("Delete" | "Backspace", _) if ui.with(is_selecting) => ui.post(Input::DeleteSelected),
            ("Delete" | "Backspace", Some((_, RowId::Message(number)))) => ui.post(Input::DeleteOne(number)),
            (" ", Some((_, RowId::Message(number)))) => ui.post(Input::Toggle(number)),
            ("Enter" | " ", Some((_, RowId::Backlog(index)))) => self.post_addressed(Input::ShowBacklog(index)),
            ("Enter" | "ContextMenu", Some((row, id))) => {
                self.open_menu(id, menu::below_element(&row.query_selector(".bubble").ok().flatten().unwrap_or(row)));
            }
            ("r", Some((_, id))) if !is_command => self.post_for(|chat| chat.reply(id)),
            ("t", Some((_, id))) if !is_command => self.post_for(|chat| chat.show_thread(id)),
            ("e", Some((_, id))) if !is_command => self.post_for(|chat| chat.edit(id)),
            ("a", Some((_, id))) if !is_command => self.post_for(|chat| chat.react(id)),
            ("c", _) if is_command && let Some(copy) = self.copy(id) => ui.post(copy),
            _ => return,
        }
        event.prevent_default();
    }

    /// Returns the input that copies the selected messages, or else the focused message. Returns `None` if text is
    /// selected, which the browser copies itself.
    fn copy(self, focused: Option<RowId>) -> Option<Msg> {
        self.ui.with(|app| match window().get_selection().ok().flatten() {
            _ if is_selecting(app) => Some(Input::CopySelected.into()),
            Some(text) if !text.is_collapsed() => None,
            _ => app.chat_in(self.pane)?.shown(focused?)?.text().map(|text| Action::Copy(text.into()).into()),
        })
    }

    /// Moves focus by `rows` from the row `from`.
    fn step(self, from: Option<RowId>, rows: isize) {
        self.is_clicked.set_value(false);
        let Some(from) = from else {
            self.focus_visible_message();
            return;
        };
        self.with(|Scroller { list, .. }, _| {
            let at = list.ids().position(|id| id == from)?;
            list.entries.get(at.checked_add_signed(rows)?).map(reveal)
        });
    }
}

/// Focuses a row, and scrolls no more than it takes to show it.
fn reveal(entry: &Entry) {
    focus_in_place(&entry.element);
    let options = ScrollIntoViewOptions::new();
    options.set_block(ScrollLogicalPosition::Nearest);
    entry.element.scroll_into_view_with_scroll_into_view_options(&options);
}

/// Emoji of the reaction that contains an element.
fn emoji_at(element: &Element) -> Option<String> {
    closest(element, ".chip")?.first_element_child()?.text_content()
}

/// Index of the attachment that contains an element.
fn attachment_at(element: &Element) -> usize {
    let before = std::iter::successors(closest(element, ".attachment"), Element::previous_element_sibling).skip(1);
    before.filter(|sibling| sibling.class_list().contains("attachment")).count()
}

fn pointer(event: &MouseEvent) -> (f64, f64) {
    (event.client_x().into(), event.client_y().into())
}
