//! Asks the LDAP directory or the OpenID Connect provider who a person is, on behalf of a client.
//!
//! This module applies the rate limit and the timeout for such requests, and turns their failures into errors that may be
//! shown to a client that is not logged in.

use std::time::Duration;

use node_base::limits::AUTH_FAILURE_DELAY;
use sign_in::Identity;
use sign_in::ldap::Key;
use sign_in::oidc::{Prompt, Redeemed};
use wire::v2::Code;

use super::rejection::Rejection;
use crate::service::auth::sources::{BindOutcome, Source, SourceError, Sources};
use crate::service::backend::{Backend, Cluster};

/// Timeout for all requests to the directory or provider that one client request causes. It is shorter than the clients'
/// own timeout, so that the user sees why the login failed.
const TIMEOUT: Duration = Duration::from_secs(9);

/// Maximum total length, in bytes, of the user name, the password or authorization code, and the PKCE verifier in a login.
/// Microsoft's authorization codes have about 2000 bytes.
pub(super) const CREDENTIALS_BYTES_MAX: usize = 8192;

/// This node's access to the directory and the provider. Only the fake cluster of the unit tests has none.
pub(super) fn sources<C: Cluster>(backend: &Backend<C>) -> Result<&Sources, Rejection> {
    backend.cluster.sources().ok_or_else(turned_off)
}

/// Checks a password at the LDAP directory. Returns the person that `key` names if the password is theirs, and `None` if
/// the name or the password is wrong.
///
/// # Errors
/// No directory is configured, it does not answer, or there were too many attempts with this name or from this network.
pub(super) async fn bind<C: Cluster>(
    backend: &Backend<C>,
    key: Key,
    password: &str,
) -> Result<Option<Identity>, Rejection> {
    let sources = configured_sources(backend, Source::Directory)?;
    if password.len() > CREDENTIALS_BYTES_MAX {
        return Ok(None);
    }

    let earliest_refusal = backend.clock.now() + AUTH_FAILURE_DELAY;
    let request = sources.bind(key, password.to_owned().into(), |gossip| backend.cluster.send_gossip(gossip));
    let refusal = match ask_source(backend, Source::Directory, request).await? {
        BindOutcome::Accepted(identity) => return Ok(Some(identity)),
        BindOutcome::Rejected => Ok(None),
        BindOutcome::Throttled { retry_after } => Err(too_many_wrong_passwords(retry_after)),
    };

    // An unknown name needs no bind, and is rejected sooner than a wrong password. Waiting until a fixed time after the
    // start hides that difference.
    tokio::time::sleep_until(earliest_refusal).await;
    refusal
}

/// Starts a login at the OpenID Connect provider, and returns the URL of its login page. The arguments are described at
/// [`sign_in::oidc::Client::begin`].
///
/// # Errors
/// No provider is configured, it does not answer, `redirect_uri` is not a URL of this cluster, or the client's network has
/// exceeded its rate limit.
pub(super) async fn begin<C: Cluster>(
    backend: &Backend<C>,
    redirect_uri: &str,
    state: &str,
    verifier: &str,
    prompt: Prompt,
) -> Result<String, Rejection> {
    let sources = configured_sources(backend, Source::Provider)?;
    check_redirect_uri(sources, redirect_uri)?;

    let request = async { Ok(sources.oidc_client()?.begin(redirect_uri, state.into(), verifier, prompt).await?) };
    ask_source(backend, Source::Provider, request).await
}

/// Exchanges an authorization code at the OpenID Connect provider, and returns the person who logged in there.
///
/// # Errors
/// The code is invalid, or the person lacks a required claim. The errors of [`begin`] apply too.
pub(super) async fn redeem<C: Cluster>(
    backend: &Backend<C>,
    redirect_uri: &str,
    code: &str,
    verifier: &str,
) -> Result<Identity, Rejection> {
    let sources = configured_sources(backend, Source::Provider)?;
    check_redirect_uri(sources, redirect_uri)?;

    let request = async { Ok(sources.oidc_client()?.redeem(redirect_uri, code, verifier).await?) };
    match ask_source(backend, Source::Provider, request).await? {
        Redeemed::Admitted(identity) => Ok(identity),
        Redeemed::ClaimNotMet { claim } => Err(Rejection::new(
            Code::NotAllowed,
            format!("this account may not use this chat, because of its claim \"{claim}\": ask an administrator"),
        )),
        Redeemed::InvalidCode => Err(Rejection::new(Code::SourceFailed, "this login has expired: try again")),
    }
}

/// Like [`sources`], but fails unless an operator has configured `source`.
fn configured_sources<C: Cluster>(backend: &Backend<C>, source: Source) -> Result<&Sources, Rejection> {
    let sources = sources(backend)?;
    if !sources.is_configured(source) {
        return Err(turned_off());
    }
    Ok(sources)
}

/// Refuses a redirect URI that is not a URL of this cluster, because the provider would send the authorization code there.
fn check_redirect_uri(sources: &Sources, redirect_uri: &str) -> Result<(), Rejection> {
    let allowed_uris = sources.redirect_uris();
    if allowed_uris.iter().any(|uri| uri == redirect_uri) {
        return Ok(());
    }
    Err(Rejection::new(Code::NotAllowed, format!("to log in this way, open {}", allowed_uris[0])))
}

/// Runs a `request` to the directory or provider, within the rate limit of the client's network and within [`TIMEOUT`].
async fn ask_source<C: Cluster, T>(
    backend: &Backend<C>,
    source: Source,
    request: impl Future<Output = Result<T, SourceError>>,
) -> Result<T, Rejection> {
    let sources = sources(backend)?;
    if !sources.admit(backend.origin.network) {
        return Err(Rejection::new(Code::LimitReached, "too many logins from your network: try again in a minute"));
    }

    let error = match tokio::time::timeout(TIMEOUT, Box::pin(request)).await {
        Ok(Ok(answer)) => return Ok(answer),
        Ok(Err(error)) => error,
        Err(_elapsed) => SourceError::Timeout,
    };

    // The error describes the internal network, and the client may not be logged in. So only operators see the details.
    let name = match source {
        Source::Directory => "directory",
        Source::Provider => "sign-in provider",
    };
    sources.set_warning(source, &format!("a login at the {name} has failed: {error}"));
    let text =
        format!("the {name} is not answering properly: try again later, or ask an administrator for a login link");
    Err(Rejection::new(Code::SourceFailed, text))
}

fn turned_off() -> Rejection {
    Rejection::new(Code::SourceFailed, "this way to log in is turned off")
}

fn too_many_wrong_passwords(retry_after: Duration) -> Rejection {
    let minutes = retry_after.as_secs() / 60 + 1;
    let text =
        format!("too many wrong passwords: try again in {minutes} min, or ask an administrator for a login link");
    Rejection::new(Code::LimitReached, text)
}
