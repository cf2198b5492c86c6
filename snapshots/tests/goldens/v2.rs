//! Goldens of the v2 dialect: every request, reply and event in both codecs, and some special cases.

use std::collections::BTreeSet;

use wire::codec::Codec;
use wire::v2::admin::{
    AccountInfo, AdminAct, AuditEntry, BackupState, Finding, Invitation, NodeHealth, Report, Setting, Severity,
    SignupMode,
};
use wire::v2::call::{Participant, Relay, Signal, SignalKind, Signalled};
use wire::v2::file::{Attachment, Blob, Playback};
use wire::v2::item::{
    Conversation, Deleted, Device, Mark, Member, Message, Node, Person, Reaction, Record, Revised, Token,
};
use wire::v2::request::{self, Nothing};
use wire::v2::roll_call::RollCallEntry;
use wire::v2::room::{Act, Notice, Role, Room};
use wire::v2::{Code, Event, FromClient, FromNode, List, Reply, Request, event, reply};

/// Lowercase hexadecimal SHA-256 of `hunter2`.
const PASSWORD: &str = "f52fbd32b2b3b86ff88ef6c490628285f482af15ddcb29541f94bcf526a3f6c7";

/// Lowercase hexadecimal SHA-256 of `correct horse battery staple`.
const NEW_PASSWORD: &str = "c4bbcb1fbec99d65bf59d85c8cb62ee2db963f0fe106f483d9afa73bd4e39a8a";

/// Code of an invitation.
const CODE: &str = "mfrggzdfmztwq2lknnwg23tpoa";

/// Lowercase hexadecimal SHA-256 of [`CODE`].
const DIGEST: &str = "6c22c658d0b725a807ffcbcd11fc10c15a7416cd0c3160fe79a05feae2600c7a";

/// The time 2026-11-22 12:00:00 UTC, in milliseconds since 1970.
const NOON_MS: u64 = 1_795_348_800_000;

const UNICODE: &str = "ü 日本 🔥 \"q\" \\ \n\u{7f}";

const TOKEN: Token = Token([
    0x00, 0x01, 0x02, 0x03, 0x04, 0x05, 0x06, 0x07, 0x5e, 0xc2, 0x11, 0x9a, 0x7b, 0x40, 0xff, 0x80, 0x33, 0xd1, 0x6c,
    0x0e, 0xaa, 0x91, 0x28, 0xfe,
]);

const ALICE: Person<'_> = Person {
    user: 1,
    username: "alice",
    nickname: "Älice",
    gone: false,
    bot: false,
    creator: 0,
    picture: 0,
    status: "",
};
const BOB: Person<'_> =
    Person { user: 2, username: "bob", nickname: "", gone: false, bot: false, creator: 0, picture: 0, status: "" };
const GONE: Person<'_> =
    Person { user: 77, username: "mallory", nickname: "", gone: true, bot: false, creator: 0, picture: 0, status: "" };
const BOT: Person<'_> = Person {
    user: 300,
    username: "freezer",
    nickname: "",
    gone: false,
    bot: true,
    creator: 1,
    picture: 4712,
    status: "-80 °C",
};

const HELLO: Message<'_> = Message {
    id: 4711,
    conversation: 3,
    number: 9,
    sender: 2,
    time_ms: NOON_MS,
    text: "Hello, Älice!",
    seq: 0,
    length: 0,
    notice: None,
    reply_to: 0,
    mentions: Vec::new(),
    changed: 0,
    edited_ms: 0,
    reactions: Vec::new(),
    files: Vec::new(),
    forwarded: false,
    pinned: false,
    replies: 0,
    imported: false,
    thread: 0,
};

const MARK: Mark = Mark { conversation: 3, user: 2, delivered: 9, read: 8 };

const NODES: [Node<'_>; 3] = [
    Node { name: "node1", address: "192.0.2.1:5555", leader: true },
    Node { name: "node2", address: "192.0.2.2:5555", leader: false },
    Node { name: "node3", address: "[2001:db8::3]:5555", leader: false },
];

const ACCOUNT: reply::Account<'_> =
    reply::Account { user: 1, username: "alice", nickname: "Älice", view_limit: 6, stale: false, admin: false };

const LAB: Room<'_> = Room {
    name: "TNF-α lab",
    topic: "Samples in by Friday",
    public: true,
    history: true,
    announce: true,
    archived: false,
    gone: false,
    size: 3,
    changed: 4700,
    days: 0,
    picture: 0,
    alarm_mode: 0,
    silent: false,
    alarm: None,
};

fn in_lab() -> Message<'static> {
    Message { conversation: 8, ..HELLO }
}

fn revised() -> Message<'static> {
    let reactions =
        list([Reaction { emoji: "👍", count: 2, own: true }, Reaction { emoji: "❤️", count: 1, own: false }]);
    Message {
        reply_to: 7,
        mentions: list([0, 1]),
        changed: 4720,
        edited_ms: NOON_MS + 60_000,
        reactions,
        forwarded: true,
        pinned: true,
        replies: 2,
        imported: true,
        thread: 2,
        ..HELLO
    }
}

