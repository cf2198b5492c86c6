//! Detects a connection that has died without a TCP reset, by sending pings when nothing has been received for a while.

use wire::time::Millis;

/// Idle time before the first ping, and also the time allowed for its reply. With this value a dead connection is
/// detected within ten seconds, and a lossy link still has time to retransmit.
pub(super) const PING_MS: u64 = 4_000;

/// Maximum idle time before a ping in a browser, which pings less often because its connection may be metered. The
/// value is below the 30 s after which nodes send TCP keepalives and many proxies close an idle connection.
pub(super) const BROWSER_PING_MS_MAX: u64 = 25_000;

/// The ping timer and the timeout of one connection.
#[derive(Debug)]
pub(super) struct Keepalive {
    /// Idle time before the next ping. It doubles with each ping, up to `interval_ms_max`, and is reset when the client
    /// sends a request. Incoming events do not reset it, because all members of a room would then ping at the same
    /// moment after each message.
    interval_ms: u64,
    interval_ms_max: u64,
    ping_at: Option<Millis>,
    dead_at: Option<Millis>,
}

impl Keepalive {
    pub(super) fn new(interval_ms_max: u64) -> Self {
        Self { interval_ms: PING_MS, interval_ms_max, ping_at: None, dead_at: None }
    }

    /// Stops both timers. They start again when the next connection receives its first bytes.
    pub(super) fn reset(&mut self) {
        *self = Self::new(self.interval_ms_max);
    }

    pub(super) fn handle_bytes(&mut self, now: Millis) {
        self.ping_at = Some(now.after(self.interval_ms));
        self.dead_at = Some(now.after(self.interval_ms + PING_MS));
    }

    /// Resets the ping interval and restarts both timers, because a login request was sent.
    pub(super) fn handle_login(&mut self, now: Millis) {
        self.interval_ms = PING_MS;
        self.handle_bytes(now);
    }

    /// Resets the ping interval and brings both timers forward, because a request was sent. The user is now waiting, so
    /// a dead connection must be detected quickly.
    pub(super) fn handle_request(&mut self, now: Millis) {
        self.interval_ms = PING_MS;
        self.ping_at = self.ping_at.min(Some(now.after(PING_MS)));
        self.dead_at = self.dead_at.min(Some(now.after(2 * PING_MS)));
    }

    /// Returns true if a ping must be sent now, and then doubles the interval before the following ping.
    pub(super) fn poll_ping(&mut self, now: Millis) -> bool {
        let is_due = self.ping_at.take_if(|at| now >= *at).is_some();
        if is_due {
            self.interval_ms = self.interval_ms_max.min(2 * self.interval_ms);
        }
        is_due
    }

    /// Returns true once when the connection has timed out. The timeout is postponed until at least `earliest`.
    pub(super) fn poll_dead(&mut self, now: Millis, earliest: Millis) -> bool {
        self.dead_at.take_if(|at| now >= earliest.max(*at)).is_some()
    }

    pub(super) fn poll_timeout(&self, earliest: Millis) -> Option<Millis> {
        Millis::earlier(self.ping_at, self.dead_at.map(|at| at.max(earliest)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Answers five pings, and returns their times in seconds.
    fn idle(keepalive: &mut Keepalive) -> [u64; 5] {
        keepalive.handle_login(Millis::default());
        [(); 5].map(|()| {
            let now = keepalive.poll_timeout(Millis::default()).unwrap();
            assert!(keepalive.poll_ping(now) && !keepalive.poll_dead(now, now));
            keepalive.handle_bytes(now);
            now.since(Millis::default()) / 1000
        })
    }

    #[test]
    fn pings_of_a_browser_back_off_until_a_request() {
        assert_eq!(idle(&mut Keepalive::new(PING_MS)), [4, 8, 12, 16, 20]);
        let browser = &mut Keepalive::new(BROWSER_PING_MS_MAX);
        assert_eq!([idle(browser), idle(browser)], [[4, 12, 28, 53, 78]; 2]);
        browser.handle_request(Millis::from_ms(80_000));
        assert_eq!([87_999, 88_000].map(|ms| browser.poll_dead(Millis::from_ms(ms), Millis::default())), [false, true]);
    }

    #[test]
    fn grace_period_postpones_the_timeout_until_it_ends() {
        // The first case lets the grace period expire. In the second, the user ends it early by pressing Retry.
        for (now, earliest) in [(20_000, 20_000), (9_000, 0)] {
            let (mut keepalive, at) = (Keepalive::new(PING_MS), Millis::from_ms);
            keepalive.handle_login(at(0));
            assert!(keepalive.poll_ping(at(8_000)) && !keepalive.poll_dead(at(8_000), at(20_000)));
            assert_eq!(keepalive.poll_timeout(at(20_000)), Some(at(20_000)));
            assert!(keepalive.poll_dead(at(now), at(earliest)));
        }
    }
}
