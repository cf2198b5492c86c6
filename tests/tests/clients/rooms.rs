//! Rooms on a real cluster, with members on different nodes.

use std::net::Ipv4Addr;

use harness::cluster::{Cluster, Node};
use harness::v2_client::{self, Client};
use harness::{expect_reply, rooms};
use wire::v2::request::{Create, History, Members, Send, SetRole, Typing, Watch};
use wire::v2::room::{Role, Room};
use wire::v2::{Code, Event, Reply, Request};

/// Signs up through `node`, and returns the synced session and the id of the user.
fn sign_up(node: &Node, name: &str) -> (Client, u64) {
    let mut client = rooms::greet(Ipv4Addr::LOCALHOST, node.address()).unwrap();
    let session = client.authenticate(v2_client::signup(name, &v2_client::password(name))).unwrap().unwrap();
    rooms::sync(&mut client, 0).unwrap();
    (client, session.user)
}

fn create(client: &mut Client, users: &[u64]) -> u64 {
    let create =
        Create { room: Room { name: "team", ..Room::default() }, users: users.to_vec(), seq: client.take_seq() };
    client.ask(Request::Create(create), expect_reply!(Sent(sent) => sent.conversation)).unwrap()
}

/// Sends a `set_role`, and returns the id of the request.
fn set_role(client: &mut Client, conversation: u64, users: &[u64], role: Role) -> u64 {
    let (users, role, seq) = (users.to_vec(), role.number(), client.take_seq());
    client.send(Request::SetRole(SetRole { conversation, users, role, demote: false, seq })).unwrap()
}

/// Waits for a reply, and returns its error code.
fn refusal(client: &mut Client, id: u64) -> Option<Code> {
    client.answer(id, |reply| Ok(if let Reply::Error(error) = reply { Some(error.code) } else { None })).unwrap()
}

/// Waits for an update with this role in a room.
fn wait_role(client: &mut Client, role: Role) {
    let has_role = |event: Event<'_>| match event {
        Event::Update(changes) => changes.conversations.iter().any(|one| one.role == role.number()).then_some(()),
        _ => None,
    };
    client.wait_event(has_role).unwrap();
}

#[test]
fn member_who_is_removed_through_another_node_receives_nothing_more() {
    let cluster = Cluster::start(3);
    let [(mut ann, ann_id), (mut bob, bob_id)] =
        [(0, "ann"), (1, "bob")].map(|(node, name)| sign_up(&cluster.nodes[node], name));
    let conversation = create(&mut ann, &[bob_id]);
    wait_role(&mut bob, Role::Member);
    bob.ask(Request::Watch(Watch { users: Vec::new(), conversation }), expect_reply!(Done(_) => ())).unwrap();
    ann.ask(Request::Typing(Typing { conversation, on: true }), expect_reply!(Done(_) => ())).unwrap();
    let typist = bob.wait_event(|event| if let Event::Typing(typing) = event { Some(typing.user) } else { None });
    assert_eq!(typist.unwrap(), ann_id);

    // Without waiting for replies, so that the three writes are likely to share an entry.
    let seq = ann.take_seq();
    ann.send(Request::Send(Send { conversation, text: "before", seq, ..Send::default() })).unwrap();
    set_role(&mut ann, conversation, &[bob_id], Role::Out);
    ann.send_text(conversation, "after").unwrap();
    let direct = ann.open("bob").unwrap();
    ann.send_text(direct, "the end").unwrap();
    let mut events = String::new();
    while !events.contains("\"the end\"") {
        events += &bob.event(|event| Ok(serde_json::to_string(&wire::v2::FromNode::Event(Some(event)))?)).unwrap();
    }
    assert!(events.contains("\"before\"") && events.contains("\"role\":2") && !events.contains("after"), "{events}");

    let history = bob.send(Request::History(History { conversation, ..History::default() })).unwrap();
    assert_eq!(refusal(&mut bob, history), Some(Code::NoSuchConversation));
    let seq = bob.take_seq();
    let late = bob.send(Request::Send(Send { conversation, text: "late", seq, ..Send::default() })).unwrap();
    assert_eq!(refusal(&mut bob, late), Some(Code::NotAllowed));
    bob.send_text(direct, "the outbox goes on").unwrap();
    cluster.finish();
}

#[test]
fn room_keeps_an_owner_when_both_leave_through_different_nodes() {
    let cluster = Cluster::start(3);
    let [(mut ann, _), (mut bob, bob_id), (mut cai, cai_id)] =
        [(0, "ann"), (1, "bob"), (2, "cai")].map(|(node, name)| sign_up(&cluster.nodes[node], name));
    let conversation = create(&mut ann, &[bob_id, cai_id]);
    set_role(&mut ann, conversation, &[bob_id], Role::Owner);
    wait_role(&mut bob, Role::Owner);

    let requests = [&mut ann, &mut bob].map(|owner| set_role(owner, conversation, &[], Role::Out));
    assert_eq!([refusal(&mut ann, requests[0]), refusal(&mut bob, requests[1])], [None; 2]);
    let roles = expect_reply!(Members(page) => page.members.iter().map(|one| (one.person.user, one.role)).collect());
    let roles: Vec<_> = cai.ask(Request::Members(Members { conversation, ..Members::default() }), roles).unwrap();
    assert_eq!(roles, [(cai_id, Role::Owner.number())]);
    cluster.finish();
}
