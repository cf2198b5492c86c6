//! The .hex file of docs/user/microbit.md, in QEMU, against real nodes.

use std::io::{self, Read};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::{fs, thread};

use harness::board::emulated::{self, serial_address};
use harness::board::microbit::{BUTTON_A, BUTTON_B, Microbit};
use harness::cluster::Node;
use harness::v2_client::Client;
use harness::{alarms, expect_reply, rooms, wait_for};
use tempfile::TempDir;
use wire::codec::Codec;
use wire::limits::MESSAGE_TEXT_BYTES_MAX;
use wire::v2::alarm::{AlarmAnswer, AlarmMode};
use wire::v2::code::Remedy;
use wire::v2::room::Role;
use wire::v2::{Reply, Request, request};

/// Address of the first record in the flash.
const JOURNAL: u32 = 0x3_7c00;
const READY: &str = "..... ....# ...#. #.#.. .#...";
const A: &str = "Button A pressed";
const B: &str = "Button B pressed";
/// The end of "OK". No other text in these tests has this letter.
const LETTER_K: &str = "#..#. #.#.. ##... #.#.. #..#.";
/// The picture after [`LETTER_K`]. Each picture is seen many times, so a test waits for this one before the next "OK".
const LETTER_K_LEAVING: &str = "..#.. .#... #.... .#... ..#..";
/// A letter of "NOT SENT".
const LETTER_N: &str = "#...# ##..# #.#.# #..## #...#";

/// A teacher, a room with the board's account in it, and the .hex file.
struct Class {
    teacher: Client,
    account: u64,
    room: u64,
    directory: TempDir,
}

impl Class {
    fn new(node: &Node) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let key = emulated::provision(node, directory.path());
        let mut teacher = Client::logged_in(node.address(), Codec::Samira2, "teacher").unwrap();
        let find = Request::Users(request::Users { pattern: "sensor", ..Default::default() });
        let account = teacher.ask(find, expect_reply!(Users(found) => found.people[0].user)).unwrap();
        let mut class = Self { teacher, account, room: 0, directory };
        class.room = class.create_room("class");
        let hex = rig::firmware::microbit_hex(&key, class.room, None).unwrap();
        fs::write(class.directory.path().join("microbit.hex"), hex).unwrap();
        class
    }

    /// Makes a class whose board is a bot with this role in a second room, which is that of button A. Returns its id too.
    fn with_alarm_room(node: &Node, role: Role) -> (Self, u64) {
        let directory = tempfile::tempdir().unwrap();
        let key = emulated::provision_bot(node, directory.path());
        let mut teacher = alarms::administrator(node).unwrap();
        let alarm_room = alarms::create_room(&mut teacher, "help", AlarmMode::FirstAnswer, &[]).unwrap();
        let account = alarms::add_as(&mut teacher, alarm_room, "button", role).unwrap();
        let mut class = Self { teacher, account, room: 0, directory };
        class.room = class.create_room("class");
        let hex = rig::firmware::microbit_hex(&key, class.room, Some(alarm_room)).unwrap();
        fs::write(class.directory.path().join("microbit.hex"), hex).unwrap();
        (class, alarm_room)
    }

    fn create_room(&mut self, name: &str) -> u64 {
        let room = rooms::create(&mut self.teacher, name).unwrap();
        rooms::add(&mut self.teacher, room, &[self.account]).unwrap();
        room
    }

    fn flash(&self, addresses: impl IntoIterator<Item = SocketAddr>) -> Microbit {
        Microbit::flashed(&self.directory.path().join("microbit.hex"), Vec::from_iter(addresses))
    }

    fn say(&mut self, text: &str) {
        self.teacher.send_text(self.room, text).unwrap();
    }

    /// Waits until the board has posted as many messages as `expected` in all, and compares them.
    #[track_caller]
    fn check_posts(&mut self, expected: &[&str]) {
        let (mut posts, mut after) = (Vec::new(), 1);
        wait_for("the board's posts", || {
            let history = Request::History(request::History { conversation: self.room, after, ..Default::default() });
            let more = self.teacher.ask(history, |reply| match reply {
                Reply::Messages(page) => {
                    for message in page.messages.iter() {
                        posts.extend((message.sender == self.account).then(|| message.text.to_owned()));
                        after = message.number;
                    }
                    Ok(page.more)
                }
                Reply::Error(error) if error.code.remedy() == Remedy::Retry => Ok(true),
                other => anyhow::bail!("{other:?}"),
            });
            (!more.unwrap() && posts.len() >= expected.len()).then_some(())
        });
        assert_eq!(posts, expected);
    }
}

#[test]
#[ignore = "firmware"]
fn posts_once_across_a_failover_and_a_reset() {
    let cluster = emulated::cluster(3);
    let leader = &cluster.nodes[cluster.leader()];
    let follower = cluster.nodes.iter().find(|node| node.name != leader.name).unwrap();
    let mut class = Class::new(follower);
    let mut board = class.flash([leader, follower].map(serial_address));
    board.wait_shown(READY);
    class.say("wé🎉");
    board.wait_shown("#...# #...# #.#.# ##.## #...#");
    board.wait_shown("####. #.... ###.. #.... ####.");
    board.wait_shown("..... .###. .#.#. .###. .....");
    class.say("Ping ");
    class.check_posts(&["pong"]);

    leader.kill();
    board.press(BUTTON_A);
    class.check_posts(&["pong", A]);

    // The only reachable node is frozen, and the second press is not transmitted before the first is answered. It can
    // survive the reset only in the flash.
    follower.freeze();
    board.press(BUTTON_A);
    board.press(BUTTON_B);
    board.wait_shown("###.. #..#. ###.. #..#. ###..");
    board.reset();
    follower.thaw();
    board.wait_shown(READY);
    class.say("ping");
    class.check_posts(&["pong", A, A, B, "pong"]);
}

