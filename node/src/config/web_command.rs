//! The arguments of `node web`. clap uses their doc comments as the text of `--help`.

use std::path::PathBuf;

use clap::Subcommand;
use http::Uri;
use node_base::host::dns_name;

use super::error::ValueError;

/// The subcommands of `node web`, which manage the DNS names and TLS certificates that browsers see.
#[derive(Debug, Subcommand)]
pub enum WebCommand {
    /// Show the URLs, the certificate, and the fingerprint of the cluster's root certificate
    Show,
    /// Give all servers a certificate from a public CA
    Install {
        /// PEM file with the certificate chain, beginning with the server certificate
        #[arg(long, value_name = "FILE")]
        cert: PathBuf,
        /// PEM file with the certificate's private key
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// DNS name that resolves to all servers [default: the current name]
        #[arg(long, value_parser = dns_name)]
        name: Option<String>,
    },
    /// Exit with code 0 if this server should renew the public CA's certificate now, and otherwise with 1
    Due,
    /// Delete the public CA's certificate on all servers
    Uninstall,
    /// Get and renew a certificate automatically, on servers that the internet reaches at port 80
    #[command(subcommand)]
    Acme(AcmeCommand),
    /// Replace the cluster's root certificate, using this server's --web-name and --web-network. Every device must then
    /// install the new root
    Rotate,
}

/// The subcommands of `node web acme`, which control the built-in ACME client (RFC 8555).
#[derive(Debug, Subcommand)]
pub enum AcmeCommand {
    /// Order a certificate, and wait for it. Run this command again to retry at once
    Enable {
        /// Accept the CA's terms of service
        #[arg(long)]
        agree_tos: bool,
        /// DNS name that resolves to all servers [default: the current name]
        #[arg(long, value_parser = dns_name)]
        name: Option<String>,
        /// The CA's ACME directory [default: the current directory URL, or Let's Encrypt]
        #[arg(long, value_name = "URL", value_parser = https_url)]
        directory: Option<String>,
        /// Email address for the account at the CA
        #[arg(long, value_name = "ADDRESS", value_parser = email)]
        contact: Option<String>,
    },
    /// Stop renewing. The certificate stays until it is replaced or uninstalled
    Disable,
}

pub(super) fn https_url(text: &str) -> Result<String, ValueError> {
    match text.parse::<Uri>() {
        Ok(url) if url.scheme_str() == Some("https") => Ok(text.to_owned()),
        _ => Err(ValueError::HttpsUrl),
    }
}

/// Parses an ASCII email address that may begin with `mailto:`, and returns the address without that prefix.
pub(super) fn email(text: &str) -> Result<String, ValueError> {
    let address = text.trim_start_matches("mailto:");
    let (user, domain) = address.split_once('@').ok_or(ValueError::Email)?;
    let is_printable_ascii = address.bytes().all(|byte| byte.is_ascii_graphic());
    if user.is_empty() || dns_name(domain).is_err() || !is_printable_ascii {
        return Err(ValueError::Email);
    }
    Ok(address.to_owned())
}
