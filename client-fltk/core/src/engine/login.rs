//! Login state: the user's pending login request, and the credentials for the next attempt.
//!
//! The device's id and token are in the store's [`Identity`], because a token must never be lost.

use std::collections::BTreeMap;

use wire::limits::RETRY_MS_MAX;
use wire::names::collide;
use wire::time::Millis;
use wire::v2::reply::Session;
use wire::v2::{Code, Request, request};

use crate::command::{Credentials, Password, Ticket};
use crate::model::{Account, Model, Refusal};
use crate::secret::Secret;
use crate::store::Identity;

/// Login prompt for a profile that has never been logged in.
pub(super) const NOT_LOGGED_IN: &str = "nobody is logged in: log in or sign up";

/// State of the login.
#[derive(Debug, Default)]
pub(super) struct Login {
    device_name: String,
    /// A random id of this process. It lets the node distinguish a delayed `resume` of the same process from the use of
    /// a stolen token.
    incarnation: u64,
    /// The login, sign-up or password reset that the user has asked for, until a node accepts or refuses it.
    wanted: Option<LoginRequest>,
    /// User name and password for the next login. They are kept, in memory only, if the node issued no token.
    kept_password: Option<(String, Password)>,
    /// The reason that the node gave for ending the session. It is kept while a `resume` checks whether this device was
    /// revoked, and is then shown to the user.
    pub(super) logout_reason: Option<String>,
    /// Whether the reply to a password change was lost. If so, a later `Revoked` may have been caused by that change,
    /// and must not erase the profile.
    pub(super) may_have_changed_password: bool,
    /// Whether the node had no majority at login, in which case the session cannot write.
    pub(super) read_only: bool,
    /// For each address whose node asked the client to back off, the earliest time of the next login. Other nodes may
    /// be tried immediately.
    retry_at: BTreeMap<String, Millis>,
    /// When to send the login on the current connection, if it is delayed by a backoff.
    pub(super) due_at: Option<Millis>,
}

/// Login, sign-up or reset that a command asked for.
#[derive(Debug)]
struct LoginRequest {
    ticket: Ticket,
    username: String,
    password: Password,
    kind: LoginKind,
    /// The value of [`LoginKind::interrupts`] for the original `kind`, which may since have fallen back to a plain
    /// login.
    interrupts: bool,
    /// Whether this is the automatic login that follows a password change on this device.
    is_renewal: bool,
    /// The node's refusal of a retried sign-up or reset. If this is set, `kind` has fallen back to a plain login.
    refusal: Option<Refusal>,
    attempt: Attempt,
    /// Address of the first node that could not verify the password because it had no majority.
    unconfirmed_at: Option<String>,
}

/// The kind of request with which the user logs in.
#[derive(Debug, PartialEq)]
pub(super) enum LoginKind {
    /// Logs in to an existing account with its password.
    Plain,
    /// Creates the account, and logs in to it.
    SignUp { nickname: String, invitation: Option<Secret> },
    /// Sets a new password with the code from a reset link, and logs in.
    Reset(Secret),
    /// Logs in with the `sign_in` request, whose credentials include their own user name and password.
    SignIn(Box<Credentials>),
}

impl LoginKind {
    /// Whether this kind of login may be started while the device is logged in. If the node refuses it, the earlier
    /// login is resumed.
    pub(super) fn interrupts(&self) -> bool {
        matches!(self, Self::Reset(_) | Self::SignIn(_))
    }

    /// Whether this kind of login uses existing credentials, as opposed to setting a password.
    fn is_plain(&self) -> bool {
        matches!(self, Self::Plain | Self::SignIn(_))
    }
}

/// Progress of a login that the user asked for.
#[derive(Debug, PartialEq)]
enum Attempt {
    /// Nothing was sent yet.
    None,
    /// The first attempt was sent.
    First,
    /// The answer to an attempt was lost, so the sign-up or reset may have been applied.
    Unanswered,
}

impl Login {
    pub(super) fn new(device_name: String, incarnation: u64) -> Self {
        Self { device_name, incarnation, ..Self::default() }
    }

    /// Whether there is an account to log in to.
    pub(super) fn has_account(&self, identity: &Identity) -> bool {
        self.wanted.is_some() || self.kept_password.is_some() || (identity.device != 0 && identity.token.is_some())
    }

