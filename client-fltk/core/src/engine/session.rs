//! The engine's handling of the node's `welcome`, of logins and of logouts. The state of a login is in [`login`].

use wire::session::client::State;
use wire::v2::Code;
use wire::v2::code::Remedy;
use wire::v2::reply::{Error, Session, Welcome};

use super::Engine;
use super::login::{self, LoginKind};
use crate::command::{Answer, Failure, Password, Ticket};
use crate::link::{NODES_QUERY, TRUST_PATH};
use crate::model::{self, Account, Delta, Link, LinkState};
use crate::store::Identity;

/// Reason for closing the connection when the user logs in again. A connection that is logged in accepts no second
/// login, so the engine opens a new one.
const LOGGING_IN_AGAIN: &str = "logging in again";

impl Engine {
    /// Handles a command to log in, to sign up or to reset the password.
    pub(super) fn want_login(&mut self, ticket: Ticket, username: String, password: Password, kind: LoginKind) {
        let own = self.local.model.account.as_ref();
        let is_own = matches!(kind, LoginKind::SignIn(_))
            || (!matches!(kind, LoginKind::SignUp { .. }) && login::may_be_own(own, &username));
        // A password reset or a `sign_in` for the user's own account is allowed while logged in, because somebody who
        // has forgotten the password may still have a session on this device.
        let refusal = if self.wire.is_ready() && !(is_own && kind.interrupts()) {
            let who = own.map_or("somebody", |account| &account.username);
            Some(format!("{who} is logged in: log out first"))
        } else if is_own || kind == LoginKind::Plain {
            // A different user name may still be the same account after a rename. `logged_in` decides by comparing the
            // account ids.
            None
        } else {
            login::profile_in_use_error(&self.local.model)
        };
        if let Some(why) = refusal {
            return self.local.reject(ticket, why);
        }
        self.fail_login(Failure::NotNow("superseded by a later login attempt".to_owned()));
        self.login.want(ticket, username, password, kind);
        if self.wire.is_ready() {
            self.reconnect(LOGGING_IN_AGAIN);
        }
        self.log_in();
    }

    /// Handles the node's `welcome`. Once the profile has a device id, the engine hangs up on a node of any other
    /// cluster.
    pub(super) fn welcome(&mut self, welcome: &Welcome<'_>) {
        let address = self.addresses.candidates.current();
        let known = self.local.identity().clone();
        if known.cluster != welcome.cluster {
            if known.device != 0 {
                let address = address.unwrap_or("this node");
                let why = format!("{address} belongs to another cluster than this profile: use another profile");
                return self.wire.hang_up(&why);
            }
            self.local.set_identity(Identity { cluster: welcome.cluster.to_owned(), former_device: 0, ..known });
        }
        let node = welcome.node.to_owned();
        let address = address.unwrap_or_default().to_owned();
        let (page, shared_address) = welcome.url.split_once(NODES_QUERY).unwrap_or((welcome.url, ""));
        self.learn_pin(welcome.pin);
        self.addresses.candidates.succeeded(self.local.now());
        self.local.change(Delta::Link(Link {
            cluster: welcome.cluster.to_owned(),
            node,
            address,
            origin: welcome.url.parse().ok(),
            needs_root: page.ends_with(TRUST_PATH),
            shared_address: shared_address.parse().ok(),
            ..self.local.model.link.clone()
        }));
        self.local.set_cluster_time(welcome.time_ms);
        self.local.change(Delta::Nodes(welcome.nodes.iter().map(model::Node::from).collect()));
        self.addresses.learn(&welcome.nodes, &mut self.local);
        self.log_in();
    }

    /// Sends a login request if the node has sent its `welcome` and no backoff applies. Without credentials, asks the
    /// user to log in.
    pub(super) fn log_in(&mut self) {
        if self.wire.state() != State::Greeted || self.wire.hangup.is_some() {
            return;
        }
        if self.login.defer(self.addresses.candidates.current().unwrap_or_default(), self.local.now()) {
            return;
        }
        let identity = self.local.identity();
        let own = self.local.model.account.as_ref();
        if let Some(credentials) = self.login.credentials(identity, own) {
            return self.wire.log_in(credentials, self.local.now());
        }
        self.need_account();
    }

