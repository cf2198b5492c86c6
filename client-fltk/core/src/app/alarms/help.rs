//! What somebody in charge of a roll call learns without opening it: its figures, and who needs help.

use std::collections::{BTreeMap, BTreeSet};

use wire::v2::alarm::HELP_TABLE;

use crate::app::base::{Output, Reply, Request};
use crate::app::context::Context;
use crate::command::{Answer, Command};
use crate::model::alarm::{Alarm, RollCall};
use crate::model::shown_name;

/// Milliseconds between two requests for the figures. A call for help does not wait for that: its record causes a request.
const POLL_MS: u64 = 5_000;

/// The same for an alarm that has stopped ringing, and may have been forgotten.
const SLOW_POLL_MS: u64 = 60_000;

/// People who are named in a banner or a notification.
const NAMES_MAX: usize = 5;

/// Follows the latest roll call of one room.
#[derive(Debug, Default)]
pub(super) struct Help {
    /// The last reply, which lists only those who need help.
    figures: Option<RollCall>,
    /// Ids of those among them whom the user has not seen in the roll call yet.
    unseen: BTreeSet<u64>,
    /// Whether the last reply has added to those.
    has_news: bool,
    /// Whether this window has seen the alarm open. Otherwise its calls for help are history, and no news.
    was_open: bool,
    request: Request,
    /// The alarm and the value of the record in [`HELP_TABLE`] at the last request. A change causes another.
    asked_for: Option<(Alarm, u64)>,
    /// Time of the next request, in Unix milliseconds.
    next_poll_ms: Option<u64>,
}

impl Help {
    /// `is_in_view` says whether the user is looking at the roll call.
    pub(super) fn poll(&mut self, room: u64, alarm: &Alarm, is_in_view: bool, cx: Context<'_>, out: &mut Output) {
        // What a device has stored from before it went offline may have ended long ago.
        if !self.was_open && alarm.is_open() && cx.model.synced {
            self.was_open = true;
            // Calls that were reported before this moment have not rung.
            self.figures = None;
            self.asked_for = None;
        }
        if is_in_view {
            self.unseen.clear();
        }
        let current = Some((*alarm, cx.model.record(HELP_TABLE, room)));
        // A time that is too far ahead is from before the clock was set back.
        let is_due = self.next_poll_ms.is_some_and(|due_ms| due_ms <= cx.now_ms || due_ms > cx.now_ms + SLOW_POLL_MS);
        // On a slow link, a new request in place of each unanswered one would never get a reply.
        if (is_due || self.asked_for != current) && !self.request.is_waiting() {
            self.asked_for = current;
            let interval_ms = if alarm.is_recent(cx.model.cluster_time_ms(cx.now_ms)) { POLL_MS } else { SLOW_POLL_MS };
            self.next_poll_ms = alarm.is_open().then_some(cx.now_ms + interval_ms);
            self.request.ask(Command::calls_for_help(room), out);
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<u64> {
        self.next_poll_ms
    }

    /// `me` is the id of the user.
    pub(super) fn handle_reply(&mut self, reply: &mut Reply, me: u64) {
        let Some(Ok(Answer::RollCall(figures))) = self.request.claim(reply) else { return };
        // A server without a majority may know less than what is shown.
        if figures.stale && self.figures.is_some() {
            return;
        }
        let calls = Vec::from_iter(figures.people.iter().filter(|entry| entry.person.user != me && entry.by != me));
        let callers = BTreeSet::from_iter(calls.iter().map(|call| call.person.user));
        self.unseen.retain(|user| callers.contains(user));

        let is_same_alert = self.figures.as_ref().is_some_and(|old| old.number == figures.number);
        let earlier = self.figures.iter().flat_map(|old| &old.people);
        let known_delays = BTreeMap::from_iter(earlier.map(|call| (call.person.user, call.delay_s)));
        for call in calls {
            // With another delay, the person was marked as safe in between, and has called again.
            let is_known =
                known_delays.get(&call.person.user).is_some_and(|&delay_s| !is_same_alert || delay_s == call.delay_s);
            if self.was_open && !is_known {
                self.has_news = true;
                self.unseen.insert(call.person.user);
            }
        }
        self.figures = Some(*figures);
    }

    pub(super) fn handle_connected(&mut self) {
        self.asked_for = None;
    }

    /// The figures of the roll call of `alarm`, if they have arrived.
    pub(super) fn figures(&self, alarm: &Alarm) -> Option<&RollCall> {
        self.figures.as_ref().filter(|figures| figures.number == alarm.number)
    }

    /// Number of people who need help, with some of their names. Calls carry over, so a later alert does not hide them.
    pub(super) fn callers(&self) -> Option<(u64, String)> {
        let figures = self.figures.as_ref().filter(|figures| figures.needs_help > 0)?;
        let mut names = Vec::from_iter(figures.people.iter().take(NAMES_MAX).map(|entry| shown_name(&entry.person)));
        if figures.needs_help > names.len() as u64 {
            names.push("…".to_owned());
        }
        Some((figures.needs_help, names.join(", ")))
    }

    /// Whether somebody needs help whom the user has not seen in the roll call.
    pub(super) fn has_unseen_call(&self) -> bool {
        !self.unseen.is_empty()
    }

    /// Returns whether somebody has called since the last time that this was asked.
    pub(super) fn take_news(&mut self) -> bool {
        std::mem::take(&mut self.has_news) && self.has_unseen_call()
    }
}
