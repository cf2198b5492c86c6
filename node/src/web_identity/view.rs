//! The rules that derive the cluster's URLs, host names and certificates from a node's settings and the cluster records,
//! and that decide when a record must change. This module does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::sync::Arc;

use node_base::env::day;
use node_base::host::{dns_name, host_of, is_host_port, is_loopback, literal, url_host};
use node_base::program::NODE;
use node_consensus::trust::ca::CaError;
use node_consensus::trust::fingerprint::Pin;
use node_consensus::trust::web_ca::{Constraints, WebCa, WebKeys, covers, validity_ms};
use rustls::sign::CertifiedKey;
use serde::{Deserialize, Serialize};

use super::mdns::Announcement;
use super::record::{Acme, PublicCertificate, Urls};
use super::site::Site;
use crate::cluster_records::{RecordId, Stored, UnreadableRecord};
use crate::config::web::WebConfig;

/// Whether a certificate with this validity period (in milliseconds since 1970) should be renewed. As Let's Encrypt
/// recommends, that is the case once only a third of its lifetime is left.
pub(super) fn is_renewal_due(validity: &Range<u64>, now_ms: u64) -> bool {
    validity.end.saturating_sub(now_ms) <= lifetime_ms(validity) / 3
}

fn lifetime_ms(validity: &Range<u64>) -> u64 {
    validity.end.saturating_sub(validity.start)
}

/// Where the certificate that a node presents to browsers comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// The node has read the certificate from the file of `--web-cert`.
    File,
    /// An operator has given the certificate to the cluster with `node web install`.
    Installed,
    /// The built-in ACME client has ordered the certificate from a public CA.
    Acme,
    /// The cluster's own web CA has issued the certificate.
    WebCa,
}

/// The leaf (end-entity) certificate that a node presents to browsers.
#[derive(Clone, Copy)]
pub(super) struct Leaf<'a> {
    pub(super) source: Source,
    pub(super) der: &'a [u8],
}

/// Why browsers refuse the certificate that a node presents for its main URL, or will soon refuse it.
#[derive(Debug, thiserror::Error)]
pub enum LeafFault {
    /// The built-in ACME client is turned on, but has not obtained a certificate for the host yet.
    #[error("there is no certificate for {host} yet")]
    NotIssuedYet {
        /// The host name in the node's main URL.
        host: String,
    },
    /// An operator has installed a public certificate, but this node cannot present it for the host.
    #[error("this server lacks the key of the certificate for {host}. If it votes, run `{NODE} web install`")]
    KeyMissing {
        /// The host name in the node's main URL.
        host: String,
    },
    /// The certificate is not valid yet, has expired, or is about to expire.
    #[error(
        "browsers accept the web certificate only from {} until {}, and it is {} here. {}",
        day(.validity.start), day(.validity.end), day(*.now_ms), validity_remedy(*.origin)
    )]
    Validity {
        /// Where the certificate comes from, which determines the remedy.
        origin: Source,
        /// The certificate's validity period, in milliseconds since 1970.
        validity: Range<u64>,
        /// The current cluster time, in milliseconds since 1970.
        now_ms: u64,
    },
    /// The certificate is valid for none of the names under which this node is reached.
    #[error("the web certificate is not valid for {}. Check {}", .hosts.join(" or "), name_remedy(*.origin))]
    WrongName {
        /// Where the certificate comes from, which determines the remedy.
        origin: Source,
        /// The host names, of which the certificate would have to cover at least one.
        hosts: Vec<String>,
    },
}

fn validity_remedy(source: Source) -> String {
    match source {
        Source::File => "Check the clock. If it is right, renew --web-cert".into(),
        Source::Installed => format!("Check the clock. If it is right, renew it and run `{NODE} web install`"),
        Source::Acme => "Check the clock, and that the servers and the CA can reach each other".into(),
        Source::WebCa => "Set the clocks of all servers; the leader then renews it".into(),
    }
}

fn name_remedy(source: Source) -> &'static str {
    match source {
        Source::File => "--web-cert and --web-url",
        Source::Installed | Source::Acme | Source::WebCa => "--web-name and --web-network, then run `web rotate`",
    }
}

