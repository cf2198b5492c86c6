//! Tests of nicknames that an administrator has corrected.

use chat_state::features::settings::CORRECTION_MS;
use chat_state::op::Prepare as _;
use wire::v2::request;

use super::*;

fn rename(user: u64, username: &str, name: &str) -> EncodedOp {
    request::Rename { user, username, name, seq: 0 }.prepare().unwrap()
}

#[test]
fn corrected_nickname_stays_for_a_while() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    f.accept(ann, rename(bob, "robert", "bob"));
    f.accept(bob, ops::nickname("rude"));
    f.accept(ann, rename(bob, "robert", "Bob"));
    assert_eq!(f.write(bob, ops::nickname("rude")), no(AdminRefusal::NicknameCorrected));
    f.accept(ann, rename(bob, "robert", "Robert"));

    f.accept(ann, rename(ann, "ann", "Ann"));
    f.accept(ann, ops::nickname("Annie"));

    let end_ms = f.time_ms() + CORRECTION_MS;
    f.later_than(end_ms);
    f.accept(bob, ops::nickname("Bobby"));
}
