//! Authentication, TLS, malformed input and denial of service against real nodes.

mod administration;
mod administration_dialects;
mod bad_input;
mod ca_rotation;
mod connection_limit;
mod http;
mod idle_connections;
mod join_codes;
mod login_throttling;
mod rejoin;
mod secrets;
mod sessions;
mod terminal_escapes;
mod tls;
mod web_certificates;
