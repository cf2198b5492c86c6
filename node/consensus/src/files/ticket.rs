//! Tickets are the signed credentials in the URLs with which clients upload and download files over HTTP.
//!
//! A ticket only identifies a device and a file. At each request the node checks in the replicated state whether the
//! device may still transfer that file. The device's login token cannot be used in the URL: `resume` replaces the
//! token, and a retry with the replaced token would log the device out.
//!
//! Behind a load balancer, any node may receive the request. Each process signs tickets with its own key, and the other
//! nodes ask it for the public key. Unlike a shared key, this key is never written to disk. Expiry is measured by the
//! issuer's uptime, so the nodes' clocks need not agree.
//!
//! People pass the URL of a file on, and a device's id is a secret that outlasts the ticket. So the id is masked with a
//! digest of the issuer's public key, which only nodes learn.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use data_encoding::BASE64URL_NOPAD;
use node_base::env::Clock;
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use wire::replication::rpc::TicketKey;

/// How long after it was issued a ticket can be used to begin a transfer.
const TICKET_LIFETIME: Duration = Duration::from_secs(60 * 60);

/// Bytes of an Ed25519 signature.
const SIGNATURE_BYTES: usize = 64;

/// The transfer that a ticket permits: one device may upload or download one file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// Id of the device that requested the ticket.
    pub device: u64,
    /// Id of the file that may be transferred.
    pub file: u64,
    /// Whether the ticket permits an upload. Otherwise it permits a download.
    pub is_upload: bool,
}

impl Grant {
    /// Permits the administrator on `device` to download a backup. No attachment has the file id that stands for it.
    pub fn of_backup(device: u64) -> Grant {
        Grant { device, file: u64::MAX, is_upload: false }
    }
}

/// The signed part of a ticket.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Claims {
    /// Id of the node that signed the ticket.
    pub(super) issuer: u64,
    /// Number of the ticket in the issuing process, so that no two have the same mask.
    serial: u64,
    /// The grant after [`toggle_mask`].
    masked: Grant,
    /// The ticket expires when the process that issued it has been running for this many seconds.
    expires_s: u64,
}

/// Hides the device's id in a grant, or restores it.
fn toggle_mask(grant: Grant, key: TicketKey, serial: u64) -> Grant {
    let digest = Sha256::new().chain_update(key.public).chain_update(serial.to_be_bytes()).finalize();
    let mask = u64::from_be_bytes(digest[..8].try_into().expect("eight bytes"));
    Grant { device: grant.device ^ mask, ..grant }
}

/// A ticket that was parsed, but whose signature has not been verified yet.
pub(super) struct Ticket {
    pub(super) claims: Claims,
    bytes: Vec<u8>,
}

impl Ticket {
    pub(super) fn parse(text: &str) -> Option<Ticket> {
        let bytes = BASE64URL_NOPAD.decode(text.as_bytes()).ok()?;
        Some(Ticket { claims: postcard::from_bytes(bytes.split_last_chunk::<SIGNATURE_BYTES>()?.0).ok()?, bytes })
    }

    /// Verifies the ticket with its issuer's `key`, which the issuer reported `age` ago. Returns what the ticket
    /// permits, or `None` if it is forged or has expired.
    pub(super) fn verify(&self, key: TicketKey, age: Duration) -> Option<Grant> {
        let (content, signature) = self.bytes.split_last_chunk::<SIGNATURE_BYTES>()?;
        UnparsedPublicKey::new(&ED25519, key.public).verify(content, signature).ok()?;
        let is_current = key.uptime_s.saturating_add(age.as_secs()) < self.claims.expires_s;
        is_current.then(|| toggle_mask(self.claims.masked, key, self.claims.serial))
    }
}

/// Issues the tickets of this node. The private key exists only in this process, so a restart invalidates its tickets.
#[derive(Debug)]
pub struct Tickets {
    node: u64,
    clock: Clock,
    started: Instant,
    key: Ed25519KeyPair,
    next_serial: AtomicU64,
}

impl Tickets {
    pub(super) fn new(node: u64, clock: Clock, seed: [u8; 32]) -> Tickets {
        let key = Ed25519KeyPair::from_seed_unchecked(&seed).expect("any 32 bytes are a seed");
        Tickets { node, clock, started: clock.monotonic(), key, next_serial: AtomicU64::new(0) }
    }

    /// Issues a ticket for `grant`, and returns the path and query of the transfer's URL. The result is a credential,
    /// and must be kept secret.
    pub fn url(&self, grant: Grant) -> String {
        format!("/f/{}?t={}", grant.file, self.issue(grant))
    }

    /// Like [`Tickets::url`], for [`Grant::of_backup`].
    pub fn backup_url(&self, device: u64) -> String {
        format!("/backup?t={}", self.issue(Grant::of_backup(device)))
    }

    fn issue(&self, grant: Grant) -> String {
        let key = self.key();
        let serial = self.next_serial.fetch_add(1, Ordering::Relaxed);
        let masked = toggle_mask(grant, key, serial);
        let claims = Claims { issuer: self.node, serial, masked, expires_s: key.uptime_s + TICKET_LIFETIME.as_secs() };
        let mut ticket = postcard::to_vec(&claims).expect("numbers always encode");
        ticket.extend_from_slice(self.key.sign(&ticket).as_ref());
        BASE64URL_NOPAD.encode(&ticket)
    }

    /// The public key and the current uptime of this process, which another node needs to verify its tickets.
    pub fn key(&self) -> TicketKey {
        let public = self.key.public_key().as_ref().try_into().expect("an Ed25519 key has 32 bytes");
        TicketKey { public, uptime_s: (self.clock.monotonic() - self.started).as_secs() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticket_does_not_show_the_device_id() {
        let grant = Grant { device: 0x12_3456_789a_bcde, file: 9, is_upload: false };
        let tickets = Tickets::new(1, Clock::manual(0), [1; 32]);
        let ticket = Ticket::parse(&tickets.issue(grant)).unwrap();
        let id = postcard::to_vec(&grant.device).unwrap();
        assert!(!ticket.bytes.windows(id.len()).any(|bytes| bytes == id));
        assert_eq!(ticket.verify(tickets.key(), Duration::ZERO), Some(grant));
    }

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