    /// Handles a successful login. The new token is persisted in this turn, before any further request is sent and
    /// before the application is told.
    pub(super) fn logged_in(&mut self, session: &Session<'_>) {
        let before = self.local.identity().clone();
        let me = self.local.model.me();
        let is_another = me != 0 && me != session.user;
        if is_another && let Some(why) = login::profile_in_use_error(&self.local.model) {
            // The profile holds the messages of another account, which this login must neither see nor delete.
            self.fail_login(Failure::NotNow(why.clone()));
            self.login.forget_password();
            self.wire.hang_up(&why);
            return self.need_login(&why);
        }
        // Without a majority, a node issues neither a token nor a device id, and the stored ones remain valid.
        let is_kept = session.stale && before.device != 0;
        let same_device = is_kept || session.device == before.device;
        if !is_kept {
            let former_device = if same_device || before.device == 0 { before.former_device } else { before.device };
            let logout_reason = String::new();
            self.local.set_identity(Identity {
                device: session.device,
                token: session.token,
                former_device,
                logout_reason,
                known_reset_ms: session.reset_ms,
                ..before
            });
        }
        // A reset is news only to a device that it has logged out. Whoever has used the link knows of it, and to a new device
        // the password from the link is simply the account's password.
        let is_news = me == session.user && !same_device && session.reset_ms != before.known_reset_ms;
        let reset_ms = self.login.is_plain().then_some(if is_news { session.reset_ms } else { 0 });
        // This device was logged out and now has a new id. Somebody else may have used it in between, so the queued
        // writes are not sent without the user's confirmation.
        if before.device != 0 && !same_device && !self.login.is_renewal() {
            self.outbox.hold(&mut self.local);
        }
        let ticket = self.login.logged_in(session);
        if is_another {
            self.local.change(Delta::Wipe);
            self.outbox.forget(&mut self.local);
        }
        self.outbox.logged_in(&mut self.local, session, same_device);
        self.local.change(Delta::Account(Account::from(session)));
        if session.failed_logins > 0 {
            self.local.change(Delta::FailedLogins(session.failed_logins));
        }
        if let Some(reset_ms) = reset_ms {
            self.local.change(Delta::PasswordReset(reset_ms));
        }
        if session.first_login {
            self.local.change(Delta::FirstLogin);
        }
        self.local.set_link(LinkState::Online);
        self.set_stale(session.stale);
        self.sync.logged_in();
        self.addresses.keep(&mut self.local);
        if let Some(ticket) = ticket {
            self.local.answer(ticket, Ok(Answer::Done));
        } else if self.login.is_wanted() {
            return self.reconnect(LOGGING_IN_AGAIN);
        }
        self.sync();
    }

    /// Handles the refusal of a `hello` or a login.
    pub(super) fn login_refused(&mut self, error: &Error<'_>) {
        if error.code == Code::Revoked {
            if self.login.may_have_changed_password {
                return self.logged_out(Code::BadCredentials, error.text);
            }
            self.erase();
        }
        let address = self.addresses.candidates.current().unwrap_or_default();
        if error.code.remedy() == Remedy::Retry {
            self.login.back_off(address, error.retry_ms, self.local.now());
        }
        if error.code == Code::Busy && !self.local.model.link.busy {
            self.local.change(Delta::Link(Link { busy: true, ..self.local.model.link.clone() }));
        }
        if error.code == Code::Unavailable && self.login.unconfirmed(address) {
            self.fail_login(Failure::Offline(error.text.to_owned()));
            self.wire.hang_up(error.text);
        } else if matches!(self.wire.state(), State::Lost(_)) || error.code.remedy() == Remedy::Retry {
            // The failure is temporary or specific to this node, so reconnect and try the login again.
            self.wire.hang_up(error.text);
            self.login.unanswered();
        } else if self.login.is_renewal() && matches!(error.code, Code::OtpNeeded | Code::EnrolmentNeeded) {
            // The password change succeeded, but the login after it needs a second factor from the user.
            if let Some(ticket) = self.login.give_up() {
                self.local.answer(ticket, Ok(Answer::Done));
            }
            self.need_login("your password was changed: log in with the new one");
        } else if self.login.refused(&error.into()) {
            self.log_in();
        } else if self.login.is_wanted() {
            let refusal = self.login.cause_of(error.into());
            let interrupts = self.login.interrupts();
            self.fail_login(Failure::Refused(refusal.clone()));
            // A refused reset or `sign_in` does not end the earlier login, so resume that login.
            if interrupts && self.login.has_account(self.local.identity()) {
                return self.log_in();
            }
            self.need_login(&refusal.text);
        } else {
            self.logged_out(error.code, error.text);
        }
    }

