//! Logins with a second factor or a login link (docs/adr/0067).

use serde::{Deserialize, Serialize};
use wire::limits::RECENT_PASSWORD_MS;
use wire::replication::command::{AdminRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;

use super::accounts::log_out_everywhere;
use super::devices::{self, AddDevice, LoginDevice};
use super::{addresses, audit};
use crate::admin::{Invitation, InvitationFilter, Subject};
use crate::op::{Cost, Op};
use crate::rule::{Context, Rejection, RuleResult, live, refuse, require};
use crate::sign_in::SecondFactor;
use crate::state::{Change, Lookup, Revocation, Rows, State};

/// A one-time code, as the proposing node has judged it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Otp {
    /// The time step for which it is right; 0 if it is wrong.
    Step(u64),
    /// SHA-256 of what may be a recovery code.
    Recovery([u8; 32]),
}

/// What a login presents besides the credential of its write.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Proof {
    /// Nothing.
    None,
    /// A code.
    Otp(Otp),
    /// A code, with which the second factor is turned off.
    Remove(Otp),
    /// A new second factor, whose first code was right. The other devices are logged out.
    Enrol(SecondFactor),
    /// SHA-256 of the code of a login link. Only with this is the write anonymous.
    Link([u8; 32]),
}

/// Logs a device in. The proof is used up by the same write, so it works once even if it is sent to several nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignIn<'a> {
    /// Id of the device that the client was before; 0 for none.
    pub former: u64,
    /// The device to add, unless the user is still logged in on that one.
    #[serde(borrow)]
    pub new: AddDevice<'a>,
    /// The second factor or the link.
    pub proof: Proof,
}

impl Op for SignIn<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        if matches!(self.proof, Proof::Link(_)) {
            auth == Auth::Anonymous
        } else {
            matches!(auth, Auth::Password { .. })
        }
    }

    fn validate(&self) -> bool {
        self.new.validate() && !matches!(&self.proof, Proof::Enrol(new) if !new.is_bounded())
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let (user, time_ms) = self.check(state, at)?;
        let at = Context { user, ..at };
        let AddDevice { mut device, name, token_hash } = self.new.clone();
        if state.device(self.former)?.is_some_and(|it| it.live && it.user == user && !it.legacy) {
            device = self.former;
            LoginDevice { device, name, token_hash }.log_in(state, at)?;
        } else {
            self.new.log_in(state, at)?;
        }
        state.write(&Change::PasswordEntered { device, time_ms })?;
        if matches!(self.proof, Proof::Enrol(_)) {
            for other in state.live_devices(user)?.into_iter().filter(|&other| other != device) {
                devices::log_out(state, at, user, other, Revocation::MethodChanged)?;
            }
            addresses::free_all(state, user)?;
            state.write(&Change::InvitationsDropped(InvitationFilter::LoginOf(user)))?;
        }
        Ok(Outcome::DeviceAdded { device })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

impl SignIn<'_> {
    /// Uses the proof up. Returns the user, and the time at which they have last proved who they are.
    fn check<S: State>(&self, state: &mut S, at: Context) -> Result<(u64, u64), Rejection<S::Error>> {
        match &self.proof {
            Proof::None => devices::require_no_factor(state, at.user)?,
            &Proof::Otp(otp) => use_code(state, at, otp)?,
            &Proof::Remove(otp) => {
                use_code(state, at, otp)?;
                // One that is required stays until another phone has taken its place.
                let is_required = state.must_have_factor(at.user)?;
                let kept = state
                    .second_factor(at.user)?
                    .filter(|_| is_required)
                    .map(|old| SecondFactor { released: Some((self.former, at.time_ms)), ..old });
                state.write(&Change::SecondFactorSet(at.user, kept.as_ref()))?;
                require(!is_required, AdminRefusal::NeedsEnrolment)?;
            }
            Proof::Enrol(new) => {
                require(!live(state, at.user)?.flags.bot, AdminRefusal::IsBot)?;
                require(
                    state.second_factor(at.user)?.is_none_or(|old| old.is_released_to(self.former, at.time_ms)),
                    AdminRefusal::NeedsOtp,
                )?;
                state.write(&Change::SecondFactorSet(at.user, Some(new)))?;
            }
            Proof::Link(digest) => {
                let found = state.invitation(digest)?.filter(|it| it.login_ms != 0 && it.is_valid(at.time_ms));
                let Some(Invitation { user, login_ms, .. }) = found else { return refuse(AdminRefusal::BadInvitation) };
                state.write(&Change::InvitationsDropped(InvitationFilter::Digest(digest)))?;
                return Ok((user, login_ms));
            }
        }
        Ok((at.user, at.time_ms))
    }
}

/// A wrong code is counted although the write is refused.
fn use_code<S: State>(state: &mut S, at: Context, otp: Otp) -> Result<(), Rejection<S::Error>> {
    let Some(mut factor) = state.second_factor(at.user)? else { return refuse(AdminRefusal::WrongOtp) };
    let is_right = match otp {
        Otp::Step(_) if factor.is_locked(at.time_ms) => return refuse(AdminRefusal::OtpLocked),
        Otp::Step(step) => (step > factor.step).then(|| factor.step = step).is_some(),
        Otp::Recovery(digest) => factor.recovery.extract_if(.., |unused| *unused == digest).count() > 0,
    };
    (factor.failures, factor.failed_ms) =
        if is_right { (0, 0) } else { (factor.failures.saturating_add(1), at.time_ms) };
    state.write(&Change::SecondFactorSet(at.user, Some(&factor)))?;
    require(is_right, AdminRefusal::WrongOtp)
}

/// Creates a login link, in place of the account's earlier one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MakeLoginLink {
    /// SHA-256 of its code.
    pub digest: [u8; 32],
    /// Id of the account.
    pub user: u64,
    /// Id of that user's device; 0 for an operator.
    pub device: u64,
    /// Validity in milliseconds.
    pub valid_ms: u64,
}

impl Op for MakeLoginLink {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == if self.device == 0 { Auth::Operator } else { Auth::Device { device: self.device } }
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
        // The new device inherits the time, so a chain of links does not keep a login recent.
        let login_ms = if device == 0 { at.time_ms } else { devices::own_device(state, user, device)?.password_ms };
        if device == 0 {
            audit::record(state, at, AdminAct::CreateLoginLink, Subject::user(user))?;
        } else {
            let may_log_in = state.factor_needed(user)? != Some(AdminRefusal::NeedsEnrolment);
            require(may_log_in && at.time_ms.abs_diff(login_ms) <= RECENT_PASSWORD_MS, AdminRefusal::NeedsPassword)?;
        }
        state.write(&Change::InvitationsDropped(InvitationFilter::LoginOf(user)))?;
        let created_ms = at.time_ms;
        let expires_ms = at.time_ms.saturating_add(valid_ms);
        let invitation =
            &Invitation { user, uses: 1, created_ms, expires_ms, login_ms: login_ms.max(1), ..Invitation::default() };
        state.write(&Change::InvitationSet { digest, invitation })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// An operator removes the second factor of the user with this id, who is logged out everywhere.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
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
        if state.second_factor(self.0)?.is_some() {
            state.write(&Change::SecondFactorSet(self.0, None))?;
            log_out_everywhere(state, at, self.0, Revocation::MethodChanged)?;
            audit::record(state, at, AdminAct::ResetSecondFactor, Subject::user(self.0))?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}
