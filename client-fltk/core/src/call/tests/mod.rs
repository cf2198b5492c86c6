//! Tests of the state machine, with simulated browsers and nodes that lose, repeat and reorder signals.

mod direct;
mod hostile;
mod rooms;
mod world;
