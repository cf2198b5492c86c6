//! One client for each way into a node, behind one interface, for the tests of administration.

use std::net::TcpStream;

use harness::board::emulated::serial_address;
use harness::board::host::{Plugged, sealed};
use harness::cluster::Node;
use harness::legacy_client::{self, CallError};
use harness::v2_client::{Client, login, signup};
use harness::{expect_reply, grpc, wait_for};
use proto::legacy as old;
use proto::v2 as pb;
use proto::v2::chat_client::ChatClient;
use sha2::{Digest, Sha256};
use tonic::transport::Channel;
use wire::codec::Codec;
use wire::device::{Endpoint, Event, Key, Sealed, To};
use wire::serial::LinkKey;
use wire::v2::{Code, Reply, Request, request};

/// The user to whom all clients write. The name sorts first, so it begins the id of each legacy conversation.
pub(crate) const ADMIN: &str = "admin";

/// Part of the text that refuses a message to somebody who has blocked its sender.
pub(crate) const BLOCKED: &str = "does not accept";

/// The text of a refusal.
pub(crate) type Refusal = String;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    V2(Codec),
    Grpc,
    Legacy(Codec),
    LegacyGrpc,
    /// A board, whose key comes from a v2 login.
    Serial,
}

pub(crate) const DIALECTS: [Dialect; 7] = [
    Dialect::V2(Codec::Samira2),
    Dialect::V2(Codec::Json2),
    Dialect::Grpc,
    Dialect::Legacy(Codec::Json),
    Dialect::Legacy(Codec::Samira1),
    Dialect::LegacyGrpc,
    Dialect::Serial,
];

/// A client that is logged in.
pub(crate) enum Session {
    V2(Client),
    Grpc { calls: ChatClient<Channel>, token: String, last_seq: u64 },
    Legacy(legacy_client::Client),
    LegacyGrpc(grpc::Legacy),
    Serial(Box<Plugged<Sealed<'static>, TcpStream>>),
}

impl Dialect {
    /// Creates an account with the usual password.
    pub(crate) async fn sign_up(self, node: &Node, name: &str) -> Result<(), Refusal> {
        let (address, username, password) = (node.address(), name.to_owned(), legacy_client::password(name));
        match self {
            Dialect::V2(codec) => ask(&mut Client::connect(address, codec).unwrap(), signup(name, &password)),
            Dialect::Serial => ask(&mut Client::connect(address, Codec::Samira2).unwrap(), signup(name, &password)),
            Dialect::Grpc => {
                let request = pb::SignUpRequest { username, password, ..Default::default() };
                called(ChatClient::new(grpc::channel(address).await).sign_up(request).await).map(drop)
            }
            Dialect::Legacy(codec) => answered(legacy_client::Client::connect(address, codec).unwrap().signup(name)),
            Dialect::LegacyGrpc => {
                let request = old::SignupRequest { nickname: username.clone(), username, password };
                let reply = called(grpc::legacy(address).await.signup(request).await)?;
                reply.success.ok_or(reply.error_message)
            }
        }
    }

    pub(crate) async fn log_in(self, node: &Node, name: &str, password: &str) -> Result<Session, Refusal> {
        let address = node.address();
        match self {
            Dialect::V2(codec) => {
                let mut client = Client::connect(address, codec).unwrap();
                ask(&mut client, login(name, password)).map(|()| Session::V2(client))
            }
            Dialect::Grpc => {
                let mut calls = ChatClient::new(grpc::channel(address).await);
                let request =
                    pb::LogInRequest { username: name.into(), password: password.into(), ..Default::default() };
                let token = called(calls.log_in(request).await)?.token;
                Ok(Session::Grpc { calls, token, last_seq: 0 })
            }
            Dialect::Legacy(codec) => {
                let mut client = legacy_client::Client::connect(address, codec).unwrap();
                answered(client.login_with(name, password)).map(|_| Session::Legacy(client))
            }
            Dialect::LegacyGrpc => {
                let mut calls = grpc::legacy(address).await;
                let request = old::LoginRequest { username: name.into(), password: password.into() };
                let reply = called(calls.login(request).await)?;
                reply.success.then_some(Session::LegacyGrpc(calls)).ok_or(reply.error_message)
            }
            Dialect::Serial => {
                let mut board = plug(node, &board_key(node, name, password)?);
                assert_eq!(outcome(&mut board), Event::Online);
                Ok(Session::Serial(Box::new(board)))
            }
        }
    }
}

/// Logs in a new device, and returns its key for a board.
pub(crate) fn board_key(node: &Node, name: &str, password: &str) -> Result<Key, Refusal> {
    let mut client = Client::connect(node.address(), Codec::Samira2).unwrap();
    let session = client.ask(login(name, password), |reply| match reply {
        Reply::Session(session) => Ok(Ok((session.device, session.token.unwrap()))),
        Reply::Error(error) => Ok(Err(error.text.to_owned())),
        other => anyhow::bail!("{other:?}"),
    });
    let (device, token) = session.unwrap()?;
    let cluster = node.admin("status").unwrap()["cluster_id"].as_str().unwrap().as_bytes().try_into().unwrap();
    let link = Sha256::new().chain_update(LinkKey::LABEL).chain_update(Sha256::digest(token.0)).finalize().into();
    Ok(Key { cluster, device, token, link })
}

pub(crate) fn plug(node: &Node, key: &Key) -> Plugged<Sealed<'static>, TcpStream> {
    // After a restart the log has the old address until the new one is bound.
    Plugged::new(sealed(key), wait_for("the serial port", || TcpStream::connect(serial_address(node)).ok()))
}