/// A snapshot of everything that determines one node's URLs and certificates.
pub(super) struct View {
    /// Id of this node.
    pub(super) node: u64,
    pub(super) cluster_name: String,
    /// The mDNS host name that all nodes of the cluster share, such as `samira-1a2b.local`.
    pub(super) local_name: String,
    pub(super) is_leader: bool,
    /// The cluster time, in milliseconds since 1970.
    pub(super) now_ms: u64,
    /// The `HOST:PORT` address of each member by its id, including this node.
    pub(super) addresses: BTreeMap<u64, String>,
    /// Ids of this node and of the members to which it is connected.
    pub(super) reachable: BTreeSet<u64>,
    /// The `HOST:PORT` addresses from `--peers`. These servers may not have joined the cluster yet.
    pub(super) peers: Vec<String>,
    pub(super) config: WebConfig,
    /// The certificate and key from `--web-cert` and `--web-key`.
    pub(super) provided: Option<Arc<CertifiedKey>>,
    pub(super) web_ca: Stored<WebCa>,
    pub(super) public: Stored<PublicCertificate>,
    pub(super) urls: Stored<Urls>,
    /// The errors for those of `web_ca`, `public` and `urls` that do not decode. Such a record is empty in this view, but
    /// must not be replaced.
    pub(super) unreadable: Vec<UnreadableRecord>,
    /// Pin of the newest active cluster CA. It is `None` if this node lacks that CA's private key, and therefore cannot
    /// write records that have a secret.
    pub(super) cluster_ca: Option<Pin>,
}

impl View {
    pub(super) fn is_unreadable(&self, id: RecordId) -> bool {
        self.unreadable.iter().any(|record| record.id == id)
    }

    /// Whether this node needs a certificate from the web CA. A node on a loopback address needs none by default, because
    /// browsers treat `http://127.0.0.1` as secure.
    pub(super) fn wants_ca(&self) -> bool {
        let is_configured = !self.config.names.is_empty() || !self.config.networks.is_empty();
        self.provided.is_none() && (is_configured || !is_loopback(host_of(self.own_address())))
    }

    /// The new value for the record of the members' URLs; `None` if this node has nothing to change. Each node maintains
    /// its own entry, and the leader also removes the entries of former members.
    pub(super) fn next_urls(&self) -> Option<Urls> {
        if self.is_unreadable(RecordId::WebUrls) {
            return None;
        }
        let Urls(old) = self.urls.value.clone().unwrap_or_default();
        let mut new = old.clone();
        if self.is_leader {
            new.retain(|node, _| self.addresses.contains_key(node));
        }
        match &self.config.url {
            Some(url) => new.insert(self.node, url.clone()),
            None => new.remove(&self.node),
        };
        (new != old).then_some(Urls(new))
    }

