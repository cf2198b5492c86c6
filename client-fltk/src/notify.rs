//! Desktop notifications.
//!
//! Showing a notification can block for seconds, so it is done on a separate thread, which starts with the first
//! notification.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use crate::notification::{Content, Kind};
use crate::platform;
use crate::signal::{self, Signal};

/// Delay between a message and its notification. A burst of messages then causes only one notification, and a message
/// that is read immediately on another device causes none.
const DELAY: Duration = Duration::from_millis(400);

/// Maximum number of notifications on the screen; beyond it, the oldest is closed. On Linux, each notification holds a
/// D-Bus connection and a thread.
const SHOWN_MAX: usize = 16;

/// A conversation id and its new notification. `None` withdraws the conversation's notification.
type Request = (u64, Option<Content>);

/// A handle to the thread that shows notifications of one kind. Messages can therefore neither delay nor displace an alarm
/// or a call.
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
