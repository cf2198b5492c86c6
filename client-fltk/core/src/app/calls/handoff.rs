//! The handoff of a call to the browser, by a program that has no WebRTC.
//!
//! The browser gets only the URL of the conversation. A URL that started a call would let any web page turn the microphone
//! on, so the user has to press a button there once more, and is told so.

use crate::app::base::{Action, Cmd, Output};
use crate::app::context::Context;
use crate::app::describe::Avatar;
use crate::app::strings;
use crate::model::is_provisional;

/// Milliseconds for which the instructions are shown. That is enough to return from a browser that has shown a warning.
const SHOWN_MS: u64 = 30_000;

/// What the user wants to do in the browser.
#[derive(Debug, Clone, Copy)]
pub(super) enum Goal {
    Answer,
    Start,
    Join,
}

/// A call for which the browser was opened.
#[derive(Debug)]
pub(super) struct Handoff {
    conversation: u64,
    goal: Goal,
    url: String,
    /// When the browser was opened, in Unix milliseconds; `None` if that has failed.
    opened_ms: Option<u64>,
}

/// The instructions that are shown after a call was handed to the browser.
#[derive(Debug, Clone, PartialEq)]
pub struct HandoffView {
    /// Picture of the other person or of the room.
    pub avatar: Avatar,
    /// What has happened.
    pub title: &'static str,
    /// What the user has to do next.
    pub text: String,
    /// Copies the URL, for another browser than the system's default.
    pub copy_link: Action,
    /// Opens the page that installs the cluster's root certificate; `None` if browsers need none.
    pub set_up_browser: Option<Action>,
}

impl Handoff {
    /// Opens a conversation in the browser. A provisional one exists only on this device, so the start page is opened.
    pub(super) fn open(conversation: u64, goal: Goal, cx: Context<'_>, out: &mut Output) -> Self {
        let url = match cx.model.origin() {
            Some(origin) if is_provisional(conversation) => format!("{origin}/"),
            Some(_) | None => cx.model.url(conversation, None),
        };
        out.push(Cmd::OpenUrl(url.clone()));
        Self { conversation, goal, url, opened_ms: Some(cx.now_ms) }
    }

    /// Handles the failure to open `url`, and returns false if that is another link.
    pub(super) fn handle_failure(&mut self, url: &str) -> bool {
        let is_own = url == self.url;
        if is_own {
            self.opened_ms = None;
        }
        is_own
    }

    /// When the instructions disappear, in Unix milliseconds. Those for a failure stay.
    pub(super) fn poll_timeout(&self) -> Option<u64> {
        self.opened_ms.map(|opened_ms| opened_ms + SHOWN_MS)
    }

    pub(super) fn has_expired(&self, now_ms: u64) -> bool {
        self.opened_ms.is_some_and(|opened_ms| now_ms.abs_diff(opened_ms) >= SHOWN_MS)
    }

    pub(super) fn view(&self, cx: Context<'_>) -> HandoffView {
        let model = cx.model;
        let has_opened = self.opened_ms.is_some();
        let next_step = match self.goal {
            _ if !has_opened => strings::PASTE_LINK_INTO_BROWSER.tr(),
            Goal::Answer => strings::ANSWER_THERE.tr(),
            Goal::Start => strings::CALL_THERE.tr(),
            Goal::Join => strings::JOIN_THERE.tr(),
        };
        // The trust page is not opened unasked. It has no TLS, so an attacker could replace it at each call.
        let conversation = Some(self.conversation).filter(|&id| !is_provisional(id));
        let trust_url = model.trust_url(conversation).filter(|_| has_opened);
        HandoffView {
            avatar: Avatar::of_conversation(model, self.conversation).without_presence(),
            title: if has_opened { strings::CONTINUE_IN_BROWSER.tr() } else { strings::NO_BROWSER_OPENED.tr() },
            text: match trust_url {
                Some(_) => format!("{next_step} {}", strings::BROWSER_MAY_WARN.tr()),
                None => next_step.to_owned(),
            },
            copy_link: Action::CopyLink(self.url.clone()),
            set_up_browser: trust_url.map(Action::OpenUrl),
        }
    }
}
