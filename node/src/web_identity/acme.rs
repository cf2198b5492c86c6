//! The built-in ACME client, which orders the cluster's public certificate with the HTTP-01 challenge (RFC 8555, ADR 65).
//!
//! Only the leader orders. It writes the result of each step to the cluster record before it takes the next step, so a new
//! leader can continue an order, and a restart does not reset the backoff that keeps the cluster within the CA's rate
//! limits. Any node can answer the CA's challenge, because that needs only the thumbprint of the account's key.

use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures_util::FutureExt as _;
use http::header::RETRY_AFTER;
use http::{Request, StatusCode, Uri};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeStatus, ChallengeType, Error, HttpClient,
    Identifier, NewAccount, NewOrder, Order, OrderStatus, Problem,
};
use node_base::host::{dns_name, url_host};
use node_base::tunables::test_switch;
use node_consensus::trust::ca::{CaError, new_key};
use node_consensus::trust::web_ca::{covers, validity_ms};
use rcgen::{CertificateParams, DistinguishedName, KeyPair};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::{self, PemObject as _};
use wire::limits::CLUSTER_RECORD_BYTES_MAX;

use super::record::{Acme, CertificateKeys, PublicCertificate};
use super::view::{View, is_renewal_due};
use crate::cluster_records::{RecordError, Records};
use crate::network::outbound::{Outbound, printable, retry_after};

/// Delay between the first attempt and the second, in milliseconds. It doubles with each further attempt. Let's Encrypt
/// allows five failed validations an hour.
const BACKOFF_MS_MIN: u64 = 15 * 60 * 1000;

/// Upper limit of the delay between two attempts, in milliseconds, unless the CA asks for a longer delay.
const BACKOFF_MS_MAX: u64 = 6 * 60 * 60 * 1000;

/// Longest `Retry-After` delay that is honoured, in milliseconds. The longest rate limits of Let's Encrypt last a week.
const RETRY_AFTER_MS_MAX: u64 = 7 * 24 * 60 * 60 * 1000;

/// A new certificate is accepted even if its validity begins up to this many milliseconds after the start of the attempt.
const CLOCK_TOLERANCE_MS: u64 = 15 * 60 * 1000;

/// Interval at which the CA is asked for the state of an unfinished order.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Timeout of a whole attempt to get a certificate, from creating the account to downloading the chain.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(120);

/// The DNS names for the next certificate; `None` if ACME is off, or if the present certificate is sufficient.
///
/// A certificate has the name that all nodes share, and the host names of individual members. An order is *urgent* if the
/// shared name has no certificate, or its certificate is due for renewal. Otherwise an order only adds members' names.
pub(super) fn names_to_order(view: &View) -> Option<BTreeSet<String>> {
    let acme = view.acme()?;
    let shared_name = &view.public.value.as_ref()?.name;
    let is_covered = |host: &str| view.public_leaf().is_some_and(|leaf| covers(leaf, host));
    let is_urgent = !is_covered(shared_name) || view.is_public_certificate_due();
    let domain_suffix = format!(".{}", parent_domain(shared_name));

    let mut names = BTreeSet::from([shared_name.clone()]);
    for &node in view.addresses.keys() {
        let url = view.member_url(node);
        let Some(host) = url_host(&url).filter(|host| dns_name(host).is_ok()) else { continue };

        // A member's address may be an internal name, which the CA cannot validate. Unless the operator has set the name
        // with `--web-url`, it is included only if it is in the same domain as the shared name.
        if view.configured_url(node).is_none() && !host.ends_with(&domain_suffix) {
            continue;
        }
        // A single name that fails validation fails the whole order. An urgent order therefore leaves out the names of
        // unreachable members, and names that have failed before.
        let is_reachable = view.reachable.contains(&node);
        let is_included =
            if is_urgent { is_reachable && !acme.refused.contains(host) } else { is_reachable || is_covered(host) };
        if is_included {
            names.insert(host.to_owned());
        }
    }

    let needs_certificate = is_urgent || !names.iter().all(|name| is_covered(name));
    needs_certificate.then_some(names)
}

/// Removes the first label from a DNS name, so that `chat.example.org` becomes `example.org`. A name with only two labels
/// is returned unchanged.
fn parent_domain(name: &str) -> &str {
    match name.split_once('.') {
        Some((_, parent)) if parent.contains('.') => parent,
        _ => name,
    }
}

