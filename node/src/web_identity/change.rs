//! The operator's commands that change the cluster's public certificate. This module checks a command and computes the
//! new cluster record, but does not write it.

use std::fmt;
use std::ops::Range;
use std::path::Path;

use node_base::env::day;
use node_base::program::NODE;
use node_consensus::trust::fingerprint::Pin;
use node_consensus::trust::web_ca::{covers, is_for_servers, validity_ms};
use serde::{Deserialize, Serialize};

use super::provided::{self, CertificateError};
use super::record::{Acme, CertificateKeys, PublicCertificate};
use super::view::View;

/// URL of the ACME directory of Let's Encrypt, which is the default certificate authority.
const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";

/// An operator's change to the cluster's public certificate, as it is sent over the admin socket.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// Stores a certificate that the operator has obtained, and turns ACME off (`node web install`).
    Install {
        /// The DNS name that leads to all nodes; `None` keeps the cluster's present name.
        name: Option<String>,
        /// The chain and private key to store.
        certificate: Certificate,
    },
    /// Deletes the certificate, its key and any ACME account (`node web uninstall`).
    Uninstall,
    /// Turns the built-in ACME client on (`node web acme enable`). If it is on already, this ends the backoff after a
    /// failed order, so that the next attempt begins at once.
    EnableAcme {
        /// The DNS name that leads to all nodes; `None` keeps the cluster's present name.
        name: Option<String>,
        /// URL of the CA's ACME directory; `None` keeps the present directory, or else selects [`LETS_ENCRYPT`].
        directory: Option<String>,
        /// The email address to register if a new ACME account is created.
        contact: Option<String>,
    },
    /// Turns the built-in ACME client off, and keeps the present certificate (`node web acme disable`).
    DisableAcme,
}

/// A certificate chain with the leaf first, and the leaf's private key, all in DER. Its `Debug` output shows neither.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Certificate {
    chain: Vec<Vec<u8>>,
    key: Vec<u8>,
}

impl Certificate {
    /// Reads the chain and the private key from two PEM files.
    ///
    /// # Errors
    /// A file is unreadable or malformed, or the key is not that of the first certificate.
    pub fn read(chain: &Path, key: &Path) -> Result<Certificate, CertificateError> {
        let files = provided::read(chain, key)?;
        Ok(Certificate { chain: files.certified_key.cert.iter().map(|der| der.to_vec()).collect(), key: files.key_der })
    }
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Certificate").finish_non_exhaustive()
    }
}

/// Why a node refuses an operator's [`Change`].
#[derive(Debug, thiserror::Error)]
pub enum ChangeRefusal {
    /// This node lacks the private key of the cluster CA, so it cannot encrypt the certificate's key.
    #[error("run this command on a voter")]
    NotAVoter,
    /// The change keeps the stored keys, which this node cannot decrypt yet.
    #[error("this server cannot decrypt the present keys. Run this command on another voter")]
    AwaitsKey,
    /// The change names no DNS name, and the cluster has none so far.
    #[error("add --name with the DNS name that leads to all servers, like chat.example.org")]
    NameMissing,
    /// The first certificate of the chain is missing, or cannot be parsed.
    #[error("the certificate is malformed")]
    Malformed,
    /// The certificate has expired, or is not valid yet.
    #[error(
        "the certificate is valid only from {} until {}, and it is {}",
        day(.validity.start), day(.validity.end), day(*.now_ms)
    )]
    OutsideValidity {
        /// The certificate's validity period, in milliseconds since 1970.
        validity: Range<u64>,
        /// The current cluster time, in milliseconds since 1970.
        now_ms: u64,
    },
    /// The certificate does not cover the cluster's DNS name.
    #[error("the certificate is not valid for {name}")]
    WrongName {
        /// The DNS name that leads to all nodes.
        name: String,
    },
    /// The certificate may not be used to authenticate a TLS server.
    #[error("the certificate is not for TLS servers")]
    NotForServers,
    /// The operator wants to uninstall the certificate, but the cluster has none.
    #[error("no certificate is installed. See `{NODE} web show`")]
    NotInstalled,
    /// The operator wants to turn ACME off, but it is not on.
    #[error("ACME is not turned on")]
    AcmeOff,
}

/// What a [`Change`] would do to the cluster record of the public certificate.
pub(super) struct Plan {
    /// The public and the secret part of the new record; `None` if the record is to be deleted.
    pub(super) record: Option<(PublicCertificate, CertificateKeys)>,
    /// Sentences about the effects that the operator has to confirm first; empty if no confirmation is needed.
    pub(super) consequences: Vec<String>,
}

impl Change {
    /// Checks the change against the cluster's present state, and computes its result.
    pub(super) fn plan(self, view: &View) -> Result<Plan, ChangeRefusal> {
        let cluster_ca = view.cluster_ca.ok_or(ChangeRefusal::NotAVoter)?;
        match self {
            Change::Install { name, certificate } => plan_install(view, cluster_ca, name, certificate),
            Change::Uninstall => plan_uninstall(view),
            Change::EnableAcme { name, directory, contact } => plan_enable_acme(view, name, directory, contact),
            Change::DisableAcme => plan_disable_acme(view),
        }
    }
}

