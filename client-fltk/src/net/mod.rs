//! Connections to nodes. [`driver`] is the thread that owns everything here. `names` looks up host names, `socket`
//! moves bytes, and [`tls`] decides which servers are trusted. [`sharing`] serves other programs that
//! find the profile in use. `scouts` looks for a better node while the present one has no majority.

pub mod driver;
mod names;
mod scouts;
pub mod sharing;
mod socket;
#[cfg(test)]
mod tests;
pub mod tls;
