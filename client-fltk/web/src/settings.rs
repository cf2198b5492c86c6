//! Page for the settings of the account and of this browser.

use client_core::app::describe::{Avatar, notifications};
use client_core::app::settings::{Input, PasswordForm, Setting, Settings};
use client_core::app::{App, Cmd, Msg, Screen, Theme, quiet_hours};
use client_core::model::Model;

use crate::browser::alerts::{Alerts, Permission};
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::field::{self, Feedback, Field, Kind};
use crate::widgets::{self, Icon, Style, block, button, icon, icon_button, leading, paragraph, show, text};

const NICKNAME: Field = Field::new("own-nickname", strings::DISPLAY_NAME, Kind::Text);
const VIEW_LIMIT: Field = Field::new("view-limit", strings::VIEW_LIMIT, Kind::Number).with_hint(strings::NO_VIEW_LIMIT);
const OLD_PASSWORD: Field = Field::new("old-password", strings::CURRENT_PASSWORD, Kind::Password);
const NEW_PASSWORD: Field = Field::new("new-password", strings::NEW_PASSWORD, Kind::NewPassword);
const REPEATED_PASSWORD: Field = Field::new("repeated-password", strings::REPEAT_PASSWORD, Kind::NewPassword);
const LAST_PASSWORD: Field = Field::new("last-password", strings::OWN_PASSWORD, Kind::Password);

/// The icons of [`notifications::switches`], in their order.
const SWITCH_ICONS: [Icon; 3] = [Icon::Muted, Icon::Speaker, Icon::Eye];

pub(crate) fn view(ui: Ui, alerts: Alerts, open_test_page: impl Fn() + 'static) -> AnyView {
    ui.on_command(|cmd| {
        if *cmd == Cmd::ClearPasswords {
            for field in [OLD_PASSWORD, NEW_PASSWORD, REPEATED_PASSWORD, LAST_PASSWORD] {
                field.set("");
            }
        }
    });
    let profile = html::div().class("rows").attr("role", "group").attr("aria-label", strings::PROFILE.tr());
    let link_device = opener(ui, Icon::Link, strings::LINK_A_DEVICE.tr(), |_| String::new(), Screen::LinkDevice);
    let language =
        opener(ui, Icon::Globe, strings::LANGUAGE.tr(), |app| app.device.languages.summary(), Screen::Language);
    let sections = vec![
        profile.child(vec![portrait(ui), nickname(ui)]).into_any(),
        section(strings::APPEARANCE.tr(), vec![themes(ui), language]),
        section(strings::NOTIFICATIONS.tr(), vec![notifications(ui, alerts)]),
        section(strings::CALLS_SECTION.tr(), vec![call_test(open_test_page)]),
        section(strings::PRIVACY_AND_SECURITY.tr(), security(ui)),
        section(strings::DEVICES.tr(), vec![devices(ui), link_device]),
        section(strings::MESSAGES.tr(), vec![view_limit(ui)]),
        section(strings::OWN_ACCOUNT.tr(), account(ui)),
    ];
    let title = html::h2().attr("tabindex", "-1").child(strings::SETTINGS.tr()).into_any();
    let back = icon_button(Icon::Back, strings::BACK.tr(), move |_| ui.post(Msg::Back));
    html::section()
        .class("settings")
        .attr("aria-label", strings::SETTINGS.tr())
        .child(block("header", vec![back, block("titles", vec![title])]))
        .child(block("scroll", vec![block("page", sections)]))
        .into_any()
}

/// Moves the focus to the first field with an error, or else into the open password form. Otherwise focuses the heading,
/// unless the focus is already in the page.
pub(crate) fn focus() {
    let is_placed = widgets::focus(".settings [aria-invalid=true]")
        || widgets::is_focus_on(".settings input")
        || widgets::focus(".settings .password-form input")
        || widgets::is_focus_on(".settings *");
    if !is_placed {
        widgets::focus(".settings h2");
    }
}

fn section(title: &'static str, content: Vec<AnyView>) -> AnyView {
    let group = html::div().class("rows").attr("role", "group").attr("aria-label", title);
    group.child(html::h3().class("heading").child(title)).child(content).into_any()
}

fn feedback(ui: Ui, setting: Setting) -> Memo<Feedback> {
    ui.memo(move |app| app.settings()?.under(setting).map(|(is_done, text)| (is_done, text.to_owned())))
}

