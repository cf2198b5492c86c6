//! The attacks, one file for each kind.

mod client_hellos;
mod closed_window;
mod connection_slots;
mod half_calls;
pub mod handshakes;
pub mod joins;
mod largest_room;
mod passwords;
mod request_floods;
mod signals;
mod transfers;
mod typing;
mod unread_events;
mod unread_replies;
mod websockets;

use anyhow::Result;

use super::attack::AttackContext;

/// An attack on a cluster.
pub struct Attack {
    /// Name on the command line and in results.
    pub name: &'static str,
    /// Description of the attack in a sentence.
    pub about: &'static str,
    /// Number of accounts that exist beforehand, in addition to those of the attackers and control clients.
    pub accounts: usize,
    /// Logs in and prepares the attack, before the measurement begins.
    pub prepare: fn(&AttackContext<'_>) -> Result<AttackFn>,
}

/// Runs the attack until its time is up, closes all connections, and returns a summary.
pub type AttackFn = Box<dyn FnOnce(&AttackContext<'_>) -> String>;

/// All attacks, in the order in which they run.
pub const ALL: &[Attack] = &[
    unread_replies::ATTACK,
    closed_window::ATTACK,
    half_calls::ATTACK,
    unread_events::ATTACK,
    request_floods::SEARCHES,
    passwords::CHANGES,
    passwords::GUESSES,
    passwords::ONE_ACCOUNT,
    connection_slots::MIXED,
    connection_slots::HALF_HEADERS,
    connection_slots::HALF_REQUESTS,
    websockets::ATTACK,
    transfers::ATTACK,
    request_floods::WATCHING,
    typing::ATTACK,
    signals::ATTACK,
    request_floods::SIGN_UPS,
    request_floods::CONVERSATIONS,
    request_floods::MESSAGES,
    largest_room::ATTACK,
    client_hellos::ATTACK,
    handshakes::ATTACK,
    joins::IDLE,
    joins::WRONG_CODES,
];
