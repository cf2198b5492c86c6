//! Keeps presence steady while the client reconnects.
//!
//! A new session reports who is online only after `watch`, and nothing marks the end of that report. Those who were on
//! the same node have to reconnect too.

use super::App;
use crate::model::{Delta, LinkState};

/// Time after a connection ends or begins in which nobody is assumed to be offline. Nodes wait as long (ADR 14).
pub(super) const GRACE_MS: u64 = 4_000;

/// Starts the grace period if a connection ends or begins. Call it before the model applies `delta`.
pub(super) fn handle_delta(app: &mut App, delta: &Delta) {
    let was_online = app.model.link.state == LinkState::Online;
    if matches!(delta, Delta::Link(link) if (link.state == LinkState::Online) != was_online) {
        app.presence_due_ms = Some(app.now_ms + GRACE_MS);
        if was_online {
            app.model.presumed_online.extend(&app.model.online);
        }
    }
}

/// Ends the grace period if it is over.
pub(super) fn expire(app: &mut App) {
    if app.presence_due_ms.take_if(|due_ms| *due_ms <= app.now_ms).is_some() {
        app.model.presumed_online.clear();
    }
}
