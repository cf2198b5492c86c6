//! Strings of the login page.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const INVALID_LINK: &str =
    "This link is no longer valid. It was used up, has expired or was revoked. Ask for a new one.";
pub const ENTER_A_PASSWORD: &str = "Enter a password.";
pub const USERNAME_TAKEN: &str = "Username taken. Choose another, or log in.";
pub const WRONG_USERNAME_OR_PASSWORD: &str = "Wrong username or password.";
pub const SIGNUP_CLOSED: &str = "Sign-up is closed, even with an invitation. Tell an administrator.";
pub const SIGNUP_NEEDS_INVITATION: &str = "Sign-up needs an invitation. Ask an administrator for a link, and open it.";
pub const ACCOUNT_SUSPENDED: &str = "This account is suspended. Contact an administrator.";
pub const CREATE_THE_ADMINISTRATOR_ACCOUNT: &str = "Create the administrator account";
pub const YOU_ARE_INVITED: &str = "You are invited";
pub const CHECKING_THE_LINK: &str = "Checking the link…";
pub const WAITING_FOR_A_SERVER: &str = "Waiting for a server…";
pub const SETTING_THE_PASSWORD: &str = "Setting the password…";
pub const SET_PASSWORD: &str = "Set password";
pub const SIGNING_UP: &str = "Signing up…";
pub const SIGN_UP: &str = "Sign up";
pub const LOGGING_IN: &str = "Logging in…";
pub const CREATE_ACCOUNT: &str = "Create account";
pub const NEW_PASSWORD: &str = "New password";
pub const PASSWORD: &str = "Password";
pub const REMEMBERED_IT: &str = "Remembered it?";
pub const HAVE_AN_ACCOUNT: &str = "Have an account?";
pub const NO_ACCOUNT_YET: &str = "No account yet?";
pub const READ_OFFLINE: &str = "Read offline";
pub const REVIEW_UNSENT: &str = "Review";
pub const FORGOT_PASSWORD: &str = "Forgot password?";
pub const FORGOT_PASSWORD_HELP: &str =
    "Ask an administrator for a reset link. It lets you choose a new password, and you keep your messages.";
pub const ASK_FOR_AN_INVITATION: &str = "No account yet? Ask for an invitation.";

pub fn unconfirmed_messages(messages: &dyn Display) -> String {
    format!("{messages} could not be sent because this device was logged out.")
}

pub fn name_too_long(chars: &dyn Display, name_chars_max: &dyn Display) -> String {
    format!("{chars} characters; the maximum is {name_chars_max}.")
}

pub fn link_for_other_account(name: &dyn Display) -> String {
    format!("You are already logged in as @{name}. To use this link for another account, log out first.")
}

pub fn link_unchecked(why: &dyn Display) -> String {
    format!("The link cannot be checked. {why}")
}

pub fn choose_password_for(username: &dyn Display) -> String {
    format!("Choose a new password for {username}")
}

pub fn invited_by(username: &dyn Display) -> String {
    format!("You are invited by {username}")
}

pub fn retrying(why: &dyn Display) -> String {
    format!("{why} Retrying…")
}

pub fn invited_to(rooms: &dyn Display) -> String {
    format!("You are invited to {rooms}")
}
