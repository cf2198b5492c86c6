//! The state of the login form, its inputs and its requests.

use wire::limits::{NAME_CHARS_MAX, VIEW_LIMIT_MAX};
use wire::v2::Code;
use wire::v2::reply::OwnedChallenge;
use wire::v2::request::Method;

use crate::admin::{Invitation, SignupMode, password_too_short};
use crate::app::base::{Action, CacheUpdate, Cmd, Confirmation, Intent, Outcome, Output, Reply, Request, Screen};
use crate::app::context::Context;
use crate::app::describe::invitations;
use crate::app::strings;
use crate::command::{Answer, Command, Credentials, Failure, Password};
use crate::model::{Person, Text};
use crate::qr::QrCode;
use crate::secret::Secret;

/// State of the login form. The texts of its fields stay in the view until they are submitted.
#[derive(Debug, Default)]
pub struct Login {
    /// True if the form makes an account.
    pub is_signup: bool,
    /// True if the password is shown as it is typed.
    pub shows_password: bool,
    /// What is wrong with the form.
    pub error: Option<LoginError>,
    /// True if a user who is logged out has asked for the login form instead of reading the stored messages.
    pub(in crate::app) is_wanted: bool,
    /// Why a user who is logged in sees the page.
    pub(super) intent: Option<Intent>,
    /// What the root needs in order to carry on after a visit to the provider. The form only passes it along.
    pub(super) resumption: Text,
    pub(super) link: Link,
    pub(super) chosen_method: Option<Method>,
    pub(super) step: Step,
    /// What was entered so far. Each step sends all of it again.
    pub(super) entered: Box<Credentials>,
    pub(super) login_request: Request,
    pub(super) challenge_request: Request,
}

/// Field of the login form to which an error belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoginField {
    /// The username field.
    Username,
    /// The last field, which is usually for the password.
    Password,
    /// The form as a whole.
    Form,
}

/// Text below a field of the login form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoginError {
    /// Where it is shown.
    pub field: LoginField,
    /// One or two sentences.
    pub text: String,
    /// True if the text is advice rather than an error.
    pub is_advice: bool,
}

/// What the user does on the login page.
#[derive(Debug, Clone, PartialEq)]
pub enum Input {
    /// Submits the form.
    Submit {
        /// Text of the first field.
        username: String,
        /// Text of the field for the display name.
        nickname: String,
        /// Text of the last field. That is the password, and in a later step a code or a name.
        password: Text,
    },
    /// Switches between signing up and logging in, or cancels a later step.
    SwitchForm,
    /// Chooses another way to log in.
    Choose(Method),
    /// Asks how to get a new password.
    ForgotPassword,
    /// Copies the key of a new second factor, for an authenticator that cannot scan this screen.
    CopyKey,
    /// Shows the password, or hides it again.
    TogglePassword,
    /// A user who is logged out wants to log in.
    Open,
    /// Returns to the messages on this device.
    Close,
    /// The browser is back from the provider.
    Returned {
        /// The text of [`Cmd::Redirect`].
        kept: Text,
        /// The parameter `state` of its address.
        state: String,
        /// The parameter `code` of its address; empty if the provider has refused.
        code: Text,
    },
}

/// What is known about the code in the link that the user has opened.
#[derive(Debug, Default)]
pub(super) enum Link {
    /// The link had no code, or the code has been dealt with.
    #[default]
    None,
    Pending(Secret, Request),
    /// No server has answered, for this reason.
    Failed(Secret, String),
    Valid(Secret, Box<Invitation>),
    /// The code cannot be used, for this reason.
    Invalid(String),
}

/// What the last field asks for.
#[derive(Debug, Default)]
pub(super) enum Step {
    /// The password, if the method has one.
    #[default]
    First,
    /// A user name, because the one from the directory or provider is taken.
    Name,
    /// A one-time code.
    Code,
    /// The first code of a new second factor.
    Enrol(Box<OwnedChallenge>, Option<QrCode>),
}

impl LoginError {
    pub(super) fn fault(field: LoginField, text: impl Into<String>) -> Self {
        Self { field, text: text.into(), is_advice: false }
    }

    pub(super) fn advice(text: &str) -> Self {
        Self { field: LoginField::Form, text: text.to_owned(), is_advice: true }
    }
}

