//! Tests of who is told about changes to a second factor, and who may reset one.

use chat_state::features::accounts::password_digest;
use chat_state::features::sign_in::{Otp, Proof};
use chat_state::features::{AddDevice, ProviderSignIn, RestoreAccess, SignIn};
use chat_state::state::Revocation;
use wire::limits::RECENT_PASSWORD_MS;
use wire::replication::op::Auth;
use wire::v2::request::SecurityEvent;

use super::*;

const PHONE: u64 = 77;

fn login(proof: Proof) -> SignIn<'static> {
    SignIn { former: PHONE, new: AddDevice { device: PHONE, name: "", token_hash: None }, proof }
}

impl Fixture {
    /// Logs `user` in on [`PHONE`].
    fn sign_in(&mut self, user: u64, proof: Proof) -> Outcome {
        self.apply(with_password(user, op(login(proof))))
    }

    /// The device to which the latest `event` is attributed, or 0; `None` if the owner was not told of one.
    fn told(&self, user: u64, event: SecurityEvent) -> Option<u64> {
        let key = event.number();
        let value = |table| {
            self.number(&format!(
                "SELECT ifnull(max(value), 0) FROM records WHERE (owner, name, key) = ({user}, '{table}', {key})"
            ))
        };
        (value(SecurityEvent::TIMES) != 0).then(|| value(SecurityEvent::DEVICES))
    }
}

#[test]
fn enrolment_and_removal_are_audited_and_told_to_the_other_devices() {
    let (mut f, [ann]) = Fixture::with_users(["ann"]);
    f.sign_in(ann, Proof::Enrol(Default::default()));
    assert_eq!(f.last_audited(), (AdminAct::EnrolSecondFactor, ann, ann));
    assert_eq!(f.reader().factor_revocation(device_of(ann)).unwrap(), Some(Revocation::FactorEnrolled));

    f.sign_in(ann, Proof::Remove(Otp::Step(1)));
    assert_eq!(f.last_audited(), (AdminAct::RemoveSecondFactor, ann, ann));
    assert_eq!(f.told(ann, SecurityEvent::FactorRemoved), Some(PHONE));
}

#[test]
fn owner_is_told_of_a_right_password_with_a_wrong_code() {
    for wrong in [Otp::Step(0), Otp::Recovery([1; 32])] {
        let (mut f, [ann]) = Fixture::with_users(["ann"]);
        f.sign_in(ann, Proof::Enrol(Default::default()));
        assert_eq!(f.sign_in(ann, Proof::Otp(wrong)), no(AdminRefusal::WrongOtp));
        assert_eq!(f.told(ann, SecurityEvent::WrongCode), Some(0));

        // A right code straight afterwards shows that it was a typo on that device. One on the next day does not.
        f.sign_in(ann, Proof::Otp(Otp::Step(1)));
        assert_eq!(f.told(ann, SecurityEvent::WrongCode), Some(PHONE));
        f.sign_in(ann, Proof::Otp(wrong));
        let next_day_ms = f.time_ms() + 86_400_000;
        f.later_than(next_day_ms);
        f.sign_in(ann, Proof::Otp(Otp::Step(2)));
        assert_eq!(f.told(ann, SecurityEvent::WrongCode), Some(0));
    }
}

#[test]
fn entries_of_release_0_1_0_add_no_audit_row_and_no_event() {
    let (mut f, [ann]) = Fixture::with_users(["ann"]);
    f.cluster_version = 1;
    for proof in [Proof::Enrol(Default::default()), Proof::Otp(Otp::Step(0)), Proof::Remove(Otp::Step(1))] {
        f.sign_in(ann, proof);
    }
    assert_eq!(f.number("SELECT (SELECT count(*) FROM audit) + (SELECT count(*) FROM records)"), 0);
}

#[test]
fn administrator_resets_the_factor_of_anybody_but_an_administrator() {
    let (mut f, [ann, bob, cat]) = Fixture::administered(["ann", "bob", "cat"]);
    f.sign_in(bob, Proof::Enrol(Default::default()));
    assert_eq!(f.write(cat, op(RestoreAccess::ResetSecondFactor(bob))), no(AdminRefusal::NeedsAdmin));
    assert_eq!(f.write(ann, op(RestoreAccess::ResetSecondFactor(ann))), no(AdminRefusal::NeedsOperator));

    f.accept(ann, op(RestoreAccess::ResetSecondFactor(bob)));
    assert_eq!(f.last_audited(), (AdminAct::ResetSecondFactor, ann, bob));
    assert_eq!(f.reader().factor_revocation(PHONE).unwrap(), Some(Revocation::FactorReset));
    assert!(!f.reader().login_status(bob, 0).unwrap().has_second_factor);
}

#[test]
fn login_at_a_provider_is_only_as_recent_as_its_auth_time() {
    let (mut f, [ann]) = Fixture::with_users(["ann"]);
    let auth = Auth::Password { user: ann, digest: password_digest(&PASSWORD_HASH) };
    let recent = RECENT_PASSWORD_MS.cast_signed();
    for (offset_ms, is_recent) in
        [(Some(-5000), true), (Some(5000), true), (None, false), (Some(-recent - 1), false), (Some(2 * recent), false)]
    {
        let now_ms = f.time_ms();
        let authenticated_ms = offset_ms.map(|offset_ms| now_ms.saturating_add_signed(offset_ms));
        f.apply(command(auth, op(ProviderSignIn { sign_in: login(Proof::None), authenticated_ms })));

        let age_ms = now_ms - f.reader().login_ms(PHONE).unwrap().unwrap();
        assert_eq!(age_ms <= RECENT_PASSWORD_MS, is_recent, "{offset_ms:?}");
        assert!(age_ms <= 3_600_000, "the login must not expire days early");
    }
}
