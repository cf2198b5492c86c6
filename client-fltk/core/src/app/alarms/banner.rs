//! The banners of alarms, which a view draws at the top of every screen.

use super::help::Help;
use super::ringing::is_off_duty;
use super::state::{Alarms, AttemptKind, Failed, Input, Seen};
use crate::app::base::{Destination, Screen};
use crate::app::context::Context;
use crate::app::describe::alarms;
use crate::app::strings;
use crate::icon::Icon;
use crate::limits::ALARM_WARNING_MS;
use crate::model::Text;
use crate::model::alarm::{Alarm, AlarmAnswer, AlarmMode, OwnAnswer, UnsentAlarm};

const MINUTE_MS: u64 = 60_000;

/// One banner. A view must not give it focus, so that typing cannot answer an alarm.
#[derive(Debug, Clone, PartialEq)]
pub struct AlarmBanner {
    /// Identifies the banner while its texts change.
    pub id: BannerId,
    /// Its colour.
    pub tone: Tone,
    /// What kind of alarm it is, and where: "Drill in #School".
    pub heading: String,
    /// The main text, which may have several lines or be empty. A screen reader announces it with the heading.
    pub text: Text,
    /// The sender, the age, and for those in charge how many have answered. It keeps changing, so a screen reader does not
    /// announce it.
    pub detail: String,
    /// For those in charge, who needs help; otherwise empty. It has the colours of [`Tone::Warning`], and a screen reader
    /// announces each change.
    pub help: String,
    /// What has become of the user's answer or alarm, which may be empty. A screen reader announces each change.
    pub status: String,
    /// The large buttons that answer the alarm.
    pub answers: Vec<AnswerButton>,
    /// The small buttons.
    pub links: Vec<BannerLink>,
}

/// Identifies an [`AlarmBanner`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum BannerId {
    /// An alarm that is open, with the id of its room and its number.
    Open(u64, u64),
    /// The same after its end.
    Ended(u64, u64),
    /// The user's own alarm that is not stored yet, with the time at which it was raised.
    Unsent(u64),
    /// The user's own alarm or call for help that has failed, with the id of its room.
    Failed(u64),
}

/// The colour of an [`AlarmBanner`]. Its heading tells the same to those who cannot see the colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone {
    /// Red, for a real alarm.
    Alarm,
    /// Blue, for a drill.
    Drill,
    /// Amber, for an alarm that has not reached anybody.
    Warning,
    /// Grey, for an alarm that somebody has taken on. Its cause is not fixed yet.
    Taken,
    /// Green, for an alarm that has ended.
    Ended,
}

impl Tone {
    /// The icon before the heading.
    pub fn icon(self) -> Icon {
        match self {
            Self::Alarm | Self::Warning => Icon::Warning,
            Self::Drill => Icon::Bell,
            Self::Taken => Icon::Person,
            Self::Ended => Icon::Check,
        }
    }
}

/// A button that answers an alarm with one tap.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AnswerButton {
    /// Its text.
    pub label: &'static str,
    /// Whether it is the user's current answer.
    pub is_chosen: bool,
    /// Whether it calls for help. It then has the colours of [`Tone::Warning`], so that it is never taken for the other.
    pub is_call_for_help: bool,
    /// The icon before its text. That of the chosen answer says whether the answer has arrived.
    pub icon: Option<Icon>,
    /// False for a moment after the banner has appeared, in which a press is ignored.
    pub is_enabled: bool,
    /// What a press sends.
    pub input: Input,
}

/// A small button of a banner.
#[derive(Debug, Clone, PartialEq)]
pub enum BannerLink {
    /// Leads somewhere.
    Go(&'static str, Box<Destination>),
    /// Closes the banner.
    Dismiss(Input),
}

impl BannerLink {
    fn to_screen(label: &'static str, screen: Screen) -> Self {
        Self::Go(label, Box::new(Destination::Screen(screen)))
    }

    /// Its text.
    pub fn label(&self) -> &'static str {
        match self {
            Self::Go(label, _) => label,
            Self::Dismiss(_) => strings::DISMISS.tr(),
        }
    }
}

impl AlarmBanner {
    fn new(id: BannerId, tone: Tone, heading: String) -> Self {
        Self {
            id,
            tone,
            heading,
            text: Text::default(),
            detail: String::new(),
            help: String::new(),
            status: String::new(),
            answers: Vec::new(),
            links: Vec::new(),
        }
    }
}

