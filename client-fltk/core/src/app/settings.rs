//! State of the settings page.

use super::Setting;
use crate::command::ListedDevice;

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
}

impl Theme {
    /// Name of the theme in the file on disk.
    pub fn name(self) -> &'static str {
        match self {
            Self::Dark => "dark",
            Self::Light => "light",
            Self::Contrast => "contrast",
        }
    }

    /// Parses a theme name. Unknown names give the dark theme.
    pub fn named(name: &str) -> Self {
        let known = [Self::Light, Self::Contrast];
        known.into_iter().find(|theme| theme.name() == name.trim()).unwrap_or_default()
    }
}

/// State of the settings page, apart from the account.
#[derive(Debug, Default)]
pub struct Settings {
    /// Result of the last change: its setting, whether it succeeded, and a text.
    pub result: Option<(Setting, bool, String)>,
    /// Setting whose change is not answered yet.
    pub waiting: Option<Setting>,
    /// Devices that are logged in to this account.
    pub devices: Vec<ListedDevice>,
    /// Number of unread messages that are lost with the account, once it was counted. Only then can the account be
    /// deleted.
    pub loss: Option<u64>,
    /// Selected theme.
    pub theme: Theme,
    /// How this device notifies.
    pub notifications: super::notifications::Preferences,
}

impl Settings {
    /// Text under a field, and whether it reports a success.
    pub fn under(&self, setting: Setting) -> Option<(bool, &str)> {
        self.result.as_ref().filter(|result| result.0 == setting).map(|(_, done, text)| (*done, text.as_str()))
    }

    /// Shows the result of a change.
    pub fn show_result(&mut self, setting: Setting, done: bool, text: impl Into<String>) {
        self.waiting = None;
        self.result = Some((setting, done, text.into()));
    }
}
