//! The thread that sends push notifications. It runs on the leader only, and has its own database connection.
//!
//! Every change to the chat, such as a new message or an edit, has a *change number* that grows in commit order. The
//! thread runs four loops that share a [`Queue`]:
//!
//! * [`Sender::follow`] reads the committed changes in that order, and queues a push for each device to be notified.
//! * [`Sender::follow_alarms`] queues the pushes for alarms, as their [`Schedule`] says.
//! * [`Sender::follow_sirens`] queues the pushes that stop the [`Sirens`] of the ntfy app.
//! * [`Sender::dispatch`] takes the pushes that are due, checks that the user still needs them, and sends them.
//!
//! The queue is in memory only. To let the next leader continue, `follow` replicates its progress as the [`Cursor`] and
//! the [`Backlog`].

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

use chat_state::alarm::Alarm;
use chat_state::features::SetPush;
use chat_state::op::EncodedOp;
use chat_state::push::Subscription;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use http::Request;
use hyper::body::Bytes;
use node_base::causes::causes;
use node_base::env::Clock;
use node_base::trace_hooks::{self, Step};
use node_consensus::raft::Consensus;
use node_storage::lower_thread_priority;
use node_storage::query::alarms::Recipient;
use node_storage::query::push::{Activity, Mention, Subscriber};
use node_storage::query::{QueryError, StateReader};
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::{Instant, sleep, sleep_until};
use tower::BoxError;
use wire::replication::op::Auth;
use wire::v2::item::MENTION_ALL;

use super::alarms::{Round, Schedule};
use super::backlog::Backlog;
use super::queue::{Entry, Key, MENTIONS_MAX, Pending, Priority, Queue, Subject, seconds};
use super::request::{self, Content, DeliveryError, Outcome, RequestBuilder};
use super::sirens::{Siren, Sirens, may_have_left_sirens};
use crate::cluster_records::{Record, RecordId, Records};
use crate::network::outbound::{self, Outbound};
use crate::web_identity::Site;

/// Seconds between the commit of a message and its push. If the user reads the message on another device during this
/// time, no push is sent.
const DELAY_S: u32 = 3;

/// Seconds between two checks of whether a siren has to stop. An answer changes no alarm, so nothing announces it.
const SIREN_CHECK_S: u32 = 2;

/// Shortest interval between two writes of the [`Cursor`] to the Raft log, in seconds.
const CURSOR_INTERVAL_S: u32 = 5;

/// Seconds after which the sender starts again if it could not read the database.
const RESTART_DELAY_S: u32 = 5;

/// Messages that are older than this, in milliseconds, are not pushed.
const AGE_MS_MAX: u64 = 24 * 60 * 60 * 1000;

/// A room with more members than this counts as large, and its messages get [`Priority::LargeRoom`].
const ROOM_MEMBERS_MAX: u64 = 50;

/// How long the sender keeps sending after a read barrier before it needs another. Every barrier forces a commit of
/// `state.db`, so a barrier for each push would be too expensive.
const BARRIER_LIFETIME: Duration = Duration::from_millis(100);

/// Nice value of the sender's thread. It has the same low CPU priority as the threads that run clients' queries.
const NICE: i32 = 7;

/// Most push services for which the last failure is remembered.
const FAILURES_MAX: usize = 8;

/// Dependencies of [`super::Push`].
#[derive(Debug, Clone)]
pub struct Parts {
    /// The clock that times delays and retries.
    pub clock: Clock,
    /// This node's Raft instance, which tells who the leader is and when new entries have been applied.
    pub consensus: Arc<Consensus>,
    /// The cluster records, two of which hold the push settings and the sender's cursor.
    pub records: Arc<Records>,
    /// Extra root certificates and the proxy for requests to the push services.
    pub outbound: outbound::Settings,
    /// The cluster's addresses for browsers. Tapping an ntfy notification opens [`Site::url`].
    pub site: watch::Receiver<Arc<Site>>,
    /// Path of `state.db`, to which the sender opens its own connection.
    pub state: PathBuf,
}

/// Statistics of the pushes that this process has handled while it was the leader.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// Number of pushes that a push service has accepted.
    pub sent: u64,
    /// Number of failed attempts. A push that is retried can count several times.
    pub failed: u64,
    /// Number of pushes that were given up, either after an hour or because the queue was full.
    pub dropped: u64,
    /// Number of pushes that are in the queue now.
    pub queued: usize,
    /// The last failure of each push service, by the service's origin. A successful push removes the entry.
    #[serde(skip)]
    pub(super) failures: BTreeMap<String, Failure>,
}

