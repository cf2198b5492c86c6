//! Strings of the settings page, for the desktop and the browser.
#![expect(missing_docs, reason = "each text describes itself")]

pub const SETTINGS: &str = "Settings";
pub const APPEARANCE: &str = "Appearance";
pub const SYSTEM_THEME: &str = "System";
pub const DARK: &str = "Dark";
pub const LIGHT: &str = "Light";
pub const HIGH_CONTRAST: &str = "High contrast";
pub const MESSAGES: &str = "Messages";
pub const VIEW_LIMIT: &str = "Unread messages at a time";
pub const VIEW_LIMIT_ABOUT: &str =
    "How many missed messages of a direct conversation to show at once. A button shows more.";
pub const CURRENT_PASSWORD: &str = "Current password";
pub const REPEAT_PASSWORD: &str = "Confirm new password";
pub const CHANGE_PASSWORD: &str = "Change password";
pub const CHANGE_PASSWORD_ITEM: &str = "Change password…";
pub const PASSWORD_ABOUT: &str =
    "Other devices have to log in again. If you forgot it, ask an administrator for a reset link.";
pub const PRIVACY_AND_SECURITY: &str = "Privacy and security";
pub const OWN_ACCOUNT: &str = "Account";
pub const DEVICES: &str = "Devices";
pub const LOGGING_OUT: &str = "Logging out…";
pub const DELETE_FOREVER: &str = "Delete forever";

// A shorter name for the desktop, which fits all four themes on one line.
pub const HIGH_CONTRAST_SHORT: &str = "Contrast";

// Labels that only the desktop shows.
pub const SMALLER_TEXT: &str = "Smaller";
pub const LARGER_TEXT: &str = "Larger";
pub const THIS_COMPUTER: &str = "This computer";
pub const KEEP_RUNNING: &str = "Keep running when closed";
pub const START_AT_LOGIN: &str = "Start at login";
pub const OPEN_A_LINK_ITEM: &str = "Open a link…";
