//! Fault injection: disk faults, clock skew, network partitions and traffic shaping.

pub mod clock;
pub mod disk;
pub mod proxy;
pub mod relay;
pub mod shaping;
