//! Form for logging in and signing up.

use wire::limits::NAME_CHARS_MAX;
use wire::v2::Code;

use super::{App, strings};
use crate::command::Failure;
use crate::model::LinkState;

/// Field of the login form to which an error belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoginField {
    /// The username field.
    Username,
    /// The password field.
    Password,
    /// The form as a whole.
    Form,
}

/// State of the login form.
#[derive(Debug, Default)]
pub struct LoginForm {
    /// True if the form makes an account.
    pub is_signup: bool,
    /// True until the answer to the form has come.
    pub waiting: bool,
    /// Error in the form, with the field that it belongs to.
    pub error: Option<(LoginField, String)>,
}

impl LoginForm {
    /// Checks the input before it is sent. Returns the first error, with its field.
    pub fn check(&self, username: &str, password: &str) -> Option<(LoginField, String)> {
        let wrong = |field, text: &str| Some((field, text.to_owned()));
        let chars = username.chars().count();
        if username.is_empty() {
            return wrong(LoginField::Username, "Enter a username.");
        }
        if self.is_signup && chars > NAME_CHARS_MAX {
            return wrong(LoginField::Username, &format!("{chars} characters; the maximum is {NAME_CHARS_MAX}."));
        }
        if password.is_empty() {
            return wrong(LoginField::Password, "Enter a password.");
        }
        None
    }

    /// Shows a refusal at the field that it belongs to.
    pub fn refused(&mut self, failure: &Failure) {
        self.waiting = false;
        let code = match failure {
            Failure::Refused(refusal) => Some(refusal.code),
            _ => None,
        };
        let other = strings::failure(failure);
        let (field, text) = match code {
            Some(Code::NameTaken) => (LoginField::Username, "Username taken. Choose another, or log in."),
            Some(Code::NameRefused | Code::NoSuchUser) => (LoginField::Username, &*other),
            Some(Code::BadCredentials | Code::WrongPassword) => (LoginField::Password, "Wrong username or password."),
            Some(Code::SignupClosed) => (LoginField::Form, "Sign-up is disabled. Contact the administrator."),
            _ => (LoginField::Form, &*other),
        };
        self.error = Some((field, text.to_owned()));
    }
}

impl App {
    /// Why a user who was logged in has to log in again.
    pub fn why_login(&self) -> Option<String> {
        match (&self.model.account, &self.model.link.state) {
            (Some(_), LinkState::LogInNeeded { why }) => Some(strings::sentence(why)),
            _ => None,
        }
    }

    /// Why nobody can log in at the moment.
    pub fn why_login_unavailable(&self) -> Option<String> {
        let why = strings::sentence(self.model.link.why()?);
        let given_up = matches!(self.model.link.state, LinkState::Stopped { .. });
        Some(if given_up { why } else { format!("{why} Retrying…") })
    }
}
