//! Page for logging in and signing up.

use std::cell::Cell;
use std::rc::Rc;

use accesskit::Role;
use client_core::app::login::{Input, LoginField};
use client_core::app::{App, Msg};
use fltk::enums::{Event, FrameType};
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;
use wire::v2::request::Method;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::field::{Field, FieldKind};
use super::{Ui, canvas, language, shared_widths, show, wheel};
use crate::look::paint::{self, BOLD, Face, PLAIN, Rect, SMALL};
use crate::look::sizes;
use crate::strings;

/// Distance from the top of the form to the text under its title.
const HEAD: i32 = 36;
/// Distance from that text to the first field.
const UNDER_HEAD: i32 = 24;
/// The same distance in a low window.
const UNDER_HEAD_MIN: i32 = 4;
/// Height below which a window is low.
const LOW: i32 = 480;
const LABEL: i32 = 18;
const FIELD: i32 = sizes::FIELD + 2;
/// Space below a field, which is enough for one line with its error.
const UNDER: i32 = 26;
/// Space below a field without an error, in a low window.
const UNDER_MIN: i32 = 0;
/// Height of the button and everything below it.
const FOOT: i32 = 144;
/// Height for the button of another method.
const METHOD: i32 = FIELD + 8;
/// Pixels that one turn of the wheel scrolls.
const WHEEL: i32 = 52;
/// Pixels of one module of a QR code.
const QR_SCALE: i32 = 4;

pub(super) struct LoginPage {
    pub(super) group: Group,
    page: Widget,
    username: Field,
    nickname: Field,
    password: Field,
    send: Button,
    switch: Button,
    read: Button,
    forget: Button,
    server: Button,
    reveal: Button,
    help: Button,
    language: Button,
    methods: [Button; 2],
    /// What the last field was for at the last sync.
    mode: (bool, &'static str, Method),
    /// True if the form got focus before the server had said which form it is.
    is_focused_early: bool,
    /// Pixels by which the form is scrolled up, in a window that is too low for it.
    offset: Rc<Cell<i32>>,
    /// The widget that was last scrolled into view because it has the focus.
    revealed: Option<Widget>,
}

/// Positions of the form's parts, which depend on how many lines an error takes.
struct Form {
    x: i32,
    w: i32,
    /// Top of the title. The fields after it are tops too, from top to bottom.
    title: i32,
    username: i32,
    nickname: i32,
    password: i32,
    send: i32,
    /// Top of the last wide button.
    last: i32,
}

impl Form {
    /// Pixels of the form that are below the page unless it is scrolled.
    fn overflow(app: &App, page: Rect) -> i32 {
        (Self::of(app, page).last + FOOT + sizes::GAP - (page.y + page.h)).max(0)
    }

    fn of(app: &App, page: Rect) -> Self {
        let view = app.login_view();
        let w = sizes::FORM.min(page.w - 2 * sizes::PAD);
        let error = |at: LoginField| {
            let error = app.login().error.as_ref().filter(|error| under(error.field) == at);
            error.map_or(0, |error| paint::height_of_lines(&error.text, w, SMALL) + 10)
        };
        let wrong_name = error(LoginField::Username);
        let wrong_password = error(LoginField::Password);
        let username = HEAD + paint::height_of_lines(&view.head, w, PLAIN);
        let username = username + if page.h < LOW { UNDER_HEAD_MIN } else { UNDER_HEAD };
        let username = username + view.qr.as_ref().map_or(0, |code| code.0.len() as i32 * QR_SCALE);
        let methods = view.methods.len() as i32 * METHOD;
        let tops = |under: i32| {
            let nickname = username + if view.has_username { LABEL + FIELD + wrong_name.max(under) } else { 0 };
            let password = if view.has_nickname { nickname + LABEL + FIELD + under } else { nickname };
            (
                nickname,
                password,
                password + if view.has_password { LABEL + FIELD + wrong_password.max(under) } else { wrong_password },
            )
        };
        let available = page.h - 2 * sizes::PAD - FOOT - methods;
        let under = (UNDER_MIN..=UNDER).rev().find(|&under| tops(under).2 <= available).unwrap_or(UNDER_MIN);
        let (nickname, password, send) = tops(under);
        // The form looks centred if it is half a line above the middle.
        let title = page.y + ((page.h - send - FOOT - methods) / 2 - UNDER / 2).max(sizes::PAD);
        let [username, nickname, password, send] = [username, nickname, password, send].map(|top| title + top);
        Self { x: page.x + (page.w - w) / 2, w, title, username, nickname, password, send, last: send + methods }
    }
}

/// Field below which an error is shown. An error of the whole form is shown above its button.
fn under(field: LoginField) -> LoginField {
    match field {
        LoginField::Username => LoginField::Username,
        LoginField::Password | LoginField::Form => LoginField::Password,
    }
}

/// Whether the messages of a user are held here. Nobody can sign up then, so other buttons take that place.
fn is_held(app: &App) -> bool {
    app.model.account.is_some()
}

fn reveal_label(app: &App) -> &'static str {
    if app.login().shows_password { strings::HIDE_PASSWORD.tr() } else { strings::SHOW_PASSWORD.tr() }
}

