//! Consensus and membership with real processes: elections, failover, partitions, joining and upgrades.

mod addresses;
mod chaos;
mod clocks;
mod cut_links;
mod cut_off_leader;
mod frozen_leader;
mod join_clocks;
mod joining;
mod leader_loss;
mod membership;
mod namespaces;
mod quorum_loss;
mod removal;
mod restart;
mod slow_links;
mod smoke;
mod snapshot_join;
mod thawed;
mod two_of_five;
mod upgrade;
mod who_leads;
