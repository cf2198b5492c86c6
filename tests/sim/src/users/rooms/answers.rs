//! Checks what clients are told about the answers to alarms.

use anyhow::{Context, Result};
use client_core::model::Write;
use client_core::model::alarm::RollCall;
use wire::v2::Request;
use wire::v2::alarm::AlarmAnswer;

use crate::run_outcome::count;
use crate::watch;

/// Checks the acknowledgement of any write of `user`, if it is an answer. It was sent at the true time `sent_ms` or later.
pub(crate) fn check_acknowledged(user: u64, write: &Write, sent_ms: u64) -> Result<()> {
    let Some(Request::Answer(sent)) = write.request(0) else { return Ok(()) };
    let answer = AlarmAnswer::from_number(sent.answer).context("the workload sends valid answers")?;
    let member = if sent.user == 0 { user } else { sent.user };
    count(if member == user { "alarm answers acknowledged" } else { "alarm answers acknowledged for others" }, 1);
    watch::rooms().all[&sent.conversation].alarms.check_acknowledged(sent.number, member, answer, sent_ms)
}

/// Checks a roll call that `user` has asked for at the true time `asked_ms`.
pub(crate) fn check_roll_call(user: u64, room: u64, page: &RollCall, asked_ms: u64) -> Result<()> {
    count("alarm roll calls read", 1);
    count("alarm roll calls read with somebody who needs help", usize::from(page.needs_help > 0));
    watch::rooms().all[&room].alarms.check_roll_call(user, page, asked_ms)
}
