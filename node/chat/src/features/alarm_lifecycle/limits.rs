//! The rate limits on raising alarms, by the generic cell rate algorithm.
//!
//! Unlike other rate limits, these are replicated. They then cannot be evaded by changing nodes, and a refusal is final, so
//! that no client retries the alarm later or makes an answer wait behind it.

use crate::records::Table;
use crate::rule::Context;
use crate::state::State;

// Each record is the time at which its limit is fully replenished, in milliseconds since 1970.
const OF_USERS: Table = Table::new("alarm_limit");
const OF_WEBHOOKS: Table = Table::new("alarm_hooks");

/// Alarms that may be raised at once.
const BURST: u64 = 3;

/// Milliseconds after which one more may be raised.
const REFILL_MS: u64 = 60_000;

/// A rate limit of one user.
#[derive(Clone, Copy)]
pub(crate) enum RateLimit {
    Alarms,
    /// Drills have their own, so that they never use up that of real alarms.
    Drills,
    /// Calls for help that ring everybody, which the caller's earlier alarms must not silence.
    CallsForHelp,
    /// Under the rules of release 0.2.0, all webhooks that the user has added to a room share one.
    Webhooks {
        room: u64,
    },
}

impl RateLimit {
    /// Takes one alarm from this limit of `user`. Returns false if it has none left.
    pub(crate) fn take<S: State>(self, state: &mut S, at: Context, user: u64) -> Result<bool, S::Error> {
        let (table, key) = match self {
            RateLimit::Alarms => (OF_USERS, 0),
            RateLimit::Drills => (OF_USERS, 1),
            RateLimit::CallsForHelp => (OF_USERS, 2),
            RateLimit::Webhooks { room } => (OF_WEBHOOKS, room),
        };
        let mut debt_ms = table.get(state, user, key)?.saturating_sub(at.time_ms);
        if debt_ms > BURST * REFILL_MS {
            // The clocks were set back.
            debt_ms = 0;
        }
        if debt_ms + REFILL_MS > BURST * REFILL_MS {
            return Ok(false);
        }
        table.put(state, user, key, at.time_ms + debt_ms + REFILL_MS)?;
        Ok(true)
    }
}
