//! Damage to the attached files on the servers' disks.

use fastrand::Rng;
use sim_os::Machine;

use crate::copies::{copy_of, has};
use crate::plan::pick;
use crate::run_outcome::count;
use crate::{servers, watch};

/// Whether a machine has an intact copy of a file that has a row.
pub(crate) fn is_intact(machine: Machine, id: u64) -> bool {
    watch::files().content(id).is_some_and(|content| has(machine, id, content))
}

/// Flips a bit in the byte at `offset` of a copy.
pub(crate) fn rot(machine: Machine, id: u64, offset: usize) {
    watch::note_rot(machine, id);
    copy_of(machine, id).and_then(|path| machine.with_bytes(&path, |bytes| bytes[offset] ^= 1));
    count("copies damaged", 1);
}

/// Damages one copy on a machine. Two others stay intact, because the plan may still destroy a disk.
pub(crate) fn rot_spare_copy(machine: Machine, rng: &mut Rng) {
    let is_spare = |&id: &u64| {
        let staying = servers::all().into_iter().filter(|server| !server.is_being_removed());
        is_intact(machine, id)
            && staying.filter(|server| server.machine != machine && is_intact(server.machine, id)).count() >= 2
    };
    let mut spare = watch::files().stored();
    spare.retain(is_spare);
    if !spare.is_empty() {
        let id = pick(rng, &spare);
        let size = watch::files().content(id).map_or(1, <[u8]>::len);
        rot(machine, id, rng.usize(..size));
    }
}
