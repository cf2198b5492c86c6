//! The files of the page, embedded in the binary or from `--web-files`.
//!
//! The tree mirrors the URLs, and a file may have compressed siblings with the suffixes `.br` and `.gz`. Each file is in
//! memory once, however many clients are receiving it.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use http::header::{ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, VARY};
use http::{HeaderMap, StatusCode, Uri};

/// Relative paths and contents of the embedded files. There are none unless `cargo xtask dist` has built the binary.
const EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/web_files.rs"));

const INDEX: &str = "index.html";

/// Directory of the files whose path contains a hash of their build, and which therefore never change.
const HASHED: &str = "v/";

/// Content types by file extension. No other file is served, whatever `--web-files` points at.
const CONTENT_TYPES: [(&str, &str); 8] = [
    ("html", "text/html; charset=utf-8"),
    ("css", "text/css; charset=utf-8"),
    ("js", "text/javascript; charset=utf-8"),
    ("wasm", "application/wasm"),
    ("webmanifest", "application/manifest+json"),
    ("svg", "image/svg+xml"),
    ("png", "image/png"),
    ("po", "text/plain; charset=utf-8"),
];

/// Content codings and the suffixes of their files, in the order of preference. Brotli is smaller, but browsers do not
/// ask for it over plain HTTP.
const CODINGS: [(&str, &str); 2] = [("br", ".br"), ("gzip", ".gz")];

/// Serves the files in `directory`, or else the embedded ones, for every path that has no other route.
pub(super) fn routes(directory: Option<PathBuf>) -> Router {
    let files = directory.map_or(Files::Embedded, |root| Files::Directory { root, cache: Mutex::default() });
    Router::new().route("/", get(answer)).route("/{*path}", get(answer)).with_state(Arc::new(files))
}

async fn answer(State(files): State<Arc<Files>>, uri: Uri, headers: HeaderMap) -> Response {
    let path = uri.path().strip_prefix('/').filter(|path| !path.is_empty()).unwrap_or(INDEX);
    files.respond(path, &headers).unwrap_or_else(|| match (path, &*files) {
        (INDEX, Files::Embedded) => {
            let text = "This server was built without the browser client: run `cargo xtask web --release`, and start \
                        it with `--web-files target/web`.";
            (StatusCode::NOT_FOUND, text).into_response()
        }
        (INDEX, Files::Directory { .. }) => {
            let text = "The browser client is not in --web-files yet; this page reloads until `cargo xtask web` has \
                        built it.";
            (StatusCode::SERVICE_UNAVAILABLE, [("refresh", "3")], text).into_response()
        }
        _ => (StatusCode::NOT_FOUND, "There is no such page.").into_response(),
    })
}

#[derive(Debug)]
enum Files {
    Embedded,
    Directory {
        root: PathBuf,
        /// Modification time and content of the files that have been requested.
        cache: Mutex<HashMap<PathBuf, (SystemTime, Bytes)>>,
    },
}

impl Files {
    /// Returns the response with the file at a relative `path`, or `None` if no such file is served.
    fn respond(&self, path: &str, request: &HeaderMap) -> Option<Response> {
        let caching = if path.starts_with(HASHED) { "public, max-age=31536000, immutable" } else { "no-cache" };
        let headers = [(CONTENT_TYPE, content_type(path)?), (CACHE_CONTROL, caching), (VARY, "accept-encoding")];
        for (coding, suffix) in CODINGS {
            if accepts(request, coding)
                && let Some(compressed) = self.read(&format!("{path}{suffix}"))
            {
                return Some((headers, [(CONTENT_ENCODING, coding)], Body::from(compressed)).into_response());
            }
        }
        Some((headers, Body::from(self.read(path)?)).into_response())
    }

    fn read(&self, path: &str) -> Option<Bytes> {
        match self {
            Files::Embedded => {
                EMBEDDED.iter().find(|(name, _)| *name == path).map(|&(_, content)| Bytes::from_static(content))
            }
            Files::Directory { root, cache } => {
                read_cached(&root.join(path), &mut cache.lock().unwrap_or_else(PoisonError::into_inner))
            }
        }
    }
}

/// Reads a file unless it is unchanged. This blocks the thread, but only for a `stat` once the file is cached, and it
/// keeps concurrent requests from loading a copy each.
fn read_cached(file: &Path, cache: &mut HashMap<PathBuf, (SystemTime, Bytes)>) -> Option<Bytes> {
    let metadata = fs::metadata(file).ok().filter(fs::Metadata::is_file)?;
    let modified = metadata.modified().ok()?;
    if let Some((cached, content)) = cache.get(file)
        && (*cached, content.len() as u64) == (modified, metadata.len())
    {
        return Some(content.clone());
    }
    let content = Bytes::from(fs::read(file).ok()?);
    // Every build has new paths.
    cache.retain(|file, _| file.exists());
    cache.insert(file.to_owned(), (modified, content.clone()));
    Some(content)
}

/// Content type of a relative path. Returns `None` for a path that could leave the tree or name a hidden file.
fn content_type(path: &str) -> Option<&'static str> {
    let is_plain = |segment: &str| {
        segment.starts_with(|first| first != '.')
            && segment.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte))
    };
    let (_, extension) = path.rsplit_once('.').filter(|_| path.split('/').all(is_plain))?;
    CONTENT_TYPES.iter().find(|(known, _)| *known == extension).map(|&(_, content_type)| content_type)
}

/// Whether `Accept-Encoding` lists `coding` with a weight above zero (RFC 9110, 12.5.3).
fn accepts(headers: &HeaderMap, coding: &str) -> bool {
    let lines = headers.get_all(ACCEPT_ENCODING).iter().filter_map(|line| line.to_str().ok());
    lines.flat_map(|line| line.split(',')).any(|entry| {
        let (listed, weight) = entry.split_once(';').unwrap_or((entry, ""));
        let weight = weight.trim().strip_prefix("q=").and_then(|weight| weight.parse::<f32>().ok());
        listed.trim().eq_ignore_ascii_case(coding) && weight.is_none_or(|weight| weight > 0.0)
    })
}
