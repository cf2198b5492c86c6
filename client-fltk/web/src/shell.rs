//! The frame of the page: banners on top, and below them the login page or the columns.

use client_core::app::{Action, App, Msg, Page, Screen, Tab};
use client_core::link::TRUST_PATH;
use web_sys::{Element, MouseEvent};
use web_worker::Stop;

use crate::browser::alerts::Alerts;
use crate::browser::certificate;
use crate::browser::certificate::{Certificate, is_https};
use crate::browser::install::{self, Installation};
use crate::browser::install_prompt::InstallPrompt;
use crate::browser::preferences;
use crate::browser::window::watch_press;
use crate::calls::layout::Layout;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::session::Session;
use crate::strings::Bilingual;
use crate::ui::Ui;
use crate::widgets::{self, Icon, Style, block, button, icon, icon_button, paragraph, show, show_some};
use crate::{alarms, calls, conversation, language, login, panel, question, settings, sidebar, strings, welcome};

/// CSS selector of the buttons that lead to a conversation or a tab, and that a large call leaves in sight.
const NAVIGATION_BUTTONS: &str = ".side .listed, .tabs button, .alarm:not(.ended) .alarm-links button";

pub(crate) fn view(ui: Ui, session: Session, installation: Installation, alerts: Alerts, layout: Layout) -> AnyView {
    let page = ui.memo(|app| if app.is_login_loading() { Page::Server } else { app.page() });
    let shown = Memo::new(move |_| session.stop.read().is_none().then(|| page.get()));
    let is_main_page_hidden = Memo::new(move |_| shown.get() != Some(Page::Main));
    // The columns stay mounted, so that the composer and the scroll position survive a stop or a new login.
    let content = vec![
        calls::cards::view(ui, layout),
        // A call outlives the engine, and the user must always be able to hang up.
        calls::window::view(ui, layout, is_main_page_hidden, calls::window::Size::SmallOnly),
        show_some(Memo::new(move |_| session.stop.get()), move |stop| stopped(session, stop)),
        when(move || shown.get() == Some(Page::Server), login::loading),
        when(move || shown.get() == Some(Page::Login), move || login::view(ui, session)),
        columns(ui, session, alerts, layout, is_main_page_hidden),
    ];
    // `pages.css` shows only the first of these banners that is present. The certificate's banner comes first, because
    // it explains the outage that the next one would report.
    // The offer of a language is shown in addition, because the user may be unable to read the others.
    let banners = vec![
        certificate(ui, session),
        connection(ui, session),
        read_only(session),
        update(ui, installation),
        language::offer(ui),
    ];
    let banners = html::aside().attr("aria-label", strings::NOTICES.tr()).attr("aria-live", "polite").child(banners);
    // Choosing what is already open is no navigation, but the user wants to see it.
    let close_overlay_on_navigation = move |click: MouseEvent| {
        if widgets::closest(&event_target::<Element>(&click), NAVIGATION_BUTTONS).is_some() {
            layout.close_overlay();
        }
    };
    html::div()
        .class("app")
        .on(ev::capture(ev::click), close_overlay_on_navigation)
        .child(vec![
            alarms::view(ui),
            banners.into_any(),
            conversation::now_playing(),
            content.into_any(),
            question::view(ui),
        ])
        .into_any()
}

fn reload() {
    _ = window().location().reload();
}

/// The page that is shown when the engine has stopped. It gives the reason, and a button for the likely remedy.
fn stopped(session: Session, stop: Stop) -> AnyView {
    let restart = |label| button(Style::Primary, label, move || session.restart());
    let action = match stop {
        Stop::OpenElsewhere => restart(strings::USE_HERE.tr()),
        Stop::StorageFull => restart(strings::TRY_AGAIN.tr()),
        Stop::StorageDenied | Stop::StorageDamaged | Stop::PreRelease => {
            button(Style::Primary, strings::CONTINUE_WITHOUT_SAVING.tr(), move || {
                session.set_shared(true);
                session.restart();
            })
        }
        Stop::Outdated | Stop::NoWorker => button(Style::Primary, strings::RELOAD.tr(), reload),
    };
    let why = html::p().class("statement").attr("role", "alert").child(stop.explanation().tr());
    login::card(vec![block("stack", vec![why.into_any(), action])])
}

