//! Tests of the budget of wrong directory passwords, and of the names of external accounts.

use chat_state::credential::StoredCredential;
use chat_state::features::guesses::Decision;
use chat_state::features::guesses::Familiarity::{self, Device, Network, Session, Unknown};
use chat_state::features::{
    AcceptAttempt, ClaimReservation, CountAttempt, FollowSource, Register, ReserveForDirectory, RestoreAccess, Signup,
};
use chat_state::sign_in::{KNOWN_NETWORKS_MAX, SourceNames, Target, WINDOW_MS};
use chat_state::state::Lookup as _;
use wire::replication::command::Command;

use super::*;

const ANN: StoredCredential<&str> = StoredCredential::Directory("0a");
const SCHOOL: &str = "192.0.2.1";
const HOME: &str = "192.0.2.2";
const CAFE: &str = "192.0.2.3";

fn as_ann() -> Target<'static> {
    Target::new("ann", Some(ANN))
}

fn attempt<'a>(target: Target<'a>, network: &'a str, familiarity: Familiarity) -> CountAttempt<'a> {
    CountAttempt { target, network, familiarity, budget: 5 }
}

impl Fixture {
    /// Repeats an attempt until it is refused, and returns how often it was counted.
    fn exhaust(&mut self, attempt: CountAttempt<'_>) -> usize {
        (0..20).take_while(|_| self.operate(op(attempt)) == Outcome::Done).count()
    }

    /// Reports Ann's names at the directory, and creates her account as `username` if that is given.
    fn follow(&mut self, login: &str, nickname: &str, username: Option<&str>) {
        let names = SourceNames { login: login.into(), username: login.into(), nickname: nickname.into() };
        let follow = Signup::with_keys_in(login, nickname, ANN, |at_source| {
            Signup::with_keys_in(username.unwrap_or(login), nickname, ANN, |signup| {
                op(FollowSource {
                    identity: ANN,
                    names,
                    username_keys: at_source.keys,
                    nickname_search: at_source.nickname_search,
                    signup: username.map(|_| signup),
                })
            })
        });
        assert_eq!(self.operate(follow), Outcome::Done);
    }

    fn ann(&self) -> u64 {
        self.reader().user_linked(ANN).unwrap().unwrap()
    }

    /// Ann's user name and nickname, and the name that administrators see for her at the directory.
    fn names(&self) -> String {
        let account = self.reader().listed_account(self.ann(), 0).unwrap().unwrap();
        format!("{}, {}, {}", account.person.username, account.person.nickname, account.login.source_name)
    }
}

#[test]
fn part_of_each_budget_is_kept_for_known_networks_and_devices() {
    for (budget, expected) in [(1, [1, 0, 0]), (2, [1, 1, 0]), (3, [2, 1, 0]), (4, [2, 1, 1]), (5, [3, 1, 1])] {
        let (mut f, []) = Fixture::with_users([]);
        let counted = [(CAFE, Unknown), (HOME, Network), (CAFE, Device)].map(|(network, familiarity)| {
            f.exhaust(CountAttempt { budget, ..attempt(as_ann(), network, familiarity) })
        });
        assert_eq!(counted, expected, "a budget of {budget}");
    }
}

#[test]
fn logged_in_device_has_one_attempt_that_nobody_can_take() {
    let (mut f, []) = Fixture::with_users([]);
    assert_eq!(f.exhaust(attempt(as_ann(), CAFE, Device)), 5);
    assert_eq!(f.exhaust(attempt(as_ann(), SCHOOL, Session(7))), 1);
}

#[test]
fn attempts_count_together_by_name_and_by_person() {
    for first in [Target::new("ann", None), Target::new("a.berg", Some(ANN))] {
        let (mut f, []) = Fixture::with_users([]);
        assert_eq!(f.exhaust(attempt(first, CAFE, Unknown)), 3);
        assert_eq!(f.exhaust(attempt(as_ann(), CAFE, Unknown)), 0, "{first:?}");
    }
}

#[test]
fn login_with_the_same_name_does_not_reset_the_count() {
    let (mut f, []) = Fixture::with_users([]);
    f.exhaust(attempt(as_ann(), CAFE, Unknown));
    let other_person = Target::new("ann", Some(StoredCredential::Directory("0b")));
    f.operate(op(AcceptAttempt { target: other_person, network: CAFE }));
    assert_eq!(f.exhaust(attempt(as_ann(), CAFE, Unknown)), 0);
}

#[test]
fn guesser_on_a_known_network_leaves_the_attempt_for_another_one() {
    let (mut f, []) = Fixture::with_users([]);
    assert_eq!(f.exhaust(attempt(as_ann(), SCHOOL, Network)), 3);

    // A wrong password from home gets the same answer as one for a name that does not exist.
    let from_home = attempt(as_ann(), HOME, Network).decide(&f.reader(), f.time_ms()).unwrap();
    let from_cafe = attempt(as_ann(), CAFE, Unknown).decide(&f.reader(), f.time_ms()).unwrap();
    let Decision::Refuse(pause @ AdminRefusal::LoginPaused { .. }) = from_cafe else { panic!("{from_cafe:?}") };
    assert_eq!(from_home, Decision::CheckButHideFailure(pause));
}