fn list<T>(items: impl IntoIterator<Item = T>) -> List<'static, T> {
    items.into_iter().collect()
}

fn direct() -> Conversation<'static> {
    Conversation {
        conversation: 3,
        members: list([
            Member { person: ALICE, delivered: 9, read: 9, role: 0 },
            Member { person: BOB, delivered: 9, read: 8, role: 0 },
        ]),
        last_number: 9,
        unread: 1,
        cleared: 4,
        behind: false,
        newest: Some(HELLO),
        ..Conversation::default()
    }
}

fn behind() -> Conversation<'static> {
    Conversation {
        conversation: 70_000,
        members: list([
            Member { person: ALICE, delivered: 0, read: 0, role: 0 },
            Member { person: GONE, delivered: 0, read: 0, role: 0 },
        ]),
        last_number: 300,
        unread: 300,
        cleared: 0,
        behind: true,
        newest: None,
        ..Conversation::default()
    }
}

fn lab() -> Conversation<'static> {
    Conversation {
        conversation: 8,
        members: list([Member { person: ALICE, delivered: 0, read: 8, role: 0 }]),
        last_number: 10,
        unread: 1,
        cleared: 4,
        newest: Some(in_lab()),
        room: Some(LAB),
        role: Role::Moderator.number(),
        revised: 4705,
        ..Conversation::default()
    }
}

