//! The caller of a gRPC call, identified by its connection and metadata.

use std::sync::Arc;

use tonic::metadata::MetadataMap;
use tonic::{Request, Status};
use wire::v2::Code;

use super::socket::Peer;
use super::status::refusal;
use crate::config::args::LegacyGrpc;
use crate::connection::bridge::{Origin, Security};
use crate::service::auth::bearer::{self, AuthError, Bearer};
use crate::service::legacy::calls::CallOrigin;

/// Connection and token of a caller.
#[derive(Debug, Clone)]
pub(super) struct Caller {
    peer: Peer,
    pub(super) bearer: Option<Bearer>,
}

impl Caller {
    /// Separates a request into its caller and its message.
    ///
    /// # Errors
    /// [`Code::BadToken`] when the `authorization` header holds no readable token.
    pub(super) fn of<T>(request: Request<T>) -> Result<(Caller, T), Status> {
        let bearer = bearer_of(request.metadata())?;
        let peer = request.extensions().get::<Peer>().cloned();
        let peer = peer.ok_or_else(|| Status::internal("a call without a connection"))?;
        Ok((Caller { peer, bearer }, request.into_inner()))
    }

    /// Protection of the connection.
    pub(super) fn secure(&self) -> Security {
        self.peer.secure
    }

    /// Subnet and connection, the keys of the call in fair queues.
    pub(super) fn origin(&self) -> Origin {
        self.peer.origin()
    }

    /// Records a login or a valid token. The connection slot then counts as authenticated, and is evicted last.
    pub(super) fn note_login(&self) {
        self.peer.note_login();
    }

    /// Origin of the call, which decides the logins that count for it, under the rule `legacy`.
    pub(super) fn call_origin(&self, legacy: LegacyGrpc) -> CallOrigin {
        match legacy {
            LegacyGrpc::Address => CallOrigin::Address(self.peer.address.ip()),
            LegacyGrpc::Connection => CallOrigin::Connection(Arc::clone(&self.peer.connection), None),
            LegacyGrpc::Failover => CallOrigin::Connection(Arc::clone(&self.peer.connection), self.peer.loopback),
            LegacyGrpc::Off => CallOrigin::Nowhere,
        }
    }
}

fn bearer_of(metadata: &MetadataMap) -> Result<Option<Bearer>, Status> {
    let Some(value) = metadata.get("authorization") else { return Ok(None) };
    let token = value.to_str().ok().and_then(|value| {
        let (scheme, token) = value.split_once(' ')?;
        scheme.eq_ignore_ascii_case("bearer").then_some(token.trim())
    });
    let bearer = token.and_then(|token| token.parse().ok());
    bearer.map(Some).ok_or_else(|| refusal(Code::BadToken, bearer::UNREADABLE))
}

impl From<AuthError> for Status {
    fn from(error: AuthError) -> Status {
        match error {
            AuthError::Unauthenticated(why) => refusal(Code::NotLoggedIn, &why),
            AuthError::BadToken(why) => refusal(Code::BadToken, why),
            AuthError::UsedToken(why) => refusal(Code::TokenReused, why),
            AuthError::Denied(why) => Status::permission_denied(why),
            AuthError::NotNow(why) => refusal(Code::Unavailable, &why),
        }
    }
}
