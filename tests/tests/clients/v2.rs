//! The v2 dialect on a real cluster: replies and events, in both codecs and over all nodes.

use std::net::SocketAddr;

use anyhow::Result;
use harness::cluster::Cluster;
use harness::expect_reply;
use harness::legacy_client::{self, password};
use harness::v2_client::{self, Client};
use wire::codec::Codec;
use wire::v2::item::{Mark, Token};
use wire::v2::request::{
    Clear, Delete, DeleteAccount, History, Login, Next, Nickname, Nothing, Page, Password, Receipts, Resume, Revoke,
    Send, Signup, Sync, Typing, Users, ViewLimit, Watch,
};
use wire::v2::{Code, Event, Reply, Request};

/// Sends a request that must be answered with `done`.
#[track_caller]
fn done(client: &mut Client, request: Request<'_>) {
    client.ask(request, expect_reply!(Done(_) => ())).unwrap();
}

/// Sends a request that must be refused, and returns the code.
#[track_caller]
fn refusal(client: &mut Client, request: Request<'_>) -> Code {
    client.ask(request, expect_reply!(Error(error) => error.code)).unwrap()
}

/// Sends a message and returns its number.
#[track_caller]
fn send(client: &mut Client, conversation: u64, text: &str) -> u64 {
    client.send_text(conversation, text).unwrap()
}

/// Changes after a cursor, with the new cursor. Each conversation is its id, its unread count, and whether it has a
/// backlog.
#[derive(Debug, PartialEq)]
struct Synced {
    texts: Vec<String>,
    conversations: Vec<(u64, u64, bool)>,
    cursor: u64,
    more: bool,
}

#[track_caller]
fn sync(client: &mut Client, cursor: u64) -> Synced {
    let synced = expect_reply!(Changes(changes) => Synced {
        texts: changes.messages.iter().map(|message| message.text.to_owned()).collect(),
        conversations: changes.conversations.iter().map(|one| (one.conversation, one.unread, one.behind)).collect(),
        cursor: changes.cursor,
        more: changes.more,
    });
    client.ask(Request::Sync(Sync { cursor, ..Sync::default() }), synced).unwrap()
}

/// Waits for the next event, and returns a short description.
#[track_caller]
fn pushed(client: &mut Client) -> String {
    let shown = client.event(|event| {
        Ok(match event {
            Event::Message(message) => format!("message {} {}", message.number, message.text),
            Event::Deleted(deleted) => format!("deleted {}", deleted.number),
            Event::Mark(moved) => format!("mark {} {}", moved.mark.delivered, moved.mark.read),
            Event::Typing(typing) => format!("typing {}", typing.on),
            Event::Presence(presence) => format!("presence {}", presence.online),
            Event::Update(changes) => {
                let people = changes.people.iter().map(|one| format!(" {} gone={}", one.nickname, one.gone));
                let behind = changes.conversations.iter().filter(|one| one.behind);
                let behind = behind.map(|one| format!(" behind={}", one.unread));
                let texts = changes.messages.iter().map(|message| format!(" {}", message.text));
                format!("update{}", texts.chain(people).chain(behind).collect::<String>())
            }
            Event::Bye(bye) => format!("bye {:?}", bye.code),
            other => other.name().to_owned(),
        })
    });
    shown.unwrap()
}