#[test]
fn pause_ends_with_time_a_right_password_or_an_administrator() {
    let (mut f, [admin]) = Fixture::administered(["admin"]);
    f.follow("ann", "Ann", Some("ann"));
    let ann = f.ann();
    let is_paused = |f: &Fixture| f.reader().login_status(ann, f.time_ms()).unwrap().is_paused;
    let ways: [&dyn Fn(&mut Fixture); 4] = [
        &|f| f.accept(admin, op(RestoreAccess::ResumeLogins(ann))),
        &|f| f.accept(admin, op(RestoreAccess::ResumeAllLogins)),
        &|f| _ = f.operate(op(AcceptAttempt { target: as_ann(), network: HOME })),
        &|f| {
            let until_ms = f.time_ms() + WINDOW_MS;
            f.later_than(until_ms);
        },
    ];
    for end_pause in ways {
        assert_eq!(f.exhaust(attempt(as_ann(), CAFE, Unknown)), 3);
        assert!(is_paused(&f));
        end_pause(&mut f);
        assert!(!is_paused(&f));
    }
    assert_eq!(f.exhaust(attempt(as_ann(), CAFE, Unknown)), 3);
}

#[test]
fn network_that_tries_many_names_pauses_few_and_is_reported() {
    let (mut f, []) = Fixture::with_users([]);
    let names = Vec::from_iter((0..60).map(|number| format!("pupil{number}")));
    let guesses = names.iter().flat_map(|name| [attempt(Target::new(name, None), SCHOOL, Unknown); 3]);
    f.apply_all(&Vec::from_iter(guesses.map(|guess| as_operator(op(guess)))));

    assert_eq!(f.number("SELECT count(*) FROM failed_logins WHERE pauses"), 5);
    let guessing = f.reader().guessing_networks(f.time_ms()).unwrap();
    assert_eq!((&*guessing[0].network, guessing[0].names, guessing.len()), (SCHOOL, 60, 1));

    // Behind that address, a first attempt and a known device never wait, and a repeated attempt only briefly.
    let victim = Target::new(&names[59], None);
    assert_eq!(f.operate(op(attempt(as_ann(), SCHOOL, Unknown))), Outcome::Done);
    let outcome = f.operate(op(attempt(victim, SCHOOL, Unknown)));
    let Outcome::Refused(Refusal::Admin(AdminRefusal::NetworkThrottled { retry_ms })) = outcome else {
        panic!("{outcome:?}")
    };
    let until_ms = f.time_ms() + retry_ms;
    f.later_than(until_ms);
    assert_eq!(f.operate(op(attempt(victim, SCHOOL, Unknown))), Outcome::Done);
    assert_eq!(f.operate(op(attempt(victim, SCHOOL, Device))), Outcome::Done);
}

#[test]
fn expired_failures_and_old_networks_are_removed() {
    let (mut f, []) = Fixture::with_users([]);
    f.follow("ann", "Ann", Some("ann"));
    for number in 0..20 {
        let network = &format!("198.51.100.{number}");
        f.operate(op(attempt(Target::new(network, None), network, Unknown)));
        f.operate(op(AcceptAttempt { target: as_ann(), network }));
    }
    assert_eq!(f.number("SELECT count(*) FROM known_networks"), u64::from(KNOWN_NETWORKS_MAX));
    let familiarity = |network| f.reader().familiarity(ANN, 0, network).unwrap();
    assert_eq!([familiarity("198.51.100.19"), familiarity("198.51.100.0")], [Network, Unknown]);

    let until_ms = f.time_ms() + WINDOW_MS;
    f.later_than(until_ms);
    assert_eq!(f.exhaust(attempt(as_ann(), CAFE, Unknown)), 3);
    assert_eq!(f.number("SELECT count(*) FROM failed_logins"), 3);

    let ann = f.ann();
    f.operate(op(Administer::Delete { user: ann, with_messages: false }));
    assert_eq!(f.number("SELECT (SELECT count(*) FROM known_networks) + (SELECT count(*) FROM source_names)"), 0);
}

#[test]
fn names_follow_the_directory_unless_somebody_has_chosen_others() {
    let (mut f, [_]) = Fixture::with_users(["taken"]);
    f.follow("ann", "Ann Berg", Some("ann"));
    assert_eq!(f.last_audited(), (AdminAct::Provision, 0, f.ann()));

    f.follow("adahl", "Ann Dahl", None);
    assert_eq!((f.names(), f.last_audited().0), ("adahl, Ann Dahl, adahl".into(), AdminAct::Rename));
    f.follow("taken", "Ann Dahl", None);
    assert_eq!((f.names(), f.last_audited().0), ("adahl, Ann Dahl, taken".into(), AdminAct::RenameAtSource));

    let rename = wire::v2::request::Rename { user: f.ann(), username: "annie", name: "Annie", seq: 0 };
    f.operate(chat_state::op::Prepare::prepare(&rename).unwrap());
    f.follow("aeik", "Ann Eik", None);
    assert_eq!(f.names(), "annie, Annie, aeik");
}

#[test]
fn reservation_links_once_and_ends_with_any_credential() {
    let (mut f, [with_password]) = Fixture::with_users(["bob"]);
    let imported = ["ann", "cat"].map(|name| {
        let register = |signup: Signup<'_>| op(Register { signup, invitation: None });
        let Outcome::UserCreated { user } =
            f.operate(Signup::with_keys_in(name, name, StoredCredential::Unset, register))
        else {
            panic!("{name} was refused")
        };
        user
    });
    for (user, key) in [(imported[0], "ann"), (imported[1], "cat"), (with_password, "bob")] {
        f.operate(op(ReserveForDirectory { user, key }));
    }
    let claim = |f: &mut Fixture, key, subject| {
        let identity = StoredCredential::Directory(subject);
        f.operate(op(ClaimReservation { key, identity }));
        f.reader().user_linked(identity).unwrap()
    };

    assert_eq!(claim(&mut f, "ann", "0a"), Some(imported[0]));
    assert_eq!(claim(&mut f, "ann", "0b"), None);
    assert_eq!(claim(&mut f, "bob", "0b"), None);
    f.apply(Command::RevokeAll { keep_passwords: false });
    assert_eq!(claim(&mut f, "cat", "0c"), None);
}
