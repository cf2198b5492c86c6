//! Sessions in every dialect and on every node. A new password ends all of them. In the legacy gRPC package, sharing a
//! machine with a user gives no access to the account.

use std::assert_matches;
use std::net::SocketAddr;
use std::os::unix::fs::fchown;

use harness::cluster::Cluster;
use harness::grpc::{self, Legacy, channel, legacy, log_in, run, sign_up};
use harness::legacy_client::{self, CallError, password};
use harness::v2_client::{Client, login, signup};
use harness::{expect_reply, wait_until};
use hyper_util::rt::TokioIo;
use proto::legacy::{DeleteUserRequest, GetChatsRequest, SendMessageRequest};
use proto::v2 as pb;
use proto::v2::chat_client::ChatClient;
use tokio::net::TcpSocket;
use tonic::transport::Endpoint;
use tonic::{Code, Status};
use wire::codec::Codec;
use wire::v2::request::{self, Password};
use wire::v2::{self, Reply};

/// Message in the reply to a list of conversations, or the status with which the call ends.
async fn chats(client: &mut Legacy, name: &str) -> Result<String, Status> {
    let reply = client.get_chats(GetChatsRequest { user_id: name.into() }).await?.into_inner();
    Ok(reply.error_message)
}

/// Changes the password of the user `name`, who is logged in on this connection.
fn change_password(client: &mut Client, name: &str) {
    let (old, new) = (password(name), password("another"));
    let request = v2::Request::Password(Password { password: &old, new_password: &new });
    client.ask(request, expect_reply!(Done(_) => ())).unwrap();
}

fn devices(client: &mut Client) -> Vec<String> {
    let names =
        expect_reply!(Devices(list) => list.devices.iter().map(|device| device.device_name.to_owned()).collect());
    client.ask(v2::Request::Devices(Default::default()), names).unwrap()
}

#[test]
fn a_new_password_ends_the_sessions_of_every_dialect_on_every_node() {
    let cluster = Cluster::start(3);
    let addresses = cluster.addresses();
    let mut owner = Client::logged_in(addresses[0], Codec::Samira2, "alice").unwrap();
    let mut sockets: Vec<_> = addresses
        .iter()
        .flat_map(|&address| [Codec::Json, Codec::Samira1].map(|codec| (address, codec)))
        .map(|(address, codec)| legacy_client::Client::logged_in(address, codec, "alice").unwrap())
        .collect();
    run(async {
        let mut calls = Vec::new();
        for &address in &addresses {
            let mut client = legacy(address).await;
            log_in(&mut client, "alice").await;
            assert_eq!(chats(&mut client, "alice").await.unwrap(), "");
            calls.push(client);
        }
        let listed = devices(&mut owner);
        assert_eq!(listed.iter().filter(|name| *name == "legacy client at 127.0.0.1").count(), 1, "{listed:?}");

        change_password(&mut owner, "alice");
        for (client, place) in sockets.iter_mut().zip(0..) {
            let refused = match place % 3 {
                0 => client.chats("alice").map(drop),
                1 => client.send("alice_alice", "alice", "still here"),
                _ => client.delete_user("alice"),
            };
            assert_matches!(&refused, Err(CallError::Refused(why)) if why.contains("logged out"));
        }
        for mut client in calls {
            assert!(chats(&mut client, "alice").await.is_ok_and(|why| why.contains("logged out")));
            assert_eq!(chats(&mut client, "alice").await.unwrap_err().code(), Code::Unauthenticated);
        }
    });
    // The account still exists, and only the new password opens it.
    assert_eq!(owner.wait_bye().unwrap().0, v2::Code::Revoked);
    let (mut owner, ..) = enter(addresses[0], login("alice", &password("another"))).unwrap();
    assert_eq!(devices(&mut owner).len(), 1);
    cluster.finish();
}

