//! Arguments of `node web`.

use std::path::PathBuf;

use clap::Subcommand;
use http::Uri;
use node_base::host::dns_name;

/// Commands for the names and certificates under which browsers are served.
#[derive(Debug, Subcommand)]
pub enum WebCommand {
    /// Show the URLs, the certificate and the fingerprint of the root
    Show,
    /// Give all servers a certificate from a public CA
    Install {
        /// PEM file with the chain, the leaf first
        #[arg(long, value_name = "FILE")]
        cert: PathBuf,
        /// PEM file with its key
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// DNS name that leads to all servers [default: the present one]
        #[arg(long, value_parser = dns_name)]
        name: Option<String>,
    },
    /// Exit with code 0 if this server should renew that certificate now, and otherwise with 1
    Due,
    /// Delete that certificate on all servers
    Uninstall,
    /// Get and renew a certificate automatically, on servers that the internet reaches at port 80
    #[command(subcommand)]
    Acme(AcmeCommand),
    /// Replace the root, with this server's --web-name and --web-network; every device must then install the new one
    Rotate,
}

/// Commands for the built-in ACME client.
#[derive(Debug, Subcommand)]
pub enum AcmeCommand {
    /// Order a certificate, and wait for it. Run it again to retry at once
    Enable {
        /// Accept the CA's terms of service
        #[arg(long)]
        agree_tos: bool,
        /// DNS name that leads to all servers [default: the present one]
        #[arg(long, value_parser = dns_name)]
        name: Option<String>,
        /// The CA's ACME directory [default: the present one, or Let's Encrypt]
        #[arg(long, value_name = "URL", value_parser = https_url)]
        directory: Option<String>,
        /// Email address for the account at the CA
        #[arg(long, value_name = "ADDRESS", value_parser = email)]
        contact: Option<String>,
    },
    /// Stop renewing. The certificate stays until it is replaced or uninstalled
    Disable,
}

pub(super) fn https_url(text: &str) -> Result<String, &'static str> {
    let is_valid = text.parse::<Uri>().is_ok_and(|url| url.scheme_str() == Some("https"));
    is_valid.then(|| text.to_owned()).ok_or("expected a URL that begins with https://")
}

/// Parses an email address, with or without `mailto:`.
pub(super) fn email(text: &str) -> Result<String, &'static str> {
    let address = text.trim_start_matches("mailto:");
    let is_valid = address.split_once('@').is_some_and(|(user, domain)| !user.is_empty() && dns_name(domain).is_ok());
    (is_valid && address.bytes().all(|byte| byte.is_ascii_graphic()))
        .then(|| address.to_owned())
        .ok_or("expected an address like it@example.org")
}
