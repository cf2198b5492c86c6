//! `/f/ID`: uploads and downloads of attachments (docs/wire.md, section 27).
//!
//! A transfer holds one chunk in memory and no file descriptor, however slow its client is.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use chat_state::file::{Attachment, File};
use data_encoding::HEXLOWER;
use futures_util::{StreamExt as _, stream};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use http_body_util::BodyExt as _;
use node_base::env::Clock;
use node_base::fairness::network::Network;
use node_base::limits::STALL_TIMEOUT;
use node_consensus::files::Files;
use node_consensus::files::ticket::Grant;
use node_consensus::raft::io::read::{Freshness, Reads};
use node_storage::files::{CHUNK_BYTES, WriteError};
use node_storage::query::{QueryError, StateReader};
use node_storage::query_pool::Queries;
use wire::v2::file::is_inline;

use super::client::{Client, Rejection};
use crate::connection::slot_pool::HeldSlots;

/// Interval at which a running transfer is authorized again.
const AUTHORIZATION_INTERVAL: Duration = Duration::from_secs(4);

/// How often an upload looks for the bytes before its offset, and at which interval.
const CATCH_UP_POLLS: u32 = 50;
const CATCH_UP_INTERVAL: Duration = Duration::from_millis(20);

/// Transfers of one account on one node. A browser makes six at a time.
const TRANSFERS_PER_USER_MAX: usize = 16;

/// Response header with the bytes of an upload that this node has, as in the tus protocol.
const UPLOAD_OFFSET: &str = "upload-offset";

const BAD_TICKET: Rejection =
    (StatusCode::UNAUTHORIZED, "This ticket has expired, or its server has stopped. Ask for a new one.");
const NO_SUCH_FILE: Rejection = (StatusCode::NOT_FOUND, "This file was deleted, or you cannot see it.");
const UNAVAILABLE: Rejection = (StatusCode::SERVICE_UNAVAILABLE, "This file is not available now. Try again later.");

/// What the handlers share.
pub(super) struct Server {
    files: Arc<Files>,
    queries: Queries,
    reads: Reads,
    clock: Clock,
    /// Number of running transfers by user id.
    running: Mutex<BTreeMap<u64, usize>>,
}

pub(super) fn routes(files: Arc<Files>, queries: Queries, reads: Reads, clock: Clock) -> Router {
    let server = Arc::new(Server { files, queries, reads, clock, running: Mutex::default() });
    Router::new().route("/f/{id}", get(answer).put(answer).options(answer)).with_state(server)
}

async fn answer(State(server): State<Arc<Server>>, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let mut response = match head.method {
        Method::OPTIONS => {
            Ok([(header::ACCESS_CONTROL_ALLOW_METHODS, "GET, PUT"), (header::ACCESS_CONTROL_ALLOW_HEADERS, "range")]
                .into_response())
        }
        Method::PUT => upload(server, &head, body).await,
        _ => download(server, &head).await,
    }
    .into_response();
    let headers = response.headers_mut();
    // With `nosniff` and the list of inline types, this keeps an uploaded page from running in our origin.
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static("sandbox; default-src 'none'"));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-store"));
    // The guard has rejected every origin that is not the cluster's own.
    headers
        .extend(head.headers.get(header::ORIGIN).map(|origin| (header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone())));
    response
}

/// An authorized transfer, which counts towards its user's limit until it is dropped.
struct Transfer {
    server: Arc<Server>,
    queries: Queries,
    grant: Grant,
    user: u64,
    file: File,
    /// The attachment of a download.
    attachment: Option<Attachment>,
    authorized_at: Instant,
    /// Its connection is safe from eviction only until the transfer ends, so the user's limit covers idle ones too.
    slots: Option<Arc<HeldSlots>>,
}

impl Transfer {
    async fn begin(server: Arc<Server>, head: &Parts, is_upload: bool) -> Result<Transfer, Rejection> {
        let is_for_request =
            |grant: &Grant| grant.is_upload == is_upload && head.uri.path() == format!("/f/{}", grant.file);
        let verified = server.files.verify_ticket(parameter(head, "t").unwrap_or_default()).await;
        let (grant, is_own) = verified.filter(|(grant, _)| is_for_request(grant)).ok_or(BAD_TICKET)?;
        // This replica may be behind the issuer's, and lack the file or a revocation.
        if !is_own && server.reads.barrier().await == Freshness::Stale {
            return Err(UNAVAILABLE);
        }
        let authorized_at = server.clock.monotonic();
        let client = head.extensions.get::<Client>().expect("the guard has added it");
        let queries = server.queries.for_connection(Network::from(client.address.ip()), grant.device);
        let (user, file, attachment) = authorize(&queries, grant).await?;
        let running = server.count(user, 1);
        let slots = head.extensions.get().cloned();
        let transfer = Transfer { server, queries, grant, user, file, attachment, authorized_at, slots };
        if running > TRANSFERS_PER_USER_MAX {
            return Err((StatusCode::TOO_MANY_REQUESTS, "This account has too many transfers. Wait for one to end."));
        }
        transfer.slots.iter().for_each(|slots| slots.note_login(true));
        Ok(transfer)
    }