fn chat_scenario(tag: &str, here: (SocketAddr, Codec), there: (SocketAddr, Codec)) {
    let (ann, bob) = (format!("ann-{tag}"), format!("bob-{tag}"));
    let mut a = Client::logged_in(here.0, here.1, &ann).unwrap();
    let mut b = Client::logged_in(there.0, there.1, &bob).unwrap();
    assert!(!sync(&mut a, 0).more && !sync(&mut b, 0).more);

    // A new conversation arrives in an update, and its messages arrive one by one.
    let chat = a.open(&bob).unwrap();
    assert_eq!(pushed(&mut a), "update");
    assert_eq!(pushed(&mut b), "update");
    assert_eq!(send(&mut a, chat, "one"), 1);
    assert_eq!(pushed(&mut a), "message 1 one");
    assert_eq!(pushed(&mut b), "message 1 one");
    assert_eq!(send(&mut b, chat, "two ünïcödé 🦀"), 2);
    assert_eq!(pushed(&mut a), "message 2 two ünïcödé 🦀");
    assert_eq!(pushed(&mut b), "message 2 two ünïcödé 🦀");

    // A retried write is idempotent: it gets the same reply and has no effect.
    let seq = 1;
    let again = Request::Send(Send { conversation: chat, text: "one", seq, ..Send::default() });
    let number = a.ask(again, expect_reply!(Sent(sent) => sent.number));
    assert_eq!(number.unwrap(), 1);
    let gap = Request::Send(Send { conversation: chat, text: "x", seq: seq + 9, ..Send::default() });
    assert_eq!(refusal(&mut a, gap), Code::OutOfOrder);

    // Receipts, deletions and nicknames are pushed to both users.
    let mark = Mark { conversation: chat, user: 0, delivered: 0, read: 1 };
    done(&mut b, Request::Mark(Receipts { marks: vec![mark] }));
    assert_eq!((pushed(&mut a), pushed(&mut b)), ("mark 1 1".into(), "mark 1 1".into()));
    let not_ones_own = Delete { conversation: chat, numbers: vec![1], seq: b.take_seq() };
    assert_eq!(refusal(&mut b, Request::Delete(not_ones_own)), Code::NotYours);
    let own = Delete { conversation: chat, numbers: vec![2], seq: b.take_seq() };
    let removed = b.ask(Request::Delete(own), expect_reply!(Removed(count) => count.count));
    assert_eq!(removed.unwrap(), 1);
    assert_eq!((pushed(&mut a), pushed(&mut b)), ("deleted 2".into(), "deleted 2".into()));
    let seq = b.take_seq();
    done(&mut b, Request::Nickname(Nickname { nickname: "Bobby", seq }));
    assert_eq!(pushed(&mut a), "update Bobby gone=false");
    assert_eq!(pushed(&mut b), "update");
    let seq = b.take_seq();
    assert_eq!(refusal(&mut b, Request::Nickname(Nickname { nickname: " ", seq })), Code::NameRefused);

    // Typing is pushed to the other person on any node, and the presence of watched people as well.
    done(&mut b, Request::Typing(Typing { conversation: chat, on: true }));
    assert_eq!(pushed(&mut a), "typing true");
    let user_of = |client: &mut Client| {
        client.ask(Request::Account(Nothing {}), expect_reply!(Profile(account) => account.user)).unwrap()
    };
    let bob_id = user_of(&mut b);
    done(&mut a, Request::Watch(Watch { users: vec![bob_id], conversation: 0 }));
    assert_eq!(pushed(&mut a), "presence true");

    // A device that was away gets the number of unread messages, and as many of them as the view limit allows.
    drop(b);
    let seq = a.take_seq();
    done(&mut a, Request::ViewLimit(ViewLimit { view_limit: 2, seq }));
    assert_eq!(pushed(&mut a), "update");
    let mut b = Client::logged_in(here.0, there.1, &bob).unwrap();
    let limit = b.take_seq();
    done(&mut b, Request::ViewLimit(ViewLimit { view_limit: 2, seq: limit }));
    for text in ["three", "four", "five"] {
        send(&mut a, chat, text);
    }
    let synced = sync(&mut b, 0);
    assert_eq!(synced.texts, ["three", "four"]);
    assert_eq!(synced.conversations, [(chat, 3, true)]);
    send(&mut a, chat, "six");
    assert_eq!(pushed(&mut b), "update behind=4", "a backlog is only counted");
    let next = expect_reply!(Messages(page) => {
        (Vec::from_iter(page.messages.iter().map(|one| one.text.to_owned())), page.more, page.unread)
    });
    assert_eq!(
        b.ask(Request::Next(Next { conversation: chat, after: 4 }), next).unwrap(),
        (vec!["five".into(), "six".into()], false, 0)
    );
    assert_eq!(pushed(&mut b), "update", "the cursor moves past the backlog");
    send(&mut a, chat, "seven");
    assert_eq!(pushed(&mut b), "message 7 seven");
    let history = |client: &mut Client, after, before| {
        let page = History { conversation: chat, after, before, limit: 3, ..History::default() };
        let numbers = expect_reply!(Messages(it) => (Vec::from_iter(it.messages.iter().map(|m| m.number)), it.more));
        client.ask(Request::History(page), numbers).unwrap()
    };
    assert_eq!(history(&mut a, 0, 0), (vec![7, 6, 5], true));
    assert_eq!(history(&mut a, 0, 5), (vec![4, 3, 1], false));
    assert_eq!(history(&mut a, 3, 0), (vec![4, 5, 6], true));

    // A person can empty their own view, and the other person's view stays.
    let seq = b.take_seq();
    done(&mut b, Request::Clear(Clear { conversation: chat, upto: 6, seq }));
    assert_eq!(history(&mut b, 0, 0), (vec![7], false));
    assert_eq!(history(&mut a, 0, 0).0, [7, 6, 5]);

    // Search, the list of conversations, and the deletion of an account.
    let users = Request::Users(Users { pattern: &format!("*-{tag}"), skip: 0, limit: 1 });
    let names = expect_reply!(Users(it) => (Vec::from_iter(it.people.iter().map(|p| p.username.to_owned())), it.total));
    assert_eq!(a.ask(users, names).unwrap(), (vec![ann], 2));
    let ids = expect_reply!(Conversations(it) => Vec::from_iter(it.conversations.iter().map(|one| one.conversation)));
    assert_eq!(a.ask(Request::Conversations(Page::default()), ids).unwrap(), [chat]);
    let secret = password(&bob);
    let delete = |confirm| Request::DeleteAccount(DeleteAccount { password: &secret, confirm });
    let lost = |client: &mut Client, request| client.ask(request, expect_reply!(Lost(count) => count.count)).unwrap();
    let wrong = DeleteAccount { password: &password("somebody else"), confirm: true };
    assert_eq!(refusal(&mut b, Request::DeleteAccount(wrong)), Code::WrongPassword);
    assert_eq!(lost(&mut b, delete(false)), 1, "seven is unread");
    assert_eq!(lost(&mut b, delete(true)), 1);
    let seq = a.take_seq();
    let late = Request::Send(Send { conversation: chat, text: "are you there?", seq, ..Send::default() });
    assert_eq!(refusal(&mut a, late), Code::PeerGone);
}

