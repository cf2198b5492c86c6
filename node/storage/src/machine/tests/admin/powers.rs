//! Tests of the conditions under which administrators may use their powers.

use chat_state::features::sign_in::Proof;
use chat_state::features::{
    AddDevice, Invite, Reauthenticate, RestoreAccess, SetCalls, SetMeetingUrl, SetPicture, SignIn,
};
use chat_state::op::Prepare as _;
use wire::limits::RECENT_PASSWORD_MS;
use wire::v2::request;
use wire::v2::room::{Role, Room};

use super::super::rooms::PRIVATE;
use super::*;

/// A cluster whose administrator `ann` has left her session open. `bob` owns a private room, and `ann` one of her own.
struct School {
    f: Fixture,
    ann: u64,
    bob: u64,
    bobs_room: u64,
    anns_room: u64,
}

impl School {
    fn new() -> School {
        let (mut f, [ann, bob, cat]) = Fixture::administered(["ann", "bob", "cat"]);
        let bobs_room = f.create_room(bob, PRIVATE, &[cat]);
        let anns_room = f.create_room(ann, PRIVATE, &[cat]);
        let number = f.post(bob, bobs_room, "rude");
        f.accept(cat, request::Report { conversation: bobs_room, number, ..Default::default() }.prepare().unwrap());
        for setting in [Setting::RoomCreation, Setting::Webhooks] {
            f.operate(policy(setting, 1));
        }
        f.operate(invitation(1, 0));
        let until_ms = f.time_ms() + RECENT_PASSWORD_MS;
        f.later_than(until_ms);
        School { f, ann, bob, bobs_room, anns_room }
    }

    /// Every write that needs an administrator, except the harmless ones.
    fn sensitive_writes(&self) -> Vec<(&'static str, EncodedOp)> {
        let &School { ann, bob, bobs_room, anns_room, .. } = self;
        let digest = &"1".repeat(64);
        let webhook = request::Webhook { conversation: anns_room, nickname: "Alerts", digest, seq: 0 };
        let rename = |user, username| request::Rename { user, username, name: "New", seq: 0 }.prepare().unwrap();
        vec![
            ("delete a room", self.f.configure(bobs_room, Room { gone: true, ..PRIVATE })),
            ("publish a room", self.f.configure(bobs_room, Room { public: true, ..PRIVATE })),
            ("join a room", ops::set_role(bobs_room, &[ann], Role::Member)),
            ("take a room over", ops::set_role(bobs_room, &[ann], Role::Owner)),
            ("ban from a room", ops::set_role(bobs_room, &[bob + 1], Role::Banned)),
            ("retention of a room", op(SetPolicy { setting: Setting::MessageDays, value: 0, room: bobs_room })),
            ("picture of a room", op(SetPicture::Room(bobs_room, Vec::new()))),
            ("picture of a person", op(SetPicture::Moderate(bob))),
            ("add a webhook", webhook.prepare().unwrap()),
            ("two-factor policy", policy(Setting::TwoFactor, 0)),
            ("open sign-up", policy(Setting::Signup, 1)),
            ("invite", op(Invite { digest: [2; 32], uses: 1, valid_ms: 1 << 30, ..Invite::default() })),
            ("reset link", op(Invite { digest: [2; 32], uses: 1, valid_ms: 1 << 30, user: bob, ..Invite::default() })),
            ("add a bot", request::Bot { username: "bot", digest, ..Default::default() }.prepare().unwrap()),
            ("rename a person", rename(bob, "robert")),
            ("rename the organisation", rename(0, "")),
            ("turn calls off", op(SetCalls { on: false })),
            ("meeting URL", op(SetMeetingUrl { url: Some("https://meet.example.org") })),
            ("promote", op(Administer::SetAdmin { user: bob, admin: true })),
            ("suspend", op(Administer::SetSuspended { user: bob, suspended: true })),
            ("delete an account", op(Administer::Delete { user: bob, with_messages: true })),
            ("dismiss a report", op(Administer::Resolve { report: 1, delete: false })),
            ("reset a factor", op(RestoreAccess::ResetSecondFactor(bob))),
            ("resume logins", op(RestoreAccess::ResumeAllLogins)),
        ]
    }

    fn enter_password(&mut self) {
        self.f.apply(with_password(self.ann, op(Reauthenticate { device: device_of(self.ann) })));
    }
}

fn invitation(uses: u64, user: u64) -> EncodedOp {
    op(Invite { digest: [1; 32], uses, valid_ms: 1 << 30, user, ..Invite::default() })
}

#[test]
fn every_power_needs_a_recent_password() {
    let mut stale = School::new();
    for (name, write) in stale.sensitive_writes() {
        assert_eq!(stale.f.write(stale.ann, write.clone()), no(AdminRefusal::NeedsPassword), "{name}");

        let mut confirmed = School::new();
        confirmed.enter_password();
        let outcome = confirmed.f.write(confirmed.ann, write);
        assert!(!matches!(outcome, Outcome::Refused(_)), "{name}: {outcome:?}");
    }
}

#[test]
fn harmless_powers_and_own_roles_need_no_password() {
    let School { mut f, ann, bob, anns_room, .. } = School::new();
    f.accept(ann, invitation(0, 0));
    f.accept(ann, ops::create(PRIVATE, &[]));
    f.accept(ann, ops::set_role(anns_room, &[bob], Role::Member));
    let delete = f.configure(anns_room, Room { gone: true, ..PRIVATE });
    f.accept(ann, delete);
}

#[test]
fn entries_of_release_0_1_0_keep_their_rules() {
    let School { mut f, ann, bob, bobs_room, .. } = School::new();
    f.cluster_version = 1;
    f.operate(policy(Setting::TwoFactor, 1));
    f.accept(ann, ops::set_role(bobs_room, &[ann], Role::Member));
    f.accept(ann, policy(Setting::Signup, 1));
    assert_eq!(f.write(ann, op(Administer::SetAdmin { user: bob, admin: true })), no(AdminRefusal::NeedsPassword));
}

#[test]
fn administrator_without_a_required_factor_has_no_power_until_enrolment() {
    let mut school = School::new();
    let ann = school.ann;
    school.f.operate(policy(Setting::TwoFactor, 1));
    school.enter_password();
    let harmless = [("revoke", invitation(0, 0)), ("create a room", ops::create(PRIVATE, &[]))];
    for (name, write) in school.sensitive_writes().into_iter().chain(harmless) {
        assert_eq!(school.f.write(ann, write), no(AdminRefusal::NeedsEnrolment), "{name}");
    }
    school.f.post(ann, school.anns_room, "ordinary chat goes on");

    let new = AddDevice { device: 9, name: "", token_hash: None };
    let enrol = SignIn { former: device_of(ann), new, proof: Proof::Enrol(Default::default()) };
    school.f.apply(with_password(ann, op(enrol)));
    school.f.accept(ann, policy(Setting::Signup, 1));
}
