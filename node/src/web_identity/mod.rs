//! The host names, URLs and TLS certificates under which the cluster serves browsers (ADR 51, 65).
//!
//! A node presents the first of these certificates that applies:
//!
//! 1. The operator's own certificate from `--web-cert`.
//! 2. The cluster's *public certificate*, which a public CA has issued, if it is valid for the name that the browser
//!    asks for.
//! 3. A certificate from the [*web CA*](node_consensus::trust::web_ca), which is the cluster's private CA for browsers.
//!    Devices must install its root certificate first.
//!
//! All nodes share the last two as [cluster records](crate::cluster_records).
//!
//! * [`view`]: the rules that choose URLs and certificates, and that decide when to create or renew one.
//! * [`site`]: the resulting URLs and certificates, which the TLS and HTTP servers use.
//! * [`status`]: their description for operators.
//! * [`record`]: the types of the cluster records.
//! * [`provided`]: reading the files of `--web-cert` and `--web-key`.
//! * [`change`]: the operator's commands that change the public certificate.
//! * [`acme`]: ordering the public certificate automatically.
//! * [`mdns`]: announcing the `.local` name that all nodes share.

mod acme;
mod change;
mod mdns;
mod provided;
mod record;
mod site;
mod status;
mod view;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use node_base::env::Clock;
use node_base::limits::CALL_TIMEOUT;
use node_base::program::NODE;
use node_consensus::cluster::identity::Identity;
use node_consensus::raft::Consensus;
use node_consensus::trust::ca::CaError;
use node_consensus::trust::web_ca::{WebCa, validity_ms};
use node_storage::fault::FaultLatch;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::task::JoinSet;

use self::acme::Attempt;
use self::change::Plan;
pub use self::change::{Certificate, Change, ChangeRefusal};
use self::mdns::Announcement;
pub(crate) use self::mdns::local_name;
pub use self::provided::{CertificateError, Settings};
use self::record::{PublicCertificate, Urls};
pub use self::site::Site;
pub use self::status::{AcmeStatus, WebStatus};
use self::view::View;
pub use self::view::{LeafFault, Source};
use crate::cluster_records::{RETRY_INTERVAL, Record, RecordError, RecordId, Records, Stored, UnreadableRecord};
use crate::network::outbound::Outbound;

/// Interval at which a node checks whether a certificate needs renewal, whether the files of `--web-cert` have changed,
/// and whether its own address has changed.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Dependencies of [`Web`].
#[derive(Debug)]
pub struct Parts {
    /// The clock that limits the rate of mDNS answers.
    pub clock: Clock,
    /// This node's Raft instance, which provides the list of members, the leader and the cluster time.
    pub consensus: Arc<Consensus>,
    /// The cluster records, three of which hold the certificates and URLs that all nodes share.
    pub records: Arc<Records>,
    /// The HTTP client for requests to the ACME server.
    pub outbound: Arc<Outbound>,
    /// The `HOST:PORT` addresses from `--peers`. A new web CA permits their host names even before they have joined.
    pub peers: Vec<String>,
    /// This node's id, and the name and id of its cluster.
    pub identity: Arc<Identity>,
}

/// Keeps this node's [`Site`] up to date, and creates and renews the certificates in the cluster records.
#[derive(Debug)]
pub struct Web {
    parts: Parts,
    settings: watch::Sender<Settings>,
    site: watch::Sender<Arc<Site>>,
}

/// The answer to an operator's [`Change`] of the public certificate.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Changed {
    /// The change has been committed, and this is the resulting status.
    Done(Box<WebStatus>),
    /// Nothing was changed, because the operator must first confirm the consequences that this text describes.
    Unconfirmed(String),
}

