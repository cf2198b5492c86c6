//! A BBC micro:bit v1 in QEMU. Its pins and memory are reached over the qtest protocol, so the image has no test hooks.

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;

use super::emulated::cable;
use crate::{Running, wait_for, wait_until};

/// GPIO pin of button A.
pub const BUTTON_A: u8 = 17;
/// GPIO pin of button B.
pub const BUTTON_B: u8 = 26;

/// GPIO pins of the anode and cathode of each LED.
const LEDS: [[(usize, usize); 5]; 5] = [
    [(13, 4), (14, 7), (13, 5), (14, 8), (13, 6)],
    [(15, 7), (15, 8), (15, 9), (15, 10), (15, 11)],
    [(14, 5), (13, 12), (14, 6), (15, 12), (14, 4)],
    [(13, 11), (13, 10), (13, 9), (13, 8), (13, 7)],
    [(15, 6), (14, 10), (15, 4), (14, 9), (15, 5)],
];

#[derive(Default)]
struct Matrix {
    is_high: [bool; 32],
    pixels: [[char; 5]; 5],
    /// The picture after each refresh of a row.
    pictures: Vec<String>,
}

impl Matrix {
    fn handle_edge(&mut self, pin: usize, is_high: bool) {
        self.is_high[pin] = is_high;
        // The previous row is switched off last.
        if !is_high && (13..=15).contains(&pin) {
            for (pixel, &(anode, cathode)) in self.pixels.as_flattened_mut().iter_mut().zip(LEDS.as_flattened()) {
                if self.is_high[anode] {
                    *pixel = if self.is_high[cathode] { '.' } else { '#' };
                }
            }
            self.pictures.push(self.pixels.map(String::from_iter).join(" "));
        }
    }
}

/// A running board. Its flash is lost when it is dropped.
pub struct Microbit {
    _qemu: Running,
    qtest: TcpStream,
    replies: Receiver<String>,
    matrix: Arc<Mutex<Matrix>>,
}

impl Microbit {
    /// Starts a board with nothing but `hex` in its flash. Its UART leads to the first of `addresses` that accepts.
    pub fn flashed(hex: &Path, addresses: Vec<SocketAddr>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        listener.set_nonblocking(true).expect("a socket");
        let mut qemu = Command::new("qemu-system-arm");
        qemu.args(["-machine", "microbit", "-accel", "tcg", "-display", "none", "-monitor", "none"]);
        qemu.args(["-serial", &cable(addresses), "-device", &format!("loader,file={}", hex.display())]);
        let address = listener.local_addr().expect("it is bound");
        qemu.args(["-qtest", &format!("tcp:{address},nodelay=on"), "-qtest-log", "none"]).stdin(Stdio::null());
        let qemu = Running(rig::child::spawn(&mut qemu).expect("QEMU is there: cargo xtask firmware"));
        let (qtest, _) = wait_for("QEMU to connect", || listener.accept().ok());
        qtest.set_nonblocking(false).and_then(|()| qtest.set_nodelay(true)).expect("a socket");

        let lines = BufReader::new(qtest.try_clone().expect("a free file")).lines();
        // The firmware may already run, and a cathode that it keeps high has no further edge.
        let matrix = Matrix { is_high: std::array::from_fn(|pin| (4..=12).contains(&pin)), ..Matrix::default() };
        let ((reply, replies), matrix) = (mpsc::sync_channel(1), Arc::new(Mutex::new(matrix)));
        let mut board = Self { _qemu: qemu, qtest, replies, matrix: Arc::clone(&matrix) };
        thread::spawn(move || {
            for line in lines.map_while(Result::ok) {
                if let Some((edge, pin)) = line.strip_prefix("IRQ ").and_then(|rest| rest.split_once(' ')) {
                    let pin = pin.parse().expect("a number");
                    matrix.lock().expect("nothing panics with it").handle_edge(pin, edge == "raise");
                } else {
                    let _dropped = reply.send(line);
                }
            }
        });
        board.ask("irq_intercept_out /machine/nrf51");
        board
    }

    /// Presses and releases a button, each for long enough to pass the debouncer.
    pub fn press(&mut self, pin: u8) {
        for level in [0, 1] {
            self.ask(&format!("set_irq_in /machine/nrf51 unnamed-gpio-in {pin} {level}"));
            self.wait_refreshes();
        }
    }

    /// Closes a button's contact for single samples of the debouncer, as noise would.
    ///
    /// The panel's timer is stopped meanwhile, and each sample is triggered from here, so a busy machine cannot stretch a
    /// spike into a press.
    pub fn glitch(&mut self, pin: u8) {
        const TIMER1_START: u32 = 0x4000_9000;
        const TIMER1_STOP: u32 = 0x4000_9004;
        const TIMER1_INTERRUPT: u32 = 1 << 9;
        const NVIC_SET_PENDING: u32 = 0xe000_e200;
        self.ask(&format!("writel {TIMER1_STOP} 1"));
        for level in [1, 1, 0, 1].repeat(5) {
            self.ask(&format!("set_irq_in /machine/nrf51 unnamed-gpio-in {pin} {level}"));
            self.ask(&format!("writel {NVIC_SET_PENDING} {TIMER1_INTERRUPT}"));
            wait_until("the timer's handler to start", || {
                let reply = self.ask(&format!("readl {NVIC_SET_PENDING}"));
                u32::from_str_radix(&reply["OK 0x".len()..], 16).expect("a number") & TIMER1_INTERRUPT == 0
            });
        }
        self.ask(&format!("writel {TIMER1_START} 1"));
        self.wait_refreshes();
    }

    /// Resets the chip, whatever it is doing, by writing `SYSRESETREQ` to `AIRCR`.
    pub fn reset(&mut self) {
        self.ask("writel 0xe000ed0c 0x05fa0004");
        self.wait_refreshes();
        self.matrix().pictures.clear();
    }

    /// Waits for a picture of five rows, such as `..#..`, later than the one that the previous call found.
    pub fn wait_shown(&self, picture: &str) {
        let at = wait_for(picture, || self.matrix().pictures.iter().position(|shown| shown == picture));
        self.matrix().pictures.drain(..=at);
    }

    /// Bytes of RAM that the stack has not reached since the last reset. The runtime paints them.
    pub fn unused_ram_bytes(&mut self) -> usize {
        self.read(0x2000_0000, 16 << 10).split(|digit| digit != 'c').map(str::len).max().unwrap_or(0) / 2
    }

    /// Contents of the memory, in hexadecimal.
    pub fn read(&mut self, address: u32, len: usize) -> String {
        self.ask(&format!("read {address} {len}")).split_off("OK 0x".len())
    }

    fn wait_refreshes(&self) {
        let goal = self.matrix().pictures.len() + 6;
        wait_until("the display to refresh", || self.matrix().pictures.len() >= goal);
    }

    fn matrix(&self) -> MutexGuard<'_, Matrix> {
        self.matrix.lock().expect("nothing panics with it")
    }

    fn ask(&mut self, command: &str) -> String {
        writeln!(self.qtest, "{command}").expect("QEMU is running");
        let reply = self.replies.recv_timeout(crate::WAIT_TIMEOUT).expect("QEMU replies");
        assert!(reply.starts_with("OK"), "{command}: {reply}");
        reply
    }
}
