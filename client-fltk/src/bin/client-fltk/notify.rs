//! Desktop notifications, by the freedesktop.org Desktop Notifications Specification 1.2.
//!
//! Calls on the session bus can take seconds, so they run on a thread that starts with the first notification.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use client_core::app::notifications::Notification;
use client_core::sanitize;
use futures_lite::future::block_on;
use notify_rust::{Hint, NotificationHandle};

/// Time from a message to its notification. A burst gives one, and a message that another device has just read none.
const DELAY: Duration = Duration::from_millis(400);

/// Notifications on the screen, above which the oldest is closed. Each holds a connection and a thread.
const SHOWN_MAX: usize = 16;

/// A conversation, and its new notification or none.
type Request = (u64, Option<Notification>);

/// Handle to the thread.
pub(crate) struct Notifier {
    requests: Option<Sender<Request>>,
    clicks: (Sender<u64>, Receiver<u64>),
}

impl Notifier {
    pub(crate) fn new() -> Self {
        Self { requests: None, clicks: mpsc::channel() }
    }

    /// Replaces the notification of a conversation. Without a notification service nothing happens.
    pub(crate) fn set(&mut self, conversation: u64, notification: Option<Notification>) {
        let requests = self.requests.get_or_insert_with(|| {
            let ((requests, received), clicks) = (mpsc::channel(), self.clicks.0.clone());
            _ = thread::Builder::new().name("notifications".into()).spawn(move || serve(&received, &clicks));
            requests
        });
        _ = requests.send((conversation, notification));
    }

    /// The conversation whose notification was clicked.
    pub(crate) fn poll_click(&self) -> Option<u64> {
        self.clicks.1.try_recv().ok()
    }
}

fn serve(requests: &Receiver<Request>, clicks: &Sender<u64>) {
    let mut shown: Vec<(u64, Arc<NotificationHandle>)> = Vec::new();
    while let Ok(first) = requests.recv() {
        thread::sleep(DELAY);
        let latest: BTreeMap<_, _> = [first].into_iter().chain(requests.try_iter()).collect();
        for (conversation, notification) in latest {
            let replaced = shown.iter().position(|(id, _)| *id == conversation);
            let oldest = (notification.is_some() && shown.len() >= SHOWN_MAX).then_some(0);
            if let Some(at) = replaced.or(oldest) {
                block_on(shown.remove(at).1.close_async());
            }
            shown.extend(notification.and_then(|one| show(&one, clicks.clone())).map(|handle| (conversation, handle)));
        }
    }
}

fn show(
    Notification { conversation, title, body, has_sound }: &Notification,
    clicks: Sender<u64>,
) -> Option<Arc<NotificationHandle>> {
    // A server may read the body as markup, and would then load images.
    let body = sanitize::for_line(body).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    let sound = if *has_sound { Hint::SoundName("message-new-instant".into()) } else { Hint::SuppressSound(true) };
    let mut notification = notify_rust::Notification::new();
    notification.appname("Samira").summary(&sanitize::for_line(title)).body(&body).action("default", "Open");
    let handle = Arc::new(notification.hint(Hint::Category("im.received".into())).hint(sound).show().ok()?);
    let (waiting, conversation) = (Arc::clone(&handle), *conversation);
    let wait = move || {
        block_on(waiting.wait_for_action_async(|response| {
            if response.is_default_action() && clicks.send(conversation).is_ok() {
                fltk::app::awake();
            }
        }));
    };
    _ = thread::Builder::new().name("notification".into()).spawn(wait);
    Some(handle)
}
