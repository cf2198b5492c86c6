//! A notification as an HTTP request: encrypted for Web Push (RFC 8291) and signed (RFC 8292), or as JSON for ntfy.

use std::collections::BTreeMap;
use std::time::Duration;

use chat_state::push::Subscription;
use data_encoding::BASE64URL_NOPAD;
use http::Request;
use http::header::{AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE};
use hyper::body::Bytes;
use node_storage::query::push::Announcement;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use serde_json::{Value, json};
use web_push_native::p256::PublicKey;
use wire::v2::item::is_mentioned;

use super::settings::Settings;
use crate::cluster_records::Stored;
use crate::network::outbound::{Outbound, retry_after};

/// Bytes of the title, and of the text.
const LINE_BYTES_MAX: usize = 256;

/// Bytes of every payload, so that its size tells the service nothing. JSON may double both lines.
const PAYLOAD_BYTES: usize = 4 * LINE_BYTES_MAX + 256;

/// Seconds for which a service keeps a push for a phone that is off.
const TTL_S: u32 = 24 * 60 * 60;

/// Lifetime of a signature, which is reused for half of it. RFC 8292 allows 24 hours, by the service's clock.
const JWT_LIFETIME_S: u64 = 12 * 60 * 60;

/// Origins with a cached signature.
const JWTS_MAX: usize = 256;

/// Title of a notification that names nobody.
const APP_NAME: &str = "Samira";

/// What a notification says.
pub(super) struct Content {
    /// Id of the conversation and number of the message; `None` for a test.
    message: Option<(u64, u64)>,
    title: String,
    text: String,
    /// Stands in for the text.
    summary: &'static str,
}

impl Content {
    pub(super) fn test() -> Content {
        let summary = "Notifications work on this device.";
        Content { message: None, title: APP_NAME.into(), text: summary.into(), summary }
    }

    pub(super) fn of(Announcement { user, message, sender, room }: &Announcement) -> Content {
        // A display name can imitate another, but then it does not begin with the sender's unique name.
        let name = match sender.nickname.split(' ').next() {
            _ if sender.bot => format!("{} (bot)", sender.nickname),
            Some(first) if first.to_lowercase() == sender.username.to_lowercase() => sender.nickname.clone(),
            _ => format!("{} (@{})", sender.nickname, sender.username),
        };
        let name = line(&name);
        let text = line(&message.text);
        let (title, text) = match room {
            Some(room) => (line(&format!("#{room}")), line(&format!("{name}: {text}"))),
            None => (name, text),
        };
        let summary = if is_mentioned(&message.details.references.mentions, *user) {
            "You were mentioned"
        } else {
            "New message"
        };
        Content { message: Some((message.conversation, message.number)), title, text, summary }
    }
}

/// The beginning of a text as one line, without control characters or changes of direction.
fn line(text: &str) -> String {
    let is_space =
        |c: char| c.is_whitespace() || c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let mut line = Vec::from_iter(text.split(is_space).filter(|word| !word.is_empty()).take(LINE_BYTES_MAX)).join(" ");
    if line.len() > LINE_BYTES_MAX {
        line.replace_range(line.floor_char_boundary(LINE_BYTES_MAX - '…'.len_utf8()).., "…");
    }
    line
}

/// Decodes a browser's keys for [`Subscription::keys`].
///
/// # Errors
/// The text names the wrong one.
pub fn keys(p256dh: &str, auth: &str) -> Result<Vec<u8>, &'static str> {
    let decode = |text: &str, len| {
        BASE64URL_NOPAD.decode(text.trim_end_matches('=').as_bytes()).ok().filter(|bytes| bytes.len() == len)
    };
    let point = decode(p256dh, 65).filter(|point| PublicKey::from_sec1_bytes(point).is_ok());
    let point = point.ok_or("p256dh must be an uncompressed P-256 point in base64url")?;
    Ok([point, decode(auth, 16).ok_or("auth must be 16 bytes in base64url")?].concat())
}

/// Builds requests under one revision of the settings.
pub(super) struct Requests {
    pub(super) settings: Settings,
    key: EcdsaKeyPair,
    ntfy_token: Option<String>,
    /// Signatures by origin, with the second in which they were made.
    jwts: BTreeMap<String, (u64, String)>,
}

