//! What all requests to the directory and the provider share: the rate limit, the timeout, and errors that may be shown to
//! a client that is not logged in.

use std::time::Duration;

use wire::v2::Code;

use crate::service::auth::sources::{LoginClient, Source, SourceError, Sources};
use crate::service::backend::{Backend, Cluster};
use crate::service::v2::rejection::Rejection;

/// Timeout for one step of a login at the directory or provider, with all its requests. It is shorter than the clients'
/// own timeout, so that the user sees why the login failed.
const TIMEOUT: Duration = Duration::from_secs(9);

/// Maximum total length, in bytes, of the user name, the password or authorization code, and the PKCE verifier in a login.
/// Microsoft's authorization codes have about 2000 bytes.
pub(in crate::service::v2) const CREDENTIALS_BYTES_MAX: usize = 8192;

/// This node's access to the directory and the provider. Only the fake cluster of the unit tests has none.
pub(in crate::service::v2) fn sources<C: Cluster>(backend: &Backend<C>) -> Result<&Sources, Rejection> {
    backend.cluster.sources().ok_or_else(turned_off)
}

/// Like [`sources`], but fails unless an operator has configured `source`.
pub(super) fn configured_sources<C: Cluster>(backend: &Backend<C>, source: Source) -> Result<&Sources, Rejection> {
    let sources = sources(backend)?;
    if !sources.is_configured(source) {
        return Err(turned_off());
    }
    Ok(sources)
}

/// Waits for the turn of `client` within the rate limit on logins.
pub(super) async fn admit<C: Cluster>(backend: &Backend<C>, client: LoginClient) -> Result<(), Rejection> {
    let Some(wait) = sources(backend)?.reserve_turn(client) else {
        return Err(Rejection::new(Code::LimitReached, "too many logins from your network: try again in a minute"));
    };
    tokio::time::sleep(wait).await;
    Ok(())
}

/// Runs a `request` to the directory or provider, within [`TIMEOUT`].
pub(super) async fn ask_source<C: Cluster, T>(
    backend: &Backend<C>,
    source: Source,
    request: impl Future<Output = Result<T, SourceError>>,
) -> Result<T, Rejection> {
    let sources = sources(backend)?;
    let error = match tokio::time::timeout(TIMEOUT, Box::pin(request)).await {
        Ok(Ok(answer)) => return Ok(answer),
        Ok(Err(error)) => error,
        Err(_elapsed) => SourceError::Timeout,
    };

    // The error describes the internal network, and the client may not be logged in. So only operators see the details.
    let (name, text) = match source {
        Source::Directory => (
            "directory",
            "the directory is not answering properly: try again later, or ask an administrator for a login link",
        ),
        Source::Provider => (
            "sign-in provider",
            "the sign-in provider is not answering properly: try again later, or ask an administrator for a login link",
        ),
    };
    sources.set_warning(source, &format!("a login at the {name} has failed: {error}"));
    Err(Rejection::new(Code::SourceFailed, text))
}

fn turned_off() -> Rejection {
    Rejection::new(Code::SourceFailed, "this way to log in is turned off")
}

/// Waits until this node has applied every acknowledged write. Fails if the node cannot reach a majority.
pub(in crate::service::v2) async fn read_barrier<C: Cluster>(backend: &Backend<C>) -> Result<(), Rejection> {
    sources(backend)?.records.barrier().await.map_err(|_| unconfirmed())
}

pub(in crate::service::v2) fn unconfirmed() -> Rejection {
    Rejection::unconfirmed("you may log in")
}
