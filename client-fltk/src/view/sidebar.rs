//! Sidebar with the user's name, the search field, the list, and the tabs.

use accesskit::Role;
use client_core::app::describe::{Avatar, notifications};
use client_core::app::sidebar::{self, Input};
use client_core::app::{App, Destination, Menu, MenuItem, Msg, Screen, Tab, login};
use client_core::icon::Icon;
use client_core::model::LinkState;
use fltk::enums::{Event, FrameType};
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style, TAB};
use super::field::{Field, FieldKind};
use super::keys::{self, InSearch};
use super::list::List;
use super::pop_up::Choice;
use super::{Ui, canvas, shared_widths, show};
use crate::look::paint::{self, BOLD, Rect, SMALL};
use crate::look::sizes;
use crate::platform;
use crate::strings;

/// Smallest width of the button for a user who is logged out.
const LOG_IN_WIDTH_MIN: i32 = 84;

/// Height of the empty list, above the buttons for a new user.
const EMPTY: i32 = 104;

pub(super) struct Sidebar {
    pub(super) group: Group,
    head: Widget,
    log_in: Button,
    /// From left to right. The first is shown only during do not disturb.
    actions: [Button; 4],
    pub(super) search: Field,
    pub(super) list: List,
    only_unread: Button,
    first_steps: [Button; 3],
    foot: Widget,
    /// Chats, People, Rooms, Admin and Settings.
    tabs: [Button; 5],
}

impl Sidebar {
    pub(super) fn new(ui: &Ui) -> Self {
        let group = super::begin_group(FrameType::FlatBox);
        let head = canvas(ui, draw_head);
        AccessibleText::add(ui, &head, Role::Heading, false, |app| {
            let nickname = &app.model.account.as_ref()?.nickname;
            Some(format!("{nickname}, {}", strings::status(&app.model)))
        });
        let log_in = Button::new(ui, Style::Primary, strings::LOG_IN.tr(), || login::Input::Open);
        let panel = |screen: Screen| move || screen.clone();
        let actions = [
            Button::with_state(ui, Style::Icon(Icon::Muted), strings::END_DO_NOT_DISTURB.tr(), |app| {
                Some(notifications::toggle_do_not_disturb(app.device.notifications))
            }),
            Button::new(
                ui,
                Style::Icon(Icon::At),
                strings::MENTIONS.tr(),
                panel(Screen::Messages(client_core::app::List::Mentions)),
            ),
            Button::with_menu(ui, Icon::Plus, strings::NEW_CONVERSATION.tr(), |app| {
                Some(sidebar::start_menu(app.cx()).convert())
            }),
            Button::with_menu(ui, Icon::More, strings::MENU.tr(), |app| Some(main_menu(app))),
        ];
        let mut search = Field::new(ui, FieldKind::Search, "");
        let list = List::new(ui);
        {
            let ui = ui.clone();
            search.on_change(move |text, _| ui.post(Input::Search(text)));
        }
        {
            let ui = ui.clone();
            let list = list.clone();
            search.on_event(move |_, event| {
                match keys::in_search().filter(|_| event == Event::KeyDown) {
                    Some(InSearch::First) => ui.post(Input::Submit),
                    Some(InSearch::List) => list.clone().focus(),
                    None => return false,
                }
                true
            });
        }
        let only_unread = Button::new(ui, Style::Icon(Icon::Filter), strings::ONLY_UNREAD.tr(), || Input::ToggleUnread);
        let first_steps = [
            Button::new(ui, Style::Primary, strings::FIND_PEOPLE.tr(), || Destination::Tab(Tab::People)),
            Button::new(ui, Style::Plain, strings::BROWSE_ROOMS.tr(), panel(Screen::Directory)),
            Button::new(ui, Style::Plain, strings::CREATE_A_ROOM.tr(), panel(Screen::Create)),
        ];
        let foot = canvas(ui, |foot, ui| {
            paint::fill(Rect::of(foot), ui.palette().panel);
            paint::horizontal(foot.x(), foot.y(), foot.w(), ui.palette().line);
        });
        let tabs = [
            Button::new(ui, Style::Tab(Icon::Chat), strings::CHATS.tr(), || Destination::Tab(Tab::Chats)),
            Button::new(ui, Style::Tab(Icon::People), strings::PEOPLE.tr(), || Destination::Tab(Tab::People)),
            Button::new(ui, Style::Tab(Icon::Hash), strings::ROOMS.tr(), panel(Screen::Directory)),
            Button::new(ui, Style::Tab(Icon::Shield), strings::ADMIN.tr(), panel(Screen::Admin)),
            Button::new(ui, Style::Tab(Icon::Settings), strings::SETTINGS.tr(), || Destination::Tab(Tab::Settings)),
        ];
        super::end_group(&group);
        Self { group, head, log_in, actions, search, list, only_unread, first_steps, foot, tabs }
    }

