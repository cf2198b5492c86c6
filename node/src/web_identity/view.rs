//! Decides which URLs, names and certificates are the cluster's, and when to renew the web CA's leaf.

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
use crate::cluster_records::Stored;
use crate::config::web::WebConfig;

/// Whether less than a third of a certificate's lifetime is left, as Let's Encrypt recommends for a renewal.
pub(super) fn is_due(valid: &Range<u64>, now_ms: u64) -> bool {
    valid.end.saturating_sub(now_ms) <= valid.end.saturating_sub(valid.start) / 3
}

/// Where a certificate comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// `--web-cert`.
    File,
    /// `node web install`.
    Installed,
    /// The built-in ACME client.
    Acme,
    /// The cluster's web CA.
    WebCa,
}

/// What one node knows at one moment.
pub(super) struct View {
    pub(super) node: u64,
    pub(super) cluster_name: String,
    /// The cluster's mDNS name.
    pub(super) local_name: String,
    pub(super) is_leader: bool,
    pub(super) now_ms: u64,
    /// `HOST:PORT` of the members by id, this node included.
    pub(super) addresses: BTreeMap<u64, String>,
    /// The members to which this node has a link, and itself.
    pub(super) reachable: BTreeSet<u64>,
    /// `--peers`, which may not have joined yet.
    pub(super) peers: Vec<String>,
    pub(super) config: WebConfig,
    /// The operator's certificate.
    pub(super) provided: Option<Arc<CertifiedKey>>,
    pub(super) web_ca: Stored<WebCa>,
    pub(super) public: Stored<PublicCertificate>,
    pub(super) urls: Stored<Urls>,
    /// Pin of the newest active cluster CA, if this node has its key.
    pub(super) cluster_ca: Option<Pin>,
}

impl View {
    /// Whether this node needs the web CA. One on loopback does not, because browsers trust `http://127.0.0.1`.
    pub(super) fn wants_ca(&self) -> bool {
        let is_configured = !self.config.names.is_empty() || !self.config.networks.is_empty();
        self.provided.is_none() && (is_configured || !is_loopback(host_of(self.address())))
    }

    /// The members' URLs, if this node wants them changed.
    pub(super) fn next_urls(&self) -> Option<Urls> {
        let Urls(old) = self.urls.value.clone().unwrap_or_default();
        let mut new = old.clone();
        new.retain(|&node, _| node != self.node && (!self.is_leader || self.addresses.contains_key(&node)));
        new.extend(self.config.url.clone().map(|url| (self.node, url)));
        (new != old).then_some(Urls(new))
    }

    /// The web CA, if this node wants it changed. Only the leader renews, so that there is one new leaf.
    pub(super) fn next_ca(&self) -> Option<Result<(WebCa, WebKeys), CaError>> {
        let hosts = self.member_hosts();
        match (&self.web_ca.value, &self.web_ca.secret) {
            _ if self.cluster_ca.is_none() => None,
            (None, _) if self.wants_ca() => Some(self.generate()),
            _ if !self.is_leader => None,
            (Some(ca), Some(keys)) if ca.needs_renewal(&hosts, self.now_ms) => {
                Some(ca.renew(keys, &hosts, self.now_ms))
            }
            _ => self.web_ca.is_secret_lost.then(|| self.generate()),
        }
    }

    /// Generates a web CA from this node's settings.
    pub(super) fn generate(&self) -> Result<(WebCa, WebKeys), CaError> {
        WebCa::generate(&self.cluster_name, self.new_constraints(), &self.member_hosts(), self.now_ms)
    }

    /// The configured constraints, and the DNS names of the servers.
    pub(super) fn new_constraints(&self) -> Constraints {
        let mut constraints = self.configured_constraints();
        let own = self.member_url(self.node);
        let members = self.addresses.values().chain(&self.peers).map(|address| host_of(address));
        let hosts = url_host(&own)
            .into_iter()
            .chain(members.filter(|_| self.config.url.is_none()))
            .filter(|_| self.is_direct());
        // A single label could be a top-level domain, unless it ends in a digit.
        let is_machine = |host: &str| {
            host == "localhost"
                || (host.ends_with(char::is_numeric) && !host.contains(['.', ':']) && !host.starts_with("xn--"))
        };
        for host in hosts.filter(|host| host.is_ascii() && (is_machine(host) || dns_name(host).is_ok())) {
            constraints.permit(&host.to_ascii_lowercase());
        }
        constraints
    }

