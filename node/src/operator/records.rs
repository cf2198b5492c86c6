//! `node records`, as it runs in the operator's own process.

use std::path::Path;

use node_base::program::NODE;

use super::admin::{self, AskError, Request, Unreadable};
use super::confirm::{self, Declined};
use crate::cluster_records::{RecordError, RecordId};

/// Why `node records discard` has failed.
#[derive(Debug, thiserror::Error)]
pub enum DiscardError {
    /// The node does not answer, or refuses.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// The node can read the record, so there is nothing to discard.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The operator has not confirmed.
    #[error(transparent)]
    Declined(#[from] Declined),
}

/// Deletes a cluster record that the node in `directory` cannot read, and returns a description of the record. It shows
/// the consequences first, and asks for confirmation unless `yes` is set.
///
/// # Errors
/// See [`DiscardError`].
pub fn discard(directory: &Path, record: RecordId, yes: bool) -> Result<Unreadable, DiscardError> {
    let all: Vec<Unreadable> = admin::ask(directory, &Request::UnreadableRecords)?;
    let found = all.into_iter().find(|found| found.record == record).ok_or(RecordError::NotUnreadable(record))?;
    let warning = format!(
        "This permanently deletes the cluster record {record} on all servers. {}\nIf other voters with this release \
         have no warning about this record in `{NODE} status`, their copies are intact: replace this server instead.",
        consequences(record)
    );
    confirm::ask(&warning, yes)?;
    admin::ask::<()>(directory, &Request::DiscardRecord { record, revision: found.revision })?;
    Ok(found)
}

/// What happens once a record is deleted, and what the operator has to do then.
fn consequences(record: RecordId) -> String {
    match record {
        RecordId::WebCa => "The servers create a new web root, which EVERY DEVICE must install.".into(),
        RecordId::WebUrls => "Each running server announces its --web-url again.".into(),
        RecordId::PublicCertificate => format!(
            "The public certificate, its key and any ACME account are lost. Run `{NODE} web install` or \
             `{NODE} web acme enable` afterwards."
        ),
        RecordId::Push => format!(
            "Push notifications are off until you set them up again with `{NODE} push`. Web Push then has a new key, so \
             every browser must subscribe again."
        ),
        RecordId::PushCursor | RecordId::PushBacklog => "The leader saves a new one. No setting is lost.".into(),
        RecordId::Directory => {
            format!("Logins with LDAP are off until you set them up again with `{NODE} sign-in ldap`.")
        }
        RecordId::DirectoryCertificate => {
            format!("The servers present no certificate to the directory until you repeat `{NODE} sign-in ldap set`.")
        }
        RecordId::Provider => {
            format!("Logins with OpenID Connect are off until you set them up again with `{NODE} sign-in oidc`.")
        }
        RecordId::Turn => format!("Calls use no relay until you set it up again with `{NODE} calls turn`."),
        RecordId::Passphrase => "A server stores the one from its own file again. No backup is affected.".into(),
        RecordId::FactorKey => {
            "The codes of authenticator apps stop working. Everybody with two-factor authentication must log in with a \
             recovery code, and then turn it off and on again."
                .into()
        }
    }
}

/// Output of `node records discard`.
pub fn discarded(found: &Unreadable) -> String {
    format!("The cluster record {} was deleted.", found.record)
}
