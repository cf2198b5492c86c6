//! Authentication, TLS, malformed input and denial of service against real nodes.

mod bad_input;
mod ca_rotation;
mod connection_limit;
mod dos;
mod idle_connections;
mod join_codes;
mod login_throttling;
mod secrets;
mod sessions;
mod terminal_escapes;
mod tls;
