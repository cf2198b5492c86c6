//! The v2 dialect over gRPC (`samira.v2`), with a client that is generated from the schemas. The tests cover every
//! call, compare the stream of events with that of SAMIRA/2, and connect people who use different dialects.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use harness::cluster::{Cluster, Node};
use harness::device::{self, Device};
use harness::faults::clock::true_time;
use harness::grpc::{self, channel, run};
use harness::legacy_client::password;
use harness::v2_client::Client;
use harness::{WAIT_TIMEOUT, expect_reply, wait_until};
use proto::legacy::{GetChatsRequest, LoginRequest};
use proto::v2 as pb;
use proto::v2::chat_client::ChatClient;
use proto::v2::event::Event as Pushed;
use rusqlite::Connection;
use rustix::process::Signal;
use sha2::{Digest, Sha256};
use tonic::transport::Channel;
use tonic::{Code, Request, Status, Streaming};
use wire::codec::Codec;
use wire::v2::Event;
use wire::v2::request::{Delete, Send, Sync};

/// A person who is logged in.
struct Caller {
    calls: ChatClient<Channel>,
    session: pb::Session,
    seq: u64,
}

impl Caller {
    async fn sign_up(address: SocketAddr, name: &str) -> Caller {
        let mut calls = ChatClient::new(channel(address).await);
        let request = pb::SignUpRequest { username: name.into(), password: password(name), ..Default::default() };
        let session = calls.sign_up(request).await.unwrap().into_inner();
        Caller { calls, seq: session.last_seq, session }
    }

    async fn log_in(address: SocketAddr, name: &str) -> Caller {
        Caller::log_in_with(address, name, password(name)).await
    }

    async fn log_in_with(address: SocketAddr, name: &str, password: String) -> Caller {
        let mut calls = ChatClient::new(channel(address).await);
        let request = pb::LogInRequest { username: name.into(), password, device: 0, device_name: "grpc".into() };
        let session = calls.log_in(request).await.unwrap().into_inner();
        Caller { calls, seq: session.last_seq, session }
    }

    /// The same session on another node.
    async fn at(&self, address: SocketAddr) -> Caller {
        Caller { calls: ChatClient::new(channel(address).await), session: self.session.clone(), seq: self.seq }
    }

    /// Adds the session's token to a request.
    fn with<T>(&self, message: T) -> Request<T> {
        grpc::with(&self.session.token, message)
    }

    fn seq(&mut self) -> u64 {
        self.seq += 1;
        self.seq
    }

    async fn send_to(&mut self, username: &str, text: &str) -> pb::Sent {
        let seq = self.seq();
        let request = pb::SendRequest { username: username.into(), text: text.into(), seq, ..Default::default() };
        self.calls.send(self.with(request)).await.unwrap().into_inner()
    }

    async fn events(&mut self, cursor: u64) -> Streaming<pb::Event> {
        self.calls.events(self.with(pb::EventsRequest { cursor, ..Default::default() })).await.unwrap().into_inner()
    }
}

/// Receives the next event.
async fn next(events: &mut Streaming<pb::Event>) -> Pushed {
    events.message().await.unwrap().unwrap().event.unwrap()
}

/// Skips events until one has messages. Returns their texts, and the cursor after them.
async fn next_texts(events: &mut Streaming<pb::Event>) -> (Vec<String>, u64) {
    loop {
        match next(events).await {
            Pushed::Update(update) if !update.messages.is_empty() => {
                return (update.messages.into_iter().map(|message| message.text).collect(), update.cursor);
            }
            Pushed::Message(message) => return (vec![message.text], message.id),
            _ => {}
        }
    }
}

/// Status with which a stream ends.
async fn end(events: &mut Streaming<pb::Event>) -> Status {
    loop {
        match events.message().await {
            Ok(Some(_)) => {}
            Ok(None) => return Status::ok(""),
            Err(status) => return status,
        }
    }
}