/// Why one of the cluster records for browsers could not be changed.
#[derive(Debug, thiserror::Error)]
pub enum WebError {
    /// The operator's change is not valid for the cluster's present certificate.
    #[error("nothing was changed: {0}")]
    Refused(#[from] ChangeRefusal),
    /// The record could not be read or written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// Generating a key or signing a certificate has failed.
    #[error(transparent)]
    Ca(#[from] CaError),
    /// The voters' clocks have not been compared yet, so the validity of a new certificate could be wrong.
    #[error("the cluster time is not known")]
    TimeUnknown,
}

impl Web {
    /// Computes the first [`Site`], and spawns the tasks that maintain the web CA, order public certificates, and watch
    /// the files of `--web-cert`.
    pub fn start(parts: Parts, settings: Settings, fault_latch: &FaultLatch) -> Arc<Web> {
        parts.records.register::<WebCa>();
        parts.records.register::<Urls>();
        parts.records.register::<PublicCertificate>();
        let web = Arc::new(Web { parts, settings: watch::Sender::new(settings), site: watch::Sender::default() });
        web.publish_site();
        fault_latch.guard("maintaining the web certificate", web.clone().maintain());
        fault_latch.guard("ordering certificates", web.clone().order_certificates());
        fault_latch.guard("watching --web-cert", web.clone().watch_files());
        web
    }

    /// Subscribes to the current [`Site`]. The receiver is notified after every change, and also every
    /// [`CHECK_INTERVAL`] without a change.
    pub fn site(&self) -> watch::Receiver<Arc<Site>> {
        self.site.subscribe()
    }

    /// Checks that new settings would not replace a working certificate by a `--web-cert` that browsers refuse. If the
    /// present certificate is already faulty, any replacement is accepted.
    ///
    /// # Errors
    /// The reason for which browsers would refuse the new certificate.
    pub fn check(&self, new: &Settings) -> Result<(), LeafFault> {
        let present = self.view();
        if new.provided.is_none() || present.leaf_fault().is_some() {
            return Ok(());
        }
        let proposed = View { config: new.config.clone(), provided: new.provided.clone(), ..present };
        proposed.leaf_fault().map_or(Ok(()), Err)
    }

    /// Puts new settings into force. Returns whether their `--web-cert` chain differs from the previous one.
    pub fn reload(&self, settings: Settings) -> bool {
        let new_chain = settings.provided_chain();
        let old_chain = self.settings.send_replace(settings).provided_chain();
        self.publish_site();
        old_chain != new_chain
    }

    /// Waits until the web CA exists, if this node needs one, for at most [`CALL_TIMEOUT`]. A new cluster waits for this
    /// before it prints its first links, so that they contain the host name that all nodes share.
    pub async fn wait_for_ca(&self) {
        let view = self.view();
        if view.wants_ca() && !view.is_unreadable(RecordId::WebCa) {
            let mut site = self.site();
            // After a timeout the links contain this node's own address, which works too.
            let _ = tokio::time::timeout(CALL_TIMEOUT, site.wait_for(|site| site.root.is_some())).await;
        }
    }

    /// Describes this node's URLs and certificates for an operator.
    pub fn status(&self) -> WebStatus {
        WebStatus::of(&self.publish_site())
    }

    /// Descriptions of the faults of the certificates, each with its remedy. This reads no file, so it works even while
    /// the disk hangs. Unreadable records are not included, because `node status` lists those for all features together.
    pub fn warnings(&self) -> Vec<String> {
        status::warnings(&self.view())
    }

    /// Replaces the web CA on all nodes by a new one, whose name constraints come from this node's settings.
    ///
    /// # Errors
    /// The new CA cannot be generated, or its cluster record cannot be written.
    pub async fn rotate(&self) -> Result<WebStatus, WebError> {
        let records = &self.parts.records;
        records.barrier().await?;
        let view = self.view();
        let (ca, keys) = view.generate_ca()?;
        records.write(view.web_ca.revision, &ca, &keys).await?;
        Ok(self.status())
    }

    /// Changes the public certificate on all nodes. A change that has consequences for users is made only if the operator
    /// has confirmed it. Otherwise the answer describes those consequences.
    ///
    /// # Errors
    /// The change is not valid, or the certificate's cluster record cannot be read or written.
    pub async fn change(&self, change: Change, is_confirmed: bool) -> Result<Changed, WebError> {
        let records = &self.parts.records;
        records.barrier().await?;
        records.read::<PublicCertificate>().map_err(RecordError::from)?;

        let view = self.view();
        let Plan { record, consequences } = change.plan(&view)?;
        if !is_confirmed && !consequences.is_empty() {
            return Ok(Changed::Unconfirmed(consequences.join("\n")));
        }
        match record {
            Some((public, keys)) => records.write(view.public.revision, &public, &keys).await?,
            None => records.delete::<PublicCertificate>(view.public.revision).await?,
        }
        Ok(Changed::Done(Box::new(self.status())))
    }

    /// Orders a public certificate by ACME whenever this node is the leader and a new certificate is needed.
    async fn order_certificates(self: Arc<Self>) {
        let Parts { consensus, records, outbound, .. } = &self.parts;
        // This loop needs no timer, because `maintain` publishes the site after every change and at every periodic check.
        let mut site = self.site();
        while site.changed().await.is_ok() {
            let Some(attempt) = Attempt::due(&self.view(), records, outbound) else { continue };
            let is_time_known = consensus.clocks.known().is_some();
            if is_time_known && let Err(reason) = attempt.run().await {
                tracing::warn!(%reason, "the order of a certificate was interrupted");
            }
        }
    }

    /// Reads the files of `--web-cert` periodically, and starts to use the certificate in them once it has been renewed.
    async fn watch_files(self: Arc<Self>) {
        let mut settings = self.settings.subscribe();
        loop {
            let config = match settings.wait_for(|settings| settings.provided.is_some()).await {
                Ok(settings) => settings.config.clone(),
                Err(_) => return,
            };
            tokio::time::sleep(CHECK_INTERVAL).await;

            // Unusable files are ignored without a warning. A renewal replaces the chain and the key one after the
            // other, so they can briefly fail to match.
            let Ok(Ok(loaded)) = tokio::task::spawn_blocking(move || Settings::load(&config)).await else { continue };
            let was_reconfigured_meanwhile = loaded.config != settings.borrow().config;
            if was_reconfigured_meanwhile || self.check(&loaded).is_err() {
                continue;
            }
            let is_new_certificate = self.reload(loaded);
            if is_new_certificate {
                tracing::info!("loaded the new certificate in --web-cert");
            }
        }
    }

    /// Keeps the [`Site`], the mDNS announcement and the cluster records up to date. The loop runs after every change of
    /// the records, the settings or the leadership, and at least every [`CHECK_INTERVAL`].
    async fn maintain(self: Arc<Self>) {
        let mut leadership = self.parts.consensus.leadership.clone();
        let mut record_changes = self.parts.records.changes();
        let mut settings = self.settings.subscribe();
        let mut announced = None;
        let mut mdns_tasks = JoinSet::new();
        loop {
            let view = self.publish_site();

            let announcement = view.announcement();
            if announcement != announced {
                self.restart_mdns(&mut mdns_tasks, announcement.clone()).await;
                announced = announcement;
            }

            let interval = match self.update_records(&view).await {
                Ok(()) => CHECK_INTERVAL,
                Err(reason) => {
                    tracing::debug!(%reason, "web record not updated");
                    RETRY_INTERVAL
                }
            };
            tokio::select! {
                biased;
                () = record_changes.changed() => {}
                _ = settings.changed() => {}
                () = leadership.changed() => {}
                () = tokio::time::sleep(interval) => {}
            }
        }
    }

    /// Stops the running mDNS tasks, and starts new ones if there is anything to announce.
    async fn restart_mdns(&self, tasks: &mut JoinSet<()>, announcement: Option<Announcement>) {
        tasks.shutdown().await;
        if let Some(announcement) = announcement {
            tasks.spawn(announcement.clone().serve(self.parts.clock));
            tasks.spawn(mdns::find_members(announcement, self.parts.consensus.leadership.clone()));
        }
    }

    /// Replicates this node's `--web-url` if it has changed, and creates or renews the web CA if that is needed.
    async fn update_records(&self, view: &View) -> Result<(), WebError> {
        let Parts { consensus, records, .. } = &self.parts;
        if consensus.leadership.leader().is_none() {
            return Ok(());
        }
        if let Some(urls) = view.next_urls() {
            records.write(view.urls.revision, &urls, &()).await?;
        }

        if consensus.clocks.known().is_none() {
            return Err(WebError::TimeUnknown);
        }
        let Some((ca, keys)) = view.next_ca()? else { return Ok(()) };
        records.write(view.web_ca.revision, &ca, &keys).await?;
        if view.web_ca.is_secret_lost {
            tracing::warn!(
                "the keys of the web CA were lost with the old cluster CA. Every device needs the new root: see `{NODE} web show`"
            );
        }
        Ok(())
    }

    /// Computes the [`Site`] from a fresh [`View`] and sends it to all subscribers. Returns that view.
    fn publish_site(&self) -> View {
        let view = self.view();
        self.site.send_replace(Arc::new(view.site()));
        view
    }

    /// Collects this node's current settings, members and cluster records.
    fn view(&self) -> View {
        let Parts { consensus, identity, records, peers, .. } = &self.parts;
        let Settings { config, provided } = self.settings.borrow().clone();

        let mut unreadable = Vec::new();
        let web_ca = read_or_note::<WebCa>(records, &mut unreadable);
        let urls = read_or_note(records, &mut unreadable);
        let public = read_or_note(records, &mut unreadable);

        let members = consensus.leadership.members();
        let mut addresses: BTreeMap<_, _> =
            members.into_iter().map(|(member, _)| (member.id, member.address)).collect();
        addresses.insert(identity.node, consensus.address());
        let reachable = addresses.keys().copied().filter(|&node| consensus.leadership.reaches(node)).collect();

        View {
            node: identity.node,
            cluster_name: identity.cluster_name.clone(),
            local_name: mdns::local_name(&identity.cluster_id),
            is_leader: consensus.leadership.leader() == Some(identity.node),
            now_ms: certificate_time_ms(consensus, web_ca.value.as_ref()),
            addresses,
            reachable,
            peers: peers.clone(),
            config,
            provided,
            web_ca,
            public,
            urls,
            unreadable,
            cluster_ca: records.sealing_ca(),
        }
    }
}

/// Reads a record. If it does not decode, this adds the error to `unreadable` and returns an empty record, so that the
/// node can go on serving browsers with the certificates that remain.
fn read_or_note<R: Record>(records: &Records, unreadable: &mut Vec<UnreadableRecord>) -> Stored<R> {
    records.read().unwrap_or_else(|error| {
        unreadable.push(error);
        Stored::default()
    })
}

/// The current time for issuing and checking certificates, in milliseconds since 1970.
///
/// If the voters' clocks disagree and no majority decides between them, the cluster time is known only as a range. This
/// function then picks the time in that range which is closest to the issue of the web CA's present leaf, so that one
/// wrong clock does not cause a valid certificate to be replaced.
fn certificate_time_ms(consensus: &Consensus, ca: Option<&WebCa>) -> u64 {
    let Some(bounds) = consensus.clocks.known() else { return consensus.clocks.now_ms() };
    let issued_ms = ca.and_then(|ca| validity_ms(&ca.leaf)).map(|validity| validity.start);
    issued_ms.unwrap_or(bounds.earliest_ms).max(bounds.earliest_ms).min(bounds.latest_ms)
}
