//! The contact of a button, operated from standard input. An empty line is a press, which bounces like a real one. Any
//! other line is only noise on the wire.

use std::cell::Cell;
use std::{io, thread};

use embassy_futures::join::join;
use embassy_futures::{block_on, yield_now};
use embassy_sync::blocking_mutex::raw::{CriticalSectionRawMutex, NoopRawMutex};
use embassy_sync::channel::Channel;
use embassy_sync::signal::Signal;
use embassy_time::{Duration, Timer};
use wifi_sensor::Button;

/// Time for which a press holds the contact closed, and the shortest pause after it.
const HOLD: Duration = Duration::from_millis(50);

/// How often the contact closes and opens before it settles.
const BOUNCES: usize = 3;

static LINES: Channel<CriticalSectionRawMutex, String, 4> = Channel::new();

/// Reads standard input, and reports the presses to `button`.
pub async fn watch(button: &Button) -> ! {
    thread::spawn(|| {
        for line in io::stdin().lines().map_while(Result::ok) {
            block_on(LINES.send(line));
        }
    });
    let contact = Contact::default();
    let debouncer = wifi_sensor::watch_button(button, async |is_closed| contact.wait_until(is_closed).await);
    // The debouncer is polled first, so it sees every level, however late this process is scheduled.
    join(debouncer, contact.follow_input()).await.0
}

#[derive(Default)]
struct Contact {
    is_closed: Cell<bool>,
    changed: Signal<NoopRawMutex, ()>,
}

impl Contact {
    async fn wait_until(&self, is_closed: bool) {
        while self.is_closed.get() != is_closed {
            self.changed.wait().await;
        }
    }

    async fn follow_input(&self) -> ! {
        loop {
            let is_press = LINES.receive().await.trim().is_empty();
            self.bounce_to(is_press).await;
            Timer::after(HOLD).await;
            self.bounce_to(false).await;
            Timer::after(HOLD).await;
        }
    }

    async fn bounce_to(&self, is_closed: bool) {
        for _ in 0..BOUNCES {
            self.set(true).await;
            self.set(false).await;
        }
        self.set(is_closed).await;
    }

    async fn set(&self, is_closed: bool) {
        self.is_closed.set(is_closed);
        self.changed.signal(());
        yield_now().await;
    }
}