/// A failed attempt to send a push, which is kept to be shown in `node status`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Failure {
    /// Time of the failure, in milliseconds since 1970.
    pub(super) time_ms: u64,
    /// The text of the [`DeliveryError`].
    pub(super) reason: String,
}

/// The change number after which a new leader starts to look for messages to push.
///
/// Every push for an earlier change is done, or is in the [`Backlog`]. After a failover, pushes for later changes may be sent twice.
#[derive(Serialize, Deserialize)]
pub(super) struct Cursor(pub(super) u64);

impl Record for Cursor {
    const ID: RecordId = RecordId::PushCursor;
    type Secret = ();
}

/// A handle that stops the sender's thread when it is dropped.
pub(super) struct SenderThread {
    _stop: oneshot::Sender<!>,
}

impl SenderThread {
    /// Starts the thread, which publishes its statistics to `counts`. If the system cannot start a thread, this logs
    /// the error and returns `None`.
    pub(super) fn spawn(parts: Parts, counts: watch::Sender<Counts>, builder: RequestBuilder) -> Option<SenderThread> {
        let (stop, stopped) = oneshot::channel();
        let log_error = |error: &io::Error| tracing::error!(%error, "cannot start sending push notifications");
        let body = move || {
            lower_thread_priority(NICE);
            match tokio::runtime::Builder::new_current_thread().enable_all().build() {
                Ok(runtime) => {
                    let sending = Box::pin(run_forever(parts, counts, builder));
                    runtime.block_on(futures_util::future::select(stopped, sending));
                }
                Err(error) => log_error(&error),
            }
        };
        thread::Builder::new().name("push".into()).spawn(body).inspect_err(log_error).ok()?;
        Some(SenderThread { _stop: stop })
    }
}

/// Runs a [`Sender`], and replaces it by a new one with an empty queue after each database error.
async fn run_forever(parts: Parts, counts: watch::Sender<Counts>, builder: RequestBuilder) {
    let builder = RefCell::new(builder);
    loop {
        let Err(error) = Sender::run(&parts, &counts, &builder).await;
        tracing::warn!(error = causes(&*error), "push notifications are interrupted");
        sleep(seconds(RESTART_DELAY_S)).await;
    }
}

/// Holds change numbers back for [`DELAY_S`].
#[derive(Default)]
struct DelayedChanges(VecDeque<DelayedChange>);

struct DelayedChange {
    number: u64,
    due: Instant,
}

impl DelayedChanges {
    /// Records that all changes up to `number` were committed by the time `now`.
    fn push(&mut self, number: u64, now: Instant) {
        self.0.push_back(DelayedChange { number, due: now + seconds(DELAY_S) });
    }

    /// Removes the changes whose delay has passed, and returns the highest number among them.
    fn pop_due(&mut self, now: Instant) -> Option<u64> {
        let mut highest = None;
        while let Some(change) = self.0.pop_front_if(|change| change.due <= now) {
            highest = Some(change.number);
        }
        highest
    }
}

/// What a queued push says, by the current state of the chat.
struct Notification {
    content: Content,
    /// What the simulator is told when the push is sent.
    trace: Option<Step<'static>>,
}

/// A push that has left the queue and is ready to be sent.
struct Attempt {
    entry: Entry,
    subscription: Subscription,
    request: Request<Bytes>,
}

/// The state that the loops of the thread share. No `RefCell` is borrowed across an `await`.
struct Sender<'a> {
    parts: &'a Parts,
    counts: &'a watch::Sender<Counts>,
    builder: &'a RefCell<RequestBuilder>,
    reader: StateReader,
    outbound: Arc<Outbound>,
    queue: RefCell<Queue>,
    /// Wakes [`Sender::dispatch`] when another loop has added pushes to the queue.
    pushes_added: Notify,
    sirens: RefCell<Sirens>,
    /// Wakes [`Sender::follow_sirens`] when there is a siren again.
    siren_started: Notify,
}

