//! Congestion control: CUBIC with a bound on queueing delay (bufferbloat).
//!
//! CUBIC (RFC 9438) fills a path until a router drops packets. A router in front of a slow link queues for a second or
//! more before it drops any, which delays every heartbeat by that much. This controller compares each round trip with
//! the recent minimum and treats a much longer one as queueing. It then shrinks the window to what the path holds
//! without a queue. Timely heartbeats matter more than throughput.
//!
//! There are two more differences. Slow start grows the window by half per round trip instead of doubling it, because
//! the overshoot would be queued. And the window never falls below [`WINDOW_PACKETS_MIN`].

use std::any::Any;
use std::sync::Arc;
use std::time::{Duration, Instant};

use quinn::congestion::{Controller, ControllerFactory};
use quinn_proto::RttEstimator;

/// Queueing delay above which the window shrinks: one heartbeat.
const QUEUE_MAX: Duration = Duration::from_millis(100);

/// Queueing delay that ends slow start.
const QUEUE_AT_START: Duration = Duration::from_millis(30);

/// How long all packets must be late before the delay counts as queueing. This excludes a stall of this machine, after
/// which the late acknowledgements arrive in a single burst.
const QUEUE_LASTS: Duration = Duration::from_millis(30);

/// The minimum round trip is remembered for between one and two times this, because the route may change.
const MIN_RTT_WINDOW: Duration = Duration::from_secs(10);

/// Smallest window in packets. They take 0.1 s at 1 Mbit/s, and are enough to notice soon that the path is free again.
const WINDOW_PACKETS_MIN: u64 = 8;

/// Initial window in bytes, as in RFC 9002.
const WINDOW_BYTES_START: u64 = 14_720;

/// CUBIC's constants: the part of the window that is left after a loss (RFC 9438, 4.6), and the speed of growth (4.1).
const AFTER_LOSS: f64 = 0.7;
const GROWTH: f64 = 0.4;

/// Minimum fraction of the window that is kept when queueing is detected. The reduction is limited because, on a
/// low-latency link, a stall of the machine looks like queueing.
const AFTER_QUEUE_MIN: f64 = 0.25;

/// Makes a controller for each connection.
#[derive(Debug, Default)]
pub(super) struct Bounded;

impl ControllerFactory for Bounded {
    fn build(self: Arc<Self>, now: Instant, mtu: u16) -> Box<dyn Controller> {
        Box::new(Window::new(now, mtu))
    }
}

/// Shortest round trip of the last seconds.
#[derive(Debug, Clone, Copy)]
struct MinRtt {
    recent: Option<Duration>,
    before: Option<Duration>,
    since: Instant,
}

impl MinRtt {
    fn add(&mut self, now: Instant, sample: Duration) {
        if now.saturating_duration_since(self.since) >= MIN_RTT_WINDOW {
            self.before = self.recent;
            self.recent = None;
            self.since = now;
        }
        self.recent = Some(self.recent.map_or(sample, |recent| recent.min(sample)));
    }

    fn time(&self) -> Option<Duration> {
        [self.recent, self.before].into_iter().flatten().min()
    }
}

/// Controller of one connection.
#[derive(Debug, Clone)]
struct Window {
    bytes: u64,
    /// Slow-start threshold in bytes.
    threshold: u64,
    packet_bytes: u64,
    /// Start of the current CUBIC epoch. Packets that were sent earlier are ignored when adjusting the window, because
    /// they were sent with the previous one.
    since: Option<Instant>,
    /// Bytes of the window before and after it last had to shrink.
    before: u64,
    after: u64,
    min_rtt: MinRtt,
    /// Start of the time in which every packet was late.
    late_since: Option<Instant>,
    /// Whether the window has shrunk to its minimum, and no packet has been on time since.
    is_drained: bool,
    /// Shortest round trip among the packets that are acknowledged together, and when its packet was sent.
    batch: Option<(Duration, Instant)>,
}

impl Window {
    fn new(now: Instant, mtu: u16) -> Self {
        Window {
            bytes: WINDOW_BYTES_START,
            threshold: u64::MAX,
            packet_bytes: mtu.into(),
            since: None,
            before: WINDOW_BYTES_START,
            after: WINDOW_BYTES_START,
            min_rtt: MinRtt { recent: None, before: None, since: now },
            late_since: None,
            is_drained: false,
            batch: None,
        }
    }

    fn bytes_min(&self) -> u64 {
        WINDOW_PACKETS_MIN * self.packet_bytes
    }

    fn is_before_the_last_change(&self, sent: Instant) -> bool {
        self.since.is_some_and(|since| sent <= since)
    }

    fn shrink(&mut self, now: Instant, part: f64) {
        self.before = self.bytes;
        self.bytes = scaled(self.bytes, part).max(self.bytes_min());
        self.after = self.bytes;
        self.since = Some(now);
    }