impl Alarms {
    /// The banners from top to bottom: the user's own unsent alarms, open alarms, and ended ones.
    ///
    /// `open` is the open conversation. Somebody who is off duty sees an alarm only there, unless it silences their
    /// device.
    pub(in crate::app) fn banners(&self, open: Option<u64>, cx: Context<'_>) -> Vec<AlarmBanner> {
        let mut banners = Vec::from_iter(cx.model.unsent_alarms().map(|unsent| unsent_banner(unsent, cx)));
        banners.extend(self.failures.values().map(|failed| failure_banner(failed, cx)));

        for room in self.order.iter().copied() {
            let Some((alarm, seen)) = cx.model.alarm(room).zip(self.seen.get(&room)) else { continue };
            let is_in_view = open == Some(room);
            if alarm.is_open() {
                if is_in_view || alarm.silent || !is_off_duty(room, &alarm, cx) {
                    banners.push(open_banner(room, &alarm, seen, is_in_view, cx));
                }
            } else if is_in_view || alarm.by == cx.model.me() || !is_off_duty(room, &alarm, cx) {
                banners.extend(end_banner(room, &alarm, seen, cx));
            }
        }
        banners
    }
}

fn open_banner(room: u64, alarm: &Alarm, seen: &Seen, is_in_view: bool, cx: Context<'_>) -> AlarmBanner {
    let model = cx.model;
    let number = alarm.number;
    let mode = AlarmMode::from_number(alarm.mode);
    let own = model.own_answer(room, number);
    let possible = mode.filter(|_| !model.is_latecomer(room, alarm)).map_or(&[][..], AlarmMode::answers);
    let answers = possible.iter().map(|&answer| {
        let chosen = own.filter(|own| own.answer == answer);
        AnswerButton {
            label: alarms::answer_label(answer),
            is_chosen: chosen.is_some(),
            is_call_for_help: answer == AlarmAnswer::NeedsHelp,
            icon: chosen.map(answer_icon),
            is_enabled: seen.takes_answers(cx.now_ms),
            input: Input::Answer { room, number, answer },
        }
    });

    let mut links = Vec::new();
    if model.may_manage_alarm(room) {
        links.push(match mode {
            Some(AlarmMode::RollCall) => BannerLink::to_screen(strings::ROLL_CALL.tr(), Screen::RollCall(room)),
            Some(AlarmMode::FirstAnswer) | None => {
                let label = if alarm.drill { strings::END_DRILL_ITEM.tr() } else { strings::END_ALARM_ITEM.tr() };
                BannerLink::to_screen(label, Screen::EndAlarm { room, number })
            }
        });
    }
    if !is_in_view {
        links.push(BannerLink::Go(strings::OPEN_ROOM.tr(), Box::new(Destination::Conversation(room))));
    }

    let status = match own {
        Some(own) => answer_status(own, seen, cx),
        None if model.is_latecomer(room, alarm) => strings::JOINED_AFTER_ALARM.to_string(),
        None if model.still_needs_help(room, alarm) => strings::STILL_NEEDS_HELP.to_string(),
        None if alarm.everybody => strings::NOBODY_ON_DUTY.to_string(),
        None => String::new(),
    };
    let origin = if alarm.earlier == 0 { model.name(alarm.sender) } else { strings::alert_count(alarm.earlier + 1) };
    let figures = seen.help.as_ref().and_then(|help| help.figures(alarm));
    let answered = figures.map_or_default(|figures| strings::answered_count(figures.count, figures.total));
    let tone = if alarm.drill { Tone::Drill } else { Tone::Alarm };
    let heading = alarms::heading(&model.title(room), alarm.drill, alarm.silent);
    AlarmBanner {
        text: seen.alerts.text(alarm, model).into(),
        detail: strings::dotted([&*origin, &age(alarm.time_ms, cx), &answered]),
        help: help_line(seen),
        status,
        answers: answers.collect(),
        links,
        ..AlarmBanner::new(BannerId::Open(room, number), tone, heading)
    }
}

/// A tick would tell somebody who needs help that all is well, and anybody that an unsent answer has arrived.
fn answer_icon(own: OwnAnswer) -> Icon {
    match own.answer {
        _ if !own.is_stored => Icon::Clock,
        AlarmAnswer::NeedsHelp => Icon::Warning,
        AlarmAnswer::Safe | AlarmAnswer::OnIt => Icon::Check,
    }
}

fn help_line(seen: &Seen) -> String {
    let callers = seen.help.as_ref().and_then(Help::callers);
    callers.map_or_default(|(count, names)| format!("{}: {names}", strings::needs_help_count(count)))
}