    fn configured_constraints(&self) -> Constraints {
        Constraints::new(&self.local_name, &self.config.names, &self.config.networks)
    }

    /// The web CA, unless this node presents the operator's certificate.
    pub(super) fn ca(&self) -> Option<&WebCa> {
        self.web_ca.value.as_ref().filter(|_| self.provided.is_none())
    }

    /// The leaf of the cluster's public certificate, if its key exists.
    pub(super) fn public_leaf(&self) -> Option<&[u8]> {
        self.public.secret.as_ref().filter(|keys| !keys.leaf.is_empty())?;
        self.public.value.as_ref()?.chain.first().map(Vec::as_slice)
    }

    /// Whether the public certificate is missing, or should be renewed.
    pub(super) fn is_due(&self) -> bool {
        let is_outdated = |public: &PublicCertificate| public.issued_under != self.cluster_ca.map(|pin| pin.0);
        self.public.value.as_ref().is_some_and(is_outdated)
            || self.public_leaf().and_then(validity_ms).is_none_or(|valid| is_due(&valid, self.now_ms))
    }

    pub(super) fn acme(&self) -> Option<&Acme> {
        self.public.value.as_ref()?.acme.as_ref()
    }

    /// Thumbprint of the ACME account, unless the cluster CA was replaced since.
    pub(super) fn acme_thumbprint(&self) -> Option<&String> {
        self.acme().filter(|acme| self.cluster_ca.is_none_or(|pin| pin.0 == acme.cluster_ca))?.thumbprint.as_ref()
    }

    /// The DNS name that all nodes share.
    pub(super) fn dns_name(&self) -> Option<&String> {
        let names = self.ca().map_or(&self.config.names[..], |ca| ca.constraints.names());
        let public = self.public.value.as_ref().map(|public| &public.name).filter(|name| dns_name(name).is_ok());
        public.or(names.first().filter(|name| **name != self.local_name))
    }

    pub(super) fn site(&self) -> Site {
        let mut names = BTreeSet::from_iter(self.config.names.iter().cloned());
        names.extend(self.web_ca.value.iter().flat_map(|ca| ca.constraints.names()).cloned());
        names.extend(self.config.url.as_deref().and_then(url_host).map(str::to_ascii_lowercase));
        names.extend(self.dns_name().cloned());
        let public = || self.public.value.as_ref()?.certified_key(self.public.secret.as_ref()?).map(Arc::new);
        let urls = BTreeSet::from_iter(self.addresses.keys().map(|&node| self.member_url(node)));
        let is_balanced = urls.len() == 1 && self.addresses.len() > 1;
        let issued = || self.ca()?.certified_key(self.web_ca.secret.as_ref()?).map(Arc::new);
        Site {
            url: self.url(),
            trust_url: self.needs_root().then(|| self.trust_url()),
            shared_address: (self.is_direct() && (is_balanced || self.public.value.is_some()))
                .then(|| address_of(&self.url())),
            urls: urls.into_iter().collect(),
            public: public().filter(|_| self.provided.is_none()),
            acme_thumbprint: self.acme_thumbprint().cloned(),
            hosts: self.member_hosts().union(&names).cloned().collect(),
            names: names.into_iter().collect(),
            certificate: self.provided.clone().or_else(issued),
            root: self.ca().map(|ca| ca.root.clone().into()),
        }
    }

