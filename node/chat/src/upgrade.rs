//! Changes to stored rows that a new release needs, made by the first entry that it writes.
//!
//! A migration of the schema cannot make them. Each replica migrates at another index of the log, so rows that it derived
//! from the state would differ between replicas.

use wire::replication::command::{Batch, Writer};
use wire::replication::op::VERSION_0_3;

use crate::features::alarms::adopt::adopt;
use crate::features::name_erasure::erase_names;
use crate::features::threads::join_nested_replies;
use crate::rule::Context;
use crate::state::{Rows, State};

/// Brings the state up to the cluster version of the `batch` that is about to be applied.
pub(crate) fn upgrade<S: State>(state: &mut S, batch: &Batch<'_>) -> Result<(), S::Error> {
    let &Batch { time_ms, cluster_version, .. } = batch;
    if state.cluster_version() < VERSION_0_3 && cluster_version >= VERSION_0_3 {
        let at = Context { user: 0, time_ms, writer: Writer { device: 0, epoch: 0 }, seq: 0, cluster_version };
        for (room, alarm) in state.latest_alarms()? {
            adopt(state, at, room, alarm)?;
        }
        for user in state.erased_accounts()? {
            erase_names(state, at, user)?;
        }
        join_nested_replies(state)?;
    }
    Ok(())
}
