//! Page for the settings.

mod column;

use std::cell::RefCell;
use std::rc::Rc;

use accesskit::Role;
use client_core::icon::Icon;
use client_core::layout::fitted;
use client_core::old_app::login::steps;
use client_core::old_app::panel::SecurityScreen;
use client_core::old_app::panel::{AdminScreen, Input, Screen};
use client_core::old_app::{App, Confirmation, Msg, Setting, Theme, strings};
use fltk::enums::{Event, FrameType};
use fltk::group::{Group, Scroll, ScrollType};
use fltk::prelude::*;
use fltk::widget::Widget;

use self::column::Column;
use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::field::{Field, FieldKind};
use super::{Ui, canvas, head_left, show};
use crate::look::paint::{self, Face, PLAIN, Rect, SMALL};
use crate::look::{Palette, sizes};

/// Width of the page at most.
const WIDTH: i32 = 620;

/// Pixels that one turn of the wheel scrolls.
const WHEEL: i32 = 60;

/// Devices in the list. Nodes never report more.
const DEVICES_MAX: usize = wire::limits::DEVICES_PER_USER_MAX;

pub(super) struct Settings {
    pub(super) group: Group,
    back: Button,
    head: Widget,
    scroll: Scroll,
    page: Widget,
    column: Rc<RefCell<Column>>,
    /// Top of the widget that had focus, from that of `page`.
    revealed: Option<i32>,
    nickname: Field,
    save_nickname: Button,
    profile: Button,
    limit: Field,
    save_limit: Button,
    old: Field,
    new: Field,
    again: Field,
    save_password: Button,
    open_link: Button,
    two_factor: Button,
    link_device: Button,
    revoke: Vec<Button>,
    blocked: Button,
    notifications: Button,
    themes: [(Theme, Button); 4],
    zoom: [Button; 2],
    keep_running: Button,
    start_at_login: Button,
    log_out: Button,
    stay: Button,
    delete_password: Field,
    delete: Button,
}

