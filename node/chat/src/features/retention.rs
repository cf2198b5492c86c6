//! Retention: messages expire by a floor for each conversation, so their rows can be removed (docs/adr/0049).

use wire::replication::command::{Outcome, Refusal};
use wire::v2::admin::Setting;

use super::alarm_lifecycle::rules_0_2;
use crate::rule::{Context, Rejection, RuleResult, change_number};
use crate::state::{Change, Lookup, Rows, State};
use crate::time::{Cutoff, JUMP_MS_MIN};

/// Messages, and tombstones, that one command removes. Tied to the cluster version.
pub const EXPIRED_ROWS_MAX: u32 = 2048;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Time before which messages have expired at `now_ms`, under the shorter of two periods in days. 0 stands for no
/// period, and the result is 0 if there is none.
pub fn expired_before_ms(now_ms: u64, cluster_days: u64, room_days: u64) -> u64 {
    let days = [cluster_days, room_days].into_iter().filter(|days| *days != 0).min();
    days.map_or(0, |days| now_ms.saturating_sub(days.saturating_mul(DAY_MS)))
}

impl Cutoff {
    /// The cutoff at `now_ms`, under the periods of [`expired_before_ms`].
    pub fn at(now_ms: u64, cluster_days: u64, room_days: u64) -> Cutoff {
        Cutoff {
            before_ms: expired_before_ms(now_ms, cluster_days, room_days),
            future_ms: now_ms.saturating_add(JUMP_MS_MIN),
        }
    }
}

/// Removes a batch of expired messages. The outcome is [`Outcome::Done`], or a refusal if nothing has expired.
///
/// The period is read here and not by the proposing node, so a command that is overtaken by a longer one deletes nothing.
pub(crate) fn expire<S: State>(state: &mut S, at: Context, conversation: u64, now_ms: u64) -> RuleResult<S> {
    let room = state.room(conversation)?.map(|room| room.retention);
    let cluster_days = state.setting(Setting::MessageDays)?;
    let mut cutoff = Cutoff::at(now_ms.min(at.time_ms), cluster_days, room.map_or(0, |room| room.days));
    if !at.has_0_2_rules() {
        cutoff.future_ms = u64::MAX;
    }
    let Some(upto) = state.expired_upto(conversation, cutoff, EXPIRED_ROWS_MAX)? else {
        return Err(Rejection::Refused(Refusal::NoSuchConversation));
    };
    rules_0_2::end_if_removed(state, at, conversation, 0..=upto)?;
    state.write(&Change::MessagesExpired { conversation, upto, count_max: EXPIRED_ROWS_MAX })?;
    if room.is_some_and(|room| room.floor < upto) {
        let changed = change_number(state);
        state.write(&Change::RoomFloorRaised { room: conversation, floor: upto, changed })?;
    }
    // To the members of a direct conversation this looks like a cleared view, which every client understands.
    for &user in state.conversation(conversation)?.iter().flat_map(|direct| &direct.members) {
        if state.member_receipts(conversation, user)?.cleared < upto {
            let changed = change_number(state);
            state.write(&Change::ViewCleared { conversation, user, upto, changed })?;
        }
    }
    Ok(Outcome::Done)
}
