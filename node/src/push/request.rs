//! Turns a notification into an HTTP request, and sends it. For Web Push the request is encrypted for the browser
//! (RFC 8291) and signed with the cluster's VAPID key (RFC 8292). For ntfy it is plain JSON.

use std::collections::BTreeMap;
use std::time::Duration;

use chat_state::alarm::Alarm;
use chat_state::message::Message;
use chat_state::push::Subscription;
use chat_state::state::Person;
use data_encoding::BASE64URL_NOPAD;
use http::header::{AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE};
use http::request::Builder;
use http::{HeaderMap, Request, StatusCode};
use hyper::body::Bytes;
use i18n::{Text, text};
use markup::format::Formatted;
use node_storage::query::alarms::{AlarmAnnouncement, HelpAnnouncement};
use node_storage::query::push::Announcement;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use serde::Serialize;
use serde_json::{Value, json};
use web_push_native::p256::PublicKey;
use wire::v2::alarm::without_prefix;
use wire::v2::call::{CALL_TEXT, MISSED_CALL_TEXT};
use wire::v2::item::is_mentioned;

use super::settings::Settings;
use super::sirens::Siren;
use crate::cluster_records::Stored;
use crate::network::outbound::{Outbound, Unreachable, retry_after};

/// Longest title of a notification, and longest text, in bytes of UTF-8.
const LINE_BYTES_MAX: usize = 256;

/// Bytes of a message that are parsed for a notification. Each device's notification is made separately, so a long
/// message must not cost much more than a short one.
const PARSED_BYTES_MAX: usize = 8 * LINE_BYTES_MAX;

/// Every Web Push payload is padded to this size, so that the push service cannot infer the length of a message. The
/// size leaves room for the title, the text, the two names of an alarm and their JSON escapes.
const PAYLOAD_BYTES: usize = 8 * LINE_BYTES_MAX;

/// Size of a browser's public key for Web Push, which is an uncompressed P-256 point (RFC 8291).
const PUBLIC_KEY_BYTES: usize = 65;

/// Size of a browser's authentication secret for Web Push (RFC 8291).
const AUTH_SECRET_BYTES: usize = 16;

/// Seconds for which a push service should keep a notification while the phone is offline.
const TTL_S: u32 = 24 * 60 * 60;

/// The value that replaces [`TTL_S`] for an alarm that is ringing. A phone that is offline for longer gets a later push, if
/// the alarm is still ringing by then.
const ALARM_TTL_S: u32 = 2 * 60;

/// Lifetime of a VAPID token, in seconds. RFC 8292 allows 24 hours by the push service's clock, so this value leaves a
/// margin for clock skew. A token is reused during the first half of its lifetime.
const JWT_LIFETIME_S: u64 = 12 * 60 * 60;

/// Most push services for which a VAPID token is cached.
const JWTS_MAX: usize = 256;

/// Title of a notification that does not name the sender or the room.
const APP_NAME: &str = "Samira";

/// ntfy's message priority for notifications without sound or vibration, on its scale from 1 to 5.
const NTFY_PRIORITY_LOW: u8 = 2;

/// ntfy's message priority for notifications that pop up with a sound, on its scale from 1 to 5.
const NTFY_PRIORITY_HIGH: u8 = 4;

/// ntfy's highest message priority, at which its Android app can ring continuously and through do not disturb.
const NTFY_PRIORITY_MAX: u8 = 5;

/// The headers in which Microsoft's push service, which Edge uses, says what has become of a push. The second name is the older.
const WNS_STATUS_HEADERS: [&str; 2] = ["x-wns-status", "x-wns-notificationstatus"];

/// Their value if the push was dropped because of a rate limit, although the status code reports success.
const WNS_THROTTLED: &str = "channelthrottled";

/// The words of a notification, and the message that it refers to.
pub(super) struct Content {
    /// The chat message that the notification announces; `None` for a test notification.
    message: Option<MessagePosition>,
    title: Line,
    text: Line,
    /// A neutral phrase such as "New message", which replaces `text` if the user or the operator hides message texts.
    summary: Line,
    /// The alarm that the notification is about, and what it says about that.
    alarm: Option<(Alarm, AlarmNews)>,
    /// ntfy's id for the notification. A later one with the same id replaces it, but makes no sound while it is shown.
    sequence_id: Option<String>,
}