/// Every request, in the order of the declarations.
fn requests() -> Vec<Request<'static>> {
    vec![
        Request::Hello(request::Hello { samira: 2, client: "chat 0.1.0", ..Default::default() }),
        Request::Signup(request::Signup {
            username: "alice",
            nickname: "Älice",
            password: PASSWORD,
            device_name: "laptop",
            invitation: "",
        }),
        Request::Login(request::Login { username: "alice", password: PASSWORD, device: 12, device_name: "laptop" }),
        Request::Resume(request::Resume { device: 12, token: Some(TOKEN), ..Default::default() }),
        Request::Logout(Nothing {}),
        Request::Ping(Nothing {}),
        Request::Sync(request::Sync {
            cursor: 4711,
            limit: 500,
            behind: list([70_000]),
            stores_behind: true,
            seen: 4712,
        }),
        Request::Conversations(request::Page { skip: 200, limit: 50, conversation: 0 }),
        Request::Open(request::Open { username: "bob" }),
        Request::Next(request::Next { conversation: 3, after: 9 }),
        Request::History(request::History { conversation: 3, after: 1, before: 100, limit: 64, ..Default::default() }),
        Request::Send(request::Send {
            conversation: 3,
            username: "bob",
            text: "Hello, Bob!",
            seq: 70,
            ..Default::default()
        }),
        Request::Delete(request::Delete { conversation: 3, numbers: list([7, 64, 5000]), seq: 71 }),
        Request::Clear(request::Clear { conversation: 3, upto: 9, seq: 72 }),
        Request::Mark(request::Receipts {
            marks: list([
                Mark { conversation: 3, user: 0, delivered: 9, read: 8 },
                Mark { conversation: 70_000, user: 0, delivered: 300, read: 0 },
            ]),
        }),
        Request::Typing(request::Typing { conversation: 3, on: true }),
        Request::Watch(request::Watch { users: list([2, 77, 100_000]), conversation: 0 }),
        Request::Users(request::Users { pattern: "al*", skip: 20, limit: 10 }),
        Request::Account(Nothing {}),
        Request::Nickname(request::Nickname { nickname: "Alice 🔥", seq: 73 }),
        Request::ViewLimit(request::ViewLimit { view_limit: 100, seq: 74 }),
        Request::Password(request::Password { password: PASSWORD, new_password: NEW_PASSWORD }),
        Request::Devices(Default::default()),
        Request::Revoke(request::Revoke { device: 11 }),
        Request::DeleteAccount(request::DeleteAccount { password: PASSWORD, confirm: true }),
        Request::Unread(Nothing {}),
        Request::Pin(request::Pin { conversation: 3, pinned: true, seq: 75 }),
        Request::Create(request::Create { room: Room { size: 0, changed: 0, ..LAB }, users: list([2, 300]), seq: 76 }),
        Request::Configure(request::Configure {
            conversation: 8,
            room: Room { archived: true, size: 0, ..LAB },
            seq: 77,
        }),
        Request::SetRole(request::SetRole {
            conversation: 8,
            users: list([2, 300]),
            role: Role::Member.number(),
            demote: true,
            seq: 78,
        }),
        Request::Rooms(request::Rooms { pattern: "lab", skip: 20, limit: 10, all: false }),
        Request::Members(request::Members {
            conversation: 8,
            after: 1,
            limit: 50,
            pattern: "b*",
            role: Role::Member.number(),
            read: 9,
            ..Default::default()
        }),
        Request::People(request::People { users: list([2, 77]) }),
        Request::Revisions(request::Revisions { conversation: 8, after: 4700, limit: 100, former: true }),
        Request::Invitation(request::Invitation { invitation: CODE }),
        Request::Reset(request::Reset { invitation: CODE, new_password: NEW_PASSWORD, device_name: "laptop" }),
        Request::Block(request::Block { user: 77, on: true, seq: 79 }),
        Request::Report(request::Report {
            conversation: 8,
            number: 9,
            user: 2,
            reason: "spam",
            screenshots: list([wire::v2::file::Attachment { name: "a.png", ..Default::default() }]),
            seq: 80,
        }),
        Request::Policy(request::Policy { days: 365, conversation: 8 }),
        Request::SetPolicy(request::SetPolicy {
            key: Setting::MessageDays.number(),
            value: 365,
            conversation: 8,
            seq: 81,
        }),
        Request::Administer(request::Administer {
            act: AdminAct::Suspend.number(),
            user: 77,
            seq: 82,
            ..Default::default()
        }),
        Request::Invite(request::Invite {
            digest: DIGEST,
            uses: 25,
            valid_ms: 86_400_000,
            conversations: list([8, 300]),
            user: 0,
            label: "Class 7b",
            seq: 83,
        }),
        Request::Bot(request::Bot { user: 0, username: "freezer", nickname: "Freezer 2", digest: DIGEST, seq: 84 }),
        Request::Accounts(request::Users { pattern: "al*", skip: 20, limit: 10 }),
        Request::Invitations(request::Skip { skip: 20 }),
        Request::Reports(request::Before { before: 12, limit: 10 }),
        Request::Audit(request::Before { before: 300, limit: 10 }),
        Request::Health(request::Health::default()),
        Request::Edit(request::Edit { conversation: 3, number: 9, text: "Hello, @bob!", mentions: list([2]), seq: 85 }),
        Request::React(request::React { conversation: 3, number: 9, emoji: "👍", on: true, seq: 86 }),
        Request::Notify(request::Notify { conversation: 8, notify: 1, until_ms: NOON_MS, seq: 87 }),
        Request::Search(request::Search {
            pattern: "\"TNF-α\" samples",
            conversation: 8,
            sender: 2,
            since_ms: NOON_MS - 86_400_000,
            until_ms: NOON_MS,
            before: 4711,
            limit: 20,
            has_file: true,
            mentioned: true,
            pinned: true,
            reply_to: 12,
            unjoined: true,
            thread: 9,
        }),
        Request::Upload(Blob { file: 0, key: 77, size: 2_100_000, digest: DIGEST }),
        Request::Discard(request::Discard { key: 77 }),
        Request::Fetch(request::Fetch { file: 4709 }),
        Request::Webhook(request::Webhook { conversation: 8, nickname: "Alerts", digest: DIGEST, seq: 90 }),
        Request::Reauthenticate(request::Reauthenticate { password: PASSWORD }),
        Request::About(request::Nothing {}),
        Request::Accept(request::Accept { invitation: CODE, seq: 90 }),
        Request::Rename(request::Rename { user: 2, username: "bob", name: "Bob", seq: 91 }),
        Request::MarkUnread(request::MarkUnread { conversation: 8, on: true, number: 0, seq: 92 }),
        Request::PinMessage(request::PinMessage { conversation: 8, number: 12, pinned: true, seq: 93 }),
        Request::Forward(request::Forward { conversation: 8, user: 5, source: 3, number: 12, seq: 94 }),
        Request::Hide(request::Hide { conversation: 8, on: true, seq: 95 }),
        Request::SetStatus(request::SetStatus { status: "At sea", seq: 96 }),
        Request::SetPicture(request::SetPicture { conversation: 8, user: 5, jpeg: "/9j/", seq: 97 }),
        Request::Picture(request::Picture { picture: 4712 }),
        Request::QuietHours(request::QuietHours { start: 1320, end: 420, offset: 60, seq: 98, zone: "Europe/Oslo" }),
        Request::Push(request::Push { test: true }),
        Request::SetPush(request::SetPush {
            endpoint: "https://push.example/1",
            p256dh: "BCVx",
            auth: "BTBZ",
            ntfy: true,
            paused: true,
            silent: true,
            hide_text: true,
        }),
        Request::SignIn(request::SignIn {
            method: 1,
            username: "al",
            password: "secret",
            verifier: "dBj",
            url: "https://chat.example/",
            name: "al2",
            invitation: "abc",
            otp: "081804",
            secret: "GEZD",
            remove: true,
            user: 5,
            device: 70,
            device_name: "phone",
        }),
        Request::Challenge(request::Challenge { url: "https://chat.example/", reauthenticate: true }),
        Request::Security(request::Nothing {}),
        Request::LoginLink(request::Nothing {}),
        Request::Backup(Nothing {}),
        Request::Mentions(request::Mentions { conversation: 8, text: "@al @zed" }),
        Request::Board(request::Board { user: 0, username: "freezer", device: 4_000_000_123, digest: DIGEST, seq: 99 }),
        Request::Boards(request::Skip { skip: 20 }),
        Request::SetAlarms(request::SetAlarms { conversation: 8, mode: 1, silent: true, seq: 100 }),
        Request::Alarm(request::RaiseAlarm { conversation: 8, text: "Lockdown", drill: true, key: "", seq: 101 }),
        Request::Answer(request::AnswerAlarm {
            conversation: 8,
            number: 41,
            answer: 2,
            user: 5,
            helped: true,
            seq: 102,
        }),
        Request::EndAlarm(request::EndAlarm { conversation: 8, number: 41, seq: 103 }),
        Request::RollCall(request::ReadRollCall { conversation: 8, after: 4, ..Default::default() }),
        Request::Signal(Signal {
            conversation: 8,
            kind: SignalKind::Present.number(),
            from_endpoint: 9001,
            joined_ms: NOON_MS,
            participants: list([Participant { user: 2, device: 6 }]),
            ..Signal::default()
        }),
        Request::Relay(Nothing {}),
        Request::SetMeetingUrl(request::SetMeetingUrl { url: "https://meet.example.org/{id}", seq: 104 }),
        Request::OpenAlerts(request::ReadAlerts { conversation: 8 }),
        Request::RollCalls(request::ListRollCalls { conversation: 8, before: 41 }),
        Request::EraseRollCall(request::EraseRollCall { conversation: 8, number: 41, seq: 105 }),
    ]
}

