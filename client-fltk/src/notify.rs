//! Desktop notifications.
//!
//! Showing a notification can block for seconds, so it is done on a separate thread, which starts with the first
//! notification.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use client_core::app::{AlarmNotification, Notification};
use client_core::sanitize;

use crate::platform;
use crate::signal::{self, Signal};

/// Delay between a message and its notification. A burst of messages then causes only one notification, and a message
/// that is read immediately on another device causes none.
const DELAY: Duration = Duration::from_millis(400);

/// Maximum number of notifications on the screen; beyond it, the oldest is closed. On Linux, each notification holds a
/// D-Bus connection and a thread.
const SHOWN_MAX: usize = 16;

/// What a notification is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Message,
    /// It is shown at once, and where the system allows that, during do not disturb and until it is withdrawn.
    Alarm,
}

/// What a notification shows. Each text is one line.
pub(crate) struct Content {
    pub(crate) title: String,
    pub(crate) body: String,
    pub(crate) has_sound: bool,
}

impl Content {
    fn new(title: &str, body: &str, has_sound: bool) -> Self {
        Self { title: sanitize::for_line(title).to_string(), body: sanitize::for_line(body).to_string(), has_sound }
    }
}

impl From<Notification> for Content {
    fn from(notification: Notification) -> Self {
        Self::new(&notification.title, &notification.body, notification.has_sound)
    }
}

impl From<AlarmNotification> for Content {
    fn from(notification: AlarmNotification) -> Self {
        Self::new(&notification.title, &notification.body, notification.has_sound)
    }
}

/// A conversation id and its new notification. `None` withdraws the conversation's notification.
type Request = (u64, Option<Content>);

/// A handle to the thread that shows notifications of one kind. Messages can therefore neither delay nor displace an alarm.
pub(crate) struct Notifier {
    kind: Kind,
    requests: Option<Sender<Request>>,
}

impl Notifier {
    pub(crate) fn new(kind: Kind) -> Self {
        Self { kind, requests: None }
    }

    /// Replaces the notification of a conversation, or withdraws it if `notification` is `None`. Does nothing if the
    /// desktop has no notification service.
    pub(crate) fn set(&mut self, conversation: u64, notification: Option<Content>) {
        let kind = self.kind;
        let requests = self.requests.get_or_insert_with(|| {
            let (requests, received) = mpsc::channel();
            _ = thread::Builder::new().name("notifications".into()).spawn(move || serve(kind, &received));
            requests
        });
        _ = requests.send((conversation, notification));
    }
}

fn serve(kind: Kind, requests: &Receiver<Request>) {
    let mut shown: Vec<(u64, platform::Notification)> = Vec::new();
    while let Ok(first) = requests.recv() {
        if kind == Kind::Message {
            thread::sleep(DELAY);
        }
        let latest: BTreeMap<_, _> = [first].into_iter().chain(requests.try_iter()).collect();
        for (conversation, notification) in latest {
            let replaced = shown.iter().position(|(id, _)| *id == conversation);
            let oldest = (notification.is_some() && shown.len() >= SHOWN_MAX).then_some(0);
            if let Some(at) = replaced.or(oldest) {
                shown.remove(at).1.close();
            }
            let Some(content) = notification else { continue };
            let new = platform::Notification::show(kind, &content, move || signal::send(Signal::Open(conversation)));
            shown.extend(new.map(|new| (conversation, new)));
        }
    }
}
