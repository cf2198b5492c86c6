//! Servers with `--bootstrap-expect` and a cluster secret. No operator gives them a join code, also after a disk is lost.

use std::sync::atomic::Ordering;
use std::thread::sleep;

use fastrand::Rng;

use crate::plan::pick;
use crate::run_outcome::count;
use crate::time::ms;
use crate::{servers, watch};

/// Starts the first servers in any order, and cuts their power while they form the cluster.
pub(crate) fn start(add_servers: impl FnOnce(), rng: &mut Rng) {
    servers::HAVE_SECRET.store(true, Ordering::Relaxed);
    servers::IS_LISTING.store(true, Ordering::Relaxed);
    add_servers();
    servers::all().iter().for_each(|server| server.keep_down(ms(rng.u64(..300))));
    servers::IS_LISTING.store(false, Ordering::Relaxed);
    for _ in 0..rng.u8(..4) {
        sleep(ms(rng.u64(..1200)));
        pick(rng, &servers::all()).machine.cut_power();
    }
}

/// Wipes all servers but one, which is down for longer than a dial takes, and then returns. None may bootstrap.
pub(crate) fn lose_all_but_one(rng: &mut Rng) {
    count("losses of all disks but one", 1);
    watch::end();
    let mut others = servers::all();
    others.iter().for_each(|server| server.hold_down());
    let survivor = others.remove(rng.usize(..others.len()));
    for server in others {
        server.wipe();
        server.release();
    }
    sleep(ms(8000));
    survivor.release();
    sleep(ms(4000));
}