fn save(ui: Ui, setting: Setting) -> AnyView {
    field::submit(Style::Plain, ui.memo(move |app| (strings::SAVE.tr(), !is_saving(app, setting))))
}

fn is_saving(app: &App, setting: Setting) -> bool {
    app.settings().is_some_and(|settings| settings.is_saving(setting))
}

/// Creates a line of explanatory text that is recomputed with `read` whenever the view model changes.
fn about(ui: Ui, read: fn(&App) -> String) -> AnyView {
    let text = ui.memo(read);
    html::p().class("about").attr("aria-live", "polite").child(show(move || text.get())).into_any()
}

/// A setting that is edited as a text, with a button beside its field.
struct TextSetting {
    setting: Setting,
    field: Field,
    text: fn(&Settings, &Model) -> String,
    typed: fn(String) -> Input,
    save: Input,
}

impl TextSetting {
    fn view(self, ui: Ui, about: AnyView) -> AnyView {
        let text = ui.memo(move |app| app.settings().map(|it| (self.text)(it, &app.model)).unwrap_or_default());
        let field = self.field.bound(text, feedback(ui, self.setting), move |text| ui.post((self.typed)(text)));
        let line = block("inline", vec![field, save(ui, self.setting)]);
        field::form("row stack", move || ui.post(self.save.clone()), vec![line, about])
    }
}

fn portrait(ui: Ui) -> AnyView {
    let own = ui.memo(|app| Some((Avatar::of_user(&app.model, app.model.me()), app.model.name(app.model.me()))));
    let content = widgets::show_some(own, |(avatar, name)| {
        let lines = block("lines", vec![widgets::name(&name, false), text("detail", strings::PICTURE_AND_STATUS.tr())]);
        vec![widgets::avatar(&avatar.without_presence()), lines, icon(Icon::Forward)].into_any()
    });
    html::button().class("row own-profile").on(ev::click, move |_| ui.post(Screen::Profile)).child(content).into_any()
}

fn nickname(ui: Ui) -> AnyView {
    let setting = TextSetting {
        setting: Setting::Nickname,
        field: NICKNAME,
        text: Settings::nickname,
        typed: Input::TypeNickname,
        save: Input::SaveNickname,
    };
    setting.view(ui, about(ui, |app| strings::known_as(&app.model)))
}

fn view_limit(ui: Ui) -> AnyView {
    let setting = TextSetting {
        setting: Setting::ViewLimit,
        field: VIEW_LIMIT,
        text: Settings::view_limit,
        typed: Input::TypeViewLimit,
        save: Input::SaveViewLimit,
    };
    setting.view(ui, paragraph("about", strings::VIEW_LIMIT_ABOUT.tr()))
}

fn themes(ui: Ui) -> AnyView {
    let current = ui.memo(|app| app.device.theme);
    let choice = |(theme, label): (Theme, &'static str)| {
        let radio = html::input()
            .attr("type", "radio")
            .attr("name", "theme")
            .prop("checked", move || current.get() == theme)
            .on(ev::change, move |_| ui.post(Msg::Theme(theme)));
        let bubbles = vec![text("in", ""), text("out", "")];
        let sample = html::span().class("sample").attr("data-theme", theme.name()).child(bubbles);
        html::label().child(radio).child(sample).child(label).into_any()
    };
    let all = [
        (Theme::System, strings::SYSTEM_THEME.tr()),
        (Theme::Dark, strings::DARK.tr()),
        (Theme::Light, strings::LIGHT.tr()),
        (Theme::Contrast, strings::HIGH_CONTRAST.tr()),
    ];
    block("row themes", all.into_iter().map(choice).collect())
}

fn switch(
    symbol: Icon,
    label: &'static str,
    detail: &'static str,
    is_on: bool,
    set: impl Fn(bool) + 'static,
) -> AnyView {
    html::button()
        .class("row")
        .attr("role", "switch")
        .attr("aria-checked", widgets::aria(is_on))
        .on(ev::click, move |_| set(!is_on))
        .child(leading(symbol))
        .child(block("lines", vec![text("", label), text("detail", detail)]))
        .child(text("switch", ""))
        .into_any()
}

