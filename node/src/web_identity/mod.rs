//! Names and certificates for browsers (ADR 51, 65).
//!
//! A node presents its `--web-cert`, or else the cluster's public certificate if that has the name that a browser asks
//! for, or else a leaf of the [web CA](node_consensus::trust::web_ca). The last two are [cluster records](crate::cluster_records).
//!
//! * [`site`]: the result, which the HTTP server uses.
//! * [`record`]: those records.
//! * [`view`]: when to create and to renew, and which URLs and names are the cluster's.
//! * [`provided`]: the certificate in files.
//! * [`change`], [`acme`]: the public certificate, from an operator or from a CA.
//! * [`mdns`]: the `.local` name that all nodes share.

mod acme;
mod change;
mod mdns;
mod provided;
mod record;
mod site;
mod view;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use node_base::env::{Clock, utc};
use node_base::host::url_host;
use node_base::limits::CALL_TIMEOUT;
use node_base::program::NODE;
use node_consensus::cluster::identity::Identity;
use node_consensus::raft::Consensus;
use node_consensus::trust::web_ca::{WebCa, covers, sha256, validity_ms};
use node_storage::fault::FaultLatch;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::task::JoinSet;

use self::acme::Attempt;
use self::change::Plan;
use self::record::{Acme, PublicCertificate};
use self::view::View;
use crate::cluster_records::{RETRY_INTERVAL, Records};
use crate::network::outbound::Outbound;
pub use change::{Certificate, Change};
pub use provided::{CertificateError, Settings};
pub use site::Site;
pub use view::Source;

/// Interval between checks of the certificates' age and files, and of this node's address.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Everything that [`Web::start`] is given.
#[derive(Debug)]
pub struct Parts {
    /// Clock for the timers of mDNS.
    pub clock: Clock,
    /// Source of the members and of the cluster time.
    pub consensus: Arc<Consensus>,
    /// The certificates and URLs that all nodes share.
    pub records: Arc<Records>,
    /// Client for the ACME server.
    pub outbound: Arc<Outbound>,
    /// Addresses of the servers that are expected to join.
    pub peers: Vec<String>,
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
    /// Where that certificate comes from.
    pub source: Option<Source>,
    /// State of the built-in ACME client, if that is on.
    pub acme: Option<AcmeStatus>,
    /// Whether this node leads, and the operator's ACME client should get a certificate.
    pub due: bool,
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

/// State of the built-in ACME client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcmeStatus {
    /// URL of the CA's directory.
    pub directory: String,
    /// The names of the certificate that is needed; empty if the present one will do.
    pub ordering: Vec<String>,
    /// Why the last attempt to get it has failed.
    pub error: Option<String>,
    /// Earliest time of the next attempt.
    pub next_attempt_ms: u64,
}

/// Answer to a [`Change`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Changed {
    /// It is made.
    Done(Box<WebStatus>),
    /// It has these consequences, and is not made without confirmation.
    Unconfirmed(String),
}

impl Web {
    /// Computes the first [`Site`], and spawns the task that maintains it.
    pub fn start(parts: Parts, settings: Settings, fault_latch: &FaultLatch) -> Arc<Web> {
        let settings = watch::Sender::new(settings);
        let site = watch::Sender::default();
        let web = Arc::new(Web { parts, settings, site });
        web.refresh();
        fault_latch.guard("maintaining the web certificate", web.clone().maintain());
        fault_latch.guard("ordering certificates", web.clone().order());
        fault_latch.guard("watching --web-cert", web.clone().watch_files());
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
        if provided.is_none() || old.leaf_fault(false).is_some() {
            return Ok(());
        }
        View { config: config.clone(), provided: provided.clone(), ..old }.leaf_fault(false).map_or(Ok(()), Err)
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
        let site = view.site();
        let leaf = url_host(&site.url).and_then(|host| site.certificate_for(host).and(view.leaf(host)));
        let Site { url, urls, root, .. } = site;
        let source = leaf.map(|leaf| leaf.0);
        let is_covered = |url: &String| leaf.zip(url_host(url)).is_some_and(|((_, leaf), host)| covers(leaf, host));
        let all = urls.iter().filter(|other| **other != url).chain([&url]);
        WebStatus {
            uncovered: all.filter(|url| url.starts_with("https:") && !is_covered(url)).cloned().collect(),
            expires_ms: leaf.and_then(|(_, leaf)| validity_ms(leaf)).map(|valid| valid.end),
            source,
            acme: acme_status(&view),
            due: view.is_leader && view.acme().is_none() && view.is_due(),
            root_sha256: root.as_deref().map(sha256),
            trust_url: root.filter(|_| view.public.value.is_none()).map(|_| view.trust_url()),
            permitted: view.ca().map(|ca| ca.constraints.list()).unwrap_or_default(),
            configured: view.new_constraints().list(),
            warnings: self.warnings(),
            url,
            urls,
        }
    }