#[test]
fn legacy_grpc_login_is_not_shared_with_other_local_connections() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    run(async {
        let mut alice = legacy(address).await;
        sign_up(&mut alice, "alice", password("alice")).await;
        log_in(&mut alice, "alice").await;

        let mut other_client = legacy(address).await;
        let read = chats(&mut other_client, "alice").await.unwrap_err();
        let send =
            SendMessageRequest { chat_id: "alice_alice".into(), sender: "alice".into(), content: "forged".into() };
        let sent = other_client.send_chat_message(send).await.err().unwrap();
        let delete = DeleteUserRequest { username: "alice".into() };
        let deleted = other_client.delete_user(delete.clone()).await.err().unwrap();
        // An unauthenticated caller does not get the list of users either.
        let asked = chats(&mut other_client, "").await.unwrap_err();
        for status in [read, sent, deleted, asked] {
            assert_eq!((status.code(), status.message()), (Code::Unauthenticated, "Please log in first."));
        }
        assert_eq!(chats(&mut alice, "alice").await.unwrap(), "");
        assert!(alice.delete_user(delete).await.unwrap().into_inner().success);
    });
    cluster.stop();
}

#[test]
fn account_deletion_needs_more_than_address_authentication() {
    let cluster = Cluster::start_with_args(2, &["--legacy-grpc", "address"]);
    let (here, there) = (cluster.nodes[0].address(), cluster.nodes[1].address());
    run(async {
        let mut alice = legacy(here).await;
        sign_up(&mut alice, "alice", password("alice")).await;
        log_in(&mut alice, "alice").await;
        let mut other = legacy(there).await;
        assert_eq!(chats(&mut other, "alice").await.unwrap(), "");
        let reply = other.delete_user(DeleteUserRequest { username: "alice".into() }).await.unwrap().into_inner();
        assert_eq!(
            (reply.success, &*reply.error_message),
            (false, "To delete your account, please log in again first.")
        );
        let other_client = chats(&mut other, "bob").await.unwrap_err();
        assert!(!other_client.message().contains("alice"), "{other_client}");
        log_in(&mut other, "alice").await;
        assert!(other.delete_user(DeleteUserRequest { username: "alice".into() }).await.unwrap().into_inner().success);
    });
    cluster.stop();
}

/// Waits until all nodes know a legacy gRPC login, which is committed only after its reply.
fn wait_for_same_state(cluster: &Cluster) {
    wait_until("the login to be known everywhere", || {
        let applied: Vec<_> = cluster.nodes.iter().map(|node| node.status().map(|status| status.state_hash)).collect();
        applied.iter().all(|hash| *hash == applied[0] && hash.is_some())
    });
}

#[test]
fn legacy_grpc_login_fails_over_when_its_node_dies() {
    let cluster = Cluster::start(3);
    let dying = cluster.leader();
    let survivor = cluster.nodes[(dying + 1) % 3].address();
    run(async {
        let mut alice = legacy(cluster.nodes[dying].address()).await;
        sign_up(&mut alice, "alice", password("alice")).await;
        log_in(&mut alice, "alice").await;
        wait_for_same_state(&cluster);
        assert_eq!(chats(&mut legacy(survivor).await, "alice").await.unwrap_err().code(), Code::Unauthenticated);
        cluster.nodes[dying].kill();
        let mut again = legacy(survivor).await;
        assert_eq!(chats(&mut again, "alice").await.unwrap(), "");
        // The account cannot be deleted there without the password.
        let reply = again.delete_user(DeleteUserRequest { username: "alice".into() }).await.unwrap().into_inner();
        assert!(!reply.success);
    });
    cluster.stop();
}

/// Connects with a socket that belongs to the local user `uid`, which needs root.
async fn legacy_as(uid: u32, address: SocketAddr) -> Legacy {
    let connect = tower::service_fn(move |_| async move {
        let socket = TcpSocket::new_v4()?;
        fchown(&socket, Some(uid), None)?;
        socket.connect(address).await.map(TokioIo::new)
    });
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    Legacy::new(endpoint.connect_with_connector(connect).await.unwrap())
}

#[test]
#[ignore = "namespaces"]
fn legacy_grpc_login_fails_over_only_for_its_local_user() {
    const OWNER: u32 = 1001;
    let cluster = Cluster::start(3);
    let dying = cluster.leader();
    let survivor = cluster.nodes[(dying + 1) % 3].address();
    run(async {
        let mut alice = legacy_as(OWNER, cluster.nodes[dying].address()).await;
        sign_up(&mut alice, "alice", password("alice")).await;
        log_in(&mut alice, "alice").await;
        wait_for_same_state(&cluster);
        cluster.nodes[dying].kill();

        for uid in [0, OWNER + 1] {
            let mut other_user = legacy_as(uid, survivor).await;
            let refused = loop {
                // The survivors may still be electing a leader.
                let status = chats(&mut other_user, "alice").await.unwrap_err();
                if status.code() != Code::Unavailable {
                    break status;
                }
            };
            assert_eq!(refused.code(), Code::Unauthenticated);
        }
        assert_eq!(chats(&mut legacy_as(OWNER, survivor).await, "alice").await.unwrap(), "");
    });
    cluster.stop();
}

