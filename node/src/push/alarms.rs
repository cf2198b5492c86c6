//! The schedule of the pushes for alarms (ADR 79).
//!
//! An alarm is pushed in rounds: at once, then every minute while it rings, and once at its end. The rounds follow from the
//! state of the alarms and not from a cursor, so a new leader continues them without knowing what its predecessor has sent.

use std::collections::BTreeMap;

use chat_state::alarm::{Alarm, Alarms};
use tokio::time::Instant;

use super::queue::{Subject, seconds};

/// Seconds between two rounds of an alarm that is ringing.
const REPEAT_S: u32 = 60;

/// Milliseconds after the end of an alarm in which the end is pushed. It is long enough for a new leader to push an end that
/// its predecessor has missed, at the price of sometimes pushing it twice.
const END_AGE_MS_MAX: u64 = 15_000;

/// A push that is due for the members of a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Round {
    pub(super) room: u64,
    pub(super) subject: Subject,
}

/// The last round of each room that has something to push, by room id.
#[derive(Default)]
pub(super) struct Schedule(BTreeMap<u64, LastRound>);

#[derive(Clone, Copy)]
struct LastRound {
    subject: Subject,
    /// When the round is repeated; `None` if it is not.
    repeat_at: Option<Instant>,
}

impl Schedule {
    /// Returns the rounds that are due, and counts them as sent. `now_ms` is the cluster's time.
    pub(super) fn poll(&mut self, rooms: &BTreeMap<u64, Alarms>, now: Instant, now_ms: u64) -> Vec<Round> {
        let previous = std::mem::take(&mut self.0);
        let mut due = Vec::new();
        for (&room, alarms) in rooms {
            let Some(subject) = alarms.latest.and_then(|alarm| news_of(&alarm, now_ms)) else { continue };
            let is_current = |last: &&LastRound| last.subject == subject && last.repeat_at.is_none_or(|at| at > now);
            if let Some(&last) = previous.get(&room).filter(is_current) {
                self.0.insert(room, last);
                continue;
            }
            let is_repeated = matches!(subject, Subject::Alarm { .. });
            let repeat_at = is_repeated.then(|| now + seconds(REPEAT_S));
            self.0.insert(room, LastRound { subject, repeat_at });
            due.push(Round { room, subject });
        }
        due
    }

    /// When to call [`Schedule::poll`] next, unless an alarm changes before.
    pub(super) fn next_due(&self) -> Option<Instant> {
        self.0.values().filter_map(|last| last.repeat_at).min()
    }
}

/// What there is to push about an alarm at `now_ms`, if anything.
fn news_of(alarm: &Alarm, now_ms: u64) -> Option<Subject> {
    let is_news = match alarm.end {
        Some(end) => now_ms.abs_diff(end.time_ms) < END_AGE_MS_MAX,
        None => alarm.is_ringing(now_ms),
    };
    is_news.then(|| Subject::of(alarm))
}

#[cfg(test)]
mod tests {
    use chat_state::alarm::{AlarmEnd, AlarmSettings};
    use node_base::env::Clock;
    use wire::v2::alarm::AlarmMode;

    use super::*;

    const RAISED_MS: u64 = 1_795_000_000_000;

    fn alarm(number: u64, ended_s: Option<u32>) -> Alarm {
        let settings = AlarmSettings { mode: AlarmMode::RollCall, is_silent: false };
        let end = ended_s.map(|second| AlarmEnd { time_ms: time_ms(second), by: 1, is_answer: false });
        Alarm { number, id: 9, sender: 1, time_ms: RAISED_MS, settings, is_drill: false, end }
    }

    fn time_ms(second: u32) -> u64 {
        RAISED_MS + 1000 * u64::from(second)
    }

    /// Polls a new schedule in each of these seconds after the alarm. Returns the second and the subject of each round.
    fn rounds(during: std::ops::Range<u32>, alarm_at: impl Fn(u32) -> Alarm) -> Vec<(u32, Subject)> {
        let start = Clock::system().now();
        let mut schedule = Schedule::default();
        let mut rounds = Vec::new();
        for second in during {
            let rooms = BTreeMap::from([(1, Alarms { settings: None, latest: Some(alarm_at(second)) })]);
            let due = schedule.poll(&rooms, start + seconds(second), time_ms(second));
            rounds.extend(due.into_iter().map(|round| (second, round.subject)));
        }
        assert_eq!(schedule.next_due(), None);
        rounds
    }

    #[test]
    fn unanswered_alarm_is_pushed_every_minute_for_half_an_hour() {
        let expected: Vec<_> = (0..30).map(|minute| (60 * minute, Subject::Alarm { number: 5 })).collect();
        assert_eq!(rounds(0..3600, |_| alarm(5, None)), expected);
    }

    #[test]
    fn newer_alarm_and_the_end_are_pushed_at_once() {
        let pushed = rounds(0..600, |second| match second {
            ..10 => alarm(5, None),
            10..20 => alarm(6, None),
            _ => alarm(6, Some(20)),
        });
        let expected = [
            (0, Subject::Alarm { number: 5 }),
            (10, Subject::Alarm { number: 6 }),
            (20, Subject::AlarmEnd { number: 6 }),
        ];
        assert_eq!(pushed, expected);
    }

    #[test]
    fn new_leader_pushes_only_a_recent_end() {
        assert_eq!(rounds(25..600, |_| alarm(5, Some(20))), [(25, Subject::AlarmEnd { number: 5 })]);
        assert_eq!(rounds(60..600, |_| alarm(5, Some(20))), []);
    }
}
