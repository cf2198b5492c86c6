//! Connections to nodes. [`driver`] is the thread that owns everything here. `names` looks up host names, `socket`
//! moves bytes, and [`tls`] decides which servers are trusted. [`handover`] takes messages from other programs that
//! find the profile in use. `scouts` looks for a better node while the present one has no majority.

pub mod driver;
pub mod handover;
mod names;
mod scouts;
mod socket;
#[cfg(test)]
mod tests;
pub mod tls;
