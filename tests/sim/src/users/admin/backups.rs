//! Downloads of backups, and forgeries of the writes that only a node may make.
//!
//! The simulated nodes have no backup directory, so this client proposes a download through the admin socket, as a node
//! would when the download begins.

use std::net::SocketAddr;

use anyhow::{Context, Result};
use chat_state::features::{CheckpointDate, DownloadBackup, RecordReplacement};
use chat_state::time::VerifiedDate;
use fastrand::Rng;
use wire::replication::op::Auth;

use super::accounts;
use super::sources::propose;
use crate::watch;

pub(super) fn visit(_: SocketAddr, rng: &mut Rng) -> Result<()> {
    let own = any_device(rng)?;
    let auth = Auth::Device { device: own };
    match rng.u8(..6) {
        // Only a node may make these two writes, so they must be refused.
        0 => propose(auth, &RecordReplacement { node: rng.u64(..), name: "forged" }, rng),
        1 => {
            let replaces = watch::administration().date;
            propose(auth, &CheckpointDate { replaces, date: VerifiedDate { time_ms: 1, has_jumped: false } }, rng)
        }
        2 => propose(auth, &DownloadBackup { device: any_device(rng)? }, rng),
        _ => propose(auth, &DownloadBackup { device: own }, rng),
    }
}

/// A device of an administrator or of another user. It may be logged out.
fn any_device(rng: &mut Rng) -> Result<u64> {
    let owners = if rng.bool() { accounts::ids(|it| it.is_admin()) } else { accounts::ids(|_| true) };
    let devices = Vec::from_iter(owners.into_iter().flat_map(|user| watch::administration().devices_of(user)));
    rng.choice(devices).context("nobody has logged in")
}
