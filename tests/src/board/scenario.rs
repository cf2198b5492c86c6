//! Scenario with the sensor firmware, one user and three nodes: a failover, resets and a burst of messages. Prints the
//! output of both the board and the user.

use client_core::command::Command;
use client_core::model::Target;
use rig::firmware;
use wire::codec::Codec;
use wire::limits::{MESSAGE_TEXT_BYTES_MAX, VIEW_LIMIT_MAX};
use wire::v2::{Request, request};

use super::emulated::{self, Board};
use crate::device::Device;
use crate::v2_client::Client;
use crate::{oracle, wait_until};

/// Bytes of RAM that the sensor may use, less its few static ones. Its buffers are on the stack.
const STACK_BYTES_MAX: usize = (12 << 10) - 64;

const SENDERS: usize = 10;

struct Scenario {
    alice: Device,
    board: Board,
    /// Bytes of the board's console, and messages of alice, that were printed.
    shown: (usize, usize),
}

impl Scenario {
    fn wait(&mut self, what: &str, holds: impl Fn(&Self) -> bool) {
        wait_until(what, || {
            self.alice.turn();
            let (holds, console) = (holds(self), self.board.printed());
            let whole = console.rfind('\n').map_or(0, |at| at + 1);
            console[self.shown.0..whole].lines().for_each(|line| println!("board | {line}"));
            self.alice.received[self.shown.1..].iter().for_each(|(.., text)| println!("{:50}alice | {text:.40}", ""));
            self.shown = (whole, self.alice.received.len());
            holds
        });
    }

    fn seen(&self, beginning: &str) -> usize {
        self.alice.received.iter().filter(|(.., text)| text.starts_with(beginning)).count()
    }

    fn wait_more(&mut self, beginning: &str, more: usize) {
        let count = self.seen(beginning) + more;
        self.wait(beginning, |scenario| scenario.seen(beginning) >= count);
    }

    fn say(&mut self, text: &str) {
        self.alice.send(Command::Send { to: Target::Username("sensor".into()), text: text.into() });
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
    let mut scenario = Scenario { alice, board, shown: (0, 0) };

    println!("== alice writes, and then the board starts at the leader");
    scenario.say("good morning");
    scenario.alice.wait_written();
    let leader = &cluster.nodes[cluster.leader()];
    scenario.board.switch_on(&sensor, [leader].into_iter().chain(&cluster.nodes));
    scenario.wait_more("reading", 2);
    scenario.say("!status");
    scenario.wait_more("status", 1);
    assert_eq!((scenario.printed("missed from"), scenario.printed("good morning")), (1, 1));

    println!("== the leader is killed");
    leader.kill();
    scenario.wait("the board at another node", |scenario| scenario.printed("Online") > 1);
    scenario.wait_more("reading", 2);

    println!("== the power is cut, and alice asks meanwhile");
    scenario.board.switch_off();
    scenario.say("!status");
    scenario.alice.wait_written();
    println!("== the board starts without its cable, and is reset with readings that nobody has answered");
    let losses = scenario.printed("Lost");
    scenario.board.switch_on(&sensor, []);
    scenario.wait("the board to fail to connect", |scenario| scenario.printed("Lost") > losses);
    scenario.board.switch_on(&sensor, cluster.running());
    scenario.wait_more("status", 1);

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
        let stacks: Vec<_> = after("status: ").map(|rest| number(rest.rsplit(' ').next())).collect();
        assert!(stacks.len() == 3 && stacks.iter().all(|bytes| (1..=STACK_BYTES_MAX).contains(bytes)), "{stacks:?}");
        println!("== {} has {} readings and 3 answers, each once and in order", node.name, readings.len());
    }
}
