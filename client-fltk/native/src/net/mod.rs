//! Networking. [`driver`] is the thread that owns everything here: DNS resolution, sockets, server verification
//! ([`tls`]), and access for other programs while the profile is in use ([`sharing`]). [`client_core::dial`] decides
//! when to connect, and to which node. Attachments and backups travel on connections of their own ([`http`], [`upload`],
//! [`backup`]).

pub mod backup;
mod dns;
pub mod driver;
pub mod files;
mod http;
pub mod sharing;
mod socket;
#[cfg(test)]
mod tests;
pub mod tls;
mod upload;
