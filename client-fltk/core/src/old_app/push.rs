//! Notifications for a locked phone: keeps the subscription that the cluster has for this device current.
//!
//! Every change first reads it, because another tab may have changed it, or a push service may have ended it.

use wire::v2::reply::OwnedPush;
use wire::v2::{Request, request};

use super::{App, Cmd, Page, Purpose, quiet_hours, strings};
use crate::command::{Answer, Command, Failure};
use crate::model::Text;

/// The subscription that the browser has at its vendor's service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Browser {
    /// This program is no browser.
    #[default]
    Absent,
    /// It is not known, for this reason. The cluster keeps what it has.
    Unknown(&'static str),
    /// There is none, for this reason.
    Off(&'static str),
    /// Its endpoint, public key and authentication secret.
    On([Text; 3]),
}

/// An input of this module.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    /// The browser reports its subscription.
    Browser(Browser),
    /// The user turns ntfy on or off.
    UseNtfy(bool),
    /// The user asks for a test notification.
    Test,
}

/// Why a request was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// To compare the subscription, with the user's new choice about ntfy if there is one.
    Compare(Option<bool>),
    /// To replace it.
    Set,
    /// To test it.
    Test,
}

/// State of this module.
#[derive(Debug, Default)]
pub struct Push {
    /// The cluster's last answer.
    pub cluster: Option<OwnedPush>,
    /// What the browser has reported.
    pub browser: Browser,
    /// Progress or failure of the last action.
    pub note: Option<Result<&'static str, String>>,
    is_online: bool,
    has_focus: bool,
}

impl Push {
    /// Whether the cluster pushes to this device.
    pub fn is_on(&self) -> bool {
        self.cluster
            .as_ref()
            .is_some_and(|it| !it.topic.is_empty() || (!it.endpoint.is_empty() && !it.vapid.is_empty()))
    }

    /// `On` or `Off`; empty while that is unknown.
    pub fn summary(&self) -> &'static str {
        self.cluster.as_ref().map_or("", |_| if self.is_on() { "On" } else { "Off" })
    }
}

/// Reads the subscription, and then repairs it if necessary.
pub(super) fn compare(app: &App) -> Option<Cmd> {
    app.push.is_online.then(|| ask(Step::Compare(None)))
}

fn ask(step: Step) -> Cmd {
    Cmd::Ask(Command::read(Request::Push(request::Push { test: step == Step::Test })), Purpose::Push(step))
}

/// Returns the requests that are due when the device has connected, or the user has returned to it.
pub(super) fn poll(app: &mut App) -> Vec<Cmd> {
    if app.page() != Page::Main {
        app.push.cluster = None;
    }
    let is_online = app.page() == Page::Main && app.model.synced && app.model.link.has_majority();
    let has_returned = !std::mem::replace(&mut app.push.has_focus, app.has_focus) && app.has_focus;
    if (std::mem::replace(&mut app.push.is_online, is_online) && !has_returned) || !is_online {
        return Vec::new();
    }
    compare(app).into_iter().chain(quiet_hours::follow_time_zone(app)).collect()
}

pub(super) fn input(app: &mut App, input: Input) -> Option<Cmd> {
    app.push.note = (input == Input::Test).then_some(Ok(strings::PUSH_TESTING));
    match input {
        Input::Browser(browser) => {
            app.push.browser = browser;
            compare(app).filter(|_| app.push.cluster.as_ref().is_some_and(|cluster| !cluster.vapid.is_empty()))
        }
        Input::UseNtfy(is_on) => Some(ask(Step::Compare(Some(is_on)))),
        Input::Test => Some(ask(Step::Test)),
    }
}

pub(super) fn answered(app: &mut App, step: Step, outcome: Result<Answer, Failure>) -> Option<Cmd> {
    let (push, chosen) = (&mut app.push, app.settings.notifications);
    let cluster = match outcome {
        Ok(Answer::Push(cluster)) => &*push.cluster.insert(cluster),
        other => {
            push.note = other.err().map(|failure| Err(strings::failure(&failure)));
            return None;
        }
    };
    push.note = (step == Step::Test).then_some(Ok(strings::PUSH_TESTED));
    let Step::Compare(choice) = step else { return None };
    let has_topic = !cluster.topic.is_empty();
    let ntfy = choice.unwrap_or(has_topic);
    let [endpoint, p256dh, auth] = match &push.browser {
        Browser::On(keys) if !ntfy && !cluster.vapid.is_empty() => keys.each_ref().map(|key| &**key),
        _ if ntfy || has_topic => [""; 3],
        Browser::Off(_) => [""; 3],
        Browser::On(_) | Browser::Unknown(_) | Browser::Absent => return None,
    };
    let (paused, silent, hide_text) = (chosen.do_not_disturb, chosen.is_silent, chosen.hides_text);
    let has_other_style = (ntfy || !endpoint.is_empty())
        && (paused, silent, hide_text) != (cluster.paused, cluster.silent, cluster.hide_text);
    let new = request::SetPush { endpoint, p256dh, auth, ntfy, paused, silent, hide_text };
    // It can be repeated like a read. In the outbox it could be outdated by the time it is sent.
    (has_other_style || ntfy != has_topic || endpoint != &*cluster.endpoint)
        .then(|| Cmd::Ask(Command::read(Request::SetPush(new)), Purpose::Push(Step::Set)))
}
