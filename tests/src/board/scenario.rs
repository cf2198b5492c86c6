//! Scenario with the sensor firmware, two users and three nodes: a failover, resets and a burst of messages. The sensor
//! reports into bob's room, and alice writes to it directly. Prints the output of the board and both users.

use client_core::command::Command;
use client_core::model::Target;
use rig::firmware;
use wire::codec::Codec;
use wire::limits::{MESSAGE_TEXT_BYTES_MAX, VIEW_LIMIT_MAX};
use wire::v2::code::Remedy;
use wire::v2::{Reply, Request, request};

use super::emulated::{self, Board};
use crate::device::Device;
use crate::v2_client::Client;
use crate::{oracle, wait_until};

/// Bytes of RAM that the sensor may use, less its few static ones. Its buffers are on the stack.
const STACK_BYTES_MAX: usize = (12 << 10) - 64;

const SENDERS: usize = 10;

struct Scenario {
    alice: Device,
    bob: Client,
    room: u64,
    /// Numbers and texts of the messages that bob has read in the room.
    timeline: Vec<(u64, String)>,
    board: Board,
    /// Bytes of the board's console, and messages of alice, that were printed.
    shown: (usize, usize),
}

impl Scenario {
    fn wait(&mut self, what: &str, holds: impl Fn(&Self) -> bool) {
        wait_until(what, || {
            self.alice.turn();
            self.read_room();
            let (holds, console) = (holds(self), self.board.printed());
            let whole = console.rfind('\n').map_or(0, |at| at + 1);
            console[self.shown.0..whole].lines().for_each(|line| println!("board | {line}"));
            self.alice.received[self.shown.1..].iter().for_each(|(.., text)| println!("{:50}alice | {text:.40}", ""));
            self.shown = (whole, self.alice.received.len());
            holds
        });
    }

    fn read_room(&mut self) {
        // The first message is the notice of the room's creation.
        let after = self.timeline.last().map_or(1, |(number, _)| *number);
        let history = Request::History(request::History { conversation: self.room, after, ..Default::default() });
        let new = self.bob.ask(history, |reply| match reply {
            Reply::Messages(page) => Ok(page.messages.iter().map(|one| (one.number, one.text.to_owned())).collect()),
            Reply::Error(error) if error.code.remedy() == Remedy::Retry => Ok(Vec::new()),
            other => anyhow::bail!("{other:?}"),
        });
        for (number, text) in new.expect("bob can read his room") {
            if !text.is_empty() {
                println!("{:50}room  | {text:.40}", "");
            }
            self.timeline.push((number, text));
        }
    }

    fn seen(&self, beginning: &str) -> usize {
        let direct = self.alice.received.iter().map(|(.., text)| text);
        direct.chain(self.timeline.iter().map(|(_, text)| text)).filter(|text| text.starts_with(beginning)).count()
    }

    fn wait_more(&mut self, beginning: &str, more: usize) {
        let count = self.seen(beginning) + more;
        self.wait(beginning, |scenario| scenario.seen(beginning) >= count);
    }

    fn say(&mut self, text: &str) {
        self.alice.send(Command::Send { to: Target::Username("sensor".into()), text: text.into() });
    }

    fn post(&mut self, text: &str) {
        self.bob.send_text(self.room, text).expect("bob can post in his room");
    }

    fn printed(&self, text: &str) -> usize {
        self.board.printed().matches(text).count()
    }
}