    /// Whether a login with a password is pending.
    pub(super) fn is_wanted(&self) -> bool {
        self.wanted.is_some()
    }

    /// Whether the pending login may replace an active one. See [`LoginKind::interrupts`].
    pub(super) fn interrupts(&self) -> bool {
        self.wanted.as_ref().is_some_and(|wanted| wanted.interrupts)
    }

    /// Whether a login is pending that uses existing credentials, and not a password that the user has just set by a
    /// sign-up or reset.
    pub(super) fn is_plain(&self) -> bool {
        self.wanted.as_ref().is_some_and(|wanted| wanted.kind.is_plain() && wanted.refusal.is_none())
    }

    /// Records a login that the user asks for.
    pub(super) fn want(&mut self, ticket: Ticket, username: String, password: Password, kind: LoginKind) {
        let interrupts = kind.interrupts();
        self.wanted = Some(LoginRequest {
            ticket,
            username,
            password,
            kind,
            interrupts,
            is_renewal: false,
            refusal: None,
            attempt: Attempt::None,
            unconfirmed_at: None,
        });
    }

    /// Records the login that follows a password change on this device.
    pub(super) fn renew(&mut self, ticket: Ticket, username: String, password: Password) {
        self.forget_password();
        self.want(ticket, username, password, LoginKind::Plain);
        if let Some(wanted) = &mut self.wanted {
            wanted.is_renewal = true;
        }
    }

    /// Whether the pending login is the automatic one that follows a password change on this device.
    pub(super) fn is_renewal(&self) -> bool {
        self.wanted.as_ref().is_some_and(|wanted| wanted.is_renewal)
    }

