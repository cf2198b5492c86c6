//! Page for the settings.

mod column;

use std::cell::RefCell;
use std::rc::Rc;

use accesskit::Role;
use client_core::app::describe::Avatar;
use client_core::app::settings::{self, Input, PasswordForm, Setting};
use client_core::app::{Action, App, Msg, Screen, Theme};
use client_core::icon::Icon;
use client_core::layout::fitted;
use fltk::enums::{Event, FrameType};
use fltk::group::{Group, Scroll, ScrollType};
use fltk::prelude::*;
use fltk::widget::Widget;

use self::column::Column;
use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::field::{Field, FieldKind};
use super::{Ui, canvas, head_left, keys, show};
use crate::look::paint::{self, Face, PLAIN, Rect, SMALL};
use crate::look::{Palette, sizes};
use crate::strings;

/// Maximum width of the page's content, in pixels.
const WIDTH: i32 = 620;

/// Pixels that one turn of the wheel scrolls.
const WHEEL: i32 = 60;

/// Maximum number of devices in the list. Nodes never report more.
const DEVICES_MAX: usize = wire::limits::DEVICES_PER_USER_MAX;

pub(super) struct Settings {
    pub(super) group: Group,
    back: Button,
    head: Widget,
    scroll: Scroll,
    page: Widget,
    column: Rc<RefCell<Column>>,
    /// The top edge of the widget that was last scrolled into view, relative to `page`.
    revealed: Option<i32>,
    nickname: Field,
    save_nickname: Button,
    profile: Button,
    limit: Field,
    save_limit: Button,
    change_password: Button,
    old: Field,
    new: Field,
    again: Field,
    save_password: Button,
    cancel_password: Button,
    open_link: Button,
    two_factor: Button,
    link_device: Button,
    revoke: Vec<Button>,
    blocked: Button,
    notifications: Button,
    themes: [(Theme, Button); 4],
    zoom: [Button; 2],
    language: Button,
    keep_running: Button,
    start_at_login: Button,
    log_out: Button,
    delete_account: Button,
    delete_password: Field,
    delete: Button,
    cancel_deletion: Button,
}