/// Width of a link with this label, which is bold under the mouse.
fn link_width(label: &str) -> i32 {
    BOLD.width(label).ceil() as i32 + 12
}

/// Width of the link that shows the password, in a form of width `w`.
fn reveal_width(app: &App, w: i32) -> i32 {
    link_width(reveal_label(app)).min(w / 2)
}

/// Width of the link to another server, in a form of width `w`.
fn server_link_width(w: i32) -> i32 {
    link_width(strings::OPEN_A_LINK_ITEM.tr()).min(w / 2)
}

/// The places of the question that leads to the other form, and of the link after it, in the middle of `line`.
fn switch_places(app: &App, line: Rect) -> (Rect, Rect) {
    let (question, link) = app.login_view().switch;
    let mut widths = vec![PLAIN.width(question).ceil() as i32, link.map_or(0, link_width)];
    if widths[0] + widths[1] > line.w {
        widths = shared_widths(&widths, line.w);
    }
    let x = line.x + (line.w - widths[0] - widths[1]) / 2;
    (Rect { x, w: widths[0], ..line }, Rect { x: x + widths[0], w: widths[1], ..line })
}

impl LoginPage {
    pub(super) fn new(ui: &Ui) -> Self {
        let mut group = super::begin_group(FrameType::NoBox);
        group.set_clip_children(true);
        let offset = Rc::new(Cell::new(0));
        let drawn = Rc::clone(&offset);
        let page = canvas(ui, move |page, ui| draw(page, drawn.get(), ui));
        let scrolled = Rc::clone(&offset);
        let posted = ui.clone();
        group.handle(move |_, event| {
            let Some(turns) = wheel().filter(|_| event == Event::MouseWheel) else { return false };
            scrolled.update(|offset| offset + turns * WHEEL);
            posted.post(Msg::Tick);
            true
        });
        AccessibleText::add(ui, &page, Role::Heading, false, |app| {
            Some(format!("{}. {}", app.cx().organisation(), app.login_view().head))
        });
        AccessibleText::add(ui, &page, Role::Status, true, |app| {
            app.login().error.as_ref().map(|error| error.text.clone())
        });
        let mut username = Field::new(ui, FieldKind::Line, "").named(strings::USERNAME.tr());
        let mut nickname = Field::new(ui, FieldKind::Line, strings::OPTIONAL.tr()).named(strings::DISPLAY_NAME.tr());
        let mut password = Field::new(ui, FieldKind::Secret, "").named(strings::PASSWORD.tr());
        let form = {
            let username = username.clone();
            let nickname = nickname.clone();
            let password = password.clone();
            move || Input::Submit {
                username: username.value(),
                nickname: nickname.value(),
                password: password.value().into(),
            }
        };
        for field in [&mut username, &mut nickname, &mut password] {
            field.on_enter(ui, form.clone());
        }
        let send = Button::new(ui, Style::Primary, strings::LOG_IN.tr(), form);
        let methods = [0, 1].map(|at| {
            Button::with_state(ui, Style::Plain, "", move |app: &App| {
                app.login_view().methods.get(at).map(|&(method, _)| Input::Choose(method))
            })
        });
        let switch = Button::new(ui, Style::Link, strings::SIGN_UP.tr(), || Input::SwitchForm);
        let read = Button::new(ui, Style::Link, strings::READ_OFFLINE.tr(), || Input::Close);
        let forget = Button::new(ui, Style::Link, strings::DELETE_DATA_ITEM.tr(), || Msg::LogOut);
        let server = Button::new(ui, Style::Link, strings::OPEN_A_LINK_ITEM.tr(), || Msg::ChangeServer);
        let reveal = Button::new(ui, Style::Link, strings::SHOW_PASSWORD.tr(), || Input::TogglePassword);
        let help = Button::with_state(ui, Style::Link, "", |app: &App| app.login_view().help.map(|link| link.input));
        let language = language::menu_button(ui);
        super::end_group(&group);
        Self {
            group,
            page,
            username,
            nickname,
            password,
            send,
            switch,
            read,
            forget,
            server,
            reveal,
            help,
            language,
            methods,
            mode: Default::default(),
            is_focused_early: false,
            offset,
            revealed: None,
        }
    }

