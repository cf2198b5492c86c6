//! Texts about the organisation's accounts, login links and two-factor authentication.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr};
use wire::v2::request::Method;

use super::day_and_time;
use crate::model::SecurityWarning;

pub const TWO_FACTOR: Text = text!("Two-factor authentication");
pub const TWO_FACTOR_ABOUT: Text = text!(
    "A login then also needs a code from an authenticator app on your phone. Turning it on logs out your other devices."
);
pub const TWO_FACTOR_AT_PROVIDER: Text = text!("Your organisation's sign-in provider takes care of this.");
pub const TWO_FACTOR_ADMINS_ABOUT: Text = text!("At once: no administration without it.");
pub const TWO_FACTOR_ALL_ABOUT: Text = text!("Administrators at once, others at next login.");
pub const OWN_TWO_FACTOR_MISSING: Text = text!(
    "You have no two-factor authentication yourself. As soon as it is required, you cannot administer until you set it up."
);
pub const TWO_FACTOR_OPTIONAL: Text = text!("Optional");
pub const TWO_FACTOR_ADMINS: Text = text!("Required of administrators");
pub const TWO_FACTOR_ALL: Text = text!("Required of everybody");
pub const AUTHENTICATOR_QR: Text = text!("QR code for an authenticator app");
pub const ONE_TIME_CODE: Text = text!(context: "one-time code", "Code");
pub const ENTER_THE_CODE: Text = text!("Enter the code from your authenticator app, or a recovery code.");
pub const RECOVERY_CODES: Text = text!("Recovery codes");
pub const RECOVERY_CODES_ABOUT: Text = text!(
    "Two-factor authentication is on. Keep these codes away from your phone. Each replaces it for one login. They are shown only now."
);
pub const COPY_CODES: Text = text!("Copy codes");
pub const CONFIRM_IT_IS_YOU: Text = text!("Log in again to confirm that it is you.");
pub const CHOOSE_ANOTHER_NAME: Text = text!(
    "Your usual username is not available here. If that account is yours, ask an administrator to link it. Otherwise choose another."
);
pub const USE_LOCAL_ACCOUNT: Text = text!("Use a local account");
pub const LINK_A_DEVICE: Text = text!("Link a device");
pub const LINK_A_DEVICE_ABOUT: Text = text!(
    "Scan this on your phone, or paste it under Open a link in the desktop app. It logs in as you, once, within 2 minutes. Never send it to anybody."
);
pub const LOGIN_LINK: Text = text!("Login link");
pub const LOGIN_LINK_QR: Text = text!("QR code of the login link");
pub const LOG_IN_BY_BROWSER: Text =
    text!("Log in in your browser, and copy the link from Settings, Link a device. Then choose Open a link below.");
pub const FORGOT_DIRECTORY_PASSWORD: Text =
    text!("It is the same as for your organisation's other services. Ask whoever runs those.");
pub const PROVIDER_REFUSED: Text = text!("The login was cancelled or refused. Try again.");
pub const PROVIDER_STATE_WRONG: Text = text!("This login was not started in this tab. Try again.");
pub const MANAGED_ACCOUNT: Text = text!("Your organisation manages your account and its password.");
pub const LOGIN_EXPIRES: Text = text!("Your login expires soon. Log in again to renew it; your messages stay.");
pub const NEW_USERNAME: Text = text!("Username for this chat");

pub const CONFIRM_IDENTITY_TITLE: Text = text!("Confirm that it is you");
pub const LOG_IN_AGAIN: Text = text!("Log in again");
pub const PROVIDER_LOGIN_NEEDED: Text = text!("This needs a recent login. Log in again, and then repeat this step.");
pub const WRITE_NEEDS_PASSWORD: Text = text!("It needs your password, so try again.");
pub const READ_NEEDS_PASSWORD: Text = text!("This needs your password. Try again to enter it.");
pub const REPEAT_AFTER_LOGIN: Text = text!("You are logged in again, so you can repeat it now.");
pub const PROVIDER_DID_NOT_CONFIRM: Text = text!(
    "Your sign-in provider did not confirm that you have entered your password. Ask whoever runs the servers for a login link."
);
pub const ENROLMENT_NEEDED: Text = text!("Administrators need two-factor authentication here. Set it up to continue.");
pub const SET_UP: Text = text!("Set up");

