//! Notifications for a locked phone: keeps the subscription that the cluster has for this device current.
//!
//! The subscription is read before every change, because another tab may have changed it, or a push service may have
//! ended it.

use wire::v2::reply::OwnedPush;
use wire::v2::{Request, request};

use crate::app::base::{Device, Output, PushSubscription, Reply, Requests};
use crate::app::strings;
use crate::command::{Answer, Command, Failure};

/// The state of push notifications for this device.
#[derive(Debug, Default)]
pub struct Push {
    /// The cluster's last answer.
    pub cluster: Option<OwnedPush>,
    /// Progress or failure of the last action.
    pub(in crate::app) note: Option<Result<&'static str, Failure>>,
    requests: Requests<Step>,
}

/// Why a request was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    /// To compare the subscription, with the user's new choice about ntfy if there is one.
    Compare(Option<bool>),
    /// To replace it.
    Set,
    /// To test it.
    Test,
}

impl Push {
    /// Whether the cluster pushes to this device.
    pub fn is_on(&self) -> bool {
        let Some(cluster) = &self.cluster else { return false };
        !cluster.topic.is_empty() || (!cluster.endpoint.is_empty() && !cluster.vapid.is_empty())
    }

    /// `On` or `Off`; empty while that is unknown.
    pub fn summary(&self) -> &'static str {
        match self.cluster {
            None => "",
            Some(_) if self.is_on() => strings::ON.tr(),
            Some(_) => strings::OFF.tr(),
        }
    }

    /// What to show in place of the subscription until the cluster has answered.
    pub(in crate::app) fn placeholder(&self, is_online: bool) -> String {
        if self.requests.is_waiting() {
            return strings::LOADING.to_string();
        }
        if !is_online {
            return strings::LIST_OFFLINE.to_string();
        }
        match &self.note {
            Some(Err(failure)) => strings::failure(failure),
            // The request follows as soon as the device is in sync.
            Some(Ok(_)) | None => strings::LOADING.to_string(),
        }
    }

    /// Forgets a failure on the previous connection, which says nothing about the new one.
    pub(super) fn handle_connected(&mut self) {
        self.note.take_if(|note| note.is_err());
    }

    /// Reads the subscription, and then repairs it if necessary. `ntfy` is the user's new choice, if there is one.
    pub(super) fn check(&mut self, ntfy: Option<bool>, out: &mut Output) {
        self.requests.add(Command::read(Request::Push(request::Push { test: false })), Step::Compare(ntfy), out);
    }

    pub(super) fn test(&mut self, out: &mut Output) {
        self.note = Some(Ok(strings::PUSH_TESTING.tr()));
        self.requests.add(Command::read(Request::Push(request::Push { test: true })), Step::Test, out);
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply, device: &Device, out: &mut Output) {
        let Some((step, outcome)) = self.requests.claim(reply) else { return };
        let cluster = match outcome {
            Ok(Answer::Push(cluster)) => self.cluster.insert(cluster),
            Ok(_) => return,
            Err(failure) => {
                self.note = Some(Err(failure));
                return;
            }
        };
        self.note = (step == Step::Test).then_some(Ok(strings::PUSH_TESTED.tr()));
        if let Step::Compare(ntfy) = step
            && let Some(repair) = repair(cluster, device, ntfy)
        {
            self.requests.add(repair, Step::Set, out);
        }
    }
}

/// The command that makes the cluster's subscription match the device; `None` if it does, or if that cannot be told.
fn repair(cluster: &OwnedPush, device: &Device, chosen_ntfy: Option<bool>) -> Option<Command> {
    let has_topic = !cluster.topic.is_empty();
    let ntfy = chosen_ntfy.unwrap_or(has_topic);
    let without_browser = request::SetPush {
        endpoint: "",
        p256dh: "",
        auth: "",
        ntfy,
        paused: device.notifications.do_not_disturb,
        silent: device.notifications.is_silent,
        hide_text: device.notifications.hides_text,
    };
    let wanted = match &device.push {
        PushSubscription::On { endpoint, p256dh, auth } if !ntfy && !cluster.vapid.is_empty() => {
            request::SetPush { endpoint, p256dh, auth, ..without_browser }
        }
        _ if ntfy || has_topic => without_browser,
        PushSubscription::Off(_) => without_browser,
        PushSubscription::On { .. } | PushSubscription::Unknown(_) | PushSubscription::Absent => return None,
    };
    let is_on = ntfy || !wanted.endpoint.is_empty();
    let has_other_style =
        wanted.paused != cluster.paused || wanted.silent != cluster.silent || wanted.hide_text != cluster.hide_text;
    let differs = (is_on && has_other_style) || ntfy != has_topic || wanted.endpoint != &*cluster.endpoint;
    // The request is idempotent, so it is sent like a read. In the outbox it could be outdated by the time it is sent.
    differs.then(|| Command::read(Request::SetPush(wanted)))
}