impl Login {
    /// The form with which a client starts.
    pub(in crate::app) fn new(cx: Context<'_>) -> Self {
        Self { is_signup: cx.model.account.is_none() && is_signup_open(cx), ..Self::default() }
    }

    /// The form in which a user who is logged in proves again who they are.
    pub(in crate::app) fn again(intent: Intent) -> Self {
        Self { intent: Some(intent), ..Self::default() }
    }

    /// Like [`Login::again`], but goes to the provider at once. `resumption` must be a single line.
    pub(in crate::app) fn again_at_provider(resumption: String, cx: Context<'_>, out: &mut Output) -> Self {
        let mut login = Self { resumption: resumption.into(), ..Self::again(Intent::Confirm) };
        login.choose(Method::Provider, cx, out);
        login
    }

    /// The form for the user's own password reset link or login link.
    pub(in crate::app) fn with_link(code: Secret, invitation: Box<Invitation>) -> Self {
        Self { link: Link::Valid(code, invitation), ..Self::default() }
    }

    /// Whether the form has to be shown although the user is logged in.
    pub(in crate::app) fn interrupts_session(&self) -> bool {
        self.intent.is_some() || self.link_owner().is_some()
    }

    /// Whether the form reauthenticates the account that is logged in. Such a form ends when that login ends.
    pub(in crate::app) fn is_reauthenticating(&self) -> bool {
        self.intent.is_some()
    }

    /// Whether the form was submitted and is not answered yet.
    pub fn is_waiting(&self) -> bool {
        self.login_request.is_waiting() || self.challenge_request.is_waiting()
    }

    pub(super) fn invitation(&self) -> Option<&Invitation> {
        if let Link::Valid(_, invitation) = &self.link { Some(invitation) } else { None }
    }

    /// Code of a valid link.
    pub(super) fn code(&self) -> Option<&Secret> {
        if let Link::Valid(code, _) = &self.link { Some(code) } else { None }
    }

    /// User whose reset link or login link was opened.
    pub(super) fn link_owner(&self) -> Option<&Person> {
        self.invitation()?.person.as_ref()
    }

    /// Whether the form creates the first administrator.
    pub(super) fn creates_admin(&self) -> bool {
        self.is_signup && self.invitation().is_some_and(|invitation| invitation.admin)
    }

    pub(super) fn is_first_step(&self) -> bool {
        matches!(self.step, Step::First)
    }

    pub(super) fn may_sign_up(&self, cx: Context<'_>) -> bool {
        is_signup_open(cx) || !matches!(self.link, Link::None | Link::Invalid(_))
    }

    /// Asks what the code of a link is for.
    pub(in crate::app) fn look_up(&mut self, code: Secret, out: &mut Output) {
        let mut request = Request::default();
        request.ask(Command::Invitation(code.clone()), out);
        let link = Link::Pending(code, request);
        *self = Self { is_signup: self.is_signup, is_wanted: self.is_wanted, link, ..Self::default() };
    }

    /// Shows why a link cannot be used.
    pub(in crate::app) fn refuse_link(&mut self, why: String) {
        self.link = Link::Invalid(why);
    }

    /// Switches from signing up to logging in if the cluster's settings do not allow the user to sign up.
    pub(in crate::app) fn handle_about(&mut self, cx: Context<'_>) {
        self.is_signup &= self.is_waiting() || self.may_sign_up(cx);
    }