fn notifications(ui: Ui, alerts: Alerts) -> AnyView {
    let notify = show(move || {
        let detail = match alerts.permission() {
            Permission::Unavailable => strings::NOTIFICATIONS_UNAVAILABLE.tr(),
            Permission::Denied => strings::NOTIFICATIONS_DENIED.tr(),
            Permission::Undecided | Permission::Granted => strings::SHOW_NOTIFICATIONS_ABOUT.tr(),
        };
        switch(Icon::Bell, strings::SHOW_NOTIFICATIONS.tr(), detail, alerts.notifies(), move |is_on| {
            alerts.set_notifies(is_on)
        })
    });
    let chosen = ui.memo(|app| app.device.notifications);
    let others = SWITCH_ICONS.into_iter().enumerate().map(|(at, symbol)| {
        let switch_at = move || notifications::switches(chosen.get()).into_iter().nth(at).expect("there are three");
        show(move || {
            let shown = switch_at();
            switch(symbol, shown.label, shown.detail, shown.is_on, move |_| ui.post(shown.toggle.clone()))
        })
    });
    let push = opener(
        ui,
        Icon::Smartphone,
        strings::LOCKED_PHONE.tr(),
        |app| app.cx().cache.push.summary().to_owned(),
        Screen::Push,
    );
    let quiet =
        opener(ui, Icon::Clock, strings::QUIET_HOURS.tr(), |app| quiet_hours::summary(&app.model), Screen::QuietHours);
    [notify, push].into_iter().chain(others).chain([quiet]).collect::<Vec<_>>().into_any()
}

/// Row that opens a screen of the panel.
fn opener(ui: Ui, symbol: Icon, label: &'static str, detail: fn(&App) -> String, screen: Screen) -> AnyView {
    let detail = ui.memo(detail);
    html::button()
        .class("row")
        .on(ev::click, move |_| ui.post(screen.clone()))
        .child(leading(symbol))
        .child(block("lines", vec![text("", label), show(move || text("detail", detail.get()))]))
        .child(icon(Icon::Forward))
        .into_any()
}

/// Row that opens the test page for calls.
fn call_test(open: impl Fn() + 'static) -> AnyView {
    let lines =
        block("lines", vec![text("", strings::TEST_DEVICES.tr()), text("detail", strings::TEST_DEVICES_ABOUT.tr())]);
    let content = vec![leading(Icon::Video), lines, icon(Icon::Forward)];
    html::button().class("row").on(ev::click, move |_| open()).child(content).into_any()
}

fn security(ui: Ui) -> Vec<AnyView> {
    let is_local = ui.memo(|app| app.cx().has_local_account());
    let password = show(move || {
        if is_local.get() {
            disclosure(ui, PasswordForm::Change)
        } else {
            block("row", vec![leading(Icon::Key), block("lines", vec![text("detail", strings::MANAGED_ACCOUNT.tr())])])
        }
    });
    let two_factor = |app: &App| {
        let is_on = app.cx().cache.security().is_some_and(|security| security.second_factor);
        if is_on { strings::ON.to_string() } else { String::new() }
    };
    vec![
        password,
        opener(ui, Icon::Shield, strings::TWO_FACTOR.tr(), two_factor, Screen::TwoFactor),
        opener(ui, Icon::Block, strings::BLOCKED_PEOPLE.tr(), |app| strings::blocked(&app.model), Screen::Blocked),
    ]
}

fn account(ui: Ui) -> Vec<AnyView> {
    let log_out = html::button()
        .class("row")
        .on(ev::click, move |_| ui.post(Msg::LogOut))
        .child(leading(Icon::Leave))
        .child(block("lines", vec![text("", strings::LOG_OUT.tr())]));
    let is_local = ui.memo(|app| app.cx().has_local_account());
    vec![log_out.into_any(), show(move || is_local.get().then(|| disclosure(ui, PasswordForm::DeleteAccount)))]
}