    pub(super) fn place(&mut self, x: i32, y: i32, w: i32, h: i32, app: &App) {
        let is_new_user = app.sidebar().is_new_user();
        self.group.widget_resize(x, y, w, h);
        self.head.resize(x, y, w, 64);
        self.log_in.resize(x + w - sizes::PAD - log_in_width(), y + 14, log_in_width(), 36);
        for (button, at) in self.actions.iter_mut().rev().zip(1..) {
            button.place_in_header(x + w - 8 - at * sizes::ICON_BUTTON, y + 2);
            show(&mut **button, at <= action_count(app));
        }
        let has_filter = app.tab() != Tab::People;
        self.search.place(x + 12, y + 64, w - 24 - if has_filter { sizes::ICON_BUTTON } else { 0 }, 38);
        self.only_unread.resize(x + w - 8 - sizes::ICON_BUTTON, y + 65, sizes::ICON_BUTTON, sizes::ICON_BUTTON);
        self.only_unread.set_chosen(app.sidebar().shows_only_unread());
        show(&mut *self.only_unread, has_filter);
        let list = y + 112;
        self.list.place(x, list, w, if is_new_user { EMPTY } else { h - 112 - sizes::TABS });
        let offered = [true, true, app.cx().may_create_rooms()];
        for ((at, button), is_offered) in (0..).zip(&mut self.first_steps).zip(offered) {
            button.resize(x + 60, list + EMPTY + at * 44, w - 120, 36);
            show(&mut **button, is_new_user && is_offered);
        }
        let foot = y + h - sizes::TABS;
        self.foot.resize(x, foot, w, sizes::TABS);
        let [.., admin, _] = &mut self.tabs;
        show(&mut **admin, app.model.is_admin());
        let tabs = Vec::from_iter(self.tabs.iter_mut().filter(|tab| tab.visible()));
        let needed = Vec::from_iter(tabs.iter().map(|tab| TAB.width(&tab.label()).ceil() as i32 + sizes::GAP));
        let mut left = x;
        for (tab, width) in tabs.into_iter().zip(shared_widths(&needed, w)) {
            tab.resize(left, foot, width, sizes::TABS);
            left += width;
        }
    }

    pub(super) fn sync(&mut self, ui: &Ui) {
        let app = ui.app();
        self.group.set_color(ui.palette().panel.into());
        self.search.set_value(app.sidebar().search_text());
        self.search.hint(&if app.tab() == Tab::People {
            strings::SEARCH_PEOPLE.to_string()
        } else {
            format!("{}  ·  {}+K", strings::SEARCH_FIELD, platform::COMMAND_KEY)
        });
        self.tabs.iter_mut().for_each(|tab| tab.set_chosen(false));
        let [chats, people, rooms, admin, settings] = &mut self.tabs;
        chats.set_badge(app.unread_badge());
        admin.set_badge(app.cx().cache.report_badge());
        let active = match app.tab() {
            _ if app.panel().is_administration() => admin,
            _ if app.panel().screen() == Some(&Screen::Directory) => rooms,
            Tab::Chats => chats,
            Tab::People => people,
            Tab::Settings => settings,
        };
        active.set_chosen(true);
        self.list.sync(ui);
        show(&mut *self.log_in, app.is_logged_out());
    }
}

fn log_in_width() -> i32 {
    (BOLD.width(strings::LOG_IN.tr()).ceil() as i32 + 24).max(LOG_IN_WIDTH_MIN)
}

fn action_count(app: &App) -> i32 {
    if app.is_logged_out() { 0 } else { 3 + i32::from(app.device.notifications.do_not_disturb) }
}

/// The main menu, with the items that only the desktop has.
fn main_menu(app: &App) -> Menu<Choice> {
    let chosen = app.device.notifications;
    let (icon, label) = if chosen.do_not_disturb {
        (Icon::Bell, strings::END_DO_NOT_DISTURB.tr())
    } else {
        (Icon::Muted, strings::DO_NOT_DISTURB.tr())
    };
    let quiet = MenuItem::new(icon, label, notifications::toggle_do_not_disturb(chosen));
    let quit = MenuItem { shortcut: Some('q'), ..MenuItem::new(Icon::Leave, strings::QUIT_PROGRAM.tr(), Msg::Quit) };
    let mut menu = sidebar::main_menu(app.cx()).convert();
    menu.groups.push(vec![quiet, quit]);
    menu
}

fn draw_head(head: &Widget, ui: &Ui) {
    let app = ui.app();
    let palette = ui.palette();
    let rect = Rect::of(head);
    paint::fill(rect, palette.panel);
    let Some(account) = &app.model.account else { return };
    let at = (rect.x + sizes::PAD, rect.y + 14);
    paint::picture(&Avatar::of_user(&app.model, account.user), at, None, palette);
    let beside = if app.is_logged_out() { log_in_width() + 8 } else { action_count(&app) * sizes::ICON_BUTTON - 8 };
    let text = Rect::new(rect.x + 62, rect.y + 13, rect.w - 62 - sizes::PAD - beside, 20);
    paint::line(&account.nickname, text, BOLD, palette.text);
    let is_online = app.model.link.state == LinkState::Online;
    let x = text.x;
    let y = text.y + 25;
    match (is_online, app.model.link.stale) {
        (true, false) => paint::circle(x, y, 9, palette.good_text),
        (true, true) => paint::circle(x, y, 9, palette.warning_text),
        (false, _) => {
            paint::circle(x, y, 9, palette.text_dim);
            paint::circle(x + 1, y + 1, 7, palette.panel);
        }
    }
    paint::label(
        &strings::status(&app.model),
        Rect::new(x + 14, text.y + 20, text.w - 14, 20),
        SMALL,
        palette.text_dim,
    );
}
