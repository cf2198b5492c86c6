//! Form for logging in and signing up, also with an invitation or a password reset link.

pub mod steps;

use wire::limits::NAME_CHARS_MAX;
use wire::v2::Code;
use wire::v2::request::Method;

use super::panel::admin::{Action, AdminScreen, QrCode};
use super::panel::state::Input;
use super::{App, Cmd, Msg, Page, Purpose, rooms, strings};
use crate::admin::{Invitation, Setting, SignupMode, password_too_short};
use crate::command::{Answer, Command, Failure};
use crate::model::{LinkState, Person};
use crate::secret::Secret;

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
    /// True if the password is shown as it is typed.
    pub shows_password: bool,
    /// True until the server has said whether sign-up is open, which decides the form.
    pub is_loading: bool,
    link: Lookup,
    pub(super) steps: steps::Steps,
}

/// What is known about the code in the link that the user has opened.
#[derive(Debug, Default)]
enum Lookup {
    /// The link had no code, or the code has been dealt with.
    #[default]
    None,
    Pending(Secret),
    /// No server has answered, for this reason.
    Failed(Secret, String),
    Valid(Secret, Box<Invitation>),
    /// The code cannot be used, for this reason.
    Invalid(String),
}

/// Texts and fields of the login page.
#[derive(Debug, Clone, PartialEq)]
pub struct LoginView {
    /// Name of the organisation, or else of the product.
    pub title: String,
    /// Text under the title.
    pub head: String,
    /// True if that text reports a problem.
    pub is_error: bool,
    /// True if the form asks for a username.
    pub has_username: bool,
    /// True if the form asks for a nickname.
    pub has_nickname: bool,
    /// A code to scan, under that text.
    pub qr: Option<QrCode>,
    /// The other ways to log in, at most two, each with its label.
    pub methods: Vec<(Method, String)>,
    /// True if the form has its last field. That is for the password, and in a later step for a code or a name.
    pub has_password: bool,
    /// True if that field is for a password.
    pub is_concealed: bool,
    /// True if that is a new one.
    pub is_new_password: bool,
    /// Label of the last field.
    pub password: &'static str,
    /// Label of the button that submits the form.
    pub submit: &'static str,
    /// False while an answer is pending.
    pub can_submit: bool,
    /// Text below the form, and the label of the link to the other form if that can be used.
    pub switch: (&'static str, Option<&'static str>),
    /// Label of the link that posts [`Msg::ForgotPassword`], if the form logs in.
    pub forgot: Option<&'static str>,
    /// Label of the link that returns to the messages on this device; `None` if they were erased.
    pub leave: Option<&'static str>,
}

impl LoginView {
    /// Whether the page offers to delete the data of the account that was logged out.
    pub fn may_delete(&self) -> bool {
        self.leave != Some(strings::CANCEL)
    }
}

impl LoginForm {
    /// Forgets the link and the request in flight.
    pub(super) fn restart(&mut self, is_signup: bool) {
        *self = Self { is_signup, ..Self::default() };
    }

    /// Switches between logging in and signing up. An invitation stays, in case the user switches back.
    pub(super) fn switch(&mut self) {
        // The answer is taken to be for the form that is shown.
        if self.waiting {
            return;
        }
        if self.reset_of().is_some() || !self.steps.is_first() {
            let chosen = self.steps.chosen.filter(|&method| method != Method::Link);
            self.restart(false);
            self.steps.chosen = chosen;
            return;
        }
        if !matches!(self.link, Lookup::Valid(..)) {
            self.link = Lookup::None;
        }
        (self.is_signup, self.error) = (!self.is_signup, None);
    }

    /// Asks what the code of a link is for.
    pub(super) fn look_up(&mut self, code: Secret) -> Cmd {
        (self.link, self.steps) = (Lookup::Pending(code.clone()), steps::Steps::default());
        Cmd::Ask(Command::Invitation(code), Purpose::Invitation)
    }

    /// Repeats the lookup, if it has failed.
    pub(super) fn retry_lookup(&mut self) -> Option<Cmd> {
        let Lookup::Failed(code, _) = &self.link else { return None };
        Some(self.look_up(code.clone()))
    }