/// A typed password as every client sends it.
fn typed(password: &str) -> String {
    data_encoding::HEXLOWER.encode(&Sha256::digest(password))
}

fn code<T>(answer: Result<tonic::Response<T>, Status>) -> Code {
    status(answer).code()
}

/// Status with which a call ended. The answer itself cannot be shown, because messages have no debug output.
fn status<T>(answer: Result<tonic::Response<T>, Status>) -> Status {
    answer.map_or_else(|status| status, |_| Status::ok(""))
}

#[test]
fn every_call_takes_effect_across_nodes() {
    let cluster = Cluster::start(3);
    let (leader, other) = (cluster.nodes[cluster.leader()].address(), cluster.nodes[cluster.follower()].address());
    run(async {
        let mut alice = Caller::sign_up(leader, "alice").await;
        let mut bob = Caller::sign_up(other, "bob").await;
        let account = alice.calls.get_account(alice.with(pb::GetAccountRequest {})).await.unwrap().into_inner();
        assert_eq!((account.username.as_str(), account.nickname.as_str(), account.view_limit), ("alice", "alice", 6));

        // Messages are sent, and one is retried on another node.
        let sent = alice.send_to("bob", "one").await;
        assert_eq!(sent.number, 1);
        let mut elsewhere = alice.at(other).await;
        let again = pb::SendRequest { username: "bob".into(), text: "one".into(), seq: 1, ..Default::default() };
        assert!(elsewhere.calls.send(alice.with(again)).await.unwrap().into_inner() == sent);
        let gap = pb::SendRequest { username: "bob".into(), text: "x".into(), seq: 9, ..Default::default() };
        let refused = status(alice.calls.send(alice.with(gap)).await);
        assert_eq!(refused.code(), Code::Aborted);
        assert_eq!(refused.metadata().get("samira-code").unwrap(), "5");
        for text in ["two", "three"] {
            alice.send_to("bob", text).await;
        }

        // Bob finds the conversation, reads the messages and sends receipts.
        let conversation = sent.conversation;
        let list = pb::ListConversationsRequest::default();
        let listed = bob.calls.list_conversations(bob.with(list)).await.unwrap().into_inner();
        let summary = &listed.conversations[0];
        assert_eq!((summary.conversation, summary.unread, summary.last_number), (conversation, 3, 3));
        let unread = pb::NextUnreadRequest { conversation, after: 0 };
        let unread = bob.calls.next_unread(bob.with(unread)).await.unwrap().into_inner();
        let texts: Vec<_> = unread.messages.iter().map(|message| message.text.as_str()).collect();
        assert_eq!((texts, unread.more, unread.unread), (vec!["one", "two", "three"], false, 0));
        let mark = pb::Mark { conversation, delivered: 3, read: 2, ..Default::default() };
        bob.calls.set_marks(bob.with(pb::SetMarksRequest { marks: vec![mark] })).await.unwrap();
        let opened = pb::OpenConversationRequest { username: "bob".into() };
        let opened = alice.calls.open_conversation(alice.with(opened)).await.unwrap().into_inner();
        let member = opened.members.iter().find(|member| member.person.as_ref().unwrap().username == "bob").unwrap();
        assert_eq!((opened.conversation, member.delivered, member.read), (conversation, 3, 2));

        // History, a deletion, and a view that is cleared for one person only.
        let history = pb::GetHistoryRequest { conversation, before: 3, limit: 1, ..Default::default() };
        let history = alice.calls.get_history(alice.with(history)).await.unwrap().into_inner();
        assert_eq!((history.messages[0].text.as_str(), history.more), ("two", true));
        let delete = pb::DeleteMessagesRequest { conversation, numbers: vec![2], seq: alice.seq() };
        let deleted = alice.calls.delete_messages(alice.with(delete)).await.unwrap().into_inner();
        assert_eq!(deleted.count, 1);
        let theirs = pb::DeleteMessagesRequest { conversation, numbers: vec![1], seq: bob.seq() };
        assert_eq!(code(bob.calls.delete_messages(bob.with(theirs)).await), Code::PermissionDenied);
        let seq = bob.seq();
        bob.calls.clear_view(bob.with(pb::ClearViewRequest { conversation, upto: 3, seq })).await.unwrap();
        let history = pb::GetHistoryRequest { conversation, ..Default::default() };
        let history = bob.calls.get_history(bob.with(history)).await.unwrap().into_inner();
        assert!(history.messages.is_empty());

        // A pin reaches its owner only.
        let seq = bob.seq();
        bob.calls.set_pinned(bob.with(pb::SetPinnedRequest { conversation, pinned: true, seq })).await.unwrap();
        for (user, records) in [(&mut bob, vec![("pins", conversation, 1)]), (&mut alice, vec![])] {
            let changes = user.calls.sync(user.with(pb::SyncRequest::default())).await.unwrap().into_inner();
            assert_eq!(Vec::from_iter(changes.records.iter().map(|row| (&*row.table, row.key, row.value))), records);
        }

        // Search for people, and settings of an account.
        let find = pb::FindPeopleRequest { pattern: "*li*".into(), ..Default::default() };
        let found = bob.calls.find_people(bob.with(find)).await.unwrap().into_inner();
        assert_eq!((found.people[0].username.as_str(), found.total), ("alice", 1));
        let seq = alice.seq();
        alice.calls.set_nickname(alice.with(pb::SetNicknameRequest { nickname: "Älice".into(), seq })).await.unwrap();
        let seq = alice.seq();
        alice.calls.set_view_limit(alice.with(pb::SetViewLimitRequest { view_limit: 9, seq })).await.unwrap();
        let account = alice.calls.get_account(alice.with(pb::GetAccountRequest {})).await.unwrap().into_inner();
        assert_eq!((account.nickname.as_str(), account.view_limit), ("Älice", 9));
        alice.calls.set_typing(alice.with(pb::SetTypingRequest { conversation, on: true })).await.unwrap();
        let changes = pb::SyncRequest::default();
        let changes = bob.calls.sync(bob.with(changes)).await.unwrap().into_inner();
        assert!(changes.cursor > 0 && !changes.more && !changes.stale);

        // Devices and passwords.
        let phone = Caller::log_in(other, "alice").await;
        let devices = alice.calls.list_devices(alice.with(pb::ListDevicesRequest {})).await.unwrap().into_inner();
        assert_eq!(devices.devices.iter().map(|device| device.own).collect::<Vec<_>>(), [true, false]);
        alice.calls.revoke_device(alice.with(pb::RevokeDeviceRequest { device: phone.session.device })).await.unwrap();
        let mut phone = phone.at(leader).await;
        let asked = phone.calls.get_account(phone.with(pb::GetAccountRequest {})).await;
        assert_eq!(code(asked), Code::Unauthenticated);
        let wrong = pb::ChangePasswordRequest { password: password("x"), new_password: password("y") };
        assert_eq!(code(alice.calls.change_password(alice.with(wrong)).await), Code::PermissionDenied);
        let right = pb::ChangePasswordRequest { password: password("alice"), new_password: password("new") };
        alice.calls.change_password(alice.with(right)).await.unwrap();
        let log_in = pb::LogInRequest { username: "alice".into(), password: password("alice"), ..Default::default() };
        assert_eq!(code(alice.calls.log_in(log_in).await), Code::Unauthenticated);
        assert_eq!(code(alice.calls.get_account(alice.with(pb::GetAccountRequest {})).await), Code::Unauthenticated);
        let mut alice = Caller::log_in_with(leader, "alice", password("new")).await;

        // Bob deletes his account, and Alice logs out.
        let ask = pb::DeleteAccountRequest { password: password("bob"), confirm: false };
        assert_eq!(bob.calls.delete_account(bob.with(ask)).await.unwrap().into_inner().count, 0);
        let delete = pb::DeleteAccountRequest { password: password("bob"), confirm: true };
        bob.calls.delete_account(bob.with(delete)).await.unwrap();
        let gone = pb::SendRequest { conversation, text: "there?".into(), seq: alice.seq(), ..Default::default() };
        let gone = status(alice.calls.send(alice.with(gone)).await);
        assert_eq!(gone.code(), Code::FailedPrecondition, "{gone}");
        alice.calls.log_out(alice.with(pb::LogOutRequest {})).await.unwrap();
        assert_eq!(code(alice.calls.get_account(alice.with(pb::GetAccountRequest {})).await), Code::Unauthenticated);
    });
    cluster.finish();
}