/// What a notification says about an alarm. It is the key `alarm` of a Web Push payload.
#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum AlarmNews {
    Ringing,
    Ended,
    Help,
}

/// One line of a notification.
#[derive(Clone)]
struct Line {
    /// What a device shows unless it has a translation.
    english: String,
    /// The key with which a browser translates the line; `None` for a name or a message, which are never translated.
    template: Option<&'static str>,
    /// What replaces the placeholder `{name}` in the template.
    name: Option<String>,
}

impl Line {
    fn verbatim(text: &str) -> Line {
        Line { english: one_line(text), template: None, name: None }
    }

    fn phrase(phrase: Text) -> Line {
        Line { english: phrase.0.english.to_owned(), template: Some(phrase.0.english), name: None }
    }

    fn naming(phrase: Text, name: &str) -> Line {
        let english = one_line(&phrase.0.english.replace("{name}", name));
        Line { english, template: Some(phrase.0.english), name: Some(one_line(name)) }
    }

    /// What a browser needs to translate the line.
    fn wording(&self) -> Option<Value> {
        self.template.map(|template| json!({ "template": template, "name": self.name }))
    }
}

#[derive(Clone, Copy)]
struct MessagePosition {
    conversation: u64,
    number: u64,
}

impl Content {
    /// The notification that a user gets after asking for a test.
    pub(super) fn test() -> Content {
        let summary = Line::phrase(text!(context: "push", "Notifications work on this device."));
        Content {
            message: None,
            title: Line::verbatim(APP_NAME),
            text: summary.clone(),
            summary,
            alarm: None,
            sequence_id: None,
        }
    }

    /// The notification for a chat message. Its title is the room, or the sender in a direct conversation.
    pub(super) fn of(Announcement { user, message, sender, room }: &Announcement) -> Content {
        let sender_name = one_line(&display_name(sender));
        let message_text = one_line(&shown_text(message));
        let title = room.as_ref().map_or_else(|| sender_name.clone(), |room| format!("#{room}"));
        let text = match (room, message_text.as_str()) {
            (Some(_), _) => Line::verbatim(&format!("{sender_name}: {message_text}")),
            (None, CALL_TEXT) => Line::phrase(text!(context: "push", "📞 Call")),
            (None, MISSED_CALL_TEXT) => Line::phrase(text!(context: "push", "📞 Missed call")),
            (None, _) => Line::verbatim(&message_text),
        };
        let summary = if is_mentioned(&message.details.references.mentions, *user) {
            text!(context: "push", "You were mentioned")
        } else {
            text!(context: "push", "New message")
        };
        let position = MessagePosition { conversation: message.conversation, number: message.number };
        Content {
            message: Some(position),
            title: Line::verbatim(&title),
            text,
            summary: Line::phrase(summary),
            alarm: None,
            // A conversation has one notification, except that a call has to be heard.
            sequence_id: (message_text != CALL_TEXT).then(|| message.conversation.to_string()),
        }
    }

