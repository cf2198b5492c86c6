//! Arguments of `node push`.

use std::path::PathBuf;

use clap::{Subcommand, ValueEnum};
use node_base::host::{dns_name, url_host};

use super::web_command::email;

/// Commands for push notifications.
#[derive(Debug, Subcommand)]
pub enum PushCommand {
    /// Show what is turned on, and what this server has sent
    Show,
    /// Notify through the push services of Apple, Google, Microsoft and Mozilla. They cannot read the notifications
    Web {
        /// Where a service can reach you: an email address, or `https://DOMAIN`
        #[arg(long, value_name = "ADDRESS", value_parser = contact)]
        contact: String,
        /// Also send to this push service, like `https://push.example.org`
        #[arg(long, value_name = "ORIGIN")]
        allow: Vec<String>,
    },
    /// Notify Android phones through your own ntfy server, which needs no internet
    Ntfy {
        /// Address at which servers and phones reach it, like `http://192.168.1.9:2586`
        url: String,
        /// File with an access token for publishing
        #[arg(long, value_name = "FILE")]
        token_file: Option<PathBuf>,
        /// Include names and text, which the ntfy server can then read
        #[arg(long)]
        with_text: bool,
    },
    /// Stop sending. The subscriptions stay, except in browsers that change from ntfy to Web Push
    Off {
        /// Which kind
        kind: PushKind,
    },
}

/// A way to reach phones.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum PushKind {
    /// Web Push
    Web,
    /// ntfy
    Ntfy,
}

/// Parses a contact for VAPID (RFC 8292, section 2.1). Apple rejects those that cannot exist.
pub(crate) fn contact(text: &str) -> Result<String, &'static str> {
    let text = text.trim_end_matches('/');
    let (url, domain) = match url_host(text).filter(|_| text.starts_with("https:")) {
        Some(host) => (text.to_owned(), host),
        None => (format!("mailto:{}", email(text)?), text.rsplit('@').next().unwrap_or_default()),
    };
    let is_public =
        dns_name(domain).is_ok_and(|name| ![".local", ".localhost", ".invalid"].iter().any(|end| name.ends_with(end)));
    is_public.then_some(url).ok_or("Apple accepts only an address with a public domain")
}
