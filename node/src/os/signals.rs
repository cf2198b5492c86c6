//! Signal handling.
//!
//! The default action of most signals ends a process at once. Here each signal has one of four effects:
//!
//! * SIGTERM and SIGINT stop the server cleanly.
//! * SIGHUP, which a closed terminal sends, does the same, unless the process was started to outlive its terminal
//!   (`nohup`).
//! * SIGQUIT keeps its default action. With it an operator gets a core file of a hung process, if core files are
//!   allowed ([`crate::os::arguments::without_core_dumps`]).
//! * The signals in [`ignored_signals`] are logged and change nothing.

use std::io::{self, IsTerminal};

use node_base::task;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

/// Receiver of the signals that stop the server. Signals count from the moment it is created.
#[derive(Debug)]
pub struct Signals {
    names: mpsc::Receiver<&'static str>,
    has_come: bool,
}

impl Signals {
    /// Installs the handlers. Must be called in a running tokio runtime.
    ///
    /// # Errors
    /// The system's error when it refuses a handler.
    pub fn receive() -> io::Result<Self> {
        for (kind, name) in ignored_signals() {
            let mut received = signal(kind)?;
            task::spawn(async move {
                while received.recv().await.is_some() {
                    tracing::info!(signal = name, "signal ignored");
                }
            });
        }
        let hangup = SignalKind::hangup();
        let is_detached = match std::fs::read_to_string("/proc/self/status") {
            Ok(status) => is_ignored(&status, hangup.as_raw_value()),
            // macOS has no /proc, but `nohup` also redirects the output.
            Err(_) => !io::stdout().is_terminal(),
        };
        let hangup = (!is_detached).then_some((hangup, "SIGHUP"));
        let (stop, signals) = Signals::manual();
        for (kind, name) in
            [(SignalKind::terminate(), "SIGTERM"), (SignalKind::interrupt(), "SIGINT")].into_iter().chain(hangup)
        {
            let mut received = signal(kind)?;
            let stop = stop.clone();
            task::spawn(async move { while received.recv().await.is_some() && stop.send(name).await.is_ok() {} });
        }
        Ok(signals)
    }

    /// Creates a receiver for tests, driven by the returned sender instead of real signals.
    pub fn manual() -> (mpsc::Sender<&'static str>, Self) {
        let (stop, stops) = mpsc::channel(1);
        (stop, Signals { names: stops, has_come: false })
    }

    /// Waits for the next signal that stops the server, and returns its name.
    pub async fn stop(&mut self) -> &'static str {
        let Some(name) = self.names.recv().await else { return std::future::pending().await };
        self.has_come = true;
        name
    }

    /// Waits for a second stop signal. If the server is stopping for a reason of its own, that takes two signals.
    pub async fn second_stop(&mut self) -> &'static str {
        if !self.has_come {
            self.stop().await;
        }
        self.stop().await
    }

    /// Whether a signal has asked the server to stop.
    pub fn has_come(&self) -> bool {
        self.has_come || !self.names.is_empty()
    }
}

/// Signals that have no meaning for the server, although their default action would end it.
fn ignored_signals() -> Vec<(SignalKind, &'static str)> {
    let mut signals = vec![
        (SignalKind::user_defined1(), "SIGUSR1"),
        (SignalKind::user_defined2(), "SIGUSR2"),
        (SignalKind::alarm(), "SIGALRM"),
        (SignalKind::io(), "SIGIO"),
    ];
    if cfg!(target_os = "linux") {
        let numbered = [(26, "SIGVTALRM"), (27, "SIGPROF"), (30, "SIGPWR")];
        signals.extend(numbered.map(|(number, name)| (SignalKind::from_raw(number), name)));
        // With SIGXFSZ ignored, a write beyond the allowed file size fails with an error instead.
        signals.push((SignalKind::from_raw(25), "SIGXFSZ"));
    }
    signals
}

/// Whether signal number `signal` is ignored in `status`, the text of `/proc/PID/status`.
fn is_ignored(status: &str, signal: i32) -> bool {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or(0);
    u32::try_from(signal - 1).is_ok_and(|bit| mask.checked_shr(bit).unwrap_or(0) & 1 == 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_ignored_signals_from_proc_status() {
        let status = "Name:\tnode\nSigBlk:\t0000000000000000\nSigIgn:\t0000000000001001\nSigCgt:\t00000001800004e8\n";
        let ignored: Vec<i32> = (0..70).filter(|&signal| is_ignored(status, signal)).collect();
        assert_eq!(ignored, [1, 13]);
        assert!(!is_ignored("", 1) && !is_ignored("SigIgn:\tnonsense\n", 1));
    }
}