    /// Handles the node's report that this device is not logged in. `text` is the node's human-readable reason.
    pub(super) fn logged_out(&mut self, code: Code, text: &str) {
        self.outbox.writes.handle_lost();
        self.outbox.uploader.lost();
        self.sync.logged_out();
        if code == Code::NotLoggedIn {
            return self.log_in();
        }
        // This device's own password change also logs it out. That logout may arrive before the reply to the change.
        if let Some((ticket, password)) = self.requests.take_password_change() {
            return self.log_in_after_password_change(ticket, password);
        }
        if self.login.is_wanted() {
            return;
        }
        self.login.forget_password();
        let why = self.login.logout_reason.take().unwrap_or_else(|| login::logged_out(code, text).to_owned());
        if code == Code::Revoked && self.local.identity().token.is_some() {
            // `Revoked` also ends a session after an eviction or the reuse of a token. Only the reply to a `resume`
            // shows whether the device was really revoked, so reconnect before erasing anything.
            self.reconnect(&why);
            self.login.logout_reason = Some(why);
            return;
        }
        if code == Code::Revoked && !self.local.model.is_revoked() {
            // Without a token, a `resume` cannot confirm the revocation, so erase the profile now. Hang up first, so
            // that replies that are still in flight do not store data again.
            self.wire.hang_up(&why);
            self.erase();
        }
        // The cluster tells a revoked device only once, and the user may not look before the next start.
        let logout_reason = if code == Code::Revoked { why.clone() } else { String::new() };
        self.local.set_identity(Identity { token: None, logout_reason, ..self.local.identity().clone() });
        self.need_login(&why);
    }

    /// Erases the profile after this device was revoked. Only the account's details and the unsent messages are kept.
    fn erase(&mut self) {
        self.local.set_identity(Identity { token: None, ..self.local.identity().clone() });
        let Some(account) = self.local.model.account.clone() else { return };
        self.outbox.hold(&mut self.local);
        self.outbox.forget(&mut self.local);
        let outbox = self.local.model.outbox.values();
        let unsent = outbox.filter(|outgoing| matches!(outgoing.state, model::WriteState::Refused(_)));
        let mut deltas = vec![Delta::Wipe, Delta::Account(Account { revoked: true, ..account })];
        deltas.extend(unsent.cloned().map(Delta::Queued));
        self.local.change_all(deltas);
    }

    /// Reconnects and logs in with the new password, because a password change logs out this device too. The outcome of
    /// that login is the answer to `ticket`.
    pub(super) fn log_in_after_password_change(&mut self, ticket: Ticket, password: Password) {
        let username = self.local.model.account.as_ref().map(|account| account.username.clone()).unwrap_or_default();
        // Drop the old token. If this login fails, a `resume` with that token would be answered with `Revoked`, and the
        // profile would be erased.
        self.local.set_identity(Identity { token: None, ..self.local.identity().clone() });
        self.login.renew(ticket, username, password);
        self.reconnect("the password was changed");
    }

    /// Closes the connection, and dials the same node again.
    fn reconnect(&mut self, why: &str) {
        self.redial = self.addresses.candidates.current().map(str::to_owned);
        self.wire.hang_up(why);
    }

    /// Deletes all data of the account from this profile, and closes the connection.
    pub(super) fn leave(&mut self, why: &str) {
        self.login.forget_password();
        let before = self.local.identity().clone();
        let former_device = if before.device == 0 { before.former_device } else { before.device };
        self.local.set_identity(Identity {
            device: 0,
            token: None,
            former_device,
            logout_reason: String::new(),
            ..before
        });
        self.local.change(Delta::Wipe);
        self.outbox.forget(&mut self.local);
        self.wire.hang_up(why);
        self.need_login(login::NOT_LOGGED_IN);
    }

    pub(super) fn log_out(&mut self, ticket: Ticket) {
        self.leave("logged out");
        self.local.answer(ticket, Ok(Answer::Done));
    }

    /// Asks the user to log in, with the prompt for a profile that has no credentials.
    pub(super) fn need_account(&mut self) {
        let why = login::login_prompt(&self.local.model, self.local.identity());
        self.need_login(&why);
    }

    /// Asks the user to log in for the reason `why`, and fails the commands that wait for a node.
    fn need_login(&mut self, why: &str) {
        self.local.set_link(LinkState::LogInNeeded { why: why.to_owned() });
        self.requests.fail_waiting(&mut self.local, &Failure::LogInNeeded(why.to_owned()));
    }

    pub(super) fn fail_login(&mut self, failure: Failure) {
        if let Some(ticket) = self.login.give_up() {
            self.local.answer(ticket, Err(failure));
        }
    }
}
