//! The commands `account`, `invite`, `policy` and `audit`. An operator runs them with `node` over the admin socket, and an
//! administrator with `chat admin` over the network. Each program implements [`Cluster`], and prints the [`Output`].

pub mod accounts;
pub mod args;
pub mod audit;
mod cluster;
pub mod invitations;
pub mod policy;
pub mod qr;
pub mod terminal;
pub mod time;

pub use cluster::{Cluster, Credential, Link, Rooms};
pub use terminal::Output;
