//! Push notifications for locked phones, sent by Web Push or through an ntfy server (ADR 66). Delivery is best effort,
//! and no write to the chat waits for it.
//!
//! * [`settings`]: what the operator has turned on, and the push services to which requests may go.
//! * [`sender`]: the leader's thread, which finds new messages in the committed state and sends the pushes.
//! * [`alarms`]: when an alarm is pushed again, without I/O.
//! * [`sirens`]: the phones on which the ntfy app has to be told to stop ringing.
//! * [`queue`]: merging, priorities, retries and backoff, without I/O.
//! * [`backlog`]: what a new leader has to know of the queue.
//! * [`request`]: the text of a notification, and its encoding as an HTTP request.

mod alarms;
mod backlog;
mod queue;
mod request;
mod sender;
mod settings;
mod sirens;

use std::sync::Arc;
use std::time::Duration;

use chat_state::push::Subscription;
use futures_util::future::join_all;
use http::Request;
use hyper::body::Bytes;
use node_base::program::NODE;
use node_storage::fault::FaultLatch;
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, watch};

use self::backlog::Backlog;
use self::request::{Content, Outcome, RequestBuilder};
pub use self::request::{DeliveryError, KeysError, decode_keys};
pub use self::sender::{Counts, Parts};
use self::sender::{Cursor, SenderThread};
pub use self::settings::{Change, ManageError, Ntfy, ServiceError, Settings, WebPush, origin_of};
use crate::cluster_records::{RETRY_INTERVAL, RecordError, Stored, UnreadableRecord};
use crate::network::outbound::Outbound;

/// Most test notifications that one node sends at the same time.
const TESTS_MAX: usize = 32;

/// How long a failed push is shown as a warning in `node status`.
const FAILURE_LIFETIME: Duration = Duration::from_secs(60 * 60);

/// The push notifications of a running node: their settings, their statistics, and the task that starts the sender.
#[derive(Debug)]
pub struct Push {
    parts: Parts,
    /// The HTTP client for test notifications and reachability checks. The sender's thread has a separate client,
    /// because a pooled connection works only while the tokio runtime that opened it is running.
    outbound: Arc<Outbound>,
    /// Limits the test notifications in flight to [`TESTS_MAX`].
    test_slots: Semaphore,
    counts: watch::Sender<Counts>,
}

/// The answer to `node push`.
#[derive(Debug, Serialize, Deserialize)]
pub struct PushStatus {
    /// The cluster's push settings, without their secrets.
    #[serde(flatten)]
    pub settings: Settings,
    /// Number of devices that have subscribed to push notifications.
    pub subscriptions: u64,
    /// Whether the answering node is the leader, which is the only node that sends pushes.
    pub is_sender: bool,
    /// Statistics of the pushes that the answering node has handled since its start.
    #[serde(flatten)]
    pub counts: Counts,
    /// Descriptions of the faults that an operator has to fix.
    pub warnings: Vec<String>,
}

/// Why a test notification was not delivered. The text is shown to the user who asked for the test.
#[derive(Debug, thiserror::Error)]
pub enum TestError {
    /// This node is already sending [`TESTS_MAX`] test notifications.
    #[error("too many tests are running; try again")]
    Busy,
    /// The settings do not permit the subscription's push service, or this node cannot decrypt the keys for it.
    #[error("this kind of push is turned off")]
    TurnedOff,
    /// The cluster record with the push settings cannot be read. Operators see the details in `node status`.
    #[error("notifications are not working. Tell whoever runs the chat")]
    Unreadable(#[from] UnreadableRecord),
    /// The push service no longer knows the subscription.
    #[error("the subscription has expired; turn notifications off and on again")]
    Expired,
    /// The push service could not be reached, or has answered with an error.
    #[error("{0}. Tell whoever runs the chat")]
    Delivery(DeliveryError),
}

/// The sender's thread, with the revision of the settings record that it was started with.
struct RunningSender {
    settings_revision: u64,
    _thread: SenderThread,
}

impl Push {
    /// Spawns the task that keeps the sender's thread running while this node is the leader and push is turned on.
    pub fn start(parts: Parts, fault_latch: &FaultLatch) -> Arc<Push> {
        parts.records.register::<Settings>();
        parts.records.register::<Cursor>();
        parts.records.register::<Backlog>();
        let push = Arc::new(Push {
            outbound: Outbound::new(parts.outbound.clone()),
            parts,
            test_slots: Semaphore::new(TESTS_MAX),
            counts: watch::Sender::default(),
        });
        fault_latch.guard("sending push notifications", push.clone().supervise());
        push
    }

    /// The cluster's push settings. Everything is off until an operator has changed them.
    ///
    /// # Errors
    /// The cluster record with the settings does not decode.
    pub fn settings(&self) -> Result<Settings, UnreadableRecord> {
        Ok(self.parts.records.read::<Settings>()?.value.unwrap_or_default())
    }

    /// Statistics of the pushes that this process has handled since its start.
    pub fn counts(&self) -> Counts {
        self.counts.borrow().clone()
    }

    /// Descriptions of the faults that an operator has to fix: recently failed pushes, and a lost ntfy token.
    /// Unreadable records are not included, because `node status` lists those for all features together.
    pub fn warnings(&self) -> Vec<String> {
        let now_ms = self.parts.clock.unix_ms();
        let mut warnings = Vec::new();
        for failure in self.counts().failures.values() {
            let age = Duration::from_millis(now_ms.abs_diff(failure.time_ms));
            if age < FAILURE_LIFETIME {
                warnings.push(format!("a push notification has failed: {}", failure.reason));
            }
        }
        if let Ok(Settings { ntfy: Some(Ntfy { url, is_suspended: true, .. }), .. }) = self.settings() {
            warnings.push(format!(
                "nothing is pushed to ntfy since a restore without the keys. Run `{NODE} push ntfy {url}` again"
            ));
        }
        warnings
    }

