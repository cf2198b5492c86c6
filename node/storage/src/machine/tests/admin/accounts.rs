//! Administrators, suspension, deletion and bots.

use chat_state::credential::StoredCredential;
use chat_state::features::{DeleteAccount, Invite, SetPassword};
use chat_state::op::Prepare;
use wire::replication::command::Command;
use wire::v2::request;

use super::*;

#[test]
fn ordinary_user_cannot_administer() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    let writes = [
        op(Administer::SetAdmin { user: bob, admin: true }),
        op(Administer::SetSuspended { user: ann, suspended: true }),
        op(Administer::Delete { user: bob, with_messages: true }),
        op(Administer::Resolve { report: 1, delete: true }),
        op(Invite { digest: [1; 32], uses: 1, valid_ms: 1000, rooms: vec![], user: 0, label: String::new() }),
        policy(Setting::MessageDays, 1),
        request::Bot { username: "robot", ..Default::default() }.prepare().unwrap(),
    ];
    for write in writes {
        assert_eq!(f.write(bob, write.clone()), no(AdminRefusal::NeedsAdmin), "{write:?}");
        assert_eq!(f.apply(anonymous(write.clone())), refused(Refusal::Malformed), "{write:?}");
        assert_eq!(f.apply(as_device(ann, write.clone())), refused(Refusal::Malformed), "{write:?}");
    }
    assert_eq!(f.number("SELECT count(*) FROM audit"), 1);
}

#[test]
fn only_an_operator_acts_against_an_earlier_administrator() {
    let (mut f, [bob, ann]) = Fixture::administered(["bob", "ann"]);
    f.write(bob, op(Administer::SetAdmin { user: ann, admin: true }));
    assert_eq!(f.last_audited(), (AdminAct::Promote, bob, ann));
    let writes = [
        op(Invite { digest: [1; 32], uses: 1, valid_ms: 1000, rooms: vec![], user: bob, label: String::new() }),
        op(Administer::SetSuspended { user: bob, suspended: true }),
        op(Administer::SetAdmin { user: bob, admin: false }),
        op(Administer::Delete { user: bob, with_messages: false }),
    ];
    for write in &writes {
        assert_eq!(f.write(ann, write.clone()), no(AdminRefusal::NeedsOperator), "{write:?}");
    }
    assert_eq!(writes.map(|write| f.operate(write)), [const { Outcome::Done }; 4]);
    assert_eq!(f.last_audited(), (AdminAct::DeleteAccount, 0, bob));
}

#[test]
fn last_administrator_cannot_be_removed() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    let step_down = op(Administer::SetAdmin { user: ann, admin: false });
    let attempts = [
        f.write(ann, step_down.clone()),
        f.operate(step_down.clone()),
        f.operate(op(Administer::Delete { user: ann, with_messages: false })),
        f.apply(as_device(ann, op(DeleteAccount))),
    ];
    assert!(attempts.iter().all(|outcome| *outcome == no(AdminRefusal::LastAdmin)), "{attempts:?}");
    f.write(ann, op(Administer::SetAdmin { user: bob, admin: true }));
    assert_eq!(f.write(ann, step_down), Outcome::Done);
}

#[test]
fn suspension_ends_every_login_and_refuses_new_ones() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    let logins = || [ops::add_device(7, "new", None), ops::login_legacy(8, "legacy"), ops::bind([1; 16], 1 << 30)];
    f.apply(with_password(bob, ops::bind([2; 16], 1 << 30)));
    f.write(ann, op(Administer::SetSuspended { user: bob, suspended: true }));
    assert_eq!(f.write(bob, ops::send_to("ann", "hello")), refused(Refusal::DeviceGone));
    assert_eq!(f.number("SELECT count(*) FROM bound_addresses"), 0);
    for write in logins()
        .into_iter()
        .chain([op(DeleteAccount), op(SetPassword { password_hash: StoredCredential::Argon2("new") })])
    {
        assert_eq!(f.apply(with_password(bob, write)), no(AdminRefusal::Suspended));
    }
    f.write(ann, op(Administer::SetSuspended { user: bob, suspended: false }));
    for write in logins() {
        assert!(!matches!(f.apply(with_password(bob, write)), Outcome::Refused(_)));
    }
}

