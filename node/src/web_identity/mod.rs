//! Names and certificates for browsers (docs/adr/0051).
//!
//! A node presents the operator's certificate, or else a leaf of the cluster's [web CA](crate::trust::web_ca). The web
//! CA and the members' URLs are one replicated record, which nodes change by compare-and-set.
//!
//! * [`site`]: the result, which the HTTP server uses.
//! * [`record`]: the replicated record, with the web CA's keys encrypted.
//! * [`view`]: when to create and to renew, and which URLs and names are the cluster's.
//! * [`provided`]: the operator's certificate.
//! * [`mdns`]: the `.local` name that all nodes share.

mod mdns;
mod provided;
mod record;
mod site;
mod view;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use node_base::program::NODE;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::task::JoinSet;
use wire::replication::command::{Command, Outcome};
use wire::replication::encode;

use self::record::{Record, SealedCa};
use self::view::View;
use crate::cluster::ca_rotation::{active_pin, pin_of};
use crate::cluster::identity::{DataDir, Identity};
use crate::env::Clock;
use crate::host::url_host;
use crate::limits::CALL_TIMEOUT;
use crate::raft::Consensus;
use crate::storage::fault::FaultLatch;
use crate::trust::web_ca::{WebKeys, covers, sha256, validity_ms};
pub use provided::{CertificateError, Settings};
pub use site::Site;

/// Interval between checks of the leaf's age. It is short beside the leaf's lifetime, for a clock that was just set.
const RENEWAL_CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Delay before a failed write is retried, and between checks whether the key of the cluster CA has arrived.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Everything that [`Web::start`] is given.
#[derive(Debug)]
pub struct Parts {
    /// Clock for the timers of mDNS.
    pub clock: Clock,
    /// Source of the members and of the record.
    pub consensus: Arc<Consensus>,
    /// Directory with the key of the cluster CA.
    pub data: Arc<DataDir>,
    /// Identity of this node.
    pub identity: Arc<Identity>,
}

