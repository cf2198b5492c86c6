//! Logins with a second factor or a login link (docs/adr/0067).

use serde::{Deserialize, Serialize};
use wire::limits::RECENT_PASSWORD_MS;
use wire::replication::command::{AdminRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::request::SecurityEvent;

use super::accounts::log_out_everywhere;
use super::devices::{self, AddDevice, LoginDevice};
use super::reauthentication::is_recent;
use super::{addresses, audit, security_events};
use crate::admin::{Invitation, InvitationFilter, Subject};
use crate::op::{Cost, Op};
use crate::rule::{Context, Rejection, RuleResult, live, refuse, require};
use crate::sign_in::{Release, SecondFactor};
use crate::state::{Change, Lookup, Revocation, Rows, State};

/// A second-factor code, after the proposing node has checked or hashed it. The code itself never enters the log.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Otp {
    /// The TOTP time step that the entered code matches, or 0 if the code is wrong.
    Step(u64),
    /// The SHA-256 of an entered recovery code. It is compared with the unused recovery codes when the op is applied.
    Recovery([u8; 32]),
}

/// The evidence that a login presents in addition to a password, or in place of one.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Proof {
    /// The password is the only evidence. The login is refused if the account needs a second factor.
    None,
    /// The user has entered a code of their second factor.
    Otp(Otp),
    /// The user has entered a code of their second factor, and wants to turn that factor off.
    Remove(Otp),
    /// The user enrols a new second factor, and the proposing node has verified a code for it. All other devices of the
    /// user are logged out.
    Enrol(SecondFactor),
    /// The SHA-256 of the code in a login link. The link replaces the password, so this write needs no other
    /// credential.
    Link([u8; 32]),
}

/// Logs a device in. The same write invalidates the code or link, so a code works only once even if a client sends it
/// to several nodes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignIn<'a> {
    /// The device id from the client's previous login, or 0 if the client has none.
    pub former: u64,
    /// The device to add. If the user is still logged in on `former`, that device gets this name and token instead.
    #[serde(borrow)]
    pub new: AddDevice<'a>,
    /// The second-factor code or login link that the user presents.
    pub proof: Proof,
}

impl Op for SignIn<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        match self.proof {
            Proof::Link(_) => auth == Auth::Anonymous,
            Proof::None | Proof::Otp(_) | Proof::Remove(_) | Proof::Enrol(_) => matches!(auth, Auth::Password { .. }),
        }
    }

    fn validate(&self) -> bool {
        if let Proof::Enrol(factor) = &self.proof
            && !factor.is_bounded()
        {
            return false;
        }
        self.new.validate()
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let follows_typo = state.second_factor(at.user)?.is_some_and(|factor| factor.has_only_typos(at.time_ms));
        let Authenticated { user, time_ms } = self.consume_proof(state, at)?;
        let at = Context { user, ..at };

        let device = self.log_in_device(state, at)?;
        state.write(&Change::PasswordEntered { device, time_ms })?;

        if follows_typo {
            security_events::attribute(state, at, user, SecurityEvent::WrongCode, device)?;
        }
        match self.proof {
            Proof::Enrol(_) => {
                log_out_other_devices(state, at, device)?;
                announce(state, at, SecurityEvent::FactorEnrolled, AdminAct::EnrolSecondFactor, device)?;
            }
            Proof::Remove(_) => {
                announce(state, at, SecurityEvent::FactorRemoved, AdminAct::RemoveSecondFactor, device)?
            }
            Proof::None | Proof::Otp(_) | Proof::Link(_) => {}
        }
        Ok(Outcome::DeviceAdded { device })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Logs a device in after the OpenID Connect provider has vouched for its user.
///
/// The provider may have recognised only a cookie in the browser. So unlike [`SignIn`], this op does not make the login
/// recent by itself.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProviderSignIn<'a> {
    /// The login. Its proof must be [`Proof::None`], because the provider checks second factors itself.
    #[serde(borrow)]
    pub sign_in: SignIn<'a>,
    /// When the user entered their credentials at the provider, in milliseconds since 1970; `None` if it does not say.
    pub authenticated_ms: Option<u64>,
}