/// What is shown beside the list of conversations, or in its place on a phone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Pane {
    Nothing,
    Conversation,
    /// A panel screen about the open conversation. The conversation stays visible beside it if there is space.
    Details,
    /// The panel screen that a tab opens: the room directory or the administration.
    Panel,
    /// Any other panel screen, which has a way back to what it covers.
    NestedPanel,
    Settings,
}

impl Pane {
    fn of(app: &App) -> Self {
        let panel = app.panel();
        let is_first_of_tab = panel.depth() == 1 && matches!(panel.screen(), Some(Screen::Directory | Screen::Admin));
        if panel.is_of_chat() {
            Self::Details
        } else if is_first_of_tab && app.chat().is_none() {
            Self::Panel
        } else if panel.is_open() {
            Self::NestedPanel
        } else if app.tab() == Tab::Settings {
            Self::Settings
        } else if app.chat().is_some() {
            Self::Conversation
        } else {
            Self::Nothing
        }
    }

    /// Value of `data-pane`, by which `style.css` arranges the columns.
    fn name(self) -> &'static str {
        match self {
            Self::Nothing => "nothing",
            Self::Conversation => "conversation",
            Self::Details => "details",
            Self::Panel => "panel",
            Self::NestedPanel => "nested-panel",
            Self::Settings => "settings",
        }
    }
}

fn columns(ui: Ui, session: Session, alerts: Alerts, layout: Layout, is_hidden: Memo<bool>) -> AnyView {
    let pane = ui.memo(Pane::of);
    let has_settings = Memo::new(move |_| Vec::from_iter((pane.get() == Pane::Settings).then_some(0)));
    let open_test_page = move || {
        if ui.with(App::is_in_call) {
            ui.post(Action::Notice(strings::TEST_AFTER_CALL.to_string()));
        } else {
            layout.open_test_page();
        }
    };
    let content = vec![
        welcome::blank(ui),
        block("open", vec![conversation::view(ui)]),
        widgets::keyed(has_settings, move |_| settings::view(ui, alerts, open_test_page)),
        panel::view(ui),
        conversation::files::viewer(ui),
    ];
    // The conversation normally shows notices above its composer. Show a toast when the conversation is absent or may
    // be covered.
    let notice = ui.memo(move |app| {
        let is_shown_elsewhere = conversation::shows_notice(app) && layout.overlay.read().is_none();
        app.notice().filter(|_| !is_shown_elsewhere).map(str::to_owned)
    });
    let toast = show_some(notice, move |notice| {
        block(
            "toast",
            vec![paragraph("", notice), icon_button(Icon::Close, strings::DISMISS.tr(), move |_| ui.post(Msg::Back))],
        )
    });
    let confirmation =
        show_some(ui.memo(App::toast), |text| block("toast done", vec![icon(Icon::Check), paragraph("", text)]));
    html::div()
        .class("columns")
        .attr("hidden", move || is_hidden.get())
        .attr("data-pane", move || pane.get().name())
        .attr("data-is-covered", move || layout.overlay.read().is_some())
        .attr("data-ignores-taps", move || layout.ignores_taps.get())
        .child(block("side", vec![sidebar::view(ui), notification_offer(ui, alerts), install_offer(session, alerts)]))
        .child(calls::window::view(ui, layout, Memo::new(move |_| !is_hidden.get()), calls::window::Size::Expandable))
        .child(calls::test_page::view(ui, session, layout))
        .child(html::main().child(content))
        .child(sidebar::tabs(ui))
        .child(html::div().attr("role", "alert").class("toasts").child(toast))
        .child(html::div().attr("role", "status").class("toasts").child(confirmation))
        .into_any()
}