    /// Bytes of CUBIC's window at this time after the start of the curve.
    fn curve(&self, time: Duration) -> u64 {
        let packets = |bytes: u64| float(bytes) / float(self.packet_bytes);
        let before = packets(self.before);
        let after = packets(self.after.min(self.before));
        let plateau = ((before - after) / GROWTH).cbrt();
        let window = GROWTH * (time.as_secs_f64() - plateau).powi(3) + before;
        scaled(self.packet_bytes, window.max(0.0))
    }

    fn grow(&mut self, now: Instant, bytes: u64, round_trip: Duration) {
        if self.bytes < self.threshold {
            self.bytes += bytes / 2;
            return;
        }
        let since = *self.since.get_or_insert(now);
        let curve = self.curve(now.saturating_duration_since(since) + round_trip);
        let towards_curve = scaled(bytes, float(curve.saturating_sub(self.bytes)) / float(self.bytes));
        let steady = self.packet_bytes * bytes / self.bytes / 2;
        self.bytes += towards_curve.clamp(steady, bytes / 2);
    }
}

#[expect(clippy::cast_precision_loss, reason = "a window is far below 2^53 bytes")]
fn float(bytes: u64) -> f64 {
    bytes as f64
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "saturates, and is never negative")]
fn scaled(bytes: u64, by: f64) -> u64 {
    (float(bytes) * by) as u64
}

impl Controller for Window {
    fn on_ack(&mut self, now: Instant, sent: Instant, bytes: u64, app_limited: bool, rtt: &RttEstimator) {
        let took = now.saturating_duration_since(sent);
        if self.batch.is_none_or(|(min_rtt, _)| took < min_rtt) {
            self.batch = Some((took, sent));
        }
        if !app_limited && !self.is_before_the_last_change(sent) {
            self.grow(now, bytes, rtt.get());
        }
    }

    fn on_end_acks(&mut self, now: Instant, _in_flight: u64, _app_limited: bool, _largest: Option<u64>) {
        let Some((took, sent)) = self.batch.take() else { return };
        self.min_rtt.add(now, took);
        let Some(min_rtt) = self.min_rtt.time() else { return };
        let queue = took.saturating_sub(min_rtt);
        let starting = self.threshold == u64::MAX;
        let bound = if starting { QUEUE_AT_START } else { QUEUE_MAX };
        self.is_drained &= queue > bound;
        if queue <= bound || self.is_before_the_last_change(sent) {
            self.late_since = None;
            return;
        }
        let late_since = *self.late_since.get_or_insert(now);
        if now.saturating_duration_since(late_since) < QUEUE_LASTS {
            return;
        }
        self.late_since = None;
        if std::mem::take(&mut self.is_drained) {
            // The minimum window is too small to cause queueing, so the delay must come from a route change. Take it as
            // the new minimum round trip, as BBR's ProbeRTT does.
            self.min_rtt = MinRtt { recent: Some(took), before: None, since: now };
            return;
        }
        // `min_rtt / took` is the fraction of the window that the path carries without queueing. Going 10% below it
        // lets the existing queue drain.
        let part = 0.9 * min_rtt.as_secs_f64() / took.as_secs_f64();
        self.shrink(now, part.max(AFTER_QUEUE_MIN));
        self.is_drained = self.bytes == self.bytes_min();
        // The delay may have been a stall rather than queueing. Except during the initial slow start, set the threshold
        // so that slow start quickly restores half of the previous window.
        self.threshold = if starting { self.bytes } else { (self.before / 2).max(self.bytes) };
    }

    fn on_congestion_event(&mut self, now: Instant, sent: Instant, is_persistent_congestion: bool, _lost_bytes: u64) {
        if self.is_before_the_last_change(sent) {
            return;
        }
        self.shrink(now, if is_persistent_congestion { 0.0 } else { AFTER_LOSS });
        self.threshold = scaled(self.before, AFTER_LOSS).max(self.bytes_min());
    }

    fn on_mtu_update(&mut self, mtu: u16) {
        self.packet_bytes = mtu.into();
        self.bytes = self.bytes.max(self.bytes_min());
    }

    fn window(&self) -> u64 {
        self.bytes
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(self.clone())
    }

