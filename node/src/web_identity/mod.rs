//! Names and certificates for browsers (docs/adr/0051).
//!
//! A node presents the operator's certificate, or else a leaf of the cluster's [web CA](crate::trust::web_ca). The web
//! CA and the members' URLs are [cluster records](crate::cluster_records).
//!
//! * [`site`]: the result, which the HTTP server uses.
//! * [`record`]: those records.
//! * [`view`]: when to create and to renew, and which URLs and names are the cluster's.
//! * [`provided`]: the operator's certificate.
//! * [`mdns`]: the `.local` name that all nodes share.

mod mdns;
mod provided;
mod record;
mod site;
mod view;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use node_base::program::NODE;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::task::JoinSet;

use self::view::View;
use crate::cluster::identity::Identity;
use crate::cluster_records::{RETRY_INTERVAL, Records};
use crate::env::Clock;
use crate::host::url_host;
use crate::limits::CALL_TIMEOUT;
use crate::raft::Consensus;
use crate::storage::fault::FaultLatch;
use crate::trust::web_ca::{WebCa, covers, sha256, validity_ms};
pub use provided::{CertificateError, Settings};
pub use site::Site;

/// Interval between checks of the leaf's age. It is short beside the leaf's lifetime, for a clock that was just set.
const RENEWAL_CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Everything that [`Web::start`] is given.
#[derive(Debug)]
pub struct Parts {
    /// Clock for the timers of mDNS.
    pub clock: Clock,
    /// Source of the members and of the record.
    pub consensus: Arc<Consensus>,
    /// The certificates and URLs that all nodes share.
    pub records: Arc<Records>,
    /// Identity of this node.
    pub identity: Arc<Identity>,
}

/// Keeps this node's [`Site`] and the replicated record up to date.
#[derive(Debug)]
pub struct Web {
    parts: Parts,
    settings: watch::Sender<Settings>,
    site: watch::Sender<Arc<Site>>,
}

/// Answer to `node web show`. Times are milliseconds since 1970, UTC.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebStatus {
    /// See [`Site::url`].
    pub url: String,
    /// See [`Site::urls`].
    pub urls: Vec<String>,
    /// Those of `url` and `urls` with HTTPS whose host is not in this node's certificate.
    pub uncovered: Vec<String>,
    /// End of the validity of the certificate that this node presents; `None` without one.
    pub expires_ms: Option<u64>,
    /// Fingerprint of the web CA's root; `None` if this node does not use the web CA.
    pub root_sha256: Option<String>,
    /// Plain HTTP URL of the page from which devices install that root.
    pub trust_url: Option<String>,
    /// Names and networks for which that root may vouch.
    pub permitted: Vec<String>,
    /// The same for a root that this node would make now.
    pub configured: Vec<String>,
    /// Faults that an operator has to fix, each with its remedy.
    pub warnings: Vec<String>,
}

impl Web {
    /// Computes the first [`Site`], and spawns the task that maintains it.
    pub fn start(parts: Parts, settings: Settings, fault_latch: &FaultLatch) -> Arc<Web> {
        let (settings, site) = (watch::Sender::new(settings), watch::Sender::default());
        let web = Arc::new(Web { parts, settings, site });
        web.refresh();
        fault_latch.guard("maintaining the web certificate", web.clone().maintain());
        web
    }

    /// The site, now and after each change.
    pub fn site(&self) -> watch::Receiver<Arc<Site>> {
        self.site.subscribe()
    }

    /// Checks that new settings do not replace a certificate that works by one of the operator's that does not.
    ///
    /// # Errors
    /// Why browsers would refuse it.
    pub fn check(&self, Settings { config, provided }: &Settings) -> Result<(), String> {
        let old = self.view();
        if provided.is_none() || old.leaf_fault(0).is_some() {
            return Ok(());
        }
        View { config: config.clone(), provided: provided.clone(), ..old }.leaf_fault(0).map_or(Ok(()), Err)
    }

    /// Applies new settings. Returns whether the operator's certificate has changed.
    pub fn reload(&self, settings: Settings) -> bool {
        let chain = |settings: &Settings| settings.provided.as_ref().map(|provided| provided.cert.clone());
        let new = chain(&settings);
        let old = chain(&self.settings.send_replace(settings));
        self.refresh();
        old != new
    }

    /// Waits for the web CA of a new cluster, at most [`CALL_TIMEOUT`], so that the first links have the shared name.
    pub async fn wait_for_ca(&self) {
        if self.view().wants_ca() {
            let mut site = self.site();
            // Without the CA, links have this node's address, which works too.
            let _ = tokio::time::timeout(CALL_TIMEOUT, site.wait_for(|site| site.root.is_some())).await;
        }
    }

