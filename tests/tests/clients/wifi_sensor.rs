//! The Wi-Fi sensor's task on the real embassy-net, over a TAP device, against nodes on separate machines.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use harness::board::emulated::{chat, provision, provision_bot};
use harness::board::program::Program;
use harness::cluster::{Cluster, Node};
use harness::machines::{at, cluster_on, on, open, printed_join_args};
use harness::netns::{Lan, Machine};
use harness::v2_client::Client;
use harness::{alarms, oracle, rooms};
use wire::codec::Codec;
use wire::v2::alarm::AlarmMode;
use wire::v2::room::Role;
use wire::v2::{Request, request};

const PRESSED: &str = "The button was pressed.";

/// A sensor that reports once a second into a room of ann. It is the last machine of the LAN.
struct Site {
    board: Program,
    cluster: Cluster,
    lan: Lan,
    room: u64,
}

impl Site {
    /// Starts `nodes` nodes, and a board that knows only the first.
    fn start(lan: Lan, nodes: usize) -> Self {
        Self::start_with_account(lan, nodes, provision)
    }

    /// Starts like [`Site::start`]. `provision` makes the board's account, and returns its key.
    fn start_with_account(lan: Lan, nodes: usize, provision: fn(&Node, &Path) -> String) -> Self {
        let cluster = cluster_on(&lan, nodes);
        let first = &lan.machines[0];
        let mut ann = first.run(|| Client::logged_in(at(first), Codec::Samira2, "ann")).unwrap();
        let room = rooms::create(&mut ann, "greenhouse").unwrap();
        let board = Program::default();
        let key = provision(&cluster.nodes[0], &board.file(""));
        let mut site = Self { board, cluster, lan, room };
        site.radio().replace_by_tap("tap0");
        site.write_settings(&key);
        site.reset();
        site.board.wait_printed("online");
        site
    }

    fn radio(&self) -> &Machine {
        self.lan.machines.last().unwrap()
    }

    fn write_settings(&self, key: &str) {
        let server = self.lan.machines[0].ip();
        let address = self.radio().ip();
        let room = self.room;
        let settings = format!("key = {key}\nservers = {server}\nroom = {room}\ninterval = 1\naddress = {address}/24");
        fs::write(self.board.file("settings.txt"), settings).unwrap();
    }

    fn reset(&mut self) {
        let mut command = Command::new(rig::firmware::wifi_sensor());
        self.radio().prepare(command.args(["tap0", "settings.txt", "flash.bin"]));
        self.board.switch_on(&mut command);
    }

    /// Index of the node that the board has tried last.
    fn server(&self) -> usize {
        let printed = self.board.printed();
        let (_, address) = printed.rsplit_once("connecting to ").unwrap();
        let is_there = |node: &Node| address.starts_with(&at(node.machine.as_ref().unwrap()).to_string());
        self.cluster.nodes.iter().position(is_there).unwrap()
    }

    /// Has ann post `ping`, and waits until the answer is in the room.
    fn ping(&self) {
        let machine = self.cluster.running().next().unwrap().machine.as_ref().unwrap();
        let mut ann = machine.run(|| Client::logged_in(at(machine), Codec::Samira2, "ann")).unwrap();
        let after = ann.send_text(self.room, "Ping").unwrap();
        let history = request::History { conversation: self.room, after, ..Default::default() };
        harness::wait_until("the answer", || {
            let has_answer =
                harness::expect_reply!(Messages(page) => page.messages.iter().any(|one| one.text == "pong"));
            ann.ask(Request::History(history.clone()), has_answer).unwrap()
        });
    }

    /// Presses the button, and waits until the press has passed the debouncer.
    fn press(&mut self) {
        let presses = |board: &Program| board.printed().matches("the button was pressed").count();
        let before = presses(&self.board);
        self.board.press();
        harness::wait_until("the press", || presses(&self.board) > before);
    }

    /// The client stores its record before it returns an event, and a connection that fails always has a next one.
    fn press_and_wait_for_flash(&mut self) {
        self.board.press();
        self.board.wait_printed("the button was pressed");
        self.board.wait_printed("connecting to");
    }

    /// Causes a fault and presses the button during it. Then waits until the board is back.
    fn survive(&mut self, fault: impl FnOnce(&mut Self)) {
        self.board.skip_printed();
        fault(self);
        self.press();
        self.board.wait_printed("online");
        self.board.wait_printed("stored as message");
    }

    /// Stops everything, and checks that each node has each reading, press and answer exactly once.
    fn finish(mut self, presses: usize, pongs: usize) {
        self.board.switch_off();
        self.cluster.finish();
        for node in &self.cluster.nodes {
            let texts = Vec::from_iter(oracle::messages(&node.dir).into_iter().map(|message| message.text));
            let number = |text: &String| text.strip_prefix("Reading ")?.split(':').next()?.parse().ok();
            let readings: Vec<usize> = texts.iter().filter_map(number).collect();
            assert!(!readings.is_empty() && readings.iter().copied().eq(1..=readings.len()), "{readings:?}");
            let count = |wanted| texts.iter().filter(|&text| text == wanted).count();
            assert_eq!([count(PRESSED), count("pong")], [presses, pongs]);
        }
    }
}

