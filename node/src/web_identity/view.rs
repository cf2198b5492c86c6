//! Decides which URLs, names and certificates are the cluster's, and when to renew the web CA's leaf.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use node_base::program::NODE;
use rustls::sign::CertifiedKey;

use super::mdns::Announcement;
use super::record::Urls;
use super::site::Site;
use crate::cluster_records::Stored;
use crate::config::web::WebConfig;
use crate::env::day;
use crate::host::{host_of, is_loopback, literal, url_host};
use crate::trust::ca::CaError;
use crate::trust::fingerprint::Pin;
use crate::trust::web_ca::{Constraints, WebCa, WebKeys, covers, validity_ms};

/// Time before its expiry from which a certificate is reported. ACME clients renew 30 days before.
const EXPIRY_WARNING_MS: u64 = 14 * 24 * 60 * 60 * 1000;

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
    pub(super) config: WebConfig,
    /// The operator's certificate.
    pub(super) provided: Option<Arc<CertifiedKey>>,
    pub(super) web_ca: Stored<WebCa>,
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
        let Urls(old) = self.urls.public.clone().unwrap_or_default();
        let mut new = old.clone();
        new.retain(|&node, _| node != self.node && (!self.is_leader || self.addresses.contains_key(&node)));
        new.extend(self.config.url.clone().map(|url| (self.node, url)));
        (new != old).then_some(Urls(new))
    }

    /// The web CA, if this node wants it changed. Only the leader renews, so that there is one new leaf.
    pub(super) fn next_ca(&self) -> Option<Result<(WebCa, WebKeys), CaError>> {
        let hosts = self.member_hosts();
        match (&self.web_ca.public, &self.web_ca.secret) {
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
        WebCa::generate(&self.cluster_name, self.configured_constraints(), &self.member_hosts(), self.now_ms)
    }

    pub(super) fn configured_constraints(&self) -> Constraints {
        Constraints::new(&self.local_name, &self.config.names, &self.config.networks)
    }

    /// The web CA, unless this node presents the operator's certificate.
    pub(super) fn ca(&self) -> Option<&WebCa> {
        self.web_ca.public.as_ref().filter(|_| self.provided.is_none())
    }

    pub(super) fn site(&self) -> Site {
        let mut names = BTreeSet::from_iter(self.config.names.iter().cloned());
        names.extend(self.web_ca.public.iter().flat_map(|ca| ca.constraints.names()).cloned());
        names.extend(self.config.url.as_deref().and_then(url_host).map(str::to_ascii_lowercase));
        let issued = || self.ca()?.certified_key(self.web_ca.secret.as_ref()?).map(Arc::new);
        Site {
            url: self.url(),
            trust_url: self.needs_root().then(|| self.trust_url()),
            urls: self.addresses.keys().map(|&node| self.member_url(node)).collect(),
            hosts: self.member_hosts().union(&names).cloned().collect(),
            names: names.into_iter().collect(),
            certificate: self.provided.clone().or_else(issued),
            root: self.ca().map(|ca| ca.root.clone().into()),
        }
    }

    /// The members' addresses to announce under the mDNS name; empty if this node announces nothing.
    fn announced(&self) -> Vec<IpAddr> {
        if !self.config.mdns || self.ca().is_none() {
            return Vec::new();
        }
        let ips = self.addresses.values().filter_map(|address| literal(address)).map(|address| address.ip());
        ips.filter(|ip| !ip.is_loopback()).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// `None` if nothing is announced, or if this node's own address is a name.
    pub(super) fn announcement(&self) -> Option<Announcement> {
        let (addresses, own) = (self.announced(), literal(self.address())?.ip());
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

    /// Whether browsers get this node's certificate. A `--web-url` with another port is taken for that of a proxy.
    fn is_direct(&self) -> bool {
        let url = self.url();
        url.starts_with("https:") && url.ends_with(&format!(":{}", self.port()))
    }

    /// Whether browsers get the web CA's certificate.
    fn needs_root(&self) -> bool {
        self.ca().is_some() && self.is_direct()
    }

    /// Plain HTTP URL of the trust page. It avoids the mDNS name, which not every device resolves, and a proxy, which
    /// serves only HTTPS.
    pub(super) fn trust_url(&self) -> String {
        let url = self.url();
        let shared = url.strip_prefix("https://").filter(|it| self.needs_root() && !host_of(it).ends_with(".local"));
        format!("http://{}/trust", shared.unwrap_or(self.address()))
    }

    /// Port at which others reach this node.
    fn port(&self) -> u16 {
        self.address().rsplit(':').next().and_then(|port| port.parse().ok()).unwrap_or_default()
    }

    /// The leaf that this node presents, DER.
    pub(super) fn leaf(&self) -> Option<&[u8]> {
        let provided = self.provided.as_ref().and_then(|provided| provided.cert.first());
        provided.map(|leaf| leaf.as_ref()).or_else(|| Some(self.ca()?.leaf.as_slice()))
    }

    /// Why browsers refuse the leaf, now or within `margin_ms`.
    pub(super) fn leaf_fault(&self, margin_ms: u64) -> Option<String> {
        let (leaf, url) = (self.leaf()?, self.url());
        let valid = validity_ms(leaf)?;
        if !(valid.start..valid.end.saturating_sub(margin_ms)).contains(&self.now_ms) {
            let remedy = match self.provided {
                Some(_) => format!("Check the clock. If it is right, renew --web-cert and run `{NODE} reload`"),
                None => "Set the clocks of all servers; the leader then renews it".into(),
            };
            let [from, until, now] = [valid.start, valid.end, self.now_ms].map(day);
            return Some(format!(
                "browsers accept the web certificate only from {from} until {until}, and it is {now} here. {remedy}"
            ));
        }
        // A proxy may know this node by any of its names.
        let hosts = if self.is_direct() {
            vec![url_host(&url)?.to_owned()]
        } else {
            self.provided.as_ref().map(|_| self.site().hosts)?
        };
        let remedy = if self.provided.is_some() { "--web-cert and --web-url" } else { "--web-name and --web-network" };
        (!hosts.iter().any(|host| covers(leaf, host)))
            .then(|| format!("the web certificate is not valid for {}. Check {remedy}", hosts.join(" or ")))
    }

    /// Faults that an operator has to fix, each with its remedy.
    pub(super) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.leaf_fault(if self.provided.is_some() { EXPIRY_WARNING_MS } else { 0 }));
        let permitted = self.ca().map(|ca| ca.constraints.list());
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

    fn configured_url(&self, node: u64) -> Option<&String> {
        let replicated = || self.urls.public.as_ref()?.0.get(&node).filter(|url| url_host(url).is_some());
        if node == self.node { self.config.url.as_ref() } else { replicated() }
    }

    /// Hosts of the members' addresses and URLs.
    fn member_hosts(&self) -> BTreeSet<String> {
        let of_urls = self.addresses.keys().filter_map(|&node| url_host(self.configured_url(node)?));
        self.addresses.values().map(|address| host_of(address)).chain(of_urls).map(str::to_ascii_lowercase).collect()
    }

    fn member_url(&self, node: u64) -> String {
        let (address, host) = (&self.addresses[&node], host_of(&self.addresses[&node]));
        let is_plain = is_loopback(host) && !self.leaf().is_some_and(|leaf| covers(leaf, host));
        let from_address = || format!("{}://{}", if is_plain { "http" } else { "https" }, address.to_ascii_lowercase());
        self.configured_url(node).cloned().unwrap_or_else(from_address)
    }

    /// The URL to print. A shared name comes before an address, because a browser keeps its data per origin.
    fn url(&self) -> String {
        let names = self.ca().map_or(&self.config.names[..], |ca| ca.constraints.names());
        let resolves = |name: &&String| **name != self.local_name || !self.announced().is_empty();
        match names.first().filter(resolves) {
            Some(name) if self.config.url.is_none() => format!("https://{name}:{}", self.port()),
            _ => self.member_url(self.node),
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::env::WRITTEN_MS;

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
            config: WebConfig { certificate: None, url: None, names: Vec::new(), networks: Vec::new(), mdns: true },
            provided: None,
            web_ca: Stored::default(),
            urls: Stored::default(),
            cluster_ca: Some(Pin([1; 16])),
        }
    }

    /// Commits the records that the node wants, and returns the root. One change must be enough.
    fn commit(view: &mut View) -> Vec<u8> {
        view.urls.public = view.next_urls().or(view.urls.public.take());
        if let Some((ca, keys)) = view.next_ca().transpose().unwrap() {
            view.web_ca = Stored { public: Some(ca), secret: Some(keys), ..Stored::default() };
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
        assert!(is_settled(&view) && view.announced().is_empty());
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
            assert_eq!(view.site().trust_url.as_deref(), expected, "{url:?}");
        }
    }

    #[test]
    fn url_is_the_configured_one_or_a_shared_name_or_the_address() {
        let mut view = view(&["10.0.0.1:5555", "[fd00::2]:5555"]);
        commit(&mut view);
        assert_eq!(view.site().url, "https://samira-0123.local:5555");
        assert_eq!(view.site().hosts, ["10.0.0.1", "fd00::2", "samira-0123.local"]);
        assert_eq!(view.announced().len(), 2);
        view.config.mdns = false;
        assert_eq!(view.site().url, "https://10.0.0.1:5555");
        view.config.url = Some("https://chat.example".into());
        commit(&mut view);
        assert_eq!(view.site().url, "https://chat.example");
        (view.node, view.config.url) = (2, None);
        assert_eq!(view.site().urls, ["https://chat.example", "https://[fd00::2]:5555"]);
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
