//! The replicated settings of push, and the endpoints that they permit.

use std::fmt;

use chat_state::push::{ENDPOINT_BYTES_MAX, Subscription};
use data_encoding::BASE64URL_NOPAD;
use http::Uri;
use node_base::host::{dns_name, url_host};
use node_consensus::trust::ca::new_key;
use serde::{Deserialize, Serialize};

use crate::cluster_records::{Record, RecordId, Records, Stored};

/// Hosts of the browser vendors' push services. A leading dot stands for any subdomain.
const VENDORS: [&str; 5] =
    ["fcm.googleapis.com", "jmt17.google.com", ".push.apple.com", ".push.services.mozilla.com", ".notify.windows.com"];

/// The services of Android phones and iPhones, which `node doctor` contacts.
const PHONE_SERVICES: [&str; 2] = ["https://fcm.googleapis.com", "https://web.push.apple.com"];

/// What an operator has turned on.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Settings {
    /// Web Push (RFC 8030).
    pub web: Option<WebPush>,
    /// An ntfy server.
    pub ntfy: Option<Ntfy>,
    /// The cluster's public key for Web Push (RFC 8292), in base64url. It stays while that is off, and so do the subscriptions.
    pub vapid: String,
}

/// Settings of Web Push.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct WebPush {
    /// A `mailto:` or `https:` URL at which a service can reach the operator.
    pub contact: String,
    /// Origins of further services, in the form of [`origin_of`].
    pub allowed: Vec<String>,
}

/// Settings of ntfy.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Ntfy {
    /// Origin of the server, in the form of [`origin_of`].
    pub url: String,
    /// Whether notifications have names and text, which that server can read.
    pub with_text: bool,
    /// Whether the token was lost. That also keeps a restore drill from notifying real phones.
    pub is_suspended: bool,
}

/// The sealed part of the settings.
#[derive(Serialize, Deserialize)]
pub struct Secrets {
    /// PKCS #8.
    pub(super) vapid: Vec<u8>,
    pub(super) ntfy_token: Option<String>,
}

impl Record for Settings {
    const ID: RecordId = RecordId::Push;
    type Secret = Secrets;
}

/// An operator's change. `None` turns that kind off.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// Of Web Push.
    Web(Option<WebPush>),
    /// Of ntfy, with its access token.
    Ntfy(Option<Ntfy>, Option<String>),
}

impl fmt::Debug for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Change").finish_non_exhaustive()
    }
}

/// Writes the settings with a change, and with new secrets if there are none.
pub(super) async fn update(records: &Records, change: Option<Change>) -> Result<(), String> {
    let Stored::<Settings> { revision, value, secret, .. } = records.read();
    let mut settings = value.unwrap_or_default();
    let mut secrets = match secret {
        Some(secrets) => secrets,
        None => {
            let key = new_key().map_err(|error| error.to_string())?;
            settings.vapid = BASE64URL_NOPAD.encode(key.public_key_raw());
            settings.ntfy.iter_mut().for_each(|ntfy| ntfy.is_suspended = true);
            Secrets { vapid: key.serialize_der(), ntfy_token: None }
        }
    };
    match change {
        Some(Change::Web(web)) => settings.web = web,
        Some(Change::Ntfy(ntfy, token)) => {
            settings.ntfy = ntfy;
            secrets.ntfy_token = token;
        }
        None => {}
    }
    records.write(revision, &settings, &secrets).await
}

impl Settings {
    /// Whether any kind of push is turned on.
    pub fn is_on(&self) -> bool {
        self.web.is_some() || self.ntfy.is_some()
    }

    /// The origins that every voter must reach.
    pub(super) fn services(self) -> impl Iterator<Item = String> {
        let web = self.web.into_iter().flat_map(|web| PHONE_SERVICES.map(String::from).into_iter().chain(web.allowed));
        web.chain(self.ntfy.map(|ntfy| ntfy.url))
    }

    /// The origin to which a subscription's pushes go.
    ///
    /// # Errors
    /// Why they may not. Users choose endpoints, so anything else would let them send requests into the servers' network.
    pub fn service(&self, Subscription { endpoint, keys, .. }: &Subscription) -> Result<String, String> {
        if keys.is_none() {
            let ntfy = self.ntfy.as_ref().filter(|ntfy| !ntfy.is_suspended);
            return Ok(ntfy.ok_or("this chat has no ntfy server")?.url.clone());
        }
        let web = self.web.as_ref().ok_or("Web Push is turned off for this chat")?;
        let origin = origin_of(endpoint).ok_or("the endpoint is not a valid URL")?;
        let is_vendor = origin.strip_prefix("https://").filter(|host| dns_name(host).is_ok()).is_some_and(|host| {
            VENDORS.iter().any(|&vendor| if vendor.starts_with('.') { host.ends_with(vendor) } else { host == vendor })
        });
        match is_vendor || web.allowed.contains(&origin) {
            true => Ok(origin),
            false => Err(format!("this chat does not push to {origin}: ask whoever runs it to allow that")),
        }
    }
}

/// The origin of an HTTP or HTTPS URL without credentials: in lower case, and without the default port (RFC 6454).
pub fn origin_of(url: &str) -> Option<String> {
    let uri: Uri = url.parse().ok().filter(|_| url.len() <= ENDPOINT_BYTES_MAX)?;
    let origin = format!("{}://{}", uri.scheme()?, uri.authority()?).to_ascii_lowercase();
    let default_port = if origin.starts_with("https:") { ":443" } else { ":80" };
    url_host(&origin).map(|_| origin.strip_suffix(default_port).unwrap_or(&origin).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_vendors_and_allowed_origins_get_pushes() {
        let web = Some(WebPush { contact: String::new(), allowed: vec!["https://push.lab:8443".into()] });
        let settings = Settings { web, ..Settings::default() };
        let permits = |url: &str| {
            settings
                .service(&Subscription { endpoint: url.into(), keys: Some(Vec::new()), ..Subscription::default() })
                .is_ok()
        };
        for url in [
            "https://fcm.googleapis.com/fcm/send/a:b",
            "https://WEB.push.apple.com:443/x",
            "https://wns2-by3p.notify.windows.com/w/?token=a%2b",
            "https://push.lab:8443/x",
        ] {
            assert!(permits(url), "{url}");
        }
        for host in [
            "127.0.0.1",
            "localhost",
            "169.254.169.254",
            "[::ffff:127.0.0.1]",
            "[fe80::1]",
            "2130706433",
            "push.lab",
            "fcm.googleapis.com:8443",
            "fcm.googleapis.com.evil.example",
            "xfcm.googleapis.com",
            "evilpush.apple.com",
            ".push.apple.com",
            "fcm.googleapis.com@10.0.0.1",
            "a@fcm.googleapis.com",
            "10.0.0.1#.push.apple.com",
            "10.0.0.1\\.push.apple.com",
            "10.0.0.1/.push.apple.com",
            "",
        ] {
            assert!(!permits(&format!("https://{host}/x")), "{host}");
        }
        assert!(
            !permits("http://fcm.googleapis.com/x") && !permits(&format!("https://fcm.googleapis.com/{:x<2048}", ""))
        );
    }
}
