//! Multi-device sync: two devices of one account converge despite client and node crashes, and a device that was
//! offline for long receives exactly the messages it missed.

use std::assert_matches;

use client_core::command::{Answer, Command, Failure, Password, Ticket};
use client_core::model::{Conversation, LinkState, Model, Target, WriteState};
use fastrand::Rng;
use harness::cluster::Cluster;
use harness::device::{Device, link};
use harness::{v2_client, wait_until};
use wire::codec::Codec;

/// Number of operations in the random run, unless `SAMIRA_TEST_OPERATIONS` is set.
const OPERATIONS: usize = 500;

/// Seed of the random run, unless `SAMIRA_TEST_SEED` is set.
const SEED: u64 = 7844;

/// On average, one in this many operations restarts a device.
const OPERATIONS_PER_CUT: usize = 60;

/// On average, one in this many operations kills a node or restarts the killed one.
const OPERATIONS_PER_KILL: usize = 80;

/// Number of open commands at which a device waits for answers.
const OPEN_MAX: usize = 8;

/// Number of messages that are sent during the long absence.
const MISSED: usize = 1_001;

/// Number of these messages that one request returns.
const VIEW_LIMIT: u64 = 500;

const PEOPLE: [&str; 3] = ["ann", "bob", "cyd"];

/// Devices of three people. The first two belong to the same person.
struct Run {
    /// Dropped before the cluster, which removes their profiles.
    devices: Vec<(&'static str, Device)>,
    cluster: Cluster,
    /// Commands of each device that must succeed.
    required: Vec<Vec<Ticket>>,
    rng: Rng,
    down: Option<usize>,
    texts: usize,
}

impl Run {
    fn start(seed: u64) -> Self {
        let cluster = Cluster::start(3);
        let devices = ["ann", "ann", "bob", "cyd"].into_iter().enumerate().map(|(at, name)| {
            let link = link(&cluster.nodes[at % cluster.nodes.len()]);
            let mut device = Device::start(&cluster.profile(&format!("device{at}")), link);
            if at == 1 {
                device.log_in(name);
            } else {
                device.sign_up(name);
            }
            (name, device)
        });
        let devices: Vec<_> = devices.collect();
        let required = vec![Vec::new(); devices.len()];
        Self { cluster, devices, required, rng: Rng::with_seed(seed), down: None, texts: 0 }
    }

    /// A random conversation that the device knows.
    fn conversation(&mut self, at: usize) -> Option<u64> {
        let known: Vec<_> = self.devices[at].1.model.conversations.keys().copied().collect();
        (!known.is_empty()).then(|| known[self.rng.usize(..known.len())])
    }

    /// A random number up to `max`. High numbers are more likely, because people look at the end.
    fn number(&mut self, max: u64) -> u64 {
        let max = usize::try_from(max).unwrap();
        let (one, other) = (self.rng.usize(..=max), self.rng.usize(..=max));
        one.max(other) as u64
    }

