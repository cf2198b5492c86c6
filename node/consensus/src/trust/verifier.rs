//! Certificate verifier: checks the peer by its CA's pin or by its key, or defers the check until after the handshake.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, SignatureScheme};

use super::certificate::is_issued_by;
use super::chains::provider;
use super::fingerprint::Pin;

/// Condition that the other side of a handshake has to meet. In every case it proves the key of its certificate. This
/// is also the verifier of certificates for rustls, on either side.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Expected {
    /// Its certificate was issued by the CA with this pin.
    IssuedBy(Pin),
    /// Its public key has this pin.
    Key(Pin),
    /// None yet: the caller checks the key after the handshake.
    Anybody,
}

/// Error for an address at which another server answers than the one that was dialled.
pub const WRONG_SERVER: &str = "another server answers there";

impl ServerCertVerifier for Expected {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let pin = match *self {
            Expected::Anybody => return Ok(ServerCertVerified::assertion()),
            Expected::Key(pin) if Pin::of_certificate(end_entity) == Some(pin) => {
                return Ok(ServerCertVerified::assertion());
            }
            Expected::Key(_) => return Err(rustls::Error::General(WRONG_SERVER.into())),
            Expected::IssuedBy(pin) => pin,
        };
        let refuse = || rustls::Error::General("this server does not belong to the cluster the code is for".into());
        let ca = intermediates
            .iter()
            .find(|certificate| Pin::of_certificate(certificate) == Some(pin))
            .ok_or_else(refuse)?;
        if !is_issued_by(end_entity, ca) {
            return Err(refuse());
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = provider().signature_verification_algorithms;
        rustls::crypto::verify_tls12_signature(message, certificate, signature, &algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = provider().signature_verification_algorithms;
        rustls::crypto::verify_tls13_signature(message, certificate, signature, &algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        provider().signature_verification_algorithms.supported_schemes()
    }
}

impl ClientCertVerifier for Expected {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn verify_client_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        assert_eq!(*self, Expected::Anybody, "clients are checked after the handshake");
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        ServerCertVerifier::verify_tls12_signature(self, message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        ServerCertVerifier::verify_tls13_signature(self, message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        ServerCertVerifier::supported_verify_schemes(self)
    }
}