/// Row that opens a form with password fields below itself.
fn disclosure(ui: Ui, form: PasswordForm) -> AnyView {
    let (id, class, symbol, label) = match form {
        PasswordForm::Change => ("change-password", "row", Icon::Key, strings::CHANGE_PASSWORD_ITEM.tr()),
        PasswordForm::DeleteAccount => {
            ("delete-account", "row destructive", Icon::Trash, strings::DELETE_ACCOUNT_ITEM.tr())
        }
    };
    let is_open = ui.memo(move |app| app.settings().and_then(Settings::password_form) == Some(form));
    // The form closes when the password has been changed, so its row reports that.
    let success = ui.memo(move |app| {
        let (is_success, text) = app.settings()?.under(Setting::Password)?;
        (is_success && form == PasswordForm::Change).then(|| (true, text.to_owned()))
    });
    let row = html::button()
        .class(class)
        .attr("id", id)
        .attr("aria-expanded", move || widgets::aria(is_open.get()))
        .on(ev::click, move |_| ui.post(Input::Toggle(form)))
        .child(leading(symbol))
        .child(block("lines", vec![text("", label), field::result(format!("{id}-result"), success)]))
        .child(icon(Icon::Forward));
    let was_open = StoredValue::new(false);
    let fields = show(move || {
        let has_closed = was_open.get_value() && !is_open.get();
        was_open.set_value(is_open.get());
        // The focus would otherwise be lost with the form.
        if has_closed && widgets::is_focus_on(&format!("#{id} + .password-form *")) {
            widgets::focus(&format!("#{id}"));
        }
        is_open.get().then(|| match form {
            PasswordForm::Change => password(ui),
            PasswordForm::DeleteAccount => delete_account(ui),
        })
    });
    vec![row.into_any(), fields].into_any()
}

fn form_buttons(ui: Ui, form: PasswordForm, submit: AnyView) -> AnyView {
    block(
        "form-buttons",
        vec![submit, button(Style::Plain, strings::CANCEL.tr(), move || ui.post(Input::Toggle(form)))],
    )
}

fn password(ui: Ui) -> AnyView {
    let change = move || {
        ui.post(Input::ChangePassword {
            old: OLD_PASSWORD.value().into(),
            new: NEW_PASSWORD.value().into(),
            again: REPEATED_PASSWORD.value().into(),
        });
    };
    let none = Memo::new(|_| None);
    let mut content = Vec::from([OLD_PASSWORD, NEW_PASSWORD, REPEATED_PASSWORD].map(|field| field.view(none)));
    content.push(field::result("password-result".to_owned(), feedback(ui, Setting::Password)));
    content.push(paragraph("about", strings::PASSWORD_ABOUT.tr()));
    let state = ui.memo(|app| (strings::CHANGE_PASSWORD.tr(), !is_saving(app, Setting::Password)));
    content.push(form_buttons(ui, PasswordForm::Change, field::submit(Style::Primary, state)));
    field::form("row stack password-form", change, content)
}

fn devices(ui: Ui) -> AnyView {
    let ids = ui.memo(|app| {
        let listed = app.settings().and_then(|settings| settings.devices().ok());
        listed.unwrap_or_default().iter().map(|listed| listed.device).collect()
    });
    let placeholder = ui.memo(|app| app.settings()?.devices().err().map(str::to_owned));
    let placeholder = widgets::show_some(placeholder, |why| block("row", vec![text("detail", why)]));
    // Rows are keyed by device id, so that a click or the focus cannot land on another device when the list changes.
    vec![widgets::keyed(ids, move |id| device(ui, id)), placeholder].into_any()
}

fn device(ui: Ui, id: u64) -> AnyView {
    let state = ui.memo(move |app| {
        let settings = app.settings()?;
        let listed = settings.devices().ok()?.iter().find(|listed| listed.device == id)?;
        let label = if settings.is_revoking(id) { strings::LOGGING_OUT.tr() } else { strings::LOG_OUT.tr() };
        Some((strings::device(listed, app.now_ms), (!listed.own).then_some(label)))
    });
    widgets::show_some(state, move |((name, seen), revoke_label)| {
        let mut content = vec![
            leading(Icon::Laptop),
            block("lines", vec![text("", name), text("detail", seen.replace(" · ", "\n"))]),
        ];
        if let Some(label) = revoke_label {
            content.push(button(Style::Link, label, move || ui.post(Input::Revoke(id))));
        }
        block("row", content)
    })
}

fn delete_account(ui: Ui) -> AnyView {
    let state = ui.memo(|app| (strings::CONTINUE.tr(), !is_saving(app, Setting::Account)));
    let content = vec![
        LAST_PASSWORD.view(feedback(ui, Setting::Account)),
        paragraph("about", strings::DELETE_ACCOUNT_ABOUT.tr()),
        form_buttons(ui, PasswordForm::DeleteAccount, field::submit(Style::Danger, state)),
    ];
    field::form("row stack password-form", move || ui.post(Input::DeleteAccount(LAST_PASSWORD.value().into())), content)
}
