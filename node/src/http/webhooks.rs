//! `/hooks/CODE`: incoming webhooks (docs/wire.md, section 28).
//!
//! Their connections may be evicted like anonymous ones. Otherwise one URL would be enough to hold all slots.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use chat_state::alert::Alert;
use chat_state::features::admin::invitations::code_digest;
use http::header::RETRY_AFTER;
use http::{HeaderMap, StatusCode};
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use node_base::limits::STALL_TIMEOUT;
use percent_encoding::{CONTROLS, utf8_percent_encode};
use sha2::{Digest as _, Sha256};
use tokio::sync::Semaphore;
use wire::v2::Code;
use wire::v2::code::Remedy;

use super::client::Client;
use crate::service::webhooks::{Post, Rejection, Webhooks};
use crate::slack::alert::Declaration;
use crate::slack::webhook::{self, Parsed};

/// Bytes of a body. Senders often repeat their text as a fallback, and form encoding can triple it.
const BODY_BYTES_MAX: usize = 256 << 10;

/// Bodies of one webhook that are read at once. With one, a stalled request would hold up all others.
const READERS_MAX: usize = 4;

/// Lists the `@words` that have notified nobody. The body cannot say so, because senders for Slack require exactly `ok`.
const UNREACHED_HEADER: &str = "samira-unreached";

/// Length of that header after which no word is added. By default, nginx refuses a response with 4 KB of headers.
const UNREACHED_HEADER_BYTES: usize = 512;

/// Text for a button that sends none. It needs no translation.
const PRESS_TEXT: &str = "🚨";

const PATH: &str = "/hooks/";

struct Server {
    webhooks: Webhooks,
    /// [`READERS_MAX`] permits for each webhook that has a request, by user id.
    readers: Mutex<BTreeMap<u64, Arc<Semaphore>>>,
}

pub(super) fn routes(webhooks: Webhooks) -> Router {
    let server = Arc::new(Server { webhooks, readers: Mutex::default() });
    let only_post = || async { (StatusCode::METHOD_NOT_ALLOWED, "a webhook takes only POST requests") };
    Router::new().route(&format!("{PATH}{{*code}}"), post(answer).fallback(only_post)).with_state(server)
}

/// A request that has posted nothing, or whose outcome is unknown.
struct Failure {
    status: StatusCode,
    reason: String,
    retry_s: Option<u64>,
}

impl Failure {
    fn new(status: StatusCode, reason: impl Into<String>) -> Failure {
        Failure { status, reason: reason.into(), retry_s: None }
    }
}

impl From<Rejection> for Failure {
    fn from(Rejection { code, text, retry_ms }: Rejection) -> Failure {
        let status = match code {
            Code::NoSuchUser => StatusCode::NOT_FOUND,
            Code::NumberTaken => StatusCode::UNPROCESSABLE_ENTITY,
            Code::TooManyRequests => StatusCode::TOO_MANY_REQUESTS,
            Code::DiskFull | Code::QuotaReached => StatusCode::INSUFFICIENT_STORAGE,
            _ if code.remedy() == Remedy::GiveUp => StatusCode::FORBIDDEN,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        Failure { status, reason: text.to_string(), retry_s: (retry_ms > 0).then(|| retry_ms.div_ceil(1000)) }
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        (self.status, self.retry_s.map(|seconds| [(RETRY_AFTER, seconds)]), self.reason).into_response()
    }
}

async fn answer(State(server): State<Arc<Server>>, request: Request) -> Result<Response, Failure> {
    let (head, body) = request.into_parts();
    let client = head.extensions.get::<Client>().expect("the guard has added it");
    let digest = code_digest(head.uri.path().trim_start_matches(PATH));
    let from = client.address.ip().into();
    let webhook = server.webhooks.find(digest, from).await?;

    let declaration = Declaration::new(&head.headers, head.uri.query().unwrap_or_default());
    let body = server.read(webhook.user, body).await;
    let admission = server.webhooks.charge(webhook, body.as_ref().map_or(BODY_BYTES_MAX, Bytes::len))?;
    let Parsed { text, mention_of_all, alert } = {
        let mut body = body?;
        if body.trim_ascii().is_empty() && declaration.alert(None) == Some(Alert::Press) {
            body = Bytes::from(PRESS_TEXT);
        }
        webhook::parse(&body, &title(&head.headers))
            .map_err(|error| Failure::new(StatusCode::BAD_REQUEST, error.to_string()))?
    };
    let key = head.headers.get("idempotency-key").filter(|key| !key.is_empty()).map(|key| Sha256::digest(key).into());
    let alert = declaration.alert(alert);
    let post = Post { digest, key, text: &text, mention_of_all, alert, from, admission };
    let unreached = server.webhooks.post(webhook, &post).await?;
    let warning = (!unreached.is_empty()).then(|| [(UNREACHED_HEADER, unreached_header(&unreached))]);
    Ok((warning, "ok").into_response())
}

/// The value of [`UNREACHED_HEADER`]: as many words as fit, separated by spaces, with percent-encoding outside of ASCII.
fn unreached_header(words: &[String]) -> String {
    let mut value = String::new();
    for word in words {
        if value.len() >= UNREACHED_HEADER_BYTES {
            break;
        }
        value.extend(utf8_percent_encode(word, CONTROLS));
        value.push(' ');
    }
    value.trim_end().to_owned()
}

/// The title that senders for ntfy put into a header, beside a body of plain text. It is empty if there is none.
fn title(headers: &HeaderMap) -> String {
    let value = headers.get("title").or_else(|| headers.get("x-title"));
    value.map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned()).unwrap_or_default()
}

impl Server {
    /// Reads a body. A webhook's memory is bounded however many connections it opens.
    async fn read(&self, user: u64, body: Body) -> Result<Bytes, Failure> {
        let reader = {
            let mut readers = self.readers.lock().unwrap_or_else(PoisonError::into_inner);
            readers.retain(|_, reader| Arc::strong_count(reader) > 1);
            readers.entry(user).or_insert_with(|| Arc::new(Semaphore::new(READERS_MAX))).clone()
        };
        let read = async {
            let _permit = reader.acquire().await;
            Limited::new(body, BODY_BYTES_MAX).collect().await
        };
        match tokio::time::timeout(STALL_TIMEOUT, read).await {
            Ok(Ok(body)) => Ok(body.to_bytes()),
            Ok(Err(error)) if error.is::<LengthLimitError>() => {
                Err(Failure::new(StatusCode::PAYLOAD_TOO_LARGE, format!("a body has at most {BODY_BYTES_MAX} bytes")))
            }
            Ok(Err(_)) => Err(Failure::new(StatusCode::BAD_REQUEST, "the body is incomplete")),
            Err(_) => Err(Failure::new(StatusCode::REQUEST_TIMEOUT, "timed out reading the body")),
        }
    }
}
