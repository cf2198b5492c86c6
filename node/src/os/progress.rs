//! A progress bar for commands that take long.

use std::io::{self, IsTerminal as _, Write as _};

/// Width of the progress bar in characters.
const BAR_WIDTH: u64 = 30;

/// A progress bar on standard error, if that is a terminal. It is erased when it is dropped.
pub(crate) struct ProgressBar {
    title: &'static str,
    total: u64,
    is_shown: bool,
}

impl ProgressBar {
    pub(crate) fn new(title: &'static str, total: u64) -> ProgressBar {
        let bar = ProgressBar { title, total, is_shown: total != 0 && io::stderr().is_terminal() };
        bar.set(0);
        bar
    }

    pub(crate) fn set(&self, done: u64) {
        if self.is_shown {
            let filled = "#".repeat((done * BAR_WIDTH / self.total) as usize);
            let width = BAR_WIDTH as usize;
            // The command goes on without its bar.
            let _ = write!(io::stderr(), "\r{} [{filled:<width$}] {:>3}%", self.title, done * 100 / self.total);
        }
    }
}

impl Drop for ProgressBar {
    fn drop(&mut self) {
        if self.is_shown {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
    }
}