    /// The new value for the record of the web CA; `None` if this node has nothing to change.
    ///
    /// Any voter that needs the web CA may create it. Only the leader renews the leaf or replaces a CA whose keys were
    /// lost, so that the nodes do not compete to do so.
    pub(super) fn next_ca(&self) -> Result<Option<(WebCa, WebKeys)>, CaError> {
        if self.cluster_ca.is_none() || self.is_unreadable(RecordId::WebCa) {
            return Ok(None);
        }
        if self.web_ca.value.is_none() && self.wants_ca() {
            return self.generate_ca().map(Some);
        }
        if !self.is_leader {
            return Ok(None);
        }
        if self.web_ca.is_secret_lost {
            return self.generate_ca().map(Some);
        }
        let hosts = self.member_hosts();
        match (&self.web_ca.value, &self.web_ca.secret) {
            (Some(ca), Some(keys)) if ca.needs_renewal(&hosts, self.now_ms) => {
                ca.renew(keys, &hosts, self.now_ms).map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Generates a new web CA, with a new root, from this node's settings.
    pub(super) fn generate_ca(&self) -> Result<(WebCa, WebKeys), CaError> {
        WebCa::generate(&self.cluster_name, self.new_constraints(), &self.member_hosts(), self.now_ms)
    }

    /// The name constraints for a new web CA. They permit the configured names and networks and, unless a proxy
    /// terminates TLS, the host names of the servers.
    pub(super) fn new_constraints(&self) -> Constraints {
        let mut constraints = self.configured_constraints();
        if !self.terminates_tls() {
            return constraints;
        }
        let own_url = self.member_url(self.node);
        let mut hosts: Vec<&str> = url_host(&own_url).into_iter().collect();
        if self.config.url.is_none() {
            hosts.extend(self.addresses.values().chain(&self.peers).map(|address| host_of(address)));
        }
        for host in hosts.into_iter().filter(|host| is_safe_to_permit(host)) {
            constraints.permit(&host.to_ascii_lowercase());
        }
        constraints
    }

    fn configured_constraints(&self) -> Constraints {
        Constraints::new(&self.local_name, &self.config.names, &self.config.networks)
    }

    /// The cluster's web CA; `None` if there is none, or if this node uses `--web-cert` instead.
    pub(super) fn ca(&self) -> Option<&WebCa> {
        if self.provided.is_some() { None } else { self.web_ca.value.as_ref() }
    }

    /// The leaf of the cluster's public certificate in DER; `None` unless this node has its private key too.
    pub(super) fn public_leaf(&self) -> Option<&[u8]> {
        let keys = self.public.secret.as_ref()?;
        if keys.leaf.is_empty() {
            return None;
        }
        self.public.value.as_ref()?.chain.first().map(Vec::as_slice)
    }

    /// Whether the cluster needs a new public certificate: it has none, the present one is due for renewal, or the cluster
    /// CA has been rotated since the present one was stored.
    pub(super) fn is_public_certificate_due(&self) -> bool {
        let cluster_ca = self.cluster_ca.map(|pin| pin.0);
        if self.public.value.as_ref().is_some_and(|public| public.issued_under != cluster_ca) {
            return true;
        }
        self.public_leaf().and_then(validity_ms).is_none_or(|validity| is_renewal_due(&validity, self.now_ms))
    }

    /// The state of the built-in ACME client; `None` if that client is turned off.
    pub(super) fn acme(&self) -> Option<&Acme> {
        self.public.value.as_ref()?.acme.as_ref()
    }

    /// The key thumbprint of the ACME account. It is `None` if there is no account, or if the account must be replaced
    /// because the cluster CA has been rotated since its creation.
    pub(super) fn acme_thumbprint(&self) -> Option<&String> {
        let acme = self.acme()?;
        let is_outdated = self.cluster_ca.is_some_and(|pin| pin.0 != acme.cluster_ca);
        if is_outdated { None } else { acme.thumbprint.as_ref() }
    }

    /// The DNS name that leads to all nodes: the name of the public certificate, or else the first `--web-name`, with the
    /// names stored in the web CA taking precedence over this node's settings. The mDNS name does not count.
    pub(super) fn shared_dns_name(&self) -> Option<&String> {
        if let Some(public) = &self.public.value
            && dns_name(&public.name).is_ok()
        {
            return Some(&public.name);
        }
        let names = self.ca().map_or(&self.config.names[..], |ca| ca.constraints.names());
        names.first().filter(|name| **name != self.local_name)
    }

    /// The URLs, host names and certificates with which this node serves browsers.
    pub(super) fn site(&self) -> Site {
        let url = self.main_url();
        let names = self.browser_names();
        let member_urls: BTreeSet<String> = self.addresses.keys().map(|&node| self.member_url(node)).collect();
        let is_behind_load_balancer = member_urls.len() == 1 && self.addresses.len() > 1;
        let has_shared_address = self.terminates_tls() && (is_behind_load_balancer || self.public.value.is_some());
        Site {
            trust_url: self.needs_root().then(|| self.trust_url()),
            shared_address: has_shared_address.then(|| address_of(&url)),
            url,
            urls: member_urls.into_iter().collect(),
            public: if self.provided.is_some() { None } else { self.public_certified_key() },
            acme_thumbprint: self.acme_thumbprint().cloned(),
            hosts: self.member_hosts().union(&names).cloned().collect(),
            names: names.into_iter().collect(),
            certificate: self.provided.clone().or_else(|| self.web_ca_certified_key()),
            root: self.ca().map(|ca| ca.root.clone().into()),
        }
    }

    /// The host names that were set up for browsers; see [`Site::names`].
    fn browser_names(&self) -> BTreeSet<String> {
        let mut names: BTreeSet<String> = self.config.names.iter().cloned().collect();
        if let Some(ca) = &self.web_ca.value {
            names.extend(ca.constraints.names().iter().cloned());
        }
        if let Some(host) = self.config.url.as_deref().and_then(url_host) {
            names.insert(host.to_ascii_lowercase());
        }
        if let Some(name) = self.shared_dns_name() {
            names.insert(name.clone());
        }
        names
    }

    fn public_certified_key(&self) -> Option<Arc<CertifiedKey>> {
        let keys = self.public.secret.as_ref()?;
        self.public.value.as_ref()?.certified_key(keys).map(Arc::new)
    }

    fn web_ca_certified_key(&self) -> Option<Arc<CertifiedKey>> {
        let keys = self.web_ca.secret.as_ref()?;
        self.ca()?.certified_key(keys).map(Arc::new)
    }

    /// The IP addresses of `members` that can be announced under the mDNS name, sorted and without duplicates. Loopback
    /// addresses and members whose address is a host name are left out. The list is empty if mDNS is turned off.
    fn mdns_addresses<'a>(&self, members: impl Iterator<Item = &'a u64>) -> Vec<IpAddr> {
        if !self.config.mdns {
            return Vec::new();
        }
        let ips = members.filter_map(|node| literal(&self.addresses[node])).map(|address| address.ip());
        let unique: BTreeSet<IpAddr> = ips.filter(|ip| !ip.is_loopback()).collect();
        unique.into_iter().collect()
    }

    /// What this node announces by mDNS; `None` if mDNS is off, or the node's address is a host name or on loopback.
    pub(super) fn announcement(&self) -> Option<Announcement> {
        let addresses = self.mdns_addresses(self.reachable.iter());
        let own = literal(self.own_address())?.ip();
        if !addresses.contains(&own) {
            return None;
        }
        let attributes = match self.cluster_ca {
            Some(pin) => vec![format!("name={}", self.cluster_name), format!("pin={pin}")],
            None => Vec::new(),
        };
        Some(Announcement { name: self.local_name.clone(), addresses, own, port: self.own_port(), attributes })
    }

    /// Whether browsers make their TLS connections to this node, as opposed to using plain HTTP or a reverse proxy.
    fn terminates_tls(&self) -> bool {
        let is_behind_proxy = !self.config.proxies.is_empty() && self.config.url.is_some();
        self.main_url().starts_with("https:") && !is_behind_proxy
    }

    /// Whether browsers get a certificate from the web CA at the main URL, so that devices must install its root.
    fn needs_root(&self) -> bool {
        self.ca().is_some() && self.terminates_tls() && self.public.value.is_none()
    }

    /// The plain HTTP URL of the page from which devices install the web CA's root.
    ///
    /// It has this node's own address if the main URL is unsuitable: not every device can resolve an mDNS name, and a
    /// reverse proxy serves only HTTPS.
    pub(super) fn trust_url(&self) -> String {
        let main_address = address_of(&self.main_url());
        let is_suitable = self.needs_root() && !host_of(&main_address).ends_with(".local");
        format!("http://{}/trust", if is_suitable { main_address.as_str() } else { self.own_address() })
    }

    /// The certificate for a browser that asks for `host`, in the order of preference that the parent module describes.
    pub(super) fn leaf(&self, host: &str) -> Option<Leaf<'_>> {
        if let Some(der) = self.provided.as_ref().and_then(|provided| provided.cert.first()) {
            return Some(Leaf { source: Source::File, der });
        }
        if let Some(der) = self.public_leaf().filter(|der| covers(der, host)) {
            let source = if self.acme().is_some() { Source::Acme } else { Source::Installed };
            return Some(Leaf { source, der });
        }
        Some(Leaf { source: Source::WebCa, der: &self.ca()?.leaf })
    }

    /// Why browsers refuse the certificate for the main URL right now; `None` if they accept it, or if there is none.
    pub(super) fn leaf_fault(&self) -> Option<LeafFault> {
        self.find_leaf_fault(|validity| validity.contains(&self.now_ms))
    }

    /// Like [`View::leaf_fault`], but it also reports a certificate that is in the last quarter of its lifetime.
    fn leaf_warning(&self) -> Option<LeafFault> {
        self.find_leaf_fault(|validity| {
            let warn_from_ms = validity.end - lifetime_ms(validity) / 4;
            (validity.start..warn_from_ms).contains(&self.now_ms)
        })
    }

    /// Checks the certificate for the main URL. `is_current` decides whether its validity period is acceptable.
    fn find_leaf_fault(&self, is_current: impl Fn(&Range<u64>) -> bool) -> Option<LeafFault> {
        let url = self.main_url();
        let host = url_host(&url)?;
        let leaf = self.leaf(host);

        let is_public_certificate_unusable =
            self.public.value.is_some() && leaf.is_none_or(|leaf| leaf.source == Source::WebCa);
        if is_public_certificate_unusable {
            let host = host.to_owned();
            return Some(match self.acme() {
                Some(_) => LeafFault::NotIssuedYet { host },
                None => LeafFault::KeyMissing { host },
            });
        }

        let leaf = leaf?;
        let validity = validity_ms(leaf.der)?;
        if !is_current(&validity) {
            return Some(LeafFault::Validity { origin: leaf.source, validity, now_ms: self.now_ms });
        }

        let hosts = if self.terminates_tls() {
            vec![host.to_owned()]
        } else if self.provided.is_some() {
            // A reverse proxy may connect to this node under any of the cluster's names.
            self.site().hosts
        } else {
            return None;
        };
        let is_covered = hosts.iter().any(|host| covers(leaf.der, host));
        (!is_covered).then_some(LeafFault::WrongName { origin: leaf.source, hosts })
    }

    /// Describes a faulty certificate, and configured names that the web CA cannot certify, each with its remedy.
    pub(super) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if let Some(fault) = self.leaf_warning() {
            warnings.push(fault.to_string());
        }
        let missing = self.missing_constraints();
        if !missing.is_empty() {
            warnings.push(format!(
                "the web root was made without {}. Run `{NODE} web rotate` on this server; every device then needs the new root",
                missing.join(", ")
            ));
        }
        warnings
    }

