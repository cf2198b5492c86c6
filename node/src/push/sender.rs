//! The leader's thread for push. It follows the committed state by change number, with its own database connection.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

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
use node_storage::query::push::{Activity, Subscriber};
use node_storage::query::{QueryError, StateReader};
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::{sleep, sleep_until};
use tower::BoxError;
use wire::replication::op::Auth;
use wire::v2::item::MENTION_ALL;

use super::queue::{Entry, MENTIONS_MAX, Pending, Priority, Queue, seconds};
use super::request::{self, Content, Outcome, Requests};
use crate::cluster_records::{Record, RecordId, Records};
use crate::network::outbound::{self, Outbound};
use crate::web_identity::Site;

/// Seconds from a commit to its push, in which the message may be read on another device.
const DELAY_S: u32 = 3;

/// Shortest interval between writes of the cursor, in seconds.
const CURSOR_INTERVAL_S: u32 = 5;

/// Age of a message that is no longer pushed.
const AGE_MS_MAX: u64 = 24 * 60 * 60 * 1000;

/// Members above which a room is large.
const ROOM_MEMBERS_MAX: u64 = 50;

/// Time for which one read barrier serves. One for each push would force a commit of `state.db` for each.
const BARRIER_LIFETIME: Duration = Duration::from_millis(100);

/// As low as the queries of clients.
const NICE: i32 = 7;

/// Services whose last failure is kept.
const FAILURES_MAX: usize = 8;

/// Dependencies of [`super::Push`].
#[derive(Debug, Clone)]
pub struct Parts {
    /// Clock for the delays.
    pub clock: Clock,
    /// Source of the leadership and of the committed state.
    pub consensus: Arc<Consensus>,
    /// The settings and the cursor.
    pub records: Arc<Records>,
    /// Roots and proxy.
    pub outbound: outbound::Settings,
    /// Source of the URL that a notification opens.
    pub site: watch::Receiver<Arc<Site>>,
    /// Path of `state.db`.
    pub state: PathBuf,
}

/// What this process has done as the leader.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// Pushes that a service has accepted.
    pub sent: u64,
    /// Attempts that have failed.
    pub failed: u64,
    /// Pushes that were given up after an hour, or because the queue was full.
    pub dropped: u64,
    /// Pushes that wait now.
    pub queued: usize,
    /// Time and reason of the last attempt at each service, if it has failed.
    #[serde(skip)]
    pub(super) failures: BTreeMap<String, (u64, String)>,
}

/// The change up to which every push has had its first attempt or was merged. A new leader continues there.
#[derive(Serialize, Deserialize)]
pub(super) struct Cursor(pub(super) u64);

impl Record for Cursor {
    const ID: RecordId = RecordId::PushCursor;
    type Secret = ();
}

/// Starts the thread, which ends when the result is dropped.
pub(super) fn spawn(
    parts: Parts,
    counts: watch::Sender<Counts>,
    requests: Requests,
) -> Option<oneshot::Sender<Infallible>> {
    let (guard, dropped) = oneshot::channel();
    let failed = |error: &std::io::Error| tracing::error!(%error, "cannot start sending push notifications");
    let thread = move || {
        lower_thread_priority(NICE);
        let Ok(runtime) = tokio::runtime::Builder::new_current_thread().enable_all().build().inspect_err(failed) else {
            return;
        };
        let requests = RefCell::new(requests);
        let run = async {
            loop {
                let Err(error) = Sender::run(&parts, &counts, &requests).await;
                tracing::warn!(error = causes(&*error), "push notifications are interrupted");
                sleep(seconds(CURSOR_INTERVAL_S)).await;
            }
        };
        runtime.block_on(futures_util::future::select(dropped, Box::pin(run)));
    };
    thread::Builder::new().name("push".into()).spawn(thread).inspect_err(failed).ok().map(|_| guard)
}

struct Sender<'a> {
    parts: &'a Parts,
    counts: &'a watch::Sender<Counts>,
    requests: &'a RefCell<Requests>,
    reader: StateReader,
    outbound: Arc<Outbound>,
    queue: RefCell<Queue>,
    /// Notified when the queue has new entries.
    added: Notify,
}