    /// Handles `node push`: applies the operator's `change` if there is one, and returns the resulting status.
    ///
    /// # Errors
    /// The settings or the database cannot be read, or the change cannot be written.
    pub async fn manage(&self, change: Option<Change>) -> Result<PushStatus, ManageError> {
        if let Some(change) = change {
            self.apply(change).await?;
        }
        Ok(PushStatus {
            subscriptions: self.parts.consensus.queries.run(|reader| reader.subscription_count()).await?,
            settings: self.settings()?,
            is_sender: self.is_leader(),
            counts: self.counts(),
            warnings: self.warnings(),
        })
    }

    async fn apply(&self, change: Change) -> Result<(), ManageError> {
        let Parts { consensus, records, .. } = &self.parts;
        records.barrier().await?;
        let was_on = self.settings().map_err(RecordError::from)?.is_on();
        if !was_on {
            // Move the cursor to the present, so that messages from the time when push was off are not pushed.
            let last_change = consensus.queries.run(|reader| reader.last_change()).await?;
            let revision = records.read::<Cursor>().map_err(RecordError::from)?.revision;
            records.write(revision, &Cursor(last_change), &()).await?;
            let backlog = records.read::<Backlog>().map_err(RecordError::from)?;
            if backlog.value.is_some() {
                records.write(backlog.revision, &Backlog::default(), &()).await?;
            }
        }
        settings::update(records, Some(change)).await
    }

    /// Contacts the push services that are turned on. Returns a description, with advice, of each service that this
    /// node cannot reach.
    pub async fn check_access(&self) -> Vec<String> {
        let settings = match self.settings() {
            Ok(settings) => settings,
            Err(error) => return vec![error.to_string()],
        };
        let probes = settings.services().into_iter().filter_map(|url| Request::head(url).body(Bytes::new()).ok());
        let results = join_all(probes.map(|probe| self.outbound.send(probe))).await;
        let errors = results.into_iter().filter_map(Result::err);
        errors
            .map(|error| format!("this server {error}. Check that address, the firewall and --outbound-proxy"))
            .collect()
    }

    /// Sends a test notification directly from this node, which need not be the leader. The test is not retried.
    ///
    /// # Errors
    /// See [`TestError`].
    pub async fn send_test(&self, subscription: &Subscription) -> Result<(), TestError> {
        let _slot = self.test_slots.try_acquire().map_err(|_| TestError::Busy)?;
        let now_ms = self.parts.consensus.clocks.now_ms();
        let page_url = self.parts.site.borrow().url.clone();
        let mut builder = RequestBuilder::new(self.parts.records.read()?).ok_or(TestError::TurnedOff)?;
        let request = builder.build(subscription, &Content::test(), &page_url, now_ms).ok_or(TestError::TurnedOff)?;
        match request::send(&self.outbound, request, now_ms).await {
            Outcome::Sent => Ok(()),
            Outcome::Expired => Err(TestError::Expired),
            Outcome::Refused(error) | Outcome::Retry { error, .. } => Err(TestError::Delivery(error)),
        }
    }

    fn is_leader(&self) -> bool {
        let leadership = &self.parts.consensus.leadership;
        leadership.leader() == Some(leadership.node())
    }

    /// Starts and stops the sender's thread as the leadership and the settings change. When the settings change, the
    /// thread is replaced, and the new thread continues at the saved [`Cursor`].
    async fn supervise(self: Arc<Self>) {
        let Parts { consensus, records, .. } = &self.parts;
        let mut leadership = consensus.leadership.clone();
        let mut record_changes = records.changes();
        let mut sender: Option<RunningSender> = None;
        loop {
            // Nothing is sent or rewritten while the settings are unreadable. `Records` reports that fault.
            let stored = records.read::<Settings>().ok().filter(|_| self.is_leader());

            if stored.as_ref().is_some_and(|stored| stored.is_secret_lost) {
                // The keys were lost in a restore, so generate new ones. If the write fails, the loop tries again.
                _ = settings::update(records, None).await;
                tokio::time::sleep(RETRY_INTERVAL).await;
                continue;
            }

            let wanted = stored.filter(|stored| stored.value.as_ref().is_some_and(Settings::is_on));
            let wanted_revision = wanted.as_ref().map(|stored| stored.revision);
            if wanted_revision != sender.as_ref().map(|sender| sender.settings_revision) {
                sender = wanted.and_then(|stored| self.start_sender(stored));
                self.counts.send_modify(|counts| {
                    counts.queued = 0;
                    counts.failures.clear();
                });
            }

            tokio::select! {
                biased;
                () = record_changes.changed() => {}
                () = leadership.changed() => {}
            }
        }
    }

    /// Starts the sender's thread; `None` if this node cannot decrypt the keys yet, or the thread does not start.
    fn start_sender(&self, settings: Stored<Settings>) -> Option<RunningSender> {
        let settings_revision = settings.revision;
        let builder = RequestBuilder::new(settings)?;
        let thread = SenderThread::spawn(self.parts.clone(), self.counts.clone(), builder)?;
        Some(RunningSender { settings_revision, _thread: thread })
    }
}
