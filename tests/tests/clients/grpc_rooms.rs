//! Rooms over gRPC: every call, and what each member may see in events, sync, history and previews.

use harness::cluster::Cluster;
use harness::grpc::run;
use proto::v2 as pb;
use proto::v2::event::Event;
use proto::v2::write_reply::Outcome;
use proto::v2::write_request::Write;
use tonic::{Code, Status, Streaming};
use wire::limits::ROOM_PUSH_TEXT_BYTES_MAX;

use crate::grpc_user::{User, call, refusal};

impl User {
    async fn configure(&mut self, conversation: u64, room: pb::Room) -> Result<pb::Done, Status> {
        call!(self, configure_room, pb::ConfigureRoomRequest { conversation, room: Some(room), seq: self.seq() })
    }

    fn role_request(&mut self, conversation: u64, user: u64, role: pb::Role) -> pb::SetRoleRequest {
        pb::SetRoleRequest { conversation, users: vec![user], role: role.into(), demote: false, seq: self.seq() }
    }

    async fn summary(&mut self, conversation: u64, rooms: bool) -> Option<pb::Conversation> {
        let list = call!(self, list_conversations, pb::ListConversationsRequest { rooms, ..Default::default() });
        list.unwrap().conversations.into_iter().find(|summary| summary.conversation == conversation)
    }

    async fn history(&mut self, conversation: u64) -> Result<pb::Messages, Status> {
        call!(self, get_history, pb::GetHistoryRequest { conversation, ..Default::default() })
    }

    async fn sync(&mut self, cursor: u64, rooms: bool, all: bool) -> Seen {
        let mut seen = Seen::default();
        let changes = call!(self, sync, pb::SyncRequest { cursor, rooms, all, ..Default::default() }).unwrap();
        assert!(!changes.more);
        seen.add(Event::Update(changes));
        seen
    }

    /// Opens a stream of events, and waits until it is live.
    async fn events(&mut self, request: pb::EventsRequest) -> Events {
        let mut events = Events { stream: call!(self, events, request).unwrap(), seen: Seen::default() };
        events.until(|event| matches!(event, Event::Update(update) if !update.more)).await;
        events
    }
}

/// Everything that a sync or a stream has revealed.
#[derive(Default)]
struct Seen {
    summaries: Vec<pb::Conversation>,
    messages: Vec<pb::Message>,
}

impl Seen {
    fn add(&mut self, event: Event) {
        match event {
            Event::Message(message) => self.messages.push(message),
            Event::Update(update) => {
                self.summaries.extend(update.conversations);
                self.messages.extend(update.messages);
            }
            _ => {}
        }
    }

    /// Whether a message or a preview had this text.
    fn has(&self, text: &str) -> bool {
        let previews = self.summaries.iter().filter_map(|summary| summary.newest.as_ref());
        self.messages.iter().chain(previews).any(|message| message.text == text)
    }

    fn mentions(&self, conversation: u64) -> bool {
        self.summaries.iter().any(|summary| summary.conversation == conversation)
            || self.messages.iter().any(|message| message.conversation == conversation)
    }

    /// Role in the latest summary of a room.
    fn role(&self, room: u64) -> Option<pb::Role> {
        self.summaries.iter().rfind(|summary| summary.conversation == room).map(pb::Conversation::role)
    }
}

struct Events {
    stream: Streaming<pb::Event>,
    seen: Seen,
}

impl Events {
    async fn until(&mut self, is_wanted: impl Fn(&Event) -> bool) -> Event {
        loop {
            let event = self.stream.message().await.unwrap().unwrap().event.unwrap();
            self.seen.add(event.clone());
            if is_wanted(&event) {
                return event;
            }
        }
    }

    async fn until_text(&mut self, text: &str) {
        while !self.seen.has(text) {
            self.until(|_| true).await;
        }
    }

    async fn message(&mut self, id: u64) -> pb::Message {
        loop {
            if let Some(message) = self.seen.messages.iter().find(|message| message.id == id) {
                return message.clone();
            }
            self.until(|_| true).await;
        }
    }
}

fn texts(messages: &[pb::Message]) -> Vec<&str> {
    messages.iter().filter(|message| message.notice.is_none()).map(|message| message.text.as_str()).collect()
}

fn with_rooms() -> pb::EventsRequest {
    pb::EventsRequest { rooms: true, ..Default::default() }
}