    /// Code of a valid link.
    pub(super) fn code(&self) -> Option<Secret> {
        if let Lookup::Valid(code, _) = &self.link { Some(code.clone()) } else { None }
    }

    fn invitation(&self) -> Option<&Invitation> {
        if let Lookup::Valid(_, invitation) = &self.link { Some(invitation) } else { None }
    }

    /// User whose reset link or login link was opened.
    pub(super) fn reset_of(&self) -> Option<&Person> {
        self.invitation()?.person.as_ref()
    }

    /// Whether the form creates the first administrator.
    pub(super) fn creates_admin(&self) -> bool {
        self.is_signup && self.invitation().is_some_and(|invitation| invitation.admin)
    }

    /// Checks the input before it is sent. Returns the first error, with its field.
    pub fn check(&self, username: &str, password: &str, length_min: u64) -> Option<(LoginField, String)> {
        let wrong = |field, text: &str| Some((field, text.to_owned()));
        let chars = username.chars().count();
        if username.is_empty() {
            return wrong(LoginField::Username, strings::ENTER_A_USERNAME);
        }
        if self.is_signup && chars > NAME_CHARS_MAX {
            return wrong(LoginField::Username, &strings::name_too_long(&chars, &NAME_CHARS_MAX));
        }
        if password.is_empty() {
            return wrong(LoginField::Password, strings::ENTER_A_PASSWORD);
        }
        let is_new = self.is_signup || self.reset_of().is_some();
        password_too_short(password, length_min).filter(|_| is_new).map(|text| (LoginField::Password, text))
    }

    /// Shows a refusal at the field that it belongs to.
    pub fn refused(&mut self, failure: &Failure) {
        self.waiting = false;
        let code = match failure {
            Failure::Refused(refusal) => Some(refusal.code),
            _ => None,
        };
        let other = strings::sentence(&failure.to_string());
        let (field, text) = match code {
            Some(Code::NameTaken) => (LoginField::Username, strings::USERNAME_TAKEN),
            Some(Code::NameRefused | Code::NoSuchUser) => (LoginField::Username, &*other),
            Some(Code::BadCredentials) if self.steps.intent.is_some() => {
                (LoginField::Password, strings::INCORRECT_PASSWORD)
            }
            Some(Code::BadCredentials | Code::WrongPassword) => {
                (LoginField::Password, strings::WRONG_USERNAME_OR_PASSWORD)
            }
            Some(Code::SignupClosed) if self.invitation().is_some() => (LoginField::Form, strings::SIGNUP_CLOSED),
            Some(Code::SignupClosed) => (LoginField::Form, strings::SIGNUP_NEEDS_INVITATION),
            Some(Code::WeakPassword) => (LoginField::Password, &*other),
            Some(Code::Suspended) => (LoginField::Form, strings::ACCOUNT_SUSPENDED),
            Some(Code::BadInvitation) => (LoginField::Form, strings::INVALID_LINK),
            _ => (LoginField::Form, &*other),
        };
        self.error = Some((if self.steps.is_first() { field } else { LoginField::Password }, text.to_owned()));
    }

    /// Whether [`LoginForm::error`] is advice, and no fault.
    pub fn is_advice(&self) -> bool {
        self.error.as_ref().is_some_and(|(_, text)| {
            [strings::FORGOT_PASSWORD_HELP, strings::FORGOT_DIRECTORY_PASSWORD, strings::LOG_IN_BY_BROWSER]
                .contains(&&**text)
        })
    }
}

pub(super) fn ask_about() -> Cmd {
    Cmd::Ask(Command::About, Purpose::About)
}

/// Handles the answer to [`ask_about`].
pub(super) fn described(app: &mut App, outcome: Result<Answer, Failure>) -> Vec<Cmd> {
    if let Ok(Answer::About(about)) = outcome {
        app.about = Some(about);
    }
    app.login.is_signup &= app.login.waiting || app.may_sign_up();
    Vec::from_iter(std::mem::take(&mut app.login.is_loading).then_some(Cmd::FocusFirst))
}

