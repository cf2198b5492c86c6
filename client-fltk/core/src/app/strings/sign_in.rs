//! Texts about the organisation's accounts, login links and two-factor authentication.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use wire::v2::request::Method;

use super::day_and_time;
use crate::model::SecurityWarning;

pub const TWO_FACTOR: &str = "Two-factor authentication";
pub const TWO_FACTOR_ABOUT: &str = "A login then also needs a code from an authenticator app on your phone. Turning it on logs out your other devices.";
pub const TWO_FACTOR_AT_PROVIDER: &str = "Your organisation's sign-in provider takes care of this.";
pub const TWO_FACTOR_ADMINS_ABOUT: &str = "At once: no administration without it.";
pub const TWO_FACTOR_ALL_ABOUT: &str = "Administrators at once, others at next login.";
pub const OWN_TWO_FACTOR_MISSING: &str = "You have no two-factor authentication yourself. As soon as it is required, you cannot administer until you set it up.";
pub const TWO_FACTOR_OPTIONAL: &str = "Optional";
pub const TWO_FACTOR_ADMINS: &str = "Required of administrators";
pub const TWO_FACTOR_ALL: &str = "Required of everybody";
pub const AUTHENTICATOR_QR: &str = "QR code for an authenticator app";
pub const ONE_TIME_CODE: &str = "Code";
pub const ENTER_THE_CODE: &str = "Enter the code from your authenticator app, or a recovery code.";
pub const RECOVERY_CODES: &str = "Recovery codes";
pub const RECOVERY_CODES_ABOUT: &str = "Two-factor authentication is on. Keep these codes away from your phone. Each replaces it for one login. They are shown only now.";
pub const COPY_CODES: &str = "Copy codes";
pub const CONFIRM_IT_IS_YOU: &str = "Log in again to confirm that it is you.";
pub const CHOOSE_ANOTHER_NAME: &str = "Your usual username is not available here. If that account is yours, ask an administrator to link it. Otherwise choose another.";
pub const USE_LOCAL_ACCOUNT: &str = "Use a local account";
pub const LINK_A_DEVICE: &str = "Link a device";
pub const LINK_A_DEVICE_ABOUT: &str = "Scan this on your phone, or paste it under Open a link in the desktop app. It logs in as you, once, within 2 minutes. Never send it to anybody.";
pub const LOGIN_LINK: &str = "Login link";
pub const LOGIN_LINK_QR: &str = "QR code of the login link";
pub const LOG_IN_BY_BROWSER: &str =
    "Log in in your browser, and copy the link from Settings, Link a device. Then choose Open a link below.";
pub const FORGOT_DIRECTORY_PASSWORD: &str =
    "It is the same as for your organisation's other services. Ask whoever runs those.";
pub const PROVIDER_REFUSED: &str = "The login was cancelled or refused. Try again.";
pub const PROVIDER_STATE_WRONG: &str = "This login was not started in this tab. Try again.";
pub const MANAGED_ACCOUNT: &str = "Your organisation manages your account and its password.";
pub const LOGIN_EXPIRES: &str = "Your login expires soon. Log in again to renew it; your messages stay.";
pub const NEW_USERNAME: &str = "Username for this chat";

pub const CONFIRM_IDENTITY_TITLE: &str = "Confirm that it is you";
pub const LOG_IN_AGAIN: &str = "Log in again";
pub const PROVIDER_LOGIN_NEEDED: &str = "This needs a recent login. Log in again, and then repeat this step.";
pub const WRITE_NEEDS_PASSWORD: &str = "It needs your password, so try again.";
pub const READ_NEEDS_PASSWORD: &str = "This needs your password. Try again to enter it.";
pub const REPEAT_AFTER_LOGIN: &str = "You are logged in again, so you can repeat it now.";
pub const PROVIDER_DID_NOT_CONFIRM: &str = "Your sign-in provider did not confirm that you have entered your password. Ask whoever runs the servers for a login link.";
pub const ENROLMENT_NEEDED: &str = "Administrators need two-factor authentication here. Set it up to continue.";
pub const SET_UP: &str = "Set up";