#[test]
fn erasure_deletes_only_messages_of_an_account_that_was_deleted_with_them() {
    let (mut f, [ann, bob, cat]) = Fixture::administered(["ann", "bob", "cat"]);
    let messages = [ann, bob, cat].map(|user| match f.write(user, ops::send_to("ann", "hello")) {
        Outcome::Sent { id, .. } => id,
        other => panic!("{other:?}"),
    });
    f.write(ann, op(Administer::Delete { user: bob, with_messages: true }));
    f.write(ann, op(Administer::Delete { user: cat, with_messages: false }));
    let mut erase = |user| f.apply(Command::EraseMessages { user, messages: messages.to_vec(), is_last: true });
    let malformed = refused(Refusal::Malformed);
    assert_eq!([ann, cat, bob, bob].map(&mut erase), [malformed.clone(), malformed.clone(), Outcome::Done, malformed]);
    assert_eq!(f.number("SELECT sum(sender) FROM messages WHERE deleted"), bob);
}

#[test]
fn bot_has_no_password_of_its_own_and_no_role() {
    let (mut f, [ann]) = Fixture::administered(["ann"]);
    let (bot, digest) = (ann + 1, &*"ab".repeat(32));
    let set = |user, digest| request::Bot { user, username: "robot", digest, ..Default::default() }.prepare().unwrap();
    assert_eq!(f.write(ann, set(0, digest)), Outcome::Done);
    assert_eq!(f.write(ann, set(0, digest)), refused(Refusal::NameTaken));
    assert_eq!(f.write(ann, set(ann, digest)), no(AdminRefusal::NotBot));
    assert_eq!(f.write(ann, op(Administer::SetAdmin { user: bot, admin: true })), no(AdminRefusal::IsBot));

    let auth = wire::replication::op::Auth::Password {
        user: bot,
        digest: chat_state::features::accounts::password_digest(&StoredCredential::Token(&digest)),
    };
    assert_eq!(
        f.apply(command(auth, ops::add_device(device_of(bot), "bot", None))),
        Outcome::DeviceAdded { device: device_of(bot) }
    );
    assert_eq!(
        f.apply(command(auth, op(SetPassword { password_hash: StoredCredential::Argon2("own") }))),
        no(AdminRefusal::IsBot)
    );
    f.write(ann, set(bot, ""));
    assert_eq!(f.last_audited(), (AdminAct::RevokeBotToken, ann, bot));
    assert_eq!(f.write(bot, ops::send_to("ann", "hello")), refused(Refusal::DeviceGone));
    assert_eq!(f.apply(command(auth, ops::add_device(9, "bot", None))), refused(Refusal::PasswordChanged));
}

#[test]
fn administrator_suspends_and_demotes_a_later_one() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    f.accept(ann, op(Administer::SetAdmin { user: bob, admin: true }));
    f.accept(ann, op(Administer::SetSuspended { user: bob, suspended: true }));
    f.accept(ann, op(Administer::SetAdmin { user: bob, admin: false }));
    assert_eq!(f.last_audited(), (AdminAct::Demote, ann, bob));
}

#[test]
fn takeover_and_destruction_need_a_recent_password() {
    let (mut f, [ann, bob, cat]) = Fixture::administered(["ann", "bob", "cat"]);
    let room = f.create_room(ann, super::super::rooms::PRIVATE, &[]);
    let until_ms = f.time_ms() + wire::limits::RECENT_PASSWORD_MS;
    f.later_than(until_ms);
    let writes = [
        op(Invite { digest: [1; 32], uses: 1, valid_ms: 1000, rooms: vec![], user: bob, label: String::new() }),
        op(Administer::SetAdmin { user: bob, admin: true }),
        op(Administer::Delete { user: cat, with_messages: false }),
        policy(Setting::MessageDays, 30),
        op(SetPolicy { setting: Setting::MessageDays, value: 7, room }),
    ];
    let prove = op(chat_state::features::Reauthenticate { device: device_of(ann) });
    assert_eq!(f.apply(with_password(bob, prove.clone())), refused(Refusal::DeviceGone));
    for write in &writes {
        assert_eq!(f.write(ann, write.clone()), no(AdminRefusal::NeedsPassword), "{write:?}");
    }
    f.apply(with_password(ann, prove));
    writes.into_iter().for_each(|write| f.accept(ann, write));
}
