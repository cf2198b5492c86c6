//! The trust page, from which devices install the root of the web CA, and the ACME challenge. They are also served over
//! plain HTTP, because they come before a trusted certificate.

mod translated;

use std::sync::Arc;

use axum::extract::State;
use axum::http::header::{ACCESS_CONTROL_ALLOW_ORIGIN, CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_TYPE, VARY};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use axum::{Extension, Router};
use node_consensus::trust::web_ca::sha256;
use tokio::sync::watch;

use super::client::{Client, host};
use crate::connection::bridge::Security;
use crate::web_identity::Site;

type Sites = watch::Receiver<Arc<Site>>;

/// Routes for `/trust`, its two assets, its probe, `/root.crt`, and the challenge.
pub(super) fn routes(site: Sites) -> Router {
    let asset = |kind, content: &'static str| get(move || async move { uncached(kind, content) });
    Router::new()
        .route("/trust", get(page))
        .route("/trust/style.css", asset("text/css; charset=utf-8", include_str!("trust/style.css")))
        .route("/trust/link.js", asset("text/javascript; charset=utf-8", include_str!("trust/link.js")))
        // The guard has rejected every origin that is not the cluster's own.
        .route("/trust/probe", get(|| async { [(ACCESS_CONTROL_ALLOW_ORIGIN, "*")] }))
        .route("/root.crt", get(root))
        .route("/.well-known/acme-challenge/{token}", get(challenge))
        .with_state(site)
}

/// The page, or a redirect to the client if there is no root to install. Browsers keep the fragment on a redirect.
async fn page(
    State(site): State<Sites>,
    Extension(client): Extension<Client>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let site = site.borrow().clone();
    let is_trusted = match client.secure {
        Security::Tls => client.is_forwarded() || site.public_for(host(&headers)).is_some(),
        Security::Plain | Security::Loopback => site.public.is_some(),
    };
    let Some(root) = site.root.as_ref().filter(|_| !is_trusted) else {
        // A browser keeps its login per origin, so one that has come over HTTPS stays there.
        let origin = if client.secure == Security::Tls { "" } else { &site.url };
        return Redirect::temporary(&format!("{origin}/")).into_response();
    };
    let url = translated::escaped(&site.url);
    let fingerprint = sha256(root).replace(':', " ");
    let html = translated::page_for(&uri, &headers).replace("{{fingerprint}}", &fingerprint).replace("{{url}}", &url);
    ([(VARY, "accept-language")], uncached("text/html; charset=utf-8", html)).into_response()
}

/// The root in DER, which all systems read. As an attachment, iOS would save it instead of offering to install it.
async fn root(State(site): State<Sites>) -> Response {
    let Some(root) = site.borrow().root.as_deref().map(<[u8]>::to_vec) else {
        return (StatusCode::NOT_FOUND, "This server has no root certificate to install.\n").into_response();
    };
    let name = [(CONTENT_DISPOSITION, "inline; filename=\"samira-root.crt\"")];
    (name, uncached("application/x-x509-ca-cert", root)).into_response()
}

/// Answers an HTTP-01 challenge (RFC 8555, section 8.3). Any token gets an answer, which only our account can use.
async fn challenge(State(site): State<Sites>, uri: Uri) -> Response {
    let token = uri.path().rsplit('/').next().unwrap_or_default();
    let is_token = (22..=128).contains(&token.len())
        && token.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    match &site.borrow().acme_thumbprint {
        Some(thumbprint) if is_token => uncached("text/plain", format!("{token}.{thumbprint}")),
        _ => StatusCode::NOT_FOUND.into_response(),
    }
}

fn uncached(content_type: &'static str, body: impl IntoResponse) -> Response {
    ([(CONTENT_TYPE, content_type), (CACHE_CONTROL, "no-cache")], body).into_response()
}