#[test]
#[ignore = "firmware"]
fn messages_arrive_once_through_a_killed_server_a_frozen_one_a_lost_link_and_a_reset() {
    let Some(lan) = Lan::for_test(4) else { return };
    let mut site = Site::start(lan, 3);
    site.ping();

    let killed = site.server();
    site.survive(|site| site.cluster.nodes[killed].kill());
    site.cluster.restart(&[killed]);

    let frozen = site.server();
    site.survive(|site| site.cluster.nodes[frozen].freeze());
    site.cluster.nodes[frozen].thaw();

    site.survive(|site| {
        site.lan.cut_off(&[3]);
        site.press_and_wait_for_flash();
        site.board.wait_printed("the server is unreachable");
        // A task that polled in a loop would have used seconds by now, and would keep a real board from sleeping.
        assert!(site.board.cpu_time() < Duration::from_secs(2), "{:?}", site.board.cpu_time());
        site.reset();
        site.board.wait_printed("connecting to");
        site.lan.reconnect(&[3]);
    });

    // The answer is queued after everything else.
    site.ping();
    site.finish(4, 2);
}

#[test]
#[ignore = "firmware"]
fn board_follows_the_cluster_when_all_servers_are_replaced() {
    let Some(lan) = Lan::for_test(7) else { return };
    let mut site = Site::start(lan, 3);
    for machine in 3..6 {
        let cluster = &mut site.cluster;
        let typed = printed_join_args(cluster.nodes.last().unwrap());
        let typed = Vec::from_iter(typed.iter().map(String::as_str));
        let new = open(on(cluster, &site.lan.machines[machine], &format!("n{}", machine + 1), &typed));
        cluster.start_node(new, None);
        cluster.wait_voters(4);
        cluster.nodes[3].remove_member(&cluster.nodes[0].name).unwrap();
        cluster.nodes[0].wait_end();
        cluster.nodes.remove(0);
        cluster.wait_voters(3);
        site.ping();
    }

    // The one address in the settings is gone, so the others must come from the flash.
    site.survive(Site::reset);
    site.ping();
    site.finish(1, 4);
}

#[test]
#[ignore = "firmware"]
fn press_waits_for_a_new_key_while_the_old_one_is_refused() {
    let Some(lan) = Lan::for_test(2) else { return };
    let mut site = Site::start(lan, 1);
    let profile = site.board.file("");
    let settings = fs::read(site.board.file("settings.txt")).unwrap();
    let old = wire::device::Key::parse(&settings["key = ".len()..][..wire::device::Key::TEXT_BYTES]).unwrap();
    site.board.switch_off();
    chat(&site.cluster.nodes[0], &profile, &["devices", "revoke", &old.device.to_string()]);
    site.reset();
    site.press_and_wait_for_flash();
    site.board.wait_printed("does not know this key");

    site.write_settings(&chat(&site.cluster.nodes[0], &profile, &["devices", "add", "sensor"]));
    site.reset();
    site.board.wait_printed("online");
    site.ping();
    site.board.switch_off();
    site.cluster.finish();
    let messages = oracle::messages(&site.cluster.nodes[0].dir);
    assert_eq!(messages.iter().filter(|message| message.text == PRESSED).count(), 1);
}

#[test]
#[ignore = "firmware"]
fn press_waits_while_the_board_has_no_address() {
    let Some(lan) = Lan::for_test(2) else { return };
    let mut site = Site::start(lan, 1);
    let path = site.board.file("settings.txt");
    let settings = fs::read_to_string(&path).unwrap();
    // This LAN has no DHCP server.
    fs::write(&path, settings.replace("address =", "# address =")).unwrap();
    site.reset();
    site.press_and_wait_for_flash();
    site.board.wait_printed("no network");

    fs::write(&path, settings).unwrap();
    site.reset();
    site.board.wait_printed("online");
    site.ping();
    site.finish(1, 1);
}

#[test]
#[ignore = "firmware"]
fn only_the_button_raises_an_alarm() {
    let Some(lan) = Lan::for_test(2) else { return };
    let mut site = Site::start_with_account(lan, 1, provision_bot);
    let server = &site.lan.machines[0];
    let mut root = server.run(|| rooms::greet(server.ip(), at(server))?.into_user("root")).unwrap();
    alarms::promote_root(&site.cluster.nodes[0]).unwrap();
    let alarm_room = alarms::create_room(&mut root, "help", AlarmMode::FirstAnswer, &[]).unwrap();
    let account = alarms::add_as(&mut root, alarm_room, "button", Role::Moderator).unwrap();

    let path = site.board.file("settings.txt");
    let settings = fs::read_to_string(&path).unwrap();
    fs::write(&path, format!("{settings}\nalarm_room = {}", site.room)).unwrap();
    site.reset();
    site.board.wait_printed("`alarm_room` must be the id of another room");
    fs::write(&path, format!("{settings}\nalarm_room = {alarm_room}")).unwrap();
    site.reset();
    site.board.wait_printed("online");

    // The board posts in order, so the answer to the second `ping` follows any answer to the first.
    site.board.type_line("noise");
    root.send_text(alarm_room, "ping").unwrap();
    site.ping();
    assert_eq!(alarms::latest(&mut root, alarm_room).unwrap(), None);

    site.board.press();
    site.board.wait_printed("the alarm is ringing");
    let alarm = alarms::latest(&mut root, alarm_room).unwrap().unwrap();
    assert!(alarm.is_open() && alarm.sender == account, "{alarm:?}");

    // The fourth press exceeds the rate limit of alarms.
    for outcome in ["the alarm is ringing", "the alarm is ringing", "it has raised no alarm"] {
        site.board.press();
        site.board.wait_printed(outcome);
    }
    assert_eq!(alarms::latest(&mut root, alarm_room).unwrap().unwrap().earlier, 2);
    site.ping();
    site.finish(0, 2);
}
