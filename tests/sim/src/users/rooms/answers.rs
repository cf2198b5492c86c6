//! Checks what clients are told about the answers to alarms.

use anyhow::{Context, Result};
use client_core::model::Write;
use client_core::model::alarm::RollCall;
use wire::v2::Request;
use wire::v2::alarm::AlarmAnswer;
use wire::v2::request::{ListRollCalls, ReadRollCall};
use wire::v2::roll_call::OwnedRollCalls;

use crate::checks::visibility::Viewer;
use crate::run_outcome::count;
use crate::watch;

/// Checks the acknowledgement of any write of `user`, if it is an answer. It was sent at the true time `sent_ms` or later.
pub(crate) fn check_acknowledged(user: u64, write: &Write, sent_ms: u64) -> Result<()> {
    let Some(Request::Answer(sent)) = write.request(0) else { return Ok(()) };
    let answer = AlarmAnswer::from_number(sent.answer).context("the workload sends valid answers")?;
    let member = if sent.user == 0 { user } else { sent.user };
    count(if member == user { "alarm answers acknowledged" } else { "alarm answers acknowledged for others" }, 1);
    watch::rooms().all[&sent.conversation].alarms.snapshots.check_acknowledged(sent.number, member, answer, sent_ms)
}

/// Checks a roll call that `user` has asked for at the true time `asked_ms`.
pub(crate) fn check_roll_call(user: u64, wanted: &ReadRollCall, page: &RollCall, asked_ms: u64) -> Result<()> {
    count("alarm roll calls read", 1);
    count("alarm roll calls read with somebody who needs help", usize::from(page.needs_help > 0));
    watch::rooms().all[&wanted.conversation].alarms.snapshots.check_roll_call(user, wanted, page, asked_ms)
}

/// Checks a list of roll calls that `user` has asked for at the true time `asked_ms`.
pub(crate) fn check_list(user: u64, wanted: &ListRollCalls, page: &OwnedRollCalls, asked_ms: u64) -> Result<()> {
    count("alarm roll calls listed", page.roll_calls.len());
    let rooms = &*watch::rooms();
    let viewer = Viewer { rooms, user, has_rooms: true };
    for listed in page.roll_calls.iter().filter(|listed| !listed.text.is_empty()) {
        viewer.text((wanted.conversation, listed.alarm.number), &listed.text, 0)?;
    }
    rooms.all[&wanted.conversation].alarms.snapshots.check_list(user, wanted.before, page, asked_ms)
}
