//! Finds clusters on the local network, so that the first screen can offer them.
//!
//! Any host on the network can answer, so the user must verify the pin (the fingerprint of the cluster's CA).

use std::io;

use client_core::link::{Address, Pin};
use client_core::sanitize;
use lan_discovery::Server;

/// Maximum number of discovered clusters that are offered to the user.
pub(crate) const CLUSTERS_MAX: usize = 4;

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Cluster {
    pub(crate) name: String,
    pub(crate) pin: Pin,
    /// The address of the first server that answered. The client learns the other servers from it after connecting.
    pub(crate) address: Address,
}

/// Searches the local network for clusters, and blocks until the search ends.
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
