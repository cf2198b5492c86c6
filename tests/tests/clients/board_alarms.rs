//! The alarm button of a board, and the limits of its key on every transport.

use std::assert_matches;
use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::time::Instant;

use harness::board::emulated::{self, provision, provision_bot, serial_address};
use harness::board::host::Plugged;
use harness::cluster::{Cluster, Node};
use harness::v2_client::Client;
use harness::{alarms, expect_reply, grpc, http, now, rooms, wait_for};
use proto::v2::chat_client::ChatClient;
use proto::{legacy, v2 as pb};
use wire::codec::Codec;
use wire::device::{Event, Key, Sealed, To};
use wire::limits::FRAME_BYTES_MIN;
use wire::samira2::PREFACE;
use wire::serial::{Caller, LinkKey, Packet};
use wire::time::Millis;
use wire::v2::alarm::{Alarm, AlarmAnswer, AlarmMode};
use wire::v2::room::Role;
use wire::v2::{Code, Request, request};

use crate::boards::plug;
use crate::grpc_user::{User, call};

/// The beginning of the refusal that only a board gets.
const ONLY_FOR_BOARDS: &str = "the key of a board";

/// One node with an alarm room of root, and a board in it.
struct Ward {
    cluster: Cluster,
    root: Client,
    room: u64,
    key: Key,
}

impl Ward {
    /// Starts with the board of a bot.
    fn start(mode: AlarmMode, role: Role) -> Self {
        Self::start_with_account(mode, role, "button", provision_bot)
    }

    fn start_with_account(mode: AlarmMode, role: Role, name: &str, provision: fn(&Node, &Path) -> String) -> Self {
        let cluster = emulated::cluster(1);
        let key = Key::parse(provision(&cluster.nodes[0], &cluster.profile("boards")).as_bytes()).unwrap();
        let mut root = alarms::administrator(&cluster.nodes[0]).unwrap();
        let room = alarms::create_room(&mut root, "ward", mode, &[]).unwrap();
        alarms::add_as(&mut root, room, name, role).unwrap();
        Self { cluster, root, room, key }
    }

    fn button(&self) -> Button {
        Button(plug(&self.cluster.nodes[0], &self.key))
    }

    fn alarm(&mut self) -> Option<Alarm> {
        alarms::latest(&mut self.root, self.room).unwrap()
    }

    fn text(&mut self, number: u64) -> String {
        let history = request::History { conversation: self.room, before: number + 1, limit: 1, ..Default::default() };
        let text = expect_reply!(Messages(page) => page.messages.first().unwrap().text.to_owned());
        self.root.ask(Request::History(history), text).unwrap()
    }
}

