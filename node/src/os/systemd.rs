//! systemd readiness and watchdog notifications. No-ops unless the process runs as a `Type=notify` service.
//!
//! The protocol is in `sd_notify(3)`: one datagram of `KEY=VALUE` lines to the socket in `NOTIFY_SOCKET`.

use std::io;
#[cfg(target_os = "linux")]
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

/// Name of the variable and of the message that hold the watchdog timeout in microseconds.
const WATCHDOG: &str = "WATCHDOG_USEC";

/// Sends `state`, such as `READY=1`.
pub fn notify(state: &str) {
    let Some(path) = std::env::var_os("NOTIFY_SOCKET") else { return };
    let address = match path.as_bytes().strip_prefix(b"@") {
        #[cfg(target_os = "linux")]
        Some(name) => SocketAddr::from_abstract_name(name),
        _ => SocketAddr::from_pathname(&path),
    };
    let send = |address: SocketAddr| -> io::Result<usize> {
        let socket = UnixDatagram::unbound()?;
        socket.set_nonblocking(true)?;
        socket.send_to_addr(state.as_bytes(), &address)
    };
    if let Err(error) = address.and_then(send) {
        tracing::debug!(%error, state, "cannot notify systemd");
    }
}

/// Interval between watchdog pings, if the watchdog is enabled: a quarter of its timeout, because a slow disk may delay
/// two pings.
pub fn watchdog() -> Option<Duration> {
    let allowed: u64 = std::env::var(WATCHDOG).ok()?.parse().ok()?;
    // The watchdog may have been suspended before a re-exec.
    notify(&format!("{WATCHDOG}={allowed}"));
    (allowed > 0).then(|| Duration::from_micros(allowed) / 4)
}

/// Suspends the watchdog until [`watchdog`] is called. The process is about to re-execute, and large databases are slow
/// to open.
pub fn suspend_watchdog() {
    if std::env::var_os(WATCHDOG).is_some() {
        notify(&format!("{WATCHDOG}=0"));
    }
}
