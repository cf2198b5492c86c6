//! `node web`, as it runs in the operator's own process.

use std::path::Path;

use admin_cli::qr;
use node_base::program::NODE;

use super::admin::{self, Request};
use super::banner::trust_facts;
use super::confirm::{self, Declined};
use super::manage::CommandError;
use crate::env::day;
use crate::os::terminal;
use crate::web_identity::WebStatus;

/// Runs `node web rotate`. It shows the consequences and asks first, unless `yes` is set.
///
/// # Errors
/// The node does not answer or refuses, it does not use the web CA, or the operator does not confirm.
pub fn rotate(directory: &Path, yes: bool) -> Result<WebStatus, CommandError> {
    let before: WebStatus = terminal::sanitize_fields(&admin::ask(directory, &Request::Web)?);
    if before.root_sha256.is_none() {
        return Err(
            Declined(format!("nothing was changed: this server uses no web root. See `{NODE} web show`")).into()
        );
    }
    let consequences = format!(
        "This replaces the web root on all servers. EVERY DEVICE must remove the old root and install the new one, and shows a \
         certificate warning until then. The old root cannot be revoked: a device trusts it until it is removed there.\n  \
         The old root permits {}.\n  The new root permits {}, from the settings of this server.",
        before.permitted.join(", "),
        before.configured.join(", ")
    );
    confirm::ask(&consequences, yes)?;
    Ok(admin::ask(directory, &Request::RotateWeb)?)
}

/// Output of `node web show` and `node web rotate`.
pub fn report(status: &WebStatus) -> String {
    let mut facts = vec![("servers", status.urls.join(", ")), ("certificate", certificate(status))];
    facts.extend(trust_facts(status));
    facts.extend(status.root_sha256.as_ref().map(|_| ("root permits", status.permitted.join(", "))));
    facts.extend(status.warnings.iter().map(|warning| ("WARNING", warning.clone())));
    let facts: Vec<_> = facts.iter().map(|(what, value)| format!("  {what:<14}{value}\n")).collect();
    format!("Open in a browser:\n{}{}", qr::with_link(&status.url), facts.concat())
}

/// Describes the certificate that the server presents to browsers.
pub(super) fn certificate(status: &WebStatus) -> String {
    let (source, remedy) = match status.root_sha256 {
        Some(_) => ("the cluster's web CA, which renews it", "--web-name or --web-network"),
        None => ("--web-cert", "--web-url"),
    };
    let Some(expires_ms) = status.expires_ms else {
        let is_needed = status.url.starts_with("https:");
        return if is_needed {
            format!("none yet: see `{NODE} status`")
        } else {
            "none, and plain HTTP needs none".into()
        };
    };
    let text = format!("valid until {}, from {source}", day(expires_ms));
    match status.uncovered.is_empty() {
        true => text,
        false => format!("{text}. It does not cover {}: see {remedy}", status.uncovered.join(", ")),
    }
}
