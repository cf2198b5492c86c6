//! The choice of a method, and what may follow the password: a user name, a one-time code, or its enrolment.

use wire::v2::Code;
use wire::v2::reply::OwnedChallenge;
use wire::v2::request::Method;

use super::authenticator::authenticator_uri;
use super::state::{Login, LoginError, LoginField, Step};
use crate::app::base::{Cmd, Intent, Outcome, Output};
use crate::app::context::Context;
use crate::app::strings;
use crate::command::{Command, Credentials, Failure};
use crate::qr::QrCode;

/// What a browser keeps while it visits the provider (OpenID Connect Core, section 3.1).
struct ProviderVisit {
    /// The value that the provider must return, which ties its answer to this browser.
    state: String,
    /// The PKCE code verifier (RFC 7636).
    verifier: String,
    /// Code of a link that ties the provider's account to an existing one.
    invitation: String,
    /// The user name that the user has chosen, because the provider's is taken.
    name: String,
    /// True if the user logs in again in order to create a login link.
    wants_link: bool,
    /// What the user was doing when the cluster demanded a new login; empty for any other login.
    resumption: String,
}

impl ProviderVisit {
    /// Encodes the fields for the browser's storage, one on each line.
    ///
    /// During an upgrade, the browser may return from the provider to a node that serves the page of another release. The
    /// order of the lines must therefore stay the same, and a new field must go at the end.
    fn encode(&self) -> String {
        let ProviderVisit { state, verifier, invitation, name, wants_link, resumption } = self;
        format!("{state}\n{verifier}\n{invitation}\n{wants_link}\n{name}\n{resumption}")
    }

    /// Parses the output of [`ProviderVisit::encode`]. A missing line gives an empty field.
    fn decode(text: &str) -> ProviderVisit {
        let mut lines = text.split('\n');
        let mut next_line = || lines.next().unwrap_or_default().to_owned();
        ProviderVisit {
            state: next_line(),
            verifier: next_line(),
            invitation: next_line(),
            wants_link: next_line() == "true",
            name: next_line(),
            resumption: next_line(),
        }
    }
}

impl Login {
    /// The login method that the page asks for. If it is a directory, the heading names it, because the directory
    /// receives the password itself.
    pub fn method(&self, cx: Context<'_>) -> Method {
        let knows_account = cx.model.account.is_some() && cx.cache.security().is_some();
        match self.chosen_method {
            Some(chosen) => chosen,
            None if self.invitation().is_some_and(|invitation| invitation.login_link) => Method::Link,
            None if self.is_signup || self.link_owner().is_some() => Method::Password,
            None if self.intent.is_some() || knows_account => cx.method(),
            None if cx.about.is_some_and(|about| !about.directory.is_empty()) => Method::Directory,
            None if cx.about.is_some_and(|about| !about.provider.is_empty()) => Method::Provider,
            None => Method::Password,
        }
    }

    pub(super) fn choose(&mut self, method: Method, cx: Context<'_>, out: &mut Output) {
        self.chosen_method = Some(method);
        self.is_signup = false;
        self.error = None;
        if method == Method::Provider {
            self.submit_step("", "", cx, out);
        } else {
            out.push(Cmd::FocusTop);
        }
    }

    /// Submits anything but the first step with a local password. `typed` is the text of the form's last field.
    pub(super) fn submit_step(&mut self, username: &str, typed: &str, cx: Context<'_>, out: &mut Output) {
        let method = self.method(cx);
        let view = self.view(cx);
        let own_username = cx.model.account.as_ref().filter(|_| !view.has_username).map(|own| &*own.username);
        let username = own_username.unwrap_or(username.trim());
        self.error = None;
        if (view.has_password && typed.is_empty()) || (view.has_username && username.is_empty()) {
            return out.push(Cmd::FocusTop);
        }
        let link_code = self.link_owner().and(self.code()).map(|code| code.as_str().to_owned()).unwrap_or_default();
        match self.step {
            Step::First if method == Method::Link => self.entered = Credentials::new(method, "", &link_code),
            Step::First => {
                self.entered = Credentials::new(method, username, typed);
                self.entered.invitation = link_code;
                self.entered.remove = self.intent == Some(Intent::TwoFactor(false));
            }
            Step::Name => self.entered.name = typed.trim().into(),
            Step::Code | Step::Enrol(..) => self.entered.otp = typed.into(),
        }
        match (method, &cx.device.page_url) {
            // An authorization code can be used only once, so after choosing a name the user must visit the provider
            // again.
            (Method::Provider, Some(url)) => self.ask_challenge(url.clone(), out),
            (Method::Provider, None) => {
                self.error = Some(LoginError::advice(strings::LOG_IN_BY_BROWSER.tr()));
                if let Some(origin) = &cx.model.link.origin {
                    out.push(Cmd::OpenUrl(origin.to_string()));
                }
            }
            _ => self.login_request.ask(Command::SignIn(self.entered.clone()), out),
        }
    }

