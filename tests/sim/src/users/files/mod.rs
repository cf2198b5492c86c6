//! The workload with attachments, for clusters whose plan has `files`.
//!
//! * [`sender`]: the client library, whose machine loses power now and then.
//! * [`reader`]: a raw client that downloads from any node.
//! * This file: the checks after the faults, and the faults that need a calm cluster to be judged.

mod reader;
mod sender;

use std::net::SocketAddr;
use std::path::Path;
use std::thread::sleep;

use anyhow::{Context, Result, ensure};
use contract::client::signup;
use fastrand::Rng;
use node_consensus::files::census::Census;
use node_storage::free_space::Disk;
use serde_json::json;
use sim_os::{DiskHealth, Machine};

use super::workload::{greet, visit_servers};
use crate::plan::{Plan, pick};
use crate::run_outcome::{count, fail, require};
use crate::servers::{self, Server};
use crate::time::{STAGE_TIMEOUT, ms, retry_until};
use crate::users::workload::password_of;
use crate::{copies, disks, watch};

const SENDER: &str = "fay";
const READER: &str = "gus";

/// Beginning of every file, which must appear in no database.
const MARKER: &[u8] = b"bytes of an attachment";

/// Signs the clients up, and returns the link for the sender.
pub(crate) fn set_up(address: SocketAddr) -> Result<String> {
    let sender = greet(address)?.authenticate(signup(SENDER, password_of(SENDER).wire()))?;
    ensure!(sender.is_ok() && greet(address)?.sign_up(READER)?, "a sign-up was refused");
    Ok(servers::all()[0].status()?.client_link)
}

/// Starts the clients.
pub(crate) fn start(link: &str, rng: &mut Rng) {
    sender::start(link, rng.fork());
    let mut rng = rng.fork();
    Machine::new(READER).start(move || visit_servers(&mut rng, reader::visit));
}

/// Checks the files once the cluster has recovered, and then perhaps replaces all servers or loses a file.
pub(crate) fn finish(plan: &Plan, rng: &mut Rng) {
    retry_until(sim_os::now() + 2 * STAGE_TIMEOUT, "one outbox item makes one message", sender::is_done);
    settle();
    for server in servers::all() {
        let databases = server.machine.files_below(Path::new("/data"));
        let has_marker = |bytes: &mut [u8]| bytes.windows(MARKER.len()).any(|window| window == MARKER);
        for path in databases.iter().filter(|path| path.to_string_lossy().contains(".db")) {
            if server.machine.with_bytes(path, has_marker) == Some(true) {
                fail(format_args!("files stay out of the log and the state: {} has some", path.display()));
            }
        }
    }
    let stored = watch::files().stored();
    count("files kept", stored.len());
    if stored.is_empty() {
        return;
    }
    match rng.u8(..4) {
        // The later stages need the servers that the devices know.
        0 if !plan.rolls_back && plan.recovery.is_none() => match servers::all().len() >= 3 && rng.bool() {
            true => reinstall(pick(rng, &servers::all()).as_ref(), rng),
            false => replace_all_servers(rng),
        },
        1 | 2 => lose_all_copies(pick(rng, &stored), rng),
        _ => retry_until(sim_os::now() + STAGE_TIMEOUT, "people can log in", || {
            reader::lose_access(pick(rng, &servers::all()).address())
        }),
    }
}

/// Waits until every server has exactly the files that have rows, and says so.
fn settle() {
    let deadline = sim_os::now() + STAGE_TIMEOUT;
    require_copies(1);
    retry_until(deadline, "every member has exactly the stored files", || {
        for server in servers::all() {
            let stored = watch::files().stored();
            let lacking = stored.into_iter().find(|&id| !disks::is_intact(server.machine, id));
            let surplus = copies::ids(server.machine).into_iter().find(|id| !watch::files().rows.contains_key(id));
            ensure!((lacking, surplus) == (None, None), "{} lacks {lacking:?} and has {surplus:?} too", server.name);
        }
        Ok(())
    });
    expect_status();
}

fn require_copies(count: usize) {
    let stored = watch::files().stored();
    for id in stored {
        if servers::all().iter().filter(|server| disks::is_intact(server.machine, id)).count() < count {
            fail(format_args!("a stored file keeps its copies on members: {id} has fewer than {count}"));
        }
    }
}