/// Handles the answer to the lookup of a code.
pub(super) fn looked_up(app: &mut App, outcome: Result<Answer, Failure>) -> Vec<Cmd> {
    let Lookup::Pending(code) = &app.login.link else { return Vec::new() };
    let (code, own) = (code.clone(), app.model.account.as_ref());
    let link = match (outcome, own) {
        (Ok(Answer::Invitation(found)), Some(_)) if has_rooms(&found) => {
            app.login.link = Lookup::Valid(code, found);
            return Vec::new();
        }
        (Ok(Answer::Invitation(found)), Some(own)) if found.person.as_ref().is_none_or(|one| one.user != own.user) => {
            let name = &own.username;
            Lookup::Invalid(strings::link_for_other_account(&name))
        }
        (Ok(Answer::Invitation(found)), _) => Lookup::Valid(code, found),
        (Err(Failure::Refused(refusal)), _) if refusal.code == Code::BadInvitation => {
            Lookup::Invalid(strings::INVALID_LINK.to_owned())
        }
        (Err(failure), _) => Lookup::Failed(code, strings::link_unchecked(&strings::sentence(&failure.to_string()))),
        (Ok(_), _) => Lookup::None,
    };
    match &link {
        Lookup::Valid(_, found) => app.login.is_signup = found.person.is_none(),
        // Somebody who is logged in does not see the form.
        Lookup::Invalid(why) | Lookup::Failed(_, why) if app.page() == Page::Main => {
            app.notice = Some(why.clone());
            app.login.link = Lookup::None;
            return Vec::new();
        }
        // Most likely the user has used the link before, and so has an account.
        Lookup::Invalid(_) => app.login.is_signup = false,
        Lookup::None | Lookup::Pending(_) | Lookup::Failed(..) => {}
    }
    app.login.link = link;
    vec![Cmd::FocusFirst]
}

fn has_rooms(invitation: &Invitation) -> bool {
    !invitation.admin && invitation.room_names.iter().any(|name| !name.is_empty())
}

/// Handles a successful sign-up, reset or login. After a login, the invitation is still to be accepted.
pub(super) fn entered(app: &mut App) {
    let LoginForm { is_signup, link, .. } = std::mem::take(&mut app.login);
    match link {
        Lookup::Valid(_, found) if has_rooms(&found) && is_signup => app.landing = found.conversations,
        Lookup::Valid(_, ref found) if has_rooms(found) => app.login.link = link,
        _ => {}
    }
}

/// The next step of an invitation, once the user is logged in: the offer to join its rooms, or the first of them.
pub(super) fn poll_invitation(app: &mut App) -> Option<Msg> {
    if app.page() == Page::Main && app.after_login.is_some() {
        return app.after_login.take();
    }
    if app.page() != Page::Main || !app.model.synced || app.login.waiting {
        return None;
    }
    let is_joined = |id: &u64| rooms::joined(&app.model, *id).is_some();
    if app.login.invitation().is_some_and(has_rooms)
        && let Lookup::Valid(code, found) = std::mem::take(&mut app.login.link)
    {
        if !found.conversations.iter().all(is_joined) {
            return Some(Msg::Panel(Input::Show(AdminScreen::Confirm(Action::Accept(code, found)).into())));
        }
        app.landing = found.conversations;
    }
    std::mem::take(&mut app.landing).into_iter().find(is_joined).map(Msg::Open)
}

/// Shows on the present page why a link cannot be used.
pub(super) fn refuse_link(app: &mut App, why: String) {
    match app.page() {
        Page::Server | Page::Broken => app.server = Some(why),
        Page::Login => app.login.link = Lookup::Invalid(why),
        Page::Main => app.notice = Some(why),
    }
}

/// Says what a valid link is for.
fn purpose(invitation: &Invitation) -> String {
    match (&invitation.person, &invitation.by) {
        (Some(person), _) => strings::choose_password_for(&person.username),
        _ if invitation.admin => strings::CREATE_THE_ADMINISTRATOR_ACCOUNT.to_owned(),
        (None, _) if has_rooms(invitation) => strings::invited_to(&invitation.room_names.join(", ")),
        (None, Some(by)) => strings::invited_by(&by.nickname),
        (None, None) => strings::YOU_ARE_INVITED.to_owned(),
    }
}

