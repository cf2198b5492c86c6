//! What the service does for alarms outside the state machine: the deadline of a new alarm, and the roll call.

use chat_state::features::RaiseAlarm;
use chat_state::op::EncodedOp;
use node_storage::query::alarms::{self, RollCallPage};
use wire::limits::{ALARM_DELAY_MS_MAX, ROLL_CALL_PAGE_MAX};
use wire::replication::command::AlarmRefusal;
use wire::session::server::Identity;
use wire::v2::request;
use wire::v2::roll_call::{RollCall, RollCallEntry};

use super::presence::Presence;
use super::rejection::Rejection;
use super::render;
use crate::service::backend::{Backend, Cluster, Read};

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
        request::ReadRollCall { conversation, after }: request::ReadRollCall,
    ) -> Result<RollCallRows, Rejection> {
        let read =
            backend.read(who, move |reader, _| reader.roll_call(who.user, conversation, after, ROLL_CALL_PAGE_MAX));
        let Read { value, stale } = read.await?;
        let page = value.map_err(|refusal| match refusal {
            AlarmRefusal::NoAlarm if stale => Rejection::unconfirmed("this room has an alarm"),
            refusal => Rejection::from(refusal),
        })?;
        let is_push_on = backend.cluster.push_settings().is_ok_and(|settings| settings.is_on());
        Ok(RollCallRows { page, is_push_on, stale })
    }

    /// The reply, which marks the people whom the alarm cannot reach.
    pub(super) fn reply(&self, presence: &Presence) -> RollCall<'_> {
        let RollCallPage { number, counts, ref entries, more } = self.page;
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

    fn entry<'a>(&self, entry: &'a alarms::RollCallEntry, presence: &Presence) -> RollCallEntry<'a> {
        let gets_pushes = self.is_push_on && entry.has_subscription;
        RollCallEntry {
            person: render::person(&entry.person),
            answer: entry.answer.map_or(0, |record| record.answer.number()),
            delay_s: entry.answer.map_or(0, |record| record.delay_s),
            by: entry.answered_by,
            unreachable: entry.shows_presence && !gets_pushes && !presence.is_online(entry.person.user),
        }
    }
}

/// Returns the op of a new alarm with a deadline, counted from `now_ms` in cluster time; `None` for any other op.
///
/// Without a majority this node keeps a write and proposes it again later, even if its client has given up by then.
pub(super) fn with_deadline(op: &EncodedOp, now_ms: impl FnOnce() -> u64) -> Option<EncodedOp> {
    let alarm: RaiseAlarm<'_> = op.decode()?;
    Some(EncodedOp::new(&RaiseAlarm { deadline_ms: now_ms() + ALARM_DELAY_MS_MAX, ..alarm }))
}
