//! Sidebar with the user's name, the search field, the list, and the tabs.

use accesskit::Role;
use client_core::app::panel::{AdminScreen, Input, Screen};
use client_core::app::{App, Avatar, Msg, Tab, conversations, notifications, rooms, strings};
use client_core::model::LinkState;
use fltk::enums::{Event, FrameType};
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::field::{Field, FieldKind};
use super::keys::{self, InSearch};
use super::list::List;
use super::{Ui, canvas, show};
use crate::look::paint::{self, BOLD, Rect, SMALL};
use crate::look::{sizes, toolkit};

/// Width of the button for a user who is logged out.
const LOG_IN: i32 = 84;

/// Width and height of the switch for do not disturb.
const SWITCH: i32 = 36;

/// Width of the button for the directory.
const ROOMS: i32 = 72;

/// Height of the empty list, above the buttons for a new user.
const EMPTY: i32 = 104;

pub(super) struct Sidebar {
    pub(super) group: Group,
    head: Widget,
    log_in: Button,
    bell: Button,
    more: Button,
    rooms: Button,
    pub(super) search: Field,
    pub(super) list: List,
    first_steps: [Button; 3],
    foot: Widget,
    tabs: [(Tab, Button); 3],
    /// Further tab that only administrators have.
    admin: Button,
}

impl Sidebar {
    pub(super) fn new(ui: &Ui) -> Self {
        let group = super::begin_group(FrameType::FlatBox);
        let head = canvas(ui, draw_head);
        AccessibleText::add(ui, &head, Role::Heading, false, |app| {
            let nickname = &app.model.account.as_ref()?.nickname;
            Some(format!("{nickname}, {}", strings::status(&app.model)))
        });
        let log_in = Button::new(ui, Style::Primary, "Log in", || Msg::LogIn);
        let mut bell = Button::with_state(ui, Style::Bell, strings::DO_NOT_DISTURB, |app| {
            app.settings.notifications.toggle_do_not_disturb()
        });
        toolkit::tooltip(&mut *bell, "Do not disturb  ·  Ctrl+Shift+D");
        // A click leaves the focus in the composer. The keyboard has the shortcut.
        bell.clear_visible_focus();
        let (mut more, menu, state) = (Button::new(ui, Style::Plain, "+", || Msg::Tick), super::menu(), ui.clone());
        more.set_callback(move |_| {
            let groups = vec![conversations::start_actions(&state.app()), conversations::main_actions(&state.app())];
            super::pop_up(&menu, &state, groups);
        });
        let panel = |screen: Screen| move || Msg::Panel(Input::Show(screen.clone()));
        // It comes before the search field, so that Tab and the arrow keys move between that field and the list.
        let rooms = Button::new(ui, Style::Plain, "Rooms", panel(Screen::Directory));
        let mut search = Field::new(ui, FieldKind::Line, "Search  ·  Ctrl+K");
        let list = List::new(ui);
        {
            let ui = ui.clone();
            search.on_change(move |text| ui.post(Msg::Search(text)));
        }
        {
            let (ui, list) = (ui.clone(), list.clone());
            search.on_event(move |_, event| {
                match keys::in_search().filter(|_| event == Event::KeyDown) {
                    Some(InSearch::First) => ui.post(Msg::SubmitSearch),
                    Some(InSearch::List) => list.clone().focus(),
                    None => return false,
                }
                ui.flush();
                true
            });
        }
        let first_steps = [
            Button::new(ui, Style::Primary, "Find people", || Msg::Tab(Tab::People)),
            Button::new(ui, Style::Plain, "Browse rooms", panel(Screen::Directory)),
            Button::new(ui, Style::Plain, "Create a room", panel(Screen::Create)),
        ];
        let foot = canvas(ui, |foot, ui| {
            paint::fill(Rect::of(foot), ui.palette().panel);
            paint::horizontal(foot.x(), foot.y(), foot.w(), ui.palette().line);
        });
        let tab = |tab, label| (tab, Button::new(ui, Style::Tab, label, move || Msg::Tab(tab)));
        let tabs = [tab(Tab::Chats, "Chats"), tab(Tab::People, "People"), tab(Tab::Settings, "Settings")];
        let admin = Button::new(ui, Style::Tab, "Admin", panel(AdminScreen::Home.into()));
        super::end_group(&group);
        Self { group, head, log_in, bell, more, rooms, search, list, first_steps, foot, tabs, admin }
    }