    /// The notification for an alarm that is ringing or has ended.
    pub(super) fn of_alarm(
        AlarmAnnouncement { conversation, room, alarm, message, actor }: &AlarmAnnouncement,
    ) -> Content {
        let (title, summary) = match (alarm.is_drill, alarm.end) {
            (false, None) => (
                text!(context: "push", "🚨 Alarm in {name}"),
                text!(context: "push", "🚨 Alarm. Open Samira to answer."),
            ),
            (true, None) => {
                (text!(context: "push", "Drill in {name}"), text!(context: "push", "Drill. Open Samira to answer."))
            }
            (false, Some(_)) => {
                (text!(context: "push", "Alarm ended in {name}"), text!(context: "push", "The alarm has ended."))
            }
            (true, Some(_)) => {
                (text!(context: "push", "Drill ended in {name}"), text!(context: "push", "The drill has ended."))
            }
        };
        let text = match (actor.as_ref().map(display_name), message) {
            (Some(sender), Some(message)) => {
                Line::verbatim(&format!("{sender}: {}", without_prefix(&shown_text(message), alarm.is_drill)))
            }
            (Some(_), None) if alarm.end.is_none() => Line::phrase(summary),
            (Some(name), None) if alarm.end.is_some_and(|end| end.is_answer) => {
                Line::naming(text!(context: "push", "{name} is on it."), &name)
            }
            (Some(name), None) => Line::naming(text!(context: "push", "Ended by {name}."), &name),
            (None, _) => Line::phrase(summary),
        };
        Content {
            message: Some(MessagePosition { conversation: *conversation, number: alarm.number }),
            title: Line::naming(title, &format!("#{room}")),
            text,
            summary: Line::phrase(summary),
            alarm: Some((*alarm, if alarm.end.is_none() { AlarmNews::Ringing } else { AlarmNews::Ended })),
            sequence_id: None,
        }
    }

    /// The notification that tells somebody in charge of an alarm who needs help.
    pub(super) fn of_help(HelpAnnouncement { conversation, room, alarm, people, more }: &HelpAnnouncement) -> Content {
        let title = if alarm.is_drill {
            text!(context: "push", "Drill: help needed in {name}")
        } else {
            text!(context: "push", "🆘 Help needed in {name}")
        };
        let mut names = Vec::from_iter(people.iter().map(display_name));
        if *more {
            names.push("…".to_owned());
        }
        Content {
            message: Some(MessagePosition { conversation: *conversation, number: alarm.number }),
            title: Line::naming(title, &format!("#{room}")),
            text: Line::verbatim(&names.join(", ")),
            summary: Line::phrase(text!(context: "push", "Somebody needs help. Open the roll call.")),
            alarm: Some((*alarm, AlarmNews::Help)),
            sequence_id: None,
        }
    }

    /// The alarm that the notification is about, if any.
    pub(super) fn alarm(&self) -> Option<Alarm> {
        self.alarm.map(|(alarm, _)| alarm)
    }

    fn is_ringing(&self) -> bool {
        self.alarm.is_some_and(|(_, news)| news == AlarmNews::Ringing)
    }

    /// Whether the notification starts the siren of the ntfy app.
    pub(super) fn starts_siren(&self, subscription: &Subscription) -> bool {
        subscription.keys.is_none() && self.is_ringing() && !subscription.is_silent
    }

    /// Names the notification, so that [`RequestBuilder::build_siren_stop`] can refer to it.
    pub(super) fn set_siren(&mut self, siren: Siren) {
        self.sequence_id = Some(siren.sequence_id());
    }

    /// The text to show on a device: the summary if the subscription hides message texts, and otherwise the full text.
    fn text_for(&self, subscription: &Subscription) -> &Line {
        if subscription.hides_text { &self.summary } else { &self.text }
    }
}

/// What a notification shows of a message: its text without markup, and whether somebody else may have written it.
fn shown_text(message: &Message) -> String {
    let beginning = &message.text[..message.text.floor_char_boundary(PARSED_BYTES_MAX)];
    let text = Formatted::parse(beginning).to_plain_text();
    if message.details.references.forwarded { markup::forwarded(&text) } else { text }
}

/// The name under which a sender appears in a notification. Anybody can copy another person's nickname, so the unique
/// user name is appended, unless it is already the nickname's first word.
fn display_name(Person { nickname, username, bot, .. }: &Person) -> String {
    if *bot {
        return format!("{nickname} (bot)");
    }
    let first_word = nickname.split(' ').next().unwrap_or_default();
    if first_word.to_lowercase() == username.to_lowercase() {
        nickname.clone()
    } else {
        format!("{nickname} (@{username})")
    }
}

