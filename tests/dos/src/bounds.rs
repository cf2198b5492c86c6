//! Limits on how much an attack may affect other users.

use std::time::Duration;

/// Resident memory that an attack may add to a node, in bytes. It is the content of the bounded queues on a machine
/// with a gigabyte.
pub const RSS_BYTES_MAX: u64 = 64 << 20;

/// Maximum p99 latency of a control client's message. Nobody notices this delay.
pub const SEND_MAX: Duration = Duration::from_millis(50);

/// Maximum p99 latency of a control client's history page. The page still seems to appear at once.
pub const READ_MAX: Duration = Duration::from_millis(100);

/// Maximum p99 latency of a control client's login. Users accept such a wait.
pub const LOGIN_MAX: Duration = Duration::from_secs(2);

/// Longest time after an attack until all bounds hold again.
pub const BACK_MAX: Duration = Duration::from_secs(5);

/// Interval between two checks of any condition.
pub const POLL_INTERVAL: Duration = Duration::from_millis(25);
