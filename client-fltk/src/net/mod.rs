//! Networking. [`driver`] is the thread that owns everything here: DNS resolution, sockets, server verification
//! ([`tls`]), access for other programs while the profile is in use ([`sharing`]), and the failover probe that looks
//! for a node with a majority.

mod dns;
pub mod driver;
mod failover_probe;
pub mod sharing;
mod socket;
#[cfg(test)]
mod tests;
pub mod tls;