/// Shortens a text to a single line of at most [`LINE_BYTES_MAX`] bytes. Each run of white space, control characters and
/// Unicode controls of the writing direction becomes one space.
fn one_line(text: &str) -> String {
    let is_separator =
        |c: char| c.is_whitespace() || c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let words: Vec<&str> = text.split(is_separator).filter(|word| !word.is_empty()).take(LINE_BYTES_MAX).collect();
    let mut line = words.join(" ");
    if line.len() > LINE_BYTES_MAX {
        line.truncate(line.floor_char_boundary(LINE_BYTES_MAX - '…'.len_utf8()));
        line.push('…');
    }
    line
}

/// One of the two keys in a browser's Web Push subscription is malformed.
#[derive(Debug, thiserror::Error)]
pub enum KeysError {
    /// The browser's public key is malformed.
    #[error("p256dh must be an uncompressed P-256 point in base64url")]
    PublicKey,
    /// The browser's authentication secret is malformed.
    #[error("auth must be {AUTH_SECRET_BYTES} bytes in base64url")]
    AuthSecret,
}

/// Decodes the two base64url keys of a browser's Web Push subscription. Returns them in the form of
/// [`Subscription::keys`]: 65 bytes of the public key `p256dh`, followed by 16 bytes of the secret `auth`.
///
/// # Errors
/// [`KeysError`] names the key that is malformed.
pub fn decode_keys(p256dh: &str, auth: &str) -> Result<Vec<u8>, KeysError> {
    let decode = |text: &str| BASE64URL_NOPAD.decode(text.trim_end_matches('=').as_bytes()).ok();
    let public_key = decode(p256dh)
        .filter(|point| point.len() == PUBLIC_KEY_BYTES && PublicKey::from_sec1_bytes(point).is_ok())
        .ok_or(KeysError::PublicKey)?;
    let auth_secret = decode(auth).filter(|secret| secret.len() == AUTH_SECRET_BYTES).ok_or(KeysError::AuthSecret)?;
    Ok([public_key, auth_secret].concat())
}

/// Builds the HTTP requests for pushes, with the settings and keys of one revision of the settings record.
pub(super) struct RequestBuilder {
    pub(super) settings: Settings,
    vapid_key: EcdsaKeyPair,
    ntfy_token: Option<String>,
    /// The VAPID tokens that can be reused, by the origin of their push service.
    jwts: BTreeMap<String, CachedJwt>,
}

struct CachedJwt {
    /// When the token was signed, in seconds since 1970.
    signed_s: u64,
    token: String,
}

