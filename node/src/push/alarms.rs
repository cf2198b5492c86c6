//! The schedule of the pushes for alarms (ADR 79).
//!
//! An alarm is pushed in rounds: at once, then every minute while it rings, and once at its end. Calls for help have rounds of
//! their own. The rounds follow from the state of the alarms and not from a cursor, so a new leader continues them without
//! knowing what its predecessor has sent.

use std::collections::BTreeMap;

use chat_state::alarm::Alarms;
use tokio::time::Instant;
use wire::limits::{ALARM_REMINDER_MS, ALARM_RINGING_MS};

use super::queue::{Subject, seconds};

/// Seconds between two rounds of an alarm that is ringing.
const REPEAT_S: u32 = 60;

/// Seconds between two reminders: of an old first-answer alarm, or that somebody still needs help.
const REMINDER_S: u32 = (ALARM_REMINDER_MS / 1000) as u32;

/// Seconds for which a further alert or call for help waits behind the previous round. Twenty freezers that fail together
/// would otherwise use up what the push services allow.
const BURST_S: u32 = 10;

/// Milliseconds after the end of an alarm in which the end is pushed. It is long enough for a new leader to push an end that
/// its predecessor has missed, at the price of sometimes pushing it twice.
const END_AGE_MS_MAX: u64 = 15_000;

/// A push that is due for the members of a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Round {
    pub(super) room: u64,
    pub(super) subject: Subject,
}

/// The rounds of a room that are scheduled independently.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Series {
    Alarm,
    Help,
}

/// What there is to push.
#[derive(Clone, Copy)]
struct News {
    subject: Subject,
    /// Tells two calls for help apart.
    revision: u64,
    /// Whether it adds to something that may just have been pushed.
    is_addition: bool,
    /// Seconds after which it is pushed again; `None` if it is not.
    repeat_s: Option<u32>,
}

#[derive(Clone, Copy)]
struct LastRound {
    news: News,
    sent: Instant,
    /// When the next round is due; `None` if there is none.
    next: Option<Instant>,
}

/// The last round of each series that has something to push, by room id.
#[derive(Default)]
pub(super) struct Schedule(BTreeMap<(u64, Series), LastRound>);

impl Schedule {
    /// Returns the rounds that are due, and counts them as sent. `now_ms` is the cluster's time.
    pub(super) fn poll(&mut self, rooms: &BTreeMap<u64, Alarms>, now: Instant, now_ms: u64) -> Vec<Round> {
        let previous = std::mem::take(&mut self.0);
        let mut due = Vec::new();
        for (&room, alarms) in rooms {
            for (series, news) in
                [(Series::Alarm, alarm_news(alarms, now_ms)), (Series::Help, help_news(alarms, now_ms))]
            {
                let Some(news) = news else { continue };
                let waiting =
                    previous.get(&(room, series)).map(|last| LastRound { next: last.next_for(news), ..*last });
                let round = waiting.filter(|last| last.next.is_none_or(|next| next > now)).unwrap_or_else(|| {
                    due.push(Round { room, subject: news.subject });
                    LastRound { news, sent: now, next: news.repeat_s.map(|repeat_s| now + seconds(repeat_s)) }
                });
                self.0.insert((room, series), round);
            }
        }
        due
    }

    /// When to call [`Schedule::poll`] next, unless an alarm changes before.
    pub(super) fn next_due(&self) -> Option<Instant> {
        self.0.values().filter_map(|last| last.next).min()
    }
}

impl LastRound {
    /// When `news` is due after this round.
    fn next_for(&self, news: News) -> Option<Instant> {
        let is_same = news.subject == self.news.subject && news.revision == self.news.revision;
        let delay_s = match (is_same, news.is_addition) {
            (true, _) => news.repeat_s?,
            (false, true) => BURST_S,
            (false, false) => 0,
        };
        Some(self.sent + seconds(delay_s))
    }
}

/// What there is to push about the latest alarm of a room at `now_ms`, if anything.
fn alarm_news(alarms: &Alarms, now_ms: u64) -> Option<News> {
    let alarm = alarms.latest?;
    let repeat_s = match alarm.end {
        Some(end) if now_ms.abs_diff(end.time_ms) < END_AGE_MS_MAX => None,
        None if alarm.wire().is_recent(now_ms) => Some(REPEAT_S),
        None if alarm.is_ringing(now_ms) => Some(REMINDER_S),
        Some(_) | None => return None,
    };
    // Those who have muted the room have not had the earlier rounds.
    let revision = u64::from(alarms.incident.rings_everybody);
    Some(News { subject: Subject::of(&alarm), revision, is_addition: alarms.incident.earlier > 0, repeat_s })
}