#[test]
fn v2_chat_works_across_nodes_and_codecs() {
    let cluster = Cluster::start(3);
    let address = |node: usize| cluster.nodes[node].address();
    let (leader, follower) = (cluster.leader(), cluster.follower());
    chat_scenario("sj", (address(leader), Codec::Samira2), (address(follower), Codec::Json2));
    chat_scenario("js", (address(follower), Codec::Json2), (address(leader), Codec::Samira2));
    cluster.finish();
}

#[test]
fn accounts_and_messages_cross_the_dialects() {
    let cluster = Cluster::start(3);
    let address = |node: usize| cluster.nodes[node].address();
    let mut old = legacy_client::Client::connect(address(0), Codec::Json).unwrap();
    old.signup("old").unwrap();
    let mut new = Client::logged_in(address(1), Codec::Samira2, "new").unwrap();
    sync(&mut new, 0);

    // An account that was created in one dialect can be used in the other.
    drop(Client::logged_in(address(2), Codec::Json2, "old").unwrap());
    let mut visitor = legacy_client::Client::connect(address(2), Codec::Samira1).unwrap();
    visitor.login("new").unwrap();

    let chat = old.start_chat("old", "new").unwrap();
    assert_eq!(pushed(&mut new), "update");
    old.send(&chat, "old", "from the old world").unwrap();
    assert_eq!(pushed(&mut new), "message 1 from the old world");
    let conversation = new.open("old").unwrap();
    send(&mut new, conversation, "from the new one");
    let shown = old.messages(&chat, "old").unwrap();
    let texts: Vec<&str> = shown.iter().map(|message| message.content.as_str()).collect();
    assert_eq!(texts, ["from the old world", "from the new one"]);
    // Receipts and deletions from the legacy client are pushed as well.
    assert_eq!((pushed(&mut new), pushed(&mut new)), ("message 2 from the new one".into(), "mark 2 2".into()));
    old.delete_messages(&chat, "old", &[0]).unwrap();
    assert_eq!(pushed(&mut new), "deleted 1");
    cluster.settle();
}