    /// Fails some seconds after the message was deleted, the user has left its room, or the device was logged out.
    async fn stay_authorized(&mut self) -> Result<(), Rejection> {
        let now = self.server.clock.monotonic();
        if now - self.authorized_at >= AUTHORIZATION_INTERVAL {
            (_, self.file, _) = authorize(&self.queries, self.grant).await?;
            self.authorized_at = now;
        }
        Ok(())
    }

    /// Reads the beginning of `range`, up to the end of a chunk, and removes it from `range`.
    async fn read(&mut self, range: &mut Range<u64>) -> Result<Bytes, Rejection> {
        let count = (range.end - range.start).min(CHUNK_BYTES as u64 - range.start % CHUNK_BYTES as u64);
        let bytes = self.server.files.read(self.file, range.start, count as usize).await;
        self.stay_authorized().await?;
        let bytes = bytes.ok_or(UNAVAILABLE)?;
        range.start += bytes.len() as u64;
        Ok(bytes.into())
    }

    async fn write(&mut self, offset: u64, bytes: Vec<u8>) -> Result<u64, Rejection> {
        self.stay_authorized().await?;
        self.server.files.upload(self.file, offset, bytes).await.map_err(|error| match error {
            WriteError::WrongHash => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "The bytes do not match the digest, and were discarded. Start again.",
            ),
            WriteError::Full => (StatusCode::INSUFFICIENT_STORAGE, "This server has no space for the file."),
            WriteError::Io(_) => UNAVAILABLE,
        })
    }
}

impl Drop for Transfer {
    fn drop(&mut self) {
        self.server.count(self.user, -1);
        self.slots.iter().for_each(|slots| slots.note_login(false));
    }
}

impl Server {
    /// Changes the number of a user's transfers, and returns it.
    fn count(&self, user: u64, change: isize) -> usize {
        let mut running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
        let count = running.remove(&user).unwrap_or(0).saturating_add_signed(change);
        running.extend((count > 0).then_some((user, count)));
        count
    }
}

/// The user of a grant, its file, and the attachment if it is a download.
async fn authorize(queries: &Queries, grant: Grant) -> Result<(u64, File, Option<Attachment>), Rejection> {
    let find = move |reader: &StateReader| -> Result<_, QueryError> {
        let Some(device) = reader.device(grant.device)?.filter(|device| !device.revoked) else { return Ok(None) };
        Ok(match grant.is_upload {
            true => reader.file(grant.file)?.map(|file| (device.user, file, None)),
            false => reader.attached_file(device.user, grant.file)?.map(|(file, it)| (device.user, file, Some(it))),
        })
    };
    queries.run(find).await.map_err(|_| UNAVAILABLE)?.ok_or(NO_SUCH_FILE)
}

fn parameter<'h>(head: &'h Parts, name: &str) -> Option<&'h str> {
    head.uri.query()?.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
}

async fn upload(server: Arc<Server>, head: &Parts, mut body: Body) -> Result<Response, Rejection> {
    let mut transfer = Transfer::begin(server, head, true).await?;
    let mut offset: u64 = (parameter(head, "offset").map_or(Ok(0), str::parse))
        .map_err(|_| (StatusCode::BAD_REQUEST, "The offset must be a number of bytes."))?;
    let mut progress = transfer.write(0, Vec::new()).await?;
    let mut ended = None;
    // Behind a load balancer, the previous piece may still be on its way from another node.
    for _ in 0..CATCH_UP_POLLS {
        if offset > progress {
            tokio::time::sleep(CATCH_UP_INTERVAL).await;
            progress = transfer.write(0, Vec::new()).await?;
        }
    }
    while offset <= progress && ended.is_none() {
        let mut chunk = Vec::with_capacity(CHUNK_BYTES + super::REQUEST_HEAD_BYTES_MAX);
        // The timeout is for a whole chunk, so that trickling bytes holds no connection. What has come is still kept.
        let filled = tokio::time::timeout(STALL_TIMEOUT, fill(&mut chunk, &mut body)).await;
        ended = filled.unwrap_or(Some(StatusCode::REQUEST_TIMEOUT));
        let end = offset + chunk.len() as u64;
        if end > transfer.file.size {
            return Err((StatusCode::PAYLOAD_TOO_LARGE, "There are more bytes than the size of the file."));
        }
        progress = transfer.write(offset, chunk).await?;
        offset = end;
    }
    let status = ended.filter(|_| offset <= progress).unwrap_or(StatusCode::CONFLICT);
    Ok((status, [(UPLOAD_OFFSET, progress)]).into_response())
}