pub const RECENT_ACTIVITY: &str = "Recent activity";
pub const EVENT_WRONG_CODE: &str = "Right password, but wrong code";
pub const EVENT_ENROLLED: &str = "Turned on";
pub const EVENT_REMOVED: &str = "Turned off";
pub const EVENT_RESET: &str = "Reset by an administrator";

pub const DIRECTORY_LOWER: &str = "directory";
pub const PROVIDER_LOWER: &str = "single sign-on";
pub const TWO_FACTOR_LOWER: &str = "two-factor";
pub const LOGINS_PAUSED: &str = "Logins paused";
pub const LOGINS_PAUSED_ABOUT: &str = "Logins on new devices are paused, because of too many wrong passwords.";
pub const RESUME_LOGINS: &str = "Resume logins";
pub const LOGINS_RESUMED: &str = "Logins are no longer paused.";
pub const RESET_TWO_FACTOR: &str = "Reset two-factor authentication";
pub const RESET_TWO_FACTOR_ITEM: &str = "Reset two-factor authentication…";
pub const RESET_TWO_FACTOR_TITLE: &str = "Reset two-factor authentication?";
pub const DONE_TWO_FACTOR_RESET: &str = "no longer has two-factor authentication, and is logged out";

/// Reports a write that was not made. `purpose` is from [`purpose`](super::purpose).
pub fn not_saved(purpose: &str, advice: &str) -> String {
    format!("Not saved: {purpose}. {advice}")
}

pub fn reset_two_factor_question(name: &dyn Display) -> String {
    format!(
        "This turns off two-factor authentication for {name}, and logs out all their devices. Their password alone is \
         then enough to log in, so make sure that they have asked for this. If somebody else had turned it on, \
         that person knows the password, so it must be changed too."
    )
}

pub fn name_in_directory_lower(name: &dyn Display) -> String {
    format!("“{name}” in the directory")
}

pub fn name_at_provider_lower(name: &dyn Display) -> String {
    format!("“{name}” at the provider")
}

pub fn other_name_at_source(username: &dyn Display, name: &dyn Display) -> String {
    format!("The names differ: @{username} is “{name}” in your organisation.")
}

/// Tells an administrator how an account logs in. `name` is its name in the directory or at the provider, or empty.
pub fn account_login(method: Method, name: &str, has_second_factor: bool) -> String {
    let as_name = if name.is_empty() { String::new() } else { format!(" as “{name}”") };
    let state = if has_second_factor { "on" } else { "off" };
    match method {
        Method::Provider => format!("Logs in with single sign-on{as_name}."),
        Method::Directory => format!("Logs in with the directory{as_name}. Two-factor authentication is {state}."),
        Method::Password | Method::Link => format!("Logs in with a password. Two-factor authentication is {state}."),
    }
}

/// Warns the owner of an account, who logs in by `method`.
pub fn security_warning(warning: SecurityWarning, method: Method) -> String {
    let advice = match method {
        Method::Directory | Method::Provider => {
            "change the password of your organisation account, and check your devices in Settings"
        }
        Method::Password | Method::Link => "change your password and check your devices in Settings",
    };
    format!("{} If that was not you, {advice}.", warning.describe(&day_and_time(warning.time_ms)))
}

pub fn two_factor_is_on(count: &dyn Display) -> String {
    format!("It is on. Recovery codes left: {count}. For new ones, turn it off and on.")
}

pub fn scan_or_enter_key(key: &dyn Display) -> String {
    format!("Set up two-factor authentication. Scan this with an authenticator app, or enter the key:\n{key}")
}

pub fn with_directory(name: &dyn Display) -> String {
    format!("Log in with your {name} account")
}

pub fn with_provider(name: &dyn Display) -> String {
    format!("Log in with {name}")
}

pub fn log_in_as(name: &dyn Display) -> String {
    format!("This link logs you in as {name}.")
}

pub fn link_account(name: &dyn Display) -> String {
    format!("Log in to link {name} to your organisation account.")
}
