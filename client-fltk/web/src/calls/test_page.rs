//! The page that tests the microphone, the camera, the speaker and the connection. A device starts only when the button of
//! a test is pressed, and all stop when the page closes.

use std::time::Duration;

use client_core::app::Outcome;
use client_core::call::{CaptureError, MediaEvent, Source, TrackState};
use client_core::command::{Answer, Command};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::spawn_local;
use web_sys::{Element, KeyboardEvent};
use wire::v2::Request;
use wire::v2::call::OwnedRelay;

use super::devices::{self, Role};
use super::layout::{Layout, Overlay};
use super::stage::video;
use crate::browser::calls::{event_listener, play_test_sound, source_name};
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::session::Session;
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, block, icon, icon_button, leading, show, text};

/// How often the level meter is updated.
const METER_INTERVAL: Duration = Duration::from_millis(80);

#[wasm_bindgen(raw_module = "./calls/checks.js")]
extern "C" {
    #[derive(Clone)]
    type Checks;
    #[wasm_bindgen(constructor)]
    fn new(on_event: JsValue) -> Checks;
    #[wasm_bindgen(method)]
    fn capture(this: &Checks, source: &str);
    #[wasm_bindgen(method)]
    fn release(this: &Checks, source: &str);
    #[wasm_bindgen(method)]
    fn preview(this: &Checks, video: &Element);
    #[wasm_bindgen(method)]
    fn loudness(this: &Checks) -> f64;
    #[wasm_bindgen(method)]
    async fn connect(this: &Checks, relay_json: &str) -> JsValue;
    #[wasm_bindgen(method)]
    fn close(this: &Checks);
}

/// Releases the devices when it is dropped.
struct OpenChecks(Checks);

impl Drop for OpenChecks {
    fn drop(&mut self) {
        self.0.close();
    }
}

/// The state of the microphone or the camera.
#[derive(Clone, Copy, PartialEq, Default)]
struct Capture {
    state: TrackState,
    /// Why it is off although the user has started it.
    error: Option<CaptureError>,
}

