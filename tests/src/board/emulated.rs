//! An emulated board in QEMU, connected to nodes over a serial link.

use std::fs::{self, File};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::{io, thread};

use tempfile::TempDir;

use crate::cluster::{Cluster, Node, program, run_to_end};
use crate::device::link;
use crate::v2_client::Client;
use crate::{Running, read_some, rooms, wait_for, wait_until};

/// Starts nodes that accept serial links over TCP.
pub fn cluster(count: usize) -> Cluster {
    Cluster::start_with_args(count, &["--serial", "tcp:127.0.0.1:0"])
}

/// Address on which the node accepts serial links, parsed from its log.
pub fn serial_address(node: &Node) -> SocketAddr {
    wait_for("the serial address", || {
        node.printed().rsplit_once("boards are served at tcp:")?.1.split(['\n', '"']).next()?.parse().ok()
    })
}

/// Runs `chat` as the account `sensor`, with its profile in `directory`, and returns the output.
pub fn chat(node: &Node, directory: &Path, arguments: &[&str]) -> String {
    let mut command = program("chat");
    command.env("SAMIRA_PASSWORD", "the password of a sensor").arg("--data-dir").arg(directory.join("sensor"));
    if arguments[0] == "signup" {
        command.args(["--connect", &link(node).to_string()]);
    }
    if let Some(machine) = &node.machine {
        machine.prepare(&mut command);
    }
    let output = run_to_end(command.args(["--timeout", "1m"]).args(arguments));
    assert!(output.status.success(), "chat {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("text")
}

/// Makes the account `sensor`, and returns the key of a board for it.
pub fn provision(node: &Node, directory: &Path) -> String {
    chat(node, directory, &["signup", "sensor"]);
    chat(node, directory, &["devices", "add", "sensor"])
}

/// Makes the bot `button`, and returns the key of its board. The account `sensor` becomes the administrator who adds it.
pub fn provision_bot(node: &Node, directory: &Path) -> String {
    chat(node, directory, &["signup", "sensor"]);
    node.cli_stdout(&["account", "promote", "sensor"]);
    chat(node, directory, &["admin", "board", "add", "button"])
}

/// A board with its key and its flash, switched on or off.
pub struct Board {
    qemu: Option<Running>,
    /// Directory with `key.txt`, the flash and the console.
    pub directory: TempDir,
}

impl Board {
    /// Makes a board for the new account `sensor`.
    pub fn provisioned(node: &Node) -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        fs::write(directory.path().join("key.txt"), provision(node, directory.path()))
            .expect("the key file can be written");
        Self { qemu: None, directory }
    }

    /// Creates a public room that `owner` owns, and stores its id in `room.txt`.
    pub fn create_room(&self, owner: &mut Client) -> u64 {
        let room = rooms::create(owner, "greenhouse").expect("the room is created");
        fs::write(self.directory.path().join("room.txt"), room.to_string()).expect("the room file can be written");
        room
    }

    /// Starts a program. Its UART leads to the first of these nodes that is alive.
    pub fn switch_on<'n>(&mut self, program: &Path, nodes: impl IntoIterator<Item = &'n Node>) {
        self.switch_off();
        let serial = cable(nodes.into_iter().map(serial_address).collect());
        let console = File::options().create(true).append(true).open(self.console()).expect("a console");
        let mut qemu = rig::firmware::qemu("lm3s6965evb", program, &serial, self.directory.path());
        qemu.stderr(console.try_clone().expect("a free file")).stdout(console);
        self.qemu = Some(Running(rig::child::spawn(&mut qemu).expect("QEMU is there: cargo xtask firmware")));
    }

    /// Cuts the power, whatever the board is doing.
    pub fn switch_off(&mut self) {
        self.qemu = None;
    }

    /// Everything that the board has printed since it was made.
    pub fn printed(&self) -> String {
        fs::read_to_string(self.console()).unwrap_or_default()
    }

    /// Waits until the board has printed this text.
    pub fn wait_printed(&self, text: &str) {
        wait_until(text, || self.printed().contains(text));
    }

    fn console(&self) -> PathBuf {
        self.directory.path().join("console.txt")
    }
}

impl Drop for Board {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("the board has printed:\n{}", self.printed());
        }
    }
}

/// Starts a [`relay`], and returns the value of QEMU's `-serial` that connects to it.
pub(super) fn cable(addresses: Vec<SocketAddr>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let serial = format!("tcp:{},nodelay=on", listener.local_addr().expect("it is bound"));
    thread::spawn(move || relay(listener.accept()?.0, &addresses));
    serial
}

/// Acts as a serial device server that fails over between `addresses`, until the board disconnects. It does not parse
/// the bytes, and drops those that arrive during a failover.
fn relay(mut board: TcpStream, addresses: &[SocketAddr]) -> io::Result<()> {
    board.set_nodelay(true)?;
    let (link, mut bytes) = (Arc::new(Mutex::new(None::<TcpStream>)), [0; 256]);
    loop {
        let len = read_some(&mut board, &mut bytes).unwrap_or(0);
        let mut node = link.lock().expect("nothing panics with it");
        if len == 0 {
            return node.take().map_or(Ok(()), |node| node.shutdown(Shutdown::Both));
        }
        if node.is_none() {
            let (mut from, mut to, link) = (TcpStream::connect(addresses)?, board.try_clone()?, link.clone());
            from.set_nodelay(true)?;
            *node = Some(from.try_clone()?);
            thread::spawn(move || {
                let _ended = io::copy(&mut from, &mut to);
                link.lock().expect("nothing panics with it").take();
            });
        }
        let _lost = node.as_mut().map(|node| io::Write::write_all(node, &bytes[..len]));
    }
}