impl Sender<'_> {
    async fn run(
        parts: &Parts,
        counts: &watch::Sender<Counts>,
        requests: &RefCell<Requests>,
    ) -> Result<Infallible, BoxError> {
        while parts.records.barrier().await.is_err() {
            sleep(seconds(1)).await;
        }
        let reader = StateReader::open(&parts.state)?;
        let outbound = Outbound::new(parts.outbound.clone());
        let sender =
            Sender { parts, counts, requests, reader, outbound, queue: RefCell::default(), added: Notify::new() };
        Ok(tokio::try_join!(sender.follow(), sender.dispatch())?.0)
    }

    /// Queues what was committed [`DELAY_S`] ago, and replicates the cursor. It sleeps while nothing changes.
    async fn follow(&self) -> Result<Infallible, QueryError> {
        let Parts { clock, consensus, records, .. } = self.parts;
        let saved = || records.read::<Cursor>();
        let mut scanned = saved().value.map_or(u64::MAX, |cursor| cursor.0).min(self.reader.last_change()?);
        // The last change at each tick.
        let mut recent = VecDeque::new();
        let mut applied = consensus.applied.clone();
        let mut save_at = clock.now();
        loop {
            applied.mark_unchanged();
            consensus.apply.publish().await;
            let last = self.reader.last_change()?;
            let now = clock.now();
            let has_subscriptions = self.reader.subscription_count()? > 0;
            recent.push_back((now + seconds(DELAY_S), last));
            let upto =
                std::iter::from_fn(|| recent.pop_front_if(|(due, _)| *due <= now)).last().map_or(0, |(_, last)| last);
            while has_subscriptions && scanned < upto {
                scanned = self.scan(scanned, upto).await?;
            }
            if !has_subscriptions {
                scanned = last;
            } else if now >= save_at {
                save_at = now + seconds(CURSOR_INTERVAL_S);
                self.queue.borrow_mut().prune(now);
                let cursor = self.queue.borrow().cursor().unwrap_or(scanned);
                if saved().value.is_none_or(|saved| saved.0 != cursor) {
                    // A failure is made up for by the next write.
                    _ = records.write(saved().revision, &Cursor(cursor), &()).await;
                }
            }
            sleep_until(now + seconds(1) / 2).await;
            if !has_subscriptions
                || (self.queue.borrow().len() == 0 && saved().value.is_some_and(|saved| saved.0 == last))
            {
                _ = applied.changed().await;
            }
        }
    }

    /// Queues one batch of changes, and returns its end.
    async fn scan(&self, after: u64, upto: u64) -> Result<u64, QueryError> {
        let now_ms = self.parts.consensus.clocks.now_ms();
        let (found, end) = self.reader.activity(after, upto, now_ms.saturating_sub(AGE_MS_MAX))?;
        for (conversation, Activity { numbers, mentions }) in found {
            let now = self.parts.clock.now();
            let priority = match self.reader.room_name_and_size(conversation)? {
                None => Priority::Personal,
                Some((_, ..=ROOM_MEMBERS_MAX)) => Priority::Room,
                Some(_) => Priority::LargeRoom,
            };
            for Subscriber { device, user, read, level, .. } in self.reader.subscribers(conversation, None, now_ms)? {
                let lists =
                    [MENTION_ALL, user].into_iter().filter_map(|who| mentions.get(&who)?.rchunks(MENTIONS_MAX).next());
                let mut mentions = Vec::from_iter(lists.flatten().copied().filter(|it| it.is_edit || it.number > read));
                mentions.sort_unstable_by_key(|it| (it.is_edit, it.number));
                let numbers = numbers.clone().filter(|numbers| *numbers.end() > read);
                let is_mention = !mentions.is_empty();
                if level.admits(is_mention) && (is_mention || numbers.is_some()) {
                    let priority = if is_mention { Priority::Personal } else { priority };
                    let pending = Pending { user, priority, numbers, mentions, cursor: Some(after), failed_at: None };
                    let service =
                        || self.requests.borrow().settings.service(&self.reader.subscription(device).ok()??).ok();
                    self.queue.borrow_mut().add((device, conversation), pending, now, service);
                }
            }
            self.added.notify_one();
            tokio::task::coop::consume_budget().await;
        }
        Ok(end)
    }

    /// Sends the entries that are due, if they still are wanted in the current state.
    async fn dispatch(&self) -> Result<Infallible, QueryError> {
        let Parts { clock, consensus, .. } = self.parts;
        let mut in_flight = FuturesUnordered::new();
        let mut current_until = clock.now();
        loop {
            let due = self.queue.borrow().next_due();
            self.publish_counts();
            if due.is_none_or(|due| due > clock.now()) {
                tokio::select! {
                    biased;
                    Some(()) = in_flight.next() => {}
                    () = self.added.notified() => {}
                    () = sleep_until(due.unwrap_or(current_until)), if due.is_some() => {}
                }
            } else if clock.now() >= current_until {
                // A deposed leader would not know of a deletion or a logout.
                trace_hooks::emit(Step::PushBarrier);
                match consensus.is_current().await {
                    true => current_until = clock.now() + BARRIER_LIFETIME,
                    false => sleep(seconds(1)).await,
                }
            } else {
                in_flight.extend(self.start_next()?.map(|(entry, to, request)| self.deliver(entry, to, request)));
                // Starts it, even if many entries that turn out to be read come next.
                _ = in_flight.next().now_or_never();
                tokio::task::yield_now().await;
            }
        }
    }

    fn start_next(&self) -> Result<Option<(Entry, Subscription, Request<Bytes>)>, QueryError> {
        let Parts { clock, consensus, site, .. } = self.parts;
        let mut queue = self.queue.borrow_mut();
        let now = clock.now();
        let now_ms = consensus.clocks.now_ms();
        let Some(entry) = queue.pop(now) else { return Ok(None) };
        let (device, conversation) = entry.key;
        let Pending { numbers, mentions, .. } = &entry.pending;
        let found = self.reader.snapshot(|reader| {
            Ok(reader.announcement(entry.key, numbers.as_ref(), mentions, now_ms)?.zip(reader.subscription(device)?))
        })?;
        let (Some((news, to)), site) = (found, site.borrow().clone()) else { return Ok(None) };
        let Some(request) = self.requests.borrow_mut().build(&to, Content::of(&news), &site.url, now_ms) else {
            return Ok(None);
        };
        trace_hooks::emit(Step::Pushed { device, user: news.user, message: (conversation, news.message.number) });
        queue.handle_started(&entry, now);
        Ok(Some((entry, to, request)))
    }

    async fn deliver(&self, entry: Entry, to: Subscription, request: Request<Bytes>) {
        let Parts { clock, consensus, .. } = self.parts;
        let (failure, retry_after) = match request::send(&self.outbound, request, consensus.clocks.now_ms()).await {
            Outcome::Sent => {
                self.counts.send_modify(|counts| {
                    counts.sent += 1;
                    counts.failures.remove(&*entry.service);
                });
                (None, None)
            }
            Outcome::Expired => {
                // If this fails, the next push finds out again.
                _ = consensus.proposer.propose(&EncodedOp::new(&SetPush::Expired(to)).command(Auth::Operator)).await;
                (None, None)
            }
            Outcome::Refused(reason) => (Some(reason), None),
            Outcome::Retry { reason, after } => (Some(reason), Some(after.unwrap_or_default())),
        };
        if let Some(reason) = failure {
            tracing::debug!(reason, "a push has failed");
            self.counts.send_modify(|counts| {
                counts.failed += 1;
                counts.failures.insert(entry.service.to_string(), (clock.unix_ms(), reason));
                if counts.failures.len() > FAILURES_MAX {
                    counts.failures.pop_last();
                }
            });
        }
        self.queue.borrow_mut().handle_ended(entry, retry_after, clock.now());
    }

    fn publish_counts(&self) {
        let mut queue = self.queue.borrow_mut();
        self.counts.send_modify(|counts| {
            counts.queued = queue.len();
            counts.dropped += std::mem::take(&mut queue.dropped);
        });
    }
}