/// Every reply except those of administration, in the order of the declarations.
fn replies() -> Vec<Reply<'static>> {
    vec![
        Reply::Error(reply::Error {
            code: Code::Busy,
            text: "The server is busy and has done nothing.",
            retry_ms: 250,
        }),
        Reply::Done(Nothing {}),
        Reply::Welcome(reply::Welcome {
            samira: 2,
            cluster: "3f7a9c",
            node: "node1",
            time_ms: NOON_MS,
            silence_ms: 120_000,
            text_max: 65_536,
            pipeline: 512,
            nodes: list(NODES),
            pin: "",
            rooms: false,
            admin: false,
            url: "",
            revisions: false,
            alarms: false,
            calls: false,
        }),
        Reply::Session(reply::Session {
            user: 1,
            username: "alice",
            nickname: "Älice",
            view_limit: 6,
            device: 12,
            token: Some(TOKEN),
            last_seq: 69,
            stale: true,
            failed_logins: 5,
            ..Default::default()
        }),
        Reply::Changes(reply::Changes {
            conversations: list([direct()]),
            messages: list([HELLO, Message { id: 4712, number: 10, sender: 1, text: UNICODE, seq: 70, ..HELLO }]),
            deleted: list([Deleted { id: 4713, conversation: 3, number: 7 }]),
            marks: list([MARK]),
            people: list([BOB, GONE]),
            account: Some(ACCOUNT),
            records: list([]),
            revisions: list([]),
            cursor: 4713,
            more: true,
            resync: true,
            stale: true,
        }),
        Reply::Conversations(reply::Conversations {
            conversations: list([direct(), behind()]),
            more: true,
            stale: true,
        }),
        Reply::Opened(Conversation { stale: true, ..direct() }),
        Reply::Messages(reply::Messages { messages: list([HELLO]), more: true, unread: 3, stale: true, cursor: 0 }),
        Reply::Sent(reply::Sent { conversation: 3, number: 9, id: 4711 }),
        Reply::Removed(reply::Count { count: 2 }),
        Reply::Users(reply::Users { people: list([ALICE, BOB, GONE]), total: 3, stale: true }),
        Reply::Profile(ACCOUNT),
        Reply::Devices(reply::Devices {
            devices: list([
                Device {
                    device: 11,
                    device_name: "phone",
                    created_ms: NOON_MS - 86_400_000,
                    seen_ms: NOON_MS - 60_000,
                    own: false,
                },
                Device { device: 12, device_name: "laptop", created_ms: NOON_MS, seen_ms: NOON_MS, own: true },
            ]),
            more: false,
            stale: false,
        }),
        Reply::Lost(reply::Lost { webhooks: list(["Freezer"]), count: 300, stale: true, alarm_rooms: Vec::new() }),
        Reply::Unread(reply::Unread { count: 12, stale: false }),
        Reply::Members(reply::Members {
            members: list([
                Member { person: ALICE, delivered: 0, read: 0, role: Role::Owner.number() },
                Member { person: BOB, delivered: 0, read: 0, role: Role::Member.number() },
            ]),
            total: 3,
            more: true,
            stale: true,
        }),
        Reply::Revisions(reply::Revisions {
            deleted: list([Deleted { id: 4705, conversation: 8, number: 7 }]),
            messages: list([]),
            cursor: 4705,
            more: true,
            stale: true,
            edited: list([5]),
            cleared: 3,
            gone: true,
        }),
    ]
}