/// Why an attempt has ended without a certificate. The text is stored in the cluster record and shown to operators.
#[derive(Debug, thiserror::Error)]
enum OrderError {
    #[error("{}", describe_acme_error(.0))]
    Acme(#[from] Error),
    #[error(transparent)]
    Record(#[from] RecordError),
    #[error(transparent)]
    NewKey(#[from] CaError),
    #[error(transparent)]
    SigningRequest(#[from] rcgen::Error),
    #[error(transparent)]
    Credentials(#[from] serde_json::Error),
    #[error(transparent)]
    Chain(#[from] pem::Error),
    #[error("the CA's answer is malformed")]
    MalformedAnswer,
    #[error("the CA has not finished the order in time")]
    TimedOut,
    #[error("the order has expired, or the CA has refused it")]
    OrderInvalid,
    #[error("the CA does not offer HTTP-01")]
    NoHttpChallenge,
    #[error(
        "open port 80, and remove every address from DNS that has no running server. The CA cannot validate {}",
        .0.iter().map(|failed| format!("{} ({})", failed.name, failed.detail)).collect::<Vec<_>>().join(", ")
    )]
    Validation(Vec<FailedValidation>),
    #[error("the CA's certificate is too long")]
    CertificateTooLong,
    #[error("the CA has sent an unusable certificate")]
    CertificateUnusable,
    #[error("the CA's certificate lacks a name")]
    CertificateLacksName,
    #[error("the CA's certificate is not valid yet, or nearly expired: check the servers' clocks")]
    CertificateNotCurrent,
}

/// A DNS name whose HTTP-01 challenge has failed.
#[derive(Debug)]
struct FailedValidation {
    name: String,
    /// The CA's explanation of the failure.
    detail: String,
}

/// One attempt to get a certificate. It works on a copy of the cluster record, and writes that copy back after each step.
pub(super) struct Attempt {
    records: Arc<Records>,
    http: Http,
    /// The DNS names to put into a new order.
    names: BTreeSet<String>,
    /// The revision of the cluster record that the next write replaces.
    revision: u64,
    public: PublicCertificate,
    /// The working copy of [`PublicCertificate::acme`].
    acme: Acme,
    keys: CertificateKeys,
}

impl Attempt {
    /// The attempt that this node should begin or continue now. Returns `None` if this node is not the leader, no
    /// certificate is needed, the keys cannot be decrypted yet, or the backoff after a failure has not ended.
    pub(super) fn due(view: &View, records: &Arc<Records>, outbound: &Arc<Outbound>) -> Option<Attempt> {
        if !view.is_leader || view.public.awaits_key() {
            return None;
        }
        let names = names_to_order(view)?;
        let cluster_ca = view.cluster_ca?.0;
        let public = view.public.value.clone()?;
        let mut acme = view.acme()?.clone();

        // A wait that is much longer than any backoff was computed from a wrong clock, and is ignored.
        let wait_ms = acme.next_attempt_ms.saturating_sub(view.now_ms);
        let is_backing_off = (1..=2 * RETRY_AFTER_MS_MAX).contains(&wait_ms);
        let was_interrupted = acme.order.is_some() && acme.error.is_none();
        if !is_backing_off {
            // The backoff starts now and not after a failure, so that it also applies if this process crashes.
            acme.next_attempt_ms = view.now_ms + backoff_ms(acme.attempts);
            acme.attempts = acme.attempts.saturating_add(1);
            acme.error = None;
        } else if !was_interrupted {
            return None;
        }

        let needs_new_account = view.acme_thumbprint().is_none();
        if needs_new_account {
            acme = Acme { cluster_ca, thumbprint: None, order: None, ..acme };
        }
        Some(Attempt {
            records: records.clone(),
            http: Http { outbound: outbound.clone(), now_ms: view.now_ms, retry_after_ms: Arc::default() },
            names,
            revision: view.public.revision,
            public,
            acme,
            keys: view.public.secret.clone().unwrap_or_default(),
        })
    }

    /// Runs the attempt, and writes its outcome, which is a new certificate or an error text, to the cluster record.
    ///
    /// # Errors
    /// The record cannot be written, for example because an operator or a new leader has changed it meanwhile.
    pub(super) async fn run(mut self) -> Result<(), RecordError> {
        self.commit().await?;
        tracing::info!(names = ?self.names, directory = self.acme.directory, "ordering a certificate");

        // instant-acme panics if the CA's directory contains a malformed URL.
        let order = AssertUnwindSafe(self.order_with_retries()).catch_unwind();
        let result = match tokio::time::timeout(ATTEMPT_TIMEOUT, order).await {
            Ok(Ok(result)) => result,
            Ok(Err(_panic)) => Err(OrderError::MalformedAnswer),
            Err(_elapsed) => Err(OrderError::TimedOut),
        };
        match result {
            Ok(()) => tracing::info!("installing the new certificate"),
            Err(error) => self.note_failure(&error),
        }
        self.commit().await
    }

    /// Stores the error in the working copy, and extends the backoff if the CA has asked for that.
    fn note_failure(&mut self, error: &OrderError) {
        let error = printable(&error.to_string());
        tracing::warn!(error, "cannot get a certificate");
        // After two failures of any kind, start over with the simplest order, which has only the shared name.
        if self.acme.attempts >= 2 {
            self.acme.order = None;
            self.acme.refused.extend(self.names.iter().cloned());
        }
        let requested_ms = self.http.now_ms + self.http.retry_after_ms.load(Relaxed);
        self.acme.next_attempt_ms = self.acme.next_attempt_ms.max(requested_ms);
        self.acme.error = Some(error);
    }

    /// Writes the working copy to the cluster record.
    async fn commit(&mut self) -> Result<(), RecordError> {
        self.public.acme = Some(self.acme.clone());
        self.records.write(self.revision, &self.public, &self.keys).await?;
        self.revision += 1;
        Ok(())
    }

    /// Runs [`Attempt::order`], and repeats it for as long as the CA rejects the request's anti-replay nonce.
    async fn order_with_retries(&mut self) -> Result<(), OrderError> {
        loop {
            let result = self.order().await;
            let Err(OrderError::Acme(error)) = &result else { return result };
            // instant-acme retries after a bad nonce too, but gives up after three in a row.
            if problem_type(error) == Some("badNonce") {
                tokio::time::sleep(POLL_INTERVAL).await;
                continue;
            }
            if is_account_gone(error) && self.acme.order.is_none() {
                // Without a thumbprint, the next attempt creates a new account.
                self.acme.thumbprint = None;
            }
            return result;
        }
    }

    /// Takes an order from the last step that was written to the record up to the installation of the certificate.
    async fn order(&mut self) -> Result<(), OrderError> {
        let account = self.account().await?;
        let mut order = match self.acme.order.clone() {
            Some(url) => account.order(url).await?,
            None => self.new_order(&account).await?,
        };
        loop {
            let names = self.authorize(&mut order).await?;
            match order.state().status {
                OrderStatus::Pending | OrderStatus::Processing => {}
                OrderStatus::Ready => self.finalize(&mut order, names).await?,
                OrderStatus::Valid => return self.install(&order.certificate().await?.unwrap_or_default(), &names),
                OrderStatus::Invalid => {
                    self.acme.order = None;
                    return Err(OrderError::OrderInvalid);
                }
            }
            tokio::time::sleep(POLL_INTERVAL).await;
            order.refresh().await?;
        }
    }

    /// Places a new order, and writes its URL and the private key for its certificate to the record.
    async fn new_order(&mut self, account: &Account) -> Result<Order, OrderError> {
        let identifiers: Vec<_> = self.names.iter().cloned().map(Identifier::Dns).collect();
        let order = account.new_order(&NewOrder::new(&identifiers)).await?;
        self.keys.next_leaf = new_key()?.serialize_der();
        self.acme.order = Some(order.url().into());
        self.commit().await?;
        Ok(order)
    }

    /// Sends the certificate signing request for an order whose `names` have all been validated.
    async fn finalize(&self, order: &mut Order, names: Vec<String>) -> Result<(), OrderError> {
        let mut params = CertificateParams::new(names)?;
        params.distinguished_name = DistinguishedName::new();
        let key = KeyPair::try_from(&self.keys.next_leaf[..])?;
        order.finalize_csr(params.serialize_request(&key)?.der()).await?;
        Ok(())
    }

    /// Returns the cluster's ACME account. If the record has no thumbprint, this deactivates any old account, creates a new
    /// one, and writes that to the record.
    async fn account(&mut self) -> Result<Account, OrderError> {
        let builder = || Account::builder_with_http(Box::new(self.http.clone()));
        if let Ok(credentials) = serde_json::from_str(&self.keys.account) {
            let stored = builder().from_credentials(credentials).await?;
            if self.acme.thumbprint.is_some() {
                return Ok(stored);
            }
            // The CA remembers an account's validated names for weeks, so a thief of the old account's key could get
            // certificates without passing a challenge.
            if let Err(error) = stored.deactivate().await
                && !is_account_gone(&error)
            {
                return Err(error.into());
            }
        }

        let contact = self.acme.contact.as_ref().map(|address| format!("mailto:{address}"));
        let contact = contact.as_deref();
        let request =
            NewAccount { contact: contact.as_slice(), terms_of_service_agreed: true, only_return_existing: false };
        let (account, credentials) = builder().create(&request, self.acme.directory.clone(), None).await?;
        self.keys.account = serde_json::to_string(&credentials)?;
        self.acme.thumbprint = Some(account.key_thumbprint().into());
        self.commit().await?;
        Ok(account)
    }

    /// Asks the CA to run each HTTP-01 challenge of the order that has not started yet. Returns all names in the order. If
    /// a challenge has failed, it abandons the order and returns an error.
    async fn authorize(&mut self, order: &mut Order) -> Result<Vec<String>, OrderError> {
        let mut authorizations = order.authorizations();
        let mut names = Vec::new();
        let mut failures = Vec::new();
        while let Some(mut authorization) = authorizations.next().await.transpose()? {
            let name = authorization.identifier().to_string();
            let status = authorization.status;
            if let Some(problem) = authorization.challenges.iter().find_map(|challenge| challenge.error.as_ref()) {
                let detail = problem.detail.clone().unwrap_or_default();
                failures.push(FailedValidation { name: name.clone(), detail });
                if self.names.contains(&name) {
                    self.acme.refused.insert(name.clone());
                }
            } else if status == AuthorizationStatus::Pending {
                let mut challenge =
                    authorization.challenge(ChallengeType::Http01).ok_or(OrderError::NoHttpChallenge)?;
                // A quick CA reports a failed validation in its response already. The next poll finds the same failure in
                // the challenge, and handles it above.
                if challenge.status == ChallengeStatus::Pending
                    && let Err(error) = challenge.set_ready().await
                    && !is_failed_validation(&error)
                {
                    return Err(error.into());
                }
            }
            names.push(name);
        }
        if !failures.is_empty() {
            self.acme.order = None;
            return Err(OrderError::Validation(failures));
        }
        Ok(names)
    }

    /// Checks the PEM chain that the CA has issued for `ordered_names`, and puts it into the working copy of the record.
    fn install(&mut self, pem: &str, ordered_names: &[String]) -> Result<(), OrderError> {
        self.acme.order = None;
        if pem.len() > CLUSTER_RECORD_BYTES_MAX {
            return Err(OrderError::CertificateTooLong);
        }
        let chain = CertificateDer::pem_slice_iter(pem.as_bytes()).map(|der| der.map(|der| der.to_vec()));
        let public = PublicCertificate {
            chain: chain.collect::<Result<_, _>>()?,
            issued_under: Some(self.acme.cluster_ca),
            ..self.public.clone()
        };
        let keys = CertificateKeys { leaf: std::mem::take(&mut self.keys.next_leaf), ..self.keys.clone() };
        let (Some(leaf), Some(_)) = (public.chain.first(), public.certified_key(&keys)) else {
            return Err(OrderError::CertificateUnusable);
        };

        // A certificate that fails the next two checks would need replacing at once, so installing it would start an endless
        // series of orders.
        if !ordered_names.iter().chain([&public.name]).all(|name| covers(leaf, name)) {
            return Err(OrderError::CertificateLacksName);
        }
        let now_ms = self.http.now_ms;
        let is_current = validity_ms(leaf).is_some_and(|validity| {
            validity.start <= now_ms + CLOCK_TOLERANCE_MS && !is_renewal_due(&validity, now_ms)
        });
        if !is_current {
            return Err(OrderError::CertificateNotCurrent);
        }

        // If the order has left out a member's name, the backoff stays in force for the order that adds the name.
        let has_all_names = self.acme.refused.iter().chain(&self.names).all(|name| covers(leaf, name));
        if has_all_names {
            self.acme.attempts = 0;
            self.acme.next_attempt_ms = 0;
        }
        self.acme.refused.clear();
        self.public = public;
        self.keys = keys;
        Ok(())
    }
}

/// The time from the start of an attempt to the start of the next, in milliseconds, after `earlier_attempts` have failed.
fn backoff_ms(earlier_attempts: u32) -> u64 {
    let first_ms = test_switch("ACME_BACKOFF_MS").and_then(|ms| ms.parse().ok()).unwrap_or(BACKOFF_MS_MIN);
    (first_ms << earlier_attempts.min(8)).min(BACKOFF_MS_MAX)
}

/// The last part of the type URN of an error response from the CA, such as `badNonce` (RFC 8555, section 6.7). Returns
/// `None` for errors that are not such a response.
fn problem_type(error: &Error) -> Option<&str> {
    let Error::Api(problem) = error else { return None };
    problem.r#type.as_deref()?.rsplit(':').next()
}

/// Whether an error response may mean that the CA has deleted or deactivated the cluster's account.
fn is_account_gone(error: &Error) -> bool {
    matches!(problem_type(error), Some("accountDoesNotExist" | "unauthorized"))
}

/// Whether an error has one of the types with which a CA reports that it could not validate a name (RFC 8555, section 6.7).
fn is_failed_validation(error: &Error) -> bool {
    matches!(problem_type(error), Some("connection" | "dns" | "incorrectResponse" | "tls"))
}

/// Describes an error of instant-acme for an operator. For an error response, the CA's own explanation comes first.
fn describe_acme_error(error: &Error) -> String {
    let Error::Api(Problem { detail: Some(detail), r#type, subproblems, .. }) = error else { return error.to_string() };
    let mut text = detail.clone();
    if let Some(urn) = r#type {
        text.push_str(&format!(" ({urn})"));
    }
    for subproblem in subproblems {
        text.push_str(&format!("; {subproblem}"));
    }
    text
}

/// An adapter through which instant-acme sends its requests with the node's [`Outbound`] client.
#[derive(Clone)]
struct Http {
    outbound: Arc<Outbound>,
    /// The cluster time at which the attempt began, in milliseconds since 1970.
    now_ms: u64,
    /// The delay in the `Retry-After` header of the last response, in milliseconds. It is recorded here because the errors
    /// of instant-acme do not include it.
    retry_after_ms: Arc<AtomicU64>,
}

/// Why the [`Http`] adapter has refused a request or a response.
#[derive(Debug, thiserror::Error)]
enum HttpError {
    #[error("the CA has sent a URL without HTTPS")]
    NotHttps,
    /// The response has an error status, and its body is not an ACME problem document in JSON.
    #[error("{url} has answered {status}")]
    Status { url: Uri, status: StatusCode },
}

impl HttpClient for Http {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let Http { outbound, now_ms, retry_after_ms } = self.clone();
        let (head, body) = request.into_parts();
        Box::pin(async move {
            let Ok(body) = body.collect().await;
            let url = head.uri.clone();
            if url.scheme_str() != Some("https") {
                return Err(Error::Other(HttpError::NotHttps.into()));
            }
            let request = Request::from_parts(head, body.to_bytes());
            let mut response = outbound.send(request).await.map_err(|error| Error::Other(error.into()))?;

            let delay_ms = retry_after(response.headers(), now_ms).unwrap_or_default().as_millis();
            retry_after_ms.store(delay_ms.min(RETRY_AFTER_MS_MAX.into()) as u64, Relaxed);
            // The header is removed because instant-acme panics if its value is huge.
            response.headers_mut().remove(RETRY_AFTER);

            let status = response.status();
            if !status.is_success() && !response.body().starts_with(b"{") {
                return Err(Error::Other(HttpError::Status { url, status }.into()));
            }
            Ok(response.map(Full::new).into())
        })
    }
}
