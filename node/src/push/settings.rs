//! The cluster record with the push settings, and the check of which push services those settings permit.

use std::fmt;

use chat_state::push::{ENDPOINT_BYTES_MAX, Subscription};
use data_encoding::BASE64URL_NOPAD;
use http::Uri;
use node_base::host::{dns_name, url_host};
use node_consensus::trust::ca::{CaError, new_key};
use node_storage::query::QueryError;
use serde::{Deserialize, Serialize};

use crate::cluster_records::{Record, RecordError, RecordId, Records, UnreadableRecord};

/// Host names of the push services that browser vendors run. A name with a leading dot matches all of its subdomains.
const VENDORS: [&str; 5] =
    ["fcm.googleapis.com", "jmt17.google.com", ".push.apple.com", ".push.services.mozilla.com", ".notify.windows.com"];

/// The push services for Android phones and for iPhones. `node doctor` checks that the server can reach them.
const PHONE_SERVICES: [&str; 2] = ["https://fcm.googleapis.com", "https://web.push.apple.com"];

/// The kinds of push notification that an operator has turned on. This is the public part of a cluster record.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Settings {
    /// The settings of Web Push (RFC 8030); `None` if Web Push is off.
    pub web: Option<WebPush>,
    /// The settings of the ntfy server; `None` if ntfy is off.
    pub ntfy: Option<Ntfy>,
    /// The public VAPID key (RFC 8292) that identifies the cluster to push services, in base64url. Browsers subscribe
    /// with this key, so it is kept while Web Push is off, and their subscriptions stay valid.
    pub vapid: String,
}

/// The settings for notifying browsers through their vendors' push services.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct WebPush {
    /// A `mailto:` or `https:` URL at which the people who run a push service can reach the operator.
    pub contact: String,
    /// Push services that are permitted in addition to those of the browser vendors, as returned by [`origin_of`].
    pub allowed: Vec<String>,
}

/// The settings for notifying phones through a self-hosted ntfy server.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Ntfy {
    /// Origin of the ntfy server, as returned by [`origin_of`].
    pub url: String,
    /// Whether notifications contain names and message texts. The ntfy server can read whatever they contain.
    pub with_text: bool,
    /// Whether sending is stopped until the operator sets ntfy up again, because a restore has lost the record's secret
    /// with any access token. The suspension also keeps a restore drill from notifying real phones.
    pub is_suspended: bool,
}

/// The encrypted part of the cluster record with the push settings.
#[derive(Serialize, Deserialize)]
pub struct Secrets {
    /// The private VAPID key, as PKCS #8 in DER.
    pub(super) vapid: Vec<u8>,
    /// The bearer token for publishing to the ntfy server, if that server needs one.
    pub(super) ntfy_token: Option<String>,
}

impl Record for Settings {
    const ID: RecordId = RecordId::Push;
    type Secret = Secrets;
}

/// An operator's change to the push settings.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// Replaces the settings of Web Push. `None` turns Web Push off.
    Web(Option<WebPush>),
    /// Replaces the settings of ntfy and its access token. Settings of `None` turn ntfy off.
    Ntfy(Option<Ntfy>, Option<String>),
    /// Replaces the VAPID key. A browser ends the subscription that it has for the old key at its next login.
    NewVapidKey,
}

// The fields are left out, because one of them is the access token for ntfy.
impl fmt::Debug for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Change").finish_non_exhaustive()
    }
}

