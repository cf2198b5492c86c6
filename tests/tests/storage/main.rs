//! Durability with real processes: disk faults, power loss, backups and disaster recovery.

mod backups;
mod compaction;
mod disaster_recovery;
mod disk_faults;
mod files;
mod forks;
mod fsync;
mod full_disks;
mod pre_release;
mod rejoin;
mod releases;
mod rollback_guard;
mod secure_erase;
mod snapshot_kill;