fn banner(class: &'static str, text: impl Into<String>, actions: Vec<AnyView>) -> AnyView {
    block(class, [paragraph("", text)].into_iter().chain(actions).collect())
}

/// Shows a view while a condition holds.
fn when(condition: impl Fn() -> bool + Send + Sync + 'static, view: impl Fn() -> AnyView + Send + 'static) -> AnyView {
    let condition = Memo::new(move |_| condition());
    show(move || if condition.get() { view() } else { ().into_any() })
}

fn connection(ui: Ui, session: Session) -> AnyView {
    let state = ui.memo(move |app| {
        let banner = app.banner().filter(|_| app.page() == Page::Main)?;
        let mut sentences = vec![banner.text];
        if app.call().is_some_and(|call| call.status.is_none()) {
            sentences.push(strings::CALL_CONTINUES.to_string());
        }
        let suspects_certificate = is_cut_off(app) && session.certificate.get() == Certificate::Unknown;
        let expired_on = suspects_certificate.then(certificate::expired_on).flatten();
        sentences.extend(expired_on.map(|day| strings::expired_certificate(&day)));
        sentences.extend(eviction(app, session).map(str::to_owned));
        Some((sentences.join(" "), banner.button.map(|(label, _)| label), suspects_certificate))
    });
    // The banner moves the page, so a button would slide away from under a press. It waits until the press has ended.
    let is_pressed = watch_press();
    let state = Memo::new(move |shown: Option<&Option<_>>| match (is_pressed.get(), shown) {
        (true, Some(shown)) => shown.clone(),
        (true, None) | (false, _) => state.get(),
    });
    let act = move || ui.post_from(|app| app.banner()?.button.map(|(_, msg)| msg));
    show_some(state, move |(text, action, suspects_certificate)| {
        let check = suspects_certificate.then(|| trust_link(strings::CHECK.tr()));
        banner("banner", text, action.map(|label| button(Style::Link, label, act)).into_iter().chain(check).collect())
    })
}

/// The banner that says that the storage has failed, and that the engine goes on without it.
fn read_only(session: Session) -> AnyView {
    show_some(Memo::new(move |_| session.read_only.get()), move |failure| {
        let text = if failure == Stop::StorageDamaged { failure.explanation() } else { strings::READ_ONLY };
        banner("banner", text.tr(), vec![button(Style::Link, strings::TRY_AGAIN.tr(), move || session.restart())])
    })
}

/// Returns a warning if the connection is down and unsent messages are in storage that may be lost.
fn eviction(app: &App, session: Session) -> Option<&'static str> {
    strings::connection_warning(&app.model.link, app.now_ms)?;
    app.model.outbox.values().find(|outgoing| outgoing.write.is_send())?;
    if session.is_shared.get() {
        Some(strings::QUEUED_IN_MEMORY.tr())
    } else {
        (!session.is_persistent.get()).then_some(strings::MAY_BE_EVICTED.tr())
    }
}

/// Whether an outage has lasted beyond the grace period and could be caused by the server's certificate.
fn is_cut_off(app: &App) -> bool {
    let link = &app.model.link;
    !link.busy
        && link.outage.as_ref().is_some_and(|outage| app.now_ms >= strings::outage_shown_from_ms(outage))
        && is_https()
        && window().navigator().on_line()
}

fn trust_link(label: &'static str) -> AnyView {
    html::a().class("button link").attr("href", TRUST_PATH).attr("target", "_blank").child(label).into_any()
}

/// The offer to reload for a new version. It waits for the end of a call, which a reload would end.
fn update(ui: Ui, Installation { has_update, .. }: Installation) -> AnyView {
    let is_in_call = ui.memo(App::is_in_call);
    when(
        move || has_update.get() && !is_in_call.get(),
        move || {
            let later = icon_button(Icon::Close, strings::DISMISS.tr(), move |_| has_update.set(false));
            banner(
                "banner info",
                strings::NEW_BUILD.tr(),
                vec![button(Style::Link, strings::RELOAD.tr(), reload), later],
            )
        },
    )
}

