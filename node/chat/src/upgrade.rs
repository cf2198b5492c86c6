//! Changes to stored rows that a new release needs, made by the first entry that it writes.
//!
//! A migration of the schema cannot make them. Each replica migrates at another index of the log, so rows that it derived
//! from the state would differ between replicas.

use wire::replication::op::VERSION_0_3;

use crate::state::{Change, Rows, State};

/// Brings the state up to the `cluster_version` of the entry that is about to be applied.
pub(crate) fn upgrade<S: State>(state: &mut S, cluster_version: u16) -> Result<(), S::Error> {
    if state.cluster_version() < VERSION_0_3 && cluster_version >= VERSION_0_3 {
        for (room, alarm) in state.latest_alarms()? {
            state.write(&Change::AlarmSet { room, alarm })?;
            state.write(&Change::RollCallAdopted { room, alarm })?;
        }
    }
    Ok(())
}