    /// The configured names and networks that the web CA's root does not permit. The list is empty if this node does not
    /// use the web CA, or the cluster has a public certificate.
    fn missing_constraints(&self) -> Vec<String> {
        let (Some(ca), None) = (self.ca(), &self.public.value) else { return Vec::new() };
        let permitted = ca.constraints.list();
        self.configured_constraints().list().into_iter().filter(|wanted| !permitted.contains(wanted)).collect()
    }

    fn own_address(&self) -> &str {
        &self.addresses[&self.node]
    }

    fn own_port(&self) -> u16 {
        port_of(self.own_address())
    }

    /// The `--web-url` of a member. This node's comes from its settings, and those of others from the cluster record.
    pub(super) fn configured_url(&self, node: u64) -> Option<&String> {
        if node == self.node {
            return self.config.url.as_ref();
        }
        let Urls(urls) = self.urls.value.as_ref()?;
        urls.get(&node).filter(|url| url_host(url).is_some())
    }

    /// The host names and IP addresses in all members' addresses and `--web-url` settings, in lower case.
    fn member_hosts(&self) -> BTreeSet<String> {
        let address_hosts = self.addresses.values().map(|address| host_of(address));
        let url_hosts = self.addresses.keys().filter_map(|&node| url_host(self.configured_url(node)?));
        address_hosts.chain(url_hosts).map(str::to_ascii_lowercase).collect()
    }

