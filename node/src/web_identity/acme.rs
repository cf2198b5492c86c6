//! The built-in ACME client, with the HTTP-01 challenge (RFC 8555, ADR 65).
//!
//! The leader commits each step before it takes the next. So a new leader continues the order, and restarts do not reset
//! the backoff, on which the CA's rate limits depend. Any node answers the challenge, from the account's thumbprint.

use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures_util::FutureExt as _;
use http::Request;
use http::header::RETRY_AFTER;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeStatus, ChallengeType, Error, HttpClient,
    Identifier, NewAccount, NewOrder, Order, OrderStatus,
};
use node_base::host::{dns_name, url_host};
use node_base::tunables::test_switch;
use node_consensus::trust::ca::new_key;
use node_consensus::trust::web_ca::{covers, validity_ms};
use rcgen::{CertificateParams, DistinguishedName, KeyPair};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use tower::BoxError;
use wire::limits::CLUSTER_RECORD_BYTES_MAX;

use super::record::{Acme, CertificateKeys, PublicCertificate};
use super::view::{View, is_due};
use crate::cluster_records::Records;
use crate::network::outbound::{Outbound, printable, retry_after};

/// Backoff after the first attempt. Let's Encrypt allows five failed validations an hour.
const BACKOFF_MS_MIN: u64 = 15 * 60 * 1000;
const BACKOFF_MS_MAX: u64 = 6 * 60 * 60 * 1000;

/// Longest `Retry-After` that is honoured. The longest rate limits of Let's Encrypt last for a week.
const RETRY_AFTER_MS_MAX: u64 = 7 * 24 * 60 * 60 * 1000;

/// Interval between requests for the state of an order.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Timeout of a whole attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(120);

/// The names to order, if the cluster needs a new certificate.
pub(super) fn names_to_order(view: &View) -> Option<BTreeSet<String>> {
    let (PublicCertificate { name, .. }, acme) = view.public.value.as_ref().zip(view.acme())?;
    let is_covered = |host: &str| view.public_leaf().is_some_and(|leaf| covers(leaf, host));
    let is_urgent = !is_covered(name) || view.is_due();
    // An advertised name may be an internal one, so only those in the domain of the shared name count.
    let domain = name.split_once('.').map(|(_, parent)| parent).filter(|it| it.contains('.')).unwrap_or(name);
    let mut names = BTreeSet::from([name.clone()]);
    for &node in view.addresses.keys() {
        let url = view.member_url(node);
        let Some(host) = url_host(&url).filter(|host| dns_name(host).is_ok()) else { continue };
        let is_wanted = view.configured_url(node).is_some() || host.ends_with(&format!(".{domain}"));
        // One refused name fails the whole order, which must not cost the cluster its certificate.
        let is_risk = is_urgent && acme.refused.contains(host);
        if is_wanted && !is_risk && (view.reachable.contains(&node) || (is_covered(host) && !is_urgent)) {
            names.insert(host.to_owned());
        }
    }
    (is_urgent || !names.iter().all(|name| is_covered(name))).then_some(names)
}

/// One attempt to get a certificate, with its copy of the record.
pub(super) struct Attempt {
    records: Arc<Records>,
    http: Http,
    names: BTreeSet<String>,
    revision: u64,
    public: PublicCertificate,
    acme: Acme,
    keys: CertificateKeys,
}

impl Attempt {
    /// The attempt that this node should begin or continue now.
    pub(super) fn due(view: &View, records: &Arc<Records>, outbound: &Arc<Outbound>) -> Option<Attempt> {
        let names = names_to_order(view).filter(|_| view.is_leader)?;
        let cluster_ca = view.cluster_ca?.0;
        let keys = view.public.secret.clone().or_else(|| view.public.is_secret_lost.then(CertificateKeys::default))?;
        let public = view.public.value.clone()?;
        let mut acme = view.acme()?.clone();
        // A longer wait was computed from a wrong clock.
        let is_waiting = (1..=2 * RETRY_AFTER_MS_MAX).contains(&acme.next_attempt_ms.saturating_sub(view.now_ms));
        if !is_waiting {
            let first_ms = test_switch("ACME_BACKOFF_MS").and_then(|ms| ms.parse().ok()).unwrap_or(BACKOFF_MS_MIN);
            acme.next_attempt_ms = view.now_ms + (first_ms << acme.attempts.min(8)).min(BACKOFF_MS_MAX);
            acme.attempts = acme.attempts.saturating_add(1);
            acme.error = None;
        } else if acme.order.is_none() || acme.error.is_some() {
            return None;
        }
        if view.acme_thumbprint().is_none() {
            acme = Acme { cluster_ca, thumbprint: None, order: None, ..acme };
        }
        let http = Http { outbound: outbound.clone(), now_ms: view.now_ms, retry_after_ms: Arc::default() };
        Some(Attempt { records: records.clone(), http, names, revision: view.public.revision, public, acme, keys })
    }