/// Logs in, and returns the device id, its next token and its last sequence number.
fn enter(client: &mut Client, request: Request<'_>) -> Result<(u64, Option<Token>, u64)> {
    client.ask(request, expect_reply!(Session(session) => (session.device, session.token, session.last_seq)))
}

#[test]
fn refused_request_keeps_the_name_free_and_the_session_open() {
    let cluster = Cluster::start(1);
    let secret = password("ann");
    let long = "d".repeat(65);
    let signup =
        |device_name| Request::Signup(Signup { username: "ann", password: &secret, device_name, ..Signup::default() });
    let mut client = Client::connect(cluster.nodes[0].address(), Codec::Json2).unwrap();
    assert_eq!(refusal(&mut client, signup(&long)), Code::NameRefused);
    enter(&mut client, signup("desk")).unwrap();
    // An id that never existed is a mistake in the client's program. The session continues.
    let to_nobody = Send { user: 999_999, text: "x", seq: client.take_seq(), ..Send::default() };
    assert_eq!(refusal(&mut client, Request::Send(to_nobody)), Code::Malformed);
    let is_profile = client.ask(Request::Account(Nothing {}), |reply| Ok(matches!(reply, Reply::Profile(_))));
    assert!(is_profile.unwrap());
}

/// Identifies one run of the client with this device.
const INCARNATION: u64 = 77;

#[test]
fn tokens_rotate_and_reuse_revokes_the_device() {
    let cluster = Cluster::start(3);
    let address = |node: usize| cluster.nodes[node].address();
    drop(Client::logged_in(address(0), Codec::Samira2, "ann").unwrap());
    let secret = password("ann");
    let login = Request::Login(Login { username: "ann", password: &secret, device_name: "desk", ..Login::default() });
    let mut desk = Client::connect(address(0), Codec::Samira2).unwrap();
    let (device, first, last_seq) = enter(&mut desk, login).unwrap();
    assert_eq!(last_seq, 0);
    let chat = desk.open("ann").unwrap();
    send(&mut desk, chat, "a note");
    drop(desk);

    let resume = |node: usize, token| {
        let mut client = Client::connect(address(node), Codec::Json2).unwrap();
        let entered = enter(&mut client, Request::Resume(Resume { device, token, life: INCARNATION }));
        entered.map(|entered| (client, entered))
    };
    // A token works on any node. It can be repeated, because a reply may have been lost.
    let (_, (same, lost, last_seq)) = resume(1, first).unwrap();
    assert_eq!((same, last_seq), (device, 1));
    let (_, (_, second, _)) = resume(2, first).unwrap();
    assert_ne!(lost, second);
    let (mut live, (_, third, _)) = resume(0, second).unwrap();
    sync(&mut live, 0);
    assert!(third.is_some());

    // A delayed request from the same incarnation gets no token and does no harm.
    let mut late = Client::connect(address(1), Codec::Samira2).unwrap();
    let request = Request::Resume(Resume { device, token: first, life: INCARNATION });
    assert_eq!(refusal(&mut late, request), Code::Unavailable);
    live.ask(Request::Ping(Nothing {}), |_| Ok(())).unwrap();

    // A thief uses a copy of the first token, so the device is logged out for everybody.
    let mut thief = Client::connect(address(1), Codec::Samira2).unwrap();
    assert_eq!(
        refusal(&mut thief, Request::Resume(Resume { device, token: first, ..Resume::default() })),
        Code::TokenReused
    );
    assert_eq!(pushed(&mut live), "bye Revoked");
    let mut again = Client::connect(address(2), Codec::Samira2).unwrap();
    assert_eq!(
        refusal(&mut again, Request::Resume(Resume { device, token: third, ..Resume::default() })),
        Code::BadToken
    );
}