/// The same about its calls for help. One that has crossed the end of the alarm is still pushed.
fn help_news(alarms: &Alarms, now_ms: u64) -> Option<News> {
    let help_ms = alarms.incident.help_ms;
    let is_open = alarms.open().is_some();
    let age_ms_max = if is_open { ALARM_RINGING_MS } else { END_AGE_MS_MAX };
    let news = News {
        subject: Subject::Help,
        revision: help_ms,
        is_addition: is_open,
        repeat_s: is_open.then_some(REMINDER_S),
    };
    (help_ms != 0 && now_ms.abs_diff(help_ms) < age_ms_max).then_some(news)
}

#[cfg(test)]
mod tests {
    use chat_state::alarm::{Alarm, AlarmEnd, AlarmSettings, Incident};
    use node_base::env::Clock;
    use wire::v2::alarm::AlarmMode;

    use super::*;

    const RAISED_MS: u64 = 1_795_000_000_000;

    fn alarm(number: u64, ended_s: Option<u32>) -> Alarms {
        let settings = AlarmSettings { mode: AlarmMode::RollCall, is_silent: false };
        let end = ended_s.map(|second| AlarmEnd { time_ms: time_ms(second), by: 1, is_answer: false });
        let alarm = Alarm { number, id: 9, sender: 1, time_ms: RAISED_MS, settings, is_drill: false, end };
        Alarms { latest: Some(alarm), ..Alarms::default() }
    }

    fn time_ms(second: u32) -> u64 {
        RAISED_MS + 1000 * u64::from(second)
    }

    /// Polls a new schedule in each of these seconds after the alarm. Returns the second and the subject of each round.
    fn rounds(during: std::ops::Range<u32>, alarm_at: impl Fn(u32) -> Alarms) -> Vec<(u32, Subject)> {
        let start = Clock::system().now();
        let mut schedule = Schedule::default();
        let mut rounds = Vec::new();
        for second in during {
            let rooms = BTreeMap::from([(1, alarm_at(second))]);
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
    fn first_answer_alarm_goes_on_more_slowly_until_it_ends() {
        let pushed = rounds(0..3000, |second| {
            let mut alarms = alarm(5, (second >= 2900).then_some(2900));
            alarms.latest.as_mut().unwrap().settings.mode = AlarmMode::FirstAnswer;
            alarms
        });
        let seconds = Vec::from_iter(pushed[28..].iter().map(|(second, _)| *second));
        assert_eq!(seconds, [1680, 1740, 2040, 2340, 2640, 2900]);
    }

    #[test]
    fn burst_of_alerts_takes_two_rounds() {
        let pushed = rounds(0..50, |second| {
            let earlier = u64::from(second.min(5));
            let alarms = alarm(1 + earlier, (second >= 40).then_some(40));
            Alarms {
                incident: Incident { earlier: if second < 40 { earlier } else { 0 }, ..alarms.incident },
                ..alarms
            }
        });
        assert_eq!(pushed[..2], [(0, Subject::Alarm { number: 1 }), (10, Subject::Alarm { number: 6 })]);
        assert_eq!(pushed.len(), 3);
    }

    #[test]
    fn each_call_for_help_is_pushed_and_repeated_even_if_it_crosses_the_end() {
        let pushed = rounds(0..900, |second| {
            let latest_call = [502, 500, 100, 20].into_iter().find(|&call| call <= second);
            let incident = Incident { help_ms: latest_call.map_or(0, time_ms), ..Incident::default() };
            Alarms { incident, ..alarm(5, (second >= 503).then_some(503)) }
        });
        let calls = pushed.iter().filter(|(_, subject)| *subject == Subject::Help).map(|(second, _)| *second);
        assert_eq!(Vec::from_iter(calls), [20, 100, 400, 500, 503]);
    }

    #[test]
    fn new_leader_pushes_only_a_recent_end() {
        assert_eq!(rounds(25..600, |_| alarm(5, Some(20))), [(25, Subject::AlarmEnd { number: 5 })]);
        assert_eq!(rounds(60..600, |_| alarm(5, Some(20))), []);
    }
}
