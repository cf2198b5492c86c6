//! gRPC client helpers for both dialects.

use std::future::Future;
use std::net::SocketAddr;

use proto::legacy::chat_service_client::ChatServiceClient;
use proto::legacy::{LoginRequest, SignupRequest};
use tonic::Request;
use tonic::transport::{Channel, Endpoint};

use crate::legacy_client::password;
use crate::{WAIT_TIMEOUT, runtime};

/// Client of the legacy package.
pub type Legacy = ChatServiceClient<Channel>;

/// Runs the calls to completion.
///
/// # Panics
/// When they take longer than four times [`WAIT_TIMEOUT`].
pub fn run<T>(calls: impl Future<Output = T>) -> T {
    runtime().block_on(async { tokio::time::timeout(4 * WAIT_TIMEOUT, calls).await.expect("calls come to an end") })
}

/// Connects to a node.
///
/// # Panics
/// When the node does not serve.
pub async fn channel(address: SocketAddr) -> Channel {
    let endpoint = Endpoint::from_shared(format!("http://{address}")).expect("an address fits into a URL");
    endpoint.connect().await.expect("a started node serves")
}

/// Connects a client of the legacy package.
///
/// # Panics
/// As [`channel`].
pub async fn legacy(address: SocketAddr) -> Legacy {
    ChatServiceClient::new(channel(address).await)
}

/// Request with this message and the token of a session.
///
/// # Panics
/// When the token cannot stand in a header.
pub fn with<T>(token: &str, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("authorization", format!("Bearer {token}").parse().expect("tokens are plain text"));
    request
}

/// Makes an account in the legacy package.
///
/// # Panics
/// When the node refuses it.
pub async fn sign_up(client: &mut Legacy, name: &str, password: String) {
    let signup = SignupRequest { username: name.into(), nickname: name.into(), password };
    let reply = client.signup(signup).await.expect("the node answers").into_inner();
    assert!(reply.success, "{}", reply.error_message);
}

/// Logs in with the usual password of an account, in the legacy package.
///
/// # Panics
/// When the node refuses it.
pub async fn log_in(client: &mut Legacy, name: &str) {
    let login = LoginRequest { username: name.into(), password: password(name) };
    let reply = client.login(login).await.expect("the node answers").into_inner();
    assert!(reply.success, "{}", reply.error_message);
}