    /// Requests a challenge for a login at the provider, which redirects back to `url`. If `url` is empty, the
    /// challenge is for the enrolment of a second factor.
    fn ask_challenge(&mut self, url: String, out: &mut Output) {
        self.challenge_request.ask(Command::Challenge { url, reauthenticate: self.intent.is_some() }, out);
    }

    pub(super) fn handle_challenge(&mut self, challenge: Box<OwnedChallenge>, cx: Context<'_>, out: &mut Output) {
        if challenge.url.starts_with("https://") {
            let visit = ProviderVisit {
                state: challenge.state.to_string(),
                verifier: challenge.secret.to_string(),
                invitation: self.entered.invitation.clone(),
                name: self.entered.name.clone(),
                wants_link: self.intent == Some(Intent::Link),
                resumption: self.resumption.0.clone(),
            };
            return out.push(Cmd::Redirect(challenge.url.to_string(), visit.encode()));
        }
        self.entered.secret = challenge.secret.to_string();
        self.entered.remove = false;
        let uri = authenticator_uri(cx.organisation(), &self.entered.username, &self.entered.secret);
        self.step = Step::Enrol(challenge, QrCode::of(&uri));
        out.push(Cmd::FocusTop);
    }

    /// Continues the login after the provider has redirected the browser back.
    pub(super) fn handle_returned(&mut self, kept: &str, state: &str, code: &str, cx: Context<'_>, out: &mut Output) {
        let Some(url) = cx.device.page_url.clone() else { return };
        let visit = ProviderVisit::decode(kept);
        let intent = if visit.wants_link { Intent::Link } else { Intent::Confirm };
        let entered = Credentials {
            verifier: visit.verifier,
            invitation: visit.invitation,
            name: visit.name,
            url,
            ..*Credentials::new(Method::Provider, "", code)
        };
        *self = Self {
            intent: cx.model.account.as_ref().map(|_| intent),
            chosen_method: Some(Method::Provider),
            entered: Box::new(entered),
            resumption: visit.resumption.into(),
            ..Self::default()
        };
        if visit.state.is_empty() || visit.state != state {
            self.error = Some(LoginError::fault(LoginField::Form, strings::PROVIDER_STATE_WRONG.tr()));
        } else if code.is_empty() {
            self.error = Some(LoginError::fault(LoginField::Form, strings::PROVIDER_REFUSED.tr()));
        } else {
            self.login_request.ask(Command::SignIn(self.entered.clone()), out);
        }
    }

    /// Begins the step that the outcome of a login calls for. Returns false if there is none.
    pub(super) fn begin_next_step(&mut self, outcome: &Outcome, out: &mut Output) -> bool {
        let code = match outcome {
            Ok(_) if self.intent == Some(Intent::TwoFactor(true)) && self.is_first_step() => Code::EnrolmentNeeded,
            Err(Failure::Refused(refusal)) => refusal.code,
            Ok(_) | Err(_) => return false,
        };
        match (code, &self.step) {
            (Code::NameTaken | Code::NameRefused, Step::First) if self.entered.method != Method::Password => {
                self.step = Step::Name;
            }
            (Code::OtpNeeded, Step::First | Step::Name) => {
                // The link has done its work.
                self.entered.invitation.clear();
                self.step = Step::Code;
            }
            (Code::EnrolmentNeeded, _) => {
                self.entered.invitation.clear();
                self.ask_challenge(String::new(), out);
                return true;
            }
            _ => return false,
        }
        self.chosen_method = Some(self.entered.method);
        out.push(Cmd::FocusTop);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn provider_visit_has_the_encoding_of_release_0_1_0() {
        let stored = "state\nverifier\ninvitation\ntrue\nann";
        let visit = ProviderVisit::decode(stored);

        assert_eq!([&visit.state, &visit.verifier], ["state", "verifier"]);
        assert_eq!([&visit.invitation, &visit.name], ["invitation", "ann"]);
        assert!(visit.wants_link);
        assert_eq!(visit.encode(), format!("{stored}\n"));
    }
}