#[test]
fn a_copied_token_and_its_open_connection_end_with_a_password_change() {
    let cluster = Cluster::start(2);
    let (here, there) = (cluster.nodes[0].address(), cluster.nodes[1].address());
    let (mut owner, device, copied) = enter(here, signup("alice", &password("alice"))).unwrap();
    let (mut thief, newest) = resume(there, device, copied).unwrap();

    change_password(&mut owner, "alice");
    let read = thief.ask(v2::Request::Account(request::Nothing {}), |reply| Ok(matches!(reply, Reply::Profile(_))));
    assert!(!read.unwrap_or(false), "the thief's connection still reads");
    for token in [copied, newest] {
        assert_eq!(resume(there, device, token).err(), Some(v2::Code::Revoked));
    }
    assert_eq!(resume(there, device, v2::item::Token([7; 24])).err(), Some(v2::Code::BadToken));
    cluster.stop();
}

#[test]
fn token_reuse_is_detected_after_any_number_of_resumes() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    for over_grpc in [false, true] {
        let authenticate = if over_grpc { login } else { signup };
        let (_, device, copied) = enter(address, authenticate("alice", &password("alice"))).unwrap();
        let (mut thief, mut newest) = resume(address, device, copied).unwrap();
        for _ in 0..20 {
            (thief, newest) = resume(address, device, newest).unwrap();
        }
        // Somebody who never had a token of the device cannot log it out.
        assert_eq!(resume(address, device, v2::item::Token([7; 24])).err(), Some(v2::Code::BadToken));
        if over_grpc {
            let text = format!("{device:x}.{}", data_encoding::HEXLOWER.encode(&copied.0));
            run(async {
                let mut calls = ChatClient::new(channel(address).await);
                let status =
                    calls.get_account(grpc::with(&text, pb::GetAccountRequest::default())).await.err().unwrap();
                assert!(status.message().contains("may have copied it"), "{status}");
            });
        } else {
            assert_eq!(resume(address, device, copied).err(), Some(v2::Code::TokenReused));
        }
        assert_eq!(thief.wait_bye().unwrap().0, v2::Code::Revoked);
    }
    cluster.stop();
}

#[test]
fn connection_with_a_copied_token_ends_when_the_owner_moves_on() {
    let cluster = Cluster::start(2);
    let [home, elsewhere] = [0, 1].map(|index| cluster.nodes[index].address());
    let password = password("alice");
    let (_, device, copied) = enter(home, signup("alice", &password)).unwrap();

    let (mut thief, _) = resume(elsewhere, device, copied).unwrap();
    let again = request::Login { username: "alice", password: &password, device, ..Default::default() };
    let (_, _, copied) = enter(home, v2::Request::Login(again)).unwrap();
    assert!(thief.wait_bye().unwrap().1.contains("newer connection"));

    let (mut thief, stolen) = resume(elsewhere, device, copied).unwrap();
    let (_, own) = resume(home, device, copied).unwrap();
    resume(home, device, own).unwrap();
    assert!(thief.wait_bye().unwrap().1.contains("newer connection"));
    assert_eq!(resume(elsewhere, device, stolen).err(), Some(v2::Code::TokenReused));
}

/// Authenticates on a new connection. Returns it with the device and its next token, or the code of the refusal.
fn enter(address: SocketAddr, request: v2::Request<'_>) -> Result<(Client, u64, v2::item::Token), v2::Code> {
    let mut client = Client::connect(address, Codec::Samira2).unwrap();
    let session = client.authenticate(request).unwrap()?;
    Ok((client, session.device, session.token.unwrap()))
}

/// Resumes on a new connection. Returns it with the next token, or the code of the refusal.
fn resume(address: SocketAddr, device: u64, token: v2::item::Token) -> Result<(Client, v2::item::Token), v2::Code> {
    let resume = v2::Request::Resume(request::Resume { device, token: Some(token), life: 0 });
    enter(address, resume).map(|(client, _, token)| (client, token))
}
