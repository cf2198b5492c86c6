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

/// Passes the conversation of a clicked notification to the event loop.
type OnClick = Arc<dyn Fn(u64) + Send + Sync>;

/// Handle to the thread.
pub(crate) struct Notifier {
    requests: Option<Sender<Request>>,
    clicks: Receiver<u64>,
    on_click: OnClick,
}

impl Notifier {
    /// `wake` is called on another thread after a click.
    pub(crate) fn new(wake: fn()) -> Self {
        let (clicked, clicks) = mpsc::channel();
        let on_click = Arc::new(move |conversation| clicked.send(conversation).into_iter().for_each(|()| wake()));
        Self { requests: None, clicks, on_click }
    }

    /// Replaces the notification of a conversation. Without a notification service nothing happens.
    pub(crate) fn set(&mut self, conversation: u64, notification: Option<Notification>) {
        let requests = self.requests.get_or_insert_with(|| {
            let ((requests, received), on_click) = (mpsc::channel(), self.on_click.clone());
            _ = thread::Builder::new().name("notifications".into()).spawn(move || serve(&received, &on_click));
            requests
        });
        _ = requests.send((conversation, notification));
    }

    /// The conversation whose notification was clicked.
    pub(crate) fn poll_click(&self) -> Option<u64> {
        self.clicks.try_recv().ok()
    }
}

fn serve(requests: &Receiver<Request>, on_click: &OnClick) {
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
            shown
                .extend(notification.and_then(|one| show(&one, on_click.clone())).map(|handle| (conversation, handle)));
        }
    }
}

fn show(
    Notification { conversation, title, body, has_sound, .. }: &Notification,
    on_click: OnClick,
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
            if response.is_default_action() {
                on_click(conversation);
            }
        }));
    };
    _ = thread::Builder::new().name("notification".into()).spawn(wait);
    Some(handle)
}