/// Changes that both streams report.
#[derive(Debug, PartialEq, Eq)]
enum Stored {
    Message(u64, u64, String),
    Deleted(u64, u64),
    Mark(u64, u64, u64, u64),
}

/// Receives events until the message `number` arrives.
async fn receive_until(events: &mut Streaming<pb::Event>, number: u64, received: &mut Vec<Stored>) {
    loop {
        received.push(match next(events).await {
            Pushed::Message(message) => Stored::Message(message.id, message.number, message.text),
            Pushed::Deleted(deleted) => Stored::Deleted(deleted.id, deleted.number),
            Pushed::Mark(moved) => {
                let mark = moved.mark.unwrap();
                Stored::Mark(moved.id, mark.user, mark.delivered, mark.read)
            }
            _ => continue,
        });
        if matches!(received.last(), Some(Stored::Message(_, found, _)) if *found == number) {
            return;
        }
    }
}

#[test]
fn event_stream_matches_samira2_pushes_in_order() {
    const ROUNDS: u64 = 40;
    let cluster = Cluster::start(3);
    let (leader, other) = (cluster.nodes[cluster.leader()].address(), cluster.nodes[cluster.follower()].address());
    let mut alice = Client::logged_in(leader, Codec::Samira2, "alice").unwrap();
    let mut bob = Client::logged_in(other, Codec::Samira2, "bob").unwrap();
    let conversation = alice.open("bob").unwrap();
    // Both of Bob's devices start from the same cursor.
    let cursor = bob.ask(wire::v2::Request::Sync(Sync::default()), expect_reply!(Changes(changes) => changes.cursor));
    let cursor = cursor.unwrap();

    let mut by_grpc = Vec::new();
    run(async {
        let mut bob = Caller::log_in(other, "bob").await;
        let mut events = bob.events(cursor).await;
        assert!(matches!(next(&mut events).await, Pushed::Nodes(nodes) if nodes.nodes.len() == 3));
        assert!(matches!(next(&mut events).await, Pushed::Update(update) if !update.more));
        for number in 1..=ROUNDS {
            let (seq, text) = (alice.take_seq(), format!("message {number}"));
            let send = Send { conversation, text: &text, seq, ..Send::default() };
            alice.send(wire::v2::Request::Send(send)).unwrap();
            if number % 10 == 0 {
                let (seq, numbers) = (alice.take_seq(), std::iter::once(number - 1).collect());
                alice.send(wire::v2::Request::Delete(Delete { conversation, numbers, seq })).unwrap();
            }
            // Beyond the view limit, unread messages would only be counted and not sent.
            if number % 5 == 0 {
                receive_until(&mut events, number, &mut by_grpc).await;
                let mark = pb::Mark { conversation, read: number, ..Default::default() };
                bob.calls.set_marks(bob.with(pb::SetMarksRequest { marks: vec![mark] })).await.unwrap();
            }
        }
    });
    let mut by_samira = Vec::new();
    while by_samira.len() < by_grpc.len() {
        let stored = bob.event(|event| {
            Ok(match event {
                Event::Message(message) => Some(Stored::Message(message.id, message.number, message.text.to_owned())),
                Event::Deleted(deleted) => Some(Stored::Deleted(deleted.id, deleted.number)),
                Event::Mark(moved) => {
                    Some(Stored::Mark(moved.id, moved.mark.user, moved.mark.delivered, moved.mark.read))
                }
                _ => None,
            })
        });
        by_samira.extend(stored.unwrap());
    }
    assert!(by_grpc.len() as u64 > ROUNDS, "messages, deletions and receipts, but {}", by_grpc.len());
    assert_eq!(by_grpc, by_samira);
    cluster.stop();
}