/// The replies of administration, which follow [`replies`] in the declarations.
fn admin_replies() -> Vec<Reply<'static>> {
    let account = AccountInfo {
        webhooks: vec!["Freezer"],
        alarm_rooms: Vec::new(),
        person: ALICE,
        admin: true,
        suspended: false,
        created_ms: NOON_MS - 86_400_000,
        seen_ms: NOON_MS,
        devices: 2,
        method: 1,
        source_name: "asmith",
        second_factor: true,
        paused: true,
        board: true,
        heard_ms: NOON_MS,
    };
    let invitation = Invitation { digest: DIGEST, expires_ms: NOON_MS, uses: 1, ..Invitation::default() };
    let report = Report {
        files: list([wire::v2::file::Attachment { name: "a.png", ..Default::default() }]),
        screenshots: list([wire::v2::file::Attachment { name: "a.png", ..Default::default() }]),
        edited: true,
        deleted: true,
        webhook: "Freezer",
        id: 11,
        time_ms: NOON_MS,
        by: BOB,
        person: GONE,
        conversation: 8,
        name: "lab",
        number: 9,
        text: "Buy now!",
        reason: "spam",
        forwarded: true,
        picture: 12,
        act: wire::v2::room::Act::SetTopic.number(),
    };
    let entry = AuditEntry { time_ms: NOON_MS, ..AuditEntry::default() };
    let (act, key) = (AdminAct::SetPolicy.number(), Setting::MessageDays.number());
    vec![
        Reply::Policy(reply::Policy {
            two_factor: 1,
            calls: 1,
            meeting_url: "https://meet.example.org/{id}",
            signup: SignupMode::Invitation.number(),
            room_creation: 1,
            webhook_creation: 1,
            direct_messages: 1,
            password_length: 8,
            sole_admin: 1,
            days: 365,
            device_days: 90,
            default_room: 8,
            count: 5000,
            file_mb: 1024,
            quota_mb: 4096,
            stale: true,
        }),
        Reply::Accounts(reply::Accounts {
            accounts: list([account, AccountInfo { person: BOT, suspended: true, ..AccountInfo::default() }]),
            total: 3,
            more: true,
            stale: true,
        }),
        Reply::Invitations(reply::Invitations {
            invitations: list([
                Invitation {
                    by: Some(ALICE),
                    uses: 25,
                    conversations: list([8, 300]),
                    label: "Class 7b",
                    room_names: list(["lab", "7b"]),
                    count: 1,
                    usernames: list(["bob"]),
                    ..invitation.clone()
                },
                Invitation { person: Some(BOB), ..invitation.clone() },
                Invitation { admin: true, ..invitation },
            ]),
            more: true,
            stale: true,
        }),
        Reply::Reports(reply::Reports { reports: list([report]), more: true, stale: true }),
        Reply::Audit(reply::Audit {
            audit: list([
                AuditEntry { id: 299, act, by: Some(ALICE), conversation: 8, name: "lab", key, value: 365, ..entry },
                AuditEntry { id: 298, act: AdminAct::Promote.number(), person: Some(ALICE), ..entry },
            ]),
            more: true,
            stale: true,
        }),
        Reply::Health(reply::Health {
            nodes: list([
                NodeHealth {
                    name: "node1",
                    address: "192.0.2.1:5555",
                    leader: true,
                    voter: true,
                    online: true,
                    ..NodeHealth::default()
                },
                NodeHealth { name: "node2", address: "192.0.2.2:5555", ..NodeHealth::default() },
            ]),
            problems: list(["node2 is unreachable"]),
            stale: true,
            open_reports: 3,
            paused: true,
            ..Default::default()
        }),
    ]
}

/// Every event, in the order of the declarations.
fn events() -> Vec<Event<'static>> {
    vec![
        Event::Message(HELLO),
        Event::Deleted(Deleted { id: 4713, conversation: 3, number: 7 }),
        Event::Mark(event::Moved { id: 4714, mark: MARK }),
        Event::Update(reply::Changes {
            conversations: list([behind()]),
            people: list([GONE]),
            cursor: 4715,
            ..reply::Changes::default()
        }),
        Event::Typing(event::Typing { conversation: 3, user: 2, on: true }),
        Event::Presence(event::Presence { user: 2, online: true }),
        Event::Nodes(event::Nodes { nodes: list(NODES), pin: "" }),
        Event::Bye(event::Bye { code: Code::Stopping, text: "The server is stopping." }),
        Event::Room(event::RoomChanged { id: 4700, conversation: 8, room: LAB }),
        Event::Edited(event::Edited {
            id: 4720,
            conversation: 3,
            number: 9,
            sender: 2,
            text: "Hello, @alice and @all!",
            length: 0,
            mentions: list([0, 1]),
            new_mentions: list([1]),
            edited_ms: NOON_MS,
        }),
        Event::Reacted(event::Reacted {
            id: 4721,
            conversation: 3,
            number: 9,
            user: 2,
            emoji: "👍",
            on: true,
            count: 2,
        }),
        Event::Annotated(event::Annotated { id: 4713, conversation: 3, number: 12, pinned: true, replies: 2 }),
        Event::Signal(Signal {
            conversation: 3,
            call: 9001,
            kind: SignalKind::Offer.number(),
            from_endpoint: 9001,
            to_endpoint: 9002,
            receiver: 2,
            data: r#"{"attempt":1,"round":0,"revision":1,"sdp":"v=0"}"#,
            sender: 1,
            device: 5,
            ..Signal::default()
        }),
    ]
}

