//! Hands the steps of a schedule to the tasks of the users, and collects their latencies. All run on one thread.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::{Duration, Instant};

use harness::now;
use harness::usage::milliseconds;
use serde::Serialize;
use tokio::sync::Mutex;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{sleep, sleep_until};

use super::site::{Action, Site, Step};

/// The operation from the scheduled time of a message until its last recipient has it.
pub(super) const DELIVERY: &str = "delivery";

/// Time after the end of a schedule at which missing deliveries count as failed.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(15);

/// Recipients from which a message is a broadcast, and the time in which it should reach them all.
const BROADCAST_RECIPIENTS_MIN: usize = 999;
const BROADCAST_TIME: Duration = Duration::from_millis(100);

/// Latencies of one operation.
#[derive(Debug, Clone, Copy, Serialize)]
#[expect(missing_docs, reason = "the names have their units")]
pub struct Latencies {
    pub operation: &'static str,
    pub count: usize,
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub max_ms: f64,
}

/// A message that has not reached everybody.
struct InFlight {
    operations: Vec<&'static str>,
    due: Instant,
    /// Number of recipients who do not have it yet.
    recipients: usize,
    /// When it reached the last of the others.
    last_arrival: Instant,
}

/// What the users share. Every latency counts from the time at which an action was due, not from when it began.
pub(crate) struct Driver {
    pub(crate) site: Site,
    /// Number of users who are connected and in sync.
    pub(crate) online: Cell<usize>,
    /// Number of timed requests without an answer.
    pub(crate) unanswered: Cell<usize>,
    users: RefCell<Vec<UnboundedSender<(Instant, Action)>>>,
    /// By the number with which their texts begin.
    in_flight: RefCell<BTreeMap<u64, InFlight>>,
    sent: Cell<u64>,
    /// When the last message to a large room was due.
    last_broadcast: Cell<Option<Instant>>,
    spare_time_queue: Mutex<()>,
    samples: RefCell<BTreeMap<&'static str, Vec<Duration>>>,
    failures: RefCell<BTreeMap<String, u64>>,
}

impl Driver {
    pub(crate) fn new(site: Site) -> Rc<Driver> {
        Rc::new(Driver {
            site,
            online: Cell::default(),
            unanswered: Cell::default(),
            users: RefCell::default(),
            in_flight: RefCell::default(),
            sent: Cell::default(),
            last_broadcast: Cell::default(),
            spare_time_queue: Mutex::default(),
            samples: RefCell::default(),
            failures: RefCell::default(),
        })
    }

    /// The actions of the next user, each with the time at which it was due.
    #[expect(clippy::disallowed_methods, reason = "an open loop must not wait, and the schedule bounds the queue")]
    pub(crate) fn add_user(&self) -> UnboundedReceiver<(Instant, Action)> {
        let (sender, receiver) = unbounded_channel();
        self.users.borrow_mut().push(sender);
        receiver
    }

    pub(crate) fn record(&self, operation: &'static str, due: Instant) {
        self.add_sample(operation, due.elapsed());
    }

    fn add_sample(&self, operation: &'static str, latency: Duration) {
        self.samples.borrow_mut().entry(operation).or_default().push(latency);
    }

    /// Returns when work that nobody waits for may run. Callers go one at a time, so that any other task runs after at most
    /// one of them. None goes while a broadcast is new, because the servers need the cores then.
    pub(crate) async fn spare_time(&self) {
        let _turn = self.spare_time_queue.lock().await;
        let busy_until = self.last_broadcast.get().map(|sent| sent + BROADCAST_TIME);
        if let Some(time) = busy_until.filter(|&time| time > now()) {
            sleep_until(time.into()).await;
        }
        // Without this pause the lock would never be contended.
        tokio::task::yield_now().await;
    }

    pub(crate) fn fail(&self, reason: String) {
        *self.failures.borrow_mut().entry(reason).or_default() += 1;
    }

    /// Notes that a message has reached one of its recipients, who has read it from the network at the time `arrival`.
    pub(crate) fn deliver(&self, text: &str, arrival: Instant) {
        let id = text.lines().next_back().and_then(|line| line.split(' ').next()?.parse().ok()).unwrap_or(0);
        let mut all = self.in_flight.borrow_mut();
        let Some(message) = all.get_mut(&id) else { return };
        message.recipients -= 1;
        message.last_arrival = message.last_arrival.max(arrival);
        if message.recipients == 0 {
            let latency = message.last_arrival - message.due;
            message.operations.iter().for_each(|operation| self.add_sample(operation, latency));
            all.remove(&id);
        }
    }

    pub(crate) async fn play(&self, mut steps: Vec<Step>) {
        steps.sort_by_key(|step| step.0);
        let began = now();
        for (after, user, mut action) in steps {
            let due = began + after;
            sleep_until(due.into()).await;
            if let Action::Send { conversation, ref mut text, is_photo } = action {
                let recipients = self.site.conversations[conversation].len() - 1;
                let operations = match recipients {
                    _ if is_photo => vec!["photo"],
                    BROADCAST_RECIPIENTS_MIN.. => vec![DELIVERY, "to 1,000+"],
                    _ => vec![DELIVERY],
                };
                self.sent.update(|sent| sent + 1);
                if recipients >= BROADCAST_RECIPIENTS_MIN {
                    self.last_broadcast.set(Some(due));
                }
                let message = InFlight { operations, due, recipients, last_arrival: due };
                self.in_flight.borrow_mut().insert(self.sent.get(), message);
                text.insert_str(0, &format!("{} ", self.sent.get()));
            }
            self.users.borrow()[user].send((due, action)).expect("users run until the end");
        }
    }

    /// Waits for the last deliveries, and takes the latencies and failures since the previous call.
    pub(crate) async fn finish(&self) -> (Vec<Latencies>, BTreeMap<String, u64>) {
        wait_until(DRAIN_TIMEOUT, || self.in_flight.borrow().is_empty() && self.unanswered.get() == 0).await;
        (0..self.unanswered.get()).for_each(|_| self.fail("no answer".to_owned()));
        for message in self.in_flight.take().into_values() {
            message.operations.iter().for_each(|operation| self.record(operation, message.due));
            self.fail("not delivered to everybody".to_owned());
        }
        let summary = |(operation, mut times): (_, Vec<Duration>)| {
            times.sort_unstable();
            let [p50_ms, p99_ms, max_ms] =
                [50, 99, 100].map(|percent| milliseconds(times[(times.len() * percent).div_ceil(100) - 1], 1));
            Latencies { operation, count: times.len(), p50_ms, p99_ms, max_ms }
        };
        (self.samples.take().into_iter().map(summary).collect(), self.failures.take())
    }
}

/// Returns whether the condition has come true in time.
pub(crate) async fn wait_until(timeout: Duration, is_true: impl Fn() -> bool) -> bool {
    let began = now();
    while !is_true() && began.elapsed() < timeout {
        sleep(Duration::from_millis(10)).await;
    }
    is_true()
}