fn answer_status(own: OwnAnswer, seen: &Seen, cx: Context<'_>) -> String {
    if !own.is_stored {
        let is_late = seen.answer_pending_ms.is_some_and(|since_ms| cx.now_ms.abs_diff(since_ms) >= ALARM_WARNING_MS);
        return (if is_late { strings::ANSWER_NOT_SENT.tr() } else { strings::SENDING_ANSWER.tr() }).to_owned();
    }
    match (own.answer, own.by) {
        (AlarmAnswer::Safe, Some(moderator)) => strings::marked_safe_by(&cx.model.name(moderator)),
        (AlarmAnswer::NeedsHelp, Some(moderator)) => strings::marked_needs_help_by(&cx.model.name(moderator)),
        (AlarmAnswer::Safe, None) => strings::ANSWERED_SAFE.to_string(),
        (AlarmAnswer::NeedsHelp, None) => strings::ANSWERED_NEEDS_HELP.to_string(),
        (AlarmAnswer::OnIt, _) => strings::ANSWERED_ON_IT.to_string(),
    }
}

/// The banner of an alarm that is no longer open; `None` if the user has ended it, and has nothing more to learn.
fn end_banner(room: u64, alarm: &Alarm, seen: &Seen, cx: Context<'_>) -> Option<AlarmBanner> {
    let model = cx.model;
    let title = model.title(room);
    let id = BannerId::Ended(room, alarm.number);
    let is_own = alarm.by == model.me();
    let dismiss = BannerLink::Dismiss(Input::DismissEnd(room));
    if alarm.answered {
        let heading =
            if is_own { strings::ANSWERED_ON_IT.to_string() } else { strings::is_on_it(&model.name(alarm.by)) };
        return Some(AlarmBanner {
            text: seen.alerts.text(alarm, model).into(),
            detail: strings::dotted([&*alarms::heading(&title, alarm.drill, false), &age(alarm.ended_ms, cx)]),
            links: vec![dismiss],
            ..AlarmBanner::new(id, Tone::Taken, heading)
        });
    }

    let help = help_line(seen);
    let links = match (help.is_empty(), is_own) {
        (true, true) => return None,
        (true, false) => vec![dismiss],
        (false, _) => vec![BannerLink::to_screen(strings::ROLL_CALL.tr(), Screen::RollCall(room)), dismiss],
    };
    let heading = if alarm.drill { strings::drill_ended_in(&title) } else { strings::alarm_ended_in(&title) };
    Some(AlarmBanner {
        detail: age(alarm.ended_ms, cx),
        help,
        status: if alarm.by == 0 || is_own { String::new() } else { strings::ended_by(&model.name(alarm.by)) },
        links,
        ..AlarmBanner::new(id, Tone::Ended, heading)
    })
}

fn unsent_banner(UnsentAlarm { room, is_drill, created_ms }: UnsentAlarm, cx: Context<'_>) -> AlarmBanner {
    let heading = alarms::heading(&cx.model.title(room), is_drill, false);
    let banner = AlarmBanner::new(BannerId::Unsent(created_ms), Tone::Warning, heading);
    if cx.now_ms.abs_diff(created_ms) < ALARM_WARNING_MS {
        return AlarmBanner { text: strings::SENDING_ALARM.tr().into(), ..banner };
    }
    AlarmBanner {
        text: not_sent(AttemptKind::of_alarm(is_drill)).into(),
        status: strings::KEEPS_TRYING.to_string(),
        ..banner
    }
}

fn failure_banner(Failed { attempt, reason }: &Failed, cx: Context<'_>) -> AlarmBanner {
    let heading = alarms::heading(&cx.model.title(attempt.room), attempt.kind == AttemptKind::Drill, false);
    AlarmBanner {
        text: not_sent(attempt.kind).into(),
        status: reason.clone(),
        links: vec![BannerLink::Dismiss(Input::DismissFailure(attempt.room))],
        ..AlarmBanner::new(BannerId::Failed(attempt.room), Tone::Warning, heading)
    }
}

fn not_sent(kind: AttemptKind) -> &'static str {
    match kind {
        AttemptKind::Alarm => strings::ALARM_NOT_SENT.tr(),
        AttemptKind::Drill => strings::DRILL_NOT_SENT.tr(),
        AttemptKind::CallForHelp => strings::HELP_NOT_SENT.tr(),
    }
}

/// How long ago something has happened at `time_ms` in cluster time. After an hour, the time itself is more useful.
fn age(time_ms: u64, cx: Context<'_>) -> String {
    match cx.model.cluster_time_ms(cx.now_ms).saturating_sub(time_ms) / MINUTE_MS {
        minutes @ ..60 => strings::minutes_ago(minutes),
        _ => strings::day_and_time(time_ms),
    }
}
