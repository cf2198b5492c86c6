//! The web CA, which browsers trust (docs/adr/0051).
//!
//! Its root is installed on people's own devices, so it must not be able to vouch for other sites. Root and
//! intermediate carry the same name constraints (RFC 5280, section 4.2.1.10). Not every verifier enforces those of a
//! root, so the root's key is discarded once it has signed the intermediate.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::Range;
use std::time::Duration;

use ipnet::IpNet;
use node_base::env::{WRITTEN_MS, utc};
use rcgen::{
    BasicConstraints, CertificateParams, CidrSubnet, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, NameConstraints, PublicKeyData as _,
};
use rustls::pki_types::{CertificateDer, DnsName, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName};
use rustls::sign::CertifiedKey;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use webpki::EndEntityCert;

use super::ca::{CaError, name, new_key};
use super::chains::provider;
use super::fingerprint::Fingerprint;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Lifetime of a leaf. Apple's systems refuse more than 825 days.
const LEAF_LIFETIME_MS: u64 = 820 * DAY_MS;

/// Time by which a leaf is backdated, for devices whose clock is behind.
const LEAF_BACKDATING_MS: u64 = 2 * DAY_MS;

/// Address ranges that no public site has: RFC 1918, RFC 6598 and RFC 4193.
const PRIVATE_NETWORKS: [&str; 5] = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"];

/// The hosts for which a web CA may vouch.
///
/// Neither list is ever empty, because a kind of name without a constraint is unrestricted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Constraints {
    /// DNS names in lower case. Each also permits its subdomains.
    names: Vec<String>,
    networks: Vec<IpNet>,
}

impl Constraints {
    /// Permits the operator's `names` and `networks`, the cluster's mDNS name, and the private address ranges.
    pub fn new(mdns_name: &str, names: &[String], networks: &[IpNet]) -> Constraints {
        let private = PRIVATE_NETWORKS.map(|network| network.parse().expect("the constants are networks"));
        Constraints { names: [names, &[mdns_name.to_owned()]].concat(), networks: [networks, &private].concat() }
    }

    /// Permits one more DNS name.
    pub fn permit(&mut self, name: &str) {
        if !self.permits(name) {
            self.names.push(name.to_owned());
        }
    }

    /// The permitted DNS names, the operator's first.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// The permitted names and networks as text.
    pub fn list(&self) -> Vec<String> {
        self.names.iter().cloned().chain(self.networks.iter().map(IpNet::to_string)).collect()
    }

    /// Whether `host`, a lower-case name or an IP address without brackets, may be in a leaf.
    pub fn permits(&self, host: &str) -> bool {
        if let Ok(ip) = host.parse::<IpAddr>() {
            return self.networks.iter().any(|network| network.contains(&ip));
        }
        let is_under =
            |name: &String| host.strip_suffix(name).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
        DnsName::try_from(host).is_ok() && self.names.iter().any(is_under)
    }

    /// Parameters of a CA under these constraints, with at most `depth` CAs below it.
    fn ca_params(&self, common_name: &str, depth: u8) -> CertificateParams {
        let subnet = |network: &IpNet| CidrSubnet::from_addr_prefix(network.network(), network.prefix_len());
        let names = self.names.iter().cloned().map(GeneralSubtree::DnsName);
        let permitted_subtrees = names.chain(self.networks.iter().map(subnet).map(GeneralSubtree::IpAddress)).collect();
        let mut params = CertificateParams::default();
        params.distinguished_name = name(common_name);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(depth));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        // Name constraints do not apply to signatures on code or mail.
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        params.name_constraints = Some(NameConstraints { permitted_subtrees, excluded_subtrees: Vec::new() });
        params.use_authority_key_identifier_extension = depth == 0;
        params
    }
}

/// The public part of a web CA, with the leaf that all nodes share. Certificates are DER.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebCa {
    /// Constraints of the root and of the intermediate.
    pub constraints: Constraints,
    /// The certificate that devices install.
    pub root: Vec<u8>,
    intermediate: Vec<u8>,
    /// The certificate that nodes present.
    pub leaf: Vec<u8>,
}

/// The private keys of a [`WebCa`], PKCS #8.
#[derive(Clone, Serialize, Deserialize)]
pub struct WebKeys {
    intermediate: Vec<u8>,
    leaf: Vec<u8>,
}

impl std::fmt::Debug for WebKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WebKeys").finish_non_exhaustive()
    }
}