    fn initial_window(&self) -> u64 {
        WINDOW_BYTES_START
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MTU: u16 = 1200;

    /// A path with a rate, a delay and an unbounded queue, and a sender that always has data.
    struct SimulatedPath {
        window: Window,
        now: Instant,
        bytes_per_ms: f64,
        round_trip: Duration,
        longest_queue: Duration,
    }

    impl SimulatedPath {
        fn new(bytes_per_ms: f64, round_trip: Duration) -> Self {
            #[expect(clippy::disallowed_methods, reason = "only a beginning; time goes on by hand")]
            let now = Instant::now();
            SimulatedPath {
                window: Window::new(now, MTU),
                now,
                bytes_per_ms,
                round_trip,
                longest_queue: Duration::ZERO,
            }
        }

        /// Keeps the link full for this long. Returns the bytes that arrived.
        fn run(&mut self, time: Duration) -> f64 {
            let end = self.now + time;
            let mut in_flight = std::collections::VecDeque::new();
            let (mut bytes_in_flight, mut free_at, mut arrived) = (0, self.now, 0.0);
            let takes = Duration::from_secs_f64(f64::from(MTU) / self.bytes_per_ms / 1000.0);
            while self.now < end {
                while bytes_in_flight + u64::from(MTU) <= self.window.window() {
                    free_at = free_at.max(self.now) + takes;
                    self.longest_queue = self.longest_queue.max(free_at - self.now);
                    in_flight.push_back((self.now, free_at + self.round_trip));
                    bytes_in_flight += u64::from(MTU);
                }
                let (sent, back) = in_flight.pop_front().expect("something is always under way");
                self.now = back;
                bytes_in_flight -= u64::from(MTU);
                arrived += f64::from(MTU);
                self.acknowledge(sent, false);
            }
            arrived
        }

        fn acknowledge(&mut self, sent: Instant, app_limited: bool) {
            // There is no public way to make an estimator. The round trip takes its place in the curve.
            let took = self.now - sent;
            if self.window.batch.is_none_or(|(min_rtt, _)| took < min_rtt) {
                self.window.batch = Some((took, sent));
            }
            if !app_limited && !self.window.is_before_the_last_change(sent) {
                self.window.grow(self.now, MTU.into(), took);
            }
            self.window.on_end_acks(self.now, 0, app_limited, None);
        }
    }

    #[test]
    fn keeps_queueing_delay_low_and_utilization_high() {
        for (megabits, round_trip) in [(1.0, 300), (1.0, 20), (10.0, 50), (20.0, 2), (100.0, 100)] {
            let mut path = SimulatedPath::new(megabits * 125.0, Duration::from_millis(round_trip));
            path.run(Duration::from_secs(4));
            let at_start = std::mem::take(&mut path.longest_queue);
            let arrived = path.run(Duration::from_secs(30));
            let used = arrived / (megabits * 125.0 * 30_000.0);
            let case = format!("{megabits} Mbit/s at {round_trip} ms: {at_start:?} {:?} {used:.2}", path.longest_queue);
            assert!(at_start < Duration::from_millis(300), "{case}");
            assert!(path.longest_queue < Duration::from_millis(200), "{case}");
            assert!(used > 0.6, "{case}");
        }
    }

    #[test]
    fn recovers_from_a_route_change() {
        let mut path = SimulatedPath::new(1250.0, Duration::from_millis(5));
        path.run(Duration::from_secs(5));
        path.round_trip = Duration::from_millis(200);
        path.run(Duration::from_secs(5));
        assert!(path.window.window() > 2 * path.window.bytes_min(), "{}", path.window.window());
        path.run(Duration::from_secs(35));
        let arrived = path.run(Duration::from_secs(20));
        assert!(arrived > 0.5 * 1250.0 * 20_000.0, "{arrived}");
    }

    #[test]
    fn loss_shrinks_the_window_once_per_round_trip_down_to_the_minimum() {
        let mut path = SimulatedPath::new(1250.0, Duration::from_millis(50));
        path.run(Duration::from_secs(2));
        let before = path.window.window();
        let sent = path.now;
        path.now += Duration::from_millis(50);
        path.window.on_congestion_event(path.now, sent, false, 1200);
        let after = path.window.window();
        assert!(after < before && after >= scaled(before, 0.69), "{before} {after}");
        path.window.on_congestion_event(path.now, sent, false, 1200);
        assert_eq!(path.window.window(), after, "the same round trip");
        for _ in 0..100 {
            path.now += Duration::from_millis(50);
            path.window.on_congestion_event(path.now, path.now, false, 1200);
        }
        assert_eq!(path.window.window(), WINDOW_PACKETS_MIN * u64::from(MTU));
    }

    #[test]
    fn process_stall_does_not_shrink_the_window() {
        let mut path = SimulatedPath::new(12_500.0, Duration::from_micros(300));
        path.run(Duration::from_secs(2));
        let before = path.window.window();
        let sent = path.now;
        path.now += Duration::from_millis(250);
        for _ in 0..20 {
            // Packets that came in during the stall are read in one burst.
            path.now += Duration::from_micros(100);
            path.acknowledge(sent, true);
        }
        assert_eq!(path.window.window(), before);
        path.run(Duration::from_millis(50));
        assert!(path.window.window() >= before, "{before} {}", path.window.window());
    }
}
