//! Page for logging in and signing up, also with an invitation or a password reset link.

use client_core::app::login::{Input, LoginField};
use client_core::app::{Msg, Page};

use crate::browser::{asset_url, listen, preferences, session_storage};
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::media::is_touch;
use crate::session::Session;
use crate::ui::Ui;
use crate::widgets::field::{self, Caption, Feedback, Field, Kind};
use crate::widgets::{self, Style, block, button, show, text};
use crate::{language, strings};

const USERNAME: Field = Field::new("username", strings::USERNAME, Kind::Username);
const NICKNAME: Field = Field::new("nickname", strings::DISPLAY_NAME, Kind::Text).with_hint(strings::NICKNAME_HINT);
const PASSWORD: Field = Field::new("password", strings::PASSWORD, Kind::Password);

/// Page with the product's name above `content`.
pub(crate) fn card(content: Vec<AnyView>) -> AnyView {
    titled_card(strings::PRODUCT.into_any(), content)
}

fn titled_card(title: AnyView, content: Vec<AnyView>) -> AnyView {
    let logo = html::img().class("logo").attr("src", asset_url("icon")).attr("alt", "");
    let card = html::div().class("card").child(logo);
    html::main().class("centred").child(card.child(html::h1().child(title)).child(content)).into_any()
}

/// Continues the splash screen until the profile is read and a server has answered.
pub(crate) fn loading() -> AnyView {
    card(vec![html::progress().id("loading").attr("aria-hidden", "true").into_any()])
}

pub(crate) fn view(ui: Ui, session: Session) -> AnyView {
    let head = ui.memo(|app| {
        let view = app.login_view();
        Some((!view.is_error, view.head))
    });
    let server = ui.memo(|app| strings::server(&app.model.link, &app.server));
    let submit = ui.memo(|app| {
        let view = app.login_view();
        (view.submit, view.can_submit)
    });
    let enter = move || {
        ui.post(Input::Submit {
            username: USERNAME.value(),
            nickname: NICKNAME.value(),
            password: PASSWORD.value().into(),
        });
    };
    let form = vec![
        fields(ui),
        shared_computer(ui, session),
        field::result("login-error".to_owned(), error(ui, LoginField::Form)),
        field::submit(Style::Primary, submit),
    ];
    let methods = ui.memo(|app| app.login_view().methods);
    let title = ui.memo(|app| app.login_view().title);
    let help = ui.memo(|app| app.login_view().help);
    titled_card(
        show(move || title.get()),
        vec![
            field::result("purpose".to_owned(), head),
            widgets::show_some(ui.memo(|app| app.login_view().qr), |code| {
                widgets::qr_code(&code, strings::AUTHENTICATOR_QR.tr().into())
            }),
            field::form("stack", enter, form),
            show(move || {
                block(
                    "stack methods",
                    methods
                        .get()
                        .into_iter()
                        .map(|(method, label)| button(Style::Plain, label, move || ui.post(Input::Choose(method))))
                        .collect(),
                )
            }),
            widgets::show_some(help, move |link| {
                block("alternatives", vec![button(Style::Link, link.label, move || ui.post(link.input.clone()))])
            }),
            alternatives(ui),
            show(move || text("server", server.get())),
            language::selector(ui),
        ],
    )
}

fn error(ui: Ui, field: LoginField) -> Memo<Feedback> {
    ui.memo(move |app| {
        app.login().error.clone().filter(|error| error.field == field).map(|error| (error.is_advice, error.text))
    })
}

fn fields(ui: Ui) -> AnyView {
    let optional = |is_shown: Memo<bool>, field: Field, feedback| {
        show(move || is_shown.get().then(|| field.view_with_text(kept_text(field).unwrap_or_default(), feedback)))
    };
    // Clear and recreate the field whenever its purpose changes. Otherwise text typed for an earlier purpose would
    // become the hidden beginning of a new password.
    let purpose = ui.memo(|app| {
        let view = app.login_view();
        let kind = match (view.is_concealed, view.is_new_password) {
            (false, _) => Kind::Code,
            (_, true) => Kind::NewPassword,
            _ => Kind::Password,
        };
        view.has_password.then_some((view.password, kind, view.method))
    });
    let wrong_password = error(ui, LoginField::Password);
    let password = show(move || {
        let Some((label, kind, _)) = purpose.get() else { return ().into_any() };
        PASSWORD.set("");
        Field { label: Caption::Translated(label), kind, ..PASSWORD }.view(wrong_password)
    });
    let username = optional(ui.memo(|app| app.login_view().has_username), USERNAME, error(ui, LoginField::Username));
    let nickname = optional(ui.memo(|app| app.login_view().has_nickname), NICKNAME, Memo::new(|_| None));
    vec![username, nickname, password].into_any()
}

