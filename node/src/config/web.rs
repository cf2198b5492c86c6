//! Settings for the names and certificates under which browsers are served.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use ipnet::IpNet;
use node_base::host::{dns_name, url_host};

use super::args::RunArgs;
use super::error::ConfigError;

/// Most values of `--web-name`, and of `--web-network`. They are in every TLS handshake with a browser.
const CONSTRAINTS_MAX: usize = 16;

/// Checked `--web-*` settings for names and certificates. `node reload` applies all but `listen` and `proxies`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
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
    /// Further TCP listeners.
    pub listen: Vec<SocketAddr>,
    /// Networks of trusted reverse proxies.
    pub proxies: Vec<IpNet>,
}

impl WebConfig {
    pub(super) fn resolve(args: &mut RunArgs, file: &mut RunArgs) -> Result<WebConfig, ConfigError> {
        let url = args.web_url.take().or(file.web_url.take()).map(base_url).transpose()?;
        let names = args.web_name.take().or(file.web_name.take()).unwrap_or_default();
        let names = names
            .into_iter()
            .map(|value| dns_name(&value).map_err(|_| ConfigError::WebName { value }))
            .collect::<Result<Vec<_>, _>>()?;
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
        let listen = args.web_listen.take().or(file.web_listen.take()).unwrap_or_default();
        let proxies = args
            .web_proxy
            .take()
            .or(file.web_proxy.take())
            .into_iter()
            .flatten()
            .map(proxy)
            .collect::<Result<_, _>>()?;
        Ok(WebConfig {
            listen,
            proxies,
            certificate,
            url,
            names,
            networks,
            mdns: args.web_mdns.or(file.web_mdns).unwrap_or(true),
        })
    }
}

fn base_url(value: String) -> Result<String, ConfigError> {
    let url = value.trim_end_matches('/').to_ascii_lowercase();
    if url_host(&url).is_some() { Ok(url) } else { Err(ConfigError::WebUrl { value }) }
}

/// Parses a network, or an address as the network of itself.
fn proxy(value: String) -> Result<IpNet, ConfigError> {
    let network = value.parse().ok().or_else(|| Some(value.parse::<IpAddr>().ok()?.to_canonical().into()));
    network.ok_or(ConfigError::WebProxy { value })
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
            ("web_proxy = ['nginx']", "--web-proxy"),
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
