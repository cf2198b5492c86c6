//! Durability with real processes: disk faults, power loss, backups and disaster recovery.

mod backups;
mod compaction;
mod crashes;
mod disaster_recovery;
mod disasters;
mod disk_faults;
mod forks;
mod fsync;
mod full_disks;
mod pre_release;
mod rejoin;
mod rollback_guard;
mod snapshot_kill;