    /// Next command of a device, and whether it must succeed even while a node is down.
    fn choose(&mut self, at: usize) -> Option<(Command, bool)> {
        let kind = self.rng.usize(..100);
        let name = self.devices[at].0;
        if kind < 50 {
            self.texts += 1;
            let others: Vec<_> = PEOPLE.into_iter().filter(|&other| other != name).collect();
            let peer = others[self.rng.usize(..others.len())];
            let to = match self.devices[at].1.model.direct(peer) {
                Some(found) if self.rng.bool() => Target::Conversation(found.id),
                _ => Target::Username(peer.into()),
            };
            return Some((Command::Send { to, text: format!("text {}", self.texts).into() }, true));
        }
        if kind < 53 {
            self.texts += 1;
            return Some((Command::nickname(&format!("{name} {}", self.texts)), true));
        }
        if kind < 56 {
            return Some((Command::view_limit(self.rng.u64(1..=20)), true));
        }
        let conversation = self.conversation(at)?;
        let model = &self.devices[at].1.model;
        let (me, found) = (model.me(), &model.conversations[&conversation]);
        let (readable, last) = (found.readable(), found.last_number);
        Some(match kind {
            56..64 => {
                let own: Vec<_> = found.messages.values().filter(|one| one.sender == me && !one.deleted).collect();
                let numbers: Vec<_> = own.iter().map(|message| message.number).collect();
                if numbers.is_empty() {
                    return None;
                }
                let number = numbers[self.rng.usize(..numbers.len())];
                (Command::delete(conversation, vec![number]), true)
            }
            64..78 => (Command::MarkRead { conversation, upto: self.number(readable) }, true),
            78..80 => (Command::clear(conversation, self.number(readable)), true),
            80..92 => (Command::Next { conversation }, false),
            _ => {
                let limit = self.rng.u64(1..=30);
                (Command::History { conversation, before: self.number(last), limit }, false)
            }
        })
    }

    /// Checks the answers that have come.
    fn check_answers(&mut self, at: usize) {
        let (name, device) = &mut self.devices[at];
        let answers: Vec<_> = device.answers().collect();
        for (ticket, outcome) in answers {
            let required = self.required[at].contains(&ticket);
            self.required[at].retain(|&other| other != ticket);
            match outcome {
                Ok(_) => {}
                Err(Failure::Offline(_)) if !required => {}
                Err(failure) => panic!("{name}, device {at}: {failure:?}"),
            }
        }
    }

    fn step(&mut self) {
        if self.rng.usize(..OPERATIONS_PER_CUT) == 0 {
            let at = self.rng.usize(..self.devices.len());
            self.check_answers(at);
            self.required[at].clear();
            self.devices[at].1.cut();
            self.devices[at].1.resume();
            return;
        }
        if self.rng.usize(..OPERATIONS_PER_KILL) == 0 {
            match self.down.take() {
                Some(node) => self.start_node(node),
                None => {
                    // The victim is the node to which one of the devices is connected.
                    let at = self.rng.usize(..self.devices.len());
                    let address = &self.devices[at].1.model.link.address;
                    let node = self.cluster.nodes.iter().position(|node| node.address().to_string() == *address);
                    // A device that was just started again is not connected yet.
                    let node = node.unwrap_or_else(|| self.rng.usize(..self.cluster.nodes.len()));
                    self.cluster.nodes[node].kill();
                    self.down = Some(node);
                }
            }
            return;
        }
        let at = self.rng.usize(..self.devices.len());
        self.devices[at].1.take();
        if let Some((command, required)) = self.choose(at) {
            let ticket = self.devices[at].1.send(command);
            if required {
                self.required[at].push(ticket);
            }
        }
        let what = format!("device {at} to be answered");
        let device = &mut self.devices[at].1;
        wait_until(&what, || device.open() < OPEN_MAX || (device.turn() && device.open() < OPEN_MAX));
        self.check_answers(at);
    }

    fn start_node(&self, node: usize) {
        self.cluster.nodes[node].start(None);
        self.cluster.wait_voters(3);
    }

