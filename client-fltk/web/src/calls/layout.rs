//! How much of the page a call takes. The view model knows nothing of this, because the desktop client has no such choice.

use std::time::Duration;

use client_core::app::{App, Page, Screen, Tab};
use wasm_bindgen_futures::spawn_local;

use super::silence::Silence;
use crate::focus;
use crate::leptos::prelude::*;
use crate::ui::Ui;
use crate::widgets;

/// Time after the end of a call in which the page ignores the pointer. It covers a double tap on Hang up.
const TAP_GUARD: Duration = Duration::from_millis(400);

/// What is shown in place of the conversation, and on a phone in place of everything below the banners.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Overlay {
    Call,
    TestPage,
}

/// Handle to the layout.
#[derive(Clone, Copy)]
pub(crate) struct Layout {
    /// `None` if the conversation is in sight. A call is then in its small window.
    pub(crate) overlay: Memo<Option<Overlay>>,
    /// True just after a call, when a tap that was meant for it would press whatever has taken its place.
    pub(crate) ignores_taps: RwSignal<bool>,
    /// It is kept here, because it outlives the views of the call.
    pub(super) silence: Silence,
    is_minimized: RwSignal<bool>,
    is_testing: RwSignal<bool>,
}

/// The part of the route whose change means that the user has gone elsewhere.
#[derive(Clone, PartialEq)]
struct Location {
    tab: Tab,
    conversation: Option<u64>,
    screen: Option<Screen>,
}

impl Location {
    fn of(app: &App) -> Self {
        Self { tab: app.tab(), conversation: app.conversation(), screen: app.panel().screen().cloned() }
    }
}

impl Layout {
    /// Creates the layout, which follows the calls and the user's navigation for the lifetime of the page.
    pub(crate) fn new(ui: Ui) -> Self {
        let is_minimized = RwSignal::new(false);
        let is_testing = RwSignal::new(false);
        let is_in_call = ui.memo(App::is_in_call);
        let is_main = ui.memo(|app| app.page() == Page::Main);
        let overlay = Memo::new(move |_| match (is_main.get(), is_in_call.get()) {
            (false, _) => None,
            (true, true) => (!is_minimized.get()).then_some(Overlay::Call),
            (true, false) => is_testing.get().then_some(Overlay::TestPage),
        });
        let silence = Silence::new(ui);
        let layout = Self { overlay, ignores_taps: RwSignal::new(false), silence, is_minimized, is_testing };

        // Each call begins large, and takes the devices from the test page.
        widgets::effect(move || if is_in_call.get() { is_testing.set(false) } else { is_minimized.set(false) });
        layout.follow_navigation(ui);
        layout.guard_taps_after_call(is_in_call);
        layout.move_focus(ui, is_in_call);
        layout
    }

    /// Minimizes the call or closes the test page, whichever covers the conversation.
    pub(crate) fn close_overlay(self) {
        if self.overlay.get_untracked() == Some(Overlay::Call) {
            self.is_minimized.set(true);
        }
        self.is_testing.set(false);
    }

    pub(super) fn expand_call(self) {
        self.is_minimized.set(false);
    }

    /// Opens the test page. It must not be called during a call.
    pub(crate) fn open_test_page(self) {
        self.is_testing.set(true);
    }

    fn follow_navigation(self, ui: Ui) {
        let location = ui.memo(Location::of);
        Effect::new(move |previous: Option<Location>| {
            let current = location.get();
            if let Some(mut previous) = previous {
                // The first call with somebody creates the conversation, which changes its id.
                previous.conversation = previous.conversation.map(|id| ui.with(|app| app.current_id(id)));
                if previous != current {
                    self.close_overlay();
                }
            }
            current
        });
    }

    fn guard_taps_after_call(self, is_in_call: Memo<bool>) {
        Effect::new(move |was_in_call: Option<bool>| {
            let is_in_call = is_in_call.get();
            if was_in_call == Some(true) && !is_in_call {
                self.ignores_taps.set(true);
                set_timeout(move || _ = self.ignores_taps.try_set(false), TAP_GUARD);
            }
            is_in_call
        });
    }

    /// Moves the focus into whatever covers the conversation, and back when that is gone.
    fn move_focus(self, ui: Ui, is_in_call: Memo<bool>) {
        Effect::new(move |previous: Option<Option<Overlay>>| {
            let overlay = self.overlay.get();
            is_in_call.track();
            let Some(previous) = previous else { return overlay };
            // This runs after the views have changed, because a hidden element cannot take the focus.
            spawn_local(async move {
                match overlay {
                    Some(Overlay::Call) => _ = widgets::focus(".call"),
                    Some(Overlay::TestPage) => _ = widgets::focus(".call-test h2"),
                    // The other person may hang up while the user is typing in the search field beside the call.
                    None if widgets::is_focus_on(".side input") => {}
                    None if previous.is_some() || widgets::is_focus_on("body") => focus::top(ui),
                    None => {}
                }
            });
            overlay
        });
    }
}
