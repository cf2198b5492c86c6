//! The LED matrix and the buttons, driven by a timer that ticks every 6 ms.
//!
//! Critical sections block the UART's handler, so each one moves a single item.

use core::cell::{Cell, RefCell};
use core::sync::atomic::{AtomicBool, Ordering};

use cortex_m::interrupt::{Mutex, free};
use embedded_hal::digital::InputPin;
use heapless::Deque;
use microbit::board::Buttons;
use microbit::display::nonblocking::{BitImage, Display};
use microbit::gpio::DisplayPins;
use microbit::hal::gpio::{Input, Pin, PullUp};
use microbit::pac::{self, NVIC, interrupt};

use crate::font;

/// About two characters per second.
const TICKS_PER_COLUMN: u8 = 18;

/// Longer texts are cut, so that one message takes about half a minute at most.
const TEXT_CHARS_MAX: usize = 60;

/// Consecutive samples that change a button's state. Contacts bounce for less than 10 ms.
const DEBOUNCE_TICKS: u8 = 3;

const READY: BitImage = BitImage::new(&[[0; 5], [0, 0, 0, 0, 1], [0, 0, 0, 1, 0], [1, 0, 1, 0, 0], [0, 1, 0, 0, 0]]);
const WAITING: BitImage = BitImage::new(&[[0; 5], [0; 5], [1, 0, 1, 0, 1], [0; 5], [0; 5]]);

/// Two minutes of text. The oldest is dropped, so that the display does not fall further behind.
static TEXT: Mutex<RefCell<Deque<char, 256>>> = Mutex::new(RefCell::new(Deque::new()));
/// More presses than anybody can make while the main loop is blocked.
static PRESSES: Mutex<RefCell<Deque<Button, 16>>> = Mutex::new(RefCell::new(Deque::new()));
static IS_READY: AtomicBool = AtomicBool::new(false);
/// Moves the panel from [`start`] to the handler.
static HANDOVER: Mutex<Cell<Option<Panel>>> = Mutex::new(Cell::new(None));

#[derive(Clone, Copy)]
pub enum Button {
    A,
    B,
}

pub fn start(timer: pac::TIMER1, pins: DisplayPins, buttons: Buttons, nvic: &mut NVIC) {
    // The board has pull-up resistors, but QEMU does not.
    let buttons = [buttons.button_a.degrade(), buttons.button_b.degrade()].map(|pin| Debouncer {
        pin: pin.into_pullup_input(),
        is_down: false,
        ticks: 0,
    });
    let panel = Panel { display: Display::new(timer, pins), buttons, pixels: [[0; 5]; 5], next: None, ticks: 0 };
    free(|cs| HANDOVER.borrow(cs).set(Some(panel)));
    // SAFETY: no critical section relies on priorities or on this mask.
    unsafe {
        nvic.set_priority(interrupt::TIMER1, u8::MAX);
        NVIC::unmask(interrupt::TIMER1);
    }
}

/// Queues a text for the display.
pub fn scroll(text: &str) {
    let end = if text.chars().nth(TEXT_CHARS_MAX).is_some() { "...  " } else { "  " };
    for character in text.chars().take(TEXT_CHARS_MAX).chain(end.chars()) {
        free(|cs| {
            let mut queue = TEXT.borrow(cs).borrow_mut();
            if queue.is_full() {
                queue.pop_front();
            }
            let _ = queue.push_back(character);
        });
    }
}

/// Shows a text in place of all queued ones, which could take two minutes.
pub fn scroll_now(text: &str) {
    free(|cs| TEXT.borrow(cs).borrow_mut().clear());
    scroll(text);
}

/// Whether no text is queued.
pub fn is_drained() -> bool {
    free(|cs| TEXT.borrow(cs).borrow().is_empty())
}

/// Chooses the picture that is shown between texts: a check mark, or three dots.
pub fn set_ready(is_ready: bool) {
    IS_READY.store(is_ready, Ordering::Relaxed);
}

pub fn poll_press() -> Option<Button> {
    free(|cs| PRESSES.borrow(cs).borrow_mut().pop_front())
}

#[interrupt]
fn TIMER1() {
    static mut PANEL: Option<Panel> = None;
    match PANEL {
        Some(panel) => panel.handle_tick(),
        None => *PANEL = free(|cs| HANDOVER.borrow(cs).take()),
    }
}

struct Panel {
    display: Display<pac::TIMER1>,
    buttons: [Debouncer; 2],
    pixels: [[u8; 5]; 5],
    /// The character that is scrolling in, and its next column.
    next: Option<(char, usize)>,
    ticks: u8,
}

impl Panel {
    fn handle_tick(&mut self) {
        self.display.handle_display_event();
        for (debouncer, button) in self.buttons.iter_mut().zip([Button::A, Button::B]) {
            if debouncer.poll_press() {
                let _ = free(|cs| PRESSES.borrow(cs).borrow_mut().push_back(button));
            }
        }
        self.ticks = (self.ticks + 1) % TICKS_PER_COLUMN;
        if self.ticks == 0 {
            let image = self.next_image();
            self.display.show(&image);
        }
    }

    fn next_image(&mut self) -> BitImage {
        let queued = || free(|cs| TEXT.borrow(cs).borrow_mut().pop_front()).map(|character| (character, 0));
        let Some((character, x)) = self.next.or_else(queued) else {
            return if IS_READY.load(Ordering::Relaxed) { READY } else { WAITING };
        };
        // A dark column follows each character.
        let column = font::column(character, x);
        self.next = column.map(|_| (character, x + 1));
        for (row, is_lit) in self.pixels.iter_mut().zip(column.unwrap_or_default()) {
            *row = [row[1], row[2], row[3], row[4], is_lit.into()];
        }
        BitImage::new(&self.pixels)
    }
}

struct Debouncer {
    pin: Pin<Input<PullUp>>,
    is_down: bool,
    /// Consecutive samples that differed from `is_down`.
    ticks: u8,
}

impl Debouncer {
    /// Samples the pin, and returns whether a press has just begun.
    fn poll_press(&mut self) -> bool {
        self.ticks = if self.pin.is_low() == Ok(self.is_down) { 0 } else { self.ticks + 1 };
        if self.ticks < DEBOUNCE_TICKS {
            return false;
        }
        self.is_down = !self.is_down;
        self.ticks = 0;
        self.is_down
    }
}