/// Keeps this node's [`Site`] and the replicated record up to date.
#[derive(Debug)]
pub struct Web {
    parts: Parts,
    settings: watch::Sender<Settings>,
    site: watch::Sender<Arc<Site>>,
    /// The keys that were last decrypted. They outlive a cluster CA that is retired before they are sealed again.
    opened: Mutex<Option<(SealedCa, WebKeys)>>,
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
        let web = Arc::new(Web { parts, settings, site, opened: Mutex::default() });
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
        let old = self.view_without_keys();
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
        if self.view_without_keys().wants_ca() {
            let mut site = self.site();
            // Without the CA, links have this node's address, which works too.
            let _ = tokio::time::timeout(CALL_TIMEOUT, site.wait_for(|site| site.root.is_some())).await;
        }
    }

    /// Waits until the keys of the web CA are encrypted for the newest cluster CA, so that the old one can be retired.
    ///
    /// # Errors
    /// A text for the operator, if that takes longer than [`CALL_TIMEOUT`].
    pub async fn wait_until_resealed(&self) -> Result<(), String> {
        let mut roster = self.parts.consensus.watch_roster();
        let resealed = roster.wait_for(|roster| {
            let both = Record::decode(&roster.web.1).ca.zip(active_pin(&roster.known_cas));
            both.is_none_or(|(ca, active)| ca.sealed_by() == active)
        });
        let waited = tokio::time::timeout(CALL_TIMEOUT, resealed).await;
        waited.map(drop).map_err(|_| "the keys of the web CA still depend on the old CA. Try again".into())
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
        self.view_without_keys().warnings()
    }

    /// Replaces the web CA by one made from this node's settings.
    ///
    /// # Errors
    /// The text explains to an operator why the root is not replaced, or why that is unknown.
    pub async fn rotate(&self) -> Result<WebStatus, String> {
        let consensus = &self.parts.consensus;
        if !consensus.is_current().await {
            return Err(format!("nothing was changed: {}", consensus.leadership.missing()));
        }
        let view = self.view();
        let cluster_ca = view.cluster_ca.as_ref().ok_or("nothing was changed: run this command on a voter")?;
        let ca = view.generate().and_then(|new| SealedCa::new(new, cluster_ca)).map_err(|error| error.to_string())?;
        self.write(view.revision, &Record { ca: Some(ca), ..view.record.clone() }).await?;
        Ok(self.status())
    }

    async fn maintain(self: Arc<Self>) {
        let consensus = &self.parts.consensus;
        let (mut leadership, mut roster) = (consensus.leadership.clone(), consensus.watch_roster());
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
            let lacks_keys = view.record.ca.is_some() && view.keys.is_none();
            let interval = if updated.is_err() || lacks_keys { RETRY_INTERVAL } else { RENEWAL_CHECK_INTERVAL };
            tokio::select! {
                biased;
                changed = roster.changed() => if changed.is_err() { return },
                _ = settings.changed() => {}
                () = leadership.changed() => {}
                () = tokio::time::sleep(interval) => {}
            }
        }
    }

    /// Writes the record, if this node wants it changed.
    async fn update(&self, view: &View) -> Result<(), String> {
        if self.parts.consensus.leadership.leader().is_none() {
            return Ok(());
        }
        self.parts.consensus.clocks.known().ok_or("the cluster time is not known")?;
        let Some(next) = view.next_record().map_err(|error| error.to_string())? else { return Ok(()) };
        // A replica that is behind would only add an entry that is refused.
        if !self.parts.consensus.is_current().await || self.parts.consensus.roster().web.0 != view.revision {
            return Err("this replica is behind".into());
        }
        self.write(view.revision, &next).await?;
        let root = |record: &Record| record.ca.as_ref().map(|ca| sha256(&ca.public.root));
        if view.record.ca.is_some() && root(&view.record) != root(&next) {
            tracing::warn!(
                "the keys of the web CA were lost with the old cluster CA. Every device needs the new root: see `{NODE} web show`"
            );
        }
        Ok(())
    }

    /// Replaces this revision of the record, and waits until the result is applied here.
    async fn write(&self, replaces: u64, record: &Record) -> Result<(), String> {
        let (consensus, value) = (&self.parts.consensus, encode(record));
        match consensus.proposer.propose(&Command::SetWeb { replaces, value: &value }).await {
            Ok(Outcome::Done) => {}
            Ok(_) => return Err("nothing was changed: another server was changing the certificate. Try again".into()),
            Err(error) => return Err(format!("{error}. See `{NODE} web show` for the outcome")),
        }
        let mut roster = consensus.watch_roster();
        // The write is committed either way.
        let _ = tokio::time::timeout(CALL_TIMEOUT, roster.wait_for(|roster| roster.web.0 > replaces)).await;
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
        let (mut view, data) = (self.view_without_keys(), &self.parts.data);
        view.keys = view.record.ca.as_ref().and_then(|ca| self.open(ca));
        if view.wants_ca() || view.record.ca.is_some() {
            let pin = active_pin(&self.parts.consensus.roster().known_cas).or_else(|| data.pin().ok());
            view.cluster_ca = pin.and_then(|pin| Some((pin, data.ca_with_pin(pin).ok()??)));
        }
        view
    }

    fn view_without_keys(&self) -> View {
        let Parts { consensus, identity, .. } = &self.parts;
        let (roster, Settings { config, provided }) = (consensus.roster(), self.settings.borrow().clone());
        let members = consensus.leadership.members().into_iter();
        let mut addresses: BTreeMap<_, _> = members.map(|(member, _)| (member.id, member.address)).collect();
        addresses.insert(identity.node, consensus.address());
        let record = Record::decode(&roster.web.1);
        let is_retired =
            |pin| !roster.known_cas.is_empty() && roster.known_cas.iter().all(|ca| pin_of(ca) != Some(pin));
        View {
            node: identity.node,
            cluster_name: identity.cluster_name.clone(),
            local_name: mdns::local_name(&identity.cluster_id),
            is_leader: consensus.leadership.leader() == Some(identity.node),
            now_ms: now_ms(consensus, &record),
            addresses,
            config,
            provided,
            revision: roster.web.0,
            is_sealing_ca_retired: record.ca.as_ref().is_some_and(|ca| is_retired(ca.sealed_by())),
            record,
            keys: None,
            cluster_ca: None,
        }
    }

    /// Decrypts the keys of a web CA, if this node has or had the key of the cluster CA that sealed them.
    fn open(&self, ca: &SealedCa) -> Option<WebKeys> {
        let mut opened = self.opened.lock().unwrap_or_else(PoisonError::into_inner);
        if opened.as_ref().is_none_or(|(known, _)| known != ca) {
            *opened = Some((ca.clone(), ca.open(&self.parts.data.ca_with_pin(ca.sealed_by()).ok()??)?));
        }
        opened.as_ref().map(|(_, keys)| keys.clone())
    }
}

/// The time for certificates. While the voters' clocks are tied, it is the one that suits the present leaf best.
fn now_ms(consensus: &Consensus, record: &Record) -> u64 {
    let issued_ms = record.ca.as_ref().and_then(|ca| validity_ms(&ca.public.leaf)).map_or(0, |valid| valid.start);
    let known = consensus.clocks.known().map(|bounds| issued_ms.max(bounds.earliest_ms).min(bounds.latest_ms));
    known.unwrap_or_else(|| consensus.clocks.now_ms())
}
