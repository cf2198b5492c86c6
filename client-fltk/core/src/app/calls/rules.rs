//! Where calls are offered, and when they may ring.

use wire::v2::admin::allows_calls;
use wire::v2::notify::NotifyLevel;

use crate::app::context::Context;
use crate::app::describe::{notifications, rooms};

/// Whether the user can call in a conversation, as far as this device knows. The node has the last word.
pub(super) fn may_call(conversation: u64, cx: Context<'_>) -> bool {
    let model = cx.model;
    let is_allowed = cx.policy().is_none_or(|policy| allows_calls(policy.calls, policy.direct_messages));
    let has_somebody = model.room(conversation).is_some() || model.peer(conversation).is_some_and(|peer| !peer.bot);
    let is_confirmed = model.unconfirmed_name(conversation).is_none();
    is_allowed && has_somebody && is_confirmed && rooms::may_write(model, conversation)
}

/// Whether a call in this conversation may notify. One that may not is still shown in the window.
pub(super) fn may_interrupt(conversation: u64, cx: Context<'_>) -> bool {
    let is_muted = notifications::level(cx.model, conversation, cx.now_ms) == NotifyLevel::Nothing;
    !is_muted && !cx.are_notifications_paused()
}

/// Whether a call that notifies may also make a sound. A ringtone would betray somebody who hides during a silent alarm.
pub(super) fn may_sound(cx: Context<'_>) -> bool {
    !cx.device.notifications.is_silent && !cx.model.has_silent_alarm()
}