    /// See [`WebStatus::warnings`]. It reads no file, so it answers while the disk hangs.
    pub fn warnings(&self) -> Vec<String> {
        let view = self.view();
        let failure = acme_status(&view).and_then(|AcmeStatus { error, next_attempt_ms, .. }| {
            let at = utc(next_attempt_ms).format("%F %R UTC");
            Some(format!(
                "cannot get a certificate: {}. The next attempt is at {at}, or with `{NODE} web acme enable`",
                error?
            ))
        });
        view.warnings().into_iter().chain(failure).collect()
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

    /// Changes the public certificate on all nodes.
    ///
    /// # Errors
    /// The text explains to an operator why it is not changed, or why that is unknown.
    pub async fn change(&self, change: Change, is_confirmed: bool) -> Result<Changed, String> {
        let records = &self.parts.records;
        records.barrier().await?;
        let view = self.view();
        let Plan { record, consequences } = change.plan(&view).map_err(|why| format!("nothing was changed: {why}"))?;
        match record {
            _ if !is_confirmed && !consequences.is_empty() => return Ok(Changed::Unconfirmed(consequences.join("\n"))),
            Some((public, keys)) => records.write(view.public.revision, &public, &keys).await?,
            None => records.delete::<PublicCertificate>(view.public.revision).await?,
        }
        Ok(Changed::Done(Box::new(self.status())))
    }

    async fn order(self: Arc<Self>) {
        let Parts { consensus, records, outbound, .. } = &self.parts;
        let mut site = self.site();
        // The site is published after every change and at every check.
        while site.changed().await.is_ok() {
            let Some(attempt) = Attempt::due(&self.view(), records, outbound) else { continue };
            if consensus.clocks.known().is_some()
                && let Err(reason) = attempt.run().await
            {
                tracing::warn!(reason, "the order of a certificate was interrupted");
            }
        }
    }

    /// Takes up a renewed `--web-cert`. Unusable files are ignored, because chain and key are not replaced at once.
    async fn watch_files(self: Arc<Self>) {
        let mut settings = self.settings.subscribe();
        while let Ok(config) = settings.wait_for(|it| it.provided.is_some()).await.map(|it| it.config.clone()) {
            tokio::time::sleep(CHECK_INTERVAL).await;
            if let Ok(Ok(new)) = tokio::task::spawn_blocking(move || Settings::load(&config)).await
                && new.config == settings.borrow().config
                && self.check(&new).is_ok()
                && self.reload(new)
            {
                tracing::info!("loaded the new certificate in --web-cert");
            }
        }
    }

    async fn maintain(self: Arc<Self>) {
        let consensus = &self.parts.consensus;
        let mut leadership = consensus.leadership.clone();
        let mut records = self.parts.records.changes();
        let mut settings = self.settings.subscribe();
        let mut announced = None;
        let mut tasks = JoinSet::new();
        loop {
            let view = self.refresh();
            if announced != view.announcement() {
                announced = view.announcement();
                tasks.shutdown().await;
                if let Some(new) = &announced {
                    tasks.spawn(new.clone().serve(self.parts.clock));
                    tasks.spawn(mdns::find_members(new.clone(), leadership.clone()));
                }
            }
            let updated =
                self.update(&view).await.inspect_err(|reason| tracing::debug!(reason, "web record not updated"));
            let interval = if updated.is_err() { RETRY_INTERVAL } else { CHECK_INTERVAL };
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
        self.site.send_replace(Arc::new(view.site()));
        view
    }

    fn view(&self) -> View {
        let Parts { consensus, identity, records, .. } = &self.parts;
        let web_ca = records.read();
        let Settings { config, provided } = self.settings.borrow().clone();
        let members = consensus.leadership.members().into_iter();
        let mut addresses: BTreeMap<_, _> = members.map(|(member, _)| (member.id, member.address)).collect();
        addresses.insert(identity.node, consensus.address());
        View {
            node: identity.node,
            cluster_name: identity.cluster_name.clone(),
            local_name: mdns::local_name(&identity.cluster_id),
            is_leader: consensus.leadership.leader() == Some(identity.node),
            now_ms: now_ms(consensus, web_ca.value.as_ref()),
            reachable: addresses.keys().copied().filter(|&node| consensus.leadership.reaches(node)).collect(),
            addresses,
            peers: self.parts.peers.clone(),
            config,
            provided,
            web_ca,
            public: records.read(),
            urls: records.read(),
            cluster_ca: records.sealing_ca(),
        }
    }
}

fn acme_status(view: &View) -> Option<AcmeStatus> {
    let Acme { directory, error, next_attempt_ms, .. } = view.acme()?.clone();
    let names = acme::names_to_order(view);
    let error = error.filter(|_| names.is_some());
    Some(AcmeStatus { directory, ordering: names.into_iter().flatten().collect(), error, next_attempt_ms })
}

/// The time for certificates. While the voters' clocks are tied, it is the one that suits the present leaf best.
fn now_ms(consensus: &Consensus, ca: Option<&WebCa>) -> u64 {
    let issued_ms = ca.and_then(|ca| validity_ms(&ca.leaf)).map_or(0, |valid| valid.start);
    let known = consensus.clocks.known().map(|bounds| issued_ms.max(bounds.earliest_ms).min(bounds.latest_ms));
    known.unwrap_or_else(|| consensus.clocks.now_ms())
}