#[test]
fn members_see_a_room_only_between_joining_and_removal() {
    let cluster = Cluster::start(3);
    let (leader, other) = (cluster.nodes[cluster.leader()].address(), cluster.nodes[cluster.follower()].address());
    run(async {
        let mut ann = User::sign_up(leader, "ann").await;
        let (mut bob, mut cat) = (User::sign_up(other, "bob").await, User::sign_up(other, "cat").await);
        let (mut bobs, mut bobs_without_rooms) = (bob.events(with_rooms()).await, bob.events(Default::default()).await);
        let mut cats = cat.events(pb::EventsRequest { all: true, ..with_rooms() }).await;

        let settings = Some(pb::Room { name: "lab".into(), ..Default::default() });
        let create = pb::CreateRoomRequest { room: settings, users: vec![bob.id], seq: ann.seq() };
        let created = call!(ann, create_room, create).unwrap();
        let room = created.conversation;
        ann.post(room, "early").await.unwrap();
        bobs.until_text("early").await;
        let first = bob.history(room).await.unwrap().messages.pop().unwrap().notice.unwrap();
        assert_eq!((first.act, first.by), (pb::Act::Created as i32, ann.id));
        let summary = bob.summary(room, true).await.unwrap();
        assert_eq!(
            (summary.role, summary.unread, summary.newest.unwrap().text),
            (pb::Role::Member as i32, 1, "early".into())
        );

        // cat is added through a stream of writes, and sees nothing from before.
        let add = pb::WriteRequest { write: Some(Write::SetRole(ann.role_request(room, cat.id, pb::Role::Member))) };
        let added = call!(ann, write, tokio_stream::iter([add])).unwrap().message().await.unwrap().unwrap();
        assert!(matches!(added.outcome, Some(Outcome::Done(_))));
        assert!(cat.summary(room, true).await.unwrap().newest.is_none());

        // Only a stream with `all` gets the whole of a long text.
        let long = "x".repeat(ROOM_PUSH_TEXT_BYTES_MAX + 1);
        let sent = ann.post(room, &long).await.unwrap();
        let (cut, whole) = (bobs.message(sent.id).await, cats.message(sent.id).await);
        assert_eq!((cut.text.len(), cut.length), (ROOM_PUSH_TEXT_BYTES_MAX, long.len() as u64));
        assert_eq!((whole.text, whole.length), (long, 0));
        let delete = pb::DeleteMessagesRequest { conversation: room, numbers: vec![sent.number], seq: ann.seq() };
        call!(ann, delete_messages, delete).unwrap();
        let revisions = pb::GetRevisionsRequest { conversation: room, after: sent.id, limit: 0, former: false };
        let deleted = call!(bob, get_revisions, revisions).unwrap().deleted;
        assert_eq!(Vec::from_iter(deleted.iter().map(|deleted| deleted.number)), [sent.number]);

        // A stream that watches the room gets the presence and typing of its members.
        let watch = pb::EventsRequest { watch: vec![bob.id], watch_room: room, ..with_rooms() };
        let mut watching = cat.events(watch).await;
        watching.until(|event| matches!(event, Event::Presence(presence) if presence.user == bob.id)).await;
        call!(bob, set_typing, pb::SetTypingRequest { conversation: room, on: true }).unwrap();
        watching.until(|event| matches!(event, Event::Typing(typing) if typing.user == bob.id)).await;

        let public = pb::Room { public: true, ..summary.room.unwrap() };
        assert_eq!(refusal(bob.configure(room, public.clone()).await), (Code::PermissionDenied, 221));
        ann.configure(room, public.clone()).await.unwrap();
        assert_eq!(refusal(ann.configure(room, public).await), (Code::FailedPrecondition, 223));
        bobs.until(|event| matches!(event, Event::Room(pb::RoomChanged { room: Some(room), .. }) if room.public)).await;

        ann.post(room, "shared").await.unwrap();
        bobs.until_text("shared").await;
        assert!(bob.summary(room, false).await.is_none());
        assert!(!bob.sync(0, false, true).await.mentions(room));
        call!(ann, set_role, ann.role_request(room, bob.id, pb::Role::Out)).unwrap();
        ann.post(room, "after").await.unwrap();

        // Events are ordered, so a later direct message shows that nothing of the room is still to come.
        let end = pb::SendRequest { user: bob.id, text: "end".into(), seq: ann.seq(), ..Default::default() };
        call!(ann, send, end).unwrap();
        bobs.until_text("end").await;
        bobs_without_rooms.until_text("end").await;
        assert!(!bobs_without_rooms.seen.mentions(room));
        for seen in [bobs.seen, bob.sync(created.id, true, false).await, bob.sync(created.id, true, true).await] {
            assert!(!seen.has("after") && seen.role(room) == Some(pb::Role::Out));
        }
        assert!(bob.summary(room, true).await.is_none());
        assert_eq!(refusal(bob.history(room).await), (Code::NotFound, 208));
        assert_eq!(refusal(bob.post(room, "too late").await), (Code::PermissionDenied, 221));
        let directory = call!(bob, find_rooms, pb::FindRoomsRequest::default()).unwrap().conversations;
        let listed = directory.iter().map(|listed| (listed.conversation, listed.role, listed.newest.is_some()));
        assert_eq!(Vec::from_iter(listed), [(room, pb::Role::Out as i32, false)]);

        cats.until_text("after").await;
        for seen in [cats.seen, cat.sync(created.id, true, false).await, cat.sync(0, true, true).await] {
            assert_eq!((seen.has("early"), texts(&seen.messages).ends_with(&["shared", "after"])), (false, true));
        }
        let history = cat.history(room).await.unwrap();
        assert_eq!((texts(&history.messages), history.more), (vec!["after", "shared"], false));
        let members = call!(cat, list_members, pb::ListMembersRequest { conversation: room, ..Default::default() });
        let members = members.unwrap().members.into_iter().map(|one| (one.role, one.person.unwrap().user));
        assert_eq!(Vec::from_iter(members), [(pb::Role::Owner as i32, ann.id), (pb::Role::Member as i32, cat.id)]);
        let people = call!(cat, get_people, pb::GetPeopleRequest { users: vec![bob.id] }).unwrap().people;
        assert_eq!(Vec::from_iter(people.iter().map(|person| person.username.as_str())), ["bob"]);
    });
    cluster.finish();
}

