//! Which alerts ring, and what an answer covers.

use chat_state::alert::{Alert, AlertKey};
use chat_state::features::{PostWebhookAlert, PostWebhookWithMentions};
use wire::limits::OPEN_ALERTS_MAX;

use super::*;

impl Fixture {
    /// Posts an alert as the webhook, and returns whether that rings.
    fn report(&mut self, alert: Alert) -> bool {
        let post = PostWebhook { digest: WEBHOOK_DIGEST, key: None, text: "Report", mentions_all: false };
        let message = PostWebhookWithMentions { post, people: Vec::new() };
        let outcome = self.apply(anonymous(op(PostWebhookAlert { message, alert })));
        self.rings(outcome)
    }
}

fn group(firing: &[&str], recovered: &[&str]) -> Alert {
    let keys = |names: &[&str]| names.iter().map(|name| AlertKey::of(name)).collect();
    Alert::Report { firing: keys(firing), recovered: keys(recovered) }
}

#[test]
fn second_emergency_rings_and_only_a_repeat_is_quiet() {
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    f.add_webhook();
    assert_eq!((0..100).filter(|_| f.post_webhook("Freezer 1 is warm")).count(), 1);
    let number = f.open_alarm().unwrap();
    assert_eq!(f.reader().message(ANN, ROOM, number).unwrap().details.references.mentions, [MENTION_ALL]);
    f.accept(ANN, answer(number, OnIt));

    assert!(!f.post_webhook("Freezer 1 is warm"));
    assert!(f.post_webhook("Freezer 2 is on fire"));
    f.wait(10 * MINUTE_MS);
    assert!(f.post_webhook("Freezer 1 is warm"), "a fault that nobody has fixed rings again");
}

#[test]
fn first_alert_of_every_webhook_rings() {
    let mut f = alarm_room(PRIVATE, RollCall);
    for byte in 1..=6 {
        f.add_webhook_with([byte; 32]);
        assert!(f.post_webhook_with([byte; 32], "Smoke"));
        f.accept(HEAD, end(f.open_alarm().unwrap()));
    }
}

#[test]
fn press_of_a_button_is_never_a_repeat() {
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    let mut board = f.add_board();
    for press in [ops::send(Chat::Id(ROOM), "The button was pressed"), raise("The button was pressed")] {
        for is_answered in [false, true, false] {
            let outcome = board.write(&mut f, press.clone());
            assert!(f.rings(outcome));
            if is_answered {
                f.accept(ANN, answer(f.open_alarm().unwrap(), OnIt));
            }
        }
    }
}

#[test]
fn alert_of_another_member_joins_the_open_alarm_and_gives_no_power_over_it() {
    let mut f = alarm_room(PRIVATE, RollCall);
    let first = f.raise(ANN);
    f.accept(HEAD, answer(first, Safe));
    let second = f.raise(BEN);
    assert_eq!(f.pushed_to(), [HEAD, ANN], "being safe from the first says nothing about the second");
    assert_eq!(f.write(BEN, end(second)), not(AlarmRefusal::NotInCharge));
    assert_eq!(f.roll_call(BEN), Err(AlarmRefusal::NotInCharge));
    f.accept(ANN, end(second));
}

#[test]
fn answer_covers_only_the_alerts_that_were_shown() {
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    f.add_webhook();
    let [first, second] = ["Freezer 1", "Freezer 2"].map(|text| {
        assert!(f.post_webhook(text));
        f.open_alarm().unwrap()
    });
    f.accept(ANN, answer(first, OnIt));
    assert_eq!((f.open_alarm(), f.pushed_to()), (Some(second), vec![HEAD, ANN, BEN]));
    assert_eq!(f.write(BEN, answer(first, OnIt)), not(AlarmRefusal::AlreadyAnswered));

    assert!(f.post_webhook("Freezer 3"));
    f.accept(BEN, answer(f.open_alarm().unwrap(), OnIt));
    assert_eq!(f.open_alarm(), None);
    assert!(!f.post_webhook("Freezer 2"), "that answer has covered both");
}

#[test]
fn recovery_is_a_message_after_which_the_fault_rings_again() {
    for recovery in [Alert::recovered("a"), Alert::Recovery] {
        let mut f = alarm_room(PRIVATE, FirstAnswer);
        f.add_webhook();
        assert!(!f.report(recovery.clone()) && f.open_alarm().is_none());
        assert!(f.report(Alert::firing("a")) && !f.report(Alert::firing("a")));
        assert!(!f.report(recovery) && f.open_alarm().is_some(), "only a person ends the alarm");
        assert!(f.report(Alert::firing("a")));
    }
}

#[test]
fn group_rings_if_any_of_its_faults_is_new() {
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    f.add_webhook();
    assert!(f.report(group(&["a"], &[])) && f.report(group(&["a", "b"], &[])));
    f.accept(ANN, answer(f.open_alarm().unwrap(), OnIt));
    f.wait(20 * MINUTE_MS);
    assert!(!f.report(group(&["b"], &["a"])));
    assert!(f.report(group(&["c"], &["b"])));
}

#[test]
fn alarm_with_a_key_is_refused_while_it_is_a_repeat() {
    let keyed =
        |text, key| request::RaiseAlarm { conversation: ROOM, text, drill: false, key, seq: 0 }.prepare().unwrap();
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    f.accept(HEAD, keyed("-60 °C", "freezer 1"));
    assert_eq!(f.write(HEAD, keyed("-59 °C", "freezer 1")), not(AlarmRefusal::AlreadyRinging));
    f.accept(HEAD, keyed("-60 °C", "freezer 2"));
    f.accept(ANN, answer(f.open_alarm().unwrap(), OnIt));
    assert_eq!(f.write(HEAD, keyed("-58 °C", "freezer 1")), not(AlarmRefusal::JustAnswered));
}

#[test]
fn alert_beyond_the_limit_is_refused_and_never_only_a_message() {
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    f.add_webhook();
    let texts = Vec::from_iter((0..=OPEN_ALERTS_MAX).map(|reading| format!("{reading} ppm")));
    let post = |text| anonymous(op(PostWebhook { digest: WEBHOOK_DIGEST, key: None, text, mentions_all: false }));
    let outcomes = f.apply_all(&Vec::from_iter(texts.iter().map(|text| post(text))));
    assert_eq!(outcomes.last(), Some(&not(AlarmRefusal::TooManyAlerts)));
    assert_eq!(f.reader().alerts(ANN, ROOM, 10).unwrap().unwrap()[0].text.to_string(), "999 ppm");
    f.accept(ANN, answer(f.open_alarm().unwrap(), OnIt));
    assert!(f.post_webhook("1000 ppm"));
}

#[test]
fn answer_of_a_new_member_leaves_the_alerts_that_they_cannot_see() {
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    let hidden = f.raise(HEAD);
    f.accept(HEAD, ops::set_role(ROOM, &[EVE], Role::Member));
    let shown = f.raise(HEAD);
    f.accept(EVE, answer(shown, OnIt));
    assert_eq!((f.open_alarm(), f.pushed_to()), (Some(hidden), vec![ANN, BEN]));
}

#[test]
fn key_of_a_text_goes_with_its_message() {
    let mut f = alarm_room(PRIVATE, FirstAnswer);
    f.add_webhook();
    f.post_webhook("Door open");
    let number = f.open_alarm().unwrap();
    f.accept(ANN, answer(number, OnIt));
    f.accept(HEAD, ops::delete(Chat::Id(ROOM), vec![number]));
    assert_eq!(f.number("SELECT count(*) FROM alerts"), 0);
}
