//! What every layer of a node uses: the clock and the random source, limits, rate limiting, tunables, trace hooks and small helpers.

pub mod causes;
pub mod env;
pub mod fairness;
pub mod histogram;
pub mod host;
pub mod limits;
pub mod names;
pub mod program;
pub mod task;
pub mod trace_hooks;
pub mod tunables;