impl App {
    /// Whether anybody may sign up, or that is not known yet.
    pub(super) fn is_signup_open(&self) -> bool {
        self.about.as_ref().is_none_or(|about| about.signup == SignupMode::Open.number())
    }

    fn may_sign_up(&self) -> bool {
        self.is_signup_open() || !matches!(self.login.link, Lookup::None | Lookup::Invalid(_))
    }

    /// Fewest characters of a new password.
    pub(super) fn password_length(&self) -> u64 {
        let known =
            self.policy.map(|policy| policy.password_length).or(self.about.as_ref().map(|about| about.password_length));
        known.unwrap_or(Setting::PasswordLength.default_value())
    }

    /// Name of the organisation, or else of the product.
    pub fn organisation(&self) -> &str {
        self.about.as_ref().map(|about| &*about.name).filter(|name| !name.is_empty()).unwrap_or("Samira")
    }

    /// Describes the login page.
    pub fn login_view(&self) -> LoginView {
        let (form, unavailable) =
            (&self.login, self.why_login_unavailable().filter(|_| self.login.steps.intent.is_none()));
        let is_reset = form.reset_of().is_some();
        let submit = match (&form.link, form.waiting) {
            (Lookup::Pending(_), _) => strings::CHECKING_THE_LINK,
            (Lookup::Failed(..), _) => strings::TRY_AGAIN,
            (_, true) if unavailable.is_some() => strings::WAITING_FOR_A_SERVER,
            (_, true) if is_reset => strings::SETTING_THE_PASSWORD,
            (_, false) if is_reset => strings::SET_PASSWORD,
            (_, true) if form.is_signup => strings::SIGNING_UP,
            (_, false) if form.is_signup => strings::SIGN_UP,
            (_, true) => strings::LOGGING_IN,
            (_, false) => strings::LOG_IN,
        };
        let (head, is_error) = match (&self.prompt, &form.link, unavailable) {
            (Some(prompt), ..) => (prompt.texts().0, true),
            (_, Lookup::Failed(_, why), _) => (why.clone(), true),
            (_, _, Some(why)) => (why, true),
            (_, Lookup::Invalid(why), _) => (why.clone(), true),
            (_, Lookup::Valid(_, found), _) if is_reset || form.is_signup || has_rooms(found) => {
                (purpose(found), false)
            }
            _ if form.is_signup => (strings::CREATE_ACCOUNT.to_owned(), false),
            _ => (self.why_login().unwrap_or_else(|| strings::LOG_IN.to_owned()), false),
        };
        let mut view = LoginView {
            qr: None,
            methods: Vec::new(),
            has_password: true,
            is_concealed: true,
            is_new_password: is_reset || form.is_signup,
            title: self.organisation().to_owned(),
            forgot: (!is_reset && !form.is_signup).then_some(strings::FORGOT_PASSWORD),
            head,
            is_error,
            has_username: !is_reset,
            has_nickname: form.is_signup,
            password: if is_reset { strings::NEW_PASSWORD } else { strings::PASSWORD },
            submit,
            can_submit: !form.waiting && !matches!(form.link, Lookup::Pending(_)),
            switch: match () {
                () if is_reset => (strings::REMEMBERED_IT, Some(strings::LOG_IN)),
                () if form.is_signup => (strings::HAVE_AN_ACCOUNT, Some(strings::LOG_IN)),
                () if self.may_sign_up() => (strings::NO_ACCOUNT_YET, Some(strings::SIGN_UP)),
                () => (strings::ASK_FOR_AN_INVITATION, None),
            },
            leave: if is_reset {
                Some(strings::CANCEL)
            } else {
                (!self.model.is_revoked()).then_some(strings::READ_OFFLINE)
            },
        };
        steps::adapt(self, &mut view);
        view
    }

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
        Some(if given_up { why } else { strings::retrying(&why) })
    }
}