    /// Runs the attempt, and commits its outcome.
    ///
    /// # Errors
    /// The record cannot be written, as when an operator or a new leader has changed it.
    pub(super) async fn run(mut self) -> Result<(), String> {
        self.commit().await?;
        tracing::info!(names = ?self.names, directory = self.acme.directory, "ordering a certificate");
        // The library panics on a malformed URL in the directory.
        let order = AssertUnwindSafe(self.order_with_retries())
            .catch_unwind()
            .map(|result| result.unwrap_or_else(|_| Err("the CA's answer is malformed".into())));
        let ordered = tokio::time::timeout(ATTEMPT_TIMEOUT, order).await;
        match ordered.unwrap_or_else(|_| Err("the CA has not finished the order in time".into())) {
            Ok(()) => tracing::info!("installing the new certificate"),
            Err(error) => {
                let error = printable(error.to_string().trim_start_matches("API error: "));
                tracing::warn!(error, "cannot get a certificate");
                // Whatever has failed twice, a new order with only the shared name is the likeliest to work.
                if self.acme.attempts >= 2 {
                    self.acme.order = None;
                    self.acme.refused.extend(self.names.iter().cloned());
                }
                let asked_ms = self.http.now_ms + self.http.retry_after_ms.load(Relaxed);
                self.acme.next_attempt_ms = self.acme.next_attempt_ms.max(asked_ms);
                self.acme.error = Some(error);
            }
        }
        self.commit().await
    }

    async fn commit(&mut self) -> Result<(), String> {
        self.public.acme = Some(self.acme.clone());
        self.records.write(self.revision, &self.public, &self.keys).await?;
        self.revision += 1;
        Ok(())
    }

    async fn order_with_retries(&mut self) -> Result<(), BoxError> {
        loop {
            let Err(error) = self.order().await else { return Ok(()) };
            match error.downcast_ref().and_then(problem_type) {
                // The library gives up after three in a row.
                Some("badNonce") => {
                    tokio::time::sleep(POLL_INTERVAL).await;
                    continue;
                }
                Some("accountDoesNotExist" | "unauthorized") if self.acme.order.is_none() => {
                    self.acme.thumbprint = None
                }
                _ => {}
            }
            return Err(error);
        }
    }

    /// Continues from the last committed step.
    async fn order(&mut self) -> Result<(), BoxError> {
        let account = self.account().await?;
        let mut order = match self.acme.order.clone() {
            Some(url) => account.order(url).await?,
            None => {
                let names = Vec::from_iter(self.names.iter().cloned().map(Identifier::Dns));
                let order = account.new_order(&NewOrder::new(&names)).await?;
                self.acme.order = Some(order.url().into());
                self.keys.next_leaf = new_key()?.serialize_der();
                self.commit().await?;
                order
            }
        };
        loop {
            let names = self.authorize(&mut order).await?;
            match order.state().status {
                OrderStatus::Pending | OrderStatus::Processing => tokio::time::sleep(POLL_INTERVAL).await,
                OrderStatus::Ready => {
                    let mut request = CertificateParams::new(names)?;
                    request.distinguished_name = DistinguishedName::new();
                    let key = KeyPair::try_from(&self.keys.next_leaf[..])?;
                    order.finalize_csr(request.serialize_request(&key)?.der()).await?;
                    tokio::time::sleep(POLL_INTERVAL).await;
                }
                OrderStatus::Valid => return self.install(&order.certificate().await?.unwrap_or_default(), &names),
                OrderStatus::Invalid => {
                    self.acme.order = None;
                    return Err("the order has expired, or the CA has refused it".into());
                }
            }
            order.refresh().await?;
        }
    }

    async fn account(&mut self) -> Result<Account, BoxError> {
        let builder = || Account::builder_with_http(Box::new(self.http.clone()));
        if let Ok(credentials) = serde_json::from_str(&self.keys.account) {
            let old = builder().from_credentials(credentials).await?;
            if self.acme.thumbprint.is_some() {
                return Ok(old);
            }
            // The CA remembers its authorizations for weeks.
            match old.deactivate().await {
                Err(error) if !matches!(problem_type(&error), Some("accountDoesNotExist" | "unauthorized")) => {
                    return Err(error.into());
                }
                _ => {}
            }
        }
        let contact = self.acme.contact.as_ref().map(|address| format!("mailto:{address}"));
        let contact = contact.as_deref();
        let new =
            NewAccount { contact: contact.as_slice(), terms_of_service_agreed: true, only_return_existing: false };
        let (account, credentials) = builder().create(&new, self.acme.directory.clone(), None).await?;
        self.acme.thumbprint = Some(account.key_thumbprint().into());
        self.keys.account = serde_json::to_string(&credentials)?;
        self.commit().await?;
        Ok(account)
    }

