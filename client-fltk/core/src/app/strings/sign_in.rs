//! Texts about the organisation's accounts, login links and two-factor authentication.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const TWO_FACTOR: &str = "Two-factor authentication";
pub const TWO_FACTOR_ABOUT: &str = "A login then also needs a code from an authenticator app on your phone. Turning it on logs out your other devices.";
pub const TWO_FACTOR_AT_PROVIDER: &str = "Your organisation's sign-in provider takes care of this.";
pub const TWO_FACTOR_LEVEL_ABOUT: &str = "From their next login on.";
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

pub fn two_factor_is_on(count: &dyn Display) -> String {
    format!("It is on. Recovery codes left: {count}. For new ones, turn it off and on.")
}

pub fn scan_or_enter_key(key: &dyn Display) -> String {
    format!("Set up two-factor authentication. Scan this with an authenticator app, or enter the key {key}")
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