#[test]
fn event_stream_resumes_from_its_cursor_on_another_node() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let (first, second) = (cluster.nodes[leader].address(), cluster.nodes[(leader + 1) % 3].address());
    run(async {
        let mut alice = Caller::sign_up(second, "alice").await;
        let mut bob = Caller::sign_up(first, "bob").await;
        let mut events = bob.events(0).await;
        alice.send_to("bob", "before").await;
        let (texts, cursor) = next_texts(&mut events).await;
        assert_eq!(texts, ["before"]);
        cluster.nodes[leader].kill();
        assert_ne!(end(&mut events).await.code(), Code::Ok, "the end of a connection is no end of a stream");
        alice.send_to("bob", "meanwhile").await;

        let mut bob = bob.at(second).await;
        assert_eq!(next_texts(&mut bob.events(cursor).await).await.0, ["meanwhile"]);
    });
    cluster.stop();
}

/// Earlier changes arrive in several updates. A conversation that has a backlog in one of them keeps it.
#[test]
fn backlog_persists_across_paged_updates() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    run(async {
        let mut alice = Caller::sign_up(address, "alice").await;
        let mut bob = Caller::sign_up(address, "bob").await;
        // A client without any data does not get the whole past, so Bob first gets a message.
        let notes = bob.send_to("bob", "a note").await.conversation;
        let cursor = bob.calls.sync(bob.with(pb::SyncRequest::default())).await.unwrap().into_inner().cursor;
        // These are more messages than the view limit, followed by more changes than fit into one update.
        for number in 0..8 {
            alice.send_to("bob", &format!("unread {number}")).await;
        }
        let texts = vec!["note".to_owned(); wire::limits::MESSAGES_PER_REPLY_MAX + 10];
        Client::logged_in(address, Codec::Samira2, "bob").unwrap().send_texts(notes, &texts).unwrap();
        let mut events = bob.events(cursor).await;
        let mut pieces = 0;
        loop {
            if let Pushed::Update(update) = next(&mut events).await {
                pieces += 1;
                if !update.more {
                    break;
                }
            }
        }
        assert!(pieces > 1);
        alice.send_to("bob", "one more").await;
        let pushed = next(&mut events).await;
        let Pushed::Update(update) = pushed else { panic!("a withheld message was pushed") };
        assert!(update.messages.is_empty() && update.conversations[0].behind);
        assert_eq!(update.conversations[0].unread, 9);

        // A caller that stores only the cursor receives the withheld messages in its next stream.
        let (texts, _) = next_texts(&mut bob.events(update.cursor).await).await;
        assert_eq!(texts[..2], ["unread 6", "unread 7"]);
    });
    cluster.stop();
}

