//! Authentication, TLS, malformed input and denial of service against real nodes.

mod authority;
mod bad_input;
mod crowd;
mod guesses;
mod join_codes;
mod seats;
mod secrets;
mod sessions;
mod siege;
mod terminals;
mod tls;
