//! Legacy dialect: conversations between two users on different nodes, with different codecs.

use std::net::SocketAddr;

use harness::cluster::Cluster;
use harness::legacy_client::{Call, CallError, Client};
use wire::codec::Codec;

use crate::chat_binary::signed_up;

/// Texts of messages, each with whether the receiver had read it.
type Shown = Vec<(String, bool)>;

fn shown(client: &mut Client, chat: &str, me: &str) -> Shown {
    client.messages(chat, me).unwrap().into_iter().map(|message| (message.content, message.read == 1)).collect()
}

fn unread(client: &mut Client, me: &str) -> Vec<(String, i64)> {
    client.chats(me).unwrap().into_iter().map(|chat| (chat.other_user, chat.unread_count)).collect()
}

#[track_caller]
fn refusal<T>(call: Call<T>) -> String {
    match call {
        Ok(_) => panic!("it was granted"),
        Err(CallError::Refused(text)) => text,
        Err(CallError::Io(error)) => panic!("{error}"),
    }
}

/// A node's address, and the codec of a client.
#[derive(Clone, Copy)]
struct Connector {
    address: SocketAddr,
    codec: Codec,
}

impl Connector {
    fn log_in(self, name: &str) -> Client {
        Client::logged_in(self.address, self.codec, name).unwrap()
    }
}

/// Runs through every action between two users. `tag` makes the names of each run unique.
fn chat_scenario(tag: &str, here: Connector, there: Connector) {
    let (ann, bob) = (format!("ann-{tag}"), format!("Bob-{tag}"));

    // Accounts are created on one node and used on the other at once.
    let mut a = Client::connect(here.address, here.codec).unwrap();
    a.signup(&ann).unwrap();
    assert_eq!(refusal(a.signup(&ann)), "Username already taken.");
    assert_eq!(refusal(a.signup("")), "All fields are required.");
    let mut b = Client::connect(there.address, there.codec).unwrap();
    assert_eq!(refusal(b.chats(&ann)), "Please log in first.");
    assert_eq!(refusal(b.login(&bob)), "Invalid username or password.");
    b.signup(&bob).unwrap();
    let login = a.login(&ann).unwrap();
    assert_eq!((login.nickname, login.view_limit), (ann.to_uppercase(), 6));
    b.login(&bob).unwrap();
    drop(there.log_in(&ann));

    // A search finds any part of a name in any case, leaves out the searching user, and returns pages.
    assert_eq!(a.search(&ann, &bob.to_lowercase(), 1, 10).unwrap(), [bob.as_str()]);
    assert!(a.search(&ann, &ann, 1, 10).unwrap().is_empty());
    let both = b.search(&bob, tag, 1, 1).unwrap();
    assert_eq!((both, b.search(&bob, tag, 2, 1).unwrap().len()), (vec![ann.clone()], 0));

    // A conversation is listed after its first message.
    let chat = a.start_chat(&ann, &bob).unwrap();
    assert_eq!(b.start_chat(&bob, &ann).unwrap(), chat, "both name it alike");
    assert!(unread(&mut a, &ann).is_empty());
    a.send(&chat, &ann, "one").unwrap();
    a.send(&chat, &ann, "two ünïcödé 🦀").unwrap();
    assert_eq!(unread(&mut b, &bob), [(ann.clone(), 2)]);
    assert_eq!(unread(&mut a, &ann), [(bob.clone(), 0)]);

    // Reading marks messages as read. The reply has their state from before.
    let two = |read| vec![("one".into(), read), ("two ünïcödé 🦀".into(), read)];
    assert_eq!(shown(&mut b, &chat, &bob), two(false) as Shown);
    assert_eq!(unread(&mut b, &bob), [(ann.clone(), 0)]);
    assert_eq!(shown(&mut a, &chat, &ann), two(true) as Shown);
    b.send(&chat, &bob, "three").unwrap();
    assert_eq!(unread(&mut a, &ann), [(bob.clone(), 1)]);

    // The view limit bounds the number of unread messages in one reply, oldest first.
    assert_eq!(a.limit(&ann).unwrap(), "6");
    a.set_limit(&ann, "2").unwrap();
    assert_eq!(a.limit(&ann).unwrap(), "2");
    for text in ["four", "five", "six"] {
        b.send(&chat, &bob, text).unwrap();
    }
    let texts = |shown: Shown| shown.into_iter().map(|(text, _)| text).collect::<Vec<_>>();
    assert_eq!(texts(shown(&mut a, &chat, &ann))[2..], ["three", "four"]);
    assert_eq!(unread(&mut a, &ann), [(bob.clone(), 2)]);
    assert_eq!(texts(shown(&mut a, &chat, &ann))[2..], ["three", "four", "five", "six"]);
    assert!(refusal(a.set_limit(&ann, "many")).contains("whole number"));

    // People delete only their own messages, by the index in the last list.
    assert_eq!(texts(shown(&mut b, &chat, &bob)).len(), 6);
    b.delete_messages(&chat, &bob, &[2, 4]).unwrap();
    assert!(refusal(a.delete_messages(&chat, &ann, &[3])).contains("only delete"));
    let kept = ["one", "two ünïcödé 🦀", "(deleted)", "four", "(deleted)", "six"];
    assert_eq!(texts(shown(&mut a, &chat, &ann)), kept, "an open page keeps its places");
    a.start_chat(&ann, &bob).unwrap();
    assert_eq!(texts(shown(&mut a, &chat, &ann)), ["one", "two ünïcödé 🦀", "four", "six"]);
    assert!(refusal(a.delete_user(&bob)).contains("oneself"));

    // Messages that were sent in a user's absence are shown later on any node.
    drop(b);
    for i in 0..3 {
        a.send(&chat, &ann, &format!("while you were out {i}")).unwrap();
    }
    let mut b = here.log_in(&bob);
    assert_eq!(unread(&mut b, &bob), [(ann.clone(), 3)]);
    assert_eq!(texts(shown(&mut b, &chat, &bob)).len(), 7);

    // After an account is deleted, its messages stay, nothing can be sent to it, and its name is not free.
    b.delete_user(&bob).unwrap();
    let mut late = Client::connect(there.address, there.codec).unwrap();
    assert_eq!(refusal(late.login(&bob)), "Invalid username or password.");
    let text = refusal(a.send(&chat, &ann, "are you there?"));
    assert_eq!(text, format!("Cannot send message. User '{bob}' has deleted their account."));
    assert_eq!(texts(shown(&mut a, &chat, &ann)).len(), 7);
    assert!(a.search(&ann, &bob, 1, 10).unwrap().is_empty());
    assert_eq!(refusal(late.signup(&bob)), "Username already taken.");
}