#[test]
fn presence_is_pushed_and_revocation_ends_the_stream() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    run(async {
        let mut alice = Caller::sign_up(address, "alice").await;
        let mut bob = Caller::sign_up(address, "bob").await;
        let request = pb::EventsRequest { watch: vec![bob.session.user], ..Default::default() };
        let mut alices = alice.calls.events(alice.with(request)).await.unwrap().into_inner();
        let mut bobs = bob.events(0).await;
        // Presence is reported only to people with a common conversation, which the first message creates.
        let conversation = alice.send_to("bob", "x").await.conversation;
        while !matches!(next(&mut alices).await, Pushed::Presence(pushed) if pushed.user == bob.session.user && pushed.online)
        {
        }

        bob.calls.set_typing(bob.with(pb::SetTypingRequest { conversation, on: true })).await.unwrap();
        while !matches!(next(&mut alices).await, Pushed::Typing(pushed) if pushed.on && pushed.user == bob.session.user)
        {
        }

        let mut laptop = Caller::log_in(address, "bob").await;
        let revoke = pb::RevokeDeviceRequest { device: bob.session.device };
        laptop.calls.revoke_device(laptop.with(revoke)).await.unwrap();
        assert_eq!(end(&mut bobs).await.code(), Code::Unauthenticated);

        // A server that stops does not wait for its streams of events.
        cluster.nodes[0].stop();
        assert_eq!(end(&mut alices).await.code(), Code::Unavailable);
    });
}

