//! TLS server verification. The client link pins the public key of the cluster's CA, and every server certificate
//! contains the cluster id. Neither contains addresses, so those may change.
//!
//! At first contact the id is not known yet. The id in the certificate ([`CertClusterId`]) is then stored with the pin, and
//! every later certificate must have the same.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use client_core::link::Pin;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::kx_group::X25519;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, SignatureScheme};
use webpki::{EndEntityCert, KeyUsage, anchor_from_trusted_cert, spki_for_anchor};

/// ALPN protocol of a v2 client, in either codec.
pub const ALPN: &[u8] = b"samira/2";

/// Suffix of every DNS name in a cluster's certificates, after the cluster id.
const SUFFIX: &str = ".samira";

/// Placeholder in the SNI while the cluster id is unknown. Servers only use the pin before it.
const ANY_CLUSTER: &str = "cluster";

/// Time at which every certificate is checked. A cluster's certificates do not expire, and the pin decides. So a
/// machine whose clock is wrong can still connect.
const VERIFICATION_TIME: UnixTime = UnixTime::since_unix_epoch(Duration::from_secs(1_767_225_600));

/// Cluster id in the server's certificate. It is set when the certificate has been accepted.
pub type CertClusterId = Arc<OnceLock<String>>;

/// Cryptography for all handshakes. X25519 is the only key exchange, and every server has it. A rustls server ranks the
/// groups itself, and would spend a round trip on asking for a slower one that both sides know.
#[expect(deprecated, reason = "ring has no post-quantum keys; docs/dependencies.md says why it stays")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(CryptoProvider { kx_groups: vec![X25519], ..rustls::crypto::ring::default_provider() })
}

/// Prepares a TLS connection. The cluster's id will be in the returned [`CertClusterId`]; `cluster` is the id to expect, if it
/// is known.
///
/// # Errors
/// [`rustls::Error`] if the cryptography of this build does not work, or if `cluster` cannot be part of a DNS name.
pub fn connect(pin: Pin, cluster: Option<&str>) -> Result<(ClientConnection, CertClusterId), rustls::Error> {
    connect_for(ALPN, pin, cluster)
}

/// As [`connect`], for another application `protocol`.
pub(super) fn connect_for(
    protocol: &[u8],
    pin: Pin,
    cluster: Option<&str>,
) -> Result<(ClientConnection, CertClusterId), rustls::Error> {
    let provider = provider();
    let seen = CertClusterId::default();
    let verifier =
        Verifier { pin, cluster: cluster.map(str::to_owned), seen: seen.clone(), provider: provider.clone() };
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    config.alpn_protocols = vec![protocol.to_vec()];
    // A resumed TLS session would skip the verifier, which finds the cluster's id.
    config.resumption = rustls::client::Resumption::disabled();
    // During a CA rotation, servers have a certificate from each CA, and choose by the pin in the SNI.
    let name = format!("{pin}.{}{SUFFIX}", cluster.unwrap_or(ANY_CLUSTER));
    let name = ServerName::try_from(name)
        .map_err(|_| rustls::Error::General("the stored cluster id is not a valid DNS name".into()))?;
    Ok((ClientConnection::new(Arc::new(config), name)?, seen))
}

/// Explains a certificate that was not accepted; `None` for other errors of TLS.
#[must_use]
pub fn explain(error: &rustls::Error) -> Option<&'static str> {
    match error {
        rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadEncoding) => Some(
            "this server does not belong to the cluster the client link is for, or the cluster's CA has been rotated: check the \
             address, or get the link that `samira-node status` shows now and give it with --connect",
        ),
        rustls::Error::InvalidCertificate(CertificateError::NotValidForName) => Some(
            "this server's cluster id differs from the stored one: if the cluster was recovered or bootstrapped again, use another profile",
        ),
        rustls::Error::InvalidCertificate(_) => {
            Some("the server's certificate was not issued by a Samira cluster: check the address, or get a new link")
        }
        _ => None,
    }
}