    /// Asks the CA to validate the names of an order that it has not begun with, and returns all its names.
    async fn authorize(&mut self, order: &mut Order) -> Result<Vec<String>, BoxError> {
        let mut authorizations = order.authorizations();
        let mut names = Vec::new();
        let mut refusals = Vec::new();
        while let Some(mut authorization) = authorizations.next().await.transpose()? {
            let name = authorization.identifier().to_string();
            let status = authorization.status;
            if let Some(problem) = authorization.challenges.iter().find_map(|challenge| challenge.error.as_ref()) {
                refusals.push(format!("{name} ({})", problem.detail.as_deref().unwrap_or_default()));
                self.acme.refused.extend(self.names.get(&name).cloned());
            } else if status == AuthorizationStatus::Pending {
                let mut challenge =
                    authorization.challenge(ChallengeType::Http01).ok_or("the CA does not offer HTTP-01")?;
                if challenge.status == ChallengeStatus::Pending {
                    challenge.set_ready().await?;
                }
            }
            names.push(name);
        }
        if refusals.is_empty() {
            return Ok(names);
        }
        self.acme.order = None;
        Err(format!(
            "open port 80, and remove every address from DNS that has no running server. The CA cannot validate {}",
            refusals.join(", ")
        )
        .into())
    }

    fn install(&mut self, pem: &str, names: &[String]) -> Result<(), BoxError> {
        self.acme.order = None;
        if pem.len() > CLUSTER_RECORD_BYTES_MAX {
            return Err("the CA's certificate is too long".into());
        }
        let chain = CertificateDer::pem_slice_iter(pem.as_bytes()).map(|der| der.map(|der| der.to_vec()));
        let new = PublicCertificate {
            chain: chain.collect::<Result<_, _>>()?,
            issued_under: Some(self.acme.cluster_ca),
            ..self.public.clone()
        };
        let keys = CertificateKeys { leaf: std::mem::take(&mut self.keys.next_leaf), ..self.keys.clone() };
        let leaf = new.certified_key(&keys).and(new.chain.first()).ok_or("the CA has sent an unusable certificate")?;
        // Such a certificate would be replaced at once, and again without end.
        if !names.iter().chain([&new.name]).all(|name| covers(leaf, name)) {
            return Err("the CA's certificate lacks a name".into());
        }
        if validity_ms(leaf)
            .is_none_or(|valid| is_due(&valid, self.http.now_ms) || valid.start > self.http.now_ms + BACKOFF_MS_MIN)
        {
            return Err("the CA's certificate is not valid yet, or nearly expired: check the servers' clocks".into());
        }
        // If a name is still missing, the backoff goes on.
        if self.acme.refused.iter().chain(&self.names).all(|name| covers(leaf, name)) {
            self.acme.attempts = 0;
            self.acme.next_attempt_ms = 0;
        }
        self.acme.refused.clear();
        self.public = new;
        self.keys = keys;
        Ok(())
    }
}

/// The type of an error of the CA (RFC 8555, section 6.7).
fn problem_type(error: &Error) -> Option<&str> {
    let Error::Api(problem) = error else { return None };
    problem.r#type.as_deref()?.rsplit(':').next()
}

/// Gives the library our HTTP client.
#[derive(Clone)]
struct Http {
    outbound: Arc<Outbound>,
    /// Cluster time at which the attempt began.
    now_ms: u64,
    /// The `Retry-After` of the last response, which the library's errors lack.
    retry_after_ms: Arc<AtomicU64>,
}

impl HttpClient for Http {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let Http { outbound, now_ms, retry_after_ms } = self.clone();
        let (head, body) = request.into_parts();
        Box::pin(async move {
            let failed = |text: String| Error::Other(text.into());
            let Ok(body) = body.collect().await;
            if head.uri.scheme_str() != Some("https") {
                return Err(failed("the CA has sent a URL without HTTPS".into()));
            }
            let url = head.uri.clone();
            let mut response = outbound.send(Request::from_parts(head, body.to_bytes())).await.map_err(failed)?;
            let delay_ms = retry_after(response.headers(), now_ms).unwrap_or_default().as_millis();
            retry_after_ms.store(delay_ms.min(RETRY_AFTER_MS_MAX.into()) as u64, Relaxed);
            // The library panics on a huge value.
            response.headers_mut().remove(RETRY_AFTER);
            if !response.status().is_success() && !response.body().starts_with(b"{") {
                return Err(failed(format!("{url} has answered {}", response.status())));
            }
            Ok(response.map(Full::new).into())
        })
    }
}