impl Settings {
    pub(super) fn new(ui: &Ui) -> Self {
        let group = super::begin_group(FrameType::FlatBox);
        let head = canvas(ui, draw_head);
        let back = Button::new(ui, Style::Icon(Icon::Back), "Back", || Msg::Back);
        let mut scroll = Scroll::new(0, 0, 0, 0, None);
        scroll.set_type(ScrollType::Vertical);
        scroll.set_frame(FrameType::FlatBox);
        scroll.set_scrollbar_size(6);
        scroll.scrollbar().set_linesize(WHEEL);
        let column = Rc::new(RefCell::new(Column::new(Rect::default(), ui.palette())));
        let drawn = Rc::clone(&column);
        let page = canvas(ui, move |page, _| drawn.borrow().draw(Rect::of(page)));
        AccessibleText::add(ui, &page, Role::Heading, false, |app| {
            Some(format!("Settings. {}", strings::known_as(&app.model)))
        });
        AccessibleText::add(ui, &page, Role::Status, true, |app| {
            app.settings.result.as_ref().map(|(.., result)| result.clone())
        });
        let profile =
            Button::new(ui, Style::Row, strings::PICTURE_AND_STATUS, || Msg::Panel(Input::Show(Screen::Profile)));
        let mut nickname = Field::new(ui, FieldKind::Line, "").named("Display name");
        let save_nickname = nickname.with_button(ui, Style::Plain, "Save", Msg::Nickname);
        let theme = |theme, label| (theme, Button::new(ui, Style::Choice, label, move || Msg::Theme(theme)));
        let themes = [
            theme(Theme::System, "System"),
            theme(Theme::Dark, "Dark"),
            theme(Theme::Light, "Light"),
            theme(Theme::Contrast, "Contrast"),
        ];
        let zoom = [("Smaller", -1), ("Larger", 1)].map(|(label, by)| {
            Button::with_action(ui, Style::Plain, label, move |_, ui| ui.preferences.borrow_mut().step_zoom(by))
        });
        let notifications = || Msg::Panel(Input::Show(Screen::NotificationSettings));
        let notifications = Button::new(ui, Style::Row, strings::NOTIFICATIONS, notifications);
        let keep_running = Button::with_action(ui, Style::Switch, "Keep running when closed", |_, ui| {
            ui.preferences.borrow_mut().keeps_running ^= true
        });
        let start_at_login = Button::with_action(ui, Style::Switch, "Start at login", |_, ui| {
            if let Err(error) = ui.preferences.borrow_mut().toggle_start_at_login() {
                ui.post(Msg::Notice(format!("This could not be changed: {error}")));
            }
        });
        let mut limit = Field::new(ui, FieldKind::Line, strings::NO_VIEW_LIMIT).named("Unread messages at a time");
        let save_limit = limit.with_button(ui, Style::Plain, "Save", Msg::ViewLimit);
        let mut old = Field::new(ui, FieldKind::Secret, "Current password");
        let mut new = Field::new(ui, FieldKind::Secret, "New password");
        let mut again = Field::new(ui, FieldKind::Secret, "Confirm new password");
        let saved = {
            let (old, new, again) = (old.clone(), new.clone(), again.clone());
            move || Msg::Password { old: old.value(), new: new.value(), again: again.value() }
        };
        for field in [&mut old, &mut new, &mut again] {
            field.on_enter(ui, saved.clone());
        }
        let save_password = Button::new(ui, Style::Plain, "Change password", saved);
        let open_link = Button::new(ui, Style::Row, "Open a link…", || Msg::ChangeServer);
        let two_factor = Button::new(ui, Style::Row, strings::TWO_FACTOR, || {
            Msg::Panel(Input::Show(Screen::Security(SecurityScreen::TwoFactor)))
        });
        let link_device = Button::new(ui, Style::Row, strings::LINK_A_DEVICE, || Msg::SignIn(steps::Input::LinkDevice));
        let revoke = |at: usize| {
            let pressed =
                move |app: &App| app.settings.devices.get(at).map_or(Msg::Tick, |one| Msg::Revoke(one.device));
            Button::with_state(ui, Style::Link, "Log out", pressed)
        };
        let revoke = (0..DEVICES_MAX).map(revoke).collect();
        let blocked = || Msg::Panel(Input::Show(AdminScreen::Blocked.into()));
        let blocked = Button::new(ui, Style::Row, "Blocked people", blocked);
        let log_out = Button::with_state(ui, Style::Plain, "Log out", |app| match app.prompt {
            Some(Confirmation::LogOut { .. }) => Msg::Confirm,
            _ => Msg::LogOut,
        });
        let stay = Button::new(ui, Style::Link, "Cancel", || Msg::Back);
        let mut delete_password = Field::new(ui, FieldKind::Secret, "Your password");
        let deleted = |password| Msg::DeleteAccount { password };
        let delete = delete_password.with_button(ui, Style::Danger, "Delete account…", deleted);
        scroll.end();
        let state = ui.clone();
        // Tab may have moved focus out of view.
        scroll.handle(move |_, event| {
            if event == Event::KeyDown {
                state.post(Msg::Tick);
            }
            false
        });
        super::end_group(&group);
        Self {
            group,
            back,
            head,
            scroll,
            page,
            column,
            revealed: None,
            nickname,
            save_nickname,
            profile,
            limit,
            save_limit,
            old,
            new,
            again,
            save_password,
            open_link,
            two_factor,
            link_device,
            revoke,
            blocked,
            notifications,
            themes,
            zoom,
            keep_running,
            start_at_login,
            log_out,
            stay,
            delete_password,
            delete,
        }
    }

    pub(super) fn place(&mut self, x: i32, y: i32, w: i32, h: i32, is_narrow: bool) {
        self.group.widget_resize(x, y, w, h);
        self.head.resize(x, y, w, sizes::HEADER);
        self.back.place_in_header(x + 10, y);
        show(&mut *self.back, is_narrow);
    }

