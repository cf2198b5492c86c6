//! What the service does for alarms outside the state machine: the deadline of a new alarm, and the replies about
//! alerts and roll calls.

use chat_state::features::{RaiseAlarm, RaiseAlarmWithKey};
use chat_state::message::Message;
use chat_state::op::EncodedOp;
use node_storage::query::roll_calls::{self, ListedRollCall, RollCallPage};
use wire::limits::{ALARM_DELAY_MS_MAX, ROLL_CALL_PAGE_MAX};
use wire::replication::command::AlarmRefusal;
use wire::session::server::Identity;
use wire::v2::alarm::AlarmAnswer;
use wire::v2::reply::Messages;
use wire::v2::request;
use wire::v2::roll_call::{RollCall, RollCallEntry, RollCallSummary};

use super::presence::Presence;
use super::rejection::Rejection;
use super::render;
use crate::service::backend::{Backend, Cluster, Read};

/// Bytes of each text in the reply to `open_alerts`, which is more than a banner shows.
const ALERT_TEXT_BYTES_MAX: usize = 1024;

/// A page of a roll call as it was read. Only the main thread knows who is online, so it makes the reply.
#[derive(Debug)]
pub(super) struct RollCallRows {
    page: RollCallPage,
    /// Whether the cluster sends push notifications.
    is_push_on: bool,
    stale: bool,
}

impl RollCallRows {
    /// Reads the page that `who` has asked for.
    ///
    /// # Errors
    /// [`Rejection`] when the user may not see the roll call, or when the read fails.
    pub(super) async fn read<C: Cluster>(
        backend: &Backend<C>,
        who: Identity,
        wanted: request::ReadRollCall,
    ) -> Result<RollCallRows, Rejection> {
        let read = backend.read(who, move |reader, _| reader.roll_call(who.user, &wanted, ROLL_CALL_PAGE_MAX));
        let Read { value, stale } = read.await?;
        let page = value.map_err(|refusal| match refusal {
            AlarmRefusal::NoAlarm | AlarmRefusal::NoRollCall if stale => {
                Rejection::unconfirmed("this room has an alarm")
            }
            refusal => Rejection::from(refusal),
        })?;
        let is_push_on = backend.cluster.push_settings().is_ok_and(|settings| settings.is_on());
        Ok(RollCallRows { page, is_push_on, stale })
    }

    /// The reply, which marks the people whom the alarm cannot reach.
    pub(super) fn reply(&self, presence: &Presence) -> RollCall<'_> {
        let RollCallPage { number, counts, ref entries, more, is_live: _ } = self.page;
        RollCall {
            number,
            total: counts.total,
            count: counts.answered,
            needs_help: counts.needs_help,
            people: entries.iter().map(|entry| self.entry(entry, presence)).collect(),
            more,
            stale: self.stale,
        }
    }

    fn entry<'a>(&self, entry: &'a roll_calls::RollCallEntry, presence: &Presence) -> RollCallEntry<'a> {
        let attendance = entry.attendance;
        let is_unreachable = if self.page.is_live && attendance.answer.is_none() {
            !(self.is_push_on && entry.has_subscription) && !presence.is_online(entry.person.user)
        } else {
            attendance.is_unreachable
        };
        RollCallEntry {
            person: render::person(&entry.person),
            answer: attendance.answer.map_or(0, AlarmAnswer::number),
            delay_s: attendance.delay_s,
            by: attendance.by,
            unreachable: entry.shows_presence && is_unreachable,
            helped: attendance.has_called_for_help && attendance.answer == Some(AlarmAnswer::Safe),
        }
    }
}

pub(super) fn summary(ListedRollCall { alarm, text, counts }: &ListedRollCall) -> RollCallSummary<'_> {
    RollCallSummary {
        alarm: alarm.wire(),
        text,
        total: counts.total,
        count: counts.answered,
        needs_help: counts.needs_help,
    }
}

/// The reply to `open_alerts`, for this device.
pub(super) fn alerts(messages: &[Message], device: u64, stale: bool) -> Messages<'_> {
    let shortened = messages.iter().map(|message| {
        let mut item = render::message(message, device);
        if item.text.len() > ALERT_TEXT_BYTES_MAX {
            item.length = item.text.len() as u64;
            item.text = &item.text[..item.text.floor_char_boundary(ALERT_TEXT_BYTES_MAX)];
        }
        item
    });
    Messages { messages: shortened.collect(), stale, ..Messages::default() }
}

/// Returns the op of a new alarm with a deadline, counted from `now_ms` in cluster time; `None` for any other op.
///
/// Without a majority this node keeps a write and proposes it again later, even if its client has given up by then.
pub(super) fn with_deadline(op: &EncodedOp, now_ms: impl FnOnce() -> u64) -> Option<EncodedOp> {
    if let Some(RaiseAlarmWithKey { alarm, key }) = op.decode() {
        let alarm = RaiseAlarm { deadline_ms: now_ms() + ALARM_DELAY_MS_MAX, ..alarm };
        return Some(EncodedOp::new(&RaiseAlarmWithKey { alarm, key }));
    }
    let alarm: RaiseAlarm<'_> = op.decode()?;
    Some(EncodedOp::new(&RaiseAlarm { deadline_ms: now_ms() + ALARM_DELAY_MS_MAX, ..alarm }))
}
