//! The arguments of `node push`. clap uses their doc comments as the text of `--help`.

use std::path::PathBuf;

use clap::{Subcommand, ValueEnum};
use node_base::host::{dns_name, url_host};

use super::error::ValueError;
use super::web_command::email;

/// The subcommands of `node push`, which configure push notifications for the whole cluster.
#[derive(Debug, Subcommand)]
pub enum PushCommand {
    /// Show which kinds of push notification are turned on, and what this server has sent
    Show,
    /// Notify through the push services of Apple, Google, Microsoft and Mozilla. They cannot read the notifications
    Web {
        /// Where a push service can contact you: an email address, or `https://DOMAIN`
        #[arg(long, value_name = "ADDRESS", value_parser = contact)]
        contact: String,
        /// Also send to this push service, like `https://push.example.org`
        #[arg(long, value_name = "ORIGIN")]
        allow: Vec<String>,
    },
    /// Notify Android phones through your own ntfy server, which needs no internet
    Ntfy {
        /// URL at which servers and phones reach the ntfy server, like `http://192.168.1.9:2586`
        url: String,
        /// File with an access token for publishing to the ntfy server
        #[arg(long, value_name = "FILE")]
        token_file: Option<PathBuf>,
        /// Include names and message text in notifications, which the ntfy server can then read
        #[arg(long)]
        with_text: bool,
    },
    /// Stop sending one kind of push notification. The subscriptions stay, except in browsers that change from ntfy to Web Push
    Off {
        /// The kind of push notification to turn off
        kind: PushKind,
    },
}

/// A kind of service through which push notifications are delivered.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum PushKind {
    /// Web Push
    Web,
    /// ntfy
    Ntfy,
}

/// Parses the operator's contact address for Web Push (VAPID, RFC 8292, section 2.1), and returns it as an `https:` or
/// `mailto:` URL. The domain must be a public one, because Apple's push service rejects addresses that cannot exist.
pub(crate) fn contact(text: &str) -> Result<String, ValueError> {
    let text = text.trim_end_matches('/');
    if text.starts_with("https:")
        && let Some(host) = url_host(text)
    {
        require_public_domain(host)?;
        return Ok(text.to_owned());
    }

    let address = email(text)?;
    require_public_domain(address.rsplit('@').next().unwrap_or_default())?;
    Ok(format!("mailto:{address}"))
}

fn require_public_domain(domain: &str) -> Result<(), ValueError> {
    let name = dns_name(domain).map_err(|_| ValueError::PrivateContact)?;
    if [".local", ".localhost", ".invalid"].iter().any(|suffix| name.ends_with(suffix)) {
        return Err(ValueError::PrivateContact);
    }
    Ok(())
}
