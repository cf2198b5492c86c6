//! Strings of the login page.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr, tr_plural};

pub const INVALID_LINK: Text =
    text!("This link is no longer valid. It was used up, has expired or was revoked. Ask for a new one.");
pub const ENTER_A_PASSWORD: Text = text!("Enter a password.");
pub const USERNAME_TAKEN: Text = text!("Username taken. Choose another, or log in.");
pub const WRONG_USERNAME_OR_PASSWORD: Text = text!("Wrong username or password.");
pub const SIGNUP_CLOSED: Text = text!("Sign-up is closed, even with an invitation. Tell an administrator.");
pub const SIGNUP_NEEDS_INVITATION: Text =
    text!("Sign-up needs an invitation. Ask an administrator for a link, and open it.");
pub const ACCOUNT_SUSPENDED: Text = text!("This account is suspended. Contact an administrator.");
pub const CREATE_THE_ADMINISTRATOR_ACCOUNT: Text = text!("Create the administrator account");
pub const YOU_ARE_INVITED: Text = text!("You are invited");
pub const CHECKING_THE_LINK: Text = text!("Checking the link…");
pub const WAITING_FOR_A_SERVER: Text = text!("Waiting for a server…");
pub const SETTING_THE_PASSWORD: Text = text!("Setting the password…");
pub const SET_PASSWORD: Text = text!("Set password");
pub const SIGNING_UP: Text = text!("Signing up…");
pub const SIGN_UP: Text = text!("Sign up");
pub const LOGGING_IN: Text = text!("Logging in…");
pub const CREATE_ACCOUNT: Text = text!("Create account");
pub const NEW_PASSWORD: Text = text!("New password");
pub const PASSWORD: Text = text!("Password");
pub const REMEMBERED_IT: Text = text!("Remembered it?");
pub const HAVE_AN_ACCOUNT: Text = text!("Have an account?");
pub const NO_ACCOUNT_YET: Text = text!("No account yet?");
pub const READ_OFFLINE: Text = text!("Read offline");
pub const REVIEW_UNSENT: Text = text!("Review");
pub const FORGOT_PASSWORD: Text = text!("Forgot password?");
pub const FORGOT_PASSWORD_HELP: Text =
    text!("Ask an administrator for a reset link. It lets you choose a new password, and you keep your messages.");
pub const ASK_FOR_AN_INVITATION: Text = text!("No account yet? Ask for an invitation.");

pub fn unconfirmed_messages(count: u64) -> String {
    tr_plural!(
        count,
        "{count} message could not be sent because this device was logged out.",
        "{count} messages could not be sent because this device was logged out."
    )
}

pub fn name_too_long(count: u64, maximum: &dyn Display) -> String {
    tr_plural!(
        count,
        "{count} character; the maximum is {maximum}.",
        "{count} characters; the maximum is {maximum}.",
        maximum
    )
}

pub fn link_for_other_account(name: &dyn Display) -> String {
    tr!("You are already logged in as @{name}. To use this link for another account, log out first.", name)
}

pub fn link_on_used_device(name: &dyn Display) -> String {
    tr!(
        "This device holds the messages of @{name}. To use this link for another account, remove them with Log out.",
        name
    )
}

pub fn link_unchecked(why: &dyn Display) -> String {
    tr!("The link cannot be checked. {why}", why)
}

pub fn choose_password_for(username: &dyn Display) -> String {
    tr!("Choose a new password for {username}", username)
}

pub fn invited_by(username: &dyn Display) -> String {
    tr!("You are invited by {username}", username)
}

pub fn retrying(why: &dyn Display) -> String {
    tr!("{why} Retrying…", why)
}

pub fn invited_to(rooms: &dyn Display) -> String {
    tr!("You are invited to {rooms}", rooms)
}
