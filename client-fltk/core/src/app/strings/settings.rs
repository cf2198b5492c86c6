//! Strings of the settings page, for the desktop and the browser.
#![expect(missing_docs, reason = "each text describes itself")]

use i18n::{Text, text};

pub const SETTINGS: Text = text!("Settings");
pub const APPEARANCE: Text = text!("Appearance");
pub const SYSTEM_THEME: Text = text!(context: "theme", "System");
pub const DARK: Text = text!(context: "theme", "Dark");
pub const LIGHT: Text = text!(context: "theme", "Light");
pub const HIGH_CONTRAST: Text = text!("High contrast");
pub const MESSAGES: Text = text!("Messages");
pub const VIEW_LIMIT: Text = text!("Unread messages at a time");
pub const VIEW_LIMIT_ABOUT: Text =
    text!("How many missed messages of a direct conversation to show at once. A button shows more.");
pub const CURRENT_PASSWORD: Text = text!("Current password");
pub const REPEAT_PASSWORD: Text = text!("Confirm new password");
pub const CHANGE_PASSWORD: Text = text!("Change password");
pub const CHANGE_PASSWORD_ITEM: Text = text!("Change password…");
pub const PASSWORD_ABOUT: Text =
    text!("Other devices have to log in again. If you forgot it, ask an administrator for a reset link.");
pub const PRIVACY_AND_SECURITY: Text = text!("Privacy and security");
pub const OWN_ACCOUNT: Text = text!("Account");
pub const DEVICES: Text = text!("Devices");
pub const LOGGING_OUT: Text = text!("Logging out…");
pub const DELETE_FOREVER: Text = text!("Delete forever");

// A shorter name for the desktop, which fits all four themes on one line.
pub const HIGH_CONTRAST_SHORT: Text = text!("Contrast");

// Labels that only the desktop shows.
pub const SMALLER_TEXT: Text = text!("Smaller");
pub const LARGER_TEXT: Text = text!("Larger");
pub const THIS_COMPUTER: Text = text!("This computer");
pub const KEEP_RUNNING: Text = text!("Keep running when closed");
pub const START_AT_LOGIN: Text = text!("Start at login");
pub const OPEN_A_LINK_ITEM: Text = text!("Open a link…");
