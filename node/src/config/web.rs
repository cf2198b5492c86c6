//! Settings for the names and certificates under which browsers are served.

use std::path::PathBuf;

use ipnet::IpNet;
use rustls::pki_types::DnsName;

use super::args::RunArgs;
use super::error::ConfigError;
use crate::host::url_host;

/// Most values of `--web-name`, and of `--web-network`. They are in every TLS handshake with a browser.
const CONSTRAINTS_MAX: usize = 16;

/// Checked `--web-*` settings for names and certificates. `node reload` applies all of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WebConfig {
    /// PEM files with the operator's certificate chain and its key.
    pub certificate: Option<(PathBuf, PathBuf)>,
    /// Base URL of this node, in lower case and without a trailing slash.
    pub url: Option<String>,
    /// DNS names of the whole cluster, in lower case.
    pub names: Vec<String>,
    /// Networks that a new web CA permits besides the private ones.
    pub networks: Vec<IpNet>,
    /// Whether to announce the cluster's `.local` name.
    pub mdns: bool,
}

impl WebConfig {
    pub(super) fn resolve(args: &mut RunArgs, file: &mut RunArgs) -> Result<WebConfig, ConfigError> {
        let url = args.web_url.take().or(file.web_url.take()).map(base_url).transpose()?;
        let names = args.web_name.take().or(file.web_name.take()).unwrap_or_default();
        let names = names.into_iter().map(dns_name).collect::<Result<Vec<_>, _>>()?;
        let networks = args.web_network.take().or(file.web_network.take()).unwrap_or_default();
        if names.len().max(networks.len()) > CONSTRAINTS_MAX {
            return Err(ConfigError::WebConstraints { max: CONSTRAINTS_MAX });
        }
        let certificate =
            match (args.web_cert.take().or(file.web_cert.take()), args.web_key.take().or(file.web_key.take())) {
                (None, None) => None,
                (Some(chain), Some(key)) if url.is_some() || !names.is_empty() => Some((chain, key)),
                _ => return Err(ConfigError::WebCertificate),
            };
        Ok(WebConfig { certificate, url, names, networks, mdns: args.web_mdns.or(file.web_mdns).unwrap_or(true) })
    }
}

fn base_url(value: String) -> Result<String, ConfigError> {
    let url = value.trim_end_matches('/').to_ascii_lowercase();
    if url_host(&url).is_some() { Ok(url) } else { Err(ConfigError::WebUrl { value }) }
}

/// Checks a name. It needs a dot, because a CA that permits `org` could vouch for every site under it.
fn dns_name(value: String) -> Result<String, ConfigError> {
    let name = value.trim_end_matches('.').to_ascii_lowercase();
    let is_valid = name.contains('.') && DnsName::try_from(name.as_str()).is_ok();
    if is_valid { Ok(name) } else { Err(ConfigError::WebName { value }) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolve(file: &str) -> Result<WebConfig, ConfigError> {
        WebConfig::resolve(&mut RunArgs::default(), &mut toml::from_str(file).unwrap())
    }

    #[test]
    fn url_and_names_are_normalised() {
        let config = resolve("web_url = 'https://N1.Example:5555/'\nweb_name = ['Chat.Example.']").unwrap();
        assert_eq!(
            (config.url.unwrap().as_str(), config.names[0].as_str()),
            ("https://n1.example:5555", "chat.example")
        );
    }

    #[test]
    fn errors_name_the_invalid_setting() {
        for (file, flag) in [
            ("web_url = 'chat.example'", "--web-url"),
            ("web_url = 'https://chat.example/samira'", "--web-url"),
            ("web_url = 'https://ann@chat.example'", "--web-url"),
            ("web_name = ['org']", "--web-name"),
            ("web_name = ['10.0.0.1']", "--web-name"),
            ("web_name = ['*.example']", "--web-name"),
            ("web_cert = 'c'\nweb_url = 'https://chat.example'", "--web-key"),
            ("web_cert = 'c'\nweb_key = 'k'", "--web-url"),
        ] {
            assert!(resolve(file).unwrap_err().to_string().contains(flag), "{file}");
        }
    }
}
