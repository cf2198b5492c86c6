//! Durability with real processes: disk faults, power loss, backups and disaster recovery.

mod backups;
mod compaction;
mod crashes;
mod disasters;
mod disk_faults;
mod flushes;
mod forks;
mod full_disks;
mod healing;
mod rescue;
mod restored_copies;
mod snapshot_kill;
