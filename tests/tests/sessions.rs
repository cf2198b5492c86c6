//! Sessions in every dialect and on every node. A new password ends all of them. In the legacy gRPC package, sharing a
//! machine with a user gives no access to the account.
#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

use proto::legacy::{DeleteUserRequest, GetChatsRequest, SendMessageRequest};
use proto::v2 as pb;
use proto::v2::chat_client::ChatClient;
use tests::cluster::Cluster;
use tests::grpc::{self, Legacy, channel, legacy, log_in, run, sign_up};
use tests::legacy_client::{self, CallError, password};
use tests::v2_client::Client;
use tests::wait_until;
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
    let is_done = client.ask(request, |reply| Ok(matches!(reply, Reply::Done(_))));
    assert!(is_done.unwrap());
}

fn devices(client: &mut Client) -> Vec<String> {
    client
        .ask(v2::Request::Devices(Default::default()), |reply| match reply {
            Reply::Devices(list) => Ok(list.devices.iter().map(|device| device.device_name.to_owned()).collect()),
            other => panic!("{other:?}"),
        })
        .unwrap()
}

#[test]
fn a_new_password_ends_the_sessions_of_every_dialect_on_every_node() {
    let cluster = Cluster::start(3);
    let addresses: Vec<_> = cluster.nodes.iter().map(|node| node.address()).collect();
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
            assert!(matches!(&refused, Err(CallError::Refused(why)) if why.contains("logged out")), "{refused:?}");
        }
        for mut client in calls {
            assert!(chats(&mut client, "alice").await.is_ok_and(|why| why.contains("logged out")));
            assert_eq!(chats(&mut client, "alice").await.unwrap_err().code(), Code::Unauthenticated);
        }
    });
    // The account still exists, and so does the session that changed the password.
    assert_eq!(devices(&mut owner).len(), 1);
    cluster.settle();
    cluster.stop();
}

#[test]
fn whoever_shares_the_machine_of_an_original_client_acts_for_nobody() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    run(async {
        let mut alice = legacy(address).await;
        sign_up(&mut alice, "alice", password("alice")).await;
        log_in(&mut alice, "alice").await;

        let mut stranger = legacy(address).await;
        let read = chats(&mut stranger, "alice").await.unwrap_err();
        let send =
            SendMessageRequest { chat_id: "alice_alice".into(), sender: "alice".into(), content: "forged".into() };
        let sent = stranger.send_chat_message(send).await.err().unwrap();
        let delete = DeleteUserRequest { username: "alice".into() };
        let deleted = stranger.delete_user(delete.clone()).await.err().unwrap();
        // A stranger does not get the list of users either.
        let asked = chats(&mut stranger, "").await.unwrap_err();
        for status in [read, sent, deleted, asked] {
            assert_eq!((status.code(), status.message()), (Code::Unauthenticated, "Please log in first."));
        }
        assert_eq!(chats(&mut alice, "alice").await.unwrap(), "");
        assert!(alice.delete_user(delete).await.unwrap().into_inner().success);
    });
    cluster.stop();
}

#[test]
fn an_account_is_not_deleted_on_an_address_alone() {
    let cluster = Cluster::start_prepared(2, |node| node.args = vec!["--legacy-grpc".into(), "address".into()]);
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
        let stranger = chats(&mut other, "bob").await.unwrap_err();
        assert!(!stranger.message().contains("alice"), "{stranger}");
        log_in(&mut other, "alice").await;
        assert!(other.delete_user(DeleteUserRequest { username: "alice".into() }).await.unwrap().into_inner().success);
    });
    cluster.stop();
}

#[test]
fn an_original_client_goes_on_elsewhere_when_its_server_has_died() {
    let cluster = Cluster::start(3);
    let dying = cluster.leader();
    let survivor = cluster.nodes[(dying + 1) % 3].address();
    run(async {
        let mut alice = legacy(cluster.nodes[dying].address()).await;
        sign_up(&mut alice, "alice", password("alice")).await;
        log_in(&mut alice, "alice").await;
        // The login is committed only after the reply.
        wait_until("the login to be known everywhere", || {
            let applied: Vec<_> =
                cluster.nodes.iter().map(|node| node.status().map(|status| status.state_hash)).collect();
            applied.iter().all(|hash| *hash == applied[0] && hash.is_some())
        });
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

#[test]
fn a_used_token_gives_a_thief_away_over_grpc_too() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    let mut owner = Client::connect(address, Codec::Samira2).unwrap();
    let secret = password("alice");
    let signup = request::Signup { username: "alice", password: &secret, ..Default::default() };
    let (device, first) = owner.ask(v2::Request::Signup(signup), |reply| Ok(entered(&reply))).unwrap();
    // The first token becomes invalid only when its successor has been used.
    let mut newest = first;
    for _ in 0..2 {
        let mut again = Client::connect(address, Codec::Samira2).unwrap();
        let resume = request::Resume { device, token: Some(newest), life: 0 };
        newest = again.ask(v2::Request::Resume(resume), |reply| Ok(entered(&reply).1)).unwrap();
    }
    run(async {
        let mut calls = ChatClient::new(channel(address).await);
        let with = |token: v2::item::Token| {
            let text = format!("{device:x}.{}", data_encoding::HEXLOWER.encode(&token.0));
            grpc::with(&text, pb::GetAccountRequest::default())
        };
        assert!(calls.get_account(with(newest)).await.is_ok());
        let status = calls.get_account(with(first)).await.err().unwrap();
        assert!(status.message().contains("may have copied it"), "{status}");
        assert_eq!(calls.get_account(with(newest)).await.err().unwrap().code(), Code::Unauthenticated);
    });
    cluster.stop();
}

fn entered(reply: &Reply<'_>) -> (u64, v2::item::Token) {
    match reply {
        Reply::Session(session) => (session.device, session.token.unwrap()),
        other => panic!("{other:?}"),
    }
}
