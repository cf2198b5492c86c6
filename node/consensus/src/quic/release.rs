//! Refuses the links of members that run another release (docs/adr/0033).
//!
//! The hellos are exchanged and checked as usual, so the rollback guard also works across releases. The connection is
//! then closed, before any request.

use std::cmp::Ordering;
use std::fmt;

use node_base::trace_hooks::{self, EdgeCase};
use node_base::tunables::cluster_version;
use quinn::{Connection, ConnectionError, VarInt};
use serde::{Deserialize, Serialize};
use wire::replication::rpc::Hello;

use super::connection::close;

/// How the release of another server differs from that of this one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum OtherRelease {
    /// The other server has yet to be upgraded.
    Older,
    /// This server has yet to be upgraded.
    Newer,
}

impl OtherRelease {
    fn of_version(version: u16) -> Option<Self> {
        match version.cmp(&cluster_version()) {
            Ordering::Less => Some(Self::Older),
            Ordering::Equal => None,
            Ordering::Greater => Some(Self::Newer),
        }
    }

    /// The release of a server that has closed a connection in [`refuse_other`].
    pub(super) fn of_close(reason: &ConnectionError) -> Option<Self> {
        let ConnectionError::ApplicationClosed(closed) = reason else { return None };
        if closed.error_code != VarInt::from_u32(close::OTHER_RELEASE) {
            return None;
        }
        Self::of_version(u16::from_be_bytes(closed.reason[..].try_into().ok()?))
    }
}

impl fmt::Display for OtherRelease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Older => "an older release",
            Self::Newer => "a newer release",
        })
    }
}

/// Closes the connection if its `hello` is from another release, and returns that release.
pub(super) fn refuse_other(hello: &Hello, connection: &Connection) -> Option<OtherRelease> {
    let release = OtherRelease::of_version(hello.cluster_version)?;
    trace_hooks::reached(EdgeCase::OtherReleaseRefused);
    connection.close(VarInt::from_u32(close::OTHER_RELEASE), &cluster_version().to_be_bytes());
    Some(release)
}