impl Op for ProviderSignIn<'_> {
    fn cost(&self) -> Cost {
        self.sign_in.cost()
    }

    fn authorize(&self, auth: Auth) -> bool {
        self.sign_in.authorize(auth)
    }

    fn validate(&self) -> bool {
        self.sign_in.proof == Proof::None && self.sign_in.validate()
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        devices::require_no_factor(state, at.user)?;
        let device = self.sign_in.log_in_device(state, at)?;

        // The login also expires by this time. One that is not recent is therefore dated just too early to be recent,
        // and not back to the provider's login, which may be weeks old.
        let time_ms = match self.authenticated_ms {
            Some(authenticated_ms) if is_recent(authenticated_ms, at.time_ms) => authenticated_ms.min(at.time_ms),
            Some(_) | None => at.time_ms.saturating_sub(NOT_RECENT_MS),
        };
        state.write(&Change::PasswordEntered { device, time_ms })?;
        Ok(Outcome::DeviceAdded { device })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Age that a login gets if it must not count as recent. It leaves a margin for a leader whose clock is behind.
const NOT_RECENT_MS: u64 = 6 * RECENT_PASSWORD_MS;

/// The result of a successful [`Proof`].
struct Authenticated {
    user: u64,
    /// When the user last proved their identity, in milliseconds since 1970. For a login link, this is the time of the
    /// login on the device that created the link.
    time_ms: u64,
}

impl SignIn<'_> {
    /// Checks the proof, and invalidates its code or link so that it cannot be replayed.
    fn consume_proof<S: State>(&self, state: &mut S, at: Context) -> Result<Authenticated, Rejection<S::Error>> {
        match self.proof {
            Proof::None => devices::require_no_factor(state, at.user)?,
            Proof::Otp(otp) => consume_code(state, at, otp)?,
            Proof::Remove(otp) => {
                consume_code(state, at, otp)?;
                self.remove_factor(state, at)?;
            }
            Proof::Enrol(ref factor) => self.enrol_factor(state, at, factor)?,
            Proof::Link(ref digest) => return consume_login_link(state, at, digest),
        }
        Ok(Authenticated { user: at.user, time_ms: at.time_ms })
    }

    /// Turns off the user's second factor.
    ///
    /// If the policy requires a second factor, the old factor stays in force and the login is refused. The device is
    /// then allowed to enrol a replacement, for example on a new phone.
    fn remove_factor<S: State>(&self, state: &mut S, at: Context) -> Result<(), Rejection<S::Error>> {
        if !state.must_have_factor(at.user)? {
            return Ok(state.write(&Change::SecondFactorSet(at.user, None))?);
        }
        let released = Some(Release { device: self.former, time_ms: at.time_ms });
        let factor = state.second_factor(at.user)?.map(|factor| SecondFactor { released, ..factor });
        state.write(&Change::SecondFactorSet(at.user, factor.as_ref()))?;
        refuse(AdminRefusal::NeedsEnrolment)
    }

    /// Stores a new second factor. An existing factor is replaced only if this device has recently given a code for it.
    fn enrol_factor<S: State>(
        &self,
        state: &mut S,
        at: Context,
        factor: &SecondFactor,
    ) -> Result<(), Rejection<S::Error>> {
        require(!live(state, at.user)?.flags.bot, AdminRefusal::IsBot)?;
        if let Some(existing) = state.second_factor(at.user)? {
            require(existing.is_released_to(self.former, at.time_ms), AdminRefusal::NeedsOtp)?;
        }
        Ok(state.write(&Change::SecondFactorSet(at.user, Some(factor)))?)
    }

    /// Logs in on the client's former device if that is still logged in, or else adds a device. Returns the device id.
    fn log_in_device<S: State>(&self, state: &mut S, at: Context) -> Result<u64, Rejection<S::Error>> {
        let former = state.device(self.former)?;
        if former.is_some_and(|device| device.live && device.user == at.user && !device.legacy) {
            LoginDevice { device: self.former, name: self.new.name, token_hash: self.new.token_hash }
                .log_in(state, at)?;
            return Ok(self.former);
        }
        self.new.log_in(state, at)?;
        Ok(self.new.device)
    }
}

/// Checks a TOTP code or a recovery code, and marks it as used.
///
/// A wrong code is refused, but unlike other refusals it changes the state: the failure counts towards the lockout, and
/// the owner is told that somebody knows their password.
fn consume_code<S: State>(state: &mut S, at: Context, otp: Otp) -> Result<(), Rejection<S::Error>> {
    let Some(mut factor) = state.second_factor(at.user)? else { return refuse(AdminRefusal::WrongOtp) };
    let is_right = match otp {
        Otp::Step(_) if factor.is_locked(at.time_ms) => return refuse(AdminRefusal::OtpLocked),
        Otp::Step(step) => factor.consume_step(step),
        Otp::Recovery(digest) => factor.consume_recovery_code(digest),
    };

    if is_right {
        factor.failures = 0;
        factor.failed_ms = 0;
    } else {
        factor.failures = factor.failures.saturating_add(1);
        factor.failed_ms = at.time_ms;
        security_events::record(state, at, at.user, SecurityEvent::WrongCode, 0)?;
    }
    state.write(&Change::SecondFactorSet(at.user, Some(&factor)))?;
    require(is_right, AdminRefusal::WrongOtp)
}