impl Settings {
    pub(super) fn new(ui: &Ui) -> Self {
        let group = super::begin_group(FrameType::FlatBox);
        let head = canvas(ui, draw_head);
        let back = Button::new(ui, Style::Icon(Icon::Back), strings::BACK.tr(), || Msg::Back);
        let mut scroll = Scroll::new(0, 0, 0, 0, None);
        scroll.set_type(ScrollType::Vertical);
        scroll.set_frame(FrameType::FlatBox);
        scroll.set_scrollbar_size(6);
        scroll.scrollbar().set_linesize(WHEEL);
        let column = Rc::new(RefCell::new(Column::new(Rect::default(), ui.palette())));
        let drawn = Rc::clone(&column);
        let page = canvas(ui, move |page, _| drawn.borrow().draw(Rect::of(page)));
        AccessibleText::add(ui, &page, Role::Heading, false, |app| {
            Some(format!("{}. {}", strings::SETTINGS.tr(), strings::known_as(&app.model)))
        });
        AccessibleText::add(ui, &page, Role::Status, true, |app| Some(app.settings()?.feedback()?.text.clone()));
        let profile = row(ui, Icon::Image, strings::PICTURE_AND_STATUS.tr(), || Screen::Profile);
        let mut nickname = Field::new(ui, FieldKind::Line, "").named(strings::DISPLAY_NAME.tr());
        let save_nickname = nickname.with_button(ui, Style::Plain, strings::SAVE.tr(), |_| Input::SaveNickname);
        let posted = ui.clone();
        nickname.on_change(move |text, _| posted.post(Input::TypeNickname(text)));
        let theme = |theme, label| (theme, Button::new(ui, Style::Choice, label, move || Msg::Theme(theme)));
        let themes = [
            theme(Theme::System, strings::SYSTEM_THEME.tr()),
            theme(Theme::Dark, strings::DARK.tr()),
            theme(Theme::Light, strings::LIGHT.tr()),
            theme(Theme::Contrast, strings::HIGH_CONTRAST_SHORT.tr()),
        ];
        let zoom = [(strings::SMALLER_TEXT.tr(), -1), (strings::LARGER_TEXT.tr(), 1)].map(|(label, by)| {
            Button::with_action(ui, Style::Plain, label, move |_, ui| ui.preferences.borrow_mut().step_zoom(by))
        });
        let language = row(ui, Icon::Globe, strings::LANGUAGE.tr(), || Screen::Language);
        let notifications = row(ui, Icon::Bell, strings::NOTIFICATIONS.tr(), || Screen::NotificationSettings);
        let keep_running = Button::with_action(ui, Style::Switch, strings::KEEP_RUNNING.tr(), |_, ui| {
            ui.preferences.borrow_mut().keeps_running ^= true
        });
        let start_at_login = Button::with_action(ui, Style::Switch, strings::START_AT_LOGIN.tr(), |_, ui| {
            if let Err(error) = ui.preferences.borrow_mut().toggle_start_at_login() {
                ui.post(Action::Notice(strings::setting_not_changed(&error)));
            }
        });
        keep_running.set_icon(Icon::Laptop);
        start_at_login.set_icon(Icon::Clock);
        let toggle_change = || Input::Toggle(PasswordForm::Change);
        let change_password = row(ui, Icon::Key, strings::CHANGE_PASSWORD_ITEM.tr(), toggle_change);
        let mut old = Field::new(ui, FieldKind::Secret, strings::CURRENT_PASSWORD.tr());
        let mut new = Field::new(ui, FieldKind::Secret, strings::NEW_PASSWORD.tr());
        let mut again = Field::new(ui, FieldKind::Secret, strings::REPEAT_PASSWORD.tr());
        let saved = {
            let old = old.clone();
            let new = new.clone();
            let again = again.clone();
            move || Input::ChangePassword {
                old: old.value().into(),
                new: new.value().into(),
                again: again.value().into(),
            }
        };
        for field in [&mut old, &mut new, &mut again] {
            field.on_enter(ui, saved.clone());
        }
        let save_password = Button::new(ui, Style::Primary, strings::CHANGE_PASSWORD.tr(), saved);
        let cancel_password = Button::new(ui, Style::Plain, strings::CANCEL.tr(), toggle_change);
        let two_factor = row(ui, Icon::Shield, strings::TWO_FACTOR.tr(), || Screen::TwoFactor);
        let blocked = row(ui, Icon::Block, strings::BLOCKED_PEOPLE.tr(), || Screen::Blocked);
        let revoke = |at: usize| {
            let pressed = move |app: &App| Some(Input::Revoke(app.settings()?.devices().ok()?.get(at)?.device));
            Button::with_state(ui, Style::Link, strings::LOG_OUT.tr(), pressed)
        };
        let revoke = (0..DEVICES_MAX).map(revoke).collect();
        let link_device = row(ui, Icon::Link, strings::LINK_A_DEVICE.tr(), || Screen::LinkDevice);
        let mut limit = Field::new(ui, FieldKind::Line, strings::NO_VIEW_LIMIT.tr()).named(strings::VIEW_LIMIT.tr());
        let save_limit = limit.with_button(ui, Style::Plain, strings::SAVE.tr(), |_| Input::SaveViewLimit);
        let posted = ui.clone();
        limit.on_change(move |text, _| posted.post(Input::TypeViewLimit(text)));
        let open_link = row(ui, Icon::Open, strings::OPEN_A_LINK_ITEM.tr(), || Msg::ChangeServer);
        let log_out = row(ui, Icon::Leave, strings::LOG_OUT.tr(), || Msg::LogOut);
        let toggle_deletion = || Input::Toggle(PasswordForm::DeleteAccount);
        let delete_account = row(ui, Icon::Trash, strings::DELETE_ACCOUNT_ITEM.tr(), toggle_deletion);
        let mut delete_password = Field::new(ui, FieldKind::Secret, strings::OWN_PASSWORD.tr());
        let deleted = |password: String| Input::DeleteAccount(password.into());
        let delete = delete_password.with_button(ui, Style::Danger, strings::CONTINUE.tr(), deleted);
        let cancel_deletion = Button::new(ui, Style::Plain, strings::CANCEL.tr(), toggle_deletion);
        scroll.end();
        let state = ui.clone();
        // Tab may have moved the focus to a widget that is out of view, so request an update, which scrolls to it.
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
            change_password,
            old,
            new,
            again,
            save_password,
            cancel_password,
            open_link,
            two_factor,
            link_device,
            revoke,
            blocked,
            notifications,
            themes,
            zoom,
            language,
            keep_running,
            start_at_login,
            log_out,
            delete_account,
            delete_password,
            delete,
            cancel_deletion,
        }
    }

    pub(super) fn place(&mut self, x: i32, y: i32, w: i32, h: i32, is_narrow: bool) {
        self.group.widget_resize(x, y, w, h);
        self.head.resize(x, y, w, sizes::HEADER);
        self.back.place_in_header(x + 10, y);
        show(&mut *self.back, is_narrow);
    }

    pub(super) fn sync(&mut self, ui: &Ui) {
        let app = ui.app();
        let Some(settings) = app.settings() else { return };
        let palette = ui.palette();
        let Rect { x, y, w, h } = Rect::of(&self.group);
        self.nickname.set_value(&settings.nickname(&app.model));
        self.limit.set_value(&settings.view_limit(&app.model));
        self.scroll.set_color(palette.surface.into());
        let mut bar = self.scroll.scrollbar();
        bar.set_frame(FrameType::FlatBox);
        bar.set_color(palette.surface.into());
        bar.set_slider_frame(FrameType::RFlatBox);
        bar.set_selection_color(palette.line.into());
        bar.set_label_color(palette.line.into());
        self.scroll.widget_resize(x, y + sizes::HEADER, w, h - sizes::HEADER);
        let top = y + sizes::HEADER - self.scroll.yposition();
        let width = WIDTH.min(w - 2 * sizes::PAD);
        let mut column = Column::new(Rect::new(x + (w - width) / 2, top, width, 0), palette);
        column.card(strings::PROFILE.tr(), |card| {
            let me = app.model.me();
            card.person(Avatar::of_user(&app.model, me), &app.model.name(me), &strings::known_as(&app.model));
            card.row(&mut self.profile);
            card.text(strings::DISPLAY_NAME.tr(), PLAIN, palette.text);
            card.field(&mut self.nickname, &mut [&mut self.save_nickname], settings.under(Setting::Nickname));
        });
        self.add_this_computer(&mut column, ui);
        self.show_password_form(settings.password_form().filter(|_| app.cx().has_local_account()));
        self.add_security(&mut column, &app, settings);
        self.add_devices(&mut column, &app, settings, palette);
        column.card(strings::MESSAGES.tr(), |card| {
            card.text(strings::VIEW_LIMIT.tr(), PLAIN, palette.text);
            card.field(&mut self.limit, &mut [&mut self.save_limit], settings.under(Setting::ViewLimit));
            card.note(strings::VIEW_LIMIT_ABOUT.tr());
        });
        self.add_account(&mut column, &app, settings);
        self.page.resize(x, top, w - 12, column.rest.y - top + 24);
        self.column.replace(column);
        for (button, setting) in [
            (&mut self.delete, Setting::Account),
            (&mut self.save_nickname, Setting::Nickname),
            (&mut self.save_limit, Setting::ViewLimit),
            (&mut self.save_password, Setting::Password),
        ] {
            button.enable(!settings.is_saving(setting));
        }
        self.reveal_focus();
    }

    /// Moves the focus into the page, unless it is already there.
    pub(super) fn focus(&mut self) {
        if fltk::app::focus().is_some_and(|focused| focused.inside(&self.group)) {
            return;
        }
        if keys::was_used_last() {
            _ = self.profile.take_focus();
        } else {
            // Focus the header. Focusing the first row would scroll the page away from where the user has clicked.
            fltk::app::set_focus(&self.head);
        }
    }

    /// Scrolls to the widget that has just got focus.
    fn reveal_focus(&mut self) {
        let Some(focused) = fltk::app::focus().filter(|it| it.inside(&self.scroll)) else { return };
        let top = focused.y() - self.page.y();
        // When the first field of a password form has focus, scroll the whole form into view.
        let bottom = if self.old.has_focus() {
            self.cancel_password.y() + self.cancel_password.h()
        } else if self.delete_password.has_focus() {
            self.cancel_deletion.y() + self.cancel_deletion.h()
        } else {
            focused.y() + focused.h()
        };
        if self.revealed.replace(top) != Some(top) {
            let least = bottom - self.page.y() + sizes::PAD - self.scroll.h();
            self.scroll.scroll_to(0, self.scroll.yposition().max(least).min(top - sizes::PAD));
        }
    }

    fn add_this_computer(&mut self, column: &mut Column, ui: &Ui) {
        let preferences = ui.preferences.borrow();
        column.card(strings::APPEARANCE.tr(), |card| {
            for (theme, button) in &mut self.themes {
                button.set_chosen(ui.app().device.theme == *theme);
            }
            card.choices(&mut self.themes.each_mut().map(|(_, button)| button));
            card.labelled_buttons(&strings::text_size(preferences.zoom()), &mut self.zoom.each_mut());
            card.row(&mut self.language);
        });
        self.keep_running.set_chosen(preferences.keeps_running);
        self.start_at_login.set_chosen(preferences.starts_at_login);
        column.card(strings::THIS_COMPUTER.tr(), |card| {
            [&mut self.notifications, &mut self.keep_running, &mut self.start_at_login]
                .into_iter()
                .for_each(|button| card.row(button));
        });
    }

    /// Shows the fields of the open form. The focus moves into a form that opens, and back to its row when it closes.
    fn show_password_form(&mut self, form: Option<PasswordForm>) {
        let is_changing = form == Some(PasswordForm::Change);
        let is_deleting = form == Some(PasswordForm::DeleteAccount);
        let was_changing = self.cancel_password.visible();
        let was_deleting = self.cancel_deletion.visible();
        let is_in_change = [&self.old, &self.new, &self.again].into_iter().any(Field::has_focus)
            || self.save_password.has_focus()
            || self.cancel_password.has_focus();
        let is_in_deletion =
            self.delete_password.has_focus() || self.delete.has_focus() || self.cancel_deletion.has_focus();
        if is_in_change && !is_changing {
            _ = self.change_password.take_focus();
        }
        if is_in_deletion && !is_deleting {
            _ = self.delete_account.take_focus();
        }

        for field in [&mut self.old, &mut self.new, &mut self.again] {
            field.shown(is_changing);
        }
        show(&mut *self.save_password, is_changing);
        show(&mut *self.cancel_password, is_changing);
        self.delete_password.shown(is_deleting);
        show(&mut *self.delete, is_deleting);
        show(&mut *self.cancel_deletion, is_deleting);

        if is_changing && !was_changing {
            self.old.focus();
        }
        if is_deleting && !was_deleting {
            self.delete_password.focus();
        }
    }

    fn add_security(&mut self, column: &mut Column, app: &App, settings: &settings::Settings) {
        let is_local = app.cx().has_local_account();
        show(&mut *self.change_password, is_local);
        column.card(strings::PRIVACY_AND_SECURITY.tr(), |card| {
            if is_local {
                card.row(&mut self.change_password);
            } else {
                card.note(strings::MANAGED_ACCOUNT.tr());
            }
            let is_open = self.cancel_password.visible();
            if is_open {
                card.field(&mut self.old, &mut [], None);
                card.field(&mut self.new, &mut [], None);
                card.field(&mut self.again, &mut [], None);
            }
            card.result(settings.under(Setting::Password));
            if is_open {
                card.note(strings::PASSWORD_ABOUT.tr());
                card.buttons(&mut [&mut self.save_password, &mut self.cancel_password]);
            }
            card.row(&mut self.two_factor);
            card.row(&mut self.blocked);
        });
    }

    fn add_devices(&mut self, column: &mut Column, app: &App, settings: &settings::Settings, palette: &Palette) {
        column.card(strings::DEVICES.tr(), |card| {
            let devices = settings.devices().unwrap_or_else(|placeholder| {
                card.note(placeholder);
                &[]
            });
            for (at, button) in self.revoke.iter_mut().enumerate() {
                show(&mut **button, devices.get(at).is_some_and(|device| !device.own));
                let Some(device) = devices.get(at) else { continue };
                button.set_text(if settings.is_revoking(device.device) {
                    strings::LOGGING_OUT.tr()
                } else {
                    strings::LOG_OUT.tr()
                });
                let (name, seen) = strings::device(device, app.now_ms);
                let line = if device.own { card.take(sizes::FIELD) } else { card.buttons(&mut [button]) };
                let rest = card.icon(Icon::Laptop, line);
                for (text, y, face, rgb) in
                    [(name, rest.y, PLAIN, palette.text), (seen, rest.y + sizes::LINE, SMALL, palette.text_dim)]
                {
                    card.put(&fitted(&text, rest.w.into(), |text| face.width(text)), Rect { y, ..rest }, face, rgb);
                }
            }
            card.row(&mut self.link_device);
        });
    }

    fn add_account(&mut self, column: &mut Column, app: &App, settings: &settings::Settings) {
        let is_local = app.cx().has_local_account();
        show(&mut *self.delete_account, is_local);
        column.card(strings::OWN_ACCOUNT.tr(), |card| {
            card.row(&mut self.open_link);
            card.row(&mut self.log_out);
            if is_local {
                card.row(&mut self.delete_account);
            }
            if self.cancel_deletion.visible() {
                card.note(strings::DELETE_ACCOUNT_ABOUT.tr());
                card.field(&mut self.delete_password, &mut [], settings.under(Setting::Account));
                card.buttons(&mut [&mut self.delete, &mut self.cancel_deletion]);
            }
        });
    }

    pub(super) fn clear_passwords(&mut self) {
        for field in [&mut self.old, &mut self.new, &mut self.again, &mut self.delete_password] {
            field.set_value("");
        }
    }
}

/// Creates a row of a card, with an icon before its label.
fn row<M: Into<Msg>>(ui: &Ui, icon: Icon, label: &str, pressed: impl Fn() -> M + 'static) -> Button {
    let button = Button::new(ui, Style::Row, label, pressed);
    button.set_icon(icon);
    button
}

fn draw_head(head: &Widget, ui: &Ui) {
    let palette = ui.palette();
    let rect = Rect::of(head);
    paint::fill(rect, palette.surface);
    paint::horizontal(rect.x, rect.y + rect.h - 1, rect.w, palette.line);
    let left = head_left(head);
    let title = Face { bold: true, size: 16 };
    paint::label(strings::SETTINGS.tr(), Rect::new(left, rect.y, rect.x + rect.w - left, rect.h), title, palette.text);
}