/// Runs the scenario, then checks the databases.
///
/// # Panics
/// When an invariant is violated.
pub fn play() {
    let (sensor, cluster) = (firmware::example("sensor"), emulated::cluster(3));
    let board = Board::provisioned(&cluster.nodes[0]);
    let mut alice = Device::signed_up(&board.directory.path().join("alice"), &cluster.nodes[0], "alice");
    alice.ask_retrying(&Command::view_limit(VIEW_LIMIT_MAX.into()));
    let leader = &cluster.nodes[cluster.leader()];
    let follower = cluster.nodes.iter().find(|node| node.name != leader.name).expect("there are three");
    let mut bob = Client::logged_in(follower.address(), Codec::Samira2, "bob").expect("an account");
    let room = board.create_room(&mut bob);
    let mut scenario = Scenario { alice, bob, room, timeline: Vec::new(), board, shown: (0, 0) };

    println!("== alice and bob write, and then the board starts at the leader and joins the room");
    scenario.post("before joining");
    scenario.say("good morning");
    scenario.alice.wait_written();
    scenario.board.switch_on(&sensor, [leader].into_iter().chain(&cluster.nodes));
    scenario.wait_more("reading", 2);
    scenario.say("!status");
    scenario.wait_more("status", 1);
    scenario.post("!status");
    scenario.wait_more("status", 1);
    assert_eq!((scenario.printed("missed from"), scenario.printed("good morning")), (1, 1));
    assert_eq!(scenario.printed("received from"), 2, "the notice of joining is skipped");

    println!("== the leader is killed");
    leader.kill();
    scenario.wait("the board at another node", |scenario| scenario.printed("Online") > 1);
    scenario.wait_more("reading", 2);

    println!("== the power is cut, and both ask meanwhile");
    scenario.board.switch_off();
    scenario.say("!status");
    scenario.alice.wait_written();
    scenario.post("!status");
    println!("== the board starts without its cable, and is reset with readings that nobody has answered");
    let losses = scenario.printed("Lost");
    scenario.board.switch_on(&sensor, []);
    scenario.wait("the board to fail to connect", |scenario| scenario.printed("Lost") > losses);
    scenario.board.switch_on(&sensor, cluster.running());
    scenario.wait_more("status", 2);

    println!("== a message of 64 KiB, and {SENDERS} senders at once");
    let address = cluster.running().next().expect("two are left").address();
    let sender = |number| Client::logged_in(address, Codec::Samira2, &format!("sender{number}")).expect("an account");
    let mut senders: Vec<_> = (0..SENDERS).map(sender).collect();
    let (losses, longest) = (scenario.printed("Lost"), "x".repeat(MESSAGE_TEXT_BYTES_MAX));
    scenario.say(&longest);
    for (number, sender) in senders.iter_mut().enumerate() {
        let text = &format!("knock {}", if number == 0 { &longest[6..] } else { "twice" });
        let send = request::Send { username: "sensor", text, seq: sender.take_seq(), ..Default::default() };
        sender.send(Request::Send(send)).expect("the node reads");
    }
    scenario.wait("all senders", |scenario| scenario.printed("knock") >= SENDERS);
    scenario.say("!status");
    scenario.wait_more("status", 1);
    assert_eq!(
        [scenario.printed("knock"), scenario.printed("65536 bytes"), scenario.printed("Lost")],
        [SENDERS, 2, losses]
    );

    assert_eq!(scenario.printed("before joining"), 0);

    scenario.board.switch_off();
    leader.start(None);
    cluster.finish();
    for node in &cluster.nodes {
        let messages = oracle::messages(&node.dir);
        let after = |beginning| messages.iter().filter_map(move |message| message.text.strip_prefix(beginning));
        let number = |digits: Option<&str>| digits.and_then(|digits| digits.parse::<usize>().ok()).expect("a number");
        let readings: Vec<_> = after("reading ").map(|rest| number(rest.split(':').next())).collect();
        let taken = after("status: ").map(|rest| number(rest.split(' ').next())).max();
        assert!(readings.iter().copied().eq(1..=readings.len()) && Some(readings.len()) >= taken, "{readings:?}");
        let in_room = |beginning| {
            messages.iter().filter(|one| one.conversation == room && one.text.starts_with(beginning)).count()
        };
        assert_eq!((in_room("reading "), in_room("status: ")), (readings.len(), 2));
        let stacks: Vec<_> = after("status: ").map(|rest| number(rest.rsplit(' ').next())).collect();
        assert!(stacks.len() == 5 && stacks.iter().all(|bytes| (1..=STACK_BYTES_MAX).contains(bytes)), "{stacks:?}");
        println!("== {} has {} readings and 5 answers, each once and in order", node.name, readings.len());
    }
}