    /// Builds the login request to send now, or returns `None` if there are no credentials. A login that the user asked
    /// for takes priority over the token, and the token over a password kept in memory. `own` is the account whose
    /// messages this profile holds.
    pub(super) fn credentials(&mut self, identity: &Identity, own: Option<&Account>) -> Option<Request<'_>> {
        if let Some(wanted) = &mut self.wanted
            && wanted.attempt == Attempt::None
        {
            wanted.attempt = Attempt::First;
        }
        let device_name = &self.device_name;
        let (username, password) = match (&self.wanted, identity.token, &self.kept_password) {
            (Some(LoginRequest { username, password, kind: LoginKind::SignUp { nickname, invitation }, .. }), _, _) => {
                let password = password.wire();
                let invitation = invitation.as_ref().map_or("", Secret::as_str);
                return Some(Request::Signup(request::Signup {
                    username,
                    nickname,
                    password,
                    device_name,
                    invitation,
                }));
            }
            (Some(LoginRequest { password, kind: LoginKind::Reset(code), .. }), _, _) => {
                let invitation = code.as_str();
                let new_password = password.wire();
                return Some(Request::Reset(request::Reset { invitation, new_password, device_name }));
            }
            (Some(LoginRequest { kind: LoginKind::SignIn(credentials), .. }), _, _) => {
                let Credentials { method, username, password, verifier, url, name, invitation, otp, secret, remove } =
                    &**credentials;
                let has_logged_out = identity.device == 0 && *method == request::Method::Directory;
                let device = if has_logged_out { identity.former_device } else { identity.device };
                return Some(Request::SignIn(request::SignIn {
                    method: method.number(),
                    username,
                    password: password.wire(),
                    verifier,
                    url,
                    name,
                    invitation,
                    otp,
                    secret,
                    remove: *remove,
                    user: own.map_or(0, |own| own.user),
                    device,
                    device_name,
                }));
            }
            (Some(wanted), _, _) => (&wanted.username, &wanted.password),
            (None, Some(token), _) => {
                let resume = request::Resume { device: identity.device, token: Some(token), life: self.incarnation };
                return Some(Request::Resume(resume));
            }
            (None, None, Some((username, password))) => (username, password),
            (None, None, None) => return None,
        };
        // Logging in as the same device continues its write sequence numbers.
        let device = if may_be_own(own, username) { identity.device } else { 0 };
        Some(Request::Login(request::Login { username, password: password.wire(), device, device_name }))
    }

    /// Handles a successful login. Returns the ticket of the command that asked for it.
    pub(super) fn logged_in(&mut self, session: &Session<'_>) -> Option<Ticket> {
        self.read_only = session.stale;
        self.logout_reason = None;
        self.may_have_changed_password &= session.stale;
        // If the user asked for a login while a `resume` was in flight, this session is the reply to the `resume`. The
        // user's request has not been sent yet, so it stays pending.
        let wanted = self.wanted.take_if(|wanted| wanted.attempt != Attempt::None);
        let ticket = wanted.as_ref().map(|wanted| wanted.ticket);
        if session.token.is_some() {
            self.kept_password = None;
        } else if let Some(LoginRequest { username, password, kind, .. }) = wanted
            && !matches!(kind, LoginKind::SignIn(_))
        {
            self.kept_password = Some((username, password));
        }
        ticket
    }

    /// Handles the refusal of a login. Returns true if another attempt may succeed.
    pub(super) fn refused(&mut self, refusal: &Refusal) -> bool {
        let Some(wanted) = &mut self.wanted else { return false };
        let may_have_applied = matches!(refusal.code, Code::NameTaken | Code::BadInvitation | Code::SignupClosed);
        match wanted.attempt {
            // The user's login has not been sent yet. The refusal is for an earlier request, usually a `resume` that
            // was in flight.
            Attempt::None => true,
            // The earlier attempt, whose reply was lost, may itself have taken the name or used up the link. If so, a
            // plain login with the same password will succeed.
            Attempt::Unanswered if may_have_applied && !wanted.kind.is_plain() => {
                wanted.kind = LoginKind::Plain;
                wanted.refusal = Some(refusal.clone());
                true
            }
            Attempt::First | Attempt::Unanswered => false,
        }
    }

    /// Returns the refusal to report to the user. If a retried sign-up or reset fell back to a plain login and the
    /// password was wrong, the refusal of the sign-up or reset is the real cause.
    pub(super) fn cause_of(&self, refusal: Refusal) -> Refusal {
        match self.wanted.as_ref().and_then(|wanted| wanted.refusal.as_ref()) {
            Some(original) if refusal.code == Code::BadCredentials => original.clone(),
            _ => refusal,
        }
    }

    /// Records that the node at `address` could not verify the password without a majority. Returns true if the login
    /// should be given up: when the first node to say so says it again, further attempts would only count as failed
    /// logins. A sign-up or reset is never given up here.
    pub(super) fn unconfirmed(&mut self, address: &str) -> bool {
        let Some(wanted) = &mut self.wanted else { return false };
        let is_known = wanted.unconfirmed_at.as_deref() == Some(address);
        wanted.unconfirmed_at.get_or_insert_with(|| address.to_owned());
        is_known && wanted.kind.is_plain()
    }

    /// Delays the next login at `address` by `retry_ms`, at most [`RETRY_MS_MAX`].
    pub(super) fn back_off(&mut self, address: &str, retry_ms: u64, now: Millis) {
        self.retry_at.retain(|_, at| *at > now);
        self.retry_at.insert(address.to_owned(), now.after(retry_ms.min(RETRY_MS_MAX)));
    }

    /// Whether a login at `address` has to wait. If so, [`Login::due_at`] is set.
    pub(super) fn defer(&mut self, address: &str, now: Millis) -> bool {
        self.due_at = self.retry_at.get(address).copied().filter(|at| *at > now);
        self.due_at.is_some()
    }

    /// Records that the login that was sent will get no final reply, so that its outcome is unknown.
    pub(super) fn unanswered(&mut self) {
        if let Some(wanted) = &mut self.wanted
            && wanted.attempt == Attempt::First
        {
            wanted.attempt = Attempt::Unanswered;
        }
    }

    /// Handles the end of the connection.
    pub(super) fn lost(&mut self) {
        self.read_only = false;
        self.due_at = None;
        self.unanswered();
    }

    /// Gives up the login that the user asked for, and returns the ticket of its command.
    pub(super) fn give_up(&mut self) -> Option<Ticket> {
        self.wanted.take().map(|wanted| wanted.ticket)
    }

    pub(super) fn forget_password(&mut self) {
        self.kept_password = None;
    }
}

/// Whether `username` appears to name the account `own`. This is a guess, because only the node knows the current
/// names.
pub(super) fn may_be_own(own: Option<&Account>, username: &str) -> bool {
    own.is_some_and(|account| collide(username, &account.username))
}