    pub(in crate::app) fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) {
        match input {
            // The reply is applied to the form that is shown, so the form must not change while a request is in flight.
            Input::Submit { .. } | Input::SwitchForm | Input::Choose(_) if self.is_waiting() => {}
            Input::Submit { username, nickname, password } => self.submit(&username, &nickname, &password, cx, out),
            Input::SwitchForm => {
                self.switch_form();
                out.push(Cmd::FocusTop);
            }
            Input::Choose(method) => self.choose(method, cx, out),
            Input::ForgotPassword => {
                let help = match self.method(cx) {
                    Method::Directory => strings::FORGOT_DIRECTORY_PASSWORD.tr(),
                    _ => strings::FORGOT_PASSWORD_HELP.tr(),
                };
                self.error = Some(LoginError::advice(help));
            }
            Input::CopyKey => {
                if let Step::Enrol(challenge, _) = &self.step {
                    out.push(Cmd::Copy(challenge.secret.as_str().into()));
                    self.error = Some(LoginError::advice(strings::COPIED.tr()));
                }
            }
            Input::TogglePassword => {
                self.shows_password = !self.shows_password;
                out.push(Cmd::FocusTop);
            }
            Input::Open => *self = Self { is_wanted: true, ..Self::default() },
            Input::Close => *self = Self::default(),
            Input::Returned { kept, state, code } => self.handle_returned(&kept, &state, &code, cx, out),
        }
    }

    /// Switches between logging in and signing up. An invitation stays, in case the user switches back.
    fn switch_form(&mut self) {
        if self.link_owner().is_some() || !self.is_first_step() {
            let chosen_method = self.chosen_method.filter(|&method| method != Method::Link);
            *self = Self { chosen_method, is_wanted: self.is_wanted, ..Self::default() };
            return;
        }
        if self.invitation().is_none() {
            self.link = Link::None;
        }
        self.is_signup = !self.is_signup;
        self.error = None;
    }

    fn submit(&mut self, username: &str, nickname: &str, password: &str, cx: Context<'_>, out: &mut Output) {
        match &self.link {
            Link::Pending(..) => return,
            Link::Failed(code, _) => return self.look_up(code.clone(), out),
            Link::None | Link::Valid(..) | Link::Invalid(_) => {}
        }
        if self.method(cx) != Method::Password || !self.is_first_step() || self.intent.is_some() {
            return self.submit_step(username, password, cx, out);
        }
        let username = self.link_owner().map_or(username.trim(), |owner| &owner.username).to_owned();
        self.error = self.check(&username, password, cx.password_length());
        if self.error.is_some() {
            return;
        }
        // A second factor may be asked for next, and is sent together with these.
        self.entered = Credentials::new(Method::Password, &username, password);
        let password = Password::of(password);
        let command = match self.code().cloned() {
            Some(code) if self.link_owner().is_some() => Command::Reset { code, username, password },
            invitation if self.is_signup => {
                Command::SignUp { username, nickname: nickname.trim().to_owned(), password, invitation }
            }
            _ => Command::LogIn { username, password },
        };
        self.login_request.ask(command, out);
    }

    /// Checks the input before it is sent. Returns the first error.
    fn check(&self, username: &str, password: &str, length_min: u64) -> Option<LoginError> {
        let chars = username.chars().count();
        if username.is_empty() {
            return Some(LoginError::fault(LoginField::Username, strings::ENTER_A_USERNAME.tr()));
        }
        if self.is_signup && chars > NAME_CHARS_MAX {
            return Some(LoginError::fault(
                LoginField::Username,
                strings::name_too_long(chars as u64, &NAME_CHARS_MAX),
            ));
        }
        if password.is_empty() {
            return Some(LoginError::fault(LoginField::Password, strings::ENTER_A_PASSWORD.tr()));
        }
        let is_new = self.is_signup || self.link_owner().is_some();
        let too_short = password_too_short(password, length_min).filter(|_| is_new)?;
        Some(LoginError::fault(LoginField::Password, too_short))
    }

    pub(in crate::app) fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) {
        if let Link::Pending(code, request) = &mut self.link
            && let Some(outcome) = request.claim(reply)
        {
            let code = code.clone();
            self.handle_lookup(code, outcome, cx, out);
        }
        match self.challenge_request.claim(reply) {
            Some(Ok(Answer::Challenge(challenge))) => self.handle_challenge(challenge, cx, out),
            Some(Err(failure)) => self.show_refusal(&failure, self.method(cx)),
            Some(Ok(_)) | None => {}
        }
        match self.login_request.claim(reply) {
            Some(outcome) if self.begin_next_step(&outcome, out) => {}
            Some(Ok(_)) => self.finish(out),
            Some(Err(failure)) => self.show_refusal(&failure, self.method(cx)),
            None => {}
        }
    }

    fn handle_lookup(&mut self, code: Secret, outcome: Outcome, cx: Context<'_>, out: &mut Output) {
        self.link = match invitations::usable(outcome, cx.model) {
            Ok(invitation) => {
                self.is_signup =
                    invitation.person.is_none() && (cx.model.account.is_none() || !invitations::has_rooms(&invitation));
                Link::Valid(code, invitation)
            }
            Err(invitations::Unusable::Invalid(why)) => {
                // Most likely the user has used the link before, and so has an account.
                self.is_signup = false;
                Link::Invalid(why)
            }
            Err(invitations::Unusable::Unchecked(why)) => Link::Failed(code, why),
        };
        out.push(Cmd::FocusTop);
    }

    /// Empties the form after a successful login, and shows what the user has logged in for.
    fn finish(&mut self, out: &mut Output) {
        let finished = std::mem::take(self);
        let is_new_account = finished.is_signup && finished.link_owner().is_none();
        if is_new_account {
            // The node's default view limit is that of the original server, whose clients expect it. Raise it to the
            // maximum.
            out.send_quietly(Command::view_limit(VIEW_LIMIT_MAX.into()));
        }
        out.act(Action::Cache(CacheUpdate::RefreshSecurity));
        let greeting = match finished.invitation() {
            _ if !is_new_account => None,
            Some(invitation) if invitation.admin => Some(Action::BeginSetup),
            Some(invitation) => Some(Action::Welcome(invitation.conversations.clone())),
            None => Some(Action::Welcome(Vec::new())),
        };
        out.act(Action::Confirm(Confirmation::LoggedIn {
            is_again: finished.intent.is_some(),
            resumption: finished.resumption,
        }));
        match (finished.step, finished.intent, finished.link) {
            (Step::Enrol(challenge, _), ..) => {
                out.act(Screen::RecoveryCodes(challenge.recovery_codes.join("\n").into()));
            }
            (_, Some(Intent::TwoFactor(_)), _) => out.act(Screen::TwoFactor),
            (_, Some(Intent::Link), _) => out.act(Screen::LinkDevice),
            // An existing account has yet to accept the invitation.
            (_, _, Link::Valid(code, invitation)) if !is_new_account && invitations::has_rooms(&invitation) => {
                out.act(Screen::Code(code));
            }
            _ => {}
        }
        if let Some(greeting) = greeting {
            out.act(greeting);
        }
    }

    /// Shows a refusal at the field that it belongs to.
    fn show_refusal(&mut self, failure: &Failure, method: Method) {
        let own_words = strings::error(&failure.to_string());
        let code = if let Failure::Refused(refusal) = failure { Some(refusal.code) } else { None };
        let (field, text) = match code {
            Some(Code::NameTaken) => (LoginField::Username, strings::USERNAME_TAKEN.tr()),
            Some(Code::NameRefused | Code::NoSuchUser) => (LoginField::Username, &*own_words),
            // A directory does not check the password of a locked account, and the server's words allow for that.
            Some(Code::BadCredentials) if method == Method::Directory => (LoginField::Password, &*own_words),
            Some(Code::BadCredentials) if self.intent.is_some() => {
                (LoginField::Password, strings::INCORRECT_PASSWORD.tr())
            }
            Some(Code::BadCredentials | Code::WrongPassword) => {
                (LoginField::Password, strings::WRONG_USERNAME_OR_PASSWORD.tr())
            }
            Some(Code::SignupClosed) if self.invitation().is_some() => (LoginField::Form, strings::SIGNUP_CLOSED.tr()),
            Some(Code::SignupClosed) => (LoginField::Form, strings::SIGNUP_NEEDS_INVITATION.tr()),
            Some(Code::WeakPassword) => (LoginField::Password, &*own_words),
            Some(Code::Suspended) => (LoginField::Form, strings::ACCOUNT_SUSPENDED.tr()),
            Some(Code::BadInvitation) => (LoginField::Form, strings::INVALID_LINK.tr()),
            _ => (LoginField::Form, &*own_words),
        };
        // A later step has only the last field.
        let field = if self.is_first_step() { field } else { LoginField::Password };
        self.error = Some(LoginError::fault(field, text));
    }
}

/// Whether anybody may sign up, or that is not known yet.
fn is_signup_open(cx: Context<'_>) -> bool {
    cx.about.is_none_or(|about| about.signup == SignupMode::Open.number())
}