/// Reads about one chunk of a body. If the body ends, returns the status for that.
async fn fill(chunk: &mut Vec<u8>, body: &mut Body) -> Option<StatusCode> {
    while chunk.len() < CHUNK_BYTES {
        match body.frame().await {
            Some(Ok(frame)) => chunk.extend_from_slice(&frame.into_data().unwrap_or_default()),
            Some(Err(_)) => return Some(StatusCode::BAD_REQUEST),
            None => return Some(StatusCode::NO_CONTENT),
        }
    }
    None
}

async fn download(server: Arc<Server>, head: &Parts) -> Result<Response, Rejection> {
    let mut transfer = Transfer::begin(server, head, false).await?;
    let file = transfer.file;
    let attachment = transfer.attachment.take().ok_or(NO_SUCH_FILE)?;
    let size = file.size;
    let tag = format!("\"{}\"", HEXLOWER.encode(&file.sha256));
    let (status, mut range, content_range) = match requested_range(&head.headers, &tag, size) {
        None => (StatusCode::OK, 0..size, None),
        Some(range) if range.is_empty() => {
            return Ok((StatusCode::RANGE_NOT_SATISFIABLE, [(header::CONTENT_RANGE, format!("bytes */{size}"))])
                .into_response());
        }
        Some(Range { start, end }) => (
            StatusCode::PARTIAL_CONTENT,
            start..end,
            Some([(header::CONTENT_RANGE, format!("bytes {start}-{}/{size}", end - 1))]),
        ),
    };
    let declared = if attachment.content.file == file.id { &attachment.media_type } else { "image/jpeg" };
    let (media_type, disposition) =
        if is_inline(declared) { (declared, "inline") } else { ("application/octet-stream", "attachment") };
    let headers = [
        (header::CONTENT_TYPE, media_type.to_owned()),
        (header::CONTENT_DISPOSITION, format!("{disposition}; filename*=UTF-8''{}", percent_encoded(&attachment.name))),
        (header::CONTENT_LENGTH, (range.end - range.start).to_string()),
        (header::ACCEPT_RANGES, "bytes".to_owned()),
        (header::ETAG, tag),
    ];
    // Read before the status is sent. A later failure can only close the connection.
    let first = transfer.read(&mut range).await?;
    let rest = stream::try_unfold((transfer, range), |(mut transfer, mut range)| async move {
        if range.is_empty() {
            return Ok::<_, &str>(None);
        }
        let bytes = transfer.read(&mut range).await.map_err(|(_, text)| text)?;
        Ok(Some((bytes, (transfer, range))))
    });
    Ok((status, headers, content_range, Body::from_stream(stream::iter([Ok(first)]).chain(rest))).into_response())
}

/// The one byte range that a request asks for (RFC 9110, 14.2), which is empty if it cannot be satisfied. `None` stands
/// for the whole file, which also answers a malformed header or several ranges.
fn requested_range(headers: &HeaderMap, tag: &str, size: u64) -> Option<Range<u64>> {
    let header =
        headers.get(header::RANGE).filter(|_| headers.get(header::IF_RANGE).is_none_or(|known| known == tag))?;
    Some(match header.to_str().ok()?.strip_prefix("bytes=")?.split_once('-')? {
        ("", suffix) => size.saturating_sub(suffix.parse().ok()?)..size,
        (first, "") => first.parse().ok()?..size,
        (first, last) => first.parse().ok()?..last.parse::<u64>().ok()?.saturating_add(1).min(size),
    })
}

/// Encodes a file name for `filename*` (RFC 8187).
fn percent_encoded(name: &str) -> String {
    let encode = |byte: u8| match byte.is_ascii_alphanumeric() || b"-._".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    name.bytes().map(encode).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_one_range() {
        let check = |range: &str, if_range: &str, expected: Option<Range<u64>>| {
            let pairs =
                [(header::RANGE, range), (header::IF_RANGE, if_range)].into_iter().filter(|pair| !pair.1.is_empty());
            let headers = pairs.map(|(name, value)| (name, value.parse().unwrap())).collect();
            assert_eq!(requested_range(&headers, "tag", 10), expected, "{range}");
        };
        check("bytes=2-4", "", Some(2..5));
        check("bytes=2-", "tag", Some(2..10));
        check("bytes=2-", "other", None);
        check("bytes=-3", "", Some(7..10));
        check("bytes=-30", "", Some(0..10));
        check("bytes=0-18446744073709551615", "", Some(0..10));
        check("bytes=10-", "", Some(10..10));
        ["", "bytes=1-2,4-5", "bytes=-", "lines=1-2"].into_iter().for_each(|range| check(range, "", None));
    }

    #[test]
    fn file_names_cannot_leave_their_header_parameter() {
        assert_eq!(percent_encoded("a\"b; 要.txt"), "a%22b%3B%20%E8%A6%81.txt");
    }
}
