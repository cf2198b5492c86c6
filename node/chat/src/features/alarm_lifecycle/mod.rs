//! What happens to alarms, for [`super::alarms`] and for the other features that affect them. These functions do not check
//! permissions; their callers do.
//!
//! * [`incident`]: starting and ending alarms.
//! * [`alerts`]: which messages ring.
//! * [`duty`]: whom an alarm rings as members come, go and mute the room.
//! * [`in_charge`]: who hears a call for help.
//! * [`limits`]: the rate limits.
//! * [`rules_0_2`]: how the entries of release 0.2.0 apply.

pub(super) mod alerts;
pub(super) mod duty;
pub(super) mod in_charge;
pub(super) mod incident;
pub(super) mod limits;
pub(super) mod row;
pub(super) mod rules_0_2;
