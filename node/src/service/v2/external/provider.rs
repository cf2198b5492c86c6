//! Starts and finishes a login at the OpenID Connect provider.

use sign_in::Identity;
use sign_in::oidc::{Prompt, Redeemed};
use wire::v2::Code;

use super::access::{admit, ask_source, configured_sources};
use crate::service::auth::sources::{LoginClient, Source, Sources};
use crate::service::backend::{Backend, Cluster};
use crate::service::v2::rejection::Rejection;

const NO_AUTH_TIME: &str = "the sign-in provider sends no auth_time, so its users cannot confirm their password. They \
                            need a login link from an operator to administer, or to link a device";

/// A person who has logged in at the provider.
pub(in crate::service::v2) struct Admitted {
    pub(in crate::service::v2) identity: Identity,
    /// See [`Redeemed::Admitted::authenticated_ms`].
    pub(in crate::service::v2) authenticated_ms: Option<u64>,
}

/// Starts a login at the OpenID Connect provider, and returns the URL of its login page. The arguments are described at
/// [`sign_in::oidc::Client::begin`].
///
/// # Errors
/// No provider is configured, it does not answer, `redirect_uri` is not a URL of this cluster, or the client's network has
/// exceeded its rate limit.
pub(in crate::service::v2) async fn begin<C: Cluster>(
    backend: &Backend<C>,
    redirect_uri: &str,
    state: &str,
    verifier: &str,
    prompt: Prompt,
) -> Result<String, Rejection> {
    let sources = configured_sources(backend, Source::Provider)?;
    check_redirect_uri(sources, redirect_uri)?;
    admit(backend, LoginClient::Network(backend.origin.network)).await?;

    let request = async { Ok(sources.oidc_client()?.begin(redirect_uri, state.into(), verifier, prompt).await?) };
    ask_source(backend, Source::Provider, request).await
}

/// Exchanges an authorization code at the OpenID Connect provider, and returns the person who logged in there.
///
/// # Errors
/// The code is invalid, or the person lacks a required claim. The errors of [`begin`] apply too.
pub(in crate::service::v2) async fn redeem<C: Cluster>(
    backend: &Backend<C>,
    redirect_uri: &str,
    code: &str,
    verifier: &str,
) -> Result<Admitted, Rejection> {
    let sources = configured_sources(backend, Source::Provider)?;
    check_redirect_uri(sources, redirect_uri)?;
    admit(backend, LoginClient::Network(backend.origin.network)).await?;

    let request = async { Ok(sources.oidc_client()?.redeem(redirect_uri, code, verifier).await?) };
    match ask_source(backend, Source::Provider, request).await? {
        Redeemed::Admitted { identity, authenticated_ms } => {
            if authenticated_ms.is_none() {
                sources.set_warning(Source::Provider, NO_AUTH_TIME);
            }
            Ok(Admitted { identity, authenticated_ms })
        }
        Redeemed::ClaimNotMet { claim } => Err(Rejection::new(
            Code::NotAllowed,
            format!("this account may not use this chat, because of its claim \"{claim}\": ask an administrator"),
        )),
        Redeemed::InvalidCode => Err(Rejection::new(Code::SourceFailed, "this login has expired: try again")),
    }
}

/// Refuses a redirect URI that is not a URL of this cluster, because the provider would send the authorization code there.
fn check_redirect_uri(sources: &Sources, redirect_uri: &str) -> Result<(), Rejection> {
    let allowed_uris = sources.redirect_uris();
    if allowed_uris.iter().any(|uri| uri == redirect_uri) {
        return Ok(());
    }
    Err(Rejection::new(Code::NotAllowed, format!("to log in this way, open {url}", url = allowed_uris[0])))
}