    /// Scrolls to a widget that has just got the focus, and keeps the offset within the form.
    fn scroll(&mut self, app: &App, page: Rect) {
        let focused = fltk::app::focus().filter(|it| it.inside(&self.group)).map(|it| it.as_base_widget());
        let mut offset = self.offset.get();
        if let Some(rect) = focused.as_ref().filter(|_| focused != self.revealed).map(Rect::of) {
            offset += (rect.y + rect.h + sizes::GAP - page.y - page.h).max(0) + (rect.y - LABEL - page.y).min(0);
        }
        self.revealed = focused;
        self.offset.set(offset.clamp(0, Form::overflow(app, page)));
    }

    pub(super) fn place(&mut self, ui: &Ui, page: Rect) {
        self.scroll(&ui.app(), page);
        self.group.widget_resize(page.x, page.y, page.w, page.h);
        self.page.resize(page.x, page.y, page.w, page.h);
        let Form { x, w, title, username, nickname, password, send, last, .. } =
            Form::of(&ui.app(), page.moved(0, -self.offset.get()));
        self.username.place(x, username + LABEL, w, FIELD);
        self.nickname.place(x, nickname + LABEL, w, FIELD);
        self.password.place(x, password + LABEL, w, FIELD);
        self.language.resize(x + w - sizes::ICON_BUTTON, title - 2, sizes::ICON_BUTTON, sizes::ICON_BUTTON);
        let reveal = reveal_width(&ui.app(), w);
        self.reveal.resize(x + w - reveal, password - 1, reveal, LABEL);
        self.send.resize(x, send + 4, w, FIELD);
        for (button, at) in self.methods.iter_mut().zip(1..) {
            button.resize(x, send + 4 + at * METHOD, w, FIELD);
        }
        let (_, switch) = switch_places(&ui.app(), Rect::new(x, last + 48, w, 30));
        self.switch.resize(switch.x, switch.y, switch.w, switch.h);
        let may_delete = ui.app().login_view().may_delete();
        let mut read = self.read.text_width().min(w);
        let mut forget = self.forget.text_width();
        if may_delete && read + forget > w {
            read = shared_widths(&[read, forget], w)[0];
            forget = w - read;
        }
        self.read.resize(if may_delete { x } else { x + (w - read) / 2 }, last + 48, read, 30);
        self.forget.resize(x + w - forget, last + 48, forget, 30);
        let help = self.help.text_width().min(w);
        self.help.resize(x + (w - help) / 2, last + 76, help, 26);
        let server = server_link_width(w);
        self.server.resize(x + w - server, last + 116, server, 28);
    }

    pub(super) fn sync(&mut self, ui: &Ui) {
        let app = ui.app();
        let login = app.login();
        let wrong = |field| login.error.as_ref().is_some_and(|error| error.field == field);
        self.username.set_wrong(wrong(LoginField::Username));
        self.nickname.set_wrong(false);
        self.password.set_wrong(wrong(LoginField::Password));
        let view = app.login_view();
        // What was typed for another purpose would become the unseen beginning of a new password.
        let mode = (view.is_new_password, view.password, view.method);
        if std::mem::replace(&mut self.mode, mode) != mode {
            self.forget();
        }
        self.password.conceal(view.is_concealed && !login.shows_password);
        self.password.shown(view.has_password);
        show(&mut *self.reveal, view.has_password && view.is_concealed);
        for (at, button) in self.methods.iter_mut().enumerate() {
            button.set_text(view.methods.get(at).map_or("", |it| &it.1));
            show(&mut **button, at < view.methods.len());
        }
        self.reveal.set_text(reveal_label(&app));
        self.username.shown(view.has_username);
        self.nickname.shown(view.has_nickname);
        self.password.set_name(view.password);
        self.send.set_text(view.submit);
        self.send.enable(view.can_submit);
        self.switch.set_text(view.switch.1.unwrap_or_default());
        self.read.set_text(view.leave.unwrap_or_default());
        let is_held = is_held(&app);
        show(&mut *self.switch, !is_held && view.switch.1.is_some());
        self.help.set_text(view.help.as_ref().map_or("", |link| link.label));
        show(&mut *self.help, view.help.is_some());
        show(&mut *self.read, is_held && view.leave.is_some());
        show(&mut *self.forget, is_held && view.may_delete());

        self.page.redraw();
    }