/// One line of a result.
#[derive(Clone, Copy, PartialEq)]
enum Finding {
    Pending(&'static str),
    Good(&'static str),
    Neutral(&'static str),
    Bad(&'static str),
}

/// How a connection of the page with itself has ended.
enum Loopback {
    Connected,
    /// The relay has refused the credentials.
    Refused,
    /// The browser has found no address.
    Unreachable,
    /// It has found addresses, but no path between them.
    Blocked,
}

#[derive(Clone, Copy)]
struct TestPage {
    ui: Ui,
    session: Session,
    checks: StoredValue<OpenChecks, LocalStorage>,
    microphone: RwSignal<Capture>,
    camera: RwSignal<Capture>,
    direct: RwSignal<Option<Finding>>,
    relay: RwSignal<Option<Finding>>,
}

/// The test page, while it is open.
pub(crate) fn view(ui: Ui, session: Session, layout: Layout) -> AnyView {
    let is_open = move || layout.overlay.get() == Some(Overlay::TestPage);
    widgets::mounted_while(is_open, move || TestPage::new(ui, session).view(layout))
}

impl TestPage {
    fn new(ui: Ui, session: Session) -> Self {
        let microphone = RwSignal::<Capture>::default();
        let camera = RwSignal::<Capture>::default();
        let listener = event_listener(move |event| {
            let (source, state, error) = match event {
                MediaEvent::Captured { source } => (source, TrackState::On, None),
                MediaEvent::CaptureFailed { source, error } => (source, TrackState::Off, Some(error)),
                MediaEvent::CaptureEnded { source } => (source, TrackState::Off, Some(CaptureError::Missing)),
                _ => return,
            };
            let capture = if source == Source::Microphone { microphone } else { camera };
            capture.set(Capture { state, error });
        });
        let checks = StoredValue::new_local(OpenChecks(Checks::new(listener)));
        Self { ui, session, checks, microphone, camera, direct: RwSignal::new(None), relay: RwSignal::new(None) }
    }

    /// `None` once the page is closed.
    fn checks(self) -> Option<Checks> {
        self.checks.try_with_value(|checks| checks.0.clone())
    }

    fn view(self, layout: Layout) -> AnyView {
        let title = html::h2().attr("tabindex", "-1").child(strings::TEST_DEVICES.tr()).into_any();
        let back = icon_button(Icon::Back, strings::BACK.tr(), move |_| layout.close_overlay());
        let cards = vec![self.microphone_card(), self.camera_card(), speaker_card(), self.connection_card()];
        let handle_key = move |event: KeyboardEvent| {
            if event.key() == "Escape" {
                event.prevent_default();
                layout.close_overlay();
            }
        };
        html::section()
            .class("call-test")
            .attr("aria-label", strings::TEST_DEVICES.tr())
            .attr("tabindex", "-1")
            .on(ev::keydown, handle_key)
            .child(block("header nested", vec![back, block("titles", vec![title])]))
            .child(block("scroll", vec![block("page", cards)]))
            .into_any()
    }

    fn microphone_card(self) -> AnyView {
        let is_on = Memo::new(move |_| self.microphone.get().state == TrackState::On);
        let meter = show(move || is_on.get().then(|| self.level_meter()));
        let labels = [strings::TEST_MICROPHONE.tr(), strings::STOP_MICROPHONE_TEST.tr()];
        let button = self.capture_button(Source::Microphone, self.microphone, labels);
        let content =
            vec![meter, capture_error(Source::Microphone, self.microphone), devices::picker(Role::Microphone)];
        card(Icon::Microphone, strings::MICROPHONE.tr(), strings::MICROPHONE_TEST_ABOUT.tr(), button, content)
    }

    fn level_meter(self) -> AnyView {
        let percent = RwSignal::new(0);
        let measure = move || percent.set(self.checks().map_or(0, |checks| (checks.loudness() * 100.0) as u8));
        let timer = set_interval_with_handle(measure, METER_INTERVAL).ok();
        on_cleanup(move || timer.into_iter().for_each(|timer| timer.clear()));
        html::div()
            .class("level-meter")
            .attr("role", "meter")
            .attr("aria-label", strings::MICROPHONE_LEVEL.tr())
            .attr("aria-valuenow", move || percent.get().to_string())
            .style(("--level", move || format!("{}%", percent.get())))
            .into_any()
    }

    fn camera_card(self) -> AnyView {
        let is_on = Memo::new(move |_| self.camera.get().state == TrackState::On);
        let attach = move |video: &Element| _ = self.checks().inspect(|checks| checks.preview(video));
        let preview = show(move || is_on.get().then(|| video("call-preview", attach)));
        let button = self.capture_button(
            Source::Camera,
            self.camera,
            [strings::TEST_CAMERA.tr(), strings::STOP_CAMERA_TEST.tr()],
        );
        let content = vec![preview, capture_error(Source::Camera, self.camera), devices::picker(Role::Camera)];
        card(Icon::Video, strings::CAMERA.tr(), strings::CAMERA_TEST_ABOUT.tr(), button, content)
    }

    fn capture_button(self, source: Source, capture: RwSignal<Capture>, [start, stop]: [&'static str; 2]) -> AnyView {
        let toggle = move |_| {
            let Some(checks) = self.checks() else { return };
            if capture.get_untracked().state == TrackState::Off {
                capture.set(Capture { state: TrackState::Starting, error: None });
                checks.capture(source_name(source));
            } else {
                capture.set(Capture::default());
                checks.release(source_name(source));
            }
        };
        let label = show(move || if capture.get().state == TrackState::Off { start } else { stop });
        html::button().attr("type", "button").class("button").on(ev::click, toggle).child(label).into_any()
    }

    fn connection_card(self) -> AnyView {
        let is_running = Memo::new(move |_| {
            [self.direct, self.relay].iter().any(|finding| matches!(finding.get(), Some(Finding::Pending(_))))
        });
        let start = move |_| {
            if !is_running.get_untracked() {
                self.test_direct_connection();
                self.test_relay();
            }
        };
        let button = html::button()
            .attr("type", "button")
            .class("button")
            .attr("aria-disabled", move || widgets::aria(is_running.get()))
            .on(ev::click, start)
            .child(strings::TEST_CONNECTION.tr());
        let content = vec![finding(move || self.direct.get()), finding(move || self.relay.get())];
        card(
            Icon::Servers,
            strings::CALL_CONNECTION.tr(),
            strings::CONNECTION_TEST_ABOUT.tr(),
            button.into_any(),
            content,
        )
    }

    fn test_direct_connection(self) {
        self.direct.set(Some(Finding::Pending(strings::TESTING_BROWSER.tr())));
        spawn_local(async move {
            self.direct.try_set(Some(match self.loop_back(&OwnedRelay::default()).await {
                Loopback::Connected => Finding::Good(strings::BROWSER_CONNECTS.tr()),
                Loopback::Refused | Loopback::Unreachable | Loopback::Blocked => {
                    Finding::Bad(strings::BROWSER_CANNOT_CONNECT.tr())
                }
            }));
        });
    }

    fn test_relay(self) {
        if self.ui.with(|app| app.model.link.why().is_some()) {
            return self.relay.set(Some(Finding::Neutral(strings::RELAY_UNKNOWN.tr())));
        }
        self.relay.set(Some(Finding::Pending(strings::TESTING_RELAY.tr())));
        self.session.ask(Command::read(Request::Relay(Default::default())), move |outcome| {
            spawn_local(async move { _ = self.relay.try_set(Some(self.judge_relay(outcome).await)) });
        });
    }

    async fn judge_relay(self, outcome: Outcome) -> Finding {
        let Ok(Answer::Relay(relay)) = outcome else { return Finding::Neutral(strings::RELAY_UNKNOWN.tr()) };
        if relay.urls.is_empty() {
            return Finding::Neutral(strings::NO_RELAY.tr());
        }
        match self.loop_back(&relay).await {
            Loopback::Connected => Finding::Good(strings::RELAY_WORKS.tr()),
            Loopback::Refused => Finding::Bad(strings::RELAY_REFUSED.tr()),
            Loopback::Unreachable => Finding::Bad(strings::RELAY_UNREACHABLE.tr()),
            Loopback::Blocked => Finding::Bad(strings::RELAY_BLOCKED.tr()),
        }
    }

    /// Connects the page with itself: through the relay if that has URLs, and otherwise directly.
    async fn loop_back(self, relay: &OwnedRelay) -> Loopback {
        let Some(checks) = self.checks() else { return Loopback::Unreachable };
        let json = serde_json::to_string(relay).expect("a relay has only texts");
        match checks.connect(&json).await.as_string().as_deref() {
            Some("connected") => Loopback::Connected,
            Some("refused") => Loopback::Refused,
            Some("blocked") => Loopback::Blocked,
            _ => Loopback::Unreachable,
        }
    }
}

fn speaker_card() -> AnyView {
    let button = widgets::button(widgets::Style::Plain, strings::TEST_SPEAKER.tr(), play_test_sound);
    card(
        Icon::Speaker,
        strings::SPEAKER.tr(),
        strings::SPEAKER_TEST_ABOUT.tr(),
        button,
        vec![devices::picker(Role::Speaker)],
    )
}

fn card(symbol: Icon, title: &'static str, about: &'static str, button: AnyView, content: Vec<AnyView>) -> AnyView {
    let lines = block("lines", vec![html::h3().child(title).into_any(), text("detail", about)]);
    let top = block("check-top", vec![leading(symbol), lines, button]);
    block("check-card", vec![top, content.into_any()])
}

fn capture_error(source: Source, capture: RwSignal<Capture>) -> AnyView {
    finding(move || capture.get().error.map(|error| Finding::Bad(strings::capture_error(source, error))))
}

/// A line that screen readers announce when it changes.
fn finding(read: impl Fn() -> Option<Finding> + Send + 'static) -> AnyView {
    let line = show(move || {
        let (class, symbol, words) = match read()? {
            Finding::Pending(words) => ("finding", Icon::Clock, words),
            Finding::Good(words) => ("finding good", Icon::Check, words),
            Finding::Neutral(words) => ("finding", Icon::Help, words),
            Finding::Bad(words) => ("finding bad", Icon::Warning, words),
        };
        Some(block(class, vec![icon(symbol), text("", words)]))
    });
    html::div().attr("role", "status").child(line).into_any()
}