impl Session {
    /// Sends a message from `name` to [`ADMIN`].
    pub(crate) async fn send(&mut self, name: &str) -> Result<(), Refusal> {
        let (chat_id, text) = (format!("{ADMIN}_{name}"), "hello");
        match self {
            Session::V2(client) => {
                let seq = client.take_seq();
                ask(client, Request::Send(request::Send { username: ADMIN, text, seq, ..Default::default() }))
            }
            Session::Grpc { calls, token, last_seq } => {
                *last_seq += 1;
                let (username, text, seq) = (ADMIN.into(), text.into(), *last_seq);
                let request = pb::SendRequest { username, text, seq, ..Default::default() };
                called(calls.send(grpc::with(token, request)).await).map(drop)
            }
            Session::Legacy(client) => answered(client.send(&chat_id, name, text)),
            Session::LegacyGrpc(calls) => {
                let request = old::SendMessageRequest { chat_id, sender: name.into(), content: text.into() };
                let reply = called(calls.send_chat_message(request).await)?;
                reply.success.ok_or(reply.error_message)
            }
            Session::Serial(board) => {
                board.endpoint.device().send(To::Name(ADMIN), text).unwrap();
                match outcome(board) {
                    Event::Sent { .. } => Ok(()),
                    // A board learns only the code.
                    Event::Refused(code) if code == Code::NotAllowed.number() => Err(BLOCKED.into()),
                    other => Err(format!("{other:?}")),
                }
            }
        }
    }

    /// Counts the open reports, which only administrators may read. `None`: the dialect has no such request.
    pub(crate) async fn count_reports(&mut self) -> Option<Result<usize, Refusal>> {
        match self {
            Session::V2(client) => {
                let count = client.ask(Request::Reports(request::Before::default()), |reply| match reply {
                    Reply::Reports(page) => Ok(Ok(page.reports.len())),
                    Reply::Error(error) => Ok(Err(error.text.to_owned())),
                    other => anyhow::bail!("{other:?}"),
                });
                Some(count.unwrap())
            }
            Session::Grpc { calls, token, .. } => {
                let page = called(calls.list_reports(grpc::with(token, pb::ListReportsRequest::default())).await);
                Some(page.map(|page| page.reports.len()))
            }
            Session::Legacy(_) | Session::LegacyGrpc(_) | Session::Serial(_) => None,
        }
    }

    /// The texts that [`ADMIN`] reads in the `conversation` with `name`, sorted. `None`: the dialect has no history.
    pub(crate) async fn texts(&mut self, conversation: u64, name: &str) -> Option<Vec<String>> {
        let chat_id = format!("{ADMIN}_{name}");
        let mut texts: Vec<String> = match self {
            Session::V2(client) => {
                let history = Request::History(request::History { conversation, ..Default::default() });
                let read = expect_reply!(Messages(page) => page.messages.iter().map(|one| one.text.into()).collect());
                client.ask(history, read).unwrap()
            }
            Session::Grpc { calls, token, .. } => {
                let request = grpc::with(token, pb::GetHistoryRequest { conversation, ..Default::default() });
                called(calls.get_history(request).await).unwrap().messages.into_iter().map(|one| one.text).collect()
            }
            Session::Legacy(client) => {
                client.messages_reply(&chat_id, ADMIN).unwrap().messages.into_iter().map(|one| one.content).collect()
            }
            Session::LegacyGrpc(calls) => {
                let request = old::GetMessagesRequest { chat_id, current_user: ADMIN.into() };
                called(calls.get_messages(request).await).unwrap().messages.into_iter().map(|one| one.content).collect()
            }
            Session::Serial(_) => return None,
        };
        texts.retain(|text| !text.is_empty());
        texts.sort();
        Some(texts)
    }

    /// Whether the node has ended the login. Where the dialect can push that, this waits for it.
    pub(crate) async fn has_ended(&mut self, name: &str) -> bool {
        match self {
            Session::V2(client) => client.wait_bye().unwrap().0 == Code::Revoked,
            Session::Serial(board) => outcome(board) == Event::Revoked,
            Session::Grpc { .. } | Session::Legacy(_) | Session::LegacyGrpc(_) => self
                .send(name)
                .await
                .is_err_and(|why| ["logged out", "deleted", "log in"].iter().any(|part| why.contains(part))),
        }
    }
}

/// The board's next event that is no message.
fn outcome(board: &mut Plugged<Sealed<'static>, TcpStream>) -> Event {
    wait_for("an outcome", || board.poll().filter(|event| *event != Event::Message))
}

fn ask(client: &mut Client, request: Request<'_>) -> Result<(), Refusal> {
    client
        .ask(request, |reply| Ok(if let Reply::Error(error) = reply { Err(error.text.into()) } else { Ok(()) }))
        .unwrap()
}

fn called<T>(result: Result<tonic::Response<T>, tonic::Status>) -> Result<T, Refusal> {
    result.map(tonic::Response::into_inner).map_err(|status| status.message().to_owned())
}

fn answered<T>(result: Result<T, CallError>) -> Result<T, Refusal> {
    result.map_err(|error| error.to_string())
}
