//! The cluster as browsers see it.

use std::sync::Arc;

use node_consensus::trust::web_ca::covers;
use rustls::pki_types::CertificateDer;
use rustls::sign::CertifiedKey;

/// URLs, host names and certificates under which this node serves browsers. It changes with the members, a renewal and
/// a reload.
#[derive(Debug, Clone, Default)]
pub struct Site {
    /// Base URL to print and to put in links, without a trailing slash: `https://samira-1a2b.local:5555`.
    pub url: String,
    /// Plain HTTP URL of the trust page, at which links start. `None` unless a browser needs the web root for `url`.
    pub trust_url: Option<String>,
    /// `HOST:PORT` of `url`, if all clients can use it in place of the members' addresses.
    pub shared_address: Option<String>,
    /// Base URL of each member, in the same form: its `--web-url`, or else one made from its address.
    pub urls: Vec<String>,
    /// Every name and IP address that is the cluster's own, for the Host and Origin checks. They are in lower case,
    /// without a port, and without brackets.
    pub hosts: Vec<String>,
    /// Those of `hosts` that exist for browsers, unlike the members' addresses, which other clients use too.
    pub names: Vec<String>,
    /// The cluster's certificate from a public CA, unless this node has `--web-cert`.
    pub public: Option<Arc<CertifiedKey>>,
    /// Thumbprint of the ACME account, with which this node answers challenges.
    pub acme_thumbprint: Option<String>,
    /// Chain and key for other names. `None` on a loopback cluster, and until a new node has the cluster CA's key.
    pub certificate: Option<Arc<CertifiedKey>>,
    /// Root of the web CA, which devices install. `None` with an operator's certificate, and on a loopback cluster.
    pub root: Option<CertificateDer<'static>>,
}

impl Site {
    /// The public certificate, if it is valid for `host`.
    pub fn public_for(&self, host: &str) -> Option<&Arc<CertifiedKey>> {
        self.public.as_ref().filter(|public| public.cert.first().is_some_and(|leaf| covers(leaf, host)))
    }

    /// The certificate for a browser that asks for `host`.
    pub fn certificate_for(&self, host: &str) -> Option<&Arc<CertifiedKey>> {
        self.public_for(host).or(self.certificate.as_ref())
    }
}