    /// Waits until all devices have written everything, and have received everything.
    fn settle(&mut self) {
        if let Some(node) = self.down.take() {
            self.start_node(node);
        }
        for (_, device) in &mut self.devices {
            device.wait_written();
        }
        for (_, device) in &mut self.devices {
            device.catch_up();
        }
        // The messages received above are now marked as delivered.
        for (_, device) in &mut self.devices {
            device.wait_written();
        }
        self.cluster.settle();
    }
}

#[test]
fn two_devices_of_one_account_converge_after_random_operations() {
    let number = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    let operations = number("SAMIRA_TEST_OPERATIONS").map_or(OPERATIONS, |count| usize::try_from(count).unwrap());
    let seed = number("SAMIRA_TEST_SEED").unwrap_or(SEED);
    // The test runner shows this line when the test fails.
    eprintln!("to repeat this run: SAMIRA_TEST_SEED={seed}");
    let mut run = Run::start(seed);
    for _ in 0..operations {
        run.step();
    }
    run.settle();
    let [(_, one), (_, other), ..] = &mut run.devices[..] else { unreachable!("there are four") };
    // Messages that were read on one device are not sent to the other by themselves, but it can ask for them.
    one.read_back(false);
    other.read_back(false);
    one.wait_outbox_empty();
    other.wait_outbox_empty();
    // The cursors may differ. The device that asked last also counts changes between other people, which are not
    // pushed.
    wait_until("both devices to show the same", || {
        one.take();
        other.take();
        one.model.hash() == other.model.hash()
    });
    let shown: usize = one.model.conversations.values().map(|found| found.messages.len()).sum();
    assert!(shown > 0, "there is something to compare");
    run.cluster.stop();
}

/// Two devices of one user, and another user's client. The first device missed more messages than its view limit.
struct Backlog {
    one: Device,
    other: Device,
    sender: v2_client::Client,
    conversation: u64,
    /// Number of the last message that was sent while the first device was away.
    last: u64,
}

impl Backlog {
    fn start(cluster: &Cluster) -> Self {
        let mut one = Device::signed_up(&cluster.profile("one"), &cluster.nodes[0], "ann");
        one.ask(Command::view_limit(1)).unwrap();
        let mut other = Device::start(&cluster.profile("other"), link(&cluster.nodes[0]));
        other.log_in("ann");
        let mut sender = v2_client::Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, "bob").unwrap();
        let conversation = sender.open("ann").unwrap();
        let mut backlog = Self { one, other, sender, conversation, last: 0 };
        let first = backlog.say("first");
        let knows = backlog.knows(first);
        backlog.one.wait("the first message", knows);
        // Otherwise this device reads several messages at once, and the view limit holds back all but one.
        let knows = backlog.knows(first);
        backlog.other.wait("the first message", knows);
        backlog.one.cut();
        backlog.last = (0..3).map(|number| backlog.say(&format!("unread {number}"))).last().unwrap();
        let knows = backlog.knows(backlog.last);
        backlog.other.wait("all that was said", knows);
        backlog.one.resume();
        backlog.one.wait_synced();
        assert!(backlog.found().has_backlog(), "one message at a time");
        backlog
    }

    fn say(&mut self, text: &str) -> u64 {
        self.sender.send_text(self.conversation, text).unwrap()
    }

    /// Whether a device has received all messages up to a number.
    fn knows(&self, number: u64) -> impl Fn(&Model) -> bool + use<> {
        let conversation = self.conversation;
        move |model| model.conversations.get(&conversation).is_some_and(|found| found.received >= number)
    }

    /// The conversation on the first device.
    fn found(&self) -> &Conversation {
        &self.one.model.conversations[&self.conversation]
    }
}

#[test]
fn own_message_after_a_backlog_is_shown_after_reading_elsewhere() {
    let cluster = Cluster::start(1);
    let mut backlog = Backlog::start(&cluster);
    let conversation = backlog.conversation;

    // The node holds back all messages after unread ones, even those of the device itself.
    let to = Target::Conversation(conversation);
    let answer = backlog.one.ask(Command::Send { to, text: "mine".to_owned().into() }).unwrap();
    let Answer::Stored { number: mine, .. } = answer else { panic!("{answer:?}") };
    let knows = backlog.knows(mine);
    backlog.other.wait("what the first device has sent", knows);
    backlog.other.ask(Command::MarkRead { conversation, upto: mine }).unwrap();
    backlog.other.wait_written();
    let me = backlog.one.model.me();
    backlog.one.wait("what was read elsewhere", |model| model.conversations[&conversation].read_by(me) == mine);
    backlog.one.catch_up();
    backlog.one.wait_outbox_empty();
    assert_eq!(backlog.found().messages[&mine].text.0, "mine");
    cluster.stop();
}