#[test]
fn devices_are_listed_and_logged_out_from_elsewhere() {
    let cluster = Cluster::start(3);
    let address = |node: usize| cluster.nodes[node].address();
    let mut first = Client::logged_in(address(0), Codec::Samira2, "ann").unwrap();
    let secret = password("ann");
    let login = Request::Login(Login { username: "ann", password: &secret, device_name: "phone", ..Login::default() });
    let mut phone = Client::connect(address(1), Codec::Samira2).unwrap();
    let (device, ..) = enter(&mut phone, login.clone()).unwrap();
    sync(&mut phone, 0);
    let devices = expect_reply!(Devices(list) => {
        Vec::from_iter(list.devices.iter().map(|one| (one.device_name.to_owned(), one.own)))
    });
    let devices = first.ask(Request::Devices(Default::default()), devices).unwrap();
    assert_eq!(devices, [(String::new(), true), ("phone".into(), false)]);
    assert_eq!(refusal(&mut first, Request::Revoke(Revoke { device: 1 })), Code::NoSuchDevice);
    done(&mut first, Request::Revoke(Revoke { device }));
    assert_eq!(pushed(&mut phone), "bye Revoked");

    // A new password logs out all devices.
    let mut phone = Client::connect(address(1), Codec::Samira2).unwrap();
    enter(&mut phone, login.clone()).unwrap();
    sync(&mut phone, 0);
    let new = password("something else");
    done(&mut first, Request::Password(Password { password: &secret, new_password: &new }));
    assert_eq!(pushed(&mut phone), "bye Revoked");
    let mut phone = Client::connect(address(1), Codec::Samira2).unwrap();
    assert_eq!(refusal(&mut phone, login), Code::BadCredentials);
    let mut first = Client::connect(address(0), Codec::Samira2).unwrap();
    let login = v2_client::login("ann", &new);
    enter(&mut first, login.clone()).unwrap();
    // After a logout another login is possible on the same connection.
    done(&mut first, Request::Logout(Nothing {}));
    assert_eq!(refusal(&mut first, Request::Account(Nothing {})), Code::NotLoggedIn);
    enter(&mut first, login).unwrap();
}

#[test]
fn invalid_requests_are_refused_without_side_effects() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    let mut client = Client::connect(address, Codec::Json2).unwrap();
    assert_eq!(refusal(&mut client, Request::Account(Nothing {})), Code::NotLoggedIn);
    assert_eq!(refusal(&mut client, Request::Hello(Default::default())), Code::OutOfPlace);
    let mut ann = Client::logged_in(address, Codec::Json2, "ann").unwrap();
    assert_eq!(refusal(&mut ann, Request::Login(Login::default())), Code::OutOfPlace);
    let (chat, seq) = (ann.open("ann").unwrap(), ann.take_seq());
    let elsewhere = Request::Send(Send { conversation: 999, text: "x", seq, ..Send::default() });
    assert_eq!(refusal(&mut ann, elsewhere), Code::NoSuchConversation);
    assert_eq!(send(&mut ann, chat, "still here"), 1);
}