    pub(super) fn sync(&mut self, ui: &Ui) {
        let (app, palette, Rect { x, y, w, h }) = (ui.app(), ui.palette(), Rect::of(&self.group));
        self.scroll.set_color(palette.surface.into());
        let mut bar = self.scroll.scrollbar();
        bar.set_frame(FrameType::FlatBox);
        bar.set_color(palette.surface.into());
        bar.set_slider_frame(FrameType::RFlatBox);
        bar.set_selection_color(palette.line.into());
        bar.set_label_color(palette.line.into());
        self.scroll.widget_resize(x, y + sizes::HEADER, w, h - sizes::HEADER);
        let (top, width) = (y + sizes::HEADER - self.scroll.yposition(), WIDTH.min(w - 2 * sizes::PAD));
        let mut column = Column::new(Rect::new(x + (w - width) / 2, top, width, 0), palette);
        column.card("Profile", |card| {
            card.row(&mut self.profile);
            card.text("Display name", PLAIN, palette.text);
            card.field(&mut self.nickname, &mut [&mut self.save_nickname], app.settings.under(Setting::Nickname));
            card.note(&strings::known_as(&app.model));
        });
        self.add_device(&mut column, ui);
        self.add_account(&mut column, &app, palette);
        self.page.resize(x, top, w - 12, column.rest.y - top + 24);
        self.column.replace(column);
        for (button, setting) in [
            (&mut self.delete, Setting::Account),
            (&mut self.save_nickname, Setting::Nickname),
            (&mut self.save_limit, Setting::ViewLimit),
            (&mut self.save_password, Setting::Password),
        ] {
            button.enable(app.settings.waiting != Some(setting));
        }
        self.reveal_focus();
    }

    pub(super) fn focus(&mut self) {
        _ = self.profile.take_focus();
    }

    /// Scrolls to the widget that has just got focus.
    fn reveal_focus(&mut self) {
        let Some(focused) = fltk::app::focus().filter(|it| it.inside(&self.scroll)) else { return };
        let top = focused.y() - self.page.y();
        if self.revealed.replace(top) != Some(top) {
            self.scroll.scroll_to(
                0,
                self.scroll.yposition().max(top + focused.h() + sizes::PAD - self.scroll.h()).min(top - sizes::PAD),
            );
        }
    }

    fn add_device(&mut self, column: &mut Column, ui: &Ui) {
        let preferences = ui.preferences.borrow();
        column.card("Appearance", |card| {
            let line = card.take(sizes::FIELD);
            for ((theme, button), at) in self.themes.iter_mut().zip(0..) {
                button.resize(line.x + at * (line.w + 4) / 4, line.y, (line.w + 4) / 4 - 4, line.h);
                button.set_chosen(ui.app().settings.theme == *theme);
            }
            let rest = card.buttons(&mut self.zoom.each_mut());
            card.put(
                &format!("Text {}%", preferences.zoom()),
                Rect { y: rest.y + 10, ..rest },
                PLAIN,
                ui.palette().text,
            );
        });
        self.keep_running.set_chosen(preferences.keeps_running);
        self.start_at_login.set_chosen(preferences.starts_at_login);
        column.card("This computer", |card| {
            [&mut self.notifications, &mut self.keep_running, &mut self.start_at_login]
                .into_iter()
                .for_each(|button| card.row(button));
            card.result(ui.app().notice.as_deref().map(|error| (false, error)));
        });
    }

