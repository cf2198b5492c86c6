//! Exports the CA certificate, for programs that use standard certificate validation instead of pins.

use std::path::Path;
use std::{fs, io};

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde::{Deserialize, Serialize};

use super::identity::{Identity, IdentityError};
use crate::trust::certificate::{cluster_name, pinned_name};
use crate::trust::fingerprint::Pin;

/// Everything that a client needs to check a node's certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exported {
    /// Name of the cluster.
    pub cluster: String,
    /// Name to check the certificate against. Every node's certificate contains it, whatever the node's address.
    pub server_name: String,
    /// Pin of the CA, as client links contain it.
    pub pin: String,
    /// Certificate of the CA as PEM. The private key is never exported.
    pub certificate: String,
    /// The same for the second CA during a rotation. A client that trusts both works before, during and after it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub second: Option<Box<Exported>>,
}

/// Reads the identity of a node, whether it runs or not.
///
/// # Errors
/// There is no node in the directory, or its file is damaged.
pub fn identity(directory: &Path) -> Result<Identity, IdentityError> {
    let path = directory.join("node.json");
    let text = fs::read_to_string(&path).map_err(|source| match source.kind() {
        io::ErrorKind::NotFound => IdentityError::Nobody { path: directory.to_owned() },
        _ => IdentityError::File { path: path.clone(), source },
    })?;
    serde_json::from_str(&text).map_err(|error| IdentityError::Damaged { path, reason: error.to_string() })
}

/// Reads the certificates from a data directory, whether its node runs or not.
///
/// # Errors
/// There is no node in the directory, or its files are damaged.
pub fn export(directory: &Path) -> Result<Exported, IdentityError> {
    let read = |name: &str| {
        let path = directory.join(name);
        fs::read_to_string(&path).map_err(|source| IdentityError::File { path, source })
    };
    let damaged = |name: &str, reason: String| IdentityError::Damaged { path: directory.join(name), reason };
    let identity = identity(directory)?;
    let exported = |ca: &str, is_rotating: bool| -> Result<Exported, IdentityError> {
        let certificate = read(ca)?;
        let pin = CertificateDer::from_pem_slice(certificate.as_bytes()).ok().and_then(|it| Pin::of_certificate(&it));
        let pin = pin.ok_or_else(|| damaged(ca, "no certificate".into()))?;
        // With the pinned name as SNI, a server presents its certificate from that CA.
        let id = &identity.cluster_id;
        let server_name = if is_rotating { pinned_name(pin, id) } else { cluster_name(id) };
        let cluster = identity.cluster_name.clone();
        Ok(Exported { cluster, server_name, pin: pin.to_string(), certificate, second: None })
    };
    // A CA is active here only when this node has a certificate of it.
    if !directory.join("next-node.crt").exists() {
        return exported("ca.crt", false);
    }
    let second = exported("next-ca.crt", true)?;
    Ok(Exported { second: Some(Box::new(second)), ..exported("ca.crt", true)? })
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::cluster::identity::tests::bootstrapped;

    #[test]
    fn exports_certificate_without_key_while_the_node_runs() {
        assert_matches!(export(tempfile::tempdir().unwrap().path()), Err(IdentityError::Nobody { .. }));
        let (directory, data, identity) = bootstrapped();
        let exported = export(directory.path()).unwrap();
        assert_eq!(exported.cluster, "lab");
        assert_eq!(exported.server_name, format!("{}.samira", identity.cluster_id));
        assert_eq!(exported.pin, data.pin().unwrap().to_string());
        let found = CertificateDer::from_pem_slice(exported.certificate.as_bytes()).unwrap();
        assert_eq!(found, data.credentials(&identity).unwrap().ca);
        assert!(!format!("{exported:?}").contains("PRIVATE"));
    }
}
