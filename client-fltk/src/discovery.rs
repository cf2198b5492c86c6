//! Finds clusters on the local network for the first screen.
//!
//! Anybody can answer, so the user has to compare the pin.

use std::io;

use client_core::link::{Address, Pin};
use client_core::sanitize;
use lan_discovery::Server;

/// Clusters that are offered.
pub(crate) const CLUSTERS_MAX: usize = 4;

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Cluster {
    pub(crate) name: String,
    pub(crate) pin: Pin,
    /// The server that has answered first. It tells the others.
    pub(crate) address: Address,
}

/// Blocks while it waits for the answers.
pub(crate) fn browse() -> io::Result<Vec<Cluster>> {
    let mut found = Vec::from_iter(lan_discovery::browse()?.into_iter().filter_map(cluster_of));
    found.sort_by_key(|cluster| cluster.pin.0);
    found.dedup_by_key(|cluster| cluster.pin);
    found.truncate(CLUSTERS_MAX);
    Ok(found)
}

fn cluster_of(Server { address, mut attributes, .. }: Server) -> Option<Cluster> {
    let mut value = |key| attributes.remove(key)?;
    Some(Cluster {
        name: sanitize::for_line(&value("name")?).chars().take(20).collect(),
        pin: value("pin")?.parse().ok()?,
        address: address.to_string().parse().ok()?,
    })
}