#[test]
fn reading_on_another_device_clears_the_backlog() {
    let cluster = Cluster::start(1);
    let mut backlog = Backlog::start(&cluster);
    let (conversation, last) = (backlog.conversation, backlog.last);

    backlog.other.ask(Command::MarkRead { conversation, upto: last }).unwrap();
    backlog.one.wait("nothing to be kept back", |model| !model.conversations[&conversation].has_backlog());
    let newest = backlog.found().newest().map(|newest| newest.number);
    assert_eq!((backlog.one.model.unread(conversation), newest), (0, Some(last)));
    // A new message is now pushed without a request.
    let pushed = backlog.say("after that");
    backlog.one.wait("the newest message", |model| model.conversations[&conversation].messages.contains_key(&pushed));
    assert_eq!(backlog.found().newest().map(|newest| newest.number), Some(pushed));
    cluster.stop();
}

#[test]
fn idle_client_is_notified_of_quorum_loss() {
    let cluster = Cluster::start(3);
    let mut device = Device::new_user(&cluster.nodes[0], "ann");
    device.wait_synced();
    let reading =
        cluster.nodes.iter().position(|node| node.address().to_string() == device.model.link.address).unwrap();
    let others: Vec<_> = (0..3).filter(|&place| place != reading).collect();
    cluster.kill_together(&others);
    device.wait("the stale flag", |model| model.link.stale);
    cluster.start_together(&others);
    device.wait("the stale flag to clear", |model| !model.link.stale);
    cluster.stop();
}

/// Sequence numbers are per device, and a profile's next device starts at 1 again. An old message with the same
/// sequence number must not be mistaken for the new one.
#[test]
fn old_message_is_not_matched_to_a_new_device_with_the_same_seq() {
    let cluster = Cluster::start(1);
    let server = &cluster.nodes[0];
    let mut device = Device::signed_up(&cluster.profile("one"), server, "ann");
    let note = |text: &str| Command::Send { to: Target::Username("ann".into()), text: text.into() };
    let Ok(Answer::Stored { conversation, .. }) = device.ask(note("by the first device")) else {
        panic!("it is stored")
    };
    device.wait_outbox_empty();
    let mut other = Device::start(&cluster.profile("other"), link(server));
    other.log_in("ann");
    let Ok(Answer::Devices(devices)) = other.ask(Command::devices()) else { panic!("devices are listed") };
    let first = devices.iter().find(|device| !device.own).unwrap().device;
    assert_eq!(other.ask(Command::Revoke { device: first }), Ok(Answer::Done));
    device.wait("to be logged out", |model| matches!(model.link.state, LinkState::LogInNeeded { .. }));
    device.log_in("ann");
    device.wait_synced();
    // The revocation has erased it.
    device.ask(Command::History { conversation, before: 0, limit: 9 }).unwrap();

    // The server does not respond any more, and the messages on disk are read meanwhile.
    server.freeze();
    device.send(note("by the second device"));
    device.wait("it to be on its way", |model| model.outbox.values().any(|one| one.state == WriteState::Sent));
    let history = Command::History { conversation, before: 0, limit: 9 };
    assert_matches!(device.ask(history), Ok(Answer::Messages { messages, .. }) if messages.len() == 1);
    assert_eq!(device.model.outbox.len(), 1);
    server.kill();
    server.start(None);
    device.wait_outbox_empty();
    let found = &device.model.conversations[&conversation];
    assert_eq!(found.newest().map(|newest| &*newest.text), Some("by the second device"));
    cluster.stop();
}

