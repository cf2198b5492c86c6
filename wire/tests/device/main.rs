//! Tests of the device layer in simulated time: power loss, link noise, flash wear and errors from the node.

mod async_driver;
mod flash;
mod formats;
mod keys;
mod node;
#[cfg(feature = "rooms")]
mod rooms;
mod servers;

use flash::Flash;
use node::{KEY, Node};
use wire::device::{Buffers, Device, Endpoint, Event, Journal, Key, Loss, Refusal, Sealed, To, blocking};
use wire::serial::Listener;
use wire::time::Millis;
use wire::v2::Code;

const CHAT: To<'_> = To::Conversation(1);
const HOUR_MS: u64 = 3_600_000;

type New<E> = fn(&Key, Buffers<'static>, u32) -> Result<E, Refusal>;

/// A board that answers each message with its first bytes.
struct Board<E, const PAGE: usize> {
    endpoint: E,
    journal: Journal<Flash<PAGE>>,
}

impl<E: Endpoint<'static>, const PAGE: usize> Board<E, PAGE> {
    fn start(new: New<E>, flash: &Flash<PAGE>) -> Self {
        let [receive, transmit, record] = [1024, 256, 480].map(|len| vec![0; len].leak());
        let journal = Journal::open(flash.clone(), 0..2 * PAGE as u32, record).expect("reading never fails");
        Self { endpoint: new(&KEY, Buffers { receive, transmit, record }, 0).expect("large buffers"), journal }
    }

    /// Lets so many milliseconds pass, and returns the events. `None` if the power has failed.
    fn run(&mut self, node: &mut Node, ms: u64) -> Option<Vec<Event>> {
        let (end, mut events) = (node.now.after(ms), Vec::new());
        while node.now < end {
            let now = node.now;
            let event = blocking::poll(&mut self.endpoint, node, &mut self.journal, now).ok()?;
            match event {
                Some(Event::Connect { .. }) if node.listener.is_none() => {
                    node.connect();
                    node.to_device.clear();
                }
                Some(Event::Message) => {
                    let answer = format!("re {:.8}", self.endpoint.device().message().text);
                    if self.endpoint.device().send(CHAT, &answer) == Err(Refusal::Full) {
                        self.endpoint.device().postpone();
                    }
                }
                Some(_) => {}
                None if node.has_bytes() => node.now = now.after(1),
                None => {
                    let next = Millis::earlier(self.endpoint.poll_timeout(), node.deadline());
                    node.now = next.map_or(end, |at| at.min(end));
                }
            }
            events.extend(event);
        }
        Some(events)
    }
}

fn on_serial_link() -> Node {
    let mut node = Node::default();
    node.listener = Some(Listener::default());
    node
}

fn online<E: Endpoint<'static>>(new: New<E>, node: &mut Node) -> Board<E, 4096> {
    let mut board = Board::start(new, &Flash::new());
    assert_eq!(board.run(node, 1000), Some(vec![Event::Connect { attempt: 0 }, Event::Online]));
    board
}

/// Checks that the device has sent so many readings and answers, each once and in order.
fn check(node: &Node, count: u64, case: usize) {
    let (answers, readings): (Vec<_>, Vec<_>) =
        node.texts_of_device().into_iter().partition(|text| text.starts_with("re "));
    assert_eq!(readings, (0..count).map(|number| format!("reading {number}")).collect::<Vec<_>>(), "case {case}");
    assert_eq!(answers, (0..count).map(|number| format!("re {number:08}")).collect::<Vec<_>>(), "case {case}");
}

/// Cuts the power at every `step`th word that the flash writes or erases. A cut at the first word of a record stands
/// for every moment since the record before it.
fn cut_everywhere<E: Endpoint<'static>>(new: New<E>, make: fn() -> Node, step: usize) {
    for cut in (0..).step_by(step) {
        let (mut node, flash) = (make(), Flash::<512>::new());
        flash.0.borrow_mut().power = Some(cut);
        (0..3).for_each(|number| node.add(&format!("{number:08}"), 0));
        let mut boot = || {
            let mut board = Board::start(new, &flash);
            for number in board.endpoint.device().state().note..3 {
                let device = board.endpoint.device();
                device.send(CHAT, &format!("reading {number}")).expect("there is capacity");
                device.set_note(number + 1);
                board.run(&mut node, 10_000)?;
                board.endpoint.device().handle_closed();
            }
            board.run(&mut node, 10_000)
        };
        let was_cut = boot().is_none();
        flash.0.borrow_mut().power = None;
        boot().expect("the power stays");
        check(&node, 3, cut);
        assert!((1..node.calls.len()).all(|at| !node.calls[..at].contains(&node.calls[at])), "a counter was reused");
        if !was_cut {
            return assert!(flash.0.borrow().erased_pages > 1, "the journal has changed its page");
        }
    }
}