    /// Describes the site for an operator.
    pub fn status(&self) -> WebStatus {
        let view = self.refresh();
        let Site { url, urls, certificate, root, .. } = view.site();
        let is_covered = |url: &String| view.leaf().zip(url_host(url)).is_some_and(|(leaf, host)| covers(leaf, host));
        let all = urls.iter().filter(|other| **other != url).chain([&url]);
        WebStatus {
            uncovered: all.filter(|url| url.starts_with("https:") && !is_covered(url)).cloned().collect(),
            expires_ms: certificate.and(view.leaf()).and_then(validity_ms).map(|valid| valid.end),
            root_sha256: root.as_deref().map(sha256),
            trust_url: root.map(|_| view.trust_url()),
            permitted: view.ca().map(|ca| ca.constraints.list()).unwrap_or_default(),
            configured: view.configured_constraints().list(),
            warnings: view.warnings(),
            url,
            urls,
        }
    }

    /// See [`WebStatus::warnings`]. It reads no file, so it answers while the disk hangs.
    pub fn warnings(&self) -> Vec<String> {
        self.view().warnings()
    }

    /// Replaces the web CA by one made from this node's settings.
    ///
    /// # Errors
    /// The text explains to an operator why the root is not replaced, or why that is unknown.
    pub async fn rotate(&self) -> Result<WebStatus, String> {
        self.parts.records.barrier().await?;
        let view = self.view();
        let (ca, keys) = view.generate().map_err(|error| error.to_string())?;
        self.parts.records.write(view.web_ca.revision, &ca, &keys).await?;
        Ok(self.status())
    }

    async fn maintain(self: Arc<Self>) {
        let consensus = &self.parts.consensus;
        let (mut leadership, mut records) = (consensus.leadership.clone(), self.parts.records.changes());
        let mut settings = self.settings.subscribe();
        // Dropping the set stops the responder.
        let (mut announced, mut _responder) = (None, JoinSet::new());
        loop {
            let view = self.refresh();
            if announced != view.announcement() {
                announced = view.announcement();
                _responder = announced.clone().map(|new| new.serve(self.parts.clock)).into_iter().collect();
            }
            let updated =
                self.update(&view).await.inspect_err(|reason| tracing::debug!(reason, "web record not updated"));
            let interval = if updated.is_err() { RETRY_INTERVAL } else { RENEWAL_CHECK_INTERVAL };
            tokio::select! {
                biased;
                () = records.changed() => {}
                _ = settings.changed() => {}
                () = leadership.changed() => {}
                () = tokio::time::sleep(interval) => {}
            }
        }
    }

    /// Writes the records that this node wants changed.
    async fn update(&self, view: &View) -> Result<(), String> {
        if self.parts.consensus.leadership.leader().is_none() {
            return Ok(());
        }
        if let Some(urls) = view.next_urls() {
            self.parts.records.write(view.urls.revision, &urls, &()).await?;
        }
        self.parts.consensus.clocks.known().ok_or("the cluster time is not known")?;
        let Some((ca, keys)) = view.next_ca().transpose().map_err(|error| error.to_string())? else { return Ok(()) };
        self.parts.records.write(view.web_ca.revision, &ca, &keys).await?;
        if view.web_ca.is_secret_lost {
            tracing::warn!(
                "the keys of the web CA were lost with the old cluster CA. Every device needs the new root: see `{NODE} web show`"
            );
        }
        Ok(())
    }

    /// Publishes the site of a new view, and returns that view.
    fn refresh(&self) -> View {
        let view = self.view();
        let new = view.site();
        if **self.site.borrow() != new {
            self.site.send_replace(Arc::new(new));
        }
        view
    }

    fn view(&self) -> View {
        let Parts { consensus, identity, records, .. } = &self.parts;
        let (web_ca, Settings { config, provided }) = (records.read(), self.settings.borrow().clone());
        let members = consensus.leadership.members().into_iter();
        let mut addresses: BTreeMap<_, _> = members.map(|(member, _)| (member.id, member.address)).collect();
        addresses.insert(identity.node, consensus.address());
        View {
            node: identity.node,
            cluster_name: identity.cluster_name.clone(),
            local_name: mdns::local_name(&identity.cluster_id),
            is_leader: consensus.leadership.leader() == Some(identity.node),
            now_ms: now_ms(consensus, web_ca.public.as_ref()),
            addresses,
            config,
            provided,
            web_ca,
            urls: records.read(),
            cluster_ca: records.sealing_ca(),
        }
    }
}

/// The time for certificates. While the voters' clocks are tied, it is the one that suits the present leaf best.
fn now_ms(consensus: &Consensus, ca: Option<&WebCa>) -> u64 {
    let issued_ms = ca.and_then(|ca| validity_ms(&ca.leaf)).map_or(0, |valid| valid.start);
    let known = consensus.clocks.known().map(|bounds| issued_ms.max(bounds.earliest_ms).min(bounds.latest_ms));
    known.unwrap_or_else(|| consensus.clocks.now_ms())
}
