//! The verified date, and what administrators do to the servers.

use chat_state::features::{CheckpointDate, ConfirmDate, DownloadBackup, Invite, RecordReplacement, RequestBackup};
use chat_state::time::VerifiedDate;

use super::*;

const HOUR_MS: u64 = 60 * 60 * 1000;
const YEAR_MS: u64 = 365 * 24 * HOUR_MS;

impl Fixture {
    fn checkpoint(&mut self, replaces: Option<VerifiedDate>, date: VerifiedDate) -> Outcome {
        self.operate(op(CheckpointDate { replaces, date }))
    }

    /// Records a jump of all clocks by a year, and returns the checkpoint.
    fn jump(&mut self) -> VerifiedDate {
        let jumped = VerifiedDate { time_ms: self.time_ms(), has_jumped: true };
        assert_eq!(self.checkpoint(None, jumped), Outcome::Done);
        self.later_than(jumped.time_ms + YEAR_MS);
        jumped
    }

    fn has_jumped(&self) -> bool {
        self.number("SELECT has_jumped FROM verified_date") == 1
    }
}

#[test]
fn late_checkpoint_does_not_undo_a_newer_one() {
    let (mut f, [ann]) = Fixture::administered(["ann"]);
    let jumped = f.jump();
    let late = VerifiedDate { has_jumped: false, ..jumped };
    assert_eq!(f.checkpoint(None, late), refused(Refusal::Superseded));
    assert_ne!(f.apply(as_device(ann, op(CheckpointDate { replaces: Some(jumped), date: late }))), Outcome::Done);
    assert!(f.has_jumped());
}

#[test]
fn only_an_administrator_with_a_recent_password_confirms_the_date() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    f.jump();
    let confirm = op(ConfirmDate { time_ms: u64::MAX >> 1 });
    assert_eq!(f.write(bob, confirm.clone()), no(AdminRefusal::NeedsAdmin));
    assert_eq!(f.write(ann, confirm.clone()), no(AdminRefusal::NeedsPassword));

    f.apply(with_password(ann, op(chat_state::features::Reauthenticate { device: device_of(ann) })));
    f.accept(ann, confirm);
    assert!(!f.has_jumped());
    assert!(f.number("SELECT time_ms FROM verified_date") <= f.time_ms(), "nobody can verify a date in the future");
    assert_eq!(f.last_audited(), (AdminAct::ConfirmDate, ann, 0));
}

#[test]
fn link_from_a_jump_keeps_its_length_of_validity_when_the_clocks_return() {
    let (mut f, _) = Fixture::administered(["ann"]);
    let jumped = f.jump();
    let invite = Invite { digest: [1; 32], uses: 1, valid_ms: HOUR_MS, rooms: vec![], user: 0, label: String::new() };
    assert_eq!(f.operate(op(invite)), Outcome::Done);

    f.checkpoint(Some(jumped), VerifiedDate { has_jumped: false, ..jumped });
    assert_eq!(f.number("SELECT expires_ms FROM invitations"), jumped.time_ms + HOUR_MS);
}

#[test]
fn new_link_during_a_jump_deletes_no_older_link() {
    let (mut f, _) = Fixture::administered(["ann"]);
    let invite =
        |digest| op(Invite { digest, uses: 1, valid_ms: 24 * HOUR_MS, rooms: vec![], user: 0, label: String::new() });
    f.operate(invite([1; 32]));
    f.jump();
    f.operate(invite([2; 32]));
    assert_eq!(f.number("SELECT count(*) FROM invitations"), 2);
}

#[test]
fn backups_are_for_administrators_and_are_audited() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    let download = |f: &mut Fixture, user| f.apply(as_device(user, op(DownloadBackup { device: device_of(user) })));
    assert_eq!(f.write(bob, op(RequestBackup)), no(AdminRefusal::NeedsAdmin));
    assert_eq!(download(&mut f, bob), no(AdminRefusal::NeedsAdmin));

    f.accept(ann, op(RequestBackup));
    assert_eq!(f.last_audited(), (AdminAct::BackUp, ann, 0));
    assert_eq!(f.number("SELECT count FROM backup_requests"), 1);
    assert_eq!(download(&mut f, ann), Outcome::Done);
    assert_eq!(f.last_audited(), (AdminAct::DownloadBackup, ann, 0));

    let later_ms = f.time_ms() + HOUR_MS;
    f.later_than(later_ms);
    assert_eq!(download(&mut f, ann), no(AdminRefusal::NeedsPassword));
}

#[test]
fn replaced_servers_are_listed_once_with_their_latest_time() {
    let (mut f, _) = Fixture::administered(["ann"]);
    for (node, name) in [(1, "n1"), (2, "n2"), (3, "n1")] {
        f.operate(op(RecordReplacement { node, name }));
    }
    let names =
        |now_ms| Vec::from_iter(f.reader().replaced_servers(now_ms, HOUR_MS).unwrap().into_iter().map(|it| it.name));
    assert_eq!(names(f.time_ms()), ["n1", "n2"]);
    assert!(names(f.time_ms() + YEAR_MS).is_empty() && names(f.time_ms() - YEAR_MS).is_empty());
}