#[test]
fn power_loss_at_any_word_keeps_exactly_once_with_token_rotation() {
    cut_everywhere(Device::new, Node::default, 1);
}

#[test]
fn power_loss_in_any_record_keeps_exactly_once_on_a_serial_link() {
    // Unoptimised encryption is slow, and every record is longer than this step.
    cut_everywhere(Sealed::new, on_serial_link, 7);
}

#[test]
fn backlog_larger_than_the_record_is_answered_once_despite_power_loss() {
    for cut in (0..).step_by(67) {
        let (mut node, flash) = (Node::default(), Flash::<1024>::new());
        flash.0.borrow_mut().power = Some(cut);
        (0..60).for_each(|number| node.add(&format!("{number:08}"), 0));
        let events = Board::start(Device::new, &flash).run(&mut node, 60_000);
        flash.0.borrow_mut().power = None;
        Board::start(Device::new, &flash).run(&mut node, 60_000).unwrap();
        assert_eq!(node.texts_of_device(), (0..60).map(|number| format!("re {number:08}")).collect::<Vec<_>>());
        if let Some(events) = events {
            return assert!(events.contains(&Event::Lost(Loss::Postponed)), "{events:?}");
        }
    }
}

#[test]
fn application_value_survives_a_key_change() {
    let mut board = online(Device::new, &mut Node::default());
    board.endpoint.set_note(134);
    let ([mut receive, mut transmit], mut record) = ([[0; 512]; 2], board.endpoint.record().to_vec());
    let buffers = Buffers { receive: &mut receive, transmit: &mut transmit, record: &mut record };
    let device = Device::new(&Key { device: KEY.device + 1, ..KEY }, buffers, 0).unwrap();
    assert_eq!((device.state().note, device.state().first), (134, 0));
}

#[test]
fn nothing_is_sent_before_its_record_is_stored() {
    let mut node = Node::default();
    let device = &mut online(Device::new, &mut node).endpoint;
    device.send(CHAT, "secret").unwrap();
    device.mark(1, 1).unwrap();
    for _ in 0..2 {
        assert_eq!((device.poll(node.now), device.poll_transmit(node.now)), (Some(Event::Store), &[][..]));
    }
    device.stored();
    assert!(!device.poll_transmit(node.now).is_empty());
}

#[test]
fn hours_of_link_noise_lose_and_duplicate_nothing() {
    let mut node = on_serial_link();
    let mut board = online(Sealed::new, &mut node);
    node.noise = 1000;
    let count = 4 * HOUR_MS / 30_000;
    for number in 0..count {
        board.endpoint.send(CHAT, &format!("reading {number}")).unwrap();
        node.add(&format!("{number:08}{}", "x".repeat(number as usize % 300)), 0);
        board.run(&mut node, 30_000).unwrap();
    }
    check(&node, count, 0);
    let repeated = node.tapped.windows(2).filter(|pair| pair == &[0, 0]).count();
    println!("{repeated} packets of the device were repeated, in {} sessions", node.resumes);
    assert!(repeated > 100 && node.resumes < 10);
}

#[test]
fn a_year_of_hourly_starts_erases_each_page_a_few_hundred_times() {
    let (mut node, flash) = (Node::default(), Flash::<4096>::new());
    // The wear grows evenly, so one month is simulated. Each hour has a start, a new token and a message.
    for _ in 0..365 * 24 / 12 {
        let mut board = Board::start(Device::new, &flash);
        board.endpoint.send(CHAT, &"x".repeat(40)).unwrap();
        board.run(&mut node, 1000).unwrap();
        assert!(board.endpoint.is_idle());
    }
    let erases = flash.0.borrow().erased_pages * 12 / 2;
    println!("{erases} erases of each page in a year");
    assert!(erases < 500);
}

#[test]
fn captured_traffic_hides_text_and_cannot_be_replayed() {
    let mut node = on_serial_link();
    let mut board = online(Sealed::new, &mut node);
    board.endpoint.send(CHAT, "open the door").unwrap();
    board.run(&mut node, 1000).unwrap();
    let recording = node.tapped.clone();
    assert!(!recording.windows(4).any(|part| part == b"door"));
    node.handle_bytes(&recording);
    node.to_device.extend(recording);
    board.endpoint.send(CHAT, "close it").unwrap();
    assert_eq!(board.run(&mut node, 1000).unwrap(), [Event::Sent { conversation: 1, number: 2 }]);
    assert_eq!(node.resumes, 1);
}

