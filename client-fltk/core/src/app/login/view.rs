//! The texts and fields of the login page.

use wire::v2::request::Method;

use super::state::{Input, Link, Login, Step};
use crate::admin::Invitation;
use crate::app::context::Context;
use crate::app::describe::invitations;
use crate::app::strings;
use crate::model::LinkState;
use crate::qr::QrCode;

/// Texts and fields of the login page.
#[derive(Debug, Clone, PartialEq)]
pub struct LoginView {
    /// Name of the organisation, or else of the product.
    pub title: String,
    /// Text under the title.
    pub head: String,
    /// True if that text reports a problem.
    pub is_error: bool,
    /// The method that the form is for.
    pub method: Method,
    /// True if the form asks for a username.
    pub has_username: bool,
    /// True if the form asks for a nickname.
    pub has_nickname: bool,
    /// QR code to show under `head`.
    pub qr: Option<QrCode>,
    /// The other ways to log in, at most two, each with its label.
    pub methods: Vec<(Method, String)>,
    /// True if the form has its last field. That is for the password, and in a later step for a code or a name.
    pub has_password: bool,
    /// True if the last field is for a password.
    pub is_concealed: bool,
    /// True if the last field is for a new password.
    pub is_new_password: bool,
    /// Label of the last field.
    pub password: &'static str,
    /// Label of the button that submits the form.
    pub submit: &'static str,
    /// False while an answer is pending.
    pub can_submit: bool,
    /// Text below the form, and the label of the link to the other form if that can be used.
    pub switch: (&'static str, Option<&'static str>),
    /// The link below the form's button: for a forgotten password, or to copy the key of a new second factor.
    pub help: Option<HelpLink>,
    /// Label of the link that returns to the messages on this device; `None` if they were erased.
    pub leave: Option<&'static str>,
}

/// A link that helps with the login form.
#[derive(Debug, Clone, PartialEq)]
pub struct HelpLink {
    /// Its text.
    pub label: &'static str,
    /// What it does.
    pub input: Input,
}

impl LoginView {
    /// Whether the page offers to delete the data of the account that was logged out.
    pub fn may_delete(&self) -> bool {
        self.leave != Some(strings::CANCEL.tr())
    }
}

impl Login {
    /// Describes the page.
    pub fn view(&self, cx: Context<'_>) -> LoginView {
        let method = self.method(cx);
        let is_first = self.is_first_step();
        let is_reset = self.link_owner().is_some();
        let is_local = method == Method::Password;
        let asks_name = if is_local { !is_reset } else { method == Method::Directory };
        let has_username = is_first && self.intent.is_none() && asks_name;
        let problem = self.problem(cx);
        let is_cancellable = !is_first || is_reset || self.intent.is_some();
        let is_problem = problem.is_some();
        let head = problem.unwrap_or_else(|| self.purpose(method, cx));
        // The reason for a logout may be that somebody else has the password.
        let explains_logout = strings::why_logged_out(cx.model).is_some_and(|why| head.starts_with(&why));
        let help = if matches!(self.step, Step::Enrol(..)) {
            Some(HelpLink { label: strings::COPY_KEY.tr(), input: Input::CopyKey })
        } else if has_username && !is_reset && !self.is_signup {
            Some(HelpLink { label: strings::FORGOT_PASSWORD.tr(), input: Input::ForgotPassword })
        } else {
            None
        };
        LoginView {
            title: cx.organisation().to_owned(),
            is_error: is_problem || explains_logout,
            head,
            method,
            has_username,
            has_nickname: is_first && self.is_signup,
            qr: if let Step::Enrol(_, code) = &self.step { code.clone() } else { None },
            methods: self.other_methods(method, cx),
            has_password: !is_first || matches!(method, Method::Password | Method::Directory),
            is_concealed: is_first,
            is_new_password: is_local && (is_reset || self.is_signup),
            password: match self.step {
                Step::First if is_local && is_reset => strings::NEW_PASSWORD.tr(),
                Step::First => strings::PASSWORD.tr(),
                Step::Name => strings::NEW_USERNAME.tr(),
                Step::Code | Step::Enrol(..) => strings::ONE_TIME_CODE.tr(),
            },
            submit: self.submit_label(method, cx),
            can_submit: !self.is_waiting() && !matches!(self.link, Link::Pending(..)),
            switch: self.switch_labels(method, cx),
            help,
            leave: match is_cancellable {
                true => Some(strings::CANCEL.tr()),
                false => (!cx.model.is_revoked()).then_some(strings::READ_OFFLINE.tr()),
            },
        }
    }

    /// Why the form cannot be used as the user expects.
    fn problem(&self, cx: Context<'_>) -> Option<String> {
        match &self.link {
            Link::Failed(_, why) => Some(why.clone()),
            Link::Invalid(why) => self.why_unavailable(cx).or_else(|| Some(why.clone())),
            Link::None | Link::Pending(..) | Link::Valid(..) => self.why_unavailable(cx),
        }
    }

    /// Why nobody can log in at the moment.
    fn why_unavailable(&self, cx: Context<'_>) -> Option<String> {
        let why = strings::error(cx.model.link.why().filter(|_| self.intent.is_none())?);
        let has_given_up = matches!(cx.model.link.state, LinkState::Stopped { .. });
        Some(if has_given_up { why } else { strings::retrying(&why) })
    }

