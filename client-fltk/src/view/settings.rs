//! Page for the settings.

use accesskit::Role;
use client_core::app::panel::{AdminScreen, Input, Screen};
use client_core::app::{App, Confirmation, Msg, Setting, Theme, strings};
use fltk::enums::FrameType;
use fltk::group::{Group, Scroll, ScrollType};
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::field::{Field, FieldKind};
use super::{Ui, canvas, head_left, show};
use crate::look::paint::{self, BOLD, Face, PLAIN, Rect, SMALL};
use crate::look::{Palette, sizes};

/// Width of the page at most.
const WIDTH: i32 = 440;

/// Pixels that one turn of the wheel scrolls.
const WHEEL: i32 = 60;

/// Devices in the list. Nodes never report more.
const DEVICES_MAX: usize = wire::limits::DEVICES_PER_USER_MAX;

/// Heights in a section: its name with an explanation, a field, the text below that, and the space to the next section.
const SECTION_HEAD: i32 = 52;
const FIELD: i32 = sizes::FIELD;
const UNDER: i32 = 24;
const SPACE: i32 = 20;

pub(super) struct Settings {
    pub(super) group: Group,
    back: Button,
    head: Widget,
    scroll: Scroll,
    page: Widget,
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
    revoke: Vec<Button>,
    blocked: Button,
    notifications: Button,
    themes: [(Theme, Button); 4],
    log_out: Button,
    stay: Button,
    delete_password: Field,
    delete: Button,
}

/// Tops of the sections and some of their parts, from the top of the page.
#[derive(Default)]
struct Tops {
    nickname: i32,
    nickname_field: i32,
    profile: i32,
    limit: i32,
    password: i32,
    reset: i32,
    devices: i32,
    blocked: i32,
    notifications: i32,
    theme: i32,
    log_out: i32,
    log_out_button: i32,
    account: i32,
    delete_password: i32,
    delete: i32,
    end: i32,
}

impl Tops {
    /// Computes the tops for a page of this width. Texts that may change take as many lines as they need.
    fn of(app: &App, width: i32) -> Self {
        let lines = |text: &str| paint::height_of_lines(text, width, SMALL);
        let under = |setting| app.settings.under(setting).map_or(0, |(_, text)| lines(text) + 4).max(UNDER);
        let mut top = Self { nickname: 24, ..Self::default() };
        top.nickname_field = top.nickname + SECTION_HEAD - sizes::LINE + lines(&strings::known_as(&app.model));
        top.profile = top.nickname_field + FIELD + under(Setting::Nickname);
        top.notifications = top.profile + FIELD + SPACE + 8;
        top.theme = top.notifications + SECTION_HEAD + FIELD + SPACE + 8;
        top.limit = top.theme + 32 + FIELD + SPACE + 8;
        top.password = top.limit + SECTION_HEAD + FIELD + under(Setting::ViewLimit) + SPACE;
        top.reset = top.password + SECTION_HEAD + 4 * (FIELD + 8) + under(Setting::Password) + SPACE;
        top.devices = top.reset + SECTION_HEAD + FIELD + SPACE + 8;
        top.blocked = top.devices + SECTION_HEAD + 48 * app.settings.devices.len().clamp(1, DEVICES_MAX) as i32 + SPACE;
        top.log_out = top.blocked + SECTION_HEAD + FIELD + SPACE + 8;
        top.log_out_button = top.log_out + SECTION_HEAD - sizes::LINE + lines(&leaving(app));
        top.account = top.log_out_button + FIELD + SPACE;
        top.delete_password =
            top.account + SECTION_HEAD + lines(&strings::account_loss(&app.model, app.settings.loss.as_ref()));
        top.delete = top.delete_password + FIELD + under(Setting::Account);
        top.end = top.delete + FIELD + 46;
        top
    }
}