    pub(super) fn place(&mut self, x: i32, y: i32, w: i32, h: i32, app: &App) {
        let is_new_user = app.is_new_user();
        self.group.widget_resize(x, y, w, h);
        self.head.resize(x, y, w, 64);
        self.log_in.resize(x + w - sizes::PAD - LOG_IN, y + 14, LOG_IN, 36);
        self.bell.resize(x + w - 12 - SWITCH, y + 14, SWITCH, SWITCH);
        self.more.resize(x + w - 16 - 2 * SWITCH, y + 14, SWITCH, SWITCH);
        self.search.place(x + 12, y + 64, w - 32 - ROOMS, 38);
        self.rooms.resize(x + w - 12 - ROOMS, y + 64, ROOMS, 38);
        let list = y + 112;
        self.list.place(x, list, w, if is_new_user { EMPTY } else { h - 112 - sizes::TABS });
        let offered = [true, true, rooms::may_create(app)];
        for ((at, button), is_offered) in (0..).zip(&mut self.first_steps).zip(offered) {
            button.resize(x + 60, list + EMPTY + at * 44, w - 120, 36);
            show(&mut **button, is_new_user && is_offered);
        }
        let foot = y + h - sizes::TABS;
        self.foot.resize(x, foot, w, sizes::TABS);
        let each = w / if app.model.is_admin() { 4 } else { 3 };
        for (at, (_, tab)) in self.tabs.iter_mut().enumerate() {
            tab.resize(x + at as i32 * each, foot, each, sizes::TABS);
        }
        self.admin.resize(x + w - each, foot, each, sizes::TABS);
        show(&mut *self.admin, app.model.is_admin());
    }

    pub(super) fn sync(&mut self, ui: &Ui) {
        let palette = ui.palette();
        self.group.set_color(palette.panel.into());
        self.search.sync(ui, false);
        {
            let app = ui.app();
            self.search.set_value(&app.search.text);
            self.search.hint(if app.tab == Tab::People { "Search people" } else { "Search  ·  Ctrl+K" });
            self.tabs[0].1.set_text(
                &notifications::unread_badge(&app)
                    .filter(|_| app.tab != Tab::Chats)
                    .map_or_else(|| "Chats".to_owned(), |count| format!("Chats ({count})")),
            );
            self.admin.set_text(&app.report_count.tab_label());
            let is_admin = app.panel.is_administration();
            let tabs = self.tabs.iter_mut().map(|(tab, button)| (app.tab == *tab && !is_admin, button));
            for (chosen, button) in tabs.chain([(is_admin, &mut self.admin)]) {
                button.set_chosen(chosen);
            }
            self.bell.set_chosen(app.settings.notifications.do_not_disturb);
        }
        self.list.sync(ui);
        show(&mut *self.log_in, ui.app().is_logged_out());
        show(&mut *self.more, !ui.app().is_logged_out());
        show(&mut *self.bell, !ui.app().is_logged_out());
        self.group.redraw();
    }
}

fn draw_head(head: &Widget, ui: &Ui) {
    let (app, palette) = (ui.app(), ui.palette());
    let rect = Rect::of(head);
    paint::fill(rect, palette.panel);
    let Some(account) = &app.model.account else { return };
    let at = (rect.x + sizes::PAD, rect.y + 14);
    paint::picture(&Avatar::of_user(&app.model, account.user), at, None, palette);
    let beside = if app.is_logged_out() { LOG_IN + 8 } else { 2 * SWITCH + 4 };
    let text = Rect::new(rect.x + 62, rect.y + 13, rect.w - 62 - sizes::PAD - beside, 20);
    paint::line(&account.nickname, text, BOLD, palette.text);
    let is_online = app.model.link.state == LinkState::Online;
    let (x, y) = (text.x, text.y + 25);
    match (is_online, app.model.link.stale) {
        (true, false) => paint::circle(x, y, 9, palette.good_text),
        (true, true) => paint::circle(x, y, 9, palette.warning_text),
        (false, _) => {
            paint::circle(x, y, 9, palette.text_dim);
            paint::circle(x + 1, y + 1, 7, palette.panel);
        }
    }
    paint::line(&strings::status(&app.model), Rect::new(x + 14, text.y + 20, text.w - 14, 20), SMALL, palette.text_dim);
}
