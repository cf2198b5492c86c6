//! Jumps of all servers' clocks, as after a wrong answer from their common time source (docs/adr/0071).
//!
//! A jump occurs in two ways. As a fault it overlaps with the others, and only the invariants in
//! [`crate::checks::dates`] judge it. As the last stage of a run it meets a healthy cluster, which must then also report
//! the jump, and resume deleting afterwards.

use std::sync::Arc;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use node::service::admin::protocol::DateJump;
use serde_json::{Value, json};
use sim_os::WallClock;
use wire::v2::admin::Setting;

use crate::coverage::Observed;
use crate::plan::{Cluster, JumpEnd, pick};
use crate::run_outcome::{count, reach};
use crate::servers::{self, Server};
use crate::time::{STAGE_TIMEOUT, ms, retry_until, true_ms};
use crate::users::device::Device;
use crate::users::{admin, bot};
use crate::watch;

/// Sizes of a jump: one that a downtime could explain, one that it cannot, and one to before this program was written.
const JUMPS: [Duration; 4] = [days(2), days(400), days(400), days(10 * 365)];

/// Retention period of messages and devices in the last stage.
const PERIOD_DAYS: u64 = 365;

/// Size of the jump in the last stage.
const PAST_PERIOD: Duration = days(400);

const fn days(count: u64) -> Duration {
    Duration::from_hours(count * 24)
}

pub(crate) fn draw_clock(rng: &mut Rng) -> WallClock {
    let size = pick(rng, &JUMPS);
    if rng.u8(..3) == 0 { WallClock::Behind(size) } else { WallClock::Ahead(size) }
}

/// Sets the clocks of these servers. One time in three they are switched off meanwhile, so no process sees the jump.
pub(crate) fn set_clocks(servers: &[Arc<Server>], clock: WallClock, rng: &mut Rng) {
    let is_restart = rng.u8(..3) == 0;
    sim_os::log(format_args!("all clocks are {clock:?}"));
    count("jumps of all clocks across a restart", usize::from(is_restart));
    for server in servers {
        if is_restart {
            server.machine.cut_power();
        }
        watch::clocks().wrong.insert(server.machine);
        server.machine.set_clock(clock);
    }
}

/// What an operator does during a fault that lasts for `time`. Other faults may make any of these commands fail.
pub(crate) fn operate(cluster: Cluster, time: Duration, rng: &mut Rng) {
    sleep(time / 3);
    if cluster.admin {
        let _ = admin::shorten_retention(&any_server(rng), rng);
    }
    sleep(time / 3);
    if rng.u8(..3) == 0 {
        let server = any_server(rng);
        if let Ok(Some(jump)) = reported_jump(&server) {
            let _ = confirm(&server, &jump);
        }
    }
}

/// The last stage: all clocks jump past the retention period of every message and device.
pub(crate) fn outlast_retention(end: JumpEnd, devices: &[Arc<Device>], rng: &mut Rng) {
    // A running device would take its logout for a spurious one.
    devices.iter().for_each(|device| device.machine.cut_power());
    let servers = servers::all();
    let fresh = within_stage("the cluster takes a message before a jump", || send_message(rng));
    let is_stored = || watch::administration().messages.contains_key(&fresh);

    sim_os::log("FAULT all clocks jump past the retention period");
    set_clocks(&servers, WallClock::Ahead(PAST_PERIOD), rng);
    within_stage("every server is back after a jump", servers::all_vote);
    for setting in [Setting::DeviceDays, Setting::MessageDays] {
        within_stage("the policy can change during a jump", || set_period(&any_server(rng), setting));
    }
    let jump = within_stage("a jump of all clocks is reported", || {
        let jump = reported_jump(&any_server(rng))?.context("there is none")?;
        ensure!(jump.messages > 0 && jump.devices > 0, "nothing is at stake in {jump:?}");
        Ok(jump)
    });
    // Every node scans for messages and devices meanwhile.
    sleep(ms(2 * node_base::tunables::tunables().device_scan_interval_ms));
    reach(Observed::JumpPausesExpiry);

    match end {
        JumpEnd::ClocksReturn => set_clocks(&servers, WallClock::Ahead(Duration::ZERO), rng),
        JumpEnd::Confirmation => within_stage("a date can be confirmed", || confirm(&any_server(rng), &jump)),
    }
    within_stage("a jump ends", || {
        servers.iter().try_for_each(|server| {
            let jump = reported_jump(server)?;
            ensure!(jump.is_none(), "{} reports {jump:?}", server.name);
            Ok(())
        })
    });
    if end == JumpEnd::Confirmation {
        within_stage("deletion resumes after a confirmation", || {
            ensure!(!is_stored(), "message {fresh:?} has not expired");
            ensure!(watch::administration().idle_logouts > 0, "no device has expired");
            Ok(())
        });
        reach(Observed::ConfirmationResumesExpiry);
    }
}

/// Sends a message, and returns its conversation and number.
fn send_message(rng: &mut Rng) -> Result<(u64, u64)> {
    let mut client = bot::log_in(any_server(rng).address(), bot::SENDERS[0])?;
    bot::send(&mut client, bot::ACCOUNT)?;
    let state = watch::administration();
    let (&position, message) = state.messages.iter().max_by_key(|(_, message)| message.id).context("it is gone")?;
    // The nodes remember a wrong clock of an earlier fault for some seconds.
    ensure!(ms(message.time_ms.abs_diff(true_ms())) < days(1), "it is dated {}", message.time_ms);
    Ok(position)
}

fn any_server(rng: &mut Rng) -> Arc<Server> {
    pick(rng, &servers::all())
}

fn within_stage<T>(invariant: &str, attempt: impl FnMut() -> Result<T>) -> T {
    retry_until(sim_os::now() + STAGE_TIMEOUT, invariant, attempt)
}

fn set_period(server: &Server, setting: Setting) -> Result<()> {
    manage(server, json!({ "action": "set-policy", "key": setting.number(), "value": PERIOD_DAYS })).map(drop)
}

fn reported_jump(server: &Server) -> Result<Option<DateJump>> {
    Ok(serde_json::from_value(manage(server, json!({ "action": "show-date-jump" }))?)?)
}

fn confirm(server: &Server, jump: &DateJump) -> Result<()> {
    manage(server, json!({ "action": "confirm-date", "time_ms": jump.time_ms })).map(drop)
}

fn manage(server: &Server, mut action: Value) -> Result<Value> {
    action["command"] = "manage".into();
    server.ask(action)
}