impl RequestBuilder {
    /// Returns `None` if push was never set up, or if this node has no usable keys for it.
    pub(super) fn new(stored: Stored<Settings>) -> Option<RequestBuilder> {
        let settings = stored.value?;
        let secrets = stored.secret?;
        let vapid_key =
            EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &secrets.vapid, &SystemRandom::new()).ok()?;
        Some(RequestBuilder { settings, vapid_key, ntfy_token: secrets.ntfy_token, jwts: BTreeMap::new() })
    }

    /// Builds the request that delivers `content` to a subscription. `page_url` is the URL of the browser client, which
    /// an ntfy notification opens. Returns `None` if the settings do not permit the subscription's push service, or if
    /// the subscription is malformed.
    pub(super) fn build(
        &mut self,
        subscription: &Subscription,
        content: &Content,
        page_url: &str,
        now_ms: u64,
    ) -> Option<Request<Bytes>> {
        let origin = self.settings.service(subscription).ok()?;
        match &subscription.keys {
            Some(keys) => self.web_push_request(origin, subscription, keys, content, now_ms),
            None => self.ntfy_request(origin, subscription, content, page_url),
        }
    }

    /// Builds the request that stops the siren of the ntfy app, and removes the notification that has started it. Returns
    /// `None` unless the subscription is for ntfy, and that is turned on.
    pub(super) fn build_siren_stop(&self, subscription: &Subscription, siren: Siren) -> Option<Request<Bytes>> {
        let origin = self.settings.service(subscription).ok().filter(|_| subscription.keys.is_none())?;
        let url = format!("{}/{}/{}/clear", origin.trim_end_matches('/'), subscription.endpoint, siren.sequence_id());
        self.with_ntfy_token(Request::put(url)).body(Bytes::new()).ok()
    }

    fn with_ntfy_token(&self, request: Builder) -> Builder {
        match &self.ntfy_token {
            Some(token) => request.header(AUTHORIZATION, format!("Bearer {token}")),
            None => request,
        }
    }

    fn ntfy_request(
        &self,
        origin: String,
        subscription: &Subscription,
        content: &Content,
        page_url: &str,
    ) -> Option<Request<Bytes>> {
        let with_text = self.settings.ntfy.as_ref()?.with_text;
        let conversation = content.message.map(|message| message.conversation);
        let click_url = match conversation {
            Some(id) => format!("{page_url}/?c={id}"),
            None => page_url.to_owned(),
        };
        let priority = match (subscription.is_silent, content.is_ringing()) {
            (true, _) => NTFY_PRIORITY_LOW,
            (false, false) => NTFY_PRIORITY_HIGH,
            (false, true) => NTFY_PRIORITY_MAX,
        };
        let body = json!({
            "topic": subscription.endpoint,
            "title": if with_text { content.title.english.as_str() } else { APP_NAME },
            "message": if with_text { &content.text_for(subscription).english } else { &content.summary.english },
            "priority": priority,
            "click": click_url,
            "sequence_id": content.sequence_id,
        });

        let request = Request::post(origin).header(CONTENT_TYPE, "application/json");
        self.with_ntfy_token(request).body(body.to_string().into()).ok()
    }

    fn web_push_request(
        &mut self,
        origin: String,
        subscription: &Subscription,
        keys: &[u8],
        content: &Content,
        now_ms: u64,
    ) -> Option<Request<Bytes>> {
        let payload = json!({
            "conversation": content.message.map(|message| message.conversation),
            "number": content.message.map(|message| message.number),
            "title": content.title.english,
            "title_wording": content.title.wording(),
            "body": content.text_for(subscription).english,
            "body_wording": content.text_for(subscription).wording(),
            "silent": subscription.is_silent,
            "alarm": content.alarm.map(|(_, news)| news),
        });
        let mut payload = payload.to_string().into_bytes();
        payload.resize(PAYLOAD_BYTES, b' ');

        let (public_key, auth_secret) = keys.split_last_chunk::<AUTH_SECRET_BYTES>()?;
        let public_key = PublicKey::from_sec1_bytes(public_key).ok()?;
        let body = web_push_native::encrypt(payload, &public_key, auth_secret).ok()?;

        // The optional `Topic` header is left out, because Apple's push service often rejects requests that have it.
        let jwt = self.jwt(origin, now_ms / 1000)?;
        Request::post(&subscription.endpoint)
            .header(AUTHORIZATION, format!("vapid t={jwt}, k={}", self.settings.vapid))
            .header(CONTENT_ENCODING, "aes128gcm")
            .header(CONTENT_TYPE, "application/octet-stream")
            .header("ttl", if content.is_ringing() { ALARM_TTL_S } else { TTL_S })
            .header("urgency", "high")
            .body(body.into())
            .ok()
    }

    /// A VAPID token (RFC 8292) for the push service at `origin`, either from the cache or newly signed.
    fn jwt(&mut self, origin: String, now_s: u64) -> Option<String> {
        self.jwts.retain(|_, cached| now_s.abs_diff(cached.signed_s) < JWT_LIFETIME_S / 2);
        if let Some(cached) = self.jwts.get(&origin) {
            return Some(cached.token.clone());
        }

        let contact = &self.settings.web.as_ref()?.contact;
        let header = json!({ "typ": "JWT", "alg": "ES256" });
        let claims = json!({ "aud": origin, "exp": now_s + JWT_LIFETIME_S, "sub": contact });
        let signing_input = [header, claims].map(|part| BASE64URL_NOPAD.encode(part.to_string().as_bytes())).join(".");
        let signature = self.vapid_key.sign(&SystemRandom::new(), signing_input.as_bytes()).ok()?;
        let token = format!("{signing_input}.{}", BASE64URL_NOPAD.encode(signature.as_ref()));

        if self.jwts.len() < JWTS_MAX {
            self.jwts.insert(origin, CachedJwt { signed_s: now_s, token: token.clone() });
        }
        Some(token)
    }
}