#[test]
fn legacy_chat_works_across_nodes_and_codecs() {
    let cluster = Cluster::start(3);
    let leader = cluster.nodes[cluster.leader()].address();
    let follower = cluster.nodes[cluster.follower()].address();
    let [json, samira1] = [Codec::Json, Codec::Samira1].map(|codec| move |address| Connector { address, codec });
    chat_scenario("js", json(leader), samira1(follower));
    chat_scenario("sj", samira1(follower), json(leader));
    cluster.finish();
}

#[test]
fn forwarded_message_is_marked_in_its_text() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    let address = cluster.nodes[0].address();
    Client::connect(address, Codec::Json).unwrap().signup("cat").unwrap();
    bob.chat(&["send", "ann", "I resign"]).done();
    ann.chat(&["forward", "bob", "1", "cat"]).done();
    ann.chat(&["send", "cat", "I stay"]).done();
    for codec in Codec::LEGACY {
        let mut cat = Connector { address, codec }.log_in("cat");
        let chat = cat.start_chat("cat", "ann").unwrap();
        let texts = Vec::from_iter(shown(&mut cat, &chat, "cat").into_iter().map(|(text, _)| text));
        assert_eq!(texts, ["[Forwarded] I resign", "I stay"]);
    }
    cluster.finish();
}

#[test]
fn acked_write_is_visible_on_every_node() {
    let cluster = Cluster::start(3);
    let addresses = cluster.addresses();
    let mut setup = Client::connect(addresses[0], Codec::Json).unwrap();
    setup.signup("writer").unwrap();
    setup.signup("reader").unwrap();
    let connect_all = |name| -> Vec<_> {
        let codecs = Codec::LEGACY.into_iter().cycle();
        addresses.iter().zip(codecs).map(|(&at, codec)| Client::logged_in(at, codec, name).unwrap()).collect()
    };
    let (mut writers, mut readers): (Vec<_>, Vec<_>) = (connect_all("writer"), connect_all("reader"));
    let chat = writers[0].start_chat("writer", "reader").unwrap();
    for i in 0..60 {
        let text = format!("message {i}");
        writers[i % 3].send(&chat, "writer", &text).unwrap();
        let reader = &mut readers[(i + 1 + i / 3 % 2) % 3];
        assert_eq!(reader.chats("reader").unwrap()[0].unread_count, 1, "after {text}");
        // The page is reopened, because an open page gets new messages only a few at a time.
        reader.start_chat("reader", "writer").unwrap();
        let last = reader.messages(&chat, "reader").unwrap().pop().unwrap();
        assert_eq!((last.content, last.read), (text, 0));
    }
    cluster.stop();
}
