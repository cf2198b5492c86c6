//! `node web`, as it runs in the operator's own process.

use std::error::Error;
use std::path::Path;
use std::thread;
use std::time::Duration;

use admin_cli::qr;
use node_base::env::day;
use node_base::program::NODE;

use super::admin::{self, Request, Unreadable};
use super::banner::trust_facts;
use super::confirm::{self, Declined};
use crate::cluster_records::RecordId;
use crate::config::web_command::{AcmeCommand, WebCommand};
use crate::os::terminal;
use crate::web_identity::{Certificate, Change, Changed, Source, WebStatus};

/// How long a command waits for the outcome of an order. An attempt takes at most two minutes.
const ORDER_TIMEOUT: Duration = Duration::from_secs(150);

const POLL_INTERVAL: Duration = Duration::from_millis(250);

type Failure = Box<dyn Error>;

/// Runs a command. It shows any consequences and asks first, unless `yes` is set.
///
/// # Errors
/// A file cannot be used, the node does not answer or refuses, the operator does not confirm, or an order fails.
pub fn run(directory: &Path, command: WebCommand, yes: bool) -> Result<WebStatus, Failure> {
    let change = |change| apply(directory, change, yes);
    match command {
        WebCommand::Show | WebCommand::Due => Ok(admin::ask(directory, &Request::Web)?),
        WebCommand::Rotate => rotate(directory, yes),
        WebCommand::Install { cert, key, name } => {
            change(Change::Install { name, certificate: Certificate::read(&cert, &key)? })
        }
        WebCommand::Uninstall => change(Change::Uninstall),
        WebCommand::Acme(AcmeCommand::Disable) => change(Change::DisableAcme),
        WebCommand::Acme(AcmeCommand::Enable { agree_tos, name, directory: ca, contact }) => {
            let present = admin::ask::<WebStatus>(directory, &Request::Web)?.acme.map(|acme| acme.directory);
            if !agree_tos && (present.is_none() || ca.is_some() && ca != present) {
                let terms = if ca.is_some() { "" } else { " at https://letsencrypt.org/repository/" };
                return Err(
                    format!("nothing was changed: read the CA's terms of service{terms}, and add --agree-tos").into()
                );
            }
            change(Change::EnableAcme { name, directory: ca, contact })?;
            wait_for_order(directory)
        }
    }
}

fn apply(directory: &Path, change: Change, mut confirm: bool) -> Result<WebStatus, Failure> {
    loop {
        match admin::ask(directory, &Request::ChangeWeb { change: change.clone(), confirm })? {
            Changed::Done(status) => return Ok(*status),
            Changed::Unconfirmed(consequences) => confirm::ask(&consequences, false)?,
        }
        confirm = true;
    }
}

fn wait_for_order(directory: &Path) -> Result<WebStatus, Failure> {
    for round in 0..ORDER_TIMEOUT.div_duration_f32(POLL_INTERVAL) as u32 {
        let status: WebStatus = terminal::sanitize_fields(&admin::ask(directory, &Request::Web)?);
        let Some(acme) = status.acme.as_ref().filter(|acme| !acme.ordering.is_empty()) else { return Ok(status) };
        if let Some(error) = &acme.error {
            return Err(format!(
                "cannot get a certificate: {error}. The server retries by itself, and at once if you run this again"
            )
            .into());
        } else if round == 0 {
            terminal::print_error(format_args!("    ordering a certificate for {}", acme.ordering.join(", ")));
        }
        thread::sleep(POLL_INTERVAL);
    }
    Err(format!("the order is not finished yet. Watch it with `{NODE} web show`").into())
}

fn rotate(directory: &Path, yes: bool) -> Result<WebStatus, Failure> {
    let before: WebStatus = terminal::sanitize_fields(&admin::ask(directory, &Request::Web)?);
    if before.root_sha256.is_none() {
        let unreadable: Vec<Unreadable> = admin::ask(directory, &Request::UnreadableRecords)?;
        if let Some(web_ca) = unreadable.iter().find(|found| found.record == RecordId::WebCa) {
            return Err(Declined(format!("nothing was changed: {}", web_ca.warning)).into());
        }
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

/// Output of `node web due`.
pub fn due(status: &WebStatus) -> String {
    let answer =
        if status.due { "A new certificate is due" } else { "This server does not lead, or has nothing to renew" };
    format!("{answer}. The present one: {}", certificate(status))
}

/// Output of the other commands.
pub fn report(status: &WebStatus) -> String {
    let mut facts = vec![("servers", status.urls.join(", ")), ("certificate", certificate(status))];
    facts.extend(status.acme.as_ref().map(|acme| ("ACME", acme.directory.clone())));
    facts.extend(trust_facts(status));
    facts.extend(status.trust_url.as_ref().map(|_| ("root permits", status.permitted.join(", "))));
    facts.extend(status.warnings.iter().map(|warning| ("WARNING", warning.clone())));
    let facts: Vec<_> = facts.iter().map(|(what, value)| format!("  {what:<14}{value}\n")).collect();
    format!("Open in a browser:\n{}{}", qr::with_link(&status.url), facts.concat())
}

/// Describes the certificate that the server presents to browsers.
pub(super) fn certificate(status: &WebStatus) -> String {
    let (source, remedy) = match status.source {
        Some(Source::WebCa) | None => ("the cluster's web CA, which renews it", "--web-name or --web-network"),
        Some(Source::File) => ("--web-cert", "--web-url"),
        Some(Source::Installed) => ("a public CA. Renew it with `web install`", "--web-url"),
        Some(Source::Acme) => ("ACME, which renews it", "--web-url"),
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
    // A single server needs no URL of its own.
    match status.uncovered.is_empty() || status.urls.len() == 1 && !status.uncovered.contains(&status.url) {
        true => text,
        false => format!("{text}. It does not cover {}: see {remedy}", status.uncovered.join(", ")),
    }
}