/// Why a push service has not accepted a push. The text names only the service's host, because the rest of a
/// subscription's URL is a secret.
#[derive(Debug, thiserror::Error)]
pub enum DeliveryError {
    /// No complete HTTP response has arrived.
    #[error(transparent)]
    Unreachable(Unreachable),
    /// The push service has answered with a status code other than 2xx, or says that it has dropped the push.
    #[error("{host} has answered {status}{}", .reason.as_ref().map(|word| format!(" ({word})")).unwrap_or_default())]
    Status {
        /// Host name of the push service.
        host: String,
        /// The status code of the response.
        status: StatusCode,
        /// The service's one-word explanation, such as `BadJwtToken`, if the response has one.
        reason: Option<String>,
    },
}

/// The result of one attempt to send a push.
pub(super) enum Outcome {
    /// The push service has accepted the push.
    Sent,
    /// The push service no longer knows the subscription, which should therefore be deleted.
    Expired,
    /// The push has failed, and sending it again would not help.
    Refused(DeliveryError),
    /// The push has failed for a reason that may be temporary.
    Retry {
        error: DeliveryError,
        /// The delay that the push service has asked for in a `Retry-After` header.
        after: Option<Duration>,
    },
}

/// Sends a request that [`RequestBuilder::build`] has made, and classifies the response. `now_ms` is the current time in
/// milliseconds since 1970.
pub(super) async fn send(outbound: &Outbound, request: Request<Bytes>, now_ms: u64) -> Outcome {
    let host = request.uri().host().unwrap_or_default().to_owned();
    let is_web_push = request.headers().contains_key(CONTENT_ENCODING);
    let response = match outbound.send(request).await {
        Ok(response) => response,
        Err(error) => return Outcome::Retry { error: DeliveryError::Unreachable(error), after: None },
    };
    let status = response.status();
    let after = retry_after(response.headers(), now_ms);
    if is_throttled_by_wns(response.headers()) {
        let error = DeliveryError::Status { host, status, reason: Some(WNS_THROTTLED.to_owned()) };
        return Outcome::Retry { error, after };
    }
    if status.is_success() {
        return Outcome::Sent;
    }

    let error = DeliveryError::Status { host, status, reason: one_word_reason(response.body()) };
    match status.as_u16() {
        // From an ntfy server these codes mean that the operator's URL is wrong. That mistake must not delete the
        // subscriptions of all users.
        404 | 410 if is_web_push => Outcome::Expired,
        // Microsoft's push service answers 406 in place of 429.
        406 if is_web_push => Outcome::Retry { error, after },
        429 | 500.. => Outcome::Retry { error, after },
        _ => Outcome::Refused(error),
    }
}

fn is_throttled_by_wns(headers: &HeaderMap) -> bool {
    let mut statuses = WNS_STATUS_HEADERS.into_iter().filter_map(|name| headers.get(name));
    statuses.any(|status| status.as_bytes().eq_ignore_ascii_case(WNS_THROTTLED.as_bytes()))
}

/// The field `reason` of a JSON error response, if it is a single word like Apple's `BadJwtToken`. Longer texts are
/// ignored, because they might quote the subscription's secret URL.
fn one_word_reason(body: &[u8]) -> Option<String> {
    let body: Value = serde_json::from_slice(body).ok()?;
    let reason = body["reason"].as_str()?;
    let is_one_word = reason.len() < 32 && reason.bytes().all(|byte| byte.is_ascii_alphabetic());
    is_one_word.then(|| reason.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notification_has_no_markup_and_says_that_a_message_was_forwarded() {
        let mut message = Message { text: "**I** `resign`".into(), ..Message::default() };
        assert_eq!(shown_text(&message), "I resign");
        message.details.references.forwarded = true;
        assert_eq!(shown_text(&message), "[Forwarded] I resign");
    }
}
