//! What belongs to the device and its window, and so outlasts a login.

use super::language::Languages;
use crate::emoji::SkinTone;
use crate::model::Text;

/// State of the window, and the choices that are stored on the device.
#[derive(Debug, Default)]
pub struct Device {
    /// Theme that the user has selected.
    pub theme: Theme,
    /// Theme of the system, which is dark or light.
    pub system_theme: Theme,
    /// The language that is shown, and those that can be chosen.
    pub languages: Languages,
    /// Skin tone of the emoji that the picker offers.
    pub skin_tone: SkinTone,
    /// How this device notifies.
    pub notifications: Preferences,
    /// The browser's subscription to push notifications.
    pub push: PushSubscription,
    /// True if the window has focus.
    pub has_focus: bool,
    /// True if the window is wide enough to show the panel beside the conversation.
    pub is_wide: bool,
    /// Number of finished voice recordings that a browser holds until the user returns to their conversations.
    pub waiting_recordings: usize,
    /// In a browser, the URL to which a sign-in provider returns.
    pub page_url: Option<String>,
    /// True in a browser. Any other program opens a call there.
    pub has_webrtc: bool,
}

impl Device {
    /// The theme to draw with, which is never [`Theme::System`].
    pub fn shown_theme(&self) -> Theme {
        if self.theme == Theme::System { self.system_theme } else { self.theme }
    }
}

/// Colour theme.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Theme {
    /// Light text on a dark background.
    #[default]
    Dark,
    /// Dark text on a light background.
    Light,
    /// High contrast, mostly black and white.
    Contrast,
    /// Dark or light, as the system is.
    System,
}

impl Theme {
    /// Name of the theme in the file on disk.
    pub fn name(self) -> &'static str {
        match self {
            Self::Dark => "dark",
            Self::Light => "light",
            Self::Contrast => "contrast",
            Self::System => "system",
        }
    }

    /// Parses a theme name. Unknown names give the dark theme.
    pub fn named(name: &str) -> Self {
        let known = [Self::Light, Self::Contrast, Self::System];
        known.into_iter().find(|theme| theme.name() == name.trim()).unwrap_or_default()
    }
}

/// How a device notifies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Preferences {
    /// Nothing notifies.
    pub do_not_disturb: bool,
    /// Notifications make no sound.
    pub is_silent: bool,
    /// Notifications name only the conversation.
    pub hides_text: bool,
}

impl Preferences {
    const WORDS: [&str; 3] = ["do-not-disturb", "silent", "hide-text"];

    /// Reads the result of [`Preferences::to_words`]. Unknown words are ignored.
    pub fn from_words(words: &str) -> Self {
        let [do_not_disturb, is_silent, hides_text] =
            Self::WORDS.map(|word| words.split_whitespace().any(|one| one == word));
        Self { do_not_disturb, is_silent, hides_text }
    }

    /// Encodes the preferences for storage, as the space-separated names of those that are on.
    pub fn to_words(self) -> String {
        let words = Self::WORDS.into_iter().zip([self.do_not_disturb, self.is_silent, self.hides_text]);
        words.filter_map(|(word, is_on)| is_on.then_some(word)).collect::<Vec<_>>().join(" ")
    }
}

/// The subscription that a browser has at its vendor's push service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum PushSubscription {
    /// The program is not a browser, so it cannot have a subscription.
    #[default]
    Absent,
    /// The state of the subscription cannot be determined, for this reason. The subscription stored in the cluster is
    /// left unchanged.
    Unknown(&'static str),
    /// The browser has no subscription, for this reason.
    Off(&'static str),
    /// The browser is subscribed (RFC 8291, section 2).
    On {
        /// URL to which notifications are posted.
        endpoint: Text,
        /// Public key of the browser.
        p256dh: Text,
        /// Authentication secret.
        auth: Text,
    },
}