#[test]
fn grpc_account_works_in_every_dialect() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let address = node.address();
    run(async {
        let mut original = grpc::legacy(address).await;
        for (name, password) in [("alice", password("alice")), ("bob", typed("the password of bob"))] {
            grpc::sign_up(&mut original, name, password).await;
        }
    });
    // A client in SAMIRA/2, and the client library that the desktop client uses.
    let mut alice = Client::logged_in(address, Codec::Samira2, "alice").unwrap();
    let mut bob = Device::start(&cluster.profile("bob"), device::link(node));
    bob.log_in("bob");
    bob.wait_synced();
    let conversation = alice.open("bob").unwrap();
    alice.send_text(conversation, "over samira").unwrap();
    run(async {
        let mut bob = Caller::log_in_with(address, "bob", typed("the password of bob")).await;
        let unread = pb::NextUnreadRequest { conversation, after: 0 };
        let unread = bob.calls.next_unread(bob.with(unread)).await.unwrap().into_inner();
        assert_eq!(unread.messages[0].text, "over samira");
        bob.send_to("alice", "over grpc").await;
        // A token from the new package is valid in the legacy package.
        let mut original = grpc::legacy(address).await;
        let request = bob.with(GetChatsRequest { user_id: "bob".into() });
        assert_eq!(original.get_chats(request).await.unwrap().into_inner().chats[0].other_user, "alice");
        let other = bob.with(GetChatsRequest { user_id: "alice".into() });
        assert_eq!(code(original.get_chats(other).await), Code::PermissionDenied);
    });
    bob.wait("the message that was sent over gRPC", |model| {
        model.conversations.values().any(|known| known.newest().is_some_and(|newest| &*newest.text == "over grpc"))
    });
    cluster.stop();
}

#[test]
fn legacy_grpc_mode_controls_tokenless_authentication() {
    for (mode, same, other) in [
        ("failover", Code::Ok, Code::Unauthenticated),
        ("address", Code::Ok, Code::Ok),
        ("connection", Code::Ok, Code::Unauthenticated),
        ("off", Code::Unauthenticated, Code::Unauthenticated),
    ] {
        let cluster = Cluster::start_with_args(1, &["--legacy-grpc", mode]);
        let address = cluster.nodes[0].address();
        run(async {
            let mut here = grpc::legacy(address).await;
            grpc::sign_up(&mut here, "alice", password("alice")).await;
            grpc::log_in(&mut here, "alice").await;
            let mut there = grpc::legacy(address).await;
            let ask = GetChatsRequest { user_id: "alice".into() };
            assert_eq!(code(here.get_chats(ask.clone()).await), same, "{mode}");
            assert_eq!(code(there.get_chats(ask.clone()).await), other, "{mode}");
            let token = Caller::log_in(address, "alice").await;
            assert_eq!(code(there.get_chats(token.with(ask)).await), Code::Ok, "{mode}");
        });
        cluster.stop();
    }
}