#[test]
fn device_receives_a_backlog_of_several_pages_exactly_once() {
    let cluster = Cluster::start(1);
    let mut device = Device::new_user(&cluster.nodes[0], "bob");
    device.ask(Command::view_limit(VIEW_LIMIT)).unwrap();
    let mut sender = v2_client::Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, "ann").unwrap();
    let conversation = sender.open("bob").unwrap();
    let last = MISSED as u64 + 1;
    let text = |number| format!("text {number}");
    sender.send_text(conversation, &text(1)).unwrap();
    device.wait("the first message", |model| {
        model.conversations.get(&conversation).is_some_and(|found| found.received == 1)
    });
    device.cut();

    assert_eq!(sender.send_texts(conversation, &Vec::from_iter((2..=last).map(text))).unwrap(), last);
    device.received.clear();
    device.resume();
    let cursor = device.model.cursor;
    assert!(cursor > 0 && device.model.conversations[&conversation].messages.len() == 1, "it knows what it knew");
    device.wait_synced();
    let mut more = device.model.conversations[&conversation].has_backlog();
    assert!(more, "the backlog exceeds the view limit");
    assert_eq!(device.model.unread(conversation), last, "but counted");
    device.wait("the preview", |model| model.is_settled(conversation));
    assert_eq!(device.received.pop(), Some((conversation, last, text(last))));
    while more {
        let before = device.model.conversations[&conversation].received;
        let answer = device.ask(Command::Next { conversation }).unwrap();
        let Answer::Messages { messages, more: further, stale, .. } = answer else { panic!("{answer:?}") };
        assert!(!stale && messages.len() as u64 <= VIEW_LIMIT && !messages.is_empty());
        let numbers: Vec<_> = messages.iter().map(|message| message.number).collect();
        assert!(numbers.iter().copied().eq(before + 1..=before + numbers.len() as u64), "a piece continues the last");
        more = further;
    }
    let expected = (2..=last).map(|number| (conversation, number, text(number)));
    assert!(device.received.iter().cloned().eq(expected), "each once, in order: {} came", device.received.len());
    let found = &device.model.conversations[&conversation];
    assert!(!found.has_backlog() && found.spans.covers(1, last));
    assert_eq!(device.model.unread(conversation), last);
    assert!(device.model.cursor > cursor);
    // Nothing is held back any more, so a new message is pushed.
    sender.send_text(conversation, "newest").unwrap();
    device.wait("the newest message", |model| model.conversations[&conversation].received == last + 1);
    assert_eq!(device.received.len(), MISSED + 1);
    cluster.stop();
}

#[test]
fn a_password_change_logs_out_a_copy_of_the_profile_but_not_its_owner() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let [original, copy] = ["ann", "copy"].map(|name| cluster.profile(name));
    let mut ann = Device::signed_up(&original, node, "ann");
    ann.cut();
    std::fs::create_dir(&copy).unwrap();
    for file in std::fs::read_dir(&original).unwrap().map(Result::unwrap) {
        if file.file_name().to_string_lossy().starts_with("profile.db") {
            std::fs::copy(file.path(), copy.join(file.file_name())).unwrap();
        }
    }
    ann.resume();
    let mut thief = Device::start(&copy, link(node));
    thief.ask_retrying(&Command::devices());

    // The message is queued while the change is under way, and must not get lost with the old device.
    let change = ann.send(Command::ChangePassword {
        old: Password::of("the password of ann"),
        new: Password::of("a new password"),
    });
    let note = |text: &str| Command::Send { to: Target::Username("ann".into()), text: text.to_owned().into() };
    assert_matches!(ann.ask(note("during")), Ok(Answer::Stored { .. }));
    wait_until("the change to be answered", || {
        ann.turn();
        ann.answer(change).inspect(|answer| assert_eq!(*answer, Ok(Answer::Done))).is_some()
    });
    thief.wait("the copy to be logged out", |model| matches!(model.link.state, LinkState::LogInNeeded { .. }));
    ann.cut();
    ann.resume();
    assert_matches!(ann.ask_retrying(&note("after a restart")), Answer::Stored { .. });
    cluster.stop();
}