pub const RECENT_ACTIVITY: Text = text!("Recent activity");
pub const EVENT_WRONG_CODE: Text = text!("Right password, but wrong code");
pub const EVENT_ENROLLED: Text = text!("Turned on");
pub const EVENT_REMOVED: Text = text!("Turned off");
pub const EVENT_RESET: Text = text!("Reset by an administrator");

pub const DIRECTORY_TAG: Text = text!("directory");
pub const PROVIDER_TAG: Text = text!("single sign-on");
pub const TWO_FACTOR_TAG: Text = text!("two-factor");
pub const LOGINS_PAUSED: Text = text!("Logins paused");
pub const LOGINS_PAUSED_ABOUT: Text = text!("Logins on new devices are paused, because of too many wrong passwords.");
pub const RESUME_LOGINS: Text = text!("Resume logins");
pub const LOGINS_RESUMED: Text = text!("Logins are no longer paused.");
pub const RESET_TWO_FACTOR: Text = text!("Reset two-factor authentication");
pub const RESET_TWO_FACTOR_ITEM: Text = text!("Reset two-factor authentication…");
pub const RESET_TWO_FACTOR_TITLE: Text = text!("Reset two-factor authentication?");

/// Reports a write that was not made. `purpose` is from [`purpose`](super::purpose).
pub fn not_saved(purpose: &str, advice: &str) -> String {
    format!("{} {purpose} {advice}", text!("Not saved:"))
}

pub fn reset_two_factor_question(name: &dyn Display) -> String {
    tr!(
        "This turns off two-factor authentication for {name}, and logs out all their devices. Their password alone is \
         then enough to log in, so make sure that they have asked for this. If somebody else had turned it on, \
         that person knows the password, so it must be changed too.",
        name
    )
}

pub fn name_in_directory(name: &dyn Display) -> String {
    tr!("“{name}” in the directory", name)
}

pub fn name_at_provider(name: &dyn Display) -> String {
    tr!("“{name}” at the provider", name)
}

pub fn other_name_at_source(username: &dyn Display, name: &dyn Display) -> String {
    tr!("The names differ: @{username} is “{name}” in your organisation.", username, name)
}

/// Tells an administrator how an account logs in. `name` is its name in the directory or at the provider, or empty.
pub fn account_login(method: Method, name: &str, has_second_factor: bool) -> String {
    let login = match (method, name) {
        (Method::Provider, "") => return tr!("Logs in with single sign-on."),
        (Method::Provider, _) => return tr!("Logs in with single sign-on as “{name}”.", name),
        (Method::Directory, "") => tr!("Logs in with the directory."),
        (Method::Directory, _) => tr!("Logs in with the directory as “{name}”.", name),
        (Method::Password | Method::Link, _) => tr!("Logs in with a password."),
    };
    let second_factor = if has_second_factor {
        text!("Two-factor authentication is on.")
    } else {
        text!("Two-factor authentication is off.")
    };
    format!("{login} {second_factor}")
}

/// Warns the owner of an account, who logs in by `method`.
pub fn security_warning(warning: SecurityWarning, method: Method) -> String {
    let advice = match method {
        Method::Directory | Method::Provider => {
            text!(
                "If that was not you, change the password of your organisation account, and check your devices in Settings."
            )
        }
        Method::Password | Method::Link => {
            text!("If that was not you, change your password and check your devices in Settings.")
        }
    };
    format!("{} {advice}", warning.describe(&day_and_time(warning.time_ms)))
}

pub fn two_factor_is_on(count: &dyn Display) -> String {
    tr!("It is on. Recovery codes left: {count}. For new ones, turn it off and on.", count)
}

pub fn scan_or_enter_key(key: &dyn Display) -> String {
    let instruction = text!("Set up two-factor authentication. Scan this with an authenticator app, or enter the key:");
    format!("{instruction}\n{key}")
}

pub fn with_directory(name: &dyn Display) -> String {
    tr!("Log in with your {name} account", name)
}

pub fn with_provider(name: &dyn Display) -> String {
    tr!("Log in with {name}", name)
}

pub fn log_in_as(name: &dyn Display) -> String {
    tr!("This link logs you in as {name}.", name)
}

pub fn link_account(name: &dyn Display) -> String {
    tr!("Log in to link {name} to your organisation account.", name)
}

pub fn two_factor_reset(name: &dyn Display) -> String {
    tr!("{name} no longer has two-factor authentication, and is logged out.", name)
}