/// The banner about an untrusted certificate. A page that is loaded from the cache never triggers the browser's own
/// warning, so during an outage the banner links to a page that is never cached.
fn certificate(ui: Ui, Session { certificate, is_shared, .. }: Session) -> AnyView {
    let is_cut_off = ui.memo(is_cut_off);
    let is_alone = ui.memo(|app| app.page() != Page::Main || app.banner().is_none());
    let is_wanted = RwSignal::new(preferences::is_on(preferences::CERTIFICATE_NOTICE));
    let dismiss = move |_| {
        preferences::set_on(preferences::CERTIFICATE_NOTICE, false);
        is_wanted.set(false);
    };
    let cause = |otherwise: &str| {
        certificate::expired_on().map_or_else(|| otherwise.to_owned(), |day| strings::expired_certificate(&day))
    };
    let state = Memo::new(move |_| (certificate.get(), is_cut_off.get(), is_wanted.get()));
    show(move || match state.get() {
        (Certificate::Refused, true, _) => {
            // The user can accept the browser's warning only after the cached page is removed. On a shared computer,
            // open the link in a new tab, because leaving this tab would end the login.
            let target = is_shared.get().then_some("_blank");
            let check = html::a()
                .class("button link")
                .attr("href", TRUST_PATH)
                .child(strings::CHECK.tr())
                .attr("target", target)
                .on(ev::click, move |click| {
                    let next = target.is_none().then_some(TRUST_PATH);
                    if install::uninstall(next) && next.is_some() {
                        click.prevent_default();
                    }
                });
            banner("banner info", cause(strings::REFUSED_CERTIFICATE.tr()), vec![check.into_any()])
        }
        _ if !is_alone.get() => ().into_any(),
        (Certificate::Unknown, true, _) => {
            banner("banner info", cause(strings::SUSPECT_CERTIFICATE.tr()), vec![trust_link(strings::CHECK.tr())])
        }
        (Certificate::Accepted, _, true) => {
            let actions =
                vec![trust_link(strings::SET_UP.tr()), icon_button(Icon::Close, strings::DISMISS.tr(), dismiss)];
            let Bilingual { text, english } = strings::UNTRUSTED_CERTIFICATE.into();
            let warning = html::p().child(text).child(language::original(english)).into_any();
            block("banner info", [warning].into_iter().chain(actions).collect())
        }
        _ => ().into_any(),
    })
}

/// The banner below the list of conversations that offers to turn on notifications. It appears once the user has a
/// conversation.
fn notification_offer(ui: Ui, alerts: Alerts) -> AnyView {
    let has_conversations = ui.memo(|app| !app.sidebar().conversations().is_empty());
    when(
        move || has_conversations.get() && alerts.is_worth_asking(),
        move || {
            let accept = button(Style::Link, strings::TURN_ON.tr(), move || alerts.set_notifies(true));
            let decline = icon_button(Icon::Close, strings::NOT_NOW.tr(), move |_| alerts.set_notifies(false));
            match install::needs_installation() {
                true => banner("banner offer", strings::PUSH_INSTALL.tr(), vec![decline]),
                false => banner("banner offer", strings::NOTIFICATIONS_OFFER.tr(), vec![accept, decline]),
            }
        },
    )
}

/// The banner in the same place that offers to install the app, once notifications are on.
fn install_offer(session: Session, alerts: Alerts) -> AnyView {
    let prompt = InstallPrompt::watch();
    when(
        move || alerts.notifies() && !session.is_shared.get() && prompt.is_worth_offering(),
        move || {
            let accept = button(Style::Link, strings::INSTALL.tr(), move || prompt.show());
            let decline = icon_button(Icon::Close, strings::DISMISS.tr(), move |_| prompt.decline());
            banner("banner offer", strings::INSTALL_OFFER.tr(), vec![accept, decline])
        },
    )
}
