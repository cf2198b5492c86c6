//! Consensus and membership with real processes: elections, failover, partitions, joining and upgrades.

mod addresses;
mod alarms;
mod clocks;
mod date;
mod declarative;
mod join_clocks;
mod joining;
mod leader_loss;
mod leader_status;
mod membership;
mod namespaces;
mod partitioned_leader;
mod partitions;
mod push;
mod quorum_loss;
mod removal;
mod restart;
mod slow_links;
mod smoke;
mod snapshot_join;
mod stalled_leader;
mod stalled_node;
mod upgrade;
