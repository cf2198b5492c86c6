//! Tickets: the credential in the URL of an HTTP transfer.
//!
//! A ticket only names a device. Whether that device may still transfer the file is checked against the state at each
//! request. The device's token cannot serve here: a retry with one that `resume` has retired would log the device out.

use std::time::{Duration, Instant};

use data_encoding::BASE64URL_NOPAD;
use node_base::env::Clock;
use ring::hmac;
use serde::{Deserialize, Serialize};

/// How long a ticket can begin a transfer.
const TICKET_LIFETIME: Duration = Duration::from_secs(60 * 60);

/// Bytes of an HMAC-SHA-256.
const TAG_BYTES: usize = 32;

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

/// Issues and verifies tickets. Its key exists only in this process.
#[derive(Debug)]
pub struct Tickets {
    clock: Clock,
    started: Instant,
    key: hmac::Key,
}

impl Tickets {
    pub(super) fn new(clock: Clock, key: [u8; 32]) -> Tickets {
        Tickets { clock, started: clock.monotonic(), key: hmac::Key::new(hmac::HMAC_SHA256, &key) }
    }

    /// Path and query of the transfer that `grant` permits. It is a secret.
    pub fn url(&self, grant: Grant) -> String {
        let expires_s = (self.uptime() + TICKET_LIFETIME).as_secs();
        let mut ticket = postcard::to_allocvec(&(grant, expires_s)).expect("numbers always encode");
        ticket.extend_from_slice(hmac::sign(&self.key, &ticket).as_ref());
        format!("/f/{}?t={}", grant.file, BASE64URL_NOPAD.encode(&ticket))
    }

    /// What a ticket permits. `None` if it has expired, or is not from this process.
    pub fn verify(&self, ticket: &str) -> Option<Grant> {
        let ticket = BASE64URL_NOPAD.decode(ticket.as_bytes()).ok()?;
        let (content, tag) = ticket.split_last_chunk::<TAG_BYTES>()?;
        hmac::verify(&self.key, content, tag).ok()?;
        let (grant, expires_s): (Grant, u64) = postcard::from_bytes(content).ok()?;
        (self.uptime().as_secs() < expires_s).then_some(grant)
    }

    fn uptime(&self) -> Duration {
        self.clock.monotonic() - self.started
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticket_is_valid_unchanged_for_an_hour_in_its_own_process() {
        let (clock, grant) = (Clock::manual(0), Grant { device: 3, file: 9, is_upload: false });
        let tickets = Tickets::new(clock, [1; 32]);
        let url = tickets.url(grant);
        let ticket = url.strip_prefix("/f/9?t=").unwrap();
        assert_eq!(Tickets::new(clock, [2; 32]).verify(ticket), None);
        assert_eq!(tickets.verify(&format!("B{}", &ticket[1..])), None);
        clock.advance(TICKET_LIFETIME - Duration::from_secs(1));
        assert_eq!(tickets.verify(ticket), Some(grant));
        clock.advance(Duration::from_secs(1));
        assert_eq!(tickets.verify(ticket), None);
    }
}
