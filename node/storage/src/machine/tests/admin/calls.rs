//! Tests of the policy `calls` and of the meeting URL.

use chat_state::features::import::Item;
use chat_state::features::{Import, SetMeetingUrl};
use chat_state::op::Prepare as _;
use chat_state::state::Lookup as _;
use wire::replication::op::{Auth, VERSION_0_2};
use wire::v2::request;

use super::reach::VERSION_0_1;
use super::*;

const URL: &str = "https://meet.example.org/{id}?pwd=secret";

fn set_calls(value: u64) -> EncodedOp {
    request::SetPolicy { key: Setting::Calls.number(), value, conversation: 0, seq: 0 }.prepare().unwrap()
}

fn set_meeting_url(url: &str) -> EncodedOp {
    request::SetMeetingUrl { url, seq: 0 }.prepare().unwrap()
}

/// An import that consists of one item.
fn import(item: Item<'_>) -> EncodedOp {
    let begin = Item::Begin { people: 0, conversations: 0, items: 2 };
    op(Import { digest: [7; 32], position: 0, items: vec![begin, item] })
}

#[test]
fn only_administrators_turn_calls_off() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    assert_eq!(f.write(bob, set_calls(0)), no(AdminRefusal::NeedsAdmin));
    assert_eq!(f.reader().setting(Setting::Calls).unwrap(), 1);

    f.accept(ann, set_calls(0));
    assert_eq!(f.reader().setting(Setting::Calls).unwrap(), 0);
    assert_eq!(f.last_audited(), (AdminAct::SetPolicy, ann, 0));

    let rows = f.number("SELECT count(*) FROM audit");
    f.accept(ann, set_calls(0));
    assert_eq!(f.number("SELECT count(*) FROM audit"), rows, "nothing has changed");
}

#[test]
fn calls_are_on_or_off_for_the_whole_cluster() {
    for (value, conversation) in [(2, 0), (0, 1)] {
        assert!(request::SetPolicy { key: Setting::Calls.number(), value, conversation, seq: 0 }.prepare().is_err());
    }
}

#[test]
fn only_administrators_set_the_meeting_url_and_only_its_host_is_audited() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    assert_eq!(f.write(bob, set_meeting_url(URL)), no(AdminRefusal::NeedsAdmin));
    assert_eq!(f.reader().meeting_url().unwrap(), None);

    f.accept(ann, set_meeting_url(URL));
    assert_eq!(f.reader().meeting_url().unwrap().as_deref(), Some(URL));
    assert_eq!(f.last_audited(), (AdminAct::SetMeetingUrl, ann, 0));
    assert_eq!(f.number("SELECT count(*) FROM audit WHERE room_name = 'meet.example.org' AND value = 1"), 1);

    f.accept(ann, set_meeting_url(""));
    assert_eq!(f.reader().meeting_url().unwrap(), None);
    assert_eq!(f.number("SELECT value FROM audit ORDER BY id DESC LIMIT 1"), 0);
}

#[test]
fn invalid_meeting_url_is_refused_even_if_a_node_proposes_it() {
    let url = "javascript:alert(1)";
    assert!(request::SetMeetingUrl { url, seq: 0 }.prepare().is_err());
    for write in [op(SetMeetingUrl { url: Some(url) }), import(Item::MeetingUrl(url))] {
        assert_eq!(Machine::new().apply(as_operator(write)), refused(Refusal::Malformed));
    }
}

#[test]
fn import_sets_the_meeting_url_only_in_a_cluster_without_accounts() {
    let (mut empty, []) = Fixture::with_users([]);
    let (mut used, _) = Fixture::with_users(["ann"]);
    for (f, expected) in [(&mut empty, Some(URL)), (&mut used, None)] {
        assert_eq!(f.operate(import(Item::MeetingUrl(URL))), Outcome::Done);
        assert_eq!(f.reader().meeting_url().unwrap().as_deref(), expected);
    }
}

#[test]
fn entry_of_release_0_1_0_imports_no_settings_for_calls() {
    let imports = [import(Item::Policy { setting: Setting::Calls, value: 0 }), import(Item::MeetingUrl(URL))];
    for command in imports.iter().map(|import| import.command(Auth::Operator)) {
        let mut machine = Machine::new();
        machine.cluster_version = VERSION_0_1;
        assert_eq!(machine.apply(command.clone()), refused(Refusal::Malformed));
        machine.cluster_version = VERSION_0_2;
        assert_eq!(machine.apply(command), Outcome::Done);
    }
}