impl WebCa {
    /// Generates a root, an intermediate and a leaf, see [`WebCa::renew`]. Devices list the root by the `cluster` name.
    ///
    /// # Errors
    /// The random source failed.
    pub fn generate(
        cluster: &str,
        constraints: Constraints,
        hosts: &BTreeSet<String>,
        now_ms: u64,
    ) -> Result<(WebCa, WebKeys), CaError> {
        let root_key = new_key()?;
        let key = new_key()?;
        // Devices confuse two roots with one subject, and hold both after a rotation.
        let tag = &Fingerprint::of_key(&root_key.subject_public_key_info()).to_string()[..8];
        let root = constraints.ca_params(&format!("Samira root {tag} ({cluster:.32})"), 1);
        let intermediate = constraints.ca_params(&format!("Samira issuer {tag} ({cluster:.32})"), 0);
        let ca = WebCa {
            constraints,
            root: root.self_signed(&root_key)?.der().to_vec(),
            intermediate: intermediate.signed_by(&key, &Issuer::from_params(&root, &root_key))?.der().to_vec(),
            leaf: Vec::new(),
        };
        ca.renew(&WebKeys { intermediate: key.serialize_der(), leaf: Vec::new() }, hosts, now_ms)
    }

    /// Issues a new leaf for the CA's own names and the permitted `hosts`, at `now_ms` since 1970.
    ///
    /// # Errors
    /// The random source failed, or the intermediate or its key is damaged.
    pub fn renew(&self, keys: &WebKeys, hosts: &BTreeSet<String>, now_ms: u64) -> Result<(WebCa, WebKeys), CaError> {
        let issuer_key = KeyPair::try_from(keys.intermediate.as_slice())?;
        let issuer = Issuer::from_ca_cert_der(&self.intermediate.as_slice().into(), issuer_key)?;
        let mut params = CertificateParams::new(Vec::from_iter(self.subjects(hosts).into_iter().cloned()))?;
        let date = |ms: u64| {
            // Converted through `utc`, which clamps to the last year that a certificate can hold.
            rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(utc(ms).timestamp().unsigned_abs())
        };
        let from_ms = now_ms.saturating_sub(LEAF_BACKDATING_MS).max(WRITTEN_MS);
        params.not_before = date(from_ms);
        params.not_after = date(from_ms.saturating_add(LEAF_LIFETIME_MS));
        params.distinguished_name = name("Samira chat");
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        // rcgen derives the serial number from the key, and Firefox refuses a serial number that it has seen before.
        let key = new_key()?;
        let leaf = params.signed_by(&key, &issuer)?.der().to_vec();
        Ok((WebCa { leaf, ..self.clone() }, WebKeys { leaf: key.serialize_der(), ..keys.clone() }))
    }

    /// Whether the leaf lacks one of the permitted `hosts`, is past half of its lifetime, or was issued by a clock that
    /// was ahead. A host that has left is no reason: a new leaf voids the warnings that guests have accepted.
    pub fn needs_renewal(&self, hosts: &BTreeSet<String>, now_ms: u64) -> bool {
        let is_young = |valid: Range<u64>| valid.start <= now_ms && now_ms - valid.start < LEAF_LIFETIME_MS / 2;
        // A clock that is certainly wrong must not replace a good leaf.
        let is_due = now_ms >= WRITTEN_MS && !validity_ms(&self.leaf).is_some_and(is_young);
        is_due || !self.subjects(hosts).iter().all(|host| covers(&self.leaf, host))
    }

    /// The chain that a node presents, with its key. `None` if they do not belong together.
    pub fn certified_key(&self, keys: &WebKeys) -> Option<CertifiedKey> {
        let chain = [&self.leaf, &self.intermediate].map(|der| CertificateDer::from(der.clone()));
        let key = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(keys.leaf.clone()));
        CertifiedKey::from_der(chain.into(), key, &provider()).ok()
    }

    /// The hosts of a leaf. A single one outside of the constraints would make browsers refuse all of them.
    fn subjects<'a>(&'a self, hosts: &'a BTreeSet<String>) -> BTreeSet<&'a String> {
        hosts.iter().chain(&self.constraints.names).filter(|host| self.constraints.permits(host)).collect()
    }
}

/// Whether a certificate names `host`, which is a DNS name or an IP address without brackets.
pub fn covers(certificate: &[u8], host: &str) -> bool {
    let (certificate, Ok(host)) = (CertificateDer::from(certificate), ServerName::try_from(host)) else { return false };
    EndEntityCert::try_from(&certificate).is_ok_and(|parsed| parsed.verify_is_valid_for_subject_name(&host).is_ok())
}

/// Whether the extended key usage of a certificate, if it has one, permits TLS servers.
pub fn is_for_servers(certificate: &[u8]) -> bool {
    let Ok((_, parsed)) = x509_parser::parse_x509_certificate(certificate) else { return false };
    parsed.extended_key_usage().is_ok_and(|usage| usage.is_none_or(|usage| usage.value.server_auth))
}

/// Period in which a certificate is valid, in milliseconds since 1970. `None` if it cannot be parsed.
pub fn validity_ms(certificate: &[u8]) -> Option<Range<u64>> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let ms = |time: x509_parser::time::ASN1Time| u64::try_from(time.timestamp()).unwrap_or(0) * 1000;
    Some(ms(parsed.validity().not_before)..ms(parsed.validity().not_after))
}