/// The "shared computer" checkbox, which keeps the login in memory only. It is hidden while this browser stores an
/// account.
fn shared_computer(ui: Ui, session: Session) -> AnyView {
    let is_offered = ui.memo(|app| app.model.account.is_none());
    // Apply the saved choice only while no account is stored, because the login to a stored account must go to the
    // engine that holds its messages.
    widgets::effect(move || {
        if is_offered.get() && preferences::get(preferences::SHARED_COMPUTER).is_some() {
            session.set_shared(preferences::is_on(preferences::SHARED_COMPUTER));
        }
    });
    let checkbox = html::input().attr("type", "checkbox").prop("checked", move || session.is_shared.get()).on(
        ev::change,
        move |event| {
            let is_shared = event_target_checked(&event);
            preferences::set_on(preferences::SHARED_COMPUTER, is_shared);
            session.set_shared(is_shared);
        },
    );
    let label = block(
        "lines",
        vec![text("", strings::SHARED_COMPUTER.tr()), text("detail", strings::SHARED_COMPUTER_ABOUT.tr())],
    );
    html::label().class("check").attr("hidden", move || !is_offered.get()).child(checkbox).child(label).into_any()
}

/// The links below the login form. Signing up is not offered while this browser holds the messages of an account.
fn alternatives(ui: Ui) -> AnyView {
    let state = ui.memo(|app| {
        let view = app.login_view();
        (app.model.account.is_some(), view.switch, view.leave, view.may_delete())
    });
    show(move || {
        let (is_held, (question, switch), leave, may_delete) = state.get();
        let link = |label, msg: fn() -> Msg| button(Style::Link, label, move || ui.post(msg()));
        let links = match is_held {
            false => [text("", question)]
                .into_iter()
                .chain(switch.map(|label| link(label, || Input::SwitchForm.into())))
                .collect(),
            true => {
                let delete = may_delete.then(|| link(strings::DELETE_DATA_ITEM.tr(), || Msg::LogOut));
                leave.map(|label| link(label, || Input::Close.into())).into_iter().chain(delete).collect()
            }
        };
        block("alternatives", links)
    })
}

/// Keeps the names in the form across the reload for another language, in the tab's session storage.
///
/// They are stored at no other time, and are erased by a login, because the next user of a shared computer would find them.
pub(crate) fn keep_names_across_language_change(ui: Ui) {
    let store = |is_kept: bool| {
        for field in [USERNAME, NICKNAME] {
            if is_kept {
                session_storage::set(field.id, &field.value());
            } else {
                session_storage::remove(field.id);
            }
        }
    };
    listen(&window(), "pagehide", move |_| store(ui.with(|app| app.device.languages.is_pending())));
    let is_logged_in = ui.memo(|app| app.page() == Page::Main);
    widgets::effect(move || {
        if is_logged_in.get() {
            store(false);
        }
    });
}

/// What a field held before that reload.
fn kept_text(field: Field) -> Option<String> {
    session_storage::get(field.id)
}

/// Fills in the known user name, and focuses the first empty field.
pub(crate) fn focus(ui: Ui) {
    let known = ui.with(|app| Some(app.model.account.as_ref()?.username.clone()));
    if let Some(known) = known.filter(|_| USERNAME.value().is_empty()) {
        USERNAME.set(&known);
    }
    // Do not focus a field on a phone, where the on-screen keyboard would cover the text that explains the link.
    if !is_touch() {
        let needs_name = USERNAME.value().is_empty() && ui.with(|app| app.login_view().has_username);
        if needs_name { USERNAME.focus() } else { PASSWORD.focus() }
    }
}
