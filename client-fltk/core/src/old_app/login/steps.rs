//! The choice of a method, and what may follow the password: a user name, a one-time code, or its enrolment.
//!
//! A user who is logged in confirms who they are by logging in again, on the same page.

use wire::v2::Code;
use wire::v2::reply::OwnedChallenge;
use wire::v2::request::Method;

use crate::command::{Answer, Command, Credentials, Failure};
use crate::limits::DAY_MS;
use crate::old_app::panel::admin::QrCode;
use crate::old_app::panel::state::{self, Screen, SecurityScreen};
use crate::old_app::{App, Cmd, LoginField, LoginView, Msg, Purpose, strings};
use crate::qr;

/// Time before the end of a login at which the user is warned.
const EXPIRY_WARNING_MS: u64 = 3 * DAY_MS;

/// Why a user logs in again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Intent {
    /// Only to have a recent login.
    Confirm,
    /// To create a login link.
    Link,
    /// To turn the second factor on (true) or off.
    TwoFactor(bool),
}

/// An input of this module.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    /// The user has chosen a method.
    Choose(Method),
    /// The user wants something that needs another login.
    Begin(Intent),
    /// The user wants a login link.
    LinkDevice,
    /// The browser is back from the provider, with the text of [`Cmd::Redirect`], and the `state` and `code` of its address.
    Returned([String; 3]),
}

#[derive(Debug, Default)]
enum Step {
    #[default]
    First,
    Name,
    Code,
    Enrol(Box<OwnedChallenge>, Option<QrCode>),
}

#[derive(Debug, Default)]
pub(in crate::old_app) struct Steps {
    pub(in crate::old_app) intent: Option<Intent>,
    pub(super) chosen: Option<Method>,
    step: Step,
    /// What was entered so far. Each step sends all of it again.
    pub(in crate::old_app) entered: Box<Credentials>,
}

impl App {
    /// How the user's account logs in, as far as that is known.
    pub fn method(&self) -> Method {
        self.security.and_then(|it| Method::from_number(it.method)).unwrap_or_default()
    }

    /// Whether the user can change the password and delete the account here.
    pub fn has_local_account(&self) -> bool {
        self.method() == Method::Password
    }

    /// The method that the login page asks for. Its heading names a directory, which gets the password itself.
    pub fn login_method(&self) -> Method {
        let (form, [directory, provider]) = (&self.login, self.sources());
        match form.steps.chosen {
            Some(chosen) => chosen,
            None if form.invitation().is_some_and(|it| it.login_link) => Method::Link,
            None if form.is_signup || form.reset_of().is_some() => Method::Password,
            None if form.steps.intent.is_some() || (self.security.is_some() && self.model.account.is_some()) => {
                self.method()
            }
            None if !directory.is_empty() => Method::Directory,
            None if !provider.is_empty() => Method::Provider,
            None => Method::Password,
        }
    }

    fn sources(&self) -> [&str; 2] {
        self.about.as_ref().map_or([""; 2], |about| [&about.directory, &about.provider])
    }
}

/// Adapts the page for a password to the method and the step.
pub(super) fn adapt(app: &App, view: &mut LoginView) {
    let (form, method, [directory, provider]) = (&app.login, app.login_method(), app.sources());
    let owner = form.reset_of().map(|person| &person.username);
    let head = match (&form.steps.step, method, owner) {
        (Step::Name, ..) => strings::CHOOSE_ANOTHER_NAME.into(),
        (Step::Code, ..) => strings::ENTER_THE_CODE.into(),
        (Step::Enrol(challenge, code), ..) => {
            view.qr.clone_from(code);
            strings::scan_or_enter_key(&in_groups(&challenge.secret))
        }
        (_, Method::Link, Some(name)) => strings::log_in_as(name),
        (_, Method::Directory | Method::Provider, Some(name)) => strings::link_account(name),
        _ if form.steps.intent.is_some() => strings::CONFIRM_IT_IS_YOU.into(),
        (_, Method::Directory, _) => [app.why_login(), Some(strings::with_directory(&directory))]
            .into_iter()
            .flatten()
            .collect::<Vec<_>>()
            .join(" "),
        (_, Method::Provider, _) if app.why_login().is_none() => strings::with_provider(&provider),
        _ => view.head.clone(),
    };
    if !view.is_error {
        view.head = head;
    }
    if method != Method::Password {
        (view.has_username, view.has_password, view.password) =
            (method == Method::Directory, method == Method::Directory, strings::PASSWORD);
        view.submit = if form.waiting { strings::LOGGING_IN } else { strings::LOG_IN };
        (view.switch, view.is_new_password) = (("", None), false);
    }
    if !matches!(form.steps.step, Step::First) {
        view.password =
            if matches!(form.steps.step, Step::Name) { strings::NEW_USERNAME } else { strings::ONE_TIME_CODE };
        (view.has_username, view.has_nickname, view.has_password, view.is_concealed) = (false, false, true, false);
        (view.submit, view.switch, view.leave) =
            (strings::CONTINUE, ("", Some(strings::CANCEL)), Some(strings::CANCEL));
    } else if form.steps.intent.is_some() {
        (view.has_username, view.leave) = (false, Some(strings::CANCEL));
    } else if !form.creates_admin() {
        let all = [
            (Method::Directory, directory, strings::with_directory(&directory)),
            (Method::Provider, provider, strings::with_provider(&provider)),
        ];
        view.methods = all
            .into_iter()
            .filter(|it| !it.1.is_empty())
            .map(|it| (it.0, it.2))
            .chain([(Method::Password, strings::USE_LOCAL_ACCOUNT.into())])
            .collect();
        view.methods.retain(|other| other.0 != method && method != Method::Link);
        if method == Method::Link {
            view.switch = ("", Some(strings::CANCEL));
        }
    }
    view.forgot.take_if(|_| !view.has_username);
}