impl Sender<'_> {
    /// Runs the loops until the database cannot be opened or read.
    async fn run(
        parts: &Parts,
        counts: &watch::Sender<Counts>,
        builder: &RefCell<RequestBuilder>,
    ) -> Result<!, BoxError> {
        // A newly elected leader may not yet have applied the last cursor that the previous leader wrote.
        while parts.records.barrier().await.is_err() {
            sleep(seconds(1)).await;
        }
        let sender = Sender {
            parts,
            counts,
            builder,
            reader: StateReader::open(&parts.state)?,
            outbound: Outbound::new(parts.outbound.clone()),
            queue: RefCell::default(),
            pushes_added: Notify::new(),
            sirens: RefCell::default(),
            siren_started: Notify::new(),
        };
        Ok(tokio::try_join!(sender.follow(), sender.follow_alarms(), sender.follow_sirens(), sender.dispatch())?.0)
    }

    /// Queues the pushes for each change [`DELAY_S`] after its commit, and saves the [`Cursor`]. The loop polls twice a
    /// second while it has work, and otherwise sleeps until the next log entry is applied.
    async fn follow(&self) -> Result<!, QueryError> {
        let Parts { clock, consensus, .. } = self.parts;
        let mut scanned = self.starting_point()?;
        self.inherit_backlog(scanned).await?;
        let mut delayed = DelayedChanges::default();
        let mut applied = consensus.applied.clone();
        let mut next_save = clock.now();
        loop {
            applied.mark_unchanged();
            // This thread's database connection sees applied entries only after they have been committed to SQLite.
            // That fails while the disk stalls. The loop must then look again, even if no further entry comes.
            let sees_all_entries = consensus.apply.publish().await;
            let last_change = self.reader.last_change()?;
            let now = clock.now();
            let has_subscriptions = self.reader.subscription_count()? > 0;
            delayed.push(last_change, now);
            let due_change = delayed.pop_due(now);

            if has_subscriptions {
                while let Some(upto) = due_change.filter(|&upto| scanned < upto) {
                    scanned = self.scan(scanned, upto, None).await?;
                }
                if now >= next_save {
                    next_save = now + seconds(CURSOR_INTERVAL_S);
                    self.queue.borrow_mut().prune(now);
                    self.save_cursor(scanned).await;
                }
            } else {
                scanned = last_change;
            }

            sleep_until(now + seconds(1) / 2).await;
            if sees_all_entries && (!has_subscriptions || self.is_idle(scanned, last_change)) {
                _ = applied.changed().await;
            }
        }
    }

    /// Queues each round of pushes for an alarm. The loop wakes as soon as an alarm is applied.
    async fn follow_alarms(&self) -> Result<!, QueryError> {
        let Parts { clock, consensus, .. } = self.parts;
        let mut alarm_rooms = consensus.alarm_rooms.clone();
        let mut schedule = Schedule::default();
        loop {
            let rounds = schedule.poll(&alarm_rooms.borrow_and_update(), clock.now(), consensus.clocks.now_ms());
            // This thread's database connection sees the alarm only once it has been committed to SQLite.
            while !rounds.is_empty() && !consensus.apply.publish().await {
                sleep(seconds(1) / 2).await;
            }
            for Round { room, subject } in rounds {
                for Recipient { device, user } in self.reader.alarm_recipients(room)? {
                    let key = Key { device, conversation: room, subject };
                    self.queue.borrow_mut().add(key, Pending::alarm(user), clock.now(), || self.service_of(device));
                }
                self.pushes_added.notify_one();
            }

            tokio::select! {
                biased;
                Ok(()) = alarm_rooms.changed() => {}
                () = sleep_until_or_forever(schedule.next_due()) => {}
            }
        }
    }

    /// Queues a stop for each siren whose user has no alarm left that rings aloud, whatever the reason: an answer, the end,
    /// a silent alarm, or a removal from the room.
    async fn follow_sirens(&self) -> Result<!, QueryError> {
        let Parts { clock, consensus, .. } = self.parts;
        let mut alarm_rooms = consensus.alarm_rooms.clone();
        self.inherit_sirens()?;
        loop {
            while self.sirens.borrow().is_empty() {
                self.siren_started.notified().await;
            }
            tokio::select! {
                biased;
                Ok(()) = alarm_rooms.changed() => {}
                () = sleep(seconds(SIREN_CHECK_S)) => {}
            }
            // If the disk stalls, the next check sees what this one misses.
            consensus.apply.publish().await;

            let sirens = self.sirens.borrow().clone();
            for (device, Siren { user, room, .. }) in sirens {
                let Some(service) = self.service_of(device) else {
                    self.sirens.borrow_mut().remove(&device);
                    continue;
                };
                if !self.rings_aloud(&self.reader, user, consensus.clocks.now_ms())? {
                    let key = Key { device, conversation: room, subject: Subject::SirenStop };
                    self.queue.borrow_mut().add(key, Pending::siren_stop(user), clock.now(), || Some(service));
                    self.pushes_added.notify_one();
                }
                tokio::task::coop::consume_budget().await;
            }
        }
    }

    /// Assumes that an earlier leader has started every siren that it could have. The ids of its pushes are unknown, but the
    /// app stops its siren at a `clear` for any id.
    fn inherit_sirens(&self) -> Result<(), QueryError> {
        let now_ms = self.parts.consensus.clocks.now_ms();
        for (room, alarm) in self.latest_alarms(|alarm| may_have_left_sirens(alarm, now_ms)) {
            for Recipient { device, user } in self.reader.alarm_recipients(room)? {
                if self.reader.subscription(device)?.is_some_and(|subscription| subscription.keys.is_none()) {
                    self.sirens.borrow_mut().entry(device).or_insert(Siren { user, room, pushed_ms: alarm.time_ms });
                }
            }
        }
        Ok(())
    }

    /// Whether any alarm is ringing for `user` that may make a sound.
    fn rings_aloud(&self, reader: &StateReader, user: u64, now_ms: u64) -> Result<bool, QueryError> {
        for (room, alarm) in self.latest_alarms(|alarm| alarm.is_ringing(now_ms) && !alarm.settings.is_silent) {
            let is_ringing =
                reader.alarm_announcement(user, room, now_ms)?.is_some_and(|news| news.alarm.end.is_none());
            if is_ringing && !self.is_silenced(reader, user, Some(alarm))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The latest alarm of each room, with the room's id, if it `is_wanted`. These are copies, because the apply thread waits
    /// for as long as the alarms are borrowed.
    fn latest_alarms(&self, is_wanted: impl Fn(&Alarm) -> bool) -> Vec<(u64, Alarm)> {
        let rooms = self.parts.consensus.alarm_rooms.borrow();
        rooms.iter().filter_map(|(&room, alarms)| Some((room, alarms.latest.filter(&is_wanted)?))).collect()
    }

    /// The change number after which to start scanning. Without a readable cursor, only future changes are pushed.
    fn starting_point(&self) -> Result<u64, QueryError> {
        let last_change = self.reader.last_change()?;
        match self.parts.records.read::<Cursor>().map(|stored| stored.value) {
            Ok(Some(Cursor(saved))) => Ok(saved.min(last_change)),
            Ok(None) | Err(_) => Ok(last_change),
        }
    }

    /// Queues the pushes that an earlier leader has deferred, which are about changes up to `cursor`.
    async fn inherit_backlog(&self, cursor: u64) -> Result<(), QueryError> {
        let backlog = self.saved_backlog();
        let mut scanned = backlog.after.unwrap_or(cursor);
        while scanned < cursor {
            scanned = self.scan(scanned, cursor, Some(&backlog)).await?;
        }
        Ok(())
    }

    fn saved_backlog(&self) -> Backlog {
        self.parts.records.read::<Backlog>().ok().and_then(|stored| stored.value).unwrap_or_default()
    }

    /// Replicates the [`Backlog`] and the [`Cursor`] if they have changed. `scanned` is the last change whose pushes have
    /// been queued.
    async fn save_cursor(&self, scanned: u64) {
        let records = &self.parts.records;
        // An unreadable cursor is reported by `Records`, and must stay as it is until an operator discards it.
        let Ok(stored) = records.read::<Cursor>() else { return };
        let cursor = self.queue.borrow().cursor().unwrap_or(scanned);
        let backlog = self.queue.borrow().backlog();
        // The cursor may pass a push only once the backlog names it.
        if let Ok(saved) = records.read::<Backlog>()
            && saved.value.unwrap_or_default() != backlog
            && records.write(saved.revision, &backlog, &()).await.is_err()
        {
            return;
        }
        if stored.value.is_none_or(|Cursor(saved)| saved != cursor) {
            // If this write fails, the next call tries again.
            _ = records.write(stored.revision, &Cursor(cursor), &()).await;
        }
    }

    /// Whether nothing is left to scan, to send or to save for the changes up to `last_change`.
    fn is_idle(&self, scanned: u64, last_change: u64) -> bool {
        if self.queue.borrow().len() > 0 || self.saved_backlog().after.is_some() {
            return false;
        }
        match self.parts.records.read::<Cursor>() {
            Ok(stored) => stored.value.is_some_and(|Cursor(saved)| saved == last_change),
            // An unreadable cursor is never overwritten, so there is no save to wait for.
            Err(_) => scanned >= last_change,
        }
    }

    /// Queues the pushes for one batch of the changes with numbers in `after + 1..=upto`. Returns the number of the last
    /// change in the batch, which is less than `upto` if more batches are needed. With `only`, other pushes are left out.
    async fn scan(&self, after: u64, upto: u64, only: Option<&Backlog>) -> Result<u64, QueryError> {
        let now_ms = self.parts.consensus.clocks.now_ms();
        let (activities, batch_end) = self.reader.activity(after, upto, now_ms.saturating_sub(AGE_MS_MAX))?;
        for (conversation, activity) in activities {
            let now = self.parts.clock.now();
            let priority = self.priority_of(conversation, &activity)?;
            for subscriber in self.reader.subscribers(conversation, None, now_ms)? {
                if only.is_some_and(|backlog| !backlog.includes(subscriber.device, conversation)) {
                    continue;
                }
                let Some(mut pending) = pending_push(&activity, &subscriber, priority, after) else { continue };
                pending.is_deferred = only.is_some();
                let key = Key { device: subscriber.device, conversation, subject: Subject::Messages };
                self.queue.borrow_mut().add(key, pending, now, || self.service_of(key.device));
            }
            self.pushes_added.notify_one();
            // Yielding now and then lets `dispatch` send while a large batch is being scanned.
            tokio::task::coop::consume_budget().await;
        }
        Ok(batch_end)
    }

    /// The priority of a conversation's messages that do not mention the user.
    fn priority_of(&self, conversation: u64, activity: &Activity) -> Result<Priority, QueryError> {
        let newest = activity.numbers.as_ref().map_or(0, |numbers| *numbers.end());
        Ok(match self.reader.room_name_and_size(conversation)? {
            None if self.reader.is_call(conversation, newest)? => Priority::Call,
            None => Priority::Personal,
            Some((_, members)) if members <= ROOM_MEMBERS_MAX => Priority::Room,
            Some(_) => Priority::LargeRoom,
        })
    }

    /// The origin of a device's push service; `None` if the device has no subscription that the settings permit.
    fn service_of(&self, device: u64) -> Option<String> {
        let subscription = self.reader.subscription(device).ok().flatten()?;
        self.builder.borrow().settings.service(&subscription).ok()
    }

    /// Starts the request for each queued push when it becomes due, and drives the requests that are in flight.
    async fn dispatch(&self) -> Result<!, QueryError> {
        let Parts { clock, consensus, .. } = self.parts;
        let mut in_flight = FuturesUnordered::new();
        let mut barrier_expires = clock.now();
        loop {
            let next_due = self.queue.borrow().next_due();
            self.publish_counts();

            if next_due.is_none_or(|due| due > clock.now()) {
                tokio::select! {
                    biased;
                    Some(()) = in_flight.next() => {}
                    () = self.pushes_added.notified() => {}
                    () = sleep_until_or_forever(next_due) => {}
                }
                continue;
            }

            if clock.now() >= barrier_expires {
                // This node may have lost its leadership without noticing. Without a read barrier it could then push
                // a message that was deleted, or push to a device that has logged out.
                trace_hooks::emit(Step::PushBarrier);
                if consensus.is_current().await {
                    barrier_expires = clock.now() + BARRIER_LIFETIME;
                } else {
                    sleep(seconds(1)).await;
                }
                continue;
            }

            if let Some(attempt) = self.next_attempt()? {
                in_flight.push(self.deliver(attempt));
            }
            // A request starts only when it is polled. Poll now, because the `select!` above is not reached as long as
            // more pushes are due, even if all of them turn out to be for messages that were already read.
            _ = in_flight.next().now_or_never();
            tokio::task::yield_now().await;
        }
    }

    /// Takes the most urgent due push from the queue, and builds its request from the current state of the chat.
    ///
    /// Returns `None` if no push is due, or if the push is no longer needed. That is the case, for example, when the
    /// user has read the message, the message was deleted, or the device has unsubscribed.
    fn next_attempt(&self) -> Result<Option<Attempt>, QueryError> {
        let Parts { clock, consensus, site, .. } = self.parts;
        let now = clock.now();
        let now_ms = consensus.clocks.now_ms();
        let Some(entry) = self.queue.borrow_mut().pop(now) else { return Ok(None) };
        if entry.key.subject == Subject::SirenStop {
            return self.siren_stop_attempt(entry, now_ms);
        }

        let found = self.reader.snapshot(|reader| {
            let Some(notification) = notification_for(reader, &entry, now_ms)? else { return Ok(None) };
            let Some(mut subscription) = reader.subscription(entry.key.device)? else { return Ok(None) };
            // An alarm overrides the device's choice of sound, but a silent alarm overrides everything.
            let alarm = notification.content.alarm();
            subscription.is_silent = alarm.map_or(subscription.is_silent, |alarm| alarm.settings.is_silent)
                || self.is_silenced(reader, entry.pending.user, alarm)?;
            Ok(Some((notification, subscription)))
        })?;
        let Some((Notification { mut content, trace }, subscription)) = found else { return Ok(None) };

        // A push whose request fails may still have arrived, so the siren counts from the attempt.
        if content.starts_siren(&subscription) {
            let siren = Siren { user: entry.pending.user, room: entry.key.conversation, pushed_ms: now_ms };
            content.set_siren(siren);
            self.sirens.borrow_mut().insert(entry.key.device, siren);
            self.siren_started.notify_one();
        }

        let site = site.borrow().clone();
        let request = self.builder.borrow_mut().build(&subscription, &content, &site.url, now_ms);
        let Some(request) = request else { return Ok(None) };

        if let Some(step) = trace {
            trace_hooks::emit(step);
        }
        self.queue.borrow_mut().handle_started(&entry, now);
        Ok(Some(Attempt { entry, subscription, request }))
    }

    /// Builds the request that stops a siren. Returns `None` if it was stopped meanwhile, or if another alarm needs it.
    fn siren_stop_attempt(&self, entry: Entry, now_ms: u64) -> Result<Option<Attempt>, QueryError> {
        let device = entry.key.device;
        let Some(siren) = self.sirens.borrow().get(&device).copied() else { return Ok(None) };
        if self.rings_aloud(&self.reader, siren.user, now_ms)? {
            return Ok(None);
        }
        let subscription = self.reader.subscription(device)?;
        let request = subscription.as_ref().and_then(|found| self.builder.borrow().build_siren_stop(found, siren));
        let (Some(subscription), Some(request)) = (subscription, request) else {
            self.sirens.borrow_mut().remove(&device);
            return Ok(None);
        };
        self.queue.borrow_mut().handle_started(&entry, self.parts.clock.now());
        Ok(Some(Attempt { entry, subscription, request }))
    }

    /// Whether a silent alarm keeps the devices of `user` from making a sound for the `pushed` alarm, or else for a message.
    fn is_silenced(&self, reader: &StateReader, user: u64, pushed: Option<Alarm>) -> Result<bool, QueryError> {
        let silences = |open: &Alarm| match pushed {
            Some(pushed) => open.wire().silences(&pushed.wire()),
            None => open.settings.is_silent,
        };
        for (room, alarm) in self.latest_alarms(|alarm| alarm.end.is_none() && silences(alarm)) {
            if reader.sees_alarm(user, room, alarm.number)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Sends one request, and reports its outcome to the queue and to the statistics.
    async fn deliver(&self, Attempt { entry, subscription, request }: Attempt) {
        let Parts { clock, consensus, .. } = self.parts;
        match request::send(&self.outbound, request, consensus.clocks.now_ms()).await {
            Outcome::Sent => self.count_success(&entry.service),
            Outcome::Expired => {
                // If the deletion fails, the next push to this device gets the same answer and deletes it again.
                let delete_subscription = EncodedOp::new(&SetPush::Expired(subscription));
                _ = consensus.proposer.propose(&delete_subscription.command(Auth::Operator)).await;
            }
            Outcome::Refused(error) => self.count_failure(&entry.service, &error),
            Outcome::Retry { error, after } => {
                self.count_failure(&entry.service, &error);
                return self.queue.borrow_mut().handle_failed(entry, after, clock.now());
            }
        }
        if entry.key.subject == Subject::SirenStop {
            self.sirens.borrow_mut().remove(&entry.key.device);
        }
        self.queue.borrow_mut().handle_finished(entry);
    }

    fn count_success(&self, service: &str) {
        self.counts.send_modify(|counts| {
            counts.sent += 1;
            counts.failures.remove(service);
        });
    }

    fn count_failure(&self, service: &str, error: &DeliveryError) {
        let failure = Failure { time_ms: self.parts.clock.unix_ms(), reason: error.to_string() };
        tracing::debug!(reason = failure.reason, "a push has failed");
        self.counts.send_modify(|counts| {
            counts.failed += 1;
            counts.failures.insert(service.to_owned(), failure);
            if counts.failures.len() > FAILURES_MAX {
                counts.failures.pop_last();
            }
        });
    }

    /// Updates the statistics with the length of the queue and the number of pushes that it has dropped.
    fn publish_counts(&self) {
        let mut queue = self.queue.borrow_mut();
        self.counts.send_modify(|counts| {
            counts.queued = queue.len();
            counts.dropped += queue.take_dropped();
        });
    }
}

/// The notification for a queued push; `None` if the user no longer needs it.
fn notification_for(reader: &StateReader, entry: &Entry, now_ms: u64) -> Result<Option<Notification>, QueryError> {
    let Key { device, conversation, subject } = entry.key;
    let Pending { user, ref numbers, ref mentions, .. } = entry.pending;
    if subject == Subject::Messages {
        let announcement = reader.announcement((device, conversation), numbers.as_ref(), mentions, now_ms)?;
        return Ok(announcement.map(|announcement| Notification {
            content: Content::of(&announcement),
            trace: Some(Step::Pushed { device, user, message: (conversation, announcement.message.number) }),
        }));
    }

    if subject == Subject::Help {
        let announcement = reader.help_announcement(user, conversation)?;
        return Ok(announcement.map(|found| Notification { content: Content::of_help(&found), trace: None }));
    }

    let Some(announcement) = reader.alarm_announcement(user, conversation, now_ms)? else { return Ok(None) };
    let alarm = announcement.alarm;
    // If the alarm has ended meanwhile, or another has begun, another round tells of that. An alert that has joined it is
    // sent in its place, or a quick series of them would overtake every push.
    let has_joined = matches!((subject, Subject::of(&alarm)), (Subject::Alarm { .. }, Subject::Alarm { .. }));
    if Subject::of(&alarm) != subject && !has_joined {
        return Ok(None);
    }
    let trace =
        alarm.end.is_none().then_some(Step::AlarmPushed { device, user, room: conversation, number: alarm.number });
    Ok(Some(Notification { content: Content::of_alarm(&announcement), trace }))
}

/// The push that a subscribed device needs for the new `activity` in a conversation. Returns `None` if the user has read
/// all of it, or if the user's notification level excludes it.
///
/// `priority` applies unless the user is mentioned. `cursor` is the change number after which the scan began.
fn pending_push(activity: &Activity, subscriber: &Subscriber, priority: Priority, cursor: u64) -> Option<Pending> {
    let mentions = new_mentions(activity, subscriber);
    let is_mentioned = !mentions.is_empty();
    let unread_numbers = activity.numbers.clone().filter(|numbers| *numbers.end() > subscriber.read);
    let has_news = is_mentioned || unread_numbers.is_some();
    if !has_news || !subscriber.level.admits(is_mentioned) {
        return None;
    }
    Some(Pending {
        user: subscriber.user,
        priority: if is_mentioned { Priority::Personal } else { priority },
        numbers: unread_numbers,
        mentions,
        cursor: Some(cursor),
        is_deferred: false,
        failed_at: None,
    })
}

/// The latest mentions of the subscriber, or of everybody, that the subscriber has not seen. A mention that an edit has
/// added counts even if the message was read before. Mentions in new messages come first, then those from edits.
fn new_mentions(activity: &Activity, subscriber: &Subscriber) -> Vec<Mention> {
    let mut unseen = Vec::new();
    for mentioned in [MENTION_ALL, subscriber.user] {
        let Some(all) = activity.mentions.get(&mentioned) else { continue };
        let latest = &all[all.len().saturating_sub(MENTIONS_MAX)..];
        unseen.extend(latest.iter().copied().filter(|mention| mention.is_edit || mention.number > subscriber.read));
    }
    unseen.sort_unstable_by_key(|mention| (mention.is_edit, mention.number));
    unseen
}

async fn sleep_until_or_forever(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}
