//! Rollback of all servers to one snapshot of their disks, which no server can detect.
//!
//! It loses acknowledged writes by design, so it is a stage of its own after the other checks. Clients must receive the
//! new history in full, and keep what they have shown of the lost one.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::thread::{self, sleep};

use anyhow::{Result, ensure};
use client_core::model::Model;
use fastrand::Rng;

use crate::checks::messages::unedited;
use crate::plan::pick;
use crate::run_outcome::count;
use crate::servers;
use crate::time::{STAGE_TIMEOUT, ms, retry_until};
use crate::users::device::Device;
use crate::users::workload::PEOPLE;
use crate::users::{bot, rooms};
use crate::watch::{self, messages};

/// Takes the snapshot, writes a history, rolls back, and writes a second one. Some clients are offline for all of the
/// second history. Returns the texts that each device showed before the rollback.
pub(crate) fn cause(devices: &[Arc<Device>], rng: &mut Rng) -> Vec<BTreeSet<String>> {
    messages().ignore_positions();
    let mut writer = rng.fork();
    let (disks, record) = thread::scope(|scope| {
        // The snapshot has entries in every stage from appended to applied.
        scope.spawn(move || write(writer.u8(..3), &mut writer));
        sleep(ms(rng.u64(..60)));
        sim_os::log("SNAPSHOT of all servers");
        let disks: Vec<_> = servers::all().into_iter().map(|server| (server.machine.snapshot(), server)).collect();
        (disks, watch::record())
    });
    if rng.bool() {
        // The lost history then has the term that the first election after the rollback reaches again.
        let leader = servers::all().into_iter().find(|server| Some(server.machine) == watch::leader());
        leader.and_then(|server| server.process()).into_iter().for_each(sim_os::Process::kill);
    }
    let lost = rng.u8(1..4);
    write(lost, rng);
    bot::catch_up(rng);
    rooms::catch_up(rng);
    sleep(ms(rng.u64(..300)));

    let asleep: Vec<_> = devices.iter().filter(|_| rng.bool()).collect();
    asleep.iter().for_each(|device| device.machine.cut_power());
    sim_os::log("FAULT Rollback of all servers");
    count("fault Rollback", 1);
    for (disk, server) in disks {
        server.keep_down(ms(rng.u64(..1000)));
        server.machine.replace_disk(disk);
    }
    watch::roll_back(record);
    bot::history_lost();
    let shown = devices.iter().map(|device| texts(&device.shown())).collect();

    // Mostly the new changes outnumber the lost ones, so that a lost cursor is not simply too high.
    write(rng.u8(1..3 * lost + 3), rng);
    asleep.into_iter().for_each(|device| device.start(Vec::new()));
    shown
}

/// Succeeds if a device can still show all these texts. If it does not, it begins to load older messages.
pub(crate) fn is_readable(device: &Device, shown: &BTreeSet<String>) -> Result<()> {
    let held = texts(&device.shown());
    let gone: Vec<_> = shown.difference(&held).filter(|text| !messages().is_removed(text)).collect();
    if !gone.is_empty() {
        device.scroll_back();
    }
    ensure!(gone.is_empty(), "{} has lost {gone:.60?}", device.name);
    Ok(())
}

/// Sends `count` messages to each account whose clients are checked, and one to some rooms.
fn write(count: u8, rng: &mut Rng) {
    retry_until(sim_os::now() + STAGE_TIMEOUT, "the cluster takes writes around a rollback", || {
        let address = pick(rng, &servers::all()).address();
        rooms::post_everywhere(address)?;
        let mut client = bot::log_in(address, pick(rng, &bot::SENDERS))?;
        let mut receivers = (0..count).flat_map(|_| [PEOPLE[0], PEOPLE[1], bot::ACCOUNT]);
        receivers.try_for_each(|receiver| {
            servers::pace_writes(1);
            bot::send(&mut client, receiver)
        })
    });
}

fn texts(model: &Model) -> BTreeSet<String> {
    let held = model.conversations.values().flat_map(|conversation| conversation.messages.values());
    // The padding of a text may be cut off in one model and whole in the other.
    held.filter(|message| !message.deleted)
        .map(|message| unedited(&message.text).trim_end_matches('.').to_owned())
        .collect()
}
