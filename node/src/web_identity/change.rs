//! An operator's changes to the cluster's public certificate.

use std::fmt;
use std::path::Path;

use node_base::env::day;
use node_base::program::NODE;
use node_consensus::trust::web_ca::{covers, is_for_servers, validity_ms};
use serde::{Deserialize, Serialize};

use super::provided::{self, CertificateError};
use super::record::{Acme, CertificateKeys, PublicCertificate};
use super::view::View;

/// A change to the certificate. Without a `name`, the cluster keeps its shared name.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// `node web install`.
    Install {
        /// The shared name.
        name: Option<String>,
        /// The new certificate.
        certificate: Certificate,
    },
    /// `node web uninstall`.
    Uninstall,
    /// `node web acme enable`. It also ends the backoff after a failure.
    EnableAcme {
        /// The shared name.
        name: Option<String>,
        /// URL of the CA's directory. The default is the present one, or else [`LETS_ENCRYPT`].
        directory: Option<String>,
        /// Email address for a new account.
        contact: Option<String>,
    },
    /// `node web acme disable`.
    DisableAcme,
}

/// The directory of Let's Encrypt.
const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";

/// A chain and its key, DER.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Certificate {
    chain: Vec<Vec<u8>>,
    key: Vec<u8>,
}

impl Certificate {
    /// Reads two PEM files.
    ///
    /// # Errors
    /// A file is unreadable or malformed, or the key is not that of the first certificate.
    pub fn read(chain: &Path, key: &Path) -> Result<Certificate, CertificateError> {
        let (certified, key) = provided::read(chain, key)?;
        Ok(Certificate { chain: certified.cert.iter().map(|der| der.to_vec()).collect(), key })
    }
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Certificate").finish_non_exhaustive()
    }
}

/// The result of a change.
pub(super) struct Plan {
    /// The new record; `None` deletes it.
    pub(super) record: Option<(PublicCertificate, CertificateKeys)>,
    /// What the operator has to confirm.
    pub(super) consequences: Vec<String>,
}

impl Change {
    /// Checks the change, and returns its result or the reason for refusing it.
    pub(super) fn plan(self, view: &View) -> Result<Plan, String> {
        let cluster_ca = view.cluster_ca.ok_or("run this command on a voter")?;
        let old = view.public.value.clone();
        let mut keys = view.public.secret.clone().unwrap_or_default();
        let old_end_ms = view.public_leaf().and_then(validity_ms).map_or(0, |valid| valid.end);
        let mut consequences = Vec::new();
        let mut shared_name = |given: Option<String>| {
            let name = given.or_else(|| view.dns_name().cloned()).or_else(|| view.config.names.first().cloned());
            let name = name.ok_or("add --name with the DNS name that leads to all servers, like chat.example.org")?;
            consequences.extend(old.iter().filter(|old| old.name != name).map(|PublicCertificate { name: old, .. }| {
                format!("This moves the chat from {old} to {name}. People must log in again there, and old links stop working.")
            }));
            Ok::<_, String>(name)
        };
        let record = match self {
            Change::Install { name, certificate: Certificate { chain, key } } => {
                let name = shared_name(name)?;
                let leaf = chain.first().map_or(&[][..], Vec::as_slice);
                let valid = validity_ms(leaf).ok_or("the certificate is malformed")?;
                let [from, until, now] = [valid.start, valid.end, view.now_ms].map(day);
                if !valid.contains(&view.now_ms) {
                    return Err(format!("the certificate is valid only from {from} until {until}, and it is {now}"));
                }
                if !covers(leaf, &name) {
                    return Err(format!("the certificate is not valid for {name}"));
                }
                if !is_for_servers(leaf) {
                    return Err("the certificate is not for TLS servers".into());
                }
                if valid.end < old_end_ms {
                    consequences.push(format!(
                        "This certificate expires on {until}, before the installed one ({}).",
                        day(old_end_ms)
                    ));
                }
                consequences.extend(view.acme().map(|_| "This turns the automatic renewal by ACME off.".into()));
                Some((
                    PublicCertificate { name, chain, issued_under: Some(cluster_ca.0), acme: None },
                    CertificateKeys { leaf: key, ..CertificateKeys::default() },
                ))
            }
            Change::Uninstall => {
                let name = old.ok_or_else(|| format!("no certificate is installed. See `{NODE} web show`"))?.name;
                consequences.push(format!(
                    "This deletes the certificate for {name} and its key on all servers. Browsers then refuse that address."
                ));
                None
            }
            Change::EnableAcme { name, directory, contact } => {
                let name = shared_name(name)?;
                let PublicCertificate { chain, mut issued_under, acme, name: old_name } = old.unwrap_or_default();
                let directory =
                    directory.or_else(|| Some(acme.as_ref()?.directory.clone())).unwrap_or(LETS_ENCRYPT.into());
                let same = acme.filter(|old| old.directory == directory).unwrap_or_else(|| {
                    consequences.extend(
                        chain.first().map(|_| format!("This replaces the certificate by one from {directory}.")),
                    );
                    issued_under = None;
                    keys.account = String::new();
                    Acme::default()
                });
                let contact = contact.or(same.contact);
                let order = same.order.filter(|_| old_name == name && same.error.is_none());
                let acme = Acme { directory, contact, order, attempts: 0, next_attempt_ms: 0, error: None, ..same };
                Some((PublicCertificate { name, chain, issued_under, acme: Some(acme) }, keys))
            }
            Change::DisableAcme => {
                let old = old.filter(|old| old.acme.is_some()).ok_or("ACME is not turned on")?;
                let keys = CertificateKeys { leaf: keys.leaf, ..CertificateKeys::default() };
                view.public_leaf().map(|_| (PublicCertificate { acme: None, ..old }, keys))
            }
        };
        Ok(Plan { record, consequences })
    }
}