/// Accounts that a tokenless client on this machine may keep using after a failover, as stored on one node.
fn kept_logins(node: &Node) -> Vec<String> {
    // A status request makes the node commit its newest entries to `state.db`.
    node.status();
    let state = Connection::open(node.dir.join("state.db")).unwrap();
    let now_ms = true_time().as_millis();
    let mut kept = state
        .prepare("SELECT name FROM bound_addresses JOIN users ON users.id = user WHERE until_ms > ?1 ORDER BY name")
        .unwrap();
    let names = kept.query_map([i64::try_from(now_ms).unwrap()], |row| row.get(0)).unwrap();
    names.collect::<Result<_, _>>().unwrap()
}

/// Waits for a condition without blocking the runtime that drives this test's connections.
async fn until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let wait = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(WAIT_TIMEOUT, wait).await.unwrap_or_else(|_| panic!("timed out waiting until {what}"));
}

#[test]
fn tokenless_login_survives_node_shutdown_but_not_client_disconnect() {
    let cluster = Cluster::start(3);
    let [one, two, _] = &cluster.nodes[..] else { unreachable!("there are three") };
    let chats = |name: &str| GetChatsRequest { user_id: name.into() };
    run(async {
        let mut clients = Vec::new();
        for name in ["alice", "bob"] {
            let mut client = grpc::legacy(one.address()).await;
            grpc::sign_up(&mut client, name, password(name)).await;
            grpc::log_in(&mut client, name).await;
            clients.push(client);
        }
        // A second connection of Bob ends. He still has the first.
        let mut second = grpc::legacy(one.address()).await;
        grpc::log_in(&mut second, "bob").await;
        until("both logins are kept", async || kept_logins(one) == ["alice", "bob"]).await;
        drop(second);
        drop(clients.remove(0));
        until("Alice's login ends with her connection", async || kept_logins(one) == ["bob"]).await;
        // The node closes Bob's connection because it stops.
        one.signal(Signal::TERM);
        let mut next = grpc::legacy(two.address()).await;
        until("Bob goes on elsewhere", async || next.get_chats(chats("bob")).await.is_ok()).await;
        let mut other_client = grpc::legacy(two.address()).await;
        assert_eq!(code(other_client.get_chats(chats("alice")).await), Code::Unauthenticated);
    });
    one.wait_exit();
    cluster.stop();
}

#[test]
fn forbidden_plaintext_gets_an_explanatory_status() {
    let cluster = Cluster::start_with_args(1, &["--plaintext", "off"]);
    let address = cluster.nodes[0].address();
    run(async {
        let mut original = grpc::legacy(address).await;
        let login = LoginRequest { username: "alice".into(), password: password("alice") };
        let refused = status(original.login(login).await);
        assert_eq!(refused.code(), Code::FailedPrecondition);
        assert!(refused.message().contains("--plaintext any"), "{refused}");
    });
    cluster.stop();
}

#[test]
fn malformed_http2_does_not_affect_other_clients() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let address = node.address();
    run(async {
        let mut alice = Caller::sign_up(address, "alice").await;
        let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
        // A frame that is too long, a frame type that may not come first, nothing more, and another method.
        let beginnings: [&[u8]; 5] = [
            &[preface.as_slice(), &[0xff; 64]].concat(),
            &[preface.as_slice(), &[0, 0, 4, 8, 0, 0, 0, 0, 0, 0, 0, 0, 0]].concat(),
            preface,
            b"PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n",
            b"PRINT / HTTP/1.1\r\n\r\n",
        ];
        for bytes in beginnings {
            let mut stream = TcpStream::connect(address).unwrap();
            stream.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
            stream.write_all(bytes).unwrap();
            stream.shutdown(std::net::Shutdown::Write).unwrap();
            // The connection ends after any answer.
            let _ = stream.read_to_end(&mut Vec::new());
            assert!(alice.send_to("alice", "still here").await.number > 0);
        }
    });
    wait_until("all connections are given up", || node.status().is_some_and(|status| status.clients == 0));
    cluster.stop();
}
