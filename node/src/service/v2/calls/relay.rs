//! The request `relay`, which issues credentials for the TURN relay.

use node_storage::query::calls::RelayRefusal;
use wire::v2::call::Relay;
use wire::v2::{Code, Reply};

use crate::service::backend::{Backend, Cluster};
use crate::service::v2::rejection::Rejection;
use crate::service::v2::requester::{Done, Requester};
use crate::turn::{Credentials, TurnUrl};

/// Answers from this node's own state, without a barrier, so that calls also start without a majority.
///
/// # Errors
/// [`Rejection`] when the user may not call or sends too many requests, or when the state cannot be read.
pub(in crate::service::v2) async fn run<C: Cluster>(
    backend: &Backend<C>,
    requester: Requester,
) -> Result<Done, Rejection> {
    let user = requester.who.user;
    backend.rate_limits.request(user, 1)?;
    if let Some(refusal) = backend.queries.for_account(user).run(move |reader| reader.relay_refusal(user)).await? {
        let text = match refusal {
            RelayRefusal::TurnedOff => "an administrator has turned calls off",
            RelayRefusal::Account => "this account cannot use the relay",
        };
        return Err(Rejection::new(Code::NotAllowed, text));
    }

    let Some(relay) = backend.cluster.relay() else { return Ok(requester.reply(Reply::Relay(Relay::default()))) };
    let urls = relay.urls.iter().map(TurnUrl::as_str).collect();
    let Credentials { username, password } = relay.secret.credentials(user, backend.cluster.now_ms());
    Ok(requester.reply(Reply::Relay(Relay { urls, username: &username, password: &password })))
}