fn plan_install(
    view: &View,
    cluster_ca: Pin,
    name: Option<String>,
    Certificate { chain, key }: Certificate,
) -> Result<Plan, ChangeRefusal> {
    let name = choose_name(view, name)?;
    let leaf = chain.first().ok_or(ChangeRefusal::Malformed)?;
    let validity = validity_ms(leaf).ok_or(ChangeRefusal::Malformed)?;
    if !validity.contains(&view.now_ms) {
        return Err(ChangeRefusal::OutsideValidity { validity, now_ms: view.now_ms });
    }
    if !covers(leaf, &name) {
        return Err(ChangeRefusal::WrongName { name });
    }
    if !is_for_servers(leaf) {
        return Err(ChangeRefusal::NotForServers);
    }

    let mut consequences = consequences_of_name(view, &name);
    if let Some(installed) = view.public_leaf().and_then(validity_ms)
        && validity.end < installed.end
    {
        consequences.push(format!(
            "This certificate expires on {}, before the installed one ({}).",
            day(validity.end),
            day(installed.end)
        ));
    }
    if view.acme().is_some() {
        consequences.push("This turns the automatic renewal by ACME off.".into());
    }

    let public = PublicCertificate { name, chain, issued_under: Some(cluster_ca.0), acme: None };
    let keys = CertificateKeys { leaf: key, ..CertificateKeys::default() };
    Ok(Plan { record: Some((public, keys)), consequences })
}

fn plan_uninstall(view: &View) -> Result<Plan, ChangeRefusal> {
    let name = &view.public.value.as_ref().ok_or(ChangeRefusal::NotInstalled)?.name;
    let consequence = format!(
        "This deletes the certificate for {name} and its key on all servers. Browsers then refuse that address."
    );
    Ok(Plan { record: None, consequences: vec![consequence] })
}

fn plan_enable_acme(
    view: &View,
    name: Option<String>,
    directory: Option<String>,
    contact: Option<String>,
) -> Result<Plan, ChangeRefusal> {
    let name = choose_name(view, name)?;
    let mut consequences = consequences_of_name(view, &name);
    let mut keys = present_keys(view)?;
    let mut public = view.public.value.clone().unwrap_or_default();
    let present_directory = view.acme().map(|acme| acme.directory.clone());
    let directory = directory.or(present_directory).unwrap_or_else(|| LETS_ENCRYPT.into());

    let mut acme = match public.acme.take() {
        Some(acme) if acme.directory == directory => acme,
        _ => {
            if !public.chain.is_empty() {
                consequences.push(format!("This replaces the certificate by one from {directory}."));
            }
            // Without `issued_under`, the present certificate is due for renewal. It is served until then.
            public.issued_under = None;
            keys.account = String::new();
            Acme { directory, ..Acme::default() }
        }
    };
    if contact.is_some() {
        acme.contact = contact;
    }
    let can_continue_order = public.name == name && acme.error.is_none();
    if !can_continue_order {
        acme.order = None;
    }
    acme.attempts = 0;
    acme.next_attempt_ms = 0;
    acme.error = None;

    let public = PublicCertificate { name, acme: Some(acme), ..public };
    Ok(Plan { record: Some((public, keys)), consequences })
}

fn plan_disable_acme(view: &View) -> Result<Plan, ChangeRefusal> {
    let present = view.public.value.clone().filter(|public| public.acme.is_some()).ok_or(ChangeRefusal::AcmeOff)?;
    let keys = CertificateKeys { leaf: present_keys(view)?.leaf, ..CertificateKeys::default() };
    // If there is no usable certificate to keep, the whole record is deleted.
    let has_certificate = view.public_leaf().is_some();
    let record = has_certificate.then_some((PublicCertificate { acme: None, ..present }, keys));
    Ok(Plan { record, consequences: Vec::new() })
}

/// The keys that are stored with the public certificate. They are empty if there are none, or if they were lost.
fn present_keys(view: &View) -> Result<CertificateKeys, ChangeRefusal> {
    if view.public.awaits_key() {
        return Err(ChangeRefusal::AwaitsKey);
    }
    Ok(view.public.secret.clone().unwrap_or_default())
}

/// The DNS name for the certificate: the `given` name, or else the cluster's present name, or else the first `--web-name`.
fn choose_name(view: &View, given: Option<String>) -> Result<String, ChangeRefusal> {
    let present = view.shared_dns_name().or(view.config.names.first());
    given.or_else(|| present.cloned()).ok_or(ChangeRefusal::NameMissing)
}

/// The warning that the operator has to confirm if `name` differs from the name of the present public certificate.
fn consequences_of_name(view: &View, name: &str) -> Vec<String> {
    match &view.public.value {
        Some(PublicCertificate { name: old, .. }) if old != name => vec![format!(
            "This moves the chat from {old} to {name}. People must log in again there, and old links stop working."
        )],
        _ => Vec::new(),
    }
}