    /// What the form is for.
    fn purpose(&self, method: Method, cx: Context<'_>) -> String {
        let why_logged_out = strings::why_logged_out(cx.model);
        match (&self.step, method, self.link_owner(), cx.about) {
            (Step::Name, ..) => strings::CHOOSE_ANOTHER_NAME.tr().into(),
            (Step::Code, ..) => strings::ENTER_THE_CODE.tr().into(),
            (Step::Enrol(challenge, _), ..) => strings::scan_or_enter_key(&in_groups(&challenge.secret)),
            (_, Method::Link, Some(owner), _) => strings::log_in_as(&owner.username),
            (_, Method::Directory | Method::Provider, Some(owner), _) => strings::link_account(&owner.username),
            _ if self.intent.is_some() => strings::CONFIRM_IT_IS_YOU.tr().into(),
            (_, Method::Directory, _, Some(about)) => {
                let sentences = why_logged_out.into_iter().chain([strings::with_directory(&about.directory)]);
                Vec::from_iter(sentences).join(" ")
            }
            (_, Method::Provider, _, Some(about)) if why_logged_out.is_none() => {
                strings::with_provider(&about.provider)
            }
            _ => match self.invitation() {
                Some(link) if link.person.is_some() || self.is_signup || invitations::has_rooms(link) => {
                    link_purpose(link)
                }
                _ if self.is_signup => strings::CREATE_ACCOUNT.to_string(),
                _ => why_logged_out.unwrap_or_else(|| strings::LOG_IN.to_string()),
            },
        }
    }

    fn submit_label(&self, method: Method, cx: Context<'_>) -> &'static str {
        let is_reset = self.link_owner().is_some();
        match (&self.link, self.is_waiting()) {
            _ if !self.is_first_step() => strings::CONTINUE.tr(),
            (Link::Pending(..), _) => strings::CHECKING_THE_LINK.tr(),
            (Link::Failed(..), _) => strings::TRY_AGAIN.tr(),
            (_, true) if method != Method::Password => strings::LOGGING_IN.tr(),
            (_, false) if method != Method::Password => strings::LOG_IN.tr(),
            (_, true) if self.why_unavailable(cx).is_some() => strings::WAITING_FOR_A_SERVER.tr(),
            (_, true) if is_reset => strings::SETTING_THE_PASSWORD.tr(),
            (_, false) if is_reset => strings::SET_PASSWORD.tr(),
            (_, true) if self.is_signup => strings::SIGNING_UP.tr(),
            (_, false) if self.is_signup => strings::SIGN_UP.tr(),
            (_, true) => strings::LOGGING_IN.tr(),
            (_, false) => strings::LOG_IN.tr(),
        }
    }

    fn switch_labels(&self, method: Method, cx: Context<'_>) -> (&'static str, Option<&'static str>) {
        match method {
            _ if !self.is_first_step() => ("", Some(strings::CANCEL.tr())),
            Method::Link => ("", Some(strings::CANCEL.tr())),
            Method::Password if self.link_owner().is_some() => {
                (strings::REMEMBERED_IT.tr(), Some(strings::LOG_IN.tr()))
            }
            Method::Password if self.is_signup => (strings::HAVE_AN_ACCOUNT.tr(), Some(strings::LOG_IN.tr())),
            Method::Password if self.may_sign_up(cx) => (strings::NO_ACCOUNT_YET.tr(), Some(strings::SIGN_UP.tr())),
            Method::Password => (strings::ASK_FOR_AN_INVITATION.tr(), None),
            _ => ("", None),
        }
    }

    fn other_methods(&self, current: Method, cx: Context<'_>) -> Vec<(Method, String)> {
        let has_choice =
            self.is_first_step() && self.intent.is_none() && !self.creates_admin() && current != Method::Link;
        if !has_choice {
            return Vec::new();
        }
        let mut methods = Vec::new();
        if let Some(about) = cx.about.filter(|about| !about.directory.is_empty()) {
            methods.push((Method::Directory, strings::with_directory(&about.directory)));
        }
        if let Some(about) = cx.about.filter(|about| !about.provider.is_empty()) {
            methods.push((Method::Provider, strings::with_provider(&about.provider)));
        }
        methods.push((Method::Password, strings::USE_LOCAL_ACCOUNT.tr().into()));
        methods.retain(|(method, _)| *method != current);
        methods
    }
}

/// Says what a valid link is for.
fn link_purpose(invitation: &Invitation) -> String {
    match (&invitation.person, &invitation.by) {
        (Some(person), _) => strings::choose_password_for(&person.username),
        _ if invitation.admin => strings::CREATE_THE_ADMINISTRATOR_ACCOUNT.to_string(),
        (None, _) if invitations::has_rooms(invitation) => strings::invited_to(&invitation.room_names.join(", ")),
        (None, Some(by)) => strings::invited_by(&by.nickname),
        (None, None) => strings::YOU_ARE_INVITED.to_string(),
    }
}

/// Puts a space after every fourth character of a key, so that it can be copied by hand.
fn in_groups(key: &str) -> String {
    let chars = Vec::from_iter(key.chars());
    Vec::from_iter(chars.chunks(4).map(String::from_iter)).join(" ")
}