fn in_groups(key: &str) -> String {
    key.chars().enumerate().flat_map(|(at, c)| (at > 0 && at % 4 == 0).then_some(' ').into_iter().chain([c])).collect()
}

impl Steps {
    pub(super) fn is_first(&self) -> bool {
        matches!(self.step, Step::First)
    }
}

pub(in crate::old_app) fn input(app: &mut App, input: Input) -> Option<Cmd> {
    let form = &mut app.login;
    match input {
        Input::Choose(_) if form.waiting => None,
        Input::Choose(method) => {
            (form.steps.chosen, form.is_signup, form.error) = (Some(method), false, None);
            if method == Method::Provider { submit(app, "", "") } else { Some(Cmd::FocusFirst) }
        }
        Input::Begin(intent) => {
            form.restart(false);
            form.steps.intent = Some(intent);
            None
        }
        Input::LinkDevice => Some(Cmd::Ask(Command::LoginLink, Purpose::LoginLink)),
        Input::Returned([kept, state, code]) => {
            let mut parts = kept.split('\n').map(str::to_owned);
            let [expected, verifier, invitation, wants_link, name] =
                std::array::from_fn(|_| parts.next().unwrap_or_default());
            let intent =
                app.model.account.as_ref().map(|_| if wants_link == "true" { Intent::Link } else { Intent::Confirm });
            let entered = Box::new(Credentials {
                verifier,
                invitation,
                name,
                url: app.page_url.clone()?,
                ..*Credentials::new(Method::Provider, "", &code)
            });
            (form.is_signup, form.steps) =
                (false, Steps { intent, chosen: Some(Method::Provider), step: Step::First, entered });
            let error = if expected.is_empty() || expected != state {
                Some(strings::PROVIDER_STATE_WRONG)
            } else {
                code.is_empty().then_some(strings::PROVIDER_REFUSED)
            };
            form.error = error.map(|text| (LoginField::Form, text.into()));
            error.is_none().then(|| send(app))
        }
    }
}

/// Whether [`submit`] handles the form, and not the requests for a password alone.
pub(in crate::old_app) fn applies(app: &App) -> bool {
    app.login_method() != Method::Password || !app.login.steps.is_first() || app.login.steps.intent.is_some()
}

/// `typed` is the text of the form's last field.
pub(in crate::old_app) fn submit(app: &mut App, username: &str, typed: &str) -> Option<Cmd> {
    let (method, view, form) = (app.login_method(), app.login_view(), &mut app.login);
    let username =
        app.model.account.as_ref().filter(|_| !view.has_username).map_or(username.trim(), |own| &own.username);
    let code = form.reset_of().and(form.code()).map(|code| code.as_str().to_owned()).unwrap_or_default();
    let Steps { intent, step, entered, .. } = &mut form.steps;
    form.error = None;
    match step {
        _ if (view.has_password && typed.is_empty()) || (view.has_username && username.is_empty()) => {
            return Some(Cmd::FocusFirst);
        }
        Step::First if method == Method::Link => *entered = Credentials::new(method, "", &code),
        Step::First => {
            **entered = Credentials {
                invitation: code,
                remove: *intent == Some(Intent::TwoFactor(false)),
                ..*Credentials::new(method, username, typed)
            }
        }
        Step::Name => entered.name = typed.trim().into(),
        Step::Code | Step::Enrol(..) => entered.otp = typed.into(),
    }
    match (method, app.page_url.clone()) {
        // A code works once, so a chosen name takes another round.
        (Method::Provider, Some(url)) => Some(challenge(app, url)),
        (Method::Provider, None) => {
            form.error = Some((LoginField::Form, strings::LOG_IN_BY_BROWSER.into()));
            Some(Cmd::OpenUrl(app.model.link.origin.as_ref()?.to_string()))
        }
        _ => Some(send(app)),
    }
}

