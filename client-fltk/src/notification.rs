//! The content of a desktop notification, which [`crate::notify`] hands to the platform.

use client_core::app::{AlarmNotification, CallNotification, Notification};
use client_core::sanitize;

/// What a notification is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Message,
    /// It is shown at once, and where the system allows that, during do not disturb and until it is withdrawn.
    Alarm,
    /// It is shown at once, and where the system allows that, until it is withdrawn.
    Call,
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

impl From<CallNotification> for Content {
    fn from(notification: CallNotification) -> Self {
        // The client plays the ringtone itself.
        Self::new(&notification.title, notification.body, false)
    }
}
