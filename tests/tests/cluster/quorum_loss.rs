//! Quorum loss: two of three nodes die. The third serves stale reads, stores nothing and reports the missing nodes. It
//! recovers automatically when one of them returns.

use std::time::Duration;

use harness::cluster::Cluster;
use harness::legacy_client::{Call, CallError, Client};
use harness::oracle::{Ledger, WriteOutcome};
use harness::{now, wait_until};
use wire::codec::Codec;
use wire::legacy::Request;
use wire::legacy::reply::{LimitReply, UsersReply};

/// Shortest time for which a write is held. The node holds it for ten seconds, because a new leader may appear.
const HELD_MIN: Duration = Duration::from_secs(9);

/// Longest permitted time, with a margin for a busy machine.
const HELD_MAX: Duration = Duration::from_secs(25);

/// Two users with one codec, connected to the same node.
struct People {
    codec: Codec,
    chat: String,
    ann: Client,
    bob: Client,
    /// Names of Ann and of Bob.
    names: [String; 2],
}

impl People {
    /// Creates two accounts and a conversation, with one unread message for Bob.
    fn create(cluster: &Cluster, index: usize, codec: Codec) -> Self {
        let names = [format!("ann-{codec:?}"), format!("bob-{codec:?}")];
        let address = cluster.nodes[index].address();
        let connect = |name: &String| Client::signed_up(address, codec, name).unwrap();
        let [mut ann, bob] = [connect(&names[0]), connect(&names[1])];
        let chat = ann.start_chat(&names[0], &names[1]).unwrap();
        ann.send(&chat, &names[0], &format!("hello {codec:?}")).unwrap();
        People { codec, chat, ann, bob, names }
    }

    /// Sends Ann's message `text`, followed by the codec's name, and does not wait for the reply.
    fn begin_send(&mut self, text: &str) {
        let send = self.ann.encode_send(&self.chat, &self.names[0], &format!("{text} {:?}", self.codec));
        self.ann.send_bytes(&send).unwrap();
    }

    /// Checks that all replies are marked stale, and that reading does not mark messages as read.
    fn read_stale(&mut self, client: &mut Client) {
        let bob = self.names[1].as_str();
        for _ in 0..2 {
            let messages = client.messages_reply(&self.chat, bob).unwrap();
            assert!(messages.stale && messages.success == Some(true));
            assert_eq!(messages.messages.len(), 1);
            let chats = client.chats_reply(bob).unwrap();
            assert!(chats.stale && chats.success);
            assert_eq!(chats.chats[0].unread_count, 1, "a stale read marks nothing");
        }
        let users: UsersReply<Vec<String>, String> =
            client.call_raw(&Request::GetAllUsers { exclude_username: wire::legacy::field::Field::Missing }).unwrap();
        assert!(users.stale && users.success);
        let limit: LimitReply<String, String> =
            client.call_raw(&Request::GetUserMessageLimit { username: bob.into() }).unwrap();
        assert!(limit.stale);
    }
}

fn refusal(call: Call<()>) -> String {
    match call {
        Err(CallError::Refused(text)) => text,
        other => panic!("a minority answered a write with {other:?}"),
    }
}

#[test]
fn minority_serves_stale_reads_holds_then_refuses_writes_and_recovers() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let last = (leader + 1) % 3;
    let ledger = Ledger::default();
    let mut people = Codec::LEGACY.map(|codec| People::create(&cluster, last, codec));
    cluster.settle();
    let dead = [leader, (leader + 2) % 3];
    cluster.kill_together(&dead);
    let survivor = &cluster.nodes[last];

    // Reads work for existing connections and for new ones.
    for one in &mut people {
        let mut new_client = Client::connect(survivor.address(), one.codec).unwrap();
        let login = new_client.login(&one.names[1]).unwrap();
        assert!(login.stale, "a login without a quorum says so");
        one.read_stale(&mut new_client);
        let answer = refusal(new_client.send(&one.chat, &one.names[1], "from a session that can only read"));
        assert!(answer.contains("Nothing was stored") && answer.contains("only read"), "{answer}");
    }

    // All writes are held at the same time and then refused. Reads on other connections do not wait for them.
    let began = now();
    people.iter_mut().for_each(|one| one.begin_send("into the void"));
    for one in &mut people {
        let mut bob = std::mem::replace(&mut one.bob, Client::connect(survivor.address(), one.codec).unwrap());
        one.read_stale(&mut bob);
        one.bob = bob;
    }
    assert!(now() - began < HELD_MIN, "reads waited behind held writes");
    for one in &mut people {
        let text = format!("into the void {:?}", one.codec);
        let answer = refusal(ledger.record(&text, || one.ann.receive_outcome()));
        assert!(
            answer.contains("stored") && answer.contains("1 of 3 servers can be reached, 2 are needed"),
            "{answer}"
        );
        for index in dead {
            let away = &cluster.nodes[index];
            assert!(answer.contains(&format!("{} ({})", away.name, away.address())), "{answer}");
        }
    }
    let held = now() - began;
    assert!((HELD_MIN..HELD_MAX).contains(&held), "held for {held:?}");

    // One node returns while further writes are held. They are stored, and everything works again by itself.
    people.iter_mut().for_each(|one| one.begin_send("held"));
    let ready = cluster.nodes[dead[1]].spawn(None);
    for one in &mut people {
        let text = format!("held {:?}", one.codec);
        let stored = ledger.record(&text, || one.ann.receive_outcome());
        assert!(stored.is_ok(), "held, and then not stored: {stored:?}");
    }
    cluster.nodes[dead[1]].wait_ready(&ready);
    for one in &mut people {
        let (chat, bob) = (one.chat.as_str(), one.names[1].as_str());
        wait_until("reads to be fresh again", || !one.bob.messages_reply(chat, bob).unwrap().stale);
        assert_eq!(one.bob.chats(bob).unwrap()[0].unread_count, 0, "a fresh read marks as before");
        let text = format!("as if nothing had been {:?}", one.codec);
        ledger.record(&text, || one.bob.send(chat, bob, &text)).unwrap();
    }
    cluster.restart(&[dead[0]]);
    cluster.finish();
    assert_eq!(ledger.count(WriteOutcome::Stored), 2 * people.len());
    ledger.check(&cluster.nodes);
}