/// Accepts a server if its certificate names the cluster, and was issued by the CA with the pinned key.
#[derive(Debug)]
struct Verifier {
    pin: Pin,
    /// Cluster id to expect, if it is known.
    cluster: Option<String>,
    seen: CertClusterId,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let ca = intermediates
            .last()
            .filter(|ca| pin_of(ca) == Some(self.pin))
            .ok_or(rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer))?;
        let malformed = |_| rustls::Error::InvalidCertificate(CertificateError::BadEncoding);
        let anchor = anchor_from_trusted_cert(ca).map_err(malformed)?;
        let leaf = EndEntityCert::try_from(end_entity).map_err(malformed)?;
        let algorithms = self.provider.signature_verification_algorithms.all;
        leaf.verify_for_usage(algorithms, &[anchor], &[], VERIFICATION_TIME, KeyUsage::server_auth(), None, None)
            .map_err(|error| {
                rustls::Error::InvalidCertificate(match error {
                    webpki::Error::CertExpired { .. } => CertificateError::Expired,
                    webpki::Error::CertNotValidYet { .. } => CertificateError::NotValidYet,
                    _ => CertificateError::UnknownIssuer,
                })
            })?;
        let wrong_name = rustls::Error::InvalidCertificate(CertificateError::NotValidForName);
        // The cluster's name is one label and the suffix; a node's own name has one label more.
        let mut ids = leaf
            .valid_dns_names()
            .filter_map(|name| name.strip_suffix(SUFFIX))
            .filter(|id| !id.is_empty() && !id.contains(['.', '*']));
        let id = match (&self.cluster, ids.next(), ids.next()) {
            (None, Some(id), None) => id,
            (Some(expected), Some(id), None) if id == expected => id,
            _ => return Err(wrong_name),
        };
        // A connection is verified once, so no other id is set.
        let _ = self.seen.set(id.to_owned());
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        rustls::crypto::verify_tls12_signature(message, certificate, signature, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        rustls::crypto::verify_tls13_signature(message, certificate, signature, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

/// Pin of the key in a certificate; `None` if the certificate cannot be parsed.
fn pin_of(certificate: &CertificateDer<'_>) -> Option<Pin> {
    let anchor = anchor_from_trusted_cert(certificate).ok()?;
    Some(Pin::of_key(&spki_for_anchor(&anchor)))
}

#[cfg(test)]
mod tests {
    use rcgen::{
        BasicConstraints, CertificateParams, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, PublicKeyData,
        date_time_ymd,
    };
    use rustls::pki_types::PrivateKeyDer;

    use super::*;

    /// CA of a cluster, with a certificate like those that nodes make.
    struct Ca {
        ca: CertificateDer<'static>,
        key: KeyPair,
    }

    /// Certificate of a server, followed by that of its CA.
    struct Server {
        chain: Vec<CertificateDer<'static>>,
        key: PrivateKeyDer<'static>,
    }

    impl Ca {
        fn generate(id: &str) -> Self {
            let key = KeyPair::generate().unwrap();
            let mut params = CertificateParams::new(vec![format!("{id}.samira")]).unwrap();
            params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
            let ca = params.self_signed(&key).unwrap().der().clone();
            Self { ca, key }
        }

        fn pin(&self) -> Pin {
            Pin::of_key(&self.key.subject_public_key_info())
        }

        fn server(&self, names: &[&str]) -> Server {
            self.server_with(names, |_| {})
        }

        fn server_with(&self, names: &[&str], change: impl FnOnce(&mut CertificateParams)) -> Server {
            let key = KeyPair::generate().unwrap();
            let issuer = Issuer::from_ca_cert_der(&self.ca, &self.key).unwrap();
            let names: Vec<_> = names.iter().map(|&name| name.to_owned()).collect();
            let mut params = CertificateParams::new(names).unwrap();
            params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
            change(&mut params);
            let leaf = params.signed_by(&key, &issuer).unwrap().der().clone();
            let key = PrivateKeyDer::try_from(key.serialize_der()).unwrap();
            Server { chain: vec![leaf, self.ca.clone()], key }
        }
    }

    /// Runs the verifier, and returns the cluster id that it found.
    fn verify(pin: Pin, cluster: Option<&str>, server: &Server) -> Result<String, rustls::Error> {
        let seen = CertClusterId::default();
        let verifier = Verifier { pin, cluster: cluster.map(str::to_owned), seen: seen.clone(), provider: provider() };
        let name = ServerName::try_from("cluster.samira").unwrap();
        let now = UnixTime::since_unix_epoch(Duration::ZERO);
        verifier.verify_server_cert(&server.chain[0], &server.chain[1..], &name, &[], now)?;
        Ok(seen.get().unwrap().clone())
    }

    fn invalid<T>(error: CertificateError) -> Result<T, rustls::Error> {
        Err(rustls::Error::InvalidCertificate(error))
    }

    #[test]
    fn accepts_pinned_ca_and_records_cluster_id() {
        let ca = Ca::generate("c1");
        let server = ca.server(&["c1.samira", "n1.c1.samira"]);
        assert_eq!(verify(ca.pin(), None, &server), Ok("c1".into()));
        assert_eq!(verify(ca.pin(), Some("c1"), &server), Ok("c1".into()));
    }

    #[test]
    fn rejects_server_with_wrong_ca() {
        let (ca, other) = (Ca::generate("c1"), Ca::generate("c1"));
        let server = ca.server(&["c1.samira"]);
        assert_eq!(verify(other.pin(), Some("c1"), &server), invalid(CertificateError::UnknownIssuer));
        // Another CA signed the server's certificate. The pinned CA's certificate, which anybody can copy, stands after
        // it.
        let mut forged = other.server(&["c1.samira"]);
        forged.chain[1] = server.chain[1].clone();
        assert_eq!(verify(ca.pin(), None, &forged), invalid(CertificateError::UnknownIssuer));
        // The chain lacks the CA's certificate, or has it in the wrong place.
        let alone = Server { chain: vec![server.chain[0].clone()], key: server.key.clone_key() };
        assert_eq!(verify(ca.pin(), None, &alone), invalid(CertificateError::UnknownIssuer));
        let mut turned = ca.server(&["c1.samira"]);
        turned.chain.push(turned.chain[0].clone());
        assert_eq!(verify(ca.pin(), None, &turned), invalid(CertificateError::UnknownIssuer));
    }

    #[test]
    fn rejects_wrong_or_ambiguous_cluster_name() {
        let ca = Ca::generate("c1");
        let check = |names: &[&str], cluster, expected: Result<&str, CertificateError>| {
            let expected = expected.map(str::to_owned).map_err(rustls::Error::InvalidCertificate);
            assert_eq!(verify(ca.pin(), cluster, &ca.server(names)), expected, "{names:?}");
        };
        let wrong = Err(CertificateError::NotValidForName);
        check(&["c1.samira"], Some("c2"), wrong.clone());
        check(&["n1.c1.samira"], None, wrong.clone());
        check(&["c1.samira", "c2.samira"], None, wrong.clone());
        check(&["*.samira"], None, wrong.clone());
        check(&["c1.example"], None, wrong.clone());
        check(&["samira"], None, wrong);
        check(&["c2.samira", "other.example"], None, Ok("c2"));
    }

    #[test]
    fn checks_validity_period_and_key_usage() {
        let ca = Ca::generate("c1");
        let check = |change: fn(&mut CertificateParams), expected| {
            let server = ca.server_with(&["c1.samira"], change);
            assert_eq!(verify(ca.pin(), None, &server), invalid(expected));
        };
        check(|params| params.not_after = date_time_ymd(2001, 1, 1), CertificateError::Expired);
        check(|params| params.not_before = date_time_ymd(2999, 1, 1), CertificateError::NotValidYet);
        check(
            |params| params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth],
            CertificateError::UnknownIssuer,
        );
    }

    #[test]
    fn handshake_negotiates_alpn() {
        let ca = Ca::generate("c1");
        let Server { chain, key } = ca.server(&["c1.samira", "n1.c1.samira"]);
        let provider = provider();
        let mut config = rustls::ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&rustls::version::TLS13])
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(chain, key)
            .unwrap();
        config.alpn_protocols = vec![ALPN.to_vec()];
        let mut server = rustls::ServerConnection::new(Arc::new(config)).unwrap();
        let (mut client, seen) = connect(ca.pin(), None).unwrap();
        while client.is_handshaking() || server.is_handshaking() {
            let mut bytes = Vec::new();
            client.write_tls(&mut bytes).unwrap();
            server.read_tls(&mut bytes.as_slice()).unwrap();
            server.process_new_packets().unwrap();
            let mut bytes = Vec::new();
            server.write_tls(&mut bytes).unwrap();
            client.read_tls(&mut bytes.as_slice()).unwrap();
            client.process_new_packets().unwrap();
        }
        assert_eq!(client.alpn_protocol(), Some(ALPN));
        assert_eq!(seen.get().map(String::as_str), Some("c1"));
    }
}
