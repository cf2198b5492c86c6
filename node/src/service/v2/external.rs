//! Asks the directory or the provider who somebody is, and turns their failures into errors for users.

use std::time::Duration;

use node_base::limits::AUTH_FAILURE_DELAY;
use sign_in::Identity;
use sign_in::ldap::Key;
use sign_in::oidc::Redeemed;
use wire::v2::Code;

use super::rejection::Rejection;
use crate::service::auth::sources::{Bind, Source, Sources};
use crate::service::backend::{Backend, Cluster};

/// Time for all requests of one login. It is below the clients' timeout, so that users learn the reason.
const TIMEOUT: Duration = Duration::from_secs(9);

/// Bytes of all texts that are passed on to a source. Microsoft's authorization codes have about 2000.
pub(super) const CREDENTIALS_BYTES_MAX: usize = 8192;

pub(super) fn sources<C: Cluster>(backend: &Backend<C>) -> Result<&Sources, Rejection> {
    backend.cluster.sources().ok_or_else(turned_off)
}

fn turned_off() -> Rejection {
    Rejection::new(Code::SourceFailed, "this way to log in is turned off")
}

/// The owner of a directory password; `None` if the name or the password is wrong.
pub(super) async fn bind<C: Cluster>(
    backend: &Backend<C>,
    key: Key,
    password: &str,
) -> Result<Option<Identity>, Rejection> {
    let sources = sources(backend)?;
    sources.records.read::<sign_in::ldap::Directory>().value.ok_or_else(turned_off)?;
    if password.len() > CREDENTIALS_BYTES_MAX {
        return Ok(None);
    }
    let earliest_refusal = backend.clock.now() + AUTH_FAILURE_DELAY;
    let bound = ask(
        backend,
        Source::Directory,
        sources.bind(key, password.to_owned().into(), |gossip| backend.cluster.send_gossip(gossip)),
    )
    .await?;
    let refusal = match bound {
        Bind::Right(identity) => return Ok(Some(identity)),
        Bind::Wrong => Ok(None),
        Bind::Throttled(time) => Err(Rejection::new(
            Code::LimitReached,
            format!(
                "too many wrong passwords: try again in {} min, or ask an administrator for a login link",
                time.as_secs() / 60 + 1
            ),
        )),
    };
    tokio::time::sleep_until(earliest_refusal).await;
    refusal
}

/// The URL at which a browser logs in.
pub(super) async fn begin<C: Cluster>(
    backend: &Backend<C>,
    redirect: &str,
    state: &str,
    verifier: &str,
    is_forced: bool,
) -> Result<String, Rejection> {
    let sources = for_redirect(backend, redirect)?;
    ask(backend, Source::Provider, async {
        sources.oidc(sources.settings()?).begin(redirect, state.into(), verifier, is_forced).await
    })
    .await
}

/// The owner of an authorization code.
pub(super) async fn redeem<C: Cluster>(
    backend: &Backend<C>,
    redirect: &str,
    code: &str,
    verifier: &str,
) -> Result<Identity, Rejection> {
    let sources = for_redirect(backend, redirect)?;
    match ask(backend, Source::Provider, async {
        sources.oidc(sources.settings()?).redeem(redirect, code, verifier).await
    })
    .await?
    {
        Redeemed::Person(identity) => Ok(identity),
        Redeemed::Lacks(claim) => Err(Rejection::new(
            Code::NotAllowed,
            format!("this account may not use this chat, because of its claim \"{claim}\": ask an administrator"),
        )),
        Redeemed::Invalid => Err(Rejection::new(Code::SourceFailed, "this login has expired: try again")),
    }
}

fn for_redirect<'a, C: Cluster>(backend: &'a Backend<C>, redirect: &str) -> Result<&'a Sources, Rejection> {
    let sources = sources(backend)?;
    sources.records.read::<sign_in::oidc::Provider>().value.ok_or_else(turned_off)?;
    let known = sources.redirect_uris();
    known
        .iter()
        .any(|uri| uri == redirect)
        .then_some(sources)
        .ok_or_else(|| Rejection::new(Code::NotAllowed, format!("to log in this way, open {}", known[0])))
}

async fn ask<C: Cluster, T>(
    backend: &Backend<C>,
    source: Source,
    request: impl Future<Output = Result<T, String>>,
) -> Result<T, Rejection> {
    let sources = sources(backend)?;
    if !sources.admit(backend.origin.network) {
        return Err(Rejection::new(Code::LimitReached, "too many logins from your network: try again in a minute"));
    }
    let name = match source {
        Source::Directory => "directory",
        Source::Provider => "sign-in provider",
    };
    tokio::time::timeout(TIMEOUT, Box::pin(request)).await.unwrap_or_else(|_| Err("timed out".into())).map_err(
        |reason| {
            // The reason describes the internal network, and the user is not authenticated.
            sources.note_failure(source, Some(format!("a login at the {name} has failed: {reason}")));
            Rejection::new(
                Code::SourceFailed,
                format!(
                    "the {name} is not answering properly: try again later, or ask an administrator for a login link"
                ),
            )
        },
    )
}