/// Error for logging in to another account while the profile holds data; `None` if it is empty. The data is deleted
/// only when its owner logs out.
pub(super) fn profile_in_use_error(model: &Model) -> Option<String> {
    let name = &model.account.as_ref()?.username;
    (!model.is_empty()).then(|| {
        format!("this profile holds the messages of {name}: use another profile, or log {name} out, which deletes them")
    })
}

/// Login prompt for a profile without credentials.
pub(super) fn login_prompt(model: &Model, identity: &Identity) -> String {
    match &model.account {
        None => NOT_LOGGED_IN.to_owned(),
        Some(_) if !identity.logout_reason.is_empty() => identity.logout_reason.clone(),
        Some(account) => format!("this device is no longer logged in: log in again as {name}", name = account.username),
    }
}

/// Returns the text that tells the user why they must log in again. `code` and `text` are the node's reason for the
/// logout.
pub(super) fn logged_out(code: Code, text: &str) -> &str {
    match code {
        Code::TokenReused => {
            "an old token of this device was used elsewhere, or the servers were restored from a backup: log in again, and change the password unless they were"
        }
        Code::Revoked | Code::Suspended if !text.is_empty() => text,
        Code::Revoked => "this device was logged out from elsewhere: log in again",
        // The node gives no reason for an invalid token, because its sender is not authenticated.
        Code::BadToken => {
            "this device was logged out, for example because it was not used for a long time, its login has expired, or the servers were restored: log in again"
        }
        Code::BadCredentials => "the user name or password is no longer valid: log in again",
        _ => "log in again",
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use wire::limits::TOKEN_BYTES;
    use wire::v2::item::Token;

    use super::*;

    fn wanted(signup: Option<&str>) -> Login {
        let mut login = Login::new("phone".into(), 1);
        let kind =
            signup.map_or(LoginKind::Plain, |name| LoginKind::SignUp { nickname: name.into(), invitation: None });
        login.want(Ticket(1), "Al".into(), Password::of("secret"), kind);
        login
    }

    fn known() -> Identity {
        Identity { device: 70, token: Some(Token([1; TOKEN_BYTES])), ..Identity::default() }
    }

    #[test]
    fn prefers_explicit_login_then_token_then_cached_password() {
        let mut login = wanted(None);
        assert_matches!(login.credentials(&known(), None), Some(Request::Login(_)));
        assert_eq!(login.logged_in(&Session::default()), Some(Ticket(1)));
        assert_matches!(login.credentials(&known(), None), Some(Request::Resume(_)));
        assert_matches!(login.credentials(&Identity::default(), None), Some(Request::Login(_)));
        login.forget_password();
        assert!(login.credentials(&Identity::default(), None).is_none());
    }

    #[test]
    fn password_is_cached_only_if_login_returns_no_token() {
        for (token, expected) in [(Some(Token([1; TOKEN_BYTES])), false), (None, true)] {
            let mut login = wanted(None);
            login.credentials(&Identity::default(), None);
            login.logged_in(&Session { token, ..Session::default() });
            assert_eq!(login.has_account(&Identity::default()), expected);
        }
    }

    #[test]
    fn only_the_same_account_logs_in_as_the_same_device() {
        for (username, expected) in [("al", 70), ("bo", 0)] {
            let own = Account { username: username.into(), ..Account::default() };
            let mut login = wanted(None);
            let Some(Request::Login(sent)) = login.credentials(&known(), Some(&own)) else { panic!("no login") };
            assert_eq!(sent.device, expected, "{username}");
        }
    }

    #[test]
    fn retried_signup_falls_back_to_login_if_name_is_taken() {
        let (mut login, taken) = (wanted(Some("Al")), Refusal { code: Code::NameTaken, text: String::new() });
        login.unanswered();
        login.credentials(&known(), None);
        assert!(!login.refused(&taken), "nothing was sent before");
        login.lost();
        assert_matches!(login.credentials(&known(), None), Some(Request::Signup(_)));
        assert!(login.refused(&taken));
        assert_matches!(login.credentials(&known(), None), Some(Request::Login(_)));
        assert!(!login.refused(&taken), "a login has no second chance");
    }
}
