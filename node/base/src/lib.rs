//! What every layer of a node uses: the clock and the random source, tunables, trace hooks and small helpers.

pub mod causes;
pub mod env;
pub mod histogram;
pub mod program;
pub mod task;
pub mod trace_hooks;
pub mod tunables;