/// Why the push settings could not be shown or changed.
#[derive(Debug, thiserror::Error)]
pub enum ManageError {
    /// The settings cannot be shown, because their cluster record does not decode.
    #[error(transparent)]
    Unreadable(#[from] UnreadableRecord),
    /// The settings or the sender's cursor could not be written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The state database could not be read.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// No VAPID key could be generated, because the random source has failed.
    #[error(transparent)]
    NewKey(#[from] CaError),
}

/// Why the settings do not permit a subscription. The text is shown to the user who tries to subscribe.
#[derive(Debug, thiserror::Error)]
pub enum ServiceError {
    /// The subscription is for ntfy, which is off or suspended.
    #[error("this chat has no ntfy server")]
    NtfyOff,
    /// The subscription is for Web Push, which is off.
    #[error("Web Push is turned off for this chat")]
    WebPushOff,
    /// [`origin_of`] does not accept the subscription's endpoint.
    #[error("the endpoint is not a valid URL")]
    InvalidEndpoint,
    /// The push service belongs to no known browser vendor, and the operator has not allowed it.
    #[error("this chat does not push to {origin}: ask whoever runs it to allow that")]
    NotAllowed {
        /// Origin of the push service.
        origin: String,
    },
}

/// Applies `change`, if there is one, to the stored settings. If the record has no keys yet or they were lost, it also
/// generates a new VAPID key and suspends ntfy until the operator sets that up again.
pub(super) async fn update(records: &Records, change: Option<Change>) -> Result<(), ManageError> {
    let stored = records.read::<Settings>().map_err(RecordError::from)?;
    // A node that can encrypt nothing, such as a learner, gets better advice from `Records::write`.
    if stored.awaits_key() && records.sealing_ca().is_some() {
        return Err(RecordError::AwaitsKey.into());
    }

    let mut settings = stored.value.unwrap_or_default();
    let mut secrets = match stored.secret {
        Some(secrets) => secrets,
        None => {
            if let Some(ntfy) = &mut settings.ntfy {
                ntfy.is_suspended = true;
            }
            Secrets { vapid: settings.replace_vapid_key()?, ntfy_token: None }
        }
    };

    match change {
        Some(Change::Web(web)) => settings.web = web,
        Some(Change::Ntfy(ntfy, token)) => {
            settings.ntfy = ntfy;
            secrets.ntfy_token = token;
        }
        Some(Change::NewVapidKey) => secrets.vapid = settings.replace_vapid_key()?,
        None => {}
    }
    Ok(records.write(stored.revision, &settings, &secrets).await?)
}

impl Settings {
    /// Generates a VAPID key, stores its public half, and returns the private half for [`Secrets::vapid`].
    fn replace_vapid_key(&mut self) -> Result<Vec<u8>, CaError> {
        let key = new_key()?;
        self.vapid = BASE64URL_NOPAD.encode(key.public_key_raw());
        Ok(key.serialize_der())
    }

    /// Whether Web Push or ntfy is turned on.
    pub fn is_on(&self) -> bool {
        self.web.is_some() || self.ntfy.is_some()
    }

    /// Origins of the push services that every voter must be able to reach, because any voter may become the leader.
    pub(super) fn services(self) -> Vec<String> {
        let mut origins = Vec::new();
        if let Some(web) = self.web {
            origins.extend(PHONE_SERVICES.map(String::from));
            origins.extend(web.allowed);
        }
        if let Some(ntfy) = self.ntfy {
            origins.push(ntfy.url);
        }
        origins
    }

    /// The origin of the push service that delivers the notifications for a subscription.
    ///
    /// Users choose the endpoints of their subscriptions. Only known origins are permitted, because users could otherwise
    /// make the servers send requests into their own network (server-side request forgery).
    ///
    /// # Errors
    /// That kind of push is turned off, or the push service is not permitted.
    pub fn service(&self, subscription: &Subscription) -> Result<String, ServiceError> {
        let is_for_ntfy = subscription.keys.is_none();
        if is_for_ntfy {
            let ntfy = self.ntfy.as_ref().filter(|ntfy| !ntfy.is_suspended).ok_or(ServiceError::NtfyOff)?;
            return Ok(ntfy.url.clone());
        }

        let web = self.web.as_ref().ok_or(ServiceError::WebPushOff)?;
        let origin = origin_of(&subscription.endpoint).ok_or(ServiceError::InvalidEndpoint)?;
        if !is_vendor(&origin) && !web.allowed.contains(&origin) {
            return Err(ServiceError::NotAllowed { origin });
        }
        Ok(origin)
    }
}

/// Whether `origin` is one of the push services in [`VENDORS`], with HTTPS on the default port.
fn is_vendor(origin: &str) -> bool {
    let Some(host) = origin.strip_prefix("https://") else { return false };
    let matches = |&vendor: &&str| if vendor.starts_with('.') { host.ends_with(vendor) } else { host == vendor };
    dns_name(host).is_ok() && VENDORS.iter().any(matches)
}

/// The origin of a URL (RFC 6454): its scheme, host and port, in lower case and without a default port. Returns `None`
/// if the URL is not HTTP or HTTPS, contains credentials, or is longer than [`ENDPOINT_BYTES_MAX`].
pub fn origin_of(url: &str) -> Option<String> {
    if url.len() > ENDPOINT_BYTES_MAX {
        return None;
    }
    let uri: Uri = url.parse().ok()?;
    let origin = format!("{}://{}", uri.scheme()?, uri.authority()?).to_ascii_lowercase();
    // `url_host` refuses other schemes, and credentials before the host.
    url_host(&origin)?;
    let default_port = if origin.starts_with("https:") { ":443" } else { ":80" };
    Some(origin.trim_suffix(default_port).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn record_keeps_the_bytes_of_release_0_1_0() {
        let settings = Settings {
            web: Some(WebPush { contact: "c".into(), allowed: vec!["a".into()] }),
            ntfy: Some(Ntfy { url: "u".into(), with_text: true, is_suspended: false }),
            vapid: "v".into(),
        };
        assert_eq!(wire::replication::encode(&settings), b"\x01\x01\x01c\x01\x01a\x01\x01u\x01\x00\x01v");
        let secrets = Secrets { vapid: vec![7], ntfy_token: Some("t".into()) };
        assert_eq!(wire::replication::encode(&secrets), b"\x01\x01\x07\x01\x01t");
    }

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
