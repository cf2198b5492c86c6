//! Signals to the event loop from other threads and from code outside the view model, such as the tray icon.

use std::collections::VecDeque;
use std::io;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use client_core::app::Theme;

use crate::argument::LinkArgument;
use crate::discovery::Cluster;

pub(crate) enum Signal {
    /// Show the window, and open this link in it.
    Raise(Option<LinkArgument>),
    /// The notification of this conversation was clicked.
    Open(u64),
    /// An alarm has begun to ring.
    Alarm,
    /// A file could not be saved.
    NotSaved(io::Error),
    /// Open a downloaded file with the system's default program. On Windows this must be done on the main thread.
    OpenFile(PathBuf),
    Close,
    Quit,
    /// The system has changed to this theme.
    SystemTheme(Theme),
    /// The dictionaries have been read, so that mistakes can be underlined.
    SpellerLoaded,
    /// A search of the local network has ended.
    Found(Vec<Cluster>),
}

static QUEUE: Mutex<VecDeque<Signal>> = Mutex::new(VecDeque::new());

/// Queues a signal from any thread, and wakes the event loop.
pub(crate) fn send(signal: Signal) {
    QUEUE.lock().unwrap_or_else(PoisonError::into_inner).push_back(signal);
    fltk::app::awake();
}

pub(crate) fn poll() -> Option<Signal> {
    QUEUE.lock().unwrap_or_else(PoisonError::into_inner).pop_front()
}
