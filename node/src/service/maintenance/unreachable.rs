//! Records in each open roll call whom its alarm cannot reach, so that the record still shows it after the end.
//!
//! Presence is gossiped, and apply cannot see it. So the leader compares it with the roll call, and proposes the difference.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use chat_state::features::NoteUnreachable;
use chat_state::op::EncodedOp;
use node_base::task;
use node_storage::query::roll_calls::Missing;
use tokio::task::JoinHandle;
use wire::limits::ROOM_MEMBERS_MAX;
use wire::replication::op::Auth;

use crate::service::backend::{Backend, Cluster, OpenAlarm};

/// Time between two checks of the same alarms.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The last check.
#[derive(Default)]
pub(in crate::service) struct Checks {
    alarms: Vec<OpenAlarm>,
    next: Option<Instant>,
    running: Option<JoinHandle<()>>,
}

impl Checks {
    /// Starts a check if an alarm is new, or if one is due. `online` returns the ids of the users who are online.
    pub(in crate::service) fn poll<C: Cluster>(
        &mut self,
        backend: &Backend<C>,
        online: impl FnOnce() -> BTreeSet<u64>,
    ) {
        if self.running.as_ref().is_some_and(|check| !check.is_finished()) {
            return;
        }
        let now = backend.clock.monotonic();
        let alarms = backend.cluster.open_alarms();
        if alarms.is_empty() || (alarms == self.alarms && self.next.is_some_and(|next| now < next)) {
            return;
        }
        self.alarms.clone_from(&alarms);
        self.next = Some(now + CHECK_INTERVAL);
        self.running = Some(task::spawn(check(backend.clone(), alarms, online())));
    }
}

async fn check<C: Cluster>(backend: Backend<C>, alarms: Vec<OpenAlarm>, online: BTreeSet<u64>) {
    let is_push_on = backend.cluster.push_settings().is_ok_and(|settings| settings.is_on());
    // An alarm that was open during an upgrade is pushed only after the next write, which must not be left to a user.
    let awaits_upgrade = backend.queries.run(|reader| reader.awaits_upgrade()).await.unwrap_or(false);
    for OpenAlarm { room, number } in alarms {
        // The next check makes up for a query or a write that fails.
        let Ok(missing) = backend.queries.run(move |reader| reader.missing(room, number)).await else { return };
        let changed = missing.into_iter().filter_map(|Missing { user, has_subscription, is_unreachable }| {
            let is_reached = online.contains(&user) || (is_push_on && has_subscription);
            (is_reached == is_unreachable).then_some((user, !is_reached))
        });
        let people = Vec::from_iter(changed.take(ROOM_MEMBERS_MAX as usize));
        if awaits_upgrade || !people.is_empty() {
            let _ = backend.write(Auth::Operator, &EncodedOp::new(&NoteUnreachable { room, number, people })).await;
        }
    }
}
