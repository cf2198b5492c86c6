//! Notifications for locked phones, by Web Push or ntfy (ADR 66). They are best effort, and no write waits for them.
//!
//! * [`settings`]: what the operator has turned on, and where pushes may go.
//! * [`sender`]: the leader's thread, which follows the committed state.
//! * [`queue`]: merging, priority, retries and backoff, without I/O.
//! * [`request`]: the content of a push, as an HTTP request.

mod queue;
mod request;
mod sender;
mod settings;

use std::sync::Arc;
use std::time::Duration;

use chat_state::push::Subscription;
use futures_util::future::join_all;
use http::Request;
use node_base::program::NODE;
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, watch};

use self::request::{Content, Outcome, Requests};
use self::sender::Cursor;
pub use self::sender::{Counts, Parts};
pub use self::settings::{Change, Ntfy, Settings, WebPush, origin_of};
use node_storage::fault::FaultLatch;

use crate::cluster_records::RETRY_INTERVAL;
use crate::network::outbound::Outbound;
pub use request::keys;

/// Test notifications that one node sends at once.
const TESTS_MAX: usize = 32;

/// Time for which a failure is reported.
const FAILURE_LIFETIME: Duration = Duration::from_secs(60 * 60);

/// Push notifications of a running node.
#[derive(Debug)]
pub struct Push {
    parts: Parts,
    /// For tests and checks. The sender has its own, because connections belong to a thread's runtime.
    outbound: Arc<Outbound>,
    tests: Semaphore,
    counts: watch::Sender<Counts>,
}

/// Answer to `node push`.
#[derive(Debug, Serialize, Deserialize)]
pub struct PushStatus {
    /// What is turned on.
    #[serde(flatten)]
    pub settings: Settings,
    /// Devices with a subscription.
    pub subscriptions: u64,
    /// Whether this node sends, because it leads.
    pub is_sender: bool,
    /// What it has sent.
    #[serde(flatten)]
    pub counts: Counts,
    /// Faults that an operator has to fix.
    pub warnings: Vec<String>,
}

impl Push {
    /// Spawns the task that runs the sender while this node leads and push is on.
    pub fn start(parts: Parts, fault_latch: &FaultLatch) -> Arc<Push> {
        let outbound = Outbound::new(parts.outbound.clone());
        let push =
            Arc::new(Push { parts, outbound, tests: Semaphore::new(TESTS_MAX), counts: watch::Sender::default() });
        fault_latch.guard("sending push notifications", push.clone().supervise());
        push
    }

    /// What is turned on.
    pub fn settings(&self) -> Settings {
        self.parts.records.read().value.unwrap_or_default()
    }

    /// What this process has sent.
    pub fn counts(&self) -> Counts {
        self.counts.borrow().clone()
    }

    /// Faults that an operator has to fix.
    pub fn warnings(&self) -> Vec<String> {
        let lost = self.settings().ntfy.filter(|ntfy| ntfy.is_suspended).map(|Ntfy { url, .. }| {
            format!("nothing is pushed to ntfy since a restore without the keys. Run `{NODE} push ntfy {url}` again")
        });
        let now_ms = self.parts.clock.unix_ms();
        let mut counts = self.counts();
        counts.failures.retain(|_, (at_ms, _)| Duration::from_millis(now_ms.abs_diff(*at_ms)) < FAILURE_LIFETIME);
        counts
            .failures
            .values()
            .map(|(_, reason)| format!("a push notification has failed: {reason}"))
            .chain(lost)
            .collect()
    }

    /// Makes a change if there is one, and describes the result.
    ///
    /// # Errors
    /// The text explains to an operator why nothing is changed, or why that is unknown.
    pub async fn manage(&self, change: Option<Change>) -> Result<PushStatus, String> {
        let Parts { consensus, records, .. } = &self.parts;
        if let Some(change) = change {
            records.barrier().await?;
            if !self.settings().is_on() {
                // Earlier messages are not pushed.
                let last =
                    consensus.queries.run(|reader| reader.last_change()).await.map_err(|error| error.to_string())?;
                records.write(records.read::<Cursor>().revision, &Cursor(last), &()).await?;
            }
            settings::update(records, Some(change)).await?;
        }
        let subscriptions =
            consensus.queries.run(|reader| reader.subscription_count()).await.map_err(|error| error.to_string())?;
        let counts = self.counts();
        Ok(PushStatus {
            settings: self.settings(),
            subscriptions,
            is_sender: self.leads(),
            counts,
            warnings: self.warnings(),
        })
    }

    /// Contacts the services that are turned on, and returns why this node could not send to them.
    pub async fn check_access(&self) -> Vec<String> {
        let check = |url: String| async {
            let error = self.outbound.send(Request::head(url).body(Default::default()).ok()?).await.err()?;
            Some(format!("this server {error}. Check that address, the firewall and --outbound-proxy"))
        };
        join_all(self.settings().services().map(check)).await.into_iter().flatten().collect()
    }

    /// Sends a test notification from this node.
    ///
    /// # Errors
    /// Why the service has not accepted it.
    pub async fn send_test(&self, subscription: &Subscription) -> Result<(), String> {
        let _permit = self.tests.try_acquire().map_err(|_| "too many tests are running; try again")?;
        let now_ms = self.parts.consensus.clocks.now_ms();
        let page = self.parts.site.borrow().url.clone();
        let request = Requests::new(self.parts.records.read())
            .and_then(|mut requests| requests.build(subscription, Content::test(), &page, now_ms));
        match request::send(&self.outbound, request.ok_or("this kind of push is turned off")?, now_ms).await {
            Outcome::Sent => Ok(()),
            Outcome::Expired => Err("the subscription has expired; turn notifications off and on again".into()),
            Outcome::Refused(reason) | Outcome::Retry { reason, .. } => {
                Err(format!("{reason}. Tell whoever runs the chat"))
            }
        }
    }

    fn leads(&self) -> bool {
        let leadership = &self.parts.consensus.leadership;
        leadership.leader() == Some(leadership.node())
    }

    async fn supervise(self: Arc<Self>) {
        let Parts { consensus, records, .. } = &self.parts;
        let mut leadership = consensus.leadership.clone();
        let mut changes = records.changes();
        let mut sender = None;
        loop {
            let stored = records.read::<Settings>();
            if self.leads() && stored.is_secret_lost {
                _ = settings::update(records, None).await;
                tokio::time::sleep(RETRY_INTERVAL).await;
                continue;
            }
            // New settings start a new sender, which continues at the cursor.
            let wanted = (self.leads() && self.settings().is_on()).then_some(stored.revision);
            if wanted != sender.as_ref().map(|(revision, _)| *revision) {
                sender = wanted.and_then(|revision| {
                    Some((revision, sender::spawn(self.parts.clone(), self.counts.clone(), Requests::new(stored)?)?))
                });
                self.counts.send_modify(|counts| (counts.queued, counts.failures) = Default::default());
            }
            tokio::select! {
                biased;
                () = changes.changed() => {}
                () = leadership.changed() => {}
            }
        }
    }
}
