//! The URLs, host names and certificates that the TLS and HTTP servers use for browsers.

use std::sync::Arc;

use node_consensus::trust::web_ca::covers;
use rustls::pki_types::CertificateDer;
use rustls::sign::CertifiedKey;

/// The URLs, host names and certificates under which this node serves browsers. A new value is computed when the members
/// change, a certificate is renewed, or the configuration is reloaded.
#[derive(Debug, Clone, Default)]
pub struct Site {
    /// The main base URL, which is printed and put into links. It has no trailing slash: `https://samira-1a2b.local:5555`.
    pub url: String,
    /// Plain HTTP URL of the page from which devices install the web CA's root certificate. If it is set, links lead there
    /// first. It is `None` unless browsers need that root to open `url`.
    pub trust_url: Option<String>,
    /// The `HOST:PORT` of `url`, if clients of every kind can connect there instead of to the members' own addresses.
    pub shared_address: Option<String>,
    /// The base URLs of all members, without duplicates. A member's URL is its `--web-url`, or is made from its address.
    pub urls: Vec<String>,
    /// All host names and IP addresses of the cluster, against which the `Host` and `Origin` headers of requests are
    /// checked. They are in lower case, and have neither a port nor the brackets of an IPv6 address.
    pub hosts: Vec<String>,
    /// The entries of `hosts` that were set up for browsers. This leaves out hosts that are only a member's address, because
    /// other kinds of client connect to those too.
    pub names: Vec<String>,
    /// The cluster's certificate from a public CA, with its key. It is `None` on a node that has `--web-cert`.
    pub public: Option<Arc<CertifiedKey>>,
    /// The key thumbprint of the cluster's ACME account, which this node needs to answer HTTP-01 challenges.
    pub acme_thumbprint: Option<String>,
    /// The chain and key for all names that `public` does not cover, either from `--web-cert` or from the web CA. It is
    /// `None` if the cluster has no web CA, as on loopback, or while a new node cannot decrypt the web CA's keys yet.
    pub certificate: Option<Arc<CertifiedKey>>,
    /// The web CA's root certificate, which devices install. It is `None` if the cluster has no web CA, or if this node has
    /// `--web-cert`.
    pub root: Option<CertificateDer<'static>>,
}

impl Site {
    /// The cluster's certificate from a public CA, provided that it is valid for `host`.
    pub fn public_for(&self, host: &str) -> Option<&Arc<CertifiedKey>> {
        self.public.as_ref().filter(|public| public.cert.first().is_some_and(|leaf| covers(leaf, host)))
    }

    /// The certificate to present to a browser that asks for `host`; `None` if this node has no certificate for browsers.
    pub fn certificate_for(&self, host: &str) -> Option<&Arc<CertifiedKey>> {
        self.public_for(host).or(self.certificate.as_ref())
    }
}