impl Settings {
    pub(super) fn new(ui: &Ui) -> Self {
        let group = super::begin_group(FrameType::FlatBox);
        let head = canvas(ui, draw_head);
        let back = Button::new(ui, Style::Link, "‹ Back", || Msg::Back);
        let mut scroll = Scroll::new(0, 0, 0, 0, None);
        scroll.set_type(ScrollType::Vertical);
        scroll.set_frame(FrameType::FlatBox);
        scroll.set_scrollbar_size(10);
        scroll.scrollbar().set_linesize(WHEEL);
        let page = canvas(ui, draw);
        AccessibleText::add(ui, &page, Role::Heading, false, |app| {
            Some(format!("Settings. {}", strings::known_as(&app.model)))
        });
        AccessibleText::add(ui, &page, Role::Status, true, |app| {
            app.settings.result.as_ref().map(|(.., result)| result.clone())
        });
        let mut nickname = Field::new(ui, FieldKind::Line, "").named("Display name");
        let save_nickname = nickname.with_button(ui, Style::Plain, "Save", Msg::Nickname);
        let profile =
            Button::new(ui, Style::Plain, strings::PICTURE_AND_STATUS, || Msg::Panel(Input::Show(Screen::Profile)));
        let notifications = || Msg::Panel(Input::Show(Screen::NotificationSettings));
        let notifications = Button::new(ui, Style::Plain, strings::NOTIFICATIONS_ITEM, notifications);
        let theme = |theme, label| (theme, Button::new(ui, Style::Choice, label, move || Msg::Theme(theme)));
        let themes = [
            theme(Theme::System, "System"),
            theme(Theme::Dark, "Dark"),
            theme(Theme::Light, "Light"),
            theme(Theme::Contrast, "Contrast"),
        ];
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
        let open_link = Button::new(ui, Style::Plain, "Open a link…", || Msg::ChangeServer);
        let revoke = |at: usize| {
            let pressed =
                move |app: &App| app.settings.devices.get(at).map_or(Msg::Tick, |one| Msg::Revoke(one.device));
            Button::with_state(ui, Style::Link, "Log out", pressed)
        };
        let revoke = (0..DEVICES_MAX).map(revoke).collect();
        let blocked = || Msg::Panel(Input::Show(AdminScreen::Blocked.into()));
        let blocked = Button::new(ui, Style::Plain, "Blocked people", blocked);
        let log_out = Button::with_state(ui, Style::Plain, "Log out", |app| match app.prompt {
            Some(Confirmation::LogOut { .. }) => Msg::Confirm,
            _ => Msg::LogOut,
        });
        let stay = Button::new(ui, Style::Link, "Cancel", || Msg::Back);
        let mut delete_password = Field::new(ui, FieldKind::Secret, "Your password");
        let deleted = |password| Msg::DeleteAccount { password };
        let delete = delete_password.with_button(ui, Style::Danger, "Delete account…", deleted);
        scroll.end();
        super::end_group(&group);
        Self {
            group,
            back,
            head,
            scroll,
            page,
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
            revoke,
            blocked,
            notifications,
            themes,
            log_out,
            stay,
            delete_password,
            delete,
        }
    }

    pub(super) fn place(&mut self, x: i32, y: i32, w: i32, h: i32, is_narrow: bool) {
        self.group.widget_resize(x, y, w, h);
        self.head.resize(x, y, w, sizes::HEADER);
        self.back.resize(x + 8, y + 12, 64, 36);
        show(&mut *self.back, is_narrow);
    }

    pub(super) fn sync(&mut self, ui: &Ui) {
        let app = ui.app();
        let palette = ui.palette();
        self.group.set_color(palette.surface.into());
        self.scroll.set_color(palette.surface.into());
        let mut bar = self.scroll.scrollbar();
        bar.set_frame(FrameType::FlatBox);
        bar.set_color(palette.surface.into());
        bar.set_slider_frame(FrameType::RFlatBox);
        bar.set_selection_color(palette.line.into());
        self.arrange(&app);
        let wrong = |setting| app.settings.under(setting).is_some_and(|(done, _)| !done);
        self.nickname.sync(ui, wrong(Setting::Nickname));
        self.limit.sync(ui, wrong(Setting::ViewLimit));
        for field in [&mut self.old, &mut self.new, &mut self.again] {
            field.sync(ui, wrong(Setting::Password));
        }
        self.delete_password.sync(ui, wrong(Setting::Account));
        for (at, button) in self.revoke.iter_mut().enumerate() {
            let shown = app.settings.devices.get(at).is_some_and(|device| !device.own);
            show(&mut **button, shown);
        }
        for (theme, button) in &mut self.themes {
            button.set_chosen(app.settings.theme == *theme);
        }
        let is_leaving = matches!(app.prompt, Some(Confirmation::LogOut { .. }));
        self.log_out.set_text(if is_leaving { "Yes, log out" } else { "Log out" });
        show(&mut *self.stay, is_leaving);
        self.delete.set_text(if app.settings.loss.is_some() { "Delete forever" } else { "Delete account…" });
        self.delete.enable(app.settings.waiting != Some(Setting::Account));
        self.save_nickname.enable(app.settings.waiting != Some(Setting::Nickname));
        self.save_limit.enable(app.settings.waiting != Some(Setting::ViewLimit));
        self.save_password.enable(app.settings.waiting != Some(Setting::Password));
        self.page.redraw();
        self.head.redraw();
    }