/// Tells the owner and the audit log that the user has changed their second factor on `device`.
fn announce<S: State>(
    state: &mut S,
    at: Context,
    event: SecurityEvent,
    act: AdminAct,
    device: u64,
) -> Result<(), S::Error> {
    security_events::record(state, at, at.user, event, device)?;
    if at.has_0_2_rules() {
        audit::record(state, at, act, Subject::user(at.user))?;
    }
    Ok(())
}

/// Finds the valid login link whose code has the SHA-256 `digest`, and deletes the link.
fn consume_login_link<S: State>(
    state: &mut S,
    at: Context,
    digest: &[u8; 32],
) -> Result<Authenticated, Rejection<S::Error>> {
    let link = state.invitation(digest)?.filter(|found| found.login_ms != 0 && found.is_valid(at.time_ms));
    let Some(link) = link else { return refuse(AdminRefusal::BadInvitation) };
    state.write(&Change::InvitationsDropped(InvitationFilter::Digest(digest)))?;
    Ok(Authenticated { user: link.user, time_ms: link.login_ms })
}

/// Ends all logins of the user except the one on `kept_device`, including legacy logins and unused login links.
fn log_out_other_devices<S: State>(state: &mut S, at: Context, kept_device: u64) -> Result<(), S::Error> {
    for device in state.live_devices(at.user)? {
        if device != kept_device {
            devices::log_out(state, at, at.user, device, Revocation::FactorEnrolled)?;
        }
    }
    devices::revoke_lapsed(state, at, Some(at.user))?;
    addresses::free_all(state, at.user)?;
    state.write(&Change::InvitationsDropped(InvitationFilter::LoginOf(at.user)))
}

/// Creates a single-use link that logs a new device in without a password. It replaces any earlier login link of the
/// account.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MakeLoginLink {
    /// The SHA-256 of the secret code in the link.
    pub digest: [u8; 32],
    /// Id of the account to which the link logs in.
    pub user: u64,
    /// Id of the device on which the user creates the link, or 0 if an operator creates it.
    pub device: u64,
    /// How long the link stays valid, in milliseconds.
    pub valid_ms: u64,
}

impl MakeLoginLink {
    fn is_by_operator(&self) -> bool {
        self.device == 0
    }
}

impl Op for MakeLoginLink {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        if self.is_by_operator() { auth == Auth::Operator } else { auth == Auth::Device { device: self.device } }
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let MakeLoginLink { ref digest, user, device, valid_ms } = *self;
        require(state.invitation(digest)?.is_none(), Refusal::Malformed)?;
        let flags = live(state, user)?.flags;
        require(!flags.suspended, AdminRefusal::Suspended)?;
        require(!flags.bot, AdminRefusal::IsBot)?;

        let login_ms = if self.is_by_operator() {
            audit::record(state, at, AdminAct::CreateLoginLink, Subject::user(user))?;
            at.time_ms
        } else {
            // The link carries the login time of the creating device. Otherwise a chain of links could keep a login
            // recent forever, without anybody entering the password.
            let login_ms = devices::own_device(state, user, device)?.password_ms;
            let must_enrol = state.factor_needed(user)? == Some(AdminRefusal::NeedsEnrolment);
            require(is_recent(login_ms, at.time_ms) && !must_enrol, AdminRefusal::NeedsPassword)?;
            login_ms
        };

        let link = Invitation {
            user,
            uses: 1,
            created_ms: at.time_ms,
            expires_ms: at.time_ms.saturating_add(valid_ms),
            // A `login_ms` of 0 would make this row a password reset link.
            login_ms: login_ms.max(1),
            ..Invitation::default()
        };
        state.write(&Change::InvitationsDropped(InvitationFilter::LoginOf(user)))?;
        state.write(&Change::InvitationSet { digest, invitation: &link })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Lets an operator remove the second factor of the user with the given id. All devices of that user are logged out.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResetSecondFactor(pub u64);

impl Op for ResetSecondFactor {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        reset_factor(state, at, self.0)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Removes the second factor of `user` for an administrator or operator. Whoever has enrolled it may be an intruder, so
/// all devices are logged out. Does nothing if the account has no second factor.
pub(super) fn reset_factor<S: State>(state: &mut S, at: Context, user: u64) -> Result<(), S::Error> {
    if state.second_factor(user)?.is_none() {
        return Ok(());
    }
    state.write(&Change::SecondFactorSet(user, None))?;
    log_out_everywhere(state, at, user, Revocation::FactorReset)?;
    security_events::record(state, at, user, SecurityEvent::FactorReset, 0)?;
    audit::record(state, at, AdminAct::ResetSecondFactor, Subject::user(user))
}