impl Requests {
    /// `None` without settings, or while this node cannot decrypt them.
    pub(super) fn new(stored: Stored<Settings>) -> Option<Requests> {
        let (settings, secrets) = stored.value.zip(stored.secret)?;
        let key =
            EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &secrets.vapid, &SystemRandom::new()).ok()?;
        Some(Requests { settings, key, ntfy_token: secrets.ntfy_token, jwts: BTreeMap::new() })
    }

    /// `None` if the settings do not permit the subscription. `page` is the URL of the browser client.
    pub(super) fn build(
        &mut self,
        to: &Subscription,
        content: Content,
        page: &str,
        now_ms: u64,
    ) -> Option<Request<Bytes>> {
        let origin = self.settings.service(to).ok()?;
        let Content { message, title, text, summary } = content;
        let text = if to.hides_text { summary } else { &text };
        let (conversation, number) = message.unzip();
        let Some(keys) = &to.keys else {
            let (title, text) =
                if self.settings.ntfy.as_ref()?.with_text { (&*title, text) } else { (APP_NAME, summary) };
            let body = json!({
                "topic": to.endpoint, "title": title, "message": text, "priority": if to.is_silent { 2 } else { 4 },
                "click": conversation.map_or_else(|| page.to_owned(), |id| format!("{page}/?c={id}")),
                "sequence_id": conversation.map(|id| id.to_string()),
            });
            let request = Request::post(origin).header(CONTENT_TYPE, "application/json");
            let request = self
                .ntfy_token
                .iter()
                .fold(request, |request, token| request.header(AUTHORIZATION, format!("Bearer {token}")));
            return request.body(body.to_string().into()).ok();
        };
        let payload = json!({ "conversation": conversation, "number": number, "title": title, "body": text, "silent": to.is_silent });
        let mut payload = payload.to_string().into_bytes();
        payload.resize(PAYLOAD_BYTES, b' ');
        let (point, auth) = keys.split_last_chunk::<16>()?;
        let body = web_push_native::encrypt(payload, &PublicKey::from_sec1_bytes(point).ok()?, auth.into()).ok()?;
        // There is no `Topic`, which Apple often rejects.
        Request::post(&to.endpoint)
            .header(AUTHORIZATION, format!("vapid t={}, k={}", self.jwt(origin, now_ms / 1000)?, self.settings.vapid))
            .header(CONTENT_ENCODING, "aes128gcm")
            .header(CONTENT_TYPE, "application/octet-stream")
            .header("ttl", TTL_S)
            .header("urgency", "high")
            .body(body.into())
            .ok()
    }

    fn jwt(&mut self, origin: String, now_s: u64) -> Option<String> {
        self.jwts.retain(|_, (made_s, _)| now_s.abs_diff(*made_s) < JWT_LIFETIME_S / 2);
        if let Some((_, jwt)) = self.jwts.get(&origin) {
            return Some(jwt.clone());
        }
        let claims =
            json!({ "aud": origin, "exp": now_s + JWT_LIFETIME_S, "sub": self.settings.web.as_ref()?.contact });
        let signed = [json!({ "typ": "JWT", "alg": "ES256" }), claims]
            .map(|part| BASE64URL_NOPAD.encode(part.to_string().as_bytes()))
            .join(".");
        let signature = self.key.sign(&SystemRandom::new(), signed.as_bytes()).ok()?;
        let jwt = format!("{signed}.{}", BASE64URL_NOPAD.encode(signature.as_ref()));
        if self.jwts.len() < JWTS_MAX {
            self.jwts.insert(origin, (now_s, jwt.clone()));
        }
        Some(jwt)
    }
}

/// What a service has made of a request. A reason names only its host.
pub(super) enum Outcome {
    Sent,
    /// It no longer knows the subscription.
    Expired,
    Refused(String),
    Retry {
        reason: String,
        after: Option<Duration>,
    },
}

pub(super) async fn send(outbound: &Outbound, request: Request<Bytes>, now_ms: u64) -> Outcome {
    let host = request.uri().host().unwrap_or_default().to_owned();
    let is_web_push = request.headers().contains_key(CONTENT_ENCODING);
    let response = match outbound.send(request).await {
        Ok(response) if response.status().is_success() => return Outcome::Sent,
        Ok(response) => response,
        Err(reason) => return Outcome::Retry { reason, after: None },
    };
    // Apple explains itself in one word, such as `BadJwtToken`. Any other text might quote the endpoint.
    let body: Value = serde_json::from_slice(response.body()).unwrap_or_default();
    let word =
        body["reason"].as_str().filter(|word| word.len() < 32 && word.bytes().all(|byte| byte.is_ascii_alphabetic()));
    let reason = format!(
        "{host} has answered {}{}",
        response.status(),
        word.map(|word| format!(" ({word})")).unwrap_or_default()
    );
    match response.status().as_u16() {
        // From ntfy that would mean a wrong URL, which must not cost everybody their topic.
        404 | 410 if is_web_push => Outcome::Expired,
        429 | 500.. => Outcome::Retry { reason, after: retry_after(response.headers(), now_ms) },
        _ => Outcome::Refused(reason),
    }
}