/// SHA-256 of a whole certificate, as operating systems show it: 32 pairs of hexadecimal digits between colons.
pub fn sha256(certificate: &[u8]) -> String {
    Sha256::digest(certificate).iter().map(|byte| format!("{byte:02X}")).collect::<Vec<_>>().join(":")
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::UnixTime;

    use super::*;

    const NOW_MS: u64 = WRITTEN_MS + 100 * DAY_MS;

    fn hosts(hosts: &[&str]) -> BTreeSet<String> {
        hosts.iter().map(|host| (*host).to_owned()).collect()
    }

    fn generate(hosts: &BTreeSet<String>, now_ms: u64) -> (WebCa, WebKeys) {
        let constraints =
            Constraints::new("samira-0123.local", &["chat.example".into()], &["192.0.2.0/24".parse().unwrap()]);
        WebCa::generate("lab", constraints, hosts, now_ms).unwrap()
    }

    fn verify(ca: &WebCa) -> Result<(), webpki::Error> {
        let [root, intermediate, leaf] =
            [&ca.root, &ca.intermediate, &ca.leaf].map(|der| CertificateDer::from(&der[..]));
        // As a verifier that ignores the constraints of a root.
        let mut anchor = webpki::anchor_from_trusted_cert(&root)?;
        assert!(anchor.name_constraints.take().is_some());
        let algorithms = provider().signature_verification_algorithms.all;
        let (now, usage) = (UnixTime::since_unix_epoch(Duration::from_millis(NOW_MS)), webpki::KeyUsage::server_auth());
        let (anchors, intermediates, leaf) = ([anchor], [intermediate], EndEntityCert::try_from(&leaf)?);
        leaf.verify_for_usage(algorithms, &anchors, &intermediates, now, usage, None, None).map(drop)
    }

    #[test]
    fn leaf_names_the_permitted_hosts_and_leaves_out_the_others() {
        let permitted = ["10.1.2.3", "100.64.0.1", "fd00::1", "192.0.2.7", "n1.chat.example"];
        let foreign = ["198.51.100.1", "127.0.0.1", "2001:db8::1", "evilchat.example", "n1", "ü.chat.example"];
        let (ca, keys) = generate(&hosts(&[&permitted[..], &foreign[..]].concat()), NOW_MS);
        verify(&ca).unwrap();
        assert!(ca.certified_key(&keys).is_some());
        for host in permitted.into_iter().chain(["samira-0123.local", "chat.example"]) {
            assert!(covers(&ca.leaf, host), "{host}");
        }
        assert_eq!(foreign.into_iter().find(|host| covers(&ca.leaf, host)), None);
    }

    #[test]
    fn stolen_key_cannot_vouch_for_a_foreign_name_or_address() {
        let (ca, keys) = generate(&hosts(&[]), NOW_MS);
        let claimed = Constraints::new("bank.example", &[], &["0.0.0.0/0".parse().unwrap()]);
        let by_name = WebCa { constraints: claimed.clone(), ..ca.clone() }.renew(&keys, &hosts(&[]), NOW_MS);
        let constraints = Constraints { names: ca.constraints.names.clone(), ..claimed };
        let by_address = WebCa { constraints, ..ca }.renew(&keys, &hosts(&["198.51.100.1"]), NOW_MS);
        for forged in [by_name, by_address] {
            assert_eq!(verify(&forged.unwrap().0), Err(webpki::Error::NameConstraintViolation));
        }
    }

    #[test]
    fn leaf_is_renewed_at_half_its_lifetime_and_for_a_new_host() {
        let known = hosts(&["10.0.0.1", "10.0.0.2"]);
        let (ca, _) = generate(&known, NOW_MS);
        assert_eq!(validity_ms(&ca.leaf), Some(NOW_MS - 2 * DAY_MS..NOW_MS + 818 * DAY_MS));
        for (hosts, now_ms, expected) in [
            (known.clone(), NOW_MS + 407 * DAY_MS, false),
            (known.clone(), NOW_MS + 408 * DAY_MS, true),
            (known.clone(), NOW_MS - 3 * DAY_MS, true),
            (known.clone(), 0, false),
            (hosts(&["10.0.0.1", "198.51.100.1"]), NOW_MS, false),
            (hosts(&["10.0.0.3"]), NOW_MS, true),
        ] {
            assert_eq!(ca.needs_renewal(&hosts, now_ms), expected, "{hosts:?} at {now_ms}");
        }
    }

    #[test]
    fn clock_in_1970_issues_a_leaf_from_the_build_date() {
        let (ca, _) = generate(&hosts(&[]), 0);
        assert_eq!(validity_ms(&ca.leaf).unwrap().start, WRITTEN_MS);
        verify(&ca).unwrap();
    }
}