    fn add_account(&mut self, column: &mut Column, app: &App, palette: &Palette) {
        let settings = &app.settings;
        column.card("Messages", |card| {
            card.text("Unread messages at a time", PLAIN, palette.text);
            card.field(&mut self.limit, &mut [&mut self.save_limit], settings.under(Setting::ViewLimit));
            card.note("How many to load at once when you return.");
        });
        let is_local = app.has_local_account();
        for field in [&mut self.old, &mut self.new, &mut self.again, &mut self.delete_password] {
            field.shown(is_local);
        }
        for button in [&mut self.save_password, &mut self.delete] {
            show(&mut **button, is_local);
        }
        column.card("Password", |card| {
            if is_local {
                card.field(&mut self.old, &mut [], None);
                card.field(&mut self.new, &mut [], None);
                card.field(&mut self.again, &mut [], None);
                card.result(settings.under(Setting::Password));
                card.note(
                    "Other devices have to log in again. If you forgot it, ask an administrator for a reset link.",
                );
                card.buttons(&mut [&mut self.save_password]);
            } else {
                card.note(strings::MANAGED_ACCOUNT);
            }
            card.row(&mut self.open_link);
            card.row(&mut self.two_factor);
        });
        column.card("Devices", |card| {
            card.row(&mut self.link_device);
            if settings.devices.is_empty() {
                card.note("Not available offline.");
            }
            for (at, button) in self.revoke.iter_mut().enumerate() {
                show(&mut **button, settings.devices.get(at).is_some_and(|device| !device.own));
                let Some((name, seen)) = settings.devices.get(at).map(|device| strings::device(device, app.now_ms))
                else {
                    continue;
                };
                let rest = card.buttons(&mut [button]);
                for (text, y, face, rgb) in
                    [(name, rest.y, PLAIN, palette.text), (seen, rest.y + sizes::LINE, SMALL, palette.text_dim)]
                {
                    card.put(&fitted(&text, rest.w.into(), |text| face.width(text)), Rect { y, ..rest }, face, rgb);
                }
            }
        });
        let is_leaving = matches!(app.prompt, Some(Confirmation::LogOut { .. }));
        self.log_out.set_text(if is_leaving { "Yes, log out" } else { "Log out" });
        show(&mut *self.stay, is_leaving);
        column.card("Privacy", |card| {
            card.row(&mut self.blocked);
            card.note(&strings::blocked(&app.model));
        });
        column.card("Log out", |card| {
            card.note(&leaving(app));
            card.buttons(&mut [&mut self.stay, &mut self.log_out]);
        });
        if !is_local {
            return;
        }
        self.delete.set_text(if settings.loss.is_some() { "Delete forever" } else { "Delete account…" });
        column.card("Delete account", |card| {
            let rgb = if settings.loss.is_some() { palette.danger_text } else { palette.text_dim };
            card.text(&strings::account_loss(&app.model, settings.loss.as_ref()), SMALL, rgb);
            card.field(&mut self.delete_password, &mut [&mut self.delete], settings.under(Setting::Account));
        });
    }

    /// Fills the fields with the present settings, and empties those for passwords.
    pub(super) fn clear(&mut self, ui: &Ui) {
        let app = ui.app();
        let Some(account) = &app.model.account else { return };
        self.nickname.set_value(&account.nickname);
        self.limit.set_value(&strings::view_limit(account.view_limit));
        for field in [&mut self.old, &mut self.new, &mut self.again, &mut self.delete_password] {
            field.set_value("");
        }
    }
}

fn draw_head(head: &Widget, ui: &Ui) {
    let palette = ui.palette();
    let rect = Rect::of(head);
    paint::fill(rect, palette.surface);
    paint::horizontal(rect.x, rect.y + rect.h - 1, rect.w, palette.line);
    let left = head_left(head);
    let title = Face { bold: true, size: 16 };
    paint::line("Settings", Rect::new(left, rect.y, rect.x + rect.w - left, rect.h), title, palette.text);
}

/// Explanation of a logout, or the prompt that confirms it.
fn leaving(app: &App) -> String {
    match &app.prompt {
        Some(prompt @ Confirmation::LogOut { .. }) => prompt.texts().0,
        _ => "Your messages stay on the servers.".to_owned(),
    }
}
