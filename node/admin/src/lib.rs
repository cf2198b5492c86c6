//! The commands `account`, `invite`, `policy` and `audit`, which two programs share.
//!
//! An operator runs them with `node` over the admin socket, and an administrator runs them with `chat admin` over the
//! network. Each program implements [`Cluster`] for its kind of connection, and prints the [`Output`] of the command.

pub mod accounts;
pub mod args;
pub mod audit;
mod cluster;
pub mod invitations;
pub mod policy;
pub mod qr;
pub mod terminal;
pub mod time;

pub use cluster::{Cluster, Credential, Link, RoomError, RoomMatch, Rooms};
pub use terminal::Output;