#[test]
#[ignore = "firmware"]
fn survives_hostile_texts_a_backlog_and_a_full_journal() {
    // More replies than the record holds.
    const PINGS: usize = 100;
    let cluster = emulated::cluster(1);
    let mut class = Class::new(&cluster.nodes[0]);
    class.teacher.send_texts(class.room, &vec!["ping".to_owned(); PINGS]).unwrap();
    let mut board = class.flash([serial_address(&cluster.nodes[0])]);
    class.say(&"🎉".repeat(MESSAGE_TEXT_BYTES_MAX / 4));
    class.say(&"a\u{301}\u{202e}中\t\n".repeat(100));
    class.say("ping");
    let mut posts = vec!["pong"; PINGS + 1];
    class.check_posts(&posts);
    let first_header = board.read(JOURNAL, 16);
    while board.read(JOURNAL, 16) == first_header {
        class.say("ping");
        posts.push("pong");
        class.check_posts(&posts);
    }
    let unused = board.unused_ram_bytes();
    assert!(unused >= 4096, "only {unused} bytes of RAM are unused");

    board.reset();
    board.wait_shown(READY);
    board.press(BUTTON_A);
    posts.push(A);
    class.check_posts(&posts);
}

#[test]
#[ignore = "firmware"]
fn continues_after_a_chip_erase_with_new_nonces() {
    // The start count in the journal's first record is the upper half of the handshake's counter.
    let start_count = |board: &mut Microbit| board.read(JOURNAL + 20, 4);
    let cluster = emulated::cluster(1);
    let (mut class, node) = (Class::new(&cluster.nodes[0]), serial_address(&cluster.nodes[0]));
    // With these, an initial sync takes several frames.
    for number in 0..20 {
        class.create_room(&format!("group {number}"));
    }
    let mut board = class.flash([node]);
    class.say("ping");
    board.wait_shown("###.. #..#. ###.. #.... #....");
    board.wait_shown(READY);
    let before = start_count(&mut board);
    drop(board);

    class.say("ping");
    let mut board = class.flash([failing_after(1200, node), node]);
    board.press(BUTTON_A);
    board.wait_shown(READY);
    board.press(BUTTON_B);
    class.check_posts(&["pong", A, "pong", B]);
    assert_ne!(start_count(&mut board), before);
}

#[test]
#[ignore = "firmware"]
fn only_button_a_raises_an_alarm() {
    let cluster = emulated::cluster(1);
    let node = &cluster.nodes[0];
    let (mut class, alarm_room) = Class::with_alarm_room(node, Role::Moderator);
    let mut board = class.flash([serial_address(node)]);
    board.wait_shown(READY);

    // The board posts in order, so the last `pong` follows whatever these have caused.
    board.glitch(BUTTON_A);
    board.press(BUTTON_B);
    class.check_posts(&[B]);
    class.teacher.send_text(alarm_room, "ping").unwrap();
    class.say("ping");
    class.check_posts(&[B, "pong"]);
    assert_eq!(alarms::latest(&mut class.teacher, alarm_room).unwrap(), None);

    // Without a server, the presses of B fill the record. They must leave space for the alarm.
    node.freeze();
    for _ in 0..45 {
        board.press(BUTTON_B);
    }
    board.press(BUTTON_A);
    node.thaw();
    board.wait_shown(LETTER_K);
    let alarm = alarms::latest(&mut class.teacher, alarm_room).unwrap().unwrap();
    assert!(alarm.is_open() && alarm.sender == class.account, "{alarm:?}");
}

#[test]
#[ignore = "firmware"]
fn shows_ok_only_for_a_press_that_rings() {
    let cluster = emulated::cluster(1);
    let node = &cluster.nodes[0];
    let (mut class, alarm_room) = Class::with_alarm_room(node, Role::Member);
    let mut board = class.flash([serial_address(node)]);
    board.wait_shown(READY);

    // The room still takes the board's messages.
    let seq = class.teacher.take_seq();
    let turn_off = request::SetAlarms { conversation: alarm_room, seq, ..Default::default() };
    class.teacher.ask(Request::SetAlarms(turn_off), expect_reply!(Done(_) => ())).unwrap();
    board.press(BUTTON_A);
    board.wait_shown(LETTER_N);

    alarms::set_mode(&mut class.teacher, alarm_room, AlarmMode::FirstAnswer).unwrap();
    let mut press = |teacher: &mut Client| {
        board.press(BUTTON_A);
        board.wait_shown(LETTER_K);
        board.wait_shown(LETTER_K_LEAVING);
        alarms::latest(teacher, alarm_room).unwrap().filter(|alarm| alarm.is_open()).expect("an open alarm")
    };
    let first = press(&mut class.teacher);
    let second = press(&mut class.teacher);
    assert_eq!(second.first, first.number);
    alarms::answer(&mut class.teacher, alarm_room, second.number, AlarmAnswer::OnIt).unwrap();
    assert!(press(&mut class.teacher).number > second.number);
}

/// Address of a proxy that accepts one connection, and closes it after `bytes` from the node.
fn failing_after(bytes: u64, node: SocketAddr) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        let (board, node) = (listener.accept()?.0, TcpStream::connect(node)?);
        drop(listener);
        thread::scope(|scope| {
            scope.spawn(|| io::copy(&mut &board, &mut &node));
            io::copy(&mut (&node).take(bytes), &mut &board)?;
            board.shutdown(Shutdown::Both)
        })
    });
    address
}
