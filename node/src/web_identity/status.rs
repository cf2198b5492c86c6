//! The description of a node's URLs and certificates that `node web` shows to an operator.

use node_base::env::day;
use node_base::host::url_host;
use node_base::program::NODE;
use node_consensus::trust::web_ca::{covers, sha256, validity_ms};
use serde::{Deserialize, Serialize};

use super::acme::names_to_order;
use super::view::{Leaf, Source, View};
use crate::cluster_records::RecordId;

/// The answer to `node web show`. Times are in milliseconds since 1970, UTC.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebStatus {
    /// The base URL that people should open in a browser; see [`Site::url`](super::Site::url).
    pub url: String,
    /// The base URLs of the individual members; see [`Site::urls`](super::Site::urls).
    pub urls: Vec<String>,
    /// The HTTPS URLs in `url` and `urls` for whose host names this node's certificate is not valid.
    pub uncovered: Vec<String>,
    /// When the certificate that this node presents for `url` expires; `None` if there is no certificate.
    pub expires_ms: Option<u64>,
    /// Where the certificate that this node presents for `url` comes from; `None` if there is no certificate.
    pub source: Option<Source>,
    /// The state of the built-in ACME client; `None` if that client is turned off.
    pub acme: Option<AcmeStatus>,
    /// Whether an external ACME client on this machine should get a new certificate now, as `node web due` reports.
    /// Only the leader says so, so that a script which runs on every server orders a single certificate.
    pub due: bool,
    /// SHA-256 fingerprint of the web CA's root certificate; `None` if this node does not use the web CA.
    pub root_sha256: Option<String>,
    /// Plain HTTP URL of the page from which devices install the web CA's root certificate; `None` if this node does not
    /// use the web CA, or the cluster has a public certificate.
    pub trust_url: Option<String>,
    /// The DNS names and IP networks for which the web CA's root may issue certificates (its name constraints).
    pub permitted: Vec<String>,
    /// The DNS names and IP networks that a new root would permit, if `node web rotate` were run on this node now.
    pub configured: Vec<String>,
    /// Descriptions of the faults that an operator has to fix, each with its remedy.
    pub warnings: Vec<String>,
}

/// The state of the built-in ACME client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcmeStatus {
    /// URL of the ACME directory of the certificate authority.
    pub directory: String,
    /// The DNS names for which a new certificate has to be ordered; empty if the present certificate is sufficient.
    pub ordering: Vec<String>,
    /// Why the last attempt to order the needed certificate has failed; `None` if no attempt has failed, or one is running.
    pub error: Option<String>,
    /// Earliest time of the next attempt, in milliseconds since 1970.
    pub next_attempt_ms: u64,
}

impl WebStatus {
    pub(super) fn of(view: &View) -> WebStatus {
        let site = view.site();
        // A certificate is presented only if this node has its private key too.
        let host_with_key = url_host(&site.url).filter(|host| site.certificate_for(host).is_some());
        let leaf = host_with_key.and_then(|host| view.leaf(host));
        let has_public_certificate = view.public.value.is_some();
        let is_renewed_externally = view.acme().is_none() && !view.is_unreadable(RecordId::PublicCertificate);

        let mut all_warnings: Vec<String> = view.unreadable.iter().map(ToString::to_string).collect();
        all_warnings.extend(warnings(view));

        WebStatus {
            uncovered: uncovered_urls(&site.url, &site.urls, leaf),
            expires_ms: leaf.and_then(|leaf| validity_ms(leaf.der)).map(|validity| validity.end),
            source: leaf.map(|leaf| leaf.source),
            acme: acme_status(view),
            due: view.is_leader && is_renewed_externally && view.is_public_certificate_due(),
            root_sha256: site.root.as_deref().map(sha256),
            trust_url: (site.root.is_some() && !has_public_certificate).then(|| view.trust_url()),
            permitted: view.ca().map(|ca| ca.constraints.list()).unwrap_or_default(),
            configured: view.new_constraints().list(),
            warnings: all_warnings,
            url: site.url,
            urls: site.urls,
        }
    }
}

/// The HTTPS URLs for which `leaf` is not valid: first those of the members, then the `main_url`.
fn uncovered_urls(main_url: &str, member_urls: &[String], leaf: Option<Leaf<'_>>) -> Vec<String> {
    let is_covered = |url: &str| leaf.zip(url_host(url)).is_some_and(|(leaf, host)| covers(leaf.der, host));
    let all_urls = member_urls.iter().map(String::as_str).filter(|&url| url != main_url).chain([main_url]);
    all_urls.filter(|url| url.starts_with("https:") && !is_covered(url)).map(str::to_owned).collect()
}

/// Describes the faults of the certificates, including a failed ACME order, each with its remedy.
pub(super) fn warnings(view: &View) -> Vec<String> {
    let mut warnings = view.warnings();
    if let Some(AcmeStatus { error: Some(error), next_attempt_ms, .. }) = acme_status(view) {
        warnings.push(format!(
            "cannot get a certificate: {error}. The next attempt is at {}, or with `{NODE} web acme enable`",
            day(next_attempt_ms)
        ));
    }
    warnings
}

fn acme_status(view: &View) -> Option<AcmeStatus> {
    let acme = view.acme()?;
    let names = names_to_order(view);
    Some(AcmeStatus {
        directory: acme.directory.clone(),
        // An old error is of no interest once no certificate is needed.
        error: if names.is_some() { acme.error.clone() } else { None },
        ordering: names.unwrap_or_default().into_iter().collect(),
        next_attempt_ms: acme.next_attempt_ms,
    })
}