fn is_lost(id: u64) -> bool {
    !servers::all().iter().any(|server| disks::is_intact(server.machine, id))
}

/// Waits until every server counts the stored files: those without an intact copy as unavailable, and all others as safe.
fn expect_status() {
    retry_until(sim_os::now() + STAGE_TIMEOUT, "the status counts what the disks have", || {
        servers::all().iter().try_for_each(|server| {
            let census: Census = serde_json::from_value(server.ask(json!({ "command": "status" }))?)?;
            let stored = watch::files().stored();
            let lost = stored.iter().filter(|&&id| is_lost(id)).count() as u64;
            let expected = (stored.len() as u64, lost, lost);
            let found = (census.files, census.files_below_majority, census.files_unavailable);
            ensure!(found == expected, "{} has {census:?}", server.name);
            Ok(())
        })
    });
}

/// A disk with space for text, but not for files.
fn only_for_text() -> DiskHealth {
    let healthy = Disk { free: DiskHealth::HEALTHY.free_bytes, bytes: 2 * DiskHealth::HEALTHY.free_bytes };
    DiskHealth { free_bytes: healthy.free - healthy.free_for_files(None), ..DiskHealth::HEALTHY }
}

/// Reinstalls a server under its own name, and delays its copies. An operator goes on to the next server when it is ready.
fn reinstall(server: &Server, rng: &mut Rng) {
    count("reinstalled servers", 1);
    server.wipe();
    server.machine.set_disk(only_for_text());
    let is_ready = || server.ask(json!({ "command": "readiness" })).is_ok_and(|it| it["failures"] == json!([]));
    retry_until(sim_os::now() + 3 * STAGE_TIMEOUT, "every server is back in time", servers::all_vote);
    let space_at = sim_os::now() + ms(rng.u64(..1000));
    retry_until(space_at + STAGE_TIMEOUT, "a new server becomes ready", || {
        if sim_os::now() >= space_at {
            server.machine.set_disk(DiskHealth::HEALTHY);
        }
        is_ready().then_some(()).context("it is not")
    });
    let stored = watch::files().stored();
    if let Some(id) = stored.into_iter().find(|&id| !disks::is_intact(server.machine, id)) {
        fail(format_args!("a new server is ready only with all files: {} lacks {id}", server.name));
    }
}

/// Replaces each server in turn by a new one, which at first has space for text but not for files.
fn replace_all_servers(rng: &mut Rng) {
    count("replacements of all servers", 1);
    for old in servers::all() {
        let new = Server::add(&format!("after-{}", old.name));
        new.machine.set_disk(only_for_text());
        retry_until(sim_os::now() + STAGE_TIMEOUT, "every server is back in time", servers::all_vote);
        let space_after = ms(rng.u64(..2000));
        std::thread::spawn(move || {
            sleep(space_after);
            if !copies::ids(new.machine).is_empty() {
                fail(format_args!("files leave the reserve to text: {} has taken it", new.name));
            }
            new.machine.set_disk(DiskHealth::HEALTHY);
        });
        old.remove();
        require_copies(servers::all().len() / 2 + 1);
    }
    settle();
}

/// Damages the same byte in every copy of a file. The cluster must serve none of it, report it, and be able to give it up.
fn lose_all_copies(id: u64, rng: &mut Rng) {
    let offset = rng.usize(..require(watch::files().content(id).map(<[u8]>::len).context("a stored file has a row")));
    servers::all().iter().for_each(|server| disks::rot(server.machine, id, offset));
    if rng.bool() {
        let _ = reader::download_at(pick(rng, &servers::all()).address(), id);
    }
    expect_status();
    // A range that was read before the damage, and was still on its way, can have repaired a copy.
    if !is_lost(id) {
        return;
    }
    retry_until(sim_os::now() + STAGE_TIMEOUT, "an operator can give up a file", || {
        pick(rng, &servers::all()).ask(json!({ "command": "forget-files", "files": [id] }))?;
        ensure!(!watch::files().rows.contains_key(&id), "{id} still has a row");
        Ok(())
    });
    settle();
}
