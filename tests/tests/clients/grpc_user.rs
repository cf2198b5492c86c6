//! A logged-in user of `samira.v2`, for the tests of rooms and administration.

use std::net::SocketAddr;

use harness::grpc::channel;
use harness::legacy_client::password;
use proto::v2 as pb;
use proto::v2::chat_client::ChatClient;
use tonic::transport::Channel;
use tonic::{Code, Status};

/// Makes a call as a user, and returns its reply or status.
macro_rules! call {
    ($user:expr, $call:ident, $request:expr) => {{
        let request = $request;
        $user.calls.$call(harness::grpc::with(&$user.token, request)).await.map(tonic::Response::into_inner)
    }};
}
pub(crate) use call;

pub(crate) struct User {
    pub(crate) calls: ChatClient<Channel>,
    pub(crate) token: String,
    pub(crate) id: u64,
    last_seq: u64,
}

impl User {
    pub(crate) fn new(calls: ChatClient<Channel>, session: pb::Session) -> User {
        User { calls, token: session.token, id: session.user, last_seq: session.last_seq }
    }

    pub(crate) async fn sign_up(address: SocketAddr, name: &str) -> User {
        let mut calls = ChatClient::new(channel(address).await);
        let request = pb::SignUpRequest { username: name.into(), password: password(name), ..Default::default() };
        let session = calls.sign_up(request).await.unwrap().into_inner();
        User::new(calls, session)
    }

    pub(crate) fn seq(&mut self) -> u64 {
        self.last_seq += 1;
        self.last_seq
    }

    pub(crate) async fn post(&mut self, conversation: u64, text: &str) -> Result<pb::Sent, Status> {
        call!(self, send, pb::SendRequest { conversation, text: text.into(), seq: self.seq(), ..Default::default() })
    }
}

/// gRPC status code of a refusal, and its `samira-code`.
pub(crate) fn refusal<T>(answer: Result<T, Status>) -> (Code, u16) {
    let status = answer.err().expect("the call is refused");
    (status.code(), status.metadata().get("samira-code").unwrap().to_str().unwrap().parse().unwrap())
}