#[test]
fn two_starts_from_one_record_use_different_handshake_counters() {
    let mut board = online(Sealed::new, &mut on_serial_link());
    let [first, second] = [100, 200].map(|random| {
        let ([mut receive, mut transmit], mut record) = ([[0; 512]; 2], board.endpoint.record().to_vec());
        let buffers = Buffers { receive: &mut receive, transmit: &mut transmit, record: &mut record };
        let (mut copy, now) = (Sealed::new(&KEY, buffers, random).unwrap(), Millis::from_ms(0));
        copy.stored();
        assert_eq!(copy.poll(now), Some(Event::Connect { attempt: 0 }));
        copy.poll_transmit(now).to_vec()
    });
    assert_ne!(first, second);
}

#[test]
fn a_wrong_key_gets_no_answer() {
    let wrong: New<_> = |key, buffers, random| Sealed::new(&Key { link: [8; 32], ..*key }, buffers, random);
    let events = Board::start(wrong, &Flash::<512>::new()).run(&mut on_serial_link(), 5000).unwrap();
    assert_eq!(events, [Event::Connect { attempt: 0 }, Event::Lost(Loss::Timeout), Event::Connect { attempt: 1 }]);
}

#[test]
fn oversized_message_is_refused_without_side_effects() {
    let mut node = Node::default();
    let mut board = online(Device::new, &mut node);
    let (before, long) = (board.endpoint.record().to_vec(), "x".repeat(222));
    assert_eq!(board.endpoint.send(CHAT, &long), Err(Refusal::LimitExceeded));
    assert!(board.endpoint.is_idle() && board.endpoint.record() == before);
    assert_eq!(board.endpoint.send(CHAT, &long[1..]), Ok(()));
    assert_eq!(board.endpoint.send(CHAT, &long[1..]), Err(Refusal::Full));
    assert_eq!(board.run(&mut node, HOUR_MS).unwrap(), [Event::Sent { conversation: 1, number: 1 }]);
    node.add(&"x".repeat(1024), 0);
    assert_eq!(board.run(&mut node, 1).unwrap()[0], Event::Lost(Loss::LimitExceeded));
}

#[test]
fn wrong_cluster_gets_no_token_and_is_retried_with_backoff() {
    let mut node = Node::default();
    node.is_foreign = true;
    let events = Board::start(Device::new, &Flash::<512>::new()).run(&mut node, 60_000).unwrap();
    assert_eq!(events[1..3], [Event::Lost(Loss::OtherCluster), Event::Connect { attempt: 1 }]);
    assert!(node.resumes == 0 && events.len() < 50);
}

#[test]
fn handles_each_error_code() {
    let sent = |number| Event::Sent { conversation: 1, number };
    let moved = vec![Event::Lost(Loss::NoMajority), Event::Connect { attempt: 1 }, Event::Online, sent(1), sent(2)];
    for (code, expected) in [
        (Code::Busy, vec![sent(1), sent(2)]),
        (Code::Malformed, vec![Event::Refused(200), sent(1)]),
        (Code::Unavailable, moved),
        (Code::Revoked, vec![Event::Revoked]),
    ] {
        let mut node = Node::default();
        let mut board = online(Device::new, &mut node);
        node.refusals.push_back(code);
        ["one", "two"].iter().for_each(|text| board.endpoint.send(CHAT, text).unwrap());
        assert_eq!(board.run(&mut node, HOUR_MS).unwrap(), expected, "{code:?}");
    }
}

#[test]
fn waking_device_catches_up_and_detects_a_rollback() {
    let mut node = on_serial_link();
    let mut board = online(Sealed::new, &mut node);
    assert!(board.endpoint.is_idle());
    board.endpoint.sleep();
    board.endpoint.send(CHAT, "perhaps").unwrap();
    node.add("wake up", 0);
    node.last_seq = 9;
    assert_eq!((board.run(&mut node, 10_000).unwrap(), board.endpoint.poll_timeout()), (vec![], None));
    board.endpoint.wake();
    assert_eq!(board.run(&mut node, 1000).unwrap()[1..4], [Event::OutcomeUnknown(1), Event::Message, Event::Online]);
    assert_eq!(node.texts_of_device(), ["re wake up"]);
}

#[test]
fn only_a_complete_key_parses() {
    let text = KEY.reveal().to_string();
    assert_eq!(Key::parse(format!("{text}\r\n").as_bytes()).unwrap().reveal().to_string(), text);
    for wrong in [&text[1..], &format!("{text}0"), &text.replace('7', "g"), ""] {
        assert!(Key::parse(wrong.as_bytes()).is_none(), "{wrong}");
    }
}