#[test]
fn edits_and_reactions_reach_streams_revisions_and_search() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    run(async {
        let (mut ann, mut bob) = (User::sign_up(address, "ann").await, User::sign_up(address, "bob").await);
        let room = Some(pb::Room { name: "lab".into(), ..Default::default() });
        let create = pb::CreateRoomRequest { room, users: vec![bob.id], seq: ann.seq() };
        let conversation = call!(ann, create_room, create).unwrap().conversation;
        let number = ann.post(conversation, "foo test").await.unwrap().number;
        let mut bobs = bob.events(pb::EventsRequest { revisions: true, ..with_rooms() }).await;

        let (text, mentions) = ("bar test".to_owned(), vec![bob.id]);
        let edit = pb::EditMessageRequest { conversation, number, text, mentions, seq: ann.seq() };
        call!(ann, edit_message, edit.clone()).unwrap();
        let foreign = call!(bob, edit_message, pb::EditMessageRequest { seq: bob.seq(), ..edit });
        assert_eq!(refusal(foreign).0, Code::PermissionDenied);
        call!(bob, react, pb::ReactRequest { conversation, number, emoji: "👍".into(), on: true, seq: bob.seq() })
            .unwrap();
        call!(bob, set_notify, pb::SetNotifyRequest { conversation, notify: 1, until_ms: 0, seq: bob.seq() }).unwrap();
        bobs.until(|event| matches!(event, Event::Edited(it) if it.text == "bar test" && it.new_mentions == [bob.id]))
            .await;
        bobs.until(|event| matches!(event, Event::Reacted(it) if it.count == 1)).await;

        assert_eq!(bob.summary(conversation, true).await.unwrap().mentions, [number]);
        let revised =
            call!(bob, get_revisions, pb::GetRevisionsRequest { conversation, ..Default::default() }).unwrap();
        assert!(revised.messages[0].reactions == [pb::Reaction { emoji: "👍".into(), count: 1, own: true }]);
        for (pattern, expected) in [("foo", &[][..]), ("bar", &revised.messages)] {
            let search = pb::SearchMessagesRequest { pattern: pattern.into(), ..Default::default() };
            assert!(call!(bob, search_messages, search).unwrap().messages == expected, "{pattern}");
        }
    });
    cluster.finish();
}