fn request(name: &str, id: u64, request: Request<'_>) {
    golden!(Codec::V2, &format!("v2_request_{name}"), FromClient { id, request: Some(request) }, FromClient<'_>);
}

fn reply(name: &str, reply: Reply<'_>) {
    golden!(Codec::V2, &format!("v2_reply_{name}"), FromNode::Reply { re: 7, reply: Some(reply) }, FromNode<'_>);
}

fn event(name: &str, event: Event<'_>) {
    golden!(Codec::V2, &format!("v2_event_{name}"), FromNode::Event(Some(event)), FromNode<'_>);
}

#[test]
fn requests_match_the_goldens() {
    assert_eq!(requests().iter().map(Request::name).collect::<Vec<_>>(), Request::NAMES);
    requests().into_iter().for_each(|body| request(body.name(), 7, body));
}

#[test]
fn replies_match_the_goldens() {
    let found = reply::Found { messages: list([in_lab(), revised()]), before: 4000, indexing: 40, stale: true };
    let url = "/f/4709?t=TICKET";
    let transfer =
        reply::Transfer { file: 4709, size: 2_100_000, digest: DIGEST, offset: 65_536, stored: true, url, stale: true };
    let replies = [
        replies(),
        admin_replies(),
        vec![
            Reply::Found(found),
            Reply::Transfer(transfer),
            Reply::About(reply::About {
                name: "Fjord School",
                signup: 2,
                password_length: 8,
                directory: "school",
                provider: "Google",
            }),
            Reply::Image(reply::Image { jpeg: "/9j/" }),
            Reply::Push(reply::Push {
                vapid: "BP4z",
                ntfy: true,
                endpoint: "https://push.example/1",
                topic: "http://ntfy.lab/t",
                paused: true,
                silent: true,
                hide_text: true,
            }),
            Reply::Challenge(reply::Challenge {
                secret: "GEZD",
                url: "https://id.example",
                state: "af0",
                recovery_codes: vec!["abcd"],
            }),
            Reply::Security(reply::Security { method: 1, second_factor: true, count: 9, expires_ms: 300 }),
            Reply::Mentioned(reply::Mentioned { mentions: list([5]), unreached: list(["@zed"]) }),
            Reply::RollCall(wire::v2::roll_call::RollCall {
                number: 41,
                total: 30,
                count: 27,
                needs_help: 1,
                people: list([
                    RollCallEntry { person: ALICE, answer: 2, delay_s: 14, by: 5, ..RollCallEntry::default() },
                    RollCallEntry { person: BOB, unreachable: true, ..RollCallEntry::default() },
                ]),
                more: true,
                stale: false,
            }),
            Reply::RollCalls(wire::v2::roll_call::RollCalls {
                roll_calls: list([wire::v2::roll_call::RollCallSummary {
                    alarm: wire::v2::alarm::Alarm {
                        number: 41,
                        sender: 2,
                        time_ms: NOON_MS,
                        mode: 1,
                        ..Default::default()
                    },
                    text: "🚨 Fire",
                    total: 30,
                    count: 27,
                    needs_help: 1,
                }]),
                more: true,
                stale: false,
            }),
            Reply::Signalled(Signalled { excluded: list([2]) }),
            Reply::Relay(Relay {
                urls: list(["turn:relay.lab"]),
                username: "1800043200:1",
                password: "mZ0dKzjIPeD0uJ5gAEhR1i5WkVo=",
            }),
        ],
    ]
    .concat();
    assert_eq!(replies.iter().map(Reply::name).collect::<Vec<_>>(), Reply::NAMES);
    replies.into_iter().for_each(|body| reply(body.name(), body));
}

#[test]
fn events_match_the_goldens() {
    assert_eq!(events().iter().map(Event::name).collect::<Vec<_>>(), Event::NAMES);
    events().into_iter().for_each(|body| event(body.name(), body));
}

#[test]
fn special_cases_match_the_goldens() {
    event("nodes_new_pin", Event::Nodes(event::Nodes { nodes: list([]), pin: "mfrggzdfmztwq2lknnwg23tpoa" }));
    let send = request::Send { username: "bob", text: UNICODE, seq: 1, ..Default::default() };
    request("send_unicode", 0, Request::Send(send));
    let send = request::Send { user: 300, text: "for you alone", seq: 2, ..Default::default() };
    request("send_to_account", 0, Request::Send(send));
    let long = "The quick brown fox jumps over the lazy dog. ".repeat(4);
    let send = request::Send { conversation: 100_000, text: &long, seq: 300_000_000, ..Default::default() };
    request("send_long", 300_000_000, Request::Send(send));
    let records = list([Record { table: "pins", key: 3, value: 1 }, Record { table: "pins", key: 5, value: 0 }]);
    reply("changes_records", Reply::Changes(reply::Changes { records, cursor: 4716, ..reply::Changes::default() }));
    let refused = reply::Error { code: Code::NameTaken, text: "Somebody has that user name.", retry_ms: 0 };
    reply("error_final", Reply::Error(refused));
    let people: Vec<String> = (1..=16).map(|number| format!("user{number}")).collect();
    let people = people.iter().zip(1..).map(|(username, user)| Person { user, username, ..Person::default() });
    reply("users_sixteen", Reply::Users(reply::Users { people: list(people), total: 16, stale: false }));
    golden!(Codec::V2, "v2_request_unknown", FromClient { id: 7, request: None }, FromClient<'_>);
}

#[test]
fn revisions_match_the_goldens() {
    let send = request::Send {
        conversation: 3,
        text: "@bob yes",
        reply_to: 7,
        mentions: list([2]),
        seq: 88,
        ..Default::default()
    };
    request("send_reply", 7, Request::Send(send));
    request(
        "history_time",
        7,
        Request::History(request::History { conversation: 3, time_ms: NOON_MS, ..Default::default() }),
    );
    let reactors = request::Members { conversation: 8, number: 9, emoji: "👍", ..Default::default() };
    request("members_reacted", 7, Request::Members(reactors));
    let conversations = list([Conversation { revised: 4720, mentions: list([9]), ..direct() }]);
    let revisions = list([Revised { id: 4720, conversation: 3 }]);
    reply(
        "changes_revised",
        Reply::Changes(reply::Changes { conversations, revisions, cursor: 4720, ..Default::default() }),
    );
    let page = reply::Revisions { messages: list([revised()]), cursor: 4720, ..Default::default() };
    reply("revisions_messages", Reply::Revisions(page));
}

#[test]
fn attachments_match_the_goldens() {
    let picture = |content: Blob<'static>, preview: Blob<'static>| Attachment {
        name: "gel.jpg",
        media_type: "image/jpeg",
        content: Blob { size: 2_100_000, ..content },
        preview: Some(Blob { size: 40_000, ..preview }),
        width: 4000,
        height: 3000,
        ..Attachment::default()
    };
    let (key, file) = (|key| Blob { key, ..Blob::default() }, |file| Blob { file, ..Blob::default() });
    let files = list([picture(key(77), key(78))]);
    request("send_files", 7, Request::Send(request::Send { conversation: 3, seq: 89, files, ..Default::default() }));
    let files = list([picture(file(4709), file(4710))]);
    event("message_files", Event::Message(Message { text: "[file: gel.jpg, 2.1 MB]", files, ..HELLO }));

    let playback = Some(Playback { duration_ms: 2500, width: 640, height: 480, waveform: "08f" });
    let content = Blob { size: 9000, ..key(79) };
    let files = list([Attachment { name: "a.mp4", content, description: "gel", playback, ..Attachment::default() }]);
    request("send_video", 7, Request::Send(request::Send { conversation: 3, seq: 90, files, ..Default::default() }));
}

#[test]
fn small_frames_match_the_goldens() {
    request(
        "hello_small",
        1,
        Request::Hello(request::Hello { samira: 2, frame_max: 512, all: true, lean: true, ..Default::default() }),
    );
    let rest = request::History { conversation: 3, before: 10, limit: 1, offset: 14, ..Default::default() };
    request("history_offset", 7, Request::History(rest));
    request("devices_skip", 7, Request::Devices(request::Skip { skip: 4 }));
    event("message_cut", Event::Message(Message { length: 5000, ..HELLO }));
    let devices = list([Device { device: 11, ..Device::default() }]);
    reply("devices_more", Reply::Devices(reply::Devices { devices, more: true, stale: false }));
}

/// Covers the keys that calls add to messages which also exist without calls.
#[test]
fn call_keys_match_the_goldens() {
    request("hello_calls", 1, Request::Hello(request::Hello { samira: 2, calls: true, ..Default::default() }));
    reply("welcome_calls", Reply::Welcome(reply::Welcome { samira: 2, calls: true, ..Default::default() }));
}

/// Covers the keys that rooms add to messages which also exist without rooms.
#[test]
fn room_keys_match_the_goldens() {
    request("hello_rooms", 1, Request::Hello(request::Hello { samira: 2, rooms: true, ..Default::default() }));
    reply("welcome_rooms", Reply::Welcome(reply::Welcome { samira: 2, rooms: true, ..Default::default() }));
    request("conversations_one", 7, Request::Conversations(request::Page { conversation: 8, ..Default::default() }));
    request("watch_room", 7, Request::Watch(request::Watch { users: list([2]), conversation: 8 }));
    reply(
        "messages_room",
        Reply::Messages(reply::Messages { messages: list([in_lab()]), cursor: 4712, ..Default::default() }),
    );
    let notice = Some(Notice { act: Act::Added.number(), by: 1, user: 2, count: 2 });
    event("message_notice", Event::Message(Message { id: 4712, number: 10, sender: 0, text: "", notice, ..in_lab() }));
    let gone = Room { gone: true, ..Room::default() };
    event("room_gone", Event::Room(event::RoomChanged { id: 4713, conversation: 9, room: gone }));
    let out = Conversation { conversation: 5, role: Role::Out.number(), ..Conversation::default() };
    let deleted = Conversation { conversation: 9, room: Some(gone), ..out.clone() };
    let (conversations, messages) = (list([out, lab(), deleted]), list([in_lab()]));
    reply(
        "changes_rooms",
        Reply::Changes(reply::Changes { conversations, messages, cursor: 4713, ..Default::default() }),
    );
}

/// Covers the keys that administration adds to older messages, and the other forms of its own requests.
#[test]
fn admin_keys_match_the_goldens() {
    request("hello_admin", 1, Request::Hello(request::Hello { samira: 2, admin: true, ..Default::default() }));
    reply("welcome_admin", Reply::Welcome(reply::Welcome { samira: 2, admin: true, ..Default::default() }));
    let url = "https://samira-3f7a.local:5555";
    reply("welcome_url", Reply::Welcome(reply::Welcome { samira: 2, admin: true, url, ..Default::default() }));
    let signup = request::Signup { username: "bob", password: PASSWORD, invitation: CODE, ..Default::default() };
    request("signup_invitation", 7, Request::Signup(signup));
    let session = reply::Session { user: 1, username: "alice", admin: true, reset_ms: NOON_MS, ..Default::default() };
    reply("session_admin", Reply::Session(session));
    reply("profile_admin", Reply::Profile(reply::Account { admin: true, ..ACCOUNT }));
    request("rooms_all", 7, Request::Rooms(request::Rooms { all: true, ..Default::default() }));
    event(
        "room_days",
        Event::Room(event::RoomChanged { id: 4700, conversation: 8, room: Room { days: 365, picture: 4711, ..LAB } }),
    );
    let resolve =
        request::Administer { act: AdminAct::DeleteReported.number(), report: 11, seq: 85, ..Default::default() };
    request("administer_report", 7, Request::Administer(resolve));
    let link = request::Invite { digest: DIGEST, uses: 1, valid_ms: 3_600_000, user: 2, seq: 86, ..Default::default() };
    request("invite_reset", 7, Request::Invite(link));
    request("bot_revoke", 7, Request::Bot(request::Bot { user: 300, seq: 87, ..Default::default() }));
}

#[test]
fn servers_and_their_clocks() {
    request("hello_time", 1, Request::Hello(request::Hello { samira: 2, time_ms: NOON_MS, ..Default::default() }));
    request("health_examine", 7, Request::Health(request::Health { examine: true }));
    let act = AdminAct::ConfirmDate.number();
    let confirm = request::Administer { act, time_ms: NOON_MS, seq: 88, ..Default::default() };
    request("administer_date", 7, Request::Administer(confirm));

    let node = NodeHealth {
        name: "node1",
        release: "0.2.0",
        size: 64_000_000_000,
        free: 9_000_000_000,
        backup: BackupState::Idle.number(),
        backup_ms: NOON_MS,
        examining: true,
        ..NodeHealth::default()
    };
    let finding = Finding { node: "node1", label: "fsync", severity: Severity::Problem.number(), text: "it is slow" };
    let health = reply::Health {
        nodes: list([node]),
        time_ms: NOON_MS,
        findings: list([finding]),
        download: true,
        ..Default::default()
    };
    reply("health_findings", Reply::Health(health));
}

/// Checks that no golden has a key in full where one byte would do.
#[test]
fn every_key_has_an_index() {
    let mut kinds = BTreeSet::new();
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/wire");
    for entry in std::fs::read_dir(folder).expect("the goldens") {
        let path = entry.expect("a readable folder").path();
        let name = path.file_name().expect("a name").to_string_lossy().into_owned();
        let Some(kind) = name.strip_circumfix("v2_", "__samira2.snap") else {
            continue;
        };
        let golden = std::fs::read_to_string(&path).expect("a golden");
        assert!(!golden.contains("  key in full"), "{name}");
        kinds.insert(kind.to_owned());
    }
    for (kind, names) in [("request", Request::NAMES), ("reply", Reply::NAMES), ("event", Event::NAMES)] {
        for name in names {
            assert!(kinds.contains(&format!("{kind}_{name}")), "no golden of {kind} {name}");
        }
    }
}