    /// Focuses the first empty field.
    pub(super) fn focus(&mut self, ui: &Ui) {
        // The user may be in the middle of a name when the server answers.
        let was_focused_early = std::mem::replace(&mut self.is_focused_early, ui.app().is_login_loading());
        if was_focused_early && [&self.username, &self.nickname, &self.password].into_iter().any(Field::has_focus) {
            return;
        }
        let known = ui.app().model.account.as_ref().map(|account| account.username.clone());
        if self.username.value().is_empty()
            && let Some(known) = known
        {
            self.username.set_value(&known);
        }
        if !ui.app().login_view().has_password {
            return drop(self.send.take_focus());
        }
        let needs_name = self.username.value().is_empty() && ui.app().login_view().has_username;
        if needs_name { self.username.focus() } else { self.password.focus() }
    }

    /// Empties the password field, so that nobody finds a password there later.
    pub(super) fn forget(&mut self) {
        self.password.set_value("");
    }
}

fn draw(page: &Widget, offset: i32, ui: &Ui) {
    let app = ui.app();
    let palette = ui.palette();
    let rect = Rect::of(page);
    paint::fill(rect, palette.surface);
    let login = app.login();
    let Form { x, w, title, username, nickname, password, last, .. } = Form::of(&app, rect.moved(0, -offset));
    let overflow = Form::overflow(&app, rect);
    if overflow > 0 {
        let thumb = rect.h * rect.h / (rect.h + overflow);
        let top = rect.y + (rect.h - thumb) * offset / overflow;
        paint::rounded(Rect::new(rect.x + rect.w - 7, top + 2, 5, thumb - 4), 2, palette.line);
    }
    let bold = Face { bold: true, size: sizes::TITLE };
    paint::line(app.cx().organisation(), Rect::new(x, title, w - sizes::ICON_BUTTON, 32), bold, palette.text);
    let view = app.login_view();
    paint::lines(
        &view.head,
        (x, title + HEAD),
        w,
        PLAIN,
        if view.is_error { palette.danger_text } else { palette.text_dim },
    );
    let label = |top: i32, w: i32, text: &str| {
        paint::label(text, Rect::new(x, top, w, LABEL - 2), SMALL, palette.text_dim);
    };
    if view.has_username {
        label(username, w, strings::USERNAME.tr());
    }
    if view.has_nickname {
        label(nickname, w, strings::DISPLAY_NAME.tr());
    }
    if view.has_password {
        label(password, if view.is_concealed { w - reveal_width(&app, w) } else { w }, view.password);
    }
    if let Some(code) = &view.qr {
        let side = code.0.len() as i32 * QR_SCALE;
        paint::qr_code(&code.0, (x + (w - side) / 2, username - side - UNDER_HEAD_MIN), QR_SCALE);
    }
    if let Some(error) = &login.error {
        let top = if under(error.field) == LoginField::Username { username } else { password };
        let colour = if error.is_advice { palette.text } else { palette.danger_text };
        paint::lines(&error.text, (x, top + if view.has_password { LABEL + FIELD + 2 } else { 0 }), w, SMALL, colour);
    }
    if !is_held(&app) {
        let (question, _) = switch_places(&app, Rect::new(x, last + 48, w, 30));
        paint::label(view.switch.0, question, PLAIN, palette.text_dim);
    }
    paint::horizontal(x, last + 104, w, palette.line);
    let server = Rect::new(x, last + 116, w - server_link_width(w) - 8, 28);
    paint::label(&strings::server(&app.model.link, &app.server), server, SMALL, palette.text_dim);
}