fn send(app: &mut App) -> Cmd {
    app.login.waiting = true;
    Cmd::Ask(Command::SignIn(app.login.steps.entered.clone()), Purpose::Login)
}

fn challenge(app: &mut App, url: String) -> Cmd {
    app.login.waiting = true;
    Cmd::Ask(Command::Challenge { url, reauthenticate: app.login.steps.intent.is_some() }, Purpose::Challenge)
}

/// Handles the outcome of a login. Returns a command if another step follows.
pub(in crate::old_app) fn advance(app: &mut App, outcome: &Result<Answer, Failure>) -> Option<Cmd> {
    let Steps { intent, step, entered, chosen } = &mut app.login.steps;
    let code = match outcome {
        Ok(_) if *intent == Some(Intent::TwoFactor(true)) && matches!(step, Step::First) => Code::EnrolmentNeeded,
        Ok(_) => {
            (app.security, app.is_expiry_known) = (None, true);
            app.after_login = match (step, intent) {
                (Step::Enrol(challenge, _), _) => {
                    Some(show(SecurityScreen::Codes(challenge.recovery_codes.join("\n").into())))
                }
                (_, Some(Intent::TwoFactor(_))) => Some(show(SecurityScreen::TwoFactor)),
                (_, Some(Intent::Link)) => Some(Msg::SignIn(Input::LinkDevice)),
                _ => None,
            };
            return None;
        }
        Err(Failure::Refused(refusal)) => refusal.code,
        Err(_) => return None,
    };
    match (code, &step) {
        (Code::NameTaken | Code::NameRefused, Step::First) if entered.method != Method::Password => *step = Step::Name,
        (Code::OtpNeeded, Step::First | Step::Name) | (Code::EnrolmentNeeded, _) => {
            // The link has done its work.
            entered.invitation.clear();
            if code == Code::EnrolmentNeeded {
                return Some(challenge(app, String::new()));
            }
            *step = Step::Code;
        }
        _ => return None,
    }
    (*chosen, app.login.waiting) = (Some(entered.method), false);
    Some(Cmd::FocusFirst)
}

/// Handles the answers to the other requests of this module.
pub(in crate::old_app) fn answered(app: &mut App, purpose: &Purpose, outcome: Result<Answer, Failure>) -> Option<Cmd> {
    match (purpose, outcome) {
        (Purpose::Challenge, Ok(Answer::Challenge(challenge))) if std::mem::take(&mut app.login.waiting) => {
            let (organisation, Steps { intent, step, entered, .. }) =
                (app.organisation().to_owned(), &mut app.login.steps);
            if challenge.url.starts_with("https://") {
                let kept = [
                    &*challenge.state,
                    &challenge.secret,
                    &entered.invitation,
                    &(*intent == Some(Intent::Link)).to_string(),
                    &entered.name,
                ]
                .join("\n");
                return Some(Cmd::Redirect(challenge.url.to_string(), kept));
            }
            (entered.secret, entered.remove) = (challenge.secret.to_string(), false);
            *step = Step::Enrol(challenge, qr::matrix(&authenticator_uri(&organisation, entered)).map(QrCode));
            return Some(Cmd::FocusFirst);
        }
        (Purpose::Challenge, Err(failure)) => app.login.refused(&failure),
        (Purpose::LoginLink, Ok(Answer::Challenge(made))) => {
            app.after_login = Some(show(SecurityScreen::Link(Ok(app
                .model
                .share_link(&made.secret.parse().ok()?)
                .to_string()
                .into()))))
        }
        (Purpose::LoginLink, Err(Failure::Refused(why))) if why.code == Code::PasswordNeeded => {
            return input(app, Input::Begin(Intent::Link));
        }
        (Purpose::LoginLink, Err(failure)) => {
            app.after_login = Some(show(SecurityScreen::Link(Err(strings::failure(&failure)))))
        }
        (_, Ok(Answer::Security(security))) => {
            app.security = Some(security);
            let is_soon = (1..app.now_ms + EXPIRY_WARNING_MS).contains(&security.expires_ms);
            if !std::mem::replace(&mut app.is_expiry_known, is_soon) && is_soon {
                app.after_login = Some(show(SecurityScreen::Expiry));
            }
        }
        _ => {}
    }
    None
}

fn show(screen: SecurityScreen) -> Msg {
    Msg::Panel(state::Input::Show(Screen::Security(screen)))
}

/// The URI from which an authenticator app takes the secret of a new second factor.
pub fn authenticator_uri(organisation: &str, Credentials { username, secret, .. }: &Credentials) -> String {
    let escape = |byte: u8| if byte.is_ascii_alphanumeric() { char::from(byte).into() } else { format!("%{byte:02X}") };
    let [issuer, name] = [organisation, username].map(|text| String::from_iter(text.bytes().map(escape)));
    format!("otpauth://totp/{issuer}:{name}?secret={secret}&issuer={issuer}")
}
