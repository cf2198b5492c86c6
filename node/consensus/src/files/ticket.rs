//! Tickets: the credential in the URL of an HTTP transfer.
//!
//! A ticket only names a device. Whether that device may still transfer the file is checked against the state at each
//! request. The device's token cannot serve here: a retry with one that `resume` has retired would log the device out.
//!
//! Behind a load balancer, the request reaches any node. So each process signs with a key of its own, and the others ask it
//! for the public key. Unlike a shared key, that is on no disk, and needs no agreement on the time.

use std::time::{Duration, Instant};

use data_encoding::BASE64URL_NOPAD;
use node_base::env::Clock;
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use serde::{Deserialize, Serialize};
use wire::replication::rpc::TicketKey;

/// How long a ticket can begin a transfer.
const TICKET_LIFETIME: Duration = Duration::from_secs(60 * 60);

/// Bytes of an Ed25519 signature.
const SIGNATURE_BYTES: usize = 64;

/// What a ticket permits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// Id of the device that has asked.
    pub device: u64,
    /// Id of the file.
    pub file: u64,
    /// Whether the file may be written. Otherwise it may be read.
    pub is_upload: bool,
}

/// The signed part of a ticket.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Claims {
    /// Id of the node that has signed.
    pub(super) issuer: u64,
    grant: Grant,
    /// The issuer's uptime at which the ticket expires.
    expires_s: u64,
}

/// A ticket that is not verified yet.
pub(super) struct Ticket {
    pub(super) claims: Claims,
    bytes: Vec<u8>,
}

impl Ticket {
    pub(super) fn parse(text: &str) -> Option<Ticket> {
        let bytes = BASE64URL_NOPAD.decode(text.as_bytes()).ok()?;
        Some(Ticket { claims: postcard::from_bytes(bytes.split_last_chunk::<SIGNATURE_BYTES>()?.0).ok()?, bytes })
    }

    /// What it permits, given a key that its issuer has reported `age` ago. `None` if it is forged or has expired.
    pub(super) fn verify(&self, key: TicketKey, age: Duration) -> Option<Grant> {
        let (content, signature) = self.bytes.split_last_chunk::<SIGNATURE_BYTES>()?;
        UnparsedPublicKey::new(&ED25519, key.public).verify(content, signature).ok()?;
        (key.uptime_s.saturating_add(age.as_secs()) < self.claims.expires_s).then_some(self.claims.grant)
    }
}

/// Issues tickets. Its private key exists only in this process.
#[derive(Debug)]
pub struct Tickets {
    node: u64,
    clock: Clock,
    started: Instant,
    key: Ed25519KeyPair,
}

impl Tickets {
    pub(super) fn new(node: u64, clock: Clock, seed: [u8; 32]) -> Tickets {
        let key = Ed25519KeyPair::from_seed_unchecked(&seed).expect("any 32 bytes are a seed");
        Tickets { node, clock, started: clock.monotonic(), key }
    }

    /// Path and query of the transfer that `grant` permits. It is a secret.
    pub fn url(&self, grant: Grant) -> String {
        let claims = Claims { issuer: self.node, grant, expires_s: self.key().uptime_s + TICKET_LIFETIME.as_secs() };
        let mut ticket = postcard::to_allocvec(&claims).expect("numbers always encode");
        ticket.extend_from_slice(self.key.sign(&ticket).as_ref());
        format!("/f/{}?t={}", grant.file, BASE64URL_NOPAD.encode(&ticket))
    }

    /// What verifies these tickets.
    pub fn key(&self) -> TicketKey {
        let public = self.key.public_key().as_ref().try_into().expect("an Ed25519 key has 32 bytes");
        TicketKey { public, uptime_s: (self.clock.monotonic() - self.started).as_secs() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticket_is_valid_unchanged_for_an_hour_under_the_key_of_its_process() {
        let (clock, grant) = (Clock::manual(0), Grant { device: 3, file: 9, is_upload: false });
        let tickets = Tickets::new(1, clock, [1; 32]);
        let url = tickets.url(grant);
        let ticket = url.strip_prefix("/f/9?t=").unwrap();
        let verify = |text: &str, key, age_s| Ticket::parse(text)?.verify(key, Duration::from_secs(age_s));
        assert_eq!(verify(ticket, Tickets::new(1, clock, [2; 32]).key(), 0), None);
        assert_eq!(verify(&format!("B{}", &ticket[1..]), tickets.key(), 0), None);
        clock.advance(TICKET_LIFETIME - Duration::from_secs(1));
        assert_eq!([0, 1].map(|age_s| verify(ticket, tickets.key(), age_s)), [Some(grant), None]);
    }
}
