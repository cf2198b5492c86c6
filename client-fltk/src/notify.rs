//! Desktop notifications.
//!
//! Showing a notification can block for seconds, so it is done on a separate thread, which starts with the first
//! notification.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use client_core::app::Notification;
use client_core::sanitize;

use crate::platform;
use crate::signal::{self, Signal};

/// Delay between a message and its notification. A burst of messages then causes only one notification, and a message
/// that is read immediately on another device causes none.
const DELAY: Duration = Duration::from_millis(400);

/// Maximum number of notifications on the screen; beyond it, the oldest is closed. On Linux, each notification holds a
/// D-Bus connection and a thread.
const SHOWN_MAX: usize = 16;

/// A conversation id and its new notification. `None` withdraws the conversation's notification.
type Request = (u64, Option<Notification>);

/// A handle to the thread that shows notifications.
#[derive(Default)]
pub(crate) struct Notifier {
    requests: Option<Sender<Request>>,
}

impl Notifier {
    /// Replaces the notification of a conversation, or withdraws it if `notification` is `None`. Does nothing if the
    /// desktop has no notification service.
    pub(crate) fn set(&mut self, conversation: u64, notification: Option<Notification>) {
        let requests = self.requests.get_or_insert_with(|| {
            let (requests, received) = mpsc::channel();
            _ = thread::Builder::new().name("notifications".into()).spawn(move || serve(&received));
            requests
        });
        _ = requests.send((conversation, notification));
    }
}

fn serve(requests: &Receiver<Request>) {
    let mut shown: Vec<(u64, platform::Notification)> = Vec::new();
    while let Ok(first) = requests.recv() {
        thread::sleep(DELAY);
        let latest: BTreeMap<_, _> = [first].into_iter().chain(requests.try_iter()).collect();
        for (conversation, notification) in latest {
            let replaced = shown.iter().position(|(id, _)| *id == conversation);
            let oldest = (notification.is_some() && shown.len() >= SHOWN_MAX).then_some(0);
            if let Some(at) = replaced.or(oldest) {
                shown.remove(at).1.close();
            }
            let Some(Notification { title, body, has_sound, .. }) = notification else { continue };
            let title = sanitize::for_line(&title);
            let body = sanitize::for_line(&body);
            let new = platform::Notification::show(&title, &body, has_sound, move || {
                signal::send(Signal::Open(conversation))
            });
            shown.extend(new.map(|new| (conversation, new)));
        }
    }
}
