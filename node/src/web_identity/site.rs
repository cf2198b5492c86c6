//! The cluster as browsers see it.

use std::sync::Arc;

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
    /// Base URL of each member, in the same form: its `--web-url`, or else one made from its address.
    pub urls: Vec<String>,
    /// Every name and IP address that is the cluster's own, for the Host and Origin checks. They are in lower case,
    /// without a port, and without brackets.
    pub hosts: Vec<String>,
    /// Those of `hosts` that exist for browsers, unlike the members' addresses, which other clients use too.
    pub names: Vec<String>,
    /// Chain and key for browsers. `None` on a loopback cluster, and until a new node has the cluster CA's key.
    pub certificate: Option<Arc<CertifiedKey>>,
    /// Root of the web CA, which devices install. `None` with an operator's certificate, and on a loopback cluster.
    pub root: Option<CertificateDer<'static>>,
}

impl PartialEq for Site {
    fn eq(&self, other: &Site) -> bool {
        let Site { url, trust_url, urls, hosts, names, certificate, root } = self;
        let is_same_chain = certificate.as_ref().map(|it| &it.cert) == other.certificate.as_ref().map(|it| &it.cert);
        is_same_chain
            && *trust_url == other.trust_url
            && (url, urls, hosts, names, root) == (&other.url, &other.urls, &other.hosts, &other.names, &other.root)
    }
}