    /// The addresses of `members` that the mDNS name can have; empty if this node announces nothing.
    fn announced<'a>(&self, members: impl Iterator<Item = &'a u64>) -> Vec<IpAddr> {
        if !self.config.mdns {
            return Vec::new();
        }
        let ips = members.filter_map(|node| literal(&self.addresses[node])).map(|address| address.ip());
        ips.filter(|ip| !ip.is_loopback()).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// `None` if nothing is announced, or if this node's own address is a name.
    pub(super) fn announcement(&self) -> Option<Announcement> {
        let addresses = self.announced(self.reachable.iter());
        let own = literal(self.address())?.ip();
        let attributes = self
            .cluster_ca
            .iter()
            .flat_map(|pin| [format!("name={}", self.cluster_name), format!("pin={pin}")])
            .collect();
        addresses.contains(&own).then(|| Announcement {
            name: self.local_name.clone(),
            addresses,
            own,
            port: self.port(),
            attributes,
        })
    }

    /// Whether browsers get this node's certificate, and not that of a proxy.
    fn is_direct(&self) -> bool {
        self.url().starts_with("https:") && (self.config.proxies.is_empty() || self.config.url.is_none())
    }

    /// Whether browsers get the web CA's certificate.
    fn needs_root(&self) -> bool {
        self.ca().is_some() && self.is_direct() && self.public.value.is_none()
    }

    /// Plain HTTP URL of the trust page. It avoids the mDNS name, which not every device resolves, and a proxy, which
    /// serves only HTTPS.
    pub(super) fn trust_url(&self) -> String {
        let shared = Some(address_of(&self.url())).filter(|it| self.needs_root() && !host_of(it).ends_with(".local"));
        format!("http://{}/trust", shared.as_deref().unwrap_or(self.address()))
    }

    /// Port at which others reach this node.
    fn port(&self) -> u16 {
        port_of(self.address())
    }

    /// The leaf that this node presents for `host`, DER.
    pub(super) fn leaf(&self, host: &str) -> Option<(Source, &[u8])> {
        let provided = self.provided.as_ref().and_then(|provided| Some((Source::File, &**provided.cert.first()?)));
        let source = if self.acme().is_some() { Source::Acme } else { Source::Installed };
        let public = || self.public_leaf().filter(|leaf| covers(leaf, host)).map(|leaf| (source, leaf));
        provided.or_else(public).or_else(|| Some((Source::WebCa, self.ca()?.leaf.as_slice())))
    }

    /// Why browsers refuse the leaf. With `soon`, also in the last quarter of its lifetime.
    pub(super) fn leaf_fault(&self, soon: bool) -> Option<String> {
        let url = self.url();
        let host = url_host(&url)?;
        let leaf = self.leaf(host);
        if self.public.value.is_some() && leaf.is_none_or(|(source, _)| source == Source::WebCa) {
            return Some(match self.acme() {
                Some(_) => format!("there is no certificate for {host} yet"),
                None => format!(
                    "this server lacks the key of the certificate for {host}. If it votes, run `{NODE} web install`"
                ),
            });
        }
        let (source, leaf) = leaf?;
        let valid = validity_ms(leaf)?;
        let margin_ms = if soon { valid.end.saturating_sub(valid.start) / 4 } else { 0 };
        if !(valid.start..valid.end - margin_ms).contains(&self.now_ms) {
            let remedy = match source {
                Source::File => "Check the clock. If it is right, renew --web-cert".into(),
                Source::Installed => format!("Check the clock. If it is right, renew it and run `{NODE} web install`"),
                Source::Acme => "Check the clock, and that the servers and the CA can reach each other".into(),
                Source::WebCa => "Set the clocks of all servers; the leader then renews it".into(),
            };
            let [from, until, now] = [valid.start, valid.end, self.now_ms].map(day);
            return Some(format!(
                "browsers accept the web certificate only from {from} until {until}, and it is {now} here. {remedy}"
            ));
        }
        // A proxy may know this node by any of its names.
        let hosts =
            if self.is_direct() { vec![host.to_owned()] } else { self.provided.as_ref().map(|_| self.site().hosts)? };
        let remedy = if self.provided.is_some() {
            "--web-cert and --web-url"
        } else {
            "--web-name and --web-network, then run `web rotate`"
        };
        (!hosts.iter().any(|host| covers(leaf, host)))
            .then(|| format!("the web certificate is not valid for {}. Check {remedy}", hosts.join(" or ")))
    }

    /// Faults that an operator has to fix, each with its remedy.
    pub(super) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.leaf_fault(true));
        let permitted = self.ca().filter(|_| self.public.value.is_none()).map(|ca| ca.constraints.list());
        let mut missing = self.configured_constraints().list();
        missing.retain(|wanted| permitted.as_ref().is_some_and(|permitted| !permitted.contains(wanted)));
        if !missing.is_empty() {
            warnings.push(format!(
                "the web root was made without {}. Run `{NODE} web rotate` on this server; every device then needs the new root",
                missing.join(", ")
            ));
        }
        warnings
    }

    fn address(&self) -> &str {
        &self.addresses[&self.node]
    }

    pub(super) fn configured_url(&self, node: u64) -> Option<&String> {
        let replicated = || self.urls.value.as_ref()?.0.get(&node).filter(|url| url_host(url).is_some());
        if node == self.node { self.config.url.as_ref() } else { replicated() }
    }

    /// Hosts of the members' addresses and URLs.
    fn member_hosts(&self) -> BTreeSet<String> {
        let of_urls = self.addresses.keys().filter_map(|&node| url_host(self.configured_url(node)?));
        self.addresses.values().map(|address| host_of(address)).chain(of_urls).map(str::to_ascii_lowercase).collect()
    }

    pub(super) fn member_url(&self, node: u64) -> String {
        let address = &self.addresses[&node];
        let host = host_of(&self.addresses[&node]);
        let is_plain = is_loopback(host) && !self.leaf(host).is_some_and(|(_, leaf)| covers(leaf, host));
        let from_address = || format!("{}://{}", if is_plain { "http" } else { "https" }, address.to_ascii_lowercase());
        self.configured_url(node).cloned().unwrap_or_else(from_address)
    }

    /// The URL to print. A shared name comes before an address, because a browser keeps its data per origin.
    fn url(&self) -> String {
        let is_announced =
            self.config.url.is_none() && self.ca().is_some() && !self.announced(self.addresses.keys()).is_empty();
        let name = self.dns_name().or(is_announced.then_some(&self.local_name));
        let port = match &self.config.url {
            Some(url) if url.starts_with("http:") || !self.config.proxies.is_empty() => return url.clone(),
            Some(url) => port_of(&address_of(url)),
            None => self.config.listen.iter().map(SocketAddr::port).find(|&port| port != 80).unwrap_or(self.port()),
        };
        match (name, port) {
            (Some(name), 443) => format!("https://{name}"),
            (Some(name), port) => format!("https://{name}:{port}"),
            (None, _) => self.member_url(self.node),
        }
    }
}

/// `HOST:PORT` of an HTTPS URL.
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

    const YEAR_MS: u64 = 365 * 24 * 60 * 60 * 1000;

    /// The view of node 1, which leads.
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
            reachable: [1].into(),
            peers: Vec::new(),
            cluster_ca: Some(Pin([1; 16])),
        }
    }

    /// Commits the records that the node wants, and returns the root. One change must be enough.
    fn commit(view: &mut View) -> Vec<u8> {
        view.urls.value = view.next_urls().or(view.urls.value.take());
        if let Some((ca, keys)) = view.next_ca().transpose().unwrap() {
            view.web_ca = Stored { value: Some(ca), secret: Some(keys), ..Stored::default() };
        }
        assert!(is_settled(view) && view.site().certificate.is_some());
        view.ca().unwrap().root.clone()
    }

    fn is_settled(view: &View) -> bool {
        view.next_urls().is_none() && view.next_ca().is_none()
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
    fn name_that_the_root_lacks_is_reported_and_changes_nothing() {
        let mut view = view(&["10.0.0.1:5555"]);
        commit(&mut view);
        view.config.names.push("chat.example".into());
        assert!(is_settled(&view));
        assert!(view.warnings()[0].contains("without chat.example"));
    }
}