    /// The base URL of one member: its `--web-url`, or else a URL with its address. The latter uses HTTPS, except for a
    /// loopback address that no certificate covers.
    pub(super) fn member_url(&self, node: u64) -> String {
        if let Some(url) = self.configured_url(node) {
            return url.clone();
        }
        let address = &self.addresses[&node];
        let host = host_of(address);
        let is_plain_http = is_loopback(host) && !self.leaf(host).is_some_and(|leaf| covers(leaf.der, host));
        let scheme = if is_plain_http { "http" } else { "https" };
        format!("{scheme}://{}", address.to_ascii_lowercase())
    }

    /// The base URL that this node prints and puts into links. A name that all nodes share is preferred to this node's
    /// address, because a browser stores its login and data per origin and would lose them when it changes nodes.
    fn main_url(&self) -> String {
        let port = match &self.config.url {
            Some(url) if url.starts_with("http:") || !self.config.proxies.is_empty() => return url.clone(),
            Some(url) => port_of(&address_of(url)),
            None => self.config.listen.iter().map(SocketAddr::port).find(|&port| port != 80).unwrap_or(self.own_port()),
        };
        let uses_mdns_name =
            self.config.url.is_none() && self.ca().is_some() && !self.mdns_addresses(self.addresses.keys()).is_empty();
        let name = match self.shared_dns_name() {
            Some(name) => name,
            None if uses_mdns_name => &self.local_name,
            None => return self.member_url(self.node),
        };
        if port == 443 { format!("https://{name}") } else { format!("https://{name}:{port}") }
    }
}