    fn arrange(&mut self, app: &App) {
        let Rect { x, y, w, h } = Rect::of(&self.group);
        let top = y + sizes::HEADER;
        if Rect::of(&self.scroll) != Rect::new(x, top, w, h - sizes::HEADER) {
            self.scroll.widget_resize(x, top, w, h - sizes::HEADER);
        }
        let origin = top - self.scroll.yposition();
        let width = WIDTH.min(w - 40);
        let tops = Tops::of(app, width);
        let left = x + 20;
        self.page.resize(x, origin, w - 12, tops.end);
        let field = |top: i32| origin + top + SECTION_HEAD;
        // In a very narrow window, the button takes half of the width.
        let half = (width - 10) / 2;
        let button = 90.min(half);
        let short = width - button - 10;
        let log_out = 150.min(width - 80);
        self.nickname.place(left, origin + tops.nickname_field, short, FIELD);
        self.save_nickname.resize(left + short + 10, origin + tops.nickname_field, button, FIELD);
        self.limit.place(left, field(tops.limit), short, FIELD);
        self.save_limit.resize(left + short + 10, field(tops.limit), button, FIELD);
        for (at, one) in [&mut self.old, &mut self.new, &mut self.again].into_iter().enumerate() {
            one.place(left, field(tops.password) + at as i32 * (FIELD + 8), width, FIELD);
        }
        self.save_password.resize(left, field(tops.password) + 3 * (FIELD + 8), 170.min(width), FIELD);
        self.open_link.resize(left, field(tops.reset), 170.min(width), FIELD);
        for (at, one) in self.revoke.iter_mut().enumerate() {
            one.resize(left + width - 80, field(tops.devices) + 48 * at as i32 + 4, 80, 32);
        }
        self.blocked.resize(left, field(tops.blocked), 170.min(width), FIELD);
        self.notifications.resize(left, field(tops.notifications), 170.min(width), FIELD);
        self.profile.resize(left, origin + tops.profile, 170.min(width), FIELD);
        let quarter = 90.min((width - 30) / 4);
        for (at, (_, theme)) in self.themes.iter_mut().enumerate() {
            theme.resize(left + at as i32 * (quarter + 10), origin + tops.theme + 32, quarter, FIELD);
        }
        self.log_out.resize(left, origin + tops.log_out_button, log_out, FIELD);
        self.stay.resize(left + log_out + 10, origin + tops.log_out_button, 70, FIELD);
        self.delete_password.place(left, origin + tops.delete_password, width, FIELD);
        self.delete.resize(left, origin + tops.delete, 170.min(width), FIELD);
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
    let title = Face { bold: true, size: 18 };
    paint::line("Settings", Rect::new(left, rect.y, rect.x + rect.w - left, rect.h), title, palette.text);
}

fn draw(page: &Widget, ui: &Ui) {
    let (app, palette) = (ui.app(), ui.palette());
    let rect = Rect::of(page);
    paint::fill(rect, palette.surface);
    let (left, width) = (rect.x + 20, WIDTH.min(rect.w - 28));
    let tops = Tops::of(&app, width);
    let section = |top: i32, name: &str, about: &str| {
        paint::line(name, Rect::new(left, rect.y + top, width, 22), BOLD, palette.text);
        paint::lines(about, (left, rect.y + top + 22), width, SMALL, palette.text_dim);
    };
    let under = |top: i32, setting: Setting| {
        if let Some((done, text)) = app.settings.under(setting) {
            let rgb = if done { palette.good_text } else { palette.danger_text };
            paint::lines(text, (left, rect.y + top + 2), width, SMALL, rgb);
        }
    };
    section(tops.nickname, "Display name", &strings::known_as(&app.model));
    under(tops.nickname_field + FIELD, Setting::Nickname);
    section(tops.limit, "Unread messages at a time", "How many to load at once when you return.");
    under(tops.limit + SECTION_HEAD + FIELD, Setting::ViewLimit);
    section(tops.password, "Password", "Other devices have to log in again.");
    under(tops.password + SECTION_HEAD + 4 * (FIELD + 8) - 2, Setting::Password);
    section(tops.reset, "Forgotten password", "Ask an administrator for a reset link.");
    section(tops.devices, "Devices", "Where this account is logged in.");
    devices(&app, Rect::new(left, rect.y + tops.devices + SECTION_HEAD, width, 0), palette);
    section(tops.blocked, "Blocking", &strings::blocked(&app.model));
    let state = if app.settings.notifications.do_not_disturb {
        "Do not disturb is on."
    } else {
        "Sound, text and do not disturb."
    };
    section(tops.notifications, strings::NOTIFICATIONS, state);
    paint::line("Appearance", Rect::new(left, rect.y + tops.theme, width, 22), BOLD, palette.text);
    section(tops.log_out, "Log out", &leaving(&app));
    section(tops.account, "Delete account", "Enter your password to confirm.");
    let rgb = if app.settings.loss.is_some() { palette.danger_text } else { palette.text_dim };
    paint::lines(
        &strings::account_loss(&app.model, app.settings.loss.as_ref()),
        (left, rect.y + tops.account + 44),
        width,
        SMALL,
        rgb,
    );
    under(tops.delete_password + FIELD, Setting::Account);
}

/// Explanation of a logout, or the prompt that confirms it.
fn leaving(app: &App) -> String {
    match &app.prompt {
        Some(prompt @ Confirmation::LogOut { .. }) => prompt.texts().0,
        _ => "Your messages stay on the servers.".to_owned(),
    }
}

fn devices(app: &App, at: Rect, palette: &Palette) {
    if app.settings.devices.is_empty() {
        paint::line("Not available offline.", Rect { h: 40, ..at }, PLAIN, palette.text_dim);
    }
    for (row, device) in app.settings.devices.iter().take(DEVICES_MAX).enumerate() {
        let y = at.y + 48 * row as i32;
        let (name, seen) = strings::device(device, app.now_ms);
        paint::line(&name, Rect::new(at.x, y, at.w - 90, 20), PLAIN, palette.text);
        paint::line(&seen, Rect::new(at.x, y + 20, at.w - 90, 18), SMALL, palette.text_dim);
    }
}