struct Button(Plugged<Sealed<'static>, TcpStream>);

impl Button {
    /// Returns the number of the alarm, or the code of its refusal.
    fn press(&mut self, room: u64, text: &str) -> Result<u64, Code> {
        self.0.endpoint.raise_alarm(room, text).unwrap();
        self.outcome()
    }

    fn outcome(&mut self) -> Result<u64, Code> {
        wait_for("an outcome", || match self.0.next_event() {
            Event::Sent { number, .. } => Some(Ok(number)),
            Event::Refused(code) => Some(Err(Code::from_number(code))),
            Event::Online | Event::Message => None,
            other => panic!("{other:?}"),
        })
    }
}

#[test]
fn every_press_of_a_member_rings_until_the_rate_limit_refuses_one() {
    let mut ward = Ward::start(AlarmMode::FirstAnswer, Role::Member);
    let mut button = ward.button();
    let first = button.press(ward.room, "Help").unwrap();
    let second = button.press(ward.room, "Help").unwrap();
    assert_matches!(ward.alarm(), Some(alarm) if alarm.is_open() && [alarm.first, alarm.number] == [first, second]);

    alarms::answer(&mut ward.root, ward.room, second, AlarmAnswer::OnIt).unwrap();
    let third = button.press(ward.room, "Help").unwrap();
    assert_eq!(ward.text(third), "🚨 Help");
    assert_eq!(button.press(ward.room, "Help"), Err(Code::LimitReached));
    assert_matches!(ward.alarm(), Some(alarm) if alarm.is_open() && alarm.number == third);
}

#[test]
fn alarm_keeps_its_place_among_messages_and_is_received_like_another_devices() {
    let mut ward = Ward::start(AlarmMode::RollCall, Role::Member);
    let mut button = ward.button();
    button.0.endpoint.send(To::Conversation(ward.room), "before").unwrap();
    button.0.endpoint.raise_alarm(ward.room, "").unwrap();
    button.0.endpoint.send(To::Conversation(ward.room), "after").unwrap();
    let mut sent = Vec::new();
    let mut received = Vec::new();
    while sent.len() < 3 || received.is_empty() {
        match button.0.next_event() {
            Event::Sent { conversation, number } if conversation == ward.room => sent.push(number),
            Event::Message => received.push(button.0.endpoint.message().number),
            event => assert_eq!(event, Event::Online),
        }
    }
    assert_eq!(Vec::from_iter(sent.iter().map(|&number| ward.text(number))), ["before", "🚨 ward", "after"]);
    assert_eq!(received, [sent[1]]);
    assert_matches!(ward.alarm(), Some(alarm) if alarm.number == sent[1] && alarm.earlier == 0);
}

#[test]
fn press_that_cannot_ring_is_refused_and_holds_up_no_later_one() {
    let mut ward = Ward::start(AlarmMode::FirstAnswer, Role::Member);
    let ordinary = rooms::create(&mut ward.root, "lounge").unwrap();
    alarms::add_as(&mut ward.root, ordinary, "button", Role::Member).unwrap();
    let foreign = alarms::create_room(&mut ward.root, "office", AlarmMode::FirstAnswer, &[]).unwrap();
    let deserted = alarms::create_room(&mut ward.root, "cellar", AlarmMode::FirstAnswer, &[]).unwrap();
    alarms::add_as(&mut ward.root, deserted, "button", Role::Owner).unwrap();
    let seq = ward.root.take_seq();
    let leave = request::SetRole { conversation: deserted, role: Role::Out.number(), seq, ..Default::default() };
    ward.root.ask(Request::SetRole(leave), expect_reply!(Done(_) => ())).unwrap();

    let mut button = ward.button();
    assert_eq!(button.press(ordinary, "Help"), Err(Code::NotAllowed));
    assert_eq!(button.press(foreign, "Help"), Err(Code::NoSuchConversation));
    assert_eq!(button.press(deserted, "Help"), Err(Code::NotAllowed));
    assert_eq!(button.press(ward.room, "\0"), Err(Code::Malformed));
    assert_eq!(ward.alarm(), None);
    let number = button.press(ward.room, "Help").unwrap();
    assert_eq!(ward.alarm().unwrap().number, number);
}

/// A roll call in which the pupil needs help. The board owns the room, so only its key can be the reason for a refusal.
struct Lockdown {
    ward: Ward,
    number: u64,
    pupil: u64,
    outsider: u64,
}

impl Lockdown {
    fn start() -> Self {
        Self::of(Ward::start(AlarmMode::RollCall, Role::Owner))
    }

    fn of(mut ward: Ward) -> Self {
        let sign_up = |name| Client::logged_in(ward.cluster.nodes[0].address(), Codec::Samira2, name).unwrap();
        let mut pupil_client = sign_up("pupil");
        let own_id = expect_reply!(Profile(own) => own.user);
        let outsider = sign_up("outsider").ask(Request::Account(request::Nothing {}), own_id).unwrap();
        let pupil = alarms::add_as(&mut ward.root, ward.room, "pupil", Role::Member).unwrap();
        let number = alarms::raise(&mut ward.root, ward.room, "Lockdown").unwrap();
        alarms::answer(&mut pupil_client, ward.room, number, AlarmAnswer::NeedsHelp).unwrap();
        Self { ward, number, pupil, outsider }
    }

    fn node(&self) -> &Node {
        &self.ward.cluster.nodes[0]
    }

    /// Logs in with the board's key over `stream`, and checks that it can ring and nothing else.
    fn check_limits(mut self, stream: impl Read + Write) {
        let Self { number, pupil, outsider, .. } = self;
        let conversation = self.ward.room;
        let Key { device, token, .. } = self.ward.key;
        let hello = request::Hello { rooms: true, frame_max: FRAME_BYTES_MIN as u64, ..Default::default() };
        let mut board = Client::over(stream, Codec::Samira2, hello).unwrap();
        let resume = Request::Resume(request::Resume { device, token: Some(token), life: 0 });
        let session = board.authenticate(resume).unwrap().unwrap();
        board.continue_after(session.last_seq);

        let answer = AlarmAnswer::Safe.number();
        let role = Role::Member.number();
        let forbidden = [
            Request::RollCall(request::ReadRollCall { conversation, ..Default::default() }),
            Request::RollCalls(request::ListRollCalls { conversation, before: 0 }),
            Request::Members(request::Members { conversation, ..Default::default() }),
            Request::People(request::People { users: vec![pupil] }),
            Request::Users(request::Users { pattern: "pupil", ..Default::default() }),
            Request::LoginLink(request::Nothing {}),
            Request::Answer(request::AnswerAlarm {
                conversation,
                number,
                answer,
                user: pupil,
                helped: true,
                seq: board.take_seq(),
            }),
            Request::SetRole(request::SetRole {
                conversation,
                users: vec![outsider],
                role,
                seq: board.take_seq(),
                ..Default::default()
            }),
            Request::EndAlarm(request::EndAlarm { conversation, number, seq: board.take_seq() }),
        ];
        for request in forbidden {
            let asked = format!("{request:?}");
            let refusal = board.ask(request, expect_reply!(Error(error) => (error.code, error.text.to_owned())));
            assert_matches!(refusal, Ok((Code::NotAllowed, ref text)) if text.starts_with(ONLY_FOR_BOARDS), "{asked}");
        }

        let press = request::RaiseAlarm { conversation, seq: board.take_seq(), ..Default::default() };
        let pressed = board.ask(Request::Alarm(press), expect_reply!(Sent(sent) => sent.number)).unwrap();
        self.check_only_joined_by(pressed);
    }

    fn check_only_joined_by(&mut self, pressed: u64) {
        let alarm = self.ward.alarm().unwrap();
        assert!(alarm.is_open() && [alarm.first, alarm.number] == [self.number, pressed], "{alarm:?}");
        let answers = alarms::roll_call(&mut self.ward.root, self.ward.room).unwrap().answers;
        assert_eq!(answers[&self.pupil], Some(AlarmAnswer::NeedsHelp));
        assert!(!answers.contains_key(&self.outsider));
    }

    fn tls(&self) -> http::Tls {
        let socket = TcpStream::connect(self.node().address()).unwrap();
        socket.set_read_timeout(Some(harness::WAIT_TIMEOUT)).unwrap();
        http::tls(socket, "cluster.samira", &["samira/2"]).unwrap()
    }
}

#[test]
fn key_cannot_control_an_alarm_over_tls() {
    let lockdown = Lockdown::start();
    let stream = lockdown.tls();
    lockdown.check_limits(stream);
}

#[test]
fn key_for_the_account_of_a_person_cannot_control_an_alarm() {
    let lockdown = Lockdown::of(Ward::start_with_account(AlarmMode::RollCall, Role::Owner, "sensor", provision));
    let stream = lockdown.tls();
    lockdown.check_limits(stream);
}

#[test]
fn key_cannot_control_an_alarm_over_its_link() {
    for address_of in [serial_address, Node::address] {
        let lockdown = Lockdown::start();
        let link = Link::new(TcpStream::connect(address_of(lockdown.node())).unwrap(), &lockdown.ward.key);
        lockdown.check_limits(link);
    }
}

#[test]
fn key_cannot_control_an_alarm_over_grpc() {
    #[track_caller]
    fn check_refused<T>(answer: Result<T, tonic::Status>) {
        let status = answer.map(drop).unwrap_err();
        assert!(status.message().starts_with(ONLY_FOR_BOARDS), "{status:?}");
    }

    let mut lockdown = Lockdown::start();
    let Lockdown { number, pupil, outsider, .. } = lockdown;
    let conversation = lockdown.ward.room;
    let address = lockdown.node().address();
    let key = lockdown.ward.key;
    let token = format!("{:x}.{}", key.device, data_encoding::HEXLOWER.encode(&key.token.0));
    let pressed = grpc::run(async {
        let mut original = grpc::legacy(address).await;
        let users = legacy::GetUsersToDisplayRequest { current_page: 1, users_per_page: 10, ..Default::default() };
        check_refused(original.get_users_to_display(grpc::with(&token, users)).await);
        check_refused(
            original.get_chats(grpc::with(&token, legacy::GetChatsRequest { user_id: "button".into() })).await,
        );

        let session = pb::Session { token, ..Default::default() };
        let mut board = User::new(ChatClient::new(grpc::channel(address).await), session);
        check_refused(call!(board, get_roll_call, pb::GetRollCallRequest { conversation, ..Default::default() }));
        check_refused(call!(board, list_members, pb::ListMembersRequest { conversation, ..Default::default() }));
        check_refused(call!(board, get_people, pb::GetPeopleRequest { users: vec![pupil] }));
        check_refused(call!(board, find_people, pb::FindPeopleRequest::default()));
        let answer = pb::AlarmAnswer::Safe.into();
        let mark = pb::AnswerAlarmRequest { conversation, number, answer, user: pupil, helped: true, seq: board.seq() };
        check_refused(call!(board, answer_alarm, mark));
        let role = pb::Role::Member.into();
        let add = pb::SetRoleRequest { conversation, users: vec![outsider], role, demote: false, seq: board.seq() };
        check_refused(call!(board, set_role, add));
        check_refused(call!(board, end_alarm, pb::EndAlarmRequest { conversation, number, seq: board.seq() }));

        let press = pb::RaiseAlarmRequest { conversation, seq: board.seq(), ..Default::default() };
        call!(board, raise_alarm, press).unwrap().number
    });
    lockdown.check_only_joined_by(pressed);
}

/// The encrypted link of a board as a blocking stream, for the requests that the device layer never makes.
struct Link {
    socket: TcpStream,
    caller: Caller,
    incoming: Packet,
    received: VecDeque<u8>,
    /// The node sends its preface only with the welcome, while [`Client`] waits for it first. So `received` begins with one.
    preface_bytes_left: usize,
    began: Instant,
}

impl Link {
    fn new(socket: TcpStream, key: &Key) -> Self {
        socket.set_nonblocking(true).unwrap();
        let caller = Caller::new(key.device, LinkKey(key.link), 1);
        let received = VecDeque::from(PREFACE);
        Self { socket, caller, incoming: Packet::default(), received, preface_bytes_left: PREFACE.len(), began: now() }
    }

    /// Handles the bytes that have arrived, and transmits what is due.
    fn turn(&mut self) {
        let now = Millis::from_ms(self.began.elapsed().as_millis() as u64);
        let mut bytes = [0; 1024];
        let count = match self.socket.read(&mut bytes) {
            Ok(count @ 1..) => count,
            Err(error) if error.kind() == ErrorKind::WouldBlock => 0,
            ended => panic!("{ended:?}"),
        };
        for &byte in &bytes[..count] {
            if let Some(content) = self.incoming.handle_byte(byte) {
                let bytes = self.caller.handle_packet(content, now);
                let (preface, frames) = bytes.split_at(self.preface_bytes_left.min(bytes.len()));
                self.preface_bytes_left -= preface.len();
                self.received.extend(frames);
            }
        }
        self.socket.write_all(self.caller.poll_transmit(now, &mut Packet::default())).unwrap();
    }
}

impl Read for Link {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        harness::wait_until("bytes from the link", || {
            self.turn();
            !self.received.is_empty()
        });
        self.received.read(buffer)
    }
}

impl Write for Link {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        Ok(wait_for("space in the link", || {
            let taken = self.caller.offer(bytes);
            self.turn();
            (taken > 0).then_some(taken)
        }))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