/// Whether a server's host name may be added to the web CA's name constraints.
///
/// A constraint also permits all subdomains, so a name without a dot is refused in case it is a top-level domain. The
/// exceptions are `localhost` and names that end in a digit, which no top-level domain does unless it is in Punycode.
fn is_safe_to_permit(host: &str) -> bool {
    let is_numbered_machine =
        host.ends_with(char::is_numeric) && !host.contains(['.', ':']) && !host.starts_with("xn--");
    host.is_ascii() && (host == "localhost" || is_numbered_machine || dns_name(host).is_ok())
}

/// The `HOST:PORT` address of an HTTPS base URL, with port 443 if the URL has none.
fn address_of(url: &str) -> String {
    let authority = url.trim_start_matches("https://");
    if is_host_port(authority) { authority.to_owned() } else { format!("{authority}:443") }
}

fn port_of(address: &str) -> u16 {
    address.rsplit(':').next().and_then(|port| port.parse().ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use node_base::env::WRITTEN_MS;

    use super::*;
    use crate::cluster_records::Defect;

    const YEAR_MS: u64 = 365 * 24 * 60 * 60 * 1000;

    /// The view of node 1, which is the leader of a cluster with these members and has no records yet.
    fn view(addresses: &[&str]) -> View {
        View {
            node: 1,
            cluster_name: "lab".into(),
            local_name: "samira-0123.local".into(),
            is_leader: true,
            now_ms: WRITTEN_MS + YEAR_MS,
            addresses: (1..).zip(addresses.iter().map(|address| (*address).to_owned())).collect(),
            config: WebConfig { mdns: true, ..WebConfig::default() },
            provided: None,
            web_ca: Stored::default(),
            urls: Stored::default(),
            public: Stored::default(),
            unreadable: Vec::new(),
            reachable: [1].into(),
            peers: Vec::new(),
            cluster_ca: Some(Pin([1; 16])),
        }
    }

    /// Applies the changes that the node would write, asserts that it then wants no further change, and returns the web
    /// CA's root certificate.
    fn commit(view: &mut View) -> Vec<u8> {
        view.urls.value = view.next_urls().or(view.urls.value.take());
        if let Some((ca, keys)) = view.next_ca().unwrap() {
            view.web_ca = Stored { value: Some(ca), secret: Some(keys), ..Stored::default() };
        }
        assert!(is_settled(view) && view.site().certificate.is_some());
        view.ca().unwrap().root.clone()
    }

    fn is_settled(view: &View) -> bool {
        view.next_urls().is_none() && view.next_ca().unwrap().is_none()
    }

    #[test]
    fn loopback_cluster_writes_and_announces_nothing() {
        let view = view(&["127.0.0.1:5555", "127.0.0.1:5556"]);
        assert!(is_settled(&view) && view.announcement().is_none());
        assert_eq!(view.site().url, "http://127.0.0.1:5555");
        assert_eq!(view.site().urls, ["http://127.0.0.1:5555", "http://127.0.0.1:5556"]);
    }

    #[test]
    fn links_start_at_the_trust_page_only_if_browsers_get_the_web_ca() {
        let mut view = view(&["10.0.0.1:5555"]);
        commit(&mut view);
        for (url, expected) in [
            (None, Some("http://10.0.0.1:5555/trust")),
            (Some("https://n1.example:5555"), Some("http://n1.example:5555/trust")),
            (Some("https://proxy.example"), None),
            (Some("http://10.0.0.1:5555"), None),
        ] {
            view.config.url = url.map(Into::into);
            view.config.proxies = Vec::from_iter((url == Some("https://proxy.example")).then(Default::default));
            assert_eq!(view.site().trust_url.as_deref(), expected, "{url:?}");
        }
    }

    #[test]
    fn url_is_the_configured_one_or_a_shared_name_or_the_address() {
        let mut view = view(&["10.0.0.1:5555", "[fd00::2]:5555"]);
        commit(&mut view);
        assert_eq!(view.site().url, "https://samira-0123.local:5555");
        assert_eq!(view.site().hosts, ["10.0.0.1", "fd00::2", "samira-0123.local"]);
        view.config.mdns = false;
        assert_eq!(view.site().url, "https://10.0.0.1:5555");
        view.config.url = Some("https://chat.example".into());
        commit(&mut view);
        assert_eq!(view.site().url, "https://chat.example");
        (view.node, view.config.url) = (2, None);
        assert_eq!(view.site().urls, ["https://[fd00::2]:5555", "https://chat.example"]);
    }

    #[test]
    fn only_reachable_members_are_announced() {
        let mut view = view(&["10.0.0.1:5555", "10.0.0.2:5555", "[fd00::3]:5555"]);
        view.reachable.insert(3);
        assert_eq!(format!("{:?}", view.announcement().unwrap().addresses), "[10.0.0.1, fd00::3]");
    }

    #[test]
    fn root_permits_the_names_of_peers_that_are_no_top_level_domains() {
        let mut view = view(&["a.lab:5555"]);
        view.peers = ["B.lab:5555", "n3:5555", "org:5555", "192.0.2.1:5555"].map(Into::into).into();
        assert_eq!(view.new_constraints().names(), ["samira-0123.local", "a.lab", "b.lab", "n3"]);
    }

    #[test]
    fn only_the_leader_renews_and_the_root_stays() {
        let mut view = view(&["10.0.0.1:5555"]);
        let root = commit(&mut view);
        (view.now_ms, view.is_leader) = (view.now_ms + 3 * YEAR_MS, false);
        assert!(is_settled(&view));
        assert!(view.warnings()[0].contains("Set the clocks"));
        view.is_leader = true;
        assert_eq!(commit(&mut view), root);
        assert_eq!(view.warnings(), [""; 0]);
    }

    #[test]
    fn root_is_replaced_only_if_its_keys_are_lost_for_good() {
        let mut view = view(&["10.0.0.1:5555"]);
        let root = commit(&mut view);
        view.web_ca.secret = None;
        assert!(is_settled(&view), "the key of the cluster CA may still arrive");
        view.web_ca.is_secret_lost = true;
        assert_ne!(commit(&mut view), root);
    }

    #[test]
    fn unreadable_records_are_not_replaced() {
        let mut view = view(&["10.0.0.1:5555"]);
        view.config.url = Some("https://chat.example".into());
        assert!(view.next_urls().is_some() && view.next_ca().unwrap().is_some());
        for id in [RecordId::WebCa, RecordId::WebUrls] {
            view.unreadable.push(UnreadableRecord { id, revision: 1, defect: Defect::SecretDamaged });
        }
        assert!(is_settled(&view));
    }

    #[test]
    fn name_that_the_root_lacks_is_reported_and_changes_nothing() {
        let mut view = view(&["10.0.0.1:5555"]);
        commit(&mut view);
        view.config.names.push("chat.example".into());
        assert!(is_settled(&view));
        assert!(view.warnings()[0].contains("without chat.example"));
    }
}
